"""What a token may be used for. A scope only narrows: the roles of its seat decide as on the pages."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import Final

from portal.core.i18n.messages import Sentence, say


class Scope(StrEnum):
    """``things:read`` or ``things:write``; neither includes the other."""

    members_read = "members:read"
    members_write = "members:write"
    campaigns_read = "campaigns:read"
    campaigns_write = "campaigns:write"
    works_read = "works:read"
    works_write = "works:write"
    letters_read = "letters:read"
    letters_write = "letters:write"
    rounds_read = "rounds:read"
    rounds_write = "rounds:write"
    deliveries_read = "deliveries:read"
    deliveries_write = "deliveries:write"
    log_read = "log:read"


WORDS: Final[Mapping[Scope, Sentence]] = {
    Scope.members_read: say("Read members, seats and invitations"),
    Scope.members_write: say("Change the registry, follow invitations up"),
    Scope.campaigns_read: say("Read campaigns and exhibits"),
    Scope.campaigns_write: say("Run campaigns, add exhibits"),
    Scope.works_read: say("Read submitted works"),
    Scope.works_write: say("Accept and return works lists"),
    Scope.letters_read: say("Read drafts, revisions and issued letters"),
    Scope.letters_write: say("Draft letters, publish revisions and issued letters"),
    Scope.rounds_read: say("Read votes, and who has answered"),
    Scope.rounds_write: say("Open, extend and end votes"),
    Scope.deliveries_read: say("Read deliveries, responses and inquiries"),
    Scope.deliveries_write: say("Record deliveries and responses"),
    Scope.log_read: say("Read the log, and to whom mail was sent"),
}
