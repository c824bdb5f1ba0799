"""Japanese error messages use translated field labels, never internal field names."""

import io
import re

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.participation import answer_invitation
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from tests.support.actors import make_actor
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.factories import AT, create_association
from tests.support.html_checks import page, text_of
from tests.support.rows import insert
from tests.support.stubs import replace_function
from tests.support.works.sample_lists import make_works_scenario


def japanese_client(app, actor):
    db.run(
        lambda s, _a: (
            s.execute(sa.text("UPDATE person SET language = 'ja' WHERE id = :id"), {"id": actor.person_id})
            and None
        ),
        actor,
    )
    return client_with_new_seat(app, actor)


def create_administrator():
    actor = make_actor(Role.administrator, Role.case_manager, Role.officer, at=AT)
    db.run(lambda s, _a: insert(s, "person", id=actor.person_id) and None, actor)
    return actor


def read_alert_text(response) -> str:
    assert response.status_code in {409, 422}, response.text
    root = page(response.text)
    (alert,) = [element for element in root.iter() if element.get("role") == "alert"]
    return text_of(alert)


def assert_no_english(text: str, *allowed: str) -> None:
    for word in allowed:
        text = text.replace(word, "")
    assert not re.search("[a-z]{3,}", text), text


@pytest.mark.variation
def test_member_import_errors_name_row_and_column_in_japanese(app):
    client = japanese_client(app, create_administrator())
    table = "name_ja,name_kana,category,議決権\n架空映像,カクウ,animation,0\n"
    response = submit(client, "/members/import", file=(io.BytesIO(table.encode()), "members.csv"))
    text = read_alert_text(response)
    assert "2行目" in text
    assert "議決権" in text
    assert not re.search(r"line \d|column", text)


@pytest.mark.variation
def test_japanese_campaign_form_errors_hide_internal_field_names(app):
    client = japanese_client(app, create_administrator())
    create_association()
    started = submit(client, "/letters/new", start="template", addressee="Fable")
    path = f"/campaigns/{started.location.split('/')[2]}/edit"
    response = submit(client, path, title_en="", title_ja="", addressee_en="Fable", order_rule="gojuon")
    assert response.status_code == 422
    text = text_of(page(response.text))
    assert not re.search(r"\btitle", text)
    assert 'href="#title_en"' in response.text


def test_work_entry_form_errors_are_in_japanese(app):
    scenario = make_works_scenario()
    client = japanese_client(app, scenario.one)
    response = submit(
        client,
        f"/campaigns/{scenario.campaign_id}/works/rows/new",
        title="霧",
        kind="tv",
        published="soon",
        version="0",
        consent="",
        identifiers="ISBN 123",
    )
    assert_no_english(read_alert_text(response), "ISBN", "soon")


@pytest.mark.variation
def test_validation_error_page_shows_japanese_field_label(app, monkeypatch):
    """This page is used when there is no form in which to show the error."""
    scenario = make_works_scenario()
    client = japanese_client(app, scenario.asked)

    def reject(*_args, **_kw):
        raise ValidationError([FieldError("reason", msg("Please fill this in."))])

    replace_function(monkeypatch, answer_invitation, reject)
    url = f"/campaigns/{scenario.campaign_id}"
    text = read_alert_text(submit(client, f"{url}/answer", on=url, answer="join"))
    assert "理由" in text
    assert "reason" not in text
