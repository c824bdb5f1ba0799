"""Review offers to track a letter's numbered requests as demands."""

from dataclasses import replace
from datetime import date

import pytest

from portal import db
from portal.correspondence.demand_status import extract_demands
from portal.drafting.imports.reader import import_text
from portal.drafting.tracked_requests import list_requests, mark_demands
from tests.support.sending.staff_pages import open_review, press, read_review_form

LISTS = (
    "The facts:\n\n1. Fees rose on 1 May 2020. {.list}\n\n"
    "We ask you to:\n\n1. Reply by 1 March 2099. {.list}\n2. Freeze the fees.\n\n"
    "We also urge you to:\n\n1. Meet us. {.list}"
)
REPLY = (1, "Reply by 1 March 2099.", date(2099, 3, 1))


@pytest.fixture
def page(office_site, office):
    office.edit("Please keep the fees as they are.", LISTS)
    return open_review(office_site)


def list_demands(office):
    record = {**office.review().document.as_json(), "date": "2026-01-01"}
    demands = extract_demands(db.fetch(mark_demands, office.letter.id, record))
    return [(demand.number, demand.text["en"], demand.deadline) for demand in demands]


def test_sending_confirms_the_guess_and_leaves_the_text_alone(office_site, office, page):
    before = office.review().document
    assert list_demands(office) == []
    press(office_site, page, 303, send="1")
    assert list_demands(office) == [REPLY, (2, "Freeze the fees.", None), (3, "Meet us.", None)]
    assert office.review().document == before


@pytest.mark.variation
@pytest.mark.parametrize(("word", "is_flagged"), [("by", True), ("to what we wrote before", False)])
def test_request_whose_date_has_passed_is_pointed_out(office_site, office, word, is_flagged):
    office.edit("Please keep the fees as they are.", LISTS.replace("by 1 March 2099", f"{word} 1 March 2020"))
    assert ("falls before the earliest date" in open_review(office_site)) == is_flagged


@pytest.mark.integration
def test_choices_survive_a_revision_and_follow_a_changed_date(office_site, office, page):
    reply, freeze, _meet = read_review_form(page)["track"]
    press(office_site, page, 303, send="1", track=[reply, freeze], **{f"due_{freeze}": "2099-06-01"})
    office.edit("1 March", "2 March")
    office.edit("We ask you to:", "Since then:\n\n1. Traffic has fallen. {.list}\n\nWe ask you to:")
    office.edit("The facts:", "Thank you for your time.\n\nThe facts:")
    press(
        office_site,
        office_site.get(office.staff, f"/drafts/{office.letter.id}/review"),
        303,
        send="1",
        note="Later.",
    )
    assert list_demands(office) == [
        (1, "Reply by 2 March 2099.", date(2099, 3, 2)),
        (2, "Freeze the fees.", date(2099, 6, 1)),
    ]


@pytest.mark.variation
def test_impossible_deadline_is_refused_and_nothing_is_lost(office_site, office, page):
    key = read_review_form(page)["track"][1]
    for day in ("2020-01-01", "2099-02-30"):
        again = press(office_site, page, 422, send="1", track=key, **{f"due_{key}": day})
        assert "a later one for request 2" in again
        assert [read_review_form(again)[name] for name in ("track", f"due_{key}")] == [[key], [day]]
    press(office_site, again, 303, send="1", **{f"due_{key}": ""})
    assert list_demands(office) == [(2, "Freeze the fees.", None)]


@pytest.mark.variation
def test_program_that_omits_the_offer_tracks_nothing(office_site, office, page):
    omitted = {name: [] for name in read_review_form(page) if name.startswith(("track", "due_", "stated_"))}
    press(office_site, page, 303, send="1", **omitted)
    assert list_demands(office) == []


@pytest.mark.parametrize(("english", "paired"), [("1. Reply.\n2. Stop.", ["ja", "en"]), ("1. Stop.", ["ja"])])
def test_translation_is_paired_only_if_numbered_alike(office, english, paired):
    source = "# 要望書\n\n下記のとおり要望します。\n\n記\n\n（１）令和9年3月1日までに回答すること。\n\n（２）学習を停止すること。"
    ja = import_text(source, markdown=True).to_document("")
    en = import_text(f"# Fees\n\nWe ask you to:\n\n{english}", markdown=True).to_document("")
    document = replace(ja, languages=("ja", "en"), sections={**ja.sections, **en.sections})
    found = db.fetch(list_requests, office.letter.id, document, date(2027, 1, 1))
    assert [(item.is_tracked, item.deadline, list(item.lines)) for item in found] == [
        (True, "2027-03-01", paired),
        (True, "", paired),
    ]


@pytest.mark.parametrize("markdown", [True, False])
def test_pasted_deadline_mark_makes_its_list_demands(markdown):
    source = "# Fees\n\nThe facts:\n\n1. Fees rose.\n\nWe ask:\n\n1. Stop.\n\n2. Reply. [by 2099-03-01]\n"
    demands = import_text(source, markdown=markdown).to_document("").demands("en")
    assert [(d.number, d.text, d.deadline) for d in demands] == [(1, "Stop.", None), (2, "Reply.", REPLY[2])]


@pytest.mark.variation
@pytest.mark.parametrize(
    "second", ["２．2027年2月5日まで", "2.2027年2月5日まで", "２．２月末まで", "２．30日以内"]
)
def test_requests_after_a_japanese_closing_are_tracked_even_if_they_start_with_a_date(office, second):
    source = f"# 申入書\n\n下記のとおり申し入れます。\n\n敬具\n\n記\n\n１．停止すること。\n{second}に回答すること。\n\n以上"
    document = import_text(source, markdown=True).to_document("")
    found = db.fetch(list_requests, office.letter.id, document, date(2027, 1, 1))
    assert [(item.number, item.is_tracked) for item in found] == [(1, True), (2, True)]
