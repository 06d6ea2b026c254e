"""A dashboard's tabs and the views of its tables, which are in the address, and the editing of tabs."""

import json
import re
from urllib.parse import urlencode

from console import FIND_VIOLATIONS, MEASURE_OVERFLOW, ConsoleTest, click, read_axe, wait_until_loaded
from dashboards import MARKUP
from harness import wait_for
from playwright.sync_api import expect
from test_console_boards import find_panel, read_address

CHARTS = """
CREATE TABLE orders AS
SELECT n AS id, (ARRAY['Texas', 'Ohio'])[n % 2 + 1] AS state, (ARRAY['air', 'road', 'sea'])[n % 3 + 1] AS kind
FROM generate_series(1, 300) n;
CREATE CHART total AS SELECT count(*) AS orders FROM orders;
CREATE CHART states AS SELECT state, count(*) FROM orders GROUP BY 1 VISUALISE DRAW bar;
CREATE CHART listing AS SELECT id, state FROM orders ORDER BY id VISUALISE DRAW table;
CREATE CHART kinds AS SELECT state, kind, count(*) FROM orders GROUP BY 1, 2 ORDER BY 1, 2 VISUALISE DRAW table;
CREATE CHART detail (p_of text) AS SELECT id FROM orders WHERE state = p_of ORDER BY id VISUALISE DRAW table;
CREATE DASHBOARD plain (p_state VALUES OF (orders.state) LABEL 'State') AS
ROW (listing ON CLICK REPLACE WITH detail (p_of => state), kinds), ROW (states ON CLICK SET p_state = x) HEIGHT 200"""
SHOP = f"""
CREATE DASHBOARD shop (p_state VALUES OF (orders.state) LABEL 'State')
REFRESH ON CHANGE WITH (folder = 'Sales/Weekly') AS
TAB 'Sales' (ROW (total, states ON CLICK SET p_state = x) HEIGHT 200),
TAB '成本 & more' (ROW (TEXT 'All orders' WIDTH 3, listing ON CLICK OPEN CHART detail (p_of => state))),
TAB $${MARKUP}$$ (ROW (kinds))"""
COSTS = "成本 & more"
LAYOUT = """
SELECT tab, string_agg(coalesce(chart, 'text'), ' ' ORDER BY position) FROM sys.dashboard_panels
WHERE name = '{}' GROUP BY row_number, tab ORDER BY row_number"""


def find_tab(page, name):
    return page.get_by_role("tab", name=name, exact=True)


def expect_tab(page, name):
    expect(find_tab(page, name)).to_have_attribute("aria-selected", "true")


def change_tab(page, action):
    click(page, "Edit tab")
    click(page, action, "menuitem")


class TabsTest(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run(CHARTS)

    def build_link(self, name):
        path = self.db.run(f"SELECT dashboard_url('{name}', free => '{{p_state}}')")
        return f"http://{self.server.host}:{self.server.http_port}{path}"


class Tables(TabsTest):
    def test_in_the_console(self):
        self.check_tables(self.build_url("dashboards/public.plain"))

    def test_in_a_signed_link(self):
        self.check_tables(self.build_link("plain"))

    def check_tables(self, url):
        page = self.open("dashboards")
        page.goto(url)
        listing, kinds = find_panel(page, "listing"), find_panel(page, "kinds")
        expect(listing).to_contain_text("1–50 of 300")
        initial, entries = read_address(page), page.evaluate("history.length")
        for name in "id", "id", "Next page":
            click(listing, name)
            wait_until_loaded(page)
        kinds.get_by_label("Pivot").select_option("kind")
        click(kinds, "air")
        views = {"view.sort.0": "-1", "view.offset.0": "50", "view.pivot.1": "kind", "view.sort.1": "2"}
        self.assertEqual((read_address(page), page.evaluate("history.length")), (initial | views, entries))
        expect(page.get_by_role("button", name="Reset", exact=True)).to_be_hidden()

        page.reload()
        expect(listing.get_by_role("cell").first).to_have_text("250")
        expect(kinds.get_by_role("columnheader")).to_have_text(["state", "air", "road", "sea"])
        page.locator('[data-x="Ohio"]').click()
        expect(listing).to_contain_text("1–50 of 150")
        expect(listing.get_by_role("cell").first).to_have_text("299")
        self.assertEqual(read_address(page).keys() & views, {"view.sort.0", "view.pivot.1"})
        page.go_back()
        expect(listing.get_by_role("cell").first).to_have_text("250")

        listing.get_by_role("cell").first.click()
        expect(find_panel(page, "detail").get_by_role("cell").first).to_have_text("2")
        page.go_back()
        expect(listing.get_by_role("cell").first).to_have_text("250")

    def test_an_address_that_does_not_fit(self):
        self.allow_status(400)
        page = self.open("dashboards/public.plain?view.sort.0=x&view.offset.0=900&view.pivot.1=gone&view.tab=None")
        expect(find_panel(page, "listing")).to_contain_text("251–300 of 300")
        click(page, "Reset table")
        expect(find_panel(page, "kinds").get_by_role("columnheader")).to_have_count(3)
        self.assertEqual(read_address(page), {"view.offset.0": "250", "view.tab": "None"})


class Viewing(TabsTest):
    def setUp(self):
        super().setUp()
        self.db.run(SHOP)

    def test_in_the_console(self):
        self.check_tabs(self.build_url("dashboards/public.shop"))

    def test_in_a_signed_link(self):
        self.check_tabs(self.build_link("shop"))

    def check_tabs(self, url):
        def note_frame(text):
            message = json.loads(text)
            sent.append(text)
            if message.get("dashboard") and message["type"] == "subscribe":
                subscribed[message["id"]] = message["params"]["panel"]
            elif message["type"] == "unsubscribe":
                subscribed.pop(message["id"], None)

        def expect_subscribed(*panels):
            # Playwright delivers events only while it is called.
            wait_for(lambda: page.title() and sorted(subscribed.values()) == list(panels))

        page, sent, subscribed = self.open("dashboards"), [], {}
        page.on("request", lambda request: "panel=" in request.url and sent.append(request.url))
        page.on("websocket", lambda socket: socket.on("framesent", note_frame))
        page.goto(url)
        expect_tab(page, "Sales")
        expect_subscribed("0", "1")
        page.locator('[data-x="Ohio"]').click()
        expect(find_panel(page, "total")).to_contain_text("150")
        self.assertNotRegex(" ".join(sent), "panel=[23]")

        find_tab(page, "Sales").press("ArrowRight")
        expect(find_tab(page, COSTS)).to_be_focused()
        listing = find_panel(page.get_by_role("tabpanel", name=COSTS), "listing")
        expect(listing).to_contain_text("1–50 of 150")
        expect(find_panel(page, "total")).to_be_hidden()
        click(listing, "id")
        click(page, "Reset")
        expect(listing).to_contain_text("1–50 of 300")
        self.assertEqual(read_address(page)["view.tab"], COSTS)
        expect_subscribed("2")
        self.db.run("INSERT INTO orders VALUES (301, 'Ohio', 'air')")
        expect(listing).to_contain_text("1–50 of 301")

        # A chart that is opened takes the place of its own tab only.
        listing.get_by_role("cell").first.click()
        expect(page.get_by_text("All orders")).to_be_hidden()
        find_tab(page, COSTS).press("Home")
        expect(find_panel(page, "total")).to_contain_text("301")
        page.keyboard.press("ArrowLeft")
        expect_tab(page, MARKUP)
        expect_subscribed("3")
        page.reload()
        expect(find_panel(page, "kinds")).to_contain_text("road")
        page.go_back()
        expect(find_panel(page, "total")).to_contain_text("301")
        page.go_back()
        expect(find_panel(page, "detail")).to_contain_text("of 151")
        self.assertNotIn("view.", " ".join(sent))

    def test_files_links_and_mail_have_all_tabs(self):
        self.db.run("CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', sender = 'db@example.com')")
        address = urlencode({"p_state": "Ohio", "view.tab": COSTS, "view.sort.2": "-1"})
        page = self.open(f"dashboards/public.shop?{address}")
        click(page, "More actions")
        with page.expect_request(re.compile(r"shop\.pdf")) as request, page.expect_download() as download:
            click(page, "Download as PDF", "menuitem")
        self.assertRegex(request.value.url, r"^(?!.*view\.).*p_state=Ohio")
        self.assertEqual(len(re.findall(rb"/Type\s*/Page\b", download.value.path().read_bytes())), 3)

        click(page, "Subscribe")
        page.get_by_role("dialog").get_by_role("textbox").first.fill("ann@example.com")
        expect(page.get_by_role("dialog")).to_contain_text("filters = 'p_state=Ohio',")
        click(page.get_by_role("dialog"), "Subscribe")
        wait_for(lambda: self.db.run("SELECT target FROM sys.deliveries") == "shop")

        click(page, "Share")
        click(page, "Create link")
        page.goto(page.get_by_label("Link", exact=True).input_value())
        click(page, COSTS, "tab")
        expect(find_panel(page, "listing")).to_contain_text("1–50 of 150")

    def test_a_replaced_dashboard_on_a_phone(self):
        page = self.open("dashboards", width=390)
        page.goto(f"{self.build_link('shop')}&{urlencode({'view.tab': COSTS})}")
        expect(find_panel(page, "listing")).to_contain_text("1–50 of 300")
        tabs = ", ".join(f"TAB '{name}' (ROW (total))" for name in ("x" * 100, *range(19)))
        self.db.run(f"CREATE OR REPLACE DASHBOARD shop (p_state VALUES OF (orders.state)) AS {tabs}")
        page.reload()
        expect_tab(page, "x" * 100)
        expect(page.get_by_role("tab")).to_have_count(20)
        self.assertLessEqual(page.evaluate(MEASURE_OVERFLOW), 0)
        page.evaluate(read_axe())
        self.assertEqual(page.evaluate(FIND_VIOLATIONS), [])

    def test_looks(self):
        self.check_looks(f"dashboards/public.shop?{urlencode({'view.tab': COSTS})}", name="dashboard-tabs")
        self.check_looks("dashboards/public.shop/edit", name="dashboard-tabs-edit")


class Editing(TabsTest):
    def save(self, page, name, *rows):
        click(page, "Save")
        expect(page.get_by_role("button", name="Share")).to_be_visible()
        self.assertEqual(self.db.run(LAYOUT.format(name)).splitlines(), list(rows))

    def test_split_a_dashboard_by_keyboard(self):
        page = self.open("dashboards/public.plain/edit")
        page.get_by_role("button", name="Add tab").press("Enter")
        page.get_by_label("Name of the new tab").fill(" Main ")
        expect(page.get_by_text("Each tab needs a name of its own.")).to_be_visible()
        page.keyboard.press("Enter")
        page.get_by_label("Name of the new tab").fill("It's new")
        page.keyboard.press("Enter")
        expect_tab(page, "It's new")
        expect(page.get_by_role("button", name="Save")).to_be_disabled()

        find_tab(page, "It's new").press("ArrowLeft")
        expect(page.get_by_text("The tab “It's new” is empty.")).to_be_visible()
        find_panel(page, "states").get_by_role("button", name="Move to another tab").press("Enter")
        page.get_by_role("dialog").get_by_role("button", name="It's new").press("Enter")
        expect(page.get_by_role("region", name="Preview")).to_be_focused()
        expect(find_panel(page, "states")).to_be_hidden()
        for action in "Move right", "Rename tab":
            page.get_by_role("button", name="Edit tab").press("Enter")
            expect(page.get_by_role("menuitem").first).to_be_focused()
            page.get_by_role("menuitem", name=action).press("Enter")
        page.get_by_role("dialog").get_by_label("Name").fill("Tables")
        page.keyboard.press("Enter")
        expect(page.get_by_role("button", name="Edit tab")).to_be_focused()
        page.reload()
        self.save(page, "plain", "It's new|states", "Tables|listing kinds")
        expect_tab(page, "Tables")
        moved = "SELECT height, on_click FROM sys.dashboard_panels WHERE chart = 'states'"
        self.assertEqual(self.db.run(moved), "200|ON CLICK SET p_state = x")

    def test_remove_tabs(self):
        self.db.run(SHOP)
        page = self.open("dashboards/public.shop")
        click(page, COSTS, "tab")
        click(page, "Edit", "link")
        change_tab(page, "Remove tab")
        click(page, "Remove the tiles too")
        expect_tab(page, "Sales")
        change_tab(page, "Remove tab")
        click(page, "Move the tiles")
        self.save(page, "shop", f"{MARKUP}|kinds", f"{MARKUP}|total states")
        click(page, "Edit", "link")
        change_tab(page, "Remove tab")
        expect(page.get_by_role("button", name="Add tab")).to_be_focused()
        self.save(page, "shop", "|kinds", "|total states")

    def test_other_changes_keep_the_tabs_and_the_folder(self):
        self.db.run(f"{SHOP}; CREATE CHART added AS SELECT count(*) FROM orders")
        folder = "SELECT folder FROM sys.dashboards WHERE name = 'shop'"
        page = self.open("dashboards/public.shop")
        click(page, "Add filter")
        page.get_by_role("dialog").get_by_role("button", name="kind").click()
        expect(page.get_by_role("button", name="kind: All")).to_be_visible()
        self.assertEqual(self.db.run(folder), "Sales/Weekly")

        page.goto(self.build_url("dashboards/public.shop/edit?add=public.kinds"))
        expect_tab(page, MARKUP)
        page.goto(self.build_url("dashboards/public.shop/edit?add=public.added"))
        expect(find_panel(page, "added")).to_be_visible()
        self.db.run("ALTER DASHBOARD shop SET (folder = 'Moved')")
        expect(page.get_by_text("changed elsewhere")).to_be_visible()
        self.save(page, "shop", "Sales|total states", "Sales|added", f"{COSTS}|text listing", f"{MARKUP}|kinds")
        self.assertEqual(self.db.run(folder), "Moved")
