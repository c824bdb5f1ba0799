"""The ZIP bundle of a letter, and progress reporting during sealing."""

import io
import json
import zipfile
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from hypothesis import given
from hypothesis import strategies as st
from pyhanko.pdf_utils.reader import PdfFileReader

from portal import app, db
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, NotFound
from portal.core.permissions import Role
from portal.evidence import service as evidence
from portal.letters import service as letters
from portal.letters.bundles import archive as bundle_archive
from portal.letters.bundles import tasks as bundle_tasks
from portal.letters.issuance import service as issuance
from portal.notifications import delivery, mailer
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.receipts.verification import verify_logged
from portal.tasks import service as tasks
from portal.tasks.service import TaskState
from tests.conftest import make_act
from tests.letters.world import open_test_installation

AT = datetime(2026, 11, 20, 9, 41, 7, tzinfo=UTC)


def ignore_progress(_done: int, _total: int) -> None: ...


# --- ZIP building - -------------------------------------------------------------------------------

names = st.text(st.sampled_from("ab/-._0"), min_size=1, max_size=12)


@given(st.dictionaries(names, st.binary(max_size=50), max_size=8), st.randoms())
def test_zip_is_identical_for_any_order_of_input_files(files, random):
    shuffled = list(files.items())
    random.shuffle(shuffled)
    first = bundle_archive.build_zip(
        {key: lambda data=data: data for key, data in files.items()}, AT, ignore_progress
    )
    second = bundle_archive.build_zip(
        {key: lambda data=data: data for key, data in shuffled}, AT, ignore_progress
    )
    assert first == second
    with zipfile.ZipFile(io.BytesIO(first)) as archive:
        assert archive.testzip() is None
        assert archive.namelist() == sorted(files)
        assert {entry.date_time for entry in archive.infolist()} <= {(2026, 11, 20, 9, 41, 6)}
        assert {entry.compress_type for entry in archive.infolist()} <= {zipfile.ZIP_STORED}


@pytest.mark.parametrize(
    ("typed", "safe"),
    [
        ("../../etc/passwd", "etc-passwd"),
        ("001-Takahashi Eizo Inc.", "001-Takahashi-Eizo-Inc"),
        ("002-髙橋映像", "002"),
        ("CON\x00.txt", "CON-.txt"),
        ("a" * 300, "a" * 60),
    ],
)
@pytest.mark.asvs("5.3.2")
def test_bundle_file_names_are_sanitized(typed, safe):
    assert bundle_archive.sanitize_file_name(typed) == safe


@pytest.mark.parametrize(
    ("name", "extension"),
    [("shot.PNG", ".png"), ("a.tar.gz", ".gz"), ("x./../y", ""), ("x.p ng", ""), ("", "")],
)
def test_file_extension_is_lowercased_or_dropped_if_unsafe(name, extension):
    assert bundle_archive.get_safe_extension(name) == extension


# --- from a letter --------------------------------------------------------------------------------


@pytest.fixture
def house(tmp_path):
    house = open_test_installation(tmp_path / "house")
    mailer.configure_mailer(delivery.create_mailer(house.settings))
    return house


@pytest.fixture
def reserved(database, stage_of, house):
    """Return a scenario and its letter, which is numbered but not yet sealed."""
    stage = stage_of(3, officers=1)
    for exhibit in db.read(evidence.list_exhibits, stage.staff, campaign_id=stage.campaign_id):
        house.files.put(str(exhibit.number).encode())  # the content that the scenario's digests refer to
    stage.open("2/3")
    stage.carry(0, 1)
    stage.countersign()
    issue = db.run(issuance.reserve_issue, stage.staff, letter_id=stage.letter_id, house=house)
    return stage, issue


def get_seal_task(issue) -> tasks.TaskView:
    task = db.read(
        lambda s, _a: tasks.find_task_by_key(s, issuance.get_seal_job_key(issue.id)), make_act(Role.auditor)
    )
    assert task is not None
    return task


@pytest.mark.integration
def test_sealing_task_reports_progress_and_links_to_the_letter(reserved, house, monkeypatch):
    stage, issue = reserved
    assert (get_seal_task(issue).state, get_seal_task(issue).percent) == (TaskState.waiting, 0)
    snapshots = []

    def slow(*args, **kwargs):
        snapshots.append(get_seal_task(issue))
        return sealing(*args, **kwargs)

    sealing = issuance.seal_pdf
    monkeypatch.setattr(issuance, "seal_pdf", slow)
    monkeypatch.setattr("portal.tasks.runner.PROGRESS_INTERVAL", 0)
    app.make_worker(house).drain(stage.staff.at)
    assert [(item.state, item.step) for item in snapshots] == [(TaskState.running, 1), (TaskState.running, 3)]
    assert [item.percent for item in snapshots] == [27, 72]
    assert get_seal_task(issue).state is TaskState.done
    assert issue.reference in str(get_seal_task(issue).said)
    assert db.read(tasks.list_own_tasks, stage.staff)[0].onward.path == f"/issues/{issue.id}"


@pytest.mark.integration
def test_staff_bundle_is_complete_and_reproducible(reserved, house):
    stage, issue = reserved
    worker = app.make_worker(house)
    with pytest.raises(Conflict):
        db.run(bundle_tasks.enqueue_bundle, stage.staff, issue_id=issue.id)
    worker.drain(stage.staff.at)
    bundles = [build_bundle(stage.staff, issue, worker, house) for _ in range(2)]
    assert bundles[0] == bundles[1]
    with zipfile.ZipFile(io.BytesIO(bundles[0])) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    issued = db.read(letters.get_issue, stage.staff, issue.id)
    for view in issued.editions:
        name = view.edition
        assert digest_bytes(files[f"{name}/letter.{name}.pdf"]) == view.file_digest
        assert digest_bytes(files[f"{name}/schedule.{name}.csv"]) == view.schedule_digest
        (seal,) = PdfFileReader(io.BytesIO(files[f"{name}/letter.{name}.pdf"])).embedded_signatures
        assert "countersigned by Officer 0" in seal.sig_object["/Reason"]
        projection = db.read(letters.get_edition, stage.staff, issue_id=issue.id, name=name)[1]
        assert json.loads(files[f"{name}/record.{name}.json"]) == projection
    receipts = [json.loads(data) for name, data in files.items() if name.startswith("association/receipts/")]
    assert len(receipts) == 2
    assert all(verify_logged(item, house.log_key.vkey) for item in receipts)
    assert files["association/certificate.pdf"].startswith(b"%PDF")
    assert files["checking/log.vkey"].decode().strip() == house.log_key.vkey
    assert b"BEGIN CERTIFICATE" in files["checking/seal.pem"]
    readme = files["README.txt"].decode()
    for name in files.keys() - {"README.txt"}:
        assert readme.count(name) >= 2, name  # in English and in Japanese
        assert digest_bytes(files[name]) in readme
    assert "Share it only with the recipient." in readme
    assert "書簡の検証方法" in readme


def build_bundle(staff, issue, worker, house) -> bytes:
    task_id = db.run(bundle_tasks.enqueue_bundle, staff, issue_id=issue.id)
    worker.drain(staff.at + timedelta(seconds=1))
    file = db.read(tasks.get_task_file, staff, errand_id=task_id)
    assert file.name == f"{issue.reference}.zip"
    return house.passing.get(file.digest)


def test_member_bundle_has_the_public_edition_and_only_its_own_receipt(reserved, house):
    stage, issue = reserved
    worker = app.make_worker(house)
    worker.drain(stage.staff.at)
    member = stage.signatories[stage.member_ids[0]]
    with zipfile.ZipFile(io.BytesIO(build_bundle(member, issue, worker, house))) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    assert {name.partition("/")[0] for name in files} == {
        "README.txt",
        "public",
        "checking",
        "exhibits",
        "own",
    }
    (receipt,) = [
        json.loads(data) for name, data in files.items() if name.startswith("own/") and name.endswith("json")
    ]
    assert verify_receipt(receipt.get("receipt", receipt))
    everything = b"".join(files.values())
    assert stage.member_ids[0].encode() in everything
    assert stage.member_ids[1].encode() not in everything, "of another company"


@pytest.mark.integration
def test_bundles_hold_the_exhibits_that_the_vote_froze(database, stage_of, house):
    stage = stage_of(3, officers=1)
    exhibits = db.read(evidence.list_exhibits, stage.staff, campaign_id=stage.campaign_id)
    for exhibit in exhibits:
        house.files.put(str(exhibit.number).encode())
    db.run(evidence.edit_exhibit, stage.staff, exhibit_id=exhibits[0].id, addressee_only=True)
    stage.open("2/3")
    db.run(evidence.remove_exhibit, stage.staff, exhibit_id=exhibits[1].id)
    db.run(evidence.edit_exhibit, stage.staff, exhibit_id=exhibits[0].id, addressee_only=False)
    stage.carry(0, 1)
    stage.countersign()
    issue = db.run(issuance.reserve_issue, stage.staff, letter_id=stage.letter_id, house=house)
    app.make_worker(house).drain(stage.staff.at)

    def list_files(act):
        *_, paths = db.read(bundle_tasks.collect_bundle_files, act, issue_id=issue.id, house=house)
        return [fetch().decode() for path, fetch in paths.items() if "exhibits/" in path]

    numbers = [str(exhibit.number) for exhibit in exhibits]
    assert list_files(stage.staff) == numbers
    assert list_files(stage.signatories[stage.member_ids[0]]) == numbers[1:]


@pytest.mark.integration
def test_member_outside_the_vote_cannot_request_a_bundle(reserved, house):
    stage, issue = reserved
    app.make_worker(house).drain(stage.staff.at)
    outsider = replace(stage.signatories[stage.member_ids[0]], member_id="f" * 32)
    with pytest.raises(NotFound):
        db.run(bundle_tasks.enqueue_bundle, outsider, issue_id=issue.id)


@pytest.mark.integration
def test_shared_addressee_edition_is_available_only_to_signers(reserved, house):
    stage, issue = reserved
    worker = app.make_worker(house)
    worker.drain(stage.staff.at)
    signed, _, non_signer = stage.signatories.values()
    with db.transaction() as session:
        allowed = json.dumps({"members_get_addressee_edition": True})
        session.execute(sa.text("UPDATE association SET settings = :allowed"), {"allowed": allowed})
    assert db.read(letters.get_edition, signed, issue_id=issue.id, name="addressee")
    with pytest.raises(NotFound):
        db.read(letters.get_edition, non_signer, issue_id=issue.id, name="addressee")
    assert b"letter.addressee.pdf" not in build_bundle(non_signer, issue, worker, house)
