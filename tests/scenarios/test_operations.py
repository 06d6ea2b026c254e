"""What operators rely on: private metrics, file modes, zone rules, errors at start-up, and S3 stores with gaps."""

import re
import struct
import subprocess
import tempfile
import time
import unittest
import urllib.parse
from pathlib import Path
from xml.sax.saxutils import escape

from harness import Server, wait_for
from mocks import HttpMock


class OperationsTest(unittest.TestCase):
    def start(self, *arguments, **settings):
        server = Server(*arguments, **settings)
        self.addCleanup(server.close)
        return server, self.connect(server)

    def connect(self, server):
        db = server.connect()
        self.addCleanup(db.close)
        return db


class NodeTest(OperationsTest):
    def test_metrics_name_tenants_only_to_superusers(self):
        server, db = self.start()
        db.run("CREATE DATABASE acme")
        db.run("CREATE ROLE plain LOGIN PASSWORD 'p'")
        self.assertIn(b'sightline_connections{tenant="acme"} 0', server.http("/metrics")[1])
        db.run("ALTER ROLE sightline PASSWORD 's'")
        for login in (None, "plain:p", "sightline:wrong"):
            status, page = server.http("/metrics", login=login)
            self.assertEqual((status, b"acme" in page, b"tenant=" in page), (200, False, False), login)
            self.assertIn(b"\nsightline_connections 1\n", page)
        self.assertIn(b'tenant="acme"', server.http("/metrics", login="sightline:s")[1])
        self.assertAlmostEqual(int(re.search(rb"\nprocess_start_time_seconds (\d+)", page)[1]), time.time(), delta=120)
        self.assertIn(b"\nprocess_max_fds ", page)
        server.settings["metrics_public_tenants"] = "true"
        server.restart()
        self.assertIn(b'tenant="acme"', server.http("/metrics")[1])
        self.assertEqual(server.data.stat().st_mode & 0o777, 0o700)

    def test_zone_rules_come_from_a_directory(self):
        # TZif version 1 with a single type and no transitions.
        rules = (
            b"TZif" + bytes(16) + struct.pack(">6l", 0, 0, 0, 0, 1, 4) + struct.pack(">lBB", 5 * 3600, 0, 0) + b"NEW\0"
        )
        with tempfile.TemporaryDirectory() as folder:
            (Path(folder) / "Europe").mkdir()
            for name in ("Berlin", "Atlantis"):
                (Path(folder) / "Europe" / name).write_bytes(rules)
            server, db = self.start(timezone_dir=folder, file_root="/nonexistent")
        zones = ("Europe/Berlin", "europe/atlantis", "America/Vancouver")
        hours = [
            db.run(f"SELECT extract(hour FROM timestamptz '2027-01-15 12:00Z' AT TIME ZONE '{zone}')") for zone in zones
        ]
        self.assertEqual(hours, ["17", "17", "5"])
        self.assertIn("file_root is not a directory", server.log.read_text())

    def test_too_few_files_is_not_reported_as_damage(self):
        server, _ = self.start()
        server.kill()
        command = ["bash", "-c", 'ulimit -n 18; exec "$SIGHTLINE_IT_BINARY" --serve "$0"', server.data]
        failed = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.assertIn("Too many open files", failed.stderr)
        self.assertNotIn("XX001", failed.stderr)
        server.start()


class Store:
    """An S3 store without conditional writes and DeleteObjects, with buckets addressed by path."""

    def __init__(self):
        self.objects, self.requests, self.stalls, self.may_delete = {}, [], 0, True
        self.outages = 0
        self.http = HttpMock(self.answer)

    def settings(self, **more):
        endpoint = f"http://127.0.0.1:{self.http.port}"
        return {
            "s3_endpoint": endpoint,
            "s3_allow_http": "true",
            "s3_access_key": "k",
            "s3_secret_key": "s",
            "s3_timeout": "3s",
            **more,
        }

    def answer(self, request):
        self.requests.append(request)
        if self.outages:
            self.outages -= 1
            return 503, ""
        url = urllib.parse.urlsplit(request.path)
        key, query = urllib.parse.unquote(url.path[1:]), dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        if "delete" in query or "If-None-Match" in request.headers:
            return 501, "<Error><Code>NotImplemented</Code></Error>"
        if "list-type" in query:
            listed = [
                name[len(key) + 1 :]
                for name in sorted(self.objects)
                if name.startswith(f"{key}/{query.get('prefix', '')}")
            ]
            entry = "<Contents><Key>{}</Key><Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
            return 200, f"<ListBucketResult>{''.join(entry.format(escape(name)) for name in listed)}</ListBucketResult>"
        if "uploads" in query:
            return 200, "<ListMultipartUploadsResult/>"
        if request.method == "PUT":
            self.objects[key] = request.body
            return 200, "", {"ETag": '"1"'}
        if request.method == "DELETE":
            return (204, self.objects.pop(key, b"")[:0]) if self.may_delete else (403, "")
        if key not in self.objects:
            return 404, ""
        if self.stalls:
            self.stalls -= 1
            time.sleep(8)
        body, headers = self.objects[key], {"ETag": '"1"', "Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT"}
        if "Range" not in request.headers:
            return 200, body, headers
        first, last = map(int, request.headers["Range"].removeprefix("bytes=").split("-"))
        part = body[first : last + 1]
        chunks = [part[at : at + 1] for at in range(len(part))] if "slow" in key else part
        return 206, chunks, {**headers, "Content-Range": f"bytes {first}-{first + len(part) - 1}/{len(body)}"}


class ObjectStoreTest(OperationsTest):
    def setUp(self):
        self.store = Store()
        self.addCleanup(self.store.http.close)

    def test_files_in_buckets(self):
        self.store.objects = {
            "first/销售/": b"",
            "first/销售/a.csv": b"n\n1\n",
            "first/销售//b.csv": b"n\n9\n",
            "first/a~%3A/a.csv": b"n\n2\n",
            "second/销售/a.csv": b"n\n3\n",
            "first/slow.csv": b"n\n123456789012\n",
        }
        settings = self.store.settings(
            s3_files="s3://first,s3://second", s3_path_style="false", s3_access_key="", s3_secret_key=""
        )
        settings["s3_endpoint"] += "/first"
        _, db = self.start(
            {"AWS_ACCESS_KEY_ID": "temporary", "AWS_SECRET_ACCESS_KEY": "s", "AWS_SESSION_TOKEN": "token"}, **settings
        )
        self.store.stalls = 1
        for name, expected in [
            ("first/销售/*", "1"),
            ("first/a~%3A/*.csv", "2"),
            ("second/销售/a.csv", "3"),
            ("first/slow.csv", "123456789012"),
        ]:
            self.assertEqual(db.run(f"SELECT n FROM read_csv('s3://{name}')"), expected)
        self.assertEqual({request.headers["x-amz-security-token"] for request in self.store.requests}, {"token"})

    def test_a_request_is_repeated_for_all_of_the_timeout(self):
        self.store.objects["first/a.csv"] = b"n\n1\n"
        _, db = self.start(**self.store.settings(s3_files="s3://first", s3_timeout="5min"))
        self.store.outages = 35
        self.assertEqual((db.run("SELECT n FROM read_csv('s3://first/a.csv')"), self.store.outages), ("1", 0))

    def parts(self):
        return [name for name in self.store.objects if name.endswith(".parquet")]

    def test_parts_in_a_store_with_gaps(self):
        self.store.objects["data/数据/cold/"] = b""
        server, db = self.start(**self.store.settings(parts_url="s3://data/数据", part_cache_size="0"))
        for name in "abc":
            db.run(f"CREATE TABLE {name} AS SELECT g FROM generate_series(1, 140000) g")
        self.assertTrue(all(name.startswith("data/数据/") for name in self.store.objects))
        count = len(self.parts()) // 3
        db.run("DROP TABLE a")
        wait_for(lambda: len(self.parts()) == 2 * count)
        self.store.may_delete = False
        db.run("DROP TABLE b")
        server.kill()
        # Where release 42e8ef5 stored them.
        self.store.objects = {
            name.replace("数据", urllib.parse.quote("数据")): body for name, body in self.store.objects.items()
        }
        server.start()
        self.assertEqual(self.connect(server).run("SELECT sum(g) FROM c"), "9800070000")
