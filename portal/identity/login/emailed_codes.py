"""Issue and check the codes that the sign-in page emails.

No secret link protects such a code, so it is long and works only with the token of the browser that asked for
it. The two are stored as one hash, which cannot be reversed without the token's 256 bits.
"""

from __future__ import annotations

import secrets
import unicodedata
from datetime import timedelta
from typing import Final

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.digest import digest_of
from portal.core.errors import NotFound
from portal.identity import challenges, rate_limits
from portal.identity.people.email_addresses import address_key

MAX_LIVE_CODES: Final = 3
"""How many emailed codes are accepted at a time. Another ends the oldest."""
_KIND: Final = "sign-in-code"
_DIGITS: Final = 10


def create_browser_token() -> str:
    """Return a new token with which a browser asks for codes and presents them."""
    return secrets.token_urlsafe(32)


def issue_code(
    session: Session, act: Actor, *, email: str, valid_for: timedelta, browser_token: str = ""
) -> tuple[str, str]:
    """Return a token for the browser and a code for the address, known or not. Raises `RateLimitExceeded`.

    Pass the *browser_token* if there is one already, so that its earlier codes stay valid.
    """
    rate_limits.count_attempt(session, act, limits=_get_limits("sign-in-code-email", act, email))
    browser_token = browser_token or create_browser_token()
    code = f"{secrets.randbelow(10**_DIGITS):0{_DIGITS}}"
    token, asker = _combine(browser_token, email, code), _identify_asker(browser_token, email)
    challenges.invalidate_matching_challenges(session, act, kind=_KIND, data=asker, keep=MAX_LIVE_CODES - 1)
    challenges.issue_challenge(session, act, kind=_KIND, valid_for=valid_for, data=asker, token=token)
    return browser_token, code


def consume_code(session: Session, act: Actor, *, email: str, browser_token: str, code: str) -> bool:
    """Use up all the browser's codes for the address, or count a wrong guess and return False.

    The caller must commit in either case. Raises `RateLimitExceeded`.
    """
    guesses = _get_limits("sign-in-code-guess", act, email)
    rate_limits.count_attempt(session, act, limits=guesses)
    token = _combine(browser_token, email, code)
    try:
        challenges.consume_challenge(session, act, kind=_KIND, token=token, refusal=NotFound())
    except NotFound:
        return False
    challenges.invalidate_matching_challenges(
        session, act, kind=_KIND, data=_identify_asker(browser_token, email)
    )
    rate_limits.refund_attempt(session, act, limits=guesses)
    rate_limits.refund_attempt(session, act, limits=_get_limits("sign-in-code-email", act, email))
    return True


def _get_limits(name: str, act: Actor, email: str) -> tuple[rate_limits.RateLimit, ...]:
    return rate_limits.get_rate_limits(name, act, account=address_key(email))


def _identify_asker(browser_token: str, email: str) -> dict[str, str]:
    """Return what one browser's codes for an address share, so that a stranger cannot end them."""
    return {"asker": digest_of([browser_token, email.lower()])}


def _combine(browser_token: str, email: str, code: str) -> str:
    digits = "".join(unicodedata.normalize("NFKC", code).split())  # Accept full-width digits and spaces.
    return digest_of([browser_token, email.lower(), digits])
