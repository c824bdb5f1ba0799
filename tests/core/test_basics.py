"""Acts, states, digests, sentences."""

import re
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from itertools import count

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.actor import StepUpProof, require_permission, step_up_binding, system_actor
from portal.core.digest import canonical_json, digest_of
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, StepUpRequiredError, ValidationError
from portal.core.i18n.messages import msg, msg_plural
from portal.core.ids import new_id
from portal.core.permissions import POLICY, STEP_UP_MAX_AGE, Permission, Role
from portal.core.state_machine import transition
from tests.conftest import ROOT, make_act


def test_every_permission_has_a_rule_and_a_grammar():
    assert set(POLICY) == set(Permission)
    assert all(permission.value.count(":") == 2 for permission in Permission)
    assert all(rule.roles and Role.system not in rule.roles for rule in POLICY.values())


def test_another_members_thing_is_not_found():
    act = make_act(Role.signatory, member_id="a" * 32)
    require_permission(act, Permission.signoff_place, member_id="a" * 32)
    with pytest.raises(NotFound):
        require_permission(act, Permission.signoff_place, member_id="b" * 32)


def test_a_missing_role_is_forbidden():
    with pytest.raises(Forbidden):
        require_permission(make_act(Role.viewer, member_id="a" * 32), Permission.signoff_place)


def test_a_binding_act_needs_a_fresh_proof():
    act = make_act(Role.signatory, member_id="a" * 32)
    late = make_act(
        Role.signatory,
        member_id="a" * 32,
        at=act.at + STEP_UP_MAX_AGE + timedelta(seconds=1),
        proof=StepUpProof(None, "", act.at),
    )
    require_permission(act, Permission.signoff_place)
    with pytest.raises(StepUpRequiredError):
        require_permission(late, Permission.signoff_place)
    never = make_act(Role.signatory, member_id="a" * 32, proof=None)
    with pytest.raises(StepUpRequiredError):
        require_permission(never, Permission.signoff_place)


def test_the_portal_itself_may(staff):
    for permission in Permission:
        require_permission(system_actor(staff.at), permission, member_id="a" * 32)


def test_ids_sort_by_time_and_are_uuid7():
    ids = [new_id() for _ in range(2_000)]
    assert len(set(ids)) == len(ids)
    assert [one[:12] for one in ids] == sorted(one[:12] for one in ids)
    assert all(one[12] == "7" and one[16] in "89ab" and len(one) == 32 for one in ids)


class Light(StrEnum):
    red = "red"
    green = "green"


def test_states_move_along_the_table_only():
    table = {Light.red: frozenset({Light.green})}
    light = msg("The light")
    assert transition(table, Light.red, Light.green, light) is Light.green
    with pytest.raises(Conflict, match="The light") as caught:
        transition(table, Light.green, Light.red, light)
    # The words of our tables are for who debugs, not for who reads.
    for language in ("en", "ja"):
        assert not {"red", "green"} & set(caught.value.sentence.render(language).split())
    assert caught.value.__notes__ == ["green -> red"]


def test_sentences_are_rendered_at_the_edge():
    inner = msg_plural("Correct %(n)s error.", "Correct %(n)s errors.", 2)
    assert str(inner) == "Correct 2 errors."
    assert inner.render("ja") == "2件のエラーを修正してください。"
    assert str(msg("%(a)s | %(b)s", a=inner, b="100 %")) == "Correct 2 errors. | 100 %"
    assert str(msg("100 %")) == "100 %"


def test_invalid_tells_how_many():
    assert (
        str(ValidationError([FieldError("a", msg("x")), FieldError("b", msg("y"))]).sentence)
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
def test_canonical_json(value, expected):
    assert canonical_json(value) == expected


@given(st.dictionaries(st.text(max_size=5), st.integers(-(2**53) + 1, 2**53 - 1)))
def test_a_digest_does_not_depend_on_the_order(value):
    assert digest_of(value) == digest_of(dict(reversed(value.items())))


def test_a_proof_is_bound_to_permission_and_digest():
    at = datetime.now(UTC)
    here = step_up_binding("round", "sha256:text")
    act = make_act(Role.officer, at=at, proof=StepUpProof(Permission.countersignature_place, here, at))
    require_permission(act, Permission.countersignature_place, about=here)
    for permission, about in (
        (Permission.countersignature_refuse, here),
        (Permission.countersignature_place, step_up_binding("round", "sha256:other")),
        (Permission.countersignature_place, ""),
    ):
        with pytest.raises(StepUpRequiredError):
            require_permission(act, permission, about=about)
    require_permission(act, Permission.countersignature_refuse, to_look=True)


def test_only_a_rehearsal_has_proofs_of_everything():
    found = [
        path.relative_to(ROOT).as_posix()
        for path in (ROOT / "portal").rglob("*.py")
        if re.search(r"Proof\(\s*(permission=)?None", path.read_text())
    ]
    assert found == ["portal/rehearsal/scenario.py"]


def test_identifiers_of_one_millisecond_sort_in_their_order(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("time.time_ns", count(1_800_000_000 * 10**9, 1_000).__next__)
        made = [new_id() for _ in range(100)]
    assert made == sorted(made)
