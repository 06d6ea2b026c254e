"""The tests of test_mysql_source.py against MySQL, which is slow to install and to initialise."""

import test_mysql_source
from mysql_server import Mysql

DOCUMENT = '{"a": [1, -70000, 1.5, true, null, "é"], "b": {"c": 18446744073709551615}}'
LARGE_DOCUMENT = f'["{"x" * 70_000}", 70000]'
WITH_SQL_TYPES = "json_array(1.50, DATE '2024-01-02', TIMESTAMP '2024-01-02 03:04:05')"


class OracleMysqlSource(test_mysql_source.MysqlSource):
    product = Mysql
    own_types = (
        ("json", f"'{DOCUMENT}'", "jsonb", DOCUMENT),
        ("json", f"'{LARGE_DOCUMENT}'", "jsonb", LARGE_DOCUMENT),
        ("json", WITH_SQL_TYPES, "jsonb", '[1.50, "2024-01-02", "2024-01-02 03:04:05.000000"]'),
    )
