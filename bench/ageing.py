"""A table that ages: what a one-row INSERT waits while OPTIMIZE TABLE runs, and what scans cost after deletes and after it."""

import statistics
import threading
import time

from common import SCALE, Server, best, load, peak_rss_mib

BATCHES = 40
COLUMNS = "id bigint, sensor integer, value double precision, at timestamptz, note text"
FILL = """INSERT INTO old SELECT i, i %% 1000, i / 7.0, '2026-01-01 00:00Z'::timestamptz + i * interval '1 second',
    'a note of row ' || i FROM generate_series(%s::bigint, %s::bigint) i"""
SCANS = ["SELECT count(*) FROM old WHERE value > 1000", "SELECT sensor, sum(value) FROM old GROUP BY sensor"]
SECONDS = 10


def latencies(server, ended):
    """Inserts rows one by one until it has ended; answers the milliseconds of each."""
    took = []
    with server.connect() as connection:
        cursor = connection.cursor()
        while not ended():
            start = time.perf_counter()
            cursor.execute("INSERT INTO fresh VALUES (1, 2, 3.5, now(), 'a short note')")
            took.append((time.perf_counter() - start) * 1000)
    return took


def percentile(took, share):
    return sorted(took)[int(len(took) * share)]


def tell(name, took):
    figures = ", ".join(f"p{share * 100:g} {percentile(took, share):.2f} ms" for share in (0.5, 0.99, 0.999))
    print(f"INSERT {name}: {len(took)} rows, {figures}; {load()}", flush=True)


def scans(cursor):
    return [best(lambda: cursor.execute(sql).fetchall(), 5) * 1000 for sql in SCANS]


def main():
    rows = int(200_000 * SCALE)
    with Server(FLUSH_BYTES="16MiB") as server, server.connect() as connection:
        cursor = connection.cursor()
        for table in ("old", "fresh"):
            cursor.execute(f"CREATE TABLE {table} ({COLUMNS})")
        for batch in range(BATCHES):
            cursor.execute(FILL, (batch * rows, (batch + 1) * rows - 1))
        print(f"ageing: {rows * BATCHES} rows; {load()}", flush=True)
        whole = scans(cursor)
        cursor.execute("DELETE FROM old WHERE id * 2654435761 % 100 < 4")
        deleted = scans(cursor)
        until = time.monotonic() + SECONDS
        alone = latencies(server, lambda: time.monotonic() > until)
        tell("alone", alone)
        start = time.perf_counter()
        optimize = threading.Thread(target=lambda: server.connect().execute("OPTIMIZE TABLE old"))
        optimize.start()
        beside = latencies(server, lambda: not optimize.is_alive())
        print(f"OPTIMIZE TABLE took {time.perf_counter() - start:.1f} s")
        tell("beside OPTIMIZE TABLE", beside)
        optimized = scans(cursor)
        for sql, *took in zip(SCANS, whole, deleted, optimized):
            print(f"{took[0]:.1f} ms whole, {took[1]:.1f} with 4 % deleted, {took[2]:.1f} after OPTIMIZE: {sql}")
        print(f"peak RSS: {peak_rss_mib(server.process.pid)} MiB")
        worse = statistics.mean(b / a for a, b in zip(whole, deleted))
        print(f"scans after the deletes take {worse:.2f} times as long")
        print(f"goal: p99 at most 3.0 times; it is {percentile(beside, 0.99) / percentile(alone, 0.99):.2f}")


if __name__ == "__main__":
    main()
