"""At Strict, each company that is asked to comment gets one email with the draft and staff's message."""

import pytest

from portal import db
from portal.campaigns.participation import ensure_joined
from portal.core.permissions import Role
from portal.sending.service import circulate_letter
from portal.sending.signers import read_signer_table
from tests.support.arguments import circulation_arguments
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE, LINES

MESSAGE = "Please look at the fees."


def circulate(acme, lines=LINES, **arguments):
    """Circulate the draft at Strict, and return Jane's new emails."""
    count, signers = len(read_mail(JANE)), read_signer_table(lines).signers
    db.run(
        circulate_letter,
        acme.staff,
        letter_id=acme.office.letter.id,
        signers=signers,
        **circulation_arguments(strict=True, **arguments),
    )
    return read_mail(JANE)[count:]


def join(acme):
    db.run(ensure_joined, acme.staff, acme.office.letter.campaign_id, acme.id)


@pytest.fixture
def invited(acme):
    acme.invite(JANE, Role.manager).choose_password()
    assert len(circulate(acme)) == 1
    return acme


@pytest.mark.parametrize(("has_joined", "message"), [(False, ""), (True, MESSAGE)])
def test_company_is_sent_the_second_draft_once(invited, has_joined, message):
    if has_joined:
        join(invited)
    invited.office.edit("keep", "leave")
    (email,) = circulate(invited, note="A softer verb.", message=message)
    assert "A softer verb." in email
    assert (MESSAGE in email) == bool(message)


@pytest.mark.variation
def test_unchanged_draft_is_sent_again_only_with_a_new_message(invited):
    assert circulate(invited) == []
    (email,) = circulate(invited, message=MESSAGE)
    assert MESSAGE in email
    assert circulate(invited, message=MESSAGE) == []


def test_company_that_was_not_asked_gets_the_draft_without_the_message(invited):
    join(invited)
    invited.office.edit("keep", "leave")
    (email,) = circulate(invited, "Rival Films, Ann Lee, ann@rival.example", note="Softer.", message=MESSAGE)
    assert MESSAGE not in email
