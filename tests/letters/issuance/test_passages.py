"""A signer or the officer decides about each passage that may reveal a company or a work."""

from datetime import UTC, datetime

import lxml.html
import pytest
import sqlalchemy as sa
from werkzeug.datastructures import MultiDict

from portal import db
from portal.audit.models import LogEntry
from portal.core.errors import Conflict
from portal.core.letter import layouts
from portal.correspondence.text_review import list_texts_to_check
from portal.drafting.composition.brief import Publication
from portal.letters import supplements
from portal.letters.issuance import snapshot
from portal.letters.preflight import publication
from portal.letters.preflight.service import check_draft
from portal.letters.service import publish_issue, withdraw_issue
from portal.signoffs.disclosure.matcher import Matcher
from portal.signoffs.forms.answers import SignoffForm
from portal.signoffs.rounds.closing import close_round
from tests.support.audit.closing import _Audit
from tests.support.audit.wishes import Wishes
from tests.support.disclosure import HIDDEN, Campaign

SENTENCE = "We thank Company 1, Inc. for its report."


@pytest.fixture
def case(app):
    return Campaign(app)


def read_passages(case, naming):
    """Return the passages that the second company's signing page would send with this choice."""
    inputs = lxml.html.fromstring(case.read_as(1)).xpath("//input[starts-with(@name, 'passages')]")
    with case.app.test_request_context():
        data = MultiDict({"naming": naming, **{field.name: field.value for field in inputs}})
        return SignoffForm(data, meta={"csrf": False}).shown_passages


def list_targets(case):
    return [question.target for question in case.list_questions()]


def test_officer_is_not_asked_about_a_passage_that_its_signer_was_shown(case):
    case.add_sentence(SENTENCE)
    case.vote()
    assert "named in either edition" in case.list_questions()[0].message.render("en")
    assert read_passages(case, "public") == []
    case.scenario.sign(1, consents=HIDDEN, passages=read_passages(case, "unnamed"))
    assert case.list_questions() == []


@pytest.mark.variation
def test_officer_is_asked_about_a_public_signer_in_a_letter_without_names(case, monkeypatch):
    monkeypatch.setattr(publication, "find_publication_choice", lambda *_args: Publication.letter)
    case.add_sentence("We cite Company 0 here.")
    case.vote()
    assert case.list_questions()
    with pytest.raises(Conflict, match=r"without member names.*We cite Company 0"):
        case.reserve()


@pytest.mark.integration
@pytest.mark.usefixtures("layout_9")
def test_new_letter_is_checked_and_issued_without_the_frozen_search(case, monkeypatch):
    monkeypatch.setattr(Matcher, "__init__", lambda *_args, **_options: pytest.fail("Frozen search used"))
    case.list_works(0, "Harbour Lights")
    case.add_exhibit("Report by Company 1")
    db.read(check_draft, case.staff, letter_id=case.scenario.letter_id, installation=case.installation)
    case.vote()
    assert "Report by" not in str(case.issue().editions[-1].projection)


@pytest.mark.usefixtures("layout_9")
def test_keep_is_logged_and_covers_only_the_chosen_passages(case):
    case.add_sentence("We cite Company 2 here.")
    case.add_exhibit("Report by Company 2")
    case.add_exhibit("Survey of Company 2 staff")
    case.vote()
    keep = [one.target for one in case.list_questions() if "Survey" not in one.message.render("en")]
    for edition in case.issue(keep=keep).editions:
        assert [word in str(edition.projection) for word in ("Report by", "Survey of")] == [True, False]
    query = sa.select(LogEntry.kind)
    assert "letters:passages:kept" in db.fetch(lambda session: session.scalars(query).all())


@pytest.mark.variation
@pytest.mark.usefixtures("layout_9")
def test_passage_with_several_secrets_is_one_question(case):
    case.add_sentence("Thank you. We cite Company 1 and Company 2 here.")
    case.add_exhibit("Report by Company 1 and Company 2")
    case.vote()
    messages = [question.message.render("en") for question in case.list_questions()]
    assert ["Company 1, Inc." in text and "Company 2, Inc." in text for text in messages] == [True, True]
    assert "Report by" in str(case.issue(keep=list_targets(case)).editions[-1].projection)


@pytest.mark.variation
@pytest.mark.usefixtures("layout_9")
def test_exhibit_is_one_question_that_shows_every_passage(case):
    case.list_works(1, "Bloom")
    case.add_exhibit("Report by Company 2", work="Bloom (2019)", prompt="Draw “Bloom”", product="Bloom mod")
    case.vote()
    (question,) = case.list_questions()
    omitted, kept = case.project(), str(case.issue(keep=[question.target]).editions[-1].projection)
    assert ("Bloom" in omitted, "Bloom mod" in kept) == (False, True)
    for passage in ("Report by Company 2", "Bloom (2019)", "Draw “Bloom”"):
        assert passage in question.message.render("en")
        assert (passage in omitted, passage in kept) == (False, True)


@pytest.mark.variation
@pytest.mark.usefixtures("layout_9")
def test_officer_and_signer_are_told_that_an_omission_may_be_noticed(case):
    case.add_exhibit("Report by Company 1")
    case.vote()
    (question,) = case.list_questions()
    assert "may notice the omission" in question.message.render("en")
    assert ["may notice the omission" in case.read_as(n) for n in (0, 1)] == [False, True]


@pytest.mark.variation
@pytest.mark.usefixtures("layout_9")
def test_exhibit_may_repeat_a_title_in_the_text_but_not_name_its_owner(case):
    case.list_works(2, "Bloom")
    case.add_sentence("One example is “Bloom”.")
    case.add_exhibit("Scene from “Bloom”", work="Bloom (2019)")
    case.add_exhibit("Company 2 made “Bloom”")
    case.vote()
    (question,) = case.list_questions()
    assert "Company 2 made" in question.message.render("en")
    assert "Scene from" in case.project()
    assert "<bdi>Scene from" not in case.read_as(2)


@pytest.mark.integration
@pytest.mark.usefixtures("layout_9")
def test_follow_up_repeats_an_exhibit_whose_title_the_first_letter_named(case):
    case.list_works(1, "Bloom")
    case.add_sentence("One example is “Bloom”.")
    case.add_exhibit("Scene from “Bloom”", work="Bloom")
    case.vote()
    case.issue(keep=list_targets(case))
    case.add_exhibit("Poster of “Bloom”")
    case.draft_follow_up("Please reply.")
    case.scenario.publish(change=lambda _code, text: text.replace("“Bloom”", "enough"))
    case.vote()
    assert "An exhibit may mention" not in case.read_as(1)
    assert case.list_questions() == []
    public = case.issue().editions[-1].projection
    assert ("Bloom" in str(public["sections"]), "Scene from" in str(public)) == (False, True)
    assert db.read(list_texts_to_check, case.staff, campaign_id=case.scenario.campaign_id) == []


@pytest.mark.integration
@pytest.mark.usefixtures("layout_9")
def test_follow_up_repeats_a_printed_exhibit_until_it_is_narrowed_or_withdrawn(case):
    titles = ["Report by Company 0", "Report by Company 1", "Survey of Company 1"]
    for title in titles:
        case.add_exhibit(title)
    case.vote()
    issue = case.issue(keep=list_targets(case)[:1])
    case.draft_follow_up("Please reply.")
    case.open("1")
    case.scenario.sign(2)
    assert [title in case.project() for title in titles] == [True, True, False]
    case.scenario.sign(0, consents=HIDDEN)
    assert [title in case.project() for title in titles] == [False, True, False]
    db.run(withdraw_issue, case.staff, issue_id=issue.id, reason="Sent in error")
    assert "Report by" not in case.project()


def test_signer_details_are_omitted_unless_kept(case, monkeypatch):
    signer = {"name": "Ann Lee", "title": {"en": "Adviser to Company 2"}, "date": "2026-01-01"}
    monkeypatch.setattr(snapshot, "describe_signer", lambda *_args: signer)
    case.vote()
    assert "Ann Lee" not in case.project()
    assert "Ann Lee" in str(case.issue(keep=list_targets(case)).editions[-1].projection)


@pytest.mark.integration
def test_officer_must_tick_keep_for_the_text(case):
    case.add_sentence(SENTENCE)
    case.vote()
    db.run(close_round, case.staff, round_id=case.scenario.round.id)
    boxes = lxml.html.fromstring(case.read(case.scenario.officers[0])).xpath("//input[@name='keep']")
    assert [box.get("value") for box in boxes] == list_targets(case)
    assert {(box.checked, "required" in box.attrib) for box in boxes} == {(False, True)}


@pytest.mark.parametrize("signs_again", [False, pytest.param(True, marks=pytest.mark.integration)])
def test_earlier_promise_holds_until_the_signer_is_shown_the_passage(case, monkeypatch, signs_again):
    monkeypatch.setattr(layouts, "CURRENT", 7)
    case.add_sentence(SENTENCE)
    case.vote()
    assert "without the necessary consent" in case.read(case.staff)
    if signs_again:
        case.scenario.sign(1, consents=HIDDEN, passages=read_passages(case, "unnamed"))
        assert case.reserve().state == "reserved"
    else:
        with pytest.raises(Conflict, match="was promised"):
            case.reserve(keep=list_targets(case))


def test_earlier_promise_holds_on_a_follow_up_that_the_signer_misses(case, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(layouts, "CURRENT", 7)
        case.vote()
    case.issue()
    case.add_exhibit("Report by Company 1")
    case.draft_follow_up(SENTENCE)
    case.open("1")
    case.scenario.sign(0)
    assert "without the necessary consent" in case.read(case.staff)
    assert case.list_questions() == []
    with pytest.raises(Conflict, match="was promised"):
        case.reserve()


@pytest.mark.integration
def test_public_signatory_that_misses_a_follow_up_stays_public(case):
    case.list_works(0, "Harbour Lights")
    case.add_exhibit("Scene from “Harbour Lights”")
    case.vote()
    case.issue()
    case.draft_follow_up("Our members include Company 0.")
    case.open("1")
    case.scenario.sign(2)
    assert case.list_questions() == []
    assert "Scene from" in case.project()


@pytest.mark.integration
@pytest.mark.usefixtures("layout_9")
def test_supplement_asks_nothing_about_exhibits_and_leaves_them_visible(case):
    case.add_sentence(SENTENCE)
    case.add_exhibit("Report by Company 2")
    case.add_exhibit("Report by Company 1")
    case.vote()
    issue = case.issue(keep=list_targets(case))
    case.scenario.letter_id = db.run(supplements.start_supplement, case.staff, issue_id=issue.id)
    case.open("1")
    case.scenario.sign(2, consents=HIDDEN)
    assert case.list_questions() == []
    assert "Report by" not in case.project()
    page = case.read_as(2)
    assert "Report by Company 1" in page
    assert "An exhibit may mention" not in page
    case.issue()
    assert "Report by Company 1" in case.read_as(2)


@pytest.mark.integration
def test_closing_audit_excuses_only_kept_passages(case):
    start, wishes = datetime.min.replace(tzinfo=UTC), Wishes(kept_passages={SENTENCE})
    wishes.choose("Company 0, Inc.", "public", at=start)
    case.add_sentence(f"{SENTENCE} We cite Company 2 here.")
    case.vote()
    db.run(publish_issue, case.staff, issue_id=case.issue(keep=list_targets(case)).id)
    faults = _Audit(case.app, wishes, start)._check_public_pages()
    assert {fault.rpartition(" names ")[2] for fault in faults} == {"Company 2, Inc."}
