"""Decide which step advances a campaign, from writing its letter to issuing it."""

from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.signoffs.dto import RoundView
from portal.status.progress import CampaignStatus
from portal.status.stages import LetterStage
from portal.status.todo_item import TodoItem, build_campaign_todo


def get_next_step(board: CampaignStatus, person_id: str | None = None) -> TodoItem | None:
    """Return the step that advances the campaign, as *person_id* reads it, or None if staff can only wait."""
    if board.has_paused_questionnaire:
        return build_campaign_todo(
            board,
            msg("Your answers are saved. Finish the questionnaire to create the letter."),
            "drafting.brief",
            msg("Continue questionnaire"),
            Permission.letter_create,
        )
    if board.letter is None or board.letter.abandoned_at is not None:
        return build_campaign_todo(
            board,
            msg("Write or upload the letter."),
            "sending.another",
            msg("Write letter"),
            Permission.letter_create,
        )
    if board.issue is not None:
        return None
    if board.round is not None and board.round.leads_to_letter:
        return _get_signing_step(board, board.round, person_id)
    if board.circulation is not None:
        message = msg("Send the letter for signature once the comments are in.")
    elif board.round is not None:
        message = msg("The letter must be sent for signature again.")
    else:
        message = msg("The letter has not been sent to members yet.")
    values = {"letter_id": board.letter.id}
    return TodoItem(
        message=message,
        endpoint="sending.review",
        values=values,
        label=msg("Review and send"),
        permission=Permission.round_open,
    )


def _get_signing_step(status: CampaignStatus, round_: RoundView, person_id: str | None) -> TodoItem | None:
    """Return the next step for a letter that has been sent: close signing, countersign or issue."""
    values = {"round_id": round_.id}
    if status.needs_decision:
        message, label = msg("The deadline has passed. Extend it or end signing."), msg("View status")
        return TodoItem(
            message=message,
            endpoint="status.show",
            values=values,
            label=label,
            permission=Permission.round_change,
            urgent=True,
        )
    if status.stage is LetterStage.signing:
        if not (
            status.verdict
            and status.verdict.is_certain
            and (round_.has_minimum or round_.collects_late_signatures)
        ):
            return None
        if round_.collects_late_signatures:
            message, label = msg("New signatures are ready to be added"), msg("Review and countersign")
            return TodoItem(
                message=message,
                endpoint="status.show",
                values=values,
                label=label,
                permission=Permission.countersignature_place,
            )
        message = msg("Enough companies have signed.")
        return TodoItem(
            message=message,
            endpoint="status.show",
            values=values,
            label=msg("View status"),
            permission=Permission.round_close,
        )
    if round_.countersigning is None or round_.countersigning.state == "open":
        if round_.countersigning and any(
            one.person_id == person_id for one in round_.countersigning.signatures
        ):
            message = msg("You have countersigned. Another officer must also countersign.")
            return TodoItem(
                message=message,
                endpoint="status.show",
                values=values,
                label=msg("View status"),
                permission=Permission.round_read,
            )
        return TodoItem(
            message=msg("The letter is awaiting an officer’s countersignature."),
            endpoint="status.show",
            values=values,
            label=msg("Review and countersign"),
            permission=Permission.countersignature_place,
        )
    return TodoItem(
        message=msg("The letter has been countersigned and is ready to be issued."),
        endpoint="status.show",
        values=values,
        label=msg("Issue letter"),
        permission=Permission.letter_issue,
    )
