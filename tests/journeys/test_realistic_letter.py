"""A letter that is commented on, corrected, changed, delivered and published, without a single member account.

Every link in an email is opened in a new browser, as it would be on another day or another device.
"""

import csv
import io
import subprocess
import sys

import pytest
from playwright.sync_api import expect

from tests.journeys.counting import Counts
from tests.journeys.realistic_letter import (
    Company,
    expand,
    open_email,
    rewrite,
    submit_list,
)
from tests.support.cli import build_environment
from tests.support.notifications.queue import make_report
from tests.support.notifications.relay import Relay
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace

pytestmark = pytest.mark.browser

FIRST_COMMENT = Counts(4, 3, 1)
SEND_TO_RECIPIENT = Counts(2, 1, 0)
RECIPIENT = "registry@commission.example"
LETTER = """\
**Re: Use of our members' works**

Dear Commissioner,

Our members' works have been copied without their permision.

We ask you to publish your findings.

We can meet in January.

Yours sincerely,
"""
PROPOSED = "We ask you to publish your findings in full."
REASON = "The meeting cannot take place before March."
SHARED_WORK = "Lanterns over the Estuary"
PLEASE_COMMENT = "Please comment by %(date)s: %(subject)s"
PLEASE_SIGN = "Please review and sign: %(subject)s"
SIGN_AGAIN = "The letter has changed: please review and sign (%(subject)s)"


@pytest.fixture
def relay(tmp_path):
    """Yield the mail server. It saves what it receives where the journey looks for mail."""
    folder = tmp_path / "portal" / "outbox"
    folder.mkdir(parents=True)
    server = Relay(folder=folder)
    yield server
    server.stop()


@pytest.fixture
def portal_env(relay):
    return {"RENSHO_MAIL": relay.url, "RENSHO_MAIL_FROM": "portal@printers.example"}


def build_companies(catalogue):
    """Return six companies with their lists. Only `SHARED_WORK` is on two lists, the third and the fourth."""
    companies = [
        Company("Harbour Pictures Ltd", "Aiko Mori", "aiko@harbour.example"),
        Company("Northgate Animation Ltd", "Sam Okafor", "sam@northgate.example"),
        Company("株式会社青葉映像", "水城 彩", "aya@aoba.example", "ja"),
        Company("Films du Phare SARL", "Hélène Marchand", "helene@phare.example"),
        Company("Kumo Studio Inc.", "Ren Aoki", "ren@kumo.example"),
        Company("Delta Toons LLC", "Dana Reyes", "dana@delta.example"),
    ]
    files = sorted(catalogue.glob("*.csv"), key=lambda path: path.stat().st_size)
    for number, company in enumerate(companies):
        if files:
            rows = csv.DictReader(io.StringIO(files[number].read_text("utf-8-sig")))
            company.works = [row for row in rows if "|" not in row["studios"]]  # Without co-productions.
        else:
            theme = ("Comet", "Orchard", "Glacier", "Carnival", "Monsoon", "Quarry")[number]
            company.works = [{"title": f"{theme} {noun}"} for noun in ("Diaries", "Patrol", "Academy")]
    for company in companies[2:4]:
        company.works.append({"title": SHARED_WORK, "catalogue_url": "https://films.example/lanterns"})
    return companies


def sign(journey, user, company, *, naming=None, has_code=False):
    """Sign with the defaults, apart from *naming*. After a code, the page first shows the company's list.

    Without *naming*, a hurried signer takes the first option, which must not replace the earlier choice.
    """
    user.fill("Your job title", "General Counsel")
    if naming:
        journey.choose_naming(user, company.name, naming)
    else:
        user.tick("Name us publicly")
    user.press("Approve and sign")
    if not has_code:
        journey.enter_code(user, "Confirm and sign")
        user.see("Your company has submitted a works list, which your signature will cover.")
        user.press("Sign with these details")
    user.see("Your answer has been recorded.")


def circulate(secretary, companies):
    secretary.press("New letter")
    secretary.fill("Recipient", "Copyright Commission")
    letter = {"name": "letter.md", "mimeType": "text/markdown", "buffer": LETTER.encode()}
    secretary.tick("Upload a file")
    secretary.find_field("Letter file").set_input_files(letter)
    secretary.tick("Collect works lists")
    secretary.press("Continue")
    lines = (f"{company.name}, {company.signer}, {company.email}" for company in companies)
    secretary.fill("Signers, one per line", "\n".join(lines))
    secretary.press("Continue")
    secretary.fill("Personal message (optional)", "Please reply this week.")
    expand(secretary, "Request comments first")
    secretary.press("Circulate for comments")


def comment_and_propose(journey, company):
    user = open_email(journey, company, PLEASE_COMMENT)
    user.see("Please reply this week.")
    with user.page.expect_navigation():
        user.activate(user.page.locator("p", has_text="publish your findings").get_by_role("link"))
    user.fill("Your comment", "Could we ask for all of them?")
    user.press("Add comment")
    journey.enter_code(user, "Confirm and send")
    user.see("Could we ask for all of them?")
    counts = user.take_counts()
    assert counts.is_within(FIRST_COMMENT), f"First comment: {counts}"
    expand(user, "Propose a change")
    rewrite(user, "Proposed wording", "publish your findings", PROPOSED)
    user.press("Submit proposal")


def accept_and_send(secretary):
    status = secretary.page.url
    secretary.open(status)  # Reload to see the comments that have arrived.
    with secretary.page.expect_navigation():
        secretary.activate(secretary.page.locator("main a[href*='/comments']").first)
    secretary.see("Could we ask for all of them?")
    secretary.press("Accept proposal")
    secretary.open(status)
    secretary.press("Review and send")
    secretary.fill("Changes and reasons", "We now ask for the findings in full.")
    secretary.press("Send for signature")
    return secretary.page.url


def delegate_list(journey, company):
    user = open_email(journey, company, PLEASE_SIGN)
    user.press("Upload your works list")
    journey.enter_code(user)
    user.press("Ask a colleague to upload the list")
    colleague = Company(company.name, "Noor Haddad", "noor@northgate.example")
    user.fill("Their full name", colleague.signer)
    user.fill("Their email address", colleague.email)
    user.press("Send request")
    user = open_email(journey, colleague, "Please submit your works list: %(subject)s")
    submit_list(journey, user, company)
    user.see("Thank you, you have finished")


def correct_typo(secretary, status):
    secretary.open(status)
    secretary.press("Edit letter")
    rewrite(
        secretary,
        "Text in English",
        "permision",
        "Our members' works have been copied without their permission.",
    )
    secretary.press("Save and continue")
    for box in secretary.page.get_by_role("checkbox").all():
        box.check()
    secretary.press("Apply correction")
    secretary.see("Objections possible until")


def change_sentence(secretary):
    secretary.press("Edit letter")
    rewrite(secretary, "Text in English", "January", "We can meet in March.")
    secretary.press("Save and continue")
    secretary.fill("Changes and reasons", REASON)
    secretary.press("Send for signature")
    return secretary.page.url


def replace_signer(journey, secretary, company):
    former_signer = open_email(journey, company, SIGN_AGAIN)
    company.signer, company.email = "Luc Perrin", "luc@phare.example"
    row = secretary.page.get_by_role("row", name=company.name)
    secretary.activate(row.locator("summary"))
    with secretary.page.expect_navigation():
        secretary.activate(row.get_by_role("link", name=secretary.translate("Change signer")))
    secretary.fill("Name", company.signer)
    secretary.fill("Email address", company.email)
    secretary.press("Send request")
    journey.wishes.replace_links(former_signer.email)
    former_signer.open(former_signer.page.url)
    assert former_signer.problems.pop().startswith("404 ")


def decline(journey, company):
    user = open_email(journey, company, SIGN_AGAIN)
    user.activate(user.find_control("Decline"))
    user.fill("Reason for declining (optional)", "March is too late.")
    user.press("Send answer")
    journey.enter_code(user, "Confirm and send")
    user.see("Your answer has been recorded.")


def check_edition(journey, secretary, edition, companies, named):
    """Verify the sealed PDF anonymously, and compare its companies and works with those of *named*."""
    files = {
        kind: secretary.page.request.get(f"{secretary.page.url}/{edition}/{kind}").body()
        for kind in ("letter.pdf", "schedule.csv")
    }
    anonymous = journey.add_user("", checked=False)
    anonymous.open(f"{journey.portal.url}/verify")
    upload = {"name": "letter.pdf", "mimeType": "application/pdf", "buffer": files["letter.pdf"]}
    anonymous.find_field("Letter PDF").set_input_files(upload)
    anonymous.press("Verify file")
    anonymous.see("This file is genuine. It is identical to a letter issued by the association.")

    text = strip_whitespace(extract_pdf_text(files["letter.pdf"], "-raw"))
    assert [company for company in companies if strip_whitespace(company.name) in text] == named
    for sentence in ("without their permission.", PROPOSED, "We can meet in March."):
        assert strip_whitespace(sentence) in text
    named_titles = set().union(*(company.titles for company in named))
    rows = list(csv.DictReader(io.StringIO(files["schedule.csv"].decode("utf-8-sig"))))
    assert sorted(row["title"] for row in rows) == sorted(
        title for company in named for title in company.titles
    )
    every_title = set().union(*(company.titles for company in companies))
    assert {title for title in every_title if strip_whitespace(title) in text} == named_titles


def send_to_recipient(journey, secretary, relay):
    """Send the letter, submit the same form again, and have the email bounce. Return its attachment."""
    secretary.take_counts()
    secretary.press("Send to recipient")
    secretary.fill("To", RECIPIENT)
    journey.wishes.recipients.add(RECIPIENT)
    with secretary.page.expect_request(lambda request: request.is_navigation_request()) as submission:
        secretary.press("Send letter")
    counts = secretary.take_counts()
    assert counts.is_within(SEND_TO_RECIPIENT), f"Send to recipient: {counts}"
    assert "already been submitted" in secretary.page.request.fetch(submission.value).text()
    _, mail = journey.mail.take(RECIPIENT, "/verify/")
    (attachment,) = mail.iter_attachments()
    deliveries = secretary.page.get_by_role("list", name="Deliveries of")
    expect(deliveries).to_contain_text("Sent", timeout=30_000)

    report = journey.folder / "bounce.eml"
    report.write_bytes(make_report(mail["Message-ID"], RECIPIENT))
    environment = build_environment(RENSHO_DATA=str(journey.portal.data))
    subprocess.run([sys.executable, "-m", "portal", "bounces", report], env=environment, check=True)
    journey.mail.take(secretary.email, "no such user", subject="Not delivered")
    secretary.open(secretary.page.url)
    secretary.see(f"Not delivered to {RECIPIENT}.")
    assert relay.recipients.count(RECIPIENT) == 1
    return attachment.get_content()


@pytest.mark.soak
def test_six_companies_take_a_letter_from_comments_to_publication(start_journey, relay, shared_data):
    companies = build_companies(shared_data / "catalogue" / "works")
    harbour, northgate, aoba, phare, kumo, delta = companies
    journey = start_journey()
    secretary = journey.set_up()
    secretary.axe = False

    circulate(secretary, companies)
    comment_and_propose(journey, harbour)
    for company in (aoba, delta):
        submit_list(journey, open_email(journey, company, PLEASE_COMMENT), company)
    status = accept_and_send(secretary)

    delegate_list(journey, northgate)
    for company, naming in ((harbour, "public"), (kumo, "unnamed"), (phare, "public")):
        user = open_email(journey, company, PLEASE_SIGN)
        submit_list(journey, user, company)
        sign(journey, user, company, naming=naming, has_code=True)
    correct_typo(secretary, status)
    secretary.see("3 of 6 signed")

    status = change_sentence(secretary)
    replace_signer(journey, secretary, phare)
    sign(journey, open_email(journey, phare, PLEASE_SIGN), phare)
    for company, naming in (
        (harbour, None),
        (kumo, None),
        (northgate, "addressee"),
        (aoba, "public"),
    ):
        user = open_email(journey, company, SIGN_AGAIN)
        user.see(REASON)
        sign(journey, user, company, naming=naming)
    decline(journey, delta)

    journey.countersign(secretary)
    attachment = send_to_recipient(journey, secretary, relay)
    secretary.press("All files")
    assert attachment == secretary.page.request.get(f"{secretary.page.url}/addressee/letter.pdf").body()
    check_edition(journey, secretary, "addressee", companies, [harbour, northgate, aoba, phare])
    check_edition(journey, secretary, "public", companies, [harbour, aoba, phare])
    secretary.press("View status")
    expand(secretary, "Publish letter")
    secretary.press("Publish letter")

    user = open_email(journey, harbour, "Published: %(subject)s (%(reference)s)")
    user.press("Email me a code")
    journey.enter_code(user)
    user.press("Remove our name from the public page")
    user.press("Remove name")
    user.press("Public page")
    journey.wishes.remove_name(harbour.name, user.page.url.removeprefix(journey.portal.url))
    user.see("5 companies have signed")
    page_text = user.page.locator("main").inner_text()
    assert [company for company in companies if company.name in page_text] == [aoba, phare]
