"""ClickHouse as a peer: chDB in process, with a MergeTree table."""

import json
import re
from collections.abc import Callable
from importlib.metadata import version
from pathlib import Path
from typing import Any

from common import MEMORY_GIB, THREADS
from dataset import Dataset

TYPES = {
    "smallint": "Int16",
    "integer": "Int32",
    "bigint": "Int64",
    "text": "String",
    "date": "Date",
    "timestamp": "DateTime('UTC')",
}


def open_session(folder: Path) -> Any:
    # Imported here, so that only the peer's process loads the engine.
    from chdb.session import Session  # type: ignore[import-not-found]

    session = Session(str(folder))
    session.query(f"SET max_threads = {THREADS}, max_memory_usage = {MEMORY_GIB << 30}")
    session.query("SET output_format_json_quote_64bit_integers = 0")
    return session


def build_schema(table: str, columns: dict[str, str], order: str) -> str:
    """`columns` has PostgreSQL's types."""
    definitions = ", ".join(f"{name} {TYPES[type_]}" for name, type_ in columns.items())
    return f"CREATE TABLE {table} ({definitions}) ENGINE = MergeTree ORDER BY ({order})"


def load_table(folder: Path, dataset: Dataset) -> None:
    [(table, file)] = dataset.tables.items()
    session = open_session(folder)
    session.query(f"CREATE DATABASE {dataset.name}")
    session.query(f"USE {dataset.name}")
    session.query(dataset.clickhouse_schema)
    session.query(f"INSERT INTO {table} SELECT * FROM file('{file}') SETTINGS max_memory_usage = 0")
    session.query(f"OPTIMIZE TABLE {table} FINAL SETTINGS max_memory_usage = 0")
    session.close()


def translate(sql: str) -> str:
    """ClickHouse's `length` counts bytes, and its `avg` of large integers overflows."""
    return re.sub(r"\blength\(", "lengthUTF8(", sql).replace("avg(user_id)", "avg(toFloat64(user_id))")


def open_chdb(dataset: Dataset) -> Callable[[str], list[list[Any]]]:
    """Returns a function that runs queries on chDB's copy of the data set."""
    folder = dataset.load_copy(f"chdb-{version('chdb')}", lambda empty: load_table(empty, dataset))
    session = open_session(folder)
    session.query(f"USE {dataset.name}")

    def run_query(sql: str) -> list[list[Any]]:
        lines = session.query(translate(sql), "JSONCompactEachRow").bytes().splitlines()
        return [json.loads(line) for line in lines]

    return run_query
