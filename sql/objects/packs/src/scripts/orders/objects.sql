{% set region = "(p_region text DEFAULT NULL)" %}
{% set in_region = "(p_region IS NULL OR region = p_region)" %}
{% set this_week = "created_at > now() - interval '7 days'" %}
{% set last_week = "created_at <= now() - interval '7 days'" %}
{% set two_weeks = "FROM order_metrics WHERE created_at > now() - interval '14 days' AND " ~ in_region %}
{% set is_lost = "status IN ('cancelled', 'refunded')" %}
{% set month = "(p_month date DEFAULT date_trunc('month', now() - interval '1 month')::date)" %}
{% set in_month = "created_at >= date_trunc('month', p_month) AND created_at < date_trunc('month', p_month) + interval '1 month'" %}

CREATE VIEW order_details AS
SELECT *, CASE WHEN {{ is_lost }} THEN 0 ELSE amount END AS revenue,
       CASE status WHEN 'placed' THEN '[[Placed|待支付]]' WHEN 'paid' THEN '[[Paid|已支付]]' WHEN 'shipped' THEN '[[Shipped|已发货]]'
                   WHEN 'delivered' THEN '[[Delivered|已送达]]' WHEN 'cancelled' THEN '[[Cancelled|已取消]]'
                   WHEN 'refunded' THEN '[[Refunded|已退款]]' ELSE status END AS status_name
FROM orders;
COMMENT ON VIEW order_details IS '[[Orders with their revenue, which is 0 if they were cancelled or refunded.|带有营收的订单。已取消或已退款的订单营收为 0。]]';

CREATE VIEW daily_orders AS SELECT created_at::date AS day, count(*) AS orders, sum(revenue) AS revenue FROM order_details GROUP BY 1;
COMMENT ON VIEW daily_orders IS '[[The totals of each day.|每日汇总。]]';

CREATE METRICS order_metrics ON order_details TIME created_at LABEL '[[Ordered|下单时间]]'
  DIMENSIONS (type LABEL '[[Type|类型]]', service_type LABEL '[[Service type|服务类型]]', category LABEL '[[Category|品类]]',
              region LABEL '[[Region|地区]]', status_name LABEL '[[Status|状态]]', status LABEL '[[Status code|状态代码]]')
  MEASURES (sum(revenue) AS revenue FORMAT '[[usd|cny]]' LABEL '[[Revenue|营收]]',
            count(*) AS orders FORMAT 'number' LABEL '[[Orders|订单数]]',
            avg(amount) AS average_order FORMAT '[[usd|cny]]' LABEL '[[Average order|客单价]]',
            count(*) FILTER (WHERE {{ is_lost }}) AS lost_orders FORMAT 'number' LABEL '[[Cancelled or refunded|取消或退款订单数]]',
            lost_orders::float8 / orders AS lost_share FORMAT 'percent' LABEL '[[Share cancelled or refunded|取消或退款率]]');
COMMENT ON METRICS order_metrics IS '[[Orders and their revenue.|订单及其营收。]]';

CREATE CHART order_count {{ region }} AS SELECT * FROM chart(
  (SELECT MEASURE(orders) FILTER (WHERE {{ this_week }}) AS total, nullif(MEASURE(orders) FILTER (WHERE {{ last_week }}), 0) AS before
   {{ two_weeks }}),
  mark => 'kpi', y => total, previous => before, title => '[[Orders, 7 days|近 7 天订单数]]');

CREATE CHART weekly_revenue {{ region }} AS SELECT * FROM chart(
  (SELECT round(coalesce(MEASURE(revenue) FILTER (WHERE {{ this_week }}), 0)) AS total, MEASURE(revenue) FILTER (WHERE {{ last_week }}) AS before
   {{ two_weeks }}),
  mark => 'kpi', y => total, previous => before, y_format => '[[usd|cny]]', title => '[[Revenue, 7 days|近 7 天营收]]');

CREATE CHART average_order {{ region }} AS SELECT * FROM chart(
  (SELECT MEASURE(average_order) FILTER (WHERE {{ this_week }}) AS average, MEASURE(average_order) FILTER (WHERE {{ last_week }}) AS before
   {{ two_weeks }}),
  mark => 'kpi', y => average, previous => before, y_format => '[[usd|cny]]', title => '[[Average order, 7 days|近 7 天客单价]]');

CREATE CHART awaiting_shipment {{ region }} AS SELECT * FROM chart(
  (SELECT count(*) AS total FROM orders WHERE status = 'paid' AND {{ in_region }}), mark => 'kpi', title => '[[Awaiting shipment|待发货订单]]');

{#- The first day of the data is left out, since it is usually incomplete. #}
CREATE CHART revenue_forecast {{ region }} AS SELECT * FROM chart(
  (WITH days AS (SELECT created_at::date AS day, MEASURE(revenue)::float8 AS revenue FROM order_metrics
                 WHERE created_at >= current_date - 56 AND created_at < current_date AND {{ in_region }}
                   AND created_at::date > (SELECT min(created_at)::date FROM orders) GROUP BY 1)
   SELECT day, revenue AS "[[Actual|实际]]", NULL::float8 AS "[[Forecast|预测]]", NULL::float8 AS low, NULL::float8 AS high FROM days
   UNION ALL
   SELECT ts, NULL, forecast, lower_bound, upper_bound FROM forecast((TABLE days), time => day, value => revenue, horizon => 14) WHERE forecast IS NOT NULL),
  x => day, y_format => '[[usd|cny]]', y_min => 0, x_label => '', y_label => '', title => '[[Revenue per day, with a forecast|每日营收与预测]]',
  draw => 'line', y => "[[Actual|实际]]", draw => 'line', y => "[[Forecast|预测]]", ymin => low, ymax => high, linetype => 'dashed');

CREATE CHART orders_per_day {{ region }} AS SELECT * FROM chart(
  (SELECT created_at::date AS "[[Day|日期]]", count(*) AS "[[Orders|订单数]]" FROM orders WHERE created_at >= current_date - 30 AND {{ in_region }} GROUP BY 1),
  mark => 'bar', x_label => '', y_label => '', title => '[[Orders per day|每日订单数]]');

{% for column, label, title in [
  ("type", "[[Type|类型]]", "[[Revenue by type, 7 days|近 7 天各类型营收]]"),
  ("service_type", "[[Service type|服务类型]]", "[[Revenue by service type, 7 days|近 7 天各服务类型营收]]"),
  ("category", "[[Category|品类]]", "[[Revenue by category, 7 days|近 7 天各品类营收]]"),
] %}
CREATE CHART by_{{ column }} {{ region }} AS SELECT * FROM chart(
  (SELECT {{ column }} AS "{{ label }}", MEASURE(revenue) AS "[[Revenue|营收]]" FROM order_metrics WHERE {{ this_week }} AND {{ in_region }} GROUP BY 1),
  mark => 'bar', horizontal => true, top => 8, y_format => '[[usd|cny]]', x_label => '', y_label => '', title => '{{ title }}');
{% endfor %}

CREATE CHART by_status {{ region }} AS SELECT * FROM chart(
  (SELECT status_name AS "[[Status|状态]]", count(*) AS "[[Orders|订单数]]" FROM order_details WHERE {{ this_week }} AND {{ in_region }} GROUP BY 1),
  mark => 'bar', horizontal => true, top => 8, x_label => '', y_label => '', title => '[[Orders by status, 7 days|近 7 天各状态订单数]]');

CREATE CHART by_region AS SELECT * FROM chart(
  (SELECT region AS "[[Region|地区]]", MEASURE(revenue) AS "[[Revenue|营收]]" FROM order_metrics WHERE {{ this_week }} GROUP BY 1),
  mark => 'bar', horizontal => true, top => 8, y_format => '[[usd|cny]]', x_label => '', y_label => '', title => '[[Revenue by region, 7 days|近 7 天各地区营收]]');

CREATE CHART order_list (p_region text DEFAULT NULL, p_type text DEFAULT NULL, p_status text DEFAULT NULL, p_day date DEFAULT NULL,
                         p_service_type text DEFAULT NULL, p_category text DEFAULT NULL) AS SELECT * FROM chart(
  (SELECT id::text AS "[[Order|订单号]]", to_char(created_at, 'YYYY-MM-DD HH24:MI') AS "[[Ordered|下单时间]]", customer AS "[[Customer|客户]]",
          type AS "[[Type|类型]]", status_name AS "[[Status|状态]]", amount AS "[[Amount|金额]]"
   FROM order_details
   WHERE {{ in_region }} AND (p_type IS NULL OR type = p_type) AND (p_status IS NULL OR status_name = p_status) AND (p_day IS NULL OR created_at::date = p_day)
     AND (p_service_type IS NULL OR service_type = p_service_type) AND (p_category IS NULL OR category = p_category)
   ORDER BY created_at DESC LIMIT 14),
  mark => 'table', title => '[[Latest orders|最新订单]]');

CREATE DASHBOARD overview (p_region text DEFAULT NULL OPTIONS (SELECT DISTINCT region FROM orders WHERE region IS NOT NULL ORDER BY 1 LIMIT 200) LABEL '[[Region|地区]]')
  REFRESH ON CHANGE WITH (title = '[[Orders|订单概览]]', locale = '[[en|zh]]') COMMENT '[[The last 7 days, compared with the 7 days before.|最近 7 天，与此前 7 天对比。]]' AS
ROW (order_count, weekly_revenue, average_order, awaiting_shipment) HEIGHT 130,
ROW (revenue_forecast WIDTH 7, orders_per_day ON CLICK OPEN CHART order_list (p_day => x)) HEIGHT 300,
ROW (by_type ON CLICK OPEN CHART order_list (p_type => x), by_status ON CLICK OPEN CHART order_list (p_status => x),
     by_region ON CLICK SET p_region = x) HEIGHT 260
{%- for column in ["service_type", "category"] if column not in absent %},
{{ "ROW (" if loop.first else "     " }}by_{{ column }} ON CLICK OPEN CHART order_list (p_{{ column }} => x){{ ") HEIGHT 260" if loop.last else "" }}
{%- endfor %};

CREATE ALERT orders_down EVERY '5 minutes' SEVERITY CRITICAL {{ notify }}
  COMMENT '[[The last three hours had less than half the orders of the same hours last week.|最近三小时的订单数不足上周同时段的一半。]]'
AS SELECT orders, last_week
   FROM (SELECT count(*) FILTER (WHERE created_at > now() - interval '3 hours') AS orders, count(*) FILTER (WHERE {{ last_week }}) AS last_week
         FROM orders WHERE created_at > now() - interval '7 days 3 hours' AND created_at <= now()) counts
   WHERE last_week >= 60 AND orders < 0.5 * last_week;

CREATE ENDPOINT daily (p_days int DEFAULT 30) COMMENT '[[Orders and revenue of each day.|每日订单数与营收。]]' AS
SELECT * FROM daily_orders WHERE day > current_date - p_days ORDER BY day;

CREATE ENDPOINT latest_orders (p_status text DEFAULT NULL, p_type text DEFAULT NULL) COMMENT '[[Orders, the newest first.|订单，最新的在前。]]' AS
SELECT * FROM orders WHERE (p_status IS NULL OR status = p_status) AND (p_type IS NULL OR type = p_type) ORDER BY created_at DESC, id;

CREATE CHART month_by_day {{ month }} AS SELECT * FROM chart(
  (SELECT created_at::date AS "[[Day|日期]]", MEASURE(revenue) AS "[[Revenue|营收]]" FROM order_metrics WHERE {{ in_month }} GROUP BY 1),
  mark => 'bar', y_format => '[[usd|cny]]', x_label => '', y_label => '', title => '[[Revenue per day|每日营收]]');

CREATE CHART month_by_type {{ month }} AS SELECT * FROM chart(
  (SELECT type AS "[[Type|类型]]", MEASURE(revenue) AS "[[Revenue|营收]]" FROM order_metrics WHERE {{ in_month }} GROUP BY 1),
  mark => 'bar', horizontal => true, top => 8, y_format => '[[usd|cny]]', x_label => '', y_label => '', title => '[[Revenue by type|各类型营收]]');

CREATE REPORT monthly {{ month }} WITH (title = '[[Monthly order report|月度订单报表]]', page = 'A4')
  COMMENT '[[The orders and revenue of one month, by default the last.|一个月的订单与营收，默认为上月。]]' AS
TEXT $${% raw %}## {{ month }}
[[There were **{{ orders }}** orders with a revenue of **${{ revenue }}**. Of these, {{ lost }} were cancelled or refunded.|本月共有 **{{ orders }}** 笔订单，营收 **{{ revenue }}** 元，其中 {{ lost }} 笔已取消或退款。]]{% endraw %}$$
USING (SELECT to_char(p_month, '[[FMMonth YYYY|YYYY 年 FMMM 月]]') AS month, to_char(MEASURE(orders), 'FM999,999,999,990') AS orders,
              to_char(coalesce(MEASURE(revenue), 0), 'FM999,999,999,999,990') AS revenue,
              to_char(MEASURE(lost_orders), 'FM999,999,999,990') AS lost
       FROM order_metrics WHERE {{ in_month }}),
ROW (month_by_day WIDTH 7, month_by_type),
TABLE '[[By region and type|地区与类型明细]]'
  (SELECT region AS "[[Region|地区]]", type AS "[[Type|类型]]", MEASURE(orders) AS "[[Orders|订单数]]", MEASURE(revenue) AS "[[Revenue|营收]]"
   FROM order_metrics WHERE {{ in_month }} GROUP BY 1, 2 ORDER BY 1, 2)
  GROUP BY ("[[Region|地区]]") TOTAL ("[[Orders|订单数]]", "[[Revenue|营收]]");
