"""The SQL editor: colours, indentation, brackets, completion and plans; its tabs."""

import re
from pathlib import Path

from console import ConsoleTest, click
from playwright.sync_api import expect
from reports import open_book

TABLES = """
CREATE SCHEMA shop;
CREATE TABLE shop.events AS SELECT n AS id, n % 3 AS kind FROM generate_series(1, 100) n;
CREATE TABLE strikes ("Origin State" text, cost int)"""


def run(page, sql):
    page.get_by_role("textbox", name=re.compile("SQL (text|文本)")).fill(sql)
    page.keyboard.press("Control+Enter")


class EditorTest(ConsoleTest):
    def test_language(self):
        page = self.open("sql")
        editor, keys = page.get_by_role("textbox", name="SQL text"), page.keyboard
        editor.fill(
            "select 'a\n\nfrom''b', 1.5 /* c /* d\n*/ where\n*/, $x$ e\n$$ when $x$, E'\\'\nas' -- or\nFROM \"and\""
        )
        expect(editor.locator(".sql-keyword")).to_have_text(["select", "FROM"])
        expect(editor.locator(".sql-number")).to_have_text(["1.5"])
        expect(editor.locator(".sql-comment")).to_have_text(["/* c /* d", "*/ where", "*/", "-- or"])
        expect(editor.locator(".sql-string")).to_have_text(
            ["'a", "from''b'", "$x$ e", "$$ when $x$", "E'\\'", "as'", '"and"']
        )

        editor.fill("")
        keys.type("SELECT f(1,\n2), (\n')' ")
        keys.press("Control+End")
        expect(editor.locator(".cm-matchingBracket")).to_have_text(["(", ")"])
        keys.type(";\nSELECT (3 + 4)")
        expected = ["SELECT f(1,", "        2), (", "          ')' ", "        );", "SELECT (3 + 4)"]
        self.assertEqual(editor.locator(".cm-line").all_text_contents(), expected)

        keys.press("ArrowLeft")
        for selected in "4", "(3 + 4)", "SELECT (3 + 4)":
            keys.press("Control+i")
            self.assertEqual(page.evaluate("String(getSelection())"), selected)
        keys.press("Control+/")
        expect(editor.locator(".sql-comment")).to_have_text("-- SELECT (3 + 4)")

        for text, word in ("visuali", "VISUALISE"), ("SELECT 1::timestampt", "TIMESTAMPTZ"):
            editor.fill(text)
            keys.press("Control+Space")
            expect(page.get_by_role("option", name=word, exact=True)).to_be_visible()

    def test_completion(self):
        self.db.run(TABLES)
        page = self.open("sql")
        editor, keys = page.get_by_role("textbox", name="SQL text"), page.keyboard
        expect(page.get_by_role("button", name="Insert strikes")).to_be_attached()
        with_query = 'WITH w AS (SELECT max(cost, 1) AS dearest, s.cost "My Cost" FROM strikes s) SELECT '
        for before, typed, after, option, inserted in [
            ("SELECT ", '"', " FROM strikes", "Origin State", '"Origin State"'),
            ("SELECT ", 's."Origin S', " FROM strikes s", "Origin State", 's."Origin State"'),
            ('SELECT "Ori', "g", " FROM strikes", "Origin State", 'gin State"'),
            ("SELECT * FROM ", "eve", "", "shop.events", "shop.events"),
            (with_query, "dea", " FROM w", "dearest", "dearest"),
            (with_query, "x.my", " FROM w AS x", "My Cost", 'x."My Cost"'),
            ("WITH a AS (SELECT 1), b (uno) AS (SELECT 1) SELECT ", "b.", " FROM b", "uno", "b.uno"),
        ]:
            with self.subTest(typed=typed):
                editor.fill(before + after)
                for _ in after:
                    keys.press("ArrowLeft")
                keys.type(typed)
                first = page.get_by_role("listbox", name="Completions").get_by_role("option")
                if typed != '"':
                    expect(first.first).to_contain_text(option)
                first.filter(has_text=option).click()
                expect(editor).to_have_text(before + inserted + after)

    def test_plan(self):
        def show_times(page, language):
            run(page, "SELECT kind, count(*) FROM shop.events WHERE id > 10 GROUP BY 1 ORDER BY 1")
            click(page, {"en": "Plan", "zh": "执行计划"}[language], "tab")
            panel = page.get_by_role("tabpanel")
            expect(panel).to_contain_text("Logical plan")
            panel.get_by_role("checkbox").check()
            figures = panel.get_by_role("listitem").first.locator(".badge")
            expect(figures).to_have_text([re.compile(r"\b3\b"), re.compile(r"\d.?s$")])
            expect(figures.last).to_be_in_viewport(ratio=1)

        self.db.run(TABLES)
        self.check_looks("sql", show_times, "sql-plan")

    def test_name_a_query_and_download_it_for_excel(self):
        page = self.open("sql")
        run(page, "SELECT '=华东' AS region, 1.5 AS amount")
        click(page, "Change the title")
        page.keyboard.type("<b>Regions\n")
        click(page, "Download")
        with page.expect_download() as started:
            click(page, "All rows as Excel", "menuitem")
        self.assertEqual(started.value.suggested_filename, "query.xlsx")
        sheet = open_book(Path(started.value.path()).read_bytes()).active
        self.assertEqual(list(sheet.values), [("region", "amount"), ("=华东", 1.5)])
        page.reload()
        expect(page.get_by_role("link", name="<b>Regions")).to_be_visible()
