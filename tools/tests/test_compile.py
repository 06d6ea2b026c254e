"""tools/compile/run.py, costs.py and weights.py against real cargo, on a small workspace."""

import json
import os
import re
import signal
import subprocess
import sys
import unittest

from support import REPOSITORY, make_folder, write_files

TOOLS = REPOSITORY / "tools/compile"
PACKAGE = '[package]\nname = "{}"\nversion = "0.1.0"\nedition = "2024"\n'
FILES = {
    "Cargo.toml": '[workspace]\nmembers = ["app", "base"]\nresolver = "3"\n',
    "base/Cargo.toml": PACKAGE.format("the-base"),
    "base/src/lib.rs": "mod more;\npub use more::double;\n",
    "base/src/more.rs": "#[inline(never)]\npub fn double(n: u8) -> u8 {\n    n * 2\n}\n",
    "app/Cargo.toml": PACKAGE.format("app") + '[dependencies]\nthe-base.path = "../base"\n',
    "app/src/lib.rs": "pub use the_base::double;\n",
    ".cargo/config.toml": 'include = ["local.toml"]\n',
    ".cargo/local.toml": '[build]\nrustc-wrapper = "bin/own"\n',
    "bin/own": '#!/bin/bash\necho "${0##*/} $*" >>"$CALLS"\n[[ -z $CARGO_CRATE_NAME ]] || eval "$HOOK"\nexec "$@"\n',
}
BUILD = "build --workspace"


class CompileTest(unittest.TestCase):
    def setUp(self):
        self.root = make_folder(self)
        write_files(self.root, FILES)
        (self.root / "bin/own").chmod(0o755)
        self.target = self.root / "target"
        # Where CI is set, cargo compiles nothing incrementally.
        ignored = re.compile("WRAPPER|INCREMENTAL|^CI$")
        inherited = {name: value for name, value in os.environ.items() if not ignored.search(name)}
        self.environment = inherited | {
            # Otherwise cargo may wait for another test's lock on the package cache, and say so.
            "CARGO_HOME": str(self.root / "home"),
            "CARGO_TARGET_DIR": str(self.target),
            "CARGO_TERM_COLOR": "never",
            "CALLS": str(self.root / "calls"),
        }

    def start(self, *command, **environment):
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        return subprocess.Popen(command, cwd=self.root, env=self.environment | environment, process_group=0, **pipes)

    def finish(self, process, status=0):
        output, errors = process.communicate(timeout=100)
        self.assertEqual(process.returncode, status, errors.decode())
        return output.decode(), errors.decode()

    def start_build(self, *options, step=BUILD, command=None, **environment):
        arguments = ["--target", self.target, f"--step={step}", *options, "--", *(command or ["cargo", *step.split()])]
        return self.start(sys.executable, "-B", TOOLS / "run.py", *arguments, **environment)

    def build(self, *options, status=0, **others):
        return self.finish(self.start_build(*options, **others), status)

    def take_calls(self):
        """Each compilation's wrapper and crate, and whether it was incremental."""
        lines = (self.root / "calls").read_text().splitlines()
        (self.root / "calls").write_text("")
        found = ((re.match(r"(\S+) .*--crate-name ([a-z]\w+)", line), line) for line in lines)
        return [(match[1], match[2], "incremental=" in line) for match, line in found if match]

    def test_only_a_second_compilation_is_incremental(self):
        # rustc warns if it cannot reach the jobserver.
        self.assertNotIn("warning", self.build()[1])
        self.assertEqual(self.take_calls(), [("own", "the_base", False), ("own", "app", False)])
        self.assertNotIn("Compiling", self.finish(self.start("cargo", *BUILD.split()))[1])
        self.assertRegex(self.build()[1], r"\A +Finished .*\n\Z")

        write_files(self.root, {"app/src/lib.rs": "pub fn edited() {}\n"})
        (self.root / "bin/other").symlink_to("own")
        self.build(RUSTC_WRAPPER="bin/other")
        self.assertEqual(self.take_calls(), [("other", "app", True)])

    def test_diagnostics_and_failures_pass_through(self):
        write_files(self.root, {"app/src/lib.rs": "pub fn f() { let unused = 1; }\n"})
        self.assertIn("warning: unused variable", self.build()[1])
        write_files(self.root, {"app/src/lib.rs": "pub fn f() -> u8 {}\n"})
        self.assertIn("error[E0308]", self.build(status=101)[1])
        self.assertIn("signal: 9, SIGKILL", self.build(status=101, HOOK="kill -9 $$")[1])

    def test_progress_in_a_log_and_on_a_terminal_until_ctrl_c(self):
        runs = [(["--interval=0.5"], rb"\n\[ ?\d+%\] dev build: .* left \(the-base\)\n")]
        runs += [(["--terminal"], rb"\r\x1b\[K\x1b\[\?7l\[ ?\d+%\] dev build: [^\n]* left \(the-base\)")]
        for options, status in runs:
            process, seen = self.start_build(*options, HOOK="sleep 60"), b""
            while not re.search(status, seen):
                data = process.stderr.read1()
                self.assertTrue(data, seen)
                seen += data
            os.killpg(process.pid, signal.SIGINT)
            rest = self.finish(process, -signal.SIGINT)[1]
            self.assertNotIn("Traceback", rest)
            self.assertEqual(rest.endswith("\r\x1b[K"), options == ["--terminal"])

    def test_costs_and_weights_keep_lints_apart(self):
        messages = self.root / "cargo.json"
        messages.write_text(self.build(step=f"{BUILD} --message-format json-render-diagnostics")[0])
        self.build(step="clippy", command=[REPOSITORY / "tools/clippy/run.sh"])
        history = json.loads((self.target / "compile/history.json").read_text())
        recorded = {(profile, mode) for (profile, package, _, mode), _ in history if package == "app"}
        self.assertEqual(recorded, {("dev", "build"), ("clippy", "build"), ("clippy", "test")})

        table = self.finish(self.start(sys.executable, "-B", TOOLS / "costs.py", messages, self.target))[0]
        self.assertRegex(table, r"\nthe-base +6 +0\.0 +\d+ +app +1 +0\.0 +\d+\ntotal +7 +0\.0 +\d+\n\Z")

        write_files(self.root, {"weights.tsv": "dev\tapp\tapp\tbuild\t99\nrelease\tapp\tapp\tbuild\t70\n"})
        self.finish(self.start(sys.executable, "-B", TOOLS / "weights.py", self.target, "--table=weights.tsv"))
        self.assertEqual((self.root / "weights.tsv").read_text().splitlines()[1:], ["release\tapp\tapp\tbuild\t70"])
