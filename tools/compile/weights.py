#!/usr/bin/env python3
"""The table of what each costly unit takes to compile. As a program, rewrites it from the builds in a target folder."""

import argparse
import re
import sys
from pathlib import Path
from statistics import mean

from history import Key, read_history

TABLE = Path(__file__).with_name("weights.tsv")
HEADER = "# Written by ./dev weights. Profile, package, crate, mode, CPU seconds; * stands for all other units.\n"
COSTLY_SECONDS = 5
# A few cheap units say nothing about the mean of all.
SAMPLE_MIN = 20
# What a profile borrows from until it has been measured.
LENDERS = {"profiling": "release"}


def make_default_key(profile: str) -> Key:
    return Key(profile, "*", "*", "*")


class Weights:
    def __init__(self, table: Path = TABLE) -> None:
        rows = (line.split("\t") for line in table.read_text().splitlines() if not line.startswith("#"))
        self.rows = {Key(*row[:4]): float(row[4]) for row in rows}
        # Those with enough measurements to have a default.
        self.profiles = {key.profile for key in self.rows if key.package == "*"}

    def weigh(self, key: Key) -> float:
        profile = key.profile
        while profile not in self.profiles and profile != "dev":
            profile = LENDERS.get(profile, "dev")
        default = self.rows.get(make_default_key(profile), 1.0)
        return self.rows.get(key, self.rows.get(key._replace(profile=profile), default))


def merge_measurements(rows: dict[Key, float], measured: dict[Key, float], packages: set[str]) -> dict[Key, float]:
    """Keeps the rows that were not measured, unless their package is gone."""
    merged = {key: seconds for key, seconds in (rows | measured).items() if key.package in packages}
    costly = {key: seconds for key, seconds in merged.items() if seconds >= COSTLY_SECONDS}
    defaults = {key: seconds for key, seconds in rows.items() if key.package == "*"}
    for profile in {key.profile for key in merged}:
        cheap = [seconds for key, seconds in merged.items() if key.profile == profile and key not in costly]
        if len(cheap) >= SAMPLE_MIN:
            defaults[make_default_key(profile)] = mean(cheap)
    return costly | defaults


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("target", type=Path, help="cargo's target folder")
    parser.add_argument("--table", type=Path, default=TABLE)
    arguments = parser.parse_args()
    history = read_history(arguments.target)
    # Under another workspace wrapper, such as that of coverage, a crate does not cost what it ordinarily does.
    measured = {key: each.full for key, each in history.items() if each.full is not None and key.profile != "wrapped"}
    if not measured:
        sys.exit(f"weights: no build by ./dev is on record in {arguments.target}")
    packages = set(re.findall(r'^name = "(.*)"$', Path("Cargo.lock").read_text(), re.M))
    rows = merge_measurements(Weights(arguments.table).rows, measured, packages)
    lines = ["\t".join(key) + f"\t{seconds:.{1 if key.package == '*' else 0}f}\n" for key, seconds in rows.items()]
    arguments.table.write_text(HEADER + "".join(sorted(lines)))
    print(f"{arguments.table}: {len(rows)} rows, from {len(measured)} measured units")


if __name__ == "__main__":
    main()
