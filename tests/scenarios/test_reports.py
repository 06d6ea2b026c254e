"""Reports in every format, read back by other programs; over HTTP, by mail and through a dump."""

import csv
import datetime as dt
import email
import email.policy
import io
import json
import re
import subprocess
import urllib.parse
import zipfile
from decimal import Decimal
from html.parser import HTMLParser

from browser import Browser
from harness import Server, ServerTest, wait_for
from mocks import SmtpMock
from reports import SHOP, copy_out, open_book, read_pages, render

PROGRAMS = "/usr/lib/postgresql/15/bin"
DETAILS = "SELECT region, city, amount FROM orders WHERE month = '2026-11-01' ORDER BY 1, 2"
MARKUP = ["=1+1", "+SUM(A1)", "@cmd", "<script>alert(1)</script>", "**bold** [a](https://example.com)", "# `x` {{ y }}"]


class Page(HTMLParser):
    def __init__(self, html):
        super().__init__()
        self.tags, self.links, self.texts = [], [], []
        self.feed(html.decode())

    def handle_starttag(self, tag, attrs):
        self.tags.append(tag)
        self.links += [value for name, value in attrs if tag == "a" and name == "href"]

    def handle_data(self, data):
        self.texts.append(data)


def list_attachments(raw):
    mail = email.message_from_bytes(raw, policy=email.policy.default)
    return mail, {part.get_filename(): part.get_payload(decode=True) for part in mail.iter_attachments()}


def add_channel(test, db, **behaviour):
    receiver = SmtpMock(**behaviour)
    test.addCleanup(receiver.close)
    db.run(f"""CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {receiver.port}, tls = 'none',
               sender = 'db@example.com', recipients = 'a@example.com')""")
    return receiver


class Reports(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1", "public_url": "https://data.example.com"}

    def get(self, file):
        return Browser(self.server).get(f"/reports/{self.tenant}/{urllib.parse.quote(file, safe='?=&')}")

    def test_pdf_has_every_row_once(self):
        self.db.run(SHOP)
        pdf, warnings = render(self.db, "monthly", "pdf")
        pages = read_pages(pdf)
        self.assertEqual(warnings, [])
        self.assertGreater(len(pages), 3)
        total = Decimal(self.db.run("SELECT sum(amount) FROM orders WHERE id > 0"))
        for text in ("月度经营报告", "概览", f"{total}", "每日营收"):
            self.assertIn(text, pages[0])
        self.assertNotIn("明细", pages[0])
        for number, page in enumerate(pages, 1):
            self.assertIn(f"第{number}页，共{len(pages)}页", page.replace(" ", ""))
        for page in pages[1:]:
            self.assertRegex(page, r"region +city +amount\n+ *华")
        found = re.findall(r"(城市\d+号) +([\d,.]+)", "".join(pages).replace("城市 ", "城市").replace(" 号", "号"))
        self.assertEqual(found, [(city, f"{Decimal(amount):,}") for _, city, amount in self.db.rows(DETAILS)])
        for region, amount in self.db.rows("SELECT region, sum(amount) FROM orders WHERE id > 0 GROUP BY 1"):
            self.assertRegex("".join(pages), f"{region} *小计 +{Decimal(amount):,}")
        self.assertRegex(pages[-1], f"合计 +{total:,}")
        command = ["pdftohtml", "-xml", "-stdout", "-i", "-l", "1", self.server.files / "monthly.pdf"]
        command[-1].write_bytes(pdf)
        outline = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        self.assertEqual(re.findall(r'<item page="(\d+)">(.*?)<', outline), [("1", "概览"), ("2", "明细")])
        self.assertNotIn(b"/Subtype /Image", pdf)

    def test_pdf_breaks_lines_and_reports_missing_glyphs(self):
        self.db.run("""CREATE REPORT prose WITH (page = 'A5') AS TEXT $${{ '营收增长，利润（含税）上升。' * 40 }}𠮷$$,
                       TABLE (SELECT string_agg('w' || n, ' ' ORDER BY n) AS words FROM generate_series(1, 900) n)""")
        pdf, warnings = render(self.db, "prose", "pdf")
        text = "".join(read_pages(pdf))
        self.assertNotRegex(text, r"(?m)^ *[，。）]|（$")
        self.assertEqual(re.sub(r"\s", "", text).count("利润（含税）"), 40)
        self.assertEqual(re.findall(r"w(\d+)", text), [str(n) for n in range(1, 901)])
        self.assertEqual(warnings, ["no font has the characters 𠮷; add one to chart_font_dir"])

    def test_pdf_has_european_letters(self) -> None:
        letters = "".join(map(chr, range(0x100, 0x180))) + "șțέї₹₽"
        self.db.run(f"CREATE REPORT letters AS TEXT $${letters}$$")
        pdf, warnings = render(self.db, "letters", "pdf")
        self.assertIn(letters, re.sub(r"\s", "", "".join(read_pages(pdf))))
        self.assertEqual(warnings, [])

    def test_workbook_equals_the_query(self):
        self.db.run(SHOP)
        xlsx, _ = render(self.db, "monthly", "xlsx")
        formulas, values = open_book(xlsx), open_book(xlsx, data_only=True)
        self.assertEqual(values.sheetnames, ["概览", "明细", "图表数据"])
        rows = list(values["明细"].values)
        expected = [(region, city, float(amount)) for region, city, amount in self.db.rows(DETAILS)]
        self.assertEqual([row for row in rows if row[1]], [("region", "city", "amount"), *expected])
        sums = self.db.rows("""SELECT coalesce(region || ' 小计', '合计'), sum(amount) FROM orders WHERE id > 0
                               GROUP BY ROLLUP (region) ORDER BY region""")
        self.assertEqual([row for row in rows if not row[1]], [(label, None, float(n)) for label, n in sums])
        sheet = formulas["明细"]
        self.assertEqual(
            [cell.value for cell in sheet["C"] if cell.data_type == "f"],
            [f"=SUBTOTAL(9,C{first}:C{last})" for first, last in ((2, 51), (53, 102), (104, 153), (2, 154))],
        )
        self.assertEqual((sheet.freeze_panes, sheet.auto_filter.ref), ("A2", "A1:C154"))
        self.assertGreaterEqual(sheet.column_dimensions["B"].width, 10)
        self.assertEqual([type(chart).__name__ for chart in formulas["概览"]._charts], ["LineChart", "BarChart"])
        regions = self.db.rows("SELECT region, sum(amount) FROM orders GROUP BY 1")
        self.assertLessEqual({(region, float(n)) for region, n in regions}, set(values["图表数据"].values))

    def test_other_charts_are_pictures_and_sheet_names_are_valid(self):
        self.db.run("""CREATE CHART figure AS SELECT 5 AS n VISUALISE DRAW kpi;
                       CREATE REPORT r AS ROW (figure) HEIGHT 100, TABLE 'a/b' (SELECT 1), TABLE 'A_B' (SELECT 2),
                       TABLE 'History' (SELECT 3),
                       TABLE (SELECT 12345678901234567 AS n UNION ALL SELECT 1) TOTAL (n)""")
        xlsx, warnings = render(self.db, "r", "xlsx")
        book = open_book(xlsx)
        self.assertEqual(book.sheetnames, ["Overview", "a_b", "A_B (2)", "History (2)", "Table 4"])
        self.assertIn("xl/media/image1.png", zipfile.ZipFile(io.BytesIO(xlsx)).namelist())
        self.assertEqual(book["Table 4"]["A4"].value, "12345678901234568")
        self.assertEqual(warnings, ['column "n" has numbers of more than 15 digits, written as text'])

    def test_copy_writes_typed_cells(self):
        cases = [
            ("42", 42),
            ("999999999999999::bigint", 999999999999999),
            ("9007199254740993", "9007199254740993"),
            ("-1200.50", -1200.5),
            ("0.1::float8 + 0.2", 0.1 + 0.2),
            ("'NaN'::float8", "NaN"),
            ("true", True),
            ("NULL::int", None),
            ("' 007 '", " 007 "),
            ("E'北京\\n上海'", "北京\n上海"),
            ("date '2026-11-01'", dt.datetime(2026, 11, 1)),
            ("date '1899-12-31'", "1899-12-31"),
            ("date 'infinity'", "infinity"),
            ("time '12:30:15'", dt.time(12, 30, 15)),
            ("timestamp '2026-11-01 12:30:15.25'", dt.datetime(2026, 11, 1, 12, 30, 15, 250000)),
            ("timestamptz '2026-11-01 00:00+00'", dt.datetime(2026, 11, 1, 8)),
            ("ARRAY[1, 2]", "{1,2}"),
            *((f"'{text}'", text) for text in MARKUP),
        ]
        self.db.run("SET TIME ZONE 'Asia/Shanghai'; SET DateStyle = German")
        query = "SELECT " + ", ".join(f'{sql} AS "=c{n}"' for n, (sql, _) in enumerate(cases))
        sheet = open_book(copy_out(self.db, f"COPY ({query}) TO STDOUT (FORMAT xlsx, SHEET '数据')"))["数据"]
        self.assertEqual([cell.value for cell in sheet[2]], [value for _, value in cases])
        self.assertNotIn("f", {cell.data_type for row in sheet for cell in row})

    def test_copy_to_a_file_and_its_errors(self):
        self.db.run(SHOP)
        self.assertEqual(self.db.raw.execute("COPY orders TO 'orders.xlsx' (FORMAT xlsx)").statusmessage, "COPY 151")
        summary = "SELECT count(*), sum(amount)::numeric(12, 2), max(day), max(city) FROM "
        self.assertEqual(self.db.run(summary + "read_xlsx('orders.xlsx')"), self.db.run(summary + "orders"))
        for options, expected in (("", [("a",)]), (", HEADER false", [])):
            empty = copy_out(self.db, f"COPY (SELECT 1 AS a WHERE false) TO STDOUT (FORMAT xlsx{options})")
            self.assertEqual(list(open_book(empty).active.values), expected)
        for source, options, expected in (
            ("(SELECT 1 / (n - 9000) FROM generate_series(1, 9000) n)", "", "22012"),
            ("(SELECT repeat('x', 32768))", "", "54000"),
            ("orders", ", DELIMITER ';'", "0A000"),
            ("orders", ", HEADER maybe", "42601"),
        ):
            self.assertEqual(self.db.error(f"COPY {source} TO 'bad.xlsx' (FORMAT xlsx{options})")[:5], expected)
        self.db.run("SET temp_file_limit = '64kB'")
        large = "COPY (SELECT repeat('x', 30000) FROM generate_series(1, 100)) TO 'bad.xlsx' (FORMAT xlsx)"
        self.assertEqual(self.db.error(large)[:5], "53400")
        self.assertEqual(list(self.server.files.rglob("*bad*")), [])

    def test_markup_and_formulas_stay_text(self):
        self.db.run("CREATE TABLE notes (n int, note text)")
        self.db.raw.cursor().executemany("INSERT INTO notes VALUES (%s, %s)", list(enumerate(MARKUP)))
        self.db.run("""CREATE REPORT r WITH (title = '<i>T</i>') AS TEXT $$
            {% for row in rows %}
            - {{ row.note }}
            {% endfor %}

            <img src=x> [bad](javascript:alert(1)) [good](https://example.org/) `{{ rows[4].note }}`
        $$ USING (SELECT note FROM notes ORDER BY n), TABLE '<b>' (SELECT note AS "<u>" FROM notes ORDER BY n)""")
        page = Page(render(self.db, "r", "html")[0])
        self.assertEqual({"script", "img", "strong", "i", "b", "u"} & set(page.tags), set())
        self.assertEqual((page.links, page.tags.count("li")), (["https://example.org/"], len(MARKUP)))
        self.assertEqual([page.texts.count(text) for text in MARKUP], [2, 2, 2, 2, 3, 2])
        text = "".join(read_pages(render(self.db, "r", "pdf")[0]))
        self.assertEqual([text.count(value) for value in MARKUP[:4]], [2] * 4)
        book = open_book(render(self.db, "r", "xlsx")[0])
        self.assertEqual([row[0] for row in book["<b>"].values], ["<u>", *MARKUP])
        self.assertNotIn("f", {cell.data_type for sheet in book for row in sheet for cell in row})
        rows = list(csv.reader(io.StringIO(render(self.db, "r", "csv")[0].decode("utf-8-sig"))))
        self.assertEqual([row[0] for row in rows[1:]], ["'" + text for text in MARKUP[:3]] + MARKUP[3:])

    def test_http(self):
        self.db.run(SHOP + "ALTER REPORT monthly RENAME TO 月报")
        response = self.get("月报.csv?p_month=2026-10-01&block=明细")
        self.assertEqual(response.body.decode(), "\ufeffregion,city,amount\r\n华东,上海,1200.50\r\n")
        self.assertEqual(response.headers["Content-Type"], "text/csv; charset=utf-8")
        disposition = urllib.parse.unquote(response.headers["Content-Disposition"])
        self.assertEqual(disposition, "attachment; filename=\"__.csv\"; filename*=UTF-8''月报.csv")
        blocks = json.loads(self.get("月报.json?p_month=2026-10-01").body, parse_float=str)["blocks"]
        self.assertEqual([block["type"] for block in blocks], ["text", "chart", "chart", "table"])
        self.assertEqual(blocks[0]["text"], "概览\n本月营收 1200.50 元。")
        self.assertEqual(blocks[1]["chart"]["data"], [{"day": "2026-10-05", "revenue": "1200.5"}])
        self.assertEqual(blocks[3]["total"], {"amount": "1200.50"})
        self.assertIn("No rows", self.get("月报?p_month=&locale=en").body.decode())
        for file, expected in (
            ("nothing.pdf", "404 42704"),
            ("月报.pdf?p_other=1", "400 22023"),
            ("月报.pdf?p_month=soon", "400 22007"),
            ("月报.csv?block=none", "400 22023"),
            ("月报.csv?tz=Mars", "400 22023"),
            ("月报.csv?run=none", "404 42704"),
        ):
            self.assertEqual(self.get(file).outcome[:9], expected, file)

    def test_a_failing_block_fails_the_report_and_sends_nothing(self):
        self.db.run("""CREATE TABLE t (n int); INSERT INTO t VALUES (0);
                       CREATE CHART ratio AS SELECT 1 / n AS ratio FROM t;
                       CREATE REPORT good AS TABLE (TABLE t);
                       CREATE REPORT bad AS TABLE (TABLE t), ROW (ratio)""")
        receiver = add_channel(self, self.db)
        for kind in ("pdf", "xlsx", "html", "json"):
            response = self.get(f"bad.{kind}")
            self.assertEqual(response.outcome, "400 22012 division by zero")
            self.assertEqual(response.json["error"]["detail"], "block 2 of report bad")
        self.assertEqual(self.db.error("EXECUTE CHANNEL mail WITH (report = 'good.csv, bad.pdf')")[:5], "22012")
        self.db.run("BEGIN; EXECUTE CHANNEL mail WITH (report = 'good.csv'); ROLLBACK")
        counts = "SELECT (SELECT count(*) FROM sys.report_runs), (SELECT count(*) FROM sys.notifications)"
        self.assertEqual((self.db.run(counts), receiver.mails), ("0|0", []))

    def test_a_report_can_be_cancelled(self):
        self.db.run("CREATE REPORT endless AS TABLE (SELECT n FROM generate_series(1, 100000000000) n)")
        self.db.run("SET statement_timeout = '300ms'")
        self.assertEqual(self.db.error("SELECT length(content) FROM report('endless', 'xlsx')")[:5], "57014")
        self.assertEqual(
            self.db.error("COPY (SELECT generate_series(1, 1000000)) TO 'x.xlsx' (FORMAT xlsx)")[:5], "57014"
        )
        self.db.run("RESET statement_timeout")
        self.assertRegex(self.db.error("SELECT length(content) FROM report('endless')"), "^54000 .* 50000 rows .* xlsx")

    def test_privileges_policies_and_masks(self):
        self.db.run(
            SHOP
            + """CREATE ROLE north LOGIN;
            ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
            CREATE POLICY own ON orders TO north USING (region = '华北');
            CREATE MASKING POLICY stars (v text) RETURNS text AS CASE WHEN current_user = 'north' THEN '***' ELSE v END;
            ALTER TABLE orders ALTER COLUMN city SET MASKING POLICY stars"""
        )
        north = self.server.connect(self.tenant, "north")
        self.addCleanup(north.close)

        def list_regions(db):
            text = render(db, "monthly", "json")[0].decode()
            return sorted(set(re.findall("华[东北南]", text))), "城市" in text

        self.assertEqual(north.error("SELECT * FROM report('monthly')")[:5], "42501")
        self.assertEqual(north.run("SELECT count(*) FROM sys.reports"), "0")
        self.db.run("GRANT SELECT ON REPORT monthly TO north")
        self.assertEqual(list_regions(self.db), (["华东", "华北", "华南"], True))
        self.assertEqual(list_regions(north), (["华北"], False))
        for sql in ("TABLE orders", "SELECT * FROM chart('by_region')", "DROP REPORT monthly"):
            self.assertEqual(north.error(sql)[:5], "42501", sql)

        signed = north.run("SELECT report_url('monthly.csv?p_month=2026-11-01')")
        browser = Browser(self.server)
        self.assertEqual(set(re.findall("华.", browser.get(signed).body.decode())), {"华北"})
        for changed in (signed.replace("-11-", "-10-"), signed.replace(".csv", ".json"), signed + "&block=x"):
            self.assertIn(browser.get(changed).status, (401, 403), changed)

        add_channel(self, self.db)
        self.db.run("EXECUTE CHANNEL mail WITH (report = 'monthly.csv')")
        run = self.db.run("SELECT run_id FROM sys.report_runs")
        self.assertEqual(north.run("SELECT count(*) FROM sys.report_runs"), "0")
        self.assertEqual(north.error(f"SELECT * FROM report('monthly', run => '{run}')")[:5], "42704")

        self.db.run("ALTER REPORT monthly SET (policies = 'owner')")
        self.assertEqual(list_regions(north)[0], ["华东", "华北", "华南"])
        self.db.run("REVOKE SELECT ON REPORT monthly FROM north")
        self.assertEqual(browser.get(signed).outcome[:9], "403 42501")

    def test_a_schedule_mails_the_report(self):
        self.db.run(SHOP)
        receiver = add_channel(self, self.db)
        self.db.run("""CREATE SCHEDULE send CRON '0 8 1 1 *'
                       DO EXECUTE CHANNEL mail WITH (report = 'monthly.pdf, monthly.xlsx?p_month=2026-10-01')""")
        self.db.run("EXECUTE SCHEDULE send")
        mail, files = list_attachments(wait_for(lambda: receiver.mails, 120)[0][1])
        self.assertEqual((mail["Subject"], list(files)), ("月度经营报告", ["monthly.pdf", "monthly.xlsx"]))
        self.assertIn("概览", read_pages(files["monthly.pdf"])[0])
        self.assertEqual(open_book(files["monthly.xlsx"])["明细"]["B2"].value, "上海")
        runs = self.db.rows("SELECT run_id, file_name, bytes, parameters ->> 'p_month' FROM sys.report_runs ORDER BY 2")
        self.assertEqual([month for *_, month in runs], ["2026-11-01", "2026-10-01"])
        for run, name, size, _ in runs:
            self.assertEqual((self.get(f"{name}?run={run}").body, int(size)), (files[name], len(files[name])))

    def test_a_large_file_is_mailed_as_a_link(self):
        self.db.run("""CREATE TABLE t AS SELECT n FROM generate_series(1, 11) n;
                       CREATE REPORT big AS TABLE 'all' (SELECT n, repeat('x', 1000000) AS x FROM t ORDER BY n),
                       TABLE 'few' (SELECT 1 AS one)""")
        receiver = add_channel(self, self.db)
        self.db.run("EXECUTE CHANNEL mail WITH (report = 'big.json, big.csv?block=few'); DELETE FROM t")
        mail, files = list_attachments(wait_for(lambda: receiver.mails, 120)[0][1])
        self.assertEqual(files, {"big.csv": "\ufeffone\r\n1\r\n".encode()})
        link = re.search(r"https://data\.example\.com(\S+)", mail.get_body(("plain",)).get_content())[1]
        rows = Browser(self.server).get(link).json["blocks"][0]["rows"]
        self.assertEqual(rows, [{"n": n, "x": "x" * 1000000} for n in range(1, 12)])

    def test_a_retry_after_a_crash_sends_the_same_bytes(self):
        server = Server(outbound_allow="127.0.0.1")
        self.addCleanup(server.close)
        db = server.connect()
        replies = {"a@example.com": ["451 later"] * 1000}
        receiver = add_channel(self, db, replies=replies)
        db.run("CREATE TABLE t AS SELECT 1 AS n; CREATE REPORT r AS TABLE (TABLE t)")
        db.run("EXECUTE CHANNEL mail WITH (report = 'r.csv')")
        wait_for(lambda: receiver.greetings)
        db.run("UPDATE t SET n = 2; DROP REPORT r")
        db.close()
        server.kill()
        replies["a@example.com"].clear()
        server.start()
        delivered = wait_for(lambda: [raw for accepted, raw in receiver.mails if accepted], 120)
        self.assertEqual(list_attachments(delivered[0])[1], {"r.csv": "\ufeffn\r\n1\r\n".encode()})

    def test_dump_and_restore(self):
        self.db.run(SHOP + "CREATE ROLE readers; GRANT SELECT ON REPORT monthly TO readers")
        self.db.run("CREATE DATABASE restored")
        self.db.run("COMMENT ON REPORT monthly IS '每月'")
        server = ["-h", "127.0.0.1", "-p", str(self.server.port), "-U", "sightline"]
        script = subprocess.run([f"{PROGRAMS}/pg_dump", *server, self.tenant], capture_output=True, check=True).stdout
        restore = [f"{PROGRAMS}/psql", *server, "-XqvON_ERROR_STOP=1", "restored"]
        done = subprocess.run(restore, input=script, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        copy = self.server.connect("restored")
        self.addCleanup(copy.close)
        for sql in ("SHOW CREATE REPORT monthly", "SELECT comment, privileges FROM sys.objects WHERE kind = 'report'"):
            self.assertEqual(copy.rows(sql), self.db.rows(sql))
        self.assertEqual(render(copy, "monthly", "csv"), render(self.db, "monthly", "csv"))
        self.assertEqual(copy.error("DROP CHART daily")[:5], "2BP01")
