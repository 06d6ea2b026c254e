CREATE DATABASE acme;
CREATE DATABASE globex;
\c acme
CREATE TABLE t (id serial PRIMARY KEY, note text) WITH (history = '100 years');
INSERT INTO t (note) SELECT 'row ' || n FROM generate_series(1, 100) n;
OPTIMIZE TABLE t;
DELETE FROM t WHERE id % 10 = 0;
INSERT INTO t (note) VALUES ('热');
\c globex
CREATE TABLE u AS SELECT generate_series(1, 10) AS n;
OPTIMIZE TABLE u;
