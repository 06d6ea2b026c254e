"""Campaigns at full size, and on three nodes."""

import os
import random

from campaigns import SHOP, Receiver, check_faults
from cluster import Cluster, ClusterTest, wait_until

SIZE = int(os.environ.get("SIGHTLINE_TEST_ENTITIES", "100000"))
TENANT = "shop"


class Campaigns(ClusterTest):
    def create_shop(self, nodes, size):
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        self.cluster = self.enterContext(Cluster(nodes, optimised=True, outbound_allow="127.0.0.1"))
        self.cluster.create_tenant(TENANT)
        self.cluster.run_once(SHOP.format(size=size, url=self.receiver.url), TENANT)

    def run_sql(self, sql):
        return self.cluster.run(sql, TENANT)

    def kill_home(self):
        home = self.cluster.home(TENANT)
        home.kill()
        if self.cluster.live():
            self.run_sql("SELECT 1")
        home.start()

    def test_twenty_kills(self):
        self.create_shop(1, SIZE)
        check_faults(self, self.run_sql, self.receiver, self.kill_home, SIZE, faults=20, seconds=1800, concurrency=64)

    def test_failovers(self):
        self.create_shop(3, 600)
        check_faults(self, self.run_sql, self.receiver, self.kill_home, 600, faults=3, seconds=600)

    def test_a_planted_lift_is_found(self):
        self.create_shop(1, SIZE)
        self.run_sql("""CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL
                          GOAL EXISTS (SELECT FROM orders WHERE customer_id = entity_id() AND at > enrolled_at())
                          WITH (holdout = 0.1, check_interval = '5 seconds') DO (STEP tag ADD TO SEGMENT picked)""")
        self.run_sql("EXECUTE CAMPAIGN c WITH (confirm = true)")
        wait_until(lambda: self.run_sql("SELECT completed FROM sys.campaigns") == str(SIZE), "the steps", 900)
        treated, chance = set(self.run_sql("SELECT id FROM picked").split()), random.Random(1)
        buyers = [key for key in range(1, SIZE + 1) if chance.random() < (0.15 if str(key) in treated else 0.10)]
        self.run_sql("INSERT INTO orders (customer_id) VALUES " + ", ".join(f"({key})" for key in buyers))
        wait_until(lambda: self.run_sql("SELECT converted FROM sys.campaigns") == str(len(buyers)), "the goals", 300)
        lift, p_value = self.run_sql("SELECT lift, p_value FROM sys.campaign_results WHERE arm = 'treatment'").split(
            "|"
        )
        self.assertAlmostEqual(float(lift), 0.05, delta=0.015)
        self.assertLess(float(p_value), 0.001)
