"""Whose a work is that several list: by a table, and against a slow count of every right on every day everywhere."""

from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.works.claim_rules import (
    NOT_OURS,
    ClaimAnswer,
    ClaimRuling,
    ClaimState,
    MemberClaimStatus,
    ShareExcess,
    claim_status_for_member,
    find_share_excess,
    resolve_claim,
)
from portal.works.fields.territories import WORLD
from portal.works.fields.work import WorkRight, WorkRow

ALL = tuple(WorkRight)
OURS = ClaimAnswer(ours=True)


def part(share, rights=(), territories=(), since="", until=""):
    return ClaimAnswer(True, Fraction(share), tuple(rights), tuple(territories), since, until)


HALF = part("1/2")


@pytest.mark.parametrize(
    ("answers", "state", "owners"),
    [
        ({"a": None, "b": None}, ClaimState.waits, ""),
        ({"a": OURS, "b": None}, ClaimState.waits, ""),
        ({"a": OURS, "b": OURS}, ClaimState.joint, "ab"),
        ({"a": HALF, "b": HALF}, ClaimState.joint, "ab"),
        ({"a": HALF, "b": part("51/100")}, ClaimState.excess, ""),
        ({"a": part(1), "b": OURS}, ClaimState.joint, "ab"),  # what is not said is no conflict
        ({"a": part("1/3"), "b": part("1/3"), "c": part("1/3")}, ClaimState.joint, "abc"),
        ({"a": part(1), "b": part(1), "c": None}, ClaimState.waits, ""),
        ({"a": part(1), "b": NOT_OURS}, ClaimState.single, "a"),
        ({"a": None, "b": NOT_OURS}, ClaimState.single, "a"),
        ({"a": NOT_OURS, "b": NOT_OURS}, ClaimState.nobodys, ""),
        ({"a": OURS, "b": NOT_OURS, "c": None}, ClaimState.waits, ""),
        ({"a": part(1), "b": NOT_OURS, "c": part("1/100")}, ClaimState.excess, ""),
        (
            {"a": part(1, [WorkRight.adaptation]), "b": part(1, [WorkRight.reproduction])},
            ClaimState.joint,
            "ab",
        ),
        ({"a": part(1, territories=["JP"]), "b": part(1, territories=["FR"])}, ClaimState.joint, "ab"),
        ({"a": part(1, territories=["JP"]), "b": part(1, territories=[WORLD])}, ClaimState.excess, ""),
        ({"a": part(1, until="2015"), "b": part(1, since="2016")}, ClaimState.joint, "ab"),
        ({"a": part(1, until="2016-03"), "b": part(1, since="2016-03-31")}, ClaimState.excess, ""),
        ({"a": part(1, until="2016-03"), "b": part(1, since="2016-04-01")}, ClaimState.joint, "ab"),
    ],
)
def test_what_comes_of_what_is_said(answers, state, owners):
    found = resolve_claim(answers)
    assert (found.state, "".join(sorted(found.owners))) == (state, owners)
    assert found.settled is (state not in {ClaimState.waits, ClaimState.excess})


@pytest.mark.parametrize(
    ("answers", "owners", "among", "expected"),
    [
        ({"a": None, "b": None}, "ab", "ab", "ab"),
        ({"a": part(1), "b": part(1)}, "a", "ab", "a"),
        ({"a": None, "b": None, "c": None}, "ab", "ab", ""),  # who came later was not heard
        ({"a": None, "b": None, "c": NOT_OURS}, "ab", "ab", "ab"),
        ({"a": None, "b": None}, "abc", "abc", "ab"),  # c does not list it any more
        ({"a": NOT_OURS, "b": None}, "ab", "ab", "b"),  # nobody owns what he says is not his
        ({"a": NOT_OURS, "b": None}, "a", "ab", "b"),
        ({"a": NOT_OURS, "b": None, "c": None}, "a", "abc", ""),
    ],
)
def test_what_staff_decided_holds_for_those_who_claimed_it_then(answers, owners, among, expected):
    found = resolve_claim(answers, ClaimRuling(frozenset(owners), frozenset(among)))
    assert "".join(sorted(found.owners)) == expected


def test_where_it_is_too_much_is_said_shortly():
    assert find_share_excess([HALF, part("2/3")]) == (ShareExcess(ALL, (WORLD,)),)
    some = [part("2/3", [WorkRight.adaptation], ["JP", "FR"]), part("1/2"), part("1/3", (), ["FR"])]
    assert find_share_excess(some) == (ShareExcess((WorkRight.adaptation,), ("FR", "JP")),)


def test_a_member_is_told_of_its_own_part_only_and_not_where():
    answers = {
        "a": part("2/3", territories=["JP", "FR"]),
        "b": part("2/3", territories=["FR", "KR"]),
        "c": part("2/3", territories=["KR"]),
        "d": part("1/3", territories=["US"]),
        "e": OURS,
        "f": NOT_OURS,
    }
    found = resolve_claim(answers)
    seen = {one: claim_status_for_member(one, answers, found) for one in answers}
    assert seen == {
        "a": MemberClaimStatus.excess,
        "b": MemberClaimStatus.excess,
        "c": MemberClaimStatus.excess,
        "d": MemberClaimStatus.waits,
        "e": MemberClaimStatus.waits,
        "f": MemberClaimStatus.given_up,
    }


def test_how_a_title_stands_for_each():
    def seen(answers, ruling=None):
        found = resolve_claim(answers, ruling)
        return [claim_status_for_member(one, answers, found) for one in answers]

    assert seen({"a": None, "b": OURS}) == [MemberClaimStatus.asked, MemberClaimStatus.waits]
    assert seen({"a": OURS, "b": OURS}) == [MemberClaimStatus.joint, MemberClaimStatus.joint]
    assert seen({"a": None, "b": NOT_OURS}) == [MemberClaimStatus.single, MemberClaimStatus.given_up]
    assert seen({"a": None, "b": None}, ClaimRuling(frozenset("a"), frozenset("ab"))) == [
        MemberClaimStatus.single,
        MemberClaimStatus.others,
    ]


DAYS = ("", "2010", "2011", "2012")
answers = st.builds(
    ClaimAnswer,
    st.booleans(),
    st.one_of(st.none(), st.fractions(Fraction(1, 6), 1, max_denominator=6)),
    st.lists(st.sampled_from(ALL[:2]), unique=True).map(tuple),
    st.one_of(st.just((WORLD,)), st.lists(st.sampled_from(["FR", "JP"]), unique=True).map(tuple)),
    st.sampled_from(DAYS),
    st.sampled_from(DAYS),
)


@given(st.lists(answers, max_size=4))
def test_it_agrees_with_adding_up_everything(some):
    def total(right, place, day):
        return sum(
            one.share or 0
            for one in some
            if one.ours
            and (not one.rights or right in one.rights)
            and (not one.territories or WORLD in one.territories or place in one.territories)
            and one.since <= day
            and (not one.until or day <= one.until)
        )

    slow = {
        (right, place)
        for right in WorkRight
        for place in ("FR", "JP", "KR")
        if any(total(right, place, day) > 1 for day in DAYS)
    }
    found = {
        (right, place) for one in find_share_excess(some) for right in one.rights for place in one.territories
    }
    quick = {(r, p) for r, p in found if p != WORLD}
    assert quick | {(r, p) for r, w in found if w == WORLD for p in ("FR", "JP", "KR")} == slow


@given(answers)
def test_an_answer_is_kept_whole(one):
    assert ClaimAnswer.from_json(one.as_json()) == one


def test_the_list_gives_the_first_answer():
    row = WorkRow(
        "A",
        share=Fraction(1, 3),
        rights=(WorkRight.adaptation,),
        territories=("JP",),
        since="2012",
        until="2030",
    )
    assert ClaimAnswer.of(row) == part("1/3", [WorkRight.adaptation], ["JP"], "2012", "2030")
