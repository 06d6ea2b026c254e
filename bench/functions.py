"""Scalar functions over a million rows, one call at a time, beside their equivalents in DuckDB."""

import re
import statistics
from contextlib import ExitStack

import answers
import engines
import functions_data
from common import CACHE, HERE, SCALE
from dataset import Dataset
from made import generated

ROWS = int(1_000_000 * SCALE)
RATIO_MAX = 1.5


def read_calls() -> list[tuple[str, str]]:
    """Each call in our SQL and in DuckDB's."""
    lines = (HERE / "functions/calls.txt").read_text().splitlines()
    pairs = [line.partition("  =>  ") for line in lines if line and not line.startswith("#")]
    return [(ours, theirs or ours) for ours, _, theirs in pairs]


def list_untimed(calls: list[tuple[str, str]]) -> list[str]:
    """The scalar functions of the reference that no call names."""
    section = (HERE.parent / "docs/functions.md").read_text().split("## Scalar functions\n")[1].split("\n## ")[0]
    named = {name for ours, _ in calls for name in re.findall(r"(\w+)\(", ours)}
    return sorted(set(re.findall(r"^\| `(\w+)\(", section, re.MULTILINE)) - named)


def build_query(number: int, ours: str, theirs: str) -> answers.Query:
    text, variant = (f"SELECT max({call}), count({call}) FROM samples" for call in (ours, theirs))
    return answers.Query(number, text, variants={"duckdb": variant})


def main() -> None:
    calls = read_calls()
    file = generated(CACHE / f"functions-{SCALE:g}" / f"samples-{ROWS}.parquet", HERE / "functions_data.py")
    queries = engines.chosen({n: build_query(n, *call) for n, call in enumerate(calls, 1)})
    dataset = Dataset("functions", functions_data.CREATE, {"samples": file}, queries)
    with ExitStack() as running:
        peer = engines.start_peer("duckdb", dataset)
        running.callback(peer.stop)
        ours = engines.Sightline(engines.Sightline.load_directory(dataset))
        running.callback(ours.stop)
        queries = engines.check([ours, peer], queries)
        rounds = engines.measure([ours, peer], queries)
    times = {n: [statistics.median(r[e.name][n] for r in rounds) for e in (ours, peer)] for n in queries}
    ratios = {n: own / theirs for n, (own, theirs) in times.items()}
    print(f"\n{'ratio':>7}{'ms':>9}{'DuckDB':>9}  call")
    for n in sorted(ratios, key=ratios.__getitem__, reverse=True):
        print(f"{ratios[n]:7.2f}{times[n][0] * 1000:9.1f}{times[n][1] * 1000:9.1f}  q{n} {calls[n - 1][0]}")
    print(f"not called by name: {' '.join(list_untimed(calls))}")
    print(f"{sum(ratio > RATIO_MAX for ratio in ratios.values())} of {len(ratios)} calls are above {RATIO_MAX}")
    engines.verdict("geometric mean to DuckDB", statistics.geometric_mean(ratios.values()), 1.0)


if __name__ == "__main__":
    main()
