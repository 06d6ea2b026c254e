-- sequelize 6.37.8: reflection, sync with alter, models, associations, transactions
--- simple {"startup": {"client_encoding": "UTF8"}}
SET client_min_messages TO warning;SET TIME ZONE INTERVAL '+00:00' HOUR TO MINUTE;
--- simple
WITH ranges AS (  SELECT pg_range.rngtypid, pg_type.typname AS rngtypname,         pg_type.typarray AS rngtyparray, pg_range.rngsubtype    FROM pg_range LEFT OUTER JOIN pg_type ON pg_type.oid = pg_range.rngtypid)SELECT pg_type.typname, pg_type.typtype, pg_type.oid, pg_type.typarray,       ranges.rngtypname, ranges.rngtypid, ranges.rngtyparray  FROM pg_type LEFT OUTER JOIN ranges ON pg_type.oid = ranges.rngsubtype WHERE (pg_type.typtype IN('b', 'e'));
--- simple {"startup": {"client_encoding": "UTF8"}}
SET client_min_messages TO warning;SET TIME ZONE INTERVAL '+00:00' HOUR TO MINUTE;
--- simple
SELECT 1+1 AS result
--- simple
SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' AND table_type LIKE '%TABLE' AND table_name != 'spatial_ref_sys';
--- simple
SELECT pk.constraint_type as "Constraint",c.column_name as "Field", c.column_default as "Default",c.is_nullable as "Null", (CASE WHEN c.udt_name = 'hstore' THEN c.udt_name ELSE c.data_type END) || (CASE WHEN c.character_maximum_length IS NOT NULL THEN '(' || c.character_maximum_length || ')' ELSE '' END) as "Type", (SELECT array_agg(e.enumlabel) FROM pg_catalog.pg_type t JOIN pg_catalog.pg_enum e ON t.oid=e.enumtypid WHERE t.typname=c.udt_name) AS "special", (SELECT pgd.description FROM pg_catalog.pg_statio_all_tables AS st INNER JOIN pg_catalog.pg_description pgd on (pgd.objoid=st.relid) WHERE c.ordinal_position=pgd.objsubid AND c.table_name=st.relname) AS "Comment" FROM information_schema.columns c LEFT JOIN (SELECT tc.table_schema, tc.table_name, cu.column_name, tc.constraint_type FROM information_schema.TABLE_CONSTRAINTS tc JOIN information_schema.KEY_COLUMN_USAGE  cu ON tc.table_schema=cu.table_schema and tc.table_name=cu.table_name and tc.constraint_name=cu.constraint_name and tc.constraint_type='PRIMARY KEY') pk ON pk.table_schema=c.table_schema AND pk.table_name=c.table_name AND pk.column_name=c.column_name WHERE c.table_name = 'people' AND c.table_schema = 'public'
--- simple
SELECT i.relname AS name, ix.indisprimary AS primary, ix.indisunique AS unique, ix.indkey AS indkey, array_agg(a.attnum) as column_indexes, array_agg(a.attname) AS column_names, pg_get_indexdef(ix.indexrelid) AS definition FROM pg_class t, pg_class i, pg_index ix, pg_attribute a WHERE t.oid = ix.indrelid AND i.oid = ix.indexrelid AND a.attrelid = t.oid AND t.relkind = 'r' and t.relname = 'people' GROUP BY i.relname, ix.indexrelid, ix.indisprimary, ix.indisunique, ix.indkey ORDER BY i.relname;
--- simple
SELECT DISTINCT tc.constraint_name as constraint_name, tc.constraint_schema as constraint_schema, tc.constraint_catalog as constraint_catalog, tc.table_name as table_name,tc.table_schema as table_schema,tc.table_catalog as table_catalog,tc.initially_deferred as initially_deferred,tc.is_deferrable as is_deferrable,kcu.column_name as column_name,ccu.table_schema  AS referenced_table_schema,ccu.table_catalog  AS referenced_table_catalog,ccu.table_name  AS referenced_table_name,ccu.column_name AS referenced_column_name FROM information_schema.table_constraints AS tc JOIN information_schema.key_column_usage AS kcu ON tc.constraint_name = kcu.constraint_name JOIN information_schema.constraint_column_usage AS ccu ON ccu.constraint_name = tc.constraint_name WHERE constraint_type = 'FOREIGN KEY' AND tc.table_name = 'orders' AND tc.table_catalog = 'corpus'
--- simple
SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' AND table_name = 'authors'
--- simple
CREATE TABLE IF NOT EXISTS "authors" ("id"   SERIAL , "name" VARCHAR(40) NOT NULL UNIQUE, "tags" TEXT[], "extra" JSONB , PRIMARY KEY ("id")); COMMENT ON COLUMN "authors"."extra" IS 'whatever else';
--- simple
SELECT i.relname AS name, ix.indisprimary AS primary, ix.indisunique AS unique, ix.indkey AS indkey, array_agg(a.attnum) as column_indexes, array_agg(a.attname) AS column_names, pg_get_indexdef(ix.indexrelid) AS definition FROM pg_class t, pg_class i, pg_index ix, pg_attribute a WHERE t.oid = ix.indrelid AND i.oid = ix.indexrelid AND a.attrelid = t.oid AND t.relkind = 'r' and t.relname = 'authors' GROUP BY i.relname, ix.indexrelid, ix.indisprimary, ix.indisunique, ix.indkey ORDER BY i.relname;
--- simple
SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' AND table_name = 'books'
--- simple
CREATE TABLE IF NOT EXISTS "books" ("id"   SERIAL , "title" TEXT, "price" DECIMAL(8,2), "out" TIMESTAMP WITH TIME ZONE, "authorId" INTEGER REFERENCES "authors" ("id") ON DELETE CASCADE ON UPDATE CASCADE, PRIMARY KEY ("id"));
--- simple
SELECT i.relname AS name, ix.indisprimary AS primary, ix.indisunique AS unique, ix.indkey AS indkey, array_agg(a.attnum) as column_indexes, array_agg(a.attname) AS column_names, pg_get_indexdef(ix.indexrelid) AS definition FROM pg_class t, pg_class i, pg_index ix, pg_attribute a WHERE t.oid = ix.indrelid AND i.oid = ix.indexrelid AND a.attrelid = t.oid AND t.relkind = 'r' and t.relname = 'books' GROUP BY i.relname, ix.indexrelid, ix.indisprimary, ix.indisunique, ix.indkey ORDER BY i.relname;
--- simple
CREATE INDEX "books_title" ON "books" ("title")
--- extended {"values": ["Ann", "{\"a\"}", "{\"a\":{\"b\":1}}"]}
INSERT INTO "authors" ("id","name","tags","extra") VALUES (DEFAULT,$1,$2,$3) RETURNING "id","name","tags","extra";
--- extended {"values": ["One", "2.5", "1"]}
INSERT INTO "books" ("id","title","price","authorId") VALUES (DEFAULT,$1,$2,$3) RETURNING "id","title","price","out","authorId";
--- simple
INSERT INTO "books" ("id","title","out","authorId","price") VALUES (DEFAULT,'Two','1970-01-01 00:00:00.000 +00:00',1,NULL),(DEFAULT,'Three',NULL,NULL,4) RETURNING "id","title","price","out","authorId";
--- simple
SELECT count(DISTINCT("author"."id")) AS "count" FROM "authors" AS "author" LEFT OUTER JOIN "books" AS "books" ON "author"."id" = "books"."authorId";
--- simple
SELECT "author".*, "books"."id" AS "books.id", "books"."title" AS "books.title", "books"."price" AS "books.price", "books"."out" AS "books.out", "books"."authorId" AS "books.authorId" FROM (SELECT "author"."id", "author"."name", "author"."tags", "author"."extra" FROM "authors" AS "author" ORDER BY "author"."id" LIMIT 5) AS "author" LEFT OUTER JOIN "books" AS "books" ON "author"."id" = "books"."authorId" ORDER BY "author"."id", "books"."id";
--- simple
SELECT count(*) AS "count" FROM "authors" AS "author" WHERE "author"."tags" @> ARRAY['a']::TEXT[] AND CAST(("author"."extra"#>>'{a,b}') AS DOUBLE PRECISION) = 1 AND "author"."name" ILIKE 'a%';
--- extended {"values": ["Ann", "{}"]}
INSERT INTO "authors" ("name","tags") VALUES ($1,$2) ON CONFLICT ("name") DO UPDATE SET "name"=EXCLUDED."name","tags"=EXCLUDED."tags" RETURNING "id","name","tags","extra";
--- simple
UPDATE "books" SET "price"="price"+ 1 WHERE "id" = 1 RETURNING *
--- extended {"values": ["Ann"]}
INSERT INTO "authors" ("id","name") VALUES (DEFAULT,$1) RETURNING "id","name","tags","extra";
--- simple
START TRANSACTION;
--- simple in a block
SAVEPOINT "945893c4-0c72-4d53-b475-91401bc1cf88-sp-1";
--- simple in a block
SELECT "id", "name", "tags", "extra" FROM "authors" AS "author" WHERE "author"."id" = 1 FOR UPDATE;
--- simple in a block
COMMIT;
--- simple
START TRANSACTION;
--- simple in a block
SELECT "id", "name", "tags", "extra" FROM "authors" AS "author" WHERE "author"."name" = 'Bob';
--- simple in a block
CREATE OR REPLACE FUNCTION pg_temp.testfunc(OUT response "authors", OUT sequelize_caught_exception text) RETURNS RECORD AS $func_238fd926ac7543b1aaf8b87895cd0084$ BEGIN INSERT INTO "authors" ("id","name") VALUES (DEFAULT,'Bob') RETURNING * INTO response; EXCEPTION WHEN unique_violation THEN GET STACKED DIAGNOSTICS sequelize_caught_exception = PG_EXCEPTION_DETAIL; END $func_238fd926ac7543b1aaf8b87895cd0084$ LANGUAGE plpgsql; SELECT (testfunc.response)."id", (testfunc.response)."name", (testfunc.response)."tags", (testfunc.response)."extra", testfunc.sequelize_caught_exception FROM pg_temp.testfunc(); DROP FUNCTION IF EXISTS pg_temp.testfunc();
--- simple in a block
COMMIT;
--- simple
SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' AND table_name = 'authors'
--- simple
SELECT pk.constraint_type as "Constraint",c.column_name as "Field", c.column_default as "Default",c.is_nullable as "Null", (CASE WHEN c.udt_name = 'hstore' THEN c.udt_name ELSE c.data_type END) || (CASE WHEN c.character_maximum_length IS NOT NULL THEN '(' || c.character_maximum_length || ')' ELSE '' END) as "Type", (SELECT array_agg(e.enumlabel) FROM pg_catalog.pg_type t JOIN pg_catalog.pg_enum e ON t.oid=e.enumtypid WHERE t.typname=c.udt_name) AS "special", (SELECT pgd.description FROM pg_catalog.pg_statio_all_tables AS st INNER JOIN pg_catalog.pg_description pgd on (pgd.objoid=st.relid) WHERE c.ordinal_position=pgd.objsubid AND c.table_name=st.relname) AS "Comment" FROM information_schema.columns c LEFT JOIN (SELECT tc.table_schema, tc.table_name, cu.column_name, tc.constraint_type FROM information_schema.TABLE_CONSTRAINTS tc JOIN information_schema.KEY_COLUMN_USAGE  cu ON tc.table_schema=cu.table_schema and tc.table_name=cu.table_name and tc.constraint_name=cu.constraint_name and tc.constraint_type='PRIMARY KEY') pk ON pk.table_schema=c.table_schema AND pk.table_name=c.table_name AND pk.column_name=c.column_name WHERE c.table_name = 'authors' AND c.table_schema = 'public'
--- simple
SELECT DISTINCT tc.constraint_name as constraint_name, tc.constraint_schema as constraint_schema, tc.constraint_catalog as constraint_catalog, tc.table_name as table_name,tc.table_schema as table_schema,tc.table_catalog as table_catalog,tc.initially_deferred as initially_deferred,tc.is_deferrable as is_deferrable,kcu.column_name as column_name,ccu.table_schema  AS referenced_table_schema,ccu.table_catalog  AS referenced_table_catalog,ccu.table_name  AS referenced_table_name,ccu.column_name AS referenced_column_name FROM information_schema.table_constraints AS tc JOIN information_schema.key_column_usage AS kcu ON tc.constraint_name = kcu.constraint_name JOIN information_schema.constraint_column_usage AS ccu ON ccu.constraint_name = tc.constraint_name WHERE constraint_type = 'FOREIGN KEY' AND tc.table_name = 'authors' AND tc.table_catalog = 'corpus'
--- simple
ALTER TABLE "authors" ALTER COLUMN "name" SET NOT NULL;ALTER TABLE "authors" ALTER COLUMN "name" DROP DEFAULT;ALTER TABLE "authors"  ADD UNIQUE ("name");ALTER TABLE "authors" ALTER COLUMN "name" TYPE VARCHAR(40)  ;
--- simple
ALTER TABLE "authors" ALTER COLUMN "tags" DROP NOT NULL;ALTER TABLE "authors" ALTER COLUMN "tags" DROP DEFAULT;ALTER TABLE "authors" ALTER COLUMN "tags" TYPE TEXT[];
--- simple
ALTER TABLE "authors" ALTER COLUMN "extra" DROP NOT NULL;ALTER TABLE "authors" ALTER COLUMN "extra" DROP DEFAULT;ALTER TABLE "authors" ALTER COLUMN "extra" TYPE JSONB; COMMENT ON COLUMN "authors"."extra" IS 'whatever else';
--- simple
SELECT i.relname AS name, ix.indisprimary AS primary, ix.indisunique AS unique, ix.indkey AS indkey, array_agg(a.attnum) as column_indexes, array_agg(a.attname) AS column_names, pg_get_indexdef(ix.indexrelid) AS definition FROM pg_class t, pg_class i, pg_index ix, pg_attribute a WHERE t.oid = ix.indrelid AND i.oid = ix.indexrelid AND a.attrelid = t.oid AND t.relkind = 'r' and t.relname = 'authors' GROUP BY i.relname, ix.indexrelid, ix.indisprimary, ix.indisunique, ix.indkey ORDER BY i.relname;
--- simple
SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' AND table_name = 'books'
--- simple
SELECT pk.constraint_type as "Constraint",c.column_name as "Field", c.column_default as "Default",c.is_nullable as "Null", (CASE WHEN c.udt_name = 'hstore' THEN c.udt_name ELSE c.data_type END) || (CASE WHEN c.character_maximum_length IS NOT NULL THEN '(' || c.character_maximum_length || ')' ELSE '' END) as "Type", (SELECT array_agg(e.enumlabel) FROM pg_catalog.pg_type t JOIN pg_catalog.pg_enum e ON t.oid=e.enumtypid WHERE t.typname=c.udt_name) AS "special", (SELECT pgd.description FROM pg_catalog.pg_statio_all_tables AS st INNER JOIN pg_catalog.pg_description pgd on (pgd.objoid=st.relid) WHERE c.ordinal_position=pgd.objsubid AND c.table_name=st.relname) AS "Comment" FROM information_schema.columns c LEFT JOIN (SELECT tc.table_schema, tc.table_name, cu.column_name, tc.constraint_type FROM information_schema.TABLE_CONSTRAINTS tc JOIN information_schema.KEY_COLUMN_USAGE  cu ON tc.table_schema=cu.table_schema and tc.table_name=cu.table_name and tc.constraint_name=cu.constraint_name and tc.constraint_type='PRIMARY KEY') pk ON pk.table_schema=c.table_schema AND pk.table_name=c.table_name AND pk.column_name=c.column_name WHERE c.table_name = 'books' AND c.table_schema = 'public'
--- simple
SELECT DISTINCT tc.constraint_name as constraint_name, tc.constraint_schema as constraint_schema, tc.constraint_catalog as constraint_catalog, tc.table_name as table_name,tc.table_schema as table_schema,tc.table_catalog as table_catalog,tc.initially_deferred as initially_deferred,tc.is_deferrable as is_deferrable,kcu.column_name as column_name,ccu.table_schema  AS referenced_table_schema,ccu.table_catalog  AS referenced_table_catalog,ccu.table_name  AS referenced_table_name,ccu.column_name AS referenced_column_name FROM information_schema.table_constraints AS tc JOIN information_schema.key_column_usage AS kcu ON tc.constraint_name = kcu.constraint_name JOIN information_schema.constraint_column_usage AS ccu ON ccu.constraint_name = tc.constraint_name WHERE constraint_type = 'FOREIGN KEY' AND tc.table_name = 'books' AND tc.table_catalog = 'corpus'
--- simple
ALTER TABLE "books" ALTER COLUMN "title" DROP NOT NULL;ALTER TABLE "books" ALTER COLUMN "title" DROP DEFAULT;ALTER TABLE "books" ALTER COLUMN "title" TYPE TEXT;
--- simple
ALTER TABLE "books" ALTER COLUMN "price" DROP NOT NULL;ALTER TABLE "books" ALTER COLUMN "price" DROP DEFAULT;ALTER TABLE "books" ALTER COLUMN "price" TYPE DECIMAL(8,2);
--- simple
ALTER TABLE "books" ALTER COLUMN "out" DROP NOT NULL;ALTER TABLE "books" ALTER COLUMN "out" DROP DEFAULT;ALTER TABLE "books" ALTER COLUMN "out" TYPE TIMESTAMP WITH TIME ZONE;
--- simple
ALTER TABLE "books" DROP CONSTRAINT "books_authorId_fkey"
--- simple
ALTER TABLE "books"  ADD FOREIGN KEY ("authorId") REFERENCES "authors" ("id") ON DELETE CASCADE ON UPDATE CASCADE;
--- simple
SELECT i.relname AS name, ix.indisprimary AS primary, ix.indisunique AS unique, ix.indkey AS indkey, array_agg(a.attnum) as column_indexes, array_agg(a.attname) AS column_names, pg_get_indexdef(ix.indexrelid) AS definition FROM pg_class t, pg_class i, pg_index ix, pg_attribute a WHERE t.oid = ix.indrelid AND i.oid = ix.indexrelid AND a.attrelid = t.oid AND t.relkind = 'r' and t.relname = 'books' GROUP BY i.relname, ix.indexrelid, ix.indisprimary, ix.indisunique, ix.indkey ORDER BY i.relname;
--- simple
SELECT table_name FROM information_schema.tables WHERE table_schema = 'public' AND table_name = 'reviews'
--- simple
SELECT t.typname enum_name, array_agg(e.enumlabel ORDER BY enumsortorder) enum_value FROM pg_type t JOIN pg_enum e ON t.oid = e.enumtypid JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace WHERE n.nspname = 'public' AND t.typname='enum_reviews_verdict' GROUP BY 1
--- simple
DO 'BEGIN CREATE TYPE "public"."enum_reviews_verdict" AS ENUM(''good'', ''bad''); EXCEPTION WHEN duplicate_object THEN null; END';
--- simple
WITH ranges AS (  SELECT pg_range.rngtypid, pg_type.typname AS rngtypname,         pg_type.typarray AS rngtyparray, pg_range.rngsubtype    FROM pg_range LEFT OUTER JOIN pg_type ON pg_type.oid = pg_range.rngtypid)SELECT pg_type.typname, pg_type.typtype, pg_type.oid, pg_type.typarray,       ranges.rngtypname, ranges.rngtypid, ranges.rngtyparray  FROM pg_type LEFT OUTER JOIN ranges ON pg_type.oid = ranges.rngsubtype WHERE (pg_type.typtype IN('b', 'e'));
--- simple
CREATE TABLE IF NOT EXISTS "reviews" ("id"   SERIAL , "verdict" "public"."enum_reviews_verdict", PRIMARY KEY ("id"));
--- simple
SELECT i.relname AS name, ix.indisprimary AS primary, ix.indisunique AS unique, ix.indkey AS indkey, array_agg(a.attnum) as column_indexes, array_agg(a.attname) AS column_names, pg_get_indexdef(ix.indexrelid) AS definition FROM pg_class t, pg_class i, pg_index ix, pg_attribute a WHERE t.oid = ix.indrelid AND i.oid = ix.indexrelid AND a.attrelid = t.oid AND t.relkind = 'r' and t.relname = 'reviews' GROUP BY i.relname, ix.indexrelid, ix.indisprimary, ix.indisunique, ix.indkey ORDER BY i.relname;
--- simple
DELETE FROM "authors" WHERE "id" = 1
--- simple {"differs": "value of column count"}
SELECT count(*) AS "count" FROM "books" AS "book";
--- simple
TRUNCATE "authors" RESTART IDENTITY CASCADE
--- simple
DROP TABLE IF EXISTS "authors" CASCADE;
--- simple
DROP TABLE IF EXISTS "books" CASCADE;
--- simple
DROP TABLE IF EXISTS "reviews" CASCADE;
--- simple
DROP TYPE IF EXISTS "public"."enum_reviews_verdict";
--- simple
DROP TABLE IF EXISTS "reviews" CASCADE;
--- simple
DROP TYPE IF EXISTS "public"."enum_reviews_verdict";
--- simple
DROP TABLE IF EXISTS "books" CASCADE;
--- simple
DROP TABLE IF EXISTS "authors" CASCADE;
--- simple
SELECT DISTINCT tc.constraint_name as constraint_name, tc.constraint_schema as constraint_schema, tc.constraint_catalog as constraint_catalog, tc.table_name as table_name,tc.table_schema as table_schema,tc.table_catalog as table_catalog,tc.initially_deferred as initially_deferred,tc.is_deferrable as is_deferrable,kcu.column_name as column_name,ccu.table_schema  AS referenced_table_schema,ccu.table_catalog  AS referenced_table_catalog,ccu.table_name  AS referenced_table_name,ccu.column_name AS referenced_column_name FROM information_schema.table_constraints AS tc JOIN information_schema.key_column_usage AS kcu ON tc.constraint_name = kcu.constraint_name JOIN information_schema.constraint_column_usage AS ccu ON ccu.constraint_name = tc.constraint_name WHERE constraint_type = 'FOREIGN KEY' AND tc.table_name = 'authors' AND tc.table_catalog = 'corpus'
--- simple
SELECT DISTINCT tc.constraint_name as constraint_name, tc.constraint_schema as constraint_schema, tc.constraint_catalog as constraint_catalog, tc.table_name as table_name,tc.table_schema as table_schema,tc.table_catalog as table_catalog,tc.initially_deferred as initially_deferred,tc.is_deferrable as is_deferrable,kcu.column_name as column_name,ccu.table_schema  AS referenced_table_schema,ccu.table_catalog  AS referenced_table_catalog,ccu.table_name  AS referenced_table_name,ccu.column_name AS referenced_column_name FROM information_schema.table_constraints AS tc JOIN information_schema.key_column_usage AS kcu ON tc.constraint_name = kcu.constraint_name JOIN information_schema.constraint_column_usage AS ccu ON ccu.constraint_name = tc.constraint_name WHERE constraint_type = 'FOREIGN KEY' AND tc.table_name = 'books' AND tc.table_catalog = 'corpus'
--- simple
SELECT DISTINCT tc.constraint_name as constraint_name, tc.constraint_schema as constraint_schema, tc.constraint_catalog as constraint_catalog, tc.table_name as table_name,tc.table_schema as table_schema,tc.table_catalog as table_catalog,tc.initially_deferred as initially_deferred,tc.is_deferrable as is_deferrable,kcu.column_name as column_name,ccu.table_schema  AS referenced_table_schema,ccu.table_catalog  AS referenced_table_catalog,ccu.table_name  AS referenced_table_name,ccu.column_name AS referenced_column_name FROM information_schema.table_constraints AS tc JOIN information_schema.key_column_usage AS kcu ON tc.constraint_name = kcu.constraint_name JOIN information_schema.constraint_column_usage AS ccu ON ccu.constraint_name = tc.constraint_name WHERE constraint_type = 'FOREIGN KEY' AND tc.table_name = 'reviews' AND tc.table_catalog = 'corpus'
--- simple
DROP TABLE IF EXISTS "authors" CASCADE;
--- simple
DROP TABLE IF EXISTS "books" CASCADE;
--- simple
DROP TABLE IF EXISTS "reviews" CASCADE;
--- simple
DROP TYPE IF EXISTS "public"."enum_reviews_verdict";
