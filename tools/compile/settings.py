"""The user's settings of cargo that matter here."""

import json
import os
import re
from contextlib import suppress
from pathlib import Path

from units import ask_cargo


def read_setting(name: str) -> tuple[str, str]:
    """Returns the value and its origin, both empty if it is not set."""
    match = re.match(r'\S+ = (".*"|\'.*\'|-?\d+) # (.*)', ask_cargo("config", "get", "--show-origin", name))
    if not match:
        return "", ""
    return json.loads(match[1]) if match[1].startswith('"') else match[1].strip("'"), match[2]


def find_user_wrapper() -> str:
    for variable in ("RUSTC_WRAPPER", "CARGO_BUILD_RUSTC_WRAPPER"):
        if (wrapper := os.environ.get(variable)) is not None:
            return os.path.abspath(wrapper) if "/" in wrapper else wrapper
    wrapper, origin = read_setting("build.rustc-wrapper")
    # A path in a file is relative to the folder that holds `.cargo`.
    return str(Path(origin).parent.parent / wrapper) if "/" in wrapper else wrapper


def count_jobs() -> int:
    cores = len(os.sched_getaffinity(0))
    # A container's quota, or "max".
    with suppress(OSError, ValueError):
        quota, period = map(int, Path("/sys/fs/cgroup/cpu.max").read_text().split())
        cores = min(cores, max(quota // period, 1))
    with suppress(ValueError):
        jobs = int(read_setting("build.jobs")[0])
        cores = max(min(cores, jobs if jobs > 0 else cores + jobs), 1)
    return cores
