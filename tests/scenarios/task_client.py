"""Adds tasks, idempotency keys and whole addresses to the client of the HTTP API."""

from urllib.parse import parse_qs

from api import Api
from harness import wait_for

ASYNC = {"Prefer": "respond-async"}


class Client(Api):
    def get(self, path, headers=None):
        """The path can have a query string."""
        path, _, query = path.partition("?")
        return super().get(path, headers, **parse_qs(query))

    def run(self, sql, headers=None, key=None):
        keyed = {} if key is None else {"Idempotency-Key": key}
        return self.query(sql, headers=keyed | (headers or {}))

    def start_task(self, sql, headers=None):
        """Returns the task's path."""
        reply = self.run(sql, ASYNC | (headers or {}))
        assert reply.status == 202, reply.body
        return reply.headers["Location"]

    def wait_for_task(self, path):
        """Returns its final status."""
        return wait_for(lambda: task if (task := self.get(path).data)["state"] != "running" else None, 120)
