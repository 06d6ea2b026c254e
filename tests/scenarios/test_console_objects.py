"""What the console's objects share: titles, favourites, copies, earlier versions and unsaved forms."""

import re

from console import ConsoleTest, click
from playwright.sync_api import expect

BOARD = """
CREATE SCHEMA shop;
CREATE CHART outside AS SELECT 1 AS n;
SET search_path = shop;
SET TIME ZONE 'America/New_York';
CREATE TABLE sales AS SELECT 'east' AS region, 5 AS amount;
CREATE CHART total AS SELECT sum(amount) AS amount FROM sales;
CREATE DASHBOARD live (p_region VALUES OF (sales.region)) WITH (title = '实时商店') AS ROW (total, public.outside);
CREATE REPORT monthly WITH (title = '<b>Month</b>') AS TABLE (SELECT * FROM sales);
RESET search_path;
RESET TIME ZONE"""


class ObjectsTest(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run(BOARD)

    def read_definition(self, name):
        return self.db.run(f"SELECT definition, time_zone, search_path FROM sys.objects WHERE name = '{name}'")

    def test_titles_and_favourites(self):
        page = self.open()
        expect(page.get_by_role("link", name="实时商店")).to_contain_text("shop.live")
        for text, title in ("实时", "实时商店"), ("shop.live", "实时商店"), ("<b>", "<b>Month</b>"):
            page.keyboard.press("Control+k")
            page.get_by_role("dialog").get_by_role("combobox").fill(text)
            page.get_by_role("option", name=title).click()
            expect(page.get_by_role("heading", name=title, level=1)).to_be_visible()
        click(page, "Favourite")
        expect(page.get_by_role("button", name="Favourite", pressed=True)).to_be_visible()
        click(page, "Home", "link")
        page.reload()
        favourites = page.get_by_role("region", name="Favourites")
        expect(favourites.get_by_role("link")).to_have_count(1)
        self.check_page(page, "home-favourites.en.light.1440")
        favourites.get_by_role("link", name="<b>Month</b>").click()
        page.get_by_role("button", name="Favourite", pressed=True).click()
        click(page, "Home", "link")
        expect(page.get_by_role("link", name="实时商店")).to_be_visible()
        expect(favourites).to_be_hidden()

    def test_make_a_copy(self):
        for folder, name in ("dashboards", "live"), ("dashboards/chart", "total"), ("reports", "monthly"):
            page = self.open(f"{folder}/shop.{name}")
            click(page, "More actions")
            click(page, "Make a copy", "menuitem")
            click(page, "Create")
            expect(page).to_have_url(re.compile(f"{folder}/shop.{name}_copy"))
            self.assertEqual(self.read_definition(f"{name}_copy").replace("_copy", ""), self.read_definition(name))

    def restore(self, path):
        page = self.open(f"{path}?tab=history")
        click(page.get_by_role("region", name="Version 1"), "Restore")
        click(page.get_by_role("dialog"), "Restore")
        expect(page.get_by_role("dialog")).to_be_hidden()

    def test_restore_a_version(self):
        first = self.read_definition("live")
        self.db.run("ALTER DASHBOARD shop.live SET (title = 'Other'); ALTER DASHBOARD shop.live RENAME TO board")
        self.restore("dashboards/shop.board")
        self.assertEqual(self.read_definition("board"), first.replace("shop.live", "shop.board"))

    def test_a_restored_alert_stays_paused(self):
        self.db.run("CREATE ALERT low EVERY '1 hour' AS SELECT 1; ALTER ALERT low AS SELECT 2; PAUSE ALERT low")
        self.restore("alerts/public.low")
        self.assertIn("SELECT 1", self.read_definition("low"))
        self.assertEqual(self.db.run("SELECT paused FROM sys.alerts"), "t")

    def test_a_reload_keeps_the_form_of_an_alert(self):
        page = self.open("alerts/new")
        name, query = page.get_by_label("Name", exact=True), page.get_by_label("Query", exact=True)
        name.fill("low")
        query.fill("SELECT 1 AS n")
        page.reload()
        expect(name).to_have_value("low")
        expect(query).to_have_value("SELECT 1 AS n")
        click(page, "Cancel", "link")
        click(page, "New alert", "link")
        expect(query).to_have_value("")

    def test_looks(self):
        self.db.run("ALTER DASHBOARD shop.live SET (title = '商店')")
        self.check_looks("dashboards/shop.live?tab=history", name="object-history")
