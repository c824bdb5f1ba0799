"""An unrecognised heading or a typed remark does not become a work."""

from portal import db
from portal.works.submissions.service import load_submission_rows
from tests.signoffs.views.browsing import Tab
from tests.support.scenarios.office import ACME
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import client_for
from tests.support.works.sample_lists import WorksListPage, make_works_scenario

LIST = "작품 이름,지은이\n바람의 섬,한유나\n푸른 등불,오세진\n".encode()


class UploadUnknownHeading:
    """The question has no default, so the list cannot be imported until it is answered."""

    def __init__(self, request):
        self.page = WorksListPage(request.getfixturevalue("app"), make_works_scenario())

    def by_page(self):
        self.page.upload(LIST)
        preview = self.page.client.get(f"{self.page.home}/preview").text
        assert "a heading or a work?" in preview
        assert 'value="replace"' not in preview
        self.page.post_preview("/read", **{"answer-0": "heading"})
        self.page.post_preview("/confirm", do="replace")

    def check(self):
        assert [title for title, _published in self.page.works()] == ["바람의 섬", "푸른 등불"]


class _TypedRemark:
    """The API takes no typed titles, so these jobs have no ``by_program``."""

    typed = "Night Ferry\nNone, we only print for others\nMore coming when we are back from leave"

    def __init__(self, request):
        self.app = request.getfixturevalue("app")
        self.office = request.getfixturevalue("office").start_letter(collects_works=True)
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
