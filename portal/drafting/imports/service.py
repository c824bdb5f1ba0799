"""Start a letter from the association's own text, or from a copy of an earlier letter."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from datetime import date
from typing import Any, Final
from zoneinfo import ZoneInfo

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.recipient_changes import mark_drafted_for
from portal.campaigns.sources import record_source
from portal.config.settings import Settings
from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg
from portal.core.letter.address_blocks import is_same_address
from portal.core.letter.addressee import TEXT_KEYS, Addressee
from portal.core.letter.recipient_lines import list_recipient_blocks
from portal.core.permissions import Permission, Role
from portal.document.blocks import list_entries
from portal.document.document import LANGUAGE, MAX_SUBJECT, Block, BlockKind, Document, Section, SubjectStyle
from portal.document.head_lines import remove_own_references
from portal.document.inline import to_plain_text
from portal.document.plain_text import SourceParser
from portal.document.validation import validate_document
from portal.drafting import service, working_copy
from portal.drafting.finished_pdf import store_pdf
from portal.drafting.images import store_images
from portal.drafting.imports.conventions import SUBJECT_LABEL
from portal.drafting.imports.letterhead import NO_LETTERHEAD, Letterhead
from portal.drafting.imports.losses import ImportNotice, Loss, summarize_losses
from portal.drafting.imports.parts import PART_LABELS, REPLACED_PARTS, Assignment, Part
from portal.drafting.imports.passages import split_passages
from portal.drafting.imports.source_details import NamedSender, find_other_name, list_named_senders, read_date
from portal.drafting.models import Letter
from portal.drafting.readdressing import get_letter_addressee
from portal.drafting.service import LetterView
from portal.lib.storage.store import FileStore
from portal.members.registry.service import find_association, get_association
from portal.members.seats.service import list_active_seats
from portal.members.setup.defaults import key_by_language
lazy from portal.drafting.imports.reader import ImportedLetter

REMOVED_LINES_MESSAGE: Final = msg("The earlier letter’s own reference number was left out.")
_SENDER_PARTS: Final = frozenset({Part.letterhead, Part.signature})
_HEAD_KINDS: Final = frozenset({BlockKind.reference, BlockKind.legend})


def load_letterhead(session: Session, actor: Actor) -> Letterhead:
    """Return what an import leaves out as the association's own. It is empty before setup."""
    if (association := find_association(session, actor)) is None:
        return NO_LETTERHEAD
    address = [line for lines in association.address.values() for line in lines]
    seats = list_active_seats(session, None, Role.officer)
    return Letterhead(
        list(association.names.values()),
        [*address, association.contact],
        officers=[seat.person_name for seat in seats],
        titles=[title for seat in seats for title in seat.title.values()],
    )


def require_parts(imported: ImportedLetter, parts: Sequence[Part] | None) -> ImportedLetter:
    """Return *imported*, or raise `ValidationError` if a block could not become the part that was chosen."""
    problems = [
        FieldError(
            msg("Block %(n)s", n=number),
            msg("The subject must be plain text of %(most)s characters or fewer.", most=MAX_SUBJECT)
            if part is Part.subject
            else msg(
                "This block cannot be labelled “%(part)s”. Select another label.", part=PART_LABELS[part]
            ),
        )
        for number, (assignment, part) in enumerate(zip(imported.assignments, parts or (), strict=False), 1)
        if assignment.part is not part
    ]
    if problems:
        raise ValidationError(problems)
    return imported


def set_subject(imported: ImportedLetter, subject: str) -> ImportedLetter:
    """Return *imported* with *subject* in its first language. Its words are printed only once.

    A line that repeats it stays where it is, and the subject only names the letter. The subject replaces the
    line if its style asks for that, and as the title of a statement or a Japanese letter.
    """
    language, text = next(iter(imported.texts.items()))
    blocks = [block for section in text.sections for block in section.blocks]
    if line := _find_repeated_subject(blocks, subject):
        is_letter = imported.recipient_lines or any(b.part is Part.salutation for b in imported.assignments)
        is_asked = text.subject_style not in {None, SubjectStyle.unprinted}
        if is_letter and language != "ja" and not is_asked:
            text = replace(text, subject_style=SubjectStyle.unprinted)
        else:
            style = SubjectStyle.plain if text.subject_style is SubjectStyle.unprinted else text.subject_style
            text = replace(text, sections=_drop_blocks(text.sections, [line]), subject_style=style)
    text = replace(text, subject=subject)
    return replace(imported, texts={**imported.texts, language: text})


def _find_repeated_subject(blocks: Sequence[Block], subject: str) -> Block | None:
    """Return the head line, or the first of several paragraphs, that only repeats *subject*."""
    paragraphs = [block for block in blocks if block.kind is BlockKind.paragraph]
    for block in [*(b for b in blocks if b.kind in _HEAD_KINDS), *paragraphs[:-1][:1]]:
        line = to_plain_text(block.text, notes=True)
        label = SUBJECT_LABEL.match(line)
        spellings = (line, line[label.end() :]) if label else (line,)
        if any(words.casefold().split() == subject.casefold().split() for words in spellings):
            return block
    return None


def _drop_blocks(sections: Sequence[Section], blocks: Sequence[Block]) -> tuple[Section, ...]:
    trimmed = (replace(s, blocks=tuple(b for b in s.blocks if b not in blocks)) for s in sections)
    return tuple(section for section in trimmed if section.heading or section.blocks)


def describe_default_subject(subject: str) -> LazyMessage:
    """Return the notice for a letter without a subject, where the user cannot be asked for one."""
    return msg("No subject was found, so “%(subject)s” is used.", subject=subject)


def drop_removal_notice(imported: ImportedLetter) -> ImportedLetter:
    """Return *imported* without the notice of removed lines, if its assignments show all of them."""
    listed = sum(block.part in {*REPLACED_PARTS, Part.recipient, Part.copy} for block in imported.assignments)
    notices = tuple(n for n in imported.notices if n.loss is not Loss.preamble or n.count > listed)
    return replace(imported, notices=notices)


def create_imported_letter(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    imported: ImportedLetter,
    files: FileStore | None = None,
    reports_left_out: bool = False,
) -> LetterView:
    """Create a letter whose working copy is *imported*. Without a subject, it takes the campaign's title.

    Its images or PDF are stored in *files*. Without that store, they must be added again before publishing.
    With *reports_left_out*, the removed lines are stored for `list_left_out`.
    """
    require_permission(actor, Permission.letter_create)
    if not all(LANGUAGE.fullmatch(language) for language in imported.texts):
        raise ValidationError([FieldError("language", msg("Use a language code such as en or ja."))])
    title = campaigns.get_campaign(session, actor, campaign_id).title
    document = imported.to_document(str(get_localized_text(title, next(iter(imported.texts)))))
    notices = [asdict(notice) for notice in imported.notices]
    doubts = [[block.text, block.part] for block in imported.assignments if block.is_doubtful]
    letter = _add_own_letter(
        session,
        actor,
        campaign_id,
        document,
        {"notices": notices, "signatories": list(imported.signatories), "doubts": doubts},
    )
    if files is not None:
        _store_files(session, actor, imported, document, files)
    record_source_lines(session, letter.id, list_source_lines(imported))
    removed = [*imported.stationery, *(b.text for b in imported.assignments if b.part in REPLACED_PARTS)]
    if reports_left_out and removed:
        _update_report(session, letter.id, left_out=[line for text in removed for line in text.splitlines()])
    return service.load_letter(session, letter.id)


def replace_letter(
    session: Session,
    actor: Actor,
    *,
    letter_id: str,
    imported: ImportedLetter,
    files: FileStore,
    versions: Mapping[str, int],
) -> None:
    """Replace the working copy, with any translations. Without a subject, *imported* keeps the letter's.

    Raises `ValidationError`, and `StaleDataError` unless *versions* are those of the working copy.
    """
    copy = working_copy.get_working_copy(session, actor, letter_id=letter_id)
    subjects = {code: SourceParser(stored.text).subject or "" for code, stored in copy.items()}
    document = imported.to_document(get_localized_text(subjects, next(iter(imported.texts))))
    service.lock_letter_campaign(session, letter_id)
    _store_files(session, actor, imported, document, files)
    working_copy.replace_working_copy(
        session, actor, letter_id=letter_id, document=document, versions=versions
    )
    doubts = [(block.part, block.text) for block in imported.assignments if block.is_doubtful]
    losses = list_losses(imported.notices)
    record_import(session, actor, letter_id=letter_id, losses=losses, doubts=doubts, replaces_text=True)
    record_source_lines(session, letter_id, list_source_lines(imported))


def _store_files(
    session: Session, actor: Actor, imported: ImportedLetter, document: Document, files: FileStore
) -> None:
    if imported.pdf:
        validate_document(document)
        store_pdf(session, actor, cleaned=imported.pdf, files=files, confirm_changes=imported.confirm_changes)
    elif imported.images:
        store_images(session, actor, images=imported.images.values(), files=files)


def copy_letter(session: Session, actor: Actor, *, campaign_id: str, letter_id: str) -> LetterView:
    """Create a letter from another's draft, in any campaign, or from the text that it was issued with.

    A copy loses the sender's own reference, and its brief then has ``has_removed_lines``. A finished PDF
    cannot be readdressed, so a copy for another address has only its subject.
    """
    require_permission(actor, Permission.letter_create)
    addressee = campaigns.get_campaign(session, actor, campaign_id).addressee
    original = service.get_letter(session, actor, letter_id=letter_id)
    if not original.is_editable and (latest := service.load_latest_revision(session, letter_id)):
        document = latest.document
    else:
        document = working_copy.parse_working_copy(session, actor, letter_id=letter_id)
    earlier = get_letter_addressee(session, original)
    is_readdressed = not is_same_address(earlier, addressee)
    if is_readdressed and document.pdf:
        document = replace(document, pdf=None, sections=dict.fromkeys(document.languages, ()))
    text = remove_own_references(document)
    letter = _add_own_letter(
        session, actor, campaign_id, text, {} if text == document else {"has_removed_lines": True}
    )
    record_source(session, campaign_id, original.campaign_id)
    if is_readdressed:
        mark_drafted_for(session, campaign_id, earlier)
    return letter


def _add_own_letter(
    session: Session, actor: Actor, campaign_id: str, document: Document, report: Mapping[str, Any]
) -> LetterView:
    campaigns.lock_campaign(session, campaign_id)
    brief = {"title": dict(document.subject), **report}
    return service.add_letter(session, actor, campaign_id, brief, document, origins={})


def record_import(
    session: Session,
    actor: Actor,
    *,
    letter_id: str,
    losses: Sequence[tuple[Loss, str]],
    doubts: Sequence[tuple[Part, str]],
    replaces_text: bool,
) -> None:
    """Add what was pasted or uploaded in the editor to the letter's report. Repeating it changes nothing."""
    require_permission(actor, Permission.text_edit)
    letter = service.lock_letter(session, letter_id)
    if not replaces_text:
        losses = [*losses, *list_losses(list_import_notices(letter))]
        doubts = [*doubts, *((Part(part), text) for text, part in _get_report(letter).get("doubts", ()))]
    _update_report(
        session,
        letter_id,
        revisions=len(letter.revisions),
        left_out=[] if replaces_text else _get_report(letter).get("left_out", []),
        notices=[asdict(notice) for notice in summarize_losses(dict.fromkeys(losses))],
        doubts=[[text, part] for part, text in dict.fromkeys(doubts) if text.strip()],
    )


def _update_report(session: Session, letter_id: str, **changes: object) -> None:
    row = session.get_one(Letter, letter_id)
    row.import_report = {**(row.import_report or {}), **changes}


def list_source_lines(imported: ImportedLetter) -> list[tuple[Part, str]]:
    """Return the blocks that give the author's date and sender, which Rensho prints in its own way."""
    return [(b.part, b.text) for b in imported.assignments if b.part in {Part.date, *_SENDER_PARTS}]


def record_source_lines(session: Session, letter_id: str, lines: Sequence[tuple[Part, str]]) -> None:
    """Store the result of `list_source_lines`, which outlasts revisions. The caller checks access.

    New dates replace the earlier ones. Senders are added, because each language has its own file.
    """
    if dates := [text for part, text in lines if part is Part.date]:
        _update_report(session, letter_id, dates=dates)
    if senders := "\n".join(text for part, text in lines if part in _SENDER_PARTS):
        earlier = (session.get_one(Letter, letter_id).import_report or {}).get("senders", ())
        _update_report(session, letter_id, senders=list(dict.fromkeys([*earlier, senders])))


def list_senders(session: Session, letter: LetterView) -> list[NamedSender]:
    """Return the people whom the letter's files named as its sender. For staff only."""
    if not (texts := (letter.import_report or {}).get("senders")):
        return []
    return list_named_senders(texts, get_association(session).names.values())


def suggest_association_names(letter: LetterView, names: Mapping[str, str]) -> dict[str, str]:
    """Return the sender's name in the letter's files by language, if the association's *names* lack it."""
    name = find_other_name((letter.import_report or {}).get("senders", ()), list(names.values()))
    return {code: name for code in key_by_language(name) if code in letter.languages and code not in names}


def find_later_date(session: Session, actor: Actor, letter: LetterView) -> date | None:
    """Return the date that the author gave a typed letter, if it is after today in the association's zone."""
    if letter.pdf_file or not (lines := (letter.import_report or {}).get("dates")):
        return None
    zone = get_association(session).settings.get("timezone") or Settings.timezone
    today = actor.at.astimezone(ZoneInfo(zone)).date()
    day = read_date(lines, letter.languages, today)
    return day if day and day > today else None


def choose_date(session: Session, letter_id: str, *, prints_later_date: bool) -> None:
    """Store whether to print the author's later date or the day of issue. The caller checks access."""
    _update_report(session, letter_id, prints_later_date=prints_later_date)


def prints_later_date(letter: LetterView) -> bool:
    """Return False if staff chose the day of issue instead of the author's later date."""
    return bool((letter.import_report or {}).get("prints_later_date", True))


def list_losses(notices: Sequence[ImportNotice]) -> list[tuple[Loss, str]]:
    """Return the (loss, affected text) pairs that *notices* quote."""
    return [(notice.loss, text) for notice in notices for text in notice.examples or ("",)]


def _get_report(letter: LetterView) -> Mapping[str, Any]:
    """Return the report on the unpublished text. The brief has that of the import that started the letter."""
    report = {**letter.brief, **(letter.import_report or {})}
    return report if report.get("revisions", 0) == len(letter.revisions) else {}


def list_import_notices(letter: LetterView) -> tuple[ImportNotice, ...]:
    """Return what imports left out of a letter, until its next revision is published. For staff only."""
    stored = _get_report(letter).get("notices", ())
    return tuple(ImportNotice(Loss(item["loss"]), item["count"], tuple(item["examples"])) for item in stored)


def list_left_out(letter: LetterView, document: Document, addressee: Addressee) -> list[str]:
    """Return the lines that the import removed without showing them, until the first revision. Staff only."""
    lines = _get_report(letter).get("left_out", ())
    retained = _collect_texts(document, addressee) if lines else ()
    return [line for line in lines if line.strip() and line not in retained]


def list_remaining_doubts(letter: LetterView, document: Document, addressee: Addressee) -> list[Assignment]:
    """Return the doubtful blocks that the import left out, until the next revision. For staff only.

    Blocks that were kept or typed in again can be checked in the letter itself.
    """
    if not (doubts := _get_report(letter).get("doubts")):
        return []
    retained = _collect_texts(document, addressee)
    return [
        Assignment(text=text, part=Part(part), is_doubtful=True)
        for text, part in doubts
        if part in REPLACED_PARTS and text.splitlines()[-1] not in retained
    ]


def _collect_texts(document: Document, addressee: Addressee) -> set[str]:
    return {
        *(p.text for sections in document.sections.values() for p in split_passages(list_entries(sections))),
        *document.subject.values(),
        *(line for key in TEXT_KEYS for line in (addressee.get(key) or {}).values()),
        *(line for lines in (addressee.get("address") or {}).values() for line in lines),
        *(line for block in list_recipient_blocks(addressee) for line in block),
    }


def list_typed_signatories(letter: LetterView) -> list[str]:
    """Return the organisations that were typed under an imported letter. For staff only."""
    return list(letter.brief.get("signatories", ()))
