"""Jobs in which the API has the same defaults as the pages."""

from datetime import timedelta

from portal import db
from portal.core.actor import system_actor
from portal.drafting import working_copy
from portal.signoffs.rounds.closing import close_due_rounds
from portal.signoffs.rounds.queries import list_letter_rounds
from tests.api.scenario import create_api_client, token
from tests.support.scenarios.office import LETTER
from tests.support.scenarios.voting_site import Site
from tests.support.sending.staff_pages import LetterAuthor, open_review, press


class _OfficeJob:
    def __init__(self, request):
        self.app = request.getfixturevalue("app")
        self.office = request.getfixturevalue("office")
        self.site, self.staff = Site(self.app, self.office), self.office.staff

    def post(self, path, body):
        return create_api_client(self.app, token(self.staff).secret).post(f"/api/v1{path}", json=body)


class _Sending(_OfficeJob):
    is_stopped = False

    def by_page(self):
        press(self.site, open_review(self.site), 409 if self.is_stopped else 303, send="1")

    def by_program(self):
        body = {
            "letter_id": self.office.letter.id,
            "signers": [{"company": "Acme", "name": "Jane Smith", "email": "jane@acme.example"}],
            "rule": "1",
            "deadline": (self.staff.at + timedelta(days=3)).isoformat(),
        }
        assert self.post("/letters/send", body).status_code == (409 if self.is_stopped else 201)

    def list_rounds(self):
        return db.fetch(list_letter_rounds, self.office.letter.id)


class MissDeadline(_Sending):
    """A letter that misses its deadline pauses, so that it can be extended."""

    def check(self):
        close_due_rounds(system_actor(self.list_rounds()[0].deadline))
        assert self.list_rounds()[0].is_paused


class SendTypedSignatories(_Sending):
    """A letter that has signatories typed into its text is not sent."""

    is_stopped = True

    def __init__(self, request):
        super().__init__(request)
        self.office.edit("Yours sincerely,", "Yours sincerely,<br>Acme, Inc.<br>Withdrawn Wharf Ltd")

    def check(self):
        assert not self.list_rounds()


class ImportDoubtfulLine(_OfficeJob):
    """An import removes the association's letterhead and signature, and keeps a doubtful line."""

    TEXT = f"Harbour Association\n\n{LETTER}\n\nJill Harcourt, Chair\n\nHarbour Survey Results"

    def by_page(self):
        self.letter_id = (
            LetterAuthor(self.site).start(text=self.TEXT).submit().response.location.split("/")[2]
        )

    def by_program(self):
        path = f"/campaigns/{self.office.letter.campaign_id}/drafts"
        self.letter_id = self.post(path, {"markdown": self.TEXT}).json["id"]

    def check(self):
        text = db.read(working_copy.get_working_copy, self.staff, letter_id=self.letter_id)["en"].text
        assert "Harbour Survey Results" in text
        assert "Harbour Association" not in text
        assert "Jill Harcourt" not in text
