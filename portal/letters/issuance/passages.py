"""Ask the officer about each passage that may reveal a company or a work, and record the answers.

A passage of the text must be kept before the letter is issued. One in an exhibit or in a signer's details is
omitted unless it is kept. The caller checks access.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage, join_messages, msg, multilingual_message
from portal.letters.issuance.edition_terms import EditionTerms
from portal.letters.preflight.findings import PASSAGE, Finding
from portal.letters.record import editions
from portal.letters.record.disclosure import Disclosure, Effect, find_disclosures
from portal.letters.record.omissions import omit_exhibit_urls
from portal.letters.record.schedule import get_url_words, is_url
from portal.letters.record.schema import EditionKind, ScheduledWork
from portal.letters.record.supporters import list_all_named
from portal.lib.mentions import Mention, Term
from portal.signoffs.disclosure.matcher import TermKind
from portal.signoffs.disclosure.passages import EXHIBIT_FIELDS, list_letter_texts
from portal.signoffs.disclosure.promises import uses_frozen_search, was_shown
from portal.signoffs.dto import SignoffView

_EDITION_LABELS: Final = {
    EditionKind.addressee: msg("either edition"),  # The public edition never shows more.
    EditionKind.public: msg("the public edition"),
}


@dataclass(frozen=True, kw_only=True)
class PassageReview:
    """The review of a new record. ``keep`` has the ``target`` of each finding that the officer kept.

    ``signoffs`` and ``company_names`` are by company. Nobody can keep a secret of the ``promised_ids``.
    """

    full: dict[str, Any]
    works: Sequence[ScheduledWork]
    terms: Mapping[EditionKind, EditionTerms]
    signoffs: Mapping[str, SignoffView]
    company_names: Mapping[str, Mapping[str, str]]
    promised_ids: Collection[str]
    keep: Collection[str]

    def apply(self) -> list[Finding]:
        """Write the omissions and the kept passages into ``full``, and return what was not kept."""
        redacted = self.full.setdefault("redacted", {})
        findings = [*self._check_promises(), *self._check_text()]
        if not uses_frozen_search(self.full):
            creators = {name for work in self.works for name in work.creators}
            urls = {
                url: get_url_words(url) for work in self.works for url in filter(is_url, work.identifiers)
            }
            texts = {name: name for name in creators} | urls
            redacted["creators"] = {
                edition.value: sorted(value for value, text in texts.items() if terms.names.find(text))
                for edition, terms in self.terms.items()
            }
            findings += [*self._omit_exhibit_fields(), *self._omit_signer_details()]
        omit_exhibit_urls(self.full, self.works)
        distinct: dict[str, Finding] = {}
        for finding in findings:
            distinct.setdefault(finding.target or finding.message.render("en"), finding)
        self.full["redacted"]["kept"] = sorted(key for key, one in distinct.items() if self._is_kept(one))
        return [finding for finding in distinct.values() if not self._is_kept(finding)]

    def _check_promises(self) -> Iterator[Finding]:
        """Report what an earlier release would have refused for a signer that still relies on it."""
        if not self.promised_ids or not uses_frozen_search(self.full):
            return
        reported = set()
        for found in find_disclosures(self.full, self.works):
            is_promised = self._is_promised(found.member_ids)
            if found.effect is Effect.blocks and is_promised and found.term not in reported:
                reported.add(found.term)
                yield _refuse(found)

    def _check_text(self) -> Iterator[Finding]:
        seen = set()
        questions: dict[str, dict[Mention, EditionKind]] = {}
        for edition, terms in self.terms.items():
            for mention in terms.text.find(list_letter_texts(self.full)):
                term, passage = mention.term, mention.passage
                owner_ids = self._list_concerned(mention)
                is_agreed = all(was_shown(self.signoffs.get(key), passage) for key in owner_ids)
                if is_agreed or mention.digest in seen:
                    continue
                seen.add(mention.digest)
                if self._is_promised(owner_ids) and not uses_frozen_search(self.full):
                    kind = TermKind.work if term.is_title else TermKind.company
                    yield _refuse(
                        Disclosure(edition, "sections", kind, term.text, passage, Effect.blocks, ())
                    )
                else:
                    questions.setdefault(passage, {})[mention] = edition
        for mentions in questions.values():
            first, *others = mentions
            message = self._describe_text(first, mentions[first])
            if others:
                names = ", ".join(f"“{other.term.text}”" for other in others)
                message = msg("%(note)s It may also refer to %(names)s.", note=message, names=names)
            yield Finding(PASSAGE, message, blocking=True, target=_merge(first, others).digest)

    def _list_concerned(self, mention: Mention) -> list[str]:
        """Return the term's owners. A supplement repeats an issued letter, so only its own signers count."""
        is_supplement = "supplements" in self.full
        return [key for key in mention.term.owner_ids if key in self.signoffs or not is_supplement]

    def _describe_text(self, mention: Mention, edition: EditionKind) -> LazyMessage:
        params = {"name": mention.term.text, "edition": _EDITION_LABELS[edition], "passage": mention.passage}
        if mention.term.is_title:
            return msg(
                "The work “%(name)s” cannot be listed in %(edition)s (owner: %(company)s), but this text may "
                "refer to it: “%(passage)s”",
                company=self._name_owners(mention),
                **params,
            )
        if mention.term.owner_ids <= {one["member"] for one in list_all_named(self.full) if "agreed" in one}:
            return msg(
                "The letter will be published without member names, but this text may refer to %(name)s: "
                "“%(passage)s”",
                name=mention.term.text,
                passage=mention.passage,
            )
        return msg(
            "%(name)s has not agreed to be named in %(edition)s, but this text may refer to it: "
            "“%(passage)s”",
            **params,
        )

    def _omit_exhibit_fields(self) -> Iterator[Finding]:
        find_all = self.terms[EditionKind.public].exhibits.find  # One answer covers both editions.
        for edition, terms in self.terms.items():
            omitted = editions.find_omitted_fields(self.full, edition, self.works)
            matches = [
                (
                    exhibit["number"],
                    field,
                    _merge(
                        mention,
                        filter(self._list_concerned, find_all(exhibit.get(field), is_title=field == "work")),
                    ),
                )
                for exhibit in editions.get_edition_exhibits(self.full, edition)
                for field in EXHIBIT_FIELDS
                if (exhibit["number"], field) not in omitted
                for mention in terms.exhibits.find(exhibit.get(field), is_title=field == "work")
                if self._list_concerned(mention)
            ]
            for number, field, mention in matches:
                message = msg(
                    "Exhibit %(n)s may refer to %(company)s or its work, so %(editions)s will omit its "
                    "image, its URL and this text: “%(passage)s”",
                    n=number,
                    company=self._name_owners(mention),
                    editions=_EDITION_LABELS[edition] if edition == "public" else msg("both editions"),
                    passage=mention.passage,
                )
                yield (finding := self._ask(mention, number, message))
                if not self._is_kept(finding):
                    self.full["redacted"].setdefault(edition.value, []).append([number, field])

    def _omit_signer_details(self) -> Iterator[Finding]:
        matches = [
            (entry, key, mention)
            for entry in list_all_named(self.full)
            if entry["consent"] != "unnamed"
            for key in ("signer", "location")
            for mention in self.terms[EditionKind.public].names.find(entry.get(key))
            if mention.term.owner_ids != {entry["member"]}
        ]
        for entry, key, found in matches:
            mention = _merge(found, (other for owner, _key, other in matches if owner is entry))
            message = msg(
                "The signer’s details or location of %(company)s may refer to %(name)s, so the letter will "
                "omit them: “%(passage)s”",
                company=multilingual_message(entry["names"]),
                name=mention.term.text,
                passage=mention.passage,
            )
            yield (finding := self._ask(mention, entry["member"], message))
            if not self._is_kept(finding):
                entry.pop(key, None)  # type: ignore[attr-defined]  # A new record's entries are dicts.

    def _ask(self, mention: Mention, place: int | str, message: LazyMessage) -> Finding:
        if self._is_promised(mention.term.owner_ids):
            return Finding("mention", message)
        return Finding(PASSAGE, message, target=digest_of([place, mention.passage]))

    def _is_kept(self, finding: Finding) -> bool:
        return finding.code == PASSAGE and finding.target in self.keep

    def _is_promised(self, owner_ids: Collection[str]) -> bool:
        return bool(self.terms[EditionKind.public].withholding_ids.intersection(owner_ids, self.promised_ids))

    def _name_owners(self, mention: Mention) -> LazyMessage:
        owner_ids = sorted(mention.term.owner_ids & self.company_names.keys())
        return join_messages([multilingual_message(self.company_names[key]) for key in owner_ids])


def _merge(mention: Mention, others: Iterable[Mention]) -> Mention:
    """Return *mention* with the terms and owners of the *others* that are in the same passage."""
    terms = {one.term for one in (mention, *others) if one.passage == mention.passage}
    text = " / ".join(sorted({term.text for term in terms}))
    owner_ids = frozenset(key for term in terms for key in term.owner_ids)
    return Mention(Term(text, owner_ids=owner_ids), mention.passage)


def _refuse(found: Disclosure) -> Finding:
    message = msg(
        "%(problem)s The company was promised this when it signed, and can agree to the text by signing "
        "again.",
        problem=found.message,
    )
    return Finding("mention", message, blocking=True, fix="" if found.is_supplement else "text")
