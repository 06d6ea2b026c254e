"""The same queries on an encrypted server and on a plain one. All answers are compared with DuckDB's."""

import statistics
from contextlib import ExitStack

import engines
import groups
import series
import tpch
import web
from common import choose_parts
from dataset import Dataset

GOAL = 1.15
# Constant, so that SIGHTLINE_BENCH_REUSE can open an earlier run's directory.
MASTER_KEY = "c2lnaHRsaW5lLWJlbmNobWFyay1tYXN0ZXIta2V5ISE="
# The column cache holds decrypted values, so only without it does every run decrypt.
CACHE_SIZES = {"without the column cache": "0", "with the column cache": "auto"}


class Encrypted(engines.Sightline):
    name = "encrypted"
    settings = {"ENCRYPTION": "true", "SECRET_KEY_COMMAND": f"echo {MASTER_KEY}"}


def check_encrypted(engine: Encrypted) -> None:
    [(parts, plain)] = engine.rows("SELECT sum(parts), sum(plain_parts) FROM sys.encryption")
    if plain or not parts:
        raise SystemExit(f"bench: {plain} of the encrypted server's {parts} parts are plain")


def compare_queries(dataset: Dataset, oracle: engines.Peer) -> None:
    with ExitStack() as running:
        plain = engines.Sightline(engines.Sightline.load_directory(dataset))
        running.callback(plain.stop)
        encrypted = Encrypted(Encrypted.load_directory(dataset))
        running.callback(encrypted.stop)
        check_encrypted(encrypted)
        for case, size in CACHE_SIZES.items():
            plain.restart(COLUMN_CACHE_SIZE=size)
            encrypted.restart(COLUMN_CACHE_SIZE=size)
            queries = engines.check([plain, encrypted, oracle], engines.chosen(dataset.queries))
            rounds = engines.measure([plain, encrypted], queries)
            report_ratios(f"{dataset.name} {case}", [(times[encrypted.name], times[plain.name]) for times in rounds])


def report_ratios(what: str, rounds: list[tuple[dict[int, float], dict[int, float]]]) -> None:
    """Each round has the seconds by query, encrypted and plain."""
    ratios = {n: statistics.median(encrypted[n] / plain[n] for encrypted, plain in rounds) for n in rounds[0][0]}
    worst, number = max((ratio, number) for number, ratio in ratios.items())
    print(f"{what}: geometric mean {statistics.geometric_mean(ratios.values()):.2f}, worst {worst:.2f} (q{number})")
    total = statistics.median(sum(encrypted.values()) / sum(plain.values()) for encrypted, plain in rounds)
    engines.verdict(f"of encrypted to plain, {what}", total, GOAL)


def main() -> None:
    modules = choose_parts({"web": web, "tpch": tpch, "groups": groups, "series": series})
    datasets = [module.generate_dataset() for module in modules]
    with ExitStack() as running:
        # Forked before a load gives pyarrow threads.
        oracles = [engines.start_peer("duckdb", dataset) for dataset in datasets]
        for oracle in oracles:
            running.callback(oracle.stop)
        for dataset, oracle in zip(datasets, oracles, strict=True):
            compare_queries(dataset, oracle)


if __name__ == "__main__":
    main()
