-- Metabase: its questions for connection, sync and questions, written by hand, as pgjdbc sends them
--- extended {"startup": {"client_encoding": "UTF8", "DateStyle": "ISO", "TimeZone": "UTC", "extra_float_digits": "2"}}
SET extra_float_digits = 3
--- extended
SET application_name = 'Metabase v0.50'
--- extended
SHOW TRANSACTION ISOLATION LEVEL
--- extended
SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL READ UNCOMMITTED
--- extended
SHOW timezone
--- extended
SET SESSION TIMEZONE TO 'UTC'
--- extended
BEGIN READ ONLY
--- extended in a block
SELECT 1
--- extended in a block
COMMIT
--- extended
SELECT nspname AS TABLE_SCHEM, current_database() AS TABLE_CATALOG FROM pg_catalog.pg_namespace
WHERE nspname <> 'pg_toast' AND (nspname !~ '^pg_temp_' OR nspname = (pg_catalog.current_schemas(true))[1]) AND (nspname !~ '^pg_toast_temp_' OR nspname = replace((pg_catalog.current_schemas(true))[1], 'pg_temp_', 'pg_toast_temp_'))
ORDER BY TABLE_SCHEM
--- extended
WITH table_privileges AS (
  SELECT NULL AS role, t.schemaname AS schema, t.objectname AS table,
    pg_catalog.has_any_column_privilege(current_user, '"' || replace(t.schemaname, '"', '""') || '"' || '.' || '"' || replace(t.objectname, '"', '""') || '"', 'update') AS update,
    pg_catalog.has_any_column_privilege(current_user, '"' || replace(t.schemaname, '"', '""') || '"' || '.' || '"' || replace(t.objectname, '"', '""') || '"', 'select') AS select,
    pg_catalog.has_any_column_privilege(current_user, '"' || replace(t.schemaname, '"', '""') || '"' || '.' || '"' || replace(t.objectname, '"', '""') || '"', 'insert') AS insert,
    pg_catalog.has_table_privilege(current_user, '"' || replace(t.schemaname, '"', '""') || '"' || '.' || '"' || replace(t.objectname, '"', '""') || '"', 'delete') AS delete
  FROM (
    SELECT schemaname, tablename AS objectname FROM pg_catalog.pg_tables
    UNION
    SELECT schemaname, viewname AS objectname FROM pg_catalog.pg_views
    UNION
    SELECT schemaname, matviewname AS objectname FROM pg_catalog.pg_matviews
  ) t
  WHERE t.schemaname !~ '^pg_' AND t.schemaname <> 'information_schema'
    AND pg_catalog.has_schema_privilege(current_user, t.schemaname, 'usage')
)
SELECT t.* FROM table_privileges AS t ORDER BY 2, 3
--- extended {"types": [1043], "values": ["{shop,public}"]}
SELECT n.nspname AS schema, c.relname AS name,
  CASE c.relkind WHEN 'r' THEN 'TABLE' WHEN 'p' THEN 'PARTITIONED TABLE' WHEN 'v' THEN 'VIEW' WHEN 'f' THEN 'FOREIGN TABLE' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE NULL END AS type,
  d.description AS description, stat.n_live_tup AS estimated_row_count
FROM pg_catalog.pg_class AS c
INNER JOIN pg_catalog.pg_namespace AS n ON c.relnamespace = n.oid
LEFT JOIN pg_catalog.pg_description AS d ON c.oid = d.objoid AND d.objsubid = 0 AND d.classoid = 'pg_class'::regclass
LEFT JOIN pg_stat_user_tables AS stat ON n.nspname = stat.schemaname AND c.relname = stat.relname
WHERE c.relnamespace = n.oid AND n.nspname !~ '^information_schema|catalog_history|pg_' AND c.relkind IN ('r', 'p', 'v', 'f', 'm') AND n.nspname = ANY($1::text[])
ORDER BY type, schema, name
--- extended {"types": [1043], "values": ["shop"]}
SELECT c.column_name AS name,
  CASE WHEN c.udt_schema IN ('public', 'pg_catalog') THEN format('%s', c.udt_name) ELSE format('"%s"."%s"', c.udt_schema, c.udt_name) END AS "database-type",
  c.ordinal_position - 1 AS "database-position", c.table_schema AS "table-schema", c.table_name AS "table-name", pk.column_name IS NOT NULL AS "pk?",
  col_description(CAST(CAST(format('%I.%I', CAST(c.table_schema AS text), CAST(c.table_name AS text)) AS regclass) AS oid), c.ordinal_position) AS "field-comment",
  ((column_default IS NULL) OR (lower(column_default) = 'null')) AND (is_nullable = 'NO') AND NOT ((column_default IS NOT NULL AND column_default LIKE '%nextval(%') OR is_identity <> 'NO') AS "database-required",
  ((column_default IS NOT NULL AND column_default LIKE '%nextval(%') OR is_identity <> 'NO') AS "database-is-auto-increment"
FROM information_schema.columns AS c
LEFT JOIN (
  SELECT tc.table_schema, tc.table_name, kc.column_name FROM information_schema.table_constraints AS tc
  INNER JOIN information_schema.key_column_usage AS kc ON tc.constraint_name = kc.constraint_name AND tc.table_schema = kc.table_schema AND tc.table_name = kc.table_name
  WHERE tc.constraint_type = 'PRIMARY KEY'
) AS pk ON c.table_schema = pk.table_schema AND c.table_name = pk.table_name AND c.column_name = pk.column_name
WHERE c.table_schema !~ '^information_schema|catalog_history|pg_' AND c.table_schema IN ($1)
ORDER BY "table-schema", "table-name", "database-position"
--- extended
SELECT pa.attname AS name, format_type(pa.atttypid, pa.atttypmod) AS "database-type", pa.attnum - 1 AS "database-position", pn.nspname AS "table-schema", pc.relname AS "table-name", FALSE AS "pk?", NULL AS "field-comment"
FROM pg_catalog.pg_class AS pc
INNER JOIN pg_catalog.pg_namespace AS pn ON pn.oid = pc.relnamespace
INNER JOIN pg_catalog.pg_attribute AS pa ON pa.attrelid = pc.oid
WHERE pc.relkind = 'm' AND pa.attnum >= 1
ORDER BY "table-schema", "table-name", "database-position"
--- extended
SELECT fk_ns.nspname AS "fk-table-schema", fk_table.relname AS "fk-table-name", fk_column.attname AS "fk-column-name",
  pk_ns.nspname AS "pk-table-schema", pk_table.relname AS "pk-table-name", pk_column.attname AS "pk-column-name"
FROM pg_constraint AS c
INNER JOIN pg_class AS fk_table ON c.conrelid = fk_table.oid
INNER JOIN pg_namespace AS fk_ns ON c.connamespace = fk_ns.oid
INNER JOIN pg_attribute AS fk_column ON c.conrelid = fk_column.attrelid
INNER JOIN pg_class AS pk_table ON c.confrelid = pk_table.oid
INNER JOIN pg_namespace AS pk_ns ON pk_table.relnamespace = pk_ns.oid
INNER JOIN pg_attribute AS pk_column ON c.confrelid = pk_column.attrelid
WHERE fk_ns.nspname !~ '^information_schema|catalog_history|pg_' AND c.contype = 'f'::"char" AND fk_column.attnum = ANY(c.conkey) AND pk_column.attnum = ANY(c.confkey)
ORDER BY "fk-table-schema", "fk-table-name", "fk-column-name", "pk-column-name"
--- extended
SELECT tablename, indexname FROM pg_catalog.pg_indexes WHERE schemaname = 'shop' ORDER BY 1, 2
--- extended
SELECT ns.nspname AS "table-schema", tab.relname AS "table-name", attr.attname AS "field-name"
FROM pg_index AS idx
JOIN pg_class AS tab ON idx.indrelid = tab.oid
JOIN pg_namespace AS ns ON tab.relnamespace = ns.oid
JOIN pg_attribute AS attr ON attr.attrelid = tab.oid AND attr.attnum = idx.indkey[0]
WHERE idx.indpred IS NULL AND ns.nspname IN ('public', 'shop') AND idx.indisvalid ORDER BY 1, 2, 3
--- extended
SELECT nspname, typname FROM pg_type AS t JOIN pg_namespace AS n ON n.oid = t.typnamespace WHERE t.oid IN (SELECT DISTINCT e.enumtypid FROM pg_enum AS e) ORDER BY 1, 2
--- extended {"types": [1043], "values": ["mood"]}
SELECT enumlabel FROM pg_enum AS e JOIN pg_type AS t ON t.oid = e.enumtypid WHERE t.typname = $1 ORDER BY enumsortorder
--- extended
SELECT TRUE AS "_" FROM "shop"."orders" WHERE 1 <> 1 LIMIT 0
--- extended
SELECT "public"."people"."id" AS "id", SUBSTRING("public"."people"."name", 1, 1234) AS "substring1", "public"."people"."feels" AS "feels", "public"."people"."extra" AS "extra" FROM "public"."people" ORDER BY "public"."people"."id" ASC LIMIT 10000
--- extended
-- Metabase:: userID: 1 queryType: MBQL queryHash: 0
SELECT DATE_TRUNC('month', "shop"."orders"."placed") AS "placed", COUNT(*) AS "count", SUM("shop"."orders"."total") AS "sum" FROM "shop"."orders" GROUP BY DATE_TRUNC('month', "shop"."orders"."placed") ORDER BY DATE_TRUNC('month', "shop"."orders"."placed") ASC
--- extended
SELECT CAST(DATE_TRUNC('week', CAST(placed AS timestamp) + INTERVAL '1 day') + INTERVAL '-1 day' AS timestamp) AS week, AVG(total) FROM shop.orders GROUP BY 1 ORDER BY 1
--- extended
SELECT CAST(extract(dow from placed) AS integer) + 1 AS day, count(distinct person) AS people FROM shop.orders GROUP BY 1 ORDER BY 1
--- extended
SELECT PERCENTILE_CONT(0.5) WITHIN GROUP (ORDER BY total) AS median, STDDEV_POP(total) AS deviation FROM shop.orders
--- extended {"types": [1184, 1184], "values": ["2024-02-01 00:00:00+00", "2024-03-01 00:00:00+00"]}
SELECT COUNT(*) AS "count" FROM "shop"."orders" WHERE ("shop"."orders"."placed" >= $1) AND ("shop"."orders"."placed" < $2)
--- extended
SELECT timezone('UTC', timezone('Asia/Shanghai', placed)) AS t, make_time(10, 30, 0) AS m FROM shop.orders ORDER BY id
--- extended
SELECT (extra #>> array['a']::text[])::bigint AS a FROM people WHERE id = 1
--- extended
SELECT extract(year from age(timestamp '2024-03-01', placed)) AS years, to_timestamp('2024-01-31 10', 'YYYY-MM-DD HH24') AS t FROM shop.orders ORDER BY id
--- extended {"types": [1043], "values": ["%an%"]}
SELECT name FROM people WHERE LOWER(name) LIKE $1 ORDER BY 1
--- extended
WITH r AS (SELECT width_bucket(total, 0, 100, 4) AS b FROM shop.orders) SELECT b, count(*) FROM r GROUP BY b ORDER BY b
--- extended
SELECT FLOOR(((total - 0.0) / 12.5)) * 12.5 + 0.0 AS bin, COUNT(*) FROM shop.orders GROUP BY 1 ORDER BY 1
--- extended
SELECT * FROM nosuch
--- extended
CREATE TABLE "public"."upload" ("_mb_row_id" bigint GENERATED ALWAYS AS IDENTITY, "a" varchar(255), "b" double precision, PRIMARY KEY ("_mb_row_id"))
--- extended {"copied": "x\t1.5\ny\t\n"}
COPY "public"."upload" ("a", "b") FROM STDIN NULL ''
--- extended
SELECT count(*), sum(b) FROM upload
--- extended
DROP TABLE "public"."upload"
