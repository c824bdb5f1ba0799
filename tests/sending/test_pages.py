"""The Letter, Signers and Review pages, and their API operations."""

import io
import re
from datetime import timedelta

import pytest
import xlsxwriter

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.campaigns import service as campaigns
from portal.campaigns.participation import invite_members
from portal.sending.signers import MAX_SIGNERS
from tests.support.drafting.letters import FINISHED
from tests.support.scenarios.office import LETTER, LINES
from tests.support.sending.staff_pages import (
    LetterAuthor,
    enter_signers,
    open_review,
    press,
    read_review_form,
    submit_signers,
)


def test_letter_is_sent_through_letter_signers_and_review_pages(office_site, office):
    staff = office.staff
    signers = LetterAuthor(office_site).start(303, addressee="Port Authority", text=LETTER).response.location
    review = enter_signers(office_site.client(staff), signers.split("/")[2], lines=LINES)
    page = office_site.get(staff, review)
    assert all(text in page for text in ("Harbour fees", "Port Authority", "株式会社青空", "keep the fees"))
    assert "Check before you send" not in page
    pdf = office_site.client(staff).get(review.replace("review", "preview.pdf")).data
    assert pdf.startswith(b"%PDF")
    status = press(office_site, page, 303, send="1", threshold="unanimity", message="Thank you.")
    assert (
        press(office_site, page, 303, send="1")
        == status
        == f"/rounds/{office.column('SELECT id FROM round')[0]}"
    )
    fields = {"page": status, "company": "Zenith", "name": "Zoe"}
    assert "zoe@" in office_site.post(staff, f"{status}/signers", 422, **fields, email="zoe@").text
    assert (
        office_site.post(staff, f"{status}/signers", **fields, email="zoe@zenith.example").location == status
    )


@pytest.mark.variation
def test_letter_that_would_reach_nobody_is_not_sent(office_site, office):
    staff, letter = office.staff, office.letter
    db.run(invite_members, staff, campaign_id=letter.campaign_id, member_ids=office.members.values())
    path = f"/drafts/{letter.id}/review"
    assert office_site.client(staff).get(path).location.endswith("/signers")
    fields = {**read_review_form(office_site.get(staff, f"{path}?sign_on=1")), "send": "1", "sign_on": ""}
    assert "Add at least one signer." in office_site.client(staff).post(f"{path}?sign_on=1", data=fields).text
    assert office.column("SELECT id FROM round") == []


def test_new_letter_needs_text_template_or_copy(office_site, office):
    office_site.post(office.staff, "/letters/new", 422, addressee="Ministry")
    assert "keep the fees" in office_site.post(office.staff, "/letters/new", 200, text=LETTER).text
    assert len(office.column("SELECT id FROM campaign")) == 1
    assert (
        "/brief"
        in office_site.post(office.staff, "/letters/new", addressee="Labs", start="template").location
    )
    editor = office_site.post(
        office.staff, "/letters/new", addressee="Labs", start="copy", copy=office.letter.id
    ).location
    review = office_site.post(office.staff, editor, **{"continue": "yes"}).location
    assert office_site.client(office.staff).get(review).location == editor.replace("edit", "signers")


@pytest.mark.variation
@pytest.mark.parametrize(("start", "subject"), [("paste", "Pasted"), ("upload", "Uploaded")])
def test_new_letter_ignores_fields_of_other_options(office_site, office, start, subject):
    file = (io.BytesIO(b"Re: Uploaded subject\n\nThe text."), "letter.txt")
    fields = {"text": "Re: Pasted subject\n\nThe text.", "file": file, "copy": office.letter.id}
    signers = office_site.post(office.staff, "/letters/new", addressee="Labs", start=start, **fields).location
    assert (
        f"{subject} subject" in office_site.client(office.staff).get(signers.replace("signers", "edit")).text
    )


@pytest.mark.variation
def test_upload_without_file_keeps_selected_option_and_pasted_text(office_site, office):
    page = office_site.post(
        office.staff, "/letters/new", 422, addressee="Labs", start="upload", text=LETTER
    ).text
    assert "Choose a file." in page
    assert "keep the fees" in page
    assert re.search(r'<input checked [^>]*name="start"[^>]*value="upload"', page)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("paragraphs", "words", "error"),
    [(1, 1_200, "The paragraph that starts “Fees fees"), (130, 200, "must be 120,000 characters or fewer")],
)
def test_overlong_letter_is_rejected_at_first_step_and_redisplayed(
    office_site, office, paragraphs, words, error
):
    text = "Harbour fees\n\n" + f"Fees{' fees' * words}.\n\n" * paragraphs + "The last words."
    page = office_site.post(office.staff, "/letters/new", 422, addressee="Ministry", text=text).text
    assert error in page
    assert "The last words." in page
    assert len(office.column("SELECT id FROM campaign")) == 1


@pytest.mark.integration
@pytest.mark.parametrize("count", [MAX_SIGNERS + 1, MAX_SIGNERS + 200])
@pytest.mark.parametrize("is_file", [False, True])
def test_too_many_signers_are_rejected_without_advice_to_split_the_list(office_site, office, count, is_file):
    lines = "\n".join(f"Studio {n},Gen Sato,gen@studio{n}.example" for n in range(count))
    fields = {"file": (io.BytesIO(lines.encode()), "signers.csv")} if is_file else {"lines": lines}
    page = office_site.post(office.staff, f"/drafts/{office.letter.id}/signers", 422, **fields).text
    assert "A letter can have up to 2,000 signers." in page
    assert "Split it" not in page


def test_signers_in_shift_jis_need_no_preview_and_review_names_the_encoding(office_site, office):
    client = office_site.client(office.staff)
    table = '会社名,氏名,メール\n"Acme, Inc.",佐藤 花子,legal@acme.example\n'.encode("cp932")
    page = client.get(f"/drafts/{office.letter.id}/signers").text
    response = submit_signers(client, page, 303, rows="", file=(io.BytesIO(table), "signers.csv"))
    assert "assumed to be Shift_JIS" in client.get(response.location).text


def test_uploaded_and_picked_signers_survive_validation_errors(office_site, office):
    path, acme = f"/drafts/{office.letter.id}/signers", office.members["Acme, Inc."]
    assert "at least one signer" in office_site.post(office.staff, path, 422).text
    table = "会社名,氏名,メール\n青空,山田,yamada@aozora.example\n夕日,佐藤,sato".encode("cp932")
    picked = {"picked": acme, f"name_{acme}": "Jane Smith"}
    page = office_site.post(office.staff, path, 422, file=(io.BytesIO(table), "signers.csv"), **picked).text
    assert all(text in page for text in ("1 row needs", 'value="夕日"', 'value="Jane Smith"', "Acme, Inc."))
    enter_signers(
        office_site.client(office.staff),
        office.letter.id,
        lines='"Bell, Book", Bo, bo@bell.example',
        **picked,
    )
    page = office_site.get(office.staff, path)
    assert all(text in page for text in ("Bell, Book", 'value="Jane Smith"', 'value="legal@acme.example"'))


@pytest.mark.variation
def test_signers_form_accepts_fields_for_maximum_number_of_signers(office_site, office):
    ids = [f"{number:032x}" for number in range(MAX_SIGNERS)]
    fields = {"picked": ids, **{f"{field}_{id_}": "x" for field in ("name", "email") for id_ in ids}}
    path = f"/drafts/{office.letter.id}/signers"
    enter_signers(
        office_site.client(office.staff), office.letter.id, lines=LINES, file=(io.BytesIO(), ""), **fields
    )
    assert "acme" in office_site.get(office.staff, path)


@pytest.mark.integration
def test_signers_in_hidden_spreadsheet_rows_are_previewed_and_skipped(office_site, office):
    path, out = f"/drafts/{office.letter.id}/signers", io.BytesIO()
    with xlsxwriter.Workbook(out, {"in_memory": True}) as book:
        sheet = book.add_worksheet()
        for index, row in enumerate(
            ["Company Name Email", "Yuhi Sato sato@yuhi.example", "Old Al al@old.example"]
        ):
            sheet.write_row(index, 0, row.split())
        sheet.set_row(2, options={"hidden": True})
    bell = "Bell, Bo, bo@bell.example"
    for lines, added in (("", ""), (bell, ""), ("", bell)):
        client, file = office_site.client(office.staff), (io.BytesIO(out.getvalue()), "a.xlsx")
        page = office_site.post(office.staff, path, 200, rows="", lines=lines, file=file).text
        assert "hidden or filtered out" in page
        submit_signers(client, page, 303, lines=added)
        saved = office_site.get(office.staff, path)
        assert ("sato@" in saved, "al@old" in saved, "bo@bell" in saved) == (True, False, bool(lines + added))


def test_edited_signers_override_uploaded_file_after_column_mapping(office_site, office):
    path, table = f"/drafts/{office.letter.id}/signers", b"Company,Lead,Email\nYuhi,Sato,sato@yuhi.example"
    client = office_site.client(office.staff)
    page = office_site.post(office.staff, path, 422, file=(io.BytesIO(table), "a.csv")).text
    submit_signers(client, page, 422, **{"column-0": "company", "column-1": "company"})
    page = submit_signers(client, page, 200, **{"column-1": "name"}).text
    submit_signers(client, page, 303, **{"name-0": "Ito"})
    assert office.column("SELECT company || name || email FROM planned_signer") == [
        "YuhiItosato@yuhi.example"
    ]


def test_notices_for_pasted_signers_must_be_acknowledged_alongside_upload(office_site, office):
    path, table = f"/drafts/{office.letter.id}/signers", b"Company,Name,Email\nYuhi,Sato,sato@yuhi.example"
    lines = "Company,Name,Email,Email\nAsahi,Ito,ito@asahi.example,ito@old.example"
    page = office_site.post(office.staff, path, 200, lines=lines, file=(io.BytesIO(table), "a.csv")).text
    assert "In the pasted text: Columns 3" in page
    submit_signers(office_site.client(office.staff), page, 303)


@pytest.mark.variation
def test_choice_between_two_addresses_is_shown_before_saving(office_site, office):
    lines = "Asahi, Ito, info@asahi.example; ito@asahi.example"
    page = office_site.post(office.staff, f"/drafts/{office.letter.id}/signers", 200, lines=lines).text
    assert "Only Ito &lt;ito@asahi.example&gt; will be used." in page


@pytest.mark.variation
def test_letter_edited_after_review_must_be_reviewed_again(office_site, office):
    page = open_review(office_site)
    office.edit("keep", "raise")
    error_page = press(office_site, page, 409, send="1", message="Thank you.")
    assert all(text in error_page for text in ("Review the details again", "raise the fees", "Thank you."))
    press(
        office_site,
        press(office_site, error_page, 422, send="1", deadline=""),
        303,
        circulate="1",
        deadline=read_review_form(page)["deadline"],
    )


@pytest.mark.integration
def test_review_page_rule_builder_validates_and_saves_custom_rule(office_site, office):
    page = press(office_site, open_review(office_site), 200, customize="1", threshold="simple majority")
    page = press(office_site, page, 200, do="add rule", **{"rule.new": "count"})
    assert "cannot be met" in press(office_site, page, 409, send="1", **{"rule.2.at_least": "9"})
    press(office_site, page, 422, send="1", **{"rule.2.at_least": "many"})
    press(office_site, page, 303, send="1")
    (rule,) = office.column("SELECT rule FROM round")
    assert all(word in rule for word in ("more_than", '"count"'))


def test_api_sends_letter_idempotently_and_adds_company(app, office):
    def post(scope, path, body, key=None):
        headers = {"Authorization": f"Bearer {secrets[scope]}", **({"Idempotency-Key": key} if key else {})}
        return app.test_client().post(f"/api/v1{path}", json=body, headers=headers)

    send, wrong_scope = Scope.requests_write, Scope.rounds_write
    secrets = {
        scope: db.run(
            tokens.create_token, office.staff, name="CRM", valid_for=timedelta(days=1), scopes=[scope]
        ).secret
        for scope in (send, wrong_scope)
    }
    signer = {"company": "Acme", "name": "Jane Smith", "email": "jane@acme.example"}
    terms = {
        "signers": [signer],
        "rule": "2/3",
        "deadline": (office.staff.at + timedelta(days=3)).isoformat(),
    }
    body = {**terms, "markdown": LETTER, "addressee": {"names": {"en": "Ministry"}}}
    body["signers"] = [{**signer, "joint_issuer": True}]
    assert post(wrong_scope, "/letters/send", body).status_code == 403
    for invalid in (terms, {**terms, "markdown": LETTER}, {**body, "signers": [{**signer, "email": "jane"}]}):
        assert post(send, "/letters/send", invalid).status_code == 422
    first, second = (post(send, "/letters/send", body, "key") for _ in range(2))
    resent = post(send, "/letters/send", {**terms, "letter_id": first.json["letter_id"]})
    assert (first.status_code, second.json, resent.json["id"]) == (201, first.json, first.json["id"])
    assert first.json["joint_issuers"] == [office.members["Acme, Inc."]]
    finished = post(send, "/letters/send", {**terms, "markdown": FINISHED}).json
    assert finished["assignments"][0] == {"text": "4 May 2026", "part": "date", "is_doubtful": False}
    addressee = db.read(campaigns.get_campaign, office.staff, finished["campaign_id"]).addressee
    assert (addressee["names"], addressee["cc"]) == (
        {"en": "Canal Authority"},
        ["Clerk of the Waterways Board"],
    )
    path = f"/rounds/{first.json['id']}/signers"
    assert post(send, path, signer).status_code == 409
    assert post(send, path, {**signer, "company": "Zenith"}).json["names"] == {"en": "Zenith"}


@pytest.mark.variation
def test_changed_column_mapping_is_previewed_before_signers_are_saved(office_site, office):
    path = f"/drafts/{office.letter.id}/signers"
    table = "Company,Lead,Email\nYuhi,佐藤 様,sato@yuhi.example".encode()
    page = office_site.post(office.staff, path, 422, file=(io.BytesIO(table), "a.csv")).text
    page = submit_signers(office_site.client(office.staff), page, 200, **{"column-1": "name"}).text
    assert "The import settings have changed." in page
    submit_signers(office_site.client(office.staff), page, 303)
    assert office.column("SELECT company || name || email FROM planned_signer") == [
        "Yuhi佐藤sato@yuhi.example"
    ]


@pytest.mark.variation
def test_stale_review_page_redisplays_message_after_letter_was_sent(office_site, office):
    page = open_review(office_site)
    press(office_site, page, 303, send="1")
    error_page = press(office_site, page, 409, send="1", message="Please reply this week.")
    assert "already been sent" in error_page
    assert "Please reply this week." in error_page


@pytest.mark.variation
def test_recirculating_unchanged_draft_reports_that_no_emails_were_sent(office_site, office):
    review = f"/drafts/{office.letter.id}/review"
    assert "Draft circulated" in office_site.get(
        office.staff, press(office_site, open_review(office_site), 303, circulate="1")
    )
    location = press(office_site, office_site.get(office.staff, review), 303, circulate="1")
    assert "no emails were sent" in office_site.get(office.staff, location)


@pytest.mark.variation
@pytest.mark.parametrize(("origin", "status"), [("http://localhost", 409), ("http://elsewhere.example", 400)])
def test_form_with_stale_csrf_token_can_be_resubmitted_only_from_same_origin(
    office_site, office, origin, status
):
    client, path = office_site.client(office.staff), f"/drafts/{office.letter.id}/review"
    fields = {**read_review_form(open_review(office_site)), "csrf_token": "stale", "send": "1"}
    response = client.post(path, data=fields, headers={"Origin": origin})
    assert (response.status_code, "Resubmit form" in response.text) == (status, status == 409)
    assert office.column("SELECT id FROM round") == []
    if status == 409:
        press(office_site, response.text, 303)
        assert len(office.column("SELECT id FROM round")) == 1
