"""Masks where a script cannot see them: caches, ETags, error details, restarts, dumps and a cluster's workers."""

import os
import subprocess
import unittest
import urllib.error
import urllib.request

from cluster import Cluster, ClusterTest, wait_until
from harness import SOAK, ServerTest

slow = unittest.skipUnless(SOAK, "runs in the soak")

PROGRAMS = "/usr/lib/postgresql/15/bin"
SETUP = """
CREATE ROLE reader LOGIN;
CREATE TABLE people (id int PRIMARY KEY, region text, email text, n int CHECK (n < 10), UNIQUE (email, n));
INSERT INTO people
  VALUES (1, 'east', 'ann@east.org', 1), (2, 'west', 'bob@west.org', 2), (3, 'west', 'bob@west.org', 3);
GRANT ALL ON people TO reader
"""
HASHED = """
CREATE MASKING POLICY hashed (v text) RETURNS text AS mask_hash(v);
ALTER TABLE people ALTER email SET MASKING POLICY hashed
"""
CLASSIFIED = "ALTER TABLE people ALTER email SET (pii = 'email', class = 'confidential')"


class MaskTest(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run(SETUP)
        self.reader = self.connect("reader")

    def connect(self, user, password=None, tenant=None):
        db = self.server.connect(tenant or self.tenant, user, password)
        self.addCleanup(db.close)
        return db

    def get(self, path, **headers):
        """The status, the ETag and the body."""
        request = urllib.request.Request(f"http://{self.server.host}:{self.server.http_port}{path}", headers=headers)
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.headers["ETag"], response.read().decode()

    def run_program(self, program, *arguments, user="sightline", script=None):
        address = ["-h", self.server.host, "-p", str(self.server.port), "-U", user]
        command, environment = [f"{PROGRAMS}/{program}", *address, *arguments], {"PATH": os.defpath}
        return subprocess.run(command, input=script, capture_output=True, text=True, env=environment, check=False)

    def count_cache_hits(self):
        lines = self.server.http("/metrics")[1].decode().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("sightline_result_cache_hits_total"))

    def test_results_are_cached_until_a_mask_changes(self):
        self.db.run("""
            CREATE MASKING POLICY stars (v text) RETURNS text
              AS CASE WHEN pg_has_role('sightline', 'usage') THEN v ELSE '*' END;
            ALTER TABLE people ALTER email SET MASKING POLICY stars""")
        query, before = "SELECT email, count(*) FROM people GROUP BY 1 ORDER BY 1", self.count_cache_hits()
        self.assertEqual({self.reader.run(query) for _ in range(5)}, {"*|3"})
        self.assertGreater(self.count_cache_hits(), before)
        self.db.run("ALTER MASKING POLICY stars SET BODY AS right(v, 8)")
        self.assertEqual(self.reader.run(query), "east.org|1\nwest.org|2")

    def test_signed_addresses_and_etags_follow_claims(self):
        self.db.run("CREATE CHART mails AS SELECT email, n FROM people; GRANT SELECT ON CHART mails TO reader")
        addresses = {}
        for region in ("east", "west"):
            [key] = self.db.rows(
                f"""CREATE API KEY {region} FOR ROLE reader WITH (claims = '{{"region": "{region}"}}')"""
            )
            addresses[region] = self.connect(*key).run("SELECT chart_url('mails.csv')")
        protections = [
            """CREATE MASKING POLICY local (v text, region text) RETURNS text
                 AS CASE WHEN region = sys.claim('region') THEN v ELSE '*' END;
               ALTER TABLE people ALTER email SET MASKING POLICY local USING (email, region)""",
            """ALTER TABLE people ALTER email DROP MASKING POLICY;
               ALTER TABLE people ENABLE ROW LEVEL SECURITY;
               CREATE POLICY local ON people USING (region = sys.claim('region'))""",
        ]
        _, etag, body = self.get(addresses["west"])
        self.assertIn("@east", body)
        for protection in protections:
            self.db.run(protection)
            for own, other in [("west", "east"), ("east", "west")] * 2:
                # The ETag is that of the other claim, or of the state before the change.
                status, etag, body = self.get(addresses[own], **{"If-None-Match": etag})
                self.assertEqual((status, f"@{own}" in body, f"@{other}" in body), (200, True, False), body)
                self.assertEqual(self.get(addresses[own], **{"If-None-Match": etag})[0], 304)

    def test_errors_and_plans_show_no_stored_value(self):
        self.db.run(CLASSIFIED)
        duplicate = self.reader.error("UPDATE people SET n = 2 WHERE id = 3")
        self.assertEqual(duplicate, '23505 duplicate key value violates unique constraint "people_email_n_key"')
        self.assertIn("(id, region, n) = (1, east, 10).", self.reader.error("UPDATE people SET n = 10 WHERE id = 1"))
        # The hidden column that preserves the stored values has a signed name.
        for text in (
            self.reader.error("UPDATE people SET n = stored"),
            self.reader.error("UPDATE people p SET n = p.nothing"),
            self.reader.run("EXPLAIN VERBOSE UPDATE people SET n = 4"),
        ):
            self.assertNotRegex(text, "[0-9a-f]{16} stored")

    def test_a_write_is_not_committed_under_an_older_mask(self):
        self.reader.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM people")
        self.db.run(CLASSIFIED)
        self.assertRegex(self.reader.error("UPDATE people SET region = email; COMMIT"), "^40001")

    def test_a_policy_is_not_dropped_while_a_column_gets_it(self):
        self.db.run("CREATE MASKING POLICY stars (v text) RETURNS text AS '*'")
        dropper = self.connect("sightline")
        dropper.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM people")
        self.db.run("ALTER TABLE people ALTER email SET MASKING POLICY stars")
        self.assertRegex(dropper.error("DROP MASKING POLICY stars; COMMIT"), "^40001")
        self.assertEqual(self.reader.run("SELECT DISTINCT email FROM people"), "*")

    def test_a_policy_that_names_a_missing_role_warns_and_fails_closed(self):
        self.db.run(
            "CREATE MASKING POLICY p (v text) RETURNS text AS CASE WHEN pg_has_role('later', 'usage') THEN v END"
        )
        self.assertIn('role "later" does not exist', self.db.notices[0])
        self.db.run("ALTER TABLE people ALTER email SET MASKING POLICY p")
        self.assertRegex(self.reader.error("SELECT email FROM people"), "^42704")
        self.assertEqual(self.reader.run("SELECT sum(n) FROM people"), "6")

    def test_hashes_survive_a_restart_and_differ_between_tenants(self):
        self.db.run(HASHED)
        query = "SELECT email FROM people WHERE id = 1"
        hashed = self.reader.run(query)
        self.server.restart()
        self.assertEqual(self.connect("reader").run(query), hashed)
        self.connect("sightline").run("CREATE TENANT other")
        other = self.connect("sightline", tenant="other")
        other.run(f"{SETUP}; {HASHED}")
        self.assertNotEqual(other.run(query), hashed)

    @slow
    def test_a_dump_has_stored_values_and_all_protections(self):
        self.db.run(f"""
            {HASHED};
            ALTER MASKING POLICY hashed OWNER TO reader;
            CREATE TYPE mood AS ENUM ('ok', 'sad');
            CREATE MASKING POLICY "it's fine" (v mood, n int) RETURNS mood
              AS CASE WHEN n > 1 THEN 'ok'::mood ELSE v END;
            CREATE MASKING POLICY unused (v date) RETURNS date AS NULL;
            ALTER TABLE people ADD feeling mood DEFAULT 'sad';
            ALTER TABLE people ALTER feeling SET MASKING POLICY "it's fine" USING (feeling, n),
              ALTER region SET (pii = 'address', class = 'secret', display_name = '地区''s'),
              ALTER region SET (filterable = false, indexed = true);
            CREATE SEGMENT audience ON people WITH (policies = 'owner') AS SELECT id, region FROM people;
            ALTER TABLE audience ALTER region SET (class = 'confidential')""")
        dump = self.run_program("pg_dump", self.tenant)
        self.assertEqual(dump.returncode, 0, dump.stderr)
        self.db.run("CREATE TENANT restored")
        restore = self.run_program("psql", "-XqvON_ERROR_STOP=1", "restored", script=dump.stdout)
        self.assertEqual((restore.returncode, "WARNING" in restore.stderr), (0, False), restore.stderr)
        copy = self.connect("sightline", tenant="restored")
        for query in (
            "SELECT name, signature, expression, owner FROM sys.masking_policies ORDER BY 1",
            "SELECT policy, table_name, using_columns FROM sys.masking_policy_columns ORDER BY 1",
            """SELECT table_name, column_name, class, pii, filterable, indexed, display_name
               FROM sys.column_attributes ORDER BY 1, 2""",
            "SELECT feeling FROM people ORDER BY id",
            "SET row_security = off; SELECT * FROM people ORDER BY id",
        ):
            self.assertEqual(copy.rows(query), self.db.rows(query), query)
        self.assertEqual(copy.run("SELECT email FROM people WHERE id = 1"), "ann@east.org")
        refused = self.run_program("pg_dump", "--data-only", "--table=people", self.tenant, user="reader")
        self.assertIn("query would be affected by the mask", refused.stderr)


@slow
class WorkerTest(ClusterTest):
    def test_workers_apply_the_masks(self):
        self.cluster = self.enterContext(Cluster(size=2, result_cache_size=0))
        self.cluster.run_once(
            f"{SETUP}; {HASHED}; ALTER TABLE people ALTER region SET (pii = 'name', class = 'secret')"
        )
        self.cluster.run_once("OPTIMIZE TABLE people")
        db = self.enterContext(self.cluster.home().wire(user="reader"))
        query = "SELECT region, email, count(*) FROM people GROUP BY 1, 2 ORDER BY 1"
        expected = db.rows(query)
        self.assertEqual([row[0] for row in expected], ["e***", "w***"])
        db.run("SET distributed_queries = force")
        wait_until(lambda: "returned" in db.run(f"EXPLAIN ANALYZE {query}"), "a worker")
        self.assertEqual(db.rows(query), expected)
