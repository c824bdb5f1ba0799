"""What a request's role can and cannot reach, and the evidence that it leaves."""

import json

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Factor, FactorKind
from portal.core.errors import Conflict, Forbidden, NotFound, RateLimitExceeded, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.identity.login.password_reset import JOB, request_password_reset, send_reset_link
from portal.identity.sessions import open_session
from portal.jobs.models import Job
from portal.members.invitations.answers import accept_invitation
from portal.members.invitations.service import invite_person
from portal.members.seats.service import add_seat, list_active_seats, list_person_seats
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.receipts.labels import describe_receipt_authority
from portal.signoffs.receipts.layouts import v2 as layout_v2
from portal.signoffs.receipts.layouts.v2_labels import WordingV2
from portal.signoffs.requests import scope
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.grants import declare_authority
from portal.signoffs.rounds.closing import cancel_round
from portal.tasks import service as tasks
from portal.web.access import PUBLIC, get_endpoint_access
from portal.wiring.current_user import load_user
from portal.works.lists.signed import explain_list_lock
from tests.support.actors import anonymous_actor
from tests.support.client import submit
from tests.support.factories import PASSWORD
from tests.support.queued_mail import read_secret
from tests.support.rows import insert
from tests.support.scenario import create_test_campaign
from tests.support.scenarios.corrections import add_second_staff_user, amend
from tests.support.scenarios.link_signer import actor_at, get_signer_actor
from tests.support.sessions import client_with, ensure_authenticator, start_test_session
from tests.support.signoffs.requests import (
    EMAIL,
    answer,
    create_account,
    dismiss_requests,
    manage,
    open_vote,
    send_request,
    sign,
    start_code_session,
)


def asks_to_sign_in(response):
    return response.status_code == 303 and response.location.startswith("/sign-in")


@pytest.mark.variation
def test_evidence_describes_requested_signers_authority_as_declared_not_verified(app, vote):
    actor = get_signer_actor(app, vote, send_request(vote))
    with pytest.raises(ValidationError):
        db.run(submit_signoff, actor, submitted=answer(vote))
    receipt = sign(vote, actor).document
    evidence = receipt["act"]["evidence"]
    assert (evidence["authority"], evidence["authority_record"]) == ("General Counsel", None)
    assert [factor["kind"] for factor in evidence["signed_in_with"]] == ["email_code"]
    assert evidence["signature_request"]["sent_by"] == "事務 局子"
    printed = dict(layout_v2._list_answer_rows(receipt, WordingV2("en")))
    assert printed["assurance"] == "Standard"
    assert printed["signed_in_with"].startswith("Emailed code")
    labels = [label.render("en") for label, _value in describe_receipt_authority(receipt["act"], "en")]
    assert "Signing authority declared by the signer" in labels
    assert "verified" not in json.dumps([receipt, printed, labels])


@pytest.mark.integration
def test_code_session_is_anonymous_outside_endpoint_allowlist(app, vote):
    """The person's own seats, even as administrator, are not accessible."""
    person = create_account()
    db.run(add_seat, vote.staff, person_id=person.id, member_id=None, roles=[Role.administrator])
    session_grant = start_code_session(send_request(vote))
    ids = {"campaign_id": vote.campaign_id, "round_id": vote.round.id, "letter_id": vote.letter_id}
    reached = set()
    for rule in app.url_map.iter_rules():
        with app.test_request_context() as context:
            context.request.url_rule = rule
            context.request.view_args = {name: ids[name] for name in rule.arguments & ids.keys()}
            if user := load_user(session_grant.token):
                assert (user.roles, user.member_id) == ({Role.signatory}, vote.member_ids[0])
                reached.add((rule.endpoint, get_endpoint_access(rule.endpoint)))
    assert {endpoint for endpoint, _access in reached} <= scope.ALLOWED_ENDPOINTS
    areas = {access.partition(":")[0] for _endpoint, access in reached} - {PUBLIC}
    assert areas == {
        "campaigns",
        "correspondence",
        "drafting",
        "errands",
        "evidence",
        "letters",
        "members",
        "signoffs",
        "works",
    }
    client = client_with(app, session_grant)
    assert client.get(f"/rounds/{vote.round.id}/sign").status_code == 200
    for path in ("/account", "/account/second-factor", "/account/email", "/seats", "/members", "/search"):
        assert asks_to_sign_in(client.get(path)), path


def test_code_session_cannot_access_other_campaign_or_company(app, vote):
    other_receipt = db.run(
        submit_signoff,
        vote.at(vote.signatories[vote.member_ids[1]], anonymous_actor().at),
        submitted=answer(vote, 1),
    )
    campaign_id, letter_id = db.run(create_test_campaign, vote.staff, member_ids=vote.member_ids)
    token = send_request(vote)
    client = client_with(app, start_code_session(token))
    for path in (f"/campaigns/{campaign_id}", f"/campaigns/{campaign_id}/works", f"/drafts/{letter_id}"):
        assert asks_to_sign_in(client.get(path)), path
    assert client.get(f"/signoffs/{other_receipt.signoff.id}").status_code == 404
    actor = get_signer_actor(app, vote, token)
    with pytest.raises(NotFound):
        db.read(campaigns.get_campaign, actor, campaign_id)
    with pytest.raises(NotFound):
        send_request(vote, "friend@company.example", 1, actor=actor)
    send_request(vote, "other@company.example", 1)
    assert list(db.read(requests.list_requests, actor, round_id=vote.round.id)) == vote.member_ids[:1]


@pytest.mark.variation
def test_code_session_cannot_see_task_of_another_campaign(app, vote):
    actor = get_signer_actor(app, vote, send_request(vote))
    columns = {"person_id": actor.person_id, "member_id": actor.member_id, "title": msg("Letter").as_json()}
    task = db.run(lambda session, _actor: insert(session, "errand", **columns, asker={}, steps=[]), actor)
    with pytest.raises(NotFound):
        db.read(tasks.get_task, actor, task_id=task["id"])
    assert db.read(tasks.list_unseen_tasks, actor) == ()


@pytest.mark.parametrize("change", ["revoke", "second factor"])
def test_code_session_ends_on_revocation_or_second_factor_enrolment(app, vote, change):
    session_grant = start_code_session(send_request(vote))
    if change == "revoke":
        manage(vote, dismiss_requests)
    else:
        ensure_authenticator(session_grant.person_id)
    assert asks_to_sign_in(client_with(app, session_grant).get(f"/rounds/{vote.round.id}/sign"))


def test_revoking_request_rejects_answer_in_flight(app, vote):
    actor = get_signer_actor(app, vote, send_request(vote))
    db.run(declare_authority, actor, round_id=vote.round.id, title="General Counsel")
    manage(vote, dismiss_requests)
    with pytest.raises(Forbidden):
        db.run(submit_signoff, actor, submitted=answer(vote))


def test_code_session_actor_cannot_sign_in_new_round(app, vote):
    actor = get_signer_actor(app, vote, send_request(vote))
    db.run(declare_authority, actor, round_id=vote.round.id, title="General Counsel")
    db.run(cancel_round, vote.staff, round_id=vote.round.id, reason="Starting again.")
    with pytest.raises(NotFound):
        db.run(submit_signoff, actor, submitted=answer(open_vote(vote)))


def test_works_delegate_cannot_sign_and_loses_access_when_signer_is_replaced(app, vote):
    token = send_request(
        vote,
        "works@company.example",
        actor=get_signer_actor(app, vote, send_request(vote)),
        use_case=requests.request_works,
    )
    delegate = get_signer_actor(app, vote, token)
    assert delegate.roles == {Role.contributor}
    for attempt in (
        lambda: sign(vote, delegate),
        lambda: send_request(vote, "works@company.example", actor=delegate),
    ):
        with pytest.raises(Forbidden):
            attempt()
    send_request(vote, "other@company.example")
    with pytest.raises(NotFound):
        start_code_session(token)


@pytest.mark.variation
def test_evidence_records_that_signer_forwarded_request(app, vote):
    token = send_request(vote, "chief@company.example", actor=get_signer_actor(app, vote, send_request(vote)))
    request = sign(vote, get_signer_actor(app, vote, token)).document["act"]["evidence"]["signature_request"]
    assert (request["sent_by"], request["sent_by_staff"]) == ("Kana Mori", False)


@pytest.mark.variation
def test_delegation_is_rate_limited(app, vote):
    actor = get_signer_actor(app, vote, send_request(vote))
    for _ in range(5):
        send_request(vote, "works@company.example", actor=actor, use_case=requests.request_works)
    with pytest.raises(RateLimitExceeded):
        send_request(vote, "works@company.example", actor=actor, use_case=requests.request_works)


def test_code_user_gets_password_by_invitation_but_not_by_reset(app, vote):
    person_id = start_code_session(send_request(vote)).person_id
    request_password_reset(anonymous_actor(), email=EMAIL)
    payload = db.read(
        lambda s, _actor: s.scalar(sa.select(Job.payload).where(Job.kind == JOB)), anonymous_actor()
    )
    send_reset_link(vote.staff, payload)
    templates = db.read(
        lambda s, _actor: set(s.scalars(sa.text("SELECT template FROM message"))), anonymous_actor()
    )
    assert "identity/reset" not in templates
    assert db.read(lambda session, _actor: list_person_seats(session, person_id), anonymous_actor()) == ()

    def invite_and_accept(member):
        invitee = {"email": EMAIL, "name": "Kana Mori", "roles": [Role.viewer]}
        db.run(invite_person, vote.staff, **invitee, member_id=vote.member_ids[member])
        token = read_secret("invitation")["path"].rpartition("/")[2]
        return db.run(accept_invitation, anonymous_actor(), token=token, password=PASSWORD)

    assert invite_and_accept(0).person_id == person_id
    with pytest.raises(Conflict, match="Sign in"):
        invite_and_accept(1)


def test_invitation_cannot_take_over_passwordless_account_with_seat(vote):
    seat = db.read(lambda s, _actor: list_active_seats(s, vote.member_ids[1]), vote.staff)[0]
    invitee = {"email": seat.email, "name": "Kana Mori", "roles": [Role.viewer]}
    db.run(invite_person, vote.staff, **invitee, member_id=vote.member_ids[0])
    token = read_secret("invitation")["path"].rpartition("/")[2]
    with pytest.raises(Conflict, match="Sign in"):
        db.run(accept_invitation, anonymous_actor(), token=token, password=PASSWORD)


def test_password_session_gets_signer_role_only_for_requested_email_address(app, vote):
    token = send_request(vote)
    for email, expected in ((EMAIL, {Role.signatory}), ("forwarded@company.example", set())):
        factors = [Factor(FactorKind.password, anonymous_actor().at)]
        session_grant = db.run(
            open_session, anonymous_actor(), person_id=create_account(email).id, factors=factors
        )
        assert actor_at(app, session_grant, f"/sign/{token}").roles == expected


def test_stale_code_session_needs_new_code_to_withdraw(app, vote):
    token = send_request(vote)
    sign(vote, get_signer_actor(app, vote, token))
    client, path = (
        client_with(app, start_code_session(token, minutes=-16)),
        f"/rounds/{vote.round.id}/withdraw",
    )
    fields = {"key": "another-form-key", "shown": "undoes"}
    assert "Check your email" in submit(client, path, **fields).text
    assert submit(client, path, **fields, email_code="wrong").status_code == 422
    assert submit(client, path, **fields, email_code=read_secret("signoffs/code")["code"]).status_code == 303


@pytest.mark.variation
def test_forwarded_link_reveals_no_private_data_and_grants_no_access(app, vote):
    token = send_request(vote)
    signoff_id = sign(vote, get_signer_actor(app, vote, token)).signoff.id
    client, count_sql = app.test_client(), sa.text("SELECT count(*) FROM message")
    before = db.read(lambda session, _actor: session.scalar(count_sql), anonymous_actor())
    page = client.get(f"/sign/{token}")
    client.get(f"/sign/{token}/code")
    assert db.read(lambda session, _actor: session.scalar(count_sql), anonymous_actor()) == before
    assert (page.status_code, page.headers["Referrer-Policy"]) == (200, "strict-origin")
    for private in (EMAIL, signoff_id, "General Counsel"):
        assert private not in page.text
    for path in (
        f"/signoffs/{signoff_id}",
        f"/campaigns/{vote.campaign_id}/works",
        f"/rounds/{vote.round.id}",
    ):
        assert asks_to_sign_in(client.get(path)), path
    assert submit(client, f"/rounds/{vote.round.id}/withdraw", on=f"/sign/{token}").status_code == 401


def test_staff_user_signing_for_company_regains_staff_seat_on_other_pages(app, vote):
    person = create_account()
    db.run(add_seat, vote.staff, person_id=person.id, member_id=None, roles=[Role.case_manager])
    ensure_authenticator(person.id)
    client, page = client_with(app, start_test_session(person.id)), f"/rounds/{vote.round.id}/sign"
    assert client.get(f"/sign/{send_request(vote)}").location == page
    assert "Approve and sign" in client.get(page).text
    assert client.get("/members").status_code == 200
    assert client.get(page).status_code == 404


def test_signed_list_stays_locked_during_an_objection_period(app, vote):
    sign(vote, get_signer_actor(app, vote, send_request(vote)))
    token = send_request(vote, "works@company.example", use_case=requests.request_works)
    amend(vote, actor=add_second_staff_user(vote.staff.at))
    assert db.read(explain_list_lock, get_signer_actor(app, vote, token), vote.campaign_id)
