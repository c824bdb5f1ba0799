"""Combine a letter with its translation. No I/O."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from portal.document.blocks import Entry, build_sections, list_entries
from portal.document.document import Block, BlockKind
from portal.document.inline import to_plain_text
from portal.document.plain_text import ParsedText
from portal.drafting.imports.conventions import ORGANIZATION
from portal.drafting.imports.languages import DETECTED_LANGUAGES, detect_language
from portal.drafting.imports.letterhead import Letterhead, names_only_own
from portal.drafting.imports.parts import REPLACED_PARTS, Part
from portal.drafting.imports.reader import ImportedLetter


def add_translation(original: ImportedLetter, translation: ImportedLetter) -> ImportedLetter:
    """Return both as one letter, in which *original* prevails."""
    return replace(
        original,
        texts={**original.texts, **translation.texts},
        notices=(*original.notices, *translation.notices),
        assignments=(*original.assignments, *translation.assignments),
        signatories=original.signatories or translation.signatories,
        images={**original.images, **translation.images},
    )


def match_demands(translation: ParsedText, original: ParsedText) -> ParsedText:
    """Turn the list that translates *original*'s demands into demands with the same deadlines.

    Numbered lists of that length are paired in order. Nothing changes unless both texts have equally many,
    or if *translation* has its own demands.
    """
    demands = [b for section in original.sections for b in section.blocks if b.kind is BlockKind.demand]
    entries = list_entries(translation.sections)
    sources, targets = (
        _find_lists(found, len(demands)) for found in (list_entries(original.sections), entries)
    )
    has_own = any(isinstance(entry, Block) and entry.kind is BlockKind.demand for entry in entries)
    if not demands or has_own or len(sources) != len(targets):
        return translation
    for source, target in zip(sources, targets, strict=True):
        for block, index in zip(source.values(), target, strict=True):
            if block.kind is BlockKind.demand:
                entries[index] = replace(block, id="", text=entries[index].text)
    return replace(translation, sections=build_sections(entries))


def _find_lists(entries: Sequence[Entry], length: int) -> list[dict[int, Block]]:
    """Return the outermost numbered lists that have *length* items, each by its index in *entries*."""
    lists: list[dict[int, Block]] = []
    expected = None
    for index, entry in enumerate(entries):
        if isinstance(entry, Block) and entry.number and not entry.level:
            if (entry.kind, entry.number) != expected:
                lists.append({})
            lists[-1][index] = entry
            expected = entry.kind, entry.number + 1
    return [items for items in lists if len(items) == length]


def match_languages(imported: ImportedLetter, draft: Mapping[str, ParsedText]) -> list[str]:
    """Return the language in *draft* of each imported text, or its own if the draft lacks it.

    A file's words decide, because a translator may have typed over an exported file. They are compared with
    the draft's words if their language is not detectable, or is the one that the file was exported in.
    """
    if len(imported.texts) > 1:
        return list(imported.texts)
    [(own, text)] = imported.texts.items()
    bases = {code: code.partition("-")[0] for code in draft}
    guess = _detect_text_language(text, bases.get(own) or next(iter(bases.values())))
    alike = [code for code in draft if _detect_text_language(draft[code], guess) == guess]
    if imported.source_digest and own in alike:
        return [own]
    named = [code for code in draft if bases[code] == guess]
    return [*named, *(code for code in alike if bases[code] not in DETECTED_LANGUAGES), guess][:1]


def _detect_text_language(text: ParsedText, default: str) -> str:
    lines = (to_plain_text(entry.text) for entry in list_entries(text.sections))
    return detect_language(" ".join([text.subject, *lines]), default)


def list_translated_names(letters: Iterable[ImportedLetter], own: Letterhead) -> list[str]:
    """Return the organization that ends one of the *letters*, if the other ends with a name in *own*."""
    endings = [block for letter in letters for block in letter.assignments[-1:] if "\n" not in block.text]
    if not any(block.part in REPLACED_PARTS and names_only_own(block.text, own) for block in endings):
        return []
    return [b.text for b in endings if b.part is Part.body and b.is_doubtful and ORGANIZATION.search(b.text)]
