"""Find what staff should check before they accept a sign-on request. Read-only."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from portal.identity.people.email_addresses import address_key
from portal.lib.company_names import list_similarity_keys
from portal.sending.matching import get_name_keys

_FREE_MAIL_HOSTS: Final = frozenset(
    "126 163 aol daum docomo ezweb fastmail gmail gmx googlemail hotmail icloud live msn naver "  # noqa: SIM905
    "outlook proton protonmail qq tutanota yahoo yandex ymail zoho".split()
)
"""Providers that have a domain in many countries, such as ``yahoo.co.jp``."""
_FREE_MAIL_DOMAINS: Final = frozenset(
    {"au.com", "free.fr", "i.softbank.jp", "mac.com", "mail.com", "mail.ru", "me.com", "pm.me", "web.de"}
)


def get_domain(email: str) -> str:
    """Return the normalised domain of an email address."""
    return address_key(email).rpartition("@")[2]


def is_free_mail(email: str) -> bool:
    """Return True if a well-known provider gives such addresses to the public."""
    domain = get_domain(email)
    return domain in _FREE_MAIL_DOMAINS or domain.partition(".")[0] in _FREE_MAIL_HOSTS


class NameIndex:
    """The organisations on a letter. "Nova" and "Nova Ltd" are the same one, but "Nova GmbH" is another."""

    def __init__(self) -> None:
        self._names: dict[str, Mapping[str, str]] = {}

    def add(self, names: Mapping[str, str]) -> None:
        """Record an organisation's names, which are keyed by language."""
        self._names |= {key: names for name in names.values() for key in get_name_keys(name)[0]}

    def find(self, name: str) -> Mapping[str, str] | None:
        """Return the names of the recorded organisation that *name* refers to."""
        return next((self._names[key] for key in sorted(get_name_keys(name)[1]) if key in self._names), None)


def find_lookalikes(entries: Sequence[tuple[str, str]], others: Iterable[tuple[str, str]]) -> list[str]:
    """Return, for each (name, email), the name of another with a similar name or the same address, or ""."""
    everyone = [*entries, *others]
    keys = [[*list_similarity_keys(name), address_key(email) or name] for name, email in everyone]
    holders = defaultdict(list)
    for position, own in enumerate(keys):
        for key in set(own):
            holders[key].append(position)
    return [
        next((everyone[other][0] for key in own for other in holders[key][:2] if other != position), "")
        for position, own in enumerate(keys[: len(entries)])
    ]
