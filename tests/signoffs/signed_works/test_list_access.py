"""Someone who is not the signer loses access to the works list when the signer signs or is removed."""

from portal import db
from portal.drafting import service as drafting
from portal.drafting.follow_ups import create_follow_up_letter
from portal.members.people.access import end_access
from portal.members.people.colleagues import CompanyPerson
from portal.members.people.service import add_colleague
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.endings import settle_ending
from portal.signoffs.rounds.closing import close_round
from tests.support.scenarios.office import JANE
from tests.support.sending.link_visitor import LinkVisitor

OMAR = "omar@acme.example"


def test_colleague_cannot_change_a_signed_list_through_another_letter_of_the_case(app, letter):
    db.run(add_colleague, letter.staff, member_id=letter.members["Acme, Inc."], person=CompanyPerson(OMAR))
    first = letter.send(rule="1", copy_colleagues=True)
    jane = LinkVisitor(app).start_session()
    text = db.fetch(drafting.load_revision, first.revision_id).document
    letter.letter = db.run(create_follow_up_letter, letter.staff, letter_id=first.letter_id, text=text)
    works_page = f"/rounds/{letter.send(copy_colleagues=True).id}/works"
    omar = LinkVisitor(app, OMAR).start_session()
    assert omar.open(works_page).path == works_page
    jane.open(f"/rounds/{first.id}/sign").press(
        "Approve and sign", title="Counsel", works_titles="Paper Moon"
    )
    assert "Thank you" in jane.text
    assert "only its signer can change" in omar.open(works_page).text
    db.run(close_round, letter.staff, round_id=first.id)
    assert "only its signer can change" in omar.open(works_page).text


def test_removing_the_signer_ends_the_request_for_the_list(app, letter):
    member_id, view = letter.members["Acme, Inc."], letter.send()
    db.run(
        requests.request_works, letter.staff, round_id=view.id, member_id=member_id, name="Omar", email=OMAR
    )
    omar = LinkVisitor(app, OMAR)
    assert omar.status == 200
    db.run(end_access, letter.staff, member_id, JANE)
    db.run(settle_ending, letter.staff, member_id=member_id, email_key=JANE)
    assert omar.open(omar.link).status == 404
