"""The tests of test_mysql_changes.py and test_mysql_migrations.py against MySQL."""

import test_mysql_changes
import test_mysql_migrations
from mysql_server import Mysql

GTID_SETTINGS = (("gtid-mode", "ON"), ("enforce-gtid-consistency", "ON"), ("skip-replica-start", "ON"))


class OracleChanges(test_mysql_changes.Changes):
    product = Mysql
    compress = "SET GLOBAL binlog_transaction_compression = {}"
    semi_sync = "rpl_semi_sync_source"

    @classmethod
    def start_source(cls):
        return Mysql(dict(GTID_SETTINGS) | {"plugin-load-add": "semisync_source.so"})

    def test_a_copy_also_waits_for_a_transaction_without_a_gtid(self):
        for mode in ("ON_PERMISSIVE", "OFF_PERMISSIVE", "OFF"):
            self.run_remote(f"SET GLOBAL gtid_mode = {mode}")
        for mode in ("ON", "ON_PERMISSIVE", "OFF_PERMISSIVE"):
            self.addCleanup(self.run_remote, f"SET GLOBAL gtid_mode = {mode}")
        self.test_a_copy_has_a_transaction_that_is_logged_but_not_yet_visible()

    def test_a_partial_update_of_json_is_copied(self):
        self.run_remote("""ALTER TABLE t ADD j json; UPDATE t SET j = json_array(1, repeat('a', 99))""")
        self.subscribe("t, other")
        update = "SET binlog_row_value_options = PARTIAL_JSON; UPDATE t SET j = json_set(j, '$[0]', 2)"
        self.check_copied_again(update, "JSON")


class OracleFailover(test_mysql_changes.Failover):
    product = Mysql
    gtid_settings = GTID_SETTINGS
    other_series = "SET gtid_next = 'AUTOMATIC:tag'"


class OracleMigrations(test_mysql_migrations.Migrations):
    product = Mysql
