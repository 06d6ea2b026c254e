"""A statement has the same rows and refusals on the wire, over HTTP and WebSocket, in Flight SQL and in GraphQL."""

import flight
import psycopg
from api import Api
from harness import ServerTest
from live import Live

SETUP = """
CREATE TABLE people (id int PRIMARY KEY, region text, email text, salary int);
INSERT INTO people VALUES (1, '华东', 'ann@example.com', 10), (2, '华北', 'bo@example.com', 20), (3, '华东', NULL, 30);
CREATE TABLE ledger (n int);
CREATE ROLE reader LOGIN;
GRANT SELECT (id, region, email) ON people TO reader;
ALTER TABLE people ENABLE ROW LEVEL SECURITY;
CREATE POLICY east ON people USING (region = '华东');
CREATE MASKING POLICY stars (v text) RETURNS text AS '***' || right(v, 4);
ALTER TABLE people ALTER COLUMN email SET MASKING POLICY stars
"""
CASES = {
    "SELECT id, region, email FROM people ORDER BY id": [[1, "华东", "***.com"], [3, "华东", None]],
    "SELECT id FROM people WHERE email LIKE 'ann%'": [],
    "SELECT salary FROM people": "42501",
    "SELECT * FROM ledger": "42501",
    "DELETE FROM people": "42501",
    "SELECT * FROM missing": "42P01",
    "SELECT 1 / (id - 3) FROM people": "22012",
    "SELEC 1": "42601",
}


class Interfaces(ServerTest):
    @classmethod
    def settings(cls):
        return {"flight_listen": "127.0.0.1:0"}

    def setUp(self):
        super().setUp()
        self.db.run(SETUP)
        self.api = Api(self.server, self.tenant, login="reader:")
        self.interfaces = [self.ask_wire, self.ask_http, self.ask_socket, self.ask_flight, self.ask_graphql]

    def ask_wire(self, sql):
        with self.server.connect(self.tenant, "reader").raw as connection:
            try:
                return [list(row) for row in connection.execute(sql.encode())]
            except psycopg.Error as error:
                return error.sqlstate

    def ask_http(self, sql):
        reply = self.api.query(sql, shape="array")
        return reply.data if reply.status == 200 else reply.refusal[1]

    def ask_socket(self, sql):
        with Live(self.server, self.tenant, user="reader", password="") as live:
            live.user()
            messages = live.query(sql)
        codes = [message["error"]["code"] for message in messages if message["type"] == "error"]
        rows = [row for message in messages for row in message.get("data", [])]
        return codes[0] if codes else [list(row.values()) if isinstance(row, dict) else row for row in rows]

    def ask_flight(self, sql):
        with flight.connect(self.server, self.tenant, "reader", "any") as client:
            try:
                return [list(row.values()) for row in flight.fetch(client, sql).to_pylist()]
            except Exception as error:
                return flight.read_code(error)

    def ask_graphql(self, sql):
        query = "mutation ($sql: String!) { runAnalysis(sql: $sql) { rows } }"
        response = self.api.post("graphql", {"query": query, "variables": {"sql": sql}}).json
        if "errors" in response:
            return response["errors"][0]["extensions"]["code"]
        return [list(row.values()) for row in response["data"]["runAnalysis"]["rows"]]

    def test_rows_and_refusals(self):
        for ask in self.interfaces:
            with self.subTest(ask.__name__):
                self.assertEqual({sql: ask(sql) for sql in CASES}, CASES)

    def test_one_quota_covers_all(self):
        self.db.run("CREATE QUOTA five FOR '10 years' MAX (queries = 5) TO ROLE reader")
        self.assertEqual([ask("SELECT 1") for ask in self.interfaces], [[[1]]] * 5)
        self.assertEqual([ask("SELECT 1") for ask in self.interfaces], ["53400"] * 5)

    def test_each_read_is_audited(self):
        self.db.run(f"ALTER DATABASE \"{self.tenant}\" SET audit = 'read'")
        self.db.run(f'ALTER DATABASE "{self.tenant}" SET audit_sync = on')
        for ask in self.interfaces:
            self.assertEqual(ask("SELECT min(id) FROM people"), [[1]])
        events = "SELECT count(*) FROM sys.audit_log WHERE role_name = 'reader' AND event_type = 'read'"
        self.assertEqual(self.db.run(events), "5")
