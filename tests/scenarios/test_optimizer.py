"""The optimizer's rules apply where they should, and generated joins return the same rows with and without them."""

import random
import re
import unittest

from harness import SOAK, ServerTest

TABLES = {
    "sales": "SELECT i AS id, i % 200 AS item, 1000 + i / 50 AS day, i % 7 AS amount FROM generate_series(0, 19999) i",
    "items": "SELECT i AS item_id, 'kind ' || i % 4 AS kind, 'name ' || i AS name FROM generate_series(0, 199) i",
    "days": "SELECT i AS day_id, i / 100 AS season FROM generate_series(0, 4999) i",
}


class Plans(ServerTest):
    def setUp(self):
        super().setUp()
        for table, query in TABLES.items():
            self.db.run(f"CREATE TABLE {table} AS {query}")

    def explain(self, query):
        return self.db.run(f"EXPLAIN {query}").split("Logical plan:")[0]

    def list_join_keys(self, query):
        """The build and probe key of each hash join, from the last to run to the first."""
        return re.findall(r"HashJoinExec.*?on=\[\((\w+)@\d+, (\w+)@", self.explain(query))

    def count_rows(self, query, operator):
        """The rows that the first operator of this name returned, which must be fewer than 1,000."""
        return int(re.search(rf"{operator}.*?output_rows=(\d+),", self.db.run(f"EXPLAIN ANALYZE {query}")).group(1))

    def test_the_selective_join_runs_first(self):
        query = "SELECT id, kind, season FROM sales JOIN days ON day = day_id JOIN items ON item = item_id WHERE "
        for _ in ("hot rows", "parts"):
            self.assertEqual(self.list_join_keys(query + "name LIKE '%e 17'")[-1], ("item_id", "item"))
            self.assertEqual(self.list_join_keys(query + "day_id % 400 = 1")[-1], ("day_id", "day"))
            for table in TABLES:
                self.db.run(f"ALTER TABLE {table} ADD COLUMN IF NOT EXISTS {table}_extra int DEFAULT 1")
                self.db.run(f"OPTIMIZE TABLE {table}")

    def test_estimates_use_the_range_that_both_sides_cover(self):
        # The filter passes 2% of the days, and a quarter of the sales.
        joined = "SELECT id FROM sales JOIN days ON day = day_id WHERE season = 11"
        plan = self.db.run(f"EXPLAIN SELECT 1 FROM ({joined}) s, items")
        rows = max(int(n) for n in re.findall(r"SizeHint: rows=(\d+)", plan) if int(n) != 20000)
        self.assertAlmostEqual(rows, 5000, delta=1000)

    def test_an_outer_join_below_a_key_is_an_inner_join(self):
        query = "SELECT id FROM sales LEFT JOIN items ON item = item_id JOIN days ON item_id = day_id"
        self.assertEqual(re.findall(r"join_type=(\w+)", self.explain(query)), ["Inner", "Inner"])

    def test_ranges_of_one_dimension_are_not_independent(self):
        # One day of a season matches the 100 days of that season, and each of those has 50 sales.
        joined = "SELECT id FROM days a JOIN days b USING (season) JOIN sales ON day = b.day_id WHERE a.day_id = 1150"
        plan = self.db.run(f"EXPLAIN SELECT 1 FROM ({joined}) s, items")
        self.assertGreater(int(re.search(r"SizeHint: rows=(\d+)\s+SubqueryAlias: s\n", plan).group(1)), 2000)

    def test_a_cached_with_query_reads_current_rows(self):
        self.db.run("""PREPARE p AS WITH d AS (SELECT day, count(*) AS n FROM sales GROUP BY 1)
            SELECT a.n + b.n FROM d a, d b WHERE a.day = 1001 AND b.day = 1002""")
        for added in range(4):
            self.assertEqual(self.db.run("EXECUTE p"), str(100 + added))
            self.db.run("INSERT INTO sales (day) VALUES (1002)")

    def test_a_cached_plan_follows_the_data(self):
        self.db.run("CREATE TABLE wanted (wanted_id int)")
        self.db.run("INSERT INTO wanted VALUES (1)")
        self.db.run("PREPARE p AS SELECT amount FROM sales JOIN wanted ON id = wanted_id")
        for _ in range(3):
            self.db.run("EXECUTE p")
        self.assertEqual(self.list_join_keys("EXECUTE p"), [("wanted_id", "id")])
        self.db.run("INSERT INTO wanted SELECT generate_series(2, 60000)")
        self.assertEqual(self.list_join_keys("EXECUTE p"), [("id", "wanted_id")])

    def test_small_tables_are_joined_as_written(self):
        self.assertNotIn("SizeHint", self.db.run("EXPLAIN SELECT 1 FROM items JOIN days ON item_id = day_id"))

    def test_rows_are_aggregated_before_a_join(self):
        query = "SELECT kind, sum(amount), count(*) FROM sales JOIN items ON item = item_id GROUP BY 1"
        self.assertEqual(self.count_rows(query, "HashJoinExec"), 200)

    def test_arithmetic_that_cannot_overflow_is_aggregated_before_a_join(self):
        self.db.run("ALTER TABLE sales ALTER amount TYPE numeric(9, 2), ALTER day TYPE numeric(9, 2)")
        query = (
            "SELECT kind, sum(day - amount), sum((day + amount) / 2) FROM sales JOIN items ON item = item_id GROUP BY 1"
        )
        self.assertEqual(self.count_rows(query, "HashJoinExec"), 200)

    def test_an_equality_in_each_branch_is_a_key(self):
        either = "(item = item_id AND amount = 1) OR (item = item_id AND day = 1001)"
        self.assertTrue(self.list_join_keys(f"SELECT id FROM sales, items WHERE {either}"))
        self.assertTrue(self.list_join_keys(f"SELECT (SELECT count(*) FROM sales WHERE {either}) FROM items"))

    def test_a_with_query_gets_the_filters_and_columns_of_its_readers(self):
        query = """WITH d AS (SELECT day, item, sum(amount) AS total, max(id) AS unread FROM sales GROUP BY 1, 2)
            SELECT a.total, b.total FROM d a JOIN d b USING (item) WHERE a.day = 1001 AND b.day = 1005"""
        self.assertEqual(self.count_rows(query, r"WITH query 1:\s*"), 100)
        self.assertNotIn("max(", self.explain(query))

    def test_an_expanding_with_query_is_inlined(self):
        query = """WITH pairs AS (SELECT a.id, b.amount FROM sales a JOIN sales b USING (item))
            SELECT * FROM pairs WHERE id IN (SELECT item_id FROM items) UNION ALL SELECT * FROM pairs"""
        self.assertNotIn("SharedScan", self.explain(query))

    def test_only_the_last_rows_are_sorted(self):
        number = "row_number() OVER (PARTITION BY item ORDER BY id DESC)"
        for query in (
            "SELECT DISTINCT ON (item) * FROM sales ORDER BY item, id DESC",
            f"SELECT * FROM (SELECT *, {number} AS n FROM sales) s WHERE n = 1",
            "SELECT item, last(amount, id), max(id) FROM sales GROUP BY 1",
        ):
            self.assertEqual(self.count_rows(query, "TopRowsExec"), 200, query)
        self.assertEqual(self.db.run("SELECT first(day, id), min(id) FROM sales WHERE item = 60"), "1001|60")
        self.assertEqual(self.db.run("SELECT last(day, nullif(id, 19860)) FROM sales WHERE item = 60"), "1393")


def generate_join(rng):
    """A query over two to six of the tables t0 … t3, which have the columns a, b and c."""
    aliases = ["r0"]

    def column(among=aliases):
        return f"{rng.choice(among)}.{rng.choice('abc')}"

    def condition(alias, others):
        key = f"{column([alias])} = {column(others)}"
        extra = [
            f"{column([alias])} = {column(others)}",
            f"{column([alias])} <> {column(others)}",
            f"{column([alias])} + 1 = {column(others)}",
            f"{column([alias, *others])} < 3",
            f"coalesce({column([alias])}, 0) IS NOT DISTINCT FROM {column(others)}",
        ]
        return rng.choice([key, key, key, f"{key} AND {rng.choice(extra)}", rng.choice(extra)])

    def exists():
        return f"{rng.choice(['', 'NOT '])}EXISTS (SELECT FROM t{rng.randrange(4)} e WHERE {condition('e', aliases)})"

    tables = f"t{rng.randrange(4)} r0"
    for n in range(1, rng.randint(2, 6)):
        kind = rng.choices(["JOIN", "LEFT JOIN", "RIGHT JOIN"], [6, 3, 1])[0]
        tables += f" {kind} t{rng.randrange(4)} r{n} ON {condition(f'r{n}', aliases)}"
        aliases.append(f"r{n}")
    filters = [
        exists(),
        f"({exists()} OR {column()} = 1)",
        f"{column()} IS NULL",
        f"{column()} NOT IN (SELECT a FROM t{rng.randrange(4)} WHERE a < 2)",
        f"({column()} < {column()} OR {column()} = 2)",
    ]
    where = " AND ".join(rng.sample(filters, rng.choice([0, 0, 1, 1, 2]))) or "true"
    value = column()
    calls = rng.sample(["count(*)", f"count({value})", f"sum({value})", f"max({column()})", f"avg({value})"], 2)
    return rng.choice(
        [
            f"SELECT {column()}, {column()}, {column()} FROM {tables} WHERE {where}",
            f"SELECT {column()}, {', '.join(calls)} FROM {tables} WHERE {where} GROUP BY 1",
            f"SELECT {', '.join(calls)} FROM {tables} WHERE {where}",
        ]
    )


class GeneratedJoins(ServerTest):
    def test_rewrites_do_not_change_results(self):
        rng = random.Random(1)
        for table, count in enumerate((3, 6, 9, 14)):
            self.db.run(f"CREATE TABLE t{table} (a int, b int, c bigint)")
            rows = (", ".join(rng.choices(["NULL", "0", "1", "2", "3", "4"], k=3)) for _ in range(count))
            self.db.run(f"INSERT INTO t{table} VALUES ({'), ('.join(rows)})")
        forced = self.server.connect(self.tenant)
        self.addCleanup(forced.close)
        forced.run("SET force_parallel_mode = regress")
        for _ in range(1500 if SOAK else 25):
            query = generate_join(rng)
            with self.subTest(query):
                self.assertCountEqual(forced.rows(query), self.db.rows(query))


if __name__ == "__main__":
    unittest.main()
