"""Checks which lines the report of `./dev coverage` counts."""

import runpy
import unittest

from support import REPOSITORY, make_folder, write_files

REPORT = runpy.run_path(str(REPOSITORY / "tools/coverage/report.py"))
LIBRARY = "fn used() {}\nfn unused() {}\n\n#[cfg(test)]\nmod tests {\n    fn test() {}\n}\n"


class Report(unittest.TestCase):
    def setUp(self):
        self.root = make_folder(self).resolve()
        write_files(self.root, {"sql/src/lib.rs": LIBRARY, "sql/push/src/lib.rs": "fn used() {}\n"})

    def report(self, files):
        records = [line for path, lines in files for line in (f"SF:{self.root / path}", *lines, "end_of_record")]
        coverage = REPORT["remove_tests"](REPORT["parse_lcov"](records, self.root), self.root)
        return [" ".join(line.split()) for line in REPORT["format_report"](coverage, ["sql", "sql/push"])]

    def test_a_file_counts_for_its_innermost_crate(self):
        report = self.report([("sql/src/lib.rs", ["DA:1,7", "DA:2,0"]), ("sql/push/src/lib.rs", ["DA:1,1"])])
        self.assertEqual(report[1], "50.0 % 1 of 2 sql/src/lib.rs")
        self.assertEqual(report[3:], ["50.0 % 1 of 2 sql", "100.0 % 1 of 1 sql/push", "66.7 % 2 of 3 total"])

    def test_tests_and_dependencies_do_not_count(self):
        others = ["sql/src/tests.rs", "sql/src/tests/plans.rs", "sql/push/src/fuzzing.rs", "/registry/src/lib.rs"]
        report = self.report([("sql/src/lib.rs", ["DA:2,0", "DA:6,1"]), *((path, ["DA:1,1"]) for path in others)])
        self.assertEqual(report[-1], "0.0 % 0 of 1 total")

    def test_a_file_that_is_included_by_path_counts_once(self):
        report = self.report([("sql/push/../src/lib.rs", ["DA:1,1", "DA:2,0"]), ("sql/src/lib.rs", ["DA:1,0"])])
        self.assertEqual(report[-1], "50.0 % 1 of 2 total")
