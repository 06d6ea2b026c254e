"""A network for a Cluster in which each node has its own namespace, and nftables cuts links.

All of it exists inside a throwaway namespace (see `isolate_command`), so the machine's own network is never changed.
"""

import os
import subprocess
import time

from cluster import spawn

SUBNET = "10.77.0"
CLIENTS = f"{SUBNET}.254"
PEER_PORT = 7000


def isolate_command(command):
    """The command in new network and mount namespaces. Without root it also needs a user namespace."""
    return ["unshare", "--net", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"]), *command]


def _run(*command, script=None):
    environment = os.environ | {"PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}
    result = subprocess.run(command, input=script, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, f"{' '.join(command)}: {result.stderr}"
    return result.stdout


class Namespaces:
    """A bridge in the current namespace, where the clients are, with one link to each node."""

    def __init__(self):
        assert not _run("ip", "link", "show", "up"), "this must run in a new network namespace"
        bridge = f"link add name switch type bridge\naddress add {CLIENTS}/24 dev switch\n"
        # A bridge otherwise takes the lowest address of its ports, which changes as nodes are added.
        bridge += "link set dev switch address 02:00:00:00:00:fe up\nlink set dev lo up\n"
        _run("ip", "-batch", "-", script=bridge)
        self.prefixes, self.holders, self.filtered = {}, [], set()

    def add_host(self, number):
        # The holder keeps the namespace and its rules while the node is down.
        holder = spawn(["unshare", "--net", "sleep", "infinity"])
        self.holders.append(holder)
        namespace = f"/proc/{holder.pid}/ns/net"
        while os.readlink(namespace) == os.readlink("/proc/self/ns/net"):
            time.sleep(0.01)
        host, prefix = f"{SUBNET}.{number}", ["nsenter", f"--net={namespace}"]
        outside = f"link add name node{number} type veth peer name eth0 netns {holder.pid}\n"
        _run("ip", "-batch", "-", script=f"{outside}link set dev node{number} master switch up\n")
        inside = f"address add {host}/24 dev eth0\nlink set dev eth0 up\nlink set dev lo up\n"
        _run(*prefix, "ip", "-batch", "-", script=inside)
        self.prefixes[host] = prefix
        return host, (5433, 8080, PEER_PORT), prefix

    def drop(self, source, target, only_connections=False):
        """Silently drops the packets from one host to a node.

        That stalls TCP in both directions. With `only_connections`, connections that `target` has opened still work.
        """
        match = f"ip saddr {source}" + (f" tcp dport {PEER_PORT}" if only_connections else "")
        rules = "add table ip faults\nadd chain ip faults input { type filter hook input priority 0; }\n"
        _run(*self.prefixes[target], "nft", "-f", "-", script=f"{rules}add rule ip faults input {match} drop\n")
        self.filtered.add(target)

    def cut(self, first, second):
        self.drop(first, second)
        self.drop(second, first)

    def heal(self):
        while self.filtered:
            _run(*self.prefixes[self.filtered.pop()], "nft", "delete table ip faults")

    def close(self):
        for holder in self.holders:
            holder.kill()
            holder.wait()
