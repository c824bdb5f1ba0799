"""The withheld names and titles that the checks before issuing find in a record."""

from collections.abc import Mapping
from typing import Any

from portal.letters.record.disclosure import Effect, find_disclosures
from portal.letters.record.schema import EditionKind


def list_disclosed(full: Mapping[str, Any], edition: EditionKind) -> tuple[tuple[str, str], ...]:
    """Return the distinct ``(part, term)`` pairs that *edition* must not show, without mere warnings."""
    disclosures = (found for found in find_disclosures(full) if found.effect is not Effect.warns)
    return tuple(dict.fromkeys((found.part, found.term) for found in disclosures if found.edition is edition))
