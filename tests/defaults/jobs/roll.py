"""The roll is what Signers shows."""

from datetime import timedelta

from portal import db
from portal.api.v1.rounds import Opening, open_round
from portal.campaigns.participation import ensure_joined, list_participants
from portal.drafting.service import load_letter
from tests.support.sending.staff_pages import Unticking


class SendWithoutUntickedCompany(Unticking):
    """Circulate a draft to four companies, untick one, and open signing."""

    def __init__(self, request):
        super().__init__(request.getfixturevalue("app"), request.getfixturevalue("office"))
        self.circulate()
        campaign_id = self.office.letter.campaign_id
        for participant in db.fetch(list_participants, campaign_id):
            db.run(ensure_joined, self.staff, campaign_id, participant.member_id)
        self.review = self.save_signers({"Acme, Inc.": False})

    def by_page(self):
        self.send(self.review)

    def by_program(self):
        body = Opening(rule="2/3", deadline=(self.staff.at + timedelta(days=7)).isoformat())
        revision_id = db.fetch(load_letter, self.letter_id).latest.id
        db.run(open_round, self.staff, revision_id, body, self.app.extensions["rensho-installation"])

    def check(self):
        assert len(self.roll) == 3
        assert self.acme not in self.roll
        assert self.list_emails() == ["signoffs/request", "signoffs/dropped"]
