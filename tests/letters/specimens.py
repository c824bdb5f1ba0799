"""Specimens of every kind of letter, and what their pages looked like when somebody last looked at them.

``python -m tests.letters.specimens`` draws them anew into ``golden/``; with a folder, the PDFs too, to be looked at.
"""

import subprocess
import sys
import tempfile
from itertools import product
from pathlib import Path

from PIL import Image, ImageOps

from portal.campaigns.service import STAGE_WORDS
from portal.core.i18n.messages import msg
from portal.evidence.service import PRINTED
from portal.letters.letterhead import SIZES
from portal.letters.pdf.certificate import certificate_pdf
from portal.letters.pdf.letter import letter_pdf
from portal.letters.record.schema import LAYOUT
from portal.lib.pdf.image_resize import drawing, photograph
from portal.lib.pdf.images import described, read_image
from portal.rehearsal.inputs import EXAMPLE
from tests.letters.pdf.test_certificate import COUNTED
from tests.lib.pdf.examples import MEMBERS, full, projection, table, works

GOLDEN = Path(__file__).with_name("golden")
LANGUAGES = (("en",), ("ja",), ("en", "ja"))
DPI = 32
"""Enough to see every line move, and no letter of it: what counts is where things stand."""
ACROSS = 8


def named(count):
    """So many members: the dozen, then their departments."""
    return [
        (japanese, english, category)
        if number < len(MEMBERS)
        else (f"{japanese}第{number // 12 + 1}制作部", f"{english} Unit {number // 12 + 1}", category)
        for number in range(count)
        for japanese, english, category in [MEMBERS[number % 12]]
    ]


def letter(count, languages, *, each=1, **more):
    """A letter of *count* members with about *each* works of each."""
    members = named(count)
    schedule = table(works([(english, japanese) for japanese, english, _ in members[:40]], each))
    record = projection(languages=languages, members=members, schedule=schedule)
    return letter_pdf({**record, **more}, schedule)


def with_pictures(paper):
    """A letter with logo, seal and pictures of its exhibits."""
    example = {path.stem: path.read_bytes() for path in sorted(EXAMPLE.glob("*.png"))}
    logo, stamp = (drawing(example.pop(part), SIZES[part]) for part in ("logo", "stamp"))
    stills = [photograph(data, PRINTED) for data in example.values()]
    members = named(12)
    schedule = table(works([(english, japanese) for japanese, english, _ in members], 3))
    record = projection(languages=("en", "ja"), members=members, schedule=schedule, exhibits=len(stills))
    record |= {"layout": LAYOUT, "paper": paper}
    record["association"] |= {"logo": described(logo), "stamp": described(stamp)}
    for one, still in zip(record["exhibits"], stills, strict=True):
        one["picture"] = described(still)
    return letter_pdf(record, schedule, map(read_image, (logo, stamp, *stills)))


def certificate():
    """With every picture, and the evidence of each sign-off."""
    record, at = full(members=named(12)), COUNTED["opened_at"]
    evidence = [
        ["Answer", "approves"], ["Answered by", "架空 直子"], ["Placed", "Nov 3, 2026, 05:00 UTC"],
        ["On what authority", "Head of Legal"], ["Confirmed for this act with", "Passkey Nov 3, 2026, 05:00 UTC"],
    ]  # fmt: skip
    stages = [
        {"words": words.in_each(("en", "ja")), "at": None, "here": False} for words in STAGE_WORDS.values()
    ]
    stages[0] |= {"at": at, "here": True}
    record["counted"] = COUNTED | {
        "answers": {one["member"]: {"evidence": evidence} for one in record["signatories"]["named"]},
        "territories": {"works": {"JP": 5, "US": 2, "SG": 1}, "worldwide": 3, "members": {"JP": 11, "FR": 1}},
        "stages": stages,
        "timeline": [
            {"words": msg(text, n=1).in_each(("en", "ja")), "at": at}
            for text in ("Campaign set up", "Vote %(n)s opened")
        ],
    }
    return certificate_pdf(record)


SPECIMENS = {
    f"members-{count}.{'-'.join(languages)}": (
        lambda count=count, languages=languages: letter(count, languages)
    )
    for count, languages in product((12, 36, 500), LANGUAGES)
} | {
    "us-letter.en": lambda: letter(36, ("en",), paper="letter"),
    "pictures.en-ja": lambda: with_pictures("a4"),
    "pictures-us-letter.en-ja": lambda: with_pictures("letter"),
    "schedule-10000.en-ja": lambda: letter(40, ("en", "ja"), each=250),
    "translation-annexed.ja": lambda: letter(12, ("ja", "en"), annexed=True),
    "certificate.en-ja": certificate,
}


def pages(pdf, folder):
    """Every page in grey; of more than thirty those at the beginning, in the middle and at the end."""
    path = Path(folder) / "specimen.pdf"
    path.write_bytes(pdf)
    for old in Path(folder).glob("page-*"):
        old.unlink()
    info = subprocess.run(["pdfinfo", path], capture_output=True, text=True, check=True).stdout
    count = int(next(line for line in info.splitlines() if line.startswith("Pages:")).split()[1])
    ranges = [(1, count)] if count <= 30 else [(1, 10), (count // 2, count // 2 + 1), (count - 3, count)]
    for first, last in ranges:
        subprocess.run(
            ["pdftoppm", "-gray", "-r", str(DPI), "-f", str(first), "-l", str(last), path, f"{folder}/page"],
            check=True,
        )
    return [Image.open(one).convert("L") for one in sorted(Path(folder).glob("page-*"))]


def sheet(shown):
    """The pages side by side as they are kept, in sixteen steps of grey."""
    wide, high = shown[0].size
    whole = Image.new("L", (ACROSS * wide, -(-len(shown) // ACROSS) * high), 255)
    for number, page in enumerate(shown):
        whole.paste(page, (number % ACROSS * wide, number // ACROSS * high))
    return ImageOps.posterize(whole, 4)


def main(folder=None):
    GOLDEN.mkdir(exist_ok=True)
    for name, make in SPECIMENS.items():
        pdf = make()
        if folder:
            Path(folder, f"{name}.pdf").write_bytes(pdf)
        with tempfile.TemporaryDirectory() as passing:
            sheet(pages(pdf, passing)).quantize(16).save(GOLDEN / f"{name}.png", optimize=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
