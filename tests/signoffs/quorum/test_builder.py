"""The rule builder form preserves input and produces the same rule as the JSON."""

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
from portal.signoffs.quorum.rules import parse_rule
from tests.signoffs.quorum.random_rules import RULES
from tests.support.tiers import sample_size


def to_form_fields(part, path="rule"):
    """Return the form fields that the page renders for this node."""
    values = {f"{path}.kind": [part.kind], **{f"{path}.{name}": [text] for name, text in part.typed.items()}}
    if part.members:
        values[f"{path}.members"] = list(part.members)
    for n, child in enumerate(part.parts, 1):
        values.update(to_form_fields(child, f"{path}.{n}"))
    return values


def unwrap_single_groups(condition):
    """Return the condition with single-item groups unwrapped."""
    if condition["kind"] not in editing.GROUPS:
        return condition
    parts = [unwrap_single_groups(child) for child in condition["of"]]
    return parts[0] if len(parts) == 1 else {**condition, "of": parts}


@pytest.mark.variation
@settings(max_examples=sample_size(300))
@given(RULES)
def test_every_rule_round_trips_through_builder_form(rule):
    tree = parse_rule_form(to_form_fields(condition_to_tree(rule["condition"])))
    rebuilt = tree_to_rule(tree, rule["abstentions"], rule["reservations"])
    assert rebuilt == {**rule, "condition": unwrap_single_groups(rule["condition"])}


@pytest.mark.parametrize("name", ["two thirds", "simple majority", "unanimity"])
def test_preset_tree_equals_named_rule(name):
    assert tree_to_rule(build_preset_tree(name), "against", "count") == parse_rule(name)


def get_kinds(part):
    return (part.kind, *map(get_kinds, part.parts)) if part.is_group else part.kind


def test_rule_conditions_can_be_added_grouped_and_removed():
    tree = build_preset_tree("two thirds")
    tree = edit_rule_tree(tree, "add rule", "count")
    assert get_kinds(tree) == ("all", "share", "count")
    tree = edit_rule_tree(tree, "group rule.2")
    tree = edit_rule_tree(tree, "add rule.2", "category_at_least", "music")
    assert get_kinds(tree) == ("all", "share", ("any", "count", "category_at_least"))
    assert tree.parts[1].parts[1].typed["category"] == "music"
    assert get_kinds(edit_rule_tree(tree, "loosen rule.2")) == ("all", "share", "count", "category_at_least")
    assert get_kinds(edit_rule_tree(tree, "remove rule.2.1")) == (
        "all",
        "share",
        ("any", "category_at_least"),
    )
    assert get_kinds(edit_rule_tree(tree, "remove rule.1")) == ("all", ("any", "count", "category_at_least"))


@pytest.mark.parametrize(
    "action", ["", "remove", "remove rule", "remove rule.9", "remove rule.0", "remove x.1", "loosen rule.1", "add rule.1", "burn rule.1",
           "group rule.1.1.1.1", "remove rule." + "9" * 400],
)  # fmt: skip
def test_invalid_builder_action_leaves_rule_unchanged(action):
    tree = build_preset_tree("two thirds")
    assert edit_rule_tree(tree, action, "count") == tree


def test_builder_actions_cannot_exceed_maximum_rule_depth():
    tree, path = build_preset_tree("two thirds"), "rule"
    for _ in range(9):
        tree, path = edit_rule_tree(tree, f"add {path}", "all"), f"{path}.1" if path != "rule" else "rule.2"
    tree_to_rule(tree, "against", "count")
    grouped = build_preset_tree("two thirds")
    for path in ("rule.1", "rule.1.1", "rule.1.1.1", "rule.1.1.1.1"):
        grouped = edit_rule_tree(grouped, f"group {path}")
    assert tree_to_rule(grouped, "against", "count") == parse_rule("two thirds")


@pytest.mark.parametrize(
    ("node", "field"),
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
def test_rule_error_is_mapped_to_form_field_and_input_is_kept(node, field):
    tree = RuleNode("all", parts=(RuleNode("count", {"at_least": "3"}), RuleNode("any", parts=(node,))))
    assert parse_rule_form(to_form_fields(tree)) == tree
    with pytest.raises(ValidationError) as caught:
        tree_to_rule(tree, "against", "count")
    errors, rest = map_rule_errors(caught.value.problems)
    assert set(errors) == {f"rule.2.1.{field}"}
    assert rest == ()


def test_rule_builder_accepts_full_width_digits():
    tree = RuleNode(
        "all",
        parts=(
            RuleNode("share", {"bound": "at_least", "at_least": "３／４", "of": "roll", "by": "members"}),
            RuleNode("count", {"at_least": " １２ "}),
        ),
    )
    rule = tree_to_rule(tree, "against", "count")
    assert [condition["at_least"] for condition in rule["condition"]["of"]] == ["3/4", 12]


def test_rule_form_ignores_unknown_kinds_and_excess_nesting():
    assert parse_rule_form({}) is None
    assert parse_rule_form({"rule.kind": ["burn"]}) is None
    deep = {f"rule{'.1' * n}.kind": ["all"] for n in range(40)}
    assert get_kinds(parse_rule_form(deep)) == ("all", ("all", ("all",)))
