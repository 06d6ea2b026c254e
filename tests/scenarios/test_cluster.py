"""Any node of a healthy cluster serves any client, with the guarantees of one node."""

import json
import socket
import subprocess
from pathlib import Path

import psycopg
from cluster import Cluster, ClusterTest, ServerError, wait_until
from harness import Connection


class AnyNode(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(tls="true"))
        cls.cluster.balance()

    def setUp(self):
        self.tenant = self.cluster.create_tenant(self._testMethodName[-60:])
        self.home = self.cluster.home(self.tenant)
        self.relay = self.cluster.other(self.home)
        self.db = self.connect(self.relay)

    def connect(self, node, *login, **options):
        connection = node.connect(self.tenant, *login, **options)
        self.addCleanup(connection.close)
        return connection

    def test_each_write_is_visible_through_every_node(self):
        sessions = [self.connect(node) for node in self.cluster.nodes]
        self.db.run("CREATE TABLE marks (id serial PRIMARY KEY, n integer)")
        for n in range(1, 13):
            self.assertEqual(sessions[n % 3].run(f"INSERT INTO marks (n) VALUES ({n}) RETURNING id"), str(n))
            self.assertEqual([session.run("SELECT max(n) FROM marks") for session in sessions], [str(n)] * 3)
        self.assertRegex(sessions[0].error("INSERT INTO marks VALUES (1, 0)"), "^23505 ")

    def test_a_new_tenant_accepts_logins_through_every_node_at_once(self):
        homes = set()
        for number, node in enumerate(self.cluster.nodes):
            name = f"new_{number}"
            self.cluster.run_once(f"CREATE DATABASE {name}", through=node)
            for other in self.cluster.nodes:
                self.assertEqual(self.cluster.run_once("SELECT current_database()", name, other), name)
            homes.add(self.cluster.home(name))
        self.assertGreater(len(homes), 1, "one node leads all tenants")
        self.cluster.run_once("DROP DATABASE new_0")
        for node in self.cluster.nodes:
            with self.assertRaisesRegex(ServerError, "^3D000 "):
                node.wire("new_0")

    def test_sessions_of_different_nodes_share_locks_and_notifications(self):
        local = self.connect(self.home)
        local.run("SELECT pg_advisory_lock(7)")
        self.assertEqual(self.db.run("SELECT pg_try_advisory_lock(7)"), "f")
        self.db.run("LISTEN news")
        local.run("NOTIFY news, '你好'")
        self.assertEqual([event.payload for event in self.db.raw.notifies(timeout=30, stop_after=1)], ["你好"])
        self.db.run("SELECT pg_advisory_lock(8)")
        self.db.close()
        wait_until(lambda: local.run("SELECT pg_try_advisory_lock(8)") == "t", "the release of the lock")

    def test_copy_in_both_directions(self):
        data = "".join(f"{n}\t第{n}行{'x' * 40}\n" for n in range(30_000)).encode()
        self.db.run("CREATE TABLE lines (n integer, line text)")
        with self.db.raw.cursor().copy("COPY lines FROM STDIN") as copy:
            copy.write(data)
        third = self.connect(self.cluster.others(self.home)[1])
        with third.raw.cursor().copy("COPY (SELECT * FROM lines ORDER BY n) TO STDOUT") as copy:
            self.assertTrue(b"".join(copy) == data, "the rows differ")

    def test_upload_and_chart_over_http(self):
        self.db.run("CREATE TABLE sales (region text, amount integer)")
        self.db.run(
            "CREATE CHART total AS SELECT region, amount FROM sales VISUALISE region AS x, amount AS y DRAW bar"
        )
        upload, csv = f"/api/v1/tables/{self.tenant}/sales", {"Content-Type": "text/csv"}
        for node in self.cluster.nodes:
            status, body = node.http(upload, "PUT", f"region,amount\n{node},5\n".encode(), headers=csv)
            self.assertEqual((status, json.loads(body)), (200, {"rows": 1}))
            for other in self.cluster.nodes:
                status, body = other.http(f"/charts/{self.tenant}/total.svg")
                self.assertEqual(status, 200, body)
                self.assertIn(repr(node).encode(), body)
        status, body = self.relay.http(upload, "PUT", b"region,amount\na,1\nb,many\n", headers=csv)
        self.assertEqual(status, 400, body)
        self.assertEqual(self.db.run("SELECT count(*) FROM sales"), "3")
        self.assertEqual(self.relay.http("/charts/no_such_tenant/total.svg")[0], 404)

    def test_passwords_and_tls(self):
        self.db.run("CREATE ROLE ada LOGIN PASSWORD 'right'; CREATE TABLE t (n integer); GRANT INSERT ON t TO ada")
        for node in self.cluster.nodes:
            session = self.connect(node, "ada", "right", sslmode="require")
            self.assertTrue(session.raw.pgconn.ssl_in_use)
            self.assertEqual(session.run("SELECT current_user, inet_client_addr()"), "ada|127.0.0.1")
        upload = [f"/api/v1/tables/{self.tenant}/t?format=csv", "PUT", b"n\n1\n"]
        self.assertEqual(self.relay.http(*upload, login="ada:right")[0], 200)
        self.assertEqual(self.relay.http(*upload, login="ada:wrong")[0], 401)
        with self.assertRaisesRegex(psycopg.OperationalError, "password authentication failed"):
            self.connect(self.relay, "ada", "wrong", sslmode="require")

    def test_a_cancel_request_may_arrive_at_any_node(self):
        session = self.enterContext(self.relay.wire(self.tenant))
        running = "SELECT 1 FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'SELECT pg_sleep%'"
        for node in self.cluster.nodes:
            session.send("SELECT pg_sleep(600)")
            wait_until(lambda: self.db.run(running), "the statement to start")
            session.cancel(node.host, node.port)
            with self.assertRaisesRegex(ServerError, "^57014 "):
                session.receive()

    def test_host_lists_of_libpq_and_pgjdbc(self):
        self.db.run("CREATE TABLE marks (n integer)")
        # Bound but not listening, like a node that is down.
        with socket.socket() as down:
            down.bind(("127.0.0.1", 0))
            addresses = [down.getsockname(), (self.relay.host, self.relay.port), (self.home.host, self.home.port)]
            hosts, ports = (",".join(map(str, column)) for column in zip(*addresses, strict=True))
            login = {"host": hosts, "port": ports, "dbname": self.tenant, "user": "sightline"}
            for wanted in ("any", "read-write", "primary", "prefer-standby"):
                session = Connection(**login, target_session_attrs=wanted)
                self.assertEqual(session.raw.info.host, self.relay.host)
                session.run("INSERT INTO marks VALUES (1)")
                session.close()
            with self.assertRaisesRegex(psycopg.OperationalError, "not in hot standby"):
                Connection(**login, target_session_attrs="standby")
            url = f"jdbc:postgresql://{','.join(f'{host}:{port}' for host, port in addresses)}/{self.tenant}?"
            options = ["targetServerType=primary", "targetServerType=preferSecondary", "loadBalanceHosts=true"]
            java = ["java", "-XX:TieredStopAtLevel=1", "-cp", "/usr/share/java/postgresql.jar"]
            command = [*java, Path(__file__).with_name("HostList.java"), *(url + option for option in options)]
            result = subprocess.run(command, capture_output=True, text=True)
        self.assertEqual(result.stdout.split(), ["5", "6", "7"], result.stderr)
