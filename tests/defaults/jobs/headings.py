"""Uploading a works list whose headings are not recognised."""

import io
import re

from portal import db
from portal.works import service as works
from tests.application.small_app import client_with_new_seat, submit
from tests.identity.pages import small_app
from tests.works.sample_lists import make_works_scenario

LIST = "작품 이름,지은이\n바람의 섬,한유나\n푸른 등불,오세진\n".encode()


class UploadUnknownHeading:
    """The question has no default, so the list cannot be imported until it is answered."""

    def __init__(self, request):
        request.getfixturevalue("sqlite_database")
        app = small_app(request.getfixturevalue("tmp_path"))
        self.scenario = make_works_scenario()
        self.client = client_with_new_seat(app, self.scenario.one)
        self.home = f"/campaigns/{self.scenario.campaign_id}/works"

    def press(self, path, **fields):
        preview = f"{self.home}/preview"
        shown = re.search(r'name="shown"[^>]*value="([^"]+)"', self.client.get(preview).text)[1]
        submit(self.client, self.home + path, on=preview, shown=shown, **fields)

    def by_page(self):
        submit(self.client, f"{self.home}/upload", on=self.home, file=(io.BytesIO(LIST), "works.csv"))
        page = self.client.get(f"{self.home}/preview").text
        assert "a heading or a work?" in page
        assert 'value="replace"' not in page
        self.press("/read", **{"answer-0": "heading"})
        self.press("/confirm", do="replace")

    def check(self):
        rows = db.read(works.get_draft_works, self.scenario.one, **self.scenario.scope(self.scenario.one))
        assert [row.title for row in rows] == ["바람의 섬", "푸른 등불"]
