"""Deliveries, responses and inquiries: permissions, visibility and log entries."""

import json
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit.models import LogEntry
from portal.core.actor import Actor
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.permissions import Role
from portal.correspondence import inquiries, service
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import Attachment
from portal.correspondence.inquiries import answer_inquiry, forward_inquiry, get_inquiry
from portal.correspondence.models import DeliveryChannel, DeliveryState, InquiryState
from tests.support.correspondence.rows import (
    AT,
    CorrespondenceFixture,
    create_correspondence_fixture,
    record_shared_response,
)

A = Assessment
PROOF = Attachment("受領書.pdf", digest_bytes(b"proof"))
SECRET_ADDRESS = "Legal Department, 1 Example Street"


def prepare_delivery(scenario: CorrespondenceFixture, **kw):
    arguments = {
        "issue_id": scenario.issue_id,
        "channel": DeliveryChannel.courier,
        "to_text": SECRET_ADDRESS,
        "note": "sent by Hanako",
    }
    return db.run(service.prepare_delivery, scenario.staff, **(arguments | kw))


def dispatch_delivery(scenario: CorrespondenceFixture):
    delivery = prepare_delivery(scenario)
    return db.run(
        service.dispatch_delivery, scenario.staff, delivery_id=delivery.id, at=AT, tracking="123-456"
    )


def respond(scenario: CorrespondenceFixture, actor: Actor | None = None, **kw):
    arguments = {
        "issue_id": scenario.issue_id,
        "received_at": AT,
        "from_text": "The addressee",
        "summary": "In part.",
        "assessed": {1: A.partly, 2: A.refused},
    }
    return db.run(record_shared_response, actor or scenario.staff, **(arguments | kw))


def overview(scenario: CorrespondenceFixture, actor: Actor, today: date = date(2026, 12, 1)):
    return db.read(service.get_correspondence, actor, campaign_id=scenario.campaign_id, today=today)


def read_log() -> list[tuple[str, dict]]:
    def query(session, _actor):
        rows = session.execute(sa.select(LogEntry.kind, LogEntry.content).order_by(LogEntry.position))
        return [(kind, content["payload"]) for kind, content in rows]

    from portal.core.actor import system_actor

    return db.read(query, system_actor(AT))


# --- deliveries -----------------------------------------------------------------------------------


@pytest.mark.variation
def test_delivery_steps_are_logged_without_personal_data(database) -> None:
    scenario = create_correspondence_fixture()
    delivery = dispatch_delivery(scenario)
    assert (delivery.state, delivery.tracking) == (DeliveryState.dispatched, "123-456")
    later = scenario.later(scenario.staff, days=2)
    confirmed = db.run(service.confirm_delivery, later, delivery_id=delivery.id, at=later.at, proof=PROOF)
    assert (confirmed.state, confirmed.proof, confirmed.confirmed_at) == (
        DeliveryState.confirmed,
        PROOF,
        later.at,
    )
    assert [kind for kind, _ in read_log()] == [
        f"correspondence:delivery:{verb}" for verb in ("prepared", "dispatched", "confirmed")
    ]
    assert read_log()[2][1]["proof"] == PROOF.digest
    # The recipient, tracking number and note may identify people, so they must not be logged.
    assert SECRET_ADDRESS not in json.dumps(read_log())
    assert "123-456" not in json.dumps(read_log())
    assert "Hanako" not in json.dumps(read_log())


@pytest.mark.variation
@pytest.mark.parametrize(
    ("steps", "allowed"),
    [
        (["dispatch", "confirm"], True),
        (["dispatch", "fail"], True),
        (["confirm"], False),
        (["fail"], False),
        (["dispatch", "dispatch"], False),
        (["dispatch", "confirm", "fail"], False),
        (["dispatch", "fail", "confirm"], False),
    ],
)
def test_delivery_allows_only_valid_state_transitions(
    correspondence_rows: CorrespondenceFixture, steps: list[str], allowed: bool
) -> None:
    delivery = prepare_delivery(correspondence_rows)
    calls = {
        "dispatch": (service.dispatch_delivery, {"at": AT, "slip": PROOF}),
        "confirm": (service.confirm_delivery, {"at": AT, "proof": None}),
        "fail": (service.fail_delivery, {"at": AT, "note": "refused at the door"}),
    }
    *before, last = steps
    for step in before:
        db.run(calls[step][0], correspondence_rows.staff, delivery_id=delivery.id, **calls[step][1])
    if allowed:
        db.run(calls[last][0], correspondence_rows.staff, delivery_id=delivery.id, **calls[last][1])
    else:
        with pytest.raises(Conflict):
            db.run(calls[last][0], correspondence_rows.staff, delivery_id=delivery.id, **calls[last][1])


def test_future_dispatch_and_confirmation_before_dispatch_are_rejected(
    correspondence_rows: CorrespondenceFixture,
) -> None:
    delivery = prepare_delivery(correspondence_rows)
    with pytest.raises(ValidationError):
        db.run(
            service.dispatch_delivery,
            correspondence_rows.staff,
            delivery_id=delivery.id,
            at=AT + timedelta(minutes=1),
            slip=PROOF,
        )
    db.run(service.dispatch_delivery, correspondence_rows.staff, delivery_id=delivery.id, at=AT, slip=PROOF)
    with pytest.raises(ValidationError):
        db.run(
            service.confirm_delivery,
            correspondence_rows.staff,
            delivery_id=delivery.id,
            at=AT - timedelta(days=1),
            proof=None,
        )


def test_unsealed_letter_cannot_have_deliveries_or_responses(
    correspondence_rows: CorrespondenceFixture,
) -> None:
    with pytest.raises(Conflict):
        prepare_delivery(correspondence_rows, issue_id=correspondence_rows.reserved_id)
    with pytest.raises(Conflict):
        respond(correspondence_rows, issue_id=correspondence_rows.reserved_id)


@pytest.mark.variation
@pytest.mark.parametrize("text", ["", "  ", "x" * 8_001])
def test_blank_or_overlong_delivery_recipient_is_rejected(
    correspondence_rows: CorrespondenceFixture, text: str
) -> None:
    with pytest.raises(ValidationError):
        prepare_delivery(correspondence_rows, to_text=text)


@pytest.mark.variation
@pytest.mark.parametrize("role", [Role.counsel, Role.officer, Role.auditor, Role.signatory])
def test_counsel_officer_auditor_and_signatory_cannot_prepare_a_delivery(
    correspondence_rows: CorrespondenceFixture, role: Role
) -> None:
    actor = (
        replace(correspondence_rows.staff, roles=frozenset({role}))
        if role != Role.signatory
        else correspondence_rows.one
    )
    with pytest.raises(Forbidden):
        db.run(
            service.prepare_delivery,
            actor,
            issue_id=correspondence_rows.issue_id,
            channel=DeliveryChannel.email,
            to_text="x",
        )


# --- responses ------------------------------------------------------------------------------------


@pytest.mark.variation
def test_response_updates_demand_status_and_is_logged(database) -> None:
    scenario = create_correspondence_fixture()
    late = date(2026, 12, 19)
    before = overview(scenario, scenario.staff, late).issues[0].demands
    assert [item.overdue for item in before] == [True, False]
    respond(scenario, file=PROOF)
    after = overview(scenario, scenario.one, late).issues[0]
    assert [(item.assessment, item.overdue) for item in after.demands] == [
        (A.partly, False),
        (A.refused, False),
    ]
    assert overview(scenario, scenario.staff, late).issues[0].responses[0].file == PROOF
    recorded, shared = read_log()
    assert shared == ("correspondence:response:shared", {"campaign": scenario.campaign_id})
    assert recorded == (
        "correspondence:response:recorded",
        {"issue": scenario.issue_id, "assessed": {"1": "partly", "2": "refused"}, "file": PROOF.digest},
    )


@pytest.mark.variation
def test_response_cannot_assess_an_unknown_demand(correspondence_rows: CorrespondenceFixture) -> None:
    with pytest.raises(ValidationError):
        respond(correspondence_rows, assessed={3: A.met})
    assert read_log() == []


@pytest.mark.variation
def test_recorded_response_cannot_be_updated(database) -> None:
    scenario = create_correspondence_fixture()
    respond(scenario)
    with pytest.raises(sa.exc.DBAPIError, match="append-only"), db.transaction() as session:
        session.execute(sa.text("UPDATE response SET summary = 'nothing'"))


@pytest.mark.variation
def test_member_cannot_record_a_response(correspondence_rows: CorrespondenceFixture) -> None:
    with pytest.raises(Forbidden):
        respond(correspondence_rows, correspondence_rows.one)


# --- what a member sees ---------------------------------------------------------------------------


def test_participant_sees_deliveries_without_staff_notes(correspondence_rows: CorrespondenceFixture) -> None:
    dispatch_delivery(correspondence_rows)
    (view,) = overview(correspondence_rows, correspondence_rows.one).issues[0].deliveries
    assert (view.to_text, view.tracking, view.note) == (SECRET_ADDRESS, "123-456", None)
    assert (
        overview(correspondence_rows, correspondence_rows.staff).issues[0].deliveries[0].note
        == "sent by Hanako"
    )


@pytest.mark.variation
def test_correspondence_lists_only_sealed_letters(correspondence_rows: CorrespondenceFixture) -> None:
    assert [item.issue.id for item in overview(correspondence_rows, correspondence_rows.staff).issues] == [
        correspondence_rows.issue_id
    ]


@pytest.mark.parametrize("who", ["declined", "stranger"])
def test_non_participant_cannot_read_correspondence_or_raise_an_inquiry(
    correspondence_rows: CorrespondenceFixture, who: str
) -> None:
    actor = getattr(correspondence_rows, who)
    delivery, response = dispatch_delivery(correspondence_rows), respond(correspondence_rows, file=PROOF)
    for use_case, arguments in (
        (
            service.get_correspondence,
            {"campaign_id": correspondence_rows.campaign_id, "today": date(2026, 12, 1)},
        ),
        (service.get_delivery, {"delivery_id": delivery.id}),
        (service.get_response, {"response_id": response.id}),
        (service.list_issue_demands, {"issue_id": correspondence_rows.issue_id}),
    ):
        with pytest.raises(NotFound):
            db.read(use_case, actor, **arguments)
    with pytest.raises(NotFound):
        db.run(inquiries.raise_inquiry, actor, campaign_id=correspondence_rows.campaign_id, text="Ours.")


# --- inquiries ------------------------------------------------------------------------------------


def raise_inquiry(scenario: CorrespondenceFixture):
    return db.run(
        inquiries.raise_inquiry,
        scenario.one,
        campaign_id=scenario.campaign_id,
        text="Our hero appears.",
        url="https://video.example/1",
    )


@pytest.mark.variation
def test_an_inquiry_is_forwarded_and_answered(database) -> None:
    scenario = create_correspondence_fixture()
    inquiry = raise_inquiry(scenario)
    db.run(forward_inquiry, scenario.staff, inquiry_id=inquiry.id)
    db.run(answer_inquiry, scenario.staff, inquiry_id=inquiry.id, answer="They removed it.")
    view = db.read(get_inquiry, scenario.one, inquiry_id=inquiry.id)
    assert (view.state, view.answer) == (InquiryState.answered, "They removed it.")
    assert [kind.rpartition(":")[2] for kind, _ in read_log()] == ["raised", "forwarded", "answered"]
    assert "hero" not in json.dumps(read_log())
    with pytest.raises(Conflict):
        db.run(forward_inquiry, scenario.staff, inquiry_id=inquiry.id)


def test_inquiry_is_hidden_from_other_members(correspondence_rows: CorrespondenceFixture) -> None:
    inquiry = raise_inquiry(correspondence_rows)
    with pytest.raises(NotFound):
        db.read(get_inquiry, correspondence_rows.other, inquiry_id=inquiry.id)
    assert overview(correspondence_rows, correspondence_rows.other).inquiries == ()
    assert [item.id for item in overview(correspondence_rows, correspondence_rows.one).inquiries] == [
        inquiry.id
    ]
    assert [item.id for item in overview(correspondence_rows, correspondence_rows.staff).inquiries] == [
        inquiry.id
    ]


def test_member_cannot_answer_and_staff_cannot_raise_an_inquiry(
    correspondence_rows: CorrespondenceFixture,
) -> None:
    inquiry = raise_inquiry(correspondence_rows)
    with pytest.raises(Forbidden):
        db.run(answer_inquiry, correspondence_rows.one, inquiry_id=inquiry.id, answer="Yes.")
    with pytest.raises(Forbidden):
        db.run(
            inquiries.raise_inquiry,
            correspondence_rows.staff,
            campaign_id=correspondence_rows.campaign_id,
            text="x",
        )


@pytest.mark.variation
@pytest.mark.parametrize(
    "url",
    ["javascript:alert(1)", "data:text/html,x", "video.example", "https://", "https://[x", "//x.example"],
)
def test_inquiry_url_must_be_an_absolute_web_url(
    correspondence_rows: CorrespondenceFixture, url: str
) -> None:
    with pytest.raises(ValidationError):
        db.run(
            inquiries.raise_inquiry,
            correspondence_rows.one,
            campaign_id=correspondence_rows.campaign_id,
            text="x",
            url=url,
        )


@pytest.mark.variation
def test_unknown_correspondence_ids_raise_not_found(correspondence_rows: CorrespondenceFixture) -> None:
    for use_case, arguments in (
        (service.get_delivery, {"delivery_id": "f" * 32}),
        (get_inquiry, {"inquiry_id": "f" * 32}),
        (service.get_response, {"response_id": "f" * 32}),
        (service.get_correspondence, {"campaign_id": "f" * 32, "today": datetime.now(UTC).date()}),
    ):
        with pytest.raises(NotFound):
            db.read(use_case, correspondence_rows.staff, **arguments)
