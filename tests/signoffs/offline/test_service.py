"""Offline answers: one staff user records a company's answer, and it counts once another confirms it."""

from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions
from portal.core.actor import StepUpProof, system_actor
from portal.core.digest import digest_bytes
from portal.core.errors import (
    Conflict,
    Forbidden,
    NotFound,
    StaleDataError,
    StepUpRequiredError,
    ValidationError,
)
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.members.seats.service import end_seat, list_active_seats
from portal.signoffs.answers.entry import describe_signer
from portal.signoffs.models import Signoff
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.models import OfflineAnswer
from portal.signoffs.offline.queries import (
    get_offline_answer,
    get_offline_evidence_file,
    list_offline_answers,
)
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.receipts.labels import describe_receipt_answer, summarize_receipt
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.signed_works.earlier_lists import provide_list
from portal.signoffs.signed_works.entries import list_entries
from portal.signoffs.tally import list_signoff_history
from portal.works.fields.work import WorkRow
from tests.support.installations import MemoryFileStore
from tests.support.members.authority import PDF
from tests.support.queued_mail import read_emails
from tests.support.races import run_concurrently
from tests.support.scenario import AT, CONSENTS, STRICT, make_submission
from tests.support.scenarios.offline_answers import (
    LATER,
    add_user,
    confirm,
    get_current_signoffs,
    record_answer,
)


def list_emails(template):
    with db.get_database().readers() as session:
        query = sa.text("SELECT recipient, context FROM message WHERE template = :template")
        return session.execute(query, {"template": template}).all()


def count_rows(model):
    with db.get_database().readers() as session:
        return session.scalar(sa.select(sa.func.count()).select_from(model))


def test_offline_answer_counts_only_after_second_person_confirms(voting):
    entry = record_answer(voting)
    assert (entry.state, get_current_signoffs(voting)) == ("waiting", {})
    assert len(list_emails("signoffs/heard")) == 1  # Only the colleague is emailed.
    receipt = confirm(voting, entry)
    signoff = get_current_signoffs(voting)[voting.member_ids[0]]
    assert signoff.approves
    assert receipt.signoff.id == signoff.id
    assert verify_receipt(receipt.document)
    recorded = receipt.document["act"]["recorded"]
    assert recorded["channel"] == "telephone"
    assert recorded["said_by"] == {"name": "Hanako Yamada", "office": "Head of Legal"}
    assert recorded["entered"]["person"] == {"id": voting.staff.person_id, "name": "First"}
    assert recorded["confirmed"]["person"] == {"id": voting.second.person_id, "name": "Second"}
    assert recorded["files"] == [digest_bytes(PDF)]
    summary = {str(label): text for label, text in summarize_receipt(receipt.document, "en")}
    assert summary["Answered by"] == "Hanako Yamada"
    assert summary["Recorded by staff"].startswith("First, Second ")
    earlier = {**recorded, "said_at": "2020-01-04T01:00:00+00:00", "confirmed": recorded["entered"]}
    rows = describe_receipt_answer({**receipt.document["act"], "recorded": earlier}, "en")
    summary = {str(label): text for label, text in rows}
    assert ("2020" in summary["Answered at"], summary["Recorded by staff"].count("First")) == (True, 1)
    # Consents that were not given default to the narrowest choice.
    consents = signoff.consents
    assert (consents.naming, consents.listing, consents.corrections) == ("unnamed", "withheld", False)
    emails = list_emails("signoffs/recorded")
    assert len(emails) == 1


@pytest.mark.variation
def test_direct_signoff_is_not_marked_as_recorded_by_staff(voting):
    receipt = voting.sign(1)
    assert "recorded" not in receipt.document["act"]
    assert receipt.signoff.recorded is None


@pytest.mark.variation
def test_recording_and_confirming_offline_answer_are_idempotent(voting):
    key = new_id()
    entry = record_answer(voting, key=key)
    assert record_answer(voting, key=key).id == entry.id
    first, again = confirm(voting, entry), confirm(voting, entry, add_user("Third"))
    assert first.document == again.document
    assert count_rows(Signoff) == 1


@pytest.mark.variation
def test_concurrent_recording_and_confirming_create_one_signoff(voting):
    """Without the lock on the round, each confirmation would find the answer still pending."""
    key = new_id()
    entries = run_concurrently(*[lambda: record_answer(voting, key=key)] * 6)
    assert len({result.id for result in entries}) == 1
    others = [add_user(f"Other {n}") for n in range(6)]
    results = run_concurrently(*(lambda actor=actor: confirm(voting, entries[0], actor) for actor in others))
    assert len({result.digest for result in results}) == 1
    assert (count_rows(Signoff), count_rows(OfflineAnswer)) == (1, 1)
    assert len(list_emails("signoffs/recorded")) == 1


@pytest.mark.variation
def test_direct_answer_wins_over_concurrent_offline_confirmation(voting):
    entry = record_answer(voting)
    run_concurrently(
        lambda: confirm(voting, entry), lambda: voting.sign(0, "decline", reason="No.", at=LATER)
    )
    signoff = get_current_signoffs(voting)[voting.member_ids[0]]
    assert (signoff.decision, signoff.recorded) == ("decline", None)


def test_recorder_cannot_confirm_own_offline_entry(voting):
    entry = record_answer(voting)
    recorder = replace(voting.at(voting.staff, LATER), person_name="First")
    with pytest.raises(Forbidden, match="cannot confirm an answer that you recorded"):
        confirm(voting, entry, recorder)
    with pytest.raises(
        Forbidden, match="cannot confirm an answer that you recorded"
    ):  # a second account of the same name
        confirm(voting, entry, add_user("first"))
    assert get_current_signoffs(voting) == {}


def test_staff_cannot_handle_offline_answer_of_own_company_or_given_by_themselves(voting):
    entry = record_answer(voting)
    dual_user = add_user("Both")
    add_user("Both", voting.member_ids[0], (Role.viewer,), dual_user.person_id)
    with pytest.raises(Forbidden, match="because you are one of its users"):
        confirm(voting, entry, dual_user)
    with pytest.raises(Forbidden, match="because you are one of its users"):
        record_answer(voting, actor=dual_user)
    with pytest.raises(Forbidden, match="your own answer"):
        confirm(voting, entry, add_user("hanako yamada"))


@pytest.mark.variation
def test_offline_answer_needs_staff_role_to_record_and_step_up_to_confirm(voting):
    entry = record_answer(voting)
    with pytest.raises(StepUpRequiredError):
        confirm(voting, entry, replace(voting.second, proof=None))
    with pytest.raises(StepUpRequiredError):
        confirm(
            voting, entry, replace(voting.second, proof=StepUpProof(None, "", LATER - timedelta(minutes=6)))
        )
    with pytest.raises(Forbidden):
        record_answer(voting, actor=voting.officers[0])
    with pytest.raises(Forbidden):
        record_answer(voting, actor=voting.signatories[voting.member_ids[0]])


@pytest.mark.parametrize(
    "field",
    [
        "revision",
        pytest.param("submission", marks=pytest.mark.variation),
        pytest.param("consents", marks=pytest.mark.variation),
        pytest.param("frame", marks=pytest.mark.variation),
    ],
)
def test_recording_offline_answer_with_stale_digest_is_rejected(voting, field):
    wrong = replace(voting.shown(voting.member_ids[0]), **{field: "sha256:" + "0" * 64})
    with pytest.raises(StaleDataError):
        record_answer(voting, displayed_digests=wrong)


def test_confirming_offline_answer_after_works_list_changed_is_rejected(voting):
    entry = record_answer(voting)
    voting.submissions[voting.member_ids[0]] = make_submission(7)
    with pytest.raises(StaleDataError, match="works list"):
        confirm(voting, entry)
    assert get_current_signoffs(voting) == {}


def test_offline_answer_cannot_replace_direct_answer(voting):
    entry = record_answer(voting)
    voting.sign(0, "decline", reason="No.", at=AT)  # Before the call, so that only its origin protects it.
    with pytest.raises(Conflict, match="signer has answered in the portal"):
        confirm(voting, entry)
    with pytest.raises(Conflict, match="signer has answered in the portal"):
        record_answer(voting)


def test_offline_answer_older_than_latest_answer_is_rejected(voting):
    """A call made before the withdrawal does not undo it. A later one is a new answer."""
    voting.sign(0)
    voting.withdraw(0, at=AT + timedelta(minutes=90))
    with pytest.raises(Conflict, match="since given another answer"):
        record_answer(voting)
    source = OfflineAnswerSource("Hanako Yamada", "Head of Legal", Channel.mail, AT + timedelta(minutes=100))
    assert confirm(voting, record_answer(voting, source=source))
    with pytest.raises(Conflict, match="since given another answer"):
        record_answer(voting, decision="decline", reason="No.")


@pytest.mark.variation
def test_company_overrides_offline_answer_by_answering_or_withdrawing(voting):
    confirm(voting, record_answer(voting))
    direct = voting.sign(0, "decline", reason="We never said so.", at=LATER)
    assert get_current_signoffs(voting)[voting.member_ids[0]].id == direct.signoff.id
    confirm(voting, record_answer(voting, 1))
    voting.withdraw(1, at=LATER)
    assert voting.member_ids[1] not in get_current_signoffs(voting)
    history = db.read(
        lambda s, _a: list_signoff_history(s, voting.round.id, voting.member_ids[0]), voting.staff
    )
    assert [(signoff.sequence, signoff.recorded is None) for signoff in history] == [(1, False), (2, True)]


def test_returned_offline_answer_cannot_be_confirmed_and_does_not_count(voting):
    entry = record_answer(voting)
    with pytest.raises(ValidationError):
        send_back(voting, entry, reason=" ")
    returned = send_back(voting, entry)
    assert (returned.state, returned.reason, returned.decided_by) == (
        "returned",
        "It is another company.",
        "Second",
    )
    assert len(list_emails("signoffs/heard_returned")) == 1
    with pytest.raises(Conflict, match="sent back"):
        confirm(voting, entry)
    with pytest.raises(Conflict, match="already been processed"):
        send_back(voting, entry)
    assert get_current_signoffs(voting) == {}
    assert confirm(voting, record_answer(voting))


def send_back(scenario, entry, reason="It is another company."):
    return db.run(
        offline.reject_offline_answer,
        scenario.second,
        heard_id=entry.id,
        expected_digest=entry.digest,
        reason=reason,
    )


def test_incomplete_invalid_or_duplicate_offline_answer_is_rejected(voting):
    with pytest.raises(ValidationError) as caught:
        record_answer(voting, uploads=[], consents={"text": True}, source=OfflineAnswerSource("", "", "", AT))
    assert {problem.where for problem in caught.value.problems} == {
        "mandate",
        "name",
        "channel",
        "files",
    }
    with pytest.raises(ValidationError):
        record_answer(voting, decision="maybe")
    record_answer(voting)
    with pytest.raises(Conflict, match="already has a pending answer"):
        record_answer(voting)


def test_offline_answer_for_member_not_on_roll_is_rejected(voting):
    voting.member_ids.append(new_id())
    with pytest.raises(NotFound, match="not asked to sign this letter"):
        record_answer(voting, 3)


def test_offline_answer_cannot_be_confirmed_after_vote_is_cancelled(voting):
    entry = record_answer(voting)
    db.run(cancel_round, voting.staff, round_id=voting.round.id, reason="x")
    with pytest.raises(Conflict, match="answers are no longer accepted"):
        confirm(voting, entry)


def test_offline_evidence_is_readable_only_by_own_company_after_confirmation(voting):
    entry = record_answer(voting)
    signatory, other = (
        replace(voting.signatories[member_id], at=LATER) for member_id in voting.member_ids[:2]
    )
    with pytest.raises(NotFound):
        db.read(get_offline_answer, signatory, heard_id=entry.id)  # Not confirmed yet.
    confirm(voting, entry)
    file, data = db.read(
        get_offline_evidence_file, signatory, heard_id=entry.id, number=1, files=voting.files
    )
    assert (file["name"], data) == ("note.pdf", PDF)
    for actor, number in ((other, 1), (signatory, 2), (signatory, 0)):
        with pytest.raises(NotFound):
            db.read(get_offline_evidence_file, actor, heard_id=entry.id, number=number, files=voting.files)
    with pytest.raises(Forbidden):
        db.read(get_offline_answer, voting.officers[0], heard_id=entry.id)
    assert db.read(list_offline_answers, voting.officers[0], round_id=voting.round.id) == ()


@pytest.mark.variation
def test_offline_answer_is_emailed_to_contact_address_if_company_has_no_users(voting):
    entry = record_answer(voting)
    seat = db.read(lambda s, _a: list_active_seats(s, voting.member_ids[0]), voting.staff)[0]
    db.run(end_seat, system_actor(LATER), seat_id=seat.id)
    confirm(voting, entry)
    assert [email.recipient for email in list_emails("signoffs/recorded")] == ["legal0@example.example"]


def test_offline_answer_stores_given_consents(voting):
    signoff = confirm(voting, record_answer(voting, consents=CONSENTS)).signoff
    assert signoff.consents.as_json() == CONSENTS


def test_offline_approval_of_joint_issuer_needs_public_name_and_prints_its_signer(scenario):
    options = {"options": LetterOptions(), "issuers": scenario.member_ids[:1]}
    db.run(campaigns.set_letter_options, scenario.staff, campaign_id=scenario.campaign_id, **options)
    scenario.open()
    scenario.files, scenario.second = MemoryFileStore(), add_user("Second")
    with pytest.raises(ValidationError) as caught:
        record_answer(scenario)
    assert [problem.where for problem in caught.value.problems] == ["naming"]
    signoff = confirm(scenario, record_answer(scenario, consents=CONSENTS)).signoff
    assert describe_signer(signoff, scenario.round.frame, "UTC")["name"] == "Hanako Yamada"
    assert db.fetch(list_entries, scenario.round, signoff.at)[0].signer["name"] == "Hanako Yamada"


@pytest.mark.variation
@pytest.mark.parametrize("decision", ["approve", "abstain"])
def test_notice_names_the_added_list_that_went_with_a_signature(voting, decision):
    scope = {"campaign_id": voting.campaign_id, "member_id": voting.member_ids[0]}
    added = db.run(provide_list, voting.staff, **scope, rows=[WorkRow("Sun"), WorkRow("Moon")])
    voting.submissions = {added.member_id: added}
    confirm(voting, record_answer(voting, decision=decision, with_list=True))
    assert ("(2 works)" in " ".join(read_emails("signoffs/recorded")[0].split())) == (decision == "approve")


@pytest.mark.parametrize(
    ("title", "with_list", "count"),
    [
        pytest.param("Sun", False, 1, marks=pytest.mark.variation),
        ("Moon", False, 0),
        pytest.param("Moon", True, 1, marks=pytest.mark.variation),
    ],
)
def test_later_list_from_staff_is_covered_if_unchanged_or_sent_with_the_answer(
    voting, title, with_list, count
):
    scope = {"campaign_id": voting.campaign_id, "member_id": voting.member_ids[0]}
    db.run(provide_list, voting.staff, **scope, rows=[WorkRow("Sun")])
    added = db.run(provide_list, voting.second, **scope, rows=[WorkRow(title)])
    voting.submissions = {added.member_id: added}
    assert confirm(voting, record_answer(voting, with_list=with_list)).signoff.works == count


@STRICT
def test_omitted_listing_means_withheld_at_strict_only_without_a_list(voting):
    consents = {"text": True, "mandate": True, "naming": "public"}
    scope = {"campaign_id": voting.campaign_id, "member_id": voting.member_ids[0]}
    added = db.run(provide_list, voting.staff, **scope, rows=[WorkRow("Sun")])
    voting.submissions = {added.member_id: added}
    with pytest.raises(ValidationError) as raised:
        record_answer(voting, consents=consents)
    assert [error.where for error in raised.value.problems] == ["listing"]
    assert record_answer(voting, 1, consents=consents).content["consents"]["listing"] == "withheld"
