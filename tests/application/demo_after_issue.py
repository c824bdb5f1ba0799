"""Run the demo campaign to its end: approved, countersigned, issued, published, delivered and answered."""

from collections.abc import Iterator
from datetime import UTC, datetime

import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.core.actor import Actor
from portal.core.errors import PortalError
from portal.core.permissions import Role
from portal.correspondence import service as correspondence
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import Attachment
from portal.correspondence.entries import add_note
from portal.correspondence.escalation import mandates
from portal.correspondence.inquiries import forward_inquiry, raise_inquiry
from portal.correspondence.models import DeliveryChannel
from portal.drafting.composition.brief import Brief, brief_from_toml
from portal.drafting.wizard import examples
from portal.evidence import offers
from portal.letters import service as letters
from portal.letters import supplements
from portal.members.seats.service import list_active_seats
from portal.rehearsal import scenario
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.tally import get_verdict
from tests.support.issuing import issue_letter


def load_example_brief() -> Brief:
    """Return the demo's brief, with its four exhibits."""
    return brief_from_toml(
        examples.load_example_brief("brief.toml", datetime.now(UTC).date()).encode(), "brief.toml"
    )


def finish_demo_campaign(app: Flask) -> None:
    """Approve, countersign, issue and publish the demo's letter, and add its correspondence."""
    installation, worker = app.extensions["rensho-installation"], app.extensions["rensho-worker"]()
    letter_id, signers = approve_and_countersign()
    issue = issue_letter(_staff(Role.case_manager), letter_id, installation, worker)
    db.run(letters.publish_issue, _staff(Role.case_manager), issue_id=issue.id)
    _correspond(app, issue.id, signers[0])
    worker.drain(datetime.now(UTC))


def approve_and_countersign() -> tuple[str, list[Actor]]:
    """Approve until the quorum is met, then countersign. Return the letter's ID and all signatories."""
    with db.get_database().read.connect() as connection:
        round_id, letter_id = connection.execute(
            sa.text("SELECT id, letter_id FROM round WHERE state = 'open'")
        ).one()
    signers = list(_signatories())
    for actor in signers:
        if not db.read(lambda session, actor: get_verdict(session, round_id, actor.at), actor).reached:
            _approve(actor, round_id)
    staff, officer = _staff(Role.case_manager), _staff(Role.officer)
    round_ = db.run(close_round, staff, round_id=round_id)
    digests = {"revision_digest": round_.revision_digest, "frame_digest": round_.frame_digest}
    db.run(countersign_letter, officer, round_id=round_id, **digests)
    return letter_id, signers


def _signatories() -> Iterator[Actor]:
    """Yield an actor for each member's signatory."""
    with db.get_database().read.connect() as connection:
        ids = connection.scalars(sa.text("SELECT id FROM member ORDER BY id")).all()
    for member_id in ids:
        seats = db.fetch(list_active_seats, member_id, Role.signatory)
        yield from (scenario.actor_for_seat(seat, datetime.now(UTC)) for seat in seats[:1])


def _staff(role: Role) -> Actor:
    """Return an actor for the staff user with *role* who has the fewest other roles."""
    seats = db.fetch(list_active_seats, None, role)
    return scenario.actor_for_seat(min(seats, key=lambda seat: len(seat.roles)), datetime.now(UTC))


def _approve(actor: Actor, round_id: str) -> None:
    try:
        scenario.approve_round(actor, round_id)
    except PortalError:  # Not on the roll, or has not submitted its works.
        return


def _correspond(app: Flask, issue_id: str, member: Actor) -> None:
    """Add a delivery on each channel, a response, an inquiry, a mandate and a correction."""
    staff = _staff(Role.case_manager)
    files = app.extensions["rensho-installation"].files
    for channel in DeliveryChannel:
        delivery = db.run(
            correspondence.prepare_delivery,
            staff,
            issue_id=issue_id,
            channel=channel,
            to_text="1 Model Way",
            note="The counter copy.",
        )
        if channel is not DeliveryChannel.agent:
            db.run(
                correspondence.dispatch_delivery,
                staff,
                delivery_id=delivery.id,
                at=staff.at,
                tracking="123-456",
            )
        if channel is DeliveryChannel.courier:
            receipt = Attachment("受領書.pdf", files.put(b"receipt"))
            db.run(
                correspondence.confirm_delivery, staff, delivery_id=delivery.id, at=staff.at, proof=receipt
            )
        if channel is DeliveryChannel.email:
            db.run(
                correspondence.fail_delivery,
                staff,
                delivery_id=delivery.id,
                at=staff.at,
                note="Came back unopened.",
            )
    demands = db.read(correspondence.list_issue_demands, staff, issue_id=issue_id)
    assessed = {demand.number: Assessment.refused for demand in demands}
    assessed[demands[0].number] = Assessment.partly
    db.run(
        correspondence.record_response,
        staff,
        issue_id=issue_id,
        received_at=staff.at,
        from_text="The addressee",
        summary="In part.",
        assessed=assessed,
        file=Attachment("answer.pdf", files.put(b"answer")),
    )
    campaign_id = db.read(letters.get_issue, staff, issue_id).campaign_id
    minutes = Attachment("minutes.pdf", files.put(b"minutes"))
    db.run(add_note, staff, campaign_id=campaign_id, at=staff.at, text="In part.", file=minutes)
    db.run(
        offers.offer_evidence,
        member,
        campaign_id=campaign_id,
        work=db.read(offers.list_own_titles, member, campaign_id=campaign_id)[0],
        captured_at=member.at,
        data=b"offered clip",
        file_name="clip.mp4",
        files=files,
    )
    inquiry = db.run(
        raise_inquiry,
        member,
        campaign_id=campaign_id,
        text="Our hero.",
        url="https://video.example/1",
        exhibits=[Attachment("clip.mp4", files.put(b"clip"))],
    )
    db.run(forward_inquiry, staff, inquiry_id=inquiry.id)
    db.run(mandates.set_mandate, member, campaign_id=campaign_id, given=True)
    correction = {
        "en": "Exhibit 2 was captured a day later.",
        "ja": "証拠2の取得日は、正しくはその翌日です。",
    }
    db.run(supplements.add_notice, staff, issue_id=issue_id, kind="correction", text=correction)
