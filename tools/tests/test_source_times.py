"""tools/source_times.py against real cargo, on a one-line crate with a target folder of its own."""

import json
import os
import shutil
import subprocess
import sys
import time
import unittest

from support import REPOSITORY, make_folder, write_files

WORKSPACE = {
    "Cargo.toml": '[workspace]\nmembers = ["app"]\nresolver = "3"\n',
    "app/Cargo.toml": '[package]\nname = "app"\nversion = "0.1.0"\nedition = "2024"\n',
    ".gitignore": "Cargo.lock\n",
}


class SourceTimesTest(unittest.TestCase):
    def setUp(self):
        self.folder = make_folder(self)
        self.target = self.folder / "target"

    def make_clone(self, name, word, expression='include_str!("../word.txt")', mtime=None):
        clone = self.folder / name
        main = f'fn main() {{ print!("{{}}", {expression}); }}\n'
        files = {**WORKSPACE, "app/src/main.rs": main, "app/word.txt": word, "outside.txt": word}
        write_files(clone, files)
        subprocess.run(["git", "init", "--quiet", clone], check=True)
        if mtime:
            for file in files:
                os.utime(clone / file, (mtime, mtime))
        return clone

    def run_tool(self, command, clone):
        subprocess.run(
            [sys.executable, REPOSITORY / "tools/source_times.py", command, self.target], cwd=clone, check=True
        )
        # File times advance in ticks of up to 10 ms.
        time.sleep(0.02)

    def run_cargo(self, clone, profile="dev"):
        """Returns what the program prints and whether cargo reused it."""
        options = ["--offline", "--quiet", "--message-format=json", "--profile", profile, "--target-dir", self.target]
        output = subprocess.check_output(["cargo", "build", *options], cwd=clone, text=True)
        artefact = json.loads(output.splitlines()[0])
        return subprocess.check_output([artefact["executable"]], text=True), "reused" if artefact["fresh"] else "built"

    def build_clone(self, clone, profile="dev"):
        self.run_tool("stamp", clone)
        result = self.run_cargo(clone, profile)
        self.run_tool("seal", clone)
        return result

    def test_fresh_clone_reuses_the_build(self):
        self.build_clone(self.make_clone("a", "one"))
        self.assertEqual(self.build_clone(self.make_clone("b", "one")), ("one", "reused"))

    def test_fresh_clone_reuses_the_build_of_a_deleted_clone(self):
        self.build_clone(self.make_clone("a", "one"))
        for deleted, fresh in [("a", "a"), ("a", "b")]:
            shutil.rmtree(self.folder / deleted)
            self.assertEqual(self.build_clone(self.make_clone(fresh, "one")), ("one", "reused"))

    def test_source_archive_reuses_the_build(self):
        self.build_clone(self.make_clone("a", "one"))
        archive = self.make_clone("b", "one")
        shutil.rmtree(archive / ".git")
        self.assertEqual(self.build_clone(archive), ("one", "reused"))

    def test_older_clone_with_other_content_rebuilds(self):
        first, second = self.make_clone("a", "one"), self.make_clone("b", "two", mtime=1000)
        for clone, word in [(first, "one"), (second, "two"), (first, "one")]:
            self.assertEqual(self.build_clone(clone), (word, "built"))

    def test_each_profile_catches_up(self):
        self.build_clone(self.make_clone("a", "one"), "release")
        self.build_clone(self.make_clone("b", "two"))
        third = self.make_clone("c", "two", mtime=1000)
        self.assertEqual(self.build_clone(third), ("two", "reused"))
        self.assertEqual(self.build_clone(third, "release"), ("two", "built"))

    def compile_edit(self):
        clone = self.make_clone("a", "one")
        self.run_tool("stamp", clone)
        write_files(clone, {"app/word.txt": "two"})
        self.assertEqual(self.run_cargo(clone), ("two", "built"))
        return clone

    def test_edit_during_a_build_that_is_undone_rebuilds(self):
        clone = self.compile_edit()
        write_files(clone, {"app/word.txt": "one"})
        self.assertEqual(self.build_clone(clone), ("one", "built"))

    def test_edit_during_a_build_does_not_reach_the_next_clone(self):
        clone = self.compile_edit()
        self.run_tool("seal", clone)
        shutil.rmtree(clone)
        self.assertEqual(self.build_clone(self.make_clone("b", "one")), ("one", "built"))

    def test_edit_during_a_killed_build_does_not_reach_the_next_clone(self):
        shutil.rmtree(self.compile_edit())
        self.assertEqual(self.build_clone(self.make_clone("b", "one")), ("one", "built"))

    def test_plain_cargo_run_after_the_seal_is_noticed(self):
        clone = self.make_clone("a", "one")
        self.build_clone(clone)
        write_files(clone, {"app/word.txt": "two"})
        self.assertEqual(self.run_cargo(clone), ("two", "built"))
        self.assertEqual(self.build_clone(self.make_clone("b", "one")), ("one", "built"))

    def test_baked_manifest_folder_follows_the_clone(self):
        for name in ["a", "b"]:
            clone = self.make_clone(name, "one", 'env!("CARGO_MANIFEST_DIR")')
            self.assertEqual(self.build_clone(clone), (str(clone / "app"), "built"))
        self.assertEqual(self.build_clone(clone), (str(clone / "app"), "reused"))

    def test_file_outside_the_package_follows_the_clone(self):
        for name, word in [("a", "one"), ("b", "two")]:
            clone = self.make_clone(name, word, 'include_str!("../../outside.txt")')
            self.assertEqual(self.build_clone(clone), (word, "built"))

    def test_damaged_ledger_rebuilds(self):
        self.build_clone(self.make_clone("a", "one"))
        (self.target / "source-times.json").write_text('{"root":')
        self.assertEqual(self.build_clone(self.make_clone("b", "two", mtime=1000)), ("two", "built"))

    def test_deleted_tracked_file_is_skipped(self):
        clone = self.make_clone("a", "one")
        subprocess.run(["git", "add", "outside.txt"], cwd=clone, check=True)
        (clone / "outside.txt").unlink()
        self.assertEqual(self.build_clone(clone), ("one", "built"))
