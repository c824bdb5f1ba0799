"""Whoever approves a works list sees it, and only the signer changes it afterwards."""

from datetime import timedelta

import pytest
import time_machine

from portal import db
from portal.evidence.service import add_exhibit
from portal.signoffs import tally
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.reopening import reopen_round
from portal.web.installation import current_files
from tests.signoffs.views.browsing import Tab
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE, revise
from tests.support.sending.link_visitor import LinkVisitor

ACME, OMAR = "Acme, Inc.", "omar@acme.example"
APPROVE = "Record approval and authority to send"


def ask_for_list(app, office, view):
    target = {"round_id": view.id, "member_id": office.members[ACME]}
    db.run(requests.request_works, office.staff, name="Omar Diaz", email=OMAR, **target)
    return LinkVisitor(app, OMAR)


@pytest.mark.integration
def test_helper_waits_for_a_revision_and_the_signer_then_sees_the_new_list(app, letter):
    view = letter.send()
    omar = ask_for_list(app, letter, view)
    jane = LinkVisitor(app).start_session().press("Approve and sign", title="Counsel", works_titles="Sun")
    assert "only its signer can change" in omar.press("Upload your works list").enter_code().text
    assert "only its signer can change" in omar.open(omar.link).follow("View list").text
    assert "ask Jane Smith" in omar.open(f"/rounds/{view.id}/works").text
    assert "Ask a colleague" not in jane.open(f"/rounds/{view.id}/works").text
    revise(letter)
    omar.open(omar.link).follow("Replace list").upload()
    for page in jane.open(jane.link), LinkVisitor(app).sign():
        assert "Given by Omar Diaz on" in page.text
        assert "Cloud Station Paper Moon" in page.text


@pytest.mark.integration
def test_list_stays_locked_when_signing_is_reopened(app, letter):
    view = letter.send(rule="1", pause_at_deadline=True)
    omar = ask_for_list(app, letter, view).start_session()
    LinkVisitor(app).sign()
    db.run(close_round, letter.staff, round_id=view.id)
    db.run(reopen_round, letter.staff, round_id=view.id, deadline=view.deadline + timedelta(days=1))
    assert "only its signer can change" in omar.open(f"/rounds/{view.id}/works").text


@pytest.mark.parametrize("with_list", [None, pytest.param("y", marks=pytest.mark.variation)])
def test_list_given_after_an_emailed_yes_is_left_out_unless_it_came_with_it(
    app, office_site, letter, with_list
):
    view, member_id = letter.send(), letter.members[ACME]
    staff, path = office_site.client(letter.staff), f"/rounds/{view.id}/heard/{member_id}"
    said_at = Tab(staff, staff.get(path)).value("at")
    with time_machine.travel(timedelta(minutes=2)):
        omar = ask_for_list(app, letter, view).press("Upload your works list").enter_code().upload()
        form = Tab(staff, staff.get(path))
        assert not form.value("at")
        fields = {"at": said_at, "pasted": "Yes.", "naming": "public", "listing": "public"}
        assert not form.press(APPROVE, **fields, with_list="y", submission="stale").value("with_list")
        page = form.press(APPROVE, **fields, with_list=with_list)
        email = " ".join(read_mail(JANE)[-1].split())
        assert all(
            part in text for part in ("Given by Omar Diaz", "Paper Moon") for text in (form.text, email)
        )
        assert ("so it is left out" in page.text) == ("leaves it out" in email) == (not with_list)
        assert db.fetch(tally.get_latest_answers, view.id)[member_id].works == (2 if with_list else 0)
        assert "only its signer can change" in omar.open(f"/rounds/{view.id}/works").text
        LinkVisitor(app).start_session().press("Approve and sign", title="Counsel")
        assert db.fetch(tally.get_latest_answers, view.id)[member_id].works == 2


@pytest.mark.integration
def test_unnamed_signer_is_shown_the_exhibit_about_a_typed_title(app, letter):
    with app.app_context():
        file = {"data": b"clip", "file_name": "clip.txt", "files": current_files()}
    details = {"title": {"en": "Scene from “Paper Lantern Girl”"}, "captured_at": letter.staff.at}
    db.run(add_exhibit, letter.staff, campaign_id=letter.letter.campaign_id, **details, **file)
    letter.send()
    answer = {"title": "Counsel", "naming": "unnamed", "works_titles": "Paper Lantern Girl"}
    page = LinkVisitor(app).press("Approve and sign", **answer).enter_code("Confirm and sign")
    assert "An exhibit may mention your company or one of its works." in page.text
    assert "Thank you" in page.press("Sign with these details").text
