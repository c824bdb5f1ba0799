"""Change the languages of a letter's working copy: correct one, or add or remove a translation."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.models import Letter, WorkingText
from portal.drafting.text.document import LANGUAGE

MAX_LANGUAGES: Final = 4


def set_languages(
    session: Session,
    act: Actor,
    *,
    letter_id: str,
    sources: Mapping[str, str],
    prevails: str,
    versions: Mapping[str, int],
) -> None:
    """Give the letter the languages in *sources*, each with the text of the current language that it maps to.

    A new translation therefore starts as a copy, and the text of a language that is not mapped is deleted.
    Raises `StaleDataError` unless *versions* are those of the working copy, and `ValidationError`.
    """
    require_permission(act, Permission.text_edit)
    view = service.lock_letter(session, letter_id)
    service.require_not_abandoned(view)
    service.require_editable_text(view)
    copy = service.get_working_copy(session, act, letter_id=letter_id)
    if {language: text.version for language, text in copy.items()} != dict(versions):
        raise StaleDataError(msg("The draft has changed. Review it again."))
    if not all(LANGUAGE.fullmatch(code) and source in copy for code, source in sources.items()):
        raise ValidationError([FieldError("languages", msg("Use a language code such as en or ja."))])
    if len(sources) > MAX_LANGUAGES:
        sentence = msg("A letter can have up to %(most)s languages.", most=MAX_LANGUAGES)
        raise ValidationError([FieldError("languages", sentence)])
    if prevails not in sources:
        raise ValidationError(
            [FieldError("prevails", msg("The prevailing language must be one of the letter’s languages."))]
        )
    version = max(versions.values()) + 1  # An open editor must not overwrite a text that moved.
    for language in copy.keys() - sources.keys():
        session.delete(session.get_one(WorkingText, (letter_id, language)))
    for language, source in sources.items():
        if language != source:
            session.merge(
                WorkingText(
                    letter_id=letter_id,
                    language=language,
                    text=copy[source].text,
                    version=version,
                    saved_at=act.at,
                    saved_by=act.person_id,
                    saved_by_name=act.person_name,
                )
            )
    row = db.lock_row(session, Letter, letter_id)
    row.languages, row.prevails = list(sources), prevails
    session.flush()
    log.append(
        session,
        act,
        "drafting:letter:languages",
        letter_id,
        {"languages": row.languages, "prevails": prevails},
    )
