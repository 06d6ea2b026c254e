"""Shows the state of a build among the lines of the compiler."""

import os
from contextlib import suppress

from estimate import Estimate

# `stage` in ./dev removes everything up to this from each line of its log.
ERASE_LINE = b"\r\x1b[K"
# A line that wraps could not be erased.
WRAP_OFF, WRAP_ON = b"\x1b[?7l", b"\x1b[?7h"


def format_duration(seconds: float) -> str:
    return f"{seconds:.0f} s" if seconds < 60 else f"{seconds / 60:.0f} min"


def format_status(titles: list[str], elapsed: float, estimate: Estimate | None, running: list[str]) -> str:
    text = f"{', then '.join(titles)}: {format_duration(elapsed)} so far"
    if estimate and estimate.seconds < 55:
        text += ", under a minute left"
    elif estimate:
        left = format_duration(max(estimate.seconds, 60))
        text += f", {'roughly' if estimate.is_rough else 'about'} {left} left{' in all' if titles[1:] else ''}"
    if estimate:
        text = f"[{min(elapsed / (elapsed + estimate.seconds), 0.99):3.0%}] {text}"
    return f"{text} ({', '.join(running[:3])}{', …' if running[3:] else ''})" if running else text


class Display:
    """On a terminal, the status stays below the last line. Elsewhere it is a line like any other."""

    def __init__(self, is_terminal: bool) -> None:
        self.is_terminal = is_terminal
        self._status = b""
        self._partial_line = b""

    def show_status(self, text: str) -> None:
        if self.is_terminal:
            self._status = WRAP_OFF + text.encode() + WRAP_ON
        self._write(b"" if self.is_terminal else f"{text}\n".encode())

    def pass_output(self, data: bytes) -> None:
        lines, newline, self._partial_line = (self._partial_line + data).rpartition(b"\n")
        self._write(lines + newline)

    def close(self) -> None:
        erasure, self._status = ERASE_LINE if self._status else b"", b""
        self._write(erasure + self._partial_line)

    def _write(self, lines: bytes) -> None:
        data = ERASE_LINE + lines + self._status if self._status else lines
        # Ctrl-C also ends the tee that reads this.
        with suppress(OSError):
            while data:
                data = data[os.write(2, data) :]
