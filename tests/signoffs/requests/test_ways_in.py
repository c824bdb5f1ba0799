"""Each rule about who may act holds for each way in."""

from typing import NamedTuple

import pytest

from portal import db
from portal.core.permissions import Role
from portal.members.people.colleagues import CompanyPerson, get_person_entry_id
from portal.members.people.service import add_colleague
from portal.sending.service import circulate_letter
from portal.sending.signers import read_signer_table
from tests.support.arguments import circulation_arguments
from tests.support.factories import PASSWORD, configure
from tests.support.queued_mail import find_last
from tests.support.scenarios.office import JANE, LINES
from tests.support.scenarios.ways_in import COMPANY_ACCEPT, COMPANY_SIGN_IN, RECORDED

KAI, SUCCESSOR = "kai@acme.example", {"name": "Rin Oda", "email": "rin@acme.example"}


class Way(NamedTuple):
    credential: str
    settings: dict
    is_invited_first: bool = False
    """Whether the account comes from an invitation of its own, instead of from the letter's link."""

    @property
    def is_strict(self):
        return self.settings.get("assurance") == "strict"


WAYS = {
    "link": Way("link", {}),
    "sign-in code": Way("code", {}),
    "password": Way("password", {}, is_invited_first=True),
    "compulsory two-step": Way("password", {"second_factor_for_all": True}),
    "SSO": Way("provider", {}),
    "Strict": Way("password", {"assurance": "strict"}),
    "Strict, invited first": Way("password", {"assurance": "strict"}, is_invited_first=True),
    "Strict with SSO": Way("provider", {"assurance": "strict"}),
}


def accept_invitation(person, way):
    if way.credential == "provider":
        return person.follow(COMPANY_ACCEPT).pass_second_step()
    return person.choose_password()


def enter(acme, way, address=JANE):
    """Return a new browser in which the person has identified themselves, on the letter's page."""
    person = acme.browse_as(address)
    if way.credential == "link":
        return person.open(person.link).start_session()
    if way.credential == "code":
        return person.open(f"/rounds/{acme.round.id}/sign").enter_sign_in_code()
    if way.is_invited_first:
        return person.open(f"/rounds/{acme.round.id}/sign").enter_password()
    person.open(person.link).follow("Set up your account")
    return accept_invitation(person.prove_address() if way.credential == "password" else person, way)


def forwarded_link_does_nothing(acme, way):
    adviser, link = acme.browse_as("pat@acme.example"), acme.browse_as().link
    stored = ("signoff", "seat", "person", "session", "invitation WHERE state = 'pending'")
    before, invitation = [acme.count(rows) for rows in stored], link.replace("/sign/", "/invitation/")
    if adviser.open(link).has_field("naming"):
        assert "incorrect" in adviser.approve().press("Confirm and sign", email_code="wrong").text
    for answer in ("accept", "decline", "redirect"):
        fields = {"name": "Pat", "password": PASSWORD, "colleague": "Pat", "colleague_email": adviser.address}
        assert adviser.open(link).force(invitation, answer=answer, **fields).status in {404, 422}
    if way.credential == "provider":
        assert adviser.open(invitation).follow(COMPANY_ACCEPT).status == 403
    assert [acme.count(rows) for rows in stored] == before
    assert RECORDED in enter(acme, way).approve().text


def assert_shut_out(acme, jane, link):
    """Try the open form, the link, the company's list and the next letter."""
    jane.approve()
    assert acme.count("signoff") == 0
    assert jane.open(link).status == 404
    jane.open(acme.works_path)
    assert (jane.path, jane.status) != (acme.works_path, 200)
    acme.send_next_letter("ACME, {name}, {email}".format(**SUCCESSOR))
    assert not jane.open(f"/rounds/{acme.round.id}/sign").has_field("naming")


def replaced_signer_cannot_sign(acme, way):
    jane = enter(acme, way)
    link, staff = jane.link, acme.browse_as_staff()
    staff.open(f"/rounds/{acme.round.id}/signers/{acme.id}")
    assert "Request sent" in staff.press("Send request", **SUCCESSOR, code=acme.get_staff_code()).text
    assert_shut_out(acme, jane, link)


def removed_signer_cannot_sign(acme, way):
    jane = enter(acme, way)
    link, staff = jane.link, acme.browse_as_staff()
    staff.open(f"/members/{acme.id}/people/remove?person={get_person_entry_id(acme.id, JANE)}")
    assert (
        staff.press("Remove person", **SUCCESSOR, successor="typed", code=acme.get_staff_code()).status == 200
    )
    assert_shut_out(acme, jane, link)


def colleague_cannot_change_a_signed_list(acme, way):
    if way.is_invited_first or way.is_strict:
        kai = accept_invitation(acme.invite(KAI, Role.contributor, "Kai Sato"), way)
    else:
        kai = enter(acme, way, KAI)
    assert RECORDED in enter(acme, way).approve(works_titles="Cloud Station\r\nPaper Moon").text
    for action in ("rows/1", "rows/1/delete", "rows/new"):
        kai.open(acme.works_path).force(
            f"{acme.works_path}/{action}", title="Night Ferry", consent="", version=1
        )
        assert "ask Jane Smith" in kai.text
    assert (acme.count("works_row"), acme.count("works_list WHERE state = 'submitted'")) == (2, 1)


def signer_can_sign_an_hour_later(acme, way):
    jane = enter(acme, way)
    acme.wait(hours=1)
    jane.approve(works_titles="Cloud Station")
    if way.credential == "link":
        jane.enter_code("Confirm and sign")
    elif way.credential == "code":
        jane.enter_sign_in_code().press("Resubmit form")
    elif way.credential == "password":
        jane.enter_password().press("Resubmit form")
    else:
        jane.follow(COMPANY_SIGN_IN).pass_second_step().press("Send what I entered")
    if way.is_strict:  # Signing in does not confirm a signature.
        jane.approve()
    assert RECORDED in jane.text
    assert acme.count("works_row") == 1


RULES = {  # Each rule, with the way for which `make test` runs it.
    forwarded_link_does_nothing: "SSO",
    replaced_signer_cannot_sign: "Strict, invited first",
    removed_signer_cannot_sign: "sign-in code",
    colleague_cannot_change_a_signed_list: "Strict",
    signer_can_sign_an_hour_later: "SSO",
}
CELLS = [
    pytest.param(
        rule, way, id=f"{rule.__name__}-{name}", marks=() if name == quick else pytest.mark.variation
    )
    for rule, quick in RULES.items()
    for name, way in WAYS.items()
]


@pytest.mark.parametrize(("rule", "way"), CELLS)
def test_rule_holds_for_each_way_in(acme, rule, way):
    configure(**way.settings)
    db.run(add_colleague, acme.staff, member_id=acme.id, person=CompanyPerson(KAI, "Kai Sato"))
    if way.credential == "provider":
        acme.add_provider()
    if way.is_invited_first:
        acme.invite(JANE, Role.signatory).choose_password()
    acme.send(copy_colleagues=True)
    rule(acme, way)


def test_circulating_at_strict_emails_the_message_to_users_and_newcomers(acme):
    acme.invite(JANE, Role.manager).choose_password()
    signers, message = read_signer_table(LINES).signers, "Please look at the fees."
    db.run(
        circulate_letter,
        acme.staff,
        letter_id=acme.office.letter.id,
        signers=signers,
        **circulation_arguments(strict=True, message=message),
    )
    assert [find_last(signer.email, message) for signer in signers] == [message, message]
