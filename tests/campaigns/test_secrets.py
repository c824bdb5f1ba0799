"""What a company's choices make secret in a case."""

import pytest

from portal import db
from portal.campaigns.secrets import find_secrets
from tests.identity.pages import small_app
from tests.signoffs.scenario import CONSENTS
from tests.support.disclosure import Campaign

NAME, TITLE = "Company 1, Inc.", "Starfall Odyssey"
TEXT = f"{NAME} owns “{TITLE}”, and Company 2, Inc. does not."


@pytest.fixture
def case(tmp_path, database):
    case = Campaign(small_app(tmp_path / "data"))
    case.list_works(1, TITLE)
    return case


def find(case, text=TEXT, **options):
    mentions = db.fetch(find_secrets, case.scenario.campaign_id, text, **options)
    return [mention.term.text for mention in mentions]


def test_only_a_choice_makes_a_secret_and_never_from_its_owner(case):
    assert find(case) == []
    case.vote()
    assert find(case) == find(case, reader_id=case.scenario.member_ids[0]) == [NAME, TITLE]
    assert find(case, reader_id=case.scenario.member_ids[1]) == []


def test_named_company_can_withhold_its_works(case):
    case.open("1")
    case.scenario.sign(1, consents={**CONSENTS, "listing": "withheld"})
    public = case.project()
    assert NAME in public
    assert TITLE not in public
    assert find(case) == [TITLE]


def test_unsealed_letter_can_be_quoted_only_to_members(case):
    case.add_sentence(f"You copied “{TITLE}”.")
    case.vote()
    assert find(case) == [NAME]
    assert find(case, is_public=True) == [NAME, TITLE]
