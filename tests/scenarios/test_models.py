"""Models against scikit-learn and onnxruntime, and through triggers, cancellation, restarts, dumps and backups.

The expected numbers are recorded by tests/oracle/record_models.py.
"""

import base64
import json
import random
import subprocess
import zlib
from pathlib import Path

from harness import ServerTest, wait_for

ORACLE = json.loads(Path(__file__).with_name("models_oracle.json").read_text())
PROGRAMS = Path("/usr/lib/postgresql/15/bin")
TRAINING = f"FROM samples WHERE id < {ORACLE['training_rows']}"
TESTING = f"(SELECT * FROM samples WHERE id >= {ORACLE['training_rows']})"

SHOP = """
CREATE SCHEMA shop;
SET search_path = shop;
CREATE TABLE history AS SELECT n AS idle_days, n > 50 AS churned FROM generate_series(1, 100) n;
CREATE TABLE customers (id int PRIMARY KEY, idle_days int);
INSERT INTO customers VALUES (1, 5), (2, 40), (3, 95);
CREATE MODEL churn TYPE logistic_reg REFRESH ON CHANGE WITH (label = 'churned', holdout = 0) AS TABLE history;
CREATE MODEL picks TYPE matrix_factorization WITH (num_factors = 2)
  AS SELECT idle_days % 7 AS user_id, idle_days % 31 AS item FROM history;
CREATE SEGMENT at_risk ON customers REFRESH AFTER churn WHERE predict_proba('churn', idle_days) > 0.7;
CREATE VIEW scored AS SELECT id, probability FROM ml.predict(MODEL churn, (TABLE customers));
CREATE MATERIALIZED VIEW verdicts AS SELECT id, predict('churn', idle_days) FROM customers;
RESET search_path;
"""
SHOP_STATE = [
    "SELECT * FROM shop.scored ORDER BY id",
    "SELECT * FROM shop.verdicts ORDER BY id",
    "SELECT id FROM shop.at_risk ORDER BY id",
    "SELECT * FROM ml.evaluate(MODEL shop.churn)",
    "SELECT * FROM ml.recommend(MODEL shop.picks, (VALUES (1)))",
    "SELECT name, version, trained_at, features, size_bytes FROM sys.models ORDER BY name",
]


def unpack(packed):
    return zlib.decompress(base64.b64decode(packed))


def import_onnx(name, file):
    return f"CREATE OR REPLACE MODEL {name} TYPE onnx WITH (features = 'a, b, c') AS SELECT '\\x{file.hex()}'::bytea"


class ModelTest(ServerTest):
    def load_samples(self):
        values = ", ".join(repr((number, *row)) for number, row in enumerate(ORACLE["rows"]))
        self.db.run(
            "CREATE TABLE samples (id int, a float8, b float8, c numeric, city text, "
            "amount float8, bought int, tier int);"
            f"INSERT INTO samples VALUES {values}"
        )

    def assert_close(self, actual, expected, tolerance):
        if isinstance(expected, dict):
            self.assertEqual(actual.keys(), expected.keys())
            self.assert_close([actual[key] for key in expected], list(expected.values()), tolerance)
        elif isinstance(expected, list):
            for pair in zip(actual, expected, strict=True):
                self.assert_close(*pair, tolerance)
        elif isinstance(expected, str):
            self.assertEqual(actual, expected)
        else:
            self.assertAlmostEqual(float(actual), expected, delta=tolerance * max(1, abs(expected)))

    def read_shop(self, db):
        return [db.rows(query) for query in SHOP_STATE]

    def connect_new(self, suffix):
        self.db.run(f'CREATE DATABASE "{self.tenant}{suffix}"')
        db = self.server.connect(self.tenant + suffix)
        self.addCleanup(db.close)
        return db

    def run_program(self, program, *arguments, script=None):
        command = [
            PROGRAMS / program,
            "-h",
            self.server.host,
            "-p",
            str(self.server.port),
            "-U",
            "sightline",
            *arguments,
        ]
        done = subprocess.run(command, input=script, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done

    def restore_dump(self, suffix, *options):
        dump = self.run_program("pg_dump", *options, self.tenant).stdout
        return self.run_program("psql", "-Xq", "-v", "ON_ERROR_STOP=1", self.tenant + suffix, script=dump).stderr

    def test_regressions_match_scikit_learn(self):
        self.load_samples()
        for name, model_type, label, options, tolerance in [
            ("ols", "linear_reg", "amount", "", 1e-6),
            ("ridge", "linear_reg", "amount", ", l2_reg = 25", 1e-6),
            ("bought", "logistic_reg", "bought", "", 1e-4),
            ("tier", "logistic_reg", "tier", "", 1e-4),
        ]:
            with self.subTest(name):
                self.db.run(
                    f"CREATE MODEL {name} TYPE {model_type} WITH (label = {label}, holdout = 0{options}) "
                    f"AS SELECT a, b, c, city, {label} {TRAINING}"
                )
                results = dict(self.db.rows(f"SELECT metric, value FROM ml.evaluate(MODEL {name}, {TESTING})"))
                results["weights"] = self.db.run(f"SELECT standardized_weight FROM ml.weights(MODEL {name})").split()
                self.assert_close(results, ORACLE["training"][name], tolerance)

    def test_kmeans_matches_scikit_learn(self):
        self.load_samples()
        self.db.run(
            f"CREATE MODEL m TYPE kmeans WITH (num_clusters = 3, holdout = 0) AS SELECT a, b, c, city {TRAINING}"
        )
        inertia = float(self.db.run("SELECT value FROM ml.evaluate(MODEL m) WHERE metric = 'inertia'"))
        self.assert_close(inertia, ORACLE["training"]["inertia"], 0.01)
        distances = f"SELECT sum(distance ^ 2) FROM ml.predict(MODEL m, (SELECT * {TRAINING}))"
        self.assert_close(self.db.run(distances), inertia, 1e-9)

    def test_onnx_matches_onnxruntime(self):
        self.load_samples()
        for name, recorded in ORACLE.items():
            if not name.startswith("onnx "):
                continue
            with self.subTest(name):
                self.db.run(import_onnx("m", unpack(recorded["file"])))
                query = f"SELECT id, a, b, c FROM samples WHERE id < {len(recorded['outputs'])}"
                rows = self.db.rows(f"SELECT row_to_json(p.*) FROM ml.predict(MODEL m, ({query})) p ORDER BY id")
                inputs = {"id", "a", "b", "c", "probability"}
                outputs = [[value for key, value in json.loads(row).items() if key not in inputs] for (row,) in rows]
                self.assert_close(outputs, recorded["outputs"], 1e-5)

    def test_onnx_needs_every_feature_unless_it_imputes(self):
        for name in ["imputed", "forest"]:
            self.db.run(import_onnx(name, unpack(ORACLE[f"onnx {name}"]["file"])))
        self.assert_close(self.db.run("SELECT predict('imputed', 1, NULL, 3)"), ORACLE["imputed_row"], 1e-5)
        query = "SELECT predict('forest', 1, NULL, 3), predict_proba('forest', 1, 'NaN', 3)"
        self.assertEqual(self.db.rows(query), [(None, None)])

    def test_onnx_takes_categories_and_nulls_as_the_exporting_library_does(self):
        self.db.run("CREATE TABLE probes (id int, a float8, b float8, city text, shop int, side text)")
        for n, row in enumerate(ORACLE["pipelines"]["rows"]):
            self.db.raw.execute("INSERT INTO probes VALUES (%s, %s, %s, %s, %s, %s)", [n, *row])
        for name, recorded in ORACLE["pipelines"]["models"].items():
            with self.subTest(name):
                options = f"WITH (features = '{recorded['features']}')" if "features" in recorded else ""
                file = unpack(recorded["file"]).hex()
                self.db.run(f"CREATE MODEL {name}_model TYPE onnx {options} AS SELECT '\\x{file}'::bytea")
                rows = self.db.rows(
                    f"SELECT prediction FROM ml.predict(MODEL {name}_model, (TABLE probes)) ORDER BY id"
                )
                expected = recorded["predictions"]
                self.assertEqual([value is None for (value,) in rows], [value is None for value in expected])
                found = [float(value) for (value,) in rows if value is not None]
                self.assert_close(found, [value for value in expected if value is not None], 1e-4)

    def test_broken_onnx_files_are_refused(self):
        for name, error in {
            "unknown_operator": "0A000 ONNX operator ai.onnx.ml.SVMRegressor is not supported",
            "external_data": "0A000 ONNX models with external data files are not supported",
            "huge_tensor": "54000 a tensor of the ONNX model has more than",
            "sum_of_rows": "0A000 each output of an ONNX model must have one row",
        }.items():
            self.assertIn(error, self.db.error(import_onnx("m", unpack(ORACLE["refused"][name]))))
        file = unpack(ORACLE["onnx mlp"]["file"])
        # The last claims a string of 2^56 bytes.
        for broken in [b"", b"not a model", file[: len(file) // 2], b"\x12" + b"\x80" * 8 + b"\x01"]:
            self.assertIn("22P03 invalid ONNX model", self.db.error(import_onnx("m", broken)))
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.models"), "0")

    def test_damaged_onnx_files_never_fail_internally(self):
        rng = random.Random(0)
        for name in ["forest", "logistic_names", "kmeans"] * 10:
            file = bytearray(unpack(ORACLE[f"onnx {name}"]["file"]))
            file[rng.randrange(len(file))] ^= 1 << rng.randrange(8)
            # The division fails if the damaged model still works.
            error = self.db.error(f"{import_onnx('m', file)}; SELECT predict('m', 1, 2, 3); SELECT 1 / 0")
            self.assertIn(error[:5], ["22012", "22P03", "22023", "0A000", "54000"], error)

    def test_row_order_does_not_change_a_model(self):
        self.load_samples()
        results = []
        for order in ["id", "id DESC"]:
            self.db.run(
                "CREATE OR REPLACE MODEL m TYPE boosted_tree_regressor WITH (label = amount, max_iterations = 5) "
                f"AS SELECT a, city, amount FROM samples ORDER BY {order} LIMIT 1000"
            )
            results.append(self.db.rows("SELECT * FROM ml.evaluate(MODEL m)"))
        self.assertEqual(*results)

    def test_a_trigger_retrains_and_a_segment_follows(self):
        self.db.run(SHOP)
        members = "SELECT string_agg(id::text, ',' ORDER BY id) FROM shop.at_risk"
        self.assertEqual(self.db.run(members), "3")
        self.db.run("UPDATE shop.history SET churned = idle_days > 20")
        wait_for(lambda: self.db.run(members) == "2,3")
        self.db.run("UPDATE shop.history SET churned = true")
        status = "SELECT version, health, last_error FROM sys.models WHERE name = 'churn'"
        wait_for(lambda: self.db.run(status) == '2|failing|label "churned" has only one class')
        self.assertEqual(self.db.run("SELECT predict('shop.churn', 1), predict('shop.churn', 40)"), "f|t")

    def test_a_model_follows_a_materialized_view(self):
        self.db.run(
            "CREATE TABLE t AS SELECT n AS x, 2 * n AS label FROM generate_series(1, 10) n;"
            "CREATE MATERIALIZED VIEW features AS TABLE t;"
            "CREATE MODEL m TYPE linear_reg REFRESH AFTER features AS TABLE features"
        )
        self.db.run("UPDATE t SET label = 3 * x")
        self.db.run("REFRESH MATERIALIZED VIEW features")
        wait_for(lambda: self.db.run("SELECT round(predict('m', 100))") == "300")

    def test_training_is_cancelled_and_counts_its_memory(self):
        rows = "SELECT n % 97 AS a, (n % 89)::text AS b, n % 7 AS label FROM generate_series(1, {}) n"
        endless = "CREATE MODEL m TYPE boosted_tree_classifier WITH (max_iterations = 10000) AS " + rows
        self.db.run("SET statement_timeout = '500ms'")
        self.assertIn("57014", self.db.error(endless.format(2000)))
        self.db.run("RESET statement_timeout; SET statement_memory_limit = '4MB'")
        self.assertIn("53200", self.db.error(endless.format(1_000_000)))
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.models"), "0")

    def test_a_dump_carries_the_parameters(self):
        self.db.run(SHOP)
        # Without these rows the model cannot be trained again.
        self.db.run("PAUSE MODEL shop.churn; DELETE FROM shop.history")
        copy = self.connect_new("_copy")
        self.assertEqual(self.restore_dump("_copy"), "")
        self.assertEqual(self.read_shop(copy), self.read_shop(self.db))
        self.assertEqual(copy.run("SELECT count(*) FROM pg_tables WHERE tablename LIKE '%parameters%'"), "0")
        self.assertEqual(self.restore_dump("_copy", "--clean", "--if-exists"), "")
        self.assertEqual(self.read_shop(copy), self.read_shop(self.db))

    def test_schema_and_data_are_dumped_apart(self):
        self.db.run("CREATE MODEL m TYPE linear_reg AS SELECT n AS x, 2 * n AS label FROM generate_series(1, 10) n")
        copy = self.connect_new("_copy")
        self.assertIn('model "m" is restored without its parameters', self.restore_dump("_copy", "--schema-only"))
        self.assertEqual(copy.run("SELECT health FROM sys.models"), "untrained")
        self.assertIn('55000 model "m" has no parameters', copy.error("SELECT predict('m', 1)"))
        self.restore_dump("_copy", "--data-only")
        copy.run("CALL sys.finish_restore()")
        self.assertEqual(copy.run("SELECT round(predict('m', 21))"), "42")

    def test_a_backup_and_a_restart_keep_models(self):
        self.db.run(SHOP)
        self.db.run("PAUSE MODEL ALL")
        before = self.read_shop(self.db)
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'models'")
        self.server.restart()
        self.db = self.server.connect(self.tenant)
        self.addCleanup(self.db.close)
        self.assertEqual(self.read_shop(self.db), before)
        self.db.run(f"RESTORE TENANT {self.tenant} FROM 'models' INTO restored")
        restored = self.server.connect("restored")
        self.addCleanup(restored.close)
        self.assertEqual(self.read_shop(restored), before)
