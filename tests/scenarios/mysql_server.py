"""Private MariaDB and MySQL servers that serve as sources: a row log, no fsync, on a free loopback port."""

import getpass
import socket
import subprocess
import tempfile
from pathlib import Path

import pymysql
from harness import wait_for
from programs import find_program, run
from pymysql.constants import CLIENT

SETTINGS = {
    "bind-address": "127.0.0.1",
    "server-id": 1,
    "log-bin": "changes",
    "binlog-format": "ROW",
    "sync-binlog": 0,
    "innodb-flush-log-at-trx-commit": 0,
    "innodb-buffer-pool-size": "32M",
    "performance-schema": "OFF",
    "skip-name-resolve": "ON",
    "character-set-server": "utf8mb4",
    "max-allowed-packet": "64M",
}


class Mariadb:
    """Debian's MariaDB. `settings` are options of the server; `files` are texts that they can name as `../name`.

    The account `user` has only the privileges that change capture needs.
    """

    host = "127.0.0.1"
    user = "reader"
    password = "my-marker-51c9"
    privileges = "SELECT, REPLICATION SLAVE, REPLICATION CLIENT"
    own_settings = ("--innodb-log-file-size=8M",)

    def __init__(self, settings=None, files=None):
        self.folder = tempfile.TemporaryDirectory(prefix="sightline-mysql-")
        self.data, self.log, self.socket = (Path(self.folder.name) / name for name in ("data", "log", "socket"))
        self.settings = SETTINGS | (settings or {})
        for name, text in (files or {}).items():
            Path(self.folder.name, name).write_text(text)
        self.options = ["--no-defaults", f"--datadir={self.data}", f"--user={getpass.getuser()}", *self.own_settings]
        self.options.append(f"--tmpdir={self.folder.name}")
        self.program = self.create_data()
        with socket.socket() as probe:
            probe.bind((self.host, 0))
            self.port = probe.getsockname()[1]
        self.start()
        # Not logged, since a replica has its own.
        self.run(f"""SET sql_log_bin = 0; CREATE USER {self.user} IDENTIFIED BY '{self.password}';
                     GRANT {self.privileges} ON *.* TO {self.user}""")

    def create_data(self):
        """Returns the server's program."""
        run("mariadb-install-db", *self.options, "--auth-root-authentication-method=normal", "--skip-test-db")
        return "/usr/sbin/mariadbd"

    def start(self):
        """Starts the server, after `stop` on the same port."""
        settings = self.settings | {"port": self.port, "socket": self.socket}
        command = [self.program, *self.options, *(f"--{name}={value}" for name, value in settings.items())]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        wait_for(self.is_ready, 120)

    def is_ready(self):
        assert self.process.poll() is None, self.log.read_text()
        try:
            with socket.socket(socket.AF_UNIX) as probe:
                probe.connect(str(self.socket))
        except OSError:
            return False
        return True

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def close(self):
        self.process.kill()
        self.process.wait()
        self.folder.cleanup()

    def purge_logs(self):
        # MariaDB retains a file until its transactions are flushed.
        def is_purged():
            logs = self.run("SHOW BINARY LOGS")
            self.run(f"PURGE BINARY LOGS TO '{logs[-1][0]}'")
            return len(logs) == 1

        self.run("FLUSH BINARY LOGS")
        wait_for(is_purged)

    def replicate(self, source):
        self.run(f"""CHANGE MASTER TO master_host = '{source.host}', master_port = {source.port},
            master_user = '{source.user}', master_password = '{source.password}', master_use_gtid = slave_pos;
            START REPLICA""")

    def connect(self, database=None):
        """Opens a session as root, in UTC and without strict mode."""
        login = {"unix_socket": str(self.socket), "user": "root", "database": database, "ssl_disabled": True}
        session = {"autocommit": True, "sql_mode": "", "init_command": "SET time_zone = '+00:00'"}
        return pymysql.connect(**login, **session, client_flag=CLIENT.MULTI_STATEMENTS)

    def run(self, sql, database=None):
        """Runs statements in a new session. Returns the rows of the last one, as text."""
        with self.connect(database) as connection:
            connection.decoders = {}
            with connection.cursor() as cursor:
                cursor.execute(sql)
                rows = cursor.fetchall()
                while cursor.nextset():
                    rows = cursor.fetchall()
                return list(rows)


class Mysql(Mariadb):
    """MySQL from conda-forge."""

    own_settings = ("--innodb-redo-log-capacity=8M", "--loose-mysqlx=OFF")

    def create_data(self):
        program = find_program("mysqld")
        run(program, *self.options, "--initialize-insecure", timeout=600)
        return program

    def replicate(self, source):
        self.run(f"""CHANGE REPLICATION SOURCE TO source_host = '{source.host}', source_port = {source.port},
            source_user = '{source.user}', source_password = '{source.password}', source_auto_position = 1,
            get_source_public_key = 1; START REPLICA""")
