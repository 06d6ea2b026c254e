"""The statements that clients send by themselves, put to PostgreSQL 15 and to Sightline, and compared.

`clients/NAME/corpus.sql` holds what was recorded of a client once (`run.py --capture`; `capture.py` tells how), or
was written by hand for programs that no package has. Both servers get the objects of `schema.sql`. A statement agrees
if it gives the same SQLSTATE, or the same columns (name and type OID) and rows. OIDs are compared by what they name.
"""

import collections
import dataclasses
import datetime
import itertools
import re
import subprocess
import time
from pathlib import Path

import capture
import wire

HERE = Path(__file__).parent
DATABASE = "corpus"
# Objects that one of the two servers has and the other cannot have: rows that name them are left out.
OWN = {
    *("postgres", "template0", "template1", "pg_global", "pg_toast"),
    # Columns of PostgreSQL's storage.
    *("chunk_id", "chunk_seq", "chunk_data"),
    *("sys", "cron", "cron.job", "cron.job_run_details", "pg_stat_statements", "pg_stat_statements_info"),
    # Types that PostgreSQL has only in extensions, and their OIDs.
    *(prefix + name for name in ("citext", "vector", "geometry", "geography", "h3index") for prefix in ("", "_")),
    *map(str, range(8100, 8110)),
    # Settings of ours.
    *("chart.output", "memory_limit", "statement_memory_limit", "tenant_memory_limit"),
    *(f"pg_trgm.{measure}similarity_threshold" for measure in ("", "word_", "strict_word_")),
}
# Tools show users what these views list, so there the schemas `sys` and `cron` count as a difference.
LISTING = re.compile(r"\b(from|join)\s+(information_schema\.|(pg_catalog\.)?pg_views\b)", re.I)
# An OID of something in a schema that only one has.
OF_OWN = re.compile(r"class (sys|cron|pg_toast)\.")
# Without it, or with fewer rows than there are, the order is the server's own; so it is by OIDs, which tell what was made first.
ORDERED = re.compile(r"\border\s+by\b(?!.*\))(?!.*\b\w*(oid|relid)\b)", re.I | re.S)
LIMIT = re.compile(r"\blimit\s+(\d+)\s*;?\s*$", re.I)
# So is the order within such a column, unless a subquery asks for one.
GATHERED = re.compile(r"\barray_agg\([\w.]+\)\s+as\s+(\w+)", re.I)
ITEM = re.compile(r'"(?:\\.|[^"\\])*"|[^,{}]+')
# A plan is the planner's own: of it success, columns and types are compared.
EXPLAIN = re.compile(r"\s*explain\b", re.I)
# What names the objects of each catalog that has OIDs.
OBJECTS = {
    "schema": "SELECT oid, nspname FROM pg_namespace",
    "class": "SELECT c.oid, n.nspname || '.' || c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace",
    "type": "SELECT t.oid, n.nspname || '.' || t.typname FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace",
    "constraint": "SELECT o.oid, n.nspname || '.' || o.conname FROM pg_constraint o JOIN pg_namespace n ON n.oid = o.connamespace",
    "default": "SELECT d.oid, c.relname || '.' || d.adnum FROM pg_attrdef d JOIN pg_class c ON c.oid = d.adrelid",
    "database": "SELECT oid, datname FROM pg_database",
    "role": "SELECT oid, rolname FROM pg_roles",
    "rule": "SELECT r.oid, c.relname || '.' || r.rulename FROM pg_rewrite r JOIN pg_class c ON c.oid = r.ev_class",
    "label": "SELECT e.oid, t.typname || '.' || e.enumlabel FROM pg_enum e JOIN pg_type t ON t.oid = e.enumtypid",
    "function": "SELECT oid, proname FROM pg_proc",
}
INT2, INT4, INT8, TID = 21, 23, 20, 27
INT2_ARRAY, INT4_ARRAY = 1005, 1007
# What now() gave while the corpus runs; both servers tell the time in UTC.
TODAY = re.compile(rf"{datetime.datetime.now(datetime.UTC):%Y-%m-%d} \d\d:\d\d:\d\d\.\d+")
# How much of a cause a report shows.
LONGEST = 600
# How many statements of each client a brief run asks: seconds, not minutes, with a server that is not optimised.
BRIEF = 2
DOCUMENT = HERE.parent / "docs/tested-clients.md"
MARKS = ("<!-- clients: written by ./dev clients --corpus --record -->", "<!-- end of clients -->")


def varying():
    """(client, column, cause) of `varying.tsv`: columns whose values are the server's own business."""
    rows = [line.split("\t") for line in (HERE / "varying.tsv").read_text().splitlines() if line and not line.startswith("#")]
    return [tuple(row) for row in rows]


def prepare(port, base):
    """The database with one of each thing."""
    psql = ["psql", "-XqAt", "-h", "127.0.0.1", "-p", str(port), "-U", "sightline", "-v", "ON_ERROR_STOP=1"]
    made = [f"DROP DATABASE IF EXISTS {name} WITH (FORCE); CREATE DATABASE {name}" for name in ([DATABASE] if base == "sightline" else [DATABASE, "sightline"])]
    again = [word for command in made for part in command.split("; ") for word in ("-c", part)]
    for arguments in (["-d", base, *again], ["-d", DATABASE, "-f", HERE / "schema.sql"]):
        done = subprocess.run([*psql, *map(str, arguments)], capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(f"the corpus's schema: {done.stderr}")


class Server:
    """One of the two, with connections that are made anew where the client made one."""

    def __init__(self, port):
        self.port, self.session = port, 0
        # By session: its connection, and the statements of its open block.
        self.connections, self.blocks = {}, {}
        # What this server calls the rows that PostgreSQL, and so the corpus, has at these places.
        self.ctids = {}
        self.connect({})
        self.enter()

    def enter(self):
        """Each database has OIDs of its own."""
        self.database = self.connection.database
        self.names, self.numbers, self.nameless = {}, {}, set()
        self.learn()

    @property
    def connection(self):
        return self.connections[self.session]

    def learn(self):
        """What objects are called, by OID, and the other way round."""
        # Only a block itself sees what it has made.
        inside = self.connection.status == "T"
        own = self.connection if inside else wire.Connection(self.port, self.database)
        for kind, query in OBJECTS.items():
            for oid, name in own.simple(query)[0].rows:
                if int(oid) >= capture.FIRST_OID or name.split(".")[0] in OWN:
                    self.names.setdefault(int(oid), f"{kind} {name}")
                    self.numbers[f"{kind} {name}"] = oid
        if not inside:
            own.close()
        self.stale = False
        return self.names

    def connect(self, startup):
        if self.session in self.connections:
            self.connection.close()
        self.connections[self.session] = wire.Connection(self.port, DATABASE, startup)
        self.blocks[self.session] = []

    def close(self):
        for connection in self.connections.values():
            connection.close()

    def ask(self, entry):
        """All results of a statement, in the session that it belongs to."""
        self.session = entry.session
        if entry.startup is not None:
            self.connect(entry.startup)
        if self.connection.database != self.database:
            self.enter()
        results = self.send(entry)
        self.stale |= not entry.only_asks
        if entry.changes:
            # A name may mean another object now.
            self.numbers.clear()
        if not entry.block:
            self.blocks[self.session].clear()
        if self.connection.status == "T" and not entry.only_asks:
            self.blocks[self.session].append(entry)
        return results

    def recover(self):
        """Brings a failed block back to where it was before."""
        self.connection.simple("ROLLBACK")
        for entry in self.blocks[self.session]:
            self.send(entry)

    def send(self, entry):
        """The results; one with a code of our own if the server is silent or gone."""
        if any(name not in self.numbers for name in capture.PLACE.findall(entry.sql + str(entry.values + entry.types))):
            self.learn()
        numbered = lambda text: capture.PLACE.sub(lambda m: self.numbers.get(m[1], "0"), text)
        sql, copied = numbered(entry.sql), entry.copied.encode("latin1")
        try:
            if entry.block != (self.connection.status != "I"):
                self.connection.simple("BEGIN" if entry.block else "ROLLBACK")
            if entry.how == "simple":
                return self.connection.simple(sql, copied)
            types = [int(numbered(t)) if isinstance(t, str) else t for t in entry.types]
            values = [bytes.fromhex(v["binary"]) if isinstance(v, dict) else v and numbered(self.ctids.get(v, v)) for v in entry.values]
            if any(capture.PLACE.search(v) for v in entry.values if isinstance(v, str)):
                types, values = fitting(types, values)
            return self.connection.extended(sql, types, values, entry.how != "described", copied)
        except (OSError, ConnectionError) as e:
            self.connect({})
            return [wire.Result(code="gone", message=f"no answer: {e or type(e).__name__}")]

    def named(self, value):
        """A value with the names of what its OIDs mean."""
        if value is None:
            return None
        if self.stale and value.isdigit() and int(value) >= capture.FIRST_OID and int(value) not in self.names.keys() | self.nameless and len(value) < 11:
            # Of an object that came since, or no OID at all.
            self.learn()
            self.nameless.add(int(value))
        return capture.OID.sub(lambda m: self.names.get(int(m[0]), m[0]), TODAY.sub("(now)", value))


def fitting(types, values):
    """OIDs as parameters, as drivers send them: the smallest integer type that holds the number, or an `int4` that wraps."""
    types, values = list(types), list(values)
    for n, (kind, value) in enumerate(zip(types, values)):
        number = int(value) if isinstance(value, str) and value.isdigit() else 0
        if kind == INT2 and number >= 1 << 15:
            types[n] = INT4 if number < 1 << 31 else INT8
        elif kind == INT2_ARRAY:
            types[n] = INT4_ARRAY
        elif kind == INT4 and number >= 1 << 31:
            values[n] = str(number - (1 << 32))
    return types, values


def compare(sql, theirs, ours, postgres, sightline, masked):
    """The cause of the first difference between two lists of results, in words that group alike causes; or nothing."""
    for a, b in zip(theirs, ours):
        if a.code != b.code:
            return f"{b.code} {b.message}" if b.code else f"no error {a.code}: {a.message}"
        if a.code:
            continue
        if [n for n, _ in a.columns] != [n for n, _ in b.columns]:
            return f"columns are called {[n for n, _ in b.columns]}, not {[n for n, _ in a.columns]}"
        type_of = lambda server, oid: server.named(str(oid))
        for (name, x), (_, y) in zip(a.columns, b.columns):
            if type_of(postgres, x) != type_of(sightline, y):
                return f"type of column {name}: {type_of(sightline, y)}, not {type_of(postgres, x)}"
        pair_ctids(a, b, sightline)
        if not EXPLAIN.match(sql) and (cause := compare_rows(sql, a, b, postgres, sightline, masked)):
            return cause
        if a.tag != b.tag and not a.columns:
            return f"tag {b.tag}, not {a.tag}"
    return f"{len(ours)} results, not {len(theirs)}" if len(ours) != len(theirs) else None


def pair_ctids(theirs, ours, sightline):
    """A ctid is its server's own, as an OID is: that of a row which is alike otherwise stands for PostgreSQL's."""
    for at in (n for n, (_, kind) in enumerate(theirs.columns) if kind == TID):
        for n, (a, b) in enumerate(zip(theirs.rows, ours.rows)):
            if list(a) == [*b[:at], a[at], *b[at + 1 :]]:
                sightline.ctids[a[at]], ours.rows[n] = b[at], a


def compare_rows(sql, a, b, postgres, sightline, masked):
    """As [`compare`], of the rows. Their order counts where the statement asks for one."""
    ordered, limit = ORDERED.search(sql), LIMIT.search(sql)
    if limit and not ordered and len(a.rows) == len(b.rows) == int(limit[1]):
        return None
    names = [n for n, _ in a.columns] or ["copied"] * 100
    gathered = [] if re.search(r"\border\s+by\b.*\)", sql, re.I | re.S) else GATHERED.findall(sql)
    own = OWN - {"sys", "cron"} if LISTING.search(sql) else OWN
    def rows(result, server):
        for row in result.rows:
            cells = [("(varies)" if v and masked(n) else server.named(v)) for n, v in zip(names, row)]
            # Of several, the items belong together by their places.
            items = sorted(itertools.zip_longest(*(ITEM.findall(cell) for n, cell in zip(names, cells) if cell and n in gathered)), key=str)
            cells = [str(items) if cell and n in gathered else cell for n, cell in zip(names, cells)]
            # The OIDs of the catalog's own TOAST tables are too short to be told from numbers elsewhere.
            owners = [server.names.get(int(v)) for n, v in zip(names, row) if n == "attrelid" and v and v.isdigit()]
            if not any(cell in own or cell and OF_OWN.match(cell) for cell in cells + owners):
                yield tuple(cells)
    theirs, ours = list(rows(a, postgres)), list(rows(b, sightline))
    if theirs == ours:
        return None
    missing = collections.Counter(theirs) - collections.Counter(ours)
    extra = collections.Counter(ours) - collections.Counter(theirs)
    if not missing and not extra:
        keys = ordered and sorted_by(sql[ordered.end() :], names)
        same = keys and [[row[k] for k in keys] for row in theirs] == [[row[k] for k in keys] for row in ours]
        return "order of rows" if ordered and not same else None
    if len(theirs) != len(ours):
        shown = next(iter(missing or extra))
        return f"rows of {relations(sql)}: {len(ours)}, not {len(theirs)}: {'without' if missing else 'also'} {shown}"
    # The nearest row tells which column it is.
    row = next(iter(missing))
    near = min(extra, key=lambda r: sum(x != y for x, y in zip(row, r)))
    at = next(i for i, (x, y) in enumerate(zip(row, near)) if x != y)
    return f"value of column {names[at]}: {near[at]!r}, not {row[at]!r}"


def sorted_by(text, names):
    """The columns of the result that an ORDER BY names: rows that are alike in them come in any order. None if it names others."""
    words = [re.sub(r"\s+(asc|desc|nulls\s+\w+)\b|\w+\.|[\s;\"]", "", key, flags=re.I) for key in text.split(",")]
    places = [int(word) - 1 if word.isdigit() else names.index(word) if word in names else None for word in words]
    return None if None in places else places


def relations(sql):
    """The relations that a statement reads, as far as a glance tells."""
    found = re.findall(r"\b(?:from|join)\s+(?:only\s+)?([\w.\"]+)", sql, re.I)
    return " ".join(sorted({name.removeprefix("pg_catalog.") for name in found}))


@dataclasses.dataclass
class Row:
    """A client's line of the table."""

    client: str
    # What the corpus says of itself: the client's version, and what was done with it.
    about: str
    statements: int = 0
    agree: int = 0
    seconds: float = 0
    # Whether the database may be another than before.
    changed: bool = False
    # (cause, statement) of all that differs, and of what is not known to.
    differ: list = dataclasses.field(default_factory=list)
    new: list = dataclasses.field(default_factory=list)
    # Statements that are known to differ and do not.
    healed: list = dataclasses.field(default_factory=list)

    @property
    def share(self):
        return 100 * self.agree / max(self.statements, 1)


def corpora():
    """Where each client's corpus is; `sqlalchemy-asyncpg` has `sqlalchemy/corpus-asyncpg.sql`."""
    return {p.parent.name + p.stem.removeprefix("corpus"): p for p in sorted(HERE.glob("*/corpus*.sql"))}


def replay(client, postgres, sightline, brief=False, record=False):
    """Puts a client's corpus to both servers; of a brief one only a few statements that are not known to differ."""
    masked = lambda column: any(re.fullmatch(p, column) for name, p, _ in varying() if name in ("*", client))
    path = corpora()[client]
    about, entries = capture.read(path)
    row, started = Row(client, about), time.monotonic()
    # A statement counts once, and agrees if it does each time.
    causes = {}
    for entry in some(entries) if brief else entries:
        cause = compare(entry.sql, postgres.ask(entry), sightline.ask(entry), postgres, sightline, masked)
        align(postgres, sightline)
        if not causes.get(entry.key):
            causes[entry.key] = cause and (cause, entry.sql)
        if cause and not entry.differs:
            row.new.append((cause, entry.sql))
        elif entry.differs and not cause:
            row.healed.append(entry.sql)
        entry.differs = cause and short(cause)
        row.changed |= entry.changes
    row.differ = [found for found in causes.values() if found]
    row.statements, row.agree = len(causes), len(causes) - len(row.differ)
    row.seconds = time.monotonic() - started
    if record:
        capture.write(path, about, entries)
    return row


def align(postgres, sightline):
    """What follows a difference is not to suffer from it, nor to agree only because it then fails on both."""
    theirs, ours = postgres.connection.status, sightline.connection.status
    if (theirs, ours) == ("T", "E"):
        sightline.recover()
    elif theirs != ours:
        for server in (postgres, sightline):
            server.connection.simple("ROLLBACK")


def some(entries):
    """A few questions from before a corpus changes anything, each with the parameters of its connection."""
    startups, agreeing = {}, []
    for entry in itertools.takewhile(lambda e: not e.changes, entries):
        if entry.startup is not None:
            startups[entry.session] = entry.startup
        if entry.only_asks and not entry.differs and "pg_sleep" not in entry.sql:
            agreeing.append(dataclasses.replace(entry, startup=startups.get(entry.session, {}), session=0, block=False))
    return agreeing[:: max(len(agreeing) // BRIEF, 1)][:BRIEF]


def short(cause):
    """A cause without the values of one case."""
    return re.sub(r"^(value of column [^:]+|rows of [^:]+|type of column [^:]+): .*", r"\1", cause, flags=re.S)[:200]


def run(chosen, postgres_port, sightline_port, brief=False, record=False):
    """The table's rows. Each corpus finds the objects of `schema.sql` as they were made."""
    rows, servers = [], []
    for client in chosen or corpora():
        if not rows or rows[-1].changed:
            for server in servers:
                server.close()
            prepare(postgres_port, "postgres")
            prepare(sightline_port, "sightline")
            servers = [Server(postgres_port), Server(sightline_port)]
        rows.append(replay(client, *servers, brief, record))
    return rows


def table(rows):
    """The table as text."""
    lines = [f"{'client':20} {'statements':>10} {'agree':>6} {'share':>8} {'seconds':>8}"]
    lines += [f"{r.client:20} {r.statements:10} {r.agree:6} {r.share:6.1f} % {r.seconds:8.1f}" for r in rows]
    return "\n".join(lines)


def report(rows):
    """All differences by cause, the most frequent first, each with the shortest statement."""
    grouped = collections.defaultdict(list)
    for row in rows:
        for cause, sql in row.differ:
            grouped[short(cause)].append((row.client, cause, sql))
    parts = [f"```\n{table(rows)}\n```\n"]
    for cause, cases in sorted(grouped.items(), key=lambda item: -len(item[1])):
        who = ", ".join(f"{n} {c}" for c, n in collections.Counter(c for c, _, _ in cases).most_common())
        _, example, sql = min(cases, key=lambda c: len(c[2]))
        parts.append(f"## {len(cases)} × {cause}\n{who}\n\n{example[:LONGEST]}\n```sql\n{sql[: LONGEST * 4]}\n```\n")
    return "\n".join(parts)


def document(rows):
    """Writes the lines of these clients in the table of docs/tested-clients.md anew."""
    text = DOCUMENT.read_text()
    start, end = (text.index(mark) for mark in MARKS)
    _, *lines = text[start:end].splitlines()
    for row in rows:
        name, _, does = row.about.removeprefix("-- ").partition(": ")
        lines.append(f"| {name} | {does} | {row.statements} | {row.share:.1f} % |")
    lines = {line.strip("| ").split()[0]: line for line in lines}.values()
    DOCUMENT.write_text(text[: start + len(MARKS[0])] + "\n" + "\n".join(lines) + "\n" + text[end:])
