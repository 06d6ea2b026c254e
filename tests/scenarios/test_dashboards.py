"""Dashboards without a browser: what a page receives, privileges, signatures, and live panels."""

import html
import json
import re
from urllib.parse import parse_qsl, urlencode, urlsplit

from dashboards import INSERT, MARKUP, SALES, read_metric
from harness import SOAK, ServerTest, wait_for
from live import Live

DRAWINGS = "sightline_chart_drawings_total"


def list_values(page, channel="x"):
    return sorted(html.unescape(value) for value in re.findall(rf' data-{channel}="([^"]*)"', page))


def read_json(page, attribute):
    return json.loads(html.unescape(re.search(rf'data-{attribute}="([^"]*)"', page)[1]))


def read_total(page):
    return int(read_json(page, "chart")["csv"].split()[1].split(",")[0])


def drill(panel, *clicks):
    return {"panel": panel, f"drill.{panel}": json.dumps(clicks)}


class DashboardTest(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run(SALES)
        self.path = f"/dashboards/{self.tenant}/sales"

    def request(self, url=None, login=None, **arguments):
        url = url or self.path
        status, body = self.server.http(f"{url}{'&' if '?' in url else '?'}{urlencode(arguments)}", login=login)
        return status, body.decode()

    def get(self, url=None, **arguments):
        status, body = self.request(url, **arguments)
        self.assertEqual(status, 200, body)
        return body

    def refusal(self, url=None, **arguments):
        status, body = self.request(url, **arguments)
        return status, json.loads(body)["error"]["code"]

    def describe(self, url=None, **arguments):
        return read_json(self.get(url, panel="none", **arguments), "dashboard")

    def create_viewer(self):
        self.db.run("CREATE ROLE ann LOGIN PASSWORD 'secret'; GRANT SELECT ON DASHBOARD sales TO ann")
        return "ann:secret"


class Pages(DashboardTest):
    def test_parameters_filter_all_panels_but_the_one_that_sets_them(self):
        region, start = self.describe()["controls"]
        self.assertEqual((region["label"], region["options"]), ("地区", [["华东"], ["华北"], ["华南"]]))
        self.assertEqual((start["type"], start["default"]), ("date", self.db.run("SELECT current_date - 30")))
        totals = [read_total(self.get(panel=0, **filters)) for filters in ({}, {"p_region": "华北"}, {"p_region": ""})]
        self.assertEqual(totals, [1250, 200, 1250])
        self.assertEqual(list_values(self.get(panel=1, p_region="华北")), ["华东", "华北", "华南"])
        self.assertNotIn("华东", self.get(f"{self.path}.svg", p_region="华北"))
        self.assertEqual(self.refusal(panel=0, p_from="soon"), (400, "22007"))
        self.assertEqual(self.refusal(p_other="1"), (400, "22023"))

    def test_options_can_have_labels_and_depend_on_other_parameters(self):
        self.db.run("""
            CREATE DASHBOARD nested (
                p_region text DEFAULT (SELECT min(region) FROM orders),
                p_city text OPTIONS (SELECT DISTINCT city, province || city FROM orders WHERE region = p_region),
                p_n int OPTIONS (SELECT * FROM generate_series(1, 5000)),
                p_broken int OPTIONS (SELECT 1 / (amount - 10) FROM orders)) AS ROW (totals)""")
        url = f"/dashboards/{self.tenant}/nested"
        self.assertEqual(len(self.describe(url)["controls"][1]["options"]), 3)
        _, city, many, broken = self.describe(url, p_region="华北")["controls"]
        self.assertEqual((city["options"], city["depends_on"]), ([["保定", "河北保定"]], ["p_region"]))
        self.assertEqual((len(many["options"]), many["complete"]), (1000, False))
        self.assertEqual(broken["error"], "division by zero")

    def test_drills_follow_the_definition(self):
        self.assertEqual(list_values(self.get(**drill(3, ["浙江"]))), ["宁波", "杭州"])
        self.assertEqual(list_values(self.get(**drill(3, [MARKUP]))), ["深圳"])
        self.assertEqual(list_values(self.get(**drill(3, ["浙江"]), p_region="华北")), [])
        today = read_json(self.get(panel=2), "chart")["panels"][0]["spots"][-1][5]["x"]
        rows = list_values(self.get(**drill(2, [today]), p_region="华北"), "row")
        self.assertEqual([json.loads(row) for row in rows], [{"city": "保定", "region": "华北", "amount": "20"}])
        for wrong in (drill(0, ["a"]), drill(1, ["a"]), drill(3, []), drill(3, ["a"], ["b"]), drill(3, [1])):
            self.assertEqual(self.refusal(**wrong), (400, "22023"), wrong)
        self.db.run("CREATE OR REPLACE CHART by_city AS SELECT city, sum(amount) FROM orders GROUP BY 1")
        self.assertEqual(self.refusal(**drill(3, ["浙江"])), (400, "22023"))

    def test_marks_have_exact_values_or_none(self):
        cases = [
            ("SELECT 'c' || n, 20 - n FROM generate_series(1, 9) n VISUALISE DRAW pie SETTING top => 2", ["c1", "c2"]),
            ("SELECT * FROM (VALUES ('a', 1), (NULL, 2), ('', 3)) v VISUALISE DRAW bar", ["", "a"]),
            ("SELECT n, 1 FROM unnest(ARRAY[1, 9007199254740993]) n VISUALISE DRAW bar", ["1", "9007199254740993"]),
            ("SELECT n, 1 FROM unnest(ARRAY[1234567, 9007199254740993.0]) n VISUALISE DRAW bar", ["1234567"]),
            ("SELECT timestamptz '2025-03-01 10:30Z', 1 VISUALISE DRAW bar", ["2025-03-01T10:30:00+00:00"]),
            ("SELECT * FROM (VALUES ('a', 5), ('b', -2)) v VISUALISE DRAW waterfall", ["a", "b"]),
            ("SELECT 'a' AS k, 5 AS v VISUALISE v AS x, k AS y DRAW bar", ["5"]),
        ]
        for query, expected in cases:
            self.db.run(f"CREATE OR REPLACE CHART marks AS {query}")
            self.assertEqual(list_values(self.get(f"/charts/{self.tenant}/marks.html")), expected, query)

    def test_a_viewer_gains_only_what_the_dashboard_names(self):
        login = self.create_viewer()
        ann = self.server.connect(self.tenant, "ann", "secret")
        self.addCleanup(ann.close)
        for sql in ("TABLE orders", "SELECT * FROM chart('by_city', p_province => '浙江')"):
            self.assertRegex(ann.error(sql), "^42501")
        self.assertEqual(self.refusal(f"/charts/{self.tenant}/by_city", login=login, p_province="a"), (403, "42501"))
        self.assertEqual(self.refusal(f"/dashboards/{self.tenant}/city", login=login), (403, "42501"))
        self.assertEqual(list_values(self.get(login=login, **drill(3, ["浙江"]))), ["宁波", "杭州"])

        def find_link():
            return self.describe(login=login)["rows"][2]["panels"][0]["steps"][1]["click"]

        self.assertIsNone(find_link())
        self.db.run("GRANT SELECT ON DASHBOARD city TO ann")
        self.assertEqual(find_link()["dashboard"]["name"], "public.city")
        self.assertEqual(len(self.describe(login=login)["controls"][0]["options"]), 3)
        self.db.run("ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON orders USING (region = '华北')")
        self.assertEqual(self.describe(login=login)["controls"][0]["options"], [["华北"]])

    def test_a_signature_fixes_all_but_the_free_parameters(self):
        url = self.db.run("SELECT dashboard_url('sales?p_region=华北', free => ARRAY['p_from'])")
        today = self.db.run("SELECT current_date")
        self.assertEqual([read_total(self.get(url, panel=0, **free)) for free in ({}, {"p_from": today})], [200, 20])
        self.assertNotIn("华东", self.get(url))
        self.assertEqual(list_values(self.get(url, **drill(3, ["浙江"]))), [])
        self.assertEqual(len(list_values(self.get(url, **drill(2, [today])), "row")), 1)
        self.assertIsNone(self.describe(url)["rows"][1]["panels"][0]["steps"][0]["click"])
        for changed in ({"p_region": "华东"}, {"p_region": ""}, {"p_province": "浙江"}, {"theme": "dark"}):
            self.assertEqual(self.refusal(url, **changed), (403, "42501"), changed)
        self.assertEqual(self.refusal(re.sub(r"p_region=[^&]*&", "", url)), (403, "42501"))
        for invalid in (url[:-2], url.replace("sales", "city")):
            self.assertEqual(self.refusal(invalid), (401, "28000"))
        self.assertRegex(self.db.error("SELECT dashboard_url('sales', free => ARRAY['theme'])"), "^22023")

        self.db.run("""CREATE DASHBOARD regional (p_region text DEFAULT '华北')
                       AS ROW (by_region ON CLICK REPLACE WITH by_province (p_region => x))""")
        fixed, unset = self.db.rows("SELECT dashboard_url('regional?p_region=华北'), dashboard_url('regional')")[0]
        self.assertEqual(list_values(self.get(fixed, **drill(0, ["华东"]))), ["河北"])
        self.assertEqual(self.refusal(unset, **drill(0, ["华东"])), (403, "42501"))


class Filters(DashboardTest):
    def list_warnings(self, sql):
        self.db.run(sql)
        return [notice.split(" | ")[0].removeprefix("01000 ") for notice in self.db.notices]

    def test_a_filter_that_nothing_reads(self):
        self.assertEqual(
            self.list_warnings("CREATE CHART deaf (p_region text DEFAULT NULL) AS SELECT count(*) FROM orders"),
            ['nothing in chart "deaf" reads parameter "p_region"'],
        )
        self.db.run("CREATE CHART numbered (p_region text) AS SELECT count(*) FROM orders WHERE region = $1")
        for rows, is_read in [
            ("ROW (deaf, city_total)", False),
            ("ROW (by_province ON CLICK OPEN DASHBOARD sales)", True),
            ("ROW (deaf ON CLICK OPEN CHART totals)", True),
            ("ROW (numbered)", True),
        ]:
            warnings = self.list_warnings(f"CREATE OR REPLACE DASHBOARD d (p_region text DEFAULT NULL) AS {rows}")
            self.assertEqual(warnings, [] if is_read else ['nothing in dashboard "d" reads parameter "p_region"'], rows)
        self.assertEqual(
            self.list_warnings("CREATE OR REPLACE CHART numbered AS SELECT count(*) FROM orders"),
            ['filter "p_region" of dashboard "d" no longer applies to chart "numbered"'],
        )
        self.assertEqual(
            self.list_warnings("CREATE REPORT r (p_region text DEFAULT NULL) AS ROW (deaf)"),
            ['nothing in report "r" reads parameter "p_region"'],
        )
        for call in ("dashboard_url('d.txt", "chart_url('deaf.csv", "report_url('r"):
            self.assertRegex(
                self.db.error(f"SELECT {call}?p_region=华北')"), '^22023 nothing in .* reads parameter "p_region"'
            )
        self.assertEqual(self.list_warnings("SELECT dashboard_url('d?p_region=华北', free => '{p_region}')"), [])
        self.db.run("SELECT dashboard_url('sales?p_from=2020-01-01')")
        self.assertRegex(self.db.notices[0], "shown unfiltered: by_region, orders_of_day, by_province, by_city")

    def test_a_file_names_its_filters_and_its_time(self):
        arguments = {"p_region": "华北", "p_from": "2020-01-01", "tz": "Asia/Tokyo", **drill(3, ["河北"])}
        del arguments["panel"]
        line = (
            r"Generated \d{4}-\d\d-\d\d \d\d:\d\d \(Asia/Tokyo\)  \|  地区: 华北  \|  "
            rf"{re.escape(MARKUP)}: 2020-01-01 \(not applied to by_region, by_city\)  \|  by_city, province: 河北"
        )
        self.assertRegex(self.get(f"{self.path}.txt", **arguments), f"^Sales\n{line}\n")
        # A PDF and a PNG are made from this SVG.
        self.assertRegex(self.get(f"{self.path}.svg", p_region="华北", locale="zh"), "生成于 .*地区：华北")

    def test_the_currency_does_not_follow_the_reader(self):
        kpi = "SELECT * FROM chart((SELECT 115000 AS revenue), mark => 'kpi', y_format => 'currency'"
        self.db.run(f"""CREATE CHART yuan AS {kpi}, locale => 'zh'); CREATE CHART titled AS {kpi}, title => '营收');
                        CREATE CHART plain AS {kpi}); CREATE CHART dollars AS {kpi}, locale => 'en');
                        CREATE CHART nested AS SELECT * FROM chart('yuan');
                        CREATE DASHBOARD d WITH (locale = 'zh') AS ROW (plain, dollars);
                        CREATE REPORT r WITH (locale = 'zh') AS ROW (plain, dollars)""")
        for locale, amount in ("en", "115k"), ("zh", "11.5万"):
            for chart, sign in {"yuan": "¥", "titled": "¥", "nested": "¥", "plain": "$", "dollars": "$"}.items():
                self.assertIn(sign + amount, self.get(f"/charts/{self.tenant}/{chart}.txt", locale=locale), chart)
            for path in f"/dashboards/{self.tenant}/d.txt", f"/reports/{self.tenant}/r.html":
                self.assertRegex(self.get(path, locale=locale), rf"(?s)¥{amount}.*\${amount}")


class Links(DashboardTest):
    def test_names_with_separators(self):
        self.db.run("""CREATE SCHEMA "a.b?"; CREATE DASHBOARD "a.b?"."Why ""so""?" AS ROW (totals);
                       CREATE DASHBOARD "5"" %41" AS ROW (totals)""")
        for name in '"a.b?"."Why ""so""?"', '5" %41':
            url = self.db.run(f"SELECT dashboard_url('{name}.html?p_region=华北')")
            self.assertEqual(read_total(self.get(url, panel=0)), 200)

    def test_list_and_revoke(self):
        self.create_viewer()
        self.db.run("CREATE ROLE bob LOGIN; GRANT SELECT ON DASHBOARD sales TO bob")
        ann, bob = self.server.connect(self.tenant, "ann", "secret"), self.server.connect(self.tenant, "bob")
        self.addCleanup(ann.close)
        self.addCleanup(bob.close)
        ann.run("BEGIN READ ONLY")
        url = ann.run("SELECT dashboard_url('sales?p_region=华北&locale=zh', '365 days', '{p_from}')")
        ann.run("ROLLBACK")
        brief, other = ann.run("SELECT dashboard_url('sales', '10 minutes')"), bob.run("SELECT dashboard_url('sales')")
        listed = "SELECT role, name, fixed, free, expires_at::date - created_at::date FROM sys.shared_links ORDER BY 1"
        self.assertEqual(self.db.run(listed), "ann|sales|{p_region}|{p_from}|365\nbob|sales|{}|{}|7")
        self.assertEqual(bob.run(listed), "bob|sales|{}|{}|7")

        link = ann.run("SELECT link_id FROM sys.shared_links")
        for target in link, url, brief:
            self.assertRegex(bob.error(f"CALL sys.revoke_link('{target}')"), "^42501")
        for target in "'beef'", "NULL", f"'{url[:-2]}'":
            self.assertRegex(ann.error(f"CALL sys.revoke_link({target})"), "^42704")
        self.db.run("CREATE ROLE cy; ALTER DASHBOARD sales OWNER TO cy; GRANT SELECT ON CHART totals TO cy")
        self.assertEqual(read_total(self.get(url, panel=0)), 200)
        self.db.run(f"SET ROLE cy; CALL sys.revoke_link('{link}'); RESET ROLE")
        ann.raw.execute("CALL sys.revoke_link(%s)", [f"https://example.com{brief}"])
        self.server.restart()
        self.assertEqual([self.refusal(url), self.refusal(brief)], [(401, "28000")] * 2)
        self.assertEqual(read_total(self.get(other, panel=0)), 1250)
        self.db = self.server.connect(self.tenant)
        self.addCleanup(self.db.close)
        self.assertEqual(self.db.run(listed), "bob|sales|{}|{}|7")
        self.db.run("ALTER ROLE bob PASSWORD 'new'")
        self.assertEqual(self.db.run(listed), "")

    def test_a_browser_gets_a_page_for_an_error(self):
        self.db.run("CREATE REPORT r AS ROW (totals)")
        for call in "dashboard_url('sales'", "chart_url('totals'", "report_url('r'":
            url = self.db.run(f"SELECT {call}, '1 microsecond')")
            for language, title in ("en", "This link does not work"), ("zh-CN", "链接无法使用"):
                status, body = self.server.http(url, headers={"Accept": "text/html,*/*", "Accept-Language": language})
                self.assertEqual((status, re.search("<h1>(.*)</h1>", body.decode())[1]), (401, title))
        status, body = self.server.http(f"{self.path}%3Cb%3E", headers={"Accept": "text/html"})
        self.assertEqual((status, b"sales&lt;b>" in body), (404, True))


class LivePanels(DashboardTest):
    def watch(self, live=None, **params):
        """Returns a function that waits for the next total of the first panel, or for the SQLSTATE of its error."""
        live = live or self.enterContext(Live(self.server, self.tenant))
        request = live.subscribe(dashboard="public.sales", format="html", shared=True, params={**params, "panel": 0})

        def receive():
            message = live.receive(request)
            return read_total(message["text"]) if message["type"] == "picture" else message["error"]["code"]

        return receive

    def count_queries(self):
        """A chart's query either draws or finds its result in the cache."""
        return read_metric(self.server, DRAWINGS) + read_metric(self.server, "sightline_result_cache_hits_total")

    def test_viewers_share_one_query_and_one_drawing_for_each_change(self):
        viewers = [self.watch() for _ in range(200 if SOAK else 30)]
        self.assertEqual({receive() for receive in viewers}, {1250})
        for total in (1257, 1264):
            drawings, queries = read_metric(self.server, DRAWINGS), self.count_queries()
            self.db.run(INSERT)
            self.assertEqual({receive() for receive in viewers}, {total})
            self.assertEqual((read_metric(self.server, DRAWINGS), self.count_queries()), (drawings + 1, queries + 1))

    def test_an_idle_panel_runs_no_query(self):
        receive = self.watch()
        self.assertEqual(receive(), 1250)
        # Its runs, one a second, measure the time.
        self.enterContext(Live(self.server, self.tenant)).subscribe("SELECT now()")
        wait_for(lambda: self.db.run("SELECT 1 FROM sys.live_queries WHERE kind = 'sql' AND runs >= 3"))
        listed = (
            f"SELECT runs, timed FROM sys.live_queries WHERE kind = 'dashboard' AND database_name = '{self.tenant}'"
        )
        self.assertEqual(self.db.run(listed), "1|f")

    def test_roles_and_settings_do_not_share_pictures(self):
        self.create_viewer()
        self.db.run("""ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
                       CREATE POLICY own ON orders USING (region = current_setting('app.region'))""")

        def watch_region(region):
            credential = {"user": "ann", "password": "secret", "settings": {"app.region": region}}
            return self.watch(self.enterContext(Live(self.server, self.tenant, **credential)))

        viewers = [self.watch(), self.watch(p_region="华东"), watch_region("华北"), watch_region("华南")]
        self.assertEqual([receive() for receive in viewers], [1250, 950, 200, 100])
        self.db.run(f"REVOKE SELECT ON DASHBOARD sales FROM ann; {INSERT}")
        self.assertEqual([watch_region("华北")(), viewers[2](), viewers[0]()], ["42501", "42501", 1257])

    def test_a_signed_socket_is_limited_to_its_page(self):
        self.create_viewer()
        self.db.run("SET ROLE ann")
        url = self.db.run("SELECT dashboard_url('sales?p_region=华北', free => ARRAY['p_from'])")
        self.db.run("RESET ROLE")
        page = {"dashboard": "public.sales", "signature": dict(parse_qsl(urlsplit(url).query))["signature"]}
        live = self.enterContext(Live(self.server, self.tenant, **page, params={"p_region": "华北"}))
        self.assertEqual(live.user(), "ann")
        receive = self.watch(live, p_region="华北", p_from="2001-01-01")
        self.assertEqual(receive(), 200)
        self.assertEqual([self.watch(live, p_region="华东")(), self.watch(live)()], ["42501", "42501"])
        others = [live.subscribe("SELECT 1"), live.subscribe(endpoint="e"), live.start("query", sql="SELECT 1")]
        self.assertEqual([live.code(request) for request in others], ["42501"] * 3)
        self.assertEqual(live.code(live.subscribe(chart="totals")), "28000")
        with Live(self.server, self.tenant, **page, params={"p_region": "华北"}, settings={"app.a": "b"}) as other:
            self.assertEqual(other.ending(), (1008, "28000"))
        self.db.run("ALTER ROLE ann PASSWORD 'changed'")
        self.assertEqual(receive(), "28000")
