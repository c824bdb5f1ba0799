"""The warning about links that work only on the portal's own computer."""

from dataclasses import replace

import pytest

from portal.config.environment import from_environment
from portal.notifications.diagnostics import check_links


@pytest.mark.parametrize(
    ("base_url", "mail", "warns"),
    [
        ("http://localhost:8000", "smtp://mail.guild.example", True),
        ("http://127.0.0.1:8000", "smtp://mail.guild.example", True),
        ("http://localhost:8000", "inbox", False),
        ("https://letters.guild.example", "smtp://mail.guild.example", False),
    ],
)
def test_warning_needs_a_local_url_and_a_mail_server(tmp_path, base_url, mail, warns):
    settings = replace(from_environment({"RENSHO_DATA": str(tmp_path)}), base_url=base_url, mail=mail)
    assert (base_url in str(check_links(settings))) is warns
