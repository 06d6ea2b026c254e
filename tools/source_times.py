#!/usr/bin/env python3
"""Sets the mtimes of a clone's files so that clones can share one cargo target folder.

Cargo rebuilds a unit only if a source is newer than the unit's last build. A ledger in the target folder holds each
path's content hash and the time since which every build has seen that content. A file with the ledger's hash gets that
time; any other file gets the present time, which is newer than every artefact of every profile.

Run both commands in the clone's root, under the lock that serialises builds: `stamp` before cargo, `seal` after it.
"""

import argparse
import hashlib
import json
import os
import re
import subprocess
import time
from dataclasses import asdict, dataclass
from pathlib import Path

LEDGER_NAME = "source-times.json"
SKIPPED_FOLDERS = {".git", "__pycache__", "node_modules", "sightline-data", "target"}
BAKED_PATH = re.compile(rb'env!\s*\(\s*"CARGO_MANIFEST_(?:DIR|PATH)"')
INCLUDED_PATH = re.compile(rb'(?:include(?:_str|_bytes)?!\s*\(\s*(?:concat!\s*\(\s*)?|\bpath\s*=\s*)r?#*"(\.\./[^"]*)"')


@dataclass
class Entry:
    digest: str
    mtime_ns: int
    # Reveals any later write, even one that was undone.
    signature: str


@dataclass
class Ledger:
    # The clone that was stamped last.
    root: str
    # Whether the entries were verified after that clone's builds ended.
    sealed: bool
    entries: dict[str, Entry]


def read_ledger(target: Path) -> Ledger:
    """A missing or damaged ledger reads as empty, which only costs a rebuild."""
    try:
        stored = json.loads((target / LEDGER_NAME).read_text())
        entries = {name: Entry(**entry) for name, entry in stored["entries"].items()}
        return Ledger(stored["root"], stored["sealed"], entries)
    except (FileNotFoundError, ValueError, KeyError, TypeError, AttributeError):
        return Ledger("", False, {})


def write_ledger(target: Path, ledger: Ledger) -> None:
    target.mkdir(parents=True, exist_ok=True)
    draft = target / f"{LEDGER_NAME}.new"
    draft.write_text(json.dumps(asdict(ledger)))
    draft.replace(target / LEDGER_NAME)


def list_files(root: Path) -> list[str]:
    if (root / ".git").exists():
        command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
        return sorted(set(os.fsdecode(subprocess.check_output(command, cwd=root)).split("\0")) - {""})
    # An unpacked source archive.
    names: list[str] = []
    for folder, subfolders, files in os.walk(root):
        subfolders[:] = [name for name in subfolders if name not in SKIPPED_FOLDERS]
        names.extend(os.path.relpath(Path(folder, name), root) for name in files)
    return names


def read_signature(path: Path) -> str | None:
    try:
        status = path.stat()
    except OSError:
        return None
    return f"{status.st_ino}:{status.st_ctime_ns}:{status.st_mtime_ns}"


def is_bound_to_clone(path: Path, content: bytes) -> bool:
    """Whether compiling the file ties the artefact to this clone's location, which cargo does not notice.

    Cargo ignores a change of CARGO_MANIFEST_DIR. And it tracks a file outside the package by its absolute path, so it
    would go on watching the copy in the clone that built the unit.
    """
    if path.suffix != ".rs":
        return False
    if BAKED_PATH.search(content):
        return True
    # Spares most files the slow pattern.
    if b'"../' not in content:
        return False
    included = [(path.parent / os.fsdecode(name)).resolve() for name in INCLUDED_PATH.findall(content)]
    package = next((folder for folder in path.parents if (folder / "Cargo.toml").exists()), path.parent)
    return not all(file.is_relative_to(package) for file in included)


def hash_file(path: Path) -> str:
    content = path.read_bytes()
    location = os.fsencode(path) if is_bound_to_clone(path, content) else b""
    return hashlib.sha256(location + b"\0" + content).hexdigest()


def find_unwritten_entries(ledger: Ledger) -> dict[str, Entry]:
    """A file written since its stamp may have been compiled with any content, so its entry is void."""
    root = Path(ledger.root)
    return {name: entry for name, entry in ledger.entries.items() if read_signature(root / name) == entry.signature}


def find_trusted_entries(ledger: Ledger) -> dict[str, Entry]:
    unwritten = find_unwritten_entries(ledger)
    # No file is left of a clone that was deleted or replaced; then only its seal can vouch for the entries.
    return ledger.entries if ledger.sealed and not unwritten else unwritten


def stamp_file(path: Path, known: Entry | None) -> Entry | None:
    """Returns no entry for a file that is being written."""
    signature = read_signature(path)
    digest = hash_file(path)
    mtime_ns = known.mtime_ns if known and known.digest == digest else time.time_ns()
    status = path.stat()
    if status.st_mtime_ns != mtime_ns:
        os.utime(path, ns=(status.st_atime_ns, mtime_ns))
        signature = read_signature(path)
        # Setting the time may have hidden a write that came after the hash.
        if hash_file(path) != digest:
            os.utime(path)
            return None
    return Entry(digest, mtime_ns, signature) if signature else None


def stamp_clone(root: Path, target: Path) -> None:
    trusted = find_trusted_entries(read_ledger(target))
    entries = {}
    for name in list_files(root):
        try:
            entry = stamp_file(root / name, trusted.get(name))
        except (FileNotFoundError, IsADirectoryError, NotADirectoryError):
            # Git also lists deleted files and nested repositories.
            continue
        if entry:
            entries[name] = entry
    write_ledger(target, Ledger(str(root), False, entries))


def seal_ledger(root: Path, target: Path) -> None:
    ledger = read_ledger(target)
    if ledger.root == str(root):
        write_ledger(target, Ledger(ledger.root, True, find_unwritten_entries(ledger)))


def main() -> None:
    commands = {"stamp": stamp_clone, "seal": seal_ledger}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=commands)
    parser.add_argument("target", type=Path, help="cargo's target folder")
    arguments = parser.parse_args()
    commands[arguments.command](Path.cwd(), arguments.target)


if __name__ == "__main__":
    main()
