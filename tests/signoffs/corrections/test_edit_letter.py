"""Editing a letter during its vote: a correction keeps the signatures, and anything else goes to Review."""

import html
import io
import json
import re
from dataclasses import replace
from datetime import timedelta
from zipfile import ZipFile

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import system_actor
from portal.core.errors import StepUpRequiredError, ValidationError
from portal.core.permissions import Role
from portal.drafting import working_copy
from portal.evidence import service as evidence
from portal.identity.people.service import create_person
from portal.members.seats.service import add_seat
from portal.signoffs import service as signoffs
from portal.signoffs.corrections import service as corrections
from portal.signoffs.rounds import progress
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.queries import get_roll, list_letter_rounds
from tests.support.actors import make_actor
from tests.support.campaigns import change_recipient
from tests.support.client import Page, read_form
from tests.support.notifications.queue import enter_server
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE

pytestmark = pytest.mark.both_databases


class Vote:
    """An open vote of two companies on a letter that has a typo."""

    def __init__(self, site, days=7, **terms):
        self.site, self.office, self.staff = site, site.scenario, site.scenario.staff
        self.office.edit("fees as they are", "feees as they are for 14 days")
        self.id = self.office.send(deadline=self.staff.at + timedelta(days=days), **terms).id
        self.path, self.draft = f"/rounds/{self.id}", f"/drafts/{self.office.letter.id}"

    def read(self, query, *arguments):
        return db.read(lambda session, _actor: query(session, *arguments), self.staff)

    @property
    def round(self):
        return db.read(signoffs.get_round, self.staff, round_id=self.id)

    def add_user(self, member_id, role):
        def add(session, actor):
            email = f"{member_id or 'colleague'}@users.example"
            person = create_person(session, actor, email=email, name="Kim Roe", language="en")
            add_seat(session, actor, person_id=person.id, member_id=member_id, roles=[role], authority="CEO")
            return make_actor(
                role, person_id=person.id, member_id=member_id, at=actor.at, person_name=person.name
            )

        return db.run(add, system_actor(self.staff.at))

    def sign(self, index, corrections="y"):
        actor = self.add_user(self.read(get_roll, self.id)[index].member_id, Role.signatory)
        page = f"{self.path}/sign"
        self.site.post(
            actor, page, decision="approve", text="y", mandate="y", naming="public", corrections=corrections
        )

    def edit(self, old, new, actor=None):
        """Save a change in the editor, and return the response of the page that follows."""
        actor = actor or self.staff
        source = re.search(
            r'name="text_en"[^>]*>(.*?)</textarea>', self.get(f"{self.draft}/edit"), re.DOTALL
        )[1]
        data = {"text_en": source.replace(old, new), "began_en": "", "continue": "yes"}
        saved = self.site.post(actor, f"{self.draft}/edit", **data)
        return self.site.client(actor).get(saved.location, follow_redirects=True)

    def submit(self, status=303, **fields):
        page = f"{self.draft}/edited?as=correction"
        accepted = re.findall(r'name="accepted" value="(\w+)"', self.get(page))
        fields = {"reason": "A typo.", "accepted": accepted, **fields}
        return self.site.post(self.staff, f"{self.draft}/edited", status, page=page, **fields)

    def get(self, path=None):
        return html.unescape(self.site.get(self.staff, path or self.path))


@pytest.fixture
def vote(office_site):
    return Vote(office_site, rule="unanimity")


@pytest.mark.variation
@pytest.mark.parametrize(
    ("old", "new", "page", "offers_correction"),
    [("feees", "fees", "edited", True), ("keep", "abolish", "review", True), ("14", "21", "review", False)],
)
def test_saved_edit_redirects_to_correction_or_review_page_by_kind(vote, old, new, page, offers_correction):
    response = vote.edit(old, new)
    assert response.request.path == f"{vote.draft}/{page}"
    assert f'{old}</del> → <ins lang="en">{new}' in response.text
    assert (f"{vote.draft}/edited" in response.text.partition("<main")[2]) is offers_correction
    assert f"{vote.draft}/review" in response.text


def test_correction_before_any_answer_claims_no_email(vote):
    vote.edit("feees", "fees")
    vote.submit()
    assert "<p>Text corrected.</p>" in vote.get()


def test_sole_staff_user_applies_correction_alone_and_signatures_are_kept(vote):
    vote.sign(0)
    assert "1 signature will be kept" in vote.edit("feees", "fees").text
    vote.submit()
    status = vote.get()
    assert all(
        text in status for text in ("1 of 2 signed", "Waiting for 1 company", "Objections possible until")
    )
    assert "have not been sent" not in status
    assert all(text in vote.get("/") for text in ("1 of 2 signed", "Objections possible until"))
    assert "signoffs/correction" not in vote.office.column("SELECT template FROM message")
    context = vote.office.column("SELECT context FROM message WHERE template = 'signoffs/corrected'")[0]
    assert json.loads(context)["changes"] == [
        [f"Please keep the [{word}] as they are for 14 days." for word in ("feees", "fees")]
    ]

    vote.sign(1)
    assert "Waiting for the objection period to end" in vote.get()
    assert "Quorum provisionally met" in vote.get()
    until = vote.round.amendments[0].object_until
    assert not vote.read(progress.is_finished, vote.round, until - timedelta(seconds=1))
    assert vote.read(progress.is_finished, vote.round, until)


@pytest.mark.integration
def test_correction_is_rejected_unless_confirmed_as_displayed(vote):
    vote.edit("feees", "fees")
    assert "A typo." in vote.submit(422, accepted=[]).text
    assert "The draft has changed" in vote.submit(422, shown="sha256:earlier").text
    digest = db.read(working_copy.parse_working_copy, vote.staff, letter_id=vote.office.letter.id).digest
    with pytest.raises(StepUpRequiredError):
        db.run(
            corrections.submit_working_copy,
            replace(vote.staff, proof=None),
            round_id=vote.id,
            expected_digest=digest,
            reason="A typo.",
            confirmation=corrections.Confirmation((), timedelta(hours=1)),
        )
    vote.edit("14", "21")
    assert "Ask everyone to sign again" in vote.submit(422, shown=digest).text
    assert vote.office.column("SELECT id FROM correction") == []


def test_deadline_is_extended_to_cover_the_objection_period(office_site):
    vote = Vote(office_site, days=1)
    assert "The deadline will be extended" in vote.edit("feees", "fees").text
    vote.submit(422, extend="")
    vote.submit()
    assert (
        vote.round.deadline
        == vote.round.amendments[0].object_until
        == vote.round.amendments[0].at + timedelta(hours=48)
    )
    assert not {"signoffs/extended", "signoffs/corrected"} & set(
        vote.office.column("SELECT template FROM message")
    )


@pytest.mark.integration
def test_staff_choose_the_objection_period_and_see_who_must_sign_again(vote):
    vote.sign(0, corrections="")
    deadline, name = vote.round.deadline, vote.read(get_roll, vote.id)[0].names["en"]
    assert f"<li>{name}</li>" in vote.edit("feees", "fees").text
    for hours in "1", "1000", "soon":
        page = vote.submit(422, hours=hours).text
        assert "hours from 2 to 999" in page
        assert f'value="{hours}"' in page
    vote.submit(hours="２")
    [amendment] = vote.round.amendments
    assert (amendment.object_until - amendment.at, vote.round.deadline) == (timedelta(hours=2), deadline)


@pytest.mark.integration
def test_counsel_can_shorten_the_period_but_cannot_extend_the_deadline(office_site):
    vote = Vote(office_site, days=1)
    counsel, page = vote.add_user(None, Role.counsel), f"{vote.path}/correction"
    vote.edit("feees", "fees")
    vote.submit()
    accepted = re.findall(r'name="accepted" value="(\w+)"', office_site.get(counsel, page))
    office_site.post(counsel, f"{page}/confirm", 422, page=page, accepted=accepted, extend="y")
    office_site.post(counsel, f"{page}/confirm", page=page, accepted=accepted, hours="3")


@pytest.mark.integration
def test_edit_of_approved_letter_is_saved_and_leads_to_reopening(office_site):
    vote = Vote(office_site, rule="unanimity", pause_at_deadline=True)
    vote.sign(0)
    vote.sign(1)
    office_site.post(vote.staff, f"{vote.path}/close", page=vote.path)
    assert "no changes to send" in vote.edit("feees", "feees").text
    counsel = vote.add_user(None, Role.counsel)
    assert "Ask a letter manager to reopen signing" in vote.edit("feees", "fees", counsel).text
    assert "To apply the changes, reopen signing." in vote.get()
    page = vote.edit("fees", "fees")
    (form,) = lxml.html.fromstring(page.text).xpath("//form[.//*[@name='deadline']]")
    back = office_site.client(vote.staff).post(
        page.request.full_path, data=read_form(form), follow_redirects=True
    )
    assert "Propose correction" in back.text


@pytest.mark.parametrize("is_closed", [pytest.param(False, marks=pytest.mark.variation), True])
def test_common_typos_lead_to_the_correction_page(office_site, is_closed):
    sentence = (
        "Authors {} artists hear {} us that {} office {} reply {} days, {} delay, in {}. "
        "A note {} you is better {} silence, so send your {} today and {} call."
    )
    written = sentence.format(
        *["adn", "fom", "teh", "shoud", "whithin", "withuot", "Febuary", "form", "then", "from", "than"]
    )
    intended = sentence.format(
        *["and", "from", "the", "should", "within", "without", "February", "from", "than", "form", "then"]
    )
    office_site.scenario.edit("Please keep", f"{written} Please keep")
    vote = Vote(office_site, rule="unanimity", pause_at_deadline=True)
    vote.sign(0)
    vote.sign(1)
    if is_closed:
        office_site.post(vote.staff, f"{vote.path}/close", page=vote.path)
    page = vote.edit(written, intended)
    if is_closed:
        (form,) = lxml.html.fromstring(page.text).xpath("//form[.//*[@name='deadline']]")
        data = read_form(form)
        page = office_site.client(vote.staff).post(page.request.full_path, data=data, follow_redirects=True)
    assert page.request.path == f"{vote.draft}/edited"
    assert "2 signatures will be kept" in page.text
    vote.submit()
    assert "2 of 2 signed" in vote.get()


@pytest.mark.parametrize(
    ("reason", "expected"),
    [
        ("Typos corrected.", "誤字を修正しました。"),
        pytest.param("Typos corrected. Sorry.", "Typos corrected. Sorry.", marks=pytest.mark.variation),
    ],
)
def test_default_reason_is_in_each_readers_language(vote, reason, expected):
    vote.sign(0)
    assert "Typos corrected.</textarea>" in vote.edit("feees", "fees").text
    db.run(lambda session, _actor: session.execute(sa.text("UPDATE person SET language = 'ja'")), vote.staff)
    vote.submit(reason=reason)
    address = vote.office.column("SELECT recipient FROM message WHERE template = 'signoffs/corrected'")[0]
    assert any(expected in text for text in read_mail(address))
    revision = f"/revisions/{vote.round.revision_id}"
    for path in (vote.path, revision, f"{revision}/changes/{vote.round.opened_revision_id}"):
        assert expected in vote.get(path)


def test_correction_needs_colleague_even_if_proposer_passes_confirmation(vote):
    vote.add_user(None, Role.case_manager)
    vote.office.edit("feees", "fees")
    digest = db.read(working_copy.parse_working_copy, vote.staff, letter_id=vote.office.letter.id).digest
    confirmation = corrections.Confirmation((), timedelta(hours=1))
    arguments = {
        "round_id": vote.id,
        "expected_digest": digest,
        "reason": "A typo.",
        "confirmation": confirmation,
    }
    assert not db.run(corrections.submit_working_copy, vote.staff, **arguments)
    assert vote.round.amendments == ()


@pytest.mark.integration
def test_unconfirmed_correction_delays_auto_close_and_is_flagged_after_closing(vote):
    vote.add_user(None, Role.case_manager)
    assert "Propose correction" in vote.edit("feees", "fees").text
    vote.submit()
    vote.sign(0)
    vote.sign(1)
    assert not vote.read(progress.is_finished, vote.round, vote.staff.at + timedelta(minutes=5))
    assert "A correction is awaiting confirmation." in vote.get()

    vote.site.post(vote.staff, f"{vote.path}/close", page=vote.path)
    assert "A correction was not confirmed" in vote.get()
    assert "/correction/confirm" not in vote.get(f"{vote.path}/correction")
    vote.site.post(vote.staff, f"{vote.path}/correction/end", page=f"{vote.path}/correction")
    assert not re.search("A correction was not confirmed|have not been sent", vote.get())


@pytest.mark.integration
def test_unsent_edit_is_shown_on_status_and_can_be_discarded(vote):
    assert "have not been sent" not in vote.get()
    vote.edit("14", "21")
    assert "have not been sent" in vote.get()
    vote.site.post(vote.staff, f"{vote.path}/edits/discard", 409, page=vote.path, shown="sha256:earlier")
    vote.site.post(vote.staff, f"{vote.path}/edits/discard", page=vote.path)
    assert "have not been sent" not in vote.get()
    assert "14 days" in vote.get(f"{vote.draft}/edit")


def test_counsel_is_advised_who_can_send_material_change(vote):
    response = vote.edit("14", "21", vote.add_user(None, Role.counsel))
    assert "Ask a letter manager to send the letter again" in response.text


@pytest.mark.integration
def test_exhibit_added_during_signing_is_sent_without_rewording_the_letter(vote):
    vote.sign(0)
    assert "no changes to send" in vote.edit("feees", "feees").text
    first, files = vote.round, vote.site.app.extensions["rensho-installation"].files
    clip = {"title": {"en": "Clip"}, "captured_at": vote.staff.at, "data": b"clip", "file_name": "clip.txt"}
    db.run(evidence.add_exhibit, vote.staff, campaign_id=first.campaign_id, files=files, **clip)
    exhibits = f"/campaigns/{first.campaign_id}/exhibits"
    assert "Not in the letter" in vote.get(exhibits)
    assert vote.office.send(deadline=first.deadline, rule="unanimity").id == first.id
    assert "The exhibits have changed" in vote.edit("feees", "feees").text
    deadline = f"{first.deadline:%Y-%m-%dT%H:%M}"
    earlier = read_mail(JANE)
    vote.site.post(vote.staff, f"{vote.draft}/review", send="1", deadline=deadline, officers_needed="1")
    [email] = [email for email in read_mail(JANE) if email not in earlier]
    assert email.startswith("The letter has changed: please review and sign")
    assert "The exhibits have changed" in email
    page = vote.site.app.test_client().get(re.search(r"/sign/[\w.-]+", email)[0]).text
    assert "Exhibit 1 was added." in page
    assert "View exhibits" in page
    [second] = [view for view in vote.read(list_letter_rounds, first.letter_id) if view.state == "open"]
    assert [exhibit["title"] for exhibit in second.frame["exhibits"]] == [clip["title"]]
    assert "0 of 2 signed" in vote.get(f"/rounds/{second.id}")
    assert "Not in the letter" not in vote.get(exhibits)


def submit_editor(vote, page, **changes):
    (form,) = lxml.html.fromstring(page).xpath("//form[.//*[@name='saved_recipient']]")
    data = read_form(form) | {"is_same_recipient": "yes", **changes}
    return vote.site.client(vote.staff).post(f"{vote.draft}/edit", data=data, follow_redirects=True).text


@pytest.mark.integration
@pytest.mark.parametrize("method", ["typed", "exported file", "own file"])
def test_name_greeting_and_address_are_corrected_together(office_site, method):
    office, address = office_site.scenario, {"en": ["113 Queen Street", "Auckland 1010"]}
    details = {"names": {"en": "Screen Agency"}, "person": {"en": "Mr. Stephen Clark"}, "address": address}
    change_recipient(office.staff, office.letter.campaign_id, **details)
    office.edit("Dear Minister", "Dear Mr. Clark")
    vote = Vote(office_site, rule="unanimity")
    vote.sign(0)
    page = office_site.get(vote.staff, f"{vote.draft}/edit")
    if method == "own file":
        text = (
            "Mr. Stephen Clarke\nScreen Agency\n131 Queen Street\nAuckland 1010\nNew Zealand\n\nRe: Harbour fees\n\n"
            "Dear Mr. Clarke,\n\nPlease keep the feees as they are for 14 days.\n\nYours sincerely,"
        )
        page = submit_editor(vote, page, file=(io.BytesIO(text.encode()), "a.txt"), **{"import": "review"})
        assert "will not change" not in page
        page, typed = submit_editor(vote, page), {}
    elif method == "exported file":
        url, values = Page(office_site.client(vote.staff).get(f"{vote.draft}/edit")).read_button(
            "Download Word file"
        )
        exported = office_site.client(vote.staff).post(url, data=values).data
        file = io.BytesIO()
        with ZipFile(io.BytesIO(exported)) as source, ZipFile(file, "w") as target:
            for name in source.namelist():
                part = source.read(name)
                if name == "word/document.xml":
                    part = part.replace(b"Clark", b"Clarke").replace(b"113 Q", b"131 Q")
                target.writestr(name, part)
        for data in (exported, file.getvalue()):
            page = submit_editor(vote, page, file=(io.BytesIO(data), "a.docx"), **{"import": "review"})
            assert "will not change" not in page
            page = submit_editor(vote, page) if "Check the parts" in page else page
            assert ("updated from the file" in page) == (data != exported)
        typed = {}
    else:
        text = lxml.html.fromstring(page).get_element_by_id("text_en").value.replace("Clark", "Clarke")
        page = submit_editor(vote, page, text_en=text, block_en="")
        assert "Enter the recipient’s name." in page
        typed = {"block_en": "Mr. Stephen Clarke\nScreen Agency\n131 Queen Street\nAuckland 1010"}
    assert "1 signature will be kept" in submit_editor(vote, page, **typed, **{"continue": "yes"})
    vote.submit()
    status = vote.get()
    assert "Mr. Stephen Clarke, Screen Agency, 131 Queen Street" in status
    assert "1 of 2 signed" in status
    assert "not in the letter" not in status
    assert vote.round.revision_digest != vote.round.amendments[0].before_digest
    assert any(re.search("before correction.*113 Q.*131 Q", email, re.DOTALL) for email in read_mail(JANE))


@pytest.mark.variation
@pytest.mark.parametrize(
    ("person", "is_reported"),
    [("Mr. Stephen Clarke", True), ("Mr. Steven Clark", False)],
)
def test_greeting_with_the_old_name_is_pointed_out(office_site, person, is_reported):
    office = office_site.scenario
    details = {"names": {"en": "Screen Agency"}, "person": {"en": "Mr. Stephen Clark"}}
    change_recipient(office.staff, office.letter.campaign_id, **details)
    office.edit("Dear Minister", "Dear Mr. Clark")
    vote = Vote(office_site, rule="unanimity")
    page = office_site.get(vote.staff, f"{vote.draft}/edit")
    page = submit_editor(vote, page, block_en=f"{person}\nScreen Agency", **{"continue": "yes"})
    assert ("still begins “Dear Mr. Clark,”" in page) == is_reported


def save_settings(vote, **changes):
    path = f"/campaigns/{vote.round.campaign_id}/edit"
    (form,) = lxml.html.fromstring(vote.site.get(vote.staff, path)).xpath("//form[.//*[@name='address']]")
    changes.setdefault("is_same_recipient", "no")
    saved = vote.site.client(vote.staff).post(path, data=read_form(form) | changes, follow_redirects=True)
    assert "Letter settings saved" in saved.text
    return saved.text


@pytest.mark.integration
def test_other_recipient_is_sent_by_asking_everyone_again(vote):
    vote.sign(0)
    first, changed = vote.round, "details have changed since signing opened"
    assert changed not in save_settings(vote)
    status = save_settings(vote, addressee_en="Another Agency", address="22 Quay Street")
    assert changed in status
    assert f'href="{vote.draft}/edited">Review changes' in status
    assert vote.office.send(deadline=first.deadline, rule="unanimity").id == first.id
    review = vote.edit("feees", "feees").text
    assert changed in review
    assert "all signers will need to sign again" in review
    earlier, deadline = read_mail(JANE), f"{first.deadline:%Y-%m-%dT%H:%M}"
    vote.site.post(
        vote.staff,
        f"{vote.draft}/review",
        send="1",
        deadline=deadline,
        officers_needed="1",
        accept_address="y",
    )
    [email] = [email for email in read_mail(JANE) if email not in earlier]
    assert email.startswith("The letter has changed: please review and sign")
    assert changed in email
    assert "exhibits" not in email
    page = vote.site.app.test_client().get(re.search(r"/sign/[\w-]+", email)[0], follow_redirects=True).text
    assert re.search(rf"{changed}.*Addressed to.*22 Quay Street", page, re.DOTALL)
    second = vote.read(list_letter_rounds, first.letter_id)[0]
    assert second.frame["addressee"]["address"] == {"en": ["22 Quay Street"]}
    status = vote.get(f"/rounds/{second.id}")
    assert "0 of 2 signed" in status
    assert changed not in status


def test_saving_settings_keeps_an_unedited_address_in_both_languages(vote):
    campaign = vote.read(campaigns.load_campaign, vote.round.campaign_id)
    address = {"en": ["1 Quay Street"], "ja": ["港区1番地"]}
    fields = {"title": campaign.title, "summary": {}, "order_rule": campaign.order_rule}
    addressee = {**campaign.addressee, "address": address}
    db.run(
        campaigns.update_campaign,
        vote.staff,
        campaign_id=campaign.id,
        addressee=addressee,
        is_same_recipient=True,
        **fields,
    )
    save_settings(vote)
    assert vote.read(campaigns.load_campaign, campaign.id).addressee["address"] == address


def test_reason_for_a_revision_is_required_once_someone_has_signed(vote):
    assert "nobody has signed yet" in vote.edit("14", "21").text
    vote.sign(0)
    assert "nobody has signed yet" not in vote.get(f"{vote.draft}/review")
    with pytest.raises(ValidationError) as caught:
        vote.office.send()
    assert caught.value.problems[0].where == "note"


@pytest.mark.integration
def test_approved_letter_warns_of_local_links_and_unsent_recipients(app, vote):
    vote.sign(0)
    vote.sign(1)
    db.run(close_round, vote.staff, round_id=vote.id)
    enter_server(app, 25)
    status = save_settings(vote, address="22 Quay Street")
    assert "To use the new details, an officer must send the letter back" in status
    assert "Ask everyone to sign again" not in status
    assert "Members cannot open your links" in status
