"""Clause library pages: filtering, editing by staff and release by counsel."""

import pytest
from flask import Flask

from portal.core.permissions import Role
from portal.drafting.composition.clauses import ClauseStatus
from portal.drafting.filters import STATE_LABELS, get_first_sentence
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.factories import add_user
from tests.support.html_checks import page, text_of

CLAUSE_FORM = {
    "id": "uk-voice",
    "purpose": "law",
    "jurisdiction": "uk",
    "tones": ["request", "notice"],
    "optional": "yes",
    "text_en": "The Members generally\r\nhold this.",
    "text_ja": "会員は、原則として\r\nこのように考えております。",
    "keep_en": "generally\r\n",
    "citation": "An Act, section 1",
    "source": "The Act",
    "order": "60",
    "note": "Asked for by a member.",
}


def rows(html: str) -> list[str]:
    return [text_of(row) for row in page(html).iter("tr")][1:]


def test_editing_released_clause_requires_new_review(app: Flask) -> None:
    staff = client_of(app, add_user(Role.case_manager, name="Fumi Example", language="en"))
    counsel = client_of(app, add_user(Role.counsel, name="Nori Example", language="en"))
    response = submit(staff, "/clauses/new", **CLAUSE_FORM)
    assert response.status_code == 303
    response = staff.get("/clauses/uk-voice")
    assert "The Members generally hold this." in response.text
    assert "会員は、原則としてこのように考えております。" in response.text
    assert "Counsel must review this wording" in response.text
    assert "Mark as reviewed" not in response.text

    html = counsel.get("/clauses/uk-voice").text
    (digest,) = (
        element.get("value") for element in page(html).iter("input") if element.get("name") == "shown"
    )
    decision = {"do": "release", "shown": digest, "reason": ""}
    form_page = {"on": "/clauses/uk-voice"}
    assert submit(counsel, "/clauses/uk-voice/decision", **form_page, **decision).status_code == 422
    decision["reason"] = "Read in the official text."
    assert submit(counsel, "/clauses/uk-voice/decision", **form_page, **decision).status_code == 303
    response = counsel.get("/clauses/uk-voice")
    assert "Nori Example" in response.text
    assert "Counsel must review this wording" not in response.text

    changed = {name: value for name, value in CLAUSE_FORM.items() if name != "id"}
    changed |= {"text_en": "The Members generally hold that.", "after": "1"}
    assert submit(staff, "/clauses/uk-voice/edit", **changed).status_code == 303
    response = staff.get("/clauses/uk-voice")
    assert "Counsel must review this wording" in response.text
    changed_words = [text_of(element) for tag in ("del", "ins") for element in page(response.text).iter(tag)]
    assert changed_words == ["this", "that"]
    response = submit(staff, "/clauses/uk-voice/edit", **changed)
    assert response.status_code == 409
    assert "Another user" in response.text


def test_clause_list_filters_by_jurisdiction_purpose_state_and_text(app: Flask) -> None:
    staff = client_of(app, add_user(Role.auditor, name="Fumi Example", language="en"))
    index = staff.get("/clauses").text
    assert len(rows(index)) < 20
    assert "/clauses?purpose=law&amp;under=uk" in index
    all_rows = rows(staff.get("/clauses?sort=purpose").text)
    assert len(all_rows) > 50
    assert rows(staff.get("/clauses?state=unverified").text) == [
        row for row in all_rows if "Needs legal review" in row
    ]
    uk_rows = rows(staff.get("/clauses?under=uk&purpose=law").text)
    assert {"United Kingdom" in row for row in uk_rows} == {True}
    assert len(rows(staff.get("/clauses?q=29A").text)) == 2
    assert "No clauses found." in staff.get("/clauses?q=nothingatall").text


def test_invalid_clause_form_keeps_entered_values(app: Flask) -> None:
    staff = client_of(app, add_user(Role.case_manager, name="Fumi Example", language="en"))
    response = submit(staff, "/clauses/new", **CLAUSE_FORM | {"text_en": "The {members} generally."})
    assert response.status_code == 422
    assert "{members}" in response.text
    assert "このように" in response.text


@pytest.mark.parametrize(
    ("text", "first"),
    [
        ("This is so. It is.", "This is so."),
        ("On 17 U.S.C. § 107. Two.", "On 17 U.S.C. § 107."),
        ("See *Two v. Three*^[A note.] (2023). Four.", "See Two v. Three (2023)."),
        ("そうです。ほかも。", "そうです。"),
        ("Only one", "Only one"),
    ],
)
def test_first_sentence_of_clause_is_extracted_without_markup(text: str, first: str) -> None:
    assert get_first_sentence(text) == first


def test_clause_edit_form_is_prefilled_with_latest_version(app: Flask) -> None:
    staff = client_of(app, add_user(Role.case_manager, name="Fumi Example", language="en"))
    root = page(staff.get("/clauses/uk-territory/edit").text)
    texts = {textarea.get("name"): "".join(textarea.itertext()).strip() for textarea in root.iter("textarea")}
    assert texts["text_en"].startswith("The 1988 Act applies")
    assert "reserve their position" in texts["keep_en"].splitlines()
    assert staff.get("/clauses/no-such").status_code == 404


@pytest.mark.variation
def test_only_counsel_review_gives_clause_reviewed_status(app: Flask) -> None:
    counsel = client_of(app, add_user(Role.counsel, name="Nori Example", language="en"))
    list_html = counsel.get("/clauses?sort=purpose").text
    assert "drafted by AI and supplied without legal review" in list_html
    assert not any("Reviewed by counsel" in row for row in rows(list_html))
    assert [state for state, (_, tone) in STATE_LABELS.items() if tone == "good"] == [ClauseStatus.released]

    html = counsel.get("/clauses/us-output").text
    assert "Drafted by AI. Citation checked by AI on 26 Dec 2026. Not reviewed by a lawyer." in html
    (digest,) = (field.get("value") for field in page(html).iter("input") if field.get("name") == "shown")
    assert "<em>Campbell v. Acuff-Rose Music, Inc.</em>" in counsel.get("/clauses/us-frame-fair-use").text
    fields = {"on": "/clauses/us-output", "shown": digest, "reason": "Read against Title 17."}
    submit(counsel, "/clauses/us-output/decision", do="release", **fields)
    html = counsel.get("/clauses/us-output").text
    assert "Drafted by AI. Reviewed by the association’s counsel on" in html
    assert "Not reviewed by a lawyer" not in html
    submit(counsel, "/clauses/us-output/decision", do="withdraw", **fields)
    assert "Not reviewed by a lawyer" in counsel.get("/clauses/us-output").text
