SELECT name, metric, max FROM sys.quotas ORDER BY 1, 2;
\c acme
SELECT name, metric, max FROM sys.quotas ORDER BY 1, 2;
SELECT metric FROM sys.prices;
SELECT name, role, scope FROM sys.api_keys;
SELECT count(*) FROM sys.registration;
SELECT name, allowed, denied, assigned_to FROM sys.network_policies;
SELECT name, issuer FROM sys.identity_providers;
SELECT column_name, class, pii, display_name FROM sys.column_attributes WHERE table_name = 'orders' ORDER BY 1;
SELECT ok FROM sys.verify_audit();
SELECT count(*) FROM sys.audit_log WHERE command_tag = 'CREATE POLICY';
SET ROLE auditor;
SELECT count(*) FROM orders;
SET ROLE alice;
SELECT count(*) FROM sellers;
SELECT id, phone, email FROM orders ORDER BY id LIMIT 2;
SELECT count(DISTINCT name), min(length(name)) FROM people;
SELECT * FROM totals;
\set VERBOSITY sqlstate
SELECT salary FROM orders;
INSERT INTO orders (id, seller) VALUES (1000, '李娜');
