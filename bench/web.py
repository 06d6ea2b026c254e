"""Hits of web pages, 5 million rows of 105 columns, and 43 questions about them: Sightline over the wire beside DataFusion on
the same rows as plain Parquet and DuckDB's own table, both in process. All answers are compared with DuckDB's."""

import os

import answers
import engines
import web_data
from common import CACHE, HERE, MEMORY_GIB, SCALE, THREADS, load
from made import generated

ROWS = int(5_000_000 * SCALE)
FILE = CACHE / "web" / f"hits-{ROWS}.parquet"


def queries():
    sums = ", ".join(["sum(resolution_width)"] + [f"sum(resolution_width + {i})" for i in range(1, 90)])
    return answers.read(HERE / "web/queries.sql", web_data.facts(ROWS) | {"sums": sums})


def main():
    print(f"web: {ROWS} rows, {THREADS} threads, {MEMORY_GIB} GiB each, {os.cpu_count()} cores; {load()}", flush=True)
    generated(FILE, "web_data.py")
    ratios = engines.run(web_data.CREATE, {"hits": FILE}, queries(), CACHE / "web" / "hits.duckdb")
    engines.verdict("total to DataFusion on Parquet", ratios["datafusion"], 1.0)
    engines.verdict("total to DuckDB", ratios["duckdb"], 1.2)


if __name__ == "__main__":
    main()
