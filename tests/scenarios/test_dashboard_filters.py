"""Column filters, text tiles, tables and branding of dashboards, without a browser."""

import base64
import csv
import io
import json
import struct
import zlib

from dashboards import MARKUP
from live import Live
from test_dashboards import DashboardTest, list_values, read_json, read_total

ODD = "O'Hare \\ [1]"

SHOP = f"""
CREATE TABLE shops (id int PRIMARY KEY, "Origin State" text);
INSERT INTO shops VALUES (1, 'Texas'), (2, 'Ohio'), (3, '浙江'), (4, NULL), (5, $${ODD}$$);
CREATE TABLE purchases (id int, shop int, state text, at timestamptz, day date, amount numeric);
INSERT INTO purchases
SELECT n, id, "Origin State", t, t::date, n FROM generate_series(1, 200) n
JOIN shops ON id = n % 5 + 1, LATERAL (SELECT current_date + (interval '11 hours') * (2 - n) AS t) times;
CREATE VIEW large AS SELECT * FROM purchases WHERE amount > 100;
CREATE METRICS trade ON purchases JOIN shops ON shops.id = shop TIME at DIMENSIONS ("Origin State" AS origin)
MEASURES (sum(amount) AS revenue);
CREATE CHART total AS SELECT sum(amount) AS revenue FROM purchases;
CREATE CHART states AS SELECT state, sum(amount) AS revenue FROM purchases GROUP BY 1;
CREATE CHART measured AS SELECT MEASURE(revenue) AS revenue FROM trade;
CREATE CHART viewed AS SELECT sum(amount) AS revenue FROM large;
CREATE DASHBOARD shop (
    p_state VALUES OF (purchases.state, public.trade.origin) LABEL 'State',
    p_when RANGE OF (purchases.at, trade.at), p_amount RANGE OF (purchases.amount), p_shop VALUES OF (purchases.shop))
REFRESH ON CHANGE AS ROW (total, measured, viewed), ROW (states ON CLICK SET p_state = x);
"""


def encode_png(width, height):
    def write_chunk(kind, data):
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    header = write_chunk(b"IHDR", struct.pack(">IIBBBBB", width, height, 1, 0, 0, 0, 0))
    pixels = write_chunk(b"IDAT", zlib.compress(bytes((width + 7) // 8 + 1) * height, 9))
    picture = b"\x89PNG\r\n\x1a\n" + header + pixels + write_chunk(b"IEND", b"")
    return "data:image/png;base64," + base64.b64encode(picture).decode()


class ShopTest(DashboardTest):
    def setUp(self):
        super().setUp()
        self.db.run(SHOP)
        self.path = f"/dashboards/{self.tenant}/shop"

    def add_up(self, condition):
        return int(self.db.run(f"SELECT sum(amount) FROM purchases WHERE {condition}"))

    def list_options(self, url=None, **arguments):
        options = self.describe(url, **arguments)["controls"][0].get("options")
        return options and [value for (value,) in options]


class ColumnFilters(ShopTest):
    def test_values_and_ranges_equal_a_query_by_hand(self):
        today, earlier = self.db.rows("SELECT current_date::text, (current_date - 9)::text")[0]
        for arguments, condition in [
            ({"p_state": ""}, "true"),
            ({"p_state": "[]", "p_when": ".."}, "true"),
            ({"p_state": "Texas"}, "state = 'Texas'"),
            ({"p_state": ODD}, "shop = 5"),
            ({"p_state": json.dumps(["浙江", ODD, None, "Texas') OR ('1' = '1"])}, "shop >= 3"),
            ({"p_when": f"{earlier}..{today}"}, "day BETWEEN current_date - 9 AND current_date"),
            ({"p_when": earlier}, "day = current_date - 9"),
            ({"p_when": f"..{earlier} 12:00"}, "at <= current_date - 9 + time '12:00'"),
            ({"p_when": "yesterday"}, "day = current_date - 1"),
            ({"p_when": "Last 7 days", "p_state": "Ohio"}, "day > current_date - 7 AND shop = 2"),
            ({"p_when": "this quarter"}, "date_trunc('quarter', at) = date_trunc('quarter', now())"),
            ({"p_when": "last month"}, "date_trunc('month', at) = date_trunc('month', now()) - interval '1 month'"),
            ({"p_when": "last 2 months"}, "at >= date_trunc('month', now()) - interval '1 month'"),
        ]:
            totals = [read_total(self.get(panel=n, **arguments)) for n in range(3)]
            self.assertEqual(totals, [self.add_up(condition)] * 2 + [self.add_up("amount > 100")], arguments)
        self.assertEqual(read_total(self.get(panel=0, p_amount="-1e1..3.5", p_shop='["2",4]')), 1 + 3)
        tokyo = self.add_up(f"(at AT TIME ZONE 'Asia/Tokyo')::date = '{earlier}'")
        self.assertEqual(read_total(self.get(panel=0, p_when=earlier, tz="Asia/Tokyo")), tokyo)

    def test_a_wrong_value_is_refused(self):
        for arguments, code in [
            ({"p_when": "soon"}, "22023"),
            ({"p_when": "last 0 days"}, "22023"),
            ({"p_when": "2026-02-30"}, "22008"),
            ({"p_amount": "1 OR true"}, "22023"),
            ({"p_amount": "NaN.."}, "22023"),
            ({"p_shop": "one"}, "22P02"),
            ({"p_state": json.dumps([""] * 1001, separators=(",", ":"))}, "54000"),
        ]:
            self.assertEqual(self.refusal(panel=0, **arguments)[1], code, arguments)
        self.assertRegex(self.db.error("SELECT dashboard_url('shop?p_when=soon')"), "^22023 invalid value for filter")

    def test_the_page_and_a_file_say_what_is_filtered(self):
        described = self.describe()
        self.assertEqual(
            [(control["binding"], control["type"]) for control in described["controls"]],
            [("values", "text"), ("range", "date"), ("range", "number"), ("values", "text")],
        )
        reads = [panel["steps"][0]["reads"] for panel in described["rows"][0]["panels"]]
        self.assertEqual(reads, [["p_state", "p_when", "p_amount", "p_shop"], ["p_state", "p_when"], []])
        text = self.get(f"{self.path}.txt", p_state='["Texas","Ohio"]')
        self.assertIn("State: Texas, Ohio (not applied to viewed)\n", text)
        # The panel that sets the filter shows every state.
        self.db.run("""CREATE OR REPLACE DASHBOARD shop (p_state VALUES OF (purchases.state) DEFAULT 'Ohio')
                       AS ROW (states ON CLICK SET p_state = x)""")
        self.assertEqual(len(list_values(self.get(panel=0, p_state="Texas"))), 4)

    def test_a_chart_that_is_partly_filtered_says_so(self):
        self.db.run("""CREATE CHART mixed AS SELECT sum(amount), (SELECT sum(amount) FROM large) AS b FROM purchases;
                       CREATE CHART joined AS SELECT sum(amount) FROM purchases JOIN shops ON shops.id = shop;
                       CREATE OR REPLACE DASHBOARD shop (p_state VALUES OF (purchases.state)) AS ROW (mixed, joined);
                       SELECT dashboard_url('shop?p_state=Ohio')""")
        self.assertRegex(self.db.notices[0], r"shown unfiltered: a part of mixed\.")
        self.assertIn("(not applied to a part of mixed)", self.get(f"{self.path}.txt", p_state="Ohio"))
        panels = self.describe()["rows"][0]["panels"]
        self.assertEqual([panel["steps"][0]["partly"] for panel in panels], [["p_state"], []])

    def test_many_values_are_searched(self):
        self.assertEqual(self.list_options(), [None, ODD, "Ohio", "Texas", "浙江"])
        self.db.run("INSERT INTO purchases (state) SELECT 'city ' || n FROM generate_series(1, 3000) n")
        self.assertEqual((len(self.list_options()), self.describe()["controls"][0]["complete"]), (1000, False))
        self.assertIn(None, self.list_options())
        self.assertEqual(self.list_options(**{"search.p_state": "tEX"}), ["Texas"])
        self.assertEqual(self.list_options(**{"search.p_state": "' "}), [])
        self.db.run("""CREATE OR REPLACE DASHBOARD shop (p_shop VALUES OF (purchases.shop) OPTIONS (TABLE shops))
                       AS ROW (total)""")
        self.assertEqual(self.describe(**{"search.p_shop": "OHI"})["controls"][0]["options"], [["2", "Ohio"]])

    def test_a_signed_link_shows_only_its_rows_and_their_values(self):
        url = self.db.run("SELECT dashboard_url('shop?p_shop=2', free => '{p_state}')")
        self.assertRegex(self.db.notices[0], "shown unfiltered: measured, viewed")
        self.assertEqual(read_total(self.get(url, panel=0)), self.add_up("shop = 2"))
        self.assertEqual(self.refusal(url, panel=0, p_shop="1"), (403, "42501"))
        self.assertEqual(self.list_options(url, **{"search.p_state": "o"}), ["Ohio"])
        self.db.run("""CREATE CHART own (p_id int DEFAULT NULL) AS SELECT count(*) FROM purchases WHERE shop = p_id;
                       CREATE DASHBOARD mixed (p_state VALUES OF (purchases.state)) AS ROW (own)""")
        self.assertIsNone(self.list_options(self.db.run("SELECT dashboard_url('mixed?p_id=2', free => '{p_state}')")))

    def test_a_filter_reveals_nothing_that_its_author_may_not_read(self):
        self.db.run("""CREATE ROLE ann; GRANT CREATE ON SCHEMA public TO ann; GRANT SELECT ON CHART total TO ann;
                       CREATE CHART published WITH (policies = 'owner') AS SELECT sum(amount) FROM purchases;
                       GRANT SELECT ON CHART published TO ann; GRANT SELECT (state) ON purchases TO ann;
                       SET ROLE ann""")
        create = "CREATE DASHBOARD own (p_value VALUES OF (purchases.{})) AS ROW ({})"
        self.assertRegex(self.db.error(create.format("shop", "total")), "^42501")
        self.assertRegex(self.db.error(create.format("state", "published")), "^42501 .*publishes")
        self.db.run(create.format("state", "total") + "; RESET ROLE")
        own = f"/dashboards/{self.tenant}/own"
        self.assertEqual(read_total(self.get(own, panel=0, p_value="Ohio")), self.add_up("shop = 2"))
        self.db.run("REVOKE SELECT (state) ON purchases FROM ann; GRANT SELECT (id) ON purchases TO ann")
        self.assertEqual(self.refusal(own, panel=0, p_value="Ohio"), (403, "42501"))

    def test_a_live_panel_keeps_its_filter(self):
        live = self.enterContext(Live(self.server, self.tenant))
        params = {"panel": 0, "p_state": "Ohio"}
        request = live.subscribe(dashboard="public.shop", format="html", shared=True, params=params)
        before = self.add_up("shop = 2")
        self.assertEqual(read_total(live.receive(request)["text"]), before)
        self.db.run("INSERT INTO purchases (state, amount) VALUES ('Ohio', 1), ('Texas', 10)")
        self.assertEqual(read_total(live.receive(request)["text"]), before + 1)


class Tables(ShopTest):
    def show(self, query):
        self.db.run(f"""CREATE CHART listed AS {query} VISUALISE DRAW table;
                        CREATE OR REPLACE DASHBOARD shop AS ROW (listed)""")

    def read_table(self, url=None, **arguments):
        return read_json(self.get(url, panel=0, **arguments), "chart")["table"]

    def test_pages_have_each_row_once_in_the_chosen_order(self):
        self.db.run("INSERT INTO purchases (id, state) SELECT n, 'x' || n % 900 FROM generate_series(201, 1230) n")
        self.show("SELECT state, id, amount FROM purchases")
        url = self.db.run("SELECT dashboard_url('shop')")
        for sort, order in [(0, "state, id"), (-3, "amount DESC NULLS LAST, state, id")]:
            expected = [str(n) for (n,) in self.db.rows(f"SELECT id FROM purchases ORDER BY {order}")]
            for offset in (0, 50, 550, 1200, 1250):
                table = self.read_table(url, table_sort=sort, table_offset=offset)
                self.assertEqual([row["id"] for row in table["raw"]], expected[offset : offset + 50])
                self.assertEqual((table["total"], len(table["rows"])), (1230, len(table["raw"])))
        self.assertEqual(self.refusal(panel=0, table_sort=4), (400, "22023"))

    def test_a_pivot_equals_a_query_by_hand(self):
        self.show("SELECT state, id % 3 AS part, avg(amount) AS mean FROM purchases GROUP BY 1, 2")
        self.assertEqual(self.read_table()["pivots"], ["state", "part"])
        chart = read_json(self.get(panel=0, table_pivot="part", table_sort=-3), "chart")
        names, *rows = csv.reader(io.StringIO(chart["csv"]))
        means = ", ".join(f"avg(amount) FILTER (WHERE id % 3 = {n})" for n in range(3))
        expected = self.db.rows(f"SELECT coalesce(state, ''), {means} FROM purchases GROUP BY 1 ORDER BY 3 DESC")
        self.assertEqual((names, chart["table"]["total"]), (["state", "0", "1", "2"], 5))
        self.assertEqual(*([[row[0], *map(float, row[1:])] for row in table] for table in (rows, expected)))
        self.assertEqual(self.refusal(panel=0, table_pivot="missing")[1], "42703")


class Looks(ShopTest):
    def test_a_text_is_markdown_and_never_markup(self):
        text = f"## 说明\n\n**Bold** {MARKUP} [bad](javascript:alert(1)) [good](https://example.com)\n\n- one"
        self.db.run(f"CREATE OR REPLACE DASHBOARD shop AS ROW (TEXT $${text}$$ WIDTH 4, total), ROW (TEXT 'end')")
        tile = self.describe()["rows"][0]["panels"][0]
        self.assertAlmostEqual(tile["share"], 1 / 3)
        self.assertRegex(tile["html"], '^<h2>说明</h2><p><strong>Bold</strong> &lt;img .* bad <a href="https://example')
        self.assertEqual(read_total(self.get(panel=0)), self.add_up("true"))
        for extension, expected in [("html", tile["html"]), ("svg", ">说明</text>"), ("txt", "\n• one\n")]:
            body = self.get(f"{self.path}.{extension}")
            self.assertIn(expected, body)
            self.assertEqual("<img src" in body, extension == "txt")
        self.db.run("CREATE OR REPLACE DASHBOARD shop AS ROW (TEXT 'only')")
        self.assertEqual(self.server.http(f"{self.path}.pdf")[1][:4], b"%PDF")

    def test_a_tenant_has_its_own_colours_and_logo(self):
        self.assertNotIn("#aa1155", self.get(f"{self.path}.svg"))
        logo = encode_png(80, 20)
        self.db.run(f"ALTER DATABASE {self.tenant} SET chart.palette = '#AA1155, #123'")
        self.db.run(f"ALTER DATABASE {self.tenant} SET chart.logo = '{logo}'")
        self.assertEqual([self.describe()[key] for key in ("accent", "logo")], ["#aa1155", logo])
        for url, arguments, is_used in [
            (f"{self.path}.svg", {}, True),
            (f"/charts/{self.tenant}/states.svg", {}, True),
            (f"/charts/{self.tenant}/states.svg", {"palette": "viridis"}, False),
            (f"/charts/{self.tenant}/states.svg", {"theme": "print"}, False),
        ]:
            self.assertEqual("#aa1155" in self.get(url, **arguments), is_used, arguments)
        self.assertIn(logo, self.get(f"{self.path}.svg"))
        self.assertIn(b"/Image", self.server.http(f"{self.path}.pdf")[1])
        # A picture of 400 million pixels, and one that is cut off.
        for broken in (encode_png(20_000, 20_000)[:60_000], logo[:70]):
            self.db.run(f"ALTER DATABASE {self.tenant} SET chart.logo = '{broken}'")
            self.assertEqual([self.server.http(f"{self.path}.{kind}")[0] for kind in ("pdf", "png")], [200, 200])
