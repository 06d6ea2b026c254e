"""The console's Reports page."""

from pathlib import Path

from console import ConsoleTest
from harness import wait_for
from mocks import SmtpMock
from playwright.sync_api import expect
from reports import SHOP, open_book, read_pages

WORDS = {
    "en": ("Preview", "Download PDF", "Download Excel"),
    "zh": ("预览", "下载 PDF", "下载 Excel"),
}


def download(page, button):
    with page.expect_download() as started:
        page.get_by_role("button", name=button).click()
    return started.value.suggested_filename, Path(started.value.path()).read_bytes()


class ReportsPage(ConsoleTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    def setUp(self):
        super().setUp()
        self.db.run(SHOP)
        self.receiver = SmtpMock()
        self.addCleanup(self.receiver.close)
        self.db.run(f"""CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {self.receiver.port},
                        tls = 'none', sender = 'db@example.com', recipients = 'a@example.com')""")

    def test_download_a_report(self):
        for language, theme, width in (("en", "light", 1440), ("zh", "dark", 390)):
            preview, pdf, excel = WORDS[language]
            page = self.open("reports", language, theme, width)
            self.check_page(page, f"reports.{language}.{theme}.{width}")
            page.get_by_role("link", name="月度经营报告").click()
            frame = page.get_by_title(preview).content_frame
            expect(frame.get_by_role("cell", name="城市0001号")).to_be_visible()
            page.get_by_label("month", exact=True).fill("2026-10-01")
            expect(frame.get_by_role("cell", name="上海")).to_be_visible()
            self.assertIn("p_month=2026-10-01", page.url)

            name, content = download(page, excel)
            self.assertEqual(name, "monthly.xlsx")
            self.assertEqual(list(open_book(content)["明细"].values)[1], ("华东", "上海", 1200.5))
            name, content = download(page, pdf)
            self.assertEqual(name, "monthly.pdf")
            self.assertIn("1,200.50", read_pages(content)[1])
            self.check_page(page, f"report.{language}.{theme}.{width}")

    def test_schedule_a_mail_and_download_its_file(self):
        page = self.open("reports/public.monthly?p_month=2026-10-01")
        page.get_by_role("button", name="Schedule a mail").click()
        page.get_by_label("Frequency").select_option("weekly")
        page.get_by_label("Time (Asia/Shanghai)").fill("09:30")
        page.get_by_role("checkbox", name="PDF").uncheck()
        page.get_by_role("checkbox", name="CSV").check()
        page.get_by_label("Message").fill("it's <here>")
        self.check_page(page, "report-schedule.en.light.1440")
        page.get_by_role("button", name="Create schedule").click()
        trigger = wait_for(lambda: self.db.run("SELECT trigger FROM sys.schedules WHERE name = 'mail_monthly'"))
        self.assertEqual(trigger, "CRON '30 9 * * 1' TIME ZONE 'Asia/Shanghai'")

        self.db.run("EXECUTE SCHEDULE mail_monthly")
        wait_for(lambda: self.receiver.mails, 120)
        self.db.run("DELETE FROM orders")
        page.get_by_role("tab", name="Mailed").click()
        expect(page.get_by_role("cell", name="Delivered")).to_be_visible()
        self.assertIn("华东,上海,1200.50", download(page, "Download monthly.csv")[1].decode())
        self.check_page(page, "report-runs.en.light.1440")

    def test_a_required_parameter_and_a_failing_block(self):
        self.allow_status(400)
        self.db.run("CREATE REPORT ratio (p_n int) WITH (title = '<b>Ratio</b>') AS TABLE (SELECT 6 / p_n AS ratio)")
        page = self.open("reports/public.ratio")
        expect(page.get_by_role("heading", name="<b>Ratio</b>")).to_be_visible()
        expect(page.get_by_role("button", name="Download PDF")).to_be_disabled()
        page.get_by_role("spinbutton", name="n").fill("0")
        expect(page.get_by_role("alert")).to_contain_text("block 1 of report ratio")
        page.get_by_role("spinbutton", name="n").fill("2")
        expect(page.get_by_title("Preview").content_frame.get_by_role("cell", name="3")).to_be_visible()
