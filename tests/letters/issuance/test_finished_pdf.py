"""Every document made from a finished PDF contains or identifies the approved file."""

import io
import json
from dataclasses import replace

import pytest

from portal import db
from portal.audit import log
from portal.core.errors import Conflict, ValidationError
from portal.correspondence.email_draft import build_draft
from portal.correspondence.letter_email import LetterEmail, send_letter
from portal.letters.issuance import preview
from portal.letters.issuance import service as issuance
from portal.letters.issuance.cancellation import cancel_issue
from portal.letters.service import find_letter_issue, get_issue
from portal.letters.supplements import withdraw_name
from portal.letters.verification.pdf_reader import SealedPdf
from portal.letters.verification.service import check_file
from portal.signoffs.receipts.pdf import PROOF_ATTACHMENT_NAME, list_layout_numbers
from portal.signoffs.receipts.pdf_verification import verify_receipt_pdf
from portal.signoffs.rounds.closing import close_round
from tests.support.client import Browser
from tests.support.drafting.working_copy import publish_pdf
from tests.support.letters.finished_pdf import read_pages
from tests.support.letters.issued import issue_letter
from tests.support.pdf_files import make_pdf


@pytest.mark.integration
def test_late_signer_approves_the_whole_file_and_the_supplement_cites_it(site, tmp_path):
    scenario, staff, installation = (
        site.scenario,
        site.scenario.staff,
        site.app.extensions["rensho-installation"],
    )
    digest = publish_pdf(
        staff, scenario.letter_id, make_pdf("Lower the fee."), installation.files
    ).document.pdf.file
    issued = issue_letter(site.app, scenario)
    token = issued.send_supplement()
    response = site.app.test_client().get(f"/sign/{token}/preview.pdf")
    number = scenario.round.revision_number
    assert f"({number}).pdf" in response.headers["Content-Disposition"]
    approval = response.data
    assert f"Revision:{number}" in read_pages(approval)[2]
    assert "社名の掲載" in read_pages(approval)[0]
    assert "字句修正" not in read_pages(approval)[0]
    note = db.read(build_draft, staff, issue_id=issued.issue.id, installation=installation).main.note.text
    assert f"verification number is {issued.issue.reference}" in note
    assert "dated" not in note
    signoff = scenario.sign(2).signoff
    scenario.round = db.run(close_round, staff, round_id=scenario.round.id)
    draft = preview.render_draft(
        staff, round_id=scenario.round.id, edition="public", installation=installation
    ).pdf
    scenario.countersign()
    issue = scenario.reserve(installation, staff)
    issuance.seal_issue(staff, issue_id=issue.id, installation=installation)
    edition = db.read(get_issue, staff, issue_id=issue.id).editions[0]
    db.run(log.sign_checkpoint, staff, key=installation.log_key)
    supplement = installation.files.get(edition.file_digest)
    assert approval.startswith(installation.files.get(digest))
    assert "".join(read_pages(approval)).count("Lowerthefee.") == 1
    assert "DRAFT" in read_pages(approval)[0]
    for data in (draft, supplement):
        (page,) = read_pages(data)
        assert f"ourletteronthissubject({issued.issue.reference})" in page
        assert "Lowerthefee." not in page
    assert edition.projection["pdf"]["file"] == digest
    (tmp_path / "supplement.pdf").write_bytes(supplement)
    assert check_file(tmp_path / "supplement.pdf", installation=installation).genuine
    result = Browser(site.app, "en").open("/verify").submit(file=(io.BytesIO(supplement), "a.pdf")).text
    assert f"matches {issue.reference} in the register" in result
    assert edition.projection["mandate"]["text"]["en"] in result
    assert digest in result
    assert "bytes)" not in result  # A supplement does not start with the approved file.

    receipt = site.client(site.member(2)).get(f"/signoffs/{signoff.id}/receipt.pdf").data
    proof = json.loads(SealedPdf(receipt).embedded_files()[PROOF_ATTACHMENT_NAME])
    assert digest in read_pages(receipt)[-1]
    assert list_layout_numbers(proof) == [6, 5, 4]
    assert verify_receipt_pdf(receipt, proof, installation.log_key.vkey).is_valid


@pytest.mark.integration
def test_record_without_the_approved_pdf_is_not_sealed_and_can_be_cancelled(site, monkeypatch):
    scenario, staff, installation = (
        site.scenario,
        site.scenario.staff,
        site.app.extensions["rensho-installation"],
    )
    digest = publish_pdf(
        staff, scenario.letter_id, make_pdf("Lower the fee."), installation.files
    ).document.pdf.file
    add_reference = issuance.add_reference

    def omit_pdf(*arguments):
        return {key: value for key, value in add_reference(*arguments).items() if key != "pdf"}

    with monkeypatch.context() as patch:
        patch.setattr(issuance, "add_reference", omit_pdf)
        with pytest.raises(Conflict, match="without the PDF"):
            issue_letter(site.app, scenario)
    issue = db.fetch(find_letter_issue, scenario.letter_id)
    site.app.extensions["rensho-worker"]().drain(staff.at)
    assert db.read(get_issue, staff, issue_id=issue.id).state == "reserved"
    client = site.client(staff)
    with client.session_transaction() as cookie:
        cookie["language"] = "en"
    for path in (f"/issues/{issue.id}", f"/rounds/{issue.round_id}"):
        page = client.get(path).text
        assert "Cancel the letter and send it for signature again." in page
        assert f"/issues/{issue.id}/cancel" in page
        assert "retried automatically" not in page

    db.run(cancel_issue, staff, issue_id=issue.id, reason="The PDF is missing.")
    reissued = issue_letter(site.app, scenario).issue
    edition = db.read(get_issue, staff, issue_id=reissued.id).editions[0]
    assert installation.files.get(edition.file_digest).startswith(installation.files.get(digest))


def test_copy_of_a_finished_pdf_with_a_removed_name_needs_a_confirmation(site):
    scenario, staff, installation = (
        site.scenario,
        site.scenario.staff,
        site.app.extensions["rensho-installation"],
    )
    publish_pdf(staff, scenario.letter_id, make_pdf("Lower the fee."), installation.files)
    issue_id = issue_letter(site.app, scenario).issue.id
    db.run(withdraw_name, scenario.signatories[scenario.member_ids[0]], issue_id=issue_id)
    email = LetterEmail(to=["legal@recipient.example"], cc=["desk@courier.example"])
    with pytest.raises(ValidationError) as error:
        db.run(send_letter, staff, issue_id=issue_id, email=email, installation=installation)
    assert [problem.where for problem in error.value.problems] == ["accept_withheld"]
    sent = db.run(
        send_letter,
        staff,
        issue_id=issue_id,
        email=replace(email, accept_withheld=True),
        installation=installation,
    )
    assert [one.is_copy for one in sent] == [False, True]
