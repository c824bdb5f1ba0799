"""Read the register of issued letters, and publish or withdraw them. For issuing, see `issuance`."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from itertools import takewhile

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log, recovery
from portal.audit.hold import require_no_hold
from portal.campaigns import service as campaigns
from portal.campaigns import sharing
from portal.campaigns.secrets import PUBLIC_PAGES
from portal.campaigns.short_names import map_short_names
from portal.core.actor import Actor, require_permission, require_private_access, step_up_binding
from portal.core.errors import Conflict, NotFound, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.letter.addressee import ShortNames
from portal.core.letter.later_date import get_printed_date
from portal.core.letter.record import FullRecord, Projection
from portal.core.letter.statements import is_statement
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.drafting import follow_ups
from portal.drafting.recipient_names import name_recipients
from portal.letters.dto import (
    CopyView,
    EditionView,
    IssueReference,
    IssueView,
    PublicLetter,
    PublicLetterPage,
    RegisterEntry,
)
from portal.letters.models import IN_FORCE_STATES, TRANSITIONS, ArchivalCopy, Edition, Issue, IssueState
from portal.letters.preflight.publication import list_narrowed_entries, require_publication_confirmed
from portal.letters.register import case_names, emails, queries
from portal.letters.register.addenda import LetterAddenda
from portal.letters.register.queries import get_latest_copies
from portal.letters.register.readers import get_original, is_replaced_by_copy, is_withheld_from
from portal.letters.register.signatures import load_record
from portal.letters.register.withdrawals import WithdrawalSummary, get_edition_withdrawals
from portal.members.member_merge import list_represented_ids
from portal.members.registry.service import get_association
from portal.signoffs import service as signoffs
from portal.signoffs.answers import merged_entries
from portal.signoffs.rounds.closing import abandon_letter
from portal.signoffs.rounds.queries import get_member_round_ids, list_letter_rounds

# --- Publishing and withdrawing ---


def publish_issue(
    session: Session, actor: Actor, *, issue_id: str, confirmed: bool | str = False
) -> IssueView:
    """Publish the public edition, and email staff and everyone who was asked to sign.

    *confirmed* is required if publishing contradicts the letter's publication choice or releases a removed
    name; see `require_publication_confirmed`. Raise `Conflict` if the letter is under embargo or cannot be
    published.
    """
    require_permission(actor, Permission.letter_publish)
    require_predecessors_published(session, db.lock_row(session, Issue, issue_id))
    if (until := get_embargo_end(session, issue_id)) is not None and actor.at < until:
        raise Conflict(msg("To publish this letter now, cancel the embargo first."))
    require_publication_confirmed(session, issue_id, confirmed=confirmed)
    row = _transition_issue(session, actor, issue_id, IssueState.published)
    emails.notify_status_change(session, actor, row, publish_additions(session, actor, row))
    return build_issue_view(session, row)


def publish_additions(session: Session, actor: Actor, original: Issue) -> list[str]:
    """Publish the late signatures of a published letter, in order. Internal to this package.

    Return their rounds' ids; no signer is emailed. A supplement that had a quorum or has an embargo or a name
    that was withheld since is published separately, and holds back those after it.
    """
    round_ids: list[str] = []
    if original.state is not IssueState.published:
        return round_ids
    for row in _iter_additions(session, original):
        if entries := list_narrowed_entries(session, row, row.reserved_at):
            emails.notify_name_withheld(
                session, actor, row, entries[0]["member"], was_scheduled=False, is_elsewhere=True
            )
            break
        _transition_issue(session, actor, row.id, IssueState.published)
        round_ids.append(row.round_id)
    return round_ids


def _iter_additions(session: Session, original: Issue) -> Iterator[Issue]:
    """Yield the supplements that are published with their letter, unless a name has since been narrowed."""
    for row in queries.list_sealed_supplements(session, original):
        if row.state is IssueState.sealed:
            if (
                get_embargo_end(session, row.id)
                or queries.get_name_removals(queries.list_notices(session, row.id), "public")
                or not signoffs.get_round_unchecked(session, row.round_id).collects_late_signatures
            ):
                return
            yield row


def get_embargo_end(session: Session, issue_id: str) -> datetime | None:
    """Return the scheduled publication time (UTC) of an unpublished letter. The caller checks access."""
    return next((row.until for row in queries.list_pending_embargoes(session, issue_id)), None)


def require_predecessors_published(session: Session, row: Issue) -> None:
    """Raise `Conflict` with the result of `find_publication_blocker`, if any. Internal to this package."""
    if blocker := find_publication_blocker(session, row.id):
        raise Conflict(blocker)


def find_publication_blocker(session: Session, issue_id: str) -> LazyMessage | None:
    """Return a message if publishing a supplement would disclose an unpublished letter.

    A supplement repeats the text of its letter and counts the members of earlier supplements. The caller
    checks access.
    """
    reference = build_issue_view(session, queries.get_issue_row(session, issue_id)).supplements
    if reference is None:
        return None
    original = queries.get_issue_by_reference(session, reference)
    if original.published_at is None:
        return msg(
            "Publish %(reference)s first, because this supplement contains the text of that letter.",
            reference=reference,
        )
    for earlier in takewhile(
        lambda earlier: earlier.id != issue_id, queries.list_sealed_supplements(session, original)
    ):
        if earlier.state is IssueState.sealed:
            return msg(
                "Publish %(reference)s first, as its members count towards this supplement’s total.",
                reference=earlier.reference,
            )
    return None


def require_in_force(view: IssueView) -> None:
    """Raise `Conflict` if the letter is not sealed yet or is no longer in force."""
    if view.state == IssueState.reserved:
        raise Conflict(msg("The letter has not been sealed yet. Try again in a minute."))
    if not view.is_in_force:
        reference = view.supplements if view.has_original_ended else view.reference
        raise Conflict(msg("%(reference)s is no longer in effect.", reference=reference))


def withdraw_issue(
    session: Session, actor: Actor, *, issue_id: str, reason: str, successor: str = ""
) -> IssueView:
    """Mark the letter as withdrawn in the register, with a reason. Nothing is deleted.

    With a *successor* from `list_successors`, mark it as superseded instead. A supplement that has no number
    yet is abandoned with its vote. Staff and everyone who was asked to sign the letter or a supplement are
    emailed. Raise `Conflict` if the reason, the successor or the state change is invalid.
    """
    require_permission(actor, Permission.letter_withdraw, binding=step_up_binding(issue_id))
    if not reason.strip():
        raise Conflict(
            msg("Enter a reason for the withdrawal. Anyone who verifies the letter will see this reason.")
        )
    if row := session.get(Issue, issue_id):
        try:
            sharing.require_shareable(session, actor, row.campaign_id, PUBLIC_PAGES, {"reason": reason})
        except ValidationError as error:
            raise Conflict(error.problems[0].message) from error
    if successor and successor not in list_successors(session, actor, issue_id=issue_id):
        raise Conflict(
            msg("The replacement must be a later letter from this campaign and must still be in effect.")
        )
    state = IssueState.superseded if successor else IssueState.withdrawn
    row = _transition_issue(session, actor, issue_id, state, reason.strip(), successor or None)
    emails.notify_status_change(session, actor, row, _end_supplements(session, actor, row))
    return build_issue_view(session, row)


def _end_supplements(session: Session, actor: Actor, row: Issue) -> list[str]:
    """Abandon the letter's supplements that have no number. Return every supplement's rounds in order."""
    campaigns.lock_campaign(session, row.campaign_id)  # Wait if a supplement is being sent or numbered.
    round_ids = []
    for letter_id in follow_ups.list_supplement_ids(session, row.campaign_id, row.reference):
        if queries.find_live_issue(session, letter_id) is None:
            abandon_letter(session, actor, letter_id=letter_id, notify=False)
        rounds = sorted(list_letter_rounds(session, letter_id), key=lambda view: view.number)
        round_ids += [view.id for view in rounds]
    return round_ids


def list_successors(session: Session, actor: Actor, *, issue_id: str) -> tuple[str, ...]:
    """Return the references of the campaign's later letters that are in force and can supersede this one."""
    require_permission(actor, Permission.letter_withdraw, to_look=True)
    issue = queries.get_issue_row(session, issue_id)
    query = sa.select(Issue).where(
        Issue.campaign_id == issue.campaign_id,
        Issue.reserved_at > issue.reserved_at,
        Issue.state.in_(IN_FORCE_STATES),
    )
    rows = session.scalars(query.order_by(Issue.reserved_at)).all()
    # A supplement speaks only for the members that joined through it.
    return tuple(row.reference for row in rows if not build_issue_view(session, row).supplements)


def _transition_issue(
    session: Session,
    actor: Actor,
    issue_id: str,
    new_state: IssueState,
    reason: str = "",
    successor: str | None = None,
) -> Issue:
    issue = db.lock_row(session, Issue, issue_id)
    description = msg("Letter %(reference)s", reference=issue.reference)
    issue.state = transition(TRANSITIONS, issue.state, new_state, description)
    if new_state == IssueState.published:
        require_no_hold(session)
        issue.published_at = actor.at
    else:
        issue.ended_at, issue.end_reason, issue.successor = actor.at, reason, successor
    log.append(
        session,
        actor,
        f"letters:letter:{new_state.value}",
        issue.id,
        {"reference": issue.reference, **({"successor": successor} if successor else {})},
    )
    session.flush()
    return issue


# --- Queries ---


def get_issue(session: Session, actor: Actor, issue_id: str) -> IssueView:
    """Return an issue for staff or a member on its roll. Raise `NotFound` for anyone else."""
    row = queries.get_issue_row(session, issue_id)
    _require_reader(session, actor, row)
    return build_issue_view(session, row)


def list_issue_references(session: Session, actor: Actor) -> tuple[IssueReference, ...]:
    """Return the issues that the actor may see: all for staff, or those whose roll includes the member."""
    require_permission(actor, Permission.issue_read)
    query = sa.select(Issue.id, Issue.letter_id, Issue.reference, Issue.state)
    query = query.where(Issue.state != IssueState.void)
    if not actor.is_staff:
        member_ids = list_represented_ids(session, actor)
        rounds = {
            round_id for member_id in member_ids for round_id in get_member_round_ids(session, member_id)
        }
        query = query.where(Issue.round_id.in_(rounds))
    return tuple(
        IssueReference(issue_id, letter_id, reference, state.value)
        for issue_id, letter_id, reference, state in session.execute(query)
    )


@db.cached_query
def find_letter_issue(session: Session, letter_id: str) -> IssueView | None:
    """Return a letter's issue, or None if it has no number or only void ones. The caller checks access."""
    row = queries.find_live_issue(session, letter_id)
    return build_issue_view(session, row) if row else None


@db.cached_query
def list_campaign_issues(
    session: Session, campaign_id: str, *, with_void: bool = False
) -> tuple[IssueView, ...]:
    """Return the campaign's issues except void ones, oldest first, or else all. The caller checks access."""
    rows = (
        db.list_related(session, Issue.campaign_id, campaign_id)
        if with_void
        else queries.list_live_issues(session, campaign_id)
    )
    return tuple(build_issue_view(session, row) for row in rows)


def get_full_record(session: Session, actor: Actor, issue_id: str) -> FullRecord:
    """Return the full record, which must never leave the association."""
    require_permission(actor, Permission.record_read)
    require_private_access(actor)
    row = queries.get_issue_row(session, issue_id)
    _require_not_void(row)
    return row.record.copy()


def get_edition(
    session: Session, actor: Actor, *, issue_id: str, name: str
) -> tuple[EditionView, Projection]:
    """Return a registered edition and its projection. Raise `NotFound` if the actor may not read it.

    Staff may read both editions. Signatories may read the public edition, and the addressee edition if the
    association allows it. The rest of the roll may read the public edition once `is_withheld_from` allows it.
    """
    _require_reader(session, actor, queries.get_issue_row(session, issue_id))
    edition_row = session.get(Edition, (issue_id, name))
    if edition_row is None or not may_read_edition(session, actor, issue_id, name):
        raise NotFound
    view = _build_edition_view(edition_row, get_latest_copies(session, issue_id).get(name))
    return view, view.projection


def get_original_edition(session: Session, actor: Actor, *, issue_id: str) -> EditionView:
    """Return the public edition of a supplement's letter, whose own roll may lack a late signer."""
    row = queries.get_issue_row(session, issue_id)
    _require_reader(session, actor, row)
    original = get_original(session, row)
    edition_row = session.get(Edition, (original.id, "public"))
    if edition_row is None or not may_read_edition(session, actor, original.id, "public"):
        raise NotFound
    return _build_edition_view(edition_row, None)


def may_read_edition(session: Session, actor: Actor, issue_id: str, name: str) -> bool:
    """Return True if the actor may read this edition of an issue that it can already see.

    The addressee edition names companies that want no publicity, so members that did not sign never get it.
    """
    if actor.is_staff:
        return True
    member_ids = list_represented_ids(session, actor)
    if is_withheld_from(session, issue_id, member_ids) or is_replaced_by_copy(session, issue_id, member_ids):
        return False
    return name == "public" or not list_addressee_edition_readers(session, issue_id).isdisjoint(member_ids)


def list_addressee_edition_readers(session: Session, issue_id: str) -> frozenset[str]:
    """Return the ids of the members that may read the addressee edition. Internal to this package."""
    if not get_association(session).settings.get("members_get_addressee_edition"):
        return frozenset()
    record = load_record(session, session.get_one(Issue, issue_id))
    signatories = () if is_statement(record["addressee"]) else record["signatories"]["named"]
    return frozenset(signatory["member"] for signatory in signatories)


def find_by_digest(session: Session, digest: str) -> RegisterEntry | None:
    """Return the register entry for a file's digest, or None if the file was never registered.

    The entry is for the holder of the file. For a caller who sent only a digest, use `find_public_by_digest`.
    """
    edition_row = session.scalars(sa.select(Edition).where(Edition.file_digest == digest)).one_or_none()
    copy = None
    if edition_row is None:
        copy = session.scalars(
            sa.select(ArchivalCopy).where(ArchivalCopy.file_digest == digest)
        ).one_or_none()
        if copy is None:
            return None
        edition_row = session.get_one(Edition, (copy.issue_id, copy.edition))
    entry = _build_register_entry(session, session.get_one(Issue, edition_row.issue_id), edition_row)
    return replace(entry, copy=_build_copy_view(copy, edition_row)) if copy else entry


def find_public_by_digest(session: Session, digest: str) -> RegisterEntry[Projection | None] | None:
    """Return what anyone may know about a file's digest, or None if the file was never registered.

    The log publishes digests, so this is the entry of `find_by_reference` with the file's edition. For an
    unpublished letter it adds the related references, which the log also has, and reports any number of
    withdrawals as one, so that the caller is warned without being given a count.
    """
    held = find_by_digest(session, digest)
    if held is None or (entry := find_by_reference(session, held.reference)) is None:
        return None
    if not entry.is_published:
        related = tuple(replace(supplement, addenda=None) for supplement in held.addenda.supplements)
        entry = replace(
            entry,
            withdrawn=WithdrawalSummary(min(held.withdrawn.total, 1)),
            addenda=LetterAddenda(
                supplements=related, first=held.addenda.first, is_in_force=held.addenda.is_in_force
            ),
        )
    return replace(entry, edition=held.edition)


def _build_register_entry(session: Session, row: Issue, edition_row: Edition) -> RegisterEntry:
    addenda = queries.build_addenda(session, row, edition_row.edition)
    withdrawn = (
        get_edition_withdrawals(session, row, edition_row.edition)
        if addenda.gone or addenda.supporters.gone
        else WithdrawalSummary()
    )
    return RegisterEntry(
        issue_id=row.id,
        reference=row.reference,
        edition=edition_row.edition,
        state=row.state.value,
        end_reason=case_names.get_public_reason(session, row),
        projection=edition_row.projection,
        date=edition_row.projection["date"],
        is_published=row.published_at is not None,
        withdrawn=withdrawn,
        successor=row.successor,
        addenda=addenda,
    )


def find_by_reference(session: Session, reference: str) -> RegisterEntry[Projection | None] | None:
    """Return the public edition's register entry for a reference, or None if no sealed letter has it.

    References are sequential and easy to guess. For an unpublished letter, the entry therefore reveals only
    that it was issued, its date and its state: ``projection`` is None and there is no reason. For a void
    number it reveals only the state.
    """
    row = queries.find_issue_by_reference(session, reference)
    if row is not None and row.state is IssueState.void:
        return RegisterEntry(
            issue_id=row.id,
            reference=reference,
            edition="",
            state=row.state.value,
            end_reason=None,
            projection=None,
            date="",
            is_published=False,
            withdrawn=WithdrawalSummary(),
        )
    edition_row = session.get(Edition, (row.id, "public")) if row else None
    if row is None or edition_row is None:
        return None
    entry: RegisterEntry[Projection | None] = _build_register_entry(session, row, edition_row)
    if entry.is_published:
        return entry
    return replace(
        entry, end_reason=None, projection=None, withdrawn=WithdrawalSummary(), addenda=LetterAddenda()
    )


@db.cached_query
def list_public_letters(session: Session) -> tuple[PublicLetter, ...]:
    """Return all published letters, newest first, including those withdrawn since."""
    rows = session.execute(
        sa.select(Issue, Edition)
        .join(Edition, sa.and_(Edition.issue_id == Issue.id, Edition.edition == "public"))
        .where(Issue.published_at.is_not(None))
        .order_by(Issue.published_at.desc())
    )
    chosen = map_short_names(session)
    return tuple(
        _build_public_letter(row, edition.projection, chosen.get(row.campaign_id, {}))
        for row, edition in rows
    )


def list_current_letters(session: Session, limit: int | None = None) -> tuple[PublicLetter, ...]:
    """Return the newest published letters with their current totals, which include their supplements'."""

    def count_signatories(reference: str) -> int:
        row = queries.get_issue_by_reference(session, reference)
        return queries.build_addenda(session, row, "public").signatory_total

    originals = [letter for letter in list_public_letters(session) if not letter.supplements]
    return tuple(replace(letter, total=count_signatories(letter.reference)) for letter in originals[:limit])


def get_public_letter(session: Session, reference: str) -> PublicLetterPage:
    """Return a published letter by its reference. Raise `NotFound` if there is none."""
    row = queries.find_issue_by_reference(session, reference)
    # A number that a recovery cancelled may have been issued in the gap.
    if row is not None and row.state is IssueState.void and not _was_unsealed_at_recovery(session, reference):
        _require_not_void(row)
    if row is None or row.published_at is None:
        raise NotFound
    return _build_public_page(session, row)


def _was_unsealed_at_recovery(session: Session, reference: str) -> bool:
    return any(reference in recovered.unsealed for recovered in recovery.list_recoveries(session))


def _require_not_void(row: Issue) -> None:
    if row.state is IssueState.void:
        raise NotFound(
            msg(
                "%(reference)s is void. No letter was issued with this reference number.",
                reference=row.reference,
            )
        )


def preview_public_letter(session: Session, actor: Actor, *, issue_id: str) -> PublicLetterPage:
    """Preview the public page for anyone who can see the issue. Raise `NotFound` until it is sealed."""
    get_edition(session, actor, issue_id=issue_id, name="public")
    page = _build_public_page(session, session.get_one(Issue, issue_id))
    return replace(page, embargo=get_embargo_end(session, issue_id))


def preview_publication(session: Session, actor: Actor, *, issue_id: str) -> PublicLetterPage:
    """Like `preview_public_letter`, but count the supplements that are published with the letter."""
    require_permission(actor, Permission.letter_publish)
    page, row = preview_public_letter(session, actor, issue_id=issue_id), session.get_one(Issue, issue_id)
    additions = takewhile(
        lambda addition: not list_narrowed_entries(session, addition, addition.reserved_at),
        _iter_additions(session, row) if row.state is IssueState.sealed else (),
    )
    ids = {addition.id for addition in additions}
    return (
        replace(page, addenda=queries.build_addenda(session, row, "public", unpublished_ids=ids))
        if ids
        else page
    )


def get_addenda(
    session: Session, actor: Actor, *, issue_id: str, name: str, internal: bool = False
) -> LetterAddenda:
    """Return an edition's addenda, for staff. Raise `NotFound` until the letter is sealed."""
    require_permission(actor, Permission.record_read)
    get_edition(session, actor, issue_id=issue_id, name="public")
    return queries.build_addenda(
        session, session.get_one(Issue, issue_id), name, internal=internal, letter_edition=name
    )


def _build_public_page(session: Session, row: Issue) -> PublicLetterPage:
    edition = session.get_one(Edition, (row.id, "public"))
    return PublicLetterPage(
        edition.projection,
        build_issue_view(session, row, only=edition),
        get_edition_withdrawals(session, row, "public"),
        queries.build_addenda(session, row, "public"),
    )


def _build_public_letter(row: Issue, projection: Projection, chosen: ShortNames) -> PublicLetter:
    return PublicLetter(
        reference=row.reference,
        date=get_printed_date(projection).isoformat(),
        subject=projection["subject"],
        addressee_names=projection["addressee"]["names"],
        recipient_names=name_recipients(projection["addressee"], chosen),
        association_names=projection["association"]["names"],
        total=projection["signatories"]["total"],
        state=row.state.value,
        supplements=projection.get("supplements", {}).get("reference"),
    )


def _require_reader(session: Session, actor: Actor, row: Issue) -> None:
    require_permission(actor, Permission.issue_read)
    if not actor.is_staff and not merged_entries.is_on_roll(session, actor, row.round_id):
        raise NotFound


def _build_edition_view(row: Edition, copy: ArchivalCopy | None) -> EditionView:
    return EditionView(
        edition=row.edition,
        file_digest=row.file_digest,
        size=row.size,
        projection_digest=row.projection_digest,
        schedule_digest=row.schedule_digest,
        projection=row.projection,
        copy=_build_copy_view(copy, row) if copy else None,
    )


def _build_copy_view(copy: ArchivalCopy, original: Edition) -> CopyView:
    return CopyView(
        number=copy.number,
        file_digest=copy.file_digest,
        size=copy.size,
        stamped_at=copy.stamped_at,
        revocation=copy.revocation,
        within=original.size,
    )


def list_issue_summaries(session: Session, campaign_ids: Sequence[str]) -> list[IssueView]:
    """Return the campaigns' sealed issues, oldest first, in a fixed number of statements. No access check.

    Each has only its first edition, without archival copies, because editions are slow to decode.
    """
    rows = queries.preload_issues(session, campaign_ids)
    return [build_issue_view(session, row, only=edition) for row, edition in rows]


def build_issue_view(session: Session, row: Issue, *, only: Edition | None = None) -> IssueView:
    """Convert an `Issue` row to an `IssueView`. With *only*, it has just that edition and no copies."""
    editions = [only] if only else db.list_related(session, Edition.issue_id, row.id)
    copies = get_latest_copies(session, row.id) if editions and not only else {}
    cited = editions[0].projection.get("supplements") if editions else None
    original = queries.get_issue_by_reference(session, cited["reference"]) if cited else None
    campaign = campaigns.load_campaign(session, row.campaign_id)
    return IssueView(
        id=row.id,
        letter_id=row.letter_id,
        campaign_id=row.campaign_id,
        round_id=row.round_id,
        reference=row.reference,
        state=row.state.value,
        reserved_at=row.reserved_at,
        sealed_at=row.sealed_at,
        published_at=row.published_at,
        end_reason=case_names.get_public_reason(session, row),
        successor=row.successor,
        short_names=campaign.short_names,
        ended_at=row.ended_at,
        has_original_ended=original is not None and original.state not in IN_FORCE_STATES,
        recipient_group=campaign.get_recipient_group(editions[0].projection["addressee"]) if editions else 0,
        editions=tuple(
            _build_edition_view(edition_row, copies.get(edition_row.edition)) for edition_row in editions
        ),
    )
