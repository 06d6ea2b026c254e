-- flyway 42.5.5: migrations in the manner of Flyway, written by hand for this pgjdbc: lock, history, a failure, clean
--- extended {"startup": {"client_encoding": "UTF8", "DateStyle": "ISO", "TimeZone": "UTC", "extra_float_digits": "2"}}
SET extra_float_digits = 3
--- extended
SET application_name = 'PostgreSQL JDBC Driver'
--- extended {"session": 1, "startup": {"client_encoding": "UTF8", "DateStyle": "ISO", "TimeZone": "UTC", "extra_float_digits": "2"}}
SET extra_float_digits = 3
--- extended {"session": 1}
SET application_name = 'PostgreSQL JDBC Driver'
--- extended
SELECT CURRENT_USER, current_schema
--- extended
SHOW search_path
--- extended
SELECT rolname FROM pg_roles WHERE rolname ILIKE 'rds_superuser'
--- extended {"types": [1043], "values": ["app"]}
SELECT COUNT(*) FROM pg_namespace WHERE nspname=$1
--- extended
CREATE SCHEMA "app"
--- extended {"types": [1043, 1043], "values": ["app", "app"]}
SELECT EXISTS (SELECT c.oid FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN pg_catalog.pg_depend d ON d.objid = c.oid AND d.deptype = 'e'
WHERE n.nspname = $1 AND d.objid IS NULL AND c.relkind IN ('r', 'v', 'S', 't')
UNION ALL SELECT t.oid FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
WHERE n.nspname = $2 AND t.typcategory NOT IN ('A', 'C'))
--- extended
CREATE TABLE "app"."flyway_schema_history" (installed_rank INT NOT NULL, version VARCHAR(50), description VARCHAR(200) NOT NULL, checksum INTEGER,
installed_on TIMESTAMP NOT NULL DEFAULT now(), success BOOLEAN NOT NULL)
--- extended

ALTER TABLE "app"."flyway_schema_history" ADD CONSTRAINT flyway_schema_history_pk PRIMARY KEY (installed_rank)
--- extended

CREATE INDEX flyway_schema_history_s_idx ON "app"."flyway_schema_history" (success)
--- extended {"session": 1}
SET ROLE 'sightline'
--- extended {"session": 1, "types": [1043], "values": ["app,\"$user\", public"]}
SELECT set_config('search_path', $1, false)
--- extended
BEGIN
--- extended in a block
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
BEGIN
--- extended in a block {"session": 1}
CREATE TABLE authors (id bigserial PRIMARY KEY, name varchar(40) NOT NULL, born text)
--- extended in a block {"session": 1}

CREATE TABLE books (id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY, author bigint REFERENCES authors, title text)
--- extended in a block {"session": 1}

INSERT INTO authors (name, born) VALUES ('Ann', '1990-02-03')
--- extended in a block {"types": [23, 1043, 1043, 23, 16], "values": ["1", "1", "tables", "-946185792", "TRUE"]}
INSERT INTO "app"."flyway_schema_history" (installed_rank, version, description, checksum, success) VALUES ($1, $2, $3, $4, $5)
--- extended in a block {"session": 1}
COMMIT
--- extended in a block
COMMIT
--- extended
BEGIN
--- extended in a block
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
BEGIN
--- extended in a block {"session": 1}
ALTER TABLE authors ADD COLUMN slug text
--- extended in a block {"session": 1}

UPDATE authors SET slug = lower(name)
--- extended in a block {"session": 1}

ALTER TABLE authors ALTER COLUMN slug SET NOT NULL, ADD CONSTRAINT one_slug UNIQUE (slug)
--- extended in a block {"types": [23, 1043, 1043, 23, 16], "values": ["2", "2", "backfill", "-272405731", "TRUE"]}
INSERT INTO "app"."flyway_schema_history" (installed_rank, version, description, checksum, success) VALUES ($1, $2, $3, $4, $5)
--- extended in a block {"session": 1}
COMMIT
--- extended in a block
COMMIT
--- extended
BEGIN
--- extended in a block
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
BEGIN
--- extended in a block {"session": 1}
ALTER TABLE authors ALTER COLUMN born TYPE date USING born::date
--- extended in a block {"session": 1}
 ALTER TABLE books RENAME title TO name
--- extended in a block {"types": [23, 1043, 1043, 23, 16], "values": ["3", "3", "types", "988206727", "TRUE"]}
INSERT INTO "app"."flyway_schema_history" (installed_rank, version, description, checksum, success) VALUES ($1, $2, $3, $4, $5)
--- extended in a block {"session": 1}
COMMIT
--- extended in a block
COMMIT
--- extended
BEGIN
--- extended in a block
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
BEGIN
--- extended in a block {"session": 1}
CREATE OR REPLACE VIEW names AS SELECT name FROM authors
--- extended in a block {"session": 1}
 GRANT SELECT ON names TO PUBLIC
--- extended in a block {"types": [23, 1043, 1043, 23, 16], "values": ["4", "4", "view", "-1154636787", "TRUE"]}
INSERT INTO "app"."flyway_schema_history" (installed_rank, version, description, checksum, success) VALUES ($1, $2, $3, $4, $5)
--- extended in a block {"session": 1}
COMMIT
--- extended in a block
COMMIT
--- extended
BEGIN
--- extended in a block
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
SELECT pg_try_advisory_xact_lock(77431708279161)
--- extended {"session": 1}
BEGIN
--- extended in a block {"session": 1}
CREATE TABLE half (a integer)
--- extended in a block {"session": 1}
 ALTER TABLE authors ADD COLUMN half integer
--- extended in a block {"session": 1}
 SELECT 1 / 0
--- extended in a block {"session": 1}
ROLLBACK
--- extended in a block
COMMIT
--- extended {"session": 1}
CREATE INDEX CONCURRENTLY by_name ON authors (name)
--- extended {"session": 1}
SELECT * FROM authors
--- extended {"types": [23], "values": ["-1"]}
SELECT installed_rank, version, description, checksum, success FROM "app"."flyway_schema_history" WHERE installed_rank > $1 ORDER BY installed_rank
--- extended {"types": [1043], "values": ["app"]}
SELECT t.table_name FROM information_schema.tables t
LEFT JOIN pg_depend d ON d.objid = (quote_ident(t.table_schema) || '.' || quote_ident(t.table_name))::regclass::oid AND d.deptype = 'e'
WHERE table_schema = $1 AND table_type = 'BASE TABLE' AND d.objid IS NULL AND NOT (SELECT EXISTS (SELECT inhrelid FROM pg_catalog.pg_inherits
WHERE inhrelid = (quote_ident(t.table_schema) || '.' || quote_ident(t.table_name))::regclass::oid)) ORDER BY 1
--- extended {"types": [1043], "values": ["app"]}
SELECT sequence_name FROM information_schema.sequences WHERE sequence_schema = $1
--- extended
DROP VIEW IF EXISTS app.names CASCADE
--- extended
 DROP TABLE app.authors CASCADE
--- extended
 DROP SCHEMA app CASCADE
