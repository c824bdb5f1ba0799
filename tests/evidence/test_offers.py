"""A member's evidence stays private until accepted, and then follows its work and its company's naming."""

import io
import json
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.models import HiddenText
from portal.core.actor import system_actor
from portal.core.digest import digest_bytes, digest_of
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.letter import layouts
from portal.core.permissions import Role
from portal.drafting.composition.brief import Publication
from portal.evidence import offers, service
from portal.evidence.forms import build_offer_form
from portal.letters.bundles.tasks import _collect_exhibits
from portal.letters.preflight.disclosure import check_disclosure
from portal.letters.preflight.publication import apply_publication_choice
from portal.letters.preflight.service import check_draft, check_round, run_preflight
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind
from portal.letters.register.public_text import list_mentioned_ids
from portal.letters.supplements import start_supplement
from portal.members.seats.service import add_seat, list_person_seats
from portal.ops.backup.file_refs import list_required_digests
from portal.people import member_merge
from portal.signoffs import service as signoffs
from portal.signoffs.answers.confirmation import (
    UNSEEN,
    ConfirmationRequiredError,
    PageKnowledge,
    submit_answer,
)
from portal.signoffs.disclosure.notices import list_unconsented_mentions
from portal.signoffs.rounds.frame import redact_frame
from portal.works.submissions.review import return_submission
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.disclosure import HIDDEN, Campaign
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS
from tests.support.sessions import client_for, client_with
from tests.support.signoffs.requests import answer, open_vote, send_request, start_code_session

WORK, PROMPT = "Starfall Odyssey", "a pilot with a crimson scarf"
OFFERED = "The Black Witch"
SHORT_HASH = digest_bytes(b"clip").removeprefix("sha256:")[:12]


@pytest.fixture
def case(app):
    case = Campaign(app)
    case.list_works(1, WORK)
    return case


def offer(case, member=1, **changes):
    values = {
        "campaign_id": case.scenario.campaign_id,
        "work": WORK,
        "prompt": PROMPT,
        "captured_at": case.staff.at - timedelta(days=1),
        "data": b"clip",
        "file_name": "legal-team.mp4",
        "files": case.installation.files,
    }
    return db.run(offers.offer_evidence, case.manager(member), **values | changes)


def accept(case, offer_id, **changes):
    """Accept with a description that names no work, so that only the offer ties the exhibit to one."""
    changes = {"title": {"en": "Clip"}, "work": ""} | changes
    return db.run(
        offers.accept_offer, case.staff, offer_id=offer_id, files=case.installation.files, **changes
    )


def read(case, query, actor):
    return db.read(query, actor, campaign_id=case.scenario.campaign_id)


def list_showing_editions(record, works):
    projections = {
        edition.value: json.dumps(project_record(record, edition, works)[0]) for edition in EditionKind
    }
    assert not any('"offers"' in text for text in projections.values())
    return {edition for edition, text in projections.items() if PROMPT in text}


def test_offer_is_private_and_takes_no_number_until_accepted(case):
    offer_id, readers = offer(case), (case.staff, case.manager(1), case.manager(0))
    assert [len(read(case, offers.list_offers, actor)) for actor in readers] == [1, 1, 0]
    assert [exhibit.number for exhibit in read(case, service.list_exhibits, case.staff)] == [1, 2, 3, 4]
    assert accept(case, offer_id) == 5
    assert [len(read(case, service.list_exhibits, actor)) for actor in readers] == [5, 5, 4]
    with pytest.raises(NotFound):
        db.read(
            service.get_exhibit,
            case.manager(0),
            exhibit_id=read(case, service.list_exhibits, case.staff)[-1].id,
        )
    with pytest.raises(Conflict, match="already exhibit 5"):
        accept(case, offer(case))


def test_accepting_an_offer_hides_no_text(case):
    case.vote()
    accept(case, offer(case), work=WORK)
    assert db.fetch(lambda session: session.query(HiddenText).count()) == 0


def test_officer_who_acts_for_a_member_sees_only_its_offers(case):
    offer_id, officer = offer(case), case.scenario.officers[0]
    for member, expected in ((0, []), (1, [offer_id])):
        actor = replace(officer, own_member_ids=frozenset({case.scenario.member_ids[member]}))
        assert [one.id for one in read(case, offers.list_offers, actor)] == expected
    assert db.read(offers.list_offers, case.staff, campaign_id="0" * 32) == []


def test_invalid_or_excess_offer_is_rejected(case, monkeypatch):
    case.list_works(0, "A Rival Work")
    for field, change in (
        ("work", {"work": "A Rival Work"}),
        ("work", {"member": 2}),
        ("file", {"data": b""}),
        ("prompt", {"prompt": "x" * 10_001}),
        ("captured_at", {"captured_at": case.staff.at + timedelta(days=1)}),
    ):
        with pytest.raises(ValidationError) as error:
            offer(case, **change)
        assert [problem.where for problem in error.value.problems] == [field]
    monkeypatch.setattr(offers, "_MAX_PENDING", 1)
    offer(case)
    with pytest.raises(Conflict):
        offer(case)
    db.run(
        lambda session, _actor: session.execute(sa.text("UPDATE participation SET state = 'left'")),
        case.staff,
    )
    with pytest.raises(Conflict, match="not taking part"):
        offer(case)


def test_company_that_declined_cannot_offer_until_it_signs(case):
    case.open()
    case.scenario.sign(1, "decline", reason="Not now.")
    with pytest.raises(Conflict, match="declined to sign"):
        offer(case)
    case.scenario.sign(1)
    offer_id = offer(case)
    assert [one.id for one in read(case, offers.list_offers, case.staff)] == [offer_id]


def test_declining_is_final_and_releases_the_file(case):
    offer_id = offer(case)
    with pytest.raises(Forbidden):
        db.run(offers.decline_offer, case.manager(0), offer_id=offer_id)
    assert digest_bytes(b"clip") in db.fetch(list_required_digests)
    db.run(offers.decline_offer, case.staff, offer_id=offer_id)
    assert digest_bytes(b"clip") not in db.fetch(list_required_digests)
    with pytest.raises(Conflict):
        accept(case, offer_id)


@pytest.mark.variation
def test_merge_transfers_offers(case):
    offer(case)
    ids = {"kept_id": case.scenario.member_ids[2], "twin_id": case.scenario.member_ids[1]}
    shown = db.read(member_merge.preview_member_merge, case.staff, **ids).digest
    db.run(member_merge.merge_members, case.staff, expected_digest=shown, **ids)
    assert len(read(case, offers.list_offers, case.manager(2))) == 1


def test_exhibit_follows_the_companys_answer(case):
    accept(case, offer(case))
    case.open()
    case.scenario.sign(0)
    assert not list_showing_editions(*case.build_record())
    [finding] = check_disclosure(*case.build_record(), is_final=True)
    assert finding.fix == "exhibit"
    case.scenario.sign(1)
    record, works = case.build_record()
    assert list_showing_editions(record, works) == {"addressee", "public"}
    assert list_showing_editions(apply_publication_choice(record, Publication.letter), works) == {"addressee"}
    case.scenario.withdraw(1)
    assert not list_showing_editions(*case.build_record())
    for listing, expected in (("addressee", {"addressee"}), ("withheld", set())):
        case.scenario.sign(1, consents={**CONSENTS, "listing": listing})
        assert list_showing_editions(*case.build_record()) == expected


def test_exhibit_is_hidden_if_only_another_company_still_lists_the_work(case):
    accept(case, offer(case))
    owner = case.scenario.member_ids[1]
    ids = {"member_id": owner, "submission_id": case.scenario.submissions[owner].id}
    db.run(return_submission, case.staff, campaign_id=case.scenario.campaign_id, reason="Check it.", **ids)
    case.list_works(1, "Another Work")
    case.list_works(0, WORK)
    case.open()
    case.scenario.sign(0)
    case.scenario.sign(1)
    assert not list_showing_editions(*case.build_record())


@pytest.fixture
def case_without_lists(app):
    case = Campaign(app)
    db.run(
        lambda session, _actor: session.execute(sa.text("UPDATE campaign SET collects_works = false")),
        case.staff,
    )
    return case


def list_owners(case, title):
    return db.fetch(list_mentioned_ids, case.scenario.campaign_id, f"We removed “{title}”.")


@pytest.mark.integration
def test_title_known_only_from_evidence_is_withheld_from_shared_text_unless_it_is_public(case_without_lists):
    case = case_without_lists
    accept(case, offer(case, work=OFFERED))
    accept(case, offer(case, member=0, work="Harbour Lights", data=b"public"))
    accept(case, offer(case, member=0, work="Winter Garden", data=b"recipient"), addressee_only=True)
    accept(case, offer(case, work="Moon Princes", data=b"misspelled"), work="Moon Princess")
    case.vote()
    case.issue()
    assert list_owners(case, OFFERED) == {case.scenario.member_ids[1]}
    titles = ("Harbour Lights", "Winter Garden", "Moon Princess", "Late Bloom")
    assert [bool(list_owners(case, title)) for title in titles] == [False, True, True, False]
    pending = offer(case, work="Late Bloom", data=b"late")
    assert list_owners(case, "Late Bloom")
    db.run(offers.decline_offer, case.staff, offer_id=pending)
    assert not list_owners(case, "Late Bloom")


@pytest.mark.usefixtures("layout_9")
def test_title_known_only_from_evidence_follows_naming_in_other_exhibits(case_without_lists):
    case = case_without_lists
    accept(case, offer(case, work=OFFERED))
    case.add_exhibit(f"A second scene from “{OFFERED}”")
    case.vote()
    assert "A second scene" not in case.project()
    assert "A second scene" in case.list_questions()[0].message.render("en")
    case.scenario.sign(1)
    assert "A second scene" in case.project()
    assert case.list_questions() == []


def test_text_with_an_offered_title_is_reported_at_each_step_and_not_issued(case_without_lists):
    case, scenario = case_without_lists, case_without_lists.scenario
    offer(case, work=OFFERED)
    case.add_sentence(f"One example is “{OFFERED}”.")
    findings = db.read(check_draft, case.staff, letter_id=scenario.letter_id, installation=case.installation)
    assert any(f"mention “{OFFERED}”" in finding.message.render("en") for finding in findings)
    case.vote()
    [named] = db.fetch(list_unconsented_mentions, scenario.round, case.staff.at)
    assert (named.mention.term, named.has_answered) == (OFFERED, True)
    with pytest.raises(Conflict, match=f"“{OFFERED}” cannot be listed"):
        case.issue()


@pytest.mark.integration
def test_offered_title_stays_out_of_a_follow_up_that_its_company_does_not_answer(case_without_lists):
    case = case_without_lists
    accept(case, offer(case, work=OFFERED))
    case.vote()
    case.issue()
    case.draft_follow_up(f"Please remove “{OFFERED}”.")
    case.open("1")
    case.scenario.sign(0)
    with pytest.raises(Conflict, match=f"“{OFFERED}” cannot be listed"):
        case.issue()


def test_company_is_told_of_its_offered_title_only_after_the_code(case_without_lists):
    case, scenario = case_without_lists, case_without_lists.scenario
    offer(case, work=OFFERED)
    case.add_sentence(f"One example is “{OFFERED}”.")
    open_vote(scenario)
    token = send_request(scenario, member=1)
    notice = "The letter may mention your company or one of its works."
    assert notice not in case.app.test_client().get(f"/sign/{token}").text
    assert [notice in case.read_as(member) for member in (0, 1)] == [False, True]
    signer = scenario.signatories[scenario.member_ids[1]]
    known = PageKnowledge(earlier=UNSEEN, seen_answer="", asks_list=False)
    with pytest.raises(ConfirmationRequiredError):
        db.run(submit_answer, signer, answer(scenario, 1, job_title="Counsel", consents=HIDDEN), known)
    receipt = db.run(submit_answer, signer, answer(scenario, 1, job_title="Counsel"), known)
    assert receipt.signoff.decision == "approve"


@pytest.mark.integration
def test_supplement_in_layout_8_shows_only_the_titles_that_its_letter_shows(case_without_lists, monkeypatch):
    monkeypatch.setattr(layouts, "CURRENT", 8)
    case = case_without_lists
    for member, title in ((0, "Harbour Lights"), (1, OFFERED)):
        accept(case, offer(case, member=member, work=title, data=title.encode()))
        case.add_exhibit(f"A second scene from “{title}”")
    case.vote()
    case.scenario.letter_id = db.run(start_supplement, case.staff, issue_id=case.issue().id)
    case.open("1")
    case.scenario.sign(2)
    assert ("Harbour Lights" in case.project(), OFFERED in case.project()) == (True, False)


@pytest.mark.variation
def test_without_works_lists_exhibit_follows_naming(case_without_lists):
    case = case_without_lists
    accept(case, offer(case, member=0))
    case.open()
    for consents, expected in ((CONSENTS, {"addressee", "public"}), (HIDDEN, set())):
        case.scenario.sign(0, consents=consents)
        assert list_showing_editions(*case.build_record()) == expected


@pytest.mark.integration
@pytest.mark.parametrize("layout", [13, 14])
def test_other_signers_see_no_description_on_the_page_or_receipt(case, monkeypatch, layout):
    monkeypatch.setattr(layouts, "CURRENT", layout)
    case.list_works(0, "Harbour Lights")
    accept(case, offer(case, prompt=f"{PROMPT} “Harbour Lights”"))
    case.open()
    page = case.read_as(0)
    assert "Printed only where" in page
    assert "scarf" not in page
    assert SHORT_HASH not in page
    assert page.count("Time captured") == len(case.scenario.round.frame["exhibits"]) - 1
    case.scenario.sign(0)
    signer = case.scenario.signatories[case.scenario.member_ids[0]]
    [signoff] = db.read(signoffs.get_member_round, signer, round_id=case.scenario.round.id).actions
    path = case.app.url_map.bind("").build("signoffs.receipt_json", {"signoff_id": signoff.id})
    receipt = client_of(case.app, signer).get(path).text
    assert "scarf" not in receipt
    assert (digest_bytes(b"clip") in receipt, "captured_at" in receipt) == (layout < 14, layout < 14)


def test_receipt_digest_is_salted_with_more_than_the_exhibits_id(case, monkeypatch):
    monkeypatch.setattr(layouts, "CURRENT", 14)
    accept(case, offer(case))
    case.open()
    frame = case.scenario.round.frame
    exhibit = frame["exhibits"][-1]
    assert "salt" in exhibit
    digest = digest_of({**exhibit, "salt": frame["exhibit_salt"]})
    assert redact_frame(frame)["exhibits"][-1] == {"number": exhibit["number"], "digest": digest}
    assert frame["exhibit_salt"] not in str(redact_frame(frame))


@pytest.mark.integration
def test_status_gives_a_competing_officer_no_hash_or_capture_time(case):
    accept(case, offer(case))
    case.open()
    officer, member_id = case.scenario.officers[0], case.scenario.member_ids[0]
    [seat] = db.fetch(list_person_seats, officer.person_id)
    system = system_actor(officer.at)
    db.run(add_seat, system, person_id=officer.person_id, member_id=member_id, roles=[Role.viewer])
    full = case.read(case.staff, "?details=1")
    rival = client_for(case.app, officer.person_id, seat.id)
    limited = rival.get(f"/rounds/{case.scenario.round.id}?details=1").text
    assert (SHORT_HASH in full, SHORT_HASH in limited) == (True, False)
    assert limited.count("Time captured") == full.count("Time captured") - 1


def test_bundle_has_withheld_evidence_only_for_its_owner(case):
    number = accept(case, offer(case))
    case.vote()
    issue = case.issue()
    numbered = replace(issue.editions[0], projection={"exhibits": [{"number": number}]})
    issue = replace(issue, editions=(numbered,))
    for member, expected in ((0, []), (1, [b"clip"])):
        files = db.read(
            _collect_exhibits, case.manager(member), issue, case.installation, "exhibits", is_public=True
        )
        assert [fetch() for fetch in files.values()] == expected


@pytest.mark.integration
def test_company_offers_through_its_link_and_staff_accept(case):
    staff = client_of(case.app, case.staff)
    open_vote(case.scenario)
    token = send_request(case.scenario, member=1)
    signer = client_with(case.app, start_code_session(token))
    path = f"/campaigns/{case.scenario.campaign_id}/exhibits/offer"
    assert submit(signer, f"/sign/{token}", on=path, task="evidence").location == path
    for year, status in ((2099, 422), (2020, 303)):
        file = (io.BytesIO(b"clip"), "clip.mp4")
        response = submit(
            signer, path, work=WORK, prompt=PROMPT, captured_at=f"{year}-01-01T09:00", file=file
        )
        assert (response.status_code, PROMPT in response.text) == (status, status == 422)
    assert list_mail("evidence/offered")
    assert "Evidence from a member" in staff.get(f"/rounds/{case.scenario.round.id}").text
    review = f"/exhibit-offers/{read(case, offers.list_offers, case.staff)[0].id}"
    assert review in staff.get(path.removesuffix("/offer")).text
    assert all(text in staff.get(review).text for text in (PROMPT, "from Status"))
    assert staff.get(f"{review}/file").data == b"clip"
    assert submit(staff, review).status_code == 422
    assert submit(staff, review, title_en="Clip", prompt="a pilot […]").status_code == 303
    assert "from Status" in staff.get(path.removesuffix("/offer")).text
    assert submit(staff, f"{review}/decline", on=review).location == review
    assert "Accepted as exhibit 5" in signer.get(path).text
    assert read(case, service.list_exhibits, case.staff)[-1].prompt == "a pilot […]"
    assert [exhibit["number"] for exhibit in case.build_record()[0]["exhibits"]] == [1, 2, 3, 4]
    with case.app.test_request_context():
        assert [build_offer_form([WORK] * n).work.type for n in (2_000, 2_001)] == [
            "SelectField",
            "StringField",
        ]


@pytest.mark.variation
@pytest.mark.parametrize(("listing", "choice"), [("addressee", None), ("public", Publication.letter)])
def test_warning_covers_the_whole_exhibit_if_only_the_public_edition_omits_it(case, listing, choice):
    accept(case, offer(case, prompt=f"A scene from “{WORK}”"))
    case.open()
    case.scenario.sign(1, consents={**CONSENTS, "listing": listing})
    findings = run_preflight(*case.build_record(), is_final=True, choice=choice)
    [warning] = [finding.message.render("en") for finding in findings if finding.code == "mention"]
    assert "public edition omits the title, description, image and URL of exhibit 5" in warning


@pytest.mark.variation
def test_officer_is_told_of_exhibits_that_changed_during_signing(case):
    case.vote()
    accept(case, offer(case))
    edit = sa.text("UPDATE exhibit SET prompt = 'Another prompt' WHERE number = 2")
    db.run(lambda session, _actor: session.execute(edit), case.staff)
    db.run(service.remove_exhibit, case.staff, exhibit_id=read(case, service.list_exhibits, case.staff)[0].id)
    officer = case.scenario.officers[0]
    findings = db.read(check_round, officer, round_id=case.scenario.round.id, installation=case.installation)
    warnings = [finding.message.render("en") for finding in findings if finding.code == "exhibits"]
    assert [warning.partition(" was")[0] for warning in warnings] == ["Exhibit 2", "Exhibit 5"]
    assert sum("Exhibit 1 was removed" in finding.message.render("en") for finding in findings) == 1
