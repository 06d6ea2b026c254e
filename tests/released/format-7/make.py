"""Writes data.tar.gz: make.sql, and a paused subscription in the tenant `live`, for which it needs a PostgreSQL.

Run it with the Python of the scenarios, with PYTHONPATH=tests/scenarios and SIGHTLINE_IT_BINARY set.
"""

import subprocess
from pathlib import Path

from databases import Postgres
from harness import Server, wait_for

FOLDER = Path(__file__).resolve().parent


def main() -> None:
    source, server = Postgres(), Server(outbound_allow="127.0.0.1")
    try:
        psql = ["psql", "-XqvON_ERROR_STOP=1", "-h", server.host, "-p", str(server.port), "-U", "sightline"]
        subprocess.run([*psql, "-f", FOLDER / "make.sql"], check=True)
        source.run("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a')")
        source.run("CREATE PUBLICATION p FOR TABLE t")
        server.connect().run("CREATE DATABASE live")
        db = server.connect("live")
        db.run(f"""CREATE SECRET pw AS '{source.password}';
            CREATE SERVER pg FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({source.format_options("postgres", "pw")});
            CREATE SUBSCRIPTION s SERVER pg PUBLICATION p""")
        wait_for(lambda: db.run("SELECT position FROM sys.subscriptions"))
        source.run("UPDATE t SET v = 'b'")
        wait_for(lambda: db.run("SELECT v FROM t") == "b")
        db.run("PAUSE SUBSCRIPTION s")
        server.kill()
        subprocess.run(["tar", "-czf", FOLDER / "data.tar.gz", "--exclude=LOG*", "-C", server.data, "."], check=True)
    finally:
        source.close()
        server.close()


main()
