CREATE TENANT acme;
\c acme
CREATE TABLE orders (id bigserial PRIMARY KEY, city text, amount numeric(12,2));
INSERT INTO orders (city, amount) SELECT (ARRAY['北京','Zürich',NULL])[g % 3 + 1], g * 1.25 FROM generate_series(1, 1000) g;
OPTIMIZE TABLE orders;
DELETE FROM orders WHERE id % 50 = 0;
CREATE SECRET sign AS 'not-a-real-secret';
CREATE TABLE beats (n int);
CREATE SCHEDULE beat MANUAL DO INSERT INTO beats VALUES (1);
SELECT sys.wait_run(sys.run_schedule('beat'));
INSERT INTO orders VALUES (-1, 'recent', 5);
