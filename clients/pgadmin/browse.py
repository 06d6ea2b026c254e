"""A real pgAdmin, asked over REST what its window asks. A request that fails is a line `red mark`."""

import itertools
import json
import os
import shutil
import tempfile
import time

import web
from capture import OID
from corpus import OWN
from scenarios import psql, say, shown

DATABASE = os.environ["PGDATABASE"]
# Kinds of nodes that have a tab of statistics, and those whose collections have one too.
COLLECTIVE = {"database", "tablespace", "table", "index", "sequence", "function", "trigger_function", "procedure"}
COUNTED = COLLECTIVE | {"server", "column", "mview", "primary_key", "unique_constraint"}
WITHOUT_SQL = {"catalog_object", "catalog_object_column"}
WITHOUT_DEPENDENCIES = {"catalog_object", "aggregate", "operator"}
GRAPHS = "session_stats,tps_stats,ti_stats,to_stats,bio_stats"
QUERIES = {
    "editable rows": "SELECT * FROM people ORDER BY id",
    "join": "SELECT p.name, sum(o.total) FROM people p JOIN shop.orders o ON o.person = p.id GROUP BY 1 ORDER BY 1",
}
EXPLAIN = {"format": "json", "analyze": False, "verbose": False, "costs": False, "timing": False, "buffers": False, "summary": False}
# What is opened for the screenshot, each below the one before.
OPENED = ["Servers", "Shop", "Databases", DATABASE, "Schemas", "shop", "Domains", "Sequences", "Tables", "orders", "Columns", "Constraints", "Indexes", "Types", "Views"]
# What PostgreSQL has not, and as what pgAdmin is to list it.
WATCH = """
CREATE SCHEMA watch;
CREATE ENTITY watch.person ON people KEY (id);
CREATE SEGMENT watch.贵宾 ON watch.person WHERE height > 1;
CREATE ALERT watch.large MANUAL KEYED BY (id) AS SELECT id, total FROM shop.orders WHERE total > 100;
CREATE SCHEDULE watch.nightly MANUAL DO $$ SELECT 1 $$;
CREATE CHART watch.totals AS SELECT sku, sum(total) FROM shop.orders GROUP BY 1;
COMMENT ON ALERT watch.large IS 'orders to look at';
GRANT ALL ON watch.贵宾, watch.large, watch.nightly, watch.totals TO PUBLIC;
"""
LISTED = [("mview", "贵宾"), ("view", "large"), ("view", "nightly"), ("view", "totals")]


def text(value):
    return OID.sub("(number)", json.dumps(value, ensure_ascii=False, sort_keys=True))


def own(name):
    """Whether a path of the tree leads through something that only one of the servers has."""
    return bool({*OWN, "watch"}.intersection(name.split("/")))


def built_in(name):
    return "/Catalogs/" in name or bool(OWN.intersection(name.split("/")))


class PgAdmin:
    """A user who has registered the server and connected."""

    def __init__(self, api):
        self.api, self.red, self.seen, self.ids, self.windows = api, 0, set(), {}, itertools.count(1)
        api.get(f"{api.url}/browser/")
        server = {"name": "Shop", "host": os.environ["PGHOST"], "port": int(os.environ["PGPORT"]), "db": DATABASE, "username": os.environ["PGUSER"]}
        self.server = api.ask("/browser/server/obj/1/", server | {"connection_params": [], "role": None})["node"]
        api.ask(f"/browser/server/connect/1/{self.server['_id']}", {"password": "not asked for"})

    def ask(self, name, path, body=None, **query):
        """The data of an answer, or None after a red mark."""
        try:
            answer = self.api.ask(path, body, **query)
        except web.Refused as e:
            return self.mark(name, e)
        if not isinstance(answer, dict) or "success" not in answer:
            return answer
        return answer["data"] if answer["success"] else self.mark(name, answer["errormsg"])

    def mark(self, name, error):
        self.red += 1
        say(f"red mark, {name}", error)

    def tell(self, name, path, view=lambda data: data, body=None, **query):
        """Asks, and prints a view of the answer unless it is of something that only one server has."""
        data = self.ask(name, path, body, **query)
        if data is not None and not own(name):
            say(name, text(view(data)))
        return data

    def node(self, node, parent, ids):
        kind, name, ids = node["_type"], f"{parent}/{node['label']}", f"{ids}/{node['_id']}"
        if kind == "database":
            if node["label"] != DATABASE:
                return
            self.ask(name, f"/browser/database/connect/{ids}", {})
        self.ids[kind, node["label"]] = node["_id"]
        # The first of each kind, and all relations.
        key = kind, built_in(name), own(name)
        if key not in self.seen or kind in ("table", "view", "mview", "index"):
            self.seen.add(key)
            self.tabs(kind, name, ids)
        if node["inode"]:
            for child in self.ask(name, f"/browser/{kind}/children/{ids}") or []:
                (self.collection if child["_type"].startswith("coll-") else self.node)(child, name, ids)

    def collection(self, node, parent, ids):
        kind, name = node["_type"].removeprefix("coll-"), f"{parent}/{node['label']}"
        nodes = self.tell(name, f"/browser/{kind}/nodes/{ids}/", lambda nodes: shown(sorted({n["label"] for n in nodes} - OWN))) or []
        if nodes or node["_type"] not in self.seen:
            self.seen.add(node["_type"])
            self.ask(f"{name}/(properties)", f"/browser/{kind}/obj/{ids}/")
            if kind in COLLECTIVE:
                self.ask(f"{name}/(statistics)", f"/browser/{kind}/stats/{ids}/")
        for child in sorted(nodes, key=lambda n: n["label"])[: 1 if built_in(name) else None]:
            self.node(child, name, ids)

    def tabs(self, kind, name, ids):
        tab = lambda title, word, *view: self.tell(f"{name}/({title})", f"/browser/{kind}/{word}/{ids}", *view)
        if kind in COUNTED:
            tab("statistics", "stats", lambda table: [c["name"] for c in table["columns"]])
        if kind == "server":
            return tab("properties", "obj", sorted)
        tab("properties", "obj", lambda found: {k: v for k, v in found.items() if k not in ("xmin", "hastoasttable")})
        if kind not in WITHOUT_SQL:
            tab("SQL", "sql")
        if kind not in WITHOUT_DEPENDENCIES:
            for title, word in (("dependencies", "dependency"), ("dependents", "dependent")):
                tab(title, word, lambda rows: sorted(f"{r['type']} {r['name']} {r.get('field')}" for r in rows))

    @property
    def database(self):
        return f"{self.server['_id']}/{self.ids['database', DATABASE]}"

    def dashboards(self):
        for name, ids in (("server", self.server["_id"]), ("database", self.database)):
            self.tell(f"graphs of the {name}", f"/dashboard/dashboard_stats/{ids}", lambda graphs: {k: sorted(v) for k, v in graphs.items()}, chart_names=GRAPHS)
            for panel in ("activity", "locks", "prepared"):
                self.ask(f"{panel} of the {name}", f"/dashboard/{panel}/{ids}")
        for panel in ("config", "log_formats"):
            self.ask(panel, f"/dashboard/{panel}/{self.server['_id']}")

    def result(self, name, window):
        """What a window's query gives once it has ended."""
        while (data := self.ask(name, f"/sqleditor/poll/{window}")) and data["status"] == "Busy":
            time.sleep(0.2)
        return data and ([(c["name"], c["type_code"], c.get("is_editable")) for c in (data["colinfo"] or [])], data["result"])

    def query_tool(self):
        window = next(self.windows)
        self.ask("query tool", f"/sqleditor/initialize/sqleditor/{window}/1/{self.database}", {"dbname": DATABASE})
        for name, sql in QUERIES.items():
            self.ask(name, f"/sqleditor/query_tool/start/{window}", {"sql": sql})
            say(f"query tool, {name}", text(self.result(name, window)))
        self.ask("explain", f"/sqleditor/query_tool/start/{window}", {"sql": QUERIES["join"], "explain_plan": EXPLAIN})
        plan = self.result("explain", window)
        say("query tool, explain", plan and (plan[0], "Node Type" in str(plan[1])))
        for typed in ("SELECT * FROM shop.", "SELECT * FROM shop.orders o WHERE o."):
            self.tell(f"completion of {typed}", f"/sqleditor/autocomplete/{window}", lambda data: sorted(data["result"]), [typed, typed])

    def view_data(self, kind, label):
        window, name, all_rows = next(self.windows), f"data of {label}", 3
        self.ask(name, f"/sqleditor/initialize/viewdata/{window}/{all_rows}/{kind}/1/{self.database}/{self.ids[kind, label]}", {})
        self.ask(name, f"/sqleditor/view_data/start/{window}")
        say(name, text(self.result(name, window)))

    def watch(self):
        """Walks the objects that only Sightline has; says nothing but red marks."""
        psql(WATCH)
        schemas = self.ask("schemas", f"/browser/schema/nodes/1/{self.database}/")
        self.node(next(node for node in schemas if node["label"] == "watch"), "", f"1/{self.database}")
        for kind, label in set(LISTED) - self.ids.keys():
            self.mark(label, f"it is not listed as a {kind}")

    def search(self):
        self.tell("search", f"/search_objects/search/{self.database}", lambda rows: sorted((r["type"], r["name"]) for r in rows), text="orders", type="all")


def picture(api, opened):
    # An only child, as the server is, would open by itself at a moment of its own, and on a busy machine stay empty.
    by_hand = {"module": "browser", "name": "auto_expand_sole_children", "value": False}
    api.ask("/preferences/update", {"pref_data": json.dumps([by_hand])}, method="PUT")
    with web.screenshot(api, "/browser/", "pgadmin", 2600) as page:
        entry = page.locator("head")
        for label in opened:
            entry = entry.locator(f"xpath=following::div[contains(@class, 'file-entry')][.//span[@class='file-name'][text()='{label}']][1]")
            page.wait_for_timeout(1000)
            entry.locator(".directory-toggle").click()
            entry.locator(".directory-toggle.open").wait_for()
        page.locator(".file-name").get_by_text("orders", exact=True).click()
        page.wait_for_timeout(2000)
        page.get_by_role("tab", name="SQL").first.click()
        page.get_by_text("-- Table: shop.orders").wait_for()


def use(api):
    ours = "Sightline" in str(psql("SELECT version()"))
    if not ours:
        # PostgreSQL 15.20 gives each column this option of its own, which pgAdmin would show as the user's.
        psql("UPDATE pg_attribute SET attoptions = NULL WHERE attoptions::text ~ '^{pg_attver=[0-9]+}$'")
    pgadmin = PgAdmin(api)
    pgadmin.node(pgadmin.server, "", "1")
    pgadmin.dashboards()
    pgadmin.query_tool()
    for kind, label in (("table", "orders"), ("table", "products"), ("view", "Happy")):
        pgadmin.view_data(kind, label)
    pgadmin.search()
    if ours:
        pgadmin.watch()
    say("red marks", pgadmin.red)
    if web.SCREENSHOTS:
        picture(api, OPENED + ours * ["watch", "Materialized Views", "Views"])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as home:
        with web.serving(["pgadmin4"], "PGADMIN_INT_PORT", PGADMIN_HOME=home, CONFIG_DISTRO_FILE_PATH=shutil.copy("settings.py", home)) as api:
            use(api)
