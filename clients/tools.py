"""The long tail of clients: each is a folder with a `client.toml`, whose keys are the fields of [`Tool`].

Its program runs in that folder and prints `scenario: value` lines for the server of the PG* variables, whose database
holds `schema.sql`. SIGHTLINE_OUT is a folder for screenshots, SIGHTLINE_CACHE one for what it builds, and
SIGHTLINE_PEER_PORT the port of the real PostgreSQL.
"""

import contextlib
import dataclasses
import fcntl
import functools
import os
import signal
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

HERE = Path(__file__).resolve().parent
CACHE = Path(os.environ.get("SIGHTLINE_CACHE") or Path.home() / ".cache/sightline")
NODE = CACHE / "node"
OUT = HERE.parent / "demo/out/clients"
TIMEOUT = 240


@dataclasses.dataclass
class Tool:
    """A client as its `client.toml` tells of it."""

    folder: Path
    # What is done with it, for the table.
    does: str
    # The words of its program, and of one that prints the client's version.
    run: list
    version: list
    apt: list = dataclasses.field(default_factory=list)
    pip: list = dataclasses.field(default_factory=list)
    # For dependencies without a wheel: Debian's packages of them. If one is not used, its `name-version` and the text of
    # a module to take its place are enough.
    debian_modules: list = dataclasses.field(default_factory=list)
    placeholders: dict = dataclasses.field(default_factory=dict)
    npm: list = dataclasses.field(default_factory=list)
    # A virtual environment in the cache: a shared one, unless it needs one of its own.
    venv: str = "venv"
    timeout: int = TIMEOUT

    def install(self):
        install_apt(self.apt + self.debian_modules)
        install_pip(self.pip, self.venv, self.debian_modules, self.placeholders)
        install_npm(self.npm)

    def environment(self, server, peer):
        """What its program is told beside the address of the server, `postgres` or `sightline`."""
        (OUT / server).mkdir(parents=True, exist_ok=True)
        return {
            "PATH": f"{CACHE / self.venv}/bin:{NODE}/node_modules/.bin:{os.environ['PATH']}", "PYTHONPATH": link_modules().name,
            "SIGHTLINE_OUT": str(OUT / server), "SIGHTLINE_CACHE": str(CACHE), "SIGHTLINE_PEER_PORT": str(peer),
            "DO_NOT_TRACK": "1",
        } | ({"NODE_PATH": str(NODE / "node_modules")} if self.npm else {})


@functools.cache
def link_modules():
    """A folder with only the files of this one: Python would take a subfolder such as `duckdb` for an installed package."""
    folder = tempfile.TemporaryDirectory(prefix="sightline-modules-")
    for path in HERE.iterdir():
        if path.is_file():
            Path(folder.name, path.name).symlink_to(path)
    return folder


def find():
    """All tools by name."""
    return {p.parent.name: Tool(p.parent, **tomllib.loads(p.read_text())) for p in sorted(HERE.glob("*/client.toml"))}


def must(command):
    done = subprocess.run([str(c) for c in command], capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"{' '.join(map(str, command))}: {done.stdout}{done.stderr}")


def call(command, environment, folder=None, timeout=TIMEOUT):
    """What a program prints, and its trouble if it ends badly. Servers that it started end with it."""
    with tempfile.TemporaryFile("w+", errors="replace") as out, tempfile.TemporaryFile("w+", errors="replace") as errors:
        process = subprocess.Popen(command, env=environment, cwd=folder, stdin=subprocess.DEVNULL, stdout=out, stderr=errors, process_group=0)
        try:
            ended = f"status {process.returncode}" if process.wait(timeout) else ""
        except subprocess.TimeoutExpired:
            ended = f"not done after {timeout} s"
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        out.seek(0)
        errors.seek(0)
        return out.read(), ended and f"{ended}: {errors.read().strip()[-2000:]}"


@contextlib.contextmanager
def locked(name):
    """Several runs may install at the same time."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def install_apt(packages):
    status = lambda p: subprocess.run(["dpkg-query", "-Wf", "${db:Status-Status}", p], capture_output=True).stdout
    if missing := [p for p in packages if status(p) != b"installed"]:
        apt = [*(["sudo", "-n"] if os.geteuid() else []), "env", "DEBIAN_FRONTEND=noninteractive", "apt-get"]
        with locked("apt"):
            must([*apt, "update"])
            must([*apt, "install", "-y", "--no-install-recommends", *missing])


def link_debian_modules(site: Path, packages: list[str]) -> None:
    for package in packages:
        for path in map(Path, subprocess.check_output(["dpkg", "--listfiles", package], text=True).splitlines()):
            if path.parent.name == "dist-packages" and not (site / path.name).exists():
                (site / path.name).symlink_to(path)


def write_placeholders(site: Path, placeholders: dict[str, str]) -> None:
    """Makes pip regard these distributions as installed."""
    for distribution, source in placeholders.items():
        name, version = distribution.rsplit("-", 1)
        info = site / f"{distribution}.dist-info"
        info.mkdir(exist_ok=True)
        (info / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n")
        (site / f"{name}.py").write_text(source)


def install_pip(packages, venv, debian_modules, placeholders):
    """A file lists what was asked for before, since pip takes seconds to find that out."""
    python, listed = CACHE / venv / "bin/python", CACHE / venv / "installed.txt"
    with locked(venv):
        if not python.exists():
            must([sys.executable, "-m", "venv", CACHE / venv])
        have = set(listed.read_text().splitlines()) if listed.exists() else set()
        if not have.issuperset(packages):
            site = next((CACHE / venv).glob("lib/python*/site-packages"))
            link_debian_modules(site, debian_modules)
            write_placeholders(site, placeholders)
            must([python, "-m", "pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check", "--only-binary=:all:", *packages])
            listed.write_text("\n".join(sorted(have.union(packages))))


def install_npm(packages):
    """Each is written `name@version`."""
    with locked("node"):
        if not all((NODE / "node_modules" / p.rsplit("@", 1)[0]).is_dir() for p in packages):
            must(["npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", NODE, *packages])
