"""Loads and compactions that other nodes write under a lease: they equal the home's own, and a loss leaves nothing."""

import gzip
import io
import itertools
import json
import re
from collections import Counter

import psycopg
import pyarrow.parquet
from cluster import ServerError, wait_until
from leases import COMPACTED, LEASED, LOADED, RETRIED, LeaseTest

FILES, ROWS = 9, 400
READ = "read_csv('s3://parts/in/*.csv')"
LOAD = f"INSERT INTO t SELECT * FROM {READ}"
TABLE = "CREATE TABLE t (id bigint, price numeric(9,2), day date, note text)"
TOTAL = f"{FILES * ROWS}|{FILES * ROWS}"
COUNT = "SELECT count(*), count(DISTINCT id) FROM t"
# Enough rows for their order not to be kept, which a forced query of fewer does.
FACTS = "CREATE TABLE facts AS SELECT n::bigint, n % 1000 AS k, md5(n::text) AS note FROM generate_series(1, 140000) n"


def format_file(number):
    """Only the last file shows that the day comes first, and that the comma is decimal."""
    day, cents = (25, "5") if number == FILES - 1 else (3, "125")
    rows = (f"{number * ROWS + n};1,{cents};{day:02}/04/2024;secret {n}\n" for n in range(ROWS))
    return ("id;price;day;note\n" + "".join(rows)).encode()


def write_parquet(ids):
    pyarrow.parquet.write_table(pyarrow.table({"id": ids}), file := io.BytesIO(), row_group_size=100)
    return file.getvalue()


class FilesTest(LeaseTest):
    def start_cluster(self, *sizes, **settings):
        cluster = super().start_cluster(*sizes, **settings)
        self.bucket.objects |= {f"in/{number}.csv": format_file(number) for number in range(FILES)}
        return cluster


class Loads(FilesTest):
    def test_files_are_loaded_as_on_one_node(self):
        self.start_cluster(part_grace_period="1s")
        self.db.run(TABLE)
        self.run_shared(LOAD)
        self.assertEqual(self.count_loaded(), [3 * ROWS] * 2)
        self.assertEqual([bool(LEASED.search(path)) for path in self.list_files()], [True] * 3)
        # Merged, the rows have the order of the files.
        self.db.run("OPTIMIZE TABLE t")
        alone = self.connect("off")
        expected = alone.rows(f"SELECT id, price::numeric(9,2), day, note FROM {READ}")
        self.assertEqual((alone.rows("TABLE t"), expected[0]), (expected, ("0", "1.13", "2024-04-03", "secret 0")))

        select = f"SELECT id::text, to_char(day, 'DD Mon'), upper(note) FROM {READ} WHERE id % 7 = 1"
        self.run_shared(f"CREATE TABLE u AS {select}")
        self.assertCountEqual(alone.rows("TABLE u"), alone.rows(select))
        self.db.run(f"INSERT INTO t SELECT * FROM {READ} WHERE id < 0")
        self.db.run("BEGIN")
        self.run_shared(LOAD)
        self.assertEqual(self.db.run("SELECT count(*) FROM t"), str(2 * FILES * ROWS))
        self.db.run("ROLLBACK")
        self.assertEqual(self.db.run(COUNT), TOTAL)
        self.wait_no_orphans()

    def test_other_formats_and_options(self):
        self.start_cluster()
        for number, value in enumerate(["1::int", "2::bigint", "2.5"]):
            self.db.run(f"""COPY (SELECT n, {value} AS v FROM generate_series({number}00, {number}99) n)
                TO 's3://parts/in/{number}.parquet' (FORMAT parquet)""")
            self.bucket.objects[f"in/{number}.json.gz"] = gzip.compress(
                b'{"n": %d, "k%d": [1]}\n' % (number, number) * 9
            )
            self.bucket.objects[f"in/{number}.txt"] = b"%d,n/a\n" % number * 9
        alone = self.connect("off")
        for number, call in enumerate(
            [
                "read_parquet('s3://parts/in/*.parquet')",
                "read_json('s3://parts/in/*.json.gz')",
                "read_csv('s3://parts/in/*.txt', header => false, columns => 'a int, b date')",
                "read_csv(ARRAY['s3://parts/in/2.csv', 's3://parts/in/[08].csv'], skip_footer => 2)",
            ]
        ):
            self.run_shared(f"CREATE TABLE t{number} AS SELECT * FROM {call}")
            self.assertCountEqual(alone.rows(f"TABLE t{number}"), alone.rows(f"SELECT * FROM {call}"), call)

    def test_one_parquet_file_is_divided_by_row_groups(self):
        self.start_cluster()
        self.bucket.objects["in/one.parquet"] = write_parquet(range(1200))
        self.run_shared("CREATE TABLE t AS SELECT * FROM read_parquet('s3://parts/in/one.parquet')")
        self.assertEqual((self.count_loaded(), self.db.run(COUNT)), ([400, 400], "1200|1200"))

    def load_both_ways(self, data, call="read_csv('s3://parts/in/one')"):
        """Checks that all nodes load a file as one does, and returns how often they had to try again."""
        self.bucket.objects["in/one"], home = data, self.cluster.home()
        retries = home.metric(RETRIED)
        self.db.run(f"DROP TABLE IF EXISTS t; CREATE TABLE t AS SELECT * FROM {call}")
        self.assertTrue(Counter(self.db.rows("TABLE t")) == Counter(self.db.rows(f"SELECT * FROM {call}")), data[:100])
        return home.metric(RETRIED) - retries

    def test_one_text_file_is_cut_between_rows(self):
        self.start_cluster()
        note, numbers = "长" * 100, range(11_000)
        for data in [
            ("Report of 2024\n\nid,note\n" + "".join(f'{n},"{note}\nand, ""so""\non"\r\n' for n in numbers)).encode(),
            ("\ufeffid;note\n" + "".join(f"{chr(0xFEFF) * (n % 9 > 0)}x{n};{note}\n" for n in numbers)).encode(),
            (
                "编号,备注\n" + "".join(f"{n},{note}用户已经完成付款，订单正在配送中{note[:40]}\n" for n in numbers)
            ).encode("gbk"),
        ]:
            before = self.count_loaded()
            self.assertEqual(self.load_both_ways(data), 0)
            self.assertGreater(min(new - old for old, new in zip(before, self.count_loaded(), strict=True)), 3000)
        before = self.count_loaded()
        data = "".join(f"{n}{note}\n" for n in numbers).encode()
        self.assertEqual(self.load_both_ways(data, "read_csv('s3://parts/in/one', skip_footer => 2)"), 0)
        self.assertNotEqual(self.count_loaded(), before)
        for indent in (None, 2):
            before = self.count_loaded()
            data = "".join(json.dumps({"id": n, "items": [{"note": note}]}, indent=indent) + "\n" for n in numbers)
            self.assertEqual(self.load_both_ways(data.encode(), "read_json('s3://parts/in/one')"), 0)
            self.assertNotEqual(self.count_loaded(), before)

    def test_a_wrong_cut_costs_a_second_attempt(self):
        self.start_cluster(compute_nodes=1)
        rows = b"1,%s\n" % (b"x" * 300) * 8000
        self.assertEqual(self.load_both_ways(b'id,note\n1,a\n2,"' + rows + b'"\n3,b\n'), 1)
        nested = b'{"id": 1, "items": [\n' + b'{"id": 2, "items": "%s"},\n' % (b"x" * 300) * 8000 + b"{}]}\n"
        self.assertEqual(self.load_both_ways(nested, "read_json('s3://parts/in/one')"), 1)
        footed = "read_csv('s3://parts/in/one', skip_footer => 9)"
        self.assertEqual(self.load_both_ways(b"id,note\n" + b"1,%s\n" % (b"x" * 200_000) * 12, footed), 1)
        texts = (b"x" * 999 + b"\n") * 1100
        self.assertEqual(self.load_both_ways(b"note\n" + texts + b"\n" * 2000 + texts), 1)

        self.bucket.objects["in/one"] = b"id,note\n" + rows + b"n/a,b\n"
        connection, load = self.cluster.home().connect(), "read_csv('s3://parts/in/one', columns => 'id int')"
        connection.run(f"SET distributed_queries = force; CREATE TABLE u AS SELECT * FROM {load}")
        byte, line = map(int, re.search(r'one" after byte (\d+), line (\d+)', "".join(connection.notices)).groups())
        self.assertEqual(self.bucket.objects["in/one"][byte:].split(b"\n")[line - 1], b"n/a,b")
        self.bucket.objects["in/one"] += b"x,c\n"
        with self.assertRaisesRegex(psycopg.DataError, 'one", line 8003'):
            connection.run(f"INSERT INTO u SELECT * FROM {load}")

    def test_a_file_that_is_replaced_meanwhile_is_not_mixed(self):
        self.start_cluster(compute_nodes=1)
        self.bucket.objects["in/one.parquet"] = write_parquet(range(1200))
        sent = self.cluster.home().metric("sightline_fragments_sent_total")
        self.nodes[0].pause()
        self.db.send("CREATE TABLE t AS SELECT * FROM read_parquet('s3://parts/in/one.parquet')")
        wait_until(lambda: self.cluster.home().metric("sightline_fragments_sent_total") > sent, "the request")
        self.bucket.objects["in/one.parquet"] = write_parquet(range(1200, 0, -1))
        self.nodes[0].resume()
        self.db.receive()
        self.assertEqual(self.db.run("SELECT count(DISTINCT id), min(id), max(id) FROM t"), "1200|1|1200")

    def test_warnings_and_errors_name_the_file(self):
        self.start_cluster()
        self.db.run(TABLE)
        self.bucket.objects["in/0.csv"] += b"n/a;1,5;03/04/2024;x\n"
        connection = self.cluster.home().connect()
        connection.run("SET distributed_queries = force")
        connection.run(LOAD)
        self.assertEqual(self.count_loaded()[0] + self.count_loaded()[1], 6 * ROWS + 1)
        self.assertRegex("".join(connection.notices), rf"in/0\.csv\", line {ROWS + 2}")

        self.db.run("TRUNCATE t; ALTER TABLE t ADD CHECK (id <> 7)")
        with self.assertRaisesRegex(ServerError, r"^23514 .*Failing row contains \(7, 1.13, 2024-04-03"):
            self.db.run(LOAD)
        self.db.run("CREATE TABLE keyed (id bigint PRIMARY KEY)")
        with self.assertRaisesRegex(ServerError, r"^23505 .*Key \(id\)=\(0\)"):
            self.db.run(f"INSERT INTO keyed SELECT coalesce(id, 0) FROM {READ}")
        self.db.run("CREATE TABLE scattered (id bigint) PARTITION BY (id)")
        with self.assertRaisesRegex(ServerError, "^54000 .* at most 1000 partitions"):
            self.db.run(f"INSERT INTO scattered SELECT id FROM {READ} WHERE id % 3 = 0")
        self.assertEqual(self.db.run("SELECT (SELECT count(*) FROM t), (SELECT count(*) FROM keyed)"), "0|0")
        wait_until(lambda: len(self.list_files()) == 3, "only the parts that TRUNCATE has removed")

    def test_rows_get_their_defaults_checks_and_partitions(self):
        self.start_cluster()
        self.db.run("""CREATE TYPE size AS ENUM ('s', 'l'); CREATE DOMAIN positive AS bigint CHECK (VALUE >= 0);
            CREATE TABLE t (id positive PRIMARY KEY, twice bigint GENERATED ALWAYS AS (2 * id) STORED, size size,
                since timestamptz DEFAULT now(), pid int DEFAULT pg_backend_pid(),
                token uuid DEFAULT gen_random_uuid(), tags text[] DEFAULT '{a}', day date, old size DEFAULT 's');
            CREATE TABLE tree (id bigint, note text) PARTITION BY RANGE (id);
            CREATE TABLE low PARTITION OF tree FOR VALUES FROM (0) TO (2000);
            CREATE TABLE high (note text, id bigint); ALTER TABLE tree ATTACH PARTITION high DEFAULT""")
        self.run_shared(f"INSERT INTO t (id, size, day) SELECT id, 'l', NULL FROM {READ}")
        sql = """SELECT count(DISTINCT token), count(DISTINCT since),
            bool_and(twice = 2 * id AND pid = pg_backend_pid()), min(size), min(tags), count(day), max(old) FROM t"""
        self.assertEqual(self.db.run(sql), f"{FILES * ROWS}|1|t|l|{{a}}|0|s")
        with self.assertRaisesRegex(ServerError, "^23514 value for domain positive"):
            self.db.run(f"INSERT INTO t (id) SELECT -id FROM {READ}")

        self.run_shared(f"INSERT INTO tree SELECT id, note FROM {READ}")
        self.run_shared(f"INSERT INTO high SELECT note, id + 5000 FROM {READ}")
        counts = "SELECT (SELECT count(*) FROM low), count(*), min(id), min(note) FROM high"
        self.assertEqual(self.db.run(counts), f"2000|{2 * FILES * ROWS - 2000}|2000|secret 0")
        with self.assertRaisesRegex(ServerError, "^23514 .* violates partition constraint"):
            self.db.run(f"INSERT INTO low SELECT id, note FROM {READ}")

    def test_what_needs_the_session_stays_at_the_home(self):
        self.start_cluster()
        self.db.run("""CREATE TABLE numbered (n serial, id bigint); CREATE SEQUENCE s;
            CREATE TABLE drawn (id bigint, n text DEFAULT 'n' || nextval('s'));
            CREATE TABLE allowed AS SELECT 5::bigint AS id;
            CREATE FUNCTION is_allowed(x bigint) RETURNS bool STABLE LANGUAGE sql
                AS 'SELECT x >= 0 OR x IN (TABLE allowed)';
            CREATE TABLE checked (id bigint CHECK (is_allowed(id)));
            CREATE TABLE guarded (id bigint); ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
            CREATE POLICY few ON guarded WITH CHECK (id < 100);
            CREATE ROLE ann IN ROLE pg_read_server_files; GRANT INSERT ON guarded TO ann""")
        for table in ("numbered", "drawn", "checked"):
            self.run_at_home(f"INSERT INTO {table} (id) SELECT id FROM {READ}")
        self.assertEqual(self.db.run("SELECT count(*) FROM numbered WHERE n = id + 1"), str(FILES * ROWS))
        self.assertEqual(self.run_at_home(f"INSERT INTO guarded SELECT id FROM {READ} WHERE id = 9 RETURNING id"), "9")
        self.run_at_home(f"CREATE TABLE lines AS SELECT row_number() OVER () AS n, id FROM {READ}")
        self.assertEqual(self.db.run("SELECT count(*) FROM lines WHERE n = id + 1"), str(FILES * ROWS))
        self.db.run("SET ROLE ann")
        with self.assertRaisesRegex(ServerError, "^42501 new row violates row-level security"):
            self.db.run(f"INSERT INTO guarded SELECT id FROM {READ}")

    def test_rows_of_tables_are_written_where_they_are_computed(self):
        self.start_cluster(3, 1)
        self.nodes += self.cluster.others(self.cluster.home())
        self.db.run(FACTS)
        alone, pairs = self.connect("off"), "SELECT a.n, b.note FROM facts a FULL JOIN facts b ON a.n = b.n + 1"
        for name, select in [
            ("pairs", pairs),
            ("groups", "SELECT k, array_agg(n ORDER BY n) FROM facts GROUP BY k"),
            ("ranks", "SELECT n, rank() OVER (PARTITION BY k ORDER BY note) FROM facts"),
        ]:
            self.run_shared(f"CREATE TABLE {name} AS {select}")
            for one, other in itertools.permutations([f"TABLE {name}", select]):
                self.assertEqual(alone.run(f"SELECT count(*) FROM ({one} EXCEPT ALL {other}) d"), "0", select)
        self.db.run("BEGIN; DELETE FROM facts WHERE k = 0; INSERT INTO facts VALUES (0, 0, 'own'); TRUNCATE pairs")
        self.run_shared(f"INSERT INTO pairs {pairs}")
        self.db.run("COMMIT")
        self.assertEqual(alone.run("SELECT count(*) FROM pairs"), alone.run(f"SELECT count(*) FROM ({pairs}) p"))

    def test_only_large_loads_are_shared_by_default(self):
        self.start_cluster(1, 1)
        db = self.connect("on")
        self.run_at_home(f"{TABLE}; {LOAD}", db)
        for number in range(4):
            self.bucket.objects[f"in/{number}.txt"] = b"a,b\n" + b"%d,%s\n" % (number, b"x" * 90) * 50000
        self.run_shared("CREATE TABLE wide AS SELECT * FROM read_csv('s3://parts/in/*.txt')", db)
        self.assertEqual(
            (self.count_loaded(), db.run("SELECT count(*), sum(a) FROM wide")), ([100000], "200000|300000")
        )
        db.run("CREATE TABLE big AS SELECT n FROM generate_series(1, 1200000) n")
        self.run_shared("CREATE TABLE copied AS SELECT n, -n AS m FROM big", db)
        self.run_shared("CREATE MATERIALIZED VIEW negated AS SELECT -n AS m FROM big", db)
        self.run_shared("DELETE FROM big WHERE n = 1200000; REFRESH MATERIALIZED VIEW negated", db)
        self.assertEqual(db.run("SELECT count(*), min(m) FROM negated"), "1199999|-1199999")
        self.run_at_home("CREATE TABLE few AS SELECT n FROM big WHERE n % 100000 = 1 AND n < 900", db)

    def test_a_session_can_keep_a_refresh_at_the_home(self):
        self.start_cluster()
        self.db.run("ALTER DATABASE sightline SET distributed_queries = force")
        self.run_shared(f"CREATE MATERIALIZED VIEW t AS SELECT * FROM {READ}")
        self.assertEqual(self.db.run(COUNT), TOTAL)
        self.db.run("SET distributed_queries = off")
        self.run_at_home("REFRESH MATERIALIZED VIEW t")
        self.run_shared("REFRESH MATERIALIZED VIEW t", self.connect("on"))

    def test_quotas_count_each_row_once(self):
        cluster = self.start_cluster(compute_nodes=1, usage_interval="200ms")
        tenant = cluster.create_tenant("acme")
        owner = self.connect(tenant=tenant)
        owner.run(f"""{TABLE}; CREATE ROLE ann LOGIN IN ROLE pg_read_server_files, pg_write_all_data;
            CREATE ROLE bob LOGIN IN ROLE pg_read_server_files, pg_write_all_data""")
        usage = "SELECT coalesce(sum(written_bytes), 0) FROM sys.usage WHERE role = '{}'"
        self.connect("off", tenant, user="ann").run(LOAD)
        alone = wait_until(lambda: int(owner.run(usage.format("ann"))), "the usage")
        self.add_doomed_node("lease::loaded")
        bob = self.connect(tenant=tenant, user="bob")
        self.run_shared(LOAD, bob)
        self.assertAlmostEqual(
            wait_until(lambda: int(owner.run(usage.format("bob"))), "the usage"), alone, delta=alone / 10
        )
        cluster.run_once(f"CREATE QUOTA writes FOR '10 years' MAX (written_bytes = {alone // 2}) TO TENANT acme")
        with self.assertRaisesRegex(ServerError, "^53400"):
            bob.run(LOAD)
        self.assertEqual(owner.run("SELECT count(*) FROM t"), str(2 * FILES * ROWS))

    def test_parts_are_encrypted_as_the_home_would(self):
        cluster = self.start_cluster(compute_nodes=0, encryption="true")
        self.nodes = [cluster.add_compute_node(encryption="false")]
        self.wait_listed()
        self.db.run(f"{TABLE} PARTITION BY (day)")
        self.run_shared(LOAD)
        self.run_shared(LOAD)
        self.db.run("OPTIMIZE TABLE t")
        self.assertGreater(self.nodes[0].metric(COMPACTED), 0)
        files = {path: self.bucket.objects[f"data/{path}"] for path in self.list_files()}
        self.assertEqual([path for path, content in files.items() if b"PAR1" in content or "2024-" in path], [])
        old = set(self.db.run("SELECT path FROM sys.parts").split())
        self.db.run("ALTER DATABASE sightline ROTATE KEY")
        wait_until(lambda: not old & set(self.db.run("SELECT path FROM sys.parts").split()), "new keys")
        self.assertEqual(self.db.run(COUNT), f"{2 * FILES * ROWS}|{FILES * ROWS}")


class Faults(FilesTest):
    def test_a_lost_lease_leaves_no_row_twice_and_no_file(self):
        self.start_cluster(compute_nodes=1)
        doomed = self.add_doomed_node("lease::loaded")
        self.db.run(TABLE)
        self.run_shared(LOAD)
        self.assertEqual((self.db.run(COUNT), doomed.process.wait(30) < 0), (TOTAL, True))
        # Long before the sweep, which runs every 15 minutes.
        self.wait_no_orphans()
        self.assertGreater(len([key for key in self.bucket.deleted if LEASED.search(key)]), 0)

    def test_a_holder_that_wakes_up_late_leaves_nothing(self):
        self.start_cluster(part_grace_period="2s")
        self.db.run(TABLE)
        with self.bucket.hold_writes():
            self.db.send(LOAD)
            wait_until(lambda: len(self.bucket.held) == 3, "a part of each node")
            self.nodes[0].pause()
            wait_until(lambda: self.cluster.home().metric(RETRIED), "another attempt")
        self.db.receive()
        self.nodes[0].resume()
        self.wait_no_orphans()
        self.assertEqual(self.db.run(COUNT), TOTAL)

    def test_the_sweep_spares_an_open_lease_and_takes_what_a_closed_one_left(self):
        self.start_cluster(part_grace_period="1s")
        self.db.run(TABLE)
        with self.bucket.hold_writes(after=2):
            self.db.send(LOAD)
            wait_until(lambda: len(self.list_files()) == 2 and self.bucket.held, "two parts")
            spared = self.list_files()
            self.wait_swept(min(spared))
            self.assertEqual(self.list_files(), spared)
        self.db.receive()
        self.assertEqual(self.db.run(COUNT), TOTAL)
        self.bucket.begin_upload(self.wait_swept(min(spared)))
        self.wait_no_orphans()

    def wait_swept(self, like):
        """Adds a part of a lease that is not open, and returns its key when a sweep has deleted it."""
        late = "data/" + re.sub(r"[0-9a-f]{16}(?=-t\d+\.parquet)", "0" * 16, like)
        self.bucket.objects[late] = b"late"
        wait_until(lambda: late not in self.bucket.objects, "a sweep")
        return late

    def test_a_cancel_and_a_failover_leave_nothing(self):
        cluster = self.start_cluster(3, 1, part_grace_period="2s")
        self.db.run(TABLE)
        home = cluster.home()
        for interrupt, failure in [(lambda: self.db.cancel(home.host, home.port), ServerError), (home.kill, OSError)]:
            with self.bucket.hold_writes(after=2):
                self.db.send(LOAD)
                wait_until(lambda: len(self.bucket.held) == 2, "a part of each node")
                interrupt()
                self.assertRaises(failure, self.db.receive)
            self.wait_no_orphans(60)
            self.assertEqual(cluster.run(COUNT), "0|0")

    def test_a_node_without_access_to_the_files_costs_a_retry(self):
        cluster = self.start_cluster(compute_nodes=1)
        stranger = cluster.add_compute_node(s3_files="")
        self.wait_listed()
        self.db.run(TABLE)
        plan = self.db.run(f"EXPLAIN ANALYZE {LOAD}")
        self.assertEqual((self.db.run(COUNT), stranger.metric(LOADED)), (TOTAL, 0))
        self.assertRegex(
            plan, rf"nodes=2, stages=1 \(ran again: node {stranger.id} has declined: .*s3_files is not set"
        )
        written = re.findall(r"node (\d+) \(wrote (\d+) rows, [1-9]\d+ bytes", plan)
        self.assertEqual(written, [(str(self.nodes[0].id), "2000"), ("1", "1600")])
        self.assertIn("StageExec: stage=1, write,", plan)

    def test_a_node_that_may_not_write_fails_nothing(self):
        cluster = self.start_cluster(compute_nodes=0)
        self.bucket.readers.add("reader")
        reader = cluster.add_compute_node(s3_access_key="reader")
        self.wait_listed()
        for sql in (TABLE, LOAD, "OPTIMIZE TABLE t", LOAD, "OPTIMIZE TABLE t"):
            self.db.run(sql)
        self.assertEqual(
            self.db.run(f"{COUNT}; SELECT count(*) FROM sys.parts"), f"{2 * FILES * ROWS}|{FILES * ROWS}\n1"
        )
        self.assertEqual(self.db.run("SELECT worker FROM sys.maintenance WHERE error IS NOT NULL"), str(reader.id))


class Compaction(FilesTest):
    SUMMARY = "SELECT count(*), sum(n), max(note), max(doc ->> 'k') FROM t"
    RUNNING = "SELECT count(*) FROM sys.maintenance WHERE ended_at IS NULL"

    def fill_table(self):
        """Two parts in each of six partitions, too few for the background."""
        self.db.run("CREATE TABLE t (day int, n bigint, note text, doc jsonb) PARTITION BY (day) ORDER BY (n)")
        for start in (0, 1):
            self.db.run(f"""INSERT INTO t SELECT n / 2 % 6, n, md5(n::text), jsonb_build_object('k', n)
                FROM generate_series({start}, 280000, 2) n""")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.parts"), "12")

    def test_all_nodes_merge_parts(self):
        cluster = self.start_cluster(2, 1)
        self.fill_table()
        before = self.db.run("SELECT clock_timestamp()")
        self.db.run("DELETE FROM t WHERE n % 10 = 3; ALTER TABLE t ADD extra int DEFAULT 4")
        expected = self.db.run(self.SUMMARY)
        self.db.run("OPTIMIZE TABLE t")
        workers = self.db.run("SELECT DISTINCT worker FROM sys.maintenance WHERE kind = 'compaction' AND error IS NULL")
        others = [*self.nodes, cluster.other(cluster.home())]
        self.assertEqual(set(workers.split("\n")), {"", *(str(node.id) for node in others)})
        self.assertEqual((self.db.run(self.SUMMARY), self.db.run("SELECT min(extra) FROM t")), (expected, "4"))
        self.assertEqual(self.db.run(f"SELECT count(*) FROM t FOR SYSTEM_TIME AS OF '{before}'"), "280001")

    def test_small_parts_are_merged_in_the_background_on_a_compute_node(self):
        self.start_cluster(compute_nodes=1)
        self.db.run(TABLE)
        self.run_shared(LOAD)
        self.run_shared(LOAD)
        # A flush makes maintenance look for work at once.
        self.db.run("CREATE TABLE other AS SELECT 1")
        self.db.run("OPTIMIZE TABLE other")
        wait_until(lambda: self.db.run("SELECT count(*) FROM sys.parts WHERE table_name = 't'") == "1", "one part")
        self.assertEqual((self.nodes[0].metric(COMPACTED), list((self.nodes[0].data / "tmp/cache").iterdir())), (1, []))
        self.assertEqual(self.db.run(COUNT), f"{2 * FILES * ROWS}|{FILES * ROWS}")

    def test_rows_that_are_deleted_meanwhile_stay_deleted(self):
        self.start_cluster(compute_nodes=1)
        self.fill_table()
        other = self.connect("off")
        with self.bucket.hold_writes():
            self.db.send("OPTIMIZE TABLE t")
            wait_until(lambda: len(self.bucket.held) == 2, "a part of each node")
            other.run("DELETE FROM t WHERE n % 1000 < 12")
            expected = other.run(self.SUMMARY)
        self.db.receive()
        self.assertGreater(self.nodes[0].metric(COMPACTED), 0)
        self.assertEqual(other.run(self.SUMMARY), expected)

    def test_the_work_of_a_lost_node_is_done_again(self):
        self.start_cluster(compute_nodes=0, part_grace_period="1s")
        self.fill_table()
        doomed, expected = self.add_doomed_node("lease::compacted"), self.db.run(self.SUMMARY)
        self.db.run("OPTIMIZE TABLE t")
        self.assertLess(doomed.process.wait(30), 0)
        self.assertEqual(self.db.run(f"{self.SUMMARY}; SELECT count(*) FROM sys.parts"), f"{expected}\n6")
        self.assertEqual(self.db.run("SELECT worker FROM sys.maintenance WHERE error IS NOT NULL"), str(doomed.id))
        self.wait_no_orphans()

    def test_a_node_that_makes_no_progress_loses_its_merge(self):
        self.start_cluster(compute_nodes=0, s3_timeout="2s")
        self.fill_table()
        stuck, expected = self.add_stuck_node(), self.db.run(self.SUMMARY)
        self.db.run("OPTIMIZE TABLE t")
        self.assertEqual(self.db.run(f"{self.SUMMARY}; SELECT count(*) FROM sys.parts"), f"{expected}\n6")
        failed = self.db.run("SELECT error FROM sys.maintenance WHERE error IS NOT NULL")
        self.assertEqual(failed, f"node {stuck.id} has made no progress for 4s")

    def test_a_slow_node_keeps_its_merge(self):
        self.start_cluster(compute_nodes=0, s3_timeout="1s")
        self.db.run("CREATE TABLE t AS SELECT n, md5(n::text) FROM generate_series(1, 140000) n")
        self.db.run("INSERT INTO t TABLE t")
        slow = self.cluster.add_compute_node(maintenance_rate="4MB")
        self.wait_listed()
        self.db.run("OPTIMIZE TABLE t")
        merges = "SELECT worker, error, ended_at - started_at > '4 s' FROM sys.maintenance WHERE kind = 'compaction'"
        self.assertEqual(self.db.run(merges), f"{slow.id}||t")

    def test_a_cancel_stops_the_other_node(self):
        self.start_cluster(compute_nodes=1)
        self.fill_table()
        home = self.cluster.home()
        with self.bucket.hold_writes():
            self.db.send("OPTIMIZE TABLE t")
            wait_until(lambda: len(self.bucket.held) == 2, "a part of each node")
            self.db.cancel(home.host, home.port)
            self.assertRaisesRegex(ServerError, "^57014", self.db.receive)
            wait_until(lambda: self.db.run(f"{self.RUNNING} AND worker IS NOT NULL") == "0", "the end of the lease")
        wait_until(lambda: self.nodes[0].metric("sightline_fragments_running") == 0, "the node to stop")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.maintenance WHERE worker > 0 AND error IS NULL"), "0")
        wait_until(lambda: not any(map(LEASED.search, self.list_files())), "its part to be deleted")
