"""OpenID Connect: against the provider of the package oidc-provider-mock, and against one that issues faulty tokens."""

import base64
import email.policy
import hashlib
import hmac
import json
import logging
import os
import re
import shutil
import ssl
import subprocess
import tempfile
import time
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from unittest import mock
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

import httpx
import psycopg
from browser import Browser
from cluster import Cluster, ClusterTest
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from harness import SOAK, Server, ServerTest, wait_for
from mocks import HttpMock, SmtpMock
from reports import read_pages

with warnings.catch_warnings(record=True):
    from oidc_provider_mock import run_server_in_thread

LOOPBACK = "127.0.0.1/32, ::1/128"
SESSION, TICKET = "__Host-sightline_session", "__Host-sightline_login"
INVALID = "401 28000 the token is not valid, or has expired"
NOT_STARTED = "401 28000 the login has expired, or was not started in this browser"
UNAVAILABLE = "503 57P03 the keys of the identity provider are not available"
ROLES = "CREATE ROLE analyst; CREATE ROLE viewer"
MAPPING = """roles = '{"bi": "analyst", "all": "viewer"}'"""
RSA_KEY, OTHER_RSA_KEY = (rsa.generate_private_key(65537, 2048) for _ in range(2))
EC_KEY = ec.generate_private_key(ec.SECP256R1())


def encode(value):
    if isinstance(value, int):
        value = value.to_bytes((value.bit_length() + 7) // 8, "big")
    data = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def describe_key(key, **fields):
    numbers = key.public_key().public_numbers()
    if isinstance(key, rsa.RSAPrivateKey):
        return {"kty": "RSA", "n": encode(numbers.n), "e": encode(numbers.e), **fields}
    x, y = (encode(number.to_bytes(32, "big")) for number in (numbers.x, numbers.y))
    return {"kty": "EC", "crv": "P-256", "x": x, "y": y, **fields}


def sign(message, algorithm, key):
    if algorithm == "HS256":
        return hmac.digest(key, message, "sha256")
    if algorithm == "ES256":
        return b"".join(
            n.to_bytes(32, "big") for n in decode_dss_signature(key.sign(message, ec.ECDSA(hashes.SHA256())))
        )
    digest = {"RS256": hashes.SHA256, "RS512": hashes.SHA512}.get(algorithm)
    return key.sign(message, padding.PKCS1v15(), digest()) if digest else b""


def read_query(url):
    return dict(parse_qsl(urlsplit(url).query))


def strip_host(url):
    return urlsplit(url)._replace(scheme="", netloc="").geturl()


class FakeProvider:
    """An issuer under a path of an HttpMock. The test decides what its token endpoint returns."""

    def __init__(self, http, name):
        self.http, self.name, self.issuer = http, name, http.url(name)
        self.keys = [
            describe_key(RSA_KEY, kid="rsa"),
            describe_key(EC_KEY, kid="ec"),
            {"kty": "oct", "k": encode(b"k")},
        ]
        self.document = {"issuer": self.issuer, "jwks_uri": f"{self.issuer}/keys"}
        self.document |= {"authorization_endpoint": f"{self.issuer}/login", "token_endpoint": f"{self.issuer}/token"}
        self.answer(".well-known/openid-configuration", lambda _: (200, json.dumps(self.document)))
        self.answer("keys", lambda _: (200, json.dumps({"keys": self.keys})))

    def answer(self, path, answer):
        self.http.answers[f"{self.name}/{path}"] = answer

    def list_requests(self, path):
        return self.http.requests[f"{self.name}/{path}"]

    def count_fetches(self):
        return [len(self.list_requests(path)) for path in (".well-known/openid-configuration", "keys")]

    def issue(self, key=RSA_KEY, header=None, **claims):
        """A valid token, but for the given parts. None removes one."""
        header = {"alg": "RS256", "kid": "rsa"} | (header or {})
        claims = {
            "iss": self.issuer,
            "aud": "sightline",
            "sub": "u1",
            "exp": time.time() + 900,
            "groups": ["bi"],
        } | claims
        message = ".".join(encode({k: v for k, v in part.items() if v is not None}) for part in (header, claims))
        return f"{message}.{encode(sign(message.encode(), header['alg'], key))}"


class RealProvider:
    """oidc-provider-mock on a loopback port. It requires a registered client and a nonce."""

    def __init__(self, test):
        for name in "werkzeug", "oidc_provider_mock":
            logging.getLogger(name).setLevel(logging.ERROR)
        test.enterContext(warnings.catch_warnings(record=True))
        test.enterContext(mock.patch.dict(os.environ, AUTHLIB_INSECURE_TRANSPORT="1"))
        server = test.enterContext(run_server_in_thread(require_client_registration=True, require_nonce=True))
        self.issuer = f"http://localhost:{server.server_port}"
        self.http = test.enterContext(httpx.Client(base_url=self.issuer, trust_env=False, verify=False, timeout=60))
        self.http.put("/users/lin", json={"groups": ["all", "bi"], "region": "华东", "email": "lin@example.com"})

    def register(self, db, redirect_uri, options=""):
        self.client = self.http.post("/oauth2/clients", json={"redirect_uris": [redirect_uri]}).json()
        self.redirect_uri = redirect_uri
        db.run(f"""{ROLES}; CREATE SECRET idp AS '{self.client["client_secret"]}';
            CREATE IDENTITY PROVIDER corp TYPE oidc WITH (issuer = '{self.issuer}', {options}
                audience = '{self.client["client_id"]}', client_secret = SECRET idp, {MAPPING})""")

    def authorize(self, url, **form):
        """Submits the login page, and returns the path of the callback."""
        return strip_host(self.http.post(url, data=form).headers["Location"])

    def fetch_token(self, subject):
        """Gets an ID token as another program would."""
        client, redirect = (self.client["client_id"], self.client["client_secret"]), {"redirect_uri": self.redirect_uri}
        query = {"response_type": "code", "client_id": client[0], "scope": "openid", "nonce": os.urandom(8).hex()}
        code = read_query(self.authorize(f"/oauth2/authorize?{urlencode(query | redirect)}", sub=subject))["code"]
        form = {"grant_type": "authorization_code", "code": code} | redirect
        return self.http.post("/oauth2/token", data=form, auth=client).json()["id_token"]


def connect_by_token(server, tenant, token, sslmode="require"):
    return server.connect(tenant, "anybody", token, sslmode=sslmode, options="-cauth=token")


class Providers(ServerTest):
    @classmethod
    def settings(cls):
        cls.http = HttpMock(lambda _: (404, ""))
        cls.addClassCleanup(cls.http.close)
        cls.roots = Path(cls.enterClassContext(tempfile.TemporaryDirectory())) / "roots.pem"
        return {"tls": "on", "outbound_allow": LOOPBACK, "environment": {"SSL_CERT_FILE": str(cls.roots)}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        # The server reads its root certificates at its first outbound request.
        shutil.copy(cls.server.data / "tls/server.crt", cls.roots)

    def setUp(self):
        super().setUp()
        self.browser, self.start = Browser(self.server, tls=True), f"/api/v1/auth/oidc/{self.tenant}/corp"

    def create_fake(self, options=MAPPING):
        provider = FakeProvider(self.http, self.tenant)
        self.db.run(f"""{ROLES}; CREATE SECRET idp AS 'p:ss w';
            CREATE IDENTITY PROVIDER corp TYPE oidc WITH (issuer = '{provider.issuer}', audience = 'sightline',
                client_secret = SECRET idp, {options})""")
        return provider

    def describe(self, token, tenant=None):
        return self.browser.get(f"/api/v1/auth/me?tenant={tenant or self.tenant}", Authorization=f"Bearer {token}")

    def log_in(self, provider, **token):
        """Runs the code flow. Returns the query of the authorization request, and the response to the callback."""
        query = read_query(self.browser.get(self.start).headers["Location"])
        body = json.dumps({"id_token": provider.issue(**{"nonce": query["nonce"]} | token)})
        provider.answer("token", lambda _: (200, body))
        return query, self.browser.get(f"{self.start}/callback?code=c%261&state={query['state']}")

    def test_a_browser_logs_in_at_a_real_provider(self):
        provider = RealProvider(self)
        provider.register(self.db, f"https://127.0.0.1:{self.server.http_port}{self.start}/callback")
        self.db.run("CREATE CHART 图 AS SELECT 1 AS n; GRANT SELECT ON CHART 图 TO analyst")
        chart = f"/charts/{self.tenant}/图.svg"
        started = self.browser.get(f"{self.start}?return_to={quote(chart)}")
        self.assertEqual(started.status, 303)
        self.assertRegex(started.headers["Set-Cookie"], "; Max-Age=600; Path=/; HttpOnly; Secure; SameSite=Lax$")
        callback, ticket = provider.authorize(started.headers["Location"], sub="lin"), self.browser.cookies[TICKET]
        finished = self.browser.get(callback)
        self.assertEqual((finished.outcome, finished.headers["Location"]), ("303", quote(chart)))
        self.assertEqual(list(self.browser.cookies), [SESSION])
        self.assertEqual(self.browser.get(quote(chart)).outcome, "200")
        me = self.browser.get("/api/v1/auth/me").json
        self.assertEqual((me["user"], me["subject"], me["claims"]["region"]), ("analyst", "lin", "华东"))

        replayer = Browser(self.server, tls=True)
        self.assertEqual(replayer.get(callback).outcome, NOT_STARTED)
        replayer.cookies[TICKET] = ticket
        self.assertEqual(replayer.get(callback).outcome, "401 28000 the identity provider has refused the code")
        for form, outcome in [
            ({"action": "deny"}, "401 28000 "),
            ({"sub": "somebody in no group"}, INVALID),
        ]:
            response = replayer.get(provider.authorize(replayer.get(self.start).headers["Location"], **form))
            self.assertIn(outcome, response.outcome)
        self.db.run("ALTER SECRET idp AS 'outdated'")
        response = replayer.get(provider.authorize(replayer.get(self.start).headers["Location"], sub="lin"))
        self.assertEqual(response.outcome, '502 08001 identity provider "corp" is not available')
        self.assertNotIn(SESSION, replayer.cookies)

        self.db.run("DROP IDENTITY PROVIDER corp")
        self.assertEqual(self.browser.get(quote(chart)).outcome, INVALID)
        self.assertNotIn(provider.client["client_secret"], self.server.log.read_text())

    def test_users_who_share_a_role_subscribe_with_their_own_claims(self):
        provider, receiver = self.create_fake(), self.enterContext(closing(SmtpMock()))
        self.db.run(f"""
            CREATE TABLE sales (region text, amount int);
            INSERT INTO sales VALUES ('east', 111), ('west', 222), ('north', 333);
            ALTER TABLE sales ENABLE ROW LEVEL SECURITY;
            CREATE POLICY own ON sales USING (region = coalesce(sys.claim('region'), region));
            CREATE CHART amounts AS SELECT * FROM sales VISUALISE DRAW table;
            CREATE DASHBOARD ops AS ROW (amounts);
            CREATE REPORT sheet AS TABLE 'Sales' (TABLE sales);
            CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {receiver.port}, tls = 'none',
                sender = 'db@a.test', delivery_domains = 'a.test');
            GRANT USAGE ON CHANNEL mail TO analyst; ALTER ROLE analyst LOGIN;
            GRANT SELECT ON DASHBOARD ops TO analyst; GRANT SELECT ON REPORT sheet TO analyst""")

        def connect(**claims):
            return self.enterContext(closing(connect_by_token(self.server, self.tenant, provider.issue(**claims))))

        def receive(db, name):
            receiver.mails.clear()
            db.run(f"EXECUTE DELIVERY {name}")
            wait_for(lambda: receiver.mails, seconds=60)
            mail = email.message_from_bytes(receiver.mails[0][1], policy=email.policy.default)
            (file,) = mail.iter_attachments()
            return re.findall("east|west|north", read_pages(file.get_content())[0])

        lin, wu = connect(sub="lin", region="east"), connect(sub="wu", region="west")
        plain = self.enterContext(closing(self.server.connect(self.tenant, "analyst")))
        lin.run("CREATE DELIVERY hers OF DASHBOARD ops VIA mail TO 'lin@a.test' MANUAL")
        wu.run("CREATE DELIVERY his OF REPORT sheet VIA mail TO 'wu@a.test' MANUAL")
        plain.run("CREATE DELIVERY shared OF DASHBOARD ops VIA mail TO 'team@a.test' MANUAL")
        self.assertEqual((receive(lin, "hers"), receive(wu, "his")), (["east"], ["west"]))
        self.assertEqual(plain.run("SELECT count(*) FROM sys.report_runs"), "0")
        lin.run("""CALL sys.set_preference('a', '"east"')""")
        for db, own, preferences in (lin, "hers", '"east"'), (wu, "his", ""), (plain, "shared", ""):
            self.assertEqual(db.run("SELECT value FROM sys.preferences"), preferences)
            self.assertEqual(db.run("SELECT name FROM sys.objects WHERE kind = 'delivery'"), own)
            self.assertRegex(db.run("SELECT definition FROM sys.object_definitions WHERE definition ~ '@a'"), own)
            self.assertIn(db.run("SELECT DISTINCT name FROM sys.notifications"), [own, ""])
            for other in {"hers", "his", "shared"} - {own}:
                for statement in [
                    "DROP DELIVERY {}",
                    "EXECUTE DELIVERY {}",
                    "ALTER DELIVERY {} SET (subject = 'x')",
                    "CREATE OR REPLACE DELIVERY {} OF DASHBOARD ops VIA mail TO 'other@a.test' MANUAL",
                ]:
                    self.assertRegex(db.error(statement.format(other)), "^42501")

        read_error = "SELECT last_error FROM sys.deliveries WHERE name = 'hers'"
        self.log_in(provider, sub="lin", groups=["all"], region="east")
        self.assertEqual(self.db.run(read_error), "the user no longer has the role that owns the delivery")
        self.assertEqual(self.db.run(f"SELECT wait_run({self.db.run('EXECUTE DELIVERY hers')})"), "failed")
        self.db.run("ALTER IDENTITY PROVIDER corp SET (scopes = 'openid')")
        self.log_in(provider, sub="lin", region="north")
        self.assertEqual(receive(self.db, "hers"), ["north"])
        # A session that is older than the latest login does not undo it.
        self.log_in(provider, sub="lin", region="west")
        older = self.enterContext(closing(connect_by_token(self.server, self.tenant, self.browser.cookies[SESSION])))
        self.log_in(provider, sub="lin", region="north")
        older.run("""ALTER DELIVERY hers SET (subject = 'x');
                     CREATE DELIVERY second OF DASHBOARD ops VIA mail TO 'lin@a.test' MANUAL""")
        self.assertEqual([receive(self.db, name) for name in ("hers", "second")], [["north"]] * 2)
        self.assertEqual(self.log_in(provider, sub="lin", groups=[], region="north")[1].outcome, INVALID)
        self.assertEqual(self.db.run(read_error), "the user no longer has the role that owns the delivery")
        self.assertRegex(self.db.run(read_error.replace("hers", "his")), "the identity provider has changed")
        lin = connect(sub="lin", region="north")
        self.assertEqual(lin.run("SELECT name FROM sys.preferences"), "a")
        lin.run("DROP DELIVERY hers; DROP DELIVERY second")

        command = ["/usr/lib/postgresql/15/bin/pg_dump", "-h127.0.0.1", f"-p{self.server.port}", "-Usightline"]
        dump = subprocess.run([*command, self.tenant], capture_output=True, text=True, check=True).stdout
        self.assertEqual(("team@a.test" in dump, "wu@a.test" in dump), (True, False))

    def test_faulty_tokens_are_refused_alike(self):
        provider = self.create_fake()
        pem = RSA_KEY.public_key().public_bytes(
            serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
        )
        head, _, signature = provider.issue().split(".")
        for name, token in {
            "aud": provider.issue(aud="other"),
            "no aud": provider.issue(aud=None),
            "iss": provider.issue(iss=provider.issuer + "/"),
            "no iss": provider.issue(iss=None),
            "expired": provider.issue(exp=time.time() - 1),
            "no exp": provider.issue(exp=None),
            "exp as text": provider.issue(exp="99999999999"),
            "nbf": provider.issue(nbf=time.time() + 600),
            "no sub": provider.issue(sub=None),
            "no group": provider.issue(groups=["sales", "analyst", "sightline"]),
            "none": provider.issue(header={"alg": "none"}),
            "HS256 by the public key": provider.issue(pem, {"alg": "HS256"}),
            "HS256 by a published secret": provider.issue(b"k", {"alg": "HS256", "kid": None}),
            "not the key's algorithm": provider.issue(header={"alg": "RS512"}),
            "another key": provider.issue(OTHER_RSA_KEY),
            "its own key": provider.issue(OTHER_RSA_KEY, {"jwk": describe_key(OTHER_RSA_KEY), "kid": None}),
            "unknown kid": provider.issue(header={"kid": "new"}),
            "crit": provider.issue(header={"crit": ["b64"]}),
            "altered": f"{head}.{provider.issue(sub='u2').split('.')[1]}.{signature}",
            "too long": provider.issue(padding="x" * 20_000),
            "no JWT": "a.b.c",
        }.items():
            self.assertEqual(self.describe(token).outcome, INVALID, name)
        self.assertEqual(self.describe(provider.issue(), "sightline").outcome, INVALID)
        for token in [
            provider.issue(),
            provider.issue(aud=["other", "sightline"], groups="bi", header={"kid": None}),
            provider.issue(EC_KEY, {"alg": "ES256", "kid": "ec"}),
        ]:
            self.assertEqual(self.describe(token).json["user"], "analyst")

    def test_the_code_flow_checks_state_nonce_and_token(self):
        provider = self.create_fake()
        for fault in [
            {"nonce": "another"},
            {"nonce": None},
            {"aud": "other"},
            {"aud": ["sightline", "other"], "azp": "other"},
            {"iss": "https://other.example"},
            {"exp": time.time() - 1},
            {"header": {"alg": "none"}},
        ]:
            self.assertEqual(self.log_in(provider, **fault)[1].outcome, INVALID, fault)
        self.assertNotIn(SESSION, self.browser.cookies)

        redeemed = len(provider.list_requests("token"))
        first, second = (read_query(self.browser.get(self.start).headers["Location"]) for _ in range(2))
        self.assertEqual([first[name] == second[name] for name in ("state", "nonce", "code_challenge")], [False] * 3)
        foreign = read_query(Browser(self.server, tls=True).get(self.start).headers["Location"])
        for state in foreign["state"], "":
            self.assertEqual(self.browser.get(f"{self.start}/callback?code=c&state={state}").outcome, NOT_STARTED)
        self.assertEqual(len(provider.list_requests("token")), redeemed)

        query, response = self.log_in(provider)
        self.assertEqual(response.json, self.browser.get("/api/v1/auth/csrf").json)
        request = provider.list_requests("token")[-1]
        form = dict(parse_qsl(request.body.decode()))
        challenge = encode(hashlib.sha256(form["code_verifier"].encode()).digest())
        self.assertEqual((query["code_challenge"], query["code_challenge_method"]), (challenge, "S256"))
        self.assertEqual((form["code"], form["redirect_uri"]), ("c&1", query["redirect_uri"]))
        self.assertEqual(request.headers["Authorization"], "Basic " + base64.b64encode(b"sightline:p%3Ass+w").decode())
        for target in "https://other.example", "//other.example", "/\\other.example", "/" + "x" * 2000:
            self.assertEqual(self.browser.get(f"{self.start}?return_to={quote(target)}").status, 400, target)
        self.assertEqual(self.browser.get(self.start + "2").status, 404)

    def test_other_ways_to_authenticate_the_client(self):
        provider = self.create_fake(f"{MAPPING}, client_id = 'web'")
        provider.document["token_endpoint_auth_methods_supported"] = ["client_secret_post"]
        for secret in "p:ss w", None:
            self.assertEqual(self.log_in(provider, aud="web")[1].outcome, "200")
            request = provider.list_requests("token")[-1]
            form = dict(parse_qsl(request.body.decode()))
            self.assertEqual((form["client_id"], form.get("client_secret")), ("web", secret))
            self.assertIsNone(request.headers["Authorization"])
            self.db.run("ALTER IDENTITY PROVIDER corp RESET (client_secret)")

    def test_a_provider_is_reached_over_https(self):
        context, http = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), self.enterContext(closing(HttpMock()))
        context.load_cert_chain(self.roots, self.server.data / "tls/server.key")
        http.server.socket = context.wrap_socket(http.server.socket, server_side=True)
        http.url = lambda name: f"https://localhost:{http.port}/{name}"
        self.http = http
        self.assertEqual(self.log_in(self.create_fake())[1].outcome, "200")

    def test_roles_and_claims_are_mapped(self):
        provider = self.create_fake("""roles_claim = 'realm.roles', roles = '{"z": "analyst", "a": "viewer"}'""")

        def find_role(*roles):
            return self.describe(provider.issue(realm={"roles": roles})).json.get("user")

        self.assertEqual([find_role("a", "z"), find_role("a"), find_role()], ["analyst", "viewer", None])
        self.db.run("ALTER IDENTITY PROVIDER corp SET (default_role = 'viewer'); ALTER ROLE viewer RENAME TO guest")
        self.assertEqual(find_role(), "guest")
        self.db.run("DROP ROLE analyst; CREATE ROLE analyst")
        self.assertEqual(find_role("z"), "guest")
        token = provider.issue(uti="of this token", level=3, org={"region": "华北"})
        expected = {"iss": provider.issuer, "sub": "u1", "groups": '["bi"]', "level": "3", "org": '{"region":"华北"}'}
        self.assertEqual(self.describe(token).json["claims"], expected)
        self.db.run("""ALTER IDENTITY PROVIDER corp SET (claims = '{"region": "org.region", "absent": "x"}')""")
        self.assertEqual(self.describe(token).json["claims"], {"region": "华北"})

    def test_a_token_is_a_password_on_the_wire(self):
        provider = self.create_fake()
        self.db.run("""CREATE TABLE sales (region text); INSERT INTO sales VALUES ('华东'), ('华北');
            GRANT SELECT ON sales TO analyst; ALTER TABLE sales ENABLE ROW LEVEL SECURITY;
            CREATE POLICY own ON sales USING (region = sys.claim('region'))""")
        for region in "华东", "华北":
            user = connect_by_token(self.server, self.tenant, provider.issue(sub=region, region=region))
            self.addCleanup(user.close)
            self.assertEqual(
                user.run("SELECT session_user, sys.claim('sub'), * FROM sales"), f"analyst|{region}|{region}"
            )
        with self.assertRaisesRegex(psycopg.OperationalError, "authentication by token requires TLS"):
            connect_by_token(self.server, self.tenant, provider.issue(), sslmode="disable")
        with self.assertRaisesRegex(psycopg.OperationalError, "the token is not valid"):
            connect_by_token(self.server, self.tenant, provider.issue(aud="other"))

        # A change of the provider ends the connections that it has admitted.
        self.db.run("ALTER IDENTITY PROVIDER corp SET (claims = '{}')")
        wait_for(lambda: self.db.run("SELECT count(*) FROM pg_stat_activity WHERE usename = 'analyst'") == "0")
        # Even without claims, a user must not make a lasting credential for the shared role.
        user = connect_by_token(self.server, self.tenant, provider.issue())
        self.addCleanup(user.close)
        for sql in (
            "ALTER ROLE analyst PASSWORD 'mine'",
            "ALTER ROLE analyst SET search_path = x",
            "CREATE API KEY mine",
        ):
            self.assertRegex(user.error(sql), "^42501", sql)

    def test_a_user_with_claims_ends_only_their_own_sessions_and_links(self):
        provider = self.create_fake()
        self.db.run("CREATE CHART one AS SELECT 1 AS n; GRANT SELECT ON CHART one TO analyst")
        users = {}
        for name in "ann", "bob":
            self.log_in(provider, sub=name, region=name)
            # A link ends with the token, and one that lasts under an hour is not listed.
            token = provider.issue(sub=name, region=name, exp=int(time.time()) + 7200)
            users[name] = connect_by_token(self.server, self.tenant, token)
            self.addCleanup(users[name].close)
        sessions = dict(self.db.rows("SELECT subject, id FROM sys.sessions"))
        urls = {name: user.run("SELECT chart_url('one')") for name, user in users.items()}
        ann = users["ann"]
        self.assertRegex(ann.error(f"DROP SESSION '{sessions['bob']}'"), "^42704")
        self.assertRegex(ann.error("DROP SESSIONS FOR ROLE analyst"), "^42501")
        self.assertRegex(ann.error(f"CALL sys.revoke_link('{urls['bob']}')"), "^42501")
        ann.run(f"DROP SESSION '{sessions['ann']}'")
        ann.run(f"CALL sys.revoke_link('{ann.run('SELECT link_id FROM sys.shared_links')}')")
        self.assertEqual(self.db.run("SELECT subject FROM sys.sessions"), "bob")
        self.assertEqual([self.browser.get(url).status for url in urls.values()], [401, 200])

    def test_the_role_s_network_policy_applies(self):
        provider = self.create_fake()
        self.db.run("CREATE NETWORK POLICY p DENY ('127.0.0.1'); ALTER ROLE analyst SET network_policy = p")
        for response in self.describe(provider.issue()), self.log_in(provider)[1]:
            self.assertRegex(response.outcome, "^401 28000 a network policy rejects")

    def test_keys_are_fetched_at_most_once_a_minute(self):
        provider = self.create_fake()
        began, tokens = (
            time.monotonic(),
            [provider.issue(header={"kid": str(n)}) for n in range(8)] + [provider.issue()],
        )
        with ThreadPoolExecutor(4) as pool:
            self.assertEqual([response.status for response in pool.map(self.describe, tokens)], [401] * 8 + [200])
        self.assertLessEqual(max(provider.count_fetches()), 1 + (time.monotonic() - began) // 60)
        self.assertEqual(self.db.run("SELECT keys_fetched_at <= now(), last_error FROM sys.identity_providers"), "t|")
        if SOAK:
            provider.keys = [describe_key(OTHER_RSA_KEY, kid="new")]
            wait_for(lambda: self.describe(provider.issue(OTHER_RSA_KEY, {"kid": "new"})).status == 200, 120)
            self.assertEqual(self.describe(provider.issue()).outcome, INVALID)
            self.assertEqual(provider.count_fetches(), [2, 2])

    def test_a_faulty_provider_is_reported(self):
        self.create_fake()
        for name, spoil, error in [
            ("issuer", lambda p: p.document.update(issuer="https://other.example"), "names another issuer"),
            (
                "scheme",
                lambda p: p.document.update(jwks_uri=p.issuer.replace("http", "ftp")),
                "no https URL in jwks_uri",
            ),
            ("status", lambda p: p.answer("keys", lambda _: (500, "")), "returned status 500"),
            (
                "redirect",
                lambda p: p.answer("keys", lambda _: (302, "", {"Location": p.issuer})),
                "returned status 302",
            ),
            ("text", lambda p: p.answer("keys", lambda _: (200, "<html>")), "is not JSON"),
            ("size", lambda p: p.answer("keys", lambda _: (200, " " * 300_000)), "is larger than"),
        ]:
            provider = FakeProvider(self.http, f"faulty-{name}")
            spoil(provider)
            self.db.run(f"ALTER IDENTITY PROVIDER corp SET (issuer = '{provider.issuer}')")
            began = time.monotonic()
            self.assertEqual(self.describe(provider.issue()).outcome, UNAVAILABLE, name)
            self.assertEqual(
                self.browser.get(self.start).outcome, '502 08001 identity provider "corp" is not available'
            )
            self.assertIn(error, self.db.run("SELECT last_error FROM sys.identity_providers"))
            self.assertLessEqual(provider.count_fetches()[0], 1 + (time.monotonic() - began) // 5, name)

    def test_a_provider_without_usable_keys_is_asked_again(self):
        provider = self.create_fake()
        provider.keys = []
        response = self.describe(provider.issue())
        self.assertEqual((response.outcome, response.headers["Retry-After"]), (UNAVAILABLE, "1"))
        self.assertIn("no usable", self.db.run("SELECT last_error FROM sys.identity_providers"))
        padded = describe_key(RSA_KEY)
        provider.keys = [padded | {"n": padded["n"] + "=="}]
        wait_for(lambda: self.describe(provider.issue()).status == 200, 45)

    def test_two_tabs_log_in(self):
        provider = self.create_fake()
        for query in [read_query(self.browser.get(self.start).headers["Location"]) for _ in range(2)]:
            body = json.dumps({"id_token": provider.issue(nonce=query["nonce"])})
            provider.answer("token", lambda _, body=body: (200, body))
            self.assertEqual(self.browser.get(f"{self.start}/callback?code=c&state={query['state']}").outcome, "200")
        self.assertEqual(list(self.browser.cookies), [SESSION])


class Guard(unittest.TestCase):
    def test_a_provider_at_a_private_address_needs_outbound_allow(self):
        http, server = HttpMock(), Server()
        self.addCleanup(http.close)
        self.addCleanup(server.close)
        db = server.connect()
        self.addCleanup(db.close)
        for name, host in ("address", "127.0.0.1"), ("name", "localhost"):
            options = f"issuer = 'http://{host}:{http.port}', audience = 'sightline'"
            db.run(f"CREATE IDENTITY PROVIDER {name} TYPE oidc WITH ({options})")
            self.assertEqual(Browser(server).get(f"/api/v1/auth/oidc/sightline/{name}").status, 502)
            self.assertIn(
                "outbound_allow", db.run(f"SELECT last_error FROM sys.identity_providers WHERE name = '{name}'")
            )
        self.assertEqual(http.requests, {})


class AcrossNodes(ClusterTest):
    def test_a_login_starts_and_ends_on_different_nodes(self):
        cluster = self.enterContext(Cluster(size=2, tls="on", outbound_allow=LOOPBACK))
        home = cluster.home(cluster.create_tenant("acme"))
        relay, provider, start = cluster.other(home), RealProvider(self), "/api/v1/auth/oidc/acme/corp"
        redirect_uri = f"https://balancer.example{start}/callback"
        provider.register(self.enterContext(relay.wire("acme")), redirect_uri, f"redirect_uri = '{redirect_uri}',")
        browser = Browser(relay, tls=True)
        callback = provider.authorize(browser.get(start).headers["Location"], sub="lin")
        # No node remembers a login in progress.
        home.restart()
        cluster.wait_settled()
        browser.server = home
        self.assertEqual(browser.get(callback).outcome, "200")
        token, fake = provider.fetch_token("lin"), FakeProvider(self.enterContext(closing(HttpMock())), "fake")
        options = f"issuer = '{fake.issuer}', audience = 'sightline', {MAPPING}"
        cluster.run_once(f"CREATE IDENTITY PROVIDER fake TYPE oidc WITH ({options})", "acme")
        for node in cluster.nodes:
            browser.server = node
            self.assertEqual(browser.get("/api/v1/auth/me").json["subject"], "lin")
            for bearer, outcome in [
                (token, "200"),
                (fake.issue(), "200"),
                (fake.issue(aud="other"), INVALID),
                (fake.issue(header={"alg": "none"}), INVALID),
            ]:
                self.assertEqual(
                    browser.get("/api/v1/auth/me?tenant=acme", Authorization=f"Bearer {bearer}").outcome, outcome
                )
            for options in "", " -creplica_lag=10s":
                with closing(
                    node.connect("acme", password=token, sslmode="require", options="-cauth=token" + options)
                ) as user:
                    self.assertEqual(user.run("SELECT session_user, sys.claim('region')"), "analyst|华东")
