"""Outside organisations sign through a link, before the letter is issued and after it is published."""

import pytest

from tests.journeys.counting import Counts
from tests.journeys.journey import PASSWORD, PHONE, SIGNERS
from tests.journeys.realistic_letter import Company, expand, open_email
from tests.support.cli import run_command
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace

pytestmark = pytest.mark.browser

ASK_TO_SIGN = Counts(3, 2, 1)
MAX_SUBMISSIONS_TO_ADD = 3
ACCEPTED = "Your request to sign was accepted: %(subject)s"
LOCATION = "Aotearoa"

HARBOUR = Company("Harbour Press Co., Ltd.", "Aiko Mori", "aiko@harbour.example")
NORTHGATE = Company("Northgate Printers Ltd", "Sam Okafor", "sam@northgate.example")
TIDE = Company("Tide Writers Trust", "Mere Parata", "mere@tide.example")
AOBA = Company("青葉翻訳者協会", "水城 彩", "aya@aoba.example", "ja")
REJECTED = Company("Pretend Holdings", "Max Muster", "max@pretend.example")
VALLEY = Company("Valley Illustrators Circle", "Ann Roe", "ann@valley.example")
KUMO = Company("雲野図書館の会", "青木 蓮", "ren@kumo.example", "ja")
EVERYONE = (HARBOUR, NORTHGATE, TIDE, AOBA, REJECTED, VALLEY, KUMO)


def list_named(text):
    """Return the companies whose names appear in *text*."""
    return [company for company in EVERYONE if strip_whitespace(company.name) in strip_whitespace(text)]


def send_with_link(journey, secretary):
    """Send the letter to two members, and return its sign-on link."""
    journey.start_letter(secretary)
    lines = (f"{SIGNERS[member.email]}, {member.email}" for member in (HARBOUR, NORTHGATE))
    secretary.fill("Signers, one per line", "\n".join(lines))
    secretary.press("Continue")
    expand(secretary, "Advanced")
    secretary.tick("Anyone with the link can ask to sign")
    secretary.tick("Print each signatory’s country or region")
    secretary.press("Save letter options")
    secretary.press("Send for signature")
    return secretary.find_field("Anyone with the link can ask to sign").input_value()


def visit(journey, company, url):
    user = journey.add_user(company.email, checked=False, language=company.language, viewport=PHONE)
    user.open(url)
    return user


def ask_to_sign(journey, company, url, *, is_public_page=False):
    user = visit(journey, company, url)
    if is_public_page:
        user.take_counts()
        user.press("Add your organisation")
    user.fill("Organisation, as it should be printed", company.name)
    user.fill("Country or location", LOCATION)
    user.fill("Your name", company.signer)
    user.fill("Your job title", "Chair")
    user.fill("Your work email address", company.email)
    journey.choose_naming(user, company.name)
    user.press("Approve and sign")
    journey.enter_code(user, "Confirm and sign")
    user.see("Your request has been sent")
    assert user.take_counts() == ASK_TO_SIGN


def decide(secretary, companies, button):
    for company in companies:
        secretary.page.get_by_role("checkbox", name=company.name).check()
    secretary.press(button)


def download_receipt(journey, company):
    """Follow the email about the acceptance to the receipt. Return the user and the PDF's path."""
    user = open_email(journey, company, ACCEPTED)
    link = user.page.url
    user.press("View your company’s answer")
    journey.enter_code(user)
    user.press("Receipt")
    assert "Sakura Kumono" in user.page.locator("main").inner_text(), "the receipt says who accepted it"
    receipt = user.download("Download receipt (PDF)", journey.folder / f"{company.email}.pdf")
    user.open(link)
    return user, receipt


def get_url(user, label):
    return user.find_control(label).evaluate("link => link.href")


def check_files(secretary, named):
    """From a letter's Status page, check both editions and the certificate. Return the public PDF."""
    secretary.press("All files")
    files, request = secretary.page.url, secretary.page.request
    certificate = get_url(secretary, "Certificate of approval (PDF)")
    for url in (certificate, f"{files}/addressee/letter.pdf", f"{files}/public/letter.pdf"):
        pdf = request.get(url).body()
        assert list_named(extract_pdf_text(pdf, "-raw")) == named, url
    return pdf


@pytest.mark.soak
def test_outsiders_sign_by_link_before_issue_and_through_the_public_page_after_it(start_journey):
    journey = start_journey()
    secretary = journey.set_up()
    secretary.axe = False
    link = send_with_link(journey, secretary)
    status = secretary.page.url
    for member in (HARBOUR, NORTHGATE):
        journey.sign(member.email)
    for company in (TIDE, AOBA, REJECTED):
        ask_to_sign(journey, company, link)

    secretary.open(status)
    decide(secretary, [REJECTED], "Reject selected")
    decide(secretary, [TIDE, AOBA], "Accept selected")
    journey.mail.take(REJECTED.email, "The request adds no name to the letter.")
    tide, first_receipt = download_receipt(journey, TIDE)
    aoba, second_receipt = download_receipt(journey, AOBA)
    receipts = [first_receipt, second_receipt]

    expand(secretary, "Close signing now")
    secretary.press("Close signing now")
    visitor = visit(journey, KUMO, link)
    visitor.see("The letter is not open for signature at the moment")
    assert visitor.problems.pop().startswith("404 ")
    journey.countersign(secretary, by_email=False)
    original = check_files(secretary, [HARBOUR, NORTHGATE, TIDE, AOBA])
    for user in (tide, aoba):
        user.open(user.page.url)
        user.see("The letter has been issued")

    secretary.open(status)
    expand(secretary, "Publish letter")
    secretary.press("Publish letter")
    secretary.open(status)
    expand(secretary, "Link settings")
    secretary.tick("Offer the link on the letter’s public page")
    secretary.press("Save link settings")
    aoba.open(aoba.page.url)
    aoba.press("Public page")
    tide.open(tide.page.url)
    tide.press("Public page")
    public_page, content = tide.page.url, tide.page.locator("main")
    for company in (VALLEY, KUMO):
        ask_to_sign(journey, company, public_page, is_public_page=True)

    secretary.open(status)
    secretary.take_counts()
    decide(secretary, [VALLEY, KUMO], "Accept selected")
    tide.open(public_page)
    assert list_named(content.inner_text()) == [HARBOUR, NORTHGATE, TIDE, AOBA]
    receipts += [download_receipt(journey, company)[1] for company in (VALLEY, KUMO)]
    with secretary.page.expect_navigation():
        secretary.activate(secretary.page.locator("#to-do a[href*='/rounds/']").first)
    secretary.enter_credential("Your password", PASSWORD)
    secretary.press("Countersign and add")
    assert secretary.take_counts().submissions <= MAX_SUBMISSIONS_TO_ADD
    kumo = open_email(journey, KUMO, "Issued: %(subject)s (%(reference)s)")
    kumo.press("Public page")
    assert kumo.page.url == public_page
    secretary.open(status)
    with secretary.page.expect_navigation():
        secretary.activate(secretary.page.get_by_role("link", name="Added on"))
    check_files(secretary, [VALLEY, KUMO])
    key = journey.folder / "log.vkey"
    key.write_bytes(secretary.page.request.get(get_url(secretary, "Log verification key")).body())

    tide.open(public_page)
    tide.see("6 organisations have signed")
    assert list_named(content.inner_text()) == [HARBOUR, NORTHGATE, TIDE, AOBA, VALLEY, KUMO]
    supporters = tide.page.locator("#supporters").inner_text()
    assert list_named(supporters.partition("Added on")[2]) == [VALLEY, KUMO]
    assert supporters.count(LOCATION) == 4
    assert tide.page.request.get(get_url(tide, "Sealed original (PDF)")).body() == original
    secretary.open(journey.portal.url)
    secretary.see("6 signatories")

    for company, receipt in zip((TIDE, AOBA, VALLEY, KUMO), receipts, strict=True):
        assert list_named(extract_pdf_text(receipt.read_bytes(), "-raw")) == [company]
        result = run_command(journey.folder / "no-installation", "verify-receipt", "--key", key, receipt)
        assert result.returncode == 0, result.stdout + result.stderr
