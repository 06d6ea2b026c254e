#!/bin/bash
# Writes sql/engine/context/src/catalog/data/*.tsv from a fresh PostgreSQL 15: what its catalogs look like (columns, types, OIDs)
# and the rows that describe built-in types and functions; and sql/engine/analysis/src/*.tsv, what the analysis of statements
# knows of functions, operators and casts. Needs Debian's postgresql-15; run as root or as postgres.
# Run it only to follow a new minor release: the files are checked in and nothing reads PostgreSQL at build time.
set -euo pipefail
here=$(cd "$(dirname "$0")/../.." && pwd)
out=$here/sql/engine/context/src/catalog/data
bin=/usr/lib/postgresql/15/bin
dir=$(mktemp -d)
as() { if [ "$(id -u)" = 0 ]; then su postgres -s /bin/bash -c "$*"; else bash -c "$*"; fi; }
[ "$(id -u)" = 0 ] && chown postgres "$dir"
trap 'as "$bin/pg_ctl -D $dir/data -m immediate stop" >/dev/null 2>&1 || true; rm -rf "$dir"' EXIT
as "$bin/initdb -D $dir/data -E UTF8 --locale=C.UTF-8 -A trust -U postgres" >/dev/null
as "$bin/pg_ctl -D $dir/data -o '-h \"\" -k $dir -p 5999' -l $dir/log -w start" >/dev/null
query() { psql -X -q -A -t -F $'\t' -h "$dir" -p 5999 -U postgres -v ON_ERROR_STOP=1 -c "$1"; }

# oid, schema, name, kind, columns as name:type with "!" where NOT NULL, the type of its rows and that of their arrays.
query "
SELECT c.oid, n.nspname, c.relname, c.relkind,
  (SELECT string_agg(a.attname || ':' || t.typname || CASE WHEN a.attnotnull THEN '!' ELSE '' END, ' ' ORDER BY a.attnum)
   FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
   WHERE a.attrelid = c.oid AND a.attnum > 0), c.reltype, r.typarray
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_type r ON r.oid = c.reltype
WHERE n.nspname IN ('pg_catalog', 'information_schema') AND c.relkind IN ('r', 'v')
ORDER BY n.nspname DESC, c.relname COLLATE \"C\"" > "$out/relations.tsv"

# The built-in scalar, array, range and pseudo types and the domains of information_schema, without the row types of
# relations; for domains also their base, its modifier and their DEFAULT.
query "
SELECT oid, typname, typlen, typbyval, typtype, typcategory, typispreferred, typdelim, typsubscript::oid, typelem, typarray,
  typinput::oid, typoutput::oid, typreceive::oid, typsend::oid, typmodin::oid, typmodout::oid, typanalyze::oid, typalign, typstorage, typcollation,
  typbasetype, typtypmod, typdefault
FROM pg_type t WHERE typrelid = 0 AND (oid < 10000 AND typtype IN ('b', 'p', 'r', 'm') OR typtype = 'd'
    OR EXISTS (SELECT FROM pg_type e WHERE e.typarray = t.oid AND e.typtype = 'd'))
  AND NOT EXISTS (SELECT FROM pg_type e WHERE e.oid = t.typelem AND e.typrelid <> 0 AND e.typarray = t.oid)
ORDER BY oid" | sed 's/\t$//; s/\t0\t-1$//' > "$out/types.tsv"

# All functions. Behind their names: kind, volatility, parallel safety, whether strict and whether it returns a set, result, u if
# another catalog uses it and l if it is leakproof, defaults, VARIADIC's type, arguments, their names, source (= for the name), all arguments and their
# modes if some are OUT, the arguments as text (= if the columns before say it all), language, cost, rows, support function.
# What is usual at the end of a line is left out.
query "
WITH used(oid) AS (
  SELECT unnest(ARRAY[oprcode::oid, oprrest, oprjoin]) FROM pg_operator
  UNION SELECT unnest(ARRAY[aggfnoid::oid, aggtransfn, aggfinalfn, aggcombinefn, aggserialfn, aggdeserialfn, aggmtransfn, aggminvtransfn, aggmfinalfn]) FROM pg_aggregate
  UNION SELECT amproc::oid FROM pg_amproc UNION SELECT amhandler::oid FROM pg_am UNION SELECT castfunc FROM pg_cast
  UNION SELECT conproc::oid FROM pg_conversion UNION SELECT unnest(ARRAY[rngcanonical::oid, rngsubdiff]) FROM pg_range
  UNION SELECT lanvalidator FROM pg_language UNION SELECT unnest(ARRAY[lanplcallfoid, laninline]) FROM pg_language
  UNION SELECT unnest(ARRAY[prsstart::oid, prstoken, prsend, prsheadline, prslextype]) FROM pg_ts_parser
  UNION SELECT unnest(ARRAY[tmplinit::oid, tmpllexize]) FROM pg_ts_template
  UNION SELECT unnest(ARRAY[typinput::oid, typoutput, typreceive, typsend, typmodin, typmodout, typanalyze, typsubscript]) FROM pg_type
  UNION SELECT prosupport::oid FROM pg_proc
  UNION SELECT oid FROM pg_proc WHERE proname IN ('enum_in', 'enum_out', 'enum_recv', 'enum_send')
), plain AS (
  SELECT p.oid, coalesce((SELECT string_agg(
      CASE WHEN provariadic <> 0 AND n = pronargs THEN 'VARIADIC ' ELSE '' END ||
      CASE WHEN coalesce(proargnames[n], '') <> '' THEN quote_ident(proargnames[n]) || ' ' ELSE '' END || format_type(t, NULL), ', ' ORDER BY n)
    FROM unnest(proargtypes) WITH ORDINALITY AS a(t, n)), '') AS text FROM pg_proc p
)
SELECT p.oid, proname, prokind, provolatile, proparallel, proisstrict, proretset, prorettype,
  CASE WHEN p.oid IN (SELECT oid FROM used) THEN 'u' ELSE '-' END || CASE WHEN proleakproof THEN 'l' ELSE '' END, pronargdefaults, provariadic,
  coalesce(nullif(proargtypes::text, ''), '-'), coalesce(array_to_string(proargnames, ' '), '-'),
  CASE WHEN prosrc = proname THEN '=' WHEN pronamespace = 11 THEN regexp_replace(prosrc, '\s+', ' ', 'g') ELSE '' END,
  coalesce(array_to_string(proallargtypes, ' '), '-'), coalesce(array_to_string(proargmodes, ''), '-'),
  CASE WHEN pg_get_function_arguments(p.oid) = plain.text THEN '=' ELSE pg_get_function_arguments(p.oid) END,
  prolang, procost, prorows, prosupport::oid
FROM pg_proc p JOIN plain USING (oid)
WHERE p.oid < 16384
ORDER BY p.oid" | sed 's/\t12\t1\t0\t0$//; s/\t-\t-\t=$//' > "$out/functions.tsv"

# The names of SQLSTATEs, by which PL/pgSQL catches them.
awk 'NF == 4 && $2 == "E" {print $1 "\t" $4}' /usr/share/postgresql/15/errcodes.txt > "$here/sql/engine/syntax/src/parser/conditions.tsv"

# Key words: what each can be, and whether it can be a label without AS.
query "SELECT concat(word, E'\t', catcode, E'\t', barelabel) FROM pg_get_keywords() ORDER BY word COLLATE \"C\"" > "$here/sql/engine/system/src/pg_catalog/keywords.tsv"

# The types of tokens of text search.
query "SELECT * FROM ts_token_type('default') ORDER BY tokid" > "$here/sql/engine/system/src/pg_catalog/token_types.tsv"

# The indexes of the catalog: oid, name, table, u if unique and p if it is the primary key, columns, operator classes,
# collations, options, constraint.
query "
SELECT i.indexrelid, c.relname, i.indrelid, concat(CASE WHEN indisunique THEN 'u' END, CASE WHEN indisprimary THEN 'p' END, '-'),
  indkey, indclass, indcollation, indoption, coalesce(con.oid, 0)
FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid JOIN pg_class t ON t.oid = i.indrelid
  LEFT JOIN pg_constraint con ON con.conindid = i.indexrelid AND con.contype IN ('p', 'u')
WHERE t.relnamespace = 11 ORDER BY i.indexrelid" > "$out/indexes.tsv"

# Relations whose rows are the same everywhere. The first line has the columns, with =value where all rows have the same.
query "
CREATE FUNCTION fixed(rel regclass, filter text) RETURNS SETOF text LANGUAGE plpgsql AS \$\$
DECLARE
  c record; value text; header text := ''; line text := ''; kinds bigint; one text;
BEGIN
  FOR c IN SELECT attname, coalesce(nullif(typbasetype, 0), t.oid)::regtype::text AS ty, attnum
           FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid WHERE attrelid = rel AND attnum > 0 ORDER BY attnum LOOP
    value := format(CASE WHEN c.ty LIKE 'reg%' THEN 'coalesce(x.%I::oid::text, ''\N'')' ELSE 'coalesce(x.%I::text, ''\N'')' END, c.attname);
    EXECUTE format('SELECT count(DISTINCT %s), min(%s) FROM %s x WHERE %s', value, value, rel, filter) INTO kinds, one;
    IF kinds = 1 AND c.attnum > 1 THEN
      header := header || E'\t' || c.attname || '=' || one;
    ELSE
      header := header || E'\t' || c.attname;
      line := line || CASE line WHEN '' THEN '' ELSE ' || E''\t'' || ' END || value;
    END IF;
  END LOOP;
  RETURN NEXT substr(header, 2);
  -- Clients list the operator classes of a family without asking for an order, and get that of the table.
  RETURN QUERY EXECUTE format('SELECT %s FROM %s x WHERE %s ORDER BY %s', line, rel, filter, CASE rel WHEN 'pg_opclass'::regclass THEN 'x.ctid' ELSE
    (SELECT string_agg(format('x.%I', attname), ', ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = rel AND attnum BETWEEN 1 AND 6 AND atttypid <> 194) END);
END \$\$"
mkdir -p "$out/fixed"
fixed() { query "SELECT fixed('$1', '${2:-true}')" > "$out/fixed/${1#*.}.tsv"; }
for relation in aggregate amop amproc cast collation conversion opclass operator opfamily range \
    ts_config ts_config_map ts_dict ts_parser ts_template; do
    fixed "pg_catalog.pg_$relation"
done
fixed pg_catalog.pg_language
fixed pg_catalog.pg_description "objoid < 16384 AND classoid <> 2615"
# Without TOAST, the rules that change pg_settings, and members of extensions.
fixed pg_catalog.pg_depend "objid < 16384 AND deptype <> ''e'' AND (classid, refclassid) <> (1259, 1259)
  AND objid NOT IN (SELECT oid FROM pg_rewrite WHERE ev_type <> ''1'')"
fixed pg_catalog.pg_timezone_abbrevs
for relation in features implementation_info parts sizing; do
    fixed "information_schema.sql_$relation"
done
# What PostgreSQL has and we have not: positioned changes, enforced foreign keys, WITH CHECK OPTION, routines, triggers, XML.
sed -i -E '/^(E121\t.*\t0[67]|E141\t.*\t04|F311\t.*\t04|F191|F701|F751|S201|S211|T191|T201|T211|T212|T213|T321\t.*\t0[1245]|T323|T341|T52[345]|B128|X[0-9]+)\t/s/\tYES\t/\tNO\t/' "$out/fixed/sql_features.tsv"

analysis=$here/sql/engine/analysis/src

# A line a name: kind, whether it returns a set, result (0: several columns), defaults, type of further arguments, arguments.
query "
SELECT proname || E'\t' || string_agg(concat(prokind, CASE WHEN proretset THEN 's' ELSE '-' END,
    CASE WHEN proargmodes::text ~ '[ot]' THEN 0 ELSE prorettype END, ',', pronargdefaults, ',', provariadic, ',',
    coalesce(nullif(proargtypes::text, ''), '-')), E'\t' ORDER BY pronargs, proargtypes::text)
FROM pg_proc
WHERE pronamespace = 11 AND prokind <> 'p' AND prorettype NOT IN (2279, 3838, 325, 269, 3115, 3310)
  AND NOT proargtypes::oid[] && '{2281,2275,325,269,3310}'::oid[]
GROUP BY proname ORDER BY proname COLLATE \"C\"" > "$analysis/functions.tsv"

# A line a name: left (0: in front of its operand), right, result.
query "
SELECT oprname || E'\t' || string_agg(concat(oprleft, ',', oprright, ',', oprresult), E'\t' ORDER BY oprleft, oprright)
FROM pg_operator WHERE oprkind IN ('b', 'l') GROUP BY oprname ORDER BY oprname COLLATE \"C\"" > "$analysis/operators.tsv"

# A line a source: target, context (i, a, e), method (f, b, i).
query "
SELECT concat(castsource, E'\t', string_agg(concat(casttarget, castcontext, castmethod), E'\t' ORDER BY casttarget))
FROM pg_cast GROUP BY castsource ORDER BY castsource" > "$analysis/casts.tsv"

wc "$out"/*.tsv "$out"/fixed/*.tsv "$analysis"/*.tsv
