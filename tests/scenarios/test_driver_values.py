"""What only a driver can send or see: binary values, concurrent transactions, and the end of a TLS stream."""

import socket
import ssl
import struct
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import psycopg
from harness import ServerTest, wait_for
from psycopg.types.json import Jsonb

ID = "SELECT txid_current()"


def pack_array(lower, *items):
    elements = b"".join(struct.pack("!ii", 4, item) for item in items)
    return struct.pack("!5i", 1, 0, 23, len(items), lower) + elements


class Values(ServerTest):
    def test_a_parameter_keeps_its_declared_type(self):
        for form in "tb":
            row = self.db.raw.execute(f"SELECT jsonb_build_object('x', %{form})", [Jsonb({"a": 1})]).fetchone()
            self.assertEqual(row, ({"x": {"a": 1}},))

    def test_array_bounds_are_refused(self):
        self.db.run("CREATE TABLE t (a int[])")

        def insert(value, form):
            result = self.db.raw.pgconn.exec_params(b"INSERT INTO t VALUES ($1)", [value], [1007], [form])
            return result.error_field(psycopg.pq.DiagnosticField.SQLSTATE)

        shifted = pack_array(0, 7)
        self.assertEqual([insert(b"[0:0]={7}", 0), insert(shifted, 1)], [b"0A000", b"0A000"])
        self.assertEqual([insert(pack_array(1, 7), 1), insert(pack_array(0), 1)], [None, None])
        binary = b"PGCOPY\n\xff\r\n\0" + struct.pack("!iihi", 0, 0, 1, len(shifted)) + shifted + b"\xff\xff"
        for form, data in ("text", b"[2:2]={1}\n"), ("binary", binary):
            with (
                self.assertRaises(psycopg.errors.FeatureNotSupported),
                self.db.raw.cursor().copy(f"COPY t FROM STDIN (FORMAT {form})") as copy,
            ):
                copy.write(data)
        self.assertEqual(self.db.run("SELECT a FROM t ORDER BY a"), "{}\n{7}")

    def test_ctid_in_binary(self):
        self.db.run("CREATE TABLE t AS SELECT 7 AS n")
        with self.db.raw.cursor().copy("COPY (SELECT ctid FROM t) TO STDOUT (FORMAT binary)") as copy:
            ((tid,),) = copy.rows()
        self.assertEqual("({},{})".format(*struct.unpack("!IH", tid)), self.db.run("SELECT ctid FROM t"))
        found = self.db.raw.pgconn.exec_params(b"SELECT n FROM t WHERE ctid = $1", [tid], [27], [1])
        self.assertEqual(found.get_value(0, 0), b"7")

    def test_a_range_of_ctid_without_rows_reads_nothing(self):
        self.db.run("CREATE TABLE t AS SELECT 7 AS n")
        plan = self.db.run("EXPLAIN VERBOSE SELECT n FROM t WHERE ctid BETWEEN '(0,0)'::tid AND '(1000,0)'::tid")
        self.assertIn("Empty", plan)


class Transactions(ServerTest):
    def connect(self):
        return self.enterContext(closing(self.server.connect(self.tenant)))

    def test_each_transaction_has_its_own_id(self):
        self.db.run("CREATE TABLE t (id bigint DEFAULT txid_current(), n int)")

        def draw(db):
            ids = []
            for _ in range(10):
                ids.append(db.raw.execute(ID).fetchone()[0])
                ids.append(db.raw.execute("INSERT INTO t (n) VALUES (%s) RETURNING id", [1]).fetchone()[0])
                db.run("BEGIN; SAVEPOINT s")
                own = db.run("INSERT INTO t DEFAULT VALUES RETURNING id")
                self.assertEqual(db.run("ROLLBACK TO s; SELECT pg_current_xact_id()"), own)
                ids += [int(own), int(db.run(f"COMMIT AND CHAIN; {ID}"))]
                db.run("ROLLBACK")
            self.assertEqual(ids, sorted(ids))
            return ids

        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(len(set().union(*pool.map(draw, [self.connect() for _ in range(4)]))), 160)

    def test_status(self):
        other, assigned = self.connect(), "SELECT txid_current_if_assigned()"
        for end, status in ("ROLLBACK", "aborted"), ("COMMIT", "committed"):
            self.assertEqual(other.run(f"BEGIN; {assigned}"), "")
            own = other.run(f"CREATE TABLE t (n int); {assigned}")
            self.assertEqual(self.db.run(f"SELECT txid_status({own})"), "in progress")
            self.assertRegex(self.db.run("SELECT txid_current_snapshot()"), f"^{own}:")
            other.run(end)
            self.assertEqual(self.db.run(f"SELECT txid_status({own})"), status)
        own = other.run(f"BEGIN; {ID}")
        other.close()
        wait_for(lambda: self.db.run(f"SELECT txid_status({own})") == "aborted")
        self.assertRegex(self.db.error(f"SELECT txid_status({own} + 100)"), "^22023")

    def test_an_exported_snapshot(self):
        exporter, begin = self.connect(), "BEGIN ISOLATION LEVEL REPEATABLE READ"
        self.db.run("CREATE TABLE t AS SELECT 1 AS n; CREATE ROLE other")
        name = exporter.run("BEGIN; INSERT INTO t VALUES (2); SELECT pg_export_snapshot()")
        adopt = f"SET TRANSACTION SNAPSHOT '{name}'"
        self.db.run("UPDATE t SET n = 3")
        self.assertEqual(self.db.run(f"{begin}; {adopt}; TABLE t"), "1")
        self.assertRegex(self.db.error("DELETE FROM t; COMMIT"), "^40001")
        for before, code in ("BEGIN", "0A000"), (f"{begin}; TABLE t", "25001"):
            self.assertRegex(self.connect().error(f"{before}; {adopt}"), f"^{code}")
        stranger = self.connect()
        stranger.run("SET ROLE other")
        for db in stranger, self.enterContext(closing(self.server.connect())):
            self.assertRegex(db.error(f"{begin}; {adopt}"), "^22023")
        exporter.run("COMMIT")
        self.assertRegex(exporter.error(f"{begin}; {adopt}"), "^22023")

    def test_no_id_comes_again_after_a_crash(self):
        last = max(int(self.db.run(ID)) for _ in range(20))
        self.server.restart()
        self.assertGreater(int(self.connect().run(ID)), last)


class Tls(ServerTest):
    @classmethod
    def settings(cls):
        return {"tls": "true"}

    def test_the_stream_ends_with_close_notify(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        login = b"\0\3\0\0user\0sightline\0database\0%s\0\0"
        cancel = struct.pack("!III", 80877102, 1, 2)
        for packet, rest in (cancel, b""), (login % b"missing", b""), (login % b"sightline", b"X\0\0\0\4"):
            with socket.create_connection((self.server.host, self.server.port), timeout=30) as plain:
                plain.sendall(struct.pack("!II", 8, 80877103))
                self.assertEqual(plain.recv(1), b"S")
                with context.wrap_socket(plain, suppress_ragged_eofs=False) as stream:
                    stream.sendall(struct.pack("!I", len(packet) + 4) + packet + rest)
                    while stream.recv(4096):
                        pass
