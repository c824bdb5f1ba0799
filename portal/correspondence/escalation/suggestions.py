"""Which steps suggest themselves, from the stage and how the demands stand. Pure.

Stop, explain, then negotiate (DESIGN §1): nothing harsher is suggested while the addressee still has time.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum

from portal.core.i18n.messages import LazyMessage, msg
from portal.correspondence.demand_status import Assessment, Standing


class Step(StrEnum):
    """What an association can do after its letter."""

    follow_up = "follow-up"
    regulator = "regulator"
    statement = "statement"
    litigation = "litigation"
    terms = "terms"


def suggested(stage: str, demands: Sequence[Standing]) -> dict[Step, LazyMessage]:
    """The steps that fit now, each with why; *stage* is a value of `portal.campaigns.service.Stage`."""
    reached = msg("The campaign has reached this stage.")
    if stage == "settlement":
        return {Step.terms: reached}
    if stage == "litigation":
        return {Step.litigation: reached}
    given = {one.assessment for one in demands}
    found: dict[Step, LazyMessage] = {}
    harsher = (Step.statement, Step.litigation if stage == "regulator" else Step.regulator)
    if Assessment.partly in given:
        found[Step.follow_up] = msg("A demand is met only in part.")
    if any(one.overdue for one in demands):
        found |= dict.fromkeys((Step.follow_up, *harsher), msg("A deadline has passed without an answer."))
    if Assessment.refused in given:
        found |= dict.fromkeys(harsher, msg("A demand was refused."))
    if given == {Assessment.met}:
        return {Step.terms: msg("All demands are met.")}
    return found | ({Step.regulator: reached} if stage == "regulator" else {})
