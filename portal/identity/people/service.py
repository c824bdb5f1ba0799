"""People: who has an account, and what they chose for themselves. Use cases."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core import normalization
from portal.core.actor import Actor
from portal.core.errors import Conflict, FieldError, Forbidden, ValidationError
from portal.core.i18n.dates import CALENDARS, zones
from portal.core.i18n.messages import LANGUAGES, LazyMessage, msg
from portal.core.ids import new_id
from portal.identity.models import Person
from portal.identity.people import passwords
from portal.identity.people.email_addresses import address_key, address_problem

PREFERENCES: Final[Mapping[str, frozenset[str]]] = {
    "calendar": frozenset(CALENDARS),
    "timezone": frozenset(zones()),
    "appearance": frozenset({"light", "dark"}),
}
"""What a person may choose besides the language; an empty text takes the choice back."""


@dataclass(frozen=True)
class PersonView:
    """Somebody who can sign in (``has_password``), or could."""

    id: str
    email: str
    name: str
    language: str
    has_password: bool
    disabled: bool
    calendar: str | None = None
    timezone: str | None = None


def _person_view(row: Person) -> PersonView:
    return PersonView(
        row.id,
        row.email,
        row.name,
        row.language,
        row.password_hash is not None,
        row.disabled_at is not None,
        row.calendar,
        row.timezone,
    )


@db.prepared
def _by_id(ids: tuple[str, ...]) -> sa.Select[Person]:
    return sa.select(Person).where(Person.id.in_(ids))


@db.prepared
def _by_address(key: str) -> sa.Select[Person]:
    return sa.select(Person).where(Person.email_key == key)


def people(session: Session, person_ids: Iterable[str]) -> Mapping[str, PersonView]:
    """People by id; unknown ids are left out. For other rooms; the caller decides who may see it."""
    return {row.id: _person_view(row) for row in _by_id(session, tuple(sorted(person_ids)))}


def directory(name: str) -> sa.Subquery:
    """All people, for other rooms to join under this *name*; as with `people`, they decide who may see it.

    Its columns: ``id``, ``name``, ``email``, ``language``, ``disabled``.
    """
    disabled = Person.disabled_at.is_not(None).label("disabled")
    return sa.select(Person.id, Person.name, Person.email, Person.language, disabled).subquery(name)


def find_person(session: Session, email: str) -> PersonView | None:
    """Whoever signs in with this address, or None."""
    row = db.first(_by_address(session, address_key(email)))
    return None if row is None else _person_view(row)


def search_key(name: str, email: str) -> str:
    """What a person is found by."""
    return normalization.stored([name, email])


def find_people(
    session: Session, *, words: normalization.Words, among: Iterable[str] | None = None
) -> dict[str, str]:
    """Ids of people whose name or address has *words*, with what is kept to find them by.

    *among*: of these only. For other rooms; the caller decides who may see it.
    """
    query = sa.select(Person.id, Person.search_key).where(db.holds(Person.search_key, words))
    if among is not None:
        query = query.where(Person.id.in_(list(among)))
    return dict(session.execute(query).tuples().all())


def name_problem(name: str) -> LazyMessage | None:
    """What is wrong with a person's name as typed, or None."""
    if not name.strip():
        return msg("Give a name.")
    return msg("At most %(n)s characters.", n=200) if len(name.strip()) > 200 else None


def create_person(
    session: Session, act: Actor, *, email: str, name: str, language: str, password: str | None = None
) -> PersonView:
    """Make an account. Not a page's use case: reached by an accepted invitation or the command line.

    Raises `ValidationError` for a bad address, name or password, `Conflict` where the address has an account.
    """
    problems = [
        FieldError(where, sentence)
        for where, sentence in (
            ("email", address_problem(email)),
            ("name", name_problem(name)),
            ("password", None if password is None else passwords.problem(password, (email, name))),
        )
        if sentence is not None
    ]
    if problems:
        raise ValidationError(problems)
    if find_person(session, email) is not None:
        raise Conflict(msg("There is an account with this address already. Sign in with it."))
    row = Person(
        id=new_id(),
        email=email.strip(),
        email_key=address_key(email),
        name=name.strip(),
        language=language if language in LANGUAGES else LANGUAGES[0],
        password_hash=None if password is None else passwords.hashed(password),
        created_at=act.at,
        search_key=search_key(name, email),
    )
    session.add(row)
    session.flush()
    log.append(session, replace(act, person_id=row.id), "identity:account:made", "account", {})
    return _person_view(row)


def current_person(act: Actor) -> str:
    """The acting person. One's account needs no seat: who has none yet, or no more, uses it too."""
    if act.person_id is None:
        raise Forbidden
    return act.person_id


def edit_account(
    session: Session, act: Actor, *, name: str, language: str, preferences: Mapping[str, str] | None = None
) -> PersonView:
    """Change one's own name, language and *preferences*: see `PREFERENCES`. None leaves those as they are.

    What was signed keeps the name it was signed with. A role that binds rests until the association has
    verified the new name (`portal.members.seats.service`). Raises `ValidationError` for a preference that is none.
    """
    current_person(act)
    if problem := name_problem(name):
        raise ValidationError([FieldError("name", problem)])
    row = db.lock(session, Person, act.person_id)
    row.name, row.language = name.strip(), language if language in LANGUAGES else row.language
    for key, value in (preferences or {}).items():
        if value and value not in PREFERENCES[key]:
            raise ValidationError([FieldError(key, msg("This cannot be chosen here."))])
        setattr(row, key, value or None)
    row.search_key = search_key(row.name, row.email)
    session.flush()
    log.append(session, act, "identity:account:edited", "account", {})
    return _person_view(row)


def choose_language(session: Session, act: Actor, *, language: str) -> None:
    """Change only the language of one's pages and mail; an unknown one changes nothing.

    Not in the log: it is pressed often, says nothing of an account's safety, and binds nobody.
    """
    current_person(act)
    if language in LANGUAGES:
        db.lock(session, Person, act.person_id).language = language
        session.flush()
