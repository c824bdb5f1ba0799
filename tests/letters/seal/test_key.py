"""A seal that cannot be used is noticed before anybody signs, and no letter gets a number that nothing would follow."""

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


def house_with(tmp_path, ends) -> Installation:
    """A house whose seal's certificate is valid until *ends*."""
    with FakeAuthorities() as here:
        p12 = here.p12(tmp_path / "seal.p12", "open", ends=ends)
    return replace(open_test_installation(tmp_path / "house"), sealer=load_sealer(p12, "open"))


def test_no_number_is_taken_for_a_letter_that_cannot_be_sealed(lite, tmp_path):
    house = house_with(tmp_path, AT - timedelta(days=1))
    lite.open("2/3")
    lite.carry(0, 1)
    lite.countersign()
    with pytest.raises(Conflict, match="expired on"):
        db.run(issuance.reserve_issue, lite.staff, letter_id=lite.letter_id, house=house)
    with db.get_database().readers() as session:
        assert session.scalars(sa.select(LetterNumber)).all() == []
    good = open_test_installation(tmp_path / "good")
    view = db.run(issuance.reserve_issue, lite.staff, letter_id=lite.letter_id, house=good)
    with pytest.raises(SealKeyError, match="expired on"):  # the job says so, and is tried again
        issuance.seal_issue(lite.staff, issue_id=view.id, house=house)


def test_a_renewed_key_is_the_one_that_the_letter_names(lite, tmp_path):
    lite.open("2/3")
    lite.carry(0, 1)
    lite.countersign()
    view = db.run(
        issuance.reserve_issue,
        lite.staff,
        letter_id=lite.letter_id,
        house=open_test_installation(tmp_path / "old"),
    )
    house = house_with(tmp_path, None)
    issuance.seal_issue(lite.staff, issue_id=view.id, house=house)
    (first, _second) = db.read(
        lambda session, _act: issuance.build_issue_view(session, session.get_one(issuance.Issue, view.id)),
        lite.staff,
    ).editions
    assert first.projection["seal"]["fingerprint"] == house.sealer.fingerprint


def test_health_tells_of_a_lost_file_and_of_the_end(tmp_path):
    house = house_with(tmp_path, datetime(2027, 3, 1, tzinfo=UTC))
    at = datetime(2027, 2, 20, tzinfo=UTC)
    assert [(good, str(said)) for good, said in verification.check_seal_health(house, at)] == [
        (False, "The seal certificate expires in 9 days.")
    ]
    (tmp_path / "seal.p12").unlink()
    ((good, said),) = verification.check_seal_health(house, at)
    assert not good
    assert "not found" in str(said)


def test_staff_reads_it_before_a_vote_opens(site, tmp_path):  # noqa: F811
    """The site's own key is the self-made one; its file is taken away."""
    path = f"/drafts/{site.stage.letter_id}/rounds/new"
    assert "Seal file" not in site.get(site.stage.staff, path)
    (tmp_path / "data/keys/seal.p12").unlink()
    page = site.get(site.stage.staff, path)
    assert "not found" in page
    assert "The vote cannot be opened yet." in page
