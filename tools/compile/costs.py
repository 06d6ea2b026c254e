#!/usr/bin/env python3
"""Prints what the library of each workspace crate costs: its lines, its machine code and its time to compile."""

import argparse
import json
import mmap
import re
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import zip_longest
from pathlib import Path

from history import Key, Timing, read_history

ARCHIVE_MAGIC = b"!<arch>\n"
MEMBER_HEADER_BYTES = 60
ELF_64_LITTLE_ENDIAN = b"\x7fELF\x02\x01"
SHF_EXECINSTR = 4
# A section header as 64-bit words, of which the second has the flags and the fifth the size.
SECTION_WORDS = 8


@dataclass
class Cost:
    name: str
    lines: int
    code_bytes: int
    timing: Timing | None


def measure_object(archive: mmap.mmap, start: int) -> int:
    (offset,) = struct.unpack_from("<Q", archive, start + 0x28)
    (count,) = struct.unpack_from("<H", archive, start + 0x3C)
    table = start + offset
    # A count that does not fit is stored as the size of the first section.
    count = count or struct.unpack_from("<Q", archive, table + 32)[0]
    words = memoryview(archive[table : table + count * SECTION_WORDS * 8]).cast("Q")
    sections = zip(words[1::SECTION_WORDS], words[4::SECTION_WORDS], strict=True)
    return sum(size for flags, size in sections if flags & SHF_EXECINSTR)


def measure_machine_code(library: Path) -> int:
    """Reads only the section headers; size(1) is too slow for a section per function."""
    total, position = 0, len(ARCHIVE_MAGIC)
    with library.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as archive:
        while position < len(archive):
            size, start = int(archive[position + 48 : position + 58]), position + MEMBER_HEADER_BYTES
            if archive[start : start + len(ELF_64_LITTLE_ENDIAN)] == ELF_64_LITTLE_ENDIAN:
                total += measure_object(archive, start)
            position = start + size + size % 2
    return total


def count_lines(dep_info: Path) -> int:
    """Counts the Rust files that the compiler read, which leaves out files of tests, and crates in subfolders."""
    names = re.findall(r"^(.*\.rs):$", dep_info.read_text(), re.M)
    paths = (Path(name.replace("\\ ", " ")) for name in names)
    return sum(path.read_bytes().count(b"\n") for path in paths if not path.is_absolute() and path.exists())


def collect_costs(messages: Path, history: dict[Key, Timing]) -> Iterator[Cost]:
    timings = {key.crate: timing for key, timing in history.items() if (key.profile, key.mode) == ("dev", "build")}
    for message in map(json.loads, messages.read_text().splitlines()):
        files = {Path(name).suffix: Path(name) for name in message.get("filenames", [])}
        if message.get("package_id", "").startswith("path+") and {".rlib", ".rmeta"} <= files.keys():
            crate, metadata = message["target"]["name"], files[".rmeta"]
            lines = count_lines(metadata.with_name(metadata.stem.removeprefix("lib") + ".d"))
            name = crate.removeprefix("sightline_").replace("_", "-")
            yield Cost(name, lines, measure_machine_code(metadata.with_suffix(".rlib")), timings.get(crate))


def format_cost(cost: Cost, width: int) -> str:
    timing = cost.timing
    cpu = f"{timing.latest:.0f}{'*' if timing.is_incremental else ' '}" if timing else "- "
    return f"{cost.name:<{width}} {cost.lines:>7,} {cost.code_bytes / 1e6:>7.1f} {cpu:>6}"


def format_table(costs: list[Cost]) -> list[str]:
    """Two columns, with the most machine code first."""
    timings = [cost.timing for cost in costs if cost.timing]
    is_incremental = any(timing.is_incremental for timing in timings)
    cpu = Timing(sum(timing.latest for timing in timings), is_incremental, None) if timings else None
    total = Cost("total", sum(cost.lines for cost in costs), sum(cost.code_bytes for cost in costs), cpu)
    width = max(len(cost.name) for cost in [*costs, total])
    cells = [format_cost(cost, width) for cost in sorted(costs, key=lambda cost: -cost.code_bytes)]
    heading, half = f"{'crate':<{width}} {'lines':>7} {'code MB':>7} {'CPU s':>5} ", (len(cells) + 1) // 2
    rows = [(heading, heading), *zip_longest(cells[:half], cells[half:], fillvalue="")]
    notes = [f"CPU time of {len(timings)} of {len(costs)} crates"] if len(timings) < len(costs) else []
    notes += ["* incremental"] if is_incremental else []
    return [line.rstrip() for line in [*map("   ".join, rows), f"{format_cost(total, width)}   {'; '.join(notes)}"]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("messages", type=Path, help="the output of cargo with --message-format json")
    parser.add_argument("target", type=Path, help="cargo's target folder")
    arguments = parser.parse_args()
    print("\n".join(format_table(list(collect_costs(arguments.messages, read_history(arguments.target))))))


if __name__ == "__main__":
    main()
