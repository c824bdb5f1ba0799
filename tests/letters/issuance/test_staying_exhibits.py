"""From layout 10, staff's exhibits are printed as the members were shown them, whoever signs."""

import io
from dataclasses import replace
from datetime import UTC, datetime

import lxml.html
import pytest
from flask.testing import FlaskClient
from PIL import Image
from werkzeug.datastructures import MultiDict

from portal import db
from portal.campaigns import sharing
from portal.campaigns.secrets import MEMBERS, PUBLIC_PAGES, find_secrets
from portal.core.errors import Conflict
from portal.core.letter import layouts
from portal.correspondence import text_review
from portal.evidence import service as evidence
from portal.letters.issuance.edition_terms import EditionTerms
from portal.letters.issuance.service import reserve_issue
from portal.letters.preflight.service import check_draft
from portal.letters.service import publish_issue
from portal.letters.supplements import start_supplement
from portal.signoffs.forms.answers import SignoffForm
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from tests.support.app import client_of
from tests.support.audit import inventory, readers
from tests.support.audit.closing import _Audit
from tests.support.audit.contents import extract_text, normalize_text, read_emails
from tests.support.audit.wishes import Wishes
from tests.support.disclosure import HIDDEN, Campaign
from tests.support.scenario import CONSENTS
from tests.support.scenarios.offline_answers import add_user, confirm, record_answer

WORK = "Starfall Odyssey"
TITLE = f"Scene from “{WORK}”"
NOTICE = "exhibits and their images stay"


@pytest.fixture
def case(app):
    """Exhibit 5 shows a work of the second company."""
    case = Campaign(app)
    case.list_works(1, WORK, "Harbour Lanterns", "星の王国")
    Image.new("RGB", (32, 12), "teal").save(image := io.BytesIO(), "PNG")
    case.add_exhibit(TITLE, f"{WORK}.txt", work=WORK, prompt=f"Draw  “{WORK}”", still=image.getvalue())
    return case


def sign_on_page(case, consents):
    """Sign for the owner, with what its signing page would send."""
    inputs = lxml.html.fromstring(case.read_as(1)).xpath("//input[starts-with(@name, 'passages')]")
    data = {key: consents[key] for key in ("naming", "listing")} | {one.name: one.value for one in inputs}
    with case.app.test_request_context():
        passages = SignoffForm(MultiDict(data), meta={"csrf": False}).shown_passages
    case.scenario.sign(1, consents=consents, passages=passages)


def list_texts(case):
    return db.read(text_review.list_texts_to_check, case.staff, campaign_id=case.scenario.campaign_id)


def read_mail(case, member):
    readers.run_worker(case.app)
    addresses = inventory.list_emails(case.scenario.member_ids[member])
    return [mail for mail in read_emails(case.installation.settings.outbox_dir) if mail.to in addresses]


@pytest.mark.integration
@pytest.mark.parametrize("owner", ["unnamed", "declining", "silent"])
def test_competitors_and_the_public_get_the_same_exhibits_whatever_the_owner_answers(app, case, owner):
    scenario = case.scenario
    case.open("1")
    links = [read_mail(case, member)[-1].personal_links[0] for member in (0, 2)]
    account = client_of(app, scenario.signatories[scenario.member_ids[0]])
    pages = [(FlaskClient(app), link) for link in links]
    pages += [(account, f"/rounds/{scenario.round.id}/sign")]
    pages += [(account, f"/campaigns/{scenario.campaign_id}/exhibits")]

    def read_exhibit(client, path):
        page = lxml.html.fromstring(client.get(path, follow_redirects=True).text)
        (entry,) = page.xpath("(//li | //tr)[contains(., 'video.example/29')]")
        return entry.text_content().split()

    before_any_answer = [read_exhibit(*page) for page in pages]
    scenario.sign(0)
    scenario.sign(2, "decline")
    if owner == "unnamed":
        sign_on_page(case, HIDDEN)
    elif owner == "declining":
        scenario.sign(1, "decline")
    assert list_texts(case) == []
    issue = case.issue()
    db.run(publish_issue, case.staff, issue_id=issue.id, confirmed=True)

    assert [read_exhibit(*page) for page in pages] == before_any_answer
    for edition in issue.editions:
        assert edition.projection["exhibits"] == scenario.round.frame["exhibits"]
    public = FlaskClient(app)
    page = lxml.html.fromstring(public.get(f"/letters/{issue.reference}").text)
    text = extract_text(public.get(page.xpath("//a[contains(@href, '.pdf')]/@href")[0], buffered=True).data)
    assert normalize_text(TITLE) in text
    assert normalize_text(f"{WORK} (Annex") not in text


@pytest.mark.integration
def test_officer_must_keep_a_secret_only_if_its_owner_was_not_told(case):
    case.add_exhibit("Report by Company 2")
    case.open("1")
    sign_on_page(case, CONSENTS)
    case.scenario.sign(1, consents=HIDDEN)
    (question,) = case.list_questions()
    assert TITLE in question.message.render("en")
    sign_on_page(case, {**CONSENTS, "listing": "withheld"})
    assert case.list_questions() == []


@pytest.mark.integration
def test_follow_up_asks_only_about_a_new_exhibit_which_staff_must_share_first(case):
    scope = {"campaign_id": case.scenario.campaign_id}
    case.open("1")
    sign_on_page(case, HIDDEN)
    case.issue()
    assert db.fetch(find_secrets, case.scenario.campaign_id, f"We have blocked “{WORK}”.") == []
    case.add_exhibit("Poster of “Harbour Lanterns”", f"{WORK}.txt", work=WORK)
    assert db.read(evidence.list_exhibits, case.manager(0), **scope)[-1].number == 5
    case.draft_follow_up("Please reply.")
    with pytest.raises(Conflict, match="Exhibit 6 is hidden"):
        case.open("1")
    (item,) = list_texts(case)
    staff = replace(case.staff, kept_passages=frozenset(one.digest for one in item.problems))
    db.run(text_review.set_text_shared, staff, **scope, digest=item.text.digest, is_shared=True)
    findings = db.read(check_draft, staff, letter_id=case.scenario.letter_id, installation=case.installation)
    assert any("The exhibits (6) may mention" in one.message.render("en") for one in findings)
    case.open("1")
    case.scenario.sign(0)
    (question,) = case.list_questions()
    assert "Exhibit 6" in question.message.render("en")
    with pytest.raises(Conflict, match="Exhibit 6 may show"):
        case.reserve()
    letter = {"letter_id": case.scenario.letter_id, "installation": case.installation}
    assert (
        db.run(reserve_issue, case.staff, **letter, keep=[question.target], accept_empty_annex=True).state
        == "reserved"
    )


@pytest.mark.integration
def test_late_signer_is_told_and_not_asked_about_in_a_follow_up(case):
    scenario, first_id = case.scenario, case.scenario.letter_id
    case.open("1")
    scenario.sign(0)
    scenario.letter_id = db.run(start_supplement, case.staff, issue_id=case.issue().id)
    case.open("1")
    assert NOTICE in case.read_as(1)
    sign_on_page(case, HIDDEN)
    case.issue()
    scenario.letter_id = first_id
    case.draft_follow_up("Please reply.")
    case.open("1")
    scenario.sign(0)
    assert case.list_questions() == []


@pytest.mark.integration
def test_company_whose_answer_is_recorded_is_told(case):
    scenario, now = case.scenario, datetime.now(UTC)
    case.open("1")
    assert NOTICE in case.read(case.staff, f"/heard/{scenario.member_ids[1]}")
    scenario.files = case.installation.files
    source = OfflineAnswerSource("Ann Lee", "Counsel", Channel.paper, now)
    entry = record_answer(scenario, 1, actor=scenario.at(case.staff, now), source=source)
    case.staff = scenario.at(add_user("Second"), now)
    confirm(scenario, entry, case.staff)
    assert any(normalize_text(NOTICE) in mail.extract_text() for mail in read_mail(case, 1))
    assert case.list_questions() == []


@pytest.mark.parametrize("still_matches", [pytest.param(True, marks=pytest.mark.variation), False])
def test_follow_up_in_an_older_case_still_omits_the_exhibit(case, monkeypatch, still_matches):
    with monkeypatch.context() as patch:
        patch.setattr(layouts, "CURRENT", 9)
        case.vote()
    case.issue()
    case.draft_follow_up("Please reply.")
    case.vote()
    assert NOTICE not in case.read_as(1)
    if not still_matches:  # As when an earlier release took an ordinary word for a name.
        monkeypatch.setattr(EditionTerms, "search_exhibit", lambda *_args, **_options: [])
    assert WORK not in case.project()
    assert inventory.list_staying_exhibits() == []


@pytest.mark.integration
def test_closing_audit_excuses_a_title_only_with_its_exhibit(case):
    case.open("1")
    audit, withheld = _Audit(case.app, Wishes(), case.staff.at), {normalize_text(WORK): "lists a work"}
    texts = map(normalize_text, (f"{TITLE} {WORK}", WORK))
    assert [any(audit._search("page", text, withheld)) for text in texts] == [False, True]


@pytest.mark.integration
def test_guess_is_asked_about_once_for_the_same_readers(case):
    case.open("1")
    sign_on_page(case, HIDDEN)
    campaign_id, first, second = case.scenario.campaign_id, "星の王国を守る。", "星の王国を築く。"

    def check(text, reader=MEMBERS):
        return db.fetch(
            sharing.list_stored_problems, campaign_id, reader, text, is_title=False, include_kept=False
        )

    (guess,) = check(first)
    staff = replace(case.staff, kept_passages=frozenset({guess.digest}), is_interactive=True)
    db.run(sharing.require_shareable, staff, campaign_id, MEMBERS, {"note": first})
    assert check(second) == []
    assert len(check(second, PUBLIC_PAGES)) == len(check("『星の王国』を守る。")) == 1


def test_exhibit_added_during_signing_is_hidden_if_it_has_a_secret(case):
    case.vote()
    titles = {"A film by Company 0, Inc.", "A film by Company 1, Inc."}
    for title in sorted(titles):
        case.add_exhibit(title)
    shown = db.read(evidence.list_exhibits, case.manager(2), campaign_id=case.scenario.campaign_id)
    assert titles & {view.title["en"] for view in shown} == {"A film by Company 0, Inc."}
