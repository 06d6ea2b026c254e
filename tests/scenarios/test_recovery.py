"""Putting a restored tenant into service: its keys, jobs and name, and an archive that follows new tenants."""

import unittest

import flight
import psycopg
from api import Api
from harness import Server, wait_for

SHOP = """CREATE ROLE customer; CREATE TABLE t AS SELECT 1 AS n; GRANT SELECT ON t TO customer;
CREATE SCHEDULE running EVERY '1 hour' DO SELECT 1; CREATE ALERT watching EVERY '1 hour' AS SELECT 1 AS n;
CREATE SCHEDULE stopped EVERY '1 hour' DO DELETE FROM t; PAUSE SCHEDULE stopped"""


def find_caller(server, key):
    """Whom a request is taken for that names no tenant."""
    reply = Api(server, "", token=key).get("/api/v1/auth/me")
    return f"{reply.json['user']} in {reply.json['tenant']}" if reply.status == 200 else reply.status


def read_by_flight(server, key):
    with flight.connect(server, token=key) as client:
        return flight.fetch(client, "TABLE t").to_pylist()


class Recovery(unittest.TestCase):
    def setUp(self):
        self.server, self.admin = self.start_server(flight_listen="127.0.0.1:0")
        self.admin.run("CREATE TENANT shop")
        self.shop = self.connect("shop")
        self.shop.run(SHOP)
        [(self.key_id, self.key)] = self.shop.rows("CREATE API KEY k FOR ROLE customer")

    def start_server(self, **settings):
        server = Server(**settings)
        self.addCleanup(server.close)
        return server, self.connect("sightline", server=server)

    def connect(self, *login, server=None):
        db = (server or self.server).connect(*login)
        self.addCleanup(db.close)
        return db

    def test_a_restored_tenant_replaces_the_original(self):
        admin = self.admin
        admin.run("CREATE QUOTA plan FOR '1 day' MAX (queries = 1000) TO TENANT shop")
        admin.run("""ALTER TENANT shop SET (prices = '{"queries": 2}')""")
        [(_, time, *_)] = admin.rows("BACKUP TENANT shop TO 'shop'")
        self.shop.run("UPDATE t SET n = 0")
        [(_, later_key)] = self.shop.rows("CREATE API KEY later FOR ROLE customer")
        admin.run("RESTORE TENANT shop FROM 'shop' INTO keyless")
        self.assertIn("API keys that were not restored: 1", admin.notices[-1])
        self.assertEqual(Api(self.server, "keyless", token=self.key).query("TABLE t").status, 401)
        restore = "RESTORE TENANT shop FROM 'shop' AS OF {} INTO spare WITH (api_keys = true)"
        self.assertRegex(admin.error(restore.format("now() - interval '5 days'")), "^22023 .* does not cover")
        self.assertRegex(admin.error(restore.format("NULL")), "^22004")
        admin.run(restore.format(f"timestamptz '{time}' + interval '0 s'"))
        self.assertEqual(find_caller(self.server, self.key), "customer in shop")

        for other, code in [("shop", "22023"), ("sightline", "0A000"), ("nowhere", "3D000")]:
            self.assertRegex(admin.error(f"ALTER TENANT shop SWAP WITH {other}"), f"^{code}")
        customer = self.connect("shop", self.key_id, self.key)
        self.assertRegex(customer.error("ALTER TENANT keyless SWAP WITH spare"), "^42501")
        admin.run("ALTER TENANT shop SWAP WITH spare")
        self.assertIn('stay with the tenant that is now "spare"', admin.notices[-1])
        with self.assertRaises(psycopg.OperationalError):
            customer.raw.execute("TABLE t")
        self.assertEqual(self.connect("shop", self.key_id, self.key).run("TABLE t"), "1")
        self.assertEqual(find_caller(self.server, self.key), "customer in shop")
        self.assertEqual(read_by_flight(self.server, self.key), [{"n": 1}])
        self.assertEqual(flight.find_code(lambda: read_by_flight(self.server, later_key)), "28000")
        self.assertEqual(admin.run("SELECT tenants FROM sys.quotas"), "{shop,spare}")
        self.assertEqual(admin.run("SELECT tenant FROM sys.prices ORDER BY 1"), "shop\nspare")

        shop, old = self.connect("shop"), self.connect("spare")
        finding = "SELECT count(*) FROM sys.compliance_report() WHERE finding = 'no_backup'"
        self.assertEqual([shop.run(finding), old.run(finding), old.run("TABLE t")], ["1", "0", "0"])
        self.assertEqual(shop.raw.execute("RESUME ALL RESTORED").statusmessage, "RESUME 2")
        self.assertEqual(shop.run("SELECT name FROM sys.schedules WHERE state = 'paused'"), "stopped")
        keyless = self.connect("keyless")
        keyless.run("PAUSE SCHEDULE running")
        self.assertEqual(keyless.raw.execute("RESUME ALL RESTORED").statusmessage, "RESUME 1")

    def test_keys_work_on_another_server(self):
        self.admin.run("CREATE ROLE operator LOGIN SUPERUSER")
        [(_, powerful)] = self.shop.rows("CREATE API KEY powerful FOR ROLE operator")
        self.admin.run("BACKUP TENANT shop TO 'shop'")
        new, admin = self.start_server(file_root=self.server.files)
        for statement in ("TENANT unrelated", "ROLE other SUPERUSER", "ROLE operator LOGIN SUPERUSER"):
            admin.run(f"CREATE {statement}")
        [(_, unrelated)] = self.connect("unrelated", server=new).rows("CREATE API KEY k")
        self.assertEqual(unrelated.split("_")[1], self.key.split("_")[1])
        admin.run("RESTORE TENANT shop FROM 'shop' INTO untrusted WITH (api_keys = true)")
        self.assertEqual(Api(new, "untrusted", token=powerful).query("SELECT 1").status, 401)
        self.assertEqual(find_caller(new, self.key), "customer in untrusted")
        admin.run("RESTORE TENANT shop FROM 'shop' WITH (api_keys = true, trusted = true)")
        self.assertEqual(
            [find_caller(new, key) for key in (self.key, powerful, unrelated)],
            ["customer in shop", "operator in shop", "sightline in unrelated"],
        )

    def test_the_archive_of_a_server_takes_new_tenants(self):
        secret, key = "CREATE SECRET bk AS 'the key'", "key = SECRET bk"
        self.admin.run(secret)
        self.admin.run(f"BACKUP CLUSTER TO 'all' WITH ({key}, archive = '1 hour', keep = '3 days')")
        self.server.restart()
        admin = self.connect("sightline")

        def create_archived(name):
            admin.run(f"CREATE TENANT {name} OWNER maker")
            wait_for(lambda: f"tenant|{name}|" in admin.run(f"SHOW BACKUPS IN 'all' WITH ({key})"))

        admin.run("CREATE ROLE maker LOGIN CREATEDB")
        create_archived("brief")
        admin.run("DROP TENANT brief")
        create_archived("late")
        self.connect("late", "maker").run("CREATE TABLE t AS SELECT 7 AS n")
        options = "SELECT count(*) FROM sys.backups WHERE encrypted AND archive = '1 hour' AND keep = '3 days'"
        self.assertEqual(admin.run(options), "3")
        admin.run("STOP ARCHIVE OF CLUSTER TO 'all'")
        self.assertEqual(admin.run(options), "0")
        admin.run(f"RESTORE TENANT brief FROM 'all' WITH ({key})")

        new, admin = self.start_server(file_root=self.server.files)
        admin.run(secret)
        restored = admin.rows(f"RESTORE CLUSTER FROM 'all' WITH ({key}, api_keys = true)")
        self.assertEqual([row[0] for row in restored], ["late", "shop", "sightline"])
        self.assertEqual(self.connect("late", "maker", server=new).run("TABLE t"), "7")
        self.assertEqual(find_caller(new, self.key), "customer in shop")
