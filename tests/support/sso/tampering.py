"""Change what a provider or a browser sends during sign-in."""

from typing import Any

from tests.support.sso.mock_provider import ProviderFaults


def with_claims(**changes: Any) -> ProviderFaults:
    """Override ID token claims. None removes a claim."""
    return ProviderFaults(
        claims=lambda default: {k: v for k, v in {**default, **changes}.items() if v is not None}
    )


def with_token_response(**changes: Any) -> ProviderFaults:
    return ProviderFaults(
        answer=lambda default: {k: v for k, v in {**default, **changes}.items() if v is not None}
    )


def with_callback(**changes: Any) -> ProviderFaults:
    return ProviderFaults(
        response=lambda default: {k: v for k, v in {**default, **changes}.items() if v is not None}
    )
