"""Records binary logs and what they mean, for connectors/mysql/src/capture/follower/tests.rs.

    "$(tests/packages/install.sh)/bin/python" tests/oracle/binlog/record.py

It needs cargo, MariaDB, and micromamba to install MySQL. It runs changes.sql on both servers, and writes for each:

- NAME.binlog: the server's file.
- NAME.columns: the rows of information_schema.columns.
- NAME.expected: the changes as mysql_common decodes them, in PostgreSQL's input syntax. Each new value is compared
  with what SELECT returns. Where they differ, SELECT is right, and a comment has the library's value.
"""

import json
import os
import re
import socket
import struct
import sys
import tempfile
import zlib
from collections import namedtuple
from ctypes import c_float
from datetime import UTC, datetime
from decimal import Decimal
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "scenarios"))

from mysql_server import Mariadb, Mysql  # noqa: E402
from programs import CACHE, run  # noqa: E402

OUTPUT = HERE.parents[2] / "connectors/mysql/src/capture/follower/recorded"
# mysql_common learns from the metadata which integers are unsigned.
SETTINGS = {"binlog-row-metadata": "MINIMAL", "loose-binlog-annotate-row-events": "OFF"}
CODECS = {
    "utf8mb3": "utf-8",
    "utf8mb4": "utf-8",
    "latin1": "cp1252",
    "koi8r": "koi8-r",
    "euckr": "cp949",
    "ucs2": "utf-16-be",
    "utf16": "utf-16-be",
}
# A longer value is recorded as its length and checksum.
VALUE_BYTES_MAX = 1000

Column = namedtuple("Column", "table name type full_type character_set key nullable")


def build_recorder():
    target = Path(os.environ.get("CARGO_TARGET_DIR") or CACHE / "binlog-recorder")
    options = ["--locked", "--manifest-path", HERE / "Cargo.toml", "--target-dir", target.resolve()]
    # In another folder, the workspace's cargo settings do not apply.
    run("cargo", "build", *options, cwd=tempfile.gettempdir(), timeout=1200)
    return target / "debug/binlog-recorder"


def read_paragraphs():
    script = re.sub(r"(?m)^--.*\n", "", (HERE / "changes.sql").read_text())
    script = re.sub(r"\{(\d+) labels}", lambda match: ",".join(f"'m{n + 1}'" for n in range(int(match[1]))), script)
    return script.strip().split("\n\n")


def read_tables(server):
    query = """SELECT table_name, column_name, data_type, column_type, coalesce(character_set_name, ''), column_key,
        is_nullable FROM information_schema.columns WHERE table_schema = 'shop' ORDER BY table_name, ordinal_position"""
    tables = {}
    for row in server.run(query):
        tables.setdefault(row[0], []).append(Column(*row))
    return tables


def select_rows(server):
    """Returns all rows, by table and key."""
    rows = {}
    for table, columns in read_tables(server).items():
        # The text of a float has only six digits.
        forms = {"float": "CAST({} AS DOUBLE)", "bit": "{} + 0", "vector": "CAST({} AS BINARY)"}
        items = ", ".join(forms.get(column.type, "{}").format(f"`{column.name}`") for column in columns)
        for row in server.run(f"SELECT {items} FROM {table}", "shop"):
            row = convert_row(convert_selected, columns, row)
            rows[table, *select_key(columns, row)] = row
    return rows


def select_key(columns, row):
    return [value for column, value in zip(columns, row, strict=True) if column.key == "PRI"]


def convert_row(convert, columns, row):
    return [None if value is None else convert(column, value) for column, value in zip(columns, row, strict=True)]


def convert_selected(column, value):
    if isinstance(value, bytes):
        return "\\x" + value.hex()
    match column.type:
        case "int" | "year":
            return str(int(value))
        case "float":
            # The fewest digits that give the same float.
            rounded = (f"{float(value):.{digits}e}" for digits in range(9))
            shortest = next(text for text in rounded if c_float(float(text)).value == float(value))
            return f"{Decimal(shortest):f}"
        case "double":
            return f"{Decimal(value):f}"
        case "time" | "datetime" | "timestamp":
            return format_time(column, value)
        case "json":
            return re.sub(r'("(?:[^"\\]|\\.)*")| ', lambda match: match[1] or "", value)
    return value


def convert_logged(column, value):
    labels = [
        text.replace("''", "'").replace("\\\\", "\\") for text in re.findall("'((?:[^']|'')*)'", column.full_type)
    ]
    value = bytes(value) if isinstance(value, list) else value
    match column.type:
        case "year" | "decimal":
            return value.decode()
        case "bit":
            return str(int.from_bytes(value, "big"))
        case "date":
            return value[:10]
        case "time" | "datetime":
            return format_time(column, value)
        case "timestamp":
            seconds, _, fraction = value.decode().partition(".")
            whole = f"{datetime.fromtimestamp(int(seconds), UTC):%F %T}" if value != b"0" else "0000-00-00 00:00:00"
            return format_time(column, f"{whole}.{fraction}")
        case "enum":
            return ["", *labels][int(value)]
        case "set":
            return ",".join(label for bit, label in enumerate(labels) if int.from_bytes(value, "little") >> bit & 1)
        # The log omits the trailing zeros of these two.
        case "binary":
            value = value.ljust(int(column.full_type[7:-1]), b"\0")
        case "uuid":
            return "-".join(part.hex() for part in struct.unpack("4s2s2s2s6s", value.ljust(16, b"\0")))
    if isinstance(value, str):
        return value
    if column.character_set:
        return value.decode(CODECS.get(column.character_set, column.character_set))
    return "\\x" + value.hex()


def format_time(column, text):
    whole, _, fraction = text.partition(".")
    fraction = "." + fraction.ljust(6, "0") if fraction.strip("0") else ""
    return whole + fraction + ("+00" if column.type == "timestamp" else "")


def format_row(row):
    def shorten(value):
        data = (value or "").encode()
        return value if len(data) <= VALUE_BYTES_MAX else f"{len(data)} bytes with CRC-32 {zlib.crc32(data):08x}"

    return json.dumps([shorten(value) for value in row], ensure_ascii=False, separators=(",", ":"))


def describe_change(columns, old, new, versions):
    """Yields the lines for one row, and removes it from `versions`."""
    table = columns[0].table
    old_key = old and select_key(columns, convert_row(convert_logged, columns, old))
    if not new:
        yield f"delete {table} {format_row(old_key)}"
        return
    logged = convert_row(convert_logged, columns, new)
    key = select_key(columns, logged)
    selected = versions[table, *key].pop(0)
    for column, library_value, server_value in zip(columns, logged, selected, strict=True):
        if library_value != server_value:
            yield f"# mysql_common differs from SELECT in {column.name}: {format_row([library_value])}"
    replaced = f" replaces {format_row(old_key)}" if old and old_key != key else ""
    yield f"upsert {table} {format_row(selected)}{replaced}"


def describe_log(recorder, path, tables, versions):
    for line in run(recorder, path).splitlines():
        match json.loads(line):
            case ["row", table, old, new]:
                yield from describe_change(tables[table], old, new, versions)
            case ["statement", "BEGIN", _]:
                pass
            case ["statement", text, end]:
                if text.startswith("TRUNCATE "):
                    yield f"truncate {text.split()[1]}"
                yield f"commit {end}"
            case ["commit", end]:
                yield f"commit {end}"
    assert not any(versions.values()), "SELECT returned rows that the log lacks"


def record_server(name, server, recorder):
    # The first file has the test's account and its password.
    server.run("CREATE DATABASE shop; FLUSH BINARY LOGS")
    path = server.data / server.run("SHOW BINARY LOGS")[-1][0]
    rows, versions = {}, {}
    for paragraph in read_paragraphs():
        server.run(paragraph, "shop")
        earlier, rows = rows, select_rows(server)
        for key, row in rows.items():
            if row != earlier.get(key):
                versions.setdefault(key, []).append(row)
    server.run("FLUSH BINARY LOGS")
    log, tables = path.read_bytes(), read_tables(server)
    assert server.password.encode() not in log
    if socket.gethostname().encode() in log:
        print(f"warning: {name}.binlog may contain the name of this host", file=sys.stderr)
    lines = [f"# Recorded by tests/oracle/binlog/record.py from {server.run('SELECT version()')[0][0]}."]
    lines += describe_log(recorder, path, tables, versions)
    (OUTPUT / f"{name}.binlog").write_bytes(log)
    (OUTPUT / f"{name}.expected").write_text("\n".join(lines) + "\n")
    (OUTPUT / f"{name}.columns").write_text("".join("\t".join(row) + "\n" for rows in tables.values() for row in rows))


def main():
    recorder = build_recorder()
    OUTPUT.mkdir(parents=True, exist_ok=True)
    for name, product in [("mariadb", Mariadb), ("mysql", Mysql)]:
        server = product(SETTINGS)
        try:
            record_server(name, server, recorder)
        finally:
            server.close()


if __name__ == "__main__":
    main()
