"""The SQL editor's knowledge of the language: colours, indentation, brackets and keywords."""

from console import ConsoleTest
from playwright.sync_api import expect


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
