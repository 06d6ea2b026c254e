"""Damaged parts, cache blocks and temporary files on one server: an error or a repair, and never a wrong row."""

import unittest
import zlib

import psycopg
import pyarrow.parquet
from bucket import Bucket
from damage import FLIPS, ROWS, TOTAL, UNCACHED, create_table, flip_bit, overwrite, select_total
from harness import Server, ServerTest, wait_for

DAMAGES = (
    "SELECT table_name, found_by, repaired_at IS NOT NULL FROM sys.damaged_parts WHERE tenant = current_database()"
)


class LocalDisk(ServerTest):
    @classmethod
    def settings(cls):
        return UNCACHED

    def setUp(self):
        super().setUp()
        self.path = create_table(self.db.run, "t")
        self.file = self.server.data / self.path
        self.intact = self.file.read_bytes()

    def tearDown(self):
        self.db.run("DROP TABLE t")
        wait_for(lambda: self.db.run("SELECT damaged_parts FROM sys.scrub") == "0")

    def restart(self):
        self.server.restart()
        self.db = self.server.connect(self.tenant)
        self.addCleanup(self.db.close)

    def test_random_flips_never_give_a_wrong_sum(self):
        self.assertIn(b"SLCRC32", self.intact)
        self.assertEqual(pyarrow.parquet.read_table(self.file).num_rows, ROWS)
        for flip in range(FLIPS):
            overwrite(self.file, flip_bit(self.intact))
            if flip % 20 == 19:
                self.restart()
            try:
                self.assertEqual(self.db.run(select_total("t")), TOTAL)
            except psycopg.errors.DataCorrupted as error:
                self.assertIn(self.path, str(error))
            overwrite(self.file, self.intact)
            self.assertEqual(self.db.run(select_total("t")), TOTAL)

    def test_damage_is_neither_read_nor_rewritten(self):
        self.db.run("INSERT INTO t VALUES (0, 0)")
        overwrite(self.file, flip_bit(self.intact, 30_000))
        for sql in [
            select_total("t"),
            "SELECT * FROM t ORDER BY id DESC LIMIT 1",
            "SELECT count(*) FROM t a JOIN t b ON a.x = b.id",
            "UPDATE t SET x = x + 1",
            "DELETE FROM t WHERE x % 3 = 0",
            "CREATE UNIQUE INDEX ON t (x)",
            "ALTER TABLE t ALTER COLUMN x TYPE numeric",
            "OPTIMIZE TABLE t",
            f"BACKUP TENANT {self.tenant} TO 'damaged'",
        ]:
            with self.subTest(sql):
                self.assertRegex(self.db.error(sql), f'^XX001 part "{self.path}" is damaged: wrong checksum')
        self.assertEqual(self.db.run(DAMAGES), "t|read|f")
        self.db.run("CREATE ROLE limited; GRANT SELECT (x) ON t TO limited; SET ROLE limited")
        self.assertRegex(self.db.error("SELECT sum(x % 7) FROM t"), f'^XX001 part "…/{self.file.name}" is damaged')
        self.db.run("RESET ROLE")
        self.assertIn("damaged parts", self.db.run("SELECT problem FROM sys.nodes"))
        overwrite(self.file, self.intact)
        wait_for(lambda: self.db.run(DAMAGES) == "t|read|t")
        self.db.run("OPTIMIZE TABLE t")
        self.assertEqual(self.db.run(select_total("t")), TOTAL)

    def test_a_missing_file_is_damage(self):
        self.file.unlink()
        self.db.run("ALTER TABLE t ALTER id SET (class = 'secret'); CREATE ROLE r IN ROLE pg_read_all_data; SET ROLE r")
        for _ in range(3):
            self.assertRegex(self.db.error("SELECT sum(x % 7) FROM t"), '^XX001 part "…/[^/]*" is damaged: .* missing')
        self.assertEqual(self.db.run(f"RESET ROLE; {DAMAGES}"), "t|read|f")

    def test_a_key_check_does_not_name_the_partition(self):
        self.db.run("CREATE TABLE p (id int PRIMARY KEY, org text) WITH (partition_by = 'org')")
        self.db.run("INSERT INTO p VALUES (1, 'hidden')")
        self.db.run("OPTIMIZE TABLE p")
        (self.server.data / self.db.run("SELECT path FROM sys.parts WHERE path LIKE '%hidden%'")).unlink()
        self.assertRegex(self.db.error("INSERT INTO p VALUES (1, 'own')"), '^XX001 part "…/[^/]*" is damaged')
        self.db.run("DROP TABLE p")

    def test_the_scrub_raises_an_alert_that_survives_a_restart(self):
        self.db.run("CALL sys.install_pack('server'); PAUSE ALERT ALL")
        self.assertRegex(self.db.error("ALTER SYSTEM SET scrub_interval = '5ms'"), "^22023")
        overwrite(self.file, flip_bit(self.intact))
        self.db.run("ALTER SYSTEM SET scrub_interval = '1s'")
        wait_for(lambda: self.db.run("SELECT scrubbed_parts > 0, damaged_parts FROM sys.scrub") == "t|1")
        self.db.run("ALTER SYSTEM RESET scrub_interval")
        pending = self.server.data / "damaged/PENDING"
        wait_for(lambda: pending.exists() and self.path in pending.read_text())
        self.restart()
        wait_for(lambda: self.db.run(DAMAGES) == "t|scrub|f")
        self.assertIn("critical", self.db.run("EXECUTE ALERT server_damaged_parts DRY RUN"))
        self.assertIn(b"\nsightline_damaged_parts 1\n", self.server.http("/metrics")[1])
        self.db.run("CREATE ROLE watcher IN ROLE pg_monitor; SET ROLE watcher")
        self.assertEqual(
            self.db.run("SELECT damaged_parts, (SELECT count(*) FROM sys.damaged_parts) FROM sys.scrub"), "1|0"
        )
        self.db.run("RESET ROLE")

    def test_a_damaged_temporary_file_fails_its_statement(self):
        self.db.run("BEGIN; SET LOCAL statement_memory_limit = '16MB'")
        rows = "SELECT g, repeat(md5(g::text), 4) FROM generate_series(1, 200000) g ORDER BY -g"
        self.db.run(f"DECLARE c NO SCROLL CURSOR FOR {rows}; FETCH c")
        for file in self.server.data.glob("tmp/*.spill"):
            overwrite(file, flip_bit(file.read_bytes(), -1000))
        self.assertRegex(self.db.error("MOVE ALL IN c"), r'^XX001 temporary file "tmp/.*\.spill" is damaged')
        self.db.run("ROLLBACK")


class Merges(ServerTest):
    @classmethod
    def settings(cls):
        return UNCACHED | {"flush_bytes": "4KiB"}

    def test_a_damaged_part_does_not_hold_up_the_others(self):
        path = create_table(self.db.run, "t")
        file = self.server.data / path
        intact = file.read_bytes()
        self.db.run("CREATE TABLE twin AS TABLE t")
        overwrite(file, flip_bit(intact, 30_000))
        self.assertRegex(self.db.error(select_total("t")), "^XX001")
        for _ in range(4):
            self.db.run("INSERT INTO t TABLE twin")
            wait_for(lambda: not self.db.run("SELECT 1 FROM sys.parts WHERE tier = 'hot' AND table_name = 't'"))
        parts = f"SELECT rows, path = '{path}' FROM sys.parts WHERE table_name = 't' ORDER BY 1"
        wait_for(lambda: self.db.run(parts) == f"{ROWS}|t\n{4 * ROWS}|f")
        overwrite(file, intact)
        self.assertEqual(int(self.db.run(select_total("t"))), 5 * int(TOTAL))


class InBucket(unittest.TestCase):
    def start(self, **settings):
        self.bucket = Bucket()
        self.addCleanup(self.bucket.close)
        self.server = Server(**self.bucket.settings, **UNCACHED, **settings)
        self.addCleanup(self.server.close)
        self.db = self.server.connect()
        self.addCleanup(self.db.close)
        self.path = create_table(self.db.run, "t")
        self.intact = self.bucket.objects[self.path]

    def test_the_cache_never_keeps_damage(self):
        self.start()
        for content in (flip_bit(self.intact, 30_000), self.intact[:-1]):
            self.bucket.objects[self.path] = content
            self.assertRegex(self.db.error(select_total("t")), f'^XX001 part "{self.path}" is damaged')
        self.bucket.objects[self.path] = self.intact
        self.assertEqual(self.db.run(select_total("t")), TOTAL)
        (block,) = self.server.data.glob("cache/*")
        cached = block.read_bytes()
        damaged = flip_bit(cached, 30_000)
        # On the disk, and before the cache computed its own checksum.
        for content in (damaged, zlib.crc32(damaged[4:]).to_bytes(4, "little") + damaged[4:]):
            overwrite(block, content)
            self.assertEqual(self.db.run(select_total("t")), TOTAL)
            self.assertEqual(block.read_bytes(), cached)

    def test_the_scrub_reads_the_bucket_itself(self):
        self.start(scrub_interval="1s")
        self.assertEqual(self.db.run(select_total("t")), TOTAL)
        problem = "SELECT problem FROM sys.damaged_parts WHERE repaired_at IS NULL"
        self.bucket.objects[self.path] = flip_bit(self.intact)
        self.assertIn("wrong checksum", wait_for(lambda: self.db.run(problem)))
        self.bucket.objects[self.path] = self.intact
        wait_for(lambda: not self.db.run(problem))
        del self.bucket.objects[self.path]
        self.assertEqual(wait_for(lambda: self.db.run(problem)), "the file is missing")
