"""A company's new signer, Rin, takes over the issued letter that Kana held, however the signer changed."""

from datetime import UTC, datetime, timedelta
from functools import partial
from types import SimpleNamespace

import lxml.html
import pytest

from portal import db
from portal.api.v1 import members as api
from portal.core.errors import ValidationError
from portal.core.permissions import Role
from portal.correspondence.escalation.service import start_follow_up_letter
from portal.correspondence.signatory_email import TEMPLATE
from portal.drafting.imports.reader import import_text
from portal.drafting.service import load_letter
from portal.identity.models import Person
from portal.members.invitations.service import list_invitations, revoke_invitation
from portal.members.models import Member, Seat
from portal.members.people import service as people
from portal.members.people.appointments import dismiss_signer
from portal.members.people.colleagues import CompanyPerson, get_person_entry_id
from portal.members.people.signers import find_company_signer
from portal.members.registry.service import load_member
from portal.sending.drafts import create_letter, list_signers, save_signers
from portal.sending.signers import Signer
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.link_holders import find_link_holders
from portal.signoffs.requests.outdated_signers import settle_outdated_signers
from portal.signoffs.requests.succession import pass_queued_cases
from portal.signoffs.rounds.closing import cancel_round
from tests.support.client import Page, read_form
from tests.support.factories import configure, make_account
from tests.support.letters.issued import issue_or_restore
from tests.support.people import KANA, RIN, change, edit, make_kana_contact, post_form
from tests.support.queued_mail import list_mail
from tests.support.rows import update
from tests.support.scenarios.office import LETTER, Office
from tests.support.scenarios.replacement import Replacement
from tests.support.sessions import client_for
from tests.support.signoffs.requests import latest_token, send_request
from tests.support.worker import run_jobs

SAM = CompanyPerson("sam@company.example", "Sam Ito")
ANY_VERSION = SimpleNamespace(require=lambda _old: None)


class Company:
    """The first company of an issued letter, whose signer is Kana."""

    def __init__(self, app, issued):
        self.app, self.issued, self.scenario = app, issued, issued.scenario
        self.scenario.staff = self.scenario.at(self.scenario.staff, datetime.now(UTC))
        self.id, self.staff = self.scenario.member_ids[0], self.scenario.staff
        self.name = db.fetch(load_member, self.id).names["en"]
        self.client = client_for(app, self.staff.person_id)
        make_kana_contact(self.scenario)
        self.link = f"/sign/{send_request(self.scenario)}"

    def get_holder(self):
        holder = db.fetch(requests.get_case_signers, self.scenario.campaign_id).get(self.id)
        return holder and holder.email

    def submit(self, path, field="email", **entries):
        response = self.resubmit(self.client.get(path), field, **entries)
        assert response.status_code == 303, response.text

    def start_letter(self):
        text, addressee = import_text(LETTER, markdown=True), {"names": {"en": "Ministry"}}
        return db.run(create_letter, self.staff, addressee=addressee, imported=text)

    def send_letter(self, person=KANA, member=0):
        member_id = self.scenario.member_ids[member]
        signer = Signer(
            db.fetch(load_member, member_id).names["en"], person.name, person.email, member_id=member_id
        )
        return Office(self.staff, {}, self.start_letter()).send([signer], appoint=())

    def start_follow_up(self):
        today = self.staff.at.date()
        return self.issued.run(start_follow_up_letter, deadline=today + timedelta(days=60), today=today).id

    def make_signer(self, **entries):
        self.submit(f"/members/{self.id}/people/signer", name=RIN.name, email=RIN.email, **entries)

    def make_signer_keeping_copied(self):
        self.make_signer(keep_copied="y")

    def remove(self):
        edit(self.app, self.scenario, "remove", KANA.email, successor="nobody")

    def remove_then_add(self):
        self.remove()
        self.make_signer()

    def remove_with_successor(self):
        """Nobody holds the letter, and Sam became the signer without it."""
        self.remove()
        change(self.scenario, people.choose_signer, person=SAM, keep_copied=False)
        path = f"/members/{self.id}/people/remove?person={get_person_entry_id(self.id, SAM.email)}"
        self.submit(path, successor="typed", name=RIN.name, email=RIN.email)

    def change_signer(self, **entries):
        path = f"/rounds/{self.send_letter().id}/signers/{self.id}"
        self.submit(path, name=RIN.name, email=RIN.email, checked=RIN.email, **entries)

    def change_one_letter_signer(self):
        path = f"/rounds/{self.send_letter(SAM).id}/signers/{self.id}"
        self.submit(path, name=RIN.name, email=RIN.email, checked=RIN.email, future_letters="y")

    def review(self, **entries):
        letter_id, signer = self.start_letter().id, Signer(self.name, RIN.name, RIN.email, member_id=self.id)
        db.run(save_signers, self.staff, letter_id=letter_id, signers=[signer])
        self.submit(f"/drafts/{letter_id}/review", "seen", **{"appoint": self.id, "send": "1", **entries})

    def add_company(self):
        path = f"/rounds/{self.send_letter(SAM, member=1).id}"
        entries = {"company": self.name, "name": RIN.name, "email": RIN.email, "future_letters": "y"}
        page = post_form(self.client, path, "future_letters", **entries)
        self.resubmit(page, "passed_cases")

    def resubmit(self, response, field, **entries):
        response = Page(response).find_form(field).send(self.client, **entries)
        run_jobs(datetime.now(UTC) + timedelta(seconds=1))
        return response

    def import_sheet(self):
        lines = f"Company\tContact\tEmail\n{self.name}\t{RIN.name}\t{RIN.email}"
        page = post_form(self.client, "/members/import", "lines", lines=lines)
        form = next(one for one in lxml.html.fromstring(page.text).forms if "table" in one.inputs)
        data = read_form(form) | {"change-people": "yes", "person-2-1": "copied"}
        assert self.resubmit(self.client.post("/members/import", data=data), "table").status_code == 303

    def call_api(self, colleagues=({"email": KANA.email},)):
        contact = {"contact_name": RIN.name, "contact_email": RIN.email, "contact_title": ""}
        body = api.MemberChange(**contact, colleagues=list(colleagues))
        change(self.scenario, api.edit_member, body=body, if_match=ANY_VERSION)
        run_jobs(datetime.now(UTC) + timedelta(seconds=1))

    def remove_then_call_api(self):
        self.remove()
        self.call_api(())

    def replace_as_earlier_release(self):
        change(self.scenario, people.choose_signer, person=RIN, keep_copied=False)

    @property
    def message_path(self):
        return f"/campaigns/{self.scenario.campaign_id}/signatories/email"

    def is_asked_about(self):
        return "Who acts for" in self.client.get(self.message_path).text


@pytest.fixture
def company(app, sqlite_database, make_scenario):
    issued = issue_or_restore(make_scenario, app.extensions["rensho-installation"])
    configure(assurance="standard")
    return Company(app, issued)


def count_links(person):
    return sum(mail.recipient == person.email for mail in list_mail("signoffs/request"))


WAYS = ["make_signer", "remove_then_add", "review", "import_sheet", "call_api"]
OTHER_WAYS = [
    "make_signer_keeping_copied",
    "change_signer",
    "change_one_letter_signer",
    "add_company",
    "remove_with_successor",
    "remove_then_call_api",
]


@pytest.mark.parametrize(
    "way", [*WAYS, *(pytest.param(way, marks=pytest.mark.variation) for way in OTHER_WAYS)]
)
def test_new_signer_takes_over_the_issued_letter(company, way):
    getattr(company, way)()
    campaign_id = company.scenario.campaign_id
    assert company.get_holder() == RIN.email
    assert company.app.test_client().get(company.link).status_code in {404, 410}
    readers = db.fetch(find_link_holders, campaign_id, [company.id])
    is_copied = way in {"make_signer_keeping_copied", "import_sheet", "call_api"}
    assert {one.email: one.for_works for one in readers} == {RIN.email: False} | (
        {KANA.email: True} if is_copied else {}
    )
    assert not company.is_asked_about()
    signers = db.read(list_signers, company.staff, letter_id=company.start_follow_up())
    assert [signer.email for signer in signers if signer.member_id == company.id] == [RIN.email]


def test_new_signer_gets_one_link_and_no_case_of_a_one_letter_signer(company):
    ended, other = company.send_letter(), company.send_letter(SAM)
    db.run(cancel_round, company.staff, round_id=ended.id, reason="No longer needed.")
    company.make_signer()
    assert count_links(RIN) == 1
    holders = [db.fetch(requests.get_case_signers, view.campaign_id)[company.id] for view in (ended, other)]
    assert [holder.email for holder in holders] == [RIN.email, SAM.email]


def test_new_signer_gets_every_letter_of_a_case_that_nobody_holds(company):
    follow_up = db.fetch(load_letter, company.start_follow_up())
    Office(company.staff, {}, follow_up).send(
        [Signer(company.name, KANA.name, KANA.email, member_id=company.id)]
    )
    company.remove_then_add()
    holders = db.fetch(find_link_holders, company.scenario.campaign_id, [company.id])
    assert [holder.email for holder in holders] == [RIN.email] * 2


@pytest.mark.parametrize(
    ("way", "box"), [("make_signer", "cases"), ("change_signer", "cases"), ("review", "passed_cases")]
)
def test_unticked_case_stays_and_raises_no_question(company, way, box):
    getattr(company, way)(**{box: []})
    assert db.fetch(find_company_signer, company.id).email == RIN.email
    assert (company.get_holder(), company.is_asked_about()) == (KANA.email, False)


@pytest.mark.parametrize(("way", "box"), [("review", "appoint"), ("change_signer", "future_letters")])
def test_one_letter_signer_takes_over_nothing(company, way, box):
    getattr(company, way)(**{box: []})
    assert (company.get_holder(), company.is_asked_about()) == (KANA.email, False)


def test_former_signer_who_is_chosen_for_the_case_raises_no_question(company):
    company.make_signer()
    target = {"round_id": company.scenario.round.id, "member_id": company.id, "future_letters": False}
    db.run(requests.request_signature, company.staff, **target, name=KANA.name, email=KANA.email)
    assert not company.is_asked_about()


@pytest.mark.parametrize("chosen", [RIN, KANA])
def test_message_asks_once_about_a_case_that_an_earlier_release_left(company, chosen):
    company.replace_as_earlier_release()
    page = post_form(company.client, company.message_path, "message_en", message_en="We meet on Monday.")
    assert (page.status_code, company.get_holder()) == (422, KANA.email)
    page = company.resubmit(page, "message_en", **{f"signer-of-{company.id}": chosen.email})
    (digest,) = lxml.html.fromstring(page.text).xpath("//button[@name='send']/@value")
    assert company.resubmit(page, "message_en", send=digest).status_code == 303
    assert {mail.recipient for mail in list_mail(TEMPLATE)} & {KANA.email, RIN.email} == {chosen.email}
    assert (company.is_asked_about(), count_links(RIN)) == (False, 0)


@pytest.mark.parametrize("chosen", [RIN, pytest.param(KANA, marks=pytest.mark.variation)])
def test_follow_up_asks_once_about_a_case_that_an_earlier_release_left(company, chosen):
    company.replace_as_earlier_release()
    letter_id = company.start_follow_up()
    page = company.client.get(f"/drafts/{letter_id}/review", follow_redirects=True)
    assert page.request.path == f"/drafts/{letter_id}/signers"
    page = company.resubmit(page, "lines", **{"continue": "1"})
    assert page.status_code == 422
    page = company.resubmit(page, "lines", **{"continue": "1", f"signer-of-{company.id}": chosen.email})
    assert company.client.get(page.location).status_code == 200
    signers = db.read(list_signers, company.staff, letter_id=letter_id)
    assert [signer.email for signer in signers if signer.member_id == company.id] == [chosen.email]


def test_api_removes_no_account_when_the_letters_pass_on(app):
    acme = Replacement(app)
    change_member = partial(
        db.run, api.edit_member, acme.staff, member_id=acme.member_id, if_match=ANY_VERSION
    )
    (invitation,) = db.read(list_invitations, acme.staff, member_id=acme.member_id)
    db.run(revoke_invitation, acme.staff, invitation_id=invitation.id)
    view = acme.send()
    acme.join(token=latest_token())
    db.run(cancel_round, acme.staff, round_id=view.id, reason="No longer needed.")
    contact = {"contact_name": RIN.name, "contact_email": RIN.email, "contact_title": ""}
    change_member(body=api.MemberChange(**contact, colleagues=[{"email": "legal@acme.example"}]))
    run_jobs(datetime.now(UTC) + timedelta(seconds=1))
    assert db.fetch(requests.get_case_signers, view.campaign_id)[acme.member_id].email == RIN.email
    assert acme.get_roles() == {Role.signatory}


def test_worker_leaves_an_open_letter_that_needs_a_step_up(company):
    view = company.send_letter()
    configure(two_people=True)
    company.call_api()
    assert company.get_holder() == RIN.email
    assert db.fetch(requests.get_case_signers, view.campaign_id)[company.id].email == KANA.email
    choices = {(company.id, KANA.email): RIN.email}
    with pytest.raises(ValidationError):
        db.run(settle_outdated_signers, company.staff, campaign_id=view.campaign_id, choices=choices)


@pytest.mark.parametrize("obstacle", [None, "no signer", "left", "disabled"])
def test_worker_passes_cases_only_to_a_current_members_signer_who_can_be_asked(company, obstacle):
    company.replace_as_earlier_release()
    at = company.staff.at
    dismissal_id = db.run(
        lambda session, _actor: dismiss_signer(session, company.id, KANA.email), company.staff
    )
    if obstacle == "no signer":
        change(company.scenario, people.remove_person, email=RIN.email)
        update(Seat, Seat.member_id == company.id, ended_at=at)
    elif obstacle == "left":
        update(Member, Member.id == company.id, left_at=at)
    elif obstacle == "disabled":
        make_account(RIN.email, RIN.name)
        update(Person, Person.email == RIN.email, disabled_at=at)
    payload = {"member_id": company.id, "dismissal_id": dismissal_id, "cases": None}
    assert db.run(pass_queued_cases, company.staff, payload) is (obstacle is None)
    assert company.get_holder() == (KANA if obstacle else RIN).email
