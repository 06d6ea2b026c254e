"""Singer's target-postgres, the loader of Meltano, loads several streams in parallel."""

import json
import os
import tempfile
from collections.abc import Iterator
from functools import partial

from scenarios import output, say_tables, step

STREAMS = 8
PROPERTIES: dict[str, object] = {
    "id": {"type": "integer"},
    "name": {"type": ["string", "null"]},
    "price": {"type": ["number", "null"]},
    "seen": {"type": ["string", "null"], "format": "date-time"},
    "tags": {"type": ["array", "null"], "items": {"type": "string"}},
    "address": {"type": ["object", "null"]},
}
CONFIG = {
    "host": os.environ["PGHOST"],
    "port": int(os.environ["PGPORT"]),
    "user": os.environ["PGUSER"],
    "password": "unused",
    "database": os.environ["PGDATABASE"],
    "default_target_schema": "melty",
}


def generate_messages(turn: int) -> Iterator[dict[str, object]]:
    """Each turn adds a column, and repeats half of the previous turn's keys. The first stream has no key."""
    added = f"flag_{turn}"
    for number in range(STREAMS):
        stream = f"stream_{number}"
        schema = {"type": "object", "properties": PROPERTIES | {added: {"type": ["boolean", "null"]}}}
        yield {"type": "SCHEMA", "stream": stream, "schema": schema, "key_properties": ["id"] if number else []}
        for key in range(turn * 10, turn * 10 + 20):
            record = {"id": key, "name": f"王 {turn}", "price": key / 4, "seen": "2024-02-29T12:00:00Z", added: True}
            record |= {"tags": ["a", "b c"], "address": {"zip": key}}
            yield {"type": "RECORD", "stream": stream, "record": record, "version": turn}
    yield {"type": "ACTIVATE_VERSION", "stream": "stream_1", "version": turn}
    yield {"type": "STATE", "value": {"turn": turn}}


with tempfile.NamedTemporaryFile("w", suffix=".json") as config:
    json.dump(CONFIG, config)
    config.flush()
    for load in (1, 2, 3):
        messages = "".join(json.dumps(message) + "\n" for message in generate_messages(load))
        step(f"load {load}", partial(output, "target-postgres", "--config", config.name, given=messages))
        say_tables(f"load {load}", "melty", varying="^_sdc_(.*_at|sequence)$")
