"""Lay out the members and supporters below the signature: by name, with signers or with logos."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from itertools import groupby
from math import sqrt
from typing import Any, Final

from portal.core.layouts import is_short_supplement
from portal.letters.pdf.labels import format_count, get_language_name
from portal.letters.pdf.page_template import (
    A4,
    INK,
    WIDTH,
    LayoutContext,
    build_heading,
    build_paragraph,
    fit_image_size,
)
from portal.letters.pdf.v5.conventions import format_date, format_person_name, is_american
from portal.letters.record.supporters import count_supporters, list_supporters
from portal.lib.pdf.canvas import BLACK, GREY, HAIRLINE_GREY, Colour, PdfCanvas, get_serif_family
from portal.lib.pdf.interpreters import sum_lengths
from portal.lib.pdf.pagination import DrawingBlock, FlowBlock
from portal.lib.pdf.text.line_breaks import wrap_to_width
from portal.lib.pdf.text.unicode_additions import capitalize_first
from portal.lib.pdf.text_table import LazyNode
from portal.members.names import get_letter_names

_Signatory = Mapping[str, Any]

_LABELS: Final[Mapping[str, Mapping[str, str]]] = {
    "heading": {"en": "Joined by {who}", "ja": "賛同会員（{who}）"},
    "following": {"en": "the following {members}", "ja": "以下の{members}"},
    "above": {
        "en": "the {members} listed after the {language} text",
        "ja": "{language}の文面の後に掲げる{members}",
    },
    "company": {"en": "{n} companies", "ja": "{n}社"},
    "company_one": {"en": "company", "ja": "1社"},
    "association": {"en": "{n} {organisation}s", "ja": "{n}団体"},
    "association_one": {"en": "{organisation}", "ja": "1団体"},
    "mixed": {"en": "{n} companies and {organisation}s", "ja": "{n}社・団体"},
    "others": {
        "en": "{named} and by {n} other members not named in this edition",
        "ja": "{named}のほか、名称を記載しない{n}者",
    },
    "others_one": {
        "en": "{named} and by one other member not named in this edition",
        "ja": "{named}のほか、名称を記載しない1者",
    },
    "unnamed": {"en": "{n} members not named in this edition", "ja": "名称を記載しない{n}者"},
    "unnamed_one": {"en": "one member not named in this edition", "ja": "名称を記載しない1者"},
    "signatories": {"en": "Signatories", "ja": "賛同会員"},
    "other_signatories": {"en": "Other signatories", "ja": "その他の賛同会員"},
    "additional_signatories": {"en": "Additional signatories", "ja": "追加の賛同会員"},
    "supporters": {"en": "Supporters", "ja": "賛同団体"},
    "bracketed": {"en": "{text} ({note})", "ja": "{text}（{note}）"},
    "all_named": {"en": "{total}", "ja": "{total}者"},
    "some_named": {
        "en": "{total}, including {unnamed} not named here",
        "ja": "{total}者、うち{unnamed}者は名称非掲載",
    },
    "none_named": {"en": "{total}, not named here", "ja": "{total}者、名称非掲載"},
    "elsewhere": {
        "en": "{counted}; listed after the {language} text",
        "ja": "{counted}。{language}の文面の後に掲載",
    },
    "continued": {"en": "continued", "ja": "続き"},
    "placeholder": {
        "en": "[The members that sign will be listed here.]",
        "ja": "［署名した会員の名称がここに入ります。］",
    },
    "syllabary": {
        "en": "in Japanese syllabary order; any names without a Japanese reading follow alphabetically",
        "ja": "五十音順（読みのない名称は、その後にアルファベット順）",
    },
    "order_unsorted": {"en": "Listed in no particular order.", "ja": "掲載は、順不同です。"},
    "order_gojuon": {"en": "Listed {order}.", "ja": "掲載は、{order}によります。"},
    "order_alphabetical": {
        "en": "Listed in alphabetical order.",
        "ja": "掲載は、英文名称のアルファベット順によります。",
    },
    "order_category": {
        "en": "Listed by category, then {order}.",
        "ja": "掲載は、分類ごとに{order}によります。",
    },
    "order_associations_first": {
        "en": "Associations are listed before companies, each {order}.",
        "ja": "掲載は、団体、会社の順とし、それぞれ{order}によります。",
    },
    "how_supporters_signed": {
        "en": "Supporters signed online, confirming an email address and declaring their own authority.",
        "ja": "賛同団体は、メールアドレスの確認を経てオンラインで署名しており、"
        "署名権限は本人の申告によります。",
    },
    "no_category": {"en": "Other members", "ja": "その他の会員"},
    "signer": {"en": "{name}, {title}", "ja": "{title}　{name}"},
    "logo": {"en": "Logo of {name}", "ja": "{name}のロゴ"},
    "recorded": {
        "en": "* Approval given by telephone, in writing or at a meeting, and recorded by our staff.",
        "ja": "* 電話、書面又は会議で示された承認を、当団体の事務局が記録したものです。",
    },
}
_ORDER_NOTES: Final = {
    "unsorted": "（順不同）",
    "gojuon": "（五十音順）",
    "alphabetical": "（アルファベット順）",
    "category": "（分類別・五十音順）",
    "associations_first": "（団体・会社別、五十音順）",
}
"""From layout 9, only a Japanese text states the order, in its customary form."""

_SMALL_NUMBERS: Final = ("no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine")
_MAX_REPEATED: Final = 60
"""A longer list is printed only after the text in the first language."""
_MAX_UNSPLIT_HEIGHT: Final = 200.0
"""From layout 6, a list no taller than this, in points, is not split across pages."""
_MAX_UNSPLIT_LOGOS: Final = 12
"""From layout 9, a list of up to this many logos is not split across pages."""
_COMPACT_THRESHOLD: Final = 60
"""A longer list of supporters' names is set in smaller type, in three columns if that is shorter."""
_NUMBER_WIDTH: Final = 22.0
_FONT_SIZES: Final = {"names": 9.5, "signers": 9.5, "logos": 8.5, "compact": 7.5}
_GUTTER: Final = 12.0
_WIDE_GUTTER: Final = 24.0
"""From layout 7, the space between a name in full-size type and the next column's number."""
_LOGO_BOX: Final = (112.0, 40.0)
_LOGO_AREA: Final = 2_400.0
"""In square points. Limiting the area gives wide and square logos a similar weight."""
_LOGO_GAP: Final = 5.0
_SMALL_LOGO_COLUMNS: Final = 4
_SMALL_LOGO_SCALE: Final = 0.7
"""From layout 9, more than two rows of logos are set smaller, so that they fit under the signature."""


@dataclass(frozen=True)
class _Line:
    text: str
    language: str
    size: float
    bold: bool = False
    colour: Colour = BLACK

    @property
    def height(self) -> float:
        return self.size * 1.36


@dataclass(frozen=True)
class _Cell:
    """A member's entry. Without a logo, ``wordmark`` is its name set in the logo's place."""

    signatory: _Signatory
    name: str
    lines: Sequence[_Line]
    wordmark: Sequence[_Line] = ()


@dataclass
class _RowsBlock(FlowBlock):
    """The rows of a list. A short list stays on one page, and a long one repeats its ``heading``."""

    rows: Sequence[DrawingBlock]
    heading: _Line
    before: float = 0.0
    after: float = 0.0
    keep: bool = False
    whole: bool = False

    def measure(self, width: float) -> list[float]:
        return [height for row in self.rows for height in row.measure(width)]

    def least(self) -> tuple[int, int]:
        count = (
            len(self.rows)
            if self.whole or sum_lengths(self.measure(WIDTH)) <= _MAX_UNSPLIT_HEIGHT
            else min(len(self.rows), 2)
        )
        return count, count

    def again(self, start: int) -> float:
        return self.heading.height + 6 if start else 0.0

    def text(self, start: int) -> str:
        """Return a row's longest name, for the error if the row is taller than a page."""
        return self.rows[start].text

    def draw(self, sheet: PdfCanvas, x: float, top: float, start: int, end: int) -> None:
        if start:
            with sheet.artifact():
                _draw_lines(sheet, [self.heading], x, top, "left")
        self._draw_rows(sheet, x, top - self.again(start), start, end)

    def _draw_rows(self, sheet: PdfCanvas, x: float, top: float, start: int, end: int) -> None:
        for row in self.rows[start:end]:
            row.paint(sheet, x, top)
            top -= row.height


@dataclass
class _ColumnsBlock(_RowsBlock):
    """A list that runs down the columns of each page. Each slice adds ``across`` entries to the page."""

    entries: Sequence[DrawingBlock] = field(kw_only=True)
    across: int = field(kw_only=True)

    def measure(self, width: float) -> list[float]:
        del width
        return self.measure_from(0)

    def measure_from(self, start: int) -> list[float]:
        """Return the height that each slice adds to a page that starts at slice *start*.

        Beyond that page, the heights are estimates.
        """
        heights, total = super().measure(WIDTH), 0.0
        for index in range(start, len(heights)):
            heights[index] = max(0.0, sum_lengths(self._measure_rows(start, index + 1)) - total)
            total += heights[index]
            if total > A4[1]:
                break
        return heights

    def _measure_rows(self, start: int, end: int) -> list[float]:
        heights = [entry.height for entry in self.entries[start * self.across : end * self.across]]
        return [max(heights[row :: end - start]) for row in range(end - start)]

    def _draw_rows(self, sheet: PdfCanvas, x: float, top: float, start: int, end: int) -> None:
        heights = self._measure_rows(start, end)
        for index, entry in enumerate(self.entries[start * self.across : end * self.across]):
            column, row = divmod(index, end - start)
            entry.paint(sheet, x + column * WIDTH / self.across, top - sum_lengths(heights[:row]))


def _label(key: str, text_language: str, /, count: int = 0, **values: object) -> str:
    texts = _LABELS[f"{key}_one" if count == 1 else key]
    is_spelled_out = text_language != "ja" and count < len(_SMALL_NUMBERS)
    number = _SMALL_NUMBERS[count] if is_spelled_out else format_count(count)
    return texts.get(text_language, texts["en"]).format(n=number, **values)


def layout_signatories(letter: LayoutContext, language: str) -> Iterator[FlowBlock]:
    """Yield the lists that follow the signature: the members, then the supporters."""
    has_supporters = bool(count_supporters(letter.record))
    if not letter.record["signatories"]["total"] and not has_supporters:
        yield build_paragraph(_label("placeholder", language), language, colour=GREY, before=18)
        return
    yield from _layout_members(letter, language)
    if has_supporters:
        yield from _layout_supporters(letter, language)


def _layout_supporters(letter: LayoutContext, language: str) -> Iterator[FlowBlock]:
    named, name = list_supporters(letter.record), _label("supporters", language)
    is_listed = language == letter.main_language or len(named) <= _MAX_REPEATED
    count = _format_count(letter, language, len(named), count_supporters(letter.record), is_listed=is_listed)
    title, has_list = _label("bracketed", language, text=name, note=count), is_listed and bool(named)
    keep = has_list or letter.layout >= 9
    yield build_heading(title, language, level=2, before=20, after=6, keep=keep, bookmark=title, depth=1)
    if letter.layout >= 9:
        note = _label("how_supporters_signed", language)
        yield build_paragraph(note, language, size=8.5, colour=GREY, justify=False, keep=has_list)
    for style, group in _group_supporters(letter, named) if has_list else ():
        column_counts = {"logos": [_count_logo_columns(letter, language)], "compact": [2, 3]}.get(
            style, [min(len(group), 2)]
        )
        layouts = (_build_list(letter, group, language, style, across, name) for across in column_counts)
        yield min(layouts, key=lambda block: sum_lengths(block.measure(WIDTH)))


def _group_supporters(letter: LayoutContext, named: list[_Signatory]) -> list[tuple[str, list[_Signatory]]]:
    """Return each style with its supporters. In a long list, those without a logo follow the logos."""
    style = _get_style(letter, named)
    if len(named) <= _COMPACT_THRESHOLD or style == "signers":
        return [(style, named)]
    with_logo = [supporter for supporter in named if supporter.get("logo")]
    without_logo = _renumber(
        (supporter for supporter in named if not supporter.get("logo")), len(with_logo) + 1
    )
    return [(style, group) for style, group in (("logos", with_logo), ("compact", without_logo)) if group]


def _layout_members(letter: LayoutContext, language: str) -> Iterator[FlowBlock]:
    """Yield the members' heading and list. Joint issuers are in neither."""
    named, total = _list_named(letter), letter.record["signatories"]["total"] - len(letter.joint_issuers)
    if not total:
        return
    is_listed = language == letter.main_language or len(named) <= _MAX_REPEATED
    if letter.layout < 6:
        title = _format_heading(letter, language, is_listed=is_listed)
    else:
        count = _format_count(letter, language, len(named), total, is_listed=is_listed)
        title = _label("bracketed", language, text=_get_list_name(letter, language), note=count)
    has_list = is_listed and bool(named)
    gap = 20 if letter.layout < 9 else 12
    yield build_heading(title, language, level=2, before=gap, after=6, keep=has_list, bookmark=title, depth=1)
    if not has_list:
        return
    blocks = [*_layout_groups(letter, language)]
    notes = [*_list_notes(letter, language)]
    blocks[-1].keep = bool(notes) and blocks[-1].least()[0] == len(blocks[-1].measure(WIDTH))
    yield from blocks
    for number, note in enumerate(notes, 1):
        options = {"before": 5 if number == 1 else 0, "keep": number < len(notes)}
        yield build_paragraph(note, language, size=8.5, colour=GREY, justify=False, after=1, **options)


def _list_named(letter: LayoutContext) -> list[_Signatory]:
    """Return the named signatories other than the joint issuers, numbered from 1."""
    named = letter.record["signatories"]["named"]
    if not letter.joint_issuers:
        return list(named)
    return _renumber((signatory for signatory in named if not signatory.get("issuer")), 1)


def _renumber(signatories: Iterable[_Signatory], start: int) -> list[_Signatory]:
    return [{**signatory, "position": position} for position, signatory in enumerate(signatories, start)]


def _get_list_name(letter: LayoutContext, language: str) -> str:
    if is_short_supplement(letter.record):
        return _label("additional_signatories", language)
    return _label("other_signatories" if letter.joint_issuers else "signatories", language)


def _format_count(letter: LayoutContext, language: str, named: int, total: int, *, is_listed: bool) -> str:
    """Return the count in a heading from layout 6: "10, including 1 not named here"."""
    key = "all_named" if named == total else "some_named" if named else "none_named"
    count = _label(key, language, total=format_count(total), unnamed=format_count(total - named))
    if not is_listed:
        count = _label(
            "elsewhere", language, counted=count, language=get_language_name(letter.main_language, language)
        )
    return count


def _format_heading(letter: LayoutContext, language: str, *, is_listed: bool) -> str:
    """Return layout 5's heading, which calls the members companies only if all those named are."""
    named = letter.record["signatories"]["named"]
    unnamed = letter.record["signatories"]["total"] - len(named)
    if not named:
        return _label("heading", language, who=_label("unnamed", language, unnamed))
    kinds = {signatory.get("kind", "company") for signatory in named}
    organisation = "organization" if is_american(letter) else "organisation"
    members = _label(
        "mixed" if len(kinds) > 1 else min(kinds), language, len(named), organisation=organisation
    )
    language_name = get_language_name(letter.main_language, language)
    who = _label("following" if is_listed else "above", language, members=members, language=language_name)
    return _label("heading", language, who=_label("others", language, unnamed, named=who) if unnamed else who)


def _list_notes(letter: LayoutContext, language: str) -> Iterator[str]:
    named = _list_named(letter)
    if any(signatory.get("recorded") for signatory in named):
        yield _label("recorded", language)
    rule = "unsorted" if letter.record["order"].get("unsorted") else letter.record["order"]["rule"]
    # Without Japanese names, a note on the syllabary would only puzzle the reader.
    if len(named) > 1 and (rule == "alphabetical" or any("ja" in member["names"] for member in named)):
        if letter.layout < 9:
            yield _label(f"order_{rule}", language, order=_label("syllabary", language))
        elif language == "ja":
            yield _ORDER_NOTES[rule]


def _get_style(letter: LayoutContext, named: Iterable[_Signatory]) -> str:
    style = str((letter.record.get("presentation") or {}).get("signatories", "names"))
    return "names" if style == "logos" and not any(signatory.get("logo") for signatory in named) else style


def _count_logo_columns(letter: LayoutContext, language: str) -> int:
    """Return the logos to a row, for members and supporters alike. Japanese names need the wider columns."""
    count = len(_list_named(letter)) + len(list_supporters(letter.record))
    return _SMALL_LOGO_COLUMNS if letter.layout >= 9 and count > 6 and language != "ja" else 3


def _layout_groups(letter: LayoutContext, language: str) -> Iterator[FlowBlock]:
    named, categories = _list_named(letter), letter.record.get("categories")
    style = _get_style(letter, named)
    across = _count_logo_columns(letter, language) if style == "logos" else 2 if len(named) > 1 else 1
    for category, group in groupby(named, lambda signatory: signatory["category"] if categories else None):
        if categories:
            title = (
                letter.get_localized(categories[category], language)
                if category
                else _label("no_category", language)
            )
            yield build_heading(capitalize_first(title), language, level=3, size=9.5, colour=INK)
        block = _build_list(letter, group, language, style, across, _get_list_name(letter, language))
        block.keep = block.whole and len(named) <= _MAX_UNSPLIT_LOGOS  # Keeps the categories together.
        yield from block.rows if letter.layout < 6 else [block]


def _build_list(
    letter: LayoutContext,
    signatories: Iterable[_Signatory],
    language: str,
    style: str,
    across: int,
    name: str,
) -> _RowsBlock:
    """Build the list called *name*. From layout 7, numbered entries run down the columns."""
    continued = _label("bracketed", language, text=name, note=_label("continued", language))
    heading = _Line(continued, language, 11, bold=True)
    if letter.layout < 7 or style == "logos":
        rows = list_rows(letter, signatories, language, style, across)
        return _RowsBlock(
            rows, heading, whole=letter.layout >= 9 and len(rows) * across <= _MAX_UNSPLIT_LOGOS
        )
    cells = (_build_cell(letter, signatory, language, style, WIDTH / across) for signatory in signatories)
    items = LazyNode("L")
    entries = [_build_row(letter, [cell], language, style, across, items) for cell in cells]
    tallest = [
        max(entries[start : start + across], key=lambda entry: entry.height)
        for start in range(0, len(entries), across)
    ]
    return _ColumnsBlock(tallest, heading, entries=entries, across=across)


def list_rows(
    letter: LayoutContext, signatories: Iterable[_Signatory], language: str, style: str, across: int
) -> list[DrawingBlock]:
    """Return the entries of *signatories* in *style* as one list, *across* to a row."""
    cells = [_build_cell(letter, signatory, language, style, WIDTH / across) for signatory in signatories]
    items, rows = LazyNode("L"), []
    for start in range(0, len(cells), across):
        row = _build_row(letter, cells[start : start + across], language, style, across, items)
        # Neither the first nor the last row is left alone on a page.
        row.keep = start + across < len(cells) and (not start or start + 2 * across >= len(cells))
        rows.append(row)
    return rows


def add_location(letter: LayoutContext, signatory: _Signatory, name: str, language: str) -> str:
    """Return *name* followed by the signatory's location in brackets, if the record has one."""
    location = letter.get_localized(signatory.get("location"), language)
    return _label("bracketed", language, text=name, note=location) if location else name


def get_signer_name(signer: Mapping[str, Any], language: str) -> str:
    """Return the signer's name for the text in *language*: outside Japanese, in Latin script if given."""
    return str(signer["name"] if language == "ja" else signer.get("latin_name") or signer["name"])


def _build_cell(
    letter: LayoutContext, signatory: _Signatory, language: str, style: str, width: float
) -> _Cell:
    (name, name_language), *other_names = get_letter_names(signatory, language)
    gutter = _WIDE_GUTTER if letter.layout >= 7 and style in {"names", "signers"} else _GUTTER
    max_width = width - gutter - (0 if style == "logos" else _NUMBER_WIDTH)

    def wrap(text: str, tag: str, size: float, *, bold: bool = False, colour: Colour = BLACK) -> list[_Line]:
        lines = wrap_to_width(text, get_serif_family(tag, bold=bold), size, max_width)
        return [_Line(line, tag, size, bold, colour) for line in lines]

    caption = add_location(letter, signatory, name, language) + (" *" if signatory.get("recorded") else "")
    size = _FONT_SIZES[style]
    lines, wordmark = wrap(caption, name_language, size, bold=style == "signers"), []
    if letter.layout >= 7 and len(lines) > 1 and signatory.get("location"):
        # Break before the location instead of inside it, unless that takes another line.
        broken = f"{name}\n{caption.removeprefix(name).lstrip()}"
        lines = min(wrap(broken, name_language, size, bold=style == "signers"), lines, key=len)
    if style == "logos" and not signatory.get("logo"):
        is_bold = letter.layout < 9
        lines, wordmark = [], wrap(caption, name_language, 10, bold=is_bold, colour=INK if is_bold else BLACK)
    other_size, colour = (size - 1, GREY) if letter.layout < 7 else (min(size, 9.0), BLACK)
    lines += [line for text, tag in other_names for line in wrap(text, tag, other_size, colour=colour)]
    if style == "signers" and (signer := signatory.get("signer")):
        title = letter.get_localized(signer["title"], language)
        person = format_person_name(letter, get_signer_name(signer, language), language)
        person = _label("signer", language, name=person, title=title) if title else person
        day = format_date(letter, date.fromisoformat(signer["date"]), language)
        lines += [*wrap(person, language, 9), *wrap(day, language, 8.5, colour=GREY)]
    return _Cell(signatory, name, lines, wordmark)


def _measure(lines: Sequence[_Line]) -> float:
    return sum_lengths(line.height for line in lines)


def _build_row(
    letter: LayoutContext, cells: Sequence[_Cell], language: str, style: str, across: int, items: LazyNode
) -> DrawingBlock:
    has_logos, width = style == "logos", WIDTH / across
    is_small = letter.layout >= 9 and across == _SMALL_LOGO_COLUMNS
    scale = _SMALL_LOGO_SCALE if is_small else 1.0
    pad = {"names": 2.0, "signers": 5.0, "logos": 3.0 if is_small else 7.0, "compact": 0.8}[style]
    box_height = max(_LOGO_BOX[1] * scale, *(_measure(cell.wordmark) for cell in cells)) if has_logos else 0.0
    logo_space = box_height + (1.0 if is_small else _LOGO_GAP) if has_logos else 0.0
    height = logo_space + max(_measure(cell.lines) for cell in cells) + 2 * pad

    def paint(canvas: PdfCanvas, x: float, top: float) -> None:
        for column, cell in enumerate(cells):
            left, item = x + column * width, items(canvas).add("LI")
            if style == "signers":
                canvas.rule(left, top, left + width - _GUTTER, weight=0.4, colour=HAIRLINE_GREY)
            if not has_logos:
                number = _Line(f"{cell.signatory['position']}", "en", _FONT_SIZES[style], colour=GREY)
                with canvas.marked(item.add("Lbl")):
                    _draw_lines(canvas, [number], left + _NUMBER_WIDTH - 6, top - pad, "right")
            body = item.add("LBody")
            anchor, align = (left + width / 2, "centre") if has_logos else (left + _NUMBER_WIDTH, "left")
            if has_logos and (logo := cell.signatory.get("logo")):
                logo_width, logo_height = (length * scale for length in _fit_logo(logo))
                alt_text = _label("logo", language, name=cell.name)
                with canvas.marked(body.add("Figure", language=language, alternative=alt_text)):
                    bottom = top - pad - (box_height + logo_height) / 2
                    canvas.draw_image(
                        anchor - logo_width / 2, bottom, logo_width, logo_height, letter.get_image(logo)
                    )
            for lines, upper in (
                (cell.wordmark, top - pad - (box_height - _measure(cell.wordmark)) / 2),
                (cell.lines, top - pad - logo_space),
            ):
                y = upper
                for tag, run in groupby(lines, lambda line: line.language):
                    with canvas.marked(body.add("P", language=tag)):
                        y = _draw_lines(canvas, [*run], anchor, y, align)

    return DrawingBlock(height, paint, text=max((cell.name for cell in cells), key=len))


def _fit_logo(logo: Mapping[str, Any]) -> tuple[float, float]:
    width, height = fit_image_size(logo, *_LOGO_BOX)
    scale = min(1.0, sqrt(_LOGO_AREA / (width * height)))
    return width * scale, height * scale


def _draw_lines(canvas: PdfCanvas, lines: Sequence[_Line], x: float, top: float, align: str) -> float:
    """Draw *lines* below *top* and return their lower edge."""
    for line in lines:
        family = get_serif_family(line.language, bold=line.bold)
        canvas.draw_text(
            x, top - line.size, line.text, line.size, style=family, align=align, colour=line.colour
        )
        top -= line.height
    return top
