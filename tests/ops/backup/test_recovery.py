"""Recovery from a backup that is older than the log, and continued use afterwards."""

import json
import re
import shutil
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from io import BytesIO
from pathlib import Path
from unittest.mock import Mock

import pytest
import sqlalchemy as sa
from lxml import html

from portal import app, db
from portal.api.webhooks import delivery as webhook_delivery
from portal.api.webhooks import service as webhooks
from portal.audit import integrity, keys, log, recovery
from portal.audit.commitment import KEY_CHANGED
from portal.campaigns.participation import answer_invitation
from portal.core.errors import Conflict, PortalError, ValidationError
from portal.core.permissions import Role
from portal.identity.mfa import service as mfa
from portal.identity.mfa import totp
from portal.identity.mfa import verification as mfa_verification
from portal.letters import embargo
from portal.letters import service as letters
from portal.letters.installation import Installation, open_installation
from portal.letters.issuance import archive
from portal.letters.issuance import service as issuance
from portal.letters.preflight import service as preflight
from portal.letters.seal.signer import load_sealer
from portal.letters.verification import service as verification
from portal.notifications import delivery, mailer, outbox
from portal.ops.backup import create, restore
from portal.ops.backup import recovery as backup_recovery
from portal.ops.settings import changes, seals
from portal.ops.settings.service import use_stored_settings
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.verification import verify_logged
from portal.signoffs.requests import links
from portal.signoffs.rounds import closing
from tests.letters.authorities import FakeAuthorities
from tests.support.actors import system_now
from tests.support.app import client_of
from tests.support.client import read_form, submit
from tests.support.databases import stamp_revision
from tests.support.issuing import carry_and_issue
from tests.support.members.invitations import invite
from tests.support.notifications.queue import enqueue_mail
from tests.support.ops.recovery import PASSPHRASE, back_up, recover
from tests.support.ops.seals import PASSPHRASE as SEAL_PASSPHRASE
from tests.support.ops.seals import install_seal, make_certificate_file
from tests.support.scenario import create_test_campaign
from tests.support.sessions import bypass_step_up
from tests.support.signoffs import requests
from tests.support.verification import bypass_sandbox, change_rendering, verify_bytes

BASE_URL = "https://portal.association.example"
sqlite_only = pytest.mark.parametrize("database", ["sqlite"], indirect=True)


@dataclass
class IssuedLetter:
    """The files that a recipient keeps."""

    reference: str
    pdf: bytes
    proof: str
    vkey: str
    certificate: str

    def verifies_offline(self) -> bool:
        return verify_bytes(
            self.pdf, certificate_pem=self.certificate, log_vkey=self.vkey, proof_text=self.proof
        ).genuine


def query(sql: str) -> list:
    return db.read(lambda session, _actor: list(session.scalars(sa.text(sql))), system_now())


def download(scenario, installation: Installation, letter_id: str) -> IssuedLetter:
    db.run(log.sign_checkpoint, system_now(), key=installation.log_key)
    issued = db.read(lambda session, _actor: letters.find_letter_issue(session, letter_id), scenario.staff)
    edition = issued.editions[0]
    proof = db.read(lambda session, _actor: verification.get_log_proof(session, issued.id), scenario.staff)
    pdf = installation.files.get(edition.file_digest)
    return IssuedLetter(
        issued.reference, pdf, proof, edition.projection["log"]["vkey"], installation.sealer.pem()
    )


def open_next_vote(scenario) -> None:
    scenario.campaign_id, scenario.letter_id = db.run(
        create_test_campaign, scenario.staff, member_ids=scenario.member_ids
    )
    for member_id in scenario.member_ids:
        arguments = {"campaign_id": scenario.campaign_id, "member_id": member_id, "join": True}
        db.run(answer_invitation, system_now(), **arguments)
    scenario.publish("First version.")
    scenario.open(deadline=scenario.staff.at + timedelta(days=2))


def assert_log_is_intact(installation: Installation) -> None:
    db.run(log.sign_checkpoint, system_now(), key=installation.log_key)
    assert (
        db.read(
            lambda session, _actor: integrity.verify_log(session, installation.log_key), system_now()
        ).problems
        == ()
    )


def with_keys_of(installation: Installation, target: Installation) -> Installation:
    """Replace the keys of *target* with those of *installation*, and reopen *target*."""
    shutil.rmtree(target.settings.keys_dir)
    shutil.copytree(installation.settings.keys_dir, target.settings.keys_dir)
    return open_installation(target.settings)


def open_client(installation: Installation):
    url = f"sqlite:///{installation.settings.data_dir}/rensho.db"
    return app.create_app(replace(installation.settings, database_url=url)).test_client()


def sign_in(installation: Installation, actor):
    db.get_database().dispose()
    local = replace(installation, settings=replace(installation.settings, base_url="http://localhost"))
    return client_of(open_client(local).application, actor)


@pytest.fixture
def open_scenario(database, make_scenario):
    """Return a scenario with a vote that ends in two days."""
    scenario = make_scenario(3, officers=1, at=datetime.now(UTC))
    scenario.open(deadline=scenario.staff.at + timedelta(days=2))
    return scenario


@pytest.mark.both_databases
@pytest.mark.integration
def test_recovery_after_disk_loss_issues_new_letters_and_old_ones_verify(
    database, open_scenario, installation, create_migrated_installation, tmp_path
):
    carry_and_issue(open_scenario, installation)
    first_letter_id = open_scenario.letter_id
    old_letter = download(open_scenario, installation, first_letter_id)
    issue_id = db.read(
        lambda session, _actor: letters.find_letter_issue(session, first_letter_id).id, system_now()
    )
    db.run(
        embargo.set_embargo,
        open_scenario.staff,
        issue_id=issue_id,
        until=system_now(hours=1).at,
        confirmed=True,
    )
    open_next_vote(open_scenario)
    backup = back_up(database, installation, tmp_path / "night.zip")
    carry_and_issue(open_scenario, installation)
    lost = download(open_scenario, installation, open_scenario.letter_id)
    lost_signoff = query("SELECT id FROM signoff ORDER BY id DESC")[0]
    receipt = db.read(
        signoffs.get_proof_document,
        open_scenario.staff,
        signoff_id=str(lost_signoff),
        vkey=installation.log_key.vkey,
    )
    checkpoint = installation.log_key.memory.read_text()
    shutil.rmtree(installation.settings.data_dir)

    result = recover(
        backup,
        create_migrated_installation("sqlite" if database.is_sqlite else "postgres"),
        newest=checkpoint,
    )
    new = open_installation(result.installation.settings)
    assert new.log_key.origin != installation.log_key.origin
    assert result.recovery.former[0].checkpoint == checkpoint
    assert result.recovery.lost_entries > 3
    assert result.unscheduled == (old_letter.reference,)
    assert (result.votes, len(query("SELECT id FROM signoff"))) == (1, 3)
    assert len(query("SELECT id FROM message WHERE template = 'signoffs/recovered'")) == 3
    findings = db.read(
        preflight.check_round, open_scenario.staff, round_id=open_scenario.now().id, installation=new
    )
    assert "recovery" in {finding.code for finding in findings}

    carry_and_issue(open_scenario, new)
    new_letter = download(open_scenario, new, open_scenario.letter_id)
    assert new_letter.reference == lost.reference.replace("-0002", f"-{result.recovery.series}-0002")
    assert new_letter.vkey == new.log_key.vkey
    assert all(letter.verifies_offline() for letter in (old_letter, lost, new_letter))
    assert download(open_scenario, new, first_letter_id).verifies_offline()
    assert verify_logged(receipt, result.recovery.former[0].vkeys[0])
    assert_log_is_intact(new)

    assert verification.check_upload(old_letter.pdf, installation=new).genuine
    (tmp_path / "lost.pdf").write_bytes(lost.pdf)
    verdict = verification.check_file(tmp_path / "lost.pdf", installation=new, proof=lost.proof).verdict
    assert (verdict.finding, verdict.failed) == ("record_lost", ())
    assert "issued this letter" in verdict.message.render("en")
    if database.is_sqlite:
        verdict = verification.check_upload(lost.pdf, installation=new).verdict
        assert "cannot confirm that it was issued" in verdict.message.render("en")
        assert verification.check_upload(lost.pdf + b"\n%x", installation=new).verdict.finding == "altered"


@pytest.mark.integration
@sqlite_only
def test_recovery_keeps_an_overdue_vote_open_and_pages_report_the_log_gap(
    database, open_scenario, installation, create_migrated_installation, tmp_path
):
    backup = back_up(database, installation, tmp_path / "night.zip")
    result = recover(backup, create_migrated_installation("sqlite"), system_now(days=3))
    closing.close_due_rounds(system_now(days=7))
    assert open_scenario.now().state == "open"
    assert query("SELECT id FROM message WHERE template = 'recovered'")

    client = open_client(result.installation)
    pages = {
        path: client.get(BASE_URL + path + "?lang=en").text for path in ("/log", "/verify/FCA-2026-0009")
    }
    assert all("have been lost" in page for page in pages.values())
    assert installation.log_key.vkey in pages["/log"]
    assert "reference number was not found" not in pages["/verify/FCA-2026-0009"]
    (gap,) = client.get(BASE_URL + "/api/v1/log/checkpoint").json["gaps"]
    assert gap["former"][0]["vkeys"] == [installation.log_key.vkey]
    entry = json.loads(client.get(f"{BASE_URL}/log/entry/{gap['position']}").data)
    assert entry["payload"]["backup"]["size"] == gap["position"]
    db.get_database().dispose()


@pytest.mark.integration
@sqlite_only
def test_recovery_voids_a_reference_number_that_was_being_sealed(
    database, open_scenario, installation, create_migrated_installation, tmp_path
):
    for number in range(1, 10):
        installation.files.put(str(number).encode())
    open_scenario.carry()
    open_scenario.countersign()
    reserved = db.run(
        issuance.reserve_issue,
        open_scenario.staff,
        letter_id=open_scenario.letter_id,
        installation=installation,
        accept_empty_annex=True,
    )
    result = recover(
        back_up(database, installation, tmp_path / "night.zip"), create_migrated_installation("sqlite")
    )
    issuance.seal_issue(system_now(), issue_id=reserved.id, installation=result.installation)
    assert result.recovery.unsealed == (reserved.reference,)
    assert query("SELECT state FROM letter_issue") == ["void"]


@pytest.mark.integration
@sqlite_only
def test_recovery_is_repeatable_and_retires_the_old_key(
    database, open_scenario, installation, create_migrated_installation, tmp_path, monkeypatch
):
    backup = back_up(database, installation, tmp_path / "night.zip")
    open_scenario.sign(0)
    checkpoint = db.run(log.sign_checkpoint, system_now(), key=installation.log_key).text
    with_old_keys = with_keys_of(installation, create_migrated_installation("sqlite"))
    with pytest.raises(log.LogInconsistentError, match="--recover"):
        restore.restore_backup(backup, system_now(), installation=with_old_keys)
    with pytest.raises(PortalError, match="does not contain a checkpoint"):
        recover(backup, with_old_keys, newest="Not a checkpoint.")

    with monkeypatch.context() as patch:
        patch.setattr(backup_recovery, "resume_open_rounds", None)
        with pytest.raises(TypeError):
            recover(backup, with_old_keys)
    with pytest.raises(log.LogInconsistentError, match="did not finish"):
        db.run(log.sign_checkpoint, system_now(), key=open_installation(with_old_keys.settings).log_key)

    first = recover(backup, with_keys_of(with_old_keys, create_migrated_installation("sqlite")))
    assert [former.checkpoint for former in first.recovery.former] == [checkpoint]
    with pytest.raises(log.LogInconsistentError):
        db.run(log.sign_checkpoint, system_now(), key=installation.log_key)

    with_new_keys = with_keys_of(first.installation, create_migrated_installation("sqlite"))
    with pytest.raises(PortalError, match="--recover"):
        restore.restore_backup(backup, system_now(), installation=with_new_keys)
    second = recover(backup, with_new_keys)
    assert second.recovery.series != first.recovery.series
    assert [former.origin for former in second.recovery.former] == [
        installation.log_key.origin,
        first.recovery.origin,
    ]

    settings = replace(second.installation.settings, log_origin=installation.log_key.origin)
    keys.rotate_log_key(settings.keys_dir / "log.seed", second.recovery.origin)
    rotated = open_installation(settings)
    open_scenario.sign(0)
    create.create_backup(tmp_path / "next.zip", system_now(), installation=rotated, passphrase=PASSPHRASE)
    third = recover(tmp_path / "next.zip", create_migrated_installation("sqlite"))
    assert len(db.read(recovery.list_recoveries, system_now())) == 2
    assert_log_is_intact(third.installation)


@sqlite_only
def test_recovery_ends_sessions_and_gives_signers_a_new_link_and_time_to_check(
    database, make_scenario, installation, create_migrated_installation, tmp_path
):
    scenario = requests.open_vote(make_scenario(3, officers=1, at=datetime.now(UTC)))
    token = requests.send_request(scenario)
    requests.start_code_session(token)
    requests.get_code(token, minutes=2)
    for member in range(3):
        scenario.sign(member)
    enqueue_mail(template=outbox.COVER_NOTE)
    invite(None, system_now(), email="mistyped@association.example", roles=[Role.administrator])
    backup = back_up(database, installation, tmp_path / "night.zip")
    (tmp_path / "checkpoint.last").write_text(installation.log_key.sign(10_000, bytes(32)))
    with pytest.raises(log.LogInconsistentError, match="--recover"):
        restore.restore_backup(
            backup, system_now(), installation=create_migrated_installation("sqlite"), passphrase=PASSPHRASE
        )
    result = recover(backup, create_migrated_installation("sqlite"))
    assert result.recovery.former[0].size == 10_000

    assert not query("SELECT id FROM session WHERE revoked_at IS NULL")
    assert query("SELECT state FROM invitation WHERE email LIKE 'mistyped@%'") == ["revoked"]
    assert not query("SELECT id FROM signature_request WHERE code_hash IS NOT NULL")
    assert not query("SELECT id FROM message WHERE template = 'signoffs/code' AND state = 'queued'")
    assert query(f"SELECT last_error FROM message WHERE template = '{outbox.COVER_NOTE}'") == [
        outbox.RESTORED
    ]
    (secret,) = query(
        f"SELECT secret FROM message WHERE template = 'signoffs/recovered' AND recipient = '{requests.EMAIL}'"
    )
    token = mailer.get_mailer().decrypt(secret)["path"].removeprefix("/sign/")
    assert db.read(links.open_link, requests.anonymous_actor(), token=token).round.id == scenario.round.id
    closing.close_due_rounds(system_now(days=1))
    assert scenario.now().state == "open"

    while delivery.deliver_due(system_now(minutes=5).at):
        pass
    assert set(query("SELECT state FROM message WHERE template LIKE '%recovered'")) == {"sent"}
    client = open_client(result.installation)
    assert "貴社の回答をご確認のうえ" in client.get(f"{BASE_URL}/sign/{token}").text  # The signer’s language.

    staff, status = sign_in(result.installation, scenario.staff), f"/rounds/{scenario.round.id}"
    assert 'name="answers_checked"' in submit(staff, f"{status}/close", on=status).text
    assert scenario.now().state == "open"
    submit(staff, f"{status}/close", on=status, answers_checked="1")
    assert scenario.now().state == "carried"
    db.get_database().dispose()


@pytest.mark.integration
@sqlite_only
def test_recovery_tells_signatories_of_an_issued_letter_and_warns_before_it_goes_out(
    database, open_scenario, installation, create_migrated_installation, tmp_path
):
    carry_and_issue(open_scenario, installation)
    issue_id = db.fetch(letters.find_letter_issue, open_scenario.letter_id).id
    backup = back_up(database, installation, tmp_path / "night.zip")
    result = recover(backup, create_migrated_installation("sqlite"))
    while delivery.deliver_due(system_now(minutes=5).at):
        pass
    assert query("SELECT state FROM message WHERE template = 'signoffs/recovered'") == ["sent"] * 3
    with pytest.raises(Conflict, match="restored from a backup"):
        db.run(embargo.set_embargo, open_scenario.staff, issue_id=issue_id, until=system_now(hours=1).at)
    staff = sign_in(result.installation, open_scenario.staff)
    assert "have been lost" in staff.get(f"/issues/{issue_id}/send?lang=en").text
    db.get_database().dispose()


@pytest.mark.integration
@sqlite_only
@pytest.mark.parametrize("is_countersigned", [False, True])
def test_restored_letter_is_issued_only_after_confirmation(
    database, make_scenario, installation, create_migrated_installation, tmp_path, is_countersigned
):
    scenario = requests.open_vote(make_scenario(3, officers=1, at=datetime.now(UTC)))
    scenario.carry()
    user, path = scenario.officers[0], f"/rounds/{scenario.round.id}"
    if is_countersigned:
        scenario.countersign()
        user, path = scenario.staff, f"/letters/{scenario.letter_id}/issue"
    backup = back_up(database, installation, tmp_path / "night.zip")
    client = sign_in(recover(backup, create_migrated_installation("sqlite")).installation, user)
    bypass_step_up(client.application)
    page = client.get(path)
    for checked in ("", "1"):
        (form,) = html.fromstring(page.text).xpath("//form[.//*[@name='answers_checked']]")
        fields = read_form(form) | dict.fromkeys(form.xpath(".//*[@type='checkbox']/@name"), "1")
        fields.update(answers_checked=checked)
        page = client.post(form.action, data=fields)
        assert bool(db.fetch(letters.find_letter_issue, scenario.letter_id)) == bool(checked)
    db.get_database().dispose()


def create_archival_copy(scenario, installation: Installation) -> tuple[bytes, str]:
    """Return the first archival copy of the scenario's letter, and its proof."""
    issue_id = db.read(
        lambda session, _actor: letters.find_letter_issue(session, scenario.letter_id).id, system_now()
    )
    archive.archive_issue(system_now(), issue_id=issue_id, number=1, installation=installation)
    db.run(log.sign_checkpoint, system_now(), key=installation.log_key)
    copy = db.read(letters.get_issue, scenario.staff, issue_id).editions[0].copy
    proof = db.read(
        lambda session, _actor: verification.get_log_proof(session, issue_id, copy=1), system_now()
    )
    return installation.files.get(copy.file_digest), proof


@pytest.mark.integration
@sqlite_only
def test_former_log_confirms_an_archival_copy_and_seal_lost_in_recovery(
    database, open_scenario, installation, create_migrated_installation, tmp_path
):
    with FakeAuthorities() as authorities:
        tsa_urls = (authorities.url + "tsa",)
        sealer = load_sealer(authorities.p12(tmp_path / "seal.p12", "open"), "open")
        installation = replace(
            installation, sealer=sealer, settings=replace(installation.settings, tsa_urls=tsa_urls)
        )
        carry_and_issue(open_scenario, installation)
        backup = back_up(database, installation, tmp_path / "night.zip")
        lost_copy, lost_proof = create_archival_copy(open_scenario, installation)

        new = recover(
            backup, create_migrated_installation("sqlite")
        ).installation  # It has the self-signed seal only.
        with_authority = replace(new, sealer=sealer, settings=replace(new.settings, tsa_urls=tsa_urls))
        copy, proof = create_archival_copy(open_scenario, with_authority)
    assert verify_bytes(
        copy, certificate_pem=sealer.pem(), log_vkey=new.log_key.vkey, proof_text=proof
    ).genuine

    def check(data: bytes) -> str:
        (tmp_path / "copy.pdf").write_bytes(data)
        return verification.check_file(
            tmp_path / "copy.pdf", installation=new, proof=lost_proof
        ).verdict.finding

    assert check(lost_copy) == "record_lost"
    assert check(lost_copy + b"\n%x") == "altered"


@pytest.mark.integration
@sqlite_only
def test_log_entries_written_during_a_backup_are_provable_after_recovery(
    database, open_scenario, installation, create_migrated_installation, tmp_path, monkeypatch
):
    open_snapshot = create.dump.open_database_snapshot

    def sign_first(source):
        open_scenario.sign(0)
        return open_snapshot(source)

    monkeypatch.setattr(create.dump, "open_database_snapshot", sign_first)
    result = recover(
        back_up(database, installation, tmp_path / "night.zip"), create_migrated_installation("sqlite")
    )
    assert result.recovery.former[0].size == result.recovery.position
    signoff_id = str(query("SELECT id FROM signoff")[0])
    receipt = db.read(
        signoffs.get_proof_document,
        open_scenario.staff,
        signoff_id=signoff_id,
        vkey=installation.log_key.vkey,
    )
    assert verify_logged(receipt, installation.log_key.vkey)
    assert_log_is_intact(result.installation)


@pytest.mark.integration
@sqlite_only
def test_verify_page_offers_former_log_key_for_letter_issued_before_recovery(
    database, open_scenario, installation, create_migrated_installation, tmp_path
):
    carry_and_issue(open_scenario, installation)
    letter = download(open_scenario, installation, open_scenario.letter_id)
    new = recover(
        back_up(database, installation, tmp_path / "night.zip"), create_migrated_installation("sqlite")
    ).installation
    client = open_client(new)
    client.application.config["WTF_CSRF_ENABLED"] = False
    page = client.post(BASE_URL + "/verify", data={"file": (BytesIO(letter.pdf), "letter.pdf")}).text
    (link,) = re.findall(r'href="(/verify/log.vkey[^"]*)"', page)
    assert client.get(BASE_URL + link).text.strip() == installation.log_key.vkey
    assert client.get(BASE_URL + "/verify/log.vkey").text.strip() == new.log_key.vkey
    assert client.get(BASE_URL + "/verify/log.vkey?id=00000000").status_code == 404
    db.get_database().dispose()


@pytest.mark.integration
@sqlite_only
def test_lost_letter_is_not_checked_if_this_installation_renders_differently(
    database, open_scenario, installation, create_migrated_installation, tmp_path, monkeypatch
):
    backup = back_up(database, installation, tmp_path / "night.zip")
    carry_and_issue(open_scenario, installation)
    lost = download(open_scenario, installation, open_scenario.letter_id)
    new = recover(backup, create_migrated_installation("sqlite")).installation
    change_rendering(monkeypatch)
    bypass_sandbox(monkeypatch)
    assert verification.check_upload(lost.pdf, installation=new).verdict.finding == "not_checked"
    assert verification.check_upload(lost.pdf + b"\n", installation=new).verdict.finding == "altered"


@pytest.mark.integration
@sqlite_only
def test_lost_letter_is_recognised_after_the_uploaded_seal_is_replaced(
    database, open_scenario, installation, create_migrated_installation, tmp_path
):
    installation = use_stored_settings(installation)
    install_seal(installation, "First")
    backup = back_up(database, installation, tmp_path / "night.zip")
    carry_and_issue(open_scenario, installation)
    lost = download(open_scenario, installation, open_scenario.letter_id)
    new = use_stored_settings(recover(backup, create_migrated_installation("sqlite")).installation)
    install_seal(new, "Second")
    assert verification.check_upload(lost.pdf, installation=new).verdict.finding == "record_lost"


# --- New keys ---


def recover_with_new_keys(database, installation, target: Installation, path: Path) -> Installation:
    """Recover *target*, under another secret key, from a backup of *installation* that has no keys."""
    current = db.get_database()
    db.set_database(database)
    stamp_revision(database)
    create.create_backup(path, system_now(), installation=installation)
    db.set_database(current)
    (target.settings.keys_dir / "seal.p12").unlink()
    target = open_installation(replace(target.settings, secret_key="n" * 40))
    with pytest.raises(restore.MissingKeysError):
        recover(path, target)
    errors = []
    recover(path, target, on_missing_keys=errors.append)
    assert [error.has_secret for error in errors] == [False]
    return use_stored_settings(open_installation(target.settings))


@sqlite_only
@pytest.mark.integration
def test_new_keys_issue_new_letters_and_old_ones_verify(
    database, open_scenario, installation, create_migrated_installation, tmp_path
):
    changes.create_default_seal(system_now(), installation.settings)
    installation = use_stored_settings(installation).current()
    carry_and_issue(open_scenario, installation)
    old_letter = download(open_scenario, installation, open_scenario.letter_id)
    key = keys.rotate_log_key(installation.settings.keys_dir / "log.seed", installation.log_key.origin)
    db.run(log.append, system_now(), KEY_CHANGED, "key", {"vkey": key.vkey, "before": old_letter.vkey})
    open_next_vote(open_scenario)
    secret, person_id = totp.new_secret(), open_scenario.staff.person_id
    db.run(mfa.store_totp_secret, system_now(), person_id=person_id, secret=secret)

    target = create_migrated_installation("sqlite")
    new = recover_with_new_keys(database, replace(installation, log_key=key), target, tmp_path / "bare.zip")

    assert verification.check_upload(old_letter.pdf, installation=new).genuine
    assert recovery.list_former_logs(new.log_key)[0].vkeys == [key.vkey, old_letter.vkey]
    assert db.fetch(recovery.list_recoveries)[0].seal == old_letter.certificate
    carry_and_issue(open_scenario, new)
    new_letter = download(open_scenario, new.current(), open_scenario.letter_id)
    assert new_letter.verifies_offline()
    assert new_letter.certificate != old_letter.certificate
    assert_log_is_intact(new)
    assert db.fetch(mfa.enrolled_factors, person_id).has_second_factor
    with pytest.raises(ValidationError) as rejection:
        db.run(mfa_verification._use_code, system_now(), person_id=person_id, code="123456")
    assert "keys were replaced" in rejection.value.problems[0].message.render("en")


@sqlite_only
@pytest.mark.integration
def test_new_keys_stop_an_uploaded_seal_and_webhooks_until_they_are_replaced(
    database, open_scenario, installation, create_migrated_installation, tmp_path, monkeypatch
):
    carry_and_issue(open_scenario, installation)
    settings = installation.settings
    seal = seals.check_upload(make_certificate_file(), SEAL_PASSPHRASE, settings, system_now().at)
    db.run(changes.save_seal, system_now(), settings=settings, seal=seal)
    endpoint = {"url": "http://127.0.0.1:9/", "kinds": (), "loopback": True}
    db.run(webhooks.register_endpoint, open_scenario.staff, secret_key=settings.secrets, **endpoint)

    target = create_migrated_installation("sqlite")
    new = recover_with_new_keys(database, installation, target, tmp_path / "bare.zip").current()

    assert list(new.unreadable_settings) == ["seal"]
    assert new.sealer.fingerprint == seal.sealer.fingerprint
    send = Mock(return_value=(204, "", timedelta(0)))
    monkeypatch.setattr(webhook_delivery, "_send_webhook", send)
    deliver = webhook_delivery.make_webhook_handler(new.settings.secrets)
    payload = {"endpoint": query("SELECT id FROM webhook_endpoint")[0], "position": 0}
    deliver(system_now(), payload)
    assert not send.called
    assert "cannot be read" in query("SELECT detail FROM webhook_attempt")[0]
    arguments = {"endpoint_id": payload["endpoint"], "secret_key": new.settings.secrets}
    db.run(webhooks.rotate_endpoint_secret, system_now(), **arguments)
    deliver(system_now(), payload)
    assert send.called


@sqlite_only
@pytest.mark.integration
@pytest.mark.variation
def test_new_keys_never_overwrite_the_key_of_another_log(
    database, open_scenario, installation, create_migrated_installation, tmp_path
):
    carry_and_issue(open_scenario, installation)
    target = create_migrated_installation("sqlite")
    target.log_key.save_checkpoint(target.log_key.sign(1, bytes(32)))
    with pytest.raises(PortalError, match="different log"):
        recover_with_new_keys(database, installation, target, tmp_path / "bare.zip")
