"""Members join later, withdraw or remove their names, while the issued letter stays unchanged."""

import lxml.html
import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions
from portal.core.errors import Conflict, ValidationError
from portal.drafting import corrections, working_copy
from portal.drafting.models import Letter
from portal.drafting.service import load_letter
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.issuance import service as issuance
from portal.letters.register import queries
from portal.letters.verification import service as verification
from portal.people import member_merge
from portal.signoffs.rounds.queries import get_roll
from portal.status.progress import get_campaign_status
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.installations import open_test_installation
from tests.support.letters.issued import IssuedLetterFixture
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.rows import insert
from tests.support.scenario import AT, DEADLINE


def list_roll_members(scenario):
    lines = db.read(lambda session, _actor: get_roll(session, scenario.round.id), scenario.staff)
    return sorted(scenario.member_ids.index(line.member_id) for line in lines)


@pytest.mark.integration
@pytest.mark.both_databases
def test_late_joiner_signs_the_original_text_and_addressee_and_counts_once(issued):
    scenario = issued.scenario
    changes = {
        "title": {"en": "x"},
        "addressee": {"names": {"en": "Other"}},
        "summary": {},
        "order_rule": "gojuon",
    }
    db.run(
        campaigns.update_campaign,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        is_same_recipient=True,
        **changes,
    )
    scenario.withdraw(2)
    assert issued.start_supplement() == issued.start_supplement()
    second = issued.issue_with(3, 4)
    assert list_roll_members(scenario) == [3, 4, 5]
    original, supplement = (item.editions[1].projection for item in (issued.letter, second))
    assert (supplement["revision"]["digest"], supplement["addressee"]) == (
        original["revision"]["digest"],
        original["addressee"],
    )
    printed = strip_whitespace(
        extract_pdf_text(issued.installation.files.get(second.editions[1].file_digest))
    )
    assert strip_whitespace("now signed by 4 members. This excludes one that has withdrawn.") in printed
    assert "Company4" not in printed
    # The public sees only that a supplement exists until it is published, which must follow its letter.
    assert (issued.get_addenda("addressee").total, issued.get_addenda().total) == (4, 2)
    with pytest.raises(Conflict, match="contains the text of that letter"):
        issued.run(letters.publish_issue, issue_id=second.id)
    issued.run(letters.publish_issue)
    issued.run(letters.publish_issue, issue_id=second.id)
    assert [names["en"] for names in issued.get_addenda().signatory_names] == [
        "Company 0, Inc.",
        "Company 3, Inc.",
    ]
    scenario.withdraw(3)
    assert issued.get_addenda().total == 3
    with pytest.raises(Conflict, match="the original letter"):
        issued.run(supplements.start_supplement, issue_id=second.id)
    issued.start_supplement()
    scenario.open("1")
    assert list_roll_members(scenario) == [5]
    issued.run(letters.withdraw_issue, issue_id=second.id, reason="A slip.")
    assert issued.get_addenda().total == 2


def test_supplement_text_is_fixed_and_its_roll_excludes_earlier_signers(app_and_letter):
    _app, issued = app_and_letter
    scenario, letter_id = issued.scenario, issued.start_supplement()
    with pytest.raises(Conflict, match="must use the same text"):
        db.run(
            working_copy.save_texts,
            scenario.staff,
            letter_id=letter_id,
            texts={"en": "# x"},
            versions={"en": 1},
        )
    text = db.read(working_copy.parse_working_copy, scenario.staff, letter_id=letter_id)
    with pytest.raises(Conflict, match="must use the same text"):
        db.run(
            corrections.publish_editorial_revision,
            scenario.staff,
            letter_id=letter_id,
            document=text,
            note="A comma.",
        )
    status = db.read(get_campaign_status, scenario.staff, scenario.campaign_id)
    assert status.letter.id == issued.letter.letter_id
    with db.transaction() as session:
        insert(session, "member_merged", member_id=scenario.member_ids[0], into_id=scenario.member_ids[5])
    scenario.staff = scenario.at(scenario.staff, AT.replace(year=2040))  # the demands were due long ago
    scenario.open("1", deadline=DEADLINE.replace(year=2040))
    assert list_roll_members(scenario) == [3, 4]


@pytest.mark.variation
def test_issued_letter_and_supplement_offer_comments_but_no_changes(app_and_letter):
    app, issued = app_and_letter
    original, supplement = issued.letter.letter_id, issued.start_supplement()
    issued.scenario.open("1")
    member = client_of(app, issued.member(3))
    for letter_id in original, supplement:
        path = f"/revisions/{db.fetch(load_letter, letter_id).latest.id}"
        revision = member.get(path).text
        (passage_path, *_) = lxml.html.fromstring(revision).xpath("//a[.='Add comment']/@href")
        passage = member.get(passage_path).text
        assert "Add comment" in passage
        offers = (
            "Propose a change" in revision,
            "Upload edited Word" in revision,
            "Submit proposal" in passage,
        )
        assert not any(offers)


@pytest.mark.variation
def test_only_an_unissued_letter_offers_to_be_discarded(app_and_letter):
    app, issued = app_and_letter
    staff = client_of(app, issued.scenario.staff)
    assert "Discard letter" in staff.get(f"/drafts/{issued.start_supplement()}").text
    assert "Discard letter" not in staff.get(f"/drafts/{issued.letter.letter_id}").text


def test_supplement_to_a_withdrawn_letter_cannot_be_started_or_issued(app_and_letter):
    _app, issued = app_and_letter
    letter_id = issued.start_supplement()
    issued.pass_vote(3)
    issued.run(letters.withdraw_issue, reason="Settled.")
    with pytest.raises(Conflict, match="no longer in effect"):
        db.run(
            issuance.reserve_issue,
            issued.scenario.staff,
            letter_id=letter_id,
            installation=issued.installation,
            accept_empty_annex=True,
        )
    with pytest.raises(Conflict, match="no longer in effect"):
        issued.start_supplement()


@pytest.mark.both_databases
def test_notice_is_recorded_once_and_cannot_name_a_hidden_member(issued):
    add_notice = supplements.add_notice
    with pytest.raises(Conflict, match="no withdrawals to record"):
        issued.run(add_notice, kind="withdrawal", text={})
    for text in ({"en": " "}, {"en": "Company 1, Inc. erred."}, {"ja": "株式会社第1社"}, {"en": "x" * 2001}):
        with pytest.raises(ValidationError):
            issued.run(add_notice, kind="correction", text=text)
    valid_text = {"en": "Company 0, Inc. is spelt with 100 % capitals."}
    issued.run(add_notice, kind="correction", text=valid_text)
    issued.scenario.withdraw(1)
    issued.run(add_notice, kind="withdrawal", text={})
    for kind in ("correction", "withdrawal"):
        with pytest.raises(Conflict):
            issued.run(add_notice, kind=kind, text=valid_text)
    verdict = verification.check_upload(
        issued.installation.files.get(issued.letter.editions[1].file_digest), installation=issued.installation
    )
    assert valid_text["en"] in "\n".join(verdict.lines("ja"))
    result = verdict.as_json("en")["since"]
    assert (result["members_now"], [item["kind"] for item in result["entries"]]) == (
        2,
        ["correction", "withdrawal"],
    )
    assert (
        verification.look_up_reference(issued.scenario.staff, issued.letter.reference).addenda.list_messages()
        == []
    )  # unpublished


def test_withdrawal_stays_a_task_until_a_notice_records_it(app_and_letter):
    app, issued = app_and_letter
    issued.scenario.withdraw(1)
    staff, issue_path = client_of(app, issued.scenario.staff), f"/issues/{issued.letter.id}"
    assert "has withdrawn its signature from" in staff.get("/").text
    assert (
        "1 withdrawal has not yet been recorded in a supplement"
        in staff.get(f"{issue_path}/supplements").text
    )
    issued.run(supplements.add_notice, kind="withdrawal", text={})
    assert "has withdrawn its signature from" not in staff.get("/").text
    assert "Company 1, Inc." in staff.get(f"{issue_path}/prepared/supplement").text


def test_name_removal_is_announced_publicly_without_revealing_the_name(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    issued.run(supplements.withdraw_name, issued.member(0))
    for member in (0, 1, 3):  # already removed, never public, did not sign
        with pytest.raises(Conflict, match="is not named on"):
            issued.run(supplements.withdraw_name, issued.member(member))
    assert (issued.get_addenda().total, len(issued.get_addenda("addressee").signatory_names)) == (3, 3)
    issued.scenario.withdraw(0)  # withdrawing does not restore the name
    for path in ("/letters/{}", "/verify/{}", "/letters/{}/press"):
        page = app.test_client().get(path.format(issued.letter.reference)).text
        assert ("name has been removed from the public page" in page) != path.endswith("/press")
        assert "Company 0" not in page
    result = app.test_client().get(f"/api/v1/letters/{issued.letter.reference}")
    assert (result.json["since"]["entries"][0]["kind"], "Company 0" in result.text) == ("unnaming", False)


@pytest.mark.both_databases
@pytest.mark.integration
def test_supplements_publish_in_order_and_end_when_the_letter_is_withdrawn(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    second = issued.issue_supplement(3)
    issued.scenario.staff = issued.scenario.at(issued.scenario.staff, AT.replace(minute=1))
    third = issued.issue_supplement(5)
    assert issued.run(letters.list_successors, issue_id=second.id) == ()
    with pytest.raises(Conflict, match="its members count towards"):
        issued.run(letters.publish_issue, issue_id=third.id)
    for item in (second, third):
        issued.run(letters.publish_issue, issue_id=item.id)
    issued.run(letters.withdraw_issue, reason="Settled.")
    assert (
        verification.look_up_reference(issued.scenario.staff, third.reference).addenda.as_json()[
            "members_now"
        ]
        == 0
    )
    for suffix, status in (("", 200), ("/press", 303), ("/press-kit.zip", 409)):
        assert app.test_client().get(f"/letters/{third.reference}{suffix}").status_code == status


def test_supplement_cannot_be_published_before_its_letter_or_an_earlier_supplement(issued):
    first = issued.issue_supplement(3)
    with pytest.raises(Conflict, match="contains the text of that letter"):
        issued.run(letters.publish_issue, issue_id=first.id)
    issued.run(letters.publish_issue)
    issued.scenario.staff = issued.scenario.at(issued.scenario.staff, AT.replace(minute=1))
    second = issued.issue_supplement(5)
    with pytest.raises(Conflict, match="its members count towards"):
        issued.run(letters.publish_issue, issue_id=second.id)


def test_joint_issuer_keeps_its_public_name_and_is_not_required_in_a_supplement(
    database, make_scenario, tmp_path
):
    scenario = make_scenario(4, officers=1)
    changes = {"options": LetterOptions(), "issuers": scenario.member_ids[:1]}
    db.run(campaigns.set_letter_options, scenario.staff, campaign_id=scenario.campaign_id, **changes)
    issued = IssuedLetterFixture(scenario, open_test_installation(tmp_path / "installation"))
    with pytest.raises(Conflict) as caught:
        issued.run(supplements.withdraw_name, issued.member(0))
    assert "joint issuer" in caught.value.message.render("en")
    assert issued.issue_supplement(3).sealed_at is not None
    assert "issuers" not in scenario.round.frame


@pytest.mark.both_databases
def test_merge_with_a_confidential_signer_changes_nothing_public(issued):
    staff, member_ids, before = issued.scenario.staff, issued.scenario.member_ids, issued.get_addenda()
    ids = {"twin_id": member_ids[1], "kept_id": member_ids[0]}
    shown = db.read(member_merge.preview_member_merge, staff, **ids).digest
    db.run(member_merge.merge_members, staff, expected_digest=shown, **ids)
    assert issued.get_addenda() == before
    first = {"reference": issued.letter.reference, "date": "2026-11-20"}
    assert db.fetch(queries.describe_supplemented_letter, first)["before"] == 3
    assert db.fetch(queries.count_signatories, issued.letter.id) == issued.get_addenda("addressee").total == 2


def test_notice_on_a_statement_returns_to_the_register(app, make_scenario, tmp_path):
    scenario = make_scenario(3, officers=1)
    with db.transaction() as session:  # A letter from the template cannot be a statement.
        session.get_one(Letter, scenario.letter_id).brief = {"title": {"en": "Fees"}}
    changes = {"title": {"en": "Fees"}, "addressee": {"names": {}}, "summary": {}, "order_rule": "gojuon"}
    db.run(campaigns.update_campaign, scenario.staff, campaign_id=scenario.campaign_id, **changes)
    issued = IssuedLetterFixture(scenario, open_test_installation(tmp_path / "installation"))
    staff, path = client_of(app, scenario.staff), f"/issues/{issued.letter.id}/supplements"
    assert submit(staff, path, kind="correction", text_en="The fee is annual.").location == path
    assert "The fee is annual." in staff.get(path).text


def test_unsent_supplement_is_no_task_once_its_letter_is_withdrawn(app_and_letter):
    app, issued = app_and_letter
    supplement, staff = issued.issue_supplement(3), client_of(app, issued.scenario.staff)
    status = f"/rounds/{supplement.round_id}"
    assert f"/issues/{supplement.id}/send" in staff.get(status).text
    issued.run(letters.withdraw_issue, reason="Settled.")
    assert f"{issued.letter.reference} is no longer in effect." in staff.get(status).text
    for path in (
        "/",
        status,
        f"/campaigns/{supplement.campaign_id}/correspondence",
        f"/issues/{supplement.id}",
    ):
        page = staff.get(path)
        assert page.status_code == 200
        for text in ("not yet sent", f"/issues/{supplement.id}/send", f"/issues/{supplement.id}/publish"):
            assert text not in page.text, path
