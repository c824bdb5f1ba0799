"""Public interface of the sending package: send a letter, circulate it, and add a signer later."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.participation import invite_members
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission, Role
from portal.drafting import service as drafting
from portal.identity.people.email_addresses import address_key
from portal.members.invitations.service import check_not_already_invited, create_invitation
from portal.members.invitations.signers import Invitee
from portal.members.people.replacement import AccountChoice
from portal.sending.choices import LetterChoices, RequestOptions, RoundPlan
from portal.sending.drafts import delete_signers
from portal.sending.languages import guess_language
from portal.sending.matching import Match, inspect_signers, match_signers
from portal.sending.missing_names import MissingName, store_missing_names
from portal.sending.preparation import (
    bind_issuers,
    close_due_rounds,
    get_or_create_members,
    publish_changes,
    set_options,
    store_answers,
    update_campaign,
)
from portal.sending.review import Review, build_review
from portal.sending.signers import Signer
from portal.sending.strict_circulation import circulate_to_accounts
from portal.signoffs import emails
from portal.signoffs import service as signoffs
from portal.signoffs.dto import RollLine, RoundView
from portal.signoffs.quorum.rules import bind_members, parse_rule
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.links import has_two_person_rule
from portal.signoffs.requests.signer_fields import get_signer_fields
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.rounds.dropping import drop_unticked
from portal.signoffs.rounds.opening import add_to_roll, open_round
from portal.signoffs.rounds.queries import get_roll

STALE_REVIEW_MESSAGE: Final = msg("The letter, recipients or signers have changed. Review the details again.")
ALREADY_SENT_MESSAGE: Final = msg("This letter has already been sent for signature.")
_COMMENTER_ROLES: Final = frozenset({Role.contributor, Role.manager})
"""The roles needed to join a campaign for a company and comment on its draft."""


def send_for_signature(
    session: Session,
    actor: Actor,
    *,
    letter_id: str,
    signers: Sequence[Signer],
    plan: RoundPlan,
    choices: LetterChoices,
    options: RequestOptions,
) -> RoundView:
    """Publish the working copy, open a vote on it and ask each signer to sign, in one transaction.

    Unknown companies become members, even if they resemble one (see `Match.similar`).

    The roll is that of `build_reachable_roll`.
    A vote on an earlier revision is cancelled. Repeating the call returns the same round.
    A supplement asks only the signers' companies. If it has an open round, they join that on its terms.

    Raises `ValidationError`, `StaleDataError` if the displayed review is out of date, and `Conflict` if a
    readiness check fails or the letter was already sent on other terms.
    """
    review = _lock_and_review(session, actor, letter_id, signers)
    if sent_round := _reuse_or_cancel_round(
        session, actor, review, plan.terms.deadline, choices.expected_digest
    ):
        return sent_round
    _require_current(review, choices.expected_digest)
    member_ids = get_or_create_members(session, actor, review.matches)
    store_answers(session, actor, review, choices, member_ids)
    if review.letter.supplements and review.open_round:
        return _join_round(session, actor, review, review.open_round, member_ids, options=options)
    invite_members(
        session, actor, campaign_id=review.letter.campaign_id, member_ids=member_ids.values(), notify=False
    )
    update_campaign(session, actor, review, strict=choices.strict)
    issuers = bind_issuers(review, choices.issuers, member_ids)
    set_options(session, actor, review, choices.letter_options, choices.order_rule, issuers)
    return _start_signing(session, actor, review, member_ids, plan=plan, options=options, note=choices.note)


def _reuse_or_cancel_round(
    session: Session, actor: Actor, review: Review, deadline: datetime, expected_digest: str | None
) -> RoundView | None:
    """Return the round that a repeated request already opened, or cancel it if its details have changed.

    Returns None if the letter is still to be sent. Raises `Conflict` if it was sent on other terms.
    """
    if review.sent_round is None:
        return None
    # Only a sender who reviewed the changed details restarts signing, never a repeated request.
    if review.changed_details and expected_digest is not None:
        _require_current(review, expected_digest)
        reason = " ".join(_describe_changes(review))
        cancel_round(session, actor, round_id=review.sent_round.id, reason=reason, notify=False)
        return None
    if not _is_repeat(session, actor, review.sent_round, review.matches, deadline):
        raise Conflict(ALREADY_SENT_MESSAGE)
    return review.sent_round


def _describe_changes(review: Review) -> list[str]:
    return [change.render(review.document.prevails) for change in review.changed_details]


def _start_signing(
    session: Session,
    actor: Actor,
    review: Review,
    member_ids: Mapping[str, str],
    *,
    plan: RoundPlan,
    options: RequestOptions,
    note: str,
) -> RoundView:
    """Publish the working copy, open a round on it, and email everyone on its roll."""
    note = "" if review.sent_round else note
    publish_changes(session, actor, review, note, notify=False)
    view = _open_round(session, actor, review, member_ids, plan)
    _request_signatures(session, actor, view, review.matches, member_ids, options=options)
    _notify_others(session, actor, review, view, "\n".join(filter(None, [note, *_describe_changes(review)])))
    delete_signers(session, review.letter.id)
    return view


def _open_round(
    session: Session, actor: Actor, review: Review, member_ids: Mapping[str, str], plan: RoundPlan
) -> RoundView:
    """Open the reviewed round without emailing anyone. *member_ids* are the signers', by `Match.key`."""
    other_ids = {line.member_id: line.member_id for line in review.members_without_signer}
    return open_round(
        session,
        actor,
        letter_id=review.letter.id,
        rule=bind_members(parse_rule(plan.rule), {**member_ids, **other_ids}),
        deadline=plan.terms.deadline,
        visibility=plan.terms.visibility,
        officers_needed=plan.terms.officers_needed,
        seal=plan.seal,
        only={*member_ids.values(), *other_ids},
        notify=False,
        pause_at_deadline=plan.pause_at_deadline,
        accept_typed_signatories=plan.accept_typed_signatories,
    )


def _notify_others(session: Session, actor: Actor, review: Review, view: RoundView, note: str) -> None:
    """Email the members on the roll that have no named signer. Those in the replaced round get *note*."""
    other_ids = {line.member_id for line in review.members_without_signer}
    replaced_roll = get_roll(session, review.open_round.id) if review.open_round else ()
    replaced_ids = {line.member_id for line in replaced_roll}
    for context, ids in (({"note": note}, other_ids & replaced_ids), ({}, other_ids - replaced_ids)):
        emails.notify_members(
            session, actor, template="signoffs/opened", round_=view, member_ids=ids, context=context
        )


def circulate_letter(
    session: Session,
    actor: Actor,
    *,
    letter_id: str,
    signers: Sequence[Signer],
    deadline: datetime | None,
    choices: LetterChoices,
    options: RequestOptions,
) -> None:
    """Publish the working copy and ask the signers' companies for comments by *deadline*. No vote is opened.

    At Standard assurance each signer gets a personal link. At Strict, a signer without an account at its
    company is invited to create one, which needs a step-up proof. Both quote the message in *options*. See
    `send_for_signature` for the errors.
    """
    review = _lock_and_review(session, actor, letter_id, signers)
    _check_circulation(actor, review, expected_digest=choices.expected_digest, deadline=deadline)
    update_campaign(session, actor, review, strict=choices.strict)
    if newcomers := list_newcomers(session, actor, review=review):
        require_permission(actor, Permission.invitation_send, binding=options.binding)
    member_ids = get_or_create_members(session, actor, review.matches)
    store_answers(session, actor, review, choices, member_ids)
    issuers = bind_issuers(review, choices.issuers, member_ids)
    set_options(session, actor, review, choices.letter_options, choices.order_rule, issuers)
    drop_unticked(session, actor, review.letter, member_ids.values())
    campaign_id, languages = review.letter.campaign_id, review.document.languages
    if requests.needs_step_up(session, campaign_id):
        circulate_to_accounts(
            session, actor, review, list(member_ids.values()), note=choices.note, message=options.message
        )
    else:
        publish_changes(session, actor, review, choices.note, notify=True)
        invite_members(session, actor, campaign_id=campaign_id, member_ids=member_ids.values(), notify=False)
        requests.request_comments(
            session,
            actor,
            letter_id=letter_id,
            invitees=_list_invitees(languages, review.matches, member_ids),
            message=options.message,
            due=deadline,
            copy_colleagues=options.copy_colleagues,
            appoint=options.appoint,
            account_choice=options.account_choice,
        )
        delete_signers(session, letter_id)
    _invite_newcomers(session, actor, newcomers, member_ids, languages, message=options.message)


def _check_circulation(
    actor: Actor, review: Review, *, expected_digest: str | None, deadline: datetime | None
) -> None:
    """Refuse a letter that is out for signature or has changed since its review, and a past deadline."""
    if review.sent_round is not None:
        raise Conflict(ALREADY_SENT_MESSAGE)
    _require_current(review, expected_digest)
    if deadline is not None and deadline <= actor.at:
        raise ValidationError([FieldError("deadline", msg("Enter a date and time in the future."))])


def _invite_newcomers(
    session: Session,
    actor: Actor,
    newcomers: Iterable[Match],
    member_ids: Mapping[str, str],
    languages: Sequence[str],
    *,
    message: str,
) -> None:
    """Invite each signer to create an account that can comment now and sign later."""
    for match in newcomers:
        # The signatory role is given now, because it cannot simply be added to a seat later.
        create_invitation(
            session,
            actor,
            email=match.signer.email,
            name=match.signer.name,
            roles=_COMMENTER_ROLES | {Role.signatory},
            authority=msg("Named as the company’s signer").render(actor.language),
            member_id=member_ids[match.key],
            language=guess_language(match.signer_with_language, languages),
            by_staff=True,
            message=message,
        )


def needs_invitations(session: Session, _actor: Actor, *, review: Review, strict: bool = False) -> bool:
    """Return True if sending for signature may invite someone in a role that needs a step-up proof."""
    is_strict = strict or requests.needs_step_up(session, review.letter.campaign_id)
    return bool(review.matches) and (is_strict or has_two_person_rule(session))


def list_newcomers(session: Session, actor: Actor, *, review: Review) -> tuple[Match, ...]:
    """Return the signers who have neither an account nor a pending invitation at their company.

    At Standard assurance there are none, because comments need no account.
    """
    if not requests.needs_step_up(session, review.letter.campaign_id):
        return ()
    newcomers = []
    for match in review.matches:
        try:
            if match.member is not None:
                check_not_already_invited(session, actor, match.signer.email, match.member.id)
        except Conflict:
            continue
        newcomers.append(match)
    return tuple(newcomers)


def inspect_added_signer(session: Session, actor: Actor, *, round_id: str, signer: Signer) -> Match:
    """Return the company that `add_signer` would add, and the members that resemble it. Read-only."""
    require_permission(actor, Permission.round_change)
    view = signoffs.get_round(session, actor, round_id=round_id)
    return inspect_signers(session, actor, drafting.load_letter(session, view.letter_id), [signer])[0]


def add_signer(
    session: Session,
    actor: Actor,
    *,
    round_id: str,
    signer: Signer,
    binding: str = "",
    copy_colleagues: bool | None = None,
    future_letters: bool | None = None,
    account_choice: AccountChoice | None = None,
    missing_names: Mapping[MissingName, str] | None = None,
    ask: bool = False,
) -> RollLine:
    """Add a company to an open vote and ask its signer to sign. An unknown company becomes a member.

    At Strict assurance, *binding* is what the step-up proof is bound to. Raises `ValidationError`, or
    `Conflict` if the vote has ended or the company is already on its roll. See `match_signers` for *ask*.
    """
    require_permission(actor, Permission.round_change)
    view = signoffs.get_round(session, actor, round_id=round_id)
    _lock_registry(session)
    (match,) = match_signers(session, actor, drafting.load_letter(session, view.letter_id), [signer], ask=ask)
    member_ids = get_or_create_members(session, actor, [match])
    store_missing_names(session, actor, missing_names or {}, member_ids)
    line = add_to_roll(session, actor, round_id=view.id, member_id=member_ids[match.key], notify=False)
    appoint = requests.choose_appointed(line.member_id, future_letters=future_letters)
    options = RequestOptions(
        binding=binding, copy_colleagues=copy_colleagues, appoint=appoint, account_choice=account_choice
    )
    _request_signatures(session, actor, view, [match], member_ids, options=options)
    return line


def _join_round(
    session: Session,
    actor: Actor,
    review: Review,
    view: RoundView,
    member_ids: Mapping[str, str],
    *,
    options: RequestOptions,
) -> RoundView:
    """Ask the new signers to sign in an open round, adding the companies that are not on its roll."""
    roll = {line.member_id for line in get_roll(session, view.id)}
    for match in review.new_signers:
        if match.key not in roll:
            add_to_roll(session, actor, round_id=view.id, member_id=member_ids[match.key], notify=False)
    _request_signatures(session, actor, view, review.new_signers, member_ids, options=options)
    delete_signers(session, review.letter.id)
    return view


def _request_signatures(
    session: Session,
    actor: Actor,
    view: RoundView,
    matches: Sequence[Match],
    member_ids: Mapping[str, str],
    *,
    options: RequestOptions,
) -> None:
    requests.request_signatures(
        session,
        actor,
        round_id=view.id,
        invitees=_list_invitees(tuple(view.subject), matches, member_ids),
        message=options.message,
        binding=options.binding,
        copy_colleagues=options.copy_colleagues,
        appoint=options.appoint,
        account_choice=options.account_choice,
    )


def _lock_registry(session: Session) -> None:
    """Keep concurrent transactions from creating the same company twice."""
    db.acquire_advisory_lock(session, "sending:members")


def _lock_and_review(session: Session, actor: Actor, letter_id: str, signers: Sequence[Signer]) -> Review:
    require_permission(actor, Permission.round_open)
    _lock_registry(session)
    drafting.lock_letter_campaign(session, letter_id)
    close_due_rounds(session, actor, letter_id)  # Rounds are locked before their letter.
    drafting.require_not_abandoned(drafting.lock_letter(session, letter_id))
    return build_review(session, actor, letter_id=letter_id, signers=signers)


def _require_current(review: Review, shown_digest: str | None) -> None:
    if shown_digest is not None and shown_digest != review.digest:
        raise StaleDataError(STALE_REVIEW_MESSAGE)


def _is_repeat(
    session: Session, actor: Actor, view: RoundView, matches: Sequence[Match], deadline: datetime
) -> bool:
    """Return True if the round has this deadline and has already asked each of these signers."""
    sent_requests = requests.list_requests(session, actor, round_id=view.id)
    return view.deadline == deadline and all(
        match.key in sent_requests
        and address_key(sent_requests[match.key].email) == address_key(match.signer.email)
        for match in matches
    )


def _list_invitees(
    languages: Sequence[str], matches: Iterable[Match], member_ids: Mapping[str, str]
) -> list[Invitee]:
    return [_to_invitee(languages, member_ids[match.key], match.signer_with_language) for match in matches]


def _to_invitee(languages: Iterable[str], member_id: str, signer: Signer) -> Invitee:
    language = guess_language(signer, tuple(languages))
    return Invitee(member_id, **get_signer_fields(signer) | {"language": language})
