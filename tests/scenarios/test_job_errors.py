"""The error of a job may quote a row. Roles that a policy or mask binds must not read it."""

from harness import ServerTest, wait_for

MESSAGES = [
    "SELECT last_error FROM sys.schedules",
    "SELECT paused_reason FROM sys.objects",
    "SELECT return_message FROM sys.job_runs WHERE name = 'convert'",
    "SELECT return_message FROM sys.job_runs WHERE name = 'is_number'",
    "SELECT return_message FROM cron.job_run_details",
    "SELECT reason FROM sys.pipelines",
    "SELECT error FROM sys.load_history",
]


class JobErrors(ServerTest):
    def list_quoting(self, role):
        self.db.run(f"SET ROLE {role}")
        quoting = [query for query in MESSAGES if "classified" in self.db.run(query)]
        self.db.run("RESET ROLE")
        return quoting

    def test_policies_and_masks_hide_errors(self):
        self.db.run("""
            CREATE TABLE notes (body text); CREATE TABLE numbers (n int); INSERT INTO notes VALUES ('classified');
            CREATE VIEW "My notes" AS SELECT * FROM notes;
            CREATE SCHEDULE convert MANUAL DO 'SELECT body::int FROM "My notes"';
            CREATE SCHEDULE unrelated MANUAL DO 'SELECT 1 / count(*) FROM numbers';
            CREATE PIPELINE load MANUAL INTO numbers AS SELECT body::int AS n FROM notes;
            CREATE EXPECTATION is_number ON notes MANUAL AS SELECT body::int > 0 FROM notes;
            CREATE ROLE operator""")
        for job in "SCHEDULE convert", "SCHEDULE unrelated", "PIPELINE load", "EXPECTATION is_number":
            self.db.run(f"GRANT EXECUTE ON {job} TO operator")
            self.db.run(f"EXECUTE {job}")
        wait_for(lambda: self.list_quoting("operator") == MESSAGES)
        self.db.run("SELECT wait_run(run_id) FROM sys.job_runs")

        for protect, unprotect in [
            ("ENABLE ROW LEVEL SECURITY", "DISABLE ROW LEVEL SECURITY"),
            ("ALTER body SET (class = 'secret')", "ALTER body SET (class = 'internal')"),
        ]:
            self.db.run(f"ALTER TABLE notes {protect}")
            self.assertEqual(self.list_quoting("operator"), [], protect)
            self.assertEqual(self.list_quoting("NONE"), MESSAGES, protect)
            self.assertEqual(
                self.db.rows("SET ROLE operator; SELECT last_status, last_error FROM sys.schedules ORDER BY name"),
                [("failed", None), ("failed", "division by zero")],
            )
            self.db.run(f"RESET ROLE; ALTER TABLE notes {unprotect}")
            self.assertEqual(self.list_quoting("operator"), MESSAGES, unprotect)
