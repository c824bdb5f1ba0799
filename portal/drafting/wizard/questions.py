"""The questions, labels and default answers for each step of the brief wizard."""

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
"""The list of jurisdictions is split into two questions: the governing one and the others."""
MOST: Final = 110
"""Maximum length of a clause excerpt, in characters. Japanese excerpts are half as long."""
USUAL: Final = ("stop-training", "filter-outputs", "written-confirmation")
"""The default demands of a new brief."""


@dataclass(frozen=True)
class Asking:
    """A builder for a step's questions. ``part`` holds the step's current answers."""

    part: Mapping[str, Any]
    known: Known
    languages: tuple[str, ...]
    reader: str

    def rows(self, path: str, make: Callable[[str], Iterable[Question]], heading: LazyMessage) -> list[Group]:
        """Return a group for each item of the list at *path*. *heading* has a placeholder for its number."""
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
    """Return the questions of *step*. *reader* is the language for clause excerpts and names."""
    current = part or first_answers(step, known, languages)
    return tuple(_STEPS[step](Asking(current, known, languages, reader)))


def answers(step: Step, groups: Iterable[Group], typed: Mapping[str, Any]) -> dict[str, Any]:
    """Convert the submitted values, keyed by question name, to the step's part of the brief."""
    part = answered(groups, typed)
    if step is Step.law:
        pleaded = [part.get(GOVERNS), *part.pop(OTHERS, [])]
        part["jurisdictions"] = list(dict.fromkeys(jurisdiction for jurisdiction in pleaded if jurisdiction))
    return part


def first_answers(step: Step, known: Known, languages: tuple[str, ...]) -> dict[str, Any]:
    """Return the default answers for a step that has not been saved."""
    categories = list(dict.fromkeys(member.category for member in known.members if is_field(member.category)))
    if step is Step.coalition and categories:
        return {
            "fields": {
                language: listed(
                    [category_words(category).render(language) for category in categories], language
                )
                for language in languages
            },
        }
    first: dict[Step, dict[str, Any]] = {
        Step.facts: {"facts": [{"basis": "observed"}]},
        Step.law: {"frames": ["opt-out"]},
        Step.demands: {"demands": [{"clause": clause_id} for clause_id in USUAL]},
        Step.tone: {"tone": "request", "languages": list(languages), "prevails": languages[0]},
    }
    return first.get(step, {})


def _coalition(builder: Asking) -> Iterable[Group]:
    yield Group(
        None,
        (
            *builder.texts(
                "fields",
                msg("Fields in which the members are active"),
                hint=msg("The letter says: “… whose members are active in …”"),
            ),
            builder.one(
                "coalition.categories",
                Kind.yes,
                msg("Say as well in which fields the members work that the letter names"),
            ),
        ),
    )
    yield from builder.rows(
        "coalition.flagships", lambda row: _flagship(builder, row), msg("Well-known member %(n)s")
    )


def _flagship(builder: Asking, row: str) -> Iterable[Question]:
    selected = at(builder.part, f"{row}.member")
    options = {
        member.own_name: str(text_in(member.names, builder.reader)) for member in builder.known.members
    }
    if selected and selected not in options:
        options[selected] = selected
    yield builder.one(
        f"{row}.member",
        Kind.one,
        msg("Member"),
        options=(("", CHOOSE), *options.items()),
        needed=True,
        hint=msg("It is named only if it agrees to that when it signs."),
    )
    yield builder.one(
        f"{row}.works",
        Kind.lines,
        msg("Works that everybody knows, a title each line"),
        hint=msg("As they stand in its works list."),
    )


def _addressee(builder: Asking) -> Iterable[Group]:
    yield Group(
        None,
        (
            *builder.texts(
                "delivery", msg("How it is delivered"), hint=msg("Such as: By courier and by e-mail")
            ),
            builder.one(
                "paper",
                Kind.one,
                msg("Paper"),
                options=(("", msg("A4")), (Paper.letter, msg("US Letter"))),
                hint=msg("The United States and Canada print on US Letter, all others on A4."),
            ),
            builder.one(
                "addressee.language",
                Kind.one,
                msg("Language that the addressee reads"),
                options=(
                    ("", msg("Not known")),
                    *((language, FIELDS[language]) for language in LANGUAGES if language in FIELDS),
                ),
                hint=msg("The letter begins with the text in this language."),
            ),
        ),
    )
    yield Group(
        msg("Agent for service, if there is one"),
        (
            *builder.texts("addressee.agent.names", msg("Name"), needed=False),
            *builder.texts(
                "addressee.agent.address", msg("Postal address, a line each"), kind=Kind.lines, needed=False
            ),
        ),
    )


def _product(builder: Asking) -> Iterable[Group]:
    yield Group(
        None,
        (
            *builder.texts("product.names", msg("Name of the product")),
            *builder.texts(
                "product.kind",
                msg("What it is"),
                hint=msg("Such as: a service that generates video from text prompts"),
            ),
            builder.one("product.version", Kind.line, msg("Model or version, if known")),
            builder.one("product.launched", Kind.day, msg("Day of the release")),
            builder.one("product.url", Kind.line, msg("Web address")),
        ),
    )


def _facts(builder: Asking) -> Iterable[Group]:
    exhibits = tuple(
        (
            str(exhibit["number"]),
            msg(
                "%(n)s: %(title)s", n=exhibit["number"], title=str(text_in(exhibit["title"], builder.reader))
            ),
        )
        for exhibit in builder.known.exhibits
    )

    def fact(row: str) -> Iterable[Question]:
        yield from builder.texts(f"{row}.text", msg("What happened"), kind=Kind.text)
        yield builder.one(
            f"{row}.basis",
            Kind.one,
            msg("How it is known"),
            options=tuple(BASES.items()),
            needed=True,
        )
        if exhibits:
            yield builder.one(f"{row}.exhibits", Kind.numbers, msg("Exhibits"), options=exhibits)

    return builder.rows("facts", fact, msg("Fact %(n)s"))


def _law(builder: Asking) -> Iterable[Group]:
    chosen = list(builder.part.get("jurisdictions") or ())
    laws: Options = tuple((code, LAWS[code]) for code in JURISDICTIONS)
    fitting = [
        clause
        for clause in builder.known.clauses
        if clause.jurisdiction in {"any", *(chosen or JURISDICTIONS)}
    ]
    answered = {argument_of(clause) for clause in fitting if clause.purpose is Purpose.frame}
    arguments = sorted(
        {*answered, *(builder.part.get("frames") or ())}
    )  # Keep inapplicable ones, to deselect.
    extra = [clause for clause in fitting if clause.optional and not clause.id.startswith(PUBLIC)]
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
            builder.one(
                "frames",
                Kind.many,
                msg("Arguments of the other side that the letter answers"),
                options=tuple((name, _argument(name, builder.known.clauses)) for name in arguments),
            ),
            builder.one(
                "clauses",
                Kind.many,
                msg("Further passages, where they fit the case"),
                options=tuple((clause.id, _told_apart(clause, builder.reader)) for clause in extra),
            ),
        ),
    )


def _demands(builder: Asking) -> Iterable[Group]:
    catalogue: Options = (
        ("", msg("In words of your own")),
        *(
            (clause.id, DEMANDS.get(clause.id) or _excerpt(clause, builder.reader))
            for clause in sorted(builder.known.clauses, key=lambda clause: (clause.order, clause.id))
            if clause.purpose is Purpose.demand
        ),
    )

    def demand(row: str) -> Iterable[Question]:
        chosen = next(
            (clause for clause in builder.known.clauses if clause.id == at(builder.part, f"{row}.clause")),
            None,
        )
        hint = chosen and msg("The letter says: %(words)s", words=_words(chosen, builder.reader))
        yield builder.one(f"{row}.clause", Kind.one, msg("What is asked"), options=catalogue, hint=hint)
        yield builder.one(f"{row}.deadline", Kind.day, msg("Deadline, if it has one"))
        yield from builder.texts(
            f"{row}.text", msg("In words of your own"), kind=Kind.text, needed=False, aside=chosen is not None
        )

    yield from builder.rows("demands", demand, msg("Demand %(n)s"))
    yield Group(
        msg("Claims about single outputs"),
        builder.texts(
            "channel",
            msg("Channel by which members send them"),
            needed=False,
            hint=msg(
                "Only for the demand to answer claims by a named channel."
                " Such as: the form for rightholders on the company’s website"
            ),
        ),
    )


def _tone(builder: Asking) -> Iterable[Group]:
    language_options: Options = tuple((language, FIELDS.get(language, language)) for language in LANGUAGES)
    yield Group(
        None,
        (
            builder.one(
                "tone",
                Kind.one,
                msg("Tone"),
                options=tuple(TONES.items()),
            ),
            builder.one("languages", Kind.many, msg("Languages of the letter"), options=language_options),
            builder.one("prevails", Kind.one, msg("Language that prevails"), options=language_options),
            builder.one(
                "translation",
                Kind.one,
                msg("The other language"),
                options=(
                    ("", msg("An equal part of the letter")),
                    (Translation.annex, msg("An annex: a translation for information")),
                ),
            ),
            builder.one(
                "publication",
                Kind.one,
                msg("What the public will see"),
                options=(("", msg("Not decided yet")), *PUBLICATIONS.items()),
            ),
        ),
    )


def _words(clause: Clause, language: str) -> str:
    """Return a clause's text without markup and with ellipses for its placeholders."""
    return SLOT.sub("…", plain(str(text_in(clause.text, language))))


def _excerpt(clause: Clause, language: str) -> str:
    """Return the start of a clause's text, enough to identify it."""
    words = _words(clause, language)
    max_length = MOST // 2 if language == "ja" else MOST
    return (
        words
        if len(words) <= max_length
        else f"{words[:max_length].rpartition(' ')[0] or words[:max_length]}…"
    )


def _argument(name: str, clauses: Iterable[Clause]) -> LazyMessage | str:
    """Return an argument's label, with the jurisdiction if the library rebuts it under only one."""
    laws = {
        clause.jurisdiction
        for clause in clauses
        if clause.purpose is Purpose.frame and argument_of(clause) == name
    }
    words = ARGUMENTS.get(name, name)
    law = LAWS.get(next(iter(laws))) if len(laws) == 1 else None
    return words if law is None else msg("%(argument)s (%(law)s)", argument=words, law=law)


def _told_apart(clause: Clause, language: str) -> LazyMessage | str:
    """Return a clause's excerpt, prefixed with its jurisdiction."""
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
"""The steps that have repeatable rows: the list's path and the label of the button that adds a row."""
