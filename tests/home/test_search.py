"""Global search: results in any script, limited to what the user may see."""

import re
from dataclasses import dataclass
from datetime import UTC, datetime

import pytest
import sqlalchemy as sa
from flask import Flask
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.actor import Actor, system_actor
from portal.core.i18n.messages import LANGUAGES
from portal.core.ids import new_id
from portal.core.normalization import build_search_text
from portal.core.permissions import Role
from portal.home import search
from portal.home.search import SearchKind
from portal.identity.people.service import create_person, edit_account
from portal.members.registry import service as registry
from portal.members.registry.validation import member_row
from portal.members.seats.service import add_seat, list_person_seats
from portal.signoffs.quorum.rules import NO_MINIMUM, parse_rule
from portal.works.fields.identifiers import Identifier, IdentifierScheme
from portal.works.fields.work import WorkRow
from portal.works.lists.service import replace_rows
from portal.works.search import service as works_search
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.review import return_submission
from portal.works.submissions.service import submit_list
from tests.support.actors import make_actor
from tests.support.db_snapshots import fill_or_restore
from tests.support.html_checks import page, text_of
from tests.support.rows import insert
from tests.support.scenario import build_scenario, new_alphabetic_id
from tests.support.sessions import client_for

AT = datetime(2026, 11, 22, 9, tzinfo=UTC)
CANARY = "カナリア"
OWN = "ツグミ"


@dataclass(frozen=True)
class SearchData:
    """Two members. Records visible to ``mine`` contain ツグミ; all others contain カナリア."""

    staff: Actor
    mine: Actor
    other: Actor
    campaign_id: str
    hidden_id: str
    letter_id: str
    issue_id: str


def create_user(member_id: str | None, name: str, *roles: Role) -> Actor:
    created = db.run(
        create_person, system_actor(AT), email=f"{new_alphabetic_id()}@{'mine' if OWN in name else 'other'}.example",
        name=name, language="en",
    )  # fmt: skip
    db.run(
        add_seat,
        system_actor(AT),
        person_id=created.id,
        member_id=member_id,
        roles=roles,
        authority="Head",
    )
    return make_actor(*roles, member_id=member_id, person_id=created.id, at=AT, person_name=name)


def create_member(name: str, kana: str, slug: str) -> str:
    row = member_row(
        {"name_en": f"{slug} Inc.", "name_ja": name, "name_kana": kana, "slug": slug, "category": "games"}
    )
    return db.run(registry.create_member, system_actor(AT), row=row).id


def create_search_data() -> SearchData:
    scenario = build_scenario(count=1)
    mine_id, other_id = (
        create_member("鶫書房", OWN, "tsugumi"),
        create_member("金糸雀堂", CANARY, "kinshijaku"),
    )
    mine = create_user(mine_id, f"{OWN} 一郎", Role.manager, Role.contributor)
    other = create_user(other_id, f"{CANARY} 二郎", Role.manager, Role.contributor)
    create_user(mine_id, f"{OWN} 三郎", Role.viewer)
    create_user(None, f"{CANARY} 局員", Role.auditor)
    ids = {
        "hidden": new_id(),
        "letter": new_id(),
        "issue": new_id(),
        "round": new_id(),
        "hidden_letter": new_id(),
    }

    def insert_rows(session, _actor) -> None:
        for campaign, title in ((scenario.campaign_id, OWN), (ids["hidden"], CANARY)):
            if title == CANARY:
                insert(session, "campaign", id=campaign, title={"ja": f"{title}の案件"}, addressee={"names": {"en": "Y"}}, summary={},
                       order_rule="gojuon", search_key=build_search_text([f"{title}の案件", "Y"]))  # fmt: skip
            else:
                session.execute(
                    sa.text("UPDATE campaign SET search_key = :k WHERE id = :i"),
                    {"k": build_search_text([f"{title}の案件"]), "i": campaign},
                )
            # File names are searched too, and a generated one would sometimes contain "100".
            fields = {"title": {"ja": f"{title}の証拠"}, "note": {}, "file_name": "a.png"}
            insert(session, "exhibit", campaign_id=campaign, number=7, **fields)
            letter = ids["letter" if title == OWN else "hidden_letter"]
            insert(
                session,
                "letter",
                id=letter,
                campaign_id=campaign,
                number=9,
                languages=["ja"],
                brief={"title": {"ja": "草案"}},
            )
            insert(
                session,
                "revision",
                letter_id=letter,
                number=1,
                document={"subject": {"ja": "古い件名"}, "sections": []},
            )
            insert(
                session,
                "revision",
                letter_id=letter,
                number=2,
                document={"subject": {"ja": f"{title}の件"}, "sections": ["x" * 99]},
            )
        insert(
            session,
            "letter",
            campaign_id=scenario.campaign_id,
            number=10,
            languages=["ja"],
            brief={"title": {"ja": f"{CANARY}の草案"}},
        )
        for member in (mine_id, other_id):
            insert(
                session, "participation", campaign_id=scenario.campaign_id, member_id=member, state="joined"
            )
        insert(session, "participation", campaign_id=ids["hidden"], member_id=other_id, state="joined")
        revision = insert(
            session, "revision", letter_id=ids["letter"], number=3, document={"subject": {"ja": f"{OWN}の件"}}
        )
        frame = {"association": {"names": {}}, "addressee": {"names": {}}}
        insert(
            session,
            "round",
            id=ids["round"],
            letter_id=ids["letter"],
            revision_id=revision["id"],
            frame=frame,
            rule=parse_rule(NO_MINIMUM),
        )
        insert(session, "roll_entry", round_id=ids["round"], member_id=other_id)
        insert(
            session,
            "letter_issue",
            id=ids["issue"],
            letter_id=ids["letter"],
            campaign_id=scenario.campaign_id,
            round_id=ids["round"],
            reference="KNR-2026-0001",
            record={},
            works=[],
            state="sealed",
        )

    db.run(insert_rows, scenario.staff)
    for actor, word in ((mine, OWN), (other, CANARY)):
        target = {"campaign_id": scenario.campaign_id, "member_id": actor.member_id}
        work_rows = [
            WorkRow(
                f"{word}物語",
                reading=word,
                code=f"{word}-1",
                identifiers=(Identifier(IdentifierScheme.isbn, "978-4-08-872509-3", True),),
            ),
            WorkRow("無題"),
        ]
        db.run(replace_rows, actor, **target, rows=work_rows)
        db.run(submit_list, actor, **target, consent="public")
    return SearchData(
        scenario.staff, mine, other, scenario.campaign_id, ids["hidden"], ids["letter"], ids["issue"]
    )


@pytest.fixture
def data(database) -> SearchData:
    return fill_or_restore("search", create_search_data)


def count_hits(actor: Actor, text: str, kind: SearchKind | None = None) -> dict[str, int]:
    results = db.read(search.search_all, actor, text=text, kind=kind)
    return {group.kind.value: group.found for group in results.groups}


ONE_OF_EACH = {"campaigns": 1, "letters": 1, "people": 1, "works": 1, "exhibits": 1}


@pytest.mark.both_databases
@pytest.mark.parametrize(
    "query",
    [
        CANARY,
        "かなりあ",
        "ｶﾅﾘｱ",
        "kanaria",
        "KANARIA",
        "金糸雀",
        "kinshijaku",
        "KNR-2026",
        "knr20260001",
        "局員",
        "other.example",
    ],
)
def test_search_hides_other_members_records(data, query):
    assert count_hits(data.mine, query) == {}
    assert count_hits(data.staff, query) != {}


@pytest.mark.integration
@pytest.mark.parametrize("kind", list(SearchKind))
def test_search_filtered_by_kind_hides_other_members_records(data, kind):
    results = db.read(search.search_all, data.mine, text=CANARY, kind=kind, page=1)
    assert results.groups == ()


@pytest.mark.variation
@pytest.mark.parametrize("query", [OWN, "つぐみ", "ﾂｸﾞﾐ", "tsugumi", "tugumi"])
def test_search_finds_members_own_records_in_any_script(data, query):
    assert count_hits(data.mine, query) == ONE_OF_EACH | {"people": 2}


def test_staff_search_finds_all_members_and_their_records(data):
    assert count_hits(data.staff, CANARY) == {
        "campaigns": 1,
        "letters": 2,
        "members": 1,
        "people": 2,
        "works": 1,
        "exhibits": 1,
    }
    assert count_hits(data.staff, OWN) == ONE_OF_EACH | {"people": 2, "members": 1}


def test_viewer_search_returns_no_people(data):
    viewer = make_actor(Role.viewer, member_id=data.mine.member_id, person_id=data.mine.person_id, at=AT)
    assert count_hits(viewer, OWN) == dict.fromkeys(("campaigns", "letters", "works", "exhibits"), 1)


def test_invited_member_finds_campaign_but_not_letters_or_exhibits(data):
    def reset_to_invited(session, _actor):
        session.execute(
            sa.text("UPDATE participation SET state = 'invited' WHERE member_id = :m"),
            {"m": data.mine.member_id},
        )

    db.run(reset_to_invited, data.staff)
    assert set(count_hits(data.mine, OWN)) == {"campaigns", "people", "works"}


def test_letter_is_found_by_latest_subject_or_by_visible_reference(data):
    assert count_hits(data.staff, "古い件名") == {}
    hit = db.read(search.search_all, data.other, text="KNR-2026-0001").groups[0].hits[0]
    assert (hit.letter.title, hit.issue.reference) == ({"ja": f"{OWN}の件"}, "KNR-2026-0001")
    hit = db.read(search.search_all, data.mine, text=f"{OWN}の件").groups[0].hits[0]
    assert hit.issue is None


@pytest.mark.integration
@pytest.mark.parametrize("query", ["978-4-08-872509-3", "9784088725093", "978 4088725093", "8872509"])
def test_works_are_found_by_identifier_with_or_without_hyphens(data, query):
    assert count_hits(data.staff, query) == {"works": 2}
    assert count_hits(data.mine, query) == {"works": 1}


@pytest.mark.variation
def test_search_finds_submitted_works_for_staff_and_draft_works_for_members(data):
    target = {"campaign_id": data.campaign_id, "member_id": data.mine.member_id}
    latest = db.read(lambda s, _a: get_latest_submission(s, **target), data.staff)
    db.run(return_submission, data.staff, **target, submission_id=latest.id, reason="Mend it.")
    db.run(replace_rows, data.mine, **target, rows=[WorkRow("新しい題")])
    assert count_hits(data.staff, "新しい題") == {}
    assert count_hits(data.mine, "新しい題") == {"works": 1}
    assert count_hits(data.mine, f"{OWN}物語") == {}
    assert count_hits(data.staff, f"{OWN}物語") == {"works": 1}
    db.run(submit_list, data.mine, **target, consent="public")
    assert count_hits(data.staff, "新しい題") == {"works": 1}
    assert count_hits(data.staff, f"{OWN}物語") == {}, "superseded submissions are not searched"


def test_renamed_user_is_found_only_by_new_name(data):
    db.run(edit_account, data.mine, name="渡邊 四郎", language="ja")
    assert count_hits(data.staff, "渡辺") == {"people": 1}
    assert count_hits(data.staff, f"{OWN} 一郎") == {}


def test_search_ranks_closest_match_first_and_paginates_all_hits(data, monkeypatch):
    target = {"campaign_id": data.campaign_id, "member_id": data.other.member_id}
    latest = db.read(lambda s, _a: get_latest_submission(s, **target), data.staff)
    db.run(return_submission, data.staff, **target, submission_id=latest.id, reason="More.")
    many = [WorkRow(f"第{n}話 海の灯台", reading="ウミ") for n in range(1, 46)] + [
        WorkRow("灯台"),
        WorkRow("灯台守"),
    ]
    db.run(replace_rows, data.other, **target, rows=many)
    db.run(submit_list, data.other, **target, consent="public")
    for actor in (data.staff, data.other):
        group = db.read(search.search_all, actor, text="灯台").groups[0]
        assert (group.found, group.more, len(group.hits)) == (47, False, search.RESULTS_PER_KIND)
        assert [hit.row.title for hit in group.hits[:2]] == ["灯台", "灯台守"]
        numbers = [
            hit.number
            for number in (1, 2, 3)
            for hit in db.read(search.search_all, actor, text="灯台", kind=SearchKind.works, page=number)
            .groups[0]
            .hits
        ]
        assert len(numbers) == len(set(numbers)) == 47
        assert (
            db.read(search.search_all, actor, text="灯台", kind=SearchKind.works, page=9).groups[0].hits == ()
        )
    monkeypatch.setattr(works_search, "MAX_RANKED_WORKS", 20)
    group = db.read(search.search_all, data.staff, text="海の灯台").groups[0]
    assert (group.found, group.more) == (20, True)
    group = db.read(search.search_all, data.staff, text="第45話").groups[0]
    assert (group.found, group.more) == (1, False), "found although many works share its bigrams"
    monkeypatch.setattr(works_search, "MAX_RANKED_WORKS", 2)
    assert count_hits(data.staff, "灯台守") == {"works": 1}
    monkeypatch.setattr(works_search, "MAX_RANKED_WORKS", 20)
    group = db.read(search.search_all, data.staff, text="灯台").groups[0]
    assert (group.found, group.more) == (47, False), "bigram hits are counted from the index"


def test_spelling_suggestions_include_only_visible_names(data):
    suggestions = db.read(search.search_all, data.staff, text="kinshijako").instead
    assert {"en": "kinshijaku Inc.", "ja": "金糸雀堂"} in suggestions
    assert db.read(search.search_all, data.mine, text="kinshijako").instead == ()
    suggestions = db.read(search.search_all, data.mine, text="ツグミ 一朗").instead
    assert suggestions
    assert all(CANARY not in "".join(names.values()) for names in suggestions)
    assert db.read(search.search_all, data.staff, text="zqxzqx").instead == ()


@pytest.mark.both_databases
@pytest.mark.integration
@pytest.mark.parametrize("query", ["100%", "カ%リア", "カ_リア", "カ__リア", "カ\\リア", "カ'リア"])
@pytest.mark.asvs("1.2.4")
def test_sql_wildcards_in_search_text_match_nothing(data, query):
    assert count_hits(data.staff, query) == {}


@pytest.mark.parametrize("query", ["%", "_", "\\", "'"])
def test_search_text_of_only_sql_symbols_is_rejected(query):
    assert search.check_search_text(query).render("en") == "Include at least one letter or number."


@pytest.mark.parametrize(
    ("query", "is_invalid"),
    [("x" * 101, True), ("か", True), ("k", True), ("ー", True), ("。、！", True), ("%", True), ("ｶ", True), ("角", False), ("𠮷", False),
     ("ka", False), ("か角", False), ("7", True), ("a b", True), ("x" * 100, False)],
)  # fmt: skip
def test_too_short_or_too_long_search_text_is_rejected(query, is_invalid):
    assert (search.check_search_text(query) is not None) == is_invalid


@pytest.mark.both_databases
@pytest.mark.integration
@given(st.text(max_size=120))
def test_search_validation_and_suggestions_never_raise(text):
    search.check_search_text(text)
    search.find_similar_texts(text, {(SearchKind.members, "x"): "水城 mizuki"})


# --- pages ----------------------------------------------------------------------------------------


@pytest.fixture
def web_data(app) -> SearchData:
    return fill_or_restore("search", create_search_data)


def client_for_actor(app: Flask, actor: Actor):
    """Return a signed-in client for an actor who already has a seat."""
    seats = db.read(lambda s, _a: list_person_seats(s, actor.person_id), actor)
    return client_for(app, actor.person_id, seats[0].id)


def page_text(response, status=200) -> str:
    assert response.status_code == status, response.text
    return text_of(page(response.text))


@pytest.mark.integration
@pytest.mark.parametrize("code", LANGUAGES)
def test_search_page_highlights_hits_and_hides_other_members_records(app, web_data, code):
    staff, mine = client_for_actor(app, web_data.staff), client_for_actor(app, web_data.mine)
    for client in (staff, mine):
        with client.session_transaction() as cookie:
            cookie["language"] = code
        page_text(client.get("/search"))
        assert page_text(client.get("/search?q=%E3%80%82"), 422)
        assert page_text(client.get("/search?q=" + "x" * 101), 422)
        text = page_text(client.get("/search?q=zzzzz"))
        assert "zzzzz" in text
    html = staff.get(f"/search?q={CANARY}").text
    assert f"<mark>{CANARY}</mark>" in html
    assert "<mark>金糸雀</mark>" in staff.get("/search?q=金糸雀").text
    for kind in SearchKind:
        page_text(staff.get(f"/search?q={CANARY}&kind={kind}"))
        page_text(mine.get(f"/search?q={OWN}&kind={kind}&page=2"))
    text = page_text(mine.get(f"/search?q={OWN}"))
    assert f"{OWN}物語" in text
    assert CANARY not in page_text(mine.get("/search?q=無題"))
    text = page_text(mine.get(f"/search?q={CANARY}"))
    assert text.count(CANARY) <= 3, "only the query is echoed"


@pytest.mark.integration
def test_search_hits_link_to_accessible_pages(app, web_data):
    for actor, word in (
        (web_data.staff, CANARY),
        (web_data.staff, OWN),
        (web_data.mine, OWN),
        (web_data.other, OWN),
    ):
        client = client_for_actor(app, actor)
        hrefs = re.findall(r'<li class="hit">\s*<a href="([^"]+)"', client.get(f"/search?q={word}").text)
        assert len(hrefs) > 3 - (actor is web_data.other)
        for href in hrefs:
            path = href.replace("&amp;", "&")
            if any(fragment in path for fragment in ("/status", "/letter")):
                continue  # these rows are stubs; application-wide tests follow such links
            assert client.get(path).status_code == 200, path


def test_search_suggestions_render_as_small_fragment_or_full_page(app, web_data):
    client = client_for_actor(app, web_data.staff)
    page_text(client.get(f"/search/suggest?q={CANARY}"))
    page_text(client.get("/search/suggest"))
    base_client = app.test_client_class.__mro__[1]
    fragment = base_client.open(client, f"/search/suggest?q={CANARY}", headers={"HX-Request": "true"})
    assert 0 < fragment.text.count("<li") <= 8
    assert len(fragment.data) < 5_000
    assert "<html" not in fragment.text
    assert "HX-Request" in fragment.headers["Vary"]
    assert (
        CANARY
        not in base_client.open(
            client_for_actor(app, web_data.mine),
            f"/search/suggest?q={CANARY}",
            headers={"HX-Request": "true"},
        ).text
    )


@pytest.mark.variation
def test_search_query_count_is_independent_of_hit_count(app, web_data):
    client = client_for_actor(app, web_data.staff)

    def count_statements() -> int:
        count = []
        listener = lambda *_: count.append(1)  # noqa: E731
        sa.event.listen(db.get_database().read, "before_cursor_execute", listener)
        client.get("/search?q=雲")
        sa.event.remove(db.get_database().read, "before_cursor_execute", listener)
        return len(count)

    def add_members(first: int, last: int) -> None:
        for n in range(first, last):
            member = create_member(f"雲{n}社", f"クモ{n}", f"kumo-{n}")
            create_user(member, f"雲 {n}", Role.viewer)

    add_members(0, 2)
    count_statements()  # warm the per-process caches
    baseline = count_statements()
    add_members(2, 10)
    assert count_statements() == baseline


@pytest.mark.variation
def test_issued_letter_is_found_by_its_own_recipient(app_and_letter):
    app, issued = app_and_letter
    issued.start_related_letter("Orvane Ltd")
    related = issued.issue_with(0, 2)
    issued.start_related_letter("Vantix Ltd")
    found = client_for(app, issued.scenario.staff.person_id).get("/search?q=orvane").text
    assert (f"/issues/{related.id}" in found, f"/issues/{issued.letter.id}" in found) == (True, False)
    assert "Orvane Ltd" in text_of(page(found))
