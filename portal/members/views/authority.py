"""Pages of authority: claiming it for somebody, what waits to be verified, one claim with its evidence."""

from __future__ import annotations

import io
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import cast

from flask import current_app, render_template, request, send_file
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, NotFound, PortalError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission, Role
from portal.members import service as members
from portal.members.forms.authority import AskForm, ClaimForm, DecideForm, MoreForm, WithdrawForm, uploads_of
from portal.members.seats.authority import Files
from portal.members.seats.service import require_administrator
from portal.members.views.base import bp, problems_of
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import Form
from portal.web.responses import flash_and_redirect


def _files() -> Files:
    return cast("Files", current_app.extensions["rensho-house"].files)


@route(bp, "/seats/<seat_id>/authority", Permission.authority_claim, methods=["GET", "POST"])
def claim_authority(seat_id: str) -> ResponseReturnValue:
    """Claim that somebody else may sign for the member."""
    act = current_actor()
    seat = db.read(members.get_seat, act, seat_id=seat_id)
    require_administrator(act, seat.member_id)
    form = ClaimForm().binds(seat_id)
    form.offer(staff=seat.member_id is None)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            claim = db.run(
                members.claim_authority,
                form.prove(),
                seat_id=seat_id,
                basis=form.basis,
                uploads=uploads_of(form.files),
                files=_files(),
            )
        except PortalError as error:
            problems = problems_of(form, error)
        else:
            sentence = msg("The claim waits for the association to verify it.")
            return flash_and_redirect(sentence, "members.authority", authority_id=claim.id)
    page = render_template("members/claim.html", form=form, seat=seat, problems=problems)
    return page, 422 if request.method == "POST" else 200


@route(bp, "/authority", Permission.authority_verify)
def authorities() -> ResponseReturnValue:
    """What waits for staff to verify it."""
    act = current_actor()
    waiting = db.read(members.waiting_claims, act)
    return render_template("members/authorities.html", claims=waiting, act=act, kinds=members.KIND_WORDS)


@dataclass
class _Forms:
    """The forms of a claim's page; the one that was sent keeps what was typed."""

    claim: members.ClaimView
    sent: Form | None = None
    decide: DecideForm = field(init=False)
    ask: AskForm = field(init=False)
    more: MoreForm = field(init=False)
    withdraw: WithdrawForm = field(init=False)

    def __post_init__(self) -> None:
        here, shown = self.claim.id, self.claim.digest
        fresh = DecideForm(formdata=None, prefix="decide").binds(here, shown)
        self.decide = self.sent if isinstance(self.sent, DecideForm) else fresh
        # What is decided on next is what this page shows; a refused press has been told what moved.
        self.decide.binds(here, shown).shown.data = shown
        self.ask = self.sent if isinstance(self.sent, AskForm) else AskForm(formdata=None, prefix="ask")
        self.more = (
            self.sent
            if isinstance(self.sent, MoreForm)
            else MoreForm(formdata=None, prefix="more").binds(here)
        )
        self.withdraw = (
            self.sent
            if isinstance(self.sent, WithdrawForm)
            else WithdrawForm(formdata=None, prefix="withdraw").binds(here)
        )


@route(bp, "/authority/<authority_id>", Permission.authority_read)
def authority(authority_id: str) -> ResponseReturnValue:
    """One claim: what it rests on, its evidence, what became of it."""
    return _show(current_actor(), authority_id)


def _show(
    act: Actor, authority_id: str, sent: Form | None = None, problems: tuple[FieldError, ...] = ()
) -> ResponseReturnValue:
    claim = db.read(members.get_claim, act, claim_id=authority_id)
    page = render_template(
        "members/authority.html",
        claim=claim,
        act=act,
        kinds=members.KIND_WORDS,
        sent=sent,
        history=db.read(members.claims_of_seat, act, seat_id=claim.seat.id),
        forms=_Forms(claim, sent),
        problems=problems,
        can=_can(act, claim),
    )
    return page, 422 if sent is not None else 200


def _can(act: Actor, claim: members.ClaimView) -> dict[str, bool]:
    """Which forms are worth showing; the use cases decide."""
    waits = claim.state == "claimed" and claim.seat.ended_at is None
    another = act.person_id != claim.seat.person_id
    manages = (
        act.member_id == claim.seat.member_id
        if claim.seat.member_id is not None and not act.is_staff
        else claim.seat.member_id is not None or Role.administrator in act.roles
    )
    verifies = act.may(Permission.authority_verify) and another and act.person_id != claim.claimed_by
    return {
        "decide": waits and verifies,
        "ask": waits and act.may(Permission.authority_verify),
        # Staff may add to what staff claimed; a member speaks for itself.
        "more": waits
        and another
        and manages
        and act.may(Permission.authority_claim)
        and (not act.is_staff or act.person_id == claim.claimed_by),
        "withdraw": manages
        and claim.state in {"claimed", "verified"}
        and act.may(Permission.authority_withdraw),
        "claim": another and manages and claim.seat.ended_at is None and act.may(Permission.authority_claim),
    }


@route(bp, "/authority/<authority_id>/decide", Permission.authority_verify, methods=["POST"])
def decide(authority_id: str) -> ResponseReturnValue:
    """Verify or refuse a claim; the proof is about the claim and what was shown of it."""
    form = DecideForm(prefix="decide")
    shown = form.shown.data or ""
    form.binds(authority_id, shown)

    def act_on_it() -> LazyMessage:
        act = form.prove()
        if request.form.get("do") == "refuse":
            db.run(
                members.refuse_authority,
                act,
                claim_id=authority_id,
                shown=shown,
                reason=form.reason.data or "",
            )
            return msg("The claim is refused; the member is told.")
        db.run(members.verify_authority, act, claim_id=authority_id, shown=shown)
        return msg("The authority is verified; the person can sign from now on.")

    return _answer(authority_id, form, act_on_it)


@route(bp, "/authority/<authority_id>/ask", Permission.authority_verify, methods=["POST"])
def ask_about(authority_id: str) -> ResponseReturnValue:
    """Ask the member before deciding."""
    form = AskForm(prefix="ask")

    def act_on_it() -> LazyMessage:
        db.run(
            members.ask_about_authority,
            current_actor(),
            claim_id=authority_id,
            question=form.question.data or "",
        )
        return msg("The question is sent to the member.")

    return _answer(authority_id, form, act_on_it)


@route(bp, "/authority/<authority_id>/evidence", Permission.authority_claim, methods=["POST"])
def evidence(authority_id: str) -> ResponseReturnValue:
    """Answer the association, or add documents."""
    form = MoreForm(prefix="more").binds(authority_id)

    def act_on_it() -> LazyMessage:
        db.run(
            members.add_evidence,
            form.prove(),
            claim_id=authority_id,
            answer=form.answer.data or "",
            uploads=uploads_of(form.files),
            files=_files(),
        )
        return msg("It is added; the association is told.")

    return _answer(authority_id, form, act_on_it)


@route(bp, "/authority/<authority_id>/withdraw", Permission.authority_withdraw, methods=["POST"])
def withdraw(authority_id: str) -> ResponseReturnValue:
    """Take an authority, or a claim of it, back."""
    form = WithdrawForm(prefix="withdraw").binds(authority_id)

    def act_on_it() -> LazyMessage:
        db.run(members.withdraw_authority, form.prove(), claim_id=authority_id, reason=form.reason.data or "")
        return msg("It is withdrawn; nothing can be signed on it any more.")

    return _answer(authority_id, form, act_on_it)


def _answer(authority_id: str, form: Form, act_on_it: Callable[[], LazyMessage]) -> ResponseReturnValue:
    """Carry out what a form of the claim's page asks for; the page again where it is refused."""
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            sentence = act_on_it()
        except NotFound:
            raise
        except PortalError as error:
            problems = problems_of(form, error)
        else:
            return flash_and_redirect(sentence, "members.authority", authority_id=authority_id)
    return _show(current_actor(), authority_id, form, problems)


@route(bp, "/authority/<authority_id>/files/<file_id>", Permission.authority_read)
def evidence_file(authority_id: str, file_id: str) -> ResponseReturnValue:
    """A document of a claim, always as a download: what it is was found from its bytes, not from its name."""
    found, data = db.read(
        members.read_evidence, current_actor(), claim_id=authority_id, file_id=file_id, files=_files()
    )
    return send_file(
        io.BytesIO(data),
        mimetype="application/octet-stream",
        as_attachment=True,
        download_name=found.name,
        max_age=0,
    )
