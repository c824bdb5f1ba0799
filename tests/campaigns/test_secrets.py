"""What a company's choices make secret in a case."""

import pytest

from portal import db
from portal.campaigns.secrets import find_secrets
from portal.evidence.offers import offer_evidence
from portal.letters import service as letters
from portal.letters.supplements import withdraw_name
from portal.works.lists.service import delete_row, get_works_list, reopen_list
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


@pytest.mark.both_databases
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


@pytest.mark.variation
def test_unsealed_letter_can_be_quoted_only_to_members(case):
    case.add_sentence(f"You copied “{TITLE}”.")
    case.vote()
    assert find(case) == [NAME]
    assert find(case, is_public=True) == [NAME, TITLE]


def test_title_removed_from_a_list_is_secret_without_a_signature(case):
    scope = {"campaign_id": case.scenario.campaign_id, "member_id": case.scenario.member_ids[1]}
    db.run(reopen_list, case.manager(1), **scope)
    assert find(case) == []
    version = db.read(get_works_list, case.manager(1), **scope).version
    db.run(delete_row, case.manager(1), number=1, shown=version, **scope)
    assert find(case) == [TITLE]


def test_title_in_evidence_is_secret_until_its_owner_agrees(case):
    db.run(
        offer_evidence,
        case.manager(1),
        campaign_id=case.scenario.campaign_id,
        work=TITLE,
        captured_at=case.staff.at,
        data=b"clip",
        file_name="clip.txt",
        files=case.installation.files,
    )
    assert find(case) == [TITLE]
    case.open()
    case.scenario.sign(1)
    assert find(case) == []


@pytest.mark.integration
def test_name_is_public_despite_silence_until_removed_from_the_whole_case(case):
    def publish(*signers):
        case.open("1")
        for signer in signers:
            case.scenario.sign(signer)
        return db.run(letters.publish_issue, case.staff, issue_id=case.issue().id)

    first = publish(0, 1, 2)
    case.draft_follow_up("Please reply.")
    path = f"/letters/{publish(0, 1).reference}"
    assert find(case) == []
    assert NAME in case.app.test_client().get(path).text
    db.run(withdraw_name, case.scenario.signatories[case.scenario.member_ids[1]], issue_id=first.id)
    assert find(case) == [NAME, TITLE]
    assert NAME not in case.app.test_client().get(path).text
