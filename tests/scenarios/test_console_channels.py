"""The console's dialog for the channels of vendors."""

from console_user import User
from harness import wait_for
from playwright.sync_api import expect
from test_console_campaigns import CampaignsTest
from vendors import Fcm


class ChannelsTest(CampaignsTest):
    def test_a_service_account_is_stored_as_a_secret(self):
        vendor = Fcm()
        self.addCleanup(vendor.close)
        user = User(self.open("campaigns/new", "en"), "en", "campaigns")
        user.click("New channel")
        user.fill({"Name": "android", "Type": "fcm"}, user.dialog)
        user.fill({"Service account key (JSON)": vendor.secret, "Recipients": "a1", "URL": vendor.url}, user.dialog)
        expect(user.dialog.locator("pre")).to_contain_text("CREATE SECRET android_service_account AS '********'")
        self.check_page(user.page, "channel-fcm.en.light.1440")
        user.submit()
        self.assertIn(vendor.url, self.db.run("SELECT options FROM sys.channels WHERE name = 'android'"))
        self.db.run("EXECUTE CHANNEL android")
        self.assertEqual(wait_for(lambda: vendor.sent)[0][0], "a1")
