"""The data retention policy: which personal data is stored, why, and for how long.

The privacy page, the purge job and the settings form all read this table. For data that expires, staff choose
the period within limits that follow from its purpose.

See GDPR Art. 5(1)(e) and 13(2)(a), and 個人情報の保護に関する法律 第22条.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, msg, msg_plural


@dataclass(frozen=True)
class RetentionRule:
    """The retention rule for one category of personal data.

    ``days`` is the default retention period. If it is None, the data does not expire and ``until`` describes
    how long it stays. ``choice`` is the minimum and maximum period that staff may set, in days.
    """

    key: str
    what: LazyMessage
    why: LazyMessage
    days: int | None = None
    until: LazyMessage | None = None
    choice: tuple[int, int] | None = None

    @property
    def setting(self) -> str:
        """The key under which the association's settings store the chosen period."""
        return f"kept_{self.key}"


RETENTION_RULES: Final = (
    RetentionRule(
        "evidence",
        msg(
            "Who answered for a company or countersigned: name, title, authority and its documents, time, "
            "network address and browser"
        ),
        msg("Proof that a letter rests on real approvals, for legal claims about it"),
        until=msg("As long as the letter can be relied on; erasing an account does not reach it"),
    ),
    RetentionRule(
        "log",
        msg("The log of what was done"),
        msg("Proof that nothing was changed afterwards. It names nobody: people are in it as salted hashes"),
        until=msg("For good"),
    ),
    RetentionRule(
        "accounts",
        msg("Accounts: name, e-mail address, language, seats, a hash of the password, second factors"),
        msg("So that only the right people act for a company"),
        until=msg("Until the account is erased"),
    ),
    RetentionRule(
        "contributions",
        msg("The name beside comments, proposals and drafts"),
        msg("So that all who work on a text know who asked for what"),
        until=msg("Until the account is erased; the text itself stays with the campaign"),
    ),
    RetentionRule(
        "sessions",
        msg("Browsers that were signed in, with their network address"),
        msg("So that you can see and end them"),
        days=30,
        choice=(1, 365),
    ),
    RetentionRule(
        "account_events",
        msg("Sign-ins, failed ones too, and changes of an account, with the network address"),
        msg("So that you notice when somebody else uses your account"),
        days=90,
        choice=(30, 730),
    ),
    RetentionRule(
        "files",
        msg("Files that were made for you to download"),
        msg("So that you can fetch them again"),
        days=7,
        choice=(1, 30),
    ),
    RetentionRule(
        "mails",
        msg("Mail that the portal sent: address and text; of a campaign, counted from its last mail"),
        msg("So that staff can see whether a company was told in time"),
        days=365,
        choice=(90, 3650),
    ),
    RetentionRule(
        "invitations",
        msg("Invitations that were answered or expired: name and address"),
        msg("So that staff can see who was asked, and do not ask twice"),
        days=180,
        choice=(30, 1095),
    ),
)
"""All retention rules, in the order of the privacy page."""

CONFIGURABLE_RULES: Final = tuple(kind for kind in RETENTION_RULES if kind.choice is not None)
"""The rules whose period staff can configure."""


def get_retention_rule(key: str) -> RetentionRule:
    """Return the retention rule called *key*."""
    return next(kind for kind in RETENTION_RULES if kind.key == key)


def get_retention_days(key: str, settings: Mapping[str, Any]) -> int:
    """Return the retention period in days from the association's *settings*, within the rule's limits."""
    kind = get_retention_rule(key)
    if kind.days is None or kind.choice is None:
        raise ValueError(f"{key} is not deleted after a time")
    chosen = settings.get(kind.setting)
    if not isinstance(chosen, int):
        return kind.days
    fewest, most = kind.choice
    return min(max(chosen, fewest), most)


def get_retention_period(key: str, settings: Mapping[str, Any]) -> timedelta:
    """Return the retention period as a timedelta."""
    return timedelta(days=get_retention_days(key, settings))


def describe_retention_period(kind: RetentionRule, settings: Mapping[str, Any]) -> LazyMessage:
    """Describe the retention period for display."""
    if kind.until is not None:
        return kind.until
    return msg_plural("%(n)s day", "%(n)s days", get_retention_days(kind.key, settings))
