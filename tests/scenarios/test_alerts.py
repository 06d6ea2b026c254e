"""No data, closing of incidents, notifications of schedules, and warnings about DDL."""

from harness import ServerTest, wait_for
from mocks import HttpMock

KEYED = "KEYED BY (host) WHEN cpu > 90 THEN CRITICAL"


class AlertTest(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    def setUp(self):
        super().setUp()
        self.receiver, self.seen = HttpMock(), 0
        self.addCleanup(self.receiver.close)
        self.db.run(f"""CREATE TABLE load (host text, cpu float8); CREATE SECRET url AS '{self.receiver.url("hook")}';
                        CREATE CHANNEL hook TYPE webhook WITH (url = SECRET url)""")

    def alert(self, clauses, query="SELECT * FROM load", notify="hook"):
        self.db.run(f"CREATE OR REPLACE ALERT a MANUAL {clauses} NOTIFY {notify} AS {query}")

    def news(self):
        """What the receiver got since the last call: event, cause and label values of each instance."""
        wait_for(lambda: self.db.run("SELECT 1 FROM sys.notifications WHERE status IN ('queued', 'sending')") == "")
        bodies, self.seen = self.receiver.bodies("hook")[self.seen :], len(self.receiver.requests["hook"])
        words = ([body["event"], body["cause"], *i["labels"].values()] for body in bodies for i in body["instances"])
        return sorted(" ".join(filter(None, line)) for line in words)

    def evaluate(self, rows=None, name="a"):
        if rows is not None:
            self.db.run("DELETE FROM load" + (rows and f"; INSERT INTO load VALUES {rows}"))
        self.assertEqual(self.db.run(f"SELECT wait_run(run_alert('{name}'))"), "succeeded")
        return self.news()

    def status(self):
        return self.db.run("SELECT health, state FROM sys.alerts")

    def test_null_is_no_data(self):
        average = "SELECT avg(cpu) AS cpu FROM load"
        for clause in ("", "ON NO DATA FIRING"):
            self.alert(f"WHEN cpu > 90 THEN P1 WHEN cpu > 80 THEN P2 {clause}", average, "hook MIN SEVERITY CRITICAL")
            self.assertEqual(self.evaluate("('x', 95)"), ["firing"])
            self.assertEqual(self.evaluate(""), ["nodata"])
            self.assertEqual((self.status(), self.evaluate("('x', 'NaN')")), ("nodata|firing", []))
            self.assertEqual(self.evaluate("('x', 95)"), ["resolved nodata"])
            self.assertEqual(self.receiver.bodies("hook")[-1]["subject"], "[OK] a has data again")
            self.assertEqual((self.evaluate("('x', 5)"), self.status()), (["resolved"], "ok|resolved"))
        self.alert("WHEN cpu > 90 THEN P1 ON NO DATA OK", average)
        self.assertEqual([self.evaluate("('x', 95)"), self.evaluate("")], [["firing"], ["resolved"]])

    def test_a_minimum_sample_does_not_hide_no_data(self):
        for condition, expected in [
            ("cpu IS NOT NULL AND cpu > 90", "resolved"),
            ("coalesce(cpu, 0) > 90", "resolved"),
            ("cpu > 90 AND n >= 1", "nodata"),
        ]:
            self.alert(f"WHEN {condition} THEN P1 ON NO DATA FIRING", "SELECT avg(cpu) AS cpu, count(*) AS n FROM load")
            self.assertEqual([self.evaluate("('x', 95)"), self.evaluate("")], [["firing"], [expected]])

    def test_an_owner_is_told_how_to_get_an_operators_channel(self):
        self.db.run("CREATE ROLE boss")
        self.db.run(f"ALTER TENANT {self.tenant} OWNER TO boss")
        create = "SET ROLE boss; CREATE ALERT b MANUAL NOTIFY hook AS SELECT 1 AS n"
        self.assertRegex(self.db.error(create), "^42501 .*GRANT USAGE ON CHANNEL hook")
        self.db.run(f"GRANT USAGE ON CHANNEL hook TO boss; {create}")

    def test_one_silent_host_fires(self):
        self.alert(f"{KEYED} ON NO DATA FIRING", notify="hook MIN SEVERITY CRITICAL")
        self.assertEqual(self.evaluate("('x', 1), ('y', 1), ('z', 1)"), [])
        self.assertEqual(self.evaluate("('x', 1), ('z', NULL)"), ["nodata y", "nodata z"])
        self.assertEqual((self.status(), self.evaluate()), ("nodata|firing", []))
        self.assertEqual(self.evaluate(""), ["nodata"])
        self.assertEqual(
            self.evaluate("('y', 99), ('z', 1)"),
            ["firing y", "nodata x", "resolved nodata", "resolved nodata y", "resolved nodata z"],
        )
        self.db.run("ALTER ALERT a SET (forget_after = '1 ms')")
        self.assertEqual([self.evaluate(), self.evaluate()], [["resolved missing x"], []])

    def test_no_data_stays_open_while_its_key_is_held(self):
        self.alert(KEYED)
        self.assertEqual(self.evaluate("('x', 99), ('y', 1), ('z', 1)"), ["firing x"])
        self.assertEqual(self.evaluate("('x', NULL), ('y', NULL), ('z', 1)"), ["nodata x", "nodata y"])
        self.assertEqual(
            [self.evaluate("('z', 1)"), self.evaluate(), self.evaluate()], [["resolved missing y"], [], []]
        )
        self.assertEqual(self.evaluate("('x', 1)"), ["resolved nodata x", "resolved x"])

    def test_a_missing_key_follows_on_no_data(self):
        for clauses, expected in [
            ("ON NO DATA OK", ["resolved y"]),
            ("", []),
            ("ON NO DATA OK WITH (missing = 'hold')", []),
            ("WITH (missing = 'fire')", ["nodata y"]),
        ]:
            self.alert(f"{KEYED} {clauses}")
            self.evaluate("('x', 99), ('y', 99)")
            self.assertEqual(self.evaluate("('x', 99)") + self.evaluate(), expected, clauses)

    def test_drops_close_incidents(self):
        for drop in ("DROP ALERT a", "DROP VIEW v CASCADE", "DROP SECRET url CASCADE"):
            self.db.run("CREATE OR REPLACE VIEW v AS SELECT * FROM load")
            self.alert(KEYED, "SELECT * FROM v")
            self.assertEqual(self.evaluate("('x', 99), ('y', 1)"), ["firing x"])
            self.db.run(f"BEGIN; {drop}; ROLLBACK")
            self.assertEqual(self.news(), [])
            self.db.run(drop)
            self.assertEqual(self.news(), ["resolved dropped x"], drop)

    def test_dropping_the_database_closes_incidents(self):
        self.db.run(f"CREATE ALERT a CRON '0 0 29 2 *' {KEYED} NOTIFY hook AS SELECT * FROM load")
        self.assertEqual(self.evaluate("('x', 99)"), ["firing x"])
        admin = self.server.connect()
        self.addCleanup(admin.close)
        admin.run(f"BACKUP TENANT {self.tenant} TO 'open'")
        admin.run(f"RESTORE TENANT {self.tenant} FROM 'open' INTO spare")
        admin.run("DROP DATABASE spare")
        self.assertEqual(self.news(), [])
        admin.run(f"DROP DATABASE {self.tenant} WITH (FORCE)")
        closed = [(body["event"], body["cause"]) for body in self.receiver.bodies("hook")[self.seen :]]
        self.assertEqual((closed, admin.notices), ([("resolved", "dropped")], []))

    def test_changes_close_incidents(self):
        self.alert(f"{KEYED} LABELS (team = 'old')")
        self.assertEqual(self.evaluate("('x', 99)"), ["firing x old"])
        self.alert(f"{KEYED} LABELS (team = 'other')")
        self.db.run("ALTER ALERT a SET LABELS (team = 'new')")
        self.assertEqual([self.news(), self.evaluate()], [["resolved definition x old"], ["firing x new"]])
        self.db.run("ALTER ALERT a SET FOR '1 hour'")
        self.assertEqual(self.evaluate(), [])
        self.db.run("ALTER ALERT a RENAME TO b")
        self.assertEqual(self.evaluate(name="b"), ["firing x new", "resolved definition x new"])
        self.assertEqual([body["alert"] for body in self.receiver.bodies("hook")[-2:]], ["a", "b"])
        self.assertIn("RESET NOTIFY", self.db.error("DROP CHANNEL hook"))
        self.db.run("ALTER ALERT b RESET NOTIFY; DROP CHANNEL hook")
        self.assertEqual(self.news(), ["resolved definition x new"])
        self.assertRegex(self.server.log.read_text(), f"alert event.*{self.tenant}.*firing")

    def test_definitions_that_surprise_get_a_warning(self):
        self.alert("", "SELECT count(*) FROM load WHERE cpu > 999")
        self.assertIn("always fires", self.db.notices[0])
        self.alert("WHEN n > 0 SEVERITY P1", "SELECT host, count(*) AS n FROM load GROUP BY 1")
        self.assertIn("KEYED BY", self.db.notices[0])
        self.assertIn("WHEN n > 0 THEN CRITICAL", self.db.run("SHOW CREATE ALERT a"))
        self.alert("", "SELECT count(*) FROM load HAVING count(*) > 1")
        self.assertEqual(self.db.notices, [])

    def test_a_schedule_notifies(self):
        self.db.run("CREATE SCHEDULE s MANUAL NOTIFY hook DO INSERT INTO load (host, cpu) VALUES ('x', 1)")

        def run():
            return self.db.run("SELECT wait_run(run_schedule('s'))"), self.news()

        self.assertEqual(run(), ("succeeded", []))
        self.db.run("ALTER TABLE load RENAME TO old")
        self.assertEqual([run(), run()], [("failed", ["error"]), ("failed", [])])
        self.assertEqual(self.receiver.bodies("hook")[0]["subject"], "[WARNING] s has failed")
        self.assertEqual(self.db.rows("SHOW SCHEDULES")[0][-1], 'relation "load" does not exist')
        self.db.run("ALTER TABLE old RENAME TO load")
        self.assertEqual(run(), ("succeeded", ["resolved error"]))
        self.assertEqual(self.db.run("SELECT last_error FROM sys.schedules"), "")
        self.assertEqual([row[2] for row in self.db.rows("SHOW NOTIFICATIONS LIKE 's'")], ["resolved", "error"])

    def test_ddl_under_a_schedule_warns(self):
        self.db.run("""CREATE TABLE other (cpu int); CREATE SCHEDULE s MANUAL DO DELETE FROM load WHERE cpu > 1;
                       CREATE SCHEDULE t MANUAL DO EXECUTE CHANNEL hook""")
        for ddl, warned in [
            ("DROP TABLE load", "s"),
            ("ALTER TABLE load RENAME TO x", "s"),
            ("DROP CHANNEL hook", "t"),
            ("ALTER TABLE load RENAME cpu TO c", "s"),
            ("ALTER TABLE load DROP cpu", "s"),
            ("ALTER TABLE load DROP host", ""),
            ("DROP TABLE other", ""),
        ]:
            self.db.run(f"BEGIN; {ddl}; ROLLBACK")
            self.assertEqual(
                [n.split(":")[0] for n in self.db.notices],
                [f'01000 schedule "{s}" may fail from now on' for s in warned],
                ddl,
            )

    def test_a_column_or_function_is_not_taken_for_an_object(self):
        self.db.run("""CREATE CHANNEL cpu TYPE log; CREATE CHART count AS SELECT 1 AS n;
                       CREATE SCHEDULE load MANUAL DO SELECT 1;
                       CREATE SCHEDULE plain MANUAL DO SELECT count(cpu) FROM load""")
        drops = ["DROP CHANNEL cpu", "DROP CHART count", "DROP SCHEDULE load"]

        def list_warned(ddl):
            self.db.run(f"BEGIN; {ddl}; ROLLBACK")
            return [notice.split('"')[1] for notice in self.db.notices]

        self.assertEqual([list_warned(ddl) for ddl in drops], [[], [], []])
        self.db.run("""CREATE SCHEDULE by_keyword MANUAL DO EXECUTE CHANNEL cpu;
                       CREATE SCHEDULE by_string MANUAL DO SELECT run_schedule('load')""")
        self.assertEqual([list_warned(ddl) for ddl in drops], [["by_keyword"], [], ["by_string"]])

    def test_pg_cron_functions(self):
        job = self.db.run("SELECT cron.schedule('0 3 */2 * 3', 'SELECT 1')")
        self.assertEqual(self.db.rows("SELECT schedule, jobname FROM cron.job"), [("0 3 */2 * 3", None)])
        self.assertEqual(
            self.db.run("SELECT extract(dow FROM next_run_at), extract(day FROM next_run_at) % 2 FROM sys.schedules"),
            "3|1",
        )
        self.db.run(f"SELECT cron.alter_job({job}, '@midnight', active := false)")
        self.db.run(f"SELECT cron.alter_job(job_id => {job}, command => 'SELECT 2')")
        self.assertEqual(self.db.run("SELECT schedule, command, active FROM cron.job"), "@midnight|SELECT 2|f")
        self.assertEqual(self.db.run("SELECT cron.unschedule(jobid) FROM cron.job"), "t")
        self.assertIn("42704", self.db.error(f"SELECT cron.unschedule({job})"))
        self.db.run("SELECT cron.schedule('often', '1 second', 'SELECT 1')")
        self.db.run("SELECT cron.schedule('boot', '@reboot', $$INSERT INTO load VALUES ('boot', 1)$$)")
        wait_for(lambda: self.db.run("SELECT 1 FROM cron.job_run_details"))
        self.assertEqual(self.db.run("SELECT count(*) FROM load"), "0")
        self.server.restart()
        db = self.server.connect(self.tenant)
        self.addCleanup(db.close)
        self.assertEqual(wait_for(lambda: db.run("SELECT host FROM load")), "boot")
        db.run("SELECT cron.unschedule('often')")

    def test_pg_cron_job_ids_follow_the_search_path(self):
        self.db.run("CREATE SCHEMA other")
        for schema in "public", "other":
            self.db.run(f"SET search_path = {schema}")
            job = self.db.run("SELECT cron.schedule('twin', '@yearly', 'SELECT 1')")
            self.assertEqual(self.db.run(f"SELECT schema_name FROM sys.objects WHERE object_id = {job}"), schema)

    def test_show_lists(self):
        self.db.run(
            "SILENCE ALERT ALL FOR '1 hour'; CREATE PROBE p MANUAL TYPE tcp WITH (host = '127.0.0.1', port = 1)"
        )
        self.assertEqual(self.db.run("SHOW TABLES"), "public|load|BASE TABLE")
        self.assertEqual(
            [
                len(self.db.rows(f"SHOW {what}"))
                for what in ("SILENCES", "TENANTS LIKE 'sight%'", "PROBE HISTORY LIKE 'p'")
            ],
            [1, 1, 0],
        )
