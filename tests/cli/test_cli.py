"""The operator's commands: ``init``, ``worker``, ``verify``, ``doctor`` and ``up``."""

import json
import os
import re
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import time
from datetime import UTC, datetime
from pathlib import Path
from urllib.request import urlopen

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import system_actor
from portal.core.errors import PortalError
from portal.core.permissions import Role
from portal.drafting.discussion.digest import DIGEST_JOB
from portal.letters.installation import Installation
from portal.members.invitations.answers import accept_invitation
from portal.members.registry.service import list_members
from portal.members.seats.service import list_active_seats, load_seat
from portal.notifications import outbox
from portal.rehearsal import demo, scenario
from portal.signoffs import service as signoffs
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.rounds.closing import close_round
from portal.worker import make_worker
from tests.rehearsal.files import rehearse, verify_offline, write_inputs
from tests.support.actors import make_actor
from tests.support.cli import run_command, use_installation
from tests.support.issuing import issue_letter
from tests.support.servers import ROOT, free_port, running_portal

pytestmark = pytest.mark.usefixtures("close_database")

NO_DATABASE_MESSAGE = "to set up or upgrade the database"


@pytest.fixture(scope="module")
def issued(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the data folder of a demo whose letter has been issued. Tests must not change it."""
    data = tmp_path_factory.mktemp("issued") / "data"
    installation = use_demo_installation(data)
    staff = get_actor(demo.STAFF_EMAIL)
    (campaign,) = db.read(campaigns.list_campaigns, staff)
    (round_,) = db.read(signoffs.list_campaign_rounds, staff, campaign_id=campaign.id)
    for email in (demo.FEATURED_EMAILS[1], "izumi@tegaki-guild.example"):
        scenario.approve_round(get_actor(email), round_.id)
    db.run(close_round, staff, round_id=round_.id)
    for email in (demo.OFFICER_EMAIL, "iris@alliance.example")[: round_.officers_needed]:
        officer = get_actor(email)
        digests = {"revision_digest": round_.revision_digest, "frame_digest": round_.frame_digest}
        db.run(countersign_letter, officer, round_id=round_.id, **digests)
    view = issue_letter(staff, round_.letter_id, installation, make_worker(installation))
    assert len(view.editions) == 2
    out = data.parent / "files"
    out.mkdir()
    for edition in view.editions:
        (out / f"letter.{edition.edition}.pdf").write_bytes(installation.files.get(edition.file_digest))
    db.get_database().dispose()
    db.set_database(None)
    return data


def use_demo_installation(data: Path) -> Installation:
    assert run_command(data, "init").returncode == 0
    installation = use_installation(data)
    demo.create_demo_data(datetime.now(UTC), installation)
    return installation


def get_actor(address: str):
    now = datetime.now(UTC)
    seats = db.read(
        lambda session, _actor: [
            seat
            for member_id in [
                None,
                *(member.id for member in list_members(session, system_actor(now))),
            ]
            for seat in list_active_seats(session, member_id)
        ],
        system_actor(now),
    )
    return scenario.actor_for_seat(next(seat for seat in seats if seat.email == address), now)


@pytest.fixture
def writable_copy(issued: Path, tmp_path: Path) -> Path:
    """Return a copy of the ``issued`` data folder that a test may change."""
    shutil.copytree(issued, tmp_path / "data")
    return tmp_path / "data"


def get_letter_path(data: Path, edition: str = "public") -> Path:
    return data.parent / "files" / f"letter.{edition}.pdf"


# --- init -----------------------------------------------------------------------------------------


@pytest.mark.variation
def test_init_gives_the_first_administrator_a_link_that_works_once(tmp_path):
    data = tmp_path / "data"
    result = run_command(
        data, "init", "--admin", "sakura@alliance.example", "--name", "雲野 さくら", PORT="8123"
    )
    assert result.returncode == 0, result.stderr
    assert "The database is up to date." in result.stdout
    (token,) = re.findall(
        r"sakura@alliance\.example .* http://localhost:8123/invitation/(\S+)", result.stdout
    )
    assert len(token) >= 43  # 256 bits
    assert token.encode() not in (data / "rensho.db").read_bytes()

    use_installation(data)
    anonymous = make_actor(at=datetime.now(UTC), person_id="x" * 32)
    anonymous = type(anonymous)(**{**vars(anonymous), "person_id": None, "proof": None})
    accepted = db.run(
        accept_invitation, anonymous, token=token, name="雲野 さくら", password=scenario.PASSWORD
    )
    seat = db.read(lambda session, _actor: load_seat(session, accepted.seat_id), anonymous)
    assert (seat.member_id, Role.administrator in seat.roles) == (None, True)
    with pytest.raises(PortalError):
        db.run(accept_invitation, anonymous, token=token, name="Somebody", password=scenario.PASSWORD)

    second_run = run_command(data, "init", "--admin", "makoto@alliance.example")
    assert second_run.returncode == 1
    assert "/invitation/" not in second_run.stdout
    assert second_run.stderr.strip()
    assert "Traceback" not in second_run.stderr


@pytest.mark.variation
def test_repeated_init_keeps_the_keys_and_rejects_an_invalid_admin_email(tmp_path):
    data = tmp_path / "data"
    first = run_command(data, "init")
    assert re.search(r"^Set up your portal at http://localhost:\d+/setup/\S{43} ", first.stdout, re.MULTILINE)
    keys = {path: path.read_bytes() for path in (data / "keys").iterdir()}
    assert run_command(data, "init").returncode == 0
    assert {path: path.read_bytes() for path in (data / "keys").iterdir()} == keys
    rejected = run_command(data, "init", "--admin", "not an address")
    assert rejected.returncode == 1
    assert "Traceback" not in rejected.stderr


# --- worker ---------------------------------------------------------------------------------------


@pytest.mark.variation
def test_worker_once_sends_due_email_and_exits(tmp_path):
    data = tmp_path / "data"
    assert run_command(data, "worker", "--once").returncode == 2  # no database
    run_command(data, "init")
    use_installation(data)
    db.run(add_message, system_actor(datetime.now(UTC)))
    assert not (data / "outbox").exists()
    result = run_command(data, "worker", "--once")
    assert result.returncode == 0, result.stderr
    (mail,) = (data / "outbox").glob("*.eml")
    assert "To: naoko@takahashi-eizo.example" in mail.read_text()
    assert run_command(data, "worker", "--once").returncode == 0
    assert list((data / "outbox").glob("*.eml")) == [mail]


def add_message(session, actor):
    outbox.enqueue_message(
        session,
        actor,
        key="test:1",
        to="naoko@takahashi-eizo.example",
        language="en",
        template="letters/issued",
        context={
            "reference": "FCA-2026-0001",
            "issue_id": "1" * 32,
            "subject": {"en": "Subject"},
            "member": {"en": "Takahashi Eizo Inc."},
        },
    )


@pytest.mark.integration
def test_a_worker_stops_on_sigterm(tmp_path):
    data = tmp_path / "data"
    run_command(data, "init", "--admin", "aiko@association.example")  # Gives the worker an entry to sign.
    process = subprocess.Popen(
        [sys.executable, "-m", "flask", "--app", "wsgi", "portal", "worker"],
        cwd=ROOT,
        env={**os.environ, "RENSHO_DATA": str(data)},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    try:
        wait_until(lambda: "job" in tables_written(data))
        process.send_signal(signal.SIGTERM)
        assert process.wait(10) == 0, process.stdout.read()
    finally:
        process.kill()
        process.wait()
        process.stdout.close()


def tables_written(data: Path) -> set[str]:
    """Return ``{"job"}`` once the job table has a row, otherwise an empty set."""
    with sqlite3.connect(f"file:{data / 'rensho.db'}?mode=ro", uri=True) as connection:
        return {"job"} if connection.execute("SELECT count(*) FROM job").fetchone()[0] else set()


def wait_until(condition, seconds: float = 30) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.1)


# --- verify ---------------------------------------------------------------------------------------


@pytest.mark.variation
def test_verify_accepts_an_issued_letter_and_rejects_a_copy_with_an_extra_byte(issued, tmp_path):
    for edition in ("addressee", "public"):
        result = run_command(issued, "verify", get_letter_path(issued, edition))
        assert result.returncode == 0, result.stdout + result.stderr
        assert result.stdout.startswith("This file is genuine")
        assert f"edition: {edition}" in result.stdout
    copy = tmp_path / "copy.pdf"
    copy.write_bytes(get_letter_path(issued).read_bytes() + b"\n")
    result = run_command(issued, "verify", copy)
    assert result.returncode == 1
    assert result.stdout.startswith("This is not the file that was issued")
    assert "NO " in result.stdout


@pytest.mark.variation
@pytest.mark.usefixtures("verify_in_process")
def test_verify_json_option_prints_the_verdict_as_json(issued, tmp_path):
    result = run_command(issued, "verify", "--json", get_letter_path(issued))
    assert result.returncode == 0
    verdict = json.loads(result.stdout)
    assert (verdict["genuine"], verdict["finding"]) == (True, "genuine")
    assert {step["outcome"] for step in verdict["steps"]} == {"passed"}
    assert verdict["facts"]["reference"].startswith("FCA-2")
    (tmp_path / "other.txt").write_text("Dear Sir or Madam")
    result = run_command(issued, "verify", "--json", tmp_path / "other.txt")
    assert result.returncode == 1
    assert json.loads(result.stdout)["finding"] == "unknown"


@pytest.mark.variation
@pytest.mark.usefixtures("verify_in_process")
def test_verify_prints_japanese_in_a_japanese_locale(issued):
    result = run_command(issued, "verify", get_letter_path(issued), LANG="ja_JP.UTF-8")
    assert result.returncode == 0
    assert re.match(r"[ぁ-んァ-ヶ一-龠]", result.stdout)


def test_verify_exits_with_2_for_a_missing_file_or_database(tmp_path):
    letter = tmp_path / "letter.pdf"
    letter.write_bytes(b"%PDF-1.7")
    result = run_command(tmp_path / "data", "verify", tmp_path / "nowhere.pdf")
    assert (result.returncode, result.stderr) == (2, f"File not found: {tmp_path / 'nowhere.pdf'}\n")
    result = run_command(tmp_path / "data", "verify", tmp_path)
    assert result.returncode == 2
    result = run_command(tmp_path / "data", "verify", letter)
    assert result.returncode == 2
    assert NO_DATABASE_MESSAGE in result.stderr
    assert "--offline" in result.stderr
    for option in ("--key", "--cert", "--proof"):
        result = run_command(tmp_path / "data", "verify", "--offline", option, tmp_path / "nowhere", letter)
        assert (result.returncode, "nowhere" in result.stderr) == (2, True)


@pytest.mark.integration
@pytest.mark.usefixtures("verify_in_process")
def test_verify_offline_needs_key_certificate_and_proof(tmp_path):
    inputs = write_inputs(tmp_path)
    assert rehearse(inputs)
    letter, data = inputs.out / "letter.public.pdf", tmp_path / "data"
    all_options = [
        "--key",
        inputs.out / "log.vkey",
        "--cert",
        inputs.out / "seal.pem",
        "--proof",
        inputs.out / "letter.public.tlog-proof",
    ]
    assert run_command(data, "verify", "--offline", *all_options, letter).returncode == 0
    for omitted in (0, 2, 4):
        result = run_command(
            data, "verify", "--offline", *all_options[:omitted], *all_options[omitted + 2 :], letter
        )
        assert result.returncode == 1
        assert result.stdout.startswith("There is no evidence" if omitted == 2 else "This file has the")
    # A file that is not a key, certificate or proof fails verification without a traceback.
    for index in (1, 3, 5):
        invalid_options = [*all_options[:index], letter, *all_options[index + 1 :]]
        result = run_command(data, "verify", "--offline", *invalid_options, letter)
        assert result.returncode == 1, result
        assert "Traceback" not in result.stderr
        assert not result.stdout.startswith("This file is genuine")
    copy = tmp_path / "copy.pdf"
    copy.write_bytes(letter.read_bytes().replace(b"/Reason", b"/reason", 1))
    result = verify_offline(data, copy, inputs.out, "public")
    assert (result.returncode, result.stdout.startswith("This is not the file that was issued")) == (1, True)


# --- doctor ---------------------------------------------------------------------------------------


@pytest.mark.variation
def test_doctor_reports_no_errors_for_a_healthy_installation(issued, tmp_path):
    assert run_command(tmp_path / "none", "doctor").returncode == 2
    result = run_command(issued, "doctor")
    assert result.returncode == 0, result.stdout + result.stderr
    assert "BAD" not in result.stdout
    assert re.search(r"^ok  The log is intact \(\d+ entries\)\.$", result.stdout, re.MULTILINE)


@pytest.mark.variation
def test_doctor_warns_about_demo_accounts(issued, tmp_path):
    assert re.search(
        f"^Warning: These demo accounts .*{demo.STAFF_EMAIL}",
        run_command(issued, "doctor").stdout,
        re.MULTILINE,
    )
    run_command(tmp_path, "init")
    assert "demo accounts" not in run_command(tmp_path, "doctor").stdout


def change_a_log_row(data: Path) -> None:
    """Edit a log entry as someone with database access could: the triggers can be dropped."""
    with sqlite3.connect(data / "rensho.db") as connection:
        for (trigger,) in connection.execute(
            "SELECT name FROM sqlite_master WHERE type = 'trigger' AND tbl_name = 'log_entry'"
        ).fetchall():
            connection.execute(f"DROP TRIGGER {trigger}")
        entry = connection.execute(
            "SELECT entry FROM log_entry WHERE kind = 'letters:letter:issued'"
        ).fetchone()[0]
        changed = entry.replace(b'"rehearsal":false', b'"rehearsal":true ')
        assert changed != entry
        connection.execute("UPDATE log_entry SET entry = ? WHERE kind = 'letters:letter:issued'", (changed,))
    connection.close()


def test_doctor_finds_a_changed_log_row(writable_copy):
    change_a_log_row(writable_copy)
    result = run_command(writable_copy, "doctor")
    assert result.returncode == 1, result.stdout + result.stderr
    assert result.stdout.count("BAD") >= 1
    assert "The log is intact" not in result.stdout
    assert "All stored files are present" in result.stdout


@pytest.mark.integration
@pytest.mark.parametrize("damage", ["missing", "damaged"])
def test_doctor_finds_a_missing_or_damaged_registered_file(writable_copy, damage):
    stored = next(
        path
        for path in (writable_copy / "files").rglob("*")
        if path.is_file() and path.read_bytes()[:5] == b"%PDF-"
    )
    if damage == "missing":
        stored.unlink()
    else:
        stored.chmod(0o644)
        stored.write_bytes(stored.read_bytes()[:-1])
    result = run_command(writable_copy, "doctor")
    assert result.returncode == 1
    assert re.search(r"^BAD sha256:[0-9a-f]{64}: .*(missing|damaged)", result.stdout, re.MULTILINE), (
        result.stdout
    )
    assert "The log is intact" in result.stdout


# --- up -------------------------------------------------------------------------------------------


@pytest.mark.integration
def test_up_serves_requests_stops_on_interrupt_and_keeps_data_across_restarts(tmp_path):
    data = tmp_path / "data"
    with running_portal(data, demo=True) as first:
        assert urlopen(f"{first.url}/healthz", timeout=5).read() == b"ok\n"
        with urlopen(f"{first.url.replace('localhost', '127.0.0.1')}/", timeout=5) as page:
            assert page.status == 200
        assert first.output.startswith(f"Data folder: {data}\nDatabase: {data / 'rensho.db'}\n")
        assert f"Choose a demo user at {first.url}/sign-in" in first.output
        wait_until(lambda: not count_pending_announcements(data))
        # The kernel may give Ctrl-C to any thread. On Linux, a thread's ID makes it prefer that one.
        threads = [int(path.name) for path in Path(f"/proc/{first.pid}/task").glob("*")]
        os.kill(min(set(threads) - {first.pid}, default=first.pid), signal.SIGINT)
        wait_until(lambda: "Stopping…" in (tmp_path / "data.log").read_text())
    use_installation(data)
    db.run(add_message, system_actor(datetime.now(UTC)))
    before = count_rows(data)
    db.get_database().dispose()

    with running_portal(data, demo=True) as second:
        assert second.output.replace(second.url, "") == first.output.replace(first.url, "")
        wait_until(
            lambda: any("FCA-2026-0001" in mail.read_text() for mail in (data / "outbox").glob("*.eml"))
        )
    after = count_rows(data)
    assert after == before


def test_up_refuses_to_add_the_demo_to_a_real_installation(tmp_path):
    run_command(tmp_path, "init", "--admin", "secretary@association.example")
    result = run_command(tmp_path, "up", RENSHO_DEMO="yes", PORT=str(free_port()))
    assert result.returncode == 1
    assert result.stderr.startswith(f"The demo cannot run because {tmp_path}")
    assert count_rows(tmp_path)["member"] == 0


def count_pending_announcements(data: Path) -> int:
    """Count the jobs that have yet to send emails about the demo's comments and its reply."""
    with sqlite3.connect(f"file:{data / 'rensho.db'}?mode=ro", uri=True) as connection:
        return connection.execute(
            "SELECT count(*) FROM job WHERE kind IN (?, ?) AND state != 'done'",
            [DIGEST_JOB, "correspondence.announce_replies"],
        ).fetchone()[0]


def count_rows(data: Path) -> dict[str, int]:
    with sqlite3.connect(f"file:{data / 'rensho.db'}?mode=ro", uri=True) as connection:
        return {
            name: connection.execute(f"SELECT count(*) FROM {name}").fetchone()[0]
            for name in ("member", "person", "seat", "campaign", "letter", "round", "signoff", "message")
        }


@pytest.mark.parametrize(
    "occupant", ["silent", pytest.param("another portal", marks=pytest.mark.integration)]
)
def test_up_reports_a_port_that_is_already_in_use(tmp_path, occupant):
    if occupant == "silent":
        with socket.socket() as listener:
            listener.bind(("127.0.0.1", 0))
            listener.listen()
            result = run_up(tmp_path / "data", listener.getsockname()[1])
    else:
        with running_portal(tmp_path / "first", fast=True) as running:
            result = run_up(tmp_path / "data", int(running.url.rpartition(":")[2]))
    assert result.returncode == 1
    assert re.search(r"^Port \d+ is unavailable .* PORT=\d+$", result.stderr, re.MULTILINE)
    assert "Traceback" not in result.stderr
    assert "Rensho is running at" not in result.stdout


def run_up(data: Path, port: int) -> subprocess.CompletedProcess:
    return run_command(data, "up", PORT=str(port))
