"""The sign-off page: what is new to this company, its own line and nobody else's, who may sign, two people."""

import re
from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import DatabaseUnreachableError
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.identity import service as identity
from portal.members import names
from portal.members import service as members
from portal.signoffs import service as signoffs
from tests.conftest import make_act
from tests.faults.clients import APPROVE, hidden_fields
from tests.signoffs.views import test_voting
from tests.signoffs.views.test_voting import SIGN, Site, open_vote

site = test_voting.site  # the fixture


def colleague(site: Site, *roles: Role):
    person = db.run(
        identity.create_person, system_actor(datetime.now(UTC)), email=f"{new_id()}@example.example", name="Clerk", language="en"
    )  # fmt: skip
    member_id = site.stage.member_ids[0]
    db.run(
        members.add_seat,
        system_actor(datetime.now(UTC)),
        person_id=person.id,
        member_id=member_id,
        roles=roles,
    )
    return make_act(*roles, person_id=person.id, person_name="Clerk", member_id=member_id)


def want_two() -> None:
    system = system_actor(datetime.now(UTC))
    one = db.read(lambda session, _act: members.get_association(session), system)
    db.run(
        members.set_association, system, names=one.names, code=one.code, address=one.address, contact=one.contact,
        choices={"two_people": True},
    )  # fmt: skip


def test_it_shows_the_own_line_and_nobody_elses(site):
    round_id = open_vote(site)
    page = site.get(site.member(1), f"/rounds/{round_id}/sign")
    assert "株式会社第1社" in page
    assert "Company 1, Inc." in page
    assert "Listed under" in page
    for other in (0, 2):
        for canary in (
            f"第{other}社",
            f"Company {other}",
            site.stage.member_ids[other],
            f"Signatory {other}",
        ):
            assert canary not in page


def test_what_is_new_is_told_from_what_was_read_and_then_from_what_was_signed(site):
    first, member = open_vote(site), site.member(0)
    path = f"/rounds/{first}/sign"
    assert "The letter has been revised" not in site.get(member, path)
    known = db.read(drafting.get_letter, site.stage.staff, letter_id=site.stage.letter_id).revisions[-1].id
    site.post(member, f"/revisions/{known}/read", page=f"/revisions/{known}")
    assert "The letter has been revised" not in site.get(member, path)
    site.post(site.member(1), path, **SIGN)
    db.run(signoffs.cancel_round, site.stage.staff, round_id=first, reason="A clearer text.")
    site.stage.publish(change=lambda code, text: text.replace("Service", "Newcomer"))
    path = f"/rounds/{open_vote(site)}/sign"
    page = site.get(member, path)
    assert "The letter has been revised" in page
    assert "since you read revision 1" in page
    assert "<ins>Newcomer</ins>" in page
    assert "since your company approved revision 1" in site.get(site.member(1), path)
    assert "since your company was asked to sign revision 1" in site.get(site.member(2), path)


def test_a_colleague_prepares_and_the_signatory_confirms(site):
    want_two()
    path = f"/rounds/{open_vote(site)}/sign"
    me, clerk = site.member(0), colleague(site, Role.contributor)
    alone = site.get(me, path)
    assert "Approve and sign" not in alone  # it would be refused
    assert "Send to signer" in alone
    asked = site.get(clerk, path)
    assert "Approve and sign" not in asked
    assert "Signatory 0" in asked  # who can sign
    site.post(clerk, path, **{**SIGN, "naming": "addressee"}, do="prepare")
    review = site.get(me, path)
    assert "Clerk prepared this answer on" in review
    assert "Approve and sign" in review
    assert re.search(r'<input[^>]*checked[^>]*value="addressee"', review)
    receipt = site.post(me, path, **{**SIGN, "naming": "addressee"}).location
    assert "Clerk" in site.get(me, receipt)


def test_whoever_cannot_sign_is_told_whom_to_ask(site):
    path = f"/rounds/{open_vote(site)}/sign"
    assert "Send to" not in site.get(site.member(0), path)  # there is nobody else
    viewer = site.get(colleague(site, Role.viewer), path)
    assert "Signatory 0" in viewer
    assert "To add a signer, contact the association" in viewer
    manager = site.get(colleague(site, Role.manager), path)
    assert f"/members/{site.stage.member_ids[0]}/invite" in manager


@pytest.mark.parametrize(
    ("rule", "reading", "told"),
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
def test_where_a_company_is_listed(rule, reading, told):
    member = naming_of(reading)
    assert str(names.describe_list_position(member, rule).render("en")) == told


def naming_of(reading):
    from types import SimpleNamespace

    return SimpleNamespace(
        names={"en": "Gakuen, Inc.", "ja": "株式会社学園社"},
        reading=reading,
        category="games",
        kind="company",
    )


# --- what the others see ----------------------------------------------------------------------------------


def test_other_members_read_only_the_names_that_may_be_public(site):
    path = f"/rounds/{open_vote(site, visibility='names')}/sign"
    for n, naming_ in enumerate(("public", "unnamed", "addressee")):
        site.post(site.member(n), path, **{**SIGN, "naming": naming_})
    ballot = db.read(signoffs.get_ballot, site.member(1), round_id=path.split("/")[2])
    assert [one["en"] for one in ballot.names] == ["Company 0, Inc."]
    assert ballot.tally.approved == 3  # the others are counted
    for reader in (0, 1, 2):
        page = site.get(site.member(reader), path)
        for other in {1, 2} - {reader}:
            assert f"Company {other}, Inc." not in page


@pytest.mark.parametrize(
    ("visibility", "told"),
    [
        ("nothing", "Other members cannot see your answer or how many members have answered."),
        ("counts", "have yet to answer. No names are shown"),
        ("names", "name only if you approve and agree to be named publicly"),
    ],
)
def test_it_says_before_the_decision_what_others_see(site, visibility, told):
    page = site.get(site.member(0), f"/rounds/{open_vote(site, visibility=visibility)}/sign")
    assert "What other members see before the letter is issued" in page
    assert told in page
    assert page.index(told) < page.index("Approve and sign")


# --- what can be changed, and until when -----------------------------------------------------------------------


def test_it_promises_changes_until_the_vote_ends_and_withdrawing_until_the_number(site):
    round_id = open_vote(site)
    path, me, staff = f"/rounds/{round_id}/sign", site.member(0), site.stage.staff
    page = site.get(me, path)
    assert "can change or withdraw" not in page
    assert "You can change your answer until the vote closes, and withdraw it until the letter" in page
    site.post(me, path, **SIGN)
    page = site.get(me, path)
    assert "You can change your answer below until the vote closes." in page
    assert "Withdraw answer</a></p>" in page  # a link of its own, no piece of a sentence
    site.post(site.member(1), path, **SIGN)
    assert "you cannot sign again after withdrawing" not in site.get(me, f"/rounds/{round_id}/withdraw")
    site.post(staff, f"/rounds/{round_id}/close", page=f"/rounds/{round_id}")
    page = site.get(me, path)
    assert "You can change your answer below" not in page
    assert "You can change your answer" not in page
    assert "You can withdraw your answer until the letter is given a reference number." in page
    assert "you cannot sign again after withdrawing" in site.get(me, f"/rounds/{round_id}/withdraw")


def test_a_refused_change_leaves_the_earlier_answer(site):
    path, me = f"/rounds/{open_vote(site)}/sign", site.member(0)
    page = site.post(me, path, 422, decision="decline").get_data(as_text=True)
    assert "Your answer was not sent." in page
    assert "Your earlier answer still applies." not in page
    site.post(me, path, **SIGN)
    page = site.post(me, path, 422, decision="decline").get_data(as_text=True)
    assert "Your answer was not sent." in page
    assert "Your earlier answer still applies." in page


def test_a_letter_that_went_back_is_not_called_carried(site):
    round_id, me = open_vote(site), site.member(0)
    path = f"/rounds/{round_id}/sign"
    for n in range(2):
        site.post(site.member(n), path, **SIGN)
    site.post(site.stage.staff, f"/rounds/{round_id}/close", page=f"/rounds/{round_id}")
    steps = f"/campaigns/{site.stage.campaign_id}/steps"
    assert "An officer of the association will countersign" in site.get(me, path)
    assert "Your company has answered." in site.get(me, steps)
    db.run(
        signoffs.return_letter_to_drafting,
        site.stage.officers[0],
        round_id=round_id,
        reason="Not for members.",
    )
    page = site.get(me, path)
    assert "the officers did not countersign" in page
    for untrue in (
        "Not for members.",
        "An officer of the association will countersign",
        "can withdraw",
    ):
        assert untrue not in page
    page = site.get(me, steps)
    assert "The letter is being revised." in page
    assert "Your company has answered." not in page


@pytest.mark.parametrize("moves", ["closed", "numbered"])
def test_nobody_withdraws_in_a_way_that_the_page_did_not_tell(site, moves):
    stage, round_id, me = site.stage, open_vote(site), site.member(0)
    path = f"/rounds/{round_id}/withdraw"
    for n in range(3):
        site.post(site.member(n), f"/rounds/{round_id}/sign", **SIGN)
    shown = site.get(me, path)
    stage.round = db.run(signoffs.close_round, stage.staff, round_id=round_id)
    if moves == "numbered":
        shown = site.get(me, path)
        stage.countersign()
        stage.freeze()
    fields = dict(re.findall(r'name="(csrf_token|key|shown)" type="hidden" value="([^"]*)"', shown))
    assert set(fields) == {"csrf_token", "key", "shown"}
    refused = site.client(me).post(path, data=fields)
    assert refused.status_code == 422
    assert "consequences of withdrawing have changed" in refused.text
    assert len(db.read(signoffs.get_ballot, me, round_id=round_id).acts) == 1
    site.post(me, path)  # read again, it is what the person wants
    assert len(db.read(signoffs.get_ballot, me, round_id=round_id).acts) == 2


def test_an_answer_that_may_be_placed_is_not_said_not_to_be(site, monkeypatch):
    """The database has committed, and was lost before it said so. The same form again gives the receipt."""
    member, path = site.client(site.member(0)), f"/rounds/{open_vote(site)}/sign"
    fields, commit = hidden_fields(member.get(path).text) | APPROVE, db.transactions._commit

    def unheard(session):
        commit(session)
        raise DatabaseUnreachableError

    with monkeypatch.context() as patch:
        patch.setattr(db.transactions, "_commit", unheard)
        answer = member.post(path, data=fields)
    assert (answer.status_code, answer.headers["Retry-After"]) == (503, "10")
    assert "check whether it was processed" in answer.text
    assert not re.search("not placed|Not done", answer.text)
    assert "<dt>Your company’s answer</dt><dd>Approve</dd>" in answer.text
    assert "<dd>Name us publicly</dd>" in answer.text
    receipt = member.post(path, data=fields).location
    assert (
        db.read(signoffs.get_receipt, site.member(0), signoff_id=receipt.rpartition("/")[2]).signoff.sequence
        == 1
    )
