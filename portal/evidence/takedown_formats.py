"""Notices of infringement, in the forms that two who take many of them read. Pure.

They say what the portal knows: which works, whose they are, and where outputs were seen. What only the
sender can say (`LEFT_OPEN`) stays empty.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.works.fields.work import KIND_WORDS, WorkRow
from portal.works.formats.tdmrep import zipped

MOST_BYTES: Final = 1_000_000
"""Google takes files of at most 1 MB."""
LEFT_OPEN: Final[Mapping[str, tuple[LazyMessage, ...]]] = {
    "lumen": (
        msg("Title and subject of the notice"),
        msg("What type of notice it is"),
        msg("When it was sent"),
        msg("Who sent it, and to whom"),
    ),
    "google": (msg("Your name and address, the statements and the signature, which the web form asks for"),),
}
"""What the sender has to add, by form."""


@dataclass(frozen=True)
class Shown:
    """A work, and the addresses where outputs that show it were seen."""

    work: WorkRow
    addresses: tuple[str, ...]


@dataclass(frozen=True)
class Notice:
    """A file to take along."""

    name: str
    mimetype: str
    data: bytes


def written(form: str, shown: Sequence[Shown], holder: str, country: str) -> Notice:
    """The notice in the form ``google``, or in that of Lumen; in several files, where Google needs them.

    *holder* owns the works, *country* is its ISO 3166-1 code.
    """
    if form != "google":
        return Notice("notice-lumen.json", "application/json", lumen(shown, holder, country))
    files = google(shown)
    if len(files) == 1:
        return Notice("notice-google.txt", "text/plain", files[0])
    parts = {f"notice-google-{number}.txt": file for number, file in enumerate(files, start=1)}
    return Notice("notice-google.zip", "application/zip", zipped(parts))


def described(work: WorkRow) -> str:
    """The work in one line: its titles, kind and year."""
    others = dict.fromkeys(one for one in (work.title_ja, work.title_en, work.romanised) if one != work.title)
    named = [f"{work.title} ({' / '.join(filter(None, others))})" if any(others) else work.title]
    year = [str(work.year)] if work.year else []
    return " ".join(", ".join([*named, KIND_WORDS[work.kind].render("en"), *year]).split())


def lumen(shown: Sequence[Shown], holder: str, country: str) -> bytes:
    """A notice as the Lumen database takes it by its programming interface, without the sender's token.

    The fields are those of ``notices_controller.rb`` in github.com/berkmancenter/lumendatabase.
    """
    unknown = {"name": ""}
    notice: dict[str, Any] = {
        "title": "",
        "type": "",
        "subject": "",
        "date_sent": "",
        "works_attributes": [
            {
                "kind": KIND_WORDS[one.work.kind].render("en"),
                "description": described(one.work),
                "copyrighted_urls_attributes": [{"url": one.work.url}] if one.work.url else [],
                "infringing_urls_attributes": [{"url": address} for address in one.addresses],
            }
            for one in shown
        ],
        "entity_notice_roles_attributes": [
            {
                "name": "principal",
                "entity_attributes": {"name": holder, "kind": "organization", "country_code": country},
            },
            {"name": "sender", "entity_attributes": unknown},
            {"name": "recipient", "entity_attributes": unknown},
        ],
    }
    return (json.dumps({"notice": notice}, ensure_ascii=False, indent=2) + "\n").encode()


def google(shown: Sequence[Shown], most: int = MOST_BYTES) -> list[bytes]:
    """Text files for Google's Trusted Copyright Removal Program, each of *most* bytes at most.

    For each work lines of description after ``#``, the last with its address, then the infringing addresses,
    one a line (F. von Lohmann, Google, for the US Patent and Trademark Office's forum, May 2014). A work that
    is cut in two is described in both files.
    """
    files = [b""]
    for one in shown:
        numbers = [str(number) for number in one.work.identifiers]
        about = [described(one.work), *numbers, *([one.work.url] if one.work.url else [])]
        head = "".join(f"# {line}\n" for line in about).encode()
        begun = False
        for address in one.addresses:
            line = f"{address}\n".encode()
            if files[-1] and len(files[-1]) + len(line) + (0 if begun else len(head)) > most:
                files.append(b"")
                begun = False
            files[-1] += line if begun else head + line
            begun = True
    return [file for file in files if file]


def quoted(texts: Sequence[str]) -> tuple[str, ...]:
    """What stands in quotation marks in *texts*: where people describe an output, mostly titles."""
    found = (match for text in texts for match in _QUOTED.findall(text))
    return tuple(dict.fromkeys(next(filter(None, groups)).strip() for groups in found))


_QUOTED: Final = re.compile(r"「([^「」]+)」|『([^『』]+)』|“([^“”]+)”|\"([^\"]+)\"")
