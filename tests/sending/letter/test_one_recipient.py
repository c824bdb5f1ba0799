"""A case has one set of recipients: a changed address asks, and a letter to someone else starts a new case."""

import io
from dataclasses import replace
from functools import partial

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.models import Campaign
from portal.campaigns.secrets import RECIPIENT, SecretSearch, find_secrets
from portal.campaigns.sources import list_linked_ids
from portal.core.letter.address_blocks import get_block
from portal.drafting import service as drafting
from portal.drafting.working_copy import get_working_copy
from portal.evidence import service as evidence
from portal.sending.drafts import list_signers
from portal.signoffs.rounds.closing import abandon_letter
from portal.web.installation import current_files
from tests.api.scenario import create_api_client
from tests.support.app import client_of
from tests.support.campaigns import change_recipient
from tests.support.client import Browser
from tests.support.pdf_files import make_pdf
from tests.support.rows import update
from tests.support.scenarios.office import JANE, YAMADA
from tests.support.sending.link_visitor import LinkVisitor

VEGA = ["Legal Department", "Vega Labs, Inc.", "9 Pier Road"]
ADDRESS = "\n".join(VEGA)
TEXT = f"{ADDRESS}\n\nRe: Your crawler\n\nDear Sir or Madam,\n\nPlease stop.\n\nYours faithfully,"
EMAIL = "desk@ministry.example"
QUESTION = "Is this the same recipient?"


class Staff(Browser):
    allows_errors = True


@pytest.fixture
def staff(app, office):
    return Staff(client_of(app, office.staff))


def load_case(letter):
    return db.fetch(campaigns.load_campaign, letter.campaign_id)


def read_address(letter):
    return get_block(load_case(letter).addressee, "en")["lines"]


def find_letter(browser):
    return db.fetch(drafting.load_letter, browser.path.split("/")[2])


def edit_address(staff, letter, address=ADDRESS, **fields):
    return staff.open(f"/drafts/{letter.id}/edit").press("Save", block_en=address, **fields)


def paste(staff, path, text=TEXT, **fields):
    return staff.open(path).press("Continue", text=text, **fields)


def sign(app, naming):
    LinkVisitor(app, JANE).press("Approve and sign", title="Counsel", naming=naming).enter_code("Confirm")


def test_address_changes_unasked_before_sending_but_its_email_address_does_not_follow(staff, office):
    change_recipient(office.staff, office.letter.campaign_id, email=EMAIL)
    assert edit_address(staff, office.letter).status == 200
    case = load_case(office.letter)
    assert (read_address(office.letter), case.addressee["email"]) == (VEGA, EMAIL)
    assert case.get_stored_email(case.addressee) is None
    change_recipient(office.staff, case.id, email="legal@vega.example")
    assert load_case(office.letter).get_stored_email(case.addressee) == "legal@vega.example"


@pytest.mark.both_databases
@pytest.mark.parametrize("answer", ["yes", "no"])
def test_changed_address_asks_once_a_letter_was_sent(app, office_on_each_database, answer):
    office = office_on_each_database
    change_recipient(office.staff, office.letter.campaign_id, email=EMAIL)
    printed = office.send().frame["addressee"]
    sign(app, "addressee")
    staff = edit_address(Staff(client_of(app, office.staff)), office.letter)
    assert (staff.status, QUESTION in staff.text, read_address(office.letter)) == (422, True, ["Ministry"])
    assert not staff.html.xpath("//input[@name='is_same_recipient'][@checked]")

    staff.press("Save", is_same_recipient=answer)
    case, is_same = load_case(office.letter), answer == "yes"
    assert read_address(office.letter) == VEGA
    assert case.get_stored_email(case.addressee) == (EMAIL if is_same else None)
    assert (case.get_recipient_group(printed) == 0) is is_same
    found = db.fetch(lambda session: SecretSearch(session, case.id, RECIPIENT).find("Acme, Inc. signed."))
    assert bool(found) is not is_same


@pytest.mark.variation
def test_changing_back_makes_the_former_recipient_current_again(staff, office):
    office.send()
    for address in (ADDRESS, "Ministry"):
        edit_address(staff, office.letter, address, is_same_recipient="no")
    assert not load_case(office.letter).former_recipients


@pytest.mark.variation
def test_copies_and_another_language_are_no_change(staff, office):
    office.send()
    office.add_translation("ja")
    edit_address(staff, office.letter, "Ministry", block_ja="港湾省 御中", cc_en="Ida Clerk")
    assert load_case(office.letter).addressee["blocks"]["ja"]["lines"] == ["港湾省 御中"]


def test_someone_else_in_the_editor_moves_the_text_to_a_new_case(app_and_letter):
    app, issued = app_and_letter
    issued.scenario.start_follow_up()
    letter = db.fetch(drafting.load_letter, issued.scenario.letter_id)
    before, staff = load_case(letter).addressee, Staff(client_of(app, issued.scenario.staff))
    edit_address(staff, letter, text_en="# Offer\n\nWe would settle.", is_same_recipient="no")
    assert (staff.path, load_case(letter).addressee) == ("/letters/new", before)

    new = find_letter(staff.press("Continue"))
    assert "We would settle." in db.read(get_working_copy, issued.scenario.staff, letter_id=new.id)["en"].text
    assert read_address(new) == VEGA
    assert db.fetch(list_linked_ids, letter.campaign_id) == [new.campaign_id]


@pytest.mark.parametrize("answer", ["yes", "no"])
def test_another_letter_keeps_the_address_and_copies_that_its_author_wrote(app_and_letter, answer):
    app, issued = app_and_letter
    scenario = issued.scenario
    change_recipient(scenario.staff, scenario.campaign_id, cc=["Ida Clerk"])
    staff = paste(Staff(client_of(app, scenario.staff)), f"/campaigns/{scenario.campaign_id}/letters/new")
    assert QUESTION in staff.text
    assert staff.press("Continue").status == 422
    staff.press("Continue", is_same_recipient=answer)
    if answer == "no":
        assert "starts a new case" in staff.text
        staff.press("Continue")
    letter = find_letter(staff)
    assert get_block(load_case(letter).addressee, "en") == {"lines": VEGA, "cc": []}
    assert (letter.campaign_id == scenario.campaign_id) is (answer == "yes")


@pytest.mark.variation
def test_both_files_reach_the_new_case(staff, office):
    japanese = "ベガ株式会社 御中\n\n要望書\n\n拝啓\n\n収集をやめてください。\n\n敬具\n"
    files = {"file": (io.BytesIO(TEXT.encode()), "en.txt")}
    files["translation_file"] = (io.BytesIO(japanese.encode()), "ja.txt")
    staff.open(f"/campaigns/{office.letter.campaign_id}/letters/new").press(
        "Continue", start="upload", **files
    )
    letter = find_letter(staff.press("Continue", is_same_recipient="no").press("Continue"))
    assert load_case(letter).addressee["blocks"]["ja"]["lines"] == ["ベガ株式会社 御中"]


def test_address_of_a_discarded_draft_does_not_outlive_it(app_and_letter):
    _, issued = app_and_letter
    scenario = issued.scenario
    scenario.start_follow_up()
    letter = db.fetch(drafting.load_letter, scenario.letter_id)
    update(Campaign, former_recipients=[[{"names": {"en": "Mistyped Ltd"}}]])
    before = get_block(load_case(letter).addressee, "en")
    change_recipient(scenario.staff, scenario.campaign_id, names={"en": "Vega Labs"}, cc=["Ida Clerk"])
    db.run(abandon_letter, scenario.staff, letter_id=letter.id)
    assert (get_block(load_case(letter).addressee, "en"), load_case(letter).drafted_for) == (before, None)


@pytest.mark.variation
def test_follow_up_has_the_address_of_the_letter_that_it_follows(app_and_letter):
    _, issued = app_and_letter
    change = partial(change_recipient, issued.scenario.staff, issued.scenario.campaign_id)
    issued.issue_follow_up(edit=partial(change, person={"en": "Dana Roe"}))
    first, third = (
        one.editions[0].projection["addressee"] for one in (issued.letter, issued.issue_follow_up())
    )
    assert get_block(third, "en") == get_block(first, "en")


def test_pdf_for_one_email_is_in_no_later_letter_and_hidden_from_members(app_and_letter):
    app, issued = app_and_letter
    scenario = issued.scenario
    staff = Staff(client_of(app, scenario.staff))
    staff.open(f"/campaigns/{scenario.campaign_id}/exhibits/new?email={issued.letter.id}")
    staff.submit(title_en="Counter-proposal", file=(io.BytesIO(make_pdf("We offer a licence.")), "offer.pdf"))
    assert "added." in staff.text
    seen = db.read(evidence.list_exhibits, issued.member(0), campaign_id=scenario.campaign_id)
    assert "Counter-proposal" not in str(
        [*seen, *(one.projection for one in issued.issue_follow_up().editions)]
    )


def test_another_letter_does_not_readdress_an_unissued_one(staff, office):
    paste(staff, f"/campaigns/{office.letter.campaign_id}/letters/new")
    assert "also change the address" in staff.press("Continue", is_same_recipient="yes").text
    assert find_letter(staff.press("Continue", addressee="")).number == 2
    assert QUESTION in edit_address(staff, office.letter).text
    assert read_address(office.letter) == ["Ministry"]


def test_letter_to_someone_else_inherits_companies_and_secrets_but_no_exhibit_or_address(app, staff, office):
    source_id = office.letter.campaign_id
    change_recipient(office.staff, source_id, email=EMAIL)
    with app.app_context():
        values = {"captured_at": office.staff.at, "files": current_files(), "file_name": "output.txt"}
    _, chosen = (
        db.run(
            evidence.add_exhibit,
            office.staff,
            campaign_id=source_id,
            title={"en": title},
            data=title.encode(),
            **values,
        )
        for title in ("Settlement terms", "Generated output")
    )
    office.send()
    sign(app, "addressee")
    staff.open(f"/letters/new?source={source_id}")
    assert "Settlement terms" in staff.text
    assert not staff.html.xpath("//input[@name='exhibits'][@checked]")

    letter = find_letter(staff.press("Continue", text=TEXT, exhibits=chosen.id))
    case = load_case(letter)
    assert {signer.email for signer in db.read(list_signers, office.staff, letter_id=letter.id)} == {
        JANE,
        YAMADA,
    }
    assert [(one.number, one.sha256) for one in db.fetch(evidence.load_exhibits, case.id)] == [
        (1, chosen.sha256)
    ]
    assert (read_address(letter), case.addressee["email"]) == (VEGA, None)
    assert db.fetch(find_secrets, case.id, "Acme, Inc. signed.")
    replace(office, letter=letter).send()
    assert not LinkVisitor(app, JANE).html.xpath("//input[@name='naming'][@checked]")


@pytest.mark.variation
def test_copy_for_someone_else_needs_an_address(staff, office):
    staff.open(f"/letters/new?source={office.letter.campaign_id}")
    assert "Enter the letter’s recipient" in staff.press("Continue", start="copy", copy=office.letter.id).text


@pytest.mark.variation
def test_template_for_someone_else_is_linked_and_stays_strict(staff, office):
    source = load_case(office.letter)
    values = {key: getattr(source, key) for key in ("title", "addressee", "summary", "order_rule")}
    db.run(campaigns.update_campaign, office.staff, campaign_id=source.id, strict=True, **values)
    staff.open(f"/letters/new?source={source.id}").press("Continue", start="template", addressee=ADDRESS)
    [case_id] = db.fetch(list_linked_ids, source.id)
    assert db.fetch(campaigns.load_campaign, case_id).strict


def list_carried_lines(staff, letter):
    staff.open(f"/drafts/{letter.id}/review")
    return staff.html.xpath("//div[p[contains(., 'since these lines were written')]]//li/text()")


def test_review_asks_once_about_the_salutation_and_the_other_language(staff, office):
    office.add_translation("ja")
    office.send()
    edit_address(staff, office.letter, "Ministry", block_ja="港湾省 御中")
    edit_address(staff, office.letter, is_same_recipient="no")
    assert list_carried_lines(staff, office.letter) == ["Dear Minister,", "港湾省 御中"]
    edit_address(staff, office.letter, block_ja="ベガ株式会社 御中", is_same_recipient="yes")
    assert list_carried_lines(staff, office.letter) == ["Dear Minister,"]
    assert staff.press("Send for signature").status == 422
    assert staff.press("Send for signature", accept_address="y").path.startswith("/rounds/")
    assert load_case(office.letter).drafted_for is None


@pytest.mark.parametrize("address", ["", ADDRESS])
def test_copy_keeps_its_head_and_asks_about_it_for_another_address(staff, office, address):
    office.edit("Dear Minister", "Your ref: 88 {.reference}\n\nDear Minister")
    office.send()
    staff.open("/letters/new").press("Continue", start="copy", copy=office.letter.id, addressee=address)
    expected = ["Your ref: 88", "Dear Minister,"] if address else []
    assert list_carried_lines(staff, find_letter(staff)) == expected


@pytest.mark.parametrize("way", ["update", "create", "replace"])
def test_program_must_say_whether_the_recipient_is_the_same(app_and_letter, way):
    app, issued = app_and_letter
    scenario = issued.scenario
    client, path = (
        create_api_client(app),
        f"/api/v1/campaigns/{scenario.campaign_id}",
    )
    if way == "replace":
        scenario.start_follow_up()
    letter = db.fetch(drafting.load_letter, scenario.letter_id)

    def send(**answer):
        if way == "update":
            body = {"addressee": {"blocks": {"en": {"lines": VEGA}, "ja": {"lines": VEGA}}}, **answer}
            return client.put(path, json=body, headers={"If-Match": client.get(path).headers["ETag"]})
        if way == "create":
            return client.post(f"{path}/drafts", json={"markdown": TEXT, **answer})
        draft = f"/api/v1/drafts/{letter.id}"
        versions = client.get(f"{draft}/text").json["versions"]
        return client.post(f"{draft}/replace", json={"markdown": TEXT, "versions": versions, **answer})

    for refused in (send(), send(is_same_recipient=False)):
        assert [problem["where"] for problem in refused.json["problems"]] == ["is_same_recipient"]
    assert read_address(letter) != VEGA
    assert send(is_same_recipient=True).status_code < 300
    assert read_address(letter) == VEGA


@pytest.mark.variation
def test_salutation_that_names_nobody_needs_no_confirmation(staff, office):
    office.edit("Dear Minister", "Dear Sir or Madam")
    office.send()
    edit_address(staff, office.letter, is_same_recipient="no")
    assert list_carried_lines(staff, office.letter) == []
    assert staff.press("Send for signature").path.startswith("/rounds/")
