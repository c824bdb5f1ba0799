"""From a revision to Word and back, through the pages."""

import io
import re
from datetime import UTC, datetime, timedelta
from urllib.parse import parse_qs, urlsplit

import pytest
from flask import Flask

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.discussion import comments, proposals
from portal.drafting.docx.staging import WordUploadStore
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_of, submit
from tests.conftest import make_act
from tests.drafting.docx.word_editor import WordSimulator, repack_docx
from tests.signoffs.stage import DUE, LATER, SignoffScenario, build_scenario


@pytest.fixture
def stage(app: Flask) -> SignoffScenario:
    return build_scenario(2)


@pytest.fixture
def revision(stage):
    return db.read(drafting.get_letter, stage.staff, letter_id=stage.letter_id).latest


def edited(client, revision):
    """The revision as its reader gets it, with two changes and a comment."""
    answer = client.get(f"/revisions/{revision.id}.docx")
    assert answer.status_code == 200
    assert answer.headers["Content-Disposition"].startswith("attachment")
    word = WordSimulator(answer.data)
    word.replace("promptly", "within ten days")
    word.replace("速やか", "10日以内に") if any("速やか" in one for one in word.texts()) else None
    word.remark("This letter concerns", "Is this so for every work?")
    return word


def give(client, revision, data, name="Letter <b>.docx"):
    return submit(client, f"/revisions/{revision.id}/word", file=(io.BytesIO(data), name))


def said(act, revision):
    found = {"revision_id": revision.id}
    return db.read(proposals.list_proposals, act, **found), db.read(comments.list_threads, act, **found)


def test_a_member_takes_a_revision_to_word_and_brings_its_wishes_back(app, stage, revision):
    me, other = (stage.signatories[one] for one in stage.member_ids)
    client = client_of(app, me)
    answer = give(client, revision, edited(client, revision).save())
    assert answer.status_code == 303
    for _ in range(2):  # it survives that the page is loaded again
        preview = client.get(answer.location)
        told = text_of(page(preview.text))
        assert "within ten days" in told
        assert "Is this so for every work?" in told
        assert said(me, revision) == ((), ())
    (file,) = parse_qs(urlsplit(answer.location).query)["file"]
    taken = {"file": file, "name": "Letter.docx", "audience": "staff", "take": ["change-0", "comment-0"]}
    done = submit(client, f"/revisions/{revision.id}/word/take", on=answer.location, **taken, do="take")
    assert done.status_code == 303
    proposals, threads = said(me, revision)
    assert [(one.change.text, one.source) for one in proposals] == [("within ten days", "Letter.docx")]
    assert [one.comments[0].text for one in threads] == ["Is this so for every work?"]
    assert said(other, revision) == ((), ()), "the participants are competitors"
    assert "no longer available" in client.get(answer.location).text, "it is kept no longer than needed"


def test_another_member_cannot_look_into_a_file(app, stage, revision):
    me, other = (client_of(app, stage.signatories[one]) for one in stage.member_ids)
    address = give(me, revision, edited(me, revision).save()).location
    assert "within ten days" in me.get(address).text
    assert "within ten days" not in other.get(address).text


def test_a_file_is_read_against_the_revision_it_was_written_from(app, stage, revision):
    staff = client_of(app, stage.staff)
    data = edited(staff, revision).save()
    later = stage.publish("Deadline moved.", lambda code, text: text.replace(DUE, LATER))
    answer = give(staff, later, data)
    assert f"/revisions/{revision.id}/word" in answer.location
    assert "within ten days" in staff.get(answer.location).text


def test_a_file_that_cannot_be_read_is_refused_with_the_reason(app, stage, revision):
    staff = client_of(app, stage.staff)
    data = repack_docx(edited(staff, revision).save(), {"word/vbaProject.bin": b"x"})
    answer = give(staff, revision, data)
    assert answer.status_code == 422
    assert "The file contains macros." in answer.text
    assert give(staff, revision, b"").status_code == 422


def test_a_file_is_thrown_away(app, stage, revision):
    staff = client_of(app, stage.staff)
    address = give(staff, revision, edited(staff, revision).save()).location
    (file,) = parse_qs(urlsplit(address).query)["file"]
    form = {"file": file, "name": "", "audience": "staff", "do": "discard", "take": ["change-0"]}
    submit(staff, f"/revisions/{revision.id}/word/take", on=address, **form)
    assert said(stage.staff, revision) == ((), ())
    assert re.search("no longer available", staff.get(address).text)


def test_a_file_that_nobody_confirms_is_removed_after_a_day(tmp_path):
    waiting, at = WordUploadStore(FileStore(FolderBackend(tmp_path))), datetime.now(UTC)
    digest = waiting.of(make_act(Role.manager, member_id="a" * 32, at=at)).put(b"a file")
    assert not waiting.is_past(system_actor(at))
    later = system_actor(at + timedelta(hours=25))
    assert waiting.is_past(later)
    waiting.sweep(system_actor(at))
    assert waiting.of(make_act(Role.manager, member_id="a" * 32, at=at)).sound(digest)
    waiting.sweep(later)
    assert not waiting.of(make_act(Role.manager, member_id="a" * 32, at=at)).sound(digest)
