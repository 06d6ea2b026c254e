"""Differential privacy: the distribution of the noise, and budgets under concurrency, crashes and restores.

The noise has no seed. Each tolerance is at least six standard errors.
"""

import math
import statistics
from concurrent.futures import ThreadPoolExecutor

import psycopg
from cluster import Cluster, ClusterTest, ServerError, wait_until
from harness import ServerTest, wait_for
from test_dumps import restore_script, run_program

GROUPS = 4000
COUNT = "SELECT dp_count(*) FROM visits"
SPENT = "SELECT spent FROM sys.privacy_policies"


def write_setup(options, groups=1, size=100):
    return f"""
        CREATE TABLE visits AS SELECT n AS id, n % {groups} AS g, 3 AS v FROM generate_series(1, {groups * size}) n;
        CREATE ROLE partner LOGIN; GRANT SELECT ON visits TO partner;
        CREATE PRIVACY POLICY p ON visits UNIT (id) TO partner WITH ({options})"""


class PrivacyTest(ServerTest):
    def connect(self, tenant=None):
        partner = self.server.connect(tenant or self.tenant, "partner")
        self.addCleanup(partner.close)
        return partner


class Noise(PrivacyTest):
    def check_moments(self, values, mean, variance):
        self.assertAlmostEqual(statistics.fmean(values), mean, delta=6 * math.sqrt(variance / len(values)))
        self.assertAlmostEqual(statistics.variance(values) / variance, 1, delta=0.25)

    def check_share(self, hits, probability):
        self.assertAlmostEqual(
            hits, GROUPS * probability, delta=6 * math.sqrt(GROUPS * probability * (1 - probability))
        )

    def test_each_statistic_has_the_documented_variance(self):
        # Four shares, each with an epsilon of 1.
        self.db.run(write_setup("epsilon = 4", GROUPS, 45))
        rows = self.connect().rows("SELECT dp_count(*), dp_sum(v, -10, 5), dp_avg(v, 1, 5) FROM visits GROUP BY g")
        self.assertEqual(len(rows), GROUPS)
        counts, sums, averages = ([float(value) for value in column] for column in zip(*rows, strict=True))
        a = math.exp(-1)
        self.check_moments(counts, 45, 2 * a / (1 - a) ** 2)
        self.check_moments(sums, 135, 2 * 10**2)
        self.check_moments(averages, 3, 2 * (2 / 45) ** 2)
        self.assertAlmostEqual(statistics.correlation(counts, sums), 0, delta=0.1)
        for noise in range(-2, 3):
            self.check_share(counts.count(45 + noise), (1 - a) / (1 + a) * a ** abs(noise))

    def test_the_threshold_applies_to_the_noisy_count(self):
        self.db.run(write_setup("epsilon = 1", GROUPS, 14))
        counts = [int(count) for (count,) in self.connect().rows(f"{COUNT} GROUP BY g")]
        self.assertEqual(min(counts), 15)
        self.check_share(len(counts), 1 / (1 + math.e))

    def test_a_budget_of_many_queries_raises_the_threshold(self):
        # Each of 2,000 queries gets a delta of 1e-8.
        self.db.run(write_setup("epsilon = 1, budget = 2000", GROUPS, 19))
        self.assertEqual(min(int(count) for (count,) in self.connect().rows(f"{COUNT} GROUP BY g")), 20)

    def test_no_cache_repeats_a_result(self):
        self.db.run(write_setup("budget = 100"))
        partner, query = self.connect(), "SELECT dp_sum(v, 0, %s) FROM visits WHERE id > %s"
        sums = {partner.raw.execute(query, [5, 0], prepare=True).fetchone() for _ in range(6)}
        sums |= {partner.run(query % (5, least)) for least in (0, 0, 0, 1, 2, 3)}
        self.assertEqual((len(sums), partner.run(SPENT)), (12, "12"))

    def test_plans_and_errors_show_no_exact_figure(self):
        self.db.run(write_setup("budget = 100", size=777))
        partner = self.connect()
        plan = partner.run(f"EXPLAIN (ANALYZE, VERBOSE) {COUNT}")
        self.assertRegex(plan.splitlines()[-1], "BarrierExec")
        self.assertEqual(partner.run(SPENT), "1")
        self.db.run(
            "ALTER TABLE visits ENABLE ROW LEVEL SECURITY; CREATE POLICY r ON visits USING (('x' || id)::int > 0)"
        )
        self.assertRegex(partner.error(COUNT), '^22P02 an expression failed on table "visits"')

    def test_statistics_show_row_counts_only_to_unbound_roles(self):
        self.db.run(write_setup("budget = 1", size=777))
        self.db.run("TABLE visits")
        partner = self.connect()
        for source in ("pg_class WHERE reltuples", "pg_stat_statements WHERE rows"):
            seen = [db.run(f"SELECT count(*) > 0 FROM {source} = 777") for db in (self.db, partner, self.db)]
            self.assertEqual(seen, ["t", "f", "t"], source)


class Budgets(PrivacyTest):
    def test_parallel_queries_cannot_overdraw(self):
        self.db.run(write_setup("epsilon = 0.1, budget = 3"))

        def count_answers(partner):
            for answers in range(100):
                try:
                    partner.run(COUNT)
                except psycopg.errors.ConfigurationLimitExceeded:
                    return answers
            return math.inf

        with ThreadPoolExecutor(8) as pool:
            self.assertEqual(sum(pool.map(count_answers, [self.connect() for _ in range(8)])), 30)
        self.assertEqual(self.db.run(SPENT), "3")

    def test_every_draw_within_one_statement_is_charged(self):
        self.db.run(write_setup("budget = 100"))
        partner, noisy = self.connect(), "(SELECT dp_sum(v, 0, 5) AS s FROM visits) noisy"
        for query in (
            f"""WITH RECURSIVE r (n, s) AS (
                SELECT 0, NULL::float8 UNION ALL SELECT n + 1, noisy.s FROM r, {noisy} WHERE n < 5) TABLE r""",
            f"SELECT (SELECT s FROM {noisy} WHERE s > -1e9 * n LIMIT 1) AS s FROM generate_series(1, 5) n",
        ):
            before = int(partner.run(SPENT))
            draws = int(partner.run(f"SELECT count(DISTINCT s) FROM ({query}) q"))
            self.assertTrue(1 <= draws <= int(partner.run(SPENT)) - before)

    def test_an_old_snapshot_gets_the_current_budget(self):
        self.db.run(write_setup("budget = 5"))
        partner = self.connect()
        partner.run(f"BEGIN ISOLATION LEVEL REPEATABLE READ; {COUNT}")
        self.db.run("ALTER PRIVACY POLICY p ON visits SET (budget = 1)")
        self.assertRegex(partner.error(COUNT), "^53400 .* 1 of 1 is spent")

    def test_a_budget_renews(self):
        self.db.run(write_setup("budget = 1, per = '1 hour'"))
        partner = self.connect()
        partner.run(COUNT)
        self.assertRegex(partner.error(COUNT), "^53400 .* It renews at 2")
        self.db.run("ALTER PRIVACY POLICY p ON visits SET (per = '1 second')")
        wait_for(lambda: partner.run(SPENT) == "0")
        self.assertAlmostEqual(int(partner.run(COUNT)), 100, delta=30)

    def test_charges_survive_a_kill_and_a_restore(self):
        self.db.run(write_setup("budget = 1"))
        self.connect().run(f"BEGIN; {COUNT}")
        self.server.restart()
        admin = self.server.connect(self.tenant)
        self.addCleanup(admin.close)
        admin.run(f"BACKUP TENANT {self.tenant} TO 'b'")
        admin.run(f"RESTORE TENANT {self.tenant} FROM 'b' INTO restored")
        for tenant in (self.tenant, "restored"):
            self.assertEqual(
                [self.connect(tenant).error(sql)[:5] for sql in (COUNT, "TABLE visits")], ["53400", "42501"]
            )

    def test_a_dump_restores_the_policy(self):
        self.db.run(write_setup("epsilon = 0.25, budget = 7.5, per = '30 days'") + f"; CREATE VIEW users AS {COUNT}")
        self.db.run("GRANT SELECT ON users TO partner")
        self.db.run("CREATE DATABASE loaded")
        restore_script(self.server, "loaded", run_program(self.server, "pg_dump", self.tenant).stdout)
        partner = self.connect("loaded")
        self.assertEqual(partner.rows("TABLE sys.privacy_policies"), self.db.rows("TABLE sys.privacy_policies"))
        self.assertEqual(partner.run(f"TABLE users; {SPENT}"), "0.25")


class Failover(ClusterTest):
    def test_all_nodes_spend_one_budget(self):
        self.cluster = cluster = self.enterContext(Cluster(3))
        cluster.run(write_setup("epsilon = 100, budget = 400"), cluster.create_tenant("shop"))
        cluster.run("OPTIMIZE TABLE visits", "shop")
        for node in cluster.nodes:
            with node.wire("shop", user="partner", distributed_queries="force") as wire:
                self.assertEqual(wire.run(f"{COUNT} WHERE id > 10 AND v = 3 GROUP BY g"), "90")
        home = cluster.home("shop")
        other = cluster.other(home)
        with other.wire("shop", user="partner", replica_lag=0) as wire, self.assertRaisesRegex(ServerError, "^25006"):
            wire.run(COUNT)
        home.kill()
        self.assertEqual(cluster.run(SPENT, "shop"), "300")
        with wait_until(lambda: other.wire("shop", user="partner"), "a session at the new home") as wire:
            self.assertEqual(wire.run(COUNT), "100")
            with self.assertRaisesRegex(ServerError, "^53400"):
                wire.run(COUNT)
