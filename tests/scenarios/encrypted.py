"""Data with a marker in every kind of place, and the search for it in files."""

import base64
import contextlib
import os
from pathlib import Path

MARKER = "Zq7Wx9Kj3Vb5"
TABLE = f"""CREATE TABLE people (id int PRIMARY KEY, city text, note text DEFAULT '{MARKER}') PARTITION BY (city);
    INSERT INTO people SELECT g, '{MARKER}' || g % 3, md5(g::text) FROM generate_series(1, 6000) g"""
CHANGES = f"""DELETE FROM people WHERE id % 10 = 0; INSERT INTO people VALUES (0, '{MARKER}');
    CREATE SECRET k AS RANDOM; CREATE TABLE cards AS SELECT sys.encrypt('k', '4111') AS number"""
SUMMARY = "SELECT count(*), sum(id), count(DISTINCT note), (SELECT sys.decrypt('k', number) FROM cards) FROM people"
EXPECTED = "5401|16200000|5401|4111"
IS_DONE = "SELECT sum(pending_parts) = 0 FROM sys.encryption"


def load_people(run):
    for sql in (TABLE, "OPTIMIZE TABLE people", CHANGES):
        run(sql)


def generate_key():
    return base64.b64encode(os.urandom(32)).decode() + "\n"


def read_files(folder):
    """The content of everything below a folder, which a running server may change."""
    files = {}
    for parent, _, names in os.walk(folder):
        files[parent] = b""
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                files[f"{parent}/{name}"] = Path(parent, name).read_bytes()
    return files


def find_marker(files):
    """RocksDB logs keys in hexadecimal."""
    forms = (MARKER.encode(), MARKER.encode().hex().upper().encode())
    return [name for name, content in files.items() if MARKER in name or any(form in content for form in forms)]
