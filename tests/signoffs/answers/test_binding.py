"""A sign-off is bound to what was displayed: the letter's frozen cover data (the frame), the reply and the seat."""

import re
from dataclasses import replace

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, StaleDataError
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.evidence import service as evidence
from portal.letters.issuance import snapshot
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from portal.members.seats.service import end_seat, list_active_seats
from portal.notifications.content.rendering import render_email
from portal.signoffs import service as signoffs
from portal.signoffs.answers.reservations import answer_reservation, lift_reservation
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.rounds.closing import abandon_letter, cancel_round, close_round_if_due
from portal.signoffs.rounds.frame import digest_frame
from portal.signoffs.tally import current_signoffs
from tests.support.installations import open_test_installation
from tests.support.notifications.queue import MAIL
from tests.support.scenario import AT, DUE, LATER
from tests.support.scenarios.voting_site import SIGN, open_vote
from tests.support.sessions import restore_step_up

OTHER_ADDRESSEE = "Somebody Else Entirely, Inc."


def edit_campaign(scenario):
    """Change the campaign's addressee and signatory order."""
    campaign = db.read(campaigns.get_campaign, scenario.staff, scenario.campaign_id)
    db.run(
        campaigns.update_campaign,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        title=campaign.title,
        summary=campaign.summary,
        addressee={"names": {"en": OTHER_ADDRESSEE, "ja": OTHER_ADDRESSEE}},
        is_same_recipient=False,
        order_rule="alphabetical",
    )


def add_exhibit(scenario, folder, title, **details):
    db.run(
        evidence.add_exhibit,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        title={"en": title, "ja": title},
        captured_at=scenario.staff.at,
        data=title.encode(),
        file_name="capture.txt",
        files=FileStore(FolderBackend(folder)),
        **details,
    )


# --- The frame ---


@pytest.mark.variation
def test_issued_record_ignores_campaign_changes_made_after_vote_opened(scenario, tmp_path, monkeypatch):
    monkeypatch.setattr(snapshot, "_collect_works", lambda *_: [])  # Works are stubbed.
    add_exhibit(scenario, tmp_path, "First", prompt="a witch", product="Reel 2", work="Cloud Story")
    opened = scenario.open()
    edit_campaign(scenario)
    add_exhibit(scenario, tmp_path, "Second")
    assert scenario.now().frame == opened.frame
    scenario.carry()
    scenario.countersign()
    installation = open_test_installation(tmp_path / "installation")
    frozen = scenario.freeze()
    assert frozen.frame_digest == digest_frame(frozen.frame) == opened.frame_digest
    record = db.read(snapshot.build_reviewed_record, scenario.staff, frozen, installation)[0]
    assert record["addressee"]["names"]["en"] == "Example Motion Labs, Inc."
    assert record["order"]["rule"] == "gojuon"
    titles = [exhibit["title"]["en"] for exhibit in record["exhibits"]]
    assert (titles[-1], "Second" in titles) == ("First", False)
    details = [record["exhibits"][-1][key] for key in ("prompt", "product_version", "work")]
    assert details == ["a witch", "Reel 2", "Cloud Story"]
    assert OTHER_ADDRESSEE not in str(record)


@pytest.mark.variation
def test_signoff_and_countersignature_record_displayed_frame_digest(scenario):
    scenario.open()
    document = scenario.sign(0).document
    assert document["act"]["shown"]["frame"] == scenario.round.frame_digest
    assert verify_receipt(document)
    frame = {**document["frame"], "order": "alphabetical"}
    assert not verify_receipt({**document, "frame": frame})
    scenario.carry()
    scenario.countersign()
    with db.get_database().readers() as session:
        (action,) = session.scalars(sa.select(db.Base.metadata.tables["countersignature"].c.act)).all()
    assert action["shown"] == {
        "revision": scenario.round.revision_digest,
        "frame": scenario.round.frame_digest,
    }


def test_signing_or_countersigning_with_wrong_frame_digest_is_rejected(scenario):
    scenario.open()
    with pytest.raises(StaleDataError, match="the exhibits or the order of signatories"):
        scenario.sign(0, shown=replace(scenario.shown(scenario.member_ids[0]), frame="sha256:" + "0" * 64))
    scenario.carry()
    with pytest.raises(StaleDataError, match="the exhibits or the order of signatories"):
        db.run(
            countersign_letter,
            scenario.officers[0],
            round_id=scenario.round.id,
            revision_digest=scenario.round.revision_digest,
            frame_digest="sha256:" + "0" * 64,
        )


# --- Lost permissions ---


def test_user_whose_seat_ended_cannot_sign_withdraw_or_countersign(scenario):
    scenario.open()
    member_id = scenario.member_ids[0]
    scenario.sign(0)
    (seat,) = db.read(lambda s, _a: list_active_seats(s, member_id, Role.signatory), scenario.staff)
    db.run(end_seat, system_actor(AT), seat_id=seat.id)
    with pytest.raises(Forbidden, match="no longer have permission"):
        scenario.sign(0, "abstain")
    with pytest.raises(Forbidden, match="no longer have permission"):
        scenario.withdraw(0)
    scenario.carry(1, 2)
    (seat, _) = db.read(lambda s, _a: list_active_seats(s, None, Role.officer), scenario.staff)
    db.run(end_seat, system_actor(AT), seat_id=seat.id)
    ended_index = next(
        n for n, officer in enumerate(scenario.officers) if officer.person_id == seat.person_id
    )
    with pytest.raises(Forbidden, match="no longer have permission"):
        scenario.countersign(ended_index)
    assert scenario.countersign(1 - ended_index).state == "complete"


@pytest.mark.variation
@pytest.mark.undisturbed
def test_leaving_campaign_and_opening_round_lock_same_campaign_row(scenario, monkeypatch):
    locked_ids = []
    lock_campaign = campaigns.lock_campaign
    monkeypatch.setattr(
        campaigns,
        "lock_campaign",
        lambda s, campaign_id: (locked_ids.append(campaign_id), lock_campaign(s, campaign_id)),
    )
    scenario.open(requests=False)  # Sending requests takes the lock too.
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Done.")
    manager = replace(
        scenario.signatories[scenario.member_ids[0]], roles=frozenset({Role.signatory, Role.manager})
    )
    db.run(signoffs.leave_campaign, manager, campaign_id=scenario.campaign_id)
    assert locked_ids == [scenario.campaign_id] * 2


# --- Reservations ---


def test_lifting_reservation_requires_digest_of_latest_reply(scenario):
    scenario.open()
    reservation = scenario.sign(
        0, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."}
    ).signoff.reservation
    signatory = scenario.signatories[scenario.member_ids[0]]

    def answer(text):
        return db.run(answer_reservation, scenario.staff, reservation_id=reservation.id, answer=text)

    first = answer("We make it softer.")
    second = answer("We leave it as it is.")
    for digest in (reservation.digest, first.digest, ""):
        with pytest.raises(StaleDataError, match="reply has changed"):
            db.run(lift_reservation, signatory, reservation_id=reservation.id, expected_digest=digest)
    lifted = db.run(lift_reservation, signatory, reservation_id=reservation.id, expected_digest=second.digest)
    assert lifted.state == "lifted"


# --- Abandoning and cancellation reasons ---


def test_numbered_letter_cannot_be_abandoned(scenario):
    scenario.open()
    scenario.carry()
    scenario.countersign()
    scenario.freeze()
    with pytest.raises(Conflict, match="already has a reference number"):
        db.run(abandon_letter, scenario.staff, letter_id=scenario.letter_id)
    letter = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id)
    assert letter.abandoned_at is None
    with pytest.raises(Forbidden):
        db.run(abandon_letter, scenario.officers[0], letter_id=scenario.letter_id)


def test_abandoning_letter_cancels_open_vote(scenario):
    scenario.open()
    db.run(abandon_letter, scenario.staff, letter_id=scenario.letter_id)
    view = scenario.now()
    assert (view.state, view.close_code, view.close_reason) == ("cancelled", "abandoned", None)


@pytest.mark.variation
@pytest.mark.parametrize(
    ("close_code", "expected"),
    [("superseded", "A newer revision"), ("abandoned", "decided not to send this letter")],
)
def test_automatic_cancellation_records_reason_and_explains_it_in_email(scenario, close_code, expected):
    scenario.open()
    if close_code == "superseded":
        scenario.publish(change=lambda _code, text: text.replace(DUE, LATER))
    else:
        db.run(drafting.mark_letter_abandoned, scenario.staff, letter_id=scenario.letter_id)
    assert db.run(close_round_if_due, system_actor(AT), scenario.round.id).close_code == close_code
    with db.get_database().readers() as session:
        table = db.Base.metadata.tables["message"]
        query = sa.select(table.c.context).where(table.c.template == "signoffs/cancelled")
        contexts = session.scalars(query).all()
    assert len(contexts) == 3
    assert expected in render_email("signoffs/cancelled", "en", contexts[0], MAIL)[1]
    assert "None" not in render_email("signoffs/cancelled", "ja", contexts[0], MAIL)[1]


# --- Names in the rule ---


def test_rule_description_hides_other_members_names_from_member(scenario):
    ids = scenario.member_ids
    scenario.open({"kind": "must_include", "members": [ids[0], ids[1]]})
    arguments = {"round_id": scenario.round.id}
    for n, expected in (
        (0, "Company 0, Inc. and a member specified"),
        (2, "2 members specified by the association"),
    ):
        actor = scenario.signatories[ids[n]]
        views = [
            db.read(signoffs.get_round, actor, **arguments),
            db.read(signoffs.get_member_round, actor, **arguments).round,
            *db.read(signoffs.list_campaign_rounds, actor, campaign_id=scenario.campaign_id),
            *db.read(lambda s, _a, own=ids[n]: signoffs.list_open_rounds(s, own), actor),
        ]
        assert len(views) == 4
        for view in views:
            text = str(view.rule_sentence)
            assert expected in text
            assert [m for m in range(3) if m != n and f"Company {m}" in text] == []
            assert not any(member_id in text for member_id in ids)
    staff_text = str(db.read(signoffs.get_round, scenario.staff, **arguments).rule_sentence)
    assert "Company 0, Inc. and Company 1, Inc." in staff_text


# --- Pages ---


@pytest.mark.integration
def test_changed_works_list_is_reported_despite_wrong_password(site):
    from tests.support.scenario import make_submission

    round_id = open_vote(site)
    path, signer = f"/rounds/{round_id}/sign", site.member(0)
    digest = re.search(r'name="submission"[^>]*value="([^"]*)"', site.get(signer, path)).group(1)
    restore_step_up(site.app)
    redisplayed = site.post(signer, path, 422, **SIGN, password="wrong password").get_data(as_text=True)
    assert re.search(
        r'<input checked[^>]*name="naming"', redisplayed
    )  # Nothing changed, so the input is kept.
    site.scenario.submissions[signer.member_id] = make_submission(9, 2)
    page = site.post(signer, path, 422, **SIGN, submission=digest, password="wrong").get_data(as_text=True)
    assert "Your works list has changed. Check it before answering." in page
    assert not db.read(
        lambda session, actor: current_signoffs(session, round_id, actor.at), site.scenario.staff
    )


@pytest.mark.integration
def test_vote_pages_show_frozen_addressee_exhibits_and_signatory_order(site, tmp_path):
    add_exhibit(site.scenario, tmp_path, "A captured prompt", prompt="a young witch")
    round_id = open_vote(site)
    path = f"/rounds/{round_id}"
    edit_campaign(site.scenario)
    for n in range(3):
        site.post(site.member(n), f"{path}/sign", **SIGN)
    site.post(site.scenario.staff, f"{path}/close", page=path)
    for actor, url in (
        (site.member(0), f"{path}/sign"),
        (site.scenario.officers[0], path),
        (site.scenario.staff, path),
    ):
        page = site.get(actor, url)
        for expected in ("Example Motion Labs, Inc.", "A captured prompt", "in Japanese kana order"):
            assert expected in page, (url, expected)
        assert "Prompt: a young witch" in page
        assert OTHER_ADDRESSEE not in page
    site.post(site.scenario.officers[0], f"{path}/issue", 422, page=path, frame="sha256:" + "0" * 64)
    site.post(site.scenario.officers[0], f"{path}/issue", page=path, accept_empty_annex="1")


def test_lift_reservation_page_rejects_stale_form_and_shows_new_reply(site):
    round_id, staff, signer = open_vote(site), site.scenario.staff, site.member(0)
    sign_path = f"/rounds/{round_id}/sign"
    choice = {**SIGN, "decision": "approve_with_reservation", "section": "law", "reservation": "Softer."}
    site.post(signer, sign_path, **choice)
    current = db.read(lambda session, actor: current_signoffs(session, round_id, actor.at), staff)
    reservation = current[signer.member_id].reservation
    path = f"/rounds/{round_id}/reservations/{reservation.id}/lift"
    old_digest = re.search(r'name="shown"[^>]*value="([^"]*)"', site.get(signer, path)).group(1)
    db.run(answer_reservation, staff, reservation_id=reservation.id, answer="We leave it.")
    page = site.post(signer, path, 422, shown=old_digest).get_data(as_text=True)
    assert page.count("reply has changed. Read the updated reply.") == 1
    assert "We leave it." in page
    site.post(signer, path)


@pytest.mark.integration
def test_abandon_button_discards_letter_with_open_vote(site):
    scenario = site.scenario
    page = f"/drafts/{scenario.letter_id}"
    open_vote(site)
    site.post(scenario.staff, f"{page}/abandon", page=page)
    assert "This letter was discarded" in site.get(scenario.staff, page)
