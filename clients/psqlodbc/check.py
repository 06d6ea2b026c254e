"""psqlODBC as Excel or Tableau use it: the catalog functions, then queries; with and without cursors on the server."""

import datetime
import decimal
import os

import pyodbc
from scenarios import step


def connect(options=""):
    return pyodbc.connect("Driver=PostgreSQL Unicode;Server={PGHOST};Port={PGPORT};Database={PGDATABASE};Uid={PGUSER};".format(**os.environ) + options)


def browse(cursor):
    step("tables", lambda: cursor.tables(schema="shop").fetchall())
    step("views", lambda: cursor.tables(schema="public", tableType="VIEW").fetchall())
    step("types", lambda: [row[:3] for row in cursor.getTypeInfo()])
    step("procedures", lambda: cursor.procedures(schema="shop").fetchall())
    step("columns of procedures", lambda: cursor.procedureColumns(schema="shop").fetchall())
    for schema, table in [("public", "people"), ("shop", "orders"), ("shop", "products"), ("shop", "sales")]:
        # ODBC has 18 columns; the driver adds OIDs.
        step(f"columns of {table}", lambda: [row[:18] for row in cursor.columns(table, schema=schema)])
        for function in ("primaryKeys", "foreignKeys", "statistics", "rowIdColumns", "rowVerColumns"):
            step(f"{function} of {table}", lambda: getattr(cursor, function)(table, schema=schema).fetchall())
        step(f"references of {table}", lambda: cursor.foreignKeys(foreignTable=table, foreignSchema=schema).fetchall())
        step(f"rows of {table}", lambda: cursor.execute(f"SELECT * FROM {schema}.{table} ORDER BY 1").fetchall())
        step(f"description of {table}", lambda: cursor.description)


def query(mode, cursor):
    ask = lambda name, sql, *values: step(f"{mode} {name}", lambda: cursor.execute(sql, *values).fetchall())
    ask("parameters", "SELECT name FROM people WHERE born < ? AND name <> ? ORDER BY id", datetime.date(2000, 1, 1), "王芳")
    ask("escapes", "SELECT {fn ucase(name)}, {fn year(born)}, {fn ifnull(email, '')} FROM people WHERE born > {d '1986-01-01'}")
    step(f"{mode} many rows", lambda: sum(n for (n,) in cursor.execute("SELECT n FROM generate_series(1, 250) AS n")))
    rows = [(f"C-{n}", n, decimal.Decimal("1.25"), n / 2, b"\0\xff", True) for n in range(3)]
    step(f"{mode} insert", lambda: cursor.executemany("INSERT INTO shop.products (sku, region, cost, weight, picture, active) VALUES (?, ?, ?, ?, ?, ?)", rows))
    step(f"{mode} update", lambda: cursor.execute("UPDATE shop.products SET stock = ? WHERE region = ?", 5, 1).rowcount)
    ask("error", "SELECT 1 / 0")
    ask("only that is undone", "SELECT * FROM shop.products ORDER BY sku")
    cursor.rollback()
    ask("rolled back", "SELECT count(*) FROM shop.products")
    cursor.commit()


browse(connect().cursor())
for mode, options in {"plain": "", "declared": "UseDeclareFetch=1;Fetch=100", "unprepared": "UseServerSidePrepare=0"}.items():
    query(mode, connect(options).cursor())
