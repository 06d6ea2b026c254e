"""A scripted Kafka broker with one topic, for what librdkafka's mock lacks: TLS, SASL, transactions, seeking by time,
retention, elections, new partitions, damaged data and lost acknowledgements. It offers old versions of the requests,
and the mock new ones.
"""

import base64
import hashlib
import hmac
import io
import os
import socket
import socketserver
import struct
import threading
from collections import namedtuple

FETCH, LIST_OFFSETS, METADATA, SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 1, 2, 3, 17, 18, 36
VERSIONS = {FETCH: 4, LIST_OFFSETS: 2, METADATA: 4, SASL_HANDSHAKE: 1, API_VERSIONS: 0, SASL_AUTHENTICATE: 0}
PRODUCE, INIT_PRODUCER_ID = 0, 22
VERSIONS |= {PRODUCE: 3, INIT_PRODUCER_ID: 0}
OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC, TOPIC_DENIED, UNSUPPORTED_MECHANISM, LOGIN_FAILED = 1, 3, 29, 33, 58
LEADER_NOT_AVAILABLE, NOT_LEADER, UNSUPPORTED_VERSION = 5, 6, 35
MESSAGE_TOO_LARGE, NOT_ENOUGH_REPLICAS, CLUSTER_DENIED, OUT_OF_ORDER_SEQUENCE = 10, 19, 31, 45
TRANSACTIONAL, CONTROL = 0x10, 0x20

Batch = namedtuple("Batch", "base end time data")


def compute_crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 * (crc & 1))
    return crc ^ 0xFFFFFFFF


def encode_varint(number):
    number, output = (number << 1) ^ (number >> 63), bytearray()
    while number > 0x7F:
        output.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes([*output, number])


def encode_field(data):
    return encode_varint(-1) if data is None else encode_varint(len(data)) + data


def encode_string(text):
    return struct.pack("!h", len(text)) + text.encode()


def encode_bytes(data):
    return struct.pack("!i", len(data)) + data


def encode_array(items):
    return struct.pack("!i", len(items)) + b"".join(items)


class Input(io.BytesIO):
    def unpack(self, layout):
        return struct.unpack(layout, self.read(struct.calcsize(layout)))

    def read_string(self):
        return self.read(max(self.unpack("!h")[0], 0)).decode()

    def read_partitions(self, layout):
        """The fields of each partition of the only topic."""
        self.unpack("!i")
        self.read_string()
        return [self.unpack(layout) for _ in range(self.unpack("!i")[0])]


class Partition:
    """Retention is simulated by raising `start`, and compaction of the last batches by raising `compacted_end`."""

    def __init__(self):
        self.batches, self.start, self.compacted_end, self.has_leader = [], 0, 0, True
        # Of the leader that writes new batches.
        self.epoch = 0
        # By producer, the first offset of its open transaction.
        self.open = {}
        # The producer, the first offset, and the offset of the marker.
        self.aborted = []
        # By producer, the sequence numbers of its last batch.
        self.sequences = {}

    @property
    def end(self):
        return max(self.batches[-1].end if self.batches else 0, self.compacted_end)

    @property
    def stable_end(self):
        return min([self.end, *self.open.values()])

    def append(self, values, time=0, producer=-1, attributes=0, key=None, compress=bytes):
        """Adds one batch. A value of `...` is a record that compaction has removed."""
        base, records = self.end, []
        for delta, value in enumerate(values):
            if value is not ...:
                fields = encode_field(key) + encode_field(value.encode() if isinstance(value, str) else value)
                records.append(encode_field(b"\0\0" + encode_varint(delta) + fields + b"\0"))
        if producer >= 0:
            attributes |= TRANSACTIONAL
            self.open.setdefault(producer, base)
        body = struct.pack("!hiqqqhii", attributes, len(values) - 1, time, time, producer, 0, 0, len(records))
        body += compress(b"".join(records))
        data = struct.pack("!q", base) + encode_bytes(struct.pack("!ibI", self.epoch, 2, compute_crc32c(body)) + body)
        self.batches.append(Batch(base, base + len(values), time, data))

    def store(self, data):
        """Adds a producer's batch, unless it repeats the last one. Returns the error code."""
        checksum, *_, time, producer, _, first, count = struct.unpack_from("!Ihiqqqhii", data, 17)
        assert checksum == compute_crc32c(data[21:])
        if producer >= 0:
            last, numbers = self.sequences.get(producer, range(0)), range(first, first + count)
            if numbers == last:
                return 0
            if first != last.stop:
                return OUT_OF_ORDER_SEQUENCE
            self.sequences[producer] = numbers
        self.batches.append(Batch(self.end, self.end + count, time, struct.pack("!q", self.end) + data[8:]))
        return 0

    def end_transaction(self, producer, commits):
        if not commits:
            self.aborted.append((producer, self.open[producer], self.end))
        self.append([bytes(6)], producer=producer, attributes=CONTROL, key=struct.pack("!hh", 0, commits))
        del self.open[producer]

    def find_offset(self, time):
        if time < 0:
            return self.start if time == -2 else self.stable_end
        return next((batch.base for batch in self.batches if batch.time >= time), -1)

    def fetch(self, offset):
        """Returns the response after the partition's number, and whether it is worth sending at once."""
        stable_end = self.stable_end
        code = 0 if self.start <= offset <= self.end else OFFSET_OUT_OF_RANGE
        code = code if self.has_leader else NOT_LEADER
        data = b"".join(batch.data for batch in self.batches if not code and offset < batch.end <= stable_end)
        aborted = [struct.pack("!qq", producer, first) for producer, first, last in self.aborted if last >= offset]
        return struct.pack("!hqq", code, self.end, stable_end) + encode_array(aborted) + encode_bytes(
            data
        ), code or data


class ScriptedBroker:
    """`tls` is an SSLContext, and `login` a mechanism, a user and a password. Attributes may change at any time."""

    def __init__(self, tls=None, login=None):
        self.topic, self.partitions, self.topic_error = "events", [Partition()], 0
        self.login = login
        # So many of the next requests for metadata find no topic, as just after a start.
        self.topic_misses = 0
        # Whether it ends SCRAM with a wrong signature, as a broker that does not know the password would.
        self.signs_wrongly = False
        # For each of the next batches an error code, or None to store it and close the connection without a response.
        self.produce_faults = []
        self.producer_id_error, self.producers = 0, 0
        self.closed = threading.Event()
        broker = self

        class Handler(socketserver.BaseRequestHandler):
            def handle(self):
                self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                with tls.wrap_socket(self.request, server_side=True) if tls else self.request as connection:
                    broker.serve(connection)

        self.server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads, self.server.handle_error = True, lambda *_: None
        self.advertised = self.server.server_address
        self.brokers = "{}:{}".format(*self.advertised)
        threading.Thread(target=self.server.serve_forever, args=[0.02], daemon=True).start()

    def close(self):
        self.closed.set()
        self.server.shutdown()
        self.server.server_close()

    def serve(self, connection):
        handlers = {METADATA: self.describe_topic, LIST_OFFSETS: self.list_offsets, FETCH: self.fetch}
        handlers[INIT_PRODUCER_ID] = self.grant_producer_id
        login = Login(self)
        with connection.makefile("rb") as stream:
            # A TLS handshake looks like a huge request, which ends the connection.
            while 0 < (size := int.from_bytes(stream.read(4))) < 1 << 20 and not self.closed.is_set():
                request = Input(stream.read(size))
                key, version, correlation = request.unpack("!hhi")
                request.read_string()
                if key == API_VERSIONS:
                    ranges = [struct.pack("!hhh", each, 0, newest) for each, newest in VERSIONS.items()]
                    response = struct.pack("!h", UNSUPPORTED_VERSION if version else 0) + encode_array(ranges)
                elif key == SASL_HANDSHAKE:
                    response = login.choose_mechanism(request)
                elif key == SASL_AUTHENTICATE:
                    response = login.authenticate(request)
                elif self.login and not login.is_complete:
                    return
                elif key == PRODUCE:
                    response = self.produce(request) + bytes(4)
                else:
                    # The time for which the client is throttled.
                    response = bytes(4) + handlers[key](request)
                connection.sendall(encode_bytes(struct.pack("!i", correlation) + response))

    def describe_topic(self, request):
        topic = request.read_string() if request.unpack("!i")[0] > 0 else self.topic
        code = self.topic_error if topic == self.topic else UNKNOWN_TOPIC
        if self.topic_misses:
            code, self.topic_misses = UNKNOWN_TOPIC, self.topic_misses - 1
        (host, port), one, null = self.advertised, struct.pack("!i", 1), struct.pack("!h", -1)
        brokers = encode_array([one + encode_string(host) + struct.pack("!i", port) + null])
        states = [(0, 1) if each.has_leader else (LEADER_NOT_AVAILABLE, -1) for each in self.partitions if not code]
        partitions = [
            struct.pack("!hii", error, number, leader) + encode_array([one]) * 2
            for number, (error, leader) in enumerate(states)
        ]
        described = struct.pack("!h", code) + encode_string(topic) + b"\0" + encode_array(partitions)
        return brokers + null + one + encode_array([described])

    def grant_producer_id(self, _request):
        self.producers += 1
        return struct.pack("!hqh", self.producer_id_error, self.producers, 0)

    def produce(self, request):
        transactional_id, acks, _timeout, _topics = request.unpack("!hhii")
        assert (transactional_id, acks, request.read_string()) == (-1, -1, self.topic)
        outcomes = []
        for _ in range(request.unpack("!i")[0]):
            number, size = request.unpack("!ii")
            data, fault = request.read(size), self.produce_faults.pop(0) if self.produce_faults else 0
            outcomes.append(struct.pack("!ihqq", number, fault or self.partitions[number].store(data), 0, -1))
            if fault is None:
                raise ConnectionAbortedError
        return encode_array([encode_string(self.topic) + encode_array(outcomes)])

    def list_offsets(self, request):
        _replica, isolation = request.unpack("!ib")
        assert isolation == 1
        wanted = request.read_partitions("!iq")
        found = [struct.pack("!ihqq", n, 0, -1, self.partitions[n].find_offset(time)) for n, time in wanted]
        return encode_array([encode_string(self.topic) + encode_array(found)])

    def fetch(self, request):
        *_, isolation = request.unpack("!iiiib")
        assert isolation == 1
        fetched = {n: self.partitions[n].fetch(offset) for n, offset, _ in request.read_partitions("!iqi")}
        if not any(is_ready for _, is_ready in fetched.values()):
            self.closed.wait(0.05)
        found = [struct.pack("!i", number) + response for number, (response, _) in fetched.items()]
        return encode_array([encode_string(self.topic) + encode_array(found)])


class Login:
    """The server's side of PLAIN (RFC 4616) and SCRAM (RFC 5802) on one connection."""

    def __init__(self, broker):
        self.broker, self.is_complete, self.transcript = broker, False, None
        self.mechanism, self.user, self.password = broker.login or ("", "", "")
        self.salt = os.urandom(16)

    def choose_mechanism(self, request):
        code = 0 if request.read_string() == self.mechanism else UNSUPPORTED_MECHANISM
        return struct.pack("!h", code) + encode_array([encode_string(self.mechanism)])

    def authenticate(self, request):
        message = request.read(request.unpack("!i")[0]).decode()
        step = (
            self.check_plain if self.mechanism == "PLAIN" else self.check_proof if self.transcript else self.challenge
        )
        reply = step(message)
        # The error repeats the request, which the client must not show.
        error = encode_string(repr(message) if reply is None else "")
        return struct.pack("!h", LOGIN_FAILED if reply is None else 0) + error + encode_bytes((reply or "").encode())

    def check_plain(self, message):
        self.is_complete = message.split("\0")[1:] == [self.user, self.password]
        return "" if self.is_complete else None

    def challenge(self, message):
        _, _, user, nonce = message.split(",")
        if user[2:].replace("=2C", ",").replace("=3D", "=") != self.user:
            return None
        reply = f"{nonce}{os.urandom(8).hex()},s={base64.b64encode(self.salt).decode()},i=4096"
        self.transcript = f"{user},{nonce},{reply}"
        return reply

    def check_proof(self, message):
        digest = "sha" + self.mechanism[-3:]
        reply, _, proof = message.rpartition(",p=")
        transcript = f"{self.transcript},{reply}".encode()
        salted = hashlib.pbkdf2_hmac(digest, self.password.encode(), self.salt, 4096)
        client_key, server_key = (hmac.digest(salted, name, digest) for name in (b"Client Key", b"Server Key"))
        mask = hmac.digest(hashlib.new(digest, client_key).digest(), transcript, digest)
        if base64.b64decode(proof) != bytes(a ^ b for a, b in zip(client_key, mask, strict=True)):
            return None
        self.is_complete = True
        signature = hmac.digest(b"wrong" if self.broker.signs_wrongly else server_key, transcript, digest)
        return "v=" + base64.b64encode(signature).decode()
