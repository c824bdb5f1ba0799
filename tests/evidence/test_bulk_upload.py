"""Bulk upload of exhibits: those that the brief describes need only a file, and an invalid row loses no other."""

import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.digest import digest_bytes
from portal.core.errors import ValidationError
from portal.drafting import service as drafting
from portal.drafting.composition.brief import brief_from_toml
from portal.drafting.wizard import examples
from portal.drafting.wizard.service import list_missing_exhibits
from portal.evidence import service as evidence
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.evidence import add, compose
from tests.support.html_checks import page, text_of
from tests.support.works.sample_lists import make_works_scenario


def load_exhibits(scenario):
    return db.read(
        lambda session, _actor: evidence.load_exhibits(session, scenario.campaign_id), scenario.staff
    )


def missing_numbers(scenario):
    return [
        exhibit.number for exhibit in db.read(list_missing_exhibits, scenario.staff, scenario.campaign_id)
    ]


def make_upload(text):
    return io.BytesIO(text.encode()), f"{text}.mp4"


def submit_form(client, path, **changes):
    """Submit the page's form as a browser would, with *changes* to its files and fields."""
    fields = {}
    for element in page(client.get(path).text).iter():
        if (element.get("name") or "").startswith("exhibit") and element.get("type") != "file":
            fields[element.get("name")] = element.get("value") or "".join(element.itertext()).strip()
    return submit(client, path, **{**fields, **changes})


# --- what the brief describes ---------------------------------------------------------------------


@pytest.mark.variation
def test_exhibit_takes_its_number_from_the_brief_and_cannot_reuse_one(works_scenario, files):
    compose(works_scenario)
    assert missing_numbers(works_scenario) == [1, 2, 3, 4]
    exhibit = add(works_scenario, files, number=3)
    assert exhibit.number == 3
    assert missing_numbers(works_scenario) == [1, 2, 4]
    with pytest.raises(ValidationError, match="Correct 1 error") as error:
        add(works_scenario, files, number=3, data=b"another")
    assert "already added exhibit 3" in error.value.problems[0].message.render("en")
    assert add(works_scenario, files, number=3) == exhibit  # as if the form were submitted twice
    assert add(works_scenario, files, data=b"one more").number == 4


def test_exhibit_file_must_match_the_expected_digest(works_scenario, files):
    with pytest.raises(ValidationError) as error:
        add(works_scenario, files, sha256=digest_bytes(b"the capture"))
    assert [problem.where for problem in error.value.problems] == ["file"]
    assert add(works_scenario, files, data=b"the capture", sha256=digest_bytes(b"the capture")).number == 1


@pytest.mark.variation
def test_abandoned_letter_has_no_missing_exhibits(works_scenario):
    letter = compose(works_scenario)
    db.run(drafting.mark_letter_abandoned, works_scenario.staff, letter_id=letter.id)
    assert missing_numbers(works_scenario) == []


# --- the page -------------------------------------------------------------------------------------


@pytest.mark.variation
def test_bulk_upload_takes_details_from_the_brief_and_returns_to_the_draft(app):
    scenario = make_works_scenario()
    letter = compose(scenario)
    staff = client_with_new_seat(app, scenario.staff)
    path = f"/campaigns/{scenario.campaign_id}/exhibits/several?letter={letter.id}"
    uploads = {f"exhibit{n}-file": make_upload(f"capture {n}") for n in (1, 2, 3, 4)}
    response = submit_form(staff, path, **uploads)
    assert (response.status_code, response.location) == (303, f"/drafts/{letter.id}/edit")
    first, *_, last = load_exhibits(scenario)
    (brief_first, *_, brief_last) = brief_from_toml(
        examples.load_example_brief("brief.toml", datetime.now(UTC).date()).encode()
    ).exhibits
    assert first == replace(
        first,
        number=1,
        title=dict(brief_first.title),
        note=dict(brief_first.note),
        captured_at=brief_first.captured_at,
        url=brief_first.url,
        prompt=brief_first.prompt,
        product=brief_first.version,
        sha256=digest_bytes(b"capture 1"),
    )
    assert (last.number, last.title) == (4, dict(brief_last.title))


@pytest.mark.variation
def test_bulk_upload_saves_valid_rows_and_reports_invalid_ones(app):
    scenario = make_works_scenario()
    compose(scenario)
    staff = client_with_new_seat(app, scenario.staff)
    path = f"/campaigns/{scenario.campaign_id}/exhibits/several"
    no_files = submit_form(staff, path)
    assert no_files.status_code == 422
    text = text_of(page(no_files.text))
    assert "Select files for these exhibits: Exhibit 1 Exhibit 2 Exhibit 3 Exhibit 4" in text
    partly_valid = submit_form(
        staff,
        path,
        **{
            "exhibit1-file": make_upload("one"),
            "exhibit4-file": make_upload("four"),
            "exhibit2-prompt": "typed meanwhile",
            "exhibit3-file": make_upload("three"),
            "exhibit3-captured_at": f"{datetime.now(UTC) + timedelta(days=3):%Y-%m-%dT%H:%M:%S}",
        },
    )
    assert partly_valid.status_code == 422
    text = text_of(page(partly_valid.text))
    assert "2 exhibits added." in text
    assert "Exhibit 3, Time captured: The capture date cannot be in the future." in text
    assert "Exhibit 2: Select a file." in text
    assert "typed meanwhile" in partly_valid.text
    assert [exhibit.number for exhibit in load_exhibits(scenario)] == [1, 4]
    retry = submit_form(staff, path, **{f"exhibit{n}-file": make_upload(str(n)) for n in (2, 3)})
    assert retry.status_code == 303
    assert [exhibit.number for exhibit in load_exhibits(scenario)] == [1, 2, 3, 4]


def test_bulk_upload_without_a_brief_ignores_empty_rows(app):
    scenario = make_works_scenario()
    staff = client_with_new_seat(app, scenario.staff)
    path = f"/campaigns/{scenario.campaign_id}/exhibits/several"
    assert "Select at least one file." in submit(staff, path).text
    row = {"title_en": "A clip", "captured_at": "2026-11-01T10:00"}
    first = {f"more1-{key}": value for key, value in row.items()}
    third = {f"more3-{key}": value for key, value in row.items()}
    incomplete = submit(staff, path, **first, **third, **{"more1-file": make_upload("one")})
    assert incomplete.status_code == 422  # the third has no file
    assert "Select the exhibit file." in incomplete.text
    assert submit(staff, path, **third, **{"more3-file": make_upload("three")}).status_code == 303
    assert [exhibit.number for exhibit in load_exhibits(scenario)] == [1, 2]


@pytest.mark.variation
def test_bulk_upload_page_is_forbidden_to_members(app):
    scenario = make_works_scenario()
    assert (
        client_with_new_seat(app, scenario.one)
        .get(f"/campaigns/{scenario.campaign_id}/exhibits/several")
        .status_code
        == 403
    )


def test_exhibit_record_uses_its_own_number_or_else_its_position():
    from portal.letters.record import schema as records

    record = records.ExhibitRecord(
        title={"en": "A clip"}, captured_at="2026-10-01T00:00:00Z", sha256="sha256:0", number=4
    )
    assert records.serialize_exhibit(1, record)["number"] == 4
    assert records.serialize_exhibit(1, replace(record, number=None))["number"] == 1
