"""An endpoint at 1,000 requests a second, with an API key: an hour by minute out of a million events.

The loop is open: a request is sent when it is due, on a new connection if all are busy, and its latency counts from
that time. So a server that falls behind cannot hide it. Each request is for a random hour, and the result cache is off.
"""

import asyncio
import json
import random
import re
import statistics
import time
from collections import Counter
from datetime import datetime, timedelta
from urllib.parse import urlsplit

import dashboard
from cluster import print_limit
from common import SCALE, Server, load, peak_rss_mib

RATE = max(20, int(1000 * min(SCALE, 1)))
SECONDS = max(3, round(60 * min(SCALE, 1)))
WARM_UP_SECONDS = 3
P95_LIMIT_MS = 200
# Each request in flight has a session. Later ones wait for a connection, and that time counts.
CONNECTIONS_MAX = 200
MINUTES, QUERY = dashboard.WINDOWS["hour by minute"]
START = datetime.fromisoformat(dashboard.START.split("'")[1])
SAMPLES = 20

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Client:
    """Calls the endpoint over a pool of HTTP/1.1 connections."""

    def __init__(self, address: str, key: str) -> None:
        self.address, self.key = urlsplit(address), key
        self.idle: list[Connection] = []
        self.slots = asyncio.Semaphore(CONNECTIONS_MAX)

    async def call(self, minute: int) -> tuple[int, bytes]:
        """Returns the status and the body."""
        async with self.slots:
            host, port = self.address.hostname, self.address.port
            reader, writer = self.idle.pop() if self.idle else await asyncio.open_connection(host, port)
            start, end = ((START + timedelta(minutes=at)).isoformat() for at in (minute, minute + MINUTES))
            writer.write(
                f"GET /api/v1/tenants/sightline/endpoints/hour?p_from={start}&p_to={end} HTTP/1.1\r\n"
                f"Host: {self.address.netloc}\r\nAuthorization: Bearer {self.key}\r\n\r\n".encode()
            )
            head = await reader.readuntil(b"\r\n\r\n")
            length = re.search(rb"(?i)content-length: (\d+)", head)
            if not length:
                raise SystemExit(f"bench: a response has no length: {head!r}")
            body = await reader.readexactly(int(length[1]))
            self.idle.append((reader, writer))
            return int(head.split()[1]), body

    def close(self) -> None:
        for _, writer in self.idle:
            writer.close()


def choose_minute() -> int:
    return random.randrange(dashboard.DAYS * 1440 - MINUTES)


def create_endpoint(server: Server) -> str:
    """Returns a key that may call it."""
    with server.connect() as connection:
        connection.execute(dashboard.CREATE)
        connection.execute(dashboard.FILL)
        query = QUERY.format(window="event_time >= p_from AND event_time < p_to")
        connection.execute(f"CREATE ENDPOINT hour (p_from timestamp, p_to timestamp) AS {query}")
        connection.execute("CREATE ROLE app; GRANT SELECT ON ENDPOINT hour TO app")
        return str(connection.execute("CREATE API KEY bench FOR ROLE app WITH (scope = 'endpoints')").fetchone()[1])


async def compare_answers(server: Server, client: Client) -> None:
    with server.connect() as connection:
        for minute in (choose_minute() for _ in range(SAMPLES)):
            rows = connection.execute(dashboard.question(QUERY, MINUTES, minute)).fetchall()
            expected = [(at.isoformat(), count, round(price, 6)) for at, count, price in rows]
            _, body = await client.call(minute)
            found = [(row["minute"], row["count"], round(row["avg"], 6)) for row in json.loads(body).get("data", [])]
            if found != expected or not found:
                raise SystemExit(f"bench: minute {minute}: the endpoint returns {body!r}, and SQL {expected}")


async def send_requests(client: Client, seconds: int) -> list[tuple[int, float]]:
    """Returns the status and the milliseconds of each."""

    async def time_call(due: float) -> tuple[int, float]:
        status, _ = await client.call(choose_minute())
        return status, (time.perf_counter() - due) * 1000

    due, calls = time.perf_counter(), []
    for _ in range(RATE * seconds):
        due += random.expovariate(RATE)
        await asyncio.sleep(max(0, due - time.perf_counter()))
        calls.append(asyncio.create_task(time_call(due)))
    return await asyncio.gather(*calls)


async def run_load(server: Server, key: str) -> None:
    client = Client(server.http, key)
    await compare_answers(server, client)
    await send_requests(client, WARM_UP_SECONDS)
    cpu_before, started = server.cpu_seconds(), time.perf_counter()
    results = await send_requests(client, SECONDS)
    elapsed, cpu_ms = time.perf_counter() - started, (server.cpu_seconds() - cpu_before) * 1000 / len(results)
    client.close()
    statuses = Counter(status for status, _ in results)
    percentiles = statistics.quantiles([latency for _, latency in results], n=100)
    p50, p95, p99 = (percentiles[n - 1] for n in (50, 95, 99))
    print(
        f"{len(results) / elapsed:.0f} requests a second on {len(client.idle)} connections; statuses {dict(statuses)}"
    )
    print(f"P50 {p50:.1f} ms, P95 {p95:.1f} ms, P99 {p99:.1f} ms; {cpu_ms:.2f} ms of server CPU a request")
    print(f"peak RSS {peak_rss_mib(server.process.pid)} MiB; {load()}")
    is_met = p95 < P95_LIMIT_MS and set(statuses) == {200}
    print_limit(f"P95 at {RATE} requests a second, without errors: under {P95_LIMIT_MS} ms", f"{p95:.1f} ms", is_met)


def measure() -> None:
    print(f"endpoint: {dashboard.ROWS} rows, {RATE} requests a second for {SECONDS} s; {load()}", flush=True)
    with Server(MAX_CONNECTIONS=str(2 * CONNECTIONS_MAX)) as server:
        asyncio.run(run_load(server, create_endpoint(server)))
