"""The OpenAPI document and its page. schemathesis generates requests from it, and checks their responses."""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import schemathesis
from api import Api
from harness import SOAK, ServerTest

CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
# Generating requests takes most of the time, so the short run has only the operations with the most to parse.
SHORT_RUN = "^(runQuery|listRows|insertRows|createUser)$"


def list_operations(document):
    return [(method, path, operation) for path, item in document["paths"].items() for method, operation in item.items()]


class Document(ServerTest):
    def setUp(self):
        super().setUp()
        self.api = Api(self.server, self.tenant)

    def test_the_document_is_valid_and_the_page_shows_it(self):
        self.db.run("CREATE ENDPOINT shown AS SELECT 1 AS n; COMMENT ON ENDPOINT shown IS '<script>总计'")
        public, own = self.api.get("/api/v1/openapi.json").json, self.api.get("openapi.json").json
        self.assertEqual(set(own["paths"]) - set(public["paths"]), {f"{self.api.prefix}endpoints/shown"})
        schemathesis.openapi.from_dict(json.loads(self.api.get("openapi.json").body)).validate()
        operations = list_operations(own)
        self.assertEqual(len({operation["operationId"] for _, _, operation in operations}), len(operations))
        for path in (
            "/health",
            "/api/v1/auth/login",
            "/api/v1/tables/{tenant}/{table}",
            "/ws/{tenant}",
            "/api/v2/write",
        ):
            self.assertIn(path, public["paths"])
        reply = self.api.get("docs")
        page = reply.body.decode()
        shown = re.findall(r"<summary><b>(\w+)</b> <code>(.*?)</code>", page)
        self.assertCountEqual(shown, [(method.upper(), path) for method, path, _ in operations])
        self.assertIn("&lt;script&gt;总计", page)
        self.assertNotRegex(page, r"<script|src=|href=\"(?!#|openapi.json)")
        self.assertIn("default-src 'none'", reply.headers["Content-Security-Policy"])
        self.assertNotIn(b"endpoints/shown", self.api.get("/api/v1/docs").body)

    def test_generated_requests(self):
        self.db.run(
            """CREATE TABLE t (id serial PRIMARY KEY, a text, n numeric, at timestamptz, j jsonb, l int[]);
            INSERT INTO t (a) VALUES ('x'); CREATE ROLE u; CREATE ROLE r; CREATE CHART c AS SELECT 1 AS x, 2 AS y;
            CREATE ALERT a EVERY '1 hour' AS SELECT 1 AS n; CREATE ENDPOINT e (p int DEFAULT 1) AS SELECT p AS n"""
        )
        document = json.loads(self.api.get("openapi.json").body)
        # Random names would end nearly every request with 404.
        names = {
            "tenant": self.tenant,
            "table": "t",
            "user": "u",
            "role": "r",
            "chart": "c",
            "alert": "a",
            "file": "c.svg",
        }
        texts = {"select": "id,a", "sort": "-a", "returning": "*", "on_conflict": "id", "login_tenant": "sightline"}
        for _, _, operation in list_operations(document):
            # schemathesis can generate bytes only under this type.
            content = operation.get("requestBody", {}).get("content", {})
            if content.pop("application/x-protobuf", None):
                content["application/octet-stream"] = {"schema": {"type": "string", "format": "binary"}}
            for parameter in operation.get("parameters", []):
                name = parameter["name"]
                if parameter["in"] == "path" and name in names:
                    parameter["schema"] = {
                        "enum": ["other" if operation["operationId"] == "deleteTenant" else names[name]]
                    }
                elif name in texts:
                    parameter["schema"] = {"anyOf": [{"enum": [texts[name]]}, parameter["schema"]]}
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        size = ["--max-examples", "50"] if SOAK else ["--max-examples", "6", "--phases", "examples,fuzzing"]
        # Each wrong password would be delayed for longer than the last.
        scope = ["--exclude-operation-id", "logIn"] if SOAK else ["--include-operation-id-regex", SHORT_RUN]
        # Without it, requests are trusted and get past authentication.
        del document["security"]
        (folder / "openapi.json").write_text(json.dumps(document))
        command = [sys.executable, "-m", "schemathesis.cli", "run", "openapi.json", "--checks", CHECKS, *size, *scope]
        command += ["--url", f"http://{self.server.host}:{self.server.http_port}", "--request-timeout", "120"]
        command += ["--seed", os.environ.get("SIGHTLINE_TEST_SEED", "1"), "--suppress-health-check", "all"]
        run = subprocess.run(
            command, cwd=folder, env=os.environ | {"NO_PROXY": "*"}, capture_output=True, text=True, check=False
        )
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        self.assertGreater(int(re.search(r"(\d+) generated", run.stdout)[1]), 1000 if SOAK else 15, run.stdout)
