"""Explore in Chromium on ten million rows: from a change of a control to its chart, beside DuckDB's bare query."""

import shutil
import statistics

import duckdb  # type: ignore[import-not-found]
from cluster import print_limit
from common import ROUNDS, SCALE, THREADS, Server, best, load
from playwright.sync_api import Page, sync_playwright  # type: ignore[import-not-found]

ROWS = int(10_000_000 * SCALE)
LIMIT_MS = 300
# Two years of orders, the same in both engines.
ORDERS = f"""SELECT timestamp '2025-01-01' + (i * 63072000 // {ROWS})::int * interval '1 second' AS placed_at,
    'city ' || i * 7919 % 40 AS city, 'channel ' || i * 104729 % 97 % 4 AS channel,
    1 + i * 15485863 % 500000 AS user_id, (i * 7907 % 100000 / 100.0)::numeric(10, 2) AS amount
    FROM generate_series(1::bigint, {ROWS}) AS g(i)"""
CREATE = """CREATE TABLE orders (placed_at timestamp, city text, channel text, user_id bigint, amount numeric(10, 2))
    PARTITION BY (month(placed_at))"""
MONTH, WEEK = (f"date_trunc('{grain}', placed_at)" for grain in ("month", "week"))
# The control, its new value, and then the groups and the measure of the question.
CHANGES = [
    ("Measure 1", "Sum of amount", MONTH, "sum(amount)"),
    ("Time grain", "By week", WEEK, "sum(amount)"),
    ("Add a group", "channel", f"{WEEK}, channel", "sum(amount)"),
    ("Time grain", "By month", f"{MONTH}, channel", "sum(amount)"),
    ("Group 1", "city", f"{MONTH}, city", "sum(amount)"),
    ("Measure 1", "Average of amount", f"{MONTH}, city", "avg(amount)"),
    ("Time grain", "In total", "city", "avg(amount)"),
    ("Measure 1", "Number of rows", "city", "count(*)"),
    ("Group 1", "channel", "channel", "count(*)"),
]
CHART = ".explore-answer svg[role=img]"
# Timed in the page, up to the frame that has the new picture.
CHANGE = """(control, [label, selector]) => new Promise((resolve) => {
    const [old, start] = [document.querySelector(selector), performance.now()];
    control.value = [...control.options].find((option) => option.label === label).value;
    control.dispatchEvent(new Event("change", { bubbles: true }));
    const check = () => {
        const chart = document.querySelector(selector);
        if (chart && chart !== old) resolve(performance.now() - start); else requestAnimationFrame(check);
    };
    check();
})"""


def time_changes(page: Page, address: str) -> list[float]:
    page.goto(f"{address}/console/explore/public.orders?tab=chart")
    page.locator(CHART).wait_for(timeout=120_000)
    times = []
    for control, value, *_ in CHANGES:
        page.wait_for_load_state("networkidle")
        times.append(page.get_by_role("combobox", name=control, exact=True).evaluate(CHANGE, [value, CHART]))
    return times


def time_duckdb() -> list[float]:
    with duckdb.connect(config={"threads": THREADS}) as peer:
        peer.execute(f"CREATE TABLE orders AS {ORDERS}")
        queries = [f"SELECT {groups}, {measure} FROM orders GROUP BY {groups}" for *_, groups, measure in CHANGES]
        return [best(lambda sql=sql: peer.execute(sql).fetchall()) * 1000 for sql in queries]


def main() -> None:
    print(f"explore: {ROWS:,} rows, {THREADS} threads; {load()}", flush=True)
    peer = time_duckdb()
    with Server("explore") as server, server.connect() as db, sync_playwright() as playwright:
        for statement in CREATE, f"INSERT INTO orders {ORDERS.replace('//', '/')}", "OPTIMIZE TABLE orders":
            db.execute(statement)
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--no-proxy-server"])
        rounds = [time_changes(browser.new_page(locale="en-US", bypass_csp=True), server.http) for _ in range(ROUNDS)]
    own = [statistics.median(times) for times in zip(*rounds, strict=True)]
    for (control, value, *_), ms, peer_ms in zip(CHANGES, own, peer, strict=True):
        print(f"{control}: {value}".ljust(32), f"{ms:6.0f} ms, DuckDB's query {peer_ms:5.0f} ms")
    median = statistics.median(own)
    print(f"the median change takes {median / statistics.median(peer):.1f} times DuckDB's median query; {load()}")
    print_limit(f"{LIMIT_MS} ms for the median change", f"{median:.0f} ms", median <= LIMIT_MS)


if __name__ == "__main__":
    main()
