"""The message that accompanies a draft discloses nothing that a company has withheld."""

from functools import partial

import pytest

from portal import db
from portal.core.errors import ValidationError
from portal.sending.service import circulate_letter
from portal.sending.signers import Signer
from portal.signoffs.rounds.closing import cancel_round
from tests.support.app import client_of
from tests.support.arguments import circulation_arguments
from tests.support.disclosure import HIDDEN
from tests.support.queued_mail import list_mail
from tests.support.scenario import BOTH_LEVELS, build_scenario
from tests.support.sending.staff_pages import enter_signers
from tests.support.sessions import bypass_step_up
from tests.support.signing import click

MESSAGE = "Company 1, Inc. signed the last draft."


def cancel_after_unnamed_signature(assurance):
    scenario = build_scenario(assurance=assurance)
    scenario.submissions.clear()
    round_id = scenario.open().id
    scenario.sign(1, consents=HIDDEN)
    db.run(cancel_round, scenario.staff, round_id=round_id, reason="We will redraft it.")
    return scenario


@BOTH_LEVELS
def test_message_names_an_unnamed_signer_only_to_that_company(database, assurance):
    scenario = cancel_after_unnamed_signature(assurance)
    unnamed = Signer("Company 1, Inc.", "Kana Mori", "kana@company.example", member_id=scenario.member_ids[1])
    rival = Signer("Rival Films", "Ann Lee", "ann@rival.example")
    circulate = partial(
        db.run,
        circulate_letter,
        scenario.staff,
        letter_id=scenario.letter_id,
        **circulation_arguments(message=MESSAGE),
    )
    for signers in ([rival], [unnamed, rival]):
        with pytest.raises(ValidationError) as caught:
            circulate(signers=signers)
        assert [problem.where for problem in caught.value.problems] == ["message"]
    circulate(signers=[unnamed])


@pytest.mark.variation
def test_staff_keep_the_message_at_strict_and_are_told_that_it_was_sent(app):
    scenario = cancel_after_unnamed_signature("strict")
    bypass_step_up(app)
    staff, draft = client_of(app, scenario.staff), f"/drafts/{scenario.letter_id}"
    enter_signers(staff, scenario.letter_id, lines="Rival Films, Ann Lee, ann@rival.example")
    question = click(staff, staff.get(f"{draft}/review"), "Circulate for comments", message=MESSAGE)
    assert MESSAGE not in str(list_mail("invitation"))
    status = click(staff, question, "Keep and continue")
    assert MESSAGE in str(list_mail("invitation"))
    assert "Draft circulated" in status.text
