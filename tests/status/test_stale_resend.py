"""Resending a draft's link from an old tab explains itself on Status."""

import pytest
import sqlalchemy as sa

from portal.signoffs.requests.models import SignatureRequest
from tests.support.sending.fixtures import app, office
from tests.support.sending.link_visitor import circulate, execute
from tests.support.sending.review_page import site  # noqa: F401 - a fixture

__all__ = ["app", "office"]

pytestmark = [pytest.mark.integration, pytest.mark.variation]


def test_resend_of_a_revoked_request_returns_to_status(site, office):  # noqa: F811
    circulate(office)
    execute(sa.update(SignatureRequest).values(revoked_at=office.staff.at))
    status = f"/campaigns/{office.letter.campaign_id}/status"
    path = f"/drafts/{office.letter.id}/signers/{office.members['Acme, Inc.']}/resend"
    assert site.post(office.staff, path, page=status).location == status
    assert "No signature request has been sent" in site.get(office.staff, status)
