"""Charts do not mislead: what may be summed, what is drawn when nothing is specified, and what a CSV may contain."""

import csv
import html
import io
import json
import re
from dataclasses import dataclass

from harness import ServerTest

# 30 airports with 40 flights each. The mean delay of airport n is n + 1.5, and its total is 40 times that.
FLIGHTS = """CREATE TABLE flights AS
SELECT 'A' || i % 30 AS origin, 'size ' || i / 30 % 2 AS size, i %
    30 + i / 30 % 4 AS delay, date '2001-01-01' + i AS day
FROM generate_series(0, 1199) i"""
AVERAGES = "SELECT origin, avg(delay) AS v FROM flights GROUP BY 1"
BY_SIZE = "SELECT origin, size, {} AS v FROM flights WHERE origin IN ('A1', 'A2') GROUP BY 1, 2"


@dataclass
class Chart:
    rows: list
    warnings: str
    alt_text: str
    spec: dict
    svg: str
    text: str

    @property
    def labels(self):
        return [html.unescape(label) for label in re.findall(r">([^<]+)</text>", self.svg)]

    @property
    def roles(self):
        first = self.spec["layers"][0]["encoding"]
        return self.spec["mark"], {channel: role["field"] for channel, role in first.items() if channel != "order"}


class ChartTest(ServerTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.db, cls.tenant = cls.server.connect(), "sightline"
        cls.addClassCleanup(cls.db.close)
        cls.db.run(FLIGHTS)

    def setUp(self):
        pass

    def draw(self, query, options=""):
        columns = "convert_from(image, 'UTF8'), svg, text"
        [(image, svg, text)] = self.db.rows(
            f"SELECT {columns} FROM chart(({query}), format => 'json'{options and ', '}{options})"
        )
        about = json.loads(image)
        return Chart(about["data"], "\n".join(about["warnings"]), about["alt_text"], about["spec"], svg, text)

    def picture(self, query, options=""):
        """As `draw`, with the layout of a picture and without the rows."""
        columns = "array_to_string(warnings, E'\\n'), alt_text, spec, svg, text"
        [(warnings, alt_text, spec, svg, text)] = self.db.rows(
            f"SELECT {columns} FROM chart(({query}){options and ', '}{options})"
        )
        return Chart([], warnings, alt_text, json.loads(spec), svg, text)


class Measures(ChartTest):
    def has_other(self, query):
        return "Other (" in self.db.run(f"SELECT text FROM bar_chart(({query}), x => origin, y => v, top => 2)")

    def test_averages_have_no_other(self):
        chart = self.draw(AVERAGES)
        self.assertEqual([row["v"] for row in chart.rows], [30.5 - n for n in range(13)])
        self.assertEqual(
            chart.warnings, 'x has 30 categories: 13 are shown, the others are left out, as "v" is not a sum or a count'
        )
        self.assertIn("Highest 30.5 (A29)", chart.alt_text)
        self.assertIn("13 of 30 categories are shown", chart.labels)
        self.assertEqual([row["v"] for row in self.draw(AVERAGES + " ORDER BY 2", "top => 2").rows], [1.5, 2.5])

    def test_sums_have_an_other(self):
        chart = self.draw("SELECT origin, sum(delay) AS v FROM flights GROUP BY 1")
        self.assertEqual(chart.rows[-1], {"origin": "Other (18)", "v": 7200})
        self.assertIn("Highest 1,220 (A29)", chart.alt_text)

    def test_expressions_directly_and_in_views(self):
        additive = [
            "count(*) FILTER (WHERE delay > 1)",
            "round(sum(delay::numeric) / 60.0, 1)::float8",
            "coalesce(-sum(delay::real), 0) * 2",
            "sum(delay::bigint) - count(delay)",
            "CASE WHEN count(*) > 1 THEN sum(delay) ELSE 0 END",
            "extract(epoch FROM sum(delay * interval '1 minute'))",
        ]
        others = [
            "round(avg(delay), 1)::float8",
            "avg(delay::float8) * 60",
            "min(delay)",
            "stddev(delay)",
            "100.0 * sum(delay) / nullif(count(*), 0)",
            "count(DISTINCT delay)",
            "percentile_cont(0.5) WITHIN GROUP (ORDER BY delay)",
            "sum(count(*)) OVER (ORDER BY origin)",
            "ln(sum(delay))",
            "(SELECT avg(g.delay) FROM flights g WHERE g.origin = flights.origin)",
        ]
        for n, expression in enumerate(additive + others):
            query = f"SELECT origin, {expression} AS v FROM flights GROUP BY 1"
            self.db.run(f"CREATE VIEW e{n} AS {query}")
            with self.subTest(expression):
                self.assertEqual(
                    [self.has_other(query), self.has_other(f"SELECT * FROM e{n}")], [expression in additive] * 2
                )

    def test_relations_between_the_aggregate_and_the_chart(self):
        for function in ("sum", "avg"):
            query = f"SELECT origin, {function}(delay) AS v FROM flights GROUP BY 1"
            shared = f"WITH s AS ({query}) SELECT a.origin, b.v FROM s a JOIN s b USING (origin)"
            self.db.run(f"CREATE MATERIALIZED VIEW m_{function} AS {query}")
            self.db.run(
                f"CREATE VIEW over_{function} AS SELECT * FROM m_{function}; CREATE VIEW shared_{function} AS {shared}"
            )
            for wrapped in (
                f"SELECT DISTINCT a AS origin, b AS v FROM ({query}) s (a, b) WHERE b > 0 LIMIT 29",
                f"SELECT 'none' AS origin, 0 AS v UNION ALL {query}",
                shared,
                f"SELECT * FROM shared_{function}",
                f"SELECT * FROM m_{function}",
                f"SELECT * FROM over_{function}",
            ):
                with self.subTest(wrapped):
                    self.assertEqual(self.has_other(wrapped), function == "sum")

    def test_stored_columns_are_judged_by_name(self):
        self.db.run(
            "CREATE TABLE stored AS SELECT origin, avg(delay) AS avg_delay, count(*) AS n FROM flights GROUP BY 1"
        )
        for column, summed in (("avg_delay", False), ("n", True), ("n * avg_delay", True), ("n / avg_delay", False)):
            self.assertEqual(self.has_other(f"SELECT origin, {column} AS v FROM stored"), summed, column)

    def test_only_sums_are_stacked(self):
        def ends(chart):
            return re.findall(r"│.* ([\d.]+)$", chart.text, re.MULTILINE)

        averages = BY_SIZE.format("avg(delay)")
        self.assertEqual(ends(self.draw(BY_SIZE.format("count(*)"))), ["40", "40"])
        self.assertEqual((ends(self.draw(averages)), self.draw(averages).warnings), (["3", "4", "2", "3"], ""))
        stacked = self.draw(averages, "position => 'stack'")
        self.assertEqual(
            (ends(stacked), stacked.warnings),
            (["7", "5"], '"v" is not a sum or a count: the height of its stacks means nothing'),
        )
        for function, top in (("max", "100"), ("sum", "200")):
            areas = (
                f"SELECT d, s, {function}(100) FROM generate_series(1, 3) d, (VALUES ('a'), ('b')) v (s) GROUP BY 1, 2"
            )
            ticks = [int(label) for label in self.draw(areas, "mark => 'area'").labels if label.isdigit()]
            self.assertEqual(str(max(ticks)), top)

    def test_rows_of_one_mark_are_not_summed(self):
        chart = self.draw(BY_SIZE.format("avg(delay)"), "x => origin, y => v")
        self.assertEqual(chart.rows, [{"origin": "A2", "v": 4}, {"origin": "A1", "v": 3}])
        self.assertIn("each mark shows its highest row", chart.warnings)
        tiles = self.draw("SELECT day, size, max(5) AS v FROM flights GROUP BY 1, 2", "mark => 'heatmap'")
        self.assertEqual({row["v"] for row in tiles.rows}, {5})

    def test_a_pie_of_averages_has_no_shares(self):
        chart = self.draw(AVERAGES, "mark => 'donut', top => 2")
        self.assertEqual(chart.labels, ["2 of 30 categories are shown", "A29 30.5", "A28 29.5"])
        self.assertIn("no parts of a whole", chart.warnings)

    def test_every_route(self):
        self.db.run(
            f"CREATE CHART delays AS {AVERAGES}; CREATE CHART titled AS {AVERAGES} VISUALISE LABEL title => 'Own title'"
        )
        self.db.run("CREATE DASHBOARD board AS ROW (delays, titled)")
        with self.db.raw.cursor().copy(f"COPY ({AVERAGES}) TO STDOUT (FORMAT svg)") as copy:
            pictures = [b"".join(bytes(part) for part in copy).decode()]
        self.assertIn("not a sum or a count", self.db.notices[-1])
        pictures += [
            self.db.run(f"SELECT svg FROM {source}")
            for source in ("delays", "chart('delays')", f"({AVERAGES} VISUALISE DRAW bar) c")
        ]
        pictures += [
            self.server.http(path)[1].decode()
            for path in ("/charts/sightline/delays.svg", "/dashboards/sightline/board.svg")
        ]
        for picture in pictures:
            self.assertTrue("13 of 30 categories" in picture and "Other" not in picture, picture)
        self.assertEqual(re.findall(r">(delays|titled|Own title)</text>", pictures[-1]), ["delays", "Own title"])

    def test_rollup_totals_are_not_parts(self):
        self.db.run(
            "CREATE TABLE parts AS SELECT * FROM (VALUES ('a', 1.5, 1), ('a', "
            "2.5, 2), ('b', 1.5, 4), (NULL, 1.5, 8)) v (k, j, n)"
        )
        self.db.run("CREATE VIEW rolled AS SELECT k, j, sum(n) FROM parts GROUP BY CUBE (k, j)")
        self.db.run("CREATE MATERIALIZED VIEW stored_rollup AS SELECT k, sum(n) FROM parts GROUP BY ROLLUP (k)")
        labelled = "SELECT CASE grouping(k) WHEN 1 THEN 'all' ELSE k END, sum(n) FROM parts GROUP BY ROLLUP (k)"
        for query, mark, values in (
            ("SELECT k, sum(n) FROM parts GROUP BY ROLLUP (k)", "pie", [8, 4, 3]),
            ("SELECT upper(k), sum(n) FROM parts GROUP BY ROLLUP (1) ORDER BY 2", "bar", [3, 4, 8]),
            ("SELECT j, sum(n), rank() OVER (ORDER BY j) FROM parts GROUP BY ROLLUP (j)", "pie", [13, 2]),
            ("SELECT k, sum(n) FROM parts GROUP BY ROLLUP (k, j) HAVING grouping(j) = 1", "pie", [8, 4, 3]),
            ("SELECT k, sum FROM rolled", "pie", [8, 4, 3]),
            ("SELECT * FROM stored_rollup", "pie", [4, 3]),
            (labelled, "pie", [8, 4, 3]),
            (labelled, "bar", [15, 8, 4, 3]),
            ("SELECT k, sum(n) FROM parts GROUP BY ROLLUP (k) ORDER BY 2", "table", [3, 4, 8, 15]),
        ):
            with self.subTest(query, mark=mark):
                chart = self.draw(query, f"mark => '{mark}'")
                self.assertEqual(
                    ([row["sum"] for row in chart.rows], "ROLLUP" in chart.warnings), (values, 15 not in values)
                )


class FirstGuesses(ChartTest):
    def test_numeric_keys_are_not_amounts(self):
        year, month = "extract(year FROM day) AS year", "extract(month FROM day) AS month"
        self.db.run(
            f"CREATE VIEW yearly AS SELECT count(*), {year}, delay::numeric "
            "AS d FROM flights WHERE delay = 1 GROUP BY 2, 3"
        )
        for query, roles in (
            (f"SELECT {year}, count(*) FROM flights GROUP BY 1", ("bar", {"x": "year", "y": "count"})),
            ("SELECT count, year FROM yearly", ("bar", {"x": "year", "y": "count"})),
            ("SELECT count, d FROM yearly", ("bar", {"x": "d", "y": "count"})),
            (f"SELECT {year}, count(*), sum(delay) FROM flights GROUP BY 1", ("line", {"x": "year", "y": "count"})),
            (
                f"SELECT size, {year}, count(*) FROM flights GROUP BY 1, 2",
                ("bar", {"x": "size", "y": "count", "color": "year"}),
            ),
            (
                f"SELECT {month}, {year}, count(*) FROM flights GROUP BY 1, 2",
                ("heatmap", {"x": "month", "y": "year", "color": "count"}),
            ),
            ("SELECT i, count(*) FROM generate_series(1, 900) i GROUP BY 1", ("line", {"x": "i", "y": "count"})),
            ("SELECT count(*), sum(delay) FROM flights GROUP BY origin", ("scatter", {"x": "count", "y": "sum"})),
        ):
            with self.subTest(query):
                self.assertEqual(self.draw(query).roles, roles)
        counts = f"SELECT count(*), size, {year} FROM flights GROUP BY 2, 3"
        self.assertEqual(
            self.draw(counts, "mark => 'line'").roles, ("line", {"x": "year", "y": "count", "color": "size"})
        )
        for channel in ("x => year", "y => count"):
            self.assertEqual(
                self.draw("SELECT year, count FROM yearly", channel).roles, ("bar", {"x": "year", "y": "count"})
            )

    def test_lines_show_missing_days(self):
        def draw(function, condition):
            chart = self.draw(
                f"SELECT day, {function}(delay) FROM flights WHERE day < '2001-05-01' AND {condition} GROUP BY 1"
            )
            return len(re.findall(r'<path d="[^"]*[aA]', chart.svg)), chart.warnings

        across = "a line runs across missing periods, which have no rows"
        self.assertEqual(draw("count", "origin IN ('A1', 'A2')"), (8, "a line has gaps, where values are missing"))
        self.assertEqual(draw("avg", "origin IN ('A1', 'A2')"), (8, across))
        self.assertEqual(draw("count", "day <> '2001-02-01'"), (2, across))
        self.assertEqual(draw("count", "extract(isodow FROM day) < 6"), (0, ""))

    def test_stacked_counts_are_zero_in_missing_periods(self):
        query = (
            "SELECT date '2001-01-01' + d AS day, s, count(*) FROM unnest(ARRAY[0, "
            "1, 9]) d, (VALUES ('a'), ('b')) v (s) GROUP BY 1, 2"
        )
        self.assertEqual(
            self.draw(query, "mark => 'area'").warnings, "an area is zero in missing periods, which have no rows"
        )

    def test_a_parameter_may_be_called_rise(self):
        self.db.run("CREATE CHART growth (rise int DEFAULT 1) AS SELECT 41 + rise AS n")
        self.assertIn("43", self.db.run("SELECT alt_text FROM chart('growth', rise => 2)"))

    def test_measures_of_different_sizes(self):
        query = (
            "SELECT extract(month FROM day) AS month, sum(delay) * 1000 "
            "AS revenue, avg(delay) AS aov FROM flights GROUP BY 1"
        )
        chart = self.draw(query)
        self.assertEqual(
            chart.warnings,
            (
                '"aov" is much smaller than "revenue": each measure is drawn in '
                "its own facet; map one to y2 to share a panel"
            ),
        )
        self.assertEqual(
            (chart.labels.count("12"), len(chart.rows), sorted(chart.rows[0])), (2, 12, ["aov", "month", "revenue"])
        )
        self.assertIn(
            "lies flat", self.draw(query, "x => month, draw => 'line', y => revenue, draw => 'line', y => aov").warnings
        )
        self.assertNotIn("smaller", self.draw(query, "x => month, y => revenue, y2 => aov").warnings)

    def test_kpi(self):
        def change_color(values, options=""):
            svg = self.draw(
                f"VALUES (date '2001-06-01', {values[0]}), ('2001-07-01', {values[1]})", f"mark => 'kpi'{options}"
            ).svg
            return re.search(r'fill="(#\w+)"[^>]*>[▲▼]', svg)[1]

        good, bad = change_color((1, 2)), change_color((2, 1))
        self.assertEqual([change_color(values, ", rise => 'bad'") for values in ((1, 2), (2, 1))], [bad, good])
        self.assertEqual(len({good, bad, change_color((1, 2), ", rise => 'neutral'")}), 3)
        self.assertRegex(self.db.error("SELECT * FROM kpi((SELECT 1), rise => 'up')"), "^22023 .*good, bad, neutral")
        months = "SELECT * FROM (VALUES (date '2001-06-01', 500000), ('2001-07-01', 6)) v (month, n)"
        self.assertEqual(self.draw(months, "mark => 'kpi'").labels, ["n (Jul 2001)", "6", "▼ >99.9% vs Jun 2001"])
        self.assertEqual(self.draw(months, "mark => 'kpi', title => 'T'").labels[:3], ["T", "Jul 2001", "6"])
        self.assertEqual(
            self.draw("SELECT min(day), count(*) FROM flights").labels, ["min", "Jan 1, 2001", "count", "1,200"]
        )
        unused = self.draw("SELECT day, day + 1 AS next, delay FROM flights WHERE day < '2001-01-09'", "mark => 'kpi'")
        self.assertEqual(unused.warnings, 'column "next" is left out of the kpi')

    def test_table(self):
        rows = "VALUES ('a', 1998, 13990.9::float8), ('b', 1997, 8976.33), ('c', 1997, 4968), ('d', 1996, 0)"
        chart = self.draw(rows, "mark => 'table'")
        self.assertEqual(
            [line.split()[:3] for line in chart.text.splitlines()[1:]],
            [["a", "1998", "13,990.90"], ["b", "1997", "8,976.33"], ["c", "1997", "4,968.00"], ["d", "1996", "0.00"]],
        )
        wide = self.draw("SELECT date '1990-01-11'" + ", repeat('word ', 9)" * 13, "mark => 'table'")
        self.assertIn("Jan 11, 1990", wide.labels)
        self.assertRegex(wide.labels[-1], r"… and \d more columns")

    def test_long_names_are_horizontal_in_any_order(self):
        query = "SELECT 'A rather long name ' || i, sum(i) FROM generate_series(1, {}) i GROUP BY 1 ORDER BY 2 DESC"
        for count, shown in ((20, 20), (37, 37), (55, 36)):
            chart = self.picture(query.format(count))
            self.assertNotIn("rotate", chart.svg)
            self.assertEqual(sum(label.startswith("A rather") for label in chart.labels), shown)

    def test_labels_are_abbreviated_alike(self):
        self.assertEqual(self.draw("VALUES ('a', 14000), ('b', 8976), ('c', 312)").labels[-3:], ["14k", "8.98k", "312"])

    def test_outliers_do_not_squeeze_a_histogram(self):
        query = "SELECT i % 100 FROM generate_series(1, 5000) i UNION ALL VALUES (-1100), (1700)"
        chart = self.picture(query)
        self.assertRegex(chart.warnings, "^2 of 5002 values lie outside 0 to 1[01].,")
        self.assertIn("Not shown: 2 of 5,002 values", chart.svg)
        self.assertEqual(self.picture(query, "bins => 20").warnings, "")
        self.assertRegex(self.picture(query, "mark => 'density'").warnings, "^2 of 5002 values lie outside")

    def test_smooth(self):
        def heights(query, options=""):
            svg = self.picture(
                query, f"mark => 'smooth', y_min => 0, y_max => 100, y_label => 'y', x_label => 'x'{options}"
            ).svg
            return [float(y) for y in re.findall(r"[\d.]+[ ,]([\d.]+)", max(re.findall(r' d="([^"]*)"', svg), key=len))]

        straight = heights("VALUES (0, 0), (1, 100)", ", method => 'ols'")
        for count in (1000, 30000):
            noisy = f"SELECT i, i * 100.0 / {count} + i % 2 * 20 - 10 FROM generate_series(0, {count}) i"
            for method in ("loess", "ols"):
                errors = [abs(a - b) for a, b in zip(heights(noisy, f", method => '{method}'"), straight, strict=True)]
                self.assertLess(max(errors), 2)
        arch = "SELECT i, i * (100 - i) / 25.0 FROM generate_series(0, 100) i"
        for options, peak in ((", span => 0.1", 1), (", method => 'nw', span => 0.1", 1), (", method => 'ols'", 0.66)):
            self.assertAlmostEqual(
                (straight[0] - min(heights(arch, options))) / (straight[0] - straight[-1]), peak, delta=0.02
            )
        self.assertIn(
            "delay trend",
            self.db.run("SELECT svg FROM (SELECT day, delay FROM flights VISUALISE DRAW point DRAW smooth) c"),
        )
        self.assertIn("two different x values", self.draw("VALUES (1, 1), (1, 2)", "mark => 'smooth'").warnings)

    def test_the_font_has_the_characters_of_names(self):
        names = "VALUES ('王喆', 1), ('李堃', 2), ('张珺', 3)"
        self.assertEqual(self.picture(names, "mark => 'bar'").warnings, "")
        self.assertIn("U+20BB7", self.picture(f"{names}, ('𠮷田', 4)", "mark => 'bar'").warnings)

    def test_warnings_are_true(self):
        zeros = "SELECT CASE WHEN i <= 80 THEN 0 ELSE i % 50 + 1 END FROM generate_series(1, 30000) i"
        self.assertRegex(self.picture(zeros, "x_scale => 'log'").warnings, "^80 values are negative or zero")
        self.assertRegex(self.picture("VALUES (0), (1)", "x_scale => 'log'").warnings, "^1 value is negative or zero")
        series = "SELECT i / 100, 's' || i % 100, i FROM generate_series(0, 20099) i"
        self.assertNotIn("thinned", self.picture(series, "mark => 'line'").warnings)
        self.assertRegex(
            self.picture("SELECT delay, delay, origin FROM flights", "mark => 'scatter'").warnings,
            "the others share one colour$",
        )

    def test_negative_parts(self):
        costs = "VALUES ('rent', -800), ('food', -300), ('fun', -60)"
        self.assertEqual(sorted(self.draw(costs, "mark => 'pie'").labels), ["food 25.9%", "fun 5.17%", "rent 69%"])
        for mark in ("donut", "treemap"):
            chart = self.draw(costs, f"mark => '{mark}'")
            self.assertEqual(([row["column2"] for row in chart.rows], chart.warnings), ([-800, -300, -60], ""))
            self.assertIn("Highest −60 (fun), lowest −800 (rent)", chart.alt_text)

    def test_a_donut_without_its_negative_parts_claims_no_total(self):
        labels = self.draw("SELECT * FROM (VALUES ('a', 590), ('b', -300)) t (kind, amount)", "mark => 'donut'").labels
        self.assertEqual(labels, ["Negative values are not shown", "a 100%"])

    def test_distinct_groups_have_distinct_marks(self):
        def list_marks(query, options):
            page = self.db.run(f"SELECT convert_from(image, 'UTF8') FROM chart(({query}), {options}, format => 'html')")
            return sorted(re.findall(r' data-(x|null|color)="([^"]*)"', page)), page

        first = 1790000000000000001
        self.db.run(f"""CREATE TABLE ads AS SELECT {first} + i % 3 AS id, 1 AS amount FROM generate_series(1, 30000) i;
                        INSERT INTO ads VALUES (7, 1), (NULL, 1)""")
        ids = [str(first + n) for n in range(3)] + ["7"]
        for query in "SELECT id, sum(amount) AS amount FROM ads GROUP BY 1", "SELECT * FROM ads":
            for mark in "bar", "donut":
                marks, _ = list_marks(query, f"x => id, y => amount, mark => '{mark}'")
                self.assertEqual(marks, [("null", "x")] + [("x", one) for one in ids], (query, mark))
        table = self.draw("SELECT id, sum(amount) AS amount FROM ads GROUP BY 1", "mark => 'table'")
        self.assertLessEqual(set(ids), set(table.labels))
        times = f"SELECT {first} + i * 1000000000::bigint AS at, i AS amount FROM generate_series(1, 100) i"
        self.assertEqual(len(self.draw(times, "x => at, y => amount, mark => 'bar'").rows), 100)

        marks, page = list_marks("SELECT * FROM (VALUES (NULL, 1), ('(null)', 2), ('', 3)) t (k, n)", "mark => 'bar'")
        self.assertEqual(marks, [("null", "x"), ("x", ""), ("x", "(null)")])
        self.assertIn(">(empty)<", page)

    def test_null_is_a_category_among_numbers(self):
        for mark in ("bar", "pie", "funnel", "box"):
            chart = self.draw("VALUES (0, 5), (NULL, 9), (1, 3)", f"mark => '{mark}'")
            self.assertEqual(
                ({row["column1"]: row["column2"] for row in chart.rows}, chart.warnings),
                ({"0": 5, "1": 3, "(null)": 9}, ""),
            )
        continuous = self.draw("SELECT nullif(i, 7), i FROM generate_series(1, 99) i", "mark => 'bar'")
        self.assertRegex(continuous.warnings, "^1 of 99 rows are dropped")

    def test_units_follow_the_title(self):
        for options, label in (
            ("title => 'Requests'", "85.7k"),
            ("title => '请求'", "8.57万"),
            ("", "8.57万"),
            ("title => 'R', locale => 'zh'", "8.57万"),
        ):
            self.assertIn(label, self.draw("VALUES ('/价格', 85700), ('/', 1)", options).labels)

    def test_csv_has_no_formulas(self):
        texts = ["=1+1", "+1", "-1+2", "@SUM(A1)", " =A1", "＝A1", '=HYPERLINK("a","b")', "-inf"]
        values = ", ".join(f"('{text}', -2.5)" for text in [*texts, "-7", "a=b"])
        self.db.run(f"""CREATE CHART risky AS SELECT * FROM (VALUES {values}) v ("=name", "a\n=b")""")
        rows = list(csv.reader(io.StringIO(self.server.http("/charts/sightline/risky.csv")[1].decode())))
        self.assertEqual(
            rows, [["'=name", "a\n=b"], *(["'" + text, "-2.5"] for text in texts), ["-7", "-2.5"], ["a=b", "-2.5"]]
        )
        numbers = self.db.run("SELECT convert_from(image, 'UTF8') FROM bar_chart((VALUES (-5, -1)), format => 'csv')")
        self.assertEqual(numbers, "column1,column2\n-5,-1\n")


class Paths(ServerTest):
    def test_the_listed_path_opens_the_chart(self):
        self.db.run('CREATE CHART "up 5% / down? #1" AS SELECT 1 AS n')
        path = self.db.run("SELECT path FROM sys.charts")
        self.assertEqual(path, f"/charts/{self.tenant}/up%205%25%20%2F%20down%3F%20%231.png")
        status, body = self.server.http(path)
        self.assertEqual((status, body[:4]), (200, b"\x89PNG"))
