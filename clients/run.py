#!/usr/bin/env python3
"""Runs drivers' scenarios against PostgreSQL 15 and against Sightline, and compares line by line.

    run.py [DRIVER…]                        starts a PostgreSQL; Sightline is that of PGPORT
    run.py --binary SIGHTLINE [DRIVER…]     starts both servers
    --it PATH                               the binary of integration tests, which has tokio-postgres in it
    --report DIR                            keeps there what each said
    --runs N                                runs each N times in a row on Sightline, until one differs
    --install [TOOL…]                       instead: only installs the tools
    --corpus [CLIENT…]                      instead: the statements that clients send by themselves (`corpus.py`)
    --capture [CLIENT…]                     instead: records those anew, on PostgreSQL alone

Each driver's folder has a program that prints `scenario: value` lines for the server of PGHOST, PGPORT, PGUSER and
PGDATABASE. A line that differs is a failure unless `known.tsv` names it with its cause. Drivers are installed once into
`~/.cache/sightline`. A folder with a `client.toml` (`tools.py`) is named, run and compared as a driver is.
"""

import argparse
import collections
import concurrent.futures
import fnmatch
import os
import pwd
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import capture
import corpus
import tools
from tools import CACHE, HERE, must

PG_BIN = Path("/usr/lib/postgresql/15/bin")
PACKAGES = Path(subprocess.check_output([HERE.parent / "tests/packages/install.sh"], text=True).strip())
PYTHON = PACKAGES / "bin/python"
JAR = Path("/usr/share/java/postgresql.jar")
TOOLS = tools.find()
# The line of a program that ended badly.
END = "end of the program"
# Roles of `hostile/scenarios.py`.
WITH_PASSWORD = ["with_password", "expired", "without_login", "nosuch_scram"]


def python(program):
    return lambda: [str(PYTHON), str(HERE / program)]


def node(program):
    return lambda: ["node", str(HERE / program)]


def java(program="Scenarios"):
    """Compiled once for each text of the program."""
    source = HERE / f"pgjdbc/{program}.java"
    made = CACHE / "pgjdbc"
    stamp = made / f"{program}.source"
    if not stamp.exists() or stamp.read_bytes() != source.read_bytes():
        made.mkdir(parents=True, exist_ok=True)
        must(["javac", "-encoding", "UTF-8", "-cp", str(JAR), "-d", str(made), str(source)])
        stamp.write_bytes(source.read_bytes())
    return ["java", "-Xshare:auto", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8", "-cp", f"{made}:{JAR}", program]


DRIVERS = {
    "psycopg": python("psycopg/scenarios.py"),
    "psycopg2": python("psycopg2/scenarios.py"),
    "asyncpg": python("asyncpg/scenarios.py"),
    "node-postgres": node("node-postgres/scenarios.js"),
    "postgres.js": node("postgres.js/scenarios.js"),
    "pgjdbc": java,
    "hostile": python("hostile/scenarios.py"),
}


def module(name):
    """The version of a Python package."""
    return [str(PYTHON), "-c", f"from importlib.metadata import version; print(version('{name}'))"]


def package(name):
    return ["node", "-p", f"require('{PACKAGES}/node_modules/{name}/package.json').version"]


# What is only recorded: the program, what tells the client's version, and what is done with it. Corpora without a program are
# written by hand.
BROWSERS = {
    "psql": (python("psql/browse.py"), ["psql", "--version"], "all backslash commands, completion of words, cursors, savepoints"),
    "pgjdbc": (lambda: java("Browse"), ["dpkg-query", "-Wf", "${Version}", "libpostgresql-jdbc-java"], "all of DatabaseMetaData, ResultSetMetaData, types, transactions, COPY"),
    "sqlalchemy-psycopg2": (lambda: [*python("sqlalchemy/browse.py")(), "psycopg2"], module("sqlalchemy"), "reflection, Core, pandas, by psycopg2"),
    "sqlalchemy-psycopg": (lambda: [*python("sqlalchemy/browse.py")(), "psycopg"], module("sqlalchemy"), "the same by psycopg 3"),
    "sqlalchemy-asyncpg": (lambda: [*python("sqlalchemy/browse.py")(), "asyncpg"], module("sqlalchemy"), "the same by asyncpg"),
    "node-postgres": (node("node-postgres/browse.js"), package("pg"), "parameters, transactions, streams, COPY, LISTEN"),
    "postgres.js": (node("postgres.js/browse.js"), package("postgres"), "types of arrays, parameters, transactions, cursors, COPY, LISTEN"),
    "knex": (node("knex/browse.js"), package("knex"), "schema builder, migrations, queries"),
    "adbc": (python("adbc/browse.py"), module("adbc-driver-postgresql"), "types, objects of the catalog, results by COPY, ingestion"),
}


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


class Postgres:
    """A PostgreSQL 15 of our own; root lets `postgres` run it."""

    def __init__(self, folder):
        self.folder, self.port = folder / "postgres", free_port()
        self.folder.mkdir()
        if os.geteuid() == 0:
            user = pwd.getpwnam("postgres")
            os.chown(self.folder, user.pw_uid, user.pw_gid)
        self.run("initdb", "-D", self.data, "-U", "sightline", "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8", "--no-sync")
        # By password where there is one to test.
        hba = "".join(f"host all {role} 127.0.0.1/32 {how}\n" for role, how in [*((r, "scram-sha-256") for r in WITH_PASSWORD), ("all", "trust")])
        (self.data / "pg_hba.conf").write_text("local all all trust\n" + hba)
        # Sightline offers TLS by default, and most clients take it.
        key = self.data / "server.key"
        must(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-keyout", key, "-out", self.data / "server.crt"])
        os.chown(key, self.data.stat().st_uid, -1)
        settings = f"-p {self.port} -k {self.folder} -c fsync=off -c timezone=UTC -c max_connections=50 -c ssl=on"
        self.run("pg_ctl", "-D", self.data, "-l", self.folder / "log", "-o", settings, "-w", "start")

    @property
    def data(self):
        return self.folder / "data"

    def run(self, program, *arguments):
        as_user = ["runuser", "-u", "postgres", "--"] if os.geteuid() == 0 else []
        # Not captured: the server would keep the pipe open.
        with open(self.folder.parent / "setup.log", "a") as log:
            done = subprocess.run([*as_user, str(PG_BIN / program), *map(str, arguments)], stdout=log, stderr=log)
        if done.returncode:
            sys.exit(f"{program} failed (is postgresql-15 installed?): {(self.folder.parent / 'setup.log').read_text()}")

    def stop(self):
        self.run("pg_ctl", "-D", self.data, "-m", "immediate", "stop")


class Sightline:
    """A server of the given binary."""

    def __init__(self, binary, folder):
        self.port = free_port()
        command = [binary, "serve", "--data-dir", folder / "sightline", "--pg-listen", f"127.0.0.1:{self.port}", "--http-listen", "127.0.0.1:0"]
        self.log = folder / "sightline.log"
        with open(self.log, "w") as log:
            environment = os.environ | {"SIGHTLINE_LOG_LEVEL": "warn"}
            self.process = subprocess.Popen([str(c) for c in command], stdout=subprocess.PIPE, stderr=log, text=True, env=environment)
        if "ready" not in self.process.stdout.readline():
            sys.exit(f"{binary} did not start: {self.log.read_text()}")

    def stop(self):
        self.process.terminate()
        self.process.wait(timeout=60)


def database(port, base, name):
    """A database of the driver's own."""
    command = ["psql", "-XqAt", "-h", "127.0.0.1", "-p", str(port), "-U", "sightline", "-d", base, "-v", "ON_ERROR_STOP=1"]
    must([*command, "-c", f'DROP DATABASE IF EXISTS "{name}"', "-c", f'CREATE DATABASE "{name}"'])


def environment_for(port, name):
    """Where libpq and its kin find a server."""
    return {k: v for k, v in os.environ.items() if not k.startswith("PG")} | {
        "PGHOST": "127.0.0.1", "PGPORT": str(port), "PGUSER": "sightline", "PGDATABASE": name,
        "NODE_PATH": str(PACKAGES / "node_modules"), "PYTHONDONTWRITEBYTECODE": "1", "SIGHTLINE_CLIENTS": str(HERE), "TZ": "UTC", "LC_ALL": "C.UTF-8",
    }


def browser(client):
    command, version, does = BROWSERS[client]
    return tools.Tool(HERE, does, command(), version)


def record(client, port):
    """Writes the corpus of a client anew, from what it sends to a PostgreSQL."""
    tool = TOOLS.get(client) or browser(client)
    corpus.prepare(port, "postgres")
    recorder = capture.Recorder(port, corpus.Server(port).learn)
    environment = environment_for(recorder.port, corpus.DATABASE) | tool.environment("postgres", port)
    # The recorder reads the messages.
    environment["PGSSLMODE"] = "disable"
    _, trouble = tools.call(tool.run, environment, tool.folder, tool.timeout)
    recorder.close()
    if trouble:
        sys.exit(f"{client}: {trouble}")
    number = re.search(r"\d+(\.\d+)+", tools.call(tool.version, environment, tool.folder)[0])[0]
    entries = capture.distinct(recorder.entries)
    folder, _, driver = client.partition("-") if client.startswith("sqlalchemy") else (client, "", "")
    path = HERE / folder / (f"corpus-{driver}.sql" if driver else "corpus.sql")
    capture.write(path, f"-- {client} {number}: {tool.does}", entries)
    print(f"{client:20} {len({e.key for e in entries})} statements")


def lines(driver, port, base, peer):
    """What a driver or tool says of one server, by scenario, and how long it took."""
    started = time.monotonic()
    if tool := TOOLS.get(driver):
        corpus.prepare(port, base)
        environment = environment_for(port, corpus.DATABASE) | tool.environment(base, peer)
        text, trouble = tools.call(tool.run, environment, tool.folder, tool.timeout)
    else:
        name = "clients_" + re.sub(r"\W", "_", driver)
        database(port, base, name)
        text, trouble = tools.call(DRIVERS[driver](), environment_for(port, name))
    found = {}
    for line in text.splitlines():
        scenario, _, value = line.partition(": ")
        found[scenario] = value
    if trouble:
        found[END] = trouble
    return found, time.monotonic() - started


def known_differences():
    """(driver pattern, scenario pattern, cause) of `known.tsv`."""
    rows = [line.split("\t") for line in (HERE / "known.tsv").read_text().splitlines() if line and not line.startswith("#")]
    return [tuple(row) for row in rows]


# Patterns of `known.tsv` that a scenario needed.
used = set()


def failure(driver, said):
    """What went wrong in a program: its end, or an error in a tool's scenario whose name promises none."""
    unmeant = lambda scenario, value: driver in TOOLS and value.startswith("error: ") and "error" not in scenario
    return "\n".join(f"{s}: {v}" for s, v in said.items() if s == END or unmeant(s, v)) if said else "no line"


def compare(driver, postgres, sightline, report, runs=1):
    """One driver on both servers: a row of the table, and the lines that differ. Both are of the last run."""
    theirs, _ = lines(driver, postgres, "postgres", postgres)
    if trouble := failure(driver, theirs):
        return driver, collections.Counter(differ=1), 0, [f"fails on PostgreSQL itself: {trouble}\n"]
    for run in range(1, runs + 1):
        ours, took = lines(driver, sightline, "sightline", postgres)
        counts, new = compare_lines(driver, theirs, ours, report)
        if runs > 1:
            print(f"{driver}: run {run} of {runs} {'differs' if new else 'agrees'} ({took:.0f} s)", flush=True)
        if new:
            break
    return driver, counts, took, new


def compare_lines(driver, theirs, ours, report):
    """Counts the lines by outcome, and returns those that differ for no known cause."""
    counts, shown = collections.Counter(), []
    patterns = [(pattern, cause) for d, pattern, cause in known_differences() if fnmatch.fnmatchcase(driver, d)]
    for scenario in dict.fromkeys([*theirs, *ours]):
        a, b = theirs.get(scenario, "(not reached)"), ours.get(scenario, "(not reached)")
        if a == b:
            counts["agree"] += 1
            continue
        pattern, cause = next((row for row in patterns if re.fullmatch(row[0], scenario)), (None, None))
        counts["known" if cause else "differ"] += 1
        used.add(pattern)
        shown.append(f"{scenario}{f'  [known: {cause}]' if cause else ''}\n  postgres  {a}\n  sightline {b}\n")
    if report:
        report.mkdir(parents=True, exist_ok=True)
        (report / f"{driver}.diff").write_text("\n".join(shown))
        (report / f"{driver}.postgres").write_text("".join(f"{scenario}: {value}\n" for scenario, value in theirs.items()))
    return counts, [s for s in shown if "[known: " not in s.split("\n", 1)[0]]


def put_corpus(arguments):
    """Prints the table of clients by their own statements; whether some differ that are not known to."""
    rows = corpus.run(arguments.drivers, arguments.postgres, arguments.sightline, arguments.brief, arguments.record)
    print(corpus.table(rows))
    if arguments.differences:
        arguments.differences.write_text(corpus.report(rows))
    if arguments.record:
        corpus.document(rows)
        return False
    for row in rows:
        for sql in row.healed:
            print(f"\n{row.client}: agrees by now (--record notes it):\n{sql[:400]}")
        for cause, sql in row.new:
            print(f"\n{row.client}: {cause[:600]}\n{sql[:2000]}")
    return any(row.new for row in rows)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--binary", type=Path)
    parser.add_argument("--sightline", type=int, default=os.environ.get("PGPORT"))
    parser.add_argument("--it", type=Path)
    parser.add_argument("--postgres", type=int)
    parser.add_argument("--report", type=Path)
    parser.add_argument("--runs", type=int, default=1, help="runs each this many times in a row on Sightline")
    parser.add_argument("--install", action="store_true", help="only installs the tools")
    parser.add_argument("--corpus", action="store_true", help="the statements that clients send by themselves")
    parser.add_argument("--capture", action="store_true", help="records them anew")
    parser.add_argument("--brief", action="store_true", help="only a few of them")
    parser.add_argument("--record", action="store_true", help="notes what differs in them, and writes the table of docs/tested-clients.md")
    parser.add_argument("--differences", type=Path, help="writes there what differs, by cause")
    parser.add_argument("drivers", nargs="*", default=[])
    arguments = parser.parse_args()
    if arguments.runs < 1:
        parser.error("--runs takes a positive number")
    if arguments.it:
        DRIVERS["tokio-postgres"] = lambda: [str(arguments.it), "--tokio-postgres"]
    chosen = arguments.drivers or ([*BROWSERS, *(t for t in TOOLS if (HERE / t / "corpus.sql").exists())] if arguments.capture else [*DRIVERS, *TOOLS])
    if arguments.capture or not arguments.corpus:
        for client in chosen:
            if client in TOOLS:
                TOOLS[client].install()
    if arguments.install:
        return
    folder = Path(tempfile.mkdtemp(prefix="sightline-clients-"))
    folder.chmod(0o755)
    started = []
    try:
        if not arguments.postgres:
            started.append(Postgres(folder))
            arguments.postgres = started[-1].port
        if arguments.binary:
            started.append(Sightline(arguments.binary, folder))
            arguments.sightline = started[-1].port
        if arguments.capture:
            for client in chosen:
                record(client, arguments.postgres)
            return
        if arguments.corpus:
            sys.exit(put_corpus(arguments))
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            ask = lambda d: compare(d, arguments.postgres, arguments.sightline, arguments.report, arguments.runs)
            rows = list(pool.map(ask, [d for d in chosen if d not in TOOLS]))
        # One after the other: their databases have one name.
        rows += [ask(d) for d in chosen if d in TOOLS]
    finally:
        for server in started:
            server.stop()
        shutil.rmtree(folder, ignore_errors=True)
    print(f"{'driver':15} {'agree':>6} {'known':>6} {'differ':>7} {'seconds':>8}")
    for driver, counts, took, _ in rows:
        print(f"{driver:15} {counts['agree']:6} {counts['known']:6} {counts['differ']:7} {took:8.1f}")
    if not arguments.drivers:
        for _, pattern, cause in known_differences():
            if pattern not in used:
                print(f"known.tsv: not needed any more: {pattern} ({cause})")
    for driver, _, _, new in rows:
        for text in new:
            print(f"\n{driver}: {text}", end="")
    sys.exit(any(new for *_, new in rows))


if __name__ == "__main__":
    main()
