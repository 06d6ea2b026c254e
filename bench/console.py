"""The console in Chromium: the sample shop, a long result and a cancel; and the installation of each pack."""

import re
import shutil
import time
from collections.abc import Callable
from functools import partial

from common import Server, load, seconds
from playwright.sync_api import Page, sync_playwright  # type: ignore[import-not-found]

PACKS = ["ecommerce", "customers", "orders", "service", "organisations"]
ROUNDS = 5


def install_shop(page: Page) -> None:
    page.get_by_role("button", name="Install the sample shop").click()
    page.get_by_role("button", name="Install", exact=True).click()
    page.locator("main svg[role=img]").first.wait_for(timeout=120_000)


def write_query(page: Page, address: str, sql: str) -> None:
    page.goto(f"{address}/console/sql")
    page.get_by_role("textbox", name="SQL text").press("Control+a")
    page.keyboard.insert_text(sql)


def time_until_shown(page: Page, act: Callable[[], None], text: str) -> float:
    """Checks at every frame, since a locator's retries back off by hundreds of milliseconds."""
    start = time.perf_counter()
    act()
    page.wait_for_function("text => document.body.innerText.includes(text)", arg=text)
    return time.perf_counter() - start


def time_long_result(page: Page, address: str) -> float:
    write_query(page, address, "SELECT n, md5(n::text), n * 0.25, now() FROM generate_series(1, 20000) n")
    return time_until_shown(page, partial(page.keyboard.press, "Control+Enter"), "First 10,000 rows")


def time_cancel(page: Page, server: Server) -> float:
    write_query(page, server.http, "SELECT pg_sleep(600)")
    page.keyboard.press("Control+Enter")
    sleeping = "SELECT FROM pg_stat_activity WHERE state = 'active' AND query = 'SELECT pg_sleep(600)'"
    with server.connect() as connection:
        while not connection.execute(sleeping).rowcount:
            time.sleep(0.05)
    button = page.get_by_role("button", name=re.compile("^Cancel query"))
    return time_until_shown(page, partial(button.dispatch_event, "click"), "The statement was cancelled")


def main() -> None:
    with Server("console") as server, sync_playwright() as playwright:
        with server.connect() as connection:
            connection.execute("CREATE DATABASE packs")
        with server.connect("packs") as connection:
            slowest = max(seconds(partial(connection.execute, f"CALL sys.install_pack('{pack}')")) for pack in PACKS)
        print(f"slowest installation of a pack without history: {slowest:.2f} s (goal 2 s), {load()}")

        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--no-proxy-server"])
        page = browser.new_page(locale="en-US", bypass_csp=True)
        page.goto(f"{server.http}/console/")
        print(f"from an empty tenant to the live shop: {seconds(partial(install_shop, page)):.1f} s (goal 30 s)")
        slowest = max(time_long_result(page, server.http) for _ in range(ROUNDS))
        print(f"10,000 rows in the editor, slowest of {ROUNDS}: {slowest:.2f} s (goal 1 s)")
        slowest = max(time_cancel(page, server) for _ in range(ROUNDS))
        print(f"cancel, slowest of {ROUNDS}: {slowest * 1000:.0f} ms (goal 200 ms), {load()}")


if __name__ == "__main__":
    main()
