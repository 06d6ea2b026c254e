"""How node.tar.gz was made. It ran once, with tests/scenarios in PYTHONPATH and SIGHTLINE_IT_BINARY set."""

import contextlib
import shutil
import subprocess
from pathlib import Path

from cluster import Cluster

HERE = Path(__file__).resolve().parent

with Cluster(2) as cluster:
    node, learner = cluster.nodes
    cluster.remove(learner)
    login = ["-h", node.host, "-p", str(node.port), "-U", "sightline", "-d", "sightline"]
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", *login, "-f", HERE / "make.sql"], check=True)
    cluster.run_once("ALTER CLUSTER MOVE DATABASE acme TO GROUP 9")
    cluster.run_once("ALTER CLUSTER ISOLATE DATABASE acme")
    # Two groups have globex in transit at the end, and that is only in the log.
    node.environment = {"SIGHTLINE_TEST_DIE_AT": "move::imported 1"}
    node.restart()
    cluster.wait_settled()
    with contextlib.suppress(OSError):
        cluster.run_once("ALTER CLUSTER MOVE DATABASE globex TO GROUP 10")
    node.process.wait(60)
    shutil.copy(cluster.key, node.data / "secret.key")
    subprocess.run(["tar", "-czf", HERE / "node.tar.gz", "--exclude=LOG*", "-C", node.data, "."], check=True)
