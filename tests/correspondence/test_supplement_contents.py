"""What a sealed supplement prints about joint issuers, joint works and the published list."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions
from portal.core.letter import layouts
from portal.letters.verification import service as verification
from portal.works.claims.service import settle_claims
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists.service import replace_rows
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.service import submit_list
from tests.letters.list_checks import record_check
from tests.support.installations import open_test_installation
from tests.support.letters.issued import IssuedLetterFixture
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenario import build_scenario

pytestmark = pytest.mark.integration


class PublicLetter(IssuedLetterFixture):
    """A letter whose signers all agree to public naming and listing."""

    def carry(self, *members):
        self.scenario.open("1")
        self.scenario.carry(*members)

    def read_pdf(self, issue):
        pdf = self.installation.files.get(issue.editions[1].file_digest)
        return pdf, " ".join(extract_pdf_text(pdf, "-raw").split())


def submit(scenario, member, *titles):
    member_id = scenario.member_ids[member]
    scope = {"campaign_id": scenario.campaign_id, "member_id": member_id}
    rows = [WorkRow(title, kind=WorkKind.book, published="2020") for title in titles]
    db.run(replace_rows, scenario.signatories[member_id], rows=rows, **scope)
    db.run(submit_list, scenario.signatories[member_id], consent="public", **scope)
    scenario.submissions[member_id] = db.fetch(get_latest_submission, scenario.campaign_id, member_id)


def issue_joint_letter(tmp_path):
    """Issue a letter with members 0 and 1 as joint issuers. Member 0 shares a work with 3, which is late."""
    scenario = build_scenario(5, officers=1)
    scenario.submissions.clear()
    staff, scope = scenario.staff, {"campaign_id": scenario.campaign_id}
    submit(scenario, 0, "Salt Road", "Twin Harbours")
    submit(scenario, 3, "Twin Harbours")
    db.run(settle_claims, staff, reason="Co-published.", **scope)
    db.run(record_check, staff, matches={"Salt Road": True}, **scope)
    options = LetterOptions(cites_list=True)
    db.run(campaigns.set_letter_options, staff, options=options, issuers=scenario.member_ids[:2], **scope)
    return PublicLetter(scenario, open_test_installation(tmp_path / "installation"))


def test_supplement_names_remaining_issuers_and_omits_a_comparison_without_matches(database, tmp_path):
    issued = issue_joint_letter(tmp_path)
    issued.scenario.withdraw(1)
    submit(issued.scenario, 4, "Paper Kite")
    pdf, text = issued.read_pdf(issued.issue_supplement(3, 4))
    assert "Paper Kite" in text
    assert "Twin Harbours" not in text + issued.read_pdf(issued.letter)[1]
    assert "Company 1" not in text
    assert "issued jointly with Company 0, Inc. It is now" in text
    assert "Annex B" not in text
    assert verification.check_upload(pdf, installation=issued.installation).genuine


def test_new_supplement_to_a_letter_in_layout_6_is_short_and_records_no_issuers(
    database, tmp_path, monkeypatch
):
    with monkeypatch.context() as patch:
        patch.setattr(layouts, "CURRENT", 6)
        issued = issue_joint_letter(tmp_path)
    supplement = issued.issue_supplement(4)
    pdf, text = issued.read_pdf(supplement)
    assert "The signatory below has joined our letter" in text
    assert "issuers" not in supplement.editions[0].projection["supplements"]
    assert verification.check_upload(pdf, installation=issued.installation).genuine
