"""Endpoints, tasks and idempotent requests over HTTP, on one node."""

import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import SOAK, Server, ServerTest, wait_for
from task_client import ASYNC, Client

SHOP = """
CREATE TABLE orders (id int PRIMARY KEY, region text, email text, amount int);
INSERT INTO orders VALUES (1, '华东', 'a', 10), (2, '华东', 'b', 30), (3, '华东', 'c', 20), (4, 'west', 'd', 7);
CREATE ENDPOINT top (p_region text, p_least int DEFAULT 0) COMMENT '最大订单' AS
  SELECT id, amount FROM orders WHERE region = p_region AND amount > p_least ORDER BY amount DESC;
CREATE ROLE app LOGIN;
GRANT SELECT ON ENDPOINT top TO app;
CREATE TABLE log (n int);
"""
# A statement with this condition waits until the test releases its lock.
GATE = "pg_advisory_xact_lock(1) IS NOT NULL"
HOUR_MS = 3_600_000


def list_ids(reply):
    return [row["id"] for row in reply.data]


class Requests(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run(SHOP)
        self.admin, self.app = Client(self.server, self.tenant), Client(self.server, self.tenant, "app:")

    def create_key(self, name, options):
        key = self.db.rows(f"CREATE API KEY {name} FOR ROLE app WITH ({options})")[0][1]
        return Client(self.server, self.tenant, token=key)

    def wait_for_statement(self, marker):
        running = f"datname = current_database() AND pid <> pg_backend_pid() AND query LIKE '%{marker}%'"
        return wait_for(lambda: self.db.run(f"SELECT pid FROM pg_stat_activity WHERE {running}"))

    def test_endpoint_parameters_and_pages(self):
        first = self.app.get("endpoints/top?p_region=华东&limit=2&count=true")
        self.assertEqual(first.data, [{"id": 2, "amount": 30}, {"id": 3, "amount": 20}])
        self.assertEqual(first.json["pagination"], {"page": 1, "limit": 2, "has_more": True, "total": 3})
        for arguments, ids in [
            ("p_region=华东&limit=2&page=2", [1]),
            ("p_least=10&p_region=华东", [2, 3]),
            ("p_region=华东&sort=id&filter=amount.lt:30", [1, 3]),
            ("p_region=华东&select=id&filter=id.ne:3", [2, 1]),
            ("p_region=' OR true --", []),
        ]:
            self.assertEqual(list_ids(self.app.get(f"endpoints/public.top?{arguments}")), ids, arguments)
        self.assertEqual(self.app.get("endpoints/top?p_region=west&format=csv").body.split(), [b"id,amount", b"4,7"])
        self.assertEqual(list_ids(self.app.request("POST", "endpoints/top", {"p_region": "华东", "p_least": 20})), [2])
        self.assertEqual(self.app.request("POST", "endpoints/top", {"p_region": None}).data, [])
        self.assertEqual([row["path"] for row in self.app.get("endpoints").data], [self.app.prefix + "endpoints/top"])

        for arguments, code in [
            ("", "22023"),
            ("p_region=a&p_other=1", "22023"),
            ("p_region=a&p_region=b", "22023"),
            ("p_region=a&limit=1&limit=2", "22023"),
            ("p_region=a&limit=10001", "22023"),
            ("p_region=a&filter=email:d", "42703"),
            ("p_region=%00", "22021"),
            ("p_region=a&p_least=many", "22P02"),
        ]:
            refused = self.app.get(f"endpoints/top?{arguments}")
            self.assertEqual(refused.refusal[:2], (400, code), arguments)
        self.assertEqual(refused.refusal[2], "p_least")
        self.assertEqual(self.app.get("endpoints/none").refusal[:2], (404, "42704"))

        paths = self.app.get("openapi.json").json["paths"]
        operation = paths[self.app.prefix + "endpoints/top"]["get"]
        described = [(p["name"], p["required"], p["schema"]["type"]) for p in operation["parameters"][:2]]
        self.assertEqual(described, [("p_region", True, "string"), ("p_least", False, "integer")])
        self.assertEqual(operation["description"], "最大订单")

    def test_endpoint_order_settings_and_writes(self):
        self.db.run("""
            CREATE SEQUENCE numbers; CREATE ENDPOINT draw AS SELECT nextval('numbers');
            INSERT INTO log SELECT generate_series(1, 30000);
            CREATE ENDPOINT big (p_top int) AS SELECT n AS id FROM log ORDER BY -n LIMIT p_top;
            CREATE SCHEMA 商店; SET search_path = 商店; SET TIME ZONE 'Asia/Shanghai'; CREATE TYPE mood AS ENUM ('好');
            CREATE ENDPOINT 日期 (t timestamptz, m mood, ns int[]) AS SELECT t::date AS day, m, ns""")
        self.assertEqual(self.admin.get("endpoints/draw").refusal[:2], (400, "25006"))
        # The later calls use the cached plan.
        for top in (20000, 20001, 14999):
            page = self.admin.get(f"endpoints/big?p_top={top}&page=5000&limit=3")
            self.assertEqual(list_ids(page), [15003, 15002, 15001][: top - 14997])
        reply = self.admin.get("endpoints/商店.日期?t=2025-01-01T20:00:00Z&m=好&ns={1,2}")
        self.assertEqual(reply.data, [{"day": "2025-01-02", "m": "好", "ns": [1, 2]}])

    def test_endpoint_caches_and_etag(self):
        def count_hits():
            lines = self.server.http("/metrics")[1].decode().splitlines()
            return next(float(line.split()[1]) for line in lines if line.startswith("sightline_result_cache_hits"))

        address, before = "endpoints/top?p_region=west", count_hits()
        tags = {self.app.get(address).headers["ETag"] for _ in range(5)}
        self.assertGreater(count_hits(), before)
        (etag,) = tags
        unchanged = self.app.get(address, {"If-None-Match": etag})
        self.assertEqual((unchanged.status, unchanged.body), (304, b""))
        self.db.run("UPDATE orders SET amount = 8 WHERE id = 4")
        changed = self.app.get(address, {"If-None-Match": etag})
        self.assertEqual(changed.data, [{"id": 4, "amount": 8}])
        self.db.run("REVOKE SELECT ON ENDPOINT top FROM app")
        self.assertEqual(self.app.get(address, {"If-None-Match": changed.headers["ETag"]}).refusal[:2], (403, "42501"))
        self.assertNotIn(self.app.prefix + "endpoints/top", self.app.get("openapi.json").json["paths"])

    def test_endpoint_policies_masks_and_scopes(self):
        self.db.run("""
            CREATE ENDPOINT people AS SELECT id, email FROM orders ORDER BY id;
            CREATE ENDPOINT published WITH (policies = 'owner') AS SELECT count(*) FROM orders;
            GRANT SELECT ON ENDPOINT people, published TO app;
            ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
            CREATE POLICY own ON orders USING (region = sys.claim('region'));
            CREATE MASKING POLICY stars (v text) RETURNS text AS CASE WHEN current_user = 'app' THEN '*' ELSE v END;
            ALTER TABLE orders ALTER email SET MASKING POLICY stars""")
        east = self.create_key("east", """scope = 'endpoints', claims = '{"region": "华东"}'""")
        west = self.create_key("west", """scope = 'read', claims = '{"region": "west"}'""")
        # Often enough for plans and results to be cached.
        for _ in range(3):
            self.assertEqual(list_ids(east.get("endpoints/people")), [1, 2, 3])
            self.assertEqual(west.get("endpoints/people").data, [{"id": 4, "email": "*"}])
            self.assertEqual(self.app.get("endpoints/people").data, [])
        self.assertEqual(west.get("endpoints/people?filter=email:d").data, [])
        self.assertEqual(west.get("endpoints/published").data, [{"count": 4}])
        self.assertEqual(east.run("SELECT 1").refusal[:2], (403, "42501"))
        self.assertEqual(
            self.create_key("feed", "scope = 'ingest'").get("endpoints/published").refusal[:2], (403, "42501")
        )
        signed = west.run("SELECT endpoint_url('people') AS url").data[0]["url"]
        self.assertEqual(list_ids(self.admin.get(signed)), [4])
        self.db.run("DROP API KEY west")
        self.assertEqual(self.admin.get(signed).refusal[:2], (401, "28000"))

    def test_signed_address(self):
        signed = self.app.run("SELECT endpoint_url('top?p_region=华东') AS url").data[0]["url"]
        reply = self.admin.get(signed + "&limit=1&page=2", {"Origin": "https://shop.example"} | ASYNC)
        self.assertEqual((list_ids(reply), reply.headers["Access-Control-Allow-Origin"]), ([3], "*"))
        self.db.run("CREATE ENDPOINT other (p_region text) AS SELECT 1 AS id; GRANT SELECT ON ENDPOINT other TO app")
        expired = self.app.run("SELECT endpoint_url('top?p_region=a', '1 millisecond') AS url").data[0]["url"]
        wait_for(lambda: self.admin.get(expired).status == 401)
        for address in (signed + "&p_least=1", signed.replace("%E5%8D%8E", ""), signed.replace(".top", ".other")):
            self.assertEqual(self.admin.get(address).refusal[:2], (401, "28000"), address)
        token = self.app.run("SELECT chart_token() AS token").data[0]["token"]
        self.assertEqual(self.admin.get(f"endpoints/top?p_region=a&signature={token}").status, 401)
        self.assertEqual(Client(self.server, self.tenant, token=token).get("endpoints/top?p_region=a").status, 401)
        self.assertEqual(self.admin.get("endpoints/top?p_region=a", {"Origin": "https://shop.example"}).status, 403)
        self.assertEqual(self.app.run("SELECT endpoint_url('top?p_other=1')").refusal[:2], (400, "22023"))

    def test_quoted_names_in_addresses(self):
        self.db.run("""CREATE SCHEMA "S.1"; CREATE ENDPOINT "S.1"."Top.2" AS SELECT 1 AS id;
            CREATE ENDPOINT "a.b" AS SELECT 2 AS id; CREATE ENDPOINT c AS SELECT 3 AS id;
            CREATE CHART "S.1"."按 Day" AS SELECT 5 AS n""")
        self.db.run('CREATE ENDPOINT """c""" AS SELECT 4 AS id')
        for name, found in [('"S.1"."Top.2"', 1), ('"a.b"', 2), ("a.b", 2), ('public."a.b"', 2), ("c", 3), ('"c"', 4)]:
            self.assertEqual(list_ids(self.admin.get(f"endpoints/{name}")), [found], name)
            signed = self.db.run(f"SELECT endpoint_url('{name}')")
            self.assertEqual(list_ids(self.admin.get(signed)), [found], name)
        self.assertEqual(self.admin.get('endpoints/"A.b"').refusal[:2], (404, "42704"))
        picture = self.db.run("""SELECT chart_url('"S.1"."按 Day".svg')""")
        self.assertEqual(self.admin.get(picture).status, 200)

    def test_task_results(self):
        sql = "SELECT i, repeat('数', 100) AS text FROM generate_series(1, 2000) i ORDER BY i"
        path = self.admin.start_task(sql, {"Accept": "text/csv"})
        task, direct = self.admin.wait_for_task(path), self.admin.run(sql, {"Accept": "text/csv"})
        self.assertEqual((task["state"], task["result"]["bytes"]), ("succeeded", len(direct.body)))
        result = self.admin.get(task["result"]["path"])
        self.assertEqual(result.headers["Content-Type"], direct.headers["Content-Type"])
        self.assertTrue(result.body == direct.body)

        failed = self.admin.wait_for_task(self.admin.start_task("INSERT INTO log VALUES (1); SELECT 1 / 0"))
        self.assertEqual((failed["state"], failed["error"]["code"]), ("failed", "22012"))
        self.assertEqual(self.admin.get(failed["path"] + "/result").refusal[:2], (409, "55000"))
        self.assertEqual(self.db.run("SELECT count(*) FROM log"), "0")
        self.assertEqual(list_ids(self.admin.get("tasks")), [failed["id"], task["id"]])
        self.assertEqual(list_ids(self.admin.get("tasks?state=succeeded")), [task["id"]])
        self.assertEqual(self.db.run("SELECT state, sqlstate FROM sys.tasks ORDER BY 1"), "failed|22012\nsucceeded|")
        for done in (failed, task):
            self.assertEqual(self.admin.request("DELETE", done["path"]).data["state"], done["state"])
            self.assertEqual(self.admin.get(done["path"]).refusal[:2], (404, "42704"))
        maintenance = self.admin.wait_for_task(self.admin.start_task("VACUUM orders"))
        self.assertEqual(self.admin.get(maintenance["result"]["path"]).json["command"], "VACUUM")

    def test_task_belongs_to_its_credential(self):
        east = self.create_key("east", """scope = 'endpoints', claims = '{"region": "east"}'""")
        rotated = self.create_key("rotated", """scope = 'endpoints', claims = '{"region": "east"}'""")
        west = self.create_key("west", """scope = 'endpoints', claims = '{"region": "west"}'""")
        feed = self.create_key("feed", """scope = 'ingest', claims = '{"region": "east"}'""")
        path = east.get("endpoints/top?p_region=west", ASYNC).headers["Location"]
        east.wait_for_task(path)
        for other in (west, feed, self.app, self.admin):
            for method, suffix in [("GET", ""), ("GET", "/result"), ("POST", "/cancel"), ("DELETE", "")]:
                self.assertEqual(other.request(method, path + suffix).refusal[:2], (404, "42704"))
            self.assertEqual(other.get("tasks").data, [])
        self.assertEqual(self.app.run("TABLE sys.tasks").data, [])
        self.assertEqual(list_ids(rotated.get(path + "/result")), [4])

    def test_task_cancel_and_limit(self):
        self.db.run("SELECT pg_advisory_lock(1)")
        paths = [self.admin.start_task(f"INSERT INTO log VALUES ({n}); SELECT {GATE}") for n in range(8)]
        self.assertEqual(self.admin.run("SELECT 1", ASYNC).refusal[:2], (429, "53400"))
        self.assertIn(b"\nsightline_tasks_running 8\n", self.server.http("/metrics")[1])
        self.assertEqual(self.admin.get(paths[0] + "/result").refusal[:2], (409, "55000"))
        for path in paths[1:]:
            self.assertEqual(self.admin.request("POST", path + "/cancel").data["state"], "cancelled")
        wait_for(lambda: self.db.run("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()") == "2")
        self.db.run("SELECT pg_advisory_unlock(1)")
        self.assertEqual(self.admin.wait_for_task(paths[0])["state"], "succeeded")
        self.assertEqual(self.admin.request("POST", paths[0] + "/cancel").data["state"], "succeeded")
        self.assertEqual((self.admin.get(paths[1]).data["state"], self.db.run("TABLE log")), ("cancelled", "0"))

    @unittest.skipUnless(SOAK, "long")
    def test_task_result_limit(self):
        sql = "INSERT INTO log VALUES (1); SELECT repeat('x', 100000) FROM generate_series(1, {})"
        task = self.admin.wait_for_task(self.admin.start_task(sql.format(700), {"Accept": "text/csv"}))
        self.assertEqual((task["error"]["code"], self.db.run("TABLE log")), ("54000", ""))
        task = self.admin.wait_for_task(self.admin.start_task(sql.format(600), {"Accept": "text/csv"}))
        self.assertEqual(self.admin.get(task["result"]["path"]).body.count(b"x"), 60_000_000)

    def test_idempotent_request(self):
        sql = "INSERT INTO log VALUES (1) RETURNING n, random()"
        first, second = self.admin.run(sql, key="a"), self.admin.run(sql, key="a")
        self.assertEqual((second.status, second.body), (200, first.body))
        self.assertEqual([reply.headers["Idempotency-Replayed"] for reply in (first, second)], [None, "true"])
        self.assertEqual(self.admin.run("INSERT INTO log VALUES (2)", key="a").refusal[:2], (422, "22023"))
        self.assertEqual(self.admin.run(sql, ASYNC, key="a").refusal[:2], (422, "22023"))
        self.assertEqual(self.admin.run(sql, key="x" * 256).refusal[:2], (400, "22023"))
        # Each client has keys of its own.
        self.assertEqual(self.app.run(sql, key="a").refusal[:2], (403, "42501"))
        # A failure writes nothing and leaves the key unused.
        large = "INSERT INTO log SELECT generate_series(1, 10000) RETURNING n"
        self.assertEqual(self.admin.run(large, key="b").refusal[:2], (400, "54000"))
        for _ in range(2):
            reply = self.admin.request("POST", "tables/log/rows", [{"n": 2}], {"Idempotency-Key": "b"})
            self.assertEqual((reply.status, reply.json["row_count"]), (201, 1))
            self.assertEqual(self.admin.run("CREATE TABLE once (n int)", key="c").status, 200)
        (path,) = {self.admin.start_task("INSERT INTO log VALUES (3)", {"Idempotency-Key": "d"}) for _ in range(2)}
        self.admin.wait_for_task(path)
        self.assertEqual(self.db.run("TABLE log ORDER BY n"), "1\n2\n3")

    def test_concurrent_idempotent_requests(self):
        sql = "UPDATE orders SET amount = amount + 1 WHERE id = 4 RETURNING amount"
        with ThreadPoolExecutor(12) as pool:
            replies = list(pool.map(lambda n: self.admin.run(sql, key=f"key {n % 4}"), range(12)))
        amounts = [reply.data[0]["amount"] for reply in replies]
        self.assertEqual((sorted(amounts[:4]), amounts), ([8, 9, 10, 11], amounts[:4] * 3))

    def test_idempotent_request_after_a_hang_up(self):
        self.db.run("SELECT pg_advisory_lock(1)")
        sql = f"INSERT INTO log VALUES (1); SELECT {GATE} AS gated"
        # The first request may still commit, and then only an identical body gets its response.
        request = ("POST", "query", {"sql": sql}, {"Idempotency-Key": "a"})
        connection = self.admin.send(*request)
        self.wait_for_statement("gated")
        connection.close()
        self.db.run("SELECT pg_advisory_unlock(1)")
        self.assertEqual((self.admin.request(*request).status, self.db.run("TABLE log")), (200, "1"))


class Restart(unittest.TestCase):
    def test_restart_and_expiry(self):
        # Every row goes to a part at once.
        server = Server(flush_bytes="1")
        self.addCleanup(server.close)
        db, client = server.connect(), Client(server, "sightline")
        db.run(
            "CREATE TABLE log (n int); CREATE ENDPOINT total AS SELECT count(*) FROM log; SELECT pg_advisory_lock(1)"
        )
        writes = "INSERT INTO log VALUES (1); CREATE API KEY k{} FOR ROLE app"
        client.run("CREATE ROLE app")
        first = client.run(writes.format(1), key="a")
        done = client.wait_for_task(client.start_task("SELECT 42 AS n"))["path"]
        interrupted = client.start_task(f"INSERT INTO log VALUES (2); SELECT {GATE}")
        secret = first.data[0]["key"].encode()
        server.kill()
        db.close()
        self.assertEqual(
            [path for path in server.data.rglob("*") if path.is_file() and secret in path.read_bytes()], []
        )

        server.environment = {"SIGHTLINE_TEST_CLOCK_OFFSET_MS": str(23 * HOUR_MS)}
        server.start()
        self.assertEqual(client.run(writes.format(1), key="a").body, first.body)
        self.assertEqual(client.get(done + "/result").data, [{"n": 42}])
        task = client.get(interrupted).data
        self.assertEqual((task["state"], task["error"]["code"]), ("failed", "57P01"))
        self.assertEqual(client.get("endpoints/total").data, [{"count": 1}])

        server.environment = {"SIGHTLINE_TEST_CLOCK_OFFSET_MS": str(24 * HOUR_MS + 1000)}
        server.restart()
        self.assertEqual((client.get(done).refusal[:2], client.get("tasks").data), ((404, "42704"), []))
        (body,) = {client.run(writes.format(2), key="a").body for _ in range(2)}
        self.assertNotEqual(body, first.body)
        self.assertEqual(client.wait_for_task(client.start_task("SELECT 1"))["state"], "succeeded")
        self.assertEqual(client.get("endpoints/total").data, [{"count": 2}])
