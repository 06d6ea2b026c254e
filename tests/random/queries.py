"""Random queries that are well typed and have one right answer.

A scope is a list of nodes: the columns, or above a GROUP BY the keys and aggregates, of which expressions are made.
"""

import itertools
import random
import re

import forms
import tables
from tree import Node, group, listed, optional

KINDS = {declared: kind for kind, all_declared in forms.TYPES.items() for declared in all_declared}
PLAIN = {"int": ["1", "0"], "bool": ["true", "false"], "num": ["1.5"], "big": ["1::int8"], "text": ["'a'::text"]}
# A key that may turn out a constant, or is a subquery.
FOLDED = re.compile(r"(WHEN |coalesce\()(?!r\d)|NULL::|SELECT")


def generate(seed, number):
    """A query that hangs on nothing but the arguments."""
    return Generator(random.Random(f"query {seed} {number}")).statement()


def typed(kind, *parts):
    return Node(kind, *parts, plain=[*PLAIN.get(kind, []), f"NULL::{forms.TYPES[kind][0]}"])


class Generator:
    def __init__(self, dice):
        self.dice, self.pick, self.numbers = dice, dice.choice, itertools.count(1)
        self.relations = {name: [(c, KINDS[tables.COLUMNS[c]]) for c in columns] for name, columns in tables.TABLES.items()}
        # How many more joins and inner queries there may be.
        self.budget = self.pick([0, 1, 1, 1, 2, 2, 3, 4])

    def chance(self, share):
        return self.dice.random() < share

    def afford(self, share):
        granted = self.budget > 0 and self.chance(share)
        self.budget -= granted
        return granted

    def kinds(self, most):
        return self.dice.choices(list(forms.TYPES), forms.WEIGHTS, k=self.dice.randint(1, most))

    def words(self, form):
        return re.sub("«(.*?)»", lambda found: self.pick(found[1].split("¦")), form)

    # --- Expressions

    def literal(self, kind):
        declared = self.pick(forms.TYPES[kind])
        text = tables.value(self.dice, declared, nulls=0.08)
        bare = {"int": r"'-?\d{1,9}'", "num": r"'-?\d+\.\d+'", "bool": r"'\w+'"}.get(kind)
        if bare and re.fullmatch(bare, text):
            return typed(kind, f"({text[1:-1]})" if "-" in text else text[1:-1])
        return typed(kind, f"{text}::{declared}")

    def expression(self, kind, scope, depth):
        if depth <= 0 or self.chance(0.08 if kind == "bool" else 0.4):
            columns = [column for column in scope if column.kind == kind]
            return self.pick(columns) if columns and self.chance(0.85) else self.literal(kind)
        general = self.chance(0.1 if kind == "bool" else 0.35)
        choice = forms.OF_ANY_TYPE if general else forms.SCALARS[kind]
        form = self.pick([form for form in choice if self.budget > 0 or not re.search("<[?!]", form)])
        return typed(kind, self.fill(form, kind if general else self.pick(scope).kind, scope, depth - 1))

    def some(self, scope):
        """A small expression of a column's type."""
        return self.expression(self.pick(scope).kind, scope, 1)

    def fill(self, form, any_kind, scope, depth):
        def hole(text):
            how, kind = re.fullmatch(r"(\W?)(\w+)", text).groups()
            kind = {"T": any_kind, "N": self.pick(forms.NUMBERS)}.get(kind, kind)
            if how in ("?", "!"):
                return self.subquery(kind, scope, single=how == "!")
            return self.literal(kind) if how else self.expression(kind, scope, depth)

        pieces = re.split(r"<([=?!]?\w+)>", self.words(form))
        return group(*(hole(piece) if at % 2 else piece for at, piece in enumerate(pieces)))

    def condition(self, scope):
        if self.budget > 0 and self.chance(0.3):
            return typed("bool", self.fill(self.pick(forms.SUBQUERIES), self.pick(scope).kind, scope, self.pick([0, 0, 1])))
        # Conditions about one column are what an optimizer merges.
        return self.expression("bool", [self.pick(scope)] if self.chance(0.2) else scope, self.pick([1, 2, 2, 3]))

    def link(self, left, right):
        """A condition between two scopes."""
        pairs = [(a, b) for a in left for b in right if a.kind == b.kind or {a.kind, b.kind} <= {*forms.NUMBERS} and self.chance(0.2)]
        if not pairs or self.chance(0.1):
            return self.condition(left + right)
        a, b = self.pick(pairs)
        link = typed("bool", "(", a, self.words(" «=¦=¦=¦=¦=¦=¦<¦<>¦IS NOT DISTINCT FROM» "), b, ")")
        return typed("bool", "(", link, self.words(" «AND¦AND¦OR» "), self.condition(left + right), ")") if self.chance(0.3) else link

    def filter(self, scope):
        return optional(" FILTER (WHERE ", self.expression("bool", scope, 1), ")") if self.chance(0.2) else ""

    def aggregate(self, kind, scope):
        if kind not in forms.AGGREGATES | forms.GATHERING or self.chance(0.03):
            call = self.fill(forms.ORDERED, kind, scope, 0)
        elif kind not in forms.AGGREGATES or kind in forms.GATHERING and self.chance(0.4):
            name, element, rest = forms.GATHERING[kind]
            value = group(self.expression(element, scope, 1), "::", forms.TYPES[element][0])
            distinct = self.words("«¦DISTINCT »")
            first = "" if distinct or self.chance(0.5) else optional(self.some(scope), self.words(forms.DIRECTION), ", ")
            call = group(name, "(", distinct, value, rest, " ORDER BY ", first, value, self.words(forms.DIRECTION), ")")
        else:
            call = self.fill(self.pick(forms.AGGREGATES[kind]), kind, scope, self.pick([0, 1]))
        return typed(kind, call, self.filter(scope))

    def window(self, kind, scope, ids):
        """`ids` tell all rows apart, if there are any."""
        calls = [form.replace("DISTINCT ", "") for form in forms.AGGREGATES.get(kind, [])] + forms.RANKS.get(kind, [])
        key = self.some(scope)
        order = group("ORDER BY ", key, self.words(forms.DIRECTION))
        if ids and self.chance(0.5):
            calls += forms.POSITIONAL + forms.NUMBERING.get(kind, [])
            order = group(order, ", ", ", ".join(ids), optional(self.words(self.pick(["", " ROWS" + forms.BOUNDS]))))
        else:
            unit = " «GROUPS¦RANGE»" if key.kind in forms.NUMBERS else " GROUPS"
            order = optional(order, optional(self.words(self.pick(["", unit + forms.BOUNDS])))) if self.chance(0.8) else ""
        if not calls:
            return self.literal(kind)
        partition = optional("PARTITION BY ", self.some(scope), " ") if self.chance(0.5) else ""
        return typed(kind, self.fill(self.pick(calls), kind, scope, 0), " OVER (", partition, order, ")")

    # --- Queries

    def relation(self, beside=()):
        """An item of FROM, its scope, and the column that tells its rows apart or None."""
        alias = f"r{next(self.numbers)}"
        if self.afford(0.2):
            kinds, lateral = self.kinds(3), beside if self.chance(0.3) else ()
            source, columns = group("LATERAL (" if lateral else "(", self.query(kinds, lateral), ")"), named(kinds)
        elif beside and self.chance(0.1):
            kind = self.pick(list(forms.SETS))
            call = self.fill(self.pick(forms.SETS[kind]), kind, beside, self.pick([0, 0, 1]))
            return Node("from", call, f" {alias}(c1)"), [typed(kind, f"{alias}.c1")], None
        elif self.chance(0.03):
            kinds = self.kinds(3)
            rows = [group("(", listed([self.literal(kind) for kind in kinds]), ")") for _ in range(self.pick([1, 2, 4]))]
            scope = [typed(kind, f"{alias}.column{at}") for at, kind in enumerate(kinds, 1)]
            return Node("from", "(VALUES ", listed(rows), f") {alias}"), scope, None
        else:
            source = "w" if "w" in self.relations and self.chance(0.6) else self.pick(list(tables.TABLES))
            columns = self.relations[source]
        scope = [typed(kind, f"{alias}.{name}") for name, kind in columns]
        return Node("from", source, " ", alias), scope, f"{alias}.id" if source in tables.TABLES else None

    def sources(self):
        source, scope, *ids = self.relation()
        while len(ids) < 3 and self.afford(0.35):
            how = self.words("«INNER¦INNER¦LEFT¦LEFT¦RIGHT¦FULL¦CROSS»")
            right, columns, key = self.relation(() if how in ("RIGHT", "FULL") else scope)
            on = "" if how == "CROSS" else group(" ON ", self.link(scope, columns))
            if on and key and len(ids) == 1 and ids[0] and self.chance(0.1):
                on = self.words(" USING («id¦i¦t¦i, b»)")
            source, scope, ids = Node("from", source, f" {how} JOIN ", right, on), scope + columns, [*ids, key]
        return source, scope, ids if all(ids) else []

    def select(self, kinds, outer=(), single=False, partitioned=False, ordered=None):
        """If `partitioned`, its last condition is a node of the kind `partition`, and only chooses among the answer's rows.
        If `ordered`, it is sorted by what it does not show, in a node of that kind."""
        source, scope, ids = self.sources()
        grouped, clauses = single or self.chance(0.25), []

        def restrict(word, share, last):
            if partitioned and last:
                clauses.append(optional(word, Node("partition", self.condition(scope))))
            elif self.chance(share):
                clauses.append(optional(word, self.condition(scope)))

        if outer:
            clauses.append(optional(" WHERE ", self.link(scope, outer)))
        else:
            restrict(" WHERE ", 0.5, last=not grouped)
        if grouped:
            keys = [self.some(scope) for _ in range(0 if single else self.pick([0, 1, 1, 2]))]
            keys = [key for key in keys if re.search(r"r\d+\.", str(key))]
            if keys:
                before, after = self.pick(8 * [("", "")] + [("ROLLUP (", ")"), ("CUBE (", ")")])
                # PostgreSQL before 18 errs here: it finds a key again only after it has folded constants and `NOT key`, and never a
                # subquery, and so misses the set's NULL.
                if any(key.kind == "bool" and re.search("[ (]", str(key)) or FOLDED.search(str(key)) for key in keys):
                    before = after = ""
                clauses.append(optional(" GROUP BY ", before, listed(keys), after))
            aggregates = [self.aggregate(kind, scope) for kind in [*kinds, "big"]]
            scope, ids = 2 * keys + aggregates, []
            restrict(" HAVING ", 0.3, last=True)
        if not partitioned and self.chance(0.12):
            items = [self.window(kind, scope, ids) if self.chance(0.7) else self.expression(kind, scope, 0) for kind in kinds]
        else:
            seen = [*scope, *outer] if self.chance(0.15) else scope
            items = [self.expression(kind, seen, self.pick([0, 0, 1, 2])) for kind in kinds]
        if grouped and not keys:
            items[0] = aggregates[0]
        distinct = optional("DISTINCT ") if not partitioned and self.chance(0.12) else ""
        if ordered:
            # A constant would be taken for the number of a column.
            keys = [key if re.search(r"r\d+\.", str(key)) else self.pick(["1", "c1"]) for key in map(self.some, self.pick([1, 1, 2]) * [scope])]
            distinct = optional("DISTINCT ON (", listed(keys[::-1]), ") ") if self.chance(0.3) else ""
            clauses.append(Node(ordered, self.order(kinds, group(*(group(key, self.words(forms.DIRECTION), ", ") for key in keys)))))
            clauses.append(optional(self.words(forms.LIMIT)))
        items = listed([group(item, " AS ", name) for item, (name, _) in zip(items, named(kinds))])
        return Node("query", "SELECT ", distinct, items, " FROM ", source, *clauses)

    def order(self, kinds, first=""):
        """By all columns, so that only rows which are equal tie."""
        names = self.dice.sample([name for name, _ in named(kinds)], len(kinds))
        return group(" ORDER BY ", first, ", ".join(name + self.words(forms.DIRECTION) for name in names))

    def query(self, kinds, outer=(), outermost=False):
        if self.chance(0.08):
            return self.select(kinds, outer, ordered="order" if outermost else "inner order")
        query = self.select(kinds, outer)
        if self.afford(0.15):
            operation = self.words(") «UNION¦UNION¦INTERSECT¦EXCEPT»«¦ ALL» (")
            query = Node("query", "(", query, operation, self.query(kinds), ")")
        if self.chance(0.3 if outermost else 0.15):
            order = Node("order" if outermost else None, self.order(kinds))
            query = Node("query", query, optional(order, optional(self.words(forms.LIMIT))))
        return query

    def subquery(self, kind, scope, single):
        self.budget -= 1
        outer = [column for column in scope if re.fullmatch(r"r\d+\.\w+", str(column))] if self.chance(0.6) else ()
        if not single:
            return self.query([kind], outer)
        if self.chance(0.7):
            return self.select([kind], outer, single=True)
        return Node("query", self.select([kind], outer), self.order([kind]), " LIMIT 1")

    def statement(self):
        before = ""
        if self.afford(0.1):
            kinds = self.kinds(3)
            before = optional(self.words("WITH w AS «¦¦MATERIALIZED »("), self.query(kinds), ") ")
            self.relations["w"] = named(kinds)
        kinds = self.kinds(3)
        return Node("query", before, self.select(kinds, partitioned=True) if self.chance(0.2) else self.query(kinds, outermost=True))


def named(kinds):
    return [(f"c{at}", kind) for at, kind in enumerate(kinds, 1)]
