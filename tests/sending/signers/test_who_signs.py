"""Who signs a letter, and the company's next one, after its people change."""

import io

import pytest

from portal import db
from portal.api.v1 import members as api
from portal.members.people.colleagues import get_person_entry_id, list_colleagues
from portal.members.people.signers import find_company_signer
from portal.members.registry.service import edit_member, load_member
from portal.people.listing import list_people
from portal.sending.drafts import list_signers, save_signers
from portal.sending.signers import Signer
from portal.signoffs.requests import service as requests
from tests.support.client import Page
from tests.support.queued_mail import find_last, read_mail
from tests.support.scenarios.office import revise
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import client_for
from tests.support.signing import click

IDA, BO, CY = "ida@acme.example", "bo@acme.example", "cy@lawyers.example"


class Staff:
    """A staff user who manages Acme, whose contact is Ida."""

    def __init__(self, app, office):
        self.office, self.acme = office, office.members["Acme, Inc."]
        self.client = client_for(app, office.staff.person_id)
        self.draft = f"/drafts/{office.letter.id}"
        self.edit("correct", "legal@acme.example", name="Ida Voss", email=IDA)

    def get(self, path):
        return self.client.get(path, follow_redirects=True)

    def submit(self, path, **fields):
        """Submit the form with an address. A field that is None is left out."""
        data = Page(self.get(path)).find_form("email").fill(**fields)
        assert self.client.post(path, data=data).status_code == 303

    def person_path(self, page, address):
        return f"/members/{self.acme}/people/{page}?person={get_person_entry_id(self.acme, address)}"

    def edit(self, page, address, **fields):
        self.submit(self.person_path(page, address), **fields)

    def change_signer(self, email, **fields):
        self.submit(f"{self.draft}/signers/{self.acme}", name=email[:2], email=email, **fields)

    def put_contact(self, email, name):
        member = db.fetch(load_member, self.acme)
        row = api.MemberEntry(names=member.names, contact_email=email, contact_name=name).row()
        db.run(edit_member, self.office.staff, member_id=self.acme, row=row, expected_digest=member.digest)

    def plan(self, name="Ida Voss", email=IDA):
        signers = [Signer("Acme, Inc.", name, email)]
        db.run(save_signers, self.office.staff, letter_id=self.office.letter.id, signers=signers)
        return self

    def send(self, **fields):
        click(self.client, self.get(f"{self.draft}/review"), "Send for signature", **fields)

    @property
    def planned(self):
        signers = db.read(list_signers, self.office.staff, letter_id=self.office.letter.id)
        return next(signer.email for signer in signers if signer.company == "Acme, Inc.")

    @property
    def signers(self):
        """The addresses that sign this letter and future ones."""
        held = db.fetch(requests.get_case_signers, self.office.letter.campaign_id).get(self.acme)
        return tuple(one and one.email for one in (held, db.fetch(find_company_signer, self.acme)))

    @property
    def colleagues(self):
        return [person.email for person in db.fetch(list_colleagues).get(self.acme, ())]


@pytest.fixture
def staff(app, letter):
    return Staff(app, letter)


def hand_over(app, **fields):
    page = LinkVisitor(app, IDA).press("Ask someone else to sign").enter_code()
    return page.press("Send request", name="Bo Ek", email=BO, **fields)


@pytest.mark.parametrize("page", ["correct", "remove"])
def test_draft_asks_the_successor_after_showing_review_again(staff, page):
    review = staff.plan().get(f"{staff.draft}/review")
    staff.edit(page, IDA, successor="typed", name="Bo Ek", email=BO)
    again = click(staff.client, review, "Send for signature")
    assert (again.status_code, staff.signers) == (409, (None, BO))
    click(staff.client, again, "Send for signature")
    assert (staff.signers, read_mail(IDA)) == ((BO, BO), [])


@pytest.mark.variation
def test_signers_page_left_open_does_not_store_a_removed_person(staff):
    page = staff.plan().get(f"{staff.draft}/signers")
    staff.edit("remove", IDA, successor="typed", name="Bo Ek", email=BO)
    click(staff.client, page, "Continue")
    assert staff.planned == BO


def test_typed_person_who_is_removed_leaves_the_row_empty(staff):
    staff.edit("new", CY, email=CY)
    staff.plan("Cy Law", CY)
    click(staff.client, staff.get(staff.person_path("remove", CY)), "Remove person")
    assert staff.planned == ""
    assert staff.plan("Cy Law", CY).planned == CY


def test_typed_person_who_has_since_lost_the_case_leaves_the_row_empty(staff):
    staff.plan().send()
    staff.plan("cy", CY).change_signer(CY, future_letters=None)
    staff.change_signer(BO)
    assert staff.planned == ""
    assert staff.plan("cy", CY).planned == CY


@pytest.mark.parametrize("is_ticked", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_typed_person_signs_future_letters_only_if_ticked_on_review(staff, is_ticked):
    staff.plan("Cy Law", CY).send(appoint=[staff.acme] * is_ticked)
    assert staff.signers == (CY, CY if is_ticked else IDA)


@pytest.mark.variation
@pytest.mark.parametrize(
    ("fields", "future"),
    [({}, BO), ({"future_letters": None}, IDA)],
    ids=["default", "unticked"],
)
def test_change_signer_appoints_as_chosen_and_survives_an_unchanged_sync(staff, fields, future):
    staff.plan().send()
    staff.change_signer(BO, **fields)
    staff.put_contact(IDA, "Ida Voss")
    assert staff.signers == (BO, future)


@pytest.mark.variation
def test_correcting_the_holder_of_one_letter_appoints_nobody(staff):
    staff.plan("Cy Law", CY).send()
    staff.edit("correct", CY, email="cy@counsel.example")
    assert staff.signers == ("cy@counsel.example", IDA)


@pytest.mark.parametrize(
    ("successor", "expected"), [pytest.param("typed", CY, marks=pytest.mark.variation), ("nobody", None)]
)
def test_replaced_contact_does_not_return_when_the_successor_leaves(staff, successor, expected):
    staff.plan().send()
    staff.change_signer(BO)
    staff.edit("remove", BO, successor=successor, name="Cy Law", email=CY)
    assert (staff.signers, staff.colleagues) == ((expected, expected), [])


def test_replaced_colleague_is_not_copied_on_a_revision(staff):
    staff.edit("new", CY, email=CY)
    staff.plan("Cy Law", CY).send()
    staff.change_signer(BO)
    revise(staff.office, lines=[Signer("Acme, Inc.", "bo", BO)], copy_colleagues=True)
    people = db.read(list_people, staff.office.staff, member_id=staff.acme)
    assert [entry.person.email for entry in people if entry.cases] == [BO]


@pytest.mark.variation
def test_hand_over_keeps_the_companys_signer_and_the_request_for_the_list(app, staff):
    staff.plan().send()
    target = {"letter_id": staff.office.letter.id, "member_id": staff.acme}
    db.run(requests.request_works, staff.office.staff, name="Cy Law", email=CY, **target)
    helper = LinkVisitor(app, CY)
    assert "Ida Voss will sign the company’s future letters." in hand_over(app).text
    assert (staff.signers, helper.open(helper.link).status) == ((BO, IDA), 200)


def test_contact_who_hands_over_for_good_can_be_copied_and_corrected(app, staff):
    staff.plan().send()
    hand_over(app, future_letters="y")
    assert f"Bo Ek,{BO}" in staff.get("/members.csv").text
    staff.edit("new", IDA, email=IDA)
    staff.edit("correct", IDA, email="voss@acme.example")
    assert (staff.signers, staff.colleagues) == ((BO, BO), ["voss@acme.example"])
    assert "Ida Voss will sign the company’s future" in staff.get(staff.person_path("remove", BO)).text


def test_new_contact_ends_the_earlier_ones_access_after_a_blank(staff):
    staff.plan().send()
    staff.put_contact("", None)
    assert staff.signers == (IDA, None)
    staff.put_contact(BO, "Bo Ek")
    assert staff.signers == (None, BO)  # The worker passes the letter on.


@pytest.mark.variation
def test_promoted_colleague_keeps_their_link_and_is_not_copied_once_replaced(app, staff):
    staff.edit("new", BO, email=BO)
    staff.plan().send()
    colleague = LinkVisitor(app, BO)
    staff.change_signer(BO)
    assert "Approve and sign" in colleague.open(colleague.link).text
    staff.change_signer(CY)
    assert (colleague.open(colleague.link).status, staff.colleagues) == (404, [])


@pytest.mark.variation
@pytest.mark.parametrize(("edits", "expected"), [({}, BO), ({"email-0": IDA}, IDA)])
def test_pasted_address_that_was_corrected_is_used_only_if_typed_again(staff, edits, expected):
    staff.edit("correct", IDA, email=BO)
    page = staff.get(f"{staff.draft}/signers")
    page = click(staff.client, page, "Continue", lines=f"Acme, Inc.; Ida Voss; {IDA}")
    assert "current signer instead" in page.text
    click(staff.client, page, "Continue", **edits)
    assert staff.planned == expected


@pytest.mark.variation
def test_colleague_is_led_to_submit_a_short_list(app, staff):
    staff.edit("new", BO, email=BO)
    staff.plan().send()
    page = LinkVisitor(app, BO).press("Upload your works list")
    file = io.BytesIO(b"Title\nCloud Station\nPaper Moon"), "works.csv"
    page.press("Continue", email_code=find_last(BO, r"(?m)^\s*(\d{6})\s*$"), file=file)
    assert "Submit this list" in page.text


@pytest.mark.variation
def test_colleague_sees_how_many_have_signed_on_a_page_without_nested_forms(app, staff):
    staff.edit("new", BO, email=BO)
    staff.plan().send()
    colleague = LinkVisitor(app, BO)
    assert not colleague.html.xpath("//form//form")
    assert "Signed so far" in colleague.press("View your company’s answer").enter_code().text


@pytest.mark.variation
def test_review_of_a_revision_names_the_person_who_handed_over(app, staff):
    staff.plan().send()
    hand_over(app)
    staff.office.edit("keep the fees", "cut the fees")
    assert "Stays copied: Ida Voss" in staff.get(f"{staff.draft}/review").text


@pytest.mark.variation
def test_typed_successor_needs_no_selection(staff):
    staff.edit("remove", IDA, name="Bo Ek", email=BO)
    assert staff.signers == (None, BO)
