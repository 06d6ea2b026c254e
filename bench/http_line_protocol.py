"""Line protocol beside Debian's VictoriaMetrics: the same bodies from four clients.

Sightline responds after its commit is synced, VictoriaMetrics from memory. Each client's first body is not timed,
because it creates the table or registers the series.
"""

import os
import random
import re
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from urllib.parse import urlsplit

from common import CACHE, HERE, MEMORY_GIB, ROUNDS, SCALE, THREADS, Server, load

CLIENTS = 4
BODY_LINES = 5000
SERIES = 4000
# Tags, fields and lines.
SHAPES = {"narrow": (3, 1, 5_000_000), "wide": (10, 10, 1_000_000)}


def generate_bodies(tags: int, fields: int, count: int) -> list[list[bytes]]:
    """The bodies of each client. A client has its own hosts, which report every ten seconds."""
    generator, hosts = random.Random(1), SERIES // CLIENTS
    values = [",".join(f"f{n}={generator.uniform(0, 100):.2f}" for n in range(fields)) for _ in range(10_007)]
    steps = max(count // SERIES, 2 * BODY_LINES // hosts)
    start = int(time.time()) - 10 * steps
    clients = []
    for client in range(CLIENTS):
        prefixes = [
            f"cpu,host=host_{host}" + "".join(f",tag{n}=value-{host % (3 * n + 2)}" for n in range(1, tags))
            for host in range(client * hosts, (client + 1) * hosts)
        ]
        lines = [
            f"{prefix} {generator.choice(values)} {start + 10 * step}000000000\n"
            for step in range(steps)
            for prefix in prefixes
        ]
        clients.append(["".join(lines[at : at + BODY_LINES]).encode() for at in range(0, len(lines), BODY_LINES)])
    return clients


def send_bodies(address: str, clients: list[list[bytes]]) -> None:
    def send(bodies: list[bytes]) -> None:
        with closing(HTTPConnection(address)) as connection:
            for body in bodies:
                connection.request("POST", "/api/v2/write?org=sightline&bucket=public", body)
                response = connection.getresponse()
                answer = response.read()
                if response.status != 204:
                    raise SystemExit(f"bench: {address} responded {response.status} {answer!r}")

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(send, clients))


def time_writes(address: str, clients: list[list[bytes]]) -> float:
    send_bodies(address, [bodies[:1] for bodies in clients])
    start = time.perf_counter()
    send_bodies(address, [bodies[1:] for bodies in clients])
    return time.perf_counter() - start


def fetch(address: str, path: str) -> str:
    with closing(HTTPConnection(address)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()


@contextmanager
def start_victoria() -> Iterator[str]:
    """Yields its address."""
    program = subprocess.check_output([HERE.parent / "tools/debian_program.sh", "victoria-metrics"], text=True).strip()
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    data = CACHE / "victoria-data"
    shutil.rmtree(data, ignore_errors=True)
    options = [f"-httpListenAddr={address}", f"-storageDataPath={data}", f"-memory.allowedBytes={MEMORY_GIB << 30}"]
    environment = os.environ | {"GOMAXPROCS": str(THREADS)}
    with (
        (CACHE / "victoria.log").open("wb") as log,
        subprocess.Popen([program, *options], stderr=log, env=environment) as process,
    ):
        try:
            while process.poll() is None:
                try:
                    fetch(address, "/health")
                    break
                except ConnectionRefusedError:
                    time.sleep(0.1)
            else:
                raise SystemExit(f"bench: VictoriaMetrics did not start, see {log.name}")
            yield address
        finally:
            process.kill()
    shutil.rmtree(data)


def count_victoria_values(address: str) -> int:
    """Its page of metrics is cached for a second, so this is only for checking."""
    found = re.search(r"^vm_rows_added_to_storage_total (\d+)", fetch(address, "/metrics"), re.MULTILINE)
    return int(found[1]) if found else 0


def time_victoria(clients: list[list[bytes]], values: int) -> float:
    with start_victoria() as address:
        seconds, deadline = time_writes(address, clients), time.monotonic() + 30
        while (stored := count_victoria_values(address)) < values:
            if time.monotonic() > deadline:
                raise SystemExit(f"bench: VictoriaMetrics has {stored} of {values} values")
            time.sleep(0.2)
        return seconds


def time_sightline(clients: list[list[bytes]], lines: int) -> float:
    with Server("lines") as server, server.connect() as connection:
        seconds = time_writes(urlsplit(server.http).netloc, clients)
        if (stored := connection.execute("SELECT count(*) FROM cpu").fetchone()[0]) != lines:
            raise SystemExit(f"bench: Sightline has {stored} of {lines} lines")
        return seconds


def measure() -> None:
    for shape, (tags, fields, count) in SHAPES.items():
        clients = generate_bodies(tags, fields, int(count * SCALE))
        lines = sum(body.count(b"\n") for bodies in clients for body in bodies)
        rounds = [(time_sightline(clients, lines), time_victoria(clients, lines * fields)) for _ in range(ROUNDS)]
        ours, theirs = ((lines - CLIENTS * BODY_LINES) / min(seconds) for seconds in zip(*rounds, strict=True))
        print(
            f"line protocol, {shape} ({tags} tags, {fields} fields, {lines:,} lines): Sightline {ours:,.0f} lines/s, "
            f"VictoriaMetrics {theirs:,.0f} lines/s, ratio {ours / theirs:.2f} (goal 1.5), {load()}"
        )
