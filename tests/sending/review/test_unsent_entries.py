"""Review keeps what was entered while its user visits other pages."""

import pytest

from tests.support.sending.staff_pages import open_review, read_review_form
from tests.support.signing import click

pytestmark = pytest.mark.variation


@pytest.fixture
def staff(office_site, office):
    open_review(office_site)
    return office_site.client(office.staff)


@pytest.fixture
def path(office):
    return f"/drafts/{office.letter.id}/review"


def leave(staff, path, **entries):
    fields = read_review_form(staff.get(path).text) | entries
    assert staff.post(f"{path}?keep=1", data=fields).status_code == 204


def test_entries_survive_editing_the_letter_and_are_sent(office, staff, path):
    page = click(staff, staff.get(path), "Create custom rule").text
    assert "you can show less but not more" in page
    entries = {
        "deadline": [read_review_form(page)["deadline"][0][:11] + "03:21"],
        "threshold": ["custom"],
        "visibility": ["names"],
        "rule.1.kind": ["must_include"],
        "rule.1.members": [office.members["Acme, Inc."]],
    }
    leave(staff, path, **read_review_form(page) | entries | {"message": "Please sign soon"})
    office.edit("keep the fees", "cut the fees")
    response = staff.get(path)
    fields = read_review_form(response.text)
    assert {name: fields[name] for name in entries} == entries
    assert "Letter sent for signature" in click(staff, response, "Send for signature").text
    assert office.column("SELECT message FROM letter_terms") == ["Please sign soon"]


def test_invalid_entries_are_kept_but_passwords_are_not(app, staff, path):
    leave(staff, path, message="Please sign soon", deadline="", password="open sesame")
    page = staff.get(path).text
    assert "Please sign soon" in page
    assert "Enter a deadline." in page
    files = app.extensions["rensho-installation"].passing
    assert not any(b"open sesame" in files.get(digest) for digest in files.digests())


def test_circulating_discards_the_entries(staff, path):
    leave(staff, path, message="First thoughts")
    click(staff, staff.get(path), "Circulate for comments", message="Any comments?")
    assert "First thoughts" not in staff.get(path).text


def test_terms_that_a_colleague_sent_replace_the_entries(office, staff, path):
    leave(staff, path, message="First thoughts")
    office.send()
    office.edit("keep the fees", "cut the fees")
    response = staff.get(path)
    assert response.status_code == 200
    assert "First thoughts" not in response.text
