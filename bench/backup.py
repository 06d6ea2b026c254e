"""Backup and restore. `./dev bench backup` writes an encrypted backup of 10 GB of parts to a folder, deletes the data
directory, and restores the tenant on a new server. The peer is a plain copy of the same bytes, with a sync."""

import base64
import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from cluster import print_limit
from common import CACHE, SCALE, Server, bytes_on_disk, load, seconds

ROW_BYTES = 1000
ROWS = int(1e10 * SCALE) // ROW_BYTES
ROWS_PER_COPY = 100_000
RESTORE_SECONDS_MAX = 15 * 60 * SCALE
CHECKSUM = f"SELECT count(*), sum(id * get_byte(payload, {ROW_BYTES - 1})) FROM bulk"
OPTIONS = "WITH (key = SECRET backup_key)"


def load_rows(connection: Any) -> None:
    """The rows do not compress."""
    connection.execute("CREATE TABLE bulk (id bigint, payload bytea)")
    for first in range(0, ROWS, ROWS_PER_COPY):
        with connection.cursor().copy("COPY bulk FROM STDIN (FORMAT binary)") as copy:
            copy.set_types(["bigint", "bytea"])
            for row in range(first, min(first + ROWS_PER_COPY, ROWS)):
                copy.write_row((row, os.urandom(ROW_BYTES)))


def time_copy(source: Path) -> float:
    with tempfile.TemporaryDirectory(dir=CACHE) as target:
        os.sync()

        def copy() -> None:
            shutil.copytree(source, target, dirs_exist_ok=True)
            subprocess.run(["sync", "--file-system", target], check=True)

        return float(seconds(copy))


def main() -> None:
    CACHE.mkdir(parents=True, exist_ok=True)
    create_key = f"CREATE SECRET backup_key AS '{base64.b64encode(os.urandom(32)).decode()}'"
    with tempfile.TemporaryDirectory(dir=CACHE) as root:
        with Server("backup", FILE_ROOT=root) as server, server.connect() as connection:
            load_rows(connection)
            expected = connection.execute(CHECKSUM).fetchone()
            connection.execute(create_key)
            backup = seconds(lambda: connection.execute(f"BACKUP TENANT sightline TO 'vault' {OPTIONS}"))
        vault = Path(root) / "vault"
        size, peer = bytes_on_disk(vault) / 1e9, time_copy(vault)
        with Server("backup", FILE_ROOT=root) as server, server.connect() as connection:
            connection.execute(create_key)
            statement = (
                "RESTORE TENANT sightline FROM 'vault' INTO restored WITH (key = SECRET backup_key, trusted = true)"
            )
            restore = seconds(lambda: connection.execute(statement))
            with server.connect("restored") as restored:
                if (found := restored.execute(CHECKSUM).fetchone()) != expected:
                    raise SystemExit(f"bench: the restored table has {found}, not {expected}")
    print(f"{size:.1f} GB: a copy takes {peer:.1f} s; {load()}")
    print(f"BACKUP: {backup:.1f} s, {backup / peer:.2f} times the copy")
    print(f"RESTORE: {restore:.1f} s, {restore / peer:.2f} times the copy")
    print_limit(f"of the restore: {RESTORE_SECONDS_MAX:.0f} s", f"{restore:.0f} s", restore <= RESTORE_SECONDS_MAX)


if __name__ == "__main__":
    main()
