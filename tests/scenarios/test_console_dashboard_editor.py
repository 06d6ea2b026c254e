"""Arranging a dashboard without SQL: column filters, dragged tiles, texts, and the tenant's theme."""

import base64
import csv
import io
import json
import random
import re
import struct
import zlib
from urllib.parse import quote

from console import ConsoleTest, click, wait_until_loaded
from dashboards import MARKUP
from harness import wait_for
from playwright.sync_api import expect

SHOP = """
CREATE TABLE orders AS
SELECT n AS id, date '2025-01-01' + n % 90 AS day, (ARRAY['Texas', 'Ohio', '上海'])[n * n / 5 % 3 + 1] AS "State",
       n * 7 % 100 AS amount, '{}'::jsonb AS props, 'a' AS hidden, 1 AS p_state
FROM generate_series(1, 300) n;
ALTER TABLE orders ALTER COLUMN hidden SET (filterable = false);
CREATE TABLE refunds AS
SELECT "State" AS state, day + time '12:00' AS paid_at, amount::text AS amount FROM orders WHERE id % 7 = 0;
CREATE METRICS sales ON orders TIME day DIMENSIONS ("State" AS state) MEASURES (sum(amount) AS revenue);
CREATE CHART total AS SELECT sum(amount) AS total FROM orders;
CREATE CHART states AS SELECT "State", count(*) FROM orders GROUP BY 1;
CREATE CHART refunded AS SELECT count(*) FROM refunds;
CREATE CHART revenue AS SELECT MEASURE(revenue) AS revenue FROM sales;
CREATE DASHBOARD shop AS ROW (total, refunded, revenue) HEIGHT 120, ROW (states) HEIGHT 160"""

LAYOUT = """
SELECT string_agg(coalesce(chart, 'text') || coalesce(':' || width, ''), ' ' ORDER BY position), max(height)
FROM sys.dashboard_panels GROUP BY row_number ORDER BY row_number"""
LIST_TILES = """() => [...document.querySelectorAll(".dashboards-row")].map((row) =>
    [...row.querySelectorAll(".dashboards-tile")].map((tile) => tile.ariaLabel).join(" ")).join(" / ")"""


def find_group(page, name):
    return page.get_by_role("group", name=name, exact=True)


def find_grip(page, name):
    return page.get_by_role("button", name=f"Move {name}", exact=True)


def find_edge(page, name):
    return page.get_by_role("separator", name=name, exact=True)


def locate(locator, across=0.5, down=0.5):
    box = locator.bounding_box()
    return box["x"] + box["width"] * across, box["y"] + box["height"] * down


def drag_mouse(page, start, end, release=True):
    page.mouse.move(*start)
    page.mouse.down()
    page.mouse.move(*end, steps=4)
    if release:
        page.mouse.up()


def drag_finger(page, start, end):
    session = page.context.new_cdp_session(page)
    for kind, share in (("touchStart", 0), ("touchMove", 0.3), ("touchMove", 0.6), ("touchMove", 1)):
        x, y = (first + (last - first) * share for first, last in zip(start, end, strict=True))
        session.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": [{"x": x, "y": y}]})
    session.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})


def add_filter(page, column):
    click(page, re.compile("^(Add filter|添加筛选条件)$"))
    page.get_by_role("dialog").get_by_role("button", name=re.compile(f"^{column}")).click()


def edit_filter(page, label):
    find_group(page, label).get_by_role("button", name=re.compile("^(Edit|编辑)$")).click()


def save(page):
    click(page, "Save")
    expect(page.get_by_role("button", name="Share")).to_be_visible()


def draw_noise(width, height):
    """A PNG that does not compress."""

    def write_chunk(content):
        return struct.pack(">I", len(content) - 4) + content + struct.pack(">I", zlib.crc32(content))

    generator = random.Random(1)
    pixels = b"".join(b"\0" + generator.randbytes(width * 3) for _ in range(height))
    chunks = b"IHDR" + struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0), b"IDAT" + zlib.compress(pixels), b"IEND"
    return b"\x89PNG\r\n\x1a\n" + b"".join(map(write_chunk, chunks))


class EditorTest(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run(SHOP)

    def assert_number(self, page, panel, sql):
        def read():
            plotted = json.loads(find_group(page, panel).locator("figure").get_attribute("data-chart") or "{}")
            return list(csv.reader(io.StringIO(plotted.get("csv", "none"))))[-1][-1]

        self.assert_becomes(read, self.db.run(sql))

    def assert_tiles(self, page, expected):
        self.assert_becomes(lambda: page.evaluate(LIST_TILES), expected)

    def assert_becomes(self, read, expected):
        try:
            wait_for(lambda: read() == expected)
        except AssertionError:
            self.assertEqual(read(), expected)


class Filters(EditorTest):
    def test_a_filter_in_two_clicks(self):
        page = self.open("dashboards/public.shop")
        self.db.run("""CREATE OR REPLACE DASHBOARD shop WITH (title = 'Theirs')
                       AS ROW (total, refunded, revenue), ROW (states)""")
        click(page, "Add filter")
        offered = page.get_by_role("dialog").locator("strong")
        expect(offered).to_have_text(["id", "day", "State", "amount", "p_state", "paid_at", "amount"])
        page.get_by_role("button", name="State List of values · orders, refunds, sales").click()
        click(page, "State: All")
        page.get_by_role("checkbox", name="Texas").check()
        page.get_by_role("checkbox", name="上海").check()
        for panel in ("total", "revenue"):
            self.assert_number(page, panel, """SELECT sum(amount) FROM orders WHERE "State" <> 'Ohio'""")
        self.assert_number(page, "refunded", "SELECT count(*) FROM refunds WHERE state <> 'Ohio'")
        stored = "SELECT title, parameter, binding FROM sys.dashboards JOIN sys.dashboard_parameters USING (name)"
        self.assertEqual(self.db.run(stored), "Theirs|p_state_2|values")

    def test_columns_labels_and_defaults(self):
        page = self.open("dashboards/public.shop/edit")
        add_filter(page, "day")
        expect(page.get_by_text("“day” does not filter refunded.")).to_be_visible()
        edit_filter(page, "day")
        expect(page.get_by_label("Column of refunds").locator("option")).to_have_text(["Not filtered", "paid_at"])
        page.get_by_label("Column of refunds").select_option("paid_at")
        page.get_by_label("Column of sales").select_option("")
        page.get_by_label("Label").fill("It's when")
        page.get_by_label("Default").select_option(label="Between dates")
        page.get_by_label("To", exact=True).fill("2025-02-05")
        click(page, "Done")
        expect(page.get_by_text("“It's when” does not filter revenue.")).to_be_visible()

        add_filter(page, "amount Range")
        edit_filter(page, "amount")
        page.get_by_label("From").fill("20.5")
        click(page, "Done")
        add_filter(page, "State")
        edit_filter(page, "State")
        page.get_by_label("Default").first.click()
        click(page, "Ohio", "option")
        click(page, "Done")
        save(page)
        expected = """SELECT sum(amount) FROM orders WHERE "State" = 'Ohio'"""
        self.assert_number(page, "total", f"{expected} AND day <= '2025-02-05' AND amount > 20")
        self.assert_number(page, "revenue", expected)
        refunds = "SELECT count(*) FROM refunds WHERE state = 'Ohio' AND paid_at < '2025-02-06'"
        self.assert_number(page, "refunded", refunds)

    def test_a_click_sets_a_column_filter(self):
        page = self.open("dashboards/public.shop/edit")
        add_filter(page, "State")
        find_group(page, "states").get_by_role("button", name="On click").click()
        page.get_by_role("combobox", name="On click").select_option("SET")
        page.get_by_label("Filter", exact=True).select_option(label="State")
        click(page, "Done")
        save(page)
        page.locator('[data-x="上海"]').click()
        self.assert_number(page, "total", """SELECT sum(amount) FROM orders WHERE "State" = '上海'""")
        click(page, "Edit", "link")
        find_group(page, "State").get_by_role("button", name="Remove").click()
        save(page)
        self.assertEqual(self.db.run("SELECT count(on_click) FROM sys.dashboard_panels"), "0")

    def test_a_later_chart_joins_a_filter(self):
        self.db.run("""CREATE OR REPLACE DASHBOARD shop (p_where VALUES OF (orders."State") DEFAULT 'Ohio')
                       AS ROW (total)""")
        page = self.open("dashboards/public.shop/edit?add=public.refunded")
        expect(page.get_by_text("“p_where” does not filter refunded.")).to_be_visible()
        add_filter(page, "state")
        save(page)
        self.assert_number(page, "refunded", "SELECT count(*) FROM refunds WHERE state = 'Ohio'")

    def test_a_filter_without_charts_cannot_be_saved(self):
        page = self.open("dashboards/public.shop/edit")
        add_filter(page, "paid_at")
        find_group(page, "refunded").get_by_role("button", name="Remove").click()
        expect(page.get_by_text("“paid_at” reaches no chart.")).to_be_visible()
        expect(page.get_by_role("button", name="Save")).to_be_disabled()

    def test_what_sql_wrote_is_kept(self):
        self.db.run("""
            CREATE CHART above (p_min int) AS SELECT count(*) FROM orders WHERE amount > p_min;
            CREATE OR REPLACE DASHBOARD shop (
                p_min integer DEFAULT 2 + 3 OPTIONS (VALUES (5), (50)) LABEL 'Least',
                p_id VALUES OF (public.orders.id, public.orders.amount) DEFAULT '["7",null]'
                    OPTIONS (SELECT 7) LABEL 'Id',
                p_day RANGE OF (public.orders.day) DEFAULT 'last ' || '9 years' LABEL 'Day')
            AS ROW (TEXT 'It''s -- a note' WIDTH 4, above) HEIGHT 130, ROW (states ON CLICK SET p_id = y)""")
        before = self.db.run("SHOW CREATE DASHBOARD shop")
        page = self.open("dashboards/public.shop/edit")
        for label in ("Least", "Id", "Day"):
            edit_filter(page, label)
            expect(page.get_by_label("Default").first).to_be_visible()
            click(page, "Done")
        save(page)
        self.assertEqual(self.db.run("SHOW CREATE DASHBOARD shop"), before)

        page.goto(self.build_url("explore/public.orders?q=" + quote('{"measures":["count"],"title":"asked"}')))
        click(page, "Save as chart")
        page.get_by_label("Add to a dashboard").select_option(label="shop")
        click(page, "Save")
        expect(find_group(page, "above")).to_be_visible()
        self.assertEqual(self.db.run("SHOW CREATE DASHBOARD shop").split(), f"{before}, ROW (asked)".split())
        self.assert_number(page, "asked", "SELECT count(*) FROM orders WHERE id = 7 AND amount = 7")


class Tiles(EditorTest):
    def arrange(self, page, drag):
        drag(page, locate(find_grip(page, "total")), locate(find_group(page, "revenue"), 0.8))
        self.assert_tiles(page, "refunded revenue total / states")
        drag(page, locate(find_grip(page, "revenue")), locate(find_group(page, "states"), 0.2))
        self.assert_tiles(page, "refunded total / revenue states")
        drag(page, locate(find_grip(page, "total")), locate(find_edge(page, "Height of row 1")))
        self.assert_tiles(page, "refunded / total / revenue states")
        drag(page, locate(find_grip(page, "refunded")), locate(find_group(page, "total"), 0.8))
        self.assert_tiles(page, "total refunded / revenue states")
        drag(page, locate(find_edge(page, "Width of revenue")), locate(find_group(page, "Row 2"), 0.25))
        expect(find_edge(page, "Width of revenue")).to_have_attribute("aria-valuenow", "3")
        drag(page, locate(find_edge(page, "Width of total")), locate(find_group(page, "Row 1"), 0.99))
        expect(find_edge(page, "Width of total")).to_have_attribute("aria-valuenow", "10")
        x, y = locate(find_edge(page, "Height of row 1"))
        drag(page, (x, y), (x, y + 83))
        expect(find_edge(page, "Height of row 1")).to_have_attribute("aria-valuenow", "200")
        save(page)
        self.assertEqual(self.db.run(LAYOUT), "total:10 refunded:2|200\nrevenue:3 states:9|160")

    def test_mouse(self):
        self.arrange(self.open("dashboards/public.shop/edit"), drag_mouse)

    def test_touch(self):
        self.arrange(self.open("dashboards/public.shop/edit", width=1024), drag_finger)

    def test_touch_on_a_phone(self):
        page = self.open("dashboards/public.shop/edit", width=390)
        drag_finger(page, locate(find_grip(page, "refunded")), locate(find_group(page, "total"), down=0.3))
        self.assert_tiles(page, "refunded total revenue / states")

    def test_escape_cancels_and_the_page_scrolls(self):
        self.db.run("CREATE OR REPLACE DASHBOARD shop AS ROW (total, refunded), ROW (states) HEIGHT 1500")
        page = self.open("dashboards/public.shop/edit")
        drag_mouse(page, locate(find_grip(page, "total")), locate(find_group(page, "refunded"), 0.8), release=False)
        self.check_page(page, "dashboard-drag.en.light.1440")
        page.keyboard.press("Escape")
        page.mouse.up()
        drag_mouse(page, locate(find_grip(page, "refunded")), (700, 895), release=False)
        expect(page.get_by_role("button", name="Add text")).to_be_in_viewport()
        wait_for(lambda: locate(find_edge(page, "Height of row 2"))[1] < 850)
        page.mouse.up()
        self.assert_tiles(page, "total / states / refunded")

    def test_keyboard(self):
        page = self.open("dashboards/public.shop/edit")
        find_grip(page, "total").focus()
        for key, expected in (
            ("Right", "refunded total revenue / states"),
            ("Down", "refunded revenue / total / states"),
            ("Down", "refunded revenue / states total"),
            ("Left", "refunded revenue / total states"),
            ("Up", "refunded revenue / total / states"),
            ("Up", "refunded revenue total / states"),
        ):
            page.keyboard.press(f"Arrow{key}")
            self.assert_tiles(page, expected)
            expect(find_grip(page, "total")).to_be_focused()
        for edge, key in (("Width of refunded", "Left"), ("Height of row 1", "Up")):
            for _ in range(4):
                find_edge(page, edge).press(f"Arrow{key}")
        find_group(page, "Row 2").get_by_role("button", name="Move row up").press("Enter")
        save(page)
        self.assertEqual(self.db.run(LAYOUT), "states|160\nrefunded:2 revenue:6 total:4|60")

    def test_a_full_row_takes_no_more(self):
        self.db.run(f"CREATE OR REPLACE DASHBOARD shop AS ROW ({', '.join(['total'] * 6)}) HEIGHT 120, ROW (states)")
        page = self.open("dashboards/public.shop/edit")
        expect(find_group(page, "Row 1").get_by_role("button", name="Add a chart to this row")).to_be_disabled()
        drag_mouse(page, locate(find_grip(page, "states")), locate(find_group(page, "Row 1")))
        self.assert_tiles(page, f"states / {' '.join(['total'] * 6)}")

    def test_text(self):
        page = self.open("dashboards/public.shop/edit")
        click(page, "Add text")
        page.get_by_role("textbox", name="Text").fill("draft")
        click(page, "Done")
        find_group(page, "Text").get_by_role("button", name="Edit").click()
        text = f"## 说明\nIt's **bold**: {MARKUP}\n\n- one\n- two"
        page.get_by_role("textbox", name="Text").fill(text)
        click(page, "Done")
        find_grip(page, "Text").press("ArrowUp")
        for finish in (save, wait_until_loaded):
            tile = page.locator(".board-text")
            expect(tile.get_by_role("heading")).to_have_text("说明")
            expect(tile.locator("strong")).to_have_text("bold")
            expect(tile.get_by_role("listitem")).to_have_text(["one", "two"])
            expect(tile.locator("img")).to_have_count(0)
            finish(page)
        self.assertEqual(self.db.run(LAYOUT), "total refunded revenue|120\nstates text|160")
        self.assertEqual(self.db.run("SELECT text FROM sys.dashboard_panels WHERE chart IS NULL"), text)


class Theme(EditorTest):
    def read_theme(self):
        session = self.server.connect(self.tenant)
        self.addCleanup(session.close)
        return session.rows("SELECT current_setting('chart.palette'), current_setting('chart.logo')")[0]

    def choose_logo(self, page, content):
        with page.expect_file_chooser() as chooser:
            click(page, "Choose a logo")
        chooser.value.set_files({"name": "logo.png", "mimeType": "image/png", "buffer": content})

    def test_colours_logo_and_reset(self):
        page = self.open("dashboards")
        click(page, "Theme")
        click(page, "Add a colour")
        page.get_by_label("Colour 1").fill("#aa1155")
        click(page, "Add a colour")
        self.choose_logo(page, b"no picture")
        expect(page.get_by_text("This file is not a picture")).to_be_visible()
        self.choose_logo(page, draw_noise(600, 150))
        expect(page.get_by_role("img", name="Logo")).to_be_visible()
        self.check_page(page, "dashboard-theme-set.en.light.1440")
        click(page, "Save")
        expect(page.get_by_text("Theme saved")).to_be_visible()
        palette, logo = self.read_theme()
        self.assertEqual(palette, "{#aa1155,#d55e00}")
        width, height = struct.unpack(">II", base64.b64decode(logo.partition(",")[2])[16:24])
        self.assertLess(width, 600)
        self.assertAlmostEqual(width / height, 4, delta=0.1)

        page.get_by_role("link", name="shop").click()
        expect(page.get_by_role("img", name="Logo")).to_have_attribute("src", logo)
        expect(page.locator('[data-x="Ohio"]')).to_have_css("fill", "rgb(170, 17, 85)")
        page.go_back()
        click(page, "Theme")
        expect(page.get_by_label("Colour 1")).to_have_value("#aa1155")
        click(page, "Reset")
        click(page, "Save")
        wait_for(lambda: self.read_theme() == ("", ""))


class Looks(EditorTest):
    def test_looks(self):
        self.db.run("""CREATE OR REPLACE DASHBOARD shop (
                           p_day RANGE OF (orders.day) DEFAULT '2025-01-01..2025-02-01' LABEL '日期')
                       AS ROW (TEXT '## 本月\nAll orders, **before** refunds' WIDTH 4, total, refunded) HEIGHT 120,
                       ROW (states WIDTH 10, revenue) HEIGHT 200""")
        path = "dashboards/public.shop/edit"
        for name, prepare in {
            "tiles": None,
            "columns": lambda page, _: click(page, re.compile("^(Add filter|添加筛选条件)$")),
            "filter": lambda page, _: edit_filter(page, "日期"),
            "text": lambda page, _: click(page, re.compile("^(Add text|添加文字)$")),
        }.items():
            self.check_looks(path, prepare, f"dashboard-{name}")
        self.check_looks("dashboards", lambda page, _: click(page, re.compile("^(Theme|主题)$")), "dashboard-theme")
