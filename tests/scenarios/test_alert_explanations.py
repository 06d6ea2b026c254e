"""A backtest equals what the alert did, and explain_change finds a cause that was planted."""

import random
import unittest

from harness import SOAK, ServerTest, wait_for


class BacktestTest(ServerTest):
    def wait_for_state(self, host, state):
        query = f"SELECT to_state FROM sys.alert_history WHERE labels->>'host' = '{host}' ORDER BY at DESC LIMIT 1"
        wait_for(lambda: self.db.run(query) == state)

    def test_later_rows_are_left_out_or_warned_of(self):
        self.db.run("""
            CREATE TABLE hits AS
              SELECT timestamptz '2026-03-01Z' + n * interval '1 hour' AS at FROM generate_series(0, 9) n;
            CREATE VIEW recent AS SELECT * FROM hits WHERE at > now() - interval '2 hours';
            CREATE VIEW counted AS SELECT count(*) AS n FROM recent;
            CREATE ALERT aged MANUAL WHEN a > 5 THEN WARNING AS SELECT
              (SELECT count(*) FROM hits WHERE now() - at < interval '2 hours') AS a,
              (SELECT count(*) FROM hits WHERE interval '3 hours' > (now() - at)) AS b;
            CREATE ALERT viewed MANUAL AS SELECT at FROM hits, counted WHERE at > now() - interval '1 hour'""")
        arguments = "'2026-03-01 05:00Z', '2026-03-01 05:30Z', step => '1 hour', data => 'current'"
        values = self.db.run(f"""SELECT "values" FROM backtest_alert('aged', {arguments})""")
        self.assertEqual((values, self.db.notices), ('{"a": 2, "b": 3}', []))
        self.db.run(f"SELECT * FROM backtest_alert('viewed', {arguments})")
        self.assertRegex("".join(self.db.notices), '^01000 view "recent" also returns rows that are later')

    def test_it_gives_the_firings_of_the_real_runs(self):
        self.db.run("""
            CREATE TABLE disks (host text PRIMARY KEY, used int); INSERT INTO disks VALUES ('a', 10), ('数据库', 10);
            CREATE METRICS usage ON disks DIMENSIONS (host) MEASURES (max(used) AS used); CREATE CHANNEL ops TYPE log;
            CREATE ALERT filling EVERY '1 second' KEYED BY (host) WHEN used > 90 THEN CRITICAL FOR '1 second'
              NOTIFY ops AS SELECT host, used FROM usage""")
        self.db.run("PAUSE ALERT filling; SILENCE ALERT filling WHERE host = '数据库' FOR '1 hour'")
        for change, host, state in [
            ("UPDATE disks SET used = 95", "a", "firing"),
            ("UPDATE disks SET used = 20 WHERE host = 'a'", "a", "resolved"),
        ]:
            # A real run sees commits up to its start, a moment after its time. So none runs beside a change.
            self.db.run(change)
            self.db.run("RESUME ALERT filling")
            self.wait_for_state(host, state)
            self.db.run("PAUSE ALERT filling")
            wait_for(lambda: self.db.run("SELECT count(*) FROM sys.job_runs WHERE status = 'running'") == "0")
        self.db.run("DELETE FROM disks")

        columns = 'labels, from_state, to_state, "values"'
        real = self.db.run(f"SELECT {columns} FROM sys.alert_history ORDER BY at, labels")
        backtest = """backtest_alert('filling', (SELECT min(at) FROM sys.alert_history),
                                     (SELECT max(at) FROM sys.alert_history))"""
        self.assertEqual(len(real.splitlines()), 5)
        changes = f"SELECT {columns} FROM {backtest} WHERE from_state <> to_state ORDER BY at, labels"
        self.assertEqual(self.db.run(changes), real)
        told = f"SELECT labels->>'host', event, channels FROM {backtest} WHERE event IS NOT NULL ORDER BY at, labels"
        self.assertEqual(self.db.run(told), "a|firing|{ops}\n数据库|firing|{}\na|resolved|{ops}")


class ExplainChangeTest(ServerTest):
    # Each dimension with its number of values. Low values are the more frequent.
    DIMENSIONS = (("city", 20), ("device", 3), ("channel", 6), ("plan", 2), ("product", 40))

    def plant_cause(self, generator):
        dimension, count = generator.choice(self.DIMENSIONS)
        value, factor = generator.randrange(min(count, 3)), generator.choice([0.2, 0.4, 1.8, 3])
        planted = f"at >= '2030-01-02Z' AND {dimension} = {value}"
        kinds = [("revenue", False), ("basket", False), ("revenue", True), ("buyers", True)]
        measure, loses_rows = generator.choice(kinds)
        kept = f"NOT ({planted} AND amount % 4 > 0)" if loses_rows else "true"
        self.db.run(f"""
            CREATE OR REPLACE METRICS sales ON orders WHERE {kept} TIME at
              DIMENSIONS (city, city / 5 AS region, device, channel, plan, product)
              MEASURES (sum(amount * CASE WHEN {planted} THEN {1 if loses_rows else factor} ELSE 1.0 END) AS revenue,
                        revenue / count(*) AS basket, count(DISTINCT buyer) AS buyers)""")
        return measure, f"{dimension}|{value}"

    def test_a_planted_cause_is_the_first_explanation(self):
        def draw(name, count, power=2):
            uniform = f"(hashtext(i || '{name}') & 16777215)::float8 / 16777216"
            return f"floor({count} * ({uniform}) ^ {power})::int AS {name}"

        columns = [draw(name, count) for name, count in self.DIMENSIONS]
        columns += [draw("amount", 100, 1), draw("buyer", 50000, 1)]
        self.db.run(f"""CREATE TABLE orders AS
            SELECT timestamptz '2030-01-01Z' + i % 2 * interval '1 day' AS at, {", ".join(columns)}
            FROM generate_series(1, 20000) i""")
        generator, misses = random.Random(1), []
        for _ in range(20 if SOAK else 3):
            measure, cause = self.plant_cause(generator)
            found = self.db.run(f"""SELECT dimension, value
                FROM explain_change('sales', '{measure}', '2030-01-02Z', '2030-01-03Z') WHERE rank = 1""")
            if found != cause:
                misses.append((measure, cause, found))
        self.assertLessEqual(len(misses), 1 if SOAK else 0, misses)


if __name__ == "__main__":
    unittest.main()
