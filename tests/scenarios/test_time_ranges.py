"""A condition on a cast or a bucket of a time column skips parts, and loses no row in any time zone."""

import re

from harness import ServerTest

# Samoa skipped 30 December 2011, and Havana repeats midnight on 13 November.
ZONES = ["UTC", "Asia/Shanghai", "Pacific/Apia", "America/Havana", "UTC+100"]
CONDITIONS = [
    "tz::date = '2011-12-31'",
    "tz::date BETWEEN '2011-11-13' AND '2011-11-14'",
    "'2011-11-13' >= date(ts)",
    "ts::date > timestamptz '2011-12-29 23:00'",
    "ts > timestamptz '2011-12-30 10:00+00'",
    "d <= timestamptz '2011-11-13 00:30'",
    "d = timestamp '2011-12-31'",
    "date_trunc('day', tz) = '2011-11-13'",
    "date_trunc('month', d) = '2011-12-01'",
    "date_trunc('week', ts) IN ('2011-10-31', '2011-11-07', '2011-11-14', '2011-11-21')",
    "date_trunc('hour', tz, 'Asia/Kathmandu') < '2011-11-12 20:15+00'",
    "(tz AT TIME ZONE 'Pacific/Kiritimati')::date = '2011-12-30'",
    "time_bucket('1 month', tz, 'Pacific/Apia') = '2011-12-01 10:00+00'",
    "time_bucket('2 days', d) = '2011-11-13'",
    "date_bin('5 hours', ts, '2020-01-01') <= '2011-11-02'",
]


class TimeRanges(ServerTest):
    def test_parts_are_skipped_and_rows_are_kept(self):
        self.db.run("CREATE TABLE t (tz timestamptz, ts timestamp, d date) PARTITION BY (month(ts))")
        self.db.run(
            """INSERT INTO t SELECT at, at, at FROM generate_series(timestamp '2011-09-20', '2012-02-10', '1 hour') at;
            INSERT INTO t VALUES (NULL, NULL, NULL), ('infinity', '2011-01-01', 'infinity'),
                ('-infinity', '2013-01-01', NULL)"""
        )
        self.db.run("OPTIMIZE TABLE t")
        for zone in ZONES:
            self.db.run(f"SET TimeZone = '{zone}'")
            counts = ", ".join(f"count(*) FILTER (WHERE {condition})" for condition in CONDITIONS)
            for condition, expected in zip(CONDITIONS, self.db.rows(f"SELECT {counts} FROM t")[0], strict=True):
                with self.subTest(condition, zone=zone):
                    query = f"SELECT count(*) FROM t WHERE {condition}"
                    self.assertEqual(self.db.run(query), expected)
                    self.assertNotEqual(expected, "0")
                    read, stored = re.search(r"parts=(\d+)/(\d+)", self.db.run(f"EXPLAIN {query}")).groups()
                    self.assertLess(int(read), int(stored) - 1)
