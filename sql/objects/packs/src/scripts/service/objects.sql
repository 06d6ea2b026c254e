{% set assignee = "(p_assignee text DEFAULT NULL)" %}
{% set of_assignee = "(p_assignee IS NULL OR assignee = p_assignee)" %}
{% set this_week = "closed_at > now() - interval '7 days'" %}
{% set last_week = "closed_at <= now() - interval '7 days'" %}
{% set two_weeks = "FROM record_metrics WHERE closed_at > now() - interval '14 days' AND " ~ of_assignee %}
{% set is_overdue = "due_at < now() AND (closed_at IS NULL OR closed_at > now())" %}

CREATE VIEW record_details AS
SELECT *, extract(epoch FROM closed_at - created_at)::float8 / 3600 AS hours_to_close,
       CASE status WHEN 'open' THEN '[[Open|待处理]]' WHEN 'in_progress' THEN '[[In progress|处理中]]'
                   WHEN 'closed' THEN '[[Closed|已关闭]]' ELSE status END AS status_name,
       CASE priority WHEN 'urgent' THEN '[[Urgent|紧急]]' WHEN 'high' THEN '[[High|高]]' WHEN 'normal' THEN '[[Normal|中]]'
                     WHEN 'low' THEN '[[Low|低]]' ELSE priority END AS priority_name
FROM records;
COMMENT ON VIEW record_details IS '[[Records with their time to close.|带有处理时长的服务记录。]]';

CREATE VIEW overdue_records AS SELECT * FROM record_details WHERE {{ is_overdue }};
COMMENT ON VIEW overdue_records IS '[[Records that are past their due time and not closed.|已过截止时间且尚未关闭的记录。]]';

CREATE VIEW assignee_workload AS
SELECT assignee, count(*) FILTER (WHERE closed_at IS NULL) AS unresolved, count(*) FILTER (WHERE closed_at IS NULL AND due_at < now()) AS overdue,
       count(closed_at) AS closed, avg(hours_to_close) AS hours_to_close
FROM record_details WHERE closed_at IS NULL OR closed_at > now() - interval '30 days' GROUP BY 1;
COMMENT ON VIEW assignee_workload IS '[[The unresolved records of each assignee, and those closed in the last 30 days.|每位负责人的未结记录及近 30 天关闭的记录。]]';

CREATE METRICS record_metrics ON record_details TIME created_at LABEL '[[Opened|创建时间]]'
  DIMENSIONS (status_name LABEL '[[Status|状态]]', priority_name LABEL '[[Priority|优先级]]', assignee LABEL '[[Assignee|负责人]]',
              subject LABEL '[[Subject|主题]]', closed_at LABEL '[[Closed|关闭时间]]',
              status LABEL '[[Status code|状态代码]]', priority LABEL '[[Priority code|优先级代码]]')
  MEASURES (count(*) AS records FORMAT 'number' LABEL '[[Records|记录数]]',
            count(*) FILTER (WHERE closed_at IS NULL) AS unresolved FORMAT 'number' LABEL '[[Unresolved|未结记录]]',
            count(*) FILTER (WHERE {{ is_overdue }}) AS overdue FORMAT 'number' LABEL '[[Overdue|已逾期]]',
            avg((closed_at <= due_at)::int) AS on_time_share FORMAT 'percent' LABEL '[[Closed on time|按时关闭率]]',
            avg(hours_to_close::numeric) AS hours_to_close FORMAT 'number' LABEL '[[Hours to close|平均处理小时数]]');
COMMENT ON METRICS record_metrics IS '[[Service records, their backlog and their time to close.|服务记录及其积压与处理时长。]]';

CREATE CHART unresolved_count {{ assignee }} AS SELECT * FROM chart(
  (SELECT MEASURE(unresolved) AS total FROM record_metrics WHERE {{ of_assignee }}), mark => 'kpi', title => '[[Unresolved|未结记录]]');

CREATE CHART overdue_count {{ assignee }} AS SELECT * FROM chart(
  (SELECT MEASURE(overdue) AS total FROM record_metrics WHERE {{ of_assignee }}), mark => 'kpi', title => '[[Overdue|已逾期]]');

CREATE CHART closed_on_time {{ assignee }} AS SELECT * FROM chart(
  (SELECT MEASURE(on_time_share) FILTER (WHERE {{ this_week }}) AS share, MEASURE(on_time_share) FILTER (WHERE {{ last_week }}) AS before
   {{ two_weeks }}),
  mark => 'kpi', y => share, previous => before, y_format => 'percent', title => '[[Closed on time, 7 days|近 7 天按时关闭率]]');

CREATE CHART time_to_close {{ assignee }} AS SELECT * FROM chart(
  (SELECT round(MEASURE(hours_to_close) FILTER (WHERE {{ this_week }}), 1) AS hours, round(MEASURE(hours_to_close) FILTER (WHERE {{ last_week }}), 1) AS before
   {{ two_weeks }}),
  mark => 'kpi', y => hours, previous => before, rise => 'bad', title => '[[Hours to close, 7 days|近 7 天平均处理小时数]]');

CREATE CHART opened_and_closed {{ assignee }} AS SELECT * FROM chart(
  (SELECT at::date AS "[[Day|日期]]", count(*) FILTER (WHERE opens) AS "[[Opened|新建]]", count(*) FILTER (WHERE NOT opens) AS "[[Closed|关闭]]"
   FROM (SELECT created_at AS at, assignee, true AS opens FROM records UNION ALL SELECT closed_at, assignee, false FROM records) changes
   WHERE at >= current_date - 30 AND at < current_date AND {{ of_assignee }} GROUP BY 1),
  mark => 'line', y_min => 0, x_label => '', y_label => '', title => '[[Opened and closed per day|每日新建与关闭]]');

CREATE CHART by_status {{ assignee }} AS SELECT * FROM chart(
  (SELECT status_name AS "[[Status|状态]]", count(*) AS "[[Records|记录数]]" FROM record_details
   WHERE (closed_at IS NULL OR closed_at > now() - interval '24 hours') AND {{ of_assignee }} GROUP BY 1),
  mark => 'donut', title => '[[Unresolved, or closed in 24 h|未结及 24 小时内关闭的记录]]');

CREATE CHART by_priority {{ assignee }} AS SELECT * FROM chart(
  (SELECT priority_name AS "[[Priority|优先级]]", count(*) AS "[[Records|记录数]]" FROM record_details WHERE closed_at IS NULL AND {{ of_assignee }}
   GROUP BY 1 ORDER BY min(array_position(ARRAY['urgent', 'high', 'normal', 'low'], priority))),
  mark => 'bar', x_label => '', y_label => '', title => '[[Unresolved by priority|各优先级未结记录]]');

CREATE CHART by_assignee AS SELECT * FROM chart(
  (SELECT assignee AS "[[Assignee|负责人]]", count(*) AS "[[Records|记录数]]" FROM records WHERE closed_at IS NULL GROUP BY 1),
  mark => 'bar', horizontal => true, top => 10, x_label => '', y_label => '', title => '[[Unresolved by assignee|各负责人未结记录]]');

CREATE CHART hours_by_assignee AS SELECT * FROM chart(
  (SELECT assignee AS "[[Assignee|负责人]]", round(hours_to_close::numeric, 1) AS "[[Hours|小时]]" FROM assignee_workload WHERE closed > 0),
  mark => 'bar', horizontal => true, top => 10, x_label => '', y_label => '', title => '[[Hours to close, 30 days|近 30 天平均处理小时数]]');

CREATE CHART opened_by_subject {{ assignee }} AS SELECT * FROM chart(
  (SELECT subject AS "[[Subject|主题]]", count(*) AS "[[Records|记录数]]" FROM records
   WHERE created_at > now() - interval '7 days' AND {{ of_assignee }} GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 8),
  mark => 'bar', horizontal => true, x_label => '', y_label => '', title => '[[Top subjects, 7 days|近 7 天常见主题]]');

CREATE CHART record_list (p_assignee text DEFAULT NULL, p_priority text DEFAULT NULL, p_status text DEFAULT NULL) AS SELECT * FROM chart(
  (SELECT id::text AS "[[Record|编号]]", subject AS "[[Subject|主题]]", customer AS "[[Customer|客户]]", priority_name AS "[[Priority|优先级]]",
          status_name AS "[[Status|状态]]", assignee AS "[[Assignee|负责人]]", to_char(due_at, 'YYYY-MM-DD HH24:MI') AS "[[Due|截止时间]]"
   FROM record_details
   WHERE (closed_at IS NULL AND p_status IS NULL OR status_name = p_status AND (closed_at IS NULL OR closed_at > now() - interval '24 hours'))
     AND {{ of_assignee }} AND (p_priority IS NULL OR priority_name = p_priority)
   ORDER BY due_at, id LIMIT 8),
  mark => 'table', title => '[[Records by due time|按截止时间排序的记录]]');

CREATE DASHBOARD overview (p_assignee text DEFAULT NULL OPTIONS (SELECT DISTINCT assignee FROM records WHERE assignee IS NOT NULL ORDER BY 1 LIMIT 200) LABEL '[[Assignee|负责人]]')
  REFRESH ON CHANGE WITH (title = '[[Service records|服务概览]]', locale = '[[en|zh]]') COMMENT '[[Backlog, overdue records and time to close.|积压、逾期与处理时长。]]' AS
ROW (unresolved_count, overdue_count, closed_on_time, time_to_close) HEIGHT 130,
ROW (opened_and_closed WIDTH 8, by_status ON CLICK OPEN CHART record_list (p_status => x)) HEIGHT 260,
ROW (by_priority ON CLICK OPEN CHART record_list (p_priority => x), by_assignee ON CLICK SET p_assignee = x,
     hours_by_assignee ON CLICK SET p_assignee = x) HEIGHT 270,
ROW (record_list WIDTH 8, opened_by_subject) HEIGHT 320;

CREATE ALERT too_many_overdue EVERY '5 minutes' {{ notify }} COMMENT '[[More than 10 records are overdue.|逾期记录超过 10 条。]]'
AS SELECT MEASURE(overdue) AS overdue FROM record_metrics HAVING MEASURE(overdue) > 10;

CREATE ENDPOINT overdue {{ assignee }} COMMENT '[[Overdue records, the oldest first.|逾期记录，最早到期的在前。]]' AS
SELECT id, subject, customer, priority, status, assignee, created_at, due_at FROM overdue_records WHERE {{ of_assignee }} ORDER BY due_at, id;

CREATE ENDPOINT workload COMMENT '[[The workload of each assignee.|每位负责人的工作量。]]' AS SELECT * FROM assignee_workload ORDER BY unresolved DESC, assignee;
