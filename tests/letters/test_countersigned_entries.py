"""A countersignature covers the entries that the officer was shown, and newcomers join the next supplement."""

from datetime import timedelta

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.digest import digest_of
from portal.core.errors import Conflict, StaleDataError
from portal.core.letter import layouts
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.issuance import service as issuance
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.record.supporters import list_all_named
from portal.notifications.content.rendering import render_email
from portal.notifications.mailer import get_mailer
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.answers.company_names import confirm_name
from portal.signoffs.countersigning.service import return_letter_to_drafting
from portal.signoffs.models import Countersignature
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.rounds.opening import add_to_roll
from portal.signoffs.sign_on.supporters import list_all_supporters
from portal.signoffs.signed_works.entries import list_entries, require_entries_seen
from tests.support.app import client_of
from tests.support.arguments import countersigning_arguments
from tests.support.client import hidden_fields
from tests.support.factories import configure
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS
from tests.support.signoffs.rounds import rename_company

PUBLIC = {**CONSENTS, "naming": "public"}


class Case:
    """A letter to three companies that needs two officers."""

    def __init__(self, app, scenario):
        self.app, self.scenario, self.installation = app, scenario, app.extensions["rensho-installation"]
        self.original = scenario.open("1", deadline=scenario.staff.at + timedelta(days=3), officers_needed=2)

    def read_manifest(self):
        return " ".join(e.token for e in db.fetch(list_entries, self.scenario.now(), self.scenario.staff.at))

    def countersign(self, officer, manifest=None):
        view = self.scenario.round
        return db.run(
            issuance.countersign_and_issue,
            self.scenario.officers[officer],
            round_id=view.id,
            revision_digest=view.revision_digest,
            frame_digest=view.frame_digest,
            installation=self.installation,
            **countersigning_arguments(
                entries=self.read_manifest() if manifest is None else manifest, accept_empty_annex=True
            ),
        )

    def seal(self):
        """Add any missing countersignatures, seal, and return the names in the letter."""
        self.countersign(0)
        issue = self.countersign(1)
        issuance.seal_issue(self.scenario.staff, issue_id=issue.id, installation=self.installation)
        self.record = db.read(letters.get_full_record, self.scenario.staff, issue.id)
        return [entry["names"]["en"] for entry in list_all_named(self.record)]

    def open_supplement(self):
        staff = self.scenario.staff
        round_id = db.run(supplements.get_or_open_round, staff, letter_id=self.original.letter_id)
        self.scenario.round = db.read(signoffs.get_round, staff, round_id=round_id)
        return round_id


@pytest.fixture
def case(app, make_scenario):
    scenario = make_scenario(3, officers=2, now=True)
    scenario.submissions.clear()
    return Case(app, scenario)


@pytest.fixture
def supplement(case):
    """Company 0 is in the letter. The others are asked in a supplement, which company 1 has signed."""
    case.scenario.carry(0)
    case.seal()
    round_id = case.open_supplement()
    for member_id in case.scenario.member_ids[1:]:
        db.run(add_to_roll, case.scenario.staff, round_id=round_id, member_id=member_id)
    case.scenario.sign(1, consents=PUBLIC)
    return case


@pytest.fixture
def busy(supplement):
    """Company 2 and a supporter signed while the first officer was reading."""
    shown = supplement.read_manifest()
    supplement.late = supplement.scenario.sign(2, consents={**CONSENTS, "naming": "addressee"}).signoff
    supplement.scenario.support("Tide Guild")
    supplement.countersign(0, shown)
    return supplement


def test_changed_naming_is_reported_but_an_identical_answer_is_not(case):
    scenario = case.scenario
    scenario.sign(0, consents=PUBLIC)
    arguments = scenario.round, scenario.staff.at, case.read_manifest()
    scenario.sign(0, consents=PUBLIC)
    db.fetch(require_entries_seen, *arguments)
    scenario.sign(0, consents={**CONSENTS, "naming": "addressee"})
    with pytest.raises(StaleDataError, match=r"Company 0, Inc\. changed how it is named"):
        db.fetch(require_entries_seen, *arguments)
    member_id, naming, _, rest = arguments[2].split(".", 3)
    scenario.sign(0, consents={**CONSENTS, "naming": "unnamed"})
    with pytest.raises(StaleDataError, match=r"changed how it is named\. Review"):
        db.fetch(require_entries_seen, *arguments[:2], f"{member_id}.{naming}.printed-signer.{rest}")


def test_unseen_supporter_or_malformed_manifest_is_rejected(case):
    case.scenario.carry(0)
    shown = case.read_manifest()
    for malformed in ("", "...", shown + " x", shown + ".x", case.scenario.member_ids[0]):
        with pytest.raises(StaleDataError):
            case.countersign(0, malformed)
    case.scenario.support("Tide Guild")
    with pytest.raises(StaleDataError, match="Tide Guild has been added"):
        case.countersign(0, shown)
    case.countersign(0)
    evidence = db.fetch(lambda session: session.scalars(sa.select(Countersignature.act)).one())
    assert evidence["shown"]["entries"] == digest_of(case.read_manifest())


def test_second_officer_and_issuer_must_see_a_withdrawal(case):
    scenario = case.scenario
    scenario.carry()
    shown = case.read_manifest()
    case.countersign(0, shown)
    with pytest.raises(Conflict):
        scenario.support("Tide Guild")
    scenario.withdraw(2)
    with pytest.raises(StaleDataError, match=r"Company 2, Inc\. is no longer included"):
        case.countersign(1, shown)
    scenario.countersign(1)
    shown = case.read_manifest()
    scenario.withdraw(1)
    with pytest.raises(StaleDataError, match=r"Company 1, Inc\. is no longer included"):
        scenario.reserve(case.installation, entries=shown)


@pytest.mark.integration
def test_old_tab_names_the_swapped_companies_and_leaves_signing_open(supplement):
    scenario = supplement.scenario
    officer, path = client_of(supplement.app, scenario.officers[0]), f"/rounds/{scenario.round.id}"
    fields = hidden_fields(officer.get(path).text)
    scenario.sign(2)
    scenario.withdraw(1)
    for changed in ({}, {"revision": "another error"}):
        page = officer.post(f"{path}/issue", data=fields | changed).text
        assert page.count("Company 1, Inc. is no longer included") == 1
        assert "Company 2, Inc. has been added" in page
    assert scenario.now().state == "open"
    assert officer.post(f"{path}/issue", data=hidden_fields(page)).status_code == 303


@pytest.mark.integration
@pytest.mark.both_databases
def test_newcomers_are_sealed_in_the_next_supplement_with_their_own_evidence(busy):
    scenario, late = busy.scenario, busy.late
    assert [one.state for one in db.read(list_all_supporters, scenario.staff, round_id=late.round_id)] == [
        "deferred"
    ]
    scenario.staff = scenario.at(scenario.staff, scenario.round.deadline + timedelta(minutes=1))
    assert busy.seal() == ["Company 1, Inc."]
    assert busy.record["quorum"]["tally"]["approved"] == 1
    assert busy.record["counted"]["answers"][late.member_id]["digest"] == late.digest
    with pytest.raises(Conflict, match="moved to the next supplement"):
        scenario.withdraw(2)
    round_id = busy.open_supplement()
    assert scenario.round.deadline > scenario.staff.at + timedelta(days=29)
    signer = client_of(busy.app, scenario.signatories[late.member_id])
    assert f"/rounds/{round_id}" in signer.get(f"/rounds/{late.round_id}", follow_redirects=True).text
    assert signer.get(f"/rounds/{late.round_id}/withdraw").location == f"/rounds/{round_id}/withdraw"
    copy = db.fetch(tally.get_latest_answers, round_id)[late.member_id]
    assert (copy.at, copy.consents, copy.act["evidence"]) == (late.at, late.consents, late.act["evidence"])
    assert copy.act["carried"]["digest"] == late.digest
    receipt = signer.get(f"/signoffs/{copy.id}", follow_redirects=True).text
    assert "Carried over" in receipt
    assert "when your signature has been added" in receipt
    assert busy.seal() == ["Company 2, Inc.", "Tide Guild"]


@pytest.mark.integration
@pytest.mark.parametrize("is_numbered", [False, True])
def test_newcomer_can_withdraw_while_it_waits(busy, is_numbered):
    if is_numbered:
        busy.countersign(1)
    busy.scenario.withdraw(2)
    busy.seal()
    assert db.fetch(tally.list_late_withdrawals, busy.late.round_id) == ()
    assert db.fetch(tally.get_latest_answers, busy.open_supplement()) == {}


@pytest.mark.integration
@pytest.mark.parametrize("is_reopened", [False, True])
def test_newcomers_survive_the_return_of_the_supplement(busy, is_reopened):
    busy.scenario.withdraw(1)
    if is_reopened:
        busy.open_supplement()
    busy.app.extensions["rensho-worker"]().drain()
    busy.open_supplement()
    assert busy.seal() == ["Company 2, Inc.", "Tide Guild"]


@pytest.mark.integration
@pytest.mark.parametrize("is_returned", [False, True])
def test_signing_pauses_for_the_second_officer_and_reopens_by_email(supplement, is_returned):
    def list_emailed(template):
        mail = [context for _, context in list_mail(template) if context["round_id"] == scenario.round.id]
        return sorted({context["member"].get("en", context["reader"]) for context in mail})

    scenario = supplement.scenario
    scenario.support("Tide Guild")
    signer = client_of(supplement.app, scenario.signatories[scenario.member_ids[2]])
    path = f"/rounds/{scenario.round.id}/sign"
    fields = hidden_fields(signer.get(path).text) | {"decision": "abstain"}
    supplement.countersign(0)
    assert list_emailed("signoffs/countersign") == [scenario.officers[1].person_name]
    for page in (signer.get(path).text, signer.post(path, data=fields).text):
        assert "Signing is paused" in page
        assert "Signing has closed" not in page
    if is_returned:
        db.run(return_letter_to_drafting, scenario.officers[1], round_id=scenario.round.id, reason="No.")
        assert list_emailed("signoffs/sent_back") == ["Company 1, Inc.", "Tide Guild"]
        _, body = render_email(
            "signoffs/sent_back", "en", list_mail("signoffs/sent_back")[0][1], get_mailer()
        )
        assert "The letter itself is unaffected" in body
        supplement.app.extensions["rensho-worker"]().drain()
    else:
        supplement.seal()
    supplement.open_supplement()
    assert list_emailed("signoffs/opened") == ["Company 1, Inc."] * is_returned + ["Company 2, Inc."]


@pytest.mark.integration
def test_signature_is_not_carried_into_a_stricter_round(busy):
    busy.countersign(1)
    configure(assurance="strict")
    busy.seal()
    round_id = busy.open_supplement()
    assert db.fetch(tally.get_tally, round_id, busy.scenario.staff.at).unanswered == 1
    assert busy.read_manifest() == ""
    query = sa.text("SELECT recipient FROM message WHERE template = 'signoffs/supporter_dropped'")
    assert db.fetch(lambda session: session.scalars(query).one()).endswith("@supporter.example")


@pytest.mark.integration
def test_status_has_one_row_for_each_company_and_one_total(busy):
    staff = client_of(busy.app, busy.scenario.staff)

    def read_status(round_id):
        page = lxml.html.fromstring(staff.get(f"/rounds/{round_id}").text)
        return [cell.text_content().split()[0] for cell in page.xpath("//td[@data-label='Answer']")], page

    answers, page = read_status(busy.late.round_id)
    summary = page.get_element_by_id("letter-contents").text_content()
    assert sorted(answers) == ["Left", "Signed"]
    assert "Tide Guild" in summary.partition("Left for the next supplement")[2]
    assert "without a current answer" not in summary
    assert "have not signed" not in summary
    busy.seal()
    answers, page = read_status(busy.original.id)
    assert answers == ["Signed"] * 3
    assert page.text_content().count("Signed after issue") == 2
    assert "2 signatories in all" in page.text_content()
    assert "of 3 signed" not in page.text_content()
    round_id = busy.open_supplement()
    busy.scenario.withdraw(2)
    busy.countersign(0)
    db.run(return_letter_to_drafting, busy.scenario.officers[1], round_id=round_id, reason="No.")
    assert sorted(read_status(busy.original.id)[0]) == ["Not", "Signed", "Signed"]


@pytest.mark.integration
def test_summary_names_supporters_that_have_not_signed_again(case):
    scenario = case.scenario
    scenario.support("Tide Guild")
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="A new text.")
    scenario.open("1", deadline=case.original.deadline)
    scenario.carry(0)
    page = client_of(case.app, scenario.officers[0]).get(f"/rounds/{scenario.round.id}").text
    summary = lxml.html.fromstring(page).get_element_by_id("letter-contents").text_content()
    assert "Tide Guild" in summary.partition("have not signed the current text")[2]


@pytest.mark.integration
def test_name_confirmed_after_the_officer_looked_is_shown_first_and_sorted(case):
    scenario = case.scenario
    scenario.carry()
    rename_company(scenario, 0, "Zephyr Games")
    manifest, signer = case.read_manifest(), scenario.signatories[scenario.member_ids[0]]
    db.run(confirm_name, signer, round_id=scenario.round.id, expected_digest=digest_of("Zephyr Games"))
    with pytest.raises(StaleDataError, match="Zephyr Games confirmed its corrected name"):
        case.countersign(0, manifest)
    assert case.seal() == ["Company 1, Inc.", "Company 2, Inc.", "Zephyr Games"]
    certificate = " ".join(extract_pdf_text(render_certificate_pdf(case.record)).split())
    assert certificate.count("Previous name: Company 0, Inc.") == 1
    assert f"Corrected name confirmed by: {signer.person_name}" in certificate


@pytest.mark.integration
def test_carried_signature_keeps_the_evidence_of_its_confirmed_name(supplement):
    scenario, shown = supplement.scenario, supplement.read_manifest()
    signer = scenario.signatories[scenario.member_ids[2]]
    scenario.sign(2, consents=PUBLIC)
    rename_company(scenario, 2, "Zephyr Games")
    db.run(confirm_name, signer, round_id=scenario.round.id, expected_digest=digest_of("Zephyr Games"))
    supplement.countersign(0, shown)
    supplement.seal()
    supplement.open_supplement()
    assert supplement.seal() == ["Zephyr Games"]
    evidence = supplement.record["counted"]["answers"][signer.member_id]["evidence"]
    assert dict(evidence)["Previous name"].startswith("Company 2, Inc.")


@pytest.mark.integration
def test_carried_signature_keeps_its_name_and_is_asked_to_confirm_the_new_one(busy):
    rename_company(busy.scenario, 2, "Zephyr Games")
    busy.seal()
    round_id = busy.open_supplement()
    assert [context["round_id"] for _, context in list_mail("signoffs/name_corrected")] == [round_id]
    assert busy.seal() == ["Company 2, Inc.", "Tide Guild"]


@pytest.mark.integration
def test_second_officer_is_asked_and_adds_a_supplement_without_works(supplement):
    scenario = supplement.scenario
    supplement.countersign(0)
    officer, path = client_of(supplement.app, scenario.officers[1]), f"/rounds/{scenario.round.id}"
    status = lxml.html.fromstring(officer.get(f"/rounds/{supplement.original.id}").text)
    assert status.xpath("//*[@id='to-do']//a[contains(., 'awaiting an officer')]/@href") == [path]
    assert "Review and countersign" not in client_of(supplement.app, scenario.officers[0]).get("/").text
    page = officer.get(path).text
    assert "accept_empty_annex" not in page
    assert officer.post(f"{path}/issue", data=hidden_fields(page)).status_code == 303
    assert db.fetch(letters.find_letter_issue, scenario.round.letter_id)


@pytest.mark.integration
@pytest.mark.parametrize("is_late", [False, True])
def test_publishing_warns_of_names_if_only_a_supporter_is_named(case, is_late):
    scenario = case.scenario
    scenario.sign(0, consents={**CONSENTS, "naming": "unnamed"})
    db.run(close_round, scenario.staff, round_id=case.original.id)
    if is_late:
        case.seal()
        case.open_supplement()
    scenario.support("Tide Guild")
    case.seal()
    status = client_of(case.app, scenario.staff).get(f"/rounds/{case.original.id}")
    assert "the names of signatories that agreed" in status.text


@pytest.mark.integration
def test_deferred_signatures_keep_their_layout_across_an_upgrade(request, database, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(layouts, "CURRENT", 8)
        busy = request.getfixturevalue("busy")
    busy.seal()
    busy.open_supplement()
    assert (busy.seal(), busy.record["layout"]) == (["Company 2, Inc.", "Tide Guild"], 8)
    busy.open_supplement()
    assert busy.scenario.round.frame["layout"] == layouts.CURRENT
