"""The earlier versions of a model, through triggers, restarts, dumps and backups."""

import shutil
import tarfile
import unittest
from pathlib import Path

from harness import Server, ServerTest, wait_for
from test_dumps import restore_script, run_program

SLOPE = "SELECT round(predict('m', 100))"
VERSIONS = "SELECT version, in_use, trained_at, training_rows, size_bytes, metrics FROM sys.model_versions ORDER BY 1"


class ModelVersions(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run("CREATE TABLE t AS SELECT n AS x, n AS label FROM generate_series(1, 20) n")
        self.db.run("CREATE MODEL m TYPE linear_reg AS TABLE t")
        for slope in (2, 3):
            self.db.run(f"UPDATE t SET label = {slope} * x; REFRESH MODEL m")

    def connect(self, name):
        db = self.server.connect(name)
        self.addCleanup(db.close)
        return db

    def restore_dump(self, name, *options):
        dump = run_program(self.server, "pg_dump", *options, self.tenant).stdout
        return restore_script(self.server, name, dump)

    def test_a_trigger_stores_versions_beside_a_pinned_one(self):
        self.db.run(f"CREATE MATERIALIZED VIEW follower REFRESH AFTER m AS {SLOPE}")
        self.db.run("ALTER MODEL m SET (version = 1)")
        wait_for(lambda: self.db.run("TABLE follower") == "100")
        self.db.run("ALTER MODEL m SET REFRESH ON CHANGE; UPDATE t SET label = 4 * x")
        wait_for(lambda: self.db.run("SELECT max(version) > 3 FROM sys.model_versions") == "t")
        self.assertEqual(self.db.run(f"SELECT version, health, ({SLOPE}) FROM sys.models"), "1|ok|100")
        self.db.run("ALTER MODEL m RESET (version)")
        wait_for(lambda: self.db.run("TABLE follower") == "400")

    def test_versions_of_many_parts_are_kept_apart(self):
        similar = "SELECT * FROM ml.similar(MODEL picks, 1, top => 3)"
        self.db.run("""
            CREATE MODEL picks TYPE matrix_factorization WITH (max_iterations = 1, holdout = 0, keep_versions = 2)
            AS SELECT n % 20 AS user_id, n % 601 AS item FROM generate_series(1, 900) n""")
        self.db.run("ALTER MODEL picks SET (seed = 1)")
        second = self.db.rows(similar)
        self.db.run("ALTER MODEL picks SET (seed = 2)")
        self.assertNotEqual(self.db.rows(similar), second)
        self.db.run("ALTER MODEL picks SET (version = 2)")
        self.assertEqual(self.db.rows(similar), second)
        sizes = "SELECT version, size_bytes > 65536 FROM sys.model_versions WHERE name = 'picks' ORDER BY 1"
        self.assertEqual(self.db.run(sizes), "2|t\n3|t")

    def test_dumps_and_backups_carry_all_versions(self):
        self.db.run("ALTER MODEL m SET (version = 2); DELETE FROM t")
        before = self.db.rows(VERSIONS)
        self.db.run("CREATE DATABASE dumped")
        self.assertEqual(self.restore_dump("dumped"), "")
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'versions'")
        self.server.restart()
        self.connect(self.tenant).run(f"RESTORE TENANT {self.tenant} FROM 'versions' INTO restored")
        for db in map(self.connect, [self.tenant, "dumped", "restored"]):
            self.assertEqual((db.rows(VERSIONS), db.run(SLOPE)), (before, "200"))
            self.assertEqual(db.run(f"ALTER MODEL m SET (version = 1); {SLOPE}"), "100")
            self.assertEqual(db.run(f"ALTER MODEL m RESET (version); {SLOPE}"), "300")

    def test_a_dump_without_data_has_no_versions(self):
        self.db.run("ALTER MODEL m SET (version = 2)")
        self.db.run("CREATE DATABASE empty")
        self.assertIn("restored without its parameters", self.restore_dump("empty", "--schema-only"))
        copy = self.connect("empty")
        self.assertEqual(copy.rows(VERSIONS), [])
        copy.run("INSERT INTO t SELECT n, 5 * n FROM generate_series(1, 20) n")
        self.assertRegex(copy.error("REFRESH MODEL m"), r"^42704 .*has no version 2.*RESET \(version\)")
        copy.run("ALTER MODEL m RESET (version); REFRESH MODEL m")
        self.assertEqual(copy.run(f"SELECT version, ({SLOPE}) FROM sys.model_versions"), "4|500")


class ReleasedModels(unittest.TestCase):
    def test_a_model_of_a_release_keeps_its_version(self):
        server = Server()
        self.addCleanup(server.close)
        server.kill()
        shutil.rmtree(server.data)
        with tarfile.open(Path(__file__).parents[1] / "released/format-5/data.tar.gz") as archive:
            archive.extractall(server.data, filter="data")
        server.start()
        db = server.connect()
        self.addCleanup(db.close)
        db.run("ALTER MODEL line SET AS SELECT n, 2 * n AS label FROM readings")
        versions = "SELECT version, metrics IS NULL FROM sys.model_versions WHERE name = 'line' ORDER BY 1"
        self.assertEqual((db.run(versions), db.run("SELECT round(predict('line', 100))")), ("1|t\n2|f", "200"))
        self.assertEqual(db.run("ALTER MODEL line SET (version = 1); SELECT round(predict('line', 100))"), "301")
