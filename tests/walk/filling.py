"""Fill in any form with valid values, going by the type, name and label of each field."""

import itertools
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from random import Random

from portal.identity.mfa import totp
from tests.walk import goals
from tests.walk.browser import Field, Offer, Page, Upload, Values
from tests.walk.labels import reads_as
from tests.walk.people import COMPANIES, PASSWORD, Cast, Person, Role, find_company, get_work_title

Preset = str | list[str] | Upload | None
"""A value to enter instead of a random one. None keeps the default, or takes the first option.

A text is entered only once. An option is given by its value or label. A file's name stands for a text file.
"""

RECIPIENT_EMAIL = "office@commission.example"
_LETTER = """\
# Request for a meeting about the licensing of our members' works

Dear Commissioner,

Our members beleive that the goverment should hold a seperate hearing on this matter.

We would be glad to recieve your answer, and can accomodate a meeting at short notice.

Yours faithfully,
"""
_FIXED_TEXTS = {
    "Association name": "Fictional Publishers Guild",
    "Countersigner’s job title": "Secretary General",
    "Paste your letter": _LETTER,
}
_TYPOS = {
    "beleive": "believe",
    "goverment": "government",
    "seperate": "separate",
    "recieve": "receive",
    "accomodate": "accommodate",
}
_FREE_TEXT = re.compile(
    r"message|note|reason|reservation|title$|comment|^text$|body|answer|reply|contact_name$"
)
_NEVER_CHANGED = re.compile(
    r"strict|language|translation|prevails|timezone|countersigner|^rule|^column|remove-file|^start$|^part_|^demand"
)
"""These would leave Standard assurance or English, or need more than a valid value to make sense."""
_CHANGE_RATES = {
    "naming": 0.5, "listing": 0.25, "corrections": 0.15, "collects_works": 0.9, "threshold": 0.5, "decision": 0.15,
    "abstentions": 0.3, "reservations": 0.2, "visibility": 0.3, "officers_needed": 0.4,
    "numbered": 0.2, "signatory_style": 0.2, "order_rule": 0.2, "request": 1,
}  # fmt: skip
_DEFAULT_CHANGE_RATE = 0.05
_CHANGED_WHEN_CAREFUL = {"request", "abstentions", "numbered", "order_rule"}
_RANDOM_ID = re.compile(r"\b[0-9a-f]{32}\b")


@dataclass(frozen=True)
class Pick:
    """A consent that someone selected."""

    name: str
    value: str | bool
    may_widen: bool
    """False if the form preselected nothing, and so did not show the company's earlier choice."""


@dataclass
class Entry:
    """What a person entered in a form. Fields that were left at their defaults do not appear."""

    values: Values = field(default_factory=dict)
    files: dict[str, Upload] = field(default_factory=dict)
    typed: dict[str, str] = field(default_factory=dict)
    """By field, a piece of the typed text that occurs nowhere else."""
    picks: tuple[Pick, ...] = ()
    abandoned: set[str] = field(default_factory=set)
    """The fields that belong to another answer than the one being given."""
    addressee: Person | None = None
    """The person whose address was entered."""

    def __str__(self) -> str:
        summary = {
            name: self.typed.get(name) or _RANDOM_ID.sub("ID", " ".join(values))[:40]
            for name, values in self.values.items()
        }
        summary |= {name: filename for name, (filename, _content) in self.files.items()}
        return ", ".join(
            f"{name}={'…' if re.search('code|password', name) else text!r}" for name, text in summary.items()
        )


@dataclass
class Filler:
    random: Random
    cast: Cast
    wait: Callable[[timedelta], None]
    numbers: itertools.count = field(default_factory=lambda: itertools.count(1001))
    presets: dict[str, Preset] = field(default_factory=dict)
    is_careful: bool = False
    """Whether to leave alone the fields that would change a letter's text, terms or consents."""

    def fill(self, person: Person, goal: goals.Goal, page: Page, button: Offer) -> Entry:
        """Return what *person* enters before pressing *button*."""
        return _Filling(self, person, goal, page, button).run()


class _Filling:
    def __init__(self, filler: Filler, person: Person, goal: goals.Goal, page: Page, button: Offer) -> None:
        self.filler, self.random, self.cast = filler, filler.random, filler.cast
        self.person, self.goal, self.page, self.button = person, goal, page, button
        self.fields = {
            control.name: control
            for control in button.fields
            if control.type != "hidden" and control.get("hidden") is None
        }
        self.entry = Entry()

    def run(self) -> Entry:
        for control in self.fields.values():
            if control.type in {"radio", "select", "checkbox"}:
                if (options := self._choose(control)) is not None:
                    self.entry.values[control.name] = options
            elif control.type == "file":
                self._attach(control)
            elif (text := self._write(control)) is not None:
                self.entry.values[control.name] = [text]
        self.entry.abandoned = {name for name, control in self.fields.items() if not self._applies(control)}
        self.entry.picks = tuple(self._list_picks())
        return self.entry

    def _list_picks(self) -> Iterator[Pick]:
        for name in ("naming", "listing", "corrections"):
            control, values = self.fields.get(name), self.entry.values.get(name)
            if control and name == "naming" and len(control.options) == 1:  # A joint issuer has no choice.
                yield Pick(name, control.options[0], may_widen=True)
            elif values is not None:
                value = bool(values) if name == "corrections" else values[0]
                yield Pick(name, value, may_widen=name != "naming" or bool(control.default))

    def _is_changed(self, control: Field) -> bool:
        if self.filler.is_careful and control.name not in _CHANGED_WHEN_CAREFUL:
            return False
        return self.random.random() < _CHANGE_RATES.get(control.name, _DEFAULT_CHANGE_RATE)

    def _choose(self, control: Field) -> list[str] | None:
        options = [option for option in control.options if option not in {"", "custom"}]
        if control.name in self.filler.presets:
            if (value := self.filler.presets[control.name]) is not None:
                return [control.find_option(text) for text in ([value] if isinstance(value, str) else value)]
            return options[:1] if control.type == "radio" and not control.default else None
        if control.name == "decision" and (decisions := self._list_decisions_of_button()):
            options = [decision for decision in decisions if decision in options]  # A supporter has fewer.
            if control.default[0] not in options:
                return [self.random.choice(options)]
        if control.name in {"is_same_recipient", "accept_address"}:  # These walks only correct an address.
            return options[:1]
        if control.name == "roles":
            return ["officer"]
        if _NEVER_CHANGED.search(control.name) or not options:
            return None
        if control.type != "checkbox":
            is_needed = not any(control.default) and (control.type == "radio" or control.is_required)
            if not is_needed and not self._is_changed(control):
                return None
            return [
                self.random.choice([option for option in options if option not in control.default] or options)
            ]
        if control.is_required:
            return options
        if not self._is_changed(control):
            return None
        toggled = self.random.choice(options)
        return [option for option in options if (option in control.default) != (option == toggled)]

    def _list_decisions_of_button(self) -> list[str]:
        """Return the decisions for which the style sheet shows the button, if it depends on the decision."""
        classes = " ".join(self.button.element.xpath("ancestor::*/@class")).split()
        if "if-other-answer" in classes:
            return ["decline", "abstain"]
        if "only-approval" in classes:
            return (
                ["approve"]
                if reads_as("^Decline$", self.button.label)
                else ["approve", "approve_with_reservation"]
            )
        return []

    def _attach(self, control: Field) -> None:
        if file := self.filler.presets.get(control.name):
            self.entry.files[control.name] = (
                file if isinstance(file, tuple) else (file, f"The content of {file}\n".encode())
            )
        elif self.person.company and re.search(r"csv", control.get("accept") or ""):
            title = get_work_title(self.person.company)
            rows = [
                f"{title} {next(self.filler.numbers)},anime,2014\n" for _ in range(self.random.randint(1, 3))
            ]
            self.entry.files[control.name] = "works.csv", "".join(["Title,Type,Year\n", *rows]).encode()
        elif control.is_required:
            self.entry.files[control.name] = "note.txt", b"Sent by courier.\n"

    def _write(self, control: Field) -> str | None:
        name, (current, *_) = control.name, control.default
        if name in self.filler.presets:
            return self.filler.presets[name] and self.filler.presets.pop(name)
        if control.type == "password":
            return PASSWORD
        if control.get("autocomplete") == "one-time-code":
            return self._get_code(control)
        if name.startswith("text_") or (control.type == "textarea" and control.label == "Proposed wording"):
            return None if self.filler.is_careful else self._edit_letter(name, current)
        if name == "officers_needed":
            officers = sum(person.is_staff and bool(person.authenticator) for person in self.cast)
            return str(self.random.randint(1, officers)) if self._is_changed(control) else None
        if current:
            return None
        if control.type in {"date", "datetime-local"}:
            return self._write_date(control) if control.is_required else None
        if "organisation" in self.fields and name in {"organisation", "name", "email"}:
            return getattr(self.person, "company" if name == "organisation" else name)
        if name in {"name", "email", "company"} and self._asks_for_person():
            return getattr(self._get_addressee(), name)
        if name == "works_titles" and self.filler.is_careful and self.person.company:
            return "".join(f"{get_work_title(self.person.company)} {number}\n" for number in (1, 2))
        if name == "lines":
            signers = (
                self.cast.add(Role.signer, company) for company in self.cast.list_unasked_companies()[:4]
            )
            return "\n".join(f"{signer.company}, {signer.name}, {signer.email}" for signer in signers)
        if name == "printed_name" and any(self.fields["printed_title"].default):
            return self._mark(name)  # The form rejects a job title without a name.
        if control.label in _FIXED_TEXTS and not self.filler.is_careful:
            return _FIXED_TEXTS[control.label]
        return self._write_free_text(control)

    def _write_free_text(self, control: Field) -> str | None:
        is_wanted = self.page.alerts or self.random.random() < (0.7 if control.type == "textarea" else 0.3)
        if self.filler.is_careful:
            is_wanted = control.name in {"message", "note", "reason"}
        if not control.is_required and not (
            _FREE_TEXT.search(control.name) and is_wanted and self._applies(control)
        ):
            return None
        if control.type == "number":
            return control.get("min") or "1"
        if control.type == "email" or control.get("inputmode") == "email":
            return RECIPIENT_EMAIL
        if control.type == "url":
            return "https://commission.example/notice"
        return self._mark(control.name) + ("\nThat is all." if control.type == "textarea" else "")

    def _applies(self, control: Field) -> bool:
        """Return False for a field that belongs to another answer than the one being given."""
        if "decision" not in self.fields or control.name not in {"reason", "reservation"}:
            return True
        decision = self.entry.values.get("decision", self.fields["decision"].default)
        return decision == ["decline" if control.name == "reason" else "approve_with_reservation"]

    def _mark(self, name: str) -> str:
        """Return a unique text for the field, and record it so that the checks can search for it."""
        self.entry.typed[name] = f"Wording {next(self.filler.numbers)}"
        return self.entry.typed[name]

    def _edit_letter(self, name: str, text: str) -> str | None:
        typos = [typo for typo in _TYPOS if typo in text]
        if self.goal is goals.CORRECT:
            return text.replace(typos[0], _TYPOS[typos[0]]) if typos and not self.page.alerts else None
        if self.goal is goals.SEND:
            return None
        end = re.search(r"(?<=[a-z])\.(\s|$)|$", text).start()
        return f"{text[:end]}, as {self._mark(name)} shows{text[end:]}"

    def _write_date(self, control: Field) -> str:
        is_future = re.search("deadline|until|due", control.name)
        moment = datetime.now(UTC) + timedelta(days=20 if is_future else 0)
        return moment.strftime("%Y-%m-%d" if control.type == "date" else "%Y-%m-%dT%H:%M")

    def _asks_for_person(self) -> bool:
        """Return whether the form takes the address of someone who will use the portal."""
        if self.goal in {goals.SET_UP, goals.SIGN_IN, goals.INVITE_OFFICER}:
            return "email" in self.fields
        is_for_company = "company" in self.fields or self.person.company or find_company(self.button)
        return bool({"name", "email"} <= self.fields.keys() and is_for_company)

    def _get_addressee(self) -> Person:
        if self.goal in {goals.SET_UP, goals.SIGN_IN}:
            return self.person
        if self.entry.addressee is None:
            self.entry.addressee = self._add_person()
        return self.entry.addressee

    def _add_person(self) -> Person:
        if self.goal is goals.INVITE_OFFICER:
            return self.cast.add(Role.officer)
        if "company" in self.fields:
            return self.cast.add(Role.signer, (self.cast.list_unasked_companies() or COMPANIES)[0])
        role = Role.uploader if "upload" in self.page.heading else Role.signer
        return self.cast.add(role, self.person.company or find_company(self.button))

    def _get_code(self, control: Field) -> str | None:
        if control.name == "email_code" or not self.person.has_account:
            return self._read_emailed_code(control)
        if "password" in self.fields:
            return None
        for secret in self.page.find_texts("//code[contains(@class, 'secret')]"):
            self.person.authenticator = re.sub(r"\W", "", secret)
        self.filler.wait(timedelta(seconds=totp.STEP))  # Each code works once.
        return totp.generate_code(self.person.authenticator, totp.get_time_step(datetime.now(UTC)))

    def _read_emailed_code(self, control: Field) -> str | None:
        mail = next((mail for mail in reversed(self.person.inbox) if mail.code), None)
        if mail is None or (mail is self.person.used_code and not control.is_required):
            return None
        self.person.used_code = mail
        return mail.code
