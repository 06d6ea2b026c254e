"""Checks what the clients of one tenant saw, with the time at which each operation started and ended.

Clients add unique values to small sets, read the sets, and draw numbers. The sets must be linearizable: each operation
takes effect at one instant between its start and its end. An operation with an unknown outcome may take effect at any
time after its start, or never.
"""

import math
from collections import Counter, defaultdict, namedtuple
from dataclasses import dataclass, field
from itertools import pairwise

ACKNOWLEDGED, REFUSED, UNKNOWN = "acknowledged", "refused", "unknown"

# One transaction that adds `values` to the set `key`. `via` describes the connection and the error, for reports.
Append = namedtuple("Append", "key values start end outcome via", defaults=[""])
Read = namedtuple("Read", "key values start end via", defaults=[""])
# A call of nextval, or an increment of a counter row. Only an acknowledged one has a value.
Draw = namedtuple("Draw", "value start end outcome via", defaults=[""])
Anomaly = namedtuple("Anomaly", "kind evidence")


@dataclass
class History:
    appends: list = field(default_factory=list)
    reads: list = field(default_factory=list)
    sequence: list = field(default_factory=list)
    counter: list = field(default_factory=list)


@dataclass
class FinalState:
    """What the tenant holds after the last operation: (key, value) rows, the counter, and the schedule's rows."""

    rows: list = field(default_factory=list)
    counter: int = 0
    occurrences: list = field(default_factory=list)


def find_anomalies(history, final):
    appends, reads, rows = defaultdict(list), defaultdict(list), defaultdict(list)
    for append in history.appends:
        appends[append.key].append(append)
    for read in history.reads:
        reads[read.key].append(read)
    for key, value in final.rows:
        rows[key].append(value)
    anomalies = []
    for key in sorted({*appends, *reads, *rows}):
        last = Read(key, rows[key], math.inf, math.inf, "final state")
        anomalies += _check_contents(appends[key], [*reads[key], last])
        anomalies += _check_order(appends[key], reads[key], last)
    anomalies += _check_draws(history.sequence, "sequence")
    anomalies += _check_draws(history.counter, "counter")
    anomalies += _check_counter(history.counter, final.counter)
    anomalies += [Anomaly("occurrence ran twice", at) for at in _find_duplicates(final.occurrences)]
    return anomalies


def _find_duplicates(values):
    return [value for value, count in Counter(values).items() if count > 1]


def _check_contents(appends, reads):
    written = {value for append in appends for value in append.values}
    for read in reads:
        seen = set(read.values)
        if duplicates := _find_duplicates(read.values):
            yield Anomaly("duplicate row", (duplicates, read))
        if seen - written:
            yield Anomaly("row that nobody wrote", (seen - written, read))
        for append in appends:
            if seen.isdisjoint(append.values):
                continue
            if append.outcome == REFUSED:
                yield Anomaly("refused row is present", (append, read))
            if not seen.issuperset(append.values):
                yield Anomaly("partial transaction", (append, read))
            if append.start > read.end:
                yield Anomaly("read from the future", (append, read))


def _check_order(appends, reads, last):
    views = [(read, set(read.values)) for read in reads]
    for append in appends:
        # By this time the append had certainly taken effect.
        witnesses = [read.end for read, seen in views if not seen.isdisjoint(append.values)]
        visible_at = min([append.end if append.outcome == ACKNOWLEDGED else math.inf, *witnesses])
        if visible_at < math.inf and set(last.values).isdisjoint(append.values):
            yield Anomaly("lost row", append)
            continue
        later = {value for other in appends if other.start > visible_at for value in other.values}
        for read, seen in views:
            if seen.isdisjoint(append.values):
                if read.start > visible_at:
                    yield Anomaly("stale read", (append, read))
                elif seen & later:
                    yield Anomaly("commits out of order", (append, read))
    for (first, fewer), (second, more) in pairwise(sorted(views, key=lambda view: len(view[1]))):
        if not fewer <= more:
            yield Anomaly("reads disagree on the order", (first, second))


def _check_draws(draws, source):
    drawn = sorted((draw for draw in draws if draw.outcome == ACKNOWLEDGED), key=lambda draw: draw.value)
    latest_start = None
    for previous, draw in pairwise(drawn):
        if latest_start is None or previous.start > latest_start.start:
            latest_start = previous
        if previous.value == draw.value:
            yield Anomaly(f"{source} number drawn twice", (previous, draw))
        elif draw.end < latest_start.start:
            yield Anomaly(f"{source} went backwards", (draw, latest_start))


def _check_counter(draws, final):
    outcomes = Counter(draw.outcome for draw in draws)
    highest = max((draw.value for draw in draws if draw.outcome == ACKNOWLEDGED), default=0)
    if final < max(highest, outcomes[ACKNOWLEDGED]):
        yield Anomaly("lost update", (final, highest, outcomes))
    if final > outcomes[ACKNOWLEDGED] + outcomes[UNKNOWN]:
        yield Anomaly("refused update is present", (final, outcomes))
