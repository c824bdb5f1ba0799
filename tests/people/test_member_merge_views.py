"""The pages for merging members, managing affiliates and confirming a duplicate name."""

from datetime import UTC, datetime
from io import BytesIO

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.members.seats.service import add_seat
from tests.support.factories import (
    PASSWORD,
    create_association,
    give_seat,
    make_account,
    make_member,
)
from tests.support.sessions import AccountBrowser, restore_step_up

pytestmark = pytest.mark.usefixtures("inbox")


@pytest.fixture
def staffed_app(app):
    create_association()
    give_seat(make_account("sakura@alliance.example", "雲野 さくら"), None, Role.case_manager)
    return app


@pytest.fixture
def staff(staffed_app):
    browser = AccountBrowser(staffed_app)
    browser.sign_in("sakura@alliance.example", PASSWORD)
    return browser


@pytest.fixture
def pair(staffed_app):
    """Return two members with the same Japanese name."""
    return make_member(), make_member(slug="mizuki-2", en="Mizuki Music Inc.")


def sign_in_manager(app, member, email="aya@mizuki.example"):
    actor = system_actor(datetime.now(UTC))
    person = db.run(create_person, actor, email=email, name="水城 彩", language="en", password=PASSWORD)
    db.run(add_seat, actor, person_id=person.id, member_id=member.id, roles=[Role.manager])
    browser = AccountBrowser(app)
    browser.sign_in(email, PASSWORD)
    return browser


def digest_in_form(page):
    return page.split('name="shown"')[1].split('value="')[1].split('"')[0]


@pytest.mark.variation
def test_staff_can_merge_members_in_browser_after_confirming_password(staffed_app, staff, pair):
    restore_step_up(staffed_app)
    target, duplicate = pair
    path = f"/members/{target.id}/merge"
    assert path in staff.get(f"/members/{target.id}")
    assert f"{path}?twin={duplicate.id}" in staff.get(path), "an entry of the same Japanese name is offered"
    assert f"{path}?twin={duplicate.id}" in staff.get(f"{path}?q=mizuki")
    assert "No members found" in staff.get(f"{path}?q=zzz")
    page = staff.get(f"{path}?twin={duplicate.id}")
    assert "Name in another language" not in page
    assert 'name="password"' in page
    form = {"twin": duplicate.id, "shown": digest_in_form(page), "page": f"{path}?twin={duplicate.id}"}
    assert "not be merged" not in page
    assert "Confirm your identity to continue" in staff.post(path, 422, **form)
    assert "Incorrect password" in staff.post(path, 422, **form, password="wrong")
    location = staff.post(path, **form, password=PASSWORD)
    assert location == f"/members/{target.id}"
    member_page = staff.get(location)
    assert "Members merged." in member_page
    assert "Merged members" in member_page
    response = staff.client.get(f"/members/{duplicate.id}")
    assert (response.status_code, response.headers["Location"]) == (302, f"/members/{target.id}")


@pytest.mark.variation
def test_blocked_merge_shows_reason_and_hides_button(staff, pair):
    target, duplicate = pair
    actor = system_actor(datetime.now(UTC))

    def set_numbers(session, _actor):
        from portal.members.models import Member

        session.get(Member, target.id).corporate_number = "7000012050002"
        session.get(Member, duplicate.id).corporate_number = "3010001076738"

    db.run(set_numbers, actor)
    page = staff.get(f"/members/{target.id}/merge?twin={duplicate.id}")
    assert "have different identifiers" in page
    assert "Merge records</button>" not in page
    text = staff.post(
        f"/members/{target.id}/merge",
        422,
        page=f"/members/{target.id}/merge",
        twin=duplicate.id,
        shown=preview_digest(target, duplicate),
    )
    assert text.count("have different identifiers") == 2


def preview_digest(kept, duplicate):
    from portal.people import member_merge

    return db.read(
        member_merge.preview_member_merge,
        system_actor(datetime.now(UTC)),
        kept_id=kept.id,
        twin_id=duplicate.id,
    ).digest


def test_stale_merge_form_is_redisplayed_with_current_preview(staff, pair):
    """The ``twin`` field is the duplicate member, and ``shown`` the digest of the preview on the page."""
    target, duplicate = pair
    text = staff.post(
        f"/members/{target.id}/merge",
        422,
        page=f"/members/{target.id}/merge",
        twin=duplicate.id,
        shown="old",
    )
    assert "The records have changed" in text
    assert digest_in_form(text) == preview_digest(target, duplicate)


@pytest.mark.variation
def test_merge_page_for_unknown_member_returns_404(staff, pair):
    assert "This page does not exist" in staff.get(f"/members/{pair[0].id}/merge?twin={'0' * 32}", 404)
    assert "This page does not exist" in staff.get(f"/members/{'0' * 32}/merge", 404)


def test_only_staff_can_add_and_remove_affiliates(staffed_app, staff, pair):
    member, affiliate = pair
    path = f"/members/{member.id}/sisters"
    assert "No affiliates" in staff.get(path)
    assert ">Add</button>" in staff.get(f"{path}?q=mizuki")
    assert "Select a different company" in staff.post(path, 422, do="add", sister=member.id)
    assert staff.post(path, do="add", sister=affiliate.id) == path
    assert "Mizuki Music Inc." in staff.get(path)
    assert f"/members/{affiliate.id}" in staff.get(f"/members/{member.id}")
    assert "already affiliates" in staff.post(path, 422, do="add", sister=affiliate.id)
    manager = sign_in_manager(staffed_app, member)
    page = manager.get(f"/members/{member.id}")
    assert "Affiliates" in page
    assert f"/members/{affiliate.id}" not in page, "another company's page is not linked"
    manager.get(path, 403)
    staff.post(path, do="remove", sister=affiliate.id)
    assert "No affiliates" in staff.get(path)
    assert "This page does not exist" in staff.post(path, 404, do="remove", sister=affiliate.id)


def member_form(**changes):
    return {
        "kind": "company",
        "name_en": "Other Inc.",
        "name_ja": "水城音楽出版㈱",
        "name_kana": "ミズキ",
        "category": "toys",
        "country": "JP",
        "weight": "1",
        **changes,
    }


def test_member_with_duplicate_name_is_created_only_after_confirmation(staff, pair):
    before = staff.get("/members").count("/members/0")
    text = staff.post("/members/new", 422, **member_form(name_ja="水城音楽出版株式会社"))
    assert "A member with this name already exists" in text
    assert staff.get("/members").count("/members/0") == before
    namesake_ids = text.split('name="besides"')[1].split('value="')[1].split('"')[0]
    assert set(namesake_ids.split()) == {member.id for member in pair}
    assert staff.post(
        "/members/new", **member_form(name_ja="水城音楽出版株式会社"), besides=namesake_ids
    ).startswith("/members/")


@pytest.mark.variation
def test_duplicate_corporate_number_error_links_to_existing_member(staff):
    first = make_member(corporate_number="7000012050002")
    text = staff.post(
        "/members/new", 422, **member_form(name_ja="別名株式会社", corporate_number="7000012050002")
    )
    assert "already belongs to" in text
    assert f'href="/members/{first.id}"' in text
    other = make_member(slug="other", en="Other Inc.", ja="別名株式会社", kana="ベツメイ")
    page = f"/members/{other.id}/edit"
    text = staff.post(
        page,
        422,
        **member_form(name_ja="別名株式会社", corporate_number="7000012050002"),
        shown=digest_in_form(staff.get(page)),
    )
    assert f"/members/{other.id}/merge?twin={first.id}" in text


@pytest.mark.variation
@pytest.mark.parametrize("path", ["merge", "sisters"])
def test_member_users_cannot_open_merge_or_affiliate_pages(staffed_app, pair, path):
    manager = sign_in_manager(staffed_app, pair[0])
    manager.get(f"/members/{pair[0].id}/{path}", 403)
    manager.get(f"/members/{pair[1].id}/{path}", 404)


def test_member_import_preview_flags_duplicate_names(staff, pair):

    table = (
        "slug,name_en,name_ja,name_kana,category,country\n"
        "mizuki,Mizuki Music Publishing Inc.,水城音楽出版株式会社,ミズキ,music,JP\n"
        "new,New Inc.,水城音楽出版㈱,ミズキ,music,JP\n"
        "kaze,Kaze Works Inc.,風工房株式会社,カゼコウボウ,games,JP\n"
    )
    token = staff.token("/members/import")
    response = staff.client.post(
        "/members/import", data={"csrf_token": token, "file": (BytesIO(table.encode()), "members.csv")}
    )
    assert response.status_code == 200
    assert response.text.count("This member already appears on line 2.") == 1


def test_invite_page_suggests_affiliate_users_to_staff_only(staffed_app, staff, pair):
    member, affiliate = pair
    manager = sign_in_manager(staffed_app, affiliate)
    sign_in_manager(staffed_app, member, "kaori@mizuki.example")
    path = f"/members/{member.id}/invite"
    assert "Users at affiliates" not in staff.get(path)
    staff.post(f"/members/{member.id}/sisters", do="add", sister=affiliate.id)
    page = staff.get(path)
    assert "Users at affiliates" in page
    person = page.split("/invite?person=")[1].split('"')[0]
    filled = staff.get(f"{path}?person={person}")
    assert 'value="aya@mizuki.example"' in filled
    assert "aya@mizuki.example" not in staff.get(f"{path}?person={'0' * 32}")
    assert "Users at affiliates" not in manager.get(f"/members/{affiliate.id}/invite")


def test_member_import_preview_warns_that_a_new_member_may_be_a_renamed_one(staff):
    make_member("duinroos", "Duinroos B.V.", "", "", contact_email="daan@duinroos.example")
    table = BytesIO(b"Company,Email\nHelmgras B.V.,Daan@duinroos.example\nZwaluw B.V.,\n")
    data = {"csrf_token": staff.token("/members/import"), "file": (table, "members.csv")}
    assert staff.client.post("/members/import", data=data).text.count("If the company was renamed") == 1
