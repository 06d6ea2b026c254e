"""Changing a table in the console: new attributes, and an upload that replaces its rows."""

from console import ConsoleTest, choose_file, click
from playwright.sync_api import expect

PEOPLE = """
CREATE TABLE people (
    id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, "Full Name" text NOT NULL, age int CHECK (age > 0),
    plan text DEFAULT 'free', twice int GENERATED ALWAYS AS (age * 2) STORED);
INSERT INTO people ("Full Name", age) VALUES ('Ann', 30), ('Bob', 40)"""
ATTRIBUTES = "SELECT display_name, pii, class, filterable FROM sys.column_attributes WHERE column_name = '{}'"


class TablesTest(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run(PEOPLE)

    def test_a_new_attribute_with_its_class(self):
        page = self.open("tables/public.people")
        click(page, "New attribute")
        dialog = page.get_by_role("dialog")
        dialog.get_by_label("Name", exact=True).fill('Work "mail"')
        dialog.get_by_label("Display name").fill("<i>工作'邮箱")
        dialog.get_by_label("Class").select_option("confidential")
        expect(dialog.get_by_role("status")).to_contain_text("cannot read the column")
        dialog.get_by_label("Personal data").select_option("email")
        expect(dialog.get_by_role("status")).to_contain_text("see masked values")
        dialog.get_by_label("Segments may filter by it").uncheck()
        click(page, "Create")
        expect(page.get_by_role("row", name="<i>工作'邮箱")).to_contain_text("Confidential")
        self.assertEqual(self.db.run(ATTRIBUTES.format('Work "mail"')), "<i>工作'邮箱|email|confidential|f")

        click(page, 'Edit column Work "mail"')
        dialog.get_by_label("Display name").fill("")
        dialog.get_by_label("Personal data").select_option("")
        dialog.get_by_label("Class").select_option("internal")
        click(page, "Save")
        expect(dialog).to_be_hidden()
        self.assertEqual(self.db.run(ATTRIBUTES.format('Work "mail"')), "||internal|f")

    def test_an_attribute_of_an_entity(self):
        self.allow_status(400)
        self.db.run("CREATE ENTITY person ON people")
        page = self.open("segments/entity/public.person")
        click(page, "New attribute")
        page.get_by_label("Name", exact=True).fill("born")
        page.get_by_label("Type").select_option("date")
        page.get_by_label("Display name").fill("x" * 201)
        click(page, "Create")
        expect(page.get_by_role("alert")).to_be_visible()
        self.assertEqual(self.db.run(ATTRIBUTES.format("born")), "")
        page.get_by_label("Display name").fill("Birthday")
        click(page, "Create")
        expect(page.get_by_role("row", name="Birthday")).to_contain_text("born")

    def replace(self, text, skips=False):
        page = self.open("tables/upload?table=public.people")
        choose_file(page, "people.csv", text)
        page.get_by_role("checkbox", name="Replace all rows").check()
        page.get_by_role("checkbox", name="Skip rows").set_checked(skips)
        click(page, "Replace all rows")
        return page

    def check_rows(self, expected):
        self.assertEqual(self.db.run('SELECT "Full Name", age, plan, twice FROM people ORDER BY id'), expected)

    def test_replace_the_rows(self):
        expect(self.replace("age,full_name\n5,Cy\n6,Di\n").get_by_text("Loaded 2 rows into people")).to_be_visible()
        self.db.run("""INSERT INTO people ("Full Name") VALUES ('Ed')""")
        self.check_rows("Cy|5|free|10\nDi|6|free|12\nEd||free|")

    def test_a_failed_replacement_leaves_the_old_rows(self):
        self.allow_status(400, 409, 501)
        old = "Ann|30|free|60\nBob|40|free|80"
        for text in "age,full_name\n5,Cy\nmany,Di\n", "age,full_name\n5,Cy\n-1,Di\n", "age,other\n5,Cy\n":
            expect(self.replace(text).get_by_role("alert")).to_be_visible()
            self.check_rows(old)
        expect(self.replace("age,full_name\nmany,Di\n", skips=True).get_by_role("alert")).to_contain_text(
            "no valid row"
        )
        self.check_rows(old)
        self.db.run("CREATE TABLE visits (id int REFERENCES people ON DELETE CASCADE ENFORCED)")
        expect(self.replace("age,full_name\n5,Cy\n").get_by_role("alert")).to_contain_text("foreign key")
        self.check_rows(old)

    def test_looks(self):
        def add_attribute(page, language):
            click(page, {"en": "New attribute", "zh": "新建属性"}[language])
            page.keyboard.type("salary")
            page.get_by_role("dialog").get_by_role("combobox").last.select_option("secret")

        def replace_rows(page, _):
            choose_file(page, "people.csv", "age,full_name\n5,Cy\n")
            expect(page.get_by_role("checkbox")).to_have_count(2)
            page.get_by_role("checkbox").first.check()

        self.check_looks("tables/public.people")
        self.check_looks("tables/public.people", add_attribute, "tables-attribute")
        self.check_looks("tables/upload?table=public.people", replace_rows, "tables-replace")
