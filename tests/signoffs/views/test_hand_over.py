"""The form on which a signer asks a colleague to sign instead."""

import io

import pytest

from portal import db
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.service import load_submission_rows
from tests.signoffs.views.browsing import open_link, sign
from tests.support.scenarios.link_signer import get_answer, request_signer

PAT = "pat@lark.example"


@pytest.fixture
def open_form(site, round_id):
    """Return a function that goes from the personal link to the form, leaving *typed* in the answer."""
    site.scenario.submissions.clear()
    request_signer(site, round_id)

    def open_form(**typed):
        page = open_link(site).press("Ask someone else to sign", **typed)
        return page.enter_code(page.html.xpath("normalize-space(//form[.//*[@name='email_code']]//button)"))

    return open_form


@pytest.mark.parametrize("keep_copied", [None, pytest.param("y", marks=pytest.mark.variation)])
def test_confirmation_can_be_reloaded_only_in_its_browser(site, open_form, keep_copied):
    page = open_form().press("Send request", name="Pat Lark", email=PAT, keep_copied=keep_copied)
    assert f"We have sent a personal link to Pat Lark ({PAT})" in page.text
    assert page.open(page.path).text == page.text
    assert open_link(site, PAT).open(page.path).status == 404


@pytest.mark.variation
@pytest.mark.parametrize(
    ("name", "email", "expected"),
    [
        ("", f"Pat Lark <{PAT}>", "Pat Lark"),
        (f"Pat Lark <{PAT}>", "", "Pat Lark"),
        ("", f'"Lark, Pat" <{PAT}>;', "Lark, Pat"),
        ("", f"雲雀 花＜{PAT}＞", "雲雀 花"),
        ("Patricia Lark", f"Pat <{PAT}>", "Patricia Lark"),
    ],
)
def test_address_can_be_pasted_with_its_name(open_form, name, email, expected):
    assert f"link to {expected} ({PAT})" in open_form().press("Send request", name=name, email=email).text


def hand_over(page):
    assert "Request sent" in page.press("Send request", name="Pat Lark", email=PAT).text


def list_submitted(site):
    latest = db.fetch(get_latest_submission, site.scenario.campaign_id, site.scenario.member_ids[0])
    return [row.title for row in db.fetch(load_submission_rows, latest.id)] if latest else []


@pytest.mark.parametrize(
    "text",
    ["1. Sun\n2. Moon", pytest.param("Title\tYear\nSun\t2001\nMoon\t2002", marks=pytest.mark.variation)],
)
def test_typed_titles_reach_the_colleague_unsubmitted(site, round_id, open_form, text):
    hand_over(open_form(works_titles=text))
    assert (list_submitted(site), get_answer(site, round_id)) == ([], None)
    sign(open_link(site, PAT), PAT, naming="public").press("Approve and sign with this list")
    assert (list_submitted(site), get_answer(site, round_id).works) == (["Sun", "Moon"], 2)


@pytest.mark.variation
def test_colleague_is_asked_about_a_doubtful_title(site, round_id, open_form):
    hand_over(open_form(works_titles="Sun\nProject Wren (confidential)"))
    page = sign(open_link(site, PAT), PAT, naming="public")
    assert "may be confidential" in page.text
    assert get_answer(site, round_id) is None
    (name,) = set(page.html.xpath("//input[@type='radio'][@value='omit']/@name"))
    page = page.press("Continue", **{name: "omit", "shown-answers": ""})
    page.press("Approve and sign with this list")
    assert list_submitted(site) == ["Sun"]


@pytest.mark.variation
def test_titles_are_passed_on_after_a_mistyped_address(site, open_form):
    page = open_form(works_titles="Sun").press("Send request", name="Pat Lark", email="pat")
    assert page.status == 422
    hand_over(page)
    sign(open_link(site, PAT), PAT, naming="public").press("Approve and sign with this list")
    assert list_submitted(site) == ["Sun"]


@pytest.fixture
def preview(round_id, open_form):
    page = open_form().open(f"/rounds/{round_id}/works")
    return page.press("Upload", file=(io.BytesIO(b"Title\nRain\nSnow"), "works.csv"))


@pytest.mark.variation
@pytest.mark.parametrize(("replaces", "expected"), [(False, ["Rain", "Snow", "Sun"]), (True, ["Sun"])])
def test_titles_add_to_a_submitted_list_or_replace_it_as_typed(site, round_id, preview, replaces, expected):
    page = preview.press("Submit this list")
    page = page.press("Change list") if replaces else page
    hand_over(page.press("Ask someone else to sign", works_titles="Sun"))
    assert list_submitted(site) == ["Rain", "Snow"]
    sign(open_link(site, PAT), PAT, naming="public").press("Submit this list")
    assert list_submitted(site) == expected


@pytest.mark.variation
def test_titles_do_not_replace_a_waiting_file(round_id, preview):
    page = preview.open(f"/rounds/{round_id}/sign").press("Ask someone else to sign", works_titles="Sun")
    page = page.press("Send request", name="Pat Lark", email=PAT)
    assert "finish importing your file" in page.text
    page = page.open(f"/rounds/{round_id}/sign")
    assert (page.value("works_titles").strip(), "works.csv" in page.text) == ("Sun", True)
