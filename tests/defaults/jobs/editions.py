"""The right edition goes to the right people."""

from datetime import UTC, datetime

from portal.api.rest.scopes import Scope
from portal.correspondence import service as correspondence
from portal.correspondence.letter_email import LetterEmail, send_letter
from portal.letters.record.schema import EditionKind
from tests.api.scenario import create_api_client, token
from tests.support.app import client_of
from tests.support.client import Page, require_status
from tests.support.letters.issued import issue_or_restore

TO, CC = "legal@recipient.example", "chair@competitor.example"


class _IssuedLetterJob:
    """Starts from an issued letter that names one company only to its recipient."""

    def __init__(self, request):
        self.app = request.getfixturevalue("app")
        installation = self.app.extensions["rensho-installation"]
        self.issued = issue_or_restore(request.getfixturevalue("make_scenario"), installation, 4)
        self.staff, self.letter = self.issued.scenario.staff, self.issued.letter

    def submit(self, path, field, **entries):
        client = client_of(self.app, self.staff)
        require_status(Page(client.get(path)).find_form(field).send(client, **entries), 303)

    def send_by_page(self, **entries):
        self.submit(f"/issues/{self.letter.id}/send", "to", **entries)

    def send_by_api(self, **body):
        staff = self.issued.scenario.at(self.staff, datetime.now(UTC))
        api = create_api_client(self.app, token(staff, scopes=[Scope.deliveries_send]).secret)
        response = api.post(f"/api/v1/issues/{self.letter.id}/send", json=body)
        assert response.status_code == 200

    def list_sent(self):
        """Return the address, field and edition of each of the letter's deliveries."""
        entry = self.issued.run(
            correspondence.get_issue_correspondence, issue_id=self.letter.id, today=self.staff.at.date()
        )
        return [
            (one.to_text, "Cc" if one.is_copy else "To", "public" if one.is_public_edition else "addressee")
            for one in entry.deliveries
        ]


class SendWithCopy(_IssuedLetterJob):
    def by_page(self):
        self.send_by_page(to=TO, cc=CC)

    def by_program(self):
        self.send_by_api(to=[TO], cc=[CC])

    def check(self):
        assert self.list_sent() == [(TO, "To", "addressee"), (CC, "Cc", "public")]


class FollowUpPublicFiling(_IssuedLetterJob):
    def __init__(self, request):
        super().__init__(request)
        email = LetterEmail(to=[TO], cc=[CC], edition=EditionKind.public)
        self.issued.run(send_letter, email=email, installation=self.issued.installation)
        self.letter = self.issued.issue_follow_up()

    def by_page(self):
        self.send_by_page()

    def by_program(self):
        self.send_by_api()

    def check(self):
        assert self.list_sent() == [(TO, "To", "public")]
