"""What may keep a round from opening, each item broken in turn."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from portal.core.i18n.messages import say
from portal.signoffs.rounds.readiness import Facts, Item, RollFacts, SealFacts, Standing, check, may_open

AT = datetime(2026, 11, 21, 9, tzinfo=UTC)
LATER = AT + timedelta(days=29)
GOOD = Facts(
    at=AT,
    deadline=AT + timedelta(days=14),
    abandoned=False,
    revision=3,
    text=(Item("law", Standing.good, say("It pleads a law.")),),
    open_round=False,
    carried_round=False,
    roll=(
        RollFacts({"en": "Company A"}, True, "accepted"),
        RollFacts({"en": "Company B"}, True, "submitted"),
    ),
    reachable=True,
    officers_needed=2,
    officers=3,
    officers_free=2,
    unsettled=0,
    seal=SealFacts(LATER),
)


def test_a_ready_letter_may_be_voted_on():
    items = check(GOOD)
    assert may_open(items)
    assert {item.standing for item in items} == {Standing.good}


@pytest.mark.parametrize(
    ("change", "code", "standing", "word"),
    [
        ({"abandoned": True}, "letter", Standing.stop, "given up"),
        ({"revision": None}, "revision", Standing.stop, "no published revision"),
        (
            {"text": (Item("slots", Standing.stop, say("A place is empty."), "text"),)},
            "slots",
            Standing.stop,
            "empty",
        ),
        (
            {"text": (Item("talks", Standing.mind, say("No talks."), "text"),)},
            "talks",
            Standing.mind,
            "No talks",
        ),
        ({"open_round": True}, "open-round", Standing.stop, "open already"),
        ({"carried_round": True}, "carried-round", Standing.stop, "carried"),
        ({"roll": ()}, "roll", Standing.stop, "nobody"),
        ({"deadline": AT + timedelta(minutes=59)}, "deadline", Standing.stop, "an hour"),
        ({"unsettled": 3}, "claims", Standing.mind, "3 titles stand"),
        ({"reachable": False}, "rule", Standing.stop, "cannot be reached"),
        ({"seal": SealFacts(AT + timedelta(days=27))}, "seal", Standing.stop, "ends on 18 Dec 2026"),
        ({"seal": SealFacts(LATER, say("The file is not there."))}, "seal", Standing.stop, "not there"),
        ({"officers": 1, "officers_free": 0}, "officers", Standing.stop, "authority is verified: 1"),
        ({"officers_free": 1}, "officers", Standing.mind, "who remain: 1"),
        (
            {"roll": (RollFacts({"en": "Company C"}, False, "submitted"),)},
            "signatories",
            Standing.mind,
            "Company C",
        ),
        ({"roll": (RollFacts({"en": "Company D"}, True, None),)}, "works", Standing.mind, "Company D"),
        ({"roll": (RollFacts({"en": "Company E"}, True, "returned"),)}, "works", Standing.mind, "Company E"),
    ],
)
def test_each_item_is_named_with_its_place(change, code, standing, word):
    items = check(replace(GOOD, **change))
    found = [item for item in items if item.code == code]
    assert found, [item.code for item in items]
    assert found[0].standing is standing
    assert word in str(found[0].sentence)
    assert found[0].fix
    assert may_open(items) is (standing is not Standing.stop)


def test_many_names_are_cut():
    roll = tuple(RollFacts({"en": f"Company {n}", "ja": f"第{n}社"}, False, "submitted") for n in range(9))
    (item,) = [item for item in check(replace(GOOD, roll=roll)) if item.code == "signatories"]
    assert "Company 4 and 4 more" in str(item.sentence)
    assert "第4社" in item.sentence.render("ja")
