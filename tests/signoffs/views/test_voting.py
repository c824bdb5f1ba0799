"""End-to-end tests of the drafting and voting pages."""

import re

import pytest

from portal import db
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.signoffs.rounds.queries import find_carried_round
from portal.signoffs.tally import current_signoffs
from tests.support.scenario import BOTH_LEVELS, DUE, EXAMPLE, LATER, STRICT
from tests.support.scenarios.voting_site import SIGN, open_vote
from tests.support.sending.staff_pages import read_review_form
from tests.support.sessions import ensure_authenticator, restore_step_up


@pytest.mark.integration
@BOTH_LEVELS
def test_letter_goes_from_brief_to_countersignature_through_pages(site):
    scenario, staff = site.scenario, site.scenario.staff
    response = site.post(staff, f"/campaigns/{scenario.campaign_id}/letters/new", text=EXAMPLE)
    draft_id = re.search(r"/drafts/(\w+)/edit", response.location).group(1)
    assert "一般社団法人架空コンテンツ協会" in site.get(staff, f"/drafts/{draft_id}/edit")
    scenario.letter_id, review = draft_id, f"/drafts/{draft_id}/review"
    fields = read_review_form(site.get(staff, review))
    round_id = site.post(staff, review, **fields, send="1").location.rpartition("/")[2]
    assert "Staff only" not in site.get(staff, f"/campaigns/{scenario.campaign_id}/letters")
    assert "Still needed:" in site.get(staff, f"/rounds/{round_id}")
    page = site.get(site.member(0), f"/rounds/{round_id}/sign")
    assert "株式会社第0社" in page
    assert "第1社" not in page
    for n in range(2):
        receipt = site.post(site.member(n), f"/rounds/{round_id}/sign", **SIGN, corrections="y").location
        page = site.get(site.member(n), receipt)
        assert "Fable Video 2" in page
        assert site.client(site.member(n)).get(receipt + "/receipt.json").json["format"] == "rensho/receipt/1"
        assert site.client(site.member(n)).get(receipt + "/receipt.tlog-proof").status_code == 200
    assert "Close signing now" in site.get(staff, f"/rounds/{round_id}")
    site.post(staff, f"/rounds/{round_id}/close", page=f"/rounds/{round_id}")
    officer = scenario.officers[0]
    page = site.get(officer, f"/rounds/{round_id}")
    for expected in (
        "Countersign",
        "Preview letter (PDF)",
        "2 of 3 signed",
        "Officer 0, President",
        "株式会社第0社",
        'id="your-countersignature"',
    ):
        assert expected in page
    for edition in ("addressee", "public"):
        pdf = site.client(officer).get(f"/rounds/{round_id}/draft/{edition}")
        assert pdf.data.startswith(b"%PDF-")
        assert edition not in pdf.headers["Content-Disposition"]
    assert site.client(site.member(0)).get(f"/rounds/{round_id}/draft/public").status_code == 403
    site.post(officer, f"/rounds/{round_id}/issue", page=f"/rounds/{round_id}", accept_empty_annex="1")
    page = site.get(officer, f"/rounds/{round_id}")
    assert "your-countersignature" not in page
    assert (
        db.read(lambda session, _actor: find_carried_round(session, draft_id), staff).countersigning.state
        == "complete"
    )
    site.get(site.member(0), f"/rounds/{round_id}/sign")
    site.get(staff, f"/drafts/{draft_id}/rounds")
    site.get(staff, f"/rounds/{round_id}")


def test_member_can_read_and_compare_revisions_but_not_edit(site):
    scenario = site.scenario
    view = scenario.publish(change=lambda code, text: text.replace(DUE, LATER))
    first = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).revisions[-1]
    path = f"/revisions/{view.id}"
    assert f"<ins>{LATER}</ins>" in site.get(site.member(0), f"{path}/changes/{first.id}").replace("\n", "")
    site.get(site.member(0), f"/revisions/{first.id}")
    site.get(site.member(0), f"/drafts/{scenario.letter_id}")
    site.get(scenario.staff, f"/drafts/{scenario.letter_id}")
    site.get(site.member(0), path)
    assert site.get(scenario.staff, "/revisions/" + "0" * 32, 404)
    site.get(site.member(0), f"/drafts/{scenario.letter_id}/edit", 403)


@pytest.mark.variation
def test_conflicting_draft_edit_is_rejected_and_both_versions_are_shown(site):
    scenario, path = site.scenario, f"/drafts/{site.scenario.letter_id}/edit"
    copy = db.read(working_copy.get_working_copy, scenario.staff, letter_id=scenario.letter_id)
    texts = {f"text_{code}": draft.text for code, draft in copy.items()}
    versions = {f"version_{code}": str(draft.version) for code, draft in copy.items()}
    site.post(scenario.staff, path, **{**texts, "text_en": texts["text_en"] + "\nMine.\n"}, **versions)
    conflict_page = site.post(
        scenario.staff, path, 409, **{**texts, "text_en": texts["text_en"] + "\nYours.\n"}, **versions
    ).get_data(as_text=True)
    assert "Mine." in conflict_page
    assert "Yours." in conflict_page
    # The form keeps its base version. Overwriting the newer text needs a separate button.
    assert re.search(r'name="version_en"[^>]*value="1"', conflict_page)
    assert 'name="replace" value="en:2"' in conflict_page


@pytest.mark.variation
def test_invalid_draft_or_brief_shows_error_location(site):
    scenario, path = site.scenario, f"/drafts/{site.scenario.letter_id}"
    copy = db.read(working_copy.get_working_copy, scenario.staff, letter_id=scenario.letter_id)
    texts = {"text_en": "nonsense", "text_ja": copy["ja"].text}
    site.post(scenario.staff, f"{path}/edit", **texts, version_en="1", version_ja="1")
    assert "English, line 1" in site.get(scenario.staff, f"{path}/edit")
    page = site.post(
        scenario.staff,
        f"/campaigns/{scenario.campaign_id}/letters/new",
        422,
        text='format = "rensho/brief/1"\nlanguages = 3',
    )
    assert "languages" in page.get_data(as_text=True)


@pytest.mark.integration
def test_incomplete_answer_is_redisplayed_with_error(site):
    round_id = open_vote(site)
    page = site.post(
        site.member(0), f"/rounds/{round_id}/sign", 422, decision="decline", reason="\u202e"
    ).get_data(as_text=True)
    assert "Your answer was not sent." in page
    assert re.search(r'<input[^>]* checked[^>]*value="decline"', page)


@pytest.mark.integration
def test_signing_page_rejects_stale_works_list(site):
    from tests.support.scenario import make_submission

    round_id = open_vote(site)
    path, signatory = f"/rounds/{round_id}/sign", site.member(0)
    old_page = site.get(signatory, path)
    old_digest = re.search(r'name="submission"[^>]*value="([^"]*)"', old_page).group(1)
    site.scenario.submissions[signatory.member_id] = make_submission(9, 2)
    page = site.post(signatory, path, 422, **SIGN, submission=old_digest).get_data(as_text=True)
    assert "Your works list has changed. Check it before answering." in page


@pytest.mark.integration
def test_reservation_withdrawal_return_and_cancellation_work_through_pages(site):
    round_id, staff = open_vote(site), site.scenario.staff
    path = f"/rounds/{round_id}"
    site.post(
        site.member(0),
        f"{path}/sign",
        **{**SIGN, "decision": "approve_with_reservation"},
        section="law",
        reservation="Softer.",
    )
    current = db.read(lambda session, actor: current_signoffs(session, round_id, actor.at), staff)
    (signoff,) = current.values()
    page = site.get(staff, path)
    assert "Softer." in page
    site.post(staff, f"{path}/reservations/{signoff.reservation.id}/answer", page=path, answer="It is soft.")
    assert "It is soft." in site.get(site.member(0), f"{path}/sign")
    site.post(site.member(0), f"{path}/reservations/{signoff.reservation.id}/lift")
    site.post(site.member(0), f"{path}/withdraw")
    for n in range(3):
        site.post(site.member(n), f"{path}/sign", **SIGN)
    site.post(staff, f"{path}/close", page=path)
    officer = site.scenario.officers[0]
    site.post(officer, f"{path}/refuse", page=path, **{"refuse-reason": "A wrong name."})
    assert "A wrong name." in site.get(staff, path)
    next_id = open_vote(site)
    site.post(staff, f"/rounds/{next_id}/cancel", page=f"/rounds/{next_id}", reason="A mistake.")
    assert "A mistake." in site.get(staff, f"/rounds/{next_id}")
    site.get(site.member(0), f"/rounds/{next_id}/sign")


@pytest.mark.integration
@STRICT
def test_signing_page_prompts_for_step_up_when_proof_is_stale(site):
    round_id, signatory = open_vote(site), site.member(0)
    path = f"/rounds/{round_id}/sign"
    ensure_authenticator(signatory.person_id)
    assert 'name="code"' not in site.get(signatory, path)
    restore_step_up(site.app)
    assert 'name="code"' in site.get(signatory, path)
    page = site.post(signatory, path, 422, **SIGN).get_data(as_text=True)
    assert "Confirm your identity" in page
    assert not db.read(
        lambda session, actor: current_signoffs(session, round_id, actor.at), site.scenario.staff
    )


@pytest.mark.integration
def test_member_cannot_access_other_members_receipt_or_countersign_page(site):
    round_id = open_vote(site)
    receipt = site.post(site.member(0), f"/rounds/{round_id}/sign", **SIGN).location
    for path in (receipt, receipt + "/receipt.json", receipt + "/receipt.tlog-proof"):
        assert site.client(site.member(1)).get(path).status_code == 404
    assert site.client(site.member(1)).get(f"/rounds/{round_id}/countersign").status_code == 403
    assert Role.signatory in site.member(1).roles
