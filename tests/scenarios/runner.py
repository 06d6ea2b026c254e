"""Runs tests of one class for `tools/runner`, or lists all tests with `--list`.

At a test's time limit it prints all stacks and exits.
"""

import faulthandler
import importlib
import os
import random
import sys
import traceback
import unittest
from pathlib import Path

from cluster import ClusterTest
from harness import SOAK

TEST_SECONDS = 4800 if SOAK else 240
FOLDER = Path(__file__).resolve().parent


def restart_watchdog():
    # Unlike a signal handler, this also ends a test that is blocked in a native library.
    faulthandler.dump_traceback_later(TEST_SECONDS, exit=True)


def print_marker(text):
    # One write, because child processes share the output.
    sys.stdout.write(f"\n@@ {text}\n")


def print_tests():
    for path in sorted(FOLDER.glob("test_*.py")):
        if SOAK or not path.stem.endswith("_soak"):
            for suite in unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(path.stem)):
                for test in suite:
                    if type(test).__module__ == path.stem:
                        print(test.id() + "\tcluster" * isinstance(test, ClusterTest))


class MarkingResult(unittest.TestResult):
    def __init__(self, names):
        super().__init__()
        self.names, self.status = names, None

    def startTest(self, test):
        restart_watchdog()
        random.seed(f"{os.environ.get('SIGHTLINE_TEST_SEED')} {test.id()}")
        self.status = "passed"
        print_marker(f"start {test.id()}")

    def stopTest(self, test):
        print_marker(f"end {self.status}")
        self.status = None
        # For the class's cleanups.
        restart_watchdog()

    def addSkip(self, test, reason):
        print(f"skipped: {reason}")
        if self.status == "passed" and test.id() in self.names:
            self.status = "skipped"
        elif self.status is None:
            # `setUpClass` skipped the class, or this Python starts no skipped test.
            for name in [test.id()] if test.id() in self.names else self.names:
                print_marker(f"start {name}")
                print_marker("end skipped")

    def addError(self, test, err):
        super().addError(test, err)
        self.status = "failed"
        # The message comes first, because the summary may have room for few lines.
        print(f"\n---- {' '.join(test.id().split())} ----")
        print("".join(traceback.format_exception_only(err[1])).strip())
        if cause := err[1].__cause__ or err[1].__context__:
            print(f"after {cause!r}")
        for frame in reversed(traceback.extract_tb(err[2])):
            if Path(frame.filename).parent == FOLDER:
                print(f"at {Path(frame.filename).name}:{frame.lineno}: {frame.line}")

    addFailure = addError

    def addSubTest(self, test, subtest, err):
        if err:
            self.addError(subtest, err)
            print(f"in {subtest.id().removeprefix(test.id()).strip()}")


if __name__ == "__main__":
    restart_watchdog()
    if sys.argv[1:] == ["--list"]:
        print_tests()
    else:
        result = MarkingResult(sys.argv[1:])
        unittest.defaultTestLoader.loadTestsFromNames(result.names).run(result)
        sys.exit(not result.wasSuccessful())
