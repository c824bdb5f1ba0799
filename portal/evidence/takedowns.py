"""From exhibits and a member's submission to a notice.

No table ties exhibits to works: whoever makes the notice says which shows which.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.evidence import service
from portal.evidence.service import ExhibitView
from portal.evidence.takedown_formats import Notice, Shown, quoted, written
from portal.members import service as members
from portal.members.dto import original_language
from portal.works import service as works
from portal.works.service import Listing, NumberedRow, WorkRow

_ADDRESS: Final = re.compile(r"https?://\S+")


@dataclass(frozen=True)
class Suggested:
    """An exhibit with an address, and titles of the submission that its own texts name."""

    exhibit: ExhibitView
    titles: tuple[str, ...]


def suggested(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str
) -> tuple[Suggested, ...]:
    """The exhibits that a notice can name; those that were not seen at an address of the web are left out."""
    require_permission(act, Permission.exhibit_read)
    found = service.list_exhibits(session, act, campaign_id=campaign_id)
    of = [
        (one, quoted([*one.title.values(), *one.note.values(), one.prompt or ""]))
        for one in found
        if _ADDRESS.fullmatch(one.url or "")
    ]
    here = {"campaign_id": campaign_id, "member_id": member_id, "submission_id": submission_id}
    known = works.called(session, act, **here, names={title for _, titles in of for title in titles})
    return tuple(Suggested(one, tuple(title for title in titles if known[title])) for one, titles in of)


def notice(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    submission_id: str,
    named: Mapping[str, str],
    form: str,
) -> Notice:
    """A notice that the works which outputs show are the member's; *form* as for `notices.written`.

    *named* has for an exhibit's id the titles or numbers of works of the submission, one a line. Raises
    `ValidationError` with a problem for each line that is not one work, or one that must not be named in public.
    """
    require_permission(act, Permission.exhibit_read)
    exhibits = {one.id: one for one in service.list_exhibits(session, act, campaign_id=campaign_id)}
    lines = [
        (exhibits[key], line.strip())
        for key, text in named.items()
        if key in exhibits
        for line in text.splitlines()
        if line.strip()
    ]
    if not lines:
        raise ValidationError([FieldError("", msg("Name at least one work that an exhibit shows."))])
    here = {"campaign_id": campaign_id, "member_id": member_id, "submission_id": submission_id}
    found = works.called(session, act, **here, names={line for _, line in lines})
    not_owned = works.not_owned(session, campaign_id, member_id, submission_id)
    whys = [(exhibit.id, _why_not(act, line, found[line], not_owned)) for exhibit, line in lines]
    if problems := [FieldError(where, why) for where, why in whys if why is not None]:
        raise ValidationError(problems)
    member = members.members(session, [member_id])[member_id]
    name = member.names[original_language(member.names, member.country)]
    return written(
        form, _together((found[line][0], exhibit) for exhibit, line in lines), name, member.country
    )


def _together(pairs: Iterable[tuple[NumberedRow, ExhibitView]]) -> tuple[Shown, ...]:
    """Each work once, in the order of the list, with the addresses of all exhibits that show it."""
    rows: dict[int, WorkRow] = {}
    addresses: dict[int, dict[str, None]] = {}
    for work, exhibit in pairs:
        rows[work.number] = work.row
        addresses.setdefault(work.number, {})[exhibit.url or ""] = None
    return tuple(Shown(rows[number], tuple(addresses[number])) for number in sorted(rows))


def _why_not(
    act: Actor, line: str, found: tuple[NumberedRow, ...], not_owned: Mapping[int, bool]
) -> LazyMessage | None:
    if not found:
        return msg(
            "No work of the list is called “%(title)s”. Copy the title from the list, or give its number.",
            title=line,
        )
    if len(found) > 1:
        numbers = ", ".join(str(one.number) for one in found)
        return msg(
            "Several works are called “%(title)s”. Give the number of the one you mean: %(numbers)s.",
            title=line,
            numbers=numbers,
        )
    unsettled = not_owned.get(found[0].number)
    if unsettled:
        return msg(
            "“%(title)s” also stands in another member’s list. Settle first how it is owned.", title=line
        )
    if unsettled is not None:
        return msg(
            "“%(title)s” is not listed under this company. A notice names only works that are its own.",
            title=line,
        )
    if act.is_staff and found[0].row.consent is not Listing.public:
        return msg(
            "“%(title)s” may not be listed publicly, and notices are published. Only the member can name it.",
            title=line,
        )
    return None
