"""Reading the type of a work."""

import pytest

from portal.works.fields.cell_parsers import parse_work_kind
from portal.works.fields.work import WorkKind


@pytest.mark.parametrize("text", ["anime", "Animation", "アニメ"])
def test_anime_is_accepted_without_guessing_between_film_and_tv(text):
    assert parse_work_kind(text) is WorkKind.other
