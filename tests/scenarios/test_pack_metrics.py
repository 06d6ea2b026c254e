"""The measures and panels of each pack equal queries that are written by hand over its tables."""

import unittest

import test_packs
from test_packs import RATES

SHOP = "events e JOIN users u ON u.id = e.user_id JOIN products p ON p.id = e.product_id"
MEMBERS = "users u JOIN organisations o ON o.id = u.organisation_id"


def write_count(condition):
    return f"count(CASE WHEN {condition} THEN 1 END)"


def write_share(part, whole):
    return f"{write_count(part)}::float8 / nullif({write_count(whole)}, 0)"


class MetricsTest(test_packs.PackTest):
    def install(self, pack, locale):
        self.locale = locale
        self.db.run(f"""
            CALL sys.install_pack('{pack}', locale => '{locale}', history => '3 days', rate => {RATES[pack]});
            SET search_path = {pack}; PAUSE SCHEDULE generator; PAUSE ALERT ALL""")
        # All later statements see the same now().
        self.db.run("BEGIN")

    def check_measures(self, metrics, source, measures, groupings):
        """`measures` and each grouping map the names in the metrics to expressions over `source`."""
        declared = self.db.rows(f"SELECT name, label, format FROM sys.measures WHERE metrics_name = '{metrics}'")
        self.assertCountEqual([name for name, _, _ in declared], measures)
        for name, label, word in declared:
            self.assertEqual(label.isascii(), self.locale == "en", name)
            self.assertIn(word, ("number", "percent", {"en": "usd", "zh": "cny"}[self.locale]), name)

        def read_groups(keys, values, relation):
            query = f"SELECT {', '.join([*keys, *values])} FROM {relation} GROUP BY {', '.join(keys) or '()'}"
            return {
                (row[: len(keys)], name): cell and float(cell)
                for row in self.db.rows(query)
                for name, cell in zip(measures, row[len(keys) :], strict=True)
            }

        for grouping in [{}, *groupings]:
            expected = read_groups(grouping.values(), measures.values(), source)
            actual = read_groups(grouping, [f"MEASURE({name})" for name in measures], metrics)
            self.assertGreater(len(expected), len(measures) if grouping else 0)
            self.assertCountEqual(actual, expected)
            for cell, value in expected.items():
                self.assertAlmostEqual(actual[cell], value, msg=cell)

    def check_panel(self, chart, query):
        """The dashboard has the chart, which draws the categories and values of the query."""
        self.assertIn(chart, self.list_panels())
        [(svg, data)] = self.db.rows(f"SELECT svg, convert_from(image, 'UTF8') FROM chart('{chart}', format => 'csv')")
        expected = self.db.rows(query)
        self.assertGreater(len(expected), 2)
        drawn = [line.split(",") for line in data.splitlines()[1:]]
        self.assertEqual({key: float(value) for key, value in drawn}, {key: float(value) for key, value in expected})
        for key, _ in expected:
            self.assertIn(key, svg)

    def check_drop(self, pack):
        self.db.run(f"COMMIT; DROP SCHEMA {pack} CASCADE")
        self.assertEqual(self.db.run("SELECT (SELECT count(*) FROM sys.dimensions), count(*) FROM sys.measures"), "0|0")

    def test_shop(self):
        self.install("ecommerce", "zh")
        measures = {
            "active_users": "count(DISTINCT u.id)",
            "events": "count(*)",
            "views": write_count("kind = 'view'"),
            "purchases": write_count("kind = 'buy'"),
            "revenue": "sum(CASE kind WHEN 'buy' THEN price ELSE 0 END)",
            "conversion": write_share("kind = 'buy'", "kind = 'view'"),
        }
        groupings = [{"city": "city"}, {"at::date": "at::date", "kind": "kind"}]
        self.check_measures("activity_metrics", SHOP, measures, groupings)
        measures = {
            "revenue": "sum(price)",
            "purchases": "count(*)",
            "buyers": "count(DISTINCT u.id)",
            "revenue_per_buyer": "sum(price) / count(DISTINCT u.id)",
        }
        groupings = [{"category": "category"}, {"city": "city", "product": "p.name"}]
        self.check_measures("purchase_metrics", f"{SHOP} WHERE kind = 'buy'", measures, groupings)
        self.check_drop("ecommerce")

    def test_customers(self):
        self.install("customers", "zh")
        # The short history has no churn.
        self.db.run("UPDATE customers SET churned_at = now() - id % 50 * interval '1 day' WHERE id % 7 = 0")
        recent = "churned_at > now() - interval '30 days'"
        measures = {
            "customers": "count(*) - count(churned_at)",
            "signups": "count(*)",
            "churned": write_count("churned_at IS NOT NULL"),
            "inactive": write_count("inactive_since IS NOT NULL AND churned_at IS NULL"),
            "seats": "sum(CASE WHEN churned_at IS NULL THEN seats END)",
            "churn_rate": write_share(recent, f"churned_at IS NULL OR {recent}"),
        }
        groups = [("type", "source"), ("channel", "region"), ("industry", "size", "plan")]
        self.check_measures("customer_metrics", "customers", measures, [{key: key for key in keys} for keys in groups])
        for key in ("type", "channel", "size"):
            self.check_panel(f"by_{key}", f"SELECT {key}, count(*) FROM customers WHERE churned_at IS NULL GROUP BY 1")
            self.assertEqual(self.db.run(f"SELECT rows FROM chart('customer_list', p_{key} => 'none')"), "0")
        self.check_drop("customers")

    def test_orders(self):
        self.install("orders", "en")
        # An INSERT for the table without service_type and category.
        self.db.run("INSERT INTO orders VALUES (1, 'Ann', 'Online', 'paid', 'East', 5, now() - interval '8 days')")
        is_lost = "status = 'cancelled' OR status = 'refunded'"
        revenue = f"sum(CASE WHEN {is_lost} THEN 0 ELSE amount END)"
        measures = {
            "revenue": revenue,
            "orders": "count(*)",
            "average_order": "sum(amount) / count(*)",
            "lost_orders": write_count(is_lost),
            "lost_share": write_share(is_lost, "true"),
        }
        groups = [("service_type", "category"), ("type", "region", "status"), ("created_at::date",)]
        self.check_measures("order_metrics", "orders", measures, [{key: key for key in keys} for keys in groups])
        week = "FROM orders WHERE created_at > now() - interval '7 days'"
        for key in ("service_type", "category"):
            self.check_panel(f"by_{key}", f"SELECT {key}, {revenue} {week} GROUP BY 1")
            self.assertEqual(self.db.run(f"SELECT rows FROM chart('order_list', p_{key} => 'none')"), "0")
        self.check_drop("orders")

    def test_service(self):
        self.install("service", "en")
        measures = {
            "records": "count(*)",
            "unresolved": write_count("status <> 'closed'"),
            "overdue": write_count("status <> 'closed' AND due_at < now()"),
            "on_time_share": write_share("closed_at <= due_at", "status = 'closed'"),
            "hours_to_close": "extract(epoch FROM sum(closed_at - created_at)) / 3600 / nullif(count(closed_at), 0)",
        }
        groupings = [{"assignee": "assignee"}, {"status": "status", "priority_name": "initcap(priority)"}]
        self.check_measures("record_metrics", "records", measures, groupings)
        self.check_drop("service")

    def test_organisations(self):
        self.install("organisations", "zh")
        measures = {
            "active_users": "count(DISTINCT CASE WHEN succeeded THEN user_id END)",
            "logins": write_count("succeeded"),
            "failures": write_count("NOT succeeded"),
            "failure_rate": write_share("NOT succeeded", "true"),
        }
        groupings = [{"organisation": "o.name"}, {"at::date": "at::date", "succeeded": "succeeded"}]
        self.check_measures("login_metrics", f"{MEMBERS} JOIN logins ON user_id = u.id", measures, groupings)
        measures = {"users": "count(*)", "organisations": "count(DISTINCT o.id)"}
        self.check_measures("member_metrics", MEMBERS, measures, [{"organisation": "o.name"}, {"role": "role"}])
        self.check_drop("organisations")

    def test_bound_table_without_the_optional_columns(self):
        count = self.bind("orders", [])
        query = "SELECT service_type, category, MEASURE(orders) FROM order_metrics GROUP BY 1, 2"
        self.assertEqual(self.db.rows(query), [(None, None, count)])
        self.assertEqual({"by_type", "by_service_type", "by_category"} & set(self.list_panels()), {"by_type"})


if __name__ == "__main__":
    unittest.main()
