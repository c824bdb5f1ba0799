"""What a personal link opens after the letter is issued."""

import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import lxml.html
import pytest

from portal import db
from portal.core.errors import Conflict, ValidationError
from portal.core.permissions import Role
from portal.correspondence import service
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import Attachment, ManualDelivery
from portal.correspondence.escalation import mandates
from portal.correspondence.inquiries import raise_inquiry
from portal.correspondence.models import DeliveryChannel
from portal.correspondence.signatories import list_signatory_members
from portal.evidence import offers
from portal.people import member_merge
from portal.privacy.data_export import export_personal_data
from portal.signoffs.requests import mailbox
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.scope import _DISPUTE_ENDPOINTS
from portal.signoffs.requests.tokens import create_links
from portal.web.forms import StepUpForm
from tests.support.actors import anonymous_actor
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.correspondence.rows import record_shared_response, share_file
from tests.support.factories import configure
from tests.support.letters.issued import is_accessible, issue_open_vote
from tests.support.queued_mail import read_emails
from tests.support.sessions import client_with
from tests.support.signoffs.requests import send_request, start_code_session

REPLY = "They will think about it."


class Dispute:
    """A letter that was delivered and answered. Members 0 and 1 signed, 2 is silent and 3 declined."""

    def __init__(self, app, scenario):
        self.app, self.scenario, self.url = app, scenario, f"/campaigns/{scenario.campaign_id}"
        scenario.open("2", deadline=scenario.staff.at + timedelta(days=3), requests=False)
        self.tokens = {
            "other": send_request(scenario, "other@company.example", 1),
            "declined": send_request(scenario, "no@company.example", 3),
            "delegate": send_request(scenario, "list@company.example", use_case=requests.request_works),
        }
        scenario.sign(3, "decline", reason="Not now.")
        (supporter,) = scenario.support("Quay Guild")
        self.tokens["supporter"] = db.run(create_links, scenario.staff, [supporter.request_id])[0].token
        self.issued = issued = issue_open_vote(app, scenario)
        self.tokens |= {"signer": issued.token, "silent": issued.silent_token}
        self.file = Attachment("scan.pdf", app.extensions["rensho-installation"].files.put(b"scan"))
        sent = ManualDelivery(
            channel=DeliveryChannel.courier,
            to_text="1 Model Way",
            at=scenario.staff.at,
            slip=self.file,
        )
        self.delivery = issued.run(service.record_delivery, sent=sent)
        demands = issued.run(service.list_issue_demands)
        self.response = issued.run(
            record_shared_response,
            received_at=scenario.staff.at,
            from_text="Their counsel",
            summary=REPLY,
            assessed={demand.number: Assessment.refused for demand in demands},
            file=self.file,
        )
        for entry in (self.delivery, self.response):
            share_file(scenario.staff, entry.id, self.file)

    def run(self, use_case, **arguments):
        return db.run(use_case, self.scenario.staff, campaign_id=self.scenario.campaign_id, **arguments)

    def enter(self, who):
        client = client_with(self.app, start_code_session(self.tokens[who]))
        client.environ_base["HTTP_ACCEPT_LANGUAGE"] = "en"
        return client

    def open_link(self, who, client=None):
        return self.issued.open_link(self.tokens[who], client)


@pytest.fixture
def dispute(app, make_scenario):
    return Dispute(app, make_scenario(4, officers=1, now=True))


@pytest.mark.integration
def test_access_matrix_of_personal_links(dispute):
    own, _, silent, _ = dispute.scenario.member_ids
    with pytest.raises(ValidationError):
        dispute.run(raise_inquiry, member_id=silent, text="Ours.")
    inquiry = dispute.run(raise_inquiry, member_id=own, text="Ours.", exhibits=[dispute.file])
    index, inquire, mandate = (
        f"{dispute.url}/{page}" for page in ("correspondence", "inquiries/new", "mandate")
    )
    files = {f"/responses/{dispute.response.id}/file", f"/deliveries/{dispute.delivery.id}/proof?of=dispatch"}
    shared = {index, inquire, mandate, *files}
    paths = shared | {f"/inquiries/{inquiry.id}", f"/inquiries/{inquiry.id}/exhibits/1"}
    routes = dispute.app.url_map.bind("")
    assert {routes.match(path.partition("?")[0])[0] for path in paths} == _DISPUTE_ENDPOINTS
    expected = {who: set() for who in dispute.tokens} | {"signer": paths, "other": shared}
    clients = {who: dispute.enter(who) for who in expected}
    clients["other"] = client_with(  # A code from the sign-in page gives the same access.
        dispute.app, db.run(mailbox.open_session, anonymous_actor(), email="other@company.example")
    )
    download = f"/issues/{dispute.issued.issue.id}/public/letter.pdf"
    assert clients["other"].get(download, buffered=True).data.startswith(b"%PDF")
    for who, client in clients.items():
        assert (index in dispute.open_link(who, client)) == bool(expected[who]), who
        assert {path for path in paths if is_accessible(client, path)} == expected[who], who
        form_page = client.get(f"/sign/{dispute.tokens[who]}", follow_redirects=True).request.path
        for path in (inquire, mandate):
            response = submit(client, path, on=form_page, text="Mine.", do="give", title="Counsel")
            assert (response.status_code == 303) == bool(expected[who]), (who, path)
    assert index not in dispute.open_link("signer")

    signer = clients["signer"]
    pages = [signer.get(path).text for path in (index, inquire, mandate, f"/inquiries/{inquiry.id}")]
    assert REPLY in pages[0]
    assert "1 Model Way" in pages[0]
    links = {
        link for page in pages for link in lxml.html.fromstring(page).xpath("//a/@href") if link[0] == "/"
    }
    assert [link for link in links if not is_accessible(signer, link)] == []

    configure(assurance="strict")
    assert index not in dispute.open_link("signer", signer)
    assert not any(is_accessible(signer, path) for path in paths)


@pytest.mark.integration
def test_error_summary_does_not_call_an_emailed_code_an_authenticator_code(dispute, monkeypatch):
    monkeypatch.setattr(StepUpForm, "_find_recent_proof", lambda *_args: None)
    page = submit(dispute.enter("signer"), f"/issues/{dispute.issued.issue.id}/name", email_code="000000")
    assert lxml.html.fromstring(page.text).xpath("//a[@href='#email_code']/text()") == ["Six-digit code"]


@pytest.mark.integration
def test_access_matrix_of_offered_evidence(dispute, monkeypatch):
    path, work = f"{dispute.url}/exhibits/offer", "Tides"
    # The scenario's works lists have no rows.
    monkeypatch.setattr(offers, "load_submission_rows", lambda *_: [SimpleNamespace(title=work)])
    # Whether the link gets the form, the status of a submission, and whose offers it then sees.
    matrix = {
        "signer": [True, 303, {"signer"}],
        "delegate": [True, 303, {"signer", "delegate"}],
        "other": [True, 303, {"other"}],
        "silent": [True, 303, {"silent"}],
        "declined": [False, 422, set()],
        "supporter": [False, 401, set()],
    }
    for who, expected in matrix.items():
        client = dispute.enter(who)
        form_page = client.get(f"/sign/{dispute.tokens[who]}", follow_redirects=True).request.path
        file = (io.BytesIO(b"clip"), f"{who}.mp4")
        response = submit(client, path, on=form_page, work=work, captured_at="2020-01-01T09:00", file=file)
        page = client.get(path).text
        seen = {name for name in matrix if f"{name}.mp4" in page}
        assert ['name="captured_at"' in page, response.status_code, seen] == expected, who
        assert ("declined to sign" in page) == (who == "declined")
        assert expected[0] or "Offer evidence" not in dispute.open_link(who, client), who
    assert len(dispute.run(offers.list_offers)) == 4

    signer = dispute.enter("signer")
    configure(assurance="strict")
    assert not is_accessible(signer, path)


@pytest.mark.both_databases
def test_mandate_has_evidence_and_can_be_revoked_after_withdrawal(dispute):
    signer, path = dispute.enter("signer"), f"{dispute.url}/mandate"
    assert path not in dispute.open_link("signer", signer)
    assert [dispute.run(mandates.request_mandates) for _ in range(2)] == [2, 0]
    assert path in dispute.open_link("signer", signer)
    assert submit(signer, path, do="give", title=" ").status_code == 422
    assert submit(signer, path, do="give", title="Director", shown="Other wording").status_code == 409
    submit(signer, path, do="give", title="Director")
    (record,) = dispute.run(mandates.list_mandate_records)
    evidence, page = record["evidence"], signer.get(path).text
    assert record["words"] in page
    assert evidence["declaration"] in page
    assert (evidence["person"]["name"], evidence["authority"]) == ("Kana Mori", "Director")
    assert [factor["kind"] for factor in evidence["signed_in_with"]] == ["email_code"]
    assert evidence["authority_record"] is None
    assert evidence["signature_request"]["declared_at"] == record["at"]
    person = replace(dispute.scenario.staff, person_id=evidence["person"]["id"])
    assert db.read(export_personal_data, person)["mandates"] == [{"evidence": evidence}]

    inquire, staff = f"{dispute.url}/inquiries/new", client_of(dispute.app, dispute.scenario.staff)
    own = submit(signer, inquire, text="Our hero.").location
    entered = submit(staff, inquire, text="By telephone.", member=record["member_id"]).location
    dispute.scenario.withdraw(0, at=datetime.now(UTC))
    assert f"{dispute.url}/correspondence" in dispute.open_link("signer", signer)
    index = signer.get(f"{dispute.url}/correspondence").text
    assert [text in index for text in (own, path, REPLY, inquire)] == [True, True, False, False]
    assert ["Staff entered" in signer.get(url).text for url in (own, entered)] == [False, True]
    assert submit(signer, inquire, on=path, text="More.").status_code == 404
    submit(signer, path, do="revoke", title="Director")
    assert submit(signer, path, do="give", title="Chair").status_code == 409
    assert [record["given"] for record in dispute.run(mandates.list_mandate_records)] == [True, False]


@pytest.mark.integration
def test_late_signers_and_merged_records_are_signatories(issued):
    scenario, ids = issued.scenario, issued.scenario.member_ids
    case, merge = {"campaign_id": scenario.campaign_id}, {"kept_id": ids[5], "twin_id": ids[0]}
    issued.issue_supplement(3)
    db.run(mandates.set_mandate, issued.member(0), **case, given=True)
    shown = db.read(member_merge.preview_member_merge, scenario.staff, **merge).digest
    db.run(member_merge.merge_members, scenario.staff, expected_digest=shown, **merge)
    assert set(db.fetch(list_signatory_members, scenario.campaign_id)) == {ids[n] for n in (1, 2, 3, 5)}
    assert db.read(mandates.get_mandate_time, issued.member(5), **case) is not None


def test_staff_record_outside_opinion_but_cannot_overrule_counsel(issued):
    staff, case = issued.scenario.staff, {"campaign_id": issued.scenario.campaign_id}
    secretary = replace(staff, roles=frozenset({Role.case_manager}))
    db.run(mandates.set_mandate, issued.member(0), **case, given=True)
    circle = db.read(mandates.get_negotiation_clearance, staff, **case).circle

    def record(actor, **opinion):
        db.run(mandates.record_negotiation_opinion, actor, **case, circle=circle, reason="Share.", **opinion)
        return db.read(mandates.get_negotiation_clearance, staff, **case)

    clearance = record(secretary, cleared=True, outside_counsel="Quay Law")
    assert (clearance.unavailable_reason, clearance.outside_counsel) == (None, "Quay Law")
    assert record(staff, cleared=False).outside_counsel == ""
    with pytest.raises(Conflict, match="Only counsel"):
        record(secretary, cleared=True, outside_counsel="Quay Law")


@pytest.mark.variation
def test_code_for_the_mandate_page_names_no_letter(dispute):
    link = f"/sign/{dispute.tokens['signer']}"
    submit(dispute.app.test_client(), f"{link}/resume", on=f"{link}?next={dispute.url}/mandate", do="resend")
    assert "verification code:" not in read_emails("signoffs/code")[-1].partition("\n")[0]


@pytest.mark.variation
def test_mandate_form_recalls_the_job_title_from_the_last_signature(dispute, monkeypatch):
    signer = dispute.enter("signer")
    titles = {dispute.scenario.member_ids[0]: "Rights Director"}
    monkeypatch.setattr(
        "portal.correspondence.views.escalation.get_last_job_title",
        lambda _session, _letter_id, member_id, _person_id: titles[member_id],
    )
    assert 'value="Rights Director"' in signer.get(f"{dispute.url}/mandate").text
