"""Sketches against those of Apache DataSketches (recorded by `tests/oracle/record_behaviour.py`), and damaged ones."""

import base64
import json
import random
from pathlib import Path

import psycopg
from harness import ServerTest

EXPECTED = json.loads(Path(__file__).with_name("sketches_expected.json").read_text())


class Sketches(ServerTest):
    def ask(self, sql, *parameters):
        return self.db.raw.execute(sql, parameters).fetchone()

    def test_distinct_counts_are_interchangeable(self):
        for case in EXPECTED["distinct"]:
            value, theta = case["expression"], base64.b64decode(case["theta"])
            hll, own_theta = self.ask(
                f"SELECT hll_sketch_agg({value}, 9), theta_sketch_agg({value}, 6) FROM generate_series(1, %s) n",
                case["count"],
            )
            with self.subTest(value=value, count=case["count"]):
                self.assertEqual(own_theta, theta)
                self.assertEqual(self.ask("SELECT theta_sketch_estimate(%s)", theta), (round(case["theta_estimate"]),))
                for image in [hll, *map(base64.b64decode, case["hll"])]:
                    self.assertEqual(self.ask("SELECT hll_sketch_estimate(%s)", image), (round(case["hll_estimate"]),))
                    # Equal values hash alike, so the other library's sketch adds nothing.
                    unions = "SELECT hll_sketch_estimate(hll_union(%s, %s)), hll_sketch_estimate(hll_union(%s, %s))"
                    self.assertEqual(*self.ask(unions, hll, hll, hll, image))

    def test_digests_are_interchangeable(self):
        recorded = EXPECTED["tdigest"]
        digest = base64.b64decode(recorded["sketch"])
        for value, rank in recorded["ranks"].items():
            (found,) = self.ask("SELECT tdigest_sketch_rank(%s, %s)", digest, float(value))
            self.assertAlmostEqual(found, rank, delta=rank * 1e-9)
        # The libraries interpolate differently. The digest is of the squares of 1 to 10,000, so the truth is known.
        for rank, other in recorded["quantiles"].items():
            (found,) = self.ask("SELECT tdigest_sketch_quantile(%s, %s)", digest, float(rank))
            exact = (1 + 9999 * float(rank)) ** 2
            self.assertLessEqual(abs(found - exact), min(abs(other - exact), exact * 0.01), rank)

    def test_estimates_are_within_their_errors_in_every_plan(self):
        # 30,000 users; each is seen on two neighbouring days of four, and the first 10,000 on all.
        self.db.run("""CREATE TABLE visits AS SELECT * FROM generate_series(1, 30000) id, generate_series(0, 3) day
                       WHERE id <= 10000 OR day IN (id % 3, id % 3 + 1)""")
        counts = set()
        for mode in ("off", "on"):
            self.db.run(f"SET force_parallel_mode = {mode}")
            counts.add(self.ask("SELECT approx_count_distinct(id) FROM visits")[0])
            hll, union, common, median = self.ask("""
                SELECT hll_sketch_estimate(hll_union_agg(h)), theta_sketch_estimate(theta_union_agg(t)),
                       theta_sketch_estimate(theta_intersection_agg(t)),
                       tdigest_sketch_quantile(tdigest_union_agg(d), 0.5)
                FROM (SELECT hll_sketch_agg(id) h, theta_sketch_agg(id) t, tdigest_sketch_agg(id) d
                      FROM visits GROUP BY day) days""")
            # Three standard errors.
            self.assertAlmostEqual(hll, 30000, delta=30000 * 0.05)
            self.assertAlmostEqual(union, 30000, delta=30000 * 0.05)
            self.assertAlmostEqual(common, 10000, delta=10000 * 0.07)
            self.assertAlmostEqual(median, 10000, delta=300)
            skewed = "CASE WHEN id <= 3000 THEN 1 WHEN id <= 5000 THEN 2 WHEN id <= 6000 THEN 3 ELSE id END"
            self.assertEqual(self.ask(f"SELECT approx_top_k({skewed}, 3) FROM visits"), ([1, 2, 3],))
        (count,) = counts
        self.assertAlmostEqual(count, 30000, delta=30000 * 0.025)

    def test_a_damaged_sketch_is_an_error(self):
        rng, cases = random.Random(3), EXPECTED["distinct"]
        families = {
            "hll_sketch_estimate(hll_union(%(s)s, %(s)s)), hll_sketch_estimate(%(s)s)": [
                i for c in cases for i in c["hll"]
            ],
            "theta_union(%(s)s, %(s)s), theta_intersection(%(s)s, %(s)s), theta_difference(%(s)s, %(s)s)": [
                case["theta"] for case in cases
            ],
            "tdigest_sketch_quantile(tdigest_union(%(s)s, %(s)s), 0.3), tdigest_sketch_rank(%(s)s, 9)": [
                EXPECTED["tdigest"]["sketch"]
            ],
        }
        for calls, images in families.items():
            refused = 0
            for _ in range(150):
                image = bytearray(base64.b64decode(rng.choice(images)))
                if rng.random() < 0.2:
                    del image[rng.randrange(len(image)) :]
                else:
                    image[rng.randrange(min(len(image), rng.choice([48, 9999])))] ^= 1 << rng.randrange(8)
                try:
                    self.db.raw.execute(f"SELECT {calls}", {"s": bytes(image)})
                except psycopg.Error as error:
                    self.assertIn(error.sqlstate, ("22P03", "22003"), f"{error} {image.hex()}")
                    refused += 1
            self.assertGreater(refused, 20, calls)
