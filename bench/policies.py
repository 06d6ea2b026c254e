"""TPC-H by a role that row policies bind, whose joins are ordered without samples, beside two roles that use them."""

import statistics
from contextlib import ExitStack
from typing import Any, TypeAlias

import answers
import engines
import tpch
from common import ROUNDS, best, load

# Each policy admits all rows, so that all roles get the same answers.
PROTECTED_KEYS = {"customer": "c_custkey", "orders": "o_orderkey", "lineitem": "l_orderkey"}
ROLES = ("bound", "owner", "exempt")
# A connection of psycopg, which the type checker does not have.
Session: TypeAlias = Any


def protect_tables(engine: engines.Sightline) -> None:
    engine.execute("CREATE ROLE bound LOGIN;\nCREATE ROLE owner LOGIN;\nCREATE ROLE exempt LOGIN BYPASSRLS")
    engine.execute("GRANT SELECT ON ALL TABLES IN SCHEMA public TO PUBLIC")
    for table, key in PROTECTED_KEYS.items():
        engine.execute(f"""
            CREATE POLICY visible ON {table} USING ({key} <> 0);
            ALTER TABLE {table} ENABLE ROW LEVEL SECURITY;
            ALTER TABLE {table} FORCE ROW LEVEL SECURITY;
            ALTER TABLE {table} OWNER TO owner""")


def measure_query(sessions: list[Session], query: answers.Query) -> list[float]:
    """The seconds of each role."""
    sql = query.text.encode()
    first, *others = (sorted(session.execute(sql).fetchall(), key=answers.order) for session in sessions)
    if not all(len(rows) == len(first) and all(map(answers.rows_close, rows, first)) for rows in others):
        raise SystemExit(f"bench: the roles get different answers to query {query.number}")

    def time_role(session: Session) -> float:
        return float(best(lambda: session.execute(sql).fetchall()))

    rounds = [[time_role(session) for session in sessions] for _ in range(ROUNDS)]
    seconds = [statistics.median(role) for role in zip(*rounds, strict=True)]
    times = ", ".join(f"{role} {taken * 1000:.0f} ms" for role, taken in zip(ROLES, seconds, strict=True))
    print(f"query {query.number}: {times}; {load()}", flush=True)
    return seconds


def main() -> None:
    dataset = tpch.generate_dataset()
    with ExitStack() as stack:
        engine = engines.Sightline(engines.Sightline.load_directory(dataset))
        stack.callback(engine.stop)
        protect_tables(engine)
        sessions = [stack.enter_context(engine.server.connect(user=role)) for role in ROLES]
        times = [measure_query(sessions, query) for query in dataset.queries.values()]
    bound, *peers = zip(*times, strict=True)
    for role, peer in zip(ROLES[1:], peers, strict=True):
        ratios = [ours / theirs for ours, theirs in zip(bound, peer, strict=True)]
        total, mean = sum(bound) / sum(peer), statistics.geometric_mean(ratios)
        print(f"bound to {role}: total {total:.2f}, geometric mean {mean:.2f}, worst query {max(ratios):.2f}")


if __name__ == "__main__":
    main()
