"""Dashboards in Chromium: the console's pages, and the server's own page, which runs the same script."""

import json
import re
from urllib.parse import parse_qs, urlsplit

from console import ConsoleTest, wait_until_loaded
from dashboards import INSERT, MARKUP, SALES, read_metric
from harness import wait_for
from playwright.sync_api import expect

SET_HIDDEN = """hidden => {
    Object.defineProperty(document, "hidden", { value: hidden, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
}"""


def find_panel(page, name):
    return page.get_by_role("group", name=name, exact=True)


def find_mark(page, value):
    return page.locator(f"[data-x={json.dumps(value, ensure_ascii=False)}]")


def expect_total(page, total):
    expect(find_panel(page, "totals").locator("figure")).to_have_attribute("data-chart", re.compile(rf"\\n{total},"))


def read_address(page):
    return {name: values[0] for name, values in parse_qs(urlsplit(page.url).query).items() if name != "tenant"}


class Dashboards(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run(SALES)

    def open_standalone(self, path=None, prepare=None, **options):
        context = self.browser.new_context(**options)
        self.addCleanup(context.close)
        context.set_default_timeout(60_000)
        page = context.new_page()
        self.watch(page)
        if prepare:
            prepare(page)
        page.goto(f"http://{self.server.host}:{self.server.http_port}{path or f'/dashboards/{self.tenant}/sales'}")
        wait_until_loaded(page)
        return page

    def drill_and_go_back(self, page, everything):
        find_mark(page, "华东").click()
        expect_total(page, 950)
        expect(page.get_by_label("地区", exact=True)).to_have_value("华东")
        expect(find_mark(page, "华北")).to_have_css("opacity", "0.3")
        find_mark(page, "浙江").click()
        expect(find_panel(page, "by_city")).to_contain_text("宁波")
        self.assertEqual(read_address(page), {"p_region": "华东", "drill.3": '[["浙江"]]'})
        page.reload()
        wait_until_loaded(page)
        find_mark(page, "杭州").click()
        expect(page.get_by_label("City", exact=True)).to_have_value("杭州")
        expect(find_panel(page, "city_total")).to_contain_text("400")
        page.go_back()
        expect(page.get_by_role("button", name=everything)).to_be_visible()
        page.go_back()
        expect(find_panel(page, "by_province")).to_contain_text("江苏")
        find_mark(page, "华东").click()
        expect_total(page, 1250)
        self.assertEqual(read_address(page), {})

    def test_drill_and_back(self):
        self.drill_and_go_back(self.open("dashboards/public.sales", "zh"), "全部")
        self.drill_and_go_back(self.open_standalone(), "All")

    def test_keyboard_touch_and_markup(self):
        page = self.open_standalone(viewport={"width": 390, "height": 844}, has_touch=True)
        today = self.db.run("SELECT current_date")
        page.get_by_label(MARKUP, exact=True).fill(today)
        expect_total(page, 125)
        page.get_by_role("button", name="Reset", exact=True).tap()
        expect_total(page, 1250)
        find_mark(page, MARKUP).tap()
        expect(find_panel(page, "Drill path").last).to_have_text(f"All{MARKUP}")
        expect(find_panel(page, "by_city")).to_contain_text("深圳")
        wait_until_loaded(page)
        find_panel(page, "daily").focus()
        page.keyboard.press("End")
        page.keyboard.press("Enter")
        expect(find_panel(page, "orders_of_day")).to_contain_text("保定")
        expect(find_panel(page, "totals")).to_be_hidden()
        self.assertEqual(read_address(page)["drill.2"], f'[["{today}"]]')
        page.keyboard.press("Backspace")
        expect(find_panel(page, "totals")).to_be_visible()
        self.assertEqual(page.evaluate("[document.images.length, document.documentElement.scrollWidth]"), [0, 390])

    def test_live_updates_survive_a_hidden_tab_and_a_restart(self):
        page = self.open_standalone(self.db.run("SELECT dashboard_url('sales', free => ARRAY['p_region'])"))
        status, daily = page.locator(".board-status"), find_panel(page, "daily")
        expect(status).to_have_text("Live")
        daily.press("+")
        expect(daily.get_by_role("button", name="Reset zoom")).to_be_visible()
        wait_until_loaded(page)
        zoomed = daily.locator("svg").get_attribute("aria-label")
        self.db.run("UPDATE orders SET amount = amount + 1")
        expect_total(page, 1300)
        expect(daily.locator("svg")).not_to_have_attribute("aria-label", zoomed)
        expect(daily).to_be_focused()
        self.assertLess(len(json.loads(daily.locator("figure").get_attribute("data-chart"))["csv"].split()), 10)

        page.evaluate(SET_HIDDEN, True)
        wait_for(lambda: read_metric(self.server, "sightline_live_queries") == 0)
        self.db.run(INSERT)
        page.evaluate(SET_HIDDEN, False)
        expect_total(page, 1307)

        self.allow_outage()
        self.server.process.kill()
        expect(status).to_contain_text("Offline · data from")
        expect_total(page, 1307)
        self.restart_server()
        expect(status).to_have_text("Live")
        self.db.run(INSERT)
        expect_total(page, 1314)

    def test_a_page_without_a_socket_polls(self):
        def block_sockets(page):
            page.clock.install()
            page.add_init_script("window.WebSocket = class { static OPEN = 1; close() {} }")

        page = self.open_standalone(prepare=block_sockets)
        expect(page.locator(".board-status")).to_have_text("Updates every 10 seconds")
        self.db.run(INSERT)
        page.clock.fast_forward(10_000)
        expect_total(page, 1257)

    def test_the_editor_warns_of_a_change_made_elsewhere(self):
        self.db.run("CREATE DASHBOARD board AS ROW (totals)")
        page = self.open("dashboards/public.board")
        page.get_by_role("link", name="Edit", exact=True).click()
        title, warning = page.get_by_label("Title", exact=True), page.get_by_text("changed elsewhere")
        title.fill("Mine")
        self.db.run("CREATE OR REPLACE DASHBOARD board WITH (title = 'Theirs') AS ROW (totals)")
        expect(warning).to_be_visible()
        page.reload()
        expect(warning).to_be_visible()
        expect(title).to_have_value("Mine")
        page.get_by_role("button", name="Discard them").click()
        expect(title).to_have_value("Theirs")

    def test_edit_and_share(self):
        self.db.run(
            "CREATE SCHEMA shop; ALTER TABLE orders SET SCHEMA shop; CREATE TABLE shop.regions AS SELECT '华北'"
        )
        self.db.run("""SET search_path = shop; SET TIME ZONE 'Asia/Tokyo';
                       CREATE DASHBOARD public.board (p_region text DEFAULT NULL OPTIONS (TABLE regions) LABEL 'Region')
                       COMMENT 'Kept' AS ROW (public.totals); RESET ALL""")
        page = self.open("dashboards/public.board")
        page.get_by_role("link", name="Edit", exact=True).click()
        page.get_by_label("Title", exact=True).fill("It's new")
        page.get_by_role("button", name="Add chart").click()
        page.get_by_role("button", name="by_region").click()
        page.reload()
        panel = find_panel(page, "by_region")
        panel.get_by_role("button", name="Move by_region").press("ArrowUp")
        for _ in range(2):
            page.get_by_role("separator", name="Width of totals").press("ArrowLeft")
        panel.get_by_role("button", name="On click").click()
        page.get_by_role("combobox", name="On click").select_option("SET")
        page.get_by_role("button", name="Done").click()
        expect(page.get_by_role("region", name="Preview")).to_contain_text("华东")
        page.get_by_role("button", name="Save").click()
        expect(page.get_by_role("heading", name="It's new")).to_be_visible()
        self.assertEqual(
            self.db.run("SHOW CREATE DASHBOARD board"),
            "CREATE DASHBOARD board (p_region text DEFAULT NULL OPTIONS (TABLE regions) LABEL 'Region')\n"
            "  WITH (title = 'It''s new')\n  COMMENT 'Kept'\n"
            "AS ROW (totals WIDTH 4, by_region WIDTH 8 ON CLICK SET p_region = x)",
        )
        stored = "SELECT time_zone, search_path FROM sys.dashboards WHERE name = 'board'"
        self.assertEqual(self.db.run(stored), "Asia/Tokyo|{shop}")

        page.get_by_label("Region", exact=True).select_option("华北")
        page.get_by_role("button", name="Share").click()
        page.get_by_role("button", name="Create link").click()
        page.goto(page.get_by_label("Link", exact=True).input_value())
        expect(page.get_by_label("Region", exact=True)).not_to_be_editable()
        expect_total(page, 200)

    def test_create_a_dashboard(self):
        page = self.open("dashboards")
        page.get_by_role("link", name="New dashboard").click()
        page.get_by_label("Name").fill('新 "board"')
        page.get_by_role("button", name="Add chart").click()
        page.get_by_role("button", name="totals").click()
        page.get_by_role("button", name="Add filter").click()
        page.get_by_role("button", name="p_region").click()
        page.get_by_role("button", name="Save").click()
        expect_total(page, 1250)
        listed = """SELECT refresh, parameter FROM sys.dashboards JOIN sys.dashboard_parameters USING (name)
                    WHERE name = '新 "board"'"""
        self.assertEqual(self.db.run(listed), "on change|p_region")

    def test_a_filter_must_reach_a_chart(self):
        self.db.run("""CREATE CHART "My chart" COMMENT 'Kept' AS SELECT sum(amount) AS revenue FROM orders;
                       CREATE DASHBOARD "Why?" AS ROW ("My chart", city_total)""")
        page = self.open("dashboards/public.Why%3F/edit")
        expect(page.get_by_role("region", name="Preview")).to_contain_text("1,250")
        page.get_by_role("button", name="Add filter").click()
        page.get_by_role("button", name="Another parameter").click()
        page.get_by_label("Parameter").fill("p_region")
        page.get_by_role("button", name="Done").click()
        expect(page.get_by_text("No chart reads “p_region”")).to_be_visible()
        expect(page.get_by_role("button", name="Save")).to_be_disabled()

        page.goto(self.build_url("dashboards/chart/public.My chart"))
        page.get_by_role("link", name="Edit", exact=True).click()
        page.get_by_label("Parameters").fill("p_region text DEFAULT NULL")
        page.get_by_role("button", name="Save").click()
        expect(page.get_by_role("alert")).to_contain_text('reads parameter "p_region"')
        page.get_by_label("Query").fill("SELECT sum(amount) AS revenue FROM orders WHERE region = p_region")
        page.get_by_role("button", name="Save", exact=True).click()
        expect(page.get_by_text("Kept")).to_be_visible()

        page.goto(self.build_url("dashboards/public.Why%3F/edit"))
        page.get_by_role("button", name="Save").click()
        page.get_by_label("p_region", exact=True).and_(page.locator("input")).fill("华北")
        page.keyboard.press("Enter")
        expect(find_panel(page, "My chart")).to_contain_text("200")
        expect(page.locator(".board-skipped")).to_have_text(["", "Not filtered by p_region"])
        page.get_by_role("button", name="Share").click()
        expect(page.get_by_role("dialog")).to_contain_text("“p_region” does not filter city_total.")
        page.get_by_role("button", name="Create link").click()
        link = page.get_by_label("Link", exact=True).input_value()
        expect(page.get_by_role("row").last).to_contain_text("Fixed: p_region")
        self.check_page(page, "dashboard-share.en.light.1440")
        shared = self.open_standalone("/" + link.split("/", 3)[3])
        expect(shared.locator(".board-skipped")).to_have_text(["", "Not filtered by p_region"])
        expect(shared.locator(".board-zone")).to_have_text("Asia/Shanghai")
        self.allow_status(401)
        page.get_by_role("button", name="Revoke", exact=True).click()
        expect(page.get_by_text("None are listed.")).to_be_visible()
        shared.reload()
        expect(shared.get_by_role("heading")).to_have_text("This link does not work")

    def test_a_chart_of_a_schema_is_replaced_and_granted(self):
        self.db.run("""CREATE ROLE ann LOGIN; CREATE SCHEMA shop; CREATE TABLE shop.orders AS SELECT 7 AS amount;
                       SET search_path = shop; CREATE CHART total AS SELECT sum(amount) FROM orders; RESET ALL""")
        page = self.open("dashboards/chart/shop.total?tab=grants")
        page.get_by_role("button", name="Grant").click()
        page.get_by_label("Role", exact=True).select_option("ann")
        expect(page.get_by_role("dialog")).to_contain_text("GRANT USAGE ON SCHEMA shop TO ann")
        page.get_by_role("dialog").get_by_role("button", name="Grant").click()
        expect(page.get_by_role("button", name="Revoke")).to_be_visible()
        page.get_by_role("tab", name="SQL").click()
        page.get_by_role("link", name="Open in SQL editor").click()
        page.get_by_role("button", name="Run all").click()
        wait_for(lambda: self.db.run("SELECT definition_version FROM sys.objects WHERE name = 'total'") == "2")
        self.assertEqual(self.db.run("SELECT time_zone FROM sys.objects WHERE name = 'total'"), "UTC")
        self.assertEqual(self.server.http(f"/charts/{self.tenant}/shop.total.csv", login="ann:")[1].split()[1], b"7")

    def test_looks(self):
        self.check_looks("dashboards")
        self.check_looks("dashboards/public.sales?p_region=华东", name="dashboard")
        self.check_looks("dashboards/public.sales/edit", name="dashboard-edit")
        self.check_looks("dashboards/chart/public.daily", name="chart")
