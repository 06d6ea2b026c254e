"""Charts of 800 × 450 pixels beside matplotlib, vl-convert and plotly with kaleido, warm. Our time is that of a query over the wire, from
the table to the bytes; a peer has its rows in memory. Sides alternate; of three rounds the median ratio to the fastest peer counts.
The pictures stay in the cache, to be looked at side by side."""

import io
import statistics
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import numpy
import plotly.io
import vl_convert
from matplotlib.figure import Figure

from common import CACHE, SCALE, Server, best, load
from engines import verdict

ROUNDS = 3
MANY = max(30_000, int(1_000_000 * SCALE))
# Vega takes eight seconds and gigabytes for a million rows, and is not the fastest from far fewer on.
VEGA_ROWS_MAX = 100_000
# Series, points of each, and their distance.
TABLES = {"short": (1, 500, "1 day"), "year": (4, 365, "1 day"), "many": (1, MANY, "1 second")}
CASES = [("short", "png", 0.3), ("short", "svg", 0.1), ("year", "png", 0.25), ("many", "png", 0.1)]


def by_matplotlib(series, kind):
    def draw():
        figure, out = Figure((8, 4.5), dpi=100), io.BytesIO()
        axes = figure.add_subplot(title="Revenue")
        for name, (times, values) in series.items():
            axes.plot(times, values, label=name)
        if len(series) > 1:
            axes.legend()
        figure.savefig(out, format=kind)
        return out.getvalue()

    return draw


def by_vega(series, kind, width=800, height=450):
    rows = [{"at": str(at), "revenue": value, "region": name} for name, both in series.items() for at, value in zip(*both)]
    encoding = {"x": {"field": "at", "type": "temporal"}, "y": {"field": "revenue", "type": "quantitative"}}
    encoding |= {"color": {"field": "region"}} if len(series) > 1 else {}
    spec = {"title": "Revenue", "width": width, "height": height, "autosize": "fit", "mark": "line", "encoding": encoding, "data": {"values": rows}}
    return lambda: vl_convert.vegalite_to_png(spec) if kind == "png" else vl_convert.vegalite_to_svg(spec).encode()


def by_plotly(series, kind):
    figure = plotly.graph_objects.Figure([{"x": x, "y": y, "name": name, "mode": "lines"} for name, (x, y) in series.items()], {"title": "Revenue"})
    return lambda: plotly.io.to_image(figure, kind, 800, 450)


def by_sightline(db, table, kind):
    color = ", color => region" if TABLES[table][0] > 1 else ""
    sql = f"SELECT image FROM line_chart((SELECT * FROM {table}), x => at, y => revenue{color}, title => 'Revenue', format => '{kind}')"
    return lambda: db.execute(sql, binary=True).fetchone()[0]


def series_of(db, rows):
    found = db.execute(f"SELECT region, array_agg(at ORDER BY at), array_agg(revenue ORDER BY at) FROM {rows} GROUP BY 1 ORDER BY 1")
    return {name: (numpy.array(times, "datetime64[s]"), numpy.array(values)) for name, times, values in found}


def compare(what, sides, goal):
    """Ours is the first side. One that takes ten times as long as another peer runs in one round only."""
    rounds = [{name: best(draw) for name, draw in sides.items()}]
    fastest = min(list(rounds[0].values())[1:])
    rounds += [{name: best(draw) if rounds[0][name] < 10 * fastest else rounds[0][name] for name, draw in sides.items()} for _ in range(ROUNDS - 1)]
    print(f"{what}: " + ", ".join(f"{name} {statistics.median(r[name] for r in rounds) * 1000:.1f} ms" for name in sides) + f"; {load()}")
    verdict(f"of {what} to the fastest peer", statistics.median(ours / min(peers) for ours, *peers in (r.values() for r in rounds)), goal)


def throughput(server, seconds=5):
    def client(_):
        with server.connect() as db:
            draw, end, count = by_sightline(db, "year", "png"), time.monotonic() + seconds, 0
            while draw() and time.monotonic() < end:
                count += 1
            return count

    with ThreadPoolExecutor(4) as clients:
        rate = sum(clients.map(client, range(4))) / seconds
    verdict(f"of 4 × 365 points as png by 4 clients, {rate:.0f} a second, to 100", rate / 100, 1, at_least=True)


def dashboard(server, db):
    panels = [f"year WHERE at >= date '2025-01-01' + {n * 20}" for n in range(12)]
    for n, rows in enumerate(panels):
        db.execute(f"CREATE CHART c{n} AS SELECT * FROM {rows} VISUALISE LABEL title => 'Revenue'")
    db.execute("CREATE DASHBOARD twelve AS " + ", ".join(f"ROW (c{n}, c{n + 1})" for n in range(0, 12, 2)))
    vegas = [by_vega(series_of(db, rows), "png", 543, 300) for rows in panels]
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    sides = {"sightline": lambda: opener.open(f"{server.http}/dashboards/sightline/twelve.png").read(), "vl-convert": lambda: [draw() for draw in vegas]}
    compare("a dashboard of 12 charts as png", sides, 0.3)


def main():
    out = CACHE / "charts"
    out.mkdir(parents=True, exist_ok=True)
    with Server() as server, server.connect() as db:
        for table, (count, points, step) in TABLES.items():
            db.execute(f"""CREATE TABLE {table} AS SELECT timestamp '2025-01-01' + i / {count} * interval '{step}' AS at, 'region ' || i % {count} AS region,
                5e5 * (i % {count} + 2 + sin(i * 9::float8 / {count * points}) / 2 + random() / 5) AS revenue FROM generate_series(0, {count * points - 1}) i""")
        for table, kind, goal in CASES:
            series, (count, points, _) = series_of(db, table), TABLES[table]
            sides = {"sightline": by_sightline(db, table, kind), "matplotlib": by_matplotlib(series, kind), "plotly": by_plotly(series, kind)}
            sides |= {"vl-convert": by_vega(series, kind)} if points <= VEGA_ROWS_MAX else {}
            print("kB: " + ", ".join(f"{name} {(out / f'{table}-{name}.{kind}').write_bytes(draw()) // 1000}" for name, draw in sides.items()))
            compare(f"{count} × {points} points as {kind}", sides, goal)
        throughput(server)
        dashboard(server, db)
    print(f"the pictures: {out}")


if __name__ == "__main__":
    main()
