"""Staff take works off a signed list, and everyone is told what returning a list does."""

import re
from dataclasses import replace
from datetime import timedelta

import pikepdf
import pytest

from portal import db
from portal.audit import log
from portal.core.errors import Conflict, Forbidden, StaleDataError, ValidationError
from portal.evidence import service as evidence
from portal.letters.verification import service as verification
from portal.rehearsal.scenario import seal_letter
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.signed_works.confirmation import find_unsigned_lists
from portal.signoffs.signed_works.removal import WorksRemoval, preview_removal, remove_works
from portal.works.fields.work import WorkListing
from portal.works.lists.service import get_draft_works, get_works_list, reopen_list
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.reuse import find_last_list, has_own_list, load_reusable_works
from portal.works.submissions.review import list_own_remarks, return_submission, save_work_remark
from portal.works.submissions.service import get_submitted_rows, rows_digest
from tests.signoffs.views.browsing import Tab
from tests.support.audit.contents import extract_text
from tests.support.installations import open_test_installation
from tests.support.queued_mail import list_mail
from tests.support.scenario import build_scenario, start_of_minute
from tests.support.scenarios.works_lists import NEW, OLD, SECRET, TWO_WORKS, edit, get_verdict, run_as, submit
from tests.support.worker import run_jobs

pytestmark = pytest.mark.scenario(now=True, stub_lists=False)


WHOLE_LIST = "The whole list is left out of the letter until it is submitted again."


def get_latest(scenario):
    return db.fetch(get_latest_submission, scenario.campaign_id, scenario.member_ids[0])


def select(scenario, *numbers):
    latest = get_latest(scenario)
    return WorksRemoval(latest.campaign_id, latest.member_id, latest.id, numbers or None)


def remove(scenario, *numbers):
    db.run(remove_works, scenario.staff, removal=select(scenario, *numbers))
    scenario.submissions[scenario.member_ids[0]] = get_latest(scenario)


def review(scenario, use_case, **arguments):
    latest = get_latest(scenario)
    scope = {"campaign_id": latest.campaign_id, "member_id": latest.member_id, "submission_id": latest.id}
    return db.run(use_case, scenario.staff, **scope, **arguments)


def sign_list(scenario, **terms):
    submit(scenario, 0, OLD, SECRET)
    scenario.open(**terms)
    return scenario.sign(0)


def open_page(site, actor, path):
    return Tab(site.client(actor), site.client(actor).get(path, follow_redirects=True))


def open_list(site):
    scenario = site.scenario
    path = f"/campaigns/{scenario.campaign_id}/works/members/{scenario.member_ids[0]}"
    return open_page(site, scenario.staff, path)


def test_removal_keeps_the_signature_and_asks_for_no_other(scenario, schedule):
    receipt = sign_list(scenario)
    remove(scenario, 2)
    run_jobs(scenario.staff.at)
    assert list(schedule()) == [OLD.title]
    assert not db.fetch(find_unsigned_lists, scenario.round, [receipt.signoff])
    assert not list_mail("signoffs/works_replaced")
    ((_address, context),) = list_mail("signoffs/works_removed")
    assert context["titles"] == [SECRET.title]
    assert db.fetch(log.find_entry_time, "works:list:shortened", get_latest(scenario).id)
    assert db.fetch(has_own_list, scenario.campaign_id, scenario.member_ids[0])
    assert get_latest(scenario).digest == rows_digest([replace(OLD, consent=WorkListing.public)])


@pytest.mark.parametrize(("numbers", "kept"), [((2,), [OLD.title]), ((), [])])
def test_removed_work_does_not_return_when_sent_again_or_reused(scenario, schedule, numbers, kept):
    sign_list(scenario)
    remove(scenario, *numbers)
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="One more point.")
    scenario.open()
    assert verify_receipt(scenario.sign(0).document)
    assert list(schedule()) == kept
    last = db.fetch(find_last_list, "another case", scenario.member_ids[:1])
    reused = db.fetch(load_reusable_works, last, WorkListing.public) if last else []
    assert [row.title for row in reused] == kept


@pytest.mark.integration
@pytest.mark.parametrize(
    ("numbers", "kept"), [((2,), [OLD]), pytest.param((), [], marks=pytest.mark.variation)]
)
def test_letter_lacks_the_removed_work_and_verifies_offline(scenario, tmp_path, numbers, kept):
    installation = open_test_installation(tmp_path / "installation")
    receipt = sign_list(scenario)
    scenario.carry(1, 2)
    remove(scenario, *numbers)
    scenario.countersign()
    issue = seal_letter(scenario.staff, scenario.letter_id, installation)
    db.run(log.sign_checkpoint, scenario.staff, installation.log_key)
    proof = db.fetch(verification.get_log_proof, issue.id)
    for edition in issue.editions:
        (path := tmp_path / "letter.pdf").write_bytes(installation.files.get(edition.file_digest))
        keys = {"certificate": installation.sealer.pem(), "vkey": installation.log_key.vkey}
        assert verification.check_file_offline(path, **keys, proof=proof).genuine
        with pikepdf.open(path) as pdf:
            files = [attachment.get_file().read_bytes() for attachment in pdf.attachments.values()]
        text = extract_text(path.read_bytes()) + b"".join(files).decode(errors="replace")
        assert [row for row in (OLD, SECRET) if row.title in text] == kept
        assert set(re.findall(r'"works":(\d+)', text)) <= {str(len(kept))}
    stored = db.read(signoffs.get_receipt, scenario.staff, signoff_id=receipt.signoff.id)
    assert (stored.signoff.act, stored.signoff.works) == (receipt.signoff.act, 2)
    assert verify_receipt(stored.document)


def test_signer_restores_a_work_by_adding_it_and_signing_again(scenario, schedule):
    sign_list(scenario)
    remove(scenario)
    submit(scenario, 0, SECRET)
    scenario.sign(0)
    assert list(schedule()) == [SECRET.title]


def test_unsubmitted_changes_are_neither_shown_nor_submitted(scenario, schedule):
    sign_list(scenario)
    edit(scenario, 0, NEW, SECRET, OLD)
    assert preview_removal(scenario.staff, select(scenario, 2)).titles == [SECRET.title]
    remove(scenario, 2)
    assert list(schedule()) == [OLD.title]
    assert [row.title for row in review(scenario, get_submitted_rows)] == [OLD.title]
    assert [row.title for row in run_as(scenario, 0, get_draft_works)] == [NEW.title, OLD.title]
    saved = run_as(scenario, 0, get_works_list)
    assert (saved.state, saved.count, saved.undoable) == ("draft", 2, False)


@pytest.mark.variation
def test_list_that_is_open_for_editing_stays_submitted(scenario):
    sign_list(scenario)
    run_as(scenario, 0, reopen_list, stays_submitted=True)
    remove(scenario, 1)
    assert get_latest(scenario).state == "submitted"


@pytest.mark.variation
@pytest.mark.both_databases
def test_returned_list_keeps_its_state_and_review_notes(scenario):
    sign_list(scenario)
    review(scenario, save_work_remark, number=2, text="The year?")
    review(scenario, return_submission, reason="")
    remove(scenario, 1)
    (note,) = run_as(scenario, 0, list_own_remarks)
    assert (note.title, note.answered, get_latest(scenario).state) == (SECRET.title, False, "returned")


def test_removal_ends_at_the_first_countersignature(scenario, schedule):
    submit(scenario, 0, OLD, SECRET, NEW)
    scenario.open(officers_needed=2)
    scenario.carry()
    remove(scenario, 2)
    scenario.countersign()
    with pytest.raises(Conflict, match="until the letter is countersigned"):
        remove(scenario, 1)
    assert set(schedule()) == {OLD.title, NEW.title}


def test_removal_needs_a_signature_staff_and_the_list_that_was_shown(scenario):
    submit(scenario, 0, OLD, SECRET)
    scenario.open()
    with pytest.raises(Conflict):
        remove(scenario, 1)
    scenario.sign(0)
    shown = select(scenario, 1)
    for actor in (scenario.officers[0], scenario.signatories[scenario.member_ids[0]]):
        with pytest.raises(Forbidden):
            preview_removal(actor, shown)
        with pytest.raises(Forbidden):
            db.run(remove_works, actor, removal=shown)
    for numbers in ((), (0,), (1, 3)):
        with pytest.raises(ValidationError):
            db.run(remove_works, scenario.staff, removal=replace(shown, numbers=numbers))
    remove(scenario, 1)
    with pytest.raises(StaleDataError):
        db.run(remove_works, scenario.staff, removal=shown)


def test_strict_letter_allows_no_removal(database):
    strict = build_scenario(at=start_of_minute(), assurance="strict")
    strict.submissions.clear()
    sign_list(strict, requests=False, deadline=strict.staff.at + timedelta(days=7))
    with pytest.raises(Conflict, match="Standard"):
        remove(strict, 1)


@pytest.mark.variation
@pytest.mark.parametrize(("closes", "effect"), [(False, "no longer be met"), (True, "stays valid")])
def test_preview_gives_the_effect_on_the_quorum_and_stores_nothing(scenario, closes, effect):
    sign_list(scenario, rule={"condition": TWO_WORKS})
    if closes:
        db.run(close_round, scenario.staff, round_id=scenario.round.id)
    (message,) = preview_removal(scenario.staff, select(scenario, 2)).effects
    assert effect in message.render("en")
    assert (get_latest(scenario).count, get_verdict(scenario).reached) == (2, True)
    remove(scenario, 2)
    assert get_verdict(scenario).reached is closes


@pytest.mark.variation
def test_preview_shows_the_passages_and_exhibits_that_keep_the_title(scenario):
    exhibit = db.fetch(evidence.load_exhibits, scenario.campaign_id)[0]
    title = f"Clip like “{SECRET.title}”"
    db.run(evidence.edit_exhibit, scenario.staff, exhibit_id=exhibit.id, title={"en": title})
    scenario.publish(change=lambda _code, text: f"{text}\n\nSee “{SECRET.title}”.")
    sign_list(scenario)
    preview = preview_removal(scenario.staff, select(scenario, 2))
    assert {number for number, _passage in preview.mentions} == {None, exhibit.number}
    assert preview_removal(scenario.staff, select(scenario, 1)).mentions == preview.effects == []


@pytest.mark.integration
@pytest.mark.parametrize("numbers", [["2"], pytest.param(["1", "2"], marks=pytest.mark.variation)])
def test_secretary_goes_from_status_and_company_and_officer_are_told(lists_site, scenario, numbers):
    sign_list(scenario)
    status = open_page(lists_site, scenario.staff, f"/rounds/{scenario.round.id}")
    page = status.open(status.html.xpath("//a[.='2 works']/@href")[0])
    assert "Select the works to remove." in page.press("Remove selected works").html.text_content()
    preview = page.press("Remove selected works", work=numbers)
    assert SECRET.title in preview.text
    done = preview.press("Remove 1 work" if len(numbers) == 1 else "Remove 2 works", work=numbers)
    assert "Works removed by the association" in done.text
    for path in (f"/campaigns/{scenario.campaign_id}/works", f"/rounds/{scenario.round.id}/sign"):
        text = open_page(lists_site, lists_site.member(0), path).text
        assert "by the association" in text
        assert not re.search("not signed this version|Sign again to confirm|only once your company", text)
    assert SECRET.title in text
    scenario.carry(1, 2)
    text = open_page(lists_site, scenario.officers[0], status.path).text
    assert re.search(f"Staff removed works from the list that .* signed.*{SECRET.title}", text)
    assert "has not signed its changed list" not in text


@pytest.mark.integration
def test_returning_says_that_the_whole_list_is_left_out(lists_site, scenario):
    sign_list(scenario)
    page = open_list(lists_site)
    assert WHOLE_LIST in page.text
    assert WHOLE_LIST in page.press("Return list", reason="Delete one.").text
    assert all(context["is_left_out"] for _address, context in list_mail("works/returned"))
    for is_edited in (False, True):
        if is_edited:
            edit(scenario, 0, OLD)
        for path in (f"/campaigns/{scenario.campaign_id}/works", f"/rounds/{scenario.round.id}/sign"):
            text = open_page(lists_site, lists_site.member(0), path).text
            assert WHOLE_LIST in text
            assert "Works left out of the letter" not in text


@pytest.mark.integration
def test_list_page_offers_only_what_can_change_the_letter(lists_site, scenario):
    sign_list(scenario)
    scenario.carry(1, 2)
    scenario.countersign()
    text = open_list(lists_site).text
    assert ("Remove selected works" in text, "Return list" in text) == (False, True)
    scenario.freeze()
    assert "Return list" not in open_list(lists_site).text
