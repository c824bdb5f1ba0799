"""Authenticate API tokens, rate limiting failed attempts and recording successful use."""

from __future__ import annotations

from portal import db
from portal.api.auth import tokens
from portal.api.models import TokenKind
from portal.core.actor import Actor
from portal.identity import rate_limits


def enter(act: Actor, secret: str, kind: TokenKind) -> tokens.Caller:
    """Return the caller that *secret* belongs to.

    Raises `InvalidTokenError`, or `RateLimitExceeded` after many failures from one IP address. A valid token
    is never rate limited: it cannot be guessed, and calendar services fetch many feeds from one IP address.
    """
    if not secret:
        raise tokens.TokenNeeded
    try:
        caller = db.read(tokens.caller, act, secret=secret, kind=kind)
    except tokens.TokenNeeded:
        limits = rate_limits.limits("api-token", act)
        # Check read-only first, so that a blocked client never takes the write lock.
        db.read(rate_limits.check, act, limits=limits)
        db.run(rate_limits.enter, act, limits=limits)
        raise
    if not caller.is_noted:
        db.run(tokens.note_use, act, token_id=caller.token_id)
    return caller
