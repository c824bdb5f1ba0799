"""Measure the memory that a call takes, including what C libraries allocate."""

import os
import re
from collections.abc import Callable
from pathlib import Path

import pytest

_PROCESS = Path("/proc/self")


def measure_peak(call: Callable[[], object]) -> int:
    """Return how many bytes *call* adds to the resident memory at its peak. Skips the test except on Linux."""
    if not os.access(_PROCESS / "clear_refs", os.W_OK):
        pytest.skip("Only Linux can reset the peak memory.")
    (_PROCESS / "clear_refs").write_text("5")
    before = _read_peak()
    call()
    return _read_peak() - before


def _read_peak() -> int:
    return 1024 * int(re.findall(r"VmHWM:\s+(\d+)", (_PROCESS / "status").read_text())[0])
