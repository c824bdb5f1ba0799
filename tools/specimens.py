"""Record the digests of the unreleased layouts' specimens: ``python -m tools.specimens``.

Run it with the pinned requirements. When a layout is released, set its ``released`` in ``specimens.json``:
its digest is then never rewritten, because issued documents depend on it.
"""

import json

from portal.letters.verification.specimens import SPECIMENS as LETTERS
from portal.lib.pdf.specimens import Specimens
from portal.signoffs.receipts.pdf_verification import SPECIMENS as RECEIPTS


def refresh(specimens: Specimens) -> None:
    """Rewrite the digest of each unreleased layout."""
    stored = specimens.read()
    for number, layout in stored["layouts"].items():
        if not layout["released"]:
            layout["digest"] = specimens.compute_digest(int(number))
    specimens.path.write_text(json.dumps(stored, ensure_ascii=False, indent=1) + "\n", "utf-8")


if __name__ == "__main__":
    refresh(LETTERS)
    refresh(RECEIPTS)
