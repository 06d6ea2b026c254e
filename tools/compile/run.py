#!/usr/bin/env python3
"""Runs a command that compiles with cargo, shows the time left, and records what each unit cost."""

import argparse
import os
import resource
import select
import signal
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from calls import Call, find_script_runs, read_compilations
from display import Display, format_status
from estimate import Estimator, Plan
from history import read_history, record_calls
from settings import count_jobs, find_user_wrapper
from units import ROCKSDB, Step, find_unbuilt_units, read_graph
from weights import Weights

# A shorter build is not worth the CPU time of an estimate.
QUIET_SECONDS = 3


class Build:
    """Follows the first of the steps."""

    def __init__(self, steps: list[Step], target: Path, log: Path, waited: float) -> None:
        self.steps, self.target, self.log, self.waited = steps, target, log, waited
        # By the clock of the file system, with which the times of build scripts are compared.
        self.start = log.stat().st_mtime
        self.estimator: Estimator | None = None
        self._planner = threading.Thread(target=self._plan_steps, daemon=True)

    def _plan_steps(self) -> None:
        # If cargo's answer has changed, the build goes on without an estimate.
        with suppress(OSError, ValueError, LookupError):
            plans = []
            for step in self.steps:
                graph = read_graph(step)
                plans.append(Plan(step, graph, find_unbuilt_units(graph, step.locate_output(self.target))))
            self.estimator = Estimator(plans, Weights(), read_history(self.target), count_jobs())

    def start_planning(self) -> None:
        # Before the first compilation, the queries would compete with cargo for the lock on its downloads.
        if not self._planner.ident and time.time() - self.start > QUIET_SECONDS and self.read_calls():
            self._planner.start()

    def read_calls(self) -> list[Call]:
        step = self.steps[0]
        if step.profile == "rocksdb":
            return [replace(call, profile="dev") for call in read_compilations(self.log, step)]
        return read_compilations(self.log, step) + find_script_runs(step.locate_output(self.target), step, self.start)

    def describe_state(self) -> str:
        now, calls = time.time(), self.read_calls()
        estimate = self.estimator.estimate_wait(calls, now) if self.estimator else None
        running = list(dict.fromkeys(call.unit.package for call in calls if not call.end))
        return format_status([step.title for step in self.steps], self.waited + now - self.start, estimate, running)

    def record_costs(self, has_succeeded: bool, cpu: float) -> None:
        if self.steps[0].profile != "rocksdb":
            calls = self.read_calls()
        else:
            calls = [Call(ROCKSDB, "rocksdb", self.start, time.time(), cpu)] if has_succeeded else []
        if calls:
            record_calls(self.target, calls)


def install_wrapper(target: Path, user_wrapper: str) -> Path:
    """Cargo caches rustc's version by the wrapper's path and time. The crate cc recognises sccache by its name."""
    script = Path(__file__).with_name("rustc.sh").read_bytes()
    path = target / "compile/wrapper" / (Path(user_wrapper).name or "rustc.sh")
    if not path.exists() or path.read_bytes() != script:
        path.parent.mkdir(parents=True, exist_ok=True)
        draft = path.with_name("draft")
        draft.write_bytes(script)
        draft.chmod(0o755)
        draft.replace(path)
    return path


def prepare_environment(target: Path, log: Path) -> dict[str, str]:
    user_wrapper = find_user_wrapper()
    environment = os.environ | {
        "RUSTC_WRAPPER": str(install_wrapper(target, user_wrapper)),
        "SIGHTLINE_RUSTC_WRAPPER": user_wrapper,
        "SIGHTLINE_COMPILE_LOG": str(log),
    }
    # Cargo now writes to a pipe.
    if os.isatty(2) and not os.environ.get("NO_COLOR") and os.environ.get("TERM") != "dumb":
        environment.setdefault("CARGO_TERM_COLOR", "always")
    return environment


def follow_process(process: subprocess.Popen[bytes], build: Build, display: Display, interval: float) -> None:
    assert process.stderr
    due = time.monotonic() + (QUIET_SECONDS if display.is_terminal else interval)
    while True:
        has_ended = process.poll() is not None
        if select.select([process.stderr], [], [], 0 if has_ended else 0.5)[0]:
            if not (data := os.read(process.stderr.fileno(), 1 << 16)):
                return
            display.pass_output(data)
        elif has_ended:
            return
        build.start_planning()
        if time.monotonic() >= due:
            display.show_status(build.describe_state())
            due = time.monotonic() + (1 if display.is_terminal else interval)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--target", type=Path, required=True, help="cargo's target folder")
    parser.add_argument("--step", type=Step, action="append", required=True, help="this step, then each that follows")
    parser.add_argument("--waited", type=float, default=0, help="the seconds that earlier steps took")
    parser.add_argument("--terminal", action="store_true", help="stderr ends up on a terminal, even if through a pipe")
    parser.add_argument("--interval", type=float, default=60, help="the seconds between two lines in a log")
    parser.add_argument("command", nargs="+")
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments()
    target, display = arguments.target.absolute(), Display(arguments.terminal)
    with tempfile.NamedTemporaryFile(prefix="sightline-compile-") as log:
        build = Build(arguments.step, target, Path(log.name), arguments.waited)
        environment = prepare_environment(target, build.log)
        # The descriptors include the lock of ./dev, and the jobserver of a make above it.
        process = subprocess.Popen(arguments.command, env=environment, stderr=subprocess.PIPE, close_fds=False)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            if signal.getsignal(number) != signal.SIG_IGN:
                signal.signal(number, lambda received, _: process.send_signal(received))
        follow_process(process, build, display, arguments.interval)
        display.close()
        status = process.wait()
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        # A full disk must not hide the compiler's own error.
        with suppress(OSError):
            build.record_costs(status == 0, usage.ru_utime + usage.ru_stime)
    return status


if __name__ == "__main__":
    # As a shell does: only a death by SIGINT tells the calling script to stop too.
    if signal.getsignal(signal.SIGINT) != signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    if (code := main()) < 0:
        with suppress(OSError):
            signal.signal(-code, signal.SIG_DFL)
        signal.raise_signal(-code)
    sys.exit(code)
