"""The Campaigns page of the console."""

import email
import email.policy
import re

from console import ConsoleTest
from console_user import User
from harness import wait_for
from mocks import SmtpMock
from playwright.sync_api import expect

MARKUP = "<img src=x onerror=alert(1)>"
SHOP = f"""
CREATE TABLE customers (id bigint PRIMARY KEY, name text, email text, spent numeric, city text);
INSERT INTO customers VALUES (1, '李雷', 'li@example.cn', 2000, '北京'), (2, '{MARKUP}', 'ann@example.com', 50, '北京'),
  (3, 'Bob', 'bob@example.com', 50, 'Oslo'), (4, 'No consent', 'no@example.com', 50, '北京');
CREATE TABLE orders (customer_id bigint REFERENCES customers, at timestamptz, amount numeric);
CREATE ENTITY customer ON customers CONTACT (email = email)
"""


class CampaignsTest(ConsoleTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.0/8", "public_url": "http://localhost"}

    def setUp(self):
        super().setUp()
        self.db.run(SHOP)


class Campaigns(CampaignsTest):
    def walk_from_rule_to_mail(self, language, theme, width):
        receiver = SmtpMock()
        self.addCleanup(receiver.close)
        for key in (1, 2, 3):
            self.db.run(f"SELECT sys.set_consent('customer', {key}, 'marketing', true)")
        page = self.open("segments/new", language, theme, width)
        user = User(page, language, "segments", "campaigns", "alerts")
        user.click("Attribute")
        user.fill({"Attribute": "city"})
        user.find("combobox", "Value").click()
        user.click("北京", role="option")
        page.keyboard.press("Escape")
        user.click("Save segment")
        user.submit({"Name": "北京客户"})
        self.assertEqual(self.db.run("SELECT count(*) FROM 北京客户"), "3")

        page.goto(self.build_url("campaigns/new"))
        user.fill({"Name": "欢迎", "Segment": "北京客户"})
        user.find("checkbox", "Also enrol the current members").check()
        user.click("New template")
        user.fill({"Name": "greeting", "Subject": "你好", "Text": "It's for "}, user.dialog)
        user.click("name", user.dialog)
        user.submit()
        user.click("New channel")
        mail_server = {"Mail server": "127.0.0.1", "Port": str(receiver.port), "Encryption": "none"}
        user.submit({"Name": "mail", "Sender": "shop@example.com", **mail_server})
        user.choose_from_menu("If / else", menu="Add a step")
        branching = page.get_by_role("listitem", name="if_1")
        user.fill({"Attribute": "spent", "Comparison": ">", "Value": "1000"}, branching)
        user.choose_from_menu("Wait", user.find("group", "If yes"), menu="Add a step")
        user.fill({"Count a conversion on": "activity", "A new row in": "orders"})

        page.reload()
        expect(user.find("textbox", "Name").first).to_have_value("欢迎")
        self.check_page(page, f"campaigns-form.{language}.{theme}.{width}")
        user.click("Preview")
        expect(user.dialog.get_by_role("article").filter(has_text=f"It's for {MARKUP}")).to_have_count(1)
        expect(user.dialog.get_by_text(user.translate("No consent"))).to_be_visible()
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.campaigns"), "0")
        user.close_dialog()
        user.click("Create")
        expect(page.get_by_role("listitem", name="send_1")).to_contain_text(re.compile("(Sent|已发送) 2"))
        expect(page.get_by_role("listitem", name="wait_1")).to_contain_text(re.compile("(Waiting|等待中) 1"))
        self.check_page(page, f"campaigns-sent.{language}.{theme}.{width}")
        mails = {to[0]: email.message_from_bytes(raw, policy=email.policy.default) for to, raw in receiver.mails}
        lines = {to: mail.get_body(["plain"]).get_content().splitlines() for to, mail in mails.items()}
        self.assertRegex(lines["li@example.cn"][-1], f"^{'退订' if language == 'zh' else 'Unsubscribe'}: http")
        texts = {to: (mail["Subject"], lines[to][0]) for to, mail in mails.items()}
        expected = {"li@example.cn": ("你好", "It's for 李雷"), "ann@example.com": ("你好", f"It's for {MARKUP}")}
        self.assertEqual((texts, len(receiver.mails)), (expected, 2))
        self.assertEqual(self.db.run("SELECT enrolled, sent FROM sys.campaigns"), "3|2")

    def test_rule_to_mail_in_english(self):
        self.walk_from_rule_to_mail("en", "light", 1440)

    def test_rule_to_mail_in_chinese(self):
        self.walk_from_rule_to_mail("zh", "dark", 390)

    def test_variants_are_compared_and_the_window_has_the_campaigns_zone(self):
        self.db.run("""INSERT INTO customers (id) SELECT generate_series(5, 300);
                       CREATE SEGMENT everyone ON customer AS SELECT id FROM customers;
                       CREATE TABLE bought (id bigint); SET TIME ZONE 'America/New_York'""")
        self.db.run("""CREATE CAMPAIGN offer FOR SEGMENT everyone MANUAL SEND WINDOW '09:00' TO '20:00'
                       GOAL id % 2 = 0 AND (id % 10 = 0 OR id IN (SELECT id FROM bought))
                       WITH (holdout = 0.2, check_interval = '1 second')
                       DO (STEP test SPLIT (50 (STEP a WAIT '1 day'), 50 (STEP b WAIT '2 days')))""")
        self.db.run("SELECT wait_run(run_campaign('offer'))")
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.campaign_enrolments WHERE step = 'b'") != "0")
        self.db.run("INSERT INTO bought SELECT entity_key::bigint FROM sys.campaign_enrolments WHERE step = 'b'")
        unchecked = "SELECT count(*) FROM sys.campaign_enrolments WHERE step = 'b' AND entity_key::bigint % 2 = 0"
        wait_for(lambda: self.db.run(f"{unchecked} AND state <> 'converted'") == "0")
        page = self.open("campaigns/public.offer")
        split = page.get_by_role("region", name="A/B split: test")
        expect(split).to_contain_text(re.compile(r"Variant B converts best, .* above Variant A\..*\(p < 0\.001\)"))
        expect(split.get_by_role("group", name="Variant B")).to_contain_text("Wait 2 days")
        converted = self.db.run("SELECT converted FROM sys.campaign_results WHERE arm = 'treatment'")
        expect(page.locator(".stats")).to_contain_text(f"without the holdout{converted}")
        expect(page.get_by_text("09:00–20:00 (America/New_York)")).to_be_visible()
        self.check_page(page, "campaigns-results.en.light.1440")
        page.get_by_role("link", name="Edit", exact=True).click()
        expect(page.get_by_label("Time zone")).to_have_value("America/New_York")

    def test_a_restored_campaign_offers_to_hold_back_repeats(self):
        self.db.run("""CREATE SEGMENT picked ON customer STATIC; CREATE CHANNEL notes TYPE log;
                       CREATE TEMPLATE hello FOR CAMPAIGN BODY 'Hello';
                       CREATE CAMPAIGN welcome ON SEGMENT picked ENTER WITH (consent = 'opt_out')
                         DO (STEP a SEND TEMPLATE hello VIA notes)""")
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'welcome'")
        self.db.run(f"RESTORE TENANT {self.tenant} FROM 'welcome' INTO restored")
        self.tenant, copy = "restored", self.server.connect("restored")
        self.addCleanup(copy.close)
        copy.run("RESUME ALL RESTORED")
        copy.run("INSERT INTO picked (id) VALUES (1), (2)")
        page = self.open("campaigns/public.welcome", width=390)
        expect(page.get_by_text("may have written to them already")).to_be_visible()
        self.check_page(page, "campaigns-restored.en.light.390")
        user = User(page, "en")
        user.click("Hold back possible repeats")
        user.submit()
        wait_for(lambda: copy.run("SELECT state FROM sys.campaign_actions") == "unknown\nunknown")
