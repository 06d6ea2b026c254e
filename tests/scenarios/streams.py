"""What the tests of Kafka and HTTP sources share. Each test has a source `s` and at most one pipeline."""

import contextlib
import functools
import select
import socket
import ssl
import tempfile
import time
from pathlib import Path

from harness import ServerTest, wait_for
from test_postgres_source import create_certificates


@functools.cache
def create_tls():
    """Returns an authority's certificate in PEM, and a server's SSLContext for 127.0.0.1."""
    files, context = create_certificates(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with tempfile.NamedTemporaryFile("w") as chain:
        Path(chain.name).write_text(files["server.crt"] + files["server.key"])
        context.load_cert_chain(chain.name)
    return files["ca.crt"], context


def format_options(options):
    """A value is quoted unless it begins with SECRET. None omits the option."""

    def format_value(text):
        return text if text.startswith("SECRET ") else "'" + text.replace("'", "''") + "'"

    return ", ".join(f"{name} = {format_value(str(value))}" for name, value in options.items() if value is not None)


class StreamTest(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    def tearDown(self):
        # A pipeline must not outlive its mock, whose port another test may get.
        for (name,) in self.db.rows("SELECT name FROM sys.pipelines"):
            self.db.run(f"DROP PIPELINE {name}")

    def restart_server(self):
        self.server.restart()
        self.db = self.server.connect(self.tenant)
        self.addCleanup(self.db.close)

    def assert_fails(self, sql, pattern):
        """Returns the error."""
        error = self.db.error(sql)
        self.assertRegex(error, pattern)
        return error

    def wait_result(self, sql, expected, seconds=60):
        deadline = time.monotonic() + seconds
        while (result := self.db.run(sql)) != expected and time.monotonic() < deadline:
            time.sleep(0.05)
        self.assertEqual(result, expected, self.db.run("SELECT state, reason, position FROM sys.pipelines"))

    def run_pipeline(self):
        """Returns the error of the run, or an empty string."""
        self.db.run("EXECUTE PIPELINE p")
        self.db.run("SELECT wait_run(max(run_id)) FROM sys.job_runs")
        [(status, message)] = self.db.rows(
            "SELECT status, return_message FROM sys.job_runs ORDER BY run_id DESC LIMIT 1"
        )
        return "" if status == "succeeded" else f"{status}: {message}"

    def wait_paused(self):
        """Returns the reason."""
        self.wait_result("SELECT state FROM sys.pipelines", "paused")
        return self.db.run("SELECT reason FROM sys.pipelines")

    def wait_position(self):
        wait_for(lambda: self.db.run("SELECT position FROM sys.pipelines"))

    def assert_not_disclosed(self, *secrets):
        views = ("sys.sources", "sys.pipelines", "sys.job_runs")
        shown = [self.db.run(f"SELECT * FROM {view}") for view in views]
        text = "\n".join([*shown, self.db.run("SHOW CREATE SOURCE s"), self.server.log.read_text()])
        for secret in secrets:
            self.assertNotIn(secret, text)

    @contextlib.contextmanager
    def listen_at_forbidden_address(self):
        """Yields the address of this test's own listener, which `outbound_allow` omits and nothing may connect to."""
        with socket.create_server(("127.0.0.2", 0)) as listener:
            yield listener.getsockname()
            self.assertEqual(select.select([listener], [], [], 0)[0], [], "the server connected")
