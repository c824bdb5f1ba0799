"""An unusable seal is detected before anyone signs, and no number is reserved for a letter that cannot be sealed."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict
from portal.letters.installation import Installation
from portal.letters.issuance import service as issuance
from portal.letters.models import LetterNumber
from portal.letters.seal.signer import SealKeyError, load_sealer
from portal.letters.verification import service as verification
from tests.letters.authorities import FakeAuthorities
from tests.support.installations import open_test_installation
from tests.support.scenario import AT
from tests.support.sending.staff_pages import read_review_form


def make_installation(tmp_path, ends) -> Installation:
    """Return an installation whose seal certificate is valid until *ends*."""
    with FakeAuthorities() as authorities:
        p12 = authorities.p12(tmp_path / "seal.p12", "open", ends=ends)
    return replace(open_test_installation(tmp_path / "installation"), sealer=load_sealer(p12, "open"))


@pytest.mark.variation
def test_expired_seal_certificate_blocks_reserving_and_sealing(scenario, tmp_path):
    installation = make_installation(tmp_path, AT - timedelta(days=1))
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    with pytest.raises(Conflict, match="expired on"):
        scenario.reserve(installation)
    with db.get_database().readers() as session:
        assert session.scalars(sa.select(LetterNumber)).all() == []
    unexpired = open_test_installation(tmp_path / "good")
    issue = scenario.reserve(unexpired)
    with pytest.raises(SealKeyError, match="expired on"):  # the job reports this and is retried
        issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)


@pytest.mark.integration
def test_letter_records_the_seal_key_renewed_after_reservation(scenario, tmp_path):
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    view = scenario.reserve(open_test_installation(tmp_path / "old"))
    installation = make_installation(tmp_path, None)
    issuance.seal_issue(scenario.staff, issue_id=view.id, installation=installation)
    (first, _second) = db.read(
        lambda session, _actor: issuance.build_issue_view(session, session.get_one(issuance.Issue, view.id)),
        scenario.staff,
    ).editions
    assert first.projection["seal"]["fingerprint"] == installation.sealer.fingerprint


def test_seal_health_reports_upcoming_expiry_and_a_missing_key_file(tmp_path):
    installation = make_installation(tmp_path, datetime(2027, 3, 1, tzinfo=UTC))
    at = datetime(2027, 2, 20, tzinfo=UTC)
    assert [(is_ok, str(message)) for is_ok, message in verification.check_seal_health(installation, at)] == [
        (False, "The seal certificate expires in 9 days.")
    ]
    (tmp_path / "seal.p12").unlink()
    ((is_ok, message),) = verification.check_seal_health(installation, at)
    assert not is_ok
    assert "not found" in str(message)


@pytest.mark.variation
def test_missing_seal_file_is_reported_before_a_vote_opens(site, tmp_path):
    path = f"/drafts/{site.scenario.letter_id}/review"
    assert "Seal file" not in site.get(site.scenario.staff, path)
    (tmp_path / "keys/seal.p12").unlink()
    page = site.get(site.scenario.staff, path)
    assert "not found" in page
    assert "not found" in site.post(site.scenario.staff, path, 409, **read_review_form(page), send="1").text
