"""The same lines raise the same questions and give the same list, however they reach Rensho."""

import csv
import io

import pytest

from portal import db
from portal.core.permissions import Role
from portal.works.formats.doubts import UNANSWERED
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.service import load_submission_rows
from tests.signoffs.views.browsing import Tab, answer_questions, open_link, read_questions, sign
from tests.support.scenarios.link_signer import get_answer, request_signer, start_session
from tests.support.signoffs.rounds import add_colleague

pytestmark = pytest.mark.integration

ANSWER = {"title": "Director", "naming": "public"}
SIGN, CONFIRM, SUBMIT = "Approve and sign", "Sign with these details", "Submit this list"
PREPARE, RECORD = "Send to signer", "Record approval and authority to send"

# Each line, the answer to its question if it raises one, and its listing if it becomes a work.
DOUBTFUL = [
    ("Films:", "omit", None),
    ("Night Ferry", None, "public"),
    ("1984", None, "public"),
    ("[CONFIDENTIAL] Project Wren", "withhold", "withheld"),
    ("【社外秘】新作ゼット", "withhold", "withheld"),
    ("Private", "list", "public"),
    ("Paper Moon", None, "withheld"),
    ("Please do not publish the last one", "omit", None),
]
PLAIN = [("Night Ferry", None, "public"), ("1984", None, "public"), ("銀河の朝", None, "public")]


def write_file(text):
    output = io.StringIO()
    csv.writer(output).writerows([["Title"], *([line] for line in text.splitlines())])
    return io.BytesIO(output.getvalue().encode()), "works.csv"


def open_as(site, actor, path):
    client = site.client(actor)
    return Tab(client, client.get(path))


def open_staff_page(site):
    member_id = site.member(0).member_id
    path = f"/campaigns/{site.scenario.campaign_id}/works/members/{member_id}/add"
    return open_as(site, site.scenario.staff, path)


# A route returns the page that follows the lines, and the buttons that finish if it is still open.


def by_link(site, _round_id, text):
    return sign(open_link(site), works_titles=text, **ANSWER), [CONFIRM]


def signed_in(site, _round_id, text):
    return start_session(open_link(site)).press(SIGN, works_titles=text, **ANSWER), [CONFIRM]


def add_more_works(site, round_id, text):
    page = sign(open_link(site), works_titles="Night Ferry", **ANSWER).open(f"/rounds/{round_id}/sign")
    return page.press(SIGN, works_titles=text), [CONFIRM]


def change_list(site, round_id, text):
    page = sign(open_link(site), works_titles="Sun", **ANSWER).open(f"/rounds/{round_id}/sign?list=change")
    return page.press(SIGN, works_titles=text), [CONFIRM]


def prepared_by_colleague(site, round_id, text):
    page = open_as(site, add_colleague(site.scenario, Role.contributor), f"/rounds/{round_id}/sign")
    return page.press(PREPARE, works_titles=text, naming="public"), [PREPARE]


def uploaded(site, round_id, text):
    page = start_session(open_link(site)).open(f"/rounds/{round_id}/works")
    return page.press("Upload", file=write_file(text)), ["Continue", SUBMIT]


def typed_by_staff(site, _round_id, text):
    return open_staff_page(site).press("Preview", works_titles=text), ["Continue", SUBMIT]


def uploaded_by_staff(site, _round_id, text):
    return open_staff_page(site).press("Upload", file=write_file(text)), ["Continue", SUBMIT]


def recorded_by_staff(site, round_id, text):
    page = open_as(site, site.scenario.staff, f"/rounds/{round_id}/heard/{site.member(0).member_id}")
    fields = {"office": "Director", "pasted": "Yes.", "naming": "public", "listing": "public"}
    return page.press(RECORD, works_titles=text, **fields), [RECORD]


ROUTES = [
    by_link,
    signed_in,
    add_more_works,
    change_list,
    prepared_by_colleague,
    uploaded,
    typed_by_staff,
    uploaded_by_staff,
    recorded_by_staff,
]


@pytest.fixture(autouse=True)
def _signer(site, round_id):
    site.scenario.submissions.clear()
    request_signer(site, round_id)


def read_list(site):
    latest = db.fetch(get_latest_submission, site.scenario.campaign_id, site.member(0).member_id)
    return [(row.title, row.consent) for row in db.fetch(load_submission_rows, latest.id)] if latest else []


@pytest.mark.parametrize("route", ROUTES)
def test_doubtful_lines_wait_for_the_same_answers(site, round_id, route):
    page, buttons = route(site, round_id, "\n".join(line for line, _answer, _listing in DOUBTFUL))
    answers = {line: answer for line, answer, _listing in DOUBTFUL if answer}
    assert read_questions(page) == dict.fromkeys(answers)
    saves = page.html.xpath("//*[@id='line-questions']//button[@value='']/text()")
    assert saves == buttons[:-1]
    before = read_list(site)
    assert len(before) <= 1
    page = page.press(buttons[0])
    assert (read_questions(page), read_list(site)) == (dict.fromkeys(answers), before)
    send = SIGN if buttons[0] == CONFIRM else buttons[0]  # The signing page shows the error.
    page = page.press(send, **answer_questions(page, answers | {"Paper Moon": "withhold"}))
    for button in buttons[1:]:
        assert page.html.xpath("//details[not(@open)]//*[@id='line-questions']")
        page = page.press(button)
    assert read_list(site) == [(line, listing) for line, _answer, listing in DOUBTFUL if listing]


@pytest.mark.variation
@pytest.mark.parametrize("route", ROUTES)
def test_plain_titles_need_no_extra_step(site, round_id, route):
    page, buttons = route(site, round_id, "\n".join(line for line, _answer, _listing in PLAIN))
    assert read_questions(page) == {}
    for button in buttons[1:]:
        page = page.press(button)
    assert read_list(site) == [(line, listing) for line, _answer, listing in PLAIN]


def test_list_of_one_remark_is_signed_without_works(site, round_id):
    page, _buttons = by_link(site, round_id, "当面はありません")
    assert UNANSWERED.render("en") in page.press(CONFIRM).text
    assert get_answer(site, round_id) is None
    page.press(CONFIRM, **answer_questions(page, {"当面はありません": "omit"}))
    assert (get_answer(site, round_id).works, read_list(site)) == (0, [])


def test_one_answer_for_many_lines_does_not_sign(site, round_id):
    page, _buttons = by_link(site, round_id, "Sun\nWren (confidential)\nLark (confidential)")
    page = page.press("Withhold them")
    assert (set(read_questions(page).values()), get_answer(site, round_id)) == ({"withhold"}, None)
    page.press(SIGN)
    assert [listing for _title, listing in read_list(site)] == ["public", "withheld", "withheld"]


def test_tick_follows_its_title_when_the_text_is_edited(site, round_id):
    page, _buttons = by_link(site, round_id, "Please do not publish the last one\nSun\nMoon")
    page.press(CONFIRM, works_titles="Sun\nMoon\nStar", **answer_questions(page, {"Moon": "withhold"}))
    assert read_list(site) == [("Sun", "public"), ("Moon", "withheld"), ("Star", "public")]


def test_title_that_is_already_listed_can_be_withheld(site, round_id):
    page, _buttons = add_more_works(site, round_id, "Night Ferry\nPlease do not publish this one")
    answers = {"Night Ferry": "withhold", "Please do not publish this one": "omit"}
    page.press(CONFIRM, **answer_questions(page, answers))
    assert read_list(site) == [("Night Ferry", "withheld")]


def test_stored_answer_is_not_asked_again_but_a_line_is_not_left_out_unseen(site, round_id):
    page, _buttons = by_link(site, round_id, "Private\nSee attached")
    page = page.press(CONFIRM, **answer_questions(page, {"Private": "list", "See attached": "omit"}))
    page.open(f"/rounds/{round_id}/sign?list=change").press(SIGN, works_titles="Private\nSun")
    assert read_list(site) == [("Private", "public"), ("Sun", "public")]
    page = page.open(f"/rounds/{round_id}/sign").press(SIGN, works_titles="Moon\nSee attached")
    assert (read_questions(page), len(read_list(site))) == ({"See attached": "omit"}, 2)
