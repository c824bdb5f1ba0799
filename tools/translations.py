"""``python -m tools.translations``: check the translation catalogues against the source.

With ``--collect`` (``make strings``), new messages are first added to the catalogues and obsolete ones
removed. ``--collect fr`` starts a catalogue for another language.

The portal's languages are simply the catalogues that exist. One with the header ``X-Complete: yes`` must
translate every message. In the others, missing messages are counted and appear in English. Every translation
must use the same placeholders (``%(name)s``) as its message. Pages and emails must not call signing a vote,
and their Japanese must use the glossary's terms.

Messages are extracted from the source on each run, so that a new one cannot be missed.
"""

import io
import re
import sys
from contextlib import redirect_stderr
from functools import cache
from pathlib import Path

from babel import Locale
from babel.messages.catalog import Catalog, Message
from babel.messages.extract import DEFAULT_KEYWORDS, extract_from_dir
from babel.messages.frontend import parse_mapping_cfg
from babel.messages.pofile import read_po, write_po

from portal.config.settings import ROOT

FOLDER = ROOT / "portal" / "translations"
KEYWORDS = {**DEFAULT_KEYWORDS, "_l": None, "msg": (1,), "msg_plural": (1, 2), "ReceiptPhrase": (1,)}
_PLACEHOLDERS = re.compile(r"%(?:\((\w+)\))?[sd]")
_VOTE = re.compile(r"\bvot(?:e[ds]?|ers?|ing(?! weight))\b", re.IGNORECASE)
_MAY_SAY_VOTE = (
    "portal/api/rest/",
    "portal/api/v1/",
    "portal/letters/timeline.py",
    "portal/signoffs/quorum/rules.py",
)
"""The API's descriptions and the certificate's wording, which keep the term that they were released with."""
_JAPANESE_TERMS = (
    ("著作物", "(?<!本件)作品", ""),
    ("著作物目録", "著作物一覧", ""),
    ("回答控え", "受領証", ""),
    ("草案", "下書き", ""),
    ("対象会員", "名簿", ""),
    ("成立要件", "定足数", ""),
    ("タイトル", "題名", ""),
    ("宛先送付版", "宛先版", ""),
    ("ログイン", "サインイン", ""),
    ("社", r"%\(\w+\)[sd]者", ""),
    ("証拠", "資料", "exhibit"),
    ("不承認", "(署名|承認)[をの]?辞退", ""),
    ("公開", "公表", r"\bname[ds]?\b.*(public|confidential)"),
    ("提示", "(?<!非)(?<!書簡の)公開(?!版)", r"revision|\bdraft (published|cannot|saved|has been saved)"),
)
"""Each term, a pattern for its variants, and a pattern for the English messages in which they are wrong."""
_FROZEN_WORDING = "portal/signoffs/receipts/layouts/v1_labels.py"
"""The oldest receipts are verified against the catalogue's translations of this file's messages."""


@cache
def extract_messages(root: Path = ROOT) -> Catalog:
    """Extract all messages and their locations from the source. Slow and cached: do not modify the result."""
    mapping = root / "portal" / "translations" / "babel.cfg"
    with mapping.open(encoding="utf-8") as file:
        methods, options = parse_mapping_cfg(file)  # type: ignore[no-untyped-call]
    extracted = Catalog()
    for folder in ("portal", "templates"):
        folder_methods = [
            (pattern.removeprefix(f"{folder}/"), method)
            for pattern, method in methods
            if pattern.startswith(f"{folder}/")
        ]
        folder_options = {
            pattern.removeprefix(f"{folder}/"): value
            for pattern, value in options.items()
            if pattern.startswith(f"{folder}/")
        }
        # Babel warns about every f-string in a call, even one that is only a message's parameter.
        with redirect_stderr(io.StringIO()):
            found = list(extract_from_dir(root / folder, folder_methods, folder_options, KEYWORDS))
        for name, line, msgid, comments, context in found:
            extracted.add(
                msgid, locations=[(f"{folder}/{name}", line)], auto_comments=comments, context=context
            )
    return extracted


def is_translated(message: Message | None) -> bool:
    """Return True if a catalogue entry has a translation that is not fuzzy."""
    return message is not None and bool(_forms(message)) and not message.fuzzy


def find_catalogue_problems(wanted: Catalog, translated: Catalog, *, complete: bool = True) -> list[str]:
    """Return one line per problem in *translated*. Missing translations count only if *complete* is true."""
    problems = []
    for message in wanted:
        if not message.id:
            continue
        key = _key(message)
        entry = translated.get(key, message.context)
        if entry is None or not is_translated(entry):
            if complete:
                problems.append(f"{_format_location(message)}: not translated: {key}")
        elif any(not form.strip() for form in _forms(entry)):
            problems.append(f"{_format_location(message)}: blank translation: {key}")
        elif isinstance(message.id, tuple) and len(_forms(entry)) != translated.num_plurals:
            problems.append(
                f"{_format_location(message)}: {translated.num_plurals} plural forms are needed: {key}"
            )
        elif bad := [form for form in _forms(entry) if not _placeholders_match(message, form)]:
            problems.append(f"{_format_location(message)}: placeholders differ: {key} → {bad[0]}")
    return problems


def find_vocabulary_problems(wanted: Catalog) -> list[str]:
    """Return one line per place where a message says "vote" instead of "signing" or "signing round"."""
    return [
        f"{name}:{line}: say “signing”, not “vote”: {_key(message)}"
        for message in wanted
        if _VOTE.search(_PLACEHOLDERS.sub("", _key(message)))
        for name, line in message.locations
        if not name.startswith(_MAY_SAY_VOTE)
    ]


def find_japanese_term_problems(wanted: Catalog, translated: Catalog) -> list[str]:
    """Return one line per translation that uses a variant of a term in the glossary."""
    problems = []
    for message in wanted:
        key = _key(message)
        entry = translated.get(key, message.context)
        if entry is None or any(name == _FROZEN_WORDING for name, _line in message.locations):
            continue
        for term, variants, english in _JAPANESE_TERMS:
            variant = re.search(variants, " ".join(_forms(entry)))
            if variant and re.search(english, key, re.IGNORECASE):
                problems.append(f"{_format_location(message)}: say {term}, not {variant[0]}: {key}")
    return problems


def _forms(message: Message) -> list[str]:
    return (
        [message.string]
        if isinstance(message.string, str) and message.string
        else [form for form in message.string or () if isinstance(message.string, (list, tuple)) and form]
    )


def _placeholders_match(message: Message, form: str) -> bool:
    """Return True if a translation has the same placeholders as one of the message's forms."""
    ids = (message.id,) if isinstance(message.id, str) else message.id
    expected = [set(_PLACEHOLDERS.findall(text)) for text in ids]
    actual = set(_PLACEHOLDERS.findall(form))
    if len(ids) == 1 and "python-format" not in message.flags and not expected[0]:
        return True  # "100 %" is not a placeholder.
    return actual in expected


def _format_location(message: Message) -> str:
    return ":".join(str(part) for part in message.locations[0]) if message.locations else "?"


def languages(folder: Path = FOLDER) -> list[str]:
    """Return the languages that have a catalogue."""
    return sorted(path.parent.parent.name for path in folder.glob("*/LC_MESSAGES/messages.po"))


def catalogue(language: str, folder: Path = FOLDER) -> Path:
    return folder / language / "LC_MESSAGES" / "messages.po"


def is_declared_complete(po: bytes) -> bool:
    """Return True if a catalogue's header declares it complete."""
    return b'"X-Complete: yes\\n"' in po.partition(b"\n\n")[0]


def create_catalogue(language: str, folder: Path = FOLDER) -> None:
    """Create an empty catalogue for a new language, with its plural forms."""
    path = catalogue(language, folder)
    path.parent.mkdir(parents=True)
    plural = Catalog(locale=language).plural_forms
    path.write_text(
        f'# {Locale.parse(language).english_name} texts of the portal.\nmsgid ""\nmsgstr ""\n'
        f'"Language: {language}\\n"\n"Plural-Forms: {plural}\\n"\n"MIME-Version: 1.0\\n"\n'
        '"Content-Type: text/plain; charset=utf-8\\n"\n"Content-Transfer-Encoding: 8bit\\n"\n\n',
        encoding="utf-8",
    )


def update_catalogue(language: str, folder: Path = FOLDER) -> None:
    """Update a catalogue to the current messages, keeping its translations and header."""
    path = catalogue(language, folder)
    header, _, _ = path.read_bytes().partition(b"\n\n")
    existing = read_po(io.BytesIO(path.read_bytes()), locale=language)
    updated = Catalog(locale=language, header_comment="")
    for message in extract_messages():
        if message.id:
            key = _key(message)
            old = existing.get(key, message.context)
            string = old.string if old is not None else ""
            updated.add(
                message.id, string=string, auto_comments=message.auto_comments, context=message.context
            )
    output = io.BytesIO()
    write_po(output, updated, width=110, sort_output=True, omit_header=True, no_location=True)
    path.write_bytes(header + b"\n\n" + output.getvalue())


def main(arguments: list[str], folder: Path = FOLDER) -> int:
    if "--collect" in arguments:
        for language in arguments:
            if language != "--collect" and language not in languages(folder):
                create_catalogue(language, folder)
        for language in languages(folder):
            update_catalogue(language, folder)
    source, status = extract_messages(), 0
    for line in find_vocabulary_problems(source):
        print(line)
        status = 1
    for language in languages(folder):
        path = catalogue(language, folder)
        data = path.read_bytes()
        translated = read_po(io.BytesIO(data), locale=language)
        problems = find_catalogue_problems(source, translated, complete=is_declared_complete(data))
        problems += find_japanese_term_problems(source, translated) if language == "ja" else []
        for line in problems:
            print(line)
        if problems:
            print(f"{language}: {len(problems)} of {len(source)} messages to fix ({path}; make strings)")
            status = 1
        elif not is_declared_complete(data):
            count = sum(
                is_translated(translated.get(_key(message), message.context))
                for message in source
                if message.id
            )
            print(
                f"{language}: {count} of {len(source)} texts are translated; the others are shown in English"
            )
    return status


def _key(message: Message) -> str:
    return message.id if isinstance(message.id, str) else message.id[0]


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
