"""A subscription moves with its tenant's home, and loses or repeats no change."""

from cluster import Cluster, ClusterTest
from databases import Postgres
from harness import SOAK, wait_for
from test_subscriptions import BANK, BANK_ROWS, SLOTS, transfer_money, watch_totals


class Failover(ClusterTest):
    def test_totals_hold_across_failovers(self):
        pg = Postgres()
        self.addCleanup(pg.close)
        pg.run(BANK)
        cluster = self.enterContext(Cluster(3, outbound_allow="127.0.0.1"))
        cluster.balance()
        with transfer_money(pg, "postgres"):
            cluster.run_once(f"""CREATE SECRET pw AS '{pg.password}';
                CREATE SERVER pg FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({pg.format_options("postgres", "pw")});
                CREATE SUBSCRIPTION s SERVER pg PUBLICATION p""")
            wait_for(lambda: cluster.run("SELECT position FROM sys.subscriptions"), 90)
            watch_totals(cluster.run, 3)
            # A node that is only paused still holds the slot, and wakes up with a batch that it must not commit.
            for is_killed in (True, False) * 8 if SOAK else (True,):
                home = cluster.home()
                home.kill() if is_killed else home.pause()
                watch_totals(cluster.run, 4)
                if SOAK:
                    home.start() if is_killed else home.resume()
                    cluster.wait_settled()
                    watch_totals(cluster.run, 4)
        expected = pg.run(BANK_ROWS)
        wait_for(lambda: cluster.run(BANK_ROWS) == expected, 120)
        cluster.run("DROP SUBSCRIPTION IF EXISTS s")
        wait_for(lambda: not pg.run(f"SELECT slot_name {SLOTS}"), 90)
