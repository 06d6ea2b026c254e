"""Gives each node of a Cluster a file system of its own, which can be filled.

It needs the mount namespace of `isolate_command`.
"""

import os
import shutil
import subprocess

from cluster import Cluster

SIZE = 4 << 30
# A full disk has a file of this size, and shrinks to its contents. The server's reserve is a share of the total.
MARGIN = 128 << 20


def fill_disk(node, free):
    """Leaves about `free` bytes."""
    disk = node.data.parent
    with (disk / "filler").open("wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, MARGIN)
    # The node still writes, and a size below the contents is refused.
    while subprocess.run(
        ["mount", "-o", f"remount,size={shutil.disk_usage(disk).used + free}", disk], check=False
    ).returncode:
        free += 64 << 10
        assert free < MARGIN, "the disk cannot be resized"


def free_disk(node):
    (node.data.parent / "filler").unlink()
    subprocess.run(["mount", "-o", f"remount,size={SIZE}", node.data.parent], check=True)


class ClusterOnDisks(Cluster):
    def new_node(self, environment=None, **settings):
        node = super().new_node(environment, **settings)
        node.data.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SIZE}", "disk", node.data], check=True)
        node.data /= "data"
        return node

    def close(self):
        for node in self.created:
            node.kill()
            subprocess.run(["umount", node.data.parent], check=True)
        super().close()
