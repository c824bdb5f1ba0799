"""Email the sealed letter to staff and to everyone who was asked to sign it."""

from __future__ import annotations

from collections.abc import Iterable

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.letters.dto import EditionView
from portal.letters.models import Issue, IssueState
from portal.letters.record.supporters import list_all_named
from portal.letters.register.emails import build_letter_context, iter_recipients
from portal.letters.service import list_addressee_edition_readers
from portal.members import service as members
from portal.notifications import outbox
from portal.signoffs.emails import build_link_secrets
from portal.signoffs.requests.recipients import RequestedSigner


def notify_issued(session: Session, act: Actor, issue: Issue, editions: Iterable[EditionView]) -> None:
    """Queue one email per recipient, with the fullest edition that the recipient may read attached."""
    digests = {edition.edition: edition.file_digest for edition in editions}
    signatory_ids = {signatory["member"] for signatory in list_all_named(issue.record)}
    readers = list_addressee_edition_readers(session, issue.id)
    # A member can be merged before the letter is sealed. Only the merge target's users inherit its access.
    merged_readers = members.include_merge_targets(session, readers)
    recipients, messages = list(iter_recipients(session, issue.round_id)), []
    secrets = build_link_secrets(session, act, (recipient for _, recipient in recipients))
    for member_id, recipient in recipients:
        by_link = isinstance(recipient, RequestedSigner)
        is_entitled = member_id is None or member_id in (readers if by_link else merged_readers)
        edition = "addressee" if is_entitled and "addressee" in digests else "public"
        file_name = f"{issue.reference}.{edition}.pdf"
        messages.append(
            outbox.build_message(
                act,
                key=f"letters/issued:{issue.id}:{recipient.id}",
                to=recipient.email,
                language=recipient.language,
                template="letters/issued",
                context={
                    **build_letter_context(issue, recipient),
                    "edition": edition,
                    "supplements": issue.record.get("supplements", {}).get("reference"),
                    "is_published": issue.state is IssueState.published,
                    "has_signed": member_id in signatory_ids,
                    "signature_request_id": recipient.id if by_link else None,
                },
                secret=secrets.get(recipient.id),
                attachments=[outbox.MailAttachment(file_name, "application/pdf", digests[edition])],
            )
        )
    outbox.enqueue_messages(session, messages)
