"""A thousand random segment rules against an evaluator, and rules over the purchases of CDNOW's customers."""

import json
import os
import unittest
from pathlib import Path

from harness import ServerTest
from rule_oracle import World, quote

FILE = Path(os.environ.get("SIGHTLINE_TEST_DATA", "")) / "cdnow.txt"


class Rules(ServerTest):
    def test_random_rules(self):
        world = World(self.db)
        for _ in range(1000):
            world.check_rule(self, world.make_rule())

    def test_refreshes_of_random_rules(self):
        world = World(self.db, size=200)
        for _ in range(100):
            world.check_refresh(self, world.make_rule())

    @unittest.skipUnless(FILE.exists(), "SIGHTLINE_TEST_DATA has no cdnow.txt")
    def test_cdnow(self):
        self.db.run("""
            CREATE TABLE customers (id int PRIMARY KEY);
            CREATE TABLE orders (customer int REFERENCES customers, day date, cds int, dollars numeric(8, 2))""")
        with self.db.raw.cursor().copy("COPY orders FROM STDIN") as copy:
            for line in FILE.read_text().splitlines()[1:]:
                copy.write_row(line.split())
        self.db.run("INSERT INTO customers SELECT DISTINCT customer FROM orders")
        january = {"did": "orders", "since": "1997-01-01", "until": "1997-01-31"}
        rule = {"all": [{"did": "orders", "since": "1997-02-01", "until": "1997-02-28"}, january]}
        preview = json.loads(self.db.run(f"SELECT segment_preview('customers', {quote(rule)})"))
        self.assertEqual((preview["total"], preview["members"], preview["conditions"]["$.all[1]"]), (23570, 1157, 7846))
        self.db.run(f"CREATE SEGMENT returned ON customers WITH (rule = {quote(rule)})")
        self.assertEqual(self.db.run("SELECT count(*) FROM returned"), "1157")
        steps = [{"column": "cds", "op": op, "value": n} for op, n in (("=", 1), ("=", 2), (">=", 3))]
        funnel = {"did": "orders", "sequence": steps, "window": "90 days"}
        self.assertEqual(self.db.run(f"SELECT segment_preview('customers', {quote(funnel)}) -> 'members'"), "600")
