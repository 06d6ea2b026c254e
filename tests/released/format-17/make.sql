CREATE TABLE products (id int PRIMARY KEY, category text);
CREATE TABLE orders (placed_at date, user_id int, product_id int, amount numeric);
INSERT INTO products VALUES (1, '茶'), (2, 'rice');
INSERT INTO orders VALUES ('2026-01-05', 1, 1, 70), ('2026-02-01', 1, 2, 20), ('2026-02-02', 2, 1, 30), ('2026-02-03', 3, NULL, 60);
CREATE METRICS sales ON orders JOIN products ON products.id = product_id TIME placed_at DIMENSIONS (category LABEL '品类')
    MEASURES (sum(amount) AS revenue FORMAT 'cny', count(DISTINCT user_id) AS buyers, round(revenue / buyers, 2) AS per_buyer);
CREATE VIEW by_category AS SELECT category, MEASURE(per_buyer) AS per_buyer FROM sales GROUP BY 1;
CREATE ROLE analyst;
GRANT SELECT (category, buyers) ON METRICS sales TO analyst;
