"""Suggest escalation steps from the campaign's stage and the status of its demands.

The intended order is stop, explain, then negotiate. Nothing harsher is suggested while the addressee still
has time to respond.
"""

from collections.abc import Sequence
from enum import StrEnum

from portal.core.i18n.messages import LazyMessage, msg
from portal.correspondence.demand_status import Assessment, DemandStatus


class EscalationStep(StrEnum):
    """An action that the association can take after its letter."""

    follow_up = "follow-up"
    regulator = "regulator"
    statement = "statement"
    litigation = "litigation"
    terms = "terms"


def suggest_escalation_steps(
    stage: str, demands: Sequence[DemandStatus]
) -> dict[EscalationStep, LazyMessage]:
    """Return the suitable steps with their reasons. *stage* is a `portal.campaigns.models.Stage` value."""
    stage_reason = msg("This step is appropriate at the current stage.")
    if stage == "settlement":
        return {EscalationStep.terms: stage_reason}
    if stage == "litigation":
        return {EscalationStep.litigation: stage_reason}
    assessments = {
        Assessment.unanswered if _is_asked_again(status, demands) else status.assessment for status in demands
    }
    steps: dict[EscalationStep, LazyMessage] = {}
    harsher_steps = (
        EscalationStep.statement,
        EscalationStep.litigation if stage == "regulator" else EscalationStep.regulator,
    )
    if Assessment.partly in assessments:
        steps[EscalationStep.follow_up] = msg("A demand has been only partly met.")
    if any(status.overdue for status in demands):
        steps |= dict.fromkeys(
            (EscalationStep.follow_up, *harsher_steps),
            msg("A demand is still unanswered after its deadline."),
        )
    if Assessment.refused in assessments:
        steps |= dict.fromkeys(harsher_steps, msg("A demand has been rejected."))
    if assessments == {Assessment.met}:
        return {EscalationStep.terms: msg("All demands have been met.")}
    return steps | ({EscalationStep.regulator: stage_reason} if stage == "regulator" else {})


def _is_asked_again(status: DemandStatus, demands: Sequence[DemandStatus]) -> bool:
    """Return True while a follow-up gives the recipient time to improve on its answer.

    A demand without a deadline has as long as the other *demands*.
    """
    timed = demands if status.days_left is None else [status]
    has_time = any(one.days_left is not None and one.days_left >= 0 for one in timed)
    return (
        has_time
        and status.assessment is not Assessment.met
        and any(
            later.issue.is_in_force and status.answered_at and status.answered_at < later.issue.reserved_at
            for later in status.mentions[1:]
        )
    )
