"""Each test sets up the state that one guard refuses, and tries the use cases that must call that guard."""

from dataclasses import replace
from datetime import timedelta
from functools import partial
from types import SimpleNamespace

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import hold
from portal.campaigns import service as campaigns
from portal.core.actor import RequestGrant, StepUpProof, system_actor
from portal.core.errors import (
    Conflict,
    Forbidden,
    NotFound,
    StaleDataError,
    StepUpRequiredError,
    ValidationError,
)
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.document.edits import make_rewording
from portal.document.plain_text import parse_document
from portal.drafting import service as drafting
from portal.drafting.antitrust import holds
from portal.drafting.corrections import publish_editorial_revision
from portal.drafting.discussion import decisions, proposals
from portal.drafting.discussion.comments import moderate_comment
from portal.drafting.docx.importer import import_word_edits
from portal.drafting.visibility import Audience, SharingMode
from portal.members.models import Member
from portal.members.seats import service as seats
from portal.members.seats.service import list_active_seats
from portal.sending.service import circulate_letter
from portal.signoffs.answers import company_names, later_naming, participation, preparation, reservations
from portal.signoffs.answers.answer import Answer
from portal.signoffs.answers.confirmation import check_link_answer
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.corrections import objections
from portal.signoffs.countersigning import signatures
from portal.signoffs.countersigning.service import return_letter_to_drafting
from portal.signoffs.offline import service as offline
from portal.signoffs.offline import typed_works
from portal.signoffs.offline.late_timing import require_latest_in_case
from portal.signoffs.preconditions import CLOSED_MESSAGE, STALE_CONTENT_MESSAGES, get_current_digests
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.grants import declare_for_action
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds import closing
from portal.signoffs.sign_on import supporters
from portal.signoffs.sign_on.names import propose_name
from portal.signoffs.signed_works.typed_questions import TypedWorks
from portal.signoffs.voiding import service as voiding
from portal.works.fields.work import WorkRow
from portal.works.submissions.review import return_submission
from portal.works.submissions.service import get_submission_scope
from tests.support.app import client_of
from tests.support.arguments import circulation_arguments, make_offline_entry, make_submitted
from tests.support.drafting.discussion import get_passage, post_comment, set_sharing
from tests.support.installations import MemoryFileStore
from tests.support.refusals import find_unrefused
from tests.support.scenario import (
    AT,
    CONSENTS,
    DEADLINE,
    STRICT,
    make_answer,
    make_submission,
)
from tests.support.scenarios import corrections, offline_answers
from tests.support.scenarios.offline_answers import add_user, record_answer
from tests.support.signoffs.rounds import rename_company
from tests.support.works.sample_lists import WorksScenario

OTHER_DIGEST = "sha256:" + "0" * 64
RESERVATION = {"section_id": "law", "text": "We doubt this."}


def in_round(scenario, use_case, actor, **arguments):
    return partial(db.run, use_case, actor, round_id=scenario.round.id, **arguments)


def get_signer(scenario, index):
    return scenario.signatories[scenario.member_ids[index]]


def end_seat(actor):
    (seat,) = (
        seat
        for seat in db.fetch(list_active_seats, actor.member_id, *actor.roles)
        if seat.person_id == actor.person_id
    )
    db.run(seats.end_seat, system_actor(AT), seat_id=seat.id)


def record_typed_works(scenario, shown):
    """Add a work to the first company's list, with a recorder that has no checks of its own."""

    def record(session, actor):
        entry = make_offline_entry(
            decision="approve",
            source=None,
            uploads=[],
            round_id=scenario.round.id,
            member_id=scenario.member_ids[0],
            key=new_id(),
            displayed_digests=shown,
        )
        typed_works.record_with_works(
            session, actor, lambda *_: None, TypedWorks(["Sun"], [WorkRow("Sun")]), entry
        )

    db.run(record, scenario.staff)


def test_signer_whose_seat_ended_cannot_act_for_the_company(scenario):
    scenario.open()
    reservation = scenario.sign(0, "approve_with_reservation", reservation=RESERVATION).signoff.reservation
    rename_company(scenario, 0, "Renamed Pictures")
    line = db.fetch(company_names.find_name_to_confirm, scenario.now(), scenario.member_ids[0])
    signer = get_signer(scenario, 0)
    end_seat(signer)
    calls = {
        "lift a reservation": in_round(
            scenario,
            reservations.lift_reservation,
            signer,
            reservation_id=reservation.id,
            expected_digest=reservation.digest,
        ),
        "confirm a name": in_round(
            scenario,
            company_names.confirm_name,
            signer,
            expected_digest=company_names.digest_name(scenario.round, line),
        ),
        "limit naming": in_round(scenario, later_naming.limit_naming, signer, naming="unnamed"),
        "object": partial(corrections.submit_objection, scenario, 0),
    }
    assert find_unrefused(calls, Forbidden, "no longer have permission") == {}


@STRICT
def test_staff_whose_seat_ended_cannot_confirm_void_or_act_as_officer(scenario):
    scenario.open()
    scenario.files = MemoryFileStore()
    second, officer = add_user("Second", roles=(Role.case_manager, Role.counsel)), scenario.officers[0]
    approval = scenario.sign(1).signoff
    answer, correction = record_answer(scenario), corrections.propose(scenario)
    end_seat(second)
    end_seat(officer)
    calls = {
        "confirm an answer": partial(offline_answers.confirm, scenario, answer, second),
        "confirm a correction": partial(corrections.confirm, scenario, correction, second),
        "void": in_round(
            scenario, voiding.void_approval, second, signoff_id=approval.id, reason="A mistake."
        ),
        "return": in_round(scenario, return_letter_to_drafting, officer, reason="Too harsh."),
        "set a signature": partial(db.run, signatures.set_typed_signature, officer, name="Officer"),
    }
    assert find_unrefused(calls, Forbidden, "no longer have permission") == {}


def test_paused_round_cannot_be_ended_during_a_hold(scenario):
    scenario.open(pause_at_deadline=True)
    staff = scenario.at(scenario.staff, DEADLINE + timedelta(days=1))
    db.run(lambda session, _actor: hold.store_hold(session, hold.Hold(1, AT)), staff)
    with pytest.raises(Conflict, match="restored to an earlier time"):
        db.run(closing.end_paused_round, staff, round_id=scenario.round.id)


@STRICT
def test_cancelled_round_takes_no_kind_of_answer(scenario):
    scenario.open()
    scenario.files = MemoryFileStore()
    member_id, staff = scenario.member_ids[0], scenario.staff
    second, colleague = add_user("Second"), add_user("Colleague", member_id, (Role.contributor,))
    answer, shown = record_answer(scenario, 1), scenario.shown(member_id)
    db.run(closing.cancel_round, staff, round_id=scenario.round.id, reason="Settled.")
    calls = {
        "sign": partial(scenario.sign, 0),
        "take part": in_round(scenario, participation.take_part, colleague),
        "prepare": in_round(
            scenario,
            preparation.prepare_answer,
            colleague,
            displayed_digests=shown,
            answer=Answer(decision="abstain"),
        ),
        "record": partial(record_answer, scenario),
        "record with works": partial(record_typed_works, scenario, shown),
        "confirm": partial(offline_answers.confirm, scenario, answer, second),
    }
    assert find_unrefused(calls, Conflict, str(CLOSED_MESSAGE)) == {}


def test_cancelled_round_takes_no_members_answer_from_the_sign_on_link(scenario):
    scenario.open()
    answer = make_answer("Company 0, Inc.", get_current_digests(scenario.round, None))
    db.run(closing.cancel_round, scenario.staff, round_id=scenario.round.id, reason="Settled.")
    accept = in_round(scenario, supporters.accept_as_member, scenario.staff, member_id=scenario.member_ids[0])
    with pytest.raises(Conflict, match=str(CLOSED_MESSAGE)):
        accept(answer=answer)


@STRICT
def test_no_kind_of_answer_covers_a_works_list_that_changed_since_it_was_shown(scenario):
    scenario.open()
    scenario.files = MemoryFileStore()
    member_id = scenario.member_ids[0]
    second, colleague = add_user("Second"), add_user("Colleague", member_id, (Role.contributor,))
    answer, shown = record_answer(scenario), scenario.shown(member_id)
    scenario.submissions[member_id] = make_submission(number=2)
    calls = {
        "sign": partial(scenario.sign, 0, shown=shown),
        "prepare": in_round(
            scenario,
            preparation.prepare_answer,
            colleague,
            displayed_digests=shown,
            answer=Answer(decision="approve", consents=CONSENTS),
        ),
        "record": partial(record_answer, scenario, displayed_digests=shown),
        "record with works": partial(record_typed_works, scenario, shown),
        "confirm": partial(offline_answers.confirm, scenario, answer, second),
    }
    assert find_unrefused(calls, StaleDataError, str(STALE_CONTENT_MESSAGES["submission"])) == {}


def test_staff_cannot_name_an_unnamed_signer_in_a_text_that_other_companies_read(scenario):
    scenario.open()
    approval = scenario.sign(0, "approve_with_reservation", reservation=RESERVATION).signoff
    scenario.sign(1, consents={**CONSENTS, "naming": "unnamed", "listing": "withheld"})
    staff, text = scenario.staff, "Company 1, Inc. asked for this."
    campaign = db.read(campaigns.get_campaign, staff, scenario.campaign_id)
    signer, (place, passage) = get_signer(scenario, 0), get_passage(scenario)
    set_sharing(scenario, SharingMode.moderated)
    comment = post_comment(scenario, signer, audience=Audience.participants)
    (proposal,) = db.run(
        proposals.create_proposals,
        signer,
        revision_id=scenario.round.revision_id,
        language="en",
        changes=[make_rewording(place, passage, "We ask for an answer.")],
        reason="Clearer.",
        audience=Audience.staff,
    )
    scope = {"campaign_id": campaign.id, "member_id": signer.member_id}
    submission = WorksScenario(campaign.id, *[signer] * 4, staff).submit_works(
        signer, WorkRow("Paper Harbour")
    )
    calls = {
        "withhold a comment": partial(
            db.run, moderate_comment, staff, comment_id=comment.id, let=False, reason=text
        ),
        "decline a proposal": partial(
            db.run, decisions.decline_proposal, staff, proposal_id=proposal.id, reason=text
        ),
        "return a works list": partial(
            db.run, return_submission, staff, submission_id=submission.id, reason=text, **scope
        ),
        "answer a reservation": in_round(
            scenario,
            reservations.answer_reservation,
            staff,
            reservation_id=approval.reservation.id,
            answer=text,
        ),
        "summarise": partial(
            db.run,
            campaigns.update_campaign,
            staff,
            campaign_id=campaign.id,
            title=campaign.title,
            addressee=campaign.addressee,
            summary={**campaign.summary, "en": text},
            order_rule=campaign.order_rule,
        ),
    }
    assert find_unrefused(calls, ValidationError, "cannot be named to other companies") == {}


def test_link_refuses_a_stale_or_late_answer_before_a_code_is_sent(scenario):
    scenario.open()
    member_id, shown = scenario.member_ids[0], scenario.shown(scenario.member_ids[0])

    def check(shown):
        link = SimpleNamespace(round=scenario.now(), member_id=member_id, is_copy=False, has_left=False)
        submitted = make_submitted(
            round_id=link.round.id, key=new_id(), decision="abstain", displayed_digests=shown
        )
        db.read(check_link_answer, system_actor(AT), link, submitted, needs_title=False)

    with pytest.raises(StaleDataError):
        check(replace(shown, frame=OTHER_DIGEST))
    db.run(closing.cancel_round, scenario.staff, round_id=scenario.round.id, reason="Settled.")
    with pytest.raises(Conflict, match=str(CLOSED_MESSAGE)):
        check(shown)


def test_signing_needs_the_signers_role_and_a_step_up_for_what_was_shown(scenario):
    scenario.open()
    signer, shown = get_signer(scenario, 0), scenario.shown(scenario.member_ids[0])
    answer = {"decision": "approve", "displayed_digests": shown, "key": new_id(), "consents": CONSENTS}
    sign = partial(db.run, submit_signoff, submitted=make_submitted(round_id=scenario.round.id, **answer))
    for proof in (None, StepUpProof(Permission.signoff_place, "", AT)):
        with pytest.raises(StepUpRequiredError):
            sign(replace(signer, proof=proof))
    with pytest.raises(Forbidden):
        sign(replace(signer, roles=frozenset({Role.viewer})))


def test_company_cannot_lift_or_read_another_companys_answer(scenario):
    scenario.open()
    reservation = scenario.sign(0, "approve_with_reservation", reservation=RESERVATION).signoff.reservation
    other = get_signer(scenario, 1)
    calls = {
        "lift a reservation": in_round(
            scenario,
            reservations.lift_reservation,
            other,
            reservation_id=reservation.id,
            expected_digest=reservation.digest,
        ),
        "read its status": in_round(
            scenario, objections.get_amended_answer_status, other, member_id=scenario.member_ids[0]
        ),
    }
    assert find_unrefused(calls, NotFound, "") == {}


def test_recording_an_answer_in_one_step_needs_step_up_and_typing_its_works_needs_a_role(scenario):
    scenario.open()
    member_id, staff = scenario.member_ids[0], scenario.staff
    entry = SimpleNamespace(round_id=scenario.round.id, member_id=member_id)
    with pytest.raises(StepUpRequiredError):
        db.run(offline.record_confirmed_answer, replace(staff, proof=None), entry, files=None)
    scenario.staff = replace(staff, roles=frozenset({Role.auditor}))
    with pytest.raises(Forbidden):
        record_typed_works(scenario, scenario.shown(member_id))


def test_nobody_is_asked_or_reminded_and_nothing_is_corrected_after_the_deadline(scenario):
    scenario.open()
    staff, member_id = scenario.at(scenario.staff, DEADLINE + timedelta(days=1)), scenario.member_ids[0]
    colleague = {"member_id": member_id, "name": "Aiko Mori", "email": "aiko@company.example"}
    calls = {
        "ask for works": in_round(scenario, requests.request_works, staff, **colleague),
        "remind": in_round(scenario, requests.remind_requests, staff, member_ids=[member_id]),
    }
    assert find_unrefused(calls, Conflict, str(CLOSED_MESSAGE)) == {}
    with pytest.raises(Conflict, match="Signing has ended"):
        corrections.propose(scenario, actor=staff)


def test_draft_that_changed_since_its_review_is_not_circulated(scenario):
    with pytest.raises(StaleDataError):
        db.run(
            circulate_letter,
            scenario.staff,
            letter_id=scenario.letter_id,
            signers=[],
            **circulation_arguments(expected_digest=OTHER_DIGEST),
        )


def get_link_holder(scenario, member_id, *, for_supporter=False):
    """Return the actor of someone who has opened the company's signature request."""
    query = sa.select(SignatureRequest.id).filter_by(member_id=member_id)
    request_id = db.fetch(lambda session: session.scalars(query).one())
    grant = RequestGrant(
        request_id=request_id,
        round_id=scenario.round.id,
        campaign_id=scenario.campaign_id,
        letter_id=scenario.letter_id,
        for_supporter=for_supporter,
    )
    return replace(get_signer(scenario, 0), member_id=member_id, grant=grant)


def test_offline_approval_does_not_override_a_later_objection(scenario):
    scenario.open()
    scenario.files = MemoryFileStore()
    scenario.sign(0)
    second = add_user("Second")
    corrections.amend(scenario, actor=second)
    corrections.submit_objection(scenario, 0, at=second.at)
    calls = {
        "record": partial(record_answer, scenario),
        "compare with the case": partial(
            db.fetch, require_latest_in_case, scenario.campaign_id, scenario.member_ids[0], AT
        ),
    }
    assert find_unrefused(calls, Conflict, "has since objected") == {}


def test_pending_approval_that_does_not_cover_a_correction_is_not_confirmed(scenario, monkeypatch):
    scenario.open()
    scenario.files = MemoryFileStore()
    second = add_user("Second")
    corrections.amend(scenario, actor=second)
    with monkeypatch.context() as patch:  # Recording makes the same check.
        patch.setattr(offline.late_timing, "require_covers_corrections", lambda *_, **__: None)
        answer = record_answer(scenario, consents={**CONSENTS, "corrections": False})
    with pytest.raises(Conflict, match="older than a correction"):
        offline_answers.confirm(scenario, answer, second)


def test_supporters_answer_to_another_text_is_not_accepted(scenario):
    scenario.open()
    shown = replace(get_current_digests(scenario.round, None), revision=OTHER_DIGEST)
    with pytest.raises(StaleDataError, match="changed since this request"):
        in_round(scenario, supporters.accept_answers, scenario.staff)(
            answers=[make_answer("Ink Club", shown)]
        )


def test_supporter_cannot_propose_a_name_without_having_declared_authority(scenario):
    scenario.open()
    scenario.support("Ink Club")
    (supporter,) = db.read(supporters.list_supporters, scenario.staff, round_id=scenario.round.id)
    holder = get_link_holder(scenario, supporter.line.member_id, for_supporter=True)
    undeclare = sa.update(SignatureRequest).values(declared_at=None)
    db.run(lambda session, _actor: session.execute(undeclare).close(), scenario.staff)
    calls = {"propose": in_round(scenario, propose_name, holder, name="Ink Guild")}
    assert find_unrefused(calls, ValidationError, "Enter your job title") == {}


def test_supporter_cannot_propose_a_name_after_the_countersignature(scenario):
    scenario.open()
    scenario.support("Ink Club")
    (supporter,) = db.read(supporters.list_supporters, scenario.staff, round_id=scenario.round.id)
    holder = get_link_holder(scenario, supporter.line.member_id, for_supporter=True)
    scenario.carry()
    in_round(scenario, propose_name, holder, name="Ink Club", title="Director")()
    scenario.countersign()
    with pytest.raises(Conflict, match="can no longer be changed"):
        in_round(scenario, propose_name, holder, name="Ink Guild", title="Director")()


def test_replaced_signer_cannot_declare_authority_for_a_mandate(scenario):
    scenario.open()
    member_id = scenario.member_ids[0]
    holder = get_link_holder(scenario, member_id)
    declare = partial(db.run, declare_for_action, holder, Permission.mandate_give, "Director")
    assert declare()["basis"] == "Director"
    successor = {"member_id": member_id, "name": "Aiko Mori", "email": "aiko@company.example"}
    in_round(scenario, requests.request_signature, scenario.staff, **successor)()
    with pytest.raises(Forbidden, match="designated signer"):
        declare()


def test_passage_held_for_counsel_is_published_in_no_kind_of_revision(scenario):
    scenario.open()
    staff, letter_id = scenario.staff, scenario.letter_id

    def change(_code, text):
        return text.replace("Yet in response", "None of us will license before March. Yet in response", 1)

    published = db.fetch(drafting.load_revision, scenario.round.revision_id).document
    document = parse_document(published.languages, published.prevails, corrections.texts(scenario, change))
    passages = list(holds.iter_screened_texts(document))
    assert db.run(holds.hold_letter_texts, staff, letter_id, scenario.campaign_id, passages)
    calls = {
        "revision": partial(scenario.publish, change=change),
        "correction": partial(
            db.run, publish_editorial_revision, staff, letter_id=letter_id, document=document, note="A slip."
        ),
    }
    assert find_unrefused(calls, Conflict, "must be reviewed for competition law") == {}


def test_company_cannot_look_up_anothers_works_list_or_import_edits_in_its_name(scenario):
    scenario.open()
    owner, other = get_signer(scenario, 0), get_signer(scenario, 1)
    works = WorksScenario(scenario.campaign_id, *[owner] * 4, scenario.staff)
    submission = works.submit_works(owner, WorkRow("Paper Harbour"))
    with pytest.raises(NotFound):
        db.read(get_submission_scope, other, submission.id)
    edits = {"changes": [], "comments": [], "audience": Audience.staff, "file_name": "letter.docx"}
    with pytest.raises(Forbidden):
        db.run(
            import_word_edits,
            other,
            revision_id=scenario.round.revision_id,
            sender_id=owner.member_id,
            **edits,
        )


def test_company_cannot_see_another_companys_logo(app, make_scenario):
    scenario = make_scenario(now=True)
    digest = app.extensions["rensho-installation"].files.put(b"A logo.")
    set_logos = sa.update(Member).values(logo={"file": digest, "drawn": digest})
    db.run(lambda session, _actor: session.execute(set_logos).close(), scenario.staff)
    client = client_of(app, get_signer(scenario, 0))
    statuses = [client.get(f"/members/{key}/logo.png").status_code for key in scenario.member_ids[:2]]
    assert statuses == [200, 404]
