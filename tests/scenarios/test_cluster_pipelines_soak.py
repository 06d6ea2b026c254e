"""Pipelines on three nodes: through kills and changes of leader, a table without a key gets each message once."""

import os
import tempfile
from pathlib import Path

from cluster import Cluster, ClusterTest, wait_until
from databases import Postgres
from kafka_cluster import KafkaCluster

TENANT = "loaded"
MESSAGES = int(os.environ.get("SIGHTLINE_TEST_MESSAGES", "1000000"))
ROUNDS = 8
# Of so many messages, one cannot be decoded and one violates a constraint.
BAD_ONE_IN = 10_000


def encode_message(number):
    if number % BAD_ONE_IN == 0:
        return f"broken {number}"
    return f'{{"id": {-number if number % BAD_ONE_IN == 1 else number}}}'


class Pipelines(ClusterTest):
    def test_files_cursors_and_expectations_continue_on_the_next_home(self):
        pg, folder = Postgres(), Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(pg.close)
        pg.run("CREATE TABLE remote (id int)")
        cluster = self.enterContext(Cluster(outbound_allow="127.0.0.1", file_root=folder, file_root_shared="true"))
        cluster.run_once(f"""CREATE SECRET pw AS '{pg.password}';
            CREATE SERVER pg FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({pg.format_options("postgres", "pw")});
            CREATE FOREIGN TABLE remote (id int) SERVER pg;
            CREATE SOURCE files (id int) TYPE file FORMAT json WITH (path = '*.json', settle_time = '0 s');
            CREATE TABLE t (id int);
            CREATE EXPECTATION positive ON t CHECK (id > 0) ON VIOLATION DEAD LETTER INTO bad;
            CREATE PIPELINE a ON CHANGE INTO t AS TABLE files;
            CREATE PIPELINE b EVERY '1 second' INTO t WITH (cursor = 'id') AS TABLE remote""")
        totals = """SELECT count(*), count(DISTINCT id), (SELECT count(*) FROM bad), (SELECT count(*) FROM remote),
                           (SELECT sum(rows_loaded) FROM sys.load_history WHERE name = 'b') FROM t"""
        for turn in range(1, 5):
            (folder / "partial").write_text(f'{{"id": {turn}}}\n{{"id": {-turn}}}\n')
            (folder / "partial").rename(folder / f"{turn}.json")
            pg.run(f"INSERT INTO remote VALUES ({100 + turn})")
            home = cluster.home()
            home.kill()
            expected = f"{2 * turn}|{2 * turn}|{turn}|{turn}|{turn}"
            wait_until(lambda expected=expected: cluster.run(totals) == expected, expected)
            home.start()
            cluster.wait_settled()

    def test_each_message_is_loaded_once(self):
        kafka = KafkaCluster()
        self.addCleanup(kafka.close)
        topic = kafka.create_topic(partitions=16)
        cluster = self.enterContext(Cluster(optimised=True, outbound_allow="127.0.0.1"))
        cluster.create_tenant(TENANT)
        cluster.run_once(
            f"""CREATE SOURCE s (id bigint) TYPE kafka FORMAT json
                WITH (brokers = '{kafka.brokers}', topic = '{topic}');
                CREATE TABLE t (id bigint CHECK (id > 0));
                CREATE PIPELINE p ON CHANGE INTO t ON ERROR DEAD LETTER INTO bad WITH (batch_size = 5000) AS TABLE s""",
            TENANT,
        )

        def count_loaded():
            state, reason, count = cluster.run(
                "SELECT state, reason, rows_written + dead_letters FROM sys.pipelines", TENANT
            ).split("|")
            self.assertFalse(state == "paused" and reason, reason)
            return int(count)

        for turn in range(ROUNDS):
            first, end = (MESSAGES * part // ROUNDS for part in (turn, turn + 1))
            # The fault must meet a backlog, however fast the binary is.
            cluster.run("PAUSE PIPELINE p", TENANT)
            kafka.produce(topic, map(encode_message, range(first, end)), compression="zstd")
            home, before = cluster.home(TENANT), count_loaded()
            cluster.run("RESUME PIPELINE p", TENANT)
            wait_until(lambda before=before: count_loaded() > before, "a batch")
            if turn % 4 == 1:
                # A frozen leader wakes up with a batch that its successor has loaded.
                home.pause()
                wait_until(lambda home=home: cluster.home(TENANT) is not home, "another home")
                home.resume()
            elif turn % 4 == 3:
                cluster.run(f"ALTER CLUSTER DRAIN NODE {home.id}")
                wait_until(lambda home=home: cluster.home(TENANT) is not home, "a handover")
                cluster.run(f"ALTER CLUSTER RESUME NODE {home.id}")
            else:
                home.kill()
                cluster.home(TENANT)
                home.start()
            cluster.wait_settled()

        wait_until(lambda: count_loaded() >= MESSAGES, "all messages", 600)
        good = [number for number in range(MESSAGES) if number % BAD_ONE_IN > 1]
        bad = MESSAGES - len(good)
        loaded = cluster.run("SELECT count(*), count(DISTINCT id), sum(id) FROM t", TENANT)
        self.assertEqual(loaded, f"{len(good)}|{len(good)}|{sum(good)}")
        self.assertEqual(cluster.run("SELECT count(*), count(DISTINCT raw) FROM bad", TENANT), f"{bad}|{bad}")
        counters = cluster.run("SELECT rows_written, dead_letters, lag FROM sys.pipelines", TENANT)
        self.assertEqual(counters, f"{len(good)}|{bad}|0")
