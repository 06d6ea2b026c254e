"""Finds the tests of every suite, and assigns their tiers."""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from pathlib import Path

GATE_TIERS = ("quick", "unit", "exact", "process")
SUITES = ("unit", "it", "scenarios", "tools")
# Ends the name of a test that runs with SIGHTLINE_TEST_SIZE=soak.
LARGE = "@large"
LARGE_ENVIRONMENT = {"SIGHTLINE_TEST_SIZE": "soak"}
SCALABLE_UNIT_TESTS = re.compile("simulation_seeds|random_histories|any_rows_make")
FIXED_SIZE_TRIALS = ("slt::", "docs::", "faults::", "released::")
CLUSTER_TRIALS = ("slt::relay::", "slt::fragments::")


@dataclass(frozen=True)
class Test:
    name: str
    # The test runs as `command argument` in `folder`.
    command: tuple[str, ...]
    argument: str
    folder: Path
    environment: dict[str, str] = field(default_factory=dict)
    # Up to `batch_size` tests of a group share a process, which marks the start and end of each in its output.
    # A test without a group is judged by its exit status.
    group: str = ""
    batch_size: int = 1
    starts_cluster: bool = False
    tier: str = "soak"

    @property
    def is_large(self) -> bool:
        return self.name.endswith(LARGE)


@dataclass(frozen=True)
class Binary:
    target: str
    path: Path
    package: Path


def read_binaries(messages: Path) -> list[Binary]:
    """Reads the output of `cargo test --no-run --message-format=json`."""
    return [
        Binary(message["target"]["name"], Path(message["executable"]), Path(message["manifest_path"]).parent)
        for message in map(json.loads, messages.read_text().splitlines())
        if message.get("executable") and message["profile"]["test"] and message["target"]["name"] != "tidy"
    ]


def pin_binary(binary: Binary, folder: Path) -> Binary:
    """Keeps this version of the binary in `folder`. A link suffices, because a build replaces the file."""
    pinned = folder / binary.path.name
    try:
        pinned.hardlink_to(binary.path)
    except OSError:
        shutil.copy(binary.path, pinned)
    return replace(binary, path=pinned)


def read_output(command: list[str], folder: Path, environment: dict[str, str]) -> list[str]:
    ended = subprocess.run(command, cwd=folder, env=os.environ | environment, stdout=subprocess.PIPE, text=True)
    if ended.returncode:
        sys.exit(f"could not list the tests: {' '.join(command)} ended with status {ended.returncode}")
    return ended.stdout.splitlines()


def enlarge_test(test: Test) -> Test:
    group = test.group and test.group + LARGE
    return replace(test, name=test.name + LARGE, group=group, environment=test.environment | LARGE_ENVIRONMENT)


def list_rust_tests(binary: Binary) -> Iterator[Test]:
    program, environment = str(binary.path), {"CARGO_MANIFEST_DIR": str(binary.package)}
    for line in read_output([program, "--list", "--format", "terse"], binary.package, environment):
        name = line.removesuffix(": test")
        if binary.target == "it":
            is_scalable, starts_cluster = not name.startswith(FIXED_SIZE_TRIALS), name.startswith(CLUSTER_TRIALS)
            group, size = name.rpartition("::")[0], 40 if starts_cluster else 8
            test = Test(name, (program, "--run"), name, binary.package, environment, group, size, starts_cluster)
        else:
            is_scalable = bool(SCALABLE_UNIT_TESTS.search(name))
            crate = binary.target.removeprefix("sightline_")
            test = Test(
                f"unit::{crate}::{name}", (program, "--nocapture", "--exact"), name, binary.package, environment
            )
        yield test
        if is_scalable:
            yield enlarge_test(test)


def list_scenarios(server: Binary, is_large: bool) -> Iterator[Test]:
    folder = server.package / "scenarios"
    (packages,) = read_output(["packages/install.sh"], server.package, {})
    command = (f"{packages}/bin/python", "-B", "-u", "runner.py")
    environment = {"SIGHTLINE_IT_BINARY": str(server.path), "CARGO_MANIFEST_DIR": str(server.package)}
    for line in read_output([*command, "--list"], folder, environment | (LARGE_ENVIRONMENT if is_large else {})):
        argument, *labels = line.split("\t")
        name = "scenarios::" + argument.removeprefix("test_").replace(".", "::", 1)
        test = Test(name, command, argument, folder, environment, name.partition(".")[0], 1000, "cluster" in labels)
        yield enlarge_test(test) if is_large else test


def list_tool_tests(root: Path) -> Iterator[Test]:
    for path in sorted(root.glob("tools/tests/test_*.py")):
        command = (sys.executable, "-B", "run.py", "--pattern")
        yield Test(f"tools::{path.stem.removeprefix('test_')}", command, path.name, path.parent)


def read_rules(path: Path) -> list[tuple[str, str]]:
    """Returns pairs of a tier and a pattern."""
    rules = []
    for line in path.read_text().splitlines():
        if words := line.partition("#")[0].split():
            if words[0] not in (*GATE_TIERS, "soak"):
                sys.exit(f"error: {path}: unknown tier {words[0]}")
            rules += [(words[0], pattern) for pattern in words[1:]]
    return rules


def assign_tier(test: Test, rules: list[tuple[str, str]]) -> Test:
    """The last matching rule wins. A test that starts a cluster enters the gate only by its full name."""
    for tier, pattern in [] if test.is_large else reversed(rules):
        if test.name == pattern or (not test.starts_cluster and fnmatchcase(test.name, pattern)):
            return replace(test, tier=tier)
    return test


def list_tests(root: Path, binaries: list[Binary], suites: list[str], with_large: bool) -> list[Test]:
    tests: list[Test] = []
    for binary in sorted(binaries, key=lambda binary: binary.target):
        if ("it" if binary.target == "it" else "unit") in suites:
            tests += list_rust_tests(binary)
        if binary.target == "it" and "scenarios" in suites:
            tests += list_scenarios(binary, is_large=False)
            tests += list_scenarios(binary, is_large=True) if with_large else []
    if "tools" in suites:
        tests += list_tool_tests(root)
    rules = read_rules(root / "tests/tiers.txt")
    if set(suites) == set(SUITES):
        # Otherwise a renamed test could leave the gate unnoticed.
        for _, pattern in rules:
            if not any(fnmatchcase(test.name, pattern) for test in tests):
                sys.exit(f"error: tests/tiers.txt: no test matches {pattern}")
    return [assign_tier(test, rules) for test in tests if with_large or not test.is_large]
