"""The rich-text editor in a real browser, from a pasted letter to the issued PDF."""

import json
import subprocess
from functools import partial
from html import escape

import pytest
from hypothesis import given, settings
from playwright.sync_api import expect

from portal import db
from portal.campaigns.participation import answer_invitation
from portal.document.plain_text import parse_source, text_to_source
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.imports.reader import import_text
from portal.drafting.imports.service import create_imported_letter
from portal.drafting.prosemirror import EditorMode, json_to_source, source_to_json
from portal.members.registry.service import create_member
from portal.members.registry.validation import MemberRow
from portal.rehearsal import scenario
from tests.drafting.strategies import full_letter_texts, letter_texts, without_ids
from tests.journeys import setup_steps
from tests.journeys.people import open_user_browser, place_cursor
from tests.support.drafting.letters import ENGLISH, WORD_HTML
from tests.support.images import make_image
from tests.support.programs import require_program
from tests.support.sessions import next_code
from tests.support.tiers import sample_size

pytestmark = pytest.mark.browser

PASTED = (
    "<p><b>Re: Harbour fees</b></p><p>Dear Commissioner,</p>"
    + WORD_HTML.partition("<body>")[2].replace("</body></html>", "")
    + '<table><tr><th>Berth</th><th>Rise</th></tr><tr><td style="color:red">North</td><td>12%</td></tr></table>'
    + '<p>We hope to hear from you.</p><img src="logo.png"><p>Yours sincerely,</p>'
)
PASTE = """(target, html) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/html", html);
    target.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
}"""

TRANSFER_PRIVATE = """(target, [type, html]) => {
    const data = new DataTransfer();
    data.setData("text/html", html);
    data.setData("text/plain", "Settle");
    const { x, y } = target.getBoundingClientRect();
    const options = { clipboardData: data, dataTransfer: data, clientX: x + 20, clientY: y + 20, cancelable: true };
    target.dispatchEvent(new (type === "drop" ? DragEvent : ClipboardEvent)(type, options));
}"""


def check_private_text_stays_out(page):
    editor = page.get_by_role("textbox", name="Paste your letter")

    def transfer(event, html, notice):
        editor.evaluate(TRANSFER_PRIVATE, [event, html])
        page.get_by_text(notice).wait_for()
        assert "Settle" not in editor.inner_text()

    transfer("paste", "<del>Settle</del>", "Struck-through text was removed.")
    transfer("drop", "<div class=msocomtxt>Settle</div>", "Comments were removed.")
    page.route("**/paste", lambda route: route.fulfill(body="Sign in"), times=1)
    transfer("paste", "<del>Settle</del>", "Nothing was pasted")


def sign_in(browser, portal, email):
    person = open_user_browser(
        browser, portal.url, email=email, password=setup_steps.PASSWORD, code=partial(next_code, email)
    )
    person.signs_in()
    return person


def start_campaign(staff, member_ids=()):
    addressee = {"names": {"en": "Harbour Commission"}}
    return scenario.start_campaign(
        staff, {"en": "Fees"}, addressee, member_ids, "gojuon", collects_works=False
    ).id


def press(person, label):
    person.page.get_by_role("toolbar").last.get_by_role("button", name=label, exact=True).click()


def test_paste_notices_reach_the_parts_page(browser, portal):
    setup_steps.create_staff()
    person = sign_in(browser, portal, setup_steps.STAFF_EMAIL)
    page = person.page
    page.goto(f"{portal.url}/letters/new")
    editor = page.get_by_role("textbox", name="Paste your letter")

    def paste(target, comment):
        target.evaluate(PASTE, f"<p>We object.</p><img src=a.png><div class=msocomtxt>{comment}</div>")
        page.locator("q", has_text=comment).wait_for()

    paste(editor, "Replaced")
    editor.press("ControlOrMeta+a")
    paste(editor, "First & 30%")
    paste(editor, "Second")
    press(person, "Footnote")
    paste(page.get_by_role("textbox", name="Footnote"), "In a note")
    page.get_by_role("dialog").locator(".actions button").first.click()
    for button in ("Continue", "Back", "Continue"):
        if button == "Back":
            page.get_by_text("Change the parts").click()
        with page.expect_navigation():
            page.get_by_role("button", name=button, exact=True).first.click()
    expect(page.locator("li", has_text="Comments were removed.").locator("q")).to_have_text(
        ["First & 30%", "Second", "In a note"]
    )
    expect(page.get_by_text("Images and drawings were removed.")).to_be_visible()


def test_a_pasted_letter_is_edited_amended_and_issued(browser, portal, tmp_path, wishes):
    staff = setup_steps.create_staff()
    setup_steps.create_officer()
    member = db.run(create_member, staff, row=MemberRow(names={"en": "Northgate Ferries Ltd"}))
    signatory = setup_steps.create_signatory(member.id)
    campaign_id = start_campaign(staff, [member.id])
    db.run(answer_invitation, signatory, campaign_id=campaign_id, member_id=member.id, join=True)
    sakura, naoko, makoto = (
        sign_in(browser, portal, email)
        for email in (setup_steps.STAFF_EMAIL, setup_steps.EMAIL, setup_steps.OFFICER_EMAIL)
    )

    sakura.clicks("Write letter")
    check_private_text_stays_out(sakura.page)
    sakura.page.get_by_role("textbox", name="Paste your letter").evaluate(PASTE, PASTED)
    sakura.sees("Images and drawings were removed.", "ferries")
    sakura.clicks("Continue")
    edit_with_the_toolbar(sakura)
    sakura.circulates_draft()

    for old, new in (("ferries", "ferries and tugs"), ("12%", "14%")):
        naoko.opens(sakura.page.url)
        with naoko.page.expect_navigation():
            naoko.page.locator("main :is(li, td)", has_text=old).last.get_by_role(
                "link", name="Add comment"
            ).click()
        naoko.page.get_by_text("Propose a change (English)").click()
        place_cursor(naoko.page.get_by_role("textbox", name="Proposed wording").locator("p"), at_end=None)
        naoko.page.keyboard.type(new)
        naoko.clicks("Submit proposal")
    sakura.clicks("View comments and proposals")
    sakura.clicks("Accept proposal")
    sakura.clicks("Accept proposal")
    sakura.opens(sakura.page.url.replace("/comments", "/edit"))
    sakura.circulates_draft("For your comments.")

    letter_id = setup_steps.get_only_id(portal, "letter")
    round_ = setup_steps.open_vote(staff, db.read(drafting.get_letter, staff, letter_id=letter_id).latest)
    naoko.opens(f"/rounds/{round_.id}/sign")
    naoko.chooses("Name us publicly")
    wishes.choose("Northgate Ferries Ltd", "public")
    naoko.enters_password()
    naoko.clicks("Approve and sign")
    sakura.opens(f"/rounds/{round_.id}")
    sakura.clicks("Close signing now")
    makoto.opens(f"/rounds/{round_.id}")
    makoto.page.get_by_label("Your password", exact=True).first.fill(makoto.password)
    makoto.clicks("Countersign and issue")
    sakura.opens(f"/rounds/{round_.id}")
    sakura.clicks("All files")
    sakura.waits_for("Letter (PDF")
    letter = sakura.downloads("Download letter (PDF)", tmp_path)

    command = [require_program("pdftotext"), "-layout", letter, "-"]
    text = " ".join(subprocess.run(command, capture_output=True, text=True, check=True).stdout.split())
    assert (
        "Re: Harbour fees Dear Commissioner, An area of 3 m² is too small.¹ 4. Defer (a) ferries and tugs • Meet"
        " Berth Rise North 14% East 9% We hope to hear from you. 港湾² Yours sincerely,"
    ) in text
    assert "By March." in text
    assert "Annex" not in text
    assert sakura.browser_errors == naoko.browser_errors == makoto.browser_errors == [], (
        "including CSP violations"
    )


def edit_with_the_toolbar(sakura):
    editor, keyboard = sakura.page.get_by_role("textbox", name="Text in English"), sakura.page.keyboard
    expect(editor.locator(".editor-salutation")).to_have_text("Dear Commissioner,")
    place_cursor(editor.locator("td p").last)
    press(sakura, "Add row")
    keyboard.press("Tab")
    keyboard.type("East")
    keyboard.press("Tab")
    keyboard.type("9%")
    paragraph = editor.locator("p", has_text="We hope")
    place_cursor(paragraph, at_end=None)
    press(sakura, "Bold")
    keyboard.press("Control+k")
    sakura.fills("URL or email address", "javascript:alert(1)")
    keyboard.press("Enter")
    expect(sakura.page.get_by_role("dialog")).to_contain_text("Enter a URL that starts with")
    sakura.fills("URL or email address", "ports.example/contact")
    keyboard.press("Enter")
    expect(paragraph.locator("a[href='https://ports.example/contact'] strong")).to_be_visible()
    place_cursor(paragraph)
    keyboard.press("Enter")
    ime = sakura.page.context.new_cdp_session(sakura.page)
    for reading in ("こ", "こうわん"):
        ime.send(
            "Input.imeSetComposition",
            {"text": reading, "selectionStart": len(reading), "selectionEnd": len(reading)},
        )
    ime.send("Input.insertText", {"text": "港湾"})
    press(sakura, "Footnote")
    keyboard.type("By March.")
    sakura.page.get_by_role("button", name="Apply").click()
    # Leaving at once must not lose the last edit.
    url = sakura.page.url
    sakura.clicks("Letters")
    sakura.opens(url)
    expect(sakura.page.locator(".editor-notes")).to_contain_text("By March.")
    assert not {"*", "{", "|"} & set(editor.inner_text())


def check_lists_and_replacing_everything(sakura):
    editor, keyboard = sakura.page.get_by_role("textbox"), sakura.page.keyboard
    editor.click()
    keyboard.press("Control+a")
    keyboard.press("Control+a")
    keyboard.press("Backspace")
    place_cursor(editor.locator(".editor-subject"))
    keyboard.type("Fees\nDear Sir,\nOld")
    for keys, text in (  # None of these leaves the body.
        ("ControlOrMeta+Shift+Home", "r"),
        ("ControlOrMeta+Home", "i"),
        ("ControlOrMeta+End", "s"),
        ("Meta+ArrowUp", "F"),
        ("Meta+ArrowDown", "t"),
    ):
        keyboard.press(keys)
        keyboard.type(text)
    keyboard.press("ControlOrMeta+a")
    keyboard.press("ControlOrMeta+End")
    keyboard.type(".\n1. One\nSub")
    press(sakura, "Indent")
    keyboard.type("\n\n\nReply")
    press(sakura, "Demands")
    sakura.page.get_by_label("Deadline").fill("2030-01-31")
    press(sakura, "Table")
    keyboard.type("Cell")
    source = json_to_source(
        sakura.page.locator("[name=text_en_document]").input_value(), EditorMode.letter, "en"
    )
    assert source.replace("\n\n", "\n") == (
        "# Fees\nDear Sir, {.salutation}\nFirst.\n1. One {.list}\n    (a) Sub\n1. Reply [by 2030-01-31] {.demand}\n"
        "| Cell |  |  |\n|---|---|---|\n|  |  |  |\n|  |  |  |\n"
    )
    sakura.clicks("Save")


def test_editor_round_trips_text_and_saves_when_leaving_page(browser, portal):
    staff = setup_steps.create_staff()
    imported = import_text(ENGLISH, markdown=True)
    letter = db.run(create_imported_letter, staff, campaign_id=start_campaign(staff), imported=imported)
    sakura = sign_in(browser, portal, setup_steps.STAFF_EMAIL)
    page, url = sakura.page, f"{portal.url}/drafts/{letter.id}/edit"
    page.goto(url)
    place_cursor(page.locator(".editor-subject"))
    page.keyboard.type(" and 2028")
    with page.expect_navigation():
        page.evaluate("location.assign('/')")
    for _ in range(50):
        if "2027 and 2028" in db.read(working_copy.get_working_copy, staff, letter_id=letter.id)["en"].text:
            break
        page.wait_for_timeout(100)
    else:
        pytest.fail("the edit was not saved")

    page.goto(url)
    check_lists_and_replacing_everything(sakura)

    script = (
        page.request.get(url)
        .text()
        .partition('<link rel="stylesheet" href="/assets/editor')[2]
        .partition("</script>")[0]
    )

    page.route("**/drafts/image?*", lambda route: route.fulfill(body=make_image()))

    @settings(max_examples=sample_size(50))
    @given(letter_texts() | full_letter_texts())
    def round_trip(text):
        document = json.dumps(source_to_json(text_to_source(text, "en"), EditorMode.letter))
        area = f'<label for="t">Text</label><textarea id="t" name="t" data-document="{escape(document)}"></textarea>'
        body = f'<meta charset="utf-8"><link rel="stylesheet" href="/assets/editor{script}</script><form>{area}</form>'
        with page.route(url, lambda route: route.fulfill(body=body, content_type="text/html")):
            page.goto(url)
        place_cursor(page.locator(".editor-subject"))
        page.keyboard.type("x")
        page.keyboard.press("Backspace")
        edited = page.locator("[name=t_document]").input_value()
        assert without_ids(parse_source(json_to_source(edited, EditorMode.letter, "en"))) == without_ids(text)

    round_trip()
    assert sakura.browser_errors == []


def test_editor_adds_a_legend_an_image_and_an_enclosure(browser, portal):
    staff = setup_steps.create_staff()
    imported = import_text("# Fees\n\nDear Sir,\n\nPlease keep the fees.\n\nYours sincerely,", markdown=True)
    letter = db.run(create_imported_letter, staff, campaign_id=start_campaign(staff), imported=imported)
    sakura = sign_in(browser, portal, setup_steps.STAFF_EMAIL)
    page = sakura.page
    sakura.opens(f"/drafts/{letter.id}/edit")
    place_cursor(page.locator(".editor-legend"))
    page.keyboard.type("Confidential")
    place_cursor(page.locator(".editor-closing"))
    page.keyboard.type("\nEnclosure: Survey")
    place_cursor(page.locator(".editor-body > p"))
    press(sakura, "Image")
    dialog = page.get_by_role("dialog")
    upload = {"name": "fees.png", "mimeType": "image/png", "buffer": make_image()}
    dialog.get_by_label("PNG or JPEG file").set_input_files(upload)
    dialog.get_by_role("button", name="Apply").click()
    expect(dialog).to_contain_text("Enter a description of the image.")
    dialog.get_by_label("Description of the image").fill("Fees by year")
    dialog.get_by_role("button", name="Apply").click()
    expect(page.locator(".editor figure img")).to_have_js_property("naturalWidth", 300)
    sakura.clicks("Save")

    document = db.read(working_copy.parse_working_copy, staff, letter_id=letter.id)
    assert [(block.kind, block.text) for block in document.iter_blocks("en")] == [
        ("legend", "Confidential"),
        ("salutation", "Dear Sir,"),
        ("paragraph", "Please keep the fees."),
        ("image", "Fees by year"),
        ("closing", "Yours sincerely,"),
        ("enclosure", "Enclosure: Survey"),
    ]
    assert sakura.browser_errors == []
