"""The history checker detects each anomaly, and finds none in a cluster whose leader is killed."""

import unittest

import nemesis
from cluster import Cluster, ClusterTest
from history import ACKNOWLEDGED, REFUSED, UNKNOWN, Append, Draw, FinalState, History, Read, find_anomalies
from workload import Workload


def append(values, start, end, outcome=ACKNOWLEDGED):
    return Append(0, values, start, end, outcome)


def read(values, start, end):
    return Read(0, values, start, end)


def draw(value, start, end, outcome=ACKNOWLEDGED):
    return Draw(value, start, end, outcome)


class Checker(unittest.TestCase):
    def expect(self, kinds, rows=(), total=0, occurrences=(), **history):
        final = FinalState([(0, value) for value in rows], total, occurrences)
        self.assertEqual({anomaly.kind for anomaly in find_anomalies(History(**history), final)}, set(kinds))

    def test_concurrent_operations_may_take_effect_in_any_order(self):
        appends = [append([1], 0, 10), append([2, 3], 1, 9)]
        self.expect([], [1, 2, 3], appends=appends, reads=[read([], 2, 8), read([3, 2], 3, 4), read([1, 2, 3], 5, 6)])
        self.expect([], sequence=[draw(2, 0, 5), draw(1, 1, 6), draw(40, 7, 8)])

    def test_an_unknown_outcome_may_take_effect_late_or_never(self):
        appends = [append([1], 0, 1, UNKNOWN), append([2], 0, 1, UNKNOWN), append([3], 2, 3)]
        self.expect([], [1, 3], appends=appends, reads=[read([3], 4, 5), read([1, 3], 6, 7)])
        for total in (1, 2):
            self.expect([], total=total, counter=[draw(1, 0, 1), draw(None, 2, 3, UNKNOWN)])

    def test_lost_row(self):
        self.expect(["lost row"], [], appends=[append([1], 0, 1)])
        self.expect(["lost row"], [], appends=[append([1], 0, 1, UNKNOWN)], reads=[read([1], 2, 3)])

    def test_refused_row(self):
        self.expect(["refused row is present"], [1], appends=[append([1], 0, 1, REFUSED)])
        dirty = {"appends": [append([1], 0, 5, REFUSED)], "reads": [read([1], 1, 2)]}
        self.expect(["refused row is present", "lost row"], [], **dirty)

    def test_duplicate_and_invented_rows(self):
        self.expect(["duplicate row"], [1, 1], appends=[append([1], 0, 1)])
        self.expect(["row that nobody wrote"], [7])

    def test_partial_transaction(self):
        self.expect(["partial transaction"], [1], appends=[append([1, 2], 0, 1, UNKNOWN)])
        self.expect(["partial transaction"], [1, 2], appends=[append([1, 2], 0, 5)], reads=[read([1], 1, 2)])

    def test_stale_read(self):
        self.expect(["stale read"], [1], appends=[append([1], 0, 1)], reads=[read([], 2, 3)])
        self.expect(["stale read"], [1], appends=[append([1], 0, 9)], reads=[read([1], 1, 2), read([], 3, 4)])

    def test_read_from_the_future(self):
        self.expect(["read from the future"], [1], appends=[append([1], 2, 3)], reads=[read([1], 0, 1)])

    def test_commits_out_of_order(self):
        appends = [append([1], 1, 2), append([2], 3, 4)]
        self.expect(["commits out of order"], [1, 2], appends=appends, reads=[read([2], 0, 5)])

    def test_reads_that_disagree(self):
        appends, reads = [append([1], 0, 9), append([2], 0, 9)], [read([1], 1, 5), read([2], 1, 5)]
        self.expect(["reads disagree on the order"], [1, 2], appends=appends, reads=reads)

    def test_sequence(self):
        self.expect(["sequence number drawn twice"], sequence=[draw(1, 0, 1), draw(1, 2, 3)])
        self.expect(["sequence went backwards"], sequence=[draw(9, 0, 1), draw(5, 0, 9), draw(1, 2, 3)])

    def test_counter(self):
        self.expect(["counter number drawn twice", "lost update"], total=1, counter=[draw(1, 0, 1), draw(1, 2, 3)])
        self.expect(["refused update is present"], total=1, counter=[draw(None, 0, 1, REFUSED)])

    def test_occurrence(self):
        self.expect(["occurrence ran twice"], occurrences=["12:00:00", "12:00:01", "12:00:00"])


class Kills(ClusterTest):
    def test_histories_are_linearizable(self):
        seed = nemesis.choose_seed()
        print(f"SIGHTLINE_TEST_SEED={seed}")
        cluster = self.enterContext(Cluster(**nemesis.SETTINGS))
        with Workload(cluster, seed, tenants=2, writers=2, watchers=1) as workload:
            faults = nemesis.Nemesis(cluster, workload, seed, hold=1)
            workload.wait_progress()
            faults.inject("kill_leader")
        workload.check()
