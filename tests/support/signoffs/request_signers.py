"""Act as the signer of a signature request."""

from portal import db
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.requests.grants import declare_authority
from tests.signoffs.requests.helpers import answer


def sign(vote, act, **changes):
    db.run(declare_authority, act, round_id=vote.round.id, title="General Counsel")
    return db.run(submit_signoff, act, submitted=answer(vote, **changes))
