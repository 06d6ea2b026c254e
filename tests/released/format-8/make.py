"""Writes data.tar.gz: make.sql under a temporary key, a restart, and a rotation to master.key.

Run it with the Python of the scenarios, with PYTHONPATH=tests/scenarios and SIGHTLINE_IT_BINARY set.
"""

import subprocess
import tempfile
from pathlib import Path

from encrypted import generate_key
from harness import Server

FOLDER = Path(__file__).resolve().parent


def write_archive(key: Path) -> None:
    key.write_text(generate_key() + (FOLDER / "master.key").read_text())
    server = Server(encryption="true", secret_key_file=key)
    try:
        psql = ["psql", "-XqvON_ERROR_STOP=1", "-h", server.host, "-p", str(server.port), "-U", "sightline"]
        subprocess.run([*psql, "-f", FOLDER / "make.sql"], check=True)
        # Closing its input stops the test binary cleanly, which writes the hot store.
        server.process.communicate()
        server.start()
        server.connect().run("ALTER SYSTEM ROTATE KEY")
        server.kill()
        subprocess.run(["tar", "-czf", FOLDER / "data.tar.gz", "--exclude=LOG*", "-C", server.data, "."], check=True)
    finally:
        server.close()


with tempfile.TemporaryDirectory() as work:
    write_archive(Path(work) / "key")
