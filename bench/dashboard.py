"""Dashboards: small windows out of a table of events, asked for by many clients at once. Windows lie at another place each time,
and results are not kept.

One million events beside PostgreSQL 15 with an index on the time: pgbench asks both, in the simple protocol as Grafana does, and
with prepared statements. Then an hour out of 50 million beside DuckDB's own table, which is asked in process by threads. Sides
alternate; the median of the rounds' ratios counts. The million is also asked by a role that a row policy binds."""

import random
import re
import statistics
import subprocess
import threading
import time
from pathlib import Path

import engines
import events
import events_data
from common import CACHE, CLIENT_COUNTS, MEMORY_GIB, ROUNDS, SCALE, THREADS, WITHOUT, Server, load, pgbench
from engines import verdict
from made import generated
from postgres import Postgres

ROWS = int(1_000_000 * SCALE)
DAYS = 30
CLIENTS = CLIENT_COUNTS or (1, 16)
SECONDS = max(2, round(5 * min(SCALE, 1)))

CREATE = "CREATE TABLE events (event_time timestamp NOT NULL, user_id integer, product_id integer, event_type text, price float8, country text)"
FILL = f"""INSERT INTO events SELECT timestamp '2026-06-01' + i * interval '1 second' * ({DAYS * 86400}.0 / {ROWS}), i * 7919 % 1000, i * 104729 % 10000,
  (ARRAY['view','view','view','click','click','cart','purchase'])[1 + i * 31 % 7], i * 37 % 10000 / 100.0::float8, (ARRAY['CN','DE','US','FR','RU','BR'])[1 + i * 17 % 6]
  FROM generate_series(0, {ROWS - 1}::bigint) AS g(i)"""
# What is asked for, and how many minutes of the data. `:from` is a minute.
WINDOWS = {
    "hour by minute": (60, "SELECT date_trunc('minute', event_time) AS minute, count(*), avg(price) FROM events WHERE {window} GROUP BY 1 ORDER BY 1"),
    "day by type": (1440, "SELECT event_type, count(*), sum(price), max(user_id) FROM events WHERE {window} GROUP BY event_type ORDER BY event_type"),
}
# Row policies, by the rows that they leave.
POLICIES = {
    "a sixth of the rows": "country = current_setting('app.country')",
    "all rows": "product_id <> current_setting('app.hidden')::integer",
}
START = "timestamp '2026-06-01 00:00:00'"


def question(sql, minutes, at):
    """The query for the window that begins at a minute."""
    window = f"event_time >= {START} + {at} * interval '1 minute' AND event_time < {START} + ({at} + {minutes}) * interval '1 minute'"
    return sql.format(window=window)


def fill(postgres, ours):
    """The same rows in both: PostgreSQL computes them, ours takes them by COPY."""
    with postgres.connect() as there, ours.connect() as here:
        there.execute(CREATE)
        here.execute(CREATE)
        there.execute(FILL)
        there.execute("CREATE INDEX ON events (event_time)")
        there.execute("VACUUM ANALYZE events")
        with there.cursor().copy("COPY events TO STDOUT") as source, here.cursor().copy("COPY events FROM STDIN") as target:
            for piece in source:
                target.write(piece)
    ours.flushed()


def compare(postgres, ours):
    """Both answer the same, but for the last digits of sums of floats."""
    with postgres.connect() as there, ours.connect() as here:
        for name, (minutes, sql) in WINDOWS.items():
            for at in range(0, DAYS * 1440 - minutes, 7001):
                asked = question(sql, minutes, at)
                theirs, mine = (
                    [[round(v, 6) if isinstance(v, float) else v for v in row] for row in side.execute(asked).fetchall()] for side in (there, here)
                )
                assert theirs == mine and theirs, (name, at, theirs[:3], mine[:3])


def rate(server, script, clients, mode, user="sightline", seconds=SECONDS):
    """Queries a second."""
    command = [pgbench(), "-n", "-M", mode, "-f", str(script), "-c", str(clients), "-j", str(min(clients, 2)), "-T", str(seconds)]
    command += ["-h", server.host, "-p", str(server.port), "-U", user, "sightline"]
    said = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    return float(re.search(r"tps = ([\d.]+)", said)[1])


def under_policy(ours: Server) -> dict[str, float]:
    """For each query, mode and policy, the share of its rate that remains for a role which the policy binds."""
    ratios = {}
    with ours.connect() as connection:
        connection.execute("CREATE ROLE bound LOGIN; CREATE ROLE exempt LOGIN BYPASSRLS; GRANT SELECT ON events TO PUBLIC")
        connection.execute("ALTER ROLE bound SET app.country = 'DE'; ALTER ROLE bound SET app.hidden = '-1'")
        connection.execute("ALTER TABLE events ENABLE ROW LEVEL SECURITY; CREATE POLICY visible ON events USING (false)")
        for policy, condition in POLICIES.items():
            connection.execute(f"ALTER POLICY visible ON events USING ({condition})")
            for name, (minutes, sql) in WINDOWS.items():
                script = write_script(sql, minutes)
                for mode in ("simple", "prepared"):
                    rounds = [[rate(ours, script, CLIENTS[-1], mode, user) for user in ("exempt", "bound")] for _ in range(ROUNDS)]
                    exempt, bound = (statistics.median(side) for side in zip(*rounds))
                    case = f"{name}, {mode}, policy for {policy}"
                    ratios[case] = statistics.median(bound / exempt for exempt, bound in rounds)
                    print(f"{case}: {bound:.0f} /s, without it {exempt:.0f} /s, ratio {ratios[case]:.2f}; {load()}", flush=True)
    return ratios


def write_script(sql: str, minutes: int) -> Path:
    """A pgbench script that asks for a random window."""
    script = CACHE / "dashboard.sql"
    script.write_text(f"\\set from random(0, {DAYS * 1440 - minutes - 1})\n{question(sql, minutes, ':from')};\n")
    return script


def duckdb_rate(connection, ask):
    """Queries a second of DuckDB, in this process, by so many threads."""
    counts = [0] * CLIENTS[-1]
    end = time.monotonic() + SECONDS

    def client(number):
        cursor, chance = connection.cursor(), random.Random(number)
        while time.monotonic() < end:
            cursor.execute(ask(chance.randrange(DAYS * 1440 - 60))).fetchall()
            counts[number] += 1

    threads = [threading.Thread(target=client, args=(number,)) for number in range(len(counts))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return sum(counts) / SECONDS


def beside_duckdb():
    """One hour out of many events: the ratio to DuckDB's rate."""
    import duckdb

    generated(events.FILE, "events_data.py")
    ours = engines.Sightline(FLUSH_BYTES="64MiB")
    try:
        ours.execute(events_data.CREATE)
        ours.load_parquet("events", events.FILE)
        ours.server.flushed()
        peer = duckdb.connect(config={"threads": THREADS, "memory_limit": f"{MEMORY_GIB}GB"})
        peer.execute(f"CREATE TABLE events AS SELECT * FROM '{events.FILE}'")
        sql = "SELECT event_type, count(*), sum(quantity), max(price) FROM events WHERE {window} GROUP BY event_type ORDER BY event_type"
        for at in range(0, DAYS * 1440 - 60, 9001):
            asked = question(sql, 60, at)
            assert ours.rows(asked) == peer.execute(asked).fetchall(), at
        script = CACHE / "dashboard.sql"
        script.write_text(f"\\set from random(0, {DAYS * 1440 - 61})\n{question(sql, 60, ':from')};\n")
        ask = lambda at: question(sql, 60, at)
        rounds = [(duckdb_rate(peer, ask), rate(ours.server, script, CLIENTS[-1], "prepared")) for _ in range(ROUNDS)]
    finally:
        ours.stop()
    theirs, mine = (statistics.median(side) for side in zip(*rounds))
    print(f"an hour of {events.ROWS} rows, {CLIENTS[-1]} clients: sightline {mine:.0f} /s, duckdb in process {theirs:.0f} /s; {load()}", flush=True)
    return statistics.median(mine / theirs for theirs, mine in rounds)


def main():
    print(f"dashboard: {ROWS} rows; {load()}", flush=True)
    ratios = {}
    with Postgres() as postgres, Server(FLUSH_BYTES="4KiB") as ours:
        fill(postgres, ours)
        compare(postgres, ours)
        for name, (minutes, sql) in WINDOWS.items():
            script = write_script(sql, minutes)
            for clients in CLIENTS:
                for mode in ("simple", "prepared"):
                    rounds = [(rate(postgres, script, clients, mode), rate(ours, script, clients, mode)) for _ in range(ROUNDS)]
                    ratio = statistics.median(mine / theirs for theirs, mine in rounds)
                    theirs, mine = (statistics.median(side) for side in zip(*rounds))
                    ratios[name, clients, mode] = ratio
                    rows = ROWS * minutes // (DAYS * 1440)
                    print(f"{name:14} ({rows} rows) {clients:2} clients {mode:8} sightline {mine:7.0f} /s, postgresql {theirs:7.0f} /s, ratio {ratio:.2f}; {load()}", flush=True)
        protected = {} if "policy" in WITHOUT else under_policy(ours)
    for case, ratio in protected.items():
        verdict(f"of the rate without a policy, {case}", ratio, 0.85, at_least=True)
    for (name, clients, mode), ratio in ratios.items():
        if clients > 1:
            verdict(f"of PostgreSQL's rate to ours, {name}, {mode} at {clients} clients", 1 / ratio, 1.0)
    if "duckdb" not in WITHOUT:
        verdict("hour of many events at 16 clients, to DuckDB in process", beside_duckdb(), 1.0, at_least=True)


if __name__ == "__main__":
    main()
