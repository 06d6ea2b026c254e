"""tools/clippy/run.sh against real cargo, on a small workspace with each kind of target."""

import os
import subprocess
import unittest

from support import REPOSITORY, make_folder, write_files

PACKAGE = '[package]\nname = "{}"\nversion = "0.1.0"\nedition = "2024"\n'
FILES = {
    "Cargo.toml": '[workspace]\nmembers = ["app", "base"]\nexclude = ["dependency"]\nresolver = "3"\n',
    "clippy.toml": 'disallowed-methods = ["std::process::id"]\n',
    # Such a crate has no separate file of metadata.
    "dependency/Cargo.toml": PACKAGE.format("dependency") + '[lib]\ncrate-type = ["lib", "cdylib"]\n',
    "dependency/src/lib.rs": 'pub const WORD: &str = "built";\n',
    "base/Cargo.toml": PACKAGE.format("base") + '[dependencies]\ndependency.path = "../dependency"\n',
    "base/build.rs": "fn main() {}\n",
    "base/src/lib.rs": "pub use dependency::WORD;\n#[cfg(test)]\nmod tests;\n",
    "base/src/tests.rs": "",
    "app/Cargo.toml": PACKAGE.format("app")
    + '[dependencies]\nbase.path = "../base"\n[[test]]\nname = "it"\nharness = false\n',
    "app/src/main.rs": 'fn main() { print!("{}", base::WORD); }\n',
    "app/tests/it.rs": "fn main() {}\n",
}
VIOLATION = "fn _read_id() -> u32 { std::process::id() }\n"
CLIPPY = REPOSITORY / "tools/clippy/run.sh"


class ClippyTest(unittest.TestCase):
    def setUp(self):
        self.root = make_folder(self)
        write_files(self.root, FILES)
        self.run_command("cargo", "generate-lockfile", "--offline")

    def run_command(self, *command, status=0):
        environment = os.environ | {"CARGO_TARGET_DIR": str(self.root / "target"), "CARGO_TERM_COLOR": "never"}
        ended = subprocess.run(command, cwd=self.root, env=environment, capture_output=True, text=True)
        self.assertEqual(ended.returncode, status, ended.stderr)
        return ended.stdout + ended.stderr

    def test_a_warning_fails_in_each_kind_of_target(self):
        self.run_command(CLIPPY)
        for name in ("app/tests/it.rs", "app/src/main.rs", "base/src/tests.rs", "base/src/lib.rs", "base/build.rs"):
            write_files(self.root, {name: VIOLATION + FILES[name]})
            self.assertRegex(self.run_command(CLIPPY, status=101), f"disallowed method.*\n.*{name}")
            write_files(self.root, {name: FILES[name]})

    def test_a_tolerated_warning_fails_the_next_check(self):
        write_files(self.root, {"base/src/tests.rs": VIOLATION})
        self.assertIn("warning: use of a disallowed method", self.run_command(CLIPPY, "--warn"))
        self.run_command(CLIPPY, status=101)

    def test_the_build_shares_only_dependencies(self):
        self.assertIn("Compiling dependency", self.run_command(CLIPPY))
        build = self.run_command("cargo", "test", "--workspace", "--no-run")
        self.assertNotIn("Compiling dependency", build)
        self.assertIn("Compiling base", build)
        self.assertNotIn("Compiling base", self.run_command(CLIPPY))
        self.assertEqual(self.run_command(self.root / "target/debug/app"), "built")
