"""A merged company keeps its letters, its receipts and its rights to withdraw and to remove its name."""

from dataclasses import replace
from types import SimpleNamespace

import lxml.html
import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, NotFound
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.letters import service, supplements
from portal.letters.issuance import service as issuance
from portal.members.registry.service import create_member, update_association_settings
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import add_seat
from portal.people import member_merge
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.rounds.closing import close_round
from portal.status import progress, todo
from tests.support.app import client_of, create_test_app
from tests.support.client import read_form
from tests.support.scenario import CONSENTS

pytestmark = pytest.mark.scenario(count=4, officers=1)


def issue_letter(scenario, installation, *signers, unnamed=()):
    """Seal a letter that *signers* approved by name, and return it with their sign-offs' IDs."""
    scenario.open("1/4")
    receipts = [scenario.sign(n, consents={**CONSENTS, "naming": "public"}).signoff.id for n in signers]
    for number in unnamed:
        scenario.sign(number, consents={**CONSENTS, "naming": "unnamed"})
    scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)
    scenario.countersign()
    issue = scenario.reserve(installation)
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    return issue, receipts


def merge(scenario, twin, kept):
    """Merge the member at index *twin* into the one at index *kept*."""
    ids = {"twin_id": scenario.member_ids[twin], "kept_id": scenario.member_ids[kept]}
    preview_digest = db.read(member_merge.preview_member_merge, scenario.staff, **ids).digest
    db.run(member_merge.merge_members, scenario.staff, expected_digest=preview_digest, **ids)


def signatory(scenario, number):
    return scenario.signatories[scenario.member_ids[number]]


def add_outsider(scenario):
    """Add a company that is on no roll, as the last member."""
    row = MemberRow(names={"en": "Holdings, Inc.", "ja": "株式会社持株"}, reading="モチカブ")
    system = system_actor(scenario.staff.at)
    member = db.run(create_member, system, row=row)
    person = db.run(create_person, system, email="heir@example.example", name="Heir", language="en")
    db.run(
        add_seat,
        system,
        person_id=person.id,
        member_id=member.id,
        roles=[Role.signatory],
        authority="Director",
    )
    scenario.member_ids.append(member.id)
    scenario.signatories[member.id] = replace(
        signatory(scenario, 0), member_id=member.id, person_id=person.id, person_name=person.name
    )


@pytest.mark.integration
def test_the_survivor_of_a_chain_of_merges_keeps_the_letter(scenario, installation, database, tmp_path):
    issue, (receipt, other_receipt) = issue_letter(scenario, installation, 0, 3)
    add_outsider(scenario)
    survivor = signatory(scenario, -1)
    with pytest.raises(NotFound):
        db.read(service.get_issue, survivor, issue.id)
    merge(scenario, 0, 1)
    merge(scenario, 1, -1)
    assert [reference.issue_id for reference in db.read(service.list_issue_references, survivor)] == [
        issue.id
    ]
    for actor, signoff_id in ((survivor, other_receipt), (signatory(scenario, 2), receipt)):
        with pytest.raises(NotFound):
            db.read(signoffs.get_receipt, actor, signoff_id=signoff_id)
    app = create_test_app(tmp_path)
    client, round_path = client_of(app, survivor), f"/rounds/{issue.round_id}"
    for path in (f"/signoffs/{receipt}", f"{round_path}/withdraw", f"/issues/{issue.id}/name"):
        assert client.get(path).status_code == 200, path
    assert f"/issues/{issue.id}" in client.get("/", follow_redirects=True).text
    assert f"/issues/{issue.id}/name" in client.get(f"/issues/{issue.id}").text
    assert f"{round_path}/withdraw" in client.get(f"{round_path}/sign").text
    document = scenario.withdraw(-1).document
    assert verify_receipt(document)
    assert document["act"]["member"]["id"] == scenario.member_ids[0]
    assert document["act"]["merged_into"] == survivor.member_id


@pytest.mark.integration
def test_merged_company_removes_name_and_approval_for_both_entries_at_once(scenario, installation):
    issue, receipts = issue_letter(scenario, installation, 0, 1, 2)
    merge(scenario, 0, 1)
    survivor = signatory(scenario, 1)
    member_round = db.read(signoffs.get_member_round, survivor, round_id=issue.round_id)
    assert {signoff.id for signoff in member_round.actions} == set(receipts[:2])
    status, ids = (
        db.read(progress.get_campaign_status, scenario.staff, scenario.campaign_id),
        tuple(scenario.member_ids[:3]),
    )
    assert (
        db.read(progress.load_board_rows, scenario.staff, replace(status, round=None), ids)[0].progress
        == "merged"
    )

    db.run(supplements.withdraw_name, survivor, issue_id=issue.id)
    page = db.read(service.preview_public_letter, scenario.staff, issue_id=issue.id)
    assert [names["en"] for names in page.addenda.signatory_names] == ["Company 2, Inc."]
    assert page.addenda.list_messages()[-1].render("en") == "The letter now has 2 signatories."

    assert scenario.withdraw(1, key="the-same-form") == scenario.withdraw(1, key="the-same-form")
    assert db.read(service.preview_public_letter, scenario.staff, issue_id=issue.id).addenda.total == 1
    rows = db.read(progress.load_board_rows, scenario.staff, status, ids)
    assert [row.progress for row in rows] == ["withdrawn", "withdrawn", "approved"]
    todos = db.read(todo.get_campaign_todos, scenario.staff, status).all_items
    assert any("Company 1, Inc." in item.message.render("en") for item in todos)
    with pytest.raises(Conflict, match="already"):
        scenario.withdraw(1)


@pytest.mark.integration
def test_merged_company_withdraws_only_the_selected_signatures(scenario, installation, database, tmp_path):
    issue, _ = issue_letter(scenario, installation, 0, 2, unnamed=[1])
    named, unnamed, competitor, _ = scenario.member_ids
    path = f"/rounds/{issue.round_id}/withdraw"

    def get_total():
        return db.read(service.preview_public_letter, scenario.staff, issue_id=issue.id).addenda.total

    def open_form():
        return lxml.html.fromstring(client.get(path).text).xpath("//main//form")[0]

    app = create_test_app(tmp_path)
    client = client_of(app, signatory(scenario, 0))
    old_tab = read_form(open_form())
    merge(scenario, 1, 0)
    for selected in ([], [competitor], [named, competitor]):
        page = client.post(path, data={**old_tab, "signatures": selected}).text
        assert get_total() == 3
        assert "Select the signatures to withdraw." in page
    form = open_form()
    assert form.xpath(".//input[@name='signatures'][not(@checked)]/@value") == [named, unnamed]
    for _ in range(2):
        assert client.post(path, data=dict(read_form(form), signatures=named)).status_code == 303
    client.post(path, data=old_tab)
    assert get_total() == 2

    assert path in client.get(f"/rounds/{issue.round_id}/sign").text
    client.post(path, data=dict(read_form(open_form()), signatures=unnamed))
    assert get_total() == 1


@pytest.mark.integration
def test_only_the_survivors_users_and_signer_inherit_the_addressee_edition(scenario, installation):
    db.run(
        update_association_settings,
        scenario.staff,
        choices={"members_get_addressee_edition": True},
        expected_digest="",
    )
    issue, _ = issue_letter(scenario, installation, 0)
    merge(scenario, 0, 1)
    survivor = signatory(scenario, 1)
    link_actor = replace(survivor, grant=SimpleNamespace(round_id=issue.round_id))
    may_read = [
        db.read(service.may_read_edition, actor, issue.id, "addressee")
        for actor in (survivor, link_actor, signatory(scenario, 2))
    ]
    assert may_read == [True, True, False]
