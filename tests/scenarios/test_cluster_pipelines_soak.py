"""A pipeline on three nodes: through kills and changes of leader, a table without a key gets each message once."""

import os

from cluster import Cluster, ClusterTest, wait_until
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
