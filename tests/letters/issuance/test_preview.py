"""The draft preview has the real pages, but cannot be mistaken for an issued letter."""

import re

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit.models import LogEntry
from portal.core.errors import Conflict, Forbidden, NotFound
from portal.letters.issuance import preview
from portal.letters.issuance import service as issuance
from portal.letters.models import Edition, Issue
from portal.letters.verification import service as verification
from portal.signoffs.countersigning.service import return_letter_to_drafting
from portal.tasks import service as tasks
from portal.tasks.runner import make_run_handler
from tests.support.pdf.poppler import extract_pdf_pages
from tests.support.scenario import CONSENTS
from tests.support.scenarios.corrections import amend, submit_objection

EDITIONS = ("addressee", "public")


def page_texts(pdf):
    """Return the text of each page, with white space collapsed."""
    return [" ".join(page.split()) for page in extract_pdf_pages(pdf)]


def render_preview(scenario, installation, edition="addressee", actor=None):
    result = preview.render_draft(
        actor or scenario.staff, round_id=scenario.round.id, edition=edition, installation=installation
    )
    return result.pdf


def count_rows(database):
    """Count the rows of the tables that a preview must not change."""
    with database.sessions() as session:
        return [
            session.scalar(sa.select(sa.func.count()).select_from(model))
            for model in (LogEntry, Issue, Edition)
        ]


@pytest.mark.integration
@pytest.mark.parametrize("edition", EDITIONS)
def test_every_preview_page_is_marked_as_a_draft_in_both_languages(scenario, installation, edition):
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    pages = page_texts(render_preview(scenario, installation, edition))
    assert len(pages) > 4
    for page in pages:
        assert "草案 / DRAFT" in page
        assert "This is not a letter" in page
        assert "DRAFT DRAFT" not in page
        assert "正式な書面ではありません" in page
    full_text = " ".join(pages)
    assert "株式会社第0社" in full_text
    assert "Officer 0" in full_text
    assert "FCA-" not in full_text  # no reference
    assert "/verify" not in full_text


@pytest.mark.integration
def test_preview_matches_the_issued_letter_except_number_signature_and_watermark(scenario, installation):
    """What officers see before they sign is what is issued afterwards, page by page."""
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    before = page_texts(render_preview(scenario, installation))
    issue = scenario.reserve(installation)
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    with db.get_database().readers() as session:
        digest = session.scalar(sa.select(Edition.file_digest).where(Edition.edition == "addressee"))
    after = page_texts(installation.files.get(digest))
    assert len(before) == len(after)

    def body(page):
        stamp = r"草案 / DRAFT|This is not a letter\..*?no seal\.|正式な書面ではありません。.*?ありません。"
        line = r"Unsealed draft.*?change\.|Verify \S+ at \S+|20\d\d年\S+ \d\d:\d\d.*?あります。|本書\s*（FCA.*?/verify/\S+"
        reference = rf"{issue.reference}|Our reference:"
        signature = r"Signed electronically|電磁的方法により署名|Officer 0|\d+ \w+ 20\d\d|20\d\d年\d+月\d+日"
        return re.sub(r"\s+", "", re.sub(f"{line}|{stamp}|{reference}|{signature}", "", page))

    for old, new in zip(before, after, strict=True):
        assert sorted(body(old)) == sorted(body(new))  # The watermark changes Poppler's reading order.


@pytest.mark.integration
def test_preview_reflects_the_current_answers_during_the_vote(scenario, installation):
    scenario.open("unanimity")
    assert "The members that sign will be listed here." in " ".join(
        page_texts(render_preview(scenario, installation))
    )
    scenario.sign(0)
    scenario.sign(1, consents={**CONSENTS, "naming": "addressee"})
    addressee, public = (
        " ".join(page_texts(render_preview(scenario, installation, edition))) for edition in EDITIONS
    )
    assert "Signatories (2)" in addressee
    assert "株式会社第1社" in addressee
    assert "Signatories (2, including 1 not named here)" in public
    assert "株式会社第1社" not in public
    scenario.withdraw(0)
    assert "株式会社第0社" not in " ".join(page_texts(render_preview(scenario, installation)))


@pytest.mark.integration
def test_verifying_a_preview_reports_a_draft_and_stores_nothing(scenario, installation):
    scenario.open("2/3")
    scenario.carry(0, 1)
    before = count_rows(db.get_database())
    for edition in EDITIONS:
        result = verification.check_upload(
            render_preview(scenario, installation, edition), installation=installation
        )
        assert not result.genuine
        assert result.verdict.finding == "draft"
        assert result.verdict.message.render("en").startswith("This file is marked as a draft.")
        assert result.entry is None
    assert count_rows(db.get_database()) == before  # nothing is registered, numbered or logged


def test_preview_is_rejected_for_ended_votes_unknown_editions_and_members(scenario, installation):
    scenario.open("2/3")
    scenario.carry(0, 1)
    db.run(
        return_letter_to_drafting,
        scenario.officers[0],
        round_id=scenario.round.id,
        reason="The second demand is too wide.",
    )
    with pytest.raises(Conflict, match="This revision will not be issued"):
        render_preview(scenario, installation)
    scenario.open("2/3")
    with pytest.raises(NotFound):
        render_preview(scenario, installation, "secret")
    with pytest.raises(Forbidden):
        render_preview(scenario, installation, actor=scenario.signatories[scenario.member_ids[0]])
    scenario.carry(0, 1)
    scenario.countersign()
    scenario.reserve(installation)
    with pytest.raises(Conflict, match="already has a reference number"):
        render_preview(scenario, installation)


@pytest.mark.integration
def test_preview_does_not_wait_for_the_officer_to_keep_a_passage(scenario, installation):
    scenario.publish(change=lambda _code, text: f"{text}\n\nCompany 2, Inc. agrees.\n")
    scenario.open("2/3")
    scenario.carry(0, 1)
    assert render_preview(scenario, installation).startswith(b"%PDF")


@pytest.mark.integration
def test_preview_can_be_rendered_as_a_background_task(scenario, installation):
    scenario.open("2/3")
    scenario.carry(0, 1)
    actor = scenario.staff
    assert db.read(preview.count_listed_works, actor, round_id=scenario.round.id) == 6
    task_id = db.run(preview.enqueue_draft, actor, round_id=scenario.round.id, edition="public")
    assert db.run(preview.enqueue_draft, actor, round_id=scenario.round.id, edition="public") == task_id
    make_run_handler({preview.DRAFT_TASK: preview.make_draft_handler(installation)})(
        actor, {"errand_id": task_id}
    )
    file = db.read(tasks.get_task_file, actor, task_id=task_id)
    assert file.name.startswith("Draft Request ")
    assert "草案 / DRAFT" in page_texts(installation.passing.get(file.digest))[0]


@pytest.mark.integration
def test_preview_during_an_objection_period_names_the_signatures_that_will_count(scenario, installation):
    scenario.open("2/3")
    for member, allows_corrections in enumerate((True, True, False)):
        scenario.sign(member, consents={**CONSENTS, "corrections": allows_corrections})
    amend(scenario)
    submit_objection(scenario, 1)

    text = " ".join(page_texts(render_preview(scenario, installation)))

    assert [f"株式会社第{member}社" in text for member in range(3)] == [True, False, False]
