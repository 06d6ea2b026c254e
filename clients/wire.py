"""PostgreSQL's protocol as far as a corpus needs it: one statement, and all that a server says to it.

A driver would hide what is compared here: type OIDs, the SQLSTATE of whatever fails, and columns of one name.
"""

import dataclasses
import socket
import struct

PATIENCE = 60


@dataclasses.dataclass
class Result:
    """What came of one statement: columns as (name, type OID), rows of texts, the tag, or the SQLSTATE."""

    columns: list = dataclasses.field(default_factory=list)
    rows: list = dataclasses.field(default_factory=list)
    tag: str = ""
    code: str = ""
    message: str = ""


def message(kind: bytes, body: bytes = b"") -> bytes:
    return kind + struct.pack("!I", len(body) + 4) + body


def text(value: str) -> bytes:
    return value.encode() + b"\0"


def numbers(pattern: str, values) -> bytes:
    """A count and that many numbers."""
    return struct.pack("!H", len(values)) + b"".join(struct.pack(pattern, v) for v in values)


def binary_rows(data: bytes):
    """The rows of a COPY in binary form, each field as hexadecimal digits, those of four bytes as a number."""
    at = 19 + struct.unpack_from("!I", data, 15)[0]
    while (count := struct.unpack_from("!h", data, at)[0]) >= 0:
        at += 2
        row = []
        for _ in range(count):
            (length,) = struct.unpack_from("!i", data, at)
            field = data[at + 4 : at + 4 + max(length, 0)]
            row.append(None if length < 0 else str(struct.unpack("!I", field)[0]) if length == 4 else field.hex())
            at += 4 + max(length, 0)
        yield row


class Connection:
    """A session without a password."""

    def __init__(self, port, database, parameters=None):
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE)
        self.buffer, self.status = b"", "I"
        startup = {"user": "sightline", "database": database, **(parameters or {})}
        self.database = startup["database"]
        body = struct.pack("!I", 196608) + b"".join(text(k) + text(v) for k, v in startup.items()) + b"\0"
        self.socket.sendall(struct.pack("!I", len(body) + 4) + body)
        if failed := [r for r in self.answers() if r.code]:
            raise ConnectionError(failed[0].message)

    def close(self):
        self.socket.close()

    def read(self):
        """The next message."""
        while len(self.buffer) < 5 or len(self.buffer) < 1 + struct.unpack("!I", self.buffer[1:5])[0]:
            piece = self.socket.recv(1 << 20)
            if not piece:
                raise ConnectionError("the server hung up")
            self.buffer += piece
        end = 1 + struct.unpack("!I", self.buffer[1:5])[0]
        kind, body = self.buffer[:1], self.buffer[5:end]
        self.buffer = self.buffer[end:]
        return kind, body

    def simple(self, sql, copied=b""):
        """The results of a message with any number of statements."""
        self.socket.sendall(message(b"Q", text(sql)))
        return self.answers(copied)

    def extended(self, sql, types, values, execute=True, copied=b""):
        """The result of a statement with parameters: texts, NULLs, or bytes in binary form. Results are asked for as text."""
        sent = message(b"P", b"\0" + text(sql) + numbers("!I", types))
        if execute:
            formats = [int(isinstance(v, bytes)) for v in values]
            raw = [v.encode() if isinstance(v, str) else v for v in values]
            fields = b"".join(struct.pack("!i", -1) if v is None else struct.pack("!i", len(v)) + v for v in raw)
            sent += message(b"B", b"\0\0" + numbers("!h", formats) + struct.pack("!H", len(values)) + fields + numbers("!h", []))
            sent += message(b"D", b"P\0") + message(b"E", b"\0" + struct.pack("!i", 0))
        else:
            sent += message(b"D", b"S\0")
        self.socket.sendall(sent + message(b"S"))
        return self.answers(copied, message(b"S"))

    def answers(self, copied=b"", after_copy=b""):
        """All results up to the moment when the server is ready again; `copied` is what a COPY FROM STDIN gets."""
        results, now, data = [], Result(), None
        while True:
            kind, body = self.read()
            if kind == b"T":
                now.columns = list(columns(body))
            elif kind == b"t":
                now.rows.append([str(o) for (o,) in struct.iter_unpack("!I", body[2:])])
            elif kind == b"D":
                now.rows.append(list(fields(body)))
            elif kind == b"G":
                self.socket.sendall((message(b"d", copied) if copied else b"") + message(b"c") + after_copy)
            elif kind == b"H":
                data = [body[0], b""]
            elif kind == b"d":
                data[1] += body
            elif kind == b"c":
                now.rows = list(binary_rows(data[1])) if data[0] else [[line] for line in data[1].decode().splitlines()]
            elif kind in b"CIE":
                now.tag = body[:-1].decode() if kind == b"C" else ""
                if kind == b"E":
                    said = {f[:1]: f[1:].decode(errors="replace") for f in body.split(b"\0") if f}
                    now = Result(code=said[b"C"], message=said[b"M"])
                results.append(now)
                now = Result()
            elif kind == b"Z":
                self.status = body.decode()
                return results if results or not (now.columns or now.rows) else [now]


def columns(body):
    """Name and type of each column."""
    at = 2
    for _ in range(struct.unpack_from("!H", body)[0]):
        end = body.index(b"\0", at)
        yield body[at:end].decode(), struct.unpack_from("!I", body, end + 7)[0]
        at = end + 19


def fields(body):
    """The texts of a row."""
    at = 2
    for _ in range(struct.unpack_from("!H", body)[0]):
        (length,) = struct.unpack_from("!i", body, at)
        yield None if length < 0 else body[at + 4 : at + 4 + length].decode(errors="replace")
        at += 4 + max(length, 0)
