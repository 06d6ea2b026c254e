"""Filters and groups on paths of 2 million JSON documents, beside chDB's JSON type without hints and DuckDB."""

from functools import partial

import answers
import documents_data
import engines
import numpy as np  # type: ignore[import-not-found]
from common import CACHE, HERE, SCALE, choose_parts
from dataset import Dataset
from made import generated

ROWS = int(2_000_000 * SCALE)


def measure_table(table: str) -> None:
    file = generated(CACHE / f"documents-{SCALE:g}" / f"{table}-{ROWS}.parquet", HERE / "documents_data.py")
    session = documents_data.build_sessions(np.array([ROWS // 2]))[0].as_py()
    queries = answers.read(HERE / f"documents/{table}.sql", {"half": ROWS // 2, "session": session})
    schema, clickhouse_schema = documents_data.build_schema(table), documents_data.build_clickhouse_schema(table)
    dataset = Dataset(table, schema, {table: file}, queries, clickhouse_schema)
    ratios = engines.run(dataset, ["chdb", "duckdb"], first_runs=True)
    engines.judge_totals(ratios, {"chdb": 1.0, "duckdb": 0.2})


def main() -> None:
    for measure in choose_parts({table: partial(measure_table, table) for table in ("webhooks", "properties")}):
        measure()


if __name__ == "__main__":
    main()
