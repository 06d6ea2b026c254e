"""Invitations and password resets on the console's Admin page."""

from console import ConsoleTest
from console_user import User
from playwright.sync_api import expect

MARKUP = "<img src=x onerror=alert(1)>"


class PasswordLinks(ConsoleTest):
    def create_link(self, user):
        user.click("Create link")
        frame = user.find("group", "Link")
        expect(user.find("button", "Copy", frame)).to_be_focused()
        return frame.locator("pre").inner_text()

    def choose_password(self, link, password):
        """Opens the link in a browser that is not logged in."""
        context = self.browser.new_context()
        self.addCleanup(context.close)
        page = context.new_page()
        page.goto(link)
        fields = page.locator("input[type=password]")
        expect(fields).to_have_count(2)
        for field in fields.all():
            field.fill(password)
        page.keyboard.press("Enter")
        expect(page.locator('a[href*="/console/"]')).to_be_visible()

    def read_as(self, role, password, sql):
        connection = self.server.connect(self.tenant, role, password)
        self.addCleanup(connection.close)
        return connection.run(sql)

    def test_invite_and_reset(self):
        self.db.run("CREATE TABLE orders AS SELECT 7 AS n; CREATE ROLE readers; GRANT SELECT ON orders TO readers")
        for language, width, name in ("en", 1440, f"{MARKUP}\"'"), ("zh", 390, "小王"):
            with self.subTest(language=language):
                user = User(self.open("admin", language, width=width), language, "admin")
                user.click("Invite")
                user.fill({"Name": name, "Member of": "readers"}, user.dialog)
                self.choose_password(self.create_link(user), "the first password")
                self.assertEqual(self.read_as(name, "the first password", "TABLE orders"), "7")
                user.click("Done")
                expect(user.find("button", "Invite")).to_be_focused()

                user.click(name, role="link")
                user.click("Reset password")
                link = self.create_link(user)
                self.assertEqual(self.read_as(name, "the first password", "TABLE orders"), "7")
                self.choose_password(link, "the second password")
                self.assertEqual(self.read_as(name, "the second password", "TABLE orders"), "7")

    def test_a_taken_name_gets_no_link_and_a_group_no_reset(self):
        self.db.run("CREATE ROLE readers")
        self.allow_status(400, 409)
        user = User(self.open("admin"), "en")
        user.click("Invite")
        user.fill({"Name": "readers"}, user.dialog)
        user.click("Create link")
        expect(user.dialog.get_by_role("alert")).to_contain_text("This name is already in use")
        user.close_dialog()
        user.click("readers", role="link")
        expect(user.find("button", "Edit")).to_be_visible()
        expect(user.find("button", "Reset password")).to_have_count(0)

    def test_looks(self):
        def invite(page, language):
            user = User(page, language, "admin")
            user.click("Invite")
            user.fill({"Name": "bob", "Member of": "sl_view_charts"}, user.dialog)

        def reset(page, language):
            user = User(page, language, "admin")
            user.click("Reset password")
            self.create_link(user)

        self.db.run("CREATE ROLE ann LOGIN")
        self.check_looks("admin", invite, "admin-invite")
        self.check_looks("admin/roles?role=ann", reset, "admin-reset")
