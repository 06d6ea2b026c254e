"""pgbouncer in front of the server, with one connection to it a pool: clients must share that and not notice."""

import os
import subprocess
import tempfile
import threading
from pathlib import Path

import psycopg
from scenarios import psql, step

SETTINGS = """
[databases]
session = host={PGHOST} port={PGPORT} dbname={PGDATABASE} user={PGUSER} pool_mode=session
transaction = host={PGHOST} port={PGPORT} dbname={PGDATABASE} user={PGUSER} pool_mode=transaction
[pgbouncer]
unix_socket_dir = {folder}
listen_port = {PGPORT}
auth_type = any
default_pool_size = 1
server_check_delay = 0
"""
# What fails if the last client's is still there.
STATE = "SHOW search_path; SET search_path = shop; CREATE TEMP TABLE mine (a integer); PREPARE p AS SELECT 1; DECLARE c CURSOR WITH HOLD FOR SELECT 1"


def connect(pool, **options):
    return psycopg.connect(dbname=pool, autocommit=True, prepare_threshold=None, **options)


def cancelled(client):
    threading.Timer(0.5, client.cancel).start()
    client.execute("SELECT pg_sleep(2)")


def use(pool):
    with connect(pool) as client:
        step(f"{pool} parameters", lambda: client.execute("SELECT name FROM people WHERE id = %s", [2]).fetchall())
        step(f"{pool} error", lambda: client.execute("SELECT 1 / 0"))
        step(f"{pool} error by cancel", lambda: cancelled(client))
    step(f"{pool} copy", lambda: psql('BEGIN; COPY "Mixed Case" FROM STDIN;\n1\ta\n\\.\nCOMMIT; COPY "Mixed Case" TO STDOUT', "-d", pool))
    step(f"{pool} left in a block", lambda: psql("BEGIN; DELETE FROM shop.orders", "-d", pool))
    step(f"{pool} undone", lambda: psql("SELECT count(*) FROM shop.orders", "-d", pool))


def share():
    for turn in ("first", "second"):
        step(f"{turn} session", lambda: psql(STATE, "-d", "session"))
    clients = {zone: connect("transaction", application_name=zone) for zone in ("Asia/Tokyo", "Europe/Berlin")}
    for zone, client in clients.items():
        client.execute(f"SET TIME ZONE '{zone}'")
    for zone, client in clients.items():
        step(f"settings of {zone}", lambda: client.execute("SELECT made::text, current_setting('application_name') FROM people WHERE id = 1").fetchall())
    step("connections", lambda: len({client.execute("SELECT pg_backend_pid() AS pid").fetchone() for client in clients.values()}))


with tempfile.TemporaryDirectory() as folder:
    # It refuses to run as root.
    os.chmod(folder, 0o777)
    settings = Path(folder, "pgbouncer.ini")
    settings.write_text(SETTINGS.format(folder=folder, **os.environ))
    bouncer = subprocess.Popen(["/usr/sbin/pgbouncer", settings], user=None if os.geteuid() else "postgres", stderr=subprocess.PIPE, text=True)
    next(line for line in bouncer.stderr if "process up" in line)
    os.environ["PGHOST"] = folder
    use("session")
    use("transaction")
    share()
    bouncer.terminate()
    bouncer.wait()
