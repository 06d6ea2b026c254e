"""What each `sslmode` of a source accepts, compared with psql against the same PostgreSQL."""

import base64
import contextlib
import subprocess
import tempfile
import unittest
from pathlib import Path

import psycopg
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from databases import Postgres
from harness import SOAK, Connection, ServerTest, describe, wait_for
from mysql_server import Mysql
from programs import run
from test_postgres_source import quote

EC = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
LEAF = "-addext basicConstraints=critical,CA:FALSE"
HERE = "-addext subjectAltName=IP:127.0.0.1"
# The arguments of `openssl req -x509`. The impostor has the authority's name.
CERTIFICATES = {
    "ca": "-subj /CN=authority",
    "impostor": "-subj /CN=authority",
    "named": f"-subj /CN=database -CA ca.crt -CAkey ca.key {LEAF} {HERE}",
    "misnamed": f"-subj /CN=database -CA ca.crt -CAkey ca.key {LEAF} -addext subjectAltName=DNS:db.example",
    "own": f"-subj /CN=database {HERE}",
    "own_misnamed": "-subj /CN=database",
}
# The arguments of `openssl x509 -req`, which adds no extensions.
VERSION_1 = {
    "old": "-CA ca.crt -CAkey ca.key",
    "old_expired": "-CA ca.crt -CAkey ca.key -days -1",
    "own_expired": "-signkey own_expired.key -days -1",
}
MODES = ["prefer", "require", "verify-ca", "verify-full"]


class SourceTls(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        commands = [f"req -x509 {EC} {more} -keyout {name}.key -out {name}.crt" for name, more in CERTIFICATES.items()]
        for name, more in VERSION_1.items():
            key = "-newkey rsa:2048 -nodes" if name == "old" else EC
            commands.append(f"req -new {key} -subj /CN=database -keyout {name}.key -out request")
            commands.append(f"x509 -req -in request {more} -out {name}.crt")
        for command in commands:
            run("openssl", *command.split(), cwd=cls.folder)
        files = {path.name: path.read_text() for path in cls.folder.iterdir()}
        assert x509.load_pem_x509_certificate(files["old.crt"].encode()).version == x509.Version.v1
        for name in "named", "old_expired":
            files[f"{name}_stolen.key"] = forge_key(files[f"{name}.key"], files["impostor.key"])
        cls.pg = Postgres(rules=["hostnossl all reader 127.0.0.1/32 reject"], files=files)
        cls.addClassCleanup(cls.pg.close)

    def setUp(self):
        super().setUp()
        self.count = 0

    def present(self, name, protocol="TLSv1.3", key=None):
        """Makes PostgreSQL use a certificate."""
        settings = {"ssl": "on", "ssl_cert_file": f"{name}.crt", "ssl_key_file": f"{key or name}.key"}
        settings["ssl_max_protocol_version"] = protocol
        query = "SELECT " + ", ".join(f"current_setting('{setting}')" for setting in settings)
        login = {"host": self.pg.host, "port": self.pg.port, "user": "postgres", "sslmode": "disable"}
        with contextlib.closing(Connection(**login)) as remote:
            for setting, value in settings.items():
                remote.run(f"ALTER SYSTEM SET {setting} = '{value}'")
            remote.run("SELECT pg_reload_conf()")
            wait_for(lambda: remote.run(query) == "|".join(settings.values()))

    def try_login(self, mode, root=None, source=None, wrapper="postgres_fdw", dbname="postgres"):
        """Returns the error, or an empty string. `root` is the path of a certificate."""
        source, self.count = source or self.pg, self.count + 1
        options = {"host": source.host, "port": source.port, "user": source.user, "dbname": dbname}
        # MySQL ends its files with a NUL.
        options |= {"sslmode": mode, "sslrootcert": root and root.read_text().rstrip("\0")}
        written = ", ".join(f"{key} {quote(str(value))}" for key, value in options.items() if value)
        name = f"s{self.count}"
        try:
            self.db.run(f"""CREATE SECRET {name} AS '{source.password}';
                CREATE SERVER {name} FOREIGN DATA WRAPPER {wrapper} OPTIONS ({written}, password SECRET {name})""")
            self.db.run(f"EXECUTE SERVER {name}")
        except psycopg.Error as error:
            return describe(error.diag)
        return ""

    def can_psql_log_in(self, mode, root):
        target = f"host={self.pg.host} port={self.pg.port} user={self.pg.user} dbname=postgres sslmode={mode}"
        command = [self.pg.bin / "psql", "-Xc", "SELECT", f"{target} sslrootcert={root or self.folder / 'none'}"]
        return subprocess.run(command, capture_output=True, env={"PGPASSWORD": self.pg.password}).returncode == 0

    def check_modes(self, root, accepted):
        """`accepted` is how many of the modes connect, from the weakest on."""
        path, expected = root and self.folder / f"{root}.crt", MODES[:accepted]
        errors = {mode: self.try_login(mode, path) for mode in MODES}
        self.assertEqual([mode for mode in MODES if not errors[mode]], expected, errors)
        self.assertEqual([mode for mode in MODES if self.can_psql_log_in(mode, path)], expected)
        for mode in MODES[accepted:]:
            self.assertRegex(errors[mode], "^08001 TLS" if root or mode != "verify-ca" else "^22023 .*sslrootcert")

    def test_modes_accept_what_psql_accepts(self):
        for name, protocol, roots in [
            ("named", "TLSv1.3", {None: 2, "ca": 4, "impostor": 0, "named": 0}),
            ("misnamed", "TLSv1.2", {"ca": 3}),
            ("own", "TLSv1.3", {"own": 4, "own_misnamed": 0}),
            ("own_misnamed", "TLSv1.2", {"own_misnamed": 3}),
            ("own_expired", "TLSv1.3", {"own_expired": 0}),
            ("old", "TLSv1.3", {None: 2, "ca": 3, "impostor": 0}),
            ("old", "TLSv1.2", {"ca": 3}),
            ("old_expired", "TLSv1.2", {None: 2, "ca": 0}),
        ]:
            self.present(name, protocol)
            for root, accepted in roots.items():
                with self.subTest(certificate=name, protocol=protocol, root=root):
                    self.check_modes(root, accepted)

    def test_a_root_without_a_mode_checks_the_name(self):
        self.present("misnamed")
        self.assertRegex(self.try_login(None, self.folder / "ca.crt"), "^08001 TLS.*not valid for name.*verify-ca")

    def test_a_server_must_have_the_key_of_its_certificate(self):
        for name in "named", "old_expired":
            for protocol in "TLSv1.2", "TLSv1.3":
                with self.subTest(certificate=name, protocol=protocol):
                    self.present(name, protocol, key=f"{name}_stolen")
                    self.assertRegex(self.try_login("require"), "^08001 TLS.*BadSignature")

    @unittest.skipUnless(SOAK, "installs MySQL")
    def test_the_authority_that_mysql_generates(self):
        mysql = Mysql()
        self.addCleanup(mysql.close)
        login = {"source": mysql, "wrapper": "mysql_fdw", "dbname": None}
        for mode in MODES[:3]:
            self.assertEqual(self.try_login(mode, mysql.data / "ca.pem", **login), "")
        self.assertRegex(self.try_login("verify-full", mysql.data / "ca.pem", **login), "^08001 TLS")
        self.assertRegex(self.try_login("verify-ca", self.folder / "ca.crt", **login), "^08001 TLS")


def forge_key(public, private):
    """Returns an EC key with the public half of one key and the private half of another."""
    keys = [serialization.load_pem_private_key(pem.encode(), None) for pem in (public, private)]
    layout = serialization.PrivateFormat.PKCS8
    der = keys[0].private_bytes(serialization.Encoding.DER, layout, serialization.NoEncryption())
    forged = der.replace(*(key.private_numbers().private_value.to_bytes(32) for key in keys))
    return f"-----BEGIN PRIVATE KEY-----\n{base64.encodebytes(forged).decode()}-----END PRIVATE KEY-----\n"
