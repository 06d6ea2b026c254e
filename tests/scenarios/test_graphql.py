"""GraphQL: its own fields, the fields of endpoints, and the limits of a document and of its results."""

import base64
import io
from decimal import Decimal

import pyarrow as pa
import pyarrow.parquet
from api import Api
from graphql import build_client_schema, build_schema, get_introspection_query
from harness import ServerTest

SHOP = """
CREATE TABLE orders (id bigint PRIMARY KEY, "地区" text, amount numeric);
COMMENT ON TABLE orders IS '订单';
INSERT INTO orders VALUES (9007199254740993, '华东', 0.12345678901234567890), (2, '华北', 70), (3, '华东', 5);
CREATE ENDPOINT top (p_region text, p_least numeric DEFAULT 0) COMMENT 'Largest first' AS
  SELECT id, "地区", amount, ARRAY[1, 2] AS list FROM orders WHERE "地区" = p_region AND amount > p_least
  ORDER BY id DESC;
CREATE ENDPOINT hidden AS SELECT 1 AS n;
CREATE ROLE shop LOGIN; GRANT SELECT ON ENDPOINT top TO shop
"""


class Graphql(ServerTest):
    def setUp(self):
        super().setUp()
        self.api = Api(self.server, self.tenant)

    def send(self, query, api=None, **variables):
        reply = (api or self.api).post("graphql", {"query": query, "variables": variables})
        self.assertEqual(reply.status, 200, reply.body)
        return reply.json

    def run_ok(self, query, api=None, **variables):
        response = self.send(query, api, **variables)
        self.assertNotIn("errors", response)
        return response["data"]

    def refuse(self, query, api=None, **variables):
        return self.send(query, api, **variables)["errors"][0]["extensions"]["code"]

    def test_endpoints(self):
        self.db.run(SHOP)
        query = (
            'query ($least: Decimal) { top(p_region: "华东", p_least: $least) { id region: _u5730_u533a amount list } }'
        )
        first = {"id": "9007199254740993", "region": "华东", "amount": "0.12345678901234567890", "list": [1, 2]}
        second = {**first, "id": "3", "amount": "5"}
        self.assertEqual(self.run_ok(query), {"top": [first, second]})
        self.assertEqual(self.run_ok(query, least="0.12345678901234567890"), {"top": [second]})
        self.assertEqual(self.run_ok(query, least=None), {"top": []})
        self.assertEqual(self.run_ok('{ top(p_region: "华东", limit: 1, page: 2) { id } }'), {"top": [{"id": "3"}]})
        self.assertEqual(self.refuse(query, least="x"), "22P02")
        self.assertEqual(self.refuse("{ top { id } }"), "42601")
        self.assertEqual(self.refuse('{ top(p_region: "", limit: 1001) { id } }'), "22023")

    def test_a_role_sees_and_calls_only_its_endpoints(self):
        self.db.run(SHOP)
        key = self.db.rows("CREATE API KEY k FOR ROLE shop WITH (scope = 'endpoints')")[0][1]
        shop = Api(self.server, self.tenant, token=key)
        for schema in (
            build_client_schema(self.run_ok(get_introspection_query(), shop)),
            build_schema(shop.get("graphql").body.decode()),
        ):
            self.assertEqual(set(schema.query_type.fields), {"datasets", "analysis", "visualizations", "top"})
            top = schema.query_type.fields["top"]
            self.assertEqual((top.description, str(top.args["p_region"].type)), ("Largest first", "String!"))
        self.assertEqual(self.run_ok('{ top(p_region: "华北") { id } }', shop), {"top": [{"id": "2"}]})
        self.assertEqual(self.refuse("{ hidden { n } }", shop), "42601")
        for query in (
            '{ analysis(sql: "SELECT 1") { rows } }',
            "{ datasets { name } }",
            "{ visualizations { name } }",
            'mutation { runAnalysis(sql: "SELECT 1") { rows } }',
            'mutation { generateVisualization(sql: "SELECT 1, 2") { base64 } }',
            'mutation { uploadData(table: "t", data: "n\\n1", format: CSV, create: true) { rowCount } }',
        ):
            self.assertEqual(self.refuse(query, shop), "42501", query)

    def test_datasets_and_charts(self):
        self.db.run(SHOP + "; CREATE CHART sales AS SELECT id, amount FROM orders VISUALISE DRAW bar")
        query = "{ datasets { schema name kind comment columns { name type nullable } } visualizations { name path } }"
        data = self.run_ok(query)
        [orders] = [dataset for dataset in data["datasets"] if dataset["name"] == "orders"]
        self.assertEqual((orders["schema"], orders["kind"], orders["comment"]), ("public", "table", "订单"))
        expected = [("id", "bigint", False), ("地区", "text", True), ("amount", "numeric", True)]
        self.assertEqual([tuple(column.values()) for column in orders["columns"]], expected)
        self.assertEqual([dataset["kind"] for dataset in data["datasets"] if dataset["name"] == "sales"], ["chart"])
        [chart] = data["visualizations"]
        self.assertEqual((chart["name"], self.server.http(chart["path"])[0]), ("sales", 200))
        self.assertEqual(self.run_ok(query, Api(self.server, self.tenant, login="shop:"))["datasets"], [])
        self.assertEqual(self.run_ok('{ datasets(name: "other") { name } }'), {"datasets": []})
        draw = """mutation ($sql: String!) {
          generateVisualization(sql: $sql, format: SVG, options: {title: "销售"}) { mediaType base64 } }"""
        picture = self.run_ok(draw, sql="SELECT 'a' AS x, 1 AS y VISUALISE DRAW bar")["generateVisualization"]
        self.assertEqual(picture["mediaType"], "image/svg+xml")
        self.assertIn("销售", base64.b64decode(picture["base64"]).decode())

    def test_analysis(self):
        self.db.run("CREATE TABLE t (n int PRIMARY KEY); CREATE SEQUENCE s")
        query = """query ($sql: String!, $params: [JSON]) {
          analysis(sql: $sql, params: $params) { columns { name type } rows rowCount } }"""
        found = self.run_ok(query, sql="SELECT $1::int + 1 AS n, $2::jsonb AS j", params=[41, {"b": 10**30 + 1}])
        columns = [{"name": "n", "type": "integer"}, {"name": "j", "type": "jsonb"}]
        rows = [{"n": 42, "j": {"b": str(10**30 + 1)}}]
        self.assertEqual(found["analysis"], {"columns": columns, "rows": rows, "rowCount": 1})
        quoted = self.run_ok('{ analysis(sql: "SELECT 100000000000000000001 AS n") { rows } }')
        self.assertEqual(quoted["analysis"]["rows"], [{"n": "100000000000000000001"}])
        self.assertEqual(self.refuse(query, sql="INSERT INTO t VALUES (1)"), "22023")
        self.assertEqual(self.refuse(query, sql="SELECT nextval('s')"), "25006")

        response = self.send(
            """mutation {
              a: runAnalysis(sql: "INSERT INTO t VALUES (1), (2)") { command rowCount }
              b: runAnalysis(sql: "INSERT INTO t VALUES (3); INSERT INTO t VALUES (1)") { rowCount }
              c: runAnalysis(sql: "DELETE FROM t RETURNING repeat('x', 5000000)") { rowCount }
              d: runAnalysis(sql: "SELECT sum(n) FROM t") { rows } }"""
        )
        expected = {"a": {"command": "INSERT", "rowCount": 2}, "b": None, "c": None, "d": {"rows": [{"sum": "3"}]}}
        self.assertEqual(response["data"], expected)
        errors = [(error["path"], error["extensions"]["code"]) for error in response["errors"]]
        self.assertEqual(errors, [(["b"], "23505"), (["c"], "54000")])

    def test_a_mutation_runs_once_unless_it_is_skipped(self):
        self.db.run("CREATE TABLE t (n int)")
        insert = 'runAnalysis(sql: "INSERT INTO t VALUES (1)")'
        skipped = f"{{ {insert} @skip(if: $dry) {{ rowCount }} }}"
        self.assertEqual(self.run_ok("mutation ($dry: Boolean = true) " + skipped), {})
        self.assertEqual(self.refuse("mutation ($dry: Boolean!) " + skipped), "22023")
        self.assertEqual(self.refuse("mutation ($dry: Boolean) " + skipped), "22023")
        self.assertEqual(self.refuse("mutation ($dry: Boolean!) " + skipped, dry="true"), "22023")
        other = 'runAnalysis(sql: "INSERT INTO t VALUES (2)")'
        self.assertEqual(
            self.refuse(f"mutation {{ {insert} {{ rows }} ... on Mutation {{ {other} {{ rows }} }} }}"), "42601"
        )
        self.assertEqual(self.db.run("TABLE t"), "")
        twice = self.run_ok(f"mutation {{ {insert} {{ rowCount }} ... on Mutation {{ {insert} {{ command }} }} }}")
        self.assertEqual(twice, {"runAnalysis": {"rowCount": 1, "command": "INSERT"}})
        self.assertEqual(self.db.run("TABLE t"), "1")
        ordered = self.run_ok('{ c: analysis(sql: "SELECT 1") { rows } b: __typename a: visualizations { name } }')
        self.assertEqual(list(ordered), ["c", "b", "a"])

    def test_a_newer_endpoint_does_not_take_over_a_field(self):
        self.db.run("CREATE SCHEMA shop; CREATE ENDPOINT shop.top AS SELECT 1 AS n")
        self.assertEqual(self.run_ok("{ shop_top { n } }"), {"shop_top": [{"n": 1}]})
        self.db.run("CREATE ENDPOINT shop_top AS SELECT 2 AS n")
        self.assertEqual(self.refuse("{ shop_top { n } }"), "42601")
        self.assertEqual(self.run_ok("{ a: shop_top_1 { n } b: shop_top_2 { n } }"), {"a": [{"n": 1}], "b": [{"n": 2}]})

    def test_strings_floats_and_descriptions(self):
        self.db.run('CREATE ENDPOINT echo (t text, f float8 DEFAULT 0) COMMENT \'a """ b\' AS SELECT t AS s, f AS n')
        for literal, text in [
            ('"""\n  a\\"""b\n  \\u0041\n"""', 'a"""b\n\\u0041'),
            (r'"\uD83D\uDE00 \u{1F600} \\u{41} \u{22}"', '😀 😀 \\u{41} "'),
        ]:
            self.assertEqual(self.run_ok(f"{{ echo(t: {literal}) {{ s }} }}"), {"echo": [{"s": text}]})
        self.assertEqual(self.refuse(r'{ echo(t: "\uD83D") { s } }'), "42601")
        query = 'query ($f: Float) { echo(t: "", f: $f) { n } }'
        reply = self.api.get("graphql", query=query, variables='{"f": 0.10000000000000001}')
        self.assertEqual(reply.json, {"data": {"echo": [{"n": Decimal("0.1")}]}})
        schema = build_schema(self.api.get("graphql").body.decode())
        self.assertEqual(schema.query_type.fields["echo"].description, 'a """ b')

    def test_get_runs_no_mutation_and_no_link(self):
        mutation = 'query a { __typename } mutation b { runAnalysis(sql: "CREATE TABLE t ()") { rows } }'
        statuses = [self.api.get("graphql", query=mutation, operationName=name).status for name in ("a", "b", "")]
        self.assertEqual((statuses[:2], self.db.run("SELECT to_regclass('t')")), ([200, 405], ""))
        for headers in {"Sec-Fetch-Site": "cross-site"}, {"User-Agent": "Mozilla/5.0"}:
            self.assertEqual(self.api.get("graphql", headers, query="{ __typename }").status, 403)

    def test_upload(self):
        upload = """mutation ($data: String!, $format: DataFormat!, $create: Boolean) {
          uploadData(table: "t", data: $data, format: $format, create: $create) { rowCount } }"""
        self.assertEqual(self.refuse(upload, data="n\n1", format="CSV"), "42P01")
        done = self.run_ok(upload, data="n,地区\n1,华东\n2,华北\n", format="CSV", create=True)
        self.assertEqual(done, {"uploadData": {"rowCount": 2}})
        pyarrow.parquet.write_table(pa.table({"n": [3]}), file := io.BytesIO())
        self.run_ok(upload, data=base64.b64encode(file.getvalue()).decode(), format="PARQUET")
        self.assertEqual(self.refuse(upload, data='{"n": 4}\n{"n": "x"}', format="JSON"), "22P02")
        self.assertEqual(self.refuse(upload, data="!", format="XLSX"), "22023")
        self.assertEqual(self.db.run("SELECT * FROM t ORDER BY 1"), "1|华东\n2|华北\n3|")

    def test_limits(self):
        doubling = "".join(f"fragment f{n} on Query {{ ...f{n + 1} ...f{n + 1} }}" for n in range(30))
        one = 'analysis(sql: "SELECT 1") { rows }'
        copies = " ".join(f"r{n}: rows" for n in range(100))
        for query in (
            "{ __typename }" + " " * 70_000,
            '{ analysis(sql: "SELECT $1 -- \\" \\\\", params: [100000000000000000001]) { rows } }',
            '{ analysis(sql: "", params: ' + "[" * 20_000 + "]" * 20_000 + ") { rows } }",
            "{ __schema { types " + "{ fields { type " * 5 + "{ name }" + " } }" * 5 + " } }",
            "{ ...f0 }" + doubling + "fragment f30 on Query { __typename }",
            "{ __typename }" + doubling + "fragment f30 on Query { __typename }",
            "{ ...a } fragment a on Query { ...a }",
            "{ " + " ".join(f"a{n}: {one}" for n in range(21)) + " }",
            f"{{ {'a' * 129}: __typename }}",
            f"{{ analysis(sql: \"SELECT repeat('x', 100000)\") {{ {copies} }} }}",
            f'{{ analysis(sql: "SELECT generate_series(1, 1001) n") {{ {copies} }} }}',
        ):
            self.assertEqual(self.refuse(query), "54000", query[:80])
        self.assertEqual(self.refuse('{ analysis(sql: "", params: ' + "[" * 390 + "]" * 390 + ") { rows } }"), "22023")
        for query in ("", "{", "{ nothing }", "subscription { datasets { name } }"):
            self.assertEqual(self.refuse(query), "42601", query)
        self.assertEqual(self.api.post("graphql", {"query": 1}).refusal, (400, "22023", "query"))
        again = self.api.post("graphql", {"query": "{ __typename }"}, {"Idempotency-Key": "k"})
        self.assertEqual(again.refusal[:2], (400, "0A000"))

    def test_each_field_counts_for_quotas(self):
        self.db.run("CREATE ROLE app LOGIN; CREATE QUOTA few FOR '10 years' MAX (queries = 2) TO ROLE app")
        query = "{ " + " ".join(f'a{n}: analysis(sql: "SELECT {n}") {{ rowCount }}' for n in range(3)) + " }"
        response = self.send(query, Api(self.server, self.tenant, login="app:"))
        self.assertEqual(response["data"], {"a0": {"rowCount": 1}, "a1": {"rowCount": 1}, "a2": None})
        self.assertEqual(response["errors"][0]["extensions"]["status"], 429)
