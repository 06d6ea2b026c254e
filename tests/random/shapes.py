"""Families of queries that a free combination of clauses would hardly find. The notation is that of `forms`.

- Readers of an ordered subquery: windows, aggregates, DISTINCT ON and LIMIT.
- Values that are equal but spelt differently, as the keys of each operator. No query shows a key, only ids and counts.
- Guards in front of expressions that can fail, in each clause.
"""

import random
import re

import forms
import queries
import tables
from tree import Node, group, optional

# The share of all queries that each family has.
SHARE = 0.1

ROWS_FRAME = (
    "«¦ ROWS BETWEEN «UNBOUNDED PRECEDING¦1 PRECEDING¦CURRENT ROW» AND «CURRENT ROW¦2 FOLLOWING¦UNBOUNDED FOLLOWING»"
    "«¦¦¦ EXCLUDE CURRENT ROW»¦ RANGE «UNBOUNDED PRECEDING¦CURRENT ROW»»"
)
# Over a subquery with the columns id, g and x. PARTITION BY g keeps its order only if that begins with g.
WINDOW_CALLS = forms.forms("""row_number(); ntile(3); rank(); «lag¦lead»(«id¦x»«¦, 2»); «first¦last»_value(«id¦x»);
    nth_value(x, 2); «sum¦avg¦min¦bit_xor»(id); count(«*¦x»); array_agg(id); string_agg(id::text, ',')""")
GATHERINGS = forms.forms("""array_agg(id); string_agg(id::text, ','); jsonb_agg(id); json_object_agg(id, id);
    array_agg(ARRAY[id]); array_agg((id, 'a'::text)); string_agg(id::text::bytea, ',')""")
# What lies between the sort and its reader, and what lies above the reader.
BETWEEN = forms.forms("""SELECT * FROM (@) p WHERE id % «2¦3» <> 1; SELECT x, g, id FROM (@) p;
    SELECT * FROM (@) p «LIMIT 5¦OFFSET 2¦LIMIT 4 OFFSET 1»; WITH o AS «¦MATERIALIZED »(@) SELECT * FROM o;
    SELECT unnest(ARRAY[id, -id - 1]) AS id, g, x FROM (@) p;
    SELECT u AS id, g, x FROM (@) p, unnest(ARRAY[-id - 1, id]) u;
    WITH o AS (@) SELECT * FROM o WHERE (SELECT count(*) FROM o) > 1""")
ABOVE = forms.forms("""@; SELECT * FROM (@) s ORDER BY c1 DESC;
    SELECT s.*, k.i FROM (@) s «¦LEFT »JOIN keyed k ON k.id = s.c1;
    SELECT c1, count(*), c2 FROM (@) s GROUP BY c1, c2; (@) UNION ALL (@)""")

# T is the table, K a key and V one of its values. `/*(*/a/*|b)*/` is a for us and b for PostgreSQL.
KEYED = forms.forms("""SELECT min(id), count(*) FROM T GROUP BY «K¦K, i¦ROLLUP (K)¦CUBE (K, i)¦(K, i)»;
    SELECT count(*) FROM (SELECT DISTINCT K«¦, i» FROM T) s; SELECT DISTINCT ON (K) id FROM T ORDER BY K DIR, id DIR;
    SELECT count(DISTINCT «K¦(K, i)¦ARRAY[K]»), count(*) FROM T GROUP BY i;
    SELECT «cardinality(array_agg(DISTINCT (K, 1)))¦jsonb_array_length(jsonb_agg(DISTINCT K))»«¦, count(*)» FROM T;
    SELECT «string_agg(id::text, ','¦array_agg(id¦jsonb_agg(id» ORDER BY K DIR, id DIR) FROM T«¦ GROUP BY i»;
    SELECT array_agg(id) FROM (SELECT id FROM T ORDER BY K DIR, id DIR«¦ LIMIT 4») s;
    SELECT id FROM T ORDER BY K DIR FETCH FIRST 2 ROWS WITH TIES;
    SELECT id, «rank()¦dense_rank()¦count(*)¦sum(id)»
        OVER («PARTITION BY K¦ORDER BY K DIR¦PARTITION BY i ORDER BY K DIR») FROM T;
    SELECT id, rank() OVER (ORDER BY K), rank() OVER («ORDER BY K, id¦PARTITION BY i ORDER BY K») FROM T;
    SELECT id, sum(id) OVER (ORDER BY K DIR GROUPS 1 PRECEDING«¦ EXCLUDE TIES¦ EXCLUDE GROUP») FROM T;
    SELECT id FROM (SELECT id, row_number() OVER (PARTITION BY K ORDER BY id DIR) AS n FROM T) s WHERE n <= «1¦2»;
    SELECT a.id, b.id FROM T a «¦LEFT »JOIN T b ON a.K «=¦=¦<¦>=¦IS NOT DISTINCT FROM» b.K«¦ AND a.id <> b.id»;
    SELECT a.id, b.id FROM T a «¦LEFT ¦FULL »JOIN T b USING (K);
    SELECT id FROM T WHERE K «¦NOT »IN (SELECT K FROM T WHERE id < 3 AND K IS NOT NULL);
    SELECT id FROM T a WHERE «¦NOT »EXISTS (SELECT FROM T b WHERE b.K = a.K AND b.id <> a.id);
    SELECT id, (SELECT «count(*)¦max(id)» FROM T b WHERE b.K = a.K) FROM T a; SELECT id FROM T WHERE K «=¦<¦>=» V;
    SELECT count(*) FROM (SELECT K FROM T «UNION¦INTERSECT¦EXCEPT»«¦ ALL» SELECT K FROM T WHERE id % 3 = 0) s;
    SELECT id FROM T WHERE K = (SELECT «mode()¦percentile_disc(0.5)» WITHIN GROUP (ORDER BY K«¦ DESC») FROM T);
    WITH RECURSIVE r (k) AS (SELECT K FROM T WHERE id = 0 UNION SELECT b.K FROM T b, r) SELECT count(*) FROM r;
    SELECT a.id, b.id FROM T a /*(*/ASOF LEFT JOIN T b ON a.K = b.K AND a.id > b.id/*|LEFT JOIN LATERAL
        (SELECT max(id) AS id FROM T c WHERE c.K = a.K AND c.id < a.id) b ON true)*/;
    SELECT a.id, (SELECT count(*) FROM T c WHERE c.K = s.k) FROM T a JOIN (SELECT a.id, b.K AS k FROM T a
        /*(*/ASOF JOIN T b ON a.K > b.K/*|JOIN LATERAL (SELECT K FROM T c WHERE c.K < a.K ORDER BY 1 DESC LIMIT 1) b
        ON true)*/) s USING (id);
    /*(*/SELECT * FROM (SELECT i, K, id FROM T) PIVOT (sum(id) FOR K IN (V AS v))/*|SELECT i, sum(id)
        FILTER (WHERE K = V)
        FROM T GROUP BY i)*/""")

# A guard, its opposite, and an integer that needs it; `#` is the table's alias.
GUARDS = [
    ("#.i > 0", "#.i <= 0", "12 / #.i"),
    ("#.i <> 0", "#.i = 0", "12 % #.i"),
    ("#.id <> 1", "#.id = 1", "12 / (#.id - 1)"),
    ("#.t ~ '^[0-9]$'", "#.t !~ '^[0-9]$'", "#.t::int"),
    ("#.id > 2", "#.id <= 2", "sqrt(#.id - 3)::int"),
]
# G is a guard, O its opposite and X what needs it.
GUARDED_CONDITIONS = forms.forms("""(G AND X > 1); (O OR X > 1); (G AND X > 1 AND X < 12); NOT (O OR X > 1);
    (G AND X > 1 OR #.id = 0); CASE WHEN G THEN X > 1 «¦ELSE true »END; (G AND X IN (1, 2, 6))""")
GUARDED_VALUES = forms.forms("""CASE WHEN G THEN X «¦ELSE 0 »END; CASE WHEN O THEN 0 ELSE X END;
    CASE WHEN O THEN 0 WHEN X > 1 THEN X END; coalesce(CASE WHEN O THEN 0 END, X); (C)::int""")
# C is such a condition and V such a value.
GUARDED = forms.forms("""SELECT id, V, C FROM T a; SELECT id FROM T a WHERE C; SELECT V FROM T a WHERE C;
    SELECT X FROM T a WHERE G; SELECT id FROM (SELECT * FROM T a WHERE G) a WHERE X > 1;
    SELECT a.id, b.id FROM T a «¦LEFT »JOIN keyed b ON a.id = b.id AND C;
    SELECT a.id, b.id FROM T a JOIN keyed b ON V = b.i;
    SELECT a.id, b.id FROM T a JOIN keyed b ON G AND X = b.i; SELECT V, count(*) FROM T a GROUP BY 1;
    SELECT count(*) FROM T a GROUP BY id, i, t HAVING C;
    SELECT sum(V), count(*) FILTER (WHERE C) FROM T a«¦ GROUP BY b»;
    SELECT «sum¦max¦avg¦count»(«¦DISTINCT »X) FILTER (WHERE G) FROM T a«¦ GROUP BY b»;
    SELECT «array_agg¦jsonb_agg»(X ORDER BY id) FILTER (WHERE G) FROM T a«¦ GROUP BY b»;
    SELECT id, «sum¦min»(X) FILTER (WHERE G) OVER («¦ORDER BY id¦ORDER BY id ROWS 1 PRECEDING») FROM T a;
    SELECT id, sum(V) OVER («PARTITION¦ORDER» BY V) FROM T a; SELECT DISTINCT V FROM T a;
    SELECT id FROM T a ORDER BY V, id LIMIT 3;
    SELECT id FROM keyed b WHERE «¦NOT »EXISTS (SELECT FROM T a WHERE a.id = b.id AND C);
    SELECT id, (SELECT max(V) FROM T a WHERE a.id <= b.id) FROM keyed b""")


def generate(seed: int, number: int) -> Node:
    """A query of one of the families, or else of `queries`. It hangs on nothing but the arguments."""
    dice = random.Random(f"shape {seed} {number}")
    family = int(dice.random() / SHARE)
    families = [generate_ordered, generate_keyed, generate_guarded]
    return families[family](queries.Generator(dice)) if family < len(families) else queries.generate(seed, number)


def choose(generator: queries.Generator, text: str) -> str:
    """Resolves the choices of a text, which may be nested."""
    while (end := text.find("»")) >= 0:
        start = text.rindex("«", 0, end)
        text = text[:start] + generator.words(text[start : end + 1]) + text[end + 1 :]
    return " ".join(text.split()) if "\n" in text else text


def substitute(text: str, **words: str) -> str:
    return re.sub(r"\b[A-Z]+\b", lambda found: words.get(found[0], found[0]), text)


def surround(generator: queries.Generator, form: str, query: Node) -> Node:
    first, *rest = choose(generator, form).split("@")
    return Node(query.kind, first, *(part for text in rest for part in (query, text)))


def generate_ordered(generator: queries.Generator) -> Node:
    table = generator.pick(list(tables.TABLES))
    scope = [queries.typed(kind, f"r0.{name}") for name, kind in generator.relations[table]]
    generator.budget = 0
    # A constant would be taken for the number of a column.
    key = next(key for key in iter(lambda: generator.some(scope), None) if "r0." in str(key))
    is_grouped = generator.chance(0.4)
    query = Node(
        "ordered",
        "SELECT id, id % 3 AS g, ",
        generator.pick(scope),
        f" AS x FROM {table} r0 ORDER BY {'g, ' * is_grouped}",
        optional(key, generator.words(forms.DIRECTION), ", "),
        generator.words("r0.id«¦ DESC»" + forms.LIMIT),
    )
    for _ in range(generator.pick([0, 0, 1, 2])):
        query = surround(generator, generator.pick(BETWEEN), query)
    by = generator.words("«¦PARTITION BY g»") if is_grouped else ""
    windows = [f"{generator.pick(WINDOW_CALLS)} OVER ({by}{ROWS_FRAME})" for _ in range(2)]
    gathering = f"({generator.pick(GATHERINGS)}«¦¦ FILTER (WHERE id <> 2)»)::text"
    readers = [
        f"SELECT id AS c1, {windows[0]} AS c2 FROM (@) q«¦¦ LIMIT 4»",
        f"SELECT id AS c1, {windows[0]} AS c2, {windows[1]} AS c3 FROM (@) q",
        f"SELECT min(id) AS c1, {gathering} AS c2 FROM (@) q" + " GROUP BY g" * bool(by),
    ]
    readers += ["SELECT DISTINCT ON (g) id AS c1, x AS c2 FROM (@) q«¦ ORDER BY g»"] * is_grouped
    reader = surround(generator, generator.pick(readers), query)
    return surround(generator, generator.pick(ABOVE), Node("reader", *reader.parts))


def generate_keyed(generator: queries.Generator) -> Node:
    key = generator.pick(list(tables.SPELLINGS))
    value = f"'{generator.pick(tables.SPELLINGS[key][1])}'::{tables.COLUMNS[key]}"
    form = generator.pick(KEYED).replace(" DIR", forms.DIRECTION)
    return group(substitute(choose(generator, form), T=tables.SPELT, K=key, V=value))


def generate_guarded(generator: queries.Generator) -> Node:
    """The node's kind tells the judge that a data error of ours alone is a failure."""
    guard, opposite, value = generator.pick(GUARDS)
    text = generator.pick(GUARDED)
    text = substitute(text, V=generator.pick(GUARDED_VALUES))
    text = substitute(text, C=generator.pick(GUARDED_CONDITIONS))
    text = substitute(text, G=guard, O=opposite, X=f"({value})", T=generator.pick(list(tables.TABLES)))
    return Node("guarded", choose(generator, text).replace("#", "a"))
