"""Statements of sqlsmith (Debian's package), which it makes of what it finds in a catalog of PostgreSQL."""

import re
import subprocess

import wire
from judge import TIMED_OUT, UNJUDGED, Verdict

TYPES = """'{int2, int4, int8, numeric, float4, float8, text, varchar, bool, date, time, timestamp, timestamptz, interval, bytea,
    jsonb, name, oid, "\\"char\\""}'::regtype[]::oid[]"""
# Of the whole catalog nine statements in ten name a type that we have not (geometry, ranges …) or a function of PostgreSQL's
# insides, and are never planned. So sqlsmith is shown a narrower one, in a database that serves nothing else.
NARROWED = f"""
    CREATE TABLE information_schema.pg_proc AS SELECT * FROM pg_proc
    WHERE (proargtypes::oid[] || prorettype) <@ {TYPES} AND provolatile = 'i'
        AND proname !~ '^(pg_|bt|hash|in_range|int[248]|float[48]|numeric|bool[^_])|cmp|larger|smaller|send|_hash'
        AND oid NOT IN (SELECT oprcode::oid FROM pg_operator UNION SELECT castfunc FROM pg_cast);
    ALTER DATABASE smith SET search_path = information_schema, pg_catalog;
    DELETE FROM pg_operator WHERE NOT ARRAY[oprleft, oprright, oprresult] <@ {TYPES} OR oprname ~ '^~[<>]|@@'"""
# Rows are open with a LIMIT or a window, for which it writes no full order, and where several rows may change one.
OPEN = re.compile(r"\b((?<!order by 1 )limit|over|tablesample|update|merge|string_agg)\b", re.I)


def statements(port, tables, seed, count):
    setup = {"postgres": ["CREATE DATABASE smith"], "smith": [*(sql for table in tables for sql in table.statements()), NARROWED]}
    for database, script in setup.items():
        connection = wire.Connection(port, database)
        for sql in script:
            if (result := connection.simple(sql)[-1]).code:
                raise RuntimeError(f"{sql}: {result.message}")
        connection.close()
    target = f"host=127.0.0.1 port={port} user=sightline dbname=smith"
    command = ["sqlsmith", f"--target={target}", "--dry-run", "--exclude-catalog", f"--seed={seed}", f"--max-queries={count}"]
    written = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    return [ordered(" ".join(sql.split())) for sql in written.split(";\n") if sql.strip()]


def ordered(sql):
    """With an order in its subqueries of one value, which would else leave the rows of most statements open."""
    return re.sub(r"(\(select \w+ from [\w.]+) (limit 1 offset)", r"\1 order by 1 \2", sql)


def verdict(judge, sql):
    theirs = judge.theirs.ask_and_undo(sql)
    if theirs.code == TIMED_OUT:
        return Verdict(UNJUDGED, TIMED_OUT)
    return judge.compare(sql, theirs, judge.ours.ask_and_undo(sql), determined=not OPEN.search(sql))
