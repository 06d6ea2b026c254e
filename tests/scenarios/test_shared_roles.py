"""Customers who share a role are different users if their claims differ."""

from harness import ServerTest, wait_for
from live import Live


class SharedRole(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run("CREATE ROLE customer; ALTER ROLE customer SET log_min_duration_statement = 0")
        self.keys = {}
        self.a, self.same, self.b = (
            self.connect(name, f"""claims = '{{"org": "{name[0]}"}}'""") for name in ("a", "a2", "b")
        )
        self.plain = self.connect("plain", "scope = 'all'")

    def connect(self, name, option):
        [(_, self.keys[name])] = self.db.rows(f"CREATE API KEY {name} FOR ROLE customer WITH ({option})")
        [(user,)] = self.db.rows(f"SELECT key_id FROM sys.api_keys WHERE name = '{name}'")
        db = self.server.connect(self.tenant, user, self.keys[name])
        self.addCleanup(db.close)
        return db

    def test_views_show_only_the_statements_of_equal_claims(self):
        self.a.run("SELECT 1 AS zebra")
        live = self.enterContext(Live(self.server, self.tenant, token=self.keys["a"]))
        live.user()
        live.rows(live.subscribe("SELECT 'zebra'"))
        for view in ("pg_stat_activity", "sys.live_queries", "sys.slow_queries"):
            seen = ["zebra" in db.run(f"TABLE {view}") for db in (self.db, self.same, self.b, self.plain)]
            self.assertEqual(seen, [True, True, False, False], view)
        self.assertEqual(["zebra" in db.run("TABLE pg_stat_statements") for db in (self.db, self.b)], [True, False])

    def test_signals_need_equal_claims(self):
        pid = self.a.run("SELECT pg_backend_pid()")
        for function in ("pg_cancel_backend", "pg_terminate_backend"):
            for db in (self.b, self.plain):
                self.assertRegex(db.error(f"SELECT {function}({pid})"), "^42501")
            self.assertEqual(self.same.run(f"SELECT {function}({pid})"), "t")

    def test_notifications_stay_with_their_customer(self):
        heard = {db: [] for db in (self.db, self.same, self.b)}
        for db, payloads in heard.items():
            db.raw.add_notify_handler(lambda message, payloads=payloads: payloads.append(message.payload))
            db.run("LISTEN news")
        self.a.run("NOTIFY news, 'private'")
        self.db.run("NOTIFY news, 'all'")
        wait_for(lambda: all(db.run("SELECT 1") and "all" in payloads for db, payloads in heard.items()))
        self.assertEqual(list(heard.values()), [["private", "all"], ["private", "all"], ["all"]])
