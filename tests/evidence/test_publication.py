"""An exhibit that is withheld after signing opened is issued or published only if someone confirms that."""

from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict
from portal.evidence import service
from portal.letters import embargo
from portal.letters import service as letters
from portal.letters.supplements import withdraw_name
from portal.notifications.content.rendering import render_email
from portal.notifications.mailer import get_mailer
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.disclosure import Campaign
from tests.support.queued_mail import list_mail

WARNING = "removed or limited to the recipient: 2."
CHANGES = pytest.mark.parametrize(
    ("change", "arguments"), [(service.edit_exhibit, {"addressee_only": True}), (service.remove_exhibit, {})]
)


@pytest.fixture
def case(app):
    case = Campaign(app)
    case.vote()
    case.letter = case.issue()
    case.exhibit_id = db.fetch(service.load_exhibits, case.scenario.campaign_id)[1].id
    return case


def after(case, hours):
    return case.scenario.at(case.staff, case.staff.at + timedelta(hours=hours))


@CHANGES
def test_publishing_needs_a_confirmation(case, change, arguments):
    db.run(change, case.staff, exhibit_id=case.exhibit_id, **arguments)
    with pytest.raises(Conflict) as caught:
        db.run(letters.publish_issue, case.staff, issue_id=case.letter.id)
    assert WARNING in caught.value.message.render("en")
    assert db.run(letters.publish_issue, case.staff, issue_id=case.letter.id, confirmed=True).published_at


@pytest.mark.parametrize(
    ("change", "arguments"),
    [
        (service.edit_exhibit, {"addressee_only": True}),
        pytest.param(service.remove_exhibit, {}, marks=pytest.mark.variation),
    ],
)
def test_scheduled_publication_is_cancelled_unless_it_was_confirmed_afterwards(case, change, arguments):
    job = {"issue_id": case.letter.id}
    db.run(embargo.set_embargo, case.staff, **job, until=after(case, 2).at)
    db.run(change, after(case, 1), exhibit_id=case.exhibit_id, **arguments)
    embargo.run_publish_job(system_actor(after(case, 2).at), job)
    assert db.read(letters.get_issue, case.staff, **job).published_at is None
    ((_, context),) = list_mail("letters/exhibit_withheld")
    assert WARNING in render_email("letters/exhibit_withheld", "en", context, get_mailer())[1]

    db.run(embargo.set_embargo, after(case, 3), **job, until=after(case, 4).at, confirmed=True)
    embargo.run_publish_job(system_actor(after(case, 4).at), job)
    assert db.read(letters.get_issue, case.staff, **job).published_at


@pytest.mark.integration
def test_exhibit_list_and_regulators_letter_say_that_the_public_edition_still_has_it(case):
    client = client_of(case.app, case.staff)

    def list_notices():
        exhibits = client.get(f"/campaigns/{case.scenario.campaign_id}/exhibits").text
        draft = client.get(f"/issues/{case.letter.id}/prepared/regulator").text
        return [f"Still in the public edition of {case.letter.reference}" in exhibits, WARNING in draft]

    assert list_notices() == [False, False]
    db.run(service.edit_exhibit, case.staff, exhibit_id=case.exhibit_id, addressee_only=True)
    assert list_notices() == [True, True]


@pytest.mark.integration
@pytest.mark.parametrize("choice", [{"when": "now"}, {"when": "later", "until": "2099-01-01T09:00"}])
def test_old_tab_confirms_only_the_warning_that_it_showed(case, choice):
    client, status = client_of(case.app, case.staff), f"/rounds/{case.letter.round_id}"

    def read_confirmation():
        return lxml.html.fromstring(client.get(status).text).get_element_by_id("confirm").get("value")

    def send(value):
        return submit(client, f"/issues/{case.letter.id}/publish", on=status, confirm=value, **choice)

    db.run(service.edit_exhibit, case.staff, exhibit_id=case.exhibit_id, addressee_only=True)
    old = read_confirmation()
    db.run(withdraw_name, case.scenario.signatories[case.scenario.member_ids[0]], issue_id=case.letter.id)
    response = send(old)
    assert response.status_code == 409
    assert "removed its name from the public page (Company 0, Inc.)" in response.text
    assert send(read_confirmation()).status_code == 303


@CHANGES
def test_exhibit_withheld_during_signing_is_issued_only_if_the_officer_keeps_it(app, change, arguments):
    case = Campaign(app)
    case.vote()
    exhibit = db.fetch(service.load_exhibits, case.scenario.campaign_id)[1]
    db.run(change, case.staff, exhibit_id=exhibit.id, **arguments)
    with pytest.raises(Conflict, match=r"Exhibit 2 was .* after signing opened"):
        case.reserve()
    (question,) = case.list_questions()
    (box,) = lxml.html.fromstring(case.read(case.staff)).xpath("//input[@name='keep']")
    assert (box.get("value"), box.checked, "required" in box.attrib) == (question.target, False, True)
    assert case.scenario.reserve(case.installation, case.staff, keep=[question.target]).reference
