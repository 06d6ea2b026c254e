"""Runs a batch of tests in one process, which leaves neither children nor temporary files behind.

A process that runs several tests prints `@@ start ARGUMENT` before each and `@@ end STATUS` after it. It may stop after
a failure.
"""

import os
import re
import select
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from catalog import Test
from results import Result

MARKER = re.compile(r"@@ (start|end) (.+)\n")
# A little above the limit in the harnesses, which can say where a test hangs.
TEST_SECONDS = 250.0
LARGE_FACTOR = 20


class Stopped(Exception):
    """The run was interrupted, or its time is up."""


@contextmanager
def start_process(batch: list[Test]) -> Iterator[subprocess.Popen[bytes]]:
    first = batch[0]
    with tempfile.TemporaryDirectory(prefix="sl-", ignore_cleanup_errors=True) as scratch:
        # As root, tests run PostgreSQL and MariaDB under other users.
        os.chmod(scratch, 0o1777)
        with subprocess.Popen(
            [*first.command, *(test.argument for test in batch)],
            cwd=first.folder,
            env=os.environ | first.environment | {"TMPDIR": scratch},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            process_group=0,
        ) as process:
            try:
                yield process
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)


def read_lines(process: subprocess.Popen[bytes], limit: float, stop: threading.Event) -> Iterator[str]:
    """Reads until the process ends, even if a child holds the pipe open. Each marker restarts the time limit."""
    assert process.stdout
    deadline, pending = time.monotonic() + limit, b""
    while not stop.is_set():
        if time.monotonic() > deadline:
            raise TimeoutError(f"killed at the time limit of {limit:.0f} s")
        has_ended = process.poll() is not None
        is_readable = select.select([process.stdout], [], [], 0.1)[0]
        if is_readable and (chunk := os.read(process.stdout.fileno(), 1 << 16)):
            *lines, pending = (pending + chunk).split(b"\n")
            for line in (line.decode(errors="replace") + "\n" for line in lines):
                if MARKER.fullmatch(line):
                    deadline = time.monotonic() + limit
                yield line
        elif has_ended:
            yield pending.decode(errors="replace")
            return
        else:
            time.sleep(0.005)
    raise Stopped


def run_batch(batch: list[Test], stop: threading.Event) -> list[Result]:
    """Returns at least one result. Tests that the process did not reach after a failure have none."""
    by_argument = {test.argument: test for test in batch}
    current = None if batch[0].group else batch[0]
    results: list[Result] = []
    lines: list[str] = []
    started = time.monotonic()

    def build_result(test: Test, status: str) -> Result:
        return Result(test.tier, test.name, status, time.monotonic() - started, "".join(lines))

    def list_unreported() -> list[Test]:
        return [test for test in batch if all(result.name != test.name for result in results)]

    try:
        with start_process(batch) as process:
            for line in read_lines(process, TEST_SECONDS * (LARGE_FACTOR if batch[0].is_large else 1), stop):
                marker = MARKER.fullmatch(line)
                if marker and marker[1] == "start":
                    current = by_argument.get(marker[2])
                elif marker and current:
                    results.append(build_result(current, marker[2]))
                    current, lines, started = None, [], time.monotonic()
                else:
                    lines.append(line)
        code = process.returncode
        ending = f"the process ended with {signal.Signals(-code).name if code < 0 else f'status {code}'}"
    except Stopped:
        return results + [build_result(test, "unfinished") for test in list_unreported()[:1]]
    except OSError as error:
        code, ending = 1, f"---- runner ----\n{error}"

    if code == 0 and not batch[0].group:
        return [build_result(batch[0], "skipped" if "0 passed; 0 failed; 1 ignored" in "".join(lines) else "passed")]
    lines.append(f"\n{ending}\n")
    if current:
        return [*results, build_result(current, "failed")]
    failures = [result for result in results if result.status == "failed"]
    if failures:
        # A fixture may have found a panic in the server's log afterwards.
        failures[-1].output += "".join(lines[:-1])
    elif code != 0 or list_unreported():
        # A shared fixture failed, and any of its tests may be the cause.
        return [build_result(test, "failed") for test in batch]
    return results
