-- Every mark, on rows that are the same each time. {English|中文} is one or the other.
CREATE VIEW noise AS SELECT i, abs(sin(i * 12.9898::float8) * 437.5)::numeric(9,4) % 1 * 1::float8 AS u,
    (sin(i * i * 0.37::float8) + sin(i * i * 1.13::float8) + sin(i * i * 2.71::float8)) * 0.8 AS g FROM generate_series(1, 40000) i;
CREATE TABLE regions (n integer, {region|地区} text, size integer);
INSERT INTO regions VALUES (0, '{East|华东}', 220), (1, '{North|华北}', 150), (2, '{South|华南}', 120), (3, '{West|西南}', 70);
CREATE TABLE sales AS SELECT date '2025-01-01' + (i - 1) / 4 AS {day|日期}, {region|地区},
    round(size * (9000 + i * 3 + 1100 * sin(i / 110.0::float8 + n * 2) + 260 * g)) AS {revenue|营收} FROM noise JOIN regions ON n = i % 4 WHERE i <= 1460;
CREATE TABLE daily AS SELECT {day|日期}, sum({revenue|营收}) AS {revenue|营收} FROM sales GROUP BY 1;
CREATE TABLE quarters AS SELECT 'Q' || extract(quarter FROM {day|日期}) AS {quarter|季度}, {region|地区}, sum({revenue|营收}) AS {revenue|营收} FROM sales GROUP BY 1, 2;
CREATE TABLE orders AS SELECT i, {region|地区}, round(size * exp(g / 3)) AS {amount|金额}, round((20 + size / 9 + g * 6 + sin(i * 1.7::float8) * u * 12) * 100) / 100 AS {minutes|时长}
    FROM noise JOIN regions ON n = i % 4;
CREATE TABLE products ({family|品类} text, {product|商品} text, {sold|销量} integer, {growth|增长} float8, {price|单价} integer);
INSERT INTO products VALUES ('{Audio|影音}', '{Wireless headphones|无线降噪耳机}', 48200, 12.5, 199), ('{Audio|影音}', '{Portable speaker|便携蓝牙音箱}', 21900, -4.2, 89),
    ('{Home|家居}', '{Robot vacuum cleaner|智能扫地机器人}', 35600, 31.4, 349), ('{Home|家居}', '{Air purifier|空气净化器}', 12400, -11.8, 229), ('{Home|家居}', '{Desk lamp|护眼台灯}', 9100, 3.1, 39),
    ('{Office|办公}', '{Mechanical keyboard|机械键盘}', 27300, 8.9, 119), ('{Office|办公}', '{Standing desk|电动升降桌}', 6800, 22.6, 429), ('{Office|办公}', '{Webcam|高清摄像头}', 4200, -7.5, 59);

CREATE CHART line AS SELECT * FROM chart((SELECT * FROM daily),
    title => '{Daily revenue|每日营收}', subtitle => '{All regions|全部地区}', y_format => 'currency');
CREATE CHART lines AS SELECT * FROM chart((SELECT * FROM sales),
    title => '{Revenue by region|各地区营收}');
CREATE CHART step AS SELECT * FROM chart((SELECT timestamptz '2025-03-01 10:00Z' + i * interval '1 hour' AS t, round(6 + 3 * sin(i / 4.0::float8) + g) * 2 ^ 30 AS {memory|内存} FROM noise WHERE i < 30),
    mark => 'step', title => '{Memory|内存用量}', y_format => 'bytes', timezone => 'Asia/Shanghai');
CREATE CHART area AS SELECT * FROM chart((SELECT * FROM sales),
    mark => 'area', title => '{Stacked areas|堆叠面积}');
CREATE CHART area_fill AS SELECT * FROM chart((SELECT * FROM sales),
    mark => 'area', position => 'fill', title => '{Shares over time|占比变化}');
CREATE CHART bar AS SELECT * FROM chart((SELECT {region|地区}, sum({revenue|营收}) AS {revenue|营收} FROM sales GROUP BY 1),
    title => '{Revenue in 2025|2025 年营收}');
CREATE CHART bar_dodge AS SELECT * FROM chart((SELECT * FROM quarters ORDER BY 1, 3 DESC),
    position => 'dodge', title => '{Grouped bars|分组柱状图}');
CREATE CHART bar_stack AS SELECT * FROM chart((SELECT * FROM quarters ORDER BY 1, 3 DESC),
    title => '{Stacked bars|堆叠柱状图}');
CREATE CHART bar_fill AS SELECT * FROM chart((SELECT * FROM quarters ORDER BY 1, 3 DESC),
    position => 'fill', horizontal => 'true', title => '{Shares by quarter|各季度占比}');
CREATE CHART bar_long AS SELECT * FROM chart((SELECT {product|商品}, {growth|增长} / 100 AS {growth|增长} FROM products),
    y_format => 'percent', title => '{Long labels lie down|长标签自动横排}');
CREATE CHART scatter AS SELECT * FROM chart((SELECT {amount|金额}, {minutes|时长}, {region|地区} FROM orders WHERE i < 400),
    mark => 'scatter', title => '{Orders|订单分布}');
CREATE CHART bubble AS SELECT * FROM chart((SELECT * FROM products),
    mark => 'bubble', x => {price|单价}, y => {growth|增长}, size => {sold|销量}, color => {family|品类}, label => {product|商品}, x_scale => 'log', title => '{Price and growth|单价与增长}');
CREATE CHART raster AS SELECT * FROM chart((SELECT {amount|金额} + sin(i::float8) AS {amount|金额}, {minutes|时长} FROM orders),
    title => '{40,000 dots|四万个点}');
CREATE CHART histogram AS SELECT * FROM chart((SELECT {amount|金额} FROM orders),
    title => '{Amounts of orders|订单金额}');
CREATE CHART density AS SELECT * FROM chart((SELECT {minutes|时长}, {region|地区} FROM orders WHERE i < 2000),
    mark => 'density', title => '{Time to deliver|配送时长}');
CREATE CHART pie AS SELECT * FROM chart((SELECT {product|商品}, {sold|销量} FROM products),
    mark => 'pie', top => '5', title => '{Top five|销量前五}');
CREATE CHART donut AS SELECT * FROM chart((SELECT {region|地区}, {revenue|营收} FROM quarters),
    mark => 'donut', title => '{Regions|地区构成}');
CREATE CHART heatmap AS SELECT * FROM chart((SELECT i % 24 AS {hour|小时}, split_part('{Mon Tue Wed Thu Fri Sat Sun|周一 周二 周三 周四 周五 周六 周日}', ' ', (i - 1) / 24 + 1) AS d, round(900 - 600 * cos((i % 24 - 3) / 3.8::float8) + 90 * g + i) AS {visits|访问量} FROM noise WHERE i <= 168),
    mark => 'heatmap', title => '{Visits by hour|分时访问量}');
CREATE CHART calendar AS SELECT * FROM chart((SELECT * FROM daily),
    mark => 'calendar', title => '{A year of days|全年日历}');
CREATE CHART box AS SELECT * FROM chart((SELECT {region|地区}, {amount|金额} FROM orders WHERE i < 900),
    mark => 'box', title => '{Boxes|箱线图}');
CREATE CHART violin AS SELECT * FROM chart((SELECT {region|地区}, {amount|金额} FROM orders WHERE i < 900),
    mark => 'violin', title => '{Violins|小提琴图}');
CREATE CHART candlestick AS SELECT * FROM chart((SELECT date '2025-03-01' + i AS d, c - g AS o, greatest(c, c - g) + u AS h, least(c, c - g) - 1 + u AS l, c AS {price|股价} FROM (SELECT *, 50 + sum(g) OVER (ORDER BY i) AS c FROM noise WHERE i < 45) s),
    mark => 'candlestick', title => '{A share|股价走势}');
CREATE CHART waterfall AS SELECT * FROM chart((SELECT * FROM (VALUES ('{Opening|期初}', 420000), ('{New|新增}', 185000), ('{Upgrades|增购}', 64000), ('{Discounts|折扣}', -38000), ('{Churn|流失}', -121000)) v (what, {revenue|收入})),
    mark => 'waterfall', title => '{Recurring revenue|经常性收入}');
CREATE CHART funnel AS SELECT * FROM chart((VALUES ('{Visit|访问}', 128000), ('{View|浏览商品}', 74200), ('{Cart|加入购物车}', 26900), ('{Order|下单}', 11800), ('{Pay|支付}', 9650)),
    mark => 'funnel', title => '{From visit to payment|转化漏斗}');
CREATE CHART cohort AS SELECT * FROM chart((SELECT make_date(2025, i / 8, 1) AS c, i % 8 AS {months|月数}, round((900 + i / 8 * 130) / (1 + i % 8 * (0.7 + u / 5))) AS n FROM noise WHERE i >= 8 AND i / 8 + i % 8 <= 8),
    mark => 'cohort', title => '{Retention|用户留存}');
CREATE CHART treemap AS SELECT * FROM chart((SELECT {family|品类}, {product|商品}, {sold|销量} FROM products),
    mark => 'treemap', title => '{What is sold|销量构成}');
CREATE CHART sankey AS SELECT * FROM chart((VALUES ('{Search|搜索}', '{Home|首页}', 5200), ('{Search|搜索}', '{Product|商品页}', 3100), ('{Ads|广告}', '{Home|首页}', 1400), ('{Ads|广告}', '{Product|商品页}', 2900), ('{Mail|邮件}', '{Product|商品页}', 900), ('{Home|首页}', '{Left|离开}', 5500), ('{Home|首页}', '{Bought|购买}', 1100), ('{Product|商品页}', '{Left|离开}', 4300), ('{Product|商品页}', '{Bought|购买}', 2600)),
    mark => 'sankey', title => '{Where visitors go|访客流向}');
CREATE CHART gantt AS SELECT * FROM chart((SELECT task, date '2025-03-03' + a AS a, date '2025-03-03' + b AS b, state FROM (VALUES ('{Research|调研}', 0, 12, '{done|已完成}'), ('{Design|设计}', 9, 28, '{done|已完成}'), ('{Build|开发}', 24, 63, '{running|进行中}'), ('{Test|测试}', 52, 75, '{planned|未开始}'), ('{Launch|上线}', 75, 82, '{planned|未开始}')) v (task, a, b, state)),
    mark => 'gantt', title => '{A plan|项目计划}', place => 'rule', x => '2025-04-16', label => '{today|今天}');
CREATE CHART timeline AS SELECT * FROM chart((SELECT 'db' || i % 5 AS host, timestamp '2025-03-01' + i / 5 * interval '20 minutes' AS t, CASE WHEN g > 2 THEN '{down|故障}' WHEN g > 1.4 THEN '{slow|缓慢}' ELSE '{up|正常}' END AS state FROM noise WHERE i BETWEEN 5 AND 359),
    mark => 'timeline', title => '{States|主机状态}', color_domain => '{{up,down,slow|正常,故障,缓慢}}', palette => '{#009e73,#d55e00,#e6b800}');
CREATE CHART kpi AS SELECT * FROM chart((SELECT * FROM sales WHERE {day|日期} > '2025-11-01'),
    mark => 'kpi', compare => '7 days', title => '{Revenue of the day|当日营收}');
CREATE CHART "table" AS SELECT * FROM chart((SELECT {product|商品}, {sold|销量}, {growth|增长} FROM products ORDER BY 2 DESC),
    mark => 'table', title => '{Products|商品排行}');
CREATE CHART combo AS SELECT * FROM chart((SELECT date_trunc('month', {day|日期})::date AS m, sum({revenue|营收}) AS {revenue|营收}, 0.2 + stddev({revenue|营收}) / 2e6 AS {margin|毛利率} FROM daily GROUP BY 1),
    mark => 'bar', x => m, y => {revenue|营收}, y2 => {margin|毛利率}, y2_format => 'percent', title => '{Two axes|双轴组合}');
CREATE CHART forecast AS SELECT * FROM chart((SELECT date '2025-01-06' + i * 7 AS w, CASE WHEN i <= 30 THEN 300 + i * 6 + g * least(14, 30 - i) END AS {actual|实际}, f AS {forecast|预测}, f - (i - 30) * 5 AS lo, f + (i - 30) * 5 AS hi FROM (SELECT *, CASE WHEN i >= 30 THEN 300 + i * 6 END AS f FROM noise WHERE i < 46) s),
    x => w, title => '{Forecast, goal, notes|预测、目标与标注}', draw => 'line', y => {actual|实际}, draw => 'line', y => {forecast|预测}, ymin => lo, ymax => hi, linetype => 'dashed', place => 'rule', y => '550', label => '{goal|目标}', place => 'band', xmin => '2025-03-10', xmax => '2025-04-25', label => '{campaign|促销期}', place => 'text', x => '2025-07-10', y => '480', label => '{new shop|新店开业}');
CREATE CHART errors AS SELECT * FROM chart((SELECT {region|地区}, avg({amount|金额}) AS {amount|金额}, avg({amount|金额}) - stddev({amount|金额}) AS lo, avg({amount|金额}) + stddev({amount|金额}) AS hi FROM orders GROUP BY 1),
    mark => 'bar', ymin => lo, ymax => hi, title => '{Mean and deviation|均值与标准差}');
CREATE CHART facets AS SELECT * FROM chart((SELECT * FROM sales),
    mark => 'area', facet => {region|地区}, title => '{Facets|分面}');
CREATE CHART compare AS SELECT * FROM chart((SELECT * FROM daily),
    compare => '7 days', x_min => '2025-12-01', title => '{Week on week|周同比}');
CREATE CHART breach AS SELECT * FROM chart((SELECT timestamp '2025-03-01 09:00' + i * interval '1 minute' AS t, 0.3 + g / 40 + 0.5 / (1 + ((i - 95) / 9.0::float8) ^ 2) AS {latency|延迟} FROM noise WHERE i < 120 AND i NOT BETWEEN 30 AND 42),
    threshold => '0.5', y_format => 'duration', title => '{A breach and a gap|越限与缺口}');
CREATE CHART m4 AS SELECT * FROM chart((SELECT timestamp '2025-03-01' + i * interval '10 seconds' AS t, 50 + 20 * sin(i / 1375.0::float8) + g * u * 3 + (i = 17777)::integer * 40 AS {load|负载} FROM noise WHERE i NOT BETWEEN 29000 AND 31000),
    title => '{38,000 points, one spike|三万八千个点，一个尖峰}');
CREATE CHART smooth AS SELECT * FROM chart((SELECT * FROM daily),
    title => '{Revenue and its trend|营收与趋势}', draw => 'point', opacity => '0.3', draw => 'smooth');
CREATE CHART averages AS SELECT * FROM chart((SELECT {region|地区}, 'Q' || extract(quarter FROM {day|日期}) AS q, avg({revenue|营收}) AS {revenue|营收} FROM sales GROUP BY 1, 2),
    top => '3', title => '{Averages are not stacked|均值不堆叠}');
CREATE CHART sparse AS SELECT * FROM chart((SELECT date '2025-01-01' + i / 3 AS d, count(*) AS {incidents|故障数} FROM noise WHERE i < 400 AND g > 1 GROUP BY 1),
    title => '{Days without rows|无数据的日期}');
CREATE CHART scales AS SELECT * FROM chart((SELECT {region|地区}, count(*) AS {orders|订单数}, avg({minutes|时长}) AS {minutes|时长} FROM orders WHERE i % 7 < i % 4 + 3 GROUP BY 1),
    title => '{Measures of different sizes|量级不同的指标}');
