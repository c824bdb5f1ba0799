"""Use cases check permissions themselves, whichever route, command or job calls them.

Each line of ``use_case_permissions.txt`` is called without a database session, so a use case that omits its
check fails with another error.
"""

import inspect
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from pkgutil import resolve_name

from portal.core.actor import Actor, RequestGrant, StepUpProof
from portal.core.errors import Forbidden, NotFound, StepUpRequiredError
from portal.core.permissions import MEMBER_ROLES, STAFF_ROLES, Permission
from tests.support.actors import make_actor

_ID = "a" * 32
_ROLES = STAFF_ROLES | MEMBER_ROLES


@dataclass(frozen=True)
class _UseCase:
    name: str
    permission: Permission
    checks: list[str]

    def find_error(self, actor: Actor) -> type[Exception] | None:
        """Call the use case with an id for each required argument, and return the type of its error."""
        function = resolve_name(f"portal.{self.name}")
        arguments = {
            name: {"session": None, "_session": None, "actor": actor}.get(name, _ID)
            for name, parameter in inspect.signature(function).parameters.items()
            if parameter.default is parameter.empty or name == "member_id"
        }
        try:
            function(**arguments)
        except Exception as error:
            return type(error)
        return None


def _read_use_cases() -> list[_UseCase]:
    lines = Path(__file__).with_name("use_case_permissions.txt").read_text("utf-8").splitlines()
    rows = [line.split() for line in lines if line and not line.startswith("#")]
    return [_UseCase(name, Permission[permission], checks) for name, permission, *checks in rows]


def _list_unguarded(
    build_actor: Callable[[Permission], Actor], error: type[Exception], check: str = ""
) -> list[str]:
    cases = [case for case in _read_use_cases() if not check or check in case.checks]
    assert cases
    return [case.name for case in cases if case.find_error(build_actor(case.permission)) is not error]


def _make_actor_without(permission: Permission) -> Actor:
    """Return an actor with every other permission, and no account of their own to manage."""
    grant = RequestGrant(request_id=_ID, round_id=_ID, campaign_id=_ID, denied=frozenset({permission}))
    return replace(make_actor(*_ROLES, grant=grant), person_id=None)


def _make_other_companys_user(_permission: Permission) -> Actor:
    return make_actor(*_ROLES, member_id="b" * 32)


def _make_actor_without_proof(_permission: Permission) -> Actor:
    return make_actor(*_ROLES, proof=None)


def _make_actor_with_unbound_proof(permission: Permission) -> Actor:
    actor = make_actor(*_ROLES)
    return replace(actor, proof=StepUpProof(permission, "", actor.at))


def test_use_cases_reject_an_actor_who_lacks_only_their_permission():
    assert _list_unguarded(_make_actor_without, Forbidden) == []


def test_use_cases_hide_a_companys_data_from_other_companies():
    assert _list_unguarded(_make_other_companys_user, NotFound, "own-company") == []


def test_sensitive_use_cases_require_step_up():
    assert _list_unguarded(_make_actor_without_proof, StepUpRequiredError, "step-up") == []


def test_step_up_must_name_its_target():
    assert _list_unguarded(_make_actor_with_unbound_proof, StepUpRequiredError, "step-up") == []
