"""Operates a page of the console by its English words, in either language."""

import functools
import re

from console import SOURCE
from playwright.sync_api import expect


@functools.cache
def read_translations(*folders):
    """Maps each English message to its Chinese ones. It can have several, under different keys."""
    translations = {}
    for folder in ("i18n", "automation", *(f"pages/{name}" for name in folders)):
        texts = ((SOURCE / "src" / folder / name).read_text() for name in ("en.ts", "zh.ts"))
        english, chinese = (re.findall(r'\w: "(.*?)"', text) for text in texts)
        for source, target in zip(english, chinese, strict=True):
            translations.setdefault(source, []).append(target)
    return translations


class User:
    def __init__(self, page, language, *folders):
        self.page, self.dialog = page, page.get_by_role("dialog")
        self.translations = read_translations(*folders) if language == "zh" else {}

    def translate(self, word):
        choices = "|".join(map(re.escape, self.translations.get(word, [word])))
        # Playwright puts the pattern between slashes.
        return re.compile(f"^({choices})$".replace("/", r"\/"))

    def find(self, role, word, scope=None):
        return (scope or self.page).get_by_role(role, name=self.translate(word))

    def click(self, word, scope=None, role="button"):
        self.find(role, word, scope).click()

    def fill(self, values, scope=None):
        """Types into each labelled field, or chooses the option with that value."""
        for word, value in values.items():
            field = (scope or self.page).get_by_label(self.translate(word))
            field = field.and_(self.page.locator("input:visible, select:visible, textarea:visible")).first
            if field.evaluate("field => field.tagName") == "SELECT":
                field.select_option(value)
            else:
                field.fill(value)

    def submit(self, values=None, statement=None):
        """Fills in the open dialog, checks the statement that it shows, and waits for its success."""
        self.fill(values or {}, self.dialog)
        if statement:
            expect(self.dialog.locator("pre")).to_have_text(statement)
        self.dialog.locator("button[type=submit]").click()
        expect(self.dialog).to_have_count(0)

    def choose_from_menu(self, word, scope=None, menu="More actions"):
        (scope or self.page).get_by_role("button", name=self.translate(menu)).last.click()
        self.click(word, role="menuitem")

    def find_row(self, text):
        return self.page.get_by_role("row").filter(has_text=text)

    def close_dialog(self):
        self.click("Close", self.dialog)
