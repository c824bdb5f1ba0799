"""The digest of new comments and proposals that staff are emailed."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.drafting.discussion import comments, digest, proposals
from portal.jobs.worker import Worker
from portal.notifications import delivery, mailer
from portal.notifications.models import Message
from tests.drafting.discussion.test_comments import member, say_something
from tests.drafting.discussion.test_proposals import propose, rewording
from tests.signoffs.stage import build_scenario


@pytest.fixture
def stage(database):
    return build_scenario(2)


def after(stage, minutes):
    return member(stage).at + timedelta(minutes=minutes)


def read_digests(stage, minutes):
    """Run the jobs that are due after *minutes*, and return the text of each digest queued so far."""
    worker = Worker({digest.DIGEST_JOB: digest.send_digest})
    while worker.run_once(after(stage, minutes)):
        pass
    query = sa.select(Message.context).where(Message.template == "drafting/digest").order_by(Message.id)
    contexts = db.read(lambda session, _act: session.scalars(query).all(), stage.staff)
    return [
        "\n".join(delivery.render_email("drafting/digest", "en", c, mailer.get_mailer())) for c in contexts
    ]


def test_digest_counts_each_contribution_once_and_is_sent_at_most_hourly(stage):
    first = say_something(stage, member(stage))
    say_something(stage, member(stage), answers=first.id)
    say_something(stage, member(stage, 1))
    say_something(stage, stage.at(member(stage, 1), after(stage, 8)))
    propose(stage, rewording(stage))
    assert read_digests(stage, 9) == []
    (text,) = read_digests(stage, 10)
    assert "1 new comment · 1 new reply · 1 new proposal" in text
    assert "2 new comments" in text
    assert f"/drafts/{stage.letter_id}/comments" in text

    say_something(stage, stage.at(member(stage), after(stage, 11)))
    assert read_digests(stage, 69) == [text]
    _first, second = read_digests(stage, 70)
    assert second.count(" new ") == second.count("1 new comment") == 1


def test_staff_comments_and_withdrawn_contributions_send_no_digest(stage):
    say_something(stage, stage.staff)
    db.run(comments.withdraw_comment, member(stage), comment_id=say_something(stage, member(stage)).id)
    db.run(proposals.withdraw_proposal, member(stage), proposal_id=propose(stage, rewording(stage))[0].id)
    assert read_digests(stage, 600) == []
