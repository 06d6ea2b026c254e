"""Distributed queries: two nodes with one core each, beside one node with one core.

`./dev bench fragments [SET]` runs the queries of `groups` (the default), `web`, `series` or `tpch`. Every node has one
thread and is pinned to its core. The client is not pinned. All answers are compared with DuckDB's."""

import importlib
import os
import shutil
import statistics
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import engines
from cluster import KEY, Cluster, Node, wait_for
from common import Server, load

SETS = ("groups", "web", "series", "tpch")
SPEEDUP_GOAL = 1.6


class Client(engines.Sightline):
    """A connection to a server that belongs to the caller."""

    def __init__(self, name: str, server: Any) -> None:
        self.name = name
        self.attach(server)


def start_two_nodes(cluster: Cluster, directory: Path, cores: list[int]) -> Node:
    """Returns the home node, once the other one has all parts."""
    shutil.copyfile(directory / "secret.key", KEY)
    home = cluster.enter_context(Node(1, None, source=directory, core=cores[0], THREADS="1"))
    wait_for(home, "SELECT true")
    cluster.enter_context(Node(2, home, core=cores[1], THREADS="1"))
    wait_for(home, "SELECT count(*) = 2 FROM sys.nodes WHERE reachable AND missing_parts = 0 AND lag = 0")
    return home


def main() -> None:
    name = sys.argv[1] if len(sys.argv) > 1 else SETS[0]
    if name not in SETS:
        raise SystemExit(f"bench: fragments has no set {name}; choose from {', '.join(SETS)}")
    cores = sorted(os.sched_getaffinity(0))
    if len(cores) < 2:
        raise SystemExit("bench: fragments needs two cores")
    dataset = importlib.import_module(name).generate_dataset()
    queries = engines.chosen(dataset.queries)
    with ExitStack() as running:
        oracle = engines.start_peer("duckdb", dataset)
        running.callback(oracle.stop)
        directory = engines.Sightline.load_directory(dataset)
        single = running.enter_context(Server(source=directory, core=cores[0], THREADS="1"))
        home = start_two_nodes(running.enter_context(Cluster()), directory, cores)
        one, two = Client("one node", single), Client("two nodes", home)
        queries = engines.check([one, two, oracle], queries)
        rounds = engines.measure([one, two], queries)
        print(f"\n{'ms':>8}{one.name:>12}{two.name:>12}{'speedup':>10}  distributed")
        for number, query in queries.items():
            alone, shared = (statistics.median(times[side.name][number] for times in rounds) for side in (one, two))
            distributed = "StageExec" in str(two.rows(f"EXPLAIN {query.text}"))
            figures = f"{alone * 1000:12.1f}{shared * 1000:12.1f}{alone / shared:10.2f}"
            print(f"{f'q{number}':>8}{figures}  {'yes' if distributed else 'no'}")
    speedup = statistics.median(sum(times[one.name].values()) / sum(times[two.name].values()) for times in rounds)
    print(load())
    engines.verdict("of the speedup with two nodes", speedup, SPEEDUP_GOAL, at_least=True)


if __name__ == "__main__":
    main()
