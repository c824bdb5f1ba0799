"""A rule put together with buttons: what was typed stays, and leads to the same rule as its JSON."""

import pytest
from hypothesis import given, settings

from portal.core.errors import ValidationError
from portal.signoffs.quorum import builder as editing
from portal.signoffs.quorum.builder import (
    RuleNode,
    build_preset_tree,
    condition_to_tree,
    edit_rule_tree,
    map_rule_errors,
    parse_rule_form,
    tree_to_rule,
)
from portal.signoffs.quorum.evaluation import parse_rule
from tests.signoffs.quorum.test_evaluation import RULES
from tests.support.tiers import sample_size


def fields(part, path="rule"):
    """The form's fields as the page writes them."""
    given = {f"{path}.kind": [part.kind], **{f"{path}.{name}": [text] for name, text in part.typed.items()}}
    if part.members:
        given[f"{path}.members"] = list(part.members)
    for n, one in enumerate(part.parts, 1):
        given.update(fields(one, f"{path}.{n}"))
    return given


def bare(condition):
    """Without groups of one, which say nothing."""
    if condition["kind"] not in editing.GROUPS:
        return condition
    parts = [bare(one) for one in condition["of"]]
    return parts[0] if len(parts) == 1 else {**condition, "of": parts}


@settings(max_examples=sample_size(300))
@given(RULES)
def test_every_rule_goes_through_the_form_and_comes_back(rule):
    tree = parse_rule_form(fields(condition_to_tree(rule["condition"])))
    again = tree_to_rule(tree, rule["abstentions"], rule["reservations"])
    assert again == {**rule, "condition": bare(rule["condition"])}


@pytest.mark.parametrize("name", ["two thirds", "simple majority", "unanimity"])
def test_a_preset_is_the_rule_that_its_name_gives(name):
    assert tree_to_rule(build_preset_tree(name, ()), "against", "count") == parse_rule(name)


def test_each_category_is_a_preset_too():
    rule = tree_to_rule(build_preset_tree("each category", ["music", "games", "music"]), "against", "count")
    assert [one.get("category") for one in rule["condition"]["of"]] == [None, "games", "music"]


def kinds(part):
    return (part.kind, *map(kinds, part.parts)) if part.is_group else part.kind


def test_conditions_are_added_grouped_and_taken_out():
    tree = build_preset_tree("two thirds", ())
    tree = edit_rule_tree(tree, "add rule", "count")
    assert kinds(tree) == ("all", "share", "count")
    tree = edit_rule_tree(tree, "group rule.2")
    tree = edit_rule_tree(tree, "add rule.2", "category_at_least", "music")
    assert kinds(tree) == ("all", "share", ("any", "count", "category_at_least"))
    assert tree.parts[1].parts[1].typed["category"] == "music"
    assert kinds(edit_rule_tree(tree, "loosen rule.2")) == ("all", "share", "count", "category_at_least")
    assert kinds(edit_rule_tree(tree, "remove rule.2.1")) == ("all", "share", ("any", "category_at_least"))
    assert kinds(edit_rule_tree(tree, "remove rule.1")) == ("all", ("any", "count", "category_at_least"))


@pytest.mark.parametrize(
    "do", ["", "remove", "remove rule", "remove rule.9", "remove rule.0", "remove x.1", "loosen rule.1", "add rule.1", "burn rule.1",
           "group rule.1.1.1.1", "remove rule." + "9" * 400],
)  # fmt: skip
def test_what_no_button_says_changes_nothing(do):
    tree = build_preset_tree("two thirds", ())
    assert edit_rule_tree(tree, do, "count") == tree


def test_no_button_leads_deeper_than_a_rule_may_be():
    tree, path = build_preset_tree("two thirds", ()), "rule"
    for _ in range(9):
        tree, path = edit_rule_tree(tree, f"add {path}", "all"), f"{path}.1" if path != "rule" else "rule.2"
    tree_to_rule(tree, "against", "count")
    grouped = build_preset_tree("two thirds", ())
    for path in ("rule.1", "rule.1.1", "rule.1.1.1", "rule.1.1.1.1"):
        grouped = edit_rule_tree(grouped, f"group {path}")
    assert tree_to_rule(grouped, "against", "count") == parse_rule("two thirds")


@pytest.mark.parametrize(
    ("typed", "place"),
    [
        (RuleNode("share", {"bound": "more_than", "at_least": "many", "of": "roll", "by": "members"}), "at_least"),
        (RuleNode("share", {"bound": "at_least", "at_least": "2/3", "of": "x", "by": "members"}), "of"),
        (RuleNode("count", {"at_least": "0"}), "at_least"),
        (RuleNode("count", {"at_least": ""}), "at_least"),
        (RuleNode("category_at_least", {"at_least": "1", "category": ""}), "category"),
        (RuleNode("declines_at_most", {"at_most": "few"}), "at_most"),
        (RuleNode("must_include"), "members"),
        (RuleNode("any"), "of"),
    ],
)  # fmt: skip
def test_a_complaint_leads_to_its_field_and_what_was_typed_stays(typed, place):
    tree = RuleNode("all", parts=(RuleNode("count", {"at_least": "3"}), RuleNode("any", parts=(typed,))))
    assert parse_rule_form(fields(tree)) == tree
    with pytest.raises(ValidationError) as caught:
        tree_to_rule(tree, "against", "count")
    found, rest = map_rule_errors(caught.value.problems)
    assert set(found) == {f"rule.2.1.{place}"}
    assert rest == ()


def test_numbers_typed_with_a_japanese_keyboard_are_numbers():
    tree = RuleNode("all", parts=(RuleNode("share", {"bound": "at_least", "at_least": "３／４", "of": "roll", "by": "members"}),
                              RuleNode("count", {"at_least": " １２ "})))  # fmt: skip
    rule = tree_to_rule(tree, "against", "count")
    assert [one["at_least"] for one in rule["condition"]["of"]] == ["3/4", 12]


def test_what_no_form_of_ours_sends_is_left_out():
    assert parse_rule_form({}) is None
    assert parse_rule_form({"rule.kind": ["burn"]}) is None
    deep = {f"rule{'.1' * n}.kind": ["all"] for n in range(40)}
    assert kinds(parse_rule_form(deep)) == ("all", ("all", ("all",)))
