"""A vote while it runs: an answer that staff heard on the telephone, and a slip in the text."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

from portal import db
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.drafting import corrections as drafts
from portal.identity import service as identity
from portal.members import service as members
from portal.rehearsal import scenario
from portal.signoffs import service as signoffs
from portal.signoffs.corrections import service as corrections
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import Channel, Heard
from tests.application import demo_after_issue
from tests.browser.scenes.director import Director, staff


def an_answer_heard(director: Director) -> None:
    """What a company said on the telephone waits for a second one of the staff."""
    site = director.site
    round_id, act = director.ids("round", "state = 'open'")[0], staff(Role.case_manager)
    stand = db.read(lambda session, act: signoffs.current_signoffs(session, round_id, act.at), act)
    silent = next(
        one for one in demo_after_issue._signatories() if one.member_id not in stand and _votes(one, round_id)
    )
    ballot = db.read(signoffs.ballot, silent, round_id=round_id)
    one = db.run(
        offline.enter, act, round_id=round_id, member_id=silent.member_id or "", decision="abstain",
        heard=Heard("山田 花子", "法務部長", Channel.telephone, act.at - timedelta(hours=1)), consents=None,
        shown=scenario.shown(ballot, silent), uploads=[members.Upload("note.txt.pdf", b"%PDF-1.7\n%%EOF")],
        files=site.app.extensions["rensho-house"].files, key=new_id(),
    )  # fmt: skip
    director.stages(
        "sakura", lambda walker: (walker.opens(f"/heard/{one.id}"), walker.opens(f"/rounds/{round_id}"))
    )


def _votes(act: Actor, round_id: str) -> bool:
    try:
        return bool(db.read(signoffs.ballot, act, round_id=round_id))
    except NotFound:
        return False


def _colleague(act: Actor) -> str:
    """Another person of the secretariat; its id."""
    person = db.run(
        identity.create_person, act, email="second@alliance.example", name="霧島 光", language="ja"
    )
    db.run(members.add_seat, act, person_id=person.id, member_id=None, roles=[Role.case_manager])
    return person.id


def correct_a_slip(round_id: str, meanwhile: Callable[[], object] = lambda: None) -> None:
    """One of the staff proposes a comma and, after *meanwhile*, another confirms it."""
    act = staff(Role.case_manager)
    view = db.read(signoffs.get_round, act, round_id=round_id)
    texts = db.read(lambda session, _act: drafts.editable(session, view.revision_id), act)
    one = db.run(
        corrections.propose, act, round_id=round_id, shown=view.revision_digest, reason="A comma was missing.",
        texts={code: text.replace("Since then the Members", "Since then, the Members", 1) for code, text in texts.items()},
    )  # fmt: skip
    meanwhile()
    second = replace(act, person_id=_colleague(act), person_name="霧島 光")
    db.run(
        corrections.confirm, second, round_id=round_id, correction_id=one.id, shown=one.digest,
        accepted=[finding.key for finding in one.findings], window=timedelta(hours=48),
    )  # fmt: skip


def a_slip_corrected(director: Director) -> None:
    """A slip in the text under vote: what the second one of the staff sees, and then a member that had approved."""
    round_id = director.ids("round", "state = 'open'")[0]
    correct_a_slip(
        round_id,
        lambda: director.stages("sakura", lambda walker: walker.opens(f"/rounds/{round_id}/correction")),
    )
    director.stages(
        "naoko",
        lambda walker: (walker.opens(f"/rounds/{round_id}/object"), walker.opens(f"/rounds/{round_id}/sign")),
    )
    director.stages("sakura", lambda walker: walker.opens(f"/rounds/{round_id}"))
