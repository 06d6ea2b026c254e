"""Encryption at rest on one server: what reaches the disk, wrong keys, damage, rotation and backups."""

import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

import psycopg
from bucket import Bucket
from damage import FLIPS, TOTAL, UNCACHED, create_table, flip_bit, overwrite, select_total
from encrypted import EXPECTED, IS_DONE, MARKER, SUMMARY, find_marker, generate_key, load_people, read_files
from harness import REPOSITORY, Server, ServerTest, wait_for
from mocks import HttpMock

BACKUP_KEY = "CREATE SECRET bk AS 'the key of the backup'"
ROTATE = "ALTER SYSTEM ROTATE KEY"


class Running(ServerTest):
    @classmethod
    def settings(cls):
        return {"encryption": "true", "secret_key_command": f"echo {generate_key()}", **UNCACHED}

    def test_no_file_has_the_marker(self):
        load_people(self.db.run)
        self.db.run(BACKUP_KEY)
        self.assertRegex(self.db.error(f"BACKUP TENANT {self.tenant} TO 'b'"), "^55000 .* needs a key")
        self.assertRegex(self.db.error(f"BACKUP TENANT {self.tenant} TO 'b' WITH (key = SECRET k)"), "^22023 .* random")
        # The location is the name of a record.
        self.db.run(f"BACKUP TENANT {self.tenant} TO '{MARKER}' WITH (key = SECRET bk)")
        (self.server.files / MARKER).rename(self.server.files / "b")
        self.db.run(f"RESTORE TENANT {self.tenant} FROM 'b' INTO restored WITH (key = SECRET bk)")
        self.assertEqual(self.server.connect("restored").run(SUMMARY), EXPECTED)
        self.assertEqual(find_marker(read_files(self.server.data) | read_files(self.server.files / "b")), [])
        self.assertEqual(self.db.run("SHOW secret_key_command"), "********")
        self.assertNotIn("no_encryption", self.db.run("SELECT finding FROM sys.compliance_report()"))

    def test_spills_are_encrypted_and_checked(self):
        rows = f"SELECT g, repeat('{MARKER}' || md5(g::text), 12) FROM generate_series(1, 50000) g ORDER BY -g"
        self.db.run("BEGIN; SET LOCAL statement_memory_limit = '16MB'")
        self.assertEqual(self.db.rows(f"DECLARE c NO SCROLL CURSOR FOR {rows}; FETCH c")[0][0], "50000")
        spills = {name: content for name, content in read_files(self.server.data / "tmp").items() if content}
        self.assertTrue(spills)
        self.assertEqual(find_marker(spills), [])
        for name, content in spills.items():
            overwrite(Path(name), flip_bit(content, -1000))
        self.assertRegex(self.db.error("MOVE ALL IN c"), r'^XX001 temporary file "tmp/.*\.spill" is damaged')

    def test_uploads_are_encrypted_while_they_arrive(self):
        body = b"word\n" + f"{MARKER}\n".encode() * 5000
        head = (
            f"PUT /api/v1/tables/{self.tenant}/words?create=true&format=csv&header=true HTTP/1.1\r\nHost: localhost\r\n"
        )
        with socket.create_connection((self.server.host, self.server.http_port)) as client:
            client.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body[:-1])
            wait_for(lambda: any(read_files(self.server.data / "uploads").values()))
            self.assertEqual(find_marker(read_files(self.server.data / "uploads")), [])
            client.sendall(body[-1:])
            self.assertIn(b" 200 ", client.recv(1000))
        for kind in ("parquet", "xlsx"):
            self.db.run(f"COPY (SELECT md5(g::text) AS word FROM generate_series(1, 1500) g) TO 'w' (FORMAT {kind})")
            path = f"/api/v1/tables/{self.tenant}/words?format={kind}"
            status, answer = self.server.http(path, "PUT", (self.server.files / "w").read_bytes())
            self.assertEqual(status, 200, answer)
        self.assertEqual(self.db.run("SELECT count(*), count(DISTINCT word) FROM words"), "8000|1501")

    def test_a_flipped_bit_names_the_part(self):
        path = create_table(self.db.run, "t")
        file = self.server.data / path
        intact = file.read_bytes()
        for changed in [flip_bit(intact) for _ in range(FLIPS)] + [intact[:-1]]:
            file.write_bytes(changed)
            try:
                # The bit may be in a footer that is cached.
                self.assertEqual(self.db.run(select_total("t")), TOTAL)
            except psycopg.errors.DataCorrupted as error:
                self.assertIn(path, str(error))
        file.write_bytes(flip_bit(intact, 100))
        self.assertRegex(self.db.error(select_total("t")), f'^XX001 part "{path}" is damaged')
        file.write_bytes(intact)
        self.assertEqual(self.db.run(select_total("t")), TOTAL)

    def test_a_tenants_rotation_keeps_history_and_open_deletes(self):
        load_people(self.db.run)
        paths = "SELECT path FROM sys.parts WHERE tier = 'cold'"
        before, moment = self.db.run(paths).split(), self.db.run("SELECT clock_timestamp()")
        self.db.run("DELETE FROM people WHERE id = 1")
        writer = self.server.connect(self.tenant)
        writer.run("BEGIN; DELETE FROM people WHERE id = 2")
        self.db.run(f"ALTER TENANT {self.tenant} ROTATE KEY")
        wait_for(lambda: self.db.run(IS_DONE) == "t")
        writer.run("COMMIT")
        writer.close()
        self.assertEqual(self.db.run("SELECT id FROM people WHERE id < 4 ORDER BY id"), "0\n3")
        self.assertEqual(self.db.run(f"{SUMMARY} FOR SYSTEM_TIME AS OF '{moment}'"), EXPECTED)
        self.assertEqual(len(set(self.db.run(paths).split()) - set(before)), 3)
        self.assertEqual(self.db.run("SELECT rotations FROM sys.encryption WHERE tenant = current_database()"), "1")
        self.assertIn(b"sightline_encryption_pending_parts{", self.server.http("/metrics")[1])


class LifecycleTest(unittest.TestCase):
    """Each test has a plain server with data, and a key outside its directory."""

    def start_server(self, **settings):
        self.key = Path(self.enterContext(tempfile.TemporaryDirectory())) / "key"
        self.key.write_text(generate_key())
        self.server = Server(secret_key_file=self.key, **settings)
        self.addCleanup(self.server.close)
        load_people(self.execute)

    def execute(self, sql):
        db = self.server.connect()
        try:
            return db.run(sql)
        finally:
            db.close()

    def encrypt(self):
        self.server.settings["encryption"] = "true"
        self.server.restart()
        wait_for(lambda: self.execute(IS_DONE) == "t")
        wait_for(lambda: not find_marker(read_files(self.server.data)))

    def check_refusal(self, message, **settings):
        self.server.kill()
        before, usual = read_files(self.server.data), self.server.settings
        self.server.settings = usual | settings
        self.server.log.write_text("")
        with self.assertRaisesRegex(RuntimeError, message):
            self.server.start()
        self.server.settings = usual
        self.assertTrue(read_files(self.server.data) == before)


class Lifecycle(LifecycleTest):
    def test_a_wrong_key_does_not_encrypt_the_directory(self):
        self.start_server()
        self.execute("CREATE SECRET cards AS RANDOM")
        decrypt = "SELECT sys.decrypt('cards', '{}'::bytea)".format(self.execute("SELECT sys.encrypt('cards', '卡')"))
        original = self.key.read_text()
        self.key.write_text(generate_key())
        with self.assertRaisesRegex(RuntimeError, "the master key is not the one that sealed secret .*F0000"):
            self.encrypt()
        self.key.write_text(original)
        self.server.settings["encryption"] = "false"
        self.server.start()
        self.assertEqual((self.execute(SUMMARY), self.execute(decrypt)), (EXPECTED, "卡"))

        # The remedy for a lost key.
        self.key.write_text(generate_key())
        self.server.restart()
        self.execute("ALTER SECRET cards AS 'another value'")
        self.encrypt()

    def test_the_report_finds_backups_without_a_key(self):
        self.start_server()
        for sql, findings in (
            (BACKUP_KEY, "no_backup"),
            ("BACKUP TENANT sightline TO 'plain'", "unencrypted_backup"),
            ("BACKUP TENANT sightline TO 'encrypted' WITH (key = SECRET bk)", ""),
            ("BACKUP TENANT sightline TO 'plain' WITH (archive = '1 hour')", "unencrypted_backup"),
            ("STOP ARCHIVE OF TENANT sightline TO 'plain'", ""),
        ):
            self.execute(sql)
            found = self.execute("SELECT finding FROM sys.compliance_report() WHERE finding LIKE '%backup'")
            self.assertEqual(found, findings, sql)

    def test_encrypt_in_place_then_rotate(self):
        self.start_server()
        found = {
            Path(name).relative_to(self.server.data).parts[0] for name in find_marker(read_files(self.server.data))
        }
        self.assertLessEqual({"cold", "raft"}, found)
        self.encrypt()
        self.execute("ALTER SYSTEM SET otlp_authorization = 'Bearer abc'")
        self.execute(f"{BACKUP_KEY}; CREATE MASKING POLICY m (v text) RETURNS text AS mask_hash(v)")
        self.execute("BACKUP TENANT sightline TO 'b' WITH (key = SECRET bk, archive = '1 hour')")
        hashed, old, new = self.execute("SELECT mask_hash('a')"), self.key.read_text(), generate_key()

        db = self.server.connect()
        self.key.write_text(new)
        self.assertRegex(db.error(ROTATE), "^55000 the key in use is no longer listed")
        self.key.write_text(old + "nonsense")
        self.assertRegex(db.error(ROTATE), "^F0000 ")
        self.key.write_text(old + new)
        db.run(ROTATE)
        self.assertRegex(db.notices[0], "^00000 key 2 of 2 is in use")
        db.run(ROTATE)
        self.assertRegex(db.notices[0], "^00000 there is no new key; key 2 of 2")

        self.key.write_text(old)
        self.check_refusal("is encrypted with another key")
        self.key.write_text(new)
        self.check_refusal("is encrypted, but encryption is not set", encryption="false")
        self.check_refusal("needs a key outside the data directory", secret_key_file="")
        self.check_refusal("needs a key outside the data directory", secret_key_file=self.server.data / "KEYS")
        self.check_refusal("could not use secret_key_file", secret_key_file=self.key.with_name("missing"))
        self.check_refusal("it failed with exit status: 3", secret_key_file="", secret_key_command="exit 3")
        self.check_refusal("cannot both be set", secret_key_command="true")
        copies = [self.server.data / name for name in ("KEYS", "raft/KEYS")]
        intact = copies[0].read_bytes()
        for copy in copies:
            copy.write_bytes(flip_bit(intact))
        self.check_refusal("file KEYS in .* is damaged")
        copies[1].write_bytes(intact)
        self.server.start()
        self.assertEqual(copies[0].read_bytes(), intact)
        self.assertEqual((self.execute(SUMMARY), self.execute("SELECT mask_hash('a')")), (EXPECTED, hashed))
        self.assertEqual(self.execute("SHOW otlp_authorization"), "********")
        db = self.server.connect()
        db.run("STOP ARCHIVE OF TENANT sightline TO 'b'")
        self.assertEqual(db.notices, [])
        self.assertEqual(find_marker(read_files(self.server.data)), [])


class Migrations(LifecycleTest):
    def crash_at(self, place, sql=None):
        self.server.environment = {"SIGHTLINE_TEST_DIE_AT": place}
        try:
            self.server.restart()
            if sql:
                self.execute(sql)
        except (RuntimeError, psycopg.OperationalError):
            pass
        self.assertLess(self.server.process.wait(30), 0, place)
        self.server.environment = {}

    def test_encryption_resumes_after_a_crash(self):
        self.start_server()
        self.server.settings["encryption"] = "true"
        for step in ("copied", "committed", "removed 1", "removed 2", "wrapped", "part_copied 2"):
            self.crash_at(f"encryption::{step}")
        self.crash_at("compaction::synced")
        self.encrypt()
        self.assertEqual(self.execute(SUMMARY), EXPECTED)

    def test_rotations_resume_after_a_crash(self):
        self.start_server(encryption="true")
        for step in ("rotated", "wrapped 1", "wrapped 2", "resealed"):
            new = generate_key()
            self.key.write_text(self.key.read_text() + new)
            self.crash_at(f"encryption::{step}", ROTATE)
            self.server.restart()
            self.assertEqual(self.execute(SUMMARY), EXPECTED)
            self.execute(ROTATE)
            self.key.write_text(new)
        self.crash_at("encryption::part_copied 2", "ALTER TENANT sightline ROTATE KEY")
        self.encrypt()
        self.assertEqual(self.execute(SUMMARY), EXPECTED)

    def test_a_dropped_channel_resolves_its_incident_after_a_rotation(self):
        receiver = HttpMock()
        self.addCleanup(receiver.close)
        self.start_server(encryption="true", outbound_allow="127.0.0.1")
        self.execute(f"""CREATE SECRET url AS '{receiver.url("hook")}'; CREATE SECRET token AS 'Bearer abc';
            CREATE CHANNEL hook TYPE webhook WITH (url = SECRET url, authorization = SECRET token);
            CREATE ALERT a MANUAL NOTIFY hook AS SELECT 1 AS n""")
        self.execute("SELECT wait_run(run_alert('a'))")
        wait_for(lambda: self.execute("SELECT status FROM sys.notifications") == "delivered")
        receiver.answers["hook"] = lambda _: (503, "")
        self.execute("DROP ALERT a; DROP CHANNEL hook; DROP SECRET url; DROP SECRET token")

        new = generate_key()
        self.key.write_text(self.key.read_text() + new)
        self.execute(ROTATE)
        self.server.kill()
        self.key.write_text(new)
        self.server.start()
        receiver.requests.clear()
        request = wait_for(lambda: receiver.requests["hook"], 120)[0]
        self.assertEqual(request.headers["Authorization"], "Bearer abc")
        self.assertEqual(receiver.bodies("hook")[0]["event"], "resolved")

    def test_a_key_command_that_hangs_refuses_the_start(self):
        self.start_server(encryption="true")
        self.check_refusal("did not finish within 30 s", secret_key_file="", secret_key_command="exec sleep 600")

    def test_a_bucket_and_its_cache(self):
        bucket = Bucket()
        self.addCleanup(bucket.close)
        self.start_server(**bucket.settings, **UNCACHED)
        self.assertEqual(self.execute(SUMMARY), EXPECTED)
        self.assertTrue(find_marker(bucket.objects))
        self.encrypt()
        wait_for(lambda: not find_marker(bucket.objects.copy()))
        self.assertEqual([self.execute(SUMMARY), self.execute(SUMMARY)], [EXPECTED] * 2)
        self.assertEqual(find_marker(read_files(self.server.data)), [])

    def test_backups_move_between_plain_and_encrypted_servers(self):
        self.start_server()
        # Its part is copied in several pieces.
        self.execute("CREATE TABLE big AS SELECT sha512(g::text::bytea) AS h FROM generate_series(1, 200000) g")
        self.execute("OPTIMIZE TABLE big")
        self.execute("BACKUP TENANT sightline TO 'plain' WITH (archive = '100 ms')")
        self.encrypt()
        self.execute("RESTORE TENANT sightline FROM 'plain' INTO copy")
        self.assertEqual(find_marker(read_files(self.server.data)), [])
        wait_for(lambda: "needs a key" in self.execute("SELECT error FROM sys.backups"))
        self.execute("STOP ARCHIVE OF TENANT sightline TO 'plain'")
        self.execute(BACKUP_KEY)
        self.execute("BACKUP TENANT copy TO 'encrypted' WITH (key = SECRET bk)")
        plain = Server(file_root=self.server.files)
        self.addCleanup(plain.close)
        plain.connect().run(BACKUP_KEY)
        plain.connect().run("RESTORE TENANT copy FROM 'encrypted' WITH (key = SECRET bk, trusted = true)")
        db = plain.connect("copy")
        self.assertEqual((db.run(SUMMARY), db.run("SELECT count(DISTINCT h) FROM big")), (EXPECTED, "200000"))
        self.assertEqual({part.read_bytes()[:4] for part in plain.data.rglob("*.parquet")}, {b"PAR1"})

    def test_released_directories(self):
        for number in (1, 3, 4, 5, 6, 7):
            folder = REPOSITORY / f"tests/released/format-{number}"
            self.server = server = Server()
            self.addCleanup(server.close)
            server.data = server.data.with_name("released")
            server.data.mkdir()
            subprocess.run(["tar", "--no-same-owner", "-xzf", folder / "data.tar.gz", "-C", server.data], check=True)
            self.check_refusal("needs a key outside the data directory", encryption="true")
            server.settings["secret_key_file"] = (server.data / "secret.key").rename(server.data.with_name("key"))
            self.encrypt()
            psql = [
                "psql",
                "-XAtq",
                f"host={server.host} port={server.port} user=sightline client_encoding=UTF8",
                "-f-",
            ]
            script = (folder / "check.sql").read_bytes()
            output = subprocess.run(psql, input=script, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
            self.assertEqual(output.decode(), (folder / "check.out").read_text())
            server.kill()
