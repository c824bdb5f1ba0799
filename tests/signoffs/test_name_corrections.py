"""Correcting a company's or a signer's name disturbs nobody else."""

from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.campaigns.models import Campaign
from portal.core.digest import digest_of
from portal.core.errors import Conflict, Forbidden, StaleDataError
from portal.core.permissions import Role
from portal.members.invitations.joining import decide_proposed_names
from portal.members.models import Member
from portal.members.seats.authority import list_pending_claims, verify_authority
from portal.signoffs.answers.company_names import confirm_name, list_confirmations, prepare_name
from portal.signoffs.answers.preparation import get_latest_prepared_answer
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.receipts.labels import describe_name_confirmation
from portal.signoffs.requests.service import request_signature
from portal.signoffs.rounds.freezing import preview_issuance
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.rounds.roll import digest_roll
from tests.support.client import hidden_fields, read_form
from tests.support.factories import configure
from tests.support.installations import MemoryFileStore
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS, STRICT
from tests.support.scenarios.link_signer import Signer, get_answer, read_secrets, request_signer
from tests.support.scenarios.offline_answers import add_user, confirm, record_answer
from tests.support.signing import click
from tests.support.signoffs.requests import EMAIL
from tests.support.signoffs.rounds import add_colleague, rename_company, rename_signer
from tests.support.worker import run_jobs

OLD, NEW = "Company 0, Inc.", "Zephyr Games"
REQUEST = "signoffs/name_corrected"


def preview(scenario):
    return db.read(preview_issuance, scenario.staff, round_id=scenario.round.id)


def get_printed_name(scenario):
    return next(
        line.names["en"] for line in preview(scenario).roll if line.member_id == scenario.member_ids[0]
    )


def confirm_new_name(scenario, at=None):
    actor = scenario.at(scenario.signatories[scenario.member_ids[0]], at)
    db.run(confirm_name, actor, round_id=scenario.round.id, expected_digest=digest_of(NEW))


def press_confirm(client, path):
    return click(client, client.get(path), "Confirm name").text


def confirm_from_email(site, round_id):
    """Follow the email's button in a new browser, enter the code and confirm."""
    client, (link,) = site.app.test_client(), read_secrets(REQUEST)[0].values()

    def submit(page, **fields):
        form = lxml.html.fromstring(page.text).xpath("//form[contains(@action, '/resume')]")[0]
        return client.post(form.action, data=read_form(form) | fields)

    page = submit(client.get(f"{link}?next=/rounds/{round_id}/name"), do="resend")
    path = submit(page, email_code=read_secrets("signoffs/code")[-1]["code"]).location
    assert "Company name confirmed." in press_confirm(client, path)


@pytest.mark.both_databases
@pytest.mark.parametrize(
    "stage",
    [
        "open",
        pytest.param("paused", marks=pytest.mark.variation),
        pytest.param("approved", marks=pytest.mark.variation),
    ],
)
def test_only_the_renamed_company_confirms_and_its_evidence_is_unchanged(scenario, stage):
    view = scenario.open(pause_at_deadline=True)
    receipt, at = scenario.sign(0), view.deadline if stage == "paused" else view.opened_at
    if stage == "approved":
        scenario.carry(1, 2)
    run_jobs(at)
    assert scenario.now().is_paused == (stage == "paused")
    rename_company(scenario, 0, NEW, at)
    assert [context["new_name"] for _, context in list_mail(REQUEST)] == [NEW]
    assert get_printed_name(scenario) == OLD
    confirm_new_name(scenario, at)
    assert get_printed_name(scenario) == NEW
    assert receipt.digest in {signoff.digest for signoff in preview(scenario).signoffs}
    assert verify_receipt(receipt.document)
    assert digest_roll(db.fetch(get_roll, view.id)) == view.roll_digest


@pytest.mark.variation
def test_company_that_is_not_named_is_not_asked(scenario):
    scenario.open()
    scenario.sign(0, consents={**CONSENTS, "naming": "unnamed"})
    scenario.sign(1, "abstain")
    for index in range(3):
        rename_company(scenario, index, f"{NEW} {index}")
    assert not list_mail(REQUEST)


def test_confirmation_is_refused_for_an_outdated_name_and_after_a_countersignature(scenario):
    scenario.open(officers_needed=2)
    scenario.carry()
    rename_company(scenario, 0, "Zephir Games")
    with pytest.raises(StaleDataError):
        confirm_new_name(scenario)
    scenario.countersign()
    rename_company(scenario, 0, NEW)
    with pytest.raises(Conflict, match="can no longer be changed"):
        confirm_new_name(scenario)
    assert (get_printed_name(scenario), len(list_mail(REQUEST))) == (OLD, 1)


@pytest.mark.variation
def test_joint_issuers_new_name_is_in_the_printed_rule(scenario):
    def mark_issuer(session, _actor):
        session.get_one(Campaign, scenario.campaign_id).letter_options = {"issuers": scenario.member_ids[:1]}

    db.run(mark_issuer, scenario.staff)
    scenario.open()
    rename_company(scenario, 0, NEW)
    scenario.sign(0)
    snapshot = preview(scenario)
    for sentence in (snapshot.rule_sentence, snapshot.verdict.conditions[-1].message):
        assert NEW in sentence.render_by_language(["en"])["en"]


@pytest.mark.variation
@pytest.mark.parametrize(("is_recorded_first", "expected"), [(True, (OLD, 1)), (False, (NEW, 0))])
def test_offline_answer_has_the_name_under_which_it_was_recorded(voting, is_recorded_first, expected):
    scenario = voting
    answer = is_recorded_first and record_answer(scenario, consents=CONSENTS)
    rename_company(scenario, 0, NEW)
    confirm(scenario, answer or record_answer(scenario, consents=CONSENTS))
    assert (get_printed_name(scenario), len(list_mail(REQUEST))) == expected


def test_form_loaded_before_the_correction_is_shown_again_with_the_new_name(site, round_id):
    signer = request_signer(site, round_id)
    code_page = signer.start()
    rename_company(site.scenario, 0, NEW)
    page = signer.confirm(code_page)
    assert get_answer(site, round_id) is None
    assert page.text.count("Check it again.") == 1
    assert f"Sign for {NEW}" in page.text
    signer.send(page, f"/rounds/{round_id}/sign", title="Counsel")
    assert get_answer(site, round_id).act["member"]["names"] == {"en": NEW}
    assert (get_printed_name(site.scenario), list_mail(REQUEST)) == (NEW, [])


@pytest.mark.variation
def test_link_confirms_with_its_code_and_reveals_nothing_without_it(site, round_id):
    def read_link():
        return lxml.html.fromstring(Signer(site).client.get(signer.path).text).text_content()

    signer = request_signer(site, round_id)
    rename_company(site.scenario, 0, NEW)
    unsigned = read_link()
    assert OLD not in unsigned
    assert "Confirm name" not in unsigned
    site.scenario.submissions.clear()
    site.scenario.sign(0, company_name="")
    assert (get_printed_name(site.scenario), read_link()) == (OLD, unsigned)
    signer.confirm(signer.start(task="view"))
    path = f"/rounds/{round_id}/name"
    assert "Company name confirmed." in signer.send(signer.client.get(path), path, title="Counsel").text
    assert (get_printed_name(site.scenario), read_link()) == (NEW, unsigned)
    rename_company(site.scenario, 0, OLD)
    assert "Company name confirmed." in press_confirm(signer.client, f"/rounds/{round_id}/sign")


@pytest.mark.integration
def test_emailed_link_confirms_after_approval(site, round_id):
    signer = request_signer(site, round_id)
    signer.confirm(signer.start())
    site.scenario.submissions.clear()
    site.scenario.carry(1, 2)
    rename_company(site.scenario, 0, NEW)
    assert {context["member"]["en"] for _, context in list_mail(REQUEST)} == {NEW}
    confirm_from_email(site, round_id)
    assert get_printed_name(site.scenario) == NEW


@pytest.mark.variation
def test_signed_in_user_confirms_after_approval(site):
    view = site.scenario.open(deadline=site.scenario.staff.at + timedelta(days=3))
    site.scenario.carry()
    rename_company(site.scenario, 0, NEW)
    site.post(site.member(0), f"/rounds/{view.id}/name", 422, company_name="Another name")
    press_confirm(site.client(site.member(0)), f"/rounds/{view.id}/name")
    assert get_printed_name(site.scenario) == NEW


def test_renamed_signer_can_sign_at_standard(scenario):
    scenario.open()
    rename_signer(scenario, 0, "Samuel Reed")
    assert scenario.sign(0).signoff.answered_by == "Samuel Reed"
    assert not list_mail("members/authority")


@pytest.mark.variation
@pytest.mark.parametrize("when", ["at strict", "before raising", "after lowering"])
@STRICT
def test_staff_are_asked_to_verify_a_renamed_signer_for_a_strict_letter(scenario, when):
    if when == "before raising":
        configure(assurance="standard")
        rename_signer(scenario, 0, "Samuel Reed")
        configure(assurance="strict")
    scenario.open(requests=False)  # At Strict, a signer with an unverified name cannot be asked.
    if when == "after lowering":
        configure(assurance="standard")
    rename_signer(scenario, 0, "Samuel Reed")
    with pytest.raises(Forbidden):
        scenario.sign(0)
    assert {context["person"] for _, context in list_mail("members/authority")} == {"Samuel Reed"}
    (claim,) = db.read(list_pending_claims, scenario.staff)
    db.run(verify_authority, scenario.staff, claim_id=claim.id, expected_digest=claim.digest)
    assert scenario.sign(0).signoff.approves


def propose_name(scenario):
    def update(session, actor):
        values = {"contact_email": EMAIL, "joined_at": actor.at, "proposed_names": {"name_en": NEW}}
        session.query(Member).filter_by(id=scenario.member_ids[0]).update(values)

    db.run(update, scenario.staff)


@pytest.mark.variation
def test_proposal_is_shown_only_to_staff_and_its_company_until_countersigned(site, round_id):
    scenario, signer, status = site.scenario, request_signer(site, round_id), f"/rounds/{round_id}"
    propose_name(scenario)
    assert NEW not in signer.client.get(signer.path).text
    assert NEW not in site.get(site.member(1), f"{status}/sign")
    signer.confirm(signer.start())
    page = signer.client.get(f"{status}/sign").text
    assert NEW in page
    assert "has accepted it and you have then signed or confirmed it" in page
    scenario.submissions.clear()
    scenario.carry(1, 2)
    for path in ("/", status):
        assert "Accept name" in site.get(scenario.staff, path)
    assert "asks to be named" not in site.get(scenario.officers[0], "/")
    scenario.countersign()
    assert NEW not in site.get(scenario.staff, status)


@pytest.mark.variation
def test_signers_own_proposal_must_still_be_confirmed(site, round_id):
    scenario, signer = site.scenario, request_signer(site, round_id)
    propose_name(scenario)
    signer.confirm(signer.start())
    assert "unless the company also confirms" in site.get(scenario.staff, f"/rounds/{round_id}")
    member_id, shown = scenario.member_ids[0], {"name_en": NEW}
    db.run(decide_proposed_names, scenario.staff, member_id=member_id, expected_names=shown, accept=True)
    run_jobs(scenario.staff.at)
    assert get_printed_name(scenario) == OLD
    assert list_mail(REQUEST)
    assert f"in the member list is now “{NEW}" in signer.client.get(f"/rounds/{round_id}/sign").text


def test_status_shows_an_unconfirmed_name_while_signing_is_open(site, round_id):
    signer, notice = request_signer(site, round_id), f"{NEW} has not confirmed its corrected name"
    signer.confirm(signer.start())
    rename_company(site.scenario, 0, NEW)
    rename_company(site.scenario, 1, "Unanswered Books")
    page = site.get(site.scenario.staff, f"/rounds/{round_id}")
    assert notice in page
    assert "Unanswered Books has not" not in page
    press_confirm(signer.client, f"/rounds/{round_id}/sign")
    assert notice not in site.get(site.scenario.staff, f"/rounds/{round_id}")


@pytest.mark.variation
def test_only_the_new_signer_confirms_and_must_declare_authority(site, round_id):
    scenario, former, path = site.scenario, request_signer(site, round_id), f"/rounds/{round_id}/name"
    former.confirm(former.start())
    rename_company(scenario, 0, NEW)
    fields = hidden_fields(former.client.get(path).text)
    person = {"name": "Rin Oda", "email": "rin@company.example", "language": "en"}
    db.run(request_signature, scenario.staff, round_id=round_id, member_id=scenario.member_ids[0], **person)
    former.client.post(path, data=fields)
    successor = Signer(site, person["email"])
    successor.confirm(successor.start(task="view"))
    assert "Enter your job title." in press_confirm(successor.client, path)
    assert get_printed_name(scenario) == OLD
    successor.send(successor.client.get(path), path, title="Director")
    assert get_printed_name(scenario) == NEW
    rows = describe_confirmation(scenario)
    assert rows["Corrected name confirmed by"].startswith("Rin Oda ")
    assert rows["Basis of authority (name confirmation)"] == "Director"


@pytest.mark.variation
@pytest.mark.parametrize(("name", "printed"), [("Aoki\u3000Ren", NEW), ("Rin Oda", OLD)])
def test_title_of_a_recorded_approval_is_offered_only_to_the_same_person(site, round_id, name, printed):
    scenario, signer = site.scenario, request_signer(site, round_id)
    scenario.files = MemoryFileStore()
    scenario.submissions.clear()
    source = OfflineAnswerSource(name, "Partner", Channel.telephone, scenario.staff.at)
    answer = record_answer(scenario, actor=scenario.staff, source=source, consents=CONSENTS)
    confirm(scenario, answer, scenario.at(add_user("Second"), scenario.staff.at))
    rename_company(scenario, 0, NEW)
    signer.confirm(signer.start(task="view", title=""))
    press_confirm(signer.client, f"/rounds/{round_id}/name")
    assert get_printed_name(scenario) == printed


def test_code_session_cannot_confirm_once_a_second_factor_is_required(site, round_id):
    signer, path = request_signer(site, round_id), f"/rounds/{round_id}/name"
    signer.confirm(signer.start())
    rename_company(site.scenario, 0, NEW)
    fields = hidden_fields(signer.client.get(path).text)
    configure(second_factor_for_all=True)
    signer.client.post(path, data=fields)
    assert get_printed_name(site.scenario) == OLD


@pytest.mark.variation
def test_renamed_signer_cannot_confirm_at_strict(scenario):
    configure(assurance="strict")
    scenario.open()
    scenario.sign(0)
    rename_company(scenario, 0, NEW)
    rename_signer(scenario, 0, "Samuel Reed")
    with pytest.raises(Forbidden):
        confirm_new_name(scenario)


def describe_confirmation(scenario):
    (evidence,) = db.fetch(list_confirmations, scenario.now())[scenario.member_ids[0]]
    return {label.render("en"): value for label, value in describe_name_confirmation(evidence, "en")}


@pytest.mark.both_databases
def test_two_person_rule_needs_a_colleague_to_prepare_this_name(scenario):
    def prepare(actor, name):
        db.run(prepare_name, actor, round_id=scenario.round.id, expected_digest=digest_of(name))

    scenario.open()
    scenario.sign(0)
    configure(two_people=True)
    clerk = add_colleague(scenario, Role.contributor)
    rename_company(scenario, 0, "Zephir Games")
    prepare(clerk, "Zephir Games")
    rename_company(scenario, 0, NEW)
    prepare(scenario.signatories[scenario.member_ids[0]], NEW)
    with pytest.raises(Conflict, match="A colleague must check"):
        confirm_new_name(scenario)
    prepare(clerk, NEW)
    assert get_printed_name(scenario) == OLD
    assert db.fetch(get_latest_prepared_answer, scenario.round.id, clerk.member_id) is None
    confirm_new_name(scenario)
    assert get_printed_name(scenario) == NEW
    assert describe_confirmation(scenario)["Prepared by (name confirmation)"].startswith("Clerk ")


def test_colleague_sends_the_name_to_the_signer_under_the_two_person_rule(site):
    scenario = site.scenario
    view = scenario.open(deadline=scenario.staff.at + timedelta(days=3))
    scenario.sign(0)
    clerk, path = add_colleague(scenario, Role.contributor), f"/rounds/{view.id}/name"
    rename_company(scenario, 0, NEW)
    assert site.client(clerk).get(path).status_code == 403
    configure(two_people=True)
    assert "A colleague must check" in site.get(site.member(0), path)
    assert path in site.get(clerk, f"/rounds/{view.id}/sign")
    fields = hidden_fields(site.get(clerk, path))
    site.client(clerk).post(path, data=fields)
    assert get_printed_name(scenario) == OLD
    assert site.client(clerk).post(path, data=fields | {"do": "prepare"}).status_code == 303
    assert list_mail(REQUEST)[-1][1]["prepared_by"] == "Clerk"
    press_confirm(site.client(site.member(0)), path)
    assert get_printed_name(scenario) == NEW


def test_proposal_that_an_earlier_version_accepted_is_not_called_confirmed():
    rows = describe_name_confirmation({"earlier_name": OLD, "proposal": {}}, "en")
    assert "not confirmed by the signer" in rows[-1][1]


@pytest.mark.variation
def test_correcting_an_address_that_signed_offers_to_void(site, round_id):
    signer, staff = request_signer(site, round_id), site.client(site.scenario.staff)
    signer.confirm(signer.start())
    page = staff.get(f"/rounds/{round_id}/signers/{site.scenario.member_ids[0]}")
    page = click(staff, page, "Send request", email="right@zephyr.example")
    page = click(staff, page, "Correct address and send")
    assert page.request.path.startswith("/members/")
    assert "Void signature" in page.text
