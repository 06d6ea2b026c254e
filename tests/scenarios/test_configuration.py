"""ALTER SYSTEM, its history, and reloads of the configuration file, on one node."""

import json
import os
import re
import signal
import socket
import ssl
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psycopg
from harness import SOAK, Server, wait_for

SECRET = "Bearer marker-5f1c9e"


class FileServer(Server):
    """Has its settings in a configuration file, so that ALTER SYSTEM can override them."""

    @property
    def file(self):
        return Path(self.folder.name) / "sightline.toml"

    def write_file(self, **more):
        settings = self.settings | more
        self.file.write_text("".join(f"{key} = {json.dumps(str(value))}\n" for key, value in settings.items()))

    def start(self):
        self.write_file()
        binary = os.environ["SIGHTLINE_IT_BINARY"]
        program = [binary] if Path(binary).name == "sightline" else [binary, "--sightline"]
        ports = ["--pg-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"]
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "SIGHTLINE_"))}
        with self.log.open("a") as log:
            command = [*program, "serve", *ports, "--data-dir", self.data, "--config", self.file]
            self.process = subprocess.Popen(
                command, env=inherited | self.environment, stdout=subprocess.PIPE, stderr=log, text=True
            )
        ready = re.findall(r":(\d+)(?=[/\s])", self.process.stdout.readline())
        if not ready:
            self.kill()
            raise RuntimeError(f"the server did not start: {self.log.read_text()}")
        self.port, self.http_port = map(int, ready)

    def hang_up(self):
        """Sends SIGHUP, and returns whether the reload has succeeded."""

        def list_outcomes():
            return re.findall(r"configuration (was not )?reloaded", self.log.read_text())

        before = len(list_outcomes())
        self.process.send_signal(signal.SIGHUP)
        return not wait_for(lambda: list_outcomes()[before:])[0]


def describe(db, name):
    return db.run(f"SELECT setting, source, pending_restart FROM pg_settings WHERE name = '{name}'")


def find_version(db):
    return int(db.run("SELECT coalesce(max(version), 0) FROM sys.config_history"))


class ConfigurationTest(unittest.TestCase):
    maxDiff = None

    def connect(self, *arguments, **options):
        session = self.server.connect(*arguments, **options)
        self.addCleanup(session.close)
        return session


class RunningServerTest(ConfigurationTest):
    @classmethod
    def setUpClass(cls):
        environment = {"SIGHTLINE_HSTS_MAX_AGE": "1h", "SIGHTLINE_S3_SECRET_KEY": SECRET}
        cls.server = FileServer(environment, tls="on", queue_timeout="20s", statement_timeout="5min")
        cls.addClassCleanup(cls.server.close)

    def setUp(self):
        self.db = self.connect()
        self.addCleanup(self.reset_server)

    def reset_server(self):
        self.server.write_file()
        self.db.run("ALTER SYSTEM RESET ALL")
        self.assertEqual(self.db.run("SELECT pg_reload_conf()"), "t")

    def test_open_sessions_follow_a_default_unless_they_have_their_own(self):
        self.db.run("CREATE ROLE berliner LOGIN")
        self.db.run("ALTER ROLE berliner SET timezone = 'Europe/Berlin'")
        plain, of_role, in_block = self.connect(), self.connect(user="berliner"), self.connect()
        of_client, assigned = self.connect(options="-c timezone=UTC"), self.connect()
        assigned.run("SET timezone = 'UTC'")
        in_block.run("BEGIN")
        noon = "SELECT timestamptz '2027-01-01 12:00Z'"
        self.assertEqual(plain.run(noon), "2027-01-01 12:00:00+00")

        self.db.run("ALTER SYSTEM SET timezone = 'asia/shanghai'")
        self.assertEqual(self.db.notices, [])
        self.assertEqual(plain.run(noon), "2027-01-01 20:00:00+08")
        self.assertEqual(plain.raw.info.parameter_status("TimeZone"), "Asia/Shanghai")
        self.assertEqual(describe(self.connect(), "TimeZone"), "Asia/Shanghai|alter system|f")
        zones = [session.run("SHOW timezone") for session in (of_role, of_client, assigned, in_block)]
        self.assertEqual(zones, ["Europe/Berlin", "UTC", "UTC", "UTC"])
        in_block.run("ROLLBACK")
        assigned.run("RESET ALL")
        self.assertEqual([session.run("SHOW timezone") for session in (in_block, assigned)], ["Asia/Shanghai"] * 2)

        self.db.run("ALTER SYSTEM RESET timezone")
        self.assertEqual(describe(plain, "TimeZone"), "UTC|default|f")
        self.assertEqual(assigned.run("SHOW timezone"), "UTC")

    def test_a_list_keeps_its_names(self):
        self.db.run("""ALTER SYSTEM SET search_path = "销售", 'A, b', public""")
        self.assertEqual(self.connect().run("SHOW search_path"), '"销售", "A, b", public')

    def test_a_timeout_applies_to_the_next_statement_of_either_protocol(self):
        self.db.run("SET statement_timeout = 0")
        simple, extended = self.connect(), self.connect()
        self.assertEqual(describe(simple, "statement_timeout"), "300000|configuration file|f")
        self.db.run("ALTER SYSTEM SET statement_timeout = '0.1s'")
        self.assertRegex(simple.error("SELECT pg_sleep(60)"), "^57014 ")
        with self.assertRaises(psycopg.errors.QueryCanceled):
            extended.raw.execute("SELECT pg_sleep(%s)", [60.0])
        self.db.run("ALTER SYSTEM SET statement_timeout = '24h'")
        self.assertEqual(describe(simple, "statement_timeout"), "86400000|alter system|f")
        self.db.run("ALTER SYSTEM SET statement_timeout = 0")
        self.assertEqual(describe(simple, "statement_timeout"), "0|alter system|f")
        self.db.run("ALTER SYSTEM RESET statement_timeout")
        self.assertEqual(simple.run("SHOW statement_timeout"), "5min")

    def test_precedence(self):
        self.assertEqual(describe(self.db, "queue_timeout"), "20s|configuration file|f")
        self.db.run("ALTER SYSTEM SET queue_timeout = '7s'")
        self.assertEqual(describe(self.db, "queue_timeout"), "7s|alter system|f")
        self.server.write_file(queue_timeout="21s")
        self.db.run("SELECT pg_reload_conf()")
        self.assertEqual(self.db.run("SHOW queue_timeout"), "7s")
        self.db.run("ALTER SYSTEM SET queue_timeout TO DEFAULT")
        self.assertEqual(describe(self.db, "queue_timeout"), "21s|configuration file|f")

        self.db.run("ALTER SYSTEM SET hsts_max_age = '2h'")
        warning = (
            '01000 parameter "hsts_max_age" is stored, but the server does not use it'
            " | The environment variable SIGHTLINE_HSTS_MAX_AGE overrides it."
        )
        self.assertEqual(self.db.notices, [warning])
        self.assertEqual(describe(self.db, "hsts_max_age"), "1h|environment variable|f")
        self.assertEqual(describe(self.db, "pg_listen"), "127.0.0.1:0|command line|f")

    def test_refused_values_store_nothing(self):
        version = find_version(self.db)
        for name in (
            *("data_dir", "file_root", "log_file", "pg_listen", "join", "secret_key_file", "s3_secret_key"),
            *("outbound_allow", "otlp_endpoint", "trust_remote", "require_tls", "ignore_stored_settings"),
        ):
            self.assertRegex(self.db.error(f"ALTER SYSTEM SET {name} = ''"), "^55P02 .* by ALTER SYSTEM", name)
        for assignment in (
            *("memory_limit = '1MiB'", "threads = 100000", "max_connections = 1", "authentication_timeout = '1ms'"),
            *("log_level = 'loud'", "metrics_interval = 1", "flush_bytes = -1", "http_origins = '例'"),
        ):
            self.assertRegex(self.db.error(f"ALTER SYSTEM SET {assignment}"), "^22023 .* It takes ", assignment)
        self.assertRegex(self.db.error(f"ALTER SYSTEM SET search_path = '{'x' * 3000}'"), "^54000 ")
        self.assertRegex(self.db.error("SET log_level = debug"), "^55P02 ")
        self.assertEqual(find_version(self.db), version)

    def test_only_superusers_see_the_node(self):
        self.db.run("CREATE ROLE visitor LOGIN")
        self.db.run("ALTER SYSTEM SET queue_timeout = '7s'")
        visitor = self.connect(user="visitor")
        self.assertEqual(describe(visitor, "data_dir"), "")
        self.assertRegex(visitor.error("SHOW data_dir"), "^42501 ")
        self.assertEqual(visitor.run("SELECT current_setting('data_dir', true) IS NULL"), "t")
        self.assertEqual(find_version(visitor), 0)
        self.assertEqual(self.db.run("SELECT current_setting('data_dir')"), str(self.server.data))
        self.assertEqual(self.db.run("SELECT count(*) - count(DISTINCT name) FROM pg_settings"), "0")

    def test_history_and_rollback(self):
        start = find_version(self.db)
        for change in ("SET lock_timeout = 1000", "SET lock_timeout = '1s'", "SET queue_timeout = '7s'", "RESET ALL"):
            self.db.run(f"ALTER SYSTEM {change}")
        self.db.run(f"ALTER SYSTEM RESTORE VERSION {start + 1}")
        history = self.db.run(
            f"SELECT version - {start}, changed_by, action, name, old_value, new_value FROM sys.config_history"
            f" WHERE version > {start} AND changed_at BETWEEN now() - interval '1 hour' AND now() ORDER BY 1, name"
        )
        expected = [
            "1|sightline|SET|lock_timeout||1s",
            "2|sightline|SET|queue_timeout||7s",
            "3|sightline|RESET ALL|lock_timeout|1s|",
            "3|sightline|RESET ALL|queue_timeout|7s|",
            f"4|sightline|RESTORE VERSION {start + 1}|lock_timeout||1s",
        ]
        self.assertEqual(history.splitlines(), expected)
        both = "SELECT current_setting('lock_timeout'), current_setting('queue_timeout')"
        self.assertEqual(self.db.run(both), "1s|20s")
        self.db.run(f"ALTER SYSTEM RESTORE VERSION {start + 2}")
        self.assertEqual(self.db.run(both), "1s|7s")
        self.assertRegex(self.db.error(f"ALTER SYSTEM RESTORE VERSION {start + 6}"), "^42704 ")

        event = "SELECT object, detail FROM sys.audit_log WHERE detail LIKE 'version {}:%'"
        detail = f"version {start + 3}: lock_timeout = DEFAULT (was '1s'), queue_timeout = DEFAULT (was '7s')"
        self.assertEqual(
            wait_for(lambda: self.db.run(event.format(start + 3))), f"lock_timeout, queue_timeout|{detail}"
        )

    @unittest.skipUnless(SOAK, "it stores 204 versions")
    def test_concurrent_changes_are_all_stored_and_the_history_is_bounded(self):
        start, names = find_version(self.db), ["lock_timeout", "deadlock_timeout", "work_mem", "temp_file_limit"]

        def change(session, name):
            for value in range(100_001, 100_052):
                session.run(f"ALTER SYSTEM SET {name} = {value}")

        with ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(change, [self.connect() for _ in names], names))
        self.assertEqual([describe(self.db, name) for name in names], ["100051|alter system|f"] * 4)
        retained = self.db.run("SELECT count(*), min(version), max(version) FROM sys.config_history")
        self.assertEqual(retained, f"200|{start + 5}|{start + 204}")
        self.assertIn(f"Versions {start + 4} to", self.db.error(f"ALTER SYSTEM RESTORE VERSION {start + 3}"))
        self.db.run(f"ALTER SYSTEM RESTORE VERSION {start + 4}")

    def test_reset_all_leaves_the_network_policy(self):
        self.db.run("CREATE NETWORK POLICY here FOR SERVER ALLOW ('127.0.0.0/8')")
        self.db.run("ALTER SYSTEM SET network_policy = here")
        self.db.run("ALTER SYSTEM SET lock_timeout = '1s'")
        self.db.run("ALTER SYSTEM RESET ALL")
        self.assertEqual(self.db.run("SELECT assigned_to FROM sys.network_policies"), "{server}")
        self.db.run("ALTER SYSTEM RESET network_policy")

    def test_listeners_of_every_tenant_are_notified(self):
        self.db.run("CREATE DATABASE listening")
        listener = self.connect("listening")
        listener.run("LISTEN sightline_config")
        self.db.run("ALTER SYSTEM SET lock_timeout = '1s'")
        self.db.run("SELECT pg_reload_conf()")
        heard = [notice.payload for notice in listener.raw.notifies(timeout=30, stop_after=2)]
        self.assertEqual(heard, [str(find_version(self.db)), "reload"])

    def test_a_secret_is_shown_nowhere(self):
        self.db.run("SET log_min_duration_statement = 0")
        for name in ("s3_secret_key", "otlp_authorization"):
            self.assertNotIn(SECRET, self.db.error(f"ALTER SYSTEM SET {name} = '{SECRET}\n!'"))
        self.db.run(f"ALTER SYSTEM SET otlp_authorization = '{SECRET}'")
        reader = self.connect()
        self.assertIn("= '********'", reader.run("SELECT query FROM pg_stat_activity"))
        stored = "SELECT new_value FROM sys.config_history WHERE name = 'otlp_authorization'"
        self.assertEqual(reader.run(stored), "********")
        self.assertEqual(reader.run("SHOW s3_secret_key"), "********")
        wait_for(lambda: reader.run("SELECT 1 FROM sys.audit_log WHERE object = 'otlp_authorization'"))
        for relation in (
            "pg_settings",
            "pg_stat_activity",
            "pg_stat_statements",
            "sys.slow_queries",
            "sys.audit_log",
            "sys.config_history",
        ):
            self.assertNotIn(SECRET, reader.run(f"SELECT * FROM {relation}"), relation)
        for file in [self.server.log, *self.server.data.rglob("*")]:
            self.assertFalse(file.is_file() and SECRET.encode() in file.read_bytes(), file)

    def test_max_connections(self):
        self.db.run("ALTER SYSTEM SET max_connections = 4")
        wait_for(lambda: self.db.run("SELECT count(*) FROM pg_stat_activity") == "1")
        for _ in range(3):
            self.connect()
        with self.assertRaisesRegex(psycopg.OperationalError, "too many clients"):
            self.connect()
        self.db.run("ALTER SYSTEM SET max_connections = 5")
        self.assertEqual(describe(self.connect(), "max_connections"), "5|alter system|f")

    def test_the_queue_of_large_queries(self):
        self.db.run("CREATE TABLE numbers AS SELECT n FROM generate_series(1, 100) AS g(n)")
        for change in ("force_parallel_mode = on", "concurrent_queries = 1", "queue_timeout = '50ms'"):
            self.db.run(f"ALTER SYSTEM SET {change}")
        self.db.run("SET force_parallel_mode = off")
        self.db.run("SELECT pg_advisory_lock(1)")
        holder, session = self.connect(), self.connect()
        with ThreadPoolExecutor(1) as pool:
            pool.submit(holder.run, "SELECT pg_advisory_lock_shared(n) FROM numbers WHERE n = 1")
            try:
                wait_for(lambda: self.db.run("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1")
                self.assertRegex(session.error("SELECT sum(n) FROM numbers"), "^53000 .* 50ms .* allows 1 at once")
                self.db.run("ALTER SYSTEM SET concurrent_queries = 2")
                self.assertEqual(session.run("SELECT sum(n) FROM numbers"), "5050")
            finally:
                self.db.run("SELECT pg_advisory_unlock(1)")

    def test_settings_of_http(self):
        origin = {"Origin": "https://app.example.com"}
        self.assertEqual(self.server.http("/health", headers=origin)[0], 403)
        self.db.run("ALTER SYSTEM SET http_origins = 'https://bi.example.com', 'https://app.example.com'")
        self.assertEqual(self.server.http("/health", headers=origin)[0], 200)

        self.db.run("CREATE TABLE uploaded (n int)")
        upload = ("/api/v1/tables/sightline/uploaded?format=csv", "PUT", b"n\n" + b"1\n" * 100, "sightline:")
        self.db.run("ALTER SYSTEM SET http_upload_max = 100")
        self.assertEqual(self.server.http(*upload)[0], 413)
        self.db.run("ALTER SYSTEM RESET http_upload_max")
        self.assertEqual(self.server.http(*upload)[0], 200)

        self.db.run("CREATE ROLE ann LOGIN PASSWORD 'correct horse'")
        self.db.run("ALTER SYSTEM SET access_token_lifetime = '77s'")
        login = json.dumps({"tenant": "sightline", "user": "ann", "password": "correct horse"}).encode()
        self.assertEqual(json.loads(self.server.http("/api/v1/auth/login", "POST", login)[1])["expires_in"], 77)

    def test_log_level_and_intervals(self):
        self.db.run("ALTER SYSTEM SET log_level = 'info,sightline_server::pg=debug'")
        self.assertNotIn("connection closed", self.server.log.read_text())
        self.server.connect().close()
        wait_for(lambda: "connection closed" in self.server.log.read_text())

        self.assertEqual(self.db.run("SELECT count(*) FROM sys.metrics"), "0")
        self.db.run("ALTER SYSTEM SET metrics_interval = '100ms'")
        self.db.run("ALTER SYSTEM SET usage_interval = '100ms'")
        wait_for(lambda: self.db.run("SELECT count(*) > 0 FROM sys.metrics") == "t")

    def test_reload(self):
        loaded = self.db.run("SELECT pg_conf_load_time()")
        self.server.write_file(statement_timeout="6min", threads=3, http_listen="127.0.0.1:1", file_root="")
        self.assertTrue(self.server.hang_up())
        self.assertEqual(self.db.run(f"SELECT pg_conf_load_time() > '{loaded}'"), "t")
        self.assertEqual(describe(self.db, "statement_timeout"), "360000|configuration file|f")
        pending = "SELECT name, setting FROM pg_settings WHERE pending_restart"
        self.assertEqual(self.db.run(pending), f"file_root|{self.server.files}\nthreads|0")

        self.server.write_file(threads=3)
        self.assertEqual(self.db.run("SELECT pg_reload_conf()"), "t")
        self.assertEqual(self.db.notices, ['00000 parameter "threads" takes effect when the server is restarted'])
        self.assertEqual(self.db.run(pending), "threads|0")

    def test_a_bad_file_changes_nothing(self):
        for mistake, message in [
            ({"flush_bytes": "many"}, 'invalid value for "flush_bytes"'),
            ({"no_such_key": 1}, 'unknown key "no_such_key"'),
            ({"a b": 1}, "is not valid TOML"),
            ({"tls_cert_file": self.server.file, "tls_key_file": self.server.file}, "cannot read a private key"),
            ({"tls": "off", "require_tls": "on"}, "require_tls needs tls"),
            (None, "cannot read settings"),
        ]:
            self.server.write_file(queue_timeout="1s", **mistake or {})
            if not mistake:
                self.server.file.unlink()
            self.assertEqual(self.db.run("SELECT pg_reload_conf()"), "f")
            self.assertIn(message, self.db.notices[0])
            # Nor does the next change bring it in.
            self.db.run(f"ALTER SYSTEM SET lock_timeout = {len(message)}")
            self.assertEqual(self.db.run("SHOW queue_timeout"), "20s")
        self.assertFalse(self.server.hang_up())
        self.assertEqual(self.connect().run("SHOW queue_timeout"), "20s")
        failures = "SELECT DISTINCT command_tag FROM sys.audit_log WHERE event_type = 'reload' AND result = 'failure'"
        wait_for(lambda: sorted(self.db.run(failures).split()) == ["SELECT", "SIGHUP"])

    def fetch_certificates(self):
        """Those of the PostgreSQL port and of the HTTP port."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        certificates = []
        for port in (self.server.port, self.server.http_port):
            with socket.create_connection((self.server.host, port), 30) as plain:
                if port == self.server.port:
                    plain.sendall(bytes.fromhex("0000000804d2162f"))
                    self.assertEqual(plain.recv(1), b"S")
                with context.wrap_socket(plain) as encrypted:
                    certificates.append(encrypted.getpeercert(binary_form=True))
        return certificates

    def test_certificates_are_read_again(self):
        def issue(certificate, key):
            curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=localhost"]
            command = ["openssl", "req", "-x509", *curve, "-keyout", key, "-out", certificate]
            subprocess.run(command, check=True, capture_output=True)
            return [ssl.PEM_cert_to_DER_cert(certificate.read_text())] * 2

        certificate, key, other_key = (self.server.file.with_name(name) for name in ("crt", "key", "other"))
        self.server.write_file(tls_cert_file=certificate, tls_key_file=key, require_tls=True)
        for _ in range(2):
            issued = issue(certificate, key)
            self.assertTrue(self.server.hang_up())
            self.assertEqual(self.fetch_certificates(), issued)
        with self.assertRaisesRegex(psycopg.OperationalError, "requires TLS"):
            self.connect(sslmode="disable")
        self.assertEqual(self.server.http("/metrics")[0], 403)

        issue(certificate, other_key)
        self.assertFalse(self.server.hang_up())
        self.assertEqual(self.fetch_certificates(), issued)
        self.assertEqual(self.db.run("SELECT 1"), "1")


class RestartTest(ConfigurationTest):
    def test_values_survive_restarts_and_can_be_escaped(self):
        self.server = FileServer(memory_limit="512MiB")
        self.addCleanup(self.server.close)
        db = self.connect()
        db.run("CREATE TABLE kept AS SELECT 7 AS n")
        db.run("ALTER SYSTEM SET memory_limit = '524288kB'")
        self.assertEqual((db.notices, describe(db, "memory_limit")), ([], "524288|alter system|f"))
        db.run("ALTER SYSTEM SET memory_limit = '256MiB'")
        self.assertEqual(db.notices, ['00000 parameter "memory_limit" takes effect when the server is restarted'])
        self.assertEqual(describe(db, "memory_limit"), "524288|alter system|t")
        db.run("ALTER SYSTEM SET threads = 1")
        db.run(f"ALTER SYSTEM SET otlp_authorization = '{SECRET}'")
        db.run("ALTER SYSTEM SET timezone = 'Asia/Shanghai'")

        self.server.environment = {"SIGHTLINE_THREADS": "2"}
        self.server.restart()
        db = self.connect()
        self.assertEqual(db.run("SELECT n FROM kept"), "7")
        self.assertEqual(
            [describe(db, name) for name in ("memory_limit", "otlp_authorization", "TimeZone", "threads")],
            ["262144|alter system|f", "********|alter system|f", "Asia/Shanghai|alter system|f"]
            + ["2|environment variable|f"],
        )
        self.assertRegex(self.server.log.read_text(), "a stored setting is not in force.*SIGHTLINE_THREADS")
        db.run("ALTER SYSTEM SET idle_session_timeout = 1")

        self.server.environment = {"SIGHTLINE_IGNORE_STORED_SETTINGS": "true"}
        self.server.restart()
        db = self.connect()
        self.assertEqual(describe(db, "memory_limit"), "524288|configuration file|f")
        self.assertEqual(describe(db, "idle_session_timeout"), "0|default|f")
        db.run("ALTER SYSTEM SET lock_timeout = '1s'")
        self.assertIn("ignore_stored_settings is on", db.notices[0])
        db.run("ALTER SYSTEM RESTORE VERSION 0")
        self.assertEqual(find_version(db), 8)


if __name__ == "__main__":
    unittest.main()
