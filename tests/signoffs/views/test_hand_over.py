"""The form on which a signer asks a colleague to sign instead."""

import pytest

from tests.signoffs.views.browsing import open_link
from tests.support.scenarios import link_signer, voting_site
from tests.support.scenarios.link_signer import request_signer

site, round_id = voting_site.site, link_signer.round_id  # the fixtures
PAT = "pat@lark.example"


@pytest.fixture
def open_form(site, round_id):
    """Return a function that goes from the personal link to the form, leaving *typed* in the answer."""
    site.scenario.submissions.clear()
    request_signer(site, round_id)

    def open_form(**typed):
        page = open_link(site).press("Ask someone else to sign", **typed)
        return page.enter_code(page.html.xpath("normalize-space(//form[.//*[@name='email_code']]//button)"))

    return open_form


@pytest.mark.parametrize("keep_copied", [None, pytest.param("y", marks=pytest.mark.variation)])
def test_confirmation_can_be_reloaded_only_in_its_browser(site, open_form, keep_copied):
    page = open_form().press("Send request", name="Pat Lark", email=PAT, keep_copied=keep_copied)
    assert f"We have sent a personal link to Pat Lark ({PAT})" in page.text
    assert page.open(page.path).text == page.text
    assert open_link(site, PAT).open(page.path).status == 404


@pytest.mark.variation
@pytest.mark.parametrize(
    ("name", "email", "expected"),
    [
        ("", f"Pat Lark <{PAT}>", "Pat Lark"),
        (f"Pat Lark <{PAT}>", "", "Pat Lark"),
        ("", f'"Lark, Pat" <{PAT}>;', "Lark, Pat"),
        ("", f"雲雀 花＜{PAT}＞", "雲雀 花"),
        ("Patricia Lark", f"Pat <{PAT}>", "Patricia Lark"),
    ],
)
def test_address_can_be_pasted_with_its_name(open_form, name, email, expected):
    assert f"link to {expected} ({PAT})" in open_form().press("Send request", name=name, email=email).text
