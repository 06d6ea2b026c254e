"""The console's editor for reports."""

import re

from console import ConsoleTest, click
from playwright.sync_api import expect
from reports import SHOP

ODD = """
CREATE SCHEMA "my shop";
SET search_path = "my shop";
SET TIME ZONE 'America/New_York';
CREATE TABLE sales ("Order, Date" date, "time" int);
CREATE CHART "a, b" AS SELECT count(*) AS n FROM sales;
CREATE REPORT odd (p_n int DEFAULT 1 LABEL 'AS, n') WITH (locale = 'zh', page = 'a5', policies = 'owner') COMMENT 'c' AS
TEXT $$it's,
AS
  WITH (x)  {{ n }}$$ USING (SELECT CASE WHEN p_n > 0 THEN 1 END AS n,  2 AS end -- a, b)
),
ROW ("a, b" WIDTH 4, public.by_region) HEIGHT 150,
TABLE (SELECT "time" FROM sales   WHERE "time" > p_n) TOTAL ("time"),
TABLE 'sorted apart' (SELECT "Order, Date", "time" FROM sales ORDER BY "time") GROUP BY ("Order, Date"),
TEXT '',
PAGE BREAK;
RESET search_path;
RESET TIME ZONE"""


def find_block(page, name):
    return page.get_by_role("region", name=name, exact=True)


def add_block(page, kind):
    click(page.get_by_role("group", name=re.compile("Add a block|添加内容")), kind)


class ReportEditorTest(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run(SHOP)

    def read_definition(self, name):
        return self.db.run(f"SELECT definition, time_zone, search_path FROM sys.objects WHERE name = '{name}'")

    def save(self, page, button="Save"):
        click(page, button)
        expect(page.get_by_role("button", name="Download PDF")).to_be_visible()

    def test_create_and_change(self):
        self.db.run('ALTER TABLE orders RENAME amount TO "Net, Amount"; ALTER TABLE orders RENAME city TO "time"')
        page = self.open("reports")
        click(page, "New report", "link")
        add_block(page, "Text")
        find_block(page, "1. Text").get_by_role("textbox").fill("## It's <b>good</b>")
        page.get_by_label("Title").fill("Q4. Sales")
        page.get_by_label("Orientation").select_option("landscape")
        add_block(page, "Table")
        table = find_block(page, "2. Table")
        expect(table.get_by_label("Title")).to_be_focused()
        table.get_by_label("Rows of").select_option(label="orders")
        for label, choice in [
            ("Columns", "time"),
            ("Group by", "region"),
            ("Totals of", "Net, Amount"),
            ("Sort by", "Net, Amount, descending"),
        ]:
            table.get_by_label(label, exact=True).select_option(label=choice)
        table.get_by_label("Number of rows").fill("2")
        add_block(page, "Page break")
        add_block(page, "Charts")
        find_block(page, "4. Charts").get_by_role("combobox").select_option("by_region")
        click(find_block(page, "4. Charts"), "Move up")
        page.keyboard.press("Enter")
        expect(find_block(page, "2. Charts").get_by_role("button", name="Move up")).to_be_focused()

        page.reload()
        click(page, "Preview")
        frame = page.get_by_title("Preview", exact=True).content_frame
        expect(frame.get_by_role("heading", name="It's <b>good</b>")).to_be_visible()
        expect(frame.get_by_role("cell", name="城市0150号")).to_be_visible()
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.reports"), "1")
        click(page, "Close")
        self.save(page, "Create")
        expect(page.get_by_role("heading", name="Q4. Sales")).to_be_visible()
        created = self.read_definition("Q4. Sales")
        self.assertRegex(created, r"(?s)landscape.*TEXT .*ROW \(by_region\).*TABLE .* DESC LIMIT 2\).*PAGE BREAK")

        click(page, "Edit", "link")
        expect(page.get_by_role("button", name="Save")).to_be_disabled()
        find_block(page, "3. Table").get_by_label("Number of rows").fill("3")
        click(find_block(page, "4. Page break"), "Remove")
        self.save(page)
        changed = created.replace("LIMIT 2", "LIMIT 3").replace(",\nPAGE BREAK", "")
        self.assertEqual(self.read_definition("Q4. Sales"), changed)

    def test_an_edit_keeps_what_the_form_has_no_field_for(self):
        self.db.run(ODD)
        for path, name, last in ("public.monthly", "monthly", 4), ('"my shop".odd', "odd", 6):
            before = self.read_definition(name)
            page = self.open(f"reports/edit/{path}")
            expect(page.get_by_text("This part stays as it was written in SQL.").first).to_be_visible()
            add_block(page, "Page break")
            self.save(page)
            self.assertEqual(self.read_definition(name).replace(",\nPAGE BREAK|", "|"), before)
            click(page, "Edit", "link")
            click(find_block(page, f"{last + 1}. Page break"), "Remove")
            self.save(page)
            self.assertEqual(self.read_definition(name), before)

    def test_tables_of_one_name_in_two_schemas(self):
        self.db.run("""CREATE SCHEMA shop; SET search_path = shop; CREATE TABLE orders AS SELECT 'tea' AS item;
                       CREATE REPORT items AS TABLE (SELECT * FROM orders); RESET search_path""")
        page = self.open("reports/edit/shop.items")
        expect(page.get_by_label("Rows of")).to_have_value("shop.orders")
        page.get_by_label("Columns").select_option("item")
        add_block(page, "Table")
        find_block(page, "2. Table").get_by_label("Rows of").select_option(label="orders")
        self.save(page)
        frame = page.get_by_title("Preview").content_frame
        expect(frame.get_by_role("cell", name="tea")).to_be_visible()
        expect(frame.get_by_role("cell", name="上海")).to_be_visible()

    def test_only_the_title_is_altered(self):
        page = self.open("reports/edit/public.monthly")
        before = self.read_definition("monthly")
        page.get_by_label("Title").first.fill("Monthly")
        expect(page.get_by_role("complementary", name="Statement")).not_to_contain_text("TEXT")
        self.save(page)
        after = self.read_definition("monthly")
        self.assertIn("title = 'Monthly'", after)
        self.assertEqual(after.partition("\nAS\n")[2], before.partition("\nAS\n")[2])

    def test_a_refused_report_stays_in_the_form(self):
        self.allow_status(400)
        page = self.open("reports/new")
        page.get_by_label("Title").fill("broken")
        add_block(page, "Text")
        page.get_by_role("textbox", name="Text").fill("{% if")
        click(page, "Create")
        expect(page.get_by_role("alert")).to_be_visible()
        expect(page.get_by_role("textbox", name="Text")).to_have_value("{% if")

    def test_looks(self):
        self.db.run("""CREATE REPORT plain AS TABLE '明细' (SELECT region, city, amount FROM orders ORDER BY region)
                       GROUP BY (region) TOTAL (amount), PAGE BREAK""")
        self.check_looks("reports/new")
        self.check_looks("reports/edit/public.monthly")
        self.check_looks("reports/edit/public.plain")
