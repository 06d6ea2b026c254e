"""The dashboard that one click makes of a table, a view or metrics."""

import csv
import io
import json
import os
import re
import unittest
from pathlib import Path
from urllib.parse import quote

from console import ConsoleTest, choose_file, click, wait_until_loaded
from dashboards import MARKUP
from playwright.sync_api import expect

BIRDSTRIKES = Path(os.environ.get("SIGHTLINE_TEST_DATA", "")) / "birdstrikes.csv"
ORDERS = """
CREATE TABLE orders AS
SELECT n AS serial, n % 50 AS "userId", date '2024-01-01' + n % 700 AS day, NULL::date AS returned_on,
       (ARRAY['上海', 'Oslo', 'Paris', NULL])[n * n / 7 % 4 + 1] AS city, 'item ' || n % 30 AS item, n % 3 = 0 AS gift,
       n % 9 * 1.5 AS weight, n * 7 % 100 AS amount, 'u' || n % 5 || '@example.com' AS contact,
       (ARRAY['Ann', 'Bo'])[n % 2 + 1] AS buyer, '{}'::jsonb AS props
FROM generate_series(1, 1500) n;
ALTER TABLE orders ALTER COLUMN buyer SET (pii = 'name')"""
LATEST, ROWS = "Latest rows (up to 1,000)", "Rows (up to 1,000)"
MAKE = re.compile("^(Make a dashboard|生成仪表板)$")


def find_panel(page, title):
    return page.get_by_role("group", name=title, exact=True)


def read_chart(page, title):
    wait_until_loaded(page)
    plotted = json.loads(find_panel(page, title).locator("figure").get_attribute("data-chart"))["csv"]
    return [tuple(row) for row in csv.reader(io.StringIO(plotted))][1:]


def make_dashboard(page, _language="en"):
    click(page, MAKE)
    expect(page.locator(".board-card figure").first).to_be_visible()
    wait_until_loaded(page)
    expect(page.locator(".board-placeholder")).to_have_count(0)
    expect(page.get_by_role("alert")).to_have_count(0)


class FirstDashboardTest(ConsoleTest):
    def make(self, path, **options):
        page = self.open(f"tables/{path}", **options)
        make_dashboard(page)
        return page

    def list_titles(self, dashboard):
        charts = f"SELECT chart FROM sys.dashboard_panels WHERE name = $${dashboard}$$ ORDER BY row_number, position"
        return [chart.partition(" - ")[2] for (chart,) in self.db.rows(charts)]

    def list_filters(self):
        return self.db.run("SELECT binding, label FROM sys.dashboard_parameters ORDER BY name, position").split("\n")


class Making(FirstDashboardTest):
    def test_orders(self):
        self.db.run(ORDERS)
        page = self.make("public.orders")
        self.assertEqual(
            self.list_titles("orders overview"),
            ["Number of rows", "Sum of amount", "Average of weight"]
            + ["Number of rows by Month", "Sum of amount by Month"]
            + ["Sum of amount by city", "Sum of amount by item (top 10)", "Sum of amount by gift", LATEST],
        )
        self.assertEqual(self.list_filters(), ["range|day", "values|city", "values|item"])
        self.assertNotRegex(self.db.run("SELECT definition FROM sys.objects"), "contact|buyer")
        months = "SELECT to_char(day, 'YYYY-MM-01'), sum(amount) FROM orders GROUP BY 1"
        self.assertCountEqual(read_chart(page, "Sum of amount by Month"), self.db.rows(months))

        page.locator('[data-x="Oslo"]').click()
        expect(page.get_by_role("button", name="city: Oslo")).to_be_visible()
        items = "SELECT item, sum(amount) FROM orders WHERE city = 'Oslo' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10"
        self.assertEqual(read_chart(page, "Sum of amount by item (top 10)"), self.db.rows(items))

        page.goto(self.build_url("explore/chart/public.orders - Sum of amount by item (top 10)"))
        expect(page.get_by_role("img", name=re.compile(r"Sum of amount by item \(top 10\)"))).to_be_visible()
        self.make("public.orders")
        self.assertEqual(self.list_titles("orders overview 2")[0], "Number of rows 2")

    @unittest.skipUnless(BIRDSTRIKES.exists(), "SIGHTLINE_TEST_DATA has no birdstrikes.csv")
    def test_after_an_upload(self):
        page = self.open("tables/upload")
        choose_file(page, BIRDSTRIKES.name, BIRDSTRIKES.read_text())
        click(page, "Load")
        make_dashboard(page)
        self.check_page(page, "first-dashboard-birdstrikes.en.light.1440")
        page.goto(f"{page.url}&p_flight_date=1995-01-01..1995-12-31")
        cost = """SELECT sum("Cost Total $") FROM birdstrikes WHERE extract(year FROM "Flight Date") = 1995"""
        self.assertEqual(read_chart(page, "Sum of Cost Total $")[0][-1], self.db.run(cost))

    def test_a_view_and_metrics(self):
        self.db.run(f"""{ORDERS};
            CREATE VIEW gifts AS SELECT city, amount, contact AS "E-mail address" FROM orders WHERE gift;
            CREATE METRICS sales ON orders TIME day DIMENSIONS (city LABEL 'Town')
            MEASURES (sum(amount) AS revenue FORMAT 'cny' LABEL '营收', count(DISTINCT "userId") AS buyers)""")
        page = self.make("view/public.gifts")
        self.assertEqual(read_chart(page, "Sum of amount")[0][-1], self.db.run("SELECT sum(amount) FROM gifts"))
        self.assertNotIn("mail", self.db.run("SELECT definition FROM sys.objects"))
        page = self.make("view/public.sales")
        self.assertEqual(
            self.list_titles("sales overview"),
            ["营收", "buyers", "营收 by Month", "buyers by Month", "营收 by Town", LATEST],
        )
        expect(find_panel(page, "营收")).to_contain_text("¥")
        page.goto(f"{page.url}&p_city=Oslo&p_day=..2024-01-31")
        buyers = """SELECT count(DISTINCT "userId") FROM orders WHERE city = 'Oslo' AND day < '2024-02-01'"""
        self.assertEqual(read_chart(page, "buyers")[0][-1], self.db.run(buyers))

    def test_untidy_tables(self):
        wide = ", ".join(f"n % {n + 2} AS c{n}" if n % 2 else f"'v' || n % {n + 2} AS c{n}" for n in range(200))
        rows = "FROM generate_series(1, 90) n"
        by_kind = ["Number of rows", "Number of rows by kind"]
        for name, columns, titles in (
            ("words", f"AS SELECT 'k' || n % 3 AS kind, md5(n::text) AS note {rows}", [*by_kind, ROWS]),
            ("opaque", f"AS SELECT '[]'::jsonb AS props {rows}", ["Number of rows"]),
            (
                "ids",
                f"AS SELECT n, 10000000 + n * n AS card, n % 40 AS 订单号, n % 40 AS zip_code {rows}",
                ["Number of rows", ROWS],
            ),
            (
                "empty",
                "(id int, at timestamptz, kind text)",
                ["Number of rows", "Number of rows by Day", "Number of rows by kind", LATEST],
            ),
            (
                "daily",
                f"AS SELECT date '2025-01-01' + n AS day, sin(n) AS heat {rows}",
                ["Number of rows", "Average of heat", "Average of heat by Day", LATEST],
            ),
            ("wide", f"AS SELECT {wide} {rows}", None),
        ):
            with self.subTest(name):
                self.db.run(f"CREATE TABLE {name} {columns}")
                self.make(f"public.{name}").context.close()
                if titles:
                    self.assertEqual(self.list_titles(f"{name} overview"), titles)

    def test_untidy_names(self):
        table, long = '"订单 ""2025"". a/b? ' + "很长" * 7 + '"', "很长" * 9
        markup = f"{MARKUP} */".replace('"', '""')
        self.db.run(f"""CREATE SCHEMA "My shop"; CREATE TABLE "My shop".{table} AS
            SELECT now() - n * interval '1 hour' AS "select", 'a' || n % 8 AS "{markup}", 'b' || n % 7 AS "%",
                   'c' || n % 2 AS p, n % 11 AS "{long}额1", n % 13 AS "{long}额2" FROM generate_series(1, 60) n""")
        page = self.make(quote(f'"My shop".{table}', safe=""), language="zh")
        self.assertEqual(self.db.run("SELECT DISTINCT schema_name FROM sys.objects"), "My shop")
        page.locator('[data-x="a3"]').click()
        expect(page.get_by_role("button", name=f"{MARKUP} */: a3")).to_be_visible()
        count = f"""SELECT count(*) FROM "My shop".{table} WHERE "{markup}" = 'a3'"""
        self.assertEqual(read_chart(page, "行数")[0][-1], self.db.run(count))

    def test_a_failure_is_shown(self):
        self.db.run("CREATE VIEW broken AS SELECT 1 / (n - 2) AS amount FROM generate_series(1, 3) n")
        self.allow_status(400)
        page = self.open("tables/view/public.broken")
        click(page, MAKE)
        expect(page.get_by_role("dialog")).to_contain_text("Division by zero")
        click(page, "Close")
        expect(page.get_by_role("button", name=MAKE)).to_be_enabled()
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.objects"), "0")

    def test_looks(self):
        self.db.run(ORDERS)
        self.check_looks("tables/public.orders", make_dashboard, "first-dashboard")


class Privileges(FirstDashboardTest):
    def test_a_reader_and_an_analyst(self):
        self.db.run(f"""{ORDERS}; REVOKE CREATE ON SCHEMA public FROM PUBLIC;
            CREATE ROLE ann LOGIN PASSWORD 'an analyst password'; GRANT SELECT (city, amount) ON orders TO ann;
            CREATE SCHEMA work; CREATE CHART work.one AS SELECT 1;
            CREATE DASHBOARD work."orders overview" AS ROW (work.one)""")
        self.db.run("ALTER ROLE sightline PASSWORD 'a superuser password'")
        page = self.open("tables/public.orders", login=("ann", "an analyst password"))
        expect(page.get_by_role("link", name="Query")).to_be_visible()
        expect(page.get_by_role("button", name=MAKE)).to_have_count(0)

        self.db.run("GRANT USAGE, CREATE ON SCHEMA work TO ann")
        # The name of the dashboard that she cannot see is refused first.
        self.allow_status(409)
        page = self.make("public.orders", login=("ann", "an analyst password"))
        self.assertEqual(read_chart(page, "Sum of amount")[0][-1], self.db.run("SELECT sum(amount) FROM orders"))
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.charts WHERE owner = 'ann'"), "4")
        page.goto(self.build_url("dashboards"))
        expect(page.get_by_role("link", name="orders overview 2")).to_be_visible()
        wait_until_loaded(page)
        expect(page.get_by_role("button", name="Theme")).to_have_count(0)
