-- ruby-pg 1.4.5: type maps, parameters, prepared statements, COPY, pipelines, LISTEN
--- simple {"startup": {"application_name": "check.rb"}}
set client_encoding to 'unicode'
--- simple
				SELECT t.oid, t.typname, t.typelem, t.typdelim, ti.proname AS typinput
				FROM pg_type as t
				JOIN pg_proc as ti ON ti.oid = t.typinput

--- simple
SELECT * FROM people ORDER BY 1
--- simple
SELECT * FROM shop.products ORDER BY 1
--- simple
SELECT * FROM shop.orders ORDER BY 1
--- extended {"types": [1016, 0, 0], "values": ["{1,2}", "2020-01-01 00:00:00.000000000 +00:00", "1.65"]}
SELECT name FROM people WHERE id = ANY($1) AND made > $2 AND height < $3 ORDER BY id
--- extended {"types": [0], "values": ["1"]}
SELECT id, name, height, made FROM people WHERE id = $1
--- simple
BEGIN
--- extended in a block {"values": ["Eve", "{a,b}", "{\"a\":1}"]}
INSERT INTO people (name, tags, extra) VALUES ($1, $2, $3) RETURNING id, tags, extra
--- simple in a block
COMMIT
--- simple
BEGIN
--- simple in a block
INSERT INTO people (id, name) VALUES (1, 'Twin')
--- simple in a block
ROLLBACK
--- simple {"differs": "no error 23503: insert or update on table \"orders\" violates foreign key constraint \"orders_person_fkey\""}
INSERT INTO shop.orders (person) VALUES (99)
--- simple {"copied": "1\ta\\\tb\n"}
COPY "Mixed Case" FROM STDIN
--- simple
COPY "Mixed Case" TO STDOUT
--- simple
SELECT generate_series(1, 1000)
--- simple
LISTEN news; NOTIFY news, 'hello'
--- simple
BEGIN
--- simple in a block
DECLARE sales CURSOR FOR SELECT * FROM shop.sales ORDER BY id
--- simple in a block
FETCH 2 FROM sales
--- simple in a block
COMMIT
--- simple
SET LOCAL statement_timeout = 50; SELECT pg_sleep(5)
--- extended {"types": [0], "values": ["1"]}
SELECT name FROM people WHERE id = $1
--- extended {"types": [0], "values": ["2"]}
SELECT name FROM people WHERE id = $1
