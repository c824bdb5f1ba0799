"""Reviewing a submission: staff remarks, the member's corrections, diffs, and the form for one work."""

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
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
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
from portal.works.lists import service as lists
from portal.works.lists.service import save_row, undo_last_change
from portal.works.lists.uploads import confirm_upload, save_upload
from portal.works.matching import diff
from portal.works.matching.diff import COMPARED_FIELDS, WorkDifference, diff_works
from portal.works.submissions import changes
from portal.works.submissions import review as submissions_review
from portal.works.submissions.review import get_submission_remarks, list_own_remarks, save_work_remark
from tests.support.app import client_with_new_seat, create_test_app
from tests.support.client import submit
from tests.support.databases import use_sqlite_copy
from tests.support.html_checks import page, text_of
from tests.support.tiers import sample_size
from tests.support.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario

SALT = WorkRow("塩の道", kind=WorkKind.film, published="2013")


@pytest.fixture(scope="module")
def shared_app(tmp_path_factory: pytest.TempPathFactory, sqlite_template: Path) -> Iterator[Flask]:
    folder = tmp_path_factory.mktemp("review")
    with use_sqlite_copy(sqlite_template, folder):
        application = create_test_app(folder)
        application.extensions["database"] = db.get_database()
        yield application


@pytest.fixture
def web_scenario(shared_app: Flask) -> Iterator[WorksScenario]:
    """Return a new scenario in this module's shared application."""
    db.set_database(shared_app.extensions["database"])
    yield make_works_scenario()
    db.set_database(None)


# --- the form of one work -------------------------------------------------------------------------

_letters = st.text("霧の灯A é1=+'-&.", min_size=1, max_size=12).map(lambda text: " ".join(text.split()))
texts = _letters.filter(bool)
maybe = st.just("") | texts
names = texts.filter(lambda text: any(map(str.isalnum, text)))  # Symbols alone, such as "-", mean "none".
shares = st.sampled_from([Fraction(1, 2), Fraction(1, 3), Fraction(1, 8), Fraction(1, 1000)])
codes = st.lists(st.sampled_from(["FR", "JP", "KR"]), unique=True).map(lambda some: tuple(sorted(some)))
days = st.sampled_from(["", "2012", "2012-04", "2012-04-13"])
work_rows = st.builds(
    WorkRow,
    title=texts, title_ja=maybe, title_en=maybe, romanised=maybe, reading=maybe, kind=st.sampled_from(WorkKind),
    published=days,
    identifiers=st.sampled_from([(), (parse_identifier("isbn", "9784088725093"), parse_identifier("doi", "10.1000/x"))]),
    co_owners=st.lists(
        st.builds(CoOwner, names, st.none() | st.just(Fraction(1, 8)), st.none() | st.booleans()),
        max_size=3, unique_by=lambda one: one.name,
    ).map(tuple),
    url=st.sampled_from(["", "https://c.example/1"]), code=maybe, consent=st.none() | st.sampled_from(WorkListing),
    territories=codes | st.just(("001",)),
    other_titles=st.lists(
        st.builds(OtherTitle, names, st.none() | st.sampled_from(TitleType), st.sampled_from(["", "en", "ja-Hira"])),
        max_size=3, unique=True,
    ).map(tuple),
    origin=codes, role=st.none() | st.sampled_from(HolderRole),
    rights=st.sets(st.sampled_from(WorkRight)).map(lambda some: tuple(one for one in WorkRight if one in some)),
    share=st.none() | shares, since=st.sampled_from(["", "2011"]), until=days, notice=maybe,
    reserved=st.none() | st.booleans(), reservation=maybe,
)  # fmt: skip


@given(row=work_rows)
def test_work_form_round_trips_every_field(shared_app, row):
    with shared_app.test_request_context():
        form = WorkForm(MultiDict(WorkForm.get_initial_data(row)), meta={"csrf": False}).prepare()
        assert not [name for name in COMPARED_FIELDS if name not in form]
        assert form.validate() or set(form.errors) == {"version"}, form.errors
        problems = []
        assert parse_work_row(form.cells(), lambda *what: problems.append(what)) == row, problems


def test_optional_form_sections_expand_only_with_values_or_errors(shared_app, web_scenario):
    client, home = (
        client_with_new_seat(shared_app, web_scenario.one),
        f"/campaigns/{web_scenario.campaign_id}/works",
    )
    web_scenario.fill(
        web_scenario.one, ROCKET, replace(MIST, reserved=False), replace(SALT, rights=(WorkRight.adaptation,))
    )
    open_counts = [client.get(f"{home}/rows/{number}").text.count("<details open>") for number in (1, 2, 3)]
    assert open_counts == [0, 2, 1]  # the second has an English title too
    fields = {"title": "A", "kind": "tv", "consent": "", "role": "", "reserved": "", "share": "12/5"}
    response = submit(
        client, f"{home}/rows/1", version=str(web_scenario.list(web_scenario.one).version), **fields
    )
    assert response.status_code == 422
    assert response.text.count("<details open>") == 1


# --- remarks --------------------------------------------------------------------------------------


def remark(scenario, submission, number, text="The year?"):
    """Save a staff remark on row *number* of the submission."""
    scope = {**scenario.scope(scenario.one), "submission_id": submission.id}
    db.run(save_work_remark, scenario.staff, **scope, number=number, text=text)


def return_submission(scenario, submission, reason=""):
    scope = {**scenario.scope(scenario.one), "submission_id": submission.id}
    return db.run(submissions_review.return_submission, scenario.staff, **scope, reason=reason)


def own_remarks(scenario):
    """Return each remark's submitted row number, current row number and changed fields."""
    remarks = db.read(list_own_remarks, scenario.one, **scenario.scope(scenario.one))
    return [(item.number, item.place, item.changed) for item in remarks]


def change(scenario, number, **cells):
    """Save *cells* as row *number* of the first member's draft, or as a new row if it is None."""
    fields = {WorkField(name): text for name, text in cells.items()}
    version = scenario.list(scenario.one).version
    db.run(
        save_row,
        scenario.one,
        **scenario.scope(scenario.one),
        cells=fields,
        number=number,
        expected_version=version,
    )


def delete_row(scenario, number):
    version = scenario.list(scenario.one).version
    db.run(
        lists.delete_row,
        scenario.one,
        **scenario.scope(scenario.one),
        number=number,
        expected_version=version,
    )


def previous_remarks(scenario, submission):
    scope = {**scenario.scope(scenario.one), "submission_id": submission.id}
    _at, earlier = db.read(get_submission_remarks, scenario.staff, **scope)
    return [(item.number, item.place, item.changed, item.answered) for item in earlier]


@pytest.mark.variation
def test_remarks_are_sent_on_return_and_answered_by_editing_works(works_scenario):
    works_scenario.fill(works_scenario.one, WorkRow("Gone before"), MIST, ROCKET, SALT, WorkRow("夜"))
    delete_row(works_scenario, 1)  # the draft's numbers have a gap: 2 to 5
    first = works_scenario.submit(works_scenario.one)
    for number in (1, 2, 3):
        remark(works_scenario, first, number)
    remark(works_scenario, first, 4)
    remark(works_scenario, first, 4, " ")  # a blank remark deletes it
    assert own_remarks(works_scenario) == []
    return_submission(works_scenario, first)
    assert own_remarks(works_scenario) == [(1, 2, ()), (2, 3, ()), (3, 4, ())]
    change(works_scenario, 3, title="潮騒ロケット2", kind="tv", published="2021")
    delete_row(works_scenario, 4)
    assert own_remarks(works_scenario) == [(1, 2, ()), (2, 3, ("title",)), (3, None, ())]
    second = works_scenario.submit(works_scenario.one)
    assert own_remarks(works_scenario) == []
    assert previous_remarks(works_scenario, second) == [
        (1, 1, (), False), (2, 2, ("title",), True), (3, None, (), True),
    ]  # fmt: skip
    assert previous_remarks(works_scenario, first) == []


def test_remarks_follow_their_works_when_list_is_replaced(works_scenario):
    works_scenario.fill(works_scenario.one, MIST, ROCKET, SALT)
    first = works_scenario.submit(works_scenario.one)
    for number in (1, 2, 3):
        remark(works_scenario, first, number)
    return_submission(works_scenario, first, "See there.")
    works_scenario.fill(works_scenario.one, WorkRow("夜"), replace(ROCKET, reading="シオサイ"), MIST)
    assert own_remarks(works_scenario) == [(1, 3, ()), (2, 2, ("reading",)), (3, None, ())]
    assert previous_remarks(works_scenario, works_scenario.submit(works_scenario.one))[0] == (1, 3, (), False)


@pytest.mark.variation
@pytest.mark.parametrize(("add", "place"), [(False, 3), (True, 2)])
def test_remark_follows_its_work_when_a_file_is_uploaded(works_scenario, add, place):
    works_scenario.fill(works_scenario.one, WorkRow("Alpha Voyage"), WorkRow("Beta Garden"))
    first = works_scenario.submit(works_scenario.one)
    remark(works_scenario, first, 2)
    return_submission(works_scenario, first)
    data, scope = b"Title\nNew Opening\nAlpha Voyage\nBeta Garden\n", works_scenario.scope(works_scenario.one)
    upload = db.run(
        save_upload,
        works_scenario.one,
        **scope,
        file_name="works.csv",
        data=data,
        result=read_works_file(data),
    )
    db.run(confirm_upload, works_scenario.one, **scope, upload_id=upload.id, add=add)
    assert own_remarks(works_scenario) == [(2, place, ())]


@pytest.mark.variation
def test_remarks_follow_their_works_when_replacement_is_undone(works_scenario):
    works_scenario.fill(works_scenario.one, ROCKET, MIST)
    works_scenario.fill(works_scenario.one, MIST, SALT)
    first = works_scenario.submit(works_scenario.one)
    remark(works_scenario, first, 1)
    return_submission(works_scenario, first)
    db.run(
        undo_last_change,
        works_scenario.one,
        **works_scenario.scope(works_scenario.one),
        expected_version=works_scenario.list(works_scenario.one).version,
    )
    assert own_remarks(works_scenario) == [(1, 2, ())]


@pytest.mark.variation
def test_remark_on_deleted_work_does_not_attach_to_new_work(works_scenario):
    works_scenario.fill(works_scenario.one, MIST, ROCKET)
    first = works_scenario.submit(works_scenario.one)
    remark(works_scenario, first, 2)
    return_submission(works_scenario, first)
    delete_row(works_scenario, 2)
    change(works_scenario, None, title="夜")
    assert own_remarks(works_scenario) == [(2, None, ())]
    works_scenario.fill(works_scenario.one, SALT, add=True)
    assert own_remarks(works_scenario) == [(2, None, ())]
    assert previous_remarks(works_scenario, works_scenario.submit(works_scenario.one)) == [
        (2, None, (), True)
    ]


def test_remark_is_staff_only_until_sent_and_immutable_afterwards(works_scenario):
    submission = works_scenario.submit_works(works_scenario.one, MIST)
    scope = {**works_scenario.scope(works_scenario.one), "submission_id": submission.id}
    with pytest.raises(ValidationError):
        return_submission(works_scenario, submission, " ")
    remark(works_scenario, submission, 1)
    assert db.read(get_submission_remarks, works_scenario.one, **scope) == ({}, ())
    assert db.read(get_submission_remarks, works_scenario.staff, **scope)[0][1].text == "The year?"
    for number, text, error in ((2, "x", NotFound), (0, "x", NotFound), (1, "x" * 1001, ValidationError)):
        with pytest.raises(error):
            remark(works_scenario, submission, number, text)
    with pytest.raises(Forbidden):
        db.run(save_work_remark, works_scenario.one, **scope, number=1, text="x")
    with pytest.raises(NotFound):
        db.read(get_submission_remarks, works_scenario.other, **scope)
    assert works_scenario.list(works_scenario.one).state == "submitted"
    return_submission(works_scenario, submission)
    assert db.read(get_submission_remarks, works_scenario.one, **scope)[0][1].sent
    with pytest.raises(Conflict):
        remark(works_scenario, submission, 1, "Something else")


@pytest.mark.variation
def test_return_email_states_number_of_works_with_remarks(shared_app, web_scenario):
    client_with_new_seat(shared_app, web_scenario.one)
    submission = web_scenario.submit_works(web_scenario.one, MIST, ROCKET)
    for number in (1, 2):
        remark(web_scenario, submission, number)
    return_submission(web_scenario, submission)
    query = sa.text("SELECT context FROM message WHERE key LIKE :key")
    with db.get_database().read.connect() as connection:
        context = json.loads(connection.scalar(query, {"key": f"works/returned:{submission.id}:%"}))
    with shared_app.app_context():
        _subject, text = render_email("works/returned", "en", context, mailer.get_mailer())
    assert "for correction.\n\n2 works in your list have review notes.\n\nPlease correct" in text
    _subject, text = render_email(
        "works/returned", "en", {**context, "reason": "A.", "remarks": 0}, mailer.get_mailer()
    )
    assert "for correction.\n\n> A.\n\nPlease correct" in text


def test_review_pages_support_remark_return_and_resubmission(shared_app, web_scenario):
    client, staff = (
        client_with_new_seat(shared_app, web_scenario.one),
        client_with_new_seat(shared_app, web_scenario.staff),
    )
    home = f"/campaigns/{web_scenario.campaign_id}/works"
    review = f"{home}/members/{web_scenario.one.member_id}"
    submission = web_scenario.submit_works(
        web_scenario.one, MIST, replace(ROCKET, notice="© 2021 Rocket"), SALT
    )
    assert (
        submit(staff, f"{review}/return", on=review, submission=submission.id, reason="").status_code == 422
    )
    work = f"{review}/submissions/{submission.id}/works/2"
    assert work in staff.get(review).text
    assert "© 2021 Rocket" in staff.get(work).text
    assert submit(staff, f"{work}/remark", on=work, text="x" * 1001).status_code == 422
    assert submit(staff, f"{work}/remark", on=work, text="Whose notice?").status_code == 303
    assert "Whose notice?" in staff.get(f"{review}?remarks=with").text
    assert SALT.title not in text_of(page(staff.get(f"{review}?remarks=with").text))
    assert "Whose notice?" not in client.get(review).text + client.get(work).text + client.get(home).text
    assert (
        submit(staff, f"{review}/return", on=review, submission=submission.id, reason="").status_code == 303
    )
    list_text = text_of(page(client.get(f"{home}?remarks=with").text))
    assert "1 work has a review note. You still need to edit or remove 1 work" in list_text
    assert "Whose notice?" in list_text
    assert SALT.title not in list_text
    assert "Whose notice?" in client.get(f"{home}/rows/2").text
    change(web_scenario, 2, title=ROCKET.title, kind="tv", published="2021")
    assert "All review notes have been addressed." in text_of(page(client.get(home).text))
    assert "© 2021 Rocket" in client.get(f"{home}/submit").text  # listed among the changes
    second = web_scenario.submit(web_scenario.one)
    text = text_of(page(staff.get(review).text))
    assert (
        "1 work had a review note in the previous submission. Of those, 1 has been edited or removed." in text
    )
    assert "Copyright notice" in text_of(page(staff.get(f"{review}/submissions/{second.id}/works/2").text))
    assert client.get(f"{home}/rows/2/all").status_code == 200
    assert client_with_new_seat(shared_app, web_scenario.other).get(work).status_code == 404


# --- what has changed -----------------------------------------------------------------------------

NIGHT = WorkRow("夜の周波数", kind=WorkKind.tv, published="2001", code="n-1")


@pytest.mark.parametrize(
    ("current", "expected"),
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
def test_diff_detects_added_removed_and_edited_works_in_any_order(current, expected):
    previous = WorkColumns.from_rows((MIST, ROCKET, NIGHT))
    assert diff_works(previous, WorkColumns.from_rows(current)) == tuple(
        WorkDifference(*item) for item in expected
    )


@pytest.mark.variation
@settings(max_examples=sample_size(60))
@given(st.lists(work_rows, max_size=6), st.lists(work_rows, max_size=6))
def test_applying_diff_transforms_old_list_into_new_list(before, after):
    """This holds however rows are paired. Order is ignored."""
    patched = list(before)
    for difference in diff_works(WorkColumns.from_rows(before), WorkColumns.from_rows(after)):
        if difference.before is not None:
            patched.remove(difference.before)
        if difference.after is not None:
            patched.append(difference.after)
        if difference.before is not None and difference.after is not None:
            assert difference.fields
    assert sorted(map(repr, patched)) == sorted(map(repr, after))


def test_list_changes_are_visible_only_to_those_who_may_read_the_list(works_scenario):
    scope = works_scenario.scope(works_scenario.one)
    works_scenario.fill(works_scenario.one, MIST, ROCKET)
    assert db.read(changes.get_list_changes, works_scenario.one, **scope) is None
    first = works_scenario.submit(works_scenario.one)
    return_submission(works_scenario, first, "The year?")
    works_scenario.fill(works_scenario.one, MIST, SALT)
    summary = db.read(changes.get_list_changes, works_scenario.one, **scope)
    assert (summary.since, summary.added, summary.changed, summary.removed_count) == (1, 1, 0, 1)
    for actor in (
        works_scenario.staff,
        works_scenario.other,
        works_scenario.stranger,
    ):  # drafts are private to the member
        with pytest.raises(NotFound):
            db.read(changes.get_list_changes, actor, **scope)
    second = works_scenario.submit(works_scenario.one)
    assert (
        db.read(changes.get_list_changes, works_scenario.staff, **scope, submission_id=second.id) == summary
    )
    assert db.read(changes.get_list_changes, works_scenario.staff, **scope, submission_id=first.id) is None
    with pytest.raises(NotFound):
        db.read(changes.get_list_changes, works_scenario.other, **scope, submission_id=second.id)


@pytest.mark.integration
def test_long_lists_are_compared_by_the_worker(shared_app, web_scenario):
    rows = [WorkRow(f"Work {number}", kind=WorkKind.tv, published="2001") for number in range(2_001)]
    first = web_scenario.submit_works(web_scenario.one, *rows)
    return_submission(web_scenario, first, "The first?")
    web_scenario.fill(web_scenario.one, replace(rows[0], published="2002"), *rows[1:])
    client, home = (
        client_with_new_seat(shared_app, web_scenario.one),
        f"/campaigns/{web_scenario.campaign_id}/works",
    )
    for path in ("submit", "changes.csv"):
        assert "This list is long" in text_of(page(client.get(f"{home}/{path}").text))
    assert "sha256:" not in client.get(f"{home}/submit").text  # computing the digest would take seconds
    response = submit(client, f"{home}/changes.csv", on=f"{home}/submit")
    assert response.status_code == 303
    shared_app.extensions["rensho-worker"]().drain(datetime.now(UTC))
    task_url = response.headers["Location"]
    file = client.get(f"{task_url}/file")
    lines = list(csv.reader(io.StringIO(file.data.decode("utf-8-sig"))))
    assert lines[1:] == [["Changed", "Work 0", "First published", "2001", "2002"]]


def test_diff_of_2000_changed_works_takes_linear_comparisons(monkeypatch):
    comparisons, original = [], diff.is_title_correction
    monkeypatch.setattr(diff, "is_title_correction", lambda *rows: comparisons.append(1) or original(*rows))
    rows = [
        WorkRow(f"作品 {number}", kind=WorkKind.tv, published="2001", code=f"c{number}")
        for number in range(2_000)
    ]
    before, after = (
        WorkColumns.from_rows(rows),
        WorkColumns.from_rows(replace(row, code="", title=f"{row.title}x") for row in rows),
    )
    assert len(diff_works(before, after)) == 2_000
    assert 0 < len(comparisons) <= 2_000
    assert changes.write_changes_csv(diff_works(before, after[:1]), "en").count(b"\r\n") == 2_002


@pytest.mark.variation
def test_returned_list_cannot_cite_another_companys_withheld_work(works_scenario):
    works_scenario.submit_works(
        works_scenario.other, WorkRow("The Lantern Keeper of Orrow Bay", consent=WorkListing.withheld)
    )
    submission = works_scenario.submit_works(works_scenario.one, WorkRow("Salt"))
    text = "Compare “The Lantern Keeper of Orrow Bay”."
    with pytest.raises(ValidationError):
        return_submission(works_scenario, submission, text)
    remark(works_scenario, submission, 1, text)
    with pytest.raises(ValidationError):
        return_submission(works_scenario, submission, "See the remark.")
