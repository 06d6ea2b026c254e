"""Channels against mocks that answer as their vendors document."""

import email.utils
import json
import time

from harness import ServerTest, wait_for
from mocks import HttpMock, SmtpMock

MANY = """SELECT 'host ' || g AS host, repeat('"值', 150) AS note FROM generate_series(1, 40) g"""


class ChannelTest(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    def setUp(self):
        super().setUp()
        self.receiver = HttpMock(lambda request: (200, '{"ok":true,"errcode":0}'))
        self.addCleanup(self.receiver.close)

    def channel(self, name, kind, options="", answer=None, path=None):
        if answer:
            self.receiver.answers[name] = answer
        self.db.run(f"""CREATE SECRET {name} AS '{self.receiver.url(path or name)}';
                        CREATE CHANNEL {name} TYPE {kind} WITH (url = SECRET {name}{options})""")

    def fire(self, name, query="SELECT 'x' AS host", clauses=""):
        self.db.run(
            f"CREATE ALERT {name} MANUAL KEYED BY (host) ANNOTATIONS (runbook "
            f"= 'r42') NOTIFY {name} {clauses} AS {query}"
        )
        self.db.run(f"SELECT wait_run(run_alert('{name}'))")

    def outcome(self, name, statuses="'delivered', 'failed'"):
        sql = (
            f"SELECT status, attempts, error FROM sys.notifications WHERE channel = '{name}' AND status IN ({statuses})"
        )
        return wait_for(lambda: self.db.run(sql))

    def text(self, name):
        self.assertEqual(self.outcome(name), "delivered|1|")
        return json.dumps(self.receiver.bodies(name)[0], ensure_ascii=False)

    def test_feishu_gets_five_a_second(self):
        refusals = [(400, '{"code":9499,"msg":"too many request"}'), (400, '{"code":11232}')]
        self.channel("bot", "feishu", answer=lambda _: refusals.pop() if refusals else (200, '{"code":0}'))
        self.fire("bot", "SELECT g AS host FROM generate_series(1, 12) g", "GROUP BY (host)")
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.notifications WHERE status = 'delivered'") == "12")
        times = [request.at for request in self.receiver.requests["bot"]]
        self.assertGreater(min(later - earlier for earlier, later in zip(times, times[5:], strict=False)), 0.99)

    def test_rate_limits_count_by_address_and_survive_a_restart(self):
        for name in "ab":
            self.channel(name, "dingtalk", ", rate_limit = '3/h'", path="shared")
        self.db.run("EXECUTE CHANNEL a; EXECUTE CHANNEL a; EXECUTE CHANNEL b; EXECUTE CHANNEL b; EXECUTE CHANNEL a")
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.notifications WHERE status = 'delivered'") == "3")
        self.server.restart()
        time.sleep(1.5)
        self.assertEqual(len(self.receiver.requests["shared"]), 3)

    def test_values_are_not_markup(self):
        values = ["<!channel>", "<at user_id=", "<@boss>", "@all", "[words](http://x)", "**bold**"]
        self.db.run("""CREATE TEMPLATE md FORMAT markdown BODY
            '**own** [link](http://own) <!here> {{ instances[0].labels.host }}';
                       CREATE TEMPLATE js FORMAT json BODY '{"text": {{ instances[0].labels.host | tojson }}}'""")
        cases = [
            (kind, template)
            for kind in ("slack", "teams", "wecom", "dingtalk", "feishu")
            for template in ("", "md", "js")
        ]
        for kind, template in cases:
            self.channel(kind + template, kind)
            self.fire(
                kind + template, f"SELECT '{' '.join(values)}' AS host", template and f"USING TEMPLATE {template}"
            )
        for kind, template in cases:
            text, plain = self.text(kind + template), not template and kind in ("wecom", "dingtalk", "feishu")
            self.assertEqual([value for value in values if value in text], ["**bold**"] * plain, text)
            self.assertIn("boss", text)
            if template == "md":
                self.assertIn(
                    "*own* <http://own|link> <!here>" if kind == "slack" else "**own** [link](http://own) <!here>", text
                )

    def test_long_messages_lose_instances_and_not_their_end(self):
        sizes = {
            "wecom": lambda body: len(json.loads(body)["text"]["content"].encode()) / 2048,
            "feishu": lambda body: len(body) / 20_000,
            "sms": lambda body: len(json.loads(body)["text"]) / 1600,
        }
        for kind, size in sizes.items():
            self.channel(kind, kind, ", recipients = '1'" * (kind == "sms"))
            self.fire(kind, MANY.replace("150", "300"))
            self.assertRegex(self.text(kind), r"host 1: .*and \d+ more\\nrunbook: r42")
            self.assertTrue(0.4 < size(self.receiver.requests[kind][0].body) <= 1, kind)

    def test_a_rejection_with_status_200_is_not_delivered(self):
        gateway = ", recipients = '1'"
        for name, kind, options, body, expected in [
            ("ali", "sms", gateway, '{"Code":"isv.MOBILE_NUMBER_ILLEGAL"}', "failed"),
            ("busy", "sms", gateway, '{"Code":"isv.BUSINESS_LIMIT_CONTROL"}', "retrying"),
            ("other", "whatsapp", gateway + ", expect_text = 'queued'", "no credit", "failed"),
            ("later", "webhook", ", expect_text = 'queued', retry_text = 'later'", "try later", "retrying"),
            ("left", "wechat", gateway, '{"errcode":45015,"errmsg":"response out of time limit"}', "failed"),
            ("token", "wechat", gateway, '{"errcode":42001,"errmsg":"access_token expired"}', "retrying"),
            ("relayed", "wechat", gateway, "accepted", "delivered"),
            ("unsent", "push", gateway, '{"success": false}', "failed"),
            ("fine", "sms", gateway + ", expect_text = 'queued'", "queued", "delivered"),
            (
                "large",
                "teams",
                "",
                "Webhook message delivery failed with error: endpoint returned HTTP error 413",
                "failed",
            ),
            (
                "down",
                "teams",
                "",
                "Webhook message delivery failed with error: endpoint returned HTTP error 502",
                "retrying",
            ),
        ]:
            self.channel(name, kind, options, lambda _, body=body: (200, body))
            self.db.run(f"EXECUTE CHANNEL {name}")
            self.assertEqual(self.outcome(name, "'delivered', 'failed', 'retrying'").split("|")[0], expected, name)
            self.db.run(f"DROP CHANNEL {name}")

    def test_wechat_and_push_get_their_own_requests(self):
        for kind in ("wechat", "push"):
            self.channel(kind, kind, ", recipients = 'o-A_1, b'")
            self.fire(kind, MANY)
            self.assertEqual(self.outcome(kind), "delivered|1|")
        wechat, push = self.receiver.bodies("wechat"), self.receiver.bodies("push")
        self.assertEqual([(body["touser"], body["msgtype"]) for body in wechat], [("o-A_1", "text"), ("b", "text")])
        self.assertLessEqual(len(wechat[0]["text"]["content"].encode()), 2048)
        self.assertIn("runbook: r42", wechat[0]["text"]["content"])
        self.assertEqual([body["topic"] for body in push], ["o-A_1", "b"])
        self.assertIn("push", push[0]["title"])
        self.assertNotIn(push[0]["title"], push[0]["message"])
        self.assertLessEqual(len(push[0]["message"].encode()), 4096)
        self.channel("nobody", "push")
        self.assertRegex(self.db.error("CREATE ALERT a MANUAL NOTIFY nobody AS SELECT 1"), "^22023 .* no recipients")

    def test_each_number_has_its_outcome(self):
        statuses = {"1": [503, 200], "2": [400], "3": [200]}
        self.channel(
            "sms",
            "sms",
            ", recipients = '1, 2, 3'",
            lambda request: (statuses[json.loads(request.body)["to"]].pop(0), "x"),
        )
        self.fire("sms")
        self.assertEqual(
            self.outcome("sms"), "failed|2|delivered to 2 of 3; 2: failed (HTTP 400: x); 1: delivered; 3: delivered"
        )
        self.assertEqual([body["to"] for body in self.receiver.bodies("sms")], ["1", "2", "3", "1"])

    def test_retry_after_may_be_a_date(self):
        self.check_retry_date(lambda at: email.utils.formatdate(at, usegmt=True))

    def test_retry_after_may_be_a_date_of_rfc_850(self):
        self.check_retry_date(lambda at: time.strftime("%A, %d-%b-%y %H:%M:%S GMT", time.gmtime(at)))

    def check_retry_date(self, write):
        self.channel("hook", "webhook", answer=lambda _: (429, "", {"Retry-After": write(time.time() + 120)}))
        self.fire("hook")
        self.outcome("hook", "'retrying'")
        self.assertEqual(
            self.db.run("SELECT next_attempt_at - created_at BETWEEN '115 s' AND '150 s' FROM sys.notifications"), "t"
        )

    def test_a_json_template_is_sent_as_written(self):
        body = '{"z": 1.10, "a": 12345678901234567890123}'
        self.db.run(f"CREATE TEMPLATE t FORMAT json BODY '{body}'")
        self.channel("hook", "webhook")
        self.fire("hook", clauses="USING TEMPLATE t")
        self.outcome("hook")
        self.assertEqual(self.receiver.requests["hook"][0].body.decode(), body)

    def test_a_short_incident_can_be_reported_late(self):
        self.db.run("CREATE TABLE t AS SELECT 'x' AS host")
        self.channel("hook", "webhook", ", supersede = false", lambda _: (503, ""))
        self.fire("hook", "SELECT * FROM t")
        self.outcome("hook", "'retrying'")
        self.db.run("DELETE FROM t")
        self.db.run("SELECT wait_run(run_alert('hook'))")
        del self.receiver.answers["hook"]
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.notifications WHERE status = 'delivered'") == "2")
        self.assertEqual([body["event"] for body in self.receiver.bodies("hook")[-2:]], ["firing", "resolved"])

    def test_pagerduty_resolves_what_it_triggered(self):
        self.db.run("CREATE TABLE t AS VALUES ('x'), ('y'); CREATE SECRET key AS 'routing-key'")
        self.channel("pd", "pagerduty", ", routing_key = SECRET key", lambda _: (202, '{"status":"success"}'))
        self.fire("pd", "SELECT column1 AS host FROM t", "SEVERITY P0")
        self.outcome("pd")
        self.db.run("DROP ALERT pd")
        wait_for(lambda: len(self.receiver.requests["pd"]) == 4)
        events = self.receiver.bodies("pd")
        self.assertEqual(
            [(e["routing_key"], e["event_action"]) for e in events],
            [("routing-key", a) for a in ["trigger"] * 2 + ["resolve"] * 2],
        )
        keys = [event["dedup_key"] for event in events]
        self.assertEqual((len(set(keys)), keys[:2]), (2, keys[2:]))
        self.assertEqual(
            [events[0]["payload"][name] for name in ("severity", "source", "summary")],
            ["critical", self.tenant, "[P0] pd is firing (2): host=x"],
        )

    def mail(self, name, smtp, recipients="a@x.example", options="tls = 'none'"):
        self.addCleanup(smtp.close)
        self.db.run(f"""CREATE CHANNEL {name} TYPE email WITH (host = '127.0.0.1',
            port = {smtp.port}, sender = 'bot@x.example',
                        recipients = '{recipients}', {options}); EXECUTE CHANNEL {name}""")
        return self.outcome(name)

    def test_each_mail_recipient_has_its_outcome(self):
        smtp = SmtpMock(replies={"b@x": ["550 unknown"], "c@x": ["452 later"]})
        outcome = self.mail("m", smtp, 'a@x; "Doe, Jane" <b@x>, c@x, d@bücher.example')
        self.assertRegex(outcome, r"^failed\|2\|delivered to 3 of 4; b@x: failed .*unknown")
        self.assertEqual([to for to, _ in smtp.mails], [["a@x", "d@xn--bcher-kva.example"], ["c@x"]])
        self.assertNotIn("127.0.0.1", smtp.greetings[0])

    def test_a_slow_mail_server_gets_one_copy(self):
        smtp = SmtpMock(greeting="220 邮件".encode("gbk"), delays={".": 3, "QUIT": 10})
        self.assertEqual(
            self.mail("m", smtp, options="tls = 'none', timeout = '2 s', helo = 'db.example'"), "delivered|1|"
        )
        self.assertEqual((len(smtp.mails), smtp.greetings), (1, ["db.example"]))

    def test_what_cannot_work_fails_at_once(self):
        self.assertRegex(self.mail("m", SmtpMock(), options="tls = 'starttls'"), r"^failed\|1\|.*STARTTLS")
        for sender, recipients in [("a@x, b@x", "c@x"), ("a@x", "b@x c@x")]:
            sql = f"CREATE CHANNEL bad TYPE email WITH (host = 'h', sender = '{sender}', recipients = '{recipients}')"
            self.assertIn("22023", self.db.error(sql))
