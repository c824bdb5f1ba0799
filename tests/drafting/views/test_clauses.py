"""The pages of the clause library: found by filters, written by staff, released by counsel."""

import pytest
from flask import Flask

from portal.core.permissions import Role
from portal.drafting.composition.clauses import ClauseStatus
from portal.drafting.filters import STATE_LABELS, get_first_sentence
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, submit
from tests.drafting.composition.test_library import somebody

WRITTEN = {
    "id": "uk-voice", "purpose": "law", "jurisdiction": "uk", "tones": ["request", "notice"], "optional": "yes",
    "text_en": "The Members generally\r\nhold this.", "text_ja": "会員は、原則として\r\nこのように考えております。",
    "keep_en": "generally\r\n", "citation": "An Act, section 1", "source": "The Act", "order": "60",
    "note": "Asked for by a member.",
}  # fmt: skip


def rows(html: str) -> list[str]:
    return [text_of(one) for one in page(html).iter("tr")][1:]


def test_a_clause_is_written_released_changed_and_waits_again(app: Flask) -> None:
    staff = client_with_new_seat(app, somebody(Role.case_manager, "Fumi Example"))
    counsel = client_with_new_seat(app, somebody(Role.counsel, "Nori Example"))
    answer = submit(staff, "/clauses/new", **WRITTEN)
    assert answer.status_code == 303
    answer = staff.get("/clauses/uk-voice")
    assert "The Members generally hold this." in answer.text
    assert "会員は、原則としてこのように考えております。" in answer.text
    assert "Counsel must review this wording" in answer.text
    assert "Mark as reviewed" not in answer.text

    shown = counsel.get("/clauses/uk-voice").text
    (digest,) = (one.get("value") for one in page(shown).iter("input") if one.get("name") == "shown")
    decision = {"do": "release", "shown": digest, "reason": ""}
    decide = {"on": "/clauses/uk-voice"}
    assert submit(counsel, "/clauses/uk-voice/decision", **decide, **decision).status_code == 422
    decision["reason"] = "Read in the official text."
    assert submit(counsel, "/clauses/uk-voice/decision", **decide, **decision).status_code == 303
    answer = counsel.get("/clauses/uk-voice")
    assert "Nori Example" in answer.text
    assert "Counsel must review this wording" not in answer.text

    changed = {name: value for name, value in WRITTEN.items() if name != "id"}
    changed |= {"text_en": "The Members generally hold that.", "after": "1"}
    assert submit(staff, "/clauses/uk-voice/edit", **changed).status_code == 303
    answer = staff.get("/clauses/uk-voice")
    assert "Counsel must review this wording" in answer.text
    marked = [text_of(one) for tag in ("del", "ins") for one in page(answer.text).iter(tag)]
    assert marked == ["this", "that"]
    answer = submit(staff, "/clauses/uk-voice/edit", **changed)
    assert answer.status_code == 409
    assert "Another user" in answer.text


def test_the_library_is_found_by_law_purpose_state_and_words(app: Flask) -> None:
    staff = client_with_new_seat(app, somebody(Role.auditor, "Fumi Example"))
    index = staff.get("/clauses").text
    assert len(rows(index)) < 20
    assert "/clauses?purpose=law&amp;under=uk" in index
    everything = rows(staff.get("/clauses?sort=purpose").text)
    assert len(everything) > 50
    assert rows(staff.get("/clauses?state=unverified").text) == [
        one for one in everything if "Needs legal review" in one
    ]
    assert all("United Kingdom" in one for one in rows(staff.get("/clauses?under=uk&purpose=law").text))
    assert len(rows(staff.get("/clauses?q=29A").text)) == 2
    assert "No clauses found." in staff.get("/clauses?q=nothingatall").text


def test_a_clause_that_is_not_fit_keeps_what_was_typed(app: Flask) -> None:
    staff = client_with_new_seat(app, somebody(Role.case_manager, "Fumi Example"))
    answer = submit(staff, "/clauses/new", **WRITTEN | {"text_en": "The {members} generally."})
    assert answer.status_code == 422
    assert "{members}" in answer.text
    assert "このように" in answer.text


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
def test_a_clause_is_known_by_its_first_sentence(text: str, first: str) -> None:
    assert get_first_sentence(text) == first


def test_a_version_begins_from_the_newest(app: Flask) -> None:
    staff = client_with_new_seat(app, somebody(Role.case_manager, "Fumi Example"))
    root = page(staff.get("/clauses/uk-territory/edit").text)
    texts = {one.get("name"): "".join(one.itertext()).strip() for one in root.iter("textarea")}
    assert texts["text_en"].startswith("The 1988 Act applies")
    assert "reserve their position" in texts["keep_en"].splitlines()
    assert staff.get("/clauses/no-such").status_code == 404


def test_only_counsels_review_is_shown_in_green(app: Flask) -> None:
    counsel = client_with_new_seat(app, somebody(Role.counsel, "Nori Example"))
    listed = counsel.get("/clauses?sort=purpose").text
    assert "drafted by AI and supplied without legal review" in listed
    assert not any("Reviewed by counsel" in row for row in rows(listed))
    assert [state for state, (_, tone) in STATE_LABELS.items() if tone == "good"] == [ClauseStatus.released]

    shown = counsel.get("/clauses/us-output").text
    assert "Drafted by AI. Citation checked by AI on 26 Dec 2026. Not reviewed by a lawyer." in shown
    (digest,) = (field.get("value") for field in page(shown).iter("input") if field.get("name") == "shown")
    assert "<em>Campbell v. Acuff-Rose Music, Inc.</em>" in counsel.get("/clauses/us-frame-fair-use").text
    fields = {"on": "/clauses/us-output", "shown": digest, "reason": "Read against Title 17."}
    submit(counsel, "/clauses/us-output/decision", do="release", **fields)
    shown = counsel.get("/clauses/us-output").text
    assert "Drafted by AI. Reviewed by the association’s counsel on" in shown
    assert "Not reviewed by a lawyer" not in shown
    submit(counsel, "/clauses/us-output/decision", do="withdraw", **fields)
    assert "Not reviewed by a lawyer" in counsel.get("/clauses/us-output").text
