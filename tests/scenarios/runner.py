"""`python -m unittest` with a time limit for each test. At the limit it prints all stacks and exits."""

import faulthandler
import unittest

from harness import SOAK

TEST_SECONDS = 4800 if SOAK else 240


def restart_watchdog():
    # Unlike a signal handler, this also ends a test that is blocked in a native library.
    faulthandler.dump_traceback_later(TEST_SECONDS, exit=True)


class WatchedResult(unittest.TextTestResult):
    def startTest(self, test):
        restart_watchdog()
        super().startTest(test)

    def stopTest(self, test):
        super().stopTest(test)
        # For the class fixtures that run before the next test.
        restart_watchdog()


class WatchedRunner(unittest.TextTestRunner):
    resultclass = WatchedResult


if __name__ == "__main__":
    restart_watchdog()
    unittest.main(module=None, testRunner=WatchedRunner)
