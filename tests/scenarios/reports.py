"""What the tests of reports share: a shop with a monthly report, and readers of the files."""

import io
import subprocess

import openpyxl

SHOP = """
CREATE TABLE orders (id int, month date, day date, region text, city text, amount numeric(12, 2));
INSERT INTO orders
SELECT n, '2026-11-01', date '2026-11-01' + n % 30, (ARRAY['华东', '华北', '华南'])[n % 3 + 1],
       '城市' || lpad(n::text, 4, '0') || '号', n * 37.25
FROM generate_series(1, 150) n;
INSERT INTO orders VALUES (0, '2026-10-01', '2026-10-05', '华东', '上海', 1200.50);
CREATE CHART daily (p_month date) AS
  SELECT day, sum(amount) AS revenue FROM orders WHERE month = p_month GROUP BY 1
  VISUALISE DRAW line LABEL title => '每日营收';
CREATE CHART by_region AS SELECT region, sum(amount) AS revenue FROM orders GROUP BY 1 VISUALISE DRAW bar;
CREATE REPORT monthly (p_month date DEFAULT '2026-11-01') WITH (title = '月度经营报告', page = 'A4') AS
TEXT $$## 概览
本月营收 **{{ revenue }}** 元。$$ USING (SELECT sum(amount) AS revenue FROM orders WHERE month = p_month),
ROW (daily WIDTH 8, by_region),
PAGE BREAK,
TABLE '明细' (SELECT region, city, amount FROM orders WHERE month = p_month ORDER BY 1, 2)
  GROUP BY (region) TOTAL (amount);
"""


def render(db, name, kind, arguments=""):
    """Returns the file and its warnings."""
    sql = f"SELECT content, warnings FROM report('{name}', format => '{kind}'{arguments})"
    return db.raw.execute(sql, binary=True).fetchone()


def copy_out(db, sql):
    with db.raw.cursor() as cursor, cursor.copy(sql) as copy:
        return b"".join(bytes(chunk) for chunk in copy)


def read_pages(pdf):
    done = subprocess.run(["pdftotext", "-layout", "-", "-"], input=pdf, capture_output=True, check=True)
    assert not done.stderr, done.stderr
    return done.stdout.decode().split("\f")[:-1]


def open_book(xlsx, **options):
    return openpyxl.load_workbook(io.BytesIO(xlsx), **options)
