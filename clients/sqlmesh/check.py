"""SQLMesh's quickstart, with more kinds of models so that its four tasks run at the same time."""

import os
import tempfile
from functools import partial
from pathlib import Path

from scenarios import output, say_tables, step

CONFIG = """
gateways:
  postgres:
    connection:
      type: postgres
      host: {PGHOST}
      port: {PGPORT}
      user: {PGUSER}
      password: unused
      database: {PGDATABASE}
default_gateway: postgres
model_defaults:
  dialect: postgres
  start: 2020-01-01
disable_anonymized_analytics: true
"""
KINDS = {
    "viewed": "VIEW",
    "copied": "FULL",
    "keyed": "INCREMENTAL_BY_UNIQUE_KEY (unique_key id)",
    "history": "SCD_TYPE_2_BY_COLUMN (unique_key id, columns [total])",
}


def run_command(*arguments: str) -> None:
    output("sqlmesh", *arguments)


def apply_plan(name: str, schema: str, *arguments: str) -> None:
    step(name, partial(run_command, "plan", *arguments, "--auto-apply", "--no-prompts"))
    say_tables(name, schema, varying="^valid_(from|to)$")


def write_models(columns: str) -> None:
    for name, kind in KINDS.items():
        model = f"MODEL (name sqlmesh_example.{name}, kind {kind});\nSELECT {columns} FROM shop.orders"
        Path(f"models/{name}.sql").write_text(model)


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    os.environ.update(SQLMESH_HOME=f"{folder}/home", SQLMESH__DISABLE_ANONYMIZED_ANALYTICS="true")
    # Compiling SQLMesh would take most of each command.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    run_command("init", "postgres")
    Path("config.yaml").write_text(CONFIG.format_map(os.environ))
    write_models("id::bigint, total::numeric(12, 2)")
    apply_plan("first plan", "sqlmesh_example")

    incremental = Path("models/incremental_model.sql")
    incremental.write_text(incremental.read_text().replace("item_id,", "item_id, 'z' AS new_column,"))
    write_models("id::bigint, total::numeric(12, 2), note::text")
    apply_plan("development", "sqlmesh_example__dev", "dev")
    apply_plan("promotion", "sqlmesh_example")
    apply_plan("restatement", "sqlmesh_example", "--restate-model", "sqlmesh_example.incremental_model")
    for command in ("run", "audit", "invalidate dev", "janitor"):
        step(command, partial(run_command, *command.split()))
    say_tables("at the end", "sqlmesh_example", varying="^valid_(from|to)$")
