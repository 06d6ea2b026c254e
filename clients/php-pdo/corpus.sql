-- php-pdo 8.2.37: parameters, metadata of columns, scrolling cursors, transactions, COPY
--- simple {"startup": {}}
SET NAMES 'utf8'
--- extended
SELECT * FROM people
--- simple
SELECT RELNAME FROM PG_CLASS WHERE OID=⟦class public.people⟧
--- simple
SELECT TYPNAME FROM PG_TYPE WHERE OID=⟦type public.mood⟧
--- simple
SELECT TYPNAME FROM PG_TYPE WHERE OID=700
--- simple
SELECT TYPNAME FROM PG_TYPE WHERE OID=1009
--- simple
SELECT TYPNAME FROM PG_TYPE WHERE OID=3802
--- simple
SELECT TYPNAME FROM PG_TYPE WHERE OID=1184
--- extended {"types": [0, 0], "values": ["1", "5"]}
SELECT * FROM shop.products WHERE active = $1 ORDER BY sku LIMIT $2
--- extended {"types": [0, 0], "values": ["O'Neil", "a"]}
SELECT * FROM people WHERE name = $1 OR extra ? $2 ORDER BY id
--- simple
BEGIN
--- extended in a block {"types": [0, 0], "values": ["Eve", null]}
INSERT INTO people (name, born) VALUES ($1, $2)
--- simple in a block
SELECT LASTVAL()
--- extended in a block {"values": ["people_id_seq"]}
SELECT CURRVAL($1)
--- extended in a block {"types": [0], "values": ["-1"]}
UPDATE people SET height = $1 WHERE id = 1
--- simple in a block
ROLLBACK
--- extended
SELECT count(*) FROM people
--- simple
SELECT * FROM shop.products WHERE active = '1' ORDER BY sku LIMIT '5'
--- simple
SELECT * FROM people WHERE name = 'O''Neil' OR extra ? 'a' ORDER BY id
--- simple
BEGIN
--- simple in a block
INSERT INTO people (name, born) VALUES ('Eve', NULL)
--- simple in a block
SELECT LASTVAL()
--- extended in a block {"values": ["people_id_seq"]}
SELECT CURRVAL($1)
--- simple in a block
UPDATE people SET height = '-1' WHERE id = 1
--- simple in a block
ROLLBACK
--- simple
SELECT count(*) FROM people
--- simple
UPDATE shop.products SET picture = '\x00ff' WHERE sku = 'A-1' RETURNING picture
--- simple
DECLARE pdo_crsr_00000007 SCROLL CURSOR WITH HOLD FOR SELECT id FROM people ORDER BY id
--- simple
FETCH FORWARD 0 FROM pdo_crsr_00000007
--- simple
FETCH LAST FROM pdo_crsr_00000007
--- simple
FETCH BACKWARD FROM pdo_crsr_00000007
--- simple
FETCH FIRST FROM pdo_crsr_00000007
--- simple
FETCH ABSOLUTE 3 FROM pdo_crsr_00000007
--- simple
CLOSE pdo_crsr_00000007
--- simple {"copied": "1\ta\n2\t\\N\n"}
COPY "Mixed Case" FROM STDIN WITH DELIMITER E'	' NULL AS E'\\N'
--- simple
COPY "Mixed Case" TO STDIN WITH DELIMITER E'	' NULL AS E'\\N'
