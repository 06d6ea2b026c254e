CREATE TABLE things (
  name citext PRIMARY KEY, ip inet, net cidr, opens timetz, sizes int4range, prices numrange, valid tstzrange, query tsquery,
  embedding vector(2), place geography(Point, 4326), cell h3index, body text,
  words tsvector GENERATED ALWAYS AS (to_tsvector('chinese', body)) STORED);
CREATE INDEX ON things USING gin (words);
INSERT INTO things VALUES ('Cold', '10.1.2.3/8', '2001:db8::/32', '09:00+08', '[1,5)', '(,2.50]', '[2026-01-01 00:00+00,)', 'a:* & !b',
  '[3,4]', 'POINT(1 2)', '8731aa428ffffff', '手机壳 shipping');
OPTIMIZE TABLE things;
INSERT INTO things (name, ip, body) VALUES ('Hot', '::1', '手机');

CREATE TABLE readings (day date, n int) PARTITION BY RANGE (day);
CREATE TABLE january PARTITION OF readings FOR VALUES FROM ('2026-01-01') TO ('2026-02-01');
CREATE TABLE others PARTITION OF readings DEFAULT;
INSERT INTO readings SELECT date '2025-12-31' + n, n FROM generate_series(1, 40) n;

CREATE FUNCTION times(n int, factor int DEFAULT 2) RETURNS int IMMUTABLE RETURN n * factor;
CREATE FUNCTION plus(int, int) RETURNS int IMMUTABLE LANGUAGE wasm AS 'AGFzbQEAAAABBwFgAn9/AX8DAgEABwcBA2FkZAAACgkBBwAgACABags=', 'add';
CREATE AGGREGATE total(int) (sfunc = plus, stype = int);

CREATE MODEL line TYPE linear_reg WITH (holdout = 0) AS SELECT n, 3 * n + 1 AS label FROM readings;
CREATE MODEL trees TYPE boosted_tree_classifier WITH (holdout = 0) AS SELECT n, n > 20 AS label FROM readings;
CREATE MODEL picks TYPE matrix_factorization WITH (user_col = 'u', item_col = 'i') AS SELECT * FROM (VALUES (1, 7), (1, 8), (2, 7)) v(u, i);
CREATE TABLE sketches AS SELECT hll_sketch_agg(n) AS hll FROM readings;

CREATE MATERIALIZED VIEW daily WITH (freeze_after = '1 day') AS SELECT day, count(*) FROM readings GROUP BY day;
DELETE FROM readings WHERE n > 35;
REFRESH MATERIALIZED VIEW daily;
