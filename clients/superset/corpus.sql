-- superset 6.1.0: schemas, tables and their metadata, SQL Lab, datasets, all time grains, charts, a dashboard
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT t.oid, typarray
FROM pg_type t JOIN pg_namespace ns
    ON typnamespace = ns.oid
WHERE typname = 'hstore';

--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
select pg_catalog.version()
--- simple in a block
select current_schema()
--- simple in a block
show transaction isolation level
--- simple in a block
show standard_conforming_strings
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
SELECT 1
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT nspname FROM pg_namespace WHERE nspname NOT LIKE 'pg_%' ORDER BY nspname
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'information_schema' AND c.relkind in ('r', 'p')
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'information_schema' AND c.relkind = 'f'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'information_schema' AND c.relkind IN ('v', 'm')
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'public' AND c.relkind in ('r', 'p')
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'public' AND c.relkind = 'f'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'public' AND c.relkind IN ('v', 'm')
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT c.oid
            FROM pg_catalog.pg_class c
            LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE (n.nspname = 'public')
            AND c.relname = 'Happy' AND c.relkind in
            ('r', 'v', 'm', 'f', 'p')
        
--- simple in a block

            SELECT a.attname,
              pg_catalog.format_type(a.atttypid, a.atttypmod),
              (
                SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid)
                FROM pg_catalog.pg_attrdef d
                WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum
                AND a.atthasdef
              ) AS DEFAULT,
              a.attnotnull,
              a.attrelid as table_oid,
              pgd.description as comment,
              a.attgenerated as generated,
                              (SELECT json_build_object(
                    'always', a.attidentity = 'a',
                    'start', s.seqstart,
                    'increment', s.seqincrement,
                    'minvalue', s.seqmin,
                    'maxvalue', s.seqmax,
                    'cache', s.seqcache,
                    'cycle', s.seqcycle)
                FROM pg_catalog.pg_sequence s
                JOIN pg_catalog.pg_class c on s.seqrelid = c."oid"
                WHERE c.relkind = 'S'
                AND a.attidentity != ''
                AND s.seqrelid = pg_catalog.pg_get_serial_sequence(
                    a.attrelid::regclass::text, a.attname
                )::regclass::oid
                ) as identity_options                
            FROM pg_catalog.pg_attribute a
            LEFT JOIN pg_catalog.pg_description pgd ON (
                pgd.objoid = a.attrelid AND pgd.objsubid = a.attnum)
            WHERE a.attrelid = ⟦class public.Happy⟧
            AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attnum
        
--- simple in a block

            SELECT t.typname as "name",
               pg_catalog.format_type(t.typbasetype, t.typtypmod) as "attype",
               not t.typnotnull as "nullable",
               t.typdefault as "default",
               pg_catalog.pg_type_is_visible(t.oid) as "visible",
               n.nspname as "schema"
            FROM pg_catalog.pg_type t
               LEFT JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
            WHERE t.typtype = 'd'
        
--- simple in a block

            SELECT t.typname as "name",
               -- no enum defaults in 8.4 at least
               -- t.typdefault as "default",
               pg_catalog.pg_type_is_visible(t.oid) as "visible",
               n.nspname as "schema",
               e.enumlabel as "label"
            FROM pg_catalog.pg_type t
                 LEFT JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
                 LEFT JOIN pg_catalog.pg_enum e ON t.oid = e.enumtypid
            WHERE t.typtype = 'e'
        ORDER BY "schema", "name", e.oid
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

                SELECT a.attname
                FROM pg_attribute a JOIN (
                    SELECT unnest(ix.indkey) attnum,
                           generate_subscripts(ix.indkey, 1) ord
                    FROM pg_index ix
                    WHERE ix.indrelid = ⟦class public.Happy⟧ AND ix.indisprimary
                    ) k ON a.attnum=k.attnum
                WHERE a.attrelid = ⟦class public.Happy⟧
                ORDER BY k.ord
            
--- simple in a block

        SELECT conname
           FROM  pg_catalog.pg_constraint r
           WHERE r.conrelid = ⟦class public.Happy⟧ AND r.contype = 'p'
           ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

          SELECT r.conname,
                pg_catalog.pg_get_constraintdef(r.oid, true) as condef,
                n.nspname as conschema
          FROM  pg_catalog.pg_constraint r,
                pg_namespace n,
                pg_class c

          WHERE r.conrelid = ⟦class public.Happy⟧ AND
                r.contype = 'f' AND
                c.oid = confrelid AND
                n.oid = c.relnamespace
          ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

              SELECT
                  i.relname as relname,
                  ix.indisunique, ix.indexprs,
                  a.attname, a.attnum, c.conrelid, ix.indkey::varchar,
                  ix.indoption::varchar, i.reloptions, am.amname,
                  pg_get_expr(ix.indpred, ix.indrelid),
                  ix.indnkeyatts as indnkeyatts
              FROM
                  pg_class t
                        join pg_index ix on t.oid = ix.indrelid
                        join pg_class i on i.oid = ix.indexrelid
                        left outer join
                            pg_attribute a
                            on t.oid = a.attrelid and a.attnum = ANY(ix.indkey)
                        left outer join
                            pg_constraint c
                            on (ix.indrelid = c.conrelid and
                                ix.indexrelid = c.conindid and
                                c.contype in ('p', 'u', 'x'))
                        left outer join
                            pg_am am
                            on i.relam = am.oid
              WHERE
                  t.relkind IN ('r', 'v', 'f', 'm', 'p')
                  and t.oid = ⟦class public.Happy⟧
                  and ix.indisprimary = 'f'
              ORDER BY
                  t.relname,
                  i.relname
            
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT
                pgd.description as table_comment
            FROM
                pg_catalog.pg_description pgd
            WHERE
                pgd.objsubid = 0 AND
                pgd.objoid = ⟦class public.Happy⟧
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT pg_backend_pid()
--- simple in a block
SELECT
  id,
  name
FROM public."Happy"
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}

            SELECT
                cons.conname as name,
                cons.conkey as key,
                a.attnum as col_num,
                a.attname as col_name
            FROM
                pg_catalog.pg_constraint cons
                join pg_attribute a
                  on cons.conrelid = a.attrelid AND
                    a.attnum = ANY(cons.conkey)
            WHERE
                cons.conrelid = ⟦class public.Happy⟧ AND
                cons.contype = 'u'
        
--- simple in a block {"session": 1}

            SELECT
                cons.conname as name,
                pg_get_constraintdef(cons.oid) as src
            FROM
                pg_catalog.pg_constraint cons
            WHERE
                cons.conrelid = ⟦class public.Happy⟧ AND
                cons.contype = 'c'
        
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
select relname from pg_class c join pg_namespace n on n.oid=c.relnamespace where n.nspname='public' and relname='Happy'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT c.oid
            FROM pg_catalog.pg_class c
            LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE (n.nspname = 'public')
            AND c.relname = 'Mixed Case' AND c.relkind in
            ('r', 'v', 'm', 'f', 'p')
        
--- simple in a block

            SELECT a.attname,
              pg_catalog.format_type(a.atttypid, a.atttypmod),
              (
                SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid)
                FROM pg_catalog.pg_attrdef d
                WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum
                AND a.atthasdef
              ) AS DEFAULT,
              a.attnotnull,
              a.attrelid as table_oid,
              pgd.description as comment,
              a.attgenerated as generated,
                              (SELECT json_build_object(
                    'always', a.attidentity = 'a',
                    'start', s.seqstart,
                    'increment', s.seqincrement,
                    'minvalue', s.seqmin,
                    'maxvalue', s.seqmax,
                    'cache', s.seqcache,
                    'cycle', s.seqcycle)
                FROM pg_catalog.pg_sequence s
                JOIN pg_catalog.pg_class c on s.seqrelid = c."oid"
                WHERE c.relkind = 'S'
                AND a.attidentity != ''
                AND s.seqrelid = pg_catalog.pg_get_serial_sequence(
                    a.attrelid::regclass::text, a.attname
                )::regclass::oid
                ) as identity_options                
            FROM pg_catalog.pg_attribute a
            LEFT JOIN pg_catalog.pg_description pgd ON (
                pgd.objoid = a.attrelid AND pgd.objsubid = a.attnum)
            WHERE a.attrelid = ⟦class public.Mixed Case⟧
            AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attnum
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

                SELECT a.attname
                FROM pg_attribute a JOIN (
                    SELECT unnest(ix.indkey) attnum,
                           generate_subscripts(ix.indkey, 1) ord
                    FROM pg_index ix
                    WHERE ix.indrelid = ⟦class public.Mixed Case⟧ AND ix.indisprimary
                    ) k ON a.attnum=k.attnum
                WHERE a.attrelid = ⟦class public.Mixed Case⟧
                ORDER BY k.ord
            
--- simple in a block

        SELECT conname
           FROM  pg_catalog.pg_constraint r
           WHERE r.conrelid = ⟦class public.Mixed Case⟧ AND r.contype = 'p'
           ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

          SELECT r.conname,
                pg_catalog.pg_get_constraintdef(r.oid, true) as condef,
                n.nspname as conschema
          FROM  pg_catalog.pg_constraint r,
                pg_namespace n,
                pg_class c

          WHERE r.conrelid = ⟦class public.Mixed Case⟧ AND
                r.contype = 'f' AND
                c.oid = confrelid AND
                n.oid = c.relnamespace
          ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

              SELECT
                  i.relname as relname,
                  ix.indisunique, ix.indexprs,
                  a.attname, a.attnum, c.conrelid, ix.indkey::varchar,
                  ix.indoption::varchar, i.reloptions, am.amname,
                  pg_get_expr(ix.indpred, ix.indrelid),
                  ix.indnkeyatts as indnkeyatts
              FROM
                  pg_class t
                        join pg_index ix on t.oid = ix.indrelid
                        join pg_class i on i.oid = ix.indexrelid
                        left outer join
                            pg_attribute a
                            on t.oid = a.attrelid and a.attnum = ANY(ix.indkey)
                        left outer join
                            pg_constraint c
                            on (ix.indrelid = c.conrelid and
                                ix.indexrelid = c.conindid and
                                c.contype in ('p', 'u', 'x'))
                        left outer join
                            pg_am am
                            on i.relam = am.oid
              WHERE
                  t.relkind IN ('r', 'v', 'f', 'm', 'p')
                  and t.oid = ⟦class public.Mixed Case⟧
                  and ix.indisprimary = 'f'
              ORDER BY
                  t.relname,
                  i.relname
            
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"session": 1}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT
                pgd.description as table_comment
            FROM
                pg_catalog.pg_description pgd
            WHERE
                pgd.objsubid = 0 AND
                pgd.objoid = ⟦class public.Mixed Case⟧
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  "Id",
  a_very_long_column_name_that_has_exactly_sixty_three_characters
FROM public."Mixed Case"
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT
                cons.conname as name,
                cons.conkey as key,
                a.attnum as col_num,
                a.attname as col_name
            FROM
                pg_catalog.pg_constraint cons
                join pg_attribute a
                  on cons.conrelid = a.attrelid AND
                    a.attnum = ANY(cons.conkey)
            WHERE
                cons.conrelid = ⟦class public.Mixed Case⟧ AND
                cons.contype = 'u'
        
--- simple in a block

            SELECT
                cons.conname as name,
                pg_get_constraintdef(cons.oid) as src
            FROM
                pg_catalog.pg_constraint cons
            WHERE
                cons.conrelid = ⟦class public.Mixed Case⟧ AND
                cons.contype = 'c'
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
select relname from pg_class c join pg_namespace n on n.oid=c.relnamespace where n.nspname='public' and relname='Mixed Case'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT c.oid
            FROM pg_catalog.pg_class c
            LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE (n.nspname = 'public')
            AND c.relname = 'people' AND c.relkind in
            ('r', 'v', 'm', 'f', 'p')
        
--- simple in a block

            SELECT a.attname,
              pg_catalog.format_type(a.atttypid, a.atttypmod),
              (
                SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid)
                FROM pg_catalog.pg_attrdef d
                WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum
                AND a.atthasdef
              ) AS DEFAULT,
              a.attnotnull,
              a.attrelid as table_oid,
              pgd.description as comment,
              a.attgenerated as generated,
                              (SELECT json_build_object(
                    'always', a.attidentity = 'a',
                    'start', s.seqstart,
                    'increment', s.seqincrement,
                    'minvalue', s.seqmin,
                    'maxvalue', s.seqmax,
                    'cache', s.seqcache,
                    'cycle', s.seqcycle)
                FROM pg_catalog.pg_sequence s
                JOIN pg_catalog.pg_class c on s.seqrelid = c."oid"
                WHERE c.relkind = 'S'
                AND a.attidentity != ''
                AND s.seqrelid = pg_catalog.pg_get_serial_sequence(
                    a.attrelid::regclass::text, a.attname
                )::regclass::oid
                ) as identity_options                
            FROM pg_catalog.pg_attribute a
            LEFT JOIN pg_catalog.pg_description pgd ON (
                pgd.objoid = a.attrelid AND pgd.objsubid = a.attnum)
            WHERE a.attrelid = ⟦class public.people⟧
            AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attnum
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

                SELECT a.attname
                FROM pg_attribute a JOIN (
                    SELECT unnest(ix.indkey) attnum,
                           generate_subscripts(ix.indkey, 1) ord
                    FROM pg_index ix
                    WHERE ix.indrelid = ⟦class public.people⟧ AND ix.indisprimary
                    ) k ON a.attnum=k.attnum
                WHERE a.attrelid = ⟦class public.people⟧
                ORDER BY k.ord
            
--- simple in a block

        SELECT conname
           FROM  pg_catalog.pg_constraint r
           WHERE r.conrelid = ⟦class public.people⟧ AND r.contype = 'p'
           ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

          SELECT r.conname,
                pg_catalog.pg_get_constraintdef(r.oid, true) as condef,
                n.nspname as conschema
          FROM  pg_catalog.pg_constraint r,
                pg_namespace n,
                pg_class c

          WHERE r.conrelid = ⟦class public.people⟧ AND
                r.contype = 'f' AND
                c.oid = confrelid AND
                n.oid = c.relnamespace
          ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block {"differs": "value of column indexprs"}

              SELECT
                  i.relname as relname,
                  ix.indisunique, ix.indexprs,
                  a.attname, a.attnum, c.conrelid, ix.indkey::varchar,
                  ix.indoption::varchar, i.reloptions, am.amname,
                  pg_get_expr(ix.indpred, ix.indrelid),
                  ix.indnkeyatts as indnkeyatts
              FROM
                  pg_class t
                        join pg_index ix on t.oid = ix.indrelid
                        join pg_class i on i.oid = ix.indexrelid
                        left outer join
                            pg_attribute a
                            on t.oid = a.attrelid and a.attnum = ANY(ix.indkey)
                        left outer join
                            pg_constraint c
                            on (ix.indrelid = c.conrelid and
                                ix.indexrelid = c.conindid and
                                c.contype in ('p', 'u', 'x'))
                        left outer join
                            pg_am am
                            on i.relam = am.oid
              WHERE
                  t.relkind IN ('r', 'v', 'f', 'm', 'p')
                  and t.oid = ⟦class public.people⟧
                  and ix.indisprimary = 'f'
              ORDER BY
                  t.relname,
                  i.relname
            
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"session": 1}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT
                pgd.description as table_comment
            FROM
                pg_catalog.pg_description pgd
            WHERE
                pgd.objsubid = 0 AND
                pgd.objoid = ⟦class public.people⟧
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  id,
  name,
  email,
  feels,
  born,
  height,
  tags,
  extra,
  made
FROM public.people
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}

            SELECT
                cons.conname as name,
                cons.conkey as key,
                a.attnum as col_num,
                a.attname as col_name
            FROM
                pg_catalog.pg_constraint cons
                join pg_attribute a
                  on cons.conrelid = a.attrelid AND
                    a.attnum = ANY(cons.conkey)
            WHERE
                cons.conrelid = ⟦class public.people⟧ AND
                cons.contype = 'u'
        
--- simple in a block {"session": 1}

            SELECT
                cons.conname as name,
                pg_get_constraintdef(cons.oid) as src
            FROM
                pg_catalog.pg_constraint cons
            WHERE
                cons.conrelid = ⟦class public.people⟧ AND
                cons.contype = 'c'
        
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
select relname from pg_class c join pg_namespace n on n.oid=c.relnamespace where n.nspname='public' and relname='people'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'shop' AND c.relkind in ('r', 'p')
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'shop' AND c.relkind = 'f'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = 'shop' AND c.relkind IN ('v', 'm')
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT c.oid
            FROM pg_catalog.pg_class c
            LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE (n.nspname = 'shop')
            AND c.relname = 'orders' AND c.relkind in
            ('r', 'v', 'm', 'f', 'p')
        
--- simple in a block

            SELECT a.attname,
              pg_catalog.format_type(a.atttypid, a.atttypmod),
              (
                SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid)
                FROM pg_catalog.pg_attrdef d
                WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum
                AND a.atthasdef
              ) AS DEFAULT,
              a.attnotnull,
              a.attrelid as table_oid,
              pgd.description as comment,
              a.attgenerated as generated,
                              (SELECT json_build_object(
                    'always', a.attidentity = 'a',
                    'start', s.seqstart,
                    'increment', s.seqincrement,
                    'minvalue', s.seqmin,
                    'maxvalue', s.seqmax,
                    'cache', s.seqcache,
                    'cycle', s.seqcycle)
                FROM pg_catalog.pg_sequence s
                JOIN pg_catalog.pg_class c on s.seqrelid = c."oid"
                WHERE c.relkind = 'S'
                AND a.attidentity != ''
                AND s.seqrelid = pg_catalog.pg_get_serial_sequence(
                    a.attrelid::regclass::text, a.attname
                )::regclass::oid
                ) as identity_options                
            FROM pg_catalog.pg_attribute a
            LEFT JOIN pg_catalog.pg_description pgd ON (
                pgd.objoid = a.attrelid AND pgd.objsubid = a.attnum)
            WHERE a.attrelid = ⟦class shop.orders⟧
            AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attnum
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

                SELECT a.attname
                FROM pg_attribute a JOIN (
                    SELECT unnest(ix.indkey) attnum,
                           generate_subscripts(ix.indkey, 1) ord
                    FROM pg_index ix
                    WHERE ix.indrelid = ⟦class shop.orders⟧ AND ix.indisprimary
                    ) k ON a.attnum=k.attnum
                WHERE a.attrelid = ⟦class shop.orders⟧
                ORDER BY k.ord
            
--- simple in a block

        SELECT conname
           FROM  pg_catalog.pg_constraint r
           WHERE r.conrelid = ⟦class shop.orders⟧ AND r.contype = 'p'
           ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

          SELECT r.conname,
                pg_catalog.pg_get_constraintdef(r.oid, true) as condef,
                n.nspname as conschema
          FROM  pg_catalog.pg_constraint r,
                pg_namespace n,
                pg_class c

          WHERE r.conrelid = ⟦class shop.orders⟧ AND
                r.contype = 'f' AND
                c.oid = confrelid AND
                n.oid = c.relnamespace
          ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

              SELECT
                  i.relname as relname,
                  ix.indisunique, ix.indexprs,
                  a.attname, a.attnum, c.conrelid, ix.indkey::varchar,
                  ix.indoption::varchar, i.reloptions, am.amname,
                  pg_get_expr(ix.indpred, ix.indrelid),
                  ix.indnkeyatts as indnkeyatts
              FROM
                  pg_class t
                        join pg_index ix on t.oid = ix.indrelid
                        join pg_class i on i.oid = ix.indexrelid
                        left outer join
                            pg_attribute a
                            on t.oid = a.attrelid and a.attnum = ANY(ix.indkey)
                        left outer join
                            pg_constraint c
                            on (ix.indrelid = c.conrelid and
                                ix.indexrelid = c.conindid and
                                c.contype in ('p', 'u', 'x'))
                        left outer join
                            pg_am am
                            on i.relam = am.oid
              WHERE
                  t.relkind IN ('r', 'v', 'f', 'm', 'p')
                  and t.oid = ⟦class shop.orders⟧
                  and ix.indisprimary = 'f'
              ORDER BY
                  t.relname,
                  i.relname
            
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT
                pgd.description as table_comment
            FROM
                pg_catalog.pg_description pgd
            WHERE
                pgd.objsubid = 0 AND
                pgd.objoid = ⟦class shop.orders⟧
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  id,
  person,
  sku,
  region,
  placed,
  total,
  note,
  ref,
  took
FROM shop.orders
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT c.oid
            FROM pg_catalog.pg_class c
            LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE (pg_catalog.pg_table_is_visible(c.oid))
            AND c.relname = 'people' AND c.relkind in
            ('r', 'v', 'm', 'f', 'p')
        
--- simple in a block

            SELECT c.oid
            FROM pg_catalog.pg_class c
            LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE (n.nspname = 'shop')
            AND c.relname = 'products' AND c.relkind in
            ('r', 'v', 'm', 'f', 'p')
        
--- simple in a block

            SELECT a.attname,
              pg_catalog.format_type(a.atttypid, a.atttypmod),
              (
                SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid)
                FROM pg_catalog.pg_attrdef d
                WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum
                AND a.atthasdef
              ) AS DEFAULT,
              a.attnotnull,
              a.attrelid as table_oid,
              pgd.description as comment,
              a.attgenerated as generated,
                              (SELECT json_build_object(
                    'always', a.attidentity = 'a',
                    'start', s.seqstart,
                    'increment', s.seqincrement,
                    'minvalue', s.seqmin,
                    'maxvalue', s.seqmax,
                    'cache', s.seqcache,
                    'cycle', s.seqcycle)
                FROM pg_catalog.pg_sequence s
                JOIN pg_catalog.pg_class c on s.seqrelid = c."oid"
                WHERE c.relkind = 'S'
                AND a.attidentity != ''
                AND s.seqrelid = pg_catalog.pg_get_serial_sequence(
                    a.attrelid::regclass::text, a.attname
                )::regclass::oid
                ) as identity_options                
            FROM pg_catalog.pg_attribute a
            LEFT JOIN pg_catalog.pg_description pgd ON (
                pgd.objoid = a.attrelid AND pgd.objsubid = a.attnum)
            WHERE a.attrelid = ⟦class shop.products⟧
            AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attnum
        
--- simple in a block

                SELECT a.attname
                FROM pg_attribute a JOIN (
                    SELECT unnest(ix.indkey) attnum,
                           generate_subscripts(ix.indkey, 1) ord
                    FROM pg_index ix
                    WHERE ix.indrelid = ⟦class shop.products⟧ AND ix.indisprimary
                    ) k ON a.attnum=k.attnum
                WHERE a.attrelid = ⟦class shop.products⟧
                ORDER BY k.ord
            
--- simple in a block

        SELECT conname
           FROM  pg_catalog.pg_constraint r
           WHERE r.conrelid = ⟦class shop.products⟧ AND r.contype = 'p'
           ORDER BY 1
        
--- simple in a block

          SELECT r.conname,
                pg_catalog.pg_get_constraintdef(r.oid, true) as condef,
                n.nspname as conschema
          FROM  pg_catalog.pg_constraint r,
                pg_namespace n,
                pg_class c

          WHERE r.conrelid = ⟦class shop.products⟧ AND
                r.contype = 'f' AND
                c.oid = confrelid AND
                n.oid = c.relnamespace
          ORDER BY 1
        
--- simple in a block

              SELECT
                  i.relname as relname,
                  ix.indisunique, ix.indexprs,
                  a.attname, a.attnum, c.conrelid, ix.indkey::varchar,
                  ix.indoption::varchar, i.reloptions, am.amname,
                  pg_get_expr(ix.indpred, ix.indrelid),
                  ix.indnkeyatts as indnkeyatts
              FROM
                  pg_class t
                        join pg_index ix on t.oid = ix.indrelid
                        join pg_class i on i.oid = ix.indexrelid
                        left outer join
                            pg_attribute a
                            on t.oid = a.attrelid and a.attnum = ANY(ix.indkey)
                        left outer join
                            pg_constraint c
                            on (ix.indrelid = c.conrelid and
                                ix.indexrelid = c.conindid and
                                c.contype in ('p', 'u', 'x'))
                        left outer join
                            pg_am am
                            on i.relam = am.oid
              WHERE
                  t.relkind IN ('r', 'v', 'f', 'm', 'p')
                  and t.oid = ⟦class shop.products⟧
                  and ix.indisprimary = 'f'
              ORDER BY
                  t.relname,
                  i.relname
            
--- simple in a block

            SELECT
                cons.conname as name,
                cons.conkey as key,
                a.attnum as col_num,
                a.attname as col_name
            FROM
                pg_catalog.pg_constraint cons
                join pg_attribute a
                  on cons.conrelid = a.attrelid AND
                    a.attnum = ANY(cons.conkey)
            WHERE
                cons.conrelid = ⟦class shop.products⟧ AND
                cons.contype = 'u'
        
--- simple in a block

            SELECT
                cons.conname as name,
                pg_get_constraintdef(cons.oid) as src
            FROM
                pg_catalog.pg_constraint cons
            WHERE
                cons.conrelid = ⟦class shop.products⟧ AND
                cons.contype = 'c'
        
--- simple in a block

            SELECT
                pgd.description as table_comment
            FROM
                pg_catalog.pg_description pgd
            WHERE
                pgd.objsubid = 0 AND
                pgd.objoid = ⟦class shop.products⟧
        
--- simple in a block

            SELECT
                cons.conname as name,
                cons.conkey as key,
                a.attnum as col_num,
                a.attname as col_name
            FROM
                pg_catalog.pg_constraint cons
                join pg_attribute a
                  on cons.conrelid = a.attrelid AND
                    a.attnum = ANY(cons.conkey)
            WHERE
                cons.conrelid = ⟦class shop.orders⟧ AND
                cons.contype = 'u'
        
--- simple in a block

            SELECT
                cons.conname as name,
                pg_get_constraintdef(cons.oid) as src
            FROM
                pg_catalog.pg_constraint cons
            WHERE
                cons.conrelid = ⟦class shop.orders⟧ AND
                cons.contype = 'c'
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
select relname from pg_class c join pg_namespace n on n.oid=c.relnamespace where n.nspname='shop' and relname='orders'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  sku,
  region,
  title,
  cost,
  weight,
  stock,
  picture,
  active
FROM shop.products
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
select relname from pg_class c join pg_namespace n on n.oid=c.relnamespace where n.nspname='shop' and relname='products'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT c.oid
            FROM pg_catalog.pg_class c
            LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE (n.nspname = 'shop')
            AND c.relname = 'sales' AND c.relkind in
            ('r', 'v', 'm', 'f', 'p')
        
--- simple in a block

            SELECT a.attname,
              pg_catalog.format_type(a.atttypid, a.atttypmod),
              (
                SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid)
                FROM pg_catalog.pg_attrdef d
                WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum
                AND a.atthasdef
              ) AS DEFAULT,
              a.attnotnull,
              a.attrelid as table_oid,
              pgd.description as comment,
              a.attgenerated as generated,
                              (SELECT json_build_object(
                    'always', a.attidentity = 'a',
                    'start', s.seqstart,
                    'increment', s.seqincrement,
                    'minvalue', s.seqmin,
                    'maxvalue', s.seqmax,
                    'cache', s.seqcache,
                    'cycle', s.seqcycle)
                FROM pg_catalog.pg_sequence s
                JOIN pg_catalog.pg_class c on s.seqrelid = c."oid"
                WHERE c.relkind = 'S'
                AND a.attidentity != ''
                AND s.seqrelid = pg_catalog.pg_get_serial_sequence(
                    a.attrelid::regclass::text, a.attname
                )::regclass::oid
                ) as identity_options                
            FROM pg_catalog.pg_attribute a
            LEFT JOIN pg_catalog.pg_description pgd ON (
                pgd.objoid = a.attrelid AND pgd.objsubid = a.attnum)
            WHERE a.attrelid = ⟦class shop.sales⟧
            AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attnum
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

                SELECT a.attname
                FROM pg_attribute a JOIN (
                    SELECT unnest(ix.indkey) attnum,
                           generate_subscripts(ix.indkey, 1) ord
                    FROM pg_index ix
                    WHERE ix.indrelid = ⟦class shop.sales⟧ AND ix.indisprimary
                    ) k ON a.attnum=k.attnum
                WHERE a.attrelid = ⟦class shop.sales⟧
                ORDER BY k.ord
            
--- simple in a block

        SELECT conname
           FROM  pg_catalog.pg_constraint r
           WHERE r.conrelid = ⟦class shop.sales⟧ AND r.contype = 'p'
           ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

          SELECT r.conname,
                pg_catalog.pg_get_constraintdef(r.oid, true) as condef,
                n.nspname as conschema
          FROM  pg_catalog.pg_constraint r,
                pg_namespace n,
                pg_class c

          WHERE r.conrelid = ⟦class shop.sales⟧ AND
                r.contype = 'f' AND
                c.oid = confrelid AND
                n.oid = c.relnamespace
          ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"session": 1}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

              SELECT
                  i.relname as relname,
                  ix.indisunique, ix.indexprs,
                  a.attname, a.attnum, c.conrelid, ix.indkey::varchar,
                  ix.indoption::varchar, i.reloptions, am.amname,
                  pg_get_expr(ix.indpred, ix.indrelid),
                  ix.indnkeyatts as indnkeyatts
              FROM
                  pg_class t
                        join pg_index ix on t.oid = ix.indrelid
                        join pg_class i on i.oid = ix.indexrelid
                        left outer join
                            pg_attribute a
                            on t.oid = a.attrelid and a.attnum = ANY(ix.indkey)
                        left outer join
                            pg_constraint c
                            on (ix.indrelid = c.conrelid and
                                ix.indexrelid = c.conindid and
                                c.contype in ('p', 'u', 'x'))
                        left outer join
                            pg_am am
                            on i.relam = am.oid
              WHERE
                  t.relkind IN ('r', 'v', 'f', 'm', 'p')
                  and t.oid = ⟦class shop.sales⟧
                  and ix.indisprimary = 'f'
              ORDER BY
                  t.relname,
                  i.relname
            
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}

            SELECT
                pgd.description as table_comment
            FROM
                pg_catalog.pg_description pgd
            WHERE
                pgd.objsubid = 0 AND
                pgd.objoid = ⟦class shop.sales⟧
        
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  id,
  name,
  total
FROM shop.sales
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}

            SELECT
                cons.conname as name,
                cons.conkey as key,
                a.attnum as col_num,
                a.attname as col_name
            FROM
                pg_catalog.pg_constraint cons
                join pg_attribute a
                  on cons.conrelid = a.attrelid AND
                    a.attnum = ANY(cons.conkey)
            WHERE
                cons.conrelid = ⟦class shop.sales⟧ AND
                cons.contype = 'u'
        
--- simple in a block {"session": 1}

            SELECT
                cons.conname as name,
                pg_get_constraintdef(cons.oid) as src
            FROM
                pg_catalog.pg_constraint cons
            WHERE
                cons.conrelid = ⟦class shop.sales⟧ AND
                cons.contype = 'c'
        
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
select relname from pg_class c join pg_namespace n on n.oid=c.relnamespace where n.nspname='shop' and relname='sales'
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = '数据 仓库' AND c.relkind in ('r', 'p')
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = '数据 仓库' AND c.relkind = 'f'
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname = '数据 仓库' AND c.relkind IN ('v', 'm')
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT c.oid
            FROM pg_catalog.pg_class c
            LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE (n.nspname = '数据 仓库')
            AND c.relname = '销售 "额"' AND c.relkind in
            ('r', 'v', 'm', 'f', 'p')
        
--- simple in a block

            SELECT a.attname,
              pg_catalog.format_type(a.atttypid, a.atttypmod),
              (
                SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid)
                FROM pg_catalog.pg_attrdef d
                WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum
                AND a.atthasdef
              ) AS DEFAULT,
              a.attnotnull,
              a.attrelid as table_oid,
              pgd.description as comment,
              a.attgenerated as generated,
                              (SELECT json_build_object(
                    'always', a.attidentity = 'a',
                    'start', s.seqstart,
                    'increment', s.seqincrement,
                    'minvalue', s.seqmin,
                    'maxvalue', s.seqmax,
                    'cache', s.seqcache,
                    'cycle', s.seqcycle)
                FROM pg_catalog.pg_sequence s
                JOIN pg_catalog.pg_class c on s.seqrelid = c."oid"
                WHERE c.relkind = 'S'
                AND a.attidentity != ''
                AND s.seqrelid = pg_catalog.pg_get_serial_sequence(
                    a.attrelid::regclass::text, a.attname
                )::regclass::oid
                ) as identity_options                
            FROM pg_catalog.pg_attribute a
            LEFT JOIN pg_catalog.pg_description pgd ON (
                pgd.objoid = a.attrelid AND pgd.objsubid = a.attnum)
            WHERE a.attrelid = ⟦class 数据 仓库.销售 "额"⟧
            AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attnum
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

                SELECT a.attname
                FROM pg_attribute a JOIN (
                    SELECT unnest(ix.indkey) attnum,
                           generate_subscripts(ix.indkey, 1) ord
                    FROM pg_index ix
                    WHERE ix.indrelid = ⟦class 数据 仓库.销售 "额"⟧ AND ix.indisprimary
                    ) k ON a.attnum=k.attnum
                WHERE a.attrelid = ⟦class 数据 仓库.销售 "额"⟧
                ORDER BY k.ord
            
--- simple in a block

        SELECT conname
           FROM  pg_catalog.pg_constraint r
           WHERE r.conrelid = ⟦class 数据 仓库.销售 "额"⟧ AND r.contype = 'p'
           ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

          SELECT r.conname,
                pg_catalog.pg_get_constraintdef(r.oid, true) as condef,
                n.nspname as conschema
          FROM  pg_catalog.pg_constraint r,
                pg_namespace n,
                pg_class c

          WHERE r.conrelid = ⟦class 数据 仓库.销售 "额"⟧ AND
                r.contype = 'f' AND
                c.oid = confrelid AND
                n.oid = c.relnamespace
          ORDER BY 1
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

              SELECT
                  i.relname as relname,
                  ix.indisunique, ix.indexprs,
                  a.attname, a.attnum, c.conrelid, ix.indkey::varchar,
                  ix.indoption::varchar, i.reloptions, am.amname,
                  pg_get_expr(ix.indpred, ix.indrelid),
                  ix.indnkeyatts as indnkeyatts
              FROM
                  pg_class t
                        join pg_index ix on t.oid = ix.indrelid
                        join pg_class i on i.oid = ix.indexrelid
                        left outer join
                            pg_attribute a
                            on t.oid = a.attrelid and a.attnum = ANY(ix.indkey)
                        left outer join
                            pg_constraint c
                            on (ix.indrelid = c.conrelid and
                                ix.indexrelid = c.conindid and
                                c.contype in ('p', 'u', 'x'))
                        left outer join
                            pg_am am
                            on i.relam = am.oid
              WHERE
                  t.relkind IN ('r', 'v', 'f', 'm', 'p')
                  and t.oid = ⟦class 数据 仓库.销售 "额"⟧
                  and ix.indisprimary = 'f'
              ORDER BY
                  t.relname,
                  i.relname
            
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}

            SELECT
                pgd.description as table_comment
            FROM
                pg_catalog.pg_description pgd
            WHERE
                pgd.objsubid = 0 AND
                pgd.objoid = ⟦class 数据 仓库.销售 "额"⟧
        
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  "编号",
  "Total.Amount",
  "select"
FROM "数据 仓库"."销售 ""额"""
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT
                cons.conname as name,
                cons.conkey as key,
                a.attnum as col_num,
                a.attname as col_name
            FROM
                pg_catalog.pg_constraint cons
                join pg_attribute a
                  on cons.conrelid = a.attrelid AND
                    a.attnum = ANY(cons.conkey)
            WHERE
                cons.conrelid = ⟦class 数据 仓库.销售 "额"⟧ AND
                cons.contype = 'u'
        
--- simple in a block

            SELECT
                cons.conname as name,
                pg_get_constraintdef(cons.oid) as src
            FROM
                pg_catalog.pg_constraint cons
            WHERE
                cons.conrelid = ⟦class 数据 仓库.销售 "额"⟧ AND
                cons.contype = 'c'
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
select relname from pg_class c join pg_namespace n on n.oid=c.relnamespace where n.nspname='数据 仓库' and relname='销售 "额"'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"session": 1, "startup": {}}
BEGIN
--- simple in a block {"session": 1}
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  CAST('2024-01-01' AS TIMESTAMP) + n * INTERVAL '317 minutes 7 seconds' AS at,
  p.name,
  p.feels,
  n * 37 % 101 + n / 9 * p.id AS spent
FROM GENERATE_SERIES(1, 900) AS n
JOIN people AS p
  ON p.id = n % 3 + 1
LIMIT 1
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  SUM(spent) AS "SUM(spent)"
FROM (
  SELECT
    CAST('2024-01-01' AS TIMESTAMP) + n * INTERVAL '317 minutes 7 seconds' AS at,
    p.name,
    p.feels,
    n * 37 % 101 + n / 9 * p.id AS spent
  FROM GENERATE_SERIES(1, 900) AS n
  JOIN people AS p
    ON p.id = n % 3 + 1
) AS virtual_table
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {"application_name": "psql"}}
CREATE TABLE visits AS SELECT timestamp '2024-01-01' + n * interval '317 minutes 7 seconds' AS at, p.name, p.feels, n * 37 % 101 + n / 9 * p.id AS spent
FROM generate_series(1, 900) AS n JOIN people p ON p.id = n % 3 + 1
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT t.oid, typarray
FROM pg_type t JOIN pg_namespace ns
    ON typnamespace = ns.oid
WHERE typname = 'hstore';

--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
select pg_catalog.version()
--- simple in a block
select current_schema()
--- simple in a block
show transaction isolation level
--- simple in a block
show standard_conforming_strings
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block

            SELECT c.oid
            FROM pg_catalog.pg_class c
            LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE (n.nspname = 'public')
            AND c.relname = 'visits' AND c.relkind in
            ('r', 'v', 'm', 'f', 'p')
        
--- simple in a block

            SELECT a.attname,
              pg_catalog.format_type(a.atttypid, a.atttypmod),
              (
                SELECT pg_catalog.pg_get_expr(d.adbin, d.adrelid)
                FROM pg_catalog.pg_attrdef d
                WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum
                AND a.atthasdef
              ) AS DEFAULT,
              a.attnotnull,
              a.attrelid as table_oid,
              pgd.description as comment,
              a.attgenerated as generated,
                              (SELECT json_build_object(
                    'always', a.attidentity = 'a',
                    'start', s.seqstart,
                    'increment', s.seqincrement,
                    'minvalue', s.seqmin,
                    'maxvalue', s.seqmax,
                    'cache', s.seqcache,
                    'cycle', s.seqcycle)
                FROM pg_catalog.pg_sequence s
                JOIN pg_catalog.pg_class c on s.seqrelid = c."oid"
                WHERE c.relkind = 'S'
                AND a.attidentity != ''
                AND s.seqrelid = pg_catalog.pg_get_serial_sequence(
                    a.attrelid::regclass::text, a.attname
                )::regclass::oid
                ) as identity_options                
            FROM pg_catalog.pg_attribute a
            LEFT JOIN pg_catalog.pg_description pgd ON (
                pgd.objoid = a.attrelid AND pgd.objsubid = a.attnum)
            WHERE a.attrelid = ⟦class public.visits⟧
            AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attnum
        
--- simple in a block

            SELECT t.typname as "name",
               pg_catalog.format_type(t.typbasetype, t.typtypmod) as "attype",
               not t.typnotnull as "nullable",
               t.typdefault as "default",
               pg_catalog.pg_type_is_visible(t.oid) as "visible",
               n.nspname as "schema"
            FROM pg_catalog.pg_type t
               LEFT JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
            WHERE t.typtype = 'd'
        
--- simple in a block

            SELECT t.typname as "name",
               -- no enum defaults in 8.4 at least
               -- t.typdefault as "default",
               pg_catalog.pg_type_is_visible(t.oid) as "visible",
               n.nspname as "schema",
               e.enumlabel as "label"
            FROM pg_catalog.pg_type t
                 LEFT JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
                 LEFT JOIN pg_catalog.pg_enum e ON t.oid = e.enumtypid
            WHERE t.typtype = 'e'
        ORDER BY "schema", "name", e.oid
--- simple in a block

                SELECT a.attname
                FROM pg_attribute a JOIN (
                    SELECT unnest(ix.indkey) attnum,
                           generate_subscripts(ix.indkey, 1) ord
                    FROM pg_index ix
                    WHERE ix.indrelid = ⟦class public.visits⟧ AND ix.indisprimary
                    ) k ON a.attnum=k.attnum
                WHERE a.attrelid = ⟦class public.visits⟧
                ORDER BY k.ord
            
--- simple in a block

        SELECT conname
           FROM  pg_catalog.pg_constraint r
           WHERE r.conrelid = ⟦class public.visits⟧ AND r.contype = 'p'
           ORDER BY 1
        
--- simple in a block

          SELECT r.conname,
                pg_catalog.pg_get_constraintdef(r.oid, true) as condef,
                n.nspname as conschema
          FROM  pg_catalog.pg_constraint r,
                pg_namespace n,
                pg_class c

          WHERE r.conrelid = ⟦class public.visits⟧ AND
                r.contype = 'f' AND
                c.oid = confrelid AND
                n.oid = c.relnamespace
          ORDER BY 1
        
--- simple in a block

              SELECT
                  i.relname as relname,
                  ix.indisunique, ix.indexprs,
                  a.attname, a.attnum, c.conrelid, ix.indkey::varchar,
                  ix.indoption::varchar, i.reloptions, am.amname,
                  pg_get_expr(ix.indpred, ix.indrelid),
                  ix.indnkeyatts as indnkeyatts
              FROM
                  pg_class t
                        join pg_index ix on t.oid = ix.indrelid
                        join pg_class i on i.oid = ix.indexrelid
                        left outer join
                            pg_attribute a
                            on t.oid = a.attrelid and a.attnum = ANY(ix.indkey)
                        left outer join
                            pg_constraint c
                            on (ix.indrelid = c.conrelid and
                                ix.indexrelid = c.conindid and
                                c.contype in ('p', 'u', 'x'))
                        left outer join
                            pg_am am
                            on i.relam = am.oid
              WHERE
                  t.relkind IN ('r', 'v', 'f', 'm', 'p')
                  and t.oid = ⟦class public.visits⟧
                  and ix.indisprimary = 'f'
              ORDER BY
                  t.relname,
                  i.relname
            
--- simple in a block

            SELECT
                cons.conname as name,
                cons.conkey as key,
                a.attnum as col_num,
                a.attname as col_name
            FROM
                pg_catalog.pg_constraint cons
                join pg_attribute a
                  on cons.conrelid = a.attrelid AND
                    a.attnum = ANY(cons.conkey)
            WHERE
                cons.conrelid = ⟦class public.visits⟧ AND
                cons.contype = 'u'
        
--- simple in a block

            SELECT
                cons.conname as name,
                pg_get_constraintdef(cons.oid) as src
            FROM
                pg_catalog.pg_constraint cons
            WHERE
                cons.conrelid = ⟦class public.visits⟧ AND
                cons.contype = 'c'
        
--- simple in a block

            SELECT
                pgd.description as table_comment
            FROM
                pg_catalog.pg_description pgd
            WHERE
                pgd.objsubid = 0 AND
                pgd.objoid = ⟦class public.visits⟧
        
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
select relname from pg_class c join pg_namespace n on n.oid=c.relnamespace where n.nspname='public' and relname='visits'
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('SECOND', at) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('SECOND', at)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('MINUTE', at) + INTERVAL '5 SECONDS' * FLOOR(EXTRACT(SECOND FROM at) / 5) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('MINUTE', at) + INTERVAL '5 SECONDS' * FLOOR(EXTRACT(SECOND FROM at) / 5)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('MINUTE', at) + INTERVAL '30 SECONDS' * FLOOR(EXTRACT(SECOND FROM at) / 30) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('MINUTE', at) + INTERVAL '30 SECONDS' * FLOOR(EXTRACT(SECOND FROM at) / 30)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('MINUTE', at) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('MINUTE', at)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('HOUR', at) + INTERVAL '5 MINUTES' * FLOOR(EXTRACT(MINUTE FROM at) / 5) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('HOUR', at) + INTERVAL '5 MINUTES' * FLOOR(EXTRACT(MINUTE FROM at) / 5)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('HOUR', at) + INTERVAL '10 MINUTES' * FLOOR(EXTRACT(MINUTE FROM at) / 10) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('HOUR', at) + INTERVAL '10 MINUTES' * FLOOR(EXTRACT(MINUTE FROM at) / 10)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('HOUR', at) + INTERVAL '15 MINUTES' * FLOOR(EXTRACT(MINUTE FROM at) / 15) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('HOUR', at) + INTERVAL '15 MINUTES' * FLOOR(EXTRACT(MINUTE FROM at) / 15)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('HOUR', at) + INTERVAL '30 MINUTES' * FLOOR(EXTRACT(MINUTE FROM at) / 30) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('HOUR', at) + INTERVAL '30 MINUTES' * FLOOR(EXTRACT(MINUTE FROM at) / 30)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('HOUR', at) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('HOUR', at)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('DAY', at) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('DAY', at)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('WEEK', at) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('WEEK', at)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('MONTH', at) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('MONTH', at)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('QUARTER', at) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('QUARTER', at)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('YEAR', at) AS at,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('YEAR', at)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  AVG(spent) AS "AVG(spent)",
  COUNT(spent) AS "COUNT(spent)",
  COUNT(DISTINCT spent) AS "COUNT_DISTINCT(spent)",
  MIN(spent) AS "MIN(spent)",
  MAX(spent) AS "MAX(spent)"
FROM public.visits
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('QUARTER', at) AS at,
  name AS name,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
JOIN (
  SELECT
    name AS name__,
    SUM(spent) AS mme_inner__
  FROM public.visits
  GROUP BY
    name
  ORDER BY
    SUM(spent) DESC
  LIMIT 2
) AS series_limit
  ON name = name__
GROUP BY
  DATE_TRUNC('QUARTER', at),
  name
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  SUM(spent) AS "SUM(spent)"
FROM public.visits
WHERE
  at >= TO_TIMESTAMP('2024-02-01 00:00:00.000000', 'YYYY-MM-DD HH24:MI:SS.US')
  AND at < TO_TIMESTAMP('2024-03-01 00:00:00.000000', 'YYYY-MM-DD HH24:MI:SS.US')
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  SUM(spent) AS "SUM(spent)"
FROM public.visits
WHERE
  feels IN ('ok', 'happy') AND name ILIKE 'a%'
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  name AS name,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
WHERE
  (
    spent > 50
  )
GROUP BY
  name
HAVING
  (
    COUNT(*) > 10
  )
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  COUNT(*) AS rowcount
FROM (
  SELECT
    name AS name,
    SUM(spent) AS "SUM(spent)"
  FROM public.visits
  GROUP BY
    name
  LIMIT 50000
) AS rowcount_qry
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
SELECT DISTINCT name AS column_values 
FROM public.visits 
 LIMIT 10000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "shop"
--- simple in a block
SELECT
  SUM(total) AS "SUM(total)"
FROM shop.orders
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "shop"
--- simple in a block
SELECT
  DATE_TRUNC('MONTH', placed) AS placed,
  SUM(total) AS "SUM(total)"
FROM shop.orders
GROUP BY
  DATE_TRUNC('MONTH', placed)
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "shop"
--- simple in a block
SELECT
  name AS name,
  SUM(total) AS "SUM(total)"
FROM shop.sales
GROUP BY
  name
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  DATE_TRUNC('WEEK', at) AS at,
  name AS name,
  SUM(spent) AS "SUM(spent)"
FROM public.visits
GROUP BY
  DATE_TRUNC('WEEK', at),
  name
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  feels AS feels,
  COUNT(*) AS count
FROM public.people
GROUP BY
  feels
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "shop"
--- simple in a block
SELECT
  sku AS sku,
  title AS title,
  MAX(cost) AS "MAX(cost)",
  SUM(stock) AS "SUM(stock)"
FROM shop.products
GROUP BY
  sku,
  title
LIMIT 50000
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT pg_backend_pid()
--- simple in a block
SELECT
  p.name,
  COUNT(o.id),
  SUM(o.total)
FROM people AS p
LEFT JOIN shop.orders AS o
  ON o.person = p.id
GROUP BY
  1
ORDER BY
  1
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  id,
  SUM(total) OVER (ORDER BY placed),
  placed - LAG(placed) OVER (ORDER BY placed) AS gap
FROM shop.orders
ORDER BY
  id
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  1
LIMIT 1001
--- simple in a block
SELECT
  extra ->> 'a' AS a,
  tags[1]
FROM people
ORDER BY
  id
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT
  nosuch
FROM people
LIMIT 1001
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
EXPLAIN SELECT
  p.name,
  COUNT(o.id),
  SUM(o.total)
FROM people AS p
LEFT JOIN shop.orders AS o
  ON o.person = p.id
GROUP BY
  1
ORDER BY
  1
--- simple in a block
ROLLBACK
--- simple {"startup": {}}
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
CREATE TABLE kept_table AS
SELECT
  p.name,
  COUNT(o.id),
  SUM(o.total)
FROM people AS p
LEFT JOIN shop.orders AS o
  ON o.person = p.id
GROUP BY
  1
ORDER BY
  1
--- simple in a block
COMMIT
--- simple {"startup": {}}
BEGIN
--- simple in a block
SELECT t.oid, typarray
FROM pg_type t JOIN pg_namespace ns
    ON typnamespace = ns.oid
WHERE typname = 'hstore';

--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
select pg_catalog.version()
--- simple in a block
select current_schema()
--- simple in a block
show transaction isolation level
--- simple in a block
show standard_conforming_strings
--- simple in a block
ROLLBACK
--- simple
BEGIN
--- simple in a block
set search_path = "public"
--- simple in a block
SELECT pg_backend_pid()
--- simple in a block
CREATE VIEW kept_view AS
SELECT
  p.name,
  COUNT(o.id),
  SUM(o.total)
FROM people AS p
LEFT JOIN shop.orders AS o
  ON o.person = p.id
GROUP BY
  1
ORDER BY
  1
--- simple in a block
COMMIT
