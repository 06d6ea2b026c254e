"""The files of packaging/, checked by their own tools, and the settings that they rely on."""

import base64
import json
import tempfile
import tomllib
import unittest
from pathlib import Path

import psycopg
from cluster import Cluster, ClusterTest
from deployments import CHART, PACKAGING, PASSWORD, read_compose, read_image, render_chart, run_helm
from harness import REPOSITORY, Server
from programs import run

WORKSPACE = tomllib.loads((REPOSITORY / "Cargo.toml").read_text())["workspace"]["package"]


class FilesTest(unittest.TestCase):
    def test_image_runs_the_server_without_root(self):
        image = read_image()
        self.assertEqual((image["USER"], json.loads(image["ENTRYPOINT"])), ("10001:10001", ["sightline"]))
        self.assertIn(f"FROM rust:{WORKSPACE['rust-version']}-", (PACKAGING / "Dockerfile").read_text())

    def test_systemd_unit(self):
        with tempfile.TemporaryDirectory() as folder:
            unit = Path(folder, "sightline.service")
            # The check requires that the program exists.
            unit.write_text((PACKAGING / unit.name).read_text().replace("=/usr/bin/sightline ", "=/bin/true "))
            # A misspelt key is only a warning, which this option turns into a failure.
            run("systemd-analyze", "verify", "--man=no", "--recursive-errors=no", unit)

    def test_compose_file(self):
        services = read_compose()["services"]
        self.assertEqual(sorted(services), ["grafana", "grafana-role", "node-1", "node-2", "node-3"])
        ports = [port for service in services.values() for port in service.get("ports", [])]
        self.assertEqual({port["host_ip"] for port in ports}, {"127.0.0.1"})
        self.assertNotIn(5434, {port["target"] for port in ports})
        build = services["node-1"]["build"]
        mounts = [mount for service in services.values() for mount in service["volumes"] if mount["type"] == "bind"]
        for path in [Path(build["context"], build["dockerfile"]), *(Path(mount["source"]) for mount in mounts)]:
            self.assertTrue(path.is_file(), path)
        with self.assertRaisesRegex(AssertionError, "CLUSTER_KEY is missing a value"):
            read_compose({})

    def test_chart(self):
        run_helm("lint", "--strict", CHART)
        objects = render_chart()
        spec = objects["StatefulSet/db-sightline"]["spec"]
        (container,) = spec["template"]["spec"]["containers"]
        self.assertEqual(container["image"], f"sightline:{WORKSPACE['version']}")
        # Any of these would otherwise wait for a majority that cannot form.
        self.assertEqual(spec["podManagementPolicy"], "Parallel")
        self.assertTrue(objects[f"Service/{spec['serviceName']}"]["spec"]["publishNotReadyAddresses"])
        paths = [container[f"{probe}Probe"]["httpGet"]["path"] for probe in ("startup", "liveness", "readiness")]
        self.assertEqual(paths, ["/health", "/health", "/ready"])
        self.assertEqual(objects["PodDisruptionBudget/db-sightline"]["spec"]["maxUnavailable"], 1)
        key = base64.b64decode(objects["Secret/db-sightline"]["data"]["cluster-key"])
        self.assertEqual(len(base64.b64decode(key)), 32)

    def test_chart_values(self):
        settings = {"max_connections": 1000000, "require_tls": True, "file_root": '/文件/"a"&b'}
        objects = render_chart(existingSecret="own", settings=settings, networkPolicy={"clients": []})
        self.assertNotIn("Secret/db-sightline", objects)
        text = objects["ConfigMap/db-sightline"]["data"]["config.toml"]
        self.assertEqual(tomllib.loads(text), settings | {"log_format": "json"})
        self.assertIn("max_connections = 1000000\n", text)
        (rule,) = objects["NetworkPolicy/db-sightline"]["spec"]["ingress"]
        self.assertEqual(rule["ports"], [{"port": 5434}])

    def test_the_flight_port_is_reachable(self):
        objects = render_chart(settings={"flight_listen": "0.0.0.0:32010"})
        self.assertEqual(objects["Service/db-sightline"]["spec"]["ports"][-1]["targetPort"], 32010)
        self.assertIn({"port": 32010}, objects["NetworkPolicy/db-sightline"]["spec"]["ingress"][-1]["ports"])

    def test_compute_nodes(self):
        self.assertNotIn("Deployment/db-sightline-compute", render_chart())
        settings = {"parts_url": "s3://bucket"}
        objects = render_chart(settings=settings, compute={"enabled": True, "settings": {"threads": 1000000}})
        spec, scaler = (
            objects[f"{kind}/db-sightline-compute"]["spec"] for kind in ("Deployment", "HorizontalPodAutoscaler")
        )
        self.assertEqual((scaler["scaleTargetRef"]["name"], spec.get("replicas")), ("db-sightline-compute", None))
        (container,) = spec["template"]["spec"]["containers"]
        self.assertIn("cpu", container["resources"]["requests"])
        self.assertIn({"name": "SIGHTLINE_THREADS", "value": "1000000"}, container["env"])
        labels = spec["template"]["metadata"]["labels"]
        for service in ("db-sightline", "db-sightline-peers"):
            self.assertFalse(objects[f"Service/{service}"]["spec"]["selector"].items() <= labels.items())
        peers = objects["NetworkPolicy/db-sightline"]["spec"]["ingress"][0]["from"][0]["podSelector"]
        self.assertIn(labels["app.kubernetes.io/name"], peers["matchExpressions"][0]["values"])
        members = render_chart(settings=settings)["StatefulSet/db-sightline"]
        self.assertEqual(objects["StatefulSet/db-sightline"], members)

        fixed = render_chart(settings=settings, compute={"enabled": True, "autoscaling": {"enabled": False}})
        self.assertNotIn("HorizontalPodAutoscaler/db-sightline-compute", fixed)
        self.assertEqual(fixed["Deployment/db-sightline-compute"]["spec"]["replicas"], 2)

    def test_more_replicas_restart_no_pod(self):
        three, five = (render_chart(replicas=count)["StatefulSet/db-sightline"]["spec"] for count in (3, 5))
        self.assertEqual(three["template"], five["template"])

    def test_invalid_values_are_refused(self):
        for values, message in [
            ({"replicas": 2}, "must be 1, or 3 and more"),
            ({"replica": 3}, "'replica' not"),
            ({"compute": {"enabled": True}}, "set settings.parts_url"),
        ]:
            with self.assertRaisesRegex(AssertionError, message):
                render_chart(**values)


class SettingsTest(ClusterTest):
    def setUp(self):
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory()), "password")

    def test_initial_password_is_set_once(self):
        self.file.write_text(PASSWORD + "\r\n")
        server = Server(initial_password_file=self.file)
        self.addCleanup(server.close)
        with self.assertRaisesRegex(psycopg.OperationalError, "no password supplied"):
            server.connect()
        db = server.connect(password=PASSWORD)
        db.run("ALTER ROLE sightline PASSWORD 'changed'")
        db.close()
        server.restart()
        server.connect(password="changed").close()
        self.assertNotIn(PASSWORD, server.log.read_text())

    def test_unusable_password_file_prevents_the_start(self):
        node = self.enterContext(Cluster(size=0, initial_password_file=self.file)).new_node()
        for text, message in [(None, "No such file"), ("\n", "must not be empty"), ("a\nb\n", "more than one line")]:
            if text:
                self.file.write_text(text)
            code, output = node.command("serve", "--pg-listen", f"{node.host}:0", "--http-listen", f"{node.host}:0")
            self.assertEqual(code, 1, output)
            self.assertRegex(output, f"could not use initial_password_file .*{message}")

    def test_bootstrap_needs_join(self):
        node = self.enterContext(Cluster(size=0, cluster_bootstrap="true")).new_node()
        self.assertIn("cluster_bootstrap needs join", node.start_refused())
