"""Views for listing and acting on a letter's comments and proposals, and for discussion settings."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final

from flask import flash, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import BooleanField, HiddenField, RadioField, TextAreaField
from wtforms.validators import DataRequired, Length, Optional

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import NotFound, ValidationError
from portal.core.i18n.messages import LazyMessage, msg, text_in
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.discussion import comments, policy, proposals
from portal.drafting.discussion.comments import ThreadView
from portal.drafting.discussion.policy import MAX_WORDS
from portal.drafting.discussion.proposals import PassageChanged, ProposalView
from portal.drafting.service import RevisionView
from portal.drafting.text.document import MAX_TEXT
from portal.drafting.views.base import bp
from portal.drafting.visibility import Audience, SharedWhen
from portal.web.access import route
from portal.web.components.table_view import listing
from portal.web.components.tables import Choice, Column, Spec, arranged
from portal.web.context import current_actor, language
from portal.web.forms import Form
from portal.web.parameters import local_path
from portal.web.responses import flash_and_redirect

Said = ThreadView | ProposalView

_STATES: Final[dict[str, tuple[LazyMessage, Callable[[Said], bool]]]] = {
    "open": (msg("Open"), lambda item: item.is_open),
    "share": (msg("Waits to be let through"), lambda item: item.is_waiting),
    "counsel": (msg("Waits for counsel"), lambda item: item.is_held),
    "done": (msg("Done"), lambda item: not item.is_open),
}


@route(bp, "/drafts/<letter_id>/comments", Permission.comment_read)
def discussion(letter_id: str) -> ResponseReturnValue:
    """List the letter's comments and proposals, open ones first, in the order of the latest revision."""
    act = current_actor()
    letter = db.read(service.letter, act, letter_id=letter_id)
    if letter.latest is None:
        raise NotFound
    revision = db.read(service.revision, act, revision_id=letter.latest.id)
    items: list[Said] = [
        *db.read(comments.threads, act, revision_id=revision.id),
        *db.read(proposals.proposals, act, revision_id=revision.id),
    ]
    places = _order(revision)
    items.sort(key=lambda item: (not item.is_open, places.get(item.place or ("?", ""), len(places))))
    table = listing(_spec(revision, items))
    page = arranged(table.spec, table.wanted, _chosen(items, table.wanted.chosen), {"place": lambda _one: 0})
    return render_template(
        "drafting/discussion.html",
        letter=letter,
        revision=revision,
        said=page.rows,
        table=table.of(page),
        some=bool(items),
        address=request.full_path.rstrip("?"),
        headings=_headings(revision),
        how=db.read(policy.rules, act, campaign_id=letter.campaign_id),
    )


def _order(revision: RevisionView) -> dict[tuple[str, str], int]:
    """Map each passage's location to its position in reading order."""
    places = [("", "")]
    for section in revision.document.sections[revision.document.languages[0]]:
        places += [(section.id, ""), *((section.id, block.id) for block in section.blocks)]
    return {place: number for number, place in enumerate(places)}


def _headings(revision: RevisionView) -> dict[str, str]:
    """Return the section headings by id, in the user's language if the letter has it."""
    languages = revision.document.languages
    code = language() if language() in languages else languages[0]
    return {section.id: section.heading for section in revision.document.sections[code]}


def _spec(revision: RevisionView, said: Sequence[Said]) -> Spec:
    """Build the table definition, with filters for state, member (staff only) and section."""
    members = {
        author.member_id: text_in(author.member or {}, language())
        for item in said
        for author in item.authors
        if author.member_id and current_actor().is_staff
    }
    by_name = tuple(sorted(members.items(), key=lambda item: item[1]))
    return Spec(
        columns=(Column("place", msg("Passage")),),
        sort="place",
        choices=(
            Choice("state", _l("State"), tuple((key, words) for key, (words, _is) in _STATES.items())),
            *((Choice("member", _l("Member"), by_name),) if by_name else ()),
            Choice("section", _l("Section"), tuple(_headings(revision).items())),
        ),
        size=30,
    )


def _chosen(said: Sequence[Said], chosen: Any) -> list[Said]:
    """Return the items that match the selected filters."""
    return [
        item
        for item in said
        if ("state" not in chosen or _STATES[chosen["state"]][1](item))
        and ("member" not in chosen or chosen["member"] in {author.member_id for author in item.authors})
        and ("section" not in chosen or (item.place is not None and item.place[0] == chosen["section"]))
    ]


# --- Actions ---


def _back(sentence: LazyMessage) -> ResponseReturnValue:
    """Flash *sentence* and redirect to the originating page, preserving its filters."""
    flash(sentence.render(language()), "done")
    return redirect(local_path(request.form.get("back")) or url_for("desk.home"), 303)


@route(bp, "/comments/<comment_id>/answer", Permission.comment_write, methods=("POST",))
def answer(comment_id: str) -> ResponseReturnValue:
    """Reply to a comment."""
    audience = Audience.participants if request.form.get("audience") == "participants" else Audience.staff
    text = request.form.get("text", "")
    db.run(comments.answer, current_actor(), comment_id=comment_id, text=text, audience=audience)
    return _back(msg("Your answer stands with the comment."))


@route(bp, "/comments/<comment_id>/resolve", Permission.comment_write, methods=("POST",))
def resolve(comment_id: str) -> ResponseReturnValue:
    """Resolve a thread."""
    db.run(comments.resolve, current_actor(), comment_id=comment_id)
    return _back(msg("Marked as done. Whoever has more to say can open it again."))


@route(bp, "/comments/<comment_id>/reopen", Permission.comment_write, methods=("POST",))
def reopen(comment_id: str) -> ResponseReturnValue:
    """Reopen a thread."""
    db.run(comments.reopen, current_actor(), comment_id=comment_id)
    return _back(msg("The comment is open again."))


@route(bp, "/comments/<comment_id>/withdraw", Permission.comment_write, methods=("POST",))
def withdraw_comment(comment_id: str) -> ResponseReturnValue:
    """Withdraw one of the actor's member's comments."""
    db.run(comments.withdraw, current_actor(), comment_id=comment_id)
    return _back(msg("Your comment is withdrawn."))


@route(bp, "/comments/<comment_id>/moderate", Permission.comment_moderate, methods=("POST",))
def moderate_comment(comment_id: str) -> ResponseReturnValue:
    """Share a comment with the participants, or withhold it."""
    let, reason = "let" in request.form, request.form.get("reason", "")
    db.run(comments.moderate, current_actor(), comment_id=comment_id, let=let, reason=reason)
    return _back(_moderated(let=let))


@route(bp, "/proposals/<proposal_id>/moderate", Permission.comment_moderate, methods=("POST",))
def moderate_proposal(proposal_id: str) -> ResponseReturnValue:
    """Share a proposal with the participants, or withhold it."""
    let, reason = "let" in request.form, request.form.get("reason", "")
    db.run(proposals.moderate, current_actor(), proposal_id=proposal_id, let=let, reason=reason)
    return _back(_moderated(let=let))


def _moderated(*, let: bool) -> LazyMessage:
    if let:
        return msg("All members that take part can read it now.")
    return msg("Only the secretariat reads it; whoever wrote it is told why.")


@route(bp, "/proposals/<proposal_id>/withdraw", Permission.comment_write, methods=("POST",))
def withdraw_proposal(proposal_id: str) -> ResponseReturnValue:
    """Withdraw one of the actor's member's proposals."""
    db.run(proposals.withdraw, current_actor(), proposal_id=proposal_id)
    return _back(msg("Your proposal is withdrawn."))


@route(bp, "/proposals/<proposal_id>/decline", Permission.proposal_decide, methods=("POST",))
def decline(proposal_id: str) -> ResponseReturnValue:
    """Decline a proposal."""
    db.run(proposals.decline, current_actor(), proposal_id=proposal_id, reason=request.form.get("reason", ""))
    return _back(msg("Declined. Whoever proposed it is told why."))


@route(bp, "/proposals/<proposal_id>/accept", Permission.proposal_decide, methods=("POST",))
def accept(proposal_id: str) -> ResponseReturnValue:
    """Accept a proposal as written. If the passage has changed since, show both texts instead."""
    try:
        db.run(proposals.accept, current_actor(), proposal_id=proposal_id)
    except PassageChanged as error:
        return _adapting(proposal_id, clash=error)
    return _back(_TAKEN)


_TAKEN: Final = msg("The wording stands in the working copy. Look whether the other languages need it too.")


class AdaptForm(Form):
    """The wording to accept instead of the proposed one."""

    text = TextAreaField(
        _l("The wording to accept"),
        validators=[DataRequired(_l("Write the wording to accept.")), Length(max=MAX_TEXT)],
    )
    reason = TextAreaField(_l("What the proposer is told"), validators=[Optional(), Length(max=MAX_WORDS)])
    instead_of = HiddenField()
    back = HiddenField()


@route(bp, "/proposals/<proposal_id>/adapt", Permission.proposal_decide, methods=("GET", "POST"))
def adapt(proposal_id: str) -> ResponseReturnValue:
    """Accept a proposal with different wording."""
    form = AdaptForm()
    if not form.validate_on_submit():
        return _adapting(proposal_id, form=form if form.is_submitted() else None)
    try:
        db.run(
            proposals.adapt,
            current_actor(),
            proposal_id=proposal_id,
            text=" ".join(form.text.data.split()),
            instead_of=form.instead_of.data or "",
            reason=form.reason.data or "",
        )
    except PassageChanged as error:
        return _adapting(proposal_id, form=form, clash=error)
    except ValidationError as error:
        return _adapting(proposal_id, form=form, problems=error.problems)
    return _back(_TAKEN)


def _adapting(
    proposal_id: str,
    *,
    form: AdaptForm | None = None,
    clash: PassageChanged | None = None,
    problems: tuple[Any, ...] = (),
) -> ResponseReturnValue:
    """Render the form in which staff rewrite the passage, next to its current wording."""
    view, now = db.read(proposals.now, current_actor(), proposal_id=proposal_id)
    adapt_form = form or AdaptForm(None, text=view.after)
    adapt_form.back.data = local_path(request.values.get("back")) or ""
    adapt_form.instead_of.data = now or ""  # The next submission is checked against the wording shown here.
    revision = db.read(service.revision, current_actor(), revision_id=view.revision_id)
    letter = db.read(service.letter, current_actor(), letter_id=revision.letter_id)
    page = render_template(
        "drafting/adapt.html",
        proposal=view,
        now=now,
        form=adapt_form,
        clash=clash,
        problems=problems,
        letter=letter,
    )
    return page, 409 if clash else 422 if problems or adapt_form.errors else 200


# --- Discussion settings ---


class RulesForm(Form):
    """A campaign's discussion settings."""

    shared = RadioField(
        _l("What members write for all members"),
        choices=[
            (SharedWhen.nobody.value, _l("They cannot: only the secretariat reads what members write")),
            (SharedWhen.moderated.value, _l("Others read it once the secretariat has let it through")),
            (SharedWhen.at_once.value, _l("Others read it at once")),
        ],
    )
    named = BooleanField(_l("Members are told which company wrote it"))


@route(bp, "/campaigns/<campaign_id>/discussion", Permission.comment_moderate, methods=("GET", "POST"))
def rules(campaign_id: str) -> ResponseReturnValue:
    """Set whether members may write to each other about a campaign's drafts."""
    act = current_actor()
    campaign = db.read(campaigns.get, act, campaign_id)
    settings = db.read(policy.rules, act, campaign_id=campaign_id)
    form = RulesForm(shared=settings.shared.value, named=settings.named)
    if form.validate_on_submit():
        shared = SharedWhen(form.shared.data)
        db.run(policy.set_rules, act, campaign_id=campaign_id, shared=shared, named=form.named.data)
        return flash_and_redirect(
            msg("Saved. It holds from now on, also for what was written before."),
            ".letters",
            campaign_id=campaign_id,
        )
    return render_template("drafting/rules.html", campaign=campaign, form=form), 422 if form.errors else 200
