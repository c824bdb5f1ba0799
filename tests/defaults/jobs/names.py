"""The letter and its certificate name the person who signed, spelt as they confirmed."""

import base64
from datetime import timedelta

import lxml.html

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from tests.api.scenario import create_api_client
from tests.support.app import create_test_app
from tests.support.client import read_form
from tests.support.people.changes import post_form
from tests.support.scenarios.office import restore_office
from tests.support.scenarios.signer_names import SignerNames
from tests.support.sending.link_visitor import JANE, LinkVisitor
from tests.support.sessions import client_for


class _NameJob:
    def __init__(self, request):
        request.getfixturevalue("sqlite_database")
        self.app = create_test_app(request.getfixturevalue("tmp_path") / "data")
        self.case = SignerNames(self.app, restore_office())

    def create_client(self):
        staff = self.case.office.staff
        token = db.run(tokens.create_token, staff, name="CRM", valid_for=timedelta(1), scopes=list(Scope))
        return create_api_client(self.app, token.secret)

    def put_name(self, name):
        api, path = self.create_client(), f"/api/v1/members/{self.case.member_id}"
        stored = api.get(path)
        body, headers = stored.json | {"contact_name": name}, {"If-Match": stored.headers["ETag"]}
        assert api.put(path, json=body, headers=headers).status_code == 200
        self.case.run_jobs()


class ImportNewReaderOfMailbox(_NameJob):
    sheet = f"Company\tContact\tEmail\nAcme, Inc.\tTom Ash\t{JANE}"

    def by_page(self):
        client = client_for(self.app, self.case.office.staff.person_id)
        page = post_form(client, "/members/import", "lines", lines=self.sheet)
        form = lxml.html.fromstring(page.text).get_element_by_id("import")
        for answer in form.xpath(".//input[@type='radio'][@value='yes']"):  # The page requires an answer.
            answer.checked = True
        client.post(form.action, data=read_form(form))
        self.case.run_jobs()

    def by_program(self):
        api = self.create_client()
        body = {"file": {"name": "members.tsv", "content": base64.b64encode(self.sheet.encode()).decode()}}
        digest = api.post("/api/v1/registry/difference", json=body).json["digest"]
        assert api.post("/api/v1/registry/import", json=body | {"digest": digest}).status_code == 200
        self.case.run_jobs()

    def check(self):
        self.case.sign()
        printed, certificate = self.case.preview()
        assert (printed, certificate["Answered by"]) == ("Tom Ash", "Tom Ash")


class CorrectNameAfterSigning(_NameJob):
    def by_page(self):
        self.case.sign()
        self.case.correct("Jane Smyth")

    def by_program(self):
        self.case.sign()
        self.put_name("Jane Smyth")

    def check(self):
        assert len(self.case.list_warnings()) == 1
        LinkVisitor(self.app).start_session().follow("Confirm name").press("Confirm name", is_signer="y")
        assert (self.case.preview()[0], self.case.list_warnings()) == ("Jane Smyth", [])
