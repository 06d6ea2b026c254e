"""Funnels over 100 million events of a million users, beside chDB's own table. All answers are compared."""

import contextlib
import json
from collections.abc import Callable
from importlib.metadata import version
from pathlib import Path
from typing import Any

import clickhouse
import engines
import funnel_data
from answers import Query
from common import CACHE, HERE, MEMORY_GIB, SCALE, THREADS, load, peak_rss_mib
from dataset import Dataset
from made import generated

ROWS = int(100_000_000 * SCALE)
# The first skips a quarter of the rows, and the second none.
CALLS = [
    "windowFunnel(86400)(at, kind = 'view', kind = 'cart', kind = 'buy')",
    "windowFunnel(604800)(at, kind = 'view', kind = 'click', kind = 'cart', kind = 'buy', kind = 'rate')",
]


def generate_dataset() -> Dataset:
    file = generated(CACHE / f"funnel-{SCALE:g}" / f"events-{ROWS}.parquet", HERE / "funnel_data.py")
    levels = "SELECT level, count(*) FROM (SELECT {} AS level FROM events GROUP BY user_id) AS users GROUP BY level"
    queries = {number: Query(number, levels.format(call)) for number, call in enumerate(CALLS, 1)}
    return Dataset("funnel", funnel_data.CREATE, {"events": file}, queries)


def load_events(folder: Path, file: Path) -> None:
    columns = "user_id Int64, at DateTime('UTC'), kind LowCardinality(String)"
    session = clickhouse.open_session(folder)
    session.query("CREATE DATABASE shop")
    session.query(f"CREATE TABLE shop.events ({columns}) ENGINE = MergeTree ORDER BY at")
    session.query(f"INSERT INTO shop.events SELECT * FROM file('{file}') SETTINGS max_memory_usage = 0")
    session.query("OPTIMIZE TABLE shop.events FINAL SETTINGS max_memory_usage = 0")
    session.close()


def open_chdb(dataset: Dataset) -> Callable[[str], list[list[Any]]]:
    folder = dataset.load_copy(f"chdb-{version('chdb')}", lambda empty: load_events(empty, dataset.tables["events"]))
    session = clickhouse.open_session(folder)
    session.query("USE shop")
    return lambda sql: [json.loads(line) for line in session.query(sql, "JSONCompactEachRow").bytes().splitlines()]


def main() -> None:
    dataset = generate_dataset()
    queries = engines.chosen(dataset.queries)
    print(f"funnel: {ROWS:,} events, {THREADS} threads, {MEMORY_GIB} GiB each; {load()}", flush=True)
    with contextlib.ExitStack() as running:
        # The peer is forked before pyarrow has threads here.
        peer = engines.Peer("chdb", lambda: open_chdb(dataset))
        running.callback(peer.stop)
        ours = engines.Sightline(engines.Sightline.load_directory(dataset))
        running.callback(ours.stop)
        for number, query in queries.items():
            levels, expected = (sorted(map(tuple, engine.rows(query.text))) for engine in (ours, peer))
            if levels != expected:
                raise SystemExit(f"bench: q{number} gives {levels}, and chDB {expected}")
            print(f"q{number}: both count these users by level: {levels}", flush=True)
        ratios = engines.report([ours, peer], engines.measure([ours, peer], queries))
        engines.verdict("worst funnel to chDB", ratios["worst"]["chdb"], 1.0)
        engines.verdict(f"peak memory to {MEMORY_GIB} GiB", peak_rss_mib(ours.pid) / (MEMORY_GIB << 10), 1.0)


if __name__ == "__main__":
    main()
