"""The scores of the Numenta Anomaly Benchmark (NAB) and of the Turing Change Point Dataset (TCPD)."""

import numpy as np


def weigh_position(position):
    """NAB's scaled sigmoid. A window spans the positions from -1 to 0."""
    return -1.0 if position > 3 else 2 / (1 + np.exp(5 * position)) - 1


def score_nab_series(incidents, detections):
    """The raw score of NAB's standard profile, and the number of windows."""
    windows = [
        (rows[0], rows[-1]) for rows in map(np.flatnonzero, (incidents == n for n in incidents.dropna().unique()))
    ]
    probation = min(int(0.15 * len(incidents)), 750)
    hits, false_alarms = {}, 0.0
    for row in sorted(row for row in detections if row >= probation):
        start, end = max((window for window in windows if window[0] <= row), default=(None, None))
        if start is None:
            false_alarms -= 1
        elif row <= end:
            hits.setdefault(start, weigh_position((row - end - 1) / (end - start + 1)) / weigh_position(-1))
        else:
            false_alarms += weigh_position((row - end) / (end - start))
    return sum(hits.get(start, -1) for start, _ in windows) + 0.11 * false_alarms, len(windows)


def score_nab(metrics, found):
    """NAB's standard score, from 0 without detections to 100. `found` has pairs of a series and its row, from 1."""
    scores = [
        score_nab_series(rows.incident.astype(float), [int(n) - 1 for series, n in found if series == name])
        for name, rows in metrics.groupby("series")
    ]
    raw, windows = np.sum(scores, axis=0)
    return 100 * (raw + windows) / (2 * windows)


def count_matches(marks, found):
    """How many marks have a change point of their own within five rows."""
    unused = set(found)
    for mark in sorted(marks):
        if near := [point for point in unused if abs(point - mark) <= 5]:
            unused.remove(min(near, key=lambda point: (abs(point - mark), point)))
    return len(found) - len(unused)


def score_f1(annotations, found):
    """TCPD's F1, in which the first row counts as a change point."""
    annotations, found = [{0, *marks} for marks in annotations], {0, *found}
    precision = count_matches(set().union(*annotations), found) / len(found)
    recall = np.mean([count_matches(marks, found) / len(marks) for marks in annotations])
    return 2 * precision * recall / (precision + recall)
