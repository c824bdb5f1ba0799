"""From a secret in a request to who calls: counted where it is wrong, noted where it is right."""

from __future__ import annotations

from portal import db
from portal.api import tokens
from portal.api.model import TokenKind
from portal.identity import throttle
from portal.kernel.act import Act


def enter(act: Act, secret: str, kind: TokenKind) -> tokens.Caller:
    """Whose *secret* it is. Raises `TokenNeeded`; `TooMany` instead after many wrong ones from one place.

    A right one never waits: it cannot be guessed, and calendar services ask for many from one address.
    """
    if not secret:
        raise tokens.TokenNeeded
    try:
        caller = db.read(tokens.caller, act, secret=secret, kind=kind)
    except tokens.TokenNeeded:
        limits = throttle.limits("api-token", act)
        db.read(throttle.check, act, limits=limits)  # who has to wait does not get at the writers' lock
        db.run(throttle.enter, act, limits=limits)
        raise
    if not caller.is_noted:
        db.run(tokens.note_use, act, token_id=caller.token_id)
    return caller
