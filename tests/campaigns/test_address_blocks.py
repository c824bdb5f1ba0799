"""Each language has its own address block."""

import pytest

from portal.campaigns.recipients import (
    is_name_missing,
    list_recipient_errors,
    normalize_addressee,
    remove_recipients,
)
from portal.core.letter.address_blocks import get_block, is_same_address, list_block_lines, list_copies
from portal.drafting.sent_drafts import omit_addresses
from tests.support.campaigns import ADDRESSEE, BLOCKS, FIELDS, with_block


def test_blocks_are_normalized_but_keep_ideographic_spaces():
    lines = ["", " 港湾局　御中 ", " ", "", "River \t Board", ""]
    blocks = {"ja": {"lines": lines, "cc": ["", " 議会"]}, "en": {"lines": [""], "cc": []}}
    assert normalize_addressee({**FIELDS, "blocks": blocks})["blocks"] == {
        "ja": {"lines": ["港湾局　御中", "", "River Board"], "cc": ["議会"]}
    }


@pytest.mark.parametrize(
    ("block", "field"),
    [
        ({"lines": ["Line"] * 31}, "block_en"),
        ({"lines": ["Name", ""] * 22}, ""),
        ({"cc": ["Name"] * 21}, ""),
        ({"lines": ["\U0010fffd"]}, "block_en"),
        ({"cc": ["x" * 201]}, "cc_en"),
    ],
)
def test_block_that_cannot_be_printed_is_rejected(block, field):
    assert [error.where for error in list_recipient_errors(with_block("en", **block))] == [field]


def test_language_without_a_block_never_mixes_two_languages():
    english = {**FIELDS, "blocks": {"en": BLOCKS["en"]}}
    assert list_block_lines(english, "ja")[0] == "港湾局 御中"
    assert "7 Lock Street" not in list_block_lines(english, "ja")
    assert get_block({**english, "names": {"en": "Port Authority"}}, "ja") == BLOCKS["en"]


@pytest.mark.parametrize("entered", [FIELDS, ADDRESSEE])
def test_changed_field_replaces_only_its_languages_main_recipient(entered):
    assert normalize_addressee(entered, ADDRESSEE) == ADDRESSEE
    changed = normalize_addressee({**entered, "office": {"ja": "法務部"}}, ADDRESSEE)
    assert changed["blocks"] == {
        "en": BLOCKS["en"],
        "ja": {"lines": ["港湾局", "法務部 御中", "", "河川局　御中"], "cc": ["渡船協議会"]},
    }


def test_changed_lists_replace_those_of_every_language():
    changed = normalize_addressee({**FIELDS, "recipients": [], "cc": ["Ida Clerk"]}, ADDRESSEE)
    assert changed["blocks"]["ja"] == {"lines": ["港湾局　御中"], "cc": ["Ida Clerk"]}
    assert list_copies(changed, "en") == ["Ida Clerk"]


def test_statement_keeps_only_the_copies():
    statement = normalize_addressee(remove_recipients(ADDRESSEE), ADDRESSEE)
    assert statement["blocks"] == {code: {**block, "lines": []} for code, block in BLOCKS.items()}
    assert not is_name_missing(statement)
    assert is_name_missing({**statement, "blocks": BLOCKS})


@pytest.mark.parametrize(
    ("other", "is_same"),
    [
        (with_block("en", cc=["Ida Clerk"]), True),
        ({**ADDRESSEE, "blocks": {"en": BLOCKS["en"]}}, True),
        (with_block("en", lines=[*BLOCKS["en"]["lines"], "Leith"]), False),
        (with_block("ja", lines=["株式会社ルモラ 御中"]), False),
        ({**ADDRESSEE, "blocks": {"fr": BLOCKS["en"]}}, False),
        ({"names": {}}, False),
    ],
)
def test_addresses_are_the_same_only_if_every_shared_language_prints_the_same_lines(other, is_same):
    assert (is_same_address(ADDRESSEE, other), is_same_address(other, ADDRESSEE)) == (is_same, is_same)


def test_sent_draft_records_each_languages_readers_but_no_postal_address():
    blocks = omit_addresses(ADDRESSEE)["blocks"]
    assert blocks["en"]["lines"] == ["Jane Holloway", "Port Authority", "", "River Board"]
    assert blocks["ja"]["cc"] == ["渡船協議会"]
