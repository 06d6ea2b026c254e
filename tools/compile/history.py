"""The CPU seconds of each unit's latest compilation, stored in the target folder."""

import json
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from calls import Call

FILE_NAME = "compile/history.json"


class Key(NamedTuple):
    """Has no version, so that a figure outlives an upgrade."""

    profile: str
    package: str
    crate: str
    mode: str


class Timing(NamedTuple):
    latest: float
    is_incremental: bool
    # The latest compilation that was not incremental.
    full: float | None


def make_key(call: Call) -> Key:
    return Key(call.profile, call.unit.package, call.unit.crate, call.unit.mode)


def read_history(target: Path) -> dict[Key, Timing]:
    try:
        return {Key(*key): Timing(*timing) for key, timing in json.loads((target / FILE_NAME).read_text())}
    except (OSError, ValueError, TypeError):
        return {}


def record_calls(target: Path, calls: Iterable[Call]) -> None:
    history = read_history(target)
    for call in calls:
        if call.cpu is not None:
            key, cpu = make_key(call), round(call.cpu, 2)
            earlier = history[key].full if key in history else None
            history[key] = Timing(cpu, call.is_incremental, earlier if call.is_incremental else cpu)
    draft = target / f"{FILE_NAME}.new"
    draft.parent.mkdir(parents=True, exist_ok=True)
    draft.write_text(json.dumps(list(history.items())))
    draft.replace(target / FILE_NAME)
