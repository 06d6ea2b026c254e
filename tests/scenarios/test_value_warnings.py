"""A statement that still runs, but may give other values than in PostgreSQL, says so."""

from harness import ServerTest


class ValueWarnings(ServerTest):
    def assert_warns(self, sql, words):
        self.db.run(sql)
        (warning,) = self.db.notices
        self.assertIn(words, warning)

    def test_currval_of_another_row(self):
        self.db.run("CREATE SEQUENCE s; CREATE SEQUENCE other; SELECT nextval('other')")
        drawn = "SELECT nextval('s') AS n FROM generate_series(1, 3)"
        self.assert_warns(f"SELECT n, currval('s') FROM ({drawn} LIMIT 3) q", "another row")
        self.db.run("SELECT currval('other'), nextval('s') FROM generate_series(1, 3)")
        self.assertEqual(self.db.notices, [])

    def test_renamed_label_moves_rows(self):
        self.db.run("""CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE t (m mood) PARTITION BY LIST ((m::text));
                       CREATE TABLE sad PARTITION OF t FOR VALUES IN ('sad'); CREATE TABLE rest PARTITION OF t DEFAULT;
                       INSERT INTO t VALUES ('sad')""")
        self.assert_warns("ALTER TYPE mood RENAME VALUE 'sad' TO 'low'", "other partitions")

    def test_renamed_label_of_a_hash(self):
        self.db.run("""CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE t (m mood, n int) PARTITION BY HASH (m, n);
                       CREATE TABLE t0 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
                       CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1);
                       INSERT INTO t VALUES ('sad', 1)""")
        for old, new in zip(["sad", *"abcdefg"], "abcdefgh", strict=True):
            before = self.db.run("SELECT count(*) FROM t0")
            self.db.run(f"ALTER TYPE mood RENAME VALUE '{old}' TO '{new}'")
            has_warned = bool(self.db.notices)
            self.assertEqual(has_warned, self.db.run("SELECT count(*) FROM t0") != before)
