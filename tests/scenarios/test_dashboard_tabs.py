"""Tabs, folders and preferences, without a browser."""

import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from harness import ServerTest
from reports import read_pages
from test_dashboards import DashboardTest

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
            ("TAB 'a' (ROW (one)), TAB 'a' (ROW (two))", "42601"),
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
