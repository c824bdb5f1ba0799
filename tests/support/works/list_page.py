"""A company's works list, as its pages show it."""

import io

from portal import db
from portal.works.lists.service import get_draft_works
from portal.works.lists.uploads import get_upload_preview
from tests.support.app import client_with_new_seat
from tests.support.client import hidden_fields, read_token, require_status, submit
from tests.support.html_checks import page, text_of


class WorksListPage:
    """The works list pages, as the scenario's first member uses them."""

    def __init__(self, app, scenario) -> None:
        self.scenario, self.client, self.home = (
            scenario,
            client_with_new_seat(app, scenario.one),
            f"/campaigns/{scenario.campaign_id}/works",
        )

    def page_text(self, path=""):
        return text_of(page(require_status(self.client.get(self.home + path), 200).text))

    def upload(self, data: bytes, name="works.csv"):
        return submit(self.client, f"{self.home}/upload", on=self.home, file=(io.BytesIO(data), name))

    def post_preview(self, path: str, **fields):
        preview = self.client.get(f"{self.home}/preview").text
        hidden = {"csrf_token": read_token(preview), "shown": hidden_fields(preview)["shown"]}
        return self.client.post(self.home + path, data=hidden | fields)

    def works(self):
        return [
            (row.title, row.published) for row in db.read(get_draft_works, self.scenario.one, **self.scope())
        ]

    def version(self) -> str:
        return str(self.scenario.list(self.scenario.one).version)

    def scope(self):
        return self.scenario.scope(self.scenario.one)

    def preview(self):
        return db.read(get_upload_preview, self.scenario.one, **self.scope())
