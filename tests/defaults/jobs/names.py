"""The letter and its certificate name the person who signed, spelt as they confirmed."""

import base64

import lxml.html

from tests.api.scenario import create_api_client, token
from tests.support.client import read_form
from tests.support.people import post_form
from tests.support.scenarios.office import JANE
from tests.support.scenarios.signer_names import SignerNames
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import client_for


class _NameJob:
    def __init__(self, request):
        self.app = request.getfixturevalue("app")
        self.case = SignerNames(self.app, request.getfixturevalue("office"))

    def create_client(self):
        return create_api_client(self.app, token(self.case.office.staff).secret)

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
