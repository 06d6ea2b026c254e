"""The console's shell: serving, first use, search, object pages, logins, and the looks of Home."""

import gzip
import re

from browser import Browser
from console import SOURCE, ConsoleTest, build_console, soak_only
from harness import SOAK, Server, wait_for
from playwright.sync_api import expect

MARKUP = '<img src=x onerror="alert(1)">'
MARKUP_TABLE = '"' + MARKUP.replace('"', '""') + '"'


class ServingTest(ConsoleTest):
    is_embedded = True

    def get(self, path, **headers):
        return Browser(self.server).send("GET", path, **headers)

    def test_routes_and_headers(self):
        for path in "/", "/console":
            self.assertEqual(self.get(f"{path}?tenant=a").headers["Location"], "/console/?tenant=a")
        page = self.get("/console/tables/a.b")
        self.assertEqual((page.status, page.headers["Cache-Control"]), (200, "no-cache"))
        self.assertIn("script-src 'self';", page.headers["Content-Security-Policy"])
        script = re.search(r'src="(/console/assets/.*?)"', page.body.decode())[1]
        plain, packed = self.get(script, Accept_Encoding="gzip;q=0"), self.get(script, Accept_Encoding="br, gzip")
        self.assertEqual(gzip.decompress(packed.body), plain.body)
        self.assertIn("immutable", packed.headers["Cache-Control"])
        self.assertEqual(self.get("/console/assets/missing.js").status, 404)
        self.assertIn(b"@codemirror/view", self.get("/console/licenses.txt").body)
        self.assertIn(f"http://127.0.0.1:{self.server.http_port}/console/", self.server.log.read_text())

    def test_foreign_origin_is_refused(self):
        path, origin = f"/api/v1/tenants/{self.tenant}/query", "https://other.example"
        self.assertEqual(Browser(self.server).send("POST", path, {"sql": "SELECT 1"}, Origin=origin).status, 403)
        self.assertEqual(
            self.get(f"/ws/{self.tenant}", Origin=origin, Connection="Upgrade", Upgrade="websocket").status, 403
        )

    def test_weight(self):
        page = self.open()
        expect(page.get_by_role("heading", name="Welcome to Sightline")).to_be_visible()
        sizes = page.evaluate("""() => performance.getEntries()
            .filter(({ name, encodedBodySize }) => encodedBodySize && name.includes("/console/"))
            .map(({ encodedBodySize }) => encodedBodySize)""")
        self.assertGreaterEqual(len(sizes), 4)
        self.assertLessEqual(sum(sizes), 80_000)
        self.assertLessEqual(sum(path.stat().st_size for path in build_console().rglob("*.gz")), 350_000)
        self.assertNotIn('"resolved"', (SOURCE / "package-lock.json").read_text())

    def test_sample_shop_in_two_clicks(self):
        page = self.open(language="zh")
        if not SOAK:
            # An unoptimised server takes long to generate a week.
            page.route(
                "**/query?*",
                lambda route: route.continue_(post_data=route.request.post_data.replace("'7 days'", "'1 hour'")),
            )
        page.get_by_role("button", name="安装示例商店").click()
        expect(page.get_by_role("group", name="语句")).to_contain_text("locale => 'zh'")
        page.get_by_role("button", name="安装", exact=True).click()
        expect(page).to_have_url(re.compile("/console/dashboards/shop.live"))
        expect(page.locator("main svg[role=img]").first).to_be_visible()
        events = self.db.run("SELECT count(*) FROM shop.events")
        wait_for(lambda: self.db.run("SELECT count(*) FROM shop.events") != events, seconds=120)

    def test_console_dir(self):
        folder = self.server.files / "console"
        (folder / "assets").mkdir(parents=True)
        (self.server.files / "outside.js").write_text("outside")
        server = Server(console_dir=folder)
        self.addCleanup(server.close)
        status, body = server.http("/console/")
        self.assertEqual((status, b"./dev build" in body), (404, True))
        (folder / "index.html").write_text("edited")
        self.assertEqual(server.http("/console/sql"), (200, b"edited"))
        self.assertEqual(Browser(server).send("GET", "/console/assets/../../outside.js").status, 404)


class ShellTest(ConsoleTest):
    def create_objects(self):
        self.db.run("""
            CREATE TABLE orders AS SELECT n AS id, '华东' AS region, n * 10 AS amount FROM generate_series(1, 9) n;
            COMMENT ON TABLE orders IS '所有订单';
            CREATE VIEW large AS SELECT * FROM orders WHERE amount > 50;
            CREATE CHART total AS SELECT sum(amount) FROM large;
            CREATE DASHBOARD ops AS ROW (total);
            CREATE ROLE ann LOGIN""")

    @soak_only
    def test_home(self):
        self.check_looks(name="home-empty")
        self.create_objects()
        self.db.run("CREATE ALERT too_many ON CHANGE SEVERITY CRITICAL AS SELECT count(*) AS n FROM orders")
        self.db.run("CREATE SCHEDULE broken MANUAL DO SELECT 1 / (count(*) - 9) FROM orders")
        self.db.run("EXECUTE SCHEDULE broken")
        wait_for(lambda: self.db.run("SELECT firing FROM sys.alerts") == "1")
        wait_for(lambda: self.db.run("SELECT consecutive_failures FROM sys.schedules") == "1")

        def check_content(page, language):
            alerts, jobs = {"en": ("Firing alerts", "Failing jobs"), "zh": ("正在触发的告警", "失败的任务")}[language]
            expect(page.get_by_role("region", name=alerts)).to_contain_text(re.compile("too_many.*(Critical|严重)"))
            expect(page.get_by_role("region", name=jobs)).to_contain_text("broken")
            expect(page.get_by_role("link", name="ops")).to_have_attribute("href", re.compile("dashboards/public.ops"))

        self.check_looks(prepare=check_content)

    def test_search_grant_and_drop(self):
        self.create_objects()
        page = self.open()
        page.keyboard.press("Control+k")
        search = page.get_by_role("combobox")
        search.fill("订单")
        expect(page.get_by_role("option")).to_have_count(1)
        search.dispatch_event("keydown", {"key": "Enter", "isComposing": True})
        expect(search).to_be_visible()
        search.press("Enter")
        expect(page.get_by_role("heading", name="orders")).to_be_visible()

        page.get_by_role("tab", name="SQL").click()
        expect(page.get_by_role("tabpanel")).to_contain_text("CREATE TABLE orders")
        page.get_by_role("tab", name="Grants").click()
        page.reload()
        dialog, may_read = page.get_by_role("dialog"), "SELECT has_table_privilege('ann', 'orders', 'SELECT')"
        page.get_by_role("button", name="Grant").click()
        dialog.get_by_label("Role").select_option("ann")
        expect(dialog).to_contain_text("GRANT SELECT ON TABLE public.orders TO ann")
        dialog.get_by_role("button", name="Grant").click()
        page.get_by_role("button", name="Revoke").click()
        self.assertEqual(self.db.run(may_read), "t")
        dialog.get_by_role("button", name="Revoke").click()
        expect(page.get_by_text("Only the owner has access")).to_be_visible()
        self.assertEqual(self.db.run(may_read), "f")

        page.get_by_role("button", name="More actions").click()
        page.get_by_role("menuitem", name="Drop").click()
        expect(dialog.get_by_role("listitem")).to_have_text(["View large", "Chart total", "Dashboard ops"])
        drop = dialog.get_by_role("button", name="Drop", exact=True)
        dialog.get_by_label("Also drop").check()
        expect(drop).to_be_disabled()
        dialog.get_by_label("to confirm").fill("orders")
        self.check_page(page, "drop.en.light.1440")
        drop.click()
        expect(page.get_by_text("No tables yet")).to_be_visible()
        self.assertEqual(self.db.run("SELECT to_regclass('orders'), count(*) FROM sys.objects"), "|0")

    def test_markup_stays_text(self):
        self.db.run(f"CREATE TABLE {MARKUP_TABLE} AS SELECT '{MARKUP}' AS {MARKUP_TABLE}, 1 AS n")
        self.db.run(f"COMMENT ON TABLE {MARKUP_TABLE} IS '{MARKUP}'")
        page = self.open()
        page.get_by_role("link", name=MARKUP).click()
        expect(page.get_by_role("heading", name=MARKUP)).to_be_visible()
        page.get_by_role("tab", name="Rows").click()
        expect(page.get_by_role("cell", name=MARKUP)).to_be_visible()
        expect(page.locator("img")).to_have_count(0)
        page.get_by_role("link", name="Query", exact=True).click()
        page.get_by_role("button", name="Run", exact=True).click()
        expect(page.get_by_role("cell", name=MARKUP)).to_be_visible()
        expect(page.locator("img")).to_have_count(0)

    @soak_only
    def test_preferences_on_a_phone(self):
        page = self.open(width=390)
        page.get_by_role("button", name="Open menu").click()
        expect(page.get_by_text("Asia/Shanghai")).to_be_visible()
        page.get_by_role("button", name="Preferences").click()
        page.get_by_label("Theme").select_option("dark")
        page.get_by_label("Language").select_option("zh")
        expect(page.get_by_role("dialog", name="偏好设置")).to_be_visible()
        self.check_page(page, "preferences.zh.dark.390")
        page.reload()
        expect(page.get_by_role("heading", name="欢迎使用 Sightline")).to_be_visible()
        expect(page.locator("html")).to_have_attribute("data-theme", "dark")


class LoginTest(ConsoleTest):
    @classmethod
    def settings(cls):
        return {"tls": "on"}

    def wait_for_statements(self):
        """The editor loads its completions in the background. Ending the session under that query makes it a 503."""
        running = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'ann' AND state <> 'idle'"
        wait_for(lambda: self.db.run(running) == "0")

    def test_logins(self):
        self.db.run("""
            CREATE TABLE salaries AS SELECT 1 AS amount;
            CREATE ROLE vera LOGIN PASSWORD 'a viewer password';
            CREATE ROLE ann LOGIN PASSWORD 'an analyst password';
            GRANT SELECT ON salaries TO ann""")
        self.db.run("ALTER ROLE sightline PASSWORD 'a superuser password'")
        self.allow_status(401, 403)

        page = self.open("tables/public.salaries?tab=rows")
        self.check_page(page, "login.en.light.1440")
        self.log_in(page, "vera", "wrong")
        expect(page.get_by_role("alert")).to_contain_text("The login failed")
        self.log_in(page, "vera", "a viewer password")
        expect(page.get_by_role("alert")).to_contain_text("Your role is not allowed to do this 42501")
        expect(page.get_by_role("navigation", name="Main navigation").get_by_role("link")).to_have_text(
            ["Sightline", "Home"]
        )

        for scheme in ("http", "https") if SOAK else ("https",):
            page = self.open(
                "sql?sql=SELECT+current_user,+amount+FROM+salaries", login=("ann", "an analyst password"), scheme=scheme
            )
            self.assertEqual(len(page.context.cookies()), 1 if scheme == "https" else 0)
            page.reload()
            run = page.get_by_role("button", name="Run", exact=True)
            run.click()
            expect(page.get_by_role("cell")).to_have_text(["ann", "1"])
            self.wait_for_statements()
            self.db.run("DROP SESSIONS FOR ROLE ann")
            expect(page.get_by_role("dialog")).to_contain_text("Your session has ended")
            self.log_in(page, "ann", "an analyst password")
            run.click()
            expect(page.get_by_text("The connection was lost")).to_be_hidden()
            expect(page.get_by_role("cell")).to_have_text(["ann", "1"])
            page.get_by_role("button", name="Preferences").click()
            self.wait_for_statements()
            page.get_by_role("button", name="Log out").click()
            expect(page.get_by_role("heading", name="Log in to Sightline")).to_be_visible()
            self.assertEqual(self.db.run("SELECT count(*) FROM sys.sessions WHERE role = 'ann'"), "0")
