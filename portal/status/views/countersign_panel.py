"""The panel on Status for a letter that is ready to be countersigned."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from portal import db
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage
from portal.core.permissions import Permission, Role
from portal.document.document import Document
from portal.drafting.readiness.context import Severity
from portal.drafting.service import load_revision
from portal.letters.views.countersign import IssueReview, load_issue_review
from portal.letters.views.letters import IssueForm
from portal.members.seats.service import list_active_seats
from portal.notifications.views import get_links_warning
from portal.signoffs import tally
from portal.signoffs.answers.coalition_preview import preview_coalition_paragraph
from portal.signoffs.dto import DeadlineExtension, RollLine, RoundView
from portal.signoffs.rounds.frame import has_schedule, list_changed_association_keys
from portal.signoffs.rounds.signed_names import get_signed_roll
from portal.signoffs.signed_works.entries import ReturnedList, list_returned
from portal.signoffs.views.base import extensions_of
from portal.signoffs.views.company_names import current_issuer_names
from portal.signoffs.views.countersign import OfficerAction
from portal.status.omissions import Omissions, get_omissions


@dataclass(frozen=True)
class LetterText:
    """The letter as the officer reads it."""

    document: Document
    behalf: Mapping[str, str]
    """The paragraph about the signatories, by language."""


@dataclass(frozen=True, kw_only=True)
class CountersignPanel:
    """What ``signoffs/countersign_parts.html`` shows and offers to the current user."""

    review: IssueReview
    action: OfficerAction | None
    issue_form: IssueForm | None
    """The form for a letter that is countersigned but has no issue, if the user may issue it."""
    is_complete: bool
    is_blocked: bool
    """Whether a finding stops the letter, other than those that the officer can accept on the form."""
    may_sign: bool
    lacks_officers: bool
    changed_association_keys: Sequence[str]
    text: LetterText | None
    own_unsigned: Sequence[RollLine]
    """The officer's own companies that were asked and have no current answer."""
    omissions: Omissions | None
    issuer_names: Sequence[Mapping[str, str]]
    returned_lists: Sequence[ReturnedList]
    extensions: Sequence[DeadlineExtension]
    links_warning: LazyMessage | None

    @property
    def has_issuing_form(self) -> bool:
        return self.issue_form is not None or bool(self.may_sign and self.action and self.action.issues)


def load_countersign_panel(actor: Actor, view: RoundView, action: OfficerAction | None) -> CountersignPanel:
    """Return the panel of a round that is approved or finished, and not yet issued."""
    review = load_issue_review(actor, view)
    stops = {finding.code for finding in review.findings if finding.severity == Severity.stop}
    is_held = "hold" in stops
    is_complete = view.countersigning is not None and view.countersigning.state == "complete"
    may_sign = bool(action and not action.has_signed and not action.objection and not is_held)
    may_issue = is_complete and actor.may(Permission.letter_issue) and not is_held
    panel = CountersignPanel(
        review=review,
        action=action,
        issue_form=IssueForm(formdata=None).bind_to(view.letter_id) if may_issue else None,
        is_complete=is_complete,
        is_blocked=bool(stops - {"overdue", "passage"}),
        may_sign=may_sign,
        lacks_officers=_lacks_officers(view),
        changed_association_keys=() if is_complete else db.fetch(list_changed_association_keys, view),
        text=_load_text(actor, view) if action or may_issue else None,
        own_unsigned=_list_own_unsigned(actor, view) if may_sign and actor.own_member_ids else (),
        omissions=db.read(get_omissions, actor, view, with_titles=has_schedule(view.frame))
        if review.contents
        else None,
        issuer_names=current_issuer_names(view) if review.contents and "issuers" in view.frame else (),
        returned_lists=db.fetch(list_returned, view, actor.at),
        extensions=extensions_of(view.id),
        links_warning=get_links_warning() if actor.may(Permission.round_open) else None,
    )
    signing_form = action.form if action and may_sign else None
    refuse_form = action.refuse_form if action and view.countersigning else None
    for form in filter(None, (signing_form, panel.issue_form, refuse_form)):
        _ = form.step_up_prompt  # Cached for ``ui.proof``.
    return panel


def _lacks_officers(view: RoundView) -> bool:
    officers = {seat.person_id for seat in db.fetch(list_active_seats, None, Role.officer)}
    signatures = view.countersigning.signatures if view.countersigning else ()
    return len(officers | {signature.person_id for signature in signatures}) < view.officers_needed


def _load_text(actor: Actor, view: RoundView) -> LetterText:
    return LetterText(
        db.fetch(load_revision, view.revision_id).document,
        db.read(preview_coalition_paragraph, actor, view=view, languages=tuple(view.subject)),
    )


def _list_own_unsigned(actor: Actor, view: RoundView) -> list[RollLine]:
    unanswered = actor.own_member_ids.difference(db.fetch(tally.current_signoffs, view.id, actor.at))
    return [line for line in db.fetch(get_signed_roll, view.id) if line.member_id in unanswered]
