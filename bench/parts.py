"""Statements on a table of 100,000 parts, beside the same statements on a table of 100; and the time of a restart.

Each partition has one part of two rows, so the time is that of finding parts and of changing their list."""

import statistics
import time
from typing import Any

from common import ROUNDS, SCALE, Server, load, peak_rss_mib
from engines import verdict

FEW_PARTS, MANY_PARTS = 100, max(200, int(100_000 * SCALE))
BATCH_PARTS = 1000
LIMIT = 2
# No text is sent twice, so that no plan is reused. `i` is below 100.
STATEMENTS = {
    "a row by its key": "SELECT * FROM {table} WHERE id = {i}",
    "a range of time": "SELECT sum(v) FROM {table} WHERE at < timestamptz '2020-01-01' + interval '{i} min'",
    "a partition": "SELECT note, count(*) FROM {table} WHERE slot = {i} GROUP BY 1",
    "the first rows": "SELECT * FROM {table} LIMIT {i}",
    "the latest rows": "SELECT * FROM {table} ORDER BY at DESC LIMIT {i}",
    "the greatest value": "SELECT max(at), {i} FROM {table}",
    "an INSERT": "INSERT INTO {table} (slot, id) VALUES (0, -{i})",
    "an UPDATE": "UPDATE {table} SET v = v + 1 WHERE id = {i}",
}
# These look at the entry of every part.
WHOLE_STATEMENTS = {
    "a count": "SELECT count(*) + {i} FROM {table}",
    "the latest rows that match": "SELECT * FROM {table} WHERE note LIKE '%7%' ORDER BY at DESC LIMIT {i}",
}


def create_table(connection: Any, table: str, parts: int) -> None:
    connection.execute(f"""CREATE TABLE {table} (slot int, id bigint PRIMARY KEY, at timestamptz, v float8, note text)
        PARTITION BY (slot)""")
    for first in range(0, parts, BATCH_PARTS):
        last = min(parts, first + BATCH_PARTS)
        connection.execute(f"""INSERT INTO {table}
            SELECT n / 2, n, timestamptz '2020-01-01' + n * interval '1 min', n / 3.0, 'note ' || n % 97
            FROM generate_series({2 * first}, {2 * last - 1}) AS g(n)""")
        connection.execute(f"OPTIMIZE TABLE {table}")


def measure_ratio(connection: Any, name: str, sql: str) -> float:
    times: dict[str, list[float]] = {"few": [], "many": []}
    for number in range(1, min(100, 1 + 3 * ROUNDS)):
        for table, taken in times.items():
            start = time.perf_counter()
            connection.execute(sql.format(table=table, i=number))
            taken.append(time.perf_counter() - start)
    few, many = (statistics.median(taken) for taken in times.values())
    print(f"{name}: {FEW_PARTS} parts {few * 1000:.1f} ms, {MANY_PARTS} parts {many * 1000:.1f} ms; {load()}")
    return many / few


def main() -> None:
    with Server() as server:
        with server.connect() as connection:
            create_table(connection, "few", FEW_PARTS)
            create_table(connection, "many", MANY_PARTS)
        server.halt()
        start = time.perf_counter()
        server.start({})
        print(f"restart: {time.perf_counter() - start:.1f} s, {peak_rss_mib(server.process.pid):.0f} MiB")
        with server.connect() as connection:
            for name, sql in STATEMENTS.items():
                verdict(f"of {name} to a small table", measure_ratio(connection, name, sql), LIMIT)
            for name, sql in WHOLE_STATEMENTS.items():
                measure_ratio(connection, name, sql)


if __name__ == "__main__":
    main()
