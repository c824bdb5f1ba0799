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
from portal.letters.issuance.passages import get_exhibit_target
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.receipts.verification import verify_logged
from portal.tasks import service as tasks
from portal.tasks.dto import TaskView
from portal.tasks.models import TaskState
from tests.support.actors import make_actor

AT = datetime(2026, 11, 20, 9, 41, 7, tzinfo=UTC)


def ignore_progress(_done: int, _total: int) -> None: ...


# --- ZIP building ---------------------------------------------------------------------------------

names = st.text(st.sampled_from("ab/-._0"), min_size=1, max_size=12)


@pytest.mark.variation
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


# --- bundles of a letter --------------------------------------------------------------------------


@pytest.fixture
def reserved(database, make_scenario, installation):
    """Return a scenario and its letter, which is numbered but not yet sealed."""
    scenario = make_scenario(3, officers=1)
    for exhibit in db.read(evidence.list_exhibits, scenario.staff, campaign_id=scenario.campaign_id):
        installation.files.put(
            str(exhibit.number).encode()
        )  # the content that the scenario's digests refer to
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    issue = scenario.reserve(installation)
    return scenario, issue


def get_seal_task(issue) -> TaskView:
    task = db.read(
        lambda s, _a: tasks.find_task_by_key(s, issuance.get_seal_job_key(issue.id)), make_actor(Role.auditor)
    )
    assert task is not None
    return task


@pytest.mark.integration
def test_sealing_task_reports_progress_and_links_to_the_letter(reserved, installation, monkeypatch):
    scenario, issue = reserved
    assert (get_seal_task(issue).state, get_seal_task(issue).percent) == (TaskState.waiting, 0)
    snapshots = []

    def record_then_seal(*args, **kwargs):
        snapshots.append(get_seal_task(issue))
        return real_seal_pdf(*args, **kwargs)

    real_seal_pdf = issuance.seal_pdf
    monkeypatch.setattr(issuance, "seal_pdf", record_then_seal)
    monkeypatch.setattr("portal.tasks.runner.PROGRESS_INTERVAL", 0)
    app.make_worker(installation).drain(scenario.staff.at)
    assert [(item.state, item.step) for item in snapshots] == [(TaskState.running, 1), (TaskState.running, 3)]
    assert [item.percent for item in snapshots] == [27, 72]
    assert get_seal_task(issue).state is TaskState.done
    assert issue.reference in str(get_seal_task(issue).message)
    assert db.read(tasks.list_own_tasks, scenario.staff)[0].onward.path == f"/issues/{issue.id}"


@pytest.mark.integration
def test_staff_bundle_is_complete_and_reproducible(reserved, installation):
    scenario, issue = reserved
    worker = app.make_worker(installation)
    with pytest.raises(Conflict):
        db.run(bundle_tasks.enqueue_bundle, scenario.staff, issue_id=issue.id)
    worker.drain(scenario.staff.at)
    bundles = [build_bundle(scenario.staff, issue, worker, installation) for _ in range(2)]
    assert bundles[0] == bundles[1]
    with zipfile.ZipFile(io.BytesIO(bundles[0])) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    issued = db.read(letters.get_issue, scenario.staff, issue.id)
    for view in issued.editions:
        name = view.edition
        assert digest_bytes(files[f"{name}/letter.{name}.pdf"]) == view.file_digest
        assert digest_bytes(files[f"{name}/schedule.{name}.csv"]) == view.schedule_digest
        (seal,) = PdfFileReader(io.BytesIO(files[f"{name}/letter.{name}.pdf"])).embedded_signatures
        assert "countersigned by Officer 0" in seal.sig_object["/Reason"]
        projection = db.read(letters.get_edition, scenario.staff, issue_id=issue.id, name=name)[1]
        assert json.loads(files[f"{name}/record.{name}.json"]) == projection
    receipts = [json.loads(data) for name, data in files.items() if name.startswith("association/receipts/")]
    assert len(receipts) == 2
    assert all(verify_logged(item, installation.log_key.vkey) for item in receipts)
    assert files["association/certificate.pdf"].startswith(b"%PDF")
    assert files["checking/log.vkey"].decode().strip() == installation.log_key.vkey
    assert b"BEGIN CERTIFICATE" in files["checking/seal.pem"]
    readme = files["README.txt"].decode()
    for name in files.keys() - {"README.txt"}:
        assert readme.count(name) >= 2, name  # in English and in Japanese
        assert digest_bytes(files[name]) in readme
    assert "Share it only with the recipient." in readme
    assert "書簡の検証方法" in readme


def build_bundle(staff, issue, worker, installation) -> bytes:
    task_id = db.run(bundle_tasks.enqueue_bundle, staff, issue_id=issue.id)
    worker.drain(staff.at + timedelta(seconds=1))
    file = db.read(tasks.get_task_file, staff, task_id=task_id)
    assert file.name == f"{issue.reference}.zip"
    return installation.passing.get(file.digest)


@pytest.mark.integration
def test_member_bundle_has_the_public_edition_and_only_its_own_receipt(reserved, installation):
    scenario, issue = reserved
    worker = app.make_worker(installation)
    worker.drain(scenario.staff.at)
    member = scenario.signatories[scenario.member_ids[0]]
    with zipfile.ZipFile(io.BytesIO(build_bundle(member, issue, worker, installation))) as archive:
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
    assert b"any that your company supplied" in files["README.txt"]
    assert b"freely" not in files["README.txt"]
    everything = b"".join(files.values())
    assert scenario.member_ids[0].encode() in everything
    assert scenario.member_ids[1].encode() not in everything, "of another company"


@pytest.mark.integration
def test_bundle_exhibits_ignore_changes_made_after_the_round_opened(database, make_scenario, installation):
    scenario = make_scenario(3, officers=1)
    exhibits = db.read(evidence.list_exhibits, scenario.staff, campaign_id=scenario.campaign_id)
    for exhibit in exhibits:
        installation.files.put(str(exhibit.number).encode())
    db.run(evidence.edit_exhibit, scenario.staff, exhibit_id=exhibits[0].id, addressee_only=True)
    scenario.open("2/3")
    db.run(evidence.remove_exhibit, scenario.staff, exhibit_id=exhibits[1].id)
    db.run(evidence.edit_exhibit, scenario.staff, exhibit_id=exhibits[0].id, addressee_only=False)
    scenario.carry(0, 1)
    scenario.countersign()
    issue = scenario.reserve(installation, keep=[get_exhibit_target(exhibits[1].number)])
    app.make_worker(installation).drain(scenario.staff.at)

    def list_files(actor):
        *_, paths = db.read(
            bundle_tasks.collect_bundle_files, actor, issue_id=issue.id, installation=installation
        )
        return [fetch().decode() for path, fetch in paths.items() if "exhibits/" in path]

    numbers = [str(exhibit.number) for exhibit in exhibits]
    assert list_files(scenario.staff) == numbers
    assert list_files(scenario.signatories[scenario.member_ids[0]]) == numbers[1:]


@pytest.mark.integration
def test_member_outside_the_vote_cannot_request_a_bundle(reserved, installation):
    scenario, issue = reserved
    app.make_worker(installation).drain(scenario.staff.at)
    outsider = replace(scenario.signatories[scenario.member_ids[0]], member_id="f" * 32)
    with pytest.raises(NotFound):
        db.run(bundle_tasks.enqueue_bundle, outsider, issue_id=issue.id)


def test_shared_addressee_edition_is_available_only_to_signers(reserved, installation):
    scenario, issue = reserved
    worker = app.make_worker(installation)
    worker.drain(scenario.staff.at)
    db.run(letters.publish_issue, scenario.staff, issue_id=issue.id, confirmed=True)
    signer, _, non_signer = scenario.signatories.values()
    with db.transaction() as session:
        settings_json = json.dumps({"members_get_addressee_edition": True})
        session.execute(sa.text("UPDATE association SET settings = :allowed"), {"allowed": settings_json})
    assert db.read(letters.get_edition, signer, issue_id=issue.id, name="addressee")
    with pytest.raises(NotFound):
        db.read(letters.get_edition, non_signer, issue_id=issue.id, name="addressee")
    assert b"letter.addressee.pdf" not in build_bundle(non_signer, issue, worker, installation)


@pytest.mark.parametrize("extension", ["pdf", "json", "proof.json"])
def test_readme_describes_the_second_receipt_of_a_merged_member(extension):
    path = f"own/receipt-2.{extension}"
    readme = bundle_archive.build_readme("FCA-2026-0001", {path: digest_bytes(b"")}, rehearsal=False).decode()
    assert "receipt" in readme.split(f"{path}\n")[1].splitlines()[0]
