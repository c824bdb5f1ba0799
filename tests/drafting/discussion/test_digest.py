"""The digest of new comments and proposals that staff are emailed."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.drafting.discussion import comments, digest, proposals
from portal.jobs.worker import Worker
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message
from tests.support.drafting.discussion import get_signatory, post_comment, propose, rewording

pytestmark = [pytest.mark.both_databases, pytest.mark.scenario(count=2, stub_lists=False)]


def after(scenario, minutes):
    """Return the time *minutes* after the start of the scenario."""
    return get_signatory(scenario).at + timedelta(minutes=minutes)


def read_digests(scenario, minutes):
    """Run the jobs that are due after *minutes*, and return the text of each digest queued so far."""
    worker = Worker({digest.DIGEST_JOB: digest.send_digest})
    while worker.run_once(after(scenario, minutes)):
        pass
    query = sa.select(Message.context).where(Message.template == "drafting/digest").order_by(Message.id)
    contexts = db.read(lambda session, _actor: session.scalars(query).all(), scenario.staff)
    return ["\n".join(render_email("drafting/digest", "en", c, mailer.get_mailer())) for c in contexts]


def test_digest_counts_each_contribution_once_and_is_sent_at_most_hourly(scenario):
    first = post_comment(scenario, get_signatory(scenario))
    post_comment(scenario, get_signatory(scenario), answers=first.id)
    post_comment(scenario, get_signatory(scenario, 1))
    post_comment(scenario, scenario.at(get_signatory(scenario, 1), after(scenario, 8)))
    propose(scenario, rewording(scenario))
    assert read_digests(scenario, 9) == []
    (text,) = read_digests(scenario, 10)
    assert "1 new comment · 1 new reply · 1 new proposal" in text
    assert "2 new comments" in text
    assert f"/drafts/{scenario.letter_id}/comments" in text

    post_comment(scenario, scenario.at(get_signatory(scenario), after(scenario, 11)))
    assert read_digests(scenario, 69) == [text]
    _first, second = read_digests(scenario, 70)
    assert second.count(" new ") == second.count("1 new comment") == 1


def test_staff_comments_and_withdrawn_contributions_send_no_digest(scenario):
    post_comment(scenario, scenario.staff)
    db.run(
        comments.withdraw_comment,
        get_signatory(scenario),
        comment_id=post_comment(scenario, get_signatory(scenario)).id,
    )
    db.run(
        proposals.withdraw_proposal,
        get_signatory(scenario),
        proposal_id=propose(scenario, rewording(scenario))[0].id,
    )
    assert read_digests(scenario, 600) == []
