"""The versions of a letter's layout (docs/decisions/0022).

Version 4 drops the second name column if every member has one name, and uses Chinese and Korean glyph forms
in the schedule too. Version 5 is a new design, with a signature block and the Japanese form
(`portal.letters.pdf.v5`). Version 6 adds a legend, references, images, what follows the signature, statements
and joint issuers. Version 7 starts in the recipient's language, and prints Japanese labels only in a letter
that has a Japanese text. It also repeats legends on later pages and lists signatories down the columns.
Version 8's certificate no longer implies that every signer at Standard assurance used a personal link.
Its schedule omits unstated types and empty columns, and prints URLs.
Version 9 replaces the verification page with one line, and marks only a recipient edition that differs.
"""

from __future__ import annotations

from typing import Final

CURRENT: Final = 9
"""The layout of new rounds. A round freezes it, so that its letter is issued as its signers saw it."""
UNRECORDED: Final = 5
"""The layout of a round that was opened before rounds recorded theirs."""
