"""Evidence attached to deliveries, responses and inquiries, and who can see it."""

from contextlib import suppress

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.digest import digest_bytes
from portal.core.errors import NotFound, ValidationError
from portal.correspondence import service
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import Attachment
from portal.correspondence.inquiries import answer_inquiry, get_inquiry_exhibits, raise_inquiry
from portal.correspondence.models import DeliveryChannel, MemberAccess
from portal.correspondence.visibility import set_member_access
from tests.support.correspondence.rows import AT, record_shared_response, share_file

FILE = Attachment("file.pdf", digest_bytes(b"file"))


def dispatch(scenario, **evidence):
    delivery = db.run(
        service.prepare_delivery,
        scenario.staff,
        issue_id=scenario.issue_id,
        channel=DeliveryChannel.email,
        to_text="X",
    )
    return db.run(service.dispatch_delivery, scenario.staff, delivery_id=delivery.id, at=AT, **evidence)


def test_dispatch_requires_a_tracking_number_or_a_slip(correspondence_rows):
    with pytest.raises(ValidationError):
        dispatch(correspondence_rows, tracking=" ")
    delivery = dispatch(correspondence_rows, slip=FILE)
    assert (delivery.slip, delivery.dispatched_by) == (FILE, correspondence_rows.staff.person_id)


@pytest.mark.parametrize(
    ("access", "shared", "files"),
    [
        (MemberAccess.standing, (0, 1), []),
        (MemberAccess.summaries, (), [None, None]),
        (MemberAccess.summaries, (0,), [FILE, None]),
        (MemberAccess.summaries, (1,), [None, FILE]),
    ],
)
def test_member_access_setting_controls_visible_deliveries_and_responses(
    correspondence_rows, access, shared, files
):
    delivery = dispatch(correspondence_rows, slip=FILE)
    response = db.run(
        record_shared_response,
        correspondence_rows.staff,
        issue_id=correspondence_rows.issue_id,
        received_at=AT,
        from_text="X",
        summary="No.",
        assessed=dict.fromkeys((1, 2), Assessment.refused),
        file=FILE,
    )
    for index in shared:
        share_file(correspondence_rows.staff, (delivery, response)[index].id, FILE)
    db.run(
        set_member_access,
        correspondence_rows.staff,
        campaign_id=correspondence_rows.campaign_id,
        member_access=access,
    )
    for actor, expected in ((correspondence_rows.one, files), (correspondence_rows.staff, [FILE, FILE])):
        (view,) = db.read(
            service.get_correspondence, actor, campaign_id=correspondence_rows.campaign_id, today=AT.date()
        ).issues
        assert [item.slip for item in view.deliveries] + [item.file for item in view.responses] == expected
        assert view.demands[0].assessment is Assessment.refused
        by_id = []
        with suppress(NotFound):
            by_id.append(db.read(service.get_delivery, actor, delivery_id=delivery.id).slip)
        with suppress(NotFound):
            by_id.append(db.read(service.get_response, actor, response_id=response.id).file)
        assert by_id == expected


def test_inquiry_exhibits_and_answer_email_are_withheld_from_other_members(database, make_scenario):
    scenario = make_scenario(6, officers=1)
    author, other, *_ = scenario.signatories.values()
    with pytest.raises(ValidationError):
        db.run(raise_inquiry, author, campaign_id=scenario.campaign_id, text="See.", exhibits=[FILE] * 11)
    inquiry = db.run(raise_inquiry, author, campaign_id=scenario.campaign_id, text="See.", exhibits=[FILE])
    assert db.read(get_inquiry_exhibits, scenario.staff, inquiry_id=inquiry.id) == {1: FILE}
    with pytest.raises(NotFound):
        db.read(get_inquiry_exhibits, other, inquiry_id=inquiry.id)
    db.run(answer_inquiry, scenario.staff, inquiry_id=inquiry.id, answer="Removed.")
    recipients_query = "SELECT person.id FROM message JOIN person ON email = recipient WHERE template = 'correspondence/answered'"
    with db.get_database().readers() as session:
        assert session.scalars(sa.text(recipients_query)).all() == [author.person_id]
