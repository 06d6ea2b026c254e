"""COPY and pipelines on all nodes: they load what one node would, and a loss costs one piece."""

import gzip
import json
import random

import psycopg
from cluster import ServerError, wait_until
from kafka_cluster import KafkaCluster
from leases import LOADED, RETRIED, LeaseTest

PATH = "s3://parts/in/data"
COUNT = "SELECT count(*), count(DISTINCT id) FROM t"


def format_rows(ids):
    return "".join(f"{n},note {n}\n" for n in ids).encode()


class Copy(LeaseTest):
    COPY = f"COPY t (id, note) FROM '{PATH}' (FORMAT csv)"

    def start_cluster(self, *sizes, **settings):
        cluster = super().start_cluster(*sizes, **settings)
        self.bucket.objects["in/data"] = format_rows(range(1000, 4000))
        self.db.run("CREATE TABLE t (id bigint CHECK (id <> 13), note text, tag int DEFAULT 7)")
        return cluster

    def copy(self, data, options, mode):
        """Returns the rows in their stored order, the rejects and the notices, or else the error."""
        self.bucket.objects["in/data"] = data
        connection = self.cluster.home().connect()
        connection.run(f"SET distributed_queries = {mode}; TRUNCATE t; DROP TABLE IF EXISTS bad")
        try:
            connection.run(f"COPY t (id, note) FROM '{PATH}' ({options})")
        except psycopg.Error as error:
            return f"{error.sqlstate} {error}"
        notices = list(connection.notices)
        connection.run("OPTIMIZE TABLE t")
        rejects = self.db.rows("TABLE bad ORDER BY 1") if "REJECT_TABLE" in options else []
        return self.db.rows("TABLE t"), rejects, notices

    def compare(self, data, options="FORMAT csv"):
        shared = self.copy(data, options, "force")
        self.assertEqual(shared, self.copy(data, options, "off"), (options, data[:200]))
        return shared

    def test_a_file_is_loaded_as_on_one_node(self):
        self.start_cluster(part_grace_period="1s")
        self.run_shared(self.COPY)
        self.assertEqual((self.count_loaded(), self.db.run(COUNT)), ([1000, 1000], "3000|3000"))
        before = self.count_loaded()
        # Most newlines are within quotes.
        rows = "".join(f'{n},"one\ntwo, ""2""\n\nthree"\r\n' for n in range(100, 400))
        self.assertEqual(len(self.compare(f"id,note\r\n{rows}".encode(), "FORMAT csv, HEADER match")[0]), 300)
        self.assertEqual(self.count_loaded(), [rows + 100 for rows in before], "the guesses were right")
        wrong = self.compare(format_rows([*range(100, 900), 13, *range(100, 200), 13]))
        self.assertRegex(wrong, "^23514 (.|\n)*line 801")
        self.wait_no_orphans()

    def test_lines_that_mislead_a_guess(self):
        self.start_cluster()
        rows, more = format_rows(range(100, 400)), format_rows(range(400, 700))
        for data, options, count in [
            (b'1,"' + rows + b'"\n2,b\n', "FORMAT csv", 2),
            (b'1,"' + rows + b'"\n' + more, "FORMAT csv", 301),
            (rows + b"\\.\n" + more * 2 + b"x", "FORMAT csv", 300),
            (rows.replace(b"\n", b"\r"), "FORMAT csv", 300),
            (rows.removesuffix(b"\n"), "FORMAT csv", 300),
            (b"1," + b"x" * 3_000_000 + b"\n2,b\n", "FORMAT csv", 2),
            (b"h" * 9000 + b"\n" + rows, "FORMAT csv, HEADER", 300),
            (b"1,a\\\n" + b"3\\,c\\\n" * 500 + b"d\n" + rows, "FORMAT text, DELIMITER ','", 301),
            (rows.replace(b"note", "备注".encode("gbk")), "FORMAT csv, ENCODING 'GBK'", 300),
            (b"1,a\n", "FORMAT csv", 1),
        ]:
            self.assertEqual(len(self.compare(data, options)[0]), count, data[:50])
        for data, error in [
            (rows + more.replace(b"\n", b"\r\n") + b"1,a\r\n" * 300, "unquoted carriage return"),
            (rows + more + b'1,"open\n' + rows, "unterminated CSV quoted field"),
            (rows + more + b"1,\xff\n", "invalid byte sequence"),
            (gzip.compress(rows), "The file is packed"),
        ]:
            self.assertIn(error, self.compare(data))

    def test_random_files_with_wrong_rows(self):
        self.start_cluster()
        chance = random.Random(7)
        values = ["a", '"b\n"', '"\n5,c\n6,d\n"', '"e"",\n"', "", "f,g", '"""\n"']
        for turn in range(30):
            # Which of two kinds of errors comes first depends on where batches end.
            wrong = [13, "x"] if turn % 3 else ["x"]
            ids = [chance.choice([n, n, n, n, *wrong]) for n in range(20, chance.randrange(23, 80))]
            data = "".join(f"{n},{chance.choice(values)}\n" for n in ids).encode()
            options = ["", ", ON_ERROR ignore", ", ON_ERROR ignore, REJECT_TABLE 'bad'"][turn % 3]
            self.compare(data, f"FORMAT csv{options}")
        self.assertGreater(min(self.count_loaded()), 0)

    def test_more_rejects_than_a_node_can_report(self):
        self.start_cluster(compute_nodes=1)
        self.bucket.objects["in/data"] = (b"1,a\nx," + b"y" * 100_000 + b"\n") * 200
        self.db.run(f"COPY t (id, note) FROM '{PATH}' (FORMAT csv, ON_ERROR ignore, REJECT_TABLE 'bad')")
        self.assertEqual(self.db.run(f"{COUNT}; SELECT count(*), max(line_number) FROM bad"), "200|1\n200|400")

    def test_keys_transactions_and_what_stays_at_the_home(self):
        self.start_cluster(part_grace_period="1s")
        self.db.run("BEGIN; CREATE TABLE keyed (id bigint PRIMARY KEY, note text)")
        self.run_shared(f"COPY keyed FROM '{PATH}' CSV")
        with self.assertRaisesRegex(ServerError, "^23505"):
            self.db.run(f"COPY keyed FROM '{PATH}' CSV")
        self.db.run("ROLLBACK; CREATE TABLE numbered (n serial, id bigint, note text)")
        self.run_at_home(f"COPY numbered (id, note) FROM '{PATH}' CSV")
        self.run_at_home(f"{self.COPY} WHERE id < 1010")
        self.run_at_home(self.COPY, self.connect("on"))
        self.assertEqual(self.db.run(COUNT), "3010|3000")
        self.bucket.objects["in/data"] = (b"1," + b"x" * 997 + b"\n") * 18_000
        self.run_at_home(self.COPY, self.connect("off"))
        self.connect("on").run(self.COPY)
        self.assertCountEqual(self.count_loaded(), [2000, 11_000])
        self.wait_no_orphans()

    def test_a_lost_node_costs_only_its_range(self):
        self.start_cluster(compute_nodes=1)
        doomed = self.add_doomed_node("lease::loaded")
        self.db.run(self.COPY)
        self.assertEqual((self.db.run(COUNT), doomed.process.wait(30) < 0), ("3000|3000", True))
        self.wait_no_orphans()
        self.assertEqual(len([key for key in self.bucket.written if key.endswith(".parquet")]), 4)

    def test_nodes_that_hang_or_lack_access_fail_nothing(self):
        cluster = self.start_cluster(compute_nodes=0, s3_timeout="2s")
        cluster.add_compute_node(s3_files="")
        self.add_stuck_node()
        self.db.run(self.COPY)
        self.assertEqual((self.db.run(COUNT), cluster.home().metric(RETRIED)), ("3000|3000", 2))

    def test_a_cancel_and_a_replaced_file_leave_no_mixture(self):
        cluster = self.start_cluster(compute_nodes=1, part_grace_period="1s")
        home = cluster.home()
        with self.bucket.hold_writes(after=1):
            self.db.send(self.COPY)
            wait_until(lambda: self.bucket.held and self.list_files(), "a part of each node")
            self.db.cancel(home.host, home.port)
            self.assertRaisesRegex(ServerError, "^57014", self.db.receive)
        self.wait_no_orphans()
        sent = home.metric("sightline_fragments_sent_total")
        self.nodes[0].pause()
        self.db.send(self.COPY)
        wait_until(lambda: home.metric("sightline_fragments_sent_total") > sent, "the request")
        self.bucket.objects["in/data"] = format_rows(range(5000, 8000))
        self.nodes[0].resume()
        self.assertRaisesRegex(ServerError, "^58030 .* was changed", self.db.receive)
        self.assertEqual(self.db.run(COUNT), "0|0")


class Pipelines(LeaseTest):
    """The home loads the first batch itself, which is one read of 8,192 rows."""

    FILES, ROWS = 12, 3000
    TOTAL = FILES * ROWS
    STATE = "SELECT state, rows_written, dead_letters FROM sys.pipelines"

    def start_cluster(self, *sizes, **settings):
        cluster = super().start_cluster(*sizes, outbound_allow="127.0.0.1", **settings)
        for number in range(self.FILES):
            self.put_file(number, range(number * self.ROWS, (number + 1) * self.ROWS))
        self.db.run("ALTER DATABASE sightline SET distributed_queries = force")
        self.db.run("""CREATE TABLE t (id bigint CHECK (id <> -1), note text);
            CREATE SOURCE s (id bigint, note text) TYPE file FORMAT csv
                WITH (path = 's3://parts/in/*.csv', poll_interval = '100 ms')""")
        return cluster

    def put_file(self, number, ids):
        self.bucket.objects[f"in/{number:02}.csv"] = b"id,note\n" + format_rows(ids)

    def create(self, query="TABLE s", clauses="", trigger="ON CHANGE", options=""):
        self.db.run(
            f"CREATE OR REPLACE PIPELINE p {trigger} INTO t {clauses} WITH (batch_size = 1{options}) AS {query}"
        )

    def wait_state(self, expected):
        def has_state():
            state, reason = self.cluster.run(self.STATE), self.cluster.run("SELECT reason FROM sys.pipelines")
            self.assertFalse(state.startswith("paused"), reason)
            return state == expected

        wait_until(has_state, expected, 60)

    def execute(self):
        self.db.run("EXECUTE PIPELINE p")
        self.wait_run()

    def wait_run(self):
        status = self.db.run("SELECT wait_run(max(run_id)) FROM sys.job_runs WHERE name = 'p'")
        self.assertEqual(status, "succeeded", self.db.run("TABLE sys.job_runs"))

    def test_a_backlog_of_files_is_loaded_once_by_all_nodes(self):
        cluster = self.start_cluster(part_grace_period="1s")
        self.bucket.objects["in/05.csv"] += b"x,a\n-1,b\n-2,c\n"
        self.bucket.objects["in/07.csv"] = gzip.compress(self.bucket.objects["in/07.csv"])
        self.bucket.objects["in/99.csv"] = b"\x1f\x8b damaged"
        query = "SELECT id, upper(note) || 1 / (id + 2) || _file || _line AS note FROM s WHERE id <> 20000"
        self.create(query, "ON ERROR DEAD LETTER INTO bad")
        self.wait_state(f"running|{self.TOTAL - 1}|4")
        self.assertGreater(min(self.count_loaded()), 0)
        self.assertEqual(self.db.run(COUNT), f"{self.TOTAL - 1}|{self.TOTAL - 1}")
        self.assertEqual(self.db.run("SELECT note FROM t WHERE id = 8999"), "NOTE 89990s3://parts/in/02.csv3001")
        letters = self.db.rows("SELECT code, line, position FROM bad ORDER BY 3")
        self.assertEqual(
            [(code, line, position.removeprefix('file "s3://parts/in/')) for code, line, position in letters],
            [
                ("22P02", "x,a", '05.csv", line 3002'),
                ("23514", "-1,b", '05.csv", line 3003'),
                ("22012", "-2,c", '05.csv", line 3004'),
                ("22P04", "", '99.csv", from line 1 to the end'),
            ],
        )
        # The stored position has all files, and lets a corrected one replace the damaged one.
        cluster.home().kill()
        self.put_file(99, [-5])
        cluster.nodes[0].start()
        self.wait_state(f"running|{self.TOTAL}|4")
        self.wait_no_orphans()

    def test_a_bad_row_pauses_the_pipeline_after_the_rows_before_it(self):
        self.start_cluster()
        self.bucket.objects["in/10.csv"] += b"-1,b\n"
        self.create()
        wait_until(lambda: self.db.run(self.STATE).startswith("paused"), "the pause")
        self.assertRegex(self.db.run("SELECT reason FROM sys.pipelines"), r"^23514.*10\.csv\", line 3002")
        self.assertEqual(self.db.run("SELECT count(*) = max(id) + 1, count(*) > 20000 FROM t"), "t|t")
        self.db.run("ALTER TABLE t DROP CONSTRAINT t_id_check; RESUME PIPELINE p")
        self.wait_state(f"running|{self.TOTAL + 1}|0")
        self.assertEqual(self.db.run(COUNT), f"{self.TOTAL + 1}|{self.TOTAL + 1}")

    def test_the_home_checks_keys(self):
        self.start_cluster(part_grace_period="1s")
        self.db.run("ALTER TABLE t ADD PRIMARY KEY (id)")
        self.create(clauses="ON ERROR DEAD LETTER INTO bad", trigger="EVERY '1 day'")
        self.execute()
        self.assertGreater(min(self.count_loaded()), 0)
        for number in range(20, 30):
            self.put_file(number, [*range(number * self.ROWS, (number + 1) * self.ROWS), *[5] * (number == 27)])
        self.execute()
        total = self.TOTAL + 10 * self.ROWS
        self.assertEqual(self.db.run(f"{COUNT}; SELECT code FROM bad"), f"{total}|{total}\n23505")
        self.wait_no_orphans()

    def test_a_replacement_is_one_commit(self):
        self.start_cluster()
        self.db.run("INSERT INTO t VALUES (-7)")
        self.create(trigger="EVERY '1 day'", options=", mode = 'replace'")
        with self.bucket.hold_writes():
            self.db.run("EXECUTE PIPELINE p")
            wait_until(lambda: len(self.bucket.held) == 3, "a part of each node")
            self.assertEqual(self.db.run(COUNT), "1|1")
        wait_until(lambda: self.db.run(COUNT) == f"{self.TOTAL}|{self.TOTAL}", "the new rows")

    def test_what_needs_other_rows_stays_at_the_home(self):
        self.start_cluster(compute_nodes=1)
        self.db.run("""ALTER TABLE t ADD PRIMARY KEY (id); CREATE TABLE names AS SELECT 0 AS k, 'even' AS name;
            CREATE FUNCTION name_of(n bigint) RETURNS text STABLE LANGUAGE sql
                AS 'SELECT name FROM names WHERE k = n % 2'; CREATE SEQUENCE numbers""")
        for query, clauses, count in [
            ("SELECT id, name AS note FROM s JOIN names ON k = id % 2", "", self.TOTAL // 2),
            ("SELECT id, note FROM s WHERE id % 2 IN (SELECT k FROM names)", "", self.TOTAL // 2),
            ("SELECT id, name_of(id) AS note FROM s WHERE id % 1000 = 0", "", self.TOTAL // 1000),
            ("SELECT nextval('numbers') AS id, note FROM s", "", self.TOTAL),
            ("TABLE s", "ON CONFLICT DO UPDATE", self.TOTAL),
        ]:
            self.db.run("DROP PIPELINE IF EXISTS p; TRUNCATE t")
            self.create(query, clauses, "EVERY '1 day'")
            self.execute()
            self.assertEqual((self.db.run("SELECT count(note) FROM t"), self.count_loaded()), (str(count), [0]), query)

    def test_one_large_file_is_committed_batch_by_batch(self):
        self.start_cluster(compute_nodes=1)
        self.bucket.objects = {key: data for key, data in self.bucket.objects.items() if not key.startswith("in/")}
        self.put_file(0, range(60_000))
        self.put_file(1, [60_000])
        self.create(trigger="EVERY '1 day'")
        self.execute()
        self.assertEqual((self.db.run(COUNT), self.count_loaded()), ("60001|60001", [0]))
        self.assertEqual(self.db.run("SELECT batches FROM sys.pipelines"), "8")

    def test_an_erased_person_stays_out(self):
        self.start_cluster(compute_nodes=1, part_grace_period="1s")
        self.db.run("ALTER TABLE t ADD PRIMARY KEY (id); CREATE ENTITY person ON t KEY (id)")
        self.create(trigger="EVERY '1 day'")
        with self.bucket.hold_writes():
            self.db.run("EXECUTE PIPELINE p")
            wait_until(lambda: len(self.bucket.held) == 2, "a part of each node")
            self.db.run("INSERT INTO t VALUES (30000)")
            self.db.run("ERASE person KEY (30000)")
        # An erasure ends the run.
        self.wait_run()
        loaded = self.count_loaded()
        self.execute()
        self.assertEqual(self.count_loaded(), loaded)
        self.assertEqual(
            self.db.run("SELECT count(*), count(*) FILTER (WHERE id = 30000) FROM t"), f"{self.TOTAL - 1}|0"
        )

    def test_a_lost_node_and_a_failover_leave_each_row_once(self):
        cluster = self.start_cluster(3, 0, part_grace_period="2s")
        doomed = self.add_doomed_node("lease::loaded")
        with self.bucket.hold_writes(after=4):
            self.create()
            wait_until(lambda: self.bucket.held, "the piece of the lost node, again")
            self.assertLess(doomed.process.wait(30), 0)
            cluster.home().kill()
        self.wait_state(f"running|{self.TOTAL}|0")
        self.assertEqual(cluster.run(COUNT), f"{self.TOTAL}|{self.TOTAL}")
        self.wait_no_orphans(60)

    def test_a_statement_timeout_only_shortens_a_batch(self):
        self.start_cluster(compute_nodes=0, s3_timeout="10min")
        self.add_stuck_node()
        self.db.run("ALTER DATABASE sightline SET statement_timeout = '8s'")
        self.create(trigger="EVERY '1 day'")
        self.execute()
        self.assertEqual(self.db.run(COUNT), f"{self.TOTAL}|{self.TOTAL}")

    def test_a_backlog_of_a_topic_is_loaded_once_by_all_nodes(self):
        kafka = KafkaCluster()
        self.addCleanup(kafka.close)
        topic, cluster = kafka.create_topic(partitions=2), self.start_cluster()
        walled = cluster.add_compute_node(outbound_allow="")
        self.wait_listed()
        messages = [json.dumps({"id": n}) for n in range(self.TOTAL)]
        kafka.produce(topic, [*messages, "{", '{"id": -1}'], compression="zstd")
        self.db.run(f"""DROP SOURCE s; CREATE SOURCE s (id bigint) TYPE kafka FORMAT json
            WITH (brokers = '{kafka.brokers}', topic = '{topic}', group_id = 'monitor')""")
        self.create("SELECT id, _partition || '/' || _offset AS note FROM s", "ON ERROR DEAD LETTER INTO bad")
        self.wait_state(f"running|{self.TOTAL}|2")
        self.assertEqual((min(self.count_loaded()) > 0, walled.metric(LOADED)), (True, 0))
        wait_until(lambda: sum(kafka.read_group_offsets("monitor", topic, 2)) == self.TOTAL + 2, "the offsets")
        kafka.produce(topic, ['{"id": -2}'])
        self.wait_state(f"running|{self.TOTAL + 1}|2")
        self.db.run("PAUSE PIPELINE p; RESUME PIPELINE p")
        kafka.produce(topic, ['{"id": -3}'])
        self.wait_state(f"running|{self.TOTAL + 2}|2")
        distinct = "SELECT count(DISTINCT id), count(DISTINCT note) FROM t"
        self.assertEqual(self.db.run(distinct), f"{self.TOTAL + 2}|{self.TOTAL + 2}")

    def test_all_partitions_advance_in_a_backlog_of_many_batches(self):
        kafka = KafkaCluster(size=1)
        self.addCleanup(kafka.close)
        topic, _ = kafka.create_topic(partitions=3), self.start_cluster(compute_nodes=1)
        for partition in range(3):
            # The first messages make the others look large, so that a batch takes only some hundreds.
            notes = ["x" * 900_000] * 24 + [""] * 1000
            messages = (json.dumps({"id": 3 * n + partition, "note": note}) for n, note in enumerate(notes))
            kafka.produce(topic, messages, compression="zstd", partition=partition)
        self.db.run(f"""DROP SOURCE s; ALTER TABLE t ADD batch timestamptz DEFAULT now();
            CREATE SOURCE s (id bigint) TYPE kafka FORMAT json WITH (brokers = '{kafka.brokers}', topic = '{topic}')""")
        self.create(trigger="EVERY '1 day'")
        self.execute()
        self.assertEqual((self.db.run(COUNT), self.count_loaded()[0] > 1000), ("3072|3072", True))
        partitions = self.db.run("SELECT count(DISTINCT id % 3) FROM t GROUP BY batch HAVING count(*) > 100").split()
        self.assertEqual((len(partitions) > 2, set(partitions)), (True, {"3"}))
