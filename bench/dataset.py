"""A data set with its queries, and the cache of the copies that the engines have loaded."""

import shutil
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from answers import Query
from common import CACHE, SCALE


@dataclass(frozen=True)
class Dataset:
    name: str
    schema: str
    tables: dict[str, Path]
    queries: dict[int, Query]
    # One CREATE TABLE, if chDB is a peer.
    clickhouse_schema: str = ""

    def load_copy(self, engine: str, load: Callable[[Path], None], reuse: bool = True) -> Path:
        """Returns the folder with an engine's copy. Unless it is cached, `load` fills an empty folder first."""
        folder = CACHE / "loaded" / f"{self.name}-{SCALE:g}" / engine
        if not (reuse and folder.exists()):
            partial = folder.with_name(f"{engine}.partial")
            for stale in (folder, partial):
                shutil.rmtree(stale, ignore_errors=True)
            partial.mkdir(parents=True)
            load(partial)
            partial.rename(folder)
        return folder
