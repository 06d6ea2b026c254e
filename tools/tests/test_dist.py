"""packaging/dist.sh with a stand-in binary. Nothing is installed."""

import io
import os
import platform
import re
import subprocess
import tarfile
import tomllib
import unittest

from support import REPOSITORY, make_folder

# cos() makes it need libm.
STAND_IN = """\
#include <math.h>
#include <stdio.h>
int main(int count, char **arguments) { puts(VERSION); return cos(count) > 2; }
"""
LICENSES = {f"licenses/{name}.txt" for name in ("NotoSansCJK-OFL", "PostgreSQL", "npm-packages", "rust-crates")}
DOCUMENTS = {"README.md", "LICENSE", "docs/settings.md", *LICENSES}


def read_deb_part(deb, option):
    return tarfile.open(fileobj=io.BytesIO(subprocess.check_output(["dpkg-deb", option, deb])))


def read_deb_field(deb, name):
    return subprocess.check_output(["dpkg-deb", "--field", deb, name], text=True).strip()


class DistTest(unittest.TestCase):
    def run_dist(self, version):
        folder = make_folder(self)
        compile_command = ["cc", f'-DVERSION="{version}"', "-x", "c", "-", "-o", folder / "stand-in", "-lm"]
        subprocess.run(compile_command, input=STAND_IN, text=True, check=True)
        command = [REPOSITORY / "packaging/dist.sh", "stand-in", "out dir"]
        return subprocess.run(command, cwd=folder, umask=0o077, capture_output=True, text=True), folder / "out dir"

    def make_packages(self, version="1.2.3"):
        result, out = self.run_dist(f"sightline {version}")
        self.assertEqual(result.returncode, 0, result.stderr)
        return out

    def test_tarball_and_checksums(self):
        out = self.make_packages()
        name = f"sightline-1.2.3-linux-{platform.machine()}"
        architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
        checked = subprocess.check_output(["sha256sum", "--check", "SHA256SUMS"], cwd=out, text=True)
        files = [f"{name}.tar.gz", f"sightline_1.2.3_{architecture}.deb", f"{name}.debug.tar.xz"]
        self.assertEqual(checked.splitlines(), [f"{file}: OK" for file in files])
        with tarfile.open(out / f"{name}.tar.gz") as archive:
            self.assertLessEqual({f"{name}/{path}" for path in DOCUMENTS}, set(archive.getnames()))
            self.assertEqual(archive.getmember(f"{name}/sightline").mode, 0o755)
            self.assertNotIn(b".symtab", archive.extractfile(f"{name}/sightline").read())
        with tarfile.open(out / f"{name}.debug.tar.xz") as archive:
            self.assertIn(b".symtab", archive.extractfile(f"{name}/sightline.debug").read())

    def test_debian_package(self):
        (deb,) = self.make_packages().glob("*.deb")
        self.assertRegex(read_deb_field(deb, "Depends"), r"libc6 \(>= ")
        with read_deb_part(deb, "--fsys-tarfile") as data:
            self.assertLessEqual({f"./usr/share/doc/sightline/{path}" for path in DOCUMENTS}, set(data.getnames()))
            self.assertEqual({(member.uid, member.gid) for member in data}, {(0, 0)})
            self.assertEqual(data.getmember("./usr/bin/sightline").mode, 0o755)
            self.assertNotIn(b".symtab", data.extractfile("./usr/bin/sightline").read())
            self.assertEqual(data.getmember("./lib/systemd/system/sightline.service").mode, 0o644)
            # dpkg would remove a folder that the package owns.
            self.assertNotIn("./var/lib/sightline", data.getnames())
            settings = tomllib.load(data.extractfile("./etc/sightline/config.toml"))
        self.assertEqual(settings, {"data_dir": "/var/lib/sightline"})
        with read_deb_part(deb, "--ctrl-tarfile") as control:
            self.assertEqual(control.extractfile("./conffiles").read(), b"/etc/sightline/config.toml\n")
            for script in ["postinst", "prerm", "postrm"]:
                self.assertEqual(control.getmember(f"./{script}").mode, 0o755)

    def test_prerelease_sorts_before_its_release(self):
        (deb,) = self.make_packages("1.2.3-rc.1").glob("*.deb")
        self.assertEqual(read_deb_field(deb, "Version"), "1.2.3~rc.1")

    def test_other_program_is_refused(self):
        result, out = self.run_dist("other 1.0")
        self.assertEqual(result.returncode, 1)
        self.assertIn("other 1.0", result.stderr)
        self.assertFalse(out.exists())


class LicensesTest(unittest.TestCase):
    def run_collector(self, folder, **environment):
        command = [REPOSITORY / "packaging/collect_licenses.py", folder / "licenses"]
        return subprocess.run(command, env=os.environ | environment, capture_output=True, text=True)

    def test_notices_cover_dependencies_and_bundled_libraries(self):
        folder = make_folder(self)
        result = self.run_collector(folder)
        self.assertEqual(result.returncode, 0, result.stderr)
        index, *texts = re.split(
            r"^======== text \d+ ========$", (folder / "licenses/rust-crates.txt").read_text(), flags=re.M
        )
        crates = dict(re.findall(r"^(\S+) \d\S*: .*\n((?:  .*\n)*)", index, re.M))
        for crate, file, words in [
            ("datafusion", "NOTICE.txt", "The Apache Software Foundation"),
            ("arrow-array", "LICENSE.txt", "Apache License"),
            ("librocksdb-sys", "rocksdb/LICENSE.leveldb", "The LevelDB Authors"),
        ]:
            number = re.search(rf"^  {file}: text (\d+)$", crates[crate], re.M)[1]
            self.assertIn(words, texts[int(number) - 1])
        self.assertEqual(crates.keys() & {"libtest-mimic", "sightline-storage"}, set())

    def test_missing_crate_is_an_error(self):
        folder = make_folder(self)
        result = self.run_collector(folder, CARGO_HOME=str(folder))
        self.assertEqual(result.returncode, 1)
        self.assertIn("build the server first", result.stderr)
        self.assertFalse((folder / "licenses").exists())
