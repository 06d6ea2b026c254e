"""The steps of a build, and the units that cargo divides them into."""

import json
import os
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

CLIPPY_ARGUMENTS = "build --locked --workspace --all-targets"
MODES = {"build": "build", "test": "test", "run-custom-build": "run"}


class Unit(NamedTuple):
    package: str
    # Empty in the mode `run`, whose folder does not tell it.
    version: str
    crate: str
    # build, test, or run for a build script
    mode: str


@dataclass
class Node:
    dependencies: set[Unit]
    is_member: bool
    is_library: bool


Graph = dict[Unit, Node]


@dataclass(frozen=True)
class Step:
    """`rocksdb`, `clippy`, or the arguments of cargo."""

    text: str

    @property
    def arguments(self) -> list[str]:
        return (CLIPPY_ARGUMENTS if self.text == "clippy" else self.text).split()

    @property
    def profile(self) -> str:
        match = re.search(r"--profile (\S+)", self.text)
        return match[1] if match else "rocksdb" if self.text == "rocksdb" else "dev"

    @property
    def title(self) -> str:
        named = {"rocksdb": "RocksDB", "clippy": "clippy", "test": "test build"}
        return named.get(self.text.split()[0], f"{self.profile} build")

    def choose_profile(self, is_member: bool) -> str:
        """Linting a crate has a cost of its own, so it counts as a profile."""
        return "clippy" if is_member and self.text == "clippy" else self.profile

    def locate_output(self, target: Path) -> Path:
        return target / ("debug" if self.profile == "dev" else self.profile)


ROCKSDB = Unit("librocksdb-sys", "", "build_script_build", "run")


def ask_cargo(*arguments: str) -> str:
    """Runs a query that compiles nothing and has no stable form yet. Returns no text if cargo refuses it."""
    # RUSTC_BOOTSTRAP changes what rustc prints, which must not get into the cache that real builds read.
    environment = os.environ | {"RUSTC_BOOTSTRAP": "1", "CARGO_CACHE_RUSTC_INFO": "0"}
    command = ["cargo", "-Zunstable-options", *arguments]
    return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True).stdout


def parse_unit(entry: dict[str, Any]) -> Unit:
    # SOURCE#NAME@VERSION, or SOURCE#VERSION if the source ends with the name.
    source, _, fragment = entry["pkg_id"].rpartition("#")
    name, _, version = fragment.rpartition("@")
    mode = MODES.get(entry["mode"], "")
    package = name or source.partition("?")[0].rpartition("/")[2]
    return Unit(package, "" if mode == "run" else version, entry["target"]["name"].replace("-", "_"), mode)


def read_graph(step: Step) -> Graph:
    """A unit that is built both for build scripts and for the program has one node."""
    if step.profile == "rocksdb":
        return {ROCKSDB: Node(set(), is_member=False, is_library=False)}
    entries = json.loads(ask_cargo(*step.arguments, "--unit-graph"))["units"]
    units = [parse_unit(entry) for entry in entries]
    graph: Graph = {}
    for unit, entry in zip(units, entries, strict=True):
        if unit.mode:
            is_library = unit.mode == "build" and "lib" in entry["target"]["kind"]
            node = graph.setdefault(unit, Node(set(), entry["pkg_id"].startswith("path+"), is_library))
            node.dependencies |= {units[each["index"]] for each in entry["dependencies"]}
    return graph


def find_unbuilt_units(graph: Graph, output: Path) -> set[Unit]:
    """The units that have no fingerprint, which cargo writes after a success."""
    built: dict[tuple[str, str], list[str]] = {}
    for path in output.glob("build/*/*/fingerprint/*.json"):
        kind = path.name.partition("-")[0]
        key = path.parents[2].name, kind if kind in ("test", "run") else "build"
        built.setdefault(key, []).append(path.stem.replace("-", "_"))
    return {
        unit
        for unit in graph
        if not any(name.endswith(f"_{unit.crate}") for name in built.get((unit.package, unit.mode), []))
    }
