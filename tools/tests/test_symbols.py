"""packaging/split_symbols.sh on a Rust program that panics."""

import subprocess
import unittest

from support import REPOSITORY, make_folder

PROGRAM = '#[inline(never)] fn fail_here() { panic!("on purpose") } fn main() { fail_here() }'


class SymbolsTest(unittest.TestCase):
    def test_a_backtrace_has_names_only_beside_the_symbols(self):
        folder = make_folder(self)
        # As the profile release does.
        compile_command = ["rustc", "-Cstrip=debuginfo", "-", "-o", folder / "whole"]
        subprocess.run(compile_command, input=PROGRAM, text=True, check=True)
        subprocess.run([REPOSITORY / "packaging/split_symbols.sh", folder / "whole", folder / "split"], check=True)

        def read_backtrace():
            command = [folder / "split/sightline"]
            return subprocess.run(command, env={"RUST_BACKTRACE": "1"}, capture_output=True, text=True).stderr

        self.assertIn("::fail_here", read_backtrace())
        (folder / "split/sightline.debug").unlink()
        self.assertIn("on purpose", read_backtrace())
        self.assertNotIn("fail_here", read_backtrace())
