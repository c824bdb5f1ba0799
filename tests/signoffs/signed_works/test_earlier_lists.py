"""A company reuses its list from an earlier case, and staff add a list for it."""

import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.participation import ensure_joined
from portal.core.actor import RequestGrant, system_actor
from portal.core.errors import Conflict, Forbidden
from portal.lib.storage.pending_uploads import PendingUploadStore
from portal.signoffs import service as signoffs
from portal.signoffs.disclosure import notices
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.privacy import erase_signer
from portal.signoffs.signed_works.earlier_lists import find_earlier_list, provide_list
from portal.signoffs.signed_works.signing_list import merge_titles
from portal.web.installation import current_temp_files
from portal.works.claim_rules import NOT_OURS
from portal.works.claims.service import answer_claims, settle_claims
from portal.works.fields.columns import WorkField
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.lists.service import get_works_list, reopen_list, replace_rows, save_row
from portal.works.lists.uploads import compare_upload
from portal.works.models import DraftWork
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.reuse import load_reusable_works
from portal.works.submissions.review import return_submission
from portal.works.submissions.service import load_submission_rows, submit_list
from tests.signoffs.views.browsing import Tab, open_link, sign
from tests.support.scenario import CONSENTS, build_scenario, create_test_campaign, start_of_minute
from tests.support.scenarios.link_signer import read_secrets
from tests.support.scenarios.voting_site import SIGN, Site
from tests.support.signoffs.requests import EMAIL, open_vote, send_request, set_invited
from tests.support.worker import run_worker
from tests.support.works.sample_lists import list_matches

OTHER = "successor@company.example"
ROWS = [WorkRow("Moon"), WorkRow("Secret Sequel", consent=WorkListing.withheld)]


@pytest.fixture
def site(app):
    """Open a first case, in which the first company has a signer and a submitted list."""
    site = Site(app, open_vote(build_scenario(at=start_of_minute())))
    send_request(site.scenario)
    db.run(replace_rows, site.member(0), **scope(site), rows=ROWS)
    site.earlier = db.run(submit_list, site.member(0), **scope(site), consent="public")
    site.scenario.submissions = {site.earlier.member_id: site.earlier}
    return site


def scope(site):
    return {"campaign_id": site.scenario.campaign_id, "member_id": site.scenario.member_ids[0]}


def start_next_case(site, email=EMAIL, assurance="standard"):
    scenario = site.scenario
    scenario.campaign_id, scenario.letter_id = db.run(
        create_test_campaign, scenario.staff, member_ids=scenario.member_ids
    )
    for member_id in scenario.member_ids:
        db.run(ensure_joined, scenario.staff, scenario.campaign_id, member_id)
    scenario.publish()
    open_vote(scenario, assurance)
    send_request(scenario, email, use_case=partial(requests.request_signature, language="en"))
    set_invited(site)


def reach_choice(site, email=EMAIL):
    return sign(open_link(site, email), email, works_choice=None)


def get_answer(site):
    return db.read(signoffs.get_member_round, site.member(0), round_id=site.scenario.round.id).current_signoff


def list_signed_works(site):
    return {row.title: row.consent for row in db.fetch(load_submission_rows, get_answer(site).submission_id)}


def open_staff_page(site):
    client = site.client(site.scenario.staff)
    tab = Tab(client, client.get(f"/campaigns/{site.scenario.campaign_id}/works"))
    (path,) = tab.html.xpath("//a[contains(@href, $end)]/@href", end=f"{site.earlier.member_id}/add")
    return tab.open(path)


@pytest.mark.both_databases
@pytest.mark.parametrize("listing", [pytest.param("public", marks=pytest.mark.integration), "addressee"])
def test_same_signer_reuses_list_with_its_restrictions_in_three_submissions(site, listing):
    site.scenario.sign(0, consents=CONSENTS | {"listing": listing})
    start_next_case(site)
    assert "2 works" not in open_link(site).text
    page = reach_choice(site)
    assert "Use the list that your company sent on" in page.text
    assert ("choices limit this list" in page.text) == (listing != "public")
    for _ in range(2):  # A repeated form copies nothing again.
        assert (
            "Your answer has been recorded."
            in page.press("Sign with these details", works_choice=site.earlier.id).text
        )
    assert list_signed_works(site) == {"Moon": listing, "Secret Sequel": "withheld"}
    assert db.fetch(get_latest_submission, **scope(site)).number == 1


@pytest.mark.parametrize(
    ("unticked", "expected"),
    [
        (["Moon"], {"Secret Sequel": "withheld", "Sun": "public"}),
        pytest.param(["Moon", "Secret Sequel"], {"Sun": "public"}, marks=pytest.mark.variation),
    ],
)
def test_earlier_works_are_unticked_beside_typed_titles(site, unticked, expected):
    site.scenario.sign(0, consents=CONSENTS | {"listing": "public"})
    start_next_case(site)
    page = sign(open_link(site), works_titles="Sun", works_choice=None)
    boxes = {label.text_content(): label.get("for") for label in page.html.xpath("//label[bdi]")}
    stale = page.press("Sign with these details", earlier_boxes=f"{boxes['Moon']} reuse_gone")
    assert "The earlier list has changed" in stale.html.xpath("string(//*[@autofocus])")
    cleared = {boxes[title]: None for title in unticked}
    page.press("Change answer", **cleared).press("Approve and sign")
    assert list_signed_works(site) == expected


@pytest.mark.variation
@pytest.mark.parametrize(("listing", "is_ticked"), [("public", True), ("addressee", False)])
def test_signed_in_signer_finds_a_public_list_ticked_as_by_link(site, listing, is_ticked):
    site.scenario.sign(0, consents=CONSENTS | {"listing": listing})
    start_next_case(site)
    client = site.client(site.member(0))
    page = Tab(client, client.get(f"/rounds/{site.scenario.round.id}/sign"))
    assert page.html.get_element_by_id("reuse-list").checked == is_ticked


@pytest.mark.integration
def test_earlier_list_is_not_offered_if_it_was_typed_again(site):
    start_next_case(site)
    page = sign(open_link(site), works_titles="Secret Sequel\nMoon", works_choice=None)
    assert "has been recorded" in page.text


def assert_list_is_hidden(site, email):
    page = (
        open_link(site, email)
        .press("View your company’s answer", title="Counsel")
        .enter_code("Continue", email)
    )
    path = f"/drafts/{site.scenario.letter_id}/works/earlier"
    assert "2 works" not in page.text
    assert "Secret Sequel" not in page.text
    assert "No earlier list is available" in page.open(path).text
    assert "no longer available" in page.press("Approve and sign", works_choice=site.earlier.id).text
    assert db.fetch(get_latest_submission, **scope(site)) is None
    return page


@pytest.mark.integration
def test_new_signer_cannot_read_earlier_list_until_staff_offer_it(site):
    start_next_case(site, OTHER)
    page = assert_list_is_hidden(site, OTHER)
    assert "Added by the association" in open_staff_page(site).press("Offer this list").text
    assert "Secret Sequel" in page.open(f"/campaigns/{site.scenario.campaign_id}/works").text
    page = page.press("Approve and sign")
    assert "The association added this list" in page.text
    assert get_answer(site) is None
    page.press("Approve and sign")
    assert list_signed_works(site) == {"Moon": "public", "Secret Sequel": "withheld"}


def open_hand_over(site, rows, **typed):
    db.run(reopen_list, site.member(0), **scope(site))
    site.earlier = submit_works(site, 0, rows)
    site.scenario.submissions = {site.earlier.member_id: site.earlier}
    site.scenario.sign(0, consents=CONSENTS | {"listing": "public"})
    start_next_case(site)
    page = open_link(site).press("Ask someone else to sign", **typed)
    return page.enter_code(page.html.xpath("normalize-space(//form[.//*[@name='email_code']]//button)"))


def test_hand_over_passes_on_a_public_list_with_the_request(site):
    page = open_hand_over(site, ROWS[:1]).press("Send request", name="Zoe Park", email="zoe")
    assert page.status == 422
    page.press("Send request", email=OTHER)
    page = reach_choice(site, OTHER)
    assert ("Moon" in page.text, get_answer(site)) == (True, None)
    page.press("Sign with these details")
    assert list_signed_works(site) == {"Moon": "public"}


@pytest.mark.parametrize("is_ticked", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_hand_over_passes_on_a_restricted_list_only_on_request(site, is_ticked):
    page = open_hand_over(site, ROWS)
    choice = {"earlier_list": site.earlier.id} if is_ticked else {}
    page.press("Send request", name="Zoe Park", email=OTHER, **choice)
    if is_ticked:
        reach_choice(site, OTHER).press("Sign with these details")
        assert list_signed_works(site) == {"Moon": "public", "Secret Sequel": "withheld"}
    else:
        assert_list_is_hidden(site, OTHER)


@pytest.mark.variation
def test_hand_over_adds_typed_titles_to_the_passed_list(site):
    open_hand_over(site, ROWS[:1], works_titles="Sun").press("Send request", name="Zoe Park", email=OTHER)
    reach_choice(site, OTHER).press("Submit this list").press("Approve and sign")
    assert list_signed_works(site) == {"Moon": "public", "Sun": "public"}


@pytest.mark.variation
def test_works_page_shows_staff_who_has_an_earlier_list(site):
    start_next_case(site, OTHER)
    page = site.get(site.scenario.staff, f"/campaigns/{site.scenario.campaign_id}/works")
    assert page.count("Has a list from another letter") == 1


@pytest.mark.parametrize(
    "role",
    [
        "replaced",
        "uploader",
        "other company",
        "strict",
        pytest.param("erased", marks=pytest.mark.variation),
    ],
)
def test_only_current_signer_of_a_standard_case_reads_its_list(site, role):
    if role == "replaced":
        send_request(site.scenario, OTHER)
    elif role == "erased":
        db.run(erase_signer, site.scenario.staff, emails=[EMAIL], name="Erased", instead="x@erased.invalid")
    elif role == "uploader":
        send_request(site.scenario, OTHER, actor=site.member(0), use_case=requests.request_works)
    elif role == "other company":
        send_request(site.scenario, OTHER, member=1)
    else:
        table = db.Base.metadata.tables["campaign"]
        db.run(
            lambda session, _actor: session.execute(table.update().values(strict=True)), site.scenario.staff
        )
    email = EMAIL if role in {"replaced", "strict", "erased"} else OTHER
    start_next_case(site, email)
    assert_list_is_hidden(site, email)


@pytest.mark.integration
def test_signing_without_list_is_chosen_once(site):
    start_next_case(site)
    page = reach_choice(site)
    assert page.value("works_choice") is None
    assert "has not signed with this list before" in page.text
    page.press("Sign with these details")
    assert get_answer(site).works == 0
    receipt = reach_choice(site).text
    assert "Your answer has been recorded." in receipt
    assert "Request emailed" not in receipt  # It reached only the test inbox.


@pytest.mark.integration
def test_earlier_list_is_updated_without_losing_the_answer(site):
    start_next_case(site)
    page = reach_choice(site).press("View or update the earlier list", naming="unnamed")
    assert "Secret Sequel" in page.press("Update it first").text
    draft = db.read(get_works_list, site.member(0), **scope(site))
    assert (draft.open, draft.count, draft.submission) == (True, 2, None)
    page = page.open(f"/rounds/{site.scenario.round.id}/sign")
    assert "will cover the 2 works" in page.text
    assert page.value("naming") == "unnamed"


@pytest.mark.parametrize("is_returned", [False, True])
def test_reopened_or_returned_list_is_not_offered(site, is_returned):
    elsewhere = scope(site) | {"campaign_id": "0" * 32}
    assert db.read(find_earlier_list, site.member(0), **elsewhere).submission == site.earlier
    if is_returned:
        db.run(
            return_submission,
            site.scenario.staff,
            **scope(site),
            submission_id=site.earlier.id,
            reason="Incomplete.",
        )
    else:
        db.run(reopen_list, site.member(0), **scope(site))
    assert db.read(find_earlier_list, site.member(0), **elsewhere) is None


@pytest.mark.integration
def test_staff_upload_is_previewed_and_shown_before_signing(site):
    start_next_case(site)
    page = open_staff_page(site)
    assert page.html.xpath("//nav[@class='within']//a[@aria-current]/text()") == ["Works"]
    invalid = page.press("Upload", file=(io.BytesIO(b"Title,Share\nSun,50%\nStar,lots"), "works.csv"))
    assert "1 row has errors." in invalid.press("Update preview", do="submit").text
    assert "no longer available" in invalid.press("Update preview", stored="gone").text
    page.press("Upload", file=(io.BytesIO(b"Title\nSun"), "works.csv")).press("Submit this list")
    paper = page.open(f"/rounds/{site.scenario.round.id}/heard/{site.earlier.member_id}")
    assert paper.value("submission") == db.fetch(get_latest_submission, **scope(site)).digest
    page = reach_choice(site)
    assert "The association added this list" in page.text
    page.press("Sign with these details")
    assert list_signed_works(site) == {"Sun": "public"}


def test_staff_cannot_replace_own_list_or_add_one_after_signing_ends(site):
    staff = site.scenario.staff
    with pytest.raises(Forbidden):
        db.run(provide_list, site.member(0), **scope(site), rows=ROWS)
    with pytest.raises(Conflict, match="its own list"):
        db.run(provide_list, staff, **scope(site), rows=ROWS)
    with pytest.raises(Conflict, match="signing has closed"):
        db.run(provide_list, site.scenario.at(staff, staff.at + timedelta(days=30)), **scope(site), rows=ROWS)


@pytest.mark.integration
def test_titles_that_staff_typed_are_shown_if_the_company_has_since_started_its_list(site):
    path = "/campaigns/{campaign_id}/works/members/{member_id}/add".format(**scope(site))
    page = site.post(site.scenario.staff, path, 200, page="/members/new", works_titles="Cloud Station").text
    assert "has started its own list" in page
    assert "Cloud Station" in page.partition("Your input")[2]


def test_marked_works_of_a_reused_list_are_shown_before_signing(site, monkeypatch):
    monkeypatch.setattr("portal.signoffs.answers.signing_page.list_marked_titles", lambda *_: ["Moon"])
    start_next_case(site)
    page = reach_choice(site).press("Sign with these details", works_choice=site.earlier.id)
    assert get_answer(site) is None
    page.press("Sign with these details")
    assert get_answer(site).works == 2


def test_supporter_cannot_read_an_earlier_list(site):
    (request,) = db.read(
        requests.list_requests, site.scenario.staff, round_id=site.scenario.round.id
    ).values()
    elsewhere = scope(site) | {"campaign_id": "0" * 32}
    for is_supporter in (False, True):
        grant = RequestGrant(
            request_id=request.id,
            round_id=None,
            campaign_id=elsewhere["campaign_id"],
            for_supporter=is_supporter,
        )
        earlier = db.read(find_earlier_list, replace(site.member(0), grant=grant), **elsewhere)
        assert (earlier is None) == is_supporter


def find_offer(site):
    return db.read(find_earlier_list, site.member(0), **scope(site) | {"campaign_id": "0" * 32})


def submit_works(site, member, rows, consent="public"):
    actor, ids = site.member(member), scope(site) | {"member_id": site.scenario.member_ids[member]}
    db.run(ensure_joined, site.scenario.staff, **ids)
    db.run(replace_rows, actor, **ids, rows=rows)
    return db.run(submit_list, actor, **ids, consent=consent)


def test_reused_work_keeps_its_own_restriction_under_every_default(site):
    addressee = WorkListing.addressee
    rows = [*ROWS, WorkRow("Preview", consent=addressee)]
    submission = submit_works(site, 1, rows, addressee)
    # Restrictions in another company's list, or in another case, do not count as this list's own.
    restricted = [WorkRow("Moon", consent=addressee)]
    submit_works(site, 2, restricted)
    start_next_case(site)
    submit_works(site, 1, restricted)
    for limit, expected in {
        "public": ["addressee", "withheld", "addressee"],
        "addressee": [None, "withheld", "addressee"],
        "withheld": ["withheld", "withheld", "withheld"],
    }.items():
        reused = db.fetch(load_reusable_works, submission, WorkListing(limit))
        assert [row.consent for row in reused] == expected, limit


def test_disclaimed_work_is_not_reused(site):
    submit_works(site, 1, ROWS[:1])
    (claim,) = db.read(list_matches, site.member(0), **scope(site))
    db.run(answer_claims, site.member(0), **scope(site), keys=[claim.key], answer=NOT_OURS)
    assert [row.title for row in db.fetch(find_offer(site).load_works)] == ["Secret Sequel"]


@pytest.mark.both_databases
@pytest.mark.parametrize(
    ("naming", "limit"),
    [pytest.param("addressee", "addressee", marks=pytest.mark.variation), ("unnamed", "withheld")],
)
def test_naming_that_hid_the_works_limits_their_reuse(site, naming, limit):
    site.scenario.sign(0, consents=CONSENTS | {"naming": naming, "listing": "public"})
    assert find_offer(site).limit == limit


@pytest.mark.integration
@pytest.mark.parametrize("reuses", [True, False])
def test_unsigned_list_is_limited_by_a_choice_two_cases_earlier(site, reuses):
    site.scenario.sign(0, consents=CONSENTS | {"listing": "addressee"})
    start_next_case(site)
    reach_choice(site).press("Sign with these details", works_choice=site.earlier.id if reuses else "none")
    assert get_answer(site).consents.listing == "public"
    start_next_case(site)
    db.run(ensure_joined, site.scenario.staff, **scope(site))
    later = site.scenario.at(site.member(0), site.scenario.staff.at + timedelta(hours=1))
    db.run(replace_rows, later, **scope(site), rows=ROWS)
    unsigned = db.run(submit_list, later, **scope(site), consent="public")
    offer = find_offer(site)
    assert (offer.submission, offer.limit) == (unsigned, "addressee")


@pytest.mark.integration
def test_inherited_limit_is_shown_each_time_and_lifted_with_one_choice(site):
    hidden = "2 works are not listed."
    site.scenario.sign(0, consents=CONSENTS | {"naming": "unnamed", "listing": "withheld"})
    start_next_case(site)
    receipt = reach_choice(site).press("Sign with these details", works_choice=site.earlier.id)
    assert hidden in receipt.text
    assert "ask the association to return it" in receipt.text
    own_list = receipt.open(f"/campaigns/{site.scenario.campaign_id}/works")
    assert "Withheld" in own_list.html.xpath("string(//tr[@id='work-1'])")
    start_next_case(site)
    link = open_link(site)
    assert "job title for an earlier letter" in link.text
    assert "Your company will be named publicly." in link.text
    assert "The same applies to your works." in link.text
    page = reach_choice(site)
    assert hidden in page.text
    assert page.html.xpath("//*[@id='reuse-list'][@data-limited]")
    assert "its limit applies to them too" in page.text
    page = page.press("View or update the earlier list").press("Update it first")
    page.open(f"{page.path}/submit").press("Submit", consent="public")
    receipt = page.open(f"/rounds/{site.scenario.round.id}/sign").press("Approve and sign")
    assert "1 work may be listed publicly. 1 work is not listed." in receipt.text
    assert list_signed_works(site) == {"Moon": "public", "Secret Sequel": "withheld"}
    assert find_offer(site).limit == "public"


def test_unsubmitted_list_is_replaced_only_on_request(site):
    start_next_case(site)
    stale = reach_choice(site)
    offer = stale.press("View or update the earlier list")
    page = offer.press("Update it first")
    (path,) = page.html.xpath("//a[normalize-space(.)='Add work manually']/@href")
    assert page.open(path).value("kind") == "other"
    db.run(replace_rows, site.member(0), **scope(site), rows=[*ROWS, WorkRow("Sun")])
    assert (
        "has not been replaced" in stale.press("Sign with these details", works_choice=site.earlier.id).text
    )
    assert "has not been replaced" in page.open(offer.path).press("Update it first").text
    page = stale.press("Sign with these details", works_choice=None)
    assert "Use the list" not in page.text
    assert "3 works" in page.press("View list").text
    assert get_answer(site) is None
    assert "2 works" in page.open(offer.path).press("Update it first", replace="1").text


def upload(page, table):
    return page.press("Upload", file=(io.BytesIO(table.encode()), "works.csv"))


@pytest.mark.integration
@pytest.mark.parametrize("by_staff", [False, True])
def test_restriction_follows_a_fresh_upload_in_the_next_case(site, by_staff):
    start_next_case(site)
    page = open_staff_page(site) if by_staff else reach_choice(site).press("Upload your works list")
    page = upload(page, "Title\nSecret Sequel\nMoon")
    assert "1 work keeps the restricted listing" in page.text
    page.press("Submit this list")
    rows = db.fetch(load_submission_rows, db.fetch(get_latest_submission, **scope(site)).id)
    assert [row.consent for row in rows] == ["withheld", "public"]


@pytest.mark.both_databases
def test_only_an_explicit_listing_lifts_a_restriction_on_upload(site):
    db.run(reopen_list, site.member(0), **scope(site))
    first = b"Title,Type,Year,Listing\nNightjar,film,1980,\nNightjar,film,2026,withheld"
    db.run(replace_rows, site.member(0), **scope(site), rows=read_works_file(first).rows)
    for table, consents in {
        b"Title,Type,Year\nNightjar,film,1980\nNightjar,film,2027": [None, "withheld"],
        b"Title,Type,Year\nNightjar,film,2027": ["withheld"],
        b"Title,Type,Year,Listing\nNightjar,film,2026,\nSun,film,2020,public": ["withheld", "public"],
        b"Title,Type,Year,Listing\nNightjar,film,2026,public": ["public"],
    }.items():
        compared = db.read(compare_upload, site.member(0), **scope(site), result=read_works_file(table))
        assert [row.consent for row in compared.pairs.works] == consents, table


@pytest.mark.integration
def test_upload_over_a_reused_draft_keeps_its_limit(site):
    site.scenario.sign(0, consents=CONSENTS | {"listing": "addressee"})
    start_next_case(site)
    page = reach_choice(site).press("View or update the earlier list").press("Update it first")
    page = page.press("Preview import", file=(io.BytesIO(b"Title\nMoon\nSun"), "works.csv"))
    page.press("Submit this list").press("Approve and sign")
    assert list_signed_works(site) == {"Moon": "addressee", "Sun": "addressee"}


@pytest.mark.integration
@pytest.mark.parametrize(("listing", "expected"), [("", "withheld"), ("public", "public")])
def test_restriction_follows_a_manually_added_work(site, listing, expected):
    start_next_case(site)
    upload(reach_choice(site).press("Upload your works list"), "Title\nMoon")
    version = db.read(get_works_list, site.member(0), **scope(site)).version
    cells = {
        WorkField("title"): "SECRET SEQUEL",
        WorkField.kind: "film",
        WorkField.published: "2020",
        WorkField.consent: listing,
    }
    db.run(save_row, site.member(0), **scope(site), cells=cells, expected_version=version)
    query = sa.select(DraftWork.consent).where(DraftWork.title == "SECRET SEQUEL")
    assert db.fetch(lambda session: session.scalars(query).one()) == expected


@pytest.mark.both_databases
def test_typed_titles_are_submitted_after_the_code_and_keep_earlier_restrictions(site):
    start_next_case(site)
    link = open_link(site)
    assert "(line 2)" in link.press("Approve and sign", title="CEO", works_titles="Sun\n" + "x" * 2_000).text
    page = link.press("Approve and sign", title="CEO", works_titles="Sun, Again\n\nSecret Sequel\nSun, Again")
    assert db.read(get_works_list, site.member(0), **scope(site)).count == 0
    assert "has been recorded" in page.enter_code().press("Sign with these details").text
    assert list_signed_works(site) == {"Sun, Again": "public", "Secret Sequel": "withheld"}


@pytest.mark.parametrize("is_submitted", [True, pytest.param(False, marks=pytest.mark.variation)])
def test_existing_list_is_shown_before_typed_titles_are_added(site, is_submitted):
    start_next_case(site)
    db.run(ensure_joined, site.scenario.staff, **scope(site))
    db.run(replace_rows, site.member(0), **scope(site), rows=ROWS)
    if is_submitted:
        db.run(submit_list, site.member(0), **scope(site), consent="public")
    page = sign(open_link(site), works_titles="Sun")
    assert "2 works" in page.text
    assert "ownership" not in page.text
    assert get_answer(site) is None
    for _ in range(2):  # A repeated form leads to the same receipt.
        assert "has been recorded" in page.press("Sign with these details").text
    assert list_signed_works(site) == {"Moon": "public", "Secret Sequel": "withheld", "Sun": "public"}


def test_withheld_typed_title_in_the_text_is_shown_before_signing(site, monkeypatch):
    start_next_case(site)
    load, subject = notices._load_text, {"subject": {"en": "Copies of “The Salt Meadow”"}}
    monkeypatch.setattr(notices, "_load_text", lambda *args: load(*args) | subject)
    page = sign(open_link(site), works_titles="The Salt Meadow", naming="unnamed")
    page = page.press("Sign with these details")  # Without the earlier list.
    assert "Copies of" in page.text
    assert get_answer(site) is None


def test_passkey_does_not_sign_titles_that_were_typed_with_it(site):
    start_next_case(site)
    path = f"/rounds/{site.scenario.round.id}/sign"
    fields = {"title": "Counsel", "works_titles": "Sun", "works_choice": "none"}
    page = site.post(site.member(0), path, 200, passkey="{}", **SIGN | fields)
    assert "Sign with these details" in page.text
    assert db.fetch(get_latest_submission, **scope(site)).count == 1
    assert get_answer(site) is None


@pytest.mark.integration
@pytest.mark.parametrize(
    ("table", "expected"),
    [(b"Title\nSun", "will cover the 1 work"), (b"Title,Share\nSun,lots", "1 row has errors")],
)
def test_file_sent_with_the_code_skips_only_a_preview_with_nothing_to_report(site, table, expected):
    start_next_case(site)
    page = open_link(site).press("Upload your works list")
    code = read_secrets("signoffs/code", EMAIL)[-1]["code"]
    assert expected in page.press("Continue", email_code=code, file=(io.BytesIO(table), "works.csv")).text


@pytest.mark.integration
def test_long_list_is_submitted_by_its_background_task(site, monkeypatch):
    start_next_case(site)
    page = upload(reach_choice(site).press("Upload your works list"), "Title\nSun\nStar")
    monkeypatch.setattr("portal.works.formats.spreadsheet.SMALL_ROWS", 1)
    page.press("Submit this list")
    assert db.fetch(get_latest_submission, **scope(site)) is None
    run_worker(site.app)
    assert db.fetch(get_latest_submission, **scope(site)).count == 2


@pytest.mark.integration
def test_company_with_a_shared_work_is_told_and_its_short_list_has_no_search(site):
    start_next_case(site)
    other = scope(site) | {"member_id": site.scenario.member_ids[1]}
    db.run(ensure_joined, site.scenario.staff, **other)
    db.run(replace_rows, site.member(1), **other, rows=ROWS)
    site.scenario.submissions[other["member_id"]] = db.run(
        submit_list, site.member(1), **other, consent="public"
    )
    site.scenario.sign(1)
    page = sign(open_link(site), works_titles="Moon").press("Sign with these details")
    assert "another member also claims" not in page.text
    db.run(settle_claims, site.scenario.staff, campaign_id=other["campaign_id"], reason="Co-owned.")
    assert "another member also claims" in page.open(page.path).text
    own_list = page.open(f"/campaigns/{site.scenario.campaign_id}/works").text
    assert "Moon" in own_list
    assert "Search by title" not in own_list


@pytest.mark.integration
def test_typed_titles_are_signed_at_strict_after_a_mistyped_password(site):
    start_next_case(site, assurance="strict")
    client = site.client(site.member(0))
    page = Tab(client, client.get(f"/rounds/{site.scenario.round.id}/sign"))
    page = page.press("Approve and sign", works_titles="Sun", password="mistyped")
    assert get_answer(site) is None
    page.press("Approve and sign")  # The client has a recent step-up.
    assert list_signed_works(site) == {"Sun": "public"}


def test_pasted_table_is_added_to_the_reused_list(site):
    start_next_case(site)
    client = site.client(site.member(0))
    page = Tab(client, client.get(f"/rounds/{site.scenario.round.id}/sign"))
    (earlier_id,) = page.html.xpath("//*[@id='reuse-list']/@value")
    page = page.press("Approve and sign", works_choice=earlier_id, works_titles="Title\tYear\nComet\t2019")
    page.press("Approve and sign with this list")
    earlier = {row.title for row in db.fetch(load_submission_rows, earlier_id)}
    assert set(list_signed_works(site)) == {*earlier, "Comet"}


def test_staff_can_type_a_companys_titles(site):
    start_next_case(site)
    table = open_staff_page(site).press("Preview", works_titles="Title\tAuthor\nMist\tAda Quill")
    assert "Submit this list" in table.text
    open_staff_page(site).press("Preview", works_titles="1. Mist, Again\n2. 月の歌").press("Submit this list")
    submission = db.fetch(get_latest_submission, **scope(site))
    assert {row.title for row in db.fetch(load_submission_rows, submission.id)} == {
        "Mist, Again",
        "月の歌",
    }


def test_file_from_staff_is_deleted_once_it_is_submitted_or_abandoned(site):
    start_next_case(site)
    with site.app.app_context():
        files = current_temp_files()
    folder = files.below("staff-lists")
    open_staff_page(site).press("Preview", works_titles="Sun").press("Submit this list")
    assert list(folder.backend.names()) == []
    open_staff_page(site).press("Upload", file=(io.BytesIO(b"Title\nMoon"), "works.csv"))
    folder.put(b"Left by version 2.0")
    uploads, later = PendingUploadStore(files), system_actor(datetime.now(UTC) + timedelta(hours=25))
    assert (len(list(folder.backend.names())), uploads.is_past(later)) == (2, True)
    uploads.sweep(later)
    assert list(folder.backend.names()) == []


def test_typed_title_withholds_the_same_listed_work():
    typed = [replace(ROWS[0], consent=WorkListing.withheld)]
    assert merge_titles(ROWS, typed) == [*typed, *ROWS[1:]] != list(ROWS)
