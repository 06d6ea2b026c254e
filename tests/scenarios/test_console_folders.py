"""Folders of charts, dashboards and reports; favourites and saved queries, which follow a person between browsers."""

import json
import re

from console import ConsoleTest, click
from console_user import User
from harness import wait_for
from playwright.sync_api import expect

VERA, BOB = ("vera", "a viewer password"), ("bob", "another password")
OBJECTS = """
CREATE TABLE sales AS SELECT 'east' AS region, 5 AS amount;
CREATE CHART total AS SELECT sum(amount) AS amount FROM sales;
CREATE DASHBOARD board AS ROW (total);
CREATE REPORT monthly AS TABLE (SELECT * FROM sales)"""
PAGES = {"chart": "dashboards/chart/public.total", "dashboard": "dashboards/public.board"}
PAGES["report"] = "reports/public.monthly"
NAMES = {"chart": "total", "dashboard": "board", "report": "monthly"}


def find_editor(page):
    return page.get_by_role("textbox", name=re.compile("SQL (text|文本)"))


def find_star(page, is_on):
    return page.get_by_role("button", name="Favourite", pressed=is_on)


def list_favourites(page):
    return page.get_by_role("region", name="Favourites").locator("strong")


def save_query(page, sql, name, folder=""):
    find_editor(page).fill(sql)
    page.keyboard.press("Control+s")
    User(page, "en").submit({"Name": name, "Folder": folder})


def open_saved(page, name):
    click(page, "Saved", "tab")
    click(page, name)


class FoldersTest(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run(OBJECTS)

    def read_folder(self, kind, name=None):
        return self.db.run(f"SELECT coalesce(folder, '-') FROM sys.{kind}s WHERE name = '{name or NAMES[kind]}'")

    def file_all(self, folder):
        for kind, name in NAMES.items():
            self.db.run(f"ALTER {kind} {name} SET (folder = $${folder}$$)")

    def test_move_and_browse(self):
        self.db.run("""
            CREATE CHART loose AS SELECT 1 AS n; CREATE DASHBOARD other WITH (folder = 'Sales 2') AS ROW (loose)""")
        folder = "Sales/It's <b>周 & 100%"
        for kind, path in PAGES.items():
            with self.subTest(kind=kind):
                page = self.open(path)
                user = User(page, "en")
                user.choose_from_menu("Move to folder…")
                expect(user.dialog.locator("option[value='Sales 2']")).to_be_attached()
                user.submit({"Folder": " /Sales / It's <b>周 & 100%/"})
                self.assertEqual(self.read_folder(kind), folder)
                click(page, folder, "link")
                link = page.get_by_role("main").get_by_role("link", name=re.compile(f"^{NAMES[kind]}"))
                page.reload()
                expect(link).to_be_visible()
                click(page, "All", "link")
                page.get_by_role("link", name="Sales 1", exact=True).click()
                expect(page).to_have_url(re.compile("folder=Sales(&|$)"))
                expect(link).to_be_hidden()
                page.get_by_role("link", name="It's <b>").click()
                link.click()
                user.choose_from_menu("Move to folder…")
                user.submit({"Folder": ""}, f"ALTER {kind.upper()} public.{NAMES[kind]} RESET (folder)")
                expect(page.get_by_role("link", name=folder)).to_be_hidden()

        page = self.open("dashboards?folder=Gone")
        expect(page.get_by_text("Nothing here yet")).to_be_visible()
        page.get_by_role("searchbox").fill("oth")
        expect(page.get_by_role("link", name="other")).to_be_visible()

    def test_copies_and_restored_versions_keep_the_folder(self):
        self.file_all("Ann's")
        self.file_all("New")
        for kind, path in PAGES.items():
            with self.subTest(kind=kind):
                page = self.open(f"{path}?tab=history")
                user = User(page, "en")
                for version in 1, 2:
                    click(page.get_by_role("region", name=f"Version {version}", exact=True), "Restore")
                    user.submit()
                    self.assertEqual(self.read_folder(kind), "New")
                user.choose_from_menu("Make a copy")
                click(page, "Create")
                expect(page).to_have_url(re.compile("_copy"))
                self.assertEqual(self.read_folder(kind, f"{NAMES[kind]}_copy"), "New")

        self.db.run("ALTER CHART total RESET (folder)")
        page = self.open(f"{PAGES['chart']}?tab=history")
        click(page.get_by_role("region", name="Version 2", exact=True), "Restore")
        User(page, "en").submit()
        self.assertEqual(self.read_folder("chart"), "-")

    def test_forms_keep_the_folder(self):
        self.file_all("Ann's/周")
        for kind, path, label, text in [
            ("chart", "dashboards/chart/public.total/edit", "Query", "SELECT 42 AS changed"),
            ("report", "reports/edit/public.monthly", "Title", "changed"),
            ("dashboard", "dashboards/public.board/edit", "Title", "changed"),
        ]:
            with self.subTest(kind=kind):
                page = self.open(path)
                page.get_by_label(label, exact=True).first.fill(text)
                click(page, "Save")
                expect(page.get_by_role("link", name="Ann's/周")).to_be_visible()
                self.assertIn("changed", self.db.run(f"SELECT definition FROM sys.objects WHERE kind = '{kind}'"))

        page = self.open("explore/public.sales")
        user = User(page, "en")
        user.click("Save as chart")
        user.submit({"Name": "asked"})
        self.db.run("ALTER CHART asked SET (folder = 'Questions')")
        page.get_by_label("Title").fill("changed")
        user.click("Save as chart")
        expect(user.dialog).to_contain_text("OR REPLACE")
        user.submit()
        self.assertEqual(self.read_folder("chart", "asked"), "Questions")

    def test_looks(self):
        def move(page, language):
            User(page, language).choose_from_menu("Move to folder…")

        self.file_all("销售")
        self.db.run(f"""
            CREATE DASHBOARD weekly WITH (folder = '销售/每周') AS ROW (total);
            CREATE CHART deep WITH (folder = '销售/{"很长的名称" * 12}') AS SELECT 1 AS n""")
        self.check_looks("dashboards?folder=销售", name="folders-dashboards")
        self.check_looks("dashboards?tab=charts&folder=销售", name="folders-charts")
        self.check_looks("dashboards/chart/public.deep", name="folders-object")
        self.check_looks("reports/public.monthly?tab=sql", move, "folders-move")


class SavedQueriesTest(ConsoleTest):
    def read_saved(self, key):
        return self.db.run(f"SELECT string_agg(value->>'{key}', '|' ORDER BY value->>'name') FROM sys.preferences")

    def test_save_open_move_and_delete(self):
        page = self.open("sql")
        tabs, dot = page.get_by_role("navigation", name="Open queries"), page.get_by_role("img", name="Differs")
        save_query(page, "SELECT 'it''s \\ 周'", "<b>First", "Sales / Weekly")
        expect(tabs.get_by_role("link")).to_have_text(["<b>First"])
        self.assertEqual((self.read_saved("sql"), self.read_saved("folder")), ("SELECT 'it''s \\ 周'", "Sales/Weekly"))
        find_editor(page).fill("CREATE ROLE ann PASSWORD 'hidden'")
        expect(dot).to_be_visible()
        click(page, "Save")
        expect(page.get_by_text("without its passwords")).to_be_visible()
        expect(dot).to_be_hidden()
        self.assertEqual(self.read_saved("sql"), "CREATE ROLE ann PASSWORD ''")

        other = self.open()
        other.keyboard.press("Control+k")
        other.get_by_role("dialog").get_by_role("combobox").fill("weekly")
        other.get_by_role("option", name="<b>First").click()
        expect(find_editor(other)).to_have_text("CREATE ROLE ann PASSWORD ''")
        open_saved(other, "<b>First")
        expect(other.get_by_role("navigation", name="Open queries").get_by_role("link")).to_have_count(1)
        expect(other.locator("summary")).to_have_text(["Sales", "Weekly"])
        user = User(other, "en")
        user.choose_from_menu("Rename or move")
        user.submit({"Name": "Roles", "Folder": "Admin"})
        expect(other.locator("summary")).to_have_text(["Admin"])
        page.evaluate("dispatchEvent(new Event('focus'))")
        expect(tabs.get_by_role("link")).to_have_text(["Roles"])

        user.choose_from_menu("Delete")
        user.click("Delete")
        expect(other.get_by_text("Queries that you save appear here")).to_be_visible()
        expect(find_editor(other)).to_contain_text("CREATE ROLE")
        save_query(page, "SELECT 2", "Again")
        self.assertEqual(self.read_saved("name"), "Again")

    def test_a_save_from_elsewhere_is_not_overwritten_unasked(self):
        page = self.open("sql")
        save_query(page, "SELECT 1", "Both")
        other = self.open("sql")
        open_saved(other, "Both")
        expect(find_editor(other)).to_have_text("SELECT 1")

        def collide(theirs, mine):
            find_editor(theirs).fill(f"SELECT 'theirs', {id(theirs)}")
            click(theirs, "Save")
            wait_for(lambda: str(id(theirs)) in self.read_saved("sql"))
            find_editor(mine).fill("SELECT 'mine'")
            click(mine, "Save")
            expect(mine.get_by_role("dialog")).to_contain_text("changed elsewhere")
            return User(mine, "en")

        collide(other, page).submit()
        self.assertEqual(self.read_saved("sql"), "SELECT 'mine'")
        user = collide(page, other)
        user.fill({"Name": "Copy"})
        user.click("Make a copy")
        expect(user.dialog).to_be_hidden()
        self.assertEqual(self.read_saved("sql"), f"SELECT 'theirs', {id(page)}|SELECT 'mine'")

    def test_a_refused_save_shows_the_error(self):
        self.allow_status(400, 413)
        self.db.run("""CALL sys.set_preference('console.query.odd', '{"name": 5}')""")
        page = self.open("sql")
        save_query(page, "SELECT 1", "Long")
        find_editor(page).fill(f"SELECT '{'x' * 70_000}'")
        page.keyboard.press("Control+s")
        expect(page.get_by_role("alert")).to_contain_text("54000")
        expect(page.get_by_role("img", name="Differs")).to_be_visible()

    def test_looks(self):
        def show_list(page, language):
            user = User(page, language, "sql")
            if page.viewport_size["width"] < 1100:
                user.click("Catalog")
            user.click("Saved", role="tab")
            return user

        def edit(page, language):
            show_list(page, language).click("月度")
            expect(find_editor(page)).to_have_text("SELECT 1")
            find_editor(page).fill("SELECT 2")
            expect(page.locator(".sql-differs")).to_be_visible()

        def move(page, language):
            show_list(page, language).choose_from_menu("Rename or move")

        for n, (name, folder) in enumerate([("月度", "销售"), ("很长的名称" * 8, "销售/每周"), ("草稿", "")]):
            value = json.dumps({"name": name, "folder": folder, "sql": "SELECT 1", "version": "a"})
            self.db.run(f"CALL sys.set_preference('console.query.{n}', '{value}')")
        for name, prepare in ("list", show_list), ("edit", edit), ("move", move):
            self.check_looks("sql", prepare, f"saved-{name}")


class PersonTest(ConsoleTest):
    """`vera` and `bob` may only read a dashboard and its chart."""

    def setUp(self):
        super().setUp()
        self.db.run(OBJECTS)
        for name, password in VERA, BOB:
            self.db.run(f"CREATE ROLE {name} LOGIN PASSWORD '{password}'")
            self.db.run(f"GRANT SELECT ON DASHBOARD board TO {name}; GRANT SELECT ON CHART total TO {name}")
        self.db.run("ALTER ROLE sightline PASSWORD 'a superuser password'")
        # The next test creates its tenant without a password.
        self.addCleanup(self.db.run, "ALTER ROLE sightline PASSWORD NULL")
        self.allow_status(401)

    def test_favourites_and_queries_follow_the_person(self):
        first, second = self.open(PAGES["dashboard"], login=VERA), self.open(PAGES["chart"], login=VERA)
        for page in first, second:
            find_star(page, False).click()
            expect(find_star(page, True)).to_be_visible()
        self.db.run("ALTER DASHBOARD board RENAME TO renamed; CREATE OR REPLACE CHART total AS SELECT 2 AS n")
        click(second, "Home", "link")
        expect(list_favourites(second)).to_have_text(["total", "renamed"])
        first.goto(self.build_url("sql"))
        save_query(first, "SELECT 1", "Mine")
        second.goto(self.build_url("sql"))
        open_saved(second, "Mine")
        expect(find_editor(second)).to_have_text("SELECT 1")

        page = self.open(login=BOB)
        expect(page.get_by_role("link", name="renamed")).to_be_visible()
        page.goto(self.build_url("sql"))
        click(page, "Saved", "tab")
        expect(page.get_by_text("Queries that you save appear here")).to_be_visible()
        page.goto(self.build_url(PAGES["chart"]))
        expect(find_star(page, False)).to_be_visible()

    def test_a_viewer_browses_folders_but_moves_nothing(self):
        self.db.run("""
            ALTER DASHBOARD board SET (folder = 'Open');
            CREATE DASHBOARD closed WITH (folder = 'Closed') AS ROW (total)""")
        page = self.open("dashboards", login=VERA)
        expect(page.locator(".folder-card strong")).to_have_text(["Open"])
        click(page, "Open 1", "link")
        page.get_by_role("main").get_by_role("link", name="board").click()
        expect(page.get_by_role("link", name="Open", exact=True)).to_be_visible()
        page.goto(self.build_url(PAGES["chart"]))
        click(page, "More actions")
        expect(page.get_by_role("menuitem").first).to_be_visible()
        expect(page.get_by_role("menuitem", name="Move to folder")).to_have_count(0)

    def test_favourites_of_the_browser_are_uploaded_once_there_is_room(self):
        self.allow_status(400, 413)
        db = self.server.connect(self.tenant, *VERA)
        self.addCleanup(db.close)
        db.run(";".join(f"CALL sys.set_preference('n{n}', '1')" for n in range(1000)))
        page = self.open(PAGES["chart"], login=VERA)
        find_star(page, False).click()
        expect(page.get_by_role("alert")).to_contain_text("54000")
        expect(find_star(page, False)).to_be_visible()

        page.evaluate(
            """(tenant) => localStorage.setItem(`sightline.favourites.${JSON.stringify([tenant, "vera"])}`,
                JSON.stringify(["board", "gone"].map((name) => JSON.stringify(["dashboard", "public", name]))))""",
            self.tenant,
        )
        click(page, "Home", "link")
        expect(page.get_by_role("alert")).to_contain_text("54000")
        db.run("CALL sys.set_preference('n0', NULL)")
        page.reload()
        expect(list_favourites(page)).to_have_text(["board"])

        other = self.open(PAGES["dashboard"], login=VERA)
        find_star(other, True).click()
        expect(find_star(other, False)).to_be_visible()
        page.goto(self.build_url(PAGES["dashboard"]))
        page.wait_for_load_state("networkidle")
        self.assertEqual(db.run("SELECT count(*) FROM sys.preferences"), "999")
