"""A changed address block derives the addressee's fields again, and two changes merge line by line."""

import pytest

from portal.drafting.address_edits import change_blocks, get_editable_blocks, merge_lines, parse_block
from portal.drafting.address_fields import derive_addressee

BLOCKS = {
    "en": parse_block("Ms Dana Roe\nTidal Data, Inc.\n4 Quay Road", "Toll Board"),
    "ja": parse_block("Tidal Data, Inc. 御中", None),
}
STORED = {**derive_addressee(BLOCKS), "email": "dana@tidal.example"}


def test_editing_one_language_clears_nothing_else():
    entered = BLOCKS | {"en": parse_block("Orvane Ltd\n4 Quay Road", None)}
    changed = change_blocks(STORED, entered)
    assert (changed["blocks"], changed["email"]) == (entered, STORED["email"])


@pytest.mark.parametrize("answer", [True, False, None])
def test_language_that_the_letter_lacks_stays_only_for_the_same_recipient(answer):
    changed = change_blocks(STORED, {"en": parse_block("Orvane Ltd", None)}, is_same_recipient=answer)
    assert ("ja" in changed["blocks"], "ja" in changed["names"]) == (bool(answer), bool(answer))


def test_new_postal_address_keeps_the_fields_that_were_typed():
    stored = {"names": {"en": "Fable", "ja": "フェイブル"}, "office": {"en": "Legal Department"}}
    changed = change_blocks(stored, {"en": parse_block("Legal Department\nFable\n9 Dock Road", None)})
    assert {key: changed[key] for key in stored} == stored
    assert (changed["person"], changed["address"]) == (None, {"en": ["9 Dock Road"]})


def test_box_is_not_filled_in_from_another_language():
    assert get_editable_blocks(STORED, ["fr"]) == {"fr": {"lines": [], "cc": []}}


@pytest.mark.parametrize(
    ("ours", "theirs", "expected"),
    [
        ("A b c", "a B c", "A B c"),
        ("A b c", "A b c", "A b c"),
        ("a c", "a b c d", "a c d"),
        ("a B c", "a X c", None),
        ("a c", "a B c", None),
        ("a b c d", "a b c e", None),
    ],
)
def test_lines_merge_unless_both_changed_one_place(ours, theirs, expected):
    merged = merge_lines(*(text.replace(" ", "\n") for text in ("a b c", ours, theirs)))
    assert merged == (expected and expected.replace(" ", "\n"))


@pytest.mark.parametrize(
    ("address", "name"),
    [
        ("みなと開発銀行/総裁 浜田 渉 殿", "みなと開発銀行"),
        ("東京都港区海岸1-2-3/みなと開発銀行/総裁/浜田 渉 殿", "みなと開発銀行"),
        ("東京都港区海岸1-2-3/総裁 浜田 渉 殿", "総裁 浜田 渉 殿"),
        ("港湾大臣/浜田 渉 殿", "浜田 渉 殿"),
        ("海岸ビル/浜田 渉 様", "浜田 渉 様"),
        ("海岸会館/運河公社 御中", "運河公社 御中"),
        ("Mr. Wataru Hamada/Governor/Minato Development Bank/1-2-3 Kaigan", "Minato Development Bank"),
        ("Mr. Wataru Hamada/Governor/Minato Development Bank", "Minato Development Bank"),
        ("Ms Dana Roe/Harbour Master/Orvane/4 Quay Road", "Orvane"),
        ("Ms Dana Roe/Governor/4 Quay Road/Leith", "Ms Dana Roe"),
        ("Ms Dana Roe/Minister for Ports/Leith", "Ms Dana Roe"),
        ("Ms Dana Roe/Minister for Ports/Leith, Scotland", "Ms Dana Roe"),
    ],
)
def test_unfamiliar_organization_is_found_by_its_position(address, name):
    assert derive_addressee({"en": parse_block(address.replace("/", "\n"), None)})["names"] == {"en": name}
