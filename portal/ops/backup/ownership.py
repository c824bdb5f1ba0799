"""Whose the files are: a copy of an installation must not clear away among those of the one it was made from.

A copy that was put back with the same settings has the same bucket and the same log's key, but its database
ends where the backup did. So each time a backup is put back, the log gets an entry, whose subject is the
name of the new installation; one that never was put back goes by its log's first key.
"""

from __future__ import annotations

from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.letters.installation import Installation

PUT_BACK: Final = "backup:installation:restored"


def installation(session: Session, act: Actor, *, house: Installation) -> str:
    """The name of this installation, the same on all its nodes."""
    put_back = log.entries(session, act, kind=PUT_BACK, limit=1)
    return put_back[0].subject if put_back else house.log_key.first.vkey


def may_sweep(act: Actor, *, house: Installation) -> bool:
    """Whether this installation is the one that clears away among its files. Raises `OutOfReach`."""
    name = db.read(installation, act, house=house)
    own = [store.is_swept_by(name) for store in (house.files, house.passing)]  # both get their mark
    return all(own)


def has_files(house: Installation) -> bool:
    """Whether there is anything yet where the files are."""
    return any(next(store.place.names(), None) for store in (house.files, house.passing))


def begin(act: Actor, *, house: Installation, made_at: str, others: bool) -> bool:
    """Give the installation that was just put back a name of its own; whether it may sweep.

    *others*: there were files already. Those are left to the installation that the backup is of, until
    somebody who knows that it is gone takes its mark away.
    """
    if others:
        may_sweep(act, house=house)  # still under the name of that one
    db.run(log.append, act, PUT_BACK, new_id(), {"made_at": made_at})
    return may_sweep(act, house=house)
