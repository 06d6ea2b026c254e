"""The data tools that change schemas from several connections at once. SIGHTLINE_TEST_RUNS sets the number of runs."""

import os
import subprocess
import sys
from pathlib import Path

from cluster import ClusterTest, spawn
from tool_runs import RUN_CLIENTS

RUNS = os.environ.get("SIGHTLINE_TEST_RUNS", "20")
# PostgreSQL refuses to run as root, so another user keeps its identity.
ISOLATE = ["unshare", "--net", *([] if os.geteuid() == 0 else ["--map-current-user", "--keep-caps"])]


class Tools(ClusterTest):
    def test_dbt_on_one_node(self):
        self.repeat_tool("dbt", 1)

    def test_dbt_through_three_nodes(self):
        self.repeat_tool("dbt", 3)

    def test_sqlmesh_on_one_node(self):
        self.repeat_tool("sqlmesh", 1)

    def test_sqlmesh_through_three_nodes(self):
        self.repeat_tool("sqlmesh", 3)

    def test_target_postgres_on_one_node(self):
        self.repeat_tool("target-postgres", 1)

    def test_target_postgres_through_three_nodes(self):
        self.repeat_tool("target-postgres", 3)

    def repeat_tool(self, tool, nodes):
        subprocess.run([*RUN_CLIENTS, "--install", tool], check=True)
        command = [*ISOLATE, sys.executable, "-B", Path(__file__).with_name("tool_runs.py"), tool, nodes, RUNS]
        process = spawn(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        output = process.communicate()[0]
        self.assertEqual(process.returncode, 0, output)
        print(output)
