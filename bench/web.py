"""Hits of web pages, 5 million rows of 105 columns, and 43 questions about them: Sightline over the wire beside DataFusion on
the same rows as plain Parquet, chDB's MergeTree and DuckDB's own table, all in process. All answers are compared with DuckDB's."""

import answers
import clickhouse
import engines
import web_data
from common import CACHE, HERE, SCALE
from dataset import Dataset
from made import generated

ROWS = int(5_000_000 * SCALE)
FILE = CACHE / f"web-{SCALE:g}" / f"hits-{ROWS}.parquet"


def queries():
    sums = ", ".join(["sum(resolution_width)"] + [f"sum(resolution_width + {i})" for i in range(1, 90)])
    return answers.read(HERE / "web/queries.sql", web_data.facts(ROWS) | {"sums": sums})


def generate_dataset():
    clickhouse_schema = clickhouse.build_schema("hits", web_data.COLUMNS, web_data.SORT_KEY)
    return Dataset("web", web_data.CREATE, {"hits": generated(FILE, HERE / "web_data.py")}, queries(), clickhouse_schema)


def main():
    ratios = engines.run(generate_dataset(), ["datafusion", "chdb", "duckdb"], first_runs=True)
    for peer, name, goal in [("datafusion", "DataFusion on Parquet", 1.0), ("chdb", "chDB", 0.7), ("duckdb", "DuckDB", 0.5)]:
        if peer in ratios["total"]:
            engines.verdict(f"total to {name}", ratios["total"][peer], goal)
    for peer, ratio in ratios.get("first", {}).items():
        engines.verdict(f"total of first runs to {peer}", ratio, {"chdb": 1.2, "duckdb": 1.0}[peer])


if __name__ == "__main__":
    main()
