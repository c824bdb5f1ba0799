"""Choose between an ODS cell's stored value and its displayed text, by the rules of `number_formats`."""

from __future__ import annotations

import math
import re
from datetime import date

from .ambiguous_cells import FORMULA_ZERO, UNCALCULATED, mark_partial_date, mark_typed_year
from .number_formats import format_fraction
from .protocol import format_cell
from .safe_xml import Attributes
from .safe_zip import WorkbookRejectedError

_OFFICE = "urn:oasis:names:tc:opendocument:xmlns:office:1.0}"
_FORMULA = "urn:oasis:names:tc:opendocument:xmlns:table:1.0}formula"
_DECIMAL = re.compile(r"[0-9]+[.,][0-9]+")
_DATE_PART = re.compile(r"[0-9]+|[A-Za-z]{3,}")
_NOT_DIGIT = re.compile(r"[^0-9]")
_GROUPED_OR_SCIENTIFIC = re.compile(r"[0-9][,.\s'][0-9]{3}(?![0-9])|[0-9]E[+-]")


def get_cell_value(attributes: Attributes, text: str, epoch: date, *, has_paragraph: bool) -> str:
    """Return a cell's value: dates as ISO 8601, and numbers in full even if displayed rounded.

    A formula that gives an empty string has no value type, but does have an empty paragraph.
    """
    kind = attributes.get(_OFFICE + "value-type")
    if formula := attributes.get(_FORMULA):
        if "DDE(" in formula:
            raise WorkbookRejectedError("links")
        if kind is None and not has_paragraph:
            return UNCALCULATED
        if kind == "float" and attributes.get(_OFFICE + "value") == "0" and not text.startswith("#"):
            return FORMULA_ZERO
    try:
        if kind == "date":
            return _format_date(attributes[_OFFICE + "date-value"], text, epoch)
        if kind == "float":
            return _format_number(float(attributes[_OFFICE + "value"]), text.strip())
        if kind == "percentage":
            percent = format_cell(float(attributes[_OFFICE + "value"]) * 100)
            is_exact = math.isclose(float(text.strip("% \xa0").replace(",", ".") or "nan"), float(percent))
            return text if is_exact else f"{percent}%"
    except (KeyError, ValueError, OverflowError):
        return text
    return text or attributes.get(_OFFICE + "string-value", "")


def _format_date(stored: str, text: str, epoch: date) -> str:
    iso = stored.removesuffix("T00:00:00").replace("T", " ")
    if len(iso) != len("2000-01-01"):
        return iso
    day = date.fromisoformat(iso)
    if (marked := mark_typed_year(day, epoch)) != iso:
        return marked
    parts = _DATE_PART.findall(text)
    if iso[:4] in parts:
        if len(parts) == 1 and iso.endswith("-01-01"):
            return iso[:4]
        return iso[:7] if len(parts) == 2 and day.day == 1 else iso
    if len(parts) != 2:
        return iso
    is_month = day.day == 1 and parts[1] == iso[2:4] != "01"
    return mark_partial_date(text, iso[:7] if is_month else iso)


def _format_number(value: float, text: str) -> str:
    plain = format_cell(value)
    if text == plain or value < 0:
        return plain
    if _DECIMAL.fullmatch(text) and float(decimal := text.replace(",", ".")) == value:
        return plain if value.is_integer() and value >= 1_000 else decimal
    if "/" in text and not value.is_integer():
        return format_fraction(value) or plain
    is_code = value.is_integer() and _NOT_DIGIT.sub("", text).lstrip("0") == plain.lstrip("0")
    return text if text and is_code and not _GROUPED_OR_SCIENTIFIC.search(text) else plain
