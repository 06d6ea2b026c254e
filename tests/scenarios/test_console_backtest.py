"""Alerts that are made in Explore, and the backtest there and in the alert's form."""

import json
import re

from console import click
from harness import wait_for
from playwright.sync_api import expect
from test_console_explore import ExploreTest, build_path, choose

# A reading each day at noon, with gaps, NULLs, and days on which no host reports.
READINGS = """
CREATE TABLE readings AS
SELECT current_date - n + interval '12 hours' AS at, host,
       nullif(ascii(md5(host || n / 2)) * 7 % 100, 36) + n % 2 * 0.5 AS load
FROM generate_series(1, 110) n, unnest(ARRAY['db', 'web', '支付']) host
WHERE n % 13 > 1 AND ascii(md5(n / 2 || host)) % 5 > 0"""
RECENT = "FROM readings WHERE at > now() - interval '1 day'"
READ_FIRINGS = (
    "(table) => [...table.tBodies[0].rows].map((row) => [...row.cells].map((cell) => cell.textContent.trim()))"
)


def find_backtest(page):
    return page.get_by_role("group", name="Backtest")


def read_firings(page):
    table = find_backtest(page).locator("table")
    return sorted(map(tuple, table.evaluate(READ_FIRINGS))) if table.count() else []


def record_backtests(page):
    sent = []
    page.on(
        "websocket", lambda socket: socket.on("framesent", lambda text: "backtest_alert" in text and sent.append(text))
    )
    return sent


class BacktestTest(ExploreTest):
    def list_firings(self, alert, counts_no_data=False, evaluations=100):
        """What backtest_alert() reports, as the console's table would show it."""
        rows = self.db.rows(f"""
            SELECT to_char(at, 'Mon FMDD, YYYY, HH24:MI:SS'), labels, "values" = '{{}}', event
            FROM backtest_alert('{alert}', now() - interval '{evaluations} days', data => 'current')
            WHERE event IN ('firing', 'nodata', 'resolved') ORDER BY at""")
        firings, open_firings = [], {}
        for at, labels, lacks_data, event in rows:
            key = (" · ".join(json.loads(labels).values()) or "All") + (" No data" if lacks_data == "t" else "")
            if event == "resolved":
                open_firings.pop(key)[1] = at
            else:
                open_firings[key] = [at, "Still firing", key]
                firings.append(open_firings[key])
        return sorted(tuple(row) for row in firings if counts_no_data or "No data" not in row[2])

    def assert_firings(self, page, expected):
        self.assertGreater(len(expected), 1)
        expect(find_backtest(page).get_by_role("status")).to_contain_text(f"fired {len(expected)} times")
        try:
            wait_for(lambda: read_firings(page) == expected)
        except AssertionError:
            self.assertEqual(read_firings(page), expected)


class FromExplore(BacktestTest):
    def test_an_alert_keeps_the_groups_and_filters_and_follows_its_threshold(self):
        filters = [{"field": "city", "op": "in", "values": ["Oslo", "上海", "Paris"]}]
        page = self.open(build_path(measures=["sum:amount"], groups=["city"], filters=filters))
        sent = record_backtests(page)
        click(page, "Create an alert")
        expect(page.get_by_text("nobody is notified")).to_be_visible()
        page.get_by_label("Threshold", exact=True).fill("100")
        expect(find_backtest(page).get_by_role("img")).to_contain_text("> 100")
        page.get_by_label("Move the threshold").fill("120")
        expect(page.get_by_label("Threshold", exact=True)).to_have_value("120")
        expect(find_backtest(page).get_by_role("img")).to_contain_text("> 120")
        click(page, "Create a channel")
        channel = page.get_by_role("dialog", name="New channel")
        channel.get_by_label("Name", exact=True).fill("ops")
        channel.get_by_label("Type").select_option("log")
        channel.get_by_role("button", name="Create").click()
        expect(page.get_by_text("nobody is notified")).to_have_count(0)
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.alerts"), "0")
        shown = read_firings(page)
        self.assertEqual(len(sent), 1)

        page.get_by_label("Name", exact=True).fill("busy")
        page.get_by_role("dialog").get_by_role("button", name="Create an alert").click()
        expect(page).to_have_url(re.compile("alerts/public.busy"))
        self.assertGreater(len(shown), 5)
        self.assertEqual(shown, self.list_firings("busy"))
        self.assertIn("NOTIFY ops", self.db.run("SELECT definition FROM sys.objects WHERE name = 'busy'"))
        self.db.run("ALTER ALERT busy SET WHEN false")
        self.assertCountEqual(
            self.db.rows("""
                SELECT at::date - 1, labels->>'city', ("values"->>'Sum of amount')::numeric(10, 2)
                FROM backtest_alert('busy', now() - interval '9 days', data => 'current')"""),
            self.db.rows("""
                SELECT placed_at::date, city, sum(amount) FROM orders
                WHERE city IN ('Oslo', '上海', 'Paris') AND placed_at >= current_date - 9 GROUP BY 1, 2"""),
        )

    def test_an_alert_on_metrics_says_why(self):
        self.db.run("""
            CREATE TABLE sold AS SELECT now() - hours * interval '1 hour' AS at, city, shop,
                CASE WHEN hours < 24 AND shop = 'web' THEN 1 ELSE 10 END AS amount
            FROM unnest(ARRAY[2, 26]) hours, unnest(ARRAY['上海', 'Oslo', 'Paris']) city,
                 unnest(ARRAY['web', 'app']) shop;
            CREATE METRICS sales ON sold TIME at DIMENSIONS (city LABEL 'City', shop)
              MEASURES (sum(amount) AS revenue LABEL '营收')""")
        filters = [{"field": "city", "op": "in", "values": ["Oslo", "上海"]}]
        page = self.open(build_path("sales", measures=["measure:revenue"], groups=["city"], filters=filters))
        click(page, "Create an alert")
        choose(page, "Fire when it is", "Below")
        page.get_by_label("Threshold", exact=True).fill("15")
        page.get_by_role("dialog").get_by_role("button", name="Create an alert").click()
        instances = (
            """SELECT labels->>'City', "values"->>'营收', "values"->>'why' FROM sys.alert_instances ORDER BY 1"""
        )
        wait_for(lambda: self.db.rows(instances))
        self.assertEqual(
            self.db.rows(instances), [(city, "11", "shop = web: 10 → 1 (100%)") for city in ("Oslo", "上海")]
        )

    def test_it_says_that_a_new_alert_misses_groups_that_are_already_silent(self):
        self.db.run("""CREATE TABLE shops AS SELECT now() - n * interval '1 hour' AS at, shop
            FROM (VALUES ('A', 1), ('B', 120), (NULL, 120)) v (shop, latest), generate_series(latest, 480) n""")
        page = self.open(build_path("shops", groups=["shop"], goal="1"))
        click(page, "Create an alert")
        choose(page, "Fire when it is", "Below")
        warning = re.compile(r"Already without rows: (B, \(null\)|\(null\), B)\. A new alert will not fire")
        expect(find_backtest(page)).to_contain_text(warning)
        page.get_by_label("Also fire if there are no rows").uncheck()
        expect(find_backtest(page)).to_contain_text("fired 0 times")
        expect(find_backtest(page)).not_to_contain_text(warning)

    def test_dates_count_in_whole_days(self):
        self.db.run("CREATE VIEW days AS SELECT placed_at::date AS day, amount FROM orders")
        page = self.open(build_path("days", measures=["sum:amount"], goal="230"))
        click(page, "Create an alert")
        choose(page, "Past evaluations", "Last 30")
        rises = self.db.rows("""
            SELECT to_char(day + 1, 'Mon FMDD, YYYY, 00:00:00') FROM days WHERE day >= current_date - 30 GROUP BY day
            QUALIFY sum(amount) > 230 AND coalesce(lag(sum(amount)) OVER (ORDER BY day), 0) <= 230""")
        self.assertTrue(rises)
        wait_for(lambda: [row[:1] for row in read_firings(page)] == sorted(rises))


class InTheForm(BacktestTest):
    def test_it_equals_the_servers_backtest(self):
        self.db.run(READINGS)
        keyed, single = f"SELECT host, max(load) AS load {RECENT} GROUP BY 1", f"SELECT min(load) AS load {RECENT}"
        timings = "FOR '1 day'", "KEEP FIRING FOR '1 day'", "FOR '2 days' KEEP FIRING FOR '3 days'"
        cases = [("KEYED BY (host)", timing, keyed) for timing in timings] + [("", timings[1], single)]
        for n, (keys, timing, query) in enumerate(cases):
            self.db.run(f"CREATE ALERT a{n} EVERY '1 day' {keys} WHEN load >= 99 {timing} AS {query}")
            page = self.open(f"alerts/edit/public.a{n}")
            sent = record_backtests(page)
            click(page, "Show when it would have fired")
            choose(page, "Past evaluations", "Last 100")
            page.get_by_text("More options").click()
            for fallback, threshold in ("KEEP", 50), ("OK", 43), ("FIRING", 57):
                with self.subTest(keys=keys, timing=timing, fallback=fallback):
                    page.get_by_label("If there is no data").select_option(fallback)
                    page.get_by_label("Move the threshold").fill(str(threshold))
                    expect(page.get_by_label("Condition", exact=True)).to_have_value(f"load >= {threshold}")
                    self.db.run(f"ALTER ALERT a{n} SET WHEN load >= {threshold} ON NO DATA {fallback}")
                    self.assert_firings(page, self.list_firings(f"a{n}", fallback == "FIRING"))
            self.assertEqual(len(sent), 1)

    def test_other_conditions_are_judged_by_the_server(self):
        self.db.run(READINGS)
        query = f"SELECT host, max(load) AS load {RECENT} GROUP BY 1"
        self.db.run(f"CREATE ALERT odd EVERY '1 day' KEYED BY (host) WHEN load > 50 AND host <> 'db' AS {query}")
        page = self.open("alerts/edit/public.odd")
        click(page, "Show when it would have fired")
        self.assert_firings(page, self.list_firings("odd"))
        page.get_by_label("Condition", exact=True).fill("heat > 1")
        expect(find_backtest(page).get_by_role("alert")).to_contain_text("42703")
        page.get_by_label("Condition", exact=True).fill("load > 1")
        page.get_by_label("Query", exact=True).fill("SELECT host, max(load) AS load FROM readings GROUP BY 1")
        expect(find_backtest(page).get_by_role("alert")).to_contain_text('The history of table "readings"')
        page.get_by_label("Trigger").select_option("manual")
        expect(page.get_by_text("needs a trigger with regular times")).to_be_visible()
        self.assertEqual(self.db.run("SELECT name FROM sys.alerts"), "odd")

    def test_a_superseded_backtest_is_cancelled(self):
        query = "SELECT count(*) AS n FROM orders, (SELECT pg_sleep(600)) s WHERE placed_at > now() - interval '1 day'"
        self.db.run(f"CREATE ALERT slow CRON '0 0 * * *' WHEN n > 1 AS {query}")
        page = self.open("alerts/edit/public.slow")
        click(page, "Show when it would have fired")
        running = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'SELECT at, labels%'"
        wait_for(lambda: self.db.run(running) == "1")
        page.get_by_label("Query", exact=True).fill(query.replace(", (SELECT pg_sleep(600)) s", ""))
        expect(find_backtest(page).get_by_role("img")).to_be_visible()
        wait_for(lambda: self.db.run(running) == "0")


class Looks(BacktestTest):
    def test_looks(self):
        def open_dialog(page, _):
            page.get_by_role("button", name=re.compile("Create an alert|创建告警")).click()
            expect(page.get_by_role("dialog").get_by_role("img")).to_be_visible()

        def show_backtest(page, _):
            page.get_by_role("button", name=re.compile("Show when|查看过去")).click()
            page.locator(".auto-details:has(table) summary").click()

        path = build_path(measures=["sum:amount"], groups=["props->channel"], goal="150")
        self.check_looks(path, open_dialog, "explore-alert")
        self.db.run(READINGS)
        self.db.run(f"CREATE ALERT hot EVERY '1 day' WHEN load > 80 AS SELECT avg(load) AS load {RECENT}")
        self.check_looks("alerts/edit/public.hot", show_backtest, "alerts-backtest")
