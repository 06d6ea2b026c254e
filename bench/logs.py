"""Searches, counts and extractions over 2 million log lines, beside chDB and DuckDB."""

import answers
import engines
import logs_data
import numpy as np  # type: ignore[import-not-found]
from common import CACHE, HERE, SCALE
from dataset import Dataset
from made import generated

ROWS = int(2_000_000 * SCALE)


def main() -> None:
    file = generated(CACHE / f"logs-{SCALE:g}" / f"logs-{ROWS}.parquet", HERE / "logs_data.py")
    trace = logs_data.build_trace_ids(np.array([ROWS // 3]))[0].as_py()
    queries = answers.read(HERE / "logs/queries.sql", {"trace": trace})
    dataset = Dataset("logs", logs_data.CREATE, {"logs": file}, queries, logs_data.CLICKHOUSE_CREATE)
    engines.judge_totals(engines.run(dataset, ["chdb", "duckdb"], first_runs=True), {"chdb": 0.9, "duckdb": 0.6})


if __name__ == "__main__":
    main()
