"""A real S3 server on loopback: SeaweedFS, which the tests install from conda-forge."""

import json
import os
import shutil
import socket
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from urllib.request import ProxyHandler, Request, build_opener

from common import CACHE, HERE

NAME = "bench"
ACCESS_KEY, SECRET_KEY = "benchkey", "benchsecret"
START_SECONDS = 90
PORTS = [f"{service}.port{suffix}" for service in ("master", "volume", "filer", "s3") for suffix in ("", ".grpc")]


class Bucket:
    """One empty bucket, on a server of its own."""

    def __init__(self) -> None:
        installer = [sys.executable, str(HERE.parent / "tests/scenarios/programs.py"), "weed"]
        program = subprocess.run(installer, check=True, capture_output=True, text=True).stdout.strip()
        self.folder = CACHE / "bucket"
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        key = {"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}
        identity = {"name": NAME, "credentials": [key], "actions": ["Read", "List", "Write"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        with ExitStack() as held:
            listeners = {name: held.enter_context(socket.create_server(("127.0.0.1", 0))) for name in PORTS}
            self.ports = {name: listener.getsockname()[1] for name, listener in listeners.items()}
        command = [program, "server", f"-dir={self.folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1"]
        command += [f"-{name}={port}" for name, port in self.ports.items()]
        command += ["-master.telemetry=false", "-master.volumeSizeLimitMB=1024", "-volume.max=100", "-s3"]
        command += [f"-s3.config={self.folder}/s3.json", "-s3.iam=false", "-s3.port.iceberg=0", "-s3.idleTimeout=0"]
        with (CACHE / "bucket.log").open("wb") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)

    def __enter__(self) -> "Bucket":
        deadline = time.monotonic() + START_SECONDS
        while not self.is_ready():
            if time.monotonic() > deadline:
                self.__exit__()
                raise SystemExit(f"bench: the S3 server did not start, see {CACHE}/bucket.log")
            time.sleep(0.2)
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder)

    def is_ready(self) -> bool:
        try:
            socket.create_connection(("127.0.0.1", self.ports["s3.port"])).close()
            self.put_file(self.folder / "s3.json", "ready")
        except OSError:
            return False
        return True

    def read_cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def put_file(self, file: Path, name: str) -> str:
        """Returns the object's URL. The filer takes it without a signature."""
        url = f"http://127.0.0.1:{self.ports['filer.port']}/buckets/{NAME}/in/{name}"
        with file.open("rb") as content:
            request = Request(url, content, {"Content-Length": str(file.stat().st_size)}, method="PUT")
            build_opener(ProxyHandler({})).open(request).close()
        return f"s3://{NAME}/in/{name}"

    def list_settings(self, prefix: str) -> dict[str, str]:
        """Those of a server that has its parts below the prefix, and may read the files."""
        return {
            "PARTS_URL": f"s3://{NAME}/{prefix}",
            "S3_FILES": f"s3://{NAME}/in",
            "S3_ENDPOINT": f"http://127.0.0.1:{self.ports['s3.port']}",
            "S3_ALLOW_HTTP": "true",
            "S3_ACCESS_KEY": ACCESS_KEY,
            "S3_SECRET_KEY": SECRET_KEY,
        }
