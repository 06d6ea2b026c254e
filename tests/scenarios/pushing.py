"""Senders for the tests of pushed data."""

import datetime
import json
import struct

import pyarrow
from standardwebhooks import Webhook

WEBHOOK_SECRET = "whsec_c2lnaHRsaW5lLXRlc3Qtc2VjcmV0LTAxMjM0NTY3ODk="
STALE_MARKER = struct.pack("<Q", 0x7FF0000000000002)
REMOTE_WRITE = {"Content-Type": "application/x-protobuf", "Content-Encoding": "snappy"}


def post(server, path, body, **options):
    """Returns the status and the decoded body."""
    status, answer = server.http(path, "POST", body.encode() if isinstance(body, str) else body, **options)
    return status, json.loads(answer) if answer else None


def write_lines(server, tenant, lines, bucket="public", precision="s", **options):
    return post(server, f"/api/v2/write?org={tenant}&bucket={bucket}&precision={precision}", lines, **options)


def encode_varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + encode_varint(number >> 7)


def encode_message(tag, payload):
    return bytes([tag << 3 | 2]) + encode_varint(len(payload)) + payload


def encode_series(labels, samples):
    """`samples` are milliseconds with a float, or with its eight bytes."""
    message = b""
    for name, value in labels.items():
        message += encode_message(1, encode_message(1, name.encode()) + encode_message(2, value.encode()))
    for milliseconds, value in samples:
        bits = value if isinstance(value, bytes) else struct.pack("<d", value)
        message += encode_message(2, b"\x09" + bits + b"\x10" + encode_varint(milliseconds))
    return encode_message(1, message)


def write_samples(server, tenant, message, headers=None):
    body = pyarrow.compress(message, "snappy", asbytes=True)
    return post(server, f"/api/v1/tenants/{tenant}/prometheus/write", body, headers=REMOTE_WRITE | (headers or {}))


def sign_standard(delivery, body, age_seconds=0, secret=WEBHOOK_SECRET):
    """The headers of Standard Webhooks, signed by its own library."""
    time = datetime.datetime.now(datetime.UTC) - datetime.timedelta(seconds=age_seconds)
    signature = Webhook(secret).sign(delivery, time, body)
    return {"webhook-id": delivery, "webhook-timestamp": str(int(time.timestamp())), "webhook-signature": signature}


def create_standard_source(run, name="payments"):
    run(f"CREATE SECRET hook AS '{WEBHOOK_SECRET}'")
    run(f"CREATE SOURCE {name} TYPE webhook WITH (signature = 'standard', secret = SECRET hook)")
