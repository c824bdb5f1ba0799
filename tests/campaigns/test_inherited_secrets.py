"""A copied letter asks about its source's secrets. Company 1 signed the original unnamed, with one work."""

import pytest

from portal import db
from portal.campaigns.participation import answer_invitation, invite_members
from portal.campaigns.secrets import MEMBERS, PUBLIC, PUBLIC_PAGES, RECIPIENT, Reader
from portal.campaigns.sharing import is_publishable, require_shareable
from portal.core.actor import system_actor
from portal.core.errors import Conflict, ValidationError
from portal.drafting.imports.service import copy_letter
from portal.sending.copies import copy_with_settings
from tests.support.disclosure import HIDDEN, Campaign

NAME, TITLE = "Company 1, Inc.", "Harbour Lights"
TEXT = f"{NAME} made “{TITLE}”."


@pytest.fixture
def case(app):
    case = Campaign(app)
    case.list_works(1, TITLE)
    case.vote()
    return case


def move_to_copy(case):
    """Copy the scenario's letter to a new case with the same companies, and continue the scenario there."""
    scenario = case.scenario
    letter = db.run(
        copy_with_settings,
        case.staff,
        addressee={"names": {}},
        collects_works=True,
        letter_id=scenario.letter_id,
    )
    scenario.campaign_id, scenario.letter_id = letter.campaign_id, letter.id
    scenario.submissions.clear()
    db.run(invite_members, case.staff, campaign_id=letter.campaign_id, member_ids=scenario.member_ids)
    for member_id in scenario.member_ids:
        answer = {"campaign_id": letter.campaign_id, "member_id": member_id, "join": True}
        db.run(answer_invitation, system_actor(case.staff.at), **answer)
    scenario.publish()


def list_refused(case, reader=MEMBERS):
    try:
        db.run(require_shareable, case.staff, case.scenario.campaign_id, reader, {"text": TEXT})
    except ValidationError as error:
        return [problem.term.removesuffix(", Inc") for problem in error.problems]
    return []


@pytest.mark.both_databases
def test_copy_of_a_copy_asks_until_it_shows_the_secret(case):
    move_to_copy(case)
    move_to_copy(case)
    for reader in (MEMBERS, RECIPIENT, PUBLIC, PUBLIC_PAGES):
        assert list_refused(case, reader) == ["Company 1", TITLE]
    assert list_refused(case, Reader.member(case.scenario.member_ids[1])) == []
    assert db.fetch(is_publishable, case.scenario.campaign_id, TEXT)
    case.open()
    case.scenario.sign(1)
    assert list_refused(case) == [TITLE]


def test_officer_is_asked_about_the_text_but_nothing_is_omitted(case):
    move_to_copy(case)
    case.add_sentence(f"They copied “{TITLE}”.")
    case.open("1")
    case.scenario.sign(0)
    question, _in_japanese = case.list_questions()
    assert f"(owner: {NAME})" in question.message.render("en")
    assert TITLE in case.project()
    with pytest.raises(Conflict, match=TITLE):
        case.reserve()


@pytest.mark.variation
def test_letter_copied_into_an_existing_case_brings_its_secrets(case):
    first = case.scenario.campaign_id
    move_to_copy(case)
    case.list_works(2, "Salt Road")
    case.open()
    case.scenario.sign(2, consents=HIDDEN)
    db.run(copy_letter, case.staff, campaign_id=first, letter_id=case.scenario.letter_id)
    with pytest.raises(ValidationError):
        db.run(require_shareable, case.staff, first, MEMBERS, {"text": "We cite “Salt Road”."})
