"""The Segments page of the console: entities, the rule builder, members and overrides."""

import re
import unittest

from console import SCREENSHOTS, ConsoleTest
from harness import SOAK
from playwright.sync_api import expect
from rule_oracle import quote

MARKUP = "<img src=x onerror=alert(1)>'"
# 40 customers in four cities. Customer n has one order of 10 n, which is n days old.
SHOP = f"""
CREATE TABLE customers (id bigint PRIMARY KEY, name text, city text, email text, joined date, vip boolean, note text);
INSERT INTO customers SELECT n, '客户 ' || n, (ARRAY['北京', '上海', '广州', {quote(MARKUP)}])[1 + n % 4],
  'c' || n || '@example.cn', date '2026-01-01' + n, n % 5 = 0 FROM generate_series(1, 40) n;
CREATE TABLE orders (customer_id bigint REFERENCES customers, at timestamptz, status text, amount numeric);
INSERT INTO orders SELECT n, now() - interval '1 day' * (n - 0.5), 'paid', 10 * n FROM generate_series(1, 40) n;
ALTER TABLE customers ALTER city SET (display_name = '城市'), ALTER email SET (pii = 'email'),
  ALTER note SET (filterable = false)
"""
PAID = {"column": "status", "op": "in", "value": ["paid"]}
RULE = {
    "all": [
        {"column": "city", "op": "in", "value": ["北京", "上海"]},
        {"did": "orders", "within": "90 days", "where": PAID, "measure": "sum", "of": "amount", "op": ">", "value": 50},
        {"any": [{"column": "joined", "op": "<=", "value": "2026-02-01"}, {"column": "vip", "op": "=", "value": True}]},
        {"not": {"did": "orders", "sequence": [PAID, PAID], "window": "1 day"}},
        {"not": {"segment": "staff"}},
        {"column": "id", "op": "<", "value": 9007199254740993},
    ]
}
SEGMENTS = f"""
CREATE ENTITY customer ON customers CONTACT (email = email);
CREATE SEGMENT staff ON customer STATIC;
CREATE SEGMENT loyal ON customer REFRESH ON CHANGE WITH (rule = {quote(RULE)}) COMMENT '北京和上海的老客户';
CREATE SEGMENT loyal_vip ON customer AS SELECT id FROM loyal JOIN customers USING (id) WHERE vip
"""
WORDS = {
    "New segment": "新建分群", "New entity": "新建实体", "Name": "名称", "Table": "表", "Create": "创建",
    "Attribute": "属性", "Behaviour": "行为", "Condition 1": "条件 1", "Condition 2": "条件 2", "Value": "值",
    "Measure": "指标", "Matching now": "当前符合条件", "Save segment": "保存分群", "Save": "保存",
    "Edit rule": "编辑规则", "Operator": "运算符", "Members": "成员", "Exclude": "排除", "Overrides": "手动调整",
    "Remove override": "撤销调整", "Entered and exited": "进入与退出", "Download CSV": "下载 CSV",
    "20 match": "20 个符合",
}  # fmt: skip


class Segments(ConsoleTest):
    def setUp(self):
        super().setUp()
        self.db.run(SHOP)

    def walk_through(self, language, width):
        def find(scope, role, word):
            return scope.get_by_role(role, name=WORDS[word] if language == "zh" else word, exact=True).first

        def expect_text(scope, word):
            expect(scope).to_contain_text(WORDS[word] if language == "zh" else word)

        def expect_count(count):
            expect(find(page, "region", "Matching now").locator("strong")).to_have_text(str(count))

        def check(view):
            if SOAK or SCREENSHOTS:
                self.check_page(page, f"segments-{view}.{language}.light.{width}")

        def submit(word):
            find(dialog, "button", word).click()
            expect(dialog).to_have_count(0)

        self.allow_status(400)
        page = self.open("segments", language, width=width)
        dialog = page.get_by_role("dialog")
        find(page, "link", "New segment").click()
        expect(page).to_have_url(re.compile("/new"))
        find(page, "button", "New entity").click()
        find(dialog, "textbox", "Name").fill("客户")
        find(dialog, "combobox", "Table").select_option("public.customers")
        expect(dialog).to_contain_text("CONTACT (email = email)")
        check("entity")
        submit("Create")
        expect_count(40)

        find(page, "button", "Attribute").click()
        first, second = (find(page, "group", f"Condition {n}") for n in (1, 2))
        expect(find(first, "combobox", "Attribute").locator("option[value=note]")).to_have_count(0)
        find(first, "combobox", "Attribute").select_option(label="城市")
        expect(find(page, "button", "Save segment")).to_be_disabled()
        find(first, "combobox", "Value").click()
        first.get_by_role("option", name=MARKUP).click()
        find(first, "combobox", "Value").fill("上海")
        page.keyboard.press("Enter")
        page.keyboard.press("Escape")
        expect_count(20)

        find(page, "button", "Behaviour").click()
        find(second, "combobox", "Measure").select_option("sum")
        find(second, "textbox", "Value").fill("ten")
        expect(second.get_by_role("alert")).to_contain_text('invalid number "ten"')
        find(second, "textbox", "Value").fill("95")
        # The odd numbers from 10 to 30.
        expect_count(10)
        expect(page).to_have_url(re.compile("%2295%22"))
        page.reload()
        expect_count(10)
        expect_text(first, "20 match")
        find(page, "button", "Save segment").click()
        find(dialog, "textbox", "Name").fill("回头客 <b>")
        check("save")
        submit("Save")
        members = """SELECT string_agg(id::text, ' ' ORDER BY id) FROM "回头客 <b>" """
        self.assertEqual(self.db.run(members), "11 13 15 17 19 21 23 25 27 29")
        stored = "SELECT is_current, time_zone, refresh_trigger FROM sys.segment_rules JOIN sys.segments USING (name)"
        self.assertRegex(self.db.run(stored), r"^t\|Asia/Shanghai\|ON CHANGE AND EVERY '1 hour'")

        find(page, "tab", "Members").click()
        find(page.get_by_role("row").filter(has_text="客户 11"), "button", "Exclude").click()
        submit("Exclude")
        self.assertEqual(self.db.run(members), "13 15 17 19 21 23 25 27 29")
        check("members")
        with page.expect_download() as download:
            find(page, "button", "Download CSV").click()
        self.assertEqual(len(download.value.path().read_text().splitlines()), 1 + 9)
        find(page, "tab", "Entered and exited").click()
        expect(page.get_by_role("row")).to_have_count(1 + 10 + 1)
        find(page, "tab", "Overrides").click()
        find(page, "button", "Remove override").click()
        submit("Remove override")

        find(page, "link", "Edit rule").click()
        find(first, "combobox", "Operator").select_option("not_in")
        expect_count(11)
        expect(find(page, "region", "Matching now").locator(".badge")).to_have_text(
            [re.compile("^11 "), re.compile("^10 ")]
        )
        find(page, "button", "Save segment").click()
        submit("Save")
        self.assertEqual(self.db.run(members), "10 12 14 16 18 20 22 24 26 28 30")

    def test_a_journey_in_english(self):
        self.walk_through("en", 1440)

    def test_a_journey_in_chinese_on_a_phone(self):
        self.walk_through("zh", 390)

    def test_saving_a_rule_from_sql_preserves_it(self):
        self.db.run(SEGMENTS)
        definition = "SELECT definition, refresh_trigger FROM sys.segments WHERE name = 'loyal'"
        page = self.open("segments/edit/public.loyal")
        page.get_by_role("button", name="Save segment").click()
        expect(page.get_by_role("dialog").get_by_role("link", name="loyal_vip")).to_be_visible()
        before = self.db.run(definition)
        page.get_by_role("button", name="Save", exact=True).click()
        expect(page.get_by_role("link", name="Edit rule")).to_be_visible()
        self.assertEqual(self.db.run(definition), before)
        self.assertIn("9007199254740993", self.db.run("SELECT rule FROM sys.segment_rules"))
        # A rule follows a rename, but no longer compiles once its column cannot be filtered.
        self.db.run("ALTER TABLE customers RENAME city TO town")
        self.db.run("ALTER TABLE customers ALTER COLUMN town SET (filterable = false)")
        page.reload()
        expect(page.get_by_role("region", name="Conditions")).to_contain_text(
            re.compile("no longer matches.*e.town", re.S)
        )

    @unittest.skipUnless(SOAK, "runs in the soak")
    def test_linking_a_table_and_editing_a_static_list(self):
        self.db.run("""
            CREATE TABLE leads AS SELECT id, name FROM customers; CREATE ENTITY lead ON leads KEY (id);
            CREATE SEGMENT picked ON lead STATIC""")
        page = self.open("segments/entity/public.lead")
        dialog = page.get_by_role("dialog")
        page.get_by_role("button", name="Link a table").click()
        dialog.get_by_label("Table", exact=True).select_option("public.orders")
        dialog.get_by_label("Its column").select_option("customer_id")
        dialog.get_by_role("button", name="Link a table").click()
        expect(page.get_by_role("table", name="Behaviour tables")).to_contain_text("customer_id")

        page.goto(self.build_url("segments/public.picked?tab=members"))
        page.get_by_role("button", name="Include").click()
        dialog.get_by_label("Keys").fill("7\n8\n7\n19")
        dialog.get_by_role("button", name="Include").click()
        expect(page.get_by_role("row")).to_have_count(1 + 3)
        page.get_by_label("Search members").fill("客户 8")
        expect(page.get_by_role("row")).to_have_count(1 + 1)
        page.get_by_role("button", name="Exclude").click()
        dialog.get_by_role("button", name="Exclude").click()
        expect(dialog).to_have_count(0)
        self.assertEqual(self.db.run("SELECT id FROM picked ORDER BY 1").split(), ["7", "19"])

    def test_looks(self):
        self.db.run(SEGMENTS)
        self.check_looks("segments/edit/public.loyal")
        if SOAK or SCREENSHOTS:
            for path in ("segments", "segments/public.loyal", "segments/entity/public.customer"):
                self.check_looks(path)
