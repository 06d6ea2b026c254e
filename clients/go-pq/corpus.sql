-- go-pq 1.10.7: database/sql by lib/pq: parameters, types of columns, transactions, COPY, cancel
--- simple {"startup": {"client_encoding": "UTF8", "datestyle": "ISO, MDY", "extra_float_digits": "2"}}
;
--- extended {"values": ["{1,2}"]}
SELECT * FROM people WHERE id = ANY($1) ORDER BY id
--- extended {"values": ["1970-01-01 00:00:00Z", "7.5"]}
SELECT * FROM shop.orders WHERE placed > $1 AND total > $2 ORDER BY id
--- extended {"values": ["1970-01-01 00:00:00Z"]}
SELECT id FROM people WHERE born > $1 ORDER BY id
--- extended {"values": ["\\x616263", "false", null, "A-1"]}
UPDATE shop.products SET picture = $1, active = $2, weight = $3 WHERE sku = $4 RETURNING *
--- extended {"values": ["1", "Twin"]}
INSERT INTO people (id, name) VALUES ($1, $2)
--- simple
BEGIN READ WRITE
--- simple in a block {"copied": "1\n"}
COPY "Mixed Case" ("Id") FROM STDIN
--- simple in a block
COMMIT
--- simple
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY
--- simple in a block
DELETE FROM people
--- simple in a block
ROLLBACK
--- simple
SELECT pg_sleep(2)
--- simple {"session": 1, "startup": {"datestyle": "ISO, MDY", "extra_float_digits": "2", "client_encoding": "UTF8"}}
;
--- extended {"session": 1, "values": ["{1,2}"]}
SELECT * FROM people WHERE id = ANY($1) ORDER BY id
--- extended {"session": 1, "values": ["1970-01-01 00:00:00Z", "7.5"]}
SELECT * FROM shop.orders WHERE placed > $1 AND total > $2 ORDER BY id
--- extended {"session": 1, "values": ["1970-01-01 00:00:00Z"]}
SELECT id FROM people WHERE born > $1 ORDER BY id
--- extended {"session": 1, "values": ["abc", "false", null, "A-1"]}
UPDATE shop.products SET picture = $1, active = $2, weight = $3 WHERE sku = $4 RETURNING *
--- extended {"session": 1, "values": ["1", "Twin"]}
INSERT INTO people (id, name) VALUES ($1, $2)
--- simple {"session": 1}
BEGIN READ WRITE
--- simple in a block {"session": 1, "copied": "1\n"}
COPY "Mixed Case" ("Id") FROM STDIN
--- simple in a block {"session": 1}
COMMIT
--- simple {"session": 1}
BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY
--- simple in a block {"session": 1}
DELETE FROM people
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"session": 1}
SELECT pg_sleep(2)
