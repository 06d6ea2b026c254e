"""The first rows of a table with many parts are found by a bound from the manifest, and are the right ones."""

import re
import unittest

from harness import ServerTest

PARTS, PART_ROWS = 300, 40
ROWS = PARTS * PART_ROWS
ORDERS = ["at DESC", "at", "at DESC NULLS LAST", "at NULLS FIRST", "slot DESC", "id DESC"]


class FirstParts(ServerTest):
    @classmethod
    def settings(cls):
        return {"result_cache_size": "0"}

    def count_planned_parts(self, query):
        return int(re.search(r"parts=(\d+)/", self.db.run(f"EXPLAIN {query}"))[1])

    def check_results(self):
        """`copy` has the same rows in one part, or none."""
        queries = [f"SELECT id FROM {{}} ORDER BY {order}, id LIMIT 45 OFFSET 5" for order in ORDERS]
        queries += [f"SELECT {call}(at) FROM {{}}" for call in ("min", "max")]
        queries += [
            "SELECT n FROM (SELECT id + 1 AS n, at AS t FROM {}) s ORDER BY t DESC NULLS LAST, n LIMIT 3",
            "SELECT count(*) FROM (SELECT slot FROM {} ORDER BY slot FETCH FIRST 2 ROWS WITH TIES) s",
            "SELECT id FROM {} WHERE id % 997 = 0 ORDER BY id DESC LIMIT 5",
            f"SELECT sum(id) FROM (SELECT id FROM {{}} ORDER BY at, id LIMIT {ROWS - 7}) s",
        ]
        for query in queries:
            self.assertEqual(self.db.run(query.format("t")), self.db.run(query.format("copy")), query)

    def change_both(self, statement):
        for table in ("t", "copy"):
            self.db.run(statement.format(table))

    def test_only_the_first_parts_are_planned(self):
        self.db.run("CREATE TABLE t (slot int, id bigint, at timestamptz) PARTITION BY (slot)")
        self.db.run("CREATE TABLE copy (LIKE t)")
        # The last part and one in the middle are mostly NULL.
        self.change_both(f"""INSERT INTO {{}} SELECT n / {PART_ROWS}, n, timestamptz '2020-01-01' + n * interval '1 min'
            * CASE WHEN n NOT BETWEEN 5000 AND 5030 AND n < {ROWS - 35} THEN 1 END
            FROM generate_series(0, {ROWS - 1}) n""")
        self.db.run("OPTIMIZE TABLE t")
        self.assertEqual(self.count_planned_parts("SELECT * FROM t ORDER BY at DESC NULLS LAST LIMIT 10"), 2)
        self.assertEqual(self.count_planned_parts("SELECT * FROM t ORDER BY at NULLS FIRST LIMIT 10"), 3)
        self.check_results()

        self.change_both("INSERT INTO {} VALUES (7, -1, '2030-01-01'), (7, -2, NULL), (7, -3, '2010-01-01')")
        self.change_both(f"DELETE FROM {{}} WHERE id BETWEEN 2 AND 150 OR id BETWEEN {ROWS - 200} AND {ROWS - 30}")
        self.check_results()
        self.db.run("BEGIN")
        self.change_both(f"DELETE FROM {{}} WHERE id < 400 OR id > {ROWS - 400}")
        self.assertEqual(self.count_planned_parts("SELECT max(id) FROM t"), 1)
        self.check_results()
        self.db.run("ROLLBACK")

        self.db.run("""CREATE ROLE reader; GRANT SELECT ON t TO reader; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
            CREATE POLICY early ON t USING (id < 1000); SET ROLE reader""")
        self.assertEqual(self.db.run("SELECT id FROM t ORDER BY id DESC LIMIT 1"), "999")


if __name__ == "__main__":
    unittest.main()
