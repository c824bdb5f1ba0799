"""Titles that stand in the lists of several members: what a member says of each, what staff decide."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Any, Final, TypeVar

from flask import request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import Conflict, FieldError, NotFound, PortalError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.permissions import Permission
from portal.members import service as members
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.responses import flash_and_redirect
from portal.works import service
from portal.works.claim_rules import NOT_OURS, MemberClaimStatus, State
from portal.works.dto import OwnClaim
from portal.works.forms import ClaimForm, SettleForm
from portal.works.views.base import bp, member_scope, render_page

PAGE: Final = 50
"""Titles on one page."""

STATE_WORDS: Final[dict[State, tuple[LazyMessage, str]]] = {
    State.waits: (msg("Open"), "wait"),
    State.excess: (msg("More than 100 %"), "bad"),
    State.joint: (msg("Jointly owned"), "good"),
    State.single: (msg("One owner"), "good"),
    State.nobodys: (msg("Given up by all"), "plain"),
}
OWN_WORDS: Final[dict[MemberClaimStatus, tuple[LazyMessage, str]]] = {
    MemberClaimStatus.asked: (msg("Waits for you"), "wait"),
    MemberClaimStatus.waits: (msg("Answered, not settled yet"), "info"),
    MemberClaimStatus.excess: (msg("More than 100 %"), "bad"),
    MemberClaimStatus.joint: (msg("Jointly owned"), "good"),
    MemberClaimStatus.single: (msg("Yours alone"), "good"),
    MemberClaimStatus.given_up: (msg("You said: not ours"), "plain"),
    MemberClaimStatus.others: (msg("Not listed under your company"), "plain"),
}
_WORDS: Final[dict[str, Any]] = {
    "claim_states": STATE_WORDS,
    "own_states": OWN_WORDS,
}
One = TypeVar("One")


@route(bp, "/campaigns/<campaign_id>/works/claims", Permission.claim_read)
def claims(campaign_id: str) -> ResponseReturnValue:
    """Titles that stand in several lists: for staff all, for a member its own without the others' names."""
    act = current_actor()
    if act.is_staff:
        return _staff(act, campaign_id, SettleForm())
    own = db.read(service.own_claims, act, **member_scope(act, campaign_id))
    shown = _paged(sorted(own, key=lambda one: not one.asked))
    return render_page("own_claims", act, campaign_id, **shown, **_WORDS)


def _paged(found: Sequence[One]) -> dict[str, Any]:
    """A page of titles; those of which something is asked come first."""
    pages = max(1, -(-len(found) // PAGE))
    page = min(max(1, request.args.get("page", 1, type=int)), pages)
    return {"claims": found[(page - 1) * PAGE : page * PAGE], "page": page, "pages": pages}


# --- a member -------------------------------------------------------------------------------------


@route(bp, "/campaigns/<campaign_id>/works/claims/mark", Permission.claim_mark, methods=("POST",))
def mark(campaign_id: str) -> ResponseReturnValue:
    """Say the same of the chosen titles: that they are owned jointly, or that they are not the member's."""
    act = current_actor()
    here = {**member_scope(act, campaign_id), "keys": request.form.getlist("key")}
    if request.form.get("do") == "none":
        number = db.run(service.answer_claims, act, **here, answer=NOT_OURS)
        sentence = msg_plural(
            "You have said that %(n)s title is not yours.",
            "You have said that %(n)s titles are not yours.",
            number,
        )
    else:
        number = db.run(service.mark_joint, act, **here)
        sentence = msg_plural(
            "You have said that %(n)s title is owned jointly.",
            "You have said that %(n)s titles are owned jointly.",
            number,
        )
    return flash_and_redirect(sentence, ".claims", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/works/claims/<claim_key>", Permission.claim_read)
def claim(campaign_id: str, claim_key: str) -> ResponseReturnValue:
    """One title that another member lists too, and what the own company says of it."""
    act = current_actor()
    found = _own(act, campaign_id, claim_key)
    return _claim(act, campaign_id, found, ClaimForm(data=ClaimForm.of(found)).prepare())


@route(
    bp, "/campaigns/<campaign_id>/works/claims/<claim_key>/answer", Permission.claim_mark, methods=("POST",)
)
def answer_claim(campaign_id: str, claim_key: str) -> ResponseReturnValue:
    """Say what the company has in a title, or that it is not its own."""
    act, form = current_actor(), ClaimForm().prepare()
    found = _own(act, campaign_id, claim_key)
    if not form.validate_on_submit():
        return _claim(act, campaign_id, found, form, status=422)
    here = member_scope(act, campaign_id)
    try:
        db.run(service.answer_claims, act, **here, keys=[claim_key], answer=form.answer(found.row))
    except Conflict as error:
        return _claim(act, campaign_id, found, form, error, error.status)
    return flash_and_redirect(msg("Your answer is kept."), ".claims", campaign_id=campaign_id)


def _own(act: Actor, campaign_id: str, claim_key: str) -> OwnClaim:
    own = db.read(service.own_claims, act, **member_scope(act, campaign_id))
    found = next((one for one in own if one.key == claim_key), None)
    if found is None:
        raise NotFound(msg("This title does not stand in another member’s list any more."))
    return found


def _claim(
    act: Actor,
    campaign_id: str,
    found: OwnClaim,
    form: ClaimForm,
    refused: PortalError | None = None,
    status: int = 200,
) -> ResponseReturnValue:
    return render_page(
        "claim", act, campaign_id, claim=found, form=form, problems=_problems(refused), **_WORDS
    ), status


def _problems(refused: PortalError | None) -> tuple[FieldError, ...]:
    if isinstance(refused, ValidationError):
        return refused.problems
    return () if refused is None else (FieldError("", refused.sentence),)


# --- staff ----------------------------------------------------------------------------------------


def _staff(
    act: Actor, campaign_id: str, form: SettleForm, refused: PortalError | None = None, status: int = 200
) -> ResponseReturnValue:
    found = db.read(service.claims, act, campaign_id=campaign_id)
    shown = _paged(sorted(found, key=lambda one: one.settled))
    ids = {member_id for one in shown["claims"] for member_id in one.rows}
    names = db.read(lambda s, _a: members.member_names(s, ids), act)
    return render_page(
        "claims", act, campaign_id, **shown, names=names, form=form, problems=_problems(refused), **_WORDS
    ), status


@route(bp, "/campaigns/<campaign_id>/works/claims/settle", Permission.claim_settle, methods=("POST",))
def settle(campaign_id: str) -> ResponseReturnValue:
    """Decide whose the chosen titles are, with a reason."""
    form, act, keys = SettleForm(), current_actor(), request.form.getlist("key")
    if not form.validate_on_submit():
        return _staff(act, campaign_id, form, status=422)
    owners: dict[str, list[str]] = defaultdict(list)
    for key, member_id in _pairs("owner"):
        owners[key].append(member_id)
    given = {"reason": form.reason.data, "keys": keys, "owners": owners, "shown": dict(_pairs("shown"))}
    try:
        number = db.run(service.settle, act, campaign_id=campaign_id, **given)
    except (ValidationError, Conflict) as error:
        return _staff(act, campaign_id, form, error, error.status)
    sentence = msg_plural(
        "It is decided whose %(n)s title is.", "It is decided whose %(n)s titles are.", number
    )
    return flash_and_redirect(sentence, ".claims", campaign_id=campaign_id)


def _pairs(name: str) -> list[tuple[str, str]]:
    """Fields whose value belongs to a title: its key, a colon, the value."""
    return [(key, value) for key, _, value in (one.partition(":") for one in request.form.getlist(name))]
