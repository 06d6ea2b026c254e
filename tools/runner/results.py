"""The stored results of a run: `results.tsv`, and a log for each test that printed anything."""

import re
import threading
from dataclasses import dataclass
from pathlib import Path

# libtest's heading above the message of a failure. The scenarios print it too.
HEADING = re.compile(r"^---- .* ----\n", re.M)
FIRST_PROBLEM = re.compile(r"^(error\b|ERROR\b|FAIL: |Diff in |Timeout \(|thread .* (panicked|has overflowed))", re.M)
LIBTEST_FOOTER = re.compile(r"^(failures:$|stack backtrace:|note: run with `RUST_BACKTRACE)", re.M)
# Colours, and the lines of script checks that passed.
NOISE = re.compile(r"\x1b(\[[0-9;]*m|\(B)|^.*: ok \(files: \d+\)\n", re.M)
TRANSIENT_REASON = re.compile(
    r"(timed out after \d+ s|deadline has elapsed"
    r"|[\w.]*(TimeoutError|TimeoutExpired|AdminShutdown|CannotConnectNow)\b"
    r"|AssertionError: (waited \d+ s for|the condition did not become true)"
    r"|[\w.]*ServerError: (57P01|57P03|08006|08007)"
    r"|.*Address already in use)"
)


@dataclass
class Result:
    stage: str
    # Empty for a stage as a whole.
    name: str
    # passed, failed, flaky, skipped, or unfinished if the soak's time ran out
    status: str
    seconds: float
    output: str = ""


def extract_reasons(output: str) -> list[str]:
    """Returns the message of each failure in a log, or else the log's end."""
    output = NOISE.sub("", output)
    reasons = HEADING.split(output)[1:]
    problem = FIRST_PROBLEM.search(output)
    # A panic's own report has its location.
    if problem and (not reasons or reasons[0].startswith("test panicked")):
        reasons = [output[problem.start() :]]
    reasons = [LIBTEST_FOOTER.split(reason)[0].strip() for reason in reasons]
    return reasons or ["\n".join(output.strip().splitlines()[-40:])]


def is_transient(output: str) -> bool:
    """Whether a test failed only by a deadline, an election or a port.

    A test that had to be killed does not count, because nothing has searched its server's log for a panic.
    """
    return "panic" not in output and all(map(TRANSIENT_REASON.match, extract_reasons(output)))


class Run:
    """A folder that `./dev` has created. `./dev` appends the results of its own stages."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.seed = (folder / "seed").read_text().strip()
        self._lock = threading.Lock()

    def locate_log(self, result: Result) -> Path:
        return self.folder / (re.sub(r"[^\w.@:-]", "_", result.name or result.stage) + ".log")

    def add_result(self, result: Result) -> None:
        with self._lock, (self.folder / "results.tsv").open("a") as table:
            if result.output.strip():
                self.locate_log(result).write_text(result.output)
            table.write(f"{result.stage}\t{result.name}\t{result.status}\t{result.seconds:.2f}\n")

    def read_results(self) -> list[Result]:
        """A retry replaces the first attempt."""
        rows = (line.split("\t") for line in (self.folder / "results.tsv").read_text().splitlines())
        latest = {(stage, name): Result(stage, name, status, float(seconds)) for stage, name, status, seconds in rows}
        return list(latest.values())

    def read_log(self, result: Result) -> str:
        log = self.locate_log(result)
        return log.read_text(errors="replace") if log.exists() else ""


def find_last_failures(runs: Path) -> tuple[str, list[Result]]:
    """Returns the seed and the failures of the latest run whose failed tests have not all passed since.

    Failed stages of later runs are included, so that a compile error in between hides no failed test.
    """
    settled: set[str] = set()
    failures: list[Result] = []
    for table in sorted(runs.glob("*/results.tsv"), reverse=True):
        run = Run(table.parent)
        results = run.read_results()
        failed = [result for result in results if result.status == "failed"]
        failures += [result for result in failed if (result.name or result.stage) not in settled]
        if any(result.name for result in failures):
            return run.seed, failures
        settled.update(result.name or result.stage for result in results if result.status != "unfinished")
    return "", failures
