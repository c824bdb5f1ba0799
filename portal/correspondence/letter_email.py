"""Email an issued letter to its recipient.

To and Cc get separate emails, as do addresses in To that get different editions. Each email is queued once
for each of its addresses, so that a refusal or a bounce concerns exactly one delivery. For Microsoft Graph,
the queue joins those messages into one request. `portal.correspondence.email_outcomes` records each outcome.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime
from functools import partial
from math import ceil
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit.hold import require_no_hold
from portal.campaigns import service as campaigns
from portal.campaigns import sharing
from portal.campaigns.secrets import PUBLIC, SecretSearch
from portal.core.actor import Actor, require_permission, system_actor
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.dates import lazy_date
from portal.core.i18n.messages import (
    SOURCE_LANGUAGE,
    get_localized_text,
    match_language,
    msg,
    multilingual_message,
)
from portal.core.i18n.salutations import build_salutation
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.correspondence import validators
from portal.correspondence.dto import DeliveryView, build_delivery_view, list_failures, list_unknown_outcomes
from portal.correspondence.earlier_addresses import EarlierAddresses, load_earlier_addresses
from portal.correspondence.edition_files import EditionFile, list_edition_files, split_later_files
from portal.correspondence.models import Delivery, DeliveryChannel, DeliveryState
from portal.correspondence.service import get_correspondence_issue, hide_secret_entry, log_delivery
from portal.document.document import Section, document_from_json
from portal.document.inline import to_plain_text
from portal.drafting.imports.head_order import find_delivery_email, find_salutation
from portal.identity.people.email_addresses import address_key
from portal.letters import service as letters
from portal.letters.dto import EditionView, IssueView
from portal.letters.file_names import build_file_name
from portal.letters.installation import Installation
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.conventions import format_date, is_american
from portal.letters.record.editions import is_confidential
from portal.letters.record.schema import EditionKind
from portal.letters.register.addenda import LetterAddenda
from portal.notifications import headers, outbox
from portal.notifications.content.composition import get_attachment_limit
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


@dataclass(frozen=True)
class Enclosure:
    """One edition of a letter or supplement. ``size`` is in bytes."""

    issue_id: str
    file: outbox.MailAttachment
    size: int
    is_confidential: bool = True


@dataclass(frozen=True)
class EditionEmail:
    """One edition's attachments and default note. ``exhibit_pdfs`` are those that it may enclose."""

    edition: EditionKind
    note: str
    enclosures: tuple[Enclosure, ...]
    exhibit_pdfs: tuple[EditionFile, ...]
    size_limit: int
    withheld_exhibits: tuple[int, ...]
    """The numbers of the enclosures outside the letter that may not go with this edition."""
    unenclosed_exhibits: tuple[int, ...]
    """The numbers of staff's exhibits outside the letter that are not enclosed PDFs."""

    @property
    def room(self) -> int:
        """The bytes that the letter and its supplements leave for exhibits."""
        return self.size_limit - sum(enclosure.size for enclosure in self.enclosures)

    @property
    def attachable(self) -> dict[int, EditionFile]:
        """The PDFs that fit in the email with the letter, by exhibit number."""
        return {file.exhibit.number: file for file in self.exhibit_pdfs if file.exhibit.size <= self.room}

    @property
    def size_error(self) -> Conflict | None:
        size = self.size_limit - self.room
        message = msg(
            "This letter is too large to email: it is %(size)s KB, and the limit is %(limit)s KB. "
            "Download it and send it another way.",
            size=ceil(size / 1024),
            limit=self.size_limit // 1024,
        )
        return Conflict(message) if size > self.size_limit else None


@dataclass(frozen=True)
class EmailDraft:
    """The emails that the portal proposes for a letter, and whatever prevents sending them.

    ``main`` is for To and ``copy`` for Cc. ``earlier`` holds the letter's existing deliveries, oldest first.
    """

    issue: IssueView
    language: str
    subject: str
    main: EditionEmail
    copy: EditionEmail
    addresses: EarlierAddresses
    is_restricted: bool
    """Whether ``main`` is only for ``addresses.confidential``, so that the rest of To get ``copy``."""
    earlier: tuple[DeliveryView, ...]
    is_rehearsal: bool
    has_mail_server: bool
    sent_issue_ids: frozenset[str]
    """The letters and supplements of the case that have gone to their recipient, in any way."""
    is_further: bool
    """Whether staff are writing again about a letter that has been sent."""

    @property
    def unknown_outcomes(self) -> tuple[DeliveryView, ...]:
        """The emails that sending this one may duplicate."""
        return list_unknown_outcomes(self.earlier)

    @property
    def version(self) -> str:
        """A value that changes when someone else sends the letter or the attachments change."""
        issue_ids = ",".join(enclosure.issue_id for enclosure in self.main.enclosures)
        return f"{len(self.earlier)}:{self.main.edition}:{issue_ids}"


def build_draft(
    session: Session,
    act: Actor,
    *,
    issue_id: str,
    house: Installation,
    edition: EditionKind | None = None,
    again: bool = False,
) -> EmailDraft:
    """Return the default emails for a letter. Raise `Conflict` unless the letter is in force.

    Without *edition*, each To address keeps its own. A new one gets the public edition if any To address of
    the case did, because that recipient may publish what it gets. A statement has no other edition.
    With *again*, a letter that has been sent gets the subject and note of a request for a reply.
    """
    require_permission(act, Permission.delivery_record)
    issue = get_correspondence_issue(session, act, issue_id=issue_id, for_delivery=True)
    letters.require_in_force(issue)
    edition = EditionKind.public if issue.is_statement else edition
    record = issue.editions[0].projection
    language, settings = _get_language(record), house.current().settings
    in_case = [one.id for one in letters.list_campaign_issues(session, issue.campaign_id)]
    rows = session.scalars(
        sa.select(Delivery)
        .where(Delivery.issue_id.in_(in_case), Delivery.void_reason.is_(None))
        .order_by(Delivery.id)
    ).all()
    unsent = {DeliveryState.prepared, *_get_repeatable_states(has_mail_server=settings.mail != "inbox")}
    sent = [row for row in rows if row.state not in unsent and not row.is_copy]
    channels = {row.channel for row in sent if row.issue_id == issue_id}
    is_further = again and bool(channels)
    subject = msg(
        "%(subject)s (%(reference)s)",
        subject=multilingual_message(record["subject"]),
        reference=issue.reference,
    )
    if issue.supplements:
        subject = msg("Supplement: %(subject)s", subject=subject)
    if is_further:
        subject = msg("Further to our letter: %(subject)s", subject=subject)
    addresses = load_earlier_addresses(session, issue)
    # An upload records no edition, and may have been a public filing.
    was_uploaded = is_further and DeliveryChannel.web_form in channels
    is_public = (addresses.is_public_case or was_uploaded) and not addresses.confidential
    default = EditionKind.public if is_public else EditionKind.addressee
    limit = get_attachment_limit(uses_graph=settings.uses_graph)
    build_email = partial(
        _build_edition_email,
        session,
        act,
        issue,
        size_limit=limit,
        is_sent=bool(channels),
        is_further=is_further,
    )
    return EmailDraft(
        issue=issue,
        language=language,
        subject=headers.shorten_subject(subject.render(language)),
        main=build_email(edition or default, is_copy=False),
        copy=build_email(EditionKind.public, is_copy=True),
        addresses=addresses,
        is_restricted=edition is None and addresses.is_public_case and not is_public,
        earlier=tuple(build_delivery_view(act, row) for row in rows if row.issue_id == issue_id),
        is_rehearsal=record["rehearsal"] or settings.rehearsal,
        has_mail_server=settings.mail != "inbox",
        sent_issue_ids=frozenset(row.issue_id for row in sent),
        is_further=is_further,
    )


def _get_repeatable_states(*, has_mail_server: bool) -> set[DeliveryState]:
    return {DeliveryState.failed, *([DeliveryState.test_inbox] if has_mail_server else [])}


def find_printed_address(draft: EmailDraft) -> str:
    """Return the email address in the letter's head, for a first email. It is a guess for staff to check."""
    sections = _get_own_sections(draft.issue.editions[0].projection, draft.language)
    address = "" if draft.earlier else find_delivery_email(sections)
    return "" if address_key(address) in draft.addresses.copies else address


def _get_own_sections(record: Mapping[str, Any], language: str) -> Sequence[Section]:
    return () if "pdf" in record else document_from_json(record).sections.get(language, ())


def propose_email(draft: EmailDraft) -> dict[str, Any]:
    """Return the defaults for the fields of `LetterEmail`, except ``edition``.

    Every enclosure is attached, even if it does not fit, so that none is left out unnoticed.
    After a failure, start from that email, so that only the address needs correcting. A further email goes
    to the addresses that already have the letter, with only those of its enclosures that were not emailed.
    """
    unsent = [
        one
        for one in (*list_failures(draft.earlier), *draft.unknown_outcomes)
        if one.subject and (one.is_further or not draft.is_further)
    ]
    again = draft.is_further or any(one.is_further for one in unsent)
    to = [one.to_text for one in unsent if not one.is_copy] if unsent else draft.addresses.to
    cc = [one.to_text for one in unsent if one.is_copy] if unsent else draft.addresses.cc
    # The recipient edition's note may name companies that the public edition omits.
    notes = {(one.is_copy, one.is_public_edition): one.cover_note for one in unsent}
    digests = {file.digest for one in unsent for file in one.exhibit_files}
    emailed = {
        file.digest
        for one in draft.earlier
        if again and not (one.is_copy or one.failed_at)
        for file in one.exhibit_files
    }
    enclosures = {
        file.exhibit.sha256
        for file in draft.main.exhibit_pdfs
        if file.is_printed and file.exhibit.is_enclosure
    }
    return {
        "to": [address for address in to if again or not _was_sent(draft, address)],
        "cc": [address for address in cc if again or not _was_sent(draft, address)],
        "subject": unsent[0].subject if unsent else draft.subject,
        "note": notes.get((False, draft.main.edition is EditionKind.public), draft.main.note),
        "copy_note": notes.get((True, True), draft.copy.note),
        "exhibits": [
            file.exhibit.number
            for file in draft.main.exhibit_pdfs
            if file.exhibit.sha256 in (digests if unsent else enclosures - emailed)
        ],
    }


def _get_language(record: Mapping[str, Any]) -> str:
    preferred = record.get("presentation", {}).get("recipient_language") or record.get("prevails")
    return match_language(preferred or record["languages"][0]) or SOURCE_LANGUAGE


def _build_edition_email(
    session: Session,
    act: Actor,
    issue: IssueView,
    edition: EditionKind,
    *,
    size_limit: int,
    is_copy: bool,
    is_sent: bool,
    is_further: bool,
) -> EditionEmail:
    addenda = letters.get_addenda(session, act, issue_id=issue.id, name=edition)
    supplements = [
        supplement
        for supplement in letters.list_campaign_issues(session, issue.campaign_id)
        if supplement.reference in addenda.active_supplements
    ]
    enclosures = tuple(_build_enclosure(one, edition) for one in (issue, *supplements))
    view = _get_edition(issue, edition)
    later, withheld, unenclosed = (
        split_later_files(session, issue, view, supplements) if is_sent else ([], [], [])
    )
    files = (*list_edition_files(session, issue, view), *later)
    return EditionEmail(
        edition=edition,
        note=_build_cover_note(issue, addenda, enclosures, is_copy=is_copy, is_further=is_further),
        enclosures=enclosures,
        exhibit_pdfs=tuple(file for file in files if file.exhibit.is_pdf),
        size_limit=size_limit,
        withheld_exhibits=tuple(withheld),
        unenclosed_exhibits=tuple(unenclosed),
    )


def _get_edition(issue: IssueView, kind: EditionKind) -> EditionView:
    return next(edition for edition in issue.editions if edition.edition == kind)


def _build_enclosure(issue: IssueView, kind: EditionKind) -> Enclosure:
    edition = _get_edition(issue, kind)
    file = outbox.MailAttachment(build_file_name(edition.projection), "application/pdf", edition.file_digest)
    return Enclosure(issue.id, file, edition.size, is_confidential(edition.projection))


def _build_cover_note(
    issue: IssueView,
    addenda: LetterAddenda,
    enclosures: Sequence[Enclosure],
    *,
    is_copy: bool,
    is_further: bool,
) -> str:
    record = issue.editions[0].projection
    language = _get_language(record)
    company, person = (
        get_localized_text(record["addressee"].get(key), language) for key in ("names", "person")
    )
    letter, day = LayoutContext(record), date.fromisoformat(record["date"])
    # A Japanese salutation (拝啓) names nobody.
    own = find_salutation(_get_own_sections(record, language)) if language != "ja" else None
    salutation = multilingual_message({language: to_plain_text(own.text)}) if own else None
    paragraphs = [
        None if is_copy else salutation or build_salutation(company, person),
        msg(
            "We write further to the letter “%(subject)s” (%(reference)s) from %(association)s. It is "
            "attached again for your convenience.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            reference=record["reference"],
        )
        if is_further
        # A finished PDF prints its own date and number, which may differ from the record's.
        else msg(
            "Please find attached the letter “%(subject)s” from %(association)s. Its verification "
            "number is %(reference)s.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            reference=record["reference"],
        )
        if "pdf" in record
        else msg(
            "Please find attached the letter “%(subject)s” from %(association)s, dated %(day)s. Its "
            "reference number is %(reference)s.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            day=format_date(letter, day, language) if is_american(letter) else lazy_date(day),
            reference=record["reference"],
        ),
        msg("We would be grateful for your reply.")
        if is_further and not (is_copy or issue.is_statement)
        else None,
        msg(
            "The letter is addressed to %(name)s.",
            name=multilingual_message(record["addressee"]["names"]),
        )
        if is_copy and company
        else None,
        msg("This edition may include names or details that are not public. Please do not publish it.")
        if any(enclosure.is_confidential for enclosure in enclosures)
        else None,
        *addenda.omit_name_removals().list_messages(withdrawals=True),
        msg("You can verify that the letter is genuine at:\n%(url)s", url=record["verify_url"]),
        msg("Kind regards,"),
    ]
    return "\n\n".join(paragraph.render(language) for paragraph in paragraphs if paragraph)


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


def _was_sent(draft: EmailDraft, address: str, *, is_reviewed: bool = True) -> bool:
    repeatable = _get_repeatable_states(has_mail_server=draft.has_mail_server)
    return address_key(address) in {
        address_key(delivery.to_text)
        for delivery in draft.earlier
        if delivery.subject
        and delivery.state not in repeatable
        and not (is_reviewed and delivery.is_outcome_unknown)
    }


def _require_unsent(draft: EmailDraft, addresses: Sequence[str], *, is_reviewed: bool) -> None:
    if repeated := [address for address in addresses if _was_sent(draft, address, is_reviewed=is_reviewed)]:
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
