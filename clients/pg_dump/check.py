"""pg_dump of `schema.sql`, a line an object; then dumps are restored into a new database, also one of a real PostgreSQL."""

import os
import re
import tempfile

from scenarios import output, psql, say, step

ROWS = """
TABLE people ORDER BY id;
TABLE shop.sales ORDER BY id;
SELECT nextval('shop.orders_id_seq');
SELECT indexdef FROM pg_indexes WHERE schemaname = 'shop' ORDER BY 1;
"""


def objects(*options):
    """Says each part of a dump, and how many there are."""
    parts = re.split(r"^-- (?:Data for )?Name: ", output("pg_dump", *options), flags=re.M)[1:]
    for part in parts:
        title, *lines = part.splitlines()
        say(f"{' '.join(options)} {title}", "\n".join(line for line in lines if line and not line.startswith(("--", "\\unrestrict"))))
    return len(parts)


def restored(restore):
    psql("CREATE DATABASE restored")
    try:
        restore()
        return psql(ROWS, "-d", "restored")
    finally:
        psql("DROP DATABASE restored WITH (FORCE)")


def by_script(*options):
    psql(output("pg_dump", *options), "-d", "restored")


def by_archive():
    with tempfile.NamedTemporaryFile() as archive:
        output("pg_dump", "--format=custom", "--file", archive.name)
        output("pg_restore", "--single-transaction", "--clean", "--if-exists", "-d", "restored", archive.name)


def by_directory():
    with tempfile.TemporaryDirectory() as folder:
        output("pg_dump", "--format=directory", "--jobs=4", "--file", folder)
        output("pg_restore", "--jobs=4", "-d", "restored", folder)


step("schema", lambda: objects("--schema-only"))
step("data", lambda: objects("--data-only"))
step("one table", lambda: objects("--table=people", "--column-inserts"))
step("restore a script", lambda: restored(by_script))
step("restore an archive", lambda: restored(by_archive))
step("dump and restore with four jobs", lambda: restored(by_directory))
step("restore from PostgreSQL", lambda: restored(lambda: by_script("-p", os.environ["SIGHTLINE_PEER_PORT"])))
