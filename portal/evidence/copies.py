"""Offer a case's own exhibits to a letter to someone else, and copy those that staff choose."""

from collections.abc import Collection
from typing import Final

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.evidence import service
from portal.evidence.enclosures import EnclosedPdf
from portal.lib.storage.store import FileStore

_COPIED_FIELDS: Final = ("title", "note", "url", "prompt", "product", "work", "file_name", "addressee_only")


def list_own_exhibits(session: Session, actor: Actor, campaign_id: str) -> list[service.ExhibitView]:
    """Return staff's exhibits of the case's letters. A member gave its evidence for that case alone."""
    exhibits = service.list_exhibits(session, actor, campaign_id=campaign_id)
    return [exhibit for exhibit in exhibits if not (exhibit.offered_by or exhibit.is_for_email)]


def copy_exhibits(
    session: Session,
    actor: Actor,
    *,
    source_id: str,
    campaign_id: str,
    ids: Collection[str],
    files: FileStore,
) -> None:
    """Add those of the source's own exhibits that have one of the *ids*, numbered from 1."""
    for exhibit in list_own_exhibits(session, actor, source_id):
        if exhibit.id in ids:
            data = files.get(exhibit.sha256)
            service.add_exhibit(
                session,
                actor,
                campaign_id=campaign_id,
                data=data,
                sha256=exhibit.sha256,
                files=files,
                captured_at=exhibit.captured_at if exhibit.has_capture_time else None,
                still=files.get(exhibit.picture["file"]) if exhibit.picture else None,
                pictured=exhibit.picture is not None,
                enclosure=EnclosedPdf(data, exhibit.file_text) if exhibit.is_enclosure else None,
                **{name: getattr(exhibit, name) for name in _COPIED_FIELDS},
            )
