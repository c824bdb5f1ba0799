"""A company has one signer in a case, whose links open all of its letters."""

from datetime import timedelta

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import NotFound
from portal.drafting import follow_ups
from portal.drafting import service as drafting
from portal.letters import supplements
from portal.members.invitations.signers import Invitee
from portal.people import member_merge
from portal.sending import service as sending
from portal.sending.drafts import list_signers
from portal.sending.signers import Signer
from portal.signoffs.corrections.objections import get_amended_answer_status
from portal.signoffs.requests import overview
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.links import open_link
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.recipients import list_letter_signers
from tests.support.actors import anonymous_actor
from tests.support.arguments import sending_arguments
from tests.support.client import read_form
from tests.support.factories import configure
from tests.support.letters.issued import SILENT, is_accessible
from tests.support.rows import execute
from tests.support.sessions import client_with
from tests.support.signoffs.requests import EMAIL, latest_token, send_request, start_code_session

SUCCESSOR = "successor@company.example"


@pytest.fixture
def issued(issued_by_link):
    return issued_by_link


def open_supplement(issued):
    issued.scenario.letter_id = issued.run(supplements.start_supplement)
    issued.scenario.open("1", deadline=issued.scenario.staff.at + timedelta(days=3), requests=False)


def ask_late(issued, email=SILENT):
    """Send a supplement to member 2, and return the token."""
    open_supplement(issued)
    scenario = issued.scenario
    invitees = [Invitee(scenario.member_ids[2], "Kana Mori", email, "en", "")]
    db.run(requests.request_signatures, scenario.staff, round_id=scenario.round.id, invitees=invitees)
    return latest_token()


def manage_original(issued, use_case, member=2, **arguments):
    target = {"round_id": issued.issue.round_id, "member_id": issued.scenario.member_ids[member]}
    db.run(use_case, issued.scenario.staff, **target, **arguments)
    return latest_token()


def change_signer(issued, member=2):
    return manage_original(issued, requests.request_signature, member, name="Nao Oda", email=SUCCESSOR)


def find_round(token):
    """Return the id of the round that the link opens, or None if it is not valid."""
    try:
        return db.read(open_link, anonymous_actor(), token=token).round_id
    except NotFound:
        return None


def list_addresses(issued, letter_id):
    signers = db.fetch(list_letter_signers, letter_id, [issued.scenario.member_ids[2]])
    return [signer.email for signer in signers.values()]


def undo_on_letter(letter_id):
    """Leave the letter's requests as version 0.3 did when the signer was changed elsewhere."""
    on_letter = SignatureRequest.letter_id == letter_id
    execute(sa.delete(SignatureRequest).where(on_letter, SignatureRequest.email == SUCCESSOR))
    execute(sa.update(SignatureRequest).where(on_letter).values(revoked_at=None))


def read_approval(issued, token):
    """Return the fields with which the link's page approves the letter."""
    (form,) = lxml.html.fromstring(issued.open_link(token)).find_class("signing")
    return {**read_form(form), "title": "Counsel", "naming": "unnamed", "text": "y", "mandate": "y"}


def post_with_code(issued, token, fields):
    client = client_with(issued.app, start_code_session(token))
    page = lxml.html.fromstring(issued.open_link(token, client))
    own = {
        name: page.xpath("//input[@name=$name]/@value", name=name)[0] for name in ("csrf_token", "submission")
    }
    return client.post(f"/sign/{token}", data=fields | own)


@pytest.mark.both_databases
def test_changing_signer_or_links_applies_to_every_letter(issued):
    scenario, late = issued.scenario, ask_late(issued)
    colleague = send_request(scenario, "works@company.example", 2, use_case=requests.request_works)
    client, path = client_with(issued.app, start_code_session(late)), f"/rounds/{scenario.round.id}/sign"
    assert is_accessible(client, path)
    assert "Original letter" in issued.open_link(late, client)

    new = change_signer(issued)
    assert not any(map(find_round, (issued.silent_token, late, colleague)))
    assert not is_accessible(client, path)
    assert find_round(new) == scenario.round.id
    assert list_addresses(issued, scenario.letter_id) == [SUCCESSOR]

    colleague = send_request(scenario, "works@company.example", 2, use_case=requests.request_works)
    assert find_round(manage_original(issued, requests.resend_request)) == scenario.round.id
    assert not any(map(find_round, (new, colleague)))
    assert find_round(issued.token) == issued.issue.round_id


@pytest.mark.integration
@pytest.mark.both_databases
def test_signer_replaced_by_sending_stays_replaced_in_data_of_0_3(issued):
    original = issued.issue.letter_id
    colleague = send_request(issued.scenario, "works@company.example", 1)
    execute(
        sa.update(SignatureRequest)
        .where(SignatureRequest.email == "works@company.example")
        .values(member_id=issued.scenario.member_ids[2], for_works=True)
    )
    assert find_round(colleague)
    new = ask_late(issued, SUCCESSOR)
    assert list_addresses(issued, original) == [SUCCESSOR]

    undo_on_letter(original)
    assert not any(map(find_round, (issued.silent_token, colleague)))
    assert list_addresses(issued, original) == []
    with pytest.raises(NotFound):
        db.run(requests.renew_link, anonymous_actor(), token=issued.silent_token)
    assert is_accessible(client_with(issued.app, start_code_session(new)), f"/drafts/{original}/current")
    issued.app.extensions["rensho-worker"]().drain()
    assert list_addresses(issued, original) == [SUCCESSOR]
    assert (find_round(new), find_round(issued.silent_token)) == (issued.scenario.round.id, None)


@pytest.mark.integration
def test_first_link_signs_the_open_supplement_but_not_from_another_letters_page(issued):
    ask_late(issued)
    fields = read_approval(issued, issued.silent_token)
    assert fields["letter"] == issued.scenario.letter_id
    old_tab = post_with_code(issued, issued.silent_token, {**fields, "letter": issued.issue.letter_id})
    assert old_tab.status_code == 422
    assert post_with_code(issued, issued.silent_token, fields).status_code == 303


@pytest.mark.integration
def test_follow_up_keeps_signers_and_the_way_to_the_first_letter(issued):
    staff, original = issued.scenario.staff, issued.issue.letter_id
    text = db.fetch(drafting.load_revision, issued.scenario.round.revision_id).document
    letter = db.run(follow_ups.create_follow_up_letter, staff, letter_id=original, text=text)
    signers = db.read(list_signers, staff, letter_id=letter.id)
    assert {signer.email for signer in signers} == {EMAIL, SILENT}
    terms = {"rule": "1", "deadline": staff.at + timedelta(days=3)}
    view = db.run(
        sending.send_for_signature, staff, letter_id=letter.id, signers=signers, **sending_arguments(**terms)
    )
    assert find_round(issued.token) == view.id

    client = client_with(issued.app, start_code_session(issued.token))
    assert f"/drafts/{original}/current" in issued.open_link(issued.token, client)
    assert f"/drafts/{original}/current" not in issued.open_link(issued.token)
    withdraw(client, issued)
    third = db.run(follow_ups.create_follow_up_letter, staff, letter_id=original, text=text)
    assert [signer.email for signer in db.read(list_signers, staff, letter_id=third.id)] == [SILENT]


@pytest.mark.integration
def test_link_prefers_its_supplement_and_announces_a_follow_up(issued):
    scenario, original = issued.scenario, issued.issue.letter_id
    staff, text = scenario.staff, db.fetch(drafting.load_revision, scenario.round.revision_id).document
    ask_late(issued)
    letter = db.run(follow_ups.create_follow_up_letter, staff, letter_id=original, text=text)
    signers = db.read(list_signers, staff, letter_id=letter.id)
    terms = {"rule": "1", "deadline": staff.at + timedelta(days=3)}
    view = db.run(
        sending.send_for_signature, staff, letter_id=letter.id, signers=signers, **sending_arguments(**terms)
    )
    assert (find_round(issued.silent_token), find_round(issued.token)) == (scenario.round.id, view.id)
    assert "a different letter" not in issued.open_link(issued.silent_token)

    client = client_with(issued.app, start_code_session(issued.token))
    assert "a different letter" in issued.open_link(issued.token, client)
    withdrawal = client.get(f"/rounds/{issued.issue.round_id}/withdraw").text
    assert issued.issue.reference in withdrawal
    assert "a different letter" not in withdrawal

    visitor = issued.app.test_client()
    page = lxml.html.fromstring(issued.open_link(issued.token, visitor))
    (form,) = page.xpath("//form[contains(., 'Go to the letter in your email')]")
    code_page = lxml.html.fromstring(visitor.post(form.action, data=read_form(form)).text)
    assert code_page.xpath("//form[.//@name='email_code']//input[@name='letter']/@value") == [original]


def withdraw(client, issued):
    path = f"/rounds/{issued.issue.round_id}/withdraw"
    assert path in client.get(f"/drafts/{issued.issue.letter_id}/current", follow_redirects=True).text
    (form,) = lxml.html.fromstring(client.get(path).text).xpath("//main//form")
    assert client.post(path, data=read_form(form)).status_code == 303


@pytest.mark.both_databases
def test_link_of_a_merged_record_works_until_the_companys_signer_changes(issued):
    merge(issued.scenario, 0, 2)
    assert find_round(issued.token) == find_round(issued.silent_token) == issued.issue.round_id
    withdraw(client_with(issued.app, start_code_session(issued.token)), issued)

    assert find_round(change_signer(issued, member=0)) == issued.issue.round_id
    assert not any(map(find_round, (issued.token, issued.silent_token)))


def merge(scenario, twin, kept):
    ids = {"twin_id": scenario.member_ids[twin], "kept_id": scenario.member_ids[kept]}
    shown = db.read(member_merge.preview_member_merge, scenario.staff, **ids).digest
    db.run(member_merge.merge_members, scenario.staff, expected_digest=shown, **ids)


@pytest.mark.variation
def test_link_shows_its_own_signature_after_two_signatories_merge(issued):
    merge(issued.scenario, 0, 1)
    client = client_with(issued.app, start_code_session(issued.token))
    page = client.get(f"/rounds/{issued.issue.round_id}/sign").text
    assert page.partition("name in the letter")[2].partition("Company ")[2].startswith("0, Inc.")


@pytest.mark.variation
def test_merged_company_can_read_the_status_of_its_corrected_answer(issued):
    scenario = issued.scenario
    merge(scenario, 0, 2)
    target = {"round_id": issued.issue.round_id, "member_id": scenario.member_ids[0]}
    assert db.read(get_amended_answer_status, scenario.signatories[scenario.member_ids[2]], **target) is None
    with pytest.raises(NotFound):
        db.read(get_amended_answer_status, scenario.signatories[scenario.member_ids[1]], **target)


@pytest.mark.integration
def test_company_on_a_supplements_roll_without_a_request_can_be_asked(issued):
    open_supplement(issued)
    scenario = issued.scenario
    signers = [Signer("Company 2, Inc.", "Kana Mori", SILENT, member_id=scenario.member_ids[2])]
    terms = {"rule": "1", "deadline": scenario.round.deadline}
    db.run(
        sending.send_for_signature,
        scenario.staff,
        letter_id=scenario.letter_id,
        signers=signers,
        **sending_arguments(**terms),
    )
    assert list_addresses(issued, scenario.letter_id) == [SILENT]


@pytest.mark.integration
def test_signer_is_changed_at_the_level_of_an_open_strict_letter(issued):
    scenario = issued.scenario
    configure(assurance="strict")
    ask_late(issued)
    assert find_round(issued.silent_token) == issued.issue.round_id
    target = {"round_id": issued.issue.round_id, "letter_id": None, "member_id": scenario.member_ids[2]}
    signer = db.read(overview.get_signer, scenario.staff, **target)
    assert signer.needs_step_up
    assert signer.stage.round_id == scenario.round.id
