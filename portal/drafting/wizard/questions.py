"""The questions of each step of the guided brief, in words. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from portal.core.i18n.categories import category_words, is_field
from portal.core.i18n.field_labels import FIELDS
from portal.core.i18n.messages import LANGUAGES, LazyMessage, msg, text_in
from portal.core.i18n.salutations import listed
from portal.drafting.composition.brief import JURISDICTIONS, Basis, Paper, Publication, Tone, Translation
from portal.drafting.composition.clauses import SLOT, Clause, Purpose
from portal.drafting.composition.composer import ARGUMENTS, PUBLIC, argument_of
from portal.drafting.text.markup import plain
from portal.drafting.wizard.fields import CHOOSE, Group, Kind, Question, answered, at, texts
from portal.drafting.wizard.steps import Known, Step

Options = tuple[tuple[str, str | LazyMessage], ...]

LAWS: Final[Mapping[str, LazyMessage]] = {
    "jp": msg("Japan"),
    "eu": msg("European Union"),
    "uk": msg("United Kingdom"),
    "us": msg("United States"),
}
TONES: Final[Mapping[Tone, LazyMessage]] = {
    Tone.request: msg("Request (要望書): the usual first letter"),
    Tone.notice: msg("Formal notice (申入書): calls upon the company to act"),
    Tone.warning: msg("Warning (警告書): the last letter before other steps"),
}
PUBLICATIONS: Final[Mapping[Publication, LazyMessage]] = {
    Publication.nothing: msg("Nothing"),
    Publication.letter: msg("The letter, without the members’ names"),
    Publication.names: msg("The letter, with the names of those who agree to that"),
}
BASES: Final[Mapping[Basis, LazyMessage]] = {
    Basis.observed: msg("It was observed, and the exhibits show it"),
    Basis.belief: msg("The members believe it; the letter says so"),
}
DEMANDS: Final[Mapping[str, LazyMessage]] = {
    "stop-training": msg("Stop training on members’ works without permission"),
    "filter-outputs": msg("Filter the outputs"),
    "remove-outputs": msg("Remove the outputs that are exhibits"),
    "disclose-sources": msg("Disclose the sources of the training data"),
    "preserve-evidence": msg("Preserve the records"),
    "answer-claims": msg("Name a contact for members’ claims, and answer them"),
    "answer-claims-by-channel": msg("Answer the claims that come by the named channel"),
    "talk-licences": msg("Name somebody to speak with about licences"),
    "written-confirmation": msg("Confirm in writing what will be done"),
}
GOVERNS: Final = "jurisdictions"
OTHERS: Final = "others"
"""The one list of jurisdictions is asked for in two questions: the one that governs, and the others."""
MOST: Final = 110
"""Latin letters by which a passage is told from others; half as many are enough in Japanese."""
USUAL: Final = ("stop-training", "filter-outputs", "written-confirmation")
"""The demands that a letter begins with."""


@dataclass(frozen=True)
class Asking:
    """What the questions of a step are made from: ``part`` is what it holds so far."""

    part: Mapping[str, Any]
    known: Known
    languages: tuple[str, ...]
    reader: str

    def rows(self, path: str, make: Callable[[str], Iterable[Question]], heading: LazyMessage) -> list[Group]:
        """A group for each entry of the list at *path*; *heading* has a place for its number."""
        return [
            Group(msg(heading.msgid, n=n), tuple(make(f"{path}[{n}]")), f"{path}[{n}]")
            for n in range(1, len(at(self.part, path) or ()) + 1)
        ]

    def one(self, path: str, kind: Kind, label: LazyMessage, **more: Any) -> Question:
        return Question(path, kind, label, at(self.part, path), **more)

    def texts(self, path: str, label: LazyMessage, **more: Any) -> tuple[Question, ...]:
        return texts(path, label, self.part, self.languages, **more)


def questions(
    step: Step, part: Mapping[str, Any] | None, known: Known, languages: tuple[str, ...], reader: str
) -> tuple[Group, ...]:
    """The questions of *step*; *reader* is the language in which passages of the library are told apart."""
    begun = part or first_answers(step, known, languages)
    return tuple(_STEPS[step](Asking(begun, known, languages, reader)))


def answers(step: Step, groups: Iterable[Group], typed: Mapping[str, Any]) -> dict[str, Any]:
    """The part of the brief that the answers to *step* make; *typed* is by the questions' names."""
    part = answered(groups, typed)
    if step is Step.law:
        pleaded = [part.get(GOVERNS), *part.pop(OTHERS, [])]
        part["jurisdictions"] = list(dict.fromkeys(one for one in pleaded if one))
    return part


def first_answers(step: Step, known: Known, languages: tuple[str, ...]) -> dict[str, Any]:
    """What stands in the fields of a step that nobody has answered."""
    categories = list(dict.fromkeys(one.category for one in known.members if is_field(one.category)))
    if step is Step.coalition and categories:
        return {
            "fields": {
                language: listed([category_words(one).render(language) for one in categories], language)
                for language in languages
            },
        }
    first: dict[Step, dict[str, Any]] = {
        Step.facts: {"facts": [{"basis": "observed"}]},
        Step.law: {"frames": ["opt-out"]},
        Step.demands: {"demands": [{"clause": one} for one in USUAL]},
        Step.tone: {"tone": "request", "languages": list(languages), "prevails": languages[0]},
    }
    return first.get(step, {})


def _coalition(a: Asking) -> Iterable[Group]:
    yield Group(
        None,
        (
            *a.texts(
                "fields",
                msg("Fields in which the members are active"),
                hint=msg("The letter says: “… whose members are active in …”"),
            ),
            a.one(
                "coalition.categories",
                Kind.yes,
                msg("Say as well in which fields the members work that the letter names"),
            ),
        ),
    )
    yield from a.rows("coalition.flagships", lambda row: _flagship(a, row), msg("Well-known member %(n)s"))


def _flagship(a: Asking, row: str) -> Iterable[Question]:
    given = at(a.part, f"{row}.member")
    options = {one.own_name: str(text_in(one.names, a.reader)) for one in a.known.members}
    if given and given not in options:
        options[given] = given
    yield a.one(
        f"{row}.member",
        Kind.one,
        msg("Member"),
        options=(("", CHOOSE), *options.items()),
        needed=True,
        hint=msg("It is named only if it agrees to that when it signs."),
    )
    yield a.one(
        f"{row}.works",
        Kind.lines,
        msg("Works that everybody knows, a title each line"),
        hint=msg("As they stand in its works list."),
    )


def _addressee(a: Asking) -> Iterable[Group]:
    yield Group(
        None,
        (
            *a.texts("delivery", msg("How it is delivered"), hint=msg("Such as: By courier and by e-mail")),
            a.one(
                "paper",
                Kind.one,
                msg("Paper"),
                options=(("", msg("A4")), (Paper.letter, msg("US Letter"))),
                hint=msg("The United States and Canada print on US Letter, all others on A4."),
            ),
            a.one(
                "addressee.language",
                Kind.one,
                msg("Language that the addressee reads"),
                options=(("", msg("Not known")), *((one, FIELDS[one]) for one in LANGUAGES if one in FIELDS)),
                hint=msg("The letter begins with the text in this language."),
            ),
        ),
    )
    yield Group(
        msg("Agent for service, if there is one"),
        (
            *a.texts("addressee.agent.names", msg("Name"), needed=False),
            *a.texts(
                "addressee.agent.address", msg("Postal address, a line each"), kind=Kind.lines, needed=False
            ),
        ),
    )


def _product(a: Asking) -> Iterable[Group]:
    yield Group(
        None,
        (
            *a.texts("product.names", msg("Name of the product")),
            *a.texts(
                "product.kind",
                msg("What it is"),
                hint=msg("Such as: a service that generates video from text prompts"),
            ),
            a.one("product.version", Kind.line, msg("Model or version, if known")),
            a.one("product.launched", Kind.day, msg("Day of the release")),
            a.one("product.url", Kind.line, msg("Web address")),
        ),
    )


def _facts(a: Asking) -> Iterable[Group]:
    exhibits = tuple(
        (
            str(one["number"]),
            msg("%(n)s: %(title)s", n=one["number"], title=str(text_in(one["title"], a.reader))),
        )
        for one in a.known.exhibits
    )

    def fact(row: str) -> Iterable[Question]:
        yield from a.texts(f"{row}.text", msg("What happened"), kind=Kind.text)
        yield a.one(
            f"{row}.basis",
            Kind.one,
            msg("How it is known"),
            options=tuple(BASES.items()),
            needed=True,
        )
        if exhibits:
            yield a.one(f"{row}.exhibits", Kind.numbers, msg("Exhibits"), options=exhibits)

    return a.rows("facts", fact, msg("Fact %(n)s"))


def _law(a: Asking) -> Iterable[Group]:
    chosen = list(a.part.get("jurisdictions") or ())
    laws: Options = tuple((one, LAWS[one]) for one in JURISDICTIONS)
    fitting = [one for one in a.known.clauses if one.jurisdiction in {"any", *(chosen or JURISDICTIONS)}]
    answered = {argument_of(one) for one in fitting if one.purpose is Purpose.frame}
    arguments = sorted({*answered, *(a.part.get("frames") or ())})  # one that no longer fits can be taken out
    extra = [one for one in fitting if one.optional and not one.id.startswith(PUBLIC)]
    yield Group(
        None,
        (
            Question(
                GOVERNS,
                Kind.one,
                msg("Whose law governs the letter"),
                next(iter(chosen), None),
                options=(("", CHOOSE), *laws),
            ),
            Question(OTHERS, Kind.many, msg("Other laws that it pleads as well"), chosen[1:], options=laws),
            a.one(
                "frames",
                Kind.many,
                msg("Arguments of the other side that the letter answers"),
                options=tuple((one, _argument(one, a.known.clauses)) for one in arguments),
            ),
            a.one(
                "clauses",
                Kind.many,
                msg("Further passages, where they fit the case"),
                options=tuple((one.id, _told_apart(one, a.reader)) for one in extra),
            ),
        ),
    )


def _demands(a: Asking) -> Iterable[Group]:
    catalogue: Options = (
        ("", msg("In words of your own")),
        *(
            (one.id, DEMANDS.get(one.id) or _excerpt(one, a.reader))
            for one in sorted(a.known.clauses, key=lambda one: (one.order, one.id))
            if one.purpose is Purpose.demand
        ),
    )

    def demand(row: str) -> Iterable[Question]:
        chosen = next((one for one in a.known.clauses if one.id == at(a.part, f"{row}.clause")), None)
        hint = chosen and msg("The letter says: %(words)s", words=_words(chosen, a.reader))
        yield a.one(f"{row}.clause", Kind.one, msg("What is asked"), options=catalogue, hint=hint)
        yield a.one(f"{row}.deadline", Kind.day, msg("Deadline, if it has one"))
        yield from a.texts(
            f"{row}.text", msg("In words of your own"), kind=Kind.text, needed=False, aside=chosen is not None
        )

    yield from a.rows("demands", demand, msg("Demand %(n)s"))
    yield Group(
        msg("Claims about single outputs"),
        a.texts(
            "channel",
            msg("Channel by which members send them"),
            needed=False,
            hint=msg(
                "Only for the demand to answer claims by a named channel."
                " Such as: the form for rightholders on the company’s website"
            ),
        ),
    )


def _tone(a: Asking) -> Iterable[Group]:
    known: Options = tuple((one, FIELDS.get(one, one)) for one in LANGUAGES)
    yield Group(
        None,
        (
            a.one(
                "tone",
                Kind.one,
                msg("Tone"),
                options=tuple(TONES.items()),
            ),
            a.one("languages", Kind.many, msg("Languages of the letter"), options=known),
            a.one("prevails", Kind.one, msg("Language that prevails"), options=known),
            a.one(
                "translation",
                Kind.one,
                msg("The other language"),
                options=(
                    ("", msg("An equal part of the letter")),
                    (Translation.annex, msg("An annex: a translation for information")),
                ),
            ),
            a.one(
                "publication",
                Kind.one,
                msg("What the public will see"),
                options=(("", msg("Not decided yet")), *PUBLICATIONS.items()),
            ),
        ),
    )


def _words(clause: Clause, language: str) -> str:
    """A passage without marks, and with dots where the letter's own facts stand."""
    return SLOT.sub("…", plain(str(text_in(clause.text, language))))


def _excerpt(clause: Clause, language: str) -> str:
    """The beginning of a passage, to tell it from others."""
    words = _words(clause, language)
    most = MOST // 2 if language == "ja" else MOST
    return words if len(words) <= most else f"{words[:most].rpartition(' ')[0] or words[:most]}…"


def _argument(name: str, clauses: Iterable[Clause]) -> LazyMessage | str:
    """An argument of the other side, and the law if the library answers it under one alone."""
    laws = {one.jurisdiction for one in clauses if one.purpose is Purpose.frame and argument_of(one) == name}
    words = ARGUMENTS.get(name, name)
    law = LAWS.get(next(iter(laws))) if len(laws) == 1 else None
    return words if law is None else msg("%(argument)s (%(law)s)", argument=words, law=law)


def _told_apart(clause: Clause, language: str) -> LazyMessage | str:
    """The beginning of a passage, behind the law that it pleads."""
    words = _excerpt(clause, language)
    law = LAWS.get(clause.jurisdiction)
    return words if law is None else msg("%(law)s: %(words)s", law=law, words=words)


_STEPS: Final[Mapping[Step, Callable[[Asking], Iterable[Group]]]] = {
    Step.coalition: _coalition,
    Step.addressee: _addressee,
    Step.product: _product,
    Step.facts: _facts,
    Step.law: _law,
    Step.demands: _demands,
    Step.tone: _tone,
}
LISTS: Final[Mapping[Step, tuple[str, LazyMessage]]] = {
    Step.coalition: ("coalition.flagships", msg("Add a well-known member")),
    Step.facts: ("facts", msg("Add a fact")),
    Step.demands: ("demands", msg("Add a demand")),
}
"""The steps with a list of entries alike: its path, and the words of the button that adds one."""
