"""Email the sealed letter to staff and its signatories, and notify supporters who can still join it."""

from collections.abc import Iterable

from sqlalchemy.orm import Session

from portal.campaigns.short_names import load_short_names
from portal.core.actor import Actor
from portal.core.permissions import POLICY, Permission, Role
from portal.drafting.service import load_letter
from portal.letters.dto import EditionView
from portal.letters.file_names import build_file_name
from portal.letters.models import Edition, Issue, IssueState
from portal.letters.record.editions import is_confidential
from portal.letters.record.supporters import list_all_named
from portal.letters.register.emails import build_letter_context, iter_recipients
from portal.letters.register.readers import get_original, list_signatory_ids
from portal.letters.service import list_addressee_edition_readers
from portal.members.company_emails import CompanyEmail, email_company
from portal.members.registry.service import include_merge_targets
from portal.members.seats.service import list_active_seats
from portal.notifications import outbox
from portal.signoffs import tally
from portal.signoffs.requests.recipients import RequestedSigner
from portal.signoffs.rounds.deferral import get_deferrals
from portal.signoffs.rounds.earlier_signers import find_earlier_signatures
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.service import get_round_unchecked
from portal.signoffs.sign_on.links import is_link_open


def notify_issued(session: Session, actor: Actor, issue: Issue, editions: Iterable[EditionView]) -> None:
    """Queue one email per recipient, with the fullest edition that the recipient may read attached.

    An officer, who may work for a competitor, gets the public edition. A late signer also gets the letter,
    which `download_links.build_download_context` may replace with the current copy.
    """
    views = {view.edition: view for view in editions}
    signatory_ids = {signatory["member"] for signatory in list_all_named(issue.record)}
    readers = list_addressee_edition_readers(session, issue.id)
    # A member can be merged before the letter is sealed. Only the merge target's users inherit its access.
    merged_readers = include_merge_targets(session, readers)
    current_ids = list_signatory_ids(session, issue)
    merged_ids = include_merge_targets(session, current_ids)
    is_open = is_link_open(session, issue.letter_id)
    chosen = load_short_names(session, issue.campaign_id)
    supporters = get_roll(session, issue.round_id, supporters=True) if is_open else ()
    left_out_ids = {line.member_id for line in supporters} - signatory_ids
    approver_ids = _list_last_approvers(session, issue) - signatory_ids
    senders = list_active_seats(session, None, *POLICY[Permission.delivery_record].roles)
    sender_ids = {seat.id for seat in senders if issue.record["addressee"]["names"]}
    officer_ids = {seat.id for seat in list_active_seats(session, None, Role.officer)}
    originals = _list_originals(session, issue)
    emails = []
    for member_id, recipient in iter_recipients(session, issue.round_id):
        by_link = isinstance(recipient, RequestedSigner)
        if member_id is None:
            is_entitled = recipient.id not in officer_ids
        else:
            is_entitled = member_id in (readers if by_link else merged_readers)
        edition = "addressee" if is_entitled and "addressee" in views else "public"
        is_signatory = member_id in (current_ids if by_link else merged_ids)
        is_withheld = member_id is not None and not is_signatory and issue.published_at is None
        if is_withheld and member_id not in left_out_ids and member_id not in approver_ids:
            continue
        context = {
            **build_letter_context(issue, chosen, recipient),
            "edition": "" if is_withheld else edition,
            "is_confidential": is_confidential(views[edition].projection),
            "is_withheld": is_withheld,
            "can_rejoin": member_id in left_out_ids,
            "is_left_out": member_id in approver_ids and not is_signatory,
            "must_send": recipient.id in sender_ids,
            "signatory_id": member_id if is_signatory else None,
            "supplements": issue.record.get("supplements", {}).get("reference"),
            "is_published": issue.state is IssueState.published,
            "joined_late": bool(originals) and is_signatory,
            "file_language": recipient.language,
            "has_signed": member_id in signatory_ids,
            "signature_request_id": recipient.id if by_link else None,
        }
        attached = [] if is_withheld else [*(originals if is_signatory else ()), views[edition]]
        files = [_attach(one, recipient.language) for one in attached]
        emails.append(
            CompanyEmail(f"letters/issued:{issue.id}:{recipient.id}", recipient, context, attachments=files)
        )
    email_company(session, actor, "letters/issued", emails)


def _attach(edition: Edition | EditionView, language: str) -> outbox.MailAttachment:
    name = build_file_name(edition.projection, language=language)
    return outbox.MailAttachment(name, "application/pdf", edition.file_digest)


def _list_originals(session: Session, issue: Issue) -> list[Edition]:
    """Return the public edition of the letter that *issue* supplements, if any."""
    if "supplements" not in issue.record:
        return []
    return [session.get_one(Edition, (get_original(session, issue).id, "public"))]


def _list_last_approvers(session: Session, issue: Issue) -> set[str]:
    """Return the members whose last answer to any text was to sign, unless it awaits the next supplement."""
    view = get_round_unchecked(session, issue.round_id)
    approved = {key for key, answer in tally.get_latest_answers(session, view.id).items() if answer.approves}
    earlier = set(find_earlier_signatures(session, view)).difference(
        load_letter(session, view.letter_id).dropped
    )
    return (approved | earlier).difference(get_deferrals(session, view.id))
