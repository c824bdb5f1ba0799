"""What the pages of this room share: the blueprint, the words of their templates, how a refusal is shown."""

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
bp.add_app_template_filter(in_words, "behalf")  # for the page of a published letter


@bp.context_processor
def _words() -> dict[str, Any]:
    """For the templates: the words of decisions and states, and which buttons are worth showing."""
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
    """For every page that asks to read: the revision that the reader's company approved last."""
    act = current_actor()
    return db.read(service.signed_revision, act, letter_id=letter_id) if act.member_id else None


@bp.app_template_global()
def extensions_of(round_id: str) -> tuple[Extension, ...]:
    """For every page that names a deadline: how it was moved. Whoever sees the round may know."""
    found = db.read(lambda session, _act: service.extensions(session, [round_id]), current_actor())
    return found.get(round_id, ())


@bp.app_template_global()
def takes_part(campaign_id: str) -> bool:
    """Whether the reader sees all of the campaign; a company that has left keeps the votes it was in."""
    act = current_actor()
    return act.is_staff or db.read(
        lambda session, _act: campaigns.has_joined(session, campaign_id, act.member_id), act
    )


@bp.app_template_global()
def kept_in(campaign_id: str) -> tuple[RoundView, LazyMessage] | None:
    """For the campaign's page: the vote for which the reader's company cannot leave now, and why."""
    vote = db.read(service.keeps_in, current_actor(), campaign_id=campaign_id)
    return None if vote is None else (vote, service.STAY[vote.state])


def problems_of(error: PortalError) -> tuple[FieldError, ...]:
    """A refusal as problems to show above the form that is kept.

    `Busy` is raised on: nothing is wrong with the form, and it may even have been carried out.
    """
    if isinstance(error, Busy):
        raise error
    return error.problems if isinstance(error, ValidationError) else (FieldError("", error.sentence),)


def show_now(form: Form, now: Mapping[str, str], words: Mapping[str, LazyMessage]) -> tuple[FieldError, ...]:
    """Put the digests of what this page shows into the form's hidden fields (named as in *now*).

    Problems for those that differ from what was posted, in the *words* of their fields. Whatever else kept
    the form from being accepted, a wrong password above all: what moved meanwhile must not slip in with
    the second press.
    """
    moved = []
    for name, digest in now.items():
        field = form[name]
        if field.raw_data is not None and (field.data or "") != digest:  # None: the form was not sent
            moved.append(FieldError("", words[name]))
        field.data = digest
    return tuple(moved)


def with_(moved: tuple[FieldError, ...], problems: tuple[FieldError, ...]) -> tuple[FieldError, ...]:
    """What moved first, and nothing said twice."""
    said = [one.sentence for one in moved]
    return (*moved, *(one for one in problems if one.sentence not in said))


def headings(act: Actor, revision_id: str) -> dict[str, str]:
    """The headings of the letter's sections by id, in the reader's language."""
    document = db.read(drafting.revision, act, revision_id=revision_id).document
    code = languages_first(document.languages, language())[0]
    return {section.id: section.heading for section in document.sections[code]}
