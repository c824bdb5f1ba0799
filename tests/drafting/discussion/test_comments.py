"""Comments on passages: visibility, tracking across revisions, and moderation."""

from dataclasses import replace

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.document import edits, plain_text
from portal.document.edits import ChangeKind, TextChange
from portal.drafting import service
from portal.drafting.antitrust import holds
from portal.drafting.discussion import comments, policy
from portal.drafting.visibility import Audience, SharingMode
from tests.support.actors import make_actor
from tests.support.drafting.discussion import (
    get_latest_revision,
    get_passage,
    get_signatory,
    post_comment,
    set_sharing,
)

pytestmark = pytest.mark.scenario(stub_lists=False)


def text_at(scenario, place):
    """Return the text of a passage in the latest revision."""
    document = db.read(
        service.get_revision, scenario.staff, revision_id=get_latest_revision(scenario).id
    ).document
    return edits.get_passage_source(plain_text.ParsedText("", document.sections["en"]), place)


def list_visible_texts(scenario, actor, revision=None):
    """Return the texts of the comments that the actor may read."""
    threads = db.read(
        comments.list_threads, actor, revision_id=(revision or get_latest_revision(scenario)).id
    )
    return [comment.text for thread in threads for comment in thread.comments]


@pytest.mark.both_databases
def test_private_comment_is_visible_only_to_staff_and_own_company(scenario):
    post_comment(scenario, get_signatory(scenario))
    colleague = replace(get_signatory(scenario), person_id=new_id(), roles=frozenset({Role.viewer}))
    assert (
        list_visible_texts(scenario, get_signatory(scenario))
        == list_visible_texts(scenario, colleague)
        == ["Too strong."]
    )
    assert list_visible_texts(scenario, scenario.staff) == ["Too strong."]
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == []
    set_sharing(scenario, SharingMode.at_once)
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == []


def test_officer_sees_only_shared_comments_without_author(scenario):
    """Officers are mostly executives of members."""
    officer = scenario.officers[0]
    set_sharing(scenario, SharingMode.at_once)
    post_comment(scenario, get_signatory(scenario))
    post_comment(scenario, get_signatory(scenario), "For all.", audience=Audience.participants)
    assert list_visible_texts(scenario, officer) == ["For all."]
    (thread,) = db.read(comments.list_threads, officer, revision_id=get_latest_revision(scenario).id)
    assert thread.comments[0].author.member is None
    auditor = make_actor(Role.auditor, at=scenario.staff.at)
    assert list_visible_texts(scenario, auditor) == ["Too strong.", "For all."]


def test_shared_comment_requires_campaign_setting_and_staff_approval(scenario):
    with pytest.raises(ValidationError, match="Correct 1 error"):
        post_comment(scenario, get_signatory(scenario), audience=Audience.participants)
    set_sharing(scenario, SharingMode.moderated)
    comment = post_comment(scenario, get_signatory(scenario), audience=Audience.participants)
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == []
    with pytest.raises(Forbidden):
        db.run(comments.moderate_comment, get_signatory(scenario, 1), comment_id=comment.id, let=True)
    db.run(comments.moderate_comment, scenario.staff, comment_id=comment.id, let=True)
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == ["Too strong."]
    db.run(
        comments.moderate_comment,
        scenario.staff,
        comment_id=comment.id,
        let=False,
        reason="It names a price.",
    )
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == []
    (thread,) = db.read(
        comments.list_threads, get_signatory(scenario), revision_id=get_latest_revision(scenario).id
    )
    assert thread.comments[0].sharing_reason == "It names a price."


def test_staff_cannot_share_private_comment(scenario):
    set_sharing(scenario, SharingMode.at_once)
    comment = post_comment(scenario, get_signatory(scenario))
    with pytest.raises(Conflict):
        db.run(comments.moderate_comment, scenario.staff, comment_id=comment.id, let=True)
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == []


def test_comment_author_company_is_shown_only_if_campaign_allows(scenario):
    set_sharing(scenario, SharingMode.at_once)
    post_comment(scenario, get_signatory(scenario), audience=Audience.participants)

    def author(actor):
        (thread,) = db.read(comments.list_threads, actor, revision_id=get_latest_revision(scenario).id)
        return thread.comments[0].author

    other = author(get_signatory(scenario, 1))
    assert (other.member, other.member_id, other.person, other.is_mine) == (None, None, "", False)
    set_sharing(scenario, SharingMode.at_once, named=True)
    other = author(get_signatory(scenario, 1))
    assert other.member
    assert (other.member_id, other.person) == (None, "")
    assert author(scenario.staff).person == get_signatory(scenario).person_name


def test_reply_is_visible_only_to_readers_of_parent_comment(scenario):
    set_sharing(scenario, SharingMode.at_once)
    private = post_comment(scenario, get_signatory(scenario), "For you only.")
    reply = post_comment(
        scenario,
        scenario.staff,
        "We see.",
        audience=Audience.participants,
        answers=private.id,
        location=("", ""),
    )
    assert reply.answers == private.id
    post_comment(scenario, scenario.staff, "A note of ours.", answers=private.id)
    assert list_visible_texts(scenario, get_signatory(scenario)) == ["For you only.", "We see."]
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == []
    with pytest.raises(NotFound):
        post_comment(scenario, get_signatory(scenario, 1), answers=private.id)
    with db.transaction() as session:
        messages = session.execute(
            sa.text(
                "SELECT recipient, context FROM message"
                " WHERE template LIKE 'drafting/%' AND template != 'drafting/published'"
            )
        ).all()
    assert len(messages) == 1
    assert "We see." in messages[0].context


@pytest.mark.variation
@pytest.mark.both_databases
def test_comment_follows_passage_through_reword_move_and_removal(scenario):
    place, passage = get_passage(scenario)
    post_comment(scenario, get_signatory(scenario), location=place, quote=passage[:12])

    def publish(change):
        return scenario.publish(
            "A change.",
            lambda code, text: plain_text.text_to_source(
                edits.apply_changes(plain_text.parse_source(text), [change]), code
            ),
        )

    def thread(revision):
        (result,) = db.read(comments.list_threads, get_signatory(scenario), revision_id=revision.id)
        assert (result.passage, result.quote, result.revision_number) == (passage, passage[:12], 1)
        return result

    reworded = publish(TextChange(ChangeKind.reword, place, start=0, end=0, text="Now, "))
    assert thread(reworded).location == place
    moved = publish(TextChange(ChangeKind.move, place, behind=("law", "p1")))
    assert thread(moved).location[0] == "law"
    assert text_at(scenario, thread(moved).location) == "Now, " + passage
    removed = publish(TextChange(ChangeKind.remove, thread(moved).location))
    assert thread(removed).location is None
    assert thread(reworded).location == place  # The older revision still has the passage.
    post_comment(scenario, get_signatory(scenario), "New.")
    assert len(db.read(comments.list_threads, get_signatory(scenario), revision_id=moved.id)) == 1


@pytest.mark.both_databases
def test_thread_is_resolved_by_staff_and_reopened_by_author_or_reply(scenario):
    set_sharing(scenario, SharingMode.at_once)
    comment = post_comment(scenario, get_signatory(scenario), audience=Audience.participants)
    with pytest.raises(NotFound):
        db.run(comments.resolve_thread, get_signatory(scenario, 1), comment_id=comment.id)
    db.run(comments.resolve_thread, scenario.staff, comment_id=comment.id)
    with pytest.raises(Conflict):
        db.run(comments.resolve_thread, scenario.staff, comment_id=comment.id)

    def is_resolved():
        return db.read(comments.list_threads, scenario.staff, revision_id=get_latest_revision(scenario).id)[
            0
        ].is_resolved

    assert is_resolved()
    db.run(comments.reopen_thread, get_signatory(scenario), comment_id=comment.id)
    db.run(comments.resolve_thread, scenario.staff, comment_id=comment.id)
    post_comment(scenario, get_signatory(scenario), "But…", answers=comment.id)
    assert not is_resolved()


def test_withdrawn_comment_text_is_hidden_from_members_but_not_staff(scenario):
    set_sharing(scenario, SharingMode.at_once)
    comment = post_comment(scenario, get_signatory(scenario), audience=Audience.participants)
    with pytest.raises(NotFound):
        db.run(comments.withdraw_comment, get_signatory(scenario, 1), comment_id=comment.id)
    db.run(comments.withdraw_comment, get_signatory(scenario), comment_id=comment.id)
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == [""]
    assert list_visible_texts(scenario, scenario.staff) == ["Too strong."]


@pytest.mark.parametrize(
    ("overrides", "error"),
    [
        ({"text": " "}, ValidationError),
        ({"text": "x" * 4_001}, ValidationError),
        ({"text": "a\u202eb"}, ValidationError),
        ({"quote": "not in it"}, ValidationError),
        ({"location": ("facts", "p99")}, NotFound),
        ({"language": "fr"}, NotFound),
        ({"answers": "0" * 32}, NotFound),
    ],
)
def test_invalid_comment_is_rejected(scenario, overrides, error):
    with pytest.raises(error):
        post_comment(scenario, get_signatory(scenario), **overrides)


def test_non_participant_cannot_access_comments_and_viewer_cannot_write(scenario):
    outsider = make_actor(Role.contributor, member_id=new_id())
    with pytest.raises(NotFound):
        post_comment(scenario, outsider)
    with pytest.raises(NotFound):
        list_visible_texts(scenario, outsider)
    with pytest.raises(Forbidden):
        post_comment(scenario, replace(get_signatory(scenario), roles=frozenset({Role.viewer})))


@pytest.mark.both_databases
def test_flagged_comment_is_hidden_from_members_until_counsel_clears_it(scenario):
    set_sharing(scenario, SharingMode.at_once)
    text = "We should all charge the same licence fee."
    comment = post_comment(scenario, get_signatory(scenario), text, audience=Audience.participants)
    assert comment.is_held
    assert (
        list_visible_texts(scenario, get_signatory(scenario)),
        list_visible_texts(scenario, scenario.staff),
    ) == (
        [text],
        [text],
    )
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == []
    (hold,) = db.read(holds.list_holds, scenario.staff, campaign_id=scenario.campaign_id)

    def decide(clear):
        db.run(holds.decide_hold, scenario.staff, hold_id=hold.id, clear=clear, reason="It is a price.")

    decide(False)
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == []
    assert (
        db.read(comments.list_threads, get_signatory(scenario), revision_id=get_latest_revision(scenario).id)[
            0
        ]
        .comments[0]
        .held_reason
    )
    decide(True)
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == [text]


@pytest.mark.both_databases
def test_member_merge_reassigns_comments(scenario):
    post_comment(scenario, get_signatory(scenario))
    duplicate, survivor = scenario.member_ids[:2]
    assert (
        db.read(lambda session, _actor: policy.count_member_contributions(session, duplicate), scenario.staff)
        == 1
    )
    db.run(policy.reassign_contributions, scenario.staff, twin_id=duplicate, kept_id=survivor)
    assert list_visible_texts(scenario, get_signatory(scenario, 1)) == ["Too strong."]
    assert list_visible_texts(scenario, get_signatory(scenario)) == []


def test_private_thread_is_not_held_for_counsel(scenario):
    text = "We should all charge the same licence fee."
    comment = post_comment(scenario, get_signatory(scenario), text)
    db.run(
        comments.reply_to_comment,
        scenario.staff,
        comment_id=comment.id,
        text=text,
        audience=Audience.participants,
    )
    assert all(
        hold.decision for hold in db.read(holds.list_holds, scenario.staff, campaign_id=scenario.campaign_id)
    )
    assert list_visible_texts(scenario, get_signatory(scenario)) == [text, text]
