"""Mocks of the vendors that channels speak to. Each checks a request's credentials as its vendor documents."""

import base64
import hashlib
import hmac
import json
import subprocess
import threading
import time
from datetime import UTC, datetime
from urllib.parse import parse_qsl, quote, urlsplit

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from mocks import HttpMock

SECRET = "hunter2-secret"
RSA_KEY = rsa.generate_private_key(65537, 2048)
APPLE_KEY = ec.generate_private_key(ec.SECP256R1())

# Takes only HTTP/2, as Apple does, and passes each request on with the number of its connection.
HTTP2_FRONT = """
const [pem, port] = process.argv.slice(1), identity = require("node:fs").readFileSync(pem);
const server = require("node:http2").createSecureServer({ key: identity, cert: identity }, (request, response) => {
  const headers = Object.fromEntries(Object.entries(request.headers).filter(([name]) => name[0] !== ":"));
  headers["x-connection"] = request.socket.remotePort;
  const onward = { host: "127.0.0.1", port, method: request.method, path: request.url, headers };
  request.pipe(require("node:http").request(onward, (reply) => reply.pipe(response.writeHead(reply.statusCode))));
});
server.listen(0, "127.0.0.1", () => console.log(String(server.address().port)));
process.stdin.on("end", () => process.exit()).resume();
"""


def digest(data):
    return hashlib.sha256(data.encode() if isinstance(data, str) else data).hexdigest()


def sign_alibaba(secret, query, headers, body=b""):
    names = sorted(headers)
    pairs = "&".join(f"{quote(name, safe='')}={quote(value, safe='')}" for name, value in sorted(query.items()))
    lines = ["POST", "/", pairs, *(f"{name}:{headers[name]}" for name in names), "", ";".join(names), digest(body)]
    text = "ACS3-HMAC-SHA256\n" + digest("\n".join(lines))
    return f"SignedHeaders={';'.join(names)},Signature={hmac.digest(secret.encode(), text.encode(), 'sha256').hex()}"


def sign_tencent(secret, service, seconds, headers, body):
    scope = [datetime.fromtimestamp(seconds, UTC).date().isoformat(), service, "tc3_request"]
    lines = ["POST", "/", "", *(f"{name}:{headers[name]}" for name in ("content-type", "host")), ""]
    request = digest("\n".join([*lines, "content-type;host", digest(body)]))
    key = f"TC3{secret}".encode()
    for text in [*scope, "\n".join(["TC3-HMAC-SHA256", str(seconds), "/".join(scope), request])]:
        key = hmac.digest(key, text.encode(), "sha256")
    return f"{'/'.join(scope)}, SignedHeaders=content-type;host, Signature={key.hex()}"


def write_p8(key):
    """As Apple writes it: the curve is named twice, and the public key follows."""
    public = key.public_key().public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
    der = bytes.fromhex("308193020100301306072a8648ce3d020106082a8648ce3d030107047930770201010420")
    der += key.private_numbers().private_value.to_bytes(32) + bytes.fromhex("a00a06082a8648ce3d030107a144034200")
    return f"-----BEGIN PRIVATE KEY-----\n{base64.encodebytes(der + public).decode()}-----END PRIVATE KEY-----\n"


class Vendor:
    """`sent` has the (recipient, content) of each authentic request, and `refusals[recipient]` its answers in turn."""

    def __init__(self):
        self.sent, self.refusals, self.tokens, self.revoked, self.token_answers = [], {}, [], set(), []
        self.lifetime, self.lock, self.mock = 7200, threading.Lock(), HttpMock(self.answer)
        self.mock.server.socket.listen(64)
        self.url = self.mock.url("")

    def answer(self, request):
        url = urlsplit(request.path)
        with self.lock:
            try:
                status, body, *headers = self.receive(request, url.path, dict(parse_qsl(url.query)))
            except Exception as error:
                return 418, f"the mock disagrees: {error!r}"
        return status, body if isinstance(body, str) else json.dumps(body, indent=2), *headers

    def accept(self, to, content, success):
        self.sent.append((to, content))
        return self.refusals[to].pop(0) if self.refusals.get(to) else (200, success)

    def issue_token(self):
        if self.token_answers:
            return self.token_answers.pop(0)
        self.tokens.append(f"hunter2-token-{len(self.tokens)}")
        return 200, {"access_token": self.tokens[-1], "expires_in": self.lifetime}

    def is_valid(self, token):
        return token in self.tokens and token not in self.revoked

    def close(self):
        self.mock.close()


class Alibaba(Vendor):
    kind, secret = "alibaba_sms", SECRET
    options = "access_key_id = 'LTAI', access_key_secret = SECRET key, sign_name = '观测 *~', template_id = 'SMS_1'"

    def receive(self, request, path, query):
        headers = {name.lower(): value for name, value in request.headers.items()}
        signed = {name: value for name, value in headers.items() if name == "host" or name.startswith("x-acs-")}
        assert (path, headers["x-acs-action"], headers["x-acs-version"]) == ("/", "SendSms", "2017-05-25")
        assert (headers["x-acs-content-sha256"], headers["content-length"]) == (digest(request.body), "0")
        assert abs(datetime.strptime(headers["x-acs-date"], "%Y-%m-%dT%H:%M:%S%z").timestamp() - time.time()) < 60
        assert headers["x-acs-signature-nonce"] not in self.revoked
        self.revoked.add(headers["x-acs-signature-nonce"])
        if headers["authorization"] != f"ACS3-HMAC-SHA256 Credential=LTAI,{sign_alibaba(SECRET, query, signed)}":
            return 400, {"Code": "SignatureDoesNotMatch"}
        return self.accept(query.pop("PhoneNumbers"), query, {"Code": "OK"})


class Tencent(Vendor):
    kind, secret = "tencent_sms", SECRET
    options = "secret_id = 'AKID', secret_key = SECRET key, app_id = '1400', sign_name = '观测', template_id = '77'"

    def receive(self, request, path, query):
        headers, body = request.headers, json.loads(request.body)
        action = [headers[f"X-TC-{name}"] for name in ("Action", "Version", "Region")]
        assert action == ["SendSms", "2021-01-11", "ap-guangzhou"]
        seconds = int(headers["X-TC-Timestamp"])
        assert abs(seconds - time.time()) < 60
        signature = sign_tencent(SECRET, "sms", seconds, headers, request.body)
        if headers["Authorization"] != f"TC3-HMAC-SHA256 Credential=AKID/{signature}":
            return 200, {"Response": {"Error": {"Code": "AuthFailure.SignatureFailure"}}}
        (to,) = body.pop("PhoneNumberSet")
        return self.accept(to, body, {"Response": {"SendStatusSet": [{"Code": "Ok"}]}})


class WeChat(Vendor):
    kind, secret = "wechat_template", SECRET
    options = "app_id = 'wx1', app_secret = SECRET key, template_id = 'T1'"

    def receive(self, request, path, query):
        body = json.loads(request.body)
        if path == "/cgi-bin/stable_token":
            if body != {"grant_type": "client_credential", "appid": "wx1", "secret": SECRET}:
                return 200, {"errcode": 40125, "errmsg": f"invalid appsecret {body['secret']}"}
            return self.issue_token()
        assert path == "/cgi-bin/message/template/send" and body.pop("client_msg_id")
        if not self.is_valid(query["access_token"]):
            return 200, {"errcode": 40001, "errmsg": f"invalid credential at {request.path}"}
        return self.accept(body.pop("touser"), body, {"errcode": 0, "msgid": 1})


class WhatsApp(Vendor):
    kind, secret = "whatsapp_cloud", SECRET
    options = "phone_number_id = '106', access_token = SECRET key"

    def receive(self, request, path, query):
        body = json.loads(request.body)
        assert (path, body.pop("messaging_product")) == ("/106/messages", "whatsapp")
        assert body.pop("recipient_type") == "individual"
        if request.headers["Authorization"] != f"Bearer {SECRET}":
            return 401, {"error": {"code": 190, "message": f"Malformed {request.headers['Authorization']}"}}
        return self.accept(body.pop("to"), body, {"messages": [{"id": "wamid.1"}]})


class Fcm(Vendor):
    kind, options = "fcm", "service_account = SECRET key"

    def __init__(self):
        super().__init__()
        self.secret = self.write_account(self.url + "token")

    def write_account(self, token_uri):
        formats = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        names = {"type": "service_account", "project_id": "shop", "client_email": "bot@shop.example"}
        key = {"private_key_id": "k1", "private_key": RSA_KEY.private_bytes(*formats).decode()}
        return json.dumps(names | key | {"token_uri": token_uri}, indent=2)

    def receive(self, request, path, query):
        if path == "/token":
            form = dict(parse_qsl(request.body.decode()))
            assert form["grant_type"] == "urn:ietf:params:oauth:grant-type:jwt-bearer"
            expected = {"audience": self.url + "token", "issuer": "bot@shop.example"}
            claims = jwt.decode(form["assertion"], RSA_KEY.public_key(), ["RS256"], **expected)
            assert claims["scope"].endswith("/auth/firebase.messaging") and claims["exp"] - claims["iat"] <= 3600
            return self.issue_token()
        assert path == "/v1/projects/shop/messages:send"
        if not self.is_valid(request.headers["Authorization"].removeprefix("Bearer ")):
            return 401, {"error": {"status": "UNAUTHENTICATED", "message": request.headers["Authorization"]}}
        message = json.loads(request.body)["message"]
        return self.accept(message.pop("token"), message, {"name": "projects/shop/messages/1"})


class Apns(Vendor):
    kind, secret = "apns", write_p8(APPLE_KEY)
    options = "team_id = 'TEAM', key_id = 'KEY1', private_key = SECRET key, topic = 'com.example.shop'"

    def __init__(self, identity):
        super().__init__()
        command = ["node", "-e", HTTP2_FRONT, identity, str(self.mock.port)]
        self.front = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.url, self.connections = f"https://127.0.0.1:{int(self.front.stdout.readline())}", []

    def receive(self, request, path, query):
        headers, token = request.headers, request.headers["authorization"].removeprefix("bearer ")
        claims = jwt.decode(token, APPLE_KEY.public_key(), ["ES256"], issuer="TEAM")
        assert jwt.get_unverified_header(token)["kid"] == "KEY1" and time.time() - claims["iat"] < 60
        assert headers["apns-topic"] == "com.example.shop"
        assert [len(part) for part in headers["apns-id"].split("-")] == [8, 4, 4, 4, 12]
        self.tokens += [token] * (token not in self.tokens)
        self.connections.append(headers["x-connection"])
        if token in self.revoked:
            return 403, {"reason": "ExpiredProviderToken"}
        content = json.loads(request.body) | {"as": f"{headers['apns-push-type']} {headers['apns-priority']}"}
        return self.accept(path.removeprefix("/3/device/"), content, "")

    def close(self):
        self.front.communicate()
        super().close()
