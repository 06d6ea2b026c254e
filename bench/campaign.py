"""A campaign to 100,000 customers: its rate, and the time from a commit to an alert on the same channel meanwhile."""

import http.server
import json
import queue
import statistics
import threading
import time

from cluster import print_limit
from common import SCALE, load
from sources import start_server

CUSTOMERS = max(2000, int(100_000 * SCALE))
ALERT_LIMIT_SECONDS = 1

SHOP = """
CREATE TABLE customers (id bigint PRIMARY KEY); INSERT INTO customers SELECT generate_series(1, {customers});
CREATE ENTITY customer ON customers; CREATE SEGMENT everybody ON customer WHERE true;
CREATE CHANNEL hook TYPE webhook WITH (url = 'http://127.0.0.1:{port}/');
CREATE TEMPLATE hello FOR CAMPAIGN BODY 'Hello {{{{ entity.id }}}}';
CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL WITH (consent = 'opt_out', confirm_above = {customers})
DO (STEP hello SEND TEMPLATE hello VIA hook);
CREATE TABLE incidents (id int);
CREATE ALERT incident ON CHANGE KEYED BY (id) NOTIFY hook ON (firing) AS SELECT id FROM incidents"""


def start_receiver(alerts: queue.Queue[float], messages: list[str]) -> int:
    """Returns the port of a webhook that records the arrival time of each alert, and the recipient of each message."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            if "entity_key" in body:
                messages.append(body["entity_key"])
            else:
                alerts.put(time.perf_counter())
            self.send_response(204)
            self.end_headers()

        def log_message(self, *arguments: object) -> None:
            pass

    receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    return receiver.server_port


def main() -> None:
    alerts: queue.Queue[float] = queue.Queue()
    messages: list[str] = []
    delays: list[float] = []
    with start_server() as server, server.connect() as db:
        db.execute(SHOP.format(customers=CUSTOMERS, port=start_receiver(alerts, messages)))
        begun = time.perf_counter()
        db.execute("EXECUTE CAMPAIGN c")
        while len(messages) < CUSTOMERS:
            start = time.perf_counter()
            db.execute(f"INSERT INTO incidents VALUES ({len(delays)})")
            delays.append(alerts.get(timeout=60) - start)
            time.sleep(0.5)
        seconds = time.perf_counter() - begun
    assert len(set(messages)) == len(messages) == CUSTOMERS
    print(f"campaign: {CUSTOMERS} messages in {seconds:.1f} s; {load()}")
    print(f"{len(delays)} alerts meanwhile; median {statistics.median(delays):.2f} s")
    what = f"from a commit to the alert's webhook: at most {ALERT_LIMIT_SECONDS} s"
    print_limit(what, f"{max(delays):.2f} s at worst", max(delays) <= ALERT_LIMIT_SECONDS)


if __name__ == "__main__":
    main()
