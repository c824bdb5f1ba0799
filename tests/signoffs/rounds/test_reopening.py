"""Staff can reopen an approved round until the first countersignature."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from threading import Barrier

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, ValidationError
from portal.letters.timeline import list_campaign_events
from portal.members.company_emails import CompanyEmail, email_company
from portal.members.dto import Recipient
from portal.signoffs.countersigning.service import return_letter_to_drafting
from portal.signoffs.quorum.rules import parse_rule
from portal.signoffs.rounds import closing, progress, reminders, reopening
from portal.signoffs.signed_works.snapshots import list_snapshots
from tests.support.factories import configure
from tests.support.queued_mail import list_mail
from tests.support.scenario import AT, DEADLINE
from tests.support.scenarios import voting_site

DAY = timedelta(days=1)


@pytest.fixture
def approved(scenario):
    scenario.open(pause_at_deadline=True)
    scenario.carry(0, 1)
    return scenario


def reopen(scenario, actor=None, deadline=DEADLINE + DAY, **options):
    actor = actor or scenario.staff
    return db.run(reopening.reopen_round, actor, round_id=scenario.round.id, deadline=deadline, **options)


def count_queued_requests():
    query = "SELECT count(*) FROM message WHERE template = 'signoffs/countersign' AND state = 'queued'"
    return db.fetch(lambda session: session.scalar(sa.text(query)))


def test_reopened_round_waits_for_its_deadline_and_asks_the_officers_again(approved):
    assert not db.fetch(reopening.could_lose_quorum, approved.round.id, AT)
    with pytest.raises(Conflict, match="can still reopen"):
        approved.sign(2)
    reopen(approved, deadline=AT + DAY)
    assert count_queued_requests() == 0
    approved.sign(2)
    assert closing.close_due_rounds(system_actor(AT)) == 0
    assert db.read(progress.list_rounds_to_report, system_actor(AT)) == ()
    assert closing.close_due_rounds(system_actor(AT + DAY)) == 1
    assert count_queued_requests() == 2
    assert [len(item.approvals) for item in db.fetch(list_snapshots, approved.round.id)] == [3]
    campaign = db.fetch(campaigns.load_campaign, approved.campaign_id)
    events = db.read(list_campaign_events, approved.staff, campaign, (), [approved.now()])
    assert [event.what.render("en") for event in events[-3:]] == [
        "Vote 1 passed",
        "Signing reopened",
        "Vote 1 passed",
    ]
    approved.countersign()
    assert count_queued_requests() == 0
    assert len(approved.freeze().signoffs) == 3


@pytest.mark.parametrize("is_cancelled", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_stale_page_cannot_countersign_or_send_back(approved, is_cancelled):
    round_id = reopen(approved).id
    if is_cancelled:
        db.run(closing.cancel_round, approved.staff, round_id=round_id, reason="A new fact.")
    assert approved.now().countersigning is None
    with pytest.raises(Conflict):
        approved.countersign()
    with pytest.raises(Conflict):
        db.run(return_letter_to_drafting, approved.officers[0], round_id=round_id, reason="No.")


@pytest.mark.variation
@pytest.mark.parametrize("notify", [False, True])
def test_only_unanswered_companies_are_emailed_and_only_on_request(approved, notify):
    reopen(approved, notify=notify)
    assert [context["reader"] for _, context in list_mail("signoffs/reopened")] == ["Signatory 2"] * notify
    assert reminders.send_due_reminders(system_actor(DEADLINE)) == notify


def test_reopening_needs_permission_a_future_deadline_and_a_closed_round(approved):
    with pytest.raises(Forbidden):
        reopen(approved, approved.officers[0])
    with pytest.raises(ValidationError):
        reopen(approved, deadline=AT)
    reopen(approved)
    with pytest.raises(Conflict, match="has not closed"):
        reopen(approved)


@pytest.mark.parametrize(("assurance", "pauses"), [("strict", True), ("standard", False)])
def test_final_deadline_cannot_be_reopened(scenario, pauses):
    scenario.open(pause_at_deadline=pauses)
    scenario.carry()
    with pytest.raises(Conflict, match="final deadline"):
        reopen(scenario)


@pytest.mark.variation
def test_late_decline_can_cost_the_quorum(scenario):
    parts = [{"kind": "count", "at_least": 1}, {"kind": "declines_at_most", "at_most": 0}]
    scenario.open({**parse_rule("1"), "condition": {"kind": "all", "of": parts}}, pause_at_deadline=True)
    scenario.sign(0)
    assert db.fetch(reopening.could_lose_quorum, scenario.round.id, DEADLINE)
    reopen(scenario, scenario.at(scenario.staff, DEADLINE))  # The worker has not closed it yet.
    scenario.sign(1, "decline", reason="No.", at=DEADLINE)
    closing.close_due_rounds(system_actor(DEADLINE + DAY))
    assert scenario.now().is_paused


def test_separation_of_duties_covers_earlier_closings_and_reopenings(scenario):
    configure(officers_apart=True)
    closer, reopener = (replace(scenario.staff, person_id=actor.person_id) for actor in scenario.officers)
    scenario.open("1", pause_at_deadline=True)
    scenario.sign(0)
    db.run(closing.close_round, closer, round_id=scenario.round.id)
    reopen(scenario, reopener, deadline=DEADLINE)
    scenario.carry(1)
    for officer in (0, 1):
        with pytest.raises(Forbidden):
            scenario.countersign(officer)


@pytest.mark.both_databases
def test_exactly_one_of_reopening_and_countersigning_wins(scenario):
    scenario.open(pause_at_deadline=True, officers_needed=2)
    scenario.carry()
    barrier = Barrier(2)

    def attempt(action):
        barrier.wait()
        try:
            return bool(action())
        except Conflict:
            return False

    with ThreadPoolExecutor(2) as pool:
        reopened, countersigned = pool.map(attempt, (lambda: reopen(scenario), scenario.countersign))
    assert reopened != countersigned
    assert scenario.now().state == ("open" if reopened else "carried")
    if reopened:
        scenario.carry(0)
        scenario.countersign()
    with pytest.raises(Conflict, match="has countersigned"):
        reopen(scenario)


def test_officer_who_also_signs_for_a_company_is_emailed_once(database):
    readers = [
        Recipient("officer", "Chair@press.example", "en", "Chair", {}),
        Recipient("signer", "chair@press.example", "en", "Chair", {"en": "Press"}),
        Recipient("staff", "office@fca.example", "en", "Secretary", {}),
    ]
    db.run(
        email_company, system_actor(AT), "letters/issued", [CompanyEmail(one.id, one, {}) for one in readers]
    )
    assert set(dict(list_mail("letters/issued"))) == {"chair@press.example", "office@fca.example"}


@pytest.mark.integration
def test_pages_point_to_reopening_and_never_reopen_by_accident(site):
    scenario, status = site.scenario, f"/rounds/{voting_site.open_vote(site, pause_at_deadline=True)}"
    deadline, path = f"{scenario.carry(0, 1).deadline + DAY:%Y-%m-%dT%H:%M}", f"{status}/deadline"
    assert "(office@fca.example) to reopen" in site.get(site.member(2), f"{status}/sign")
    assert "Keep the signatures, and ask the letter managers" in site.get(scenario.officers[0], status)
    site.post(scenario.staff, path, 422, page=status, deadline=deadline, reason="An extension, posted late.")
    assert site.post(scenario.staff, f"{path}?next=//other.example", deadline=deadline).location == status
    site.get(scenario.staff, f"{path}?next={status}", 303)
    scenario.carry(2)
    scenario.countersign()
    assert "An officer has countersigned" in site.get(scenario.staff, path)
