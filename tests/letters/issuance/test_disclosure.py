"""A withheld name or title reaches no edition, register entry or other member, and mentions are reported early."""

import json
from functools import partial

import pytest

from portal import db
from portal.core.errors import Conflict, ValidationError
from portal.document.document import document_from_json
from portal.drafting.follow_ups import create_follow_up_letter
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.preflight.disclosure import check_disclosure
from portal.letters.record.editions import _PRIVATE_KEYS
from portal.letters.record.omissions import add_omissions
from portal.rehearsal.scenario import submit_works_file
from portal.signoffs.consents import Naming
from portal.works.claim_rules import ClaimAnswer
from portal.works.claims.service import answer_claims, mark_joint
from tests.support.disclosure import Campaign
from tests.support.works.sample_lists import list_matches


@pytest.fixture
def campaign(app):
    return Campaign(app)


def test_hidden_members_name_without_its_legal_form_blocks_issuing(campaign):
    campaign.add_sentence("第1社も確認しました。")
    campaign.vote()
    with pytest.raises(Conflict, match="第1社"):
        campaign.reserve()


@pytest.mark.integration
@pytest.mark.usefixtures("layout_9")
def test_withheld_title_is_not_published_by_an_exhibit_a_reason_or_a_supplement(campaign):
    campaign.list_works(1, "Starfall Odyssey")
    campaign.add_exhibit("Clip resembling “Starfall Odyssey”")
    campaign.vote()
    issue = campaign.issue()
    for edition in issue.editions:
        assert "Starfall" not in json.dumps(edition.projection)
    assert ["Starfall" in campaign.read_as(n) for n in (0, 1)] == [False, True]
    with pytest.raises(ValidationError):
        db.run(
            supplements.add_notice,
            campaign.staff,
            issue_id=issue.id,
            kind="correction",
            text={"en": "Starfall Odyssey"},
        )
    campaign.scenario.letter_id = db.run(supplements.start_supplement, campaign.staff, issue_id=issue.id)
    campaign.open("1")
    campaign.scenario.sign(2)
    assert "Starfall" not in campaign.project()


@pytest.mark.variation
@pytest.mark.usefixtures("layout_9")
def test_exhibits_do_not_tell_an_unnamed_signatory_from_a_member_that_did_not_sign(campaign):
    for n, title in enumerate(("Harbour Lights", "Starfall Odyssey", "Autumn Song")):
        campaign.list_works(n, title)
        campaign.add_exhibit(f"Clip resembling “{title}”")
    campaign.vote()
    public = campaign.project()
    assert "resembling “Harbour Lights”" in public
    assert [word for word in ("Starfall", "Autumn", "redacted") if word in public] == []
    assert public.count("video.example") == 1


def test_printed_title_that_names_a_hidden_company_is_omitted(campaign):
    campaign.vote()
    record, listed = campaign.build_record()
    for entry in record["signatories"]["named"]:
        entry["signer"] = {"name": "Ann Lee", "title": {"en": "Director of Company 1, Inc."}}
    add_omissions(record, listed, {})
    kept = [entry["consent"] for entry in record["signatories"]["named"] if "signer" in entry]
    assert kept == ["unnamed"]  # Company 1 may name itself.
    (finding,) = check_disclosure(record, listed, is_final=True)
    assert "mention Company 1, Inc." in str(finding.message)


@pytest.mark.integration
def test_records_have_no_private_key_that_an_older_worker_would_publish():
    assert {"salt", "others", "counted", "redacted"} == _PRIVATE_KEYS


@pytest.mark.integration
def test_follow_up_cannot_name_a_supporter_that_the_first_letter_withholds(campaign):
    campaign.vote()
    campaign.scenario.support("Tidewater Guild", naming=Naming.unnamed)
    text = document_from_json(campaign.issue().editions[0].projection)
    campaign.scenario.letter_id = db.run(
        create_follow_up_letter, campaign.staff, letter_id=campaign.scenario.letter_id, text=text
    ).id
    campaign.add_sentence("Tidewater Guild agrees.")
    campaign.vote()
    with pytest.raises(Conflict, match="Tidewater Guild"):
        campaign.reserve()


@pytest.mark.integration
@pytest.mark.parametrize("is_removed_first", [True, False])
def test_removed_name_is_no_creator_in_a_supplement(campaign, is_removed_first):
    scenario, files = campaign.scenario, campaign.installation.files
    data = b"title,kind,year,creators\nMist,film,2020,Company 0 Inc.\nRain,film,2020,Ann Lee\n"
    scenario.submissions[scenario.member_ids[2]] = submit_works_file(
        campaign.manager(2), scenario.campaign_id, data, "works.csv"
    )
    campaign.vote()
    first = db.run(letters.publish_issue, campaign.staff, issue_id=campaign.issue().id)
    db.run(
        supplements.add_notice,
        campaign.staff,
        issue_id=first.id,
        kind="correction",
        text={"en": "Company 0, Inc. has moved."},
    )
    remove = partial(
        db.run, supplements.withdraw_name, scenario.signatories[scenario.member_ids[0]], issue_id=first.id
    )
    if is_removed_first:
        remove()
    scenario.letter_id = db.run(supplements.start_supplement, campaign.staff, issue_id=first.id)
    campaign.open("1")
    scenario.sign(2)
    second = db.run(letters.publish_issue, campaign.staff, issue_id=campaign.issue().id)
    assert (b"Company 0" in files.get(second.editions[-1].schedule_digest)) is not is_removed_first
    if not is_removed_first:
        remove()
    for path in (first.reference, second.reference, f"{second.reference}/works.csv"):
        page = campaign.app.test_client().get(f"/letters/{path}").text
        assert "Ann Lee" in page
        assert "Company 0" not in page


@pytest.mark.integration
def test_co_owner_cannot_tell_an_unnamed_partner_from_one_that_declined(campaign):
    campaign.list_works(0, "Harbour Lights", "Starfall Odyssey", "Autumn Song")
    campaign.list_works(1, "Starfall Odyssey")
    campaign.list_works(2, "Autumn Song")
    for n, member_id in enumerate(campaign.scenario.member_ids):
        scope = {"campaign_id": campaign.scenario.campaign_id, "member_id": member_id}
        keys = [claim.key for claim in db.read(list_matches, campaign.manager(n), **scope)]
        db.run(mark_joint, campaign.manager(n), **scope, keys=keys)
    campaign.vote()
    campaign.scenario.sign(2, "decline", reason="No.")
    for edition in campaign.issue().editions:
        schedule = campaign.installation.files.get(edition.schedule_digest).decode()
        assert [word for word in ("Harbour", "Starfall", "Autumn") if word in schedule] == ["Harbour"]


@pytest.mark.integration
@pytest.mark.parametrize("is_joint", [True, False])
def test_officer_is_asked_about_a_title_only_if_no_signatory_lists_it(campaign, is_joint):
    for n in (0, 1):
        campaign.list_works(n, "Starfall Odyssey")
    for n, member_id in enumerate(campaign.scenario.member_ids[:2]):
        scope = {"campaign_id": campaign.scenario.campaign_id, "member_id": member_id}
        keys = [claim.key for claim in db.read(list_matches, campaign.manager(n), **scope)]
        answer = ClaimAnswer(ours=True, is_different=not is_joint)
        db.run(answer_claims, campaign.manager(n), **scope, keys=keys, answer=answer)
    campaign.add_sentence("One example is “Starfall Odyssey”.")
    campaign.vote()
    assert bool(campaign.list_questions()) == is_joint


@pytest.mark.variation
def test_sole_member_of_a_required_category_is_warned_and_not_identified(campaign):
    campaign.vote(
        {
            "kind": "all",
            "of": [
                {"kind": "count", "at_least": 2},
                {"kind": "category_at_least", "category": "music", "at_least": 1},
            ],
        }
    )
    assert ["can work out that you signed" in campaign.read_as(n) for n in (0, 1)] == [False, True]
    public, _end = json.JSONDecoder().raw_decode(campaign.project())
    assert "music" not in json.dumps({**public, "sections": None})


@pytest.mark.integration
def test_withdrawal_reason_names_no_hidden_member(campaign):
    campaign.vote()
    issue = campaign.issue()
    for reason in ("Company 1, Inc. has withdrawn its approval.", "第1社の申出による。"):
        with pytest.raises(Conflict, match="cannot be named"):
            db.run(letters.withdraw_issue, campaign.staff, issue_id=issue.id, reason=reason)
    db.run(letters.withdraw_issue, campaign.staff, issue_id=issue.id, reason="Company 0, Inc. has settled.")


@pytest.mark.integration
def test_withdrawal_reason_has_no_withheld_title(campaign):
    campaign.list_works(1, "Iron Orchard")
    campaign.vote()
    issue = campaign.issue()
    with pytest.raises(Conflict, match="Iron Orchard cannot be named"):
        db.run(
            letters.withdraw_issue, campaign.staff, issue_id=issue.id, reason="We erred on “Iron Orchard”."
        )


@pytest.mark.integration
def test_member_is_told_of_a_mention_while_the_vote_is_open(campaign):
    campaign.list_works(2, "Autumn Song")
    campaign.add_sentence("Company 1, Inc. has observed copies of “Autumn Song”.")
    campaign.open()
    notice = "The letter may mention your company"
    assert [notice in campaign.read_as(n) for n in range(3)] == [False, True, True]
    page = campaign.read_as(1)
    assert page.index('name="naming"') < page.index(notice) < page.rindex("has observed copies")
    assert "without the necessary consent" not in campaign.read(campaign.staff)
