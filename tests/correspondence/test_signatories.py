"""A case's signatories and their total are the same on every page and in every text."""

from datetime import timedelta

import lxml.html

from portal import db
from portal.correspondence.preview_image import build_preview_text
from portal.correspondence.signatories import list_signatory_members
from portal.letters import service as letters
from portal.letters import supplements
from portal.notifications.content.rendering import render_email
from portal.notifications.mailer import get_mailer
from tests.support.app import client_of
from tests.support.queued_mail import list_mail


def test_case_signatories_follow_supplements_and_withdrawals(issued):
    scenario = issued.scenario
    scenario.withdraw(2)
    issued.supporters = ("Tide Guild",)
    issued.issue_supplement(3, 4)
    scenario.withdraw(3)
    members = db.fetch(list_signatory_members, scenario.campaign_id)
    assert sorted(map(scenario.member_ids.index, members)) == [0, 1, 4]


def test_withdrawn_supplement_leaves_no_signatory(issued):
    scenario = issued.scenario
    issued.run(letters.withdraw_issue, issue_id=issued.issue_supplement(3).id, reason="Added in error.")
    members = db.fetch(list_signatory_members, scenario.campaign_id)
    assert sorted(map(scenario.member_ids.index, members)) == [0, 1, 2]


def test_supplement_states_the_total_of_the_whole_letter(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    added = issued.issue_supplement(3, 4)
    issued.run(letters.publish_issue, issue_id=added.id)
    assert "now has 5 signatories" in app.test_client().get(f"/verify/{added.reference}").text
    issued.scenario.withdraw(3)
    issued.issue_supplement(5)  # Unpublished, so only staff and the recipient count it.
    for path in ("letters", "verify"):
        assert "now has 4 signatories" in app.test_client().get(f"/{path}/{added.reference}").text
    page = db.fetch(letters.get_public_letter, added.reference)
    assert build_preview_text(page, 1, "en").summary == "Signed by 4 companies"
    staff = client_of(app, issued.scenario.staff)
    for path in ("send", "prepared/supplement"):
        assert "now has 5 signatories" in staff.get(f"/issues/{added.id}/{path}").text
    assert "Company 3, Inc." in staff.get(f"/issues/{issued.letter.id}/prepared/supplement").text


def test_holder_of_an_unpublished_supplement_gets_no_total(issued):
    issued.run(letters.publish_issue)
    added = issued.issue_supplement(3, 4)
    issued.scenario.withdraw(3)
    for edition in added.editions:
        addenda = db.fetch(letters.find_by_digest, edition.file_digest).addenda
        assert (addenda.gone, addenda.whole_letter) == (1, None)
        assert not any("now has" in message.render("en") for message in addenda.list_messages())


def test_removed_name_is_reported_to_staff_but_not_to_the_recipient(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    member = issued.member(0)
    issued.run(supplements.withdraw_name, issued.scenario.at(member, member.at + timedelta(minutes=1)))
    ((_, context),) = list_mail("letters/name_removed")
    subject, body = render_email("letters/name_removed", "en", context, get_mailer())
    assert "Name removed from the public page" in subject
    assert "Company 0, Inc. has removed its name" in body
    assert "will not be published" not in body
    staff, path = client_of(app, issued.scenario.staff), f"/issues/{issued.letter.id}"
    assert "draft notice" not in staff.get(f"{path}/supplements").text
    assert "name has been removed" not in staff.get(f"{path}/prepared/supplement").text
    status = lxml.html.fromstring(staff.get(f"/rounds/{issued.letter.round_id}").text)
    (row,) = status.xpath("//tr[contains(., 'Name removed at')]/preceding-sibling::tr[1]")
    assert "Company 0" in row.text_content()
