"""Puts the screenshots of `check_looks` on one sheet, with a row for each view: console_sheet.py FOLDER SHEET."""

import html
import itertools
import shutil
import sys
from pathlib import Path

from playwright.sync_api import sync_playwright

folder, sheet = Path(sys.argv[1]).resolve(), sys.argv[2]
rows = [
    f"<h2>{html.escape(view)}</h2>" + " ".join(f'<img height="360" src="{path.as_uri()}">' for path in paths)
    for view, paths in itertools.groupby(sorted(folder.glob("*.png")), lambda path: path.name.split(".")[0])
]
index = folder / "index.html"
index.write_text('<meta charset="utf-8"><body style="background: #ccc; font-family: sans-serif">' + "".join(rows))
with sync_playwright() as playwright:
    browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
    page = browser.new_page(viewport={"width": 3040, "height": 400})
    page.goto(index.as_uri())
    page.screenshot(path=sheet, full_page=True)
