#!/usr/bin/env python3
"""Puts random queries to PostgreSQL 15 and to Sightline; fails on a wrong result, a panic or an internal error.

    run.py                                  starts a PostgreSQL; Sightline is that of PGPORT, or of --sightline PORT
    run.py --binary SIGHTLINE               starts both servers, and reads our log for panics
    --seed S --queries N --sqlsmith N       so many queries of our generator, and so many of sqlsmith
    --first N                               begins with that query: with `--queries 1` it is asked alone
    --show N                                prints so many findings of each sort, the generator's shrunk to a small script
    --all                                   also those that are no failures: refusals and data errors
"""

import argparse
import collections
import contextlib
import os
import sys
import tempfile
from pathlib import Path

# In front, so that `run` is that of the clients.
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients"))

import shapes
import shrink
import smith
import tables
from judge import AGREE, CLASSES, DATA, FAILURES, REFUSED, TYPES, Judge
from run import Postgres, Sightline

# So many queries read the same rows.
EDITION = 100
# Queries take turns: few rows have plans of their own, and under `regress` those of many.
PLANS = ["off", "regress"]
# The share that may fail on one side only: a server that refuses everything has no wrong result either.
UNANSWERED = {"generator": 0.03, "sqlsmith": 0.2}


class Tally:
    """The numbers of one source's queries, by class and sign."""

    def __init__(self, source, arguments):
        self.title, self.show = f"{source}, seed {arguments.seed}", arguments.show
        self.source = source
        self.wanted = FAILURES + [REFUSED, DATA] * arguments.all
        self.numbers = {name: collections.defaultdict(list) for name in CLASSES}

    def note(self, number, verdict, script):
        alike = self.numbers[verdict.name][verdict.sign]
        alike.append(number)
        if verdict.name in self.wanted and len(alike) <= self.show:
            print(f"-- {self.title}, query {number}: {verdict.name}: {verdict.sign}", flush=True)
            print(script(), end="\n\n", flush=True)

    def report(self):
        print(self.title)
        for name, signs in self.numbers.items():
            print(f"{sum(map(len, signs.values())):7} {name}")
            for sign, numbers in sorted(signs.items(), key=lambda item: -len(item[1])) if name not in (AGREE, TYPES) else []:
                print(f"{len(numbers):14} {sign} (query {', '.join(map(str, numbers[:5]))})")

    def failed(self):
        counts = {name: sum(map(len, signs.values())) for name, signs in self.numbers.items()}
        return any(counts[name] for name in FAILURES) or counts[REFUSED] + counts[DATA] > UNANSWERED[self.source] * sum(counts.values())


def put_generated(judge, tally, arguments):
    for number in range(arguments.first, arguments.first + arguments.queries):
        if number == arguments.first or number % EDITION == 0:
            data = [*tables.generate(arguments.seed, number // EDITION), tables.generate_spelt(arguments.seed, number // EDITION)]
        judge.load(data)
        judge.ours.set("force_parallel_mode", PLANS[number % len(PLANS)])
        query = shapes.generate(arguments.seed, number)
        try:
            verdict = judge.query(query)
        except ConnectionError:
            sys.exit(f"a server is gone, by query {number} of seed {arguments.seed} or the one before")
        tally.note(number, verdict, lambda: shrink.script(judge, query, data, verdict))


def put_sqlsmith(judge, tally, arguments):
    data = tables.generate(arguments.seed, 0)
    judge.load(data)
    for number, sql in enumerate(smith.statements(judge.theirs.port, data, arguments.seed, arguments.sqlsmith)):
        verdict = smith.verdict(judge, sql)
        tally.note(number, verdict, lambda: f"{sql};\n{verdict.said}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", type=Path)
    parser.add_argument("--sightline", type=int, default=os.environ.get("PGPORT"))
    for name, default in {"seed": 1, "queries": 1000, "sqlsmith": 0, "first": 0, "show": 3}.items():
        parser.add_argument(f"--{name}", type=int, default=default)
    parser.add_argument("--all", action="store_true")
    arguments = parser.parse_args()
    if not arguments.binary and not arguments.sightline:
        parser.error("no server: give --binary or --sightline")
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="sightline-random-")))
        folder.chmod(0o755)
        postgres, port, log = Postgres(folder), arguments.sightline, None
        stack.callback(postgres.stop)
        if arguments.binary:
            server = Sightline(arguments.binary, folder)
            stack.callback(server.stop)
            port, log = server.port, server.log
        judge, failed = Judge(postgres.port, port, log), False
        for source, put, count in [("sqlsmith", put_sqlsmith, arguments.sqlsmith), ("generator", put_generated, arguments.queries)]:
            if count:
                tally = Tally(source, arguments)
                stack.callback(tally.report)
                put(judge, tally, arguments)
                failed |= tally.failed()
    sys.exit(failed)


if __name__ == "__main__":
    main()
