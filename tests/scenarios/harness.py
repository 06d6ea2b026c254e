"""What scenario tests share: a server process of their own, connections to it, and waiting.

`tools/runner` runs each `test_*.py` of this folder, and names the server's binary in SIGHTLINE_IT_BINARY.
That is the test binary, or the `sightline` of `./dev build`.
"""

import base64
import os
import re
import subprocess
import tempfile
import time
import unittest
import urllib.error
import urllib.request
from pathlib import Path

import psycopg

REPOSITORY = Path(__file__).resolve().parents[2]
SOAK = os.environ.get("SIGHTLINE_TEST_SIZE") == "soak"


class Server:
    """A server on free ports. Keyword arguments are settings, as in Server(memory_limit="256MiB")."""

    host = "127.0.0.1"

    def __init__(self, environment=None, **settings):
        self.folder = tempfile.TemporaryDirectory(prefix="sightline-scenario-")
        self.data, self.files, self.log = (Path(self.folder.name) / name for name in ("data", "files", "log"))
        self.files.mkdir()
        self.settings = {
            "metrics_interval": "0",
            "usage_interval": "0",
            "file_root": self.files,
            "tls": "off",
            **settings,
        }
        self.environment = environment or {}
        self.start()

    def build_environment(self):
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        settings = {f"SIGHTLINE_{key.upper()}": str(value) for key, value in self.settings.items()}
        return inherited | settings | self.environment

    def command(self, *arguments):
        """Runs `sightline ARGUMENT… --data-dir …` to its end, and returns the exit code and the output."""
        binary = os.environ["SIGHTLINE_IT_BINARY"]
        program = [binary] if Path(binary).name == "sightline" else [binary, "--sightline"]
        command = [*program, *arguments, "--data-dir", self.data]
        done = subprocess.run(command, env=self.build_environment(), capture_output=True, text=True, check=False)
        return done.returncode, done.stdout + done.stderr

    def start(self, http_port=0):
        binary = os.environ["SIGHTLINE_IT_BINARY"]
        ports = ["--pg-listen", "127.0.0.1:0", "--http-listen", f"127.0.0.1:{http_port}"]
        arguments = ["serve", *ports, "--data-dir"] if Path(binary).name == "sightline" else ["--serve"]
        needs_command_line = (
            "flight_listen" in self.settings or http_port or "SIGHTLINE_TEST_DIE_AT" in self.environment
        )
        if needs_command_line and arguments == ["--serve"]:
            # Only the command line reports that port, takes one, or reads a failpoint.
            arguments = ["--sightline", "serve", *ports, "--data-dir"]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                [binary, *arguments, self.data],
                env=self.build_environment(),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        ready = re.findall(r"[ :](\d+)(?=[/\s])", self.process.stdout.readline())
        if not ready:
            self.kill()
            raise RuntimeError(f"the server did not start: {self.log.read_text()}")
        self.port, self.http_port, self.flight_port = [*map(int, ready), None][:3]

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def restart(self):
        self.kill()
        self.start()

    def close(self):
        self.kill()
        log = self.log.read_text()
        self.folder.cleanup()
        assert "panic" not in log, log

    def is_idle(self):
        """Whether every thread sleeps. One that computes counts even while it waits for a core."""
        try:
            threads = [path.read_text() for path in Path(f"/proc/{self.process.pid}/task").glob("*/stat")]
        except (FileNotFoundError, ProcessLookupError):
            return False
        return all(thread.rpartition(") ")[2][0] != "R" for thread in threads)

    def connect(self, database="sightline", user="sightline", password=None, **options):
        return Connection(host=self.host, port=self.port, dbname=database, user=user, password=password, **options)

    def http(self, path, method="GET", body=None, login=None, headers=None):
        """Returns the status and the body. `login` is `user:password`."""
        headers = dict(headers or {})
        if login:
            headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
        request = urllib.request.Request(f"http://{self.host}:{self.http_port}{path}", body, headers, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
                return response.status, response.read()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read()


class Connection:
    """Runs SQL and returns values in PostgreSQL's text format."""

    def __init__(self, **parameters):
        self.raw = psycopg.connect(autocommit=True, **parameters)
        self.notices = []
        self.raw.add_notice_handler(lambda notice: self.notices.append(describe(notice)))

    def rows(self, sql):
        """The rows of the last statement. `notices` then has those of this call."""
        self.notices.clear()
        # psycopg would prepare a query that is polled, which then fails with 0A000 when its table gains a column.
        cursor = self.raw.execute(sql, prepare=False)
        while cursor.nextset():
            pass
        result = cursor.pgresult
        cells = ([result.get_value(row, column) for column in range(result.nfields)] for row in range(result.ntuples))
        return [tuple(None if cell is None else cell.decode() for cell in row) for row in cells]

    def run(self, sql):
        """The result as `psql -At` prints it."""
        return "\n".join("|".join(cell or "" for cell in row) for row in self.rows(sql))

    def error(self, sql):
        """The SQLSTATE, message, detail and hint of a statement that must fail."""
        try:
            self.rows(sql)
        except psycopg.Error as error:
            return describe(error.diag)
        raise AssertionError(f"no error: {sql}")

    def close(self):
        self.raw.close()


def describe(diagnostic):
    texts = (diagnostic.message_primary, diagnostic.message_detail, diagnostic.message_hint)
    return f"{diagnostic.sqlstate} " + " | ".join(text for text in texts if text)


def wait_for(condition, seconds=30):
    """Returns the first true value of `condition()`."""
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition did not become true"
        time.sleep(0.05)
    return value


class ServerTest(unittest.TestCase):
    """One server for the class, and for each test a new tenant `self.tenant` with the connection `self.db`."""

    maxDiff = None

    @classmethod
    def settings(cls):
        return {}

    @classmethod
    def setUpClass(cls):
        cls.server = Server(**cls.settings())
        cls.addClassCleanup(cls.server.close)

    def setUp(self):
        self.tenant = self._testMethodName[-60:]
        admin = self.server.connect()
        admin.run(f'CREATE DATABASE "{self.tenant}"')
        admin.close()
        self.db = self.server.connect(self.tenant)
        self.addCleanup(self.db.close)
