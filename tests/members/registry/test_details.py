"""Every declared detail of a member is entered, shown, exported, imported and merged."""

from dataclasses import fields

import lxml.html
import pytest

from portal import db
from portal.core.actor import system_actor
from portal.members.details import MEMBER_DETAILS, MemberDetails, get_member_details
from portal.members.member_merge import merge_entry
from portal.members.models import Member
from portal.members.registry.export import write_members_csv
from portal.members.registry.service import load_member
from portal.members.registry.spreadsheet import read_members_csv
from tests.support.client import read_form
from tests.support.factories import AT, make_member

DETAILS = {key: f"First {key}" for key in MEMBER_DETAILS}


def test_each_detail_has_an_attribute_and_a_column():
    assert {field.name for field in fields(MemberDetails)} == set(MEMBER_DETAILS)
    assert set(MEMBER_DETAILS) <= set(Member.__table__.columns.keys())


@pytest.mark.parametrize("language", ["en", "ja"])
def test_label_of_each_detail_is_imported_as_its_heading(language):
    labels = [(detail.column_label or detail.label).render(language) for detail in MEMBER_DETAILS.values()]
    (row,) = read_members_csv(f"name_en,{','.join(labels)}\nElm Inc.,{','.join(DETAILS.values())}\n").rows
    assert get_member_details(row) == DETAILS


def test_details_are_entered_and_shown(registrar):
    path = registrar.post("/members/new", kind="company", name_en="Elm Inc.", weight="1", **DETAILS)
    page, form = (
        registrar.get(path),
        lxml.html.fromstring(registrar.get(f"{path}/edit")).xpath("//main//form")[0],
    )
    assert [text for text in DETAILS.values() if text not in page] == []
    assert DETAILS.items() <= read_form(form).items()


def test_details_survive_a_merge_and_an_export(database):
    survivor, duplicate = make_member(), make_member(slug="twin", **DETAILS)
    db.run(merge_entry, system_actor(AT), twin_id=duplicate.id, kept_id=survivor.id)
    (row,) = read_members_csv(write_members_csv([db.fetch(load_member, survivor.id)])).rows
    assert get_member_details(row) == DETAILS
