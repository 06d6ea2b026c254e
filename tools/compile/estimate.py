"""Estimates the time that the steps of a build still take."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from calls import Call
from history import Key, Timing, make_key
from units import ROCKSDB, Graph, Step, Unit
from weights import Weights

# How many seconds of work the expected pace counts for, against the pace that is observed.
PRIOR_SECONDS = 30
# A library's dependants start once its metadata is written, after about this share of its time.
METADATA_SHARE = 0.5
# The batches of storage/rocksdb/unity-cxx.sh.
ROCKSDB_JOBS_MAX = 12


@dataclass
class Plan:
    step: Step
    graph: Graph
    unbuilt: set[Unit]


@dataclass
class Estimate:
    seconds: float
    # Whether part of it rests on the weights of another profile.
    is_rough: bool


def follow_edges(starts: Iterable[Unit], edges: Mapping[Unit, Iterable[Unit]]) -> set[Unit]:
    reached: set[Unit] = set()
    pending = list(starts)
    while pending:
        if (unit := pending.pop()) not in reached:
            reached.add(unit)
            pending += edges.get(unit, ())
    return reached


def find_stale_units(graph: Graph, changed: set[Unit]) -> set[Unit]:
    """Cargo compiles everything that depends on a unit that it compiles."""
    dependants: dict[Unit, list[Unit]] = {}
    for unit, node in graph.items():
        for dependency in node.dependencies:
            dependants.setdefault(dependency, []).append(unit)
        # Unit tests share their crate's sources.
        if unit.mode == "test":
            dependants.setdefault(unit._replace(mode="build"), []).append(unit)
    return follow_edges(changed, dependants) & graph.keys()


def measure_longest_chain(graph: Graph, seconds: Mapping[Unit, float]) -> float:
    """The time that the units would take on any number of cores."""
    # When each unit's dependants can start, and when it and all below it are complete.
    times: dict[Unit, tuple[float, float]] = {}

    def schedule_unit(unit: Unit) -> tuple[float, float]:
        if unit not in times:
            # Merging the nodes of a unit can close a cycle.
            times[unit] = 0, 0
            node, own = graph[unit], seconds.get(unit, 0)
            below = [schedule_unit(each) for each in node.dependencies if each in graph]
            usable, complete = (max((each[part] for each in below), default=0) for part in (0, 1))
            if node.is_library:
                times[unit] = usable + own * METADATA_SHARE, max(complete, usable + own)
            else:
                times[unit] = complete + own, complete + own
        return times[unit]

    return max((schedule_unit(unit)[1] for unit in graph), default=0)


class Estimator:
    """The first plan is the step that is running."""

    def __init__(self, plans: list[Plan], weights: Weights, history: Mapping[Key, Timing], jobs: int) -> None:
        self.plans, self.weights, self.jobs = plans, weights, jobs
        known = [(each.full, weights.rows[key]) for key, each in history.items() if each.full and key in weights.rows]
        self.usual_pace = (sum(own for own, _ in known) + PRIOR_SECONDS) / (
            sum(weight for _, weight in known) + PRIOR_SECONDS
        )

    def measure_pace(self, calls: Iterable[Call], expected: float, now: float) -> float:
        """Seconds on this machine for one second of the table. It includes other load, and incremental savings."""
        spent, work = expected * PRIOR_SECONDS, float(PRIOR_SECONDS)
        for call in calls:
            weight, seconds = self.weights.weigh(make_key(call)), (call.end or now) - call.start
            # A unit that is still running tells something only once it is late.
            if call.end or seconds > weight * expected:
                spent, work = spent + seconds, work + weight
        return spent / work

    def estimate_rocksdb(self, calls: list[Call], pace: float, now: float) -> float:
        weight = self.weights.weigh(Key("rocksdb", ROCKSDB.package, ROCKSDB.crate, ROCKSDB.mode))
        elapsed = now - min((call.start for call in calls), default=now)
        return max(weight * pace / min(self.jobs, ROCKSDB_JOBS_MAX) - elapsed, elapsed / 20)

    def estimate_step(self, plan: Plan, left: set[Unit], calls: list[Call], pace: float, now: float) -> Estimate:
        """`calls` are those of the running step, whose pace also applies to later steps of the same profile."""
        profiles = {unit: plan.step.choose_profile(plan.graph[unit].is_member) for unit in left}
        paces = {
            profile: self.measure_pace((call for call in calls if call.profile == profile), pace, now)
            for profile in set(profiles.values())
        }
        starts = {call.unit: call.start for call in calls if plan is self.plans[0] and not call.end}
        seconds = {}
        for unit, profile in profiles.items():
            whole = self.weights.weigh(Key(profile, unit.package, unit.crate, unit.mode)) * paces[profile]
            elapsed = now - starts.get(unit, now)
            seconds[unit] = max(whole - elapsed, elapsed / 10)
        total = max(sum(seconds.values()) / self.jobs, measure_longest_chain(plan.graph, seconds))
        return Estimate(total, not paces.keys() <= self.weights.profiles)

    def estimate_wait(self, calls: list[Call], now: float) -> Estimate:
        started = {call.unit for call in calls}
        running = {call.unit for call in calls if not call.end}
        pace, total = self.usual_pace, Estimate(0, is_rough=False)
        # What the steps before have to compile, by the profile of their output.
        earlier: dict[str, set[Unit]] = {}
        for plan in self.plans:
            is_running = plan is self.plans[0]
            if plan.step.profile == "rocksdb":
                # Its Rust crates serve a build script, so they are as unoptimised as those of the profile dev.
                pace = self.measure_pace((call for call in calls if call.profile == "dev"), pace, now)
                total.seconds += self.estimate_rocksdb(calls, pace, now)
                calls = []
                continue
            before = earlier.setdefault(plan.step.profile, set())
            stale = find_stale_units(plan.graph, plan.unbuilt | before | (started if is_running else set()))
            if is_running:
                # What a started unit depends on is up to date, or is running itself.
                edges = {unit: node.dependencies for unit, node in plan.graph.items()}
                left = (stale - follow_edges(started, edges)) | (running & stale)
            else:
                # Clippy leaves real output only for the dependencies.
                left = {unit for unit in stale if unit not in before or plan.graph[unit].is_member}
            before |= stale
            estimate = self.estimate_step(plan, left, calls, pace, now)
            total = Estimate(total.seconds + estimate.seconds, total.is_rough or estimate.is_rough)
        return total
