"""Exports and the API report each company's answer and listing as they now stand."""

from datetime import timedelta

from tests.api.scenario import create_api_client, token
from tests.support.scenario import CONSENTS, build_scenario, start_of_minute
from tests.support.scenarios.voting_site import Site
from tests.support.scenarios.works_lists import NEW, OLD, SECRET, export_listings, submit
from tests.support.table_imports import read_csv


class _Job:
    def __init__(self, request):
        self.scenario = build_scenario(officers=1, at=start_of_minute())
        self.scenario.submissions.clear()
        self.site = Site(request.getfixturevalue("app"), self.scenario)
        self.prepare()

    def open_round(self):
        self.scenario.open("1", deadline=self.scenario.staff.at + timedelta(days=3), requests=False)

    def call(self, path):
        return create_api_client(self.site.app, token(self.scenario.staff).secret).get(f"/api/v1{path}").json


class ListAnswersAfterWithdrawal(_Job):
    def prepare(self):
        self.open_round()
        self.scenario.sign(0)
        self.scenario.withdraw(0)

    def by_page(self):
        page = self.site.client(self.scenario.staff).get(f"/campaigns/{self.scenario.campaign_id}/board.csv")
        self.states = {row["name_en"]: row["answer"] for row in read_csv(page.data)}

    def by_program(self):
        items = self.call(f"/rounds/{self.scenario.round.id}/signoffs")["items"]
        self.states = {item["names"]["en"]: item["state"] for item in items}

    def check(self):
        assert [name for name, state in self.states.items() if state == "withdrawn"] == ["Company 0, Inc."]


class ExportWorksOfUnnamedCompany(_Job):
    def prepare(self):
        for member, work in enumerate((OLD, SECRET, NEW)):
            submit(self.scenario, member, work)
        self.open_round()
        self.scenario.sign(0)
        self.scenario.sign(1, consents=CONSENTS | {"naming": "unnamed"})

    def by_page(self):
        self.listings = export_listings(self.site)

    def check(self):
        assert self.listings == {OLD.title: ["public"], SECRET.title: ["withheld"], NEW.title: ["withheld"]}
