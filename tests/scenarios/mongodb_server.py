"""A private MongoDB from conda-forge that serves as a source: a replica set of one member, on a free loopback port."""

import contextlib
import socket
import subprocess
import tempfile
from pathlib import Path

import pymongo
from harness import wait_for
from programs import find_program


class Mongodb:
    """`client` is a superuser's; `user` may only read. `pem`, a certificate with its key, enables optional TLS."""

    host = "127.0.0.1"
    user = "reader"
    password = "mongo-marker-8e24"

    def __init__(self, pem=None, authority=None, is_replica_set=True):
        self.options = [find_program("mongod"), "--bind_ip", self.host, "--nounixsocket", "--auth"]
        self.folder = tempfile.TemporaryDirectory(prefix="sightline-mongodb-")
        self.log = Path(self.folder.name, "log")
        with socket.socket() as probe:
            probe.bind((self.host, 0))
            self.port = probe.getsockname()[1]
        self.options += ["--port", str(self.port), "--dbpath", self.folder.name, "--wiredTigerCacheSizeGB", "0.25"]
        self.options += ["--setParameter", "diagnosticDataCollectionEnabled=false"]
        if is_replica_set:
            self.options += ["--replSet", "source", "--oplogSize", "64", "--keyFile", self.write("key", "memberkey")]
        if pem:
            self.options += ["--tlsMode", "allowTLS", "--tlsCertificateKeyFile", self.write("server.pem", pem)]
            self.options += ["--tlsCAFile", self.write("ca.pem", authority)]
            self.options.append("--tlsAllowConnectionsWithoutCertificates")
        self.launch()
        # Until the first user exists, a local client needs no login.
        with self.connect() as client:
            if is_replica_set:
                members = [{"_id": 0, "host": f"{self.host}:{self.port}"}]
                client.admin.command("replSetInitiate", {"_id": "source", "members": members})
            self.wait_for_primary()
            client.admin.command("createUser", "root", pwd=self.password, roles=["root"])
        self.client = self.connect(username="root", password=self.password)
        self.client.admin.command("createUser", self.user, pwd=self.password, roles=["readAnyDatabase"])

    def write(self, name, text):
        path = Path(self.folder.name, name)
        path.write_text(text)
        path.chmod(0o600)
        return path

    def connect(self, **options):
        return pymongo.MongoClient(self.host, self.port, directConnection=True, **options)

    def launch(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.options, stdout=log, stderr=log)
        wait_for(self.is_listening, 120)

    def is_listening(self):
        assert self.process.poll() is None, self.log.read_text()
        with socket.socket() as probe:
            return probe.connect_ex((self.host, self.port)) == 0

    def wait_for_primary(self):
        with self.connect() as client:
            wait_for(lambda: client.admin.command("hello")["isWritablePrimary"], 120)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def restart(self):
        """Crashes, and starts on the same port."""
        self.kill()
        self.launch()
        self.wait_for_primary()

    def close(self):
        self.client.close()
        self.kill()
        self.folder.cleanup()


@contextlib.contextmanager
def start_sharded_cluster():
    """Two shards of one member each, without logins. Yields the port of its router and a client."""
    mongod = Path(find_program("mongod"))
    with contextlib.ExitStack() as stack:

        def launch(*command):
            with socket.socket() as probe:
                probe.bind((Mongodb.host, 0))
                port = probe.getsockname()[1]
            options = ["--bind_ip", Mongodb.host, "--port", str(port), "--nounixsocket"]
            options += ["--setParameter", "diagnosticDataCollectionEnabled=false"]
            stack.callback(stack.enter_context(subprocess.Popen([*command, *options], stdout=subprocess.DEVNULL)).kill)
            client = pymongo.MongoClient(Mongodb.host, port, directConnection=True, serverSelectionTimeoutMS=120_000)
            return port, stack.enter_context(client)

        def start_set(name, role):
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="sightline-mongodb-"))
            options = ["--dbpath", folder, "--wiredTigerCacheSizeGB", "0.25", "--oplogSize", "64"]
            # A change stream advances only as fast as its idlest shard.
            options += ["--setParameter", "periodicNoopIntervalSecs=1"]
            port, member = launch(mongod, role, "--replSet", name, *options)
            members = [{"_id": 0, "host": f"{Mongodb.host}:{port}"}]
            member.admin.command("replSetInitiate", {"_id": name, "members": members})
            return f"{name}/{Mongodb.host}:{port}"

        port, client = launch(mongod.with_name("mongos"), "--configdb", start_set("config", "--configsvr"))
        for name in "first", "second":
            client.admin.command("addShard", start_set(name, "--shardsvr"))
        yield port, client
