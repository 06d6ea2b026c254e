"""Column filters, tables, text tiles and branding in Chromium: in the console, and on the server's own page."""

import base64
import io
import json
import re
from urllib.parse import parse_qs, urlencode, urlsplit

from console import FIND_VIOLATIONS, MEASURE_OVERFLOW, ConsoleTest, click, read_axe, wait_until_loaded
from dashboards import MARKUP
from PIL import Image
from playwright.sync_api import expect

TRIPS = f"""
CREATE TABLE trips (id int, day date, state text, driver text, kind text, cost int);
INSERT INTO trips
SELECT n, (now() AT TIME ZONE 'Asia/Shanghai')::date - n % 400,
       (ARRAY['Texas', 'Ohio', 'Utah', '["a"]', $${MARKUP}$$, NULL])[n % 6 + 1],
       'driver ' || n, (ARRAY['air', 'road'])[n / 7 % 2 + 1], n * 37 % 901 - 100
FROM generate_series(1, 1200) n;
CREATE CHART total AS SELECT count(*) AS trips FROM trips;
CREATE CHART by_state AS SELECT state, count(*) AS trips FROM trips GROUP BY 1 VISUALISE DRAW bar;
CREATE CHART listing AS SELECT id, state, driver, day, cost FROM trips ORDER BY id VISUALISE DRAW table;
CREATE CHART kinds AS
SELECT state, kind, count(*) AS trips FROM trips WHERE state < 'Z' AND state > 'B' GROUP BY 1, 2 ORDER BY 1, 2
VISUALISE DRAW table;
CREATE CHART constant AS SELECT 1 AS one VISUALISE DRAW kpi;
CREATE DASHBOARD trips (
    p_state VALUES OF (trips.state) LABEL 'State', p_driver VALUES OF (trips.driver) LABEL 'Driver',
    p_day RANGE OF (trips.day) LABEL 'Day', p_cost RANGE OF (trips.cost) LABEL 'Cost')
REFRESH ON CHANGE AS
ROW (TEXT '## Notes
Costs are **net**, see [the rules](https://example.com/rules). <b>raw</b>' WIDTH 6, total, constant) HEIGHT 130,
ROW (by_state ON CLICK SET p_state = x, kinds),
ROW (listing ON CLICK SET p_driver = driver);
"""
TODAY = "(now() AT TIME ZONE 'Asia/Shanghai')::date"
PASTE = """(input, text) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", text);
    input.dispatchEvent(new ClipboardEvent("paste", { clipboardData, cancelable: true }));
}"""


def find_panel(page, name):
    return page.get_by_role("group", name=name, exact=True)


def find_mark(page, value):
    return page.locator(f"[data-x={json.dumps(value)}]")


def find_filter(page, label):
    return page.get_by_role("button", name=re.compile(f"^{label}: "))


def open_filter(page, label):
    find_filter(page, label).click()
    return page.get_by_role("dialog", name=label)


def read_address(page):
    query = parse_qs(urlsplit(page.url).query, keep_blank_values=True)
    return {name: values[0] for name, values in query.items() if name != "tenant"}


class Boards(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run("SET TIME ZONE 'Asia/Shanghai'")
        self.db.run(TRIPS)

    def open_board(self, **address):
        return self.open(f"dashboards/public.trips?{urlencode(address)}")

    def open_link(self, arguments, **options):
        page = self.open("dashboards", **options)
        path = self.db.run(f"SELECT dashboard_url({arguments})")
        page.goto(f"http://{self.server.host}:{self.server.http_port}{path}")
        expect(page.locator(".board")).to_be_visible()
        wait_until_loaded(page)
        return page

    def expect_count(self, page, condition):
        count = self.db.run(f"SELECT count(*) FROM trips WHERE {condition}")
        figure = find_panel(page, "total").locator("figure")
        expect(figure).to_have_attribute("data-chart", re.compile(rf"trips(\\r)?\\n{count}\\"))

    def expect_ids(self, page, clauses):
        ids = [str(n) for (n,) in self.db.rows(f"SELECT id FROM trips {clauses}")]
        expect(find_panel(page, "listing").locator("td:first-child")).to_have_text(ids)

    def set_brand(self, colour):
        logo = io.BytesIO()
        Image.new("RGB", (120, 40), colour).save(logo, "png")
        uri = f"data:image/png;base64,{base64.b64encode(logo.getvalue()).decode()}"
        self.db.run(f"""ALTER DATABASE "{self.tenant}" SET chart.palette = '{{{colour},#0072b2}}'""")
        self.db.run(f"""ALTER DATABASE "{self.tenant}" SET chart.logo = '{uri}'""")

    def test_several_values(self):
        page = self.open_board()
        popover = open_filter(page, "State")
        popover.get_by_label("Texas").check()
        popover.get_by_label(MARKUP).check()
        popover.get_by_label("Search").fill("OH")
        expect(popover.get_by_role("checkbox")).to_have_count(1)
        for key in "ArrowDown", "Space":
            page.keyboard.press(key)
        self.expect_count(page, f"state IN ('Texas', 'Ohio', $${MARKUP}$$)")
        page.keyboard.press("Escape")
        expect(find_filter(page, "State")).to_be_focused()
        expect(find_filter(page, "State")).to_have_text("Texas +2")
        expect(page.locator(".board-skipped")).to_have_text(["", "Not filtered by State", "", "", ""])
        expect(page.locator("svg .board-selected")).to_have_count(3)

        page.go_back()
        expect(find_filter(page, "State")).to_have_text("Texas +1")
        find_mark(page, "Texas").click()
        self.expect_count(page, "state = 'Texas'")
        find_mark(page, '["a"]').click()
        self.expect_count(page, """state = '["a"]'""")
        self.assertEqual(json.loads(read_address(page)["p_state"]), ['["a"]'])
        find_mark(page, '["a"]').click()
        self.expect_count(page, "true")

        page = self.open_board(p_state='[null, "Utah"]')
        expect(find_filter(page, "State")).to_have_text("(null) +1")
        self.expect_count(page, "state IS NULL OR state = 'Utah'")
        open_filter(page, "State").get_by_role("button", name="Clear").click()
        self.expect_count(page, "true")
        self.assertEqual(read_address(page), {})
        page = self.open_board()
        open_filter(page, "State").get_by_label("(null)").check()
        self.expect_count(page, "state IS NULL")

    def test_the_server_searches_a_long_list(self):
        page = self.open_link("'trips', free => '{p_driver}'")
        popover = open_filter(page, "Driver")
        expect(popover).to_contain_text("Type to find more.")
        popover.get_by_label("Search").fill("DRIVER 99")
        drivers = self.db.rows("SELECT driver FROM trips WHERE driver LIKE 'driver 99%' ORDER BY id")
        expect(popover.locator("label")).to_have_text([driver for (driver,) in drivers])
        wait_until_loaded(page)
        page.keyboard.press("Enter")
        popover.get_by_label("driver 999").check()
        self.expect_count(page, "id IN (99, 999)")

    def test_values_are_typed_where_there_are_no_options(self):
        def remove_options(route):
            response = route.fetch()
            route.fulfill(response=response, body=response.text().replace("&quot;options&quot;", "&quot;hidden&quot;"))

        page = self.open("dashboards")
        page.route(re.compile("panel=none"), remove_options)
        page.goto(self.build_url("dashboards/public.trips"))
        popover = open_filter(page, "Driver")
        page.keyboard.type("driver 1\n")
        popover.get_by_label("Type or paste values").evaluate(PASTE, "driver 2\r\ndriver 3\ndriver 1\n")
        self.expect_count(page, "id <= 3")
        popover.get_by_label("driver 2").uncheck()
        self.expect_count(page, "id IN (1, 3)")

    def test_ranges(self):
        page = self.open_board()
        for preset, first, last in [
            ("Yesterday", f"{TODAY} - 1", f"{TODAY} - 1"),
            ("Last 30 days", f"{TODAY} - 29", TODAY),
            ("This week", f"date_trunc('week', {TODAY})", f"date_trunc('week', {TODAY}) + interval '6 days'"),
            (
                "Last 12 months",
                f"date_trunc('month', {TODAY}) - interval '11 months'",
                f"date_trunc('month', {TODAY}) + interval '1 month -1 day'",
            ),
        ]:
            open_filter(page, "Day").get_by_role("button", name=preset).click()
            expect(find_filter(page, "Day")).to_have_text(preset)
            start, end = self.db.run(f"SELECT ({first})::date, ({last})::date").split("|")
            self.expect_count(page, f"day BETWEEN '{start}' AND '{end}'")
            popover = open_filter(page, "Day")
            expect(popover.get_by_label("From")).to_have_value(start)
            expect(popover.get_by_label("To", exact=True)).to_have_value(end)
            page.keyboard.press("Escape")

        popover = open_filter(page, "Day")
        popover.get_by_label("From").fill("")
        popover.get_by_label("To", exact=True).fill(start)
        click(page, "Apply")
        expect(find_filter(page, "Day")).to_have_text(f"≤ {start}")
        open_filter(page, "Cost")
        page.keyboard.type("-50")
        page.keyboard.press("Tab")
        page.keyboard.type("-60\n")
        self.assertNotIn("p_cost", read_address(page))
        page.get_by_role("spinbutton", name="To").fill(".5")
        page.keyboard.press("Enter")
        self.expect_count(page, f"day <= '{start}' AND cost BETWEEN -50 AND 0.5")
        click(page, "Reset")
        self.expect_count(page, "true")

    def test_defaults_and_a_click_on_a_range(self):
        self.db.run(f"""
            CREATE CHART daily AS SELECT day, count(*) FROM trips WHERE day > {TODAY} - 6 GROUP BY 1 VISUALISE DRAW bar;
            CREATE OR REPLACE DASHBOARD trips (
                p_state VALUES OF (trips.state) DEFAULT '["Texas","Ohio"]' LABEL 'State',
                p_day RANGE OF (trips.day) DEFAULT 'last 3 days' LABEL 'Day')
            AS ROW (total, daily ON CLICK SET p_day = x)""")
        page = self.open_board()
        expect(find_filter(page, "State")).to_have_text("Texas +1")
        self.expect_count(page, f"state IN ('Texas', 'Ohio') AND day > {TODAY} - 3")
        open_filter(page, "State").get_by_role("button", name="Clear").click()
        self.expect_count(page, f"day > {TODAY} - 3")
        expect(page.locator("svg .board-selected")).to_have_count(3)
        day = self.db.run(f"SELECT {TODAY} - 1")
        find_mark(page, day).click()
        self.expect_count(page, f"day = '{day}'")
        self.assertEqual(read_address(page), {"p_state": "", "p_day": day})
        expect(page.locator("svg .board-selected")).to_have_count(1)
        click(page, "Reset")
        expect(find_filter(page, "State")).to_have_text("Texas +1")
        expect(find_filter(page, "Day")).to_have_text("Last 3 days")

    def test_a_table_sorts_pages_and_keeps_its_place(self):
        page = self.open_board()
        panel = find_panel(page, "listing")
        self.expect_ids(page, "ORDER BY id LIMIT 50")
        for direction in "ascending", "descending":
            click(panel, "id")
            expect(panel.get_by_role("columnheader", name="id")).to_have_attribute("aria-sort", direction)
        click(panel, "Next page")
        expect(panel).to_contain_text("51–100 of 1,200")
        self.expect_ids(page, "ORDER BY id DESC OFFSET 50 LIMIT 50")

        rows, scroller = panel.locator("tbody tr"), panel.locator(".board-table > div")
        rows.first.focus()
        for key in "End", "ArrowUp":
            page.keyboard.press(key)
        top = scroller.evaluate("element => element.scrollTop")
        expect(panel.get_by_role("columnheader", name="id")).to_be_in_viewport()
        self.db.run("INSERT INTO trips (id, driver) VALUES (1201, 'new')")
        expect(panel).to_contain_text("51–100 of 1,201")
        self.expect_ids(page, "ORDER BY id DESC OFFSET 50 LIMIT 50")
        expect(rows.nth(48)).to_be_focused()
        self.assertEqual((top > 0, scroller.evaluate("element => element.scrollTop")), (True, top))

        with page.expect_response(lambda response: "p_driver=driver+1103" in response.url and "table_" in response.url):
            page.keyboard.press("Enter")
        expect(find_filter(page, "Driver")).to_have_text("driver 1103")
        self.assertEqual(read_address(page)["view.offset.4"], "50")
        expect(panel.locator("tr[aria-current]")).to_contain_text("driver 1103")
        rows.nth(47).click()
        expect(find_filter(page, "Driver")).to_have_text("driver 1104")
        rows.nth(47).click()
        expect(find_filter(page, "Driver")).to_have_text("All")

        find_mark(page, "Ohio").click()
        self.expect_ids(page, "WHERE state = 'Ohio' ORDER BY id DESC LIMIT 50")
        self.assertEqual(scroller.evaluate("element => element.scrollTop"), 0)
        for _ in range(3):
            click(panel, "Next page")
        expect(panel).to_contain_text("151–200 of 200")
        self.db.run("DELETE FROM trips WHERE id > 360")
        expect(panel).to_contain_text("51–60 of 60")

    def test_a_table_pivots_and_is_copied(self):
        page = self.open_board()
        page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        panel = find_panel(page, "kinds")
        panel.get_by_label("Pivot").select_option("kind")
        expect(panel.get_by_role("columnheader")).to_have_text(["state", "air", "road"])
        expected = self.db.rows("""
            SELECT state, count(*) FILTER (WHERE kind = 'air'), count(*) FILTER (WHERE kind = 'road') FROM trips
            WHERE state < 'Z' AND state > 'B' GROUP BY 1 ORDER BY 1""")
        expect(panel.get_by_role("cell")).to_have_text([str(cell) for row in expected for cell in row])
        panel.hover()
        for button, read, wanted in [
            ("Copy CSV", "readText().then((text) => text.split(/\\s/)[0])", "state,air,road"),
            ("Copy PNG", "read().then(([item]) => item.types)", ["image/png"]),
        ]:
            click(panel, button)
            expect(panel.get_by_text("Copied")).to_be_visible()
            self.assertEqual(page.evaluate(f"navigator.clipboard.{read}"), wanted)
        panel.get_by_label("Pivot").select_option("")
        expect(panel.get_by_role("columnheader")).to_have_text(["state", "kind", "trips"])

    def test_a_polled_table_and_a_pivot_that_fails(self):
        self.db.run("CREATE DASHBOARD polled REFRESH EVERY '1 second' AS ROW (kinds) HEIGHT 150")
        page = self.open_link("'polled'")
        panel = find_panel(page, "kinds")
        click(panel, "trips")
        self.db.run("INSERT INTO trips (state, kind) VALUES ('Iowa', 'air')")
        expect(panel.locator("tbody tr").first.get_by_role("cell")).to_have_text(["Iowa", "air", "1"])
        expect(panel.get_by_role("button", name="trips")).to_be_focused()

        self.allow_status(400)
        panel.get_by_label("Pivot").select_option("kind")
        expect(panel.get_by_role("columnheader")).to_have_text(["state", "air", "road"])
        self.db.run("CREATE OR REPLACE CHART kinds AS SELECT 'a' AS letter VISUALISE DRAW table")
        expect(panel.get_by_role("alert")).to_contain_text('"kind"')
        click(panel, "Reset table")
        expect(panel.get_by_role("columnheader")).to_have_text(["letter"])

    def test_a_signed_link_on_a_phone(self):
        self.set_brand("#ffd400")
        fixed = urlencode({"p_state": '["Texas","Ohio"]', "p_day": "last 90 days"}).replace("+", "%20")
        page = self.open_link(f"'trips?{fixed}', free => '{{p_cost}}'", width=390)
        for label, text in ("State", "Texas, Ohio"), ("Day", "Last 90 days"):
            expect(page.get_by_label(label, exact=True)).to_have_value(text)
            expect(page.get_by_label(label, exact=True)).not_to_be_editable()
        expect(page.get_by_role("img", name="Logo")).to_have_js_property("naturalWidth", 120)
        text = page.locator(".board-text")
        expect(text).to_have_text("Notes Costs are net, see the rules. <b>raw</b>", use_inner_text=True)
        expect(text.get_by_role("link")).to_have_attribute("rel", "noreferrer")

        open_filter(page, "Cost")
        page.keyboard.type("0\n")
        condition = f"state IN ('Texas', 'Ohio') AND day > {TODAY} - 90 AND cost >= 0"
        self.expect_count(page, condition)
        panel = find_panel(page, "listing")
        for name in "id", "id", "Next page":
            click(panel, name)
            wait_until_loaded(page)
        self.expect_ids(page, f"WHERE {condition} ORDER BY id DESC OFFSET 50 LIMIT 50")
        expect(page.locator(".board-status")).to_have_text("Live")
        self.db.run(f"INSERT INTO trips (id, day, state, cost) VALUES (1201, {TODAY}, 'Ohio', 1)")
        self.expect_ids(page, f"WHERE {condition} ORDER BY id DESC OFFSET 50 LIMIT 50")

        open_filter(page, "Cost")
        self.assertLessEqual(page.evaluate(MEASURE_OVERFLOW), 0)
        page.evaluate(read_axe())
        self.assertEqual(page.evaluate(FIND_VIOLATIONS), [])

    def test_looks(self):
        def show_table(page, _):
            find_panel(page, "listing").locator("tbody tr").nth(1).click()
            click(find_panel(page, "listing"), "cost")

        path = "dashboards/public.trips?" + urlencode({"p_state": '["Texas","Ohio"]', "p_day": "last 90 days"})
        self.check_looks(path, lambda page, _: open_filter(page, "State"), "board-values")
        self.check_looks(path, show_table, "board-table")
        self.set_brand("#ffd400")
        self.check_looks(path, lambda page, _: open_filter(page, "Day"), "board-range")
