"""Invitations and resets by `password_url`."""

import json
import re
from base64 import b64encode
from concurrent.futures import ThreadPoolExecutor
from hashlib import sha256
from urllib.parse import urlencode
from urllib.request import ProxyHandler, build_opener

from harness import ServerTest, wait_for


class PasswordLinks(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run("CREATE ROLE ann LOGIN; CREATE ROLE boss LOGIN CREATEROLE")

    def connect(self, user):
        db = self.server.connect(self.tenant, user)
        self.addCleanup(db.close)
        return db

    def submit(self, link, password, repeated=None):
        form = urlencode({"password": password, "repeated": repeated or password}).encode()
        return self.server.http(link, "POST", form, headers={"Origin": "https://data.example"})[0]

    def log_in(self, password, user="ann"):
        body = json.dumps({"tenant": self.tenant, "user": user, "password": password}).encode()
        return self.server.http("/api/v1/auth/login", "POST", body)[0]

    def test_a_link_sets_the_password_once(self):
        name = '<b>"李"'
        self.db.run('CREATE ROLE "<b>""李""" LOGIN')
        link, other = (self.db.run(f"SELECT password_url('{name}')") for _ in range(2))
        status, page = self.server.http(link, headers={"Accept-Language": "zh-CN"})
        self.assertEqual(status, 200)
        self.assertRegex(page.decode(), '(?s)设置您的密码.*value="&lt;b>&quot;李&quot;"')
        self.assertEqual([self.submit(link, "md5" + "a" * 32), self.submit(link, "with \0 in it")], [400, 400])
        [script] = re.findall(b"<script>(.*)</script>", page)
        with build_opener(ProxyHandler({})).open(
            f"http://{self.server.host}:{self.server.http_port}{link}"
        ) as response:
            self.assertIn(b64encode(sha256(script).digest()).decode(), response.headers["Content-Security-Policy"])
        self.assertEqual([self.submit(link, "short"), self.submit(link, "long enough", "another one")], [400, 400])
        self.assertEqual([self.submit(link, "密码 +&'=8 chars"), self.log_in("密码 +&'=8 chars", name)], [200, 200])
        self.assertEqual([self.submit(link, "second try"), self.server.http(other)[0]], [404, 404])
        self.db.run('ALTER ROLE "<b>""李""" PASSWORD NULL')
        self.assertEqual(self.submit(link, "second try"), 404)

    def test_a_reset_ends_the_sessions_and_only_one_of_two_requests_wins(self):
        self.db.run("ALTER ROLE ann PASSWORD 'forgotten'")
        self.assertEqual(self.log_in("forgotten"), 200)
        link, passwords = (
            self.db.run("SELECT sys.password_url('ann', valid_for => '1 hour')"),
            ["password 1", "password 2"],
        )
        with ThreadPoolExecutor(2) as pool:
            statuses = list(pool.map(lambda password: self.submit(link, password), passwords))
        self.assertEqual((sorted(statuses), self.db.run("SELECT count(*) FROM sys.sessions")), ([200, 404], "0"))
        self.assertEqual([self.log_in(passwords[statuses.index(200)]), self.log_in("forgotten")], [200, 401])

    def test_what_ends_a_link(self):
        boss = self.connect("boss")
        boss.run("CREATE ROLE new LOGIN")
        for change, undo in [
            ("DROP SESSIONS FOR ROLE new", "SELECT"),
            ("ALTER ROLE new PASSWORD 'by hand'", "SELECT"),
            ("ALTER ROLE new NOLOGIN", "ALTER ROLE new LOGIN"),
            ("ALTER ROLE boss NOCREATEROLE", "ALTER ROLE boss CREATEROLE"),
            ("ALTER ROLE boss NOLOGIN", "ALTER ROLE boss LOGIN"),
            ("ALTER ROLE boss PASSWORD 'changed'", "SELECT"),
            ("DROP ROLE new; CREATE ROLE new LOGIN", "SELECT"),
        ]:
            link = boss.run("SELECT password_url('new')")
            self.assertEqual(self.server.http(link)[0], 200, change)
            self.db.run(change)
            self.assertEqual(self.submit(link, "long enough"), 404, change)
            self.db.run(undo)
        link = self.db.run("SELECT password_url('ann')")
        for wrong in link[:-4], link.replace(self.tenant, "sightline"), link.replace(self.tenant, "none"):
            self.assertEqual(self.server.http(wrong)[0], 404)
        link = self.db.run("SELECT password_url('ann', '1 second')")
        wait_for(lambda: self.server.http(link)[0] == 404)

    def test_who_may_make_a_link(self):
        self.db.run("CREATE ROLE team; CREATE VIEW links AS SELECT password_url('boss'); GRANT SELECT ON links TO ann")
        ann = self.connect("ann")
        for sql in "SELECT password_url('boss')", "SELECT password_url('ann')", "TABLE links":
            self.assertRegex(ann.error(sql), "^42501", sql)
        for arguments, code in [
            ("'sightline'", "0A000"),
            ("'team'", "55000"),
            ("'nobody'", "42704"),
            ("'ann', '31 days'", "22023"),
        ]:
            self.assertRegex(self.db.error(f"SELECT password_url({arguments})"), f"^{code}")
