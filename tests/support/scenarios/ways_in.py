"""People who reach a letter by link, sign-in code, password or single sign-on, following the pages."""

import re
from datetime import UTC, datetime, timedelta

import pytest
import time_machine

from portal import db
from portal.identity.sso import discovery, providers
from portal.identity.sso.providers import build_sso_config
from portal.members.invitations.service import invite_person
from tests.support.client import read_authenticator
from tests.support.factories import PASSWORD
from tests.support.html_checks import ValidatingClient
from tests.support.queued_mail import find_last
from tests.support.scenario import SignoffScenario
from tests.support.scenarios.office import ACME, JANE
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import client_for, ensure_authenticator, next_code
from tests.support.signing import SignerBrowser
from tests.support.sso.mock_provider import ProviderFaults, run_mock_provider
from tests.support.sso.world import SsoWorld

_STAFF = "sam@ha.example"
RECORDED = "Your answer has been recorded."
COMPANY_SIGN_IN, COMPANY_ACCEPT = "Sign in with your company account", "Accept with your Acme account"


class Employee(LinkVisitor):
    """A browser whose user reads the mail to *address*, and has that address at Acme's provider."""

    def __init__(self, company, address, claims):
        SignerBrowser.__init__(self, ValidatingClient(company.app))  # There may be no link to open yet.
        self.address, self.server = address, company.server
        self.claims = {"sub": address, "email": address, **claims}

    @property
    def link(self):
        return find_last(self.address, r"/sign/[\w-]+")

    def open(self, path, **options):
        response = self.client.open(path, **options)
        while response.location:
            if response.location.startswith(self.server.issuer):
                response = self._visit_provider(response)
            else:
                response = self.client.get(response.location)
        return self.show(response)

    def _visit_provider(self, response):
        """Sign in at the provider, which omits the claims that are None."""
        self.authorization_url = response.location
        self.server.faults = ProviderFaults(
            claims=lambda usual: {k: v for k, v in (usual | self.claims).items() if v is not None},
            userinfo=lambda _usual: {k: v for k, v in self.claims.items() if v is not None},
        )
        callback = re.sub(r"\w+$", "callback", response.request.path)
        return self.client.get(callback, query_string=self.server.authorize(response.location))

    def has_field(self, name):
        return bool(self.html.xpath("//main//*[@name=$name][not(@type='hidden')]", name=name))

    def prove_address(self):
        return self.press("Email me a code").enter_code()

    def choose_password(self):
        return self.press("Accept invitation", password=PASSWORD).pass_second_step()

    def pass_second_step(self):
        """Set up or use an authenticator app, if the page asks."""
        if self.html.find_class("secret"):
            return self.press("Verify and continue", new_code=read_authenticator(self.page).now())
        if self.has_field("code") and not self.has_field("naming"):
            return self.press("Continue", code=next_code(self.address))
        return self

    def enter_password(self):
        return self.press("Sign in", email=self.address, password=PASSWORD).pass_second_step()

    def enter_sign_in_code(self):
        self.press("Email me a code", email=self.address)
        return self.press("Sign in", email_code=find_last(self.address, r"(?m)^\s*(\d{10})\s*$"))

    def approve(self, **fields):
        """Press "Approve and sign", with the credential that the form asks for."""
        if self.has_field("password"):
            fields["password"] = PASSWORD
        elif "authenticator app" in self.text and self.has_field("code"):
            fields["code"] = next_code(self.address)
        return self.press("Approve and sign", **{"title": "Counsel", **fields})


class Company:
    """Acme in the `Office` scenario, with a provider that is not yet connected and a clock to move."""

    def __init__(self, app, office, server, clock):
        self.app, self.office, self.server, self.clock = app, office, server, clock
        self.id = office.members[ACME]

    def browse_as(self, address=JANE, **claims):
        return Employee(self, address, claims)

    def wait(self, **period):
        self.clock.shift(timedelta(**period))

    @property
    def staff(self):
        return SignoffScenario.at(self.office.staff, datetime.now(UTC))

    def browse_as_staff(self):
        ensure_authenticator(self.staff.person_id)
        staff = self.browse_as(_STAFF)
        staff.client = client_for(self.app, self.staff.person_id)
        return staff

    def get_staff_code(self):
        return next_code(_STAFF)

    def send(self, **options):
        self.round = self.office.send(actor=self.staff, **options)
        self.works_path = f"/campaigns/{self.round.campaign_id}/works"

    def send_next_letter(self, lines):
        self.office.start_letter("Treasury", self.staff)
        self.send(lines=lines)

    def invite(self, address, role, name="Jane Smith"):
        """Send an invitation by itself, and return the invitee on its page."""
        details = {"email": address, "name": name, "roles": [role], "authority": "Director"}
        db.run(invite_person, self.staff, member_id=self.id, **details)
        return self.browse_as(address).open(find_last(address, r"/invitation/[\w-]+"))

    def add_provider(self, max_age=timedelta(hours=12)):
        discovery._cache.clear()
        world = SsoWorld(self.server, build_sso_config(self.app.extensions["rensho-settings"]))
        self.provider_id = world.add_provider(
            self.id, admin=self.staff, name="Acme", domains=["acme.example"], max_age=max_age
        )

    def disable_provider(self):
        db.run(providers.disable_provider, self.staff, provider_id=self.provider_id)

    def count(self, rows):
        return self.office.column(f"SELECT count(*) FROM {rows}")[0]


@pytest.fixture
def acme(app, letter):
    with run_mock_provider() as server, time_machine.travel(datetime.now(UTC)) as clock:
        yield Company(app, letter, server, clock)
