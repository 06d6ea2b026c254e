"""dlt loads nested records three times with each write disposition, while their schema evolves."""

import os
import tempfile
from collections.abc import Iterator
from functools import partial

import dlt  # type: ignore[import-not-found]
from scenarios import say_tables, step

URL = "postgresql://{PGUSER}:unused@{PGHOST}:{PGPORT}/{PGDATABASE}".format_map(os.environ)
DISPOSITIONS = {
    "appended": "append",
    "replaced": "replace",
    "merged": "merge",
    "upserted": {"disposition": "merge", "strategy": "upsert"},
    "versioned": {"disposition": "merge", "strategy": "scd2"},
}


def generate_records(turn: int) -> Iterator[dict[str, object]]:
    for key in range(turn * 2, turn * 2 + 4):
        yield {
            "id": key,
            "name": f"O'Neil 王 {turn}",
            "seen": "2024-02-29T12:00:00Z",
            "size": key if turn == 1 else "large",
            "address": {"zip": key, f"line_{turn}": "new"},
            "items": [{"price": key / 4}, {"price": 0.5}],
        }


def load_records(turn: int, file_format: str | None) -> object:
    # A new folder makes dlt restore its state from the database.
    with tempfile.TemporaryDirectory() as folder:
        os.environ["DLT_DATA_DIR"] = folder
        destination = dlt.destinations.postgres(URL)
        pipeline = dlt.pipeline("shop", pipelines_dir=folder, destination=destination, dataset_name="loaded")
        resources = [
            dlt.resource(generate_records(turn), name=name, primary_key="id", write_disposition=disposition)
            for name, disposition in DISPOSITIONS.items()
        ]
        pipeline.run(resources, loader_file_format=file_format)
        return sorted(pipeline.dataset().row_counts().fetchall())


os.environ["RUNTIME__DLTHUB_TELEMETRY"] = "false"
for load, chosen_format in enumerate([None, None, "csv"], start=1):
    step(f"load {load}", partial(load_records, load, chosen_format))
    say_tables(f"load {load}", "loaded", varying="^_dlt_|load_id|_at$|hash$|^state$|^schema$")
