"""Pages of authority, handover and the association's choice, as people use them."""

import io
from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members import service as members
from tests.identity.pages import Browser, PageValidator
from tests.members.conftest import PASSWORD, PDF, make_member, read_invitation_tokens
from tests.members.test_authority_rules import HTML
from tests.members.views.test_registry import NOW, app, person_at, staff  # noqa: F401 - fixtures
from tests.support.sessions import restore_step_up


@pytest.fixture
def firm(app):  # noqa: F811
    member = make_member()
    clerk = person_at(app, member, Role.viewer, email="clerk@mizuki.example")
    boss = _person(app, member, "boss@mizuki.example", "社長 一郎", Role.manager)
    seats = {one.email: one for one in db.read(members.list_seats, system_actor(NOW), member_id=member.id)}
    return member, boss, clerk, seats


def _person(app, member, email, name, *roles):  # noqa: F811
    from portal.identity import service as identity

    act = system_actor(NOW)
    person = db.run(identity.create_person, act, email=email, name=name, language="en", password=PASSWORD)
    db.run(members.add_seat, act, person_id=person.id, member_id=member and member.id, roles=roles)
    browser = Browser(app)
    browser.sign_in(email, PASSWORD)
    return browser


def send(browser, path, status=303, *, page=None, files=(("poa.pdf", PDF),), field="files", **fields):
    data = {"csrf_token": browser.token(page or path), **fields}
    data[field] = [(io.BytesIO(content), name) for name, content in files]
    answer = browser.client.post(path, data=data)
    assert answer.status_code == status, answer.get_data(as_text=True)[-2_000:]
    if status == 303:
        return answer.headers["Location"]
    PageValidator(answer.get_data(as_text=True))
    return answer.get_data(as_text=True)


CLAIM = {"kind": "power_of_attorney", "words": "General Counsel", "document_date": "2026-04-01"}
NEXT_YEAR = str(datetime.now(UTC).year + 1)


def test_from_claim_to_withdrawal(app, staff, firm):  # noqa: F811
    _member, boss, clerk, seats = firm
    path = f"/seats/{seats['clerk@mizuki.example'].id}/authority"
    text = send(boss, path, 422, **{**CLAIM, "document_date": ""})
    assert "Enter the document date" in text
    assert "General Counsel" in text  # nothing is lost
    assert "is not a valid PDF, PNG or JPEG file" in send(boss, path, 422, files=[("poa.pdf", HTML)], **CLAIM)
    assert "Select the basis of authority" in send(boss, path, 422, **{**CLAIM, "kind": "stated"})
    assert "Select the basis of authority" in send(boss, path, 422, **{**CLAIM, "kind": "emperor"})
    place = send(boss, path, **CLAIM, valid_until=f"{NEXT_YEAR}-03-31")
    assert "Awaiting verification" in boss.get(place)
    assert 'value="verify"' not in boss.get(place)
    # staff is told, asks, the manager answers, staff verifies
    assert "1 request to verify signing authority is pending" in staff.get("/")
    assert place in staff.get("/authority")
    page = staff.get(place)
    assert "poa.pdf" in page
    staff.post(place + "/ask", page=place, **{"ask-question": "Who signed it?"})
    assert "Who signed it?" in boss.get(place)
    stale = page.split('name="decide-shown"')[1].split('value="')[1].split('"')[0]
    send(
        boss,
        place + "/evidence",
        page=place,
        files=[],
        field="more-files",
        **{"more-answer": "The director."},
    )
    assert "has changed since you opened it" in staff.post(
        place + "/decide", 422, page=place, do="verify", **{"decide-shown": stale}
    )
    now = staff.get(place).split('name="decide-shown"')[1].split('value="')[1].split('"')[0]
    assert "Enter a brief reason" in staff.post(
        place + "/decide", 422, page=place, do="refuse", **{"decide-shown": now}
    )
    staff.post(place + "/decide", page=place, do="verify", **{"decide-shown": now})
    assert "確認済み" in clerk.get(place)
    assert NEXT_YEAR in staff.get(place)
    assert "to verify signing authority" not in staff.get("/")
    assert "General Counsel" in clerk.get("/seats")
    # and taken back
    assert "Enter a brief reason" in boss.post(place + "/withdraw", 422, page=place)
    boss.post(place + "/withdraw", page=place, **{"withdraw-reason": "She left."})
    assert "She left." in staff.get(place)
    assert "/sign-in" in clerk.where("/account")  # signed out


def test_a_document_is_a_download_and_nothing_else(app, staff, firm):  # noqa: F811
    member, boss, _clerk, seats = firm
    place = send(
        boss, f"/seats/{seats['clerk@mizuki.example'].id}/authority", files=[("委任状.html", PDF)], **CLAIM
    )
    address = boss.get(place).split(f'href="{place}/files/')[1].split('"')[0]
    answer = staff.client.get(f"{place}/files/{address}")
    assert answer.data == PDF
    assert answer.headers["Content-Type"] == "application/octet-stream"
    assert answer.headers["Content-Disposition"].startswith("attachment")
    assert "%E5%A7%94%E4%BB%BB%E7%8A%B6.html.pdf" in answer.headers["Content-Disposition"]
    assert answer.headers["X-Content-Type-Options"] == "nosniff"
    stranger = _person(app, make_member("b", "B Inc.", "", ""), "spy@b.example", "Spy", Role.manager)
    colleague = _person(app, member, "c@mizuki.example", "Colleague", Role.contributor)
    for other in (stranger, colleague):
        assert other.client.get(f"{place}/files/{address}").status_code == 404
        other.get(place, 404)
    assert staff.client.get(f"{place}/files/{'0' * 32}").status_code == 404
    assert Browser(app).client.get(f"{place}/files/{address}").status_code == 303


def test_the_steps_ask_for_a_proof(app, staff, firm):  # noqa: F811
    _member, boss, _clerk, seats = firm
    restore_step_up(app)
    path = f"/seats/{seats['clerk@mizuki.example'].id}/authority"
    assert 'name="password"' in boss.get(path)
    assert "password" in send(boss, path, 422, **CLAIM)
    place = send(boss, path, **CLAIM, password=PASSWORD)
    now = staff.get(place).split('name="decide-shown"')[1].split('value="')[1].split('"')[0]
    staff.post(place + "/decide", 422, page=place, do="verify", **{"decide-shown": now})
    assert "Incorrect password" in staff.post(
        place + "/decide", 422, page=place, do="verify", **{"decide-shown": now, "decide-password": "wrong"}
    )
    assert "Awaiting verification" in staff.get(place)
    staff.post(
        place + "/decide", page=place, do="verify", **{"decide-shown": now, "decide-password": PASSWORD}
    )
    boss.post(place + "/withdraw", 422, page=place, **{"withdraw-reason": "x"})


def test_who_may_not_press_what(app, staff, firm):  # noqa: F811
    _member, boss, clerk, seats = firm
    boss.get("/authority", 403)
    mine = f"/seats/{seats['boss@mizuki.example'].id}"
    assert "/authority" not in boss.get(mine).split("<main")[1].split("</main>")[0]
    assert "your own signing authority" in send(boss, mine + "/authority", 422, **CLAIM)
    place = send(staff, f"/seats/{seats['clerk@mizuki.example'].id}/authority", **CLAIM)
    page = staff.get(place)
    assert 'value="verify"' not in page  # whoever claims does not verify
    assert "cannot verify a request that you submitted" in _decide(staff, place)
    auditor = Browser(app)
    auditor.sign_in("iris@alliance.example", PASSWORD)
    auditor.get(place)
    auditor.get("/authority", 403)
    clerk.get(f"/seats/{seats['clerk@mizuki.example'].id}/authority", 404)


def _decide(browser, place):
    token = browser.token("/account")
    digest = db.read(members.get_claim, system_actor(NOW), claim_id=place[-32:]).digest
    answer = browser.client.post(
        place + "/decide",
        data={"decide-csrf_token": token, "csrf_token": token, "decide-shown": digest, "do": "verify"},
    )
    return answer.get_data(as_text=True)


def test_handing_over(app, staff, firm, tmp_path):  # noqa: F811
    member, boss, _clerk, seats = firm
    seat = f"/seats/{seats['boss@mizuki.example'].id}"
    assert "only company admin" in boss.get(seat)
    assert "only company admin" in boss.post(seat, 422, do="end")
    boss.post(seat + "/hand-over", 422, email="boss@mizuki.example", name="B")
    assert (
        boss.post(seat + "/hand-over", email="next@mizuki.example", name="次 花子") == f"/members/{member.id}"
    )
    assert "next@mizuki.example has been invited" in boss.get(seat)
    link = f"/invitation/{read_invitation_tokens(tmp_path / 'outbox')[-1]}"
    stranger = Browser(app)
    stranger.post(link, answer="accept", name="次 花子", password=PASSWORD)
    assert "/sign-in" in boss.where("/account")
    people = db.read(members.list_seats, system_actor(NOW), member_id=member.id)
    assert ("次 花子", {Role.manager}) in [(one.person_name, one.roles) for one in people]


def test_the_association_wants_two_people(staff):  # noqa: F811
    text = staff.get("/association/edit")
    shown = text.split('name="shown"')[1].split('value="')[1].split('"')[0]
    fields = {"name_en": "Fictional Content Alliance", "code": "FCA", "contact": "a@alliance.example", "language": "en", "order_rule": "gojuon"}  # fmt: skip
    staff.post("/association/edit", **fields, shown=shown, two_people="y")
    assert db.read(lambda s, _a: members.get_association(s).settings["two_people"], system_actor(NOW)) is True
