"""The tables that random queries read, and their rows: few values, so that they meet, and now and then one at a type's edge."""

import dataclasses
import random

# Of each type the usual values and the rare ones. Floats are halves and quarters, whose sum is the same in any order.
VALUES = {
    "int2": ([-1, 0, 1, 2, 3], [32767, -32768]),
    "int4": ([-7, -1, 0, 1, 2, 3, 10], [2147483647, -2147483648, 65536]),
    "int8": ([-2, 0, 1, 2, 3, 100], [2**63 - 1, -(2**63), 2**53 + 1]),
    "numeric": (["0", "1", "1.0", "2", "2.50", "-1.5", "0.001", "10"], ["NaN", "123456789012345678901234567890.123"]),
    "numeric(8,2)": (["0", "1", "2", "2.5", "-1.5", "0.01"], ["999999.99", "-999999.99"]),
    "float8": ([0, 1, 2, 2.5, -1.5, 0.25], ["NaN", "Infinity", "-Infinity", "-0"]),
    "float4": ([0, 1, 2, 2.5, -1.5, 0.25], ["NaN", "Infinity", "-0"]),
    "text": (["", "a", "A", "ab", "b", "1", "中文", "中"], ["a ", "a%", "a_b", "a\\b", "é", "😀"]),
    "varchar(5)": (["", "a", "ab", "B", "中文"], [" a", "数据库系统"]),
    "char(3)": (["", "a", "ab", "B", "中文"], [" a", "abc"]),
    "bool": (["true", "false"], ["true"]),
    "date": (["2024-02-29", "2024-03-01", "2023-12-31", "1970-01-01"], ["0001-01-01", "9999-12-31", "infinity"]),
    "timestamp": (["2024-02-29", "2024-02-29 12:30:45.5", "2024-03-01", "1969-12-31 23:59:59"], ["1500-06-01", "-infinity"]),
    "timestamptz": (["2024-02-29 00:00+00", "2024-02-29 12:30:45.5+08", "2024-03-10 07:30+00"], ["1969-12-31 23:59:59+00", "infinity"]),
    "time": (["00:00", "12:30:45.5", "23:59:59"], ["24:00"]),
    "interval": (["0", "1 day", "24:00:00", "1 mon", "-01:30:00", "1 day 00:00:00.5"], ["1 year -3 days", "-2 mons"]),
    "uuid": ([f"{digit}0000000-0000-0000-0000-000000000001" for digit in "07f"], ["80000000-0000-0000-0000-000000000000"]),
    "bytea": (["", "a", "ab", "\\x00ff"], ["\\x00"]),
    "text[]": (["{}", "{a}", "{a,b}", "{中,a,a}", "{a,NULL}"], ['{""}']),
    "int4[]": (["{}", "{1}", "{1,2}", "{3,1,1}", "{1,NULL}"], ["{NULL}"]),
    "jsonb": (['{"a": 1}', '{"a": "中", "b": [1]}', "[1, 2]", "1", "null"], ["{}", '{"a": null}']),
}
# A name has one type everywhere; `id` tells the rows of a table apart.
COLUMNS = {
    "id": "int4", "s": "int2", "i": "int4", "l": "int8", "n": "numeric", "m": "numeric(8,2)", "f": "float8", "t": "text",
    "v": "varchar(5)", "b": "bool", "d": "date", "ts": "timestamp", "a": "int4[]", "j": "jsonb",
    "r": "float4", "c": "char(3)", "z": "timestamptz", "tm": "time", "iv": "interval", "u": "uuid", "y": "bytea", "ta": "text[]",
}
TABLES = {
    "t1": "id s i n f t b d a z".split(),
    "t2": "id i l m f t v b ts j iv".split(),
    "t3": "id i t b r c z tm iv u y ta".split(),
    "keyed": "id i l n m t b d ts".split(),
}
# The columns of one more table, which only `shapes` reads: each with its type, and values of which some are equal.
SPELT = "spelt"
SPELLINGS = {
    "k_citext": ("citext", ["ann", "ANN", "Ann", "Bob", "bob", "cy"]),
    "k_char": ("char(3)", ["a", "a ", "B", "b", ""]),
    "k_bpchar": ("bpchar", ["a", "a ", "a  ", "b ", "b", "", " "]),
    "k_float8": ("float8", ["0", "-0", "NaN", "-NaN", "-1", "Infinity"]),
    "k_float4": ("float4", ["0", "-0", "NaN", "-NaN", "1"]),
    "k_numeric": ("numeric", ["1", "1.0", "1.00", "2.5", "2.50", "10", "NaN"]),
    "k_interval": ("interval", ["1 day", "24 hours", "2 days -24 hours", "1 mon", "30 days", "400 days", "1 year"]),
    "k_jsonb": ("jsonb", ["1", "1.0", "10", "[2.50]", "[2.5]", '{"a": 0}', '{"a": 0.0}']),
    "k_numerics": ("numeric[]", ["{1}", "{1.0}", "{1,2.0}", "{1.00,2}", "{10}"]),
    "k_range": ("numrange", ["[1,2)", "[1.0,2.00)", "[10,11)", "empty", "[1,1)"]),
}
COLUMNS |= {column: declared for column, (declared, _) in SPELLINGS.items()}
CONSTRAINTS = {("keyed", "id"): " PRIMARY KEY", ("keyed", "i"): " NOT NULL"}


def value(dice, declared, nulls=0.2):
    """A literal without a type."""
    if dice.random() < nulls:
        return "NULL"
    usual, rare = VALUES[declared]
    return f"'{dice.choice(rare if dice.random() < 0.08 else usual)}'"


@dataclasses.dataclass
class Table:
    """The first `aged` rows lie in a part, the others in memory; rows with an id among `deleted` are deleted at last."""

    name: str
    columns: list
    rows: list
    aged: int = 0
    deleted: tuple = ()

    def statements(self):
        if self.name == SPELT:
            yield "CREATE EXTENSION IF NOT EXISTS citext"
        yield f"DROP TABLE IF EXISTS {self.name}"
        columns = (f"{c} {COLUMNS[c]}{CONSTRAINTS.get((self.name, c), '')}" for c in self.columns)
        yield f"CREATE TABLE {self.name} ({', '.join(columns)})"
        yield from self.insert(self.rows[: self.aged])
        if self.aged:
            yield f"VACUUM FULL {self.name}"
        yield from self.insert(self.rows[self.aged :])
        if self.deleted:
            yield f"DELETE FROM {self.name} WHERE id IN ({', '.join(self.deleted)})"

    def insert(self, rows):
        if rows:
            yield f"INSERT INTO {self.name} VALUES " + ", ".join(f"({', '.join(row[c] for c in self.columns)})" for row in rows)


def generate(seed, edition):
    """All tables, with rows that hang on nothing but the arguments."""
    dice, tables = random.Random(f"tables {seed} {edition}"), []
    for name, columns in TABLES.items():
        count = dice.randint(6, 14) if dice.random() < 0.9 else dice.randint(0, 2)
        nulls = {c: 0 if (name, c) in CONSTRAINTS else dice.choice([0, 0.2, 0.2, 0.2, 0.6]) for c in columns}
        rows = []
        for key in dice.sample(range(count), count):
            row = dice.choice(rows) if rows and dice.random() < 0.15 else {c: value(dice, COLUMNS[c], nulls[c]) for c in columns}
            rows.append(row | {"id": str(key)})
        deleted = tuple(row["id"] for row in rows if dice.random() < 0.15)
        tables.append(Table(name, columns, rows, dice.choice([0, count, count // 2, dice.randint(0, count)]), deleted))
    return tables


def generate_spelt(seed: int, edition: int) -> Table:
    dice = random.Random(f"spelt {seed} {edition}")
    count, rows = dice.randint(8, 16), []
    for key in dice.sample(range(count), count):
        row = {c: "NULL" if dice.random() < 0.1 else f"'{dice.choice(texts)}'" for c, (_, texts) in SPELLINGS.items()}
        rows.append(row | {"id": str(key), "i": str(dice.randint(0, 1))})
    return Table(SPELT, ["id", "i", *SPELLINGS], rows, dice.choice([0, count, count // 2]))
