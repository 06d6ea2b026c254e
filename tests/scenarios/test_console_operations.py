"""The pages Alerts, Schedules, Models and Admin of the console."""

import base64
import re

from console import SCREENSHOTS, ConsoleTest
from console_user import User
from harness import SOAK
from playwright.sync_api import expect

MARKUP = "<img src=x onerror=alert(1)>"
# The last two keys are equal as doubles.
ALERTS = f"""
CREATE TABLE load (host text, id bigint, cpu float8);
INSERT INTO load VALUES ('支付网关', 1, 97.25), ('{MARKUP}''', 2, 81),
  ('db', 9007199254740993, 85), ('db', 9007199254740992, 85);
CREATE CHANNEL ops TYPE log;
CREATE ALERT busy EVERY '1 day' KEYED BY (host, id) WHEN cpu > 90 THEN CRITICAL WHEN CASE
  WHEN cpu > 80 THEN true END THEN WARNING ANNOTATIONS (runbook = 'rb/42') NOTIFY ops MIN SEVERITY WARNING
  COMMENT '{MARKUP}'
AS SELECT * FROM load
"""
SCHEDULES = f"""
CREATE TABLE beats (n int);
CREATE SCHEDULE nightly CRON '30 2 29 2 *' TIME ZONE 'Asia/Shanghai' WITH (priority = 3)
  DO INSERT INTO beats VALUES (1);
CREATE SCHEDULE "{MARKUP}" AFTER nightly DO SELECT 1 / (n - 1) FROM beats;
CREATE SCHEDULE 周报 AFTER nightly DO SELECT 1
"""
HISTORY = """
CREATE TABLE history AS SELECT n % 90 AS idle_days, n % 7 AS orders, n % 90 > 40 + 5 * (n % 7) AS churned
FROM generate_series(1, 200) n
"""
MODEL = "CREATE MODEL churn TYPE boosted_tree_classifier WITH (label = 'churned', max_iterations = 5) AS TABLE history"
ADMIN = f"""
CREATE ROLE "{MARKUP}"; CREATE ROLE ann LOGIN IN ROLE "{MARKUP}";
GRANT SELECT, INSERT ON load TO ann; GRANT EXECUTE ON ALERT busy TO ann;
CREATE QUOTA hourly KEYED BY user FOR '1 hour' MAX (queries = 1000, read_bytes = '10 GB')
  LIMIT (concurrent_queries = 2) TO ROLE ann
"""


class OperationsTest(ConsoleTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.0/8"}

    def start(self, path, language="en", width=1440):
        return User(self.open(path, language, width=width), language, re.split(r"[/?]", path)[0])

    def fire_alerts(self):
        self.db.run(ALERTS)
        self.db.run("SELECT wait_run(run_alert('busy'))")

    def read_definition(self, name):
        return self.db.run(f"SELECT definition FROM sys.objects WHERE name = '{name}'")


class Operations(OperationsTest):
    def test_acknowledge_and_silence(self):
        self.fire_alerts()
        acknowledged = "SELECT labels->>'id', ack_comment FROM sys.alert_instances WHERE acked_by IS NOT NULL"
        for language, width, text, key in (("en", 1440, MARKUP, 2), ("zh", 390, "740993", 9007199254740993)):
            with self.subTest(language=language):
                user = self.start("alerts", language, width)
                expect(user.page.get_by_role("row").nth(1)).to_contain_text("支付网关")
                row = user.find_row(text)
                user.click("Acknowledge", row)
                user.submit({"Comment": "it's 回滚"})
                self.assertEqual(self.db.run(acknowledged), f"{key}|it's 回滚")
                expect(row).to_contain_text("it's 回滚")
                user.choose_from_menu("Remove acknowledgement", row)
                user.submit()
                self.assertEqual(self.db.run(acknowledged), "")

                user.choose_from_menu("Silence", row)
                user.submit()
                silenced = "SELECT labels->>'id' FROM sys.alert_instances WHERE silenced_by IS NOT NULL"
                self.assertEqual(self.db.run(silenced), str(key))
                user.click("Silences", role="tab")
                user.click("End silence")
                user.submit()
                self.assertEqual(self.db.run(silenced), "")
                expect(user.page.locator("main img")).to_have_count(0)

    def test_a_broken_alert_is_no_all_clear(self):
        self.db.run("CREATE TABLE z AS SELECT 0 AS x; CREATE ALERT ratio MANUAL WHEN y > 1 AS SELECT 1 / x AS y FROM z")
        self.db.run("SELECT wait_run(run_alert('ratio'))")
        user = self.start("alerts")
        expect(user.find_row("ratio")).to_contain_text("division by zero")
        all_clear = user.page.get_by_text("All alerts are within their conditions")
        expect(all_clear).to_have_count(0)
        self.db.run("UPDATE z SET x = 1")
        self.db.run("SELECT wait_run(run_alert('ratio'))")
        expect(all_clear).to_be_visible()

    def test_warnings_are_shown_before_and_after_saving(self):
        user = self.start("alerts/new")
        user.fill({"Name": "always", "Query": "SELECT count(*) FROM pg_class"})
        user.click("Dry run")
        expect(user.dialog).to_contain_text("always fires")
        user.close_dialog()
        user.click("Create")
        expect(user.page.get_by_role("alert")).to_contain_text("always fires")
        self.assertEqual(self.read_definition("always"), "")
        user.click("Save anyway")
        expect(user.page).to_have_url(re.compile("alerts/public.always"))
        expect(user.page.get_by_role("alert")).to_contain_text("always fires")
        self.check_page(user.page, "notices.en.light.1440")
        user.click("Dismiss")
        expect(user.page.get_by_role("alert")).to_have_count(0)

    def test_mail_without_a_way_to_unsubscribe_is_not_one_click_away(self):
        self.db.run("""CREATE TABLE people (id int PRIMARY KEY, email text);
                       CREATE ENTITY person ON people CONTACT (email = email);
                       CREATE SEGMENT everyone ON person AS SELECT id FROM people;
                       CREATE TEMPLATE offer FOR CAMPAIGN BODY 'Sale';
                       CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', sender = 'shop@example.com')""")
        user = self.start("campaigns/new", "zh", 390)
        user.fill({"Name": "sale", "Segment": "everyone", "Template": "offer", "Channel": "mail"})
        user.click("Create")
        expect(user.page.get_by_role("alert")).to_contain_text("unsubscribe link")
        self.assertEqual(self.read_definition("sale"), "")
        self.check_page(user.page, "campaigns-warned.zh.light.390")
        user.click("Save anyway")
        user.click("Dismiss")
        user.click("Preview", role="tab")
        expect(user.page.get_by_role("tabpanel")).to_contain_text("unsubscribe link")

    def test_alert_form(self):
        self.fire_alerts()
        user = self.start("alerts/new")
        user.fill({"Name": "hot", "Query": "TABLE load;", "Key columns": "id", "Condition": "heat > 90"})
        user.click("Dry run")
        expect(user.dialog.get_by_role("alert")).to_contain_text("42703")
        user.close_dialog()
        user.fill({"Condition": "cpu > 90", "Channels": "ops"})
        user.click("Dry run")
        expect(user.dialog.get_by_role("row").filter(has_text="Firing")).to_contain_text(["支付网关"])
        self.assertEqual(self.read_definition("hot"), "")
        user.close_dialog()
        user.click("Create")
        expect(user.page).to_have_url(re.compile("alerts/public.hot"))
        self.assertIn("KEYED BY (id)\n  WHEN cpu > 90 THEN WARNING\n  NOTIFY ops\n", self.read_definition("hot"))

        # An edit changes nothing else, not even the clauses that the form does not offer.
        before = self.read_definition("busy")
        user.page.goto(self.build_url("alerts/edit/public.busy"))
        expect(user.find("button", "Save")).to_be_disabled()
        user.fill({"Condition": "cpu > 95", "Comment": ""})
        user.click("Save")
        expect(user.page).to_have_url(re.compile("alerts/public.busy"))
        self.assertEqual(
            self.read_definition("busy"), before.replace("90", "95").replace(f"\n  COMMENT '{MARKUP}'", "")
        )

    def test_grant_and_revoke(self):
        self.db.run("CREATE SCHEMA shop; CREATE TABLE shop.orders AS SELECT 7 AS n")
        for language, width, name in (("en", 1440, f'{MARKUP}"'), ("zh", 390, "小王")):
            with self.subTest(language=language):
                user = self.start("admin", language, width)
                user.click("New role")
                user.fill({"Name": name, "Password": "s3cret's"}, user.dialog)
                expect(user.dialog.locator("pre")).to_contain_text("LOGIN PASSWORD '********'")
                user.submit()
                member = self.server.connect(self.tenant, name, "s3cret's")
                self.addCleanup(member.close)
                self.assertRegex(member.error("TABLE shop.orders"), "^42501")

                user.click(name, role="link")
                user.click("Grant a privilege")
                user.fill({"Object": "shop.orders"}, user.dialog)
                expect(user.dialog.locator("pre")).to_contain_text("GRANT USAGE ON SCHEMA shop")
                user.submit()
                self.assertEqual(member.run("TABLE shop.orders"), "7")
                user.find_row("shop.orders").get_by_role("button", name="SELECT").click()
                user.submit()
                self.assertRegex(member.error("TABLE shop.orders"), "^42501")

                user.click("Add to a role")
                user.submit({"Role": "pg_read_all_data"})
                self.assertEqual(member.run("TABLE shop.orders"), "7")
                user.page.get_by_role("button", name="pg_read_all_data").click()
                user.submit()
                self.assertRegex(member.error("TABLE shop.orders"), "^42501")
                expect(user.page.locator("main img")).to_have_count(0)

    def test_viewer_is_refused_as_in_psql(self):
        self.fire_alerts()
        self.db.run("CREATE ROLE vera LOGIN PASSWORD 'pw'; GRANT SELECT ON ALERT busy TO vera")
        viewer = self.server.connect(self.tenant, "vera", "pw")
        self.addCleanup(viewer.close)
        self.allow_status(403)
        user = self.start("alerts")
        user.page.set_extra_http_headers({"Authorization": "Basic " + base64.b64encode(b"vera:pw").decode()})
        user.page.reload()
        expect(user.page.get_by_role("navigation")).to_contain_text("vera")
        expect(user.find("link", "Admin").or_(user.find("link", "New alert"))).to_have_count(0)

        def check_refusal():
            code, message = viewer.error(user.dialog.locator("pre").inner_text()).split(" | ")[0].split(" ", 1)
            self.assertEqual(code, "42501")
            user.dialog.locator("button[type=submit]").click()
            expect(user.dialog.get_by_role("alert")).to_contain_text(f"42501{message}")

        user.click("Acknowledge", user.find_row("支付网关"))
        check_refusal()
        user.page.goto(self.build_url("admin/roles?role=vera"))
        user.click("Add to a role")
        user.fill({"Role": "sl_manage_tenant"}, user.dialog)
        check_refusal()

    def test_looks(self):
        self.fire_alerts()
        for script in (SCHEDULES, HISTORY, MODEL, ADMIN, "SELECT wait_run(run_schedule('nightly'))"):
            self.db.run(script)
        self.db.run(
            "ACKNOWLEDGE ALERT busy WHERE id = 2 COMMENT '正在回滚'; SILENCE ALERT busy WHERE host = 'db' FOR '1 day'"
        )
        paths = ["alerts", "schedules/public.nightly", "models/public.churn", "admin/roles?role=ann"]
        if SOAK or SCREENSHOTS:
            paths += [f"alerts?tab={tab}" for tab in ("rules", "silences", "channels", "history")]
            paths += ["alerts/public.busy", "alerts/edit/public.busy", "alerts/channel/public.ops"]
            paths += ["schedules", "schedules/new", "models", "models/new"]
            paths += [f"admin/{tab}" for tab in ("roles", "tenants", "quotas", "settings", "queries", "nodes", "audit")]
        for path in paths:
            self.check_looks(path)
