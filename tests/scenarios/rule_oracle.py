"""Random segment rules over random rows, and an evaluator that shares no code with the server."""

import itertools
import json
import operator
import os
import random
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from fractions import Fraction

SCHEMA = """
CREATE TYPE tier AS ENUM ('free', 'gold');
CREATE TABLE people (id int PRIMARY KEY, city text, age int, spent numeric(10, 2), score float8, active boolean,
                     born date, seen timestamptz, tier tier, tags text[]);
CREATE TABLE orders (person bigint REFERENCES people, day date, amount numeric(10, 2), items int, shop varchar(20));
CREATE TABLE events (person int REFERENCES people, at timestamptz, kind text, sent date) PARTITION BY (month(at));
CREATE ENTITY person ON people;
CREATE SEGMENT staff ON person STATIC
"""
CITIES = ["北京", "上海", "Berlin", "bern", "O'Fallon", "100%", "a_b", "a\\b", ""]
KINDS = ["view", "cart", "buy"]
TAGS = ["new", "贵宾", "a,b"]
COLUMNS = {
    "people": {"city": "text", "age": "number", "spent": "number", "score": "number", "active": "boolean",
               "born": "time", "seen": "time", "tier": "label", "tags": "list"},
    "orders": {"day": "time", "amount": "number", "items": "number", "shop": "text"},
    "events": {"at": "time", "kind": "text", "sent": "time"},
}  # fmt: skip
TIMES = {"orders": "day", "events": "at"}
ORDER = {"=": operator.eq, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
COMPLEMENTS = {"!=": "=", "not_in": "in", "not_contains": "contains", "has_none": "has_any", "is_not_set": "is_set"}


def quote(value):
    text = value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
    return "'" + text.replace("'", "''") + "'"


def read_ids(db, query):
    return [int(key) for (key,) in db.rows(f"SELECT id FROM ({query}) q ORDER BY 1")]


def parse_days(text):
    return timedelta(days=int(text.split()[0]))


def to_instant(value):
    return value if isinstance(value, datetime) else datetime.combine(value, time(), UTC)


class World:
    """Rows in a tenant, and the same rows in Python."""

    def __init__(self, db, size=60, seed=None):
        self.seed = int(os.environ.get("SIGHTLINE_TEST_SEED") or seed or random.randrange(1 << 32))
        self.db, self.random, self.size = db, random.Random(self.seed), size
        self.now = self.start = datetime.now(UTC).replace(minute=0, second=0, microsecond=0)
        self.rows = {table: [] for table in COLUMNS}
        self.staff = set(self.random.sample(range(size), size // 3))
        db.run(f"SET TimeZone = 'UTC'; {SCHEMA}")
        db.run("INSERT INTO staff (id) VALUES " + ", ".join(f"({key})" for key in self.staff))
        self.insert("people", [{"id": key} for key in range(size)])
        self.add_activity(size * 3)

    def add_activity(self, count):
        # Some rows belong to nobody, and some people have no rows.
        for table, factor in (("orders", 1), ("events", 2)):
            owners = [None, self.size, *range(self.size * 3 // 4)]
            self.insert(table, [{"person": self.random.choice(owners)} for _ in range(count * factor)])

    def insert(self, table, rows):
        for row in rows:
            row.update({name: self.make_cell(name) if self.random.random() > 0.15 else None for name in COLUMNS[table]})
        with self.db.raw.cursor().copy(f"COPY {table} FROM STDIN") as copy:
            for row in rows:
                copy.write_row(list(row.values()))
        self.rows[table] += rows

    def make_cell(self, name):
        pick, number = self.random.choice, self.random.randrange
        moment = self.start - timedelta(hours=6 * number(-12, 120))
        values = {
            "city": pick(CITIES), "shop": pick(CITIES), "kind": pick(KINDS), "age": number(-2, 9), "items": number(5),
            "spent": Decimal(number(-4, 40)) / 4, "amount": Decimal(number(-4, 20)) / 4, "score": number(20) / 4,
            "active": pick([True, False]), "tier": pick(["free", "gold"]), "tags": self.random.sample(TAGS, number(4)),
            "seen": moment, "at": moment,
        }  # fmt: skip
        return values.get(name, moment.date())

    def make_tree(self, make_leaf, depth):
        choice = self.random.random()
        if choice < 0.2:
            return {"not": self.make_tree(make_leaf, depth)}
        if depth == 0 or choice < 0.2 + 0.5 / depth:
            return make_leaf()
        count = self.random.choice([0, 1, 2, 2, 2, 2, 3, 3])
        return {self.random.choice(["all", "any"]): [self.make_tree(make_leaf, depth - 1) for _ in range(count)]}

    def make_rule(self):
        while True:
            rule = self.make_tree(self.make_condition, self.random.randint(1, 5))
            if json.dumps(rule).count("{") <= 20:
                return rule

    def make_condition(self):
        pick, choice = self.random.choice, self.random.random()
        if choice < 0.45:
            return self.make_attribute("people")
        if choice < 0.52:
            return {"segment": "staff"}
        table = pick(["orders", "events"])
        rule, measure = {"did": table}, pick(["exists", "count", "of", "of", "first", "last", "sequence"])
        if self.random.random() < 0.5:
            rule["where"] = self.make_tree(lambda: self.make_attribute(table), 1)
        if table == "events" and self.random.random() < 0.2:
            rule["time"] = "sent"
        bounds = self.random.randint(1 if measure in ("first", "last") else 0, 2)
        for key in self.random.sample(["within", "since", "until"], bounds):
            rule[key] = self.make_period() if key == "within" else self.make_value(rule.get("time", TIMES[table]))
        if measure == "count":
            rule |= self.make_comparison("number", "items")
        elif measure == "of":
            function = pick(["sum", "avg", "min", "max"]) if table == "orders" else "count_distinct"
            column = pick(["amount", "items"] if table == "orders" else ["kind", "sent"])
            rule |= {"measure": function, "of": column} | self.make_comparison("number", "amount")
        elif measure == "sequence":
            steps = [self.make_tree(lambda: self.make_attribute(table), 0) for _ in range(pick([2, 2, 3]))]
            rule |= {"sequence": steps, "window": self.make_period()}
        elif measure != "exists":
            rule["measure"] = measure
        return rule

    def make_attribute(self, table):
        name, kind = self.random.choice(list(COLUMNS[table].items()))
        return {"column": name} | self.make_comparison(kind, name)

    def make_period(self):
        return f"{self.random.choice([1, 3, 7, 20])} days"

    def make_value(self, name):
        value = self.make_cell(name)
        if isinstance(value, datetime):
            return self.random.choice([value.isoformat(" "), value.date().isoformat()])
        if isinstance(value, list):
            return self.random.choice(TAGS)
        if isinstance(value, Decimal):
            return self.random.choice([str(value), float(value)])
        return value.isoformat() if isinstance(value, date) else value

    def make_comparison(self, kind, name):
        operators = {
            "text": "= != in not_in contains not_contains starts_with ends_with",
            "label": "= != in not_in",
            "number": "= != < <= > >= between in not_in",
            "boolean": "= !=",
            "time": "= != < <= > >= between within within_next older_than",
            "list": "has_any has_all has_none",
        }
        op = self.random.choice([*operators[kind].split() * 2, "is_set", "is_not_set"])
        if op.endswith("_set"):
            return {"op": op}
        if op in ("within", "within_next", "older_than"):
            value = self.make_period()
        elif op in ("between", "in", "not_in") or kind == "list":
            value = [self.make_value(name) for _ in range(2 if op == "between" else self.random.randint(1, 4))]
        elif op.endswith(("contains", "_with")):
            value = self.random.choice(["BER", "n", "京", "%", "_", "\\", "'", "", "ie"])
        else:
            value = self.make_value(name)
        return {"op": op, "value": value}

    def select(self, rule):
        return [row["id"] for row in self.rows["people"] if self.holds(rule, row)]

    def holds(self, rule, row):
        if "not" in rule:
            return not self.holds(rule["not"], row)
        for key, combine in (("all", all), ("any", any)):
            if key in rule:
                return combine(self.holds(part, row) for part in rule[key])
        if "column" in rule:
            return self.compare(row[rule["column"]], rule["op"], rule.get("value"))
        return row["id"] in self.staff if "segment" in rule else self.did(rule, row["id"])

    def did(self, rule, key):
        column, measure = rule.get("time", TIMES[rule["did"]]), rule.get("measure", "count")
        rows = [
            r for r in self.rows[rule["did"]] if r["person"] == key and self.holds(rule.get("where", {"all": []}), r)
        ]
        if measure in ("first", "last"):
            times = [r[column] for r in rows if r[column] is not None]
            return self.is_in_period(rule, (min if measure == "first" else max)(times, default=None))
        rows = [r for r in rows if self.is_in_period(rule, r[column])]
        if "sequence" in rule:
            return self.has_sequence(rule, [r for r in rows if r[column] is not None], column)
        if "op" not in rule:
            return bool(rows)
        values = [r[rule["of"]] for r in rows if r[rule["of"]] is not None] if "of" in rule else rows
        measures = {
            "count": len, "count_distinct": lambda v: len(set(v)), "sum": sum,
            "avg": lambda v: Fraction(sum(v)) / len(v) if v else None,
            "min": lambda v: min(v, default=None), "max": lambda v: max(v, default=None),
        }  # fmt: skip
        return self.compare(measures[measure](values), rule["op"], rule.get("value"))

    def has_sequence(self, rule, rows, column):
        candidates = [[n for n, row in enumerate(rows) if self.holds(step, row)] for step in rule["sequence"]]
        for chosen in itertools.product(*candidates):
            times = [rows[n][column] for n in chosen]
            is_distinct = len(set(chosen)) == len(chosen)
            if is_distinct and times == sorted(times) and times[-1] - times[0] <= parse_days(rule["window"]):
                return True
        return False

    def is_in_period(self, rule, moment):
        if "within" in rule and (moment is None or to_instant(moment) <= self.now - parse_days(rule["within"])):
            return False
        return all(self.compare(moment, op, rule[key]) for key, op in (("since", ">="), ("until", "<=")) if key in rule)

    def compare(self, cell, op, value):
        if op in COMPLEMENTS:
            return not self.compare(cell, COMPLEMENTS[op], value)
        if cell is None or op == "is_set":
            return cell is not None
        if op == "in":
            return any(self.compare(cell, "=", item) for item in value)
        if op == "between":
            return self.compare(cell, ">=", value[0]) and self.compare(cell, "<=", value[1])
        if op in ("has_any", "has_all"):
            return (any if op == "has_any" else all)(item in cell for item in value)
        if op in ("contains", "starts_with", "ends_with"):
            test = {"contains": str.__contains__, "starts_with": str.startswith, "ends_with": str.endswith}[op]
            return test(cell.lower(), value.lower())
        if op == "within":
            return self.now - parse_days(value) < to_instant(cell) <= self.now
        if op == "older_than":
            return to_instant(cell) <= self.now - parse_days(value)
        if op == "within_next":
            start = self.now if isinstance(cell, datetime) else self.now.date()
            return start <= cell and to_instant(cell) <= self.now + parse_days(value)
        if isinstance(cell, date):
            if len(value) > len("2026-01-01"):
                return ORDER[op](cell, datetime.fromisoformat(value))
            return ORDER[op](to_instant(cell).date(), date.fromisoformat(value))
        return ORDER[op](cell, value) if isinstance(cell, str | bool) else ORDER[op](Fraction(cell), Fraction(value))

    def check_rule(self, test, rule):
        """Compares the query of a rule, that of its negation, and its preview with the evaluator."""
        with test.subTest(f"SIGHTLINE_TEST_SEED={self.seed} {json.dumps(rule)}"), self.db.raw.transaction():
            self.now = self.db.raw.execute("SELECT now()").fetchone()[0]
            queries = [self.db.run(f"SELECT segment_query('person', {quote(r)})") for r in (rule, {"not": rule})]
            members, others = (read_ids(self.db, query) for query in queries)
            test.assertEqual(members, self.select(rule), queries[0])
            test.assertEqual(sorted(members + others), list(range(self.size)), queries[1])
            preview = json.loads(self.db.run(f"SELECT segment_preview('person', {quote(rule)}, 'staff')"))
            counts = [preview[key] for key in ("total", "members", "entering", "leaving")]
            found = set(members)
            test.assertEqual(counts, [self.size, len(found), len(found - self.staff), len(self.staff - found)])
            test.assertEqual([int(row[0]) for row in preview["samples"]["members"]], members[:10])
            parts = preview["conditions"]
            test.assertIn(len(members), parts.values())
            test.assertEqual(parts, {path: len(self.select(find_part(rule, path))) for path in parts})

    def check_refresh(self, test, rule):
        """Compares a segment with its query after a change of each table."""
        with test.subTest(f"SIGHTLINE_TEST_SEED={self.seed} {json.dumps(rule)}"):
            self.db.run(f"CREATE OR REPLACE SEGMENT saved ON person WITH (rule = {quote(rule)})")
            self.add_activity(3)
            key = self.random.randrange(self.size)
            self.db.run(f"DELETE FROM orders WHERE person = {key}; DELETE FROM staff WHERE id = {key}")
            self.rows["orders"] = [row for row in self.rows["orders"] if row["person"] != key]
            self.staff.discard(key)
            with self.db.raw.transaction():
                self.now = self.db.raw.execute("SELECT now()").fetchone()[0]
                self.db.run("REFRESH SEGMENT saved")
                test.assertEqual(read_ids(self.db, "TABLE saved"), self.select(rule))


def find_part(rule, path):
    for step in path.replace("[", ".").replace("]", "").split(".")[1:]:
        rule = rule[int(step) if step.isdigit() else step]
    return rule
