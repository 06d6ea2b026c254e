"""Runs the tests that have gone longest without passing, for a limited time."""

import math
import random
import subprocess
import threading
import time
from collections import defaultdict
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from catalog import Test
from results import Result
from schedule import Scheduler


class History:
    """All results of the soak, as lines of time, commit, name, status and seconds."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.passed_at: dict[str, str] = defaultdict(str)
        self.expected_seconds: dict[str, float] = defaultdict(float)
        describe = subprocess.run(["git", "describe", "--always", "--dirty"], capture_output=True, text=True)
        self.commit = describe.stdout.strip()
        for line in path.read_text().splitlines() if path.exists() else []:
            self._apply_line(line)

    def add_result(self, result: Result) -> None:
        line = f"{datetime.now(UTC):%FT%T}\t{self.commit}\t{result.name}\t{result.status}\t{result.seconds:.2f}"
        with self.path.open("a") as table:
            table.write(line + "\n")
        self._apply_line(line)

    def _apply_line(self, line: str) -> None:
        at, _, name, status, seconds = line.split("\t")
        if status in ("passed", "skipped"):
            self.passed_at[name] = at
        # Doubling keeps a test that is too long for a slice from using up every slice.
        self.expected_seconds[name] = float(seconds) * (2 if status == "unfinished" else 1)

    def sort_tests(self, tests: list[Test]) -> list[Test]:
        """Among equals, tests that the gate runs in no form come first. Chance spreads the rest over machines."""
        lots: dict[str, float] = defaultdict(random.random)

        def rank_test(test: Test) -> tuple[str, bool, float]:
            is_variant = test.is_large or test.name.startswith("slt::")
            return self.passed_at[test.name], is_variant, lots[test.group or test.name]

        return sorted(tests, key=rank_test)


def run_soak(scheduler: Scheduler, tests: list[Test], history: History, minutes: float | None) -> None:
    deadline = math.inf
    if minutes is not None:
        deadline = time.monotonic() + minutes * 60
        timer = threading.Timer(minutes * 60, scheduler.stop.set)
        timer.daemon = True
        timer.start()

    def admit_test(test: Test) -> bool:
        return time.monotonic() + history.expected_seconds[test.name] < deadline

    scheduler = replace(scheduler, admit_test=admit_test, observe_result=history.add_result)
    scheduler.run_stage("soak", history.sort_tests(tests))
    never = sum(not history.passed_at[test.name] for test in tests)
    print(f"== oldest: {never} of {len(tests)} tests have not passed here yet; see {history.path}")
    for test in history.sort_tests(tests)[:5]:
        print(f"{history.passed_at[test.name] or 'never':19}  {test.name}")
