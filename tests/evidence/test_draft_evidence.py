"""A company can offer evidence as its first action on a draft."""

import io

import pytest

from tests.support.client import submit
from tests.support.scenarios.office import circulate
from tests.support.sessions import client_with
from tests.support.signoffs.requests import latest_token, start_code_session


@pytest.mark.integration
def test_link_to_a_draft_leads_to_the_offer_form(app, office):
    circulate(office, "ACME, Jane Smith, jane@acme.example")
    token = latest_token()
    assert "Offer evidence" in app.test_client().get(f"/sign/{token}").text
    signer = client_with(app, start_code_session(token))
    path = f"/campaigns/{office.letter.campaign_id}/exhibits/offer"
    assert submit(signer, f"/sign/{token}", on=path, task="evidence").location == path
    submit(signer, path, work="Tides", captured_at="2020-01-01T09:00", file=(io.BytesIO(b"clip"), "a.mp4"))
    assert office.column("SELECT file_name FROM exhibit_offer") == ["a.mp4"]
