"""For every kind of letter, the view loads all that Review shows before its template renders."""

from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.drafting.imports.reader import import_text
from portal.sending.drafts import create_letter
from tests.support.app import client_of
from tests.support.scenarios.office import LETTER, LINES
from tests.support.sending.staff_pages import enter_signers
from tests.support.sessions import restore_step_up
from tests.support.signing import click
from tests.support.statements import assert_no_statements_while_rendering

pytestmark = pytest.mark.integration


def render_review(app, staff, letter_id, *, lines=LINES, button=None, status=200, **fields):
    """Return Review for the signers in *lines*, after pressing *button* if one is given."""
    client = client_of(app, staff)
    path = enter_signers(client, letter_id, lines=lines)
    with assert_no_statements_while_rendering():
        response = client.get(path)
        if button:
            response = click(client, response, button, **fields)
    assert response.status_code == status
    return response.text


def test_first_letter_renders_without_statements(app, office):
    assert "Step 3 of 3" in render_review(app, office.staff, office.letter.id)


@pytest.mark.parametrize(
    ("button", "fields", "status", "expected"),
    [
        ("Preview the members", {"message": "Please read it."}, 200, "<blockquote lang="),
        ("Create custom rule", {}, 200, "Check rule"),
        ("Save letter options", {"locations": "y"}, 200, "Letter options saved."),
        ("Send for signature", {"deadline": "soon", "strict": "y"}, 422, "you declare that each signer"),
    ],
)
def test_submitted_form_renders_without_statements(app, office, button, fields, status, expected):
    restore_step_up(app)
    page = render_review(app, office.staff, office.letter.id, button=button, status=status, **fields)
    assert expected in page


def test_changed_letter_renders_without_statements(app, office):
    office.send()
    office.edit("keep", "leave")
    page = render_review(app, office.staff, office.letter.id, lines="ACME, Joe Bloggs, joe@acme.example")
    assert "Changes since revision 1" in page
    assert "Future letters too" in page


def test_statement_renders_without_statements(app, office):
    imported = import_text(LETTER, markdown=True)
    statement = db.run(create_letter, office.staff, addressee={"names": {}}, imported=imported)
    assert "This is a statement." in render_review(app, office.staff, statement.id)


def test_bilingual_letter_renders_without_statements(app, office):
    office.add_translation("ja")
    assert 'name="recipient_language"' in render_review(app, office.staff, office.letter.id)


def test_warning_that_is_repeated_names_each_language(app, office):
    office.edit("keep", "keep {how many}")
    office.add_translation("ja")
    page = lxml.html.fromstring(render_review(app, office.staff, office.letter.id))
    warnings = [
        item.text_content() for item in page.xpath("//ul[@class='steps']/li[contains(., 'how many')]")
    ]
    assert [("English" in text, "Japanese" in text) for text in warnings] == [(True, False), (False, True)]


def test_supplement_renders_without_statements(app_and_letter):
    app, issued = app_and_letter
    staff, letter_id = issued.scenario.staff, issued.start_supplement()
    lines = "Late Guild, Ann Lee, ann@late.example"
    assert "No minimum applies" in render_review(app, staff, letter_id, lines=lines)
    issued.scenario.open("1", deadline=staff.at + timedelta(days=7))
    assert "No minimum applies" in render_review(app, staff, letter_id, lines=lines)
