"""The shared draft: composed, saved without overwriting, published, read."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.models import RevisionKind
from portal.drafting.service import StaleTextError
from portal.drafting.text.redline import DiffKind
from portal.notifications import delivery, mailer
from tests.conftest import make_act
from tests.signoffs.stage import AT, DUE, EXAMPLE, LATER, build_scenario


@pytest.fixture
def stage(database):
    return build_scenario(2)


@pytest.fixture
def lite(database):
    return build_scenario(2)


def copy_of(stage):
    return db.read(drafting.get_working_copy, stage.staff, letter_id=stage.letter_id)


def save(stage, versions=None, **texts):
    versions = versions or {code: one.version for code, one in copy_of(stage).items()}
    return db.run(drafting.save_texts, stage.staff, letter_id=stage.letter_id, texts=texts, versions=versions)


def test_a_letter_is_composed_from_the_brief(stage):
    view = db.read(drafting.get_letter, stage.staff, letter_id=stage.letter_id)
    assert view.number == 1
    assert view.languages == ("en", "ja")
    assert view.latest.number == 1
    assert "Fictional Content Association" in copy_of(stage)["en"].text
    assert view.brief["delivery"]["en"]
    second = db.run(drafting.create_letter, stage.staff, campaign_id=stage.campaign_id, brief=view.brief)
    assert second.number == 2
    assert second.title == view.brief["title"]
    assert [
        one.number for one in db.read(drafting.list_letters, stage.staff, campaign_id=stage.campaign_id)
    ] == [2, 1]


def test_a_stale_save_is_refused_with_both_texts(stage):
    shown = {code: one.version for code, one in copy_of(stage).items()}
    text = copy_of(stage)["en"].text
    save(stage, shown, en=text + "\nMine.\n")
    with pytest.raises(StaleTextError) as caught:
        save(stage, shown, en=text + "\nYours.\n")
    assert "Mine." in caught.value.theirs.text
    assert "Yours." in caught.value.yours
    assert "Mine." in copy_of(stage)["en"].text
    save(stage, shown, ja=copy_of(stage)["ja"].text + "\n追記。\n")  # the other language is another text
    assert copy_of(stage)["ja"].version == 2


def test_a_save_that_changes_nothing_keeps_the_version(lite):
    text = copy_of(lite)["en"].text
    save(lite, {"en": 99, "ja": 99}, en=text.replace("\n", "\r\n"))
    assert copy_of(lite)["en"].version == 1
    with pytest.raises(ValidationError):
        save(lite, en="x" * 200_001)


def test_publishing_makes_an_immutable_numbered_revision(stage):
    view = stage.publish("Deadline moved.", lambda code, text: text.replace(DUE, LATER))
    assert view.number == 2
    assert view.digest == view.document.digest
    assert view.kind is RevisionKind.material
    again = db.read(drafting.get_revision, stage.staff, revision_id=view.id)
    assert again == view
    with pytest.raises(sa.exc.DBAPIError, match="append-only"), db.transaction() as session:
        session.execute(sa.text("UPDATE revision SET note = 'x'"))


def test_publishing_emails_the_members_that_take_part(stage):
    leaver = stage.signatories[stage.member_ids[0]]
    db.run(campaigns.end_participation, leaver, campaign_id=stage.campaign_id, member_id=leaver.member_id)
    view = stage.publish("Deadline moved.", lambda code, text: text.replace(DUE, LATER))
    messages = db.Base.metadata.tables["message"]
    with db.transaction() as session:
        contexts = session.scalars(
            sa.select(messages.c.context).where(messages.c.key.contains(view.id))
        ).all()
    assert {context["member"]["en"] for context in contexts} == {"Company 1, Inc."}
    subject, text = delivery.render_email("drafting/published", "en", contexts[0], mailer.get_mailer())
    assert subject.startswith("Revised draft for your comments: ")
    assert "> Deadline moved." in text
    assert f"/revisions/{view.id}\n" in text


def test_a_paragraph_keeps_its_id_while_others_come_and_go(stage):
    def blocks(view):
        return {block.text: block.id for block in view.document.sections["en"][1].blocks}

    first = db.read(drafting.get_revision, stage.staff, revision_id=latest(stage).id)
    heading = first.document.sections["en"][1].id
    new = {"en": "Something new stands before it.", "ja": "その前に新しい段落が入ります。"}
    second = stage.publish(
        "One more.", lambda code, text: text.replace(f"{{#{heading}}}", f"{{#{heading}}}\n\n{new[code]}", 1)
    )
    assert blocks(second).items() > blocks(first).items()
    assert blocks(second)[new["en"]] not in blocks(first).values()
    assert [line.change for line in changed(stage)] == []
    with pytest.raises(Conflict, match="Nothing has changed since revision"):
        stage.publish("The same.", lambda code, text: text)
    third = stage.publish("One less.", lambda code, text: text.replace(f"\n\n{new[code]}", "", 1))
    assert third.digest == first.digest
    again = stage.publish(
        "Another.", lambda code, text: text.replace(f"{{#{heading}}}", f"{{#{heading}}}\n\nX {code}.", 1)
    )
    assert blocks(again)["X en."] not in {*blocks(first).values(), *blocks(second).values()}


def latest(stage):
    return db.read(drafting.get_letter, stage.staff, letter_id=stage.letter_id).latest


def changed(stage):
    lines = db.read(drafting.compare_working_copy, stage.staff, letter_id=stage.letter_id)
    return [line for some in lines.values() for line in some if line.change is not DiffKind.same]


def test_publishing_is_refused_where_the_text_moved_or_is_not_fit(lite):
    versions = {code: one.version for code, one in copy_of(lite).items()}

    def publish(note="A note.", versions=versions):
        return db.run(
            drafting.publish_revision, lite.staff, letter_id=lite.letter_id, versions=versions, note=note
        )

    with pytest.raises(Conflict, match="Nothing has changed since revision"):
        publish()
    with pytest.raises(ValidationError):
        publish(note=" ")
    save(lite, en=copy_of(lite)["en"].text.replace("{#law}", "{#Lex}"))
    with pytest.raises(StaleDataError):
        publish()
    with pytest.raises(ValidationError) as caught:
        publish(versions={code: one.version for code, one in copy_of(lite).items()})
    assert caught.value.problems[0].where == "en/Lex"
    save(lite, en="nonsense")
    with pytest.raises(ValidationError) as caught:
        db.read(drafting.parse_working_copy, lite.staff, letter_id=lite.letter_id)
    assert caught.value.problems[0].where == "en/line 1"


def test_the_changes_between_revisions(lite):
    first = db.read(drafting.get_letter, lite.staff, letter_id=lite.letter_id).latest
    save(lite, **{code: one.text.replace(DUE, LATER) for code, one in copy_of(lite).items()})
    lines = db.read(drafting.compare_working_copy, lite.staff, letter_id=lite.letter_id)
    assert sum(line.change is not DiffKind.same for line in lines["ja"]) == EXAMPLE.count(f"deadline = {DUE}")
    second = lite.publish()
    old, new, lines = db.read(drafting.compare_revisions, lite.staff, old_id=first.id, new_id=second.id)
    assert (old.number, new.number) == (1, 2)
    assert set(lines) == {"en", "ja"}


def test_members_read_what_is_published_in_their_campaigns(stage):
    me = stage.signatories[stage.member_ids[0]]
    (view,) = db.read(drafting.list_letters, me, campaign_id=stage.campaign_id)
    revision = db.read(drafting.get_revision, me, revision_id=view.latest.id)
    assert db.read(drafting.get_read_time, me, revision_id=revision.id) is None
    db.run(drafting.confirm_read, me, revision_id=revision.id)
    db.run(drafting.confirm_read, me, revision_id=revision.id)
    assert db.read(drafting.get_read_time, me, revision_id=revision.id) == AT
    assert db.read(
        lambda session, _act: drafting.list_revision_readers(session, revision.id), stage.staff
    ) == {stage.member_ids[0]: AT}
    with pytest.raises(Forbidden):
        db.read(drafting.get_working_copy, me, letter_id=stage.letter_id)
    with pytest.raises(Forbidden):
        db.run(drafting.save_texts, me, letter_id=stage.letter_id, texts={}, versions={})
    stranger = make_act(Role.manager, member_id="f" * 32, at=AT)
    for query, kw in [
        (drafting.get_letter, {"letter_id": stage.letter_id}),
        (drafting.list_letters, {"campaign_id": stage.campaign_id}),
        (drafting.get_revision, {"revision_id": revision.id}),
        (drafting.confirm_read, {"revision_id": revision.id}),
    ]:
        with pytest.raises(NotFound):
            db.run(query, stranger, **kw)


def test_an_unpublished_letter_is_not_the_members(lite):
    from portal.drafting.composition.brief import brief_from_toml

    brief = brief_from_toml(EXAMPLE.encode())
    second = db.run(drafting.create_letter, lite.staff, campaign_id=lite.campaign_id, brief=brief)
    me = lite.signatories[lite.member_ids[0]]
    assert [one.number for one in db.read(drafting.list_letters, me, campaign_id=lite.campaign_id)] == [1]
    with pytest.raises(NotFound):
        db.read(drafting.get_letter, me, letter_id=second.id)


def test_an_abandoned_letter_rests(lite):
    db.run(drafting.mark_letter_abandoned, lite.staff, letter_id=lite.letter_id)
    db.run(drafting.mark_letter_abandoned, lite.staff, letter_id=lite.letter_id)
    with pytest.raises(Conflict, match="was discarded"):
        save(lite, en="# New\n")
    with pytest.raises(Conflict, match="was discarded"):
        lite.publish()


def test_a_bad_brief_makes_no_letter(lite):
    with pytest.raises(ValidationError):
        db.run(drafting.create_letter, lite.staff, campaign_id=lite.campaign_id, brief={"languages": ["en"]})
    brief = db.read(drafting.get_letter, lite.staff, letter_id=lite.letter_id).brief
    with pytest.raises(NotFound):
        db.run(drafting.create_letter, lite.staff, campaign_id="0" * 32, brief=brief)


def test_a_campaign_without_works_lists_gets_no_reference_to_a_schedule(lite):
    brief = db.read(drafting.get_letter, lite.staff, letter_id=lite.letter_id).brief
    campaign = db.run(
        campaigns.create_campaign,
        lite.staff,
        title={"en": "No lists"},
        addressee=db.read(campaigns.get_campaign, lite.staff, lite.campaign_id).addressee,
        summary={},
        collects_works=False,
    )
    letter = db.run(drafting.create_letter, lite.staff, campaign_id=campaign.id, brief=brief)
    assert "Schedule of Works" in copy_of(lite)["en"].text
    assert "Schedule" not in db.read(drafting.get_working_copy, lite.staff, letter_id=letter.id)["en"].text
