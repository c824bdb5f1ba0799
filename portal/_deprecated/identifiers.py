"""The interface of the former second identifier parser."""

from typing import Any

from stdnum.exceptions import InvalidChecksum

from portal.works.fields.identifiers import InvalidIdentifierError, parse_identifier

FastPathResult = tuple[str, bool]
"""The number in canonical form, and whether a check character was verified."""
ChecksumState = list[Any]

_SCHEMES = {"isan", "eidr", "isbn", "issn", "ismn", "iswc", "isrc", "grid", "isni", "gtin", "jasrac"}


def parse_identifier_fast(scheme: str, text: str) -> FastPathResult | None:
    """Parse *text* as a number of *scheme*. Return None for another format or an unsupported scheme.

    Raise `InvalidChecksum` if the format is valid but the check character is wrong.
    """
    if scheme not in _SCHEMES:
        return None
    try:
        identifier = parse_identifier(scheme, text)
    except InvalidIdentifierError as error:
        if isinstance(error.__cause__, InvalidChecksum):
            raise InvalidChecksum from error
        return None
    return identifier.value, identifier.checked
