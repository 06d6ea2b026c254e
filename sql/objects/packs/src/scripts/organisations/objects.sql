{% set organisation = "(p_organisation text DEFAULT NULL)" %}
{% set in_organisation = "(p_organisation IS NULL OR organisation = p_organisation)" %}
{% set this_week = "at > now() - interval '7 days'" %}
{% set last_week = "at <= now() - interval '7 days'" %}
{% set two_weeks = "FROM login_metrics WHERE succeeded AND at > now() - interval '14 days' AND " ~ in_organisation %}

CREATE VIEW members AS
SELECT u.id, u.name, u.role, u.organisation_id, o.name AS organisation FROM users u LEFT JOIN organisations o ON o.id = u.organisation_id;
COMMENT ON VIEW members IS '[[Users with their organisation.|带有所属组织的用户。]]';

CREATE VIEW login_details AS SELECT l.at, l.user_id, l.succeeded, m.organisation FROM logins l LEFT JOIN members m ON m.id = l.user_id;
COMMENT ON VIEW login_details IS '[[Logins with the organisation of their user.|带有用户所属组织的登录记录。]]';

CREATE VIEW member_activity AS
SELECT m.*, coalesce(l.logins, 0) AS logins, l.last_login_at
FROM members m LEFT JOIN (SELECT user_id, count(*) AS logins, max(at) AS last_login_at FROM logins
                          WHERE succeeded AND at > now() - interval '30 days' GROUP BY 1) l ON l.user_id = m.id;
COMMENT ON VIEW member_activity IS '[[The logins of each user in the last 30 days.|每位用户近 30 天的登录情况。]]';

CREATE METRICS login_metrics ON login_details TIME at LABEL '[[Time|时间]]'
  DIMENSIONS (organisation LABEL '[[Organisation|组织]]', succeeded LABEL '[[Succeeded|是否成功]]')
  MEASURES (count(DISTINCT user_id) FILTER (WHERE succeeded) AS active_users FORMAT 'number' LABEL '[[Active users|活跃用户]]',
            count(*) FILTER (WHERE succeeded) AS logins FORMAT 'number' LABEL '[[Logins|登录次数]]',
            count(*) FILTER (WHERE NOT succeeded) AS failures FORMAT 'number' LABEL '[[Failed logins|登录失败次数]]',
            failures::float8 / (logins + failures) AS failure_rate FORMAT 'percent' LABEL '[[Failure rate|登录失败率]]');
COMMENT ON METRICS login_metrics IS '[[Logins and active users.|登录与活跃用户。]]';

CREATE METRICS member_metrics ON members
  DIMENSIONS (organisation LABEL '[[Organisation|组织]]', role LABEL '[[Role|角色]]')
  MEASURES (count(*) AS users FORMAT 'number' LABEL '[[Users|用户数]]',
            count(DISTINCT organisation_id) AS organisations FORMAT 'number' LABEL '[[Organisations with users|有用户的组织数]]');
COMMENT ON METRICS member_metrics IS '[[Users by organisation and role.|各组织、各角色的用户。]]';

CREATE CHART organisation_count {{ organisation }} AS SELECT * FROM chart(
  (SELECT count(*) AS total FROM organisations WHERE p_organisation IS NULL OR name = p_organisation), mark => 'kpi', title => '[[Organisations|组织数]]');

CREATE CHART user_count {{ organisation }} AS SELECT * FROM chart(
  (SELECT count(*) AS total FROM members WHERE {{ in_organisation }}), mark => 'kpi', title => '[[Users|用户数]]');

CREATE CHART active_count {{ organisation }} AS SELECT * FROM chart(
  (SELECT MEASURE(active_users) FILTER (WHERE {{ this_week }}) AS total, nullif(MEASURE(active_users) FILTER (WHERE {{ last_week }}), 0) AS before
   {{ two_weeks }}),
  mark => 'kpi', y => total, previous => before, title => '[[Active users, 7 days|近 7 天活跃用户]]');

CREATE CHART login_count {{ organisation }} AS SELECT * FROM chart(
  (SELECT MEASURE(logins) FILTER (WHERE {{ this_week }}) AS total, nullif(MEASURE(logins) FILTER (WHERE {{ last_week }}), 0) AS before
   {{ two_weeks }}),
  mark => 'kpi', y => total, previous => before, title => '[[Logins, 7 days|近 7 天登录次数]]');

CREATE CHART daily_active_users {{ organisation }} AS SELECT * FROM chart(
  (SELECT at::date AS "[[Day|日期]]", MEASURE(active_users) AS "[[Users|用户数]]" FROM login_metrics
   WHERE succeeded AND at >= current_date - 30 AND {{ in_organisation }} GROUP BY 1),
  mark => 'bar', x_label => '', y_label => '', title => '[[Active users per day|每日活跃用户]]');

CREATE CHART hourly_logins {{ organisation }} AS SELECT * FROM chart(
  (SELECT date_trunc('hour', at) AS "[[Hour|时间]]", MEASURE(logins) AS "[[Succeeded|成功]]", MEASURE(failures) AS "[[Failed|失败]]"
   FROM login_metrics WHERE at >= date_trunc('hour', now()) - interval '47 hours' AND {{ in_organisation }} GROUP BY 1),
  mark => 'bar', position => 'stack', x_label => '', y_label => '', title => '[[Logins per hour, 48 h|近 48 小时每小时登录次数]]');

CREATE CHART by_organisation AS SELECT * FROM chart(
  (SELECT organisation AS "[[Organisation|组织]]", MEASURE(active_users) AS "[[Users|用户数]]" FROM login_metrics WHERE succeeded AND {{ this_week }}
   GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10),
  mark => 'bar', horizontal => true, x_label => '', y_label => '', title => '[[Organisations with the most active users, 7 days|近 7 天活跃用户最多的组织]]');

CREATE CHART by_role {{ organisation }} AS SELECT * FROM chart(
  (SELECT role AS "[[Role|角色]]", count(*) AS "[[Users|用户数]]" FROM members WHERE {{ in_organisation }} GROUP BY 1),
  mark => 'donut', title => '[[Users by role|角色构成]]');

CREATE CHART user_list (p_organisation text DEFAULT NULL, p_role text DEFAULT NULL) AS SELECT * FROM chart(
  (SELECT name AS "[[User|用户]]", organisation AS "[[Organisation|组织]]", role AS "[[Role|角色]]",
          to_char(last_login_at, 'YYYY-MM-DD HH24:MI') AS "[[Last login|最近登录]]", logins AS "[[Logins|登录次数]]"
   FROM member_activity WHERE {{ in_organisation }} AND (p_role IS NULL OR role = p_role) ORDER BY logins DESC, id LIMIT 14),
  mark => 'table', title => '[[Most active users, 30 days|近 30 天最活跃的用户]]');

CREATE DASHBOARD overview (p_organisation text DEFAULT NULL OPTIONS (SELECT DISTINCT name FROM organisations WHERE name IS NOT NULL ORDER BY 1 LIMIT 200) LABEL '[[Organisation|组织]]')
  REFRESH ON CHANGE WITH (title = '[[Organisations|组织概览]]', locale = '[[en|zh]]') COMMENT '[[Active users, logins and roles.|活跃用户、登录与角色。]]' AS
ROW (organisation_count, user_count, active_count, login_count) HEIGHT 130,
ROW (daily_active_users, hourly_logins) HEIGHT 270,
ROW (by_organisation WIDTH 7 ON CLICK SET p_organisation = x, by_role ON CLICK OPEN CHART user_list (p_role => x)) HEIGHT 320;

CREATE ALERT no_logins EVERY '5 minutes' SEVERITY CRITICAL {{ notify }}
  COMMENT '[[Nobody has logged in for an hour, although at least 10 logins succeeded in the same hour last week.|一小时内无人成功登录，而上周同时段至少有 10 次。]]'
AS SELECT count(*) FILTER (WHERE {{ last_week }}) AS last_week FROM logins WHERE succeeded AND at > now() - interval '7 days 1 hour' AND at <= now()
   HAVING count(*) FILTER (WHERE {{ last_week }}) >= 10 AND count(*) FILTER (WHERE at > now() - interval '1 hour') = 0;

CREATE ENDPOINT usage COMMENT '[[The users and logins of each organisation in the last 30 days.|各组织近 30 天的用户数与登录次数。]]' AS
SELECT organisation_id, organisation, count(*) AS users, count(last_login_at) AS active_users, sum(logins) AS logins
FROM member_activity GROUP BY 1, 2 ORDER BY 4 DESC, 1;

CREATE ENDPOINT inactive_users {{ organisation }} COMMENT '[[Users who have not logged in for 30 days.|30 天内未登录的用户。]]' AS
SELECT id, name, role, organisation FROM member_activity WHERE logins = 0 AND {{ in_organisation }} ORDER BY id;
