"""Reads the Dockerfile, the Compose file and the Helm chart, and runs their containers as local processes."""

import json
import os
import re
import shlex
import subprocess
import tempfile
from collections import namedtuple
from pathlib import Path

import psycopg
import yaml
from cluster import Cluster, Node, ServerError, spawn
from harness import REPOSITORY
from programs import find_program, run

PACKAGING = REPOSITORY / "packaging"
CHART = PACKAGING / "helm/sightline"
PASSWORD = "密码 'with' $ymbols"
COMPOSE_VARIABLES = {
    "CLUSTER_KEY": "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=",
    "SUPERUSER_PASSWORD": PASSWORD,
    "GRAFANA_ADMIN_PASSWORD": "admin's",
    "GRAFANA_ROLE_PASSWORD": "reader's \\ 密码",
}

# `host` is the name by which other containers reach it, and `files` has the contents of mounted files by path.
Container = namedtuple("Container", "host arguments environment files volume")


def read_image():
    """The instructions of the Dockerfile's last stage, by keyword."""
    stage = (PACKAGING / "Dockerfile").read_text().rpartition("\nFROM ")[2].replace("\\\n", " ")
    return dict(re.findall(r"^([A-Z]+) (.*)$", stage, re.M))


def read_compose(variables=COMPOSE_VARIABLES):
    with tempfile.TemporaryDirectory() as home:
        # No engine is needed, and the user's is left alone.
        environment = {"HOME": home, "DOCKER_HOST": f"unix://{home}/none", **variables}
        options = ["--file", PACKAGING / "compose/compose.yaml", "--env-file", os.devnull]
        return json.loads(run(find_program("docker-compose"), *options, "config", "--format", "json", env=environment))


def run_helm(*arguments, kubeconfig=os.devnull):
    with tempfile.TemporaryDirectory() as home:
        return run(find_program("helm"), *arguments, env={"HOME": home, "KUBECONFIG": str(kubeconfig)})


def render_chart(**values):
    """The objects of the release `db` in the namespace `data`, by `Kind/name`."""
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump(values, file)
        file.flush()
        text = run_helm("template", "db", CHART, "--namespace", "data", "--values", file.name)
    return {f"{each['kind']}/{each['metadata']['name']}": each for each in yaml.safe_load_all(text) if each}


def list_compose_containers():
    project = read_compose()
    secrets = {name: COMPOSE_VARIABLES[secret["environment"]] for name, secret in project["secrets"].items()}
    return [
        Container(
            name,
            service.get("command"),
            service["environment"],
            {secret["target"]: secrets[secret["source"]] for secret in service["secrets"]},
            service["volumes"][0]["target"],
        )
        for name, service in sorted(project["services"].items())
        if name.startswith("node-")
    ]


def list_chart_containers(**values):
    """The members, and then one compute node if there are any."""
    objects = render_chart(existingSecret="own", **values)
    spec = objects["StatefulSet/db-sightline"]["spec"]
    pods = [f"db-sightline-{number}" for number in range(spec["replicas"])]
    containers = [read_pod(objects, spec, f"{pod}.{spec['serviceName']}.data.svc.cluster.local", pod) for pod in pods]
    if compute := objects.get("Deployment/db-sightline-compute"):
        containers.append(read_pod(objects, compute["spec"], "compute-pod", "compute-pod"))
    return containers


def read_pod(objects, spec, host, name):
    secret = {"cluster-key": COMPOSE_VARIABLES["CLUSTER_KEY"], "password": PASSWORD + "\n"}
    (container,) = spec["template"]["spec"]["containers"]
    mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
    contents = {"secret": secret, "config": objects["ConfigMap/db-sightline"]["data"]}
    files = {f"{mounts[volume]}/{file}": text for volume in contents for file, text in contents[volume].items()}
    variables = {each["name"]: each["value"] for each in container["env"] if "value" in each}
    variables = {key: value.replace("$(POD_NAME)", name).replace("$(POD_IP)", host) for key, value in variables.items()}
    return Container(host, container["args"], variables, files, mounts["data"])


class ContainerNode(Node):
    """Runs the image's command with a container's settings. Its addresses and paths are replaced by local ones."""

    def __init__(self, cluster, number, container):
        super().__init__(cluster, number)
        self.container, self.root = container, cluster.folder / f"root-{number}"
        self.volume = self.root / container.volume.lstrip("/")
        self.volume.mkdir(parents=True)
        (self.volume / "lost+found").mkdir()
        self.data = self.volume / "data"

    def localize(self, text):
        if text.startswith("/"):
            return f"{self.root}{text}"
        for node in self.cluster.created:
            text = text.replace(f"{node.container.host}:5434", node.peer)
        ports = {"5433": self.port, "5434": self.peer_port, "8080": self.http_port}
        return re.sub(r"^0\.0\.0\.0:(\d+)$", lambda address: f"{self.host}:{ports[address[1]]}", text)

    def launch(self):
        for path, text in self.container.files.items():
            Path(self.localize(path)).parent.mkdir(parents=True, exist_ok=True)
            Path(self.localize(path)).write_text(text)
        image = read_image()
        variables = dict(pair.split("=", 1) for pair in shlex.split(image["ENV"])) | self.container.environment
        environment = {name: self.localize(value) for name, value in variables.items()}
        peers = {node.peer for node in self.cluster.created}
        assert set(environment["SIGHTLINE_JOIN"].split(",")) <= peers, "join names a host that is no container"
        environment["SIGHTLINE_CLUSTER_TICK"] = self.settings.get("cluster_tick", "100ms")
        command = [*self.cluster.program, *map(self.localize, self.container.arguments or json.loads(image["CMD"]))]
        self._log_start = self.log.stat().st_size
        with self.log.open("a") as log:
            self.process = spawn(command, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


class Deployment(Cluster):
    """One node for each container. None is started."""

    def __init__(self, containers):
        super().__init__(size=0)
        for container in containers:
            self.add_container(container)

    def add_container(self, container):
        node = ContainerNode(self, len(self.created) + 1, container)
        self.created.append(node)
        self.nodes.append(node)
        return node

    def run_once(self, sql, database="sightline", through=None):
        try:
            connection = (through or self.live()[0]).connect(database, password=PASSWORD)
            with connection.raw:
                return connection.run(sql)
        except psycopg.Error as error:
            # libpq reports no SQLSTATE for a failed login.
            raise ServerError({"C": error.sqlstate or "08006", "M": str(error)}) from None
