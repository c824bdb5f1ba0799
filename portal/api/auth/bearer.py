"""Authenticate API tokens, rate limiting failed attempts and recording successful use."""

from __future__ import annotations

from portal import db
from portal.api.auth import tokens
from portal.api.models import TokenKind
from portal.core.actor import Actor
from portal.identity import rate_limits


def authenticate_token(act: Actor, secret: str, kind: TokenKind) -> tokens.ApiCaller:
    """Return the caller that *secret* belongs to.

    Raises `InvalidTokenError`, or `RateLimitExceeded` after many failures from one IP address. A valid token
    is never rate limited: it cannot be guessed, and calendar services fetch many feeds from one IP address.
    """
    if not secret:
        raise tokens.InvalidTokenError
    try:
        caller = db.read(tokens.resolve_caller, act, secret=secret, kind=kind)
    except tokens.InvalidTokenError:
        limits = rate_limits.get_rate_limits("api-token", act)
        # Check read-only first, so that a blocked client never takes the write lock.
        db.read(rate_limits.check_rate_limits, act, limits=limits)
        db.run(rate_limits.count_attempt, act, limits=limits)
        raise
    if not caller.is_noted:
        db.run(tokens.record_token_use, act, token_id=caller.token_id)
    return caller
