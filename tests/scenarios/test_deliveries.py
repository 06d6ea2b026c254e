"""Subscriptions to dashboards, reports and alerts, as their recipients get them."""

import email
import email.policy
import re
import subprocess

from harness import ServerTest, wait_for
from mocks import HttpMock, SmtpMock
from reports import open_book, read_pages

PROGRAMS = "/usr/lib/postgresql/15/bin"
PUBLIC_URL = "https://data.example"

SALES = """
CREATE TABLE sales (seller text, city text, amount int);
INSERT INTO sales VALUES ('ann', '杭州', 11), ('ann', 'Austin', 220), ('bob', '杭州', 3300);
ALTER TABLE sales ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON sales USING (seller = current_user);
CREATE CHART amounts AS SELECT city, amount FROM sales VISUALISE DRAW table;
CREATE DASHBOARD ops (p_city VALUES OF (sales.city)) WITH (title = 'Operations') AS ROW (TEXT 'Notes', amounts);
CREATE REPORT "Q1, all?" AS TABLE 'Sales' (SELECT amount FROM sales ORDER BY 1);
CREATE ROLE ann LOGIN;
CREATE ROLE bob LOGIN;
GRANT SELECT ON DASHBOARD ops TO ann, bob;
GRANT SELECT ON REPORT "Q1, all?" TO ann;
"""


class Deliveries(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1", "public_url": PUBLIC_URL}

    def setUp(self):
        super().setUp()
        self.receiver = SmtpMock(replies={"gone@a.test": ["550 5.1.1 no such user"]})
        self.addCleanup(self.receiver.close)
        self.db.run(f"""{SALES}
            CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {self.receiver.port}, tls = 'none',
                sender = 'db@shop.example', reply_to = 'Team <team@shop.example>', delivery_domains = 'x.test, A.test');
            GRANT USAGE ON CHANNEL mail TO ann""")
        self.ann = self.server.connect(self.tenant, "ann")
        self.addCleanup(self.ann.close)

    def receive(self, count):
        """The mails by their one recipient, once there are so many."""
        wait_for(lambda: len(self.receiver.mails) >= count, seconds=60)
        self.assertEqual(len(self.receiver.mails), count)
        mails = {to: email.message_from_bytes(raw, policy=email.policy.default) for (to,), raw in self.receiver.mails}
        self.receiver.mails.clear()
        return mails

    def test_each_subscriber_gets_the_rows_of_their_own_role(self):
        self.ann.run("""CREATE DELIVERY mine OF DASHBOARD ops VIA mail TO 'ann@a.test' CRON '0 8 * * MON'
                        WITH (filters = 'p_city=杭州', locale = 'zh')""")
        self.db.run("""CREATE DELIVERY his OF DASHBOARD ops VIA mail TO 'bob@a.test' EVERY '1 day';
                       ALTER DELIVERY his OWNER TO bob; EXECUTE DELIVERY his""")
        self.ann.run("EXECUTE DELIVERY mine")
        mails = self.receive(2)
        for to, expected in [("ann@a.test", ["11"]), ("bob@a.test", ["3,300"])]:
            (pdf,) = mails[to].iter_attachments()
            amounts = re.findall(r"(?:杭州|Austin) +([\d,]+)", read_pages(pdf.get_content())[0])
            self.assertEqual((amounts, mails[to]["Subject"]), (expected, "Operations"))
        mail = mails["ann@a.test"]
        self.assertEqual(mail["Reply-To"], "Team <team@shop.example>")
        self.assertRegex(mail["Message-ID"], r"@shop\.example>$")
        page = f"{PUBLIC_URL}/console/dashboards/public.ops?tenant={self.tenant}&p_city=%E6%9D%AD%E5%B7%9E"
        self.assertIn(f"查看：{page}", mail.get_body("plain").get_content())
        self.assertEqual(self.ann.run("SELECT name, target, address FROM sys.deliveries"), "mine|ops|ann@a.test")

        self.db.run("REVOKE SELECT ON DASHBOARD ops FROM ann")
        run = self.ann.run("EXECUTE DELIVERY mine")
        self.assertEqual(self.ann.run(f"SELECT wait_run({run})"), "failed")
        self.assertRegex(self.ann.run("SELECT last_error FROM sys.deliveries"), "^permission denied")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.notifications WHERE kind = 'delivery'"), "2")

    def test_a_report_is_attached_and_its_link_ends_the_delivery(self):
        self.ann.run("""CREATE DELIVERY q1 OF REPORT "Q1, all?" VIA mail TO 'ann@a.test' MANUAL
                        WITH (format = 'xlsx')""")
        self.ann.run("EXECUTE DELIVERY q1")
        mail = self.receive(1)["ann@a.test"]
        (book,) = mail.iter_attachments()
        self.assertEqual([row[0] for row in open_book(book.get_content())["Sales"].values], ["amount", 11, 220])
        link = mail["List-Unsubscribe"].strip("<>")
        self.assertIn(f'<a href="{link}">'.replace("/", "&#x2f;"), mail.get_body("html").get_content())
        path, count = link.removeprefix(PUBLIC_URL), "SELECT count(*) FROM sys.deliveries"
        refused = [path[:-2], path.replace(self.tenant, "sightline")]
        self.assertEqual([self.server.http(other, "POST", b"")[0] for other in refused], [404, 404])
        self.assertEqual((b"<form" in self.server.http(path)[1], self.db.run(count)), (True, "1"))
        for _ in range(2):
            self.assertEqual((self.server.http(path, "POST", b"")[0], self.db.run(count)), (200, "0"))
        self.assertIn(b"You are unsubscribed", self.server.http(path)[1])

    def test_an_alert_reaches_the_subscribers_who_may_see_it(self):
        self.db.run("""CREATE TABLE load (host text, cpu int); INSERT INTO load VALUES ('https://evil.example', 99);
                       CREATE ALERT hot MANUAL KEYED BY (host) WHEN cpu > 90 ANNOTATIONS (runbook = 'https://wiki.test')
                       AS TABLE load;
                       CREATE ALERT sums MANUAL AS SELECT sum(amount) FROM sales;
                       GRANT SELECT ON ALERT hot, sums TO ann, bob""")
        self.assertRegex(self.ann.error("CREATE DELIVERY d OF ALERT sums VIA mail TO 'ann@a.test'"), "^42501")
        self.ann.run("CREATE DELIVERY mine OF ALERT hot VIA mail TO 'ann@a.test'")
        self.db.run("""CREATE DELIVERY his OF ALERT hot VIA mail TO 'bob@a.test'; ALTER DELIVERY his OWNER TO bob;
                       CREATE DELIVERY idle OF ALERT hot VIA mail TO 'idle@a.test'; PAUSE DELIVERY idle""")
        self.db.run("EXECUTE ALERT hot")
        mails = self.receive(2)
        self.assertEqual([mails[to]["To"] for to in sorted(mails)], ["ann@a.test", "bob@a.test"])
        links = re.findall('href="([^"]*)"', mails["ann@a.test"].get_body("html").get_content().replace("&#x2f;", "/"))
        page = f"{PUBLIC_URL}/console/alerts/public.hot?tenant={self.tenant}"
        self.assertEqual(links, ["https://wiki.test", page, mails["ann@a.test"]["List-Unsubscribe"].strip("<>")])
        self.db.run("REVOKE SELECT ON ALERT hot FROM bob; UPDATE load SET cpu = 1")
        self.db.run("EXECUTE ALERT hot")
        self.assertEqual(self.receive(1)["ann@a.test"]["Subject"], "[OK] hot is resolved")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.notifications"), "3")
        own = self.ann.run("SELECT kind, name, event, instances FROM sys.notifications ORDER BY created_at")
        self.assertEqual(own, "delivery|mine|firing|[]\ndelivery|mine|resolved|[]")

    def test_a_filter_that_the_dashboard_has_lost_stops_the_delivery(self):
        tabs = "TAB 'a' (ROW (TEXT 'Notes')), TAB 'b' (ROW (amounts))"
        self.db.run(f"CREATE OR REPLACE DASHBOARD ops (p_city VALUES OF (sales.city)) AS {tabs}")
        self.ann.run("""CREATE DELIVERY mine OF DASHBOARD ops VIA mail TO 'ann@a.test' MANUAL
                        WITH (filters = 'p_city=Austin&view.tab=b')""")
        for definition, status, error in [
            (f"AS {tabs}", "failed", 'dashboard "ops" has no parameter "p_city"'),
            ("(p_city VALUES OF (sales.city)) AS ROW (amounts)", "failed", 'dashboard "ops" has no tab "b"'),
            (f"(p_city VALUES OF (sales.city)) AS {tabs}", "succeeded", ""),
        ]:
            self.db.run(f"CREATE OR REPLACE DASHBOARD ops {definition}")
            self.assertEqual(self.ann.run(f"SELECT wait_run({self.ann.run('EXECUTE DELIVERY mine')})"), status)
            self.assertEqual(self.ann.run("SELECT last_error FROM sys.deliveries"), error)
        self.assertIn("220", self.receive(1)["ann@a.test"].get_body("plain").get_content())

    def test_what_fails_after_the_run_is_the_last_error(self):
        def send(expected):
            self.ann.run("EXECUTE DELIVERY mine")
            wait_for(lambda: re.search(expected, self.ann.run("SELECT last_error FROM sys.deliveries")))

        self.ann.run("CREATE DELIVERY mine OF DASHBOARD ops VIA mail TO 'gone@a.test' MANUAL")
        send("no such user")
        shared = self.ann.run("SELECT last_error FROM sys.channels")
        self.assertEqual(shared, "a delivery has failed; see sys.deliveries")
        self.ann.run("ALTER DELIVERY mine SET (filters = 'width=wide')")
        send("^the chart could not be drawn: .*width")
        self.ann.run("ALTER DELIVERY mine SET (filters = 'width=800')")
        send("^$")
        self.assertEqual(self.ann.run("SELECT DISTINCT kind, event FROM sys.notifications"), "delivery|delivery")

    def test_the_files_are_in_the_subscribers_language(self):
        self.db.run("ALTER DASHBOARD ops SET (title = '运营')")
        for locale, word in ("en", "Generated"), ("zh-CN", "生成于"):
            self.ann.run(f"""CREATE OR REPLACE DELIVERY mine OF DASHBOARD ops VIA mail TO 'ann@a.test' MANUAL
                             WITH (locale = '{locale}')""")
            self.ann.run("EXECUTE DELIVERY mine")
            (pdf,) = self.receive(1)["ann@a.test"].iter_attachments()
            self.assertIn(word, read_pages(pdf.get_content())[0])

    def test_a_chat_gets_a_link_and_no_rows(self):
        chat = HttpMock(lambda request: (200, '{"errcode":0}'))
        self.addCleanup(chat.close)
        self.db.run(f"""CREATE SECRET robot AS '{chat.url("robot")}';
                        CREATE CHANNEL chat TYPE wecom WITH (url = SECRET robot);
                        CREATE DELIVERY d OF DASHBOARD ops VIA chat MANUAL; EXECUTE DELIVERY d""")
        wait_for(lambda: chat.requests["robot"])
        expected = f"Operations\n\nOpen: {PUBLIC_URL}/console/dashboards/public.ops?tenant={self.tenant}"
        self.assertEqual(chat.bodies("robot")[0]["text"]["content"], expected)

    def test_what_a_role_may_not_or_cannot_ask_for(self):
        self.db.run("""CREATE CHANNEL closed TYPE email WITH (host = 'h', sender = 'a@a.test');
                       CREATE CHANNEL private TYPE log; GRANT USAGE ON CHANNEL closed TO ann;
                       CREATE DASHBOARD secret AS ROW (amounts)""")
        for clauses, code in [
            ("OF DASHBOARD ops VIA mail TO 'ann@b.test' MANUAL", "42501"),
            ("""OF DASHBOARD ops VIA mail TO '"x@a.test" <ann@b.test>' MANUAL""", "42501"),
            ("OF DASHBOARD ops VIA mail TO 'ann@b.test, ann@a.test' MANUAL", "22023"),
            ("OF DASHBOARD ops VIA closed TO 'ann@a.test' MANUAL", "42501"),
            ("OF DASHBOARD ops VIA private MANUAL", "42501"),
            ("OF DASHBOARD secret VIA mail TO 'ann@a.test' MANUAL", "42501"),
            ("OF DASHBOARD ops VIA mail MANUAL", "22023"),
            ("OF DASHBOARD ops VIA mail TO 'ann@a.test'", "42601"),
            ("OF DASHBOARD ops VIA mail TO 'ann@a.test' CRON '0,1 8 * * *'", "42P17"),
            ("OF DASHBOARD ops VIA mail TO 'ann@a.test' MANUAL WITH (format = 'csv')", "42P17"),
            ("OF DASHBOARD ops VIA mail TO 'ann@a.test' MANUAL WITH (filters = 'p_town=x')", "22023"),
            ("OF DASHBOARD ops VIA mail TO 'ann@a.test' MANUAL WITH (filters = 'view.tab=x')", "22023"),
            ("OF DASHBOARD ops VIA mail TO 'ann@a.test' MANUAL WITH (filters = 'drill.0=[]')", "22023"),
        ]:
            self.assertEqual(self.ann.error(f"CREATE DELIVERY d {clauses}")[:5], code, clauses)

    def test_a_dump_and_a_rename_keep_deliveries(self):
        self.ann.run("CREATE DELIVERY mine OF DASHBOARD ops VIA mail TO 'ann@a.test' CRON '0 8 * * MON'")
        self.db.run("ALTER DASHBOARD ops RENAME TO board")
        self.assertRegex(self.db.error("DROP DASHBOARD board"), "^2BP01")
        self.db.run(f"CREATE DATABASE {self.tenant}_copy")
        server = ["-h", "127.0.0.1", "-p", str(self.server.port), "-U", "sightline"]
        script = subprocess.run([f"{PROGRAMS}/pg_dump", *server, self.tenant], capture_output=True, check=True).stdout
        restore = [f"{PROGRAMS}/psql", *server, "-XqvON_ERROR_STOP=1", f"{self.tenant}_copy"]
        done = subprocess.run(restore, input=script, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        copy = self.server.connect(f"{self.tenant}_copy")
        self.addCleanup(copy.close)
        listed = "SELECT target, address, trigger, owner, enabled FROM sys.deliveries"
        for sql in ("SHOW CREATE DELIVERY mine", "SHOW CREATE DASHBOARD board", listed):
            self.assertEqual(copy.rows(sql), self.db.rows(sql))
        self.assertRegex(copy.run(listed), r"^board\|ann@a.test\|.*\|ann\|t$")
