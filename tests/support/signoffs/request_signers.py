"""Act as the signer of a signature request."""

from portal import db
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.requests.grants import declare_authority
from tests.support.signoffs.requests import answer


def sign(vote, actor, **changes):
    db.run(declare_authority, actor, round_id=vote.round.id, title="General Counsel")
    return db.run(submit_signoff, actor, submitted=answer(vote, **changes))
