"""Programs that Debian does not package. They are installed from conda-forge into the cache.

As a command, it installs the named programs, or all, and prints their paths.
"""

import fcntl
import functools
import os
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

CACHE = Path(os.environ.get("SIGHTLINE_CACHE") or Path.home() / ".cache/sightline")
CLIENT = next(filter(None, map(shutil.which, ["micromamba", "mamba", "conda"])), None)
PACKAGES = {
    "docker-compose": "docker-compose=5.5.1",
    "etcd": "etcd=3.4.16",
    "helm": "kubernetes-helm=4.2.0",
    "kube-apiserver": "kubernetes-server=1.34.3",
    "mongod": "mongodb=8.3.7",
    "mysqld": "mysql-server=9.6.0",
    "weed": "seaweedfs=4.18",
}
# The others are linked statically.
NEED_LIBRARIES = {"mongod", "mysqld"}


def run(*command, **options):
    """Returns the output of a command that must succeed."""
    result = subprocess.run(command, capture_output=True, text=True, timeout=options.pop("timeout", 120), **options)
    assert result.returncode == 0, f"{command} ended with {result.returncode}:\n{result.stdout}{result.stderr}"
    return result.stdout


def report_missing(problem):
    return AssertionError(problem) if os.environ.get("CI") else unittest.SkipTest(problem)


def install_package(package, prefix, needs_libraries=True):
    if not CLIENT:
        raise report_missing(f"{package} needs micromamba")
    options = ["--yes", "--quiet", "--override-channels", "--channel", "conda-forge"]
    if not needs_libraries:
        options.append("--no-deps")
    run(CLIENT, "create", *options, "--prefix", prefix, package, timeout=900)


@functools.cache
def find_program(name):
    """The pinned version if a conda client can install it, else the one on PATH. Without either, only CI fails."""
    prefix = CACHE / "conda" / PACKAGES[name].replace("=", "-")
    program = prefix / "bin" / name
    prefix.parent.mkdir(parents=True, exist_ok=True)
    with (CACHE / "conda.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if CLIENT and not program.exists():
            shutil.rmtree(prefix, ignore_errors=True)
            install_package(PACKAGES[name], prefix, name in NEED_LIBRARIES)
    if found := shutil.which(program) or shutil.which(name):
        return found
    raise report_missing(f"{name} is missing; install it, or micromamba")


if __name__ == "__main__":
    for name in sys.argv[1:] or PACKAGES:
        print(find_program(name))
