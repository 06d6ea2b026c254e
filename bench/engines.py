"""Engines side by side: Sightline over the wire; DataFusion over Parquet, and DuckDB and chDB with tables of their own, in process.

Engines alternate query by query; one warm-up and the best of three count, in three rounds; of these the median."""

import contextlib
import io
import itertools
import math
import multiprocessing
import os
import statistics
import sys
import time

import psycopg

import answers
import clickhouse
from common import MEMORY_GIB, REUSE, ROUNDS, SCALE, THREADS, WITHOUT, Server, best, copy_in, load, peak_rss_mib, seconds

# Added to each time before the geometric mean is taken: what nobody notices shall not weigh.
SHIFT_S = 0.010
CSV_ROWS = 16384
# What comes in small pieces stays in the hot tier, if that may grow.
HOT_SHARE, HOT_ROWS = 0.1, 4096
HOT_SETTINGS = {"FLUSH_BYTES": "3GiB", "HOT_BYTES_MAX": "3GiB"}
# The limit under which `limited` tries the queries.
SMALL_MEMORY = "1GiB"
# A single run needs no warm-up, because comparing the answers was one.
time_query = seconds if os.environ.get("SIGHTLINE_BENCH_ONCE") else best


class Sightline:
    """A server whose rows are all in parts."""

    name = "sightline"
    settings = {}
    asked = itertools.count()

    def __init__(self, source=None, **settings):
        self.attach(Server(f"{self.name}-{os.getpid()}", source, **self.settings | settings))

    @classmethod
    def load_directory(cls, dataset, reuse=REUSE):
        """Returns a data directory that holds the data set."""

        def load_into(folder):
            engine = cls()
            try:
                fill(engine, dataset.schema, dataset.tables)
                engine.settle()
                engine.server.halt()
                engine.server.data.rename(folder)
            finally:
                engine.stop()

        return dataset.load_copy(cls.name, load_into, reuse)

    def attach(self, server):
        self.server = server
        self.connection = server.connect()
        self.pid = server.process.pid

    def restart(self, **settings):
        self.connection.close()
        self.server.restart(**self.settings | settings)
        self.attach(self.server)

    def settle(self):
        """Flushes the hot rows and does the maintenance that is due, so that neither happens during a measurement."""
        self.restart(FLUSH_BYTES="4KiB")
        while self.rows("SELECT count(*) FROM sys.parts WHERE tier = 'hot' AND rows > 4096")[0][0]:
            time.sleep(0.2)
        self.execute("VACUUM")

    def execute(self, script):
        """Statements, each ended by a semicolon at the end of a line."""
        for statement in script.split(";\n"):
            if statement.strip():
                self.connection.execute(statement)

    def load(self, table, pieces, options="FORMAT csv"):
        """COPY of what the pieces hold; says how fast it was."""
        size = 0

        def counted():
            nonlocal size
            for piece in pieces:
                size += len(piece)
                yield piece

        took = copy_in(self.connection, f"COPY {table} FROM STDIN ({options})", counted())
        print(f"{self.name}: COPY {table}: {size / 1e6:.0f} MB in {took:.1f} s, {size / 1e6 / took:.0f} MB/s; {load()}", flush=True)

    def load_parquet(self, table, path):
        """The rows of a file."""
        self.load(table, csv(path, 0, rows_in(path)))

    def tell_tiers(self):
        where = self.rows("SELECT tier, count(*), sum(rows), sum(bytes) FROM sys.parts GROUP BY tier ORDER BY tier")
        print(f"{self.name}: " + ", ".join(f"{tier}: {n} parts, {r} rows, {int(b) >> 20} MiB" for tier, n, r, b in where), flush=True)

    def rows(self, sql):
        with self.connection.cursor() as cursor:
            return cursor.execute(sql).fetchall()

    def best(self, sql):
        # Each time another text, as with other literals: no plan is used again.
        return time_query(lambda: self.rows(f"/* {next(self.asked)} */ {sql}"))

    def stop(self):
        self.connection.close()
        self.server.stop()


class Changed(Sightline):
    """A server in use: of each table the newest tenth is hot, and one row in a hundred of the others is deleted."""

    name = "changed"
    settings = HOT_SETTINGS

    def settle(self):
        self.execute("VACUUM")

    def load_parquet(self, table, path):
        rows = rows_in(path)
        cold = rows - int(rows * HOT_SHARE)
        self.load(table, csv(path, 0, cold))
        # Deleted and written anew, so that the answers stay those of the peers.
        first = self.connection.execute(f"SELECT * FROM {table} LIMIT 0").description[0].name
        self.execute(f"UPDATE {table} SET {first} = {first} WHERE random() < 0.01")
        for piece in csv(path, cold, rows, HOT_ROWS):
            copy_in(self.connection, f"COPY {table} FROM STDIN (FORMAT csv)", [piece])


def rows_in(path):
    import pyarrow.parquet

    return pyarrow.parquet.ParquetFile(path).metadata.num_rows


def fill(engine, schema, tables):
    """Loads the tables, which are Parquet files by name."""
    engine.execute(schema)
    for table, path in tables.items():
        engine.load_parquet(table, path)
    engine.tell_tiers()


def csv(path, start, end, piece_rows=CSV_ROWS):
    """Rows of a Parquet file as csv, in pieces: no file is written for them."""
    import pyarrow.csv
    import pyarrow.parquet

    options = pyarrow.csv.WriteOptions(include_header=False)
    file = pyarrow.parquet.ParquetFile(path)
    groups = [file.metadata.row_group(i).num_rows for i in range(file.num_row_groups)]
    firsts = [sum(groups[:i]) for i in range(len(groups))]
    wanted = [i for i, first in enumerate(firsts) if first < end and first + groups[i] > start]
    at = firsts[wanted[0]] if wanted else 0
    for batch in file.iter_batches(piece_rows, row_groups=wanted):
        rows = batch.slice(max(0, start - at), max(0, min(batch.num_rows, end - at) - max(0, start - at)))
        at += batch.num_rows
        if rows.num_rows:
            piece = io.BytesIO()
            plain = pyarrow.schema(f.with_type(pyarrow.string()) if f.type == pyarrow.string_view() else f for f in rows.schema)
            pyarrow.csv.write_csv(rows.cast(plain), piece, options)
            yield piece.getbuffer()


def datafusion_rows(tables):
    """Answers queries by DataFusion over Parquet; `tables` are files by name."""
    import datafusion

    config = datafusion.SessionConfig().with_target_partitions(THREADS)
    runtime = datafusion.RuntimeEnvBuilder().with_fair_spill_pool(MEMORY_GIB << 30)
    context = datafusion.SessionContext(config, runtime)
    for name, path in tables.items():
        context.register_parquet(name, str(path))

    def rows(sql):
        batches = context.sql(sql).collect()
        return [tuple(column[i] for column in columns) for columns, n in map(lists, batches) for i in range(n)]

    return rows


def lists(batch):
    """The columns of a batch as lists: two of them may have one name."""
    return [column.to_pylist() for column in batch.columns], batch.num_rows


def duckdb_rows(tables, file=None):
    """Answers queries by DuckDB over tables of its own, in a database file if one is named."""
    import duckdb

    if file:
        file.unlink(missing_ok=True)
    connection = duckdb.connect(str(file or ":memory:"), config={"threads": THREADS, "memory_limit": f"{MEMORY_GIB}GB"})
    connection.execute("SET enable_progress_bar = false")
    for name, path in tables.items():
        connection.execute(f"CREATE TABLE {name} AS SELECT * FROM '{path}'")
    if file:
        connection.execute("CHECKPOINT")
    return lambda sql, values=None: connection.execute(sql, values).fetchall()


def load_duckdb(dataset):
    """Returns a DuckDB database file that holds the data set."""
    import duckdb

    def load_into(folder):
        duckdb_rows(dataset.tables, folder / "data.duckdb")

    return dataset.load_copy(f"duckdb-{duckdb.__version__}", load_into) / "data.duckdb"


def open_duckdb(dataset):
    """Returns a function that runs queries on DuckDB's copy of the data set."""
    import duckdb

    # NULLs sort as in PostgreSQL, which decides what a LIMIT returns.
    config = {"threads": THREADS, "memory_limit": f"{MEMORY_GIB}GB", "default_null_order": "nulls_last_on_asc_first_on_desc"}
    connection = duckdb.connect(str(load_duckdb(dataset)), read_only=True, config=config)
    connection.execute("SET enable_progress_bar = false")
    return lambda sql, values=None: connection.execute(sql, values).fetchall()


class Peer:
    """An engine in a process of its own, so that its memory can be told from ours."""

    def __init__(self, name, make):
        self.name = name
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.Process(target=Peer.serve, args=(theirs, make), daemon=True)
        self.process.start()
        self.pid = self.process.pid
        self.answer()

    @staticmethod
    def serve(pipe, make):
        try:
            rows = make()
            pipe.send(None)
        except Exception as error:
            pipe.send(RuntimeError(str(error)))
            return
        while True:
            call, *arguments = pipe.recv()
            try:
                pipe.send(rows(*arguments) if call == "rows" else time_query(lambda: rows(*arguments)))
            except Exception as error:
                pipe.send(RuntimeError(str(error)))

    def call(self, *call):
        self.pipe.send(call)
        return self.answer()

    def answer(self):
        answer = self.pipe.recv()
        if isinstance(answer, Exception):
            raise answer
        return answer

    def rows(self, sql, values=None):
        return self.call("rows", sql, values) if values else self.call("rows", sql)

    def best(self, sql):
        return self.call("best", sql)

    def stop(self):
        self.process.terminate()
        self.process.join()


def start_peer(name, dataset):
    opens = {"datafusion": lambda d: datafusion_rows(d.tables), "chdb": clickhouse.open_chdb, "duckdb": open_duckdb}
    return Peer(name, lambda: opens[name](dataset))


def check(engines, queries):
    """Compares answers with those of the last engine, the oracle; stops if ours differ. Answers the queries that each
    engine has right."""
    *others, oracle = engines
    wrong = {e.name: [] for e in others}
    for number, query in queries.items():
        wanted = oracle.rows(query.reference or query.text_for(oracle))
        for engine in others:
            try:
                right = answers.right(query, engine.rows(query.text_for(engine)), wanted, oracle)
            except Exception as error:
                print(f"q{number} {engine.name}: {error}", file=sys.stderr)
                right = False
            if not right:
                wrong[engine.name].append(number)
    for name, numbers in wrong.items():
        right = len(queries) - len(numbers)
        print(f"{name}: {right} of {len(queries)} answers equal DuckDB's" + (f", wrong: {numbers}" if numbers else ""), flush=True)
    ours = {number for e in others if isinstance(e, Sightline) for number in wrong[e.name]}
    if ours and not os.environ.get("SIGHTLINE_BENCH_WRONG"):
        raise SystemExit("bench: wrong answers have no speed (SIGHTLINE_BENCH_WRONG=1 measures the others)")
    return {n: q for n, q in queries.items() if n not in ours}


def measure(engines, queries):
    """By round, by engine, by query: seconds."""
    rounds = []
    for number in range(ROUNDS):
        times = {e.name: {} for e in engines}
        for query in queries.values():
            turn = (number + query.number) % len(engines)
            for engine in engines[turn:] + engines[:turn]:
                times[engine.name][query.number] = engine.best(query.text_for(engine))
        totals = ", ".join(f"{name} {sum(t.values()):.3f} s" for name, t in times.items())
        print(f"round {number + 1}: {totals}; {load()}", flush=True)
        rounds.append(times)
    return rounds


def geomean(times):
    """Of seconds, shifted."""
    return math.exp(statistics.fmean(math.log(t + SHIFT_S) for t in times.values())) - SHIFT_S


def report(engines, rounds):
    """Prints the times. Returns our ratio to each peer by measure, as the median of the rounds. Of our states the worse counts."""
    ours = [e.name for e in engines if isinstance(e, Sightline)]
    worse = max(ours, key=lambda name: statistics.median(sum(r[name].values()) for r in rounds))
    names = [e.name for e in engines]
    peers = [name for name in names if name not in ours]

    def line(what, values, ratios):
        print(f"{what:>8}" + "".join(f"{values[n] * 1000:12.1f}" for n in names) + "".join(f"{ratios[n]:13.2f}" for n in peers))

    print(f"\n{'ms':>8}" + "".join(f"{name:>12}" for name in names) + "".join(f"{'/' + name:>13}" for name in peers))
    by_query = {}
    for query in rounds[0][names[0]]:
        values = {n: statistics.median(r[n][query] for r in rounds) for n in names}
        by_query[query] = {n: values[worse] / values[n] for n in peers}
        line(f"q{query}", values, by_query[query])
    ratios = {"geomean": {}, "worst": {}}
    for what, one in [("total", lambda times: sum(times.values())), ("shifted", geomean)]:
        values = {n: statistics.median(one(r[n]) for r in rounds) for n in names}
        ratios[what] = {n: statistics.median(one(r[worse]) / one(r[n]) for r in rounds) for n in peers}
        line(what, values, ratios[what])
    for peer in peers:
        ratios["geomean"][peer] = statistics.geometric_mean(r[peer] for r in by_query.values())
        ratios["worst"][peer], worst = max((r[peer], query) for query, r in by_query.items())
        print(f"ratios to {peer}: geometric mean {ratios['geomean'][peer]:.2f}, worst {ratios['worst'][peer]:.2f} (q{worst})")
    print(f"ratios are those of {worse}; {load()}; peak RSS: " + ", ".join(f"{e.name} {peak_rss_mib(e.pid)} MiB" for e in engines))
    return ratios


def measure_first_runs(dataset, directory, peers, queries):
    """Starts each engine and runs every query once. Returns the ratio of the totals to each peer, as the median of the rounds."""

    def run_once(engine):
        try:
            return {n: seconds(lambda: engine.rows(query.text_for(engine))) for n, query in queries.items()}
        finally:
            engine.stop()

    ratios = {peer: [] for peer in peers}
    for number in range(ROUNDS):
        ours = run_once(Sightline(directory))
        for peer in peers:
            theirs = run_once(start_peer(peer, dataset))
            behind = sorted(queries, key=lambda n: theirs[n] - ours[n])[:8]
            print(f"first runs, round {number + 1}: sightline {sum(ours.values()):.3f} s, {peer} {sum(theirs.values()):.3f} s; furthest behind, ms: "
                  + ", ".join(f"q{n} {ours[n] * 1000:.0f} to {theirs[n] * 1000:.0f}" for n in behind) + f"; {load()}", flush=True)
            ratios[peer].append(sum(ours.values()) / sum(theirs.values()))
    medians = {peer: statistics.median(rounds) for peer, rounds in ratios.items()}
    print("first runs: " + ", ".join(f"{ratio:.2f} to {peer}" for peer, ratio in medians.items()), flush=True)
    return medians


def chosen(queries):
    """Those named by SIGHTLINE_BENCH_QUERIES=18,28, or all."""
    wanted = [int(n) for n in os.environ.get("SIGHTLINE_BENCH_QUERIES", "").split(",") if n]
    return {n: queries[n] for n in wanted} or queries


def explain(engine, queries):
    """What our plans do, to see where the time goes."""
    for number, query in queries.items():
        print(f"\nq{number}: {query.text}")
        for (line,) in engine.rows("EXPLAIN ANALYZE " + query.text):
            print("  " + line)


def limited(engine, queries):
    """Starts the server again with little memory, and tells which queries run to their end."""
    engine.server.restart(MEMORY_LIMIT=SMALL_MEMORY)
    refused = []
    with engine.server.connect() as connection:
        for number, query in queries.items():
            try:
                connection.execute(query.text).fetchall()
            except psycopg.errors.OutOfMemory:
                refused.append(number)
    print(f"with memory_limit = {SMALL_MEMORY}: {len(queries) - len(refused)} of {len(queries)} queries answer"
          + (f", 53200: {refused}" if refused else "") + f"; peak RSS {peak_rss_mib(engine.server.process.pid)} MiB", flush=True)


def run(dataset, peers, first_runs=False):
    """Loads, checks, measures and reports; stops the engines in any case. The last of the peers is the oracle."""
    print(f"{dataset.name}: scale {SCALE:g}, {THREADS} threads, {MEMORY_GIB} GiB each, {os.cpu_count()} cores; {load()}", flush=True)
    queries = chosen(dataset.queries)
    with contextlib.ExitStack() as running:
        engines = []

        def add(engine):
            running.callback(engine.stop)
            engines.insert(0, engine)

        # The peers are forked before pyarrow has threads here.
        add(start_peer(peers[-1], dataset))
        for name in reversed(peers[:-1]):
            if name not in WITHOUT:
                add(start_peer(name, dataset))
        if "changed" not in WITHOUT:
            add(Changed(Changed.load_directory(dataset)))
        directory = Sightline.load_directory(dataset)
        add(Sightline(directory))
        if os.environ.get("SIGHTLINE_BENCH_EXPLAIN"):
            explain(engines[0], queries)
        queries = check(engines, queries)
        ratios = report(engines, measure(engines, queries))
        if "limited" not in WITHOUT:
            limited(engines[0], queries)
    if first_runs and "first" not in WITHOUT:
        databases = [peer for peer in peers if peer != "datafusion" and peer not in WITHOUT]
        ratios["first"] = measure_first_runs(dataset, directory, databases, queries)
    return ratios


def verdict(what, ratio, goal, at_least=False):
    met = ratio >= goal if at_least else ratio <= goal
    print(f"limit {what}: {'at least' if at_least else 'at most'} {goal:g} times; it is {ratio:.2f}: {'met' if met else 'MISSED'}", flush=True)


def judge_totals(ratios, goals):
    """A verdict for each peer that took part."""
    for peer, ratio in ratios["total"].items():
        verdict(f"total to {peer}", ratio, goals[peer])
