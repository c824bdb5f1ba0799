"""A supporter's signature from the round to the sealed letter, and after it."""

import json
import re
from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.bundles.tasks import collect_bundle_files
from portal.letters.issuance import service as issuance
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.register.addenda import LetterAddenda, SupporterGroup
from portal.sending.sign_on.queue import find_queue
from portal.signoffs import service as signoffs
from portal.signoffs.answers.service import withdraw_signoff
from portal.signoffs.consents import Naming
from portal.signoffs.receipts.layouts import v2 as layout_v2
from portal.signoffs.receipts.pdf import render_receipt_pdf
from portal.signoffs.receipts.pdf_verification import verify_receipt_pdf
from portal.signoffs.receipts.verification import verify_proof_document
from portal.signoffs.requests import tokens
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.sign_on import supporters
from portal.signoffs.sign_on.links import open_link
from tests.bench.query_counter import count_queries
from tests.support.app import client_of
from tests.support.arguments import countersigning_arguments
from tests.support.factories import configure
from tests.support.letters.issued import issue_open_vote
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.queued_mail import list_mail
from tests.support.scenarios.link_signer import get_signer_actor
from tests.support.sessions import client_with
from tests.support.signoffs.requests import open_vote, start_code_session

NAMING = {"Tide Guild": Naming.public, "Quiet Guild": Naming.unnamed, "Gone Guild": Naming.public}


def withdraw(scenario, actor):
    db.run(withdraw_signoff, actor, round_id=scenario.round.id, key=actor.member_id)


@pytest.fixture
def signed(app, make_scenario):
    """An issued letter, and its supporters as actors. Gone Guild withdrew before the letter had a number."""
    scenario = open_vote(make_scenario(now=True))
    shown = scenario.shown(scenario.member_ids[0])
    answers = [
        supporters.SignOnAnswer(
            organisation=name,
            location="Kenya",
            name="Ama Oduya",
            title="Director",
            email=f"{name.split()[0].lower()}@guild.example",
            language="en",
            naming=naming,
            logo=None,
            displayed_digests=shown,
            confirmed_at=scenario.staff.at,
        )
        for name, naming in NAMING.items()
    ]
    accepted = db.run(supporters.accept_answers, scenario.staff, round_id=scenario.round.id, answers=answers)
    links = db.run(tokens.create_links, scenario.staff, [row.request_id for row in accepted])
    actors = {
        name: get_signer_actor(app, scenario, link.path.removeprefix("/sign/"))
        for name, link in zip(NAMING, links, strict=True)
    }
    withdraw(scenario, actors["Gone Guild"])
    return issue_open_vote(app, scenario), actors


def get_record(issued):
    return db.read(letters.get_full_record, issued.scenario.staff, issued.issue.id)


@pytest.mark.variation
def test_issued_letter_lists_and_emails_the_supporters_that_have_not_withdrawn(signed):
    issued, _ = signed
    record = get_record(issued)
    assert [entry["names"]["en"] for entry in record["signatories"]["supporters"]] == [
        "Quiet Guild",
        "Tide Guild",
    ]
    assert record["signatories"]["total"] == record["quorum"]["tally"]["approved"] == 2
    assert "Gone Guild" not in json.dumps(record)
    mail = {to: context for to, context in list_mail("letters/issued") if "@guild." in to}
    assert set(mail) == {"tide@guild.example", "quiet@guild.example"}
    assert {(context["edition"], context["has_signed"]) for context in mail.values()} == {("public", True)}


def test_supporter_is_emailed_unless_it_withdrew_before_numbering(signed):
    issued, actors = signed
    withdraw(issued.scenario, actors["Tide Guild"])
    issued.run(letters.withdraw_issue, reason="Settled.")
    emails = {to for to, _context in list_mail("letters/withdrawn") if "@guild." in to}
    assert emails == {"tide@guild.example", "quiet@guild.example"}


def test_register_reports_a_supporters_withdrawal_and_name_removal(signed):
    issued, actors = signed
    issued.run(letters.publish_issue)
    tide = actors["Tide Guild"]
    withdraw(issued.scenario, tide)

    def read_entry():
        return db.read(
            lambda session, _actor: letters.find_by_reference(session, issued.issue.reference), tide
        )

    entry = read_entry()
    assert [withdrawal.names for withdrawal in entry.withdrawn.named] == [{"en": "Tide Guild"}]
    assert entry.withdrawn.message.render("en").startswith("1 organisation has withdrawn")
    assert (entry.addenda.total, entry.addenda.supporter_total) == (2, 1)
    db.run(supplements.withdraw_name, tide, issue_id=issued.issue.id)
    entry = read_entry()
    assert (entry.withdrawn.named, entry.addenda.supporters.names[0].names) == ((), None)
    response = issued.app.test_client().get(f"/api/v1/letters/{issued.issue.reference}")
    assert (response.status_code, "Tide Guild" in response.text) == (200, False)


@pytest.mark.integration
def test_certificate_and_receipt_say_how_a_supporter_signed(signed):
    issued, _ = signed
    installation = issued.app.extensions["rensho-installation"]
    *_, files = db.read(
        collect_bundle_files, issued.scenario.staff, issue_id=issued.issue.id, installation=installation
    )
    proof = json.loads(files["association/receipts/supporter-0001-Tide-Guild.json"]())
    receipt = render_receipt_pdf(proof, "en")
    assert verify_receipt_pdf(receipt, proof, installation.log_key.vkey).is_valid
    assert not verify_receipt_pdf(
        layout_v2.render_pdf(proof, "en"), proof, installation.log_key.vkey
    ).is_valid
    for pdf in (receipt, render_certificate_pdf(get_record(issued))):
        text = strip_whitespace(extract_pdf_text(pdf, "-raw"))
        for part in ("Tide Guild", "sign-on link", "confirmed with a code", "not verified", "Accepted by"):
            assert strip_whitespace(part) in text


@pytest.mark.integration
def test_letter_with_only_supporters_is_sealed_and_claims_no_quorum(app, make_scenario):
    scenario, installation = make_scenario(now=True), app.extensions["rensho-installation"]
    options = LetterOptions(locations=True)
    db.run(campaigns.set_letter_options, scenario.staff, campaign_id=scenario.campaign_id, options=options)
    scenario.open("no minimum", deadline=scenario.staff.at + timedelta(days=3), only=())
    scenario.support("Tide Guild")
    scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)
    scenario.countersign()
    issue = scenario.reserve(installation)
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    record = db.read(letters.get_full_record, scenario.staff, issue.id)
    assert record["signatories"]["total"] == 0
    assert set(record["signatories"]["supporters"][0]["location"]) == set(record["languages"])
    assert "No quorum required" in extract_pdf_text(render_certificate_pdf(record))


def test_supporters_link_leads_to_the_public_edition_only(app, make_scenario):
    scenario = open_vote(make_scenario(now=True))
    configure(members_get_addressee_edition=True)
    (link,) = db.run(tokens.create_links, scenario.staff, [scenario.support("Tide Guild")[0].request_id])
    issued = issue_open_vote(app, scenario)
    issued.run(letters.publish_issue)
    client = client_with(app, start_code_session(link.token))
    page, issue_path = issued.open_link(link.token, client), f"/issues/{issued.issue.id}"
    assert "Remove our name from the public page" in page
    for path in set(re.findall(r'href="(/(?:issues|rounds|signoffs)[^"#]*)', page)):
        assert client.get(path).status_code == 200, path
    assert f"{issue_path}/public/letter.pdf" in page
    assert client.get(f"{issue_path}/addressee/letter.pdf").status_code == 404
    assert client.get(issue_path).status_code == 303


@pytest.mark.integration
def test_queries_to_issue_bundle_and_withdraw_do_not_grow_with_supporters(app, make_scenario, monkeypatch):
    monkeypatch.setattr(issuance, "render_letter_pdf", lambda projection, *_: repr(projection).encode())
    monkeypatch.setattr(issuance, "seal_pdf", lambda pdf, *_, **__: pdf)
    issued = issue_open_vote(app, open_vote(make_scenario(now=True)))
    scenario, installation = issued.scenario, app.extensions["rensho-installation"]

    def count_statements(size):
        round_id = db.run(supplements.get_or_open_round, scenario.staff, letter_id=issued.issue.letter_id)
        view = scenario.round = db.read(signoffs.get_round, scenario.staff, round_id=round_id)
        accepted = scenario.support(*(f"Guild {size} of {n}" for n in range(size)))
        digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
        with count_queries() as issuing:
            issue = db.run(
                issuance.countersign_and_issue,
                scenario.officers[0],
                round_id=round_id,
                installation=installation,
                **digests,
                **countersigning_arguments(accept_empty_annex=True),
            )
            issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
        db.run(log.sign_checkpoint, scenario.staff, key=installation.log_key)
        with count_queries() as bundling:
            *_, files = db.read(
                collect_bundle_files, scenario.staff, issue_id=issue.id, installation=installation
            )
        proofs = [json.loads(fetch()) for path, fetch in files.items() if "/supporter-" in path]
        assert [proof["receipt"]["act"]["id"] for proof in proofs] == [row.signoff_id for row in accepted]
        assert all(verify_proof_document(proof, installation.log_key.vkey).is_valid for proof in proofs)
        with count_queries() as withdrawing:
            db.run(letters.withdraw_issue, scenario.staff, issue_id=issue.id, reason="Sent in error")
        return issuing.statements, bundling.statements, withdrawing.statements

    # Each supplement adds statements, so compare a large one with the mean of the small ones around it.
    for before, many, after in zip(*map(count_statements, (2, 40, 3)), strict=True):
        assert many - (before + after) / 2 < 10  # The log's statements vary a little with its size.


def test_cover_note_reports_a_supporters_withdrawal():
    addenda = LetterAddenda(signed=2, supporters=SupporterGroup(signed=1, gone=1))
    assert "1 organisation has withdrawn" in addenda.list_messages(withdrawals=True)[0].render("en")


def test_notice_to_the_recipient_names_a_supporter_that_withdrew_only_if_the_letter_does(app, signed):
    issued, actors = signed
    for name in ("Tide Guild", "Quiet Guild"):
        withdraw(issued.scenario, actors[name])
    notice = client_of(app, issued.scenario.staff).get(f"/issues/{issued.issue.id}/prepared/supplement").text
    assert ("Tide Guild" in notice, "Quiet Guild" in notice) == (True, False)


def test_export_and_status_follow_a_removed_name(app, signed):
    issued, actors = signed
    staff, letter_id = issued.scenario.staff, issued.scenario.letter_id
    db.run(open_link, staff, letter_id=letter_id)
    db.run(supplements.withdraw_name, actors["Tide Guild"], issue_id=issued.issue.id)
    rows = [row.as_json() for row in db.read(find_queue, staff, letter_id=letter_id).rows]
    assert {row["organisation"]: row["naming"] for row in rows}["Tide Guild"] in {"addressee", "unnamed"}
    status = client_of(app, staff).get(f"/rounds/{issued.issue.round_id}", headers={"Accept-Language": "en"})
    assert re.search(r"Tide Guild((?!</th>).)*(not named|recipient only)", status.text, re.DOTALL)


@pytest.mark.parametrize(
    ("is_same_record", "naming"),
    [
        (False, Naming.public),
        pytest.param(True, Naming.public, marks=pytest.mark.variation),
        pytest.param(True, Naming.addressee, marks=pytest.mark.variation),
    ],
)
def test_public_sees_that_a_supporter_returned_if_it_is_named(
    request, app, monkeypatch, is_same_record, naming
):
    name, is_shown = "Quillmakers", naming is Naming.public  # The letter's text resembles the other names.
    monkeypatch.setitem(NAMING, name, Naming.public)
    issued, actors = request.getfixturevalue("signed")
    scenario, installation = issued.scenario, app.extensions["rensho-installation"]
    issued.run(letters.publish_issue)
    withdraw(scenario, actors[name])
    round_id = db.run(supplements.get_or_open_round, scenario.staff, letter_id=issued.issue.letter_id)
    scenario.round = view = db.read(signoffs.get_round, scenario.staff, round_id=round_id)
    supporter_id = actors[name].member_id if is_same_record else None
    scenario.support(name, confirmed_at=scenario.staff.at, supporter_id=supporter_id, naming=naming)
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    added = db.run(
        issuance.countersign_and_issue,
        scenario.officers[0],
        round_id=round_id,
        installation=installation,
        **digests,
        **countersigning_arguments(accept_empty_annex=True),
    )
    issuance.seal_issue(scenario.staff, issue_id=added.id, installation=installation)
    client, reference = issued.app.test_client(), issued.issue.reference
    html = client.get(f"/letters/{reference}", headers={"Accept-Language": "en"}).text
    listed = lxml.html.fromstring(html).get_element_by_id("supporters").text_content()
    assert ("Signature withdrawn" in listed) is not is_shown
    assert "not named here" not in listed
    assert ("Has since signed again" in html) is is_shown
    (withdrawal,) = client.get(f"/api/v1/letters/{reference}").json["withdrawn_since"]["named"]
    assert withdrawal["has_rejoined"] is is_shown
