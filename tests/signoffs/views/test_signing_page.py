"""The signing page: defaults, taking part by signing, replacing the works list, and the PDF preview."""

import io
import re

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import participation
from portal.signoffs.rounds.closing import cancel_round
from portal.works.submissions.latest import get_latest_submission
from tests.support.client import hidden_fields, read_defaults
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenarios.link_signer import get_answer
from tests.support.scenarios.voting_site import SIGN, open_vote
from tests.support.signoffs.requests import set_invited
from tests.support.stubs import replace_function


def has_joined(site, n=0):
    scenario = site.scenario
    return db.read(
        lambda s, _a: participation.has_joined(s, scenario.campaign_id, scenario.member_ids[n]),
        scenario.staff,
    )


def upload(site, round_id, text="Title\nCloud Station\nPaper Moon"):
    """Upload a list and return the fields of its preview."""
    signatory = site.member(0)
    preview = site.post(signatory, f"/rounds/{round_id}/works", file=(io.BytesIO(text.encode()), "works.csv"))
    return hidden_fields(site.get(signatory, preview.location))


@pytest.mark.integration
def test_first_signature_needs_a_naming_choice_and_page_keeps_last_choice(site):
    round_id, signatory = open_vote(site), site.member(0)
    path = f"/rounds/{round_id}/sign"
    defaults = read_defaults(site.get(signatory, path))
    assert "<li>Choose how your company" in site.client(signatory).post(path, data=defaults).text
    assert get_answer(site, round_id) is None
    site.post(signatory, path, **defaults, naming="public")
    assert get_answer(site, round_id).consents.as_json() == {
        "text": True,
        "mandate": True,
        "naming": "public",
        "listing": "public",
        "corrections": True,
    }
    site.post(signatory, path, **{**read_defaults(site.get(signatory, path)), "naming": "unnamed"})
    assert get_answer(site, round_id).consents.listing == "withheld"
    assert read_defaults(site.get(signatory, path))["naming"] == "unnamed"


@pytest.mark.variation
def test_company_that_did_not_sign_is_not_shown_the_rounds_approval(site):
    round_id = open_vote(site)
    path = f"/rounds/{round_id}"
    for n in (0, 1):
        site.post(site.member(n), f"{path}/sign", **SIGN)
    site.post(site.scenario.staff, f"{path}/close", page=path)
    signed, silent = (site.get(site.member(n), f"{path}/sign") for n in (0, 2))
    assert "Approved" not in silent
    assert ["Your company did not sign." in page for page in (signed, silent)] == [False, True]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("visibility", "naming", "warns"),
    [("names", "public", True), ("names", "unnamed", False), ("counts", "public", False)],
)
def test_withdrawing_warns_if_other_members_can_see_the_name(site, visibility, naming, warns):
    path, signatory = f"/rounds/{open_vote(site, visibility=visibility)}", site.member(0)
    site.post(signatory, f"{path}/sign", **SIGN | {"naming": naming})
    assert ("they may notice" in site.get(signatory, f"{path}/withdraw")) is warns


def test_signing_page_shows_letter_in_one_language(site):
    path, signatory = f"/rounds/{open_vote(site)}/sign", site.member(0)
    for query, language in (("", "en"), ("?text=ja", "ja"), ("?text=xx", "en")):
        assert re.findall(r'<article class="paper" lang="(\w+)"', site.get(signatory, path + query)) == [
            language
        ]


@pytest.mark.integration
def test_invited_member_reads_without_joining_and_joins_by_signing(site):
    path, signatory = f"/rounds/{open_vote(site)}/sign", site.member(0)
    set_invited(site)
    for link in set(
        re.findall(r'href="(/[^"#]*)', site.get(signatory, path).partition("<main")[2].partition("</main")[0])
    ):
        if "?exhibit=" not in link:  # The scenario stores no files.
            assert site.client(signatory).get(link).status_code == 200, link
    assert not has_joined(site)
    site.get(signatory, site.post(signatory, path, **SIGN).location)
    assert has_joined(site)


@pytest.mark.integration
def test_invited_member_can_open_comment_page_from_signing_page(site):
    round_id, signatory = open_vote(site), site.member(0)
    set_invited(site)
    site.get(
        signatory,
        site.post(signatory, f"/rounds/{round_id}/comment", page=f"/rounds/{round_id}/sign").location,
    )


@pytest.mark.integration
def test_replacing_works_list_after_signing_asks_for_new_signature(site, monkeypatch):
    replace_function(monkeypatch, get_latest_submission, get_latest_submission)  # Undo the scenario's stub.
    round_id, signatory = open_vote(site), site.member(0)
    path, warning = f"/rounds/{round_id}/sign", "Your works list has changed since your company signed."
    site.client(signatory).post(
        f"/rounds/{round_id}/works/confirm", data=upload(site, round_id, "Title\nFirst")
    )
    site.post(signatory, path, **SIGN)
    signed_id = get_answer(site, round_id).submission_id
    fields = upload(site, round_id)
    assert warning not in site.get(signatory, path)  # A preview changes nothing.
    assert site.client(signatory).post(f"/rounds/{round_id}/works/confirm", data=fields).location == path
    assert warning in site.get(signatory, path)
    assert get_answer(site, round_id).submission_id == signed_id
    message = db.Base.metadata.tables["message"].c
    email_count = sa.select(sa.func.count()).where(message.template == "signoffs/works_replaced")
    assert db.read(lambda session, _actor: session.scalar(email_count), signatory) == 1
    site.post(signatory, path, **SIGN)
    assert get_answer(site, round_id).works == 2
    assert warning not in site.get(signatory, path)


@pytest.mark.variation
def test_uploaded_works_list_shows_notices_before_submit_button(site):
    round_id, signatory = open_vote(site), site.member(0)
    set_invited(site)
    upload_file = (io.BytesIO(b"Title,Year,Owner\nQuiet Pier,2019,Gull Rights\n"), "works.csv")
    page = site.get(signatory, site.post(signatory, f"/rounds/{round_id}/works", file=upload_file).location)
    assert page.index("Check before you continue") < page.index("Submit this list")


@pytest.mark.integration
def test_works_list_cannot_be_replaced_after_vote_is_cancelled(site):
    round_id, signatory = open_vote(site), site.member(0)
    set_invited(site)
    fields = upload(site, round_id)
    db.run(cancel_round, site.scenario.staff, round_id=round_id, reason="A clearer text.")
    assert site.client(signatory).post(f"/rounds/{round_id}/works/confirm", data=fields).status_code == 409
    site.get(signatory, f"/rounds/{round_id}/works", 409)


@pytest.mark.integration
def test_pdf_preview_is_marked_draft_and_names_no_other_member(site):
    round_id = open_vote(site, visibility="names")
    site.post(site.member(1), f"/rounds/{round_id}/sign", **SIGN)
    pdf = site.client(site.member(0)).get(f"/rounds/{round_id}/preview.pdf").data
    text = extract_pdf_text(pdf)
    assert "DRAFT" in text
    assert "Company 1" not in text
    assert "第1社" not in text
    assert b"EmbeddedFile" not in pdf
