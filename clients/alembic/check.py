"""Alembic writes a revision for each of two states of a model, goes up, finds nothing left to do, and goes down."""

import contextlib
import re
import sys
import tempfile
from pathlib import Path

import sqlalchemy as sa
from alembic import command
from alembic.config import Config
from scenarios import psql, step

ENVIRONMENT = """
from alembic import context

with context.config.attributes["engine"].begin() as connection:
    context.configure(connection, target_metadata=context.config.attributes["model"], compare_server_default=True)
    context.run_migrations()
"""


def model(later):
    """The tables that were there, and two of ours."""
    tables = sa.MetaData()
    tables.reflect(engine, only=["people", "Mixed Case"])
    sa.Table(
        "authors", tables,
        sa.Column("id", sa.Integer, primary_key=True),
        sa.Column("name", sa.String(80 if later else 40), nullable=not later, index=later),
        sa.Column("score", sa.BigInteger if later else sa.Integer, server_default="1" if later else "0"),
        sa.Column("active", sa.Boolean, nullable=False, server_default=sa.true()) if later else sa.Column("note", sa.Text),
        comment="who writes" if later else None,
    )
    later_constraints = [sa.ForeignKeyConstraint(["author"], ["authors.id"], "by", ondelete="CASCADE"), sa.UniqueConstraint("title", name="once")]
    sa.Table(
        "books", tables,
        sa.Column("id", sa.Integer, sa.Identity(), primary_key=True),
        sa.Column("author", sa.Integer),
        sa.Column("title", sa.Text, comment="on the cover"),
        sa.Column("state", sa.Enum("draft", "out", name="state")),
        sa.Column("made", sa.DateTime(timezone=True), server_default=sa.func.now()),
        *(later_constraints if later else []),
    )
    return tables


def alembic(action, *arguments, **options):
    with contextlib.redirect_stdout(sys.stderr):
        return action(config, *arguments, **options)


def autogenerate(name):
    config.attributes["model"] = model(later=name == "second")
    text = Path(alembic(command.revision, autogenerate=True, rev_id=name).path).read_text()
    return re.sub(r"\s+", " ", text[text.index("def upgrade") :])


engine = sa.create_engine("postgresql+psycopg2://")
with tempfile.TemporaryDirectory() as folder:
    config = Config(f"{folder}/alembic.ini", stdout=sys.stderr, attributes={"engine": engine})
    config.set_main_option("script_location", f"{folder}/migrations")
    alembic(command.init, f"{folder}/migrations")
    Path(folder, "migrations/env.py").write_text(ENVIRONMENT)
    for name in ("first", "second"):
        step(f"autogenerate {name}", lambda: autogenerate(name))
        step(f"upgrade to {name}", lambda: alembic(command.upgrade, "head"))
        step(f"check {name}", lambda: alembic(command.check))
        step(f"rows at {name}", lambda: psql(f"INSERT INTO authors (name) VALUES ('{name}'); SELECT * FROM authors ORDER BY id"))
    for name in ("first", "base"):
        step(f"downgrade to {name}", lambda: alembic(command.downgrade, name))
        step(f"version at {name}", lambda: psql("SELECT * FROM alembic_version"))
