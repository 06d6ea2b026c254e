"""Funnels, sequences, cohorts and their kin over random events, against chDB's recorded answers and brute force."""

import itertools
import json
import random
import statistics
from collections import Counter, defaultdict
from datetime import UTC, datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import psycopg
from behaviour_cases import CALLS, OVERLAPPING, STEPS, digest_answers, generate_events
from harness import ServerTest, wait_for

EXPECTED = json.loads(Path(__file__).with_name("behaviour_expected.json").read_text())["digests"]


def copy_rows(db, table, rows):
    with db.raw.cursor().copy(f"COPY {table} FROM STDIN") as copy:
        for row in rows:
            copy.write_row(row)


def load_events(db, rows):
    db.run("CREATE TABLE raw (id int, second bigint, distinct_second bigint, kind text)")
    copy_rows(db, "raw", rows)
    db.run("""CREATE TABLE events AS
              SELECT id, second, to_timestamp(second) AS at, to_timestamp(distinct_second) AS distinct_at, kind
              FROM raw""")


def list_chains(events, steps, window, *, increase=False, once=False):
    """The times of every chain that meets the first steps, by trying all of them."""
    chains = [[n] for n, (_, kind) in enumerate(events) if kind in steps[0]]
    for chain in chains:
        first, last = events[chain[0]][0], events[chain[-1]][0]
        for n, (at, kind) in enumerate(events if len(chain) < len(steps) else []):
            if kind in steps[len(chain)] and last + increase <= at <= first + window and not (once and n in chain):
                chains.append([*chain, n])
    return [[events[n][0] for n in chain] for chain in chains]


class Aggregates(ServerTest):
    def test_ten_thousand_users_get_the_answers_of_clickhouse(self):
        load_events(self.db, generate_events())
        self.db.run("SET force_parallel_mode = on")
        rows = self.db.rows(f"SELECT {', '.join(CALLS)} FROM events GROUP BY id ORDER BY id")
        answers = zip(CALLS, zip(*rows, strict=True), strict=True)
        self.assertEqual({call: digest_answers(column) for call, column in answers}, EXPECTED)

    def test_every_plan_finds_the_longest_chain(self):
        rows, users = generate_events(200), defaultdict(list)
        load_events(self.db, rows)
        for user, at, _, kind in rows:
            users[user].append((at, kind))
        cases = {
            f"window_funnel('20 s', at, {STEPS})": ("abcd", {}),
            f"window_funnel(20, 'strict_increase', second, {STEPS})": ("abcd", {"increase": True}),
            f"window_funnel(20, 'strict_increase', at, {OVERLAPPING})": (["ab", "bc", "ac", "cd"], {"increase": True}),
            f"window_funnel(20, 'strict_once', at, {OVERLAPPING})": (["ab", "bc", "ac", "cd"], {"once": True}),
            # With 32 conditions, times no longer fit beside them in a word.
            f"window_funnel(20000000000, second * 1000000000, {STEPS}{', false' * 28})": ("abcd", {}),
        }
        expected = [
            tuple(
                str(max(map(len, list_chains(users[id], steps, 20, **modes)), default=0))
                for steps, modes in cases.values()
            )
            for id in sorted(users)
        ]
        calls, windows = ", ".join(cases), ", ".join(f"{call} OVER (PARTITION BY id)" for call in cases)
        for mode in ("off", "regress"):
            self.db.run(f"SET force_parallel_mode = {mode}")
            for query in (
                f"SELECT id, {calls} FROM events GROUP BY id ORDER BY id",
                f"SELECT min(id), {calls} FROM events GROUP BY 'user ' || id ORDER BY 1",
                f"SELECT id, {calls} FROM (SELECT * FROM events ORDER BY id LIMIT 99999) e GROUP BY id ORDER BY id",
                f"SELECT DISTINCT id, {windows} FROM events ORDER BY id",
            ):
                with self.subTest(mode=mode, query=query[-60:]):
                    self.assertEqual([row[1:] for row in self.db.rows(query)], expected)


class Relations(ServerTest):
    def setUp(self):
        super().setUp()
        rng, start = random.Random(2), datetime(2026, 1, 20, tzinfo=UTC)
        self.users = {
            user: [
                (
                    start + timedelta(hours=hour),
                    rng.choice("aabbcd"),
                    rng.choice(["ad", "mail", "shop", None]),
                    rng.randrange(9),
                )
                for hour in sorted(rng.sample(range(user * 9, 2400), rng.randint(1, 12)))
            ]
            for user in range(120)
        }
        rows = [(user, *event) for user, events in self.users.items() for event in events]
        rng.shuffle(rows)
        self.db.run("CREATE TABLE events (id int, at timestamptz, kind text, channel text, amount int)")
        copy_rows(self.db, "events", [*rows, (None, start, "a", "ad", 1), (1, None, "a", "ad", 1)])

    def check(self, call, expected, parameters=None):
        """Compares the rows in any order, with small batches in several partitions too."""

        def normalise(rows):
            return Counter(tuple(round(cell, 9) if isinstance(cell, float) else cell for cell in row) for row in rows)

        name, arguments = call.split("(", 1)
        query = f"SELECT * FROM {name}((TABLE events), entity => id, time => at, {arguments}"
        self.assertGreater(len(expected), 1)
        for mode in ("off", "regress"):
            self.db.run(f"SET force_parallel_mode = {mode}")
            self.assertEqual(normalise(self.db.raw.execute(query, parameters).fetchall()), normalise(expected), query)

    def test_funnel(self):
        attempts = defaultdict(list)
        for events in self.users.values():
            chains = list_chains([(at.timestamp(), kind) for at, kind, *_ in events], "abc", 20 * 86400)
            if chains:
                channel = next(channel for _, kind, channel, _ in events if kind == "a")
                attempts[channel].append(min(chains, key=lambda chain: (-len(chain), chain)))

        def summarise(chains):
            counts = [sum(len(chain) > n for chain in chains) for n in range(3)]
            yield "a", counts[0], None, 1.0, None
            for n in (1, 2):
                times = [timedelta(seconds=chain[n] - chain[n - 1]) for chain in chains if len(chain) > n]
                median = statistics.median(times) if times else None
                yield "abc"[n], counts[n], counts[n] / counts[n - 1], counts[n] / counts[0], median

        everyone = list(summarise(list(itertools.chain(*attempts.values()))))
        self.check("funnel(event => kind, steps => %s, within => %s)", everyone, [list("abc"), timedelta(days=20)])
        by_channel = [(channel, *row) for channel, chains in attempts.items() for row in summarise(chains)]
        self.check("funnel(event => kind, steps => '{a,b,c}', within => '20 days', by => channel)", by_channel)

    def test_sessions(self):
        expected = []
        for user, events in self.users.items():
            for at, *_ in events:
                if expected and expected[-1][0] == user and at - expected[-1][2] <= timedelta(days=3):
                    expected[-1][2:] = at, expected[-1][3] + 1
                else:
                    expected.append([user, at, at, 1])
        self.check("sessions(gap => %s)", expected, ["3 days"])
        starts = """SELECT id, start, max(at), count(*) FROM (
                      SELECT *, session_start(at, '3 days') OVER (PARTITION BY id ORDER BY at) AS start FROM events) e
                    WHERE id IS NOT NULL AND start IS NOT NULL GROUP BY 1, 2 ORDER BY 1, 2"""
        self.assertEqual([list(row) for row in self.db.raw.execute(starts)], expected)

    def test_cohorts_follow_the_time_zone(self):
        def find_week(at):
            day = at.astimezone(ZoneInfo("America/New_York")).date()
            return day - timedelta(days=day.weekday())

        last = max(find_week(events[-1][0]) for events in self.users.values())
        cohorts, expected = defaultdict(list), []
        for events in self.users.values():
            cohorts[find_week(events[0][0])].append({find_week(at) for at, kind, *_ in events if kind != "a"})
        for cohort, members in cohorts.items():
            for period in range((last - cohort).days // 7 + 1):
                week = cohort + timedelta(weeks=period)
                active = sum(week in weeks for weeks in members)
                expected.append((cohort, period, active, active / len(members), week < last))
        self.db.run("SET TimeZone = 'America/New_York'")
        self.check("cohorts(period => 'week', active => kind <> 'a')", expected)

    def test_paths(self):
        forward, backward = Counter(), Counter()
        for events in self.users.values():
            kinds = [kind for kind, _ in itertools.groupby(kind for _, kind, *_ in events)]
            if "c" in kinds:
                at = kinds.index("c")
                after, before = kinds[at:][:4], kinds[: at + 1][-4:]
                for links, path, first in ((forward, after, 1), (backward, before, 5 - len(before))):
                    links.update(
                        (n, f"{n}: {a}", f"{n + 1}: {b}") for n, (a, b) in enumerate(itertools.pairwise(path), first)
                    )
        self.check("paths(event => kind, start => 'c', depth => 3)", [(*link, n) for link, n in forward.items()])
        self.check("paths(event => kind, finish => 'c', depth => 3)", [(*link, n) for link, n in backward.items()])

    def test_attribution(self):
        models = {
            "first": lambda ages: [1] + [0] * (len(ages) - 1),
            "last": lambda ages: [0] * (len(ages) - 1) + [1],
            "linear": lambda ages: [1] * len(ages),
            "position": lambda ages: [0.4, *[0.2 / max(1, len(ages) - 2)] * (len(ages) - 2), 0.4][: len(ages)],
            "time_decay": lambda ages: [0.5 ** (age / timedelta(days=7)) for age in ages],
        }
        for model, weigh in models.items():
            conversions, values = Counter(), Counter()
            for events in self.users.values():
                touches = []
                for at, kind, channel, amount in events:
                    touches += [(at, channel)] if channel else []
                    if kind == "d":
                        recent = [touch for touch in touches if at - touch[0] <= timedelta(days=15)] or [(at, None)]
                        weights = weigh([at - touched for touched, _ in recent])
                        for (_, credited), weight in zip(recent, weights, strict=True):
                            conversions[credited] += weight / sum(weights)
                            values[credited] += amount * weight / sum(weights)
                        touches = []
            call = f"attribution(channel => channel, conversion => kind = 'd', value => amount, model => '{model}'"
            self.check(f"{call}, within => '15 days')", [(name, n, values[name]) for name, n in conversions.items()])

    def test_rfm(self):
        today = max(events[-1][0] for events in self.users.values()).date()
        measures = {
            user: ((events[-1][0].date() - today).days, len(events), sum(event[3] for event in events))
            for user, events in self.users.items()
        }
        rows = self.db.raw.execute("SELECT * FROM rfm((TABLE events), id, at, amount) ORDER BY entity").fetchall()
        for row, (user, own) in zip(rows, measures.items(), strict=True):
            below = [sum(other[n] < own[n] for other in measures.values()) for n in range(3)]
            scores = [min(5, 1 + 5 * count // (len(measures) - 1)) for count in below]
            self.assertEqual(row[:7], (user, -own[0], *own[1:], *scores))
            self.assertEqual(row[7] == "champion", scores[0] == 5 and scores[1] >= 4)


class Limits(ServerTest):
    @classmethod
    def settings(cls):
        return {"memory_limit": "256MiB"}

    def test_groups_spill_and_one_large_group_is_refused(self):
        self.db.run("SET statement_memory_limit = '4MB'")
        events = "(SELECT n % 20000 AS id, n / 20000 AS at FROM generate_series(0, 399999) n) events"
        levels = f"SELECT window_funnel(9, at, at = id % 10, at = 12) AS level FROM {events} GROUP BY id"
        counts = self.db.rows(f"SELECT level, count(*) FROM ({levels}) l GROUP BY 1 ORDER BY 1")
        self.assertEqual(counts, [("1", "6000"), ("2", "14000")])
        spilling = f"EXPLAIN ANALYZE SELECT sequence_count('(?1)', at, true) FROM {events} GROUP BY id"
        self.assertRegex(self.db.run(spilling), r"spill_count=[1-9]")
        self.assertRegex(self.db.error(f"SELECT window_funnel(9, at, true) FROM {events}"), "^53200")
        self.assertRegex(self.db.error(f"SELECT * FROM sessions((SELECT * FROM {events}), 1, at, 5)"), "^53200")

    def test_a_timeout_stops_a_relation_function(self):
        # Few rows, which take the function quadratic time: the timeout can only strike in the function's own loop.
        self.db.run("CREATE TABLE noise AS SELECT n, sin(n * n) AS y FROM generate_series(1::bigint, 80000) n")
        self.db.run("SET statement_timeout = '2s'")
        self.assertEqual(self.db.run("SELECT count_if(y < 2) FROM noise"), "80000")
        self.assertRegex(self.db.error("SELECT count(*) FROM change_points((TABLE noise), n, y, n % 4)"), "^57014")
        # The client gets its error even if the thread goes on.
        wait_for(self.server.is_idle, seconds=2)

    def test_a_timeout_stops_the_input_of_a_relation_function(self):
        self.db.run("SET statement_timeout = '200ms'")
        with self.assertRaises(psycopg.errors.QueryCanceled):
            self.db.run("""SELECT count(*) FROM funnel((SELECT n % 9 AS id, n FROM generate_series(1, 10000000000) n),
                                                       id, n, n % 1000, ARRAY[1, 2])""")
        wait_for(self.server.is_idle, seconds=10)
        self.assertEqual(self.db.run("SELECT 1"), "1")
