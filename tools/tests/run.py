#!/usr/bin/env python3
"""Runs the tests of tools/ and packaging/. Arguments go to unittest, for example `-k dist`."""

import sys
import unittest
from pathlib import Path

arguments = [sys.argv[0], "discover", "--start-directory", str(Path(__file__).parent), *sys.argv[1:]]
result = unittest.main(module=None, argv=arguments, exit=False).result
# A test with several failed subtests counts once.
failed = len({getattr(test, "test_case", test).id() for test, _ in result.failures + result.errors})
print(f"{max(result.testsRun - failed - len(result.skipped), 0)} passed, {failed} failed")
sys.exit(0 if result.wasSuccessful() and result.testsRun else 1)
