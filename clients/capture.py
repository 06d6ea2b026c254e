"""Records the statements that a client sends, by standing between it and a PostgreSQL.

A log of the server would lose the types that a client declares, which messages it uses, and what it copies. What is kept
is what a server must understand: text, parameters as texts, whether a block was open. Results are not kept, because
PostgreSQL is asked again whenever the corpus runs.
"""

import dataclasses
import itertools
import json
import re
import socket
import struct
import threading

# Places of a corpus where the text names an object by its OID: ⟦class shop.orders⟧.
OID = re.compile(r"(?<!\w)(?<![^a-z]\.)[1-9]\d{4,9}(?![\w.])")
PLACE = re.compile(r"⟦(.+?)⟧")
# OIDs below are PostgreSQL's own, and the same everywhere.
FIRST_OID = 16384
# By a glance at its text: a statement that asks, one that changes objects or rows, one that changes its session.
ASKS = re.compile(r"(\s|\(|--[^\n]*\n|/\*.*?\*/)*+(select|with|show)\b", re.I | re.S)
CHANGES = re.compile(r"(?<!['\"])\b((create|alter|drop|insert|update|delete|merge|truncate|grant|revoke|refresh|into|comment on)\s|from stdin|(next|set)val\()", re.I)
SETS = re.compile(r"set_config|advisory|;\s*\w", re.I)
# Of a COPY in text form, whole lines are kept up to about this length.
COPIED = 4000
# Connections to these are replayed in the corpus's database; any other is one that the client made.
GIVEN = ("corpus", "postgres", "template1")


@dataclasses.dataclass
class Entry:
    """A statement as a client sent it."""

    sql: str
    # simple, extended, or described: prepared and never run.
    how: str = "simple"
    # Whether a transaction block was open.
    block: bool = False
    types: list = dataclasses.field(default_factory=list)
    values: list = dataclasses.field(default_factory=list)
    copied: str = ""
    # Parameters of the connection, for the first statement on it.
    startup: dict | None = None
    # Which of the connections that were open at one time.
    session: int = 0
    # Why Sightline answers otherwise than PostgreSQL, if it is known to.
    differs: str = ""

    @property
    def key(self):
        """What repeats of a statement have in common."""
        return " ".join(self.sql.split()), str(self.values), self.how == "described"

    @property
    def changes(self):
        return bool(CHANGES.search(self.sql))

    @property
    def only_asks(self):
        """Whether nothing that follows depends on it."""
        return bool(ASKS.match(self.sql)) and not self.changes and not SETS.search(self.sql)

    def header(self):
        rest = {k: v for k in ("session", "types", "values", "copied", "differs") if (v := getattr(self, k))}
        if self.startup is not None:
            rest["startup"] = self.startup
        return " ".join(["---", self.how, *(["in a block"] if self.block else []), *([json.dumps(rest, ensure_ascii=False)] if rest else [])])


def read(path):
    """What a corpus says of itself, and its entries."""
    entries = []
    about, *pieces = re.split(r"^--- ", path.read_text(), flags=re.M)
    for piece in pieces:
        header, _, sql = piece.partition("\n")
        words, brace, rest = header.partition("{")
        how, _, block = words.strip().partition(" ")
        entries.append(Entry(sql.removesuffix("\n"), how, bool(block), **json.loads(brace + rest or "{}")))
    return about.strip(), entries


def write(path, about, entries):
    path.write_text(f"{about}\n" + "".join(f"{e.header()}\n{e.sql}\n" for e in entries))


def distinct(entries):
    """Without questions that were asked before, with no change since; the first of a connection keeps its parameters."""
    kept, seen, startups = [], set(), {}
    for entry in entries:
        if entry.startup is not None:
            startups[entry.session] = entry.startup
        if entry.only_asks and entry.key in seen or not entry.sql.strip():
            continue
        if entry.changes:
            seen.clear()
        seen.add(entry.key)
        kept.append(dataclasses.replace(entry, startup=startups.pop(entry.session, None)))
    return kept


def texts_of(raw, kind):
    """A parameter in binary form as the text that means the same; in hexadecimal digits if its type is none that we read."""
    number = {16: "?", 21: "!h", 23: "!i", 20: "!q", 26: "!I", 700: "!f", 701: "!d"}.get(kind)
    if number:
        return str(struct.unpack(number, raw)[0]).lower()
    if kind in (0, 18, 19, 25, 705, 1042, 1043):
        return raw.decode()
    if kind in (1000, 1002, 1003, 1005, 1007, 1009, 1015, 1016, 1021, 1022, 1028):
        return array_text(raw)
    return {"binary": raw.hex()}


def array_text(raw):
    dimensions, _, element = struct.unpack_from("!iiI", raw)
    at, items = 12 + 8 * dimensions, []
    while at < len(raw):
        (length,) = struct.unpack_from("!i", raw, at)
        at += 4
        items.append("NULL" if length < 0 else json.dumps(texts_of(raw[at : at + length], element), ensure_ascii=False))
        at += max(length, 0)
    return "{" + ",".join(items) + "}"


class Session:
    """One connection that goes through us."""

    def __init__(self, client, port, recorder):
        self.client, self.server = client, socket.create_connection(("127.0.0.1", port))
        self.recorder = recorder
        self.number = next(n for n in itertools.count() if n not in recorder.open)
        recorder.open.add(self.number)
        for s in (self.client, self.server):
            s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.block, self.startup = False, None
        # By name: text and types of statements; the statement and values of portals.
        self.statements, self.portals, self.described, self.last = {}, {}, [], None
        threading.Thread(target=self.pump, args=(self.client, self.server, self.sent), daemon=True).start()
        threading.Thread(target=self.pump, args=(self.server, self.client, self.answered), daemon=True).start()

    def pump(self, source, target, look):
        """Passes bytes on once their messages were looked at."""
        buffer, started = b"", source is self.server
        try:
            while piece := source.recv(1 << 16):
                buffer += piece
                while True:
                    if not started:
                        if len(buffer) < 8 or len(buffer) < (length := struct.unpack("!I", buffer[:4])[0]):
                            break
                        version = struct.unpack("!I", buffer[4:8])[0]
                        if version in (80877103, 80877104):
                            # No encryption: we could not read along.
                            source.sendall(b"N")
                            buffer = buffer[length:]
                            continue
                        if version == 80877102:
                            target.sendall(buffer)
                            return
                        words = buffer[8:length].split(b"\0")
                        self.startup = {k.decode(): v.decode() for k, v in zip(words[::2], words[1::2]) if k not in (b"", b"user")}
                        if self.startup.get("database") in GIVEN:
                            del self.startup["database"]
                        target.sendall(buffer[:length])
                        buffer, started = buffer[length:], True
                    if len(buffer) < 5 or len(buffer) < 1 + (length := struct.unpack("!I", buffer[1:5])[0]):
                        break
                    look(buffer[:1], buffer[5 : 1 + length])
                    target.sendall(buffer[: 1 + length])
                    buffer = buffer[1 + length :]
        except OSError:
            pass
        finally:
            if source is self.client:
                self.recorder.open.discard(self.number)
            for s in (source, target):
                try:
                    s.shutdown(socket.SHUT_RDWR)
                except OSError:
                    pass

    def note(self, entry):
        # A replay gives the protocol's statements no names: there is none to free, and one to execute is prepared by SQL.
        use = re.search(r'\b(DEALLOCATE|EXECUTE) "?(\w+)', entry.sql, re.I)
        if use and (statement := self.statements.get(use[2].encode())):
            if use[1].upper() == "DEALLOCATE":
                return
            self.note(Entry(f"PREPARE {use[2]} AS {statement[0]}"))
        entry.session = self.number
        entry.block, entry.startup, self.startup = self.block, self.startup, None
        named = self.recorder.named
        entry.sql, entry.values = named(entry.sql), [named(v) if isinstance(v, str) else v for v in entry.values]
        entry.types = [named(str(t)) if t >= FIRST_OID else t for t in entry.types]
        self.last = entry
        self.recorder.entries.append(entry)
        # A driver sends BEGIN and the next statement in one go.
        if re.match(r"\s*(begin|start\s+transaction)\b", entry.sql, re.I):
            self.block = True

    def sent(self, kind, body):
        """What the client says."""
        if kind == b"Q":
            self.note(Entry(body[:-1].decode()))
        elif kind == b"P":
            name, sql, rest = body.split(b"\0", 2)
            self.forget(name)
            types = [t for (t,) in struct.iter_unpack("!I", rest[2:])]
            self.statements[name] = [sql.decode(), types, types, False]
        elif kind == b"D" and body[:1] == b"S":
            self.described.append(body[1:-1])
        elif kind == b"B":
            portal, name, rest = body.split(b"\0", 2)
            self.portals[portal] = (name, list(self.values(rest, self.statements[name][2])))
        elif kind == b"E":
            name, values = self.portals[body.split(b"\0", 1)[0]]
            statement = self.statements[name]
            statement[3] = True
            self.note(Entry(statement[0], "extended", types=statement[1], values=values))
        elif kind == b"d" and self.last:
            if len(self.last.copied) < COPIED or not self.last.copied.endswith("\n") or self.last.copied.startswith("PGCOPY"):
                self.last.copied += body.decode("latin1")
        elif kind in b"CX":
            gone = [body[1:-1]] if kind == b"C" and body[:1] == b"S" else list(self.statements) if kind == b"X" else []
            for name in gone:
                self.forget(name)

    def forget(self, name):
        """A statement ends; one that never ran was only to be described."""
        sql, types, _, ran = self.statements.pop(name, ("", [], [], True))
        if not ran:
            self.note(Entry(sql, "described", types=types))

    def values(self, rest, types):
        """The parameters of a Bind."""
        (count,) = struct.unpack_from("!H", rest)
        formats = struct.unpack_from(f"!{count}h", rest, 2)
        at = 2 + 2 * count
        (wanted,) = struct.unpack_from("!H", rest, at)
        at += 2
        for i in range(wanted):
            (length,) = struct.unpack_from("!i", rest, at)
            raw = rest[at + 4 : at + 4 + max(length, 0)]
            at += 4 + max(length, 0)
            binary = formats[i] if len(formats) > 1 else formats[0] if formats else 0
            yield None if length < 0 else texts_of(raw, types[i] if i < len(types) else 0) if binary else raw.decode()

    def answered(self, kind, body):
        """What the server says: types that it found, whether a block is open."""
        if kind == b"t" and self.described:
            statement = self.statements.get(self.described.pop(0))
            if statement:
                statement[2] = [t for (t,) in struct.iter_unpack("!I", body[2:])]
        elif kind == b"Z":
            self.block = body != b"I"
            self.described.clear()


class Recorder:
    """A port that leads to a PostgreSQL, and what went through it. `learn` tells what objects are called by their OIDs."""

    def __init__(self, port, learn):
        self.learn, self.names, self.nameless = learn, learn(), set()
        self.entries, self.listener = [], socket.create_server(("127.0.0.1", 0))
        # The numbers of the sessions that have not ended.
        self.open = set()
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, args=(port,), daemon=True).start()

    def named(self, text):
        """A text with objects named instead of numbered."""
        found = {int(number) for number in OID.findall(text)} - self.names.keys() - self.nameless
        if any(number >= FIRST_OID for number in found):
            self.names |= self.learn()
            self.nameless |= found - self.names.keys()
        return OID.sub(lambda m: f"⟦{self.names[int(m[0])]}⟧" if int(m[0]) in self.names else m[0], text)

    def accept(self, port):
        try:
            while True:
                Session(self.listener.accept()[0], port, self)
        except OSError:
            pass

    def close(self):
        self.listener.close()
