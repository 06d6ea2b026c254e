"""The programs of clients/samples. Those that must be compiled run only in a soak."""

import os
import select
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from cluster import spawn
from harness import REPOSITORY, SOAK, ServerTest
from programs import CACHE, run

SAMPLES = REPOSITORY / "clients/samples"
EXPECTED = """\
order: tea 3
order: rice 2
count: 2
inserted: 4
inserted: 4
top: rice 7
top: tea 3
"""


class SamplesTest(ServerTest):
    @classmethod
    def settings(cls):
        # lib/pq requires TLS by default.
        return {"tls": "on"}

    def setUp(self):
        super().setUp()
        ((key_id, key),) = self.db.rows((SAMPLES / "setup.sql").read_text())
        self.environment = {
            "PATH": os.environ["PATH"],
            "LC_ALL": "C.UTF-8",
            "PGHOST": self.server.host,
            "PGPORT": str(self.server.port),
            "PGDATABASE": self.tenant,
            "PGUSER": key_id,
            "PGPASSWORD": key,
            "API_URL": f"http://{self.server.host}:{self.server.http_port}/api/v1/tenants/{self.tenant}",
            "API_KEY": key,
        }

    def check(self, *command):
        self.assertEqual(run(*command, env=self.environment), EXPECTED)
        self.assertEqual(self.db.run("SELECT * FROM orders WHERE id > 3"), "4|华东|rice|5")
        with self.assertRaisesRegex(AssertionError, r"\b28(P01|000)\b"):
            run(*command, env=self.environment | {"API_KEY": self.environment["API_KEY"][:-4] + "zzzz"})

    def copy_javascript(self):
        """A module finds its packages only beside itself."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory())) / "javascript"
        shutil.copytree(SAMPLES / "javascript", folder, ignore=shutil.ignore_patterns("node_modules"))
        (folder / "node_modules").symlink_to(Path(sys.prefix) / "node_modules")
        return folder

    def test_python(self):
        self.check(sys.executable, SAMPLES / "python/sample.py")

    def test_javascript(self):
        self.check("node", self.copy_javascript() / "sample.js")

    def test_javascript_subscription(self):
        command = ["node", self.copy_javascript() / "subscribe.js"]
        process = self.enterContext(spawn(command, env=self.environment, stdout=subprocess.PIPE, bufsize=0))
        self.addCleanup(process.kill)

        def read_line():
            self.assertTrue(select.select([process.stdout], [], [], 60)[0], "the sample printed nothing")
            return process.stdout.readline().decode()

        self.assertEqual(read_line(), "live: tea 3, rice 2\n")
        self.db.run("INSERT INTO orders (region, product, quantity) VALUES ('华东', '茶', 8)")
        self.assertEqual(read_line(), "live: 茶 8, tea 3, rice 2\n")

    @unittest.skipUnless(SOAK, "compiles")
    def test_java(self):
        libraries = "/usr/share/java/postgresql.jar:/usr/share/java/gson.jar"
        self.check("java", "--class-path", libraries, SAMPLES / "java/Sample.java")

    @unittest.skipUnless(SOAK, "compiles")
    def test_go(self):
        program = CACHE / "samples/go/sample"
        # The driver is Debian's package, so no module is downloaded.
        options = {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOCACHE": str(program.with_name("cache"))}
        run("go", "build", "-o", program, SAMPLES / "go/sample.go", env=os.environ | options, timeout=900)
        self.check(program)

    @unittest.skipUnless(SOAK, "compiles")
    def test_rust(self):
        target = CACHE / "samples/rust"
        run("cargo", "build", "--locked", "--target-dir", target, cwd=SAMPLES / "rust", timeout=1800)
        self.check(target / "debug/sightline-sample")
