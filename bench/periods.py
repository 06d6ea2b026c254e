"""Reports by calendar periods over 2 million orders, their export as CSV, and the refresh of a rollup with a join."""

import csv
import statistics
import subprocess
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import answers
import engines
import periods_data
from common import CACHE, HERE, ROUNDS, SCALE, best, choose_parts, load, seconds
from dataset import Dataset
from made import generated
from postgres import BIN

ROWS = int(2_000_000 * SCALE)
EXPORTED = "SELECT id, ordered_at, due_on, store, channel, amount FROM orders"
ROLLUP = """SELECT date_trunc('day', ordered_at) AS day, region, count(*) AS orders, sum(amount) AS revenue
FROM orders JOIN stores USING (store) GROUP BY 1, 2"""
CHANGED_ROWS = 1000


def measure_queries(dataset: Dataset) -> None:
    engines.judge_totals(engines.run(dataset, ["duckdb"], first_runs=True), {"duckdb": 0.8})


def read_export(path: Path) -> list[list[str]]:
    with path.open(newline="") as file:
        return sorted(csv.reader(file))


def measure_export(dataset: Dataset) -> None:
    """psql writes our rows to a file, and DuckDB writes its own."""
    files = [CACHE / f"export-{name}.csv" for name in ("sightline", "duckdb")]
    with ExitStack() as running:
        peer = engines.start_peer("duckdb", dataset)
        running.callback(peer.stop)
        ours = engines.Sightline(engines.Sightline.load_directory(dataset))
        running.callback(ours.stop)
        url = f"postgresql://sightline@{ours.server.host}:{ours.server.port}/sightline"
        command = [
            str(BIN / "psql"),
            "-Xq",
            url,
            "-o",
            str(files[0]),
            "-c",
            f"COPY ({EXPORTED}) TO STDOUT (FORMAT csv)",
        ]
        ratios = []
        for _ in range(ROUNDS):
            own = best(partial(subprocess.run, command, check=True))
            theirs = peer.best(f"COPY ({EXPORTED}) TO '{files[1]}' (HEADER false)")
            print(f"{own:.3f} s to {theirs:.3f} s; {load()}", flush=True)
            ratios.append(own / theirs)
    if read_export(files[0]) != read_export(files[1]):
        raise SystemExit("bench: the exports differ")
    for file in files:
        file.unlink()
    engines.verdict("export as CSV to DuckDB", statistics.median(ratios), 0.8)


def measure_rollup(dataset: Dataset) -> None:
    ours = engines.Sightline(engines.Sightline.load_directory(dataset))
    try:
        stores = f"SELECT n AS store, 'region ' || n % 12 AS region FROM generate_series(0, {periods_data.STORES}) n"
        ours.execute(f"CREATE TABLE stores AS {stores};\nALTER TABLE stores ADD PRIMARY KEY (store)")
        ours.execute(f"CREATE MATERIALIZED VIEW daily AS {ROLLUP}")
        ratios = []
        for _ in range(ROUNDS):
            ours.execute(f"INSERT INTO orders SELECT * FROM orders ORDER BY ordered_at DESC LIMIT {CHANGED_ROWS}")
            refresh, full = seconds(partial(ours.execute, "REFRESH MATERIALIZED VIEW daily")), ours.best(ROLLUP)
            if not answers.equal(ours.rows("TABLE daily"), ours.rows(ROLLUP)):
                raise SystemExit("bench: the view differs from its query")
            print(f"{refresh:.3f} s to {full:.3f} s; {load()}", flush=True)
            ratios.append(refresh / full)
    finally:
        ours.stop()
    engines.verdict("refresh of a rollup to its query", statistics.median(ratios), 0.05)


def main() -> None:
    parts = choose_parts({"queries": measure_queries, "export": measure_export, "rollup": measure_rollup})
    file = generated(CACHE / f"periods-{SCALE:g}" / f"orders-{ROWS}.parquet", HERE / "periods_data.py")
    dataset = Dataset("periods", periods_data.CREATE, {"orders": file}, answers.read(HERE / "periods/queries.sql", {}))
    for measure in parts:
        measure(dataset)


if __name__ == "__main__":
    main()
