"""A form from an old tab leads to no error page and loses nothing that was typed."""

import copy
import io

import pytest

from portal import db
from portal.signoffs.rounds.closing import cancel_round
from tests.support.queued_mail import find_last
from tests.support.scenarios.office import JANE
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import open_review, press


def test_upload_that_was_confirmed_in_another_tab_leads_to_the_list(app, letter):
    letter.send()
    jane = LinkVisitor(app).press("Upload your works list").enter_code()
    jane.press("Upload", file=(io.BytesIO(b"Title\nCloud Station"), "works.csv"))
    old_tab = copy.copy(jane)
    jane.press("Submit this list")
    old_tab.press("Submit this list", form_id="another rendering")
    assert old_tab.status == 200
    assert "No uploaded file is awaiting confirmation." in old_tab.text
    assert "Cloud Station" in old_tab.text


def test_former_signer_is_told_that_someone_else_signs(app, letter):
    letter.send()
    jane = LinkVisitor(app).press("Ask someone else to sign").enter_code()
    old_tab = copy.copy(jane)
    jane.press("Send request", name="Omar Diaz", email="omar@acme.example", keep_copied="y")
    old_tab.press("Send request", name="Lena Berg", email="lena@acme.example")
    old_tab.enter_code().press("Resubmit form")
    assert old_tab.status == 409
    assert "Lena Berg" in old_tab.text
    assert "Someone else signs for your company" in old_tab.open(old_tab.path).text
    assert "Its signer is Omar Diaz" in old_tab.follow("Back to letter").text


def test_refused_form_shows_the_text_of_a_field_that_it_no_longer_has(office_site):
    typed = {"note": "Cut <b>", "message": "Please sign", "code": "135790"}
    page = press(office_site, open_review(office_site), 409, send="1", seen="sha256:older", **typed)
    shown = page.partition("Your input")[2]
    assert 'name="note"' not in page
    assert "Cut &lt;b&gt;" in shown
    assert "Please sign" not in shown
    assert "135790" not in page


@pytest.mark.variation
def test_answer_that_was_left_for_another_page_is_shown_once_signing_has_ended(app, letter):
    round_ = letter.send()
    jane = LinkVisitor(app)
    db.run(cancel_round, letter.staff, round_id=round_.id, reason="A clearer text.")
    jane.press("Upload your works list", title="Head of Rights", do="change")
    assert "Head of Rights" in jane.text.partition("Your input")[2]


def test_refused_answer_keeps_its_narrower_consent_after_a_visit_to_the_receipt(app, letter):
    letter.send()
    jane = LinkVisitor(app).press("Approve and sign", title="Counsel", naming="public")
    jane.enter_code("Confirm and sign").open(jane.link)
    jane.press("Approve and sign", naming="unnamed", revision="sha256:older")
    assert "Your answer was not sent." in jane.text
    jane.follow("Receipt").follow("Back to letter")
    assert jane.html.xpath("//input[@name='naming'][@checked]/@value") == ["unnamed"]


def test_tabs_from_before_a_hand_over_still_act_for_the_company_but_cannot_sign(app, office):
    round_ = office.send()
    jane = LinkVisitor(app).open("/sign-in").press("Email me a code", email=JANE)
    jane.press("", email_code=find_last(JANE, r"(?m)^\s*(\d[\d ]{9,12})\s*$"))
    jane.open(f"/rounds/{round_.id}/sign")
    answer, comment = copy.copy(jane), copy.copy(jane)
    jane.press("Ask someone else to sign").press("Send request", name="Omar Diaz", email="omar@acme.example")
    answer.press("Approve and sign", title="Counsel", naming="public")
    assert "Its signer is Omar Diaz" in answer.text
    assert not office.column("SELECT id FROM signoff")
    assert comment.press("Comment on the letter").status == 200
