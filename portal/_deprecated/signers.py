"""Read and write signers as lines of text. The Signers page now carries them in a table."""

from __future__ import annotations

import re
from collections.abc import Iterable

from portal.core.errors import FieldError
from portal.lib.spreadsheets.table import ReadError
from portal.sending.signers import Signer, read_signer_table


def parse_signers(text: str) -> tuple[tuple[Signer, ...], tuple[FieldError, ...]]:
    """Return the signers and the errors of `read_signer_table`, without its report."""
    try:
        parsed = read_signer_table(text)
    except ReadError as error:
        return (), (FieldError("lines", error.sentence),)
    return parsed.signers, parsed.problems


def format_signers(signers: Iterable[Signer]) -> str:
    """Return text that `parse_signers` reads back as the same signers."""
    return "\n".join(
        ", ".join(map(_quote, (signer.company, signer.name, signer.email))) for signer in signers
    )


def _quote(cell: str) -> str:
    return '"{}"'.format(cell.replace('"', '""')) if re.search(r'[,;"、，；|]', cell) else cell
