"""The signing authority, handover and two-person rule pages."""

import io
from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.registry.service import get_association
from portal.members.seats.authority import get_claim
from portal.members.seats.service import add_seat, list_active_seats, list_seats
from tests.support import html_checks
from tests.support.factories import PASSWORD, give_seat, make_member, make_person
from tests.support.members.authority import HTML, PDF
from tests.support.members.invitations import read_invitation_tokens
from tests.support.members.registry import NOW, sign_in_member_user
from tests.support.sessions import AccountBrowser, restore_step_up


@pytest.fixture
def company(registry_app):
    """Return a member, browsers for its manager and its viewer, and its seats by email address."""
    member = make_member()
    clerk = sign_in_member_user(registry_app, member, Role.viewer, email="clerk@mizuki.example")
    boss = _sign_in_as(registry_app, member, "boss@mizuki.example", "社長 一郎", Role.manager)
    seats = {
        user_seat.email: user_seat
        for user_seat in db.read(list_seats, system_actor(NOW), member_id=member.id)
    }
    return member, boss, clerk, seats


def _sign_in_as(app, member, email, name, *roles):
    from portal.identity.people.service import create_person

    actor = system_actor(NOW)
    person = db.run(create_person, actor, email=email, name=name, language="en", password=PASSWORD)
    db.run(add_seat, actor, person_id=person.id, member_id=member and member.id, roles=roles)
    browser = AccountBrowser(app)
    browser.sign_in(email, PASSWORD)
    return browser


def post_with_files(
    browser, path, status=303, *, page=None, files=(("poa.pdf", PDF),), field="files", **fields
):
    data = {"csrf_token": browser.token(page or path), **fields}
    data[field] = [(io.BytesIO(content), name) for name, content in files]
    response = browser.client.post(path, data=data)
    assert response.status_code == status, response.get_data(as_text=True)[-2_000:]
    if status == 303:
        return response.headers["Location"]
    html_checks.page(response.get_data(as_text=True))
    return response.get_data(as_text=True)


CLAIM = {"kind": "power_of_attorney", "words": "General Counsel", "document_date": "2026-04-01"}
NEXT_YEAR = str(datetime.now(UTC).year + 1)


@pytest.mark.integration
def test_authority_is_claimed_questioned_verified_and_withdrawn_on_pages(registry_app, registrar, company):
    _member, boss, clerk, seats = company
    path = f"/seats/{seats['clerk@mizuki.example'].id}/authority"
    text = post_with_files(boss, path, 422, **{**CLAIM, "document_date": ""})
    assert "Enter the document date" in text
    assert "General Counsel" in text  # The input is retained.
    assert "is not a valid PDF, PNG or JPEG file" in post_with_files(
        boss, path, 422, files=[("poa.pdf", HTML)], **CLAIM
    )
    assert "Select the basis of authority" in post_with_files(boss, path, 422, **{**CLAIM, "kind": "stated"})
    assert "Select the basis of authority" in post_with_files(boss, path, 422, **{**CLAIM, "kind": "emperor"})
    claim_path = post_with_files(boss, path, **CLAIM, valid_until=f"{NEXT_YEAR}-03-31")
    assert "Awaiting verification" in boss.get(claim_path)
    assert 'value="verify"' not in boss.get(claim_path)
    # Staff are notified and ask a question, the manager answers, and staff verify.
    assert "1 request to verify signing authority is pending" in registrar.get("/")
    assert 'href="/authority"' in registrar.get("/members")
    assert claim_path in registrar.get("/authority")
    page = registrar.get(claim_path)
    assert "poa.pdf" in page
    registrar.post(claim_path + "/ask", page=claim_path, **{"ask-question": "Who signed it?"})
    assert "Who signed it?" in boss.get(claim_path)
    stale_digest = page.split('name="decide-shown"')[1].split('value="')[1].split('"')[0]
    post_with_files(
        boss,
        claim_path + "/evidence",
        page=claim_path,
        files=[],
        field="more-files",
        **{"more-answer": "The director."},
    )
    assert "has changed since you opened it" in registrar.post(
        claim_path + "/decide", 422, page=claim_path, do="verify", **{"decide-shown": stale_digest}
    )
    current_digest = (
        registrar.get(claim_path).split('name="decide-shown"')[1].split('value="')[1].split('"')[0]
    )
    assert "Enter a brief reason" in registrar.post(
        claim_path + "/decide", 422, page=claim_path, do="refuse", **{"decide-shown": current_digest}
    )
    registrar.post(claim_path + "/decide", page=claim_path, do="verify", **{"decide-shown": current_digest})
    assert "確認済み" in clerk.get(claim_path)
    assert NEXT_YEAR in registrar.get(claim_path)
    assert "to verify signing authority" not in registrar.get("/")
    assert "General Counsel" in clerk.get("/seats")
    # The manager withdraws the authority.
    assert "Enter a brief reason" in boss.post(claim_path + "/withdraw", 422, page=claim_path)
    boss.post(claim_path + "/withdraw", page=claim_path, **{"withdraw-reason": "She left."})
    assert "She left." in registrar.get(claim_path)
    assert "/sign-in" in clerk.where("/account")  # signed out


@pytest.mark.integration
def test_evidence_is_served_as_attachment_to_authorized_users_only(registry_app, registrar, company):
    member, boss, _clerk, seats = company
    claim_path = post_with_files(
        boss, f"/seats/{seats['clerk@mizuki.example'].id}/authority", files=[("委任状.html", PDF)], **CLAIM
    )
    file_id = boss.get(claim_path).split(f'href="{claim_path}/files/')[1].split('"')[0]
    response = registrar.client.get(f"{claim_path}/files/{file_id}")
    assert response.data == PDF
    assert response.headers["Content-Type"] == "application/octet-stream"
    assert response.headers["Content-Disposition"].startswith("attachment")
    assert "%E5%A7%94%E4%BB%BB%E7%8A%B6.html.pdf" in response.headers["Content-Disposition"]
    assert response.headers["X-Content-Type-Options"] == "nosniff"
    outsider = _sign_in_as(
        registry_app, make_member("b", "B Inc.", "", ""), "spy@b.example", "Spy", Role.manager
    )
    colleague = _sign_in_as(registry_app, member, "c@mizuki.example", "Colleague", Role.contributor)
    for other in (outsider, colleague):
        assert other.client.get(f"{claim_path}/files/{file_id}").status_code == 404
        other.get(claim_path, 404)
    assert registrar.client.get(f"{claim_path}/files/{'0' * 32}").status_code == 404
    assert AccountBrowser(registry_app).client.get(f"{claim_path}/files/{file_id}").status_code == 303


@pytest.mark.variation
def test_claim_verify_and_withdraw_forms_require_step_up(registry_app, registrar, company):
    _member, boss, _clerk, seats = company
    restore_step_up(registry_app)
    path = f"/seats/{seats['clerk@mizuki.example'].id}/authority"
    assert 'name="password"' in boss.get(path)
    assert "password" in post_with_files(boss, path, 422, **CLAIM)
    claim_path = post_with_files(boss, path, **CLAIM, password=PASSWORD)
    current_digest = (
        registrar.get(claim_path).split('name="decide-shown"')[1].split('value="')[1].split('"')[0]
    )
    registrar.post(
        claim_path + "/decide", 422, page=claim_path, do="verify", **{"decide-shown": current_digest}
    )
    assert "Incorrect password" in registrar.post(
        claim_path + "/decide",
        422,
        page=claim_path,
        do="verify",
        **{"decide-shown": current_digest, "decide-password": "wrong"},
    )
    assert "Awaiting verification" in registrar.get(claim_path)
    registrar.post(
        claim_path + "/decide",
        page=claim_path,
        do="verify",
        **{"decide-shown": current_digest, "decide-password": PASSWORD},
    )
    boss.post(claim_path + "/withdraw", 422, page=claim_path, **{"withdraw-reason": "x"})


def test_authority_pages_block_self_claim_self_verification_and_wrong_roles(registry_app, registrar, company):
    _member, boss, clerk, seats = company
    boss.get("/authority", 403)
    own_seat_path = f"/seats/{seats['boss@mizuki.example'].id}"
    assert "/authority" not in boss.get(own_seat_path).split("<main")[1].split("</main>")[0]
    assert "your own signing authority" in post_with_files(boss, own_seat_path + "/authority", 422, **CLAIM)
    claim_path = post_with_files(registrar, f"/seats/{seats['clerk@mizuki.example'].id}/authority", **CLAIM)
    page = registrar.get(claim_path)
    assert 'value="verify"' not in page  # The claimant cannot verify.
    assert "cannot verify a request that you submitted" in _post_verification(registrar, claim_path)
    auditor = AccountBrowser(registry_app)
    auditor.sign_in("iris@alliance.example", PASSWORD)
    auditor.get(claim_path)
    auditor.get("/authority", 403)
    clerk.get(f"/seats/{seats['clerk@mizuki.example'].id}/authority", 404)


def _post_verification(browser, claim_path):
    token = browser.token("/account")
    digest = db.read(get_claim, system_actor(NOW), claim_id=claim_path[-32:]).digest
    response = browser.client.post(
        claim_path + "/decide",
        data={"decide-csrf_token": token, "csrf_token": token, "decide-shown": digest, "do": "verify"},
    )
    return response.get_data(as_text=True)


@pytest.mark.integration
def test_sole_manager_hands_over_seat_on_page_and_is_signed_out(registry_app, registrar, company, tmp_path):
    member, boss, _clerk, seats = company
    seat_path = f"/seats/{seats['boss@mizuki.example'].id}"
    assert "only company admin" in boss.get(seat_path)
    assert "only company admin" in boss.post(seat_path, 422, do="end")
    boss.post(seat_path + "/hand-over", 422, email="boss@mizuki.example", name="B")
    assert (
        boss.post(seat_path + "/hand-over", email="next@mizuki.example", name="次 花子")
        == f"/members/{member.id}"
    )
    assert "next@mizuki.example has been invited" in boss.get(seat_path)
    link = f"/invitation/{read_invitation_tokens(tmp_path / 'outbox')[-1]}"
    successor = AccountBrowser(registry_app)
    successor.post(link, answer="accept", name="次 花子", password=PASSWORD)
    assert "/sign-in" in boss.where("/account")
    people = db.read(list_seats, system_actor(NOW), member_id=member.id)
    assert ("次 花子", {Role.manager}) in [(user_seat.person_name, user_seat.roles) for user_seat in people]


def test_rules_page_enables_two_person_rule(registrar):
    text = registrar.get("/settings/rules")
    digest = text.split('name="shown"')[1].split('value="')[1].split('"')[0]
    registrar.post("/settings/rules", shown=digest, two_people="y")
    assert db.read(lambda s, _a: get_association(s).settings["two_people"], system_actor(NOW)) is True


@pytest.mark.variation
@pytest.mark.parametrize(
    ("by_staff", "basis", "can_sign"),
    [(True, "Director", True), (True, " ", False), (False, "Director", False)],
)
def test_only_staff_can_authorize_successor(
    registry_app, registrar, company, tmp_path, by_staff, basis, can_sign
):
    member, boss, _clerk, _seats = company
    seat = give_seat(make_person("signer@mizuki.example", "Bo Bell"), member, Role.signatory, authority="CEO")
    browser, path = registrar if by_staff else boss, f"/seats/{seat.id}/hand-over"
    assert ('value="Named as the company’s signer"' in browser.get(path)) == by_staff
    browser.post(path, email="next@mizuki.example", name="Nao Oda", authority=basis)
    link = f"/invitation/{read_invitation_tokens(tmp_path / 'outbox')[-1]}"
    AccountBrowser(registry_app).post(link, answer="accept", name="Nao Oda", password=PASSWORD)
    signers = [user for user in db.fetch(list_active_seats, member.id) if Role.signatory in user.roles]
    assert [(user.person_name, user.standing.vouched) for user in signers] == [("Nao Oda", True)] * can_sign
