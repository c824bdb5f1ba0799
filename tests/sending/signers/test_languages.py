"""The language in which signers are asked: what the pages say, and the control for the whole list."""

import pytest

from portal import db
from portal.identity.people.service import create_person
from portal.sending.drafts import list_signers
from tests.support.sending.staff_pages import enter_signers, submit_signers
from tests.support.signing import click

SHEET = """Company,Name,Email,Language
Alder Ltd,Ida Voss,ida@alder.example,
Birch Ltd,Bo Lind,bo@birch.example,
Cedar Ltd,Cy Moss,cy@cedar.example,English
Larch Ltd,Di Roy,di@larch.example,"""


@pytest.fixture
def staff(office_site, office):
    return office_site.client(office.staff)


def open_signers(staff, office):
    return staff.get(f"/drafts/{office.letter.id}/signers").text


def test_list_language_applies_unless_sheet_or_account_has_one(staff, office):
    db.run(create_person, office.staff, email="di@larch.example", name="Di Roy", language="en")
    review = staff.get(enter_signers(staff, office.letter.id, lines=SHEET, list_language="ja"))
    for page in (review.text, open_signers(staff, office)):
        assert "2 signers will be emailed in English." in page
        assert "2 signers will be emailed in Japanese." in page
    click(staff, review, "Send for signature")
    assert office.column("SELECT language FROM signature_request ORDER BY email") == ["ja", "en", "en", "ja"]


@pytest.mark.variation
def test_saved_list_language_can_be_changed_without_overriding_a_row(staff, office):
    enter_signers(staff, office.letter.id, lines=SHEET, list_language="en")
    review = submit_signers(staff, open_signers(staff, office), 303, **{"language-0": "ja"}).location
    assert "1 signer will be emailed in Japanese." in staff.get(review).text
    for language, expected in (("ja", "3 signers"), ("en", "1 signer"), ("", "1 signer")):
        submit_signers(staff, open_signers(staff, office), 303, list_language=language)
        assert f"{expected} will be emailed in Japanese." in staff.get(review).text


@pytest.mark.variation
@pytest.mark.parametrize(("language", "expected"), [("", "Japanese"), ("en", "English")])
def test_language_of_last_request_applies_only_until_staff_choose_one(staff, office, language, expected):
    enter_signers(staff, office.letter.id, lines="Alder Ltd, Ida Voss, ida@alder.example", list_language="ja")
    office.send(db.read(list_signers, office.staff, letter_id=office.letter.id))
    office.edit("keep", "raise")
    review = submit_signers(staff, open_signers(staff, office), 303, list_language=language).location
    assert f"1 signer will be emailed in {expected}." in staff.get(review).text
