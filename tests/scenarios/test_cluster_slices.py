"""Distributed queries that need no exchange, because each node reads one range of a key, or all of a small table."""

import re

from bucket import Bucket
from cluster import Cluster, ClusterTest, wait_until

# Both large tables are stored in the order of the orders' ids, but not of the customers. Each has NULL keys, keys
# without a partner, deleted rows, and hot rows in every range.
SCHEMA = [
    """CREATE TABLE orders AS SELECT nullif(n, 777) AS id, nullif(n * 7919::bigint % 90000, 5)::int AS customer,
       n % 20 AS shop, date '1500-01-01' + n AS day FROM generate_series(1, 400000) n""",
    """CREATE TABLE items AS SELECT nullif(n / 3 + 100, 250000) AS order_id, n % 97 AS amount,
       date '1500-01-01' + (n / 3 + 100) AS day FROM generate_series(1, 1200000) n""",
    "CREATE TABLE shops AS SELECT n AS shop, 'city ' || n % 7 AS city FROM generate_series(0, 17) n",
    "DELETE FROM items WHERE amount = 13",
    "INSERT INTO items SELECT nullif(n * 999, 0), n, NULL FROM generate_series(0, 500) n",
    "INSERT INTO orders SELECT nullif(n * 1001, 0), n, n % 20, NULL FROM generate_series(0, 500) n",
]
COUNTS = "count(*), count(id), count(order_id), sum(amount * shop)"
JOINED = f"SELECT {COUNTS} FROM orders JOIN items ON id = order_id"
GROUPED = "SELECT count(*), sum(n * n) FROM (SELECT order_id, sum(amount) n FROM items GROUP BY 1) g"
ONE_STAGE = [
    JOINED,
    GROUPED,
    *(f"SELECT {COUNTS} FROM orders {kind} JOIN items ON id = order_id" for kind in ("LEFT", "RIGHT", "FULL")),
    f"SELECT {COUNTS} FROM orders JOIN items USING (day)",
    "SELECT sum(shop) FROM orders WHERE NOT EXISTS (SELECT FROM items WHERE order_id = id AND amount > shop)",
    "SELECT city, sum(amount) FROM orders JOIN items ON id = order_id LEFT JOIN shops USING (shop) GROUP BY 1",
    """SELECT sum(n * shop) FROM orders JOIN (SELECT order_id AS k, count(*) n FROM items GROUP BY 1) g
       ON id IS NOT DISTINCT FROM k""",
    "SELECT sum(r * amount) FROM (SELECT amount, rank() OVER (PARTITION BY order_id ORDER BY amount) r FROM items) w",
    """SELECT sum(r * shop) FROM (SELECT shop, rank() OVER (PARTITION BY customer ORDER BY day, shop) r FROM orders) w
       UNION ALL SELECT sum(amount) FROM items WHERE order_id < 0""",
]
# Slices of the key would be wrong for the last step of each.
OTHERS = [
    """SELECT count(*), sum(n * n) FROM
       (SELECT order_id, count(*) n FROM orders LEFT JOIN items ON id = order_id AND amount > 90 GROUP BY 1) g""",
    """SELECT count(*), sum(n * n) FROM
       (SELECT id, count(*) n FROM orders FULL JOIN items ON id = order_id AND amount > 90 GROUP BY 1) g""",
    "SELECT count(*), max(n) FROM (SELECT count(*) n FROM items GROUP BY ROLLUP (order_id)) g",
    "SELECT count(*), sum(n * n) FROM (SELECT count(*) n FROM items GROUP BY order_id % 50000) g",
    "SELECT count(*) FROM items WHERE order_id NOT IN (SELECT id FROM orders)",
    """SELECT count(*), sum(n * n) FROM (SELECT count(*) n
       FROM (SELECT id FROM orders UNION ALL SELECT order_id FROM items) u GROUP BY id) g""",
    """SELECT count(*), sum(n * n) FROM
       (SELECT customer, sum(amount) n FROM orders JOIN items ON id = order_id GROUP BY 1) g""",
]


class Slices(ClusterTest):
    """A member and two compute nodes."""

    @classmethod
    def setUpClass(cls):
        bucket = Bucket()
        cls.addClassCleanup(bucket.close)
        cls.cluster = cls.enterClassContext(Cluster(size=1, result_cache_size=0, threads=1, **bucket.settings))
        for statement in SCHEMA:
            cls.cluster.run_once(statement)
        for _ in range(2):
            cls.cluster.add_compute_node()

    def setUp(self):
        self.db = self.enterContext(self.cluster.home().wire())
        wait_until(lambda: "nodes=3" in self.db.run(f"EXPLAIN {JOINED}"), "both compute nodes")

    def list_exchanges(self, sql):
        return re.findall(r"StageExec: stage=\d+, (\w+)", self.db.run(f"EXPLAIN {sql}"))

    def assert_same_answer(self, sql):
        self.db.run("SET distributed_queries = off")
        expected = sorted(self.db.rows(sql), key=str)
        self.db.run("RESET distributed_queries")
        retried = self.cluster.home().metric("sightline_fragments_retried_total")
        self.assertEqual(sorted(self.db.rows(sql), key=str), expected, sql)
        self.assertEqual(self.cluster.home().metric("sightline_fragments_retried_total"), retried, sql)

    def test_joins_groups_and_windows_need_no_exchange(self):
        for sql in ONE_STAGE:
            with self.subTest(sql):
                self.assertEqual(self.list_exchanges(sql), ["gather"])
                self.assert_same_answer(sql)

    def test_a_key_that_does_not_tell_the_node_is_not_trusted(self):
        for sql in OTHERS:
            with self.subTest(sql):
                self.assert_same_answer(sql)

    def test_a_funnel_sends_no_events(self):
        call = "windowFunnel(9999)(day, shop = 1, shop > 5)"
        levels = f"SELECT {call} AS level FROM orders GROUP BY customer"
        sql = f"SELECT sum(level) FROM ({levels}) g UNION ALL SELECT sum(amount) FROM items WHERE order_id < 0"
        self.assertEqual(self.list_exchanges(sql), ["gather"])
        self.assert_same_answer(sql)

    def test_the_first_rows_in_the_stored_order_stay_at_the_home(self):
        sql = "SELECT * FROM items WHERE day::text NOT LIKE '%-13' ORDER BY {} DESC LIMIT 10"
        self.assertEqual(self.list_exchanges(sql.format("day")), [])
        self.assertEqual(self.list_exchanges(sql.format("amount")), ["gather"])

    def test_a_transaction_sees_its_own_rows(self):
        self.db.run("BEGIN; UPDATE items SET order_id = 399999 - order_id WHERE order_id % 5000 = 0")
        self.assertEqual(self.list_exchanges(JOINED), ["gather"])
        self.assert_same_answer(JOINED)
        # These rows are in parts that only the home knows.
        self.db.run("INSERT INTO items SELECT n, 1 FROM generate_series(1, 600000) n")
        self.assert_same_answer(JOINED)
        self.assert_same_answer(GROUPED)
        self.db.run("ROLLBACK")

    def test_the_plan_shows_no_value_of_a_protected_table(self):
        self.assertRegex(self.db.run(f"EXPLAIN {GROUPED}"), r"order_id@\d+ >= \d+")
        self.db.run("""CREATE ROLE clerk; GRANT SELECT ON items TO clerk; ALTER TABLE items ENABLE ROW LEVEL SECURITY;
                       CREATE POLICY few ON items USING (amount < 90); SET ROLE clerk""")
        self.assertNotRegex(self.db.run(f"EXPLAIN {GROUPED}"), r"order_id@\d+ >= \d+")
        self.assert_same_answer(GROUPED)
