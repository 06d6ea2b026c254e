\c acme
SELECT count(*), sum(amount), count(city) FROM orders;
SELECT name FROM sys.secrets;
SELECT sys.wait_run(sys.run_schedule('beat'));
SELECT count(*) FROM beats;
INSERT INTO orders (city) VALUES ('new') RETURNING id > 1000;
\set VERBOSITY sqlstate
INSERT INTO orders (id) VALUES (1);
