"""What a client sees when its connection passes through a node that is not its tenant's home."""

import http.client
import json
import socket
import struct
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import psycopg
from cluster import Cluster, ClusterTest, ServerError, wait_until
from harness import SOAK

CONNECTIONS_MAX = 12


def message(kind, body=b""):
    return kind + struct.pack("!I", len(body) + 4) + body


def read_message(stream):
    """Returns the kind and the body, which must be complete; None at the end."""
    if not (head := stream.read(5)):
        return None
    kind, size = struct.unpack("!cI", head)
    body = stream.read(size - 4)
    assert len(body) == size - 4, "the connection ended within a message"
    return kind, body


def read_last_error(wire):
    """Reads to the end of the connection, and returns the severity and the code of the only error."""
    messages = list(iter(lambda: read_message(wire.input), None))
    assert [each for each in messages if each[0] == b"E"] == messages[-1:] != [], messages[-3:]
    fields = {field[:1]: field[1:].decode() for field in messages[-1][1].split(b"\0")}
    return f"{fields[b'S']} {fields[b'C']}"


def read_salt(node, user, database):
    """The SCRAM salt that a node offers for a role."""
    with socket.create_connection((node.host, node.port), 60) as connection, connection.makefile("rb") as stream:
        connection.sendall(message(b"", struct.pack("!I", 196608) + f"user\0{user}\0database\0{database}\0\0".encode()))
        read_message(stream)
        first = b"n,,n=,r=nonce"
        connection.sendall(message(b"p", b"SCRAM-SHA-256\0" + struct.pack("!I", len(first)) + first))
        return read_message(stream)[1].split(b",s=")[1]


class Relay(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(max_connections=CONNECTIONS_MAX, http_upload_max="2MiB"))

    def setUp(self):
        for node in self.cluster.nodes:
            if not node.running:
                node.start()
        self.cluster.wait_settled()
        self.cluster.balance()
        self.tenant = self.cluster.create_tenant(self._testMethodName[-60:])
        self.home = self.cluster.home(self.tenant)
        self.relay = self.cluster.other(self.home)
        self.db = self.connect(self.home)
        self.db.run("CREATE TABLE marks (n integer)")

    def connect(self, node, tenant=None):
        return self.enterContext(node.wire(tenant or self.tenant))

    def start_sleep(self, wire, seconds):
        sql = f"SELECT pg_sleep({seconds})"
        wire.send(sql)
        wait_until(lambda: self.db.run(f"SELECT 1 FROM pg_stat_activity WHERE query = '{sql}'"), "the statement")

    def test_the_last_error_says_whether_a_request_was_outstanding(self):
        idle, copied, busy, reading = (self.connect(self.relay) for _ in range(4))
        idle.run("BEGIN; INSERT INTO marks VALUES (1)")
        # The server ignores the first Sync, so this is one request.
        copy = message(b"P", b"\0COPY marks FROM STDIN\0\0\0") + message(b"B", bytes(8)) + message(b"E", bytes(5))
        copied.socket.sendall(copy + message(b"S") + message(b"d", b"2\n") + message(b"c") + message(b"S"))
        copied.receive()
        self.start_sleep(busy, 600)
        reading.send("SELECT repeat('x', 3001) FROM generate_series(1, 10000000)")
        for _ in range(100):
            read_message(reading.input)
        self.home.kill()
        errors = [read_last_error(wire) for wire in (reading, busy, idle, copied)]
        self.assertEqual(errors, ["FATAL 08007", "FATAL 08007", "FATAL 57P01", "FATAL 57P01"])
        self.assertEqual(self.cluster.run("SELECT n FROM marks", self.tenant), "2")

    @unittest.skipUnless(SOAK, "waits for two timeouts")
    def test_a_relay_that_falls_silent_or_stops(self):
        # A leader of the meta group would delay the statements below.
        relay = next(node for node in self.cluster.others(self.home) if node is not self.cluster.leader(0))
        holder = self.connect(relay)
        holder.run("SELECT pg_advisory_lock(1)")
        relay.pause()
        try:
            wait_until(lambda: self.db.run("SELECT pg_try_advisory_lock(1)") == "t", "the release of the lock")
        finally:
            relay.resume()
        self.assertEqual(read_last_error(holder), "FATAL 57P01")

        self.cluster.wait_settled()
        idle, busy = self.connect(relay), self.connect(relay)
        self.start_sleep(busy, 600)
        relay.terminate()
        self.assertEqual(read_last_error(idle), "FATAL 57P01")
        self.assertEqual(read_last_error(busy), "FATAL 57P01")

    def test_a_handover_hides_no_commit_and_fails_no_login(self):
        self.db.run("CREATE ROLE ada LOGIN PASSWORD 'right'; GRANT INSERT ON marks TO ada")
        acknowledged, errors, done = [], [], threading.Event()

        def write(node, n):
            while not done.is_set():
                session = node.connect(self.tenant, "ada", "right")
                try:
                    for _ in range(20):
                        n += 1
                        session.raw.execute("INSERT INTO marks VALUES (%s)", [n])
                        acknowledged.append(n)
                except psycopg.OperationalError as error:
                    # libpq reports an error that arrives between requests as a notice.
                    errors.append(error.sqlstate or "".join(session.notices)[:5] or str(error))
                session.close()

        with ThreadPoolExecutor() as pool:
            writers = [pool.submit(write, node, node.number * 10**6) for node in self.cluster.nodes]
            try:
                for _ in range(2):
                    count, home = len(acknowledged), self.cluster.home(self.tenant)
                    wait_until(lambda count=count: len(acknowledged) > count + 10, "commits")
                    self.cluster.run(f"ALTER CLUSTER DRAIN NODE {home.id}")
                    wait_until(lambda home=home: self.cluster.home(self.tenant) is not home, "the handover")
                    self.cluster.run(f"ALTER CLUSTER RESUME NODE {home.id}")
            finally:
                done.set()
            for writer in writers:
                writer.result()
        self.assertLessEqual(set(errors), {"57P01"})
        stored = self.cluster.run("SELECT n FROM marks ORDER BY n", self.tenant)
        self.assertEqual(list(map(int, stored.split())), sorted(acknowledged))

    def test_the_home_sees_the_client_and_the_relay_limits_clients(self):
        with socket.create_connection((self.relay.host, self.relay.port), 60, ("127.0.0.77", 0)) as connection:
            login = struct.pack("!I", 196608) + f"user\0sightline\0database\0{self.tenant}\0\0".encode()
            query = message(b"Q", b"SELECT inet_client_addr(), repeat('x', 3000000)\0")
            connection.sendall(message(b"", login) + query)
            with connection.makefile("rb") as stream:
                row = next(body for kind, body in iter(lambda: read_message(stream), None) if kind == b"D")
                self.assertEqual((row[6:16], len(row)), (b"127.0.0.77", 3000020))
                connection.sendall(message(b"X"))
                self.assertEqual([kind for kind, _ in iter(lambda: read_message(stream), None)], [b"C", b"Z"])

        names = (self.cluster.create_tenant(f"elsewhere_{n}") for n in range(16))
        second = next(name for name in names if self.cluster.home(name) not in (self.home, self.relay))
        with self.assertRaisesRegex(ServerError, "^53300 .*relays"):
            for n in range(CONNECTIONS_MAX + 1):
                self.connect(self.relay, second if n % 2 else self.tenant)

    def test_the_salt_of_an_unknown_role_is_the_same_on_all_nodes(self):
        self.db.run("CREATE ROLE keeper SUPERUSER LOGIN PASSWORD 'x'")
        try:
            self.assertEqual(len({read_salt(node, "nobody", "nowhere") for node in self.cluster.nodes}), 1)
        finally:
            self.db.run("DROP ROLE keeper")

    def test_http_on_one_connection(self):
        client = http.client.HTTPConnection(self.relay.host, self.relay.http_port, timeout=60)
        self.addCleanup(client.close)
        upload = f"/api/v1/tables/{self.tenant}/marks?format=csv"

        def ask(method, path, body=None, **headers):
            client.request(method, path, body, headers)
            response = client.getresponse()
            return response, response.read()

        self.db.run("CREATE CHART c AS SELECT 'a' AS k, count(*) AS n FROM marks VISUALISE k AS x, n AS y DRAW bar")
        chart = f"/charts/{self.tenant}/c.svg"
        chunks = [b"n\n", *[b"1234567\n" * 10_000] * 5]
        self.assertEqual(json.loads(ask("PUT", upload, iter(chunks))[1]), {"rows": 50_000})
        first_socket = client.sock
        picture, body = ask("GET", chart)
        self.assertEqual(ask("HEAD", chart)[0].headers["Content-Length"], str(len(body)))
        self.assertEqual(ask("GET", chart, **{"If-None-Match": picture.headers["ETag"]})[0].status, 304)
        self.assertEqual(ask("GET", "/ready")[1], b"ready\n")
        self.assertEqual(ask("GET", chart, Host="rebound.example")[0].status, 401)
        self.assertIs(client.sock, first_socket)

        def begin_upload(length):
            connection = self.enterContext(socket.create_connection((self.relay.host, self.relay.http_port), 60))
            head = f"PUT {upload} HTTP/1.1\r\nHost: db\r\nExpect: 100-continue\r\nContent-Length: {length}\r\n\r\n"
            connection.sendall(head.encode())
            return connection, connection.recv(4096).split()[1]

        self.assertEqual(begin_upload(3 << 20)[1], b"413")
        connection, status = begin_upload(100)
        self.assertEqual(status, b"100")
        connection.sendall(b"n\n1\n")
        connection.close()
        wait_until(lambda: self.db.run("SELECT count(*) FROM pg_stat_activity") == "1", "the end of the upload")
        self.assertEqual(self.db.run("SELECT count(*) FROM marks"), "50000")

    @unittest.skipUnless(SOAK, "waits 10 s for a home")
    def test_http_without_a_home(self):
        for node in self.cluster.others(self.relay):
            node.kill()
        client = http.client.HTTPConnection(self.relay.host, self.relay.http_port, timeout=60)
        self.addCleanup(client.close)
        client.request("GET", f"/charts/{self.tenant}/c.svg")
        response = client.getresponse()
        self.assertEqual((response.status, response.headers["Retry-After"]), (503, "1"))
        self.assertEqual(json.load(response)["error"]["code"], "57P03")
