"""A title that resembles a restricted one is neither withheld nor listed without a person's answer."""

import pytest

from portal import db
from portal.core.errors import Conflict, ValidationError
from portal.signoffs.signed_works.typed_questions import ask_about_titles
from portal.works.fields.columns import WorkField
from portal.works.fields.work import WorkRow
from portal.works.formats.spreadsheet import WorksImportOptions, read_works_file
from portal.works.lists.service import delete_row, get_draft_works, get_works_list, save_row
from portal.works.lists.uploads import compare_upload, confirm_upload, save_upload
from tests.support.scenario import build_scenario

FLOOD, DROUGHT, ISBN = "Harbour Saga: The Flood", "Harbour Saga: The Drought", "9780306406157"


class Company:
    def __init__(self, scenario):
        self.scope = {"campaign_id": scenario.campaign_id, "member_id": scenario.member_ids[0]}
        self.actor = scenario.signatories[scenario.member_ids[0]]

    def read_doubts(self, *lines):
        result = read_works_file("\n".join(lines).encode())
        return db.read(compare_upload, self.actor, **self.scope, result=result).doubts

    def upload(self, *lines, answer=""):
        answers = dict.fromkeys(self.read_doubts(*lines).answers, answer)
        data = "\n".join(lines).encode()
        result = read_works_file(data, options=WorksImportOptions(answers=answers))
        upload = db.run(
            save_upload, self.actor, **self.scope, file_name="works.csv", data=data, result=result
        )
        db.run(confirm_upload, self.actor, **self.scope, upload_id=upload.id)

    def edit(self, use_case, **arguments):
        shown = db.read(get_works_list, self.actor, **self.scope).version
        db.run(use_case, self.actor, **self.scope, expected_version=shown, **arguments)

    def add(self, **cells):
        self.edit(save_row, cells={WorkField(name): text for name, text in cells.items()})

    @property
    def listings(self):
        return {work.title: work.consent for work in db.read(get_draft_works, self.actor, **self.scope)}


@pytest.fixture
def company(database):
    company = Company(build_scenario())
    company.upload("Title,ISBN,Listing", f"{FLOOD},{ISBN},Withheld")
    return company


def test_title_beside_a_similar_withheld_one_is_listed(company):
    company.add(title=DROUGHT)
    assert company.listings == {FLOOD: "withheld", DROUGHT: None}


def test_typed_title_is_asked_about_only_once_the_similar_one_has_left(company):
    def ask(**answers):
        return db.fetch(ask_about_titles, **company.scope, rows=[WorkRow(DROUGHT)], answers=answers)

    assert (bool(ask().doubts), ask().rows[0].consent) == (False, None)
    company.edit(delete_row, number=1)
    assert ask().doubts.is_open
    assert ask(**dict.fromkeys(ask().doubts.answers, "withhold")).rows[0].consent == "withheld"


def test_added_title_needs_a_listing_if_a_similar_withheld_one_has_left(company):
    company.edit(delete_row, number=1)
    with pytest.raises(ValidationError) as error:
        company.add(title=DROUGHT)
    assert [problem.where for problem in error.value.problems] == ["consent"]
    company.add(title=DROUGHT, consent="public")
    company.add(title=FLOOD)
    assert company.listings == {DROUGHT: "public", FLOOD: "withheld"}


@pytest.mark.variation
def test_added_title_needs_a_listing_if_a_withheld_one_has_its_identifier(company):
    with pytest.raises(ValidationError):
        company.add(title="Estuary", identifiers=f"ISBN {ISBN}")


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        ("withhold", {DROUGHT: "withheld"}),
        pytest.param("list", {DROUGHT: None}, marks=pytest.mark.variation),
        pytest.param("omit", {}, marks=pytest.mark.variation),
    ],
)
def test_file_with_a_similar_title_waits_for_an_answer(company, answer, expected):
    with pytest.raises(Conflict):
        company.upload("Title", DROUGHT, "Moon")
    company.upload("Title", DROUGHT, "Moon", answer=answer)
    assert company.listings == {"Moon": None, **expected}


@pytest.mark.variation
def test_staff_need_the_companys_word_to_list_a_similar_title(company):
    doubts = company.read_doubts("Title", DROUGHT)
    assert doubts.lines[0].list_options(by_staff=True) == ("cleared", "withhold", "omit")
    assert doubts.has_marks  # So staff are not sent a line that the company leaves out.


@pytest.mark.variation
@pytest.mark.parametrize("was_dropped", [False, True])
def test_only_a_variant_of_a_missing_restricted_title_is_asked_about(company, was_dropped):
    old = ["Private Tide", "Secret Orchard", "Mudflat", "秘密の果樹園", "Harbour 1", "Silver Kite"]
    variants = [
        "The Private Tide",
        "Private Tide: A Novel",
        "Secret Orchard (2nd ed.)",
        "Mudflats",
        "秘密の果樹園 新装版",
    ]
    company.upload("Title,Listing", *(f"{title},Withheld" for title in old))
    if was_dropped:
        company.upload("Title", "Sun")
    others = ["Moon", "Harbour 2", "Private Lives", "Silver Kites", "Silver Kite"]
    doubts = company.read_doubts("Title", *others, *variants)
    assert [(line.text, line.answer) for line in doubts.lines] == [(title, "") for title in variants]


def test_variant_is_asked_about_although_a_namesake_stays(company):
    company.upload("Title,Type,Year,Listing", "Nightjar,film,1980,", "Nightjar,film,2026,Withheld")
    doubts = company.read_doubts("Title,Type,Year", "Nightjar,film,1980", "The Nightjars,film,2026")
    assert [line.text for line in doubts.lines] == ["The Nightjars"]
