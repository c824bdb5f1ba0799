"""Email an issued letter to its recipient.

To and Cc get separate emails, as do addresses in To that get different editions. Each email is queued once
for each of its addresses, so that a refusal or a bounce concerns exactly one delivery. For Microsoft Graph,
the queue joins those messages into one request. `portal.correspondence.email_outcomes` records each outcome.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit.hold import require_no_hold
from portal.campaigns import service as campaigns
from portal.campaigns import sharing
from portal.campaigns.secrets import PUBLIC, SecretSearch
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
from portal.correspondence.email_draft import EmailDraft, build_draft, propose_email, was_sent
from portal.correspondence.models import Delivery, DeliveryChannel, DeliveryState
from portal.correspondence.service import hide_secret_entry, log_delivery
from portal.identity.people.email_addresses import address_key
from portal.letters import service as letters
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


@dataclass(frozen=True)
class LetterEmail:
    """An email from staff. An item of ``to`` or ``cc`` may hold several addresses. None means the default.

    ``cc`` has a default only if ``to`` is None too. ``edition`` overrides what the To addresses got before.
    ``copy_note`` replaces ``note`` for copies, and for any other address that does not get the draft's
    edition. ``exhibits`` has the numbers of the exhibits whose PDFs to attach.
    """

    to: Sequence[str] | None = None
    cc: Sequence[str] | None = None
    subject: str | None = None
    note: str | None = None
    edition: EditionKind | None = None
    exhibits: Collection[int] | None = None
    copy_note: str | None = None


def send_letter(
    session: Session,
    act: Actor,
    *,
    issue_id: str,
    email: LetterEmail,
    house: Installation,
    seen: str | None = None,
    again: bool = False,
) -> tuple[DeliveryView, ...]:
    """Queue the letter and its supplements for each address, and return the letter's new deliveries.

    *seen* is the `EmailDraft.version` that the user reviewed. Raise `Conflict` if that is out of date, or if
    the letter is not in force, is too large, or has been emailed to one of the addresses without failing.
    *again* allows the last of these, as a further email. With *seen*, `ValidationError` asks for it.
    An email whose outcome is unknown is repeated only with *seen*, which shows that a person decided to.
    Raise `ValidationError` for exhibits that the edition cannot enclose or that do not fit.

    An email with the public edition gets the default subject if the given one may mention a secret, and the
    actor must keep any such passage in its note, or in an enclosure that the letter does not print.
    """
    require_permission(act, Permission.delivery_record)
    require_no_hold(session)
    campaigns.lock_campaign(session, letters.get_issue(session, act, issue_id).campaign_id)
    draft = build_draft(session, act, issue_id=issue_id, house=house, edition=email.edition, again=again)
    if seen not in {None, draft.version}:
        raise Conflict(
            msg(
                "Nothing was sent, because this letter’s deliveries or attachments have changed since you "
                "opened the page. Check them before you send."
            )
        )
    given = {name: value for name, value in vars(email).items() if value is not None}
    values: dict[str, Any] = propose_email(draft) | ({} if email.to is None else {"cc": ()}) | given
    to, cc = _validate_recipients(draft, values["to"], values["cc"])
    if not again:
        _require_unsent(draft, [*to, *cc], is_reviewed=seen is not None)
    longest = _MAX_GRAPH_SUBJECT_LENGTH if house.current().settings.uses_graph else _MAX_SUBJECT_LENGTH
    subject = validators.validate_required_text("subject", headers.to_single_line(values["subject"]), longest)
    has_secret = SecretSearch(session, draft.issue.campaign_id, PUBLIC).find(subject)
    subjects = {EditionKind.addressee: subject, EditionKind.public: draft.subject if has_secret else subject}
    if missing := set(values["exhibits"]) - {file.exhibit.number for file in draft.main.exhibit_pdfs}:
        message = msg(
            "Exhibit %(n)s cannot be attached. It is not one of your own PDFs that this edition prints "
            "in full.",
            n=min(missing),
        )
        raise ValidationError([FieldError("exhibits", message)])

    public = [
        one for one in to if draft.is_restricted and address_key(one) not in draft.addresses.confidential
    ]
    groups = (
        ([address for address in to if address not in public], draft.main, "note", False),
        (public, draft.copy, "copy_note", False),
        (cc, draft.copy, "copy_note", True),
    )
    emails, public_notes = [], {}
    for addresses, content, note_field, is_copy in groups:
        if addresses:
            note = validators.validate_required_text(note_field, values[note_field])
            files = _select_exhibit_files(content, values["exhibits"])
            emails.append(_OutgoingEmail(addresses, subjects[content.edition], note, content, files, is_copy))
            if content.edition is EditionKind.public:
                public_notes[note_field] = _get_typed_lines(note, content.note)
                public_notes["enclosure"] = "\n".join(
                    f"{file.name}\n{file.exhibit.file_text or ''}"
                    for file in content.exhibit_pdfs
                    if file.exhibit.number in values["exhibits"] and not file.is_printed
                )
    sharing.require_shareable(session, act, draft.issue.campaign_id, PUBLIC, public_notes)
    rows = [row for outgoing in emails for row in _queue_email(session, act, draft, outgoing)]
    for row in rows:
        log_delivery(session, act, row, "queued")
    return tuple(build_delivery_view(act, row) for row in rows if row.issue_id == issue_id)


def _get_typed_lines(note: str, default: str) -> str:
    """Return the lines that staff added or changed. The others only repeat what the edition shows."""
    return "\n".join(line for line in note.splitlines() if line not in default.splitlines())


def _validate_recipients(
    draft: EmailDraft, to_entries: Sequence[str], cc_entries: Sequence[str]
) -> tuple[list[str], list[str]]:
    """Return the To and Cc addresses. One that started in Cc stays there; any other in both is in To.

    To may be empty only if there are copies of a letter that has already gone to its recipient.
    """
    to = {address_key(address): address for address in validators.validate_addresses("to", to_entries)}
    cc = {address_key(address): address for address in validators.validate_addresses("cc", cc_entries)}
    if not to and not (cc and any(not one.is_copy for one in draft.earlier)):
        raise ValidationError([FieldError("to", msg("Enter the recipient’s email address."))])
    everyone = to | cc
    if len(everyone) > MAX_ADDRESSES:
        message = msg("Enter no more than %(n)s addresses in To and Cc together.", n=MAX_ADDRESSES)
        raise ValidationError([FieldError("to", message)])
    to = {key: address for key, address in to.items() if key not in draft.addresses.copies}
    return list(to.values()), [address for key, address in everyone.items() if key not in to]


def _select_exhibit_files(content: EditionEmail, numbers: Collection[int]) -> list[outbox.MailAttachment]:
    """Return those of the exhibits that the edition may enclose. Raise an error if the email is too large."""
    if content.size_error:
        raise content.size_error
    files = [file for file in content.exhibit_pdfs if file.exhibit.number in numbers]
    if sum(file.exhibit.size for file in files) > content.room:
        message = msg(
            "Only %(size)s KB of exhibits fit in the email. Select fewer, and send the others another way.",
            size=content.room // 1024,
        )
        raise ValidationError([FieldError("exhibits", message)])
    return [outbox.MailAttachment(file.name, "application/pdf", file.exhibit.sha256) for file in files]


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


@dataclass(frozen=True)
class _OutgoingEmail:
    addresses: list[str]
    subject: str
    note: str
    content: EditionEmail
    files: Sequence[outbox.MailAttachment]
    is_copy: bool


def _queue_email(session: Session, act: Actor, draft: EmailDraft, email: _OutgoingEmail) -> list[Delivery]:
    """Queue a message for each address. Their keys differ only after the last colon."""
    enclosures, prefix = email.content.enclosures, f"{outbox.COVER_NOTE}:{new_id()}"
    context = {
        "to": email.addresses,
        "cc": [],
        "subject": email.subject,
        "note": email.note,
        "verify_url": draft.issue.editions[0].projection["verify_url"],
        "is_rehearsal": draft.is_rehearsal,
        "issue_id": draft.issue.id,
        "issue_ids": [enclosure.issue_id for enclosure in enclosures],
        "exhibit_names": [file.name for file in email.files],
    }
    exhibit_files = [{"name": file.name, "digest": file.digest} for file in email.files] or None
    rows = []
    for address in email.addresses:
        key = f"{prefix}:{new_id()}"
        outbox.enqueue_message(
            session,
            act,
            key=key,
            to=address,
            language=draft.language,
            template=outbox.COVER_NOTE,
            context=context,
            attachments=[*(enclosure.file for enclosure in enclosures), *email.files],
        )
        rows += [
            Delivery(
                id=new_id(),
                issue_id=enclosure.issue_id,
                channel=DeliveryChannel.email,
                state=DeliveryState.queued,
                to_text=address,
                prepared_at=act.at,
                prepared_by=act.person_id,
                message_key=key,
                is_copy=email.is_copy,
                subject=email.subject,
                is_public_edition=email.content.edition is EditionKind.public,
                cover_note=email.note,
                is_further=draft.is_further and enclosure.issue_id in draft.sent_issue_ids,
                # The other rows are the letter's supplements'.
                exhibit_files=exhibit_files if enclosure.issue_id == draft.issue.id else None,
            )
            for enclosure in enclosures
        ]
    session.add_all(rows)
    for row in rows:
        hide_secret_entry(session, act, row, None if row.is_copy else row.to_text)
    return rows


def check_before_sending(context: Mapping[str, Any]) -> dict[str, Any]:
    """Stop a queued email if one of its letters has been withdrawn since. For `Mailer.later`."""

    def check(session: Session, act: Actor) -> None:
        for issue_id in context["issue_ids"]:
            letters.require_in_force(letters.get_issue(session, act, issue_id))

    try:
        db.read(check, system_actor(datetime.now(UTC)))
    except Conflict as error:
        raise PermanentMailError(outbox.WITHDRAWN) from error
    return {}
