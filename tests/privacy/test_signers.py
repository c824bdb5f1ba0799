"""Finding and erasing people who were only sent a personal link."""

from dataclasses import replace

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import NotFound, StepUpRequiredError
from portal.core.permissions import Role
from portal.db import Base
from portal.identity.people.service import find_person
from portal.identity.sessions import load_session
from portal.members.models import Seat
from portal.people.signers import list_signers
from portal.privacy import data_export, erasure
from portal.sending import service as sending
from portal.sending.drafts import save_signers
from portal.sending.signers import Signer
from portal.signoffs.requests import links
from portal.signoffs.requests import service as requests
from tests.support.actors import anonymous_actor, make_actor
from tests.support.app import client_of
from tests.support.arguments import circulation_arguments
from tests.support.client import submit
from tests.support.signoffs.requests import EMAIL, latest_token, open_vote, send_request, start_code_session


@pytest.fixture
def vote(app, make_scenario):
    return open_vote(make_scenario(2, at=anonymous_actor().at))


def find_links(client, path, text):
    page = lxml.html.fromstring(client.get(path).text)
    return page.xpath("//main//a[contains(., $text)]/@href", text=text)


def erase(client, path):
    (digest,) = lxml.html.fromstring(client.get(path).text).xpath("//input[@name='shown']/@value")
    assert submit(client, path, shown=digest).status_code == 303
    assert client.get(path).status_code == 404


def list_tables_with(*texts):
    def search(session, _actor):
        rows = {name: str(session.execute(sa.select(t)).all()) for name, t in Base.metadata.tables.items()}
        return {name for name, content in rows.items() if any(text in content for text in texts)}

    return db.read(search, anonymous_actor())


@pytest.mark.integration
@pytest.mark.parametrize("history", ["asked", "entered a code", "replaced", "uploads the list"])
def test_person_without_a_seat_is_found_and_erased(app, vote, history):
    use_case = requests.request_works if history == "uploads the list" else requests.request_signature
    signer = vote.at(vote.signatories[vote.member_ids[0]], anonymous_actor().at)
    token = send_request(vote, use_case=use_case, actor=signer if history == "uploads the list" else None)
    session_token = start_code_session(token).token if history == "entered a code" else ""
    if history == "replaced":
        target = {"round_id": vote.round.id, "member_id": vote.member_ids[0]}
        db.run(requests.request_signature, vote.staff, **target, name="Jo Park", email="jo@company.example")
    staff = client_of(app, vote.staff)

    (member_path,) = find_links(staff, "/search?q=kana+mori", "Kana Mori")
    assert find_links(staff, f"/search?q={EMAIL}", "Kana Mori") == [member_path]
    (path,) = find_links(staff, member_path, "Erase personal data Kana Mori")
    assert "its links will stop working" in staff.get(path).text
    assert ("person" in list_tables_with(EMAIL)) == (history == "entered a code")
    erase(staff, path)

    assert list_tables_with(EMAIL, "Kana Mori") == set()
    assert "erased.invalid" not in staff.get(member_path).text
    assert db.read(lambda session, actor: load_session(session, session_token, actor.at), signer) is None
    with pytest.raises(NotFound):
        db.read(links.open_link, anonymous_actor(), token=token)


def test_signer_of_an_unsent_letter_is_found_and_erased(app, make_scenario):
    draft = make_scenario(2, at=anonymous_actor().at)
    signers = [Signer("Tsubaki Films", "Kana Mori", EMAIL)]
    db.run(save_signers, draft.staff, letter_id=draft.letter_id, signers=signers)
    staff = client_of(app, draft.staff)
    erase(staff, *find_links(staff, "/search?q=kana+mori", "Kana Mori"))
    assert list_tables_with(EMAIL, "Kana Mori") == set()


@pytest.mark.integration
def test_request_for_comments_is_exported_and_erased(app, make_scenario):
    draft = make_scenario(2, at=anonymous_actor().at)
    signers = [Signer("Tsubaki Films", "Kana Mori", EMAIL)]
    db.run(
        sending.circulate_letter,
        draft.staff,
        letter_id=draft.letter_id,
        signers=signers,
        **circulation_arguments(),
    )
    start_code_session(latest_token())
    person = db.read(lambda session, _actor: find_person(session, EMAIL), draft.staff)
    exported = db.read(data_export.export_personal_data, make_actor(Role.signatory, person_id=person.id))
    assert [request["name"] for request in exported["signature_requests"]] == ["Kana Mori"]
    erase(client_of(app, draft.staff), f"/people/{person.id}/erase")
    assert list_tables_with(EMAIL, "Kana Mori") == set()


@pytest.mark.variation
def test_preview_names_everyone_at_a_shared_address_and_erasure_needs_step_up(vote):
    send_request(vote)
    target = {"round_id": vote.round.id, "member_id": vote.member_ids[0]}
    request = db.run(requests.request_signature, vote.staff, **target, name="Jo Park", email=EMAIL)
    preview = db.read(erasure.preview_erasure, vote.staff, person_id=request.id)
    assert "The name “Kana Mori”" in str(preview.goes[-1])
    with pytest.raises(StepUpRequiredError):
        db.run(
            erasure.erase_account,
            replace(vote.staff, proof=None),
            person_id=request.id,
            expected_digest=preview.digest,
        )


@pytest.mark.variation
def test_link_recipients_are_listed_for_staff_but_not_for_another_member(vote):
    send_request(vote)
    assert [person.name for person in db.read(list_signers, vote.staff)] == ["Kana Mori"]
    assert db.read(list_signers, make_actor(Role.manager, member_id=vote.member_ids[1])) == ()


def test_former_staff_member_is_told_of_receipts_and_ended_role(vote):
    admin, target = vote.staff, {"person_id": vote.officers[0].person_id}
    before = db.read(erasure.preview_erasure, admin, **target)
    vote.staff = replace(admin, **target, person_name="An Earlier Name")
    vote.support("Ink Society")
    with db.transaction() as session:
        session.query(Seat).filter_by(**target).one().ended_at = admin.at
    after = db.read(erasure.preview_erasure, admin, **target)
    assert ["receipts" in str(preview.stays) for preview in (before, after)] == [False, True]
    (seat,) = db.run(data_export.export_for_person, admin, **target, expected_digest=after.digest)["seats"]
    assert (seat["for"], seat["ended_at"]) == ("association", admin.at.isoformat())
    assert seat["roles"]
