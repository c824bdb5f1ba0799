"""Save screenshots to docs/pictures as small PNG files."""

import io
import sys
from collections.abc import Callable
from pathlib import Path

from PIL import Image

from portal.config.settings import ROOT
from portal.core.i18n.messages import msg
from tests.journeys.people import Person

FOLDER = ROOT / "docs" / "pictures"
DESKTOP = (1280, 860)
PHONE = (390, 844)
COLOURS = 128  # Enough for backgrounds, text and anti-aliasing.

LOCALIZED_FORMS_FLAG = "--enable-blink-features=LangAttributeAwareFormControlUI"
"""Makes Chromium format date fields in the page's language. It treats "en" as US English."""
DAYS_BEFORE_MONTHS = """() => document.querySelectorAll(
    "[lang=en] input[type=date], [lang=en] input[type=datetime-local]").forEach((field) => {
  const {type, value} = field;
  Object.assign(field, {lang: "en-GB", type: "text"});
  Object.assign(field, {type, value});
})"""


def take_screenshot(person: Person, name: str, size: tuple[int, int] = DESKTOP) -> None:
    """Capture the part of the open page that is visible in a window of *size*."""
    page = person.page
    page.set_viewport_size({"width": size[0], "height": size[1]})
    page.emulate_media(color_scheme="light", reduced_motion="reduce")
    page.evaluate(DAYS_BEFORE_MONTHS)
    page.wait_for_load_state("networkidle")  # Page pictures load after the page.
    save_screenshot(name, page.screenshot())


def save_screenshot(name: str, data: bytes, colours: int = COLOURS) -> None:
    """Save an image as NAME.png with a reduced palette, unless that file already has the same pixels."""
    path = FOLDER / f"{name}.png"
    with Image.open(io.BytesIO(data)) as image:
        reduced = reduce_palette(image, colours)
    if not _has_pixels(path, reduced):
        reduced.save(path, optimize=True)
        sys.stdout.write(f"{path.name}\n")


def _has_pixels(path: Path, image: Image.Image) -> bool:
    try:
        with Image.open(path) as saved:
            return (
                saved.size == image.size and saved.convert("RGB").tobytes() == image.convert("RGB").tobytes()
            )
    except OSError:  # A missing or damaged file is replaced.
        return False


def reduce_palette(image: Image.Image, number: int) -> Image.Image:
    """Reduce an image to a palette of *number* of its own colours, without blending any.

    Colours are chosen greedily by the total error they remove, so a small amber mark comes before the many
    greys of anti-aliased text.
    """
    rgba = image.convert("RGBA")
    counts, colours = zip(*rgba.getcolors(rgba.width * rgba.height) or (), strict=True)
    error, nearest = [float("inf")] * len(colours), [0] * len(colours)
    palette: list[tuple[int, ...]] = []
    while len(palette) < number and any(error):
        worst = max(range(len(colours)), key=lambda index: error[index] * counts[index])
        red, green, blue, _ = colours[worst]
        for index, (r, g, b, _) in enumerate(colours):
            distance = (r - red) ** 2 + (g - green) ** 2 + (b - blue) ** 2
            if distance < error[index]:
                error[index], nearest[index] = distance, len(palette)
        palette.append((red, green, blue))
    index_of = {
        int.from_bytes(colour, sys.byteorder): nearest[index]
        for index, colour in enumerate(map(bytes, colours))
    }
    pixels = memoryview(rgba.tobytes()).cast("I")
    reduced = Image.frombytes("P", rgba.size, bytes(map(index_of.__getitem__, pixels)))
    reduced.putpalette([part for colour in palette for part in colour])
    return reduced


def capture_both_languages(person: Person, name: str, navigate: Callable[[], None] | None = None) -> None:
    """Capture the open page, or the one that *navigate* opens, as NAME.ja.png and NAME.en.png."""
    url = person.page.url
    for code in ("ja", "en"):
        switch_language(person, code)
        if navigate:
            navigate()
        else:
            person.opens(url)
        take_screenshot(person, f"{name}.{code}")


def switch_language(person: Person, code: str) -> None:
    """Switch this user's interface language."""
    if person.page.url == "about:blank":
        person.opens("/")
    if person.page.locator("html").get_attribute("lang") != code:
        person.page.goto(person.home + "/verify")
        with person.page.expect_navigation():
            person.page.locator(f'button[name="language"][value="{code}"]').click()
    person.translate = str if code == "en" else lambda english: msg(english).render(code)
