"""What the checksums of parts add to the CPU time of first runs, by sampling: no setting turns them off."""

import re
import signal
import statistics
import subprocess
import time
from pathlib import Path

import engines
import groups
import series
import tpch
import web
from common import CACHE, ROUNDS, choose_parts, load
from dataset import Dataset

CHECKING = re.compile(r"crc32fast|sightline_(parts|storage)::integrity")
SAMPLES = CACHE / "checksums.perf"
GOAL = 1.03


def record_first_runs(dataset: Dataset, directory: Path) -> None:
    SAMPLES.unlink(missing_ok=True)
    engine = engines.Sightline(directory)
    command = ["perf", "record", "--quiet", "--no-buildid", "--event=cpu-clock", "--freq=2000", f"--pid={engine.pid}"]
    try:
        with subprocess.Popen([*command, f"--output={SAMPLES}"]) as perf:
            try:
                while not (SAMPLES.exists() and SAMPLES.stat().st_size):
                    if perf.poll() is not None:
                        raise SystemExit("bench: perf failed; it needs root, or kernel.perf_event_paranoid = 1")
                    time.sleep(0.05)
                for query in dataset.queries.values():
                    engine.rows(query.text)
            finally:
                perf.send_signal(signal.SIGINT)
    finally:
        engine.stop()


def measure_ratio(dataset: Dataset, directory: Path) -> float:
    """All samples, divided by those outside the checks."""
    record_first_runs(dataset, directory)
    command = ["perf", "script", "--fields=ip,sym", f"--input={SAMPLES}"]
    samples = subprocess.check_output(command, text=True).splitlines()
    checking = sum(1 for sample in samples if CHECKING.search(sample))
    if not checking:
        raise SystemExit("bench: no sample is in a check; the binary needs its symbols")
    print(f"{dataset.name}: {checking} of {len(samples)} samples are in checks; {load()}", flush=True)
    return len(samples) / (len(samples) - checking)


def main() -> None:
    for module in choose_parts({"web": web, "tpch": tpch, "groups": groups, "series": series}):
        dataset = module.generate_dataset()
        directory = engines.Sightline.load_directory(dataset)
        ratio = statistics.median(measure_ratio(dataset, directory) for _ in range(ROUNDS))
        engines.verdict(f"of {dataset.name} with checks to without ({ratio - 1:+.1%})", ratio, GOAL)


if __name__ == "__main__":
    main()
