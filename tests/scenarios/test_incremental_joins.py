"""Incremental views with joins, and views over them, equal their queries after changes to any of their tables."""

import os
import random

from harness import SOAK, ServerTest

SEED = os.environ.get("SIGHTLINE_TEST_SEED", "0") if SOAK else "0"
TOTALS = "count(*) AS orders, sum(amount) AS amount"
DAY = "date_trunc('day', at) AS day"
VIEWS = {
    "daily": f"SELECT {DAY}, region, {TOTALS} FROM orders JOIN stores USING (store) GROUP BY 1, 2",
    "with_unknown": (
        f"SELECT s.region, {TOTALS}, max(s.size) FROM orders o LEFT JOIN stores s ON s.store = o.store GROUP BY 1"
    ),
    "by_store": (
        "SELECT s.store, count(o.id) AS orders, avg(amount), count(DISTINCT at::date) AS days "
        "FROM stores s LEFT JOIN orders o ON o.store = s.store AND amount > 2 GROUP BY 1"
    ),
    "snowflake": (
        f"SELECT at::date, manager, {TOTALS} FROM orders LEFT JOIN stores s USING (store) "
        "LEFT JOIN regions r ON r.name = s.region AND r.size = s.size GROUP BY ALL HAVING count(*) > 1"
    ),
    "listed": f"SELECT {TOTALS} FROM regions, stores, orders WHERE name = region AND orders.store = stores.store",
    "enriched": "SELECT amount, region FROM orders JOIN stores USING (store)",
    "padded": "SELECT id, manager FROM orders LEFT JOIN stores USING (store) LEFT JOIN regions ON name = region",
    "orphans": "SELECT DISTINCT o.store FROM orders o LEFT JOIN stores s USING (store) WHERE s.store IS NULL",
    "banded": f"SELECT s.size, {TOTALS} FROM orders JOIN stores s ON amount BETWEEN s.size AND s.size + 1 GROUP BY 1",
    "recent": (
        f"SELECT region, {TOTALS} FROM orders LEFT JOIN stores USING (store) "
        "WHERE at > now() - interval '2 seconds' GROUP BY 1"
    ),
    "monthly": "SELECT date_trunc('month', day) AS month, sum(orders) AS orders FROM daily GROUP BY 1",
    "managed": "SELECT manager, sum(amount) AS amount FROM daily JOIN regions ON name = region GROUP BY 1",
}
TABLES = """CREATE TABLE orders (id int, store int, at timestamptz, amount numeric(8, 2));
CREATE TABLE stores (store bigint PRIMARY KEY, region text, size int);
CREATE TABLE regions (name text, size int, manager text)"""


class Joins(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run(TABLES)
        self.random, self.orders = random.Random(SEED), 0

    def refresh(self, name):
        """Returns whether the refresh was incremental."""
        query = self.views[name]
        # One transaction gives the refresh and the query the same now().
        self.db.run(f"BEGIN; REFRESH MATERIALIZED VIEW {name}")
        stored, wanted = self.db.rows(f"TABLE {name}"), self.db.rows(query)
        self.db.run("COMMIT")
        self.assertCountEqual(stored, wanted, f"{name}, seed {SEED}")
        return self.db.run(f"SELECT last_refresh_mode FROM sys.matviews_refresh WHERE name = '{name}'") == "incremental"

    def create_views(self, views):
        self.views = views
        for name, query in views.items():
            self.db.run(f"CREATE MATERIALIZED VIEW {name} REFRESH INCREMENTAL AS {query}")

    def make_change(self, table):
        pick = self.random.choice
        store, region, size = pick(range(12)), pick(["'东'", "'west'", "'north'", "NULL"]), pick(range(3))
        if table == "stores":
            upsert = "ON CONFLICT (store) DO UPDATE SET region = excluded.region, size = excluded.size"
            insert = f"INSERT INTO stores VALUES ({store}, {region}, {size}) {upsert}"
            return pick([insert, insert, f"DELETE FROM stores WHERE store = {store}"])
        if table == "regions":
            insert = f"INSERT INTO regions VALUES ({region}, {size}, 'manager {store % 4}')"
            return pick([insert, insert, f"DELETE FROM regions WHERE name = {region} AND size = {size}"])
        self.orders += 1
        at = pick(["NULL", "now()", "now()", *(f"now() - interval '{days} days'" for days in (1, 3, 9, 40))])
        insert = f"INSERT INTO orders VALUES ({self.orders}, nullif({store}, 0), {at}, {pick(range(6))})"
        chosen = f"WHERE id = {pick(range(self.orders))}"
        if table == "new orders":
            return insert
        return pick([insert, f"DELETE FROM orders {chosen}", f"UPDATE orders SET store = {store}, at = {at} {chosen}"])

    def test_views_equal_their_queries(self):
        self.db.run("SET TimeZone = 'Asia/Shanghai'")
        self.db.run(
            "; ".join(self.make_change(table) for table in ["new orders"] * 3 + ["stores", "regions"] for _ in range(9))
        )
        self.create_views(VIEWS)
        rounds, incremental = 150 if SOAK else 8, 0
        for number in range(rounds):
            tables = self.random.sample(["new orders", "orders", "stores", "regions"], number % 4 + 1)
            self.db.run("; ".join(self.make_change(self.random.choice(tables)) for _ in range(10)))
            if number % 8 == 3:
                self.db.run("OPTIMIZE TABLE orders")
                self.db.run("OPTIMIZE TABLE stores")
            incremental += sum(map(self.refresh, VIEWS))
        # A refresh is a full one if compaction has removed the deleted rows.
        self.assertGreater(incremental, 0.75 * rounds * len(VIEWS))

    def test_rows_that_never_met_raise_no_error(self):
        self.db.run(
            "INSERT INTO stores VALUES (1, 'west', 2); INSERT INTO orders VALUES (1, 1, NULL, 4), (2, 1, NULL, 6)"
        )
        self.create_views({"shares": "SELECT id, amount / size AS share FROM orders JOIN stores USING (store)"})
        self.db.run("DELETE FROM orders; UPDATE stores SET size = 0")
        self.assertFalse(self.refresh("shares"))
        self.db.run("INSERT INTO orders VALUES (3, 1, NULL, 1)")
        self.assertRegex(self.db.error("REFRESH MATERIALIZED VIEW shares"), "^22012")

    def test_changes_that_need_a_full_refresh(self):
        self.db.run(
            """INSERT INTO stores SELECT n, 'west', 1 FROM generate_series(1, 20) n;
            INSERT INTO orders SELECT n, CASE WHEN n < 11000 THEN 1 ELSE n % 20 END, now(), 1
            FROM generate_series(1, 12000) n"""
        )
        self.create_views(
            {
                "enriched": VIEWS["enriched"],
                "keyless": "SELECT size, count(*) FROM orders LEFT JOIN stores ON amount < size GROUP BY 1",
            }
        )
        for change, modes in [
            ("INSERT INTO orders VALUES (0, 2, now(), 0)", [True, True]),
            ("UPDATE stores SET region = 'north' WHERE store = 2", [True, False]),
            # One store has most of the orders.
            ("UPDATE stores SET region = 'north' WHERE store = 1", [False, False]),
            ("UPDATE stores SET size = 2 WHERE store > 10", [False, False]),
        ]:
            self.db.run(change)
            self.assertEqual(list(map(self.refresh, self.views)), modes, change)

    def test_queries_that_are_refused(self):
        for joined in [
            "orders RIGHT JOIN stores USING (store)",
            "orders FULL JOIN stores USING (store)",
            "orders a JOIN orders b USING (store)",
            "stores LEFT JOIN orders ON orders.store = stores.store AND at > now()",
        ]:
            create = f"CREATE MATERIALIZED VIEW v REFRESH INCREMENTAL AS SELECT count(*) FROM {joined}"
            self.assertRegex(self.db.error(create), "^0A000 .* cannot be refreshed incrementally")
