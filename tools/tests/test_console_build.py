"""`cargo install --git` with the real server/console/build.rs and clients/console/build.sh, and a stand-in for npm."""

import os
import shutil
import subprocess
import unittest
from pathlib import Path

from support import REPOSITORY, make_folder, write_files

SCRIPTS = ("server/console/build.rs", "clients/console/build.sh")
PACKAGE = '[package]\nname = "{}"\nversion = "0.1.0"\nedition = "2024"\n'
FILES = {
    "Cargo.toml": '[workspace]\nmembers = ["server", "server/console"]\nresolver = "3"\n',
    "server/Cargo.toml": PACKAGE.format("server") + '[dependencies]\nconsole.path = "console"\n',
    "server/src/main.rs": 'fn main() { console::FILES.iter().for_each(|file| print!("{}", file.0)) }\n',
    "server/console/Cargo.toml": PACKAGE.format("console"),
    "server/console/src/lib.rs": "pub static FILES: &[(&str, &[u8])] = "
    'include!(concat!(env!("OUT_DIR"), "/console_files.rs"));\n',
}
# All that cargo, the linker and build.sh run.
PROGRAMS = "bash sh env cc ld as cp cut dirname find flock ln mkdir mv readlink realpath rm sha256sum sort touch xargs"
NODE = '#!/bin/sh\nmkdir "$2" && touch "$2/index.html"\n'


class ConsoleBuildTest(unittest.TestCase):
    def install(self, npm):
        """Returns what cargo printed, and the names of the embedded files."""
        folder = make_folder(self)
        clone, programs = folder / "clone", folder / "programs"
        write_files(clone, FILES)
        for line in subprocess.check_output([REPOSITORY / SCRIPTS[1], "--sources"], text=True).splitlines():
            name = Path(line).relative_to(REPOSITORY)
            write_files(clone, {name / "file" if Path(line).is_dir() else name: ""})
        write_files(clone, {name: (REPOSITORY / name).read_text() for name in SCRIPTS})
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        for arguments in (["init", "--quiet"], ["add", "."], [*identity, "commit", "--quiet", "--message=test"]):
            subprocess.run(["git", *arguments], cwd=clone, check=True)

        write_files(programs, {"node": NODE} | ({"npm": f"#!/bin/sh\n{npm}\n"} if npm else {}))
        for path in programs.iterdir():
            path.chmod(0o755)
        for name in PROGRAMS.split():
            (programs / name).symlink_to(shutil.which(name))
        sysroot = subprocess.check_output(["rustc", "--print", "sysroot"], text=True).strip()
        for name in ("cargo", "rustc"):
            (programs / name).symlink_to(f"{sysroot}/bin/{name}")

        environment = {"PATH": str(programs), "HOME": str(folder), "CARGO_HOME": str(folder / "cargo")}
        command = ["cargo", "install", "--debug", "--git", clone.as_uri(), "server"]
        ended = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        (checkout,) = folder.glob("cargo/git/checkouts/*/*")
        self.assertFalse(os.path.lexists(checkout / "clients/console/node_modules"))
        self.assertFalse((folder / ".cache").exists())
        return ended.stderr, subprocess.check_output([folder / "cargo/bin/server"], text=True)

    def test_npm_builds_the_console(self):
        messages, files = self.install(npm="true")
        self.assertEqual(files, "index.html", messages)
        self.assertNotIn("no web console", messages)

    def test_missing_npm_is_reported(self):
        messages, files = self.install(npm=None)
        self.assertEqual(files, "")
        self.assertIn("This build has no web console: npm was not found", messages)

    def test_failing_npm_is_reported(self):
        messages, files = self.install(npm="echo no network >&2; exit 1")
        self.assertEqual(files, "")
        self.assertRegex(messages, "(?s)This build has no web console.*no network")
