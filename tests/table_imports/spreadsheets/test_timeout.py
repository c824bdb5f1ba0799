"""A workbook that a busy server cannot read in time is not blamed for it."""

import subprocess

import pytest

from portal.table_imports.spreadsheets import workbook_reader
from portal.table_imports.spreadsheets.table import ReadError


def test_workbook_timeout_says_to_try_again(monkeypatch):
    monkeypatch.setattr(workbook_reader, "subprocess", subprocess)  # Other tests read in this process.
    monkeypatch.setattr(workbook_reader, "SANDBOX_TIMEOUT", 0)
    with pytest.raises(ReadError, match=r"busy.*Try again"):
        workbook_reader.read_workbook(b"")
