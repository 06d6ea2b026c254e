#!/usr/bin/env python3
"""Prints the line coverage of each crate, from the folder of a run of `./dev coverage`."""

import argparse
import json
import subprocess
import sys
import tomllib
from collections import Counter
from collections.abc import Iterable
from pathlib import Path, PurePosixPath

# Code in a file or folder of such a name is not part of the server.
TEST_NAMES = {"tests", "fuzz", "fuzzed", "fuzzing", "sim"}
INLINE_TESTS = "#[cfg(test)]\nmod tests {"
LEAST_COVERED_FILES = 20

# Whether each line of code ran, by the path of its file and its number.
Coverage = dict[str, dict[int, bool]]


def export_lcov(run: Path) -> Path:
    libraries = subprocess.check_output(["rustc", "--print", "target-libdir"], text=True).strip()
    tools, merged, lcov = Path(libraries).parent / "bin", run / "coverage.profdata", run / "coverage.lcov"
    subprocess.run([tools / "llvm-profdata", "merge", "--sparse", run / "profiles", "-o", merged], check=True)
    messages = map(json.loads, (run / "cargo.json").read_text().splitlines())
    objects = [f"--object={message['executable']}" for message in messages if message.get("executable")]
    options = ["--format=lcov", "--skip-functions", "--skip-branches", f"--instr-profile={merged}"]
    with lcov.open("w") as out:
        subprocess.run([tools / "llvm-cov", "export", *options, *objects], stdout=out, check=True)
    return lcov


def parse_lcov(records: Iterable[str], root: Path) -> Coverage:
    """Leaves out the files that are not below `root`."""
    coverage: Coverage = {}
    lines: dict[int, bool] = {}
    for record in records:
        kind, _, value = record.strip().partition(":")
        if kind == "SF":
            path = Path(value).resolve()
            lines = coverage.setdefault(path.relative_to(root).as_posix(), {}) if path.is_relative_to(root) else {}
        elif kind == "DA":
            number, count = map(int, value.split(",")[:2])
            lines[number] = lines.get(number, False) or count > 0
    return coverage


def remove_tests(coverage: Coverage, root: Path) -> Coverage:
    product: Coverage = {}
    for path, lines in coverage.items():
        if TEST_NAMES.isdisjoint(PurePosixPath(path).with_suffix("").parts):
            # Clippy allows nothing after a module of tests.
            last = (root / path).read_text().partition(INLINE_TESTS)[0].count("\n")
            product[path] = {number: has_run for number, has_run in lines.items() if number <= last}
    return product


def format_row(name: str, covered: int, total: int) -> str:
    return f"{100 * covered / total:5.1f} % {covered:7} of {total:7}  {name}"


def format_report(coverage: Coverage, crates: list[str]) -> list[str]:
    covered: Counter[str] = Counter()
    total: Counter[str] = Counter()
    for path, lines in coverage.items():
        crate = max((crate for crate in crates if path.startswith(f"{crate}/")), key=len)
        covered[crate] += sum(lines.values())
        total[crate] += len(lines)
    missed = Counter({path: len(lines) - sum(lines.values()) for path, lines in coverage.items()})
    files = [path for path, count in missed.most_common(LEAST_COVERED_FILES) if count]
    return [
        "== files with the most lines that did not run",
        *(format_row(path, sum(coverage[path].values()), len(coverage[path])) for path in files),
        "== crates",
        *(format_row(crate, covered[crate], total[crate]) for crate in sorted(total) if total[crate]),
        format_row("total", covered.total(), total.total()),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("run", type=Path)
    root, lcov = Path.cwd().resolve(), export_lcov(parser.parse_args().run)
    with lcov.open() as records:
        coverage = remove_tests(parse_lcov(records, root), root)
    if not coverage:
        sys.exit(f"error: {lcov} has no file below {root}")
    crates = tomllib.loads((root / "Cargo.toml").read_text())["workspace"]["members"]
    print(*format_report(coverage, crates), f"each line is in {lcov}", sep="\n")


if __name__ == "__main__":
    main()
