"""Refusals that the pages normally prevent, so that only a stale tab or a program meets them."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.ids import new_id
from portal.identity.models import Person
from portal.identity.people.service import edit_account
from portal.members.models import Member, Seat
from portal.signoffs.answers.service import withdraw_signoff
from portal.signoffs.countersigning.service import countersign_letter, return_letter_to_drafting
from portal.signoffs.models import Visibility
from portal.signoffs.offline import service as offline
from portal.signoffs.preconditions import get_current_digests
from portal.signoffs.rounds import closing, reminders
from portal.signoffs.rounds.extension import extend_round, restrict_visibility
from portal.signoffs.sign_on import supporters
from portal.signoffs.sign_on.names import propose_name
from tests.support.factories import configure
from tests.support.rows import update
from tests.support.scenario import STRICT, make_answer
from tests.support.scenarios import offline_answers
from tests.support.scenarios.corrections import add_comma, amend, submit_objection
from tests.support.signoffs.rounds import rename_signer

OUTDATED = "0" * 64


def test_withdrawal_and_objection_need_the_current_page_and_a_running_round(scenario):
    round_id = scenario.open().id
    scenario.sign(0)
    amend(scenario)
    signer = scenario.signatories[scenario.member_ids[0]]
    with pytest.raises(StaleDataError):
        db.run(withdraw_signoff, signer, round_id=round_id, key=new_id(), expected_digest="final")
    with pytest.raises(StaleDataError):
        submit_objection(scenario, 0, shown=OUTDATED)
    db.run(closing.cancel_round, scenario.staff, round_id=round_id, reason="A new fact.")
    with pytest.raises(Conflict, match="nothing to withdraw"):
        scenario.withdraw(0)
    with pytest.raises(Conflict, match="Signing has ended"):
        submit_objection(scenario, 0)


def test_staff_cannot_lapse_a_running_round_or_send_its_scheduled_reminders(scenario):
    round_id = scenario.open().id
    with pytest.raises(Conflict):
        db.run(closing.end_paused_round, scenario.staff, round_id=round_id)
    with pytest.raises(NotFound):
        db.run(reminders.send_scheduled_reminders, scenario.staff, round_id=round_id)


def test_names_cannot_be_shown_once_signing_has_opened_without_them(scenario):
    round_id = scenario.open(visibility=Visibility.counts).id
    with pytest.raises(Conflict):
        db.run(
            restrict_visibility,
            scenario.staff,
            round_id=round_id,
            visibility=Visibility.names,
        )


def test_officer_must_see_changes_and_cannot_send_back_a_countersigned_letter(scenario):
    scenario.open()
    view, officer = scenario.carry(0, 1), scenario.officers[0]
    shown = {"round_id": view.id, "revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    with pytest.raises(StaleDataError):
        db.run(countersign_letter, officer, **shown, changes_digest=OUTDATED)
    with pytest.raises(StaleDataError):
        db.run(countersign_letter, officer, **shown, include_lists=[new_id()])
    scenario.countersign()
    with pytest.raises(Conflict, match="Countersigning has ended"):
        db.run(return_letter_to_drafting, officer, round_id=view.id, reason="No.")


def test_superseded_letter_cannot_be_countersigned(scenario):
    scenario.open()
    scenario.carry(0, 1)
    scenario.publish(change=add_comma)
    with pytest.raises(Conflict, match="newer revision"):
        scenario.countersign()


@STRICT
def test_strict_round_takes_no_supporter_or_unverified_name_after_the_level_is_lowered(scenario):
    scenario.open()
    configure(assurance="standard")
    with pytest.raises(Conflict, match="sign-on link"):
        scenario.support("Atelier Roux")
    rename_signer(scenario, 0, "Samuel Reed")
    with pytest.raises(Forbidden, match="verify your new name"):
        scenario.sign(0)


@STRICT
def test_renamed_officer_cannot_countersign_a_strict_round_after_the_level_is_lowered(scenario):
    scenario.open()
    scenario.carry()
    configure(assurance="standard")
    db.run(edit_account, scenario.officers[0], name="Samuel Reed", language="en")
    with pytest.raises(Forbidden, match="verify your new name"):
        scenario.countersign(0)


def test_sign_on_answer_cannot_override_a_member_a_new_text_or_the_two_person_rule(scenario):
    view = scenario.open()
    current = get_current_digests(view, None)

    def accept(member, shown):
        target = {"round_id": view.id, "member_id": scenario.member_ids[member]}
        db.run(supporters.accept_as_member, scenario.staff, **target, answer=make_answer("Roux", shown))

    scenario.sign(0, "decline")
    with pytest.raises(Conflict, match="already answered"):
        accept(0, current)
    with pytest.raises(StaleDataError):
        accept(1, replace(current, revision=OUTDATED))
    configure(two_people=True)
    with pytest.raises(Conflict, match="two people"):
        accept(1, current)


def test_recorded_answer_is_confirmed_only_as_shown_and_by_a_colleague(scenario, monkeypatch):
    scenario.open()
    scenario.files, colleague = offline_answers.MemoryFileStore(), offline_answers.add_user("Second")
    entry = offline_answers.record_answer(scenario)
    with pytest.raises(Conflict, match="has changed"):
        db.run(offline.confirm_offline_answer, colleague, heard_id=entry.id, expected_digest=OUTDATED)
    monkeypatch.setattr(offline, "record_offline_answer", lambda *_arguments, **_answer: entry)
    with pytest.raises(Forbidden, match="Ask a colleague"):
        db.run(offline.record_confirmed_answer, colleague, entry, files=scenario.files)


def test_answer_is_not_recorded_for_a_company_that_cannot_be_notified(scenario):
    scenario.open(requests=False)
    scenario.files, colleague = offline_answers.MemoryFileStore(), offline_answers.add_user("Second")
    entry = offline_answers.record_answer(scenario)
    update(Seat, Seat.member_id == entry.member_id, ended_at=scenario.staff.at)
    update(Member, contact_email="")
    with pytest.raises(Conflict, match="cannot be notified"):
        offline_answers.confirm(scenario, entry, colleague)


def test_no_link_is_sent_to_a_former_member_or_a_disabled_account(scenario):
    scenario.open()
    former, disabled, _ = scenario.signatories.values()
    update(Member, Member.id == former.member_id, left_at=scenario.staff.at)
    update(Person, Person.id == disabled.person_id, disabled_at=scenario.staff.at)
    for signer, reason in ((former, "has left"), (disabled, "Nothing was sent.*disabled")):
        with pytest.raises(Conflict, match=reason):
            db.run(
                reminders.send_link, scenario.staff, letter_id=scenario.letter_id, member_id=signer.member_id
            )


def test_earlier_deadline_cannot_shorten_an_objection_period(scenario):
    view = scenario.open()
    scenario.sign(0)
    deadline = amend(scenario).object_until - timedelta(minutes=1)
    terms = {"deadline": deadline, "expected_deadline": view.deadline, "reason": "Urgent.", "flexible": True}
    with pytest.raises(ValidationError) as caught:
        db.run(extend_round, scenario.staff, round_id=view.id, **terms)
    assert "period for objecting" in caught.value.problems[0].message.render("en")


def test_member_cannot_propose_a_name_as_a_supporter_does(scenario):
    round_id, signer = scenario.open().id, scenario.signatories[scenario.member_ids[0]]
    with pytest.raises(NotFound):
        db.run(propose_name, signer, round_id=round_id, name="Another Company")


def test_supporters_entry_cannot_be_accepted_after_the_countersignature(scenario):
    round_id = scenario.open().id
    scenario.support("Ink Club")
    (supporter,) = db.read(supporters.list_supporters, scenario.staff, round_id=round_id)
    scenario.carry()
    scenario.countersign()
    with pytest.raises(Conflict):
        db.run(supporters.accept_entry, scenario.staff, round_id=round_id, signoff_id=supporter.signoff.id)
