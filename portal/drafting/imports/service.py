"""Start a letter from the association's own text, or from a copy of an earlier letter."""

from __future__ import annotations

from dataclasses import asdict

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import get_localized_text, msg
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.imports.losses import ImportNotice, Loss
from portal.drafting.imports.reader import ImportedLetter
from portal.drafting.service import LetterView
from portal.drafting.text.document import LANGUAGE, Document
from portal.drafting.text.plain_text import parse_document


def create_imported_letter(
    session: Session, act: Actor, *, campaign_id: str, imported: ImportedLetter
) -> LetterView:
    """Create a letter whose working copy is *imported*. Without a subject, it takes the campaign's title."""
    require_permission(act, Permission.letter_create)
    if not all(LANGUAGE.fullmatch(language) for language in imported.texts):
        raise ValidationError([FieldError("language", msg("Use a language code such as en or ja."))])
    title = campaigns.get_campaign(session, act, campaign_id).title
    document = imported.to_document(str(get_localized_text(title, next(iter(imported.texts)))))
    return _add_own_letter(session, act, campaign_id, document, imported.notices)


def copy_letter(session: Session, act: Actor, *, campaign_id: str, letter_id: str) -> LetterView:
    """Create a letter from the latest revision of another, in any campaign, or from its working copy."""
    require_permission(act, Permission.letter_create)
    campaigns.get_campaign(session, act, campaign_id)
    original = service.get_letter(session, act, letter_id=letter_id)
    if latest := service.load_latest_revision(session, letter_id):
        document = latest.document
    else:
        copy = service.get_working_copy(session, act, letter_id=letter_id)
        document = parse_document(
            original.languages, original.prevails, {code: copy[code].text for code in copy}
        )
    return _add_own_letter(session, act, campaign_id, document, ())


def _add_own_letter(
    session: Session, act: Actor, campaign_id: str, document: Document, notices: tuple[ImportNotice, ...]
) -> LetterView:
    campaigns.lock_campaign(session, campaign_id)
    brief = {"title": dict(document.subject), "notices": [asdict(notice) for notice in notices]}
    return service.add_letter(session, act, campaign_id, brief, document, origins={})


def list_import_notices(letter: LetterView) -> tuple[ImportNotice, ...]:
    """Return what the import left out of a letter, until its first revision is published. For staff only."""
    stored = () if letter.revisions else letter.brief.get("notices", ())
    return tuple(ImportNotice(Loss(item["loss"]), item["count"], tuple(item["examples"])) for item in stored)
