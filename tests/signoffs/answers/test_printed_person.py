"""Print the name of someone other than the person who signs."""

import json
from dataclasses import replace

import pytest

from portal import db
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.core.errors import ValidationError
from portal.core.permissions import Role
from portal.letters.issuance.snapshot import build_reviewed_record
from portal.letters.issuance.vote_summary import summarize_answer
from portal.members.seats.authority import EvidenceUpload
from portal.sending.sign_on.review import accept_requests
from portal.signoffs import tally
from portal.signoffs.answers.answer import Answer
from portal.signoffs.answers.entry import parse_printed_person
from portal.signoffs.answers.preparation import prepare_answer
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import OfflineAnswerSource
from portal.signoffs.preconditions import get_current_digests
from portal.signoffs.receipts.pdf import render_receipt_pdf
from portal.signoffs.receipts.pdf_verification import SPECIMENS
from portal.signoffs.rounds import freezing
from portal.signoffs.rounds.closing import close_round
from tests.support.arguments import make_offline_entry
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE, revise
from tests.support.sending import sign_on
from tests.support.sending.link_visitor import list_choices, list_signatories

SIGNERS = LetterOptions(signatories=SignatoryStyle.signers)
FRAME = {"presentation": {"signatories": "signers"}}
PRESIDENT = {"printed_name": "Ada Quill", "printed_title": "President"}
DECLARED = "Ada Quill / President (declared by Jane Smith, not verified)"


def build_record(app, office):
    def build(session, actor, round_id):
        frozen = freezing.preview_issuance(session, actor, round_id=round_id)
        return build_reviewed_record(session, actor, frozen, app.extensions["rensho-installation"])[0]

    return db.read(build, office.staff, office.column("SELECT id FROM round ORDER BY number")[-1])


@pytest.mark.parametrize(
    ("field", "text"),
    [
        ("printed_name", " "),
        ("printed_title", ""),
        ("printed_name", "Ada\ue000"),
        ("printed_title", "Chair\u202e"),
        ("printed_english_title", "x" * 201),
        ("printed_latin_name", "青木"),
    ],
)
def test_invalid_details_are_rejected(field, text):
    with pytest.raises(ValidationError) as caught:
        parse_printed_person(FRAME, "", "public", PRESIDENT | {field: text})
    assert [problem.where for problem in caught.value.problems] == [field]


@pytest.mark.parametrize(("frame", "naming"), [({}, "public"), (FRAME, "unnamed"), (FRAME, None)])
def test_name_is_not_stored_unless_it_can_be_printed(frame, naming):
    assert parse_printed_person(frame, "", naming, PRESIDENT) == {}


def test_name_and_title_can_be_given_for_english_readers():
    entered = {
        "printed_name": "青木 一郎",
        "printed_title": "社長",
        "printed_latin_name": "Ichiro Aoki",
        "printed_english_title": "President",
    }
    signer = parse_printed_person(FRAME, "", "addressee", entered)["signer"]
    assert (signer["latin_name"], signer["title"]) == ("Ichiro Aoki", {"ja": "社長", "en": "President"})


def test_joint_issuer_prints_its_president_and_the_evidence_names_who_acted(app, office_site, office, visit):
    view = office.send(rule="1", issuers=[office.members["Acme, Inc."]])
    jane = visit().press("Approve and sign", title="Counsel", printed_name="Ada Quill")
    assert (jane.status, list_choices(jane, "printed_name")) == (422, ["Ada Quill"])
    assert "Ada Quill, unless you enter" in jane.text
    assert DECLARED in jane.sign(printed_title="President").text
    email = " ".join(read_mail(JANE)[-1].split())
    assert all(text in email for text in ("Jane Smith has signed", DECLARED, "Name us publicly"))
    record = build_record(app, office)
    assert record["signatories"]["named"][0]["signer"]["name"] == "Ada Quill"
    assert record["signatories"]["named"][0]["signer"]["is_other_person"]
    assert "Jane" not in json.dumps(record["signatories"])
    answers = db.fetch(tally.current_signoffs, view.id, office.staff.at)
    assert ["Name to print", DECLARED] in summarize_answer(*answers.values(), "en")["evidence"]
    db.run(close_round, office.staff, round_id=view.id)
    assert "Ada Quill · Name declared by Jane Smith" in office_site.get(office.staff, f"/rounds/{view.id}")


@pytest.mark.integration
def test_name_survives_a_detour_and_is_confirmed_after_a_revision(app, office, visit):
    office.send(letter_options=SIGNERS)
    jane = visit().press("Ask someone else to sign", **PRESIDENT).enter_code()
    assert DECLARED in jane.open(jane.link).press("Approve and sign", title="Counsel").text
    revise(office)
    jane = visit()
    assert list_choices(jane, "printed_name") == [""]
    assert "not been recorded yet" in jane.sign().text
    assert DECLARED in jane.press("Sign with these details").text
    jane.open(jane.link).press("Ask someone else to sign", printed_name="", printed_title="")
    jane.open(jane.link).press("Approve and sign")
    assert list_signatories(app, office)[0]["signer"]["name"] == "Jane Smith"


def test_link_shows_the_remembered_person_before_signing_a_revision(app, office, visit):
    office.send(letter_options=SIGNERS)
    visit().sign(**PRESIDENT)
    revise(office)
    jane = visit().sign()
    assert list_choices(jane, "printed_name") == ["Ada Quill"]
    assert list_signatories(app, office) == []


def test_link_shows_the_remembered_title_before_printing_it(app, office, visit):
    office.send(letter_options=SIGNERS)
    visit().sign(title="Counsel")
    revise(office)
    jane = visit().sign(title="", needs_title=None)
    assert list_choices(jane, "title") == ["Counsel"]
    assert list_signatories(app, office) == []


def test_prepared_answer_offers_its_name_to_the_signer(office, visit):
    view = office.send(letter_options=SIGNERS)
    db.run(
        prepare_answer,
        replace(office.staff, member_id=office.members["Acme, Inc."], roles=frozenset({Role.contributor})),
        round_id=view.id,
        displayed_digests=get_current_digests(view, None),
        answer=Answer(
            decision="approve",
            consents={"text": True, "mandate": True, "naming": "public", "corrections": True},
            printed_person=PRESIDENT,
        ),
    )
    receipt = visit().start_session().press("Approve and sign", title="Counsel").text
    assert DECLARED in receipt
    assert "Prepared by" in receipt


@pytest.mark.variation
def test_resubmitted_form_with_another_name_is_not_taken_for_a_repeat(office, visit):
    office.send(letter_options=SIGNERS)
    jane = visit().start_session()
    (key,) = list_choices(jane, "key")
    jane.press("Approve and sign", title="Counsel", **PRESIDENT).open(jane.link)
    assert "a different answer" in jane.press("Approve and sign", key=key, printed_name="Bo Reed").text


def test_details_that_name_a_hidden_company_are_omitted(app, office, visit):
    office.send(letter_options=SIGNERS)
    visit().sign(printed_name="Ada Quill", printed_title="Chair of 株式会社青空")
    assert "signer" not in list_signatories(app, office)[0]


@pytest.mark.variation
def test_supporter_prints_another_name_that_staff_have_seen(app, office_site, office):
    visitor = sign_on.SignOnVisitor(app, sign_on.open_link(office, letter_options=SIGNERS))
    visitor.ask(422, printed_name="Ada Quill")
    visitor.ask(printed_title="President")
    visitor.confirm()
    assert "Ada Quill / President" in office_site.get(
        office.staff, f"/rounds/{office.column('SELECT id FROM round')[0]}"
    )
    db.run(
        accept_requests,
        office.staff,
        letter_id=office.letter.id,
        request_ids=office.column("SELECT id FROM sign_on_request"),
    )
    assert build_record(app, office)["signatories"]["supporters"][0]["signer"]["name"] == "Ada Quill"
    assert "Ada Quill (declared by Mere Parata" in sign_on.read_emails("signoffs/sign_on_accepted")[0]


def test_paper_answer_prints_another_name(app, office_site, office):
    view = office.send(letter_options=SIGNERS)
    path = app.url_map.bind("").build(
        "signoffs.record", {"round_id": view.id, "member_id": office.members["Acme, Inc."]}
    )
    assert 'name="printed_name"' in office_site.get(office.staff, path)
    answer = db.run(
        offline.record_offline_answer,
        office.staff,
        entry=make_offline_entry(
            round_id=view.id,
            member_id=office.members["Acme, Inc."],
            source=OfflineAnswerSource("Jane Smith", "Counsel", "paper", office.staff.at),
            decision="approve",
            displayed_digests=get_current_digests(view, None),
            uploads=[EvidenceUpload("note.txt", b"Approved.")],
            key="paper-answer",
            consents={"text": True, "mandate": True, "naming": "public"},
            printed_person=PRESIDENT,
        ),
        files=app.extensions["rensho-installation"].files,
    )
    db.run(offline.confirm_offline_answer, office.staff, heard_id=answer.id, expected_digest=answer.digest)
    assert list_signatories(app, office)[0]["signer"]["name"] == "Ada Quill"
    assert DECLARED in " ".join(sign_on.read_emails("signoffs/recorded")[0].split())


@pytest.mark.integration
def test_receipt_pdf_separates_the_two_people_and_names_the_command():
    stored = SPECIMENS.read()
    proof = stored["document"] | stored["layouts"]["4"]["changes"]
    text = " ".join(extract_pdf_text(render_receipt_pdf(proof, "en")).split())
    assert "Ichiro Aoki / President (declared by Kaede Yoshida, not verified)" in text
    assert "rensho verify" in text
