"""Signer lists and member lists read the same statuses."""

import pytest

from portal.members.registry.spreadsheet import read_members_csv
from portal.sending.signers import read_signer_table


@pytest.mark.parametrize(
    ("headings", "lapsed", "current"),
    [
        ("Status", "Inactive", "Active"),
        ("Standing", "Lapsed", ""),
        ("会員区分", "退会", "正会員"),
        ("Active", "No", "Yes"),
        ("Status,Status Detail", "1,expired", "1,active"),
        ("Member status,Contact status", "Active,Inactive", "Active,Active"),
        ("Status,Insurance", "Lapsed,Valid", "Active,Expired"),
    ],
)
def test_current_colleague_is_preferred(headings, lapsed, current):
    text = (
        f"Company,Name,Email,{headings}\n"
        f"Jay Ltd,Hal Moss,hal@jay.example,{lapsed}\nJay Ltd,Kay Orr,kay@jay.example,{current}"
    )
    parsed = read_signer_table(text, has_preview=True)
    assert [signer.name for signer in parsed.signers] == ["Kay Orr"]
    assert (parsed.report.imported, len(parsed.report.reported_skips)) == (1, 1)
    assert len(read_signer_table(text).signers) == 2
    assert read_members_csv(text).rows[0].contact_name == "Kay Orr"
