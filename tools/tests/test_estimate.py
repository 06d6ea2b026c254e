"""The estimate of the time left, on a made-up graph."""

import sys
import unittest

from support import REPOSITORY, make_folder, write_files

sys.path.insert(0, str(REPOSITORY / "tools/compile"))

from calls import Call  # noqa: E402
from display import format_status  # noqa: E402
from estimate import Estimate, Estimator, Plan  # noqa: E402
from history import Key, Timing  # noqa: E402
from units import Node, Step, Unit, read_graph  # noqa: E402
from weights import Weights  # noqa: E402

SECONDS = {"library": 600, "other": 600, "base": 100, "app": 40}
LIBRARY, OTHER, BASE, APP = (Unit(name, "1.0.0", name, "build") for name in SECONDS)
GRAPH = {
    LIBRARY: Node(set(), is_member=False, is_library=True),
    OTHER: Node(set(), is_member=False, is_library=True),
    BASE: Node({LIBRARY}, is_member=True, is_library=True),
    APP: Node({BASE, OTHER}, is_member=True, is_library=False),
}
TABLE = "".join(f"dev\t{name}\t{name}\tbuild\t{seconds}\n" for name, seconds in SECONDS.items())
TABLE += "dev\t*\t*\t*\t1\nclippy\t*\t*\t*\t5\nrocksdb\tlibrocksdb-sys\tbuild_script_build\trun\t1000\n"


class EstimateTest(unittest.TestCase):
    def estimate(self, steps, calls=(), now=0, is_cold=True, jobs=1, history=None):
        folder = make_folder(self)
        write_files(folder, {"table": TABLE})
        graphs = {text: read_graph(Step(text)) if text == "rocksdb" else GRAPH for text in steps}
        plans = [Plan(Step(text), graph, set(graph) if is_cold else set()) for text, graph in graphs.items()]
        return Estimator(plans, Weights(folder / "table"), history or {}, jobs).estimate_wait(list(calls), now)

    def test_cores_help_only_down_to_the_longest_chain(self):
        seconds = [self.estimate(["test"], jobs=jobs).seconds for jobs in (1, 2, 64)]
        self.assertEqual(seconds, [1340, 670, 640])

    def test_only_what_depends_on_an_edit_counts(self):
        self.assertEqual(self.estimate(["test"], [Call(BASE, "dev", 0)], now=10, is_cold=False).seconds, 130)

    def test_later_steps_share_the_dependencies(self):
        self.assertEqual(self.estimate(["rocksdb", "clippy", "test"]).seconds, 1000 + 1210 + 140)
        warm = self.estimate(["clippy", "test"], [Call(BASE, "clippy", 0)], is_cold=False)
        self.assertEqual(warm.seconds, 10 + 140)

    def test_the_pace_of_this_machine_scales_the_rest(self):
        observed = self.estimate(["test"], [Call(LIBRARY, "dev", 0, 300)], now=300)
        self.assertAlmostEqual(observed.seconds, 740 / 2, delta=20)
        recorded = self.estimate(["test"], history={Key("dev", "other", "other", "build"): Timing(1200, False, 1200)})
        self.assertAlmostEqual(recorded.seconds, 1340 * 2, delta=70)

    def test_a_late_unit_leaves_some_time(self):
        self.assertGreater(self.estimate(["test"], [Call(APP, "dev", 0)], now=500, is_cold=False).seconds, 10)

    def test_an_unmeasured_profile_borrows_weights(self):
        self.assertEqual(self.estimate(["build --profile release"]), Estimate(1340, is_rough=True))

    def test_status(self):
        status = format_status(["RocksDB", "release build"], 120, Estimate(1080, is_rough=False), ["zstd-sys"])
        self.assertEqual(status, "[10%] RocksDB, then release build: 2 min so far, about 18 min left in all (zstd-sys)")
        self.assertEqual(format_status(["clippy"], 5, None, []), "clippy: 5 s so far")
