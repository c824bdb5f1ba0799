"""The relying party and the allowed host match what a browser sends for the base URL."""

from dataclasses import replace
from pathlib import Path

import pytest

from portal.config.environment import from_environment
from portal.identity.mfa import passkeys


@pytest.mark.parametrize(
    ("base_url", "host", "origin"),
    [
        ("https://portal.example:443", "portal.example", "https://portal.example"),
        ("https://portal.example:80", "portal.example", "https://portal.example:80"),
        ("http://localhost:80", "localhost", "http://localhost"),
        ("https://例え.example", "xn--r8jz45g.example", "https://xn--r8jz45g.example"),
        ("https://Straße.example:8443", "xn--strae-oqa.example", "https://xn--strae-oqa.example:8443"),
    ],
)
def test_host_and_passkey_origin_are_normalized(
    base_url: str, host: str, origin: str, tmp_path: Path
) -> None:
    party = passkeys.build_relying_party(base_url, "Rensho")
    assert (party.id, party.origin) == (host, origin)
    assert host in replace(from_environment({"RENSHO_DATA": str(tmp_path)}), base_url=base_url).hosts
