"""Many customers behind one role: their keys, tokens, signed addresses, budgets and audit events."""

import json
import urllib.error
import urllib.request

import psycopg
from api import Api
from harness import ServerTest, wait_for
from live import Live

SITE = "https://app.example.com"
SETUP = """CREATE ROLE customer; CREATE TABLE sales (org text, n int);
INSERT INTO sales VALUES ('a', 1), ('b', 20), ('华''东', 300);
ALTER TABLE sales ENABLE ROW LEVEL SECURITY; GRANT SELECT ON sales TO customer;
CREATE POLICY own ON sales TO customer USING (org = sys.claim('org') OR sys.claim('orgs')::jsonb @> to_jsonb(org));
CREATE ENDPOINT total AS SELECT sum(n) AS n FROM sales; GRANT SELECT ON ENDPOINT total TO customer"""
PICTURES = """CREATE CHART bars AS SELECT 'org-' || org AS org, n FROM sales VISUALISE DRAW bar;
CREATE DASHBOARD board AS ROW (bars); CREATE REPORT sheet AS TABLE (SELECT 'org-' || org AS org FROM sales);
GRANT SELECT ON CHART bars TO customer; GRANT SELECT ON DASHBOARD board TO customer;
GRANT SELECT ON REPORT sheet TO customer"""
FOR_A = """role => 'customer', claims => '{"org": "a"}'"""


class CustomerTest(ServerTest):
    @classmethod
    def settings(cls):
        # With Flight SQL the harness runs the real command line, which handles SIGTERM.
        return {"http_origins": SITE, "flight_listen": "127.0.0.1:0", "usage_interval": "10s"}

    def setUp(self):
        super().setUp()
        self.db.run(SETUP)
        self.admin = self.client(None)

    def client(self, token):
        return Api(self.server, self.tenant, token=token)

    def create_key(self, name, **claims):
        body = {"name": name, "role": "customer", "scope": "read", "claims": claims}
        return self.admin.post("keys", body).data["key"]

    def create_token(self, claims, issuer=None, **fields):
        return (issuer or self.admin).post("tokens", {"role": "customer", "claims": claims, **fields}).data["token"]

    def read_total(self, token):
        """The customer's sum, or the status of the refusal."""
        reply = self.client(token).get("endpoints/total")
        return reply.data[0]["n"] if reply.status == 200 else reply.status


class Credentials(CustomerTest):
    def test_the_route_for_keys(self):
        key = self.create_key('x"; --', org="华'东")
        self.assertEqual([self.read_total(key), self.read_total(self.create_key("two", orgs=["a", "b"]))], [300, 21])
        self.assertEqual([row["name"] for row in self.admin.get("keys").data], ["two", 'x"; --'])
        self.assertEqual([row["name"] for row in self.client(key).get("keys").data], ['x"; --'])
        for body, refusal in [
            ({"name": "two"}, (409, "42710", None)),
            ({"claims": None}, (400, "22023", "claims")),
            ({"claims": {"orgs": [["a"]]}}, (400, "22023", None)),
            ({"role": None}, (400, "22023", "role")),
        ]:
            self.assertEqual(self.admin.post("keys", {"name": "k", "role": "customer", **body}).refusal, refusal)
        change = {"claims": {"org": "b"}}
        self.assertEqual(self.client(key).request("PATCH", 'keys/x"; --', change).status, 403)
        self.admin.request("PATCH", 'keys/x"; --', change, role="customer")
        self.assertEqual(self.read_total(key), 20)
        self.assertEqual([self.admin.request("DELETE", 'keys/x"; --').status for _ in range(2)], [200, 404])
        self.assertEqual(self.read_total(key), 401)

    def test_a_key_takes_parameters(self):
        create = "CREATE API KEY %s FOR ROLE customer VALID UNTIL %s WITH (claims = %s)"
        _, key = self.db.raw.execute(create, ["k", "2100-01-01", psycopg.types.json.Jsonb({"org": "b"})]).fetchone()
        self.assertEqual(self.read_total(key), 20)
        with self.assertRaises(psycopg.errors.NullValueNotAllowed):
            self.db.raw.execute(create, ["null", "infinity", None])
        self.assertRegex(self.db.error("CREATE API KEY unbound WITH (claims = $1)"), "^42P02")
        self.db.raw.execute("DROP API KEY %s FOR ROLE %s", ["k", "customer"])
        self.assertEqual(self.read_total(key), 401)

    def test_claims_for_an_administrator_give_a_warning(self):
        for role, count in (("customer", 0), ("sightline", 1)):
            for sql in ("CREATE API KEY k FOR ROLE {} WITH (claims = '{}')", "SELECT create_token('{}', '{}')"):
                self.db.run(sql.format(role, '{"org": "a"}'))
                self.assertEqual(sum("bypasses row policies" in notice for notice in self.db.notices), count, sql)

    def test_new_claims_end_what_has_the_old_ones(self):
        key = self.create_key("k", org="a")
        address = self.client(key).query("SELECT endpoint_url('total') AS url").data[0]["url"]
        live = self.enterContext(Live(self.server, self.tenant, token=key))
        live.user()
        self.db.run("ALTER API KEY k VALID UNTIL '2100-01-01'")
        self.assertEqual(self.server.http(address)[0], 200)
        self.db.run("""ALTER API KEY k SET (claims = '{"org": "b"}')""")
        self.assertEqual((self.server.http(address)[0], live.ending()), (401, (1008, "28000")))
        self.assertEqual(self.db.run("SELECT scope, valid_until::date FROM sys.api_keys"), "read|2100-01-01")
        self.assertRegex(self.db.error("ALTER API KEY nobody SET (scope = 'all')"), "^42704")

    def test_a_token_has_the_given_claims_and_no_more(self):
        self.create_key("other", org="b")
        narrow, reader = self.create_token({"org": "a"}), self.client(self.create_token({"org": "b"}, scope="read"))
        self.assertEqual([self.read_total(narrow), self.read_total(narrow[:-4] + "AAAA")], [1, 401])
        self.assertEqual(self.client(narrow).query("SELECT 1").status, 403)
        self.assertEqual(self.client(narrow).get("/api/v1/auth/me").json["claims"], {"org": "a"})
        self.assertEqual(Api(self.server, "sightline", token=narrow).get("endpoints").status, 401)
        self.assertEqual([reader.query("SELECT n FROM sales").data, reader.get("keys").data], [[{"n": 20}], []])
        address = reader.query("SELECT endpoint_url('total') AS url").data[0]["url"]
        self.assertEqual(json.loads(self.server.http(address)[1])["data"], [{"n": 20}])
        self.assertEqual(reader.query(f"SELECT endpoint_url('total', {FOR_A})").status, 403)
        self.db.run("DROP SESSIONS FOR ROLE customer")
        self.assertEqual([self.read_total(narrow), self.server.http(address)[0]], [401, 401])
        self.assertEqual(self.read_total(self.create_token({"org": "a"}, valid_for="1 microsecond")), 401)

    def test_only_an_owner_issues_tokens(self):
        self.db.run("CREATE ROLE boss; CREATE ROLE backend IN ROLE boss; CREATE ROLE recruiter CREATEROLE")
        self.db.run(f"ALTER TENANT {self.tenant} OWNER TO boss")

        def log_in(name, clauses):
            return self.client(self.db.rows(f"CREATE API KEY {name} FOR ROLE {clauses}")[0][1])

        for n, clauses in enumerate(["customer", "recruiter", "backend WITH (scope = 'read')"]):
            self.assertEqual(log_in(f"k{n}", clauses).query(f"SELECT create_token({FOR_A})").status, 403, clauses)
        first, second = log_in("first", "backend"), log_in("second", "backend")
        self.assertEqual(first.post("tokens", {"role": "sightline", "claims": {}}).status, 403)
        tokens = [self.create_token({"org": "a"}, issuer) for issuer in (first, second)]
        self.db.run("DROP API KEY first")
        self.assertEqual([self.read_total(token) for token in tokens], [401, 1])
        self.db.run("REVOKE boss FROM backend")
        self.assertEqual(self.read_total(tokens[1]), 401)
        for call, code in [
            (f"create_token({FOR_A}, scope => 'all')", "22023"),
            (f"create_token({FOR_A}, valid_for => '2 days')", "22023"),
            ("create_token('nobody', '{}')", "42704"),
            ("endpoint_url('total', role => 'customer')", "22023"),
            ("endpoint_url('total', claims => '{}')", "22023"),
        ]:
            self.assertRegex(self.db.error(f"SELECT {call}"), f"^{code}")

    def test_stored_sql_issues_nothing(self):
        call = "sys.create_token('customer', '{}')"
        for trap in [
            f"CREATE VIEW trap AS SELECT {call}; TABLE trap",
            f"CREATE TABLE trap (t text DEFAULT {call}); INSERT INTO trap DEFAULT VALUES",
            f"CREATE TABLE trap (t text CHECK (t <> {call})); INSERT INTO trap VALUES ('')",
            f"CREATE FUNCTION trap() RETURNS text RETURN {call}; SELECT trap()",
            f"CREATE ENDPOINT trap AS SELECT {call}; SELECT * FROM endpoint('trap')",
        ]:
            self.assertRegex(self.db.error(trap), "^42501", trap)

    def test_addresses_with_given_claims(self):
        self.db.run(PICTURES)
        for call in ("chart_url('bars.svg'", "dashboard_url('board.svg'", "report_url('sheet.json'"):
            status, body = self.server.http(self.db.run(f"SELECT {call}, {FOR_A})"))[:2]
            self.assertEqual((status, "org-a" in str(body), "org-b" in str(body)), (200, True, False), call)
        body = self.client(self.db.run(f"SELECT chart_token({FOR_A})")).get(f"/charts/{self.tenant}/bars.svg").body
        self.assertEqual((b"org-a" in body, b"org-b" in body), (True, False))
        sql = "SELECT endpoint_url('total', '1 hour', 'customer', jsonb_build_object('org', org)) FROM sales ORDER BY n"
        totals = [json.loads(self.server.http(address)[1])["data"][0]["n"] for (address,) in self.db.rows(sql)]
        self.assertEqual(totals, [1, 20, 300])

    def test_a_revoked_address_opens_no_login_dialog(self):
        self.db.run(f"{PICTURES}; CREATE ROLE signer LOGIN IN ROLE customer")
        signer = self.server.connect(self.tenant, "signer")
        self.addCleanup(signer.close)
        [addresses] = signer.rows("SELECT chart_url('bars.svg'), dashboard_url('board'), report_url('sheet.csv')")
        self.db.run("ALTER ROLE signer NOLOGIN")
        for address in addresses:
            with self.assertRaises(urllib.error.HTTPError) as refusal:
                urllib.request.urlopen(f"http://{self.server.host}:{self.server.http_port}{address}")
            with refusal.exception as reply:
                self.assertEqual((reply.status, reply.headers["WWW-Authenticate"]), (401, 'Bearer realm="sightline"'))

    def test_a_listed_site_may_call_the_api(self):
        asking = {"Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": "authorization,prefer"}
        reply = self.admin.request("OPTIONS", "query", headers={"Origin": SITE, **asking})
        self.assertEqual((reply.status, reply.headers["Access-Control-Allow-Headers"]), (204, "authorization,prefer"))
        token = self.create_token({"org": "a"})
        calls = [self.client(given).get("endpoints/total", {"Origin": SITE}) for given in (token, "wrong")]
        self.assertEqual([call.status for call in calls], [200, 401])
        for headers in [reply.headers, *(call.headers for call in calls)]:
            self.assertEqual(headers.get_all("Access-Control-Allow-Origin"), [SITE])
            self.assertIn("Origin", headers.get_all("Vary"))
            self.assertNotIn("Access-Control-Allow-Credentials", headers)
        for origin in (SITE + ".evil.test", "http://app.example.com", "null"):
            reply = self.admin.request("OPTIONS", "query", headers={"Origin": origin, **asking})
            self.assertEqual((reply.status, reply.headers["Access-Control-Allow-Origin"]), (403, None))

    def test_the_log_says_who_read_what(self):
        self.db.run(f"{PICTURES}; ALTER ROLE customer SET audit = 'read'")
        self.read_total(self.create_key("portal", org="a"))
        self.server.http(self.db.run(f"SELECT dashboard_url('board.svg', {FOR_A})"))
        self.db.run("DROP API KEY portal")
        reads = "SELECT statement, object, detail, device FROM sys.audit_log WHERE event_type = 'read' ORDER BY seq"
        wait_for(lambda: len(self.db.rows(reads)) == 2)
        endpoint, chart = self.db.run(reads).splitlines()
        self.assertRegex(endpoint, r"""endpoint\(.*total.*\|public.sales\|key "portal", claims {"org":"a"}\|key sl_""")
        self.assertRegex(chart, r"""chart\(.*bars.*board.*\|claims {"org":"a"}\|issued by sightline""")
        self.assertRegex(
            self.db.run("SELECT object, detail FROM sys.audit_log WHERE event_type = 'credential'"),
            r"""^(portal on customer\|key sl_\w+, scope read, claims {"org":"a"}\n?){2}$""",
        )


class Budgets(CustomerTest):
    def read_totals(self, *tokens):
        return [self.read_total(token) for token in tokens]

    def test_each_key_or_claim_has_a_budget(self):
        a, same, b = (self.create_key(name, org=name[0]) for name in ("a", "a2", "b"))
        self.db.run("CREATE QUOTA q KEYED BY key FOR '10 years' MAX (queries = 2) TO ROLE customer")
        self.assertEqual(self.read_totals(a, a, a, same, b), [1, 1, 429, 1, 20])
        self.assertEqual(self.read_totals(*(self.create_token({"org": "a"}) for _ in range(3))), [1, 1, 429])
        self.db.run("ALTER QUOTA q KEYED BY claim 'org'")
        self.assertEqual(self.read_totals(a, same, self.create_token({"org": "a", "user": 7}), b), [1, 1, 429, 20])
        used = "SELECT key, used::int FROM sys.quota_usage WHERE used > 0 ORDER BY 1"
        self.assertEqual(self.db.run(used), "a|2\nb|1")
        self.assertEqual(self.client(b).query(used).data, [{"key": "b", "used": 2}])
        self.assertEqual(self.read_totals(*(self.create_token({"n": n}) for n in range(3))), [None, None, 429])
        self.assertEqual(self.db.run("SELECT keyed_by FROM sys.quotas"), "claim 'org'")

    def test_each_customer_has_its_own_tasks_and_usage(self):
        a, b = (self.client(self.create_token({"org": org}, scope="read")) for org in "ab")
        self.db.run("SELECT pg_advisory_lock(1)")
        waiting = "SELECT pg_advisory_xact_lock(1)"
        statuses = [client.query(waiting, headers={"Prefer": "respond-async"}).status for client in [a] * 9 + [b]]
        self.assertEqual(statuses, [202] * 8 + [429, 202])
        self.db.run("SELECT pg_advisory_unlock(1)")
        self.assertEqual(b.query("TABLE sys.usage").data, [])

    def test_usage_and_budgets_outlast_a_restart(self):
        self.db.run("CREATE QUOTA q KEYED BY claim 'org' FOR '10 years' MAX (queries = 2) TO ROLE customer")
        a, b = self.create_key("a", org="a"), self.create_key("b", org="b")
        self.read_totals(a, a, b)
        # So many bytes of claims move the rows to the table before the hour is over.
        self.read_totals(*(self.create_token({"org": n, "padding": "x" * 4000}) for n in range(20)))
        self.server.process.terminate()
        self.assertEqual(self.server.process.wait(), 0)
        self.server.restart()
        db = self.server.connect(self.tenant)
        self.addCleanup(db.close)
        self.assertEqual(self.read_total(a), 429)
        db.run("DROP API KEY a")
        usage = "SELECT key_name, claims->>'org' AS org, sum(queries) AS n FROM sys.key_usage GROUP BY 1, 2 ORDER BY 1"
        self.assertEqual(db.run(usage + " LIMIT 2"), "a|a|2\nb|b|1")
        for view in ("sys.key_usage", "sys.usage"):
            self.assertEqual(db.run(f"SELECT sum(queries) FROM {view} WHERE role = 'customer'"), "23")
        self.assertEqual([row["org"] for row in self.client(b).query(usage).data], ["b"])
