"""The staff's list of letters."""

import re
from dataclasses import replace
from datetime import date

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.core.digest import digest_of
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence import service as correspondence
from portal.correspondence.dto import ManualDelivery
from portal.correspondence.models import DeliveryChannel
from portal.document.document import Document
from portal.drafting.follow_ups import create_follow_up_letter
from portal.home import letter_list
from portal.home.views import index as home
from portal.signoffs.rounds.closing import abandon_letter, close_round
from tests.bench.query_counter import count_queries
from tests.support.html_checks import page, text_of
from tests.support.scenario import build_scenario, create_test_campaign
from tests.support.sessions import client_for

pytestmark = pytest.mark.variation


def add_campaign(staff, title):
    return db.run(
        campaigns.create_campaign, staff, title={"en": title}, summary={}, addressee={"names": {"en": "Labs"}}
    )


def list_rows(client, path="/"):
    return [text_of(row) for row in page(client.get(path).text).iterfind(".//ul[@class='letters']/li")]


def test_row_shows_stage_progress_and_one_button(app):
    scenario = build_scenario(3)
    scenario.submissions.clear()
    scenario.open("2/3")
    scenario.sign(0)
    add_campaign(scenario.staff, "Harbour fees")
    staff = client_for(app, scenario.staff.person_id)
    draft, signing = sorted(list_rows(staff), reverse=True)
    assert re.search("Harbour fees.*Labs.*Draft.*Write letter", draft)
    assert re.search("Out for signature.*1 of 3 signed.*Quorum: 2", signing)
    assert "View status" not in draft
    assert signing.endswith("View status")


def test_discarded_letter_is_not_listed_and_queries_are_bounded_by_page(app, monkeypatch):
    monkeypatch.setattr(home, "_LETTERS_PER_PAGE", 1)
    scenario = build_scenario(2)
    staff = client_for(app, scenario.staff.person_id)
    list_rows(staff)  # The first request of a session runs additional statements.
    with count_queries() as one_letter:
        list_rows(staff)
    _, letter_id = db.run(create_test_campaign, scenario.staff, member_ids=[])
    assert "page=2" in staff.get("/").text
    db.run(abandon_letter, scenario.staff, letter_id=letter_id)
    with count_queries() as two_letters:
        [first] = list_rows(staff)
    assert "Discarded" not in first
    assert "page=2" not in staff.get("/").text
    assert two_letters.statements == one_letter.statements


@pytest.mark.integration
def test_issued_letter_is_finished_once_it_is_delivered(app_and_letter):
    app, letter = app_and_letter
    staff = client_for(app, letter.scenario.staff.person_id)
    assert "No pending tasks" not in staff.get("/").text
    actor = letter.scenario.staff
    delivery = letter.run(correspondence.prepare_delivery, channel=DeliveryChannel.courier, to_text="Labs")
    db.run(correspondence.dispatch_delivery, actor, delivery_id=delivery.id, at=actor.at, tracking="123-456")
    assert letter.letter.reference in staff.get("/").text.partition("No pending tasks")[2]


@pytest.mark.integration
def test_row_names_the_follow_up_whose_state_it_shows(app_and_letter):
    app, letter = app_and_letter
    staff, text = (
        letter.scenario.staff,
        Document(languages=("en",), prevails="en", subject={"en": "Follow-up: fees"}, sections={"en": ()}),
    )
    db.run(create_follow_up_letter, staff, letter_id=letter.letter.letter_id, text=text)
    (row,) = list_rows(client_for(app, staff.person_id))
    assert re.search("Follow-up: fees.*Draft", row)


def copy_issued_letter(session, _actor, issue, number):
    """Copy an issued letter's rows into a new campaign, which is much faster than sealing another."""
    ids = {key: new_id() for key in (issue.campaign_id, issue.letter_id, issue.round_id, issue.id)}
    for name in ("campaign", "letter", "round", "letter_issue", "letter_edition"):
        table = db.Base.metadata.tables[name]
        for row in (
            session.execute(sa.select(table).where(table.primary_key.columns[0].in_(ids))).mappings().all()
        ):
            values = {key: ids.get(str(value), value) for key, value in row.items()}
            unique = {"reference": f"COPY-{number}", "file_digest": digest_of(new_id())}
            session.execute(
                table.insert().values(values | {key: unique[key] for key in unique if key in row})
            )


@pytest.mark.integration
def test_twenty_issued_letters_take_as_many_statements_as_two(app_and_letter):
    app, letter = app_and_letter
    staff, counts = client_for(app, letter.scenario.staff.person_id), []
    for numbers in ([2], range(3, 21)):
        for number in numbers:
            db.run(copy_issued_letter, letter.scenario.staff, issue=letter.letter, number=number)
        list_rows(staff)  # The first request of a session runs additional statements.
        with count_queries() as queries:
            rows = list_rows(staff)
        assert sum(" signatories" in row and "Send to recipient" in row for row in rows) == numbers[-1]
        counts.append(queries.statements)
    assert counts[0] == counts[1] <= 29


def test_new_officer_is_taken_only_to_a_letter_that_awaits_them(app_and_letter):
    app, letter = app_and_letter
    scenario = letter.scenario
    officer = client_for(app, scenario.officers[0].person_id)
    assert officer.get("/?countersign=1").location == "/"
    letter.start_supplement()
    scenario.open("1")
    scenario.sign(3)
    db.run(close_round, scenario.staff, round_id=scenario.round.id)
    assert officer.get("/?countersign=1").location == f"/rounds/{scenario.round.id}"
    assert client_for(app, scenario.staff.person_id).get("/?countersign=1").location == "/"


def test_countersignature_precedes_a_bounce_that_the_officer_cannot_resend(app_and_letter):
    _, letter = app_and_letter
    scenario = letter.scenario
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text="1 Model Way", at=scenario.staff.at)
    delivery = letter.run(correspondence.record_delivery, sent=sent)
    db.run(correspondence.fail_delivery, scenario.staff, delivery_id=delivery.id, at=sent.at, note="Returned")
    letter.start_supplement()
    scenario.open("1")
    scenario.sign(3)
    db.run(close_round, scenario.staff, round_id=scenario.round.id)

    def get_first_task(*roles):
        actor = replace(scenario.staff, roles=frozenset(roles))
        [row] = db.read(letter_list.load_rows, actor, [scenario.campaign_id], sent.at.date())
        return row.tasks[0].label.render("en")

    assert get_first_task(Role.officer) == "Review and countersign"
    assert get_first_task(Role.officer, Role.case_manager) == "Send to recipient"


@pytest.mark.integration
def test_issued_letter_has_the_same_tasks_when_loaded_with_others(app_and_letter):
    _, letter = app_and_letter
    arguments = (letter.scenario.staff, [letter.letter.campaign_id], date(2099, 1, 1))
    [alone] = db.read(letter_list.load_rows, *arguments)
    [together] = db.read(letter_list.load_rows, *arguments, with_rounds=False)
    assert alone.tasks
    assert (together.tasks, together.total, together.status.issue) == (
        alone.tasks,
        alone.total,
        replace(alone.status.issue, editions=alone.status.issue.editions[:1]),
    )


def test_row_of_an_issued_letter_ignores_the_recipient_of_a_discarded_one(app_and_letter):
    app, issued = app_and_letter
    db.run(abandon_letter, issued.scenario.staff, letter_id=issued.start_related_letter("Vantix Ltd"))
    [row] = list_rows(client_for(app, issued.scenario.staff.person_id))
    assert issued.letter.editions[0].projection["addressee"]["names"]["en"] in row


def test_task_for_an_earlier_letter_names_it_and_its_recipient(app_and_letter, monkeypatch):
    app, issued = app_and_letter
    scenario, first = issued.scenario, issued.letter
    issued.run(
        correspondence.record_delivery,
        sent=ManualDelivery(channel=DeliveryChannel.post, to_text="1 Model Way", at=scenario.staff.at),
    )
    issued.issue_to("The Ministry", 0)
    issued.start_supplement()
    scenario.open("1")
    scenario.sign(3)
    db.run(close_round, scenario.staff, round_id=scenario.round.id)
    monkeypatch.setattr(home, "get_association_date", lambda: date(2099, 1, 1))
    [row] = list_rows(client_for(app, scenario.officers[0].person_id))
    cited = re.escape(f"{first.reference} to {first.editions[0].projection['addressee']['names']['en']}")
    assert re.search(rf"To: The Ministry.* Supplement to {cited}: .* Overdue {cited}: \d+ demand", row)
    assert "Overdue Supplement" not in row
