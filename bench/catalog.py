"""The system catalog of a database with 1,000 tables, beside PostgreSQL 15: psql's commands that describe, each time of another
table, and what it asks to complete a word (as recorded in clients/psql), each time behind other letters. What psql prints is
compared. Sides alternate; of three rounds the median ratio counts."""

import statistics
import subprocess
import sys

from common import HERE, SCALE, Server, load, seconds
from engines import verdict
from postgres import Postgres

sys.path.append(str(HERE.parent / "clients"))
import capture

TABLES = max(100, int(1000 * SCALE))
ROUNDS = 3
TIMES = 30
COLUMNS = """id bigint PRIMARY KEY, at timestamptz NOT NULL DEFAULT now(), customer integer, status text, price numeric(12,2),
    quantity integer CHECK (quantity > 0), note text, tags text[], paid boolean, due date"""


def completion(*words):
    """The first recorded question for names that has all these words."""
    _, entries = capture.read(HERE.parent / "clients/psql/corpus.sql")
    return next(e.sql for e in entries if all(word in e.sql for word in ("LIMIT 1000", *words)))


def commands():
    """By what it is called: what psql is told the nth time."""
    tables, columns = completion("c.relkind IN", "LIKE 'sh%'"), completion("pg_attribute", "'people'")
    return {
        r"\d": lambda n: r"\d",
        r"\dt pattern": lambda n: rf"\dt t{n}*",
        r"\d table": lambda n: rf"\d t{n}",
        "completion of tables": lambda n: tables.replace("'sh%'", f"'t{n}%'") + ";",
        "completion of columns": lambda n: columns.replace("'people'", f"'t{n}'") + ";",
    }


def psql(server, script):
    """The lines that it prints, in any order."""
    command = ["psql", "-XAqt", "-v", "ON_ERROR_STOP=1", "-h", server.host, "-p", str(server.port), "-U", "sightline", "sightline"]
    return sorted(subprocess.run(command, input=script, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines())


def each(server, script):
    """Seconds of one command of a script, without those of starting psql."""
    start = min(seconds(lambda: psql(server, "")) for _ in range(3))
    return (seconds(lambda: psql(server, script)) - start) / TIMES


def main():
    print(f"catalog: {TABLES} tables; {load()}", flush=True)
    with Postgres() as postgres, Server() as ours:
        for server in (ours, postgres):
            psql(server, "".join(f"CREATE TABLE t{n} ({COLUMNS});\n" for n in range(TABLES)) + "ANALYZE;")
        for name, command in commands().items():
            here, there = (psql(server, command(99)) for server in (ours, postgres))
            # pg_stat_statements is always installed here, and listed as any extension's views are.
            here = [line for line in here if not line.startswith("sys|pg_stat_statements")]
            if here != there:
                raise SystemExit(f"bench: {name} prints otherwise: {set(here) ^ set(there)}")
            scripts = ["\n".join(command(number * TIMES + n) for n in range(TIMES)) for number in range(ROUNDS)]
            rounds = [(each(ours, script), each(postgres, script)) for script in scripts]
            here, there = (statistics.median(side) * 1000 for side in zip(*rounds))
            print(f"{name}: sightline {here:.1f} ms, PostgreSQL {there:.1f} ms; {load()}")
            verdict(f"of {name} to PostgreSQL", statistics.median(here / there for here, there in rounds), 2)


if __name__ == "__main__":
    main()
