"""OPTIMIZE TABLE beside the time of loading the rows: web hits that arrive in the order of their CLUSTER BY key, and
metrics that arrive in time order and are clustered by host.

The client converts the rows to CSV on the same cores, which lengthens the load. The server's CPU time is therefore
compared as well, and the worse ratio counts."""

import time
from collections.abc import Callable
from pathlib import Path

import duckdb  # type: ignore[import-not-found]
import engines
import series
import series_data
import web
import web_data
from common import choose_parts, load

HITS_CHECKSUM = "SELECT count(*), sum(watch_id), sum(length(url)), sum(goal_id), max(event_time) FROM hits"
CPU_CHECKSUM = "SELECT count(*), count(DISTINCT hostname), sum(usage_user), sum(length(rack)), max(time) FROM cpu"


def measure(engine: engines.Sightline, what: str, action: Callable[[], object]) -> tuple[float, float]:
    """Returns the elapsed seconds and the server's CPU seconds."""
    start, cpu_start = time.perf_counter(), engine.server.cpu_seconds()
    action()
    elapsed, cpu = time.perf_counter() - start, engine.server.cpu_seconds() - cpu_start
    print(f"{what}: {elapsed:.1f} s, server CPU {cpu:.1f} s; {load()}", flush=True)
    engine.tell_tiers()
    return elapsed, cpu


def compare_with_load(what: str, create: str, table: str, file: Path, checksum: str) -> None:
    engine = engines.Sightline()
    try:
        engine.execute(create)
        loading = measure(engine, "load", lambda: engine.load_parquet(table, file))
        optimizing = measure(engine, "OPTIMIZE", lambda: engine.execute(f"OPTIMIZE TABLE {table}"))
        found = engine.rows(checksum)
        [(merges, parts)] = engine.rows("SELECT count(*), coalesce(sum(parts_in), 0) FROM sys.maintenance")
    finally:
        engine.stop()
    if found != (expected := duckdb.execute(checksum.replace(f"FROM {table}", f"FROM '{file}'")).fetchall()):
        raise SystemExit(f"bench: OPTIMIZE changed the rows: {found}, expected {expected}")
    print(f"{merges} merges read {parts} parts")
    engines.verdict(
        f"of OPTIMIZE to the load, {what}", max(optimizing[0] / loading[0], optimizing[1] / loading[1]), 1.0
    )


def measure_key_order() -> None:
    create = web_data.CREATE.replace(";", f" CLUSTER BY ({web_data.SORT_KEY});")
    compare_with_load("rows in key order", create, "hits", web.generate_dataset().tables["hits"], HITS_CHECKSUM)


def measure_time_order() -> None:
    by_host = series.generate_dataset().tables["cpu"]
    by_time = by_host.with_suffix(".by-time.parquet")
    if not by_time.exists():
        duckdb.execute(f"COPY (SELECT * FROM '{by_host}' ORDER BY time) TO '{by_time}'")
    compare_with_load("rows in time order", series_data.CREATE, "cpu", by_time, CPU_CHECKSUM)


def main() -> None:
    for part in choose_parts({"key": measure_key_order, "time": measure_time_order}):
        part()


if __name__ == "__main__":
    main()
