"""The other forms of the console's pages Alerts, Schedules, Models, Admin and Campaigns."""

from concurrent.futures import ThreadPoolExecutor

from console_user import User
from harness import wait_for
from mocks import HttpMock
from playwright.sync_api import expect
from test_console_campaigns import CampaignsTest
from test_console_operations import HISTORY, MARKUP, SCHEDULES, OperationsTest

# Every kind of step, and expressions that contain the words of the statement.
ELABORATE = f"""
CREATE SEGMENT everyone ON customer WHERE id > 0;
CREATE SEGMENT "Called" ON customer STATIC;
CREATE TEMPLATE miss_you FOR CAMPAIGN SUBJECT '好久不见' BODY 'Hello {{{{ entity.name }}}}';
CREATE CAMPAIGN win_back ON SEGMENT everyone ENTER REENTRY AFTER '90 days' CAP 3 PER '7 days' COMMENT '{MARKUP}'
  GOAL EXISTS (SELECT FROM orders WHERE customer_id = entity_id() AND at > enrolled_at() AND amount > 10)
    WITHIN '14 days'
  WITH (holdout = 0.2, include_existing = true, consent = 'opt_out', check_interval = '1 second')
DO (STEP hello SEND TEMPLATE miss_you VIA hook TO lower(email) WHEN city <> ' WHEN ' WITH (dead_letter_after = 1),
    STEP pause WAIT '2 days',
    STEP worth IF CASE WHEN spent > 1000 THEN true ELSE false END
      THEN (STEP "call, maybe" ADD TO SEGMENT "Called", STEP note RUN $$ SELECT ')', entity_id() $$)
      ELSE (STEP offer SPLIT (30 (STEP stop EXIT), 70 ())),
    STEP both_ways PARALLEL ((STEP patience WAIT UNTIL spent >= 100 FOR '3 days'),
      (STEP tidy REMOVE FROM SEGMENT "Called")))
"""


class OperationForms(OperationsTest):
    def test_channel_with_a_secret(self):
        receiver = HttpMock()
        self.addCleanup(receiver.close)
        user = self.start("alerts?tab=channels")
        user.click("New channel")
        user.fill(
            {"Name": "hook", "Type": "webhook", "URL": receiver.url("hook"), "Authorization header": "Bearer s3cret"}
        )
        expect(user.dialog.locator("pre")).to_contain_text("CREATE SECRET hook_authorization AS '********'")
        user.submit()
        user.click("Send a test")
        user.submit({"Message": "你好"})
        self.assertIn("你好", str(wait_for(lambda: receiver.bodies("hook"))))
        self.assertEqual(self.db.run("SELECT options->>'authorization' FROM sys.channels"), "SECRET hook_authorization")

    def test_schedules(self):
        self.db.run(SCHEDULES)
        user = self.start("schedules/public.nightly")
        expect(user.find("region", "Next runs").get_by_role("listitem")).to_contain_text(["Feb 29"] * 5)
        user.click("Run now")
        user.submit(statement="EXECUTE SCHEDULE nightly")
        wait_for(lambda: self.db.run("SELECT count(*) FROM beats") == "1")
        user.click("Pause")
        user.submit()
        self.assertEqual(self.db.run("SELECT state FROM sys.schedules WHERE name = 'nightly'"), "paused")
        user.click(MARKUP, user.find("region", "Chain of schedules"), role="link")
        expect(user.find("region", "Runs")).to_contain_text("22012 division by zero")

        user.page.goto(self.build_url("schedules/edit/public.nightly"))
        user.fill({"Trigger": "weekly", "Time of day": "09:05", "Retries": "2"})
        user.click("Save")
        expect(user.page.get_by_text("Mondays at 09:05").first).to_be_visible()
        changed = "CRON '5 9 * * 1' TIME ZONE 'Asia/Shanghai'\n  WITH (retries = '2', priority = '3')\nDO INSERT"
        self.assertIn(changed, self.read_definition("nightly"))

    def test_a_run_in_47_hours_is_not_tomorrow(self):
        at = self.db.run("SELECT date_trunc('second', now()) + interval '47 hours'")
        self.db.run(f"CREATE SCHEDULE later AT '{at}' DO SELECT 1")
        expect(self.start("schedules").find_row("later")).to_contain_text("in 2 days")

    def test_models(self):
        self.db.run(HISTORY)
        user = self.start("models/new")
        user.fill({"Name": "churn", "Query": "TABLE history", "Type": "logistic_reg", "Predicted column": "churned"})
        user.click("Create")
        expect(user.find_row("ROC AUC")).to_contain_text("Better")
        expect(user.find("region", "Standardised weights").get_by_role("row").nth(1)).to_contain_text("idle_days")
        user.click("Train again")
        user.submit(statement="REFRESH MODEL churn")
        self.assertEqual(self.db.run("SELECT type, label, version FROM sys.models"), "logistic_reg|churned|2")

    def test_quotas_tenants_settings_and_queries(self):
        self.db.run("CREATE ROLE ann")
        user = self.start("admin/quotas")
        user.click("New quota")
        user.submit({"Name": "daily", "Roles": "ann", "Limit": "read_bytes", "Maximum": "3 GB", "Period": "1 day"})
        user.click("Edit daily")
        user.submit({"Period": "1 week"})
        self.assertEqual(self.db.run("SELECT metric, max / 1024 ^ 3, roles FROM sys.quotas"), "read_bytes|3|{ann}")

        user.click("Tenants", role="tab")
        user.click("New tenant")
        user.submit({"Name": "Acme 公司"})
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.tenants WHERE name = 'Acme 公司'"), "1")
        user.click("Drop: Acme 公司")
        user.submit({"Type “Acme 公司” to confirm": "Acme 公司"})
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.tenants WHERE name = 'Acme 公司'"), "0")

        user.click("Settings", role="tab")
        user.fill({"Filter": "lock_timeout"})
        # Not deadlock_timeout, which has no effect.
        expect(user.page.locator("tbody button")).to_have_text(["lock_timeout"])
        for value in ("7min", "8min"):
            user.click("lock_timeout")
            user.submit({"Value": value})
        self.assertEqual(self.db.run("SHOW lock_timeout"), "8min")
        user.click("Versions")
        user.click("Restore")
        user.submit(statement="ALTER SYSTEM RESTORE VERSION 1")
        self.assertEqual(self.db.run("SHOW lock_timeout"), "7min")

        with ThreadPoolExecutor() as pool:
            outcome = pool.submit(self.db.error, "SELECT pg_sleep(90)")
            user.click("Queries", role="tab")
            user.choose_from_menu("Cancel query", user.find_row("pg_sleep(90)"))
            user.submit()
            self.assertRegex(outcome.result(), "^57014")

        user.click("Audit log", role="tab")
        user.fill({"Event": "ddl", "Search": "QUOTA"})
        expect(user.page.locator("tbody tr")).to_contain_text(["REPLACE QUOTA daily", "CREATE QUOTA daily"])
        user.click("Verify")
        expect(user.dialog).to_contain_text("The log is intact")


class CampaignForms(CampaignsTest):
    def test_dead_letters_edit_and_looks(self):
        status = [400]
        receiver = HttpMock(lambda request: (status[0], "no"))
        self.addCleanup(receiver.close)
        self.db.run(f"CREATE CHANNEL hook TYPE webhook WITH (url = '{receiver.url('hook')}')")
        self.db.run("INSERT INTO customers SELECT n, 'c' || n, n || '@example.com', n FROM generate_series(5, 20) n")
        self.db.run("UPDATE customers SET city = 'Oslo' WHERE city IS NULL")
        self.db.run(ELABORATE)
        totals = "SELECT dead_letters, sent FROM sys.campaigns"
        treated = "SELECT enrolled FROM sys.campaign_results WHERE arm = 'treatment' AND enrolled > 0"
        count = int(wait_for(lambda: self.db.run(treated)))
        wait_for(lambda: self.db.run(totals) == f"{count}|0")

        user = User(self.open("campaigns"), "en")
        expect(user.find_row("win_back")).to_contain_text(f"Failed or unconfirmed {count}")
        user.page.goto(self.build_url("campaigns/public.win_back?tab=dead"))
        status[0] = 200
        user.find("button", "Retry").first.click()
        user.submit()
        wait_for(lambda: self.db.run(totals) == f"{count - 1}|1")
        self.check_looks("campaigns/public.win_back?tab=dead")
        user.click("Retry all failed")
        user.submit(statement="EXECUTE CAMPAIGN win_back WITH (retry = 'dead')")
        wait_for(lambda: self.db.run(totals) == f"0|{count}")

        self.db.run("INSERT INTO orders SELECT id, now(), 20 FROM customers WHERE id % 2 = 0")
        user.click("Overview", role="tab")
        buyers = "SELECT count(*) FROM sys.campaign_enrolments WHERE arm = 'treatment' AND entity_key::int % 2 = 0"
        rate = f"{100 * int(self.db.run(buyers)) / count:.3g}%"
        expect(user.find("group", "Converted, without the holdout")).to_contain_text(rate)
        converted = self.db.run("SELECT converted || ' / ' || enrolled FROM sys.campaign_results WHERE arm = 'holdout'")
        expect(user.find("group", "Holdout")).to_contain_text(converted)

        # The form writes all steps again, and must change only the one that was edited.
        before = self.db.run("SHOW CREATE CAMPAIGN win_back")
        user.click("Edit", role="link")
        expect(user.find("button", "Save")).to_be_disabled()
        user.fill({"For": "5"})
        user.click("Save")
        expect(user.page.get_by_role("listitem", name="pause")).to_contain_text("Wait 5 days")
        self.assertEqual(self.db.run("SHOW CREATE CAMPAIGN win_back"), before.replace("'2 days'", "'5 days'"))

        for path in ("campaigns", "campaigns?tab=templates", "campaigns/edit/public.win_back"):
            self.check_looks(path)
        for tab in ("overview", "preview", "enrolments", "activity"):
            self.check_looks(f"campaigns/public.win_back?tab={tab}")
