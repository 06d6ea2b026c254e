"""Funnels, retention and paths in Explore, and segments of the people behind a mark.

Each number is compared with a query that uses none of the server's functions for behaviour.
"""

import csv
import email
import email.policy
import io
import re

from console import click
from console_user import User
from mocks import SmtpMock
from playwright.sync_api import expect
from test_console_explore import MARKUP, ExploreTest, build_path, choose, download, find_filter, read_chart, read_table

# 120 people do something about every 19 hours, for up to 40 days. Five of them are not in `people`.
VISITS = """
CREATE TABLE people (id bigint PRIMARY KEY, email text, plan text);
INSERT INTO people SELECT n, n || '@example.com', (ARRAY['free', 'paid'])[n % 2 + 1] FROM generate_series(1, 115) n;
CREATE TABLE visits (id int, at timestamptz, device text, event_name text, user_id bigint);
INSERT INTO visits
SELECT p * 100 + n, current_date - 60 + (p * 4 + n * 19) * interval '1 hour',
       (ARRAY['phone', 'phone', 'phone', 'desktop', 'desktop', 'tablet', NULL])[(p + n / 3) % 7 + 1],
       (ARRAY['view', 'view', 'view', 'view', 'cart', 'cart', 'buy', 'help'])[ascii(md5(p || ':' || n)) % 8 + 1], p
FROM generate_series(1, 120) p, generate_series(0, 50) n WHERE n <= p * p % 13 * (1 + p % 4)"""
ENTITY = "CREATE ENTITY customer ON people CONTACT (email = email)"
STEPS = ["view", "cart", "buy"]


def build_journey(follow, source="visits", **question):
    return build_path(source, follow=follow, **{"person": "user_id", "event": "event_name", "time": "at"} | question)


def write_levels(steps, within="1000 days", events="visits", event="event_name", by="device"):
    """Each person who took the first step, with the value of `by` there, and the number of steps that they reached."""
    joins = "".join(
        f""" LEFT JOIN {events} s{n} ON s{n}.user_id = s0.user_id AND s{n}.{event} = '{step}'
             AND s{n}.at > s{n - 1}.at AND s{n}.at <= s0.at + interval '{within}'"""
        for n, step in enumerate(steps)
        if n
    )
    level = " + ".join(f"(s{n}.at IS NOT NULL)::int" for n in range(len(steps)))
    return f"""(SELECT s0.user_id, (array_agg(s0.{by} ORDER BY s0.at))[1] AS part, max({level}) AS level
                FROM {events} s0 {joins} WHERE s0.{event} = '{steps[0]}' GROUP BY 1) levels"""


def write_funnel(steps, is_split=False, **options):
    names = ", ".join(f"({n}, '{n}: {step}')" for n, step in enumerate(steps, 1))
    keys = "part, name" if is_split else "name"
    return f"""SELECT {keys}, count(*) FILTER (WHERE level >= n) FROM {write_levels(steps, **options)},
               (VALUES {names}) steps (n, name) GROUP BY {keys} ORDER BY {keys}"""


def write_positions(anchor):
    """Each person's events without repeats, between "(start)" and "(end)", numbered from their first `anchor`."""
    return f"""(
        WITH bounded AS (SELECT user_id, event_name, at FROM visits
                         UNION SELECT user_id, name, now() + days * interval '1 day'
                         FROM visits, (VALUES ('(start)', -999), ('(end)', 999)) bounds (name, days)),
        marked AS (SELECT *, lag(event_name) OVER (PARTITION BY user_id ORDER BY at) AS before FROM bounded),
        numbered AS (SELECT user_id, event_name, rank() OVER (PARTITION BY user_id ORDER BY at) AS n
                     FROM marked WHERE before IS DISTINCT FROM event_name)
        SELECT user_id, event_name, n - start AS n FROM numbered
        JOIN (SELECT user_id, min(n) AS start FROM numbered WHERE event_name = '{anchor}' GROUP BY 1) s
        USING (user_id))"""


def find_stat(page, name):
    return page.get_by_role("dialog").get_by_role("group", name=name, exact=True).locator("strong")


class JourneyTest(ExploreTest):
    def setUp(self):
        super().setUp()
        self.db.run(VISITS)

    def assert_counts(self, page, sql, columns):
        self.assert_rows(lambda: [row[:columns] for row in read_table(page)], sql)

    def assert_people(self, page, sql):
        count = self.db.run(f"SELECT count(*) FROM ({sql}) people")
        self.assertNotEqual(count, "0")
        expect(find_stat(page, "People")).to_have_text(count)

    def create_segment(self, page, name, sql):
        expected = self.db.rows(sql)
        self.assertTrue(expected)
        expect(find_stat(page, "Size of the segment")).to_have_text(str(len(expected)))
        page.get_by_label("Name", exact=True).fill(name)
        click(page, "Create the segment")
        expect(page.get_by_role("link", name="Start a campaign")).to_be_visible()
        self.assertCountEqual(self.db.rows(f"SELECT id FROM {name}"), expected)


class Funnels(JourneyTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.0/8", "public_url": "http://localhost"}

    def test_from_the_sample_shop_to_a_test_mail_for_those_who_left_at_the_cart(self):
        receiver = SmtpMock()
        self.addCleanup(receiver.close)
        self.db.run("CALL sys.install_pack('ecommerce', schema => 'shop', history => '2 days', rate => 0.5)")
        self.db.run("DROP SCHEDULE shop.generator")
        page = self.open("explore")
        click(page, "shop.activity", "link")
        click(page, "Funnel", "tab")
        choose(page, "Add a step", "buy")
        choose(page, "Completed within", "1 hour")
        choose(page, "Break down by", "device")
        choose(page, "Values to keep", "All values of device")
        steps = ["view", "click", "cart", "buy"]
        shop = {"events": "shop.activity", "event": "kind", "by": "device", "within": "1 hour"}
        click(page, "Table", "tab")
        self.assert_counts(page, write_funnel(steps, True, **shop), 3)
        click(page, "Chart", "tab")
        page.locator('figure [data-x="3: cart"][data-facet="phone"]').click()
        levels = f"SELECT user_id FROM {write_levels(steps, **shop)} WHERE part = 'phone'"
        self.assert_people(page, f"{levels} AND level >= 3")
        choose(page, "Who", "Those who left at this step")
        expect(page.get_by_text("No foreign key")).to_have_count(0)
        self.create_segment(page, "left_at_cart", f"{levels} AND level = 3")
        click(page, "Start a campaign", "link")
        expect(page.get_by_role("combobox", name="Segment", exact=True)).to_have_value("left_at_cart")

        user = User(page, "en")
        user.fill({"Name": "come_back", "Template": "shop.cart_reminder"})
        user.click("New channel")
        mail_server = {"Mail server": "127.0.0.1", "Port": str(receiver.port), "Encryption": "none"}
        user.submit({"Name": "mail", "Sender": "shop@example.com", **mail_server})
        user.click("Test mail")
        user.fill({"To": "me@example.com"}, user.dialog)
        user.click("Send")
        expect(user.find("table", "Test mail")).to_contain_text("Delivered")
        [(recipients, raw)] = receiver.mails
        mail = email.message_from_bytes(raw, policy=email.policy.default)
        self.assertEqual((recipients, mail["Subject"]), (["me@example.com"], "[Test] Your cart is waiting"))
        name = self.db.run(f"SELECT name FROM shop.users WHERE id IN ({levels} AND level = 3) ORDER BY id LIMIT 1")
        self.assertIn(f"Hello {name}, the items", mail.get_body(["plain"]).get_content())
        user.close_dialog()
        user.click("Create")
        expect(page.get_by_role("heading", name="come_back")).to_be_visible()
        self.assertEqual(self.db.run("SELECT segment FROM sys.campaigns WHERE name = 'come_back'"), "left_at_cart")

    def test_by_device_and_a_segment_of_those_who_left(self):
        self.db.run(ENTITY)
        page = self.open("explore/public.visits")
        click(page, "Funnel", "tab")
        expect(page.get_by_role("combobox", name="Person")).to_have_value("user_id")
        expect(page.get_by_role("combobox", name="Event", exact=True)).to_have_value("event_name")
        for n, step in enumerate(STEPS, 1):
            choose(page, f"Step {n}", step)
        self.assert_chart(page, write_funnel(STEPS))
        choose(page, "Completed within", "3 days")
        choose(page, "Break down by", "device")
        click(page, "Table", "tab")
        funnel = write_funnel(STEPS, True, within="3 days")
        self.assert_counts(page, funnel, 3)
        levels = f"SELECT user_id FROM {write_levels(STEPS, '3 days')}"
        page.get_by_role("row", name="(null) 1: view").get_by_role("button").click()
        self.assert_people(page, f"{levels} WHERE part IS NULL")
        click(page, "Close")
        choose(page, "Values to keep", "Top 2 of device")
        self.assert_counts(page, f"SELECT * FROM ({funnel}) f WHERE part IN ('phone', 'desktop') ORDER BY 1, 2", 3)
        click(page, "Chart", "tab")
        page.locator('figure [data-x="2: cart"][data-facet="phone"]').click()
        choose(page, "Who", "Those who left at this step")
        left = f"{levels} WHERE part = 'phone' AND level = 2"
        self.assert_people(page, left)
        expect(page.get_by_text("No foreign key links this field")).to_be_visible()
        self.create_segment(page, "left_at_cart", f"{left} AND user_id <= 115")

    def test_repeated_steps_filters_export_and_saving(self):
        steps = ["view", "cart", "view", "view"]
        page = self.open(build_journey("funnel", steps=steps, within="7 days"))
        self.assert_chart(page, write_funnel(steps, within="7 days"))
        choose(page, "Time range", "Last 30 days")
        choose(page, "Add a filter", "device")
        find_filter(page, "device").get_by_role("combobox", name="Value").click()
        click(page, "phone", "option")
        self.db.run("CREATE VIEW recent AS SELECT * FROM visits WHERE device = 'phone' AND at >= current_date - 29")
        funnel = write_funnel(steps, within="7 days", events="recent")
        self.assert_chart(page, funnel)
        exported = list(csv.reader(io.StringIO(download(page, "CSV").decode("utf-8-sig"))))
        self.assertEqual([tuple(row[:2]) for row in exported[1:]], self.db.rows(funnel))
        page.locator('figure [data-x="3: view"]').click()
        self.assert_people(page, f"SELECT FROM {write_levels(steps, '7 days', 'recent')} WHERE level >= 3")
        expect(page.get_by_text("A segment needs an entity")).to_be_visible()
        click(page, "Close")
        click(page, "Save as chart")
        click(page, "Save")
        click(page, "From view to view", "link")
        self.assert_chart(page, funnel)
        page.get_by_role("main").get_by_role("link", name="Explore").click()
        expect(page.get_by_role("combobox", name="Step 2")).to_have_value("cart")
        choose(page, "Chart type", "Bar")
        self.assert_chart(page, funnel)

    def test_names_and_values_stay_text(self):
        self.db.run(f"""{ENTITY}; CREATE VIEW odd AS
            SELECT at::date AS "At", jsonb_build_object('user', 'u' || user_id, 'event', e) AS props, e AS "People"
            FROM (SELECT *, CASE event_name WHEN 'view' THEN $${MARKUP}$$ ELSE event_name END AS e FROM visits) v""")
        page = self.open("explore/public.odd")
        click(page, "Funnel", "tab")
        expect(page.get_by_role("combobox", name="Step 1")).to_have_value(MARKUP)
        choose(page, "Break down by", "People")
        page.locator('figure [data-x^="1: <img"]').click()
        self.assert_people(page, "SELECT DISTINCT user_id FROM visits WHERE event_name = 'view'")
        expect(find_stat(page, "Size of the segment")).to_have_text("0")
        click(page, "Close")
        for tab, name in ("Retention", "Cohort chart"), ("Paths", "Sankey"), ("Totals", "Number of rows"):
            click(page, tab, "tab")
            expect(page.get_by_role("img", name=re.compile(name))).to_be_visible()

    def test_a_table_without_rows(self):
        self.db.run("DELETE FROM visits")
        page = self.open("explore/public.visits")
        for tab in "Funnel", "Retention", "Paths":
            click(page, tab, "tab")
            expect(page.get_by_text("This table has no rows")).to_be_visible()
            self.check_page(page, f"explore-empty-{tab}")


class Retention(JourneyTest):
    def test_first_and_return_events(self):
        self.db.run(ENTITY)
        page = self.open(build_path("visits", tab="table"))
        click(page, "Retention", "tab")
        expect(page.get_by_role("combobox", name="Time grain")).to_have_value("week")
        choose(page, "First event", "cart")
        choose(page, "Return event", "buy")
        starts = """(SELECT user_id, min(at) AS start, date_trunc('week', min(at))::date AS cohort
                     FROM visits WHERE event_name = 'cart' GROUP BY 1) s"""
        returned = """EXISTS (SELECT FROM visits v WHERE v.user_id = s.user_id AND event_name = 'buy' AND at >= start
                              AND date_trunc('week', at)::date = cohort + 7 * {})""".format
        self.assert_counts(
            page,
            f"""SELECT cohort, n, sum((n = 0 OR {returned("n")})::int) FROM {starts}, generate_series(0, 12) n
                WHERE cohort + 7 * n <= (SELECT max(at)::date FROM visits JOIN {starts} USING (user_id))
                GROUP BY 1, 2 ORDER BY 1, 2 LIMIT 25""",
            3,
        )
        click(page, "Chart", "tab")
        cohort = self.db.run("SELECT date_trunc('week', current_date - 50)::date")
        page.locator(f'figure [data-x="1"][data-y="{cohort}"]').click()
        members = f"SELECT user_id FROM {starts} WHERE cohort = '{cohort}'"
        self.assert_people(page, f"{members} AND {returned(1)}")
        choose(page, "Who", "Those who did not return in this period")
        self.create_segment(page, "away", f"{members} AND NOT {returned(1)} AND user_id <= 115")


class Paths(JourneyTest):
    def test_from_and_to_an_event(self):
        page = self.open(build_journey("paths", tab="table", depth="2"))
        for direction, anchor, first in ("Starting with", "cart", 0), ("Ending with", "buy", -2):
            with self.subTest(direction):
                click(page, "Table", "tab")
                choose(page, "Direction", direction)
                choose(page, "Event of the path", anchor)
                links = f"""{write_positions(anchor)} a JOIN {write_positions(anchor)} b
                            ON a.user_id = b.user_id AND b.n = a.n + 1 AND a.n - {first} IN (0, 1)"""
                self.assert_table(
                    page,
                    f"""SELECT a.n - {first} + 1 || ': ' || a.event_name, b.n - {first} + 1 || ': ' || b.event_name,
                        count(*) FROM {links} GROUP BY 1, 2 ORDER BY 1, 3 DESC, 2 LIMIT 25""",
                )
                source, target, count = read_table(page)[-1]
                page.get_by_role("row", name=f"{source} {target}").get_by_role("button").click()
                expect(find_stat(page, "People")).to_have_text(str(int(count)))
                click(page, "Close")
                click(page, "Chart", "tab")
                for position, event in (2, "view"), (1 - first, anchor):
                    page.locator(f'figure [data-x="{position}: {event}"]').click()
                    node = f"({position - 1 + first}, '{event}') IN ((a.n, a.event_name), (b.n, b.event_name))"
                    self.assert_people(page, f"SELECT DISTINCT a.user_id FROM {links} WHERE {node}")
                    click(page, "Close")

    def test_everyone_with_the_event_is_counted(self):
        self.db.run("""CREATE TABLE few AS SELECT user_id, current_date + n AS at, event_name
            FROM (VALUES (1, 1, 'buy'), (2, 1, ''), (2, 2, 'buy'), (3, 1, 'buy'), (3, 2, 'help'), (3, 3, NULL))
                 v (user_id, n, event_name)""")
        for is_backward, node, links in [
            (False, "1: buy", [["1: buy", "2: (end)", 2], ["1: buy", "2: help", 1]]),
            (True, "2: buy", [["1: (start)", "2: buy", 2], ["1: (empty)", "2: buy", 1]]),
        ]:
            page = self.open(build_journey("paths", "few", anchor="buy", depth="1", isBackward=is_backward))
            self.assertCountEqual(read_chart(page), links)
            page.locator(f'figure [data-x="{node}"]').click()
            expect(find_stat(page, "People")).to_have_text("3")


class Dashboards(JourneyTest):
    def test_a_column_filter_reaches_each_kind(self):
        questions = {
            "funnel": {"steps": STEPS, "groups": ["device"], "top": "3"},
            "retention": {"anchor": "cart", "comeback": "buy", "grain": "week"},
            "paths": {"anchor": "view"},
        }
        self.db.run("CREATE VIEW phones AS SELECT * FROM visits WHERE device = 'phone'")
        expected = []
        for kind, question in questions.items():
            page = self.open(build_journey(kind, "phones", **question))
            expected.append(read_chart(page))
            page.goto(self.build_url(build_journey(kind, **question)))
            click(page, "Save as chart")
            page.get_by_label("Name", exact=True).fill(f"my_{kind}")
            click(page, "Save")
            click(page, f"my_{kind}", "link")
            page.get_by_role("main").get_by_role("link", name="Explore").click()
            expect(page.get_by_role("tab", name=kind.title())).to_have_attribute("aria-selected", "true")
            self.assertNotEqual(read_chart(page), expected[-1])
        self.db.run("""CREATE DASHBOARD all_three (p_device VALUES OF (visits.device) DEFAULT 'phone') AS
                       ROW (my_funnel, my_retention, my_paths)""")
        page = self.open("dashboards/public.all_three")
        self.assertEqual([read_chart(page.locator(".board-card").nth(n)) for n in range(3)], expected)


class Segments(JourneyTest):
    def test_behind_a_bar_through_a_foreign_key_or_the_entity_itself(self):
        self.db.run(f"""{ENTITY}; CREATE TABLE shops (id int PRIMARY KEY); CREATE ENTITY a_shop ON shops;
            ALTER TABLE orders RENAME user_id TO buyer; UPDATE orders SET buyer = nullif(buyer, 0);
            ALTER TABLE orders ADD FOREIGN KEY (buyer) REFERENCES people""")
        large = [{"field": "amount", "op": ">", "values": ["90"]}]
        buyers = "SELECT DISTINCT buyer FROM orders WHERE city = 'Oslo' AND amount > 90 AND buyer IS NOT NULL"
        for path, value, sql in (
            (build_path(groups=["city"], filters=large), "Oslo", buyers),
            (build_path("people", groups=["plan"]), "paid", "SELECT id FROM people WHERE plan = 'paid'"),
        ):
            page = self.open(path)
            page.locator(f'figure [data-x="{value}"]').click()
            click(page, "Make a segment")
            expect(page.get_by_role("combobox", name="Entity")).to_have_value("public.customer")
            self.create_segment(page, value.lower(), sql)
            click(page, "Open the segment", "link")
            expect(page.get_by_role("heading", name=value.lower())).to_be_visible()


class Privileges(JourneyTest):
    def test_a_reader_counts_people_and_an_analyst_keeps_them(self):
        self.db.run(f"{ENTITY}; CREATE ROLE ann LOGIN PASSWORD 'an analyst password'; GRANT SELECT ON visits TO ann")
        self.db.run("ALTER ROLE sightline PASSWORD 'a superuser password'")
        page = self.open(build_journey("funnel", steps=STEPS), login=("ann", "an analyst password"))
        page.locator('figure [data-x="3: buy"]').click()
        buyers = f"SELECT user_id FROM {write_levels(STEPS)} WHERE level = 3"
        self.assert_people(page, buyers)
        expect(page.get_by_role("dialog").get_by_role("button")).to_have_count(1)
        self.db.run("GRANT CREATE ON SCHEMA public TO ann; GRANT SELECT ON people TO ann")
        self.db.run("GRANT USAGE ON ENTITY customer TO ann")
        page.reload()
        self.create_segment(page, "buyers", f"{buyers} AND user_id <= 115")
        click(page, "Close")
        click(page, "Totals", "tab")
        click(page, "Create an alert")
        expect(page.get_by_role("group", name="Backtest").get_by_role("img")).to_be_visible()


class Looks(JourneyTest):
    def test_looks(self):
        def open_step(page, _):
            page.locator('figure [data-x="2: cart"]').first.click()
            expect(page.get_by_role("dialog").locator("pre")).to_be_visible()

        def show_controls(page, _):
            page.locator(".explore-controls").scroll_into_view_if_needed()

        self.db.run(ENTITY)
        funnel = build_journey("funnel", steps=STEPS, within="3 days", groups=["device"], top="6")
        self.check_looks(funnel, name="explore-funnel")
        self.check_looks(funnel, open_step, "explore-segment")
        self.check_looks(build_journey("retention", anchor="view", grain="week"), show_controls, "explore-retention")
        self.check_looks(build_journey("paths", anchor="view"), name="explore-paths")
