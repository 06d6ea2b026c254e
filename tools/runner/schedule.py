"""Runs tests side by side, clusters alone, and retries the failures that a slow machine explains."""

import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from catalog import Test
from process import run_batch
from results import Result, Run, is_transient

RETRIES_MAX = 5
VERDICTS = {"passed": "ok", "failed": "FAILED", "flaky": "FLAKY", "skipped": "ignored", "unfinished": "unfinished"}


def split_batches(tests: list[Test]) -> list[list[Test]]:
    """Batches are in the order of their first tests."""
    batches: list[list[Test]] = []
    latest: dict[str, list[Test]] = {}
    for test in tests:
        if test.group not in latest or len(latest[test.group]) >= test.batch_size:
            latest[test.group] = []
            batches.append(latest[test.group])
        latest[test.group].append(test)
    return batches


@dataclass
class Scheduler:
    run: Run
    threads: int
    prints_output: bool = False
    stop: threading.Event = field(default_factory=threading.Event)
    # Asked just before a test would start.
    admit_test: Callable[[Test], bool] = lambda _: True
    observe_result: Callable[[Result], None] = lambda _: None

    def run_stage(self, stage: str, tests: list[Test]) -> list[Result]:
        print(f"== {stage}", flush=True)
        started, batches = time.monotonic(), split_batches(tests)
        alone = [batch for batch in batches if batch[0].starts_cluster or self.threads == 1]
        with ThreadPoolExecutor(self.threads) as pool:
            outcomes = list(pool.map(self._finish_batch, [batch for batch in batches if batch not in alone]))
        outcomes += map(self._finish_batch, alone)
        self.run.add_result(Result(stage, "", "passed", time.monotonic() - started))
        return [result for outcome in outcomes for result in outcome]

    def retry_transient(self, tests: list[Test], results: list[Result]) -> None:
        failed = {result.name: result for result in results if result.status == "failed"}
        retried = [test for test in tests if test.name in failed and is_transient(failed[test.name].output)]
        # The tests of a failed fixture have one output, and count once.
        if len({(test.group, failed[test.name].output) for test in retried}) > RETRIES_MAX:
            print(f"more than {RETRIES_MAX} transient failures: none is retried", flush=True)
            return
        for batch in split_batches(retried):
            for result in run_batch(batch, self.stop):
                result.output = f"{result.output}\n{failed[result.name].output}"
                result.status = "flaky" if result.status == "passed" else "failed"
                self._record_result(result)

    def _finish_batch(self, batch: list[Test]) -> list[Result]:
        results: dict[str, Result] = {}
        while not self.stop.is_set():
            batch = [test for test in batch if test.name not in results and self.admit_test(test)]
            if not batch:
                break
            for result in run_batch(batch, self.stop):
                self._record_result(result)
                results[result.name] = result
        return list(results.values())

    def _record_result(self, result: Result) -> None:
        self.run.add_result(result)
        self.observe_result(result)
        output = result.output if self.prints_output or result.status == "failed" else ""
        # One write, so that the lines of threads do not mix.
        sys.stdout.write(f"test {result.name} ... {VERDICTS[result.status]} ({result.seconds:.1f} s)\n{output}")
        sys.stdout.flush()
