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
            ("SELECT * FROM (VALUES ('a', 1), (NULL, 2), ('', 3)) v VISUALISE DRAW bar", ["a"]),
            ("SELECT n, 1 FROM unnest(ARRAY[1234567, 9007199254740993]) n VISUALISE DRAW bar", ["1234567"]),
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
