"""Tables that change: rows of an order book with a primary key, upserted, deleted and updated by key, beside a PostgreSQL 15 of
its own that syncs each commit as we do, and DuckDB's own table in a file. After each change all three must hold the same rows.
Then the same scans as before the deletes, while a tenth of the rows is deleted."""

import datetime
import statistics

import numpy as np
import pyarrow as pa

import made
from common import CACHE, MEMORY_GIB, SCALE, THREADS, best, copy_in, load, peak_rss_mib, seconds
from engines import Peer, Sightline, csv, duckdb_rows, verdict
from ingest import SETTINGS
from postgres import Postgres

ROWS = int(10_000_000 * SCALE)
CHANGES = ROWS // 10
ROUNDS = 3
FOLDER = CACHE / "dml"
COLUMNS = """id bigint PRIMARY KEY, customer integer NOT NULL, status text NOT NULL, quantity integer NOT NULL,
    price double precision NOT NULL, discount double precision NOT NULL, ordered date NOT NULL, note text"""
SCHEMA = pa.schema([("id", pa.int64()), ("customer", pa.int32()), ("status", pa.string()), ("quantity", pa.int32()),
                    ("price", pa.float64()), ("discount", pa.float64()), ("ordered", pa.date32()), ("note", pa.string())])
STATUSES = ["open", "paid", "shipped", "returned", "lost"]
FIRST = (datetime.date(2024, 1, 1) - datetime.date(1970, 1, 1)).days

UPSERT = """INSERT INTO orders SELECT * FROM changes ON CONFLICT (id) DO UPDATE SET status = excluded.status,
    quantity = excluded.quantity, price = excluded.price, discount = excluded.discount, ordered = excluded.ordered, note = excluded.note"""
UPDATE = "UPDATE orders SET quantity = changes.quantity + 1, status = 'paid' FROM changes WHERE orders.id = changes.id"
# One row in twenty, spread like a hash of its key.
DELETE = "DELETE FROM orders WHERE id * 2654435761 % 1000 BETWEEN {0} AND {0} + 49"
STATE = "SELECT count(*), sum(id), sum(quantity), round(sum(price)::numeric, 0), count(DISTINCT status) FROM orders"

SCANS = [
    "SELECT status, sum(quantity), sum(price), sum(price * (1 - discount)), avg(quantity), avg(price), count(*) FROM orders WHERE ordered <= DATE '2025-12-01' GROUP BY status ORDER BY status",
    "SELECT sum(price * discount) FROM orders WHERE ordered >= DATE '2024-06-01' AND ordered < DATE '2025-06-01' AND discount BETWEEN 0.03 AND 0.07 AND quantity < 24",
    "SELECT customer, sum(price * (1 - discount)) AS revenue FROM orders WHERE status <> 'returned' GROUP BY customer ORDER BY revenue DESC, customer LIMIT 10",
    "SELECT date_trunc('month', ordered) AS month, count(*), max(price) FROM orders WHERE note LIKE '%ba%' GROUP BY month ORDER BY month",
]


def rows_of(ids, salt):
    """Orders with these keys; `salt` tells one version of a row from another."""
    h = lambda n: made.mix(ids, salt * 10 + n)
    words = made.words(made.LATIN, 20_000, 4, 7)
    return pa.table({
        "id": ids,
        "customer": (h(0) % np.uint64(max(1, ROWS // 50))).astype(np.int32),
        "status": made.take(STATUSES, (h(1) % np.uint64(5)).astype(np.int64)),
        "quantity": (1 + h(2) % np.uint64(50)).astype(np.int32),
        "price": np.round(made.unit(h(3)) * 1000, 2),
        "discount": (h(4) % np.uint64(11)).astype(np.float64) / 100,
        "ordered": pa.array((FIRST + (h(5) % np.uint64(730)).astype(np.int64)).astype(np.int32), pa.date32()),
        "note": made.take(words, (h(6) % np.uint64(20_000)).astype(np.int64)),
    }, schema=SCHEMA)


def files():
    """The rows, and for each round as many changes as a tenth of them: four in five of keys that are there."""
    base = FOLDER / f"orders-{ROWS}.parquet"
    changes = [FOLDER / f"changes-{ROWS}-{number}.parquet" for number in range(ROUNDS)]
    FOLDER.mkdir(parents=True, exist_ok=True)
    if not base.exists():
        chunks = (rows_of(np.arange(start, min(ROWS, start + made.CHUNK_ROWS)), 0) for start in range(0, ROWS, made.CHUNK_ROWS))
        made.write(base, SCHEMA, chunks)
    for number, file in enumerate(changes):
        if not file.exists():
            known = np.random.default_rng(number).choice(ROWS, CHANGES * 4 // 5, replace=False)
            new = ROWS + number * CHANGES + np.arange(CHANGES - len(known))
            made.write(file, SCHEMA, [rows_of(np.concatenate([known, new]).astype(np.int64), number + 1)])
    return base, changes


class Wire:
    """A server over the wire."""

    def __init__(self, name, server):
        self.name, self.server, self.connection = name, server, server.connect()

    def execute(self, sql):
        self.connection.execute(sql)

    def rows(self, sql):
        return self.connection.execute(sql).fetchall()

    def load(self, table, file):
        copy_in(self.connection, f"COPY {table} FROM STDIN (FORMAT csv)", csv(file, 0, ROWS))


class Embedded(Wire):
    """DuckDB, in a process of its own."""

    def __init__(self):
        self.name = "duckdb"
        FOLDER.mkdir(parents=True, exist_ok=True)
        self.peer = Peer("duckdb", lambda: duckdb_rows({}, FOLDER / "orders.duckdb"))

    def execute(self, sql):
        self.peer.rows(sql)

    def rows(self, sql):
        return self.peer.rows(sql)

    def load(self, table, file):
        self.execute(f"INSERT INTO {table} SELECT * FROM '{file}'")


def same(engines, what):
    """All engines hold the same rows."""
    states = {e.name: [str(v) for v in e.rows(STATE)[0]] for e in engines}
    if len({tuple(s) for s in states.values()}) > 1:
        raise SystemExit(f"bench: after {what} the tables differ: {states}")


def change(engines, what, sql, rows, number=0):
    """Runs a statement on all engines; answers the rate of each, rows a second."""
    rates = {}
    for engine in engines[number % len(engines):] + engines[:number % len(engines)]:
        rates[engine.name] = rows / seconds(lambda: engine.execute(sql))
    same(engines, what)
    print(f"{what}: " + ", ".join(f"{e.name} {rates[e.name] / 1000:.0f} krows/s" for e in engines) + f"; {load()}", flush=True)
    return rates


def scans(engines):
    """The best time of each scan, by engine."""
    return {e.name: [best(lambda: e.rows(sql)) for sql in SCANS] for e in engines}


def main():
    print(f"dml: {ROWS} rows, {CHANGES} changes, {THREADS} threads, {MEMORY_GIB} GiB; {load()}", flush=True)
    duckdb = Embedded()
    base, changed = files()
    # Compaction goes on beside it, as it does in life.
    ours = Sightline()
    with Postgres(**SETTINGS, autovacuum="on") as postgres:
        engines = [Wire("sightline", ours.server), Wire("postgres", postgres), duckdb]
        try:
            measure(engines, base, changed)
            print(f"peak RSS: sightline {peak_rss_mib(ours.pid)} MiB; {load()}")
        finally:
            ours.stop()
            duckdb.peer.stop()
            (FOLDER / "orders.duckdb").unlink(missing_ok=True)


def measure(engines, base, changed):
    for engine in engines:
        engine.execute(f"CREATE TABLE orders ({COLUMNS})")
        engine.execute(f"CREATE TABLE changes ({COLUMNS})")
        took = seconds(lambda: engine.load("orders", base))
        print(f"{engine.name}: {ROWS} rows loaded, {ROWS / took / 1000:.0f} krows/s; {load()}", flush=True)
    same(engines, "the load")
    ratios = {"upsert": [], "update": []}
    for number, file in enumerate(changed):
        for engine in engines:
            engine.execute("TRUNCATE changes")
            engine.load("changes", file)
        for what, sql in [("upsert", UPSERT), ("update", UPDATE)]:
            rates = change(engines, f"{what} of {CHANGES} rows by key", sql, CHANGES, number)
            ratios[what].append(rates["sightline"] / rates["postgres"])
    before = scans(engines)
    for start in (0, 500):
        change(engines, "delete of one row in twenty", DELETE.format(start), engines[0].rows("SELECT count(*) FROM orders")[0][0] / 20)
    after = scans(engines)
    for name in before:
        print(f"{name}: scans before {sum(before[name]) * 1000:.0f} ms, with a tenth deleted {sum(after[name]) * 1000:.0f} ms, "
              + ", ".join(f"{a / b:.2f}" for a, b in zip(after[name], before[name])) + f"; {load()}", flush=True)
    verdict("upsert, rows/s to PostgreSQL", statistics.median(ratios["upsert"]), 1.0, at_least=True)
    print(f"update by key, rows/s to PostgreSQL: {statistics.median(ratios['update']):.2f}")
    verdict("scans with a tenth deleted, to those before", sum(after["sightline"]) / sum(before["sightline"]), 1.25)


if __name__ == "__main__":
    main()
