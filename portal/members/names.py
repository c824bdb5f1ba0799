"""Format and sort member names, which are computed and never typed (invariant 7).

Japanese order (五十音順, gojūon) compares readings as JIS X 4061 does. The first pass ignores voicing marks,
small versus large kana and hiragana versus katakana, and treats a long vowel mark as the vowel it prolongs.
Voicing marks and small kana only break ties.
"""

import unicodedata
from collections.abc import Iterable, Mapping
from enum import StrEnum
from functools import lru_cache
from typing import Any, Final, Protocol

from portal.core.i18n.messages import LazyMessage, msg
from portal.core.kana import is_kana, iter_kana_sort_keys, to_katakana
from portal.core.normalization import fold_latin
from portal.lib.company_names import strip_legal_form


class OrderRule(StrEnum):
    """The sort order of named members. The letter states which rule it uses."""

    gojuon = "gojuon"
    alphabetical = "alphabetical"
    category = "category"
    associations_first = "associations_first"


class Nameable(Protocol):
    """The attributes needed to sort a member. `RollMember` and `MemberView` provide them."""

    @property
    def names(self) -> Mapping[str, str]: ...
    @property
    def reading(self) -> str: ...
    @property
    def category(self) -> str: ...
    @property
    def kind(self) -> str: ...


# --- Readings ---

_LEGAL_FORMS: Final = (
    *("カブシキガイシャ", "カブシキカイシャ", "ユウゲンガイシャ", "ユウゲンカイシャ"),
    *("ゴウドウガイシャ", "ゴウドウカイシャ", "ゴウシガイシャ", "ゴウメイガイシャ"),
    *("イッパンシャダンホウジン", "コウエキシャダンホウジン", "シャダンホウジン"),
    *("イッパンザイダンホウジン", "コウエキザイダンホウジン", "ザイダンホウジン"),
)
"""Legal forms, which are ignored at the start or end of a reading when sorting."""


@lru_cache(maxsize=8_192)
def _reading_key(reading: str) -> tuple[str, tuple[int, ...], tuple[int, ...]]:
    text = "".join(
        c for c in to_katakana(reading) if c.isalnum() or is_kana(c) or unicodedata.category(c) == "Mn"
    )
    for form in _LEGAL_FORMS:
        if text != form and (text.startswith(form) or text.endswith(form)):
            text = text.removeprefix(form).removesuffix(form)
    kana_keys = list(iter_kana_sort_keys(text))
    # JIS X 4061: break ties by voicing marks first, then by small kana.
    return (
        "".join(key[0] for key in kana_keys).casefold(),
        tuple(key[2] for key in kana_keys),
        tuple(key[1] for key in kana_keys),
    )


def _get_script_rank(char: str) -> int:
    """Return the sort rank of a character's script: Latin and digits, other alphabets, kana, the rest."""
    if char < "\u0250":
        return 0
    if is_kana(to_katakana(char)):
        return 2
    return 3 if "\u2e80" <= char <= "\uffff" or char > "\U0001ffff" else 1


# --- Names ---


def printed_name(names: Mapping[str, str], language: str) -> str:
    """Return the name in *language* exactly as registered, falling back to English and then to any name."""
    return names.get(language) or names.get("en") or next((name for name in names.values() if name), "")


def get_letter_names(signatory: Mapping[str, Any], language: str) -> list[tuple[str, str]]:
    """Return the (name, language) pairs that a letter's text in *language* prints for a record's signatory.

    The name in *language* comes first, then the legal name if it differs. Layout 5 is verified by rendering
    it again, so the result must not change.
    """
    names, original = signatory["names"], signatory.get("language") or language
    tag = next(tag for tag in (language, "en", *sorted(names)) if names.get(tag))
    if signatory.get("legal_name"):
        legal = signatory["legal_name"], signatory.get("legal_language", original)
    else:
        legal = names.get(original) or names[tag], original
    return [legal] if legal[0] == names[tag] else [(names[tag], tag), legal]


# --- Sorting ---


def sort_members[M: Nameable](members: Iterable[M], rule: OrderRule | str) -> tuple[M, ...]:
    """Return *members* sorted by *rule*. The sort is stable.

    Categories are in alphabetical order, and members without one come last. Raises `ValueError` for an
    unknown rule.
    """
    order = OrderRule(rule)
    return tuple(sorted(members, key=lambda member: get_sort_key(member, order)))


def get_sort_key(member: Nameable, rule: OrderRule) -> tuple[Any, ...]:
    """Return the key by which `sort_members` sorts *member*."""
    if rule is OrderRule.alphabetical:
        return _alphabetical_key(member)
    if rule is OrderRule.category:
        return (not member.category, fold_latin(member.category), member.category, *_gojuon_key(member))
    if rule is OrderRule.associations_first:
        return (member.kind != "association", *_gojuon_key(member))
    return _gojuon_key(member)


def compute_sort_keys(
    signatory: Mapping[str, Any], rule: OrderRule | str, languages: Iterable[str]
) -> dict[str, list[Any]]:
    """Return, by language, the key that sorts a record's signatory by the name printed in that language.

    The groups of *rule* come first. Japanese has no key, as it follows the rule itself, and elsewhere
    Japanese names tie, so that they stay in the rule's order. English always has one, for supplements.
    A key depends on no other signatory, so it reveals nothing about those that an edition omits.
    """
    group: list[Any] = []
    if rule == OrderRule.category:
        group = [not signatory["category"], fold_latin(signatory["category"]), signatory["category"]]
    elif rule == OrderRule.associations_first:
        group = [signatory.get("kind") != "association"]
    keys = {}
    for language in sorted({"en", *languages} - {"ja"}):
        name, tag = get_letter_names(signatory, language)[0]
        rank, folded = _latin_key(name)
        keys[language] = [*group, 2, ""] if tag == "ja" and rank >= 2 else [*group, rank, folded]
    return keys


def get_order_rule_for_language(language: str) -> OrderRule:
    """Return the sort order that readers of *language* expect: gojūon for Japanese, else alphabetical."""
    return OrderRule.gojuon if language == "ja" else OrderRule.alphabetical


def _gojuon_key(member: Nameable) -> tuple[Any, ...]:
    reading = _kana_reading(member)
    if reading:
        return (0, _reading_key(reading), _latin_key(printed_name(member.names, "ja")))
    return (1, *_alphabetical_key(member))


def _kana_reading(member: Nameable) -> str:
    """Return the reading, or else the Japanese name without its legal form, if it starts with kana."""
    for text in (member.reading, strip_legal_form(member.names.get("ja", ""))):
        if is_kana(next((c for c in to_katakana(text) if c.isalnum() or is_kana(c)), " ")):
            return text
    return ""


def _alphabetical_key(member: Nameable) -> tuple[Any, ...]:
    name = printed_name(member.names, "en")
    return (*_latin_key(name), _reading_key(member.reading) if member.reading else ("", (), ()), name)


@lru_cache(maxsize=8_192)
def _latin_key(name: str) -> tuple[int, str]:
    folded = fold_latin(name).removeprefix("the ")
    return (_get_script_rank(folded[0]) if folded else 4, folded)


def is_sortable(member: Nameable, rule: OrderRule | str) -> bool:
    """Return True if *rule* can place *member* by a reading or a Latin-script name.

    In kana order, an English name does not place a Japanese one: 月光 (Gekko) belongs after 風見 (Kazami).
    """
    name = printed_name(member.names, "en")
    if rule != OrderRule.alphabetical:
        if _kana_reading(member):
            return True
        name += strip_legal_form(member.names.get("ja", ""))
    return all(_get_script_rank(char) == 0 for char in fold_latin(name) if char.isalpha())


def describe_list_position(member: Nameable, rule: OrderRule | str) -> LazyMessage:
    """Describe where *member* appears in a list sorted by *rule*, using only its own name.

    A position number would reveal how many members precede it.
    """
    rule = OrderRule(rule)
    reading = "" if rule is OrderRule.alphabetical else _kana_reading(member)
    if not reading:
        name = printed_name(member.names, "en")
        return msg("Listed alphabetically as “%(name)s”.", name=name)
    initial = _reading_key(reading)[0][:1]
    if rule is OrderRule.category and member.category:
        return msg(
            "Listed under “%(sign)s” within the member’s category (phonetic name: %(reading)s).",
            sign=initial,
            reading=reading,
        )
    return msg("Listed under “%(sign)s” (phonetic name: %(reading)s).", sign=initial, reading=reading)


def describe_order_rule(rule: OrderRule | str) -> LazyMessage:
    """Return the description of *rule* printed in the letter. Raises `ValueError` for an unknown rule."""
    return {
        OrderRule.gojuon: msg(
            "Members are listed in Japanese kana order. Those without a phonetic name follow in "
            "alphabetical order."
        ),
        OrderRule.alphabetical: msg("Members are listed alphabetically by their Latin-script names."),
        OrderRule.category: msg("Members are listed by category, then in Japanese kana order."),
        OrderRule.associations_first: msg(
            "Associations are listed first, then companies, each in Japanese kana order."
        ),
    }[OrderRule(rule)]
