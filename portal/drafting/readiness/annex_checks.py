"""Check the text's references to annexes, whose letters depend on what is attached when it is sent."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator
from typing import Final

from portal.core.annexes import ANNEX_NAMES, AnnexKind, assign_annex_letters
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.readiness.context import CheckContext, CheckResult, ReadinessInput, Severity
from portal.drafting.text.document import BlockKind
from portal.drafting.text.inline import to_plain_text

_KINDS: Final[dict[str, AnnexKind]] = {
    name.lower(): kind for kind in ("exhibits", "schedule") for name in ANNEX_NAMES[kind].values()
}
# The letters stop at H: "Annex I", "Annex V" and "Annex X" are Roman numerals of other documents.
_REFERENCE: Final = re.compile(
    r"(?:\b(?i:annex)\s|別紙\s?)(?P<letter>[A-H])(?![A-Za-z0-9]|[.-][A-Za-z0-9])"
    r"(?:\s?(?:[(「]|:\s?)?(?P<name>(?i:exhibits|schedule of works|証拠一覧|作品目録))[)」]?)?"
)
_OWN_BEFORE: Final = re.compile(r"(?i)(?:\b(?:our|attached|enclosed)(?: as| in)? |(?:本書|添付)の?)$")
_OWN_AFTER: Final = re.compile(r"(?i),? (?:(?:of|to) this letter|hereto|attached|enclosed)|(?:として|を)添付")
_FOREIGN_BEFORE: Final = re.compile(r"(?i)(?:\b(?:your|its|their) |['’]s |の|同)$")
_FOREIGN_AFTER: Final = re.compile(r" (?:of|to) (?:(?:the|your|its|their|that)\b|[A-Z])| thereto")


def check_annex_references(reading: CheckContext) -> Iterator[CheckResult]:
    """Check that each annex of this letter that the text cites is attached under that letter."""
    enclosed = _list_enclosed_annexes(reading)
    for passage in reading.passages:
        text = unicodedata.normalize("NFKC", to_plain_text(passage.block.text, notes=True))
        for match in _REFERENCE.finditer(text):
            if not match["name"] and match["letter"] in enclosed:
                continue
            if _cites_own_annex(match, reading.given) and (problem := _find_problem(match, reading.given)):
                yield passage.item("annexes", Severity.mind, *problem)


def _list_enclosed_annexes(context: CheckContext) -> set[str]:
    """Return the letters of the annexes that the text supplies itself, as an appendix or an enclosure."""
    titles = [passage.section.heading for passage in context.passages if passage.section.appendix]
    titles += [
        passage.block.text for passage in context.passages if passage.block.kind is BlockKind.enclosure
    ]
    return {
        match["letter"] for match in _REFERENCE.finditer(unicodedata.normalize("NFKC", "\n".join(titles)))
    }


def _cites_own_annex(match: re.Match[str], inputs: ReadinessInput) -> bool:
    """Return False for another document's annex. Outside the template, a bare "Annex B" may be one."""
    before, after = match.string[: match.start()], match.string[match.end() :]
    if _OWN_BEFORE.search(before) or _OWN_AFTER.match(after):
        return True
    if match["name"]:
        return not re.search(r"(?i)\byour $|貴社.{0,12}の$", before) and not after.startswith(" of your ")
    return inputs.brief is not None and not _FOREIGN_BEFORE.search(before) and not _FOREIGN_AFTER.match(after)


def _find_problem(match: re.Match[str], inputs: ReadinessInput) -> tuple[LazyMessage, str] | None:
    """Return the message and the place to fix it, or None if the reference is right."""
    letters = assign_annex_letters(bool(inputs.exhibits), inputs.has_schedule, inputs.cites_list)
    cited, kind = match[0], _KINDS.get((match["name"] or "").lower())
    if kind is None:
        attached = ord(letters.translations) + inputs.annexed_translations
        if ord(match["letter"]) < attached:
            return None
        return msg("The text cites “%(cited)s”, but the letter has no such annex.", cited=cited), "text"
    actual = getattr(letters, kind)
    if actual == match["letter"]:
        return None
    if actual:
        correct = letters.cite(kind, "ja" if cited.startswith("別紙") else "en")
        message = msg("The text cites “%(cited)s”. Change it to “%(correct)s”.", cited=cited, correct=correct)
        return message, "text"
    if kind == "exhibits":
        return msg("The text cites “%(cited)s”, but the letter has no exhibits.", cited=cited), "exhibits"
    return msg(
        "The text cites “%(cited)s”, but works lists are not collected for this letter.", cited=cited
    ), "text"
