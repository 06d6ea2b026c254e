"""A real Superset, asked over REST what its pages ask: from adding the database to a dashboard."""

import functools
import json
import os
import shutil
import subprocess
import sys
import tempfile
from importlib.metadata import version
from pathlib import Path

import prison

import web
from corpus import OWN
from scenarios import say

ADMIN = {"username": "admin", "password": "admin"}
SQL_LAB = {
    "join": "SELECT p.name, count(o.id), sum(o.total) FROM people p LEFT JOIN shop.orders o ON o.person = p.id GROUP BY 1 ORDER BY 1",
    "window": "SELECT id, sum(total) OVER (ORDER BY placed), placed - lag(placed) OVER (ORDER BY placed) AS gap FROM shop.orders ORDER BY id",
    "two statements": "SELECT 1; SELECT extra ->> 'a' AS a, tags[1] FROM people ORDER BY id",
    "no such column": "SELECT nosuch FROM people",
}
VISITS = """SELECT timestamp '2024-01-01' + n * interval '317 minutes 7 seconds' AS at, p.name, p.feels, n * 37 % 101 + n / 9 * p.id AS spent
FROM generate_series(1, 900) AS n JOIN people p ON p.id = n % 3 + 1"""


def metric(aggregate, column):
    return {"expressionType": "SIMPLE", "aggregate": aggregate, "column": {"column_name": column}, "label": f"{aggregate}({column})"}


def axis(column, grain):
    return {"columnType": "BASE_AXIS", "expressionType": "SQL", "sqlExpression": column, "label": column, "timeGrain": grain}


SPENT, TOTAL = metric("SUM", "spent"), metric("SUM", "total")
QUERIES = {
    "aggregates": {"metrics": [metric(a, "spent") for a in ("AVG", "COUNT", "COUNT_DISTINCT", "MIN", "MAX")]},
    "top series": {"columns": [axis("at", "P3M"), "name"], "series_columns": ["name"], "series_limit": 2, "series_limit_metric": SPENT},
    "time range": {"filters": [{"col": "at", "op": "TEMPORAL_RANGE", "val": "2024-02-01 : 2024-03-01"}]},
    "filters": {"filters": [{"col": "feels", "op": "IN", "val": ["ok", "happy"]}, {"col": "name", "op": "ILIKE", "val": "a%"}]},
    "having": {"columns": ["name"], "extras": {"having": "count(*) > 10", "where": "spent > 50"}},
    "row count": {"columns": ["name"], "is_rowcount": True},
}
# Title: dataset, kind, settings.
CHARTS = {
    "Revenue": ("orders", "big_number_total", {"metric": TOTAL}),
    "Revenue by month": ("orders", "echarts_timeseries_bar", {"x_axis": "placed", "time_grain_sqla": "P1M", "metrics": [TOTAL]}),
    "Revenue by buyer": ("sales", "pie", {"groupby": ["name"], "metric": TOTAL}),
    "Spent by week": ("visits", "echarts_timeseries_line", {"x_axis": "at", "time_grain_sqla": "P1W", "groupby": ["name"], "metrics": [SPENT]}),
    "Moods": ("people", "pie", {"groupby": ["feels"], "metric": "count", "donut": True}),
    "Products": ("products", "table", {"groupby": ["sku", "title"], "metrics": [metric("MAX", "cost"), metric("SUM", "stock")]}),
}


def check(name, ask):
    try:
        say(name, json.dumps(ask(), ensure_ascii=False, sort_keys=True))
    except web.Refused as e:
        say(name, f"error {e}")


class Superset:
    """A user who has logged in and added the database."""

    def __init__(self, api):
        self.api, self.datasets = api, {}
        api.post(f"{api.url}/login/", data=ADMIN, allow_redirects=False)
        uri = "postgresql://{PGUSER}@{PGHOST}:{PGPORT}/{PGDATABASE}".format_map(os.environ)
        database = {"database_name": "Shop", "sqlalchemy_uri": uri, "extra": json.dumps({"cost_estimate_enabled": True})}
        check("test connection", lambda: self.ask("database/test_connection/", database))
        self.id = self.ask("database/", database | {"allow_ctas": True, "allow_cvas": True, "allow_dml": True})["id"]

    def ask(self, path, *arguments, **query):
        return self.api.ask(f"/api/v1/{path}", *arguments, **query)

    def browse(self):
        schemas = sorted(set(self.ask(f"database/{self.id}/schemas/")["result"]) - OWN)
        say("schemas", schemas)
        for schema in schemas:
            tables = self.ask(f"database/{self.id}/tables/", q=prison.dumps({"schema_name": schema}))["result"]
            say(f"tables of {schema}", [(t["value"], t["type"]) for t in tables])
            if schema != "information_schema":
                for table in tables:
                    self.table(schema, table["value"])

    def table(self, schema, name):
        metadata = functools.cache(lambda: self.ask(f"database/{self.id}/table_metadata/", schema=schema, name=name))
        check(f"metadata of {name}", metadata)
        check(f"preview of {name}", lambda: self.execute(metadata()["selectStar"]))
        check(f"dataset of {name}", lambda: self.dataset(schema, name))

    def dataset(self, schema, name, **more):
        self.datasets[name] = self.ask("dataset/", {"database": self.id, "schema": schema, "table_name": name, **more})["id"]
        return [(c["column_name"], c["type"], c["is_dttm"]) for c in self.ask(f"dataset/{self.datasets[name]}")["result"]["columns"]]

    def execute(self, sql, **more):
        result = self.ask("sqllab/execute/", {"database_id": self.id, "schema": "public", "sql": sql, "queryLimit": 1000, **more})
        return [(c["name"], c["type"]) for c in result["columns"]], sorted(result["data"], key=str)

    def sql_lab(self):
        for name, sql in SQL_LAB.items():
            check(f"SQL Lab, {name}", lambda: self.execute(sql))
        estimate = {"database_id": self.id, "schema": "public", "sql": SQL_LAB["join"]}
        check("SQL Lab, cost", lambda: sorted(self.ask("sqllab/estimate/", estimate)["result"][0]))
        for kind in ("TABLE", "VIEW"):
            check(f"SQL Lab, as {kind}", lambda: self.execute(SQL_LAB["join"], select_as_cta=True, ctas_method=kind, tmp_table_name=f"kept_{kind.lower()}"))

    def data(self, dataset, query):
        asked = {"datasource": {"id": self.datasets[dataset], "type": "table"}, "queries": [query]}
        return sorted(self.ask("chart/data", asked)["result"][0]["data"], key=str)

    def explore(self):
        check("virtual dataset", lambda: (self.dataset("public", "virtual", sql=VISITS), self.data("virtual", {"metrics": [SPENT]})))
        subprocess.run(["psql", "-Xqc", f"CREATE TABLE visits AS {VISITS}"], check=True)
        self.dataset("public", "visits")
        visits = self.datasets["visits"]
        for grain, name in self.ask(f"dataset/{visits}")["result"]["time_grain_sqla"]:
            check(f"time grain {name}", lambda: self.data("visits", {"columns": [axis("at", grain)], "metrics": [SPENT]})[:5])
        for name, query in QUERIES.items():
            check(name, lambda: self.data("visits", {"metrics": [SPENT]} | query))
        check("values of a filter", lambda: sorted(self.ask(f"datasource/table/{visits}/column/name/values/")["result"]))

    def dashboard(self):
        """Its address. Superset lays the charts out by itself."""
        board = self.ask("dashboard/", {"dashboard_title": "Shop", "published": True})["id"]
        for title, (dataset, kind, form) in CHARTS.items():
            chart = {"slice_name": title, "viz_type": kind, "params": json.dumps(form | {"viz_type": kind}), "dashboards": [board]}
            self.ask("chart/", chart | {"datasource_id": self.datasets[dataset], "datasource_type": "table"})
            time = [axis(form["x_axis"], form["time_grain_sqla"])] if "x_axis" in form else []
            query = {"columns": time + form.get("groupby", []), "metrics": form.get("metrics") or [form["metric"]]}
            check(f"chart {title}", lambda: self.data(dataset, query))
        return f"/superset/dashboard/{board}/"


def use(api):
    superset = Superset(api)
    superset.browse()
    superset.explore()
    dashboard = superset.dashboard()
    superset.sql_lab()
    if web.SCREENSHOTS:
        with web.screenshot(api, dashboard, "superset", 1020) as page:
            page.locator(".slice_container").nth(len(CHARTS) - 1).wait_for()
            page.wait_for_load_state("networkidle")
            # Charts grow into their place.
            page.wait_for_timeout(4000)


def initialise(home, settings):
    """Superset's own database, which takes a minute to make and is kept."""
    kept = Path(sys.prefix) / f"superset-{version('apache-superset')}.db"
    if not kept.exists():
        admin = "fab create-admin --username {username} --password {password} --firstname A --lastname B --email admin@example.org"
        for command in ("db upgrade", admin.format_map(ADMIN), "init"):
            subprocess.run(["superset", *command.split()], env=web.environment(**settings), stdout=sys.stderr, check=True)
        shutil.copy(f"{home}/superset.db", kept)
    shutil.copy(kept, f"{home}/superset.db")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as home:
        settings = {"SUPERSET_HOME": home, "SUPERSET_CONFIG_PATH": shutil.copy("superset_config.py", home)}
        initialise(home, settings)
        with web.serving(["superset", "run"], "FLASK_RUN_PORT", **settings) as api:
            use(api)
