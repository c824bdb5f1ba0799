"""Put the companies of a scenario in a given state."""

import sqlalchemy as sa

from portal import db
from portal.campaigns.models import Participation, ParticipationState


def set_invited(site, n=0):
    update = sa.update(Participation).where(Participation.member_id == site.scenario.member_ids[n])
    db.run(
        lambda s, _a: s.execute(update.values(state=ParticipationState.invited)).close(), site.scenario.staff
    )
