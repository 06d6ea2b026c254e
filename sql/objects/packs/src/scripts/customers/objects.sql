{% set region = "(p_region text DEFAULT NULL)" %}
{% set in_region = "(p_region IS NULL OR region = p_region)" %}
{% set month_ago = "now() - interval '30 days'" %}
{% set week_ago = "now() - interval '7 days'" %}
{% set two_weeks_ago = "now() - interval '14 days'" %}
{% set donut = "mark => 'donut'" %}
{% set bars = "mark => 'bar', horizontal => true, top => 8, x_label => '', y_label => ''" %}

CREATE VIEW current_customers AS SELECT * FROM customers WHERE churned_at IS NULL;
COMMENT ON VIEW current_customers IS '[[The customers who have not left.|尚未流失的客户。]]';

CREATE VIEW changes AS
SELECT created_at AS at, region, plan, 1 AS change FROM customers
UNION ALL SELECT churned_at, region, plan, -1 FROM customers WHERE churned_at IS NOT NULL;
COMMENT ON VIEW changes IS '[[1 for each new customer, and -1 for each who left.|每个新增客户记 1，每个流失客户记 -1。]]';

CREATE VIEW churn_by_plan AS
SELECT coalesce(plan, '') AS plan, count(*) AS customers, avg((churned_at IS NOT NULL AND churned_at <= now())::int)::float8 AS churn_rate
FROM customers WHERE created_at <= now() AND (churned_at IS NULL OR churned_at > {{ month_ago }}) GROUP BY 1;
COMMENT ON VIEW churn_by_plan IS '[[The share of the customers of the last 30 days who have left.|近 30 天的客户中已流失的比例。]]';

CREATE METRICS customer_metrics ON customers TIME created_at LABEL '[[Customer since|签约时间]]'
  DIMENSIONS (type LABEL '[[Type|类型]]', source LABEL '[[Source|来源]]', channel LABEL '[[Channel|渠道]]', region LABEL '[[Region|地区]]',
              industry LABEL '[[Industry|行业]]', size LABEL '[[Size|规模]]', plan LABEL '[[Plan|套餐]]')
  MEASURES (count(*) FILTER (WHERE churned_at IS NULL) AS customers FORMAT 'number' LABEL '[[Customers|客户数]]',
            count(*) AS signups FORMAT 'number' LABEL '[[Sign-ups|签约客户数]]',
            count(churned_at) AS churned FORMAT 'number' LABEL '[[Churned|流失客户数]]',
            count(inactive_since) FILTER (WHERE churned_at IS NULL) AS inactive FORMAT 'number' LABEL '[[Inactive|不活跃客户数]]',
            sum(seats) FILTER (WHERE churned_at IS NULL) AS seats FORMAT 'number' LABEL '[[Seats|席位数]]',
            avg((churned_at IS NOT NULL)::int) FILTER (WHERE churned_at IS NULL OR churned_at > {{ month_ago }})
              AS churn_rate FORMAT 'percent' LABEL '[[Churn, 30 days|近 30 天流失率]]');
COMMENT ON METRICS customer_metrics IS '[[Customers and their churn, by the time at which they signed up.|客户及其流失情况，时间为签约时间。]]';

CREATE SEGMENT lapsed {{ "KEY (id)" if bound else "ON customer" }} REFRESH EVERY '1 hour'
  COMMENT '[[Customers who have become inactive, but have not left yet.|已不活跃、但尚未流失的客户。]]'
AS SELECT id, inactive_since FROM customers WHERE inactive_since IS NOT NULL AND churned_at IS NULL;

{#- Until ten customers have left and ten have stayed, balanced placeholder rows let the model train. #}
CREATE MODEL churn TYPE logistic_reg REFRESH EVERY '1 day' WITH (label = 'churned')
  COMMENT '[[Predicts from plan, seats and support tickets whether a customer leaves.|根据套餐、席位数与工单数预测客户是否流失。]]'
AS SELECT plan, seats::float8 AS seats, support_tickets::float8 AS support_tickets, churned_at IS NOT NULL AS churned FROM customers
   UNION ALL
   SELECT (n / 2 % 2)::text, n / 4 % 2, n / 8 % 2, n % 2 = 0 FROM generate_series(0, 31) n
   WHERE (SELECT least(count(churned_at), count(*) - count(churned_at)) < 10 FROM customers);

CREATE VIEW churn_risk AS
SELECT id, name, region, plan, support_tickets, predict_proba('churn', plan, seats::float8, support_tickets::float8) AS risk FROM current_customers;
COMMENT ON VIEW churn_risk IS '[[The predicted probability that each current customer leaves.|每个现有客户的预测流失概率。]]';

CREATE CHART customer_count {{ region }} AS SELECT * FROM chart(
  (SELECT coalesce(sum(change), 0) AS total, sum(change) FILTER (WHERE at <= {{ week_ago }}) AS before FROM changes WHERE {{ in_region }}),
  mark => 'kpi', y => total, previous => before, title => '[[Customers|客户总数]]');

CREATE CHART new_count {{ region }} AS SELECT * FROM chart(
  (SELECT count(*) FILTER (WHERE at > {{ week_ago }}) AS total, nullif(count(*) FILTER (WHERE at <= {{ week_ago }}), 0) AS before
   FROM changes WHERE change > 0 AND at > {{ two_weeks_ago }} AND {{ in_region }}),
  mark => 'kpi', y => total, previous => before, title => '[[New, 7 days|近 7 天新增]]');

CREATE CHART churned_count {{ region }} AS SELECT * FROM chart(
  (SELECT count(*) FILTER (WHERE at > {{ week_ago }}) AS total, nullif(count(*) FILTER (WHERE at <= {{ week_ago }}), 0) AS before
   FROM changes WHERE change < 0 AND at > {{ two_weeks_ago }} AND {{ in_region }}),
  mark => 'kpi', y => total, previous => before, rise => 'bad', title => '[[Churned, 7 days|近 7 天流失]]');

CREATE CHART lapsed_count {{ region }} AS SELECT * FROM chart(
  (SELECT MEASURE(inactive) AS total FROM customer_metrics WHERE {{ in_region }}), mark => 'kpi', title => '[[Inactive now|当前不活跃]]');

CREATE CHART growth {{ region }} AS SELECT * FROM chart(
  (SELECT at::date AS "[[Day|日期]]", sum(sum(change)) OVER (ORDER BY at::date) AS "[[Customers|客户数]]" FROM changes WHERE {{ in_region }} GROUP BY 1),
  mark => 'area', x_label => '', y_label => '', title => '[[Customers over time|客户增长]]');

CREATE CHART new_and_churned {{ region }} AS SELECT * FROM chart(
  (SELECT at::date AS "[[Day|日期]]", count(*) FILTER (WHERE change > 0) AS "[[New|新增]]", -count(*) FILTER (WHERE change < 0) AS "[[Churned|流失]]"
   FROM changes WHERE at >= current_date - 30 AND {{ in_region }} GROUP BY 1),
  mark => 'bar', position => 'stack', x_label => '', y_label => '', title => '[[New and churned per day|每日新增与流失]]');

{% for column, label, look, title in [
  ("source", "[[Source|来源]]", donut, "[[By source|来源构成]]"),
  ("industry", "[[Industry|行业]]", bars, "[[By industry|行业分布]]"),
  ("type", "[[Type|类型]]", donut, "[[By type|类型构成]]"),
  ("channel", "[[Channel|渠道]]", bars, "[[By channel|渠道分布]]"),
  ("size", "[[Size|规模]]", bars, "[[By size|规模分布]]"),
] %}
CREATE CHART by_{{ column }} {{ region }} AS SELECT * FROM chart(
  (SELECT {{ column }} AS "{{ label }}", count(*) AS "[[Customers|客户数]]" FROM current_customers WHERE {{ in_region }} GROUP BY 1),
  {{ look }}, title => '{{ title }}');
{% endfor %}

CREATE CHART by_region AS SELECT * FROM chart(
  (SELECT region AS "[[Region|地区]]", count(*) AS "[[Customers|客户数]]" FROM current_customers GROUP BY 1),
  {{ bars }}, title => '[[By region|地区分布]]');

CREATE CHART plan_churn {{ region }} AS SELECT * FROM chart(
  (SELECT plan AS "[[Plan|套餐]]", MEASURE(churn_rate) AS "[[Churn|流失率]]" FROM customer_metrics
   WHERE {{ in_region }} GROUP BY 1 HAVING MEASURE(churn_rate) IS NOT NULL),
  mark => 'bar', y_format => 'percent', x_label => '', y_label => '', title => '[[Churn by plan, 30 days|近 30 天各套餐流失率]]');

CREATE CHART lapsed_list {{ region }} AS SELECT * FROM chart(
  (SELECT name AS "[[Customer|客户]]", plan AS "[[Plan|套餐]]", region AS "[[Region|地区]]", inactive_since::date AS "[[Inactive since|不活跃起始]]",
          seats AS "[[Seats|席位数]]"
   FROM current_customers WHERE inactive_since IS NOT NULL AND {{ in_region }} ORDER BY seats DESC NULLS LAST, id LIMIT 7),
  mark => 'table', title => '[[Largest inactive customers|规模最大的不活跃客户]]');

CREATE CHART customer_list (p_region text DEFAULT NULL, p_source text DEFAULT NULL, p_industry text DEFAULT NULL,
                            p_type text DEFAULT NULL, p_channel text DEFAULT NULL, p_size text DEFAULT NULL) AS SELECT * FROM chart(
  (SELECT name AS "[[Customer|客户]]", source AS "[[Source|来源]]", industry AS "[[Industry|行业]]", region AS "[[Region|地区]]", plan AS "[[Plan|套餐]]",
          created_at::date AS "[[Since|签约日期]]", seats AS "[[Seats|席位数]]"
   FROM current_customers WHERE {{ in_region }} AND (p_source IS NULL OR source = p_source) AND (p_industry IS NULL OR industry = p_industry)
     AND (p_type IS NULL OR type = p_type) AND (p_channel IS NULL OR channel = p_channel) AND (p_size IS NULL OR size = p_size)
   ORDER BY created_at DESC LIMIT 14),
  mark => 'table', title => '[[Newest customers|最新客户]]');

CREATE DASHBOARD overview (p_region text DEFAULT NULL OPTIONS (SELECT DISTINCT region FROM customers WHERE region IS NOT NULL ORDER BY 1 LIMIT 200) LABEL '[[Region|地区]]')
  REFRESH ON CHANGE WITH (title = '[[Customers|客户概览]]', locale = '[[en|zh]]') COMMENT '[[Growth, composition and churn.|增长、构成与流失。]]' AS
ROW (customer_count, new_count, churned_count, lapsed_count) HEIGHT 130,
ROW (growth, new_and_churned) HEIGHT 260,
ROW (by_source ON CLICK OPEN CHART customer_list (p_source => x), by_industry ON CLICK OPEN CHART customer_list (p_industry => x),
     by_region ON CLICK OPEN CHART customer_list (p_region => x)) HEIGHT 260,
{% for column in ["type", "channel", "size"] if column not in absent -%}
{{ "ROW (" if loop.first else "     " }}by_{{ column }} ON CLICK OPEN CHART customer_list (p_{{ column }} => x){{ ") HEIGHT 260" if loop.last else "" }},
{% endfor -%}
ROW (plan_churn WIDTH 4, lapsed_list) HEIGHT 290;

CREATE ALERT churn_high EVERY '1 hour' KEYED BY (plan) {{ notify }}
  COMMENT '[[More than 10% of the customers of a plan have left in 30 days.|某套餐 30 天内流失的客户超过 10%。]]'
AS SELECT plan, customers, churn_rate FROM churn_by_plan WHERE customers >= 50 AND churn_rate > 0.1;

CREATE ALERT new_customers_down EVERY '15 minutes' {{ notify }}
  COMMENT '[[The last three hours brought less than half the customers of the same hours last week.|最近三小时的新增客户不足上周同时段的一半。]]'
AS SELECT new_customers, last_week
   FROM (SELECT count(*) FILTER (WHERE created_at > now() - interval '3 hours') AS new_customers,
                count(*) FILTER (WHERE created_at <= now() - interval '7 days') AS last_week
         FROM customers WHERE created_at > now() - interval '7 days 3 hours' AND created_at <= now()) counts
   WHERE last_week >= 40 AND new_customers < 0.5 * last_week;

CREATE ENDPOINT summary (p_days int DEFAULT 30) COMMENT '[[The number of customers, and how it changed in the last days.|客户总数及最近若干天的变化。]]' AS
SELECT coalesce(sum(change), 0) AS customers, count(*) FILTER (WHERE change > 0 AND at > now() - p_days * interval '1 day') AS new,
       count(*) FILTER (WHERE change < 0 AND at > now() - p_days * interval '1 day') AS churned
FROM changes;

CREATE ENDPOINT customers_at_risk {{ region }} COMMENT '[[Current customers by their risk of leaving.|按流失风险排序的现有客户。]]' AS
SELECT * FROM churn_risk WHERE {{ in_region }} ORDER BY risk DESC, id;
