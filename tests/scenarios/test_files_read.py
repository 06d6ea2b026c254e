"""Files as people and spreadsheets save them, read by the read_* functions and uploaded over HTTP."""

import datetime
import io
import json

import openpyxl
import pyarrow.parquet
from harness import ServerTest


def workbook(*sheets, epoch=None):
    """Each sheet is (name, state, rows). A cell is a value or (value, number format)."""
    book = openpyxl.Workbook()
    book.remove(book.active)
    if epoch:
        book.epoch = epoch
    for name, state, rows in sheets:
        sheet = book.create_sheet(name)
        sheet.sheet_state = state
        for r, row in enumerate(rows, 1):
            for c, value in enumerate(row, 1):
                if isinstance(value, tuple):
                    sheet.cell(r, c, value[0]).number_format = value[1]
                elif value is not None:
                    sheet.cell(r, c, value)
    book.active = len(sheets) - 1
    out = io.BytesIO()
    book.save(out)
    return out.getvalue()


def sheet(*rows, **options):
    return workbook(("Data", "visible", rows), **options)


class FileTest(ServerTest):
    def call(self, data, kind="csv", options=""):
        (self.server.files / f"f.{kind}").write_bytes(data.encode() if isinstance(data, str) else data)
        return f"read_{kind}('f.{kind}'{options and ', '}{options})"

    def upload(self, table, data, kind="csv", query=""):
        body = data.encode() if isinstance(data, str) else data
        status, answer = self.server.http(f"/api/v1/tables/{self.tenant}/{table}?format={kind}&{query}", "PUT", body)
        return status, json.loads(answer)

    def columns(self, table):
        return self.db.run(
            "SELECT string_agg(attname || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attnum) "
            f"FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0"
        )

    def check(self, data, rows, columns=None, warning=None, kind="csv", options=""):
        """Reads a file, and without options also uploads it into a new and into an existing table."""
        with self.subTest(data=data[:200], options=options):
            self.db.run("DROP TABLE IF EXISTS t, created")
            self.db.run(f"CREATE TABLE t AS SELECT * FROM {self.call(data, kind, options)}")
            notices = "\n".join(self.db.notices)
            self.assertEqual(self.db.run("SELECT * FROM t").replace("\n", ";"), rows)
            if columns:
                self.assertEqual(self.columns("t"), columns)
            if warning:
                self.assertIn(warning, notices)
            else:
                self.assertEqual(notices, "")
            if options:
                return
            self.db.run("DELETE FROM t")
            for table, query in (("created", "create=true"), ("t", "")):
                status, answer = self.upload(table, data, kind, query)
                self.assertEqual(status, 200, answer)
                self.assertEqual(self.db.run(f"SELECT * FROM {table}").replace("\n", ";"), rows)
                self.assertEqual(
                    "warnings" in answer and bool(query),
                    bool(warning and query),
                    answer,
                )
            self.assertEqual(self.columns("created"), self.columns("t"))

    def refuse(self, data, message, kind="csv", options=""):
        with self.subTest(data=data[:200]):
            self.assertIn(
                message,
                self.db.error(f"SELECT * FROM {self.call(data, kind, options)}"),
            )


class Parquet(FileTest):
    def test_a_nan_has_no_sign(self):
        file, nan = io.BytesIO(), float("nan")
        pyarrow.parquet.write_table(pyarrow.table({"x": [-nan, nan, 1.0]}), file)
        rows = self.call(file.getvalue(), "parquet")
        self.assertEqual(self.db.run(f"SELECT x, count(*) FROM {rows} WHERE x > 0 GROUP BY 1 ORDER BY 1"), "1|1\nNaN|2")


class Syntax(FileTest):
    def test_quotes(self):
        self.check(
            'id,item\n1,27" black\n2,Cable\n3,24" white\n',
            '1|27" black;2|Cable;3|24" white',
        )
        self.check(
            'id,item\n1,"Big" one\n2,"27" black"\n3,"A" and "B"\n',
            '1|"Big" one;2|27" black;3|"A" and "B"',
        )
        self.check('id, item\n1, "a, b"\n2, c\n', "1|a, b;2|c")
        self.refuse('id,item\n1,"open\n2,x\n3,"y"\n', "quote => ''")
        self.check('id,item\n1,"open\n2,x\n', '1|"open;2|x', options="quote => ''")
        self.refuse('id,item\n1,"a \\"b\\""\n', "escape => '\\'")
        self.check('id,item\n1,"a \\"b\\""\n', '1|a "b"', options="escape => '\\'")

    def test_copy_keeps_the_rules_of_postgresql(self):
        self.call('a"b,c"d\n\\.\nrest\n')
        self.db.run("CREATE TABLE c (a text); COPY c FROM 'f.csv' (FORMAT csv)")
        self.assertEqual(self.db.run("SELECT * FROM c"), "ab,cd")

    def test_lines(self):
        self.check("path\nC:\\data\n\\.\nD:\\more\n", "C:\\data;\\.;D:\\more")
        self.check("n\n1\n\n2\n\n\n", "1;;2")
        for text in (
            "a,b\n1,x\n2,y\n,\n,\n",
            "a,b\n1,x\n   \n2,y\n\x1a",
            "a,b,\n1,x,\n2,y,\n",
            "sep=;\r\na;b\r\n1;x\r\n2;y",
            "a, b\n1, x\n2, y\n",
        ):
            self.check(text, "1|x;2|y", "a bigint, b text")
        self.check("a,b\n1,x\n,\n2,y\n", "1|x;2|y", warning="the first in line 3")
        self.check("a,b\n1, x \n2,y\n", "1| x ;2|y")
        self.check("a,b\n1, x \n2,y\n", "1|x;2|y", options="trim_spaces => true")

    def test_short_rows(self):
        self.check("a,b,c\n1,x\n2,y,z\n3\n", "1|x|;2|y|z;3||", warning="too few fields")
        self.refuse("a,b\n1,x\n2", "null_padding => true")
        self.check("a,b\n1,x\n2", "1|x;2|", options="null_padding => true")
        self.refuse("a,b\n1\n2,y\n", "missing data", options="null_padding => false")

    def test_rows_across_read_blocks(self):
        text = "id,note\r\n" + "".join(f'{n},"é, ""{n}""\r\nx"\r\n{n},5" é\r\n' for n in range(20000))
        query = "SELECT count(*), count(*) FILTER (WHERE note IN (E'é, \"' || id || E'\"\\r\\nx', '5\" é')) FROM "
        self.assertEqual(
            self.db.run(query + self.call(text, options="sample_bytes => 999")),
            "40000|40000",
        )

    def test_delimiters(self):
        self.check(
            "Customer Name\nAnna Smith\nJosé Müller\n",
            "Anna Smith;José Müller",
            "Customer Name text",
        )
        self.check("price\n19,99\n4,5\n", "19.99;4.5")
        self.check("1;19,99\n2;4,51\n", "1|19.99;2|4.51")
        self.check("created at\n2024-01-02 10:00\n", "2024-01-02 10:00:00")
        self.check("name age\nAnna 30\n", "Anna|30", warning="split into columns at spaces")

    def test_encodings(self):
        for encoding, name, cities in (
            ("cp1252", "windows-1252", ["Köln", "Genève", "Málaga"]),
            ("gb18030", "GB18030", ["绿茶和红茶"] * 200),
            ("euc_jp", "EUC-JP", ["さいたま市", "つくば市", "いわき市"]),
            ("big5", "Big5", ["臺北市", "高雄市", "臺中市"]),
            ("shift_jis", "Shift_JIS", ["東京都", "大阪府"]),
            ("euc_kr", "EUC-KR", ["서울특별시", "부산광역시"]),
            ("cp1251", "windows-1251", ["Москва", "Самара", "Новосибирск"]),
        ):
            text = "id,city\n" + "".join(f"1,{city}\n" for city in cities)
            self.check(
                text.encode(encoding),
                ";".join(f"1|{city}" for city in cities),
                warning=f"guessed to be {name}",
            )
        for word in (
            "北京",
            "张三",
            "李",
            "男",
            "上海市浦东新区",
            "王堃的订单",
            "联通",
            "是",
            "销售额",
            "广州",
            "测试",
        ):
            with self.subTest(word=word):
                call = self.call(f"id,v\n1,{word}\n".encode("gb18030"))
                self.assertEqual(self.db.run(f"SELECT v FROM {call}"), word)
        self.check("a,b\n1,一二\n".encode("utf-16-le"), "1|一二")
        self.refuse("a\nMüller\n".encode() + "Köln\n".encode("cp1252"), "encoding =>")


class Layout(FileTest):
    def test_rows_above_the_header(self):
        for above in (
            "Sales report,,\n,,\n",
            "Report\n\n",
            "# Exported: 2024-01-02\n# By: A, B\n",
            "Details,,Values\n",
        ):
            text = above + "id,name,price\n1,A,1.5\n2,B,2\n"
            self.check(
                text,
                "1|A|1.5;2|B|2",
                "id bigint, name text, price double precision",
                "Use skip",
            )
        self.check(
            "Report\nof May\nby us\nid;n\n1;2\n",
            "1|2",
            "id bigint, n bigint",
            "starts at line 4",
        )
        self.check(
            "Date:,2024-01-02\nBy,Ann\n\na,b,c\n1,2,3\n",
            "1|2|3",
            warning="starts at line 4",
        )
        self.check(
            "Staff\n\nname,city\nAnna,Köln\n",
            "Anna|Köln",
            "name text, city text",
            "starts at line 3",
        )
        self.check('"odd\nx,y\na,b\n1,2\n', "1|2", "a bigint, b bigint", options="skip => 2")

    def test_headers(self):
        self.check(
            "region,2022,2023\nN,10,20\nS,30,40\n",
            "N|10|20;S|30|40",
            "region text, 2022 bigint, 2023 bigint",
        )
        self.check(
            "shop,1,2,3\ny,1.5,2.5,3.5\n",
            "y|1.5|2.5|3.5",
            "shop text, 1 double precision, 2 double precision, 3 double precision",
            "may be data",
        )
        self.check("Ann,2001,2002\nBob,1999,2005\n", "Ann|2001|2002;Bob|1999|2005")
        self.check(
            ",name,city\nx,Anna,Köln\n",
            "x|Anna|Köln",
            "column1 text, name text, city text",
        )
        self.check(",name\n0,Anna\n1,Bob\n", "0|Anna;1|Bob", "column1 bigint, name text")
        self.check("1,n/a\n2,5\n", "1|;2|5", warning="is read as NULL")
        self.check(
            "id,Sales,\n,Q1,Q2\n1,2,3\n",
            "1|2|3",
            "id bigint, Sales Q1 bigint, Sales Q2 bigint",
            "one header",
        )
        self.check(
            "name,mass\n,kg\nA,1\nB,2\n",
            "A|1;B|2",
            "name text, mass bigint",
            "row of units",
        )

    def test_totals(self):
        self.check(
            "name,n\nA,1\nB,2\nTotal,3\n",
            "A|1;B|2",
            warning="skipped as a row of totals",
        )
        self.check(
            "id,n\n1,1\n2,2\n合计,3\n",
            "1|1;2|2",
            "id bigint, n bigint",
            "skipped as a row of totals",
        )
        self.check(
            "name,n\nA,1\nB,2\nTotal,7\n",
            "A|1;B|2;Total|7",
            warning="may be a row of totals",
        )
        self.check(
            "name,n\nA,1\nB,2\nC,4\nAll,7\n",
            "A|1;B|2;C|4;All|7",
            warning="may be a row of totals",
        )
        self.check("name,n\nA,0\nB,0\nC,0\n,0\n", "A|0;B|0;C|0;|0")
        self.check("name,n\nA,1\nTotal,1\n", "A|1;Total|1", options="skip_footer => 0")
        self.check(
            "id,n\n1,1\nSource: us\n",
            "1|1",
            "id bigint, n bigint",
            options="skip_footer => 1",
        )

    def test_long_names(self):
        name = "长" * 21
        self.check(
            f"{name}甲,{name}乙\n1,2\n",
            "1|2",
            f"{name} bigint, {name[:20]}_2 bigint",
            f"{name[:20]}_2",
        )
        call = self.call(f'{{"{name}甲": 1, "{name}乙": 2}}', "json")
        self.assertEqual(self.db.run(f'SELECT "{name}甲", "{name[:20]}_2" FROM {call}'), "1|2")


class Values(FileTest):
    def column(self, values, rows, ty, warning=None, delimiter=",", **options):
        text = f"id{delimiter}v\n" + "".join(f'1{delimiter}"{value}"\n' for value in values)
        self.check(
            text,
            ";".join(f"1|{row}" for row in rows),
            f"id bigint, v {ty}",
            warning,
            **options,
        )

    def test_numbers(self):
        double = "double precision"
        self.column(
            ["19,99", "1.234,50", "1\u00a0000"],
            [19.99, 1234.5, 1000],
            double,
            delimiter=";",
        )
        self.column(["1,234.50", "19.99", "12,34,567"], [1234.5, 19.99, 1234567], double)
        self.column(["$19.99", "-$1,000.25", "($2.75)"], [19.99, -1000.25, -2.75], double)
        self.column(["１２", "\u22123", "4-", "(5)"], [12, -3, -4, -5], "bigint")
        self.column(["1.5E+03", "2e-1"], [1500, 0.2], double)
        self.column(["1,200", "950"], [1200, 950], "bigint", "decimal_separator => ','")
        self.column(
            ["1.201", "950"],
            [1.201, 950],
            double,
            "decimal_separator => ','",
            delimiter=";",
        )
        self.column(["1.200", "950"], [1200, 950], "bigint", options="decimal_separator => ','")
        self.check(
            "qty;price\n1.200;19,99\n950;4,50\n",
            "1200|19.99;950|4.5",
            warning="ambiguous",
        )

    def test_text_that_looks_typed(self):
        for values, warning in (
            (["1E5", "2E10", "12E3"], "may be a code"),
            (["10.100.100.100", "192.168.100.200"], "may be a code"),
            (["1", "about 2", "3"], '"about 2" (line 3) is not a number'),
            (["2024-01-02", "soon"], '"soon" (line 3) is not a date'),
            (["$1", "€2"], "another currency"),
            (["12 kg", "5 kg"], "has a unit"),
            (["01/02/2024", "03/04/2024"], "date_order"),
            (["23/01/2024", "01/23/2024"], "date_order"),
            (["3/5/24", "4/6/24"], "date_order"),
            (["007", "008", "123"], None),
            (["NA", "DE", "None"], None),
        ):
            self.column(values, values, "text", warning)

    def test_warning_explains_a_planning_error(self):
        call = self.call("v\n1\n2\nabout 3\n")
        self.assertIn("42883", self.db.error(f"SELECT sum(v) FROM {call}"))
        self.assertEqual(len([notice for notice in self.db.notices if "about 3" in notice]), 1)

    def test_missing_values(self):
        self.column(["1", "", " "], [1, "", ""], "bigint")
        self.column(["2024-03-05", ""], ["2024-03-05", ""], "date")
        for marker in ("n/a", "#N/A", "#DIV/0!", "NULL", "NA"):
            self.column(
                ["9", marker, "10"],
                [9, "", 10],
                "bigint",
                f'"{marker}" in column "v" is read as NULL',
            )
        self.column(
            ["9", "NaN", "inf"],
            [9, "NaN", "Infinity"],
            "double precision",
            "nullstr => 'NaN'",
        )
        self.column(["9", "NaN"], [9, ""], "bigint", options="nullstr => 'NaN'")

    def test_dates(self):
        for values in (
            ["05/03/2024", "23/01/2024"],
            ["3/5/2024", "1/23/2024"],
            ["05.03.2024", "23.01.2024"],
            ["2024年3月5日", "2024年1月23日"],
            ["5 Mar 2024", "23-JAN-2024"],
            ["March 5, 2024", "Jan 23, 2024"],
        ):
            self.column(values, ["2024-03-05", "2024-01-23"], "date")
        self.column(["05/03/2024"], ["2024-03-05"], "date", options="date_order => 'dmy'")
        self.column(
            ["05/03/24"],
            ["2024-03-05"],
            "date",
            options="date_order => 'dmy', columns => 'v date'",
        )
        self.check("a,b\n05/03/2024,23/01/2024\n", "2024-03-05|2024-01-23")
        self.column(
            ["1/23/2024 1:05 PM"],
            ["2024-01-23 13:05:00"],
            "timestamp without time zone",
        )
        self.column(["100:00:00", "-1:30:00"], ["100:00:00", "-01:30:00"], "interval")
        self.check("date,n\n45356,1\n", "45356|1", warning="spreadsheet date")

    def test_late_date_in_another_order(self):
        text = "v,n\n" + "23/01/2024,1\n" * 100 + "01/23/2024,1\n"
        self.refuse(text, "another order", options="sample_bytes => 500")

    def test_json(self):
        def check(text, *expected, **options):
            self.check(text, *expected, kind="json", **options)

        check(
            '{"p":19.99,"d":"2024-03-05"}\n{"p":"","d":""}\n',
            "19.99|2024-03-05;|",
            "p double precision, d date",
        )
        check('{"p":1}\n{"p":"2"}\n', "1;2", "p bigint")
        check(
            '{"p":1.5,"s":"NaN x"}\n{"p":NaN}\n{"p":-Infinity}',
            "1.5|NaN x;NaN|;-Infinity|",
            warning="NaN",
        )
        check('{"p":1}\n{"p":"x"}\n', "1;x", "p text", '"x" (value 2)')
        check('["id","name"]\n[1,"a"]\n[2,null]\n', "1|a;2|", "id bigint, name text")
        check('[1,"a"]\n[2,"b"]\n', "1|a;2|b", "column1 bigint, column2 text")
        check('[{"a":1}]\n[]\n[{"a":2}]\n', "1;2")
        stamps = '{"at":"2024-03-05T10:30:00.123456789+08:00"}\n{"at":"2024-03-05T05:00:00.5Z"}'
        check(
            stamps,
            "2024-03-05 02:30:00.123457+00;2024-03-05 05:00:00.5+00",
            warning="rounded to microseconds",
        )
        self.refuse('// note\n{"a":1}', "comment", "json")
        self.refuse('[{"a":1},]', "a comma follows", "json")

    def test_xlsx(self):
        def check(data, *expected, **options):
            self.check(data, *expected, kind="xlsx", **options)

        hours = [[(value, "[h]:mm:ss")] for value in (0.333333333333333, 0.0833333333333333, 100 / 24)]
        check(sheet(["v"], *hours), "08:00:00;02:00:00;100:00:00", "v interval")
        check(
            sheet(["v"], [(-0.0625, "[h]:mm")], epoch=datetime.datetime(1904, 1, 1)),
            "-01:30:00",
        )
        check(
            sheet(["v"], [(0.5, "h:mm")], [(1, "h:mm")]),
            "12:00:00;24:00:00",
            "v time without time zone",
        )
        check(
            sheet(["v"], [(1, "yyyy-mm-dd")], [(45356.9999999999, "yyyy-mm-dd")]),
            "1900-01-01;2024-03-06",
            "v date",
        )
        check(
            sheet(["bin", "n"], ["1E5", 1], ["2E10", "2"]),
            "1E5|1;2E10|2",
            "bin text, n bigint",
        )
        check(
            sheet(["id", "p"], [1, 7.25], [2, " "], [3, "#N/A"]),
            "1|7.25;2|;3|",
            "id bigint, p double precision",
        )
        check(
            sheet(["region", 2022, 2023], ["N", 1, 2]),
            "N|1|2",
            "region text, 2022 bigint, 2023 bigint",
        )
        check(
            sheet(["Report"], [], [None, "id", "n"], [None, 1, 2]),
            "1|2",
            "id bigint, n bigint",
            "starts at line 3",
        )
        data = ("Data", "visible", [["id", "n"], [1, 2]])
        check(
            workbook(("Lookup", "hidden", [["x"], [0]]), ("Empty", "visible", []), data),
            "1|2",
        )
        check(
            workbook(("Notes", "visible", [["About"], ["this"]]), data),
            "this",
            warning="other sheets are Data",
        )


class Upload(FileTest):
    def test_header_names(self):
        self.db.run('CREATE TABLE o (order_id int, note text, "aB" int, ab int)')
        for header in (
            "ORDER_ID,NOTE",
            "Order Id, Note ",
            "orderId,note",
            "order-id,note,",
        ):
            self.assertEqual(self.upload("o", f"{header}\n1,x\n"), (200, {"rows": 1}))
        self.assertEqual(self.upload("o", '{"Order ID": 1, "NOTE": "x"}', "json"), (200, {"rows": 1}))
        self.assertEqual(self.db.run("SELECT order_id, note, count(*) FROM o GROUP BY 1, 2"), "1|x|5")
        self.assertEqual(self.upload("o", "aB\n1\n")[0], 200)
        self.assertEqual(self.upload("o", "AB\n1\n")[1]["error"]["code"], "42702")
        self.assertEqual(self.upload("o", "note,Note\nx,y\n")[1]["error"]["code"], "42701")
        self.assertIn(
            "ignore_unknown_columns",
            self.upload("o", "order_id,more\n1,x\n")[1]["error"]["detail"],
        )
        self.assertEqual(
            self.upload("o", "more,order_id\nx,1\n", query="ignore_unknown_columns"),
            (200, {"rows": 1}),
        )

    def test_an_upload_replaces_all_rows_or_none(self):
        self.assertEqual(self.upload("r", "id\n1\n2\n", query="create&replace"), (200, {"rows": 2}))
        self.assertEqual(self.upload("r", "{}", "json", "replace")[1]["error"]["code"], "22P04")
        self.db.run("ALTER TABLE r ADD PRIMARY KEY (id)")
        self.assertEqual(self.upload("r", "id\n2\n3\n", query="replace"), (200, {"rows": 2}))
        for data, query, code in [
            ("id\n4\nx\n", "", "22P02"),
            ("id\n4\n4\n", "", "23505"),
            ("id\nx\n", "on_error=ignore", "22P04"),
        ]:
            self.assertEqual(self.upload("r", data, query=f"replace&{query}")[1]["error"]["code"], code)
        self.db.run("CREATE ROLE writer; GRANT INSERT ON r TO writer; CREATE ROLE keeper; GRANT ALL ON r TO keeper")
        for name, role, scope, status in (
            ("a", "writer", "write", 403),
            ("b", "keeper", "ingest", 403),
            ("c", "keeper", "write", 200),
        ):
            self.assertEqual(self.db.run("SELECT id FROM r ORDER BY 1"), "2\n3")
            [(_, key)] = self.db.rows(f"CREATE API KEY {name} FOR ROLE {role} WITH (scope = '{scope}')")
            path, headers = f"/api/v1/tables/{self.tenant}/r?format=csv&replace", {"Authorization": f"Bearer {key}"}
            self.assertEqual(self.server.http(path, "PUT", b"id\n9\n", headers=headers)[0], status)
        self.assertEqual(self.db.run("TABLE r"), "9")

    def test_declared_types(self):
        self.db.run("CREATE TABLE d (n int, day date, code text, tags text[])")
        status, answer = self.upload("d", "n,day,code\n12.0,01/02/2024,1.10\n")
        self.assertIn("DateStyle", answer["warnings"][0]["message"])
        self.assertEqual(
            self.upload("d", "n,day\n1,01/02/2024\n", query="date_order=dmy"),
            (200, {"rows": 1}),
        )
        self.assertEqual(self.upload("d", '{"tags": ["a,\\"b", null]}', "json"), (200, {"rows": 1}))
        self.assertEqual(
            self.db.run("TABLE d"),
            '12|2024-01-02|1.10|\n1|2024-02-01||\n|||{"a,\\"b",NULL}',
        )
        self.db.run("CREATE TABLE p (price numeric(6,2))")
        self.assertIn(
            "read as NULL",
            self.upload("p", "price\nNaN\n")[1]["warnings"][0]["message"],
        )
        status, answer = self.upload("d", "n\n1.5\n")
        self.assertEqual((status, answer["error"]["code"]), (400, "22P02"))

    def test_create(self):
        status, answer = self.upload("made", "a\n1\n")
        self.assertEqual(status, 404)
        self.assertIn("create=true", answer["error"]["detail"])
        self.assertEqual(
            self.upload("made", "a\n" + "1\n" * 99 + "x\n", query="create=true&sample_bytes=50")[0],
            400,
        )
        self.assertEqual(self.upload("made", "", query="create=true")[0], 400)
        self.assertEqual(self.upload("made", "a\n1\n", query="create=perhaps")[0], 400)
        self.assertIn("42P01", self.db.error("TABLE made"))
        for _ in range(2):
            self.assertEqual(
                self.upload("made", 'a,b"; --\n1,x\n', query="create=true&columns=a%20text")[0],
                200,
            )
        self.assertEqual(self.columns("made"), 'a text, b"; -- text')
        self.assertEqual(self.db.run("SELECT count(*) FROM made"), "2")

    def test_create_needs_the_privilege(self):
        self.db.run("CREATE ROLE ann LOGIN PASSWORD 'secret'")
        path = f"/api/v1/tables/{self.tenant}/made?format=csv&create=true"
        self.assertEqual(self.server.http(path, "PUT", b"a\n1\n", login="ann:secret")[0], 403)
        self.db.run("GRANT CREATE ON SCHEMA public TO ann")
        self.assertEqual(self.server.http(path, "PUT", b"a\n1\n", login="ann:secret")[0], 200)


class WithoutFileRoot(FileTest):
    @classmethod
    def settings(cls):
        return {"file_root": ""}

    def test_create(self):
        self.assertIn("55000", self.db.error("SELECT * FROM read_csv('f.csv')"))
        self.assertEqual(self.upload("made", "a\n1\n", query="create"), (200, {"rows": 1}))
        self.assertEqual(self.db.run("SELECT a + 1 FROM made"), "2")
