"""The signoffs blueprint, its template helpers and shared form error handling."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from flask import Blueprint

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import Busy, FieldError, PortalError, ValidationError
from portal.core.i18n.messages import LazyMessage
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.service import languages_first
from portal.signoffs import service
from portal.signoffs.dto import Extension, RoundView
from portal.signoffs.forms.answers import CLOSE_CODES, DECISIONS, STATES, VISIBILITIES
from portal.signoffs.receipts.labels import CONSENTS, GIVEN
from portal.signoffs.rounds.coalition import in_words
from portal.signoffs.rounds.frame import order_sentence
from portal.web.context import current_actor, language
from portal.web.forms import Form

bp = Blueprint("signoffs", __name__)
bp.add_app_template_filter(in_words, "behalf")  # Used by the published letter's page.


@bp.context_processor
def _words() -> dict[str, Any]:
    """Provide templates with labels and a permission check for showing buttons."""
    return {
        "decisions": DECISIONS,
        "states": STATES,
        "close_codes": CLOSE_CODES,
        "visibilities": VISIBILITIES,
        "order_sentence": order_sentence,
        "consent_names": CONSENTS,
        "consent_answers": GIVEN,
        "may": lambda permission: current_actor().may(Permission(permission)),
    }


@bp.app_template_global()
def signed_revision(letter_id: str) -> str | None:
    """Return the id of the last revision that the user's member approved, if any."""
    act = current_actor()
    return db.read(service.signed_revision, act, letter_id=letter_id) if act.member_id else None


@bp.app_template_global()
def extensions_of(round_id: str) -> tuple[Extension, ...]:
    """Return a round's deadline extensions, which are visible to anyone who can see the round."""
    by_round = db.read(lambda session, _act: service.extensions(session, [round_id]), current_actor())
    return by_round.get(round_id, ())


@bp.app_template_global()
def takes_part(campaign_id: str) -> bool:
    """Return True if the user can see the whole campaign. A member that left sees only its rounds."""
    act = current_actor()
    return act.is_staff or db.read(
        lambda session, _act: campaigns.has_joined(session, campaign_id, act.member_id), act
    )


@bp.app_template_global()
def kept_in(campaign_id: str) -> tuple[RoundView, LazyMessage] | None:
    """Return the round that prevents the user's member from leaving the campaign, and the reason."""
    vote = db.read(service.keeps_in, current_actor(), campaign_id=campaign_id)
    return None if vote is None else (vote, service.STAY[vote.state])


def problems_of(error: PortalError) -> tuple[FieldError, ...]:
    """Convert an error to a list of errors to display above the form.

    `Busy` is re-raised: the form is not at fault, and the action may even have succeeded.
    """
    if isinstance(error, Busy):
        raise error
    return error.problems if isinstance(error, ValidationError) else (FieldError("", error.sentence),)


def show_now(form: Form, now: Mapping[str, str], words: Mapping[str, LazyMessage]) -> tuple[FieldError, ...]:
    """Write the digests in *now* to the form's hidden fields and report those that have changed.

    Returns an error from *words* for each digest that differs from the posted one. Call this whenever the
    form is redisplayed, for example after a wrong password, so that the user cannot unknowingly resubmit for
    changed content.
    """
    errors = []
    for name, digest in now.items():
        field = form[name]
        if field.raw_data is not None and (field.data or "") != digest:  # raw_data is None if not submitted.
            errors.append(FieldError("", words[name]))
        field.data = digest
    return tuple(errors)


def with_(moved: tuple[FieldError, ...], problems: tuple[FieldError, ...]) -> tuple[FieldError, ...]:
    """Combine errors, putting stale-content errors first and dropping repeats of them."""
    messages = [error.sentence for error in moved]
    return (*moved, *(error for error in problems if error.sentence not in messages))


def headings(act: Actor, revision_id: str) -> dict[str, str]:
    """Return the revision's section headings by id, in the user's language."""
    document = db.read(drafting.revision, act, revision_id=revision_id).document
    code = languages_first(document.languages, language())[0]
    return {section.id: section.heading for section in document.sections[code]}
