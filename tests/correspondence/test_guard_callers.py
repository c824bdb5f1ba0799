"""Each test sets up the state that one guard refuses, and tries the use cases of an issued letter."""

from dataclasses import replace
from datetime import date, timedelta
from functools import partial
from types import SimpleNamespace

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import recovery
from portal.campaigns.models import Participation
from portal.campaigns.participation import end_participation
from portal.core.actor import RequestGrant, system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence import letter_email, service
from portal.correspondence.dto import ManualDelivery
from portal.correspondence.escalation import documents, mandates
from portal.correspondence.escalation.press import build_press_kit
from portal.correspondence.escalation.service import build_escalation_draft, start_follow_up_letter
from portal.correspondence.inquiries import get_inquiry, raise_inquiry
from portal.correspondence.models import DeliveryChannel
from portal.letters import embargo, press_text, supplements
from portal.letters import service as letters
from portal.letters.bundles.tasks import enqueue_bundle
from portal.letters.preflight.publication import digest_warning, find_publication_warning
from portal.members.seats.authority import EvidenceUpload
from portal.members.seats.service import end_seat, list_active_seats
from portal.notifications import outbox
from portal.notifications.mailer import PermanentMailError
from portal.sending.late_answers import preview_late_round, record_late_answer
from portal.signoffs import service as signoffs
from portal.signoffs.offline.service import record_offline_answer
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from portal.signoffs.rounds.deferral import DeferredSignoff
from portal.signoffs.rounds.opening import add_to_roll
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.signed_works.typed_questions import TypedWorks
from tests.support.arguments import make_offline_entry
from tests.support.factories import configure
from tests.support.images import make_image
from tests.support.installations import MemoryFileStore, open_test_installation
from tests.support.letters.issued import IssuedLetterFixture
from tests.support.members.authority import PDF
from tests.support.queued_mail import list_mail
from tests.support.refusals import find_unrefused
from tests.support.scenario import CONSENTS

EMAIL = letter_email.LetterEmail(to=["legal@recipient.example"])


def reserve(issued):
    scenario = issued.scenario
    return scenario.reserve(issued.installation)


def test_withdrawn_letter_cannot_be_sent_extended_or_followed_up(issued):
    issued.start_supplement()
    issued.pass_vote(3)
    issued.run(letters.withdraw_issue, reason="Settled.")
    staff, page = issued.scenario.staff, issued.run(letters.preview_public_letter)
    today = staff.at.date()
    calls = {
        "email": partial(issued.run, letter_email.send_letter, email=EMAIL, installation=issued.installation),
        "press kit": partial(db.read, build_press_kit, staff, page=page, installation=issued.installation),
        "start a supplement": issued.start_supplement,
        "number a supplement": partial(reserve, issued),
        "correct": partial(issued.run, supplements.add_notice, kind="correction", text={"en": "A typo."}),
        "follow up": partial(issued.run, start_follow_up_letter, deadline=date(2027, 9, 1), today=today),
    }
    assert find_unrefused(calls, Conflict, "is no longer in effect") == {}
    with pytest.raises(PermanentMailError):
        letter_email.check_before_sending({"issue_ids": [issued.letter.id]})


def test_queued_email_is_stopped_if_only_its_supplement_is_withdrawn(issued):
    supplement = issued.issue_supplement(3)
    issued.run(letter_email.send_letter, email=EMAIL, installation=issued.installation)
    ((_to, context),) = list_mail(outbox.COVER_NOTE)
    assert letter_email.check_before_sending(context) == {}
    issued.run(letters.withdraw_issue, issue_id=supplement.id, reason="Sent in error.")
    with pytest.raises(PermanentMailError):
        letter_email.check_before_sending(context)


def test_public_texts_cannot_name_a_signer_known_only_to_the_recipient(issued):
    text, refusal = "Company 1, Inc. asked for this.", "cannot be named publicly"
    calls = {
        "press statement": partial(
            issued.run, press_text.save_press_text, press=press_text.PressText({"en": text})
        ),
        "correction": partial(issued.run, supplements.add_notice, kind="correction", text={"en": text}),
    }
    assert find_unrefused(calls, ValidationError, refusal) == {}
    with pytest.raises(Conflict, match=refusal):
        issued.run(letters.withdraw_issue, reason=text)


def test_signer_whose_seat_ended_cannot_give_a_mandate(issued):
    signer = issued.member(0)
    (seat,) = db.fetch(list_active_seats, signer.member_id, Role.signatory)
    db.run(end_seat, system_actor(signer.at), seat_id=seat.id)
    with pytest.raises(Forbidden, match="no longer have permission"):
        db.run(mandates.set_mandate, signer, campaign_id=issued.letter.campaign_id, given=True)


def test_unsealed_supplement_has_no_evidence_bundle(issued):
    issued.start_supplement()
    issued.pass_vote(3)
    reserved = reserve(issued)
    with pytest.raises(Conflict, match="not been sealed"):
        issued.run(enqueue_bundle, issue_id=reserved.id)


def test_company_that_was_never_asked_to_sign_cannot_read_an_edition(issued):
    supplement = issued.issue_supplement(3)
    issued.run(letters.publish_issue, confirmed=True)
    outsider = replace(issued.member(0), member_id=new_id())
    calls = {
        "letter": partial(issued.run, letters.get_edition, outsider, name="public"),
        "original": partial(issued.run, letters.get_original_edition, outsider, issue_id=supplement.id),
    }
    assert find_unrefused(calls, NotFound, "") == {}


def test_supplement_cannot_be_scheduled_for_publication_before_its_letter(issued):
    supplement, until = issued.issue_supplement(3), issued.scenario.staff.at + timedelta(days=1)
    with pytest.raises(Conflict, match=f"Publish {issued.letter.reference} first"):
        issued.run(embargo.set_embargo, issue_id=supplement.id, until=until, confirmed=True)


def test_company_that_left_the_campaign_cannot_read_its_correspondence_or_mandate(issued):
    leaver, campaign_id = issued.member(5), issued.letter.campaign_id
    calls = {
        "correspondence": partial(
            issued.run, service.get_issue_correspondence, leaver, today=leaver.at.date()
        ),
        "mandate": partial(db.read, mandates.get_mandate_time, leaver, campaign_id=campaign_id),
    }
    db.run(
        end_participation,
        system_actor(leaver.at),
        campaign_id=campaign_id,
        member_id=leaver.member_id,
    )
    assert find_unrefused(calls, NotFound, "") == {}


def open_supplement(issued, member):
    """Open the letter's supplement, and ask the company at index *member* to sign it."""
    scenario = issued.scenario
    round_id = db.run(supplements.get_or_open_round, scenario.staff, letter_id=issued.round.letter_id)
    db.run(add_to_roll, scenario.staff, round_id=round_id, member_id=scenario.member_ids[member])
    scenario.round = db.read(signoffs.get_round, scenario.staff, round_id=round_id)


def test_late_approval_is_not_recorded_at_strict_or_for_a_company_that_has_since_declined(issued):
    scenario, at = issued.scenario, issued.scenario.staff.at
    staff = scenario.at(scenario.staff, at + timedelta(hours=2))
    view = db.read(preview_late_round, staff, round_id=issued.round.id)
    recorder = partial(record_offline_answer, files=MemoryFileStore())
    record = partial(db.run, record_late_answer, staff, recorder, TypedWorks())
    enter = partial(
        make_offline_entry,
        round_id=issued.round.id,
        source=OfflineAnswerSource("Ito Hana", "Head of Legal", Channel.telephone, at),
        decision="approve",
        consents=CONSENTS,
        uploads=[EvidenceUpload("note.pdf", PDF)],
        key=new_id(),
    )
    member_ids = {"on the roll": scenario.member_ids[3], "not on the roll": scenario.member_ids[4]}
    calls = {
        name: partial(
            record,
            enter(
                member_id=key, displayed_digests=replace(scenario.shown(key), consents=view.consent_digest)
            ),
        )
        for name, key in member_ids.items()
    }
    configure(assurance="strict")
    assert find_unrefused(calls, Conflict, "only an approval at Standard") == {}
    configure(assurance="standard")
    open_supplement(issued, 3)
    decline = sa.update(Participation).where(Participation.member_id.in_(member_ids.values()))
    decline = decline.values(state="declined", answered_at=at + timedelta(hours=1))
    db.run(lambda session, _actor: session.execute(decline).close(), staff)
    assert find_unrefused(calls, Conflict, "has since answered or withdrawn") == {}


def test_late_approval_is_not_recorded_for_a_supporter(database, make_scenario, tmp_path):
    scenario = make_scenario(officers=1)
    view = IssuedLetterFixture(scenario, open_test_installation(tmp_path / "installation"), ("Guild",)).round
    (supporter,) = db.fetch(get_roll, view.id, supporters=True)
    late = db.read(preview_late_round, scenario.staff, round_id=view.id)
    entry = make_offline_entry(
        round_id=view.id,
        member_id=supporter.member_id,
        source=OfflineAnswerSource("Ito Hana", "Head of Legal", Channel.telephone, scenario.staff.at),
        decision="approve",
        consents=CONSENTS,
        displayed_digests=replace(scenario.shown(supporter.member_id), consents=late.consent_digest),
        uploads=[EvidenceUpload("note.pdf", PDF)],
        key=new_id(),
    )
    recorder = partial(record_offline_answer, files=MemoryFileStore())
    with pytest.raises(NotFound, match="not asked to sign"):
        db.run(record_late_answer, scenario.staff, recorder, TypedWorks(), entry)


def test_signature_that_was_carried_over_cannot_be_withdrawn_in_its_old_round(issued):
    scenario = issued.scenario
    open_supplement(issued, 3)
    signoff = scenario.sign(3).signoff
    # The signature stands in for its own copy, which saves sealing a supplement.
    carried = DeferredSignoff(round_id=signoff.round_id, member_id=signoff.member_id, copy_id=signoff.id)
    db.run(lambda session, _actor: session.add(carried), scenario.staff)
    with pytest.raises(Conflict, match="moved to the next supplement"):
        scenario.withdraw(3)


def test_escalation_draft_cannot_keep_a_private_name_without_confirmation(issued, monkeypatch):
    build = documents.build_public_statement

    def build_with_name(case):
        document = build(case)
        section = document.sections["en"][0]
        block = replace(section.blocks[0], text="Company 1, Inc. asked for this.")
        return replace(document, sections={**document.sections, "en": (replace(section, blocks=(block,)),)})

    monkeypatch.setattr(documents, "build_public_statement", build_with_name)
    draft = partial(
        issued.run, build_escalation_draft, purpose="statement", today=issued.scenario.staff.at.date()
    )
    assert (
        find_unrefused({"keep": partial(draft, keep=True)}, ValidationError, "cannot be named publicly") == {}
    )


def test_link_for_the_works_list_does_not_open_the_companys_inquiry(issued):
    signer, letter = issued.member(0), issued.letter
    inquiry = db.run(
        raise_inquiry,
        signer,
        campaign_id=letter.campaign_id,
        text="Our hero appears.",
        url="https://video.example/1",
    )
    grant = RequestGrant(
        request_id=new_id(),
        round_id=letter.round_id,
        campaign_id=letter.campaign_id,
        letter_id=letter.letter_id,
        for_works=True,
    )
    with pytest.raises(NotFound):
        db.read(get_inquiry, replace(signer, person_id=new_id(), grant=grant), inquiry_id=inquiry.id)


def test_staff_cannot_raise_an_inquiry_for_a_company_that_did_not_sign(issued):
    inquiry = {"campaign_id": issued.letter.campaign_id, "text": "Ours."}
    with pytest.raises(ValidationError) as error:
        db.run(raise_inquiry, issued.scenario.staff, member_id=issued.member(3).member_id, **inquiry)
    assert [problem.where for problem in error.value.problems] == ["member"]


def test_delivery_that_names_a_confidential_signer_is_blank_for_other_companies(issued):
    address = "Counsel, care of Company 1, Inc."
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text=address, at=issued.scenario.staff.at)
    key = issued.run(service.record_delivery, sent=sent).id
    views = [db.read(service.get_delivery, issued.member(member), delivery_id=key) for member in (0, 1)]
    assert [view.to_text for view in views] == ["", address]


def test_public_page_serves_no_stored_image_that_the_letter_does_not_show(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    digest, path = issued.installation.files.put(make_image()), f"/letters/{issued.letter.reference}"
    responses = [app.test_client().get(f"{path}/{name}?of={digest}") for name in ("image", "logo.png")]
    assert [response.status_code for response in responses] == [404, 404]


def test_restored_letter_is_published_only_after_confirmation(issued, monkeypatch):
    restored = SimpleNamespace(at=issued.letter.reserved_at + timedelta(hours=1))
    monkeypatch.setattr(recovery, "list_recoveries", lambda _session: [restored])
    with pytest.raises(Conflict, match="restored from a backup"):
        issued.run(letters.publish_issue)


def test_only_the_warning_that_was_shown_confirms_publication(issued):
    issued.run(supplements.withdraw_name, issued.member(0))
    shown = digest_warning(db.fetch(find_publication_warning, issued.letter.id))
    issued.run(supplements.withdraw_name, issued.member(2))
    with pytest.raises(Conflict, match="Company 2"):
        issued.run(letters.publish_issue, confirmed=shown)


def test_restored_letter_is_numbered_only_after_confirmation(issued, monkeypatch):
    issued.start_supplement()
    issued.pass_vote(3)
    restored = SimpleNamespace(at=issued.scenario.staff.at)
    monkeypatch.setattr(recovery, "find_recovery_since", lambda _session, _since: restored)
    monkeypatch.setattr(type(issued.installation.log_key), "series", "R1")
    with pytest.raises(StaleDataError, match="restored from a backup"):
        reserve(issued)


def test_supporter_that_signed_twice_from_one_address_blocks_the_issue(issued):
    scenario = issued.scenario
    issued.start_supplement()
    scenario.open("1")
    scenario.sign(3, consents={**CONSENTS, "listing": "withheld"})
    for name in ("Nova", "Nova, Inc."):
        scenario.support(name, email="camille@nova.example")
    scenario.close()
    scenario.countersign()
    with pytest.raises(Conflict, match="signed twice"):
        reserve(issued)
