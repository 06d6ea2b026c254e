"""Time series: a day of CPU metrics from 1,000 hosts, beside DuckDB's own table. All answers are compared.

Also the accuracy of forecasts and of anomaly detection.
"""

import answers
import engines
import series_accuracy
import series_data
from common import CACHE, HERE, SCALE, choose_parts
from dataset import Dataset
from made import generated

HOSTS = max(8, int(1000 * SCALE))


def generate_dataset() -> Dataset:
    rows = HOSTS * series_data.POINTS
    file = generated(CACHE / f"series-{SCALE:g}" / f"cpu-{rows}.parquet", HERE / "series_data.py")
    values = {
        f"{aggregate}_{count}": ", ".join(f"{aggregate}({metric})" for metric in series_data.METRICS[:count])
        for aggregate in ("avg", "max")
        for count in (5, 10)
    }
    values["hosts"] = ", ".join(f"'host_{n * HOSTS // 8}'" for n in range(8))
    return Dataset("series", series_data.CREATE, {"cpu": file}, answers.read(HERE / "series/queries.sql", values))


def time_queries() -> None:
    ratios = engines.run(generate_dataset(), ["duckdb"])
    engines.verdict("total to DuckDB", ratios["total"]["duckdb"], 0.8)


def main() -> None:
    parts = {
        "queries": time_queries,
        "forecasts": series_accuracy.score_forecasts,
        "anomalies": series_accuracy.score_anomalies,
    }
    for part in choose_parts(parts):
        part()


if __name__ == "__main__":
    main()
