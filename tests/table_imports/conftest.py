"""Fixtures for the spreadsheet and table readers."""

import io
import subprocess
from types import SimpleNamespace

import pytest

from portal.table_imports.spreadsheets import workbook_reader
from portal.table_imports.spreadsheets.sandbox import main, protocol


@pytest.fixture(scope="module")
def read_workbooks_in_process():
    """Run the sandbox's program without a subprocess or its limits, so that a failure has a traceback.

    Coverage is measured too, which the sandbox prevents. tests/works/formats uses the real subprocess.
    """
    streams = SimpleNamespace()

    def run(command, *, input, **_options):  # noqa: A002 - the parameter of subprocess.run
        streams.stdin = SimpleNamespace(buffer=io.BytesIO(input))
        streams.stdout = SimpleNamespace(buffer=io.BytesIO())
        status = main.main(command[-1])
        return subprocess.CompletedProcess(command, status, streams.stdout.buffer.getvalue())

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(main, "sys", streams)
        patch.setattr(protocol, "sys", streams)
        patch.setattr(main, "gc", SimpleNamespace(disable=lambda: None))
        patch.setattr(main, "_set_resource_limits", lambda: None)
        runner = SimpleNamespace(run=run, TimeoutExpired=subprocess.TimeoutExpired)
        patch.setattr(workbook_reader, "subprocess", runner)
        yield
