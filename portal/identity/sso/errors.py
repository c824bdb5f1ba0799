"""Single sign-on errors, with messages for the company's IT department.

Each code corresponds to one check in `portal.identity.sso.client` or `portal.identity.sso.login` and has a
test.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from portal.core.errors import PortalError
from portal.core.i18n.messages import LazyMessage, msg

REASONS: Final[Mapping[str, LazyMessage]] = {
    # Callback
    "state": msg("This sign-in was not begun in this browser, is older than 10 minutes, or was used before."),
    "parameters": msg("The answer lacks a part that it must have, or has one twice."),
    "response-iss": msg("The answer names another provider than the one that was asked (parameter iss)."),
    "cancelled": msg("The sign-in was cancelled at your company’s provider."),
    "provider-error": msg("The provider answered with an error."),
    # Provider
    "unreachable": msg("The provider gave no whole answer in time, or its address may not be called."),
    "redirect": msg("The provider answered a call with a redirect, which is not followed."),
    "not-json": msg("The provider’s answer is not a JSON object."),
    "discovery": msg("The provider’s description of itself (discovery) has a mistake or is another’s."),
    # Token response
    "token-refused": msg("The provider did not accept the code, or the client id and secret."),
    "token-type": msg("The token’s type is not Bearer."),
    "no-id-token": msg("The answer holds no ID token."),
    # ID token
    "malformed": msg("The ID token is no signed JSON Web Token, or a claim in it is of the wrong kind."),
    "algorithm": msg("The ID token is not signed by RS256, PS256, ES256 or EdDSA."),
    "header-key": msg("The ID token brings its own key."),
    "token-kind": msg("The token is of another kind than an ID token."),
    "no-key": msg("None of the provider’s keys fits the ID token."),
    "two-keys": msg("Several of the provider’s keys fit the ID token."),
    "signature": msg("The ID token’s signature is wrong."),
    "iss": msg("The ID token is of another issuer."),
    "aud": msg("The ID token was not made for this portal alone (aud)."),
    "azp": msg("The ID token was made for another party (azp)."),
    "exp": msg("The ID token has expired, or does not say until when it is good."),
    "iat": msg("The ID token was made in the future, or does not say when."),
    "nbf": msg("The ID token is not good yet."),
    "nonce": msg("The ID token is not the answer to this sign-in (nonce)."),
    "at-hash": msg("The ID token does not belong to the access token (at_hash)."),
    "auth-time": msg("The sign-in at the provider is too old, or its time is not told (auth_time)."),
    "sub": msg("The ID token names nobody, or in a way that is not allowed (sub)."),
    "userinfo-sub": msg("The provider’s userinfo is about somebody else."),
    # User identity
    "email-unverified": msg("The provider does not call the e-mail address verified (email_verified)."),
    "email-other": msg("The provider gave another e-mail address than the invited one."),
    "email-domain": msg("The e-mail address is not of a domain that was agreed for this provider."),
    "unknown": msg("This account of your company is not linked to an account here."),
    "known-address": msg("There is an account with this address already."),
    "other-person": msg("This account of your company is linked to somebody else here."),
    "other-provider": msg("This account was linked through another provider."),
    "no-seat": msg("This person has no seat at the company whose provider this is."),
    "person-disabled": msg("This account is closed."),
    "provider-disabled": msg("This provider is not in use any more."),
    "invitation": msg("The invitation is another company’s, or can be accepted no more."),
    "signed-in-as-other": msg("Somebody else is signed in in this browser now."),
}
"""Error messages by reason code."""

ADVICE: Final[Mapping[str, LazyMessage]] = {
    "state": msg("Begin the sign-in again in this browser."),
    "cancelled": msg("Begin again, or sign in with your password."),
    "unknown": msg(
        "If you have an account here, sign in with your password, then link your company’s account on the "
        "page “Your account”. If you were invited, open the link in that mail and accept with your company’s "
        "account."
    ),
    "known-address": msg(
        "Sign in with your password, then link your company’s account on the page “Your account”."
    ),
    "other-person": msg("Sign in with that account, or unlink it there first."),
    "no-seat": msg("Ask whoever manages your company’s seats."),
    "person-disabled": msg("Ask the association."),
    "provider-disabled": msg("Sign in with your password."),
    "invitation": msg("Open the link in your invitation’s mail again."),
    "signed-in-as-other": msg("Sign out, then begin again."),
}
"""Advice for the user by reason code. Other codes use `_DEFAULT_ADVICE`."""

_DEFAULT_ADVICE: Final = msg(
    "Sign in with your password, or try again. If it happens again, show this page to your company’s IT "
    "department."
)


class OidcError(PortalError):
    """A rejected single sign-on attempt. ``reason`` is a key of `REASONS`.

    ``told`` is the provider's own error text, for the IT department. It is untrusted and only displayed.
    """

    status = 403
    code = "oidc-refused"

    def __init__(self, reason: str, told: str = "") -> None:
        self.reason, self.told = reason, told
        super().__init__(REASONS[reason])

    @property
    def next(self) -> LazyMessage:
        """Advice on what the user can do next."""
        return ADVICE.get(self.reason, _DEFAULT_ADVICE)
