"""Render every specimen in a new process, and print the packages and fonts that this loaded as JSON."""

import json
import sys
from base64 import b64decode
from unittest.mock import patch

from portal.core.paths import PACKAGE_DIR
from portal.letters.pdf.letter import render_letter_pdf
from portal.lib.pdf.images import read_image
from portal.lib.pdf.text import font_files
from portal.signoffs.receipts.pdf_verification import SPECIMENS as RECEIPTS


def render_specimens():
    """Render them without the verifier's PDF reader, whose imports do not count."""
    stored = json.loads((PACKAGE_DIR / "letters" / "verification" / "specimens.json").read_bytes())
    for number, layout in stored["layouts"].items():
        record = stored["document"] | layout["changes"] | {"layout": int(number)}
        images = [read_image(b64decode(file)) for file in record["image_files"]]
        render_letter_pdf(record, record["schedule_csv"].encode(), images)
    for number in RECEIPTS.read()["layouts"]:
        RECEIPTS.compute_digest(int(number))


if __name__ == "__main__":
    with patch.object(font_files, "_read_font_file", wraps=font_files._read_font_file) as read:
        render_specimens()
    fonts = [call.args[0] for call in read.call_args_list]
    json.dump({"fonts": fonts, "modules": [name for name in sys.modules if "." not in name]}, sys.stdout)
