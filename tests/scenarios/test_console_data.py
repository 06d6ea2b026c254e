"""The console's SQL editor and its Tables page, and the options of uploads that they use."""

import json
import re
from pathlib import Path

from console import ConsoleTest, choose_file, click, soak_only
from harness import wait_for
from playwright.sync_api import expect

SALES = """
CREATE TABLE sales (id int PRIMARY KEY, day date NOT NULL, region text, revenue numeric(10, 2) DEFAULT 0);
INSERT INTO sales
SELECT n, date '2025-01-01' + n / 2, (ARRAY['华东', '华北'])[n % 2 + 1], 900 + n * 15 + n * n % 17 * 90
FROM generate_series(1, 120) n"""
BY_REGION = "SELECT region, sum(revenue) AS revenue FROM sales GROUP BY 1 ORDER BY 1"
CSV = "城市,销量\n北京,12\n上海,30\n广州,很多\n深圳,7\n"


def write(page, sql):
    page.get_by_role("textbox", name=re.compile("SQL (text|文本)")).press("Control+a")
    page.keyboard.insert_text(sql)


def run(page, sql):
    write(page, sql)
    page.keyboard.press("Control+Shift+Enter")


class DataTest(ConsoleTest):
    def test_query_error_and_cancel(self):
        for language, missing, stop, cancelled in [
            ("en", "The column does not exist", "Cancel query", "The statement was cancelled"),
            ("zh", "列不存在", "取消查询", "语句已取消"),
        ]:
            page = self.open("sql", language)
            write(page, "SELECT 1 / 0;\nSELECT 9007199254740993, 0.10, ';', NULL, '[9007199254740993]'::jsonb; -- end")
            page.keyboard.press("Control+Enter")
            expect(page.get_by_role("cell")).to_have_text(
                ["9007199254740993", "0.10", ";", "NULL", "[9007199254740993]"]
            )

            run(page, "SELECT 1;\nSELECT '😀中', amont FROM (SELECT 1 AS amount) t; CREATE TABLE never ()")
            expect(page.get_by_role("alert")).to_contain_text(f"{missing} 42703")
            expect(page.get_by_role("alert")).to_contain_text("Perhaps you meant")
            expect(page.locator(".sql-error")).to_have_text("amont")
            self.assertEqual(self.db.run("SELECT to_regclass('never')"), "")

            run(page, "SELECT pg_sleep(600)")
            sleeping = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query = 'SELECT pg_sleep(600)'"
            wait_for(lambda sleeping=sleeping: self.db.run(sleeping) == "1")
            click(page, stop)
            expect(page.get_by_role("alert")).to_contain_text(cancelled)
            self.assertEqual(self.db.run(sleeping), "0")

    def test_a_query_that_acts_runs_once(self):
        self.db.run("CREATE SEQUENCE s; CREATE VIEW drawn AS SELECT nextval('s') * 100 AS n")
        page = self.open("sql?view=chart")
        for count, sql in enumerate(["SELECT 'a' AS k, n FROM drawn", "SELECT 'b' AS k, n FROM drawn VISUALISE"], 1):
            run(page, sql)
            expect(page.get_by_role("img", name=re.compile(f"{count}00"))).to_be_visible()
            page.set_viewport_size({"width": 1440 - 200 * count, "height": 900})
        run(page, "TABLE drawn")
        expect(page.get_by_role("img", name=re.compile("300"))).to_be_visible()
        click(page, "Table", "tab")
        click(page, "Download")
        click(page, "All rows as CSV", "menuitem")
        expect(page.get_by_role("alert")).to_contain_text("not run a second time")
        self.assertEqual(self.db.run("SELECT last_value FROM s"), "3")

    def test_forms_and_uploads_have_the_editors_time_zone(self):
        self.db.run("CREATE CHANNEL ops TYPE log; CREATE TABLE events (at timestamptz)")
        page = self.open("tables/upload?table=public.events")
        choose_file(page, "events.csv", "at\n2027-01-01 07:30:00\n")
        click(page, "Load")
        wait_for(lambda: self.db.run("TABLE events") == "2026-12-31 23:30:00+00")
        page.goto(self.build_url("sql"))
        for name, setting, day in ("own", "", "2027-01-01"), ("set", "SET TIME ZONE 'America/New_York';", "2026-12-31"):
            run(page, f"{setting} SELECT at::date AS day FROM events")
            expect(page.get_by_role("cell")).to_have_text(day)
            click(page, "Save as")
            click(page, "Save as alert", "menuitem")
            page.get_by_label("Name").fill(name)
            page.get_by_label("Key column").select_option("day")
            page.get_by_label("Run every").select_option("1 day")
            expect(page.get_by_role("dialog")).to_contain_text("nobody is notified")
            page.get_by_label("Channels", exact=True).select_option("ops")
            click(page, "Create")
            days = f"""SELECT labels->>'day' FROM sys.alert_instances JOIN sys.alerts a USING (alert_id)
                       WHERE a.name = '{name}'"""
            self.assertEqual(wait_for(lambda days=days: self.db.run(days)), day)
            click(page, "SQL editor", "link")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.notifications"), "2")

    def test_a_saved_chart_can_declare_parameters(self):
        self.db.run(SALES)
        page = self.open("sql?view=chart")
        run(page, "SELECT count(*) AS n FROM sales")
        click(page, "Save as chart")
        page.get_by_label("Name").fill("total")
        page.get_by_label("Parameters", exact=True).fill("p_region text DEFAULT NULL")
        page.get_by_label("Query", exact=True).fill("SELECT count(*) AS n FROM sales WHERE region = p_region")
        click(page, "Create")
        page.get_by_label("p_region").fill("华东")
        expect(page.get_by_role("group", name="total")).to_contain_text("60")

    def test_long_result(self):
        page = self.open("sql")
        run(page, "SELECT n FROM generate_series(1, 100000000000) n")
        expect(page.get_by_text("First 10,000 rows")).to_be_visible()
        page.get_by_role("table").evaluate("grid => grid.scrollTo(0, grid.scrollHeight)")
        expect(page.get_by_role("cell").last).to_have_text("10000")
        self.assertLessEqual(page.get_by_role("row").count(), 200)

        self.db.run("CREATE SCHEMA other; CREATE TABLE other.t AS SELECT n, '中' AS c FROM generate_series(1, 12000) n")
        run(page, "SET search_path = other; SELECT * FROM t ORDER BY n")
        expect(page.get_by_role("cell", name="中").first).to_be_visible()
        click(page, "Download")
        with page.expect_download() as download:
            click(page, "All rows as CSV", "menuitem")
        lines = Path(download.value.path()).read_text(encoding="utf-8").splitlines()
        self.assertEqual((lines[0], lines[-1], len(lines)), ("\ufeffn,c", "12000,中", 12001))

    @soak_only
    def test_each_tab_is_a_session(self):
        self.db.run(SALES)
        page = self.open("sql")
        run(
            page,
            "BEGIN; DELETE FROM sales WHERE id > 2; CREATE TEMP TABLE mine AS SELECT 'a' AS k, 'b' AS v; TABLE mine",
        )
        expect(page.get_by_role("cell")).to_have_text(["a", "b"])
        click(page, "Chart", "tab")
        expect(page.get_by_role("tabpanel").locator("img")).to_be_visible()
        page.get_by_label("Chart type").select_option("histogram")
        expect(page.get_by_role("alert")).to_be_visible()
        click(page, "Plan", "tab")
        expect(page.get_by_role("tabpanel")).to_contain_text("mine")
        click(page, "New query")
        run(page, "SELECT count(*) FROM sales")
        expect(page.get_by_role("cell")).to_have_text("120")
        click(page, "Query 1", "link")
        click(page, "Commit")
        expect(page.get_by_text("In a transaction")).to_be_hidden()
        self.assertEqual(self.db.run("SELECT count(*) FROM sales"), "2")

    @soak_only
    def test_text_survives_and_secrets_are_not_stored(self):
        page = self.open("sql")
        run(page, "SELECT 'remembered'")
        expect(page.get_by_role("cell")).to_have_text("remembered")
        run(page, "CREATE SECRET s AS 'hunter2'; CREATE ROLE r PASSWORD 'hunter2'; BEGIN")
        expect(page.get_by_text("In a transaction")).to_be_visible()
        self.restart_server()
        expect(page.get_by_text("The connection was lost, and the open transaction")).to_be_visible()
        editor = page.get_by_role("textbox", name="SQL text")
        expect(editor).to_contain_text("hunter2")
        page.reload()
        expect(editor).to_have_text("CREATE SECRET s AS ''; CREATE ROLE r PASSWORD ''; BEGIN")
        self.assertNotIn("hunter2", page.evaluate("JSON.stringify(localStorage)"))
        click(page, "History", "tab")
        page.get_by_role("button", name="remembered").click()
        expect(editor).to_have_text("SELECT 'remembered'")

    def test_two_browser_tabs_keep_both_texts(self):
        first = self.open("sql")
        read_stored = "JSON.stringify(localStorage)"
        write(first, "SELECT 'shared'")
        wait_for(lambda: "shared" in first.evaluate(read_stored))
        second = first.context.new_page()
        second.goto(first.url)
        for page, text in (second, "theirs"), (first, "mine"):
            write(page, f"SELECT '{text}'")
            wait_for(lambda page=page, text=text: text in page.evaluate(read_stored))
        second.reload()
        second.get_by_role("link", name="Query 2").click()
        expect(second.get_by_role("textbox", name="SQL text")).to_have_text("SELECT 'theirs'")

    @soak_only
    def test_completion_and_saving(self):
        self.db.run(SALES)
        page = self.open("sql")
        editor = page.get_by_role("textbox", name="SQL text")
        for text, option in ("SELECT * FROM sal", "sales"), ("SELECT * FROM public.sales s WHERE s.reve", "revenue"):
            write(page, text)
            page.keyboard.press("Control+Space")
            page.get_by_role("option", name=re.compile(f"^{option}")).first.click()
            expect(editor).to_have_text(re.compile(f"[ .]{option}$"))
        run(page, f"{BY_REGION} VISUALISE DRAW pie")
        expect(page.get_by_role("img", name=re.compile("^Pie.*华东"))).to_be_visible()
        run(page, BY_REGION)
        for kind in "view", "alert", "segment":
            click(page, "Save as")
            click(page, f"Save as {kind}", "menuitem")
            page.get_by_label("Name").fill(f"My {kind}")
            if kind != "view":
                page.get_by_label("Key column").select_option("region")
            click(page, "Create")
            expect(page.get_by_text(f"Created My {kind}")).to_be_visible()
            click(page, "SQL editor", "link")
        self.assertEqual(self.db.run('SELECT count(*) FROM "My view" JOIN "My segment" USING (region)'), "2")
        self.assertIn("KEYED BY (region)", self.db.run('SHOW CREATE ALERT "My alert"'))

    def test_from_a_file_to_a_chart_saved_in_the_editor(self):
        page = self.open()
        click(page, "Upload a file", "link")
        choose_file(page, "Visits 2025.csv", "page,visitors\nhome,120\n关于我们,17\n")
        expect(page.get_by_label("Type of visitors")).to_have_value("bigint")
        click(page, "Load")
        click(page, "Open the table", "link")
        click(page, "Query", "link")
        click(page, "Run")
        click(page, "Chart", "tab")
        expect(page.get_by_role("img", name=re.compile("home"))).to_be_visible()
        page.get_by_label("Chart type").select_option("pie")
        expect(page.get_by_role("img", name=re.compile("^Pie"))).to_be_visible()
        self.check_page(page, "sql-chart.en.light.1440")
        click(page, "Save as chart")
        page.get_by_label("Name").fill("visitors")
        click(page, "Create")
        expect(page.get_by_text("Created visitors")).to_be_visible()
        self.assertRegex(self.db.run("SELECT alt_text FROM visitors"), "(Pie|饼).*home")
        self.assertEqual(self.db.run("SELECT sum(visitors) FROM visits_2025"), "137")

    @soak_only
    def test_upload_with_rejected_rows(self):
        self.allow_status(400)
        page = self.open("tables/upload", "zh")
        choose_file(page, "销售.csv", CSV, "gb18030")
        page.get_by_label("销量 的类型").select_option("integer")
        expect(page.get_by_role("group", name="语句")).to_contain_text(
            "CREATE TABLE public.销售 (城市 text, 销量 integer)"
        )
        click(page, "导入")
        expect(page.get_by_role("alert")).to_contain_text("很多")
        self.assertEqual(self.db.run("SELECT to_regclass('销售')"), "")
        page.get_by_label("跳过含无效值的行").check()
        click(page, "导入")
        expect(page.get_by_role("table", name="1 行被拒绝")).to_contain_text(re.compile("line 4.*广州, 很多"))
        self.check_page(page, "upload-done.zh.light.1440")
        self.assertEqual(self.db.run("SELECT count(*), sum(销量) FROM 销售"), "3|49")

        click(page, "打开表", "link")
        click(page, "从文件追加数据", "link")
        choose_file(page, "more.csv", "销量,城市\n1,杭州\n")
        expect(page.get_by_text("销售 已存在")).to_be_visible()
        click(page, "导入")
        expect(page.get_by_text("已将 1 行导入")).to_be_visible()
        self.assertEqual(self.db.run("SELECT 销量 FROM 销售 WHERE 城市 = '杭州'"), "1")

    def test_upload_options(self):
        def upload(query, text):
            path = f"/api/v1/tenants/{self.tenant}/tables/t/upload?format=csv&{query}"
            return json.loads(self.server.http(path, "POST", text.encode())[1])

        preview = upload("preview=true&create=true", "n,c\n" + "9007199254740993,x\n" * 30)
        self.assertEqual(preview["columns"], [{"name": "n", "type": "bigint"}, {"name": "c", "type": "text"}])
        self.assertEqual(preview["data"], [{"n": "9007199254740993", "c": "x"}] * 20)
        self.assertEqual(self.db.run("SELECT to_regclass('t')"), "")

        self.db.run("CREATE TABLE t (a int, b int)")
        lines = [f"{n},{'x' if n % 100 == 0 else n}" for n in range(1, 20001)]
        loaded = upload("on_error=ignore", "\n".join(["a,b", *lines, "1,2,3", ""]))
        self.assertEqual(self.db.run("SELECT count(*), count(*) FILTER (WHERE a = b) FROM t"), "19800|19800")
        messages = [notice["message"] for notice in loaded["notices"]]
        self.assertEqual(sum(message.startswith("skipped line") for message in messages), 100)
        self.assertIn('skipped line 101, column "b": invalid input syntax for type integer: "x"', messages)
        self.assertEqual(messages[-1], "201 rows were skipped due to data type incompatibility")
        for query in "on_error=maybe", "preview=maybe":
            self.assertEqual(upload(query, "a,b\n1,2\n")["error"]["code"], "22023")

    @soak_only
    def test_table_page(self):
        self.db.run(SALES)
        self.db.run("UPDATE sales SET revenue = revenue")
        page = self.open("tables")
        expect(page.get_by_role("row", name="sales")).to_contain_text("120")
        click(page, "sales", "link")
        expect(page.get_by_role("row", name="id integer")).to_contain_text("Primary key")
        click(page, "Edit column region")
        page.get_by_label("Display name").fill("销售'区域")
        click(page, "Save")
        expect(page.get_by_text("销售'区域", exact=True)).to_be_visible()
        self.assertEqual(self.db.run("SELECT max(display_name) FROM sys.column_attributes"), "销售'区域")

        click(page, "Rows", "tab")
        page.get_by_label("Filter by column").select_option("region")
        page.get_by_label("Contains").fill("北")
        page.get_by_label("Sort by").select_option("-id")
        expect(page.get_by_role("cell").first).to_have_text("119")
        click(page, "Next page")
        page.reload()
        expect(page.get_by_role("cell").first).to_have_text("19")
        click(page, "Profile", "tab")
        expect(page.get_by_role("row", name="id").get_by_role("cell")).to_have_text(
            ["id", "0%", "120", "1", "60.5", "60.5", "120"]
        )
        self.db.run("OPTIMIZE TABLE sales")
        click(page, "Parts", "tab")
        expect(page.get_by_role("row", name="Parquet").first).to_contain_text("120")

    @soak_only
    def test_looks(self):
        def show_rows(page, language):
            run(page, "SELECT *, now() AS at\nFROM sales\nWHERE region <> '' -- both regions\nORDER BY id;")
            expect(page.get_by_role("cell").first).to_be_visible()

        def show_file(page, language):
            choose_file(page, "销售.csv", CSV)
            expect(page.get_by_role("table")).to_be_visible()

        self.db.run(SALES)
        self.check_looks("sql", show_rows)
        self.check_looks("tables")
        self.check_looks("tables/public.sales", name="table")
        self.check_looks("tables/upload", show_file)
