"""Each way to read a row, against each protection.

Every cell is a test. It reads as `insider`, who must get the marker, and then as `reader`, who must not. The
privileged read comes first, so that it fills whatever cache there is. Classes take the same paths as masks, so their
cells run only in the soak, as do those that start `pg_dump`.
"""

import itertools
import os
import subprocess
import unittest

import psycopg
from harness import SOAK, Server, describe, wait_for

MARKER = "zebra7741"
VALUE = f"{MARKER}@example.com"
PG_DUMP = "/usr/lib/postgresql/15/bin/pg_dump"

PROTECTIONS = {
    "row_policy": """
        ALTER TABLE {table} ENABLE ROW LEVEL SECURITY;
        ALTER TABLE {table} FORCE ROW LEVEL SECURITY;
        CREATE POLICY east ON {table} USING (region = 'east');
        ALTER ROLE insider BYPASSRLS""",
    "mask": """
        CREATE OR REPLACE MASKING POLICY stars (v text) RETURNS text
          AS CASE WHEN pg_has_role('trusted', 'usage') THEN v ELSE '***' || right(v, 4) END;
        ALTER TABLE {table} ALTER COLUMN email SET MASKING POLICY stars""",
    # It never binds a table's owner.
    "privacy_policy": """
        ALTER TABLE {table} OWNER TO insider;
        GRANT ALL ON {table} TO reader;
        CREATE PRIVACY POLICY noisy ON {table} UNIT (email) TO reader""",
    "class_with_pii": "ALTER TABLE {table} ALTER COLUMN email SET (pii = 'email', class = 'confidential')",
    "class_without_pii": "ALTER TABLE {table} ALTER COLUMN email SET (class = 'secret')",
}

# The derived objects are older than the protection, and a superuser owns them.
SETUP = f"""
CREATE ROLE trusted;
CREATE ROLE staff;
CREATE ROLE insider LOGIN IN ROLE trusted, staff;
CREATE ROLE reader LOGIN IN ROLE staff;
GRANT sl_read_secret TO trusted;
CREATE TABLE people (id int PRIMARY KEY, region text, email text UNIQUE, score int CHECK (score < 100))
  WITH (history = '1 day');
INSERT INTO people VALUES (1, 'east', 'ann@example.com', 10), (2, 'west', '{VALUE}', 20);
CREATE TABLE guesses (guess text);
INSERT INTO guesses VALUES ('{VALUE}');
CREATE VIEW invoked WITH (security_invoker) AS SELECT * FROM people;
CREATE VIEW owned AS SELECT * FROM people;
CREATE CHART scores AS SELECT email, score FROM people VISUALISE DRAW bar;
CREATE CHART over_view AS SELECT email, score FROM owned VISUALISE DRAW bar;
CREATE DASHBOARD board AS ROW (scores);
CREATE ENDPOINT contacts AS SELECT id, email FROM people;
CREATE SEGMENT audience ON people AS SELECT id, email FROM people;
CREATE SEGMENT by_email KEY (email) AS SELECT email FROM people;
CREATE SEGMENT zebras ON people WHERE email LIKE 'zebra%';
ALTER SEGMENT by_email INCLUDE VALUES ('{VALUE}');
CREATE MATERIALIZED VIEW copied AS SELECT * FROM people;
CREATE MATERIALIZED VIEW copied_twice AS SELECT * FROM copied;
CREATE VIEW over_copy WITH (security_invoker) AS SELECT * FROM copied;
CREATE MATERIALIZED VIEW half_masked AS SELECT * FROM people;
CREATE SEGMENT half_masked_segment ON people AS SELECT email, region, id FROM people;
ALTER TABLE half_masked ALTER region SET (pii = 'other', class = 'confidential');
ALTER TABLE half_masked_segment ALTER region SET (pii = 'other', class = 'confidential');
GRANT SELECT ON half_masked, half_masked_segment TO staff;
CREATE CHANNEL journal TYPE log;
CREATE ALERT high MANUAL KEYED BY (email) NOTIFY journal AS SELECT email, score FROM people WHERE score > 15;
CREATE ALERT broken MANUAL AS SELECT email::int AS n FROM people WHERE id = 2;
GRANT ALL ON people, guesses TO staff;
GRANT SELECT ON invoked, audience, by_email, zebras, copied, copied_twice, over_copy TO staff;
GRANT SELECT ON CHART scores, over_view TO staff;
GRANT SELECT ON DASHBOARD board TO staff;
GRANT SELECT ON ENDPOINT contacts TO staff;
GRANT ALL ON ALERT high, broken TO staff
"""
# For the statistics each role owns a table, with two parts that were merged.
FLUSHED = [
    "CREATE TABLE {table} (region text, email text) WITH (partition_by = 'email'); ALTER TABLE {table} OWNER TO {role}",
    *[f"INSERT INTO {{table}} VALUES ('west', '{VALUE}')", "OPTIMIZE TABLE {table}"] * 2,
]
ROLES = ("insider", "reader")


class Client:
    """One role's connection. Its methods return all that the role gets to see, errors included."""

    def __init__(self, server, tenant, role):
        self.server, self.tenant, self.role = server, tenant, role
        self.db = server.connect(tenant, role)

    def sql(self, *statements, fails_with=()):
        """Runs the statements in a transaction that is rolled back. Only a refusal, or `fails_with`, may end it."""
        seen = []
        try:
            with self.db.raw.transaction(force_rollback=True):
                seen.extend(self.db.run(statement) for statement in statements)
        except psycopg.Error as error:
            seen.append(self.describe(error, fails_with))
        return "\n".join(seen)

    def repeat(self, sql, parameters=None, prepare=False):
        """Runs a query often enough, and outside a transaction, for its plan and its result to be cached."""
        try:
            return str([self.db.raw.execute(sql, parameters, prepare=prepare).fetchall() for _ in range(4)])
        except psycopg.Error as error:
            return self.describe(error)

    def copy(self, sql, row_security="on"):
        try:
            with self.db.raw.transaction():
                self.db.run(f"SET LOCAL row_security = {row_security}")
                with self.db.raw.cursor().copy(sql) as data:
                    return b"".join(data).decode()
        except psycopg.Error as error:
            return self.describe(error)

    def get(self, kind, file):
        status, body = self.server.http(f"/{kind}/{self.tenant}/{file}", login=f"{self.role}:")
        assert status in (200, 403), (status, body)
        return body.decode()

    def get_signed(self, file):
        status, body = self.server.http(self.db.run(f"SELECT chart_url('{file}')"))
        assert status in (200, 403), (status, body)
        return body.decode()

    def dump(self):
        address = ["-h", self.server.host, "-p", str(self.server.port), "-U", self.role, self.tenant]
        command = [PG_DUMP, "--data-only", "--enable-row-security", "--table=people", *address]
        done = subprocess.run(command, capture_output=True, text=True, env={"PATH": os.defpath}, check=False)
        assert done.returncode == 0 or "permission denied" in done.stderr, done.stderr
        return done.stdout + done.stderr

    @staticmethod
    def describe(error, expected=()):
        assert error.sqlstate in ("42501", *expected), describe(error.diag)
        return f"{describe(error.diag)} {error.diag.context}"


def sql(*statements, **options):
    return lambda client: client.sql(*statements, **options)


WAYS = {
    "scan": sql("SELECT * FROM people"),
    "whole_row": sql("SELECT to_json(p), p::text FROM people p"),
    "aggregate": sql("SELECT max(email) FROM people"),
    "where": sql(f"SELECT '{MARKER}' FROM people WHERE email LIKE '{MARKER}%'"),
    "join": sql("SELECT guess FROM guesses JOIN people ON email = guess"),
    "subquery": sql("SELECT guess FROM guesses WHERE EXISTS (SELECT FROM people WHERE email = guess)"),
    "with_query": sql("WITH p AS MATERIALIZED (SELECT * FROM people) SELECT a.email FROM p a, p b"),
    "order_by": sql("SELECT email FROM people ORDER BY email DESC LIMIT 1"),
    "point_lookup": lambda client: client.repeat("SELECT email FROM people WHERE id = 2"),
    "prepared_point_lookup": lambda client: client.repeat("SELECT email FROM people WHERE id = %s", [2], True),
    "lookup_by_value": lambda client: client.repeat(f"SELECT email FROM people WHERE email = '{VALUE}'"),
    "direct_path": lambda client: client.repeat("SELECT email FROM people WHERE score > %s", [5], True),
    "shared_plan": lambda client: "".join(
        client.repeat(f"SELECT email FROM people WHERE score > {least}") for least in (1, 2)
    ),
    "cached_result": lambda client: client.repeat("SELECT email, count(*) FROM people GROUP BY 1 ORDER BY 1"),
    "as_of": sql("SELECT email FROM people FOR SYSTEM_TIME AS OF now()"),
    "ctid": sql("SELECT ctid, email FROM people"),
    "for_update": sql("SELECT email FROM people FOR UPDATE"),
    "cursor": sql("DECLARE c CURSOR FOR SELECT email FROM people", "FETCH ALL FROM c"),
    "copy_table": lambda client: client.copy("COPY people TO STDOUT"),
    "copy_query": lambda client: client.copy("COPY (SELECT email FROM people) TO STDOUT"),
    "create_table_as": sql("CREATE TEMP TABLE mine AS SELECT email FROM people", "TABLE mine"),
    "insert_select": sql("INSERT INTO guesses SELECT upper(email) FROM people RETURNING lower(guess)"),
    "update_returning": sql("UPDATE people SET score = 1 RETURNING email"),
    "update_into_other_column": sql("UPDATE people SET region = email WHERE id = 2 RETURNING region"),
    "update_from_whole_row": sql("UPDATE people p SET region = to_json(p)::text WHERE id = 2 RETURNING region"),
    "delete_returning": sql("DELETE FROM people RETURNING *"),
    "on_conflict": sql(
        "INSERT INTO people (id, region) VALUES (2, 'east') ON CONFLICT (id) DO UPDATE SET score = 1 RETURNING *"
    ),
    "merge": sql("MERGE INTO people USING guesses ON id = 2 WHEN MATCHED THEN UPDATE SET score = 1 RETURNING email"),
    "cast_error": sql("SELECT email::int FROM people WHERE score = 20", fails_with=["22P02"]),
    "condition_error": sql("SELECT 1 FROM people WHERE CASE WHEN id = 2 THEN email::int END = 1", fails_with=["22P02"]),
    "constraint_detail": sql("UPDATE people SET score = 100 WHERE id = 2", fails_with=["23514"]),
    "explain": sql("EXPLAIN ANALYZE SELECT email::int FROM people WHERE id = 2", fails_with=["22P02"]),
    "view": sql("SELECT * FROM invoked"),
    "chart_of_query": sql("SELECT text FROM chart((SELECT email, score FROM people), mark => 'bar')"),
    "chart": lambda client: client.repeat("SELECT text FROM chart('scores')"),
    "chart_as_view": sql("SELECT text FROM scores"),
    "chart_over_view": sql("SELECT text FROM chart('over_view')"),
    "chart_over_http": lambda client: client.get("charts", "scores.csv"),
    "signed_address": lambda client: client.get_signed("scores.csv"),
    "dashboard": lambda client: client.get("dashboards", "board.txt"),
    "endpoint": lambda client: client.repeat("SELECT email FROM endpoint('contacts')"),
    "endpoint_over_http": lambda client: client.get("api/v1/tenants", "endpoints/contacts"),
    "segment": sql("SELECT * FROM audience"),
    "segment_version": sql("SELECT * FROM segment('audience', 1)"),
    "segment_changes": sql("SELECT * FROM segment_changes('by_email')"),
    "in_segment": sql(f"SELECT '{MARKER}' WHERE in_segment('zebras', 2)"),
    "segment_overrides": sql("SELECT key FROM sys.segment_overrides"),
    "materialized_view": sql("SELECT * FROM copied"),
    "materialized_view_of_another": sql("SELECT * FROM copied_twice"),
    "view_over_materialized_view": sql("SELECT * FROM over_copy"),
    "materialized_view_with_another_mask": sql("SELECT * FROM half_masked"),
    "materialized_view_aggregate": lambda client: client.repeat("SELECT max(email) FROM copied"),
    "materialized_view_copy": lambda client: client.copy("COPY (TABLE half_masked) TO STDOUT"),
    "segment_with_another_mask": sql("SELECT email FROM half_masked_segment"),
    "segment_point_lookup": lambda client: client.repeat("SELECT email FROM audience WHERE id = %s", [2], True),
    "in_segment_by_value": sql(f"SELECT '{MARKER}' WHERE in_segment('by_email', '{VALUE}')"),
    "alert_as_view": sql("SELECT labels FROM high"),
    "alert_instances": sql("SELECT labels FROM sys.alert_instances"),
    "alert_history": sql("SELECT labels FROM sys.alert_history"),
    "alert_notifications": sql("SELECT instances FROM sys.notifications"),
    "alert_dry_run": sql("EXECUTE ALERT high DRY RUN"),
    "alert_errors": sql("TABLE sys.alerts", "TABLE sys.alert_evaluations", "TABLE sys.job_runs"),
    "parts": sql("TABLE sys.parts"),
    "part_columns": sql("TABLE sys.part_columns"),
    "maintenance": sql("TABLE sys.maintenance"),
    "pg_stats": sql(f"SELECT '{MARKER}' FROM pg_stats WHERE attname = 'email'"),
    "copy_as_a_dump_does": lambda client: client.copy("COPY people TO STDOUT", row_security="off"),
    "dump": Client.dump,
}


class ProtectionMatrix(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Server()
        cls.addClassCleanup(cls.server.close)
        cls.clients = {}

    @classmethod
    def connect(cls, protection):
        """The two roles of the tenant that has this protection."""
        if protection not in cls.clients:
            admin = cls.server.connect()
            admin.run(f"CREATE TENANT {protection}")
            admin.close()
            db = cls.server.connect(protection)
            db.run(SETUP)
            for role, statement in itertools.product(ROLES, FLUSHED):
                db.run(statement.format(table=f"of_{role}", role=role))
            db.run("SELECT wait_run(run_alert('high')), wait_run(run_alert('broken'))")
            wait_for(lambda: db.rows("TABLE sys.notifications"))
            for table in ("people", "of_insider", "of_reader"):
                db.run(PROTECTIONS[protection].format(table=table))
            db.close()
            cls.clients[protection] = [Client(cls.server, protection, role) for role in ROLES]
            for client in cls.clients[protection]:
                cls.addClassCleanup(client.db.close)
        return cls.clients[protection]


def add_cell(protection, way):
    @unittest.skipIf(not SOAK and (protection.startswith("class") or way == "dump"), "runs in the soak")
    def test(self):
        insider, reader = self.connect(protection)
        self.assertIn(MARKER, WAYS[way](insider))
        self.assertNotIn(MARKER, WAYS[way](reader))

    setattr(ProtectionMatrix, f"test_{protection}__{way}", test)


for protection in PROTECTIONS:
    for way in WAYS:
        add_cell(protection, way)
