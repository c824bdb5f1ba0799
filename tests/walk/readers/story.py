"""Play a case in random order, and compare its emails and downloads with the model."""

import itertools
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from random import Random

from tests.support.pdf_files import make_pdf
from tests.walk.case.visits import GoalMissed
from tests.walk.installation import Installation, Mail
from tests.walk.people import COMPANIES
from tests.walk.readers.model import PUBLIC, RECIPIENT, Document, Email, Entries, Model
from tests.walk.readers.pages import SECRETARY, Post, Secretary, Signer
from tests.walk.runner import Walk

_OFFICE, _DEPUTY, _REPORTER = "office@commission.example", "deputy@commission.example", "desk@gazette.example"
_WEIGHTS = {"message": 6, "email": 7, "reply": 4, "change of signer": 2, "withdrawal": 1}

Event = Callable[[], None]


class Story:
    """Each event records its step, acts on the pages, and compares the outcome with the model."""

    def __init__(self, installation: Installation, seed: int) -> None:
        self.random, self.walk, self.post = Random(seed), Walk(seed), Post(installation)
        self.staff = Secretary(self.post, SECRETARY)
        self.people: dict[str, Signer] = {}
        self.model = Model({company: self._add_person(company) for company in COMPANIES[:6]})
        # A recipient-only signatory makes a document's two editions differ.
        self.discreet, self.late, self.reluctant, *self.others = self.random.sample(COMPANIES[:6], 6)
        self.statuses: dict[Document, str] = {}
        self.issues: dict[Document, str] = {}
        self.editions: dict[bytes, str] = {}
        self.reply_files: dict[str, tuple[str, bytes]] = {}
        self.numbers = itertools.count(1)
        self.keeps_supplement = self.random.random() < 0.5
        self._first_mail = 0

    def play(self) -> Walk:
        """Only a step that cannot be taken ends the story early."""
        try:
            self.staff.set_up(self.model.signers)
            self._issue_first_letter()
            while milestones := list(self._list_milestones()):
                self._improvise(self.random.randint(1, 3))
                self.random.choice(milestones)()
            self._improvise(6)
            self._check_downloads()
        except GoalMissed as error:
            self.walk.add_faults(str(error))
        return self.walk

    def _improvise(self, count: int) -> None:
        for _ in range(count):
            events = defaultdict(list)
            for kind, event in self._list_events():
                events[kind].append(event)
            (kind,) = self.random.choices(list(events), [_WEIGHTS[kind] for kind in events])
            self.random.choice(events[kind])()

    def _list_milestones(self) -> Iterator[Event]:
        """The supplement and the follow-up come in either order, one at a time."""
        first, *later = self.model.letters
        if document := self._find_open():
            if waiting := sorted(document.waiting):
                yield partial(self._collect_answers, document, waiting)
            if document.answered:
                yield partial(self._issue, document)
            return
        if not later:
            yield self._follow_up
        if not first.supplements:
            yield self._add_supplement
        elif not (self.keeps_supplement or first.supplements[0].is_withdrawn):
            yield partial(self._withdraw_supplement, first.supplements[0])

    def _list_events(self) -> Iterator[tuple[str, Event]]:
        """Yield each other event that can happen now, with its kind."""
        for letter in self.model.letters:
            yield "message", partial(self._message_signatories, letter)
            if not letter.is_open:
                yield "email", partial(self._email_letter, letter)
                for company in sorted(letter.signatures - {self.discreet}):
                    yield "withdrawal", partial(self._withdraw_signature, letter, company)
            if letter.is_delivered:
                yield "reply", partial(self._record_reply, letter)
        for company in self.model.signers:
            yield "change of signer", partial(self._change_signer, company)

    def _find_open(self) -> Document | None:
        return next((document for document in self.statuses if document.is_open), None)

    def _add_person(self, company: str) -> str:
        email = f"signer{len(self.people) + 1}@{company.split(maxsplit=1)[0].lower()}.example"
        self.people[email] = Signer(self.post, email)
        return email

    # Signing

    def _issue_first_letter(self) -> None:
        self._start("Staff send the letter for signature")
        self.model.enclosures["Enclosure 0"] = PUBLIC
        self.staff.write_letter("Enclosure 0")
        letter = self._request("the letter", add=self.model.signers)
        self.model.letters.append(letter)
        for company in (self.discreet, *self.others):
            self._answer(letter, company, signs=True)
        self._answer(letter, self.reluctant, signs=False)
        self._issue(letter)
        self._start("Staff publish the letter")  # Until then, its public edition has no supplements.
        self.staff.publish(self.statuses[letter])
        self._allow_notices(self.model.list_signers(letter.asked))

    def _follow_up(self) -> None:
        self._start("Staff send a follow-up for signature")
        self.staff.start_follow_up(self.issues[self.model.letters[0]])
        omit = self.random.sample(self.others, self.random.randint(0, 1))
        self.model.letters.append(self._request("the follow-up", add=[self.reluctant], omit=omit))

    def _add_supplement(self) -> None:
        self._start("Staff send a supplement for signature")
        letter = self.model.letters[0]
        self.staff.start_supplement(self.statuses[letter])
        letter.supplements.append(self._request("the supplement", add=[self.late]))

    def _request(self, name: str, **choices) -> Document:
        asked = self.staff.request_signatures(**choices)
        document = Document(name, asked, dict(self.model.enclosures))
        self.statuses[document] = self.staff.path
        self.walk.steps[-1] += f", asking {', '.join(sorted(asked))}"
        self._expect_notices(self.model.list_signers(asked))
        return document

    def _collect_answers(self, document: Document, waiting: list[str]) -> None:
        """A recipient-only signatory answers first, and up to three other companies follow."""
        if not document.answered:
            first = self.discreet if document in self.model.letters else self.late
            self._answer(document, first, signs=True)
            waiting.remove(first)
        for company in self.random.sample(waiting, min(len(waiting), self.random.randint(1, 3))):
            self._answer(document, company, signs=self.random.random() < 0.6)

    def _answer(self, document: Document, company: str, *, signs: bool) -> None:
        self._start(f"{company} {'signs' if signs else 'declines'} {document.name}")
        signer = self.people[self.model.signers[company]]
        if signs:
            signer.sign(
                self.statuses[document], RECIPIENT if company in {self.discreet, self.late} else PUBLIC
            )
        else:
            signer.decline(self.statuses[document])
        self.model.answer(document, company, signs=signs)
        self._allow_notices({signer.email})

    def _issue(self, document: Document) -> None:
        self._start(f"Staff issue {document.name}")
        self.issues[document] = issue = self.staff.issue(self.statuses[document])
        document.is_open = False
        for edition in (PUBLIC, RECIPIENT):
            content = self.staff.download(f"{issue}/{edition}/letter.pdf")
            self.editions[content] = f"{document.name}, {edition} edition"
        self._allow_notices(self.model.list_signers(document.asked))

    def _withdraw_signature(self, letter: Document, company: str) -> None:
        self._start(f"{company} withdraws from {letter.name}")
        signer = self.people[self.model.signers[company]]
        signer.withdraw(self.statuses[letter])
        letter.signatures.remove(company)
        self._allow_notices({signer.email})
        self._check_downloads()

    def _withdraw_supplement(self, supplement: Document) -> None:
        self._start("Staff withdraw the supplement")
        self.staff.withdraw(self.issues[supplement])
        supplement.is_withdrawn = True
        self._allow_notices(self.model.list_signers(supplement.asked))
        self._check_downloads()

    def _change_signer(self, company: str) -> None:
        former, email = self.model.signers[company], self._add_person(company)
        if self.random.random() < 0.5:
            self._start(f"Staff make {email} the signer instead of {former}")
            self.staff.make_signer(company, email)
        else:
            self._start(f"Staff remove {former}, and add {email} as the signer")
            self.staff.remove_and_add_signer(company, former, email)
        self.model.signers[company] = email
        self._allow_notices({former, email})
        self._check_downloads()

    # Correspondence

    def _message_signatories(self, letter: Document) -> None:
        note = self._make_name("Note")
        is_waiting = any(document.waiting for document in (letter, *letter.supplements))
        to_unanswered = is_waiting and (not letter.signatures or self.random.random() < 0.7)
        readers = "signatories and those that have not answered" if to_unanswered else "signatories"
        self._start(f"Staff email “{note}” to {letter.name}'s {readers}")
        self.staff.message_signatories(self.statuses[letter], note, to_unanswered=to_unanswered)
        self._expect_emails(self.model.message_signatories(letter, note, to_unanswered=to_unanswered))

    def _email_letter(self, letter: Document) -> None:
        entries = self._choose_entries(is_further=letter.is_delivered)
        self._start(
            f"Staff {'write again about' if letter.is_delivered else 'email'} {letter.name}: {entries}"
        )
        was_asked = self.staff.email_letter(self.issues[letter], entries, is_further=letter.is_delivered)
        if was_asked != self.model.needs_question(entries):
            self.walk.add_faults(f"The page {'asked' if was_asked else 'did not ask'} about a new reader")
        self._expect_emails(self.model.email_letter(letter, entries))

    def _choose_entries(self, *, is_further: bool) -> Entries:
        to = self.random.choice([None, None, _REPORTER, _DEPUTY]) if is_further else None
        is_public = to == _REPORTER
        # Adding an exhibit would change a letter that is being signed.
        may_enclose = is_further and not is_public and not self._find_open()
        return Entries(
            to=to if self.model.first_addressee else _OFFICE,
            edition=PUBLIC if is_public else RECIPIENT,
            note=self._make_name("Note"),
            cc=_REPORTER if not is_public and self.random.random() < 0.4 else None,
            copy_note=self._make_name("Note"),
            enclosure=self._make_name("Enclosure") if may_enclose and self.random.random() < 0.6 else None,
        )

    def _record_reply(self, letter: Document) -> None:
        name, is_shared = f"reply-{next(self.numbers)}.pdf", self.random.random() < 0.5
        self._start(f"Staff record a reply to {letter.name}{', and share' if is_shared else ' with'} {name}")
        content = make_pdf(f"The text of {name}")
        path = self.staff.record_reply(self.issues[letter], name, content, is_shared=is_shared)
        self.reply_files[name], self.model.replies[name] = (path, content), is_shared
        self._expect_notices(self.model.list_reply_readers() if is_shared else set())
        self._check_downloads()

    def _make_name(self, kind: str) -> str:
        return f"{kind} {next(self.numbers)}"

    # Comparing

    def _start(self, step: str) -> None:
        self.walk.steps.append(step)
        self._first_mail = len(self.post.mails)

    def _list_mails(self) -> list[Mail]:
        """Return this step's emails, apart from staff's own."""
        self.post.collect()
        return [mail for mail in self.post.mails[self._first_mail :] if mail.to != SECRETARY]

    def _allow_notices(self, readers: set[str]) -> None:
        """Check that the portal's own emails went to nobody but *readers*."""
        strays = (mail for mail in self._list_mails() if mail.to not in readers)
        self.walk.add_faults(*(f"{mail.to} got “{mail.subject}”" for mail in strays))

    def _expect_notices(self, readers: set[str]) -> None:
        self._allow_notices(readers)
        missed = readers - {mail.to for mail in self._list_mails()}
        self.walk.add_faults(*(f"{reader} got no email" for reader in sorted(missed)))

    def _expect_emails(self, emails: list[Email]) -> None:
        expected, sent = Counter(emails), Counter(map(self._describe, self._list_mails()))
        self.walk.add_faults(*(f"Not sent: {email}" for email in sorted(expected - sent)))
        self.walk.add_faults(*(f"Wrongly sent: {email}" for email in sorted(sent - expected)))

    def _describe(self, mail: Mail) -> Email:
        """``to`` has every address in the headers, so that an email which shows another reader differs."""
        headers = (mail.message[name] for name in ("To", "Cc") if name in mail.message)
        files = []
        for part in mail.message.iter_attachments():
            enclosure = re.search(r"Enclosure \d+", part.get_filename())
            files.append(
                self.editions.get(part.get_content(), enclosure[0] if enclosure else part.get_filename())
            )
        return Email(
            ", ".join(one.addr_spec for header in headers for one in header.addresses),
            tuple(re.findall(r"Note \d+", mail.text)),
            tuple(sorted(files)),
        )

    def _check_downloads(self) -> None:
        """Every signer, past or present, tries each reply's file: in any old session, or else by link."""
        for email, person in self.people.items() if self.reply_files else ():
            expected, files = self.model.list_downloads(email), self._download(person)
            if not files and person.enter():
                files = self._download(person)
            self.walk.add_faults(*(f"{email} can download {name}" for name in sorted(files - expected)))
            self.walk.add_faults(*(f"{email} cannot download {name}" for name in sorted(expected - files)))

    def _download(self, person: Signer) -> set[str]:
        return {
            name for name, (path, content) in self.reply_files.items() if person.download(path) == content
        }
