"""Run a portal whose clock a test can move forward. Its processes share the offset through a mapped file."""

import mmap
import runpy
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path

import time_machine


@contextmanager
def shared_clock(file: Path) -> Iterator[Callable[[timedelta], None]]:
    """Make this process and its forks follow the clock in *file*. Yield a function that advances it."""
    if not file.exists():
        file.write_bytes(bytes(8))
    with file.open("r+b") as stream:
        offset = memoryview(mmap.mmap(stream.fileno(), 0)).cast("q")

    def advance(period: timedelta) -> None:
        offset[0] += int(period.total_seconds()) * 10**9

    with time_machine.travel(0) as traveller:
        traveller.time_ns = lambda: time_machine.escape_hatch.time.time_ns() + offset[0]
        yield advance


if __name__ == "__main__":  # python -m tests.support.server_clock FILE MODULE ARGUMENT...
    with shared_clock(Path(sys.argv.pop(1))):
        runpy.run_module(sys.argv.pop(1), run_name="__main__")
