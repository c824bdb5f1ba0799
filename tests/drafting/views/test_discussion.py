"""Pages on which a draft is discussed."""

from datetime import UTC, datetime, timedelta

import lxml.html
import pytest

from portal import db
from portal.drafting import service, translations
from portal.drafting.discussion import comments, policy, proposals
from portal.drafting.text import edits
from portal.drafting.text.edits import ChangeKind, TextChange
from portal.drafting.visibility import SharingMode
from portal.notifications import delivery, mailer
from tests.application.small_app import client_of, submit
from tests.drafting.discussion.test_comments import block, latest, member, say_something
from tests.drafting.discussion.test_proposals import edit, found, propose, working
from tests.signoffs.stage import build_scenario


@pytest.fixture
def stage(app):
    return build_scenario(3, at=datetime.now(UTC) - timedelta(minutes=5))


def passage(stage, place=None):
    section_id, block_id = place or block(stage)[0]
    return f"/revisions/{latest(stage).id}/passages/{section_id}/{block_id}"


def everything(stage):
    return f"/drafts/{stage.letter_id}/comments"


def test_a_member_comments_on_a_passage_and_staff_answer(app, stage):
    me, staff, here = client_of(app, member(stage)), client_of(app, stage.staff), passage(stage)
    assert f'href="{here}"' in me.get(f"/revisions/{latest(stage).id}").text
    assert submit(me, f"{here}/comments", on=here, text="  ").status_code == 422
    assert submit(me, f"{here}/comments", on=here, text="Which date?").headers["Location"] == here
    (thread,) = db.read(comments.list_threads, stage.staff, revision_id=latest(stage).id)
    assert "Which date?" in staff.get(f"{everything(stage)}?state=open&section={thread.place[0]}").text
    assert "Which date?" not in staff.get(f"{everything(stage)}?state=counsel").text
    assert "The draft has 1 open comment or proposal." in staff.get("/").text
    answer = f"/comments/{thread.id}/answer"
    sent = submit(
        staff, answer, on=here, text="The release.", audience="participants", back=everything(stage)
    )
    assert sent.headers["Location"] == everything(stage)
    assert "The release." in me.get(here).text
    assert "has replied to 1 of your comments" in me.get(f"/campaigns/{stage.campaign_id}/steps").text
    submit(staff, f"/comments/{thread.id}/resolve", on=here, back=here)
    assert "open comment" not in staff.get("/").text
    submit(me, f"/comments/{thread.id}/reopen", on=here, back="//elsewhere.example/")
    submit(me, f"/comments/{thread.id}/withdraw", on=here, back=here)
    assert "Withdrawn by the author" in me.get(here).text


def test_a_member_proposes_words_and_staff_take_them(app, stage):
    me, staff, here = client_of(app, member(stage)), client_of(app, stage.staff), passage(stage)
    _place, words = block(stage)
    assert words in me.get(here).text  # the form begins with the passage
    to = f"{here}/proposals/en"
    assert "is the same as the current wording" in submit(me, to, on=here, **{"en-text": words}).text
    submit(me, to, on=here, **{"en-text": "Shorter.", "en-reason": "It is long."})
    submit(me, to, on=here, **{"en-text": "One more.", "en-kind": "insert"})
    submit(me, to, on=here, **{"en-text": words, "en-kind": "remove"})
    first, second, third = found(stage)
    assert (first.after, second.after, third.after) == ("Shorter.", "One more.", "")
    shown = staff.get(f"/proposals/{second.id}/adapt?back=javascript:alert(1)")
    assert 'href="javascript' not in shown.text
    instead = {"instead_of": words, "text": "Another."}
    assert submit(staff, f"/proposals/{second.id}/adapt", **instead).status_code == 303
    assert submit(staff, f"/proposals/{first.id}/accept", on=here, back=here).status_code == 303
    submit(staff, f"/proposals/{third.id}/decline", on=here, reason="It is needed.", back=here)
    texts = [one.text for section in working(stage).sections for one in section.blocks]
    assert {"Shorter.", "Another."} < set(texts)
    assert "It is needed." in me.get(here).text


def test_where_the_passage_moved_on_staff_see_both_texts(app, stage):
    staff, (place, words) = client_of(app, stage.staff), block(stage)
    (one,) = propose(stage, TextChange(ChangeKind.reword, place, 0, len(words), "Ours."))
    edit(stage, TextChange(ChangeKind.reword, place, 0, len(words), words.replace("the", "some", 1)))
    answer = submit(staff, f"/proposals/{one.id}/accept", on=passage(stage))
    assert answer.status_code == 409
    assert "Ours." in answer.text
    assert words.replace("the", "some", 1) in answer.text


def test_staff_say_who_reads_what_members_write(app, stage):
    staff, me = client_of(app, stage.staff), client_of(app, member(stage))
    rules, here = f"/campaigns/{stage.campaign_id}/discussion", passage(stage)
    assert "All members taking part" not in me.get(here).text
    assert submit(staff, rules, shared="never").status_code == 422
    submit(staff, rules, shared="moderated", named="y")
    how = db.read(policy.get_discussion_rules, stage.staff, campaign_id=stage.campaign_id)
    assert (how.shared, how.named) == (SharingMode.moderated, True)
    submit(me, f"{here}/comments", on=here, text="For you all.", audience="participants")
    submit(
        me,
        f"{here}/proposals/en",
        on=here,
        **{"en-text": "Everybodyswording.", "en-audience": "participants"},
    )
    (thread,), (proposal,) = (
        db.read(read, stage.staff, revision_id=latest(stage).id)
        for read in (comments.list_threads, proposals.list_proposals)
    )
    other = client_of(app, member(stage, 1))
    assert "For you all." not in other.get(here).text
    for address in (f"/comments/{thread.id}/moderate", f"/proposals/{proposal.id}/moderate"):
        submit(staff, address, on=here, back=here, let="yes")
    shown = other.get(here).text
    assert "For you all." in shown
    assert "Everybodyswording" in shown
    assert "Company 0" in shown
    assert member(stage).person_name not in shown
    submit(staff, f"/comments/{thread.id}/moderate", on=here, back=here, reason="It is about us only.")
    assert "For you all." not in other.get(here).text
    assert "It is about us only." in me.get(here).text
    submit(me, f"/proposals/{proposal.id}/withdraw", on=here, back=here)


@pytest.mark.parametrize("language", ["en", "ja"])
@pytest.mark.parametrize("outcome", ["accepted", "adapted", "declined", "kept", "answered"])
def test_every_mail_says_what_happened_and_where_to_read_it(app, outcome, language):
    template = f"drafting/{outcome if outcome in {'kept', 'answered'} else 'decided'}"
    values = {
        "member": {"en": "Kaze Works Inc.", "ja": "風工房株式会社"},
        "reader": "Kaze Taro",
        "subject": {"en": "Fable Video 2", "ja": "「Fable Video 2」の件"},
        "path": "/revisions/1/passages/facts/p1",
        "outcome": outcome,
        "reason": "It is long.",
    }
    subject, text = delivery.render_email(template, language, values, mailer.get_mailer())
    assert "Fable Video 2" in subject
    assert "/revisions/1/passages/facts/p1\n" in text
    assert ("It is long." in text) == (outcome != "answered")
    assert "\n\n\n" not in text


@pytest.mark.parametrize("languages", [("en",), ("en", "ja")])
def test_accepted_proposal_mentions_other_languages_only_if_there_are_any(app, stage, languages):
    place, words = block(stage)
    (proposal,) = propose(stage, edits.make_rewording(place, words, "We ask for an answer."))
    copy = db.read(service.get_working_copy, stage.staff, letter_id=stage.letter_id)
    chosen = {"sources": {code: code for code in languages}, "versions": {c: copy[c].version for c in copy}}
    db.run(translations.set_languages, stage.staff, letter_id=stage.letter_id, prevails="en", **chosen)
    staff = client_of(app, stage.staff)
    submit(staff, f"/proposals/{proposal.id}/accept", on=passage(stage), back=passage(stage))
    page = staff.get(passage(stage)).text
    assert "Draft updated." in page
    assert ("other languages" in page) == (len(languages) > 1)


def test_paragraph_is_titled_by_its_opening_words(app, stage):
    say_something(stage, member(stage))
    staff, opening = client_of(app, stage.staff), block(stage)[1][:20]
    page = lxml.html.fromstring(staff.get(passage(stage)).text)
    assert opening in page.findtext(".//h1")
    page = lxml.html.fromstring(staff.get(everything(stage)).text)
    assert opening in page.findtext(f".//a[@href='{passage(stage)}']")
