"""Deliveries, tabs, folders and preferences through a failover, a restart and a restore."""

import email
import email.policy
import re
import tempfile
from contextlib import closing

from cluster import Cluster, ClusterTest, wait_until
from mocks import SmtpMock
from reports import read_pages
from test_deliveries import SALES

STATE = """SELECT (SELECT array_agg(tab ORDER BY row_number) FROM sys.dashboard_panels WHERE name = 'review'),
    (SELECT folder FROM sys.dashboards WHERE name = 'review'), (SELECT array_agg(value) FROM sys.preferences),
    (SELECT array_agg(address) FROM sys.deliveries)"""


class Deliveries(ClusterTest):
    def test_they_outlive_their_node_and_their_tenant(self):
        receiver, files = self.enterContext(closing(SmtpMock())), self.enterContext(tempfile.TemporaryDirectory())
        settings = {"outbound_allow": "127.0.0.1", "public_url": "https://data.example", "file_root_shared": "true"}
        cluster = self.enterContext(Cluster(file_root=files, **settings))
        cluster.create_tenant("shop")
        cluster.run_once(
            f"""{SALES}
            CREATE DASHBOARD review WITH (folder = '周报')
            AS TAB 'One' (ROW (TEXT 'Notes')), TAB '明细' (ROW (amounts));
            CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {receiver.port}, tls = 'none',
                sender = 'db@shop.example', delivery_domains = 'a.test');
            GRANT SELECT ON DASHBOARD review TO ann; GRANT USAGE ON CHANNEL mail TO ann""",
            "shop",
        )

        def run_as_ann(sql, tenant="shop"):
            with cluster.other(cluster.home(tenant)).wire(tenant, user="ann") as wire:
                return wire.run(sql)

        def check(tenant):
            state = wait_until(lambda: run_as_ann(STATE, tenant), "the state")
            self.assertEqual(state, "{One,明细}|周报|{7}|{ann@a.test}")
            run = run_as_ann("EXECUTE DELIVERY mine", tenant)
            self.assertEqual(run_as_ann(f"SELECT wait_run({run})", tenant), "succeeded")
            [(_, raw)] = wait_until(lambda: list(receiver.mails), "the mail")
            (pdf,) = email.message_from_bytes(raw, policy=email.policy.default).iter_attachments()
            amounts = re.findall(r"(?:杭州|Austin) +([\d,]+)", read_pages(pdf.get_content())[1])
            self.assertEqual(sorted(amounts), ["11", "220"])
            # A mail whose sending is not yet recorded would be sent again after a kill.
            unsent = "SELECT count(*) FROM sys.notifications WHERE status <> 'delivered'"
            wait_until(lambda: cluster.run(unsent, tenant) == "0", "the record of the mail")
            receiver.mails.clear()

        run_as_ann("CREATE DELIVERY mine OF DASHBOARD review VIA mail TO 'ann@a.test' MANUAL")
        run_as_ann("CALL sys.set_preference('a', '7')")
        check("shop")
        cluster.home("shop").kill()
        check("shop")

        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.launch()
        for node in cluster.nodes:
            self.assertTrue(node.wait_started())
        check("shop")

        cluster.run("BACKUP TENANT shop TO 'shop'")
        cluster.run_once("RESTORE TENANT shop FROM 'shop' INTO copy")
        cluster.run("RESUME ALL RESTORED", "copy")
        check("copy")
