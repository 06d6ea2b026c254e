"""Workbooks of more than a sheet's rows, and their totals as LibreOffice calculates them."""

import csv
import shutil
import subprocess
import tempfile
import unittest
import zipfile
from decimal import Decimal
from pathlib import Path

from harness import ServerTest
from reports import SHOP, open_book, render

SHEET_ROWS = 1_048_576


class LargeReports(ServerTest):
    def test_rows_continue_on_another_sheet_within_a_memory_limit(self):
        count = SHEET_ROWS + 10
        self.db.run(f"CREATE REPORT big AS TABLE 'n' (SELECT 'r' AS r, n FROM generate_series(1, {count}) n) TOTAL (n)")
        self.db.run("SET statement_memory_limit = '200MB'")
        book = open_book(render(self.db, "big", "xlsx")[0], read_only=True)
        self.assertEqual(book.sheetnames, ["n", "n (2)"])
        first, second = ([row[1] for row in sheet.values] for sheet in book)
        self.assertEqual(first, ["n", *range(1, SHEET_ROWS)])
        self.assertEqual(second, ["n", *range(SHEET_ROWS, count + 1), count * (count + 1) // 2])

    @unittest.skipUnless(shutil.which("soffice"), "LibreOffice is not installed")
    def test_libreoffice_calculates_the_same_totals(self):
        self.db.run(SHOP)
        self.db.run("""CREATE REPORT nested AS
                       TABLE (SELECT region, id % 4 AS part, id, amount FROM orders ORDER BY 1, 2, 3)
                       GROUP BY (region, part) TOTAL (amount, id)""")
        xlsx, _ = render(self.db, "nested", "xlsx")
        stored = [(row[2], Decimal(str(row[3]))) for row in list(open_book(xlsx, data_only=True).active.values)[1:]]
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        # openpyxl saves formulas without their values, so LibreOffice has to calculate them.
        open_book(xlsx).save(folder / "nested.xlsx")
        with zipfile.ZipFile(folder / "nested.xlsx") as saved:
            self.assertEqual(saved.read("xl/worksheets/sheet1.xml").count(b"SUBTOTAL"), 2 * (12 + 3 + 1))
        profile = f"-env:UserInstallation={(folder / 'profile').as_uri()}"
        command = ["soffice", profile, "--headless", "--convert-to", "csv", "--outdir", folder, folder / "nested.xlsx"]
        subprocess.run(command, capture_output=True, check=True)
        rows = list(csv.reader((folder / "nested.csv").read_text(errors="replace").splitlines()))[1:]
        self.assertEqual([tuple(Decimal(cell.replace(",", "")) for cell in row[2:]) for row in rows], stored)
        self.assertEqual(stored[-1][1], Decimal(self.db.run("SELECT sum(amount) FROM orders")))
