"""E-mail addresses: when one is written rightly, and when two are the same. Pure."""

from __future__ import annotations

import unicodedata

from email_validator import EmailNotValidError, validate_email

from portal.core.i18n.messages import LazyMessage, msg


def address_key(text: str) -> str:
    """How addresses are compared: NFKC, casefolded, trimmed, so that one mailbox has one account.

    Casefolding can undo the normal form, so it is normalised once more (Unicode 15, D145).
    """
    folded = unicodedata.normalize("NFKC", text).casefold()
    return unicodedata.normalize("NFKC", folded).strip()


def address_problem(text: str) -> LazyMessage | None:
    """What is wrong with an address as typed, or None. Nothing is looked up."""
    try:
        validate_email(text.strip(), check_deliverability=False)
    except EmailNotValidError:
        return msg("“%(address)s” is not an e-mail address like name@company.example.", address=text.strip())
    return None if len(text.strip()) <= 320 else msg("This e-mail address is too long.")


def domain_key(text: str) -> str | None:
    """A mail domain as domains are compared (A-labels, small letters); None if it is none."""
    try:
        found = validate_email(f"x@{text.strip().rstrip('.')}", check_deliverability=False)
    except EmailNotValidError:
        return None
    return str(found.ascii_domain).lower()


def domain_of(address: str) -> str | None:
    """The domain of an address that a machine gave, as `domain_key`; None where it is not written plainly.

    A domain that only becomes another one by being normalised (full-width letters, for example) is no domain
    here: whoever can have such an address must not get in as somebody of the domain that it looks like.
    """
    given = address.rpartition("@")[2].lower()
    try:
        found = validate_email(address, check_deliverability=False)
    except EmailNotValidError:
        return None
    return str(found.ascii_domain).lower() if given in {found.ascii_domain, found.domain} else None


def same_mailbox(one: str, other: str) -> bool:
    """Whether two addresses are one mailbox for certain: ASCII but for case, or letter by letter.

    Narrower than `address_key`, which joins what a person might type in several ways: here a machine claims.
    """
    if one.isascii() and other.isascii():
        return one.lower() == other.lower()
    return one == other
