"""A PDF of 20 pages with charts, and a workbook of a million rows with the memory that it adds to the server."""

from common import SCALE, Server, best, load, peak_rss_mib, seconds

ROWS = max(10_000, int(1_000_000 * SCALE))
SETUP = f"""
CREATE TABLE orders AS
SELECT n AS id, date '2026-01-01' + n % 365 AS day, (ARRAY['华东', '华北', '华南'])[n % 3 + 1] AS region,
       '客户' || n AS customer, (n % 9973 * 1.25)::numeric(12, 2) AS amount
FROM generate_series(1, {ROWS}) n;
CREATE CHART daily AS SELECT day, sum(amount) AS revenue FROM orders GROUP BY 1;
CREATE CHART by_region AS SELECT region, sum(amount) AS revenue FROM orders GROUP BY 1;
CREATE REPORT pages AS ROW (daily WIDTH 8, by_region),
  TABLE (SELECT * FROM orders WHERE id <= 730 ORDER BY region, id) GROUP BY (region) TOTAL (amount);
CREATE REPORT everything AS TABLE (TABLE orders) TOTAL (amount)
"""


def main() -> None:
    with Server("report") as server:
        with server.connect() as connection:
            connection.execute(SETUP)
        # The peak of loading the table must not hide that of the workbook.
        server.restart()
        with server.connect() as connection:
            pdf = best(lambda: connection.execute("SELECT length(content) FROM report('pages')"))
            print(f"PDF of 20 pages: {pdf:.2f} s (goal 2 s), {load()}")
            before = peak_rss_mib(server.process.pid)
            xlsx = seconds(lambda: connection.execute("SELECT length(content) FROM report('everything', 'xlsx')"))
            added = peak_rss_mib(server.process.pid) - before
            print(f"XLSX of {ROWS:,} rows: {xlsx:.1f} s, {added} MiB more at the peak (goal 200), {load()}")


if __name__ == "__main__":
    main()
