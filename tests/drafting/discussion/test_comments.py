"""Comments on passages: who reads them, how they follow their passage, what staff do with them."""

from dataclasses import replace

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.drafting import service
from portal.drafting.antitrust import holds
from portal.drafting.discussion import comments, policy
from portal.drafting.text import edits, plain_text
from portal.drafting.text.edits import ChangeKind, TextChange
from portal.drafting.visibility import Audience, SharingMode
from tests.conftest import make_act
from tests.signoffs.stage import build_scenario


@pytest.fixture
def stage(database):
    return build_scenario(3)


@pytest.fixture
def lite(database):
    return build_scenario(3)


def member(stage, n=0):
    return stage.signatories[stage.member_ids[n]]


def latest(stage):
    return db.read(service.get_letter, stage.staff, letter_id=stage.letter_id).latest


def block(stage, language="en", section=1, n=0):
    """A passage of the latest revision, and its words."""
    document = db.read(service.get_revision, stage.staff, revision_id=latest(stage).id).document
    section = document.sections[language][section]
    return (section.id, section.blocks[n].id), section.blocks[n].text


def text_at(stage, place):
    """The words of a passage of the latest revision."""
    document = db.read(service.get_revision, stage.staff, revision_id=latest(stage).id).document
    return edits.get_passage_source(plain_text.ParsedText("", document.sections["en"]), place)


def say_something(stage, act, text="Too strong.", **kw):
    given = {
        "revision_id": latest(stage).id,
        "language": "en",
        "place": block(stage)[0],
        "quote": "",
        "audience": Audience.staff,
        **kw,
    }
    return db.run(comments.add_comment, act, text=text, **given)


def read_by(stage, act, revision=None):
    """The texts of the comments that the act may read."""
    found = db.read(comments.list_threads, act, revision_id=(revision or latest(stage)).id)
    return [one.text for thread in found for one in thread.comments]


def allow(stage, shared, *, named=False):
    db.run(
        policy.set_discussion_rules, stage.staff, campaign_id=stage.campaign_id, shared=shared, named=named
    )


def test_what_is_written_for_the_secretariat_is_read_by_it_and_its_company_only(stage):
    say_something(stage, member(stage))
    colleague = replace(member(stage), person_id=new_id(), roles=frozenset({Role.viewer}))
    assert read_by(stage, member(stage)) == read_by(stage, colleague) == ["Too strong."]
    assert read_by(stage, stage.staff) == ["Too strong."]
    assert read_by(stage, member(stage, 1)) == []
    allow(stage, SharingMode.at_once)
    assert read_by(stage, member(stage, 1)) == []


def test_an_officer_reads_what_participants_do_and_no_more(lite):
    """Officers are mostly executives of members."""
    officer = lite.officers[0]
    allow(lite, SharingMode.at_once)
    say_something(lite, member(lite))
    say_something(lite, member(lite), "For all.", audience=Audience.participants)
    assert read_by(lite, officer) == ["For all."]
    (thread,) = db.read(comments.list_threads, officer, revision_id=latest(lite).id)
    assert thread.comments[0].author.member is None
    auditor = make_act(Role.auditor, at=lite.staff.at)
    assert read_by(lite, auditor) == ["Too strong.", "For all."]


def test_members_write_to_each_other_only_where_the_campaign_allows_it(lite):
    with pytest.raises(ValidationError, match="Correct 1 error"):
        say_something(lite, member(lite), audience=Audience.participants)
    allow(lite, SharingMode.moderated)
    written = say_something(lite, member(lite), audience=Audience.participants)
    assert read_by(lite, member(lite, 1)) == []
    with pytest.raises(Forbidden):
        db.run(comments.moderate_comment, member(lite, 1), comment_id=written.id, let=True)
    db.run(comments.moderate_comment, lite.staff, comment_id=written.id, let=True)
    assert read_by(lite, member(lite, 1)) == ["Too strong."]
    db.run(
        comments.moderate_comment, lite.staff, comment_id=written.id, let=False, reason="It names a price."
    )
    assert read_by(lite, member(lite, 1)) == []
    (thread,) = db.read(comments.list_threads, member(lite), revision_id=latest(lite).id)
    assert thread.comments[0].sharing_reason == "It names a price."


def test_nobody_lets_others_read_what_was_written_for_the_secretariat(lite):
    allow(lite, SharingMode.at_once)
    written = say_something(lite, member(lite))
    with pytest.raises(Conflict):
        db.run(comments.moderate_comment, lite.staff, comment_id=written.id, let=True)
    assert read_by(lite, member(lite, 1)) == []


def test_the_author_is_named_to_other_members_only_where_the_campaign_says_so(lite):
    allow(lite, SharingMode.at_once)
    say_something(lite, member(lite), audience=Audience.participants)

    def author(act):
        (thread,) = db.read(comments.list_threads, act, revision_id=latest(lite).id)
        return thread.comments[0].author

    other = author(member(lite, 1))
    assert (other.member, other.member_id, other.person, other.is_mine) == (None, None, "", False)
    allow(lite, SharingMode.at_once, named=True)
    other = author(member(lite, 1))
    assert other.member
    assert (other.member_id, other.person) == (None, "")
    assert author(lite.staff).person == member(lite).person_name


def test_an_answer_is_read_by_whoever_may_read_what_it_answers(stage):
    allow(stage, SharingMode.at_once)
    private = say_something(stage, member(stage), "For you only.")
    answer = say_something(
        stage, stage.staff, "We see.", audience=Audience.participants, answers=private.id, place=("", "")
    )
    assert answer.answers == private.id
    say_something(stage, stage.staff, "A note of ours.", answers=private.id)
    assert read_by(stage, member(stage)) == ["For you only.", "We see."]
    assert read_by(stage, member(stage, 1)) == []
    with pytest.raises(NotFound):
        say_something(stage, member(stage, 1), answers=private.id)
    with db.transaction() as session:
        told = session.execute(
            sa.text(
                "SELECT recipient, context FROM message"
                " WHERE template LIKE 'drafting/%' AND template != 'drafting/published'"
            )
        ).all()
    assert len(told) == 1
    assert "We see." not in told[0].context


def test_a_comment_survives_three_revisions(stage):
    place, words = block(stage)
    say_something(stage, member(stage), place=place, quote=words[:12])

    def publish(change):
        return stage.publish(
            "A change.",
            lambda code, text: plain_text.text_to_source(
                edits.apply_changes(plain_text.parse_source(text), [change]), code
            ),
        )

    def thread(revision):
        (found,) = db.read(comments.list_threads, member(stage), revision_id=revision.id)
        assert (found.passage, found.quote, found.revision_number) == (words, words[:12], 1)
        return found

    reworded = publish(TextChange(ChangeKind.reword, place, 0, 0, "Now, "))
    assert thread(reworded).place == place
    moved = publish(TextChange(ChangeKind.move, place, behind=("law", "p1")))
    assert thread(moved).place[0] == "law"
    assert text_at(stage, thread(moved).place) == "Now, " + words
    gone = publish(TextChange(ChangeKind.remove, thread(moved).place))
    assert thread(gone).place is None
    assert thread(reworded).place == place  # whoever reads an older revision finds it there
    say_something(stage, member(stage), "New.")
    assert len(db.read(comments.list_threads, member(stage), revision_id=moved.id)) == 1


def test_threads_are_resolved_by_staff_and_by_whoever_began_them(lite):
    allow(lite, SharingMode.at_once)
    written = say_something(lite, member(lite), audience=Audience.participants)
    with pytest.raises(NotFound):
        db.run(comments.resolve_thread, member(lite, 1), comment_id=written.id)
    db.run(comments.resolve_thread, lite.staff, comment_id=written.id)
    with pytest.raises(Conflict):
        db.run(comments.resolve_thread, lite.staff, comment_id=written.id)

    def is_resolved():
        return db.read(comments.list_threads, lite.staff, revision_id=latest(lite).id)[0].is_resolved

    assert is_resolved()
    db.run(comments.reopen_thread, member(lite), comment_id=written.id)
    db.run(comments.resolve_thread, lite.staff, comment_id=written.id)
    say_something(lite, member(lite), "But…", answers=written.id)
    assert not is_resolved()


def test_a_withdrawn_comment_is_shown_as_withdrawn(lite):
    allow(lite, SharingMode.at_once)
    written = say_something(lite, member(lite), audience=Audience.participants)
    with pytest.raises(NotFound):
        db.run(comments.withdraw_comment, member(lite, 1), comment_id=written.id)
    db.run(comments.withdraw_comment, member(lite), comment_id=written.id)
    assert read_by(lite, member(lite, 1)) == [""]
    assert read_by(lite, lite.staff) == ["Too strong."]


@pytest.mark.parametrize(
    ("wrong", "error"),
    [
        ({"text": " "}, ValidationError),
        ({"text": "x" * 4_001}, ValidationError),
        ({"text": "a\u202eb"}, ValidationError),
        ({"quote": "not in it"}, ValidationError),
        ({"place": ("facts", "p99")}, NotFound),
        ({"language": "fr"}, NotFound),
        ({"answers": "0" * 32}, NotFound),
    ],
)
def test_what_cannot_be_a_comment_is_refused(lite, wrong, error):
    with pytest.raises(error):
        say_something(lite, member(lite), **wrong)


def test_who_takes_no_part_neither_reads_nor_writes(lite):
    stranger = make_act(Role.contributor, member_id=new_id())
    with pytest.raises(NotFound):
        say_something(lite, stranger)
    with pytest.raises(NotFound):
        read_by(lite, stranger)
    with pytest.raises(Forbidden):
        say_something(lite, replace(member(lite), roles=frozenset({Role.viewer})))


def test_words_that_could_touch_competition_law_wait_for_counsel(stage):
    allow(stage, SharingMode.at_once)
    text = "We should all charge the same licence fee."
    written = say_something(stage, member(stage), text, audience=Audience.participants)
    assert written.is_held
    assert (read_by(stage, member(stage)), read_by(stage, stage.staff)) == ([text], [text])
    assert read_by(stage, member(stage, 1)) == []
    (waiting,) = db.read(holds.list_pending_holds, stage.staff, campaign_id=stage.campaign_id)

    def decide(clear):
        db.run(holds.decide_hold, stage.staff, hold_id=waiting.id, clear=clear, reason="It is a price.")

    decide(False)
    assert read_by(stage, member(stage, 1)) == []
    assert (
        db.read(comments.list_threads, member(stage), revision_id=latest(stage).id)[0].comments[0].held_reason
    )
    decide(True)
    assert read_by(stage, member(stage, 1)) == [text]


def test_what_a_company_said_goes_with_it_where_two_entries_become_one(lite):
    say_something(lite, member(lite))
    twin, kept = lite.member_ids[:2]
    assert db.read(lambda session, _act: policy.count_member_contributions(session, twin), lite.staff) == 1
    db.run(policy.reassign_contributions, lite.staff, twin_id=twin, kept_id=kept)
    assert read_by(lite, member(lite, 1)) == ["Too strong."]
    assert read_by(lite, member(lite)) == []
