"""librdkafka's mock cluster, which speaks Kafka's protocol on 127.0.0.1, and a producer for it.

The mock stores 5 MiB per partition and then discards the oldest batches. It has no TLS or SASL, reports no aborted
transactions and cannot seek by time: `kafka_broker.py` covers those.
"""

import ctypes
import uuid
from pathlib import Path

import confluent_kafka

POINTER, TEXT, INT = ctypes.c_void_p, ctypes.c_char_p, ctypes.c_int
SIGNATURES = {
    "conf_new": (POINTER, []),
    "conf_set": (INT, [POINTER, TEXT, TEXT, TEXT, ctypes.c_size_t]),
    "new": (POINTER, [INT, POINTER, TEXT, ctypes.c_size_t]),
    "destroy": (None, [POINTER]),
    "handle_mock_cluster": (POINTER, [POINTER]),
    "mock_cluster_bootstraps": (TEXT, [POINTER]),
    "mock_topic_create": (INT, [POINTER, TEXT, INT, INT]),
    "mock_partition_set_leader": (INT, [POINTER, TEXT, INT, INT]),
    "mock_broker_set_down": (INT, [POINTER, INT]),
    "mock_broker_set_up": (INT, [POINTER, INT]),
}


def call(name, *arguments):
    """Calls the librdkafka of confluent-kafka, whose Python classes cannot control the mock."""
    function = getattr(ctypes.CDLL(str(Path(confluent_kafka.cimpl.__file__))), f"rd_kafka_{name}")
    function.restype, function.argtypes = SIGNATURES[name]
    return function(*arguments)


class KafkaCluster:
    """`brokers` is the value for the option of that name. Brokers are numbered from 1."""

    def __init__(self, size=3):
        settings = call("conf_new")
        for name, value in {"test.mock.num.brokers": size, "log_level": 0}.items():
            assert call("conf_set", settings, name.encode(), str(value).encode(), None, 0) == 0
        self.size = size
        self.handle = call("new", 0, settings, None, 0)
        self.mock = call("handle_mock_cluster", self.handle)
        self.brokers = call("mock_cluster_bootstraps", self.mock).decode()
        self.producers = {}

    def create_topic(self, partitions=4, name=None):
        """Returns the name of a new topic."""
        topic = name or f"topic-{uuid.uuid4().hex[:12]}"
        assert call("mock_topic_create", self.mock, topic.encode(), partitions, self.size) == 0
        return topic

    def produce(self, topic, messages, compression="lz4", **fields):
        """Returns when all are stored. A message is a value (bytes, text or None) or a pair of key and value.

        `fields` are `partition` and `timestamp` (milliseconds). Without a partition or key, messages spread evenly.
        """
        if compression not in self.producers:
            settings = {"bootstrap.servers": self.brokers, "compression.type": compression, "log_level": 0}
            tuning = {"enable.idempotence": True, "linger.ms": 50, "sticky.partitioning.linger.ms": 0}
            self.producers[compression] = confluent_kafka.Producer(settings | tuning)
        producer, failures = self.producers[compression], []

        def report(error, _message):
            if error:
                failures.append(error)

        for count, message in enumerate(messages, 1):
            key, value = message if isinstance(message, tuple) else (None, message)
            producer.produce(topic, value, key, on_delivery=report, **fields)
            if count % 50_000 == 0:
                producer.flush(60)
        assert producer.flush(60) == 0 and not failures, failures[:1]

    def move_leader(self, topic, partition, broker):
        assert call("mock_partition_set_leader", self.mock, topic.encode(), partition, broker) == 0

    def stop_broker(self, broker):
        assert call("mock_broker_set_down", self.mock, broker) == 0

    def start_broker(self, broker):
        assert call("mock_broker_set_up", self.mock, broker) == 0

    def read_group_offsets(self, group, topic, partitions):
        """The offsets that a group has committed, by partition; negative if there is none."""
        consumer = confluent_kafka.Consumer({"bootstrap.servers": self.brokers, "group.id": group, "log_level": 0})
        try:
            wanted = [confluent_kafka.TopicPartition(topic, partition) for partition in range(partitions)]
            return [found.offset for found in consumer.committed(wanted, 30)]
        finally:
            consumer.close()

    def close(self):
        self.producers.clear()
        call("destroy", self.handle)
