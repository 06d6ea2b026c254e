"""The preview of segment rules over a million customers and ten million events."""

import json
from functools import partial
from typing import Any

from cluster import print_limit
from common import SCALE, THREADS, Server, best, load, peak_rss_mib

CUSTOMERS, EVENTS = int(1_000_000 * SCALE), int(10_000_000 * SCALE)
LIMIT_SECONDS = 1.0
# Events span 180 days, and a tenth of them is a purchase. Both tables are then compacted.
SETUP = [
    "CREATE TABLE customers (id bigint PRIMARY KEY, name text, city text, age int)",
    """CREATE TABLE events (customer_id bigint REFERENCES customers, at timestamptz, kind text, amount numeric(10, 2))
       PARTITION BY (month(at))""",
    f"""INSERT INTO customers SELECT i, 'c' || i,
        (ARRAY['北京', '上海', '广州', '深圳', '杭州'])[1 + i * 7 % 5], 18 + i * 31 % 53
        FROM generate_series(1::bigint, {CUSTOMERS}) AS g(i)""",
    f"""INSERT INTO events SELECT 1 + floor(random() * {CUSTOMERS}),
        now() - interval '180 days' * (1 - i / {EVENTS}::float8),
        CASE WHEN i % 10 = 0 THEN 'buy' WHEN i % 10 < 3 THEN 'cart' ELSE 'view' END, i * 7919 % 100000 / 100.0
        FROM generate_series(1::bigint, {EVENTS}) AS g(i)""",
    "CREATE SEGMENT staff ON customers WHERE id % 100 = 0",
    "OPTIMIZE TABLE customers",
    "OPTIMIZE TABLE events",
]
VIEW, CART, BUY = ({"column": "kind", "op": "=", "value": kind} for kind in ("view", "cart", "buy"))
CITY = {"column": "city", "op": "in", "value": ["北京", "上海"]}
SPENT = {
    "did": "events",
    "where": BUY,
    "within": "90 days",
    "measure": "sum",
    "of": "amount",
    "op": ">=",
    "value": 1000,
}
IDLE = {"not": {"did": "events", "where": VIEW, "within": "14 days"}}
RULES: dict[str, Any] = {
    "two attributes": {"all": [CITY, {"column": "age", "op": "between", "value": [25, 40]}]},
    "city, spending, no view, not staff": {"all": [CITY, SPENT, IDLE, {"not": {"segment": "staff"}}]},
    "a count of all events": {"did": "events", "op": ">=", "value": 12},
    "a sequence in 30 days": {"did": "events", "within": "30 days", "sequence": [VIEW, CART, BUY], "window": "7 days"},
}


def main() -> None:
    print(f"rules: {CUSTOMERS:,} customers, {EVENTS:,} events, {THREADS} threads; {load()}", flush=True)
    with Server() as server, server.connect() as db:
        for statement in SETUP:
            db.execute(statement)
        times = []
        for name, rule in RULES.items():
            text = json.dumps(rule)
            preview = partial(db.execute, "SELECT segment_preview('customers', %s) -> 'members'", [text])
            query = db.execute("SELECT segment_query('customers', %s)", [text]).fetchone()[0]
            # One transaction, so that both have the same now().
            with db.transaction():
                members, expected = (
                    preview().fetchone()[0],
                    db.execute(f"SELECT count(*) FROM ({query}) q").fetchone()[0],
                )
            if members != expected:
                raise SystemExit(f"bench: {name}: the preview counts {members}, and the query {expected}")
            times.append(best(preview))
            print(f"{name}: {members:,} members in {times[-1]:.2f} s", flush=True)
        suggest = partial(db.execute, "SELECT segment_values('events', 'kind')")
        print(f"suggested values: {best(suggest):.2f} s; peak RSS {peak_rss_mib(server.process.pid)} MiB; {load()}")
        print_limit(f"slowest preview: at most {LIMIT_SECONDS:g} s", f"{max(times):.2f} s", max(times) <= LIMIT_SECONDS)


if __name__ == "__main__":
    main()
