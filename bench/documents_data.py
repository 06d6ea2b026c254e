"""Rows with one JSON column: nested documents of a shop's webhooks, and flat properties of product events."""

import sys
from pathlib import Path
from typing import Any

import made
import numpy as np  # type: ignore[import-not-found]
import pyarrow as pa  # type: ignore[import-not-found]

START = int(np.datetime64("2026-01-01", "us").astype(np.int64))
MICROSECONDS = 90 * 86400 * 1_000_000
KINDS = ["order.created", "order.paid", "order.shipped", "order.refunded", "cart.updated", "customer.updated"]
COUNTRIES = ["CN", "US", "DE", "JP", "BR", "IN", "FR", "GB", "SG", "KE", "AU", "MX"]
CITIES = made.words(made.CHINESE, 400, 3, 1)
WORDS = made.words(made.LATIN, 3000, 4, 2)
BROWSERS = ["Chrome", "Safari", "WeChat", "Firefox", "Edge", "Quark"]
PLANS = ["free", "starter", "team", "enterprise"]
FLAGS = ["new-checkout", "dark-mode", "beta-search", "ai-summary", "fast-sync", "long-trial"]


def build_schema(table: str) -> str:
    return f"CREATE TABLE {table} (id bigint NOT NULL, created_at timestamp NOT NULL, doc jsonb NOT NULL);\n"


def build_clickhouse_schema(table: str) -> str:
    return f"CREATE TABLE {table} (id Int64, created_at DateTime64(6, 'UTC'), doc JSON) ENGINE = MergeTree ORDER BY id"


def quote(*pieces: Any) -> Any:
    return made.joined('"', *pieces, '"')


def build_object(members: dict[str, Any], optional: Any = "") -> Any:
    """`optional` is more members, each after a comma, in the rows that have them."""
    pairs = [made.joined(f'"{key}":', value) for key, value in members.items()]
    return made.joined("{", made.joined(*pairs, separator=","), optional, "}")


def pick(rng: Any, vocabulary: list[str], count: int) -> Any:
    return made.take(vocabulary, made.skewed(rng.random(count), len(vocabulary)))


def generate_money(rng: Any, count: int) -> Any:
    return made.joined(made.number(rng.lognormal(3.5, 1.0, count)), ".", made.number(rng.integers(10, 100, count)))


def generate_webhooks(rng: Any, ids: Any) -> Any:
    count = len(ids)
    customers = made.skewed(rng.random(count), 200_000)

    def generate_item() -> Any:
        return build_object(
            {
                "sku": quote("sku-", made.number(made.skewed(rng.random(count), 5000))),
                "title": quote(pick(rng, WORDS, count), " ", pick(rng, WORDS, count)),
                "quantity": made.number(1 + made.skewed(rng.random(count), 5)),
            }
        )

    address = {"country": quote(pick(rng, COUNTRIES, count)), "city": quote(pick(rng, CITIES, count))}
    customer = {
        "id": made.number(customers),
        "email": quote(made.take(WORDS, customers % len(WORDS)), made.number(customers), "@example.com"),
        "address": build_object(address),
    }
    second_item = made.when(rng.random(count) < 0.4, made.joined(",", generate_item()))
    order = {
        "number": quote("A-", made.number(ids)),
        "total": generate_money(rng, count),
        "paid": made.when(rng.random(count) < 0.7, "true", "false"),
        "items": made.joined("[", generate_item(), second_item, "]"),
    }
    coupon = made.when(rng.random(count) < 0.1, made.joined(',"coupon":', quote(pick(rng, WORDS[:50], count))))
    members = {
        "kind": quote(pick(rng, KINDS, count)),
        "attempt": made.number(1 + made.skewed(rng.random(count), 4, 6.0)),
        "customer": build_object(customer),
        "order": build_object(order, coupon),
        "source": build_object(
            {"app": quote(pick(rng, WORDS[:20], count)), "version": quote("2.", made.number(ids % 7))}
        ),
    }
    return build_object(members)


def build_sessions(ids: Any) -> Any:
    return made.joined("s", made.number(made.positive(made.mix(ids // 12, 3))))


def generate_properties(rng: Any, ids: Any) -> Any:
    count = len(ids)
    flags = [made.when(rng.random(count) < 0.5 / (n + 1), f',"{flag}"') for n, flag in enumerate(FLAGS[1:])]
    members = {
        "browser": quote(pick(rng, BROWSERS, count)),
        "country": quote(pick(rng, COUNTRIES, count)),
        "plan": quote(pick(rng, PLANS, count)),
        "path": quote("/", pick(rng, WORDS[:30], count), "/", pick(rng, WORDS, count)),
        "session": quote(build_sessions(ids)),
        "duration_ms": made.number(rng.lognormal(6.0, 1.2, count)),
        "screen_width": made.number(320 * (1 + made.skewed(rng.random(count), 8))),
        "flags": made.joined(f'["{FLAGS[0]}"', *flags, "]"),
    }
    revenue = made.when(rng.random(count) < 0.2, made.joined(',"revenue":', generate_money(rng, count)))
    campaign = made.when(rng.random(count) < 0.3, made.joined(',"campaign":', quote(pick(rng, CITIES[:40], count))))
    return build_object(members, made.joined(revenue, campaign))


def generate_chunk(table: str, first: int, count: int, rows: int) -> pa.Table:
    rng, ids = np.random.default_rng([made.SEED, first]), np.arange(first, first + count)
    generate = {"webhooks": generate_webhooks, "properties": generate_properties}[table]
    times = pa.array(START + ids * (MICROSECONDS // rows)).cast(pa.timestamp("us"))
    return pa.table({"id": ids, "created_at": times, "doc": generate(rng, ids)})


if __name__ == "__main__":
    table_name = Path(sys.argv[1]).stem.rsplit("-", 1)[0]
    made.write_chunks(lambda first, count, rows: generate_chunk(table_name, first, count, rows))
