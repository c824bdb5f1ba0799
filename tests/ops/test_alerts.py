"""Alerts: one email to each administrator, and a notice on Letters."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.jobs.registry import JobRegistry, Lane
from portal.members.registry.service import set_association
from portal.members.seats.service import add_seat
from portal.ops import alerts, jobs
from portal.ops.monitoring import checks
from portal.ops.system.records import Operation, save_record
from tests.support.queued_mail import list_mail
from tests.support.sessions import client_for

pytestmark = pytest.mark.app(migrated=True)

UNSAVED = "in no downloaded backup"
DOWNLOAD = {"missing": 0, "has_keys": True}


def after(days):
    return system_actor(datetime.now(UTC) + timedelta(days=days))


@pytest.fixture
def association_app(app, sqlite_database):
    details = {"names": {"en": "Association"}, "address": {}, "contact": "office@fca.example"}
    db.run(set_association, after(-2), code="FCA", **details)
    return app


@pytest.fixture
def installation(association_app):
    return association_app.extensions["rensho-installation"]


def add_user(app, name, role=Role.administrator):
    person = db.run(create_person, after(-2), email=f"{name}@fca.example", name=name, language="en")
    seat = db.run(add_seat, after(-2), person_id=person.id, member_id=None, roles=[role])
    return client_for(app, person.id, seat.id)


def add_letter():
    """Add a letter that is over a week old, and newer than the last download."""
    details = DOWNLOAD | {"entries": db.fetch(log.get_log_size)}
    db.run(save_record, after(-9), Operation.manual_backup, details)
    db.run(campaigns.create_campaign, after(-8), title={"en": "Tariffs"}, addressee={"names": {}}, summary={})


def with_settings(installation, **changes):
    return replace(installation, settings=replace(installation.settings, **changes))


def run_worker(installation, actor):
    registry = JobRegistry()
    jobs.register_jobs(registry, installation)
    registry.create_worker(Lane.backup, Lane.slow).run_once(actor.at)


def report(installation, actor):
    return " ".join(str(alert.message) for alert in alerts.list_alerts(installation, actor))


def test_failed_backup_is_emailed_once_per_outage_to_each_administrator(
    association_app, installation, tmp_path
):
    add_user(association_app, "aya")
    add_user(association_app, "ken", Role.case_manager)
    (tmp_path / "file").touch()
    broken = with_settings(installation, backup_dir=tmp_path / "file" / "backups")
    run_worker(broken, after(0))
    add_user(association_app, "mio")
    run_worker(broken, after(1))
    assert sorted(to for to, _ in list_mail("alert")) == ["aya@fca.example", "mio@fca.example"]
    assert "Not a directory" in list_mail("alert")[0].context["message"]
    assert not alerts.are_alerts_due(broken, after(1))

    working = with_settings(installation, backup_dir=tmp_path / "backups")
    run_worker(working, after(2))
    assert not report(working, after(2))
    assert "overdue" in report(working, after(4))
    run_worker(broken, after(4))
    assert len(list_mail("alert")) == 4


def test_work_is_reported_when_it_has_been_in_no_download_for_a_week(installation):
    assert not report(installation, after(4))
    assert UNSAVED in report(installation, after(5))  # The association was set up two days ago.
    assert not report(with_settings(installation, demo=True), after(5))
    db.run(save_record, after(0), Operation.manual_backup, DOWNLOAD)
    for kind in ("identity:session:begun", "desk:data:forgotten", "ops:backup:requested"):
        db.run(log.append, after(1), kind, "subject", {})
    assert not report(installation, after(90))
    for day in (90, 96):
        db.run(log.append, after(day), "ops:settings:changed", "seal", {})
    assert not report(installation, after(96))
    assert UNSAVED in report(installation, after(97))
    db.run(save_record, after(97), Operation.manual_backup, DOWNLOAD | {"missing": 2})
    assert "lacks 2" in report(installation, after(97))


def test_letter_sealed_during_a_download_is_not_in_it(installation):
    details = DOWNLOAD | {"entries": db.fetch(log.get_log_size)}
    db.run(log.append, after(0), "letters:letter:issued", "letter", {})
    db.run(save_record, after(0), Operation.manual_backup, details)
    assert UNSAVED in report(installation, after(7))


@pytest.mark.parametrize(
    ("defect", "cause"), [({"has_keys": False}, "lacks the keys"), ({"shares_disk": True}, UNSAVED)]
)
def test_only_a_backup_that_could_replace_the_disk_silences_the_reminder(installation, defect, cause):
    db.run(save_record, after(7), Operation.scheduled_backup, DOWNLOAD | defect)
    assert cause in report(installation, after(7))
    db.run(save_record, after(0), Operation.manual_backup, DOWNLOAD)
    assert not report(installation, after(7))


def test_standing_reminder_does_not_suppress_the_email_of_a_failure(association_app, installation, tmp_path):
    add_user(association_app, "aya")
    run_worker(installation, after(7))
    (tmp_path / "file").touch()
    run_worker(with_settings(installation, backup_dir=tmp_path / "file" / "backups"), after(8))
    assert [mail.context["path"] for mail in list_mail("alert")] == ["/settings/backup", "/settings/status"]


def test_backup_missed_while_the_portal_was_stopped_is_not_emailed(association_app, installation, tmp_path):
    add_user(association_app, "aya")
    installation = with_settings(installation, backup_dir=tmp_path / "backups")
    run_worker(installation, after(0))
    assert not alerts.are_alerts_due(installation, after(3))
    assert not alerts.send_alerts(installation, after(3))


@pytest.mark.variation
def test_manual_backup_on_the_data_disk_neither_silences_nor_raises_the_reminder(
    association_app, installation, tmp_path
):
    (tmp_path / "passphrase").write_text("three words and some more")
    command = ["portal", "backup", f"{tmp_path}/a.rensho", f"--keys={tmp_path}/passphrase"]
    association_app.test_cli_runner().invoke(args=command)
    assert UNSAVED in report(installation, after(7))
    db.run(save_record, after(0), Operation.manual_backup, DOWNLOAD)
    assert association_app.test_cli_runner().invoke(args=command).exit_code == 0
    assert not report(installation, after(7))


@pytest.mark.variation
def test_warning_about_keys_names_the_nightly_backups_after_a_download(installation, tmp_path):
    db.run(save_record, after(0), Operation.manual_backup, {"missing": 0, "has_keys": True})
    findings = checks.check_backup_keys(replace(installation.settings, backup_dir=tmp_path), after(0))
    (warning,) = [str(finding.message) for finding in findings if "keys" in str(finding.message)]
    assert warning.startswith("Nightly backups")


def test_download_ends_the_warning_about_backups_on_the_data_disk(installation, tmp_path):
    start = after(0)

    def list_warnings(days: int) -> list[str]:
        actor = replace(start, at=start.at + timedelta(days=days))
        settings = replace(installation.settings, backup_dir=tmp_path)
        findings = [*checks.check_backups(settings, actor), *checks.check_backup_keys(settings, actor)]
        return [str(finding.message) for finding in findings if finding.level is checks.Level.warning]

    nightly = {"missing": 0, "has_keys": False, "shares_disk": True}
    db.run(save_record, after(0), Operation.scheduled_backup, nightly)
    assert not list_warnings(0)
    [warning] = list_warnings(7)
    assert UNSAVED in warning
    db.run(save_record, after(0), Operation.manual_backup, {"missing": 0, "has_keys": True})
    assert not list_warnings(90)


@pytest.mark.variation
def test_low_disk_space_is_emailed_and_shown_on_system_status(association_app, installation, monkeypatch):
    client = add_user(association_app, "aya")
    usage = SimpleNamespace(total=10**9, free=4 * 10**8)
    monkeypatch.setattr("shutil.disk_usage", lambda _path: usage)
    assert not report(installation, after(0))
    usage.total = 10**10
    alerts.send_alerts(installation, after(0))
    assert "400 MB left" in list_mail("alert")[0].context["message"]
    assert "400 MB left" in client.get("/settings/status").text


@pytest.mark.variation
def test_notice_needs_no_worker_and_is_shown_only_to_administrators(association_app):
    add_letter()
    assert UNSAVED in add_user(association_app, "aya").get("/").text
    assert UNSAVED not in add_user(association_app, "ken", Role.case_manager).get("/").text


@pytest.mark.variation
def test_backup_page_explains_nightly_backups_on_the_data_disk(association_app, installation, tmp_path):
    client = add_user(association_app, "aya")
    assert "consistent copy" not in client.get("/settings/backup").text
    installation = association_app.extensions["rensho-installation"] = with_settings(
        installation, backup_dir=tmp_path / "backups"
    )
    run_worker(installation, after(0))
    assert "consistent copy" in client.get("/settings/backup").text


@pytest.mark.variation
def test_email_links_to_the_page(association_app, tmp_path):
    add_user(association_app, "aya")
    add_letter()
    association_app.extensions["rensho-worker"]().drain()
    (text,) = [text for path in tmp_path.rglob("*.eml") if "Subject: Backups" in (text := path.read_text())]
    assert "/settings/backup" in text


def test_seal_is_reported_once_before_and_once_after_it_expires(association_app, installation):
    add_user(association_app, "aya")
    db.run(save_record, after(0), Operation.manual_backup, DOWNLOAD)
    for days, count in ((-31, 0), (-29, 1), (-1, 1), (1, 2), (2, 2)):
        alerts.send_alerts(installation, system_actor(installation.sealer.not_after + timedelta(days=days)))
        assert len(list_mail("alert")) == count


@pytest.mark.variation
def test_revoked_seal_is_reported(installation):
    db.run(save_record, after(0), Operation.revoked_seal, {"fingerprint": installation.sealer.fingerprint})
    assert "revoked" in report(installation, after(0))
