"""A rehearsal does not repeat work such as parsing."""

import pytest

from portal.core.errors import Conflict
from portal.rehearsal import schema
from portal.works.formats import spreadsheet
from tests.rehearsal.files import WORKS, rehearse, write_inputs
from tests.support.stubs import replace_function

pytestmark = pytest.mark.integration


def test_each_works_list_is_parsed_once(tmp_path, monkeypatch):
    parsed, read = [], spreadsheet.read_works_file
    replace_function(monkeypatch, read, lambda data, **options: parsed.append(data) or read(data, **options))
    monkeypatch.setattr(schema, "has_spare_core", lambda: False)
    with pytest.raises(Conflict, match="Quorum not met"):  # This skips the slow steps.
        rehearse(write_inputs(tmp_path), approve=0)
    assert sorted(parsed) == sorted(text.encode() for text in WORKS.values())
