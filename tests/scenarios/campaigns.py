"""What the tests of campaigns share: a shop, a receiver that counts messages, and a run under faults."""

import json
import random
import threading
import time
from collections import Counter, namedtuple

import harness
from mocks import HttpMock

Received = namedtuple("Received", "at id campaign step key")

SHOP = """
CREATE TABLE customers (id bigint PRIMARY KEY, name text, email text, phone text, lang text, zone text, spent int);
CREATE TABLE orders (customer_id bigint, at timestamptz DEFAULT now());
INSERT INTO customers (id, name, email, spent)
SELECT n, 'c' || n, 'c' || n || '@x.example', n FROM generate_series(1, {size}) n;
CREATE ENTITY customer ON customers KEY (id) CONTACT (email = email, phone = phone) LOCALE lang TIME ZONE zone;
CREATE SEGMENT everybody ON customer WHERE true;
CREATE SEGMENT picked ON customer STATIC;
CREATE CHANNEL hook TYPE webhook WITH (url = '{url}', timeout = '10 minutes');
CREATE CHANNEL safe TYPE webhook WITH (url = '{url}', timeout = '10 minutes', idempotent = true);
CREATE TEMPLATE hello FOR CAMPAIGN BODY 'Hello {{{{ entity.name }}}}'
"""
CONSENT = "SELECT sys.set_consent('customer', id, 'marketing', true) FROM customers"


def wait_for(condition, seconds=240):
    """Polls slowly, since each query competes with the campaign for the processor."""
    return harness.wait_for(lambda: condition() or time.sleep(0.1), seconds)


class Receiver:
    """A webhook. `answer` is called with each message, and returns None for success."""

    def __init__(self):
        self.messages, self.alerts, self.answer, self.last = [], [], lambda message: None, None
        self.mock = HttpMock(self.receive)
        self.mock.server.socket.listen(256)
        self.url = self.mock.url("in")

    def receive(self, request):
        self.mock.requests.clear()
        self.last = body = json.loads(request.body)
        if body["kind"] != "campaign":
            self.alerts.append(body)
            return 200, ""
        key = request.headers["Idempotency-Key"]
        message = Received(request.at, key, body["campaign"], body["step"], int(body["entity_key"]))
        self.messages.append(message)
        return self.answer(message) or (200, "")

    def list_sent(self):
        return sorted((message.key, message.step) for message in self.messages)

    def hold(self):
        """Makes each request wait until the returned event is set."""
        released = threading.Event()
        self.answer = lambda message: released.wait(600) and None
        return released

    def close(self):
        self.mock.close()


def check_faults(test, run, receiver, fault, size, faults, seconds, concurrency=8):
    """Three messages for each entity while `fault()` interrupts the server. `run` repeats SQL until it is served.

    The steps `one` and `three` use an idempotent channel, and `two` does not.
    """
    run(CONSENT)
    run("CREATE TABLE touched (id bigint)")
    run(f"""CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL CAP 3 PER '1 day'
              GOAL EXISTS (SELECT FROM orders WHERE customer_id = entity_id()) WITHIN '1 day'
              WITH (concurrency = {concurrency}, confirm_above = {size},
                    retry_backoff = '100 ms', dead_letter_after = 50)
            DO (STEP one SEND TEMPLATE hello VIA safe, STEP mark RUN $$ INSERT INTO touched VALUES (entity_id()) $$,
                STEP two SEND TEMPLATE hello VIA hook, STEP three SEND TEMPLATE hello VIA safe,
                STEP over SEND TEMPLATE hello VIA hook)""")
    run("EXECUTE CAMPAIGN c")
    chance, withdrawn = random.Random(7), {}
    for number in range(1, faults + 1):
        wait_for(lambda number=number: len(receiver.messages) >= 2 * size * number // (faults + 1), seconds)
        keys = chance.sample(range(1, size + 1), 5)
        run(f"SELECT sys.set_consent('customer', k, 'marketing', false) FROM unnest(ARRAY{keys}) k")
        # Only a message that is on its way now may still arrive.
        started = "state IN ('sending', 'sent', 'unknown') OR attempts > 0"
        for key in keys:
            steps = run(f"SELECT step FROM sys.campaign_actions WHERE entity_key = '{key}' AND ({started})").split()
            arrived = [message.step for message in list(receiver.messages) if message.key == key]
            withdrawn.setdefault(key, {*steps, *arrived})
        alerts = len(receiver.alerts)
        run("EXECUTE CHANNEL hook")
        wait_for(lambda alerts=alerts: len(receiver.alerts) > alerts, seconds)
        fault()
    deadline = time.monotonic() + seconds
    while run("SELECT completed FROM sys.campaigns") != str(size):
        test.assertLess(time.monotonic(), deadline, run("SELECT * FROM sys.campaigns"))
        time.sleep(0.2)

    ids, copies = {}, Counter((message.key, message.step) for message in receiver.messages)
    for message in receiver.messages:
        test.assertEqual(ids.setdefault((message.key, message.step), message.id), message.id)
        test.assertIn(message.step, withdrawn.get(message.key, {"one", "two", "three"}), message)
    test.assertEqual(len(set(ids.values())), len(ids))
    test.assertEqual([pair for pair, count in copies.items() if count > 1 and pair[1] == "two"], [])
    unknown = {int(key) for key in run("SELECT entity_key FROM sys.campaign_dead_letters WHERE step = 'two'").split()}
    test.assertLessEqual(len(unknown), faults * concurrency)
    test.assertEqual(
        run("SELECT count(*) FROM sys.campaign_dead_letters WHERE step <> 'two' OR state <> 'unknown'"), "0"
    )
    expected = {(key, step) for key in range(1, size + 1) if key not in withdrawn for step in ("one", "two", "three")}
    test.assertLessEqual(expected - set(copies), {(key, "two") for key in unknown})
    test.assertEqual(run("SELECT count(*), count(DISTINCT id) FROM touched"), f"{size}|{size}")
    test.assertEqual(
        run("SELECT count(*), count(DISTINCT action_id) FROM sys.campaign_actions"), f"{5 * size}|{5 * size}"
    )
    test.assertEqual(
        run("SELECT sent FROM sys.campaigns"), run("SELECT count(*) FROM sys.campaign_actions WHERE state = 'sent'")
    )
