"""Sample trees for the tests."""

import tempfile
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]


def make_folder(test):
    return Path(test.enterContext(tempfile.TemporaryDirectory())).resolve()


def write_files(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
