"""The pages on which entries are merged, sisters named, and a second company of a name is asked about."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.members import service as members
from tests.identity.pages import Browser, small_app
from tests.members.conftest import ASSOCIATION, PASSWORD, inbox, make_member  # noqa: F401
from tests.support.sessions import restore_step_up

pytestmark = pytest.mark.usefixtures("inbox")


@pytest.fixture
def app(database, tmp_path):
    act = system_actor(datetime.now(UTC))
    app = small_app(tmp_path)
    db.run(members.set_association, act, **ASSOCIATION)
    person = db.run(
        identity.create_person, act, email="sakura@alliance.example", name="雲野 さくら", language="en",
        password=PASSWORD,
    )  # fmt: skip
    db.run(members.add_seat, act, person_id=person.id, member_id=None, roles=[Role.case_manager])
    return app


@pytest.fixture
def staff(app):
    browser = Browser(app)
    browser.sign_in("sakura@alliance.example", PASSWORD)
    return browser


@pytest.fixture
def pair(app):
    return make_member(), make_member(slug="mizuki-2", en="Mizuki Music Inc.")


def manager_at(app, member, email="aya@mizuki.example"):
    act = system_actor(datetime.now(UTC))
    person = db.run(
        identity.create_person, act, email=email, name="水城 彩", language="en", password=PASSWORD
    )
    db.run(members.add_seat, act, person_id=person.id, member_id=member.id, roles=[Role.manager])
    browser = Browser(app)
    browser.sign_in(email, PASSWORD)
    return browser


def shown(page):
    return page.split('name="shown"')[1].split('value="')[1].split('"')[0]


def test_from_the_member_to_the_deed(app, staff, pair):
    restore_step_up(app)
    kept, twin = pair
    here = f"/members/{kept.id}/merge"
    assert here in staff.get(f"/members/{kept.id}")
    assert f"{here}?twin={twin.id}" in staff.get(here), "an entry of the same Japanese name is offered"
    assert f"{here}?twin={twin.id}" in staff.get(f"{here}?q=mizuki")
    assert "No members found" in staff.get(f"{here}?q=zzz")
    page = staff.get(f"{here}?twin={twin.id}")
    assert "Name in another language" not in page
    assert 'name="password"' in page
    given = {"twin": twin.id, "shown": shown(page), "page": f"{here}?twin={twin.id}"}
    assert "not be merged" not in page
    assert "Confirm your identity to continue" in staff.post(here, 422, **given)
    assert "Incorrect password" in staff.post(here, 422, **given, password="wrong")
    place = staff.post(here, **given, password=PASSWORD)
    assert place == f"/members/{kept.id}"
    told = staff.get(place)
    assert "Members merged." in told
    assert "Merged members" in told
    answer = staff.client.get(f"/members/{twin.id}")
    assert (answer.status_code, answer.headers["Location"]) == (302, f"/members/{kept.id}")


def test_what_stands_against_it_is_said_and_no_button_is_there(staff, pair):
    kept, twin = pair
    act = system_actor(datetime.now(UTC))

    def numbered(session, _act):
        from portal.members.models import Member

        session.get(Member, kept.id).corporate_number = "7000012050002"
        session.get(Member, twin.id).corporate_number = "3010001076738"

    db.run(numbered, act)
    page = staff.get(f"/members/{kept.id}/merge?twin={twin.id}")
    assert "have different identifiers" in page
    assert "Merge records</button>" not in page
    text = staff.post(
        f"/members/{kept.id}/merge",
        422,
        page=f"/members/{kept.id}/merge",
        twin=twin.id,
        shown=shown_of(kept, twin),
    )
    assert text.count("have different identifiers") == 2


def shown_of(kept, twin):
    from portal.dashboard import member_merge

    return db.read(
        member_merge.preview_member_merge, system_actor(datetime.now(UTC)), kept_id=kept.id, twin_id=twin.id
    ).digest


def test_what_changed_meanwhile_is_shown_again(staff, pair):
    kept, twin = pair
    text = staff.post(
        f"/members/{kept.id}/merge", 422, page=f"/members/{kept.id}/merge", twin=twin.id, shown="old"
    )
    assert "The records have changed" in text
    assert shown(text) == shown_of(kept, twin)


def test_an_entry_that_is_not_there(staff, pair):
    assert "This page does not exist" in staff.get(f"/members/{pair[0].id}/merge?twin={'0' * 32}", 404)
    assert "This page does not exist" in staff.get(f"/members/{'0' * 32}/merge", 404)


def test_sisters(app, staff, pair):
    kept, twin = pair
    here = f"/members/{kept.id}/sisters"
    assert "No affiliates" in staff.get(here)
    assert ">Add</button>" in staff.get(f"{here}?q=mizuki")
    assert "Select a different company" in staff.post(here, 422, do="add", sister=kept.id)
    assert staff.post(here, do="add", sister=twin.id) == here
    assert "Mizuki Music Inc." in staff.get(here)
    assert f"/members/{twin.id}" in staff.get(f"/members/{kept.id}")
    assert "already affiliates" in staff.post(here, 422, do="add", sister=twin.id)
    own = manager_at(app, kept)
    page = own.get(f"/members/{kept.id}")
    assert "Affiliates" in page
    assert f"/members/{twin.id}" not in page, "another company's page is not for them"
    own.get(here, 403)
    staff.post(here, do="remove", sister=twin.id)
    assert "No affiliates" in staff.get(here)
    assert "This page does not exist" in staff.post(here, 404, do="remove", sister=twin.id)


def fields(**changes):
    return {"kind": "company", "name_en": "Other Inc.", "name_ja": "水城音楽出版㈱", "name_kana": "ミズキ", "category": "toys", "country": "JP", "weight": "1", **changes}  # fmt: skip


def test_a_second_company_of_a_name_is_entered_when_said_again(staff, pair):
    before = staff.get("/members").count("/members/0")
    text = staff.post("/members/new", 422, **fields(name_ja="水城音楽出版株式会社"))
    assert "A member with this name already exists" in text
    assert staff.get("/members").count("/members/0") == before
    besides = text.split('name="besides"')[1].split('value="')[1].split('"')[0]
    assert set(besides.split()) == {one.id for one in pair}
    assert staff.post("/members/new", **fields(name_ja="水城音楽出版株式会社"), besides=besides).startswith(
        "/members/"
    )


def test_the_same_number_leads_to_the_member_that_has_it(staff):
    first = make_member(corporate_number="7000012050002")
    text = staff.post("/members/new", 422, **fields(name_ja="別名株式会社", corporate_number="7000012050002"))
    assert "already belongs to" in text
    assert f'href="/members/{first.id}"' in text
    other = make_member(slug="other", en="Other Inc.", ja="別名株式会社", kana="ベツメイ")
    page = f"/members/{other.id}/edit"
    text = staff.post(
        page,
        422,
        **fields(name_ja="別名株式会社", corporate_number="7000012050002"),
        shown=shown(staff.get(page)),
    )
    assert f"/members/{other.id}/merge?twin={first.id}" in text


@pytest.mark.parametrize("path", ["merge", "sisters"])
def test_a_members_people_have_no_such_pages(app, pair, path):
    own = manager_at(app, pair[0])
    own.get(f"/members/{pair[0].id}/{path}", 403)
    own.get(f"/members/{pair[1].id}/{path}", 404)


def test_an_import_says_which_names_are_there_already(staff, pair):
    from io import BytesIO

    table = (
        "slug,name_en,name_ja,name_kana,category,country\n"
        "mizuki,Mizuki Music Publishing Inc.,水城音楽出版株式会社,ミズキ,music,JP\n"
        "new,New Inc.,水城音楽出版㈱,ミズキ,music,JP\n"
        "kaze,Kaze Works Inc.,風工房株式会社,カゼコウボウ,games,JP\n"
    )
    token = staff.token("/members/import")
    answer = staff.client.post(
        "/members/import", data={"csrf_token": token, "file": (BytesIO(table.encode()), "members.csv")}
    )
    assert answer.status_code == 200
    assert answer.text.count(">Duplicate name<") == 1  # mizuki is entered already, and shown as a change
    assert "1 row has the same name as an existing member" in answer.text


def test_a_sisters_people_are_offered_to_staff_only(app, staff, pair):
    kept, twin = pair
    own = manager_at(app, twin)
    manager_at(app, kept, "kaori@mizuki.example")
    here = f"/members/{kept.id}/invite"
    assert "Users at affiliates" not in staff.get(here)
    staff.post(f"/members/{kept.id}/sisters", do="add", sister=twin.id)
    page = staff.get(here)
    assert "Users at affiliates" in page
    person = page.split("/invite?person=")[1].split('"')[0]
    filled = staff.get(f"{here}?person={person}")
    assert 'value="aya@mizuki.example"' in filled
    assert "aya@mizuki.example" not in staff.get(f"{here}?person={'0' * 32}")
    assert "Users at affiliates" not in own.get(f"/members/{twin.id}/invite")
