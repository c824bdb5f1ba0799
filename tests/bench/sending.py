"""Benchmark "Send for signature" to 2,000 companies, and reminding them, against 200.

They then sign, and a message to them is compared with the reminder.
"""

import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.correspondence.signatory_email import SignatoryMessage, preview_message, send_message
from portal.sending.signers import Signer
from portal.signoffs import service as signoffs
from portal.signoffs.answers.recording import NewSignoff, build_signoff_row, store_signoffs
from portal.signoffs.consents import Consents, Listing, Naming
from portal.signoffs.models import Decision
from portal.signoffs.preconditions import SubmissionRef
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.rounds.reminders import send_manual_reminders
from tests.bench.measurement import Attempts, Goal, Row, time_call
from tests.faults.coalition import open_new_portal
from tests.support.scenarios.office import create_office


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure in new installations, so that every company also has to be registered."""
    few, many, times = (2, 20, 1) if trial else (200, 2_000, 3)
    if not trial:
        _time_sending(folder, 2)  # Load the modules, templates and fonts.
    pairs = [(_time_sending(folder, many), _time_sending(folder, few)) for _ in range(times)]
    for index, goal in enumerate((Goal.sending, Goal.reminders)):
        large, small = (Attempts([run[index] for run in runs]) for runs in zip(*pairs, strict=True))
        yield Row(goal, large, 11, f"{few} companies", small)
    reminding, emailing = (Attempts([large[index] for large, _ in pairs]) for index in (1, 2))
    yield Row(Goal.message, emailing, 1.2, "reminding them", reminding)


def _time_sending(folder: Path, count: int) -> tuple[float, float, float]:
    """Return the seconds until every company's request is queued, and those for its reminder and a message."""
    signers = [
        Signer(f"Studio {number} Ltd", f"Signer {number}", f"legal@studio{number}.example")
        for number in range(count)
    ]
    with tempfile.TemporaryDirectory(dir=folder) as name, open_new_portal(name):
        office = create_office()
        sending = time_call(partial(office.send, signers))
        (round_id,) = office.column("SELECT id FROM round")
        reminding = time_call(partial(send_manual_reminders, office.staff, round_id=round_id))
        emails = office.column("SELECT count(*) FROM message WHERE template = 'signoffs/request'")
        assert emails == [2 * count]
        db.run(_sign_for_all, office.staff, round_id=round_id)
        message = SignatoryMessage({"en": "We meet on Monday.", "ja": "月曜日に会合を開きます。"})
        arguments = {"letter_id": office.letter.id, "message": message}
        seen = db.read(preview_message, office.staff, **arguments).digest
        send = partial(db.run, send_message, office.staff, expected_version=seen, **arguments)
        emailing = time_call(send)
        assert office.column("SELECT count(*) FROM message WHERE template = 'correspondence/message'") == [
            count
        ]
    return sending, reminding, emailing


def _sign_for_all(session: Session, actor: Actor, *, round_id: str) -> None:
    view = signoffs.get_round(session, actor, round_id=round_id)
    consents = Consents(True, True, Naming.public, Listing.withheld, True)
    answers = (
        NewSignoff(
            round=view,
            line=line,
            decision=Decision.approve,
            key=new_id(),
            submission=SubmissionRef(),
            consents=consents,
            authority={"basis": "Director"},
            evidence={},
        )
        for line in get_roll(session, round_id)
    )
    store_signoffs(
        session, actor, [build_signoff_row(actor, new, sequence=1) for new in answers], is_confirmed=True
    )
