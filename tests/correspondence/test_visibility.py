"""Evidence of what was sent and seen, and who is shown it."""

from contextlib import suppress

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.digest import digest_bytes
from portal.core.errors import NotFound, ValidationError
from portal.correspondence import service
from portal.correspondence.service import Assessment, Attachment, DeliveryChannel, MemberAccess
from tests.correspondence.conftest import AT

FILE = Attachment("file.pdf", digest_bytes(b"file"))


def sent(out, **evidence):
    made = db.run(
        service.prepare_delivery, out.staff, issue_id=out.issue_id, channel=DeliveryChannel.email, to_text="X"
    )
    return db.run(service.dispatch_delivery, out.staff, delivery_id=made.id, at=AT, **evidence)


def test_nothing_is_sent_without_evidence(out):
    with pytest.raises(ValidationError):
        sent(out, tracking=" ")
    made = sent(out, slip=FILE)
    assert (made.slip, made.dispatched_by) == (FILE, out.staff.person_id)


@pytest.mark.parametrize(
    ("sight", "files"),
    [(MemberAccess.standing, []), (MemberAccess.summaries, [None, None]), (MemberAccess.files, [FILE, FILE])],
)
def test_members_see_what_the_campaign_allows(out, sight, files):
    delivery = sent(out, slip=FILE)
    response = db.run(
        service.record_response, out.staff, issue_id=out.issue_id, received_at=AT, from_text="X", summary="No.",
        assessed=dict.fromkeys((1, 2), Assessment.refused), file=FILE,
    )  # fmt: skip
    db.run(service.set_member_access, out.staff, campaign_id=out.campaign_id, sight=sight)
    for act, expected in ((out.one, files), (out.staff, [FILE, FILE])):
        (seen,) = db.read(
            service.get_correspondence, act, campaign_id=out.campaign_id, today=AT.date()
        ).issues
        assert [one.slip for one in seen.deliveries] + [one.file for one in seen.responses] == expected
        assert seen.demands[0].assessment is Assessment.refused
        by_id = []
        with suppress(NotFound):
            by_id.append(db.read(service.get_delivery, act, delivery_id=delivery.id).slip)
        with suppress(NotFound):
            by_id.append(db.read(service.get_response, act, response_id=response.id).file)
        assert by_id == expected


def test_exhibits_and_answer_of_an_inquiry_reach_its_member_alone(database, stage_of):
    stage = stage_of(6, officers=1)
    own, other, *_ = stage.signatories.values()
    with pytest.raises(ValidationError):
        db.run(service.raise_inquiry, own, campaign_id=stage.campaign_id, text="See.", exhibits=[FILE] * 11)
    made = db.run(service.raise_inquiry, own, campaign_id=stage.campaign_id, text="See.", exhibits=[FILE])
    assert db.read(service.get_inquiry_exhibits, stage.staff, inquiry_id=made.id) == {1: FILE}
    with pytest.raises(NotFound):
        db.read(service.get_inquiry_exhibits, other, inquiry_id=made.id)
    db.run(service.answer_inquiry, stage.staff, inquiry_id=made.id, answer="Removed.")
    told = "SELECT person.id FROM message JOIN person ON email = recipient WHERE template = 'correspondence/answered'"
    with db.get_database().readers() as session:
        assert session.scalars(sa.text(told)).all() == [own.person_id]
