"""Companies join an issued letter through Add signers and Countersign and add."""

import pytest

from portal import db
from portal.letters import supplements
from portal.signoffs import service as signoffs

pytestmark = pytest.mark.both_databases


def open_round(issued):
    return db.run(supplements.get_or_open_round, issued.scenario.staff, letter_id=issued.letter.letter_id)


def test_round_for_late_signatures_is_opened_once_with_an_empty_roll(app_and_letter):
    _app, issued = app_and_letter
    round_id = open_round(issued)
    assert open_round(issued) == round_id
    assert db.read(lambda session, _act: signoffs.get_roll(session, round_id), issued.scenario.staff) == ()
