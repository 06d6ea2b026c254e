"""The end of a run: its times, then each failure's name, reason and rerun command."""

import os
import shlex
import shutil
from collections import Counter

from results import Result, Run, extract_reasons

# With the lines after them, failures fit into the last 60 lines.
FAILURE_LINES = 54
REASON_LINES_MAX = 24
LINE_WIDTH = 240
CHECKS = ("format", "tidy", "scripts", "clippy")


def format_rerun_command(result: Result, run: Run) -> str:
    if result.name:
        command = "unit" if result.name.startswith("unit::") else "it"
        return f"SIGHTLINE_TEST_SEED={run.seed} ./dev {command} --exact {shlex.quote(result.name)}"
    return "./dev check" if result.stage in CHECKS else (run.folder / "command").read_text().strip()


def shorten_reason(reason: str, count: int) -> list[str]:
    """Keeps the start, and some of the end, where a traceback has its message."""
    lines = [line[:LINE_WIDTH] for line in reason.splitlines() if line.strip()]
    if len(lines) <= count or count < 5:
        return lines[:count]
    tail = count // 4
    return [*lines[: count - tail - 1], "…", *lines[-tail:]]


def format_failures(run: Run, results: list[Result]) -> list[str]:
    by_reason: dict[tuple[str, str, str], list[Result]] = {}
    for status in ("failed", "flaky"):
        for result in (result for result in results if result.status == status):
            # The tests of a Python class fail together if its fixture does.
            key = status, result.name.partition(".")[0], "\n".join(extract_reasons(run.read_log(result)))
            by_reason.setdefault(key, []).append(result)
    shown = list(by_reason.items())[: FAILURE_LINES // 3]
    lines = []
    for (status, _, reason), (first, *others) in shown:
        more = f", and {len(others)} more of its class" if others else ""
        lines.append(f"{status.upper()} [{first.stage}] {first.name}{more}".strip())
        count = min(FAILURE_LINES // len(shown) - 2, REASON_LINES_MAX)
        lines += [f"    {line}" for line in shorten_reason(reason, count)]
        lines.append(f"  rerun: {'./dev again' if others else format_rerun_command(first, run)}")
    if len(shown) < len(by_reason):
        lines.append(f"{len(by_reason) - len(shown)} more are in results.tsv; ./dev again reruns all failures")
    return lines


def print_summary(run: Run, seconds: float) -> bool:
    """Returns whether the run passed."""
    results = run.read_results()
    tests = [result for result in results if result.name]
    if len(tests) > 10:
        print("== slowest tests")
        for result in sorted(tests, key=lambda result: -result.seconds)[:10]:
            print(f"{result.seconds:6.1f} s  {result.name}")
    stages = [f"{result.stage} {result.seconds / 60:.1f}" for result in results if not result.name]
    print("== minutes:", ", ".join([*stages, f"total {seconds / 60:.1f}"]))
    for line in format_failures(run, results):
        print(line)
    free = shutil.disk_usage(run.folder).free / (1 << 30)
    print(f"{free:.0f} GiB of disk free, load {os.getloadavg()[0]:.1f}, seed {run.seed}; logs in {run.folder}")
    counts = Counter(result.status for result in results if result.name or result.status == "failed")
    others = "".join(f", {counts[status]} {status}" for status in ("flaky", "skipped", "unfinished") if counts[status])
    print(f"{counts['passed']} passed, {counts['failed']} failed{others}")
    return not counts["failed"]
