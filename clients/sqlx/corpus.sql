-- sqlx 0.8.6: describe as its macros do, types, transactions, COPY, the migrator
--- extended {"types": [26], "values": ["⟦type public.mood⟧"], "startup": {"DateStyle": "ISO, MDY", "client_encoding": "UTF8", "TimeZone": "UTC", "extra_float_digits": "2"}}
SELECT oid::regtype::text, typtype, typcategory, typrelid, typelem, typbasetype FROM pg_catalog.pg_type WHERE oid = $1
--- extended {"types": [26], "values": ["⟦type public.mood⟧"]}

SELECT enumlabel
FROM pg_catalog.pg_enum
WHERE enumtypid = $1
ORDER BY enumsortorder
            
--- extended {"types": [23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21], "values": ["0", "⟦class public.people⟧", "1", "1", "⟦class public.people⟧", "2", "2", "⟦class public.people⟧", "3", "3", "⟦class public.people⟧", "4", "4", "⟦class public.people⟧", "5", "5", "⟦class public.people⟧", "6", "6", "⟦class public.people⟧", "7", "7", "⟦class public.people⟧", "8", "8", "⟦class public.people⟧", "9"]}
SELECT NOT attnotnull FROM ( ( SELECT $1::int4 AS idx, $2::int4 AS table_id, $3::int2 AS col_idx ) UNION ALL ( SELECT $4::int4, $5::int4, $6::int2 ) UNION ALL ( SELECT $7::int4, $8::int4, $9::int2 ) UNION ALL ( SELECT $10::int4, $11::int4, $12::int2 ) UNION ALL ( SELECT $13::int4, $14::int4, $15::int2 ) UNION ALL ( SELECT $16::int4, $17::int4, $18::int2 ) UNION ALL ( SELECT $19::int4, $20::int4, $21::int2 ) UNION ALL ( SELECT $22::int4, $23::int4, $24::int2 ) UNION ALL ( SELECT $25::int4, $26::int4, $27::int2 ) ) AS col LEFT JOIN pg_catalog.pg_attribute ON table_id IS NOT NULL AND attrelid = table_id AND attnum = col_idx ORDER BY idx
--- simple
PREPARE sqlx_s_1 AS SELECT * FROM people WHERE id = $1 AND feels = $2
--- extended
EXPLAIN (VERBOSE, FORMAT JSON) EXECUTE sqlx_s_1(NULL, NULL)
--- extended {"types": [23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21, 23, 26, 21], "values": ["0", "⟦class shop.products⟧", "1", "1", "⟦class shop.products⟧", "2", "2", "⟦class shop.products⟧", "3", "3", "⟦class shop.products⟧", "4", "4", "⟦class shop.products⟧", "5", "5", "⟦class shop.products⟧", "6", "6", "⟦class shop.products⟧", "7", "7", "⟦class shop.products⟧", "8"]}
SELECT NOT attnotnull FROM ( ( SELECT $1::int4 AS idx, $2::int4 AS table_id, $3::int2 AS col_idx ) UNION ALL ( SELECT $4::int4, $5::int4, $6::int2 ) UNION ALL ( SELECT $7::int4, $8::int4, $9::int2 ) UNION ALL ( SELECT $10::int4, $11::int4, $12::int2 ) UNION ALL ( SELECT $13::int4, $14::int4, $15::int2 ) UNION ALL ( SELECT $16::int4, $17::int4, $18::int2 ) UNION ALL ( SELECT $19::int4, $20::int4, $21::int2 ) UNION ALL ( SELECT $22::int4, $23::int4, $24::int2 ) ) AS col LEFT JOIN pg_catalog.pg_attribute ON table_id IS NOT NULL AND attrelid = table_id AND attnum = col_idx ORDER BY idx
--- simple
PREPARE sqlx_s_6 AS SELECT * FROM shop.products WHERE cost > $1 LIMIT $2
--- extended
EXPLAIN (VERBOSE, FORMAT JSON) EXECUTE sqlx_s_6(NULL, NULL)
--- extended {"types": [23, 26, 21, 23, 26, 21], "values": ["0", "⟦class public.people⟧", "2", "1", "⟦class shop.orders⟧", "1"]}
SELECT NOT attnotnull FROM ( ( SELECT $1::int4 AS idx, $2::int4 AS table_id, $3::int2 AS col_idx ) UNION ALL ( SELECT $4::int4, $5::int4, $6::int2 ) ) AS col LEFT JOIN pg_catalog.pg_attribute ON table_id IS NOT NULL AND attrelid = table_id AND attnum = col_idx ORDER BY idx
--- simple
PREPARE sqlx_s_9 AS SELECT p.name, o.id FROM people p LEFT JOIN shop.orders o ON o.person = p.id
--- extended
EXPLAIN (VERBOSE, FORMAT JSON) EXECUTE sqlx_s_9
--- extended {"types": [26], "values": ["⟦type shop.address⟧"]}
SELECT oid::regtype::text, typtype, typcategory, typrelid, typelem, typbasetype FROM pg_catalog.pg_type WHERE oid = $1
--- extended {"types": [26], "values": ["⟦class shop.address⟧"]}

SELECT attname, atttypid
FROM pg_catalog.pg_attribute
WHERE attrelid = $1
AND NOT attisdropped
AND attnum > 0
ORDER BY attnum
                
--- extended {"types": [26], "values": ["⟦type public._mood⟧"]}
SELECT oid::regtype::text, typtype, typcategory, typrelid, typelem, typbasetype FROM pg_catalog.pg_type WHERE oid = $1
--- extended {"types": [23, 26, 21, 23, 26, 21, 23, 26, 21], "values": ["0", null, null, "1", null, null, "2", null, null]}
SELECT NOT attnotnull FROM ( ( SELECT $1::int4 AS idx, $2::int4 AS table_id, $3::int2 AS col_idx ) UNION ALL ( SELECT $4::int4, $5::int4, $6::int2 ) UNION ALL ( SELECT $7::int4, $8::int4, $9::int2 ) ) AS col LEFT JOIN pg_catalog.pg_attribute ON table_id IS NOT NULL AND attrelid = table_id AND attnum = col_idx ORDER BY idx
--- simple
PREPARE sqlx_s_12 AS SELECT count(*), NULL::shop.address AS address, NULL::mood[] AS moods FROM shop.sales
--- extended
EXPLAIN (VERBOSE, FORMAT JSON) EXECUTE sqlx_s_12
--- extended {"types": [23, 26, 21, 23, 26, 21], "values": ["0", "⟦class public.people⟧", "1", "1", "⟦class public.people⟧", "3"]}
SELECT NOT attnotnull FROM ( ( SELECT $1::int4 AS idx, $2::int4 AS table_id, $3::int2 AS col_idx ) UNION ALL ( SELECT $4::int4, $5::int4, $6::int2 ) ) AS col LEFT JOIN pg_catalog.pg_attribute ON table_id IS NOT NULL AND attrelid = table_id AND attnum = col_idx ORDER BY idx
--- simple
PREPARE sqlx_s_16 AS INSERT INTO people (name, tags) VALUES ($1, $2) RETURNING id, email
--- extended
EXPLAIN (VERBOSE, FORMAT JSON) EXECUTE sqlx_s_16(NULL, NULL)
--- extended {"types": [26], "values": ["⟦type shop.price⟧"]}
SELECT oid::regtype::text, typtype, typcategory, typrelid, typelem, typbasetype FROM pg_catalog.pg_type WHERE oid = $1
--- extended {"types": [1007], "values": ["{\"1\",\"2\"}"]}
SELECT name, height, tags FROM people WHERE id = ANY($1) ORDER BY id
--- extended {"types": [23], "values": ["1"]}
INSERT INTO people (id, name) VALUES ($1, 'Twin')
--- simple
BEGIN
--- extended in a block {"types": [1009, 1021], "values": ["{\"Eve\",\"Max\"}", "{\"1.5\",\"2.0\"}"]}
INSERT INTO people (name, height) SELECT * FROM UNNEST($1::text[], $2::real[])
--- simple in a block
SAVEPOINT _sqlx_savepoint_1
--- simple in a block
DELETE FROM people
--- simple in a block
ROLLBACK TO SAVEPOINT _sqlx_savepoint_1
--- simple in a block
COMMIT
--- extended
SELECT count(*) FROM people
--- simple {"copied": "Kim\nLou\n"}
COPY people (name) FROM STDIN (FORMAT csv)
--- extended
SELECT current_database()
--- extended {"types": [20], "values": ["728025772854342958"]}
SELECT pg_advisory_lock($1)
--- simple

CREATE TABLE IF NOT EXISTS _sqlx_migrations (
    version BIGINT PRIMARY KEY,
    description TEXT NOT NULL,
    installed_on TIMESTAMPTZ NOT NULL DEFAULT now(),
    success BOOLEAN NOT NULL,
    checksum BYTEA NOT NULL,
    execution_time BIGINT NOT NULL
);
                
--- extended
SELECT version FROM _sqlx_migrations WHERE success = false ORDER BY version LIMIT 1
--- extended
SELECT version, checksum FROM _sqlx_migrations ORDER BY version
--- simple
BEGIN
--- simple in a block
CREATE TABLE notes (id bigserial PRIMARY KEY, person integer REFERENCES people, body text NOT NULL);
INSERT INTO notes (person, body) VALUES (1, 'first');

--- extended in a block {"types": [20, 25, 17], "values": ["1", "notes", {"binary": "85b6fba12c0e7d61002e494829bb2d3b734ea79f12933d5d899546ca19c0062672781e73fcbe0d3f9bd4fa8f83d5c657"}]}

    INSERT INTO _sqlx_migrations ( version, description, success, checksum, execution_time )
    VALUES ( $1, $2, TRUE, $3, -1 )
                
--- simple in a block
COMMIT
--- extended {"types": [20, 20], "values": ["33538714", "1"]}

    UPDATE _sqlx_migrations
    SET execution_time = $1
    WHERE version = $2
                
--- extended
SELECT current_database()
--- extended {"types": [20], "values": ["728025772854342958"]}
SELECT pg_advisory_unlock($1)
--- extended {"types": [20], "values": ["728025772854342958"]}
SELECT pg_advisory_lock($1)
--- simple

CREATE TABLE IF NOT EXISTS _sqlx_migrations (
    version BIGINT PRIMARY KEY,
    description TEXT NOT NULL,
    installed_on TIMESTAMPTZ NOT NULL DEFAULT now(),
    success BOOLEAN NOT NULL,
    checksum BYTEA NOT NULL,
    execution_time BIGINT NOT NULL
);
                
--- extended
SELECT version FROM _sqlx_migrations WHERE success = false ORDER BY version LIMIT 1
--- extended
SELECT version, checksum FROM _sqlx_migrations ORDER BY version
--- extended
SELECT current_database()
--- extended {"types": [20], "values": ["728025772854342958"]}
SELECT pg_advisory_unlock($1)
--- extended
SELECT body FROM notes
--- extended {"types": [20], "values": ["728025772854342958"]}
SELECT pg_advisory_lock($1)
--- simple

CREATE TABLE IF NOT EXISTS _sqlx_migrations (
    version BIGINT PRIMARY KEY,
    description TEXT NOT NULL,
    installed_on TIMESTAMPTZ NOT NULL DEFAULT now(),
    success BOOLEAN NOT NULL,
    checksum BYTEA NOT NULL,
    execution_time BIGINT NOT NULL
);
                
--- extended
SELECT version FROM _sqlx_migrations WHERE success = false ORDER BY version LIMIT 1
--- extended
SELECT version, checksum FROM _sqlx_migrations ORDER BY version
--- simple
BEGIN
--- simple in a block
DROP TABLE notes;

--- extended in a block {"types": [20], "values": ["1"]}
DELETE FROM _sqlx_migrations WHERE version = $1
--- simple in a block
COMMIT
--- extended
SELECT current_database()
--- extended {"types": [20], "values": ["728025772854342958"]}
SELECT pg_advisory_unlock($1)
--- described
SELECT * FROM people WHERE id = $1 AND feels = $2
--- described
SELECT * FROM shop.products WHERE cost > $1 LIMIT $2
--- described
SELECT p.name, o.id FROM people p LEFT JOIN shop.orders o ON o.person = p.id
--- described
SELECT count(*), NULL::shop.address AS address, NULL::mood[] AS moods FROM shop.sales
--- described
INSERT INTO people (name, tags) VALUES ($1, $2) RETURNING id, email
--- described
UPDATE shop.products SET cost = $1 WHERE sku = $2
