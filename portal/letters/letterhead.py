"""What the association's letters are printed with besides its name: its logo, and the picture of its seal.

Both are the association's own settings; an open vote keeps those it began with (`portal.signoffs.rounds.frame`).
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.lib.pdf.image_resize import drawing, in_a_row, row_width
from portal.lib.pdf.images import Unusable, described
from portal.lib.storage.store import FileStore
from portal.members import service as members

SIZES: Final[Mapping[str, tuple[int, int]]] = {"logo": (1200, 400), "stamp": (600, 600)}
"""Pixels at most: a logo is printed 13 mm high, the seal of an association 22 mm."""
_HEIGHT: Final = 96
_APART: Final = 32
"""Pixels of the picture that the page shows of them."""


def change(
    session: Session, act: Actor, *, given: Mapping[str, bytes], removed: frozenset[str], files: FileStore
) -> None:
    """Take the pictures *given* (by part of `SIZES`), and no longer those *removed*.

    They are on disk before the change is committed. Raises `ValidationError` for a file that is no picture.
    """
    require_permission(act, Permission.association_edit)
    one = members.association(session)
    choices: dict[str, Any] = dict.fromkeys(removed)
    problems = []
    for part, data in given.items():
        try:
            picture = drawing(data, SIZES[part])
        except Unusable:
            words = msg("This file is no picture. Choose a PNG, JPEG, WebP or GIF file.")
            problems.append(FieldError(part, words))
            continue
        files.put(picture)
        choices[part] = described(picture)
    if problems:
        raise ValidationError(problems)
    members.set_association(
        session,
        act,
        names=one.names,
        code=one.code,
        address=one.address,
        contact=one.contact,
        language=one.language,
        order_rule=one.order_rule,
        choices=choices,
    )


@dataclass(frozen=True)
class Shown:
    """The picture of what letters are printed with: its size in pixels, and what it is made of."""

    width: int
    height: int
    of: str


def shown(pictures: Mapping[str, Mapping[str, Any]]) -> Shown | None:
    """What `picture` gives for the association's *pictures*; None where it has none."""
    if not pictures:
        return None
    sizes = [(one["width"], one["height"]) for one in pictures.values()]
    digest = digest_of([one["drawn"] for one in pictures.values()])
    return Shown(row_width(sizes, _HEIGHT, _APART), _HEIGHT, digest[7:19])


def picture(session: Session, act: Actor, *, files: FileStore) -> bytes:
    """Logo and seal side by side, as a PNG file; `NotFound` where there is neither."""
    require_permission(act, Permission.member_read)
    found = members.association(session).pictures
    if not found:
        raise NotFound
    return in_a_row([files.get(one["file"]) for one in found.values()], _HEIGHT, _APART)
