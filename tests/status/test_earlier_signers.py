"""What staff and a company see when the company has signed only an earlier revision."""

from dataclasses import replace
from datetime import timedelta

import lxml.html
import pytest
from flask import render_template_string

from portal import db
from portal.identity.people.service import get_people
from portal.signoffs.models import Decision
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.rounds.earlier_signers import list_earlier_signers
from portal.signoffs.rounds.reminders import send_manual_reminders
from portal.signoffs.signed_works.entries import list_entries
from tests.support.actors import anonymous_actor
from tests.support.queued_mail import read_mail
from tests.support.scenario import CONSENTS
from tests.support.scenarios.corrections import amend, confirm, propose_recipient, submit_objection
from tests.support.scenarios.office import LINES, revise
from tests.support.scenarios.voting_site import Site
from tests.support.sending.link_visitor import LinkVisitor

pytestmark = pytest.mark.integration


def read_answers(app, letter, view):
    page = lxml.html.fromstring(Site(app, letter).get(letter.staff, f"/rounds/{view.id}"))
    return [" ".join(cell.text_content().split()) for cell in page.xpath("//td[@data-label='Answer']")]


def test_status_reports_a_signature_from_before_the_same_text_was_resent(app, letter):
    view = letter.send()
    LinkVisitor(app).sign()
    db.run(cancel_round, letter.staff, round_id=view.id, reason="The deadline is wrong.")
    assert read_answers(app, letter, letter.send())[0] == "Signed before resending Yet to sign again"


def test_staff_and_the_receipt_report_a_signature_on_the_old_text(app, letter):
    lines = f"{LINES}\nDelta Ltd, Dan Roe, dan@delta.example"
    letter.send(lines=lines, rule="1")
    jane, dan = LinkVisitor(app).sign(), LinkVisitor(app, "dan@delta.example").sign()
    receipt = jane.path
    view = revise(letter, lines=lines, rule="1")
    assert "The letter has changed since" in jane.open(receipt).text
    dan.open(dan.link).press("Approve and sign", title="Counsel")
    assert db.read(list_earlier_signers, anonymous_actor(), view=view) == []

    def read_names():
        page = lxml.html.fromstring(Site(app, letter).get(letter.staff, f"/rounds/{view.id}"))
        return page.xpath(
            "//text()[contains(., 'only an earlier revision')]/following::text()[normalize-space()][1]"
        )

    assert read_names() == ["Acme, Inc."]
    assert read_answers(app, letter, view)[:2] == [
        "Signed the earlier text Yet to sign again",
        "Not answered",
    ]
    db.run(close_round, letter.staff, round_id=view.id)
    assert read_answers(app, letter, view)[0] == "Signed the earlier text Did not sign again"
    assert read_names() == ["Acme, Inc."]
    assert "The letter has changed since" not in dan.open(dan.path).text


def test_listing_follows_the_last_choice_and_ends_with_signing(app, letter):
    letter.send()
    jane = LinkVisitor(app).press("Upload your works list").enter_code().upload()
    jane.open(jane.link).press("Approve and sign", title="Counsel", naming="unnamed")
    view = revise(letter)
    assert "2 works are not listed." in jane.open(jane.link).text
    db.run(cancel_round, letter.staff, round_id=view.id, reason="Settled")
    assert "Your list has 2 works" in jane.open(jane.link).text
    assert "not listed" not in jane.text


def test_correction_outdates_only_the_signature_that_did_not_allow_it(site):
    scenario, deadline = site.scenario, site.scenario.staff.at + timedelta(days=14)
    db.run(cancel_round, scenario.staff, round_id=scenario.open(deadline=deadline).id, reason="Early.")
    scenario.open(deadline=deadline)
    scenario.sign(0)
    scenario.sign(1, consents={**CONSENTS, "corrections": False})
    amend(scenario)
    answers = read_answers(site.app, scenario, scenario.round)
    assert ["Signed the earlier text" in answer for answer in answers] == [True, False, False]
    (line,) = db.read(list_earlier_signers, scenario.staff, view=scenario.round)
    assert line.member_id == scenario.member_ids[1]


def test_status_reports_other_answers_from_an_earlier_round(site):
    scenario, deadline = site.scenario, site.scenario.staff.at + timedelta(days=14)
    first = scenario.open(rule="1", deadline=deadline)
    scenario.sign(0)
    scenario.withdraw(0)
    scenario.sign(1, Decision.decline, reason="Too soon.")
    scenario.sign(2, Decision.abstain)
    db.run(cancel_round, scenario.staff, round_id=first.id, reason="Early.")
    answers = read_answers(site.app, scenario, scenario.open(deadline=deadline))
    assert answers == ["Withdrew earlier", "Declined earlier", "Abstained earlier"]


def test_officer_sees_the_corrected_recipient_and_who_objected(site):
    scenario = site.scenario
    view = scenario.open("1/3", deadline=scenario.staff.at + timedelta(days=14))
    scenario.sign(0)
    scenario.sign(1)
    confirm(scenario, propose_recipient(scenario, address={"en": ["131 Queen Street"]}), scenario.staff)
    scenario.now()
    submit_objection(scenario, 0)
    submit_objection(scenario, 1)
    scenario.sign(0)
    assert read_answers(site.app, scenario, view).count("Objected to a correction") == 1
    db.run(close_round, scenario.staff, round_id=view.id)
    page = lxml.html.fromstring(site.get(scenario.officers[0], f"/rounds/{view.id}"))
    text = page.get_element_by_id("letter-contents").getparent().text_content()
    assert "Companies that objected to a correction" in text
    assert "only an earlier revision" not in text
    assert "131 Queen Street" in text.partition("Recipient after correction")[2]


@pytest.mark.parametrize("requests", [True, False])
def test_reminder_does_not_tell_an_objector_that_it_never_answered(site, requests):
    scenario = site.scenario
    view = scenario.open(requests=requests, deadline=scenario.staff.at + timedelta(days=14))
    scenario.sign(0)
    amend(scenario, actor=scenario.staff)
    submit_objection(scenario, 0)
    send_manual_reminders(scenario.staff, round_id=view.id)
    for number in (0, 1):
        (person,) = db.fetch(get_people, [site.member(number).person_id]).values()
        text = "".join(read_mail(person.email))
        assert ("not yet received" in text or "まだ確認できて" in text) == bool(number)


def test_officers_list_marks_a_recorded_answer(site):
    scenario = site.scenario
    view = scenario.open(deadline=scenario.staff.at + timedelta(days=14))
    signoff = scenario.sign(0).signoff
    (entry,) = db.fetch(list_entries, view, scenario.staff.at)
    recorded = replace(signoff, act={**signoff.act, "recorded": {"said_by": {"name": "Kim Roe"}}})
    template = '{% import "signoffs/schedule.html" as schedule %}{{ schedule.entries(entries) }}'
    with site.app.test_request_context(headers={"Accept-Language": "en"}):
        page = render_template_string(template, entries=[entry, replace(entry, signoff=recorded)])
    assert page.count("recorded by staff") == 1


def test_refused_deadline_shows_the_end_of_the_objection_period(site):
    scenario, staff = site.scenario, site.scenario.staff
    view = scenario.open(deadline=staff.at + timedelta(days=14))
    amend(scenario, actor=staff)
    deadline = f"{staff.at + timedelta(hours=36):%Y-%m-%dT%H:%M}"
    page = site.post(
        staff,
        f"/rounds/{view.id}/deadline",
        422,
        deadline=deadline,
        reason="Urgent.",
        shown=view.deadline.isoformat(),
    )
    assert "Objection deadline:" in page.text
