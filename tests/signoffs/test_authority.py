"""A sign-off records its signing authority, and is rejected if that authority was withdrawn or has expired."""

import threading
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import StepUpProof, system_actor
from portal.core.errors import Forbidden, PortalError
from portal.core.permissions import Role
from portal.members.seats.authority import (
    EvidenceUpload,
    claim_authority,
    get_claim,
    verify_authority,
    withdraw_authority,
)
from portal.members.seats.service import end_seat, list_active_seats
from portal.signoffs import service as signoffs
from portal.signoffs.dto import ReceiptView
from portal.signoffs.tally import current_signoffs, get_tally
from tests.support.actors import make_actor
from tests.support.members.authority import PDF as DOCUMENT
from tests.support.members.authority import STORE, make_basis
from tests.support.races import run_concurrently
from tests.support.scenario import AT, BOTH_LEVELS, STRICT


@pytest.fixture
def voting(scenario):
    """Open a round. Member 0's signatory has a verified signing authority."""
    scenario.open()
    return scenario


def get_signatory_seat(scenario, member=0):
    (seat,) = db.read(
        lambda s, _a: list_active_seats(s, scenario.member_ids[member], Role.signatory),
        scenario.staff,
    )
    return seat


def get_current_claim(scenario, member=0):
    return db.read(get_claim, scenario.staff, claim_id=get_signatory_seat(scenario, member).standing.id)


def withdraw(scenario, claim):
    return db.run(withdraw_authority, scenario.staff, claim_id=claim.id, reason="Revoked.")


def renew_authority(scenario, manager, **more):
    """Have a manager of member 0 claim an authority with a document, and have staff verify it."""
    seat = get_signatory_seat(scenario)
    claim = db.run(
        claim_authority,
        manager,
        seat_id=seat.id,
        basis=make_basis(**more),
        files=STORE,
        uploads=[EvidenceUpload("poa.pdf", DOCUMENT)],
    )
    return db.run(verify_authority, scenario.staff, claim_id=claim.id, expected_digest=claim.digest)


def make_manager(scenario):
    return make_actor(Role.manager, member_id=scenario.member_ids[0], at=AT, person_id=_create_person().id)


def _create_person():
    from portal.identity.people.service import create_person

    return db.run(create_person, system_actor(AT), email="boss@example.example", name="Boss", language="en")


@pytest.mark.variation
@pytest.mark.both_databases
def test_signoff_records_authority_basis_and_verifier(voting):
    claim = renew_authority(voting, make_manager(voting))
    record = voting.sign(0).document["act"]["evidence"]["authority_record"]
    assert record == {
        "id": claim.id,
        "kind": "power_of_attorney",
        "basis": "Power of attorney of the Representative Director",
        "document_date": "2026-11-02",
        "valid_until": None,
        "verified_at": "2026-11-21T09:00:00.000000Z",
        "verified_by": "事務 局子",
        "verified_name": "Signatory 0",
        "evidence": [claim.evidence[0].sha256],
    }


@pytest.mark.variation
def test_signoff_still_counts_after_authority_is_withdrawn_and_seat_ends(voting):
    receipt = voting.sign(0)
    before = receipt.document
    withdraw(voting, get_current_claim(voting))
    db.run(end_seat, voting.staff, seat_id=_seat_id(voting))
    reloaded = db.read(signoffs.get_receipt, voting.staff, signoff_id=receipt.signoff.id)
    assert reloaded.document == before
    assert reloaded.document["act"]["evidence"]["person"]["name"] == "Signatory 0"
    assert reloaded.document["act"]["evidence"]["authority_record"]["verified_by"] == ""
    current = db.read(lambda s, actor: current_signoffs(s, voting.round.id, actor.at), voting.staff)
    assert current[voting.member_ids[0]].approves
    assert db.read(lambda s, actor: get_tally(s, voting.round.id, actor.at), voting.staff).approved == 1


def _seat_id(scenario):
    with db.get_database().readers() as session:
        return session.scalar(
            sa.text("SELECT id FROM seat WHERE member_id = :m"), {"m": scenario.member_ids[0]}
        )


@BOTH_LEVELS
def test_withdrawn_authority_cannot_sign_or_withdraw(voting):
    """The request's roles were read before the withdrawal, so the transaction must check again."""
    withdraw(voting, get_current_claim(voting))
    for attempt in (lambda: voting.sign(0), lambda: voting.withdraw(0)):
        with pytest.raises(Forbidden):
            attempt()


@pytest.mark.both_databases
@BOTH_LEVELS
def test_expired_authority_cannot_sign(voting):
    end = AT + timedelta(days=2)
    renew_authority(voting, make_manager(voting), valid_until=end)
    voting.sign(0, at=end)
    with pytest.raises(Forbidden):
        voting.sign(0, "decline", reason="x", at=end + timedelta(seconds=1))


@pytest.mark.variation
@STRICT
def test_signatory_cannot_sign_after_changing_verified_name(voting):
    from portal.identity.people.service import edit_account

    signatory = voting.signatories[voting.member_ids[0]]
    db.run(edit_account, signatory, name="Impostor", language="en")
    with pytest.raises(Forbidden):
        voting.sign(0)


@BOTH_LEVELS
def test_officer_without_authority_cannot_countersign(voting):
    voting.carry(0, 1)
    (seat, _) = db.read(lambda s, _a: list_active_seats(s, None, Role.officer), voting.staff)
    claim = db.read(get_claim, voting.staff, claim_id=seat.standing.id)
    withdraw(voting, claim)
    with pytest.raises(Forbidden):
        voting.countersign(0)
    record = _countersign_and_get_evidence(voting)["authority_record"]
    assert (record["kind"], record["verified_name"]) == ("office", "Officer 1")


def _countersign_and_get_evidence(scenario):
    from portal.signoffs.models import Countersignature

    scenario.countersign(1)
    with db.get_database().readers() as session:
        return session.scalars(sa.select(Countersignature)).one().act["evidence"]


@pytest.mark.variation
@pytest.mark.both_databases
def test_no_concurrent_signoff_is_logged_after_authority_withdrawal(voting):
    """Each sign-off is either logged before the withdrawal or rejected."""
    claim = get_current_claim(voting)
    results = run_concurrently(
        *(lambda n=n: voting.sign(0, key=f"the-form-{n}") for n in range(4)),
        lambda: withdraw(voting, claim),
        *(lambda n=n: voting.sign(0, key=f"another-form-{n}") for n in range(4)),
    )
    receipts = [result for result in results if isinstance(result, ReceiptView)]
    assert all(isinstance(result, Forbidden) for result in results if isinstance(result, PortalError))
    with db.get_database().readers() as session:
        kinds = list(session.scalars(sa.text("SELECT kind FROM log_entry ORDER BY position")))
    assert kinds.count("signoffs:signoff:placed") == len(receipts)
    after = kinds[kinds.index("members:authority:withdrawn") :]
    assert "signoffs:signoff:placed" not in after


@pytest.mark.integration
@pytest.mark.both_databases
def test_authority_withdrawal_waits_for_signoff_in_progress(voting, monkeypatch):
    """The sign-off pauses after reading the authority. The seat's lock makes the withdrawal wait."""
    from portal.members.seats import authority

    claim, has_read, withdrawn = get_current_claim(voting), threading.Event(), threading.Event()
    seat_views = authority.seat_views

    def slow(session, rows):
        result = seat_views(session, rows)
        if threading.current_thread().name == "signing":
            has_read.set()
            withdrawn.wait(1.5)
        return result

    monkeypatch.setattr(authority, "seat_views", slow)
    signing = threading.Thread(target=lambda: voting.sign(0), name="signing")
    signing.start()
    assert has_read.wait(10)
    withdraw(voting, claim)
    withdrawn.set()
    signing.join(20)
    with db.get_database().readers() as session:
        kinds = list(session.scalars(sa.text("SELECT kind FROM log_entry ORDER BY position")))
    assert kinds.index("signoffs:signoff:placed") < kinds.index("members:authority:withdrawn")


def test_step_up_proof_for_another_round_cannot_sign(voting):
    from portal.core.actor import step_up_binding
    from portal.core.errors import StepUpRequiredError
    from portal.core.permissions import Permission

    member_id = voting.member_ids[0]
    proof = StepUpProof(Permission.signoff_place, step_up_binding("another round"), AT)
    voting.signatories[member_id] = replace(voting.signatories[member_id], proof=proof)
    with pytest.raises(StepUpRequiredError):
        voting.sign(0)
