"""Builds the project twice, with orders changed in between, and prints what dbt says and what it has made."""

import contextlib
import os
import sys
import tempfile

from scenarios import check, say

# From here on only the virtual environment is imported, and compiling dbt would take most of each run.
sys.dont_write_bytecode = False

import psycopg2
from dbt.cli.main import dbtRunner

MADE = ["regions", "purchases", "buyers", "ledger", "monthly", "regional", "history"]
# These depend on no other model, so all threads have work at once.
MADE += ["stg_people", "stg_products", "stg_orders", "moods", "stock", "daily", "gifts", "tags"]
CHANGE = """UPDATE shop.orders SET total = 8, placed = '2024-03-01' WHERE id = 2;
INSERT INTO shop.orders (person, placed, total) VALUES (3, '2024-03-02', 1.5)"""


def query(sql):
    with contextlib.closing(psycopg2.connect("")) as connection, connection, connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.description and sorted("|".join(map(str, row)) for row in cursor)


def dbt(name, command):
    done = dbtRunner().invoke([*command.split(), "--log-level", "none"])
    say(name, done.exception or done.success)
    for result in getattr(done.result, "results", []):
        say(f"{name}, {result.node.name}", f"{result.status} {result.message}")
    return done.result


def build(turn, threads):
    for command in ("seed", "run", "snapshot", "test"):
        dbt(f"{turn} {command}", f"{command} --threads {threads}")
    for name in MADE:
        check(f"{turn} rows of {name}", lambda: query(f"SELECT * FROM marts.{name}"), str)


with tempfile.TemporaryDirectory() as folder:
    os.environ.update(DBT_TARGET_PATH=folder, DBT_LOG_PATH=folder)
    build("first", 4)
    query(CHANGE)
    build("second", 8)
    dbt("full refresh", "run --full-refresh")
    dbt("build", "build --threads 8")
    if catalog := dbt("docs", "docs generate"):
        for name, table in sorted((catalog.nodes | catalog.sources).items()):
            say(f"docs of {name}", (table.metadata, [(c.index, c.name, c.type, c.comment) for c in table.columns.values()]))
