"""Officers countersign on Status, and return there after every submission."""

from dataclasses import replace
from datetime import timedelta

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.members.models import Seat
from portal.members.registry.service import edit_member, load_member
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import add_seat, list_person_seats
from portal.signoffs.countersigning.service import preview_countersignature
from portal.signoffs.preconditions import STALE_CONTENT_MESSAGES
from portal.signoffs.rounds.freezing import preview_issuance
from portal.signoffs.rounds.reopening import reopen_round
from tests.support.client import hidden_fields, read_form
from tests.support.queued_mail import read_mail
from tests.support.sessions import restore_step_up


@pytest.fixture
def status(site):
    """Carry a letter that needs two officers, and return the path of its Status page."""
    site.scenario.open(officers_needed=2, deadline=site.scenario.staff.at + timedelta(days=14))
    return f"/rounds/{site.scenario.carry().id}"


@pytest.mark.variation
def test_former_countersigning_page_redirects_to_status(site, status):
    client = site.client(site.scenario.staff)
    assert client.get(f"{status}/countersign").location == status
    assert client.get(f"/rounds/{'0' * 32}/countersign").status_code == 404


@pytest.mark.integration
def test_first_officer_returns_to_status_and_second_sees_the_countersignature(site, status):
    first, second = site.scenario.officers
    assert site.post(first, f"{status}/issue", page=status, accept_empty_annex="1").location == status
    page = site.get(first, status)
    assert "Another officer must also countersign" in page
    assert 'id="your-countersignature"' not in page
    assert "Send back to drafting" in page
    page = site.get(second, status)
    assert "Officer 0" in page.partition("Countersignatures: 1 of 2")[2]
    assert "Countersign and issue" in page


@pytest.mark.variation
def test_officers_are_printed_in_the_order_of_the_users_page(site, status):
    def list_names(snapshot):
        return [signature.names["en"] for signature in snapshot.countersignatures]

    scenario = site.scenario
    scenario.countersign(1)
    scenario.countersign(0)
    preview = db.read(preview_issuance, scenario.staff, round_id=scenario.round.id)
    assert list_names(preview) == ["Officer 0", "Officer 1"]
    (seat,) = db.fetch(list_person_seats, scenario.officers[1].person_id)
    site.post(scenario.staff, f"/seats/{seat.id}", do="save", roles="officer", print_position="1")
    site.post(scenario.staff, f"/seats/{seat.id}", do="save", roles="officer")  # This keeps the position.
    users = site.get(scenario.staff, "/association")
    assert users.index("Officer 1") < users.index("Officer 0")
    assert list_names(scenario.freeze()) == ["Officer 1", "Officer 0"]


@pytest.mark.variation
@pytest.mark.parametrize(("layout", "order"), [(14, [1, 2, 0]), (15, [0, 1, 2])])
def test_signatories_are_listed_in_the_letters_order(site, monkeypatch, layout, order):
    monkeypatch.setattr("portal.core.letter.layouts.CURRENT", layout)
    scenario = site.scenario
    member = db.fetch(load_member, scenario.member_ids[0])
    row = replace(MemberRow.from_view(member), reading="ワタリ")
    db.run(edit_member, scenario.staff, member_id=member.id, row=row, expected_digest=member.digest)
    scenario.open(deadline=scenario.staff.at + timedelta(days=14))
    page = site.get(scenario.officers[0], f"/rounds/{scenario.carry(0, 1, 2).id}")
    names = lxml.html.fromstring(page).xpath("//*[@id='letter-entries']/ul//bdi/text()")
    assert names == [f"Company {n}, Inc." for n in order]


@pytest.mark.variation
def test_failed_countersignature_reports_changed_text_and_shows_the_current_digest(site, status):
    restore_step_up(site.app)
    stale = {"revision": "sha256:" + "0" * 64, "password": "wrong"}
    page = site.post(site.scenario.officers[0], f"{status}/issue", 422, page=status, **stale).text
    assert STALE_CONTENT_MESSAGES["revision"].render("en") in page
    assert hidden_fields(page)["revision"] == site.scenario.round.revision_digest
    assert 'id="letter-contents"' in page


@pytest.mark.variation
def test_failed_return_to_drafting_keeps_the_reason(site, status):
    restore_step_up(site.app)
    typed = {"refuse-reason": "The recipient is wrong.", "refuse-password": "wrong"}
    page = site.post(site.scenario.officers[0], f"{status}/refuse", 422, page=status, **typed).text
    assert 'role="alert"' in page
    assert "The recipient is wrong.</textarea>" in page.partition(" open data-closes>")[2]
    assert not site.scenario.now().was_returned


@pytest.fixture
def change_request(site):
    """Carry a letter that can be reopened. Return Status's path and the officer's form, with its defaults."""
    site.scenario.open(
        officers_needed=2, pause_at_deadline=True, deadline=site.scenario.staff.at + timedelta(days=14)
    )
    path = f"/rounds/{site.scenario.carry().id}"
    page = lxml.html.fromstring(site.get(site.scenario.officers[0], path))
    (form,) = page.xpath("//form[.//*[@name='refuse-reason']]")
    return path, {**read_form(form), "refuse-reason": "Change adn to and."}


def test_officers_default_request_for_changes_keeps_the_signatures(site, change_request):
    (path, fields), staff = change_request, site.scenario.staff
    site.post(site.scenario.officers[0], f"{path}/refuse", page=path, **fields)
    assert site.scenario.now().can_reopen
    query = sa.text("SELECT DISTINCT recipient FROM message WHERE template = :template")
    sent_back, asked = (
        db.fetch(lambda session, name=name: session.scalars(query, {"template": f"signoffs/{name}"}).all())
        for name in ("sent_back", "changes_requested")
    )
    assert not sent_back
    assert "Change adn to and." in "".join(read_mail(asked[0]))
    assert "Change adn to and." in site.get(staff, path)
    assert "Change adn to and." not in site.client(site.member(0)).get(path, follow_redirects=True).text

    db.run(reopen_round, staff, round_id=site.scenario.round.id, deadline=staff.at + timedelta(days=15))
    site.post(staff, f"{path}/close", page=path)
    assert "Change adn to and." not in site.get(staff, path)


@pytest.mark.variation
def test_officer_can_choose_to_discard_the_signatures(site, change_request):
    path, fields = change_request
    fields["refuse-signatures"] = "discard"
    site.post(site.scenario.officers[0], f"{path}/refuse", page=path, **fields)
    assert site.scenario.now().was_returned


@pytest.mark.variation
def test_request_for_changes_after_a_countersignature_discards_nothing(site, change_request):
    (path, fields), (first, second) = change_request, site.scenario.officers
    site.post(second, f"{path}/issue", page=path, accept_empty_annex="1")
    page = site.post(first, f"{path}/refuse", 422, page=path, **fields).text
    assert "An officer has countersigned, so signing cannot be reopened." in page
    assert "Change adn to and.</textarea>" in page
    assert not site.scenario.now().was_returned
    site.post(first, f"{path}/refuse", page=path, **{"refuse-reason": "Start again."})
    assert site.scenario.now().was_returned


def test_officer_gives_a_latin_name_and_english_title_once(site, status):
    def appoint(session, actor):
        person = create_person(session, actor, email="mori@guild.example", name="森 葵", language="en")
        add_seat(
            session, actor, person_id=person.id, member_id=None, roles=[Role.officer], title={"ja": "理事長"}
        )
        return replace(site.scenario.officers[0], person_id=person.id, person_name=person.name)

    def preview():
        return db.read(preview_countersignature, officer, round_id=site.scenario.round.id)

    assert 'name="latin_name"' not in site.get(site.scenario.officers[0], status)
    officer = db.run(appoint, system_actor(site.scenario.staff.at))
    page = site.post(officer, f"{status}/issue", 422, page=status, latin_name="もり", english_title="Chair")
    assert "Enter your name in Latin letters" in page.text
    assert 'value="Chair"' in page.text
    site.post(
        officer,
        f"{status}/issue",
        page=status,
        accept_empty_annex="1",
        latin_name="Aoi Mori",
        english_title="Chair",
    )
    (signature,) = site.scenario.now().countersigning.signatures
    assert signature.names == {"ja": "森 葵", "en": "Aoi Mori"}
    assert signature.title == {"ja": "理事長", "en": "Chair"}
    assert preview().title["en"] == "Chair"
    change = sa.update(Seat).filter_by(person_id=officer.person_id).values(title={"ja": "顧問"})
    db.run(lambda session, _actor: session.execute(change).rowcount, officer)
    assert (preview().names["en"], preview().title["en"]) == ("Aoi Mori", "顧問")


def test_officer_who_has_only_a_latin_name_is_asked_once(site, status):
    def appoint(session, actor):
        person = create_person(session, actor, email="ida@guild.example", name="Ida Moss", language="en")
        add_seat(
            session, actor, person_id=person.id, member_id=None, roles=[Role.officer], title={"en": "Chair"}
        )
        return replace(site.scenario.officers[0], person_id=person.id, person_name=person.name)

    officer = db.run(appoint, system_actor(site.scenario.staff.at))
    assert 'id="officer-translations" open' in site.get(officer, status)
    answers = {"japanese_name": "", "japanese_title": "理事長"}
    site.post(officer, f"{status}/issue", page=status, accept_empty_annex="1", **answers)
    (signature,) = site.scenario.now().countersigning.signatures
    assert (signature.names["ja"], signature.title) == ("Ida Moss", {"ja": "理事長", "en": "Chair"})
    preview = db.read(preview_countersignature, officer, round_id=site.scenario.round.id)
    assert [translation.is_answered for translation in preview.translations.values()] == [True, True]
