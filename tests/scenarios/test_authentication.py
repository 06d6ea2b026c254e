"""API keys, login sessions and second factors. PyJWT and PyOTP judge the tokens and the codes."""

import base64
import json
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from tempfile import TemporaryDirectory

import jwt
import psycopg
import pyotp
from cluster import Cluster, ClusterTest, wait_until
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from harness import SOAK, Server, wait_for

PASSWORD = "correct horse"
CSV = {"Content-Type": "text/csv"}
SHOP = f"""
    CREATE TABLE orders (id serial PRIMARY KEY, region text);
    INSERT INTO orders (region) VALUES ('east'), ('west'), ('西北');
    CREATE CHART regions AS SELECT region, count(*) AS n FROM orders GROUP BY 1;
    CREATE ROLE viewer;
    CREATE ROLE ann LOGIN PASSWORD '{PASSWORD}' IN ROLE viewer;
    GRANT ALL ON orders, orders_id_seq TO viewer;
    GRANT SELECT ON CHART regions TO viewer;
    GRANT CREATE ON SCHEMA public TO viewer
"""
BAD_TOKEN = (401, {"error": {"status": 401, "code": "28000", "message": "the token is not valid, or has expired"}})


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


def post(node, endpoint, token=None, headers=None, **fields):
    headers = (bearer(token) if token else {}) | (headers or {})
    status, body = node.http(f"/api/v1/auth/{endpoint}", "POST", json.dumps(fields).encode(), headers=headers)
    return status, json.loads(body or "null")


def me(node, token):
    status, body = node.http("/api/v1/auth/me", headers=bearer(token))
    return status, json.loads(body)


def refresh(node, tokens):
    return post(node, "refresh", refresh_token=tokens["refresh_token"])


def wrong_password(user):
    message = f'password authentication failed for user "{user}"'
    return 401, {"error": {"status": 401, "code": "28P01", "message": message}}


def has_ended(connection):
    try:
        connection.run("SELECT 1")
    except psycopg.OperationalError:
        return True
    return False


def next_code(secret):
    """A code that is valid now and for the next minute, and later than the current one."""
    return pyotp.TOTP(secret).at(time.time() + 30)


def wrong_code(secret):
    valid = {pyotp.TOTP(secret).at(time.time() + 30 * offset) for offset in range(-2, 4)}
    return next(code for code in (digit * 6 for digit in "0123456") if code not in valid)


class Clients:
    """What the tests do as clients of `self.tenant`."""

    def connect(self, node, user, password, **options):
        connection = node.connect(self.tenant, user, password, **options)
        self.addCleanup(connection.close)
        return connection

    def create_key(self, clauses):
        """Returns the key's id and the key."""
        return self.db.rows(f"CREATE API KEY {clauses}")[0]

    def log_in(self, node, user="ann", **fields):
        status, tokens = post(node, "login", tenant=self.tenant, user=user, password=PASSWORD, **fields)
        self.assertEqual(status, 200, tokens)
        return tokens

    def assert_login_refused(self, node, user="ann", password=PASSWORD, **fields):
        response = post(node, "login", **{"tenant": self.tenant, **fields}, user=user, password=password)
        self.assertEqual(response, wrong_password(user))
        self.reset_delay(node)

    def assert_wire_refused(self, node, user, password, **options):
        with self.assertRaisesRegex(psycopg.OperationalError, f'password authentication failed for user "{user}"'):
            node.connect(self.tenant, user, password, **options)
        self.reset_delay(node)

    def reset_delay(self, node):
        """A right password ends the growing delay of this address."""
        node.connect(self.tenant, password=PASSWORD).close()

    def enroll(self, connection, role):
        """Returns the secret, the code that confirmed it, and the recovery codes."""
        ((secret, _),) = connection.rows(f"ALTER ROLE {role} ENROLL TOTP")
        code = pyotp.TOTP(secret).now()
        return secret, code, connection.run(f"ALTER ROLE {role} CONFIRM TOTP '{code}'").split()


class OneNode(Clients, unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.server = Server(tls="on")
        cls.addClassCleanup(cls.server.close)
        cls.admin = cls.server.connect()
        cls.addClassCleanup(cls.admin.close)
        cls.admin.run(f"ALTER ROLE sightline PASSWORD '{PASSWORD}'")

    def setUp(self):
        self.tenant = self._testMethodName[-60:]
        self.admin.run(f"CREATE TENANT {self.tenant}")
        self.db = self.connect(self.server, "sightline", PASSWORD)
        self.db.run(SHOP)

    def connect_key(self, clauses):
        return self.connect(self.server, *self.create_key(clauses))

    def connect_token(self, token):
        return self.connect(self.server, "anybody", token, options="-cauth=token", sslmode="require")

    def get_chart(self, token):
        return self.server.http(f"/charts/{self.tenant}/regions.csv", headers=bearer(token))[0]

    def upload(self, token, table="orders"):
        path = f"/api/v1/tables/{self.tenant}/{table}"
        return self.server.http(path, "PUT", b"region\nsouth\n", headers=bearer(token) | CSV)[0]

    def assert_denied(self, connection, *statements):
        for sql in statements:
            self.assertEqual(connection.error(sql)[:5], "42501", sql)

    def test_a_key_opens_every_port_until_it_is_dropped(self):
        key_id, key = self.create_key("grafana FOR ROLE viewer")
        self.assertRegex(key, rf"^{key_id}_[0-9a-f]{{64}}$")
        connections = [self.connect(self.server, key_id, key), self.connect_token(key)]
        for connection in connections:
            self.assertEqual(connection.run("SELECT session_user, count(*) FROM orders"), "viewer|3")
        status, who = me(self.server, key)
        self.assertEqual((status, who["user"], who["tenant"], who["key_id"]), (200, "viewer", self.tenant, key_id))
        chart = f"/charts/{self.tenant}/regions.csv"
        self.assertEqual((self.get_chart(key), self.server.http(chart, login=f"{key_id}:{key}")[0]), (200, 200))
        signed = connections[0].run("SELECT chart_url('regions.csv')")
        self.assertEqual(self.server.http(signed)[0], 200)

        wrong = key[:-1] + ("0" if key[-1] != "0" else "1")
        self.assertEqual(me(self.server, wrong), BAD_TOKEN)
        self.assert_wire_refused(self.server, key_id, wrong)
        self.assert_login_refused(self.server, key_id, key)
        self.assertEqual(self.server.http("/charts/sightline/regions.csv", headers=bearer(key))[0], 401)
        with self.assertRaisesRegex(psycopg.OperationalError, "password authentication failed"):
            self.server.connect(self.tenant, key, key)

        self.db.run("BEGIN; DROP API KEY grafana; CREATE API KEY grafana FOR ROLE viewer; COMMIT")
        self.assertEqual(me(self.server, key), BAD_TOKEN)
        self.assertEqual(me(self.server, "nonsense"), BAD_TOKEN)
        self.assert_wire_refused(self.server, key_id, key)
        self.assertEqual(self.server.http(signed)[0], 401)
        wait_for(lambda: all(map(has_ended, connections)))

        secret = key[-64:].encode()
        files = [self.server.log, *(path for path in self.server.data.rglob("*.log") if path.is_file())]
        self.assertFalse([path for path in files if secret in path.read_bytes()])

    def test_the_extended_protocol_returns_the_stored_key(self):
        created = self.db.raw.execute("CREATE API KEY prepared FOR ROLE ann", prepare=True).fetchone()
        self.assertEqual(me(self.server, created[1])[1]["key_id"], created[0])

    def test_a_key_follows_its_role(self):
        _, key = self.create_key("k FOR ROLE ann")
        for change, status in [
            ("ALTER ROLE ann NOLOGIN", 401),
            ("ALTER ROLE ann LOGIN PASSWORD 'another'", 200),
            ("ALTER ROLE ann VALID UNTIL '2001-01-01'", 401),
            ("ALTER ROLE ann VALID UNTIL 'infinity'; ALTER ROLE ann RENAME TO anna", 200),
            ("DROP ROLE anna; CREATE ROLE ann LOGIN", 401),
        ]:
            self.db.run(change)
            self.assertEqual(me(self.server, key)[0], status, change)

    def test_a_connection_ends_when_its_key_expires(self):
        # A slow machine may need longer to connect than the first key lasts.
        for seconds in (1, 5, 25):
            try:
                until = self.db.run(f"SELECT now() + interval '{seconds} s'")
                key_id, key = self.create_key(f"k{seconds} FOR ROLE ann VALID UNTIL '{until}'")
                connection = self.connect(self.server, key_id, key)
                break
            except (psycopg.OperationalError, psycopg.errors.InvalidParameterValue):
                continue
        wait_for(lambda: has_ended(connection))
        self.assertEqual(me(self.server, key), BAD_TOKEN)
        self.assertEqual(self.db.run(f"SELECT active FROM sys.api_keys WHERE key_id = '{key_id}'"), "f")

    def test_scopes_narrow_even_a_superuser(self):
        self.db.run("CREATE TABLE lines (id int REFERENCES orders); CREATE VIEW east AS SELECT * FROM orders")
        self.db.run("CREATE SCHEDULE purge CRON '0 0 1 1 *' DO DELETE FROM orders")
        keys = {s: self.create_key(f"k_{s} WITH (scope = '{s}')") for s in ("read", "write", "ingest", "endpoints")}
        read, write, ingest = (self.connect(self.server, *keys[scope]) for scope in ("read", "write", "ingest"))
        queries = ["SELECT count(*) FROM orders", "SELECT region FROM orders WHERE id = 1", "SELECT * FROM east"]
        # The same role has cached the plans and results.
        for sql in queries * 3:
            self.assertEqual(read.run(sql), self.db.run(sql))
        self.assert_denied(ingest, *queries, "COPY orders TO STDOUT", "SELECT * FROM chart('regions')")
        self.assert_denied(
            ingest,
            "INSERT INTO orders (region) SELECT region FROM orders",
            "INSERT INTO orders (region) VALUES ((SELECT min(region) FROM east))",
            "INSERT INTO orders (region) VALUES ('x') RETURNING id",
            "INSERT INTO orders VALUES (1, 'x') ON CONFLICT (id) DO UPDATE SET region = 'x'",
            "DELETE FROM orders",
            "SELECT * FROM pg_stats",
            "SELECT * FROM sys.parts",
            "SELECT chart_token()",
        )
        ingest.run("INSERT INTO orders (region) VALUES ('north'); INSERT INTO lines VALUES (1)")
        self.assertEqual(ingest.run("SELECT typname FROM pg_type WHERE oid = 23"), "int4")
        with ingest.raw.cursor().copy("COPY lines FROM STDIN") as copy:
            copy.write("2\n")

        read.run("SET default_transaction_read_only = off; RESET ALL")
        read.run("DISCARD ALL")
        read.run("PREPARE p AS SELECT 1")
        self.assert_denied(
            read,
            "INSERT INTO lines VALUES (1)",
            "DO $$ BEGIN DELETE FROM lines; END $$",
            "EXPLAIN ANALYZE DELETE FROM lines",
            "WITH gone AS (DELETE FROM lines RETURNING id) SELECT * FROM gone",
            "SELECT nextval('orders_id_seq')",
            "TRUNCATE lines",
        )
        self.assertEqual(write.run("UPDATE lines SET id = 3 WHERE id = 1 RETURNING id"), "3")
        for connection in (read, write, ingest):
            self.assert_denied(
                connection,
                "CREATE TABLE t (n int)",
                "SELECT 1 INTO t",
                "DROP TABLE lines",
                "GRANT SELECT ON orders TO PUBLIC",
                "CREATE TENANT other",
                "ALTER ROLE sightline PASSWORD 'mine'",
                "CREATE API KEY wider",
                "SET ROLE ann",
                "SET SESSION AUTHORIZATION ann",
                "EXECUTE SCHEDULE purge",
                "SELECT run_schedule('purge')",
                "SELECT pg_terminate_backend(pg_backend_pid())",
            )
        self.assertEqual(self.db.run("SELECT id FROM lines ORDER BY 1"), "2\n3")

        with self.assertRaisesRegex(psycopg.OperationalError, 'running SQL is not allowed .* scope "endpoints"'):
            self.server.connect(self.tenant, *keys["endpoints"])
        statuses = {scope: (self.get_chart(key), self.upload(key)) for scope, (_, key) in keys.items()}
        expected = {"read": (200, 403), "write": (200, 200), "ingest": (403, 200), "endpoints": (200, 403)}
        self.assertEqual(statuses, expected)
        self.assertEqual(self.upload(keys["write"][1], "fresh?create=true"), 403)

    def test_a_session_cannot_shed_its_claims(self):
        self.db.run("ALTER TABLE orders ENABLE ROW LEVEL SECURITY")
        self.db.run("CREATE POLICY own ON orders USING (region = coalesce(sys.claim('region'), region))")
        self.create_key("other FOR ROLE ann")
        narrowed = self.connect_key("""k FOR ROLE ann WITH (claims = '{"region": "西北"}')""")
        self.assert_denied(
            narrowed,
            "SET ROLE viewer",
            "SELECT set_config('role', 'viewer', false)",
            "DO $$ BEGIN SET ROLE viewer; END $$",
            "ALTER ROLE ann PASSWORD 'mine'",
            "ALTER ROLE ann ENROLL TOTP",
            "CREATE API KEY wider",
            "CREATE SCHEDULE s CRON '* * * * *' DO CREATE TABLE leak AS SELECT * FROM orders",
            "SELECT cron.schedule('s', '* * * * *', 'SELECT 1')",
            "CREATE MATERIALIZED VIEW leak AS SELECT * FROM orders",
        )
        narrowed.run("RESET ROLE; RESET ALL; RESET SESSION AUTHORIZATION")
        narrowed.run("DISCARD ALL")
        self.assertEqual(narrowed.run("SELECT region FROM orders"), "西北")
        self.assertEqual(narrowed.run("SELECT name FROM sys.api_keys"), "k")
        token, signed = narrowed.rows("SELECT chart_token(), chart_url('regions.csv')")[0]
        chart = f"/charts/{self.tenant}/regions.csv"
        for status, body in (self.server.http(signed), self.server.http(chart, headers=bearer(token))):
            self.assertEqual((status, body.decode().split()[1:]), (200, ["西北,1"]))

    def test_a_key_creates_none_that_outlasts_it(self):
        limited = self.connect_key("k FOR ROLE ann VALID UNTIL '2200-01-01'")
        self.assert_denied(limited, "CREATE API KEY a", "CREATE API KEY a VALID UNTIL '2200-01-02'")
        self.assertEqual(len(limited.rows("CREATE API KEY a VALID UNTIL '2199-01-01'")), 1)
        limited.run("SET ROLE viewer")
        self.assert_denied(limited, "CREATE API KEY b VALID UNTIL '2199-01-01'")

    def test_login_refresh_and_logout(self):
        first = self.log_in(self.server, device="安妮的手机")
        jwk = jwt.PyJWKSet.from_json(self.server.http("/api/v1/auth/jwks")[1].decode())
        key = jwk[jwt.get_unverified_header(first["access_token"])["kid"]]
        claims = jwt.decode(first["access_token"], key, ["ES256"], issuer="sightline", leeway=5)
        tenant_id = int(self.db.run("SELECT oid FROM sys.tenants WHERE name = current_database()"))
        self.assertEqual((claims["sub"], claims["tenant_id"], claims["sid"]), ("ann", tenant_id, first["session_id"]))
        self.assertEqual((claims["exp"] - claims["iat"], first["expires_in"]), (900, 900))
        self.assertEqual(me(self.server, first["access_token"])[1]["roles"], ["viewer"])
        connection = self.connect_token(first["access_token"])
        listed = connection.run("SELECT role, device, address, is_current FROM sys.sessions")
        self.assertEqual(listed, "ann|安妮的手机|127.0.0.1|t")

        self.assertEqual((self.get_chart(first["access_token"]), self.upload(first["access_token"])), (200, 200))
        self.db.run("REVOKE viewer FROM ann")
        self.assertEqual(self.get_chart(first["access_token"]), 403)

        head, _, signature = first["access_token"].split(".")
        later = base64.urlsafe_b64encode(json.dumps(claims | {"exp": 2**40}).encode()).decode().rstrip("=")
        for invalid in (
            f"{head}.{later}.{signature}",
            jwt.encode(claims, None, "none"),
            jwt.encode(claims, "a shared secret of thirty-two bytes", "HS256"),
            jwt.encode(claims, ec.generate_private_key(ec.SECP256R1()), "ES256", {"kid": key.key_id}),
            first["refresh_token"],
        ):
            self.assertEqual(me(self.server, invalid), BAD_TOKEN, invalid)

        with ThreadPoolExecutor(4) as pool:
            responses = list(pool.map(lambda _: refresh(self.server, first), range(4)))
        self.assertEqual(responses.count(BAD_TOKEN), 3)
        second = next(tokens for status, tokens in responses if status == 200)
        self.assertEqual(post(self.server, "refresh", refresh_token=second["access_token"]), BAD_TOKEN)
        self.assertEqual(post(self.server, "logout", second["access_token"]), (204, None))
        self.assertEqual([me(self.server, first["access_token"]), refresh(self.server, second)], [BAD_TOKEN] * 2)
        wait_for(lambda: has_ended(connection))

    def test_what_ends_a_session(self):
        self.db.run(f"CREATE ROLE bob LOGIN PASSWORD '{PASSWORD}'")
        bob, own = self.connect(self.server, "bob", PASSWORD), self.log_in(self.server, "bob")
        for change in (
            "DROP SESSION '{session_id}'",
            "DROP SESSIONS FOR ROLE ann",
            f"ALTER ROLE ann PASSWORD '{PASSWORD}'",
            "ALTER ROLE ann NOLOGIN; ALTER ROLE ann LOGIN",
            "ALTER ROLE ann VALID UNTIL '2001-01-01'",
        ):
            tokens = self.log_in(self.server)
            self.assertEqual(bob.run("SELECT id FROM sys.sessions"), own["session_id"])
            self.assertEqual(bob.error(f"DROP SESSION '{tokens['session_id']}'")[:5], "42704")
            self.db.run(change.format(**tokens))
            self.assertEqual([me(self.server, tokens["access_token"]), refresh(self.server, tokens)], [BAD_TOKEN] * 2)
            self.assertEqual(self.db.run("SELECT role FROM sys.sessions"), "bob", change)

    @unittest.skipUnless(SOAK, "it waits for the delays")
    def test_guesses_from_many_addresses_delay_a_role_without_locking_it(self):
        def guess(number):
            body = json.dumps({"tenant": self.tenant, "user": "ann", "password": f"guess {number}"})
            source = (f"127.0.0.{number}", 0)
            with closing(HTTPConnection(self.server.host, self.server.http_port, source_address=source)) as client:
                client.request("POST", "/api/v1/auth/login", body)
                return client.getresponse().status

        with ThreadPoolExecutor(20) as pool:
            self.assertEqual(set(pool.map(guess, range(2, 22))), {401})
        started = time.monotonic()
        self.log_in(self.server)
        self.assertGreater(time.monotonic() - started, 1.5)

    @unittest.skipUnless(SOAK, "it hashes 52 passwords")
    def test_a_role_has_fifty_sessions(self):
        oldest, refreshed = self.log_in(self.server), self.log_in(self.server)
        idle = [self.log_in(self.server) for _ in range(48)]
        self.assertEqual(refresh(self.server, refreshed)[0], 200)
        for _ in range(2):
            self.log_in(self.server)
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.sessions"), "50")
        statuses = [me(self.server, tokens["access_token"])[0] for tokens in (oldest, refreshed, idle[0], idle[1])]
        self.assertEqual(statuses, [401, 200, 401, 200])

    def test_bad_logins(self):
        self.assert_login_refused(self.server, password="wrong")
        self.assert_login_refused(self.server, "nobody")
        self.assert_login_refused(self.server, "viewer")
        self.assert_login_refused(self.server, tenant="nowhere")
        for body, status in [(b"", 400), (b"[1]", 400), (b'{"user": "ann", "password": 5}', 400), (b" " * 17000, 413)]:
            self.assertEqual(self.server.http("/api/v1/auth/login", "POST", body)[0], status, body[:40])
        self.assertEqual(post(self.server, "logout"), BAD_TOKEN)
        self.assertRegex(self.server.http("/metrics")[1].decode(), r'sightline_logins_total{outcome="refused"} [1-9]')

    def test_second_factor(self):
        before = self.log_in(self.server)
        token = before["access_token"]
        _, enrolled = post(self.server, "totp/enroll", token)
        totp = pyotp.parse_uri(enrolled["uri"])
        self.assertEqual((totp.secret, totp.name), (enrolled["secret"], f"ann@{self.tenant}"))
        self.assertEqual(post(self.server, "totp/confirm", token, code=wrong_code(totp.secret))[0], 400)
        ann = self.connect(self.server, "ann", PASSWORD)
        first = totp.now()
        recovery = post(self.server, "totp/confirm", token, code=first)[1]["recovery_codes"]
        self.assertEqual((len(set(recovery)), me(self.server, token)), (10, BAD_TOKEN))

        self.assert_wire_refused(self.server, "ann", PASSWORD)
        self.assertEqual(self.server.http(f"/charts/{self.tenant}/regions.csv", login=f"ann:{PASSWORD}")[0], 401)
        for code in (None, first, totp.at(time.time() + 300)):
            self.assert_login_refused(self.server, code=code)
        code = next_code(totp.secret)
        self.assert_login_refused(self.server, password="wrong", code=code)
        tokens = self.log_in(self.server, code=code)
        self.assert_login_refused(self.server, code=code)
        self.log_in(self.server, code=recovery[3].lower())
        self.assert_login_refused(self.server, code=recovery[3])
        self.assertEqual(ann.run("SELECT role, confirmed, recovery_codes FROM sys.second_factors"), "ann|t|9")

        self.assertEqual(self.connect_token(tokens["access_token"]).run("SELECT current_user"), "ann")
        self.assertEqual(self.connect_key("tool FOR ROLE ann").run("SELECT current_user"), "ann")
        self.assertEqual(ann.error("ALTER ROLE ann ENROLL TOTP")[:5], "55000")
        self.assert_denied(ann, "ALTER ROLE ann RESET TOTP")
        self.db.run("ALTER ROLE ann RESET TOTP")
        self.assertEqual(me(self.server, tokens["access_token"]), BAD_TOKEN)
        self.log_in(self.server)

    def test_a_code_of_an_operator_works_in_one_tenant_only(self):
        self.db.run(f"CREATE ROLE root SUPERUSER LOGIN PASSWORD '{PASSWORD}'")
        secret, _, _ = self.enroll(self.connect(self.server, "root", PASSWORD), "root")
        code = next_code(secret)
        self.log_in(self.server, "root", code=code)
        self.assert_login_refused(self.server, "root", code=code, tenant="sightline")
        self.assert_wire_refused(self.server, "root", PASSWORD)

    def test_registration(self):
        def register(user, password=PASSWORD):
            status, body = post(self.server, "register", tenant=self.tenant, user=user, password=password)
            return (status, body["error"]["code"]) if "error" in body else me(self.server, body["access_token"])[1]

        self.assertEqual(register("li"), (403, "42501"))
        self.db.run("ENABLE REGISTRATION FOR ROLE viewer WITH (max_members = 3)")
        name = "李\"' SUPERUSER --"
        who = register(name)
        self.assertEqual((who["user"], who["roles"]), (name, ["viewer"]))
        self.assertEqual(self.connect(self.server, name, PASSWORD).run("SELECT count(*) FROM orders"), "3")
        refusals = [register(user) for user in ("ann", "sightline", "current_user", "pg_x", "", "x" * 64)]
        self.assertEqual(refusals, [(409, "42710")] * 2 + [(400, "42939")] * 2 + [(400, "22023")] * 2)
        self.assertEqual(register("li", "short"), (400, "22023"))
        self.db.run("ALTER ROLE viewer CREATEROLE")
        self.assertEqual(register("li"), (403, "42501"))
        self.db.run("ALTER ROLE viewer NOCREATEROLE")
        self.assertEqual(register("li")["user"], "li")
        self.assertEqual(register("wu")[1], "53400")


class Restarts(Clients, unittest.TestCase):
    """Each restart moves the server's clock."""

    tenant = "sightline"

    def start(self, **settings):
        self.server = Server(**settings)
        self.addCleanup(self.server.close)
        self.db = self.connect(self.server, "sightline", None)
        self.db.run(SHOP)

    def restart_after(self, seconds):
        self.server.environment["SIGHTLINE_TEST_CLOCK_OFFSET_MS"] = str(seconds * 1000)
        self.server.restart()

    def test_expiry_and_replay(self):
        self.start(session_lifetime="1h")
        key_id, key = self.create_key("k FOR ROLE ann")
        # Trust admits this machine, but neither a wrong key nor a login without a password.
        self.assert_wire_refused(self.server, key_id, "wrong")
        self.assert_login_refused(self.server, "sightline", "")
        replayed, other = self.log_in(self.server), self.log_in(self.server)
        renewed = refresh(self.server, replayed)[1]
        self.assertEqual(refresh(self.server, replayed), BAD_TOKEN)

        self.restart_after(11)
        self.assertEqual([me(self.server, token)[0] for token in (key, other["access_token"])], [200, 200])
        self.assertEqual(refresh(self.server, replayed), BAD_TOKEN)
        self.assertEqual([me(self.server, renewed["access_token"]), refresh(self.server, renewed)], [BAD_TOKEN] * 2)
        named = (
            "SELECT user_name FROM sys.audit_log WHERE event_type = 'refresh' AND result = 'failure' AND user_name > ''"
        )
        with closing(self.server.connect()) as admin:
            self.assertEqual(wait_for(lambda: admin.run(named)), "ann")

        self.restart_after(901)
        self.assertEqual(me(self.server, other["access_token"]), BAD_TOKEN)
        other = refresh(self.server, other)[1]
        self.assertEqual(me(self.server, other["access_token"])[0], 200)

        self.restart_after(3601)
        self.assertEqual(refresh(self.server, other), BAD_TOKEN)

    def test_a_key_file_signs_with_rs256(self):
        path = Path(self.enterContext(TemporaryDirectory())) / "jwt.pem"
        path.write_text("no key")
        with self.assertRaisesRegex(RuntimeError, "could not use jwt_key_file"):
            Server(jwt_key_file=path)
        private, pem = rsa.generate_private_key(65537, 2048), serialization.Encoding.PEM
        path.write_bytes(private.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        self.start(jwt_key_file=path)
        token = self.log_in(self.server)["access_token"]
        published = jwt.PyJWKSet.from_json(self.server.http("/api/v1/auth/jwks")[1].decode()).keys[0]
        self.assertEqual(published.key.public_numbers(), private.public_key().public_numbers())
        claims = jwt.decode(token, private.public_key(), ["RS256"], leeway=5)
        self.assertEqual(me(self.server, jwt.encode(claims, private, "RS256"))[0], 200)
        for changed, algorithm in [({}, "PS256"), ({"sid": "0"}, "RS256"), ({"tenant_id": 1}, "RS256")]:
            self.assertEqual(me(self.server, jwt.encode(claims | changed, private, algorithm)), BAD_TOKEN)


class EveryNode(Clients, ClusterTest):
    def test_credentials_work_and_end_on_every_node(self):
        cluster = self.enterContext(Cluster(3, tls="on"))
        self.tenant, nodes = cluster.create_tenant("shop"), cluster.nodes
        cluster.run(SHOP, self.tenant)
        cluster.balance()
        home = cluster.home(self.tenant)
        self.db = self.connect(cluster.other(home), "sightline", None)
        key_id, key = self.create_key("k FOR ROLE viewer WITH (scope = 'read')")
        _, survivor = self.create_key("survivor FOR ROLE viewer")
        options = ({}, {"options": "-c replica_lag=1h"})
        connections = [self.connect(node, key_id, key, **option) for node in nodes for option in options]
        connections.append(self.connect(cluster.other(home), "anybody", key, options="-cauth=token"))
        for connection in connections:
            self.assertEqual(connection.run("SELECT current_user, count(*) FROM orders"), "viewer|3")
            self.assertIn(connection.error("DELETE FROM orders")[:5], ("42501", "25006"))
        self.db.run("DROP API KEY k")
        for node in nodes:
            self.assertEqual(me(node, key), BAD_TOKEN)
        self.assert_wire_refused(cluster.other(home), key_id, key, **options[1])
        wait_for(lambda: all(map(has_ended, connections)))

        secret, _, _ = self.enroll(self.connect(cluster.other(home), "ann", PASSWORD), "ann")
        code = next_code(secret)
        used = self.log_in(cluster.other(home), code=code)
        tokens = refresh(home, used)[1]
        for node in nodes:
            self.assertEqual(me(node, tokens["access_token"])[1]["user"], "ann")
            self.assert_login_refused(node, code=code)

        home.kill()
        for node in cluster.live():
            wait_until(lambda node=node: me(node, survivor)[0] == 200, "a new leader")
            self.assertEqual(me(node, tokens["access_token"])[0], 200)
        for node in cluster.live():
            self.assertEqual(refresh(node, used), BAD_TOKEN)
        self.assert_login_refused(cluster.live()[0], code=code)

        # A replica that cannot hear of a revocation does not go on serving a key.
        lonely, other = cluster.live()
        replica = self.connect(lonely, survivor[:-65], survivor, **options[1])
        other.kill()
        wait_for(lambda: has_ended(replica))
