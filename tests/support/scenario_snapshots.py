"""Run the steps that follow a sign-off scenario once, and copy their rows and files for later tests."""

import copy
from collections.abc import Callable, Hashable
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any

from flask import Flask

from portal import db
from portal.letters.installation import Installation
from portal.notifications import mailer
from portal.web.installation import INSTALLATION_KEY
from tests.support.db_snapshots import restore_snapshot, save_snapshot
from tests.support.scenario import SignoffScenario


@dataclass(frozen=True)
class _Snapshot:
    database: str
    files: dict[Path, bytes]
    result: Any
    scenario: SignoffScenario


_SNAPSHOTS: dict[Hashable, _Snapshot] = {}


def run_or_restore[Result](
    steps: Callable[..., Result], *arguments: SignoffScenario | Installation | Flask
) -> Result:
    """Return ``steps(*arguments)``, or restore what an earlier call with the same keys left behind.

    The arguments are a scenario that has just been built, and an installation or its application. *steps*
    may set the scenario's ``staff`` and ``round``, and returns a dataclass, which may hold the arguments.
    """
    by_type: dict[type, Any] = {type(argument): argument for argument in arguments}
    scenario = by_type[SignoffScenario]
    installation = by_type.get(Installation) or by_type[Flask].extensions[INSTALLATION_KEY]
    settings, mail, database = installation.settings, mailer.get_mailer(), db.get_database()
    # The letter's ID recurs only if the database has just been restored from the same snapshot.
    key = (
        steps,
        scenario.letter_id,
        installation.log_key.vkey,
        settings.mail_from,
        mail.base_url,
        mail.secret_key,
    )
    if key not in _SNAPSHOTS:
        result = steps(*arguments)
        paths = filter(Path.is_file, (*settings.files_dir.rglob("*"), installation.log_key.memory))
        files = {path.relative_to(settings.data_dir): path.read_bytes() for path in paths}
        _SNAPSHOTS[key] = _Snapshot(save_snapshot(database), files, copy.copy(result), copy.copy(scenario))
        return result
    saved = _SNAPSHOTS[key]
    restore_snapshot(database, saved.database)
    for name, data in saved.files.items():
        path = settings.data_dir / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
    scenario.staff, scenario.round = saved.scenario.staff, saved.scenario.round
    result = copy.copy(saved.result)
    for field in fields(result):
        if (kind := type(getattr(result, field.name))) in by_type:
            setattr(result, field.name, by_type[kind])
    return result
