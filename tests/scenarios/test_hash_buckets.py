"""A filter on the column of PARTITION BY hash(…) reads only its buckets, and finds the same rows as without them."""

import re

from harness import ServerTest

# For each type, the value of row n.
VALUES = {
    "smallint": "n",
    "integer": "n - 20",
    "bigint": "n * 5000000000",
    "citext": "CASE WHEN n % 2 = 0 THEN 'Name' ELSE 'nAME' END || n / 2",
    "inet": "'10.0.0.' || n",
    "real": "n / 4.0 - 2",
    "float8": "n / 4.0 - 2",
    "numeric": "n / 4.0",
    "numeric(8,2)": "n * 2.5",
    "numeric(50,2)": "n * 2.5",
    "boolean": "n % 2 = 0",
    "text": "'值/' || n",
    "varchar(9)": "n",
    "char(5)": "n",
    "bytea": "decode(md5(n::text), 'hex')",
    "uuid": "md5(n::text)",
    "date": "DATE '2024-01-01' + n",
    "time": "TIME '00:00' + n * interval '1 minute'",
    "timestamp(3)": "DATE '2024-01-01' + n",
    "timestamptz": "DATE '2024-01-01' + n",
    "jsonb": "jsonb_build_object('a', n)",
    "mood": "CASE n % 3 WHEN 0 THEN 'sad' WHEN 1 THEN 'ok' ELSE 'glad' END",
}


class HashBuckets(ServerTest):
    def count_parts(self, condition):
        plan = self.db.run(f"EXPLAIN VERBOSE SELECT n FROM t WHERE {condition}")
        return len(set(re.findall(r"hash=\d+", plan)))

    def test_equality_reads_one_bucket(self):
        self.db.run("""CREATE TABLE t PARTITION BY (kind, hash(u, 4))
                       AS SELECT n, n % 100 AS u, 'a/hash=' AS kind FROM generate_series(1, 1000) n""")
        self.db.run("OPTIMIZE TABLE t")
        self.assertEqual(self.count_parts("u = 50"), 1)
        self.assertEqual(self.count_parts("u = 50::bigint AND n > 0"), 1)
        self.assertEqual(self.count_parts("u = 50 OR n = 500"), 4)
        self.assertEqual(self.count_parts("u <> 50"), 4)
        self.assertLessEqual(self.count_parts("u IN (40, 50)"), 2)

    def test_all_types_find_their_rows(self):
        self.db.run("CREATE TYPE mood AS ENUM ('sad', 'ok', 'glad')")
        for kind, value in VALUES.items():
            with self.subTest(kind):
                rows = f"SELECT n, ({value})::{kind} AS u FROM generate_series(1, 40) n UNION ALL SELECT 0, NULL"
                self.db.run("DROP TABLE IF EXISTS t, plain")
                self.db.run(f"CREATE TABLE plain AS {rows}; CREATE TABLE t PARTITION BY (hash(u, 5)) AS {rows}")
                self.db.run("OPTIMIZE TABLE t")
                a, b, c = (f"'{u}'" for (u,) in self.db.rows("SELECT u FROM plain WHERE n IN (8, 9, 20) ORDER BY n"))
                for condition in (f"u = {a}", f"u = {b}", f"u IN ({a}, {b}, {c}, NULL)", f"u = {c} OR u IS NULL"):
                    found, expected = (
                        self.db.run(f"SELECT n FROM {table} WHERE {condition} ORDER BY n") for table in ("t", "plain")
                    )
                    self.assertEqual(found, expected, condition)
                    self.assertTrue(found, condition)
