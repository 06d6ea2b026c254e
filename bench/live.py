"""A live dashboard with 200 viewers: the time from a commit to each picture, and the number of drawings."""

import asyncio
import json
import random
import re
import statistics
import time
import urllib.request

from cluster import print_limit
from common import SCALE, Server, load
from websockets.asyncio.client import connect

VIEWERS = 200
ROWS = max(1000, int(1_000_000 * SCALE))
COMMITS = max(10, round(60 * min(SCALE, 1)))
P95_LIMIT_MS = 1500
SETUP = f"""
CREATE TABLE orders AS SELECT n % 8 AS region, 1 AS amount FROM generate_series(1, {ROWS}) n;
CREATE CHART regions AS SELECT region, sum(amount) AS revenue FROM orders GROUP BY 1
VISUALISE region AS x, revenue AS y DRAW bar;
CREATE DASHBOARD sales REFRESH ON CHANGE AS ROW (regions)"""


def count_drawings(server: Server) -> int:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{server.http}/metrics") as response:
        return int(re.findall(r"^sightline_chart_drawings_total (\d+)", response.read().decode(), re.M)[0])


async def watch_panel(address: str, ready: asyncio.Barrier) -> list[float]:
    """Returns the time at which each commit became visible. Each adds 1 to the total."""
    seen: list[float] = []
    request = {"type": "subscribe", "id": 1, "dashboard": "sales", "format": "html", "shared": True}
    async with connect(address, proxy=None) as socket:
        await socket.send(json.dumps({"type": "auth"}))
        await socket.send(json.dumps({**request, "params": {"panel": 0}}))
        await socket.recv()
        await socket.recv()
        await ready.wait()
        while len(seen) < COMMITS:
            page = json.loads(await socket.recv())["text"]
            visible = sum(map(int, re.findall(r' data-y="(\d+)"', page))) - ROWS
            seen += [time.perf_counter()] * (visible - len(seen))
    return seen


async def measure(server: Server) -> None:
    with server.connect() as connection:
        connection.execute(SETUP)
        ready, address = asyncio.Barrier(VIEWERS + 1), f"{server.http.replace('http', 'ws', 1)}/ws/sightline"
        viewers = asyncio.gather(*(watch_panel(address, ready) for _ in range(VIEWERS)))
        await ready.wait()
        before, committed = count_drawings(server), []
        for _ in range(COMMITS):
            await asyncio.sleep(random.expovariate(1))
            await asyncio.to_thread(connection.execute, "INSERT INTO orders VALUES (0, 1)")
            committed.append(time.perf_counter())
        delays = [(shown - at) * 1000 for seen in await viewers for shown, at in zip(seen, committed, strict=True)]
    percentiles = statistics.quantiles(delays, n=100)
    print(f"{COMMITS} commits, {count_drawings(server) - before} drawings; P50 {percentiles[49]:.0f} ms; {load()}")
    p95 = percentiles[94]
    print_limit(f"P95 from a commit to the picture: under {P95_LIMIT_MS} ms", f"{p95:.0f} ms", p95 < P95_LIMIT_MS)


if __name__ == "__main__":
    print(f"live: {ROWS} rows, {VIEWERS} viewers, about one commit a second; {load()}", flush=True)
    with Server() as started:
        asyncio.run(measure(started))
