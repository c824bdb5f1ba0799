"""Run the demo campaign to its end: approved, countersigned, issued, published, delivered and answered."""

from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime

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
from portal.lib.storage.store import FileStore
from portal.members.seats.service import list_active_seats
from portal.rehearsal import scenario
from portal.signoffs.service import get_round_unchecked
from portal.signoffs.tally import get_verdict
from tests.support.correspondence.rows import record_shared_response
from tests.support.issuing import close_and_countersign, issue_letter
from tests.support.rows import query_column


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
    (round_id,) = query_column("SELECT id FROM round WHERE state = 'open'")
    signers = list(_signatories())
    for actor in signers:
        if not db.fetch(get_verdict, round_id, actor.at).reached:
            _approve(actor, round_id)
    round_ = db.fetch(get_round_unchecked, round_id)
    close_and_countersign(round_, _staff(Role.case_manager), _staff(Role.officer))
    return round_.letter_id, signers


def _signatories() -> Iterator[Actor]:
    """Yield an actor for each member's signatory."""
    for member_id in query_column("SELECT id FROM member ORDER BY id"):
        seats = db.fetch(list_active_seats, member_id, Role.signatory)
        yield from (scenario.actor_for_seat(seat, datetime.now(UTC)) for seat in seats[:1])


def _staff(role: Role) -> Actor:
    """Return an actor for the staff user with *role* who has the fewest other roles."""
    seats = db.fetch(list_active_seats, None, role)
    return scenario.actor_for_seat(min(seats, key=lambda seat: len(seat.roles)), datetime.now(UTC))


def _approve(actor: Actor, round_id: str) -> None:
    with suppress(PortalError):  # Not on the roll, or has not submitted its works.
        scenario.approve_round(actor, round_id)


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
        record_shared_response,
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
    offer_clip(
        member, campaign_id, db.read(offers.list_own_titles, member, campaign_id=campaign_id)[0], files
    )
    db.run(forward_inquiry, staff, inquiry_id=inquire(member, campaign_id, files, "https://video.example/1"))
    db.run(mandates.set_mandate, member, campaign_id=campaign_id, given=True)
    correction = {
        "en": "Exhibit 2 was captured a day later.",
        "ja": "証拠2の取得日は、正しくはその翌日です。",
    }
    db.run(supplements.add_notice, staff, issue_id=issue_id, kind="correction", text=correction)


def offer_clip(member: Actor, campaign_id: str, work: str, files: FileStore) -> str:
    """Offer a clip of *work* as evidence, and return the offer's ID."""
    clip = {"captured_at": member.at, "data": b"offered clip", "file_name": "clip.mp4"}
    return db.run(offers.offer_evidence, member, campaign_id=campaign_id, work=work, files=files, **clip)


def inquire(member: Actor, campaign_id: str, files: FileStore, url: str | None = None) -> str:
    """Raise an inquiry with a clip, and return its ID."""
    clips = [Attachment("clip.mp4", files.put(b"clip"))]
    return db.run(
        raise_inquiry, member, campaign_id=campaign_id, text="Our hero.", url=url, exhibits=clips
    ).id
