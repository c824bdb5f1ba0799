"""Permissions, identifiers, state transitions, digests and translatable messages."""

import re
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from itertools import count

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.config.settings import ROOT
from portal.core.actor import StepUpProof, require_permission, step_up_binding, system_actor
from portal.core.digest import canonical_json, digest_of
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, StepUpRequiredError, ValidationError
from portal.core.i18n.messages import msg, msg_plural
from portal.core.ids import new_id
from portal.core.permissions import POLICY, STEP_UP_MAX_AGE, Permission, Role
from portal.core.state_machine import transition
from tests.support.actors import make_actor


def test_every_permission_has_policy_rule_and_three_part_name():
    assert set(POLICY) == set(Permission)
    assert all(permission.value.count(":") == 2 for permission in Permission)
    assert all(rule.roles and Role.system not in rule.roles for rule in POLICY.values())


def test_permission_check_on_other_member_raises_not_found():
    actor = make_actor(Role.signatory, member_id="a" * 32)
    require_permission(actor, Permission.signoff_place, member_id="a" * 32)
    with pytest.raises(NotFound):
        require_permission(actor, Permission.signoff_place, member_id="b" * 32)


def test_permission_check_without_role_raises_forbidden():
    with pytest.raises(Forbidden):
        require_permission(make_actor(Role.viewer, member_id="a" * 32), Permission.signoff_place)


def test_signing_requires_recent_step_up_authentication():
    actor = make_actor(Role.signatory, member_id="a" * 32)
    expired = make_actor(
        Role.signatory,
        member_id="a" * 32,
        at=actor.at + STEP_UP_MAX_AGE + timedelta(seconds=1),
        proof=StepUpProof(None, "", actor.at),
    )
    require_permission(actor, Permission.signoff_place)
    with pytest.raises(StepUpRequiredError):
        require_permission(expired, Permission.signoff_place)
    no_step_up = make_actor(Role.signatory, member_id="a" * 32, proof=None)
    with pytest.raises(StepUpRequiredError):
        require_permission(no_step_up, Permission.signoff_place)


def test_system_actor_has_every_permission(staff):
    for permission in Permission:
        require_permission(system_actor(staff.at), permission, member_id="a" * 32)


def test_ids_sort_by_time_and_are_uuid7():
    ids = [new_id() for _ in range(2_000)]
    assert len(set(ids)) == len(ids)
    assert [identifier[:12] for identifier in ids] == sorted(identifier[:12] for identifier in ids)
    assert all(
        identifier[12] == "7" and identifier[16] in "89ab" and len(identifier) == 32 for identifier in ids
    )


class Light(StrEnum):
    red = "red"
    green = "green"


def test_transition_missing_from_table_raises_conflict():
    table = {Light.red: frozenset({Light.green})}
    light = msg("The light")
    assert transition(table, Light.red, Light.green, light) is Light.green
    with pytest.raises(Conflict, match="The light") as caught:
        transition(table, Light.green, Light.red, light)
    # State names belong in the exception's notes, not in the user's message.
    for language in ("en", "ja"):
        assert not {"red", "green"} & set(caught.value.message.render(language).split())
    assert caught.value.__notes__ == ["green -> red"]


def test_messages_render_plurals_nested_messages_and_percent_signs():
    inner = msg_plural("Correct %(n)s error.", "Correct %(n)s errors.", 2)
    assert str(inner) == "Correct 2 errors."
    assert inner.render("ja") == "2件のエラーを修正してください。"
    assert str(msg("%(a)s | %(b)s", a=inner, b="100 %")) == "Correct 2 errors. | 100 %"
    assert str(msg("100 %")) == "100 %"


def test_validation_error_message_counts_errors():
    assert (
        str(ValidationError([FieldError("a", msg("x")), FieldError("b", msg("y"))]).message)
        == "Correct 2 errors."
    )


# RFC 8785, section 3.2.2 and 3.2.3: number and key forms
@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ({"b": 1, "a": [1.0, 1e21, 1e-7]}, b'{"a":[1,1e+21,1e-7],"b":1}'),
        ({"\u20ac": 1, "\r": 2, "\ufb33": 3}, '{"\\r":2,"\u20ac":1,"\ufb33":3}'.encode()),
        ('\u0000\u001f"\\/é𠮷', '"\\u0000\\u001f\\"\\\\/é𠮷"'.encode()),
        ([None, True, False], b"[null,true,false]"),
    ],
)
def test_canonical_json_matches_rfc_8785_examples(value, expected):
    assert canonical_json(value) == expected


@pytest.mark.variation
@given(st.dictionaries(st.text(max_size=5), st.integers(-(2**53) + 1, 2**53 - 1)))
def test_digest_is_independent_of_key_order(value):
    assert digest_of(value) == digest_of(dict(reversed(value.items())))


def test_step_up_proof_is_bound_to_permission_and_digest():
    at = datetime.now(UTC)
    binding = step_up_binding("round", "sha256:text")
    actor = make_actor(Role.officer, at=at, proof=StepUpProof(Permission.countersignature_place, binding, at))
    require_permission(actor, Permission.countersignature_place, binding=binding)
    for permission, digest in (
        (Permission.countersignature_refuse, binding),
        (Permission.countersignature_place, step_up_binding("round", "sha256:other")),
        (Permission.countersignature_place, ""),
    ):
        with pytest.raises(StepUpRequiredError):
            require_permission(actor, permission, binding=digest)
    require_permission(actor, Permission.countersignature_refuse, to_look=True)


@pytest.mark.variation
def test_only_rehearsal_code_creates_unbound_step_up_proofs():
    paths = [
        path.relative_to(ROOT).as_posix()
        for path in (ROOT / "portal").rglob("*.py")
        if re.search(r"Proof\(\s*(permission=)?None", path.read_text())
    ]
    assert paths == ["portal/rehearsal/scenario.py"]


def test_ids_created_in_same_millisecond_sort_in_creation_order(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("time.time_ns", count(1_800_000_000 * 10**9, 1_000).__next__)
        ids = [new_id() for _ in range(100)]
    assert ids == sorted(ids)
