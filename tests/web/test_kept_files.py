"""A chosen file waits on the server while its form is corrected or confirmed."""

import io
from datetime import UTC, datetime, timedelta

import lxml.html
import pytest
from flask import g, request
from wtforms import MultipleFileField

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import FieldError, PassageError, UnconfirmedPassagesError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.letters import letterhead
from portal.lib.storage.backend import FolderBackend, StorageUnavailableError
from portal.lib.storage.pending_uploads import PendingUploadStore
from portal.members.seats.service import add_seat, end_seat
from portal.web import forms
from portal.web.context import SecondFactorRequiredError, SignInRequiredError
from portal.web.form_recovery import load_saved_form
from tests.support.app import client_for
from tests.support.client import submit
from tests.support.factories import PASSWORD, create_association, make_member

PATH = "/association/letterhead"


def run_as_system(use_case, **values):
    return db.run(use_case, system_actor(datetime.now(UTC)), **values)


def add_administrator(email):
    person = run_as_system(create_person, email=email, name="Aya", language="en", password=PASSWORD)
    seat = run_as_system(add_seat, person_id=person.id, member_id=None, roles=[Role.administrator])
    return person.id, seat.id


@pytest.fixture
def association_app(app, sqlite_database):
    create_association()
    return app


@pytest.fixture
def user(association_app):
    return add_administrator("aya@guild.example")


@pytest.fixture
def client(association_app, user):
    return client_for(association_app, *user)


@pytest.fixture
def saved(monkeypatch):
    """Return the images that each call of the use case received."""
    calls = []
    monkeypatch.setattr(letterhead, "update_letterhead", lambda *_, given, **__: calls.append(given))
    return calls


def read_tokens(response):
    return lxml.html.fromstring(response.text).xpath("//input[@name='kept_files']/@value")


def submit_invalid(client):
    return submit(client, PATH, paper="papyrus", logo=(io.BytesIO(b"first"), "ロゴ.png"))


def submit_interrupted(client, error):
    def fail(*_, **__):
        raise error

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(letterhead, "update_letterhead", fail)
        return submit(client, PATH, logo=(io.BytesIO(b"first"), "logo.png"))


def test_file_survives_errors_until_the_form_is_accepted(client, saved):
    first = submit_invalid(client)
    assert "Use ロゴ.png" in first.text
    second = submit(client, PATH, paper="papyrus", kept_files=read_tokens(first))
    response = submit(client, PATH, logo=(io.BytesIO(), ""), kept_files=read_tokens(second))
    assert (response.status_code, saved) == (303, [{"logo": b"first"}])


@pytest.mark.variation
def test_kept_file_can_be_replaced_or_dropped(client, saved):
    tokens = read_tokens(submit_invalid(client))
    submit(client, PATH, logo=(io.BytesIO(b"second"), "other.png"), kept_files=tokens)
    submit(client, PATH)
    assert saved == [{"logo": b"second"}, {}]


@pytest.mark.variation
@pytest.mark.parametrize(
    "error",
    [
        ValidationError([FieldError("paper", msg("Choose a file."))]),
        UnconfirmedPassagesError(
            [PassageError("paper", msg("Choose a file."), "secret", "A secret", (), "digest")]
        ),
    ],
)
def test_file_survives_an_error_or_question_from_the_use_case(client, saved, error):
    submit(client, PATH, kept_files=read_tokens(submit_interrupted(client, error)))
    assert saved == [{"logo": b"first"}]


@pytest.mark.variation
@pytest.mark.parametrize("error", [SignInRequiredError(), SecondFactorRequiredError()])
def test_file_survives_a_step_up_page(association_app, client, saved, error):
    page = submit_interrupted(client, error).text
    assert "Your files were not saved" not in page
    with association_app.app_context():
        form = load_saved_form(lxml.html.fromstring(page).xpath("//input[@name='kept']/@value")[0])
    submit(client, PATH, **dict(form.fields))
    assert saved == [{"logo": b"first"}]


def test_file_that_its_own_field_rejected_is_not_kept(client):
    page = submit(client, PATH, logo=(io.BytesIO(b"first"), "logo.pages"))
    assert (page.status_code, read_tokens(page)) == (422, [])


@pytest.mark.variation
@pytest.mark.parametrize(
    ("names", "error", "kept"),
    [
        (["a.pdf", "b.pdf"], "b.pdf is empty.", ["a.pdf"]),
        (["a.pdf", "b.pdf"], "Attach a PDF.", []),
        (["a.pdf", "b.pdf"], "lost a.pdf is gone.", ["a.pdf", "b.pdf"]),
        (["scan.pdf", "big scan.pdf"], "big scan.pdf is too large.", ["scan.pdf"]),
        (["scan.pdf", "big scan.pdf"], "scan.pdf is empty.", ["big scan.pdf"]),
        (["a.pdf", "回答\u3000書.docx"], "回答\u3000書.docx is not valid.", ["a.pdf"]),
        (["a.pdf", "回答\u3000書.docx"], "回答書.docx is not valid.", ["a.pdf"]),
        (["scan.pdf", "scan.pdf"], "scan.pdf is empty.", ["scan.pdf", "scan.pdf"]),
    ],
)
def test_error_that_names_one_of_several_files_keeps_the_others(
    association_app, monkeypatch, names, error, kept
):
    class FilesForm(forms.Form):
        files = MultipleFileField()

    monkeypatch.setattr(forms, "keep_files", lambda _, uploads: [upload.filename for upload in uploads])
    data = {"files": [(io.BytesIO(b"x"), name) for name in names]}
    with association_app.test_request_context(method="POST", data=data):
        g.lost_files = {"files": "lost a.pdf"}
        form = FilesForm(meta={"csrf": False})
        form.files.errors = [error]
        assert form.meta.keep_files(form.files) == kept


@pytest.mark.variation
def test_new_file_does_not_displace_a_kept_file_of_the_same_name(client, monkeypatch):
    received = []

    def record(*_, given, **__):
        received.extend([given, len(request.files.getlist("logo"))])

    monkeypatch.setattr(letterhead, "update_letterhead", record)
    tokens = read_tokens(submit_invalid(client))
    submit(client, PATH, logo=(io.BytesIO(b"second"), "ロゴ.png"), kept_files=tokens)
    assert received == [{"logo": b"second"}, 2]


def test_kept_file_is_not_given_to_another_session(association_app, user, client, saved):
    tokens = read_tokens(submit_invalid(client))
    response = submit(client_for(association_app, *user), PATH, kept_files=tokens)
    assert "ロゴ.png is no longer available" in response.text
    assert saved == []


@pytest.mark.variation
def test_kept_file_is_not_given_to_another_form(client):
    member = make_member()
    tokens = read_tokens(submit_invalid(client))
    assert "is no longer available" in submit(client, f"/members/{member.id}/logo", kept_files=tokens).text


@pytest.mark.variation
def test_expired_file_is_deleted_and_asked_for_again(association_app, client, saved):
    tokens, store = read_tokens(submit_invalid(client)), association_app.extensions["rensho-passing"]
    PendingUploadStore(store).sweep(system_actor(datetime.now(UTC) + timedelta(hours=25)))
    assert list(store.backend.names()) == []
    assert "is no longer available" in submit(client, PATH, kept_files=tokens).text
    assert saved == []


@pytest.mark.variation
def test_erasure_deletes_kept_files(association_app, user, client):
    submit_invalid(client)
    store, path = association_app.extensions["rensho-passing"], f"/people/{user[0]}/erase"
    assert list(store.backend.names())
    colleague = client_for(association_app, *add_administrator("ren@guild.example"))
    run_as_system(end_seat, seat_id=user[1])
    (shown,) = lxml.html.fromstring(colleague.get(path).text).xpath("//input[@name='shown']/@value")
    assert submit(colleague, path, shown=shown).status_code == 303
    assert list(store.backend.names()) == []


@pytest.mark.variation
def test_page_asks_again_if_the_file_cannot_be_kept(client, monkeypatch):
    def fail(*_):
        raise StorageUnavailableError("full")

    monkeypatch.setattr(FolderBackend, "write", fail)
    assert "Your files were not saved" in submit_invalid(client).text


@pytest.mark.variation
def test_kept_files_count_towards_the_size_limit(association_app, client, saved):
    tokens = read_tokens(submit(client, PATH, paper="papyrus", logo=(io.BytesIO(b"x" * 9_000), "logo.png")))
    association_app.config["MAX_CONTENT_LENGTH"] = 9_000
    assert submit(client, PATH, kept_files=tokens).status_code == 413
