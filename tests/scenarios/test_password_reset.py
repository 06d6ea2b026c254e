"""`sightline reset-password` lets the owner of the data directory back in."""

import unittest

import psycopg
from cluster import Cluster, ClusterTest
from harness import Server, wait_for


def read_password(result):
    code, output = result
    assert code == 0, output
    return output.split("\n")[2].strip()


def may_log_in(server, password):
    try:
        server.connect(password=password).close()
    except psycopg.OperationalError:
        return False
    return True


class SingleServer(unittest.TestCase):
    def test_a_running_and_a_stopped_server(self):
        server = Server()
        self.addCleanup(server.close)
        db = server.connect()
        self.addCleanup(db.close)
        db.run("ALTER ROLE sightline PASSWORD 'lost'")
        db.run("ALTER ROLE sightline ENROLL TOTP")
        db.run("ALTER ROLE sightline VALID UNTIL '2000-01-01'")
        first = read_password(server.command("reset-password"))
        wait_for(lambda: not (server.data / "RESET_PASSWORD").exists())
        self.assertEqual((may_log_in(server, first), may_log_in(server, "lost")), (True, False))
        self.assertEqual(db.run("SELECT count(*) FROM sys.second_factors"), "0")
        wait_for(lambda: db.run("SELECT object FROM sys.audit_log WHERE command_tag = 'reset-password'") == "sightline")

        server.kill()
        second = read_password(server.command("reset-password"))
        self.assertNotIn(second, (server.data / "RESET_PASSWORD").read_text())
        server.start()
        wait_for(lambda: not (server.data / "RESET_PASSWORD").exists())
        self.assertEqual((may_log_in(server, second), may_log_in(server, first)), (True, False))
        self.assertNotIn(second, server.log.read_text())


class AnyNode(ClusterTest):
    def test_a_follower(self):
        with Cluster(3) as cluster:
            follower = cluster.other(cluster.leader(0))
            cluster.run("ALTER ROLE sightline PASSWORD 'lost'")
            password = read_password(Server.command(follower, "reset-password"))
            wait_for(lambda: not (follower.data / "RESET_PASSWORD").exists())
            self.assertEqual([may_log_in(node, password) for node in cluster.nodes], [True] * 3)
