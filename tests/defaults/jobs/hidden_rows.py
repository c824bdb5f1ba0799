"""Upload spreadsheets that have hidden and crossed-out rows."""

import base64
import io

from portal import db
from portal.members.registry.service import list_members
from portal.sending.drafts import list_signers
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.lists.service import get_draft_works, replace_rows
from tests.api.scenario import create_api_client, token
from tests.signoffs.views.browsing import Tab
from tests.support.scenario import build_scenario, start_of_minute
from tests.support.scenarios.voting_site import Site
from tests.support.sending.staff_pages import submit_signers
from tests.support.table_imports import import_members
from tests.support.workbooks import build_marked_sheet


class _Upload:
    def __init__(self, request):
        app = request.getfixturevalue("app")
        self.scenario = build_scenario(at=start_of_minute())
        self.site, self.staff = Site(app, self.scenario), self.scenario.staff


class UploadFilteredWorks(_Upload):
    def __init__(self, request):
        super().__init__(request)
        self.scope = {"campaign_id": self.scenario.campaign_id, "member_id": self.scenario.member_ids[0]}
        rows = [WorkRow("Tide", consent=WorkListing.withheld)]
        db.run(replace_rows, self.site.member(0), **self.scope, rows=rows)

    def by_page(self):
        actor, path = self.site.member(0), f"/campaigns/{self.scenario.campaign_id}/works"
        data = build_marked_sheet(["Title"], [("hidden", "Tide"), ("struck", "Sold"), ("", "Moon")])
        preview = self.site.post(
            actor, f"{path}/upload", page=path, file=(io.BytesIO(data), "works.xlsx")
        ).location
        page = Tab(self.site.client(actor), self.site.client(actor).get(preview))
        assert "match 1 work that is already on the list" in page.text
        page.press("Replace list")

    def check(self):
        stored = db.read(get_draft_works, self.site.member(0), **self.scope)
        assert [(work.title, work.consent) for work in stored] == [("Tide", "withheld"), ("Moon", None)]


class _UploadPeople(_Upload):
    def __init__(self, request):
        super().__init__(request)
        db.run(import_members, self.staff, data="Company,Contact,Email\nAlder Ltd,Ida Voss,ida@alder.example")
        rows = [
            ("hidden", "Alder Ltd", "Ida Voss", "ida@alder.example"),
            ("", "Alder Ltd", "Bo Lind", "bo@alder.example"),
            ("struck", "Birch Ltd", "Cy Moss", "cy@birch.example"),
            ("", "Cedar Ltd", "Di Ray", "di@cedar.example"),
        ]
        self.data = build_marked_sheet(["Company", "Contact", "Email"], rows)
        self.client = self.site.client(self.staff)

    def upload(self, path, **fields):
        return self.site.post(self.staff, path, 200, file=(io.BytesIO(self.data), "people.xlsx"), **fields)


class ImportFilteredMembers(_UploadPeople):
    def by_page(self):
        page = Tab(self.client, self.upload("/members/import"))
        assert "ida@alder.example is in a hidden or crossed-out row" in page.text
        page.press("Add members")

    def by_program(self):
        body = {"file": {"name": "people.xlsx", "content": base64.b64encode(self.data).decode()}}
        api = create_api_client(self.site.app, token(self.staff).secret)
        body["digest"] = api.post("/api/v1/registry/difference", json=body).json["digest"]
        response = api.post("/api/v1/registry/import", json=body)
        assert response.status_code == 200, response.text

    def check(self):
        stored = db.read(list_members, self.staff)
        contacts = {one.contact_email for one in stored if one.id not in self.scenario.member_ids}
        assert contacts == {"ida@alder.example", "di@cedar.example"}


class ListFilteredSigners(_UploadPeople):
    def by_page(self):
        page = self.upload(f"/drafts/{self.scenario.letter_id}/signers", rows="").text
        assert "so they still sign" in page
        submit_signers(self.client, page, 303)

    def check(self):
        signers = db.read(list_signers, self.staff, letter_id=self.scenario.letter_id)
        listed = {signer.email for signer in signers if signer.member_id not in self.scenario.member_ids}
        assert listed == {"ida@alder.example", "di@cedar.example"}
