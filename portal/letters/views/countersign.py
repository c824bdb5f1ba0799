"""Supply the preflight findings to the Status and issue pages."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from portal import db
from portal.core.i18n.messages import LazyMessage
from portal.core.permissions import Permission, Role
from portal.document.document import Document
from portal.drafting.readiness.context import CheckResult, Severity
from portal.drafting.service import load_revision
from portal.letters import service
from portal.letters.dto import IssueView
from portal.letters.preflight import publication
from portal.letters.preflight import service as preflight
from portal.letters.preflight.contents import LetterContents
from portal.letters.views.base import bp
from portal.members.seats.service import list_active_seats
from portal.signoffs import tally
from portal.signoffs.answers.coalition_preview import preview_coalition_paragraph
from portal.signoffs.dto import RollLine, RoundView
from portal.signoffs.rounds.frame import list_changed_association_keys
from portal.signoffs.rounds.signed_names import get_signed_roll
from portal.signoffs.views.countersign import OfficerAction
from portal.web.context import current_actor
from portal.web.installation import current_installation


@bp.app_template_global()
def issue_of(letter_id: str) -> IssueView | None:
    """Return the letter's issue for the staff pages of its round, or None."""
    act = current_actor()
    return db.fetch(service.find_letter_issue, letter_id) if act.is_staff else None


@bp.app_template_global()
def review_of(view: RoundView) -> tuple[tuple[CheckResult, ...], LetterContents | None]:
    """Return the findings and the contents of a round's letter, if it is still to be issued."""
    act = current_actor()
    if view.frozen_at or not view.leads_to_letter or not act.may(Permission.countersignature_read):
        return (), None
    review = db.read(preflight.review_round, act, round_id=view.id, house=current_installation())
    return preflight.to_check_results(review.findings), review.contents


@dataclass(frozen=True)
class _CountersignPanel:
    """What the countersigning panel on Status shows and offers to the current user."""

    is_complete: bool
    is_blocked: bool
    """Whether a finding stops the letter, other than those that the officer can accept on the form."""
    may_sign: bool
    may_issue: bool
    may_send_back: bool
    has_issuing_form: bool
    lists_signatures: bool
    lacks_officers: bool
    changed_association_keys: list[str]
    document: Document
    behalf: Mapping[str, str]
    """The paragraph about the signatories, by language."""
    own_unsigned: list[RollLine]
    """The officer's own companies that were asked and have no current answer."""


@bp.app_template_global("build_countersign_panel")
def _build_countersign_panel(
    view: RoundView, action: OfficerAction | None, findings: tuple[CheckResult, ...], issue_form: object
) -> _CountersignPanel:
    countersigning = view.countersigning
    is_complete = countersigning is not None and countersigning.state == "complete"
    stops = {finding.code for finding in findings if finding.standing == Severity.stop}
    is_held = "hold" in stops
    may_sign = bool(action and not action.has_signed and not action.objection and not is_held)
    may_issue = (
        is_complete and bool(issue_form) and current_actor().may(Permission.letter_issue) and not is_held
    )
    officers = {seat.person_id for seat in db.fetch(list_active_seats, None, Role.officer)}
    signed = {signature.person_id for signature in countersigning.signatures} if countersigning else set()
    return _CountersignPanel(
        is_complete=is_complete,
        is_blocked=bool(stops - {"overdue", "passage"}),
        may_sign=may_sign,
        may_issue=may_issue,
        may_send_back=bool(action and countersigning),
        has_issuing_form=may_issue or bool(may_sign and action and action.issues),
        lists_signatures=bool(countersigning and countersigning.signatures) or view.officers_needed > 1,
        lacks_officers=len(officers | signed) < view.officers_needed,
        changed_association_keys=db.fetch(list_changed_association_keys, view.frame),
        document=db.fetch(load_revision, view.revision_id).document,
        behalf=db.read(
            preview_coalition_paragraph, current_actor(), view=view, languages=tuple(view.subject)
        ),
        own_unsigned=_list_own_unsigned(view) if may_sign and current_actor().own_member_ids else [],
    )


def _list_own_unsigned(view: RoundView) -> list[RollLine]:
    act = current_actor()
    unanswered = act.own_member_ids.difference(db.fetch(tally.current_signoffs, view.id, act.at))
    return [line for line in db.fetch(get_signed_roll, view.id) if line.member_id in unanswered]


@bp.app_template_global()
def preflight_of(view: RoundView) -> tuple[CheckResult, ...]:
    """Return the findings of `review_of`."""
    return review_of(view)[0]


@bp.app_template_global()
def publication_warning_of(issue_id: str) -> LazyMessage | None:
    """Return why publishing the letter needs a confirmation, for users who may publish it."""
    act = current_actor()
    if not act.may(Permission.letter_publish):
        return None
    return db.fetch(publication.find_publication_warning, issue_id)


bp.add_app_template_filter(publication.digest_warning)


@bp.app_template_global("narrowed_exhibits_of")
def _map_narrowed_exhibits(campaign_id: str) -> dict[int, str]:
    """Return, for staff, a letter whose public edition has each exhibit that is no longer public."""
    return db.fetch(publication.map_narrowed_exhibits, campaign_id) if current_actor().is_staff else {}
