"""Ibis reads schemas, runs the expressions of its tutorials, and creates tables from data frames."""

import os
from functools import partial

import ibis  # type: ignore[import-not-found]
from scenarios import say_tables, step

connection = ibis.connect("postgres://{PGUSER}@{PGHOST}:{PGPORT}/{PGDATABASE}".format_map(os.environ))
people, orders = connection.table("people"), connection.table("orders", database="shop")
numbers = ibis.memtable({"n": [1, 2, 3], "word": ["a", "王", None], "items": [[1, 1, 2], [], None]})
last_day = ibis.trailing_range_window(ibis.interval(days=1), order_by=orders.placed)

EXPRESSIONS = {
    "filter": people.filter(people.name.contains("n") | people.born.isnull()).select("id", "name", "born", "tags"),
    "join": orders.join(people, orders.person == people.id).group_by("name").agg(spent=ibis._.total.sum()),
    "anti join": people.anti_join(orders, orders.person == people.id).select("name"),
    "statistics": orders.agg(mean=orders.total.mean(), median=orders.id.median(), people=orders.person.nunique()),
    "value counts": orders.placed.truncate("M").value_counts(),
    "windows": orders.select("id", rank=orders.total.rank(), running=orders.total.cumsum(order_by="id")),
    "time window": orders.select("id", recent=orders.total.sum().over(last_day)),
    "strings": people.select(a=people.name.upper(), b=people.email.split("@"), c=people.email.re_extract("@(.*)", 1)),
    "dates": orders.select(a=orders.placed.strftime("%Y/%m"), b=orders.placed.day_of_week.index()),
    "unnest": people.select("id", tag=people.tags.unnest()),
    "arrays": numbers.select("n", a=numbers["items"].unique().sort(), b=numbers["items"].map(lambda item: item + 1)),
    "json": people.select("id", a=people.extra["a"].int),
    "union": people.select("id").union(orders.select(id=orders.person), distinct=True),
    "pivot": orders.select("id", "person", "region").drop_null().pivot_longer(["person", "region"]),
}


def fetch_rows(name: str) -> list[str]:
    return sorted(map(str, connection.execute(EXPRESSIONS[name]).to_dict("records")))


step("tables", lambda: sorted(connection.list_tables(database="shop")))
step("schemas", lambda: (people.schema(), orders.schema()))
step("sql", lambda: connection.sql("SELECT name, total FROM shop.sales").order_by("total").to_pyarrow().to_pylist())
for expression in EXPRESSIONS:
    step(expression, partial(fetch_rows, expression))
step("create a schema", lambda: connection.create_database("frames"))
step("create a table", lambda: connection.create_table("t", numbers, database="frames").schema())
step("overwrite", lambda: connection.create_table("t", numbers, database="frames", overwrite=True).count().execute())
step("insert", lambda: connection.insert("t", numbers, database="frames"))
step("create a view", lambda: connection.create_view("v", EXPRESSIONS["join"], database="frames").schema())
step("temporary table", lambda: connection.create_table("scratch", numbers, temp=True).count().execute())
step("temporary tables", lambda: connection.list_tables(like="scratch"))
step("cache", lambda: EXPRESSIONS["join"].cache().count().execute())
say_tables("at the end", "frames")
