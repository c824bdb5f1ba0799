"""An unrecognised heading or a typed remark does not become a work."""

import io
import re

from portal import db
from portal.drafting.imports.reader import import_text
from portal.sending.drafts import create_letter
from portal.works.lists.service import get_draft_works
from portal.works.submissions.service import load_submission_rows
from tests.signoffs.views.browsing import Tab
from tests.support.app import client_with_new_seat, create_test_app
from tests.support.client import submit
from tests.support.scenarios.office import LETTER, restore_office
from tests.support.scenarios.status_page import ACME
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import client_for
from tests.support.works.sample_lists import make_works_scenario

LIST = "작품 이름,지은이\n바람의 섬,한유나\n푸른 등불,오세진\n".encode()


class UploadUnknownHeading:
    """The question has no default, so the list cannot be imported until it is answered."""

    def __init__(self, request):
        request.getfixturevalue("sqlite_database")
        app = create_test_app(request.getfixturevalue("tmp_path"))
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
        rows = db.read(get_draft_works, self.scenario.one, **self.scenario.scope(self.scenario.one))
        assert [row.title for row in rows] == ["바람의 섬", "푸른 등불"]


class _TypedRemark:
    """The API takes no typed titles, so these jobs have no ``by_program``."""

    typed = "Night Ferry\nNone, we only print for others\nMore coming when we are back from leave"

    def __init__(self, request):
        request.getfixturevalue("sqlite_database")
        self.app = create_test_app(request.getfixturevalue("tmp_path") / "data")
        self.office = restore_office()
        self.office.letter = db.run(
            create_letter,
            self.office.staff,
            addressee={"names": {"en": "Ministry"}},
            imported=import_text(LETTER, markdown=True),
            collects_works=True,
        )
        self.round = self.office.send()

    def check(self):
        (submission_id,) = self.office.column("SELECT id FROM works_submission")
        assert [row.title for row in db.fetch(load_submission_rows, submission_id)] == ["Night Ferry"]


class SignWithTypedRemark(_TypedRemark):
    def by_page(self):
        answer = {"title": "Counsel", "naming": "public", "works_titles": self.typed}
        page = LinkVisitor(self.app).press("Approve and sign", **answer).enter_code("Confirm and sign")
        assert "Thank you" in page.press("Leave them out").press("Approve and sign").text


class RecordAnswerWithTypedRemark(_TypedRemark):
    def by_page(self):
        staff, button = (
            client_for(self.app, self.office.staff.person_id),
            "Record approval and authority to send",
        )
        page = Tab(staff, staff.get(f"/rounds/{self.round.id}/heard/{self.office.members[ACME]}"))
        page = page.press(button, pasted="Yes.", naming="public", listing="public", works_titles=self.typed)
        page.press("Leave them out").press(button)
