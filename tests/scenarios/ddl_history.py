"""Random DDL from several clients at once, and the checks of the catalog that it leaves."""

import random
from concurrent.futures import ThreadPoolExecutor

from cluster import ServerError

STATEMENTS = [
    "CREATE SCHEMA IF NOT EXISTS side",
    "CREATE TABLE IF NOT EXISTS {a} (id serial PRIMARY KEY, n int)",
    "CREATE TABLE {a} (id int PRIMARY KEY, n int REFERENCES {b})",
    "CREATE TABLE {a} (id int PRIMARY KEY, n amount DEFAULT one())",
    "CREATE TABLE {a} AS SELECT id, n FROM {b}",
    "CREATE OR REPLACE VIEW {a} AS SELECT id, n FROM {b}",
    "CREATE VIEW {a} AS SELECT id, x.n + one() AS n FROM {b} x JOIN {c} y USING (id)",
    "CREATE INDEX {name} ON {a} (n)",
    "CREATE DOMAIN amount AS int",
    "CREATE OR REPLACE FUNCTION one() RETURNS int RETURN 1",
    "CREATE ROLE reader",
    "GRANT SELECT ON {a} TO reader",
    "ALTER TABLE {a} RENAME TO {name}",
    "ALTER TABLE {a} SET SCHEMA side",
    "ALTER TABLE {a} ADD COLUMN IF NOT EXISTS n int",
    "ALTER TABLE {a} DROP COLUMN n",
    "COMMENT ON TABLE {a} IS '{name}'",
    "INSERT INTO {a} (id) VALUES ({number})",
    "DROP TABLE {a} CASCADE",
    "DROP VIEW {a}",
    "DROP DOMAIN amount",
    "DROP FUNCTION one",
    "DROP ROLE reader",
    "DROP SCHEMA side CASCADE",
]
# What PostgreSQL would refuse too. 40001 is not among them.
EXPECTED_STATES = ("42", "2BP01", "3F000", "0A000", "40P01")
RELATIONS = "(SELECT * FROM pg_class WHERE oid >= 1048576) c"
ANOMALIES = {
    "one name twice": f"SELECT relname FROM {RELATIONS} GROUP BY relnamespace, relname HAVING count(*) > 1",
    "one OID twice": f"SELECT oid FROM {RELATIONS} GROUP BY oid HAVING count(*) > 1",
    "no schema": f"SELECT relname FROM {RELATIONS} WHERE relnamespace NOT IN (SELECT oid FROM pg_namespace)",
    "no referenced table": """SELECT conname FROM pg_constraint
        WHERE contype = 'f' AND confrelid NOT IN (SELECT oid FROM pg_class)""",
    "no function": """SELECT adrelid FROM pg_attrdef WHERE pg_get_expr(adbin, adrelid) LIKE '%one()%'
        AND NOT EXISTS (SELECT FROM pg_proc WHERE proname = 'one')""",
    "no grantee": f"""SELECT relname FROM {RELATIONS} WHERE cardinality(relacl) > 1
        AND NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'reader')""",
}


def draw_statement(numbers):
    names = {key: f"{numbers.choice(['public'] * 4 + ['side'])}.r{numbers.randrange(5)}" for key in "abc"}
    return numbers.choice(STATEMENTS).format(
        name=f"r{numbers.randrange(5)}", number=numbers.randrange(1 << 31), **names
    )


def run_client(db, seed, blocks):
    """Each block also creates a sequence of its own. Returns the names of the committed ones."""
    numbers, committed = random.Random(seed), []
    for block in range(blocks):
        db.run(f"BEGIN; CREATE SEQUENCE block_{seed}_{block}")
        for _ in range(4):
            sql = draw_statement(numbers)
            try:
                db.run(f"SAVEPOINT step; {sql}")
            except ServerError as error:
                if not error.sqlstate.startswith(EXPECTED_STATES):
                    db.run("ROLLBACK")
                    raise AssertionError(sql) from error
                db.run("ROLLBACK TO step")
        end = numbers.choice(["COMMIT"] * 5 + ["ROLLBACK"])
        db.run(end)
        committed += [f"block_{seed}_{block}"] * (end == "COMMIT")
    return committed


def run_round(clients, seed, blocks):
    with ThreadPoolExecutor(len(clients)) as pool:
        futures = [pool.submit(run_client, db, f"{seed}_{number}", blocks) for number, db in enumerate(clients)]
        return {name for future in futures for name in future.result()}


def find_anomalies(db, committed):
    found = {name: db.run(sql) for name, sql in ANOMALIES.items()}
    stored = db.run("SELECT relname FROM pg_class WHERE relname LIKE 'block%'").split()
    found["lost or invented blocks"] = committed ^ set(stored)
    for name in db.run(f"SELECT oid::regclass FROM {RELATIONS} WHERE relkind IN ('r', 'v')").split():
        try:
            db.run(f"TABLE {name}")
        except ServerError as error:
            found[name] = str(error)
    return {name: rows for name, rows in found.items() if rows}
