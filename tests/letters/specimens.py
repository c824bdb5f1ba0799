"""Specimens of every kind of letter, for visual regression tests against golden images.

``python -m tests.letters.specimens`` regenerates the images in ``golden/``. Pass a directory to also write
the PDFs there for inspection.
"""

import subprocess
import sys
import tempfile
from itertools import product
from pathlib import Path

from PIL import Image, ImageOps

from portal.evidence.service import MAX_PRINT_SIZE
from portal.letters.letterhead import SIZES
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.schema import LAYOUT
from portal.lib.pdf.image_resize import resize_to_jpeg, resize_to_png
from portal.lib.pdf.images import describe_image, read_image
from portal.rehearsal.inputs import EXAMPLE
from tests.support.pdf.examples import (
    MEMBERS,
    make_certificate_record,
    make_projection,
    make_schedule_csv,
    make_work_rows,
)

GOLDEN = Path(__file__).with_name("golden")
LANGUAGES = (("en",), ("ja",), ("en", "ja"))
DPI = 32
"""Enough resolution to detect a moved line but not to read it, because only the layout matters."""
PAGES_PER_ROW = 8


def make_specimen_members(count):
    """Return *count* members: the twelve examples, then numbered units of them."""
    return [
        (japanese, english, category)
        if number < len(MEMBERS)
        else (f"{japanese}第{number // 12 + 1}制作部", f"{english} Unit {number // 12 + 1}", category)
        for number in range(count)
        for japanese, english, category in [MEMBERS[number % 12]]
    ]


def render_specimen_letter(count, languages, *, each=1, **more):
    """Render a letter with *count* members and about *each* works per member."""
    members = make_specimen_members(count)
    schedule = make_schedule_csv(
        make_work_rows([(english, japanese) for japanese, english, _ in members[:40]], each)
    )
    record = make_projection(languages=languages, members=members, schedule=schedule)
    return render_letter_pdf({**record, **more}, schedule)


def render_letter_with_images(paper):
    """Render a letter with a logo, a stamp and exhibit images."""
    example = {path.stem: path.read_bytes() for path in sorted(EXAMPLE.glob("*.png"))}
    logo, stamp = (resize_to_png(example.pop(part), SIZES[part]) for part in ("logo", "stamp"))
    stills = [resize_to_jpeg(data, MAX_PRINT_SIZE) for data in example.values()]
    members = make_specimen_members(12)
    schedule = make_schedule_csv(make_work_rows([(english, japanese) for japanese, english, _ in members], 3))
    record = make_projection(languages=("en", "ja"), members=members, schedule=schedule, exhibits=len(stills))
    record |= {"layout": LAYOUT, "paper": paper}
    record["association"] |= {"logo": describe_image(logo), "stamp": describe_image(stamp)}
    for exhibit, still in zip(record["exhibits"], stills, strict=True):
        exhibit["picture"] = describe_image(still)
    return render_letter_pdf(record, schedule, map(read_image, (logo, stamp, *stills)))


def render_specimen_certificate():
    """Render a certificate with the evidence of each signature."""
    return render_certificate_pdf(make_certificate_record(12))


SPECIMENS = {
    f"members-{count}.{'-'.join(languages)}": (
        lambda count=count, languages=languages: render_specimen_letter(count, languages)
    )
    for count, languages in product((12, 36, 500), LANGUAGES)
} | {
    "us-letter.en": lambda: render_specimen_letter(36, ("en",), paper="letter"),
    "pictures.en-ja": lambda: render_letter_with_images("a4"),
    "pictures-us-letter.en-ja": lambda: render_letter_with_images("letter"),
    "schedule-10000.en-ja": lambda: render_specimen_letter(40, ("en", "ja"), each=250),
    "translation-annexed.ja": lambda: render_specimen_letter(12, ("ja", "en"), annexed=True),
    "certificate.en-ja": render_specimen_certificate,
}


def rasterize_pages(pdf, folder):
    """Rasterize the pages in greyscale. Above thirty pages, sample the start, middle and end."""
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
    return [Image.open(image_path).convert("L") for image_path in sorted(Path(folder).glob("page-*"))]


def build_contact_sheet(pages):
    """Tile the pages into one image with sixteen grey levels, as stored in ``golden/``."""
    width, height = pages[0].size
    montage = Image.new("L", (PAGES_PER_ROW * width, -(-len(pages) // PAGES_PER_ROW) * height), 255)
    for number, page in enumerate(pages):
        montage.paste(page, (number % PAGES_PER_ROW * width, number // PAGES_PER_ROW * height))
    return ImageOps.posterize(montage, 4)


def main(folder=None):
    GOLDEN.mkdir(exist_ok=True)
    for name, make in SPECIMENS.items():
        pdf = make()
        if folder:
            Path(folder, f"{name}.pdf").write_bytes(pdf)
        with tempfile.TemporaryDirectory() as temp_dir:
            build_contact_sheet(rasterize_pages(pdf, temp_dir)).quantize(16).save(
                GOLDEN / f"{name}.png", optimize=True
            )


if __name__ == "__main__":
    main(*sys.argv[1:])
