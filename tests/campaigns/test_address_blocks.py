"""Each language has its own address block, which never outlives its recipient."""

import pytest

from portal.campaigns.recipients import (
    is_name_missing,
    is_same_or_respelled,
    is_same_organization,
    list_recipient_errors,
    normalize_addressee,
    remove_carried_over,
    remove_recipients,
)
from portal.core.letter.address_blocks import get_block, list_block_lines, list_copies
from portal.drafting.sent_drafts import omit_addresses
from portal.signoffs.emails import list_recipients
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
        ({"lines": ["Name", ""] * 22}, "block_en"),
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


def test_another_organization_inherits_no_block():
    renamed = normalize_addressee({**FIELDS, "names": {"en": "Vantix Ltd", "ja": "港湾局"}}, ADDRESSEE)
    assert "blocks" not in remove_carried_over(renamed, ADDRESSEE, with_lists=False)
    written = {**with_block("en", lines=["Vantix Ltd"]), "names": renamed["names"]}
    kept = remove_carried_over(written, ADDRESSEE, with_lists=True)
    assert kept["blocks"] == {"en": {"lines": ["Vantix Ltd"], "cc": []}}


@pytest.mark.parametrize("is_same", [is_same_organization, is_same_or_respelled])
def test_block_for_another_organization_is_not_the_same_recipient(is_same):
    assert is_same(ADDRESSEE, FIELDS)
    assert not is_same(ADDRESSEE, with_block("ja", lines=["株式会社ルモラ 御中"]))


def test_emails_name_further_recipients_in_each_language():
    assert list_recipients(ADDRESSEE)[1:] == [{"en": "River Board", "ja": "河川局　御中"}]


def test_sent_draft_records_each_languages_readers_but_no_postal_address():
    blocks = omit_addresses(ADDRESSEE)["blocks"]
    assert blocks["en"]["lines"] == ["Jane Holloway", "Port Authority", "", "River Board"]
    assert blocks["ja"]["cc"] == ["渡船協議会"]


@pytest.mark.parametrize("name", ["Cloud Labs Holdings", "Ministry of Culture"])
def test_new_recipient_does_not_inherit_the_email_address(name):
    previous = {"names": {"en": "Cloud Labs"}, "address": {"en": []}, "email": "legal@cloud.example"}
    changed = remove_carried_over(previous | {"names": {"en": name}}, previous, with_lists=False)
    assert not changed.get("email")
