"""The alerts and models of each pack find what the generator has planted, and every pack works on bound tables."""

import json
import unittest

import test_packs
from test_packs import RATES

TABLES = {
    "ecommerce": ["products", "users", "events"],
    "customers": ["customers"],
    "orders": ["orders"],
    "service": ["records"],
    "organisations": ["organisations", "users", "logins"],
}


class PlantedTruthTest(test_packs.PackTest):
    def install(self, pack, days):
        """Chooses the seed so that an outage was on a working day, three to five days ago."""
        ago = 3 + int(self.db.run("SELECT greatest(extract(isodow FROM current_date - 3) - 5, 0)"))
        self.day = self.db.run(f"SELECT current_date - {ago}")
        seed = self.db.run(f"SELECT (date '{self.day}' - date '1970-01-01') % 13")
        self.db.run(f"CALL sys.install_pack('{pack}', history => '{days} days', seed => {seed}); PAUSE ALERT ALL")
        self.db.run(f"SET search_path = {pack}")
        self.assertEqual(self.db.run("SELECT generator FROM sys.packs"), "paused")

    def is_firing(self, alert, time):
        """Evaluates an alert as of a time of the day of the outage."""
        self.assertEqual(self.db.run(f"SELECT wait_run(run_alert('{alert}', '{self.day} {time}'))"), "succeeded")
        return (
            self.db.run(f"SELECT count(*) FROM sys.alert_instances WHERE name = '{alert}' AND state = 'firing'") != "0"
        )

    def check_outage(self, alert, time):
        self.assertEqual([self.is_firing(alert, at) for at in ("11:00", "13:30", time)], [False, False, True], alert)

    def test_shop(self):
        self.install("ecommerce", 18)
        self.assertEqual(self.db.run("SELECT state FROM sys.campaigns"), "paused")
        self.check_outage("purchases_down", "16:00")
        self.check_outage("revenue_anomaly", "15:05")
        seasons = """SELECT count(*) FILTER (WHERE extract(hour FROM at) = 21)
                              > 3 * count(*) FILTER (WHERE extract(hour FROM at) = 4),
                            count(*) FILTER (WHERE extract(isodow FROM at) = 6)
                              > 1.1 * count(*) FILTER (WHERE extract(isodow FROM at) = 2)
                     FROM events WHERE at >= current_date - 14 AND at < current_date"""
        self.assertEqual(self.db.run(seasons), "t|t")
        # Chance would put a fifth of the recommendations in a user's favourite group of categories.
        tastes = self.db.rows("""
            SELECT user_id, mode() WITHIN GROUP (ORDER BY (product_id - 1) / 25 % 5) FROM events
            GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 20""")
        hits = "SELECT count(*) FROM endpoint('recommendations', p_user => '{}') WHERE (product_id - 1) / 25 % 5 = {}"
        self.assertGreater(sum(int(self.db.run(hits.format(*taste))) for taste in tastes), 160)
        sizes = "SELECT (SELECT count(*) FROM champions), (SELECT count(*) FROM at_risk), count(*) FROM abandoned_carts"
        self.assertNotIn("0", self.db.rows(sizes)[0])

    def test_customers(self):
        self.install("customers", 60)
        self.check_outage("new_customers_down", "17:00")
        self.assertEqual(
            [json.loads(row[0]) for row in self.db.rows("EXECUTE ALERT churn_high DRY RUN")], [{"plan": "Basic"}]
        )
        self.assertEqual(self.db.run("SELECT value > 0.75 FROM ml.evaluate(MODEL churn) WHERE metric = 'roc_auc'"), "t")
        riskiest = "SELECT plan, support_tickets FROM endpoint('customers_at_risk') LIMIT 1"
        self.assertEqual(self.db.run(riskiest), "Basic|8")
        self.assertEqual(self.db.run("SELECT count(*) > 0 FROM lapsed"), "t")

    def test_orders(self):
        self.install("orders", 70)
        self.check_outage("orders_down", "17:00")
        status, body = self.server.http(f"/reports/{self.tenant}/orders.monthly.html")
        self.assertEqual(status, 200, body)
        count = """SELECT to_char(count(*), 'FM999,990') FROM orders
                   WHERE date_trunc('month', created_at) = date_trunc('month', now() - interval '1 month')"""
        self.assertIn(self.db.run(count), body.decode())

    def test_service(self):
        self.install("service", 30)
        self.check_outage("too_many_overdue", "22:00")
        self.assertEqual(
            self.db.run("SELECT assignee FROM assignee_workload ORDER BY hours_to_close DESC LIMIT 1"), "Hugo Larsen"
        )

    def test_organisations(self):
        self.install("organisations", 30)
        self.check_outage("no_logins", "15:30")
        inactive = "SELECT count(*) FILTER (WHERE id % 10 = 0), count(*) < 70 FROM endpoint('inactive_users')"
        self.assertEqual(self.db.run(inactive), "60|t")


class VariantTest(test_packs.PackTest):
    def test_both_languages(self):
        for pack in RATES:
            with self.subTest(pack):
                self.check_empty(pack, "en")
                self.check_filled(pack, "en")
                self.check_filled(pack, "zh")

    def test_shop_survives_a_dump(self):
        self.check_generator("ecommerce", "events", "live", "activity_metrics")

    def test_tables_with_text_keys(self):
        for pack, tables in TABLES.items():
            with self.subTest(pack):
                self.db.run(f"CALL sys.install_pack('{pack}', history => '3 days', rate => {RATES[pack]})")
                self.db.run(f"PAUSE SCHEDULE {pack}.generator")
                for table in tables:
                    columns = self.db.rows(f"""SELECT column_name, data_type FROM information_schema.columns
                                               WHERE table_schema = '{pack}' AND table_name = '{table}'""")
                    items = ", ".join(
                        f"'k' || {name} AS {name}" if kind == "bigint" else name for name, kind in columns
                    )
                    self.db.run(f"CREATE TABLE {pack}_{table} AS SELECT {items} FROM {pack}.{table}")
                names = json.dumps({table: f"{pack}_{table}" for table in tables})
                self.db.run(f"CALL sys.install_pack('{pack}', schema => 'bound_{pack}', tables => '{names}')")
                self.assertTrue(any(self.draw_charts(f"bound_{pack}").values()))
                self.assertTrue(any(self.call_endpoints(f"bound_{pack}").values()))
                self.list_matches(f"bound_{pack}")


if __name__ == "__main__":
    unittest.main()
