"""Clients of the WebSocket, on the `websockets` library."""

import contextlib
import itertools
import json
import socket
import ssl
import threading

from websockets.client import ClientProtocol
from websockets.exceptions import ConnectionClosed
from websockets.frames import Frame, Opcode
from websockets.sync.client import connect
from websockets.uri import parse_uri


def create_tls_context(server):
    """For one connection, which reads nothing until its request is sent.

    `websockets` reads on a second thread, and OpenSSL cannot take in a session ticket while another thread writes.
    """
    has_sent = threading.Event()

    class OrderedSocket(ssl.SSLSocket):
        def sendall(self, *arguments):
            try:
                super().sendall(*arguments)
            finally:
                has_sent.set()

        def recv(self, *arguments):
            has_sent.wait()
            return super().recv(*arguments)

    context = ssl.create_default_context(cafile=server.data / "tls/server.crt")
    context.sslsocket_class = OrderedSocket
    return context


def open_socket(server, path, tls=False, **options):
    context = create_tls_context(server) if tls else None
    address = f"{'wss' if tls else 'ws'}://{server.host}:{server.http_port}{path}"
    return connect(address, ssl=context, proxy=None, open_timeout=60, close_timeout=1, max_size=None, **options)


class Live:
    """A socket that has sent `auth` with the keyword arguments, unless `login` is false."""

    def __init__(self, server, tenant, login=True, tls=False, origin=None, headers=None, **auth):
        self.socket = open_socket(server, f"/ws/{tenant}", tls, origin=origin, additional_headers=headers)
        self.ids, self.waiting = itertools.count(1), []
        if login:
            self.send("auth", **auth)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def send(self, kind, **fields):
        self.socket.send(json.dumps({"type": kind, **fields}, ensure_ascii=False))

    def send_until_closed(self, messages):
        with contextlib.suppress(ConnectionClosed):
            for message in messages:
                self.socket.send(message)

    def receive(self, request=None):
        """The next message of a request, or without one the next that belongs to none."""
        while True:
            for position, message in enumerate(self.waiting):
                if message.get("id") == request:
                    return self.waiting.pop(position)
            self.waiting.append(json.loads(self.socket.recv(60)))

    def user(self):
        message = self.receive()
        assert message["type"] == "authenticated", message
        return message["user"]

    def start(self, kind, **fields):
        """Sends a request under a new id, and returns that."""
        self.send(kind, id=(request := next(self.ids)), **fields)
        return request

    def subscribe(self, sql=None, **fields):
        return self.start("subscribe", **({"sql": sql} if sql else {}), **fields)

    def rows(self, request):
        message = self.receive(request)
        assert message["type"] == "result", message
        return message["data"]

    def code(self, request):
        message = self.receive(request)
        assert message["type"] == "error", message
        return message["error"]["code"]

    def finish(self, request):
        """The messages of a query, up to and including `ready`."""
        messages = [self.receive(request)]
        while messages[-1]["type"] != "ready":
            messages.append(self.receive(request))
        return messages

    def query(self, sql, **fields):
        return self.finish(self.start("query", sql=sql, **fields))

    def ending(self):
        """Reads to the end, into `waiting`. Returns the close code, and the SQLSTATE of the last message."""
        try:
            while True:
                self.waiting.append(json.loads(self.socket.recv(60)))
        except ConnectionClosed as closed:
            last = self.waiting.pop()
            assert (last["type"], last.get("id"), last["error"]["code"]) == ("error", None, closed.rcvd.reason), last
            return closed.rcvd.code, closed.rcvd.reason


class ManualLive:
    """A trusted socket without a background thread: it reads, and answers pings, only during `receive`."""

    def __init__(self, server, tenant):
        self.socket = socket.create_connection((server.host, server.http_port), 60)
        self.protocol = ClientProtocol(parse_uri(f"ws://{server.host}:{server.http_port}/ws/{tenant}"), max_size=None)
        self.texts = []
        self.protocol.send_request(self.protocol.connect())
        self._flush()
        while not self.protocol.events_received():
            self.protocol.receive_data(self.socket.recv(1 << 16))
        self.send("auth")
        assert self.receive()["type"] == "authenticated"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def _flush(self):
        if data := b"".join(self.protocol.data_to_send()):
            self.socket.sendall(data)

    def send(self, kind, **fields):
        self.protocol.send_text(json.dumps({"type": kind, **fields}).encode())
        self._flush()

    def receive(self):
        while not self.texts:
            data = self.socket.recv(1 << 16)
            assert data, "the server has closed the connection"
            self.protocol.receive_data(data)
            frames = [event for event in self.protocol.events_received() if isinstance(event, Frame)]
            self.texts += [frame.data for frame in frames if frame.opcode is Opcode.TEXT]
            self._flush()
        return json.loads(self.texts.pop(0))


def summarize(messages):
    """The rows, tags, SQLSTATEs and the transaction status among the messages of a query."""
    parts = {
        "rows": lambda message: message["data"],
        "complete": lambda message: [message["tag"]],
        "error": lambda message: [message["error"]["code"]],
        "ready": lambda message: [message["transaction"]],
    }
    return [part for message in messages if message["type"] in parts for part in parts[message["type"]](message)]
