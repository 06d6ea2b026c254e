"""Concurrent clients that work on several tenants through any node, and record a history for each tenant."""

import itertools
import random
import threading
import time
from array import array
from collections import Counter

from cluster import FAILOVER_STATES, ServerError, wait_until
from history import ACKNOWLEDGED, REFUSED, UNKNOWN, Append, Draw, FinalState, History, Read, find_anomalies

SCHEMA = """
    CREATE TABLE ledger (key bigint NOT NULL, value bigint NOT NULL, padding text);
    CREATE TABLE counter (id integer PRIMARY KEY, n bigint);
    INSERT INTO counter VALUES (1, 0);
    CREATE TABLE loads (batch bigint, n bigint);
    CREATE SEQUENCE numbers;
    CREATE TABLE occurrences (at timestamptz);
    CREATE SCHEDULE beat EVERY '1 second' WITH (catch_up = 'all', catch_up_window = '1 hour')
        DO INSERT INTO occurrences VALUES (scheduled_at())
"""
READ = "SELECT value FROM ledger WHERE key = {key}"
# The same values through two shuffles. A row that only one of them loses becomes NULL.
SHUFFLED_READ = f"SELECT a.value + 0 * b.value FROM ({READ}) a FULL JOIN ({READ} GROUP BY 1) b ON a.value = b.value"
FIRST_USER_OID = 16384
LOAD_FILES, LOAD_ROWS = 8, 200
LOAD = "INSERT INTO loads SELECT {}, n FROM read_csv('s3://parts/in/*.csv')"
FEED_FILES, FEED_ROWS = 200, 100
PIPELINE = """
    CREATE TABLE fed (n bigint);
    CREATE SOURCE feed (n bigint) TYPE file FORMAT json WITH (path = 's3://parts/in/feed/*', poll_interval = '2 s');
    CREATE PIPELINE load_feed ON CHANGE INTO fed WITH (batch_size = 1000) AS TABLE feed
"""
# Small sets keep each read, and the check of it, short.
VALUES_PER_KEY = 24
# Any other error is a promise that nothing was written.
UNKNOWN_STATES = {"08006", "08007"}


class Tenant:
    def __init__(self, name):
        self.name, self.history = name, History()
        self.values = itertools.count()
        # Reads go where a stale one would show: to the set of the latest acknowledged append.
        self.latest_key = 0
        # The outcome of each load, by its number.
        self.loads = []


class Client:
    """One session at a time, on a random node out of `nodes()`. After any error it connects again."""

    def __init__(self, workload, tenant, nodes, seed, timeout):
        self.workload, self.tenant, self.nodes, self.timeout = workload, tenant, nodes, timeout
        self.random, self.wire, self.node, self.parameters = random.Random(seed), None, None, {}

    def connect(self):
        if not self.wire:
            self.node = self.random.choice(self.nodes())
            try:
                self.wire = self.node.wire(self.tenant.name, self.timeout, **self.parameters)
            except (ServerError, OSError) as error:
                self.workload.count_error(error, "login")
        return self.wire is not None

    def disconnect(self):
        if self.wire:
            self.wire.close()
            self.wire = None

    def execute(self, *statements):
        """Runs statements of which only the last commits. Returns its rows, start, end, outcome and a description."""
        start, sent = time.monotonic(), 0
        try:
            for sql in statements:
                sent += 1
                rows = self.wire.rows(sql)
            return rows, start, time.monotonic(), ACKNOWLEDGED, repr(self.node)
        except (ServerError, OSError) as error:
            end = time.monotonic()
            self.disconnect()
            self.workload.count_error(error, sql)
            unknown = sent == len(statements) and (isinstance(error, OSError) or error.sqlstate in UNKNOWN_STATES)
            return None, start, end, UNKNOWN if unknown else REFUSED, f"{self.node}: {error}"

    def append(self, count=1, ending=None):
        values = tuple(next(self.tenant.values) for _ in range(count))
        key = values[0] // VALUES_PER_KEY
        inserts = [f"INSERT INTO ledger VALUES ({key}, {value}, '{'x' * 200}')" for value in values]
        _, start, end, outcome, via = self.execute(*(["BEGIN", *inserts, ending] if ending else inserts))
        outcome = REFUSED if ending == "ROLLBACK" else outcome
        self.tenant.history.appends.append(Append(key, values, start, end, outcome, via))
        if outcome == ACKNOWLEDGED:
            self.tenant.latest_key = key
        return outcome == ACKNOWLEDGED

    def read(self, query=READ):
        key = self.tenant.latest_key
        rows, start, end, outcome, via = self.execute(query.format(key=key))
        if outcome == ACKNOWLEDGED:
            self.tenant.history.reads.append(Read(key, array("q", (int(row[0]) for row in rows)), start, end, via))

    def draw(self, sql, draws):
        rows, *rest = self.execute(sql)
        draws.append(Draw(None if rows is None else int(rows[0][0]), *rest))

    def work(self):
        history = self.tenant.history
        operations = [
            (30, self.append),
            (8, lambda: self.append(3, "COMMIT")),
            (2, lambda: self.append(2, "ROLLBACK")),
            (30, self.read),
            (15, lambda: self.draw("SELECT nextval('numbers')", history.sequence)),
            (10, lambda: self.draw("UPDATE counter SET n = n + 1 WHERE id = 1 RETURNING n", history.counter)),
            (3, self.disconnect),
        ]
        weights, actions = zip(*operations, strict=True)
        while not self.workload.stopping.wait(self.random.uniform(0, 0.06)):
            if self.connect():
                self.random.choices(actions, weights)[0]()

    def watch(self):
        """Reads on a mostly idle session, so that some reads reach a deposed leader after its successor commits."""
        while not self.workload.stopping.wait(0.1):
            if self.connect() and not self.workload.stopping.wait(self.random.uniform(0, 6)):
                self.read()

    def read_replicas(self):
        """Reads from the copy of whichever node it connects to."""
        self.parameters = {"replica_lag": 0}
        while not self.workload.stopping.wait(self.random.uniform(0, 0.1)):
            if self.connect():
                self.read()
            if self.random.random() < 0.05:
                self.disconnect()

    def read_in_stages(self):
        """Reads through all nodes, so that faults meet running shuffles."""
        self.parameters = {"distributed_queries": "force"}
        while not self.workload.stopping.wait(self.random.uniform(0, 0.3)):
            if self.connect():
                self.read(SHUFFLED_READ)

    def load_files(self):
        """Loads through all nodes, so that faults meet open leases."""
        self.parameters = {"distributed_queries": "force"}
        while not self.workload.stopping.wait(self.random.uniform(0, 1)):
            if self.connect():
                batch, key = len(self.tenant.loads), f"in/copy/{self.tenant.name}"
                self.workload.bucket.objects[key] = "".join(f"{batch}\t{n}\n" for n in range(LOAD_ROWS)).encode()
                sql = self.random.choice([LOAD.format(batch), f"COPY loads FROM 's3://parts/{key}'"])
                self.tenant.loads.append(self.execute(sql)[3])

    def feed_pipeline(self):
        """Adds enough files at a time for all nodes to load them."""
        workload = self.workload
        while not workload.stopping.wait(self.random.uniform(5, 25) if workload.fed_rows else 0):
            firsts = range(workload.fed_rows, workload.fed_rows + FEED_FILES * FEED_ROWS, FEED_ROWS)
            files = {f"in/feed/{first:09}.json": range(first, first + FEED_ROWS) for first in firsts}
            workload.bucket.objects.update({key: b"".join(b'{"n": %d}\n' % n for n in ns) for key, ns in files.items()})
            workload.fed_rows = firsts.stop


class Operator(Client):
    def move_tenants(self):
        """Moves tenants to random groups, so that faults meet each step of a move."""
        while not self.workload.stopping.wait(self.random.uniform(0, 6)):
            if self.connect():
                name, group = self.random.choice(self.workload.tenants).name, self.random.randint(1, 16)
                try:
                    self.wire.run(f"ALTER CLUSTER MOVE DATABASE {name} TO GROUP {group}")
                    self.workload.moves["done"] += 1
                except (ServerError, OSError) as error:
                    self.workload.moves["failed"] += 1
                    self.disconnect()
                    # A fault has aborted it, or the last move goes on without its session.
                    if getattr(error, "sqlstate", None) not in ("40001", "55006"):
                        self.workload.count_error(error, "a move")


class Workload:
    """Runs from `__enter__` to `__exit__`; then call `check`. With the cluster's `bucket` it also loads files."""

    def __init__(self, cluster, seed, tenants=3, writers=3, watchers=4, bucket=None, with_moves=False):
        self.cluster, self.random, self.bucket, self.fed_rows = cluster, random.Random(seed), bucket, 0
        for number in range(LOAD_FILES if bucket else 0):
            rows = "".join(f"{n}\n" for n in range(number, LOAD_ROWS, LOAD_FILES))
            bucket.objects[f"in/{number}.csv"] = f"n\n{rows}".encode()
        self.tenants = [Tenant(cluster.create_tenant(f"history_{number}")) for number in range(tenants)]
        self.expected_states = set(FAILOVER_STATES)
        self.stopping, self.errors, self.unexpected, self.threads = threading.Event(), Counter(), [], []
        for tenant in self.tenants:
            self._create(tenant.name, "ledger", SCHEMA)
            roles = [(Client.work, 15)] * writers + [(Client.watch, 30)] * watchers + [(Client.read_replicas, 15)]
            roles += [(Client.load_files, 60)] if bucket else []
            if bucket and tenant is self.tenants[0]:
                self._create(tenant.name, "fed", PIPELINE)
                roles.append((Client.feed_pipeline, 60))
            for role, timeout in [*roles, (Client.read_in_stages, 15)]:
                client = Client(self, tenant, lambda: list(cluster.nodes), self.random.random(), timeout)
                self.threads.append(threading.Thread(target=self._run_client, args=(role, client), daemon=True))
        self.moves = Counter(done=0) if with_moves else None
        if with_moves:
            client = Operator(self, Tenant("sightline"), lambda: list(cluster.nodes), self.random.random(), 60)
            arguments = (Operator.move_tenants, client)
            self.threads.append(threading.Thread(target=self._run_client, args=arguments, daemon=True))

    def _create(self, name, table, script):
        exists = f"SELECT to_regclass('{table}')"
        wait_until(lambda: self.cluster.run(exists, name) or [self.cluster.run_once(script, name)], "the schema")

    def _run_client(self, role, client):
        try:
            role(client)
        except Exception as error:
            self.unexpected.append(f"a client failed: {error!r}")
        finally:
            client.disconnect()

    def count_error(self, error, sql):
        self.errors[getattr(error, "sqlstate", type(error).__name__)] += 1
        if isinstance(error, ServerError) and error.sqlstate not in self.expected_states:
            self.unexpected.append(f"{sql[:60]}: {error}")

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, kind, *_):
        self.stopping.set()
        for thread in [] if kind else self.threads:
            thread.join()

    def wait_progress(self, nodes=None):
        """Waits until every tenant acknowledges a new append through one of these nodes."""
        for tenant in self.tenants:
            client = Client(self, tenant, lambda: nodes or self.cluster.live(), self.random.random(), 15)
            wait_until(lambda client=client: client.connect() and client.append(), f"a commit in {tenant.name}")
            client.disconnect()

    def _read_final_state(self, name):
        rows = self.cluster.run("SELECT key, value FROM ledger", name).splitlines()
        return FinalState(
            rows=[tuple(map(int, row.split("|"))) for row in rows],
            counter=int(self.cluster.run("SELECT n FROM counter", name)),
            occurrences=self.cluster.run("SELECT at FROM occurrences", name).splitlines(),
        )

    def _check_loads(self, tenant):
        """Returns the problems: a load is there once and whole if it was acknowledged, and not at all if refused."""
        sql = "SELECT batch, count(*), count(DISTINCT n) FROM loads GROUP BY 1"
        found = dict(row.split("|", 1) for row in self.cluster.run(sql, tenant.name).splitlines())
        whole = f"{LOAD_ROWS}|{LOAD_ROWS}"
        allowed = {ACKNOWLEDGED: [whole], REFUSED: [None], UNKNOWN: [whole, None]}
        loads = [(number, outcome, found.get(str(number))) for number, outcome in enumerate(tenant.loads)]
        wrong = [load for load in loads if load[2] not in allowed[load[1]]]
        return [f"{tenant.name}: wrong load {load}" for load in wrong] if found else [f"{tenant.name} has no load"]

    def _check_pipeline(self):
        def count_rows(sql):
            return int(self.cluster.run(sql, self.tenants[0].name))

        wait_until(lambda: count_rows("SELECT count(DISTINCT n) FROM fed") == self.fed_rows, "the pipeline's rows")
        repeated = count_rows("SELECT count(*) FROM fed") - self.fed_rows
        return [f"the pipeline has repeated {repeated} rows"] if repeated else []

    def check_files(self):
        """Waits until the bucket has only the parts that are listed."""

        def list_orphans():
            # `sys.parts` omits the tables of the system.
            keys = (key for key in self.bucket.objects.copy() if key.startswith("cold/"))
            files = {key for key in keys if int(key.split("/")[2]) >= FIRST_USER_OID}
            names = ["sightline", *(tenant.name for tenant in self.tenants)]
            return files.difference(*(self.cluster.run("SELECT path FROM sys.parts", name).split() for name in names))

        orphans = list_orphans()
        deadline = time.monotonic() + 90
        while (orphans := orphans & list_orphans()) or self.bucket.uploads:
            assert time.monotonic() < deadline, f"not deleted: {sorted(orphans)[:20]}, {list(self.bucket.uploads)}"
            time.sleep(1)

    def check(self):
        """Compares the histories with what the tenants' present homes hold."""
        problems = self.unexpected + (self._check_pipeline() if self.bucket else [])
        problems += ["no tenant has moved"] if self.moves and not self.moves["done"] else []
        for tenant in self.tenants:
            history, final = tenant.history, self._read_final_state(tenant.name)
            problems += [f"{tenant.name}: {kind}: {evidence}" for kind, evidence in find_anomalies(history, final)]
            problems += self._check_loads(tenant) if self.bucket else []
            if not (final.rows and final.occurrences and history.reads):
                problems.append(f"{tenant.name} has no rows, no runs or no reads, so the check shows nothing")
        assert not problems, "\n".join([f"{len(problems)} problems; {self.summarize()}", *problems[:20]])

    def summarize(self):
        histories = [tenant.history for tenant in self.tenants]
        appends = Counter(append.outcome for history in histories for append in history.appends)
        reads = sum(len(history.reads) for history in histories)
        draws = sum(len(history.sequence) + len(history.counter) for history in histories)
        loads = dict(Counter(outcome for tenant in self.tenants for outcome in tenant.loads))
        writes = f"appends {dict(appends)}, loads {loads}, {self.fed_rows} rows for the pipeline"
        return f"{writes}, {reads} reads, {draws} draws, moves {dict(self.moves or {})}, errors {dict(self.errors)}"
