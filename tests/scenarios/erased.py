"""A shop with one person to erase, and the search for that person in files."""

import io

import pyarrow.parquet
from encrypted import read_files

# Without repetitions, so that a compressed block has them as they are.
ERASED, KEPT = "Qx7Jw2Zk9Vy4Hb6Fg", "Mp3Rt8Cn5Ld1Ws0Ea"
ERASE = "ERASE customer KEY (42)"
STATES = "SELECT string_agg(DISTINCT state, ',') FROM sys.erasures"
SUMMARY = "SELECT count(*), count(address), (SELECT count(*) FROM customers), (SELECT count(*) FROM notes) FROM orders"
BEFORE, AFTER = "202|202|100|2", "202|199|99|1"
SHOP = (
    """CREATE TABLE customers (id bigint PRIMARY KEY, email text);
    CREATE TABLE orders (id int PRIMARY KEY, customer_id bigint, address text);
    CREATE TABLE notes (customer_id bigint, topic text) PARTITION BY (topic);
    INSERT INTO customers SELECT n, 'c' || n FROM generate_series(1, 100) n;
    INSERT INTO orders SELECT n, 1 + n % 100, 'street ' || n FROM generate_series(1, 200) n""",
    f"""UPDATE customers SET email = CASE id WHEN 42 THEN '{ERASED}' ELSE '{KEPT}' END WHERE id IN (42, 43);
    UPDATE orders SET address = '{ERASED}' WHERE customer_id = 42;
    INSERT INTO notes VALUES (42, '{ERASED}'), (43, '{KEPT}')""",
    "CREATE SEGMENT everybody ON customers AS SELECT id, email FROM customers",
    "CREATE MATERIALIZED VIEW addresses AS SELECT DISTINCT address FROM orders",
    "OPTIMIZE TABLE customers",
    "OPTIMIZE TABLE orders",
    "OPTIMIZE TABLE notes",
    f"INSERT INTO orders VALUES (201, 42, '{ERASED}'), (202, 43, '{KEPT}')",
    "UPDATE customers SET email = 'changed' WHERE id IN (42, 43)",
)
RULES = """CREATE ENTITY customer ON customers KEY (id);
    ALTER TABLE orders ADD FOREIGN KEY (customer_id) REFERENCES customers;
    ALTER TABLE notes ADD FOREIGN KEY (customer_id) REFERENCES customers;
    ALTER TABLE orders ALTER address SET (on_erase = 'null')"""


def load_shop(run, with_rules=True):
    for sql in (*SHOP, RULES)[: None if with_rules else -1]:
        run(sql)


def find_in_files(files, marker=ERASED):
    """Searches names, bytes and decoded parts, also in hexadecimal, as RocksDB logs keys."""
    forms, found = (marker.encode(), marker.encode().hex().upper().encode()), []
    for name, content in files.items():
        if name.endswith(".parquet") and content.endswith(b"PAR1"):
            content += str(pyarrow.parquet.read_table(io.BytesIO(content)).to_pydict()).encode()
        if marker in name or any(form in content for form in forms):
            found.append(name)
    return found


def find_in_folder(folder, marker=ERASED):
    return [name.removeprefix(f"{folder}/") for name in find_in_files(read_files(folder), marker)]


def count_in_queries(run):
    return run(f"""SELECT count(*) FROM (SELECT email FROM customers UNION ALL SELECT address FROM orders
        UNION ALL SELECT topic FROM notes UNION ALL SELECT email FROM everybody UNION ALL TABLE addresses) q (v)
        WHERE v = '{ERASED}'""")
