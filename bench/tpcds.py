"""TPC-DS: Sightline over the wire beside DuckDB's own tables. All 99 answers are compared with DuckDB's."""

import engines
import tpcds_data
from dataset import Dataset


def generate_dataset() -> Dataset:
    tpcds_data.generate()
    return Dataset("tpcds", tpcds_data.SCHEMA.read_text(), tpcds_data.find_tables(), tpcds_data.read_queries())


def main() -> None:
    ratios = engines.run(generate_dataset(), ["duckdb"], first_runs=True)
    engines.verdict("total to DuckDB", ratios["total"]["duckdb"], 0.8)
    engines.verdict("geometric mean to DuckDB", ratios["geomean"]["duckdb"], 1.2)
    engines.verdict("worst query to DuckDB", ratios["worst"]["duckdb"], 2)
    if "first" in ratios:
        engines.verdict("total of first runs to DuckDB", ratios["first"]["duckdb"], 1.2)


if __name__ == "__main__":
    main()
