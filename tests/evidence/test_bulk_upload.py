"""Several exhibits on one page: what the brief describes needs its files alone, and one bad row loses no other."""

import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.core.errors import ValidationError
from portal.drafting import service as drafting
from portal.drafting.composition.brief import brief_from_toml
from portal.drafting.composition.missing_exhibits import list_missing_exhibits
from portal.drafting.wizard import examples
from portal.evidence import service as evidence
from portal.members import service as members
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, submit
from tests.evidence.test_service import add, files, stage
from tests.works.sample_lists import make_works_scenario

__all__ = ["files", "stage"]


def compose(stage, change=lambda brief: brief):
    """A letter from the example's brief, which describes four exhibits."""

    def write(session, act):
        names = {"en": "Fictional Content Alliance", "ja": "架空コンテンツ連合会"}
        members.set_association(
            session, system_actor(act.at), names=names, code="FCA", address={}, contact="a@alliance.example"
        )
        brief = change(
            brief_from_toml(examples.load_example_brief("brief.toml", datetime.now(UTC).date()).encode())
        )
        return drafting.create_letter(session, act, campaign_id=stage.campaign_id, brief=brief)

    return db.run(write, stage.staff)


def kept(stage):
    return db.read(lambda session, _act: evidence.load_exhibits(session, stage.campaign_id), stage.staff)


def waiting(stage):
    return [one.number for one in db.read(list_missing_exhibits, stage.staff, stage.campaign_id)]


def a_file(text):
    return io.BytesIO(text.encode()), f"{text}.mp4"


def send(client, address, **changes):
    """The page's form as a browser sends it, with these files and other words."""
    sent = {}
    for one in page(client.get(address).text).iter():
        if (one.get("name") or "").startswith("exhibit") and one.get("type") != "file":
            sent[one.get("name")] = one.get("value") or "".join(one.itertext()).strip()
    return submit(client, address, **{**sent, **changes})


# --- what the brief describes ---------------------------------------------------------------------


def test_an_exhibit_gets_the_number_under_which_the_letter_names_it(stage, files):
    compose(stage)
    assert waiting(stage) == [1, 2, 3, 4]
    made = add(stage, files, number=3)
    assert made.number == 3
    assert waiting(stage) == [1, 2, 4]
    with pytest.raises(ValidationError, match="Correct 1 error") as refused:
        add(stage, files, number=3, data=b"another")
    assert "already added exhibit 3" in refused.value.problems[0].sentence.render("en")
    assert add(stage, files, number=3) == made  # the same once more: a form that was sent twice
    assert add(stage, files, data=b"one more").number == 4


def test_a_brief_that_knows_the_file_takes_no_other(stage, files):
    with pytest.raises(ValidationError) as refused:
        add(stage, files, sha256=digest_bytes(b"the capture"))
    assert [problem.where for problem in refused.value.problems] == ["file"]
    assert add(stage, files, data=b"the capture", sha256=digest_bytes(b"the capture")).number == 1


def test_a_letter_that_was_given_up_asks_for_nothing(stage):
    letter = compose(stage)
    db.run(drafting.mark_letter_abandoned, stage.staff, letter_id=letter.id)
    assert waiting(stage) == []


# --- the page -------------------------------------------------------------------------------------


def test_only_the_files_have_to_be_chosen_and_the_draft_follows(app):
    stage = make_works_scenario()
    letter = compose(stage)
    staff = client_with_new_seat(app, stage.staff)
    address = f"/campaigns/{stage.campaign_id}/exhibits/several?letter={letter.id}"
    given = {f"exhibit{n}-file": a_file(f"capture {n}") for n in (1, 2, 3, 4)}
    answer = send(staff, address, **given)
    assert (answer.status_code, answer.location) == (303, f"/drafts/{letter.id}/edit")
    first, *_, last = kept(stage)
    (known, *_, notice) = brief_from_toml(
        examples.load_example_brief("brief.toml", datetime.now(UTC).date()).encode()
    ).exhibits
    assert first == replace(
        first, number=1, title=dict(known.title), note=dict(known.note), captured_at=known.captured_at, url=known.url,
        prompt=known.prompt, product=known.version, sha256=digest_bytes(b"capture 1"),
    )  # fmt: skip
    assert (last.number, last.title) == (4, dict(notice.title))


def test_what_was_accepted_stays_and_what_is_missing_is_said(app):
    stage = make_works_scenario()
    compose(stage)
    staff = client_with_new_seat(app, stage.staff)
    address = f"/campaigns/{stage.campaign_id}/exhibits/several"
    none = send(staff, address)
    assert none.status_code == 422
    said = text_of(page(none.text))
    assert "Select files for these exhibits: Exhibit 1Exhibit 2Exhibit 3Exhibit 4" in said
    some = send(
        staff, address, **{
            "exhibit1-file": a_file("one"), "exhibit4-file": a_file("four"), "exhibit2-prompt": "typed meanwhile",
            "exhibit3-file": a_file("three"), "exhibit3-captured_at": f"{datetime.now(UTC) + timedelta(days=3):%Y-%m-%dT%H:%M:%S}",
        },
    )  # fmt: skip
    assert some.status_code == 422
    said = text_of(page(some.text))
    assert "2 exhibits added." in said
    assert "Exhibit 3, Time captured: The capture date cannot be in the future." in said
    assert "Exhibit 2: Select a file." in said
    assert "typed meanwhile" in some.text
    assert [one.number for one in kept(stage)] == [1, 4]
    rest = send(staff, address, **{f"exhibit{n}-file": a_file(str(n)) for n in (2, 3)})
    assert rest.status_code == 303
    assert [one.number for one in kept(stage)] == [1, 2, 3, 4]


def test_without_a_brief_there_are_empty_rows_and_those_left_empty_count_for_nothing(app):
    stage = make_works_scenario()
    staff = client_with_new_seat(app, stage.staff)
    address = f"/campaigns/{stage.campaign_id}/exhibits/several"
    assert "Select at least one file." in submit(staff, address).text
    row = {"title_en": "A clip", "captured_at": "2026-11-01T10:00"}
    first = {f"more1-{key}": value for key, value in row.items()}
    third = {f"more3-{key}": value for key, value in row.items()}
    half = submit(staff, address, **first, **third, **{"more1-file": a_file("one")})
    assert half.status_code == 422  # the third has no file
    assert "Select the exhibit file." in half.text
    assert submit(staff, address, **third, **{"more3-file": a_file("three")}).status_code == 303
    assert [one.number for one in kept(stage)] == [1, 2]


def test_it_is_the_staffs(app):
    stage = make_works_scenario()
    assert (
        client_with_new_seat(app, stage.one)
        .get(f"/campaigns/{stage.campaign_id}/exhibits/several")
        .status_code
        == 403
    )


def test_the_letter_numbers_its_exhibits_as_the_text_does():
    from portal.letters.record import schema as records

    given = records.ExhibitRecord(
        title={"en": "A clip"}, captured_at="2026-10-01T00:00:00Z", sha256="sha256:0", number=4
    )
    assert records._serialize_exhibit(1, given)["number"] == 4
    assert records._serialize_exhibit(1, replace(given, number=None))["number"] == 1
