"""The check of featured members against participants. Review compares them with the signers instead."""

from __future__ import annotations

from collections.abc import Iterator

from portal.core.i18n.messages import msg
from portal.drafting.readiness.context import CheckContext, CheckResult, Severity, normalize_for_matching


def check_flagships(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that the brief highlights well-known members, and that they have joined the campaign."""
    flagships = reading.brief.coalition.flagships
    if not flagships:
        message = msg("Consider featuring well-known members or works to attract attention.")
        yield CheckResult("flagships", Severity.mind, message, "brief")
    joined_names = {
        normalize_for_matching(name) for names in reading.given.members for name in names.values()
    }
    for flagship in flagships:
        if normalize_for_matching(flagship.member) not in joined_names:
            message = msg("%(name)s is a featured member but is not taking part.", name=flagship.member)
            yield CheckResult("flagships", Severity.mind, message, "brief")
