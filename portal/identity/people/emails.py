"""Mail to a person about their own account, so that what they did not do themselves is noticed.

Always to the address of the account, in the person's language, in the transaction of what it tells of.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.identity.models import Person
from portal.identity.people.user_agents import device
from portal.notifications import outbox


def tell(
    session: Session,
    act: Actor,
    person: Person,
    template: str,
    *,
    to: str | None = None,
    secret: Mapping[str, str] | None = None,
    **context: Any,
) -> None:
    """Queue ``identity/<template>`` for *person*; *to* is another address than that of the account."""
    outbox.add(
        session,
        act,
        key=f"identity:{template}:{new_id()}",
        to=to or person.email,
        language=person.language,
        template=f"identity/{template}",
        secret=secret,
        context={"name": person.name, "at": act.at.isoformat(), **context},
    )


def place(act: Actor, language: str) -> dict[str, Any]:
    """Where an act came from, for a mail: the browser in words, and the network address."""
    return {"device": device(act.user_agent).render(language), "address": act.address or "–"}


def new_place(session: Session, act: Actor, person: Person) -> None:
    """Somebody signed in as *person* from where, or with what, nobody did before."""
    tell(session, act, person, "signed_in", **place(act, person.language))


def password_changed(session: Session, act: Actor, person: Person, *, by_reset: bool) -> None:
    """The password is another one now."""
    tell(session, act, person, "password_changed", by_reset=by_reset, **place(act, person.language))
