"""A campaign's mail in the console: tests, clicks, the unsubscribe link and DKIM."""

import email
import email.policy
import http.client
import re
import subprocess
from urllib.parse import urlsplit

from console_user import User
from harness import wait_for
from mocks import SmtpMock
from playwright.sync_api import expect
from test_console_campaigns import MARKUP, CampaignsTest

SALE = "https://shop.example.com/sale?utm_source=newsletter&utm_campaign=the_long_winter_sale_of_this_year"
HELP = "https://shop.example.com/help"
VERSIONS = "SELECT name, definition FROM sys.objects WHERE kind = 'campaign'"


class MailTest(CampaignsTest):
    def setUp(self):
        super().setUp()
        self.replies = {
            "gone@example.com": ["550 5.1.1 no such user"] * 8,
            "full@example.com": ["452 4.2.2 mailbox is full"] * 100,
        }
        self.receiver = SmtpMock(replies=self.replies)
        self.addCleanup(self.receiver.close)
        self.db.run(f"""CREATE SEGMENT everyone ON customer AS SELECT id FROM customers;
            CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {self.receiver.port}, tls = 'none',
                                                 sender = 'shop@example.com');
            CREATE TEMPLATE hello FOR CAMPAIGN SUBJECT 'Hello' BODY 'For {{{{ entity.name }}}}';
            CREATE TEMPLATE sale FOR CAMPAIGN SUBJECT 'Sale' BODY '{SALE} or {HELP}';
            CREATE CAMPAIGN news FOR SEGMENT everyone MANUAL WITH (consent = 'opt_out', unsubscribe_footer = false)
              DO (STEP a SEND TEMPLATE hello VIA mail)""")

    def start(self, path, language="en", **options):
        return User(self.open(path, language, **options), language, "campaigns")

    def read_mail(self, position=-1):
        return email.message_from_bytes(self.receiver.mails[position][1], policy=email.policy.default)

    def read_text(self, position=-1, part="plain"):
        return self.read_mail(position).get_body([part]).get_content().strip()

    def send_test(self, user, values, status="Delivered"):
        """Uses the open dialog, and waits for the outcome."""
        user.fill(values, user.dialog)
        user.click("Send")
        expect(user.find("table", "Test mail").locator(".badge")).to_have_text([user.translate(status)])


class TestMails(MailTest):
    def test_delivered_refused_and_remembered(self):
        user = self.start("campaigns/public.news")
        user.click("Test mail")
        self.send_test(user, {"To": "gone@example.com"}, "Failed")
        expect(user.find("table", "Test mail")).to_contain_text("no such user")
        self.send_test(user, {"To": "me@example.com", "As the person with the key": "2"})
        self.assertEqual([to for to, _ in self.receiver.mails], [["me@example.com"]])
        self.assertEqual((self.read_mail()["Subject"], self.read_text()), ("[Test] Hello", f"For {MARKUP}"))
        self.assertEqual(self.db.run("SELECT enrolled, sent FROM sys.campaigns"), "0|0")

        user.page.reload()
        user.click("Test mail")
        expect(user.find("textbox", "To")).to_have_value("me@example.com")
        self.allow_status(400, 404)
        user.fill({"As the person with the key": "99"}, user.dialog)
        user.page.keyboard.press("Enter")
        expect(user.dialog.get_by_role("alert")).to_contain_text("P0002")

    def test_a_temporary_refusal_shows_its_reason_until_the_mail_arrives(self):
        user = self.start("campaigns/public.news")
        user.click("Test mail")
        self.send_test(user, {"To": "full@example.com"}, "Retrying")
        expect(user.find("table", "Test mail")).to_contain_text("mailbox is full")
        self.replies["full@example.com"].clear()
        expect(user.find("table", "Test mail")).to_contain_text("Delivered")

    def test_unsaved_forms_save_nothing(self):
        before = self.db.run(VERSIONS)
        user = self.start("campaigns/new?segment=public.everyone", "zh", width=390)
        user.click("Test mail")
        expect(user.find("textbox", "Name").first).to_be_focused()
        user.fill({"Name": "欢迎", "Template": "hello", "Channel": "mail"})
        user.find("checkbox", "Also enrol the current members").check()
        user.click("Test mail")
        self.send_test(user, {"To": "me@example.com"})
        self.assertIn("For 李雷", self.read_text())

        user.page.goto(self.build_url("campaigns/edit/public.news"))
        for template, text in ("hello", "For 李雷"), ("sale", f"{SALE} or {HELP}"):
            user.fill({"Template": template})
            user.click("Test mail")
            self.send_test(user, {})
            self.assertEqual(self.read_text(), text)
            user.close_dialog()
        self.assertEqual((self.db.run(VERSIONS), len(self.receiver.mails)), (before, 3))

    def test_the_unsubscribe_button_inserts_a_link(self):
        user = self.start("campaigns?tab=templates")
        for kind in "html", "markdown":
            user.page.goto(self.build_url("campaigns?tab=templates"))
            user.click("New template")
            user.fill({"Name": f"in_{kind}", "Format": kind, "Subject": "Hello", "Text": "Bye. "}, user.dialog)
            user.click("Unsubscribe link")
            user.submit()
            self.db.run(f"ALTER CAMPAIGN news SET DO (STEP a SEND TEMPLATE in_{kind} VIA mail)")
            user.page.goto(self.build_url("campaigns/public.news"))
            user.click("Test mail")
            self.send_test(user, {"To": "me@example.com"})
            link = r'Bye\. <a href="http://localhost/unsubscribe/[^"\s\\]+"[^>]*>Unsubscribe</a>'
            self.assertRegex(self.read_text(part="html").replace("&#x2f;", "/"), link)

    def test_a_dkim_key_signs_the_mail(self):
        key = subprocess.check_output(["openssl", "genpkey", "-algorithm", "ed25519"], text=True)
        user = self.start("alerts/channel/public.mail")
        user.click("Edit")
        user.dialog.get_by_text("DKIM", exact=True).click()
        user.fill({"DKIM selector": "s1", "DKIM private key (PEM)": key}, user.dialog)
        expect(user.dialog.locator("pre")).to_contain_text("CREATE SECRET mail_dkim_key AS '********'")
        self.check_page(user.page, "channel-dkim.en.light.1440")
        user.submit()
        user.page.goto(self.build_url("campaigns/public.news"))
        user.click("Test mail")
        self.send_test(user, {"To": "me@example.com"})
        self.assertRegex(self.read_mail()["DKIM-Signature"], r"\bs=s1\b")

    def test_looks(self):
        def send(page, language):
            user = User(page, language, "campaigns")
            user.click("Test mail")
            self.send_test(user, {"To": "gone@example.com"}, "Failed")

        self.check_looks("campaigns/public.news", send, "campaigns-test-mail")


class Clicks(MailTest):
    def follow(self, link):
        connection = http.client.HTTPConnection(self.server.host, self.server.http_port)
        self.addCleanup(connection.close)
        connection.request("GET", urlsplit(link).path)
        self.assertEqual(connection.getresponse().status, 302)

    def test_people_and_rate_by_step_and_link(self):
        user = self.start("campaigns/edit/public.news")
        user.fill({"Template": "sale"})
        user.find("checkbox", "Count clicks on links").check()
        user.click("Save")
        expect(user.find("region", "Clicks")).to_contain_text("Nothing here yet")
        self.db.run("EXECUTE CAMPAIGN news")
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.campaign_actions WHERE state = 'sent'") == "4")
        links = [re.findall(r"http://localhost/click/\S+", self.read_text(n)) for n in range(4)]
        for person, link in (0, 0), (0, 0), (0, 1), (1, 0), (2, 0):
            self.follow(links[person][link])
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.campaign_clicks") == "4")
        user.page.reload()
        cells = user.find("table", "Clicks").get_by_role("cell")
        rows = ("Any link", "3", "75%"), (SALE, "3", "75%"), (HELP, "1", "25%")
        expect(cells).to_have_text([cell for link, *numbers in rows for cell in (f"{link}Step: a", *numbers)])

        def show_clicks(page, language):
            User(page, language, "campaigns").find("table", "Clicks").scroll_into_view_if_needed()

        self.check_looks("campaigns/public.news", show_clicks, "campaigns-clicks")
        user.click("Edit", role="link")
        expect(user.find("checkbox", "Count clicks on links")).to_be_checked()


class Privileges(MailTest):
    def test_a_marketer_sees_the_outcome_on_a_channel_of_somebody_else(self):
        self.db.run("""CREATE ROLE ann LOGIN PASSWORD 'an analyst password'; GRANT CREATE ON SCHEMA public TO ann;
            GRANT SELECT ON customers, everyone TO ann; GRANT USAGE ON ENTITY customer TO ann;
            GRANT USAGE ON CHANNEL mail TO ann; GRANT USAGE ON TEMPLATE hello TO ann""")
        self.db.run("ALTER ROLE sightline PASSWORD 'a superuser password'")
        user = self.start("campaigns/new?segment=public.everyone", login=("ann", "an analyst password"))
        user.fill({"Name": "mine", "Template": "hello", "Channel": "mail"})
        user.click("Test mail")
        self.send_test(user, {"To": "me@example.com"})
