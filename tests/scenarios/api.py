"""A client of the HTTP API for the scenario tests."""

import base64
import http.client
import json
from decimal import Decimal
from functools import cached_property
from urllib.parse import quote, urlencode


class Reply:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()

    @cached_property
    def json(self):
        return json.loads(self.body, parse_float=Decimal)

    @property
    def data(self):
        assert self.status < 300, self.body
        assert self.json["success"] is True, self.body
        return self.json["data"]

    @property
    def refusal(self):
        """The status, the SQLSTATE and the field of an envelope with an error."""
        assert self.json["success"] is False, self.body
        assert self.json["request_id"] == self.headers["X-Request-Id"], self.body
        error = self.json["error"]
        assert error["status"] == self.status, self.body
        return self.status, error["code"], error.get("field")


class Api:
    """Requests to one tenant. `login` is `user:password`. A path without a leading slash is below the tenant's."""

    def __init__(self, server, tenant, login=None, token=None):
        self.server, self.prefix, self.headers = server, f"/api/v1/tenants/{quote(tenant, safe='')}/", {}
        if login:
            self.headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
        if token:
            self.headers["Authorization"] = f"Bearer {token}"

    def send(self, method, path, body=None, headers=None, **arguments):
        """Returns the connection, whose response is unread. A body that is not bytes is sent as JSON."""
        headers = {**self.headers, **({} if body is None else {"Content-Type": "application/json"}), **(headers or {})}
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body, ensure_ascii=False).encode()
        target = quote(path if path.startswith("/") else self.prefix + path, safe="/%")
        connection = http.client.HTTPConnection(self.server.host, self.server.http_port, timeout=120)
        connection.request(
            method, target + ("?" + urlencode(arguments, doseq=True) if arguments else ""), body, headers
        )
        return connection

    def request(self, method, path, body=None, headers=None, **arguments):
        connection = self.send(method, path, body, headers, **arguments)
        try:
            return Reply(connection.getresponse())
        finally:
            connection.close()

    def get(self, path, headers=None, **arguments):
        return self.request("GET", path, None, headers, **arguments)

    def post(self, path, body=None, headers=None, **arguments):
        return self.request("POST", path, body, headers, **arguments)

    def query(self, sql, *params, headers=None, **arguments):
        return self.post("query", {"sql": sql, "params": params}, headers, **arguments)
