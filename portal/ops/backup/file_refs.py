"""Which files are needed: those that rows name, found by how columns are marked (`portal.db.KEPT`)."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.core.i18n.messages import LazyMessage, msg
from portal.lib.storage.backend import OutOfReach
from portal.lib.storage.store import FileStore

_DIGEST: Final = re.compile(r"sha256:[0-9a-f]{64}")
_FILE: Final = re.compile(r'"(?:file|sha256)"\s*:\s*"(sha256:[0-9a-f]{64})"')
"""Where JSON names a file: a picture (`portal.lib.pdf.images.described`), an exhibit, a proof."""


def columns(where: Mapping[str, str]) -> Iterator[sa.Column[object]]:
    """The columns marked so, `portal.db.KEPT` or `portal.db.PASSING`."""
    for table in db.Base.metadata.tables.values():
        yield from (column for column in table.columns if column.info == where)


def named(session: Session, _act: Actor, *, where: Mapping[str, str]) -> frozenset[str]:
    """The digests that these columns name; some of JSON are of a text and no file."""
    return frozenset(_found(session, columns(where), _DIGEST))


def registered(session: Session) -> frozenset[str]:
    """The digests of files that have to be there: in columns of their own, or named in JSON."""
    in_json = (column for column in columns(db.KEPT) if isinstance(column.type, db.Json))
    return in_columns(session).union(_found(session, in_json, _FILE))


def in_columns(session: Session) -> frozenset[str]:
    """Those of `registered` that stand in columns of their own."""
    own = (column for column in columns(db.KEPT) if not isinstance(column.type, db.Json))
    return frozenset(_found(session, own, _DIGEST))


def _found(session: Session, among: Iterable[sa.Column[object]], what: re.Pattern[str]) -> Iterator[str]:
    for column in among:
        query = sa.select(sa.type_coerce(column, sa.Text)).where(column.is_not(None))
        for text in session.scalars(query.execution_options(yield_per=1_000)):
            yield from what.findall(text)


def check(digests: Iterable[str], files: FileStore) -> list[tuple[bool, LazyMessage]]:
    """What ``rensho doctor`` says after reading all of these files: each finding with whether it is good.

    Not within a transaction: it may take hours.
    """
    bad = []
    for digest in sorted(digests):
        try:
            files.get(digest)
        except NotFound as error:
            bad.append((False, msg("%(digest)s: %(reason)s", digest=digest, reason=error.sentence)))
        except OutOfReach as error:
            return [(False, error.sentence)]
    return bad or [(True, msg("Every registered file is there and has its digest."))]
