"""The Consent tab of the console's Campaigns page."""

import email
import email.policy
import http.client
import re
from urllib.parse import urlsplit

from console_user import User
from harness import wait_for
from mocks import SmtpMock
from playwright.sync_api import expect
from test_console_campaigns import MARKUP, CampaignsTest

CONSENT = "campaigns?tab=consent"
CONSENTED = "SELECT id FROM customers WHERE has_consent('customer', id, 'marketing') ORDER BY id"


def expect_counts(user, given, withdrawn, unasked):
    for label, count in ("Consented", given), ("Withdrawn", withdrawn), ("Never asked", unasked):
        expect(user.find("group", label).locator("strong")).to_have_text(str(count))


def expect_suppressed(user, bounced, unsubscribed, added):
    counts = user.find("region", "Suppressed addresses").locator("dd")
    expect(counts).to_have_text([str(bounced), str(unsubscribed), str(added)])


def look_up(user, text):
    user.find("searchbox", "Key or address").fill(text)


class Consent(CampaignsTest):
    def start(self, path=CONSENT, language="en", **options):
        return User(self.open(path, language, **options), language, "campaigns")

    def send_a_campaign(self):
        """Of the three who have consented, Ann unsubscribes, and Bob's mailbox does not exist."""
        receiver = SmtpMock(replies={"bob@example.com": ["550 5.1.1 no such user"]})
        self.addCleanup(receiver.close)
        self.db.run("SELECT sys.set_consent('customer', id, 'marketing', true) FROM customers WHERE id <= 3")
        self.db.run(f"""CREATE SEGMENT everyone ON customer AS SELECT id FROM customers;
            CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {receiver.port}, tls = 'none',
                                                 sender = 'shop@example.com');
            CREATE TEMPLATE hello FOR CAMPAIGN SUBJECT 'Hello' BODY '{{{{ unsubscribe_url }}}}';
            CREATE CAMPAIGN news FOR SEGMENT everyone MANUAL DO (STEP a SEND TEMPLATE hello VIA mail)""")
        self.db.run("EXECUTE CAMPAIGN news")
        wait_for(lambda: self.db.run("SELECT sent, dead_letters FROM sys.campaigns") == "2|1")
        raw = next(raw for to, raw in receiver.mails if to == ["ann@example.com"])
        text = email.message_from_bytes(raw, policy=email.policy.default).get_body(["plain"]).get_content()
        connection = http.client.HTTPConnection(self.server.host, self.server.http_port)
        self.addCleanup(connection.close)
        connection.request("POST", urlsplit(text.strip()).path, "List-Unsubscribe=One-Click")
        self.assertEqual(connection.getresponse().status, 200)

    def test_counts_and_one_person(self):
        self.send_a_campaign()
        self.db.run("SELECT sys.set_consent('customer', 99, 'marketing', true)")
        self.db.run("SELECT sys.set_consent('customer', 1, 'surveys', false)")
        user = self.start()
        expect_counts(user, 2, 1, 1)
        expect(user.find("group", "Withdrawn")).to_contain_text("Unsubscribed: 1")
        expect_suppressed(user, 1, 1, 0)

        look_up(user, " Ann@Example.com")
        expect(user.find("group", "Person 2")).to_contain_text(re.compile("Unsubscribed.*Withdrawn.*suppressed"))
        user.click("Record consent")
        expect(user.dialog).to_contain_text("really agreed")
        user.submit(statement="SELECT sys.set_consent('customer', '2', 'marketing', true)")
        expect_counts(user, 3, 0, 1)
        # Her new consent overrules the suppression that her unsubscribing had made.
        expect(user.find("button", "Suppress")).to_be_visible()

        look_up(user, "1")
        user.click("Withdraw consent", user.find("group", "Person 1"))
        user.submit()
        expect_counts(user, 2, 1, 1)
        expect(user.find("group", "Withdrawn")).to_contain_text("Unsubscribed: 0")
        self.assertEqual(self.db.run(CONSENTED), "2\n3")

        user.fill({"Purpose of the consent": "surveys"})
        user.page.reload()
        expect_counts(user, 0, 1, 3)
        expect_suppressed(user, 1, 0, 0)

    def test_suppress_and_release_in_chinese(self):
        self.send_a_campaign()
        user = self.start(language="zh", width=390)
        look_up(user, "3")
        expect(user.find("group", "bob@example.com")).to_contain_text("退信")
        user.click("Release")
        user.submit(statement="SELECT sys.set_suppression('customer', 'bob@example.com', false)")
        expect_suppressed(user, 0, 1, 0)
        for added, address in enumerate(("bob@example.com", "O'Neil <New@Example.com>", "+86 138-0000-0001"), 1):
            look_up(user, address)
            row = user.page.get_by_role("group", name=address, exact=True)
            user.click("Suppress", row)
            user.submit()
            expect(row).to_contain_text("手动添加")
            expect_suppressed(user, 0, 1, added)

    def test_from_an_empty_preview_to_consent_for_the_segment(self):
        self.db.run("""CREATE TABLE agents (id int PRIMARY KEY); CREATE ENTITY agent ON agents;
            CREATE SEGMENT 北京 ON customer WHERE city = '北京'; CREATE CHANNEL notes TYPE log;
            CREATE TEMPLATE hello FOR CAMPAIGN BODY 'Hello'""")
        self.db.run("SELECT sys.set_consent('customer', 2, 'marketing', false)")
        user = self.start("campaigns/new?segment=public.北京")
        user.fill({"Name": "news", "Template": "hello", "Channel": "notes"})
        user.click("Preview")
        expect(user.dialog).to_contain_text("Nobody would get a message")
        user.click("Manage consent", role="link")
        expect(user.find("combobox", "Entity")).to_have_value("customer")
        expect_counts(user, 0, 1, 3)
        user.click("Record consent for a segment")
        expect(user.find("combobox", "Segment")).to_have_value("北京")
        expect(user.find("button", "Record consent", user.dialog)).to_be_disabled()
        user.find("checkbox", "All of them have agreed").check()
        user.submit()
        expect(user.page.get_by_text("Consented: 2")).to_be_visible()
        expect_counts(user, 2, 1, 1)
        self.assertEqual(self.db.run(CONSENTED), "1\n4")
        user.page.go_back()
        user.click("Preview")
        expect(user.dialog.get_by_role("article")).to_have_count(2)

    def test_a_segment_of_several_batches(self):
        self.db.run("INSERT INTO customers (id) SELECT generate_series(5, 20000)")
        self.db.run("CREATE SEGMENT even ON customer WHERE id % 2 = 0")
        self.db.run("SELECT sys.set_consent('customer', id, 'marketing', false) FROM customers WHERE id % 1000 = 0")
        user = self.start()
        user.click("Record consent for a segment")
        user.find("checkbox", "All of them have agreed").check()
        user.submit({"Segment": "even"})
        expect_counts(user, "9,980", 20, "10,000")

    def test_names_and_keys_stay_text(self):
        self.db.run(f"""DROP ENTITY customer; CREATE SCHEMA "My Shop";
            CREATE TABLE "My Shop"."It's" ("The Key" text PRIMARY KEY, source text, granted int);
            INSERT INTO "My Shop"."It's" VALUES ('{MARKUP}'), ('b');
            CREATE ENTITY "My Shop"."A.b's" ON "My Shop"."It's";
            CREATE SEGMENT "All" ON "My Shop"."A.b's" WHERE true""")
        user = self.start(f"{CONSENT}&purpose=it's")
        look_up(user, MARKUP)
        user.click("Withdraw consent", user.page.get_by_role("group", name=f"Person {MARKUP}"))
        user.submit()
        user.click("Record consent for a segment")
        user.find("checkbox", "All of them have agreed").check()
        user.submit({"Segment": '"All"'})
        expect_counts(user, 1, 1, 0)
        entries = self.db.rows("SELECT entity_key, purpose FROM sys.consents ORDER BY seq")
        self.assertEqual(entries, [(MARKUP, "it's"), ("b", "it's")])

    def test_looks(self):
        def open_dialog(page, language):
            User(page, language, "campaigns").click("Record consent for a segment")

        def show_person(page, _):
            page.get_by_role("group", name="ann@example.com").scroll_into_view_if_needed()

        self.send_a_campaign()
        self.check_looks(f"{CONSENT}&q=2", show_person, "campaigns-consent")
        self.check_looks(f"{CONSENT}&segment=everyone", open_dialog, "campaigns-consent-segment")


class Privileges(CampaignsTest):
    def test_a_role_under_a_row_policy_is_refused_and_not_shown_zeros(self):
        self.db.run("SELECT sys.set_consent('customer', 1, 'marketing', true)")
        self.db.run("""CREATE ROLE ann LOGIN PASSWORD 'an analyst password'; GRANT SELECT ON customers TO ann;
            GRANT CREATE ON SCHEMA public TO ann; GRANT USAGE ON ENTITY customer TO ann""")
        self.db.run("ALTER ROLE sightline PASSWORD 'a superuser password'")
        user = User(self.open(CONSENT, login=("ann", "an analyst password")), "en")
        expect_counts(user, 1, 0, 3)
        self.db.run("""ALTER TABLE customers ENABLE ROW LEVEL SECURITY;
                       CREATE POLICY near ON customers USING (city = '北京')""")
        self.allow_status(403)
        user.page.reload()
        expect(user.page.get_by_role("alert")).to_contain_text("consent log")
