"""A campaign writes to the right people once: NULL in templates, mistakes, refused addresses and restores."""

import email
import email.policy
import hashlib
import json
import time

from campaigns import wait_for
from mocks import SmtpMock
from test_campaigns import PUBLIC_URL, SEND, CampaignTest

STATUS = "SELECT state, last_error FROM sys.campaigns"
FAST = "WITH (retry_backoff = '50 ms', retry_max_backoff = '50 ms')"


class Templates(CampaignTest):
    def test_null_only_prints_as_nothing(self):
        self.create_shop(2)
        self.db.run("UPDATE customers SET name = NULL, spent = NULL WHERE id = 2")
        self.db.run(f"CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL DO ({SEND})")
        expected = {
            "{% if entity.spent > 0 %}gold{% else %}plain{% endif %}": ("gold", "plain"),
            "{% if entity.spent <= 10 -%} low{% endif %}": ("low", ""),
            "{{ 'y' if 10 > entity.spent and 0 < entity.spent < 5 else 'n' }}": ("y", "n"),
            "{{ 'y' if not (entity.name | upper >= 'C' or [entity.spent][0] < 9) else 'n' }}": ("n", "y"),
            "{{ 'y' if entity.spent is none else 'n' }}{{ 'y' if entity.name != none else 'n' }}": ("ny", "yn"),
            "{{ 'y' if entity.spent * 2 > 1 else 'n' }}{{ 'y' if 1 < entity.spent * 2 else 'n' }}": ("yy", "nn"),
            "{% set first = entity.name[:1] %}{{ 'y' if first < 'd' else 'n' }}": ("y", "n"),
            "{%if entity.spent+entity.spent>1%}a{%elif entity.name is not none and 2>1%}b{%endif%}": ("a", ""),
            "{% for n in [-1, 2] if -n < 0 and 'é' > '' %}{% set big = n > 1 %}{{ n if big }}{% endfor %}": ("2", "2"),
            "{{ [entity.spent] | select('gt', 0) | list | length }}{{ entity.spent | int }}": ("11", "00"),
            "[{{ entity.spent / 2 }}|{{ '$' ~ entity.spent * 0.5 }}|{{ -entity.spent }}]": ("[0.5|$0.5|-1]", "[|$|]"),
            "{{ ((3 - entity.spent) * 2) | default('-') }} {{ entity.spent | default(0) + 1 }}": ("4 2", "- 1"),
            "[{{ entity.id + entity.spent }}] [{{ entity.name + entity.email[:1] }}]": ("[2] [c1c]", "[] [c]"),
            "[{{ '%.2f' | format(entity.spent / 4) }}] {{ '<%s>' | format(entity.name) }}": ("[0.25] <c1>", "[] <>"),
            "{% set left = 5 - entity.spent %}{{ 'y' if left - 1 > 0 else 'n' }}{{ 7 - 2 - entity.id }}": ("y4", "n3"),
            "{{ entity.name | default('friend') }}": ("c1", "friend"),
            "[{{ entity.spent | round(1) }}{{ entity.spent | abs }}]": ("[11]", "[]"),
            "{{ 'Hi ' ~ entity.name | upper }}{{ entity.name[:1] }} <b>": ("Hi C1c <b>", "Hi  <b>"),
            "{{ [entity.name, 'x'] | join('-') }} {{ entity.name | length }}": ("c1-x 2", "-x 0"),
            "{{ 'y' if entity.name == '' else 'n' }} {{ '1 < 2' }}{# a > b #}": ("n 1 < 2", "y 1 < 2"),
        }
        for body, texts in expected.items():
            self.db.run(f"CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY $${body}$$")
            rows = self.db.rows("EXECUTE CAMPAIGN c DRY RUN")
            self.assertEqual(tuple(row[-1] for row in rows if row[1] == "sample"), texts, body)
        body = '{"name": {{ entity.name }}, "low": {{ entity.spent < 5 }}}'
        self.db.run(f"CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN FORMAT json BODY $${body}$$")
        self.assertEqual(json.loads(self.db.rows("EXECUTE CAMPAIGN c DRY RUN")[-1][-1]), {"name": None, "low": False})
        bodies = {
            "json": (
                "{{ ['Dear ' ~ entity.name ~ '!', entity.name | upper, '$' ~ entity.spent * 2] }}",
                '["Dear !","","$"]',
            ),
            "html": ("{{ (entity.name ~ 'a&b') | upper }}", "A&amp;B"),
        }
        for form, (body, text) in bodies.items():
            self.db.run(f"CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN FORMAT {form} BODY $${body}$$")
            self.assertEqual(self.db.rows("EXECUTE CAMPAIGN c DRY RUN")[-1][-1].replace(", ", ","), text)

    def test_a_default_does_not_hide_a_misspelt_column(self):
        self.create_shop(1)
        self.db.run("CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY '{{ entity.nmae | default(1) }}'")
        self.db.run(f"CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL DO ({SEND})")
        self.assertIn('the template of step "a" uses entity.nmae, which does not exist', self.db.notices[0])

    def test_a_mistake_holds_the_campaign_until_it_is_corrected(self):
        self.create_shop(12)
        mistakes = {
            "{{ entity.spent | number(2) }}": 'uses the filter "number", which does not exist',
            "{{ entity.name.upper() }}": 'uses the method "upper", which does not exist',
            "{{ customer.name }}": "uses customer, which does not exist",
            "{{ entity.name + 1 }}": "cannot write any of 12 messages",
        }
        for place, (body, error) in enumerate(mistakes.items()):
            self.db.run(f"CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY $${body}$$")
            if place == 0:
                self.assertIn(error, self.db.notices[0])
                self.start(SEND)
            wait_for(lambda error=error: error in self.db.run(STATUS))
            self.assertEqual(self.db.run("SELECT state, active FROM sys.campaigns"), "failing|12")
        self.db.run("CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY '{{ 12 // (entity.id - 1) }}'")
        self.finish(12)
        self.assertEqual(self.list_actions("state = 'skipped'"), ["1|a|template"])
        self.db.run("CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY 'Hi'; EXECUTE CAMPAIGN c WITH (retry = 'all')")
        self.expect("SELECT sent, skipped FROM sys.campaign_steps", "12|0")
        self.assertEqual(self.receiver.list_sent(), [(key, "a") for key in range(1, 13)])

    def test_a_mistake_is_noticed_when_recipients_come_one_by_one(self):
        self.create_shop(4)
        self.db.run("CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY '{{ entity.name + 1 }}'")
        self.db.run(f"CREATE CAMPAIGN c ON SEGMENT picked ENTER DO ({SEND})")
        for key in (1, 2):
            self.db.run(f"INSERT INTO picked (id) VALUES ({key})")
            self.finish(key)
        self.db.run("INSERT INTO picked (id) VALUES (3)")
        wait_for(lambda: "cannot write any of 3 messages" in self.db.run(STATUS))
        self.db.run("CREATE OR REPLACE TEMPLATE hello FOR CAMPAIGN BODY '{{ 12 // (entity.id - 4) }}'")
        self.finish(3)
        self.db.run("INSERT INTO picked (id) VALUES (4)")
        self.finish(4)
        self.assertEqual(self.list_actions(), ["1|a|template", "2|a|template", "3|a|sent", "4|a|template"])


class Receivers(CampaignTest):
    def create_mail(self, **options):
        smtp = SmtpMock(**options)
        self.addCleanup(smtp.close)
        self.db.run(f"""CREATE CHANNEL mail TYPE email
                          WITH (host = '127.0.0.1', port = {smtp.port}, tls = 'none', sender = 'shop@x.example')""")
        return smtp

    def test_a_server_that_refuses_the_sender_uses_up_nobody(self):
        self.create_shop(30)
        smtp = self.create_mail(replies={"MAIL": ["530 5.7.0 Authentication required"] * 8})
        self.start("STEP a SEND TEMPLATE hello VIA mail, STEP b SEND TEMPLATE hello VIA mail")
        wait_for(lambda: self.db.run(STATUS).startswith('failing|channel "mail" refuses the messages'))
        self.assertIn("Authentication required", self.db.run(STATUS))
        self.assertEqual(self.db.run("SELECT active, dead_letters FROM sys.campaigns"), "30|0")
        self.assertEqual(len(smtp.greetings), 8)
        self.db.run("ALTER CHANNEL mail SET (sender = 'other@x.example')")
        self.finish(30)
        self.assertEqual(self.db.run("SELECT state, sent, dead_letters FROM sys.campaigns"), "active|60|0")
        self.assertEqual(len(smtp.mails), 60)

    def test_one_recipient_who_blocks_the_sender_holds_up_nobody(self):
        self.create_shop(3)
        smtp = self.create_mail(replies={"c1@x.example": ["550 5.7.1 Sender blocked by the recipient"] * 1000})
        self.db.run("""CREATE CAMPAIGN c ON SEGMENT picked ENTER WITH (retry_backoff = '10 minutes')
                         DO (STEP a SEND TEMPLATE hello VIA mail)""")
        self.db.run("INSERT INTO picked (id) VALUES (1)")
        self.expect("SELECT last_error IS NOT NULL FROM sys.channels WHERE name = 'mail'", "t")
        self.db.run("INSERT INTO picked (id) VALUES (2), (3)")
        self.expect("SELECT state, sent FROM sys.campaigns", "active|2")

        self.start("STEP b SEND TEMPLATE hello VIA mail", FAST, name="other")
        self.finish(3, "other")
        self.assertEqual(self.list_actions("step = 'b'"), ["1|b|dead", "2|b|sent", "3|b|sent"])
        self.assertEqual(len(smtp.mails), 4)

    def test_a_server_that_relays_for_nobody_uses_up_nobody(self):
        self.create_shop(12)
        replies = {f"c{key}@x.example": ["554 5.7.1 Relay access denied"] * 10 for key in range(1, 13)}
        self.create_mail(replies=replies)
        self.start("STEP a SEND TEMPLATE hello VIA mail", "WITH (retry_backoff = '500 ms')")
        wait_for(lambda: "Relay access denied" in self.db.run(STATUS))
        self.assertEqual(self.db.run("SELECT state, active, dead_letters FROM sys.campaigns"), "failing|12|0")
        replies.clear()
        self.finish(12)
        self.assertEqual(self.db.run("SELECT state, sent, dead_letters FROM sys.campaigns"), "active|12|0")

    def test_a_wrong_key_is_tried_again_after_a_backoff(self):
        self.create_shop(3)
        self.receiver.answer = lambda _: (401, "wrong key")
        self.start(SEND, FAST)
        wait_for(lambda: len(self.receiver.messages) > 5)
        self.assertEqual(self.db.run(STATUS), 'failing|channel "hook" refuses the messages: HTTP 401: wrong key')
        self.receiver.answer = lambda _: None
        self.finish(3)
        self.assertEqual(self.db.run("SELECT state, sent, dead_letters FROM sys.campaigns"), "active|3|0")

    def test_a_message_that_alone_is_refused_does_not_keep_its_turn(self):
        self.create_shop(3)
        self.receiver.answer = lambda message: (402, "no credit for this country") if message.key == 1 else None
        self.db.run(f"CREATE CAMPAIGN c ON SEGMENT picked ENTER RATE LIMIT 1 PER '100 ms' {FAST} DO ({SEND})")
        self.db.run("INSERT INTO picked (id) VALUES (1)")
        self.expect("SELECT state FROM sys.campaigns", "failing")
        self.db.run("INSERT INTO picked (id) VALUES (2), (3)")
        self.expect("SELECT sent, active, dead_letters FROM sys.campaigns", "2|1|0")

    def test_a_receiver_that_redirects_after_acting_gets_no_second_copy(self):
        self.create_shop(3)
        self.receiver.answer = lambda _: (303, "")
        self.start(SEND, FAST)
        self.finish(3)
        self.assertEqual(self.list_actions(), ["1|a|unknown", "2|a|unknown", "3|a|unknown"])
        self.assertEqual(len(self.receiver.messages), 3)

    def test_a_quota_that_runs_out_uses_up_nobody(self):
        self.create_shop(12)
        replies = {".": ["250 ok"] * 2 + ["550 5.4.5 Daily user sending limit exceeded"] * 100}
        self.create_mail(replies=replies)
        self.start("STEP a SEND TEMPLATE hello VIA mail", "WITH (retry_backoff = '500 ms')")
        wait_for(lambda: "sending limit" in self.db.run(STATUS))
        replies.clear()
        self.expect("SELECT state, sent, dead_letters FROM sys.campaigns", "active|12|0")

    def test_a_server_that_knows_no_address_does_not_suppress_them_all(self):
        self.create_shop(60)
        smtp = self.create_mail(replies={f"c{key}@x.example": ["550 Unrouteable address"] for key in range(1, 61)})
        self.start("STEP a SEND TEMPLATE hello VIA mail", "WITH (retry_backoff = '10 minutes')")
        self.expect("SELECT state, active, dead_letters FROM sys.campaigns", "failing|36|24")
        # A new table is no reason to try another address, but a changed channel is.
        self.db.run("CREATE TABLE unrelated (n int)")
        time.sleep(1)
        self.assertEqual(len(smtp.greetings), 24)
        self.db.run("ALTER CHANNEL mail SET (sender = 'other@x.example')")
        self.expect("SELECT state, active, dead_letters FROM sys.campaigns", "failing|35|25")

    def test_a_wrong_port_uses_up_nobody(self):
        self.create_shop(20)
        closed, smtp = SmtpMock(), self.create_mail()
        closed.close()
        self.db.run(f"ALTER CHANNEL mail SET (port = {closed.port})")
        self.start("STEP a SEND TEMPLATE hello VIA mail", "WITH (retry_backoff = '500 ms')")
        self.expect("SELECT state, active FROM sys.campaigns", "failing|20")
        self.db.run(f"ALTER CHANNEL mail SET (port = {smtp.port})")
        self.expect("SELECT state, sent, dead_letters FROM sys.campaigns", "active|20|0")

    def test_a_key_that_is_revoked_midway_holds_the_campaign(self):
        self.create_shop(60)
        self.db.run(f"CREATE CAMPAIGN c ON SEGMENT picked ENTER DO ({SEND})")
        self.db.run("INSERT INTO picked (id) VALUES (1)")
        self.finish(1)
        self.receiver.answer = lambda _: (403, "revoked")
        self.db.run("INSERT INTO picked (id) SELECT generate_series(2, 60)")
        self.expect("SELECT state, active, dead_letters FROM sys.campaigns", "failing|35|24")

    def test_an_outage_of_the_receiver_uses_up_nobody(self):
        self.create_shop(60)
        self.receiver.answer = lambda _: (503, "down")
        self.start(SEND, "WITH (retry_backoff = '2 s', dead_letter_after = 3)")
        self.expect(STATUS, 'failing|channel "hook" refuses the messages: HTTP 503: down')
        self.assertLess(len(self.receiver.messages), 60)
        self.receiver.answer = lambda _: None
        self.expect("SELECT state, sent, dead_letters FROM sys.campaigns", "active|60|0")

    def test_a_gateway_that_only_times_out_is_held(self):
        self.create_shop(60)
        self.receiver.answer = lambda _: (504, "")
        self.start(SEND)
        self.expect("SELECT state, active, dead_letters FROM sys.campaigns", "failing|36|24")

    def test_a_step_that_is_only_rejected_is_held(self):
        self.create_shop(60)
        self.receiver.answer = lambda _: (400, "unknown field")
        self.start(SEND)
        self.expect("SELECT state, active, dead_letters FROM sys.campaigns", "failing|36|24")

    def test_an_address_that_does_not_exist_is_suppressed(self):
        self.create_shop(3)
        replies = {"c1@x.example": ["550 5.1.1 No such user"], "c2@x.example": ["552 5.2.2 Mailbox full"]}
        smtp = self.create_mail(replies=replies)
        self.start("STEP a SEND TEMPLATE hello VIA mail, STEP b SEND TEMPLATE hello VIA mail")
        self.finish(3)
        self.assertEqual(self.list_actions("entity_key < '3'"), ["1|a|dead", "1|b|suppressed", "2|a|dead", "2|b|sent"])
        digest = hashlib.sha256(b"c1@x.example").hexdigest()
        self.assertEqual(self.db.run("SELECT address_sha256, source FROM sys.suppressions"), f"{digest}|bounce")

        self.db.run("""UPDATE customers SET email = 'Two <C1@X.example>' WHERE id = 2;
                       SELECT sys.set_suppression('customer', 'c3@x.example', true)""")
        smtp.mails.clear()
        self.start("STEP c SEND TEMPLATE hello VIA mail", "REENTRY ALWAYS", name="other")
        self.finish(3, "other")
        self.assertEqual(smtp.mails, [])
        self.db.run("SELECT sys.set_suppression('customer', 'c1@x.example', false); EXECUTE CAMPAIGN other")
        self.finish(6, "other")
        self.assertEqual(len(smtp.mails), 2)

    def test_unsubscribing_reaches_every_row_with_the_address(self):
        self.create_shop(3)
        smtp = self.create_mail()
        self.start("STEP a SEND TEMPLATE hello VIA mail", "REENTRY ALWAYS")
        self.finish(3)
        (data,) = (data for to, data in smtp.mails if to == ["c1@x.example"])
        link = email.message_from_bytes(data, policy=email.policy.default)["List-Unsubscribe"].strip("<>")
        self.db.run("UPDATE customers SET email = 'C1@x.example' WHERE id = 2")
        for _ in range(2):
            self.assertEqual(self.server.http(link.removeprefix(PUBLIC_URL), "POST")[0], 200)
        self.assertEqual(self.db.run("SELECT purpose, source FROM sys.suppressions"), "marketing|unsubscribe")
        self.start("STEP r SEND TEMPLATE hello VIA mail", "WITH (purpose = 'receipt', consent = 'opt_out')", name="r")
        self.finish(3, "r")
        self.assertEqual(self.list_actions("step = 'r'"), ["1|r|sent", "2|r|sent", "3|r|sent"])
        self.db.run("EXECUTE CAMPAIGN c")
        self.finish(6)
        self.assertEqual(self.list_actions("enrolment_no = 2"), ["1|a|consent", "2|a|suppressed", "3|a|sent"])
        self.db.run("SELECT sys.set_consent('customer', 1, 'marketing', true); EXECUTE CAMPAIGN c")
        self.finish(9)
        self.assertEqual(self.list_actions("enrolment_no = 3"), ["1|a|sent", "2|a|suppressed", "3|a|sent"])


class CatchingUp(CampaignTest):
    def test_those_who_entered_since_the_backup_wait_for_a_confirmation(self):
        self.create_shop(5)
        self.db.run("ALTER SEGMENT everybody SET REFRESH EVERY '1 day'")
        self.db.run(f"""CREATE CAMPAIGN c ON SEGMENT picked ENTER DO ({SEND});
                        CREATE CAMPAIGN safe ON SEGMENT picked ENTER DO (STEP s SEND TEMPLATE hello VIA safe)""")
        self.db.run("INSERT INTO picked (id) VALUES (1)")
        self.finish(1)
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'catching-up'")
        self.db.run("INSERT INTO picked (id) VALUES (2), (3)")
        self.finish(3)
        self.db.run(f"RESTORE TENANT {self.tenant} FROM 'catching-up' INTO caught_up")
        copy = self.connect("caught_up")
        # Too early to end the wait: the segment everybody is still paused.
        copy.run("RESUME CAMPAIGN c; EXECUTE CAMPAIGN c WITH (confirm = true); RESUME ALL RESTORED")
        for count, key in enumerate((2, 3), 1):
            copy.run(f"INSERT INTO picked (id) VALUES ({key})")
            pending = "SELECT state, pending, pending_reason FROM sys.campaigns WHERE name = 'c'"
            self.expect(pending, f"pending_confirmation|{count}|restore", copy)
        self.finish(3, "safe", copy)
        copy.run("EXECUTE CAMPAIGN c WITH (confirm = 'unknown')")
        self.finish(3, db=copy)
        self.assertEqual(self.list_actions("step = 'a'", copy), ["1|a|sent", "2|a|unknown", "3|a|unknown"])
        copy.run("INSERT INTO picked (id) VALUES (4)")
        self.finish(4, db=copy)
        self.assertEqual([key for key, step in self.receiver.list_sent() if step == "a"], [1, 2, 3, 4])
