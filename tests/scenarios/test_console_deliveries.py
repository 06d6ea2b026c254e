"""Subscribing in the console, and the whole way from a file to a dashboard that is mailed and watched."""

import email
import email.policy
import re
import unittest
from pathlib import Path

from console import ConsoleTest, choose_file, click
from harness import wait_for
from mocks import SmtpMock
from playwright.sync_api import expect
from reports import open_book, read_pages
from test_console_boards import open_filter
from test_console_explore import choose
from test_console_first_dashboard import BIRDSTRIKES, make_dashboard, read_chart
from test_deliveries import PUBLIC_URL, SALES

DEPARTURES = Path(__file__).parents[2] / "docs" / "departures.csv"


def subscribe(page, address):
    click(page, "Subscribe")
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Send to").click()
    dialog.get_by_label("Send to").fill(address)
    click(dialog, "Subscribe")
    expect(dialog).to_have_count(0)


class Subscribing(ConsoleTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1", "public_url": PUBLIC_URL}

    def setUp(self):
        super().setUp()
        self.receiver = SmtpMock()
        self.addCleanup(self.receiver.close)
        self.db.run(f"""CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {self.receiver.port},
                        tls = 'none', sender = 'db@a.test', recipients = 'ops@a.test', delivery_domains = 'a.test')""")

    def receive_file(self):
        wait_for(lambda: self.receiver.mails, seconds=90)
        (file,) = email.message_from_bytes(self.receiver.mails.pop()[1], policy=email.policy.default).iter_attachments()
        return file.get_content()

    @unittest.skipUnless(BIRDSTRIKES.exists(), "SIGHTLINE_TEST_DATA has no birdstrikes.csv")
    def test_from_birdstrikes_to_a_filter_a_weekly_pdf_and_an_alert_in_35_clicks(self):
        page = self.open()
        page.evaluate("""() => {
            window.clicks = 0;
            addEventListener("pointerdown", () => window.clicks++, true);
            // A person opens a list and picks from it. Playwright does neither with the pointer.
            addEventListener("change", ({ target }) => {
                window.clicks += target.matches("select") ? 2 : target.matches("[type=file]") ? 1 : 0;
            }, true);
        }""")
        click(page, "Upload a file", "link")
        choose_file(page, BIRDSTRIKES.name, BIRDSTRIKES.read_text())
        click(page, "Load")
        make_dashboard(page)
        click(page, "Add filter")
        page.get_by_role("dialog").get_by_role("button", name="Origin State").click()
        open_filter(page, "Origin State")
        page.get_by_role("checkbox", name="Texas").click()
        page.keyboard.press("Escape")
        texas = self.db.run("""SELECT count(*) FROM birdstrikes WHERE "Origin State" = 'Texas'""")
        wait_for(lambda: read_chart(page, "Number of rows")[0][-1] == texas)
        subscribe(page, "ann@a.test")

        click(page.get_by_role("navigation", name="Main navigation"), "Explore", "link")
        page.get_by_role("main").get_by_role("link", name="birdstrikes").first.click()
        choose(page, "Measure 1", "Sum of Cost Total $")
        click(page, "Create an alert")
        dialog = page.get_by_role("dialog")
        dialog.get_by_label("Threshold", exact=True).click()
        dialog.get_by_label("Threshold", exact=True).fill("1000000")
        choose(dialog, "Channels", "mail")
        click(dialog, "Create an alert")
        expect(page).to_have_url(re.compile("/alerts/"))
        self.assertLessEqual(page.evaluate("window.clicks"), 35)

        self.assertRegex(self.db.run("SELECT definition FROM sys.objects WHERE kind = 'alert'"), "NOTIFY mail")
        self.assertGreaterEqual(int(self.db.run("SELECT count(chart) FROM sys.dashboard_panels")), 3)
        name, trigger = self.db.rows("SELECT quote_ident(name), trigger FROM sys.deliveries")[0]
        self.assertRegex(trigger, r"^CRON '0 8 \* \* 1'")
        self.db.run(f"EXECUTE DELIVERY {name}")
        self.assertRegex(read_pages(self.receive_file())[0], rf"(?s)Origin State: Texas.*{int(texas):,}")

    def test_the_tutorial_without_sql(self):
        page = self.open()
        click(page, "Upload a file", "link")
        choose_file(page, DEPARTURES.name, DEPARTURES.read_text())
        click(page, "Load")
        make_dashboard(page)
        open_filter(page, "airport").get_by_role("checkbox", name="BOS").click()
        days = self.db.run("SELECT count(*) FROM departures WHERE airport = 'BOS'")
        wait_for(lambda: read_chart(page, "Number of rows")[0][-1] == days)
        page.keyboard.press("Escape")
        click(page.get_by_role("navigation", name="Main navigation"), "Explore", "link")
        page.get_by_role("main").get_by_role("link", name="departures").first.click()
        choose(page, "Measure 1", "Sum of late")
        choose(page, "Add a group", "airport")
        click(page, "Create an alert")
        expect(page.get_by_role("dialog").get_by_label("Threshold", exact=True)).to_be_visible()

    def test_a_viewer_subscribes_sends_and_leaves(self):
        self.db.run(f"{SALES}; ALTER ROLE ann PASSWORD 'secret'")
        self.db.run("CREATE CHANNEL log TYPE log; GRANT USAGE ON CHANNEL log TO ann")
        self.db.run("ALTER ROLE sightline PASSWORD 'another'")
        self.addCleanup(self.db.run, "ALTER ROLE sightline PASSWORD NULL")
        page = self.open("dashboards/public.ops?p_city=Austin", login=("ann", "secret"))
        click(page, "Subscribe")
        expect(page.get_by_role("dialog")).to_contain_text("Your role can use no channel")
        self.db.run("GRANT USAGE ON CHANNEL mail TO ann")
        page.reload()
        subscribe(page, "ann@a.test")
        click(page, "Subscribe")
        expect(page.get_by_label("Send to")).to_have_value("ann@a.test")
        click(page, "Send now")
        self.assertEqual(re.findall(r"Austin +(\d+)|杭州", read_pages(self.receive_file())[0]), ["220"])
        click(page, "Unsubscribe")
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.deliveries") == "0")

    def test_a_phone_shows_how_to_leave_and_a_drill_is_not_kept(self):
        self.db.run(f"""{SALES};
            CREATE CHART city (p_one text) AS SELECT sum(amount) FROM sales WHERE city = p_one;
            CREATE CHART cities AS SELECT city, sum(amount) FROM sales GROUP BY 1;
            CREATE DASHBOARD drilled (p_city VALUES OF (sales.city))
            AS ROW (cities ON CLICK REPLACE WITH city (p_one => x))""")
        page = self.open('dashboards/public.drilled?p_city=Austin&drill.0=[["Austin"]]', width=390)
        subscribe(page, "somebody.with.a.long.name+weekly@a.test")
        self.assertEqual(self.db.run("SELECT options->>'filters' FROM sys.deliveries"), "p_city=Austin")
        click(page, "Subscribe")
        expect(page.get_by_role("button", name="Unsubscribe")).to_be_in_viewport(ratio=1)

    def test_an_owner_subscribes_another_role_to_a_report_and_an_alert(self):
        self.db.run(f"{SALES}; CREATE ALERT one MANUAL AS SELECT 1")
        page = self.open("reports")
        page.get_by_role("link", name="Q1, all?").click()
        click(page, "Subscribe")
        choose(page, "File", "Excel")
        choose(page, "Subscriber", "ann")
        page.get_by_label("Send to").fill("ann@a.test")
        click(page.get_by_role("dialog"), "Subscribe")
        expect(page.get_by_role("dialog")).to_have_count(0)
        click(page, "Subscribe")
        click(page, "Send now")
        self.assertEqual([row[0] for row in open_book(self.receive_file())["Sales"].values], ["amount", 11, 220])
        subscribe(self.open("alerts/public.one"), "me@a.test")
        listed = "SELECT target_kind, owner, address FROM sys.deliveries ORDER BY 1"
        self.assertEqual(self.db.run(listed), "alert|sightline|me@a.test\nreport|ann|ann@a.test")

    def test_looks(self):
        self.db.run(f"{SALES}; CREATE DELIVERY d OF DASHBOARD ops VIA mail TO 'ann@a.test' CRON '0 8 * * 1'")

        def open_dialog(page, _language):
            click(page, re.compile("^(Subscribe|订阅)$"))
            expect(page.get_by_role("dialog").get_by_role("row")).to_have_count(2)

        self.check_looks("dashboards/public.ops", open_dialog, "subscribe")
