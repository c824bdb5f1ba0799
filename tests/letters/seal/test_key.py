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
from tests.letters.world import open_test_installation
from tests.signoffs.stage import AT
from tests.signoffs.views.test_voting import site  # noqa: F401 - the fixture


def make_installation(tmp_path, ends) -> Installation:
    """Return an installation whose seal certificate is valid until *ends*."""
    with FakeAuthorities() as authorities:
        p12 = authorities.p12(tmp_path / "seal.p12", "open", ends=ends)
    return replace(open_test_installation(tmp_path / "house"), sealer=load_sealer(p12, "open"))


def test_expired_seal_certificate_blocks_reserving_and_sealing(lite, tmp_path):
    house = make_installation(tmp_path, AT - timedelta(days=1))
    lite.open("2/3")
    lite.carry(0, 1)
    lite.countersign()
    with pytest.raises(Conflict, match="expired on"):
        db.run(issuance.reserve_issue, lite.staff, letter_id=lite.letter_id, house=house)
    with db.get_database().readers() as session:
        assert session.scalars(sa.select(LetterNumber)).all() == []
    good = open_test_installation(tmp_path / "good")
    view = db.run(issuance.reserve_issue, lite.staff, letter_id=lite.letter_id, house=good)
    with pytest.raises(SealKeyError, match="expired on"):  # the job reports this and is retried
        issuance.seal_issue(lite.staff, issue_id=view.id, house=house)


@pytest.mark.integration
def test_letter_records_the_seal_key_renewed_after_reservation(lite, tmp_path):
    lite.open("2/3")
    lite.carry(0, 1)
    lite.countersign()
    view = db.run(
        issuance.reserve_issue,
        lite.staff,
        letter_id=lite.letter_id,
        house=open_test_installation(tmp_path / "old"),
    )
    house = make_installation(tmp_path, None)
    issuance.seal_issue(lite.staff, issue_id=view.id, house=house)
    (first, _second) = db.read(
        lambda session, _act: issuance.build_issue_view(session, session.get_one(issuance.Issue, view.id)),
        lite.staff,
    ).editions
    assert first.projection["seal"]["fingerprint"] == house.sealer.fingerprint


def test_seal_health_reports_upcoming_expiry_and_a_missing_key_file(tmp_path):
    house = make_installation(tmp_path, datetime(2027, 3, 1, tzinfo=UTC))
    at = datetime(2027, 2, 20, tzinfo=UTC)
    assert [(good, str(message)) for good, message in verification.check_seal_health(house, at)] == [
        (False, "The seal certificate expires in 9 days.")
    ]
    (tmp_path / "seal.p12").unlink()
    ((good, message),) = verification.check_seal_health(house, at)
    assert not good
    assert "not found" in str(message)


def test_missing_seal_file_is_reported_before_a_vote_opens(site, tmp_path):  # noqa: F811
    path = f"/drafts/{site.stage.letter_id}/rounds/new"
    assert "Seal file" not in site.get(site.stage.staff, path)
    (tmp_path / "data/keys/seal.p12").unlink()
    page = site.get(site.stage.staff, path)
    assert "not found" in page
    assert "The vote cannot be opened yet." in page
