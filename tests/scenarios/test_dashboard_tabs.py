"""Tabs, folders and preferences, without a browser."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from harness import ServerTest
from reports import read_pages
from test_dashboards import DashboardTest
from test_dumps import restore_script, run_program

TABS = """
CREATE CHART one AS SELECT 1111 AS n;
CREATE CHART two AS SELECT 2222 AS n;
CREATE DASHBOARD review WITH (folder = 'Sales/周报') AS
TAB 'Summary' (ROW (one) HEIGHT 100, ROW (TEXT 'Notes') HEIGHT 100), TAB '<b>明细' (ROW (two, one) HEIGHT 100)"""


class Tabs(DashboardTest):
    def setUp(self):
        super().setUp()
        self.db.run(TABS)
        self.path = f"/dashboards/{self.tenant}/review"

    def test_a_page_has_one_tab_and_a_file_has_all(self):
        signed = self.db.run("SELECT dashboard_url('review')")
        for tab, panels in [({}, ["0"]), ({"view.tab": "<b>明细"}, ["1", "2"]), ({"view.tab": "Renamed"}, ["0"])]:
            self.assertEqual(re.findall(r' data-panel="(\d+)"', self.get(signed, **tab)), panels)
        self.assertEqual([row["tab"] for row in self.describe()["rows"]], ["Summary", "Summary", "<b>明细"])
        self.assertIn("2,222", self.get(panel=1, **{"view.tab": "Summary", "view.other": "x"}))

        first, second = read_pages(self.server.http(f"{self.path}.pdf")[1])
        self.assertEqual(("Summary" in first, "2,222" in first, "2,222" in second), (True, False, True))
        self.assertIn("&lt;b&gt;明细", self.get(f"{self.path}.svg"))
        self.assertEqual(re.findall("== (.*) ==", self.get(f"{self.path}.txt")), ["Summary", "<b>明细"])
        self.assertNotIn("Notes", self.get(f"{self.path}.txt", **{"view.tab": "<b>明细"}))
        self.assertEqual(self.refusal(f"{self.path}.txt", **{"view.tab": "Renamed"}), (400, "22023"))

    def test_definitions_keep_tabs_and_folders(self):
        self.db.run("CREATE REPORT r WITH (folder = 'a') AS TEXT 'x'; ALTER CHART one SET (folder = 'b/c')")
        definition = self.db.run("SELECT definition FROM sys.objects WHERE name = 'review'")
        self.db.run(f"DROP DASHBOARD review; {definition}")
        tabs = self.db.run("SELECT array_agg(tab ORDER BY row_number) FROM sys.dashboard_panels WHERE name = 'review'")
        self.assertEqual(tabs, "{Summary,Summary,<b>明细,<b>明细}")
        folders = [self.db.run(f"SELECT max(folder) FROM sys.{kind}") for kind in ("charts", "dashboards", "reports")]
        self.assertEqual(folders, ["b/c", "Sales/周报", "a"])
        for layout, code in [
            ("TAB 'a' (ROW (one)), TAB 'a' (ROW (two))", '42601.*tab "a" specified more than once'),
            ("TAB 'a' (ROW (one)), TAB 'b' (ROW (one)), TAB 'a ' (ROW (two))", '42601.*tab "a" specified'),
            ("TAB 'a' (ROW (one)), ROW (two)", "42601"),
            ("TAB 'a' ()", "42601"),
            ("TAB ' ' (ROW (one))", "42P17"),
            (", ".join(f"TAB '{n}' (ROW (one))" for n in range(21)), "42P17"),
        ]:
            self.assertRegex(self.db.error(f"CREATE DASHBOARD bad AS {layout}"), f"^{code}")
        for folder in "", "/a", "a//b", "a /b", "x" * 201:
            self.assertRegex(self.db.error(f"ALTER CHART one SET (folder = '{folder}')"), "^22023")


class Preferences(ServerTest):
    def test_each_role_has_its_own_within_limits(self):
        self.db.run("CREATE ROLE ann LOGIN; CALL sys.set_preference('a', '1')")
        ann = self.enterContext(closing(self.server.connect(self.tenant, "ann")))
        ann.run("""CALL sys.set_preference('a', '{"id":9007199254740993}'); CALL sys.set_preference('b:c', '2')""")
        ann.run("BEGIN; CALL sys.set_preference('a', NULL); ROLLBACK")
        self.assertEqual(ann.run("SELECT name, value FROM sys.preferences"), 'a|{"id": 9007199254740993}\nb:c|2')
        self.assertEqual(self.db.run("SET ROLE ann; SELECT name, value FROM sys.preferences"), "a|1")
        self.db.run("RESET ROLE")

        large = f"""'"{"x" * 60_000}"'"""
        for arguments, code in [
            ("'a', '{'", "22P02"),
            ("NULL, '1'", "22023"),
            (f"'{'n' * 201}', '1'", "54000"),
            (f"'a', '{'1' * 70_000}'", "54000"),
        ]:
            self.assertRegex(ann.error(f"CALL sys.set_preference({arguments})"), f"^{code}")
        ann.run("; ".join(f"CALL sys.set_preference('{n}', {large})" for n in range(17)))
        self.assertRegex(ann.error(f"CALL sys.set_preference('more', {large})"), "^54000")
        ann.run(f"CALL sys.set_preference('0', NULL); CALL sys.set_preference('more', {large})")
        self.assertEqual(ann.run("SELECT count(*) FROM sys.preferences"), "19")

    def connect(self, database, role):
        return self.enterContext(closing(self.server.connect(database, role)))

    def test_those_about_a_dropped_object_are_removed(self):
        self.db.run("CREATE TABLE kept (n int); CREATE VIEW gone AS SELECT 1")
        oids = [self.db.run(f"SELECT '{name}'::regclass::oid") for name in ("kept", "gone")]
        self.db.run(";".join(f"CALL sys.set_preference('star@oid:{oid}', 'true')" for oid in oids))
        self.db.run("DROP VIEW gone; CREATE SEQUENCE numbers")
        self.assertEqual(self.db.run("SELECT name FROM sys.preferences"), f"star@oid:{oids[0]}")
        for oid in oids[1], self.db.run("SELECT 'numbers'::regclass::oid"):
            self.assertRegex(self.db.error(f"CALL sys.set_preference('star@oid:{oid}', 'true')"), "^42704")
        self.db.run(f"CALL sys.set_preference('star@oid:{oids[1]}', NULL); CALL sys.set_preference('a', '1')")
        self.assertEqual(self.db.run("SELECT name FROM sys.preferences"), f"a\nstar@oid:{oids[0]}")

    def test_a_dump_has_those_that_its_role_may_read(self):
        self.db.run("CREATE ROLE ann LOGIN; CREATE ROLE bo LOGIN; CREATE VIEW 订单 AS SELECT 1 AS n")
        self.db.run("CREATE CHART 订单 AS SELECT 1 AS n; CALL sys.set_preference('a', '\"of the operator\"')")
        self.db.run(f'ALTER DATABASE "{self.tenant}" OWNER TO bo')
        read_oids = "SELECT '订单'::regclass::oid::int8, chart_id::int8 FROM sys.charts"
        ann, before = self.connect(self.tenant, "ann"), self.db.run(read_oids).split("|")
        ann.raw.execute("CALL sys.set_preference('a:b', %s)", [r"""["of ann's 周报 \\ ;", 9007199254740993]"""])
        ann.run(f"CALL sys.set_preference('view@oid:{before[0]}', '1')")
        ann.run(f"CALL sys.set_preference('chart@oid:{before[1]}', '2')")
        self.connect(self.tenant, "bo").run("CALL sys.set_preference('a', '\"of bo\"')")

        scripts = {}
        for role, expected in ("sightline", ["ann", "bo", "the"]), ("bo", ["ann", "bo"]), ("ann", ["ann"]):
            scripts[role] = run_program(self.server, "pg_dump", f"--username={role}", self.tenant).stdout
            self.assertEqual(sorted(re.findall(r'"of (ann|bo|the)\b', scripts[role])), expected)

        copy = f"{self.tenant[-50:]}_copy"
        self.db.run(f'CREATE DATABASE "{copy}"')
        operator = self.connect(copy, "sightline")
        operator.run("CREATE TABLE takes_an_oid (n int)")
        self.assertEqual(restore_script(self.server, copy, scripts["sightline"]), "")
        after = operator.run(read_oids).split("|")
        self.assertNotEqual(after, before)
        read = "SELECT name, value, updated_at FROM sys.preferences"
        expected = re.sub(r"(?<=@oid:)\d+", lambda oid: after[before.index(oid[0])], ann.run(read))
        self.assertEqual(self.connect(copy, "ann").run(read), expected)
        self.assertEqual(operator.run(read), self.db.run(read))

    def test_a_role_cannot_restore_those_of_another(self):
        self.db.run("CREATE ROLE ann LOGIN; CREATE ROLE bo LOGIN")
        self.db.run(f'ALTER DATABASE "{self.tenant}" OWNER TO bo')
        people = {role: self.connect(self.tenant, role) for role in ("ann", "bo", "sightline")}
        for writer in "ann", "bo":
            entries = [{"role": role, "user": "", "name": writer, "value": "1", "updated_us": 0} for role in people]
            people[writer].run(f"CALL sys.restore_preferences('{json.dumps(entries)}')")
        names = [db.run("SELECT name FROM sys.preferences") for db in people.values()]
        self.assertEqual(names, ["ann\nbo", "bo", ""])
        self.assertRegex(self.db.error("CALL sys.restore_preferences('[1]')"), "^22023")

    def test_the_last_write_wins(self):
        def write(first):
            with closing(self.server.connect(self.tenant)) as db:
                for n in range(first, first + 10):
                    db.raw.execute("CALL sys.set_preference(%s, %s)", ["a", str(n)])

        with ThreadPoolExecutor(2) as pool:
            list(pool.map(write, [0, 10]))
        self.assertIn(self.db.run("SELECT value FROM sys.preferences"), ["9", "19"])
        self.db.run("CALL sys.set_preference('a', '1'); CALL sys.set_preference('a', '2')")
        self.assertEqual(self.db.run("SELECT value FROM sys.preferences"), "2")
