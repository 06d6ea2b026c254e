"""Runs tools/runner on a stand-in for the test binary, whose trials do what their names say."""

import json
import os
import subprocess
import sys
import time
import unittest
from pathlib import Path

from support import REPOSITORY, make_folder, write_files

RUNNER = REPOSITORY / "tools/runner"
BINARY = """#!/bin/bash
[[ $1 != --list ]] || exec sed 's/$/: test/' names
fail() { printf -- "---- $name ----\\n$1\\n@@ end failed\\n"; exit 1; }
for name in "${@:2}"; do
    [[ $name != *silent* ]] || exit 0
    echo "@@ start $name"
    echo "$name $SIGHTLINE_TEST_SEED" >>calls
    [[ -e fixed ]] || case $name in
    *wrong*) fail "got 1, wanted 2\\n$(seq 100)" ;;
    *late*) ! mkdir "$name" || fail "timed out after 60 s" ;;
    *stuck*) fail "timed out after 60 s" ;;
    *bug*) echo "server panic"; fail "timed out after 60 s" ;;
    *abort*) kill -KILL $$ ;;
    *hang*) sleep 600 & echo "$! $TMPDIR" >child; wait ;;
    slt::*) mkdir cluster || fail "two clusters"; sleep 0.2; rmdir cluster ;;
    esac
    echo "@@ end passed"
done
[[ $name != *cleanup* ]]
"""


class RunnerTest(unittest.TestCase):
    def create_suite(self, names, tiers="process *"):
        self.root, self.count = make_folder(self), 0
        write_files(self.root, {"tests/it": BINARY, "tests/names": "\n".join(names.split()), "tests/tiers.txt": tiers})
        (self.root / "tests/it").chmod(0o755)

    def run_command(self, *arguments, limit=250):
        """Returns each test's status. A run's seed is its number."""
        self.count += 1
        run = self.root / f"runs/{self.count}"
        paths = {"executable": str(self.root / "tests/it"), "manifest_path": str(self.root / "tests/Cargo.toml")}
        message = json.dumps({"target": {"name": "it"}, "profile": {"test": True}, **paths})
        write_files(run, {"seed": str(self.count), "results.tsv": "", "cargo.json": message})
        (self.root / "tests/calls").write_text("")
        command = [sys.executable, "-B", "-c", f"import main, process; process.TEST_SECONDS={limit}; main.main()", run]
        environment = os.environ | {"PYTHONPATH": str(RUNNER), "SIGHTLINE_TEST_SIZE": ""}
        options = {"cwd": self.root, "env": environment, "capture_output": True, "text": True}
        ran = subprocess.run([*command, *arguments, "--suites", "it"], **options)
        self.assertEqual(ran.returncode, 0, ran.stderr)
        summary = subprocess.run([*command, "summary"], **options)
        self.tail = "\n".join(summary.stdout.splitlines()[-60:])
        self.calls = (self.root / "tests/calls").read_text().splitlines()
        rows = (line.split("\t") for line in (run / "results.tsv").read_text().splitlines())
        statuses = {name: status for _, name, status, _ in rows if name}
        self.assertEqual(summary.returncode, "failed" in statuses.values(), summary.stderr)
        return statuses

    def test_a_batch_goes_on_after_a_failure_or_a_crash(self):
        self.create_suite("a::wrong a::abort a::fine")
        self.assertEqual(self.run_command("gate"), {"a::wrong": "failed", "a::abort": "failed", "a::fine": "passed"})
        self.assertIn("SIGKILL", self.tail)
        self.assertTrue(self.tail.endswith("\n1 passed, 2 failed"))

    def test_a_failure_outside_a_test_fails_its_batch(self):
        self.create_suite("a::fine a::cleanup b::silent")
        self.assertEqual(self.run_command("gate"), dict.fromkeys(["a::fine", "a::cleanup", "b::silent"], "failed"))

    def test_the_last_lines_explain_each_failure(self):
        for count in (1, 7, 18, 20):
            self.create_suite(" ".join(f"a::wrong{n}" for n in range(count)))
            self.run_command("gate")
            for text in ("FAILED [process] a::wrong", "got 1, wanted 2", "SEED=1 ./dev it --exact a::wrong"):
                self.assertEqual(self.tail.count(text), min(count, 18), self.tail)
            self.assertIn("GiB of disk free", self.tail)
        self.assertIn("2 more are in results.tsv", self.tail)

    def test_only_a_deadline_in_a_process_test_is_retried(self):
        self.create_suite("a::late a::stuck a::wrong a::bug b::late", "process *\nexact b::*")
        failed = dict.fromkeys(["a::stuck", "a::wrong", "a::bug", "b::late"], "failed")
        self.assertEqual(self.run_command("gate"), failed | {"a::late": "flaky"})
        self.assertEqual(self.calls[5:], ["a::late 1", "a::stuck 1"])
        self.assertIn("FLAKY [process] a::late\n    timed out", self.tail)

    def test_more_than_five_flakes_fail(self):
        for count, status in ((5, "flaky"), (6, "failed")):
            self.create_suite(" ".join(f"a::late{n}" for n in range(count)))
            self.assertEqual(list(self.run_command("gate").values()), [status] * count)

    def test_a_hanging_test_leaves_nothing(self):
        self.create_suite("a::hang", "exact *")
        self.assertEqual(self.run_command("gate", limit=3), {"a::hang": "failed"})
        self.assertIn("time limit of 3 s", self.tail)
        pid, folder = (self.root / "tests/child").read_text().split()
        self.assertFalse(Path(folder).exists())
        deadline = time.monotonic() + 30
        while Path(f"/proc/{pid}/cwd").exists():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)

    def test_again_repeats_failures_with_their_seed(self):
        self.create_suite("a::wrong a::fine")
        self.run_command("gate")
        self.run_command("named", "fine")
        (self.root / "tests/fixed").touch()
        self.assertEqual(self.run_command("again"), {"a::wrong": "passed"})
        self.assertEqual(self.calls, ["a::wrong 1"])
        self.assertEqual(self.run_command("again"), {})

    def test_names_select_tests(self):
        self.create_suite("a::one a::one_more b::two slt::wire::x.slt slt::relay::x.slt")
        self.assertCountEqual(self.run_command("named", "two", "tests/slt/x.slt"), ["b::two", "slt::wire::x.slt"])
        self.assertCountEqual(self.run_command("named", "--exact", "a::one", "b@large"), ["a::one", "b::two@large"])
        with self.assertRaisesRegex(AssertionError, "no test matches three"):
            self.run_command("named", "one", "three")

    def test_clusters_are_left_to_the_soak_and_run_alone(self):
        self.create_suite("slt::relay::x slt::fragments::x a::fine")
        self.assertCountEqual(self.run_command("gate"), ["a::fine"])
        expected = dict.fromkeys(["slt::relay::x", "slt::fragments::x", "a::fine@large"], "passed")
        self.assertEqual(self.run_command("soak", "--test-threads", "3"), expected)

    def test_a_slice_takes_the_oldest_tests_that_fit(self):
        self.create_suite("a::fine b::fine c::hang", "soak *")
        self.run_command("soak", "a::", "--skip", "@large")
        self.run_command("soak", "fine", "--skip", "@large")
        self.assertEqual(self.calls, ["b::fine 2", "a::fine 2"])
        in_slice = ["soak", "--minutes", "0.05", "--skip", "@large"]
        self.assertEqual(self.run_command(*in_slice), {"c::hang": "unfinished"})
        self.assertEqual(self.run_command(*in_slice), {"a::fine": "passed", "b::fine": "passed"})
