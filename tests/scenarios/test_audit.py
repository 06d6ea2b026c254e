"""The audit log on a server and a cluster: logins, tampering, crashes, retention, failover. Also default roles."""

import contextlib
import hashlib
import io
import itertools
import re
import shutil
import subprocess
import tempfile
import threading
import unittest
import zlib
from pathlib import Path
from unittest import mock

import psycopg
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq
from cluster import Cluster, ClusterTest, wait_until
from harness import SOAK, Server, ServerTest, wait_for
from test_dumps import restore_script, run_program

VERIFY = "SELECT ok, problem FROM sys.verify_audit() ORDER BY seq"
AUDIT_TABLE_OID = "15274"


def join_with_crc(head, tail, checksum):
    """Puts between them the four bytes that give the whole this CRC-32, by running the CRC backwards."""
    state = checksum ^ 0xFFFFFFFF
    for byte in reversed(bytes(4) + tail):
        for _ in range(8):
            state = ((state ^ 0xEDB88320) << 1) | 1 if state >> 31 else state << 1
        state ^= byte
    return head + (state ^ zlib.crc32(head) ^ 0xFFFFFFFF).to_bytes(4, "little") + tail


def list_parts(server):
    return sorted(server.data.glob(f"cold/*/{AUDIT_TABLE_OID}/*/*.parquet"))


class EventTest(ServerTest):
    def expect(self, columns, condition, expected, db=None):
        sql = f"SELECT {columns} FROM sys.audit_log WHERE {condition} ORDER BY seq"
        db = db or self.db
        wait_for(lambda: len(db.rows(sql)) >= len(expected))
        self.assertEqual(db.run(sql).splitlines(), expected)

    def fail_login(self, database, user):
        with self.assertRaises(psycopg.OperationalError):
            self.server.connect(database, user, "marker")

    def test_logins(self):
        self.db.run("CREATE ROLE ann LOGIN PASSWORD 'right'; CREATE TABLE t (n integer); GRANT INSERT ON t TO ann")
        self.fail_login(self.tenant, "ann")
        self.server.connect(self.tenant, "ann", "right").close()
        for _ in range(3):
            path = f"/api/v1/tables/{self.tenant}/t?format=csv"
            self.assertEqual(self.server.http(path, "PUT", b"n\n1\n", "ann:right", {"User-Agent": "loader/1"})[0], 200)
        self.server.connect(self.tenant, "ann", "right").close()
        wire = "login|success||127.0.0.1||password"
        self.expect(
            "event_type, result, sqlstate, client_addr, user_agent, detail",
            "user_name = 'ann'",
            ["login|failure|28P01|127.0.0.1||password", wire, "login|success||127.0.0.1|loader/1|password", wire],
        )
        self.fail_login("nowhere", "张三")
        with contextlib.closing(self.server.connect()) as operator:
            self.expect("result, detail LIKE '%unknown database'", "user_name = '张三'", ["failure|t"], operator)

    def test_reads_and_exports_count_their_rows(self):
        self.db.run("CREATE TABLE t AS SELECT n FROM generate_series(1, 30) n")
        self.db.run(f'ALTER DATABASE "{self.tenant}" SET audit = read')
        with contextlib.closing(self.server.connect(self.tenant, application_name="report")) as reader:
            reader.run("SELECT * FROM t WHERE n <= 7")
            with reader.raw.cursor().copy("COPY t TO STDOUT") as copy:
                self.assertEqual(len(list(copy)), 30)
        self.db.run("COPY t TO 'out.csv'")
        # An event does not wait for a slow statement, and has no count then.
        self.expect("event_type, object, coalesce(rows, 7)", "statement LIKE 'SELECT%'", ["read|public.t|7"])
        self.expect("application, object, coalesce(rows, 30)", "event_type = 'export'", ["report|t|30", "|t|30"])

    def test_changes_of_operators_reach_the_default_tenant(self):
        self.db.run("CREATE ROLE deputy SUPERUSER PASSWORD NULL")
        self.db.run("DROP ROLE deputy")
        expected = [f"{self.tenant}|CREATE ROLE|deputy: SUPERUSER", f"{self.tenant}|DROP ROLE|"]
        with contextlib.closing(self.server.connect()) as operator:
            for db in (operator, self.db):
                self.expect("tenant, command_tag, detail", "object = 'deputy'", expected, db)

    def test_the_hash_is_as_documented(self):
        self.db.run('CREATE TABLE "订单" (n integer); DROP TABLE "订单"')
        previous = ""
        sql = "SELECT (extract(epoch FROM at) * 1000000)::bigint, * FROM sys.audit_log ORDER BY seq"
        for micros, seq, _, *fields, digest in self.db.rows(sql):
            encoded = [(field or "").encode() for field in (seq, micros, *fields)]
            content = previous.encode() + b"".join(b"%d:%s" % (len(field), field) for field in encoded)
            self.assertEqual(hashlib.sha256(content).hexdigest(), digest)
            previous = digest
        self.assertNotEqual(previous, "")

    def test_events_conflict_with_no_transaction(self):
        self.db.run("CREATE TABLE t (n integer)")
        self.db.run("BEGIN; SET audit = write")
        # So many operations are joined once others have committed.
        self.db.run("INSERT INTO t VALUES (1);" * 40 + "SET audit = none;" + "INSERT INTO t VALUES (1);" * 40)
        with contextlib.closing(self.server.connect(self.tenant)) as other:
            other.run("SET audit = write; INSERT INTO t VALUES (2)")
            self.db.run("GRANT SELECT ON t TO PUBLIC")
            other.run("INSERT INTO t VALUES (3)")
        self.db.run("COMMIT")
        counts = "SELECT event_type, count(*) FROM sys.audit_log WHERE object = 'public.t' GROUP BY 1 ORDER BY 1"
        self.assertEqual(self.db.run(counts), "ddl|1\ngrant|1\nwrite|42")
        self.assertEqual(self.db.run(VERIFY), "t|")

    def test_a_restored_tenant_continues_the_chain(self):
        self.db.run("CREATE TABLE t (n integer)")
        seq, digest = self.db.rows("SELECT seq, hash FROM sys.audit_log WHERE event_type = 'ddl'")[0]
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'vault'")
        self.db.run(f"RESTORE TENANT {self.tenant} FROM 'vault' INTO test_restored")
        self.expect("command_tag", "event_type = 'backup' AND object IS NULL", ["BACKUP", "RESTORE"])
        self.expect("command_tag", "event_type = 'backup' AND object = 'vault'", ["BACKUP"])
        with contextlib.closing(self.server.connect("test_restored")) as restored:
            restored.run("DROP TABLE t")
            self.expect("tenant", "event_type = 'ddl'", [self.tenant, "test_restored"], restored)
            self.assertEqual(restored.run(f"SELECT ok FROM sys.verify_audit({seq}, '{digest}')"), "t")

    def test_the_security_pack(self):
        self.db.run("CALL sys.install_pack('security'); PAUSE ALERT ALL")
        self.db.run("CREATE ROLE ann LOGIN; CREATE ROLE barred; CREATE TABLE t (n integer); GRANT SELECT ON t TO ann")
        self.db.run("COPY (SELECT * FROM generate_series(1, 10001)) TO 'many.csv'")
        for _ in range(5):
            self.fail_login(self.tenant, "barred")
        with contextlib.closing(self.server.connect(self.tenant, "ann")) as ann:
            for _ in range(10):
                ann.error("DROP TABLE t")
        self.expect("event_type", "event_type = 'refusal'", ["refusal"] * 10)
        alerts = self.db.run("SELECT name FROM sys.alerts ORDER BY 1").split()
        for alert in alerts:
            self.db.run(f"EXECUTE ALERT {alert}")
        done = "SELECT count(*) FROM sys.job_runs WHERE status = 'succeeded'"
        wait_for(lambda: int(self.db.run(done)) >= len(alerts))
        firing = self.db.run("SELECT name FROM sys.alerts WHERE state = 'firing' ORDER BY 1").split()
        names = ["failed_logins", "privilege_change", "refusals", "unusual_reading"]
        self.assertEqual(firing, [f"security_{name}" for name in names])

    def test_a_new_tenant_has_no_change_of_privileges(self):
        self.db.run("CREATE TENANT untouched WITH (default_roles = true)")
        self.addCleanup(self.db.run, "DROP TENANT untouched WITH (FORCE)")
        with contextlib.closing(self.server.connect("untouched")) as db:
            db.run("CALL sys.install_pack('security'); PAUSE ALERT ALL")
            self.assertEqual(db.run("SELECT wait_run(run_alert('security_privilege_change'))"), "succeeded")
            self.assertEqual(db.run("SELECT name FROM sys.alerts WHERE state = 'firing'"), "")

    def test_default_roles_survive_a_dump_of_the_server(self):
        self.db.run("CREATE TENANT shop WITH (default_roles = true)")
        restore_script(self.server, "sightline", "CREATE ROLE local IN ROLE sl_read_secret;")
        members = """SELECT pg_get_userbyid(member), pg_get_userbyid(roleid) FROM pg_auth_members
                     WHERE pg_get_userbyid(member) NOT LIKE 'pg%' ORDER BY 1, 2"""
        target = Server()
        self.addCleanup(target.close)
        script = run_program(self.server, "pg_dumpall", "--exclude-database=test_*").stdout
        self.assertNotIn("WARNING", restore_script(target, "postgres", script))
        for server in (self.server, target):
            with contextlib.closing(server.connect()) as db:
                self.assertEqual(db.run(members), "local|sl_read_secret")
                self.assertEqual(
                    db.run("SELECT rolsuper, rolcanlogin FROM pg_roles WHERE rolname = 'super_admin'"), "t|f"
                )
            with contextlib.closing(server.connect("shop")) as db:
                expected = "analyst|pg_read_all_data analyst|viewer tenant_admin|sl_manage_tenant viewer|sl_view_charts"
                self.assertEqual(db.run(members).split(), expected.split())


class DurabilityTest(unittest.TestCase):
    def start(self, **settings):
        self.server = Server(**settings)
        self.addCleanup(self.server.close)

    def run_sql(self, sql):
        with contextlib.closing(self.server.connect()) as db:
            return db.run(sql)

    def start_with_part(self):
        """Returns a part with at least the events 1 to 20."""
        self.start(flush_bytes="16KiB")
        self.run_sql("".join(f"CREATE ROLE role_{number}_{'x' * 40};" for number in range(60)))
        return wait_for(lambda: list_parts(self.server))[0]

    def test_changed_and_missing_events_are_named(self):
        part = self.start_with_part()
        self.assertEqual(self.run_sql(VERIFY), "t|")
        self.server.kill()
        table, size = pq.ParquetFile(part).read(), part.stat().st_size
        seq, column = table["seq"], table.schema.get_field_index("object")
        names = pc.if_else(pc.equal(seq, 5), "role_other", table["object"].cast(pa.string()))
        table = table.set_column(column, table.field(column), names.cast(table.field(column).type))
        # The manifest knows the size and the number of rows, so event 9 is replaced by a copy of event 8.
        rows = table.to_pylist()
        rows[8] = rows[7]
        forged = io.BytesIO()
        pq.write_table(
            pa.Table.from_pylist(rows, table.schema),
            forged,
            compression="zstd",
            store_schema=False,
            write_statistics=False,
        )
        content = forged.getvalue()
        footer = len(content) - 8 - int.from_bytes(content[-8:-4], "little")
        self.assertLessEqual(len(content) + 4, size)
        checksum, head = zlib.crc32(part.read_bytes()), content[:footer] + bytes(size - len(content) - 4)
        part.write_bytes(head + bytes(4) + content[footer:])
        self.server.start()
        with self.assertRaisesRegex(psycopg.errors.DataCorrupted, part.name):
            self.run_sql(VERIFY)
        # A CRC does not stop a forger, so the chain must.
        part.write_bytes(join_with_crc(head, content[footer:], checksum))
        problems = ["event 5 does not match its hash", "event 8 occurs more than once", "event 9 is missing"]
        self.assertEqual(self.run_sql(VERIFY).splitlines(), [f"f|{problem}" for problem in problems])

    def test_retention_leaves_a_chain_that_verifies(self):
        part = self.start_with_part()
        db = self.server.connect()
        self.addCleanup(db.close)
        seq, digest = db.rows("SELECT seq, hash FROM sys.verify_audit()")[0]

        def has_expired():
            db.run("ALTER DATABASE sightline SET audit_retention = '1s'")
            return db.run(f"SELECT count(*) FROM sys.audit_log WHERE seq <= {seq} + 1") == "0" and not part.exists()

        wait_for(has_expired)
        db.run("ALTER DATABASE sightline RESET audit_retention")
        db.run("CREATE ROLE later")
        self.assertEqual(db.run(VERIFY), "t|")
        self.assertEqual(db.run(f"SELECT problem FROM sys.verify_audit({seq}, '{digest}')"), f"event {seq} has expired")

    @unittest.skipUnless(SOAK, "it takes hundreds of changes")
    def test_events_of_operators_are_copied_once_however_many(self):
        self.start()
        count = "SELECT count(*) FROM sys.audit_log WHERE command_tag = 'COMMENT'"
        # The outbox is trimmed once it has 256 copied events.
        for total, added in ((260, 260), (261, 1)):
            with contextlib.closing(self.server.connect()) as db:
                index = "SELECT commit_index FROM sys.groups WHERE group_id = 0"
                end = int(db.run(index)) + added + added // 256
                for number in range(added):
                    db.run(f"COMMENT ON DATABASE sightline IS '{number}'")
                wait_for(lambda db=db, index=index, end=end: int(db.run(index)) >= end)
                wait_for(lambda db=db, total=total: int(db.run(count)) >= total)
                self.assertEqual(db.run(count), str(total))
            self.server.restart()

    @unittest.skipUnless(SOAK, "it takes a thousand statements to fill the queue")
    def test_an_unwritable_log_stops_audited_reads_and_counts_what_is_lost(self):
        disk = self.enterContext(tempfile.TemporaryDirectory())
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=192m", "tmpfs", disk], check=False).returncode:
            self.skipTest("only root can mount a small disk")
        self.addCleanup(subprocess.run, ["umount", "-l", disk], check=True)
        with mock.patch("tempfile.tempdir", disk):
            self.start()
        db = self.server.connect()
        self.addCleanup(db.close)
        db.run("CREATE TABLE t AS SELECT 1 AS n; CREATE TABLE spare (n integer); CREATE ROLE ann; SET audit = read")
        ballast = Path(disk, "ballast")
        ballast.write_bytes(bytes(shutil.disk_usage(disk).free - (6 << 20)))

        self.assertEqual(db.run("SELECT n FROM t"), "1")
        db.run("SET audit_sync = on")
        self.assertRegex(db.error("SELECT n FROM t"), "^53100 .*audit log could not be written")
        db.run("SET audit_sync = off; DROP TABLE spare; SET ROLE ann")
        refusals, long_name = 1000, "x" * 60
        for _ in range(refusals):
            self.assertRegex(db.error("ALTER ROLE sightline SET search_path = a" + f", {long_name}" * 32), "^42501")
        db.run("RESET ROLE")
        self.assertRegex(db.error("SELECT n FROM t"), "^53100 ")

        ballast.unlink()
        lost = int(wait_for(lambda: db.run("SELECT sum(rows) FROM sys.audit_log WHERE event_type = 'overflow'")))
        self.assertEqual(
            int(db.run("SELECT count(*) FROM sys.audit_log WHERE event_type = 'refusal'")) + lost, refusals
        )
        self.assertIn(f"sightline_audit_dropped_total {lost}\n", self.server.http("/metrics")[1].decode())
        self.assertEqual(db.run("SELECT result FROM sys.audit_log WHERE object = 'public.spare'"), "success\nsuccess")
        self.assertEqual(db.run("SELECT n FROM t"), "1")
        self.assertEqual(db.run(VERIFY), "t|")

    def test_every_grant_that_survives_a_kill_has_its_event(self):
        self.start()
        numbers = itertools.count()

        def grant(sql, done):
            with contextlib.suppress(psycopg.Error), contextlib.closing(self.server.connect()) as db:
                while True:
                    for statement in sql.format(next(numbers)).split(";"):
                        db.run(statement)
                    done.append(sql)

        scripts = [
            "CREATE ROLE user_{0}; GRANT pg_read_all_data TO user_{0}",
            "CREATE ROLE operator_{0} CREATEDB; GRANT pg_read_all_data TO operator_{0}",
        ]
        for _ in range(20 if SOAK else 2):
            done = []
            threads = [threading.Thread(target=grant, args=(script, done)) for script in scripts]
            for thread in threads:
                thread.start()
            wait_for(lambda done=done: all(done.count(script) >= 5 for script in scripts))
            self.server.kill()
            for thread in threads:
                thread.join()
            self.server.start()
        holders = self.run_sql(
            "SELECT pg_get_userbyid(member) FROM pg_auth_members WHERE roleid = 'pg_read_all_data'::regrole ORDER BY 1"
        ).split()
        events = "SELECT object FROM sys.audit_log WHERE event_type = 'grant'"
        wait_for(lambda: len(self.run_sql(events).split()) >= len(holders))
        self.assertCountEqual(self.run_sql(events).split(), holders)
        self.assertEqual(self.run_sql(VERIFY), "t|")


class ClusterAuditTest(ClusterTest):
    def test_replicas_and_failover_share_one_chain(self):
        cluster = self.enterContext(Cluster(3))
        cluster.run("CREATE TENANT IF NOT EXISTS shop WITH (default_roles = true)")
        cluster.run("CREATE TABLE IF NOT EXISTS t AS SELECT 1 AS n; GRANT INSERT ON t TO analyst", "shop")
        cluster.balance()
        home = cluster.home("shop")
        with cluster.other(home).wire("shop", replica_lag=0, audit="read", audit_sync="on") as replica:
            replica.run("SELECT n FROM t")
        self.assertEqual(cluster.run("SELECT object FROM sys.audit_log WHERE event_type = 'read'", "shop"), "public.t")
        seq, digest = cluster.run("SELECT seq, hash FROM sys.verify_audit()", "shop").split("|")

        home.kill()
        cluster.run("GRANT DELETE ON t TO analyst", "shop")
        cluster.run("COMMENT ON DATABASE shop IS 'moved'")
        self.assertEqual(cluster.run(f"SELECT ok FROM sys.verify_audit({seq}, '{digest}')", "shop"), "t")
        self.assertIn("DELETE", cluster.run(f"SELECT statement FROM sys.audit_log WHERE seq > {seq}", "shop"))
        changes = "SELECT DISTINCT command_tag FROM sys.audit_log WHERE object = 'shop' ORDER BY 1"
        wait_until(lambda: cluster.run(changes) == "COMMENT\nCREATE DATABASE", "the events of the meta group")
        created = "SELECT object FROM sys.audit_log WHERE command_tag = 'CREATE DATABASE' ORDER BY seq"
        self.assertEqual(cluster.run(created).split(), ["shop", "super_admin"])

        # The node computes the events that it has missed by itself, and reports its head when it stops.
        home.start()
        with wait_until(lambda: home.wire("shop", replica_lag=0), "a session on the restarted node") as replica:
            self.assertEqual(replica.run(VERIFY), "t|")
        survivor = cluster.other(home)
        survivor.terminate()
        seq, digest = re.search(r'audit log head tenant="?shop"? seq=(\d+) hash="?(\w+)', survivor.output()).groups()
        self.assertEqual(cluster.run(f"SELECT ok FROM sys.verify_audit({seq}, '{digest}')", "shop"), "t")
