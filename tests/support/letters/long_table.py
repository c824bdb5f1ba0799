"""Render a letter's body, such as a table of several pages."""

from portal.letters.pdf.letter import render_letter_pdf
from tests.support.pdf.examples import make_sample_letter

RECORD, SCHEDULE = make_sample_letter(languages=("en",))
LONG_TABLE = "\n".join(
    [
        "# Fees\n\n### A skipped heading level\n\n***Both*** styles.\n\n- One\n    - [Two](https://a.example//ByteRange)\n",
        "| Berth | Note |\n|---|---|",
        *(f"| Berth {n} | Note {n}^[Source *{n}*.] |" for n in range(40)),
        f"| Long | {'word ' * 950}end |\n|  |  |",
    ]
)


def render(text):
    sections = {"en": [section.as_json() for section in text.sections]}
    return render_letter_pdf({**RECORD, "layout": 5, "sections": sections}, SCHEDULE)
