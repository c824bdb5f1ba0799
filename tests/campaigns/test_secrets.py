"""What a company's choices make secret in a case."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.secrets import PUBLIC, Reader, SecretSearch
from portal.evidence.offers import accept_offer, offer_evidence
from portal.letters import service as letters
from portal.letters.supplements import withdraw_name
from portal.members.models import Member
from portal.people import member_merge
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from portal.works.lists.service import delete_row, get_works_list, reopen_list
from tests.support.disclosure import HIDDEN, Campaign
from tests.support.installations import MemoryFileStore
from tests.support.scenario import CONSENTS
from tests.support.scenarios.offline_answers import add_user, confirm, record_answer
from tests.support.signoffs.rounds import rename_company

NAME, TITLE = "Company 1, Inc.", "Starfall Odyssey"
TEXT = f"{NAME} owns “{TITLE}”, and Company 2, Inc. does not."


@pytest.fixture
def case(app):
    case = Campaign(app)
    case.list_works(1, TITLE)
    return case


def find(case, text=TEXT, *, is_title=False, **options):
    campaign_id = case.scenario.campaign_id
    mentions = db.fetch(
        lambda session: SecretSearch(session, campaign_id, **options).find(text, is_title=is_title)
    )
    return [mention.term.text for mention in mentions]


@pytest.mark.both_databases
def test_only_a_choice_makes_a_secret_and_never_from_its_owner(case):
    assert find(case) == []
    case.vote()
    assert find(case) == find(case, reader=Reader.member(case.scenario.member_ids[0])) == [NAME, TITLE]
    assert find(case, reader=Reader.member(case.scenario.member_ids[1])) == []


def test_named_company_can_withhold_its_works(case):
    case.open("1")
    case.scenario.sign(1, consents={**CONSENTS, "listing": "withheld"})
    public = case.project()
    assert NAME in public
    assert TITLE not in public
    assert find(case) == [TITLE]


def test_legal_and_former_names_of_an_unnamed_company_are_secret(case):
    case.vote()
    # An edit would also give the company aliases, which include its legal name.
    update = sa.update(Member).filter_by(id=case.scenario.member_ids[1]).values(legal_name="Kroonstad Boeken")
    db.run(lambda session, _actor: session.execute(update).close(), case.staff)
    assert find(case, "Kroonstad Boeken agrees.") == ["Kroonstad Boeken"]
    rename_company(case.scenario, 1, "Meridiaan Uitgevers")
    assert find(case) == [NAME, TITLE]


def test_merged_entry_follows_the_choice_of_the_company_that_it_joined(case):
    case.open("1")
    case.scenario.sign(1)
    case.issue()
    ids = {"twin_id": case.scenario.member_ids[1], "kept_id": case.scenario.member_ids[2]}
    shown = db.read(member_merge.preview_member_merge, case.staff, **ids).digest
    db.run(member_merge.merge_members, case.staff, expected_digest=shown, **ids)
    assert NAME not in find(case)
    case.draft_follow_up("Please reply.")
    case.open("1")
    case.scenario.sign(2, consents=HIDDEN, at=case.staff.at + timedelta(minutes=1))
    assert NAME in find(case)


def test_recipient_only_name_and_its_works_are_secret_despite_a_public_listing(case):
    case.open()
    case.scenario.sign(1, consents={**CONSENTS, "naming": "addressee", "listing": "public"})
    assert find(case) == [NAME, TITLE]


def test_titles_submitted_after_an_answer_without_a_listing_choice_are_secret(case):
    case.open()
    case.scenario.files = MemoryFileStore()
    source = OfflineAnswerSource("Ito Hana", "Head of Legal", Channel.telephone, case.staff.at)
    stated = {"consents": {"text": True, "mandate": True, "naming": "public"}}
    answer = record_answer(case.scenario, 2, actor=case.staff, source=source, **stated)
    confirm(case.scenario, answer, case.scenario.at(add_user("Second"), case.staff.at))
    case.list_works(2, "Paper Moon")
    assert find(case, "Company 2, Inc. owns “Paper Moon”.") == ["Paper Moon"]


def test_company_without_a_choice_counts_as_unnamed_in_an_exhibit(case):
    assert find(case, is_exhibit=True) == [NAME, TITLE, "Company 2, Inc."]


@pytest.mark.variation
def test_unsealed_letter_can_be_quoted_only_to_members(case):
    case.add_sentence(f"You copied “{TITLE}”.")
    case.vote()
    assert find(case) == [NAME]
    assert find(case, reader=PUBLIC) == [NAME, TITLE]


def test_title_removed_from_a_list_is_secret_without_a_signature(case):
    scope = {"campaign_id": case.scenario.campaign_id, "member_id": case.scenario.member_ids[1]}
    db.run(reopen_list, case.manager(1), **scope)
    assert find(case) == []
    version = db.read(get_works_list, case.manager(1), **scope).version
    db.run(delete_row, case.manager(1), number=1, expected_version=version, **scope)
    assert find(case) == [TITLE]


def test_title_in_evidence_is_secret_until_its_owner_agrees(case):
    offer_id = db.run(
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
    changes = {"title": {"en": "Clip"}, "work": "Moon Princess"}
    db.run(accept_offer, case.staff, offer_id=offer_id, files=case.installation.files, **changes)
    assert find(case, "We removed “Moon Princess”.") == ["Moon Princess"]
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
