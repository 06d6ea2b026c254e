#!/usr/bin/env python3
"""Runs compiled tests for `./dev`, in the repository's root.

Only `summary` exits with an error for a failed test. For the other commands an error means that tests could not run.
"""

import argparse
import os
import random
import signal
import sys
import tempfile
from pathlib import Path

from catalog import GATE_TIERS, LARGE, SUITES, Test, list_tests, pin_binary, read_binaries
from results import Run, find_last_failures
from schedule import Scheduler
from soak import History, run_soak
from summary import CHECKS, print_summary

# A script's name alone selects only the modes `wire` and `mirror`.
EXPLICIT_MODES = ("slt::local", "slt::relay", "slt::fragments")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev", usage="./dev it|unit|slt|soak [OPTION…] [NAME…]")
    commands = ["gate", "quick", "named", "again", "soak", "summary", "failed-checks"]
    parser.add_argument("run", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("command", choices=commands, help=argparse.SUPPRESS)
    parser.add_argument("--suites", type=str.split, default=list(SUITES), help=argparse.SUPPRESS)
    parser.add_argument("--elapsed", type=float, default=0, help=argparse.SUPPRESS)
    parser.add_argument("names", nargs="*", metavar="NAME", help="part of a test's name, or a script's path")
    parser.add_argument("--exact", action="store_true", help="match whole names")
    parser.add_argument("--skip", action="append", default=[], metavar="NAME", help="leave these tests out")
    parser.add_argument("--list", action="store_true", help="only print the names")
    parser.add_argument("--nocapture", "--show-output", action="store_true", help="print the output of every test")
    parser.add_argument("--test-threads", type=int, metavar="N", help="run N tests at a time")
    parser.add_argument("--minutes", type=float, metavar="N", help="end the soak after N minutes")
    # libtest's options for the look of its output, which older scripts may pass.
    parser.add_argument("-q", "--quiet", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--color", "--format", help=argparse.SUPPRESS)
    arguments = parser.parse_intermixed_args()
    if arguments.minutes is not None and not (arguments.command == "soak" and arguments.minutes > 0):
        parser.error("--minutes takes a positive number, and applies only to ./dev soak")
    if arguments.test_threads is not None and arguments.test_threads < 1:
        parser.error("--test-threads takes a positive number")
    arguments.names = [name.rpartition("tests/slt/")[2] or "slt::" for name in arguments.names]
    return arguments


def matches_name(test: Test, name: str, arguments: argparse.Namespace) -> bool:
    if arguments.command != "soak":
        if any(test.name.startswith(mode) and mode not in name for mode in EXPLICIT_MODES):
            return False
        if test.is_large and not name.endswith(LARGE) and not arguments.all_large:
            return False
    if name.endswith(LARGE) and not test.is_large:
        return False
    own, name = test.name.removesuffix(LARGE), name.removesuffix(LARGE)
    return own == name or own.startswith(f"{name}::") if arguments.exact else name in own


def select_tests(tests: list[Test], arguments: argparse.Namespace) -> list[Test]:
    if arguments.all_large and arguments.command == "named":
        names = {test.name for test in tests}
        tests = [test for test in tests if test.name + LARGE not in names]
    if arguments.names:
        selected: set[str] = set()
        for name in arguments.names:
            matching = [test.name for test in tests if matches_name(test, name, arguments)]
            if not matching:
                sys.exit(f"error: no test matches {name}; --list prints the names")
            selected.update(matching)
        tests = [test for test in tests if test.name in selected]
    elif arguments.command == "soak":
        tests = [test for test in tests if test.tier == "soak"]
    return [test for test in tests if not any(name in test.name for name in arguments.skip)]


def choose_tests(run: Run, arguments: argparse.Namespace, pinned: Path) -> list[Test]:
    binaries = read_binaries(run.folder / "cargo.json")
    if arguments.command == "soak":
        binaries = [pin_binary(binary, pinned) for binary in binaries]
    if arguments.command == "again":
        seed, failures = find_last_failures(run.folder.parent)
        run.seed = seed or run.seed
        (run.folder / "seed").write_text(run.seed)
        names = {result.name for result in failures}
        tests = list_tests(Path.cwd(), binaries, arguments.suites, any(name.endswith(LARGE) for name in names))
        return [test for test in tests if test.name in names]
    arguments.all_large = os.environ.pop("SIGHTLINE_TEST_SIZE", "") == "soak"
    with_large = arguments.command == "soak" or arguments.all_large or any(LARGE in name for name in arguments.names)
    return select_tests(list_tests(Path.cwd(), binaries, arguments.suites, with_large), arguments)


def run_tests(run: Run, tests: list[Test], arguments: argparse.Namespace) -> None:
    os.environ["SIGHTLINE_TEST_SEED"] = run.seed
    os.environ["PROPTEST_RNG_SEED"] = run.seed
    # The seed repeats a failure, so no file needs to record it.
    os.environ["PROPTEST_DISABLE_FAILURE_PERSISTENCE"] = "1"
    random.seed(run.seed)
    # Many tests mostly wait for a timer or a process, which would leave a core idle.
    threads = 1 if arguments.command == "soak" else len(os.sched_getaffinity(0)) + 1
    scheduler = Scheduler(run, arguments.test_threads or threads, arguments.nocapture)

    def interrupt_run(*_: object) -> None:
        scheduler.stop.set()
        sys.exit("error: interrupted")

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, interrupt_run)
    if arguments.command == "soak":
        run_soak(scheduler, tests, History(run.folder.parent / "soak.tsv"), arguments.minutes)
    elif arguments.command in ("named", "again"):
        scheduler.run_stage("tests", tests)
    else:
        for tier in GATE_TIERS if arguments.command == "gate" else ["quick"]:
            members = [test for test in tests if test.tier == tier]
            results = scheduler.run_stage(tier, members)
            if tier == "process":
                scheduler.retry_transient(members, results)


def main() -> None:
    arguments = parse_arguments()
    run = Run(arguments.run)
    if arguments.command == "summary":
        sys.exit(not print_summary(run, arguments.elapsed))
    if arguments.command == "failed-checks":
        print(*(result.stage for result in find_last_failures(run.folder.parent)[1] if result.stage in CHECKS))
        return
    with tempfile.TemporaryDirectory(dir=run.folder) as pinned:
        tests = choose_tests(run, arguments, Path(pinned))
        if arguments.list:
            print("\n".join(f"{test.name}: test" for test in tests))
        elif arguments.command == "again" and not tests:
            print("no failed test is on record")
        else:
            run_tests(run, tests, arguments)


if __name__ == "__main__":
    main()
