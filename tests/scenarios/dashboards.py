"""A dashboard with filters and every kind of click, for the tests with and without a browser."""

import re

MARKUP = "<img src=x onerror=alert(1)>\"'&"

SALES = f"""
CREATE TABLE orders (day date, region text, province text, city text, amount int);
INSERT INTO orders
SELECT current_date - n % 10, region, province, city, amount
FROM generate_series(1, 10) n, (VALUES
    ('华东', '浙江', '杭州', 40), ('华东', '浙江', '宁波', 25), ('华东', '江苏', '南京', 30),
    ('华北', '河北', '保定', 20), ('华南', $${MARKUP}$$, '深圳', 10)) v(region, province, city, amount);

CREATE CHART totals (p_region text DEFAULT NULL, p_from date DEFAULT '2000-01-01') AS
SELECT sum(amount) AS revenue, count(*) AS orders FROM orders
WHERE (p_region IS NULL OR region = p_region) AND day >= p_from;
CREATE CHART by_region (p_region text DEFAULT NULL) AS
SELECT region, sum(amount) AS revenue FROM orders WHERE p_region IS NULL OR region = p_region GROUP BY 1;
CREATE CHART daily (p_region text DEFAULT NULL, p_from date DEFAULT '2000-01-01') AS
SELECT day, sum(amount) AS revenue FROM orders WHERE (p_region IS NULL OR region = p_region) AND day >= p_from
GROUP BY 1 VISUALISE DRAW line;
CREATE CHART orders_of_day (p_day date, p_region text DEFAULT NULL) AS
SELECT city, region, amount FROM orders WHERE day = p_day AND (p_region IS NULL OR region = p_region)
ORDER BY 3 DESC VISUALISE DRAW table;
CREATE CHART by_province (p_region text DEFAULT NULL) AS
SELECT province, sum(amount) AS revenue FROM orders WHERE p_region IS NULL OR region = p_region GROUP BY 1;
CREATE CHART by_city (p_province text, p_region text DEFAULT NULL) AS
SELECT city, sum(amount) AS revenue FROM orders WHERE province = p_province AND (p_region IS NULL OR region = p_region)
GROUP BY 1;
CREATE CHART city_total (p_city text DEFAULT NULL) AS SELECT sum(amount) AS revenue FROM orders WHERE city = p_city;

CREATE DASHBOARD city (p_city text DEFAULT NULL LABEL 'City') AS ROW (city_total);
CREATE DASHBOARD sales (
    p_region text DEFAULT NULL OPTIONS (SELECT DISTINCT region FROM orders) LABEL '地区',
    p_from date DEFAULT current_date - 30 LABEL $${MARKUP}$$)
REFRESH ON CHANGE WITH (title = 'Sales') AS
ROW (totals) HEIGHT 120,
ROW (by_region ON CLICK SET p_region = x, daily WIDTH 8 ON CLICK OPEN CHART orders_of_day (p_day => x)),
ROW (by_province ON CLICK REPLACE WITH by_city (p_province => x) ON CLICK OPEN DASHBOARD city (p_city => city));
"""
INSERT = "INSERT INTO orders VALUES (current_date, '华北', '河北', '保定', 7)"


def read_metric(server, name):
    return sum(map(float, re.findall(rf"^{name}(?:{{.*}})? (\S+)$", server.http("/metrics")[1].decode(), re.M)))
