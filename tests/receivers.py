"""Channels and probes against real servers on loopback: SMTP by aiosmtpd, and HTTP that fails, stalls, redirects, answers 429, and
speaks as the robots of WeCom, DingTalk, Feishu and Slack do. `tests/src/it/alerts.rs` runs it, with PGPORT and its kin set, and with the
file from which the server takes the certificates that it trusts."""

import base64
import collections
import email
import email.policy
import hmac
import http.server
import json
import os
import re
import socket
import ssl
import sys
import threading
import time
import urllib.parse

import psycopg
import trustme
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

KEY = "hunter2-key"
Request = collections.namedtuple("Request", "at query headers body")
# By the name of a channel: what has come, and what is answered in turn (the last for ever).
requests, answers = collections.defaultdict(list), {}
mails = []
db = psycopg.connect(autocommit=True)


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        url = urllib.parse.urlparse(self.path)
        name, body = url.path[1:], self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        requests[name].append(Request(time.monotonic(), dict(urllib.parse.parse_qsl(url.query)), self.headers, body))
        status, text, *headers = answers[name].pop(0) if len(answers[name]) > 1 else answers[name][0]
        if status == "stall":
            self.rfile.read()
            return
        self.send_response(status)
        for header in headers:
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(text.replace("PATH", self.path).encode())

    do_GET = do_POST

    def log_message(self, *_):
        pass


class Mailbox:
    async def handle_DATA(self, server, session, envelope):
        if "nobody@example.com" in envelope.rcpt_tos:
            return "550 no such user"
        mails.append((envelope.rcpt_tos, email.message_from_bytes(envelope.content, policy=email.policy.default)))
        return "250 OK"


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def eventually(sql):
    """The first row that a query comes to answer."""
    deadline = time.monotonic() + 90
    while not (row := db.execute(sql).fetchone()):
        assert time.monotonic() < deadline, (sql, db.execute("SELECT channel, status, error FROM sys.notifications").fetchall())
        time.sleep(0.1)
    return row


def channel(name, kind, answered=((200, "ok"),), options=""):
    answers[name] = list(answered)
    db.execute(f"CREATE SECRET {name} AS 'http://localhost:{PORT}/{name}?key=hunter2-token'")
    db.execute(f"CREATE CHANNEL {name} TYPE {kind} WITH (url = SECRET {name}{options})")


def evaluate(name):
    run = db.execute(f"EXECUTE ALERT {name}").fetchone()[0]
    assert db.execute(f"SELECT wait_run({run})").fetchone() == ("succeeded",)


def fire(name, clauses="", query="SELECT '北京 <b>' AS 城市, 0.25 AS rate"):
    """An alert that notifies the channel of its own name."""
    db.execute(f"CREATE ALERT {name} MANUAL KEYED BY (城市) SEVERITY P1 ANNOTATIONS (runbook = 'r42') NOTIFY {name} {clauses} AS {query}")
    evaluate(name)


def ends(name, status, attempts=1, error=""):
    got = eventually(f"SELECT status, attempts, coalesce(error, '') FROM sys.notifications WHERE channel = '{name}' AND status IN ('delivered', 'failed')")
    assert got[:2] == (status, attempts) and error in got[2] and "hunter2" not in got[2], (name, got)


def sent(name):
    return json.loads(requests[name][-1].body)


def signature(key, text):
    return hmac.digest(key.encode(), text.encode(), "sha256")


def webhooks_and_robots():
    fine, signed = (200, '{"errcode":0,"errmsg":"ok"}'), ", sign_secret = SECRET key"
    cases = [
        ("hook", "webhook", [(200, "")], signed + ", authorization = SECRET key", "delivered", 1),
        ("manager", "webhook", [(200, "")], ", payload = 'alertmanager'", "delivered", 1),
        ("flaky", "webhook", [(500, ""), ("stall", ""), (204, "")], ", timeout = '5 s'", "delivered", 3),
        ("busy", "webhook", [(429, "", ("Retry-After", "3")), (200, "")], "", "delivered", 2),
        ("moved", "webhook", [(307, "", ("Location", "/elsewhere"))], "", "failed", 1, "redirects are not followed"),
        ("gone", "webhook", [(404, "no PATH here")], "", "failed", 1, "HTTP 404: no /gone?key=********"),
        ("dead", "webhook", [(503, "")], ", give_up_after = '100 ms'", "failed", 1, "HTTP 503"),
        ("slack", "slack", [(200, "ok")], "", "delivered", 1),
        ("slack_no", "slack", [(200, '{"ok":false,"error":"channel_not_found"}')], "", "failed", 1, "channel_not_found"),
        ("teams", "teams", [(202, "")], "", "delivered", 1),
        ("wecom", "wecom", [(200, '{"errcode":45009,"errmsg":"api freq out of limit"}'), fine], ", locale = 'zh-CN', mentioned_mobiles = '138, 139'", "delivered", 2),
        ("wecom_no", "wecom", [(200, '{"errcode":93000,"errmsg":"invalid webhook url"}')], "", "failed", 1, "93000"),
        ("ding", "dingtalk", [fine], signed, "delivered", 1),
        ("ding_no", "dingtalk", [(200, '{"errcode":310000,"errmsg":"sign not match"}')], "", "failed", 1, "310000"),
        ("feishu", "feishu", [(200, '{"code":0,"msg":"success"}')], signed, "delivered", 1),
        ("feishu_no", "feishu", [(200, '{"code":19021,"msg":"sign match fail"}')], "", "failed", 1, "19021"),
        ("sms", "sms", [(200, ""), (503, ""), (200, "")], ", recipients = '+86138, +49151', request = 'To={{ to | urlencode }}&Body={{ subject | urlencode }}'", "delivered", 2),
        ("whatsapp", "whatsapp", [(200, "")], ", recipients = '+49151'", "delivered", 1),
    ]
    for case in cases:
        channel(*case[:4])
        fire(case[0])
    for case in cases:
        ends(case[0], *case[4:])

    (hook,), (ding,) = requests["hook"], requests["ding"]
    assert hook.headers["X-Sightline-Signature"] == "sha256=" + signature(KEY, f"{hook.headers['X-Sightline-Timestamp']}.{hook.body}").hex()
    assert (hook.headers["Authorization"], hook.headers["Idempotency-Key"]) == (KEY, sent("hook")["id"])
    assert sent("hook")["instances"][0]["values"] == {"rate": 0.25}
    assert sent("manager")["alerts"][0]["labels"] == {"alertname": "manager", "severity": "critical", "城市": "北京 <b>"}
    assert len({(r.headers["Idempotency-Key"], r.body) for r in requests["flaky"]}) == 1
    assert requests["busy"][1].at - requests["busy"][0].at >= 3
    assert "elsewhere" not in requests
    assert sent("slack")["text"].startswith("[CRITICAL] slack is firing\n\n- 城市=北京 &lt;b&gt;: rate = 0.25, since 20")
    assert sent("teams")["attachments"][0]["content"]["body"][0]["text"].endswith("runbook: r42")
    assert sent("wecom")["text"]["content"].startswith("【严重】wecom 触发告警") and sent("wecom")["text"]["mentioned_mobile_list"] == ["138", "139"]
    assert base64.b64decode(ding.query["sign"]) == signature(KEY, f"{ding.query['timestamp']}\n{KEY}") and ding.query["key"] == "hunter2-token"
    assert base64.b64decode(sent("feishu")["sign"]) == signature(f"{sent('feishu')['timestamp']}\n{KEY}", "")
    assert [urllib.parse.parse_qs(r.body)["To"] for r in requests["sms"]] == [["+86138"], ["+49151"], ["+49151"]]
    assert sent("whatsapp")["to"] == "+49151"


def templates():
    db.execute("CREATE TEMPLATE t LOCALE 'en' BODY 'English'")
    db.execute("""CREATE TEMPLATE t LOCALE 'zh' FORMAT json BODY '{"哪里": {{ instances[0].labels["城市"] }}}'""")
    db.execute("CREATE TEMPLATE poisoned BODY '{{ instances[0].values.nothing }}'")
    db.execute("CREATE TEMPLATE endless BODY '{% for a in range(9999) %}{% for b in range(9999) %}{% endfor %}{% endfor %}'")
    db.execute("CREATE TEMPLATE cyclic BODY '{% set n = namespace() %}{% set n.s = n %}{{ n }}'")
    for name, *outcome in [("t", "delivered"), ("cyclic", "failed", 1, "namespace"), ("poisoned", "failed", 1, "undefined"), ("endless", "failed", 1, "fuel")]:
        channel(name, "webhook", options=", locale = 'zh-CN'")
        fire(name, f"USING TEMPLATE {name}")
        ends(name, *outcome)
    assert sent("t") == {"哪里": "北京 <b>"}


def queues():
    channel("slow", "webhook", options=", rate_limit = '2/s'")
    db.execute("EXECUTE CHANNEL slow; EXECUTE CHANNEL slow; EXECUTE CHANNEL slow")
    eventually("SELECT 1 FROM sys.channels WHERE name = 'slow' AND queued = 0")
    assert requests["slow"][2].at - requests["slow"][0].at >= 1
    # What is resolved before anybody could be told is not told.
    db.execute("CREATE TABLE cities AS SELECT 'Ulm' AS 城市")
    channel("down", "webhook", [(503, "")])
    fire("down", query="SELECT * FROM cities")
    eventually("SELECT 1 FROM sys.notifications WHERE channel = 'down' AND attempts > 0")
    channel("digest", "webhook")
    fire("digest", "ON (firing) LABELS (team = 'x') GROUP BY (team) WAIT '8 seconds'", "SELECT * FROM cities")
    db.execute("INSERT INTO cities VALUES ('Bonn')")
    evaluate("digest")
    db.execute("DELETE FROM cities")
    evaluate("down")
    eventually("SELECT count(*) FROM sys.notifications WHERE channel = 'down' AND status = 'superseded' HAVING count(*) = 2")
    ends("digest", "delivered")
    assert len(requests["digest"]) == 1 and sent("digest")["count"] == 2
    # What is silenced while it waits holds up nothing, and is told when the silence ends.
    channel("hushed", "webhook", [(503, "")])
    fire("hushed")
    db.execute("SILENCE ALERT hushed FOR '1 day'")
    eventually("SELECT 1 FROM sys.notifications WHERE channel = 'hushed' AND status = 'suppressed'")
    answers["hushed"] = [(200, "")]
    db.execute("UNSILENCE ALERT hushed")
    evaluate("hushed")
    ends("hushed", "delivered")


def mail():
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    AUTHORITY.issue_cert("localhost").configure_cert(context)
    login = {"authenticator": lambda *said: AuthResult(success=said[-1] == (b"bot", KEY.encode()), handled=False), "auth_required": True}
    ports = {}
    for tls, more in [("none", {}), ("implicit", {"ssl_context": context}), ("starttls", {"tls_context": context, "require_starttls": True, **login})]:
        ports[tls] = free_port()
        Controller(Mailbox(), hostname="127.0.0.1", port=ports[tls], ready_timeout=60, **more).start()

    def send(name, tls, port, host="localhost", to="a@example.com, 李雷 <b@example.com>", more=""):
        db.execute(f"""CREATE CHANNEL {name} TYPE email WITH (host = '{host}', port = {port}, tls = '{tls}', sender = 'bot@example.com',
                       recipients = '{to}', locale = 'zh-CN'{more})""")
        fire(name)

    for tls, port in ports.items():
        send(f"by_{tls}", tls, port, more=", username = 'bot', password = SECRET key" * (tls == "starttls"))
        ends(f"by_{tls}", "delivered")
        to, got = mails.pop()
        assert to == ["a@example.com", "b@example.com"] and got["Subject"] == f"【严重】by_{tls} 触发告警"
        assert "北京 <b>" in got.get_body("plain").get_content() and "北京 &lt;b&gt;" in got.get_body("html").get_content()
        eventually(f"SELECT 1 FROM sys.notifications WHERE '<' || notification_id || '@sightline>' = '{got['Message-ID']}'")
    send("unknown_user", "none", ports["none"], to="nobody@example.com")
    ends("unknown_user", "failed", 1, "no such user")
    send("inner_mail", "none", 25, host="10.0.0.1")
    ends("inner_mail", "failed", 1, "outbound_allow")
    for name, why, *to in [("dead_host", "refused", "none", 1), ("no_tls", "STARTTLS", "starttls", ports["none"]), ("other_name", "certificate", "implicit", ports["implicit"], "127.0.0.1")]:
        send(name, *to)
        error, queued = eventually(f"SELECT last_error, queued FROM sys.channels WHERE name = '{name}' AND last_error IS NOT NULL")
        assert why in error and queued == (name == "dead_host"), error
    assert not mails


def charts_in_mails():
    def shown():
        """The subject, the plain part, the alt text and the attachments of the mail that is on its way."""
        eventually("SELECT 1 FROM sys.channels WHERE name = 'by_none' AND queued = 0")
        got = mails.pop()[1]
        found = re.search('<img src="cid:(.*?)" alt="(.*?)"', got.get_body("html").get_content())
        pictures = [(part["Content-ID"], part.get_content()[:4]) for part in got.walk() if part.get_content_type() == "image/png"]
        assert pictures == ([(f"<{found[1]}>", b"\x89PNG")] if found else [])
        files = [(part.get_filename(), part.get_content()[:4]) for part in got.walk() if part.is_attachment()]
        return got["Subject"], got.get_body("plain").get_content(), found and found[2], files

    db.execute("""CREATE TABLE cpu (n serial, host text, used integer);
                  CREATE CHART used (p_host text DEFAULT 'none') AS SELECT n, used FROM cpu WHERE host = p_host VISUALISE DRAW line;
                  CREATE CHART broken AS SELECT 1 / (count(*) - 3) FROM cpu; CREATE DASHBOARD board AS ROW (used);
                  CREATE ALERT cpu MANUAL KEYED BY (host) WHEN used > 99 THEN P1 WHEN used > 80 THEN P2 NOTIFY by_none
                      AS SELECT host, count(*), max(used) AS used FROM cpu GROUP BY 1;
                  CREATE ALERT idle MANUAL KEYED BY (host) NOTIFY by_none CHART used AS SELECT host, min(used) AS least FROM cpu GROUP BY 1 HAVING 15 > min(used)""")
    for used in (10, 40, 95):
        db.execute(f"INSERT INTO cpu (host, used) VALUES ('db1', {used})")
        evaluate("cpu")
    _, text, alt_text, _ = shown()
    assert alt_text.endswith("由 10 上升至 95。阈值 80。") and "┤" in text and "╌ 阈值 80" in text, (text, alt_text)
    evaluate("idle")
    assert shown()[2].endswith("最低 10（1）。由 10 上升至 95。阈值 15。")
    db.execute("CREATE SCHEDULE report MANUAL DO EXECUTE CHANNEL by_none WITH (subject = '日报', dashboard = 'board?p_host=db1')")
    db.execute("SELECT wait_run(run_schedule('report'))")
    subject, text, alt_text, files = shown()
    assert (subject, files) == ("日报", [("board.pdf", b"%PDF")]) and "┤" in text and "95" in alt_text
    db.execute("EXECUTE CHANNEL by_none WITH (chart = 'broken')")
    assert "division by zero" in shown()[1]


def private_addresses():
    for number, host in enumerate(["169.254.169.254", "127.0.0.2", "0x7f000002", "[::ffff:127.0.0.2]", "[::1]"]):
        db.execute(f"CREATE CHANNEL inner{number} TYPE webhook WITH (url = 'http://{host}:{PORT}/'); EXECUTE CHANNEL inner{number}")
        ends(f"inner{number}", "failed", 1, "outbound_allow")


def probes():
    answers.update(well=[(200, "all well")], ill=[(500, "")], mute=[("stall", "")])
    url, here = f"url = 'http://localhost:{PORT}", "host = 'localhost', port ="
    for number, (kind, options, wanted, error) in enumerate([
        ("http", f"{url}/well', expect_text = 'well'", (True, "200"), ""),
        ("http", f"{url}/well', expect_text = 'ready'", (False, "200"), "lacks"),
        ("http", f"{url}/ill'", (False, "500"), "HTTP 500"),
        ("http", f"{url}/mute', timeout = '200 ms'", (False, None), "no answer"),
        ("tcp", f"{here} {PORT}", (True, None), ""),
        ("tcp", f"{here} 1", (False, None), "refused"),
        ("tcp", "host = '192.168.0.1', port = 22", (False, None), "outbound_allow"),
        ("postgres", f"{here} {os.environ['PGPORT']}, username = 'sightline'", (True, None), ""),
    ]):
        db.execute(f"CREATE PROBE p{number} MANUAL TYPE {kind} WITH ({options}); EXECUTE PROBE p{number}")
        got = eventually(f"SELECT ok, status, coalesce(error, '') FROM sys.probe_results WHERE probe = 'p{number}' AND latency_ms > 0")
        assert got[:2] == wanted and error in got[2], (options, got)


def itself():
    db.execute("CREATE CHANNEL log TYPE log; EXECUTE CHANNEL log WITH (message = 'to the log')")
    ends("log", "delivered")
    eventually("SELECT count(*) FROM sys.metrics WHERE name = 'process_cpu_seconds_total' HAVING max(value) > min(value)")
    db.execute("CALL sys.install_pack('server', 'log')")
    found = {name: db.execute(f"EXECUTE ALERT {name} DRY RUN").fetchall() for _, name, *_ in db.execute("SHOW ALERTS LIKE 'server%'").fetchall()}
    assert all(0 < found[f"server_{what}"][0][1]["used"] <= 1 for what in ("disk", "memory")), found
    assert len(found["server_probes_down"]) == 5 and found["server_channels_failing"], found
    for relation in ["sys.objects", "sys.object_definitions", "sys.channels", "sys.secrets", "sys.notifications", "pg_stat_statements"]:
        assert "hunter2" not in str(db.execute(f"SELECT * FROM {relation}").fetchall()), relation


AUTHORITY = trustme.CA()
AUTHORITY.cert_pem.write_to_path(sys.argv[1])
receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
PORT = receiver.server_port
threading.Thread(target=receiver.serve_forever, daemon=True).start()
db.execute(f"CREATE SECRET key AS 'hunter2-old'; ALTER SECRET key AS '{KEY}'")
for check in (webhooks_and_robots, templates, queues, mail, charts_in_mails, private_addresses, probes, itself):
    check()
    print(check.__name__, "ok", flush=True)
