"""Hidden and crossed-out rows add nothing and remove nothing, whatever was uploaded before."""

from contextlib import suppress

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from portal import db
from portal.core.errors import ValidationError
from portal.members.people.colleagues import list_colleagues
from portal.members.people.signers import appoint_signer, get_company_signers
from portal.members.registry.applying import store_review
from portal.members.registry.importer import apply_import, plan_import
from portal.members.registry.review import review_import
from portal.members.registry.review_companies import Decisions
from portal.members.registry.service import list_members
from portal.table_imports.tables.choices import ImportChoices
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.formats.spreadsheet import WorksImportOptions, read_works_file
from portal.works.lists.service import delete_row, get_draft_works, undo_last_change
from portal.works.lists.uploads import compare_upload, confirm_upload, save_upload
from portal.works.submissions.reuse import compare_provided_file, submit_for_member
from portal.works.submissions.service import submit_list
from tests.support.table_imports import import_members
from tests.support.tiers import SOAK
from tests.support.workbooks import build_hidden_columns, build_marked_sheet

pytestmark = pytest.mark.scenario(stub_lists=False)

MARKS = st.sampled_from(["", "hidden", "struck"])
TITLES = st.sampled_from(["Moon Harbour", "Silver Kite", "Unannounced Sequel", "Tide"])
LISTINGS = {"": None, "Public": "public", "Withheld": "withheld", "Recipient only": "addressee"}
WIDEST_FIRST = [None, "public", "addressee", "withheld"]
WORKS_SHEETS = st.tuples(
    st.lists(
        st.tuples(MARKS, TITLES, st.sampled_from(list(LISTINGS))),
        min_size=1,
        unique_by=lambda row: (bool(row[0]), row[1]),
    ),
    st.booleans(),
)
MEMBER_SHEETS = st.lists(
    st.tuples(MARKS, st.sampled_from(["Alder", "Birch", "Cedar"]), st.sampled_from(["Ida", "Bo", "Cy"])),
    min_size=1,
    unique_by=lambda row: row[1:],
)
EXAMPLES = settings(max_examples=300 if SOAK else 3)


@pytest.fixture
def scope(scenario):
    return {"campaign_id": scenario.campaign_id, "member_id": scenario.member_ids[0]}


@pytest.fixture
def signer(scenario):
    return scenario.signatories[scenario.member_ids[0]]


def upload_works(session, actor, scope, data, **answers):
    """Replace the list with a file, and return each title's listing."""
    result = read_works_file(data, options=WorksImportOptions(answers=answers))
    upload = save_upload(session, actor, **scope, file_name="works.xlsx", data=data, result=result)
    confirm_upload(session, actor, **scope, upload_id=upload.id)
    return [(work.title, work.consent) for work in get_draft_works(session, actor, **scope)]


@EXAMPLES
@given(sheets=st.lists(WORKS_SHEETS, min_size=2, max_size=5))
@example(
    sheets=[
        ([("", "Tide", "Withheld"), ("", "Moon Harbour", ""), ("struck", "Silver Kite", "")], True),
        ([("hidden", "Tide", "Public"), ("", "Moon Harbour", "")], True),
        ([("", "Moon Harbour", "")], False),
        ([("", "Tide", "")], False),
    ]
)
@example(
    sheets=[
        ([("", "Tide", "Public"), ("", "Silver Kite", "Recipient only")], True),
        (
            [("hidden", "Tide", "Withheld"), ("struck", "Silver Kite", "Withheld"), ("", "Silver Kite", "")],
            True,
        ),
        ([("hidden", "Tide", "Recipient only"), ("", "Tide", ""), ("", "Silver Kite", "Public")], True),
    ]
)
def test_no_hidden_work_is_added_and_no_work_or_restriction_is_lost(database, signer, scope, sheets):
    listed, restrictions = {}, {}
    with database.sessions() as session:  # Never committed, so each example starts afresh.
        for rows, has_listing in sheets:
            expected = []
            visible = {title for mark, title, _ in rows if not mark}
            hidden = {title: LISTINGS[listing] for mark, title, listing in rows if mark and has_listing}
            for mark, title, listing in rows:
                narrowest = max(restrictions.get(title), hidden.get(title), key=WIDEST_FIRST.index)
                if not mark:
                    expected.append((title, (has_listing and LISTINGS[listing]) or narrowest))
                elif title in listed and title not in visible:
                    expected.append((title, narrowest))
            data = build_marked_sheet(["Title", "Listing"][: 1 + has_listing], rows)
            stored = upload_works(session, signer, scope, data)
            listed = {title: None if listing == "public" else listing for title, listing in stored}
            assert list(listed.items()) == [
                (title, None if one == "public" else one) for title, one in expected
            ]
            restrictions |= listed


def list_people(session, actor):
    """Return each company's signer and colleagues, by name."""
    signers, colleagues = get_company_signers(session, None), list_colleagues(session)
    return {
        member.names["en"]: (signers[member.id].email, {one.email for one in colleagues.get(member.id, ())})
        for member in list_members(session, actor)
        if member.names["en"] in {"Alder", "Birch", "Cedar"}
    }


def get_address(company, name):
    return f"{name}@{company}.example".lower()


def build_member_sheet(rows):
    cells = [(mark, company, name, get_address(company, name)) for mark, company, name in rows]
    return build_marked_sheet(["Company", "Contact", "Email"], cells)


def import_by_page(session, actor, data):
    """Import the sheet, copying everyone and agreeing to every change that the page proposes."""
    options = {"data": data, "choices": ImportChoices()}
    review = review_import(session, actor, **options, decisions=Decisions(copy_all=True))
    if review.questions:
        choices = {question.key: "yes" for question in review.questions}
        for question, companies in review.questions.items():
            choices[f"{question.key}-lines"] = " ".join(str(company.line) for company in companies)
        review = review_import(session, actor, **options, decisions=Decisions(choices, copy_all=True))
    with suppress(ValidationError):  # Staff are asked again, and nothing is stored.
        store_review(session, actor, review=review, expected_digest=review.digest)


def import_by_program(session, actor, data):
    plan = plan_import(session, actor, data=data)
    apply_import(session, actor, plan=plan, expected_digest=plan.digest)
    return plan


@pytest.mark.parametrize(
    "load", [import_by_page, pytest.param(import_by_program, marks=pytest.mark.variation)]
)
@EXAMPLES
@given(sheets=st.lists(MEMBER_SHEETS, min_size=1, max_size=3), appoints=st.booleans())
@example(
    sheets=[[("hidden", "Alder", "Ida"), ("", "Alder", "Cy"), ("struck", "Cedar", "Bo")]], appoints=False
)
@example(sheets=[[("struck", "Alder", "Bo"), ("", "Alder", "Cy")]], appoints=True)
def test_no_hidden_member_or_person_is_added_or_lost(database, scenario, load, sheets, appoints):
    actor = scenario.staff
    first = "Company,Contact,Email\nAlder,Ida,ida@alder.example\nAlder,Bo,bo@alder.example"
    with database.sessions() as session:  # Never committed, so each example starts afresh.
        import_by_page(session, actor, first)
        for member_id, colleagues in list_colleagues(session).items() if appoints else ():
            appoint_signer(session, actor, member_id, colleagues[0])
        for rows in sheets:
            before = list_people(session, actor)
            load(session, actor, build_member_sheet(rows))
            after = list_people(session, actor)
            assert after.keys() == before.keys() | {company for mark, company, _ in rows if not mark}
            for _, company, name in filter(lambda row: row[0], rows):
                address = get_address(company, name)
                (old_signer, old_copied), (signer, copied) = (
                    one.get(company, ("", ())) for one in (before, after)
                )
                assert (address == signer) == (address == old_signer)
                assert address == signer or (address in copied) == (address in old_copied)


@pytest.mark.variation
@pytest.mark.parametrize(
    ("answers", "titles"),
    [
        ({}, ["Tide", "Moon"]),
        ({"marked-works": "remove"}, ["Moon"]),
        ({"hidden-rows": "include"}, ["Tide", "Kite", "Moon"]),
    ],
)
def test_hidden_works_can_be_included_or_removed(signer, scope, answers, titles):
    db.run(upload_works, signer, scope, b"Title\nTide\n")
    data = build_marked_sheet(["Title"], [("hidden", "Tide"), ("hidden", "Kite"), ("", "Moon")])
    assert [title for title, _ in db.run(upload_works, signer, scope, data, **answers)] == titles


@pytest.mark.variation
def test_hidden_row_keeps_its_work_despite_an_error_or_a_new_title(signer, scope):
    db.run(upload_works, signer, scope, b"Title,Code\nTide,\nKite,K1\n")
    rows = [("hidden", "Tide", "", "900%"), ("struck", "Silver", "K1", ""), ("", "Moon", "", "")]
    stored = db.run(upload_works, signer, scope, build_marked_sheet(["Title", "Code", "Share"], rows))
    assert [title for title, _ in stored] == ["Tide", "Kite", "Moon"]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("headings", "rows"),
    [
        (["Confidential"], [("hidden", "Ebb", "yes")]),
        (["Listing", "Confidential"], [("hidden", "Ebb", "Public", "yes")]),
        (["Listing", "Share"], [("struck", "Ebb", "Withheld", "900%")]),
        (["Confidential", "Share"], [("struck", "Ebb", "yes", "900%")]),
        (["Listing", "Code"], [("hidden", "Flow", "Withheld", "E1")]),
        (["Listing"], [("hidden", "Ebb", "Withheld"), ("hidden", "Ebb", "Public")]),
    ],
)
def test_hidden_row_narrows_the_listing_of_its_work(signer, scope, headings, rows):
    db.run(upload_works, signer, scope, b"Title,Code,Listing\nEbb,E1,Public\n")
    data = build_marked_sheet(["Title", *headings], [*rows, ("", "Moon")])
    answers = {column.key: column.options[0][0] for column in read_works_file(data).doubts.columns}
    stored = dict(db.run(upload_works, signer, scope, data, **answers))
    assert stored["Ebb"] == "withheld"
    assert stored["Moon"] != "withheld"


@pytest.mark.variation
def test_hidden_row_does_not_widen_the_default_of_the_list(signer, scope):
    db.run(upload_works, signer, scope, b"Title\nEbb\nMoon\n")
    db.run(submit_list, signer, **scope, consent="withheld")
    rows = [("hidden", "Ebb", "Recipient only"), ("hidden", "Moon", "Recipient only"), ("", "Moon", "")]
    result = read_works_file(build_marked_sheet(["Title", "Listing"], rows))
    compared = db.read(compare_upload, signer, **scope, result=result)
    assert [work.consent for work in compared.pairs.works] == ["withheld", "withheld"]


def test_retyped_title_keeps_its_restriction(signer, scope):
    db.run(upload_works, signer, scope, b"Title,ISBN,Listing\nMudflat,9780306406157,Withheld\n")
    data = b"Title,ISBN,Listing\nMudflats,9780306406157,\n"
    assert db.run(upload_works, signer, scope, data) == [("Mudflats", "withheld")]


@pytest.mark.variation
@pytest.mark.parametrize(("heading", "key"), [("ISBN", "9780306406157"), ("URL", "https://books.example/1")])
@pytest.mark.parametrize(("listing", "expected"), [("", "withheld"), ("Public", "public")])
def test_renamed_work_is_restricted_unless_made_public(signer, scope, heading, key, listing, expected):
    for row in (f"Mudflat,{key},Withheld", f"Estuary,{key},{listing}"):
        stored = db.run(upload_works, signer, scope, f"Title,{heading},Listing\n{row}\n".encode())
    assert stored == [("Estuary", expected)]


@pytest.mark.variation
def test_hidden_row_keeps_a_work_that_staff_provided(scenario, scope):
    db.run(submit_for_member, scenario.staff, *scope.values(), [WorkRow("Tide")], WorkListing.public)
    result = read_works_file(build_marked_sheet(["Title"], [("hidden", "Tide"), ("", "Moon")]))
    assert [work.title for work in db.fetch(compare_provided_file, *scope.values(), result).rows] == [
        "Tide",
        "Moon",
    ]


@pytest.mark.variation
@pytest.mark.both_databases
@pytest.mark.parametrize("drop", [undo_last_change, delete_row])
def test_restriction_outlives_its_row_until_it_is_lifted(signer, scope, drop):
    db.run(upload_works, signer, scope, b"Title,Listing\nTide,Withheld\n")
    db.run(drop, signer, **scope, expected_version=1, **({"number": 1} if drop is delete_row else {}))
    assert db.run(upload_works, signer, scope, b"Title\nTide\n") == [("Tide", "withheld")]
    for data in (b"Title,Listing\nTide,Public\n", b"Title\nMoon\n"):
        db.run(upload_works, signer, scope, data)
    assert db.run(upload_works, signer, scope, b"Title\nTide\n") == [("Tide", None)]


@pytest.mark.variation
def test_program_neither_clears_nor_reports_absent_what_hidden_rows_hold(scenario):
    actor, headings = scenario.staff, ["Company", "Category", "Contact", "Email"]
    alder, birch = (
        ("Alder", "Books", "Ida", "info@alder.example"),
        ("Birch", "Film", "Bo", "bo@birch.example"),
    )
    stored = db.run(import_members, actor, data="\n".join(map(",".join, (headings, alder, birch))))
    rows = [("hidden", *alder), ("", "Alder", "", "Cy", "info@alder.example"), ("struck", *birch)]
    plan = db.run(import_by_program, actor, build_marked_sheet(headings, rows))
    assert [line.outcome for line in plan.lines] == ["same"]
    assert {member.id for member in stored}.isdisjoint(member.id for member in plan.absent)


def test_hidden_column_erases_nothing_and_only_narrows_a_listing(signer, scope):
    stored = b"Title,Author,Listing\nTide,Ann Lee,Withheld\nKite,Bo Ek,\nMoon,Cy Oh,Recipient only\n"
    db.run(upload_works, signer, scope, stored)
    rows = [["Title", "Listing"], ["Tide", "Recipient only"], ["Kite", "Recipient only"], ["Moon", "Public"]]
    expected = [("Tide", "withheld"), ("Kite", "addressee"), ("Moon", "addressee")]
    assert db.run(upload_works, signer, scope, build_hidden_columns((1, rows))) == expected
    rows = [["Title", "Author"], ["Tide", "Jane Realname"], ["Kite", ""], ["Moon", ""]]
    assert db.run(upload_works, signer, scope, build_hidden_columns((1, rows))) == expected
    works = db.fetch(get_draft_works, signer, **scope)
    assert [work.creators for work in works] == [("Ann Lee",), ("Bo Ek",), ("Cy Oh",)]
