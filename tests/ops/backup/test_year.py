"""A year with the settings of render.yaml: every notice and email to administrators, and its cause."""

import errno
import shutil
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from portal import db
from portal.audit import log
from portal.campaigns.participation import answer_invitation
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.letters.installation import open_installation
from portal.members.seats.service import add_seat
from portal.ops import alerts
from portal.ops.backup import download, recovery, restored_disk, schedule
from portal.ops.backup.running_mark import write_mark
from portal.worker import make_worker
from tests.deploy.container_image import read_blueprint
from tests.support.databases import stamp_revision
from tests.support.installations import open_test_installation
from tests.support.issuing import carry_and_issue
from tests.support.queued_mail import list_mail
from tests.support.scenario import create_test_campaign

UNSAVED = "Changes made over a week ago are in no downloaded backup."
FAILED = "The scheduled backup failed and will be retried."
HELD = "Rensho did not shut down properly."


def first_sentence(message):
    return str(message).partition(". ")[0] + "."


def fill_disk(*_args, **_kwargs):
    raise OSError(errno.ENOSPC, "No space left on device")


def issue_letter(scenario, installation, actor, *, is_first):
    """Draft, sign and seal a letter at the actor's time."""
    scenario.staff = scenario.at(scenario.staff, actor.at)
    scenario.officers = [scenario.at(officer, actor.at) for officer in scenario.officers]
    scenario.signatories = {
        key: scenario.at(signer, actor.at) for key, signer in scenario.signatories.items()
    }
    if not is_first:
        scenario.campaign_id, scenario.letter_id = db.run(
            create_test_campaign, scenario.staff, member_ids=scenario.member_ids
        )
        for member_id in scenario.member_ids:
            db.run(
                answer_invitation,
                actor,
                campaign_id=scenario.campaign_id,
                member_id=member_id,
                join=True,
            )
        scenario.publish("First version.")
    scenario.open("1", deadline=actor.at + timedelta(days=5))
    carry_and_issue(scenario, installation)


@pytest.mark.integration
def test_every_alert_in_a_year_has_a_true_cause(sqlite_database, make_scenario, tmp_path, monkeypatch):
    stamp_revision(sqlite_database)
    service, env = read_blueprint()
    folder = tmp_path / "disk" / Path(env["RENSHO_BACKUP_DIR"]).relative_to(service["disk"]["mountPath"])
    keep = int(env["RENSHO_BACKUP_KEEP"])
    installation = open_test_installation(tmp_path / "disk", backup_dir=folder, backup_keep=keep)
    start = datetime.now(UTC)
    scenario = make_scenario(2, officers=1, at=start)
    actor = system_actor(start)
    person = db.run(create_person, actor, email="aya@fca.example", name="Aya", language="en")
    db.run(add_seat, actor, person_id=person.id, member_id=None, roles=[Role.administrator])
    worker, notices, emails = make_worker(installation), {}, []
    issue_letter(scenario, installation, actor, is_first=True)
    summary = schedule.create_backup(tmp_path / "nightly", actor, installation=installation)

    def copy_backup(path, *_args, **_kwargs):
        """Reuse one archive, because dumping the database every night would take most of a minute."""
        shutil.copy(tmp_path / "nightly", path)
        return summary

    for day in range(365):
        actor = system_actor(start + timedelta(days=day))
        if 60 <= day < 90 or day == 250:  # The service is suspended, and later its disk is restored.
            continue
        if day in (90, 150):  # It is resumed, and later updated.
            installation = open_installation(installation.settings)
            worker = make_worker(installation)
        if day == 251:
            write_mark(installation.settings, actor.at - timedelta(days=2))
            restored_disk.hold_if_interrupted(installation.settings, actor)
        if day == 252:
            db.run(restored_disk.confirm_rollback, actor)
            recovery.recover_in_place(actor, installation=installation)
            installation = open_installation(installation.settings)
            worker = make_worker(installation)
        if day in (120, 300):
            issue_letter(scenario, installation, actor, is_first=False)
        if day % 20 == 0:
            db.run(log.append, actor, "identity:session:begun", person.id, {})
        if day in (1, 130, 150, 261, 303):
            b"".join(download.create_download(installation, actor, passphrase="three words and some more"))

        alerts.send_alerts(installation, actor)  # Its thread may run before the backup's.
        monkeypatch.setattr(schedule, "create_backup", fill_disk if day in (200, 201) else copy_backup)
        schedule.run_scheduled_backup(installation, folder, actor)
        if day % 30 == 2:
            worker.run_once(actor.at)  # Housekeeping.
        alerts.send_alerts(installation, actor)
        for alert in alerts.list_alerts(installation, actor):
            notices.setdefault(first_sentence(alert.message), []).append(day)
        received = [context["message"] for to, context in list_mail("alert") if to == person.email]
        emails += [(day, first_sentence(message)) for message in received[len(emails) :]]

    assert emails == [
        (127, UNSAVED),  # The second letter was not downloaded for ten days.
        (200, FAILED),  # The disk was full for two nights.
        (251, HELD),
        (259, UNSAVED),  # No download had the recovery and its new key.
    ]
    assert notices == {UNSAVED: [127, 128, 129, 259, 260], FAILED: [200, 201], HELD: [251]}
    assert len(db.read(log.list_log_entries, actor, kind="letters:letter:issued")) == 3
    assert len(list(folder.glob("*.rensho"))) == keep
