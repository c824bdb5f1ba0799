"""A case's events and demands across its letters, and staff's notes and corrections."""

import io
from dataclasses import replace
from datetime import date, timedelta

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.models import Stage
from portal.core.digest import digest_of
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.ids import new_id
from portal.correspondence import chronology, entries, service, visibility
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import ManualDelivery
from portal.correspondence.inquiries import raise_inquiry
from portal.correspondence.models import DeliveryChannel
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.correspondence.rows import (
    AT,
    PROJECTION,
    create_correspondence_fixture,
    record_shared_response,
)
from tests.support.rows import insert

DAY = timedelta(days=1)
NOW = AT + 20 * DAY


class Case:
    """The first letter demands "Stop." by 18 December and "Explain." It is now 21 December."""

    def __init__(self, scenario):
        self.scenario, self.first = scenario, scenario.issue_id
        self.staff, self.member = replace(scenario.staff, at=NOW), replace(scenario.one, at=NOW)

    def run(self, use_case, actor=None, **arguments):
        return db.run(use_case, actor or self.staff, campaign_id=self.scenario.campaign_id, **arguments)

    def read(self, actor=None, **arguments):
        return self.run(chronology.get_chronology, actor, zone="Asia/Tokyo", **arguments)

    def list_outcomes(self):
        return [status.assessment for status in self.read().view.demands]

    def follow_up(self, *texts, due="2026-12-25", subject="Follow-up to ABC-2026-0001", state="sealed"):
        """Store a letter of 10 December, issued in Tokyo, and return its ID."""
        blocks = [
            {"id": f"d{n}", "kind": "demand", "number": n, "text": text, "deadline": due}
            for n, text in enumerate(texts, 1)
        ]
        projection = PROJECTION | {
            "date": "2026-12-10",
            "time_zone": "Asia/Tokyo",
            "subject": {"en": subject},
            "sections": {"en": [{"id": "demands", "heading": "", "blocks": blocks}]},
        }
        id_, scope = new_id(), {"campaign_id": self.scenario.campaign_id}

        def write(session, _actor):
            insert(session, "letter", id=id_, number=3, **scope)
            insert(session, "round", id=id_)
            insert(
                session,
                "letter_issue",
                id=id_,
                letter_id=id_,
                round_id=id_,
                state=state,
                record={"signatories": {"named": []}},
                reference="ABC-2026-0003",
                reserved_at=AT + 9 * DAY,
                sealed_at=AT + 9 * DAY,
                **scope,
            )
            insert(
                session,
                "letter_edition",
                issue_id=id_,
                edition="public",
                projection=projection,
                file_digest=digest_of(id_),
            )

        db.run(write, self.staff)
        return id_

    def reply(self, issue_id, *outcomes, at=NOW):
        assessed = dict(enumerate(map(Assessment, outcomes), 1))
        return db.run(
            record_shared_response,
            self.staff,
            issue_id=issue_id,
            received_at=at,
            from_text="Legal",
            summary="Our answer.",
            assessed=assessed,
        ).id

    def send(self, at=AT):
        sent = ManualDelivery(channel=DeliveryChannel.post, to_text="1 Example Street", at=at)
        return db.run(service.record_delivery, self.staff, issue_id=self.first, sent=sent).id


@pytest.fixture
def case(correspondence_rows):
    return Case(correspondence_rows)


def test_renumbered_demand_shares_its_outcome_between_letters(case):
    case.reply(case.first, "unanswered", "refused", at=AT)
    second = case.follow_up("Explain.", "Stop.")
    case.reply(second, "unanswered", "met")
    assert case.list_outcomes() == ["met", "refused"]
    letter = db.read(service.get_issue_correspondence, case.staff, issue_id=second, today=NOW.date())
    assert [(item.demand.number, item.assessment) for item in letter.demands] == [(1, "refused"), (2, "met")]
    assert not case.read(today=date(2027, 1, 1)).view.issues[0].demands[0].overdue


@pytest.mark.variation
@pytest.mark.parametrize(
    ("due", "state", "current"), [(25, "sealed", 25), (15, "sealed", 18), (25, "withdrawn", 18)]
)
def test_follow_up_in_force_extends_a_deadline_but_never_shortens_it(case, due, state, current):
    case.follow_up("Stop.", due=f"2026-12-{due}", state=state)
    status = case.read().view.demands[0]
    assert (status.demand.deadline.day, status.current_deadline.day) == (18, current)
    assert status.overdue == (current < NOW.day)


@pytest.mark.variation
def test_rejected_demand_is_overdue_until_its_follow_up_is_answered(case):
    case.reply(case.first, "refused", "met", at=AT)
    case.follow_up("Stop.", "Explain.", due="2026-12-20")
    assert [status.overdue for status in case.read().view.demands] == [True, False]
    case.reply(case.first, "refused", "unanswered")
    assert [status.overdue for status in case.read().view.demands] == [False, False]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("texts", "subject"),
    [(["Stop it."], "ABC-2026-0001"), (["Stop."], "Another product"), (["Stop.", "Stop."], "ABC-2026-0001")],
)
def test_different_demands_are_not_merged(case, texts, subject):
    case.reply(case.first, "met", "met")
    case.follow_up(*texts, subject=subject)
    assert case.list_outcomes() == ["met", "met", "unanswered"]


def test_staff_match_and_separate_demands(case):
    case.reply(case.first, "partly", "refused")
    second = case.follow_up("Cease at once.", "Explain.")

    def link(number, repeats, actor=case.staff):
        db.run(entries.link_demand, actor, issue_id=second, number=number, repeats=repeats)

    for key in (f"{case.first}-2", f"{second}-1", "unknown"):
        with pytest.raises(Conflict):
            link(1, key)
    with pytest.raises(NotFound):
        link(3, "")
    with pytest.raises(Forbidden):
        link(1, "", case.member)
    link(1, f"{case.first}-1")
    assert case.list_outcomes() == ["partly", "refused"]
    link(2, "")
    assert case.list_outcomes() == ["partly", "refused", "unanswered"]


def test_voided_entries_count_nowhere_and_only_staff_see_them(case):
    kept = case.reply(case.first, "refused", "unanswered", at=AT)
    delivery, reply = case.send(), case.reply(case.first, "met", "met")
    mistakes = [delivery, reply, case.run(entries.add_note, at=NOW, text="We met.")]
    for entry_id in mistakes:
        case.run(entries.void_entry, entry_id=entry_id, reason="Wrong case.")
    assert case.list_outcomes() == ["refused", "unanswered"]
    assert case.read().view.issues[0].needs_sending
    assert not db.fetch(visibility.is_delivered, case.first)
    assert [event.entry_id for event in case.read().events if event.void_reason == "Wrong case."] == mistakes
    for events in (case.read(case.member).events, case.read().external_events):
        assert [event.entry_id for event in events if event.entry_id] == [kept]
    with pytest.raises(NotFound):
        db.read(service.get_response, case.member, response_id=reply)
    with pytest.raises(Conflict):
        db.run(service.confirm_delivery, case.staff, delivery_id=delivery, at=NOW, proof=None)
    for error, actor, entry_id, reason in (
        (Conflict, None, reply, "Again."),
        (ValidationError, None, kept, " "),
        (NotFound, None, new_id(), "Unknown."),
        (Forbidden, case.member, kept, "Not mine."),
    ):
        with pytest.raises(error):
            case.run(entries.void_entry, actor, entry_id=entry_id, reason=reason)


def test_each_reader_gets_only_its_events_in_the_associations_time_zone(case):
    case.run(entries.add_note, at=AT - 90 * DAY, text="We telephoned.")
    case.send()
    case.reply(case.first, "met", "met", at=AT.replace(day=14, hour=22))
    case.run(raise_inquiry, case.member, text="Our hero.")

    def list_days(events):
        return [(event.kind, event.at.day) for event in events]

    shared = [("sent", 1), ("response", 15), ("deadline", 18)]
    assert list_days(case.read().events) == [("note", 2), *shared, ("enquiry", 21)]
    assert list_days(case.read(case.member).events) == [*shared, ("enquiry", 21)]
    assert list_days(case.read(replace(case.scenario.other, at=NOW)).events) == shared
    assert list_days(case.read().external_events) == shared
    assert not any(event.details for event in case.read().external_events)


@pytest.mark.variation
def test_impossible_dates_are_rejected(case):
    second, midnight = case.follow_up("Stop."), AT.replace(day=9, hour=15)
    delivery = case.send(AT + 2 * DAY)
    for attempt in (
        lambda: case.reply(second, "met", at=midnight - timedelta(minutes=1)),
        lambda: case.reply(second, "met", at=NOW + DAY),
        lambda: case.send(AT - DAY),
        lambda: case.run(entries.add_note, at=NOW + DAY, text="We will meet."),
        lambda: db.run(service.fail_delivery, case.staff, delivery_id=delivery, at=AT, note="Returned."),
    ):
        with pytest.raises(ValidationError):
            attempt()
    case.reply(second, "met", at=midnight)
    assert [event.kind for event in case.read().events if event.issue.id == second] == ["issued", "response"]


@pytest.mark.variation
def test_case_moves_between_talks_and_litigation_and_keeps_every_move(case):
    stages = ["settlement", "litigation", "settlement", "litigation"]
    for n, stage in enumerate(stages):
        case.run(
            campaigns.move_stage,
            replace(case.staff, at=AT + n * DAY),
            stage=Stage(stage),
            reason=stage,
        )
    reasons = [event.staff_note for event in case.read().events if event.kind == "stage"]
    assert [reason for reason in reasons if reason in stages] == stages


def test_delivery_tab_adds_notes_matches_demands_and_voids_entries(app):
    case = Case(create_correspondence_fixture())
    staff, member = client_with_new_seat(app, case.staff), client_with_new_seat(app, case.member)
    base = f"/campaigns/{case.scenario.campaign_id}"
    tab, second = f"{base}/correspondence", case.follow_up("Cease.")
    rejected = submit(staff, f"{base}/notes/new", at="2099-01-01T10:00", text="We met.")
    assert (rejected.status_code, "We met." in rejected.text) == (422, True)
    submit(
        staff,
        f"{base}/notes/new",
        at="2026-10-01T10:00",
        text="We met.",
        file=(io.BytesIO(b"Minutes"), "a.txt"),
    )
    entry = f"{base}/entries/{case.read().events[0].entry_id}"
    assert staff.get(f"{entry}/file").data == b"Minutes"
    assert member.get(f"{entry}/file").status_code == 404
    assert "We met." not in member.get(tab).text
    submit(staff, f"{entry}/void", reason="Wrong case.")
    submit(staff, f"/issues/{second}/demands/match", on=tab, number="1", repeats=f"{case.first}-1")
    case.send()
    page = staff.get(tab).text
    for text in ("We met.", "Wrong case.", "Dispatched", "Also demand 1 in ABC-2026-0003"):
        assert text in page


def test_demands_that_share_a_deadline_share_its_event(case):
    case.follow_up("Pay.", "Apologise.", due="2026-12-19")
    assert [event.message.render("en") for event in case.read().events if event.kind == "deadline"][1:] == [
        "ABC-2026-0003: deadline for demands 1, 2"
    ]


def test_response_lists_only_the_demands_that_it_answers(case):
    case.reply(case.first, "refused", "partly", at=AT)
    case.reply(case.first, "unanswered", "met")
    outcomes = case.read(case.member).latest_response.details[2:]
    assert [outcome.render("en") for outcome in outcomes] == ["Demand 2: Met"]
