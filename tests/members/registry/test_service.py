"""The member registry: creating, editing, searching and importing members, and who can see them."""

import pytest

from portal import db
from portal.audit import log
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.members.dto import original_language
from portal.members.registry.service import (
    create_member,
    edit_member,
    get_association,
    get_member,
    list_member_categories,
    list_members,
    member_names,
    roll_members,
    set_association,
)
from portal.members.registry.validation import member_row
from tests.support.actors import make_actor
from tests.support.factories import ASSOCIATION, AT, make_member
from tests.support.table_imports import import_members

STAFF = make_actor(Role.case_manager, Role.administrator, at=AT)


def test_member_edit_is_saved_and_logged_and_stale_edit_is_rejected(database):
    view = make_member()
    row = member_row(
        {
            "slug": "mizuki",
            "name_en": "Mizuki Inc.",
            "name_ja": "水城株式会社",
            "name_kana": "みずき",
            "category": "music",
            "country": "JP",
        },
        weight=3,
    )
    changed = db.run(edit_member, STAFF, member_id=view.id, row=row, expected_digest=view.digest)
    assert (changed.names["ja"], changed.reading, changed.weight) == ("水城株式会社", "ミズキ", 3)
    with pytest.raises(StaleDataError):
        db.run(edit_member, STAFF, member_id=view.id, row=row, expected_digest=view.digest)
    kinds = [entry.kind for entry in db.read(log.list_log_entries, make_actor(Role.auditor))]
    assert kinds == ["members:member:edited", "members:member:entered"]


@pytest.mark.parametrize("field", ["slug", "corporate_number", "lei"])
def test_member_code_corporate_number_and_lei_are_unique(database, field):
    values = {"slug": "mizuki", "corporate_number": "5835678256246", "lei": "213800KUD8LAJWSQ9D15"}
    make_member(**{"slug": "first", field: values[field]})
    with pytest.raises(Conflict, match=r"Mizuki|水城"):
        make_member(**{"slug": "second", "en": "Other", "ja": "", field: values[field]})


def test_member_needs_valid_country_but_no_reading_or_category(database):
    with pytest.raises(ValidationError) as caught:
        make_member(kana="", category="", country="XX")
    assert {problem.where for problem in caught.value.problems} == {"country"}


@pytest.mark.parametrize(
    ("search", "expected_count"),
    [
        ("mizuki", 1),
        ("MIZUKI", 1),
        ("水城", 1),
        ("みずき", 1),
        ("mizuki ongaku", 1),
        ("水城 オンガク", 1),
        ("ﾐｽﾞｷ", 1),
        ("éclair", 1),
        ("ÉCLAIR STUDIO", 1),
        ("%", 0),
        ("_", 0),
        ("", 2),
        ("  ", 2),
        ("nothing", 0),
    ],
)
def test_member_search_ignores_case_width_and_script_and_escapes_wildcards(database, search, expected_count):
    make_member()
    make_member("eclair", "Studio Éclair SAS", "", "", "animation", country="FR")
    assert len(db.read(list_members, STAFF, search=search)) == expected_count


def test_member_categories_are_listed_and_filter_members(database):
    make_member()
    make_member("b", "B", "", "", "film")
    assert db.read(list_member_categories, STAFF) == ("film", "music")
    assert [view.slug for view in db.read(list_members, STAFF, category="film")] == ["b"]


CSV = (
    "slug,name_en,name_ja,name_kana,category,country,contact_email\n"
    "a,A Inc.,甲株式会社,コウ,music,JP,\nb,B Inc.,乙株式会社,オツ,film,JP,legal@b.example\n"
)


@pytest.mark.variation
def test_repeated_member_import_adds_only_new_rows(database):
    assert len(db.run(import_members, STAFF, data=CSV.encode())) == 2
    assert db.run(import_members, STAFF, data=CSV.encode()) == ()
    extended = CSV + "c,C Inc.,,,film,US,\n"
    assert [view.slug for view in db.run(import_members, STAFF, data=extended.encode())] == ["c"]


def test_member_import_with_invalid_row_creates_nothing(database):
    with pytest.raises(ValidationError) as caught:
        db.run(import_members, STAFF, data=(CSV + "c,,,,film,US,\n").encode())
    assert caught.value.problems[0].where == "line 4, column name_en"
    assert db.read(list_members, STAFF) == ()


def test_manager_reads_only_own_member_and_auditor_cannot_create_members(database):
    member, other = make_member(), make_member("b", "B", "", "")
    manager = make_actor(Role.manager, Role.signatory, member_id=member.id, at=AT)
    assert db.read(get_member, manager, member_id=member.id).id == member.id
    with pytest.raises(NotFound):
        db.read(get_member, manager, member_id=other.id)
    with pytest.raises(Forbidden):
        db.read(list_members, manager)
    with pytest.raises(Forbidden):
        db.run(import_members, manager, data=CSV.encode())
    with pytest.raises(Forbidden):
        db.run(
            create_member,
            make_actor(Role.auditor),
            row=member_row({"name_en": "X", "category": "x"}),
        )


def test_roll_members_are_returned_in_requested_order(database):
    first, second = (
        make_member(),
        make_member(
            "n", "Northlight Pictures Ltd", "ノースライト・ピクチャーズ", "ノースライト", "film", country="GB"
        ),
    )
    roll = db.read(lambda session, actor: roll_members(session, [second.id, first.id]), STAFF)
    assert [(row.member_id, row.language, row.weight) for row in roll] == [
        (second.id, "en", 1),
        (first.id, "ja", 1),
    ]
    with pytest.raises(NotFound):
        db.read(lambda session, actor: roll_members(session, ["x" * 32]), STAFF)
    names = db.read(lambda session, actor: member_names(session, [first.id, "unknown"]), STAFF)
    assert names == {first.id: first.names}


@pytest.mark.parametrize(
    ("names", "country", "language"),
    [
        ({"en": "A", "ja": "甲"}, "JP", "ja"),
        ({"en": "A"}, "JP", "en"),
        ({"en": "A", "ja": "甲"}, "FR", "en"),
        ({"ja": "甲"}, "FR", "ja"),
        ({"zh": "甲", "en": "A"}, "CN", "zh"),
    ],
)
def test_original_name_language_depends_on_country_and_available_names(names, country, language):
    assert original_language(names, country) == language


def test_association_update_rejects_stale_invalid_and_unauthorized_changes(database):
    with pytest.raises(NotFound):
        db.read(lambda session, actor: get_association(session), STAFF)
    first = db.run(set_association, STAFF, **ASSOCIATION)
    assert db.read(lambda session, actor: get_association(session), STAFF) == first
    updated = db.run(set_association, STAFF, **{**ASSOCIATION, "code": "NEW"}, expected_digest=first.digest)
    assert updated.code == "NEW"
    with pytest.raises(StaleDataError):
        db.run(set_association, STAFF, **ASSOCIATION, expected_digest=first.digest)
    with pytest.raises(ValidationError) as caught:
        db.run(
            set_association,
            system_actor(AT),
            **{**ASSOCIATION, "code": "f c", "contact": "no", "names": {}, "order_rule": "x"},
        )
    assert {problem.where for problem in caught.value.problems} == {"code", "contact", "names", "order_rule"}
    with pytest.raises(Forbidden):
        db.run(set_association, make_actor(Role.officer), **ASSOCIATION)
