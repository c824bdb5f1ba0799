"""A table against the registry: what was shown is changed, and nothing else."""

import pytest

from portal import db
from portal.core.errors import StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.members import service as members
from tests.conftest import make_act

STAFF = make_act(Role.case_manager)
NUMBER = "8000000000001"
THERE = f"code,name,category,country,weight,corporate number\na,Aoba,film,US,3,\nb,Biwa,music,JP,1,{NUMBER}\n,@Cocoa,games,JP,1,\n"


def plan(text: str):
    return db.read(members.plan_import, STAFF, data=text.encode())


def take(text: str, shown: str | None = None):
    return db.run(members.import_members, STAFF, data=text.encode(), shown=shown)


def test_only_what_the_file_says_changes(database):
    take(THERE)
    text = "code,name,category\na,Aoba Pictures,film\nb,Biwa,music\nd,Daichi,film\n"
    found = plan(text)
    assert [one.outcome for one in found.lines] == ["changed", "same", "new"]
    assert [vars(one) for one in found.lines[0].changes] == [
        {"column": "name_en", "before": "Aoba", "after": "Aoba Pictures"}
    ]
    assert [one.names["en"] for one in found.absent] == ["@Cocoa"]
    changed, _new = take(text, found.digest)
    assert (changed.names["en"], changed.country, changed.weight) == ("Aoba Pictures", "US", 3)
    exported = members.write_members_csv(db.read(members.list_members, STAFF)).decode()
    assert [one.outcome for one in plan(exported).lines] == ["same"] * 4


def test_nothing_is_overwritten_unseen(database):
    take(THERE)
    mine, theirs = (f"code,name,category\na,{name},film\n" for name in ("Mine", "Theirs"))
    seen = plan(mine).digest
    take(theirs, plan(theirs).digest)
    for shown in (seen, None):
        with pytest.raises(StaleDataError):
            take(mine, shown)


@pytest.mark.parametrize(
    ("rows", "where"),
    [
        (f"a,Aoba,film,{NUMBER}", "line 2, column corporate_number"),
        (f"b,Biwa,music,\nz,Zao,film,{NUMBER}", "line 3"),
        (f"z,Zao,{'x' * 65},", "line 2, column category"),
    ],
)
def test_what_the_registry_cannot_take_is_said_with_its_line(database, rows, where):
    take(THERE)
    text = f"code,name,category,corporate number\n{rows}\n"
    with pytest.raises(ValidationError) as refusal:
        take(text, plan(text).digest)
    assert [one.where for one in refusal.value.problems] == [where]
