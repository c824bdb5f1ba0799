"""Doubtful approvals are flagged, and can be voided from the status page."""

from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.errors import NotFound
from portal.core.permissions import Role
from portal.members.invitations.answers import accept_invitation
from portal.members.seats.authority import withdraw_authority
from portal.members.seats.service import end_seat, grant_roles, list_seats
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.codes import send_code
from portal.signoffs.requests.grants import declare_authority
from portal.signoffs.tally import list_signoff_history
from portal.signoffs.voiding.service import review_approvals
from tests.support.actors import anonymous_actor
from tests.support.factories import PASSWORD
from tests.support.members.invitations import hand_over, newest_token
from tests.support.queued_mail import list_mail
from tests.support.scenarios.link_signer import get_signer_actor
from tests.support.scenarios.offline_answers import add_user
from tests.support.sessions import client_with
from tests.support.signoffs.requests import (
    EMAIL,
    answer,
    create_account,
    manage,
    send_request,
    start_code_session,
)
from tests.support.signoffs.rounds import REASON, void


def get_seat(scenario, member):
    return db.read(list_seats, scenario.staff, member_id=scenario.member_ids[member])[0]


def list_changes(scenario):
    review = db.read(review_approvals, scenario.staff, view=scenario.now())
    return [change.kind for change in review.signer_changes]


@pytest.mark.integration
def test_approval_without_authority_is_flagged_and_voided_through_pages(site):
    scenario, staff, officer = site.scenario, site.scenario.staff, site.scenario.officers[0]
    scenario.open(deadline=scenario.staff.at + timedelta(days=14))
    scenario.sign(0, "decline", reason="No.")
    approval = scenario.sign(0).signoff
    scenario.carry(1, 2)
    status, path = f"/rounds/{scenario.round.id}", f"/rounds/{scenario.round.id}/approvals/{approval.id}/void"
    assert "Check these signatures" not in site.get(staff, status)
    claim_id = get_seat(scenario, 0).standing.id
    db.run(withdraw_authority, staff, claim_id=claim_id, reason="Never had authority.")
    for actor in (staff, officer):
        assert "Never had authority." in site.get(actor, status)
    assert path in site.get(staff, status)

    assert "will not be reinstated" in site.get(staff, path)
    site.post(staff, path, 422, reason="")
    site.post(staff, path, reason=REASON)
    text = site.get(officer, status)
    assert REASON in text
    assert "will not be reinstated" in text
    assert "Check these signatures" not in text
    voiding = db.read(lambda s, _: list_signoff_history(s, scenario.round.id, approval.member_id), staff)[-1]
    reader = create_account()
    colleague = add_user(reader.name, approval.member_id, roles=[Role.viewer], person_id=reader.id)
    for page in (f"{status}/sign", f"/signoffs/{approval.id}", f"/signoffs/{voiding.id}"):
        text = site.get(colleague, page)
        assert REASON in text
        assert "Withdrew" not in text
    assert REASON not in site.get(site.member(1), f"{status}/sign")
    assert "no longer" in site.get(staff, path)


@pytest.mark.integration
def test_approval_review_distinguishes_removed_signer_from_one_who_left(site):
    scenario = site.scenario
    scenario.open(deadline=scenario.staff.at + timedelta(days=14))
    scenario.carry()
    db.run(end_seat, scenario.staff, seat_id=get_seat(scenario, 0).id)
    db.run(grant_roles, scenario.staff, seat_id=get_seat(scenario, 1).id, roles=[Role.viewer])
    hand_over(scenario.staff, get_seat(scenario, 2))
    db.run(
        accept_invitation,
        anonymous_actor(),
        token=newest_token(),
        name="Successor",
        password=PASSWORD,
    )
    assert sorted(list_changes(scenario)) == ["left", "left", "removed"]
    page = site.get(scenario.officers[0], f"/rounds/{scenario.round.id}")
    assert page.count("signed, but their address was later changed or their access removed") == 1
    assert page.count("is no longer a signer for") == 2


def sign_by_link(app, scenario):
    token = send_request(scenario)
    actor = get_signer_actor(app, scenario, token)
    db.run(declare_authority, actor, round_id=scenario.round.id, title="General Counsel")
    return token, actor, db.run(submit_signoff, actor, submitted=answer(scenario)).signoff


@pytest.mark.variation
@pytest.mark.both_databases
def test_approval_is_flagged_if_signer_is_replaced_but_not_if_link_is_resent(app, vote):
    sign_by_link(app, vote)
    manage(vote, requests.resend_request)
    assert list_changes(vote) == []
    send_request(vote, "right@company.example")
    assert list_changes(vote) == ["removed"]


def test_voiding_approval_revokes_signers_link_and_code_session(app, vote):
    token, _actor, approval = sign_by_link(app, vote)
    client, page = client_with(app, start_code_session(token)), f"/rounds/{vote.round.id}/sign"
    assert client.get(page).status_code == 200
    void(vote, approval, actor=vote.at(vote.staff, datetime.now(UTC)))
    assert client.get(page).status_code != 200
    with pytest.raises(NotFound):
        db.run(send_code, anonymous_actor(), token=token)
    assert {EMAIL, "legal0@example.example"} < set(dict(list_mail("signoffs/voided")))


@pytest.mark.parametrize("is_passed_on", [True, False])
def test_voiding_revokes_successors_link_only_if_voided_signer_chose_them(app, vote, is_passed_on):
    _token, actor, approval = sign_by_link(app, vote)
    send_request(vote, "next@company.example", actor=actor if is_passed_on else None)
    void(vote, approval)
    assert bool(db.read(requests.list_requests, vote.staff, round_id=vote.round.id)) is not is_passed_on


@pytest.mark.variation
def test_void_page_names_who_is_emailed_after_a_change_of_signer(site):
    scenario = site.scenario
    scenario.open(deadline=scenario.staff.at + timedelta(days=14))
    approval = scenario.sign(0).signoff
    send_request(scenario)
    send_request(scenario, "successor@company.example")
    page = site.get(scenario.staff, f"/rounds/{scenario.round.id}/approvals/{approval.id}/void")
    readers = page.partition("emailed to: ")[2].partition("<")[0].strip().split(", ")
    assert ("successor@company.example" in readers, EMAIL in readers) == (True, False)
