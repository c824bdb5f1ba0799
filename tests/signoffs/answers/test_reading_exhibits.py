"""A company reads the exhibits before it answers, and Status offers to send one that was added late."""

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.sharing import hide
from portal.evidence import service as evidence
from portal.evidence.models import Exhibit
from tests.support.app import client_of
from tests.support.client import Page
from tests.support.factories import configure
from tests.support.rows import execute
from tests.support.scenarios.office import circulate
from tests.support.sending.link_visitor import LinkVisitor

STAGES = ["signing", pytest.param("comments", marks=pytest.mark.variation)]


def add_exhibit(app, case, number, name, **columns):
    """Store an exhibit whose file holds its name."""
    data = name.encode()
    row = {
        "id": f"{number:032}",
        "campaign_id": case.letter.campaign_id,
        "number": number,
        "title": {"en": f"The {name}"},
        "note": {},
        "captured_at": case.staff.at,
        "added_at": case.staff.at,
        "sha256": app.extensions["rensho-installation"].files.put(data),
        "file_name": f"{name}.pdf",
        "size": len(data),
    }
    execute(sa.insert(Exhibit).values(**row, **columns))


@pytest.fixture
def case(app, letter):
    """Return the `Office`, with an enclosure, a capture and an enclosure for the recipient only."""
    add_exhibit(app, letter, 1, "survey", is_enclosure=True)
    add_exhibit(app, letter, 2, "capture")
    add_exhibit(app, letter, 3, "accounts", is_enclosure=True, addressee_only=True)
    return letter


def send(case, stage):
    return circulate(case) if stage == "comments" else case.send()


def read_files(visitor):
    """Return the files that the visitor can open, and check that the page links to exactly those."""
    visitor.open(visitor.link)
    pdf = visitor.html.xpath("//main//a[contains(@href, '.pdf')]/@href")[0]
    links = visitor.html.xpath("//main//a[contains(@href, 'exhibit=')]/@href")
    responses = [visitor.client.get(f"{pdf}{'&' if '?' in pdf else '?'}exhibit={n}") for n in (*"1234", "x")]
    assert {response.status_code for response in responses} <= {200, 404}
    files = [response.text for response in responses if response.status_code == 200]
    assert [visitor.client.get(link).text for link in links] == files
    return files


@pytest.mark.parametrize("stage", STAGES)
def test_link_opens_an_enclosure_and_other_files_need_only_the_code(app, case, stage):
    send(case, stage)
    jane = LinkVisitor(app)
    assert read_files(jane) == ["survey"]
    assert ("The capture" in jane.text, "The accounts" in jane.text) == (True, False)
    assert read_files(jane.press("View exhibits").enter_code()) == ["survey", "capture", "accounts"]
    assert jane.client.get(f"{jane.link}/preview.pdf?exhibit=2").status_code == 404
    assert case.column("SELECT DISTINCT state FROM participation") == ["invited"]


def test_removing_or_hiding_an_exhibit_closes_its_file(app, case):
    case.send()
    db.run(evidence.remove_exhibit, case.staff, exhibit_id=f"{1:032}")
    db.run(lambda session, _actor: hide(session, case.letter.campaign_id, "capture.pdf"), case.staff)
    for visitor, files in ((LinkVisitor(app), []), (LinkVisitor(app).start_session(), ["accounts"])):
        assert read_files(visitor) == files
        assert "has removed this exhibit" in visitor.text
        assert "Exhibit 2: This exhibit’s file is not shared" in visitor.text


@pytest.mark.parametrize("change", ["strict", "limited", "withheld"])
def test_link_loses_an_enclosure_that_is_restricted_after_sending(app, case, change):
    case.send()
    if change == "strict":
        configure(assurance="strict")
    elif change == "limited":  # Lifting a limit that the letter was sent with opens nothing.
        db.run(evidence.edit_exhibit, case.staff, exhibit_id=f"{1:032}", addressee_only=True)
        execute(sa.update(Exhibit).where(Exhibit.number == 3).values(addressee_only=False))
    else:  # Only the title that was sent is withheld.
        execute(sa.update(Exhibit).where(Exhibit.number == 1).values(title={"en": "The poll"}))
        db.run(lambda session, _actor: hide(session, case.letter.campaign_id, "The survey"), case.staff)
    assert read_files(LinkVisitor(app)) == []


def test_company_that_has_left_opens_no_more_than_a_link(app, case):
    case.send()
    jane = LinkVisitor(app).start_session()
    execute(sa.text("UPDATE participation SET state = 'left'"))
    assert read_files(jane) == ["survey"]


@pytest.mark.integration
def test_status_offers_to_send_an_exhibit_that_was_added_during_signing(app, letter):
    first, staff = letter.send(), client_of(app, letter.staff)
    assert "Send the current exhibits" not in staff.get(f"/rounds/{first.id}").text
    add_exhibit(app, letter, 1, "survey", is_enclosure=True)
    assert LinkVisitor(app).client.get(f"{LinkVisitor(app).link}/preview.pdf?exhibit=1").status_code == 404
    status = lxml.html.fromstring(staff.get(f"/rounds/{first.id}").text)
    (path,) = status.xpath("//a[normalize-space()='Send the current exhibits']/@href")
    review = Page(staff.get(path))
    assert "The survey" in review.html.text_content()
    action, values = review.read_button(review.html.xpath("//button[@name='send']")[0])
    response = staff.post(action, data=values, follow_redirects=True)
    assert response.status_code == 200
    assert "Send the current exhibits" not in response.text
    assert read_files(LinkVisitor(app)) == ["survey"]
