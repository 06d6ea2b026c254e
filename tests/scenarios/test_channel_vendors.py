"""Channels that speak a vendor's API, against the mocks of `vendors.py`. Every channel's `url` is a mock's."""

import json
import tempfile
import time
from pathlib import Path

import trustme
from harness import ServerTest, wait_for
from mocks import HttpMock
from vendors import SECRET, Alibaba, Apns, Fcm, Tencent, WeChat, WhatsApp, digest, sign_alibaba, sign_tencent


def refuse_fcm(status, code):
    return status, {"error": {"code": status, "details": [{"@type": "BadRequest"}, {"errorCode": code}]}}


def refuse_tencent(code):
    return 200, {"Response": {"SendStatusSet": [{"Code": code}]}}


class VendorTest(ServerTest):
    @classmethod
    def settings(cls):
        folder, authority = Path(cls.enterClassContext(tempfile.TemporaryDirectory())), trustme.CA()
        cls.identity = folder / "identity.pem"
        authority.cert_pem.write_to_path(folder / "roots.pem")
        authority.issue_cert("127.0.0.1").private_key_and_cert_chain_pem.write_to_path(cls.identity)
        return {"outbound_allow": "127.0.0.1", "environment": {"SSL_CERT_FILE": str(folder / "roots.pem")}}

    def open(self, kind, options="", secret=None):
        """A mock, and a channel to it with the name of its type."""
        vendor = kind(self.identity) if kind is Apns else kind()
        self.addCleanup(vendor.close)
        self.db.run(f"CREATE SECRET {kind.kind} AS $${secret or vendor.secret}$$")
        self.create(vendor, kind.kind, options)
        return vendor

    def create(self, vendor, name, options=""):
        given = f"url = '{vendor.url}', " + vendor.options.replace("SECRET key", f"SECRET {vendor.kind}")
        self.db.run(f"CREATE CHANNEL {name} TYPE {vendor.kind} WITH ({given}{options and ', '}{options})")

    def queue(self, channel):
        return self.db.run(f"EXECUTE CHANNEL {channel} WITH (subject = 'Disk', message = E'90 %\\n满')")

    def outcome(self, notification, statuses="'delivered', 'failed'"):
        columns = "status, attempts, error FROM sys.notifications"
        sql = f"SELECT {columns} WHERE notification_id = '{notification}' AND status IN ({statuses})"
        found = wait_for(lambda: self.db.run(sql))
        self.assertNotIn("hunter2", found + self.server.log.read_text())
        return found

    def send(self, channel, *statuses):
        return self.outcome(self.queue(channel), *statuses)

    def test_the_mocks_sign_as_in_the_vendors_published_examples(self):
        query = {"ImageId": "win2019_1809_x64_dtc_zh-cn_40G_alibase_20230811.vhd", "RegionId": "cn-shanghai"}
        headers = {
            "host": "ecs.cn-shanghai.aliyuncs.com",
            "x-acs-action": "RunInstances",
            "x-acs-content-sha256": digest(""),
            "x-acs-date": "2023-10-26T10:22:32Z",
            "x-acs-signature-nonce": "3156853299f313e23d1673dc12e1703d",
            "x-acs-version": "2014-05-26",
        }
        signed = sign_alibaba("YourAccessKeySecret", query, headers)
        self.assertEqual(signed[-64:], "06563a9e1b43f5dfe96b81484da74bceab24a1d853912eee15083a6f0f3283c0")
        headers = {"content-type": "application/json; charset=utf-8", "host": "cvm.tencentcloudapi.com"}
        body = json.dumps({"Limit": 1, "Filters": [{"Values": ["未命名"], "Name": "instance-name"}]})
        signed = sign_tencent("Gu5t9xGARNpq86cd98joQYCN3EXAMPLE", "cvm", 1551113065, headers, body)
        self.assertEqual(signed[-64:], "72e494ea809ad7a8c8f7a4507b9bddcbaa8e581f516e8da2f66e2c5a96525168")

    def test_an_alert_reaches_each_vendor(self):
        named, listed = """'{"name": {{ alert }}, "n": {{ count }}}'""", "'[{{ body }}, {{ count }}]'"
        alert, text = {"title": "Disk", "body": "db 1\n满"}, {"type": "text", "text": "db 1 满"}
        components = [{"type": "body", "parameters": [text, text | {"text": "1"}]}]
        whatsapp = {"name": "w", "language": {"code": "en_US"}, "components": components}
        tencent = {"SmsSdkAppId": "1400", "SignName": "观测", "TemplateId": "77", "TemplateParamSet": ["db 1\n满", "1"]}
        cases = [
            (Tencent, "+86 138-0000", listed, tencent),
            (WhatsApp, "+49 151", listed + ", template_id = 'w'", {"type": "template", "template": whatsapp}),
            (WeChat, "o-1", named, {"template_id": "T1", "data": {"name": {"value": "disk"}, "n": {"value": "1"}}}),
            (Fcm, "d:1", named, {"notification": alert, "data": {"name": "disk", "n": "1"}}),
            (Apns, "0aF1", named, {"aps": {"alert": alert}, "name": "disk", "n": 1, "as": "alert 10"}),
            (Alibaba, "+86 138", named, {"SignName": "观测 *~", "TemplateCode": "SMS_1"}),
        ]
        vendors = [self.open(kind, f"recipients = '{to}', parameters = {given}") for kind, to, given, _ in cases]
        routes = ", ".join(f"{vendor.kind} USING TEMPLATE t" for vendor in vendors)
        self.db.run(f"""CREATE TEMPLATE t SUBJECT 'Disk' BODY E'{{{{ instances[0].labels.host }}}}\\n满';
            CREATE ALERT disk MANUAL KEYED BY (host) NOTIFY {routes}
            AS SELECT 'db 1' AS host; EXECUTE ALERT disk""")
        ids = wait_for(lambda: self.db.run("SELECT notification_id FROM sys.notifications").split())
        self.assertEqual([self.outcome(one) for one in ids], ["delivered|1|"] * len(cases))
        self.assertEqual(json.loads(vendors[-1].sent[0][1].pop("TemplateParam")), {"name": "disk", "n": "1"})
        for vendor, (kind, to, _, content) in zip(vendors, cases, strict=True):
            number = to if kind is WeChat else to.replace(" ", "").replace("-", "")
            self.assertEqual(vendor.sent, [(number, content)], kind)

    def test_whatsapp_takes_text_named_parameters_and_whole_messages(self):
        vendor = self.open(WhatsApp, "recipients = '1'")
        self.assertEqual(self.send("whatsapp_cloud"), "delivered|1|")
        image = {"type": "image", "image": {"id": "7"}}
        named = {"template_id": "w", "parameters": {"who": None}, "template": {"language": {"code": "de"}}}
        for n, body in enumerate([image, named]):
            self.db.run(f"""CREATE TEMPLATE t{n} FORMAT json BODY '{json.dumps(body)}';
                CREATE ALERT a{n} MANUAL NOTIFY whatsapp_cloud USING TEMPLATE t{n} AS SELECT 1; EXECUTE ALERT a{n}""")
            wait_for(lambda n=n: len(vendor.sent) == n + 2)
        components = [{"type": "body", "parameters": [{"type": "text", "parameter_name": "who", "text": ""}]}]
        template = {"type": "template", "template": {"name": "w", "language": {"code": "de"}, "components": components}}
        text = {"type": "text", "text": {"body": "Disk\n\n90 %\n满"}}
        self.assertEqual([content for _, content in vendor.sent], [text, image, template])

    def test_a_token_is_kept_and_renewed_once_when_it_is_refused(self):
        for kind in (WeChat, Fcm, Apns):
            vendor = self.open(kind, "recipients = 'a1, a2'")
            self.assertEqual([self.send(kind.kind), self.send(kind.kind)], ["delivered|1|"] * 2)
            self.assertEqual((len(vendor.tokens), len(vendor.sent)), (1, 4))
            vendor.revoked.update(vendor.tokens)
            self.assertEqual(self.send(kind.kind), "delivered|1|")
            self.assertEqual((len(vendor.tokens), len(vendor.sent)), (2, 6))
        # Another channel has a token and a connection of its own.
        self.create(vendor, "other", "recipients = 'a1'")
        self.assertEqual(self.send("other"), "delivered|1|")
        self.assertEqual((len(vendor.tokens), len(set(vendor.connections))), (3, 2))
        stored = b"".join(path.read_bytes() for path in self.server.data.rglob("*") if path.is_file())
        self.assertFalse(b"hunter2" in stored or vendor.tokens[0].encode() in stored)

    def test_a_token_is_renewed_before_it_expires(self):
        vendor = self.open(WeChat, "recipients = 'a'")
        vendor.lifetime, started = 4, time.monotonic()
        wait_for(lambda: self.send("wechat_template") == "delivered|1|" and len(vendor.tokens) == 2)
        asked = [request.at for request in vendor.mock.requests["cgi-bin/stable_token"]]
        used = [request.at for request in vendor.mock.requests["cgi-bin/message/template/send"] if "-0" in request.path]
        self.assertGreater(asked[1] - started, 1)
        self.assertLess(used[-1] - asked[0], vendor.lifetime)

    def test_a_token_that_cannot_be_had(self):
        vendor = self.open(WeChat, "recipients = 'a, b, c'", "hunter2-wrong")
        self.assertRegex(self.send("wechat_template"), r"^failed\|1\|.*c: failed \(no token: HTTP 200: 40125 invalid")
        self.assertEqual(len(vendor.mock.requests["cgi-bin/stable_token"]), 1)
        self.db.run(f"ALTER SECRET wechat_template AS '{SECRET}'")
        vendor.token_answers.append((200, {"errcode": -1, "errmsg": "system error"}))
        self.assertEqual(self.send("wechat_template"), "delivered|2|")
        # The token of the old secret is not used with a new one.
        self.db.run("ALTER SECRET wechat_template AS 'hunter2-wrong'")
        self.assertRegex(self.send("wechat_template"), r"^failed\|1\|.*40125")

        vendor = self.open(Fcm, "recipients = 'a'")
        vendor.token_answers += [(400, {"error": "invalid_grant"}), (200, {"access_token": "hunter2-endless"})]
        self.assertEqual(self.send("fcm"), "failed|1|a: no token: HTTP 400: invalid_grant")
        self.assertRegex(self.send("fcm"), r"^failed\|1\|.*expires_in")
        vendor.revoked.update(f"hunter2-token-{n}" for n in range(9))
        self.assertRegex(self.send("fcm", "'retrying'"), r"^retrying\|1\|a: HTTP 401: .*Bearer \*+")
        self.assertEqual(len(vendor.tokens), 2)

    def test_bad_credentials_are_named(self):
        for kind, error in [
            (Alibaba, "SignatureDoesNotMatch"),
            (Tencent, "AuthFailure.SignatureFailure"),
            (WhatsApp, "190"),
            (Fcm, "JSON key file"),
            (Apns, ".p8 file"),
        ]:
            self.open(kind, "recipients = '1'", "hunter2-wrong")
            self.assertRegex(self.send(kind.kind), rf"^failed\|1\|.*{error}")
        for kind in ("apns", "alibaba_sms"):
            self.assertRegex(self.db.error(f"ALTER CHANNEL {kind} SET (recipients = '1, 2/x')"), '^22023 .*"2/x"')

    def test_refusals_are_retried_or_final(self):
        cases = {
            Alibaba: [(200, {"Code": f"isv.{code}"}) for code in ("BUSINESS_LIMIT_CONTROL", "MOBILE_NUMBER_ILLEGAL")],
            Tencent: [refuse_tencent("LimitExceeded.PhoneNumberOneHourLimit"), refuse_tencent("FailedOperation.X")],
            WeChat: [(200, {"errcode": code}) for code in (-1, 43004)],
            WhatsApp: [(400, {"error": {"code": code}}) for code in (130429, 131026)],
            Fcm: [refuse_fcm(503, "UNAVAILABLE"), refuse_fcm(401, "THIRD_PARTY_AUTH_ERROR")],
            Apns: [(500, {"reason": "InternalServerError"}), (400, {"reason": "BadDeviceToken"})],
        }
        queued = []
        for kind, (busy, final) in cases.items():
            vendor = self.open(kind, "recipients = '1, 2, 3'")
            vendor.refusals = {"1": [busy], "2": [final]}
            queued.append((vendor, self.queue(kind.kind)))
        for vendor, notification in queued:
            self.assertRegex(self.outcome(notification), r"^failed\|2\|delivered to 2 of 3; 2: failed \(HTTP")
            self.assertEqual([to for to, _ in vendor.sent], ["1", "2", "3", "1"])
        vendor = queued[0][0]
        vendor.refusals["1"] = [(200, "<html>Please log in</html>")]
        self.assertRegex(self.send(vendor.kind), r"^failed\|1\|.*not the vendor's response")

    def test_gateways_know_the_refusals_of_expo_vonage_and_whatsapp(self):
        def expo(error):
            return {"status": "error", "details": {"error": error}}

        def vonage(status):
            return {"message-count": "1", "messages": [{"status": status}]}

        cases = [
            (200, {"data": expo("DeviceNotRegistered")}, "failed"),
            (200, {"data": [expo("MessageRateExceeded")]}, "retrying"),
            (200, {"data": {"status": "ok"}}, "delivered"),
            (200, vonage("6"), "failed"),
            (200, vonage("1"), "retrying"),
            (200, vonage("0"), "delivered"),
            (200, {"messages": [{"status": "queued"}]}, "delivered"),
            (400, {"error": {"code": 130429}}, "retrying"),
            (400, {"error": {"code": 131026}}, "failed"),
        ]
        mock = HttpMock(lambda request: (cases[int(request.path[1:])][0], json.dumps(cases[int(request.path[1:])][1])))
        self.addCleanup(mock.close)
        for n, (_, body, expected) in enumerate(cases):
            self.db.run(f"CREATE CHANNEL g{n} TYPE sms WITH (url = '{mock.url(n)}', recipients = '1')")
            self.assertEqual(self.send(f"g{n}", "'delivered', 'failed', 'retrying'").split("|")[0], expected, body)

    def start_campaign(self, steps):
        self.db.run("""CREATE TABLE people (id int PRIMARY KEY, name text, phone text, device text);
            INSERT INTO people SELECT n, '"名' || n, '+86 13' || n, 'a' || n FROM generate_series(1, 4) n;
            CREATE ENTITY person ON people KEY (id) CONTACT (phone = phone, push = device);
            CREATE SEGMENT everybody ON person WHERE true""")
        self.db.run("SELECT sys.set_consent('person', id, 'marketing', true) FROM people")
        self.db.run(f"CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL WITH (concurrency = 4) DO ({steps})")
        self.db.run("EXECUTE CAMPAIGN c")

    def test_a_campaign_has_parameters_for_each_recipient(self):
        sms, fcm, apns = self.open(Tencent), self.open(Fcm), self.open(Apns)
        sms.refusals["+86131"] = [refuse_tencent("InvalidParameterValue.IncorrectPhoneNumber")]
        fcm.refusals["a2"] = [refuse_fcm(404, "UNREGISTERED")]
        apns.refusals["a3"] = [(410, {"reason": "Unregistered"})]
        self.db.run("""CREATE TEMPLATE coupon FOR CAMPAIGN FORMAT json BODY '{"template_id": 78,
                "parameters": [{{ entity.name }}, {{ entity.id }}], "PhoneNumberSet": ["1"], "SessionContext": "c"}';
            CREATE TEMPLATE hello FOR CAMPAIGN SUBJECT 'Hello' BODY '{{ entity.name }}';
            CREATE TEMPLATE silent FOR CAMPAIGN FORMAT json BODY '{"aps": {"content-available": 1}}'""")
        self.start_campaign("""STEP a SEND TEMPLATE coupon VIA tencent_sms, STEP b SEND TEMPLATE hello VIA fcm,
                               STEP c SEND TEMPLATE silent VIA apns""")
        wait_for(lambda: self.db.run("SELECT completed FROM sys.campaigns") == "4")
        unsent = (
            "SELECT entity_key, step, state, attempts FROM sys.campaign_actions WHERE state <> 'sent' ORDER BY 1, 2"
        )
        self.assertEqual(self.db.run(unsent).split(), ["1|a|dead|1", "2|b|dead|1", "2|c|skipped|0", "3|c|dead|1"])
        suppressed = self.db.run("SELECT address_sha256 FROM sys.suppressions").split()
        self.assertCountEqual(suppressed, [digest("a2"), digest("a3")])
        expected = {"TemplateId": "78", "TemplateParamSet": ['"名4', "4"], "SessionContext": "c"}
        self.assertEqual(dict(sms.sent)["+86134"], expected | {"SmsSdkAppId": "1400", "SignName": "观测"})
        self.assertEqual(dict(fcm.sent)["a4"], {"notification": {"title": "Hello", "body": '"名4'}})
        self.assertEqual(dict(apns.sent)["a4"], {"aps": {"content-available": 1}, "as": "background 5"})
        self.assertEqual((len(fcm.tokens), len(apns.tokens)), (1, 1))

    def test_a_campaign_waits_for_the_right_secret(self):
        vendor = self.open(WeChat, secret="hunter2-wrong")
        self.db.run("""CREATE TEMPLATE t FOR CAMPAIGN FORMAT json
                       BODY '{"parameters": {"thing1": {{ entity.name }}}, "url": "https://shop.example"}'""")
        self.start_campaign("STEP a SEND TEMPLATE t VIA wechat_template TO 'o' || id")
        self.assertRegex(wait_for(lambda: self.db.run("SELECT last_error FROM sys.campaigns")), "no token: .*40125")
        self.db.run(f"ALTER SECRET wechat_template AS '{SECRET}'")
        wait_for(lambda: self.db.run("SELECT sent FROM sys.campaigns") == "4")
        expected = {"template_id": "T1", "data": {"thing1": {"value": '"名2'}}, "url": "https://shop.example"}
        self.assertEqual((len(vendor.sent), dict(vendor.sent)["o2"]), (4, expected))

    def test_a_campaign_without_credit_waits_and_names_nobody(self):
        vendor, code = self.open(Tencent), "FailedOperation.InsufficientBalanceInSmsPackage"
        for number in (f"+86138000{n}" for n in range(1, 5)):
            vendor.refusals[number] = [(200, {"Response": {"SendStatusSet": [{"PhoneNumber": number, "Code": code}]}})]
        self.db.run("CREATE TEMPLATE t FOR CAMPAIGN BODY 'Hello'")
        self.start_campaign("STEP a SEND TEMPLATE t VIA tencent_sms TO '+86 138-000' || id")
        error = wait_for(lambda: self.db.run("SELECT last_error FROM sys.campaigns"))
        self.assertIn(code, error)
        self.assertNotIn("138", error)


class GuardTest(ServerTest):
    """The server allows no private address, so it may not reach the mocks."""

    def test_requests_for_tokens_and_over_http2_are_guarded(self):
        fcm = Fcm()
        self.addCleanup(fcm.close)
        for kind, secret in [(WeChat, SECRET), (Fcm, fcm.secret), (Apns, Apns.secret)]:
            for n, url in enumerate([fcm.url, fcm.url.replace("127.0.0.1", "localhost")]):
                name = f"{kind.kind}{n}"
                options = kind.options.replace("SECRET key", f"SECRET {name}")
                self.db.run(f"""CREATE SECRET {name} AS $${secret}$$;
                    CREATE CHANNEL {name} TYPE {kind.kind} WITH (url = '{url}', recipients = 'a', {options});
                    EXECUTE CHANNEL {name}""")
        failed = "SELECT count(*) FROM sys.notifications WHERE status = 'failed' AND error LIKE '%outbound_allow%'"
        wait_for(lambda: self.db.run(failed) == "6")
        self.assertEqual(fcm.mock.requests, {})
