"""Compute the coalition paragraph: how many members approved, their industries and notable works.

The brief specifies only whether to mention industries and which members and works to feature ("flagships").
The paragraph is computed for each edition from the approvals and their consents (invariant 7), so it never
reveals more than that edition may show.

The wording is defined here rather than in the message catalogue, so that changes to translations cannot alter
issued letters.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from portal.core.i18n.categories import category_words, is_field

Text = Mapping[str, str]
"""Text keyed by language."""


@dataclass(frozen=True)
class Backer:
    """A member that approved the letter and may be named."""

    member_id: str
    names: Text
    category: str


@dataclass(frozen=True)
class Work:
    """A work that may be listed, with its owners' member ids and its titles by language."""

    owners: tuple[str, ...]
    title: str
    titles: Text


@dataclass(frozen=True)
class Bound:
    """The brief's ``coalition`` resolved against the roll, and the names and titles that were not found."""

    wanted: Mapping[str, Any]
    unknown: tuple[str, ...]


def _key(text: str) -> str:
    return " ".join(unicodedata.normalize("NFKC", text).casefold().split())


def bind(
    brief: Mapping[str, Any], names: Mapping[str, Text], listed: Callable[[str], Iterable[Work]]
) -> Bound:
    """Resolve the brief's flagships to member ids and works.

    *names* holds the roll's names by member id, and *listed* returns a member's works. The result's
    ``wanted`` is ``{"categories": bool, "flagships": [{"member": id, "works": [{"title", "titles"}]}]}``.
    Duplicate entries for a member are merged.
    """
    ids_by_name = {
        _key(name): member for member, member_names in names.items() for name in member_names.values()
    }
    works_by_member: dict[str, list[Work]] = {}
    unknown: list[str] = []
    for flagship in brief.get("flagships") or ():
        member = ids_by_name.get(_key(flagship["member"]))
        if member is None:
            unknown.append(flagship["member"])
            continue
        works, titles = works_by_member.setdefault(member, []), tuple(flagship.get("works") or ())
        by_title = _by_title(listed(member)) if titles else {}
        for title in titles:
            work = by_title.get(_key(title))
            if work is None:
                unknown.append(title)
            elif work not in works:
                works.append(work)
    flagships = [
        {"member": member, "works": [_json(work) for work in works]}
        for member, works in works_by_member.items()
    ]
    return Bound({"categories": bool(brief.get("categories")), "flagships": flagships}, tuple(unknown))


def _by_title(works: Iterable[Work]) -> dict[str, Work]:
    """Index works by each of their titles. The first work with a given title wins."""
    index: dict[str, Work] = {}
    for work in works:
        for title in (work.title, *work.titles.values()):
            index.setdefault(_key(title), work)
    return index


def _json(work: Work) -> dict[str, Any]:
    return {"title": work.title, "titles": dict(work.titles)}


def fields(categories: Iterable[str], languages: Iterable[str]) -> dict[str, dict[str, str]]:
    """Return labels by language for those categories that denote an industry."""
    return {
        category: {language: category_words(category).render(language) for language in languages}
        for category in sorted(set(categories))
        if is_field(category)
    }


def computed(
    wanted: Mapping[str, Any],
    total: int | None,
    named: Sequence[Backer],
    works: Iterable[Work],
    words: Mapping[str, Text],
) -> dict[str, Any]:
    """Return the coalition paragraph's data as JSON.

    - ``total``: the number of approving members, or None if it is hidden.
    - ``named``: how many of them are named.
    - ``categories``: the named members' industries, using *words* from `get_industry_labels`.
    - ``flagships``: names and works, in the order of *named*, which is the letter's order.
    """
    chosen = {
        flagship["member"]: [_key(work["title"]) for work in flagship["works"]]
        for flagship in wanted["flagships"]
    }
    owned: dict[str, list[Work]] = {member: [] for member in chosen}
    for work in works:
        for owner in owned.keys() & set(work.owners):
            owned[owner].append(work)
    listed = {member: _by_title(member_works) for member, member_works in owned.items()}
    categories = (
        [words[backer.category] for backer in named if backer.category in words]
        if wanted["categories"]
        else []
    )
    return {
        "total": total,
        "named": len(named),
        "categories": [dict(label) for n, label in enumerate(categories) if label not in categories[:n]],
        "flagships": [
            {
                "names": dict(backer.names),
                "works": [
                    _json(listed[backer.member_id][title])
                    for title in chosen[backer.member_id]
                    if title in listed[backer.member_id]
                ],
            }
            for backer in named
            if backer.member_id in chosen
        ],
    }


# --- Rendering ---


def in_words(coalition: Mapping[str, Any], language: str) -> str:
    """Render the result of `compute_coalition` as a paragraph in Japanese or English."""
    sentences = _japanese(coalition) if language == "ja" else _english(coalition, language)
    return "".join(sentences) if language == "ja" else " ".join(sentences)


def _english(coalition: Mapping[str, Any], language: str) -> list[str]:
    total, named, flagships = coalition["total"], coalition["named"], coalition["flagships"]
    subject = "one member" if total == 1 else f"{total:,} members" if total else "members"
    among = _list([_english_flagship(flagship, language) for flagship in flagships])
    among = f", {'' if len(flagships) == total else 'among them '}{among}" if flagships else ""
    # Avoid a double period after a name such as "…, Inc."
    sentences = [
        f"This letter has been approved by {subject} of the association{among}".removesuffix(".") + "."
    ]
    fields_ = _list([_in(category, language) for category in coalition["categories"]])
    if fields_ and named == total:
        sentences.append(f"{'It works' if total == 1 else 'They work'} in {fields_}.")
    elif fields_:
        subject = "member named in this letter works" if named == 1 else "members named in this letter work"
        sentences.append(f"The {subject} in {fields_}.")
    return sentences


def _english_flagship(flagship: Mapping[str, Any], language: str) -> str:
    works = [f"“{work['titles'].get(language) or work['title']}”" for work in flagship["works"]]
    return _in(flagship["names"], language) + (f" ({', '.join(works)})" if works else "")


def _list(items: Sequence[str]) -> str:
    """Join items as "A, B and C", using semicolons if any item contains a comma."""
    if len(items) < 3:
        return " and ".join(items)
    if any("," in item for item in items):
        return f"{'; '.join(items[:-1])}; and {items[-1]}"
    return f"{', '.join(items[:-1])} and {items[-1]}"


def _japanese(coalition: Mapping[str, Any]) -> list[str]:
    total, named, flagships = coalition["total"], coalition["named"], coalition["flagships"]
    among = _japanese_list([_japanese_flagship(flagship) for flagship in flagships])
    if flagships and len(flagships) == total:
        sentences = [f"本書を承認した会員は、{among}です。"]
    elif total:
        sentences = [f"本書は、{f'{among}を含む' if flagships else ''}{total:,}会員が承認しました。"]
    else:
        sentences = [f"本書は、{f'{among}を含む' if flagships else ''}会員の承認を得たものです。"]
    fields_ = _japanese_list([_in(category, "ja") for category in coalition["categories"]])
    if fields_:
        whose = "会員" if named == total else "本書に名称を掲げる会員"
        sentences.append(f"{whose}の事業分野は、{fields_}です。")
    return sentences


def _japanese_flagship(flagship: Mapping[str, Any]) -> str:
    works = [f"『{work['titles'].get('ja') or work['title']}』" for work in flagship["works"]]
    return _in(flagship["names"], "ja") + (f"（{''.join(works)}）" if works else "")


def _japanese_list(items: Sequence[str]) -> str:
    return f"{'、'.join(items[:-1])}および{items[-1]}" if len(items) > 1 else "".join(items)


def _in(texts: Text, language: str) -> str:
    """Return the text in *language*, falling back to the first available one or an empty string."""
    return texts.get(language) or next(iter(texts.values()), "")
