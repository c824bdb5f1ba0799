"""Correcting the recipient keeps only the signatures that allowed it, and cannot redirect the letter."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.errors import StaleDataError, ValidationError
from portal.drafting import service as drafting
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.signoffs import consents, tally
from portal.signoffs.answers.history import find_last_approved_revision
from portal.signoffs.answers.recording import build_receipt_view
from portal.signoffs.corrections import edits, objections
from portal.signoffs.corrections import service as corrections
from portal.signoffs.corrections.recipient_names import compare_recipients
from portal.signoffs.models import Signoff
from portal.signoffs.preconditions import get_current_digests
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.rounds import frame
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.sign_on import supporters
from tests.support.campaigns import change_recipient
from tests.support.installations import open_test_installation
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.scenario import AT, BOTH_LEVELS, CONSENTS, make_answer
from tests.support.scenarios.corrections import WINDOW, confirm, propose_recipient, submit_objection

ADDRESS = {"en": ["131 Queen Street"]}


def correct(scenario, **details):
    confirm(scenario, propose_recipient(scenario, **details), scenario.staff)
    return scenario.now()


def list_kept(scenario):
    kept = db.fetch(tally.current_signoffs, scenario.round.id, AT + WINDOW)
    assert db.fetch(tally.get_verdict, scenario.round.id, AT + WINDOW).tally.approved == len(kept)
    return sorted(map(scenario.member_ids.index, kept))


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ("Mr. Stephen Clark|113 Queen Street", "Dr Stephen Clarke|131 Queen Street|Auckland", "typo"),
        ("Mr. Clark|Director|1 High St", "Mr. Clark|Chief Executive|Level 2|1 High St", "same"),
        ("Stephen Clark", "Steven Clark", "spelling"),
        ("Ms Katherine Phillips", "Ms Katherine Phillips MP", "same"),
        ("Lumen|Kim Roe|1 High St", "Lumen|Kim Roe, OBE, Ph.D.|1 High St", "same"),
        ("Ms Jane Hollway", "Professor Jane Hollway", "same"),
        ("Ms Jane Hollway", "Baroness Jane Holloway", "typo"),
        ("Department for Culture", "Department of Culture", "same"),
        ("Mr John Clark", "Mr John Clark Jr", "other"),
        ("Lumen|1 High St", "Lumen|1 High St|John Brown|Vista|1 Market Street", "other"),
        ("John Clark", "Jane Clark", "other"),
        ("Studio A", "Studio B", "other"),
        ("Ministry of Culture", "Ministry of Justice", "other"),
        ("The Director|Lumen|1 High St", "The Director|Vista|1 High St", "other"),
        ("Lumen|1 High St", "Lumen|c/o Vista 1 High St", "other"),
        (
            "The Editor|Vantix Publishing House|1 High St",
            "The Editor|Orvane Publishing House|1 High St",
            "other",
        ),
        ("The Editor|Vantix Hall", "The Editor|Orvane Hall", "other"),
        ("The Editor|Channel 4|1 High St", "The Editor|Studio 54|1 High St", "other"),
        ("The Editor|Level 2|Vantix|1 High St", "The Editor|Level 2|Orvane|1 High St", "other"),
        ("Lumen|1 High St Vantix Ltd", "Lumen|1 High St Orvane Ltd", "other"),
        ("編集部|架空市中町1-2|第2ルモラ", "編集部|架空市中町1-2|第2オルベイン", "other"),
        ("Lumen|1 Union Street|Exampleton EX1 2AB", "Lumen|Suite 4|88 Hill Road|Otherby|OT9 9ZZ", "same"),
        ("Lumen|PO Box 12|Exampleton", "Lumen|Hauptstraße 5|10115 Berlin|Germany", "same"),
        (
            "ルモラ|〒100-0001|東京都架空区中町1-2-3",
            "ルモラ|〒100-0002 東京都架空区本町二丁目|架空ビル5階",
            "same",
        ),
        ("Lumora Limited", "Lumora Ltd", "same"),
        ("Lumora Corporation", "Lumera Corp.", "typo"),
        ("(株)ルモラ", "株式会社ルモラ 御中", "same"),
        ("Lumora Inc.", "Lumora Ltd", "other"),
        ("株式会社ルモラ", "一般社団法人ルモラ", "other"),
        ("総務省", "法務省", "other"),
        ("斉藤 太郎 様", "斎藤 太郎 様", "typo"),
        ("部長 斉藤太郎 様", "課長 斉藤太郎 様", "same"),
    ],
)
def test_names_are_compared(before, after, expected):
    blocks = (text.split("|") for text in (before, after))
    addressees = ({"names": {"en": name}, "address": {"en": lines}} for name, *lines in blocks)
    assert compare_recipients(*addressees).name == expected


@pytest.mark.parametrize("place", ["cc", "recipients", "office"])
@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ("Orvane", "Vantix", "other"),
        ("Director at Orvane", "Director at Vantix", "other"),
        ("Editor, Orvane Limited", "Chief Executive, Orvane Ltd", "same"),
    ],
)
def test_organisation_beside_a_person_is_compared(place, before, after, expected):
    def build(text):
        details = {"person": {"en": "Dana Roe"}, "office": {"en": text}}
        return {"names": {"en": "Lumen"}, "address": {}} | (
            details if place == "office" else {place: [f"Dana Roe, {text}"]}
        )

    assert compare_recipients(build(before), build(after)).name == expected


@pytest.mark.both_databases
def test_validity_follows_the_frame(scenario):
    scenario.open()
    scenario.sign(0)
    scenario.sign(1)
    scenario.sign(2, consents={**CONSENTS, "corrections": False})
    correct(scenario, address=ADDRESS)
    submit_objection(scenario, 1)
    assert list_kept(scenario) == [0]
    scenario.sign(1)
    scenario.sign(2, consents={**CONSENTS, "corrections": False})
    assert list_kept(scenario) == [0, 1, 2]
    correct(scenario, address={"en": ["132 Queen Street"]})
    assert list_kept(scenario) == [0, 1]


def test_objection_outlasts_undoing_and_repeating_the_change(scenario):
    scenario.open()
    scenario.sign(0)
    scenario.sign(1)
    correct(scenario, address=ADDRESS)
    submit_objection(scenario, 1)
    correct(scenario, address={})
    assert list_kept(scenario) == [0, 1]
    correct(scenario, address=ADDRESS)
    assert list_kept(scenario) == [0]


@pytest.mark.both_databases
def test_small_corrections_add_up(scenario):
    scenario.open()
    scenario.sign(0)
    scenario.sign(1, consents={**CONSENTS, "naming": "addressee"})
    correct(scenario, names={"en": "Example Notion Labs, Inc."})
    assert list_kept(scenario) == [0]
    correct(scenario, names={"en": "Example Notion Cabs, Inc."})
    assert list_kept(scenario) == [0]
    with pytest.raises(ValidationError):
        correct(scenario, names={"en": "Example Nation Cabs, Inc."})


@pytest.mark.parametrize(
    "details", [{"cc": ["Vista"]}, {"recipients": ["Vista"]}, {"person": {"en": "Kim Roe"}}]
)
def test_added_reader_is_material(scenario, details):
    scenario.open()
    with pytest.raises(ValidationError):
        correct(scenario, **details)


@BOTH_LEVELS
def test_strict_and_older_wording_are_excluded(scenario, assurance, monkeypatch):
    if assurance == "standard":
        monkeypatch.setattr(frame, "build_consent_texts", lambda _frame: consents.get_consent_texts())
    change_recipient(scenario.staff, scenario.open().campaign_id, address=ADDRESS)
    assert db.read(edits.find_edit, scenario.staff, letter_id=scenario.letter_id) is None


def test_recipient_changed_after_review_is_not_applied(scenario):
    view = scenario.open()
    change_recipient(scenario.staff, view.campaign_id, address=ADDRESS)
    shown = db.read(edits.find_edit, scenario.staff, letter_id=view.letter_id).digest
    change_recipient(scenario.staff, view.campaign_id, address={"en": ["1 High Street"]})
    with pytest.raises(StaleDataError):
        db.run(
            corrections.submit_working_copy,
            scenario.staff,
            round_id=view.id,
            expected_digest=shown,
            reason="A slip.",
            confirmation=None,
        )


@pytest.mark.integration
def test_letter_and_supplement_are_corrected_but_receipts_are_not(scenario, tmp_path):
    waiting = make_answer("Early Guild", get_current_digests(scenario.open("1/3"), None))
    first = scenario.sign(0).signoff.id
    view = correct(scenario, address=ADDRESS)
    [early] = db.run(supporters.accept_answers, scenario.staff, round_id=view.id, answers=[waiting])
    [late] = scenario.support("Late Guild")
    for key, address in ((first, {}), (early.signoff_id, {}), (late.signoff_id, ADDRESS)):
        receipt = db.fetch(lambda session, key: build_receipt_view(session, session.get(Signoff, key)), key)
        assert verify_receipt(receipt.document)
        assert receipt.document["frame"]["addressee"]["address"] == address
    assert [one.id for one in db.fetch(tally.list_supporter_signoffs, view.id, AT)] == [late.signoff_id]

    later = scenario.at(scenario.staff, AT + WINDOW)
    scenario.round = db.run(close_round, later, round_id=view.id)
    scenario.countersign()
    issue = db.run(
        issuance.reserve_issue,
        later,
        letter_id=view.letter_id,
        installation=open_test_installation(tmp_path),
        accept_empty_annex=True,
    )
    record = db.read(letters.get_full_record, later, issue.id)
    assert record["addressee"]["address"] == ADDRESS
    certificate = strip_whitespace(extract_pdf_text(render_certificate_pdf(record), "-raw"))
    assert "aftercorrection:ExampleMotionLabs,Inc.,131QueenStreet" in certificate
    parent = drafting.SupplementedLetter(issue.reference, "2026-12-01", view.id, ())
    supplement = replace(db.fetch(drafting.load_letter, view.letter_id), supplements=parent)
    assert db.read(frame.build_frame, later, supplement, ())["addressee"]["address"] == ADDRESS


def test_signed_revision_is_told_from_a_later_one_with_the_same_text(scenario):
    signed = scenario.open().revision_id
    scenario.sign(0)
    correct(scenario, address=ADDRESS)
    member_id = scenario.member_ids[0]
    status = db.read(
        objections.get_amended_answer_status, scenario.staff, round_id=scenario.round.id, member_id=member_id
    )
    assert signed in vars(status).values()
    assert db.fetch(find_last_approved_revision, scenario.letter_id, member_id) == signed
