"""The page of a link that no longer works, which offers the current signer a new one."""

from __future__ import annotations

from flask import render_template, session
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import FieldError, NotFound, PortalError
from portal.core.i18n.messages import LANGUAGES
from portal.identity.views.security import hide_url_from_referrer, resolve_link_token
from portal.signoffs.requests import renewal
from portal.signoffs.views.base import bp
from portal.web.access import public
from portal.web.context import current_actor, current_language, override_language
from portal.web.csrf import needs_emailed_code
from portal.web.form_errors import to_form_errors


@public(bp, "/sign/<token>/renew", ("POST",), most_bytes=10_000)
@needs_emailed_code
def link_renew(token: str) -> ResponseReturnValue:
    """Email a new link to the address on record."""
    try:
        resolve_link_token(current_actor(), renewal.get_renewal, token)
        db.run(renewal.renew_link, current_actor(), token=token)
    except NotFound:
        return render_expired_link(token)
    except PortalError as error:
        return _render(token, error.status, problems=to_form_errors(error))
    return _render(token, 200, is_sent=True)


def render_expired_link(token: str) -> ResponseReturnValue:
    """Respond to a link that is unknown, has expired or has been replaced."""
    return _render(token, 404)


def _render(
    token: str, status: int, *, problems: tuple[FieldError, ...] = (), is_sent: bool = False
) -> ResponseReturnValue:
    try:
        offer = db.read(renewal.get_renewal, current_actor(), token=token)
    except NotFound:
        offer = None
    has_chosen = offer is None or session.get("language") in LANGUAGES
    with override_language(offer.language if offer and not has_chosen else current_language()):
        page = render_template(
            "signoffs/sign_expired.html", token=token, offer=offer, problems=problems, is_sent=is_sent
        )
    return hide_url_from_referrer((page, status))
