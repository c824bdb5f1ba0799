"""On whose behalf a letter is written: how many members, in which fields, whose well-known works. Pure.

The brief only says whether fields are named and which members and works stand out. What is printed is
computed from who stands behind the letter and what each of them allows (DESIGN §1 and §3.7), for each
edition anew; so it is never more than the edition may show, and nobody types a name or a number.

The sentences are part of the letter, not of the pages: like all its own words they are kept here and not
in the catalogue, whose changes must not reach letters that are issued.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from portal.core.i18n.categories import category_words, is_field

Text = Mapping[str, str]
"""By language."""


@dataclass(frozen=True)
class Backer:
    """A member that stands behind the letter and may be named."""

    member_id: str
    names: Text
    category: str


@dataclass(frozen=True)
class Work:
    """A work that may be listed: the member ids of all its owners, its title, its titles by language."""

    owners: tuple[str, ...]
    title: str
    titles: Text


@dataclass(frozen=True)
class Bound:
    """What a round freezes of the brief's ``coalition``, and the names and titles that nobody has."""

    wanted: Mapping[str, Any]
    unknown: tuple[str, ...]


def _key(text: str) -> str:
    return " ".join(unicodedata.normalize("NFKC", text).casefold().split())


def bind(
    brief: Mapping[str, Any], names: Mapping[str, Text], listed: Callable[[str], Iterable[Work]]
) -> Bound:
    """The brief's flagships by member id. *names* are the roll's; *listed* gives the works of a member.

    Wanted: ``{"categories": bool, "flagships": [{"member": id, "works": [{"title", "titles"}]}]}``; a member
    that is named twice stands once, with all its works.
    """
    known = {_key(name): member for member, each in names.items() for name in each.values()}
    found: dict[str, list[Work]] = {}
    unknown: list[str] = []
    for one in brief.get("flagships") or ():
        member = known.get(_key(one["member"]))
        if member is None:
            unknown.append(one["member"])
            continue
        works, asked = found.setdefault(member, []), tuple(one.get("works") or ())
        by_title = _by_title(listed(member)) if asked else {}
        for title in asked:
            work = by_title.get(_key(title))
            if work is None:
                unknown.append(title)
            elif work not in works:
                works.append(work)
    flagships = [
        {"member": member, "works": [_json(work) for work in works]} for member, works in found.items()
    ]
    return Bound({"categories": bool(brief.get("categories")), "flagships": flagships}, tuple(unknown))


def _by_title(works: Iterable[Work]) -> dict[str, Work]:
    """The works by each of their titles; of two with one title the first."""
    found: dict[str, Work] = {}
    for work in works:
        for title in (work.title, *work.titles.values()):
            found.setdefault(_key(title), work)
    return found


def _json(work: Work) -> dict[str, Any]:
    return {"title": work.title, "titles": dict(work.titles)}


def fields(categories: Iterable[str], languages: Iterable[str]) -> dict[str, dict[str, str]]:
    """The words for each category that is a field of work, by language."""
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
    """What the letter says of those it speaks for; JSON.

    ``total``: how many members, None where that is not to be said; ``named``: how many of them are named;
    ``categories``: the fields of the named ones (*words* from `fields`); ``flagships``: names and works,
    in the order of *named*, which is the letter's.
    """
    chosen = {one["member"]: [_key(work["title"]) for work in one["works"]] for one in wanted["flagships"]}
    owned: dict[str, list[Work]] = {member: [] for member in chosen}
    for work in works:
        for owner in owned.keys() & set(work.owners):
            owned[owner].append(work)
    listed = {member: _by_title(each) for member, each in owned.items()}
    categories = (
        [words[one.category] for one in named if one.category in words] if wanted["categories"] else []
    )
    return {
        "total": total,
        "named": len(named),
        "categories": [dict(one) for n, one in enumerate(categories) if one not in categories[:n]],
        "flagships": [
            {
                "names": dict(one.names),
                "works": [
                    _json(listed[one.member_id][title])
                    for title in chosen[one.member_id]
                    if title in listed[one.member_id]
                ],
            }
            for one in named
            if one.member_id in chosen
        ],
    }


# --- in words -------------------------------------------------------------------------------------


def in_words(coalition: Mapping[str, Any], language: str) -> str:
    """The paragraph for what `computed` gave, in Japanese or English."""
    said = _japanese(coalition) if language == "ja" else _english(coalition, language)
    return "".join(said) if language == "ja" else " ".join(said)


def _english(coalition: Mapping[str, Any], language: str) -> list[str]:
    total, named, ships = coalition["total"], coalition["named"], coalition["flagships"]
    who = "one member" if total == 1 else f"{total:,} members" if total else "members"
    among = _list([_english_flagship(one, language) for one in ships])
    among = f", {'' if len(ships) == total else 'among them '}{among}" if ships else ""
    # "…, Inc." ends a sentence by itself
    said = [f"This letter has been approved by {who} of the association{among}".removesuffix(".") + "."]
    fields_ = _list([_in(one, language) for one in coalition["categories"]])
    if fields_ and named == total:
        said.append(f"{'It works' if total == 1 else 'They work'} in {fields_}.")
    elif fields_:
        who = "member named in this letter works" if named == 1 else "members named in this letter work"
        said.append(f"The {who} in {fields_}.")
    return said


def _english_flagship(one: Mapping[str, Any], language: str) -> str:
    works = [f"“{work['titles'].get(language) or work['title']}”" for work in one["works"]]
    return _in(one["names"], language) + (f" ({', '.join(works)})" if works else "")


def _list(items: Sequence[str]) -> str:
    """A, B and C; with semicolons where a name has a comma of its own."""
    if len(items) < 3:
        return " and ".join(items)
    if any("," in one for one in items):
        return f"{'; '.join(items[:-1])}; and {items[-1]}"
    return f"{', '.join(items[:-1])} and {items[-1]}"


def _japanese(coalition: Mapping[str, Any]) -> list[str]:
    total, named, ships = coalition["total"], coalition["named"], coalition["flagships"]
    among = _japanese_list([_japanese_flagship(one) for one in ships])
    if ships and len(ships) == total:
        said = [f"本書を承認した会員は、{among}です。"]
    elif total:
        said = [f"本書は、{f'{among}を含む' if ships else ''}{total:,}会員が承認しました。"]
    else:
        said = [f"本書は、{f'{among}を含む' if ships else ''}会員の承認を得たものです。"]
    fields_ = _japanese_list([_in(one, "ja") for one in coalition["categories"]])
    if fields_:
        whose = "会員" if named == total else "本書に名称を掲げる会員"
        said.append(f"{whose}の事業分野は、{fields_}です。")
    return said


def _japanese_flagship(one: Mapping[str, Any]) -> str:
    works = [f"『{work['titles'].get('ja') or work['title']}』" for work in one["works"]]
    return _in(one["names"], "ja") + (f"（{''.join(works)}）" if works else "")


def _japanese_list(items: Sequence[str]) -> str:
    return f"{'、'.join(items[:-1])}および{items[-1]}" if len(items) > 1 else "".join(items)


def _in(texts: Text, language: str) -> str:
    """The text in this language, or the first there is; empty where there is none."""
    return texts.get(language) or next(iter(texts.values()), "")
