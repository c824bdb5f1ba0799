"""From a secret in a request to who calls: counted where it is wrong, noted where it is right."""

from __future__ import annotations

from portal import db
from portal.api.auth import tokens
from portal.api.models import TokenKind
from portal.core.actor import Actor
from portal.identity import rate_limits


def enter(act: Actor, secret: str, kind: TokenKind) -> tokens.Caller:
    """Whose *secret* it is. Raises `TokenNeeded`; `TooMany` instead after many wrong ones from one place.

    A right one never waits: it cannot be guessed, and calendar services ask for many from one address.
    """
    if not secret:
        raise tokens.TokenNeeded
    try:
        caller = db.read(tokens.caller, act, secret=secret, kind=kind)
    except tokens.TokenNeeded:
        limits = rate_limits.limits("api-token", act)
        db.read(rate_limits.check, act, limits=limits)  # who has to wait does not get at the writers' lock
        db.run(rate_limits.enter, act, limits=limits)
        raise
    if not caller.is_noted:
        db.run(tokens.note_use, act, token_id=caller.token_id)
    return caller
