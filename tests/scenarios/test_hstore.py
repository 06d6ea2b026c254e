"""Drivers find `hstore` in the catalog by themselves, and a dump keeps it there."""

import asyncio

import asyncpg
import sqlalchemy
from harness import ServerTest
from psycopg.types import TypeInfo
from psycopg.types.hstore import register_hstore
from sqlalchemy.dialects.postgresql import HSTORE, MONEY
from test_dumps import restore_script, run_program

TAGS = {"a": "1", 'quote " and \\': None, "键": ""}


class HstoreTest(ServerTest):
    def setUp(self) -> None:
        super().setUp()
        self.assertIsNone(TypeInfo.fetch(self.db.raw, "hstore"))
        self.db.run("CREATE EXTENSION hstore; CREATE TABLE t (tags hstore, price money)")
        self.address = f"sightline@127.0.0.1:{self.db.raw.info.port}/{self.tenant}"

    def test_psycopg_uses_both_formats(self) -> None:
        register_hstore(TypeInfo.fetch(self.db.raw, "hstore"), self.db.raw)
        for binary in (False, True):
            row = self.db.raw.execute("SELECT %t, %b, %b", [TAGS, TAGS, [TAGS, {}]], binary=binary).fetchone()
            self.assertEqual(row, (TAGS, TAGS, [TAGS, {}]))

    def test_asyncpg_finds_it_in_public(self) -> None:
        async def insert_row() -> tuple[object, ...]:
            connection = await asyncpg.connect(f"postgresql://{self.address}")
            try:
                await connection.set_builtin_type_codec("hstore", codec_name="pg_contrib.hstore")
                await connection.execute("INSERT INTO t VALUES ($1, $2)", TAGS, "1.5")
                query = "SELECT *, ARRAY[tags], tags -> $1 FROM t WHERE tags @> $2 AND tags ?| $3"
                return tuple(await connection.fetchrow(query, "a", {"a": "1"}, ["a"]))
            finally:
                await connection.close()

        self.assertEqual(asyncio.run(insert_row()), (TAGS, "$1.50", [TAGS], "1"))

    def test_sqlalchemy_reflects_and_queries_it(self) -> None:
        for driver in ("psycopg", "psycopg2"):
            engine = sqlalchemy.create_engine(f"postgresql+{driver}://{self.address}")
            self.addCleanup(engine.dispose)
            with self.subTest(driver), engine.connect() as connection:
                table = sqlalchemy.Table("t", sqlalchemy.MetaData(), autoload_with=connection)
                self.assertEqual([type(column.type) for column in table.c], [HSTORE, MONEY])
                connection.execute(table.insert(), [{"tags": TAGS}, {"tags": {}}, {"tags": {"b": None}}])
                tags = table.c.tags
                query = sqlalchemy.select(tags + {"b": "2"}, tags["a"])
                query = query.where(tags.has_key("a"), tags.contains({"a": "1"}))
                self.assertEqual(connection.execute(query).all(), [(TAGS | {"b": "2"}, "1")])

    def test_a_dump_restores_the_extension_and_a_crosstab_view(self) -> None:
        self.db.run("""INSERT INTO t VALUES ('a=>1, b=>2', 3); CREATE INDEX ON t USING gin (tags);
            CREATE VIEW v AS SELECT * FROM crosstab('SELECT price, e.* FROM t, each(tags) e', $$SELECT 'b'$$)
            AS c (price money, b int)""")
        self.db.run("CREATE DATABASE restored")
        dump = run_program(self.server, "pg_dump", self.tenant).stdout
        self.assertEqual(restore_script(self.server, "restored", dump), "")
        restored = self.server.connect("restored")
        self.addCleanup(restored.close)
        query = "SELECT v.*, extnamespace::regnamespace FROM v, pg_extension WHERE extname = 'hstore'"
        self.assertEqual(restored.rows(query), [("$3.00", "2", "public")])
