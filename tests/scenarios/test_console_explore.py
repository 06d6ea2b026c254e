"""The console's Explore page. No test types SQL into it, and each number is compared with a query written by hand."""

import csv
import io
import json
import os
import re
import unittest
from decimal import ROUND_HALF_UP, Decimal
from pathlib import Path
from urllib.parse import quote

import openpyxl
from console import ConsoleTest, choose_file, click
from harness import wait_for
from playwright.sync_api import expect

BIRDSTRIKES = Path(os.environ.get("SIGHTLINE_TEST_DATA", "")) / "birdstrikes.csv"
# An order every five hours, until the start of today.
ORDERS = """
SET TIME ZONE 'Asia/Shanghai';
CREATE TABLE orders (id int, placed_at timestamptz, city text, user_id int, amount numeric(10, 2), props jsonb);
INSERT INTO orders
SELECT n, current_date - n * interval '5 hours',
       (ARRAY['上海', '北京', '杭州', 'Paris', 'Oslo', NULL])[n * n / 7 % 6 + 1], n % 37, 5 + n * n % 97 + n % 4 * 0.25,
       jsonb_build_object('channel', (ARRAY['web', 'app', 'shop'])[n % 3 + 1],
                          'cart', jsonb_build_object('items', n % 5))
FROM generate_series(1, 2000) n"""
MARKUP = """<img src=x onerror="alert(1)"> '*/ /* 100%"""

READ_ROWS = """(table) => [...table.tBodies[0].rows].map((row) =>
    [...row.cells].filter((cell) => !cell.querySelector("button")).map((cell) => cell.textContent))"""


def build_path(source="orders", tab="chart", **question):
    return f"explore/public.{source}?tab={tab}&q={quote(json.dumps({'measures': ['count']} | question))}"


def choose(page, label, option):
    page.get_by_role("combobox", name=label, exact=True).select_option(label=option)


def find_filter(page, field):
    return page.get_by_role("group", name=field, exact=True)


def normalise(cell):
    """Numbers lose their formatting, and are rounded as the table does. The ways to write NULL become None."""
    if cell in (None, "", "–", "(null)", "NULL"):
        return None
    text = re.sub("[,¥$]", "", str(cell))
    return Decimal(text).quantize(Decimal("0.01"), ROUND_HALF_UP) if re.fullmatch(r"-?[\d.]+", text) else str(cell)


def normalise_rows(rows):
    return [[normalise(cell) for cell in row] for row in rows]


def sort_rows(rows):
    return sorted(rows, key=str)


def read_table(page, name="Answer"):
    return normalise_rows(page.get_by_role("table", name=name).evaluate(READ_ROWS))


def read_chart(page):
    """The values that the chart plots."""
    plotted = json.loads(page.locator("figure[data-chart]").get_attribute("data-chart"))["csv"]
    return normalise_rows(list(csv.reader(io.StringIO(plotted)))[1:])


def download(page, name):
    click(page, "Download")
    with page.expect_download() as started:
        click(page, name, "menuitem")
    return Path(started.value.path()).read_bytes()


class ExploreTest(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run(ORDERS)

    def assert_rows(self, read, sql, arrange=list):
        expected = arrange(normalise_rows(self.db.rows(sql)))
        self.assertTrue(expected)
        try:
            wait_for(lambda: arrange(read()) == expected)
        except AssertionError:
            self.assertEqual(arrange(read()), expected)

    def assert_table(self, page, sql, name="Answer"):
        self.assert_rows(lambda: read_table(page, name), sql)

    def assert_chart(self, page, sql):
        self.assert_rows(lambda: read_chart(page), sql, sort_rows)


class Asking(ExploreTest):
    @unittest.skipUnless(BIRDSTRIKES.exists(), "SIGHTLINE_TEST_DATA has no birdstrikes.csv")
    def test_from_birdstrikes_to_costs_by_month_and_state_in_ten_clicks(self):
        self.db.run("DROP TABLE orders")
        page = self.open()
        page.evaluate("""() => {
            window.clicks = 0;
            addEventListener("pointerdown", () => window.clicks++, true);
            // A person opens a list and picks from it. Playwright does neither with the pointer.
            addEventListener("change", ({ target }) => (window.clicks += target.matches("select") ? 2 : 1), true);
        }""")
        click(page, "Upload a file", "link")
        choose_file(page, BIRDSTRIKES.name, BIRDSTRIKES.read_text())
        click(page, "Load")
        page.get_by_role("main").get_by_role("link", name="Explore").click()
        choose(page, "Measure 1", "Sum of Cost Total $")
        choose(page, "Add a group", "Origin State")
        expect(
            page.get_by_role("img", name=re.compile(r"Sum of Cost Total \$ by Month and Origin State"))
        ).to_be_visible()
        self.assertEqual(page.evaluate("window.clicks"), 9)
        self.check_page(page, "explore-birdstrikes.en.light.1440")
        costs = """SELECT to_char("Flight Date", 'YYYY-MM-01') AS month, "Origin State" AS state,
                   sum("Cost Total $") AS cost FROM birdstrikes GROUP BY 1, 2"""
        texas = page.locator('[data-x="1998-02-01"][data-color="Texas"]').get_attribute("data-y")
        self.assertEqual(
            texas, self.db.run(f"SELECT cost FROM ({costs}) c WHERE month = '1998-02-01' AND state = 'Texas'")
        )
        exported = list(csv.reader(io.StringIO(download(page, "CSV").decode("utf-8-sig"))))
        self.assertCountEqual(map(tuple, exported[1:]), self.db.rows(costs))

    def test_from_a_file_to_a_saved_chart_in_eight_clicks(self):
        page = self.open("tables/upload")
        choose_file(page, "visits.csv", "day,visitors\n2025-01-01,120\n2025-01-02,17\n")
        click(page, "Load")
        page.get_by_role("main").get_by_role("link", name="Explore").click()
        choose(page, "Measure 1", "Sum of visitors")
        click(page, "Save as chart")
        click(page, "Save")
        click(page, "Sum of visitors by Day", "link")
        self.assert_chart(page, "SELECT day, visitors FROM visits")

    def test_ask_save_and_reopen(self):
        page = self.open("tables/public.orders")
        page.get_by_role("main").get_by_role("link", name="Explore").click()
        self.assert_chart(page, "SELECT date_trunc('week', placed_at)::date, count(*) FROM orders GROUP BY 1")
        choose(page, "Time grain", "In total")
        choose(page, "Measure 1", "Sum of amount")
        choose(page, "Add a group", "props.channel")
        choose(page, "Add a filter", "city")
        find_filter(page, "city").get_by_role("combobox", name="Value").click()
        click(page, "上海", "option")
        click(page, "Oslo", "option")
        sql = "SELECT props->>'channel', sum(amount) FROM orders WHERE city IN ('上海', 'Oslo') GROUP BY 1"
        self.assert_chart(page, sql)
        page.get_by_label("Title").fill("Channels")
        click(page, "Save as chart")
        click(page, "Save")
        click(page, "Channels", "link")
        page.get_by_role("main").get_by_role("link", name="Explore").click()
        expect(page.get_by_label("Title")).to_have_value("Channels")
        self.assert_chart(page, sql)
        choose(page, "Chart type", "Donut")
        click(page, "Save as chart")
        click(page, "Save")
        wait_for(lambda: self.db.run('SELECT alt_text FROM "Channels"').startswith("Donut"))

    def test_measures_sorting_and_paging(self):
        page = self.open(build_path(tab="table"))
        for measure in "Average of amount", "Distinct values of city", "Highest props.cart.items":
            choose(page, "Add a measure", measure)
        choose(page, "Add a group", "user_id")
        sql = """SELECT user_id, count(*), avg(amount), count(DISTINCT city), max((props #>> '{cart,items}')::int)
                 FROM orders GROUP BY 1"""
        self.assert_table(page, f"{sql} ORDER BY 2 DESC, 1 LIMIT 25")
        click(page, "Average of amount")
        click(page, "Average of amount")
        click(page, "Next page")
        page.reload()
        self.assert_table(page, f"{sql} ORDER BY 3 OFFSET 25")
        expect(page.get_by_role("button", name="Next page")).to_be_disabled()

    def test_top_values_are_ranked_over_the_whole_range(self):
        page = self.open(build_path(tab="table", measures=["avg:amount"], groups=["city"]))
        choose(page, "Values to keep", "Top 3 of city")
        self.db.run("UPDATE orders SET amount = amount + 50 WHERE city IS NULL")
        leaders = "SELECT coalesce(city, '') FROM orders GROUP BY 1 ORDER BY avg(amount) DESC LIMIT 3"
        choose(page, "Time grain", "By year")
        self.assert_table(
            page,
            f"""SELECT to_char(placed_at, 'YYYY'), city, avg(amount) FROM orders WHERE coalesce(city, '') IN ({leaders})
                GROUP BY 1, 2 ORDER BY 1, 3 DESC""",
        )

    def test_pivot_table_and_swapped_axes(self):
        page = self.open(build_path(measures=["avg:id"], groups=["props->cart->items", "props->channel"]))
        cells = "SELECT props#>>'{cart,items}' AS items, props->>'channel' AS channel, id FROM orders"
        for mark, channel in ("Bar", "color"), ("Heatmap", "y"):
            choose(page, "Chart type", mark)
            page.get_by_label("Swap the axes").check()
            page.locator(f'figure [data-x="app"][data-{channel}="3"]').click()
            count = self.db.run(f"SELECT count(*) FROM ({cells}) c WHERE items = '3' AND channel = 'app'")
            expect(page.get_by_role("dialog")).to_contain_text(f"Rows: {count}")
            click(page, "Close")

        def assert_pivot(rows, columns, values, order="1"):
            expect(page.get_by_role("columnheader")).to_have_text([re.compile(rows), *values])
            counts = ", ".join(f"nullif(count(*) FILTER (WHERE {columns} = '{value}'), 0)" for value in values)
            sql = f"SELECT {rows}, {counts} FROM ({cells} WHERE id < 24) c GROUP BY 1 ORDER BY {order}"
            self.assert_rows(lambda: read_table(page, "Number of rows"), sql, list if order != "1" else sort_rows)
            return sql

        self.db.run("DELETE FROM orders WHERE id >= 24")
        choose(page, "Measure 1", "Number of rows")
        choose(page, "Chart type", "Pivot table")
        assert_pivot("channel", "items", list("01234"))
        page.get_by_label("Swap the axes").uncheck()
        assert_pivot("items", "channel", ["app", "shop", "web"])
        click(page, "props.cart.items")
        click(page, "props.cart.items")
        sql = assert_pivot("items", "channel", ["app", "shop", "web"], "1 DESC")
        click(page, "Save as chart")
        click(page, "Save")
        page.get_by_role("link", name="Number of rows by").click()
        expect(page).to_have_url(re.compile("/dashboards/chart/"))
        self.assert_chart(page, sql)

    def test_a_long_top_list_has_all_its_bars(self):
        page = self.open(build_path(measures=["sum:amount"], groups=["id"], top="50"), width=390)
        self.assert_chart(page, "SELECT id, amount FROM orders ORDER BY 2 DESC, 1 LIMIT 50")
        self.db.run("CREATE VIEW people AS SELECT 'a customer called ' || user_id AS name, amount FROM orders")
        page = self.open(build_path("people", measures=["sum:amount"], groups=["name"], top="20"))
        self.assert_chart(page, "SELECT name, sum(amount) FROM people GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20")

    def test_ranges_and_the_previous_period(self):
        page = self.open(build_path(tab="table", measures=["distinct:user_id", "sum:amount"]))
        today, month, year = "current_date", "date_trunc('month', now())", "date_trunc('year', now())"
        measure = "SELECT {} FROM orders WHERE placed_at >= {} AND placed_at < {}".format

        def compare(start, end, earlier_start, earlier_end):
            periods = (start, end), (earlier_start, earlier_end)
            values = (measure(m, *period) for m in ("count(DISTINCT user_id)", "sum(amount)") for period in periods)
            self.assert_table(page, "SELECT " + ", ".join(f"({value})" for value in values))

        choose(page, "Time range", "Yesterday")
        page.get_by_label("Compare with the previous period").check()
        compare(f"{today} - 1", today, f"{today} - 2", f"{today} - 1")
        choose(page, "Time range", "Last 7 days")
        compare(f"{today} - 6", "now()", f"{today} - 13", "now() - interval '7 days'")
        choose(page, "Time range", "Last month")
        compare(f"{month} - interval '1 mon'", month, f"{month} - interval '2 mon'", f"{month} - interval '1 mon'")
        choose(page, "Time range", "Last year")
        compare(f"{year} - interval '1 year'", year, f"{year} - interval '2 years'", f"{year} - interval '1 year'")
        choose(page, "Time range", "Between dates")
        first, last = self.db.rows("SELECT current_date - 20, current_date - 11")[0]
        page.get_by_label("From", exact=True).fill(first)
        page.get_by_label("To", exact=True).fill(last)
        click(page, "Remove Measure 1")
        choose(page, "Time grain", "By day")
        self.assert_table(
            page,
            f"""WITH days AS (SELECT placed_at::date AS day, sum(amount) AS amount FROM orders GROUP BY 1)
                SELECT a.day, a.amount, b.amount FROM days a JOIN days b ON b.day = a.day - 10
                WHERE a.day BETWEEN '{first}' AND '{last}' ORDER BY 1""",
        )

    def test_operators(self):
        day = self.db.run("SELECT current_date - 9")
        for field, op, values, condition in [
            ("city", "not_in", ["上海", "Oslo"], "city IS NULL OR city NOT IN ('上海', 'Oslo')"),
            ("city", "contains", ["AR"], "city = 'Paris'"),
            ("city", "not_contains", ["%"], "true"),
            ("city", "ends_with", ["州"], "city = '杭州'"),
            ("city", "is_not_set", [], "city IS NULL"),
            ("user_id", ">", ["30.5"], "user_id >= 31"),
            ("props->cart->items", "between", ["1", "2"], "id % 5 IN (1, 2)"),
            ("placed_at", "<=", [day], "placed_at < current_date - 8"),
            ("placed_at", "within", ["3 weeks"], "placed_at >= now() - interval '21 days'"),
        ]:
            with self.subTest(op=op):
                page = self.open(build_path(tab="table", filters=[{"field": field, "op": op, "values": values}]))
                self.assert_table(page, f"SELECT count(*) FROM orders WHERE {condition}")
                page.context.close()

    def test_many_values_are_searched(self):
        self.db.run("CREATE TABLE visits AS SELECT 'visitor ' || n AS visitor FROM generate_series(1, 1000000) n")
        page = self.open(build_path("visits"))
        choose(page, "Add a filter", "visitor")
        values = page.get_by_role("combobox", name="Value")
        values.click()
        expect(page.get_by_role("listbox").get_by_role("option")).to_have_count(50)
        values.fill("987654")
        expect(page.get_by_role("listbox").get_by_role("option")).to_have_text(["visitor 987654"])
        values.press("ArrowDown")
        values.press("Enter")
        self.assert_chart(page, "SELECT count(*) FROM visits WHERE visitor = 'visitor 987654'")

    def test_an_empty_answer_names_its_filter(self):
        filters = [
            {"field": "city", "op": "in", "values": ["Oslo"]},
            {"field": "amount", "op": ">", "values": ["5000"]},
            {"field": "user_id", "op": "<", "values": ["9"]},
        ]
        for groups in [], ["user_id"]:
            page = self.open(build_path(filters=filters, groups=groups))
            expect(page.get_by_text("No rows are left after the filter “amount is more than 5000”")).to_be_visible()
            before = self.db.run("SELECT count(*) FROM orders WHERE city = 'Oslo'")
            expect(page.get_by_text(f"Rows before it: {before}")).to_be_visible()
        click(page, "Remove this filter")
        self.assert_chart(page, "SELECT user_id, count(*) FROM orders WHERE city = 'Oslo' AND user_id < 9 GROUP BY 1")

    def test_a_superseded_query_is_cancelled(self):
        self.db.run("CREATE VIEW slow AS SELECT n, md5(n::text) AS digest FROM generate_series(1, 100000000000) n")
        page = self.open(build_path("slow", "sql", measures=["distinct:digest"]))
        click(page, "Chart", "tab")
        running = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'SELECT convert%{}%'"
        wait_for(lambda: self.db.run(running.format("DISTINCT digest")) == "1")
        choose(page, "Measure 1", "Sum of n")
        wait_for(lambda: self.db.run(running.format("sum(n)")) == "1")
        wait_for(lambda: self.db.run(running.format("DISTINCT digest")) == "0", seconds=5)
        click(page, "SQL", "tab")
        wait_for(lambda: self.db.run(running.format("")) == "0", seconds=5)

    def test_every_type_is_grouped_and_opened(self):
        self.db.run("""
            CREATE TYPE mood AS ENUM ('sad', 'fine');
            CREATE TABLE kinds AS
            SELECT 9007199254740993 AS big, 0.1::real AS small, 1e-7::float8 AS tiny, true AS flag,
                   'fine'::mood AS mood, gen_random_uuid() AS key, time '10:30' AS clock, interval '90 minutes' AS span,
                   'a'::char(3) AS code, '' AS blank, timestamp '2025-03-01 23:30' AS at,
                   ARRAY[1] AS list, '{}'::json AS plain, '\\x00'::bytea AS raw""")
        page = self.open("explore/public.kinds")
        click(page, "Table", "tab")
        expect(page.get_by_label("Time grain")).to_have_value("hour")
        fields = ["big", "small", "tiny", "flag", "mood", "key", "clock", "span", "code", "blank"]
        expect(page.get_by_label("Add a group").locator("option")).to_have_text(["Add a group…", *fields])
        for field in fields:
            with self.subTest(field=field):
                choose(page, "Add a group" if field == fields[0] else "Group 1", field)
                expect(page.get_by_role("columnheader", name=field)).to_be_visible()
                click(page, "Show its rows")
                expect(page.get_by_role("table", name="Rows")).to_contain_text("9007199254740993")
                page.keyboard.press("Escape")

    def test_a_question_that_no_longer_fits(self):
        page = self.open(build_path(groups=["town"]))
        expect(page.get_by_text("The question uses “town”")).to_be_visible()
        page.goto(self.build_url(build_path()[:-5]))
        expect(page.get_by_text("This link is incomplete or damaged")).to_be_visible()
        click(page, "Start again", "link")
        expect(page.get_by_role("img", name=re.compile("Number of rows by Week"))).to_be_visible()
        page.goto(self.build_url("explore/public.nothing"))
        expect(page.get_by_text("“nothing” was not found")).to_be_visible()


class Periods(ExploreTest):
    def test_the_previous_period_piles_nothing_up(self):
        # Shanghai's clocks skipped 02:00 on 1988-04-17, and repeated 01:00 on 1988-09-11.
        self.db.run("""CREATE TABLE hours AS SELECT at, at::date AS day
                       FROM generate_series(timestamptz '1987-01-01', '1989-12-31 23:00', '1 hour') at""")
        for time, first, last, grain, expected in [
            ("at", "1987-02-01", "1987-02-28", "day", [[24, 24]] * 28),
            ("day", "1988-02-01", "1988-02-29", "day", [[24, 24]] * 29),
            ("at", "1988-03-01", "1988-03-31", "day", [[24, 24]] * 29 + [[24, None]] * 2),
            ("at", "1987-02-01", "1987-02-28", "week", [[24, 24], *[[168, 168]] * 3, [144, 144]]),
            ("at", "1987-03-01", "1987-03-31", "week", [[24, 24], *[[168, 168]] * 3, [168, 144], [48, None]]),
            ("at", "1987-02-01", "1987-02-28", "month", [[672, 744]]),
            ("at", "1988-04-17", "1988-04-17", "hour", [[1, 1]] * 23),
            ("at", "1988-04-18", "1988-04-18", "hour", [[1, 1]] * 23 + [[1, None]]),
            ("at", "1988-09-11", "1988-09-11", "hour", [[1, 1]] * 24 + [[1, None]]),
            ("at", "1988-09-12", "1988-09-12", "hour", [[1, 1]] * 24),
            ("at", "1988-09-12", "1988-09-12", "day", [[24, 25]]),
        ]:
            with self.subTest(first=first, grain=grain):
                dates = {"range": "custom", "from": first, "to": last}
                page = self.open(build_path("hours", "sql", time=time, grain=grain, compares=True, **dates))
                rows = normalise_rows(self.db.rows(page.locator(".sql-code pre").inner_text()))
                self.assertCountEqual([row[1:] for row in rows], expected)
                click(page, "Chart", "tab")
                self.assertCountEqual([row[1:] for row in read_chart(page)], expected)
                page.context.close()

    def test_a_period_under_way_at_the_end_of_a_month(self):
        self.db.run("""CREATE TABLE hours AS
                       SELECT generate_series(timestamptz '2023-01-01', '2024-12-31', '1 hour') AS at""")
        for span, now, days in [
            ("month", "2023-02-28 12:00", 27.5),
            ("month", "2023-03-30 12:00", 28),
            ("year", "2024-02-29 12:00", 59),
        ]:
            page = self.open(build_path("hours", "sql", time="at", range=span, compares=True))
            sql = page.locator(".sql-code pre").inner_text()
            sql = sql.replace("now()", f"timestamptz '{now}'").replace("current_date", f"date '{now}'")
            self.assertEqual(int(self.db.rows(sql)[0][1]), days * 24)

    def test_a_repeated_hour_has_its_offset(self):
        self.db.run("""CREATE TABLE hours AS
                       SELECT generate_series(timestamptz '1988-09-11', '1988-09-11 02:00', '1 hour') AS at""")
        page = self.open(build_path("hours", "table", time="at", grain="hour"))
        hours = ["00:00:00", "01:00:00 GMT+9", "01:00:00 GMT+8", "02:00:00"]
        self.assertEqual(read_table(page), [[f"Sep 11, 1988, {hour}", 1] for hour in hours])

    def test_a_line_is_zero_or_broken_in_periods_without_rows(self):
        self.db.run("""
            CREATE TABLE sparse AS SELECT current_date - n AS day, kind, 10 AS amount
            FROM (VALUES (5, 'sale'), (5, 'sale'), (1, 'sale'), (3, NULL)) v (n, kind);
            CREATE METRICS fees ON sparse TIME day DIMENSIONS (kind)
              MEASURES (sum(abs(amount)) FILTER (WHERE kind = 'sale') AS fee)""")
        daily = {"time": "day", "grain": "day", "mark": "line"}

        def write_days(values, last=0):
            return f"""SELECT current_date - {last + len(values)} + n::int, value
                       FROM unnest(ARRAY{values}) WITH ORDINALITY v (value, n)"""

        page = self.open(build_path("sparse", **daily))
        self.assert_chart(page, write_days([2, 0, 1, 0, 1], 1))
        choose(page, "Time range", "Last 7 days")
        self.assert_chart(page, write_days([0, 2, 0, 1, 0, 1, 0]))
        click(page, "Save as chart")
        page.get_by_label("Name", exact=True).fill("daily")
        click(page, "Save")
        expect(page.get_by_role("link", name="daily")).to_be_visible()
        choose(page, "Measure 1", "Average of amount")
        expect(page.locator(".server-text")).to_contain_text("a line has gaps")
        self.assertEqual([row[1] for row in read_chart(page) if row[1] is not None], [10] * 3)

        self.db.run("CREATE DASHBOARD board (p_kind VALUES OF (sparse.kind) DEFAULT 'sale') AS ROW (daily)")
        self.assert_chart(self.open("dashboards/public.board"), write_days([0, 2, 0, 0, 0, 1, 0]))
        page = self.open(build_path("fees", measures=["measure:fee"], range="days7", **daily))
        self.assert_chart(page, write_days([0, 20, 0, 0, 0, 10, 0]))
        page = self.open(build_path("sparse", groups=["kind"], **daily))
        values = [cell for row in read_chart(page) for cell in row if isinstance(cell, Decimal)]
        self.assertCountEqual(values, [2, 1, 1] + [0] * 7)
        page = self.open(build_path("sparse", range="today", **daily))
        expect(page.get_by_text("No rows are left after the filter")).to_be_visible()

    def test_a_stray_time_is_not_filled_up_to(self):
        self.db.run("""CREATE TABLE stray (at timestamp);
                       INSERT INTO stray VALUES ('2020-01-01'), ('9000-01-01'), ('infinity'), (NULL)""")
        self.assertEqual(len(read_chart(self.open(build_path("stray", time="at", grain="hour")))), 2)

    def test_both_periods_of_a_measure_share_a_panel(self):
        self.db.run("UPDATE orders SET amount = amount * 100 WHERE placed_at >= current_date - 29")
        question = {"time": "placed_at", "range": "days30", "compares": True}
        for measures in ["sum:amount"], ["sum:amount", "distinct:user_id", "avg:amount"]:
            for keys in {"groups": ["props->channel"], "top": "3"}, {"grain": "day"}:
                with self.subTest(measures=measures, keys=keys):
                    page = self.open(build_path(measures=measures, **question, **keys))
                    chart = json.loads(page.locator("figure").get_attribute("data-chart"))
                    self.assertEqual((len(chart["panels"]), len(chart["series"])), (len(measures), 2))
                    self.check_page(page, f"explore-pairs-{len(measures)}-{len(keys)}")
                    page.locator(".board-card section").press("Home")
                    page.keyboard.press("Enter")
                    expect(page.get_by_role("dialog")).to_contain_text("Rows in the current period")


class Values(ExploreTest):
    def setUp(self):
        super().setUp()
        self.db.run("UPDATE orders SET city = '' WHERE city = 'Oslo'")

    def test_marks_of_null_and_the_empty_text_open_their_rows(self):
        for question, channel in ({}, "x"), ({"mark": "donut"}, "x"), ({"time": "placed_at", "grain": "year"}, "color"):
            page = self.open(build_path(groups=["city"], **question))
            for selector, name in (f'[data-{channel}=""]', "(empty)"), (f'[data-null="{channel}"]', "(null)"):
                with self.subTest(question=question, name=name):
                    mark = page.locator(f"figure {selector}").first
                    for event in "pointerdown", "pointerup":
                        mark.dispatch_event(event)
                    dialog = page.get_by_role("dialog", name=name)
                    expect(dialog.get_by_text(f"Rows: {mark.get_attribute('data-y')}", exact=True)).to_be_visible()
                    click(page, "Close")

    def test_the_empty_text_has_a_name(self):
        count = "SELECT count(*) FROM orders WHERE city = ''"
        page = self.open(build_path(tab="table", groups=["city"]))
        page.get_by_role("row", name="(empty)").get_by_role("button").click()
        expect(page.get_by_role("dialog", name="(empty)")).to_contain_text(f"Rows: {self.db.run(count)}")
        click(page, "Close")
        click(page, "Remove Group 1")
        choose(page, "Add a filter", "city")
        find_filter(page, "city").get_by_role("combobox", name="Value").click()
        click(page, "(empty)", "option")
        self.assert_table(page, count)
        choose(page, "Operator", "is not")
        expect(page.get_by_role("button", name="Remove (empty)")).to_be_visible()
        self.assert_table(page, "SELECT count(*) FROM orders WHERE city IS DISTINCT FROM ''")

    def test_numbers_are_read_as_they_are_printed(self):
        page = self.open(build_path(tab="table"))
        choose(page, "Add a filter", "id")
        page.get_by_label("Value", exact=True).fill("1,500")
        self.assert_table(page, "SELECT 501")
        page.get_by_label("Value", exact=True).fill("1,5")
        expect(find_filter(page, "id")).to_contain_text("“1,5” is not a number")

    def test_a_key_with_a_dot_differs_from_a_nested_one(self):
        self.db.run("""CREATE TABLE dots AS SELECT jsonb '{"a": {"b": 1}, "a.b": 2}' AS p""")
        page = self.open(build_path("dots", "table"))
        for name, value in ("p.a.b", 1), ('p."a.b"', 2):
            choose(page, "Measure 1", f"Sum of {name}")
            self.assert_table(page, f"SELECT {value}")


class GoingDeeper(ExploreTest):
    def test_rows_behind_a_mark_and_its_breakdown(self):
        page = self.open(
            build_path(measures=["sum:amount"], groups=["props->channel"], time="placed_at", grain="month")
        )
        month = self.db.run("SELECT date_trunc('month', now() - interval '2 months')::date")
        page.locator(f'[data-x="{month}"][data-color="app"]').click()
        rows = f"FROM orders WHERE date_trunc('month', placed_at) = '{month}' AND props->>'channel' = 'app'"
        expect(page.get_by_role("dialog")).to_contain_text(f"Rows: {self.db.run(f'SELECT count(*) {rows}')}")
        self.assert_rows(lambda: [row[:1] for row in read_table(page, "Rows")], f"SELECT id {rows} ORDER BY 1 LIMIT 25")
        choose(page, "Break down by", "city")
        self.assert_chart(page, f"SELECT city, sum(amount) {rows} GROUP BY 1")
        page.go_back()
        expect(page.get_by_label("Time grain")).to_have_value("month")
        expect(page.get_by_role("dialog")).to_have_count(0)

    def test_each_grain_selects_the_rows_of_its_mark(self):
        self.db.run("UPDATE orders SET placed_at = placed_at - id % 7 * interval '281 minutes'")
        for grain in "hour", "day", "week", "quarter", "year":
            with self.subTest(grain=grain):
                page = self.open(build_path(time="placed_at", grain=grain, mark="bar", range="days7"))
                mark = page.locator("figure [data-x]").first
                mark.click()
                expect(
                    page.get_by_role("dialog").get_by_text(f"Rows: {mark.get_attribute('data-y')}", exact=True)
                ).to_be_visible()
                page.context.close()

    def test_by_keyboard_and_for_unknown_values(self):
        page = self.open(build_path(groups=["city"], mark="bar"))
        page.locator(".board-card section").press("ArrowRight")
        page.keyboard.press("Enter")
        city, count = self.db.rows("SELECT city, count(*) FROM orders GROUP BY 1 ORDER BY 2 DESC LIMIT 1")[0]
        expect(page.get_by_role("dialog", name=city)).to_contain_text(f"Rows: {count}")
        page.keyboard.press("Escape")
        click(page, "Table", "tab")
        page.get_by_role("row", name="(null)").get_by_role("button").press("Enter")
        for key in "ArrowDown", "ArrowDown", "ArrowDown", "Enter":
            page.keyboard.press(key)
        self.assert_chart(page, "SELECT user_id, count(*) FROM orders WHERE city IS NULL GROUP BY 1")

    def test_each_offered_mark_draws_and_opens_the_right_rows(self):
        time = {"time": "placed_at", "grain": "quarter"}
        for question in [
            {},
            {"groups": ["props->cart->items"]},
            {"groups": ["props->channel", "props->cart->items"], "top": "3"},
            {"groups": ["props->channel"], "measures": ["count", "max:user_id"]},
            time,
            time | {"groups": ["props->channel"]},
            time | {"groups": ["props->channel", "props->cart->items"]},
            time | {"range": "days90", "compares": True},
        ]:
            page = self.open(build_path(goal="5", format="number", **question))
            # A pivot table is no picture, and has a test of its own.
            for mark in page.get_by_label("Chart type").locator("option:not([value=pivot])").all_text_contents():
                with self.subTest(question=question, mark=mark):
                    choose(page, "Chart type", mark)
                    drawn = {"Heatmap": "Heat map", "Big number": "Key figure"}.get(mark, mark)
                    expect(page.get_by_role("img", name=re.compile(f"^{drawn}"))).to_be_visible()
                    if mark != "Big number" and question:
                        page.locator(".board-card section").press("Home")
                        tip = page.locator(".board-card .tip").inner_text().replace(",", "")
                        page.keyboard.press("Enter")
                        count = page.get_by_role("dialog").get_by_text(re.compile(r"^Rows.*: \d")).inner_text()
                        page.keyboard.press("Escape")
                        self.assertIn(count.split()[-1].replace(",", ""), re.findall(r"\d+", tip))
            page.context.close()


class Keeping(ExploreTest):
    def test_names_and_values_stay_text(self):
        name, value = '"' + MARKUP.replace('"', '""') + '"', "'" + MARKUP.replace("'", "''") + "\n😀'"
        self.db.run(
            f"CREATE TABLE odd AS SELECT {value} AS {name}, 7 AS {'长' * 21}, jsonb_build_object({value}, 2) AS j"
        )
        page = self.open("explore/public.odd")
        choose(page, "Measure 1", f"Sum of {'长' * 21}")
        page.get_by_label("Add a measure").select_option(f"sum:j->{MARKUP}\n😀")
        choose(page, "Add a group", MARKUP)
        choose(page, "Add a filter", MARKUP)
        page.get_by_role("combobox", name="Value", exact=True).click()
        page.get_by_role("listbox").get_by_role("option").click()
        page.get_by_label("Title").fill(MARKUP)
        click(page, "Save as chart")
        click(page, "Save")
        click(page, MARKUP, "link")
        page.get_by_role("main").get_by_role("link", name="Explore").click()
        click(page, "Table", "tab")
        self.assert_table(page, f"SELECT {value}, 7, 2")
        expect(page.locator("main img")).to_have_count(0)

    def test_an_edited_chart_shows_its_sql(self):
        page = self.open(build_path(groups=["city"], title="cities"))
        page.get_by_label("Goal line").fill("300")
        choose(page, "Number format", "€ EUR")
        expect(page.locator("figure")).to_contain_text(re.compile("€.*Goal|Goal.*€", re.S))
        click(page, "Save as chart")
        click(page, "Save")
        definition = wait_for(lambda: self.db.run("SELECT definition FROM sys.objects WHERE name = 'cities'"))
        self.db.run(definition.replace("CREATE", "CREATE OR REPLACE").replace("count(*)", "count(*) * 2"))
        click(page, "Save as chart")
        expect(page.get_by_text("The SQL of this chart was edited")).to_be_visible()
        page.goto(self.build_url("explore/chart/public.cities"))
        expect(page.get_by_text("cannot be shown as a question")).to_be_visible()
        expect(page.locator(".sql-code")).to_contain_text("count(*) * 2")

    def test_adding_to_dashboards(self):
        page = self.open(build_path(groups=["city"], title="cities"))
        click(page, "Save as chart")
        choose(page, "Add to a dashboard", "New dashboard")
        click(page, "Save")
        expect(page.get_by_role("group", name="Row 1")).to_contain_text("cities")
        page.get_by_label("Name").fill("board")
        click(page, "Save")
        self.assert_chart(page, "SELECT city, count(*) FROM orders GROUP BY 1")
        page.goto(self.build_url(build_path(title="total")))
        click(page, "Save as chart")
        choose(page, "Add to a dashboard", "board")
        click(page, "Save")
        expect(page.locator(".board-card")).to_have_count(2)
        self.assertEqual(self.db.run("SELECT chart FROM sys.dashboard_panels ORDER BY row_number"), "cities\ntotal")

    def test_a_dashboard_keeps_its_tabs_and_settings_and_gets_a_chart_once(self):
        self.db.run("SET TIME ZONE 'Europe/Oslo'")
        self.db.run("""CREATE DASHBOARD board WITH (title = 'Board', folder = 'a') AS
                       TAB 'a), b' (ROW (TEXT 'one)') HEIGHT 100), TAB 'c' (ROW (TEXT 'two'))""")
        self.db.run("GRANT SELECT ON DASHBOARD board TO PUBLIC")
        settings = "SELECT o.time_zone, o.privileges, title, folder FROM sys.objects o JOIN sys.dashboards USING (name)"
        before = self.db.rows(settings)
        for path in build_path(title="total"), "explore/chart/public.total":
            page = self.open(path)
            click(page, "Save as chart")
            choose(page, "Add to a dashboard", "Board")
            click(page, "Save")
            expect(page).to_have_url(re.compile("dashboards/public.board"))
            self.assertEqual(
                self.db.rows("SELECT tab, coalesce(chart::text, text) FROM sys.dashboard_panels ORDER BY row_number"),
                [("a), b", "one)"), ("a), b", "total"), ("c", "two")],
            )
        self.assertEqual(self.db.rows(settings), before)

    def test_link_sql_and_excel(self):
        page = self.open(build_path(tab="sql", measures=["sum:amount"], groups=["id", "city"]))
        expected = normalise_rows(self.db.rows("SELECT id, city, amount FROM orders ORDER BY 3 DESC, 1"))
        self.assertCountEqual(normalise_rows(self.db.rows(page.locator(".sql-code pre").inner_text())), expected)
        rows = list(openpyxl.load_workbook(io.BytesIO(download(page, "Excel"))).active.values)
        self.assertEqual(rows[0], ("id", "city", "Sum of amount"))
        self.assertEqual(normalise_rows(rows[1:]), expected)
        page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        click(page, "Copy link")
        expect(page.get_by_text("Copied")).to_be_visible()
        self.assertEqual(page.evaluate("navigator.clipboard.readText()"), page.url)


class Metrics(ExploreTest):
    def setUp(self):
        super().setUp()
        self.db.run("""
            CREATE TABLE users (id int PRIMARY KEY, tier text);
            INSERT INTO users SELECT n, 'tier ' || n % 20 FROM generate_series(0, 36) n;
            CREATE METRICS sales ON orders JOIN users ON users.id = user_id TIME placed_at
              DIMENSIONS (city LABEL '城市', users.tier, props->>'channel' AS channel, props->'cart' AS cart)
              MEASURES (sum(amount) AS revenue FORMAT 'cny' LABEL '营收', count(DISTINCT user_id) AS buyers,
                        revenue / buyers AS per_buyer)""")

    def test_ask_go_deeper_and_keep(self):
        page = self.open("explore")
        expect(page.get_by_role("row", name="sales")).to_contain_text("Metrics")
        click(page, "sales", "link")
        self.assert_chart(page, "SELECT date_trunc('week', placed_at)::date, sum(amount) FROM orders GROUP BY 1")
        expect(page.locator("figure")).to_contain_text("¥")
        choose(page, "Measure 1", "per_buyer")
        choose(page, "Time grain", "In total")
        choose(page, "Add a group", "cart.items")
        choose(page, "Add a filter", "城市")
        find_filter(page, "城市").get_by_role("combobox", name="Value").click()
        click(page, "上海", "option")
        ratio, rows = "sum(amount) / count(DISTINCT user_id)", "FROM orders WHERE city = '上海'"
        self.assert_chart(page, f"SELECT id % 5, {ratio} {rows} GROUP BY 1")
        page.locator('figure [data-x="3"]').click()
        count = self.db.run(f"SELECT count(*) {rows} AND id % 5 = 3")
        expect(page.get_by_role("dialog")).to_contain_text(f"Rows: {count}")
        expect(page.get_by_role("table", name="Rows")).to_contain_text("上海")
        choose(page, "Break down by", "channel")
        sql = f"SELECT props->>'channel', {ratio} {rows} AND id % 5 = 3 GROUP BY 1"
        self.assert_chart(page, sql)
        sheet = openpyxl.load_workbook(io.BytesIO(download(page, "Excel"))).active
        self.assertCountEqual(normalise_rows(list(sheet.values)[1:]), normalise_rows(self.db.rows(sql)))
        click(page, "Save as chart")
        click(page, "Save")
        click(page, "per_buyer by channel", "link")
        self.assert_chart(page, sql)
        page.get_by_role("main").get_by_role("link", name="Explore").click()
        expect(page.get_by_label("Measure 1")).to_have_value("measure:per_buyer")

    def test_a_ratio_is_never_added_up(self):
        split = {"groups": ["tier"], "time": "placed_at", "grain": "year", "mark": "bar"}
        for top in "", "10":
            page = self.open(build_path("sales", measures=["measure:revenue"], top=top, **split))
            expect(page.locator("figure")).to_contain_text(re.compile("Other|其他"))
            for measure in "per_buyer", "buyers":
                choose(page, "Measure 1", measure)
                expect(page.get_by_role("img", name=re.compile(f"^Bar chart: {measure}"))).to_be_visible()
                expect(page.locator("figure")).not_to_contain_text(re.compile("Other|其他"))
        choose(page, "Time grain", "In total")
        expect(page.get_by_label("Chart type").locator("option")).to_have_text(["Bar", "Table"])

    def test_top_values_beside_the_previous_period(self):
        question = {"groups": ["city"], "time": "placed_at", "range": "lastMonth", "compares": True, "top": "3"}
        page = self.open(build_path("sales", "table", measures=["measure:per_buyer"], **question))
        month = """SELECT city, sum(amount) / count(DISTINCT user_id) AS ratio FROM orders
                   WHERE date_trunc('month', placed_at) = date_trunc('month', now()) - interval '{} months'
                   GROUP BY 1"""
        self.assert_table(
            page,
            f"""SELECT a.city, a.ratio, b.ratio FROM ({month.format(1)}) a
                LEFT JOIN ({month.format(2)}) b ON a.city IS NOT DISTINCT FROM b.city ORDER BY 2 DESC LIMIT 3""",
        )

    def test_their_definition_and_search(self):
        page = self.open("tables")
        click(page, "sales", "link")
        click(page, "SQL", "tab")
        expect(page.locator(".sql-code")).to_contain_text("CREATE METRICS")
        page.keyboard.press("Control+k")
        page.get_by_role("dialog").get_by_role("combobox").fill("sales")
        page.get_by_role("option", name="sales").click()
        expect(page.get_by_label("Measure 1")).to_have_value("measure:revenue")


class Privileges(ExploreTest):
    def test_a_reader_is_offered_only_what_was_granted(self):
        self.db.run("""
            ALTER TABLE orders ALTER COLUMN city SET (display_name = 'Town', filterable = false);
            CREATE METRICS sales ON orders DIMENSIONS (city, user_id)
              MEASURES (sum(amount) AS revenue, avg(amount) AS basket);
            CREATE ROLE ann LOGIN PASSWORD 'an analyst password';
            GRANT SELECT (city, amount) ON orders TO ann;
            GRANT SELECT (city, basket) ON sales TO ann""")
        self.db.run("ALTER ROLE sightline PASSWORD 'a superuser password'")
        page = self.open("explore/public.orders", login=("ann", "an analyst password"))
        expect(page.get_by_label("Add a filter").locator("option")).to_have_text(["Add a filter…", "amount"])
        choose(page, "Add a group", "Town")
        self.assert_chart(page, "SELECT city, count(*) FROM orders GROUP BY 1")
        expect(page.get_by_role("button", name="Save as chart")).to_have_count(0)
        self.assertIn("上海", download(page, "CSV").decode())
        self.assertIn("上海", dict(openpyxl.load_workbook(io.BytesIO(download(page, "Excel"))).active.values))
        page.goto(self.build_url("explore/public.sales"))
        expect(page.get_by_label("Measure 1").locator("option")).to_have_text(["basket", "Number of rows"])
        choose(page, "Add a group", "city")
        self.assert_chart(page, "SELECT city, avg(amount) FROM orders GROUP BY 1")
        page.locator('figure [data-x="Oslo"]').click()
        expect(page.get_by_role("table", name="Rows")).to_contain_text("Oslo")


class Looks(ExploreTest):
    def test_looks(self):
        filters = [
            {"field": "city", "op": "not_in", "values": ["Oslo", "杭州"]},
            {"field": "amount", "op": ">=", "values": ["10"]},
        ]
        question = {
            "measures": ["sum:amount"],
            "time": "placed_at",
            "grain": "month",
            "range": "months12",
            "filters": filters,
        }

        def show_controls(page, _):
            page.locator(".explore-controls").scroll_into_view_if_needed()

        def open_mark(page, _):
            page.locator("figure [data-x][data-color]").first.click()
            expect(page.get_by_role("dialog").get_by_role("table")).to_be_visible()

        split = build_path(**question, groups=["props->channel"])
        self.check_looks("explore")
        self.check_looks(split, show_controls, "explore-question")
        self.check_looks(
            build_path(**question | {"range": "days30", "grain": "day"}, compares=True, goal="200"),
            name="explore-previous",
        )
        self.check_looks(build_path(tab="table", **question, compares=True, format="cny"), name="explore-table")
        self.check_looks(build_path(**question | {"range": "custom", "to": "1999-01-01"}), name="explore-empty")
        self.check_looks(build_path(**question, groups=["props->channel"], mark="pivot"), name="explore-pivot")
        self.check_looks(split, open_mark, "explore-rows")
        self.check_looks(
            split, lambda page, _: page.get_by_role("button", name=re.compile("Save as|保存为")).click(), "explore-save"
        )
