"""Claims of signing authority: the workflow, attempts to gain authority improperly, and expiry warnings."""

from dataclasses import replace
from datetime import date, timedelta

import pytest
import sqlalchemy as sa
from sqlalchemy.exc import IntegrityError

from portal import db
from portal.core.actor import StepUpProof, step_up_binding, system_actor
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
from portal.identity.people.service import edit_account
from portal.identity.sessions import load_session
from portal.members.authority_rules import MAX_FILES, AuthorityKind
from portal.members.dto import ClaimView
from portal.members.invitations.answers import accept_invitation
from portal.members.invitations.service import invite_person
from portal.members.models import Authority, AuthorityFile
from portal.members.registry.service import set_association
from portal.members.seats import service as seats
from portal.members.seats.authority import (
    OWN_AUTHORITY_MESSAGE,
    EvidenceUpload,
    add_evidence,
    ask_about_authority,
    claim_authority,
    get_claim,
    list_pending_claims,
    list_seat_claims,
    read_evidence,
    refuse_authority,
    verify_authority,
    withdraw_authority,
)
from portal.members.seats.authority_emails import has_expiring_authority, send_expiry_warnings
from portal.members.seats.service import end_seat, grant_roles, list_active_seats
from portal.notifications.models import Message
from tests.support.actors import make_actor
from tests.support.factories import AT, give_seat, make_member, make_person
from tests.support.images import make_png_header
from tests.support.members.authority import (
    HTML,
    PDF,
    STORE,
    SVG,
    World,
    actor_for,
    make_basis,
    make_verified_claim,
    submit_claim,
    verify_claim,
)
from tests.support.members.invitations import newest_token
from tests.support.sessions import start_test_session

LATER = AT + timedelta(days=1)


@pytest.fixture
def world(database, inbox):
    return World()


def withdraw(actor, view, reason="The power was revoked."):
    return db.run(withdraw_authority, actor, claim_id=view.id, reason=reason)


def refuse(actor, view, reason="The extract is of another company."):
    return db.run(refuse_authority, actor, claim_id=view.id, expected_digest=view.digest, reason=reason)


def reload_claim(actor, view):
    return db.read(get_claim, actor, claim_id=view.id)


# --- normal flow ---------------------------------------------------------------------------------


def test_signatory_role_starts_on_verification_and_ends_on_withdrawal(world):
    pending = submit_claim(world.manager, world.seat)
    assert (pending.state, pending.seat.roles) == ("claimed", {Role.viewer})
    assert [file.name for file in pending.evidence] == ["poa.pdf"]
    assert [claim.id for claim in db.read(list_pending_claims, world.staff)] == [pending.id]
    verified = verify_claim(world.staff, pending)
    assert (verified.state, verified.verified_name, verified.verified_by_name) == (
        "verified",
        "水城 彩",
        "雲野 さくら",
    )
    assert verified.seat.roles == {Role.viewer, Role.signatory}
    assert db.read(list_pending_claims, world.staff) == ()
    ended = withdraw(world.manager, verified)
    assert (ended.state, ended.closed_by_name, ended.reason) == (
        "withdrawn",
        "社長 一郎",
        "The power was revoked.",
    )
    assert ended.seat.roles == {Role.viewer}
    with pytest.raises(Conflict):
        verify_claim(world.staff, reload_claim(world.staff, pending))
    # A new claim can restore the role.
    assert make_verified_claim(world.seat, world.manager, world.staff).seat.roles == {
        Role.viewer,
        Role.signatory,
    }
    assert len(db.read(list_seat_claims, world.staff, seat_id=world.seat.id)) == 2


@pytest.mark.variation
def test_claim_notifies_staff_and_decisions_notify_claimant_and_signatory(world):
    verified = verify_claim(world.staff, submit_claim(world.manager, world.seat))
    withdraw(world.staff, verified)
    with db.get_database().readers() as session:
        rows = session.execute(
            sa.select(Message.recipient, Message.context).where(Message.template == "members/authority")
        )
        notified = sorted((context["what"], to) for to, context in rows)
    people = ["boss@mizuki.example", "clerk@mizuki.example"]
    assert notified == sorted(
        [("waiting", "first@alliance.example"), ("waiting", "second@alliance.example")]
        + [(what, to) for what in ("verified", "withdrawn") for to in people]
    )


def test_claim_accepts_questions_and_evidence_only_until_decided(world):
    claim = submit_claim(world.manager, world.seat)
    queried = db.run(ask_about_authority, world.staff, claim_id=claim.id, question="Who signed it?")
    assert (queried.state, queried.question) == ("claimed", "Who signed it?")
    scan = EvidenceUpload("scan.png", make_png_header())
    answered = db.run(
        add_evidence,
        world.manager,
        claim_id=claim.id,
        answer="The director.",
        uploads=[scan, scan],
        files=STORE,
    )
    assert answered.answer == "The director."
    assert [file.media_type for file in answered.evidence] == [
        "application/pdf",
        "image/png",
    ]  # the same file counts once
    with pytest.raises(StaleDataError):  # staff has not read the answer
        verify_claim(world.staff, claim)
    assert verify_claim(world.staff, answered).state == "verified"
    for late_action in (
        lambda: db.run(ask_about_authority, world.staff, claim_id=claim.id, question="More?"),
        lambda: db.run(add_evidence, world.manager, claim_id=claim.id, answer="x", uploads=[], files=STORE),
    ):
        with pytest.raises(Conflict):
            late_action()


@pytest.mark.variation
def test_rejecting_claim_requires_reason_and_keeps_verified_authority(world):
    current = make_verified_claim(world.seat, world.manager, world.staff)
    second = submit_claim(world.manager, world.seat, words="Director")
    with pytest.raises(ValidationError):
        refuse(world.staff, second, reason=" ")
    assert refuse(world.staff, second).state == "refused"
    assert world.load_seat().standing.id == current.id
    assert Role.signatory in world.load_seat().roles


def test_claim_by_staff_must_be_verified_by_another_staff_user(world):
    claim = submit_claim(world.staff, world.seat)
    with pytest.raises(Forbidden):
        verify_claim(world.staff, claim)
    assert verify_claim(world.colleague, claim).state == "verified"


def test_officer_claim_needs_administrator_and_different_verifier(world):
    person = make_person("o@alliance.example", "会長 次郎")
    seat = give_seat(person, None, Role.auditor)
    basis = {"kind": AuthorityKind.office, "words": "President", "document_date": None}
    with pytest.raises(Forbidden):
        submit_claim(world.colleague, seat, **basis)
    claim = submit_claim(world.staff, seat, **basis)
    with pytest.raises(Forbidden):
        verify_claim(world.staff, claim)
    assert verify_claim(world.colleague, claim).seat.roles == {Role.auditor, Role.officer}
    with pytest.raises(Forbidden):
        withdraw(world.colleague, claim)


# --- hostile ----------------------------------------------------------------------------------------


def test_manager_cannot_claim_authority_for_own_seat(world):
    with pytest.raises(Forbidden):
        submit_claim(world.manager, world.boss_seat)
    assert world.load_seat(world.boss_seat).granted == {Role.manager}


def test_user_cannot_claim_authority_for_own_seat_at_another_member(world):
    other = make_member("b", "B Inc.", "", "")
    other_seat = give_seat(world.boss, other, Role.viewer)
    with pytest.raises(NotFound):
        submit_claim(world.manager, other_seat)
    with pytest.raises(Forbidden):  # As a manager of both members.
        submit_claim(actor_for(world.boss, Role.manager, member=other), other_seat)
    as_staff = actor_for(world.boss, Role.case_manager, Role.administrator)
    with pytest.raises(Forbidden):  # From a staff seat.
        submit_claim(as_staff, other_seat)


def test_manager_cannot_claim_authority_for_account_with_same_name(world):
    namesake = make_person("ichiro@private.example", "社長　一郎")
    seat = give_seat(namesake, world.member, Role.viewer)
    with pytest.raises(Forbidden):
        submit_claim(world.manager, seat)


def test_claim_for_invitee_with_claimants_name_cannot_be_verified(world):
    db.run(
        set_association,
        system_actor(AT),
        names={"en": "Fictional Content Alliance"},
        code="FCA",
        address={},
        contact="office@alliance.example",
    )
    from tests.support.factories import PASSWORD

    db.run(
        invite_person,
        world.manager,
        email="ichiro@private.example",
        name="",
        roles=[Role.signatory],
        member_id=world.member.id,
        authority="Director",
    )
    token = newest_token()
    anonymous = replace(make_actor(at=AT), person_id=None)
    accepted = db.run(accept_invitation, anonymous, token=token, name="社長 一郎", password=PASSWORD)
    seat = db.read(lambda s, _a: seats.load_seat(s, accepted.seat_id), system_actor(AT))
    assert (seat.roles, seat.granted) == (set(), {Role.signatory})
    (claim,) = db.read(list_pending_claims, world.staff)
    with pytest.raises(Forbidden):  # The claimant has the same name as the signatory.
        verify_claim(world.staff, claim)


@pytest.mark.variation
def test_member_users_cannot_verify_or_reject_claims(world):
    claim = submit_claim(world.manager, world.seat)
    second = actor_for(make_person("m2@mizuki.example", "M"), Role.manager, member=world.member)
    for actor in (world.manager, second, actor_for(world.clerk, Role.signatory, member=world.member)):
        with pytest.raises(Forbidden):
            verify_claim(actor, claim)
        with pytest.raises(Forbidden):
            refuse(actor, claim)
    assert world.load_seat().roles == {Role.viewer}


def test_staff_user_cannot_verify_claim_for_own_member_seat(world):
    seat = give_seat(world.second, world.member, Role.viewer)
    claim = submit_claim(world.manager, seat)
    with pytest.raises(Forbidden):
        verify_claim(world.colleague, claim)
    assert verify_claim(world.staff, claim).state == "verified"


@pytest.mark.variation
def test_database_requires_verifier_who_is_not_the_claimant(world):
    claim = submit_claim(world.staff, world.seat)
    with pytest.raises(IntegrityError, match=r"(?i)check constraint"), db.transaction() as session:
        session.execute(
            sa.update(Authority)
            .where(Authority.id == claim.id)
            .values(state="verified", verified_by=world.first.id, verified_at=AT, verified_name="x")
        )
    with pytest.raises(IntegrityError, match=r"(?i)check constraint"), db.transaction() as session:
        session.execute(sa.update(Authority).where(Authority.id == claim.id).values(state="verified"))


def test_replaced_claim_cannot_be_verified(world):
    older = submit_claim(world.manager, world.seat, words="Director")
    newer = submit_claim(world.manager, world.seat, words="Emperor")
    with pytest.raises(StaleDataError):  # The page was opened before the new claim.
        verify_claim(world.staff, older)
    with pytest.raises(Conflict):
        verify_claim(world.staff, reload_claim(world.staff, older))
    with pytest.raises(StaleDataError):
        verify_claim(world.staff, newer, expected_digest=older.digest)
    assert verify_claim(world.staff, newer).seat.authority == "Emperor"


def test_name_change_during_review_makes_claim_verification_stale(world):
    claim = submit_claim(world.manager, world.seat)
    db.run(edit_account, actor_for(world.clerk), name="Somebody Else", language="ja")
    with pytest.raises(StaleDataError):
        verify_claim(world.staff, claim)
    verified = verify_claim(world.staff, reload_claim(world.staff, claim))
    assert verified.verified_name == "Somebody Else"
    db.run(edit_account, actor_for(world.clerk), name="水城 彩", language="ja")
    assert world.load_seat().roles == {Role.viewer}


def test_authority_expires_without_restoring_replaced_authority(world):
    end = AT + timedelta(days=10)
    older = make_verified_claim(world.seat, world.manager, world.staff, words="for good")
    verified = make_verified_claim(world.seat, world.manager, world.staff, valid_until=end)
    assert reload_claim(world.staff, older).state == "withdrawn"  # A replaced authority is never restored.
    assert Role.signatory in world.load_seat(at=end).roles
    seat = world.load_seat(at=end + timedelta(seconds=1))
    assert seat.roles == {Role.viewer}
    assert seat.expired(end + timedelta(seconds=1))
    assert reload_claim(world.staff, verified).expired(end + timedelta(seconds=1))
    signatories = db.read(
        lambda s, _a: list_active_seats(s, world.member.id, Role.signatory),
        system_actor(LATER + timedelta(days=30)),
    )
    assert signatories == ()


def test_another_members_claims_and_evidence_raise_not_found(world):
    other = make_member("b", "B Inc.", "", "")
    outsider = actor_for(make_person("spy@b.example", "Spy"), Role.manager, Role.signatory, member=other)
    claim = submit_claim(world.manager, world.seat)
    claim_args = {"claim_id": claim.id}
    for use_case, values in (
        (get_claim, claim_args),
        (withdraw_authority, {**claim_args, "reason": "x"}),
        (add_evidence, {**claim_args, "answer": "x", "uploads": [], "files": STORE}),
        (verify_authority, {**claim_args, "expected_digest": claim.digest}),
        (refuse_authority, {**claim_args, "expected_digest": claim.digest, "reason": "x"}),
        (ask_about_authority, {**claim_args, "question": "x"}),
        (read_evidence, {**claim_args, "file_id": claim.evidence[0].id, "files": STORE}),
        (list_seat_claims, {"seat_id": world.seat.id}),
        (
            claim_authority,
            {"seat_id": world.seat.id, "basis": make_basis(), "uploads": [], "files": STORE},
        ),
    ):
        with pytest.raises(NotFound):
            db.run(use_case, outsider, **values)
        unknown_ids = {**values, **{key: new_id() for key in ("claim_id", "seat_id") if key in values}}
        with pytest.raises(NotFound):
            db.run(use_case, outsider, **unknown_ids)


def test_evidence_is_readable_only_by_manager_staff_and_signatory_concerned(world):
    claim = submit_claim(world.manager, world.seat)
    file_args = {"claim_id": claim.id, "file_id": claim.evidence[0].id, "files": STORE}
    readers = [
        world.manager,
        world.staff,
        actor_for(make_person("a@alliance.example", "A"), Role.auditor),
        actor_for(world.clerk, Role.viewer, member=world.member),
    ]
    for actor in readers:
        assert db.read(read_evidence, actor, **file_args)[1] == PDF
    for role in (Role.viewer, Role.contributor, Role.signatory):
        colleague = actor_for(make_person(f"{role}@mizuki.example", role), role, member=world.member)
        with pytest.raises(NotFound):
            db.read(read_evidence, colleague, **file_args)
    # A file can be read only through its own claim.
    other = submit_claim(world.manager, world.seat, words="Director")
    with pytest.raises(NotFound):
        db.read(read_evidence, world.staff, **{**file_args, "claim_id": other.id})


@pytest.mark.variation
@pytest.mark.parametrize("data", [HTML, SVG, make_png_header(60_000, 60_000), b"", PDF[:9]])
def test_invalid_evidence_file_is_rejected_in_claim_and_follow_up(world, data):
    with pytest.raises(ValidationError):
        submit_claim(world.manager, world.seat, EvidenceUpload("poa.pdf", data))
    claim = submit_claim(world.manager, world.seat)
    with pytest.raises(ValidationError):
        db.run(
            add_evidence,
            world.manager,
            claim_id=claim.id,
            answer="",
            files=STORE,
            uploads=[EvidenceUpload("poa.pdf", data)],
        )


def test_evidence_upload_over_file_limit_is_rejected(world):
    uploads = [EvidenceUpload(f"{n}.pdf", PDF + bytes([48 + n])) for n in range(MAX_FILES + 1)]
    uploads = [EvidenceUpload(upload.name, upload.data + b"%%EOF") for upload in uploads]
    with pytest.raises(ValidationError):
        submit_claim(world.manager, world.seat, *uploads)
    claim = submit_claim(world.manager, world.seat, *uploads[:-1])
    assert len(claim.evidence) == MAX_FILES
    with pytest.raises(ValidationError):
        db.run(
            add_evidence,
            world.manager,
            claim_id=claim.id,
            answer="",
            uploads=uploads[-1:],
            files=STORE,
        )


@pytest.mark.variation
def test_database_rejects_changing_or_deleting_evidence(world):
    claim = submit_claim(world.manager, world.seat)
    for statement in (sa.delete(AuthorityFile), sa.update(AuthorityFile).values(name="other.pdf")):
        with pytest.raises(sa.exc.DBAPIError), db.transaction() as session:
            session.execute(statement.where(AuthorityFile.authority_id == claim.id))


def test_grant_roles_cannot_add_signatory_or_officer_without_claim(world):
    for actor in (world.manager, world.staff):
        with pytest.raises(Conflict, match="request verification of the user’s signing authority"):
            db.run(grant_roles, actor, seat_id=world.seat.id, roles=[Role.viewer, Role.signatory])
    seat = give_seat(make_person("o@alliance.example", "O"), None, Role.auditor)
    with pytest.raises(Conflict):
        db.run(grant_roles, world.staff, seat_id=seat.id, roles=[Role.auditor, Role.officer])


def test_removed_signatory_role_needs_new_verification_to_return(world):
    make_verified_claim(world.seat, world.manager, world.staff)
    grant = start_test_session(world.clerk.id, world.seat.id, at=AT)
    db.run(grant_roles, world.manager, seat_id=world.seat.id, roles=[Role.viewer])
    assert world.load_seat().standing is None
    assert db.read(lambda s, _a: load_session(s, grant.token, AT), system_actor(AT)) is None
    with pytest.raises(Conflict):
        db.run(grant_roles, world.manager, seat_id=world.seat.id, roles=[Role.viewer, Role.signatory])
    submit_claim(world.manager, world.seat)
    assert world.load_seat().roles == {Role.viewer}


def test_authority_cannot_be_claimed_or_verified_for_ended_seat(world):
    claim = submit_claim(world.manager, world.seat)
    db.run(end_seat, world.manager, seat_id=world.seat.id)
    with pytest.raises(Conflict):
        verify_claim(world.staff, claim)
    with pytest.raises(Conflict):
        submit_claim(world.manager, world.seat)
    assert db.read(list_pending_claims, world.staff) == ()
    # A returning user starts without authority, which belonged to the earlier seat.
    new_seat = give_seat(world.clerk, world.member, Role.viewer)
    assert new_seat.standing is None


@pytest.mark.asvs("8.2.1", "8.2.2", "8.3.1")
def test_verifying_claim_requires_fresh_step_up_for_that_claim(world):
    first = submit_claim(world.manager, world.seat)
    other_seat = give_seat(make_person("two@mizuki.example", "Two"), world.member, Role.viewer)
    second = submit_claim(world.manager, other_seat)
    proof = StepUpProof(Permission.authority_verify, step_up_binding(first.id, first.digest), AT)
    with pytest.raises(StepUpRequiredError):
        verify_claim(replace(world.staff, proof=proof), second)
    with pytest.raises(StepUpRequiredError):
        verify_claim(replace(world.staff, proof=None), first)
    with pytest.raises(StepUpRequiredError):
        verify_claim(replace(world.staff, proof=replace(proof, at=AT - timedelta(minutes=6))), first)
    with pytest.raises(StepUpRequiredError):  # A proof for verifying does not cover withdrawing.
        withdraw(replace(world.staff, proof=proof), first)
    assert verify_claim(replace(world.staff, proof=proof), first).state == "verified"


def test_withdrawing_authority_requires_reason_and_ends_sessions(world):
    verified = make_verified_claim(world.seat, world.manager, world.staff)
    grant = start_test_session(world.clerk.id, world.seat.id, at=AT)
    with pytest.raises(ValidationError):
        withdraw(world.manager, verified, reason=" ")
    withdraw(world.manager, verified)
    assert db.read(lambda s, _a: load_session(s, grant.token, AT), system_actor(AT)) is None
    with pytest.raises(Conflict):
        withdraw(world.manager, verified)


def test_concurrent_decisions_on_claim_leave_consistent_state(world):
    from tests.support.races import run_concurrently

    pending = submit_claim(world.manager, world.seat)
    results = run_concurrently(
        *(lambda actor=actor: verify_claim(actor, pending) for actor in (world.staff, world.colleague)),
        lambda: refuse(world.colleague, pending),
        lambda: withdraw(world.manager, pending, reason=""),
    )
    decided = [claim for claim in results if isinstance(claim, ClaimView)]
    final = reload_claim(world.staff, pending).state
    assert final in {claim.state for claim in decided}
    assert len({claim.state for claim in decided if claim.state != "withdrawn"}) <= 1
    assert (Role.signatory in world.load_seat().roles) == (final == "verified")


# --- expiry warnings ------------------------------------------------------------------------------


def list_warned_recipients():
    with db.get_database().readers() as session:
        rows = session.execute(
            sa.select(Message.recipient, Message.context).where(Message.template == "members/authority")
        )
        return sorted(to for to, context in rows if context["what"] == "ending")


def test_authority_expiry_warning_is_sent_once_thirty_days_ahead(world):
    end = AT + timedelta(days=60)
    make_verified_claim(world.seat, world.manager, world.staff, valid_until=end)
    early, due = system_actor(end - timedelta(days=31)), system_actor(end - timedelta(days=30))
    assert not db.read(has_expiring_authority, early)
    assert db.run(send_expiry_warnings, early) == 0
    assert db.read(has_expiring_authority, due)
    assert db.run(send_expiry_warnings, due) == 1
    assert not db.read(has_expiring_authority, due)
    assert db.run(send_expiry_warnings, due) == 0
    assert list_warned_recipients() == [
        "boss@mizuki.example",
        "clerk@mizuki.example",
        "first@alliance.example",
        "second@alliance.example",
    ]
    assert world.load_seat(at=due.at).days_left(due.at) == 30
    assert world.load_seat(at=early.at).days_left(early.at) is None


@pytest.mark.variation
def test_concurrent_workers_send_authority_expiry_warning_once(world):
    from tests.support.races import run_concurrently

    end = AT + timedelta(days=20)
    make_verified_claim(world.seat, world.manager, world.staff, valid_until=end)
    results = run_concurrently(*(lambda: db.run(send_expiry_warnings, system_actor(AT)) for _ in range(4)))
    assert sum(result for result in results if isinstance(result, int)) == 1
    assert len(list_warned_recipients()) == 4


def test_no_authority_expiry_warning_is_due_for_ended_seat(world):
    make_verified_claim(world.seat, world.manager, world.staff, valid_until=AT + timedelta(days=20))
    db.run(end_seat, world.manager, seat_id=world.seat.id)
    assert not db.read(has_expiring_authority, system_actor(AT))


@pytest.mark.variation
def test_claim_with_future_document_date_is_rejected(world):
    with pytest.raises(ValidationError):
        submit_claim(world.manager, world.seat, document_date=date(2027, 1, 1))


def test_evidence_cannot_be_added_to_ones_own_claim(world):
    claim = submit_claim(world.staff, world.boss_seat)
    with pytest.raises(Forbidden, match=str(OWN_AUTHORITY_MESSAGE)):
        db.run(add_evidence, world.manager, claim_id=claim.id, answer="Me.", uploads=[], files=STORE)


def test_only_an_administrator_adds_evidence_for_a_staff_seat(world):
    seat = give_seat(make_person("chair@alliance.example", "Mio Aoki"), None, Role.officer)
    claim = submit_claim(world.staff, seat, kind=AuthorityKind.office)
    with pytest.raises(Forbidden, match="Only administrators"):
        db.run(add_evidence, world.colleague, claim_id=claim.id, answer="Yes.", uploads=[], files=STORE)
