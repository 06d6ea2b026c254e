"""The queries of an application over a million events, by 16 clients, beside PostgreSQL 15 with the same indexes.

Each query is asked of a flushed table, and again after a hundredth of the rows has been updated. Sides alternate,
and the median of the rounds' ratios counts. After a warm-up, a sample of the answers is compared."""

import random
import statistics
import time
from dataclasses import dataclass
from typing import Any

import answers
from common import CACHE, CLIENT_COUNTS, ROUNDS, SCALE, WITHOUT, Server, copy_in, load
from dashboard import rate
from engines import chosen, verdict
from postgres import Postgres

ROWS = int(1_000_000 * SCALE)
USERS = max(ROWS // 100, 10)
# The events keep their density, so that an hour has about 1,400 of them at any scale.
MINUTES = max(ROWS * 2592 // 60_000, 120)
CLIENTS = (CLIENT_COUNTS or [16])[-1]
SAMPLES = 20
SECONDS = 2
BUILD_SECONDS_MAX = 30
WARM_UP_SECONDS = 1 if SCALE <= 1 else 4

SCHEMA = """CREATE TABLE events (id bigint NOT NULL, at timestamp NOT NULL, user_id integer NOT NULL,
    product_id integer, kind text, price float8);
CREATE TABLE products (id integer PRIMARY KEY, name text, category text);
CREATE INDEX ON events (user_id, at);
CREATE INDEX ON events (at)"""
FILL = f"""INSERT INTO events SELECT i, timestamp '2026-06-01' + i * interval '2592 ms',
    i * i % 1000000007 * 48271 % 2147483647 % {USERS}, i * 104729 % 500,
    (ARRAY['view', 'view', 'view', 'click', 'click', 'cart', 'purchase'])[1 + i * 31 % 7], i * 37 % 10000 / 4.0::float8
FROM generate_series(0, {ROWS - 1}::bigint) AS i;
INSERT INTO products SELECT i, 'product ' || i, 'category ' || i % 12 FROM generate_series(0, 499) AS i"""
PROTECT = """CREATE ROLE bound LOGIN; GRANT SELECT ON events TO bound; ALTER ROLE bound SET app.hidden = 'click';
ALTER TABLE events ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON events USING (kind <> current_setting('app.hidden'))"""
CHANGE = "UPDATE events SET price = price + 1 WHERE id % 100 = 7"

START = "timestamp '2026-06-01' + :minute * interval '1 minute'"
HOUR = f"at >= {START} AND at < {START} + interval '1 hour'"
SERIES = f"generate_series({START}, {START} + interval '59 minutes', interval '1 minute') AS m"
LAST = "SELECT * FROM events WHERE user_id = :user ORDER BY at DESC LIMIT 20"


@dataclass(frozen=True)
class Query:
    name: str
    sql: str
    # The most that our time may be of PostgreSQL's.
    limit: float = 1.0
    role: str = "sightline"


QUERIES = [
    Query("last 20 events of a user", LAST),
    Query("the same under a row policy", LAST, role="bound"),
    Query(
        "totals of a user since a time",
        f"SELECT count(*), sum(price) FROM events WHERE user_id = :user AND at > {START}",
    ),
    Query(
        "last 20 events with their products",
        """SELECT at, name FROM events JOIN products p ON p.id = product_id WHERE user_id = :user
        ORDER BY at DESC LIMIT 20""",
    ),
    Query(
        "an hour joined to 500 products",
        f"""SELECT category, count(*), sum(price) FROM events JOIN products p ON p.id = product_id WHERE {HOUR}
        GROUP BY 1 ORDER BY 1""",
        0.5,
    ),
    Query(
        "a series outer-joined to an hour",
        f"""SELECT m, count(id), sum(price) FROM {SERIES} LEFT JOIN events ON date_trunc('minute', at) = m AND {HOUR}
        GROUP BY m ORDER BY m""",
        0.7,
    ),
    Query(
        "a series outer-joined to its groups",
        f"""SELECT m, coalesce(n, 0) FROM {SERIES} LEFT JOIN (SELECT date_trunc('minute', at) AS slot, count(*) AS n
        FROM events WHERE {HOUR} GROUP BY 1) AS counted ON slot = m ORDER BY m""",
        0.7,
    ),
    Query(
        "a series outer-joined by a range",
        f"""SELECT m, count(id), sum(price) FROM {SERIES} LEFT JOIN events ON at >= m AND at < m + interval '1 minute'
        GROUP BY m ORDER BY m""",
        0.7,
    ),
]


def fill(postgres: Any, ours: Any) -> None:
    """PostgreSQL computes the rows, and we take them by COPY."""
    with postgres.connect() as there, ours.connect() as here:
        for connection in (there, here):
            connection.execute(SCHEMA)
            connection.execute(PROTECT)
        there.execute(FILL)
        for table in ("events", "products"):
            with (
                there.cursor().copy(f"COPY {table} TO STDOUT") as source,
                here.cursor().copy(f"COPY {table} FROM STDIN") as target,
            ):
                for piece in source:
                    target.write(piece)
        there.execute("VACUUM ANALYZE")
        here.execute("OPTIMIZE TABLE events, products")


def measure_load(postgres: Any, ours: Any) -> None:
    """What the indexes add to a COPY, and how long the first query waits until it has one."""
    with postgres.connect() as there, there.cursor().copy("COPY events TO STDOUT") as source:
        text = b"".join(source)
    pieces = [text[start : start + (1 << 20)] for start in range(0, len(text), 1 << 20)]
    times: dict[str, list[float]] = {"": [], "INCLUDING INDEXES": []}
    with ours.connect() as here:
        for _ in range(3 * ROUNDS):
            for option, taken in times.items():
                here.execute(f"CREATE TABLE loaded (LIKE events {option})")
                taken.append(copy_in(here, "COPY loaded FROM STDIN", pieces))
                here.execute("DROP TABLE loaded")
        start = time.perf_counter()
        explain = "EXPLAIN (ANALYZE, VERBOSE) SELECT at FROM events WHERE user_id = 1"
        while (
            "index_rows=" not in str(here.execute(explain).fetchall())
            and time.perf_counter() < start + BUILD_SECONDS_MAX
        ):
            pass
        built = time.perf_counter() - start
    plain, indexed = (statistics.median(taken) for taken in times.values())
    print(f"COPY: {plain:.2f} s, with both indexes {indexed:.2f} s, ratio {indexed / plain:.2f}; {load()}")
    print(f"the first search by an index came {built:.2f} s after the first query", flush=True)


def compare(postgres: Any, ours: Any, query: Query) -> None:
    chance = random.Random(query.name)
    with postgres.connect(user=query.role) as there, ours.connect(user=query.role) as here:
        for _ in range(SAMPLES):
            sql = query.sql.replace(":user", str(chance.randrange(USERS)))
            sql = sql.replace(":minute", str(chance.randrange(MINUTES - 60)))
            if not answers.equal(here.execute(sql).fetchall(), there.execute(sql).fetchall()):
                raise SystemExit(f"bench: the answers differ: {sql}")


def measure(postgres: Any, ours: Any, query: Query, state: str) -> dict[str, float]:
    """For each protocol, our time for a query divided by PostgreSQL's."""
    script = CACHE / "application.sql"
    script.write_text(f"\\set user random(0, {USERS - 1})\n\\set minute random(0, {MINUTES - 61})\n{query.sql};\n")
    for side in (postgres, ours):
        rate(side, script, CLIENTS, "simple", query.role, WARM_UP_SECONDS)
    compare(postgres, ours, query)
    ratios = {}
    for mode in ("simple", "prepared"):
        rounds = [
            [rate(side, script, CLIENTS, mode, query.role, SECONDS) for side in (postgres, ours)] for _ in range(ROUNDS)
        ]
        ratios[mode] = statistics.median(theirs / mine for theirs, mine in rounds)
        theirs, mine = (statistics.median(side) for side in zip(*rounds, strict=True))
        rates = f"sightline {mine:6.0f} /s, postgresql {theirs:6.0f} /s"
        print(f"{query.name:36} {state:8} {mode:8} {rates}, ratio {ratios[mode]:.2f}; {load()}", flush=True)
    return ratios


def main() -> None:
    queries = list(chosen(dict(enumerate(QUERIES, 1))).values())
    with Postgres() as postgres, Server() as ours:
        fill(postgres, ours)
        if "load" not in WITHOUT:
            measure_load(postgres, ours)
        states = [[measure(postgres, ours, query, "flushed") for query in queries]]
        if "changed" not in WITHOUT:
            with postgres.connect() as there, ours.connect() as here:
                here.execute(CHANGE)
                there.execute(CHANGE)
                there.execute("VACUUM ANALYZE")
            states.append([measure(postgres, ours, query, "changed") for query in queries])
    for query, *results in zip(queries, *states, strict=True):
        for mode in results[0]:
            verdict(f"of {query.name} to PostgreSQL, {mode}", max(ratios[mode] for ratios in results), query.limit)


if __name__ == "__main__":
    main()
