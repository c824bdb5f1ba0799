"""What the pages tell and offer the users of a company whose people have accounts."""

import pytest

from portal.core.errors import Conflict
from portal.core.permissions import Role
from tests.support.factories import configure
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE
from tests.support.scenarios.ways_in import COMPANY_ACCEPT, RECORDED

RIN = "rin@acme.example"


def change_signer(acme, **choices):
    staff = acme.browse_as_staff().open(f"/rounds/{acme.round.id}/signers/{acme.id}")
    assert "Request sent" in staff.press("Send request", name="Rin Oda", email=RIN, **choices).text
    rin = acme.browse_as(RIN)
    return rin.open(rin.link)


def test_signer_who_was_replaced_for_one_letter_is_offered_no_answer(acme):
    jane = acme.invite(JANE, Role.signatory).choose_password()
    acme.send()
    path = f"/rounds/{acme.round.id}/sign"
    jane.open(path)
    change_signer(acme, future_letters=[])
    assert "You are no longer" in jane.force(f"{acme.works_path}/rows/new", title="Paper Moon").text
    assert "Rin Oda was asked to sign" in jane.open(path).text
    assert not jane.has_field("naming")
    assert "Review and sign" not in jane.open("/").text


def test_account_that_awaits_removal_reaches_only_the_letter_that_it_holds(acme):
    jane = acme.invite(JANE, Role.signatory).choose_password()
    acme.send()
    held = acme.round
    acme.send_next_letter(f"ACME, Jane Smith, {JANE}")
    rin, mail = change_signer(acme, cases=[]), read_mail(JANE)
    for path in (rin.sign().path, f"/rounds/{acme.round.id}/sign", acme.works_path, "/search?q=moon"):
        assert jane.open(path).status == 403
    assert read_mail(JANE) == mail
    assert jane.open("/").follow("Review and sign").path == f"/rounds/{held.id}/sign"
    assert RECORDED in jane.approve().text
    assert len(read_mail(JANE)) == len(mail) + 1


@pytest.mark.parametrize("naming", ["unnamed", pytest.param("public", marks=pytest.mark.variation)])
def test_signer_sees_a_narrower_prepared_answer_once(acme, naming):
    kai = acme.invite("kai@acme.example", Role.contributor, "Kai Sato").choose_password()
    acme.send()
    kai.open(f"/rounds/{acme.round.id}/sign").press("Send to signer", naming=naming)
    jane = acme.browse_as()
    jane.open(jane.link).sign()
    if naming == "unnamed":
        assert "Kai Sato prepared a different answer" in jane.text
        jane.press("Sign with these details")
    assert RECORDED in jane.text
    assert "prepared this answer" not in jane.open(jane.link).text


@pytest.mark.variation
def test_user_of_single_sign_on_is_told_what_needs_an_invitation(acme):
    acme.add_provider()
    acme.send()
    jane = acme.browse_as()
    jane.open(jane.link).follow("Set up your account").follow(COMPANY_ACCEPT)
    assert "must already have an account" in jane.press("Ask someone else to sign").text
    configure(assurance="strict")
    acme.send_next_letter(f"ACME, Jane Smith, {JANE}")
    assert "has no signer" not in jane.open(f"/rounds/{acme.round.id}/sign").text
    jane.press("Accept invitation").pass_second_step()
    assert RECORDED in jane.approve().text


def test_contributor_whom_staff_choose_accepts_the_signer_role(acme):
    configure(assurance="strict")
    jane = acme.invite(JANE, Role.contributor).choose_password()
    acme.send()
    jane.open(f"/rounds/{acme.round.id}/sign").press("Accept invitation").pass_second_step()
    assert RECORDED in jane.approve().text
    page = acme.browse_as_staff().open(f"/rounds/{acme.round.id}/signers/{acme.id}")
    assert "can sign any of the company’s letters" in page.text


@pytest.mark.variation
def test_prepared_answer_stays_in_view_when_the_form_is_refused(acme):
    jane = acme.invite(JANE, Role.signatory).choose_password()
    kai = acme.invite("kai@acme.example", Role.contributor, "Kai Sato").choose_password()
    acme.send()
    path = f"/rounds/{acme.round.id}/sign"
    jane.open(path)
    kai.open(path).press("Send to signer", naming="unnamed")
    assert "Kai Sato prepared this answer" in jane.press("Approve and sign", naming=[]).text


def test_only_the_company_admin_who_was_asked_accepts_the_signer_role(acme):
    configure(assurance="strict")
    jane = acme.invite(JANE, Role.manager).choose_password()
    rin = acme.invite(RIN, Role.viewer, "Rin Oda").choose_password()
    with pytest.raises(Conflict, match="does not have the required role"):
        acme.send(lines=f"ACME, Rin Oda, {RIN}")
    acme.send()
    path = f"/rounds/{acme.round.id}/sign"
    assert "Jane Smith was asked to sign" in rin.force(path, do="accept_invitation").text
    assert RECORDED in jane.open(path).press("Accept invitation").approve().text
