"""Works lists: filled, previewed, submitted, returned; claims between members; nobody sees another's."""

from dataclasses import replace
from fractions import Fraction

import pytest
import sqlalchemy as sa
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.digest import digest_of
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.permissions import POLICY, Permission, Role
from portal.works import service as works
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import CoOwner, WorkKind, WorkListing, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.models import LIST_TRANSITIONS, ListState
from portal.works.submissions.service import rows_digest
from tests.application.rows import insert
from tests.conftest import make_act
from tests.works.sample_lists import AT, MIST, ROCKET, WorksScenario, make_works_scenario


@pytest.fixture
def stage(database) -> WorksScenario:
    return make_works_scenario()


@pytest.fixture
def lite(database) -> WorksScenario:
    return make_works_scenario()


CSV = b"Title,Kind,Rights from\nMist,tv,2014\nRocket,tv,20x1\nSalt,film,2013\n"


def upload(stage, act, data=CSV, name="works.csv"):
    return db.run(
        works.save_upload, act, **stage.here(act), file_name=name, data=data, result=read_works_file(data)
    )


def rows_of(stage, act, **kw):
    return [
        (one.number, one.row.title)
        for one in db.read(works.get_draft_page, act, **stage.here(act), **kw).rows
    ]


def kinds(session, _act):
    return list(session.scalars(sa.text("SELECT kind FROM log_entry ORDER BY position")))


# --- the draft ------------------------------------------------------------------------------------


def test_nothing_is_stored_in_the_list_before_the_preview_is_confirmed(stage):
    assert stage.list(stage.one) == works.ListView(
        stage.campaign_id,
        stage.one.member_id,
        ListState.draft,
        0,
        0,
        WorkListing.addressee,
        None,
        None,
        None,
        None,
        undoable=False,
        to_mend=0,
    )
    kept = upload(stage, stage.one)
    assert (kept.rows, kept.left_out) == (2, 1)
    assert stage.list(stage.one).count == 0
    preview = db.read(works.get_upload_preview, stage.one, **stage.here(stage.one))
    assert [row.title for row in preview.sample] == ["Mist", "Salt"]
    assert [(p.line, p.column) for p in preview.problems] == [(3, "Rights from")]
    assert "20x1" in preview.problems[0].sentence.render("en")
    assert preview.mapping.taken == (("Title", "title"), ("Kind", "kind"), ("Rights from", "since"))
    assert db.run(works.confirm_upload, stage.one, **stage.here(stage.one), shown=kept.id) == 2
    view = stage.list(stage.one)
    assert (view.count, view.version, view.upload) == (2, 1, None)
    assert rows_of(stage, stage.one) == [(1, "Mist"), (2, "Salt")]
    with pytest.raises(NotFound):
        db.run(works.confirm_upload, stage.one, **stage.here(stage.one), shown=kept.id)


def test_another_file_uploaded_meanwhile_is_not_confirmed_unseen(lite):
    kept = upload(lite, lite.one)
    upload(lite, lite.one, b"Title\nOther\n")
    with pytest.raises(StaleDataError):
        db.run(works.confirm_upload, lite.one, **lite.here(lite.one), shown=kept.id)
    assert lite.list(lite.one).count == 0
    db.run(works.discard_upload, lite.one, **lite.here(lite.one))
    assert lite.list(lite.one).upload is None


def test_a_file_is_added_after_or_instead_of_what_is_there(lite):
    lite.fill(lite.one, MIST)
    digest = upload(lite, lite.one).id
    db.run(works.confirm_upload, lite.one, **lite.here(lite.one), shown=digest, add=True)
    assert rows_of(lite, lite.one) == [(1, "霧の灯台守"), (2, "Mist"), (3, "Salt")]
    lite.fill(lite.one, ROCKET)
    assert rows_of(lite, lite.one) == [(1, "潮騒ロケット")]


def test_what_a_file_repeats_is_said_with_its_lines(lite):
    upload(lite, lite.one, "題名,年\nあ,2001\nい,\nア,2001\n".encode())
    assert db.read(works.get_upload_preview, lite.one, **lite.here(lite.one)).repeated == ((2, 4),)


def test_rows_are_stored_whole(stage):
    row = WorkRow(
        "𠮷田の=夜", title_ja="霧", title_en="Mist", romanised="Kiri", reading="キリ", kind=WorkKind.novel, published="2001-02-03", identifiers=(parse_identifier("isbn", "9784088725093"), parse_identifier("doi", "10.1000/x")),
        co_owners=(CoOwner("A, Inc."), CoOwner("B", Fraction(1, 3), agrees=True)), url="https://c.example/1", code="x-1", consent=WorkListing.withheld,
    )  # fmt: skip
    stage.fill(stage.one, row, MIST)
    assert tuple(db.read(works.get_draft_works, stage.one, **stage.here(stage.one))) == (row, MIST)
    found = stage.submit(stage.one, "addressee")
    stored = db.read(lambda s, _a: works.load_submission_rows(s, found.id), stage.one)
    assert tuple(stored) == (row, replace(MIST, consent=WorkListing.addressee))
    assert found.digest == rows_digest(stored)


def test_rows_are_searched_in_any_script_and_paged(stage):
    stage.fill(
        stage.one,
        *(WorkRow(f"Work {n}", reading="キリ") for n in range(1, 121)),
        WorkRow("ＡＢＣ 100%_", code="Q-7"),
    )
    page = db.read(works.get_draft_page, stage.one, **stage.here(stage.one), page=3)
    assert (page.page, page.pages, page.found, page.rows[0].number) == (3, 3, 121, 101)
    assert db.read(works.get_draft_page, stage.one, **stage.here(stage.one), page=99).page == 3
    for search, found in (
        ("abc", 1),
        ("ｷﾘ", 120),
        ("work 12", 3),
        ("%", 0),
        ("100%", 2),  # what is no letter and no digit is not looked for, and stands for nothing else
        ("a%c", 0),
        ("kiri", 120),
        ("きり", 120),
        ("q-7", 1),
        ("q7", 1),
        ("nothing", 0),
    ):
        assert (
            db.read(works.get_draft_page, stage.one, **stage.here(stage.one), search=search).found == found
        ), search


def test_single_rows_are_changed_added_and_deleted(stage):
    stage.fill(stage.one, MIST, ROCKET)
    here = stage.here(stage.one)
    cells = {WorkField.title_main: "霧", WorkField.kind: "映画", WorkField.published: "平成26年"}
    assert db.run(works.save_row, stage.one, **here, cells=cells, number=1, shown=1) == 1
    assert db.read(works.get_row, stage.one, **here, number=1).row == WorkRow(
        "霧", kind=WorkKind.film, published="2014"
    )
    assert db.run(works.save_row, stage.one, **here, cells={WorkField.title_main: "New"}, shown=2) == 3
    db.run(works.delete_row, stage.one, **here, number=2, shown=3)
    assert rows_of(stage, stage.one) == [(1, "霧"), (3, "New")]
    with pytest.raises(StaleDataError):
        db.run(works.save_row, stage.one, **here, cells=cells, number=1, shown=3)
    with pytest.raises(NotFound):
        db.run(works.save_row, stage.one, **here, cells=cells, number=2, shown=4)
    with pytest.raises(ValidationError) as refused:
        db.run(
            works.save_row,
            stage.one,
            **here,
            cells={WorkField.title_main: "", WorkField.isbn: "1"},
            number=1,
            shown=4,
        )
    assert {p.where for p in refused.value.problems} == {"title", "isbn"}
    found = stage.submit(stage.one)
    assert [
        row.title for row in db.read(lambda s, _a: works.load_submission_rows(s, found.id), stage.one)
    ] == [
        "霧",
        "New",
    ]


# --- submitting -----------------------------------------------------------------------------------


def test_the_whole_way_of_a_list(stage):
    first = stage.give(stage.one, MIST)
    here = stage.here(stage.one)
    assert (first.number, first.count, first.state) == (1, 1, ListState.submitted)
    for change in (
        lambda: stage.fill(stage.one, ROCKET),
        lambda: upload(stage, stage.one),
        lambda: stage.submit(stage.one),
    ):
        with pytest.raises(Conflict):
            change()
    with pytest.raises(ValidationError):
        db.run(works.return_submission, stage.staff, **here, submission_id=first.id, reason=" ")
    returned = db.run(
        works.return_submission, stage.staff, **here, submission_id=first.id, reason="The year is missing."
    )
    assert returned.state is ListState.returned
    assert (stage.list(stage.one).reason, stage.list(stage.one).open) == ("The year is missing.", True)
    stage.fill(stage.one, MIST, ROCKET)
    assert stage.list(stage.one).state is ListState.draft
    latest = db.read(
        lambda s, _a: works.get_latest_submission(s, stage.campaign_id, stage.one.member_id), stage.staff
    )
    assert (latest.id, latest.state) == (first.id, ListState.returned)  # until the next one
    second = stage.submit(stage.one)
    assert (second.number, second.count, stage.list(stage.one).reason) == (2, 2, None)
    with pytest.raises(StaleDataError):
        db.run(works.accept_submission, stage.staff, **here, submission_id=first.id)
    assert (
        db.run(works.accept_submission, stage.staff, **here, submission_id=second.id).state
        is ListState.accepted
    )
    with pytest.raises(Conflict):
        db.run(works.accept_submission, stage.staff, **here, submission_id=second.id)
    assert [one.number for one in db.read(works.list_submission_history, stage.one, **here)] == [2, 1]
    assert db.read(lambda s, _a: works.load_submission_rows(s, first.id), stage.staff)[0].title == MIST.title
    assert db.read(kinds, stage.staff) == [
        "works:list:filled", "works:list:submitted", "works:list:returned", "works:list:filled", "works:list:submitted", "works:list:accepted",
    ]  # fmt: skip


def test_whoever_can_mend_a_returned_list_is_told(lite, tmp_path):
    found = lite.give(lite.one, MIST)

    def seats(session, _act):
        for act, roles in (
            (lite.one, ["contributor"]),
            (lite.asked, ["viewer"]),
            (lite.other, ["contributor"]),
        ):
            member = lite.one.member_id if act is not lite.other else act.member_id
            insert(session, "seat", person_id=act.person_id, member_id=member, roles=roles, title={})

    db.run(seats, lite.staff)
    db.run(
        works.return_submission, lite.staff, **lite.here(lite.one), submission_id=found.id, reason="The year?"
    )
    query = sa.text("SELECT recipient, template FROM message")
    address = sa.text("SELECT email FROM person WHERE id = :p")
    expected = db.read(lambda s, _a: s.scalar(address, {"p": lite.one.person_id}), lite.staff)
    assert db.read(lambda s, _a: s.execute(query).all(), lite.staff) == [(expected, "works/returned")]


def test_a_returned_list_may_be_submitted_unchanged(lite):
    first = lite.give(lite.one, MIST)
    db.run(works.return_submission, lite.staff, **lite.here(lite.one), submission_id=first.id, reason="Why?")
    assert lite.submit(lite.one).digest == first.digest


def test_what_is_submitted_is_what_was_shown(lite):
    lite.fill(lite.one, MIST)
    digests, count = db.read(works.preview_submission_digests, lite.one, **lite.here(lite.one))
    version = lite.list(lite.one).version
    lite.fill(lite.one, ROCKET)
    with pytest.raises(StaleDataError):
        lite.submit(lite.one, shown=version)
    lite.fill(lite.one, MIST)
    found = lite.submit(lite.one, shown=version + 2)
    assert (found.digest, found.count) == (digests[WorkListing.public], count)


@pytest.mark.parametrize("consent", ["", "everywhere", None])
def test_where_the_works_may_be_listed_must_be_said(lite, consent):
    lite.fill(lite.one, MIST)
    with pytest.raises(ValidationError):
        lite.submit(lite.one, consent)


def test_an_empty_list_is_not_submitted(lite):
    with pytest.raises(NotFound):
        lite.submit(lite.one)
    lite.fill(lite.one)
    with pytest.raises(ValidationError):
        lite.submit(lite.one)


def test_submissions_cannot_be_changed(stage):
    found = stage.give(stage.one, MIST)

    def tamper(statement):
        db.run(lambda s, _a: s.execute(sa.text(statement)), stage.staff)

    for statement in (
        f"UPDATE works_submission SET count = 9 WHERE id = '{found.id}'",
        f"DELETE FROM works_submission WHERE id = '{found.id}'",
        "UPDATE works_submitted_row SET title = 'x'",
        "DELETE FROM works_submitted_row",
        "DELETE FROM works_submitted_keys",
    ):
        with pytest.raises((sa.exc.DBAPIError, Conflict), match=r"append-only|Somebody else"):
            tamper(statement)


texts = st.text(st.characters(blacklist_categories=("Cs",)), max_size=20)


@given(
    st.lists(
        st.builds(
            WorkRow,
            texts,
            title_ja=texts,
            co_owners=st.lists(st.builds(CoOwner, texts), max_size=2).map(tuple),
            published=st.sampled_from(["", "2014", "2014-10"]),
        ),
        max_size=4,
    )
)
def test_the_digest_is_that_of_rfc_8785(rows):
    assert rows_digest(rows) == digest_of(
        {"format": "rensho/works/1", "rows": [row.as_json() for row in rows]}
    )


@pytest.mark.parametrize("old", list(ListState))
@pytest.mark.parametrize("new", list(ListState))
def test_the_life_of_a_list(old, new):
    allowed = {
        ("draft", "submitted"),
        ("submitted", "accepted"),
        ("submitted", "returned"),
        ("accepted", "returned"),
        ("returned", "draft"),
    }
    assert (new in LIST_TRANSITIONS[old]) == ((old.value, new.value) in allowed)


# --- who may --------------------------------------------------------------------------------------


def uses(stage, whose):
    here = stage.here(whose)
    return {
        "list": lambda act: db.read(works.get_works_list, act, **here),
        "rows": lambda act: db.read(works.get_draft_page, act, **here),
        "row": lambda act: db.read(works.get_row, act, **here, number=1),
        "all": lambda act: db.read(works.get_draft_works, act, **here),
        "preview": lambda act: db.read(works.get_upload_preview, act, **here),
        "history": lambda act: db.read(works.list_submission_history, act, **here),
        "claims": lambda act: db.read(works.list_own_claims, act, **here),
        "upload": lambda act: db.run(
            works.save_upload, act, **here, file_name="x", data=CSV, result=read_works_file(CSV)
        ),
        "confirm": lambda act: db.run(works.confirm_upload, act, **here, shown="x"),
        "discard": lambda act: db.run(works.discard_upload, act, **here),
        "fill": lambda act: db.run(works.replace_rows, act, **here, rows=[MIST]),
        "save": lambda act: db.run(works.save_row, act, **here, cells={WorkField.title_main: "A"}, shown=1),
        "delete": lambda act: db.run(works.delete_row, act, **here, number=1, shown=1),
        "submit": lambda act: db.run(works.submit_list, act, **here, consent="public"),
        "would": lambda act: db.read(works.preview_submission_digests, act, **here),
        "mark": lambda act: db.run(works.mark_joint, act, **here, keys=[]),
    }


@pytest.mark.parametrize("name", uses(WorksScenario("", *[make_act()] * 5), make_act()))
def test_another_members_list_does_not_exist(lite, name):
    lite.fill(lite.one, MIST)
    upload(lite, lite.one)
    for act in (lite.other, lite.asked, lite.stranger):
        with pytest.raises(NotFound):
            uses(lite, lite.one)[name](act)


@pytest.mark.parametrize("name", ["upload", "confirm", "fill", "save", "submit", "mark"])
def test_only_who_has_joined_gives_works(lite, name):
    with pytest.raises(Conflict):
        uses(lite, lite.asked)[name](lite.asked)
    with pytest.raises(NotFound):
        uses(lite, lite.stranger)[name](lite.stranger)


@pytest.mark.parametrize("name", ["upload", "fill", "save", "delete", "submit", "mark"])
def test_a_viewer_only_looks(lite, name):
    lite.fill(lite.one, MIST)
    viewer = replace(lite.one, roles=frozenset({Role.viewer}))
    with pytest.raises(Forbidden):
        uses(lite, lite.one)[name](viewer)
    assert uses(lite, lite.one)["rows"](viewer).found == 1


@pytest.mark.parametrize(
    "name", ["rows", "row", "all", "upload", "fill", "save", "submit", "preview", "mark"]
)
def test_a_draft_is_not_the_associations(lite, name):
    lite.fill(lite.one, MIST)
    upload(lite, lite.one)
    with pytest.raises((NotFound, Forbidden)):
        uses(lite, lite.one)[name](
            make_act(
                *Role,
                at=AT,
                roles=frozenset(Role) - {Role.system} - {Role.contributor, Role.signatory, Role.manager},
            )
        )
    view = db.read(works.get_works_list, lite.staff, **lite.here(lite.one))
    assert (view.count, view.upload) == (0, None)


def test_a_submission_is_read_by_its_member_and_by_staff_only(lite):
    found = lite.give(lite.one, MIST)
    lite.give(lite.other, ROCKET)
    here = lite.here(lite.one)
    for act in (lite.one, lite.staff):
        page = db.read(works.get_submission_page, act, **here, submission_id=found.id)
        assert [one.row.title for one in page.rows] == [MIST.title]
    for act in (lite.other, lite.asked, lite.stranger):
        with pytest.raises(NotFound):
            db.read(works.get_submission_page, act, **here, submission_id=found.id)
        with pytest.raises(NotFound):
            db.read(
                works.get_submitted_rows, act, **{**here, "member_id": act.member_id}, submission_id=found.id
            )


@pytest.mark.parametrize(
    "use_case",
    [works.accept_submission, works.return_submission, works.settle_claims, works.list_work_claims],
)
def test_members_do_not_review(lite, use_case):
    found = lite.give(lite.one, MIST)
    kw = {
        works.accept_submission: {**lite.here(lite.one), "submission_id": found.id},
        works.return_submission: {**lite.here(lite.one), "submission_id": found.id, "reason": "x"},
        works.settle_claims: {"campaign_id": lite.campaign_id, "reason": "x"},
        works.list_work_claims: {"campaign_id": lite.campaign_id},
    }[use_case]
    with pytest.raises((Forbidden, NotFound)):
        db.run(use_case, lite.one, **kw)


def test_every_permission_has_its_rule():
    assert all(POLICY[one].roles for one in Permission if one.startswith("works:"))
