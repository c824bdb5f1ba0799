"""Propose who signs and who is copied for one company of a members table. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.identity.people.email_addresses import address_key
from portal.members.dto import MemberView
from portal.members.people.colleagues import MAX_COLLEAGUES, CompanyPerson
from portal.members.people.service import get_contact
from portal.members.registry.cells import clean_cell
from portal.members.registry.companies import SheetCompany
from portal.members.registry.marks import Mark

LEAVE_OUT: Final = "out"
_COPIED_MARKS: Final = frozenset({Mark.signer, Mark.main, Mark.copied})
"""Someone with one of these marks is copied by default, if another person signs."""


@dataclass(frozen=True)
class Choice:
    """A decision in the preview. ``key`` names its form field, and ``value`` is the option in effect."""

    key: str
    options: Sequence[str]
    default: str
    value: str

    @classmethod
    def read(cls, key: str, options: Sequence[str], default: str, choices: Mapping[str, str]) -> Choice:
        """Return the decision with what staff chose, if that is one of its *options*."""
        default = default if default in options else LEAVE_OUT
        return cls(key, options, default, choices[key] if choices.get(key) in options else default)


@dataclass(frozen=True)
class PersonReview:
    """A person in the sheet or in the member's list. ``stored`` and ``stored_role`` are from that list."""

    person: CompanyPerson
    role: Choice
    stored: CompanyPerson | None
    stored_role: str
    in_sheet: bool
    was_removed: bool


@dataclass(frozen=True)
class PeopleReview:
    """A company's people. If it ``is_added``, those who are only in another member's list do not count."""

    entries: Sequence[PersonReview]
    notes: Sequence[LazyMessage]
    is_added: bool

    def _list(self, role: str) -> list[CompanyPerson]:
        return [
            one.person
            for one in self.entries
            if one.role.value == role and (one.in_sheet or not self.is_added)
        ]

    @property
    def signer(self) -> CompanyPerson | None:
        """Who will sign."""
        return next(iter(self._list("signs")), None)

    @property
    def copied(self) -> list[CompanyPerson]:
        """Who will be copied."""
        return self._list("copied")

    @property
    def has_changes(self) -> bool:
        """Whether anyone's role or details change."""
        return any(
            one.role.value != one.stored_role or one.stored not in {None, one.person} for one in self.entries
        )

    @property
    def error(self) -> LazyMessage | None:
        """Why these roles cannot be stored, if so."""
        is_demoted = any((one.stored_role, one.role.value) == ("signs", "copied") for one in self.entries)
        if len(self._list("signs")) > 1 or (is_demoted and not self.signer and not self.is_added):
            return msg("Choose one person who signs.")
        if len(self.copied) > MAX_COLLEAGUES:
            return msg("A company can have up to %(n)s colleagues. Remove one first.", n=MAX_COLLEAGUES)
        return None


def review_people(
    company: SheetCompany,
    member: MemberView | None,
    *,
    colleagues: Sequence[CompanyPerson],
    ended: Collection[str],
    choices: Mapping[str, str],
    copy_all: bool,
    is_added: bool,
    is_strict: bool,
) -> PeopleReview:
    """Give everyone a role. *ended* has the keys of the addresses whose access to *member* was ever ended.

    Nobody is copied at Strict assurance, so there ``copied`` only keeps someone who is already listed.
    """
    contact = get_contact(member) if member else None
    present = address_key(contact.email) if contact else ""
    stored = {address_key(one.email): one for one in (contact, *colleagues) if one}
    sheet: dict[str, tuple[Mark, CompanyPerson]] = {}
    for mark, person in (*company.people, *((Mark.copied, person) for person in company.copied)):
        sheet.setdefault(address_key(person.email), (mark, person))
    removed = {key for key in sheet if key in ended and key not in stored}
    signer = _propose_signer(sheet, present, removed)
    notes = [
        msg(
            "%(email)s was removed from this member or corrected, and is left out unless you choose a role.",
            email=person.email,
        )
        for key, (_, person) in sheet.items()
        if key in removed
    ]
    is_superseded = False
    if contact and signer != present:
        notes.append(
            msg("The sheet names another signer. Check what happens to %(email)s.", email=contact.email)
        )
        is_superseded = present not in sheet and (is_strict or sheet[signer][1].name == contact.name != "")
    keys = {key: f"person-{company.line}-{number}" for number, key in enumerate({**sheet, **stored})}
    is_outranked = any(choices.get(name) == "signs" for key, name in keys.items() if key != signer)
    room, entries = MAX_COLLEAGUES - len(stored.keys() - {signer}), []
    unlisted_options = ("signs", LEAVE_OUT) if is_strict else ("signs", "copied", LEAVE_OUT)
    for key, name in keys.items():
        mark, person = sheet.get(key) or (Mark.none, stored[key])
        default = "copied" if key in stored else LEAVE_OUT
        if key == signer and not is_outranked:
            default = "signs"
        elif key == present and is_superseded:
            default = "remove"
        elif (
            not is_strict
            and key not in {*stored, *removed}
            and (copy_all or (key != signer and mark in _COPIED_MARKS))
        ):
            default, room = "copied" if room > 0 else LEAVE_OUT, room - 1
        role = Choice.read(
            name, ("signs", "copied", "remove") if key in stored else unlisted_options, default, choices
        )
        stored_role = "signs" if key == present else "copied" if key in stored else LEAVE_OUT
        person = update_person(stored.get(key), person)
        entries.append(PersonReview(person, role, stored.get(key), stored_role, key in sheet, key in removed))
    if room < 0:
        notes.append(msg("A company can have up to %(n)s colleagues. Remove one first.", n=MAX_COLLEAGUES))
    return PeopleReview(entries, notes, is_added)


def _propose_signer(
    sheet: Mapping[str, tuple[Mark, CompanyPerson]], present: str, removed: Collection[str]
) -> str:
    """Return the key of the sheet's first choice. The present signer stays if it ranks them no lower."""
    first = next((key for key, (mark, _) in sheet.items() if mark is not Mark.copied), "")
    if not first or first in removed:
        return present
    return present if present in sheet and sheet[present][0] <= sheet[first][0] else first


def update_person(stored: CompanyPerson | None, person: CompanyPerson) -> CompanyPerson:
    """Return a listed person with the details that a sheet gives for them. Empty cells clear none."""
    if stored is None:
        return person
    given = {
        key: text
        for key, text in asdict(person).items()
        if text not in {"", clean_cell(key, getattr(stored, key))}
    }
    return replace(stored, **given | {"email": stored.email})
