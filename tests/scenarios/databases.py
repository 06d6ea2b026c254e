"""A private PostgreSQL that serves as a source: logical WAL, no fsync, on a free loopback port."""

import os
import shutil
import signal
import socket
import subprocess
import tempfile
from pathlib import Path

import psycopg
from harness import Connection, wait_for
from programs import install_package

BIN = Path("/usr/lib/postgresql/15/bin")
SETTINGS = {
    "listen_addresses": "127.0.0.1",
    "unix_socket_directories": "",
    "wal_level": "logical",
    "max_replication_slots": 40,
    "max_wal_senders": 40,
    "fsync": "off",
    "full_page_writes": "off",
    "autovacuum": "off",
    "jit": "off",
    "shared_buffers": "32MB",
    "timezone": "UTC",
}
# PostgreSQL refuses to run as root.
ACCOUNT = {"user": "postgres", "group": "postgres", "extra_groups": []} if os.geteuid() == 0 else {}


class Postgres:
    """Keyword arguments are settings. `rules` precede the defaults in pg_hba.conf; `files` go into the data folder.

    The superuser `postgres` is trusted. All other roles need a password, such as the superuser `user`.
    """

    bin = BIN
    host = "127.0.0.1"
    user = "reader"
    password = "pg-marker-7f3a"

    def __init__(self, rules=(), files=None, **settings):
        self.folder = tempfile.TemporaryDirectory(prefix="sightline-postgres-")
        self.data, self.log = Path(self.folder.name) / "data", Path(self.folder.name) / "log"
        self.settings = SETTINGS | settings
        self.give(self.folder.name)
        options = ["-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8", "--no-sync"]
        command = [self.bin / "initdb", "-D", self.data, *options]
        subprocess.run(command, check=True, capture_output=True, cwd="/", **ACCOUNT)
        rules = [*rules, "host all postgres 127.0.0.1/32 trust", "host all all 127.0.0.1/32 scram-sha-256"]
        rules += ["host replication postgres 127.0.0.1/32 trust", ""]
        for name, text in {"pg_hba.conf": "\n".join(rules), **(files or {})}.items():
            (self.data / name).write_text(text)
            (self.data / name).chmod(0o600)
            self.give(self.data / name)
        self.start_on_free_port()
        self.run(f"CREATE ROLE {self.user} LOGIN SUPERUSER PASSWORD '{self.password}'")

    def start_on_free_port(self):
        with socket.socket() as probe:
            probe.bind((self.host, 0))
            self.port = probe.getsockname()[1]
        self.start()

    @staticmethod
    def give(path):
        if ACCOUNT:
            shutil.chown(path, "postgres", "postgres")

    def start(self):
        """Starts the server, after `stop` on the same port."""
        settings = [f"--{name}={value}" for name, value in self.settings.items()]
        with self.log.open("a") as log:
            command = [self.bin / "postgres", "-D", self.data, "-p", str(self.port), *settings]
            self.process = subprocess.Popen(command, stdout=log, stderr=log, cwd="/", **ACCOUNT)
        wait_for(self.is_ready, 120)

    def is_ready(self):
        assert self.process.poll() is None, self.log.read_text()
        try:
            self.connect().close()
        except psycopg.OperationalError:
            return False
        return True

    def stop(self):
        """Stops at once, as in a crash."""
        self.process.send_signal(signal.SIGQUIT)
        self.process.wait()

    def close(self):
        self.stop()
        self.folder.cleanup()

    def connect(self, database="postgres", user="postgres", password=None):
        return Connection(host=self.host, port=self.port, dbname=database, user=user, password=password)

    def run(self, sql, database="postgres"):
        """Runs SQL on a connection of its own."""
        connection = self.connect(database)
        try:
            return connection.run(sql)
        finally:
            connection.close()

    def create_database(self, name):
        """Returns a connection to a new database."""
        self.run(f'CREATE DATABASE "{name}"')
        return self.connect(name)

    def format_options(self, database, secret):
        """The text inside OPTIONS (…) of CREATE SERVER. The secret must hold `password`."""
        return (
            f"host '{self.host}', port '{self.port}', dbname '{database}', user '{self.user}', password SECRET {secret}"
        )


class Postgres18(Postgres):
    def __init__(self):
        # Not in the cache, which its account may be unable to read.
        self.programs = tempfile.TemporaryDirectory(prefix="sightline-postgres-18-")
        self.give(self.programs.name)
        self.bin = Path(self.programs.name) / "prefix/bin"
        install_package("postgresql=18.6", self.bin.parent)
        super().__init__()

    def close(self):
        super().close()
        self.programs.cleanup()


class Standby(Postgres):
    """A physical standby of version 17 or newer, which synchronises the slots that can fail over."""

    slot = "standby"

    def __init__(self, primary):
        self.folder = tempfile.TemporaryDirectory(prefix="sightline-standby-")
        self.data, self.log = Path(self.folder.name) / "data", Path(self.folder.name) / "log"
        self.bin = primary.bin
        self.settings = primary.settings | {"hot_standby_feedback": "on", "sync_replication_slots": "on"}
        self.give(self.folder.name)
        source = f"host={primary.host} port={primary.port} user=postgres dbname=postgres"
        options = ["-d", source, "-R", "-C", "-S", self.slot, "-c", "fast", "--no-sync"]
        command = [self.bin / "pg_basebackup", "-D", self.data, *options]
        subprocess.run(command, check=True, capture_output=True, cwd="/", **ACCOUNT)
        self.start_on_free_port()

    def has_slot(self):
        is_ready = "synced AND NOT temporary AND invalidation_reason IS NULL"
        return self.run(f"SELECT count(*) FROM pg_replication_slots WHERE {is_ready}") != "0"
