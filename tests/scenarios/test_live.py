"""The WebSocket: subscriptions, an editor's queries, logins and limits, with the `websockets` library as the client."""

import base64
import json
import re
import unittest

from browser import Browser
from cluster import Cluster, ClusterTest, wait_until
from harness import SOAK, Server, ServerTest, wait_for
from live import Live, ManualLive, open_socket, summarize
from websockets.exceptions import InvalidStatus

ORDERS = """
    CREATE TABLE orders (id int PRIMARY KEY, region text, amount int);
    INSERT INTO orders VALUES (1, '华东', 10), (2, 'west', 20);
    CREATE ROLE ann LOGIN PASSWORD 'secret';
    GRANT SELECT ON orders TO ann
"""
ANN = {"user": "ann", "password": "secret"}
COUNT = "SELECT count(*) AS n FROM orders"
POLICY, RESTART = 1008, 1012


def read_metric(server, name):
    return sum(map(float, re.findall(rf"^{name}(?:{{.*}})? (\S+)$", server.http("/metrics")[1].decode(), re.M)))


class Sockets(ServerTest):
    @classmethod
    def settings(cls):
        return {"tls": "on"}

    def setUp(self):
        super().setUp()
        self.db.run(ORDERS)

    def open(self, **options):
        return self.enterContext(Live(self.server, self.tenant, **options))

    def log_in(self, **options):
        live = self.open(**options)
        live.user()
        return live

    def listed(self, columns):
        return self.db.run(f"SELECT {columns} FROM sys.live_queries WHERE database_name = current_database()")

    def test_a_subscriber_sees_commits_to_what_it_reads(self):
        self.db.run("CREATE VIEW large AS SELECT * FROM orders WHERE amount >= 10; CREATE TABLE other (n int)")
        live = self.log_in()
        total = live.subscribe("SELECT sum(amount) AS total FROM large WHERE region = $1", params=["华东"])
        columns = [{"name": "total", "type": "bigint"}]
        self.assertEqual(
            live.receive(total), {"type": "result", "id": total, "columns": columns, "data": [{"total": 10}]}
        )
        other = live.subscribe("SELECT count(*) AS n FROM other")
        self.assertEqual(live.rows(other), [{"n": 0}])
        for n in (1, 2):
            self.db.run("INSERT INTO other VALUES (1)")
            self.assertEqual(live.rows(other), [{"n": n}])
        self.assertEqual(self.listed("id, kind, runs, updates, timed"), "1|sql|1|1|f\n2|sql|3|3|f")

        # A result that is the same is not sent, nor one that is not committed.
        self.db.run("INSERT INTO orders VALUES (3, 'west', 30)")
        wait_for(lambda: self.listed("runs, updates").startswith("2|1"))
        self.db.run("BEGIN; INSERT INTO orders VALUES (4, '华东', 1000); ROLLBACK")
        for change, expected in [
            ("INSERT INTO orders VALUES (4, '华东', 40)", 50),
            ("UPDATE orders SET amount = 11 WHERE id = 1", 51),
            ("CREATE OR REPLACE VIEW large AS SELECT * FROM orders WHERE amount >= 20", 40),
            ("TRUNCATE orders", None),
        ]:
            self.db.run(change)
            self.assertEqual(live.rows(total), [{"total": expected}], change)

        self.assertEqual(read_metric(self.server, "sightline_live_queries"), 2)
        live.send("unsubscribe", id=total)
        self.assertEqual(live.receive(total), {"type": "unsubscribed", "id": total})
        self.assertEqual(self.listed("query"), "SELECT count(*) AS n FROM other")
        self.db.run("DROP TABLE other")
        self.assertEqual(live.code(other), "42P01")
        self.assertEqual(self.listed("id"), "")

    def test_every_way_of_reading_a_table_is_followed(self):
        self.db.run("""
            CREATE TABLE marks (id int PRIMARY KEY, n int); INSERT INTO marks VALUES (1, 1);
            CREATE TABLE guarded (n int); INSERT INTO guarded VALUES (1), (2), (3), (4);
            ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
            CREATE POLICY marked ON guarded USING (n IN (SELECT n FROM marks));
            GRANT SELECT ON marks, guarded TO ann
        """)
        live = self.log_in(**ANN)
        queries = [
            "SELECT n FROM marks WHERE id = 1",
            "SELECT (SELECT n FROM marks m WHERE m.id <= o.id ORDER BY n LIMIT 1) AS n FROM orders o WHERE id = 1",
            "WITH m AS MATERIALIZED (SELECT n FROM marks) SELECT a.n FROM m a, m b",
            "WITH RECURSIVE r AS (SELECT n FROM marks UNION SELECT n FROM r) SELECT n FROM r",
            "SELECT n FROM guarded",
        ]
        requests = [live.subscribe(sql) for sql in queries]
        # The later runs use cached plans.
        for n in (1, 2, 3, 4):
            self.assertEqual([live.rows(request) for request in requests], [[{"n": n}]] * len(queries))
            self.db.run("UPDATE marks SET n = n + 1")
        self.assertEqual(self.listed("bool_or(timed)"), "f")

    def test_unstable_queries_run_by_a_timer(self):
        self.db.run("CREATE VIEW clock AS SELECT now() AS at")
        live = self.log_in()
        queries = ["TABLE clock", "SELECT random()", "SELECT 'now'::timestamptz", "SELECT runs FROM sys.live_queries"]
        requests = [live.subscribe(sql) for sql in queries]
        for request in requests:
            self.assertNotEqual(live.rows(request), live.rows(request))
        self.assertEqual(self.listed("bool_and(timed)"), "t")

    def test_a_key_gives_upserts_and_deletes(self):
        live = self.log_in()
        orders = live.subscribe("SELECT * FROM orders ORDER BY id", key=["id"])
        self.assertEqual([row["id"] for row in live.rows(orders)], [1, 2])
        self.db.run("DELETE FROM orders WHERE id = 2; INSERT INTO orders VALUES (3, 'a\"b', NULL)")
        upserts = [{"id": 3, "region": 'a"b', "amount": None}]
        self.assertEqual(
            live.receive(orders), {"type": "changes", "id": orders, "upserts": upserts, "deletes": [{"id": 2}]}
        )
        self.db.run("UPDATE orders SET amount = 10")
        changes = live.receive(orders)
        self.assertEqual((changes["upserts"], changes["deletes"]), ([upserts[0] | {"amount": 10}], []))
        self.db.run("ALTER TABLE orders DROP COLUMN region")
        self.assertEqual(live.rows(orders), [{"id": 1, "amount": 10}, {"id": 3, "amount": 10}])
        self.assertEqual(live.code(live.subscribe("TABLE orders", key=["amount"])), "21000")
        self.assertEqual(live.code(live.subscribe("TABLE orders", key=["missing"])), "42703")

    def test_endpoints_and_charts(self):
        self.db.run("""
            CREATE ENDPOINT total (p_region text) AS SELECT sum(amount) AS total FROM orders WHERE region = p_region;
            CREATE CHART bars (p_least int DEFAULT 0) AS
                SELECT region, sum(amount) AS total FROM orders WHERE amount >= p_least GROUP BY 1 ORDER BY 1;
            CREATE DASHBOARD board AS ROW (bars);
            CREATE ROLE app; GRANT SELECT ON ENDPOINT total TO app; GRANT SELECT ON CHART bars TO app
        """)
        [(_, key)] = self.db.rows("CREATE API KEY k FOR ROLE app WITH (scope = 'endpoints')")
        live = self.log_in(token=key)
        total = live.subscribe(endpoint="total", params={"p_region": "华东"})
        self.assertEqual(live.rows(total), [{"total": 10}])
        chart = live.subscribe(chart="bars", params={"p_least": 5, "w": 300})
        before = live.receive(chart)
        bearer = {"Authorization": f"Bearer {key}"}
        fetched = self.server.http(f"/charts/{self.tenant}/bars.svg?p_least=5&w=300", headers=bearer)[1].decode()
        self.assertEqual(
            (before["type"], before["content_type"], before["text"]), ("picture", "image/svg+xml", fetched)
        )
        self.db.run("INSERT INTO orders VALUES (3, '华东', 1)")
        self.assertEqual(live.rows(total), [{"total": 11}])
        self.db.run("INSERT INTO orders VALUES (4, '西北', 7)")
        self.assertIn("西北", live.receive(chart)["text"])
        self.assertEqual(self.listed("kind, query, timed"), "endpoint|total|f\nchart|bars|f")

        picture = live.receive(live.subscribe(chart="bars", format="png", params={"w": 200, "h": 120}))
        self.assertEqual(base64.b64decode(picture["base64"])[:4], b"\x89PNG")
        self.assertEqual(live.code(live.subscribe(dashboard="board")), "42501")
        self.assertEqual(live.code(live.subscribe(endpoint="total", params={"p_other": 1})), "22023")
        self.assertEqual(live.code(live.subscribe(chart="missing")), "42704")
        self.assertEqual(live.code(live.subscribe("SELECT 1")), "42501")
        self.assertEqual(summarize(live.query("SELECT 1")), ["42501", "idle"])
        self.db.run("REVOKE SELECT ON ENDPOINT total FROM app; REVOKE SELECT ON CHART bars FROM app")
        self.assertEqual((live.code(total), live.code(chart)), ("42501", "42501"))

        owner = self.log_in(settings={"TimeZone": "Asia/Shanghai"})
        self.assertIn("西北", owner.receive(owner.subscribe(dashboard="board", params={"tz": "UTC"}))["text"])
        zone = owner.subscribe("SELECT current_setting('TimeZone') AS zone")
        self.assertEqual(owner.rows(zone), [{"zone": "Asia/Shanghai"}])

    def test_nothing_arrives_after_a_revocation(self):
        live = self.log_in(**ANN)
        count = live.subscribe(COUNT)
        self.assertEqual(live.rows(count), [{"n": 2}])
        self.db.run("REVOKE SELECT ON orders FROM ann")
        self.db.run("INSERT INTO orders VALUES (3)")
        self.assertEqual(live.code(count), "42501")
        self.assertEqual(self.listed("id"), "")

        self.db.run("GRANT SELECT ON orders TO ann")
        [(_, key)] = self.db.rows("CREATE API KEY k FOR ROLE ann")
        live = self.log_in(token=key)
        self.assertEqual(live.rows(live.subscribe(COUNT)), [{"n": 3}])
        self.db.run("DROP API KEY k FOR ROLE ann; INSERT INTO orders VALUES (4)")
        self.assertEqual((live.ending(), live.waiting), ((POLICY, "28000"), []))
        self.assertEqual(self.open(token=key).ending(), (POLICY, "28000"))

    def test_a_socket_ends_with_the_account_that_opened_it(self):
        changes = [f"ALTER ROLE ann {option}" for option in ("NOLOGIN", "PASSWORD 'new'", "VALID UNTIL '2020-01-01'")]
        for number, change in enumerate([*changes, "DROP SESSIONS FOR ROLE ann"]):
            self.db.run("ALTER ROLE ann LOGIN PASSWORD 'secret' VALID UNTIL 'infinity'")
            live = self.log_in(tls=True, **ANN)
            self.db.run("ALTER ROLE ann VALID UNTIL '2999-01-01'")
            self.assertEqual(live.rows(live.subscribe(COUNT)), [{"n": 2 + number}])
            self.db.run(f"{change}; INSERT INTO orders VALUES ({10 + number})")
            self.assertEqual((live.ending(), live.waiting), ((POLICY, "28000"), []), change)

    def test_rows_and_refusals_are_those_of_the_wire(self):
        self.db.run("""
            ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY small ON orders USING (amount < 15);
            CREATE MASKING POLICY initial (v text) RETURNS text AS left(v, 1) || '*';
            ALTER TABLE orders ALTER COLUMN region SET MASKING POLICY initial;
            CREATE TABLE private (n int); CREATE SEQUENCE numbers; GRANT ALL ON numbers TO ann
        """)
        live, wire = self.log_in(**ANN), self.server.connect(self.tenant, **ANN)
        self.addCleanup(wire.close)
        sql = (
            "SELECT *, 1.5 AS d, ARRAY[1, NULL] AS a, '{\"k\": true}'::jsonb AS j, date '2026-01-02' AS day FROM orders"
        )
        expected = json.loads(wire.run(f"SELECT json_agg(q) FROM ({sql}) q"))
        self.assertEqual([row["region"] for row in expected], ["华*"])
        self.assertEqual(live.rows(live.subscribe(sql)), expected)
        self.assertEqual(summarize(live.query(sql)), [list(expected[0].values()), "SELECT 1", "idle"])
        for sql in ["TABLE private", "TABLE missing", "SELECT nothing FROM orders", "SELECT 1 / 0", "SELEC"]:
            code, message = wire.error(sql).split(" | ")[0].split(" ", 1)
            for error in (live.receive(live.subscribe(sql))["error"], live.query(sql)[-2]["error"]):
                self.assertEqual((error["code"], error["message"]), (code, message))
        for sql in ["DELETE FROM orders", "SELECT 1; SELECT 2", "SELECT * FROM orders FOR UPDATE", "SET ROLE ann"]:
            self.assertEqual(live.code(live.subscribe(sql)), "0A000", sql)
        self.assertEqual(live.code(live.subscribe("SELECT nextval('numbers')")), "25006")

        # A role sees only its own subscriptions.
        admin = self.log_in()
        admin.rows(admin.subscribe("SELECT 1"))
        self.assertEqual(wire.run("SELECT role_name FROM sys.live_queries"), "ann")

    def test_a_slow_reader_gets_only_the_newest_and_causes_no_work(self):
        slow = self.enterContext(ManualLive(self.server, self.tenant))
        slow.send("subscribe", id="slow", sql=COUNT)
        wait_for(lambda: self.listed("runs") == "1")
        live = self.log_in()
        count = live.subscribe(COUNT)
        for n in range(2, 6):
            self.assertEqual(live.rows(count), [{"n": n}])
            self.db.run(f"INSERT INTO orders VALUES ({n + 1})")
        self.assertEqual(self.listed("id, runs").splitlines()[0], "slow|1")
        self.assertEqual([slow.receive()["data"] for _ in range(2)], [[{"n": 2}], [{"n": 6}]])

    def test_a_query_waits_for_its_reader_and_can_be_cancelled(self):
        slow = self.enterContext(ManualLive(self.server, self.tenant))
        slow.send("query", id=1, sql="SELECT n, repeat('x', 200) FROM generate_series(1, 1000000000) n")
        self.assertEqual([slow.receive()["type"] for _ in range(2)], ["columns", "rows"])
        used = []

        def has_stopped():
            used.append(read_metric(self.server, "sightline_usage_result_bytes_total"))
            return len(used) > 5 and used[-6] == used[-1] > 0

        wait_for(has_stopped)
        self.assertLess(used[-1], 64 << 20)
        slow.send("cancel", id=1)
        while (message := slow.receive())["type"] == "rows":
            pass
        self.assertEqual((message["error"]["code"], slow.receive()["type"]), ("57014", "ready"))

    def test_an_editor_has_a_session(self):
        live = self.log_in()
        count = live.subscribe(COUNT)
        self.assertEqual(live.rows(count), [{"n": 2}])
        self.assertEqual(summarize(live.query("BEGIN")), ["BEGIN", "open"])
        inserted = live.query("INSERT INTO orders VALUES ($1, $2) RETURNING id, id", params=[3, "北"])
        self.assertEqual(inserted[0]["columns"], [{"name": name, "type": "integer"} for name in ("id", "id_2")])
        self.assertEqual(summarize(inserted), [[3, 3], "INSERT 0 1", "open"])
        self.assertEqual(live.rows(live.subscribe(COUNT)), [{"n": 2}])
        self.assertEqual(summarize(live.query("COMMIT")), ["COMMIT", "idle"])
        self.assertEqual(live.rows(count), [{"n": 3}])

        # The statements of one message are one transaction.
        failed = live.query("DELETE FROM orders; SELECT '界', nothing FROM orders")
        self.assertEqual((summarize(failed), failed[-2]["error"]["position"]), (["DELETE 3", "42703", "idle"], 33))
        self.assertEqual(self.db.run(COUNT), "3")
        notice = live.query("DO $$BEGIN RAISE WARNING '注意'; END$$")[0]["notice"]
        self.assertEqual((notice["severity"], notice["message"]), ("WARNING", "注意"))
        self.assertEqual(summarize(live.query("COPY orders FROM STDIN")), ["0A000", "idle"])
        self.assertEqual(summarize(live.query("SELECT 9007199254740993", numbers="string"))[0], ["9007199254740993"])
        self.assertEqual(summarize(live.query(" ")), ["idle"])
        live.query("LISTEN news")
        self.db.run("NOTIFY news, 'hello'")
        self.assertEqual(live.receive()["payload"], "hello")

        # Cancelling fails the transaction, so what is queued behind does not commit.
        live.query("BEGIN; DELETE FROM orders")
        sleeping, commit = live.start("query", sql="SELECT pg_sleep(600)"), live.start("query", sql="COMMIT")
        wait_for(lambda: self.db.run("SELECT 1 FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'"))
        self.db.run("INSERT INTO orders VALUES (4)")
        self.assertEqual(live.rows(count), [{"n": 4}])
        live.send("cancel", id=sleeping)
        self.assertEqual(summarize(live.finish(sleeping)), ["57014", "failed"])
        self.assertEqual(summarize(live.finish(commit)), ["ROLLBACK", "idle"])

        live.start("query", sql="BEGIN; DELETE FROM orders; SELECT pg_sleep(601)")
        live.subscribe("SELECT pg_sleep(602)")
        sessions = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()"
        wait_for(lambda: self.db.run(f"{sessions} AND query LIKE 'SELECT pg_sleep(60_)'") == "2")
        live.socket.close()
        wait_for(lambda: self.db.run(sessions) == "1")
        self.assertEqual(self.db.run(COUNT), "4")

    def test_logins(self):
        self.assertEqual(self.open().user(), "sightline")
        self.assertEqual(self.open(tls=True, **ANN).user(), "ann")
        self.assertEqual(self.open(user="ann", password="wrong").ending(), (POLICY, "28P01"))
        self.assertEqual(self.open(token="wrong\n").ending(), (POLICY, "28000"))
        self.assertEqual(self.open(token="令牌").ending(), (POLICY, "28000"))
        self.assertEqual(self.open(headers={"X-Forwarded-For": "192.0.2.1"}).ending(), (POLICY, "28000"))
        self.assertEqual(self.enterContext(Live(self.server, "missing")).ending(), (POLICY, "3D000"))
        early = self.open(login=False)
        early.subscribe(COUNT)
        self.assertEqual((early.ending(), early.waiting), ((POLICY, "28000"), []))
        with self.assertRaisesRegex(InvalidStatus, "400"):
            open_socket(self.server, f"/ws/{self.tenant}?token=x")
        self.assertEqual(self.server.http(f"/ws/{self.tenant}")[0], 400)

        browser = Browser(self.server, tls=True)
        browser.send("POST", "/api/v1/auth/login", {"tenant": self.tenant, "cookie": True, **ANN})
        cookie = {"Cookie": "; ".join(f"{name}={value}" for name, value in browser.cookies.items())}
        live = self.open(tls=True, headers=cookie, origin=f"https://{self.server.host}:{self.server.http_port}")
        self.assertEqual((live.user(), live.rows(live.subscribe(COUNT))), ("ann", [{"n": 2}]))
        for headers in (cookie, None):
            with self.assertRaisesRegex(InvalidStatus, "403"):
                self.open(tls=True, headers=headers, origin="https://other.example")
        self.db.run("DROP SESSIONS FOR ROLE ann")
        self.assertEqual(live.ending(), (POLICY, "28000"))

    def test_quotas_pause_a_subscription(self):
        self.db.run("CREATE QUOTA few FOR '1 day' MAX (queries = 1) TO ROLE ann")
        live = self.log_in(**ANN)
        count = live.subscribe(COUNT)
        self.assertIn("100% of queries", live.receive(count)["notice"]["message"])
        self.assertEqual(live.rows(count), [{"n": 2}])
        self.db.run("INSERT INTO orders VALUES (3)")
        refusal = live.receive(count)
        self.assertEqual((refusal["error"]["code"], refusal["paused"]), ("53400", True))
        self.assertEqual(self.listed("runs, updates"), "2|1")
        self.db.run("DROP QUOTA few")
        self.assertEqual(live.rows(count), [{"n": 3}])

        self.db.run("ALTER ROLE ann CONNECTION LIMIT 1")
        self.assertEqual(self.open(**ANN).ending(), (1013, "53300"))

    def test_limits_and_bad_messages(self):
        live = self.log_in()
        self.assertEqual(len(live.rows(live.subscribe("SELECT generate_series(1, 10000)"))), 10000)
        for code, fields in [
            ("54000", {"sql": "SELECT generate_series(1, 10001)"}),
            ("54000", {"sql": "SELECT repeat('x', 1000000) FROM generate_series(1, 9)"}),
            ("08P01", {"sql": "SELECT $1::int"}),
            ("22023", {"sql": "SELECT 1", "interval_ms": 199}),
            ("22023", {"sql": "SELECT 1", "chart": "both"}),
            ("22023", {}),
            ("22P02", {"sql": "SELECT $1::int", "params": ["x"]}),
            ("22023", {"sql": "SELECT 1", "unknown": 1}),
        ]:
            self.assertEqual(live.code(live.subscribe(**fields)), code, fields)
        requests = [live.subscribe("SELECT 1") for _ in range(100)]
        self.assertEqual([live.receive(request)["type"] for request in requests], ["result"] * 99 + ["error"])
        live.send("ping")
        self.assertEqual(live.receive(), {"type": "pong"})

        sleep = {"type": "query", "sql": "SELECT pg_sleep(600)"}
        for ending, messages in [
            ((POLICY, "22P02"), ["{"]),
            ((POLICY, "54001"), ["[" * 100_000]),
            ((POLICY, "22023"), ['{"type": "other"}']),
            ((POLICY, "08P01"), [json.dumps(sleep | {"id": 1})]),
            ((1003, "0A000"), [b"{}"]),
            ((1009, "54000"), [" " * ((1 << 20) + 1)]),
            ((POLICY, "53400"), [json.dumps(sleep | {"id": n, "params": ["x" * 1_000_000]}) for n in range(2, 7)]),
            ((POLICY, "53400"), ['{"type": "cancel", "id": 2}'] * 5000),
        ]:
            with self.subTest(message=messages[0][:30]):
                live = self.log_in()
                live.start("query", sql="SELECT pg_sleep(600)")
                live.send_until_closed(messages)
                self.assertEqual(live.ending(), ending)

        with ManualLive(self.server, self.tenant) as pinging:
            for _ in range(2000):
                pinging.protocol.send_ping(b"")
            pinging.send("ping")
            self.assertEqual(pinging.receive()["error"]["code"], "53400")


class Lifetime(unittest.TestCase):
    @unittest.skipUnless(SOAK, "waits for timeouts")
    def test_timeouts(self):
        server = Server(websocket_timeout="3s", authentication_timeout="2s", access_token_lifetime="3s")
        self.addCleanup(server.close)
        db = server.connect()
        self.addCleanup(db.close)
        db.run(ORDERS)

        def open_live(**options):
            return self.enterContext(Live(server, "sightline", **options))

        healthy, silent = open_live(), open_live(login=False)
        healthy.user()
        count = healthy.subscribe(COUNT)
        idle = open_live(settings={"idle_session_timeout": "100ms"})
        in_block = open_live(settings={"idle_in_transaction_session_timeout": "100ms"})
        in_block.query("BEGIN")
        deaf = self.enterContext(ManualLive(server, "sightline"))
        deaf.send("subscribe", id="deaf", sql=COUNT)
        self.assertEqual(deaf.receive()["type"], "result")
        tokens = json.loads(server.http("/api/v1/auth/login", "POST", json.dumps(ANN).encode())[1])
        expiring = open_live(token=tokens["access_token"])
        expiring.user()

        endings = [live.ending() for live in (silent, idle, in_block, expiring)]
        self.assertEqual(endings, [(POLICY, code) for code in ("28000", "57P05", "25P03", "28000")])
        wait_for(lambda: read_metric(server, "sightline_websocket_connections") == 1)
        self.assertEqual(db.run("SELECT id FROM sys.live_queries"), str(count))

    def test_a_client_may_vanish_while_rows_are_sent(self):
        server = Server()
        self.addCleanup(server.close)
        for _ in range(5):
            # Closing with unread rows resets the connection.
            with ManualLive(server, "sightline") as live:
                live.send("query", id=1, sql="SELECT n, repeat('x', 200) FROM generate_series(1, 1000000000) n")
                self.assertEqual([live.receive()["type"] for _ in range(2)], ["columns", "rows"])
        wait_for(lambda: read_metric(server, "sightline_websocket_connections") == 0)
        self.assertNotIn("panic", server.log.read_text())

    def test_a_stop_cancels_queries_and_closes_sockets(self):
        server = Server()
        self.addCleanup(server.close)
        db = server.connect()
        self.addCleanup(db.close)
        live, early = (self.enterContext(Live(server, "sightline", login=login)) for login in (True, False))
        sleeping = live.start("query", sql="SELECT pg_sleep(600)")
        wait_for(lambda: db.run("SELECT 1 FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'"))
        if "--serve" in server.process.args:
            # The test binary stops at the end of its input.
            server.process.stdin.close()
            server.process.stdin = None
        else:
            server.process.terminate()
        self.assertEqual([live.ending(), early.ending()], [(RESTART, "57P01")] * 2)
        self.assertEqual(summarize(live.finish(sleeping)), ["57014", "idle"])
        self.assertEqual(server.process.wait(60), 0)


@unittest.skipUnless(SOAK, "starts a cluster")
class Relayed(ClusterTest):
    def test_any_node_serves_a_socket_until_the_leader_changes(self):
        cluster = self.enterContext(Cluster())
        cluster.wait_settled()
        cluster.balance()
        tenant = cluster.create_tenant("shop")
        cluster.run_once(ORDERS, tenant)
        home = cluster.home(tenant)
        other = cluster.other(home)

        def log_in(node, **options):
            live = self.enterContext(Live(node, tenant, **options))
            live.user()
            return live

        direct, relayed, editor = log_in(home), log_in(other, **ANN), log_in(other)
        replica = log_in(other, settings={"replica_lag": "0"})
        counts = [(live, live.subscribe(COUNT)) for live in (direct, relayed, replica)]
        slow = self.enterContext(ManualLive(other, tenant))
        slow.send("subscribe", id="slow", sql=COUNT)
        wait_until(lambda: cluster.run("SELECT runs FROM sys.live_queries WHERE id = 'slow'", tenant) == "1", "a run")
        for n in (2, 3, 4):
            self.assertEqual([live.rows(count) for live, count in counts], [[{"n": n}]] * 3)
            self.assertEqual(summarize(editor.query(f"INSERT INTO orders VALUES ({n + 1})")), ["INSERT 0 1", "idle"])
        self.assertEqual([slow.receive()["data"] for _ in range(2)], [[{"n": 2}], [{"n": 5}]])
        self.assertEqual(replica.rows(counts[2][1]), [{"n": 5}])
        self.assertEqual(Live(other, tenant, user="ann", password="wrong").ending(), (POLICY, "28P01"))
        self.assertEqual(Live(other, tenant, headers={"Via": "1.1 proxy"}).ending(), (POLICY, "28000"))
        sleeping = editor.start("query", sql="SELECT pg_sleep(600)")
        editor.send("cancel", id=sleeping)
        self.assertEqual(summarize(editor.finish(sleeping)), ["57014", "idle"])
        slow.socket.close()
        wait_until(lambda: cluster.run("SELECT count(*) FROM sys.live_queries", tenant) == "2", "the end of a socket")

        editor.start("query", sql="SELECT pg_sleep(601)")
        running = "SELECT 1 FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(601)'"
        wait_until(lambda: cluster.run(running, tenant), "the query")
        home.kill()
        self.assertEqual((relayed.ending(), editor.ending()), ((RESTART, "57P01"), (RESTART, "08007")))
        cluster.run("INSERT INTO orders VALUES (6) ON CONFLICT DO NOTHING", tenant)
        while (message := replica.receive(counts[2][1]))["type"] == "error":
            self.assertTrue(message["paused"])
        self.assertIn(message["data"], ([{"n": 5}], [{"n": 6}]))

        # A node that stops hands its groups over, which ends their sockets too.
        home.start()
        cluster.wait_settled()
        cluster.balance()
        home = cluster.home(tenant)
        sockets = [log_in(node, **ANN) for node in (home, cluster.other(home))]
        self.assertEqual([live.rows(live.subscribe(COUNT)) for live in sockets], [[{"n": 6}]] * 2)
        home.terminate()
        self.assertEqual([live.ending() for live in sockets], [(RESTART, "57P01")] * 2)
