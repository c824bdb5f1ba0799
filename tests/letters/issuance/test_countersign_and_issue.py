"""The officer's single action, and what follows from issuing."""

from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, StepUpRequiredError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.letters.issuance.download_links import build_download_context, resolve_download
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.members.registry.service import update_association_settings
from portal.notifications.outbox import ATTACHMENTS_KEY
from portal.reports.stats import collect_campaign_stats
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds.extension import extend_round
from tests.support.issuing import sign_and_issue
from tests.support.pdf.poppler import extract_pdf_pages
from tests.support.queued_mail import list_mail
from tests.support.scenario import BOTH_LEVELS, STRICT
from tests.support.signoffs.requests import dismiss_requests
from tests.support.signoffs.rounds import OUTSIDER, send_for_signature

pytestmark = pytest.mark.both_databases


@BOTH_LEVELS
def test_last_countersignature_issues_once_and_advances_the_campaign_stage(scenario, installation):
    scenario.open(officers_needed=2)
    scenario.carry()
    assert sign_and_issue(scenario, installation) is None
    assert sign_and_issue(scenario, installation) is None
    issue = sign_and_issue(scenario, installation, scenario.officers[1])
    assert sign_and_issue(scenario, installation, scenario.officers[1]).id == issue.id
    assert db.read(campaigns.get_campaign, scenario.staff, scenario.campaign_id).stage == "letter"


def test_reports_list_the_countersignature_before_the_issue(scenario, installation):
    scenario.open()
    scenario.carry()
    issue = sign_and_issue(scenario, installation)
    request_start = system_actor(issue.reserved_at - timedelta(seconds=1))
    issuance.seal_issue(request_start, issue_id=issue.id, installation=installation)
    events = db.read(collect_campaign_stats, scenario.staff, scenario.campaign_id).happenings
    assert [str(event.what) for event in events[-2:]] == [
        "Countersigned by 1 officer",
        f"{issue.reference} issued",
    ]


def test_countersign_and_issue_needs_an_officer_step_up_and_a_new_signature(scenario, installation):
    scenario.open()
    scenario.carry()
    with pytest.raises(Forbidden):
        sign_and_issue(scenario, installation, scenario.staff)
    with pytest.raises(StepUpRequiredError):
        sign_and_issue(scenario, installation, replace(scenario.officers[0], proof=None))
    scenario.countersign()
    assert sign_and_issue(scenario, installation) is None
    with pytest.raises(Forbidden):
        scenario.reserve(installation, scenario.officers[0])


@pytest.mark.variation
def test_the_signature_is_not_recorded_if_issuing_fails(scenario, installation):
    scenario.open()
    scenario.carry()
    broken = replace(installation, sealer=SimpleNamespace(problem=lambda _at: msg("The seal has expired.")))
    with pytest.raises(Conflict):
        sign_and_issue(scenario, broken)
    assert scenario.now().countersigning.signatures == ()


@pytest.mark.parametrize("shares_addressee_edition", [False, True])
def test_issued_email_attaches_the_edition_each_recipient_may_see(
    scenario, installation, shares_addressee_edition
):
    choices = {"members_get_addressee_edition": shares_addressee_edition}
    db.run(update_association_settings, scenario.staff, choices=choices, expected_digest="")
    send_for_signature(scenario)
    scenario.sign(0)
    scenario.sign(1)
    scenario.sign(2, "decline", reason="No.")
    issue = sign_and_issue(scenario, installation)  # The worker has not closed the round yet.
    issuance.seal_if_quick(scenario.officers[0], issue_id=issue.id, installation=installation)

    editions = db.read(letters.get_issue, scenario.staff, issue.id).editions
    by_digest = {edition.file_digest: edition.edition for edition in editions}
    mail = list_mail("letters/issued")
    received = {
        context["reader"]: by_digest[context[ATTACHMENTS_KEY][0]["digest"]]
        for _, context in mail
        if ATTACHMENTS_KEY in context
    }
    assert OUTSIDER not in dict(mail)
    assert received["Officer 0"] == "public"
    assert received["Signatory 0"] == ("addressee" if shares_addressee_edition else "public")
    assert received.keys().isdisjoint({"Signatory 2", "Outside Counsel"})
    db.run(letters.publish_issue, scenario.staff, issue_id=mail[0][1]["issue_id"], confirmed=True)

    query = sa.select(SignatureRequest.id).filter_by(email=OUTSIDER)
    context = {"issue_id": issue.id, "signature_request_id": db.fetch(lambda session: session.scalar(query))}
    token = build_download_context(installation, context)["download_path"].rpartition("/")[2]
    _, digest = db.read(resolve_download, scenario.staff, token=token, installation=installation)
    assert by_digest[digest] == "public"
    for forged in (token[:-4], "é", ""):
        with pytest.raises(NotFound):
            db.read(resolve_download, scenario.staff, token=forged, installation=installation)
    db.run(dismiss_requests, scenario.staff, round_id=scenario.round.id, member_id=scenario.member_ids[2])
    with pytest.raises(NotFound):
        db.read(resolve_download, scenario.staff, token=token, installation=installation)


@pytest.mark.integration
@pytest.mark.parametrize("is_same_person", [False, True])
@STRICT
def test_certificate_shows_security_level_late_additions_and_sender_overlap(
    scenario, installation, is_same_person
):
    if is_same_person:
        scenario.staff = replace(scenario.officers[0], roles=scenario.staff.roles | {Role.officer})
    round_ = scenario.open()
    terms = {
        "expected_deadline": round_.deadline,
        "deadline": round_.deadline + timedelta(days=1),
        "reason": "Holidays.",
    }
    db.run(extend_round, scenario.staff, round_id=round_.id, **terms)
    scenario.carry()
    record = db.read(letters.get_full_record, scenario.staff, sign_and_issue(scenario, installation).id)
    record["counted"]["added"] = [{"names": {"en": "Latecomer Ltd."}, "at": "2026-11-22T09:00:00Z"}]
    (change,) = record["counted"]["extensions"]
    record["counted"]["extensions"].append({**change, "earlier": change["later"], "later": change["earlier"]})
    text = " ".join(" ".join(extract_pdf_pages(render_certificate_pdf(record))).split())
    assert "Strict: signers need" in text
    assert "Latecomer Ltd." in text
    assert text.count("Deadline extended") == text.count("Deadline moved earlier") == 1
    assert ("The same person sent the letter" in text) == is_same_person
