-- Grafana: its questions for health, editor and panels, written by hand, by the simple protocol
--- simple
-- ping
--- simple
;
--- simple
SELECT version()
--- simple
SELECT current_setting('server_version_num')::int/100 AS version
--- simple
SELECT extversion FROM pg_extension WHERE extname = 'timescaledb'
--- simple
SELECT quote_ident(schema_name) AS "schema" FROM information_schema.schemata
WHERE schema_name NOT IN ('information_schema', 'pg_catalog', 'pg_toast') ORDER BY 1
--- simple
SELECT quote_ident(table_name) AS "table" FROM information_schema.tables
WHERE quote_ident(table_schema) NOT IN ('information_schema', 'pg_catalog', '_timescaledb_cache', '_timescaledb_catalog', '_timescaledb_internal', '_timescaledb_config', 'timescaledb_information')
  AND quote_ident(table_schema) IN (
    SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END
    FROM generate_series(
        array_lower(string_to_array(current_setting('search_path'), ','), 1),
        array_upper(string_to_array(current_setting('search_path'), ','), 1)
      ) AS i,
      string_to_array(current_setting('search_path'), ',') s
  )
ORDER BY 1
--- simple
SELECT CASE
    WHEN quote_ident(table_schema) IN (
      SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END
      FROM generate_series(
          array_lower(string_to_array(current_setting('search_path'), ','), 1),
          array_upper(string_to_array(current_setting('search_path'), ','), 1)
        ) AS i,
        string_to_array(current_setting('search_path'), ',') s
    ) THEN quote_ident(table_name)
    ELSE quote_ident(table_schema) || '.' || quote_ident(table_name)
  END AS "table"
FROM information_schema.tables
WHERE quote_ident(table_schema) NOT IN ('information_schema', 'pg_catalog', '_timescaledb_cache')
ORDER BY CASE WHEN quote_ident(table_schema) IN (
    SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END
    FROM generate_series(
        array_lower(string_to_array(current_setting('search_path'), ','), 1),
        array_upper(string_to_array(current_setting('search_path'), ','), 1)
      ) AS i,
      string_to_array(current_setting('search_path'), ',') s
  ) THEN 0 ELSE 1 END, 1
--- simple
SELECT quote_ident(column_name) AS "column", data_type AS "type"
FROM information_schema.columns
WHERE CASE
    WHEN array_length(parse_ident('shop.orders'), 1) = 2
      THEN quote_ident(table_schema) = (parse_ident('shop.orders'))[1] AND quote_ident(table_name) = (parse_ident('shop.orders'))[2]
    ELSE quote_ident(table_name) = 'shop.orders'
      AND quote_ident(table_schema) IN (
        SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END
        FROM generate_series(
            array_lower(string_to_array(current_setting('search_path'), ','), 1),
            array_upper(string_to_array(current_setting('search_path'), ','), 1)
          ) AS i,
          string_to_array(current_setting('search_path'), ',') s
      )
  END
--- simple
SELECT quote_ident(column_name) AS "column", data_type AS "type"
FROM information_schema.columns
WHERE quote_ident(table_name) = '"Mixed Case"'
--- simple
SELECT DISTINCT quote_literal(name) FROM people ORDER BY 1 LIMIT 100
--- simple
SELECT quote_ident(table_name) AS table_name, (
    SELECT quote_ident(column_name) FROM information_schema.columns c
    WHERE c.table_schema = t.table_schema AND c.table_name = t.table_name AND udt_name IN ('timestamptz', 'timestamp')
    ORDER BY ordinal_position LIMIT 1
  ) AS time_column, (
    SELECT quote_ident(column_name) FROM information_schema.columns c
    WHERE c.table_schema = t.table_schema AND c.table_name = t.table_name AND udt_name IN ('float4', 'float8', 'numeric')
    ORDER BY ordinal_position LIMIT 1
  ) AS value_column
FROM information_schema.tables t
WHERE EXISTS (
    SELECT 1 FROM information_schema.columns c
    WHERE c.table_schema = t.table_schema AND c.table_name = t.table_name AND udt_name IN ('timestamptz', 'timestamp')
  ) AND t.table_schema = 'shop'
ORDER BY 1
--- simple
SELECT placed AS "time", total AS "total" FROM shop.orders
WHERE placed BETWEEN '2024-01-31T00:00:00Z' AND '2024-03-01T12:34:56.123456789Z' ORDER BY 1
--- simple
SELECT floor(extract(epoch from placed)/300)*300 AS "time", avg(total) AS "total"
FROM shop.orders WHERE placed BETWEEN '2024-01-31T00:00:00Z' AND '2024-03-01T00:00:00Z' GROUP BY 1 ORDER BY 1
--- simple
SELECT extract(epoch from placed) AS "time", p.name AS metric, total FROM shop.orders o JOIN people p ON p.id = o.person ORDER BY 1, 2
--- simple
SELECT floor((extract(epoch from placed))/86400)*86400 AS "time", count(*) FROM shop.orders WHERE extract(epoch from placed) >= 1706659200 AND extract(epoch from placed) <= 1709251200 GROUP BY "time" ORDER BY "time"
--- simple
SELECT name AS __text, id AS __value FROM people ORDER BY name
--- simple
SELECT now() > '2024-01-01T00:00:00Z' AS later, placed AT TIME ZONE 'UTC' AS "time" FROM shop.orders ORDER BY 2
--- simple
SELECT 1 AS one; SELECT 2 AS two
--- simple
SELECT "time", nosuch FROM shop.orders
--- simple
SELECT id AS "time", made, made AS timeend, name AS text, tags FROM people WHERE made > to_timestamp(0) AND id < 0
