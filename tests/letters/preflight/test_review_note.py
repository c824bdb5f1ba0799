"""Review has one note for all mentions, and does not check a follow-up against the questionnaire."""

import pytest

from portal import db
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.readiness.checks import GENERAL_CHECKS
from portal.drafting.readiness.service import check_working_copy
from portal.drafting.working_copy import parse_working_copy
from portal.letters.preflight.service import check_draft
from portal.members.models import Member
from tests.support.disclosure import mention
from tests.support.rows import update_row

pytestmark = pytest.mark.variation


def list_notes(portal):
    scenario = portal.scenario
    findings = db.read(
        check_draft, scenario.staff, letter_id=scenario.letter_id, installation=portal.installation
    )
    assert not any(finding.blocking for finding in findings)
    return [finding.message.render("en") for finding in findings if finding.code == "mention"]


def test_one_note_lists_each_member_once_and_ignores_ordinary_words(portal):
    update_row(Member, portal.scenario.member_ids[2], names={"en": "Harbour Ltd"})
    mention(portal, "On the safe harbour, Company 0, Inc. (株式会社第0社), like Company 1, Inc.,")
    (note,) = list_notes(portal)
    assert note.startswith("The letter may mention “Company 0, Inc.”, “Company 1, Inc.”. ")
    assert "Not public" not in note


def test_member_that_agreed_to_be_named_is_not_listed(portal):
    mention(portal, "Company 0, Inc.")
    portal.open()
    portal.scenario.sign(0)
    assert list_notes(portal) == []


def test_follow_up_gets_only_the_general_checks(portal):
    staff, letter_id = portal.scenario.staff, portal.scenario.letter_id
    text = db.read(parse_working_copy, staff, letter_id=letter_id)
    follow_up = db.run(create_follow_up_letter, staff, letter_id=letter_id, text=text)
    first, second = (
        {result.code for result in db.read(check_working_copy, staff, letter_id=key)}
        for key in (letter_id, follow_up.id)
    )
    assert first > second == GENERAL_CHECKS


def test_note_quotes_the_words_that_shorten_a_name(portal):
    update_row(Member, portal.scenario.member_ids[2], names={"en": "Harbour Ltd"})
    mention(portal, "Like the Harbour Board,")
    assert "“Harbour Ltd” (“Harbour”)" in list_notes(portal)[0]
