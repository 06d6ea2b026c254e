"""Random WHERE conditions, for comparing a foreign table with a local copy."""

import random

OPERATORS = ["=", "<>", "<", "<=", ">", ">="]
# So many conditions are tested by one statement.
GROUP_SIZE = 5


def generate_conditions(seed, columns, count):
    """`columns` maps each name to the SQL literals that it is compared with. Plain strings also get LIKE."""
    generator = random.Random(seed)

    def generate_leaf():
        name, literals = generator.choice(list(columns.items()))
        first, second, negation = *generator.choices(literals, k=2), generator.choice(["", "NOT "])
        forms = [f"{name} {generator.choice(OPERATORS)} {first}"] * 3 + [
            f"{first} {generator.choice(OPERATORS)} {name}",
            f"{name} IS {negation}NULL",
            f"{name} {negation}BETWEEN {first} AND {second}",
            f"{name} {negation}IN ({', '.join(generator.choices([*literals, *literals, 'NULL'], k=4))})",
            f"{name} = ANY (ARRAY[{first}, {second}])",
            f"{name} IS {negation}DISTINCT FROM {first}",
        ]
        if all(literal[0] == literal[-1] == "'" for literal in literals):
            prefix = first[1:-1].replace("''", "'")[: generator.randint(1, 3)].replace("'", "''").replace("\\", "\\\\")
            forms += [f"{name} {negation}{like} '{prefix}%'" for like in ("LIKE", "LIKE", "ILIKE")]
        return generator.choice(forms)

    def generate(depth):
        form = generator.choice(["leaf", "leaf", "AND", "OR", "NOT"]) if depth else "leaf"
        if form == "leaf":
            return generate_leaf()
        if form == "NOT":
            return f"NOT ({generate(depth - 1)})"
        return f"({generate(depth - 1)} {form} {generate(depth - 1)})"

    return [generate(2) for _ in range(count)]


def find_mismatches(query, foreign, local, key, conditions):
    """Returns the conditions for which the two tables have different keys. `query(sql)` returns rows."""

    def agree(group):
        def select(table):
            parts = (f"SELECT {n}, {key} FROM {table} WHERE {condition}" for n, condition in enumerate(group))
            return query(" UNION ALL ".join(parts) + " ORDER BY 1, 2")

        return select(foreign) == select(local)

    groups = (conditions[start : start + GROUP_SIZE] for start in range(0, len(conditions), GROUP_SIZE))
    mismatches = []
    for group in groups:
        if not agree(group):
            mismatches += [condition for condition in group if not agree([condition])] or group
    return mismatches
