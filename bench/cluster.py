"""Three nodes on this machine. `./dev bench cluster [PART…]` runs these parts, by default all:

commits   replicated one-row commits, beside PostgreSQL 15 with one synchronous standby
failover  the time from SIGKILL of a leader to the first commit
join      a node joins a cluster that holds 1 GB, while writes continue
"""

import base64
import os
import re
import shutil
import socket
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from itertools import pairwise
from typing import Any

from common import CACHE, SCALE, Server, bytes_on_disk, load, pgbench
from postgres import Postgres

ROUNDS = 3
SECONDS = max(1, round(4 * min(SCALE, 1)))
# The least ratio to PostgreSQL, by number of clients.
COMMIT_LIMITS = {1: 1 / 1.2, 16: 1.0, 64: 1 / 0.8}
FAILOVER_LIMIT_SECONDS = 5
KILLS = max(2, round(7 * min(SCALE, 1)))
JOIN_BYTES = int(1e9 * SCALE)
JOIN_WRITERS = 4
GROUPS = 17
KEY = CACHE / "cluster.key"
DURABLE = {"fsync": "on", "synchronous_commit": "on", "max_wal_size": "8GB", "wal_buffers": "64MB"}
TABLE = "CREATE TABLE small (id bigint, sensor integer, value double precision, at timestamptz, note text)"
INSERT = r"""\set id random(1, 1000000000)
\set sensor random(1, 1000)
\set value random(0, 1000000) / 16.0
INSERT INTO small VALUES (:id, :sensor, :value, '2026-01-01 00:00:00+00', 'a short note');
"""


def find_free_port(host: str) -> int:
    with socket.create_server((host, 0)) as listener:
        return int(listener.getsockname()[1])


def query_value(server: Any, sql: str) -> Any:
    """The first value of the result; true for a statement without one."""
    with server.connect() as connection:
        cursor = connection.execute(sql)
        return cursor.fetchone()[0] if cursor.description else True


def is_unavailable(error: Exception) -> bool:
    """Whether a failover explains the error. A failed connection has no SQLSTATE."""
    return getattr(error, "sqlstate", "") in (None, "57P01", "57P03", "08006", "08007")


def wait_for(server: Any, sql: str, seconds: float = 240) -> Any:
    """Repeats the statement, also after a failover, until its value is true; returns that value."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if value := query_value(server, sql):
                return value
        except Exception as error:
            if not is_unavailable(error):
                raise
        time.sleep(0.1)
    raise SystemExit(f"bench: timed out waiting for {sql}; the logs are in {CACHE}")


def print_limit(what: str, figure: str, met: bool) -> None:
    print(f"limit {what}; it is {figure}: {'met' if met else 'MISSED'}", flush=True)


class Node(Server):
    """A cluster node. Nodes join one after another, so `number` is also the node's id."""

    def __init__(self, number: int, seed: "Node | None", **options: Any) -> None:
        self.number = number
        self.needs_init = seed is None
        # No other socket uses this address, so the port stays free while the node is down.
        self.peer = f"127.0.0.2:{find_free_port('127.0.0.2')}"
        self.settings = {"SECRET_KEY_FILE": str(KEY), "PEER_LISTEN": self.peer} | ({"JOIN": seed.peer} if seed else {})
        super().__init__(f"cluster-{number}", **self.settings, **options)

    def start(self, settings: dict[str, str]) -> None:
        if self.needs_init:
            self.needs_init = False
            command = [os.environ["SIGHTLINE_BINARY"], "cluster", "init", "--data-dir", str(self.data)]
            environment = os.environ | {f"SIGHTLINE_{name}": value for name, value in settings.items()}
            subprocess.run(command, env=environment, stdout=self.log, stderr=self.log, check=True)
        super().start(settings)


class Cluster(ExitStack):
    def __init__(self) -> None:
        super().__init__()
        self.nodes: list[Node] = []
        KEY.write_bytes(base64.b64encode(os.urandom(32)))

    def add_node(self) -> Node:
        node = Node(len(self.nodes) + 1, self.nodes[0] if self.nodes else None)
        self.nodes.append(self.enter_context(node))
        return node

    def grow(self, size: int) -> None:
        while len(self.nodes) < size:
            self.add_node()
        self.wait_groups(f"cardinality(voters) = {size}")
        # At their preferred nodes, groups do not move during a measurement.
        wait_for(self.nodes[0], "ALTER CLUSTER REBALANCE")
        self.wait_groups(f"leader = (greatest(group_id, 1) - 1) % {size} + 1")

    def wait_groups(self, condition: str) -> None:
        wait_for(self.nodes[0], f"SELECT count(*) = {GROUPS} FROM sys.groups WHERE {condition}")

    def find_home(self) -> tuple[Node, list[Node]]:
        """The leader of the default tenant, and the other nodes."""
        sql = "SELECT leader FROM sys.groups JOIN sys.tenants ON replication_group = group_id WHERE name = 'sightline'"
        home = self.nodes[wait_for(self.nodes[0], sql) - 1]
        return home, [node for node in self.nodes if node is not home]


def start_standby(primary: Any, cleanup: ExitStack) -> None:
    """Adds a standby that syncs each commit before the primary acknowledges it."""
    data, log = primary.folder / "standby", primary.folder / "standby.log"
    primary.run("pg_basebackup", "-D", data, "-R", "-c", "fast", *address_of(primary))
    options = f"-p {find_free_port('127.0.0.1')} -k {primary.folder} -c shared_buffers=2GB -c hot_standby=off "
    options += " ".join(f"-c {name}={value}" for name, value in DURABLE.items())
    primary.run("pg_ctl", "-D", data, "-l", log, "-o", options, "-w", "start")
    cleanup.callback(primary.run, "pg_ctl", "-D", data, "-m", "immediate", "stop")
    query_value(primary, "ALTER SYSTEM SET synchronous_standby_names = '*'")
    query_value(primary, "SELECT pg_reload_conf()")
    wait_for(primary, "SELECT count(*) = 1 FROM pg_stat_replication WHERE sync_state = 'sync'")


def address_of(server: Any) -> list[str]:
    return ["-h", server.host, "-p", str(server.port), "-U", "sightline"]


def measure_commits(server: Any, clients: int) -> float:
    """Commits a second. The table must have one row for each."""
    script = CACHE / "cluster-insert.sql"
    script.write_text(INSERT)
    query_value(server, f"DROP TABLE IF EXISTS small; {TABLE}")
    options = ["-n", "-M", "prepared", "-c", str(clients), "-j", "2", "-T", str(SECONDS), "-f", str(script)]
    result = subprocess.run([pgbench(), *options, *address_of(server), "sightline"], capture_output=True, text=True)
    figures = re.search(r"actually processed: (\d+).*tps = ([\d.]+)", result.stdout, re.S)
    if result.returncode or not figures:
        raise SystemExit(f"bench: pgbench failed: {result.stdout}{result.stderr}")
    if (count := query_value(server, "SELECT count(*) FROM small")) != int(figures[1]):
        raise SystemExit(f"bench: {figures[1]} commits were acknowledged, but the table has {count} rows")
    return float(figures[2])


def run_commits() -> None:
    with Cluster() as cluster, Server() as single, Postgres(**DURABLE) as postgres, ExitStack() as cleanup:
        start_standby(postgres, cleanup)
        cluster.grow(3)
        home, others = cluster.find_home()
        sides = {"PostgreSQL": postgres, "at the home": home, "through a relay": others[0], "without peers": single}
        for clients, limit in COMMIT_LIMITS.items():
            rates: dict[str, list[float]] = {name: [] for name in sides}
            for number in range(ROUNDS):
                for name in reversed(sides) if number % 2 else sides:
                    rates[name].append(measure_commits(sides[name], clients))
                figures = ", ".join(f"{name} {rate[-1]:.0f}" for name, rate in rates.items())
                print(f"commits a second, {clients} clients: {figures}; {load()}", flush=True)
            ratios = {
                name: statistics.median(ours / theirs for ours, theirs in zip(rate, rates["PostgreSQL"], strict=True))
                for name, rate in rates.items()
                if name != "PostgreSQL"
            }
            print(f"ratio to PostgreSQL, {clients} clients: " + ", ".join(f"{n} {r:.2f}" for n, r in ratios.items()))
            ratio = ratios["at the home"]
            print_limit(f"of {clients} clients: at least {limit:.2f} times", f"{ratio:.2f}", ratio >= limit)


def run_failover() -> None:
    with Cluster() as cluster:
        cluster.grow(3)
        query_value(cluster.nodes[0], "CREATE TABLE marks (n integer)")
        times = []
        for number in range(1, KILLS + 1):
            home, others = cluster.find_home()
            killed_at = time.perf_counter()
            home.process.kill()
            home.process.wait()
            wait_for(others[number % 2], f"INSERT INTO marks VALUES ({number}) RETURNING n")
            times.append(time.perf_counter() - killed_at)
            print(f"first commit after SIGKILL of node {home.number}: {times[-1]:.2f} s; {load()}", flush=True)
            home.start(home.settings)
            wait_for(home, "SELECT bool_and(reachable AND lag = 0) FROM sys.nodes")
            cluster.grow(3)
        if (count := wait_for(cluster.nodes[0], "SELECT count(DISTINCT n) FROM marks")) != KILLS:
            raise SystemExit(f"bench: {KILLS} commits were acknowledged, but the table has {count}")
        figure = f"{max(times):.2f} s (median {statistics.median(times):.2f} s)"
        what = f"of the slowest of {KILLS} failovers: {FAILOVER_LIMIT_SECONDS} s"
        print_limit(what, figure, max(times) <= FAILOVER_LIMIT_SECONDS)


class Writers:
    """Clients that commit single rows until `stop`, and record the time of each acknowledgement."""

    def __init__(self, node: Node) -> None:
        self.times: list[float] = []
        self.errors: list[Exception] = []
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(node,), daemon=True) for _ in range(JOIN_WRITERS)]
        for thread in self.threads:
            thread.start()

    def write(self, node: Node) -> None:
        try:
            with node.connect() as connection:
                while not self.stopping.is_set():
                    connection.execute("INSERT INTO small (id) VALUES (1)")
                    self.times.append(time.perf_counter())
        except Exception as error:
            self.errors.append(error)

    def stop(self) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        if self.errors:
            raise SystemExit(f"bench: a write failed during the join: {self.errors[0]}")

    def describe(self, start: float, end: float) -> str:
        times = sorted(at for at in self.times if start < at < end)
        gap = max(later - earlier for earlier, later in pairwise([start, *times, end]))
        return f"{len(times) / (end - start):.0f} commits a second, longest gap {gap * 1000:.0f} ms"


def load_random_rows(node: Node) -> None:
    """Loads rows that do not compress, until the parts take JOIN_BYTES."""
    stored = "SELECT coalesce(sum(bytes), 0) FROM sys.parts WHERE tier <> 'hot'"
    with node.connect() as connection:
        connection.execute(f"CREATE TABLE bulk (id bigint, payload bytea); {TABLE}")
        rows = 0
        while connection.execute(stored).fetchone()[0] < JOIN_BYTES:
            with connection.cursor().copy("COPY bulk FROM STDIN (FORMAT binary)") as copy:
                copy.set_types(["bigint", "bytea"])
                for _ in range(max(1, JOIN_BYTES // 10_000)):
                    rows += 1
                    copy.write_row((rows, os.urandom(1000)))


def run_join() -> None:
    checksum = "SELECT count(*) || ' rows, ' || sum(id * get_byte(payload, 999)) FROM bulk"
    with Cluster() as cluster:
        first = cluster.add_node()
        wait_for(first, "SELECT true")
        load_random_rows(first)
        expected = query_value(first, checksum)
        cluster.add_node()
        caught_up = "SELECT count(*) = {} FROM sys.nodes WHERE reachable AND missing_parts = 0 AND lag < 1000"
        cluster.wait_groups("cardinality(learners) = 1")
        wait_for(first, caught_up.format(2))
        writers, before = Writers(first), time.perf_counter()
        time.sleep(SECONDS)
        started = time.perf_counter()
        third = cluster.add_node()
        # A node becomes a voter only when it has the log and every part.
        cluster.wait_groups("cardinality(voters) = 3")
        ended = time.perf_counter()
        writers.stop()
        size = bytes_on_disk(third.data / "cold") / 1e6
        print(f"a third node received {size:.0f} MB of parts and became a voter in {ended - started:.1f} s; {load()}")
        print(f"{JOIN_WRITERS} writers before the join: {writers.describe(before, started)}")
        print(f"{JOIN_WRITERS} writers during the join: {writers.describe(started, ended)}", flush=True)
        for node in cluster.nodes[:2]:
            wait_for(third, f"ALTER CLUSTER DRAIN NODE {node.number}")
        cluster.wait_groups("leader = 3")
        found = wait_for(third, checksum), wait_for(third, "SELECT count(*) FROM small")
        if found != (expected, len(writers.times)):
            raise SystemExit(f"bench: the new node has {found}, expected {expected, len(writers.times)}")
        print("no write failed, and the new node returns the same rows as leader", flush=True)


PARTS: dict[str, Callable[[], None]] = {"commits": run_commits, "failover": run_failover, "join": run_join}


def main() -> None:
    names = sys.argv[1:] or list(PARTS)
    if unknown := [name for name in names if name not in PARTS]:
        raise SystemExit(f"bench: cluster has no part {unknown[0]}; choose from {', '.join(PARTS)}")
    CACHE.mkdir(parents=True, exist_ok=True)
    disk = shutil.disk_usage(CACHE).free / 1e9
    print(
        f"cluster: all processes share {os.cpu_count()} cores and one disk ({disk:.0f} GB free); {load()}", flush=True
    )
    for name in names:
        PARTS[name]()


if __name__ == "__main__":
    main()
