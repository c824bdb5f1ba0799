"""The message that accompanies a draft discloses nothing that a company has withheld."""

from functools import partial

import pytest

from portal import db
from portal.core.errors import ValidationError
from portal.sending.service import Signer, circulate_letter
from portal.signoffs.service import cancel_round
from tests.signoffs.scenario import BOTH_LEVELS, build_scenario
from tests.support.disclosure import HIDDEN


@BOTH_LEVELS
def test_message_names_an_unnamed_signer_only_to_that_company(database, assurance):
    scenario = build_scenario(assurance=assurance)
    scenario.submissions.clear()
    round_id = scenario.open().id
    scenario.sign(1, consents=HIDDEN)
    db.run(cancel_round, scenario.staff, round_id=round_id, reason="We will redraft it.")
    unnamed = Signer("Company 1, Inc.", "Kana Mori", "kana@company.example", scenario.member_ids[1])
    rival = Signer("Rival Films", "Ann Lee", "ann@rival.example")
    circulate = partial(
        db.run,
        circulate_letter,
        scenario.staff,
        letter_id=scenario.letter_id,
        message="Company 1, Inc. signed the last draft.",
    )
    for signers in ([rival], [unnamed, rival]):
        with pytest.raises(ValidationError) as caught:
            circulate(signers=signers)
        assert [problem.where for problem in caught.value.problems] == ["message"]
    circulate(signers=[unnamed])
