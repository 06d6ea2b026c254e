"""Puts a query to both servers, and says what to think of the answers."""

import collections
import dataclasses
import decimal
import re

import wire
from forms import OPAQUE
from tree import group

DATABASE = "random_queries"
AGREE, WRONG, PANIC, INTERNAL = "agree", "wrong result", "panic, crash or hang", "internal error"
REFUSED, DATA, UNJUDGED = "refused by us only", "data error on one side", "refused by PostgreSQL"
TYPES = "types agree, rows are open"
CLASSES = [AGREE, TYPES, WRONG, PANIC, INTERNAL, REFUSED, DATA, UNJUDGED]
FAILURES = [WRONG, PANIC, INTERNAL]
LOST, TIMED_OUT = "08006", "57014"
NUMBERS, INTERVAL, CHARACTER = {20, 21, 23, 700, 701, 1700}, 1186, 1042
# The seconds that PostgreSQL takes these for when it compares intervals.
SECONDS = {"year": 360 * 86400, "mon": 30 * 86400, "day": 86400}
# What shows any one of equal values, such as 1.0 and 1.00.
CHOOSES = re.compile(r"\b(DISTINCT(?! FROM)|GROUP BY|ORDER BY|UNION(?! ALL)|INTERSECT|EXCEPT|min|max|mode|greatest|least)\b", re.I)


class Session:
    """A connection to a database of its own, which is made anew when it is lost."""

    def __init__(self, port, base, settings):
        self.port, self.settings, self.connection = port, settings, None
        first = wire.Connection(port, base)
        first.simple(f"DROP DATABASE IF EXISTS {DATABASE}")
        first.simple(f"CREATE DATABASE {DATABASE}")
        first.close()

    def ask(self, sql):
        """Raises ConnectionError if the server is gone."""
        self.connection = self.connection or wire.Connection(self.port, DATABASE, self.settings)
        try:
            return self.connection.simple(sql)[-1]
        except OSError as e:
            self.connection.close()
            self.connection = None
            return wire.Result(code=LOST, message=str(e))

    def set(self, name, value):
        """Also for later connections."""
        if self.settings.get(name) != value:
            self.settings[name] = value
            if (result := self.ask(f"SET {name} = {value}")).code:
                raise ConnectionError(shown(result))

    def ask_and_undo(self, sql):
        self.ask("BEGIN")
        result = self.ask(sql)
        self.ask("ROLLBACK")
        return result


@dataclasses.dataclass
class Verdict:
    """A class, what is alike in findings of one cause, and what each side said."""

    name: str
    sign: str = ""
    said: str = dataclasses.field(default="", compare=False)


def translate(sql: str) -> str:
    """The text for PostgreSQL: `/*(*/a/*|b)*/` becomes b."""
    return re.sub(r"/\*\(\*/.*?/\*\|(.*?)\)\*/", r"\1", sql).replace(OPAQUE, "coalesce")


def seconds(interval):
    total = sum(int(count) * SECONDS[unit] for count, unit in re.findall(r"([-+]?\d+) (year|mon|day)", interval))
    for sign, hours, minutes, rest in re.findall(r"(-?)(\d+):(\d+):([\d.]+)", interval):
        total += (-1 if sign else 1) * (int(hours) * 3600 + int(minutes) * 60 + decimal.Decimal(rest))
    return total


def amount(oid, text):
    """What is the same of all texts of equal values."""
    if text in (None, "NaN"):
        return text
    if oid == CHARACTER:
        return text.rstrip(" ")
    return decimal.Decimal(text) if oid in NUMBERS else seconds(text) if oid == INTERVAL else text


def values(result, exact=False):
    """The rows; unless `exact`, with numbers, intervals and `character`s that are equal as equal."""
    return [tuple(row if exact else map(amount, types(result), row)) for row in result.rows]


def types(result):
    return [oid for _, oid in result.columns]


def shown(result):
    if result.code:
        return f"{result.code} {' '.join(result.message.split())[:400]}"
    rows = " ".join(f"({', '.join('NULL' if v is None else v for v in row)})" for row in result.rows)
    return f"types {types(result)}, {len(result.rows)} rows {rows[:300]}"


def gist(error):
    """The first words of a message, without names and numbers."""
    return " ".join([error.code, *re.sub(r"\".*?\"|'.*?'|\(.*|\S*\d\S*", "", error.message).split()[:10]])


def is_about_data(result):
    """SQL leaves open for which rows an expression is computed, so whether it comes to such an error."""
    return result.code[:2] in ("21", "22") or result.code == "0A000" and result.message.startswith("cannot convert")


def difference(sql, theirs, ours, ordered):
    """In what the rows differ, if they do."""
    if collections.Counter(values(theirs)) != collections.Counter(values(ours)):
        return "rows"
    if ordered and values(theirs) != values(ours):
        return "order"
    if not CHOOSES.search(sql) and collections.Counter(values(theirs, True)) != collections.Counter(values(ours, True)):
        return "digits"
    return None


class Judge:
    def __init__(self, postgres, sightline, log):
        self.theirs = Session(postgres, "postgres", {"statement_timeout": "2s", "jit": "off"})
        self.ours = Session(sightline, "sightline", {"statement_timeout": "30s"})
        self.log, self.loaded = log and open(log, errors="replace"), {}

    def load(self, tables):
        for table in tables:
            if self.loaded.get(table.name) != table:
                for sql in table.statements():
                    for session in (self.theirs, self.ours):
                        if (result := session.ask(sql)).code:
                            raise ConnectionError(f"{sql}: {shown(result)}")
                self.loaded[table.name] = table

    def compare(self, sql, theirs, ours, ordered=False, determined=True):
        def verdict(name, sign=""):
            return Verdict(name, sign, f"-- postgres  {shown(theirs)}\n-- sightline {shown(ours)}")

        if panic := self.log and re.search(r"panic: .*? location=\S+", self.log.read(), re.S):
            return verdict(PANIC, re.sub(r"=\S*/registry/src/.*?/", "=", panic[0]))
        if ours.code == LOST or ours.code == TIMED_OUT and not theirs.code:
            return verdict(PANIC, gist(ours))
        if ours.code == "XX000" != theirs.code:
            return verdict(INTERNAL, gist(ours))
        if theirs.code and not is_about_data(theirs):
            return verdict(UNJUDGED, theirs.code)
        if ours.code and not is_about_data(ours):
            return verdict(REFUSED, gist(ours))
        if theirs.code or ours.code:
            return verdict(AGREE) if theirs.code and ours.code else verdict(DATA, gist(ours) if ours.code else "PostgreSQL's")
        if differs := determined and difference(sql, theirs, ours, ordered):
            return verdict(WRONG, differs)
        other = [f"type {b} for {a}" for a, b in zip(types(theirs), types(ours)) if a != b]
        return verdict(WRONG, "".join(other[:1])) if types(theirs) != types(ours) else verdict(AGREE if determined else TYPES)

    def query(self, query):
        sql = str(query)
        ours = self.ours.ask(sql)
        verdict = self.compare(sql, self.theirs.ask(translate(sql)), ours, ordered=bool(query.find("order")))
        if verdict.name == DATA and ours.code and query.find("guarded"):
            return dataclasses.replace(verdict, name=WRONG, sign=f"past a guard: {verdict.sign}")
        if verdict.name in (AGREE, UNJUDGED) and not ours.code and query.find("partition"):
            return self.partitions(query, ours) or verdict
        return verdict

    def partitions(self, query, chosen):
        """Ternary logic partitioning: each row makes a condition true, false or NULL. None if it is so."""
        condition, answers = query.find("partition"), []
        for other in (group("true"), group("NOT ", condition), group(condition, " IS NULL")):
            variant = query.replaced(condition, other)
            answers.append(self.ours.ask(str(variant)))
            if answers[-1].code:
                verdict = self.query(variant)
                return dataclasses.replace(verdict, said=f"-- with {other}:\n{verdict.said}") if verdict.name in FAILURES else None
        whole, false, null = answers
        if collections.Counter(values(whole)) == collections.Counter(values(chosen) + values(false) + values(null)):
            return None
        parts = {"all": whole, "true": chosen, "false": false, "NULL": null}
        return Verdict(WRONG, "partitions", "\n".join(f"-- {name:5} {shown(result)}" for name, result in parts.items()))
