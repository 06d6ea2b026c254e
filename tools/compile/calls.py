"""What cargo has started and finished: the log of rustc.sh, and the traces of build scripts."""

from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from units import Step, Unit


@dataclass
class Call:
    unit: Unit
    profile: str
    start: float
    end: float | None = None
    # Known once it has succeeded.
    cpu: float | None = None
    is_incremental: bool = False


def read_compilations(log: Path, step: Step) -> list[Call]:
    calls: list[Call] = []
    by_process: dict[str, Call] = {}
    # The wrapper writes numbers in the user's locale, and may be in the middle of a line.
    for line in log.read_text().replace(",", ".").split("\n")[:-1]:
        match line.split():
            case ["start", process, time, package, version, crate, mode, is_wrapped, is_incremental]:
                profile = step.profile if is_wrapped == "0" else "clippy" if step.text == "clippy" else "wrapped"
                call = Call(Unit(package, version, crate, mode), profile, float(time))
                call.is_incremental = is_incremental == "1"
                by_process[process] = call
                calls.append(call)
            case ["end", process, time, status, user, system] if process in by_process:
                by_process[process].end = float(time)
                by_process[process].cpu = float(user) + float(system) if status == "0" else None
    return calls


def find_script_runs(output: Path, step: Step, since: float) -> list[Call]:
    """No wrapper sees a build script, so its duration stands for its CPU time."""
    calls = []
    for stamp in output.glob("build/*/*/run/invoked.timestamp"):
        with suppress(FileNotFoundError):
            if (start := stamp.stat().st_mtime) >= since:
                package = stamp.parents[2].name
                call = Call(Unit(package, "", "build_script_build", "run"), step.profile, start)
                calls.append(call)
                if (end := stamp.with_name("root-output").stat().st_mtime) >= start:
                    call.end, call.cpu = end, end - start
    return calls
