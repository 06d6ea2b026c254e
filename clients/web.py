"""What the clients that are web applications share: their server, its REST interface, a browser for screenshots."""

import contextlib
import os
import socket
import subprocess
import sys
import time
from pathlib import Path

import requests

OUT = Path(os.environ["SIGHTLINE_OUT"])
# Nobody wants a picture of PostgreSQL.
SCREENSHOTS = OUT.name == "sightline"


class Refused(Exception):
    """An answer that the application would show in red."""


class Api(requests.Session):
    def __init__(self, port):
        super().__init__()
        self.url, self.trust_env = f"http://127.0.0.1:{port}", False

    def ask(self, path, body=None, method=None, **query):
        """The JSON of a GET, or of a POST if there is a body."""
        answer = self.request(method or ("GET" if body is None else "POST"), self.url + path, json=body, params=query)
        if not answer.ok:
            raise Refused(f"{answer.status_code} {answer.text[:400]}")
        return answer.json()


def environment(**settings):
    """With bytecode kept, in the virtual environment: compiling would take most of each start."""
    return os.environ | {"PYTHONDONTWRITEBYTECODE": "", "PYTHONPATH": ""} | settings


@contextlib.contextmanager
def serving(command, port_variable, **settings):
    """The [`Api`] of an application, which runs for so long."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    process = subprocess.Popen(command, env=environment(**settings, **{port_variable: str(port)}), stdout=sys.stderr)
    try:
        while not listens(port):
            if process.poll() is not None:
                sys.exit(f"{command[0]} did not start")
            time.sleep(0.2)
        yield Api(port)
    finally:
        process.kill()
        process.wait()


def listens(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def screenshot(api, path, name, height):
    """A page in the session of `api`, of which a picture is taken at the end, also of a bad one."""
    from playwright.sync_api import sync_playwright

    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path="/usr/bin/chromium").new_page(viewport={"width": 1800, "height": height}, locale="en-US")
        page.set_default_timeout(90_000)
        page.context.add_cookies([{"name": c.name, "value": c.value, "url": api.url} for c in api.cookies])
        page.goto(api.url + path)
        try:
            yield page
        finally:
            page.screenshot(path=OUT / f"{name}.png")
