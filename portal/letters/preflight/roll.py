"""Warn before a letter is sent again without a company that was asked last time."""

from __future__ import annotations

from collections.abc import Iterator

from sqlalchemy.orm import Session

from portal.core.i18n.messages import LANGUAGES, msg, multilingual_message
from portal.letters.preflight.findings import Finding
from portal.members.member_merge import map_merged_ids
from portal.members.names import printed_name
from portal.members.registry.membership import list_former_ids
from portal.signoffs.rounds.frame import list_issuer_ids
from portal.signoffs.rounds.preflight import PlannedLetter
from portal.signoffs.rounds.queries import get_roll, list_letter_rounds


def check_dropped_members(session: Session, planned: PlannedLetter) -> Iterator[Finding]:
    """Name the members that would leave the roll although staff did not untick them.

    One does if voiding a signature removed its signer.
    """
    if not (rounds := list_letter_rounds(session, planned.letter.id)):
        return
    merged, member_ids = map_merged_ids(session), {line.member_id for line in planned.lines}
    member_ids.update(planned.letter.unticked, planned.letter.dropped)
    dropped = [
        line
        for line in get_roll(session, rounds[0].id)
        if merged.get(line.member_id, line.member_id) not in member_ids
    ]
    former_ids = list_former_ids(session) if dropped else ()
    if not (dropped := [line for line in dropped if line.member_id not in former_ids]):
        return
    names = {code: "; ".join(printed_name(line.names, code) for line in dropped) for code in LANGUAGES}
    message = msg(
        "These companies were asked last time, but will be left out unless you add a signer: %(names)s",
        names=multilingual_message(names),
    )
    yield Finding("dropped_members", message)
    for line in dropped:
        if line.member_id in list_issuer_ids(rounds[0].frame):
            message = msg(
                "%(name)s will no longer be a joint issuer. To keep it, add its signer before you send.",
                name=multilingual_message(line.names),
            )
            yield Finding("dropped_members", message)
