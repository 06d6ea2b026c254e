"""Collations survive a restart, a backup and a dump, and psql shows them."""

from harness import Connection, ServerTest
from test_dumps import restore_script, run_program

SCHEMA = """
CREATE SCHEMA music;
SET search_path = music, public;
CREATE COLLATION musicbrainz (provider = icu, locale = '@colCaseFirst=lower;colNumeric=yes');
CREATE COLLATION swedish (locale = 'sv_SE.utf8');
COMMENT ON COLLATION musicbrainz IS 'numbers by value';
CREATE DOMAIN town AS text COLLATE swedish DEFAULT 'Lund';
CREATE TABLE tracks (title text COLLATE musicbrainz DEFAULT 'none', artist text COLLATE "zh_CN.utf8", place town,
  code text CHECK (code COLLATE musicbrainz < '100'));
CREATE INDEX by_code ON tracks (code COLLATE musicbrainz);
INSERT INTO tracks VALUES ('No. 9', '陈静', 'Åre', '9'), ('No. 10', '张伟', 'Älmhult', '10');
CREATE VIEW codes AS SELECT code COLLATE musicbrainz FROM tracks;
CREATE MATERIALIZED VIEW titles AS SELECT title, code COLLATE musicbrainz FROM tracks;
CREATE TABLE shelves (code text) PARTITION BY RANGE (code COLLATE musicbrainz);
CREATE TABLE low PARTITION OF shelves FOR VALUES FROM ('2') TO ('11');
RESET search_path
"""


class Collations(ServerTest):
    def setUp(self) -> None:
        super().setUp()
        self.db.run(SCHEMA)

    def connect(self, tenant: str) -> Connection:
        db = self.server.connect(tenant)
        self.addCleanup(db.close)
        return db

    def check_orders(self, db: Connection) -> None:
        self.assertEqual(db.run("SELECT min(title), min(artist), min(place) FROM music.tracks"), "No. 9|陈静|Åre")
        self.assertEqual(db.run("SELECT min(code), 'a'::music.town < 'B' FROM music.codes"), "9|t")
        self.assertEqual(db.run("SELECT min(title), min(code) FROM music.titles"), "No. 9|9")
        self.assertEqual(db.run("INSERT INTO music.shelves VALUES ('10'); TABLE music.low"), "10")
        self.assertRegex(db.error("INSERT INTO music.tracks (code) VALUES ('0200')"), "^23514")
        self.assertRegex(db.error("DROP COLLATION music.musicbrainz"), "(?s)^2BP01.*index music.by_code")

    def test_restart_and_backup(self) -> None:
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'saved'")
        self.server.restart()
        db = self.connect(self.tenant)
        self.check_orders(db)
        db.run(f"RESTORE TENANT {self.tenant} FROM 'saved' INTO restored")
        self.check_orders(self.connect("restored"))

    def test_dump_and_psql(self) -> None:
        self.db.run("CREATE DATABASE copied")
        restore_script(self.server, "copied", run_program(self.server, "pg_dump", self.tenant).stdout)
        self.check_orders(self.connect("copied"))
        shown = run_program(
            self.server, "psql", "-XA", "-c", r"\d music.tracks", "-c", r"\dO+ music.*", "copied"
        ).stdout
        self.assertIn("title|text|musicbrainz||'none'::text", shown)
        self.assertIn('"by_code" btree (code COLLATE music.musicbrainz)', shown)
        self.assertIn("music|musicbrainz|||@colCaseFirst=lower;colNumeric=yes|icu|yes|numbers by value", shown)
        self.assertIn("music|swedish|sv_SE.utf8|sv_SE.utf8||libc|yes|", shown)
