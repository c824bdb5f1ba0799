"""A supporter's personal link shows only what the public edition would, and its own answer."""

import re
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, StaleDataError
from portal.letters.register.queries import find_live_issue
from portal.notifications.content.rendering import render_email
from portal.notifications.mailer import get_mailer
from portal.notifications.models import Message
from portal.rehearsal.scenario import seal_letter
from portal.signoffs.consents import Naming
from portal.signoffs.models import Visibility
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds import closing
from portal.signoffs.rounds.closing import cancel_round, close_round_if_due
from portal.signoffs.sign_on import links, supporters
from portal.signoffs.signed_works.entries import list_entries, require_entries_seen
from tests.support.client import hidden_fields
from tests.support.factories import configure
from tests.support.scenarios import corrections as correcting
from tests.support.scenarios.link_signer import Signer
from tests.support.signoffs.requests import EMAIL

NOTE = "Counsel asked for this."


def open_round(scenario):
    return scenario.open(deadline=datetime.now(UTC) + timedelta(days=9), visibility=Visibility.names)


@pytest.fixture
def supporter(site):
    scenario = site.scenario
    open_round(scenario)
    scenario.sign(0)
    (accepted,) = scenario.support("Ink Society", email=EMAIL, naming=Naming.unnamed)
    db.run(requests.resend_request, scenario.staff, round_id=scenario.round.id, member_id=accepted.member_id)
    return Signer(site)


def enter(supporter, task="view"):
    """Enter a code, and return the page that follows."""
    return supporter.confirm(supporter.start(task=task))


def list_supporters(scenario):
    return db.read(supporters.list_supporters, scenario.staff, round_id=scenario.round.id)


def get_last_context(scenario, template):
    query = (
        sa.select(Message.context).filter_by(template=template, recipient=EMAIL).order_by(Message.id.desc())
    )
    return db.read(lambda session, _actor: session.scalar(query), scenario.staff)


@pytest.mark.variation
def test_pages_show_no_exhibit_or_member_and_every_link_on_them_works(site, supporter):
    exhibit = site.scenario.round.frame["exhibits"][0]
    pages = [supporter.client.get(supporter.path), enter(supporter)]
    for path in set(re.findall(r'href="(/(?!static|help)[^"#]*)', pages[1].text.partition("<main")[2])):
        pages.append(supporter.client.get(path, follow_redirects=True))
    assert any("Technical details" in page.text and "Answered by" in page.text for page in pages)
    for page in pages:
        assert page.status_code == 200, page.request.path
        for hidden in (
            exhibit["sha256"].removeprefix("sha256:")[:8],
            "Company 0",
            "works list",
            "internal approval",
            "someone else",
            "Comment on",
        ):
            assert hidden not in page.text, page.request.path


@pytest.mark.variation
def test_accepted_supporter_is_not_asked_to_sign_again(supporter):
    page = supporter.client.get(supporter.path).text
    assert "Your request was accepted" in page
    assert "Approve and sign" not in page


def test_supporter_cannot_access_member_pages(site, supporter):
    view = site.scenario.round
    assert enter(supporter, "comment").request.path == f"/rounds/{view.id}/sign"
    for endpoint, arguments in {
        "letters.link_preview": {"token": supporter.path.removeprefix("/sign/")},
        "letters.signer_preview": {"round_id": view.id},
        "signoffs.delegate": {"round_id": view.id},
        "signoffs.upload_works": {"round_id": view.id},
        "drafting.revision": {"revision_id": view.revision_id},
        "evidence.index": {"campaign_id": view.campaign_id},
    }.items():
        path = site.app.url_map.bind("").build(endpoint, arguments)
        response = supporter.client.get(path)
        assert response.status_code == 404 or response.location.startswith("/sign-in"), endpoint


@pytest.mark.variation
def test_supporter_withdraws_with_a_code_although_members_need_a_second_factor(site, supporter):
    configure(second_factor_for_all=True)
    enter(supporter)
    path = f"/rounds/{site.scenario.round.id}/withdraw"
    receipt = supporter.client.post(
        path, data=hidden_fields(supporter.client.get(path).text), follow_redirects=True
    )
    assert "Answer withdrawn" in receipt.text
    assert list_supporters(site.scenario) == ()


@pytest.mark.integration
def test_supporter_signs_revision_despite_two_person_rule_and_keeps_naming(site, supporter):
    scenario = site.scenario
    scenario.publish(NOTE, lambda _code, text: text.replace("Yet in response", "In response", 1))
    db.run(close_round_if_due, scenario.staff, scenario.round.id)
    interim_page = supporter.client.get(supporter.path).text
    assert "Yet in response" in interim_page
    assert NOTE not in interim_page
    open_round(scenario)
    configure(two_people=True)
    email = get_last_context(scenario, "signoffs/request")
    assert (email["revised"], email["note"]) == (True, "")
    db.run(links.open_link, scenario.staff, letter_id=scenario.letter_id)
    assert "Supporters (1)" in site.get(scenario.staff, f"/rounds/{scenario.round.id}")
    page = supporter.client.get(supporter.path).text
    assert "The letter has been revised" in page
    assert "Approve and sign" in page
    assert NOTE not in page
    confirmation = supporter.confirm(supporter.start())
    supporter.send(confirmation, f"/rounds/{scenario.round.id}/sign", title="Director")
    assert [entry.signoff.consents.naming for entry in list_supporters(scenario)] == [Naming.unnamed]


def close_round(scenario, first=0):
    for index in range(first, len(scenario.member_ids)):
        scenario.sign(index)
    db.run(closing.close_round, scenario.staff, round_id=scenario.round.id)


def test_supporter_is_not_warned_about_the_quorum(site, supporter):
    close_round(site.scenario, first=1)
    enter(supporter)
    page = supporter.client.get(f"/rounds/{site.scenario.round.id}/withdraw").text
    assert "Withdraw answer" in page
    assert "quorum" not in page


@pytest.mark.integration
def test_left_out_supporter_gets_the_sign_on_link_after_a_code_unless_replaced(site, supporter):
    scenario, letter = site.scenario, {"letter_id": site.scenario.letter_id}
    path = db.run(links.open_link, scenario.staff, **letter).path
    scenario.publish(NOTE, lambda _code, text: text.replace("Yet in response", "In response", 1))
    db.run(close_round_if_due, scenario.staff, scenario.round.id)
    open_round(scenario)
    close_round(scenario)
    scenario.countersign()
    seal_letter(scenario.staff, scenario.letter_id, site.app.extensions["rensho-installation"])
    email = render_email("letters/issued", "en", get_last_context(scenario, "letters/issued"), get_mailer())
    assert "add your organisation" in email[1]
    assert "add your organisation" not in supporter.client.get(supporter.path).text
    page = enter(supporter)
    assert path in page.text
    db.run(links.replace_link, scenario.staff, **letter)
    replaced = supporter.client.get(page.request.path).text
    assert "/sign-on/" not in replaced
    assert "its current sign-on link" in replaced
    db.run(links.close_link, scenario.staff, **letter)
    assert "add your organisation" not in supporter.client.get(page.request.path).text


def test_supporter_cannot_abstain(site, supporter):
    page = enter(supporter)
    assert 'value="abstain"' not in page.text
    assert "can only sign or decline" in supporter.send(page, page.request.path, decision="abstain").text


def test_supporter_is_notified_of_a_correction_and_can_object(site, supporter):
    scenario = site.scenario
    colleague = correcting.add_second_staff_user(scenario.staff.at)
    correcting.confirm(scenario, correcting.propose(scenario, reason=NOTE), colleague)
    email = get_last_context(scenario, "signoffs/corrected")
    assert (email["waits"], email["reason"]) == (True, "")
    page = enter(supporter).text
    path = re.search(r'href="([^"]*/object[^"]*)"', page)[1]
    form = supporter.client.get(path).text
    assert NOTE not in page + form
    assert (
        "Objection recorded"
        in supporter.client.post(path, data=hidden_fields(form), follow_redirects=True).text
    )


@pytest.mark.variation
@pytest.mark.usefixtures("supporter")
def test_staff_void_a_supporters_signature_from_status(site):
    staff, signoff = site.scenario.staff, list_supporters(site.scenario)[0].signoff
    db.run(links.open_link, staff, letter_id=site.scenario.letter_id)
    path = re.search(rf'href="([^"]*{signoff.id}/void)"', site.get(staff, f"/rounds/{signoff.round_id}"))[1]
    site.post(staff, path, reason="The organisation did not authorise it.")
    assert list_supporters(site.scenario) == ()
    assert "Ink Society" in site.get(staff, f"/rounds/{signoff.round_id}")


@pytest.mark.variation
def test_broken_link_offers_sign_in_without_an_account(supporter):
    assert ">Sign in</a></li>" in supporter.client.get(supporter.path[:-1]).text.partition("<main")[2]


def propose_name(site, supporter, name):
    path = f"/rounds/{site.scenario.round.id}/name"
    fields = hidden_fields(supporter.client.get(path).text)
    return supporter.client.post(
        path, data={**fields, "organisation": name, "title": "Director"}, follow_redirects=True
    )


def accept_name(scenario, name):
    signoff_id = list_supporters(scenario)[0].signoff.id
    db.run(
        supporters.accept_entry, scenario.staff, round_id=scenario.round.id, signoff_id=signoff_id, name=name
    )
    return list_supporters(scenario)[0].line.names["en"]


def test_corrected_name_counts_only_once_staff_accept_that_spelling(site, supporter):
    scenario = site.scenario
    assert f"/rounds/{scenario.round.id}/name" in enter(supporter).text
    for invalid in (" ", "x" * 201):
        assert propose_name(site, supporter, invalid).status_code == 422
    propose_name(site, supporter, "Ink Club")
    assert "will change to “Ink Guild”" in propose_name(site, supporter, "Ink Guild").text
    shown = " ".join(entry.token for entry in db.fetch(list_entries, scenario.round, scenario.staff.at))
    with pytest.raises(Conflict):
        accept_name(scenario, "Ink Club")
    assert accept_name(scenario, "") == "Ink Society"
    assert accept_name(scenario, "Ink Guild") == "Ink Guild"
    assert not list_supporters(scenario)[0].has_unreviewed_entry
    with pytest.raises(StaleDataError):
        db.fetch(require_entries_seen, scenario.round, scenario.staff.at, shown)


@pytest.mark.integration
def test_corrected_name_survives_sending_again_and_is_sealed(site, supporter):
    scenario = site.scenario
    enter(supporter)
    propose_name(site, supporter, "Ink Club")
    accept_name(scenario, "Ink Club")
    assert "Ink Society" not in supporter.client.get(f"/rounds/{scenario.round.id}/sign").text
    propose_name(site, supporter, "Ink Guild")
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Too early.")
    open_round(scenario)
    supporter = Signer(site)
    supporter.send(
        supporter.confirm(supporter.start()), f"/rounds/{scenario.round.id}/sign", title="Director"
    )
    assert list_supporters(scenario)[0].line.names == {"en": "Ink Club"}
    db.run(links.open_link, scenario.staff, letter_id=scenario.letter_id)
    assert 'name="name" value="Ink Guild"' in site.get(scenario.staff, f"/rounds/{scenario.round.id}")
    accept_name(scenario, "Ink Guild")
    close_round(scenario)
    scenario.countersign()
    assert propose_name(site, supporter, "Too Late").status_code == 422
    seal_letter(scenario.staff, scenario.letter_id, site.app.extensions["rensho-installation"])
    record = db.fetch(lambda session: find_live_issue(session, scenario.letter_id).record)
    assert "Ink Guild" in str(record["signatories"]["supporters"])


def test_name_form_offers_the_job_title_that_was_given(site, supporter):
    enter(supporter)
    page = supporter.client.get(f"/rounds/{site.scenario.round.id}/name").text
    assert re.search('name="title"[^>]* value="[^"]', page)
