"""Clients of Flight SQL: the ADBC driver, and pyarrow's Flight client for what no driver would send."""

import re
from urllib.parse import quote

import pyarrow.flight
from adbc_driver_flightsql import dbapi

OPTION = "adbc.flight.sql."


def connect(server, tenant=None, user=None, password="", token=None, tls=False):
    options = {OPTION + "rpc.call_header.tenant": quote(tenant)} if tenant else {}
    if user:
        options |= {"username": user, "password": password}
    if token:
        options[OPTION + "authorization_header"] = f"Bearer {token}"
    if tls:
        options[OPTION + "client_option.tls_root_certs"] = (server.data / "tls/server.crt").read_text()
    address = f"{'grpc+tls' if tls else 'grpc'}://{server.host}:{server.flight_port}"
    return dbapi.connect(address, db_kwargs=options, autocommit=True)


def fetch(connection, sql, *parameters):
    with connection.cursor() as cursor:
        cursor.execute(sql, parameters or None)
        return cursor.fetch_arrow_table()


def read_code(error):
    found = re.search(r"\b([0-9A-Z]{5}): ", str(error))
    assert found, error
    return found[1]


def find_code(call):
    """The SQLSTATE of a call that must fail."""
    try:
        call()
    except Exception as error:
        return read_code(error)
    raise AssertionError("no error")


def encode_varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + encode_varint(number >> 7)


def encode_message(fields):
    """Protobuf, from the values by their field numbers."""
    out = b""
    for number, value in fields.items():
        if isinstance(value, int):
            out += encode_varint(number << 3) + encode_varint(value)
        else:
            data = value.encode() if isinstance(value, str) else value
            out += encode_varint(number << 3 | 2) + encode_varint(len(data)) + data
    return out


def describe(command, fields):
    packed = {1: f"type.googleapis.com/arrow.flight.protocol.sql.{command}", 2: encode_message(fields)}
    return pyarrow.flight.FlightDescriptor.for_command(encode_message(packed))


class Raw:
    def __init__(self, server, tenant, user=None, password=""):
        self.client = pyarrow.flight.connect(f"grpc://{server.host}:{server.flight_port}")
        self.headers = [(b"tenant", quote(tenant).encode())]
        if user:
            self.headers = [self.client.authenticate_basic_token(user, password, self.options())]

    def options(self, **options):
        return pyarrow.flight.FlightCallOptions(headers=self.headers, **options)

    def close(self):
        self.client.close()

    def plan(self, sql, **options):
        return self.client.get_flight_info(describe("CommandStatementQuery", {1: sql}), self.options(**options))

    def open(self, info, **options):
        return self.client.do_get(info.endpoints[0].ticket, self.options(**options))

    def command(self, name, fields):
        info = self.client.get_flight_info(describe(name, fields), self.options())
        table = self.open(info).read_all()
        assert table.schema == info.schema, (table.schema, info.schema)
        return table.to_pylist()

    def start_append(self, table, schema, **options):
        descriptor = describe("CommandStatementIngest", {1: encode_message({1: 2, 2: 2}), 2: table})
        return self.client.do_put(descriptor, schema, self.options(**options))
