"""Why a company's sign-in was not believed, in words for its IT department. Pure.

Each code is one check of `portal.identity.sso.client` or `portal.identity.sso.login`; a test asks for each by name.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from portal.core.errors import Refused
from portal.core.i18n.messages import Sentence, say

REASONS: Final[Mapping[str, Sentence]] = {
    # the way back
    "state": say("This sign-in was not begun in this browser, is older than 10 minutes, or was used before."),
    "parameters": say("The answer lacks a part that it must have, or has one twice."),
    "response-iss": say("The answer names another provider than the one that was asked (parameter iss)."),
    "cancelled": say("The sign-in was cancelled at your company’s provider."),
    "provider-error": say("The provider answered with an error."),
    # the provider itself
    "unreachable": say("The provider gave no whole answer in time, or its address may not be called."),
    "redirect": say("The provider answered a call with a redirect, which is not followed."),
    "not-json": say("The provider’s answer is not a JSON object."),
    "discovery": say("The provider’s description of itself (discovery) has a mistake or is another’s."),
    # the token response
    "token-refused": say("The provider did not accept the code, or the client id and secret."),
    "token-type": say("The token’s type is not Bearer."),
    "no-id-token": say("The answer holds no ID token."),
    # the ID token
    "malformed": say("The ID token is no signed JSON Web Token, or a claim in it is of the wrong kind."),
    "algorithm": say("The ID token is not signed by RS256, PS256, ES256 or EdDSA."),
    "header-key": say("The ID token brings its own key."),
    "token-kind": say("The token is of another kind than an ID token."),
    "no-key": say("None of the provider’s keys fits the ID token."),
    "two-keys": say("Several of the provider’s keys fit the ID token."),
    "signature": say("The ID token’s signature is wrong."),
    "iss": say("The ID token is of another issuer."),
    "aud": say("The ID token was not made for this portal alone (aud)."),
    "azp": say("The ID token was made for another party (azp)."),
    "exp": say("The ID token has expired, or does not say until when it is good."),
    "iat": say("The ID token was made in the future, or does not say when."),
    "nbf": say("The ID token is not good yet."),
    "nonce": say("The ID token is not the answer to this sign-in (nonce)."),
    "at-hash": say("The ID token does not belong to the access token (at_hash)."),
    "auth-time": say("The sign-in at the provider is too old, or its time is not told (auth_time)."),
    "sub": say("The ID token names nobody, or in a way that is not allowed (sub)."),
    "userinfo-sub": say("The provider’s userinfo is about somebody else."),
    # who it is
    "email-unverified": say("The provider does not call the e-mail address verified (email_verified)."),
    "email-other": say("The provider gave another e-mail address than the invited one."),
    "email-domain": say("The e-mail address is not of a domain that was agreed for this provider."),
    "unknown": say("This account of your company is not linked to an account here."),
    "known-address": say("There is an account with this address already."),
    "other-person": say("This account of your company is linked to somebody else here."),
    "other-provider": say("This account was linked through another provider."),
    "no-seat": say("This person has no seat at the company whose provider this is."),
    "person-disabled": say("This account is closed."),
    "provider-disabled": say("This provider is not in use any more."),
    "invitation": say("The invitation is another company’s, or can be accepted no more."),
    "signed-in-as-other": say("Somebody else is signed in in this browser now."),
}  # fmt: skip
"""Each reason, by its code."""

NEXT: Final[Mapping[str, Sentence]] = {
    "state": say("Begin the sign-in again in this browser."),
    "cancelled": say("Begin again, or sign in with your password."),
    "unknown": say(
        "If you have an account here, sign in with your password, then link your company’s account on the "
        "page “Your account”. If you were invited, open the link in that mail and accept with your company’s "
        "account."
    ),
    "known-address": say(
        "Sign in with your password, then link your company’s account on the page “Your account”."
    ),
    "other-person": say("Sign in with that account, or unlink it there first."),
    "no-seat": say("Ask whoever manages your company’s seats."),
    "person-disabled": say("Ask the association."),
    "provider-disabled": say("Sign in with your password."),
    "invitation": say("Open the link in your invitation’s mail again."),
    "signed-in-as-other": say("Sign out, then begin again."),
}
"""What to do next, where it is not `_ELSE`."""

_ELSE: Final = say(
    "Sign in with your password, or try again. If it happens again, show this page to your company’s IT "
    "department."
)


class NotBelieved(Refused):
    """A sign-in through a provider that is refused; ``reason`` is a key of `REASONS`.

    *told* is what the provider itself said, for its IT department; shown as text and believed in nothing.
    """

    status = 403
    code = "oidc-refused"

    def __init__(self, reason: str, told: str = "") -> None:
        self.reason, self.told = reason, told
        super().__init__(REASONS[reason])

    @property
    def next(self) -> Sentence:
        """What the person can do now."""
        return NEXT.get(self.reason, _ELSE)
