"""Parsing, evaluating and describing quorum rules."""

import json
from fractions import Fraction

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from portal.core.errors import ValidationError
from portal.signoffs.quorum.evaluation import VoteChoice, Voter, evaluate_quorum
from portal.signoffs.quorum.page_wording import reword_rule
from portal.signoffs.quorum.rules import (
    RULE_PRESETS,
    bind_members,
    describe_quorum_rule,
    list_named_members,
    parse_rule,
    parse_rule_file,
    parse_share,
)
from tests.signoffs.quorum.brute_force import evaluate_by_brute_force
from tests.signoffs.quorum.random_rules import CATEGORIES, RULES, SHARES
from tests.support.tiers import sample_size

# --- Strategies ---

CHOICES = st.sampled_from([*VoteChoice, None])
ROLLS = st.lists(
    st.tuples(st.sampled_from(CATEGORIES), st.integers(0, 5), st.integers(0, 300), CHOICES), max_size=12
).map(
    lambda rows: (
        tuple(
            Voter(member_id=f"m{n}", category=category, weight=weight, works=works)
            for n, (category, weight, works, _) in enumerate(rows)
        ),
        {f"m{n}": choice for n, (_, _, _, choice) in enumerate(rows) if choice is not None},
    )
)


# --- Properties ---


@pytest.mark.variation
@settings(max_examples=sample_size(1500))
@given(RULES, ROLLS)
def test_quorum_evaluation_matches_brute_force_evaluator(rule, case):
    roll, votes = case
    assert evaluate_quorum(rule, roll, votes).reached == evaluate_by_brute_force(rule, roll, votes)


@pytest.mark.variation
@settings(max_examples=sample_size(400))
@given(RULES, ROLLS, st.randoms(use_true_random=False))
def test_verdict_is_independent_of_roll_and_vote_order(rule, case, rng):
    roll, votes = case
    shuffled = list(roll)
    rng.shuffle(shuffled)
    reversed_votes = dict(reversed(votes.items()))
    original, reordered = evaluate_quorum(rule, roll, votes), evaluate_quorum(rule, shuffled, reversed_votes)
    assert (original.reached, original.tally) == (reordered.reached, reordered.tally)


@pytest.mark.variation
@settings(max_examples=sample_size(600))
@given(RULES, ROLLS, st.data())
def test_additional_approval_never_breaks_quorum(rule, case, data):
    roll, votes = case
    if not roll:
        return
    voter = data.draw(st.sampled_from(roll))
    more = {**votes, voter.member_id: VoteChoice.approve}
    assert evaluate_quorum(rule, roll, more).reached or not evaluate_quorum(rule, roll, votes).reached


@pytest.mark.variation
@settings(max_examples=sample_size(600))
@given(RULES, ROLLS, st.data())
def test_withdrawing_approval_never_creates_quorum(rule, case, data):
    roll, votes = case
    approving = [voter for voter in roll if votes.get(voter.member_id) == VoteChoice.approve]
    if not approving:
        return
    withdrawn = data.draw(st.sampled_from(approving)).member_id
    less = {member: choice for member, choice in votes.items() if member != withdrawn}
    # A withdrawal shrinks the "answered" denominator, but still cannot raise the share of approvals.
    assert evaluate_quorum(rule, roll, votes).reached or not evaluate_quorum(rule, roll, less).reached


@pytest.mark.variation
@settings(max_examples=sample_size(400))
@given(RULES, ROLLS)
def test_verdict_lists_missing_conditions_only_if_quorum_is_not_reached(rule, case):
    verdict = evaluate_quorum(rule, *case)
    assert bool(verdict.missing) != verdict.reached
    for sentence in (
        *verdict.missing,
        describe_quorum_rule(rule),
        *(condition.message for condition in verdict.conditions),
    ):
        assert "%(" not in sentence.render("en")
        assert sentence.render("ja")


@pytest.mark.variation
@settings(max_examples=sample_size(300))
@given(
    st.tuples(SHARES, st.sampled_from(["at_least", "more_than"]), st.sampled_from(["roll", "answered"])),
    st.sampled_from(["count", "hold"]),
    ROLLS,
)
def test_reported_missing_approvals_are_minimum_needed(share, reservations, case):
    text, bound, of = share
    if text == "1" and bound == "more_than":
        return
    roll, votes = case
    rule = parse_rule({"condition": {"kind": "share", bound: text, "of": of}, "reservations": reservations})
    verdict = evaluate_quorum(rule, roll, votes)
    if verdict.reached:
        return
    held = [
        member for member, choice in votes.items() if choice is VoteChoice.reserve and reservations == "hold"
    ]
    candidates = held + [voter.member_id for voter in roll if voter.member_id not in votes]
    least = next(
        (
            n
            for n in range(1, len(candidates) + 1)
            if evaluate_quorum(
                rule, roll, {**votes, **dict.fromkeys(candidates[:n], VoteChoice.approve)}
            ).reached
        ),
        None,
    )
    (missing,) = verdict.missing
    assert missing.n == least, (str(missing), least)


@given(RULES)
def test_parsing_rule_is_idempotent(rule):
    assert parse_rule(rule) == rule
    assert parse_rule(json.dumps(rule)) == rule
    assert parse_rule_file(json.dumps(rule).encode(), "rule.json") == rule


# --- Boundaries ---


def roll_of(n, **kw):
    return tuple(Voter(member_id=f"m{i}", category="animation", **kw) for i in range(n))


def approvals(n):
    return {f"m{i}": VoteChoice.approve for i in range(n)}


@pytest.mark.parametrize(
    ("rule", "size", "least"),
    [
        ("2/3", 36, 24),
        ("2/3", 37, 25),
        ("simple majority", 36, 19),
        ("simple majority", 37, 19),
        ("two thirds", 3, 2),
        ("unanimity", 36, 36),
        ("66.6%", 1000, 666),
        ("66.67%", 1000, 667),
        ("24", 36, 24),
        ("1/3", 1, 1),
        ("1/1000", 2, 1),
    ],
)
def test_quorum_threshold_is_exact_at_boundary(rule, size, least):
    parsed, roll = parse_rule(rule), roll_of(size)
    assert evaluate_quorum(parsed, roll, approvals(least)).reached
    short = evaluate_quorum(parsed, roll, approvals(least - 1))
    assert not short.reached
    assert [str(message) for message in short.missing] == ["1 more signature"]
    condition = short.conditions[0]
    assert (condition.have, condition.need) == (least - 1, least)


def test_empty_roll_meets_only_the_rule_without_a_minimum():
    met = [preset for preset in RULE_PRESETS if evaluate_quorum(parse_rule(preset), (), {}).reached]
    assert met == ["no minimum"]


def test_votes_from_outside_roll_are_ignored():
    verdict = evaluate_quorum(
        parse_rule("2"), roll_of(3), {"m0": VoteChoice.approve, "stranger": VoteChoice.approve}
    )
    assert not verdict.reached
    assert verdict.tally.approved == 1


@pytest.mark.parametrize(("abstentions", "reached"), [("ignored", True), ("against", False)])
def test_abstentions_are_ignored_or_counted_against_according_to_rule(abstentions, reached):
    rule = parse_rule({"condition": RULE_PRESETS["two thirds"], "abstentions": abstentions})
    votes = {
        "m0": VoteChoice.approve,
        "m1": VoteChoice.approve,
        "m2": VoteChoice.abstain,
        "m3": VoteChoice.decline,
    }
    assert evaluate_quorum(rule, roll_of(4), votes).reached is reached


@pytest.mark.parametrize(("reservations", "reached"), [("count", True), ("hold", False)])
def test_approvals_with_reservation_are_counted_or_held_according_to_rule(reservations, reached):
    rule = parse_rule({"condition": RULE_PRESETS["unanimity"], "reservations": reservations})
    verdict = evaluate_quorum(rule, roll_of(2), {"m0": VoteChoice.approve, "m1": VoteChoice.reserve})
    assert verdict.reached is reached
    assert verdict.tally.approved + verdict.tally.held == 2
    assert verdict.tally.held == (0 if reached else 1)
    assert sum(verdict.tally.as_json().values()) == 2 * verdict.tally.roll


def test_verdict_describes_each_missing_condition():
    rule = parse_rule(
        {
            "kind": "all",
            "of": [
                {"kind": "count", "at_least": 3},
                {"kind": "category_at_least", "category": "music", "at_least": 1},
                {"kind": "must_include", "members": ["m2"]},
                {"kind": "declines_at_most", "at_most": 0},
            ],
        }
    )
    roll = (
        Voter(member_id="m0", category="animation"),
        Voter(member_id="m1", category="animation"),
        Voter(member_id="m2", category="music", names={"en": "Foo Music K.K.", "ja": "フー音楽株式会社"}),
    )
    verdict = evaluate_quorum(rule, roll, {"m0": VoteChoice.approve, "m1": VoteChoice.decline})
    assert [str(message) for message in verdict.missing] == [
        "2 more signatures",
        "1 more signature from “music”",
        "the signature of Foo Music K.K.",
        "1 fewer member declining",
    ]
    assert "フー音楽株式会社" in verdict.missing[2].render("ja")


def test_rule_description_states_threshold_and_named_members():
    assert str(describe_quorum_rule(parse_rule("2/3"))) == (
        "The vote passes if at least 2/3 of all eligible members approve. Members that abstain are "
        "counted as declining. Approvals with a reservation are counted."
    )
    rule = bind_members(parse_rule({"kind": "must_include", "members": ["foo"]}), {"foo": "m2"})
    assert list_named_members(rule) == ("m2",)
    assert "Foo Music" in str(describe_quorum_rule(rule, {"m2": {"en": "Foo Music"}}))


@pytest.mark.parametrize(
    ("condition", "clause"),
    [
        ({"kind": "count", "at_least": 1}, "at least 1 member signs"),
        ({"kind": "category_at_least", "category": "music", "at_least": 2}, "at least 2 members in the category “music” sign"),
        ({"kind": "must_include", "members": ["m1"]}, "A Inc. signs"),
        ({"kind": "works_at_least", "at_least": 5}, "the signatories have listed at least 5 works"),
        ({"kind": "share", "more_than": "1/2"}, "more than 1/2 of all eligible members sign"),
        ({"kind": "share", "at_least": "1"}, "all eligible members sign"),
        ({"kind": "share", "at_least": "1", "of": "answered"}, "all responding members sign"),
        ({"kind": "share", "at_least": "1", "by": "weight"}, "all eligible members (by voting weight) sign"),
    ],
)  # fmt: skip
def test_pages_state_rule_in_terms_of_signatures(condition, clause):
    sentence = reword_rule(describe_quorum_rule(parse_rule(condition), {"m1": {"en": "A Inc."}}))
    assert str(sentence) == (
        f"The letter is approved if {clause}. Members that abstain are counted as declining. "
        "Signatures with a reservation are counted."
    )


def test_nested_conditions_are_described_with_parentheses():
    rule = parse_rule(
        {
            "kind": "any",
            "of": [
                {"kind": "count", "at_least": 9},
                {
                    "kind": "all",
                    "of": [
                        {"kind": "count", "at_least": 2},
                        {"kind": "must_include", "members": ["m0", "m1"]},
                    ],
                },
            ],
        }
    )
    roll = (
        Voter(member_id="m0", category="x", names={"en": "A Inc."}),
        Voter(member_id="m1", category="x", names={"en": "B Inc."}),
    )
    verdict = evaluate_quorum(rule, roll, {})
    assert "at least 9 members approve or (at least 2 members approve and A Inc. and B Inc. approve)" in str(
        describe_quorum_rule(rule, {voter.member_id: voter.names for voter in roll})
    )
    assert [str(message) for message in verdict.missing] == [
        "9 more signatures or (2 more signatures and the signature of A Inc. and B Inc.)"
    ]


def test_per_category_rule_needs_approval_from_every_category():
    each = [{"kind": "category_at_least", "category": name, "at_least": 1} for name in ("animation", "music")]
    rule = parse_rule({"kind": "all", "of": each})
    roll = (
        Voter(member_id="m0", category="animation"),
        Voter(member_id="m1", category="animation"),
        Voter(member_id="m2", category="music"),
    )
    assert not evaluate_quorum(rule, roll, {"m0": VoteChoice.approve, "m1": VoteChoice.approve}).reached
    assert evaluate_quorum(rule, roll, {"m0": VoteChoice.approve, "m2": VoteChoice.approve}).reached


# --- Invalid rules ---


@pytest.mark.parametrize(
    ("value", "where"),
    [
        ("most of us", "rule"),
        ("3/2", "condition.at_least"),
        ("0/3", "condition.at_least"),
        ("1/0", "condition.at_least"),
        ("150%", "condition.at_least"),
        ("0", "condition.at_least"),
        ("{not json", "rule"),
        ({"kind": "share", "at_least": 0.6666}, "condition.at_least"),
        ({"kind": "share", "at_least": True}, "condition.at_least"),
        ({"kind": "share"}, "condition"),
        ({"kind": "share", "at_least": "1/2", "more_than": "1/2"}, "condition"),
        ({"kind": "share", "more_than": "1"}, "condition.more_than"),
        ({"kind": "share", "at_least": "1/2", "of": "works"}, "condition.of"),
        ({"kind": "vote"}, "condition.kind"),
        ({"kind": "count", "at_least": "3"}, "condition.at_least"),
        ({"kind": "count", "at_least": True}, "condition.at_least"),
        ({"kind": "count", "at_least": 3, "of": "roll"}, "condition.of"),
        ({"kind": "all", "of": []}, "condition.of"),
        (
            {"kind": "all", "of": [{"kind": "count"}, {"kind": "any", "of": [7]}]},
            "condition.of[2].of[1].kind",
        ),
        ({"kind": "must_include", "members": []}, "condition.members"),
        ({"kind": "must_include", "members": "foo"}, "condition.members"),
        ({"kind": "declines_at_most", "at_most": -1}, "condition.at_most"),
        ({"condition": {"kind": "count", "at_least": 1}, "abstentions": "maybe"}, "abstentions"),
        ({"condition": {"kind": "count", "at_least": 1}, "surprise": 1}, "surprise"),
        ({"condition": {"kind": "count", "at_least": 1}, "format": "other"}, "format"),
    ],
)
def test_invalid_rule_is_rejected_with_error_location(value, where):
    with pytest.raises(ValidationError) as caught:
        parse_rule(value)
    assert where in [problem.where for problem in caught.value.problems]


def test_too_deep_or_too_large_rule_is_rejected():
    deep = {"kind": "count", "at_least": 1}
    for _ in range(6):
        deep = {"kind": "all", "of": [deep]}
    with pytest.raises(ValidationError):
        parse_rule(deep)
    with pytest.raises(ValidationError):
        parse_rule({"kind": "all", "of": [{"kind": "count", "at_least": 1}] * 60})


def test_rule_file_is_parsed_and_invalid_file_or_unknown_member_is_rejected():
    toml = b'reservations = "hold"\n[condition]\nkind = "share"\nat_least = "2/3"\n'
    rule = parse_rule_file(toml, "rule.toml")
    assert rule["reservations"] == "hold"
    with pytest.raises(ValidationError) as caught:
        parse_rule_file(b'[condition]\nkind = "x"\n', "rule.toml")
    assert caught.value.problems[0].where == "rule.toml, condition.kind"
    with pytest.raises(ValidationError):
        parse_rule_file(b"\xff\xfe", "rule.json")
    with pytest.raises(ValidationError):
        bind_members(parse_rule({"kind": "must_include", "members": ["foo"]}), {})


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("2/3", Fraction(2, 3)),
        ("66.6%", Fraction(333, 500)),
        (1, Fraction(1)),
        (0.5, None),
        (None, None),
        ("-1/2", None),
    ],
)
def test_parse_share_returns_exact_fraction_or_none(text, value):
    assert parse_share(text) == value
