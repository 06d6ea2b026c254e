\c acme
SELECT count(*), sum(id), max(note) FROM t;
INSERT INTO t VALUES (1, 'again');
DELETE FROM t WHERE id = 1;
OPTIMIZE TABLE t;
SELECT count(*), nextval('t_id_seq') > 101 FROM t;
\c globex
INSERT INTO u VALUES (11);
SELECT sum(n) FROM u;
