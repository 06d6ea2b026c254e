-- What `CALL sys.install_pack('security')` creates. The alerts see events only if their owner may read sys.audit_log.
CREATE ALERT IF NOT EXISTS security_failed_logins EVERY '1 minute' SEVERITY CRITICAL KEYED BY (address)
  COMMENT 'An address has failed to log in at least five times in ten minutes.'
AS SELECT coalesce(client_addr, '') AS address, count(*) AS failures, count(DISTINCT user_name) AS users
   FROM sys.audit_log
   WHERE event_type IN ('login', 'refresh') AND result <> 'success' AND at > now() - interval '10 minutes'
   GROUP BY 1 HAVING count(*) >= 5;

-- A role's first day has nothing to be compared with.
CREATE ALERT IF NOT EXISTS security_new_address EVERY '5 minutes' KEYED BY (user_name, client_addr)
  COMMENT 'A role has logged in from an address that it has not used in 90 days.'
AS SELECT user_name, client_addr, first_login
   FROM (SELECT user_name, client_addr, first_login, min(first_login) OVER (PARTITION BY user_name) AS known_since
         FROM (SELECT user_name, client_addr, min(at) AS first_login FROM sys.audit_log
               WHERE event_type = 'login' AND result = 'success' AND client_addr IS NOT NULL
                 AND at > now() - interval '90 days'
               GROUP BY user_name, client_addr) addresses) compared
   WHERE first_login > now() - interval '1 hour' AND known_since < now() - interval '1 day';

CREATE ALERT IF NOT EXISTS security_privilege_change EVERY '1 minute' KEYED BY (user_name)
  COMMENT 'Somebody has changed roles, privileges or credentials in the last ten minutes.'
AS SELECT coalesce(user_name, '') AS user_name, count(*) AS changes, max(seq) AS last_seq FROM sys.audit_log
   WHERE event_type IN ('grant', 'role', 'credential') AND at > now() - interval '10 minutes'
     AND command_tag IS DISTINCT FROM 'CREATE DATABASE'
   GROUP BY 1;

CREATE ALERT IF NOT EXISTS security_refusals EVERY '1 minute' KEYED BY (user_name)
  COMMENT 'A role was denied at least ten statements in ten minutes.'
AS SELECT user_name, count(*) AS refusals FROM sys.audit_log
   WHERE event_type = 'refusal' AND at > now() - interval '10 minutes'
   GROUP BY user_name HAVING count(*) >= 10;

CREATE ALERT IF NOT EXISTS security_unusual_reading EVERY '5 minutes' KEYED BY (user_name)
  COMMENT 'In the last hour a role has read or exported over 10,000 audited rows, and more than in the week before.'
AS SELECT user_name, recent_rows, earlier_rows
   FROM (SELECT user_name,
                coalesce(sum(rows) FILTER (WHERE at > now() - interval '1 hour'), 0) AS recent_rows,
                coalesce(sum(rows) FILTER (WHERE at <= now() - interval '1 hour'), 0) AS earlier_rows
         FROM sys.audit_log
         WHERE event_type IN ('confidential_read', 'read', 'export') AND at > now() - interval '7 days'
         GROUP BY user_name) totals
   WHERE recent_rows > 10000 AND recent_rows > earlier_rows;

CREATE ALERT IF NOT EXISTS security_audit_overflow EVERY '5 minutes' SEVERITY CRITICAL
  COMMENT 'Events of logins or refusals were lost, because they came faster than the audit log could be written.'
AS SELECT sum(rows) AS lost_events FROM sys.audit_log
   WHERE event_type = 'overflow' AND at > now() - interval '1 hour' HAVING count(*) > 0;

CREATE ALERT IF NOT EXISTS security_audit_damage EVERY '1 day' SEVERITY CRITICAL ON ERROR FIRING
  COMMENT 'The hash chain of the audit log is broken.'
AS SELECT count(*) AS problems, min(seq) AS first_seq FROM sys.verify_audit() WHERE NOT ok HAVING count(*) > 0;
