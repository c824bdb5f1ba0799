"""Correcting a company's or a signer's name disturbs nobody else."""

from dataclasses import replace
from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.campaigns.models import Campaign
from portal.core.digest import digest_of
from portal.core.errors import Conflict, Forbidden, StaleDataError
from portal.members import service as members
from portal.members.models import Member
from portal.signoffs import service as signoffs
from portal.signoffs.answers.company_names import confirm_name
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.rounds.freezing import preview_issuance
from portal.signoffs.rounds.roll import digest_roll
from tests.signoffs.requests.helpers import configure
from tests.signoffs.scenario import CONSENTS
from tests.support.queued_mail import list_mail
from tests.support.scenarios.link_signer import (
    EMAIL,
    Signer,
    get_answer,
    read_secrets,
    request_signer,
    round_id,
)
from tests.support.scenarios.offline_answers import confirm, record_answer, voting
from tests.support.scenarios.renames import rename_company, rename_signer, run_jobs
from tests.support.scenarios.voting_site import site

__all__ = ["round_id", "site", "voting"]  # fixtures

OLD, NEW = "Company 0, Inc.", "Zephyr Games"
REQUEST = "signoffs/name_corrected"


@pytest.fixture
def scenario(database, make_scenario):
    return make_scenario(3)


def preview(scenario):
    return db.read(preview_issuance, scenario.staff, round_id=scenario.round.id)


def get_printed_name(scenario):
    return next(
        line.names["en"] for line in preview(scenario).roll if line.member_id == scenario.member_ids[0]
    )


def confirm_new_name(scenario, at=None):
    act = scenario.at(scenario.signatories[scenario.member_ids[0]], at)
    db.run(confirm_name, act, round_id=scenario.round.id, shown=digest_of(NEW))


def press_confirm(client, path):
    (form,) = lxml.html.fromstring(client.get(path).text).xpath("//form[contains(., 'Confirm name')]")
    return client.post(form.action, data=dict(form.form_values()), follow_redirects=True).text


def confirm_from_email(site, round_id):
    """Follow the email's button in a new browser, enter the code and confirm."""
    client, (link,) = site.app.test_client(), read_secrets(REQUEST)[0].values()

    def submit(page, **fields):
        form = lxml.html.fromstring(page.text).xpath("//form[contains(@action, '/resume')]")[0]
        return client.post(form.action, data=dict(form.form_values()) | fields)

    page = submit(client.get(f"{link}?next=/rounds/{round_id}/name"), do="resend")
    path = submit(page, email_code=read_secrets("signoffs/code")[-1]["code"]).location
    assert "Company name confirmed." in press_confirm(client, path)


@pytest.mark.both_databases
@pytest.mark.parametrize("stage", ["open", "paused", "approved"])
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
    assert digest_roll(db.fetch(signoffs.get_roll, view.id)) == view.roll_digest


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


def test_joint_issuers_new_name_is_in_the_printed_rule(scenario):
    def mark_issuer(session, _act):
        session.get_one(Campaign, scenario.campaign_id).letter_options = {"issuers": scenario.member_ids[:1]}

    db.run(mark_issuer, scenario.staff)
    scenario.open()
    rename_company(scenario, 0, NEW)
    scenario.sign(0)
    snapshot = preview(scenario)
    for sentence in (snapshot.rule_sentence, snapshot.verdict.conditions[-1].sentence):
        assert NEW in sentence.render_by_language(["en"])["en"]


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
    assert "Company name confirmed." in press_confirm(signer.client, f"/rounds/{round_id}/sign")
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


def test_signed_in_user_confirms_after_approval(site):
    view = site.scenario.open(deadline=site.scenario.staff.at + timedelta(days=3))
    site.scenario.carry()
    rename_company(site.scenario, 0, NEW)
    site.post(site.member(0), f"/rounds/{view.id}/name", 422, company_name="Another name")
    press_confirm(site.client(site.member(0)), f"/rounds/{view.id}/name")
    assert get_printed_name(site.scenario) == NEW


def test_renamed_signer_can_sign_at_standard(scenario):
    configure(assurance="standard")
    scenario.open()
    rename_signer(scenario, 0, "Samuel Reed")
    assert scenario.sign(0).signoff.answered_by == "Samuel Reed"
    assert not list_mail("members/authority")


@pytest.mark.parametrize("when", ["at strict", "before raising", "after lowering"])
def test_staff_are_asked_to_verify_a_renamed_signer_for_a_strict_letter(scenario, when):
    if when == "before raising":
        configure(assurance="standard")
        rename_signer(scenario, 0, "Samuel Reed")
        configure(assurance="strict")
    scenario.open()
    if when == "after lowering":
        configure(assurance="standard")
    rename_signer(scenario, 0, "Samuel Reed")
    with pytest.raises(Forbidden):
        scenario.sign(0)
    assert {context["person"] for _, context in list_mail("members/authority")} == {"Samuel Reed"}
    (claim,) = db.read(members.list_pending_claims, scenario.staff)
    db.run(members.verify_authority, scenario.staff, claim_id=claim.id, shown=claim.digest)
    assert scenario.sign(0).signoff.approves


def propose_name(scenario, **changes):
    def update(session, act):
        values = {
            "contact_email": EMAIL,
            "joined_at": act.at,
            "proposed_at": act.at,
            "proposed_names": {"name_en": NEW},
        }
        session.query(Member).filter_by(id=scenario.member_ids[0]).update(values | changes)

    db.run(update, scenario.staff)


def test_proposal_is_shown_only_to_staff_and_its_company_until_countersigned(site, round_id):
    scenario, signer, status = site.scenario, request_signer(site, round_id), f"/rounds/{round_id}"
    propose_name(scenario)
    assert NEW not in signer.client.get(signer.path).text
    assert NEW not in site.get(site.member(1), f"{status}/sign")
    signer.confirm(signer.start())
    assert NEW in signer.client.get(f"{status}/sign").text
    scenario.submissions.clear()
    scenario.carry(1, 2)
    for path in ("/", status):
        assert "Accept name" in site.get(scenario.staff, path)
    scenario.countersign()
    assert NEW not in site.get(scenario.staff, status)


@pytest.mark.parametrize(
    ("case", "expected"),
    [
        ("own", (NEW, False)),
        ("other address", (OLD, True)),
        ("earlier contact", (OLD, True)),
        ("other spelling", (OLD, True)),
        ("countersigned", (OLD, False)),
    ],
)
def test_only_the_signers_exact_proposal_counts_as_confirmation(site, round_id, case, expected):
    scenario, signer = site.scenario, request_signer(site, round_id)
    changes = {
        "other address": {"contact_email": "office@company.example"},
        "earlier contact": {"proposed_at": scenario.staff.at - timedelta(days=1)},
        "other spelling": {"proposed_names": {"name_en": NEW.upper()}},
    }
    propose_name(scenario, **changes.get(case, {}))
    signer.confirm(signer.start())
    if case == "countersigned":
        scenario.submissions.clear()
        scenario.carry(1, 2)
        scenario.countersign()
    member = db.fetch(members.load_member, scenario.member_ids[0])
    row = replace(members.MemberRow.from_view(member), names={**member.names, "en": NEW})
    db.run(members.edit_member, scenario.staff, member_id=member.id, row=row, shown=member.digest)
    run_jobs(scenario.staff.at)
    assert (get_printed_name(scenario), bool(list_mail(REQUEST))) == expected
