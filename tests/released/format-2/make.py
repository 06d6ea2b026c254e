"""How node.tar.gz was made. It ran once, with tests/scenarios in PYTHONPATH and SIGHTLINE_IT_BINARY set."""

import shutil
import subprocess
from pathlib import Path

from cluster import Cluster

HERE = Path(__file__).resolve().parent

with Cluster(2) as cluster:
    node, learner = cluster.nodes
    cluster.remove(learner)
    # The rows are written in a second term, and some of them are only in the log at the end.
    node.kill()
    node.start()
    node.wait_ready()
    login = ["-h", node.host, "-p", str(node.port), "-U", "sightline", "-d", "sightline"]
    subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", *login, "-f", HERE / "make.sql"], check=True)
    node.kill()
    shutil.copy(cluster.key, node.data / "secret.key")
    subprocess.run(["tar", "-czf", HERE / "node.tar.gz", "--exclude=LOG*", "-C", node.data, "."], check=True)
