"""An S3 server in memory, on the loopback interface, with one bucket whose contents a test can see and change.

As a command, it prints its URL and serves until it is killed.
"""

import http.server
import re
import threading
import uuid
from contextlib import contextmanager
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape, unescape

NAME = "parts"


def xml(root, items):
    return 200, f"<{root}>{''.join(items)}</{root}>".encode(), {}


def refuse(*_):
    return 403, b"<Error><Code>AccessDenied</Code></Error>", {}


class Bucket:
    """`objects` maps keys to bytes and `uploads` ids to (key, pieces). `written` and `deleted` list keys in order."""

    def __init__(self, host="127.0.0.1"):
        self.objects, self.uploads, self.written, self.deleted = {}, {}, [], []
        # The bytes of each response to a request for a range.
        self.fetched = []
        # Held by each request, so a test can stall them.
        self.lock = threading.Lock()
        # The access keys that may not write, and the parts whose writes `hold_writes` delays.
        self.readers, self.held, self._hold = set(), [], None
        bucket, lock = self, self.lock

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def respond(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                url = urlsplit(self.path)
                key = unquote(url.path).removeprefix(f"/{NAME}").lstrip("/")
                query = dict(parse_qsl(url.query, keep_blank_values=True))
                serve = bucket._serve_upload if {"uploads", "uploadId"} & set(query) else bucket._serve_object
                if self.command == "PUT":
                    bucket._delay_write(key, self.headers.get("Authorization", ""))
                    if any(f"Credential={reader}/" in self.headers["Authorization"] for reader in bucket.readers):
                        serve = refuse
                with lock:
                    status, body, headers = serve(self.command, key, query, self.headers, body)
                self.send_response(status)
                fixed = {"Content-Length": len(body), "ETag": '"1"', "Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT"}
                for header in (fixed | headers).items():
                    self.send_header(*header)
                self.end_headers()
                self.wfile.write(b"" if self.command == "HEAD" else body)

            do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = respond

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer((host, 0), Handler)
        self.server.handle_error = lambda *_: None
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.settings = {
            "parts_url": f"s3://{NAME}",
            "s3_endpoint": f"http://{host}:{self.server.server_port}",
            "s3_allow_http": "true",
            "s3_access_key": "test",
            "s3_secret_key": "test",
        }

    @contextmanager
    def hold_writes(self, after=0, access_key=""):
        """Delays the writes of parts, after so many, until the block ends. `access_key` limits that to one writer."""
        self.held, self._hold = [], (threading.Semaphore(after), released := threading.Event(), access_key)
        try:
            yield
        finally:
            released.set()

    def _delay_write(self, key, authorization):
        is_held = self._hold and key.endswith(".parquet") and f"Credential={self._hold[2]}" in authorization
        if is_held and not self._hold[0].acquire(blocking=False):
            self.held.append(key)
            self._hold[1].wait()

    def _serve_object(self, method, key, query, headers, body):
        if "list-type" in query:
            found = sorted(item for item in self.objects.copy().items() if item[0].startswith(query.get("prefix", "")))
            entry = "<Contents><Key>{}</Key><Size>{}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
            return xml("ListBucketResult", (entry.format(escape(name), len(data)) for name, data in found))
        if "delete" in query or method == "DELETE":
            keys = [key] if key else [unescape(name) for name in re.findall("<Key>(.*?)</Key>", body.decode())]
            for name in keys:
                self.objects.pop(name, None)
            self.deleted += keys
            return xml("DeleteResult", (f"<Deleted><Key>{escape(name)}</Key></Deleted>" for name in keys))
        if method == "PUT":
            if "If-None-Match" in headers and key in self.objects:
                return 412, b"", {}
            self.objects[key] = body
            self.written.append(key)
            return 200, b"", {}
        if (data := self.objects.get(key)) is None:
            return 404, b"<Error><Code>NoSuchKey</Code></Error>", {}
        # Only the tags of files to load change with their content.
        tag = f'"{hash(data)}"' if key.startswith("in/") else '"1"'
        if headers.get("If-Match", tag) != tag:
            return 412, b"", {}
        if wanted := re.fullmatch(r"bytes=(\d+)-(\d+)", headers.get("Range", "")):
            first, last = int(wanted[1]), min(int(wanted[2]), len(data) - 1)
            self.fetched.append(last + 1 - first)
            return 206, data[first : last + 1], {"Content-Range": f"bytes {first}-{last}/{len(data)}", "ETag": tag}
        return 200, data, {"ETag": tag}

    def _serve_upload(self, method, key, query, _, body):
        if method == "GET":
            entry = "<Upload><Key>{}</Key><UploadId>{}</UploadId></Upload>"
            uploads = self.uploads.copy().items()
            return xml("ListMultipartUploadsResult", (entry.format(escape(name), id) for id, (name, _) in uploads))
        if "uploads" in query:
            return xml("InitiateMultipartUploadResult", f"<UploadId>{self.begin_upload(key)}</UploadId>")
        if query["uploadId"] not in self.uploads:
            return 404, b"<Error><Code>NoSuchUpload</Code></Error>", {}
        if method == "PUT":
            self.uploads[query["uploadId"]][1][int(query["partNumber"])] = body
            return 200, b"", {}
        _, pieces = self.uploads.pop(query["uploadId"])
        if method == "POST":
            self.objects[key] = b"".join(piece for _, piece in sorted(pieces.items()))
            self.written.append(key)
        return xml("CompleteMultipartUploadResult", '<ETag>"1"</ETag>')

    def begin_upload(self, key):
        """Returns the id of the upload."""
        upload = uuid.uuid4().hex
        self.uploads[upload] = (key, {})
        return upload

    def close(self):
        self.server.shutdown()
        self.server.server_close()


if __name__ == "__main__":
    print(Bucket().settings["s3_endpoint"], flush=True)
    threading.Event().wait()
