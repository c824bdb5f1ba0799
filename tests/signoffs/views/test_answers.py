"""The signing page: changes since the last revision, privacy, who can sign, the two-person rule and withdrawal."""

import re
from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import DatabaseUnreachableError
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.members import names
from portal.members.registry.service import get_association, set_association
from portal.signoffs import service as signoffs
from portal.signoffs.countersigning.service import return_letter_to_drafting
from portal.signoffs.rounds.closing import cancel_round, close_round
from tests.support.client import hidden_fields
from tests.support.drafting.discussion import store_read_confirmation
from tests.support.scenarios.voting_site import SIGN, open_vote
from tests.support.signoffs.rounds import add_colleague


def enable_two_person_rule() -> None:
    system = system_actor(datetime.now(UTC))
    association = db.read(lambda session, _actor: get_association(session), system)
    db.run(
        set_association,
        system,
        names=association.names,
        code=association.code,
        address=association.address,
        contact=association.contact,
        choices={"two_people": True},
    )


@pytest.mark.variation
def test_signing_page_shows_only_own_company_entry(site):
    round_id = open_vote(site)
    page = site.get(site.member(1), f"/rounds/{round_id}/sign")
    assert "株式会社第1社" in page
    assert "Company 1, Inc." in page
    assert "Listed under" in page
    for other in (0, 2):
        for canary in (
            f"第{other}社",
            f"Company {other}",
            site.scenario.member_ids[other],
            f"Signatory {other}",
        ):
            assert canary not in page


@pytest.mark.integration
def test_signing_page_shows_changes_since_revision_last_read_approved_or_requested(site):
    round_id, signatory = open_vote(site), site.member(0)
    path = f"/rounds/{round_id}/sign"
    assert "The letter has been revised" not in site.get(signatory, path)
    revision_id = (
        db.read(drafting.get_letter, site.scenario.staff, letter_id=site.scenario.letter_id).revisions[-1].id
    )
    store_read_confirmation(signatory, revision_id)
    assert "The letter has been revised" not in site.get(signatory, path)
    site.post(site.member(1), path, **SIGN)
    db.run(cancel_round, site.scenario.staff, round_id=round_id, reason="A clearer text.")
    site.scenario.publish(change=lambda code, text: text.replace("Service", "Newcomer"))
    path = f"/rounds/{open_vote(site)}/sign"
    page = site.get(signatory, path)
    assert "The letter has been revised" in page
    assert "since you read revision 1" in page
    assert "<ins>Newcomer</ins>" in page
    assert "since your company signed revision 1" in site.get(site.member(1), path)
    assert "since your company was asked to sign revision 1" in site.get(site.member(2), path)


@pytest.mark.variation
def test_colleague_prepares_answer_and_signatory_confirms_on_signing_page(site):
    enable_two_person_rule()
    path = f"/rounds/{open_vote(site)}/sign"
    signatory, clerk = site.member(0), add_colleague(site.scenario, Role.contributor)
    signatory_page = site.get(signatory, path)
    assert "Approve and sign" not in signatory_page  # Signing would be rejected.
    assert "Send to signer" in signatory_page
    clerk_page = site.get(clerk, path)
    assert "Approve and sign" not in clerk_page
    assert "Signatory 0" in clerk_page  # who can sign
    site.post(clerk, path, **{**SIGN, "naming": "addressee"}, do="prepare")
    review = site.get(signatory, path)
    assert "Clerk prepared this answer on" in review
    assert "Approve and sign" in review
    assert re.search(r'<input[^>]*checked[^>]*value="addressee"', review)
    receipt = site.post(signatory, path, **{**SIGN, "naming": "addressee"}).location
    assert "Clerk" in site.get(signatory, receipt)


@pytest.mark.integration
def test_signing_page_shows_non_signers_whom_to_contact(site):
    path = f"/rounds/{open_vote(site)}/sign"
    assert "Send to" not in site.get(site.member(0), path)  # there is nobody else
    viewer_page = site.get(add_colleague(site.scenario, Role.viewer), path)
    assert "Signatory 0" in viewer_page
    assert "To add a signer, contact the association" in viewer_page
    manager_page = site.get(add_colleague(site.scenario, Role.manager), path)
    assert f"/members/{site.scenario.member_ids[0]}/invite" in manager_page


@pytest.mark.parametrize(
    ("rule", "reading", "expected"),
    [
        (
            "gojuon",
            "カブシキガイシャガクエンシャ",
            "Listed under “カ” (phonetic name: カブシキガイシャガクエンシャ).",
        ),
        ("gojuon", "", "Listed alphabetically as “Gakuen, Inc.”."),
        ("alphabetical", "ガクエン", "Listed alphabetically as “Gakuen, Inc.”."),
        ("category", "ガクエン", "Listed under “カ” within the member’s category (phonetic name: ガクエン)."),
        ("associations_first", "ガクエン", "Listed under “カ” (phonetic name: ガクエン)."),
    ],
)
def test_list_position_is_described_for_each_order_rule(rule, reading, expected):
    member = make_member(reading)
    assert str(names.describe_list_position(member, rule).render("en")) == expected


def make_member(reading):
    from types import SimpleNamespace

    return SimpleNamespace(
        names={"en": "Gakuen, Inc.", "ja": "株式会社学園社"},
        reading=reading,
        category="games",
        kind="company",
    )


# --- Visibility ---


@pytest.mark.integration
def test_other_members_see_only_publicly_named_approvers(site):
    path = f"/rounds/{open_vote(site, visibility='names')}/sign"
    for n, naming_ in enumerate(("public", "unnamed", "addressee")):
        site.post(site.member(n), path, **{**SIGN, "naming": naming_})
    member_round = db.read(signoffs.get_member_round, site.member(1), round_id=path.split("/")[2])
    assert [entry["en"] for entry in member_round.names] == ["Company 0, Inc."]
    assert member_round.tally.approved == 3  # the others are counted
    for reader in (0, 1, 2):
        page = site.get(site.member(reader), path)
        for other in {1, 2} - {reader}:
            assert f"Company {other}, Inc." not in page


@pytest.mark.integration
@pytest.mark.parametrize(
    ("visibility", "expected"),
    [
        ("nothing", "Other members cannot see your answer or how many members have answered."),
        ("counts", "have signed. No names are shown"),
        ("names", "name only if you sign and agree to be named publicly"),
    ],
)
def test_signing_page_explains_visibility_before_sign_button(site, visibility, expected):
    page = site.get(site.member(0), f"/rounds/{open_vote(site, visibility=visibility)}/sign")
    assert "What other members see before the letter is issued" in page
    assert expected in page
    assert page.index(expected) < page.index("Approve and sign")


# --- Changing and withdrawing ---


@pytest.mark.integration
def test_signing_page_explains_until_when_answer_can_be_changed_or_withdrawn(site):
    round_id = open_vote(site)
    path, signatory, staff = f"/rounds/{round_id}/sign", site.member(0), site.scenario.staff
    page = site.get(signatory, path)
    assert "You can change your answer until signing closes, and withdraw it until the letter" in page
    site.post(signatory, path, **SIGN)
    page = site.get(signatory, path)
    assert "You can change your answer below until signing closes." in page
    assert re.search(r"Withdraw answer</a>\s*</p>", page)  # A standalone link, not part of a sentence.
    site.post(site.member(1), path, **SIGN)
    assert "you cannot sign again after withdrawing" not in site.get(
        signatory, f"/rounds/{round_id}/withdraw"
    )
    site.post(staff, f"/rounds/{round_id}/close", page=f"/rounds/{round_id}")
    page = site.get(signatory, path)
    assert "You can change your answer below" not in page
    assert "You can change your answer" not in page
    assert "You can withdraw your answer until the letter is given a reference number." in page
    assert "you cannot sign again after withdrawing" in site.get(signatory, f"/rounds/{round_id}/withdraw")


@pytest.mark.integration
def test_rejected_answer_notes_that_earlier_answer_still_applies(site):
    path, signatory = f"/rounds/{open_vote(site)}/sign", site.member(0)
    page = site.post(signatory, path, 422, decision="decline", reason="\u202e").get_data(as_text=True)
    assert "Your answer was not sent." in page
    assert "Your earlier answer still applies." not in page
    site.post(signatory, path, **SIGN)
    page = site.post(signatory, path, 422, decision="decline", reason="\u202e").get_data(as_text=True)
    assert "Your answer was not sent." in page
    assert "Your earlier answer still applies." in page


@pytest.mark.integration
def test_returned_letter_is_shown_to_member_as_being_revised(site):
    round_id, signatory = open_vote(site), site.member(0)
    path = f"/rounds/{round_id}/sign"
    for n in range(2):
        site.post(site.member(n), path, **SIGN)
    site.post(site.scenario.staff, f"/rounds/{round_id}/close", page=f"/rounds/{round_id}")
    assert "An officer of the association will countersign" in site.get(signatory, path)
    assert "Signed. We will email you" in site.get(signatory, "/")
    db.run(
        return_letter_to_drafting,
        site.scenario.officers[0],
        round_id=round_id,
        reason="Not for members.",
    )
    page = site.get(signatory, path)
    assert "the officers did not countersign" in page
    for unexpected in (
        "Not for members.",
        "An officer of the association will countersign",
        "can withdraw",
    ):
        assert unexpected not in page
    page = site.get(signatory, "/")
    assert "The letter is being revised." in page
    assert "Signed. We will email you" not in page


@pytest.mark.integration
@pytest.mark.parametrize("event", ["closed", "numbered"])
def test_withdrawal_is_rejected_if_consequences_changed_since_display(site, event):
    scenario, round_id, signatory = site.scenario, open_vote(site), site.member(0)
    path = f"/rounds/{round_id}/withdraw"
    for n in range(3):
        site.post(site.member(n), f"/rounds/{round_id}/sign", **SIGN)
    page = site.get(signatory, path)
    scenario.round = db.run(close_round, scenario.staff, round_id=round_id)
    if event == "numbered":
        page = site.get(signatory, path)
        scenario.countersign()
        scenario.freeze()
    fields = dict(re.findall(r'name="(csrf_token|key|shown)" type="hidden" value="([^"]*)"', page))
    assert set(fields) == {"csrf_token", "key", "shown"}
    response = site.client(signatory).post(path, data=fields)
    assert response.status_code == 422
    assert "consequences of withdrawing have changed" in response.text
    assert len(db.read(signoffs.get_member_round, signatory, round_id=round_id).actions) == 1
    site.post(signatory, path)  # Accepted from the reloaded page.
    assert len(db.read(signoffs.get_member_round, signatory, round_id=round_id).actions) == 2


@pytest.mark.variation
def test_lost_commit_acknowledgement_reports_unknown_outcome_and_retry_gives_receipt(site, monkeypatch):
    client, path = site.client(site.member(0)), f"/rounds/{open_vote(site)}/sign"
    fields, commit = hidden_fields(client.get(path).text) | SIGN, db.transactions._commit

    def commit_then_disconnect(session):
        commit(session)
        raise DatabaseUnreachableError

    with monkeypatch.context() as patch:
        patch.setattr(db.transactions, "_commit", commit_then_disconnect)
        response = client.post(path, data=fields)
    assert (response.status_code, response.headers["Retry-After"]) == (503, "10")
    assert "check whether it was processed" in response.text
    assert not re.search("not placed|Not done", response.text)
    assert re.search(r"<dt>Your company’s answer</dt>\s*<dd>Sign</dd>", response.text)
    assert "<dd>Name us publicly</dd>" in response.text
    receipt = client.post(path, data=fields).location
    assert (
        db.read(signoffs.get_receipt, site.member(0), signoff_id=receipt.rpartition("/")[2]).signoff.sequence
        == 1
    )
