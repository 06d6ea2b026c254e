"""Makes a query and its tables smaller for as long as the verdict stays."""

import re
from dataclasses import replace

from judge import TIMED_OUT


def script(judge, query, tables, verdict):
    """Statements that show the finding in an empty database, and the answers."""
    if verdict.sign.startswith(TIMED_OUT):
        return f"{query};\n{verdict.said}"
    before = None
    while before != (before := (str(query), tables)):
        query = smallest_query(judge, query, verdict)
        tables = [smallest_table(judge, query, table, verdict) for table in tables if table.name in words(query)]
    statements = [sql for table in tables for sql in table.statements()]
    statements.append(f"SET force_parallel_mode = {judge.ours.settings['force_parallel_mode']}")
    return "".join(f"{sql};\n" for sql in [*statements, query]) + judge.query(query).said


def words(query):
    return set(re.findall(r"\w+", re.sub("'.*?'", "", str(query))))


def smallest_query(judge, query, verdict):
    at = 0
    while at < len(nodes := list(query.walk())):
        for candidate in (query.replaced(nodes[at], new) for new in nodes[at].smaller()):
            # Many a candidate has lost a name that it needs, which PostgreSQL is quicker to tell.
            if not judge.theirs.ask(str(candidate)).code.startswith("42") and judge.query(candidate) == verdict:
                query = candidate
                break
        else:
            at += 1
    return query


def smallest_table(judge, query, table, verdict):
    def attempt(**changes):
        nonlocal table
        if (candidate := replace(table, **changes)) != table:
            judge.load([candidate])
            if judge.query(query) == verdict:
                table = candidate

    def keep(wanted, **changes):
        attempt(rows=list(filter(wanted, table.rows)), aged=sum(map(wanted, table.rows[: table.aged])), **changes)

    attempt(aged=0)
    keep(lambda row: row["id"] not in table.deleted, deleted=())
    attempt(columns=[c for c in table.columns if c in words(query) or c == "id" and table.deleted] or ["id"])
    for size in (6, 3, 1):
        for dropped in [table.rows[at : at + size] for at in range(0, len(table.rows), size)]:
            keep(lambda row: row not in dropped)
    judge.load([table])
    return table
