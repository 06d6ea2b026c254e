{% set city = "(p_city text DEFAULT NULL)" %}
{% set in_city = "(p_city IS NULL OR city = p_city)" %}
{% set today = "at > now() - interval '24 hours'" %}
{% set yesterday = "at <= now() - interval '24 hours'" %}
{% set two_days = "at > now() - interval '48 hours' AND " ~ in_city %}
{% set shopper = "KEY (id)" if 'users' in bound else "ON shopper" %}

CREATE VIEW activity AS
SELECT e.at, e.user_id, u.city, u.signed_up_at, e.product_id, e.kind, e.amount,
       CASE e.kind WHEN 'view' THEN '[[View|浏览]]' WHEN 'click' THEN '[[Click|点击]]' WHEN 'cart' THEN '[[Cart|加购]]'
                   WHEN 'buy' THEN '[[Purchase|购买]]' WHEN 'rate' THEN '[[Rating|评价]]' ELSE e.kind END AS action, e.device
FROM events e LEFT JOIN users u ON u.id = e.user_id;
COMMENT ON VIEW activity IS '[[Events with the city of their user.|带有用户所在城市的行为。]]';

CREATE VIEW purchases AS
SELECT a.at, a.user_id, a.city, a.product_id, p.name AS product, p.category, a.amount
FROM activity a LEFT JOIN products p ON p.id = a.product_id WHERE a.kind = 'buy';
COMMENT ON VIEW purchases IS '[[Purchases with their product and city.|带有商品和城市的购买记录。]]';

CREATE VIEW daily_sales AS
SELECT at::date AS day, count(DISTINCT user_id) AS active_users, count(*) FILTER (WHERE kind = 'view') AS views,
       count(*) FILTER (WHERE kind = 'buy') AS purchases, coalesce(sum(amount) FILTER (WHERE kind = 'buy'), 0) AS revenue
FROM events GROUP BY 1;
COMMENT ON VIEW daily_sales IS '[[The totals of each day.|每日汇总。]]';

CREATE VIEW customer_value AS
SELECT entity AS id, recency, frequency, monetary, class
FROM rfm((SELECT user_id, at, amount FROM events WHERE kind = 'buy' AND at > now() - interval '90 days'),
         entity => user_id, time => at, value => amount);
COMMENT ON VIEW customer_value IS '[[Recency, frequency and value of each buyer in the last 90 days.|近 90 天每位买家的最近购买、频次与金额（RFM）。]]';

{#- Metrics cannot join a bound table, which is a view, so they read the views above. #}
CREATE METRICS activity_metrics ON activity TIME at LABEL '[[Time|时间]]'
  DIMENSIONS (city LABEL '[[City|城市]]', action LABEL '[[Action|行为]]', kind LABEL '[[Action code|行为代码]]',
              device LABEL '[[Device|设备]]')
  MEASURES (count(DISTINCT user_id) AS active_users FORMAT 'number' LABEL '[[Active users|活跃用户]]',
            count(*) AS events FORMAT 'number' LABEL '[[Events|行为数]]',
            count(*) FILTER (WHERE kind = 'view') AS views FORMAT 'number' LABEL '[[Views|浏览量]]',
            count(*) FILTER (WHERE kind = 'buy') AS purchases FORMAT 'number' LABEL '[[Purchases|购买量]]',
            coalesce(sum(amount) FILTER (WHERE kind = 'buy'), 0) AS revenue FORMAT '[[usd|cny]]' LABEL '[[Revenue|营收]]',
            purchases::float8 / views AS conversion FORMAT 'percent' LABEL '[[Buys per view|浏览转化率]]');
COMMENT ON METRICS activity_metrics IS '[[Active users, views, purchases and conversion.|活跃用户、浏览、购买与转化。]]';

CREATE METRICS purchase_metrics ON purchases TIME at LABEL '[[Time|时间]]'
  DIMENSIONS (category LABEL '[[Category|品类]]', product LABEL '[[Product|商品]]', city LABEL '[[City|城市]]')
  MEASURES (sum(amount) AS revenue FORMAT '[[usd|cny]]' LABEL '[[Revenue|营收]]',
            count(*) AS purchases FORMAT 'number' LABEL '[[Purchases|购买量]]',
            count(DISTINCT user_id) AS buyers FORMAT 'number' LABEL '[[Buyers|买家数]]',
            revenue::numeric / buyers AS revenue_per_buyer FORMAT '[[usd|cny]]' LABEL '[[Revenue per buyer|人均消费]]');
COMMENT ON METRICS purchase_metrics IS '[[Revenue and buyers by category, product and city.|各品类、商品与城市的营收和买家。]]';

CREATE SEGMENT champions {{ shopper }} REFRESH EVERY '1 hour' COMMENT '[[Buyers who buy often and have bought recently.|近期购买且购买频繁的买家。]]'
AS SELECT id, monetary AS spent FROM customer_value WHERE class = 'champion';

CREATE SEGMENT at_risk {{ shopper }} REFRESH EVERY '1 hour' COMMENT '[[Frequent buyers who have not bought for a while.|曾频繁购买、近期未再购买的买家。]]'
AS SELECT id, monetary AS spent FROM customer_value WHERE class IN ('at risk', 'cannot lose');

CREATE SEGMENT abandoned_carts {{ shopper }} REFRESH EVERY '5 minutes'
  COMMENT '[[Users who filled a cart between one hour and one day ago, and have not bought since.|1 小时至 1 天前加购、此后未购买的用户。]]'
AS SELECT user_id AS id FROM events WHERE kind IN ('cart', 'buy') AND {{ today }} AND user_id IS NOT NULL GROUP BY 1
   HAVING max(at) < now() - interval '1 hour' AND max(at) > coalesce(max(at) FILTER (WHERE kind = 'buy'), '-infinity');

{#- Two rows with blank keys let the model train before the shop has events. They name no product, so they are never recommended. #}
CREATE MODEL recommender TYPE matrix_factorization REFRESH EVERY '6 hours' WITH (num_factors = 6, max_iterations = 6, wals_alpha = 5, holdout = 0)
  COMMENT '[[Learns from the clicks and purchases of the last 30 days which products go together.|根据近 30 天的点击与购买学习商品之间的关联。]]'
AS SELECT user_id::text AS user_id, product_id::text AS item FROM events
   WHERE kind IN ('click', 'buy') AND at > now() - interval '30 days' AND user_id IS NOT NULL AND product_id IS NOT NULL
   UNION ALL SELECT '', '' UNION ALL SELECT ' ', ' ';

CREATE CHART active_users {{ city }} AS SELECT * FROM chart(
  (SELECT MEASURE(active_users) FILTER (WHERE {{ today }}) AS users, MEASURE(active_users) FILTER (WHERE {{ yesterday }}) AS before
   FROM activity_metrics WHERE {{ two_days }}),
  mark => 'kpi', y => users, previous => before, title => '[[Active users, 24 h|24 小时活跃用户]]');

CREATE CHART product_views {{ city }} AS SELECT * FROM chart(
  (SELECT MEASURE(views) FILTER (WHERE {{ today }}) AS views, MEASURE(views) FILTER (WHERE {{ yesterday }}) AS before
   FROM activity_metrics WHERE {{ two_days }} AND kind = 'view'),
  mark => 'kpi', y => views, previous => before, title => '[[Views, 24 h|24 小时浏览量]]');

CREATE CHART purchase_count {{ city }} AS SELECT * FROM chart(
  (SELECT MEASURE(purchases) FILTER (WHERE {{ today }}) AS purchases, MEASURE(purchases) FILTER (WHERE {{ yesterday }}) AS before
   FROM activity_metrics WHERE {{ two_days }} AND kind = 'buy'),
  mark => 'kpi', y => purchases, previous => before, title => '[[Purchases, 24 h|24 小时购买量]]');

CREATE CHART revenue {{ city }} AS SELECT * FROM chart(
  (SELECT round(coalesce(MEASURE(revenue) FILTER (WHERE {{ today }}), 0)) AS revenue, MEASURE(revenue) FILTER (WHERE {{ yesterday }}) AS before
   FROM purchase_metrics WHERE {{ two_days }}),
  mark => 'kpi', y => revenue, previous => before, y_format => '[[usd|cny]]', title => '[[Revenue, 24 h|24 小时营收]]');

CREATE CHART conversion {{ city }} AS SELECT * FROM chart(
  (SELECT MEASURE(conversion) FILTER (WHERE {{ today }}) AS share, MEASURE(conversion) FILTER (WHERE {{ yesterday }}) AS before
   FROM activity_metrics WHERE {{ two_days }}),
  mark => 'kpi', y => share, previous => before, y_format => 'percent', title => '[[Buys per view, 24 h|24 小时浏览转化率]]');

CREATE CHART last_hour {{ city }} AS SELECT * FROM chart(
  (SELECT date_trunc('minute', at) AS "[[Minute|时间]]", action AS "[[Action|行为]]", count(*) AS "[[Events|次数]]" FROM activity
   WHERE at >= date_trunc('minute', now()) - interval '59 minutes' AND {{ in_city }} GROUP BY 1, 2),
  mark => 'bar', color_domain => '{[[View,Click,Cart,Purchase,Rating|浏览,点击,加购,购买,评价]]}', x_label => '', y_label => '',
  title => '[[Events per minute, last hour|最近一小时每分钟行为数]]');

CREATE CHART purchase_funnel {{ city }} AS SELECT * FROM chart(
  (SELECT step AS "[[Step|步骤]]", entities AS "[[Users|用户数]]"
   FROM funnel((SELECT user_id, at, action FROM activity WHERE {{ today }} AND {{ in_city }}), entity => user_id, time => at, event => action,
               steps => ARRAY['[[View|浏览]]', '[[Click|点击]]', '[[Cart|加购]]', '[[Purchase|购买]]'], within => '1 hour')),
  mark => 'funnel', title => '[[Users from view to purchase, 24 h|24 小时用户转化漏斗]]');

CREATE CHART hourly_revenue {{ city }} AS SELECT * FROM chart(
  (SELECT date_trunc('hour', at) AS "[[Hour|时间]]", MEASURE(revenue) AS "[[Revenue|营收]]" FROM activity_metrics
   WHERE at >= date_trunc('hour', now()) - interval '7 days' + interval '1 hour' AND at < date_trunc('hour', now()) AND {{ in_city }} GROUP BY 1),
  mark => 'area', y_format => '[[usd|cny]]', x_label => '', y_label => '', title => '[[Revenue per hour, 7 days|近 7 天每小时营收]]');

CREATE CHART revenue_by_city AS SELECT * FROM chart(
  (SELECT city AS "[[City|城市]]", MEASURE(revenue) AS "[[Revenue|营收]]" FROM purchase_metrics WHERE {{ today }} GROUP BY 1),
  mark => 'bar', horizontal => true, top => 8, y_format => '[[usd|cny]]', x_label => '', y_label => '', title => '[[Revenue by city, 24 h|24 小时各城市营收]]');

CREATE CHART revenue_by_category {{ city }} AS SELECT * FROM chart(
  (SELECT category AS "[[Category|品类]]", MEASURE(revenue) AS "[[Revenue|营收]]" FROM purchase_metrics WHERE {{ today }} AND {{ in_city }}
   GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10),
  mark => 'bar', horizontal => true, y_format => '[[usd|cny]]', x_label => '', y_label => '', title => '[[Top categories, 24 h|24 小时热销品类]]');

CREATE CHART revenue_by_product (p_category text DEFAULT NULL, p_city text DEFAULT NULL) AS SELECT * FROM chart(
  (SELECT product AS "[[Product|商品]]", MEASURE(revenue) AS "[[Revenue|营收]]" FROM purchase_metrics
   WHERE {{ today }} AND {{ in_city }} AND (p_category IS NULL OR category = p_category) GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10),
  mark => 'bar', horizontal => true, y_format => '[[usd|cny]]', x_label => '', y_label => '', title => '[[Top products, 24 h|24 小时热销商品]]');

CREATE CHART latest_purchases {{ city }} AS SELECT * FROM chart(
  (SELECT to_char(at, 'HH24:MI:SS') AS "[[Time|时间]]", product AS "[[Product|商品]]", city AS "[[City|城市]]", amount AS "[[Amount|金额]]"
   FROM purchases WHERE {{ today }} AND {{ in_city }} ORDER BY at DESC LIMIT 8),
  mark => 'table', title => '[[Latest purchases|最新购买]]');

CREATE CHART session_paths {{ city }} AS SELECT * FROM chart(
  (SELECT source, target, entities AS "[[Users|用户数]]"
   FROM paths((SELECT user_id, at, action FROM activity WHERE {{ today }} AND {{ in_city }}), entity => user_id, time => at, event => action,
              start => '[[Click|点击]]', depth => 3)),
  mark => 'sankey', title => '[[What users do after a click, 24 h|24 小时点击之后的行为路径]]');

CREATE CHART signup_cohorts {{ city }} AS SELECT * FROM chart(
  (SELECT cohort AS "[[First visit|首次访问]]", period AS "[[Days later|间隔天数]]", entities AS "[[Users|用户数]]"
   FROM cohorts((SELECT user_id, at FROM activity WHERE at >= current_date - 10 AND at < current_date AND signed_up_at >= current_date - 10 AND {{ in_city }}),
                entity => user_id, time => at, period => 'day')),
  mark => 'cohort', title => '[[New users who return|新用户留存]]');

CREATE CHART buyer_classes {{ city }} AS SELECT * FROM chart(
  (SELECT CASE class WHEN 'champion' THEN '[[Champions|核心客户]]' WHEN 'loyal' THEN '[[Loyal|忠诚客户]]'
                     WHEN 'potential loyalist' THEN '[[Potentially loyal|潜力客户]]' WHEN 'new' THEN '[[New|新客户]]'
                     WHEN 'promising' THEN '[[Promising|成长客户]]' WHEN 'needs attention' THEN '[[Need attention|需要关注]]'
                     WHEN 'about to sleep' THEN '[[About to sleep|即将沉睡]]' WHEN 'at risk' THEN '[[At risk|有流失风险]]'
                     WHEN 'cannot lose' THEN '[[Must not be lost|重点挽留]]' ELSE '[[Hibernating|沉睡客户]]' END AS "[[Class|分组]]",
          count(*) AS "[[Buyers|买家数]]"
   FROM customer_value LEFT JOIN users USING (id) WHERE {{ in_city }} GROUP BY 1),
  mark => 'bar', horizontal => true, x_label => '', y_label => '', title => '[[Buyers by recency and frequency|买家 RFM 分组]]');

CREATE CHART daily_revenue {{ city }} AS SELECT * FROM chart(
  (SELECT at::date AS "[[Day|日期]]", MEASURE(revenue) AS "[[Revenue|营收]]" FROM purchase_metrics
   WHERE at >= current_date - 30 AND at < current_date AND {{ in_city }} GROUP BY 1),
  mark => 'bar', y_format => '[[usd|cny]]', x_label => '', y_label => '', title => '[[Revenue per day|每日营收]]');

{% set city_control = "(p_city text DEFAULT NULL OPTIONS (SELECT DISTINCT city FROM users WHERE city IS NOT NULL ORDER BY 1 LIMIT 200) LABEL '[[City|城市]]')" %}
CREATE DASHBOARD live {{ city_control }} REFRESH ON CHANGE WITH (title = '[[Live shop|实时商店]]', locale = '[[en|zh]]')
  COMMENT '[[The last 24 hours, compared with the 24 hours before.|最近 24 小时，与此前 24 小时对比。]]' AS
ROW (active_users, product_views, purchase_count, revenue, conversion) HEIGHT 130,
ROW (last_hour WIDTH 8, purchase_funnel) HEIGHT 270,
ROW (hourly_revenue WIDTH 8, revenue_by_city ON CLICK SET p_city = x) HEIGHT 250,
ROW (revenue_by_category ON CLICK REPLACE WITH revenue_by_product (p_category => x), latest_purchases) HEIGHT 320;

CREATE DASHBOARD behaviour {{ city_control }} REFRESH EVERY '5 minutes' WITH (title = '[[Shopper behaviour|用户行为]]', locale = '[[en|zh]]')
  COMMENT '[[Paths, cohorts and customer value.|行为路径、留存与客户价值。]]' AS
ROW (session_paths, signup_cohorts) HEIGHT 380,
ROW (daily_revenue, buyer_classes) HEIGHT 320;

CREATE ALERT purchases_down EVERY '5 minutes' SEVERITY CRITICAL {{ notify }} CHART hourly_revenue
  COMMENT '[[The last two hours had less than half the purchases of the same hours in the week before.|最近两小时的购买量不足此前一周同时段平均值的一半。]]'
AS SELECT purchases, usual
   FROM (SELECT count(*) FILTER (WHERE at > now() - interval '2 hours') AS purchases, count(*) FILTER (WHERE {{ yesterday }}) / 7 AS usual
         FROM events WHERE kind = 'buy' AND at > now() - interval '170 hours' AND at <= now() AND extract(epoch FROM now() - at)::bigint % 86400 < 7200) counts
   WHERE usual >= 20 AND purchases < 0.5 * usual;

{#- The square root gives quiet and busy hours about the same variance. #}
CREATE ALERT revenue_anomaly EVERY '15 minutes' {{ notify }} CHART hourly_revenue
  COMMENT '[[The revenue of the last full hour is far from its forecast.|上一个整点小时的营收明显偏离预测值。]]'
AS SELECT ts AS hour, round(y * y) AS revenue, score
   FROM detect_anomalies(
     (SELECT date_trunc('hour', at) AS hour, sqrt(greatest(MEASURE(revenue), 0)::float8) AS level FROM activity_metrics
      WHERE at >= date_trunc('hour', now()) - interval '14 days' AND at < date_trunc('hour', now()) GROUP BY 1),
     time => hour, value => level, method => 'forecast', periods => ARRAY[24], prediction_interval => 0.9999)
   WHERE is_anomaly AND ts >= date_trunc('hour', now()) - interval '1 hour';

CREATE ENDPOINT summary (p_hours int DEFAULT 24, p_city text DEFAULT NULL) COMMENT '[[The totals of the last hours.|最近若干小时的汇总。]]' AS
SELECT MEASURE(active_users) AS active_users, MEASURE(views) AS views, MEASURE(purchases) AS purchases, MEASURE(revenue) AS revenue
FROM activity_metrics WHERE at > now() - p_hours * interval '1 hour' AND {{ in_city }};

CREATE ENDPOINT top_products (p_hours int DEFAULT 24, p_category text DEFAULT NULL) COMMENT '[[Products by revenue.|按营收排序的商品。]]' AS
SELECT product_id, product, category, count(*) AS purchases, sum(amount) AS revenue FROM purchases
WHERE at > now() - p_hours * interval '1 hour' AND (p_category IS NULL OR category = p_category) GROUP BY 1, 2, 3 ORDER BY 5 DESC, 1;

CREATE ENDPOINT funnel_steps (p_hours int DEFAULT 24) COMMENT '[[How many users get from a view to a purchase.|从浏览到购买各步骤的用户数。]]' AS
SELECT step, entities AS users, of_first AS share
FROM funnel((SELECT user_id, at, kind FROM events WHERE at > now() - p_hours * interval '1 hour'), entity => user_id, time => at, event => kind,
            steps => ARRAY['view', 'click', 'cart', 'buy'], within => '1 hour');

CREATE ENDPOINT recommendations (p_user text) COMMENT '[[Ten products for a user. An unknown user gets the most popular.|为用户推荐十件商品。未知用户得到最热门的商品。]]' AS
SELECT r.rank, p.id AS product_id, p.name AS product, p.category, p.price, r.reason
FROM ml.recommend(MODEL recommender, (SELECT p_user AS user_id), among => (SELECT id::text AS item FROM products)) r
JOIN products p ON p.id::text = r.item ORDER BY 1;

{% if 'users' not in bound %}
CREATE CHANNEL shopper_mail TYPE log COMMENT '[[Writes to the server log. Replace it with an email channel to send real mail.|写入服务器日志。替换为邮件渠道后才会真正发信。]]';

CREATE TEMPLATE cart_reminder FOR CAMPAIGN LOCALE '[[en|zh]]' SUBJECT '[[Your cart is waiting|您的购物车还有商品]]'
BODY '{% raw %}[[Hello {{ entity.name }}, the items in your cart are still available.|{{ entity.name }}，您好！您加入购物车的商品仍可购买。]]{% endraw %}';

CREATE CAMPAIGN abandoned_cart ON SEGMENT abandoned_carts ENTER REENTRY AFTER '14 days' CAP 1 PER '7 days' SEND WINDOW '09:00' TO '20:00'
  GOAL EXISTS (SELECT FROM events WHERE user_id = entity_id() AND kind = 'buy' AND at > enrolled_at()) WITHIN '3 days' WITH (holdout = 0.1)
  COMMENT '[[Reminds users of their cart, and compares their purchases with those of a holdout.|提醒用户完成购买，并与对照组比较效果。]]'
DO (STEP remind SEND TEMPLATE cart_reminder VIA shopper_mail);
PAUSE CAMPAIGN abandoned_cart;
{% endif %}
