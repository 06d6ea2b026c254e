"""Windows, sorts and costly aggregates over 10 million sales, beside DuckDB's own table. All answers are compared."""

import analyst_data
import answers
import engines
from common import CACHE, HERE, SCALE
from dataset import Dataset
from made import generated

ROWS = int(10_000_000 * SCALE)


def generate_dataset() -> Dataset:
    file = generated(CACHE / f"analyst-{SCALE:g}" / f"sales-{ROWS}.parquet", HERE / "analyst_data.py")
    queries = answers.read(HERE / "analyst/queries.sql", {"half": ROWS // 2})
    return Dataset("analyst", analyst_data.CREATE, {"sales": file}, queries)


def main() -> None:
    ratios = engines.run(generate_dataset(), ["duckdb"], first_runs=True)
    engines.verdict("total to DuckDB", ratios["total"]["duckdb"], 0.8)


if __name__ == "__main__":
    main()
