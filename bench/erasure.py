"""ERASE of one customer, beside DELETE and VACUUM FULL in PostgreSQL 15; and the CPU that idle tenants cost."""

import statistics
import time
from typing import Any, TypeAlias

from common import ROUNDS, SCALE, Server, choose_parts, load, seconds
from postgres import Postgres

CUSTOMERS = max(ROUNDS, int(100_000 * SCALE))
EVENTS_EACH = 100
TENANTS = int(2_000 * SCALE)
IDLE_SECONDS = 60
PURGE_SECONDS_MAX = 600
# A customer's events are spread over all parts, which is the worst case for the purge.
SETUP = f"""
    CREATE TABLE customers (id bigint PRIMARY KEY, email text);
    CREATE TABLE events (id bigint, customer_id bigint, page text);
    INSERT INTO customers SELECT n, 'c' || n || '@shop.example' FROM generate_series(0, {CUSTOMERS - 1}) n;
    INSERT INTO events SELECT n, n % {CUSTOMERS}, md5(n::text) FROM generate_series(1, {CUSTOMERS * EVENTS_EACH}) n;
    ALTER TABLE events ADD FOREIGN KEY (customer_id) REFERENCES customers ON DELETE CASCADE NOT VALID;
    VACUUM"""
CHECKSUM = "SELECT count(*), sum(id), (SELECT count(*) FROM customers) FROM events"
# A connection of psycopg, which the type checker does not have.
Session: TypeAlias = Any


def wait_for_purge(session: Session) -> None:
    deadline = time.monotonic() + PURGE_SECONDS_MAX
    while pending := session.execute("SELECT state, detail FROM sys.erasures WHERE state <> 'done'").fetchall():
        if time.monotonic() > deadline:
            raise SystemExit(f"bench: the erasure does not finish: {pending}")
        time.sleep(0.05)


def erase_customer(ours: Session, theirs: Session, key: int) -> tuple[float, float]:
    """Returns the ratios until the rows are invisible, and until they have left the tables' files."""
    erased = seconds(lambda: ours.execute(f"ERASE customers KEY ({key})"))
    purged = erased + seconds(lambda: wait_for_purge(ours))
    deleted = seconds(lambda: theirs.execute(f"DELETE FROM customers WHERE id = {key}"))
    rewritten = deleted + seconds(lambda: theirs.execute("VACUUM FULL customers, events"))
    print(f"ERASE {erased:.2f} s, done after {purged:.1f} s", end="; ")
    print(f"DELETE {deleted:.2f} s, rewritten after {rewritten:.1f} s; {load()}", flush=True)
    return erased / deleted, purged / rewritten


def measure_erasure() -> None:
    with Server() as server, Postgres(fsync="on") as peer, server.connect() as ours, peer.connect() as theirs:
        for statement in SETUP.split(";"):
            ours.execute(statement)
            theirs.execute(statement)
        theirs.execute("CHECKPOINT")
        rounds = [erase_customer(ours, theirs, key) for key in range(ROUNDS)]
        if ours.execute(CHECKSUM).fetchall() != theirs.execute(CHECKSUM).fetchall():
            raise SystemExit("bench: the remaining rows differ from PostgreSQL's")
    statement_ratio, purge_ratio = (statistics.median(ratios) for ratios in zip(*rounds, strict=True))
    print(f"ratios to PostgreSQL: the statement {statement_ratio:.2f}, with the purge {purge_ratio:.2f}")


def measure_idle_tenants() -> None:
    with Server("empty") as empty, Server() as full, full.connect() as session:
        for number in range(TENANTS):
            session.execute(f"CREATE TENANT t{number}")
        before = {server: server.cpu_seconds() for server in (full, empty)}
        time.sleep(IDLE_SECONDS)
        many, none = ((server.cpu_seconds() - start) / IDLE_SECONDS for server, start in before.items())
    print(f"idle: {many:.1%} of a core with {TENANTS} more tenants, {none:.1%} without; {load()}")


def main() -> None:
    for part in choose_parts({"erase": measure_erasure, "idle": measure_idle_tenants}):
        part()


if __name__ == "__main__":
    main()
