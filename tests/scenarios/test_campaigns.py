"""Campaigns against local mail and webhook receivers."""

import datetime
import email
import email.policy
import hashlib
import json
import math
import subprocess

from campaigns import CONSENT, SHOP, Receiver, check_faults, wait_for
from harness import ServerTest
from mocks import HttpMock, SmtpMock

PUBLIC_URL = "https://shop.example/data"
SEND = "STEP a SEND TEMPLATE hello VIA hook"


def split_percent(key, experiment):
    return int.from_bytes(hashlib.md5(f"{experiment}:{key}".encode()).digest()[:4]) / 2**32 * 100


class CampaignTest(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1", "public_url": PUBLIC_URL}

    def setUp(self):
        super().setUp()
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)

    def tearDown(self):
        # What still waits would go on polling during the next tests.
        self.db.run("PAUSE CAMPAIGN ALL")

    def create_shop(self, size, consent=True):
        self.db.run(SHOP.format(size=size, url=self.receiver.url))
        if consent:
            self.db.run(CONSENT)

    def start(self, steps, clauses="", name="c"):
        self.db.run(f"CREATE CAMPAIGN {name} FOR SEGMENT everybody MANUAL {clauses} DO ({steps})")
        self.db.run(f"EXECUTE CAMPAIGN {name}")

    def expect(self, sql, expected, db=None):
        db = db or self.db
        try:
            wait_for(lambda: db.run(sql) == expected)
        except AssertionError:
            self.assertEqual(db.run(sql), expected, db.run("SELECT state, last_error FROM sys.campaigns"))

    def finish(self, enrolled, name="c", db=None):
        self.expect(f"SELECT enrolled, active FROM sys.campaigns WHERE name = '{name}'", f"{enrolled}|0", db)

    def list_actions(self, condition="true", db=None):
        columns = "entity_key, step, coalesce(skip_reason, branch, state)"
        sql = f"SELECT {columns} FROM sys.campaign_actions WHERE {condition} ORDER BY 1, enrolment_no, 2"
        return (db or self.db).run(sql).split("\n")

    def connect(self, *arguments):
        db = self.server.connect(*arguments)
        self.addCleanup(db.close)
        return db


class Steps(CampaignTest):
    def test_branches_meet_at_the_next_step(self):
        self.create_shop(4)
        self.db.run("CREATE TABLE calls (id bigint CHECK (id <> 4), at timestamptz); CREATE TABLE gate (id bigint)")
        self.start("""
            STEP worth IF spent > 2 THEN (STEP call RUN $$ INSERT INTO calls VALUES (entity_id(), enrolled_at()) $$)
                       ELSE (STEP leave EXIT WHEN spent = 1, STEP tag ADD TO SEGMENT picked),
            STEP both PARALLEL ((STEP nap WAIT '100 ms', STEP early SEND TEMPLATE hello VIA hook),
                                (STEP open WAIT UNTIL EXISTS (SELECT FROM gate)
                                   WITH (check_interval = '1 second')), ()),
            STEP ab SPLIT (50 (STEP a SEND TEMPLATE hello VIA hook), 50 ()),
            STEP timeout WAIT UNTIL false FOR '10 ms',
            STEP last SEND TEMPLATE hello VIA hook""")
        waiting = "SELECT step, waiting FROM sys.campaign_steps WHERE waiting > 0"
        self.expect(waiting, "open|3")
        self.assertEqual(self.receiver.list_sent(), [(2, "early"), (3, "early"), (4, "early")])
        self.db.run("INSERT INTO gate VALUES (1)")
        self.finish(4)
        in_a = [key for key in (2, 3, 4) if split_percent(key, "c.ab") < 50]
        expected = [(key, step) for key in (2, 3, 4) for step in ("early", "last")] + [(key, "a") for key in in_a]
        self.assertEqual(self.receiver.list_sent(), sorted(expected))
        self.assertEqual(self.list_actions("entity_key = '1'"), ["1|leave|done", "1|worth|else"])
        self.assertEqual(self.db.run("SELECT id FROM picked"), "2")
        self.assertEqual(
            self.db.run(
                "SELECT id FROM calls JOIN sys.campaign_enrolments ON entity_key = id::text AND enrolled_at = at"
            ),
            "3",
        )
        self.assertRegex(
            self.db.run("SELECT entity_key, step, error FROM sys.campaign_dead_letters"), r"^4\|call\|.*check"
        )
        self.db.run("ALTER TABLE calls DROP CONSTRAINT calls_id_check; EXECUTE CAMPAIGN c WITH (retry = 'dead')")
        self.expect("SELECT id FROM calls ORDER BY 1", "3\n4")
        self.assertEqual(self.db.run("SELECT completed, exited, dead_letters FROM sys.campaigns"), "3|1|0")
        self.assertEqual(len(self.receiver.messages), len(expected))

    def test_entering_reentry_and_versions(self):
        self.create_shop(3)
        self.db.run("CREATE TABLE gate (id bigint); INSERT INTO picked (id) VALUES (3)")
        wait = "STEP w WAIT UNTIL EXISTS (SELECT FROM gate) WITH (check_interval = '1 second')"
        self.db.run(f"""CREATE CAMPAIGN once ON SEGMENT picked ENTER DO ({SEND});
                        CREATE CAMPAIGN again ON SEGMENT picked ENTER REENTRY ALWAYS DO ({SEND});
                        CREATE CAMPAIGN later ON SEGMENT picked ENTER REENTRY AFTER '1 day' WITH (include_existing)
                          DO ({SEND});
                        CREATE CAMPAIGN gone ON SEGMENT picked EXIT DO ({SEND});
                        CREATE CAMPAIGN slow ON SEGMENT picked ENTER DO ({wait}, {SEND});
                        CREATE CAMPAIGN strict ON SEGMENT picked ENTER WITH (on_exit = 'cancel') DO ({wait}, {SEND})""")
        self.db.run("INSERT INTO picked (id) VALUES (1)")
        totals = "SELECT string_agg(enrolled || '/' || active, ' ' ORDER BY name) FROM sys.campaigns"
        self.expect(totals, "1/0 0/0 2/0 1/0 1/1 1/1")
        self.db.run("DELETE FROM picked WHERE id = 1")
        self.expect(totals, "1/0 1/0 2/0 1/0 1/1 1/0")
        self.db.run("ALTER CAMPAIGN slow SET DO (STEP new SEND TEMPLATE hello VIA hook); DROP CAMPAIGN strict")
        self.db.run("INSERT INTO picked (id) VALUES (1), (2); INSERT INTO gate VALUES (1)")
        self.expect(totals, "3/0 1/0 3/0 2/0 2/0")
        sent = sorted(f"{m.campaign} {m.key} {m.step}" for m in self.receiver.messages)
        self.assertEqual(
            ", ".join(sent),
            "again 1 a, again 1 a, again 2 a, gone 1 a, later 1 a, later 2 a, "
            "later 3 a, once 1 a, once 2 a, slow 1 a, slow 2 new",
        )
        self.assertEqual(len({message.id for message in self.receiver.messages}), len(sent))

    def test_each_check_gives_its_reason_and_a_dry_run_predicts_them(self):
        self.create_shop(8)
        self.db.run("""INSERT INTO picked (id) VALUES (1); INSERT INTO orders VALUES (7, now() + interval '1 day');
                       CREATE TEMPLATE picky FOR CAMPAIGN SUBJECT 'Hi'
                         BODY '{{ entity.name + 1 if entity.id == 5 else entity.name }}{{ entity.phone }}'""")
        self.db.run("SELECT sys.set_consent('customer', 4, 'marketing', false)")
        self.db.run("""CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL EXCLUDE SEGMENT picked EXIT WHEN spent = 2
                         GOAL EXISTS (SELECT FROM orders WHERE customer_id = entity_id() AND at > enrolled_at())
                       DO (STEP a SEND TEMPLATE picky VIA hook WHEN 10 / (spent - 8) < 0 AND spent <> 3,
                           STEP b WAIT '1 ms' WHEN false)""")
        rows = self.db.run("EXECUTE CAMPAIGN c DRY RUN").split("\n")
        reasons = ["condition", "consent", "converted", "dead", "excluded", "exit_when", "sent", "template"]
        self.assertEqual(
            [row for row in rows if row.startswith("a|")], [f"a|{r}|1||||" for r in reasons] + ["a|sample||6||Hi|c6"]
        )
        self.assertEqual(rows[:4], ["|enrolled|8||||", "|holdout|0||||", "|reentry|0||||", "|converted|1||||"])
        self.assertEqual(
            (self.db.run("SELECT count(*) FROM sys.campaign_enrolments"), self.receiver.messages), ("0", [])
        )
        self.db.run("EXECUTE CAMPAIGN c")
        self.finish(8)
        outcomes = ["excluded", "exit_when", "condition", "consent", "template", "sent", "converted", "error"]
        self.assertEqual(self.list_actions("step = 'a'"), [f"{n}|a|{outcome}" for n, outcome in enumerate(outcomes, 1)])
        self.assertEqual((self.receiver.list_sent(), self.receiver.last["text"]), ([(6, "a")], "c6"))
        self.assertNotIn("entity", self.receiver.last)
        self.db.run("UPDATE customers SET spent = 6 WHERE id = 8")
        self.assertEqual(self.db.run("SELECT sys.retry_campaign_action(action_id) FROM sys.campaign_dead_letters"), "t")
        self.expect("SELECT state FROM sys.campaign_enrolments WHERE entity_key = '8'", "completed")
        self.assertEqual(self.receiver.list_sent(), [(6, "a"), (8, "a")])

    def test_a_segment_on_change_follows_consent(self):
        self.create_shop(2, consent=False)
        self.db.run("CREATE SEGMENT willing ON customer REFRESH ON CHANGE WHERE has_consent('customer', id, 'news')")
        for is_granted, members in [("true", "2"), ("false", "")]:
            self.db.run(f"SELECT sys.set_consent('customer', 2, 'news', {is_granted})")
            self.expect("SELECT id FROM willing", members)

    def test_a_large_first_enrolment_waits_for_confirmation(self):
        self.create_shop(5)
        self.start(SEND, "WITH (confirm_above = 4)")
        self.expect("SELECT state, pending, enrolled FROM sys.campaigns", "pending_confirmation|5|0")
        self.db.run("EXECUTE CAMPAIGN c WITH (confirm = true)")
        self.finish(5)
        self.assertEqual(len(self.receiver.messages), 5)

    def test_results_compare_the_arms_with_the_holdout(self):
        self.create_shop(200, consent=False)
        goal = "GOAL EXISTS (SELECT FROM orders WHERE customer_id = entity_id() AND at > enrolled_at()) WITHIN '1 day'"
        self.db.run("INSERT INTO orders SELECT id FROM customers")
        self.start("STEP ab SPLIT (30 (), 70 ())", f"{goal} WITH (holdout = 0.4, check_interval = '1 second')")
        self.finish(200)
        held = {key for key in range(1, 201) if split_percent(key, "c") < 40}
        treated = set(range(1, 201)) - held
        first = {key for key in treated if split_percent(key, "c.ab") < 30}
        buyers = {*sorted(held)[::10], *(key for n, key in enumerate(sorted(treated)) if n % 20 < 3)}
        self.db.run(f"INSERT INTO orders SELECT unnest(ARRAY{sorted(buyers)})")
        self.expect("SELECT converted FROM sys.campaigns", str(len(buyers)))
        rows = self.db.rows("SELECT arm, enrolled, converted, lift, p_value FROM sys.campaign_results")
        arms = {"holdout": held, "treatment": treated, "ab:1": first, "ab:2": treated - first}
        self.assertEqual([row[:3] for row in rows], [(a, str(len(k)), str(len(k & buyers))) for a, k in arms.items()])
        self.assertEqual(rows[0][3:], (None, None))
        lift, pooled = len(treated & buyers) / len(treated) - len(held & buyers) / len(held), len(buyers) / 200
        z = lift / math.sqrt(pooled * (1 - pooled) * (1 / len(held) + 1 / len(treated)))
        self.assertAlmostEqual(float(rows[1][3]), lift)
        self.assertAlmostEqual(float(rows[1][3]), 0.05, delta=0.015)
        self.assertAlmostEqual(float(rows[1][4]), math.erfc(z / math.sqrt(2)))
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.campaign_actions"), str(len(treated)))

    def test_reentries_do_not_count_in_the_results(self):
        self.create_shop(100, consent=False)
        self.start("STEP w WAIT '7 days'", "REENTRY ALWAYS GOAL spent < 0 WITH (holdout = 0.5, check_interval = '1 s')")
        held = sum(split_percent(key, "c") < 50 for key in range(1, 101))
        self.expect("SELECT enrolled FROM sys.campaigns", "100")
        self.db.run("EXECUTE CAMPAIGN c")
        self.expect("SELECT enrolled FROM sys.campaigns", str(100 + held))
        self.db.run("UPDATE customers SET spent = -1")
        self.expect("SELECT converted FROM sys.campaigns", str(100 + held))
        results = "SELECT enrolled, converted, lift FROM sys.campaign_results"
        self.assertEqual(self.db.run(results), f"{held}|{held}|\n{100 - held}|{100 - held}|0")

    def test_consent_keeps_its_key(self):
        self.db.run("CREATE TABLE p (id int PRIMARY KEY, other int NOT NULL UNIQUE); CREATE ENTITY e ON p KEY (other)")
        self.db.run("CREATE OR REPLACE ENTITY e ON p KEY (id)")
        self.db.run("SELECT sys.set_consent('e', 1, 'marketing', false)")
        self.assertRegex(self.db.error("CREATE OR REPLACE ENTITY e ON p KEY (other)"), "^2BP01 .*consent log")
        self.db.run("CREATE OR REPLACE ENTITY e ON p COMMENT 'The same key'")

    def test_a_corrected_run_releases_the_earlier_enrolments(self):
        self.create_shop(2, consent=False)
        self.db.run("CREATE TABLE calls (id bigint)")
        run = "RUN $$ INSERT INTO {} VALUES (entity_id()) $$".format
        wait = "STEP w WAIT UNTIL spent < 0 WITH (check_interval = '100 ms')"
        self.start(f"{wait}, STEP kept {run('calls')}, STEP removed {run('calls')}")
        self.expect("SELECT active FROM sys.campaigns", "2")
        self.db.run("ALTER TABLE calls RENAME TO phoned; UPDATE customers SET spent = -1")
        self.expect("SELECT state FROM sys.campaigns", "failing")
        self.db.run(f"CREATE OR REPLACE CAMPAIGN c FOR SEGMENT everybody MANUAL DO (STEP kept {run('phoned')})")
        self.finish(2)
        self.assertEqual(self.db.run("SELECT id FROM phoned ORDER BY 1"), "1\n2")
        self.assertEqual(self.list_actions("state = 'dead'"), ["1|removed|dead", "2|removed|dead"])


class Sending(CampaignTest):
    def test_waiting_messages_follow_a_changed_window(self):
        self.create_shop(3)
        now = datetime.datetime.now(datetime.UTC).replace(second=0, microsecond=0)
        late, early, closes = (now + datetime.timedelta(hours=hours) for hours in (4, 2, 6))
        due = "SELECT count(*) FROM sys.campaign_enrolments WHERE next_due_at = '{}'".format
        self.start(SEND, f"SEND WINDOW '{late:%H:%M}' TO '{closes:%H:%M}' TIME ZONE 'UTC'")
        self.expect(due(late), "3")
        self.db.run(f"ALTER CAMPAIGN c SET SEND WINDOW '{early:%H:%M}' TO '{closes:%H:%M}' TIME ZONE 'UTC'")
        self.expect(due(early), "3")
        self.assertEqual(self.receiver.messages, [])
        self.db.run("ALTER CAMPAIGN c RESET SEND WINDOW")
        self.expect("SELECT sent, active FROM sys.campaigns", "3|0")

    def test_window_cap_and_rate(self):
        self.create_shop(9)
        self.db.run("UPDATE customers SET zone = 'Etc/GMT-12' WHERE id = 9")
        now = datetime.datetime.now(datetime.UTC).replace(second=0, microsecond=0)
        opens, closes = (now + datetime.timedelta(hours=hours) for hours in (-2, 2))
        window = f"SEND WINDOW '{opens:%H:%M}' TO '{closes:%H:%M}' TIME ZONE 'UTC'"
        self.start(SEND, f"RATE LIMIT 4 PER '500 ms' {window}")
        self.expect("SELECT sent, active FROM sys.campaigns", "8|1")
        due = self.db.run("SELECT extract(epoch FROM next_due_at) FROM sys.campaign_enrolments WHERE state = 'active'")
        self.assertEqual(float(due), opens.timestamp() + 12 * 3600)
        times = sorted(message.at for message in self.receiver.messages)
        self.assertGreaterEqual(min(late - early for early, late in zip(times, times[4:], strict=False)), 0.5)
        self.start(f"STEP p PARALLEL (({SEND}), (STEP b SEND TEMPLATE hello VIA hook))", "CAP 2 PER '1 day'", "capped")
        self.finish(9, "capped")
        self.assertEqual(
            self.receiver.list_sent(), [*((k, "a") for k in range(1, 9) for _ in "12"), (9, "a"), (9, "b")]
        )

    def test_a_queued_message_is_not_sent_after_a_withdrawal_or_while_paused(self):
        self.create_shop(4)
        released = self.receiver.hold()
        self.start(SEND, "WITH (concurrency = 1)")
        states = "SELECT state, count(*) FROM sys.campaign_actions GROUP BY 1 ORDER BY 1"
        self.expect(states, "queued|3\nsending|1")
        # An alert does not wait for the campaign.
        self.db.run("EXECUTE CHANNEL hook")
        wait_for(lambda: self.receiver.alerts and self.receiver.messages)
        first = self.receiver.messages[0].key
        stays = first % 4 + 1
        self.db.run(f"SELECT sys.set_consent('customer', id, 'marketing', false) FROM customers WHERE id <> {stays}")
        released.set()
        self.finish(4)
        self.assertEqual(self.receiver.list_sent(), sorted([(first, "a"), (stays, "a")]))

        self.db.run("DROP CAMPAIGN c")
        self.db.run(CONSENT)
        self.receiver.messages.clear()
        released = self.receiver.hold()
        self.start(SEND, "WITH (concurrency = 1)")
        wait_for(lambda: self.receiver.messages)
        self.db.run("PAUSE CAMPAIGN c")
        released.set()
        self.expect(states, "sent|1")
        self.assertEqual(len(self.receiver.messages), 1)
        self.db.run("RESUME CAMPAIGN c")
        self.finish(4)
        self.assertEqual(self.receiver.list_sent(), [(key, "a") for key in range(1, 5)])

    def test_failures_become_retries_or_dead_letters(self):
        self.create_shop(4)
        replies = {1: [503, 200], 2: [400, 200], 3: [504, 200], 4: [500, 500, 200]}
        replies = {(key, step): list(statuses) for key, statuses in replies.items() for step in "ab"}
        self.receiver.answer = lambda message: (replies[message.key, message.step].pop(0), "")
        steps = f"STEP p PARALLEL (({SEND}), (STEP b SEND TEMPLATE hello VIA safe))"
        self.start(steps, "WITH (retry_backoff = '10 ms', dead_letter_after = 2)")
        self.finish(4)
        self.assertEqual(
            self.db.run("""SELECT string_agg(concat_ws(' ', entity_key || step, state, attempts, provider_status), ', '
                                             ORDER BY entity_key, step) FROM sys.campaign_actions WHERE step <> 'p'"""),
            "1a sent 2 200, 1b sent 2 200, 2a dead 1 400, 2b dead 1 400, "
            "3a unknown 1 504, 3b sent 2 200, 4a dead 2 500, 4b dead 2 500",
        )
        self.db.run("EXECUTE CAMPAIGN c WITH (retry = 'dead')")
        self.expect("SELECT sent, dead_letters FROM sys.campaigns", "7|1")
        self.assertEqual({pair for pair, left in replies.items() if left}, {(3, "a")})
        self.assertEqual(len({message.id for message in self.receiver.messages}), 8)

    def test_markdown_is_mailed_as_html_and_as_text(self):
        self.create_shop(1)
        smtp, name = SmtpMock(), "*[Ann](https://evil.example)* <b>"
        self.addCleanup(smtp.close)
        self.db.run(f"""
            UPDATE customers SET name = '{name}';
            CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {smtp.port}, tls = 'none',
                                                 sender = 'shop@x.example');
            CREATE TEMPLATE letter FOR CAMPAIGN FORMAT markdown SUBJECT 'For {{{{ entity.name }}}}'
              BODY E'**Sale** for {{{{ entity.name }}}}\\n\\n[Stop]({{{{ unsubscribe_url }}}})
                     ![](https://x.example/p.png?for={{{{ entity.name | urlencode }}}})'""")
        self.start("STEP m SEND TEMPLATE letter VIA mail")
        self.finish(1)
        mail = email.message_from_bytes(smtp.mails[0][1], policy=email.policy.default)
        text, html = (mail.get_body(kind).get_content().replace("%5F", "_") for kind in ("plain", "html"))
        link = mail["List-Unsubscribe"].strip("<>")
        self.assertEqual((mail["Subject"], mail["Message-ID"].split("@")[1]), (f"For {name}", "x.example>"))
        self.assertEqual(text.strip().splitlines(), [f"Sale for {name}", "", f"Stop ({link})"])
        self.assertIn("<strong>Sale</strong> for *[Ann](https://evil.example)* &lt;b&gt;</p>", html)
        self.assertIn(f'<a href="{link}"', html)
        self.assertRegex(html, r'<img src="https://x.example/p.png\?for=[^ "]*Ann[^ "]*%20[^ "]*" ')

    def test_mail_has_a_link_that_unsubscribes(self):
        self.create_shop(4)
        smtp, gateway = SmtpMock(), HttpMock()
        self.addCleanup(smtp.close)
        self.addCleanup(gateway.close)
        self.db.run(f"""
            UPDATE customers SET name = '<b>李雷</b>', lang = 'zh-CN', phone = '+86 138' WHERE id = 1;
            UPDATE customers SET name = E'Ann\\r\\nBcc: x@x.example', phone = '1, 2' WHERE id = 2;
            UPDATE customers SET email = 'a@x.example, b@x.example' WHERE id = 3;
            UPDATE customers SET email = NULL WHERE id = 4;
            CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {smtp.port}, tls = 'none',
                                                 sender = 'shop@x.example', recipients = 'oncall@x.example');
            CREATE CHANNEL sms TYPE sms WITH (url = '{gateway.url("sms")}');
            CREATE TEMPLATE letter FOR CAMPAIGN SUBJECT 'For {{{{ entity.name }}}}'
              BODY 'Stop: {{{{ unsubscribe_url }}}}';
            CREATE TEMPLATE letter FOR CAMPAIGN LOCALE 'zh' FORMAT html SUBJECT '你好'
              BODY '<p>{{{{ entity.name }}}}</p>'""")
        self.start("STEP m SEND TEMPLATE letter VIA mail, STEP s SEND TEMPLATE hello VIA sms", "REENTRY ALWAYS")
        self.finish(4)
        mails = {tuple(to): email.message_from_bytes(data, policy=email.policy.default) for to, data in smtp.mails}
        self.assertEqual(sorted(mails), [("c1@x.example",), ("c2@x.example",)])
        chinese, english = (mails[to] for to in sorted(mails))
        self.assertEqual((chinese["Subject"], chinese.get_content_type()), ("你好", "multipart/alternative"))
        self.assertIn("<p>&lt;b&gt;李雷&lt;", chinese.get_body("html").get_content())
        self.assertIn("<b>李雷</b>", chinese.get_body("plain").get_content())
        self.assertEqual((english["Bcc"], english["List-Unsubscribe-Post"]), (None, "List-Unsubscribe=One-Click"))
        self.assertIn(english["List-Unsubscribe"].strip("<>"), english.get_content())
        self.assertEqual([json.loads(request.body)["to"] for request in gateway.requests["sms"]], ["+86 138"])

        path = chinese["List-Unsubscribe"].strip("<>").removeprefix(PUBLIC_URL)
        consents = "SELECT id FROM customers WHERE NOT has_consent('customer', id, 'marketing')"
        status, page = self.server.http(path)
        self.assertEqual((status, "<button>退订" in page.decode(), self.db.run(consents)), (200, True, ""))
        changed = path[:-9] + ("A" if path[-9] != "A" else "B") + path[-8:]
        for wrong in [changed, path.replace(self.tenant, "sightline"), path[:-4]]:
            self.assertEqual(self.server.http(wrong, "POST", b"")[0], 404)
        for _ in range(2):
            headers = {"Origin": "https://mail.example"}
            self.assertEqual(self.server.http(path, "POST", b"List-Unsubscribe=One-Click", headers=headers)[0], 200)
        self.assertEqual(self.db.run(consents), "1")
        self.assertIn("已退订", self.server.http(path)[1].decode())
        self.assertEqual(self.db.run("SELECT entity_key, source FROM sys.consents WHERE NOT granted"), "1|unsubscribe")
        self.db.run("EXECUTE CAMPAIGN c")
        self.finish(8)
        self.assertEqual([to for to, _ in smtp.mails[2:]], [["c2@x.example"]])
        self.db.run("DROP CAMPAIGN c")
        self.assertEqual(
            self.server.http(english["List-Unsubscribe"].strip("<>").removeprefix(PUBLIC_URL), "POST")[0], 200
        )
        self.assertEqual(self.db.run(consents + " ORDER BY 1"), "1\n2")

    def test_wechat_and_push_reach_one_address_each(self):
        gateway = HttpMock(lambda request: (200, '{"errcode":45015}' if b"o-left" in request.body else '{"errcode":0}'))
        self.addCleanup(gateway.close)
        self.db.run(f"""
            CREATE TABLE customers (id bigint PRIMARY KEY, name text, openid text, topic text);
            INSERT INTO customers VALUES (1, '"李"雷', 'o-A_1', 'li'), (2, 'b', 'o-1,o-2', 'a,b'),
                                         (3, 'c', 'o-left', NULL);
            CREATE ENTITY customer ON customers KEY (id) CONTACT (openid = openid, push = topic);
            CREATE SEGMENT everybody ON customer WHERE true;
            CREATE CHANNEL wechat TYPE wechat WITH (url = '{gateway.url("wechat")}', recipients = 'oncall');
            CREATE CHANNEL push TYPE push WITH (url = '{gateway.url("push")}');
            CREATE TEMPLATE hello FOR CAMPAIGN SUBJECT '你好' BODY 'For {{{{ entity.name }}}}'""")
        self.db.run(CONSENT)
        self.start("STEP p SEND TEMPLATE hello VIA push, STEP w SEND TEMPLATE hello VIA wechat")
        self.finish(3)
        self.assertEqual(gateway.bodies("push"), [{"topic": "li", "title": "你好", "message": 'For "李"雷'}])
        texts = sorted((body["touser"], body["text"]["content"]) for body in gateway.bodies("wechat"))
        self.assertEqual(texts, [("o-A_1", '你好\n\nFor "李"雷'), ("o-left", "你好\n\nFor c")])
        self.assertEqual(self.list_actions("state = 'sent'"), ["1|p|sent", "1|w|sent"])
        self.assertEqual(self.db.run("SELECT step FROM sys.campaign_dead_letters WHERE entity_key = '3'"), "w")

    def test_privileges(self):
        self.create_shop(2)
        self.db.run("""CREATE ROLE marketer LOGIN; CREATE ROLE viewer LOGIN; GRANT CREATE ON SCHEMA public TO marketer;
                       GRANT SELECT ON customers, everybody TO marketer; GRANT USAGE ON TEMPLATE hello TO marketer""")
        marketer, viewer = self.connect(self.tenant, "marketer"), self.connect(self.tenant, "viewer")
        create = f"CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL DO ({SEND})"
        self.assertRegex(marketer.error(create), "^42501 .*channel hook")
        self.db.run("GRANT USAGE ON CHANNEL hook TO marketer")
        self.assertRegex(marketer.error(create.replace(" DO ", " EXIT WHEN EXISTS (TABLE orders) DO ")), "^42501")
        marketer.run(create)
        self.assertRegex(marketer.error("SELECT sys.set_consent('customer', 1, 'marketing', true)"), "^42501")
        self.db.run("REVOKE SELECT ON customers FROM marketer")
        marketer.run("EXECUTE CAMPAIGN c")
        self.expect("SELECT state, last_error FROM sys.campaigns", "failing|permission denied for table customers")
        self.db.run("GRANT SELECT ON customers TO marketer")
        self.finish(2)
        views = [
            "campaigns",
            "campaign_steps",
            "campaign_results",
            "campaign_enrolments",
            "campaign_actions",
            "consents",
        ]
        counts = "SELECT " + ", ".join(f"(SELECT count(*) FROM sys.{view})" for view in views)
        self.assertEqual((viewer.run(counts), marketer.run(counts)), ("0|0|0|0|0|0", "1|1|2|2|2|2"))
        for sql in [
            "PAUSE CAMPAIGN c",
            "EXECUTE CAMPAIGN c WITH (retry = 'all')",
            "SELECT has_consent('customer', 1, 'x')",
        ]:
            self.assertRegex(viewer.error(sql), "^42501")
        marketer.run("GRANT EXECUTE ON CAMPAIGN c TO viewer")
        viewer.run("PAUSE CAMPAIGN c")
        self.assertEqual(viewer.run(counts), "1|1|2|2|2|0")
        self.assertRegex(viewer.error("EXECUTE CAMPAIGN c DRY RUN"), "^42501")
        self.db.run("""ALTER TABLE customers ENABLE ROW LEVEL SECURITY; CREATE POLICY one ON customers USING (id = 1);
                       GRANT SELECT ON customers TO viewer""")
        self.assertEqual(viewer.run(counts), "1|1|2|0|0|0")


class Restores(CampaignTest):
    def check_restore(self, save, restore, needs_confirmation=False):
        """The copy is taken while 1 has been sent, 2 has withdrawn, 3 is being sent, and 5 is an older member."""
        self.create_shop(5)
        self.db.run("CREATE TABLE gate (id bigint); INSERT INTO picked (id) VALUES (5)")
        self.db.run("SELECT sys.set_consent('customer', 2, 'marketing', false)")
        wait = "STEP w WAIT UNTIL EXISTS (SELECT FROM gate) WITH (check_interval = '1 second')"
        self.db.run(f"""CREATE CAMPAIGN c ON SEGMENT picked ENTER
                          DO ({SEND}, {wait}, STEP later SEND TEMPLATE hello VIA safe);
                        CREATE VIEW reachable
                          AS SELECT id FROM customers WHERE has_consent('customer', id, 'marketing')""")
        self.db.run("INSERT INTO picked (id) VALUES (1), (2)")
        self.expect("SELECT waiting FROM sys.campaign_steps WHERE step = 'w'", "2")
        link = self.receiver.last["unsubscribe_url"].removeprefix(PUBLIC_URL)
        released = self.receiver.hold()
        self.db.run("INSERT INTO picked (id) VALUES (3)")
        wait_for(lambda: len(self.receiver.messages) == 2)
        self.db.run("ALTER CAMPAIGN c SET DO (STEP new SEND TEMPLATE hello VIA hook)")
        saved = save()
        released.set()
        self.db.run("PAUSE CAMPAIGN c")
        name = self.tenant + "_copy"
        restore(saved, name)
        copy = self.connect(name)
        self.expect("SELECT state, enrolled, active, sent FROM sys.campaigns", "paused|3|3|1", copy)
        self.assertEqual(copy.run("SELECT id FROM reachable ORDER BY 1"), "1\n3\n4\n5")
        copy.run("RESUME CAMPAIGN c; RESUME SEGMENT ALL; INSERT INTO gate VALUES (1); DELETE FROM picked WHERE id < 5")
        copy.run("INSERT INTO picked (id) VALUES (1), (2), (3), (4)")
        if needs_confirmation:
            self.expect("SELECT state, pending FROM sys.campaigns", "pending_confirmation|1", copy)
            copy.run("EXECUTE CAMPAIGN c WITH (confirm = true)")
        self.finish(4, db=copy)
        self.assertEqual(self.receiver.list_sent(), [(1, "a"), (1, "later"), (3, "a"), (3, "later"), (4, "new")])
        self.assertEqual(copy.run("SELECT entity_key, step, state FROM sys.campaign_dead_letters"), "3|a|unknown")
        self.assertEqual(self.server.http(link.replace(self.tenant, name), "POST")[0], 200)
        self.assertEqual(copy.run("SELECT id FROM reachable ORDER BY 1"), "3\n4\n5")

    def test_backup(self):
        self.check_restore(
            lambda: self.db.run(f"BACKUP TENANT {self.tenant} TO 'campaigns'"),
            lambda _, name: self.db.run(f"RESTORE TENANT {self.tenant} FROM 'campaigns' INTO {name}"),
            needs_confirmation=True,
        )

    def run_program(self, program, *arguments, script=None):
        command = [program, "-h", self.server.host, "-p", str(self.server.port), "-U", "sightline", *arguments]
        done = subprocess.run(command, input=script, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_dump(self):
        def restore(dump, name):
            self.db.run(f"CREATE DATABASE {name}")
            self.run_program("psql", "-Xq", "-v", "ON_ERROR_STOP=1", name, script=dump)

        self.check_restore(lambda: self.run_program("pg_dump", self.tenant), restore)


class Crashes(CampaignTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    def restart(self):
        self.server.restart()
        self.db = self.connect(self.tenant)

    def test_a_message_that_was_on_its_way_is_repeated_only_if_that_is_safe(self):
        self.create_shop(1)
        released = self.receiver.hold()
        self.start(f"STEP p PARALLEL (({SEND}), (STEP b SEND TEMPLATE hello VIA safe))")
        wait_for(lambda: len(self.receiver.messages) == 2)
        self.server.kill()
        released.set()
        self.server.start()
        self.db = self.connect(self.tenant)
        self.finish(1)
        self.assertEqual(self.list_actions("step <> 'p'"), ["1|a|unknown", "1|b|sent"])
        self.assertEqual(self.receiver.list_sent(), [(1, "a"), (1, "b"), (1, "b")])
        self.assertEqual(len({message.id for message in self.receiver.messages}), 2)

    def test_a_template_with_a_link_waits_for_public_url(self):
        self.create_shop(1)
        self.db.run("CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY '{{ unsubscribe_url }}'")
        self.start(SEND)
        self.expect("SELECT state, last_error LIKE '%public_url' FROM sys.campaigns", "failing|t")
        admin = self.connect()
        self.assertRegex(admin.error("ALTER SYSTEM SET public_url = 'ftp://x'"), "^22023")
        admin.run("ALTER SYSTEM SET public_url = 'http://later.example'")
        self.db.run("ALTER CAMPAIGN c SET (timeout = '1 minute')")
        self.finish(1)
        self.assertRegex(self.receiver.last["text"], f"^http://later.example/unsubscribe/{self.tenant}/")

    def test_a_template_with_an_unknown_column_waits_for_its_correction(self):
        self.create_shop(1)
        self.db.run("ALTER TABLE customers ADD 城市 text DEFAULT '上海'")
        self.db.run("CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY '{{ entity.成市 }}'")
        self.start(SEND)
        self.expect("SELECT state, last_error LIKE '%entity.成市%' FROM sys.campaigns", "failing|t")
        self.db.run("CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY '{{ entity.城市 }}'")
        self.db.run("ALTER CAMPAIGN c SET (timeout = '1 minute')")
        self.finish(1)
        self.assertEqual(self.receiver.last["text"], "上海")

    def test_kills_send_nothing_twice(self):
        self.create_shop(60, consent=False)
        check_faults(self, lambda sql: self.db.run(sql), self.receiver, self.restart, size=60, faults=3, seconds=300)
