"""The works list service: drafts, uploads, submission, review and access control."""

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
from portal.members.registry.service import load_member
from portal.works.claims.service import list_visible_claims, list_work_claims, mark_joint, settle_claims
from portal.works.dto import ListView
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import CoOwner, WorkKind, WorkListing, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.lists.service import (
    delete_row,
    get_draft_page,
    get_draft_works,
    get_row,
    get_works_list,
    replace_rows,
    save_row,
)
from portal.works.lists.uploads import confirm_upload, discard_upload, get_upload_preview, save_upload
from portal.works.models import LIST_TRANSITIONS, ListState
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.review import accept_submission, return_submission
from portal.works.submissions.service import (
    get_submission_page,
    get_submitted_rows,
    list_submission_history,
    load_submission_rows,
    preview_submission_digests,
    rows_digest,
    submit_list,
)
from tests.support.actors import make_actor
from tests.support.factories import AT
from tests.support.rows import insert
from tests.support.works.sample_lists import MIST, ROCKET, WorksScenario

CSV = b"Title,Kind,Rights from\nMist,tv,2014\nRocket,tv,20x1\nSalt,film,2013\n"


def upload(scenario, actor, data=CSV, name="works.csv"):
    return db.run(
        save_upload, actor, **scenario.scope(actor), file_name=name, data=data, result=read_works_file(data)
    )


def draft_titles(scenario, actor, **kw):
    return [
        (item.number, item.row.title)
        for item in db.read(get_draft_page, actor, **scenario.scope(actor), **kw).rows
    ]


def log_kinds(session, _actor):
    return list(session.scalars(sa.text("SELECT kind FROM log_entry ORDER BY position")))


# --- the draft ------------------------------------------------------------------------------------


@pytest.mark.variation
def test_nothing_is_stored_in_the_list_before_the_preview_is_confirmed(works_scenario):
    assert works_scenario.list(works_scenario.one) == ListView(
        campaign_id=works_scenario.campaign_id,
        member_id=works_scenario.one.member_id,
        state=ListState.draft,
        version=0,
        count=0,
        consent=WorkListing.addressee,
        reason=None,
        changed_at=None,
        upload=None,
        submission=None,
        undoable=False,
        to_mend=0,
    )
    saved = upload(works_scenario, works_scenario.one)
    assert (saved.rows, saved.left_out) == (2, 1)
    assert works_scenario.list(works_scenario.one).count == 0
    preview = db.read(get_upload_preview, works_scenario.one, **works_scenario.scope(works_scenario.one))
    assert [row.title for row in preview.sample] == ["Mist", "Salt"]
    assert [(p.line, p.column) for p in preview.problems] == [(3, "Rights from")]
    assert "20x1" in preview.problems[0].message.render("en")
    assert preview.mapping.imported_columns == (
        ("Title", "title"),
        ("Kind", "kind"),
        ("Rights from", "since"),
    )
    assert (
        db.run(
            confirm_upload, works_scenario.one, **works_scenario.scope(works_scenario.one), upload_id=saved.id
        )
        == 2
    )
    view = works_scenario.list(works_scenario.one)
    assert (view.count, view.version, view.upload) == (2, 1, None)
    assert draft_titles(works_scenario, works_scenario.one) == [(1, "Mist"), (3, "Salt")]
    with pytest.raises(NotFound):
        db.run(
            confirm_upload, works_scenario.one, **works_scenario.scope(works_scenario.one), upload_id=saved.id
        )


def test_confirming_upload_replaced_by_newer_file_is_rejected(works_scenario):
    saved = upload(works_scenario, works_scenario.one)
    upload(works_scenario, works_scenario.one, b"Title\nOther\n")
    with pytest.raises(StaleDataError):
        db.run(
            confirm_upload, works_scenario.one, **works_scenario.scope(works_scenario.one), upload_id=saved.id
        )
    assert works_scenario.list(works_scenario.one).count == 0
    db.run(discard_upload, works_scenario.one, **works_scenario.scope(works_scenario.one))
    assert works_scenario.list(works_scenario.one).upload is None


def test_rows_can_be_appended_to_or_replace_the_draft(works_scenario):
    works_scenario.fill(works_scenario.one, MIST)
    upload_id = upload(works_scenario, works_scenario.one).id
    db.run(
        confirm_upload,
        works_scenario.one,
        **works_scenario.scope(works_scenario.one),
        upload_id=upload_id,
        add=True,
    )
    # Number 3 is reserved for the file's invalid row.
    assert draft_titles(works_scenario, works_scenario.one) == [(1, "霧の灯台守"), (2, "Mist"), (4, "Salt")]
    works_scenario.fill(works_scenario.one, ROCKET)
    assert draft_titles(works_scenario, works_scenario.one) == [(1, "潮騒ロケット")]


def test_preview_reports_line_numbers_of_repeated_works(works_scenario):
    upload(works_scenario, works_scenario.one, "題名,年\nあ,2001\nい,\nア,2001\n".encode())
    assert db.read(
        get_upload_preview, works_scenario.one, **works_scenario.scope(works_scenario.one)
    ).repeated == ((2, 4),)


def test_ownership_notice_needs_an_owner_other_than_the_member(works_scenario):
    name, *_others = db.fetch(load_member, works_scenario.one.member_id).names.values()
    for owner, codes in ((name.upper(), []), ("Gull Ltd", ["ownership"])):
        upload(
            works_scenario, works_scenario.one, f'Title,Owner\nFog,"{name}"\nDew,"{owner}"\nIce,\n'.encode()
        )
        report = db.read(
            get_upload_preview, works_scenario.one, **works_scenario.scope(works_scenario.one)
        ).report
        assert [notice.code for notice in report.notices] == codes


def test_work_fields_round_trip_through_draft_and_submission(works_scenario):
    row = WorkRow(
        "𠮷田の=夜",
        title_ja="霧",
        title_en="Mist",
        romanised="Kiri",
        reading="キリ",
        kind=WorkKind.novel,
        published="2001-02-03",
        identifiers=(parse_identifier("isbn", "9784088725093"), parse_identifier("doi", "10.1000/x")),
        co_owners=(CoOwner("A, Inc."), CoOwner("B", Fraction(1, 3), agrees=True)),
        url="https://c.example/1",
        code="x-1",
        consent=WorkListing.withheld,
    )
    works_scenario.fill(works_scenario.one, row, MIST)
    assert tuple(
        db.read(get_draft_works, works_scenario.one, **works_scenario.scope(works_scenario.one))
    ) == (row, MIST)
    submission = works_scenario.submit(works_scenario.one, "addressee")
    stored = db.read(lambda s, _a: load_submission_rows(s, submission.id), works_scenario.one)
    assert tuple(stored) == (row, replace(MIST, consent=WorkListing.addressee))
    assert submission.digest == rows_digest(stored)


@pytest.mark.variation
def test_rows_are_searched_in_any_script_and_paged(works_scenario):
    works_scenario.fill(
        works_scenario.one,
        *(WorkRow(f"Work {n}", reading="キリ") for n in range(1, 121)),
        WorkRow("ＡＢＣ 100%_", code="Q-7"),
    )
    page = db.read(get_draft_page, works_scenario.one, **works_scenario.scope(works_scenario.one), page=3)
    assert (page.page, page.pages, page.found, page.rows[0].number) == (3, 3, 121, 101)
    assert (
        db.read(get_draft_page, works_scenario.one, **works_scenario.scope(works_scenario.one), page=99).page
        == 3
    )
    for search, expected in (
        ("abc", 1),
        ("ｷﾘ", 120),
        ("work 12", 3),
        ("%", 0),
        ("100%", 2),  # punctuation is ignored and is not a wildcard
        ("a%c", 0),
        ("kiri", 120),
        ("きり", 120),
        ("q-7", 1),
        ("q7", 1),
        ("nothing", 0),
    ):
        assert (
            db.read(
                get_draft_page, works_scenario.one, **works_scenario.scope(works_scenario.one), search=search
            ).found
            == expected
        ), search


@pytest.mark.variation
def test_single_rows_are_changed_added_and_deleted(works_scenario):
    works_scenario.fill(works_scenario.one, MIST, ROCKET)
    scope = works_scenario.scope(works_scenario.one)
    cells = {WorkField.title_main: "霧", WorkField.kind: "映画", WorkField.published: "平成26年"}
    assert db.run(save_row, works_scenario.one, **scope, cells=cells, number=1, expected_version=1) == 1
    assert db.read(get_row, works_scenario.one, **scope, number=1).row == WorkRow(
        "霧", kind=WorkKind.film, published="2014"
    )
    assert (
        db.run(save_row, works_scenario.one, **scope, cells={WorkField.title_main: "New"}, expected_version=2)
        == 3
    )
    db.run(delete_row, works_scenario.one, **scope, number=2, expected_version=3)
    assert draft_titles(works_scenario, works_scenario.one) == [(1, "霧"), (3, "New")]
    with pytest.raises(StaleDataError):
        db.run(save_row, works_scenario.one, **scope, cells=cells, number=1, expected_version=3)
    with pytest.raises(NotFound):
        db.run(save_row, works_scenario.one, **scope, cells=cells, number=2, expected_version=4)
    with pytest.raises(ValidationError) as error:
        db.run(
            save_row,
            works_scenario.one,
            **scope,
            cells={WorkField.title_main: "", WorkField.isbn: "1"},
            number=1,
            expected_version=4,
        )
    assert {p.where for p in error.value.problems} == {"title", "isbn"}
    submission = works_scenario.submit(works_scenario.one)
    assert [
        row.title for row in db.read(lambda s, _a: load_submission_rows(s, submission.id), works_scenario.one)
    ] == [
        "霧",
        "New",
    ]


# --- submitting -----------------------------------------------------------------------------------


def test_list_can_be_submitted_returned_resubmitted_and_accepted(works_scenario):
    first = works_scenario.submit_works(works_scenario.one, MIST)
    scope = works_scenario.scope(works_scenario.one)
    assert (first.number, first.count, first.state) == (1, 1, ListState.submitted)
    for change in (
        lambda: works_scenario.fill(works_scenario.one, ROCKET),
        lambda: upload(works_scenario, works_scenario.one),
        lambda: works_scenario.submit(works_scenario.one),
    ):
        with pytest.raises(Conflict):
            change()
    with pytest.raises(ValidationError):
        db.run(return_submission, works_scenario.staff, **scope, submission_id=first.id, reason=" ")
    returned = db.run(
        return_submission,
        works_scenario.staff,
        **scope,
        submission_id=first.id,
        reason="The year is missing.",
    )
    assert returned.state is ListState.returned
    assert (works_scenario.list(works_scenario.one).reason, works_scenario.list(works_scenario.one).open) == (
        "The year is missing.",
        True,
    )
    works_scenario.fill(works_scenario.one, MIST, ROCKET)
    assert works_scenario.list(works_scenario.one).state is ListState.draft
    latest = db.read(
        lambda s, _a: get_latest_submission(s, works_scenario.campaign_id, works_scenario.one.member_id),
        works_scenario.staff,
    )
    assert (latest.id, latest.state) == (first.id, ListState.returned)  # until the next one
    second = works_scenario.submit(works_scenario.one)
    assert (second.number, second.count, works_scenario.list(works_scenario.one).reason) == (2, 2, None)
    with pytest.raises(StaleDataError):
        db.run(accept_submission, works_scenario.staff, **scope, submission_id=first.id)
    assert (
        db.run(accept_submission, works_scenario.staff, **scope, submission_id=second.id).state
        is ListState.accepted
    )
    with pytest.raises(Conflict):
        db.run(accept_submission, works_scenario.staff, **scope, submission_id=second.id)
    assert [item.number for item in db.read(list_submission_history, works_scenario.one, **scope)] == [2, 1]
    assert (
        db.read(lambda s, _a: load_submission_rows(s, first.id), works_scenario.staff)[0].title == MIST.title
    )
    assert db.read(log_kinds, works_scenario.staff) == [
        "works:list:filled",
        "works:list:submitted",
        "works:list:returned",
        "works:list:filled",
        "works:list:submitted",
        "works:list:accepted",
    ]


@pytest.mark.variation
def test_returning_list_emails_only_users_who_can_edit_it(works_scenario, tmp_path):
    submission = works_scenario.submit_works(works_scenario.one, MIST)

    def add_seats(session, _actor):
        for actor, roles in (
            (works_scenario.one, ["contributor"]),
            (works_scenario.asked, ["viewer"]),
            (works_scenario.other, ["contributor"]),
        ):
            member = works_scenario.one.member_id if actor is not works_scenario.other else actor.member_id
            insert(session, "seat", person_id=actor.person_id, member_id=member, roles=roles, title={})

    db.run(add_seats, works_scenario.staff)
    db.run(
        return_submission,
        works_scenario.staff,
        **works_scenario.scope(works_scenario.one),
        submission_id=submission.id,
        reason="The year?",
    )
    query = sa.text("SELECT recipient, template FROM message")
    email_query = sa.text("SELECT email FROM person WHERE id = :p")
    expected = db.read(
        lambda s, _a: s.scalar(email_query, {"p": works_scenario.one.person_id}), works_scenario.staff
    )
    assert db.read(lambda s, _a: s.execute(query).all(), works_scenario.staff) == [
        (expected, "works/returned")
    ]


@pytest.mark.variation
def test_a_returned_list_may_be_submitted_unchanged(works_scenario):
    first = works_scenario.submit_works(works_scenario.one, MIST)
    db.run(
        return_submission,
        works_scenario.staff,
        **works_scenario.scope(works_scenario.one),
        submission_id=first.id,
        reason="Why?",
    )
    assert works_scenario.submit(works_scenario.one).digest == first.digest


def test_submission_requires_current_version_and_matches_previewed_digest(works_scenario):
    works_scenario.fill(works_scenario.one, MIST)
    digests, count = db.read(
        preview_submission_digests, works_scenario.one, **works_scenario.scope(works_scenario.one)
    )
    version = works_scenario.list(works_scenario.one).version
    works_scenario.fill(works_scenario.one, ROCKET)
    with pytest.raises(StaleDataError):
        works_scenario.submit(works_scenario.one, expected_version=version)
    works_scenario.fill(works_scenario.one, MIST)
    submission = works_scenario.submit(works_scenario.one, expected_version=version + 2)
    assert (submission.digest, submission.count) == (digests[WorkListing.public], count)


@pytest.mark.parametrize("consent", ["", "everywhere", None])
def test_submission_requires_valid_listing_consent(works_scenario, consent):
    works_scenario.fill(works_scenario.one, MIST)
    with pytest.raises(ValidationError):
        works_scenario.submit(works_scenario.one, consent)


def test_empty_list_cannot_be_submitted(works_scenario):
    with pytest.raises(NotFound):
        works_scenario.submit(works_scenario.one)
    works_scenario.fill(works_scenario.one)
    with pytest.raises(ValidationError):
        works_scenario.submit(works_scenario.one)


@pytest.mark.variation
def test_submissions_cannot_be_changed(works_scenario):
    submission = works_scenario.submit_works(works_scenario.one, MIST)

    def tamper(statement):
        db.run(lambda s, _a: s.execute(sa.text(statement)), works_scenario.staff)

    for statement in (
        f"UPDATE works_submission SET count = 9 WHERE id = '{submission.id}'",
        f"DELETE FROM works_submission WHERE id = '{submission.id}'",
        "UPDATE works_submitted_row SET title = 'x'",
        "DELETE FROM works_submitted_row",
        "DELETE FROM works_submitted_keys",
    ):
        with pytest.raises((sa.exc.DBAPIError, Conflict), match=r"append-only|Somebody else"):
            tamper(statement)


texts = st.text(st.characters(blacklist_categories=("Cs",)), max_size=20)


@pytest.mark.variation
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
def test_rows_digest_matches_rfc_8785_canonical_json(rows):
    assert rows_digest(rows) == digest_of(
        {"format": "rensho/works/1", "rows": [row.as_json() for row in rows]}
    )


@pytest.mark.parametrize("old", list(ListState))
@pytest.mark.parametrize("new", list(ListState))
def test_list_state_machine_allows_only_expected_transitions(old, new):
    allowed = {
        ("draft", "submitted"),
        ("submitted", "accepted"),
        ("submitted", "returned"),
        ("accepted", "returned"),
        ("returned", "draft"),
    }
    assert (new in LIST_TRANSITIONS[old]) == ((old.value, new.value) in allowed)


# --- access ----------------------------------------------------------------------------------------


def operations(scenario, owner):
    """Return each operation on *owner*'s list, by name, as a function of the actor who attempts it."""
    scope = scenario.scope(owner)
    return {
        "list": lambda actor: db.read(get_works_list, actor, **scope),
        "rows": lambda actor: db.read(get_draft_page, actor, **scope),
        "row": lambda actor: db.read(get_row, actor, **scope, number=1),
        "all": lambda actor: db.read(get_draft_works, actor, **scope),
        "preview": lambda actor: db.read(get_upload_preview, actor, **scope),
        "history": lambda actor: db.read(list_submission_history, actor, **scope),
        "claims": lambda actor: db.read(list_visible_claims, actor, **scope),
        "upload": lambda actor: db.run(
            save_upload, actor, **scope, file_name="x", data=CSV, result=read_works_file(CSV)
        ),
        "confirm": lambda actor: db.run(confirm_upload, actor, **scope, upload_id="x"),
        "discard": lambda actor: db.run(discard_upload, actor, **scope),
        "fill": lambda actor: db.run(replace_rows, actor, **scope, rows=[MIST]),
        "save": lambda actor: db.run(
            save_row, actor, **scope, cells={WorkField.title_main: "A"}, expected_version=1
        ),
        "delete": lambda actor: db.run(delete_row, actor, **scope, number=1, expected_version=1),
        "submit": lambda actor: db.run(submit_list, actor, **scope, consent="public"),
        "would": lambda actor: db.read(preview_submission_digests, actor, **scope),
        "mark": lambda actor: db.run(mark_joint, actor, **scope, keys=[]),
    }


@pytest.mark.variation
@pytest.mark.parametrize("name", operations(WorksScenario("", *[make_actor()] * 5), make_actor()))
def test_operations_on_another_members_list_raise_not_found(works_scenario, name):
    works_scenario.fill(works_scenario.one, MIST)
    upload(works_scenario, works_scenario.one)
    for actor in (works_scenario.other, works_scenario.asked, works_scenario.stranger):
        with pytest.raises(NotFound):
            operations(works_scenario, works_scenario.one)[name](actor)


@pytest.mark.parametrize("name", ["upload", "confirm", "fill", "save", "submit", "mark"])
def test_only_campaign_participants_can_change_a_works_list(works_scenario, name):
    decline = sa.text("UPDATE participation SET state = 'declined' WHERE state = 'invited'")
    db.run(lambda session, _actor: session.execute(decline).close(), works_scenario.staff)
    with pytest.raises(Conflict):
        operations(works_scenario, works_scenario.asked)[name](works_scenario.asked)
    with pytest.raises(NotFound):
        operations(works_scenario, works_scenario.stranger)[name](works_scenario.stranger)


@pytest.mark.variation
@pytest.mark.parametrize("name", ["upload", "fill", "save", "delete", "submit", "mark"])
def test_viewer_can_read_but_not_change_works_list(works_scenario, name):
    works_scenario.fill(works_scenario.one, MIST)
    viewer = replace(works_scenario.one, roles=frozenset({Role.viewer}))
    with pytest.raises(Forbidden):
        operations(works_scenario, works_scenario.one)[name](viewer)
    assert operations(works_scenario, works_scenario.one)["rows"](viewer).found == 1


@pytest.mark.parametrize(
    "name", ["rows", "row", "all", "upload", "fill", "save", "submit", "preview", "mark"]
)
def test_staff_cannot_read_or_change_a_members_draft(works_scenario, name):
    works_scenario.fill(works_scenario.one, MIST)
    upload(works_scenario, works_scenario.one)
    with pytest.raises((NotFound, Forbidden)):
        operations(works_scenario, works_scenario.one)[name](
            make_actor(
                *Role,
                at=AT,
                roles=frozenset(Role) - {Role.system} - {Role.contributor, Role.signatory, Role.manager},
            )
        )
    view = db.read(get_works_list, works_scenario.staff, **works_scenario.scope(works_scenario.one))
    assert (view.count, view.upload) == (0, None)


def test_a_submission_is_read_by_its_member_and_by_staff_only(works_scenario):
    submission = works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, ROCKET)
    scope = works_scenario.scope(works_scenario.one)
    for actor in (works_scenario.one, works_scenario.staff):
        page = db.read(get_submission_page, actor, **scope, submission_id=submission.id)
        assert [item.row.title for item in page.rows] == [MIST.title]
    for actor in (works_scenario.other, works_scenario.asked, works_scenario.stranger):
        with pytest.raises(NotFound):
            db.read(get_submission_page, actor, **scope, submission_id=submission.id)
        with pytest.raises(NotFound):
            db.read(
                get_submitted_rows,
                actor,
                **{**scope, "member_id": actor.member_id},
                submission_id=submission.id,
            )


@pytest.mark.parametrize(
    "use_case",
    [accept_submission, return_submission, settle_claims, list_work_claims],
)
def test_members_cannot_review_submissions_or_settle_claims(works_scenario, use_case):
    submission = works_scenario.submit_works(works_scenario.one, MIST)
    kw = {
        accept_submission: {**works_scenario.scope(works_scenario.one), "submission_id": submission.id},
        return_submission: {
            **works_scenario.scope(works_scenario.one),
            "submission_id": submission.id,
            "reason": "x",
        },
        settle_claims: {"campaign_id": works_scenario.campaign_id, "reason": "x"},
        list_work_claims: {"campaign_id": works_scenario.campaign_id},
    }[use_case]
    with pytest.raises((Forbidden, NotFound)):
        db.run(use_case, works_scenario.one, **kw)


def test_every_works_permission_is_granted_to_some_role():
    assert {bool(POLICY[item].roles) for item in Permission if item.startswith("works:")} == {True}
