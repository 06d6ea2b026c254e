#!/usr/bin/env python3
"""Runs each construct that compares values, for each pair of related types, on PostgreSQL 15 and on Sightline.

The values are extreme, or equal but spelled differently.
A query that PostgreSQL answers must give the same rows and types.
"""

import argparse
import collections
import contextlib
import dataclasses
import itertools
import os
import random
import re
import sys
import tempfile
from pathlib import Path

# In front, so that `run` is that of the clients.
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients"))

from judge import Session, shown, types, values
from run import Postgres, Sightline

SETUP = [
    "CREATE EXTENSION IF NOT EXISTS citext",
    "CREATE TYPE level AS ENUM ('low', 'mid', 'high')",
    "CREATE TYPE price AS (amount numeric, unit text)",
    "CREATE DOMAIN day AS date",
]
ZONES = ["UTC", "America/New_York", "Asia/Shanghai"]
TEXTS = "|a|a |A|ab|b|中|{a}"
DATES = "-infinity|0001-01-01|1600-01-01|2024-03-09|2024-03-10|2024-11-03|9999-12-31|infinity"
TIMESTAMPS = (
    f"{DATES}|2024-03-09 23:00|2024-03-10 02:30|2024-03-10 03:30|2024-03-10 05:00|2024-03-09 16:00|2024-11-03 01:30"
)
FLOATS = "-Infinity|-1|-1e-20|-0|0|0.1|1|16777216|9007199254740992|1e30|Infinity|NaN|-NaN"

# The types of a family are compared with one another. Each also has a NULL.
FAMILIES = {
    "number": {
        "int2": "-32768|-1|0|1|32767",
        "int4": "-2147483648|-1|0|1|16777216|16777217|2147483647",
        "int8": "-9223372036854775808|0|1|16777217|9007199254740992|9007199254740993|9223372036854775807",
        "float4": FLOATS,
        "float8": f"{FLOATS}|1.0000000000000002|16777217",
        "numeric": "-Infinity|-1e-20|0|0.1|0.10|1|1.00|1.00000000000000000001|16777217|9007199254740993|1e30|NaN",
        "numeric(6,2)": "-9999.99|-1|0|0.1|0.5|1|9999.99",
        "numeric(38,30)": "-1e-20|0|0.1|1|1.00000000000000000001|16777217",
        "numeric(38,0)": "-1|0|1|16777217|9007199254740993|9223372036854775808|1e30",
    },
    "datetime": {"date": DATES, "day": f"{DATES}|300000-01-01", "timestamp": TIMESTAMPS, "timestamptz": TIMESTAMPS},
    "time": {
        "time": "00:00|01:00|12:00|23:59:59.999999|24:00",
        "timetz": "00:00+00|12:00+00|12:00+08|04:00+00|12:00-05|24:00+00",
        "interval": "-1 day|0|1 hour|12:00|1 day|24 hours|25 hours|30 days|1 mon|1 day -23 hours|100000 years",
    },
    "text": dict.fromkeys(["text", "varchar(5)", "char(3)", "char(5)", "bpchar", "name", "citext"], TEXTS),
    "network": {"inet": "10.0.0.0/8|10.0.0.1/8|10.0.0.1|9.0.0.1|::1", "cidr": "10.0.0.0/8|10.0.0.1/32|::1/128"},
    "boolean": {"bool": "false|true|yes"},
    "uuid": {"uuid": "|".join(digit * 32 for digit in "01aAf")},
    "bytea": {"bytea": r"|\x00|\x61|a|\x6100|\xff"},
    "jsonb": {"jsonb": 'null|1|1.0|10|2|"a"|true|[1]|[1.0]|{"a": 0}|{"a":0.0}|{}'},
    "enum": {"level": "low|mid|high"},
    "range": {"numrange": "empty|[1,2)|[1.0,2.00)|[1,2]|(,)|[10,)"},
    "row": {"price": "(1,a)|(1.0,a)|(10,a)|(2,)|(,)"},
    "integers": {"int4[]": "{}|{1}|{1,2}|{1,NULL}|{NULL}|{10}|{2}"},
    "numerics": {"numeric[]": "{}|{1}|{1.0}|{1,NULL}|{1,2}|{10}|{NaN}"},
    "floats": {"float8[]": "{}|{0}|{-0}|{NULL}|{NaN}|{-NaN}|{1}"},
}

# x is compared with y and z. `{ys}` has several values of y's type, and `{many}` enough of them to be packed.
CONDITIONS = {
    "equal": "{x} = {y}",
    "less": "{x} < {y}",
    "distinct": "{x} IS DISTINCT FROM {y}",
    "not distinct": "{x} IS NOT DISTINCT FROM {y}",
    "between": "{x} BETWEEN {y} AND {z}",
    "not between": "{x} NOT BETWEEN {z} AND {y}",
    "symmetric": "{x} BETWEEN SYMMETRIC {y} AND {z}",
    "in one": "{x} IN ({y})",
    "in": "{x} IN ({y}, {z})",
    "in list": "{x} IN ({ys})",
    "not in list": "{x} NOT IN ({ys}, {z})",
    "in long list": "{x} IN ({many})",
    "or": "{ors}",
    "and": "{ands}",
    "long or": "{many_ors}",
    "any": "{x} = ANY (ARRAY[{ys}])",
    "all": "{x} <= ALL (ARRAY[{y}])",
    "row equal": "({x}, 1) IN (({y}, 1), ({z}, 1))",
    "row less": "({x}, 1) < ({y}, 2)",
    "row between": "({x}, 1) BETWEEN ({y}, 0) AND ({z}, 0)",
}
CHOICES = {
    "case": "CASE {x} WHEN {y} THEN 1 WHEN {z} THEN 2 ELSE 3 END",
    "case list": "CASE {x} {whens} END",
    "nullif": "nullif({x}, {y})",
    "greatest": "greatest({x}, {y})",
    "least": "least({x}, {y}, {z})",
}
# Over the tables a and b.
QUERIES = {
    "in subquery": "SELECT id FROM {a} a WHERE v IN (SELECT v FROM {b} b)",
    "not in subquery": "SELECT id FROM {a} a WHERE v NOT IN (SELECT v FROM {b} b WHERE id > 0)",
    "subquery value": "SELECT id, v IN (SELECT v FROM {b} b WHERE id > 0) FROM {a} a",
    "correlated": "SELECT id, v IN (SELECT v FROM {b} b WHERE b.id >= a.id) FROM {a} a",
    "string in subquery": "SELECT {string} IN (SELECT v FROM {b} b WHERE id > 0)",
    "all subquery": "SELECT id, v >= ALL (SELECT v FROM {b} b WHERE id IN (2, 3)) FROM {a} a",
    "between subqueries": "SELECT id FROM {a} a "
    "WHERE v BETWEEN (SELECT v FROM {a} WHERE id = 1) AND (SELECT v FROM {b} WHERE id = 3)",
    "having": "SELECT count(*) FROM {a} a, {b} b GROUP BY a.id, b.id, a.v, b.v "
    "HAVING a.v IN (b.v) OR a.v BETWEEN b.v AND b.v",
    "using": "SELECT a.id, b.id FROM {a} a JOIN {b} b USING (v)",
    "over union": "SELECT count(*) FROM (SELECT v FROM {a} UNION ALL SELECT v FROM {b}) q WHERE v BETWEEN {y} AND {y}",
    "over with": "WITH q AS (SELECT v FROM {a} UNION ALL SELECT v FROM {b}) "
    "SELECT count(*) FROM q WHERE v IN ({y}, {y})",
    "intersect": "SELECT count(*) FROM (SELECT v FROM {a} INTERSECT SELECT v FROM {b}) q",
    "union": "SELECT count(*) FROM (SELECT v FROM {a} UNION SELECT v FROM {b}) q",
}
STRINGS, FIRST_CREATED = {19, 25, 1042, 1043}, 8000
NUMBER = re.compile(r"-?[\d.]+(e-?\d+)?")


@dataclasses.dataclass(frozen=True)
class Type:
    name: str
    texts: tuple

    @property
    def table(self):
        return "of_" + re.sub(r"\W", "_", self.name)

    def list_statements(self):
        """Half of the rows end up in a part."""
        rows = ["(0, NULL)", *(f"({number}, '{text}')" for number, text in enumerate(self.texts, 1))]
        yield f"CREATE TABLE {self.table} (id int, v {self.name})"
        yield f"INSERT INTO {self.table} VALUES {', '.join(rows[::2])}"
        yield f"VACUUM FULL {self.table}"
        yield f"INSERT INTO {self.table} VALUES {', '.join(rows[1::2])}"

    def draw_constants(self, form, count, rng):
        texts = itertools.islice(itertools.cycle(rng.sample(self.texts, min(5, len(self.texts) - 1))), count)
        if form == "cast":
            return [f"'{text}'::{self.name}" for text in texts]
        return [text if form == "number" and NUMBER.fullmatch(text) else f"'{text}'" for text in texts]


def fill_template(template, x, ys, z):
    return template.format(
        x=x,
        y=ys[0],
        z=z,
        ys=", ".join(ys[:5]),
        many=", ".join(ys),
        ors=" OR ".join(f"{x} = {y}" for y in ys[:5]),
        ands=" AND ".join(f"{x} <> {y}" for y in ys[:5]),
        many_ors=" OR ".join(f"{x} = {y}" for y in ys[:130]),
        whens=" ".join(f"WHEN {y} THEN {number}" for number, y in enumerate(ys[:5])),
    )


def generate_prepared(name, template, left, right, rng):
    """The constants are parameters, whose types are declared or inferred."""
    numbers = [1, 2, 1, 2, 1]
    expression = fill_template(template, "v", [f"${number}" for number in numbers], "$2")
    count = 2 if "$2" in expression else 1
    arguments = ", ".join(right.draw_constants("string", count, rng))
    for form, declared in {"declared": f"({', '.join([right.name] * count)})", "inferred": ""}.items():
        query = f"SELECT id, {expression} FROM {left.table}"
        yield f"{name}/{form}", f"DEALLOCATE ALL; PREPARE p{declared} AS {query}; EXECUTE p({arguments})"


def generate_queries(left, right, family, rng):
    """Yields the name and the text of each query for a pair of types."""
    forms = ["cast"] + ["string"] * (left == right) + ["number"] * (right.name in ("int8", "numeric"))
    for name, template in (CONDITIONS | CHOICES).items():
        third = rng.choice(family)
        tables = {"a": left, "b": right} | ({"c": third} if "{z}" in template else {})
        variants = []
        if "{y}" in template:
            variants.append(("columns", fill_template(template, "a.v", ["b.v"], "c.v"), tables))
            for form in forms[:2]:
                x = left.draw_constants(form, 1, rng)[0]
                others = {alias: ty for alias, ty in tables.items() if alias != "a"}
                variants.append((f"{form} first", fill_template(template, x, ["b.v"], "c.v"), others))
        for form in forms:
            ys, z = right.draw_constants(form, 520, rng), third.draw_constants(form, 1, rng)[0]
            variants.append((form, fill_template(template, "a.v", ys, z), {"a": left}))
        if "many" not in template:
            yield from generate_prepared(name, template, left, right, rng)
        for form, expression, used in variants:
            ids = ", ".join(f"{alias}.id" for alias in used)
            source = ", ".join(f"{ty.table} {alias}" for alias, ty in used.items())
            if name in CONDITIONS and rng.random() < 0.5:
                yield f"{name}/{form}", f"SELECT {ids} FROM {source} WHERE {expression}"
            else:
                yield f"{name}/{form}", f"SELECT {ids}, {expression} FROM {source}"
    for name, template in QUERIES.items():
        string = left.draw_constants("string", 1, rng)[0]
        yield (
            f"{name}/tables",
            template.format(a=left.table, b=right.table, string=string, y=right.draw_constants("cast", 1, rng)[0]),
        )


def generate_cases(families, seed):
    for title, family in families.items():
        zones = ZONES if title in ("datetime", "time") else ZONES[:1]
        for zone, left, right in itertools.product(zones, family, family):
            pair = f"{title}/{left.name}/{right.name}"
            for name, sql in generate_queries(left, right, family, random.Random(f"{seed} {pair} {zone}")):
                yield f"{pair}/{name}", zone, sql


def list_types(result):
    """Which of the string types a result has is left open. The OIDs of created types differ."""
    return ["text" if oid in STRINGS else "created" if oid >= FIRST_CREATED else oid for oid in types(result)]


def describe_difference(name, expected, actual):
    if actual.code:
        return shown(actual)
    if list_types(expected) != list_types(actual):
        return f"types {types(actual)} instead of {types(expected)}"
    # Of equal values, `greatest` may return any.
    is_exact = not re.search("greatest|least", name)
    wanted, found = (collections.Counter(values(result, is_exact)) for result in (expected, actual))
    if wanted == found:
        return None
    return f"missing {list(wanted - found)[:3]}, extra {list(found - wanted)[:3]}"


def run_cases(postgres, sightline, arguments):
    families = {
        title: [Type(name, tuple(texts.split("|"))) for name, texts in family.items()]
        for title, family in FAMILIES.items()
    }
    tables = [sql for family in families.values() for ty in family for sql in ty.list_statements()]
    for sql, session in itertools.product(SETUP + tables, (postgres, sightline)):
        if (result := session.ask(sql)).code:
            sys.exit(f"{sql}: {shown(result)}")
    cases = [case for case in generate_cases(families, arguments.seed) if re.search(arguments.only, case[0])]
    if arguments.sample:
        cases = random.Random(arguments.seed).sample(cases, min(arguments.sample, len(cases)))
    compared = failed = 0
    for name, zone, sql in cases:
        for session in (postgres, sightline):
            session.ask(f"SET TimeZone = '{zone}'")
        if (expected := postgres.ask(sql)).code:
            continue
        compared += 1
        if difference := describe_difference(name, expected, sightline.ask(sql)):
            failed += 1
            print(f"{name} | {zone} | {sql[:300]} | {difference}", flush=True)
    print(f"seed {arguments.seed}: {len(cases)} queries, {compared} answered by PostgreSQL, {failed} differ")
    return failed == 0 and compared > len(cases) / 2


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, help="starts this server")
    parser.add_argument("--sightline", type=int, default=os.environ.get("PGPORT"), help="the port of a running server")
    parser.add_argument("--seed", type=int, default=1, help="chooses the constants and the third type")
    parser.add_argument("--sample", type=int, default=0, help="runs only this many queries")
    parser.add_argument("--only", default="", help="a regular expression for names, such as number/float4/.*/between")
    arguments = parser.parse_args()
    if not arguments.binary and not arguments.sightline:
        parser.error("no server: give --binary or --sightline")
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="sightline-comparisons-")))
        folder.chmod(0o755)
        postgres, port = Postgres(folder), arguments.sightline
        stack.callback(postgres.stop)
        if arguments.binary:
            server = Sightline(arguments.binary, folder)
            stack.callback(server.stop)
            port = server.port
        sessions = (
            Session(postgres.port, "postgres", {"jit": "off"}),
            Session(port, "sightline", {"statement_timeout": "30s"}),
        )
        sys.exit(0 if run_cases(*sessions, arguments) else 1)


if __name__ == "__main__":
    main()
