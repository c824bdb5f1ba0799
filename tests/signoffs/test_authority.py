"""On what authority an act rests: it says so, and nothing is signed on one that was withdrawn or has ended."""

import threading
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import StepUpProof, system_actor
from portal.core.errors import Forbidden, PortalError
from portal.core.permissions import Role
from portal.members import service as members
from portal.signoffs import service as signoffs
from tests.conftest import make_act
from tests.members.conftest import PDF as DOCUMENT
from tests.members.conftest import STORE, make_basis
from tests.signoffs.stage import AT
from tests.signoffs.test_races import at_once


@pytest.fixture
def signed_for(stage):
    """The stage with its round open; company 0's signatory has an authority that was claimed and verified."""
    stage.open()
    return stage


def seat_of(stage, member=0):
    (seat,) = db.read(
        lambda s, _a: members.list_active_seats(s, stage.member_ids[member], Role.signatory), stage.staff
    )
    return seat


def standing_claim(stage, member=0):
    return db.read(members.get_claim, stage.staff, claim_id=seat_of(stage, member).standing.id)


def withdraw(stage, claim):
    return db.run(members.withdraw_authority, stage.staff, claim_id=claim.id, reason="Revoked.")


def renewed(stage, inbox_act, **more):
    """Claimed by a manager of company 0 with a document, verified by staff."""
    seat = seat_of(stage)
    claim = db.run(
        members.claim_authority, inbox_act, seat_id=seat.id, basis=make_basis(**more), files=STORE,
        uploads=[members.EvidenceUpload("poa.pdf", DOCUMENT)],
    )  # fmt: skip
    return db.run(members.verify_authority, stage.staff, claim_id=claim.id, shown=claim.digest)


def manager_of(stage):
    return make_act(Role.manager, member_id=stage.member_ids[0], at=AT, person_id=_person().id)


def _person():
    from portal.identity import service as identity

    return db.run(
        identity.create_person, system_actor(AT), email="boss@example.example", name="Boss", language="en"
    )


def test_the_act_says_on_what_it_rests_and_who_verified_it(signed_for):
    claim = renewed(signed_for, manager_of(signed_for))
    record = signed_for.sign(0).document["act"]["evidence"]["authority_record"]
    assert record == {
        "id": claim.id, "kind": "power_of_attorney", "basis": "Power of attorney of the Representative Director",
        "document_date": "2026-11-02", "valid_until": None, "verified_at": "2026-11-21T09:00:00.000000Z",
        "verified_by": "事務 局子", "verified_name": "Signatory 0", "evidence": [claim.evidence[0].sha256],
    }  # fmt: skip


def test_what_was_signed_stays_when_the_authority_and_the_person_go(signed_for):
    receipt = signed_for.sign(0)
    before = receipt.document
    withdraw(signed_for, standing_claim(signed_for))
    db.run(members.end_seat, signed_for.staff, seat_id=_seat_id(signed_for))
    again = db.read(signoffs.get_receipt, signed_for.staff, signoff_id=receipt.signoff.id)
    assert again.document == before
    assert again.document["act"]["evidence"]["person"]["name"] == "Signatory 0"
    assert again.document["act"]["evidence"]["authority_record"]["verified_by"] == ""
    stand = db.read(
        lambda s, act: signoffs.current_signoffs(s, signed_for.round.id, act.at), signed_for.staff
    )
    assert stand[signed_for.member_ids[0]].approves
    assert (
        db.read(lambda s, act: signoffs.get_tally(s, signed_for.round.id, act.at), signed_for.staff).approved
        == 1
    )


def _seat_id(stage):
    with db.get_database().readers() as session:
        return session.scalar(sa.text("SELECT id FROM seat WHERE member_id = :m"), {"m": stage.member_ids[0]})


def test_nothing_is_signed_on_one_that_was_withdrawn_meanwhile(signed_for):
    """The roles of the request were read before; the transaction asks again."""
    withdraw(signed_for, standing_claim(signed_for))
    for act in (lambda: signed_for.sign(0), lambda: signed_for.withdraw(0)):
        with pytest.raises(Forbidden):
            act()


def test_nor_on_one_that_has_ended(signed_for):
    end = AT + timedelta(days=2)
    renewed(signed_for, manager_of(signed_for), valid_until=end)
    signed_for.sign(0, at=end)
    with pytest.raises(Forbidden):
        signed_for.sign(0, "decline", reason="x", at=end + timedelta(seconds=1))


def test_nor_under_another_name(signed_for):
    from portal.identity import service as identity

    me = signed_for.signatories[signed_for.member_ids[0]]
    db.run(identity.edit_account, me, name="Impostor", language="en")
    with pytest.raises(Forbidden):
        signed_for.sign(0)


def test_an_officer_without_authority_countersigns_nothing(signed_for):
    signed_for.carry(0, 1)
    (first, _) = db.read(lambda s, _a: members.list_active_seats(s, None, Role.officer), signed_for.staff)
    claim = db.read(members.get_claim, signed_for.staff, claim_id=first.standing.id)
    withdraw(signed_for, claim)
    with pytest.raises(Forbidden):
        signed_for.countersign(0)
    record = _countersigned(signed_for)["authority_record"]
    assert (record["kind"], record["verified_name"]) == ("office", "Officer 1")


def _countersigned(stage):
    from portal.signoffs.models import Countersignature

    stage.countersign(1)
    with db.get_database().readers() as session:
        return session.scalars(sa.select(Countersignature)).one().act["evidence"]


def test_signing_and_withdrawing_at_once(signed_for):
    """Whatever comes first: an act stands in the log before the withdrawal, or it was refused."""
    claim = standing_claim(signed_for)
    results = at_once(
        *(lambda n=n: signed_for.sign(0, key=f"the-form-{n}") for n in range(4)),
        lambda: withdraw(signed_for, claim),
        *(lambda n=n: signed_for.sign(0, key=f"another-form-{n}") for n in range(4)),
    )
    placed = [one for one in results if isinstance(one, signoffs.ReceiptView)]
    assert all(isinstance(one, Forbidden) for one in results if isinstance(one, PortalError))
    with db.get_database().readers() as session:
        kinds = list(session.scalars(sa.text("SELECT kind FROM log_entry ORDER BY position")))
    assert kinds.count("signoffs:signoff:placed") == len(placed)
    after = kinds[kinds.index("members:authority:withdrawn") :]
    assert "signoffs:signoff:placed" not in after


def test_a_withdrawal_waits_for_the_act_that_was_there_before(signed_for, monkeypatch):
    """Made certain: the act has read the authority and pauses; the withdrawal comes; the seat's lock orders them."""
    from portal.members.seats import authority

    claim, read, gone = standing_claim(signed_for), threading.Event(), threading.Event()
    views = authority.seat_views

    def slow(session, rows):
        found = views(session, rows)
        if threading.current_thread().name == "signing":
            read.set()
            gone.wait(1.5)
        return found

    monkeypatch.setattr(authority, "seat_views", slow)
    signing = threading.Thread(target=lambda: signed_for.sign(0), name="signing")
    signing.start()
    assert read.wait(10)
    withdraw(signed_for, claim)
    gone.set()
    signing.join(20)
    with db.get_database().readers() as session:
        kinds = list(session.scalars(sa.text("SELECT kind FROM log_entry ORDER BY position")))
    assert kinds.index("signoffs:signoff:placed") < kinds.index("members:authority:withdrawn")


def test_the_proof_of_another_round_signs_nothing(signed_for):
    from portal.core.actor import step_up_binding
    from portal.core.errors import StepUpRequiredError
    from portal.core.permissions import Permission

    member_id = signed_for.member_ids[0]
    stale = StepUpProof(Permission.signoff_place, step_up_binding("another round"), AT)
    signed_for.signatories[member_id] = replace(signed_for.signatories[member_id], proof=stale)
    with pytest.raises(StepUpRequiredError):
        signed_for.sign(0)
