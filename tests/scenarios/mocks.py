"""Receivers on the loopback interface: an HTTP server and an SMTP server whose answers a test chooses."""

import http.server
import json
import socketserver
import threading
import time
from collections import defaultdict, namedtuple

Request = namedtuple("Request", "at method path headers body")


class HttpMock:
    """`answers[name]` is called for each request to /name, and returns (status, body) or (status, body, headers)."""

    def __init__(self, default=lambda request: (200, "ok")):
        self.requests, self.answers = defaultdict(list), {}
        mock = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def answer(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                request = Request(time.monotonic(), self.command, self.path, self.headers, body)
                name = self.path[1:].split("?")[0]
                mock.requests[name].append(request)
                status, body, *headers = mock.answers.get(name, default)(request)
                chunks = body if isinstance(body, list) else [body.encode() if isinstance(body, str) else body]
                headers = {"Content-Length": sum(map(len, chunks)), **(headers[0] if headers else {})}
                try:
                    self.send_response(status)
                    for header in headers.items():
                        self.send_header(*header)
                    self.end_headers()
                    for number, chunk in enumerate([] if self.command == "HEAD" else chunks):
                        time.sleep(0.3 if number else 0)
                        self.wfile.write(chunk)
                except OSError:
                    self.close_connection = True

            do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = answer

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.handle_error = lambda *_: None
        self.port = self.server.server_port
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def url(self, name):
        return f"http://127.0.0.1:{self.port}/{name}"

    def bodies(self, name):
        return [json.loads(request.body) for request in self.requests[name]]

    def close(self):
        self.server.shutdown()
        self.server.server_close()


class SmtpMock:
    """`replies` maps a recipient, "MAIL" or "." to its replies in turn; `delays` maps "." and "QUIT" to seconds."""

    def __init__(self, greeting=b"220 mock", replies=None, delays=None):
        self.greetings, self.mails = [], []
        mock, replies, delays = self, replies or {}, delays or {}

        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                self.wfile.write(greeting + b"\r\n")
                accepted = []
                for line in self.rfile:
                    verb, _, argument = line.decode().strip().partition(" ")
                    reply = "250 ok"
                    if verb == "EHLO":
                        mock.greetings.append(argument)
                    elif verb == "MAIL" and replies.get(verb):
                        reply = replies[verb].pop(0)
                    elif verb == "RCPT":
                        address = argument[4:-1]
                        reply = replies[address].pop(0) if replies.get(address) else reply
                        accepted += [address] * reply.startswith("250")
                    elif verb == "DATA":
                        self.wfile.write(b"354 go on\r\n")
                        mock.mails.append((accepted, b"".join(iter(self.rfile.readline, b".\r\n"))))
                        verb = "."
                        reply = replies[verb].pop(0) if replies.get(verb) else reply
                    time.sleep(delays.get(verb, 0))
                    self.wfile.write(reply.encode() + b"\r\n")

        self.server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads, self.server.handle_error = True, lambda *_: None
        self.port = self.server.server_address[1]
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()
