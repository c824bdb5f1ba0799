"""A signer sees the works that will be listed, whether typed or uploaded."""

import io
from dataclasses import replace

import pytest

from portal import db
from portal.works.submissions.service import load_submission_rows
from tests.signoffs.views.browsing import answer_questions, open_link, read_questions
from tests.support.scenarios.link_signer import get_answer, read_secrets, request_signer, start_session

pytestmark = pytest.mark.integration
ANSWER = {"title": "Director", "naming": "public"}
TEXT = "Films:\n1. Night Ferry\n3. Day Ferry\nNone"
TABLE = "曲名\t作曲者\tISMN\nSnu\tAda Quill\t\nMoon\tRin Oda\t979-0-2600-0043-8"
SIGN_UPLOAD = "Approve and sign with this list"


@pytest.fixture
def link(site, round_id):
    site.scenario.submissions.clear()
    request_signer(site, round_id)
    return open_link(site)


@pytest.fixture
def signed_titles(site, round_id):
    return lambda: [
        row.title for row in db.fetch(load_submission_rows, get_answer(site, round_id).submission_id)
    ]


def read_lines(page, element_id):
    return page.html.xpath("//*[@id=$id]//bdi/text()", id=element_id)


def preview(link, **answer):
    page = link.press("Upload your works list", **answer)
    file = (io.BytesIO(b"Title,Owner\nSun,Alder\nMoon,Alder"), "works.csv")
    return page.press("Continue", email_code=read_secrets("signoffs/code")[-1]["code"], file=file)


def test_code_page_lists_the_works_unless_they_raise_a_question(link):
    page = link.press("Approve and sign", works_titles="1. Night Ferry\n3. Day Ferry", **ANSWER)
    assert read_lines(page, "typed-works") == ["Night Ferry", "Day Ferry"]
    assert "Works to add to your list:" in page.text
    page = page.press("Change answer").press("Approve and sign", works_titles=TEXT)
    assert ("You decide what is listed." in page.text, read_lines(page, "typed-works")) == (True, [])
    assert page.press("Change answer").value("works_titles").strip() == TEXT


def test_signer_is_asked_about_a_line_that_was_typed_beside_the_questions(site, round_id, link):
    page = start_session(link).press("Approve and sign", works_titles=TEXT, **ANSWER)
    answers = answer_questions(page, {"Films:": "omit", "None": "list"})
    page = page.press("Sign with these details", works_titles="See attached\nNone", **answers)
    assert read_questions(page) == {"See attached": None, "None": "list"}
    assert get_answer(site, round_id) is None


def test_signed_in_signer_gets_no_extra_page_for_plain_titles(link, signed_titles):
    start_session(link).press("Approve and sign", works_titles="- Sun", **ANSWER)
    assert signed_titles() == ["Sun"]


def test_long_paste_is_signed_whole_or_returned_whole(link, signed_titles):
    titles = [f"海辺の灯台と山の音色をめぐる長い物語 第{number}巻" for number in range(2_001)]
    assert link.html.xpath("//textarea[@name='works_titles']/@maxlength") == []
    page = link.press("Approve and sign", works_titles="\n".join(titles), **ANSWER)
    assert "upload the file" in page.text
    assert page.value("works_titles").strip().splitlines() == titles
    page.press("Approve and sign", works_titles="\n".join(titles[:600])).enter_code()
    assert signed_titles() == titles[:600]


def test_file_that_needs_a_preview_is_signed_in_three_submissions(link, signed_titles):
    page = preview(link, **ANSWER)
    assert "The column “Owner” was skipped" in page.text
    receipt = page.press(SIGN_UPLOAD)
    assert "has been recorded" in receipt.text
    assert page.press(SIGN_UPLOAD).path == receipt.path
    assert signed_titles() == ["Sun", "Moon"]


def test_incomplete_answer_from_a_preview_returns_to_the_signing_page(site, round_id, link, signed_titles):
    page = preview(link, title="Director").press(SIGN_UPLOAD, naming=None)
    assert page.status == 422
    assert (page.value("title"), get_answer(site, round_id)) == ("Director", None)
    page.press("Approve and sign", naming="public")
    assert signed_titles() == ["Sun", "Moon"]


@pytest.mark.parametrize(
    "change", [{"revision": "sha256:old"}, {"decision": "abstain"}, {"works_titles": "Star"}]
)
def test_preview_offers_to_sign_only_a_plain_approval_of_the_letter_shown(link, change):
    page = preview(link, **ANSWER | change)
    assert "Submit this list" in page.text
    assert SIGN_UPLOAD not in page.text


def test_link_says_that_a_list_is_kept_and_retyped_titles_are_listed_once(site, link, signed_titles):
    assert "Any list you already gave is kept." in link.text
    link.press("Approve and sign", works_titles="星の航海士\n灯2", **ANSWER).enter_code()
    page = open_link(site).press("Approve and sign", works_titles="『星の航海士』『灯２』『山』", **ANSWER)
    page.enter_code().press("Sign with these details")
    assert signed_titles() == ["星の航海士", "灯2", "山"]


@pytest.mark.parametrize("table", [TABLE, TABLE.partition("\n")[2]], ids=["header", "no header"])
def test_pasted_table_is_previewed_then_signed(site, round_id, link, signed_titles, table):
    page = link.press("Approve and sign", works_titles=table, **ANSWER).enter_code("Continue")
    assert "Your answer has not been sent yet." in page.text
    assert get_answer(site, round_id) is None
    if table != TABLE:
        page = page.press("It is a work")
    assert "Your list has 2 works." in page.press(SIGN_UPLOAD).text
    assert signed_titles() == ["Snu", "Moon"]


def test_pasted_table_is_added_to_a_signed_list(round_id, link, signed_titles):
    link.press("Approve and sign", works_titles="Star", **ANSWER).enter_code()
    page = link.open(f"/rounds/{round_id}/sign").press("Approve and sign", works_titles=TABLE)
    page.press("Submit this list").press("Approve and sign")
    assert sorted(signed_titles()) == ["Moon", "Snu", "Star"]


def test_file_in_shift_jis_needs_no_preview_and_its_encoding_is_shown(link):
    file = (io.BytesIO("題名\n風の坂道".encode("cp932")), "works.csv")
    page = link.press("Upload your works list", **ANSWER)
    page = page.press("Continue", email_code=read_secrets("signoffs/code")[-1]["code"], file=file)
    assert "assumed to be Shift_JIS" in page.text
    assert "Import settings" not in page.text


def test_file_in_another_guessed_encoding_is_previewed(link):
    file = (io.BytesIO("Title\nCafé du matin\nÜber das Meer".encode("cp1252")), "works.csv")
    page = link.press("Upload your works list", **ANSWER)
    page = page.press("Continue", email_code=read_secrets("signoffs/code")[-1]["code"], file=file)
    assert "assumed to be Windows-1252" in page.text
    assert "Import settings" in page.text


def test_file_replaces_a_pasted_table(link, signed_titles):
    preview(link, works_titles=TABLE, **ANSWER).press(SIGN_UPLOAD)
    assert signed_titles() == ["Sun", "Moon"]


def test_rejected_paste_does_not_return_after_an_upload(link, signed_titles):
    page = start_session(link).press("Approve and sign", works_titles="Long " * 500, **ANSWER)
    assert page.status == 422
    page = page.press("Upload your works list").press("Upload", file=(io.BytesIO(b"Title\nSun"), "works.csv"))
    page.press("Submit this list").press("Approve and sign")
    assert signed_titles() == ["Sun"]


def test_signer_corrects_one_title_and_keeps_every_other_detail(site, round_id, link, signed_titles):
    def follow(page, label):
        return page.open(page.html.xpath("//main//a[.=$label]/@href", label=label)[0])

    link.press("Approve and sign", works_titles=TABLE, **ANSWER).enter_code("Continue").press(SIGN_UPLOAD)
    first, second = db.fetch(load_submission_rows, get_answer(site, round_id).submission_id)
    assert (list(second.creators), len(second.identifiers)) == (["Rin Oda"], 1)
    page = link.open(f"/rounds/{round_id}/sign").press("Change list").press("Edit list")
    page = follow(page, "Snu").press("Save", title="Sun")
    assert signed_titles() == ["Snu", "Moon"]
    assert "Submit list" not in page.text
    follow(page, "Sign again").press("Approve and sign")
    rows = db.fetch(load_submission_rows, get_answer(site, round_id).submission_id)
    assert list(rows) == [replace(first, title="Sun"), second]


def test_list_cannot_be_reopened_after_signing_closes(site, round_id, link):
    link.press("Approve and sign", works_titles="Sun", **ANSWER).enter_code()
    page = link.open(f"/rounds/{round_id}/sign").press("Change list").press("View list")
    site.scenario.carry(1, 2)
    assert "The works list was not changed." in page.press("Add details or restrict a work").text
