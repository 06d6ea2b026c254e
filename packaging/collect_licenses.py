#!/usr/bin/env python3
"""Writes the licences of all that the binary embeds into a folder. Run it after a build, which unpacks the crates."""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT_CRATE = "sightline-server"
LICENSE_FILE = re.compile(r"(un)?licen[cs]e|copying|copyright|notice", re.IGNORECASE)
SOURCE_SUFFIXES = {".rs", ".c", ".h", ".cc", ".py", ".sh", ".toml"}
UNLINKED_FOLDERS = {"benches", "contrib", "docs", "examples", "test", "tests"}
HEADER = """\
The Rust crates that Sightline is built from, including the C and C++ libraries that they bundle, and their licences.
Their sources are unmodified, and available under these names and versions from the Rust package registry. Some of the
crates and bundled files are not linked into the binary. Where a work offers a choice of licences, as RocksDB and zstd
do, Sightline uses it under the permissive one. Rust's standard library is licensed under MIT OR Apache-2.0.
"""

Table = dict[str, Any]


def read_toml(path: Path) -> Table:
    return tomllib.loads(path.read_text(encoding="utf-8"))


def list_dependencies(manifest: Table) -> Iterator[tuple[str, bool]]:
    """Yields each run-time dependency's name, and whether every build needs it."""
    for table in [manifest, *manifest.get("target", {}).values()]:
        for name, entry in table.get("dependencies", {}).items():
            options = entry if isinstance(entry, dict) else {}
            yield options.get("package", name), table is manifest and not options.get("optional")


def find_crates(root: Path, registry: Path) -> list[Path]:
    """The folders of the third-party crates that the server depends on."""
    members = [root / member for member in read_toml(root / "Cargo.toml")["workspace"]["members"]]
    own = {read_toml(folder / "Cargo.toml")["package"]["name"]: folder for folder in members}
    # The lock file refers to a package by name, and adds the version if there are several.
    locked: dict[str, Table] = {}
    for package in read_toml(root / "Cargo.lock")["package"]:
        locked[package["name"]] = locked[f"{package['name']} {package['version']}"] = package

    found: set[Path] = set()
    pending = [(locked[ROOT_CRATE], True)]
    while pending:
        package, is_required = pending.pop()
        name = f"{package['name']}-{package['version']}"
        folder = own.get(package["name"]) or next(registry.glob(f"*/{name}"), None)
        if folder is None and is_required:
            sys.exit(f"collect_licenses: the crate {name} is not in {registry}; build the server first")
        # A build unpacks no crate of another platform or of a disabled feature.
        if folder is None or folder in found:
            continue
        found.add(folder)
        for dependency, is_unconditional in list_dependencies(read_toml(folder / "Cargo.toml")):
            references = [each for each in package.get("dependencies", []) if each.split()[0] == dependency]
            is_certain = is_required and is_unconditional and len(references) == 1
            pending += [(locked[" ".join(each.split()[:2])], is_certain) for each in references]
    return sorted(found - set(members), key=lambda folder: folder.name)


def find_license_files(crate: Path) -> Iterator[Path]:
    for folder, subfolders, names in os.walk(crate):
        subfolders[:] = sorted(set(subfolders) - UNLINKED_FOLDERS)
        for path in (Path(folder, name) for name in sorted(names)):
            is_license = LICENSE_FILE.match(path.name) or path.parent.name.lower() == "licenses"
            if is_license and path.suffix not in SOURCE_SUFFIXES:
                yield path


def format_notices(crates: list[Path]) -> str:
    """Lists the crates, and then each distinct text once."""
    numbers: dict[str, int] = {}
    lines = [HEADER]
    for crate in crates:
        package = read_toml(crate / "Cargo.toml")["package"]
        lines.append(f"{package['name']} {package['version']}: {package.get('license', 'see its files')}")
        if authors := package.get("authors"):
            lines.append(f"  authors: {', '.join(authors)}")
        if repository := package.get("repository"):
            lines.append(f"  repository: {repository}")
        files = list(find_license_files(crate))
        for path in files:
            text = path.read_text(encoding="utf-8", errors="replace").strip("\n")
            lines.append(f"  {path.relative_to(crate)}: text {numbers.setdefault(text, len(numbers) + 1)}")
        if not files:
            lines.append("  The crate has no licence file; the standard text of its licence applies.")
    lines += [f"\n======== text {number} ========\n\n{text}" for text, number in numbers.items()]
    return "\n".join(lines) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    folder = parser.parse_args().folder
    root = Path(__file__).resolve().parents[1]
    registry = Path(os.environ.get("CARGO_HOME") or Path.home() / ".cargo") / "registry/src"
    notices = format_notices(find_crates(root, registry))
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "rust-crates.txt").write_text(notices, encoding="utf-8")
    shutil.copyfile(root / "functions/chart/src/font/OFL.txt", folder / "NotoSansCJK-OFL.txt")
    console = subprocess.check_output([root / "clients/console/build.sh"], text=True).strip()
    shutil.copyfile(Path(console, "licenses.txt"), folder / "npm-packages.txt")
    for path in (root / "packaging/licenses").iterdir():
        shutil.copyfile(path, folder / path.name)


if __name__ == "__main__":
    main()
