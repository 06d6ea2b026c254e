"""E-commerce events, 50 million rows, and 12 questions about them: Sightline over the wire beside DataFusion on the same rows
as plain Parquet and DuckDB's own table, both in process. All answers are compared with DuckDB's."""

import os

import answers
import engines
import events_data
from common import CACHE, HERE, MEMORY_GIB, SCALE, THREADS, load
from made import generated

ROWS = int(50_000_000 * SCALE)
FILE = CACHE / "events" / f"events-{ROWS}.parquet"


def main():
    print(f"events: {ROWS} rows, {THREADS} threads, {MEMORY_GIB} GiB each, {os.cpu_count()} cores; {load()}", flush=True)
    generated(FILE, "events_data.py")
    queries = answers.read(HERE / "events/queries.sql", {"last": events_data.LAST})
    engines.run(events_data.CREATE, {"events": FILE}, queries, CACHE / "events" / "events.duckdb")


if __name__ == "__main__":
    main()
