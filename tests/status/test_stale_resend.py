"""Resending a draft's link from an old tab explains itself on Status."""

import pytest
import sqlalchemy as sa

from portal.signoffs.requests.models import SignatureRequest
from tests.support.rows import execute
from tests.support.scenarios.office import circulate

pytestmark = [pytest.mark.integration, pytest.mark.variation]


def test_resend_of_a_revoked_request_returns_to_status(office_site, office):
    circulate(office)
    execute(sa.update(SignatureRequest).values(revoked_at=office.staff.at))
    status = f"/campaigns/{office.letter.campaign_id}/status"
    path = f"/drafts/{office.letter.id}/signers/{office.members['Acme, Inc.']}/resend"
    assert office_site.post(office.staff, path, page=status).location == status
    assert "No signature request has been sent" in office_site.get(office.staff, status)
