"""BACKUP, RESTORE, VERIFY BACKUP and SHOW BACKUPS on one server, in a folder and in a bucket."""

import hashlib
import json
import re
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pyotp
from bucket import NAME, Bucket
from harness import Server, ServerTest, wait_for

KEY = "CREATE SECRET bk AS '备份的密钥 correct horse'"
ORDERS = """CREATE TABLE orders (id serial PRIMARY KEY, note text);
INSERT INTO orders (note) VALUES ('marker-in-a-part'), ('订单'), ('deleted')"""
NOTES = "SELECT string_agg(note, ',' ORDER BY id) FROM orders"
ALL_NOTES = "marker-in-a-part,订单,marker-in-memory"
MARKER = "sightline-backup"


def fill(db):
    """Leaves a part with a deleted row, and a recent row."""
    db.run(ORDERS)
    db.run("OPTIMIZE TABLE orders")
    db.run("DELETE FROM orders WHERE id = 3; INSERT INTO orders (note) VALUES ('marker-in-memory')")


def wait_archived(db, location):
    """Returns a time up to which the archive has every commit."""
    now = db.run("SELECT clock_timestamp()")
    wait_for(lambda: db.run(f"SELECT 1 FROM sys.backups WHERE location = '{location}' AND archived_until > '{now}'"))
    return now


def read_document(path):
    header, body = path.read_bytes().split(b"\n", 1)
    return json.loads(header), json.loads(body)


def compute_checksum(header, name, content):
    return hashlib.sha256(f"{header['backup']}/{name}\n".encode() + content).hexdigest()


def edit_base(folder, old=b"", new=b""):
    """Replaces bytes in the catalog of an unencrypted backup. Its checksums are corrected, but not its signature."""
    (path,) = folder.glob("base-*")
    header, manifest = read_document(path)
    ((chunk,),) = manifest["data"]
    content = (folder / chunk["file"]).read_bytes()
    assert old in content
    content = content.replace(old, new)
    (folder / chunk["file"]).write_bytes(content)
    chunk["sha256"] = compute_checksum(header, chunk["file"], content)
    body = json.dumps(manifest).encode()
    path.write_bytes(json.dumps(header | {"sha256": compute_checksum(header, path.name, body)}).encode() + b"\n" + body)


def flip_last_bit(path):
    content = path.read_bytes()
    path.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))


class BackupTest(ServerTest):
    def setUp(self):
        super().setUp()
        # Each test's location is named after its tenant.
        self.folder = self.server.files / self.tenant
        self.backup = f"BACKUP TENANT {self.tenant} TO '{self.tenant}'"
        self.copies = 0

    def connect(self, tenant, user="sightline", server=None, **options):
        db = (server or self.server).connect(tenant, user, **options)
        self.addCleanup(db.close)
        return db

    def restore(self, as_of=None, options="", location=None):
        """Returns a connection to the new tenant. `self.db.notices` has the warnings."""
        self.copies += 1
        name, clause = f"{self.tenant[:55]}_{self.copies}", f"AS OF '{as_of}'" if as_of else ""
        self.db.run(f"RESTORE TENANT {self.tenant} FROM '{location or self.tenant}' {clause} INTO {name} {options}")
        return self.connect(name)

    def assert_refused(self, pattern, options=""):
        """RESTORE and VERIFY BACKUP fail alike, and no tenant appears."""
        restore = f"RESTORE TENANT {self.tenant} FROM '{self.tenant}' INTO refused {options}"
        self.assertRegex(self.db.error(restore), pattern)
        self.assertRegex(self.db.error(f"VERIFY BACKUP IN '{self.tenant}' {options}"), pattern)
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.tenants WHERE name = 'refused'"), "0")

    def create_owner(self, *roles):
        self.db.run("CREATE ROLE boss LOGIN CREATEROLE")
        self.db.run(f"ALTER TENANT {self.tenant} OWNER TO boss")
        for role in roles:
            self.db.run(f"GRANT {role} TO boss")
        return self.connect(self.tenant, "boss")


class Folder(BackupTest):
    def test_restore_brings_back_rows_and_definitions(self):
        fill(self.db)
        self.db.run("""CREATE TYPE mood AS ENUM ('ok'); CREATE VIEW first AS SELECT note FROM orders WHERE id = 1;
            CREATE ROLE reader LOGIN; GRANT SELECT ON first TO reader; CREATE TEMP TABLE scratch (n int);
            CREATE SCHEDULE tick EVERY '1 day' DO DELETE FROM orders; CREATE SECRET token AS 'hunter2';
            CREATE MATERIALIZED VIEW total REFRESH INCREMENTAL AS SELECT count(*) FROM orders""")
        self.db.run(f"ALTER TENANT {self.tenant} SET statement_timeout = '77s'")
        self.db.run(self.backup)
        self.db.run("DROP TABLE orders CASCADE")
        self.assertEqual(self.db.rows(f"VERIFY BACKUP IN '{self.tenant}'")[0][2:], ("2", "4"))

        copy = self.restore()
        self.assertEqual(self.db.notices, [])
        self.assertEqual(copy.run(NOTES), ALL_NOTES)
        self.assertEqual(copy.run("SHOW statement_timeout"), "77s")
        self.assertEqual(copy.run("SELECT count(*) FROM pg_class WHERE relname = 'scratch'"), "0")
        self.assertEqual(copy.run("SELECT placeholder FROM sys.secrets"), "f")
        self.assertEqual(
            copy.run("SELECT paused_reason FROM sys.objects WHERE name = 'tick'"), "restored from a backup"
        )
        self.assertRegex(copy.error("INSERT INTO orders VALUES (1, 'again')"), "^23505")
        copy.run("INSERT INTO orders (note) VALUES ('new')")
        copy.run("REFRESH MATERIALIZED VIEW total")
        self.assertEqual(copy.run("TABLE total"), "4")
        copies = f"SELECT command_tag FROM sys.audit_log WHERE event_type = 'backup' AND object = '{self.tenant}'"
        wait_for(lambda: (self.db.run(copies), copy.run(copies)) == ("BACKUP", "RESTORE"))
        reader = self.connect(copy.run("SELECT current_database()"), "reader")
        self.assertEqual(reader.run("TABLE first"), "marker-in-a-part")
        self.assertRegex(reader.error("TABLE orders"), "^42501")

    def test_only_new_parts_are_copied(self):
        fill(self.db)
        ((_, first, parts, copied, _),) = self.db.rows(self.backup)
        self.assertEqual(parts, copied)
        self.db.run("CREATE TABLE more AS SELECT 1 AS n")
        self.db.run("OPTIMIZE TABLE more")
        self.assertEqual(self.db.rows(self.backup)[0][2:4], (str(int(parts) + 1), "1"))
        self.assertEqual(self.db.rows(self.backup)[0][3], "0")
        self.assertEqual(len(self.db.rows(f"SHOW BACKUPS IN '{self.tenant}'")), 3)
        self.assertRegex(self.restore(first).error("TABLE more"), "^42P01")

        # A missing file is copied again. A damaged one needs a full backup.
        def find_part():
            return (
                self.folder / next(iter(read_document(max(self.folder.glob("base-*")))[1]["parts"].values()))[0]["file"]
            )

        find_part().unlink()
        self.assertEqual(self.db.rows(self.backup)[0][3], "1")
        flip_last_bit(find_part())
        self.assert_refused("^XX001 .* has the wrong checksum")
        self.db.run(f"{self.backup} WITH (full)")
        self.assertEqual(self.restore().run(NOTES), ALL_NOTES)

    def test_archive_restores_to_a_time(self):
        fill(self.db)
        self.db.run(f"{self.backup} WITH (archive = '100 ms')")
        self.db.run("INSERT INTO orders (note) VALUES ('later')")
        self.db.run("OPTIMIZE TABLE orders")
        before = self.db.run("SELECT clock_timestamp()")
        self.db.run("DROP TABLE orders")
        after = wait_archived(self.db, self.tenant)
        copy = self.restore(before)
        self.assertEqual(copy.run(NOTES), f"{ALL_NOTES},later")
        self.assertEqual(copy.run("SELECT count(*) FROM sys.backups WHERE tenant = current_database()"), "0")
        self.assertRegex(self.restore(after).error(NOTES), "^42P01")
        for time, detail in (("2000-01-01", "Its oldest base"), ("2200-01-01", "It ends at")):
            error = self.db.error(f"VERIFY BACKUP IN '{self.tenant}' AS OF '{time}'")
            self.assertRegex(error, f"^22023 .* does not cover {time}.*{detail}")

        # Stopping ships the rest.
        self.db.run(f"{self.backup} WITH (archive = '1 day')")
        self.db.run("CREATE TABLE last AS SELECT 7 AS n")
        stop = f"STOP ARCHIVE OF TENANT {self.tenant} TO './{self.tenant}/'"
        self.db.run(stop)
        self.assertEqual(self.restore().run("TABLE last"), "7")
        self.assertEqual(self.db.rows(f"SELECT archive FROM sys.backups WHERE location = '{self.tenant}'"), [(None,)])
        self.assertRegex(self.db.error(stop), "^42704")

        max(self.folder.glob("log-*")).unlink()
        self.assert_refused("^XX001 .* is incomplete: the manifest that follows")
        self.assertEqual(self.restore(before).run(NOTES), f"{ALL_NOTES},later")

    def test_keep_removes_expired_files(self):
        fill(self.db)
        self.db.run(f"{self.backup} WITH (archive = '100 ms', keep = '1 day')")
        self.db.run("UPDATE orders SET note = 'new'")
        self.db.run("OPTIMIZE TABLE orders")
        wait_archived(self.db, self.tenant)
        self.db.run(self.backup)
        self.assertEqual(len(self.db.rows(f"SHOW BACKUPS IN '{self.tenant}'")), 2)
        self.db.run(f"STOP ARCHIVE OF TENANT {self.tenant} TO '{self.tenant}'")
        (self.folder / "notes.txt").write_text("not part of the backup")
        self.db.run(f"{self.backup} WITH (keep = '1 microsecond')")
        (base,) = self.folder.glob("base-*")
        manifest = read_document(base)[1]
        listed = {chunk["file"] for blob in [*manifest["data"], *manifest["parts"].values()] for chunk in blob}
        others = {base.name, MARKER, "latest-base", "latest-archive", "notes.txt"}
        self.assertEqual({path.name for path in self.folder.iterdir()}, listed | others)
        self.assertEqual(self.restore().run(NOTES), "new,new,new")

    def test_each_kind_of_damage_is_named(self):
        fill(self.db)
        self.db.run(self.backup)
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'twin'")
        (base,) = self.folder.glob("base-*")
        header, manifest = read_document(base)
        data = [self.folder / blob[0]["file"] for blob in [*manifest["data"], *manifest["parts"].values()]]
        self.assertGreater(len(data), 1)

        def cut(path):
            path.write_bytes(path.read_bytes()[:20])

        def remove(path):
            path.unlink()

        def replace_with_foreign(path):
            (twin,) = (self.server.files / "twin").glob("base-*")
            path.unlink()
            shutil.copy(twin, self.folder)

        def raise_format(path):
            path.write_bytes(path.read_bytes().replace(b'"format":1', b'"format":2', 1))

        cases = [
            (path, flip_last_bit, f'XX001 .*"{path.name}" has the wrong checksum') for path in self.folder.iterdir()
        ]
        cases += [(path, cut, f'XX001 .*"{path.name}" has the wrong size') for path in data]
        cases += [(path, remove, f'XX001 .* incomplete: file "{path.name}" is missing') for path in data]
        cases += [
            (base, cut, f'XX001 .*"{base.name}" has no valid header'),
            (base, remove, "XX001 .* incomplete: it has no base"),
            (base, replace_with_foreign, "XX001 .* belongs to another backup"),
            (base, raise_format, "0A000 .* newer version"),
            (self.folder / MARKER, raise_format, "0A000 .* newer version"),
            (self.folder / MARKER, remove, "58P01 there is no backup"),
        ]
        intact = {path: path.read_bytes() for path in self.folder.iterdir()}
        for path, damage, pattern in cases:
            with self.subTest(file=path.name, damage=damage.__name__):
                damage(path)
                self.assert_refused(f"^{pattern}")
            for extra in set(self.folder.iterdir()) - set(intact):
                extra.unlink()
            path.write_bytes(intact[path])
        self.assertEqual(self.restore().run(NOTES), ALL_NOTES)
        data[-1].unlink()
        self.assertIn(data[-1].name, self.db.rows(f"SHOW BACKUPS IN '{self.tenant}'")[0][-1])

    def test_key_encrypts_everything(self):
        fill(self.db)
        self.db.run(f"{KEY}; CREATE SECRET wrong AS 'another key'")
        self.db.run(f"{self.backup} WITH (key = SECRET public.bk, archive = '100 ms')")
        self.db.run("INSERT INTO orders (note) VALUES ('marker-in-the-archive')")
        self.db.run(f"STOP ARCHIVE OF TENANT {self.tenant} TO '{self.tenant}'")
        for path in self.folder.iterdir():
            self.assertNotRegex(path.read_bytes(), b"marker-|orders|PAR1|correct horse|" + self.tenant.encode())
        self.assert_refused("^28000 .* is encrypted")
        self.assert_refused("^28000 .* another key", "WITH (key = SECRET wrong)")
        self.assertRegex(self.db.error(self.backup), "^28000 .* is encrypted")
        self.assertEqual(
            self.restore(options="WITH (key = SECRET bk)").run(NOTES), f"{ALL_NOTES},marker-in-the-archive"
        )
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'plain'")
        self.assertRegex(self.db.error("VERIFY BACKUP IN 'plain' WITH (key = SECRET bk)"), "^28000 .* not encrypted")
        self.assertNotIn("correct horse", self.server.log.read_text())

    def test_bad_statements(self):
        self.db.run(self.backup)
        (self.server.files / "used").mkdir()
        (self.server.files / "used" / "a.csv").write_text("1\n")
        (self.server.files / "link").symlink_to(self.server.data)
        here, to = f"'{self.tenant}'", f"BACKUP TENANT {self.tenant} TO"
        for sql, pattern in {
            "BACKUP TENANT nobody TO 'x'": "3D000",
            f"BACKUP TENANT sightline TO {here}": "55000 .* another tenant",
            f"BACKUP CLUSTER TO {here}": "55000 .* another tenant",
            f"{to} 'used'": "55000 .* other files",
            f"{to} 'used/a.csv'": "42809",
            f"{to} '../x'": "42501 .* outside of file_root",
            f"{to} 'link/x'": "42501 .* outside of file_root",
            f"{to} ''": "22023",
            f"{to} '{'x' * 2000}'": "22023",
            f"{to} 's3://vault/x'": "55000 .* s3_files is not set",
            f"{to} 'x' WITH (archive = '1 ms')": "22023",
            f"{to} 'x' WITH (keep = '1 month')": "22023",
            f"{to} 'x' WITH (archive = '1 s', backlog_limit = '2 GB')": "22023",
            f"{to} 'x' WITH (trusted)": '22023 BACKUP has no option "trusted"',
            f"{to} 'x' WITH (full, full)": "42601",
            f"{to} 'x' WITH (key = 'literal')": "42601",
            f"{to} 'x' WITH (key = SECRET missing)": "42704",
            f"SELECT 1; {to} 'x'": "25001",
            f"RESTORE TENANT {self.tenant} FROM {here}": "42P04",
            f"RESTORE TENANT {self.tenant} FROM {here} INTO postgres": "42P04",
            f"RESTORE TENANT {self.tenant} FROM {here} AS OF 'soon' INTO x": "22007",
            f"RESTORE TENANT other FROM {here}": f'55000 .* holds tenant "{self.tenant}", not "other"',
            f"RESTORE CLUSTER FROM {here}": "55000 .* holds one tenant",
            "SHOW BACKUPS IN 'nowhere'": "58P01",
        }.items():
            with self.subTest(sql=sql[:100]):
                self.assertRegex(self.db.error(sql), f"^{pattern}")
        self.assertFalse((self.server.files / "x").exists() or (self.server.data / "x").exists())

    def test_schedule_takes_backups(self):
        fill(self.db)
        self.db.run(f"{KEY}; CREATE SCHEDULE nightly CRON '0 3 1 1 *' DO {self.backup} WITH (key = SECRET bk)")
        self.db.run("EXECUTE SCHEDULE nightly")
        self.db.run("SELECT wait_run(max(run_id)) FROM sys.job_runs")
        self.assertEqual(self.db.run("SELECT status FROM sys.job_runs"), "succeeded")
        self.assertEqual(self.restore(options="WITH (key = SECRET bk)").run(NOTES), ALL_NOTES)

    def test_owner_reaches_only_its_own_backups(self):
        boss = self.create_owner()
        self.db.run("CREATE ROLE clerk LOGIN; GRANT pg_read_server_files, pg_write_server_files TO clerk")
        self.db.run("BACKUP TENANT sightline TO 'of_the_operator'")
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'guarded' WITH (archive = '1 hour')")
        clerk = self.connect(self.tenant, "clerk")
        for db in (boss, clerk):
            self.assertRegex(db.error(self.backup), "^42501")
            self.assertRegex(db.error("SHOW BACKUPS IN 'guarded'"), "^42501")
        self.db.run("GRANT pg_read_server_files, pg_write_server_files TO boss")
        boss.run(f"{self.backup} WITH (archive = '100 ms')")
        boss.run(f"VERIFY BACKUP IN '{self.tenant}'")
        for sql in (
            "BACKUP TENANT sightline TO 'mine'",
            "BACKUP CLUSTER TO 'mine'",
            "SHOW BACKUPS IN 'of_the_operator'",
            "VERIFY BACKUP IN 'of_the_operator'",
            "RESTORE TENANT sightline FROM 'of_the_operator' INTO mine",
            f"RESTORE TENANT {self.tenant} FROM '{self.tenant}' INTO mine",
            f"BACKUP TENANT {self.tenant} TO 'guarded' WITH (keep = '1 second')",
            f"STOP ARCHIVE OF TENANT {self.tenant} TO 'guarded'",
        ):
            self.assertRegex(boss.error(sql), "^42501", sql)
        self.assertEqual(boss.run("SELECT DISTINCT tenant FROM sys.backups"), self.tenant)
        self.assertEqual(clerk.run("SELECT count(*) FROM sys.backups"), "0")
        self.db.run("REVOKE pg_write_server_files FROM boss")
        wait_for(lambda: "may no longer" in boss.run(f"SELECT error FROM sys.backups WHERE location = '{self.tenant}'"))
        boss.run(f"STOP ARCHIVE OF TENANT {self.tenant} TO '{self.tenant}'")

    def test_edited_backup_gives_no_operator_rights(self):
        self.create_owner("pg_read_server_files", "pg_read_all_data")
        self.db.run("CREATE SCHEDULE job EVERY '1 day' DO SELECT 1; CREATE SECRET token AS 'hunter2'")
        self.db.run(self.backup)
        edit_base(self.folder)
        facts = """SELECT (SELECT owner FROM sys.objects WHERE name = 'job'), (SELECT placeholder FROM sys.secrets),
            pg_has_role('boss', 'pg_read_server_files', 'member'), pg_has_role('boss', 'pg_read_all_data', 'member')"""
        copy = self.restore()
        self.assertRegex(
            " ".join(self.db.notices), 'pg_read_server_files of role "boss".*"restored_sightline" replaces'
        )
        self.assertEqual(copy.run(facts), "restored_sightline|t|f|t")
        self.assertEqual(self.restore(options="WITH (trusted = true)").run(facts), "sightline|t|t|t")

        # Turns the attributes LOGIN and CREATEROLE into SUPERUSER and LOGIN.
        edit_base(self.folder, b"boss\x20\x01\x28\x01", b"boss\x18\x01\x20\x01")
        self.assert_refused('^XX001 .* role "boss" has the rights of an operator')

    def test_edited_size_of_rows_does_not_abort_the_server(self):
        self.db.run("CREATE TABLE zeros AS SELECT 0::bigint AS n FROM generate_series(1, 5000)")
        self.db.run(self.backup)
        lz4_frame = bytes.fromhex("04224d18")
        real, forged = (size.to_bytes(8, "little") + lz4_frame for size in (8 * 5000, 1 << 55))
        edit_base(self.folder, real, forged)
        self.assert_refused("^XX001 .* lists invalid data")


class InBucket(BackupTest):
    @classmethod
    def settings(cls):
        cls.bucket = Bucket()
        cls.addClassCleanup(cls.bucket.close)
        return cls.bucket.settings | {"parts_url": "", "s3_files": f"s3://{NAME}/vault"}

    def setUp(self):
        super().setUp()
        self.location = f"s3://{NAME}/vault/{self.tenant}"
        self.backup = f"BACKUP TENANT {self.tenant} TO '{self.location}'"

    def intercept(self, hook):
        """`hook(method, key)` may return a response in place of the bucket's. Returns the function that removes it."""
        serve = self.bucket._serve_object

        def serve_with_hook(method, key, *rest):
            # An earlier test's archive may still be writing, and a hook that waits blocks the whole bucket.
            is_own = key.startswith(f"vault/{self.tenant}/")
            return (is_own and hook(method, key)) or serve(method, key, *rest)

        self.bucket._serve_object = serve_with_hook

        def remove():
            vars(self.bucket).pop("_serve_object", None)

        self.addCleanup(remove)
        return remove

    def read_metric(self, name):
        return float(re.search(rf"^sightline_{name} (\S+)$", self.server.http("/metrics")[1].decode(), re.M)[1])

    def test_progress_and_cancel(self):
        fill(self.db)
        watcher = self.connect(self.tenant)
        restore = f"RESTORE TENANT {self.tenant} FROM '{self.location}' INTO cancelled"
        for sql, phase in ((self.backup, "backup: copying parts"), (restore, "restore: reading the base")):
            released = threading.Event()
            remove = self.intercept(lambda _, key, event=released: "/data-" in key and not event.wait(60))
            with ThreadPoolExecutor(1) as pool:
                try:
                    running = pool.submit(self.db.error, sql)
                    shown = f"FROM sys.progress WHERE object = '{self.tenant}' AND phase = '{phase}' AND total > done"
                    wait_for(lambda shown=shown: watcher.run(f"SELECT pg_cancel_backend(pid) {shown}"))
                    self.assertRegex(running.result(), "^57014")
                finally:
                    released.set()
            remove()
            self.assertEqual(watcher.run("SELECT count(*) FROM sys.progress"), "0")
            self.db.run(self.backup)
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.tenants WHERE name = 'cancelled'"), "0")
        self.assertEqual(self.restore(location=self.location).run(NOTES), ALL_NOTES)
        self.assertGreater(self.read_metric("backup_written_bytes_total"), 0)

    def test_outage_and_gap(self):
        fill(self.db)
        self.db.run(f"{self.backup} WITH (archive = '100 ms', backlog_limit = '64 kB')")
        status = f"FROM sys.backups WHERE location = '{self.location}'"
        remove = self.intercept(lambda method, _: method == "PUT" and (403, b"", {}))
        self.db.run("INSERT INTO orders (note) VALUES ('waited')")
        wait_for(lambda: self.db.run(f"SELECT 1 {status} AND error IS NOT NULL AND backlog_bytes > 0"))
        remove()
        before = wait_archived(self.db, self.location)
        self.assertEqual(self.db.run(f"SELECT gaps {status}"), "0")

        refused = []
        remove = self.intercept(lambda method, path: method == "PUT" and (refused.append(path) or (403, b"", {})))
        self.db.run("CREATE TABLE big AS SELECT md5(g::text) FROM generate_series(1, 5000) g")
        during = self.db.run("SELECT clock_timestamp()")
        # A base that has begun by now would cover that time, so it must fail first.
        refused.clear()
        wait_for(lambda: any(self.tenant in path for path in refused))
        remove()
        wait_archived(self.db, self.location)
        wait_for(lambda: self.db.run(f"SELECT gaps, error {status}") == "1|")
        self.assertEqual(self.restore(before, location=self.location).run(NOTES), f"{ALL_NOTES},waited")
        self.assertRegex(
            self.db.error(f"VERIFY BACKUP IN '{self.location}' AS OF '{during}'"), "^22023 .* no archive between"
        )
        self.assertEqual(self.restore(location=self.location).run("SELECT count(*) FROM big"), "5000")
        self.assertEqual(self.read_metric("archive_gaps_total"), 1)
        self.db.run("CALL sys.install_pack('server'); PAUSE ALERT ALL")
        self.assertIn(self.location, self.db.run("EXECUTE ALERT server_archives_behind DRY RUN"))
        replaced = {key for key in self.bucket.written if self.bucket.written.count(key) > 1}
        self.assertLessEqual({key.rsplit("/", 1)[1] for key in replaced}, {"latest-base", "latest-archive"})


class LostServer(BackupTest):
    """The class's server stands for one that is lost: a new one has only its files, and another secret key."""

    def start_new_server(self, **settings):
        server = Server(file_root=self.server.files, **settings)
        self.addCleanup(server.close)
        return server

    def test_tenant_with_protections(self):
        fill(self.db)
        self.db.run(f"""{KEY}; CREATE ROLE reader LOGIN; GRANT SELECT ON orders TO reader;
            ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY first ON orders TO reader USING (id = 1);
            CREATE MASKING POLICY hashed (v text) RETURNS text AS mask_hash(v);
            ALTER TABLE orders ALTER COLUMN note SET MASKING POLICY hashed""")
        self.db.run("CREATE API KEY grafana FOR ROLE reader")
        masked = self.connect(self.tenant, "reader").run("TABLE orders")
        self.assertRegex(masked, r"^1\|\w+$")
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'plain'")
        self.db.run(f"{self.backup} WITH (key = SECRET bk, archive = '100 ms')")
        self.server.restart()
        self.db = self.connect(self.tenant)
        self.db.run("CREATE SECRET later AS 'created after the base'; CREATE TABLE late AS SELECT 1 AS n")
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'second' WITH (key = SECRET later)")
        wait_archived(self.db, self.tenant)
        self.db.run(f"STOP ARCHIVE OF TENANT {self.tenant} TO '{self.tenant}'")

        new = self.start_new_server()
        admin = self.connect("sightline", server=new)
        admin.run(KEY)
        admin.run(f"RESTORE TENANT {self.tenant} FROM '{self.tenant}' WITH (key = SECRET bk, trusted = true)")
        (warning,) = admin.notices
        self.assertIn("API keys that were not restored: 1", warning)
        copy = self.connect(self.tenant, server=new)
        self.assertEqual(copy.run("TABLE late"), "1")
        self.assertEqual(self.connect(self.tenant, "reader", new).run("TABLE orders"), masked)
        self.assertEqual(copy.run("SELECT count(*) FROM sys.api_keys"), "0")
        self.assertNotEqual(copy.run("SELECT count(*) FROM sys.audit_log WHERE statement LIKE 'CREATE API KEY%'"), "0")
        # Only the secret's original value opens this backup.
        copy.run("VERIFY BACKUP IN 'second' WITH (key = SECRET later)")
        self.assertRegex(copy.error(f"{self.backup} WITH (key = SECRET bk)"), "^55000 .* another tenant")

        admin.run(f"RESTORE TENANT {self.tenant} FROM 'plain' INTO keyless WITH (trusted = true)")
        self.assertRegex(admin.notices[0], 'must be set again: mask key, secret "bk"')
        self.assertRegex(self.connect("keyless", "reader", new).error("TABLE orders"), "^55000")

    def test_backup_by_the_owner(self):
        boss = self.create_owner("pg_write_server_files")
        self.db.run("CREATE SECRET of_the_operator AS 'hunter2'; CREATE ROLE ann LOGIN PASSWORD 'pw'")
        seed = self.connect(self.tenant, "ann", password="pw").rows("ALTER ROLE ann ENROLL TOTP")[0][0]
        boss.run(KEY)
        boss.run(f"{self.backup} WITH (key = SECRET bk)")

        new = self.start_new_server()
        admin = self.connect("sightline", server=new)
        admin.run(KEY)
        admin.run(f"RESTORE TENANT {self.tenant} FROM '{self.tenant}' WITH (key = SECRET bk, trusted = true)")
        placeholders = "SELECT name FROM sys.secrets WHERE placeholder"
        self.assertEqual(self.connect(self.tenant, server=new).run(placeholders), "of_the_operator")
        self.assertEqual(admin.run(f"SELECT owner FROM sys.tenants WHERE name = '{self.tenant}'"), "boss")
        ann = self.connect(self.tenant, "ann", new, password="pw")
        self.assertEqual(len(ann.rows(f"ALTER ROLE ann CONFIRM TOTP '{pyotp.TOTP(seed).now()}'")), 10)

    def test_whole_server(self):
        fill(self.db)
        admin = self.connect("sightline")
        admin.run(f"{KEY}; CREATE TABLE settings AS SELECT 42 AS n")
        admin.run("CREATE ROLE maker LOGIN CREATEDB PASSWORD 'pw'")
        admin.run("CREATE TENANT made OWNER maker")
        self.connect("made", "maker", password="pw").run("CREATE TABLE own AS SELECT 1 AS n")
        admin.run("CREATE ROLE barred LOGIN CREATEDB")
        admin.run("CREATE NETWORK POLICY office FOR SERVER ALLOW ('10.0.0.0/8')")
        admin.run("ALTER ROLE barred SET network_policy = office")
        admin.run("CREATE TENANT guarded")
        admin.run("ALTER TENANT guarded SET network_policy = office")
        admin.run("BACKUP CLUSTER TO 'open'")
        admin.run("BACKUP CLUSTER TO 'all' WITH (key = SECRET bk, archive = '1 hour')")
        self.db.run("INSERT INTO orders (note) VALUES ('later')")
        admin.run("STOP ARCHIVE OF CLUSTER TO 'all'")
        restore = "RESTORE CLUSTER FROM 'all' WITH (key = SECRET bk)"
        self.assertRegex(admin.error(restore), "^55000 RESTORE CLUSTER needs an empty server")
        self.assertEqual([row[0] for row in admin.rows("SHOW BACKUPS IN 'open'")[:2]], ["cluster", "tenant"])
        tenants = admin.run("SELECT name FROM sys.tenants ORDER BY 1")
        self.assertEqual(self.restore(location="open").run(NOTES), ALL_NOTES)
        admin.run("RESTORE TENANT guarded FROM 'open' INTO unguarded")
        self.assertRegex(admin.notices[0], "must be set again: network policy")

        new = self.start_new_server()
        admin = self.connect("sightline", server=new)
        admin.run(KEY)
        self.assertRegex(admin.error("RESTORE CLUSTER FROM 'open'"), "^42501 .* another secret key")
        oid = self.db.run("SELECT oid FROM sys.tenants WHERE name = current_database()")
        damaged = min((self.server.files / "all" / f"tenant-{oid}").glob("data-*"))
        flip_last_bit(damaged)
        self.assertRegex(admin.error(restore), f"^XX001 .*{damaged.name}")
        self.assertEqual(admin.run("SELECT count(*) FROM sys.tenants"), "1")
        flip_last_bit(damaged)
        admin.run(restore)
        self.assertRegex(admin.notices[-1], "sightline_before_restore")

        new.restart()
        admin = self.connect("sightline", server=new)
        admin.run("DROP TENANT sightline_before_restore")
        self.assertEqual(admin.run("SELECT name FROM sys.tenants ORDER BY 1"), tenants)
        self.assertEqual(admin.run("TABLE settings"), "42")
        self.assertEqual(self.connect(self.tenant, server=new).run(NOTES), f"{ALL_NOTES},later")
        owned = self.connect("made", "maker", new, password="pw")
        self.assertEqual(owned.run("SELECT tableowner FROM pg_tables WHERE tablename = 'own'"), "maker")
        for tenant, user in (("made", "maker"), ("made", "barred"), ("guarded", "sightline")):
            with self.assertRaisesRegex(psycopg.OperationalError, "password|network policy"):
                new.connect(tenant, user)

    def test_crash_before_the_manifest(self):
        server = self.start_new_server()
        db = self.connect("sightline", server=server)
        fill(db)
        backup, folder = "BACKUP TENANT sightline TO 'crashed'", self.server.files / "crashed"
        print("backup::manifest 1", file=server.process.stdin, flush=True)
        with self.assertRaises(psycopg.OperationalError):
            # The server reads that line in the background.
            wait_for(lambda: db.run(backup) and shutil.rmtree(folder))
        left = set(folder.glob("data-*"))
        server.restart()
        db = self.connect("sightline", server=server)
        self.assertRegex(db.error("VERIFY BACKUP IN 'crashed'"), "^XX001 .* it has no base")
        db.run(backup)
        self.assertEqual(db.rows("VERIFY BACKUP IN 'crashed'")[0][2:], ("1", "3"))
        self.assertTrue(left and not any(path.exists() for path in left))
