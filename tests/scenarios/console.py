"""Tests of the web console in Chromium. clients/console/README.md shows how to write one."""

import functools
import itertools
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path
from urllib.parse import quote

from harness import REPOSITORY, SOAK, Server, ServerTest, wait_for
from playwright.sync_api import expect, sync_playwright

SOURCE = REPOSITORY / "clients/console"
SCREENSHOTS = os.environ.get("SIGHTLINE_TEST_SCREENSHOTS")
TIMEOUT_MS = 60_000
LOCALES = {"en": "en-US", "zh": "zh-CN"}
ALL_LOOKS = list(itertools.product(("en", "zh"), ("light", "dark"), (1440, 390)))
LOOKS = ALL_LOOKS if SOAK else [("en", "light", 1440), ("zh", "dark", 390)]

FIND_VIOLATIONS = """async () => {
    const { violations } = await axe.run({ resultTypes: ["violations"], preload: false });
    return violations.filter(({ impact }) => impact === "serious" || impact === "critical")
        .map(({ id, nodes }) => `${id}: ${nodes[0].html.slice(0, 200)}: ${nodes[0].failureSummary}`);
}"""
MEASURE_OVERFLOW = """() => Math.max(
    ...[document.documentElement, ...document.querySelectorAll("dialog")].map((e) => e.scrollWidth - e.clientWidth))"""
LIST_LABELS = """() => [...document.querySelectorAll("button, label, h1, h2, th, dt, .button, .badge, .empty p, nav a")]
    .map((element) => element.textContent.trim())"""

# For the tests that are too slow to run after each change of a page.
soak_only = unittest.skipUnless(SOAK or SCREENSHOTS, "runs in ./dev soak and ./dev console")

expect.set_options(timeout=TIMEOUT_MS)


@functools.cache
def build_console(*arguments):
    return Path(subprocess.check_output([SOURCE / "build.sh", *arguments], text=True).strip())


@functools.cache
def read_axe():
    return (build_console("--packages") / "axe-core/axe.min.js").read_text()


@functools.cache
def list_english_messages():
    def read(name):
        return {text for path in SOURCE.glob(f"src/**/{name}") for text in re.findall(r'"(.*?)"', path.read_text())}

    return {text for text in read("en.ts") - read("zh.ts") if re.match("[A-Z][a-z]", text)}


def wait_until_loaded(page):
    page.wait_for_selector("main", state="attached")
    expect(page.locator('[aria-busy="true"]')).to_have_count(0)


def click(page, name, role="button"):
    page.get_by_role(role, name=name, exact=True).click()


def choose_file(page, name, text, encoding="utf-8"):
    with page.expect_file_chooser() as chooser:
        click(page, re.compile("^(Choose a file|选择文件)$"))
    chooser.value.set_files({"name": name, "mimeType": "text/csv", "buffer": text.encode(encoding)})


class ConsoleTest(ServerTest):
    """One server and one browser for the class. Each `open` has its own cookies and storage."""

    # `./dev` has embedded these very sources.
    is_embedded = "SIGHTLINE_DEV_CONSOLE" in os.environ

    @classmethod
    def setUpClass(cls):
        served = {} if cls.is_embedded else {"console_dir": build_console()}
        cls.server = Server(**served | cls.settings())
        cls.addClassCleanup(cls.server.close)
        playwright = sync_playwright().start()
        cls.addClassCleanup(playwright.stop)
        cls.browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--no-proxy-server"])
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        super().setUp()
        self.problems, self.allowed = [], []
        self.addCleanup(self.check_problems)

    def check_problems(self):
        self.assertEqual([text for text in self.problems if not any(re.search(p, text) for p in self.allowed)], [])

    def allow_status(self, *statuses):
        """The browser logs every response with a status of 400 or more as an error."""
        self.allowed += [f"responded with a status of {status}" for status in statuses]

    def allow_outage(self):
        self.allow_status(503)
        self.allowed += ["net::ERR_", "WebSocket connection to .* failed"]

    def build_url(self, path="", scheme="http"):
        """The address of a path below /console/, in the test's tenant."""
        tenant = f"{'&' if '?' in path else '?'}tenant={quote(self.tenant)}"
        return f"{scheme}://{self.server.host}:{self.server.http_port}/console/{path}{tenant}"

    def open(self, path="", language="en", theme="light", width=1440, login=None, scheme="http"):
        """Returns a loaded page. `login` is a user and a password, for a server on which a superuser has one."""
        context = self.browser.new_context(
            viewport={"width": width, "height": 900 if width > 760 else 844},
            locale=LOCALES[language],
            color_scheme=theme,
            timezone_id="Asia/Shanghai",
            reduced_motion="reduce",
            ignore_https_errors=scheme == "https",
        )
        self.addCleanup(context.close)
        context.set_default_timeout(TIMEOUT_MS)
        page = context.new_page()
        self.watch(page)
        page.goto(self.build_url(path, scheme))
        if login:
            self.log_in(page, *login)
            expect(page.locator(".shell")).to_be_visible()
        wait_until_loaded(page)
        return page

    def log_in(self, page, user, password):
        self.allowed.append("status of 401 .*/api/v1/auth/me")
        page.get_by_label(re.compile("^(User|用户)$")).fill(user)
        page.get_by_label(re.compile("^(Password|密码)$")).fill(password)
        page.get_by_role("button", name=re.compile("^(Log in|登录)$")).click()

    def watch(self, page):
        def check_origin(request):
            if not re.match(rf"data:|(blob:)?(http|ws)s?://{self.server.host}:{self.server.http_port}/", request.url):
                self.problems.append(f"a request to another origin: {request.url}")

        def check_message(message):
            if message.type == "error":
                self.problems.append(f"{message.text} ({message.location['url']})")

        def check_status(response):
            # The browser's own message does not say which statement has failed.
            if response.status >= 400 and "/query?" in response.url:
                self.problems.append(f"responded with a status of {response.status} to {response.request.post_data}")

        page.on("response", check_status)
        page.on("request", check_origin)
        page.on("websocket", check_origin)
        # Chromium logs violations of the CSP as errors.
        page.on("console", check_message)
        page.on("pageerror", lambda error: self.problems.append(f"uncaught: {error.stack or error}"))

    def restart_server(self):
        """Kills the server and starts it on the same HTTP port. `self.db` is connected again."""
        self.allow_outage()
        self.server.kill()
        self.server.start(http_port=self.server.http_port)
        self.db = self.server.connect(self.tenant)
        self.addCleanup(self.db.close)

    def check_looks(self, path="", prepare=None, name=None, login=None):
        """`prepare(page, language)` brings the page into the state to check, such as an open dialog."""
        name = name or re.sub(r"\W+", "-", path) or "home"
        for language, theme, width in ALL_LOOKS if SCREENSHOTS and self.is_embedded else LOOKS:
            with self.subTest(name=name, language=language, theme=theme, width=width):
                page = self.open(path, language, theme, width, login)
                if prepare:
                    prepare(page, language)
                self.check_page(page, f"{name}.{language}.{theme}.{width}")
                page.context.close()

    def check_page(self, page, name):
        """Checks the looks of a page as it is now."""
        wait_until_loaded(page)
        wait_for(lambda: page.evaluate("document.title").endswith("· Sightline"))
        if SCREENSHOTS:
            page.screenshot(path=Path(SCREENSHOTS, f"{name}.png"))
        self.assertLessEqual(page.evaluate(MEASURE_OVERFLOW), 0, "the page scrolls sideways")
        self.assertNotRegex(page.inner_text("body"), r"\bundefined\b|\[object Object\]|Invalid Date")
        if page.evaluate("document.documentElement.lang") == "zh-CN":
            self.assertEqual(set(page.evaluate(LIST_LABELS)) & list_english_messages(), set(), "not translated")
        page.evaluate(read_axe())
        self.assertEqual(page.evaluate(FIND_VIOLATIONS), [])
