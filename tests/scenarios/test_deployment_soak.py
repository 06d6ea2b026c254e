"""The containers of the Compose file and of the Helm chart as local processes, and the chart on a real API server."""

import json
import os
import secrets
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psycopg
import yaml
from bucket import Bucket
from cluster import ClusterTest, spawn, wait_until
from deployments import (
    CHART,
    COMPOSE_VARIABLES,
    PACKAGING,
    PASSWORD,
    Deployment,
    list_chart_containers,
    list_compose_containers,
    read_compose,
    render_chart,
    run_helm,
)
from programs import find_program, run

CREATE_LEDGER = "CREATE TABLE IF NOT EXISTS ledger (n int PRIMARY KEY)"
ADD_ROW = "INSERT INTO ledger VALUES (1) ON CONFLICT DO NOTHING"
COUNT = "SELECT count(*) FROM ledger"


def wait_for_line(node, text):
    wait_until(lambda: text in node.output(), f"{node} to log {text!r}")


def wait_for_password_request(node):
    def is_asked():
        try:
            node.connect().close()
        except psycopg.OperationalError as error:
            return "no password supplied" in str(error)
        raise AssertionError(f"{node} accepted a login without a password")

    wait_until(is_asked, f"{node} to ask for a password")


class ContainersTest(ClusterTest):
    def start(self, cluster, nodes):
        for node in nodes:
            node.launch()
        # From the moment that a node listens, and before it has replicated anything, it trusts nobody.
        with ThreadPoolExecutor() as pool:
            list(pool.map(wait_for_password_request, nodes))
        cluster.wait_settled()

    def assert_alive_and_unready(self, node):
        self.assertEqual((node.http("/health")[0], node.http("/ready")[0]), (200, 503))

    def test_compose(self):
        cluster = self.enterContext(Deployment(list_compose_containers()))
        self.start(cluster, cluster.nodes[::-1])
        cluster.run(CREATE_LEDGER)
        cluster.run(ADD_ROW)
        self.check_grafana_role(cluster)
        self.check_termination(cluster)

        ids = [node.id for node in cluster.nodes]
        for node in cluster.nodes:
            node.kill()
        # A node without a majority must pass its liveness probe.
        cluster.nodes[0].start()
        self.assert_alive_and_unready(cluster.nodes[0])
        self.start(cluster, cluster.nodes[1:])
        self.assertEqual([node.id for node in cluster.nodes], ids)
        self.assertEqual(cluster.run(COUNT), "2")

    def check_grafana_role(self, cluster):
        project, node, folder = read_compose(), cluster.nodes[1], cluster.folder / "secrets"
        folder.mkdir()
        for name in (secret["source"] for secret in project["services"]["grafana-role"]["secrets"]):
            (folder / name).write_text(COMPOSE_VARIABLES[project["secrets"][name]["environment"]])
        environment = {"PATH": os.environ["PATH"], "PGHOST": node.host, "PGPORT": str(node.port), "PGUSER": "sightline"}
        # It runs at every `up`.
        for _ in range(2):
            run("sh", PACKAGING / "compose/create-grafana-role.sh", folder, env=environment)
        cluster.balance()
        (source,) = yaml.safe_load((PACKAGING / "compose/grafana-datasource.yaml").read_text())["datasources"]
        password, options = COMPOSE_VARIABLES["GRAFANA_ROLE_PASSWORD"], source["jsonData"]
        db = node.connect(options["database"], source["user"], password, sslmode=options["sslmode"])
        self.addCleanup(db.close)
        self.assertEqual(db.run(COUNT), "1")
        self.assertRegex(db.error("DELETE FROM ledger"), "^42501 ")

    def check_termination(self, cluster):
        """On SIGTERM a node hands its groups over, lets a transaction commit, and exits."""
        home = cluster.home()
        led = {number for number, group in cluster.groups().items() if group.leader == home.id}
        db = home.connect(password=PASSWORD)
        self.addCleanup(db.close)
        db.run("BEGIN; INSERT INTO ledger VALUES (2)")
        starts = {node: len(node.output()) for node in cluster.others(home)}

        def count_handovers():
            lines = [line for node, start in starts.items() for line in node.output()[start:].splitlines()]
            return sum("this node leads the group" in line and "handover=true" in line for line in lines)

        home.process.terminate()
        wait_until(lambda: count_handovers() >= len(led) - 1, "the handover of the groups without a transaction")
        self.assertEqual(home.http("/ready"), (503, b"stopping\n"))
        db.run("COMMIT")
        self.assertEqual(home.process.wait(90), 0)
        wait_until(lambda: count_handovers() >= len(led), "the last handover")
        self.assertNotIn("not handed over", home.output())
        self.assertEqual(cluster.run(COUNT), "2")

    def test_chart_never_creates_a_second_cluster(self):
        cluster = self.enterContext(Deployment(list_chart_containers()))
        first, second, third = cluster.nodes
        first.launch()
        second.launch()
        wait_for_line(first, "waiting for all nodes")
        wait_for_line(second, "could not join yet")
        self.assert_alive_and_unready(first)
        self.assertFalse((first.data / "CLUSTER").exists())
        self.start(cluster, [third])
        cluster.run(CREATE_LEDGER)
        cluster.run(ADD_ROW)

        # The first node loses its volume while all are down. It waits, and is refused when a member returns.
        for node in cluster.nodes:
            node.kill()
        shutil.rmtree(first.data)
        first.launch()
        wait_for_line(first, "waiting for all nodes")
        self.assert_alive_and_unready(first)
        second.launch()
        third.launch()
        self.assertEqual(first.process.wait(90), 1)
        self.assertIn("belongs to node 1", first.output())

        cluster.remove(first, 1)
        cluster.nodes.append(first)
        first.start()
        cluster.wait_settled()
        self.assertEqual((first.id, cluster.run(COUNT, through=first)), (4, "1"))

    def test_chart_grows_from_one_node(self):
        cluster = self.enterContext(Deployment(list_chart_containers(replicas=1)))
        self.start(cluster, cluster.nodes)
        cluster.run(CREATE_LEDGER)
        cluster.run(ADD_ROW)
        first, (changed, *added) = cluster.nodes[0], list_chart_containers(replicas=4)
        self.start(cluster, [cluster.add_container(container) for container in added])
        first.terminate()
        first.container = changed
        first.start()
        self.assertEqual(cluster.run(COUNT, through=first), "1")

    def test_chart_with_a_compute_node(self):
        bucket = Bucket()
        self.addCleanup(bucket.close)
        *members, compute = list_chart_containers(settings=bucket.settings, compute={"enabled": True})
        cluster = self.enterContext(Deployment(members))
        node = cluster.add_container(compute)
        cluster.nodes.remove(node)
        node.launch()
        wait_for_line(node, "waiting for the cluster")
        self.assert_alive_and_unready(node)
        self.start(cluster, cluster.nodes)
        node.wait_ready()
        cluster.run("CREATE TABLE IF NOT EXISTS t AS SELECT generate_series(1, 1000) n")
        cluster.run("OPTIMIZE TABLE t")
        query = "SET distributed_queries = force; SELECT sum(n) FROM t"
        wait_until(
            lambda: cluster.run(query) is not None and node.metric("sightline_part_cache_bytes"), "a cached part"
        )
        self.assertEqual(node.metric("sightline_part_cache_max_bytes"), 10 << 30)
        node.terminate()


class ApiServer:
    """kube-apiserver with etcd on 127.0.0.1. No controller or kubelet runs, so no pod does."""

    def __init__(self, test):
        etcd, apiserver = find_program("etcd"), find_program("kube-apiserver")
        self.test, self.token = test, secrets.token_hex()
        folder = self.folder = Path(test.enterContext(tempfile.TemporaryDirectory()))
        sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
        client_port, peer_port, port = (each.getsockname()[1] for each in sockets)
        for each in sockets:
            each.close()
        client, peer = f"http://127.0.0.1:{client_port}", f"http://127.0.0.1:{peer_port}"
        self.url, key, certificate = f"https://127.0.0.1:{port}", folder / "key.pem", folder / "certificate.pem"
        subject = ["-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"]
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", *subject, "-keyout", key, "-out", certificate)
        (folder / "tokens.csv").write_text(f"{self.token},admin,1,system:masters\n")
        self.start(
            etcd,
            data_dir=folder / "etcd",
            listen_client_urls=client,
            advertise_client_urls=client,
            listen_peer_urls=peer,
            initial_advertise_peer_urls=peer,
            initial_cluster=f"default={peer}",
        )
        process = self.start(
            apiserver,
            etcd_servers=client,
            bind_address="127.0.0.1",
            advertise_address="127.0.0.1",
            endpoint_reconciler_type="none",
            secure_port=port,
            tls_cert_file=certificate,
            tls_private_key_file=key,
            token_auth_file=folder / "tokens.csv",
            authorization_mode="RBAC",
            service_account_issuer=self.url,
            service_account_key_file=key,
            service_account_signing_key_file=key,
            service_cluster_ip_range="10.96.0.0/24",
            disable_admission_plugins="ServiceAccount",
        )
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=certificate))
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), tls)
        wait_until(lambda: process.poll() is not None or self.send("/readyz")[0] == 200, "the API server", 180)
        assert process.poll() is None, (folder / "log").read_text()[-3000:]
        self.kubeconfig = folder / "kubeconfig"
        self.kubeconfig.touch(0o600)
        settings = {
            "clusters": [{"name": "test", "cluster": {"server": self.url, "certificate-authority": str(certificate)}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "data"}}],
            "current-context": "test",
        }
        self.kubeconfig.write_text(json.dumps(settings))

    def start(self, program, **flags):
        command = [program, *(f"--{name.replace('_', '-')}={value}" for name, value in flags.items())]
        with (self.folder / "log").open("a") as log:
            process = spawn(command, env={"PATH": os.environ["PATH"]}, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.test.addCleanup(process.wait)
        self.test.addCleanup(process.kill)
        return process

    def send(self, path, body=None):
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        request = urllib.request.Request(self.url + path, body and json.dumps(body).encode(), headers)
        try:
            response = self.opener.open(request, timeout=60)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.read().decode(), response.headers.get_all("Warning", [])

    def dry_run(self, manifest):
        version, kind = manifest["apiVersion"], manifest["kind"].lower()
        path = f"/{'api' if version == 'v1' else 'apis'}/{version}/namespaces/data/{kind.replace('policy', 'policie')}s"
        return self.send(f"{path}?dryRun=All&fieldValidation=Strict", manifest)


class KubernetesTest(unittest.TestCase):
    ALL_VALUES = {
        "replicas": 5,
        "image": {"repository": "registry.example.com/sightline", "tag": "1", "pullSecrets": [{"name": "registry"}]},
        "existingSecret": "own",
        "tlsSecret": "tls",
        "extraEnv": [{"name": "SIGHTLINE_S3_SECRET_KEY", "valueFrom": {"secretKeyRef": {"name": "s3", "key": "key"}}}],
        "extraVolumes": [{"name": "files", "persistentVolumeClaim": {"claimName": "files"}}],
        "extraVolumeMounts": [{"name": "files", "mountPath": "/files"}],
        "persistence": {"size": "1Ti", "storageClass": "fast"},
        "service": {"type": "LoadBalancer", "annotations": {"a": "b"}},
        "networkPolicy": {"clients": [{"namespaceSelector": {"matchLabels": {"team": "apps"}}}]},
        "antiAffinity": "required",
        "topologySpreadConstraints": [
            {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}
        ],
        "nodeSelector": {"disk": "nvme"},
        "tolerations": [{"key": "database", "operator": "Exists"}],
        "podAnnotations": {"a": "b"},
        "listenHost": "[::]",
        "settings": {"parts_url": "s3://bucket"},
        "compute": {
            "enabled": True,
            "settings": {"threads": 2, "s3_secret_key": "its own"},
            "nodeSelector": {"pool": "spot"},
            "tolerations": [{"key": "spot", "operator": "Exists"}],
            "priorityClassName": "system-cluster-critical",
        },
    }

    def test_chart_on_an_api_server(self):
        server = ApiServer(self)
        labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
        self.assertEqual(server.send("/api/v1/namespaces", {"metadata": {"name": "data", "labels": labels}})[0], 201)
        for values in [{}, self.ALL_VALUES]:
            objects = render_chart(**values)
            for name, manifest in objects.items():
                status, body, warnings = server.dry_run(manifest)
                self.assertEqual((status, warnings), (201, []), f"{name}: {body}")
            # A pod is validated more strictly than a template. The controller would add its name and claim.
            template = objects["StatefulSet/db-sightline"]["spec"]["template"]
            template["metadata"]["name"] = "db-sightline-0"
            template["spec"]["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": "data"}})
            pod = {"apiVersion": "v1", "kind": "Pod", **template}
            status, body, _ = server.dry_run(pod)
            self.assertEqual(status, 201, body)
        template = objects["Deployment/db-sightline-compute"]["spec"]["template"]
        template["metadata"]["name"] = "db-sightline-compute-0"
        status, body, _ = server.dry_run({"apiVersion": "v1", "kind": "Pod", **template})
        self.assertEqual(status, 201, body)
        # The server does check fields and the security profile.
        self.assertEqual(server.dry_run(pod | {"spec": pod["spec"] | {"unknown": 1}})[0], 400)
        self.assertEqual(server.dry_run(pod | {"spec": pod["spec"] | {"securityContext": {}}})[0], 403)

        keys = set()
        for command in [
            ["install", "db", CHART],
            ["upgrade", "db", CHART, "--set", "replicas=5,settings.threads=2"],
            ["uninstall", "db"],
            ["install", "db", CHART],
        ]:
            run_helm(*command, kubeconfig=server.kubeconfig)
            secret = json.loads(server.send("/api/v1/namespaces/data/secrets/db-sightline")[1])["data"]
            keys.add((secret["cluster-key"], secret["password"]))
        self.assertEqual(len(keys), 1, "the generated Secret changed")
