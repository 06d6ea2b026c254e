CREATE SECRET pw AS 'only for this test';
CREATE SERVER crm FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', dbname 'crm', user 'reader', password SECRET pw);
CREATE FOREIGN TABLE customers (id bigint, city text OPTIONS (column_name 'town')) SERVER crm OPTIONS (table_name 'people');
CREATE SOURCE clicks (id bigint, page text FROM '$.page.path') TYPE kafka FORMAT json
  WITH (brokers = '127.0.0.1:9092', topic = 'clicks');

CREATE TABLE inbox (id text, amount text);
CREATE TABLE orders (id bigint PRIMARY KEY, amount numeric);
CREATE EXPECTATION positive ON orders CHECK (amount > 0) ON VIOLATION DEAD LETTER INTO refused;
CREATE EXPECTATION small ON orders CHECK (amount < 100) ON VIOLATION WARN;
CREATE PIPELINE load MANUAL INTO orders ON ERROR DEAD LETTER INTO unread AS SELECT id, amount FROM inbox;
INSERT INTO inbox VALUES ('1', '10'), ('2', 'free'), ('3', '-1'), ('4', '400');
EXECUTE PIPELINE load;
SELECT wait_run(max(run_id)) FROM sys.job_runs;
INSERT INTO inbox VALUES ('5', '50');
CREATE TABLE doubled AS SELECT id, amount * 2 AS twice FROM orders;
