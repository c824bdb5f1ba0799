"""Staff decide each company and person of a sheet. The defaults never change a company's identity."""

from dataclasses import replace

import pytest
import sqlalchemy as sa
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from portal import db
from portal.core.errors import StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.jobs.models import Job
from portal.members.models import EndedAccess
from portal.members.people import service as people
from portal.members.people.colleagues import CompanyPerson, list_colleagues
from portal.members.people.signers import appoint_signer, find_company_signer
from portal.members.registry import service as registry
from portal.members.registry.applying import store_review
from portal.members.registry.export import write_members_csv
from portal.members.registry.importer import plan_import
from portal.members.registry.membership import set_has_left
from portal.members.registry.review import review_import
from portal.members.registry.review_companies import Decisions
from portal.members.registry.service import create_member, edit_member
from portal.members.registry.spreadsheet import read_members_csv
from portal.members.registry.validation import MemberRow
from portal.table_imports.tables.choices import ImportChoices
from tests.support.actors import make_actor
from tests.support.table_imports import import_members
from tests.support.tiers import SOAK

pytestmark = pytest.mark.usefixtures("database")

STAFF = make_actor(Role.case_manager)
IDA, BO = "ida@otter.example", "bo@otter.example"
HEAD = "Company,Contact,Email"
OTTER = f"{HEAD}\nOtter Films Ltd,Ida Voss,{IDA}\n"


def preview(text, **decisions):
    return db.read(
        review_import, STAFF, data=text.encode(), choices=ImportChoices(), decisions=Decisions(**decisions)
    )


def load(text, shown=None, **decisions):
    """Import *text*. By default, new people and names are accepted and nobody leaves."""
    review = preview(text, **decisions)
    declined = {one.key: "no" for one in review.questions if one.undoes or one.kind == "membership"}
    decisions["choices"] = answer_all(review, "yes") | declined | decisions.get("choices", {})
    options = {"choices": ImportChoices(), "decisions": Decisions(**decisions)}
    review = db.read(review_import, STAFF, data=text.encode(), **options)
    return db.run(store_review, STAFF, review=review, expected_digest=shown or preview(text).digest)


def list_members():
    return {member.names["en"]: member for member in db.read(registry.list_members, STAFF)}


def otter_people():
    """Return the signer, the colleagues and the addresses whose access has ended."""
    member = list_members()["Otter Films Ltd"]
    copied = [person.email for person in db.fetch(list_colleagues).get(member.id, [])]
    return (
        member.contact_email,
        copied,
        db.fetch(lambda session: list(session.scalars(sa.select(EndedAccess.email_key)))),
    )


def rename_otter(name):
    member = list_members()["Otter Films Ltd"]
    row = replace(MemberRow.from_view(member), names={"en": name})
    db.run(edit_member, STAFF, member_id=member.id, row=row, expected_digest=member.digest)


COMPANIES = ("Alder", "Birch", "Press A", "Press B")
SPELLINGS = ("{} Ltd", "{} Ltd.", "{}, Limited", "{} LTD")


@settings(max_examples=15, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(
    heading=st.sampled_from(["ID", "番号", "Member ID", "Notes"]),
    rows=st.lists(st.tuples(st.sampled_from(COMPANIES), st.sampled_from(SPELLINGS)), min_size=1, max_size=6),
)
def test_shuffled_renumbered_and_respelled_sheet_changes_no_identity(heading, rows):
    """The examples share one registry, like the imports of successive years."""

    def identities():
        return {
            one.id: (one.names["en"].replace(",", "").rpartition(" ")[0], one.contact_email)
            for one in db.read(registry.list_members, STAFF)
        }

    def address(name):
        return f"legal@{name.replace(' ', '').lower()}.example"

    before = identities()
    lines = [f'{n},"{form.format(name)}",Sam Vale,{address(name)}' for n, (name, form) in enumerate(rows, 1)]
    load("\n".join([f"{heading},{HEAD}", *lines]))
    after = identities()
    assert before.items() <= after.items()
    assert len(set(after.values())) == len(after)
    assert all(email == address(name) for name, email in after.values())
    assert heading == "Member ID" or {name for name, _ in rows} <= {name for name, _ in after.values()}


@pytest.mark.parametrize("heading", ["ID", "Member ID"])
def test_company_added_to_a_numbered_sheet_takes_nobodys_place(heading):
    load(f"{heading},Company\n1,Birch Ltd\n2,Cedar Ltd")
    before = {name: member.id for name, member in list_members().items()}
    load(f"{heading},Company\n1,Alder Ltd\n2,Birch Ltd\n3,Cedar Ltd")
    after = {name: member.id for name, member in list_members().items()}
    assert after == before | {"Alder Ltd": after["Alder Ltd"]}


@pytest.mark.variation
def test_program_cannot_give_a_member_the_name_of_another():
    load("Code,Company\n1,Birch Ltd\n2,Cedar Ltd")
    data = b"Code,Company\n2,Birch Limited"
    with pytest.raises(ValidationError):
        db.run(
            import_members,
            STAFF,
            data=data,
            shown=db.read(plan_import, STAFF, data=data).digest,
        )


@pytest.mark.variation
@pytest.mark.parametrize("row", ["o,Wren Books Ltd,", ",Otter Films GmbH,", f",Wren Books Ltd,{IDA}"])
def test_another_name_or_legal_form_is_a_question(row):
    load(f"Code,Company,Email\no,Otter Films Ltd,{IDA}")
    text = f"Code,Company,Email\n{row}"
    (company,) = preview(text).companies
    assert (company.action.options, len(company.notes), company.renames) == (
        ("add", "update", "out"),
        1,
        True,
    )
    assert load(text) == 0
    load(text, choices={"company-2": "update"})
    assert list(list_members()) == [row.split(",")[1]]


@pytest.mark.variation
def test_spellings_and_new_codes_make_no_second_member():
    load(f"{OTTER}Otter Films Ltd.,Bo Li,{BO}\nOTTER FILMS LIMITED,,")
    load("Member ID,Company\nM7,Otter Films Limited")
    assert [(name, member.slug) for name, member in list_members().items()] == [("Otter Films Ltd", "M7")]


def test_former_name_finds_the_member_unless_it_is_a_current_name():
    load(OTTER)
    rename_otter("Lutra Ltd")
    assert load(OTTER) == 0
    other = db.run(create_member, STAFF, row=MemberRow({"en": "Otter Films Ltd"}))
    assert preview(OTTER).companies[0].member.id == other.id


@pytest.mark.variation
def test_faulty_and_repeated_rows_do_not_stop_the_others():
    text = f"{OTTER},Kit Vale,kit@post.example\nOtter Films Ltd,Ida Voss,{IDA}"
    assert [problem.where for problem in preview(text).problems] == ["line 3, column Company"]
    assert load(text) == 1


@pytest.mark.parametrize(
    ("text", "copied"),
    [
        (
            f"Company,Contact First Name,Contact Last Name,Contact Email,Primary Contact\nX,Bo,Li,{BO},No\nX,Ida,Voss,{IDA},Yes",
            [],
        ),
        (f"{HEAD},Role\nX,Bo Li,{BO},cc\nX,Ida Voss,{IDA},Signatory", [BO]),
        (f"{HEAD},Signer,CC\nX,Bo Li,{BO},,x\nX,Ida Voss,{IDA},x,", [BO]),
        (f"{HEAD},CC\nX,Ida Voss,{IDA},{BO}", [BO]),
        (f"{HEAD}\nX,Accounts Payable,{BO}\nX,Ida Voss,{IDA}", []),
        (f"{HEAD}\nX,,\nX,Ida Voss,{IDA}", []),
        (f"ID,{HEAD},Country\n701,X,Ida Voss,{IDA},\n702,X,Bo Li,{BO},France", []),
        (f"Organization Name,Current Employer,Contact,Email\n,X,Ida Voss,{IDA}", []),
        (f"Ida Voss\tDirector\tX\t{IDA}", []),
        (f"Ida Voss\tX\t{IDA}", []),
    ],
)
def test_sheet_chooses_who_signs_and_who_is_copied(text, copied):
    load(text.replace("X", "Otter Films Ltd"))
    assert otter_people() == (IDA, copied, [])
    assert list_members()["Otter Films Ltd"].contact_name == "Ida Voss"


@pytest.mark.parametrize("heading", ["担当者役職", "Your job title", "Professional_Title"])
def test_job_title_is_read(heading):
    (company,) = preview(f"{HEAD},{heading}\nOtter,Ida Voss,{IDA},Counsel").companies
    assert company.people.signer.title == "Counsel"


def test_line_of_recipients_asks_for_companies():
    (problem,) = read_members_csv(f"Ida Voss <{IDA}>; Bo Li <{BO}>").problems
    assert "starts with their company" in problem.message.render("en")


@pytest.mark.variation
@pytest.mark.parametrize(
    ("decisions", "expected"),
    [
        ({}, (IDA, [], [])),
        ({"copy_all": True}, (IDA, [BO], [])),
        ({"choices": {"person-2-1": "signs"}}, (BO, [], [])),
    ],
)
def test_staff_choose_among_further_people(decisions, expected):
    load(f"{OTTER}Otter Films Ltd,Bo Li,{BO}", **decisions)
    assert otter_people() == expected


@pytest.mark.both_databases
@pytest.mark.parametrize(
    ("cells", "choices", "expected"),
    [
        (",", {}, (IDA, [], [])),
        (f"Bo Li,{BO}", {}, (BO, [], [IDA])),
        (f"Bo Li,{BO}", {"person-2-1": "copied"}, (BO, [IDA], [])),
        (f"Bo Li,{BO}", {"person-2-1": "signs"}, (IDA, [], [])),
        (f"Ida Voss,{BO}", {}, (BO, [], [IDA])),
        (f"Bo Li,{BO}\nOtter Films Ltd,Ida Voss,{IDA}", {}, (IDA, [], [])),
        (",", {"person-2-0": "remove"}, ("", [], [IDA])),
    ],
)
def test_present_signer_loses_access_only_if_removed_replaced_or_corrected(cells, choices, expected):
    load(OTTER)
    load(f"{HEAD}\nOtter Films Ltd,{cells}", choices=choices)
    assert otter_people() == expected


def test_company_cannot_have_two_signers():
    text = f"{OTTER}Otter Films Ltd,Bo Li,{BO}\nOtter Films Ltd,Cy Do,cy@otter.example"
    with pytest.raises(ValidationError):
        load(text, choices={"person-2-1": "signs", "person-2-2": "signs"})


def test_old_sheet_does_not_bring_back_a_corrected_address_unasked():
    load(OTTER)
    member_id = list_members()["Otter Films Ltd"].id
    db.run(people.correct_person, STAFF, member_id=member_id, email=IDA, person=CompanyPerson(BO, "Ida Voss"))
    assert [question.kind for question in preview(OTTER).questions] == ["people"]
    assert load(OTTER, copy_all=True, choices={"change-people": "no"}) == 0


def test_status_leaves_a_company_out_and_ends_no_membership_unasked():
    load("Company\nOtter Ltd\nWren Ltd\nLark Ltd")
    ids = {name: member.id for name, member in list_members().items()}
    text = "Company,Status\nOtter Ltd,Lapsed\nLark Ltd,Active\nKite Ltd,退会"
    assert preview(text).statuses == {"Lapsed": False, "Active": True, "退会": False}
    assert load(text) == 0
    with pytest.raises(StaleDataError):
        load(text, statuses={"退会": True})
    assert load(text, left_ids=set(ids.values())) == 2
    assert list(list_members()) == ["Lark Ltd"]


def test_company_that_has_left_is_left_out_unless_staff_restore_it():
    load(OTTER)
    db.run(set_has_left, STAFF, member_ids=[list_members()["Otter Films Ltd"].id], has_left=True)
    assert load(OTTER) == 0
    assert load(OTTER.replace(IDA, BO), choices={"company-2": "update"}) == 1
    assert otter_people() == (BO, [], [IDA])


def test_new_name_with_the_same_code_and_address_renames_the_member():
    load(f"Member code,Company,Email\no,Otter Films Ltd,{IDA}")
    text = f"Member code,Company,Email\no,Lutra Ltd,{IDA}"
    assert preview(text).companies[0].needs_check
    load(text)
    assert list(list_members()) == ["Lutra Ltd"]


def test_export_changes_nothing_and_its_colleagues_are_read():
    for name in ("Otter Films Ltd", "OTTER FILMS LTD"):
        row = MemberRow({"en": name}, contact_email=IDA, contact_name="Ms Ida Voss")
        db.run(create_member, STAFF, row=row)
    listed = db.read(registry.list_members, STAFF)
    colleagues = [[CompanyPerson(BO, "", "CFO", "ja"), CompanyPerson("cy@otter.example", "Cy Do")], []]
    text = write_members_csv(listed, colleagues=colleagues).decode()
    assert [line.outcome for line in db.read(plan_import, STAFF, data=text).lines] == [
        "changed",
        "same",
    ]
    assert load(text) == 1
    assert db.fetch(list_colleagues) == {listed[0].id: colleagues[0]}
    assert [(company.outcome, company.notes) for company in preview(text).companies] == [("same", ())] * 2


def test_ids_of_people_are_not_their_companys_code():
    ida, bo = f"501,Otter Films Ltd,Ida Voss,{IDA}", f"502,Otter Films Ltd,Bo Lind,{BO}"
    load(f"Account ID,{HEAD}\n{ida}\n{bo}\n")
    (company,) = preview(f"Account ID,{HEAD}\n{bo}\n{ida}\n").companies
    assert (company.outcome, company.notes, company.member.slug) == ("same", (), None)


def test_contact_is_the_person_whose_address_is_given():
    load(
        f"名前（通称）,正式名称,営業担当者名,営業担当者メールアドレス\n青葉書房,株式会社青葉書房,鈴木 花子,{IDA}\n"
    )
    assert [member.contact_name for member in db.read(registry.list_members, STAFF)] == ["鈴木 花子"]


@pytest.mark.variation
@pytest.mark.parametrize("heading", ["Membership No", "Member #", "Membership #", "MembershipID", "Mem. Ref"])
def test_membership_number_finds_a_company_with_a_new_name_and_address(heading):
    load(f"{heading},{HEAD}\n102,Otter Films Ltd,Ida Voss,{IDA}\n")
    (company,) = preview(f"{heading},{HEAD}\n102,Wye Drinks Ltd,Ida Voss,ida@wye.example\n").companies
    assert company.member == list_members()["Otter Films Ltd"]
    assert company.action.default == "update"
    (company,) = preview(f"{heading},{HEAD}\n102,Wye Drinks Ltd,Bo Lind,bo@wye.example\n").companies
    assert (company.action.default, "update" in company.action.options) == ("out", True)


def test_page_ignores_row_numbers_unless_they_are_the_stored_codes():
    text = "ID,Company\n1,Birch Ltd\n2,Cedar Ltd"
    assert preview(text).report.fields == (None, "name_en")
    assert preview(text.replace("2", "307")).report.fields == ("slug", "name_en")
    coded = text.replace("ID", "Code").encode()
    db.run(import_members, STAFF, data=coded, shown=db.read(plan_import, STAFF, data=coded).digest)
    assert preview(text.replace("Cedar", "Elm")).companies[1].member == list_members()["Cedar Ltd"]
    assert preview("ID,Company\n1,Birch Ltd\n2,Box Ltd\n3,Cedar Ltd").report.fields == (None, "name_en")


AL = "al@otter.example"


def appoint_al(*, copy_contact=False, email=AL):
    """Import Otter with Ida as its contact, appoint Al, and return the member's id."""
    load(OTTER)
    member_id = list_members()["Otter Films Ltd"].id
    db.run(appoint_signer, STAFF, member_id, CompanyPerson(email, "Al Roy"))
    if copy_contact:
        db.run(people.add_colleague, STAFF, member_id=member_id, person=CompanyPerson(IDA, "Ida Voss"))
    return member_id


@pytest.mark.variation
@pytest.mark.parametrize("options", [{}, {"copy_contact": True}, {"email": IDA}])
def test_unchanged_sheet_or_export_keeps_the_appointee(options):
    member_id = appoint_al(**options)
    signer, before = db.fetch(find_company_signer, member_id), otter_people()
    export = write_members_csv(
        list_members().values(), colleagues=list(db.fetch(list_colleagues).values()), signers=[signer]
    ).decode()
    assert export.endswith(f"Al Roy,{signer.email}\r\n")
    for text in (OTTER, export, f"{HEAD},CC\nOtter Films Ltd,Ida Voss,{IDA},{signer.email}"):
        review = preview(text)
        (company,) = review.companies
        assert (company.outcome, company.notes, company.people.signer) == ("same", (), signer)
        assert text != export or not review.report.notices
        assert db.read(plan_import, STAFF, data=text).lines[0].outcome == "same"
    assert load(f"{HEAD},Sector\nOtter Films Ltd,Ida Voss,{IDA},film") == 1
    assert (db.fetch(find_company_signer, member_id), otter_people()) == (signer, before)


@pytest.mark.parametrize(
    ("cells", "roles", "signer", "expected"),
    [
        (",", {IDA: "signs"}, IDA, (IDA, [AL], [])),
        (",", {IDA: "signs", AL: "remove"}, IDA, (IDA, [], [AL])),
        (",", {IDA: "copied"}, AL, (IDA, [IDA], [])),
        (",", {IDA: "remove"}, AL, ("", [], [IDA])),
        (f"Ida Voss,{BO}", {}, AL, (BO, [], [IDA])),
        (f"Ida Voss,{BO}", {BO: "signs"}, BO, (BO, [AL], [IDA])),
        (f"Al Roy,{AL}", {}, AL, (AL, [], [IDA])),
        (f"Bo Li,{BO}", {}, BO, (BO, [AL], [IDA])),
        (f"Bo Li,{BO}", {IDA: "contact"}, BO, (IDA, [AL], [])),
    ],
)
def test_preview_says_who_signs_instead_of_an_appointee(cells, roles, signer, expected):
    member_id, text = appoint_al(), f"{HEAD}\nOtter Films Ltd,{cells}"
    choices = {
        one.role.key: roles.get(one.person.email, "") for one in preview(text).companies[0].people.entries
    }
    assert preview(text, choices=choices).companies[0].people.signer.email == signer
    load(text, choices=choices)
    assert (db.fetch(find_company_signer, member_id).email, otter_people()) == (signer, expected)


def test_second_address_in_a_cell_is_offered_and_left_out():
    text = f"{HEAD}\nOtter Films Ltd,Ida Voss / Bo Li,{BO}; {IDA}"
    _, offered = preview(text).companies[0].people.entries
    assert (offered.person, offered.role.value) == (CompanyPerson(BO, "Bo Li"), "out")
    load(text)
    assert otter_people() == (IDA, [], [])
    load(text, choices={offered.role.key: "copied"})
    assert otter_people() == (IDA, [BO], [])


def test_warning_about_a_second_address_says_that_it_can_be_added():
    (warning,) = read_members_csv(f"{HEAD}\nOtter Films Ltd,Ida Voss,{IDA}; {BO}".encode()).report.warnings
    assert "The others can be added as colleagues." in warning.message.render("en")


def test_replaced_contact_signs_again_only_if_chosen():
    member_id = appoint_al()
    with pytest.raises(ValidationError):
        load(OTTER, choices={"person-2-1": "remove"})
    db.run(people.remove_person, STAFF, member_id=member_id, email=AL)
    assert (preview(OTTER).companies[0].people.signer, load(OTTER)) == (None, 0)
    load(OTTER, choices={"person-2-0": "signs"})
    assert db.fetch(find_company_signer, member_id).email == IDA


def test_appointing_a_colleague_outdates_the_preview():
    load(f"{HEAD},CC\nOtter Films Ltd,Ida Voss,{IDA},{BO}")
    shown = preview(OTTER).digest
    db.run(appoint_signer, STAFF, list_members()["Otter Films Ltd"].id, CompanyPerson(BO))
    with pytest.raises(StaleDataError):
        load(OTTER, shown)


def describe_registry(session):
    """Return each current member's cells, signer and colleagues, by name."""
    colleagues = list_colleagues(session)
    return {
        one.names["en"]: (
            (one.slug, one.weight, one.category),
            find_company_signer(session, one.id),
            set(colleagues.get(one.id, ())),
        )
        for one in registry.list_members(session, STAFF)
    }


def predict_registry(before, review):
    expected = dict(before)
    for company in review.companies:
        name = company.new.names["en"]
        if company.leaves:
            del expected[name]
        elif company.outcome in {"new", "changed"}:
            row = company.new if company.outcome == "new" else company.update.row
            expected[name] = (
                (row.slug, row.weight, row.category),
                company.people.signer,
                set(company.people.copied),
            )
    return expected


SHEET_ROWS = st.lists(
    st.tuples(
        st.sampled_from(["Alder", "Birch"]),
        st.sampled_from(["Ida", "Bo", "Cy"]),
        st.sampled_from(["Active", "Lapsed", ""]),
        st.sets(st.integers(0, 5), max_size=3),
    ),
    min_size=1,
    unique_by=lambda row: row[:2],
)


def write_sheet(rows, heading="Status", suffix="Ltd"):
    lines = [f"Company,Member code,Votes,Category,Contact,Job title,Email,{heading}"]
    for company, name, status, blanks in rows:
        cells = [company, "5", "film", f"{name} Vale", "Director", f"{name}@{company}.example".lower()]
        cells = ["" if position in blanks else text for position, text in enumerate(cells)]
        lines.append(",".join([f"{company} {suffix}", *cells, status]))
    return "\n".join(lines).encode()


@pytest.mark.variation
@settings(max_examples=600 if SOAK else 30, deadline=None, suppress_health_check=list(HealthCheck))
@given(sheets=st.tuples(SHEET_ROWS, SHEET_ROWS), copy_all=st.booleans(), appoints=st.booleans())
def test_result_equals_the_preview_whatever_lapses_or_is_blanked(database, sheets, copy_all, appoints):
    with database.sessions() as session:  # Never committed, so each example starts empty.
        for rows in sheets:
            before = describe_registry(session)
            data = write_sheet(rows)
            answers = answer_all(review_on_page(session, data, {}, copy_all), "yes")
            review = review_on_page(session, data, answers, copy_all)
            if any(company.people.error for company in review.list_companies("changed")):
                assert appoints  # Staff are asked, because only someone whom they replaced is left.
                return
            store_review(session, STAFF, review=review, expected_digest=review.digest)
            after = describe_registry(session)
            assert (review.problems, after) == ((), predict_registry(before, review))
            lapsed = {
                f"{name}@{company}.example".lower()
                for company, name, status, blanks in rows
                if status == "Lapsed" and 5 not in blanks
            }
            for name, (cells, signer, copied) in after.items():
                assert lapsed.isdisjoint(person.email for person in (signer, *copied) if person)
                stored = before.get(name, after[name])[0]
                assert all(old in {new, None, 1, ""} for old, new in zip(stored, cells, strict=True))
            for member_id, colleagues in list_colleagues(session).items() if appoints else ():
                appoint_signer(session, STAFF, member_id, colleagues[0])


def answer_all(review, answer):
    choices = {}
    for question, companies in review.questions.items():
        choices[question.key] = answer
        choices[f"{question.key}-lines"] = " ".join(str(company.line) for company in companies)
    return choices


def review_on_page(session, data, choices, copy_all=True):
    decisions = Decisions(choices, copy_all=copy_all)
    return review_import(session, STAFF, data=data, choices=ImportChoices(), decisions=decisions)


def list_consequences(session):
    """Return the endings of access, and the jobs, which pass on open letters and announce new names."""
    return set(session.scalars(sa.union(sa.select(EndedAccess.id), sa.select(Job.id))))


PARTIAL_SHEETS = st.builds(
    write_sheet,
    SHEET_ROWS,
    st.sampled_from(["Status", "AGM dinner", "Insurance certificate", "Contact status"]),
    st.sampled_from(["Ltd", "LTD", "Ltd (OWES SUBS)"]),
)


@pytest.mark.variation
@settings(max_examples=600 if SOAK else 30, deadline=None, suppress_health_check=list(HealthCheck))
@given(
    steps=st.lists(st.tuples(PARTIAL_SHEETS, st.sampled_from(["", "no", "yes"])), min_size=2, max_size=4),
    appoints=st.booleans(),
)
def test_nobody_loses_access_or_is_renamed_or_sent_a_letter_without_a_yes(database, steps, appoints):
    first = write_sheet([(company, name, "", ()) for company in ("Alder", "Birch") for name in ("Ida", "Bo")])
    with database.sessions() as session:  # Never committed, so each example starts empty.
        for data, answer in [(first, "yes"), *steps]:
            before, consequences = describe_registry(session), list_consequences(session)
            shown = review_on_page(session, data, {})
            review = review_on_page(session, data, answer_all(shown, answer))
            try:
                store_review(session, STAFF, review=review, expected_digest=shown.digest)
            except ValidationError:
                assert answer != "no"
                assert describe_registry(session) == before
            if answer != "yes":
                after = describe_registry(session)
                assert list_consequences(session) == consequences
                for name, (_, signer, copied) in before.items():
                    _, new_signer, new_copied = after[name]
                    assert not signer or signer.email == new_signer.email
                    assert {one.email for one in copied} <= {
                        one.email for one in (new_signer, *new_copied) if one
                    }
            for member in registry.list_members(session, STAFF) if appoints and data is first else ():
                appoint_signer(session, STAFF, member.id, list_colleagues(session)[member.id][0])


def test_answer_covers_only_the_companies_that_were_listed():
    load(OTTER)
    choices = {"change-people": "yes", "change-people-lines": "3 22"}
    with pytest.raises(ValidationError):
        load(OTTER.replace(IDA, BO), choices=choices)
    load(OTTER.replace(IDA, BO), choices=choices | {"change-people-lines": "2"})
    assert otter_people() == (BO, [], [IDA])


@pytest.mark.variation
@pytest.mark.parametrize(
    ("roles", "answer", "expected"),
    [
        ({"person-2-1": "signs"}, "yes", (IDA, [], [])),
        ({"person-2-0": "copied"}, "no", (IDA, [BO], [])),
        ({"person-2-0": "signs"}, "no", (BO, [IDA], [])),
        ({"person-2-0": "signs", "person-2-1": "remove"}, "", (BO, [], [IDA])),
    ],
)
def test_role_chosen_in_a_row_outranks_the_answer(roles, answer, expected):
    load(OTTER)
    text = f"{HEAD}\nOtter Films Ltd,Bo Li,{BO}"
    load(text, choices=answer_all(preview(text), answer) | roles)
    assert otter_people() == expected


@pytest.mark.parametrize(("address", "status"), [(IDA, "Active"), ("", "Active"), (IDA, "")])
def test_current_colleague_replaces_an_inactive_signer(address, status):
    load(OTTER)
    text = f"{HEAD},Status\nOtter Films Ltd,Ida Voss,{address},Inactive\nOtter Films Ltd,Bo Li,{BO},{status}"
    assert preview(text).companies[0].needs_check
    load(text, copy_all=True)
    assert otter_people() == (BO, [], [IDA])


def test_lapsed_company_that_may_be_another_one_stays_by_default():
    load(OTTER)
    (company,) = preview("Company,Status\nOtter Films GmbH,Lapsed").companies
    assert (company.may_leave, company.leaves, company.outcome) == (True, False, "out")


@pytest.mark.parametrize(("country", "needs_check"), [("New Zealand", True), ("GB", False), ("", False)])
def test_rows_merged_despite_different_details_need_a_check(country, needs_check):
    text = f"{HEAD},Country\nOtter Ltd,Ida Voss,{IDA},UK\nOtter Limited,Bo Li,{BO},{country}"
    (company,) = preview(text).companies
    assert (company.lines, company.needs_check) == ((2, 3), needs_check)


@pytest.mark.both_databases
def test_review_is_not_stored_after_the_registry_has_changed():
    review = preview(OTTER)
    db.run(store_review, STAFF, review=review, expected_digest=review.digest)
    with pytest.raises(StaleDataError):
        db.run(store_review, STAFF, review=review, expected_digest=review.digest)


def test_status_of_the_only_person_does_not_end_a_current_membership():
    load(OTTER)
    load(f"{HEAD},Status,Contact status\nOtter Films Ltd,Ida Voss,{IDA},Active,Inactive")
    assert otter_people() == ("", [], [IDA])


def load_by_program(text):
    plan = db.read(plan_import, STAFF, data=text)
    db.run(import_members, STAFF, data=text, shown=plan.digest)


@pytest.mark.parametrize("run", [load, pytest.param(load_by_program, marks=pytest.mark.variation)])
@pytest.mark.parametrize(
    ("later", "expected"),
    [
        (f"Company,Email\nOtter Films Ltd,{IDA}", ("Ida Voss", "Director", IDA)),
        *(
            pytest.param(*case, marks=pytest.mark.variation)
            for case in (
                (OTTER, ("Ida Voss", "Director", IDA)),
                (f"{HEAD}\nOtter Films Ltd,Bo Li,{BO}", ("Bo Li", "", BO)),
                (f"{HEAD}\nOtter Films Ltd,Bo Li,", ("Bo Li", "", "")),
            )
        ),
    ],
)
def test_contact_without_an_address_keeps_name_and_title(run, later, expected):
    def read_contact():
        member = list_members()["Otter Films Ltd"]
        return member.contact_name, member.contact_title, member.contact_email

    run(f"{HEAD},Job title\nOtter Films Ltd,Ida Voss,,Director\nRye Ltd,Al Roe,al@rye.example,Chair")
    assert read_contact() == ("Ida Voss", "Director", "")
    run(later)
    assert read_contact() == expected


def test_row_without_a_person_does_not_hide_a_contact_without_an_address():
    load(f"{HEAD}\nOtter Films Ltd,,\nOtter Films Ltd,Ida Voss,")
    assert list_members()["Otter Films Ltd"].contact_name == "Ida Voss"


@pytest.mark.parametrize("rows", [f"Bo Li,{BO}", f"Ida Voss,\nOtter Films Ltd,Bo Li,{BO}"])
def test_contact_without_an_address_outlasts_an_import_of_the_signer(rows):
    load(f"{HEAD}\nOtter Films Ltd,Ida Voss,")
    db.run(appoint_signer, STAFF, list_members()["Otter Films Ltd"].id, CompanyPerson(BO, "Bo Li"))
    load(f"{HEAD}\nOtter Films Ltd,{rows}")
    assert list_members()["Otter Films Ltd"].contact_name == "Ida Voss"


@pytest.mark.variation
def test_colleague_does_not_get_the_name_of_a_contact_without_an_address():
    load(f"{HEAD},CC\nOtter Films Ltd,Ida Voss,,{BO}")
    (entry,) = preview(f"Company,Email\nOtter Films Ltd,{BO}").companies[0].people.entries
    assert (entry.person.name, entry.stored_role) == ("", "copied")
