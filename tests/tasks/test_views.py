"""The pages of background tasks: access, language, use without JavaScript, and large imports and exports."""

import io
import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from flask import Flask
from sqlalchemy import event

from portal import db
from portal.tasks import service as tasks
from portal.worker import make_worker, make_workers
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.formats.spreadsheet import SMALL_ROWS, is_small_file, read_works_file
from tests.support.actors import make_actor
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.html_checks import page, text_of
from tests.support.rows import insert
from tests.support.workbooks import build_xlsx
from tests.support.works.sample_lists import MEMBER_ROLES, WorksScenario, make_works_scenario

LARGE_ROW_COUNT = SMALL_ROWS + 500


@pytest.fixture
def works_with_emails(app: Flask) -> WorksScenario:
    scenario = make_works_scenario()
    with db.get_database().write.begin() as connection:  # Let the users receive email.
        connection.execute(
            sa.text("UPDATE person SET language = 'en', email = id || '@member.example', disabled_at = NULL")
        )
    return scenario


def get_page_text(response) -> str:
    assert response.status_code == 200, response.text
    return text_of(page(response.text))


def build_csv(number: int, bad: int = 0) -> bytes:
    rows = [f"Work {n},tv,2001,{'150%' if n <= bad else ''}" for n in range(1, number + 1)]
    return "\n".join(["Title,Kind,Year,Share", *rows]).encode()


def upload(client, works_path, data: bytes, name="works.csv"):
    return submit(client, f"{works_path}/upload", on=works_path, file=(io.BytesIO(data), name))


def drain(app: Flask) -> None:
    make_worker(app.extensions["rensho-installation"]).drain(datetime.now(UTC) + timedelta(seconds=1))


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (build_csv(SMALL_ROWS), True),
        (build_csv(LARGE_ROW_COUNT), False),
        (build_csv(LARGE_ROW_COUNT).replace(b"\n", b"\r\n"), False),
        (b"Title\n" + b"x" * (513 << 10), False),
        (b"PK\x03\x04 no workbook", True),
        (build_xlsx([["Title"], ["A"]]), True),
        (build_xlsx([["Title", "Reading"], *[[f"Work {n}", "x" * 400] for n in range(5_000)]]), False),
    ],
)
def test_upload_counts_as_small_only_within_the_row_and_size_limits(data, expected):
    assert is_small_file(data) is expected


@pytest.mark.variation
def test_large_works_file_is_previewed_and_imported_in_background_tasks(app, works_with_emails):
    client, works_path = (
        client_with_new_seat(app, works_with_emails.one),
        f"/campaigns/{works_with_emails.campaign_id}/works",
    )
    response = upload(client, works_path, build_csv(LARGE_ROW_COUNT, bad=3), "作品 リスト.csv")
    task_path = response.headers["Location"]
    assert re.fullmatch(r"/work/[0-9a-f]{32}", task_path)
    queued_text = get_page_text(client.get(task_path))
    for text in (
        "作品 リスト.csv",
        "You can close this page. We will notify you",
        "Queued",
        "Refresh",
        "1 task running",
    ):
        assert text in queued_text
    assert "http-equiv" not in client.get(task_path).text
    assert works_with_emails.list(works_with_emails.one).upload is None
    assert "1 task running" in get_page_text(client.get("/search"))
    drain(app)
    result_page = client.get(task_path)
    assert (
        f"{LARGE_ROW_COUNT - 3:,} works found. Check the preview and confirm the import. 3 rows have errors."
        in get_page_text(result_page)
    )
    assert f'href="{works_path}/preview"' in result_page.text
    preview = get_page_text(client.get(f"{works_path}/preview"))
    assert "3 rows have errors" in preview
    assert "Work 4" in preview
    digest = re.search(r'name="shown"[^>]*value="([^"]+)"', client.get(f"{works_path}/preview").text).group(1)
    response = submit(client, f"{works_path}/confirm", on=f"{works_path}/preview", do="replace", shown=digest)
    assert "/work/" in response.headers["Location"]
    assert works_with_emails.list(works_with_emails.one).count == 0
    drain(app)
    assert works_with_emails.list(works_with_emails.one).count == LARGE_ROW_COUNT - 3
    assert f"Your list now has {LARGE_ROW_COUNT - 3:,} works." in get_page_text(
        client.get(response.headers["Location"])
    )
    assert client.get(f"{works_path}/preview").location == works_path


@pytest.mark.variation
def test_unreadable_large_works_file_is_rejected_with_the_line_number(app, works_with_emails):
    client, works_path = (
        client_with_new_seat(app, works_with_emails.one),
        f"/campaigns/{works_with_emails.campaign_id}/works",
    )
    task_path = upload(client, works_path, build_csv(LARGE_ROW_COUNT) + b'\n"A\n').headers["Location"]
    drain(app)
    text = get_page_text(client.get(task_path))
    assert "Failed" in text
    assert f"(line {LARGE_ROW_COUNT + 2})" in text
    with db.get_database().readers() as session:
        assert session.scalar(sa.text("SELECT count(*) FROM works_staged_row")) == 0


@pytest.mark.integration
def test_background_import_does_not_change_a_list_that_was_submitted_meanwhile(app, works_with_emails):
    works_with_emails.fill(works_with_emails.one, WorkRow("A", kind=WorkKind.tv))
    client, works_path = (
        client_with_new_seat(app, works_with_emails.one),
        f"/campaigns/{works_with_emails.campaign_id}/works",
    )
    task_path = upload(client, works_path, build_csv(LARGE_ROW_COUNT)).headers["Location"]
    works_with_emails.submit(works_with_emails.one)
    drain(app)
    assert "This list has been submitted." in get_page_text(client.get(task_path))
    assert works_with_emails.list(works_with_emails.one).upload is None


@pytest.mark.variation
def test_finished_task_is_announced_once_on_the_next_page(app, works_with_emails):
    client, works_path = (
        client_with_new_seat(app, works_with_emails.one),
        f"/campaigns/{works_with_emails.campaign_id}/works",
    )
    task_path = upload(client, works_path, build_csv(LARGE_ROW_COUNT)).headers["Location"]
    drain(app)
    polled = client.get("/search", headers={"X-Looks-Again": "1"})
    assert "works found" not in text_of(page(polled.text))  # A polling request shows only the progress.
    assert "works found" in get_page_text(client.get("/search"))
    assert "works found" not in get_page_text(client.get("/search"))
    assert "works found" in get_page_text(client.get(task_path))
    assert submit(client, f"{task_path}/seen", on=task_path).status_code == 204
    with client.session_transaction() as cookie:
        cookie.pop("errands-told")  # as in another browser
    assert "works found" not in get_page_text(client.get("/search"))


@pytest.mark.integration
def test_task_pages_return_404_for_other_users(app, works_with_emails):
    owner, works_path = (
        client_with_new_seat(app, works_with_emails.one),
        f"/campaigns/{works_with_emails.campaign_id}/works",
    )
    task_path = upload(owner, works_path, build_csv(LARGE_ROW_COUNT), "canary.csv").headers["Location"]
    colleague = make_actor(*MEMBER_ROLES, member_id=works_with_emails.one.member_id)
    db.run(lambda session, _a: insert(session, "person", id=colleague.person_id), colleague)
    for actor in (works_with_emails.other, works_with_emails.staff, colleague):
        client = client_with_new_seat(app, actor)
        for path in (task_path, f"{task_path}/file"):
            assert client.get(path).status_code == 404
        for path in (f"{task_path}/stop", f"{task_path}/seen"):
            assert submit(client, path, on="/account").status_code == 404
        assert "canary" not in client.get("/work").text
        assert "1 task running" not in client.get("/search").text
    assert "canary" in owner.get("/work").text
    assert app.test_client().get(task_path).status_code == 303  # to sign in


@pytest.mark.variation
def test_import_cancelled_from_the_task_page_changes_nothing(app, works_with_emails):
    client, works_path = (
        client_with_new_seat(app, works_with_emails.one),
        f"/campaigns/{works_with_emails.campaign_id}/works",
    )
    task_path = upload(client, works_path, build_csv(LARGE_ROW_COUNT)).headers["Location"]
    assert submit(client, f"{task_path}/stop", on=task_path).status_code == 303
    drain(app)
    assert "No changes were made." in get_page_text(client.get(task_path))
    assert works_with_emails.list(works_with_emails.one).upload is None
    assert submit(client, f"{task_path}/stop", on="/account").location == task_path
    assert "This task has already finished." in get_page_text(client.get(task_path))


@pytest.mark.variation
def test_task_page_is_shown_in_japanese(app, works_with_emails):
    client, works_path = (
        client_with_new_seat(app, works_with_emails.one),
        f"/campaigns/{works_with_emails.campaign_id}/works",
    )
    task_path = upload(client, works_path, build_csv(LARGE_ROW_COUNT)).headers["Location"]
    submit(client, "/language", on=task_path, language="ja", next=task_path)
    text = get_page_text(client.get(task_path))
    assert "「works.csv」のインポート" in text
    assert "このページを閉じても処理は続行されます。" in text
    drain(app)
    assert f"著作物{LARGE_ROW_COUNT:,}件を読み込みました。" in get_page_text(client.get(task_path))


@pytest.mark.integration
def test_long_works_list_is_exported_in_a_background_task(app, works_with_emails):
    works_with_emails.fill(
        works_with_emails.one, *(WorkRow(f"Work {n}", kind=WorkKind.tv) for n in range(LARGE_ROW_COUNT))
    )
    submission = works_with_emails.submit(works_with_emails.one)
    own_client, staff = (
        client_with_new_seat(app, works_with_emails.one),
        client_with_new_seat(app, works_with_emails.staff),
    )
    works_path = f"/campaigns/{works_with_emails.campaign_id}/works"
    submission_path = f"{works_path}/members/{works_with_emails.one.member_id}/submissions/{submission.id}"
    for client, path in (
        (own_client, f"{works_path}/works.csv"),
        (own_client, f"{works_path}/works.xlsx"),
        (staff, f"{submission_path}.csv"),
    ):
        confirmation = client.get(path)
        assert confirmation.mimetype == "text/html"  # A GET starts no task.
        assert "will run in the background" in get_page_text(confirmation)
        task_path = submit(client, path).headers["Location"]
        assert client.get(f"{task_path}/file").status_code == 404
        drain(app)
        assert f"{LARGE_ROW_COUNT:,} works exported." in get_page_text(client.get(task_path))
        file = client.get(f"{task_path}/file")
        assert file.headers["Content-Disposition"].startswith("attachment; filename=works")
        assert len(read_works_file(file.data).rows) == LARGE_ROW_COUNT
    for path in (f"{works_path}/works.exe", f"{submission_path}.exe"):
        assert own_client.get(path).status_code == 404
    other_client = client_with_new_seat(app, works_with_emails.other)
    assert submit(other_client, f"{submission_path}.csv", on="/account").status_code == 404
    assert other_client.get(f"{submission_path}.csv").status_code == 404


@pytest.mark.variation
def test_queued_export_fails_if_the_member_has_left_the_campaign(app, works_with_emails):
    """Access is checked again when the export runs."""
    works_with_emails.fill(
        works_with_emails.one, *(WorkRow(f"Work {n}", kind=WorkKind.tv) for n in range(LARGE_ROW_COUNT))
    )
    client, works_path = (
        client_with_new_seat(app, works_with_emails.one),
        f"/campaigns/{works_with_emails.campaign_id}/works",
    )
    task_path = submit(client, f"{works_path}/works.csv").headers["Location"]
    with db.get_database().write.begin() as connection:
        connection.execute(
            sa.text("DELETE FROM participation WHERE member_id = :id"),
            {"id": works_with_emails.one.member_id},
        )
    drain(app)
    assert "Failed" in get_page_text(client.get(task_path))


@pytest.mark.variation
@pytest.mark.parametrize("database", ["sqlite"], indirect=True)  # The test reads SQLite's query plan.
def test_each_page_looks_up_unseen_tasks_with_one_indexed_query(app, works_with_emails):
    """Anonymous users cause no such query."""
    client = client_with_new_seat(app, works_with_emails.one)
    statements = []

    @event.listens_for(db.get_database().read, "before_cursor_execute")
    def _record(_connection, _cursor, statement, *_more) -> None:
        if "FROM errand" in statement:
            statements.append(statement)

    client.get("/search")
    assert len(statements) == 1
    app.test_client().get("/sign-in")
    assert len(statements) == 1
    with db.get_database().read.connect() as connection:
        plan = connection.exec_driver_sql(
            "EXPLAIN QUERY PLAN SELECT * FROM errand WHERE person_id = 'x' AND member_id IS 'y' AND seen_at IS NULL ORDER BY id DESC"
        ).all()
    assert "ix_errand_person_id_seen_at" in str(plan)


@pytest.mark.variation
def test_every_job_kind_is_assigned_to_exactly_one_of_the_five_workers(app):
    installation = app.extensions["rensho-installation"]
    fast, slow, webhooks, mail, letter_mail = workers = make_workers(installation)
    combined = make_worker(installation)
    assert sorted(kind for worker in workers for kind in worker._handlers) == sorted(combined._handlers)
    # An unresponsive receiver or IMAP server delays nothing that a user waits for.
    assert list(webhooks._handlers) == ["api.webhook", "mailbox.check", "mail.renew_sign_in"]
    assert list(mail._handlers) == ["notifications.deliver"]  # The same holds for a slow mail server.
    assert list(letter_mail._handlers) == ["notifications.deliver_letters"]
    assert tasks.RUN_JOB in slow._handlers
    assert "letters.seal" in fast._handlers
    assert fast._endless == combined._endless == {"letters.seal", "letters.archive"}


def test_task_is_hidden_from_the_same_person_in_another_seat(app, works_with_emails):
    client, works_path = (
        client_with_new_seat(app, works_with_emails.one),
        f"/campaigns/{works_with_emails.campaign_id}/works",
    )
    task_path = upload(client, works_path, build_csv(LARGE_ROW_COUNT)).headers["Location"]
    other_seat = client_with_new_seat(
        app, replace(works_with_emails.one, member_id=works_with_emails.other.member_id)
    )
    assert other_seat.get(task_path).status_code == 404
    assert "1 task running" not in other_seat.get("/search").text
