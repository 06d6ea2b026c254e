"""What a campaign's mail has beside its text: the signature, the footer and counted links. Also test messages."""

import base64
import email
import email.policy
import hashlib
import http.client
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import test_campaigns
from campaigns import CONSENT, SHOP, wait_for
from cluster import Cluster, ClusterTest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ed25519, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from mocks import SmtpMock
from test_campaigns import PUBLIC_URL

MAIL = "STEP m SEND TEMPLATE letter VIA mail"
CLICKS = "SELECT entity_key, step, url FROM sys.campaign_clicks ORDER BY 1, 2, 3"


def verify_dkim(data, public_key):
    """Checks a signature with relaxed headers by RFC 6376, and returns its tags."""
    head, body = data.split(b"\r\n\r\n", 1)
    fields = (field.split(b":", 1) for field in re.split(rb"\r\n(?![ \t])", head))
    headers = {name.lower().decode(): b" ".join(value.split()).decode() for name, value in fields}
    tags = dict(tag.split("=", 1) for tag in headers["dkim-signature"].replace(" ", "").split(";"))
    if tags["c"] == "relaxed/relaxed":
        body = re.sub(rb"[ \t]+", b" ", body).replace(b" \r\n", b"\r\n")
    body = body.rstrip(b"\r\n")
    body += b"\r\n" if body or tags["c"] == "relaxed/simple" else b""
    assert base64.b64decode(tags["bh"]) == hashlib.sha256(body).digest()
    signed = "".join(f"{name}:{headers[name]}\r\n" for name in tags["h"].split(":") if name in headers)
    signed = (signed + "dkim-signature:" + re.sub(r"(; b=).*", r"\1", headers["dkim-signature"])).encode()
    if isinstance(public_key, rsa.RSAPublicKey):
        public_key.verify(base64.b64decode(tags["b"]), signed, padding.PKCS1v15(), hashes.SHA256())
    else:
        public_key.verify(base64.b64decode(tags["b"]), hashlib.sha256(signed).digest())
    return tags


def follow(server, link, method="GET"):
    connection = http.client.HTTPConnection(server.host, server.http_port)
    try:
        connection.request(method, link.removeprefix(PUBLIC_URL))
        response = connection.getresponse()
        return response.status, response.getheader("Location")
    finally:
        connection.close()


class MailTest(test_campaigns.CampaignTest):
    def create_letter(self, body, form="text", size=1, consent=True):
        self.create_shop(size, consent)
        self.smtp = SmtpMock()
        self.addCleanup(self.smtp.close)
        self.db.run(f"""CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {self.smtp.port}, tls = 'none',
                                                             sender = '商店 <shop@x.example>')""")
        self.replace_letter(body, form)

    def replace_letter(self, body, form):
        self.db.run(f"""CREATE OR REPLACE TEMPLATE letter FOR CAMPAIGN FORMAT {form}
                        SUBJECT '给 {{{{ entity.name }}}} 的一封很长的信，标题需要折成几行才能放下' BODY $${body}$$""")

    def receive(self, sql, count=1):
        """Returns the mails that a statement causes."""
        before = len(self.smtp.mails)
        self.db.run(sql)
        wait_for(lambda: len(self.smtp.mails) == before + count, 60)
        return [email.message_from_bytes(data, policy=email.policy.default) for _, data in self.smtp.mails[before:]]

    def send_test(self, options="", count=1):
        return self.receive(f"EXECUTE CAMPAIGN c WITH (test_to = 'Me@x.example'{options})", count)


class Mail(MailTest):
    def test_dkim_signs_with_keys_in_each_usual_form(self):
        self.create_letter("Hello  \n\tthere {{ unsubscribe_url }}\n\n\n")
        self.db.run(f"CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL DO ({MAIL}); CREATE SECRET dkim AS 'no key'")
        for options in "dkim_key = SECRET dkim", "dkim_selector = 's1'", "dkim_key = 'x', dkim_selector = 's1'":
            self.assertRegex(self.db.error(f"ALTER CHANNEL mail SET ({options})"), "^22023")
        self.assertRegex(
            self.db.error("ALTER CHANNEL mail SET (dkim_key = SECRET dkim, dkim_selector = 'a;l=1')"), "^22023"
        )
        self.db.run("ALTER CHANNEL mail SET (dkim_key = SECRET dkim, dkim_selector = 's1')")
        self.send_test(count=0)
        self.expect("SELECT status, error LIKE 'dkim_key must be%' FROM sys.notifications", "failed|t")

        def write(key, form=PrivateFormat.PKCS8):
            return key.private_bytes(Encoding.PEM, form, NoEncryption()).decode()

        old, new = rsa.generate_private_key(65537, 2048), ed25519.Ed25519PrivateKey.generate()
        for key, text, form in [
            (old, write(old), "text"),
            (old, write(old, PrivateFormat.TraditionalOpenSSL).replace("\n", " "), "html"),
            (new, write(new), "markdown"),
            (new, base64.b64encode(new.private_bytes_raw()).decode(), "text"),
        ]:
            with self.subTest(text[:32]):
                self.replace_letter("你好  \n\tthere\n\n\n", form)
                self.db.run(f"CREATE OR REPLACE SECRET dkim AS '{text}'")
                self.send_test()
                tags = verify_dkim(self.smtp.mails[-1][1], key.public_key())
                self.assertEqual((tags["d"], tags["s"]), ("x.example", "s1"))
                self.assertLessEqual({"from", "list-unsubscribe", "list-unsubscribe-post"}, set(tags["h"].split(":")))
        self.replace_letter("", "text")
        self.db.run(
            "ALTER CAMPAIGN c SET (unsubscribe_footer = false); ALTER CHANNEL mail SET (dkim_domain = 'y.example')"
        )
        self.send_test()
        self.assertEqual(verify_dkim(self.smtp.mails[-1][1], new.public_key())["d"], "y.example")

    def test_a_marketing_mail_ends_with_the_link_and_html_has_a_text_part(self):
        page = """<html><head><style>.unsubscribe { color: red }</style></head><body><!-- </body> -->
            <h1>Hi {{ entity.name }}&zwnj;&nbsp;</h1><a href="https://x.example/logo"><img src="logo.png"></a>
            <a href="https://x.example/?a=1&amp;b=2"><table><tr><td>Shop</td></tr></table></a>
            <hr><a href="#top">Top</a></BODY></html><!-- </body> -->"""
        self.create_letter(page, "html")
        [mail] = self.receive(f"CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL DO ({MAIL}); EXECUTE CAMPAIGN c")
        link = mail["List-Unsubscribe"].strip("<>")
        self.assertIn(f'<a href="{link}">Unsubscribe</a></p></BODY>', mail.get_body("html").get_content())
        words = f"Hi c1 (https://x.example/logo) Shop (https://x.example/?a=1&b=2) Top Unsubscribe ({link})"
        self.assertEqual(mail.get_body("plain").get_content().split(), words.split())

        sample = f"{PUBLIC_URL}/unsubscribe/{self.tenant}/sample"
        for body, form, change, expected in [
            ("Hi", "markdown", "UPDATE customers SET lang = 'zh-CN'", f"Hi 退订 ({sample})"),
            ("Hi", "text", "UPDATE customers SET lang = 'en'", f"Hi Unsubscribe: {sample}"),
            ("{% if entity.phone %}{{ unsubscribe_url }}{% endif %}Hi", "text", "SELECT", f"Hi Unsubscribe: {sample}"),
            ('<a href="{{ unsubscribe_url }}">Stop</a>', "html", "SELECT", f"Stop ({sample})"),
            ("```\nHi", "markdown", "SELECT", f"Hi Unsubscribe ({sample})"),
            ("Hi", "text", "ALTER CAMPAIGN c SET (purpose = 'receipts')", "Hi"),
            ("Hi", "text", "ALTER CAMPAIGN c SET (unsubscribe_footer = true)", f"Hi Unsubscribe: {sample}"),
            ("Hi", "text", "ALTER CAMPAIGN c SET (purpose = 'marketing', unsubscribe_footer = false)", "Hi"),
        ]:
            self.replace_letter(body, form)
            self.db.run(change)
            self.assertEqual(" ".join(self.send_test()[0].get_body("plain").get_content().split()), expected)
        self.assertIn(b"This was a test", self.server.http(sample.removeprefix(PUBLIC_URL))[1])

    def test_a_test_reaches_only_its_address_and_changes_nothing(self):
        self.create_letter("For {{ entity.name }} at {{ to }} in {{ step }}", size=3, consent=False)
        steps = f"""{MAIL} WHEN false, STEP w WAIT '1 day', STEP h SEND TEMPLATE hello VIA hook,
                    STEP n SEND TEMPLATE hello VIA mail"""
        create = f"CREATE CAMPAIGN c ON SEGMENT picked ENTER WITH (unsubscribe_footer = false) DO ({steps})"
        unsaved = self.receive(f"{create}; EXECUTE CAMPAIGN c WITH (test_to = 'Me@x.example'); DROP CAMPAIGN c", 2)
        self.assertEqual([mail.get_content().strip() for mail in unsaved], ["For c1 at Me@x.example in m", "Hello c1"])
        self.assertRegex(unsaved[0]["Subject"], r"^\[Test\] 给 c1 ")
        self.db.run(f"INSERT INTO picked (id) VALUES (3), (2); {create}; PAUSE CAMPAIGN c")
        self.db.run("BEGIN; EXECUTE CAMPAIGN c WITH (test_to = 'never@x.example'); ROLLBACK")
        later = self.send_test(", step = 'n'") + self.send_test(", step = 'n', entity_key = 3")
        self.assertEqual([mail.get_content().strip() for mail in later], ["Hello c2", "Hello c3"])
        self.assertEqual(len({mail["Message-ID"] for mail in unsaved + later}), 4)
        self.assertEqual([to for to, _ in self.smtp.mails], [["Me@x.example"]] * 4)
        self.assertEqual((self.db.run("SELECT enrolled, sent FROM sys.campaigns"), self.receiver.messages), ("0|0", []))

        for options, code in [
            ("test_to = 'a@x.example, b@x.example'", "22023"),
            ("step = 'm'", "22023"),
            ("test_to = 'a@x.example', confirm = true", "22023"),
            ("test_to = 'a@x.example', step = 'h'", "22023"),
            ("test_to = 'a@x.example', step = 'x'", "42704"),
            ("test_to = 'a@x.example', entity_key = 'x'", "22P02"),
            ("test_to = 'a@x.example', entity_key = 9", "P0002"),
        ]:
            self.assertRegex(self.db.error(f"EXECUTE CAMPAIGN c WITH ({options})"), f"^{code}", options)
        self.db.run("CREATE ROLE ann LOGIN; GRANT EXECUTE ON CAMPAIGN c TO ann; GRANT USAGE ON CHANNEL mail TO ann")
        self.assertRegex(
            self.connect(self.tenant, "ann").error("EXECUTE CAMPAIGN c WITH (test_to = 'a@x.example')"), "^42501"
        )

    def test_clicks_are_counted_once_and_links_outlive_their_campaign(self):
        page = """<img src="https://x.example/logo"><a href="https://x.example/?id={{ entity.id }}&amp;q=店">Shop</a>
                  <a href="{{ unsubscribe_url }}">Stop</a>"""
        self.create_letter(page, "html", size=2)
        self.db.run("""CREATE TEMPLATE plain FOR CAMPAIGN BODY 'See https://x.example/t.';
                       CREATE TEMPLATE marked FOR CAMPAIGN FORMAT markdown BODY '[See](https://x.example/d?a&b)'""")
        steps = f"{MAIL}, STEP t SEND TEMPLATE plain VIA mail, STEP d SEND TEMPLATE marked VIA mail"
        self.db.run(f"CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL WITH (count_clicks = true) DO ({steps})")
        links = {"c1@x.example": [], "c2@x.example": []}
        for mail in self.receive("EXECUTE CAMPAIGN c", 6):
            body = mail.get_body().get_content()
            [link] = re.findall(rf"{PUBLIC_URL}/click/[\w/-]+", body)
            self.assertIn(link, mail.get_body("plain").get_content())
            links[mail["To"]].append(link)
        first, second = links.values()
        targets = ["https://x.example/?id=1&q=%E5%BA%97", "https://x.example/t", "https://x.example/d?a&b"]
        self.assertEqual((follow(self.server, first[0], "HEAD"), self.db.run(CLICKS)), ((302, targets[0]), ""))
        self.assertEqual(follow(self.server, first[0][:-4]), (404, None))
        with ThreadPoolExecutor(3) as pool:
            self.assertEqual(
                list(pool.map(follow, [self.server] * 9, first * 3)), [(302, target) for target in targets] * 3
            )
        follow(self.server, second[1])
        self.expect(CLICKS, f"1|d|{targets[2]}\n1|m|{targets[0]}\n1|t|{targets[1]}\n2|t|{targets[1]}")
        self.assertNotIn("/click/", self.send_test(", step = 't'")[0].get_content())

        self.db.run("CREATE ROLE ann LOGIN; GRANT EXECUTE ON CAMPAIGN c TO ann")
        ann = self.connect(self.tenant, "ann")
        self.assertEqual(ann.run(CLICKS), "")
        self.db.run("GRANT SELECT ON customers TO ann")
        self.assertEqual(ann.run(CLICKS), self.db.run(CLICKS))

        self.finish(2)
        self.smtp.close()
        for key in 1, 2:
            self.send_test(f", step = 't', entity_key = {key}", count=0)
        self.db.run("ERASE customer KEY (1)")
        self.assertEqual(self.db.run("SELECT queued FROM sys.channels WHERE name = 'mail'"), "1")
        self.assertEqual((follow(self.server, first[1]), self.db.run(CLICKS)), ((302, targets[1]), f"2|t|{targets[1]}"))
        self.db.run("DROP CAMPAIGN c")
        self.assertEqual(follow(self.server, second[2]), (302, targets[2]))


class Warnings(MailTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    def test_a_public_url_without_https_is_warned_of(self):
        self.create_letter("Hi")
        for url, expected in ("http://shop.example", 1), ("http://localhost:8080", 0), ("https://shop.example", 0):
            self.db.run(f"ALTER SYSTEM SET public_url = '{url}'")
            self.db.notices.clear()
            self.db.run(f"CREATE OR REPLACE CAMPAIGN c FOR SEGMENT everybody MANUAL DO ({MAIL})")
            self.assertEqual(sum("begins with https" in notice for notice in self.db.notices), expected, url)


class Restores(MailTest):
    def test_a_dump_keeps_clicks_and_links(self):
        self.create_letter("https://x.example/a https://x.example/b")
        self.db.run(f"CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL WITH (count_clicks = true) DO ({MAIL})")
        links = self.receive("EXECUTE CAMPAIGN c")[0].get_content().split()
        self.finish(1)
        follow(self.server, links[0])
        self.expect(CLICKS, "1|m|https://x.example/a")
        name, address = f"{self.tenant}_copy", ["-h", self.server.host, "-p", str(self.server.port), "-U", "sightline"]
        self.db.run(f"CREATE DATABASE {name}")
        dump = subprocess.check_output(["pg_dump", *address, self.tenant])
        subprocess.run(["psql", *address, "-Xqv", "ON_ERROR_STOP=1", name], input=dump, capture_output=True, check=True)
        follow(self.server, links[1].replace(self.tenant, name))
        self.expect(CLICKS, "1|m|https://x.example/a\n1|m|https://x.example/b", self.connect(name))


class AcrossNodes(ClusterTest):
    def test_links_work_at_every_node_and_redirect_without_a_home(self):
        cluster = self.enterContext(Cluster(size=2, outbound_allow="127.0.0.1", public_url=PUBLIC_URL))
        home, smtp = cluster.home(cluster.create_tenant("acme")), SmtpMock()
        self.addCleanup(smtp.close)
        relay = cluster.other(home)
        for sql in [
            SHOP.format(size=1, url="http://127.0.0.1:9"),
            CONSENT,
            f"""CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {smtp.port}, tls = 'none',
                                                     sender = 'shop@x.example');
                CREATE TEMPLATE letter FOR CAMPAIGN BODY 'https://x.example/a'; CREATE ROLE ann LOGIN;
                CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL WITH (count_clicks = true) DO ({MAIL})""",
            "EXECUTE CAMPAIGN c",
        ]:
            cluster.run_once(sql, "acme")
        wait_for(lambda: smtp.mails)
        link = email.message_from_bytes(smtp.mails[0][1], policy=email.policy.default).get_content().split()[0]
        self.assertEqual(follow(relay, link), (302, "https://x.example/a"))
        wait_for(lambda: cluster.run(CLICKS, "acme") == "1|m|https://x.example/a")
        invitation = cluster.run("SELECT password_url('ann')", "acme").removeprefix(PUBLIC_URL)
        form = b"password=12345678&repeated=12345678"
        self.assertEqual([node.http(invitation, "POST", form)[0] for node in (relay, home)], [200, 404])
        home.kill()
        self.assertEqual(follow(relay, link), (302, "https://x.example/a"))
