"""Two nodes with one core each, beside one node with one core. All have their parts in a bucket.

`./dev bench fragments [PART…]` runs these parts, by default `groups`:

groups, web, series, tpch, funnel  the queries of that benchmark
small   queries that read a few rows of a large table
load    TPC-H's lineitem from the bucket, as CSV and as Parquet
memory  a join that is too large for 1 GiB: on one node, beside DuckDB, and on four without temporary files

The second node is a compute node. Every node has one thread and is pinned to a core.
The client and the S3 server are not pinned."""

import importlib
import os
import shutil
import statistics
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from tempfile import TemporaryDirectory
from typing import Any

import duckdb  # type: ignore[import-not-found]
import engines
import psycopg  # type: ignore[import-not-found]
import tpch
from bucket import Bucket
from cluster import KEY, Cluster, Node, find_free_port, wait_for
from common import CACHE, HERE, MEMORY_GIB, ROUNDS, SCALE, Server, load, peak_rss_mib, seconds

CORES = sorted(os.sched_getaffinity(0))
QUERIES_LIMIT, LOAD_LIMIT, SMALL_LIMIT = 0.65, 0.6, 1.0
SMALL_ROWS, SMALL_REPEATS = int(10_000_000 * SCALE), 1000
# No text is sent twice, so that no plan is reused. `i` is below 1,000.
SMALL_QUERIES = {
    "a row by its key": "SELECT * FROM events WHERE id = {i} * 997",
    "groups of 10,000 rows": "SELECT shop, sum(price) FROM events WHERE id BETWEEN {i} AND {i} + 9999 GROUP BY 1",
    "a join of 10,000 rows": """SELECT city, count(*) FROM events JOIN shops USING (shop)
        WHERE id BETWEEN {i} AND {i} + 9999 GROUP BY 1""",
    "the last rows": "SELECT * FROM events ORDER BY id DESC LIMIT 10 + {i} % 2",
    "a small table": "SELECT count(*) + {i} FROM shops WHERE city <> ''",
}
JOINED_ROWS = int(16_000_000 * SCALE)


class Client(engines.Sightline):
    """A connection to a server that belongs to the caller."""

    def __init__(self, name: str, server: Any) -> None:
        self.name = name
        self.attach(server)


@contextmanager
def run_compute_node(number: int, home: Node, settings: dict[str, str]) -> Iterator[subprocess.Popen[bytes]]:
    data = CACHE / f"compute-{number}-data"
    peer = {"SECRET_KEY_FILE": str(KEY), "PEER_LISTEN": f"127.0.0.2:{find_free_port('127.0.0.2')}", "JOIN": home.peer}
    environment = os.environ | {f"SIGHTLINE_{name}": value for name, value in (settings | peer).items()}
    command = ["taskset", "--cpu-list", str(CORES[number % len(CORES)]), os.environ["SIGHTLINE_BINARY"], "serve"]
    command += ["--compute", "--data-dir", str(data), "--http-listen", "127.0.0.1:0"]
    shutil.rmtree(data, ignore_errors=True)
    with (CACHE / f"compute-{number}.log").open("wb") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log, env=environment)
    try:
        yield process
    finally:
        process.kill()
        process.wait()
        shutil.rmtree(data, ignore_errors=True)


@contextmanager
def run_sides(bucket: Bucket, nodes: int = 2, memory_gib: int = MEMORY_GIB) -> Iterator[tuple[Client, Client]]:
    """A server without peers, and a cluster of one member with compute nodes."""
    limits = {"THREADS": "1", "MEMORY_LIMIT": f"{memory_gib}GiB"}
    alone, shared = (bucket.list_settings(prefix) | limits for prefix in ("alone", "shared"))
    with Cluster() as running:
        single = running.enter_context(Server(core=CORES[0], **alone))
        home = running.enter_context(Node(1, None, core=CORES[0], **shared))
        for number in range(1, nodes):
            running.enter_context(run_compute_node(number, home, shared))
        wait_for(home, f"SELECT count(*) = {nodes} FROM sys.nodes WHERE reachable")
        yield Client("one node", single), Client(f"{nodes} nodes", home)


def compare_sides(sides: tuple[Client, Client], name: str, measure: Callable[[Client], float]) -> float:
    """The median of the rounds' ratios. `measure` returns seconds."""
    ratios = []
    for number in range(ROUNDS):
        times = {side: measure(side) for side in (reversed(sides) if number % 2 else sides)}
        print(f"{name}: " + ", ".join(f"{side.name} {times[side] * 1000:.2f} ms" for side in sides) + f"; {load()}")
        ratios.append(times[sides[1]] / times[sides[0]])
    return statistics.median(ratios)


def run_queries(name: str, bucket: Bucket) -> None:
    dataset = importlib.import_module(name).generate_dataset()
    queries = engines.chosen(dataset.queries)
    with ExitStack() as running:
        # DuckDB has no funnels, so there the single node is the oracle.
        oracles = [] if name == "funnel" else [engines.start_peer("duckdb", dataset)]
        for oracle in oracles:
            running.callback(oracle.stop)
        one, two = running.enter_context(run_sides(bucket))
        files = {table: bucket.put_file(file, f"{table}.parquet") for table, file in dataset.tables.items()}
        inserts = "".join(f"INSERT INTO {table} SELECT * FROM read_parquet('{url}');\n" for table, url in files.items())
        for side in (one, two):
            taken = seconds(partial(side.execute, dataset.schema + inserts + "VACUUM"))
            print(f"{side.name}: loaded in {taken:.1f} s", flush=True)
            side.tell_tiers()
        if os.environ.get("SIGHTLINE_BENCH_EXPLAIN"):
            engines.explain(two, queries)
        if oracles:
            queries = engines.check([two, one, *oracles], queries)
        elif any(sorted(two.rows(query.text)) != sorted(one.rows(query.text)) for query in queries.values()):
            raise SystemExit("bench: two nodes give other answers than one")
        rounds = engines.measure([one, two], queries)
        print(f"\n{'ms':>8}{one.name:>12}{two.name:>12}{'ratio':>10}{'stages':>8}")
        stages = {n: str(two.rows(f"EXPLAIN {query.text}")).count("StageExec") for n, query in queries.items()}
        for number in queries:
            alone, shared = (statistics.median(times[side.name][number] for times in rounds) for side in (one, two))
            print(f"{f'q{number}':>8}{alone * 1000:12.1f}{shared * 1000:12.1f}{shared / alone:10.2f}{stages[number]:8}")
    print(f"{sum(map(bool, stages.values()))} of {len(queries)} queries are distributed; {load()}")
    ratio = statistics.median(sum(times[two.name].values()) / sum(times[one.name].values()) for times in rounds)
    engines.verdict(f"of {name} to one node", ratio, QUERIES_LIMIT)


def compare_small_query(sides: tuple[Client, Client], name: str, sql: str) -> float:
    """The ratio of the median times. The sides alternate with each statement."""
    times: dict[Client, list[float]] = {side: [] for side in sides}
    for number in range(SMALL_REPEATS):
        for side in reversed(sides) if number % 2 else sides:
            times[side].append(seconds(partial(side.rows, f"/* {number} */ {sql.format(i=number)}")))
    alone, shared = (statistics.median(times[side]) for side in sides)
    print(f"{name}: {sides[0].name} {alone * 1000:.2f} ms, {sides[1].name} {shared * 1000:.2f} ms; {load()}")
    return shared / alone


def run_small(bucket: Bucket) -> None:
    with run_sides(bucket) as sides:
        for side in sides:
            side.execute(f"""CREATE TABLE events (id bigint PRIMARY KEY, shop int, price float8);
                INSERT INTO events SELECT n, n % 50, n % 997 FROM generate_series(1, {SMALL_ROWS}) AS g(n);
                CREATE TABLE shops AS SELECT n AS shop, 'city ' || n % 7 AS city FROM generate_series(0, 49) AS g(n);
                VACUUM""")
        for name, sql in SMALL_QUERIES.items():
            engines.verdict(f"of {name} to one node", compare_small_query(sides, name, sql), SMALL_LIMIT)


def time_load(sql: str, rows: int, bucket: Bucket, side: Client) -> float:
    side.execute("TRUNCATE lineitem")
    before = bucket.read_cpu_seconds()
    taken = seconds(partial(side.execute, sql))
    # Beside one node the S3 server has a core to itself.
    print(f"{side.name}: the S3 server took {bucket.read_cpu_seconds() - before:.1f} s of CPU")
    if (found := side.rows("SELECT count(*) FROM lineitem")[0][0]) != rows:
        raise SystemExit(f"bench: {side.name} loaded {found} of {rows} rows")
    return taken


def run_load(bucket: Bucket) -> None:
    csv, parquet = (tpch.generate(form, "lineitem") / f"lineitem.{form}" for form in ("csv", "parquet"))
    csv_url, parquet_url = (bucket.put_file(file, file.name) for file in (csv, parquet))
    statements = {
        "COPY of CSV": f"COPY lineitem FROM '{csv_url}' (FORMAT csv, HEADER)",
        "INSERT of Parquet": f"INSERT INTO lineitem SELECT * FROM read_parquet('{parquet_url}')",
    }
    with run_sides(bucket) as sides:
        for side in sides:
            side.execute((HERE / "tpch/schema.sql").read_text())
        for name, sql in statements.items():
            ratio = compare_sides(sides, name, partial(time_load, sql, engines.rows_in(parquet), bucket))
            engines.verdict(f"of {name} to one node", ratio, LOAD_LIMIT)


def run_memory(bucket: Bucket) -> None:
    """Each row has one partner, and neither table is in the order of the key."""
    create = f"""CREATE TABLE {{}} AS SELECT n * {{}}::bigint % {JOINED_ROWS} AS k, md5(n::text) AS note
        FROM generate_series(1, {JOINED_ROWS}) AS g(n);\n"""
    tables = create.format("a", 7919) + create.format("b", 104_729)
    join = "SELECT count(*), max(a.note || b.note) FROM a JOIN b USING (k)"
    with (
        TemporaryDirectory(dir=CACHE) as folder,
        duckdb.connect(f"{folder}/join.duckdb", config={"threads": 1, "memory_limit": "1GiB"}) as peer,
        run_sides(bucket, nodes=4, memory_gib=1) as (one, four),
    ):
        peer.execute(f"SET enable_progress_bar = false; {tables}")
        expected = peer.execute(join).fetchall()
        for side in (one, four):
            side.execute(f"{tables} SET temp_file_limit = 0")
            try:
                outcome = "the same answer as DuckDB" if side.rows(join) == expected else "A WRONG ANSWER"
            except psycopg.Error as error:
                outcome = f"{error.sqlstate} {error.diag.message_primary}"
            print(f"{side.name}, without temporary files: {outcome}", flush=True)
        one.execute("RESET temp_file_limit")
        if one.rows(join) != expected:
            raise SystemExit("bench: the join that spills gives another answer than DuckDB")
        ratios = []
        for _ in range(ROUNDS):
            ours, theirs = seconds(partial(one.rows, join)), seconds(lambda: peer.execute(join).fetchall())
            print(f"with temporary files: {one.name} {ours:.1f} s, DuckDB {theirs:.1f} s; {load()}")
            ratios.append(ours / theirs)
        print(f"peak RSS: {one.name} {peak_rss_mib(one.pid)} MiB, the home of four {peak_rss_mib(four.pid)} MiB")
    print(f"ratio of a join that spills to DuckDB: {statistics.median(ratios):.2f}")


PARTS: dict[str, Callable[[Bucket], None]] = {
    **{name: partial(run_queries, name) for name in ("groups", "web", "series", "tpch", "funnel")},
    "small": run_small,
    "load": run_load,
    "memory": run_memory,
}


def main() -> None:
    names = sys.argv[1:] or ["groups"]
    if unknown := [name for name in names if name not in PARTS]:
        raise SystemExit(f"bench: fragments has no part {unknown[0]}; choose from {', '.join(PARTS)}")
    if len(CORES) < 2:
        raise SystemExit("bench: fragments needs two cores")
    for name in names:
        with Bucket() as bucket:
            PARTS[name](bucket)


if __name__ == "__main__":
    main()
