"""Row policies hold on every path of a query, and the fast paths survive them."""

import os
import random
import re
import unittest

import psycopg
from cluster import Cluster, ClusterTest, wait_until
from harness import SOAK, ServerTest, describe
from test_dumps import restore_script, run_program

SEED = int(os.environ.get("SIGHTLINE_TEST_SEED", "1"))
COLUMNS = "(id bigint PRIMARY KEY, at timestamp, region text, n integer, code text, tags text[], price numeric(8,2))"
# Every fourth row is hidden, and breaks each expression that can fail. A few visible rows break some.
ROWS = """INSERT INTO {table} SELECT i, timestamp '2026-06-01' + i * interval '10 min',
    CASE WHEN i % 4 = 0 THEN 'west' WHEN i % 2 = 0 THEN '华东' ELSE 'east' END,
    CASE WHEN i % 4 = 0 THEN 0 ELSE nullif(i % 7 + 1, 5) END,
    CASE WHEN i % 4 = 0 THEN 'secret' WHEN i = 333 THEN 'visible' ELSE (i % 10)::text END,
    CASE WHEN i % 4 = 0 THEN '{{secret}}' ELSE ARRAY[(i % 3)::text] END, i % 100 / 4.0
    FROM generate_series({first}, {last}::bigint) i"""
ROWS_OF_ONE_DAY = ROWS.replace("10 min", "1 s")
SALES = f"""
CREATE ROLE reader LOGIN;
CREATE TABLE sales {COLUMNS} WITH (partition_by = 'day(at)');
{ROWS.format(table="sales", first=0, last=719)};
GRANT ALL ON sales TO reader;
ALTER TABLE sales ENABLE ROW LEVEL SECURITY
"""
POLICIES = [
    "region IN ('east', '华东')",
    "region <> current_setting('app.hidden')",
    "region IN (SELECT name FROM public.regions WHERE who = session_user)",
    "length(region) = 2 OR EXISTS (SELECT FROM public.regions WHERE name = region)",
]
VALUES = [
    "id",
    "n",
    "100 / n",
    "code::integer",
    "(tags::integer[])[1]",
    # Equal quotients differ in scale, and a parallel GROUP BY returns any of them.
    "trim_scale(price / n)",
    "length(code)",
    "ln(n)::numeric(9,3)",
    "substr(code, 1, n - 1)::text",
]
CONDITIONS = [
    "id = {k}",
    "id < {k}",
    "id BETWEEN {k} AND {k} + 9",
    "at >= timestamp '2026-06-01' + {k} * interval '10 min'",
    "region = 'west'",
    "code = 'secret'",
    "n IS NULL",
    "n IN (0, 1, 2)",
    "100 / n > 30",
    "(n = 0 OR 100 / n > 30)",
    "(tags::integer[])[1] = 1",
    "code LIKE 's%'",
    "price > 9",
    "id IN (SELECT id + 1 FROM t WHERE 100 % n = 0)",
]
SHAPES = [
    "SELECT id, {a} FROM t WHERE {where} ORDER BY id",
    "SELECT count(*), min({a}), max(id), max(code) FROM t WHERE {where}",
    "SELECT count(*), min(n), max(region), min({a}) FROM t",
    "SELECT {a}, count(*) FROM t WHERE {where} GROUP BY 1 ORDER BY 1",
    "SELECT * FROM t WHERE {where} ORDER BY {a} DESC, id LIMIT 3",
    # Row 333 must not fail in x: if y is empty, the join order decides whether x is read at all.
    "SELECT count(*) FROM (SELECT {a} k FROM t WHERE id <> 333) x JOIN (SELECT {a} k FROM t WHERE {where}) y USING (k)",
    "SELECT count(*), count(y.id) FROM t x LEFT JOIN (SELECT * FROM t WHERE {where}) y ON y.id = x.id + 1",
    "SELECT id, r FROM (SELECT id, rank() OVER (PARTITION BY n ORDER BY {a}, id) r FROM t) w WHERE r = 1 ORDER BY 1",
    "WITH c AS (SELECT id, {a} v FROM t) SELECT count(x.v) FROM c x JOIN c y USING (id) WHERE x.id > {k}",
    "SELECT count({a}) FROM t FOR SYSTEM_TIME AS OF now() WHERE {where}",
    "UPDATE t SET code = ({a})::text WHERE {where} RETURNING id, code",
    "DELETE FROM t WHERE {where} RETURNING id, {a}",
]


def create_key(db, name, region):
    """Returns the key's id and the key."""
    return db.rows(f"""CREATE API KEY {name} FOR ROLE reader WITH (claims = '{{"region":"{region}"}}')""")[0]


def read_outcome(db, sql):
    """Returns the rows or the error. A write is rolled back."""
    try:
        if sql.startswith(("SELECT", "WITH")):
            return db.rows(sql)
        with db.raw.transaction(force_rollback=True):
            return sorted(db.rows(sql), key=str)
    except psycopg.Error as error:
        return describe(error.diag)


def explain_operators(db, sql):
    return db.run(f"EXPLAIN {sql}").partition("Logical plan:")[0].strip()


class Policies(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run(SALES)

    def connect(self, user="reader", password=None, tenant=None):
        db = self.server.connect(tenant or self.tenant, user, password)
        self.addCleanup(db.close)
        return db

    def count(self, name):
        metrics = self.server.http("/metrics")[1].decode()
        return int(re.search(rf"^sightline_{name}_total (\d+)", metrics, re.MULTILINE)[1])

    def test_random_queries_equal_those_on_a_copy_of_the_visible_rows(self):
        self.db.run("OPTIMIZE TABLE sales")
        self.db.run(ROWS.format(table="sales", first=720, last=799))
        self.db.run(f"""
            CREATE TABLE regions (name, who) AS VALUES ('east', 'reader'), ('华东', 'reader');
            ALTER TABLE sales RENAME TO t; CREATE POLICY visible ON t USING (false);
            CREATE SCHEMA copy; CREATE TABLE copy.t {COLUMNS};
            INSERT INTO copy.t SELECT * FROM t WHERE region <> 'west';
            GRANT USAGE ON SCHEMA copy TO reader; GRANT ALL ON copy.t, regions TO reader""")
        protected, copy, chance = self.connect(), self.connect(), random.Random(SEED)
        protected.run("SET app.hidden = 'west'")
        copy.run("SET search_path = copy")

        outcomes = []
        for number, policy in enumerate(POLICIES):
            self.db.run(f"ALTER POLICY visible ON t USING ({policy})")
            for shape in SHAPES * 10 if SOAK else SHAPES[number :: len(POLICIES)]:
                mode = chance.choice(["off", "off", "on", "regress"] if SOAK else ["off", "off", "on"])
                where = " AND ".join(chance.sample(CONDITIONS, chance.randint(1, 2)))
                pattern = shape.replace("{where}", where).replace("{a}", chance.choice(VALUES))
                for db in (protected, copy):
                    db.run(f"SET force_parallel_mode = {mode}")
                # From the third text on, a template and its cached plan may run.
                for _ in range(3 if "{k}" in pattern else 1):
                    sql = pattern.format(k=chance.randrange(800))
                    outcomes.append(read_outcome(copy, sql))
                    self.assertEqual(read_outcome(protected, sql), outcomes[-1], f"{sql} under {policy}, {mode}")
        sql = "SELECT max(code::integer) FROM t"
        self.assertEqual(read_outcome(protected, sql), '22P02 invalid input syntax for type integer: "visible"')
        errors = [outcome for outcome in outcomes if isinstance(outcome, str)]
        self.assertLess(len(errors), len(outcomes) / 2, errors)
        self.assertEqual([error for error in errors if not error.startswith("22P02")], [])

    def test_a_join_with_an_empty_side_fails_only_on_visible_rows(self):
        self.db.run("CREATE POLICY visible ON sales USING (region <> 'west')")
        reader = self.connect()
        sql = """SELECT count(*) FROM (SELECT code::integer k FROM sales) x
            {} JOIN (SELECT code::integer k FROM sales WHERE region = 'west') y USING (k)"""
        error = '22P02 invalid input syntax for type integer: "visible"'
        for mode in ("off", "on", "regress"):
            reader.run(f"SET force_parallel_mode = {mode}")
            # An inner join may skip x, and a left join may not.
            self.assertIn(read_outcome(reader, sql.format("INNER")), ([("0",)], error), mode)
            self.assertEqual(read_outcome(reader, sql.format("LEFT")), error, mode)

    def check_joins_ignore_hidden_values(self, relation):
        """Changes the values of the hidden rows, but not their number or how many of them are distinct."""
        self.db.run("""
            CREATE TABLE divisors AS SELECT i FROM generate_series(1, 20) i;
            CREATE TABLE names AS SELECT i::text AS code FROM generate_series(1, 2000) i;
            GRANT SELECT ON divisors, names TO reader""")
        shapes = [
            "SELECT count(*) FROM (SELECT code::integer k FROM {0}) x JOIN (SELECT n k FROM {0} WHERE {1}) y USING (k)",
            "SELECT count(*) FROM divisors JOIN (SELECT n FROM {0} WHERE {1}) y ON n = 1 / (i - 3)",
            "SELECT count(*) FROM divisors JOIN (SELECT * FROM {0} WHERE {1}) y ON n = i JOIN names USING (code)",
            "WITH y AS (SELECT n FROM {0} WHERE {1}) SELECT count(*) FROM y JOIN y z USING (n) JOIN divisors ON n = i",
        ]
        conditions = ["code = 'secret'", "n = 99"]
        queries = [shape.format(relation, condition) for shape in shapes for condition in conditions]
        reader = self.connect()

        def observe(rows, code, n):
            insert = ROWS_OF_ONE_DAY.format(table="sales", first=1, last=rows)
            self.db.run("TRUNCATE sales")
            self.db.run(insert.replace("secret", code).replace("THEN 0", f"THEN {n}"))
            self.db.run("OPTIMIZE TABLE sales")
            return {sql: (explain_operators(reader, sql), read_outcome(reader, sql)) for sql in queries}

        # Only joins of 10,000 rows or more are ordered from samples.
        for rows in (800, 12000):
            before, after = observe(rows, "secret", 0), observe(rows, "zzzzzz", 99)
            with self.subTest(rows=rows):
                self.assertEqual([sql for sql in queries if before[sql] != after[sql]], [])

    def test_joins_ignore_the_values_that_a_policy_hides(self):
        self.db.run("CREATE POLICY visible ON sales USING (region <> 'west')")
        self.check_joins_ignore_hidden_values("sales")

    def test_joins_ignore_the_values_that_a_policy_with_a_subquery_hides(self):
        self.db.run(f"""
            CREATE TABLE regions (name, who) AS VALUES ('east', 'reader'), ('华东', 'reader');
            GRANT SELECT ON regions TO reader; CREATE POLICY visible ON sales USING ({POLICIES[2]})""")
        self.check_joins_ignore_hidden_values("sales")

    def test_joins_ignore_the_values_that_a_barrier_view_hides(self):
        self.db.run("""
            CREATE VIEW shown WITH (security_barrier, security_invoker = false) AS
                SELECT n, code FROM sales WHERE region <> 'west';
            GRANT SELECT ON shown TO reader""")
        self.check_joins_ignore_hidden_values("shown")

    def test_a_join_under_a_policy_builds_its_smaller_side(self):
        self.db.run(ROWS_OF_ONE_DAY.format(table="sales", first=720, last=11999))
        self.db.run("""
            CREATE POLICY visible ON sales USING (region <> 'west');
            CREATE TABLE names AS SELECT i FROM generate_series(1, 500) i; GRANT SELECT ON names TO reader""")
        reader = self.connect()
        for condition, builds_sales in [("true", False), ("n = 1", False), ("id = 1", True), ("id IN (1, 2)", True)]:
            for tables in ("sales JOIN names", "names JOIN sales"):
                plan = explain_operators(reader, f"SELECT count(*) FROM {tables} ON n + id = i WHERE {condition}")
                # The build side is printed first.
                self.assertEqual("BarrierExec" in plan.splitlines()[-1], not builds_sales, plan)

    def test_a_failing_constant_does_not_reveal_hidden_rows(self):
        self.db.run("CREATE POLICY visible ON sales USING (region <> 'west')")
        reader = self.connect()

        def probe(code, condition, *parameters):
            sql = f"SELECT count(*) FROM sales WHERE code = %s AND {condition}"
            try:
                return reader.raw.execute(sql, [code, *parameters], prepare=True).fetchall()
            except psycopg.Error as error:
                return error.sqlstate

        for condition in [
            ("n = 1 / 0",),
            ("n = 1 / %s::integer", 0),
            ("1 / (SELECT 0) = 1",),
            ("1 / (random() * 0) = 1",),
        ]:
            for _ in range(3):
                self.assertEqual(probe("secret", *condition), probe("absent", *condition), condition)

    def test_keys_of_one_role_share_plans_but_not_results(self):
        self.db.run("""
            CREATE POLICY claimed ON sales USING (region = sys.claim('region'));
            CREATE CHART by_region AS SELECT region, count(*) FROM sales GROUP BY 1;
            GRANT SELECT ON CHART by_region TO reader""")
        keys = {region: create_key(self.db, name, region) for name, region in [("a", "east"), ("b", "华东")]}
        sessions = {region: self.connect(*key) for region, key in keys.items()}
        expected = {"east": "east|360", "华东": "华东|180"}

        def draw(region):
            headers = {"Authorization": f"Bearer {keys[region][1]}"}
            return self.server.http(f"/charts/{self.tenant}/by_region.csv", headers=headers)

        for ask in [
            lambda region: sessions[region].run("SELECT region, count(*) FROM sales GROUP BY 1"),
            lambda region: "|".join(draw(region)[1].decode().split()[-1].split(",")[:2]),
        ]:
            hits = self.count("result_cache_hits")
            for _ in range(5):
                for region in keys:
                    self.assertEqual(ask(region), expected[region])
            self.assertGreaterEqual(self.count("result_cache_hits") - hits, 6)
        self.assertEqual(self.connect().run("SELECT region, count(*) FROM sales GROUP BY 1"), "")
        self.assertRegex(sessions["east"].error("INSERT INTO sales (id, region) VALUES (-1, '华东')"), "^42501 new row")

    def test_session_values_stay_apart_where_they_cannot_be_parameters(self):
        self.db.run("CREATE POLICY wrapped ON sales USING (region = (SELECT current_setting('app.region')))")
        reader = self.connect()
        for region, count in [("east", "360"), ("west", "180"), ("nowhere", "0")] * 2:
            reader.run(f"SET app.region = '{region}'")
            self.assertEqual(reader.run("SELECT count(*) FROM sales"), count)
            self.assertEqual(reader.run("WITH s AS (TABLE sales) SELECT count(*) FROM s JOIN s o USING (id)"), count)

    def test_small_queries_keep_their_fast_paths(self):
        self.db.run("CREATE POLICY configured ON sales USING (region = current_setting('app.region'))")
        reader = self.connect()
        window = """at >= timestamp '2026-06-01' + {0} * interval '1 hour'
            AND at < timestamp '2026-06-01' + ({0} + 2) * interval '1 hour'"""
        for hour in range(8):
            if hour == 4:
                before = self.count("shared_plan_queries"), self.count("direct_queries")
            region, count = [("east", "6"), ("west", "3")][hour % 2]
            reader.run(f"SET app.region = '{region}'")
            self.assertEqual(reader.run(f"SELECT count(*) FROM sales WHERE {window.format(hour + 1)}"), count)
        self.assertEqual(
            (self.count("shared_plan_queries"), self.count("direct_queries")), (before[0] + 4, before[1] + 4)
        )

    def test_a_range_of_time_reads_as_few_parts(self):
        self.db.run("CREATE POLICY visible ON sales USING (lower(region) <> 'west')")
        self.db.run("OPTIMIZE TABLE sales")
        self.db.run("ALTER TABLE sales OWNER TO reader")
        owner = self.connect()
        sql = """EXPLAIN ANALYZE SELECT sum(n) FROM sales
            WHERE at >= '2026-06-02' AND at < '2026-06-03' AND length(code) = 1"""
        unprotected = owner.run(sql)
        owner.run("ALTER TABLE sales FORCE ROW LEVEL SECURITY")
        protected = owner.run(sql)
        self.assertIn("BarrierExec", protected)
        self.assertEqual([re.findall(r"parts=\d+/\d+", plan) for plan in (unprotected, protected)], [["parts=1/5"]] * 2)

    def test_explain_shows_no_figures_below_the_barrier(self):
        self.db.run("CREATE POLICY visible ON sales USING (region <> 'west')")
        self.db.run("OPTIMIZE TABLE sales")
        reader = self.connect()
        for options in ("", "ANALYZE", "(ANALYZE, FORMAT JSON)"):
            plans = [
                reader.run(f"EXPLAIN {options} SELECT id FROM sales WHERE code = '{code}'")
                for code in ("secret", "zzzzzz")
            ]
            self.assertEqual(plans[0].replace("secret", "zzzzzz"), plans[1])
            self.assertNotIn("parts=", plans[0])
        # The name under which an UPDATE finds its table would skip the privileges.
        for options in ("", "(FORMAT JSON)"):
            self.assertNotRegex(reader.run(f"EXPLAIN {options} UPDATE sales SET n = 1"), "[0-9a-f]{16} ")

    def test_errors_show_no_rows(self):
        self.db.run("CREATE POLICY visible ON sales USING (region <> 'west'); ALTER TABLE sales ADD CHECK (n < 99)")
        reader = self.connect()
        self.assertEqual(
            reader.error("INSERT INTO sales (id, region) VALUES (4, 'east')"),
            '23505 duplicate key value violates unique constraint "sales_pkey"',
        )
        self.assertNotIn("Failing row", reader.error("UPDATE sales SET n = 99"))
        self.assertEqual(
            reader.error("""INSERT INTO sales (id, region) VALUES (4, 'east')
                            ON CONFLICT (id) DO UPDATE SET n = 1 WHERE sales.code::integer > 0"""),
            '42501 new row violates row-level security policy (USING expression) for table "sales"',
        )

    def test_copy_and_uploads_check_each_row(self):
        self.db.run("CREATE TABLE regions AS SELECT 'east' AS name; GRANT SELECT ON regions TO reader")
        self.db.run("CREATE POLICY visible ON sales USING (false)")
        reader = self.connect()

        def copy(text):
            try:
                with reader.raw.cursor().copy("COPY sales (id, region) FROM STDIN (FORMAT csv)") as data:
                    data.write(text)
            except psycopg.Error as error:
                return error.sqlstate

        def upload(text):
            path, headers = f"/api/v1/tables/{self.tenant}/sales", {"Content-Type": "text/csv"}
            return self.server.http(path, "PUT", f"id,region\n{text}".encode(), "reader:", headers)[0]

        for policy in ("region = 'east'", "region IN (SELECT name FROM regions)"):
            self.db.run(f"ALTER POLICY visible ON sales USING ({policy}); DELETE FROM sales WHERE id < 0")
            self.assertEqual(copy("-1,east\n-2,west\n"), "42501")
            self.assertEqual(upload("-3,east\n-4,west\n"), 403)
            self.assertIsNone(copy("-5,east\n"))
            self.assertEqual(upload("-6,east\n"), 200)
            self.assertEqual(self.db.run("SELECT id FROM sales WHERE id < 0 ORDER BY 1"), "-6\n-5")

    def test_a_write_is_not_committed_under_an_older_policy(self):
        self.db.run("CREATE POLICY visible ON sales USING (true)")
        reader = self.connect()
        insert = "INSERT INTO sales (id, region) VALUES (-1, 'west')"
        alter = "ALTER POLICY visible ON sales USING (region = 'east')"
        reader.run(f"BEGIN; {insert}")
        self.assertRegex(self.db.error(f"SET LOCAL lock_timeout = 20; {alter}"), "^55P03")
        reader.run("ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM sales")
        self.db.run(alter)
        self.assertRegex(reader.error(f"{insert}; COMMIT"), "^40001")
        self.assertEqual(self.db.run("SELECT count(*) FROM sales WHERE id < 0"), "0")

    def test_old_rows_are_read_under_the_current_policy(self):
        then = self.db.run("SELECT clock_timestamp()")
        self.db.run("UPDATE sales SET region = 'east'")
        self.db.run("CREATE POLICY visible ON sales USING (region = 'east')")
        sql = "SELECT count(*) FROM sales FOR SYSTEM_TIME AS OF %s::timestamptz WHERE code <> 'x'"
        self.assertEqual(self.connect().raw.execute(sql, [then]).fetchone(), (360,))

    def test_a_tenant_owner_grants_bypassrls(self):
        self.db.run("CREATE ROLE boss LOGIN; CREATE ROLE clerk LOGIN CREATEROLE")
        self.db.run(f'ALTER DATABASE "{self.tenant}" OWNER TO boss')
        self.db.run("CREATE ROLE operator LOGIN CREATEDB BYPASSRLS")
        self.db.run("GRANT SELECT ON sales TO operator")
        reader, clerk, boss = self.connect(), self.connect("clerk"), self.connect("boss")
        self.assertRegex(clerk.error("ALTER ROLE reader BYPASSRLS"), "^42501")
        self.assertRegex(clerk.error("CREATE ROLE other BYPASSRLS"), "^42501")
        self.assertRegex(boss.error("ALTER ROLE operator NOBYPASSRLS"), "^42501")
        self.assertEqual(reader.run("SELECT count(*) FROM sales"), "0")
        boss.run("ALTER ROLE reader BYPASSRLS")
        for db in (reader, boss, self.connect("operator")):
            self.assertEqual(db.run("SELECT count(*) FROM sales"), "720")

    def test_policies_survive_a_restart(self):
        self.db.run("CREATE POLICY visible ON sales USING (region = 'east'); CREATE ROLE auditor LOGIN BYPASSRLS")
        self.db.run("GRANT SELECT ON sales TO auditor")
        self.server.restart()
        counts = [self.connect(role).run("SELECT count(*) FROM sales") for role in ("reader", "auditor")]
        self.assertEqual(counts, ["360", "720"])

    @unittest.skipUnless(SOAK, "runs in the soak")
    def test_psql_shows_policies_and_a_dump_restores_them(self):
        self.db.run("""
            CREATE TYPE side AS ENUM ('east', 'west', '华东');
            CREATE TABLE regions AS SELECT 'east'::side AS name; GRANT SELECT ON regions TO reader;
            CREATE POLICY listed ON sales TO reader USING (region::side IN (SELECT name FROM regions))
                WITH CHECK (region = sys.claim('region'));
            CREATE POLICY "只读" ON sales AS RESTRICTIVE FOR SELECT USING (id < 100 AND code <> 'it''s');
            ALTER TABLE sales FORCE ROW LEVEL SECURITY;
            CREATE VIEW invoked WITH (security_invoker, security_barrier) AS SELECT id FROM sales;
            GRANT SELECT ON invoked TO reader; CREATE ROLE auditor BYPASSRLS;
            CREATE TABLE numbers AS SELECT generate_series(1, 3) AS id; ALTER TABLE numbers ADD PRIMARY KEY (id);
            CREATE MATERIALIZED VIEW copied AS TABLE numbers; CREATE SEGMENT chosen ON numbers WHERE id > 0""")
        for derived in ("copied", "chosen"):
            self.db.run(f"""GRANT SELECT ON {derived} TO reader; CREATE POLICY first ON {derived} USING (id = 1);
                            ALTER TABLE {derived} ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY""")
        described = run_program(self.server, "psql", "-Xc", r"\d sales", self.tenant).stdout
        self.assertIn("Policies (forced row security enabled):", described)
        self.assertIn('POLICY "只读" AS RESTRICTIVE FOR SELECT', described)
        self.connect("sightline").run("CREATE DATABASE restored")
        restore_script(self.server, "restored", run_program(self.server, "pg_dump", self.tenant).stdout)
        state = """SELECT policyname, permissive, roles, cmd, with_check, relrowsecurity, relforcerowsecurity,
            (SELECT rolbypassrls FROM pg_roles WHERE rolname = 'auditor'),
            (SELECT reloptions FROM pg_class WHERE relname = 'invoked')
            FROM pg_policies JOIN pg_class ON relname = tablename ORDER BY 1, tablename"""
        states = [self.connect("sightline", tenant=tenant).rows(state) for tenant in (self.tenant, "restored")]
        self.assertEqual(states[0], states[1])
        self.assertEqual(states[0][0][-2], "t")
        for tenant in (self.tenant, "restored"):
            counts = "SELECT (SELECT count(*) FROM invoked), (SELECT count(*) FROM chosen), count(*) FROM copied"
            self.assertEqual(self.connect(tenant=tenant).run(counts), "50|1|1")
        # A dump by a role that policies bind fails, instead of omitting rows.
        partial = run_program(self.server, "pg_dump", "-t", "sales", self.tenant, check=False, PGUSER="reader")
        self.assertIn("would be affected by row-level security", partial.stderr)


class PoliciesOnCluster(ClusterTest):
    def test_workers_relays_and_replicas_apply_the_same_policy(self):
        cluster = self.enterContext(Cluster(size=2, result_cache_size=0))
        cluster.run_once(SALES)
        cluster.run_once("OPTIMIZE TABLE sales")
        cluster.run_once("""CREATE POLICY visible ON sales USING (
            region IN (sys.claim('region'), current_setting('app.region', true)) AND session_user = 'reader')""")
        home = cluster.home()
        worker = cluster.other(home)
        admin = self.enterContext(home.wire())
        key = create_key(admin, "east", "east")
        admin.run("SET distributed_queries = force")
        wait_until(lambda: "returned" in admin.run("EXPLAIN ANALYZE SELECT sum(id) FROM sales"), "the worker")

        def count_shares():
            return tuple(home.metric(f"sightline_fragments_{name}_total") for name in ("sent", "retried"))

        sql = (
            "SELECT region, count(*), sum(100 / n) > 0 FROM sales WHERE 100 / n > 0 OR n IS NULL GROUP BY 1 ORDER BY 1"
        )
        for node in (home, worker):
            db = node.connect("sightline", *key)
            self.addCleanup(db.close)
            db.run("SET distributed_queries = force")
            for region, expected in [("nowhere", "east|360|t"), ("华东", "east|360|t\n华东|180|t")]:
                db.run(f"SET app.region = '{region}'")
                sent, retried = count_shares()
                self.assertEqual(db.run(sql), expected)
                self.assertEqual(count_shares(), (sent + 1, retried))
            self.assertNotRegex(db.run(f"EXPLAIN ANALYZE {sql}"), r"parts|node \d")
        replica = self.enterContext(worker.wire(user="reader", replica_lag=0))
        replica.run("SET app.region = '华东'")
        self.assertEqual(replica.run(sql), "华东|180|t")
        admin.run("ALTER POLICY visible ON sales USING (false)")
        self.assertEqual(replica.run(sql), "")
