"""A cluster of real server processes.

    with Cluster() as cluster:
        cluster.create_tenant("acme")
        home = cluster.home("acme")
        db = cluster.other(home).connect("acme")
        home.kill()
        cluster.run("SELECT 1", "acme")

A test case can use `self.enterContext(Cluster())` if it derives from `ClusterTest`, which prints the logs on failure.
"""

import base64
import os
import random
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
import unittest
from collections import Counter, namedtuple
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import REPOSITORY, Server

GROUPS = 17
LEVEL = int(re.search(r"pub const LEVEL: u32 = (\d+)", (REPOSITORY / "storage/catalog/src/level.rs").read_text())[1])
# The unoptimised binary on a busy machine misses heartbeats at the default of 100 ms.
DEBUG_TICK = os.environ.get("SIGHTLINE_TEST_TICK", "200ms")
# The SQLSTATEs with which a failover or a handover ends a statement.
FAILOVER_STATES = {"57P01", "57P03", "08006", "08007"}

Group = namedtuple("Group", "leader term voters learners")

# The parent-death signal follows the thread that started a process, so one lasting thread starts all of them.
_spawner = ThreadPoolExecutor(1)
_open_clusters = []


def spawn(command, **options):
    """Starts a process that dies with this one, however this one ends."""
    command = ["setpriv", "--pdeathsig", "KILL", *map(str, command)]
    return _spawner.submit(subprocess.Popen, command, **options).result()


def write_key(path):
    path.write_text(base64.b64encode(os.urandom(32)).decode() + "\n")
    return path


def wait_until(condition, what, seconds=90):
    """Returns the first true value of `condition()`, which may fail while a leader changes."""
    deadline, last = time.monotonic() + seconds, None
    while True:
        try:
            if last := condition():
                return last
        except ServerError as error:
            if error.sqlstate not in FAILOVER_STATES:
                raise
            last = error
        except OSError as error:
            last = error
        assert time.monotonic() < deadline, f"waited {seconds} s for {what}; last result: {last!r}"
        time.sleep(0.2)


class ServerError(Exception):
    def __init__(self, fields):
        self.sqlstate = fields["C"]
        super().__init__(f"{self.sqlstate} " + " | ".join(fields[key] for key in "MDH" if key in fields))


class Wire:
    """A minimal client without passwords. Unlike libpq, it has timeouts and reports the SQLSTATE of a failed login."""

    def __init__(self, host, port, database="sightline", timeout=60, source=None, **parameters):
        self.socket = socket.create_connection((host, port), timeout, source and (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        pairs = ({"user": "sightline", "database": database} | parameters).items()
        body = struct.pack("!I", 196608) + "".join(f"{name}\0{value}\0" for name, value in pairs).encode() + b"\0"
        try:
            self.socket.sendall(struct.pack("!I", len(body) + 4) + body)
            self.receive()
        except BaseException:
            self.close()
            raise

    def send(self, sql):
        body = sql.encode() + b"\0"
        self.socket.sendall(b"Q" + struct.pack("!I", len(body) + 4) + body)

    def receive(self):
        """Returns the rows as tuples of text. Raises ServerError, or OSError if the connection ends without one."""
        rows, error = [], None
        while True:
            try:
                kind, size = struct.unpack("!cI", self._read(5))
                body = self._read(size - 4)
            except OSError:
                if error:
                    raise error from None
                raise
            if kind == b"D":
                rows.append(tuple(self._parse_row(body)))
            elif kind == b"K":
                self.cancel_key = body
            elif kind == b"E":
                error = error or ServerError({chr(f[0]): f[1:].decode() for f in body.split(b"\0") if f})
            elif kind == b"Z":
                if error:
                    raise error
                return rows

    def rows(self, sql):
        self.send(sql)
        return self.receive()

    def run(self, sql):
        """The result as `psql -At` prints it."""
        return "\n".join("|".join(cell or "" for cell in row) for row in self.rows(sql))

    def cancel(self, host, port):
        """Sends this session's CancelRequest to a node."""
        with socket.create_connection((host, port)) as connection:
            connection.sendall(struct.pack("!II", 8 + len(self.cancel_key), 80877102) + self.cancel_key)

    def close(self):
        self.input.close()
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def _read(self, size):
        data = self.input.read(size)
        if len(data) < size:
            raise ConnectionError("the server closed the connection")
        return data

    @staticmethod
    def _parse_row(body):
        at = 2
        while at < len(body):
            (size,) = struct.unpack_from("!i", body, at)
            yield None if size < 0 else body[at + 4 : at + 4 + size].decode()
            at += 4 + max(size, 0)


class Loopback:
    """Gives each node a loopback address of its own, so that nothing takes its ports while it is down."""

    def __init__(self):
        self.prefix = f"127.{random.SystemRandom().randrange(1, 255)}.{random.SystemRandom().randrange(256)}"

    def add_host(self, number):
        """Returns the host, three ports, and the prefix of the commands that run there."""
        host = f"{self.prefix}.{number}"
        sockets = [socket.create_server((host, 0)) for _ in range(3)]
        ports = [each.getsockname()[1] for each in sockets]
        for each in sockets:
            each.close()
        return host, ports, []


class Node(Server):
    """Has `connect` and `http` like a Server. Its next start takes `program`, `settings` and `environment`."""

    FLAGS = ()

    def __init__(self, cluster, number, environment=None, **settings):
        self.cluster, self.number, self.process, self.paused = cluster, number, None, False
        self.host, (self.port, self.http_port, self.peer_port), self.prefix = cluster.network.add_host(number)
        self.data, self.log = cluster.folder / f"node-{number}", cluster.folder / f"node-{number}.log"
        self.settings = cluster.settings | settings
        self.environment = cluster.environment | (environment or {})
        self.program, self.seeds = cluster.program, []
        self.log.touch()

    def __repr__(self):
        return f"node-{self.number}"

    @property
    def peer(self):
        return f"{self.host}:{self.peer_port}"

    @property
    def id(self):
        """The id in `sys.nodes`."""
        return int(re.search(r"^node (\d+)", (self.data / "CLUSTER").read_text(), re.M)[1])

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def _spawn(self, *arguments):
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "SIGHTLINE_"))}
        settings = {f"SIGHTLINE_{key.upper()}": str(value) for key, value in self.settings.items()}
        self._log_start = self.log.stat().st_size
        with self.log.open("a") as log:
            command = [*self.prefix, *self.program, *arguments, "--data-dir", self.data]
            environment = inherited | settings | self.environment
            return spawn(command, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def output(self):
        """What the node's latest process has printed and logged."""
        return self.log.read_bytes()[self._log_start :].decode(errors="replace")

    @property
    def flight_port(self):
        return int(re.search(r" grpc://\S+:(\d+)", self.output())[1])

    def command(self, *arguments):
        """Runs `sightline ARGUMENT… --data-dir …` to its end, and returns the exit code and the output."""
        process = self._spawn(*arguments)
        try:
            return process.wait(90), self.output()
        finally:
            process.kill()

    def initialize(self):
        code, output = self.command("cluster", "init")
        assert code == 0, output

    def launch(self):
        """Starts the process without waiting for it."""
        assert not self.running, f"{self} is running"
        addresses = ["--pg-listen", f"{self.host}:{self.port}", "--http-listen", f"{self.host}:{self.http_port}"]
        if "flight_listen" in self.settings:
            addresses += ["--flight-listen", f"{self.host}:0"]
        join = ["--join", ",".join(self.seeds)] if self.seeds else []
        self.process = self._spawn("serve", *self.FLAGS, *addresses, "--peer-listen", self.peer, *join)
        self.paused = False

    def wait_started(self):
        """Waits for the ready line, which needs no majority. Returns false if the process ends instead."""
        deadline = time.monotonic() + 90
        while not re.search(" ready: (postgres://|compute node)", self.output()):
            if not self.running:
                return False
            assert time.monotonic() < deadline, f"{self} did not start:\n{self.output()}"
            time.sleep(0.05)
        return True

    def start(self):
        self.launch()
        assert self.wait_started(), f"{self} ended with {self.process.returncode}:\n{self.output()}"

    def start_refused(self):
        """Starts a node that must end with an error, and returns its output."""
        self.launch()
        assert not self.wait_started(), f"{self} started:\n{self.output()}"
        assert self.process.returncode == 1, f"{self} ended with {self.process.returncode}:\n{self.output()}"
        return self.output()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def terminate(self):
        """Stops the node with SIGTERM, which must succeed."""
        self.process.terminate()
        assert self.process.wait(90) == 0, f"{self} ended with {self.process.returncode}:\n{self.output()}"

    def pause(self):
        self.paused = True
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
        self.paused = False

    def wipe(self):
        self.kill()
        shutil.rmtree(self.data)

    def wire(self, database="sightline", timeout=60, **parameters):
        return Wire(self.host, self.port, database, timeout, **parameters)

    def wait_ready(self):
        wait_until(lambda: self.http("/ready")[0] == 200, f"/ready of {self}")

    def metric(self, name):
        """The sum of a metric over its labels."""
        values = re.findall(rf"^{name}(?:{{.*}})? (\S+)$", self.http("/metrics")[1].decode(), re.M)
        assert values, f"{self} has no metric {name}"
        return sum(map(float, values))


class ComputeNode(Node):
    FLAGS = ("--compute",)

    @property
    def id(self):
        return int(re.search(r" ready: compute node (\d+)", self.log.read_text(errors="replace"))[1])


class Cluster:
    """`size` nodes that share a key, with all voters in place. Other keyword arguments are settings of every node.

    With `size=0` the test builds the cluster itself, from `new_node`. `optimised` selects the binary that `./dev soak`
    builds, if there is one; it ignores the SIGHTLINE_TEST_ variables.
    """

    def __init__(self, size=3, environment=None, network=None, optimised=False, **settings):
        binary = optimised and os.environ.get("SIGHTLINE_TEST_OPTIMISED") or os.environ["SIGHTLINE_IT_BINARY"]
        is_server = Path(binary).name == "sightline"
        self.program = [binary] if is_server else [binary, "--sightline"]
        self.folder = Path(tempfile.mkdtemp(prefix="sightline-cluster-"))
        self.key = write_key(self.folder / "key")
        tick = {} if is_server else {"cluster_tick": DEBUG_TICK}
        quiet = {"metrics_interval": "0", "usage_interval": "0"}
        self.settings = {**quiet, "tls": "off", "secret_key_file": self.key, **tick, **settings}
        self.environment, self.network = environment or {}, network or Loopback()
        # The members, the compute nodes, and every node that was ever created.
        self.nodes, self.compute_nodes, self.created = [], [], []
        _open_clusters.append(self)
        try:
            if size:
                self.start_first(self.new_node())
                self.grow(size)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise

    def new_node(self, environment=None, kind=Node, **settings):
        """A node that is not started and not yet in `nodes`. It joins through the present members."""
        node = kind(self, len(self.created) + 1, environment, **settings)
        node.seeds = [member.peer for member in self.live()]
        self.created.append(node)
        return node

    def start_first(self, node):
        node.initialize()
        node.start()
        self.nodes.append(node)
        node.wait_ready()

    def add(self, environment=None, **settings):
        """Starts one more member, without waiting until it votes."""
        node = self.new_node(environment, **settings)
        node.start()
        self.nodes.append(node)
        return node

    def add_compute_node(self, **settings):
        node = self.new_node(kind=ComputeNode, **settings)
        node.start()
        self.compute_nodes.append(node)
        node.wait_ready()
        return node

    def grow(self, size):
        while len(self.nodes) < size:
            self.add()
        self.wait_settled()

    def remove(self, node, node_id=None):
        """Removes a member, running or not, and waits until it is in no group."""
        node_id = node_id or node.id
        self.nodes = [each for each in self.nodes if each is not node]
        listed = f"SELECT state FROM sys.nodes WHERE node_id = {node_id} AND state <> 'removed'"

        def is_removed():
            state = self.run(listed)
            if state in ("active", "draining"):
                try:
                    self.run_once(f"ALTER CLUSTER REMOVE NODE {node_id}")
                except ServerError as error:
                    # An earlier attempt with an unknown outcome has taken effect.
                    if error.sqlstate != "55000" or self.run(listed) not in ("", "removing"):
                        raise
            return not state

        wait_until(is_removed, f"the removal of {node}")
        node.kill()

    def live(self):
        return [node for node in self.nodes if node.running and not node.paused]

    def node(self, node_id):
        return next((node for node in self.nodes if node.id == node_id), None)

    def others(self, node):
        return [each for each in self.live() if each is not node]

    def other(self, node):
        return self.others(node)[0]

    def run_once(self, sql, database="sightline", through=None):
        with (through or random.choice(self.live())).wire(database) as wire:
            return wire.run(sql)

    def run(self, sql, database="sightline", through=None):
        """Runs SQL through any live node, again after a failover, so it must be safe to repeat."""
        return wait_until(lambda: [self.run_once(sql, database, through)], sql)[0]

    def create_tenant(self, name):
        """Returns the name."""
        exists = f"SELECT 1 FROM sys.tenants WHERE name = '{name}'"
        wait_until(lambda: self.run(exists) or [self.run_once(f'CREATE DATABASE "{name}"')], f"the tenant {name}")
        return name

    def groups(self):
        """`sys.groups` by group id."""
        groups = {}
        for line in self.run("SELECT group_id, leader, term, voters, learners FROM sys.groups").splitlines():
            group, leader, term, *members = line.split("|")
            members = (set(map(int, re.findall(r"\d+", ids))) for ids in members)
            groups[int(group)] = Group(int(leader) if leader else None, int(term), *members)
        return groups

    def group_of(self, tenant):
        return int(self.run(f"SELECT replication_group FROM sys.tenants WHERE name = '{tenant}'"))

    def leader(self, group):
        """The live node that leads a group; waits until there is one."""

        def find():
            node = self.node(self.groups()[group].leader)
            return node if node in self.live() else None

        return wait_until(find, f"a leader of group {group}")

    def home(self, tenant="sightline"):
        return self.leader(self.group_of(tenant))

    def wait_groups(self, condition, what, seconds=120):
        """Waits until `condition(group_id, group)` is true for every group."""
        pending = {}

        def check():
            groups = self.groups()
            pending.clear()
            pending.update({number: group for number, group in groups.items() if not condition(number, group)})
            return len(groups) == GROUPS and not pending

        try:
            wait_until(check, what, seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}; groups: {pending}") from None

    @property
    def is_spread(self):
        """Whether each data group is on three nodes."""
        return len(self.nodes) >= 5 and self.settings.get("cluster_replicate_all") != "true"

    def wait_settled(self):
        """Waits until every group has its voters and a live leader, and every member is ready.

        A spread group may still be on its way to other nodes. Any other group is on every member.
        """
        ids, live = {node.id for node in self.nodes}, {node.id for node in self.live()}
        voters = max(count for count in (1, 3, 5) if count <= len(ids))

        def is_settled(number, group):
            if number and self.is_spread:
                return len(group.voters) == 3 and group.voters <= ids and group.leader in live
            return len(group.voters) == voters and group.voters | group.learners == ids and group.leader in live

        self.wait_groups(is_settled, "the voters and a leader of every group")
        for node in self.live():
            node.wait_ready()

    def balance(self):
        """Moves every group to its preferred voter, after which no group moves by itself. All voters must be active."""
        self.run("ALTER CLUSTER REBALANCE")
        if self.is_spread:
            wait_until(self._is_spread_evenly, "an even spread", 120)
            return
        self.wait_groups(
            lambda number, group: group.leader == sorted(group.voters)[(max(number, 1) - 1) % len(group.voters)],
            "the preferred leaders",
        )

    def _is_spread_evenly(self):
        groups = self.groups()
        data = [group for number, group in groups.items() if number]
        for counts in (Counter(node for group in data for node in group.voters), Counter(g.leader for g in data)):
            if set(counts) != {node.id for node in self.nodes} or max(counts.values()) - min(counts.values()) > 1:
                return False
        # Counts can be even for a moment while groups still move.
        time.sleep(2)
        return all(len(group.voters) == 3 and not group.learners for group in data) and self.groups() == groups

    def move_all_groups(self, node):
        """Drains every other node, so that statements read this node's copy of the data."""
        self.run(f"ALTER CLUSTER RESUME NODE {node.id}")
        for other in self.others(node):
            self.run(f"ALTER CLUSTER DRAIN NODE {other.id}")
        self.wait_groups(lambda _, group: group.leader == node.id, f"{node} to lead every group")

    def print_logs(self, lines=40):
        for node in self.created:
            tail = node.log.read_text(errors="replace").splitlines()[-lines:]
            print(f"--- {node}, {'running' if node.running else 'not running'}", *tail, sep="\n", file=sys.stderr)

    def close(self):
        """Kills every node. SIGHTLINE_TEST_LOGS names a folder that receives the complete logs."""
        _open_clusters.remove(self)
        for node in self.created:
            node.kill()
        lines = [line for node in self.created for line in node.log.read_text(errors="replace").splitlines()]
        if target := os.environ.get("SIGHTLINE_TEST_LOGS"):
            (Path(target) / self.folder.name).mkdir(parents=True)
            for node in self.created:
                shutil.copy(node.log, Path(target) / self.folder.name)
        shutil.rmtree(self.folder)
        panics = [line for line in lines if "panic" in line]
        assert not panics, "\n".join(panics[:10])

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind:
            self.print_logs()
        self.close()


class ClusterTest(unittest.TestCase):
    """Prints the logs of all open clusters when a test fails. The runner lets such a class run alone."""

    maxDiff = None

    def _callTestMethod(self, method):
        try:
            super()._callTestMethod(method)
        except unittest.SkipTest:
            raise
        except Exception:
            for cluster in _open_clusters:
                cluster.print_logs()
            raise
