"""A letter lists the signed works, less any that their owners removed, and every change is displayed."""

import hashlib
from dataclasses import replace

import pytest
from lxml import html

from portal import db
from portal.core.digest import digest_of
from portal.core.errors import StaleDataError
from portal.evidence import service as evidence
from portal.signoffs.models import RoundSnapshot
from portal.signoffs.rounds.freezing import freeze_for_issue
from portal.signoffs.signed_works.entries import _describe_work, list_entries, list_returned
from portal.works.claim_rules import NOT_OURS
from portal.works.claims.service import answer_claims, mark_joint
from portal.works.dto import ScheduleRow
from portal.works.fields.work import WorkListing
from portal.works.lists.service import reopen_list
from portal.works.submissions.review import return_submission
from tests.support.client import hidden_fields
from tests.support.queued_mail import list_mail
from tests.support.scenarios.corrections import add_second_staff_user, amend
from tests.support.scenarios.works_lists import (
    NEW,
    OLD,
    SECRET,
    TWO_WORKS,
    edit,
    get_verdict,
    list_claim_keys,
    run_as,
    share,
    submit,
)
from tests.support.signoffs.rounds import OUTSIDER, run_round_jobs, send_for_signature
from tests.support.worker import run_jobs

pytestmark = pytest.mark.scenario(now=True, stub_lists=False)


def test_removed_work_is_omitted_and_added_work_needs_new_signature(scenario, schedule):
    submit(scenario, 0, OLD, SECRET)
    scenario.open()
    scenario.sign(0)
    edit(scenario, 0, OLD, NEW)
    assert list(schedule()) == [OLD.title]
    submit(scenario, 0, OLD, NEW)
    assert list(schedule()) == [OLD.title]
    scenario.sign(0)
    assert list(schedule()) == [OLD.title, NEW.title]


@pytest.mark.variation
@pytest.mark.usefixtures("layout_9")
def test_removed_work_title_is_redacted_from_exhibits(scenario, draft_record):
    exhibit = db.read(
        lambda session, _actor: evidence.load_exhibits(session, scenario.campaign_id), scenario.staff
    )[0]
    db.run(
        evidence.edit_exhibit,
        scenario.staff,
        exhibit_id=exhibit.id,
        title={"en": f"Clip like “{SECRET.title}”"},
    )
    submit(scenario, 0, OLD, SECRET)
    scenario.open()
    scenario.sign(0)
    assert not draft_record()[0]["redacted"].get("public")
    submit(scenario, 0, OLD)
    assert [exhibit.number, "title"] in draft_record()[0]["redacted"]["public"]


def test_later_works_list_can_only_restrict_signed_list(scenario, schedule):
    submit(scenario, 0, replace(OLD, title_ja="旧作"), SECRET, replace(NEW, consent=WorkListing.addressee))
    scenario.open()
    scenario.sign(0)
    withheld = replace(OLD, published="2021", consent=WorkListing.withheld)
    submit(scenario, 0, withheld, replace(SECRET, title="Secret Pla"), NEW)
    listed = [(work.title, work.consent, work.titles, work.year) for work in schedule().values()]
    assert listed == [(OLD.title, "withheld", {}, None), (NEW.title, "addressee", {}, 2020)]


@pytest.mark.integration
def test_changed_works_list_prompts_new_signature_and_delays_auto_close(lists_site, scenario):
    submit(scenario, 2, OLD, SECRET)
    send_for_signature(scenario)
    for member in range(3):
        scenario.sign(member)
    submit(scenario, 2, OLD)
    run_jobs(scenario.staff.at)
    assert OUTSIDER in [recipient for recipient, _ in list_mail("signoffs/works_replaced")]
    assert run_round_jobs(scenario) == "open"
    path, signatory = f"/rounds/{scenario.round.id}", lists_site.member(2)
    assert "signature covers submission 1 of its list (2 works)" in lists_site.get(signatory, f"{path}/sign")
    assert (
        "Review the list and sign again" in lists_site.client(signatory).get("/", follow_redirects=True).text
    )
    assert "List changed after signing</strong>: The signature covers 2 works." in lists_site.get(
        scenario.staff, path
    )
    scenario.sign(2)
    assert run_round_jobs(scenario) == "carried"


@pytest.mark.integration
@pytest.mark.parametrize("change", [edit, submit])
def test_everyone_is_told_which_titles_an_unsigned_rename_leaves_out(lists_site, scenario, change):
    submit(scenario, 2, OLD, SECRET)
    send_for_signature(scenario)
    for member in range(3):
        scenario.sign(member)
    change(scenario, 2, OLD, NEW)
    assert run_round_jobs(scenario) == "open"
    path = f"/rounds/{scenario.round.id}"

    def read(reader, url, *, sees_new=True):
        page = lists_site.get(reader, url)
        assert f"Removed or changed after signing: {SECRET.title}" in page
        assert (f"New titles that are not signed: {NEW.title}" in page) == (NEW.title in page) == sees_new
        return page

    page = read(lists_site.member(2), f"/campaigns/{scenario.campaign_id}/works")
    assert "Works left out of the letter" in page
    assert "Sign again" in page
    assert "Submit list" not in page
    assert "Your list has been submitted" not in page
    read(scenario.staff, path, sees_new=change is submit)
    scenario.carry(0)
    read(scenario.officers[0], path, sees_new=change is submit)
    scenario.countersign()
    scenario.freeze()
    page = read(lists_site.member(2), f"{path}/sign")
    assert "may be listed publicly" not in page
    assert "You have not submitted" not in page


@pytest.mark.integration
def test_reopened_list_is_not_shown_as_returned_and_keeps_its_listing(lists_site, scenario):
    submit(scenario, 0, OLD)
    scenario.open()
    scenario.sign(0)
    run_as(scenario, 0, reopen_list)
    path, lists = f"/rounds/{scenario.round.id}", f"/campaigns/{scenario.campaign_id}/works"
    status = lists_site.get(scenario.staff, path)
    assert "Reopened by the company" in status
    assert "List changed after signing" not in status
    overview = html.fromstring(lists_site.get(scenario.staff, lists))
    assert "Returned" not in overview.xpath("string(//tbody)")
    assert "Returned" not in lists_site.get(scenario.staff, overview.xpath("//tbody//th/a/@href")[0])
    form = html.fromstring(lists_site.get(lists_site.member(0), f"{lists}/submit"))
    assert form.xpath("//input[@name='consent'][@checked]/@value") == ["public"]
    assert "Submitting is not signing" in form.text_content()


@pytest.mark.integration
def test_work_deleted_before_signing_is_not_reported_as_added(lists_site, scenario):
    submit(scenario, 0, OLD)
    scenario.open()
    edit(scenario, 0)
    scenario.submissions.clear()
    scenario.carry()
    page = lists_site.get(scenario.officers[0], f"/rounds/{scenario.round.id}")
    assert "signed without a list" in page
    assert "added or renamed" not in page


@pytest.mark.variation
def test_changed_list_warning_stays_during_an_objection_period(lists_site, scenario):
    submit(scenario, 2, OLD, SECRET)
    send_for_signature(scenario)
    scenario.sign(2)
    submit(scenario, 2, OLD)
    amend(scenario, actor=add_second_staff_user(scenario.staff.at))
    assert "List changed after signing" in lists_site.get(scenario.staff, f"/rounds/{scenario.round.id}")


@pytest.mark.variation
def test_resubmitting_identical_works_list_sends_no_request_to_sign_again(scenario):
    submit(scenario, 0, OLD)
    scenario.open()
    scenario.sign(0)
    submit(scenario, 0, OLD)
    run_jobs(scenario.staff.at)
    assert not list_mail("signoffs/works_replaced")


@pytest.mark.integration
def test_removed_works_count_for_the_quorum_only_if_removed_after_closing(lists_site, scenario, schedule):
    submit(scenario, 0, OLD, SECRET)
    scenario.open(TWO_WORKS)
    scenario.sign(0)
    submit(scenario, 0, OLD, NEW)
    assert not get_verdict(scenario).reached
    scenario.carry(0)
    submit(scenario, 0, OLD)
    assert list(schedule()) == [OLD.title]
    assert "fewer works than the quorum rule requires" in lists_site.get(
        scenario.officers[0], f"/rounds/{scenario.round.id}"
    )
    scenario.countersign()
    submit(scenario, 0, OLD, NEW)
    assert list(schedule()) == [OLD.title]  # The officer signed without it.
    assert scenario.freeze().verdict.reached


def test_works_list_submitted_after_closing_does_not_change_schedule(scenario, schedule):
    submit(scenario, 0, OLD, NEW)
    scenario.open(TWO_WORKS)
    scenario.sign(2, "decline", reason="No.")
    scenario.carry(0)
    scenario.countersign()
    submit(scenario, 2, OLD)
    assert list(schedule()) == [OLD.title, NEW.title]


@pytest.mark.variation
def test_claim_answered_after_closing_does_not_add_work_in_layout_8(scenario, schedule, monkeypatch):
    monkeypatch.setattr("portal.core.letter.layouts.CURRENT", 8)
    for member in (0, 1):
        submit(scenario, member, OLD)
    run_as(scenario, 0, mark_joint, keys=list_claim_keys(scenario, 0))
    scenario.open("1")
    scenario.carry(0)
    run_as(scenario, 1, answer_claims, keys=list_claim_keys(scenario, 1), answer=NOT_OURS)
    assert not schedule()


@pytest.mark.variation
def test_removing_a_disputed_work_before_closing_ends_the_dispute(scenario, schedule):
    submit(scenario, 0, OLD)
    submit(scenario, 1, OLD, NEW)
    run_as(scenario, 0, mark_joint, keys=list_claim_keys(scenario, 0))
    scenario.open()
    scenario.sign(0)
    scenario.sign(1)
    submit(scenario, 1, NEW)
    assert schedule()[OLD.title].owners == (scenario.member_ids[0],)


@pytest.mark.variation
def test_a_signatory_can_disclaim_a_work_after_closing(scenario, schedule):
    share(scenario, OLD)
    scenario.open()
    scenario.carry()
    run_as(scenario, 1, answer_claims, keys=list_claim_keys(scenario, 1), answer=NOT_OURS)
    assert not any(scenario.member_ids[1] in work.owners for work in schedule().values())


@pytest.mark.integration
def test_signatory_and_works_changes_must_be_reviewed_before_countersign_and_issue(lists_site, scenario):
    submit(scenario, 0, OLD, SECRET)
    scenario.open()
    scenario.carry()
    officer, path = scenario.officers[0], f"/rounds/{scenario.round.id}"
    outdated = hidden_fields(lists_site.get(officer, path))
    scenario.withdraw(2)
    assert (
        "Company 2, Inc. is no longer included"
        in lists_site.client(officer).post(f"{path}/issue", data=outdated).text
    )
    current = hidden_fields(lists_site.get(officer, path))
    for name in ("entries", "changes"):
        incomplete = {key: value for key, value in current.items() if key != name}
        assert lists_site.client(officer).post(f"{path}/issue", data=incomplete).status_code == 422
    scenario.countersign()
    path = f"/letters/{scenario.letter_id}/issue"
    page = lists_site.get(scenario.staff, path)
    assert "Changes since countersigning" not in page
    edit(scenario, 0, OLD)
    response = lists_site.client(scenario.staff).post(path, data=hidden_fields(page))
    assert "the works listed for Company 0, Inc. have changed" in response.text
    assert SECRET.title in response.text.partition("Changes since countersigning")[2]
    assert SECRET.title in lists_site.get(scenario.staff, f"/rounds/{scenario.round.id}")
    with pytest.raises(StaleDataError):
        db.run(freeze_for_issue, scenario.staff, letter_id=scenario.letter_id, changes_digest="")
    shown = hidden_fields(response.text)["changes"]
    db.run(freeze_for_issue, scenario.staff, letter_id=scenario.letter_id, changes_digest=shown)


def carry_with_returned_list(scenario, **terms):
    submit(scenario, 0, OLD)
    submit(scenario, 1, NEW)
    scenario.open(**terms)
    scenario.carry()
    submission = scenario.submissions[scenario.member_ids[0]]
    scope = {"campaign_id": scenario.campaign_id, "member_id": submission.member_id}
    db.run(return_submission, scenario.staff, **scope, submission_id=submission.id, reason="Check it.")
    return submission.id


def test_returned_list_is_left_out_until_it_is_submitted_again(scenario, schedule):
    carry_with_returned_list(scenario)
    assert list(schedule()) == [NEW.title]
    edit(scenario, 0, OLD, SECRET)
    assert list(schedule()) == [NEW.title]
    submit(scenario, 0, OLD)
    assert set(schedule()) == {OLD.title, NEW.title}


@pytest.mark.integration
@pytest.mark.parametrize("includes", [False, True])
def test_returned_list_is_included_only_by_the_officers_choice(lists_site, scenario, schedule, includes):
    submission_id = carry_with_returned_list(scenario, officers_needed=2)
    client, path = lists_site.client(scenario.officers[0]), f"/rounds/{scenario.round.id}"
    page = client.get(path).text
    assert "It is left out unless you include it." in page
    assert f'name="include_list" value="{submission_id}">' in page
    form = hidden_fields(page)
    assert client.post(f"{path}/issue", data=form | {"include_list": "other"}).status_code == 422
    form |= {"include_list": submission_id} if includes else {}
    assert client.post(f"{path}/issue", data=form).status_code == 303
    assert (OLD.title in schedule()) == includes
    assert ("An officer chose to include it." in client.get(path).text) == includes


@pytest.mark.parametrize(("release", "is_kept"), [("0.1", True), ("0.5", True), ("0.6", False)])
def test_returned_list_stays_as_the_first_officer_saw_it(scenario, schedule, monkeypatch, release, is_kept):
    def init_old_snapshot(row, *, content, **key):
        del content["keeps_returned_lists"], content["basis"]["is_as_signed"]
        if release == "0.6":
            content["basis"]["is_as_signed"] = False  # The letter was sent in an earlier layout.
        init_snapshot(row, content=content, **key)

    init_snapshot = RoundSnapshot.__init__
    carry_with_returned_list(scenario, officers_needed=2)
    with monkeypatch.context() as patch:
        patch.setattr(RoundSnapshot, "__init__", init_old_snapshot)
        if release == "0.1":
            patch.setattr("portal.signoffs.countersigning.service.take_snapshot", lambda *_: None)
        scenario.countersign(0)
    assert bool(db.fetch(list_returned, scenario.round, scenario.staff.at)) != is_kept
    scenario.countersign(1)
    assert (OLD.title in schedule()) == is_kept


@pytest.mark.integration
def test_signer_whose_list_is_still_a_draft_is_asked_to_sign_again(lists_site, scenario):
    scenario.open()
    scenario.sign(0)
    edit(scenario, 0, OLD)
    page = lists_site.get(lists_site.member(0), f"/rounds/{scenario.round.id}/sign")
    assert "Sign again to include it." in page
    assert "will cover the" not in page


@pytest.mark.parametrize(("layout", "ending"), [(7, ")"), (8, ", url='https://films.example/1')")])
def test_countersigning_page_hashes_a_work_as_the_release_of_its_layout_did(layout, ending):
    row = ScheduleRow(
        owners=("m1",),
        title="Salt",
        titles={},
        kind="film",
        year=2020,
        identifiers=(),
        consent=WorkListing.public,
        url="https://films.example/1",
    )
    assert _describe_work(row, {"layout": layout}) == (
        "ScheduleRow(owners=('m1',), title='Salt', titles={}, kind='film', year=2020, identifiers=(), "
        "consent=<WorkListing.public: 'public'>, has_absent_owner=False, creators=(), "
        f"in_published_list=False{ending}"
    )


@pytest.mark.parametrize("consent", [WorkListing.addressee, WorkListing.withheld])
def test_countersigning_page_confirms_no_guess_at_a_withheld_title(scenario, consent):
    submit(scenario, 0, replace(SECRET, consent=consent))
    scenario.open()
    scenario.sign(0)
    view = scenario.now()
    (entry,) = db.fetch(list_entries, view, scenario.staff.at)
    row = ScheduleRow(
        owners=(entry.line.member_id,),
        title=SECRET.title,
        titles={},
        kind="film",
        year=2020,
        identifiers=(),
        consent=consent,
    )
    guess = hashlib.sha256(_describe_work(row, view.frame).encode()).hexdigest()
    is_confirmed = digest_of([entry.signoff.consents.as_json()["listing"], guess]).startswith(
        entry.digests[2]
    )
    assert is_confirmed == (consent != WorkListing.withheld)
