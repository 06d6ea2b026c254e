-- pgbouncer 1.18.0: session and transaction pooling, settings of each client, resets, cancel
--- extended {"types": [21], "values": ["2"], "startup": {}}
SELECT name FROM people WHERE id = $1
--- simple
SELECT 1 / 0
--- simple
SELECT pg_sleep(2)
--- simple
DISCARD ALL
--- simple
select 1
--- simple
SET application_name='psql';
--- simple
BEGIN;
--- simple in a block {"copied": "1\ta\n\\.\n"}
COPY "Mixed Case" FROM STDIN;
--- simple in a block
COMMIT;
--- simple
COPY "Mixed Case" TO STDOUT
--- simple
DISCARD ALL
--- simple
select 1
--- simple
SET application_name='psql';
--- simple
BEGIN;
--- simple in a block
DELETE FROM shop.orders
--- simple {"startup": {}}
SET application_name='psql';
--- simple
SELECT count(*) FROM shop.orders
--- simple
DISCARD ALL
--- extended {"session": 1, "types": [21], "values": ["2"], "startup": {}}
SELECT name FROM people WHERE id = $1
--- simple {"session": 1}
select 1
--- simple {"session": 1}
SELECT 1 / 0
--- simple {"session": 1}
SELECT pg_sleep(2)
--- simple {"session": 1}
SET application_name='psql';
--- simple {"session": 1}
BEGIN;
--- simple in a block {"session": 1, "copied": "1\ta\n\\.\n"}
COPY "Mixed Case" FROM STDIN;
--- simple in a block {"session": 1}
COMMIT;
--- simple {"session": 1}
select 1
--- simple {"session": 1}
COPY "Mixed Case" TO STDOUT
--- simple {"session": 1}
BEGIN;
--- simple in a block {"session": 1}
DELETE FROM shop.orders
--- simple {"session": 1, "startup": {}}
SET application_name='psql';
--- simple {"session": 1}
SELECT count(*) FROM shop.orders
--- simple
select 1
--- simple
SET application_name='psql';
--- simple
SHOW search_path;
--- simple
SET search_path = shop;
--- simple
CREATE TEMP TABLE mine (a integer);
--- simple
PREPARE p AS SELECT 1;
--- simple
DECLARE c CURSOR WITH HOLD FOR SELECT 1
--- simple
DISCARD ALL
--- simple
select 1
--- simple
SET application_name='psql';
--- simple
SHOW search_path;
--- simple
SET search_path = shop;
--- simple
CREATE TEMP TABLE mine (a integer);
--- simple
PREPARE p AS SELECT 1;
--- simple
DECLARE c CURSOR WITH HOLD FOR SELECT 1
--- simple
DISCARD ALL
--- simple {"session": 1}
select 1
--- simple {"session": 1}
SET application_name='Asia/Tokyo';
--- simple {"session": 1}
SET TIME ZONE 'Asia/Tokyo'
--- simple {"session": 1}
SET TimeZone='UTC';SET application_name='Europe/Berlin';
--- simple {"session": 1}
SET TIME ZONE 'Europe/Berlin'
--- simple {"session": 1}
SET TimeZone='Asia/Tokyo';SET application_name='Asia/Tokyo';
--- simple {"session": 1}
SELECT made::text, current_setting('application_name') FROM people WHERE id = 1
--- simple {"session": 1}
SET TimeZone='Europe/Berlin';SET application_name='Europe/Berlin';
--- simple {"session": 1}
SET TimeZone='Asia/Tokyo';SET application_name='Asia/Tokyo';
--- simple {"session": 1}
SELECT pg_backend_pid() AS pid
--- simple {"session": 1}
SET TimeZone='Europe/Berlin';SET application_name='Europe/Berlin';
