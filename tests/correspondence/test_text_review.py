"""Which answers and exhibits staff are asked to check, also after an upgrade."""

from dataclasses import replace
from functools import partial

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import sharing
from portal.campaigns.models import HiddenText
from portal.core.errors import ValidationError
from portal.correspondence import text_review, text_upgrade
from portal.drafting.discussion.comments import add_comment
from portal.drafting.visibility import Audience
from portal.evidence import service as evidence
from tests.support.disclosure import HIDDEN, Campaign
from tests.support.queued_mail import list_mail

pytestmark = pytest.mark.variation


@pytest.fixture
def case(app):
    """The second company will withhold “Bloom”, and the third, which lists “Frost”, will not answer."""
    case = Campaign(app)
    case.list_works(1, "Bloom")
    case.list_works(2, "Frost")
    return case


def list_texts(scenario):
    items = db.read(text_review.list_texts_to_check, scenario.staff, campaign_id=scenario.campaign_id)
    return {item.text.key: item for item in items}


def list_shown_works(case, member=0):
    shown = db.read(evidence.list_exhibits, case.manager(member), campaign_id=case.scenario.campaign_id)
    return {view.work for view in shown if view.work}


def add_exhibits(case, *works, **options):
    for number, work in enumerate(works, len(db.fetch(evidence.load_exhibits, case.scenario.campaign_id))):
        case.add_exhibit(f"Clip {number}", work=work, **options)


def upgrade(case, *markers):
    """Finish an upgrade from a release that recorded no hidden exhibit."""
    with db.transaction() as session:
        session.execute(sa.delete(HiddenText))
        for marker in (*markers, text_upgrade._UNCHECKED_WORKS):
            sharing.hide(session, case.scenario.campaign_id, marker)
    text_upgrade.record_hidden_texts()
    assert db.fetch(sharing.list_unchecked_cases, text_upgrade._UNCHECKED_WORKS) == []


def test_private_answer_is_listed_only_if_another_company_can_read_the_name(database, make_scenario):
    scenario = make_scenario(3, officers=1)
    where = {"revision_id": scenario.open().revision_id, "language": "en", "location": ("", ""), "quote": ""}
    comment = partial(db.run, add_comment, **where)
    own, other, both = (f"{word} Company 1, Inc." for word in ("Dear", "Ask", "Thank"))
    for member, text in ((1, own), (0, other), (0, both), (1, both)):
        author = scenario.signatories[scenario.member_ids[member]]
        question = comment(author, text="Why?", audience=Audience.staff)
        comment(scenario.staff, text=text, audience=Audience.participants, answers=question.id)
    scenario.sign(1, consents=HIDDEN)
    listed = {key: item.text.reader_id for key, item in list_texts(scenario).items()}
    assert listed == {other: scenario.member_ids[0], both: None}


@pytest.mark.usefixtures("layout_9")
def test_work_with_a_withheld_title_is_hidden_until_staff_keep_it(case):
    campaign_id = case.scenario.campaign_id
    add_exhibits(case, "Bloom (2019)", "Frost 2", addressee_only=True)
    case.vote()
    case.issue()
    add_exhibits(case, "Bloom 2", "Tide 2")
    assert list_shown_works(case) == {"Tide 2"}

    items = list_texts(case.scenario)
    share = partial(db.run, text_review.set_text_shared, campaign_id=campaign_id, is_shared=True)
    with pytest.raises(ValidationError):
        share(case.staff, digest=items["Bloom 2"].text.digest)
    staff = replace(case.staff, kept_passages=frozenset(one.digest for one in items["Bloom 2"].problems))
    for work in ("Bloom 2", "Frost 2"):
        share(staff, digest=items[work].text.digest)
    with db.transaction() as session:
        evidence.hide_omitted_exhibits(session, campaign_id, [], [])
    assert list_shown_works(case) == {"Tide 2", "Bloom 2", "Frost 2"}


@pytest.mark.usefixtures("layout_9")
def test_upgrade_hides_missed_exhibits_and_reports_those_that_were_visible(case):
    add_exhibits(case, "Bloom (kept)")
    case.vote()
    case.issue(keep=[question.target for question in case.list_questions()])
    add_exhibits(case, "Bloom (2019)", "Bloom (shared)", "Frost 2", "Tide 2")

    upgrade(case, sharing.EVERY_TEXT)  # From 0.4, which hid them on reading.
    assert list_shown_works(case) == {"Tide 2"}
    assert not list_mail("correspondence/exhibits_hidden")

    db.run(sharing.keep_exhibit_text, case.staff, case.scenario.campaign_id, "“Bloom (shared)”")
    upgrade(case)
    assert list_shown_works(case) == {"Bloom (kept)", "Bloom (shared)", "Tide 2"}
    assert "Bloom (2019)" in list_shown_works(case, 1)
    assert list_texts(case.scenario)["Bloom (2019)"].is_hidden
    recipients = [to for to, _mail in list_mail("correspondence/exhibits_hidden")]
    assert len(recipients) == len(set(recipients)) > 0
