"""Count statements and rows directly after a write: neither may grow with the association."""

import pytest

from portal import db
from portal.rehearsal import scenario
from portal.signoffs import service as signoffs
from tests.bench.association import Size, count_page_queries, open_installation, pages_of
from tests.bench.query_counter import QueryCounts, count_queries
from tests.faults.coalition import acting
from tests.support.sessions import client_for
from tools.lighthouse import ten_pages

FEW, MANY = Size(52, 700), Size(80, 1_000)
"""Both fill a page of fifty members, and one of fifty works."""
PAGES = [one.name for one in ten_pages("", "")]
STATEMENTS = {"board": 23, "member's home": 18, "sign-off": 24}
"""The pages that miss the goal of 15 statements, and how many they run."""
ROWS_FOR_A_MEMBER = {"board": 1.5, "members": 1}
"""The rows that may be read per member, of whom half have answered."""


def count_all_queries(app, coalition) -> dict[str, QueryCounts]:
    found = count_page_queries(app, coalition)
    act = acting(coalition.signatories[-1])
    with count_queries() as found["verdict"]:
        db.read(lambda session, _act: signoffs.get_verdict(session, coalition.vote, act.at), act)
    with count_queries() as found["signing"]:
        scenario.approve_round(act, coalition.vote)
    return found


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("associations")


@pytest.fixture(scope="module")
def counts(folder):
    found = []
    for size in (FEW, MANY):
        with open_installation(folder, size) as (app, coalition):
            found.append(count_all_queries(app, coalition))
    return found


@pytest.mark.parametrize("name", PAGES)
def test_a_page_stays_within_its_statements_after_a_write(counts, name):
    assert all(0 < one[name].statements <= STATEMENTS.get(name, 15) for one in counts)


@pytest.mark.parametrize("name", [*PAGES, "verdict", "signing"])
@pytest.mark.undisturbed
def test_statements_do_not_grow_with_the_members(counts, name):
    few, many = (one[name] for one in counts)
    assert few.statements == many.statements


@pytest.mark.parametrize("name", [*PAGES, "verdict"])
def test_rows_grow_with_the_members_only_where_all_are_counted_and_never_with_others_works(counts, name):
    few, many = (one[name] for one in counts)
    # The sign-off page searches the letter for the signer's own titles; the signer is the last member.
    own_works = MANY.of(MANY.members - 1) - FEW.of(FEW.members - 1) if name == "sign-off" else 0
    assert many.rows - few.rows <= own_works + ROWS_FOR_A_MEMBER.get(name, 0) * (MANY.members - FEW.members)


def test_the_participants_of_a_campaign_come_by_the_fifty(folder):
    with open_installation(folder, FEW) as (app, coalition):
        path, who = pages_of(coalition)["campaign"]
        client = client_for(app, who.person_id, who.seat_id)
        first, second = client.get(path).text, client.get(f"{path}?page=2").text
    assert f'href="{path}?page=2"' in first
    assert [page.count('<th scope="row">') for page in (first, second)] == [50, 2]
