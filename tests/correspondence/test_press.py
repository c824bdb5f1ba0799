"""Staff see, edit or leave out the press statement, whose names stay computed."""

import io
import pickle
import subprocess
import sys
import zipfile
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from lxml import html

from portal import db
from portal.config.settings import ROOT
from portal.core.actor import system_actor
from portal.core.errors import Forbidden, ValidationError
from portal.correspondence.escalation import documents, press
from portal.letters import embargo, supplements
from portal.letters import service as letters
from portal.letters.press_text import PressText, find_press_text, save_press_text
from portal.letters.register.addenda import LetterAddenda, SignatoryStatus, SupporterGroup
from portal.members.seats.service import end_seat, list_person_seats
from portal.privacy import data_export, erasure
from tests.bench.query_counter import count_queries
from tests.support.app import client_of
from tests.support.client import read_form

WITHDRAW_NAME = """
import pickle, sys
import portal.app
from portal import db
from portal.letters.supplements import withdraw_name
url, act, issue_id = pickle.load(sys.stdin.buffer)
db.set_database(db.Database(url))
db.run(withdraw_name, act, issue_id=issue_id)
"""


def get_form_path(issue, suffix):
    return f"/issues/{issue.id}{suffix}" if suffix else f"/rounds/{issue.round_id}"


def submit(app, issued, suffix, **changes):
    """Submit the form with the statement on the issue's page *suffix*, or else on Status."""
    client, path = client_of(app, issued.scenario.staff), get_form_path(issued.letter, suffix)
    (form,) = html.fromstring(client.get(path).text).xpath("//form[.//*[@name='with_press']]")
    return form, client.post(form.action or path, data=read_form(form) | changes)


def read_public(app, issued):
    """Return the press page and the English statement of the press kit."""
    client, path = app.test_client(), f"/letters/{issued.letter.reference}"
    with zipfile.ZipFile(io.BytesIO(client.get(f"{path}/press-kit.zip").data)) as kit:
        text = kit.read("statement.en.txt").decode() if "statement.en.txt" in kit.namelist() else ""
    return client.get(f"{path}/press").text, text


def test_publishing_shows_the_statement_that_goes_out(app_and_letter):
    form, _response = submit(*app_and_letter, "", with_press="1")
    assert "with_press" not in read_form(form), "the box starts unticked"
    _page, text = read_public(*app_and_letter)
    assert "publishes a letter to" in text
    assert "Demand 1" in text
    assert "Demand 1 is due on" in text
    assert " wrote to " in text.splitlines()[2]
    assert (
        text.index("30-4")
        < text.index("an opt-out afterwards")
        < text.index("Demand 1")
        < text.index("“you” means")
    )
    assert [line for line in text.splitlines() if line not in form.text_content()] == []


def test_statement_can_be_left_out_then_added_and_removed(app_and_letter):
    app, issued = app_and_letter
    submit(app, issued, "", with_press=[])
    assert '/press"' not in app.test_client().get(f"/letters/{issued.letter.reference}").text
    for ticked in (["1"], []):
        submit(app, issued, "/publication", with_press=ticked, press_en="News\r\nOur own words.")
        assert ["Our own words." in text for text in read_public(app, issued)] == [bool(ticked)] * 2
        page = client_of(app, issued.scenario.staff).get(get_form_path(issued.letter, "/publication"))
        assert ("The press kit has no press statement" in page.text) == (not ticked)


@pytest.mark.integration
def test_publishing_by_program_releases_only_facts(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    for text in read_public(app, issued):
        assert ("Company 0" in text, "Demand 1" in text) == (True, False)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("suffix", "fields"),
    [
        ("", {}),
        ("/publication", {"with_press": "1"}),
        ("", {"when": "later", "until": f"{datetime.now(UTC).year + 1}-06-01T09:00"}),
    ],
)
def test_old_tab_changes_nothing_until_the_user_is_warned(app_and_letter, suffix, fields):
    app, issued = app_and_letter
    client, path = client_of(app, issued.scenario.staff), get_form_path(issued.letter, suffix)

    def post(page, changes):
        (form,) = html.fromstring(page.text).xpath("//form[.//*[@name='with_press']]")
        return client.post(form.action or path, data=read_form(form) | changes)

    page = client.get(path)
    for is_public in (True, False):  # First the text changes, then only the choice.
        newer = PressText({"en": "Newer", "ja": "新"}, is_public)
        issued.run(save_press_text, press=newer)
        page = post(page, fields)
        assert page.status_code == 409
        assert "was changed after" in page.text
        assert "Newer" in page.text
        assert db.fetch(find_press_text, issued.letter.id) == newer
        letter = issued.run(letters.preview_public_letter)
        assert (letter.issue.published_at, letter.embargo) == (None, None)
    assert post(page, fields).status_code == 303
    assert db.fetch(find_press_text, issued.letter.id).is_public == bool(suffix)


@pytest.mark.integration
def test_embargo_saves_the_statement_without_a_withheld_name(app_and_letter):
    app, issued = app_and_letter
    year = datetime.now(UTC).year + 1
    text = "We thank Company 0.\nWe thank Company 1."
    submit(app, issued, "", when="later", until=f"{year}-06-01T09:00", with_press="1", press_en=text)
    assert "Company 1" not in db.fetch(find_press_text, issued.letter.id).texts["en"]
    embargo.run_publish_job(system_actor(datetime(year, 7, 1, tzinfo=UTC)), {"issue_id": issued.letter.id})
    assert read_public(app, issued)[1].startswith("We thank Company 0.")


def test_removed_name_leaves_the_prose(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    texts = {"en": "Company 0 acts\nBackground.\nSo said Company 0.", "ja": "Split Company\n0 here"}
    issued.run(save_press_text, press=PressText(texts))
    assert all("So said Company 0." in text for text in read_public(app, issued))
    issued.run(supplements.withdraw_name, issued.member(0))
    for text in read_public(app, issued):
        assert [part in text for part in ("Company 0", "Split", "Background.")] == [False, False, True]
        assert "Register entry" not in text
    form, response = submit(app, issued, "/publication", with_press=[])
    assert ("no longer public" in form.text_content(), response.status_code) == (True, 303)


@pytest.mark.integration
def test_name_removed_by_another_process_leaves_every_page_at_once(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    issued.run(save_press_text, press=PressText({"en": "News\nBackground.\nSo said Company 0."}))

    def read_pages():
        return app.test_client().get(f"/letters/{issued.letter.reference}").text, *read_public(app, issued)

    assert all("Company 0" in text for text in read_pages())
    arguments = pickle.dumps((db.get_database().url, issued.member(0), issued.letter.id))
    subprocess.run([sys.executable, "-c", WITHDRAW_NAME], input=arguments, cwd=ROOT, check=True)
    letter, press_page, kit = read_pages()
    assert not any("Company 0" in text for text in (letter, press_page, kit))
    assert '/press"' in letter
    assert all("Background." in text for text in (press_page, kit))


def test_longer_statement_needs_no_more_queries(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)

    def count_statements(lines, suffix):
        issued.run(save_press_text, press=PressText({"en": "Background.\n" * lines}))
        with count_queries() as counts:
            assert app.test_client().get(f"/letters/{issued.letter.reference}{suffix}").status_code == 200
        return counts.statements

    for suffix in ("", "/press"):
        assert count_statements(1, suffix) >= count_statements(10, suffix)


def test_saving_needs_permission_and_a_bounded_text(issued):
    with pytest.raises(Forbidden):
        issued.run(save_press_text, issued.member(0), press=PressText({"en": "Ours"}))
    with pytest.raises(ValidationError):
        issued.run(save_press_text, press=PressText({"en": "x" * 120_001}))


def test_statement_groups_the_signatories_in_the_language_of_the_letter(issued):
    page = issued.run(letters.preview_public_letter)
    names = (SignatoryStatus(names={"en": "Alder"}, is_issuer=True), SignatoryStatus(names={"en": "Birch"}))
    addenda = LetterAddenda(
        signed=3, names=names, supporters=SupporterGroup(1, 0, (SignatoryStatus(names={"en": "Tide"}),))
    )
    page = replace(
        page, addenda=addenda, projection={**page.projection, "languages": ["en"], "prevails": "en"}
    )
    statement = press.build_press_statement(press.build_public_case(page))
    assert statement.languages == ("en",)
    assert (
        "Joint issuers\nAlder\n\nMembers that signed\nBirch\n1 signatory is not named.\n\n"
        "Supporters from outside the association\nTide\n"
    ) in documents.render_document_text(statement, "en")
    page = issued.run(letters.preview_public_letter)
    assert "sends a letter" in db.fetch(press.suggest_press_text, page, True).texts["en"]


@pytest.mark.variation
def test_suggestion_cites_a_heading_only_in_the_language_that_prints_it(issued):
    page = issued.run(letters.preview_public_letter)
    for unprinted in ("en", "ja"):
        page = replace(page, projection={**page.projection, "subject_style": {unprinted: "unprinted"}})
        texts = db.fetch(press.suggest_press_text, page, True).texts
        assert ("under the heading" in texts["en"]) == (unprinted != "en")
        assert ("と題する" in texts["ja"].splitlines()[2]) == (unprinted != "ja")


@pytest.mark.variation
def test_count_of_unnamed_signatories_needs_no_list_before_it(issued):
    page = replace(issued.run(letters.preview_public_letter), addenda=LetterAddenda(signed=3))
    text = documents.render_document_text(press.build_press_statement(press.build_public_case(page)), "ja")
    assert "署名した会員\n名称を掲載していない3社・団体" in text


def test_erasure_removes_a_press_contact_and_reports_other_mentions(issued):
    staff, user, reference = issued.scenario.staff, issued.member(0), issued.letter.reference
    (seat,) = db.fetch(list_person_seats, user.person_id)
    retained = f"{seat.person_name} speaks\nAsk other.{seat.email} or {seat.email}.example\n"
    texts = {"en": f"{retained}Ask {seat.email.upper()}.", "ja": f"発表\n連絡は{seat.email}まで"}
    issued.run(save_press_text, press=PressText(texts, is_public=False))
    for actor, expected in ((user, [reference]), (issued.member(1), [])):
        assert db.read(data_export.export_personal_data, actor)["press_statements"] == expected

    db.run(end_seat, staff, seat_id=seat.id)
    preview = db.read(erasure.preview_erasure, staff, person_id=user.person_id)
    for messages in (preview.goes, preview.stays):
        assert any(reference in message.render("en") for message in messages)
    db.run(erasure.erase_account, staff, person_id=user.person_id, expected_digest=preview.digest)
    assert db.fetch(find_press_text, issued.letter.id).texts == {"en": retained, "ja": "発表\n"}


@pytest.mark.integration
def test_follow_up_states_the_first_complaint_only_once_that_is_public(issued):
    page = issued.run(letters.preview_public_letter, issue_id=issued.issue_follow_up().id)
    before = db.fetch(press.suggest_press_text, page, True).texts["en"]
    issued.run(letters.publish_issue)
    after = db.fetch(press.suggest_press_text, page, True).texts["en"]
    assert [("young witch" in text, "30-4" in text) for text in (before, after)] == [
        (False, False),
        (True, True),
    ]
    assert "We write further" not in before + after
    assert "Demand 1: “Stop using" in after


def test_statement_has_one_full_stop_after_a_name_that_ends_in_one(issued):
    page = issued.run(letters.preview_public_letter)
    changes = {"addressee": {"names": {"en": "Lumen AI, Inc."}}, "subject_style": {"en": "unprinted"}}
    page = replace(page, projection={**page.projection, **changes})
    assert "wrote to Lumen AI, Inc.\n" in db.fetch(press.suggest_press_text, page, True).texts["en"]
