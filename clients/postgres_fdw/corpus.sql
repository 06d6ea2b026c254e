-- postgres_fdw 15.18: IMPORT FOREIGN SCHEMA, pushdown, remote estimates, ANALYZE, writes
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- simple in a block
SELECT 1 FROM pg_catalog.pg_namespace WHERE nspname = 'shop'
--- simple in a block
SELECT relname,   attname,   format_type(atttypid, atttypmod),   attnotnull,   pg_get_expr(adbin, adrelid),   attgenerated,   collname,   collnsp.nspname FROM pg_class c   JOIN pg_namespace n ON     relnamespace = n.oid   LEFT JOIN pg_attribute a ON     attrelid = c.oid AND attnum > 0       AND NOT attisdropped   LEFT JOIN pg_attrdef ad ON     adrelid = c.oid AND adnum = attnum   LEFT JOIN pg_collation coll ON     coll.oid = attcollation   LEFT JOIN pg_namespace collnsp ON     collnsp.oid = collnamespace WHERE c.relkind IN ('r','v','f','m','p')   AND n.nspname = 'shop' AND NOT c.relispartition  ORDER BY c.relname, a.attnum
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- simple in a block
SELECT 1 FROM pg_catalog.pg_namespace WHERE nspname = 'public'
--- simple in a block
SELECT relname,   attname,   format_type(atttypid, atttypmod),   attnotnull,   pg_get_expr(adbin, adrelid),   attgenerated,   collname,   collnsp.nspname FROM pg_class c   JOIN pg_namespace n ON     relnamespace = n.oid   LEFT JOIN pg_attribute a ON     attrelid = c.oid AND attnum > 0       AND NOT attisdropped   LEFT JOIN pg_attrdef ad ON     adrelid = c.oid AND adnum = attnum   LEFT JOIN pg_collation coll ON     coll.oid = attcollation   LEFT JOIN pg_namespace collnsp ON     collnsp.oid = collnamespace WHERE c.relkind IN ('r','v','f','m','p')   AND n.nspname = 'public' AND c.relname IN ('people', 'Mixed Case') ORDER BY c.relname, a.attnum
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT id, name, email, feels, born, height, tags, extra, made FROM public.people ORDER BY id ASC NULLS LAST
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT id, name, total FROM shop.sales ORDER BY id ASC NULLS LAST
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT id, placed FROM shop.orders WHERE ((total > 10::numeric)) AND ((person = ANY ('{1,2}'::integer[]))) AND ((sku ~~ 'A%'::text))
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT person, sum(total), count(*) FILTER (WHERE (note IS NULL)) FROM shop.orders GROUP BY 1 HAVING ((count(*) > 0)) ORDER BY person ASC NULLS LAST
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c2 CURSOR FOR
SELECT id, name FROM public.people
--- simple in a block
FETCH 2 FROM c2
--- simple in a block
FETCH 2 FROM c2
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT person, total FROM shop.orders
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
CLOSE c2
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block {"values": ["1"]}
DECLARE c1 CURSOR FOR
SELECT name FROM public.people WHERE ((id = $1::integer))
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT id FROM public.people
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT id FROM public.people
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT id, name, email, feels, born, height, tags, extra, made FROM public.people WHERE ((id = 1)) FOR UPDATE
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- simple in a block
EXPLAIN SELECT id, name FROM public.people
--- simple in a block
EXPLAIN SELECT person, total FROM shop.orders
--- simple in a block
EXPLAIN SELECT id, name FROM public.people ORDER BY id ASC NULLS LAST
--- simple in a block
EXPLAIN SELECT person, total FROM shop.orders ORDER BY person ASC NULLS LAST
--- simple in a block
EXPLAIN SELECT person, total FROM shop.orders WHERE ((person = ((SELECT null::integer)::integer)))
--- simple in a block
EXPLAIN SELECT r1.name, r2.total FROM (public.people r1 LEFT JOIN shop.orders r2 ON (((r2.person = r1.id))))
--- simple in a block
EXPLAIN SELECT r1.name, r2.total FROM (public.people r1 LEFT JOIN shop.orders r2 ON (((r2.person = r1.id)))) ORDER BY r1.name ASC NULLS LAST, r2.total ASC NULLS LAST
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT r1.name, r2.total FROM (public.people r1 LEFT JOIN shop.orders r2 ON (((r2.person = r1.id)))) ORDER BY r1.name ASC NULLS LAST, r2.total ASC NULLS LAST
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
EXPLAIN SELECT id, name FROM public.people
--- simple in a block
EXPLAIN SELECT id, name FROM public.people ORDER BY id ASC NULLS LAST
--- simple in a block
EXPLAIN SELECT id, name FROM public.people WHERE ((((SELECT null::integer)::integer) = id))
--- extended in a block
DECLARE c2 CURSOR FOR
SELECT id, name FROM public.people
--- simple in a block
FETCH 2 FROM c2
--- simple in a block
FETCH 2 FROM c2
--- simple in a block
CLOSE c2
--- simple in a block
ABORT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- simple in a block {"differs": "value of column ?column?"}
SELECT pg_catalog.pg_relation_size('public.people'::pg_catalog.regclass) / 8192
--- simple in a block
DECLARE c1 CURSOR FOR SELECT id, name, email, feels, born, height, tags, extra, made FROM public.people
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block {"values": ["10", "Eve", null, "sad", null, null, "{x}", null, null]}
INSERT INTO public.people(id, name, email, feels, born, height, tags, extra, made) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) RETURNING id, name, email, feels, born, height, tags, extra, made
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block {"values": ["10", "Eve", null, null, null, null, null, null, null]}
INSERT INTO public.people(id, name, email, feels, born, height, tags, extra, made) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT DO NOTHING
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block {"values": ["20", "No. 20", null, null, null, null, null, null, null, "21", "No. 21", null, null, null, null, null, null, null, "22", "No. 22", null, null, null, null, null, null, null]}
INSERT INTO public.people(id, name, email, feels, born, height, tags, extra, made) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9), ($10, $11, $12, $13, $14, $15, $16, $17, $18), ($19, $20, $21, $22, $23, $24, $25, $26, $27)
--- extended in a block {"values": ["23", "No. 23", null, null, null, null, null, null, null, "24", "No. 24", null, null, null, null, null, null, null]}
INSERT INTO public.people(id, name, email, feels, born, height, tags, extra, made) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9), ($10, $11, $12, $13, $14, $15, $16, $17, $18)
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block {"values": ["30", "Max", null, null, null, null, null, null, null]}
INSERT INTO public.people(id, name, email, feels, born, height, tags, extra, made) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
UPDATE public.people SET height = 2::real WHERE ((id = 10)) RETURNING name
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
UPDATE shop.orders r1 SET note = r2.name FROM public.people r2 WHERE ((r1.person = r2.id))
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DELETE FROM public.people WHERE ((id > 22))
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DELETE FROM public.people WHERE ((id = 20))
--- simple in a block
SAVEPOINT s2
--- extended in a block
DELETE FROM public.people WHERE ((id = 21))
--- simple in a block
ROLLBACK TO SAVEPOINT s2; RELEASE SAVEPOINT s2
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block {"values": ["1", "Twin", null, null, null, null, null, null, null]}
INSERT INTO public.people(id, name, email, feels, born, height, tags, extra, made) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
--- simple in a block
ABORT TRANSACTION
--- simple
DEALLOCATE ALL
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- simple in a block
TRUNCATE public."Mixed Case" CONTINUE IDENTITY RESTRICT
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT id, name, height FROM public.people ORDER BY id ASC NULLS LAST
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT id, name, email, feels, born, height, tags, extra, made, ctid FROM public.people FOR UPDATE
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- extended in a block {"values": ["(0,1)", "1"]}
UPDATE public.people SET height = $2 WHERE ctid = $1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
--- simple {"startup": {"application_name": "postgres_fdw", "client_encoding": "UTF8"}}
SET search_path = pg_catalog
--- simple
SET timezone = 'GMT'
--- simple
SET datestyle = ISO
--- simple
SET intervalstyle = postgres
--- simple
SET extra_float_digits = 3
--- simple
START TRANSACTION ISOLATION LEVEL REPEATABLE READ
--- extended in a block
DECLARE c1 CURSOR FOR
SELECT id, ctid FROM shop.orders FOR UPDATE
--- simple in a block
FETCH 2 FROM c1
--- simple in a block
FETCH 2 FROM c1
--- extended in a block {"values": ["(0,4)"]}
DELETE FROM shop.orders WHERE ctid = $1
--- simple in a block
CLOSE c1
--- simple in a block
COMMIT TRANSACTION
