"""The member registry, seat and invitation pages."""

import html
import io
import re

import lxml.html
import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.invitations.service import list_invitations
from portal.members.registry.saved_columns import get_saved_columns
from portal.members.registry.service import get_association, list_members
from portal.members.seats.service import list_seats, load_seat
from tests.support import html_checks
from tests.support.client import read_form
from tests.support.factories import PASSWORD, make_member
from tests.support.members.invitations import read_invitation_tokens
from tests.support.members.registry import NOW, sign_in_member_user
from tests.support.sessions import AccountBrowser, restore_step_up

CSV = "slug,name_en,name_ja,name_kana,category,country,contact_email,works\nkumo,Kumo Toys Inc.,くも玩具株式会社,クモガング,toys,JP,legal@kumo.example,3\n"


@pytest.fixture
def anonymous(registry_app):
    return AccountBrowser(registry_app)


def member_fields(**changes):
    return {
        "kind": "company",
        "name_en": "Kumo Toys Inc.",
        "name_ja": "くも玩具株式会社",
        "name_kana": "クモガング",
        "category": "toys",
        "country": "JP",
        "weight": "1",
        **changes,
    }


@pytest.mark.variation
def test_staff_create_edit_and_search_members(registrar):
    assert "No members found" in registrar.get("/members")
    member_path = registrar.post("/members/new", **member_fields())
    assert "くも玩具株式会社" in registrar.get(member_path)
    text = registrar.post("/members/new", 422, **member_fields(country="XX", name_kana=""))
    assert "Kumo Toys Inc." in text
    assert text.count("field-bad") == 1
    digest = registrar.get(member_path + "/edit").split('name="shown"')[1].split('value="')[1].split('"')[0]
    registrar.post(member_path + "/edit", **member_fields(weight="5"), shown=digest)
    assert "Another user has changed this member" in registrar.post(
        member_path + "/edit", 422, **member_fields(weight="6"), shown=digest
    )
    assert "くも玩具" in registrar.get("/members?search=ｸﾓ&category=toys")
    assert "No members found" in registrar.get("/members?search=zzz")
    assert "already belongs" not in registrar.get("/members")


@pytest.mark.variation
def test_member_import_page_previews_changes_before_applying_them(registrar):
    def upload(text, status):
        token = registrar.token("/members/import")
        response = registrar.client.post(
            "/members/import", data={"csrf_token": token, "file": (io.BytesIO(text.encode()), "members.csv")}
        )
        assert response.status_code == status
        html_checks.page(response.get_data(as_text=True))
        return response.get_data(as_text=True)

    assert "line 2, column name_en" in upload(CSV.replace("Kumo Toys Inc.", "#REF!"), 422)
    assert "recognise the country “XX”" in upload(CSV.replace(",JP,", ",XX,"), 200)
    text = upload(CSV, 200)
    assert "Columns that will not be imported: works" in text
    assert text.count(": works") == 1
    assert "No members found" in registrar.get("/members")
    submit_preview(registrar, text)
    assert "くも玩具株式会社" in registrar.get("/members")
    assert "unchanged" in upload(CSV, 200)
    text = upload(CSV.replace(",JP,", ",FR,"), 200)
    assert "<del>JP</del> <ins>FR</ins>" in text
    submit_preview(registrar, text)
    assert "France" in registrar.get("/members?sort=country")
    registrar.post("/members/import/confirm", 404, page="/members/import", table="***", reviewed="x")


def preview_lines(staff, lines):
    data = {"csrf_token": staff.token("/members/import"), "lines": lines}
    return staff.client.post("/members/import", data=data).text


def submit_preview(staff, page, action=None, **changes):
    html_checks.page(page)
    form = lxml.html.fromstring(page).get_element_by_id("import")
    data = read_form(form)
    return staff.client.post(action or form.action, data=data | changes, follow_redirects=True).text


@pytest.mark.variation
@pytest.mark.parametrize(
    ("changes", "result", "count"),
    [
        ({"company-3": "left"}, "Has left", 2),
        ({"company-3": "update"}, "Stays a member", 3),
    ],
)
def test_lapsed_member_leaves_only_through_the_choice_in_the_preview(registrar, changes, result, count):
    submit_preview(registrar, preview_lines(registrar, "Company\nOtter Ltd\nWren Ltd"))
    page = preview_lines(
        registrar, "Company,Status\nOtter Ltd,Active\nWren Ltd,Lapsed\nLark Ltd,Active\nKite Ltd,Lapsed"
    )
    assert (
        page.index("1 to decide · 1 new · 1 unchanged · 1 left out")
        < page.index("Wren")
        < page.index("Apply changes")
    )
    assert f"{result}: Wren Ltd" in submit_preview(registrar, page, **changes)
    assert len(db.read(list_members, system_actor(NOW))) == count


def answer_all(page, answer):
    return dict.fromkeys(lxml.html.fromstring(page).xpath("//input[@type='radio']/@name"), answer)


def list_contacts():
    listed = db.read(list_members, system_actor(NOW))
    return [(one.names, one.contact_name, one.contact_email) for one in listed]


OTTER = "Member code,Company,Contact,Email\nM7,Otter Ltd,Ida Voss,ida@otter.example"


@pytest.mark.variation
@pytest.mark.parametrize(
    ("sheet", "column"),
    [
        ("Company,AGM dinner\nOtter Ltd,Cancelled", "AGM dinner"),
        ("Company,Contact,Email,Signer\nOtter Ltd,Bo Li,bo@otter.example,No", "Contact · Email · Signer"),
        (OTTER.replace("Ida Voss", "Bo Li"), "Contact"),
        (OTTER.replace("Ltd", "Ltd (OWES SUBS)"), "Company"),
        (OTTER.replace("Otter", "OTTER"), "Company"),
    ],
)
def test_import_asks_before_a_change_and_the_right_sheet_undoes_it(registrar, sheet, column):
    submit_preview(registrar, preview_lines(registrar, OTTER))
    before, page = list_contacts(), preview_lines(registrar, sheet)
    assert page.index(f"From the column: {column}") < page.index("Apply changes")
    assert "Answer the questions below" in submit_preview(registrar, page)
    assert "Nothing has been imported" not in submit_preview(registrar, page, **answer_all(page, "no"))
    assert list_contacts() == before
    submit_preview(registrar, page, **answer_all(page, "yes"))
    page = preview_lines(registrar, OTTER)
    submit_preview(registrar, page)
    assert list_contacts() != before
    submit_preview(registrar, page, **answer_all(page, "yes"))
    assert list_contacts() == before


@pytest.mark.variation
def test_import_shows_an_optional_question_that_a_choice_in_a_row_raised(registrar):
    submit_preview(registrar, preview_lines(registrar, OTTER))
    page = preview_lines(registrar, OTTER.replace("Ida Voss,ida@otter", "Bo Lind,bo@billing"))
    submit_preview(registrar, page, **answer_all(page, "yes"))
    page = preview_lines(registrar, OTTER.replace("Otter Ltd", "Rowan Press"))
    assert "Bring them back?" not in page
    page = submit_preview(registrar, page, **{"company-2": "update"})
    assert "Bring them back?" in page
    submit_preview(registrar, page, **answer_all(page, "yes"))
    assert list_contacts() == [({"en": "Rowan Press"}, "Ida Voss", "ida@otter.example")]


@pytest.mark.variation
def test_import_needs_one_answer_for_each_status_and_none_if_first_or_unchanged(registrar):
    active, lapsed = ["Active"] * 200, ["Lapsed", "Resigned", "Expired"] * 10 + ["Active"] * 170
    for statuses, questions, count in (
        (active, 0, 200),
        (active, 0, 200),
        (lapsed, 3, 170),
        (lapsed, 0, 170),
    ):
        rows = [f"Press {n} Ltd,pat@press{n}.example,{status}" for n, status in enumerate(statuses)]
        page = preview_lines(registrar, "\n".join(["Company,Email,Status", *rows]))
        answers = answer_all(page, "yes")
        assert "Nothing has been imported" not in submit_preview(registrar, page, **answers)
        assert (len(answers), len(list_contacts())) == (questions, count)


@pytest.mark.variation
def test_unchanged_companies_are_counted_and_can_be_opened(registrar):
    lines = "Company,Email\nOtter Ltd,ida@otter.example"
    submit_preview(registrar, preview_lines(registrar, lines))
    page = preview_lines(registrar, lines)
    assert "Show 1 company that is unchanged" in page
    assert 'name="person-2-0"' not in page
    assert 'name="person-2-0"' in submit_preview(registrar, page, "/members/import", show_unchanged="1")


def test_import_with_a_changed_status_is_previewed_again_with_its_decisions(registrar):
    page = preview_lines(registrar, "Company,Status\nOtter Ltd,Active\nWren Ltd,Lapsed\nLark Ltd,Active")
    page = submit_preview(registrar, page, current=["Active", "Lapsed"], **{"company-4": "out"})
    assert "Nothing has been imported yet" in page
    submit_preview(registrar, page)
    assert {one.names["en"] for one in db.read(list_members, system_actor(NOW))} == {
        "Otter Ltd",
        "Wren Ltd",
    }


def test_member_import_column_mapping_can_be_changed_and_is_saved(registrar):
    data = "Rights holder,contact_email\nÉtoile Films,\n".encode("cp1252")

    def send(status, previous="", path="/members/import", **fields):
        hidden = re.findall(r'name="(table|reviewed|import-state)"[^>]*? value="([^"]*)"', previous)
        form = {name: html.unescape(value) for name, value in hidden} or {"file": (io.BytesIO(data), "m.csv")}
        response = registrar.client.post(
            path, data={"csrf_token": registrar.token("/members/import"), **form, **fields}
        )
        assert response.status_code == status
        if status != 303:
            html_checks.page(response.text)
        return response.text

    page = send(422)
    assert "No column of member names" in page
    assert "encoding was assumed to be" in page
    assert 'name="encoding"' in send(422, page, encoding="utf-8")
    assert "for one column only" in send(422, page, **{"column-0": "name_en", "column-1": "name_en"})
    page = send(422, page, encoding="cp1252")
    page = send(200, page, **{"column-0": "name_en", "column-1": "contact_email"})
    send(303, page, "/members/import/confirm")
    assert "Étoile Films" in registrar.get("/members")
    saved = db.read(lambda session, _: get_saved_columns(session, "members"), system_actor(NOW))
    assert [*saved.values()] == ["name_en"]
    data = b"Rights holder,contact_email,Country\nLune Films,,FR\n"
    assert "Lune Films" in send(200, send(422), **{"answer-0": "0"})
    data = b"Rights holder,contact_email\nLune Films,\n"
    assert "Lune Films" in send(200)


@pytest.mark.variation
def test_invited_manager_accepts_on_page_and_enrols_second_factor(
    registry_app, registrar, anonymous, tmp_path
):
    member = make_member()
    fields = {
        "email": "aya@mizuki.example",
        "name": "水城 彩",
        "roles": ["viewer", "signatory", "manager"],
        "language": "en",
    }
    assert "basis" in registrar.post(f"/members/{member.id}/invite", 422, **fields)
    assert (
        registrar.post(f"/members/{member.id}/invite", **fields, authority="General Counsel")
        == f"/members/{member.id}"
    )
    (token,) = read_invitation_tokens(tmp_path / "outbox")
    page = registrar.get(f"/members/{member.id}")
    assert "In test inbox" in page
    assert token not in page
    path = f"/invitation/{token}"
    assert "水城音楽出版株式会社" in anonymous.get(path)
    assert "error" in anonymous.post(path, 422, answer="accept", name="水城 彩", password="short")
    assert anonymous.post(path, answer="accept", name="水城 彩", password=PASSWORD) == "/"
    assert "水城 彩" in anonymous.get("/seats")
    assert AccountBrowser(registry_app).client.get(path).location == "/?sign_in=1"
    manager = anonymous
    assert manager.where("/") == "/account/second-factor?next=/"
    assert manager.set_up_second_factor("/account/second-factor?next=/") == "/"
    assert "General Counsel" in manager.get(f"/members/{member.id}")


@pytest.mark.variation
def test_declined_invitation_shows_escaped_reason_to_staff(registry_app, registrar, anonymous, tmp_path):
    member = make_member()
    registrar.post(f"/members/{member.id}/invite", email="x@mizuki.example", roles=["viewer"], language="ja")
    path = f"/invitation/{read_invitation_tokens(tmp_path / 'outbox')[0]}"
    assert anonymous.post(path, answer="decline", reason="<b>Ask</b> 山田") == path
    anonymous.get(path)
    assert "&lt;b&gt;Ask&lt;/b&gt; 山田" in registrar.get(f"/members/{member.id}")


@pytest.mark.variation
def test_staff_resend_and_revoke_invitation_on_member_page(registrar, anonymous, tmp_path):
    member = make_member()
    registrar.post(f"/members/{member.id}/invite", email="x@mizuki.example", roles=["viewer"], language="en")
    actor = system_actor(NOW)
    invitation = db.read(list_invitations, actor, member_id=member.id)[0]
    (old_token,) = read_invitation_tokens(tmp_path / "outbox")
    registrar.post(f"/invitations/{invitation.id}/resend", page=f"/members/{member.id}")
    (new_token,) = set(read_invitation_tokens(tmp_path / "outbox")) - {old_token}
    assert "This link no longer works" in anonymous.get(f"/invitation/{old_token}", 404)
    anonymous.get(f"/invitation/{new_token}")
    registrar.post(f"/invitations/{invitation.id}/revoke", page=f"/members/{member.id}")
    page = anonymous.get(f"/invitation/{new_token}")
    assert "was revoked" in page
    assert "invites you" not in page
    registrar.post(f"/invitations/{invitation.id}/resend", page=f"/members/{member.id}", next="/members")
    assert "already been answered or revoked" in registrar.get("/members")


@pytest.mark.variation
def test_existing_user_accepts_second_seat_and_must_choose_between_seats(registry_app, registrar, tmp_path):
    first, second = make_member(), make_member("b", "B Inc.", "", "")
    browser = sign_in_member_user(registry_app, first, Role.viewer)
    registrar.post(
        f"/members/{second.id}/invite", email="aya@mizuki.example", roles=["viewer"], language="en"
    )
    path = f"/invitation/{read_invitation_tokens(tmp_path / 'outbox')[0]}"
    assert "/sign-in?next=/invitation" in AccountBrowser(registry_app).get(path)
    wrong_user = AccountBrowser(registry_app)
    wrong_user.sign_in("iris@alliance.example", PASSWORD)
    assert "You are signed in as iris@alliance.example" in wrong_user.get(path)
    wrong_user.post(path, 422, answer="accept")
    assert browser.post(path, answer="accept") == "/"
    page = browser.get("/seats")
    assert page.count('name="seat"') == 2
    fresh = AccountBrowser(registry_app)
    fresh.sign_in("aya@mizuki.example", PASSWORD)
    assert fresh.where("/members") == "/seats?next=/members"  # has to choose first
    seat = page.split('name="seat" value="')[1].split('"')[0]
    assert fresh.post("/seats", seat=seat, next="/account") == "/account"
    assert "Acting for" in fresh.get("/account") or "として" in fresh.get("/account")
    assert (
        fresh.client.post("/seats", data={"csrf_token": fresh.token("/seats"), "seat": "0" * 32}).status_code
        == 404
    )


def test_invitee_refers_colleague_and_staff_invite_the_colleague(
    registry_app, registrar, anonymous, tmp_path
):
    member = make_member()
    registrar.post(
        f"/members/{member.id}/invite",
        email="x@mizuki.example",
        name="山田 一郎",
        roles=["viewer"],
        language="ja",
    )
    path = f"/invitation/{read_invitation_tokens(tmp_path / 'outbox')[0]}"
    referral = {
        "answer": "redirect",
        "colleague": "水城 彩",
        "colleague_email": "aya@mizuki.example",
        "why": "法務部です",
    }
    assert "field-bad" in anonymous.post(path, 422, **{**referral, "colleague": ""})
    assert anonymous.post(path, **referral) == path
    assert "We have not contacted your colleague" in anonymous.get(
        path
    ) or "ご紹介いただいた方には" in anonymous.get(path)
    assert len(read_invitation_tokens(tmp_path / "outbox")) == 1  # The colleague has not been emailed.
    home = registrar.get("/")
    assert "山田 一郎 suggested inviting 水城 彩 (aya@mizuki.example) instead." in home
    invitation_path = re.search(
        r'href="(/invitations/[0-9a-f]{32})"[^>]*>\s*Invite suggested colleague', home
    ).group(1)
    assert "anyone with the invitation link could have suggested them" in registrar.get(invitation_path)
    registrar.post(f"{invitation_path}/named", page=invitation_path)
    assert len(read_invitation_tokens(tmp_path / "outbox")) == 2
    assert "suggested inviting" not in registrar.get("/")
    rows = db.read(list_invitations, system_actor(NOW), member_id=member.id)
    assert "山田 一郎" in registrar.get(f"/invitations/{rows[0].id}")  # The history shows the first invitee.


@pytest.mark.variation
def test_invitation_reminders_can_be_turned_off_and_on(registrar, tmp_path):
    member = make_member()
    registrar.post(f"/members/{member.id}/invite", email="x@mizuki.example", roles=["viewer"], language="ja")
    (invitation,) = db.read(list_invitations, system_actor(NOW), member_id=member.id)
    path = f"/invitations/{invitation.id}"
    assert "Next reminder:" in registrar.get(path)
    registrar.post(f"{path}/reminders", page=path, remind="no")
    assert "Reminders off" in registrar.get(path)
    registrar.post(f"{path}/reminders", page=path, remind="yes")
    assert "Next reminder:" in registrar.get(f"/members/{member.id}")
    assert 'value="3, 7, 11"' in registrar.get("/settings/reminders")


def test_correcting_invitation_address_revokes_old_link_and_sends_new_one(registrar, anonymous, tmp_path):
    member = make_member()
    registrar.post(f"/members/{member.id}/invite", email="x@mizuki.example", roles=["viewer"], language="ja")
    (old_token,) = read_invitation_tokens(tmp_path / "outbox")
    (invitation,) = db.read(list_invitations, system_actor(NOW), member_id=member.id)
    path = f"/invitations/{invitation.id}/address"
    assert "Enter a different email address." in registrar.post(path, 422, email="X@mizuki.example", name="")
    assert "not a valid email address" in registrar.post(path, 422, email="nobody", name="")
    registrar.post(path, email="aya@mizuki.example", name="水城 彩")
    anonymous.get(f"/invitation/{old_token}")
    assert "was revoked" in anonymous.get(f"/invitation/{old_token}")
    (new_token,) = set(read_invitation_tokens(tmp_path / "outbox")) - {old_token}
    assert "aya@mizuki.example" in anonymous.get(f"/invitation/{new_token}")


@pytest.mark.variation
def test_seat_page_omits_signatory_role_and_requires_step_up_to_end_seat(registry_app, registrar):
    member = make_member()
    manager = sign_in_member_user(registry_app, member, Role.manager)
    clerk = sign_in_member_user(registry_app, member, Role.viewer, email="clerk@mizuki.example")
    seat = next(
        candidate
        for candidate in db.read(list_seats, system_actor(NOW), member_id=member.id)
        if candidate.email.startswith("clerk")
    )
    path = f"/seats/{seat.id}"
    assert 'value="signatory"' not in manager.get(path)  # There is no checkbox for the signatory role.
    manager.post(path, 422, roles=["viewer", "signatory"], do="save")
    assert db.read(lambda s, _a: load_seat(s, seat.id), system_actor(NOW)).granted == {Role.viewer}
    restore_step_up(registry_app)
    assert 'name="password"' in manager.get(path)
    response = manager.client.post(
        path, data={"csrf_token": manager.token(path), "roles": "viewer", "do": "end"}
    )
    assert response.status_code == 422
    assert 'name="password"' in response.get_data(as_text=True)
    assert "password" in manager.post(path, 422, roles=["viewer"], do="end", password="wrong")
    manager.post(path, roles=["viewer"], do="end", password=PASSWORD)
    assert "/sign-in" in clerk.where("/account")  # Ending a seat ends its sessions.


@pytest.mark.integration
def test_registry_pages_restrict_managers_auditors_and_anonymous_users(registry_app, registrar):
    own, other = make_member(), make_member("b", "B Inc.", "", "")
    manager = sign_in_member_user(registry_app, own, Role.manager)
    manager.get(f"/members/{own.id}")
    manager.get(f"/members/{own.id}/invite")
    for path in (
        f"/members/{other.id}",
        f"/members/{other.id}/invite",
        f"/members/{'0' * 32}",
        f"/seats/{'0' * 32}",
    ):
        manager.get(path, 404)
    for path in (
        "/members",
        "/members/new",
        "/members/import",
        f"/members/{own.id}/edit",
        "/association",
        "/association/edit",
        "/association/invite",
        "/messages",
    ):
        manager.get(path, 403)
    auditor = AccountBrowser(registry_app)
    auditor.sign_in("iris@alliance.example", PASSWORD)
    for path in ("/members", f"/members/{own.id}", "/association", "/messages"):
        auditor.get(path)
    for path in ("/members/new", "/members/import", f"/members/{own.id}/edit", "/association/edit"):
        auditor.get(path, 403)
    for path in ("/members", f"/members/{own.id}", "/seats", "/association", "/account", "/messages"):
        assert "/sign-in" in AccountBrowser(registry_app).where(path)


@pytest.mark.integration
def test_administrator_edits_association_and_invites_staff(registrar):
    assert "架空コンテンツ連合会" in registrar.get("/association/edit")
    text = registrar.get("/association/edit")
    digest = text.split('name="shown"')[1].split('value="')[1].split('"')[0]
    fields = {
        "name_en": "Fictional Content Alliance",
        "code": "FCB",
        "address_en": "1\r\n2",
        "contact": "a@alliance.example",
        "language": "en",
        "order_rule": "category",
    }
    registrar.post("/association/edit", **fields, shown=digest)
    assert "FCB" in registrar.get("/association/edit")
    assert "Another user has changed the association" in registrar.post(
        "/association/edit", 422, **fields, shown=digest
    )
    registrar.post("/association/edit", 422, **{**fields, "code": "x"})

    def settings():
        return db.read(lambda s, _a: get_association(s).settings, system_actor(NOW))

    assert not settings().get("members_get_addressee_edition")
    assert "checked" not in registrar.get("/settings/rules").partition("<main")[2].partition("</main>")[0]
    digest = registrar.get("/settings/rules").split('name="shown"')[1].split('value="')[1].split('"')[0]
    registrar.post("/settings/rules", shown=digest, addressee_edition="y")
    assert settings()["members_get_addressee_edition"] is True
    assert "checked" in registrar.get("/settings/rules").partition("<main")[2].partition("</main>")[0]
    registrar.post(
        "/association/invite", email="new@alliance.example", name="N", roles=["officer"], language="en"
    )
    assert "new@alliance.example" in registrar.get("/association")


@pytest.mark.integration
@pytest.mark.parametrize(
    "path",
    [
        "/members",
        "/members/new",
        "/members/import",
        "/association",
        "/association/edit",
        "/association/invite",
        "/seats",
        "/account",
        "/messages",
        "/inbox",
    ],
)
def test_registry_pages_render_in_japanese(registrar, path):
    registrar.post("/language", page="/account", language="ja", next="/account")
    assert '<html lang="ja"' in registrar.get(path)


@pytest.mark.parametrize(
    ("fields", "is_open"), [({}, False), ({"category": "games"}, True), ({"weight": ""}, True)]
)
def test_add_member_opens_folded_fields_only_for_value_or_error(registrar, fields, is_open):
    defaults = dict(
        lxml.html.fromstring(registrar.get("/members/new")).xpath("//main//form")[0].form_values()
    )
    page = registrar.post("/members/new", 422, **defaults | fields)
    assert bool(lxml.html.fromstring(page).xpath("//details[@open]//*[@name='category']")) is is_open
