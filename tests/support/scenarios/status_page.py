"""Read and use the company table on the Status page."""

import lxml.html

from tests.support.client import read_form
from tests.support.sessions import client_for
from tests.support.table_imports import read_csv


class Status:
    """A staff user's view of the table."""

    def __init__(self, app, office):
        self.client, self.path = (
            client_for(app, office.staff.person_id),
            f"/campaigns/{office.letter.campaign_id}/status",
        )
        self.open()

    def _show(self, response):
        assert response.status_code == 200
        self.url, self.html = response.request.full_path, lxml.html.fromstring(response.text)
        self.text = " ".join(self.html.text_content().split())
        rows = self.html.xpath("//table[contains(@class, 'records')]/tbody/tr[th]")
        self.rows = {row.xpath("string(th//span)"): row for row in rows}
        return self

    def open(self, query=""):
        self.path = self.client.get(self.path, follow_redirects=True).request.path
        return self._show(self.client.get(self.path + query))

    def cell(self, company, label):
        return " ".join(self.rows[company].xpath("string(td[@data-label=$label])", label=label).split())

    def actions(self, company):
        """Return the text of the company's Actions disclosure."""
        return " ".join(self.rows[company].xpath("string(td/details)").split())

    def submit(self, form):
        return self._show(self.client.post(form.action, data=read_form(form), follow_redirects=True))

    def press(self, company):
        """Press the button in the row of *company*, which sends it a new link."""
        (button,) = self.rows[company].xpath(".//button")
        (form,) = button.xpath("ancestor::form")
        form.action = button.get("formaction")
        return self.submit(form)

    def export(self):
        data = self.client.get(self.html.xpath("//a[contains(@href, 'board.csv')]/@href")[0]).data
        return read_csv(data)
