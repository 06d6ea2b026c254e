"""Runs a tool of `clients/` many times in a row, and compares each run with one on PostgreSQL 15.

    unshare --net python tool_runs.py TOOL NODES RUNS

The tool must be installed already, since it gets only loopback. With several nodes, its connections go to each in turn.
"""

import contextlib
import itertools
import os
import socket
import socketserver
import subprocess
import sys
import threading
from collections import Counter

from cluster import Cluster
from harness import REPOSITORY, Server

RUN_CLIENTS = [sys.executable, "-B", REPOSITORY / "clients/run.py"]


def forward_bytes(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


class Connection(socketserver.BaseRequestHandler):
    def handle(self):
        node = self.server.choose_node()
        with socket.create_connection((node.host, node.port)) as upstream:
            for each in (self.request, upstream):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            answers = threading.Thread(target=forward_bytes, args=(upstream, self.request), daemon=True)
            answers.start()
            forward_bytes(self.request, upstream)
            answers.join()


class Balancer(socketserver.ThreadingTCPServer):
    """A round-robin TCP load balancer."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, nodes):
        super().__init__(("127.0.0.1", 0), Connection)
        self.turns, self.lock, self.connections = itertools.cycle(nodes), threading.Lock(), Counter()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def choose_node(self):
        with self.lock:
            node = next(self.turns)
            self.connections[node] += 1
            return node


def run_tool(tool, port, runs):
    subprocess.run([*RUN_CLIENTS, "--sightline", str(port), "--runs", runs, tool], check=True)


def main(tool, nodes, runs):
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "this must run in a new network namespace"
    environment = os.environ | {"PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}
    subprocess.run(["ip", "link", "set", "dev", "lo", "up"], env=environment, check=True)
    if nodes == "1":
        if optimised := os.environ.get("SIGHTLINE_TEST_OPTIMISED"):
            os.environ["SIGHTLINE_IT_BINARY"] = optimised
        with contextlib.closing(Server(tls="on")) as server:
            run_tool(tool, server.port, runs)
        return
    with Cluster(int(nodes), optimised=True, tls="on") as cluster:
        # A handover of a group would end the sessions of its tenants.
        cluster.balance()
        balancer = Balancer(cluster.nodes)
        run_tool(tool, balancer.server_address[1], runs)
        print("connections:", dict(balancer.connections))


if __name__ == "__main__":
    main(*sys.argv[1:])
