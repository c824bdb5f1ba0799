"""The suggested short names, and where staff's own apply."""

import pytest

from portal.core.letter.address_blocks import edit_main_address
from portal.drafting.address_edits import parse_block
from portal.drafting.address_fields import derive_addressee
from portal.drafting.recipient_names import list_short_names, name_recipients


def build_addressee(**texts):
    return derive_addressee(
        {code: parse_block(text.replace("|", "\n"), None) for code, text in texts.items()}
    )


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("Legal Department|Nimbus AI, Inc.|500 Cloud Street", ["Nimbus AI, Inc."]),
        ("Patents Section, Legal Department|Hikari Works Co., Ltd.", ["Hikari Works Co., Ltd."]),
        ("Board of Directors|Nimbus AI, Inc.", ["Nimbus AI, Inc."]),
        ("Legal Department|Nimbus|500 Cloud Street", ["Nimbus"]),
        ("Canals Department|Eastwick, Ohio", ["Canals Department"]),
        ("River Authority|c/o Reed and Weir LLP", ["River Authority"]),
        ("株式会社ヒカリ|法務部　特許課　御中", ["株式会社ヒカリ"]),
        ("運河担当大臣|（河川政策、港湾政策）|見本　太郎　様", ["見本　太郎　様"]),
        ("Ms Rei Ono|CEO|Minato Inc.||Mr Tom Reed|CEO|Vega Ltd|Dublin 4", ["Minato Inc.", "Vega Ltd"]),
        ("Ms Rei Ono|CEO|Minato Inc.||Mr Tom Reed|Counsel|Minato Inc.", ["Ms Rei Ono", "Mr Tom Reed"]),
    ],
)
def test_suggestion_is_the_organization_unless_recipients_share_it(text, names):
    assert list_short_names(build_addressee(en=text), {}, "en") == names


@pytest.mark.parametrize(
    ("text", "stored", "name"),
    [
        ("Legal Department|Nimbus AI, Inc.", "Legal Department", "Nimbus AI, Inc."),
        ("運河担当大臣|（河川政策）|見本 太郎 様", "（河川政策）", "見本 太郎 様"),
        ("Al Ash|Copyright Office|Nimbus", "Nimbus", "Nimbus"),
    ],
)
def test_stored_name_is_suggested_unless_it_is_an_earlier_releases_wrong_guess(text, stored, name):
    assert list_short_names(build_addressee(en=text) | {"names": {"en": stored}}, {}, "en") == [name]


def test_each_language_names_all_the_recipients():
    addressee = build_addressee(en="Port Board||River Board", ja="港湾局 御中||河川局 御中")
    assert name_recipients(addressee, {"en": {"River Board": "Rivers"}}, has_honorifics=False) == {
        "en": "Port Board and Rivers",
        "ja": "港湾局、河川局",
    }
    partly_translated = build_addressee(en="Port Board||River Board", ja="港湾局 御中")
    assert name_recipients(partly_translated, {})["ja"] == "Port Board、River Board"
    assert (
        name_recipients({"names": {"en": "Ports"}, "recipients": ["Rivers"]}, {})["en"] == "Ports and Rivers"
    )
    assert name_recipients({"names": {}}, {}) == {}


def test_chosen_name_applies_only_to_its_exact_lines_with_or_without_an_agent():
    chosen, addressee = {"fr": {"Vega SAS\n2 rue Haute": "Vega"}}, build_addressee(fr="Vega SAS|2 rue Haute")
    served = edit_main_address(
        addressee,
        lambda address: {code: [*lines, "Agent for service: Al Ash"] for code, lines in address.items()},
    )
    assert name_recipients(addressee, chosen)["en"] == name_recipients(served, chosen)["en"] == "Vega"
    assert name_recipients(build_addressee(fr="Vega SAS|3 rue Haute"), chosen)["en"] == "Vega SAS"
