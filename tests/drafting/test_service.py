"""The drafting service: composing, saving with conflict detection, publishing and reading."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import end_participation
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.document.diff import DiffKind
from portal.document.redline import compare_documents
from portal.drafting import read_confirmations, working_copy
from portal.drafting import service as drafting
from portal.drafting.models import RevisionKind
from portal.drafting.working_copy import StaleTextError
from portal.members.registry.service import update_association_settings
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from tests.support.actors import make_actor
from tests.support.drafting.discussion import store_read_confirmation
from tests.support.scenario import AT, DUE, EXAMPLE, LATER

pytestmark = pytest.mark.scenario(count=2, stub_lists=False)


def get_working_copy(scenario):
    return db.read(working_copy.get_working_copy, scenario.staff, letter_id=scenario.letter_id)


def save(scenario, versions=None, **texts):
    versions = versions or {code: draft.version for code, draft in get_working_copy(scenario).items()}
    return db.run(
        working_copy.save_texts, scenario.staff, letter_id=scenario.letter_id, texts=texts, versions=versions
    )


@pytest.mark.variation
@pytest.mark.both_databases
def test_a_letter_is_composed_from_the_brief(scenario):
    view = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id)
    assert view.number == 1
    assert view.languages == ("en", "ja")
    assert view.latest.number == 1
    assert "Fictional Content Association" in get_working_copy(scenario)["en"].text
    assert view.brief["delivery"]["en"]
    second = db.run(
        drafting.create_letter, scenario.staff, campaign_id=scenario.campaign_id, brief=view.brief
    )
    assert second.number == 2
    assert second.title == view.brief["title"]
    assert [
        letter.number
        for letter in db.read(drafting.list_letters, scenario.staff, campaign_id=scenario.campaign_id)
    ] == [2, 1]


@pytest.mark.both_databases
def test_stale_save_is_rejected_with_both_texts(scenario):
    versions = {code: draft.version for code, draft in get_working_copy(scenario).items()}
    text = get_working_copy(scenario)["en"].text
    save(scenario, versions, en=text + "\nMine.\n")
    with pytest.raises(StaleTextError) as caught:
        save(scenario, versions, en=text + "\nYours.\n")
    assert "Mine." in caught.value.theirs.text
    assert "Yours." in caught.value.yours
    assert "Mine." in get_working_copy(scenario)["en"].text
    save(
        scenario, versions, ja=get_working_copy(scenario)["ja"].text + "\n追記。\n"
    )  # Each language has its own version.
    assert get_working_copy(scenario)["ja"].version == 2


@pytest.mark.both_databases
def test_unchanged_save_keeps_version_and_overlong_text_is_rejected(scenario):
    text = get_working_copy(scenario)["en"].text
    save(scenario, {"en": 99, "ja": 99}, en=text.replace("\n", "\r\n"))
    assert get_working_copy(scenario)["en"].version == 1
    with pytest.raises(ValidationError):
        save(scenario, en="x" * 200_001)


@pytest.mark.variation
@pytest.mark.both_databases
def test_publishing_makes_an_immutable_numbered_revision(scenario):
    view = scenario.publish("Deadline moved.", lambda code, text: text.replace(DUE, LATER))
    assert view.number == 2
    assert view.digest == view.document.digest
    assert view.kind is RevisionKind.material
    reloaded = db.read(drafting.get_revision, scenario.staff, revision_id=view.id)
    assert reloaded == view
    with pytest.raises(sa.exc.DBAPIError, match="append-only"), db.transaction() as session:
        session.execute(sa.text("UPDATE revision SET note = 'x'"))


@pytest.mark.variation
def test_publishing_emails_the_members_that_take_part(scenario):
    leaver = scenario.signatories[scenario.member_ids[0]]
    db.run(end_participation, leaver, campaign_id=scenario.campaign_id, member_id=leaver.member_id)
    view = scenario.publish("Deadline moved.", lambda code, text: text.replace(DUE, LATER))
    messages = db.Base.metadata.tables["message"]
    with db.transaction() as session:
        contexts = session.scalars(
            sa.select(messages.c.context).where(messages.c.key.contains(view.id))
        ).all()
    assert {context["member"]["en"] for context in contexts} == {"Company 1, Inc."}
    subject, text = render_email("drafting/published", "en", contexts[0], mailer.get_mailer())
    assert subject.startswith("Revised draft for your comments: ")
    assert "> Deadline moved." in text
    assert f"/drafts/{view.letter_id}/current\n" in text


@pytest.mark.variation
@pytest.mark.both_databases
def test_paragraph_ids_are_stable_across_revisions_and_never_reused(scenario):
    def blocks(view):
        return {block.text: block.id for block in view.document.sections["en"][1].blocks}

    first = db.read(drafting.get_revision, scenario.staff, revision_id=latest(scenario).id)
    heading = first.document.sections["en"][1].id
    new = {"en": "Something new stands before it.", "ja": "その前に新しい段落が入ります。"}
    second = scenario.publish(
        "One more.", lambda code, text: text.replace(f"{{#{heading}}}", f"{{#{heading}}}\n\n{new[code]}", 1)
    )
    assert blocks(second).items() > blocks(first).items()
    assert blocks(second)[new["en"]] not in blocks(first).values()
    assert [line.change for line in list_changed_lines(scenario)] == []
    with pytest.raises(Conflict, match="Nothing has changed since revision"):
        scenario.publish("The same.", lambda code, text: text)
    third = scenario.publish("One less.", lambda code, text: text.replace(f"\n\n{new[code]}", "", 1))
    assert third.digest == first.digest
    fourth = scenario.publish(
        "Another.", lambda code, text: text.replace(f"{{#{heading}}}", f"{{#{heading}}}\n\nX {code}.", 1)
    )
    assert blocks(fourth)["X en."] not in {*blocks(first).values(), *blocks(second).values()}


def latest(scenario):
    return db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).latest


def compare_with_latest(scenario):
    old = db.fetch(drafting.load_revision, latest(scenario).id).document
    new = db.read(working_copy.parse_working_copy, scenario.staff, letter_id=scenario.letter_id)
    return {code: compare_documents(old, new, code) for code in new.languages}


def list_changed_lines(scenario):
    lines = compare_with_latest(scenario)
    return [
        line
        for language_lines in lines.values()
        for line in language_lines
        if line.change is not DiffKind.same
    ]


@pytest.mark.variation
def test_publishing_unchanged_stale_or_invalid_draft_is_rejected(scenario):
    versions = {code: draft.version for code, draft in get_working_copy(scenario).items()}

    def publish(note="A note.", versions=versions):
        return db.run(
            working_copy.publish_revision,
            scenario.staff,
            letter_id=scenario.letter_id,
            versions=versions,
            note=note,
        )

    with pytest.raises(Conflict, match="Nothing has changed since revision"):
        publish()
    with pytest.raises(ValidationError):
        publish(note=" ")
    save(scenario, en=get_working_copy(scenario)["en"].text.replace("{#law}", "{#Lex}"))
    with pytest.raises(StaleDataError):
        publish()
    with pytest.raises(ValidationError) as caught:
        publish(versions={code: draft.version for code, draft in get_working_copy(scenario).items()})
    assert caught.value.problems[0].where == "en/Lex"
    save(scenario, en="nonsense")
    with pytest.raises(ValidationError) as caught:
        db.read(working_copy.parse_working_copy, scenario.staff, letter_id=scenario.letter_id)
    assert caught.value.problems[0].where == "en/line 1"


@pytest.mark.variation
def test_working_copy_and_revisions_can_be_compared(scenario):
    first = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).latest
    save(
        scenario,
        **{code: draft.text.replace(DUE, LATER) for code, draft in get_working_copy(scenario).items()},
    )
    lines = compare_with_latest(scenario)
    assert sum(line.change is not DiffKind.same for line in lines["ja"]) == EXAMPLE.count(f"deadline = {DUE}")
    second = scenario.publish()
    old, new, lines = db.read(drafting.compare_revisions, scenario.staff, old_id=first.id, new_id=second.id)
    assert (old.number, new.number) == (1, 2)
    assert set(lines) == {"en", "ja"}


def test_participant_can_read_revision_but_not_working_copy(scenario):
    signatory = scenario.signatories[scenario.member_ids[0]]
    (view,) = db.read(drafting.list_letters, signatory, campaign_id=scenario.campaign_id)
    revision = db.read(drafting.get_revision, signatory, revision_id=view.latest.id)
    assert db.read(read_confirmations.get_read_time, signatory, revision_id=revision.id) is None
    store_read_confirmation(signatory, revision.id)
    assert db.read(read_confirmations.get_read_time, signatory, revision_id=revision.id) == AT
    assert db.read(
        lambda session, _actor: read_confirmations.list_revision_readers(session, revision.id), scenario.staff
    ) == {scenario.member_ids[0]: AT}
    with pytest.raises(Forbidden):
        db.read(working_copy.get_working_copy, signatory, letter_id=scenario.letter_id)
    with pytest.raises(Forbidden):
        db.run(working_copy.save_texts, signatory, letter_id=scenario.letter_id, texts={}, versions={})
    outsider = make_actor(Role.manager, member_id="f" * 32, at=AT)
    for query, kw in [
        (drafting.get_letter, {"letter_id": scenario.letter_id}),
        (drafting.list_letters, {"campaign_id": scenario.campaign_id}),
        (drafting.get_revision, {"revision_id": revision.id}),
    ]:
        with pytest.raises(NotFound):
            db.run(query, outsider, **kw)


def test_unpublished_letter_is_hidden_from_members(scenario):
    from portal.drafting.composition.brief import brief_from_toml

    brief = brief_from_toml(EXAMPLE.encode())
    second = db.run(drafting.create_letter, scenario.staff, campaign_id=scenario.campaign_id, brief=brief)
    signatory = scenario.signatories[scenario.member_ids[0]]
    assert [
        letter.number
        for letter in db.read(drafting.list_letters, signatory, campaign_id=scenario.campaign_id)
    ] == [1]
    with pytest.raises(NotFound):
        db.read(drafting.get_letter, signatory, letter_id=second.id)


def test_abandoned_letter_cannot_be_saved_or_published(scenario):
    db.run(drafting.mark_letter_abandoned, scenario.staff, letter_id=scenario.letter_id)
    db.run(drafting.mark_letter_abandoned, scenario.staff, letter_id=scenario.letter_id)
    with pytest.raises(Conflict, match="was discarded"):
        save(scenario, en="# New\n")
    with pytest.raises(Conflict, match="was discarded"):
        scenario.publish()


@pytest.mark.variation
def test_creating_letter_with_invalid_brief_or_unknown_campaign_fails(scenario):
    with pytest.raises(ValidationError):
        db.run(
            drafting.create_letter,
            scenario.staff,
            campaign_id=scenario.campaign_id,
            brief={"languages": ["en"]},
        )
    brief = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).brief
    with pytest.raises(NotFound):
        db.run(drafting.create_letter, scenario.staff, campaign_id="0" * 32, brief=brief)


@pytest.mark.variation
def test_a_campaign_without_works_lists_gets_no_reference_to_a_schedule(scenario):
    brief = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).brief
    campaign = db.run(
        campaigns.create_campaign,
        scenario.staff,
        title={"en": "No lists"},
        addressee=db.read(campaigns.get_campaign, scenario.staff, scenario.campaign_id).addressee,
        summary={},
        collects_works=False,
    )
    letter = db.run(drafting.create_letter, scenario.staff, campaign_id=campaign.id, brief=brief)
    assert "Schedule of Works" in get_working_copy(scenario)["en"].text
    assert (
        "Schedule"
        not in db.read(working_copy.get_working_copy, scenario.staff, letter_id=letter.id)["en"].text
    )


def test_template_letter_of_a_us_association_has_us_form(scenario):
    db.run(update_association_settings, scenario.staff, choices={"country": "US"}, expected_digest="")
    brief = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).brief
    letter = db.run(drafting.create_letter, scenario.staff, campaign_id=scenario.campaign_id, brief=brief)
    drafts = db.read(working_copy.get_working_copy, scenario.staff, letter_id=letter.id)
    assert "Sincerely," in drafts["en"].text
