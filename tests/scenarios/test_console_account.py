"""The console's Account page, and its login at an identity provider."""

import json
import re
import time
from urllib.parse import quote

import pyotp
from browser import Browser
from console import ConsoleTest, click
from playwright.sync_api import expect
from test_oidc import LOOPBACK, RealProvider

PASSWORD, NEW_PASSWORD, ROOT_PASSWORD = "a viewer password", "it's 新的 $$ secret", "a superuser password"
VERA = ("vera", PASSWORD)
OBJECTS = """
    CREATE CHART total AS SELECT 1 AS n;
    CREATE DASHBOARD ops AS ROW (total);
    CREATE CHANNEL mail TYPE email
        WITH (host = 'localhost', sender = 'db@example.com', delivery_domains = 'example.com');
    GRANT SELECT ON DASHBOARD ops TO PUBLIC;
    GRANT USAGE ON CHANNEL mail TO PUBLIC"""


def find_card(page, name):
    return page.get_by_role("region", name=name, exact=True)


def find_rows(page, name):
    return find_card(page, name).locator("tbody tr")


def confirm(page, action):
    click(page.get_by_role("dialog"), action)


class SecuredTest(ConsoleTest):
    """The server trusts nobody. Each tenant has `vera` and `bob`, who have no privileges."""

    @classmethod
    def settings(cls):
        return {"tls": "on", "outbound_allow": LOOPBACK}

    def setUp(self):
        super().setUp()
        self.db.run(f"CREATE ROLE vera LOGIN PASSWORD '{PASSWORD}'; CREATE ROLE bob LOGIN PASSWORD '{PASSWORD}'")
        self.db.run(f"ALTER ROLE sightline PASSWORD '{ROOT_PASSWORD}'")
        # The next test creates its tenant without a password.
        self.addCleanup(self.db.run, "ALTER ROLE sightline PASSWORD NULL")
        self.allow_status(401)

    def send_login(self, user, password, **fields):
        body = {"tenant": self.tenant, "user": user, "password": password, **fields}
        return Browser(self.server).send("POST", "/api/v1/auth/login", body).status


class AccountTest(SecuredTest):
    def run_as(self, user, sql):
        db = self.server.connect(self.tenant, user, PASSWORD)
        self.addCleanup(db.close)
        return db.run(sql)

    def share_and_subscribe(self, user):
        """Returns the path of the link."""
        self.run_as(user, f"CREATE DELIVERY {user} OF DASHBOARD ops VIA mail TO '{user}@example.com' CRON '0 8 1 1 *'")
        return self.run_as(user, "SELECT dashboard_url('ops', '7 days')")

    def test_password(self):
        for scheme, old, new in ("http", PASSWORD, NEW_PASSWORD), ("https", NEW_PASSWORD, "a third secret"):
            page = self.open(login=("vera", old), scheme=scheme)
            click(page, "Preferences")
            click(page.get_by_role("dialog"), "Account", "link")
            click(page, "Change password")
            dialog = page.get_by_role("dialog")
            dialog.get_by_label("New password").fill(new)
            dialog.get_by_label("Repeat the password").fill("another")
            expect(dialog).to_contain_text("The passwords differ.")
            expect(dialog.get_by_role("button", name="Save")).to_be_disabled()
            dialog.get_by_label("Repeat the password").fill(new)
            expect(dialog.get_by_role("group", name="Statement")).to_contain_text("ALTER ROLE vera PASSWORD '********'")
            self.assertNotIn("secret", page.inner_text("body"))
            confirm(page, "Save")
            expect(dialog).to_contain_text("Your session has ended")
            self.log_in(dialog, "vera", new)
            expect(find_rows(page, "Sessions")).to_have_text([re.compile("This session")])
            self.assertNotIn("secret", page.evaluate("JSON.stringify([location.href, localStorage, sessionStorage])"))
            self.assertEqual(self.send_login("vera", old), 401)
            page.context.close()
        self.assertNotIn("third secret", str(self.db.rows("SELECT * FROM sys.audit_log")) + self.server.log.read_text())

    def test_first_password(self):
        self.db.run("ALTER ROLE sightline PASSWORD NULL")
        page = self.open("account")
        expect(find_card(page, "Password")).to_contain_text("This server has no password yet")
        expect(find_card(page, "Second factor")).to_have_count(0)
        click(page, "Change password")
        page.get_by_label("New password").fill(NEW_PASSWORD)
        page.get_by_label("Repeat the password").fill(NEW_PASSWORD)
        confirm(page, "Save")
        login = page.get_by_role("dialog", name="Log in to Sightline")
        self.log_in(login, "sightline", NEW_PASSWORD)
        expect(page.get_by_role("button", name="Set up")).to_be_visible()

    def set_up_factor(self, page):
        """Returns the app and the recovery codes, and leaves the page at the login."""
        self.allow_status(400)
        click(page, "Set up")
        dialog = page.get_by_role("dialog")
        app = pyotp.parse_uri(dialog.get_by_role("link", name="Open in the app").get_attribute("href"))
        expect(dialog.get_by_role("group", name="Secret")).to_have_text(app.secret)
        dialog.get_by_label("One-time code").fill("12")
        confirm(page, "Turn on")
        expect(dialog.get_by_role("alert")).to_contain_text("the code is not valid")
        dialog.get_by_label("One-time code").fill(app.now())
        confirm(page, "Turn on")
        codes = dialog.get_by_role("group", name="Recovery codes").inner_text().split()
        self.assertEqual(len(codes), 10)
        self.check_page(page, "account-recovery.en.light.1440")
        confirm(page, "Done")
        expect(dialog).to_contain_text("Your session has ended")
        return app, codes

    def test_second_factor(self):
        page = self.open("account", login=VERA)
        app, codes = self.set_up_factor(page)
        self.assertEqual(self.send_login(*VERA), 401)
        page.get_by_label("One-time code").fill(codes[0])
        self.log_in(page.get_by_role("dialog"), *VERA)
        card = find_card(page, "Second factor")
        expect(card).to_contain_text("Recovery codes left: 9. Only an administrator can remove it.")
        expect(card.get_by_role("button")).to_have_count(0)
        self.assertEqual(self.send_login(*VERA, code=app.at(time.time() + 30)), 200)

    def test_administrator_removes_second_factor(self):
        self.db.run("GRANT sl_manage_tenant TO vera")
        page = self.open("account", login=VERA, scheme="https")
        app, _ = self.set_up_factor(page)
        page.get_by_label("One-time code").fill(app.at(time.time() + 30))
        self.log_in(page.get_by_role("dialog"), *VERA)
        click(page, "Remove")
        confirm(page, "Remove")
        expect(page.get_by_role("dialog")).to_contain_text("Your session has ended")
        self.log_in(page.get_by_role("dialog"), *VERA)
        expect(page.get_by_role("button", name="Set up")).to_be_visible()
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.second_factors"), "0")

    def test_sessions(self):
        # An administrator may end everybody's sessions, but this page has only their own.
        self.db.run("ALTER ROLE vera CREATEROLE")
        for user, device in ("vera", "phone"), ("vera", "tablet"), ("vera", "<b>laptop</b>"), ("bob", "desktop"):
            self.send_login(user, PASSWORD, device=device)
        devices = "SELECT string_agg(device, ',' ORDER BY created_at) FROM sys.sessions WHERE role <> 'sightline'"
        page = self.open("account", login=VERA)
        rows = find_rows(page, "Sessions")
        expect(rows).to_contain_text(["This session", "<b>laptop</b>", "tablet", "phone"])
        click(rows.filter(has_text="tablet"), "End")
        confirm(page, "End")
        expect(rows).to_have_count(3)
        self.assertEqual(self.db.run(devices), "phone,<b>laptop</b>,desktop,Sightline console, Linux")
        click(page, "End all others")
        confirm(page, "End")
        expect(rows).to_have_count(1)
        self.assertEqual(self.db.run(devices), "desktop,Sightline console, Linux")

    def test_keys(self):
        self.db.run("CREATE API KEY other FOR ROLE bob; CREATE API KEY old FOR ROLE vera VALID UNTIL 'infinity'")
        page = self.open("account", login=VERA)
        dialog, rows = page.get_by_role("dialog"), find_rows(page, "API keys")
        click(page, "New API key")
        dialog.get_by_label("Name").fill('Wall "1"')
        dialog.get_by_label("Scope").select_option("endpoints")
        dialog.get_by_label("Expires").fill("2100-01-31")
        confirm(page, "Create")
        key = dialog.get_by_role("group", name="API key").inner_text().strip()
        confirm(page, "Done")
        expect(rows).to_have_text([re.compile('Wall "1".*Charts.*Jan 31, 2100, 23:59:59'), re.compile("old.*Never")])
        self.assertNotIn(key, page.content() + page.evaluate("JSON.stringify([localStorage, sessionStorage])"))
        stored = "SELECT role, valid_until = '2100-01-31 15:59:59Z' FROM sys.api_keys WHERE scope = 'endpoints'"
        self.assertEqual(self.db.run(stored), "vera|t")
        bearer = {"Authorization": f"Bearer {key}"}
        self.assertEqual(json.loads(self.server.http("/api/v1/auth/me", headers=bearer)[1])["user"], "vera")
        click(rows.first, "Revoke")
        confirm(page, "Revoke")
        expect(rows).to_have_count(1)
        self.assertEqual(self.server.http("/api/v1/auth/me", headers=bearer)[0], 401)

    def test_links_and_subscriptions(self):
        self.db.run(OBJECTS)
        links = [self.share_and_subscribe(user) for user in ("vera", "bob")]
        page = self.open("account", login=VERA)
        expect(find_rows(page, "Shared links")).to_have_text([re.compile("ops.*vera")])
        expect(find_rows(page, "Subscriptions")).to_have_text([re.compile("ops.*vera@example.com")])
        for card, action in ("Shared links", "Revoke"), ("Subscriptions", "Unsubscribe"):
            click(find_card(page, card), action)
            confirm(page, action)
            expect(find_card(page, card)).to_contain_text("Nothing here yet")
        self.assertEqual([self.server.http(link)[0] for link in links], [401, 200])
        self.assertEqual(self.db.run("SELECT owner FROM sys.deliveries"), "bob")

    def test_looks(self):
        self.db.run(f"{OBJECTS}; CREATE API KEY wallboard FOR ROLE vera")
        self.share_and_subscribe("vera")
        self.check_looks("account", login=VERA)

        def check_dialogs(page, language):
            for number, name in enumerate(("Change password|修改密码", "New API key|新建 API 密钥", "Set up|设置")):
                click(page, re.compile(f"^({name})$"))
                expect(page.get_by_role("dialog")).to_be_visible()
                self.check_page(page, f"account-dialog-{number}.{language}")
                page.keyboard.press("Escape")
            page.locator("section").last.scroll_into_view_if_needed()

        self.check_looks("account", check_dialogs, "account-end", VERA)


class SingleSignOnTest(SecuredTest):
    def setUp(self):
        super().setUp()
        self.provider = RealProvider(self)
        origin = f"https://{self.server.host}:{self.server.http_port}"
        self.provider.register(self.db, f"{origin}/api/v1/auth/oidc/{self.tenant}/corp/callback")

    def log_in_at_provider(self, page):
        """The provider's own page loads styles from the internet, so its form is sent without the browser."""
        start = f"**/api/v1/auth/oidc/{self.tenant}/corp?return_to=*"

        def skip_form(route):
            response = route.fetch(max_redirects=0)
            callback = self.provider.authorize(response.headers["location"], sub="lin")
            route.fulfill(response=response, headers=response.headers | {"location": callback})

        page.route(start, skip_form, times=1)
        click(page, "Continue with corp")
        expect(page.locator(".shell")).to_be_visible()

    def test_login_returns_to_the_page(self):
        self.allow_status(404)
        self.db.run("CREATE CHART 图 AS SELECT 1 AS n; GRANT SELECT ON CHART 图 TO analyst")
        path = f"dashboards/chart/public.{quote('图')}?tab=sql"
        page = self.open(path, scheme="https")
        click(page, "Single sign-on")
        page.get_by_label("Identity provider").fill("crop")
        click(page, "Continue with crop")
        expect(page.get_by_role("alert")).to_contain_text("crop")
        self.check_page(page, "login-provider.en.light.1440")
        page.get_by_label("Identity provider").fill("corp")
        self.log_in_at_provider(page)
        expect(page).to_have_url(self.build_url(path, "https"))
        expect(page.get_by_role("heading", name="图")).to_be_visible()

        # The browser remembers the provider.
        click(page, "Preferences")
        click(page, "Log out")
        expect(page.get_by_role("button", name="Continue with corp")).to_be_visible()
        click(page, "Use a password")
        self.log_in(page, *VERA)
        expect(page.get_by_role("navigation")).to_contain_text("vera")

    def test_account_at_a_long_address(self):
        self.db.run("ALTER IDENTITY PROVIDER corp SET (claims = '{}')")
        path = f"account?note={'x' * 2000}"
        page = self.open(f"{path}&sso=corp", scheme="https")
        self.log_in_at_provider(page)
        expect(page).to_have_url(self.build_url(path, "https"))
        expect(page.get_by_text("Logged in as lin at an identity provider, with the role analyst")).to_be_visible()
        expect(page.get_by_role("heading", level=2)).to_have_text(["Sessions", "Shared links", "Subscriptions"])

        self.log_in_at_provider(other := self.open("?sso=corp", scheme="https"))
        other.context.close()
        page.reload()
        click(page, "End all others")
        confirm(page, "End")
        expect(find_rows(page, "Sessions")).to_have_text([re.compile("This session")])
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.sessions WHERE subject = 'lin'"), "1")

    def test_a_user_with_claims_ends_another_session(self):
        for _ in range(2):
            page = self.open("account?sso=corp", scheme="https")
            self.log_in_at_provider(page)
        expect(find_rows(page, "Sessions")).to_have_count(2)
        expect(page.get_by_role("heading", level=2)).to_have_text(["Sessions", "Shared links", "Subscriptions"])
        click(page, "End all others")
        confirm(page, "End")
        expect(find_rows(page, "Sessions")).to_have_text([re.compile("This session")])

    def test_looks(self):
        for language, theme, width in ("en", "light", 1440), ("zh", "dark", 390):
            for path in "", "?sso=corp":
                page = self.open(path, language, theme, width, scheme="https")
                expect(page.get_by_role("button")).to_have_count(3)
                self.check_page(page, f"login{'-sso' if path else ''}.{language}.{theme}.{width}")
        expect(self.open("?sso=corp").get_by_role("button")).to_have_text(["Log in", "中文"])
