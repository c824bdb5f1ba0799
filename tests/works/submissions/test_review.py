"""What staff say to a submission, how its member answers, and what has changed; all fields of a work on its form."""

import csv
import io
import json
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime
from fractions import Fraction
from pathlib import Path

import pytest
import sqlalchemy as sa
from flask import Flask
from hypothesis import given, settings
from hypothesis import strategies as st
from werkzeug.datastructures import MultiDict

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.notifications import delivery, mailer
from portal.works import service as works
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.validation import WorkColumns, parse_work_row
from portal.works.fields.work import (
    CoOwner,
    HolderRole,
    OtherTitle,
    TitleType,
    WorkKind,
    WorkListing,
    WorkRight,
    WorkRow,
)
from portal.works.formats.spreadsheet import read_works_file
from portal.works.forms import WorkForm
from portal.works.matching import diff
from portal.works.matching.diff import COMPARED_FIELDS, WorkDifference, diff_works
from portal.works.submissions import changes
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, small_app, submit
from tests.support.tiers import sample_size
from tests.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario

SALT = WorkRow("塩の道", kind=WorkKind.film, published="2013")


@pytest.fixture
def stage(database) -> WorksScenario:
    return make_works_scenario()


@pytest.fixture
def lite(database) -> WorksScenario:
    return make_works_scenario()


@pytest.fixture(scope="module")
def app(tmp_path_factory: pytest.TempPathFactory, sqlite_template: Path) -> Iterator[Flask]:
    with small_app(tmp_path_factory.mktemp("review"), sqlite_template) as made:
        made.extensions["database"] = db.get_database()
        yield made


@pytest.fixture
def there(app: Flask) -> Iterator[WorksScenario]:
    """A stage of its own in the application of all tests of this file."""
    db.set_database(app.extensions["database"])
    yield make_works_scenario()
    db.set_database(None)


# --- the form of one work -------------------------------------------------------------------------

_letters = st.text("霧の灯A é1=+'-&.", min_size=1, max_size=12).map(lambda text: " ".join(text.split()))
texts = _letters.filter(bool)
maybe = st.just("") | texts
shares = st.sampled_from([Fraction(1, 2), Fraction(1, 3), Fraction(1, 8), Fraction(1, 1000)])
codes = st.lists(st.sampled_from(["FR", "JP", "KR"]), unique=True).map(lambda some: tuple(sorted(some)))
days = st.sampled_from(["", "2012", "2012-04", "2012-04-13"])
written_rows = st.builds(
    WorkRow,
    title=texts, title_ja=maybe, title_en=maybe, romanised=maybe, reading=maybe, kind=st.sampled_from(WorkKind),
    published=days,
    identifiers=st.sampled_from([(), (parse_identifier("isbn", "9784088725093"), parse_identifier("doi", "10.1000/x"))]),
    co_owners=st.lists(
        st.builds(CoOwner, texts, st.none() | st.just(Fraction(1, 8)), st.none() | st.booleans()),
        max_size=3, unique_by=lambda one: one.name,
    ).map(tuple),
    url=st.sampled_from(["", "https://c.example/1"]), code=maybe, consent=st.none() | st.sampled_from(WorkListing),
    territories=codes | st.just(("001",)),
    other_titles=st.lists(
        st.builds(OtherTitle, texts, st.none() | st.sampled_from(TitleType), st.sampled_from(["", "en", "ja-Hira"])),
        max_size=3, unique=True,
    ).map(tuple),
    origin=codes, role=st.none() | st.sampled_from(HolderRole),
    rights=st.sets(st.sampled_from(WorkRight)).map(lambda some: tuple(one for one in WorkRight if one in some)),
    share=st.none() | shares, since=st.sampled_from(["", "2011"]), until=days, notice=maybe,
    reserved=st.none() | st.booleans(), reservation=maybe,
)  # fmt: skip


@given(row=written_rows)
def test_the_form_gives_back_every_field(app, row):
    with app.test_request_context():
        form = WorkForm(MultiDict(WorkForm.of(row)), meta={"csrf": False}).prepare()
        assert not [name for name in COMPARED_FIELDS if name not in form]
        assert form.validate() or set(form.errors) == {"version"}, form.errors
        wrong = []
        assert parse_work_row(form.cells(), lambda *what: wrong.append(what)) == row, wrong


def test_what_few_works_have_is_folded_away_until_it_says_something(app, there):
    one, home = client_with_new_seat(app, there.one), f"/campaigns/{there.campaign_id}/works"
    there.fill(
        there.one, ROCKET, replace(MIST, reserved=False), replace(SALT, rights=(WorkRight.adaptation,))
    )
    opened = [one.get(f"{home}/rows/{number}").text.count("<details open>") for number in (1, 2, 3)]
    assert opened == [0, 2, 1]  # the second has an English title too
    fields = {"title": "A", "kind": "tv", "consent": "", "role": "", "reserved": "", "share": "12/5"}
    answer = submit(one, f"{home}/rows/1", version=str(there.list(there.one).version), **fields)
    assert answer.status_code == 422
    assert answer.text.count("<details open>") == 1


# --- remarks --------------------------------------------------------------------------------------


def remark(stage, found, number, text="The year?"):
    here = {**stage.here(stage.one), "submission_id": found.id}
    db.run(works.save_work_remark, stage.staff, **here, number=number, text=text)


def send_back(stage, found, reason=""):
    here = {**stage.here(stage.one), "submission_id": found.id}
    return db.run(works.return_submission, stage.staff, **here, reason=reason)


def own(stage):
    """Of each remark the number of the submitted row, where it is now, and what has changed there."""
    found = db.read(works.list_own_remarks, stage.one, **stage.here(stage.one))
    return [(one.number, one.place, one.changed) for one in found]


def change(stage, number, **cells):
    given = {WorkField(name): text for name, text in cells.items()}
    version = stage.list(stage.one).version
    db.run(works.save_row, stage.one, **stage.here(stage.one), cells=given, number=number, shown=version)


def take_out(stage, number):
    version = stage.list(stage.one).version
    db.run(works.delete_row, stage.one, **stage.here(stage.one), number=number, shown=version)


def before(stage, found):
    here = {**stage.here(stage.one), "submission_id": found.id}
    _at, earlier = db.read(works.get_submission_remarks, stage.staff, **here)
    return [(one.number, one.place, one.changed, one.answered) for one in earlier]


def test_remarks_go_back_with_the_list_and_are_answered_by_changing_the_works(stage):
    stage.fill(stage.one, WorkRow("Gone before"), MIST, ROCKET, SALT, WorkRow("夜"))
    take_out(stage, 1)  # the draft's numbers have a gap: 2 to 5
    first = stage.submit(stage.one)
    for number in (1, 2, 3):
        remark(stage, first, number)
    remark(stage, first, 4)
    remark(stage, first, 4, " ")  # taken away again
    assert own(stage) == []
    send_back(stage, first)
    assert own(stage) == [(1, 2, ()), (2, 3, ()), (3, 4, ())]
    change(stage, 3, title="潮騒ロケット2", kind="tv", published="2021")
    take_out(stage, 4)
    assert own(stage) == [(1, 2, ()), (2, 3, ("title",)), (3, None, ())]
    second = stage.submit(stage.one)
    assert own(stage) == []
    assert before(stage, second) == [
        (1, 1, (), False), (2, 2, ("title",), True), (3, None, (), True),
    ]  # fmt: skip
    assert before(stage, first) == []


def test_works_with_remarks_are_found_again_in_a_list_put_in_anew(stage):
    stage.fill(stage.one, MIST, ROCKET, SALT)
    first = stage.submit(stage.one)
    for number in (1, 2, 3):
        remark(stage, first, number)
    send_back(stage, first, "See there.")
    stage.fill(stage.one, WorkRow("夜"), replace(ROCKET, reading="シオサイ"), MIST)
    assert own(stage) == [(1, 3, ()), (2, 2, ("reading",)), (3, None, ())]
    assert before(stage, stage.submit(stage.one))[0] == (1, 3, (), False)


@pytest.mark.parametrize(("add", "place"), [(False, 3), (True, 2)])
def test_remark_follows_its_work_when_a_file_is_uploaded(lite, add, place):
    lite.fill(lite.one, WorkRow("Alpha Voyage"), WorkRow("Beta Garden"))
    first = lite.submit(lite.one)
    remark(lite, first, 2)
    send_back(lite, first)
    data, here = b"Title\nNew Opening\nAlpha Voyage\nBeta Garden\n", lite.here(lite.one)
    upload = db.run(
        works.save_upload, lite.one, **here, file_name="works.csv", data=data, result=read_works_file(data)
    )
    db.run(works.confirm_upload, lite.one, **here, shown=upload.id, add=add)
    assert own(lite) == [(2, place, ())]


def test_works_with_remarks_are_found_again_when_a_new_list_is_undone(lite):
    lite.fill(lite.one, ROCKET, MIST)
    lite.fill(lite.one, MIST, SALT)
    first = lite.submit(lite.one)
    remark(lite, first, 1)
    send_back(lite, first)
    db.run(works.undo_last_change, lite.one, **lite.here(lite.one), shown=lite.list(lite.one).version)
    assert own(lite) == [(1, 2, ())]


def test_a_remark_does_not_go_over_to_a_work_that_is_new(stage):
    stage.fill(stage.one, MIST, ROCKET)
    first = stage.submit(stage.one)
    remark(stage, first, 2)
    send_back(stage, first)
    take_out(stage, 2)
    change(stage, None, title="夜")
    assert own(stage) == [(2, None, ())]
    stage.fill(stage.one, SALT, add=True)
    assert own(stage) == [(2, None, ())]
    assert before(stage, stage.submit(stage.one)) == [(2, None, (), True)]


def test_a_remark_is_for_staff_alone_until_it_is_sent_and_stays_as_it_was_sent(lite):
    found = lite.give(lite.one, MIST)
    here = {**lite.here(lite.one), "submission_id": found.id}
    with pytest.raises(ValidationError):
        send_back(lite, found, " ")
    remark(lite, found, 1)
    assert db.read(works.get_submission_remarks, lite.one, **here) == ({}, ())
    assert db.read(works.get_submission_remarks, lite.staff, **here)[0][1].text == "The year?"
    for number, text, refusal in ((2, "x", NotFound), (0, "x", NotFound), (1, "x" * 1001, ValidationError)):
        with pytest.raises(refusal):
            remark(lite, found, number, text)
    with pytest.raises(Forbidden):
        db.run(works.save_work_remark, lite.one, **here, number=1, text="x")
    with pytest.raises(NotFound):
        db.read(works.get_submission_remarks, lite.other, **here)
    assert lite.list(lite.one).state == "submitted"
    send_back(lite, found)
    assert db.read(works.get_submission_remarks, lite.one, **here)[0][1].sent
    with pytest.raises(Conflict):
        remark(lite, found, 1, "Something else")


def test_the_message_says_how_many_works_have_remarks(app, there):
    client_with_new_seat(app, there.one)
    found = there.give(there.one, MIST, ROCKET)
    for number in (1, 2):
        remark(there, found, number)
    send_back(there, found)
    query = sa.text("SELECT context FROM message WHERE key LIKE :key")
    with db.get_database().read.connect() as connection:
        context = json.loads(connection.scalar(query, {"key": f"works/returned:{found.id}:%"}))
    with app.app_context():
        _subject, text = delivery.render_email("works/returned", "en", context, mailer.get_mailer())
    assert "for correction.\n\n2 works in your list have review notes.\n\nPlease correct" in text
    _subject, text = delivery.render_email(
        "works/returned", "en", {**context, "reason": "A.", "remarks": 0}, mailer.get_mailer()
    )
    assert "for correction.\n\n> A.\n\nPlease correct" in text


def test_staff_and_member_click_through_a_review(app, there):
    one, staff = client_with_new_seat(app, there.one), client_with_new_seat(app, there.staff)
    home = f"/campaigns/{there.campaign_id}/works"
    review = f"{home}/members/{there.one.member_id}"
    found = there.give(there.one, MIST, replace(ROCKET, notice="© 2021 Rocket"), SALT)
    assert submit(staff, f"{review}/return", on=review, submission=found.id, reason="").status_code == 422
    work = f"{review}/submissions/{found.id}/works/2"
    assert work in staff.get(review).text
    assert "© 2021 Rocket" in staff.get(work).text
    assert submit(staff, f"{work}/remark", on=work, text="x" * 1001).status_code == 422
    assert submit(staff, f"{work}/remark", on=work, text="Whose notice?").status_code == 303
    assert "Whose notice?" in staff.get(f"{review}?remarks=with").text
    assert SALT.title not in text_of(page(staff.get(f"{review}?remarks=with").text))
    assert "Whose notice?" not in one.get(review).text + one.get(work).text + one.get(home).text
    assert submit(staff, f"{review}/return", on=review, submission=found.id, reason="").status_code == 303
    listed = text_of(page(one.get(f"{home}?remarks=with").text))
    assert "1 work has a review note. You still need to edit or remove 1 work" in listed
    assert "Whose notice?" in listed
    assert SALT.title not in listed
    assert "Whose notice?" in one.get(f"{home}/rows/2").text
    change(there, 2, title=ROCKET.title, kind="tv", published="2021")
    assert "All review notes have been addressed." in text_of(page(one.get(home).text))
    assert "© 2021 Rocket" in one.get(f"{home}/submit").text  # among what has changed
    again = there.submit(there.one)
    text = text_of(page(staff.get(review).text))
    assert (
        "1 work had a review note in the previous submission. Of those, 1 has been edited or removed." in text
    )
    assert "Copyright notice" in text_of(page(staff.get(f"{review}/submissions/{again.id}/works/2").text))
    assert one.get(f"{home}/rows/2/all").status_code == 200
    assert client_with_new_seat(app, there.other).get(work).status_code == 404


# --- what has changed -----------------------------------------------------------------------------

NIGHT = WorkRow("夜の周波数", kind=WorkKind.tv, published="2001", code="n-1")


@pytest.mark.parametrize(
    ("now", "found"),
    [
        ((MIST, ROCKET, NIGHT), ()),
        ((NIGHT, MIST, ROCKET), ()),
        ((MIST, NIGHT), ((ROCKET, None, ()),)),
        ((MIST, ROCKET, NIGHT, SALT), ((None, SALT, ()),)),
        ((MIST, replace(ROCKET, published="2020"), NIGHT), ((ROCKET, replace(ROCKET, published="2020"), ("published",)),)),
        ((MIST, replace(ROCKET, title="潮騒ロケッツ"), NIGHT), ((ROCKET, replace(ROCKET, title="潮騒ロケッツ"), ("title",)),)),
        ((MIST, ROCKET, replace(NIGHT, title="別")), ((NIGHT, replace(NIGHT, title="別"), ("title",)),)),
        ((MIST, SALT, NIGHT), ((None, SALT, ()), (ROCKET, None, ()))),
        ((MIST, ROCKET, replace(NIGHT, code="n-2")), ((None, replace(NIGHT, code="n-2"), ()), (NIGHT, None, ()))),
    ],
)  # fmt: skip
def test_differences(now, found):
    was = WorkColumns.of((MIST, ROCKET, NIGHT))
    assert diff_works(was, WorkColumns.of(now)) == tuple(WorkDifference(*one) for one in found)


@settings(max_examples=sample_size(60))
@given(st.lists(written_rows, max_size=6), st.lists(written_rows, max_size=6))
def test_differences_make_the_one_list_of_the_other(before, after):
    """Whatever is taken for the same: the changes turn one list into the other, but for its order."""
    left = list(before)
    for one in diff_works(WorkColumns.of(before), WorkColumns.of(after)):
        if one.before is not None:
            left.remove(one.before)
        if one.after is not None:
            left.append(one.after)
        if one.before is not None and one.after is not None:
            assert one.fields
    assert sorted(map(repr, left)) == sorted(map(repr, after))


def test_only_what_somebody_may_read_is_compared(lite):
    here = lite.here(lite.one)
    lite.fill(lite.one, MIST, ROCKET)
    assert db.read(works.get_list_changes, lite.one, **here) is None
    first = lite.submit(lite.one)
    send_back(lite, first, "The year?")
    lite.fill(lite.one, MIST, SALT)
    found = db.read(works.get_list_changes, lite.one, **here)
    assert (found.since, found.added, found.changed, found.gone) == (1, 1, 0, 1)
    for act in (lite.staff, lite.other, lite.stranger):  # a draft is its member's own
        with pytest.raises(NotFound):
            db.read(works.get_list_changes, act, **here)
    second = lite.submit(lite.one)
    assert db.read(works.get_list_changes, lite.staff, **here, submission_id=second.id) == found
    assert db.read(works.get_list_changes, lite.staff, **here, submission_id=first.id) is None
    with pytest.raises(NotFound):
        db.read(works.get_list_changes, lite.other, **here, submission_id=second.id)


def test_long_lists_are_compared_by_the_worker(app, there):
    rows = [WorkRow(f"Work {number}", kind=WorkKind.tv, published="2001") for number in range(2_001)]
    first = there.give(there.one, *rows)
    send_back(there, first, "The first?")
    there.fill(there.one, replace(rows[0], published="2002"), *rows[1:])
    one, home = client_with_new_seat(app, there.one), f"/campaigns/{there.campaign_id}/works"
    for address in ("submit", "changes.csv"):
        assert "This list is long" in text_of(page(one.get(f"{home}/{address}").text))
    assert (
        "sha256:" not in one.get(f"{home}/submit").text
    )  # of what would be submitted: it would take seconds
    answer = submit(one, f"{home}/changes.csv", on=f"{home}/submit")
    assert answer.status_code == 303
    app.extensions["rensho-worker"]().drain(datetime.now(UTC))
    errand = answer.headers["Location"]
    file = one.get(f"{errand}/file")
    lines = list(csv.reader(io.StringIO(file.data.decode("utf-8-sig"))))
    assert lines[1:] == [["Changed", "Work 0", "First published", "2001", "2002"]]


def test_two_thousand_works_are_compared_with_a_look_at_each(monkeypatch):
    """However many have changed: never each with every other."""
    looks, could_be = [], diff.is_title_correction
    monkeypatch.setattr(diff, "is_title_correction", lambda *rows: looks.append(1) or could_be(*rows))
    rows = [
        WorkRow(f"作品 {number}", kind=WorkKind.tv, published="2001", code=f"c{number}")
        for number in range(2_000)
    ]
    was, now = (
        WorkColumns.of(rows),
        WorkColumns.of(replace(one, code="", title=f"{one.title}x") for one in rows),
    )
    assert len(diff_works(was, now)) == 2_000
    assert 0 < len(looks) <= 2_000
    assert changes.write_changes_csv(diff_works(was, now[:1]), "en").count(b"\r\n") == 2_002
