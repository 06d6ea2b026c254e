"""Random events and calls that `test_behaviour.py` shares with the recorder of chDB's answers."""

import hashlib
import random
from collections.abc import Iterable

USERS = 10_000
START = 1_767_225_600  # 2026-01-01 UTC
STEPS = "kind = 'a', kind = 'b', kind = 'c', kind = 'd'"
OVERLAPPING = "kind IN ('a', 'b'), kind IN ('b', 'c'), kind IN ('a', 'c'), kind IN ('c', 'd')"
PATTERNS = [
    "(?1)(?2)",
    "(?1).*(?3)",
    "(?1).(?3)",
    "(?1)(?2).*(?1)",
    "(?1)(?t<=5)(?2)",
    "(?1)(?t>20)(?2)",
    "(?1)(?t==3)(?2)",
]

# In ClickHouse's spelling, which Sightline accepts. `at` has ties, whose order ClickHouse leaves open in sequences.
CALLS = [
    *(f"windowFunnel({window})(at, {STEPS})" for window in (0, 10, 60)),
    f"windowFunnel(20)(at, {OVERLAPPING})",
    f"windowFunnel(30, 'strict_order')(at, {STEPS})",
    f"windowFunnel(30, 'strict_deduplication')(at, {STEPS})",
    f"windowFunnel(30, 'strict_order', 'strict_deduplication')(at, {STEPS})",
    f"windowFunnel(30, 'strict_order')(at, {OVERLAPPING})",
    f"windowFunnel(30, 'strict_deduplication')(at, {OVERLAPPING})",
    f"windowFunnel(20, 'strict_once')(at, {OVERLAPPING})",
    f"retention({STEPS})",
    *(f"sequenceCount('{pattern}')(distinct_at, {STEPS})" for pattern in PATTERNS),
    f"sequenceMatch('(?1).*(?2).*(?3)')(distinct_at, {STEPS})",
]


def generate_events(users: int = USERS) -> list[tuple[int, int, int, str]]:
    """Rows of user, time, a time without ties, and kind. Times are seconds since 1970."""
    rng, rows = random.Random(1), []
    for user in range(users):
        for second in rng.sample(range(60), rng.randint(1, 12)):
            rows.append((user, START + rng.randrange(20) * 3, START + second, rng.choice("aaabbbccdx")))
    rng.shuffle(rows)
    return rows


def digest_answers(answers: Iterable[str]) -> str:
    """Of the answers of all users in order, whichever engine has printed them."""
    text = "\n".join(answer.strip("[]{}").replace("t", "1").replace("f", "0") for answer in answers)
    return hashlib.sha256(text.encode()).hexdigest()[:16]
