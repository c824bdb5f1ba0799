"""Sortable, filterable, paginated tables: query parsing and the pages that use them."""

import re
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest
import sqlalchemy as sa
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import answer_invitation, invite_members
from portal.core.actor import system_actor
from portal.core.i18n.messages import LANGUAGES
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.members.registry.service import create_member, list_members
from portal.members.registry.spreadsheet import read_members_csv
from portal.members.registry.validation import member_row
from portal.web.components import tables
from portal.web.components.tables import (
    TableColumn,
    TableFilter,
    TableSpec,
    get_page_bounds,
    parse_table_query,
    sort_and_paginate,
    to_query_parameters,
    toggle_sort,
)
from portal.works.fields.work import WorkKind, WorkRow
from tests.support.actors import make_actor
from tests.support.app import client_with_new_seat
from tests.support.html_checks import page, text_of
from tests.support.rows import insert
from tests.support.statements import count_statements
from tests.support.works.sample_lists import make_works_scenario

pytestmark = pytest.mark.both_databases

SPEC = TableSpec(
    columns=(
        TableColumn("name", "Name"),
        TableColumn("works", "Works", numeric=True, falls=True),
        TableColumn("note", "Note", sorts=False),
    ),
    sort="name",
    choices=(TableFilter("state", "State", (("open", "open"), ("shut", "shut"))),),
    text="Search",
    size=3,
)

# --- Query parameters ----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ({}, ("name", False, 1, "", {})),
        ({"sort": "works"}, ("works", True, 1, "", {})),
        ({"sort": "works", "order": "asc"}, ("works", False, 1, "", {})),
        ({"sort": "name", "order": "desc", "page": "3"}, ("name", True, 3, "", {})),
        ({"sort": "note"}, ("name", False, 1, "", {})),
        (
            {"sort": "password_hash; DROP TABLE", "order": "sideways", "page": "-1"},
            ("name", False, 1, "", {}),
        ),
        ({"page": "٣"}, ("name", False, 1, "", {})),
        ({"page": "9" * 30}, ("name", False, 1, "", {})),
        ({"state": "open", "q": "  a  "}, ("name", False, 1, "a", {"state": "open"})),
        ({"state": "ajar", "other": "x"}, ("name", False, 1, "", {})),
        ({"q": "x" * 999}, ("name", False, 1, "x" * 200, {})),
    ],
)
def test_table_query_ignores_undeclared_or_invalid_parameters(query, expected):
    parsed = parse_table_query(SPEC, query)
    assert (parsed.sort, parsed.descending, parsed.page, parsed.text, dict(parsed.chosen)) == expected


QUERIES = st.dictionaries(
    st.sampled_from(["sort", "order", "page", "q", "state", "select", "x"]),
    st.sampled_from(["name", "works", "note", "asc", "desc", "1", "7", "0", "open", "all", "", "%", "é"])
    | st.text(max_size=9),
)


@pytest.mark.variation
@given(QUERIES)
def test_table_query_round_trips_through_url_parameters(query):
    parsed = replace(parse_table_query(SPEC, query), all_selected=False)
    assert parse_table_query(SPEC, to_query_parameters(SPEC, parsed)) == parsed
    assert set(to_query_parameters(SPEC, parsed)) <= SPEC.parameter_names


@given(QUERIES, st.sampled_from(["name", "works"]))
def test_toggling_sort_selects_column_then_reverses_order(query, name):
    toggled = toggle_sort(SPEC, parse_table_query(SPEC, query), name)
    assert toggled.sort == name
    assert toggled.page == 1
    assert toggle_sort(SPEC, toggled, name).descending is not toggled.descending
    assert toggle_sort(SPEC, toggled, "note") == toggled


@pytest.mark.variation
@given(st.lists(st.none() | st.integers(0, 5)), QUERIES)
def test_pagination_lists_each_row_once_with_missing_values_last(values, query):
    rows = list(enumerate(values))
    keys = {"name": lambda row: row[0], "works": lambda row: row[1]}
    parsed = replace(parse_table_query(SPEC, query), sort="works")
    first = sort_and_paginate(SPEC, replace(parsed, page=1), rows, keys)
    listed = [
        row
        for n in range(1, first.pages + 1)
        for row in sort_and_paginate(SPEC, replace(parsed, page=n), rows, keys).rows
    ]
    assert sorted(listed) == rows
    assert first.found == len(rows)
    known = [value for _, value in listed if value is not None]
    assert [value for _, value in listed][: len(known)] == sorted(known, reverse=parsed.descending)
    assert sort_and_paginate(SPEC, replace(parsed, page=999), rows, keys).page == first.pages


@given(st.integers(0, 500), st.integers(-3, 999), st.integers(1, 60))
def test_out_of_range_page_number_is_clamped(total, number, size):
    current, pages, first = get_page_bounds(total, number, size)
    assert 1 <= current <= pages
    assert first == (current - 1) * size
    assert total == 0 or first < total


def test_default_sort_on_unsortable_column_fails_assertion():
    with pytest.raises(AssertionError, match="no column"):
        parse_table_query(replace(SPEC, sort="note"), {})


# --- pages ----------------------------------------------------------------------------------------


@pytest.fixture
def staff(app):
    actor = make_actor(Role.case_manager, Role.administrator, Role.auditor)
    db.run(lambda s, _a: insert(s, "person", id=actor.person_id), actor)
    return actor


NAMES = (
    ("みどり社", "ミドリ", "Zeta Inc.", "JP"),
    ("アオイ社", "アオイ", "Midori Co.", "FR"),
    ("髙橋社", "タカハシ", "Alpha Ltd", "JP"),
)


def create_members(names=NAMES):
    for n, (ja, kana, en, country) in enumerate(names):
        row = member_row(
            {
                "name_ja": ja,
                "name_kana": kana,
                "name_en": en,
                "country": country,
                "slug": f"m{n}-{new_id()[-4:]}",
                "category": f"c{n % 2}",
            },
            weight=n + 1,
        )
        db.run(create_member, system_actor(datetime.now(UTC)), row=row)


def sort_by_position(html: str, *names: str) -> list[str]:
    main = html.split("<tbody>")[1]
    return sorted(names, key=main.index)


def test_member_list_sorts_by_name_in_user_language_weight_or_reading(app, staff):
    create_members()
    client = client_with_new_seat(app, staff)
    english = ("Alpha Ltd", "Midori Co.", "Zeta Inc.")
    assert sort_by_position(client.get("/members").text, *english) == list(english)
    assert sort_by_position(client.get("/members?sort=name&order=desc").text, *english) == list(
        reversed(english)
    )
    assert sort_by_position(client.get("/members?sort=weight").text, *english) == [
        "Alpha Ltd",
        "Midori Co.",
        "Zeta Inc.",
    ]
    assert sort_by_position(client.get("/members?sort=reading").text, *english) == [
        "Midori Co.",
        "Alpha Ltd",
        "Zeta Inc.",
    ]
    with client.session_transaction() as cookie:
        cookie["language"] = "ja"
    assert sort_by_position(client.get("/members").text, "みどり社", "アオイ社", "髙橋社") == [
        "アオイ社",
        "髙橋社",
        "みどり社",
    ]


@pytest.mark.variation
def test_column_headers_show_sort_order_and_links_keep_filters(app, staff):
    create_members()
    html = (
        client_with_new_seat(app, staff).get("/members?sort=weight&order=asc&category=c0&search=ミドリ").text
    )
    root = page(html)
    headers = {
        text_of(header).rstrip(" ▲▼↕"): header for header in root.iter("th") if header.get("scope") == "col"
    }
    assert headers["Voting weight"].get("aria-sort") == "ascending"
    assert [header.get("aria-sort") for name, header in headers.items() if name != "Voting weight"] == [
        None
    ] * (len(headers) - 1)
    href = headers["Member"].find("a").get("href")
    assert "category=c0" in href
    assert "search=%E3%83%9F%E3%83%89%E3%83%AA" in href
    assert "sort=" not in href, "the default is not written out"
    assert headers["Signer"].find("a") is None
    assert tuple(re.search(r'<input type="hidden" (name="sort") (value="weight")', html).groups()) == (
        'name="sort"',
        'value="weight"',
    )
    assert "Zeta Inc." in html
    assert "Midori Co." not in html


@pytest.mark.variation
def test_member_list_is_filtered_paginated_and_selectable(app, staff):
    create_members(tuple((f"第{n}社", f"ダイ{n}", f"Company {n:03} Inc.", "JP") for n in range(70)))
    create_members()
    client = client_with_new_seat(app, staff)
    first, second = client.get("/members").text, client.get("/members?page=2").text
    assert first.count('name="member"') == 50
    assert second.count('name="member"') == 23
    assert 'rel="next"' in first
    assert 'rel="prev"' in second
    assert client.get("/members?page=99").text.count('name="member"') == 23
    assert text_of(page(client.get("/members?country=FR").text)).count("アオイ社") == 1
    assert "No members found" in client.get("/members?signatory=yes").text
    assert client.get("/members?signatory=no&country=FR").text.count('name="member"') == 1
    assert client.get("/members?select=all").text.count(' checked><label class="unseen" for="choose-') == 50
    assert ' checked><label class="unseen"' not in first


def test_signer_filter_counts_only_verified_signers(app, staff):
    create_members(NAMES[:1])
    (member,) = db.read(list_members, staff)
    actor = make_actor(Role.signatory, member_id=member.id)
    db.run(lambda s, _a: insert(s, "person", id=actor.person_id, name="署名 花子"), actor)
    client_with_new_seat(app, actor)
    client = client_with_new_seat(app, staff)
    assert "Zeta Inc." in client.get("/members?signatory=yes").text
    db.run(lambda s, _a: s.execute(sa.text("UPDATE person SET name = 'Other'")) and None, actor)
    assert "No members found" in client.get("/members?signatory=yes").text


def test_member_csv_export_honours_selection_and_can_be_reimported(app, staff):
    create_members((*NAMES, ("=危険社", "キケン", "=1+1 Inc.", "JP")))
    client = client_with_new_seat(app, staff)
    views = db.read(list_members, staff)
    full_export = read_members_csv(client.get("/members.csv").data)
    assert full_export.problems == ()
    assert {row.names["en"] for row in full_export.rows} >= {"Zeta Inc.", "Midori Co.", "Alpha Ltd"}
    assert "'=1+1 Inc." in client.get("/members.csv").text
    french = next(view for view in views if view.country == "FR")
    selection = read_members_csv(client.get(f"/members.csv?member={french.id}&member=nonsense").data)
    assert [row.slug for row in selection.rows] == [french.slug]
    assert client.get("/members.csv?country=FR").text.count("\n") == 2
    assert client.get("/members.csv").headers["Content-Disposition"] == 'attachment; filename="members.csv"'


def test_campaign_board_is_sorted_and_filtered(app, staff):
    create_members()
    campaign = db.run(
        campaigns.create_campaign, staff, title={"en": "Case"}, addressee={"names": {"en": "X"}}, summary={}
    )
    views = db.read(list_members, staff)
    db.run(invite_members, staff, campaign_id=campaign.id, member_ids=[view.id for view in views])
    french_id = next(view.id for view in views if view.country == "FR")
    db.run(
        answer_invitation,
        system_actor(datetime.now(UTC)),
        campaign_id=campaign.id,
        member_id=french_id,
        join=True,
    )
    client, path = client_with_new_seat(app, staff), f"/campaigns/{campaign.id}/status"
    english = ("Alpha Ltd", "Midori Co.", "Zeta Inc.")
    assert sort_by_position(client.get(path).text, *english) == list(english)
    export = f"/campaigns/{campaign.id}/board.csv"
    assert client.get(f"{export}?sort=state&order=desc").text.splitlines()[1].startswith("Midori Co.")
    assert sort_by_position(client.get(f"{path}?sort=last").text, *english)[0] == "Midori Co."
    for url, expected in (
        (f"{export}?state=joined", ["Midori Co."]),
        (f"{export}?category=c1", ["Midori Co."]),
        (f"{path}?q=たかはし", ["Alpha Ltd"]),
        (f"{path}?q=高橋", ["Alpha Ltd"]),
    ):
        text = client.get(url).text
        assert [name for name in english if name in text] == expected, url
    assert "No companies match." in client.get(f"{path}?q=zzz").text


@pytest.mark.variation
def test_email_list_is_paginated_filtered_and_sorted(app, staff):
    def fill(session, _actor):
        for n in range(130):
            insert(
                session,
                "message",
                key=f"k{n}",
                recipient=f"{'A' if n % 2 else 'b'}{n:03}@x_y.example",
                template="invitation" if n % 3 else "works/returned",
                state="sent" if n % 2 else "queued",
                language="en",
                attempts=n,
                secret=None,
            )

    db.run(fill, staff)
    client = client_with_new_seat(app, staff)
    assert client.get("/messages").text.count("<tr>") == 101
    assert client.get("/messages?page=2").text.count("<tr>") == 31
    assert client.get("/messages?page=77&state=sent").text.count("<tr>") == 66
    assert client.get("/messages?kind=works/returned").text.count("<tr>") == 45
    assert client.get("/messages?q=B002@").text.count("<tr>") == 2
    assert "No emails match your filters." in client.get("/messages?q=b%25").text
    order = sort_by_position(client.get("/messages?sort=to&order=asc").text, "A001@", "A129@", "b000@")
    assert order == ["A001@", "A129@", "b000@"]
    assert "A129@" in client.get("/messages?sort=attempts").text.split("<tbody>")[1][:200]
    for name in ("to", "message", "queued", "state", "sent", "attempts", "context", "secret"):
        assert client.get(f"/messages?sort={name}&order=desc").status_code == 200


def test_works_lists_are_sorted_and_filtered_for_member_and_staff(app):
    scenario = make_works_scenario()
    works = (
        WorkRow("鶴の話", reading="ツルノハナシ", kind=WorkKind.tv, published="2001"),
        WorkRow("蟻の話", reading="ありのはなし", kind=WorkKind.film, published="1999"),
        WorkRow("Beta", kind=WorkKind.tv),
        WorkRow("漢字だけ", kind=WorkKind.manga, published="2020"),
    )
    scenario.submit_works(scenario.one, *works)
    titles = tuple(row.title for row in works)
    path = f"/campaigns/{scenario.campaign_id}/works"
    member_client, staff_client = (
        client_with_new_seat(app, scenario.one),
        client_with_new_seat(app, scenario.staff),
    )
    for client, url in ((member_client, path), (staff_client, f"{path}/members/{scenario.one.member_id}")):
        assert sort_by_position(client.get(url).text, *titles) == list(titles)
        assert sort_by_position(client.get(f"{url}?sort=title").text, *titles) == [
            "Beta",
            "蟻の話",
            "鶴の話",
            "漢字だけ",
        ]
        assert sort_by_position(client.get(f"{url}?sort=year&order=asc").text, *titles) == [
            "蟻の話",
            "鶴の話",
            "漢字だけ",
            "Beta",
        ]
        assert sort_by_position(client.get(f"{url}?sort=year").text, *titles)[-1] == "Beta"
        for query, expected in (
            ("kind=film", ["蟻の話"]),
            ("q=つるの", ["鶴の話"]),
            ("q=turuno", ["鶴の話"]),
            ("q=鶴&kind=film", []),
        ):
            text = client.get(f"{url}?{query}").text.split('id="content"')[1]
            assert [title for title in titles if title in text] == expected, query
    assert "Not submitted" in staff_client.get(path).text
    assert staff_client.get(f"{path}?state=submitted").text.count('<th scope="row">') == 1
    # One of these has joined, and the other is only invited.
    assert staff_client.get(f"{path}?state=none&sort=works").text.count('<th scope="row">') == 2
    assert "No members match these filters." in staff_client.get(f"{path}?q=zzz").text


@pytest.mark.integration
@pytest.mark.parametrize("code", LANGUAGES)
def test_table_pages_render_in_each_language_with_any_query(app, staff, code):
    create_members()
    campaign = db.run(
        campaigns.create_campaign, staff, title={"en": "Case"}, addressee={"names": {"en": "X"}}, summary={}
    )
    client = client_with_new_seat(app, staff)
    with client.session_transaction() as cookie:
        cookie["language"] = code
    for url in (
        "/members",
        "/messages",
        f"/campaigns/{campaign.id}/status",
        f"/campaigns/{campaign.id}/works",
    ):
        for query in ("", "?q=x&search=x", "?page=9", "?sort=name&order=desc&select=all"):
            assert client.get(url + query).status_code == 200


@pytest.mark.integration
def test_query_count_of_table_pages_is_independent_of_row_count(app, staff):
    campaign = db.run(
        campaigns.create_campaign, staff, title={"en": "Case"}, addressee={"names": {"en": "X"}}, summary={}
    )
    client = client_with_new_seat(app, staff)
    urls = (
        "/members",
        "/members?sort=weight&signatory=no",
        "/messages",
        "/members.csv",
        f"/campaigns/{campaign.id}/status",
        f"/campaigns/{campaign.id}/works",
    )

    def add_members(first: int, last: int) -> None:
        create_members(tuple((f"第{n}社", "ダイ", f"Company {n} Inc.", "JP") for n in range(first, last)))
        ids = [view.id for view in db.read(list_members, staff)]
        db.run(invite_members, staff, campaign_id=campaign.id, member_ids=ids)
        for member_id in ids[first:]:
            db.run(
                answer_invitation,
                system_actor(datetime.now(UTC)),
                campaign_id=campaign.id,
                member_id=member_id,
                join=True,
            )
            actor = make_actor(Role.signatory, member_id=member_id)
            db.run(lambda s, _a, actor=actor: insert(s, "person", id=actor.person_id), actor)
            client_with_new_seat(app, actor)

    add_members(0, 2)
    count_statements(client, urls[0])  # The first request fills the caches.
    baseline = [count_statements(client, url) for url in urls]
    add_members(2, 12)
    assert [count_statements(client, url) for url in urls] == baseline


def test_table_module_does_not_import_flask():
    assert not re.search(r"^\s*(from|import) flask", Path(tables.__file__).read_text("utf-8"), re.MULTILINE)
