"""What the workflow runs on a tag, with stand-ins for docker and gh. Nothing leaves this machine."""

import os
import platform
import re
import subprocess
import tomllib
import unittest

from support import REPOSITORY, make_folder, write_files

# Logs its arguments, and what it is given to read: the image's files, or the release's checksums.
STAND_IN = """\
#!/usr/bin/env bash
echo "${0##*/} $*" >>"$CALLS"
case "$1 $2" in
"buildx build") (cd "${!#}" && find . -type f | sort) >>"$CALLS" ;;
"release create") cat "${!#}" >>"$CALLS" ;;
esac
[[ $1 != "${FAILING:-}" ]]
"""
IMAGE = "ghcr.io/owner/name"
MACHINE = platform.machine()


class PublishTest(unittest.TestCase):
    def setUp(self):
        self.root = make_folder(self)
        write_files(self.root, {"bin/docker": STAND_IN, "bin/gh": STAND_IN, "calls": ""})
        for path in (self.root / "bin").iterdir():
            path.chmod(0o755)

    def make_dist(self, architecture, version="1.2.3"):
        folder, name = self.root / architecture, f"sightline-{version}-linux-{architecture}"
        deb = f"sightline_{version.replace('-', '~')}_{architecture}.deb"
        write_files(folder, {f"{name}/{file}": "" for file in ("sightline", "LICENSE", "licenses/a.txt", "README.md")})
        write_files(folder, {deb: architecture})
        script = f"tar -czf {name}.tar.gz {name} && sha256sum {name}.tar.gz {deb} >SHA256SUMS"
        subprocess.run(script, shell=True, cwd=folder, check=True)
        return folder

    def publish(self, action, tag, *folders, status=0, **environment):
        """Returns the calls, and the errors."""
        environment |= {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "CALLS": str(self.root / "calls")}
        command = [REPOSITORY / "dev", "publish", action, tag, "Owner/Name", *folders]
        environment["SIGHTLINE_CACHE"] = str(self.root / "cache")
        ended = subprocess.run(command, env=environment, capture_output=True, text=True)
        self.assertEqual(ended.returncode, status, ended.stderr)
        return (self.root / "calls").read_text().splitlines(), ended.stderr

    def test_image_has_the_binary_of_the_tarball(self):
        (build, *files, run, push), _ = self.publish("image", "v1.2.3", self.make_dist(MACHINE))
        self.assertRegex(build, r"--build-context build=(\S+) .* \1$")
        documents = "./out/usr/share/doc/sightline"
        self.assertEqual(files, ["./out/usr/bin/sightline", f"{documents}/LICENSE", f"{documents}/licenses/a.txt"])
        self.assertRegex(run, "^docker run .* --version$")
        self.assertEqual(push, f"docker push {IMAGE}:1.2.3-{MACHINE}")
        self.assertRegex((REPOSITORY / "packaging/Dockerfile").read_text(), "(?s) AS build\n.*--from=build /out/ /\n")

    def test_image_that_does_not_run_is_not_pushed(self):
        calls, _ = self.publish("image", "v1.2.3", self.make_dist(MACHINE), status=1, FAILING="run")
        self.assertRegex(calls[-1], "^docker run")

    def test_release_joins_both_architectures(self):
        (join, create, *sums), _ = self.publish("release", "v1.2.3", *map(self.make_dist, ["x86_64", "aarch64"]))
        tags = f"--tag {IMAGE}:1.2.3 --tag {IMAGE}:latest"
        self.assertEqual(join, f"docker buildx imagetools create {tags} {IMAGE}:1.2.3-x86_64 {IMAGE}:1.2.3-aarch64")
        self.assertRegex(create, "^gh release create v1.2.3 --repo Owner/Name ")
        self.assertEqual(len(sums), 4)
        self.assertEqual(re.findall(r"/files/(\S+)", create), [line.split()[1] for line in sums])

    def test_prerelease_is_not_the_latest(self):
        folders = [self.make_dist(architecture, "1.2.3-rc.1") for architecture in ("x86_64", "aarch64")]
        (join, create, *sums), _ = self.publish("release", "v1.2.3-rc.1", *folders)
        self.assertNotIn("latest", join)
        self.assertIn("--prerelease", create)
        self.assertIn("  sightline_1.2.3.rc.1_x86_64.deb", "\n".join(sums))

    def test_nothing_is_published_from_wrong_input(self):
        folder = self.make_dist(MACHINE)
        cases = [("image", "v1.2.4", "must match"), ("image", "latest", "not like"), ("release", "v1.2.3", "missing")]
        for action, tag, words in cases:
            self.assertIn(words, self.publish(action, tag, folder, status=1)[1])
        next(folder.glob("*.deb")).write_text("damaged")
        calls, errors = self.publish("image", "v1.2.3", folder, status=1)
        self.assertIn("does not match its SHA256SUMS", errors)
        self.assertEqual(calls, [])

    def test_only_a_hosted_runner_is_emptied(self):
        write_files(self.root, {"unused/dotnet/sdk/file": ""})
        for kind, left in [("self-hosted", 3), ("github-hosted", 1)]:
            command = [REPOSITORY / "tools/free_runner_disk.sh", self.root / "unused"]
            subprocess.run(command, env=os.environ | {"RUNNER_ENVIRONMENT": kind}, capture_output=True, check=True)
            self.assertEqual(len(list((self.root / "unused").rglob("*"))), left)

    def test_workflow_runs_only_dev_with_our_versions_of_rust_and_node(self):
        workflow = (REPOSITORY / ".github/workflows/ci.yml").read_text()
        self.assertEqual(set(re.findall(r"\brun: (\S+)", workflow)), {"./dev"})
        version = tomllib.loads((REPOSITORY / "Cargo.toml").read_text())["workspace"]["package"]["rust-version"]
        self.assertEqual(set(re.findall(r"rust:(\S+)-bookworm", workflow)), {version})
        node = re.search(r"^node_min=(\d+)$", (REPOSITORY / "dev").read_text(), re.M)[1]
        self.assertEqual(set(re.findall(r"node-version: (\S+)", workflow)), {node})
