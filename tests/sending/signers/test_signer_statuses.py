"""Signer lists and member lists read the same statuses."""

import pytest

from portal.members.registry.spreadsheet import read_members_csv
from portal.sending.signers import read_signer_table


def test_unknown_statuses_are_pointed_out_only_if_they_differ():
    text = "Company,Name,Email,Status\nJay,Hal Moss,hal@jay.example,Paid\nWren,Eve Lund,eve@wren.example,"
    assert not read_signer_table(text + "paid", has_preview=True).needs_preview
    assert "Paid, Owing" in str(read_signer_table(text + "Owing", has_preview=True).report.notices[0].message)


def test_person_who_is_not_archived_is_current():
    text = "Company,Email,Archived\nJay,hal@jay.example,yes\nJay,kay@jay.example,no"
    assert read_members_csv(text).companies[0].statuses == ["Archived", "Active"]


@pytest.mark.parametrize(
    ("headings", "lapsed", "current"),
    [
        ("Status", "Inactive", "Active"),
        ("Standing", "Lapsed", ""),
        ("会員区分", "退会", "正会員"),
        ("Archived,Status", "yes,Active", "no,Active"),
        ("Date left", "31 March 2020", "0000-00-00"),
        ("退会日", "2020/03/31", ""),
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
