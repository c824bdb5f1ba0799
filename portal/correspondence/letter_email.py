"""Email an issued letter to its recipient.

To and Cc get separate emails, each with one edition, one note and one set of files. Each email is queued once
for each of its addresses, so that a refusal or a bounce concerns exactly one delivery. For Microsoft Graph,
the queue joins those messages into one request. `portal.correspondence.email_outcomes` records each outcome.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit.hold import require_no_hold
from portal.campaigns import service as campaigns
from portal.campaigns import sharing
from portal.campaigns.secrets import PUBLIC, RECIPIENT
from portal.core.actor import Actor, require_permission, system_actor
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import (
    msg,
)
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.correspondence import validators
from portal.correspondence.dto import DeliveryView, build_delivery_view
from portal.correspondence.edition_email import EditionEmail
from portal.correspondence.edition_files import EditionFile
from portal.correspondence.email_draft import EmailDraft, build_draft, propose_email, was_sent
from portal.correspondence.models import Delivery, DeliveryChannel, DeliveryState
from portal.correspondence.service import hide_secret_entry, log_delivery
from portal.identity.people.email_addresses import address_key
from portal.letters import service as letters
from portal.letters.current_copy import render_copy_in_transaction
from portal.letters.installation import Installation
from portal.letters.record.schema import EditionKind
from portal.notifications import headers, outbox
from portal.notifications.mailer import PermanentMailError

MAX_ADDRESSES: Final = 20
"""The limit for To and Cc together."""
_MAX_SUBJECT_LENGTH: Final = 700
"""Fits a letter's longest subject with its reference number."""
_MAX_GRAPH_SUBJECT_LENGTH: Final = 255
"""Exchange Online's limit."""


@dataclass(frozen=True, kw_only=True)
class LetterEmail:
    """An email from staff. An item of ``to`` or ``cc`` may hold several addresses. None means the default.

    ``cc`` has a default only if ``to`` is None too. ``edition`` and ``note`` are for To, and ``copy_note`` is
    for Cc. ``exhibits`` has the numbers of the exhibits whose PDFs to attach.
    """

    to: Sequence[str] | None = None
    cc: Sequence[str] | None = None
    subject: str | None = None
    note: str | None = None
    edition: EditionKind | None = None
    exhibits: Collection[int] | None = None
    copy_note: str | None = None
    new_readers: Collection[str] | None = None
    """The `EmailDraft.list_new_readers` that staff confirmed. If None, ``edition`` confirms them all."""
    accept_withheld: bool = False
    """Confirms `EditionEmail.warning`."""


@dataclass(frozen=True, kw_only=True)
class _OutgoingEmail:
    addresses: list[str]
    subject: str
    note: str
    content: EditionEmail
    files: Sequence[EditionFile]
    is_copy: bool


def send_letter(
    session: Session,
    actor: Actor,
    *,
    issue_id: str,
    email: LetterEmail,
    installation: Installation,
    expected_version: str | None = None,
    again: bool = False,
) -> tuple[DeliveryView, ...]:
    """Queue the letter and its supplements for each address, and return the letter's new deliveries.

    *expected_version* is the `EmailDraft.version` that the user reviewed. Raise `Conflict` if that is out of
    date, or if the letter is not in force, is too large, or has been emailed to one of the addresses without
    failing. *again* allows the last of these, as a further email. With *expected_version*, `ValidationError`
    asks for it. An email whose outcome is unknown is repeated only with *expected_version*, which shows that
    a person decided to.

    Raise `ValidationError` for whatever could not go as it was entered, and for an unanswered question.
    Each email's subject, note and files are checked for secrets, for its own reader.
    """
    require_permission(actor, Permission.delivery_record)
    require_no_hold(session)
    campaigns.lock_campaign(session, letters.get_issue(session, actor, issue_id).campaign_id)
    draft = build_draft(
        session, actor, issue_id=issue_id, installation=installation, edition=email.edition, again=again
    )
    if expected_version not in {None, draft.version}:
        raise Conflict(
            msg(
                "Nothing was sent, because this letter’s deliveries, signatories or attachments have changed "
                "since you opened the page. Check the notes and files before you send."
            )
        )
    proposed = propose_email(draft)
    given = {name: value for name, value in vars(email).items() if value is not None}
    values: dict[str, Any] = proposed | ({} if email.to is None else {"cc": ()}) | given
    to, cc = _validate_recipients(draft, values["to"], values["cc"])
    if not again:
        _require_unsent(draft, [*to, *cc], is_reviewed=expected_version is not None)
    longest = _MAX_GRAPH_SUBJECT_LENGTH if installation.current().settings.uses_graph else _MAX_SUBJECT_LENGTH
    subject = validators.validate_required_text("subject", headers.to_single_line(values["subject"]), longest)
    _require_attachable(draft, values["exhibits"], has_to=bool(to))
    emails = []
    for addresses, content, field in ((to, draft.main, "note"), (cc, draft.copy, "copy_note")):
        if addresses:
            note = validators.validate_required_text(field, values[field])
            files = _select_exhibit_files(content, values["exhibits"])
            emails.append(
                _OutgoingEmail(
                    addresses=addresses,
                    subject=subject,
                    note=note,
                    content=content,
                    files=files,
                    is_copy=field == "copy_note",
                )
            )
        elif values[field].split() not in ([], proposed[field].split(), content.note.text.split()):
            message = msg("Nobody would get this note. Enter an address for it, or delete its text.")
            raise ValidationError([FieldError(field, message)])
    new_readers = draft.list_new_readers(to, values["exhibits"])
    _require_answers(email, new_readers, emails)
    for outgoing in emails:
        _require_shareable(session, actor, draft, outgoing, confirmed=new_readers)
    rows = [row for outgoing in emails for row in _queue_email(session, actor, draft, outgoing, installation)]
    for row in rows:
        log_delivery(session, actor, row, "queued")
    return tuple(build_delivery_view(actor, row) for row in rows if row.issue_id == issue_id)


def _validate_recipients(
    draft: EmailDraft, to_entries: Sequence[str], cc_entries: Sequence[str]
) -> tuple[list[str], list[str]]:
    """Return the To and Cc addresses. To may be empty only once the letter has gone to its recipient."""
    to = {address_key(address): address for address in validators.validate_addresses("to", to_entries)}
    cc = {address_key(address): address for address in validators.validate_addresses("cc", cc_entries)}
    if not to and not (cc and any(not one.is_copy for one in draft.earlier)):
        raise ValidationError([FieldError("to", msg("Enter the recipient’s email address."))])
    if both := [address for key, address in cc.items() if key in to]:
        message = msg("Enter %(addresses)s in To or in Cc, but not in both.", addresses=", ".join(both))
        raise ValidationError([FieldError("cc", message)])
    if len(to) + len(cc) > MAX_ADDRESSES:
        message = msg("Enter no more than %(n)s addresses in To and Cc together.", n=MAX_ADDRESSES)
        raise ValidationError([FieldError("to", message)])
    return list(to.values()), list(cc.values())


def _require_attachable(draft: EmailDraft, numbers: Collection[int], *, has_to: bool) -> None:
    offered = {file.exhibit.number for file in draft.main.exhibit_pdfs if has_to or file.is_printed}
    if missing := set(numbers) - offered:
        message = msg(
            "Exhibit %(n)s cannot be attached. It is not one of your own PDFs that this edition prints "
            "in full.",
            n=min(missing),
        )
        raise ValidationError([FieldError("exhibits", message)])


def _select_exhibit_files(content: EditionEmail, numbers: Collection[int]) -> list[EditionFile]:
    """Return those of the exhibits that the edition may enclose. Raise an error if the email is too large."""
    if content.size_error:
        raise content.size_error
    files = [file for file in content.exhibit_pdfs if file.exhibit.number in numbers]
    _require_room(files, content.room)
    return files


def _require_room(files: Sequence[EditionFile], room: int) -> None:
    if sum(file.exhibit.size for file in files) > room:
        message = msg(
            "Only %(size)s KB of exhibits fit in the email. Select fewer, and send the others another way.",
            size=max(room, 0) // 1024,
        )
        raise ValidationError([FieldError("exhibits", message)])


def _require_answers(
    email: LetterEmail, new_readers: Sequence[str], emails: Sequence[_OutgoingEmail]
) -> None:
    """Raise `ValidationError` for each question that *email* does not answer."""
    problems = []
    if email.new_readers is not None:
        confirmed = set(map(address_key, email.new_readers))
        if not confirmed.issuperset(map(address_key, new_readers)):
            message = msg("Tick each address, remove it from To, or attach the public edition instead.")
            problems.append(FieldError("new_readers", message))
    elif new_readers and email.edition is None:
        message = msg(
            "The last email to %(addresses)s, if any, had nothing confidential. Specify “edition”.",
            addresses=", ".join(new_readers),
        )
        problems.append(FieldError("edition", message))
    warning = next(filter(None, (outgoing.content.warning for outgoing in emails)), None)
    if warning and not email.accept_withheld:
        message = msg("%(warning)s Confirm that you want to send it anyway.", warning=warning)
        problems.append(FieldError("accept_withheld", message))
    if problems:
        raise ValidationError(problems)


def _require_shareable(
    session: Session, actor: Actor, draft: EmailDraft, email: _OutgoingEmail, *, confirmed: Collection[str]
) -> None:
    """Check what staff typed or attached. The default wording only repeats what the edition shows.

    The recipient gets the files that its edition prints unasked, because the officer has approved that.
    An edition without anything recipient-only goes to any address unasked, so the rest of such an email is
    checked as for the public, unless each address is a confidential reader or has just been *confirmed*.
    """
    is_public = email.content.edition is EditionKind.public
    has_outsider = not set(draft.list_unconfirmed(email.addresses)).issubset(confirmed)
    reader = PUBLIC if is_public or has_outsider else RECIPIENT
    default = email.content.note.text.splitlines()
    typed = "\n".join(line for line in email.note.splitlines() if line not in default)
    texts = {
        "subject": "" if email.subject == draft.subject else email.subject,
        "copy_note" if email.is_copy else "note": typed,
    }
    files = [
        sharing.SharedFile("exhibits", file.name, file.exhibit.file_text)
        for file in email.files
        if is_public or not file.is_printed
    ]
    sharing.require_shareable(session, actor, draft.issue.campaign_id, reader, texts, files)


def _require_unsent(draft: EmailDraft, addresses: Sequence[str], *, is_reviewed: bool) -> None:
    if repeated := [address for address in addresses if was_sent(draft, address, is_reviewed=is_reviewed)]:
        if is_reviewed:
            message = msg(
                "This letter has already been emailed to %(addresses)s. Tick “Send again” to send this "
                "email too.",
                addresses=", ".join(repeated),
            )
            raise ValidationError([FieldError("again", message)])
        raise Conflict(
            msg(
                "Nothing was sent, because this letter has already been emailed to %(addresses)s. To send a "
                "further email, set “again” to true.",
                addresses=", ".join(repeated),
            )
        )


def _queue_email(
    session: Session, actor: Actor, draft: EmailDraft, email: _OutgoingEmail, installation: Installation
) -> list[Delivery]:
    """Queue a message for each address. Their keys differ only after the last colon."""
    content, prefix = email.content, f"{outbox.COVER_NOTE}:{new_id()}"
    files = [outbox.MailAttachment(file.name, "application/pdf", file.exhibit.sha256) for file in email.files]
    if content.current_copy:
        data, name = render_copy_in_transaction(session, content.current_copy, installation.files.get)
        _require_room(email.files, content.room - len(data))
        files.insert(0, outbox.MailAttachment(name, "application/pdf", installation.files.put(data)))
    context = {
        "to": email.addresses,
        "cc": [],
        "subject": email.subject,
        "note": email.note,
        "verify_url": draft.issue.editions[0].projection["verify_url"],
        "is_rehearsal": draft.is_rehearsal,
        "issue_id": draft.issue.id,
        "issue_ids": list(content.issue_ids),
        "exhibit_names": [file.name for file in email.files],
    }
    exhibit_files = [{"name": file.name, "digest": file.digest} for file in files] or None
    rows = []
    for address in email.addresses:
        key = f"{prefix}:{new_id()}"
        outbox.enqueue_message(
            session,
            actor,
            key=key,
            to=address,
            language=draft.language,
            template=outbox.COVER_NOTE,
            context=context,
            attachments=[*(enclosure.file for enclosure in content.enclosures), *files],
        )
        rows += [
            Delivery(
                id=new_id(),
                issue_id=issue_id,
                channel=DeliveryChannel.email,
                state=DeliveryState.queued,
                to_text=address,
                prepared_at=actor.at,
                prepared_by=actor.person_id,
                message_key=key,
                is_copy=email.is_copy,
                subject=email.subject,
                is_public_edition=content.edition is EditionKind.public,
                cover_note=email.note,
                is_further=draft.is_further and issue_id in draft.sent_issue_ids,
                # The other rows are the letter's supplements'.
                exhibit_files=exhibit_files if issue_id == draft.issue.id else None,
            )
            for issue_id in ([draft.issue.id] if content.current_copy else content.issue_ids)
        ]
    session.add_all(rows)
    for row in rows:
        hide_secret_entry(session, actor, row, None if row.is_copy else row.to_text)
    return rows


def check_before_sending(context: Mapping[str, Any]) -> dict[str, Any]:
    """Stop a queued email if one of its letters has been withdrawn since. For `Mailer.later`."""

    def check(session: Session, actor: Actor) -> None:
        for issue_id in context["issue_ids"]:
            letters.require_in_force(letters.get_issue(session, actor, issue_id))

    try:
        db.read(check, system_actor(datetime.now(UTC)))
    except Conflict as error:
        raise PermanentMailError(outbox.WITHDRAWN) from error
    return {}
