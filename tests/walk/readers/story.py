"""Play a case in random order, and compare its emails, pages and downloads with the model."""

import itertools
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from random import Random

import pypdfium2

from tests.support.drafting.word_editor import make_file
from tests.support.pdf_files import make_pdf
from tests.walk.case.visits import GoalMissed
from tests.walk.installation import Installation, Mail
from tests.walk.people import COMPANIES
from tests.walk.readers.model import CURRENT_COPY, PUBLIC, RECIPIENT, Document, Email, Entries, Model, Reply
from tests.walk.readers.pages import SECRETARY, Post, Secretary, Signer
from tests.walk.readers.plots import PLOTS, RECIPIENTS, Recipient
from tests.walk.runner import Walk

_DEPUTY, _REPORTER, _COLUMNIST = "deputy@nimbus.example", "desk@gazette.example", "column@herald.example"
_WEIGHTS = {"message": 6, "email": 6, "reply": 3, "sharing": 3, "change of signer": 2, "withdrawal": 1}

Event = Callable[[], None]


class Story:
    """Each event records its step, acts on the pages, and compares the outcome with the model."""

    def __init__(self, installation: Installation, seed: int) -> None:
        self.random, self.walk, self.post = Random(seed), Walk(seed), Post(installation)
        self.plot = PLOTS[(seed - 1) % len(PLOTS)]
        self.staff = Secretary(self.post, SECRETARY)
        self.people: dict[str, Signer] = {}
        self.model = Model("Harbour fees", {company: self._add_person(company) for company in COMPANIES[:6]})
        self.linked = Model("Berth charges", self.model.signers, source=self.model)
        self.linked_draft: str | None = None
        # A recipient-only signatory makes a document's two editions differ.
        self.discreet, self.late, self.reluctant, *self.others = self.random.sample(COMPANIES[:6], 6)
        self.statuses: dict[Document, str] = {}
        self.issues: dict[Document, str] = {}
        self.editions: dict[bytes, str] = {}
        self.reply_files: dict[str, tuple[str, bytes]] = {}
        self.unsent: list[Document] = []
        """The letters that were issued or supplemented since staff last sent them with the defaults."""
        self.numbers = itertools.count(1)
        self.keeps_supplement = self.random.random() < 0.5
        self._first_mail = 0

    def play(self) -> Walk:
        """Only a step that cannot be taken ends the story early."""
        try:
            self.staff.set_up(self.model.signers)
            self._issue_first_letter()
            while milestones := list(self._list_milestones()):
                self._improvise(self.random.randint(0, 2))
                self.random.choice(milestones)()
            self._end_with_a_reply()
            self._improvise(4)
            self._check_replies()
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
        """The later documents come in any order, one at a time, and each is sent once it is issued."""
        first, *later = self.model.letters
        if self.unsent:
            yield partial(self._deliver, self.unsent[0])
        if document := self._find_open():
            if waiting := sorted(document.waiting):
                yield partial(self._collect_answers, document, waiting)
            if document.answered:
                yield partial(self._issue, document)
            return
        if not later:
            yield self._write_sequel
        if self.plot.someone_else:
            if self.linked_draft and not self.linked.letters:
                yield self._request_linked_letter
        elif not first.supplements:
            yield self._add_supplement
        elif not (self.keeps_supplement or first.supplements[0].is_withdrawn or first in self.unsent):
            yield partial(self._withdraw_supplement, first.supplements[0])

    def _list_events(self) -> Iterator[tuple[str, Event]]:
        """Yield each other event that can happen now, with its kind."""
        for letter in (*self.model.letters, *self.linked.letters):
            yield "message", partial(self._message_signatories, letter)
            if letter.is_delivered:
                yield "email", partial(self._write_again, letter)
        for letter in self.model.letters:
            if not letter.is_open:
                for company in sorted(letter.signatures - self.model.secrets):
                    if not self._lacks_link(self.model.signers[company]):
                        yield "withdrawal", partial(self._withdraw_signature, letter, company)
            if letter.is_delivered:
                yield "reply", partial(self._record_reply, letter)
        for name, reply in self.model.replies.items():
            if not reply.is_shared:
                yield "sharing", partial(self._share_reply, name)
        for company in self.model.signers:
            yield "change of signer", partial(self._change_signer, company)

    def _find_open(self) -> Document | None:
        return next((document for document in self.statuses if document.is_open), None)

    def _lacks_link(self, email: str) -> bool:
        """A new signer is emailed one link for all issued letters, and it opens the newest case."""
        return bool(self.linked.letters) and not self.people[email].find_link(self.model.title)

    def _add_person(self, company: str) -> str:
        email = f"signer{len(self.people) + 1}@{company.split(maxsplit=1)[0].lower()}.example"
        self.people[email] = Signer(self.post, email)
        return email

    # Signing

    def _issue_first_letter(self) -> None:
        plot, mentioned = self.plot, self.others[0]
        self._start(f"Staff send the letter to {_join(plot.recipients)} for signature")
        draft = self.staff.write_letter(self.model.title, plot.recipients)
        self._add_enclosure(PUBLIC, mentioned)
        if plot.someone_else:
            self._add_enclosure(RECIPIENT)
        letter = self._request_letter(
            "the letter", self.model, plot.recipients, draft, add=self.model.signers
        )
        for company in self.others if plot.starts_public else (self.discreet, *self.others):
            self._answer(letter, company, signs=True)
        self._answer(letter, self.reluctant, signs=False)
        self._issue(letter)
        if plot.removes_name:
            self._remove_name(letter, mentioned)
        else:
            self._publish(letter)
        if plot.starts_public:
            self._deliver(letter, _COLUMNIST)

    def _add_enclosure(self, edition: str, mention: str | None = None) -> None:
        name = self._make_name("Enclosure")
        self.staff.add_enclosure(name, edition, mention)
        self.model.enclosures[name] = edition
        if mention:
            self.model.mentions[name] = mention

    def _write_sequel(self) -> None:
        """A letter to someone else is drafted while this draft is waiting, and must leave it alone."""
        plot, first = self.plot, self.model.letters[0]
        self._start(f"Staff draft a {plot.sequel} to {_join(plot.sequel_recipients)}")
        if plot.sequel == "follow-up":
            draft = self.staff.start_follow_up(self.issues[first])
            if plot.sequel_recipients != plot.recipients:
                self.staff.drop_recipients(draft, plot.sequel_recipients)
        else:
            draft = self.staff.write_another_letter(f"{self.model.title} again", plot.sequel_recipients)
        if plot.someone_else:
            self._start(f"Staff write to someone else: {plot.someone_else.name}")
            self.linked_draft = self.staff.write_to_someone_else(
                self.statuses[first], self.linked.title, plot.someone_else
            )
        self._start(f"Staff send the {plot.sequel} for signature")
        omit = {*self.random.sample(self.others, self.random.randint(0, 1)), *first.removed_names}
        add = [self.discreet, self.reluctant]
        self._request_letter(
            f"the {plot.sequel}", self.model, plot.sequel_recipients, draft, add=add, omit=omit
        )

    def _request_linked_letter(self) -> None:
        """The company that only the first recipient may know of stays out of it."""
        self._start("Staff send the linked letter for signature")
        recipients, choices = (self.plot.someone_else,), {"add": [self.late], "omit": [self.discreet]}
        self._request_letter("the linked letter", self.linked, recipients, self.linked_draft, **choices)

    def _add_supplement(self) -> None:
        self._start("Staff send a supplement for signature")
        letter = self.model.letters[0]
        self.staff.start_supplement(self.statuses[letter])
        choices = {"add": [self.late], "omit": [self.discreet]}
        letter.supplements.append(self._request("the supplement", self.model, letter.recipients, **choices))

    def _request_letter(
        self, name: str, case: Model, recipients: tuple[Recipient, ...], draft: str, **choices
    ) -> Document:
        self.staff.open(f"{draft}/signers")
        letter = self._request(name, case, recipients, **choices)
        letter.enclosures |= case.enclosures
        case.letters.append(letter)
        return letter

    def _request(self, name: str, case: Model, recipients: tuple[Recipient, ...], **choices) -> Document:
        asked = self.staff.request_signatures(**choices)
        document = Document(name, case, recipients, asked)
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
        signer, case = self.people[self.model.signers[company]], document.case
        if signs:
            naming = RECIPIENT if company in {self.discreet, self.late} else PUBLIC
            signer.sign(case.title, self.statuses[document], naming)
            case.sign(document, company, naming)
        else:
            signer.decline(case.title, self.statuses[document])
            case.decline(document, company)
        self._allow_notices({signer.email})

    def _issue(self, document: Document) -> None:
        self._start(f"Staff issue {document.name}")
        self.issues[document] = issue = self.staff.issue(self.statuses[document])
        document.is_open = False
        files = {one: self.staff.download(f"{issue}/{one}/letter.pdf") for one in (RECIPIENT, PUBLIC)}
        self.editions |= {content: f"{document.name}, {one} edition" for one, content in files.items()}
        self._allow_notices(self.model.list_signers(document.asked))
        letter = document if document in document.case.letters else document.case.letters[0]
        if letter is document:
            self._check_sealed_letter(letter, files[RECIPIENT])
        else:
            self._check_late_signer(letter)
        if letter not in self.unsent:
            self.unsent.append(letter)

    def _publish(self, letter: Document) -> None:
        self._start(f"Staff publish {letter.name}")
        self.staff.publish(self.statuses[letter])
        letter.is_published = True
        self._allow_notices(self.model.list_signers(letter.asked))

    def _remove_name(self, letter: Document, company: str) -> None:
        self._start(f"{company} removes its name from {letter.name}")
        signer = self.people[self.model.signers[company]]
        signer.remove_name(self.model.title, self.issues[letter])
        self.model.remove_name(letter, company)
        self._allow_notices({signer.email})

    def _withdraw_signature(self, letter: Document, company: str) -> None:
        self._start(f"{company} withdraws from {letter.name}")
        signer = self.people[self.model.signers[company]]
        signer.withdraw(self.model.title, self.statuses[letter])
        letter.signatures.remove(company)
        self._allow_notices({signer.email})
        self._check_replies()

    def _withdraw_supplement(self, supplement: Document) -> None:
        self._start("Staff withdraw the supplement")
        self.staff.withdraw(self.issues[supplement])
        supplement.is_withdrawn = True
        self._allow_notices(self.model.list_signers(supplement.asked))
        self._check_replies()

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
        self._check_replies()

    # Correspondence

    def _message_signatories(self, letter: Document) -> None:
        note = self._make_name("Note")
        is_waiting = any(document.waiting for document in (letter, *letter.supplements))
        to_unanswered = is_waiting and (not letter.signatures or self.random.random() < 0.7)
        readers = "signatories and those that have not answered" if to_unanswered else "signatories"
        self._start(f"Staff email “{note}” to {letter.name}'s {readers}")
        self.staff.message_signatories(self.statuses[letter], note, to_unanswered=to_unanswered)
        self._expect_emails(letter.case.message_signatories(letter, note, to_unanswered=to_unanswered))

    def _deliver(self, letter: Document, *outsiders: str) -> None:
        """Send to the proposed addresses, with a copy and a name in the note, or else without these."""
        self.unsent.remove(letter)
        entries = self._make_entries(letter, *outsiders)
        is_stopped = letter.case.predict_prompts(letter, entries).is_stopped
        self._email_letter(letter, entries)
        if is_stopped:
            self._email_letter(letter, replace(entries, mention=None, cc=None))

    def _write_again(self, letter: Document) -> None:
        entries, to = self._make_entries(letter), self.random.choice([None, _REPORTER, _DEPUTY])
        is_public = to == _REPORTER and any(part.is_confidential for part in letter.parts)
        # Adding an exhibit would change a letter that is being signed.
        may_enclose = to != _REPORTER and not self._find_open()
        entries = replace(
            entries,
            to=(to,) if to else entries.to,
            keeps_default=not to,
            edition=PUBLIC if is_public else RECIPIENT,
            mention=entries.mention if self.random.random() < 0.3 else None,
            cc=entries.cc if to != _REPORTER and self.random.random() < 0.4 else None,
            enclosure=self._make_name("Enclosure") if may_enclose and self.random.random() < 0.6 else None,
        )
        self._email_letter(letter, entries)

    def _make_entries(self, letter: Document, *outsiders: str) -> Entries:
        return Entries(
            to=(*(recipient.mailbox for recipient in letter.recipients), *outsiders),
            keeps_default=True,
            outsider=_COLUMNIST,
            edition=RECIPIENT,
            note=self._make_name("Note"),
            mention=self.discreet if self.discreet in self.model.secrets else None,
            cc=_REPORTER,
            copy_note=self._make_name("Note"),
            enclosure=None,
        )

    def _email_letter(self, letter: Document, entries: Entries) -> None:
        self._start(
            f"Staff {'write again about' if letter.is_delivered else 'email'} {letter.name}: {entries}"
        )
        expected = letter.case.predict_prompts(letter, entries)
        prompts = self.staff.email_letter(self.issues[letter], entries, is_further=letter.is_delivered)
        if prompts != expected:
            self.walk.add_faults(f"The page had {prompts} instead of {expected}")
        self._expect_emails(letter.case.email_letter(letter, entries))

    def _end_with_a_reply(self) -> None:
        """Every story shares a reply whose Word file names a secret."""
        name = self._record_reply(self.model.letters[0], suffix="docx")
        self._share_reply(name, with_file=True)

    def _record_reply(self, letter: Document, suffix: str = "pdf") -> str:
        name, secrets = self._make_name("Reply"), sorted(self.model.secrets)
        mention = secrets[0] if secrets and (suffix == "docx" or self.random.random() < 0.2) else None
        text = f"{name} is about {mention or 'fees'}."
        self._start(f"Staff record a reply to {letter.name}, with a .{suffix} file: “{text}”")
        content = make_pdf(text) if suffix == "pdf" else make_file(f"<w:p><w:r><w:t>{text}</w:t></w:r></w:p>")
        path = self.staff.record_reply(self.issues[letter], name, (f"{name}.{suffix}", content))
        self.reply_files[name], self.model.replies[name] = (path, content), Reply(mention)
        self._allow_notices(set())
        self._check_replies()
        return name

    def _share_reply(self, name: str, *, with_file: bool = False) -> None:
        with_file = with_file or self.random.random() < 0.8
        self._start(f"Staff share {name}, {'with' if with_file else 'without'} its file")
        self.staff.share_reply(self.reply_files[name][0], with_file=with_file)
        self.model.share_reply(name, with_file=with_file)
        self._expect_notices(self.model.list_reply_readers())
        self._check_replies()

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
        files = (
            self._name_file(one.get_filename(), one.get_content()) for one in mail.message.iter_attachments()
        )
        return Email(
            ", ".join(one.addr_spec for header in headers for one in header.addresses),
            tuple(re.findall(r"Note \d+(?: \(.*?\))?", mail.text)),
            tuple(sorted(files)),
        )

    def _name_file(self, name: str, content: bytes) -> str:
        """A current copy that shows a secret gets a name that the model never predicts."""
        if enclosure := re.search(r"Enclosure \d+", name):
            return enclosure[0]
        if content in self.editions:
            return self.editions[content]
        text = _read_pdf(content)
        secrets = sorted(company for company in self.model.secrets if company in text)
        return " naming ".join([CURRENT_COPY if "Unsealed copy" in text else name, *secrets])

    def _check_sealed_letter(self, letter: Document, content: bytes) -> None:
        """A letter has its own recipients and its own case's enclosures."""
        text = _read_pdf(content)
        printed = {one.name for one in RECIPIENTS if one.name in text} | set(
            re.findall(r"Enclosure \d+", text)
        )
        expected = {*(recipient.name for recipient in letter.recipients), *letter.enclosures}
        if printed != expected:
            self.walk.add_faults(f"The sealed PDF has {sorted(printed)} instead of {sorted(expected)}")

    def _check_late_signer(self, letter: Document) -> None:
        """Check what a supplement's signer gets of the letter: by email, as a download and on its page."""
        signer, expected = self.people[self.model.signers[self.late]], letter.file_for_late_signers
        emails = (self._describe(mail) for mail in self._list_mails() if mail.to == signer.email)
        files = [name for email in emails for name in email.files if not name.startswith("the supplement")]
        if files != [expected]:
            self.walk.add_faults(f"The late signer {signer.email} was emailed {files} instead of {expected}")
        signer.visit(self.model.title, self.issues[letter])
        for company in sorted(letter.removed_names):
            if company in signer.page.tree.text_content():
                self.walk.add_faults(
                    f"The late signer {signer.email} can read {company} on the letter's page"
                )
        has_sealed = signer.download(f"{self.issues[letter]}/{PUBLIC}/letter.pdf") in self.editions
        if has_sealed != (expected != CURRENT_COPY):
            outcome = "can" if has_sealed else "cannot"
            self.walk.add_faults(f"The late signer {signer.email} {outcome} download the sealed letter")

    def _check_replies(self) -> None:
        """Every signer, past or present, tries to read each reply: in any old session, or else by link."""
        for email, person in self.people.items() if self.reply_files else ():
            expected = set() if self._lacks_link(email) else self.model.list_readable(email)
            read = self._read_replies(person)
            if read is None and person.enter(self.model.title):
                read = self._read_replies(person)
            read = read or set()
            self.walk.add_faults(*(f"{email} can read {name}" for name in sorted(read - expected)))
            self.walk.add_faults(*(f"{email} cannot read {name}" for name in sorted(expected - read)))

    def _read_replies(self, person: Signer) -> set[str] | None:
        """Return None if the person got nothing, not even the case's Correspondence page."""
        page = person.download(f"{self.staff.case}/correspondence").decode()
        read = set(re.findall(r"the summary of Reply \d+", page))
        for name, (path, content) in self.reply_files.items():
            if person.download(path) == content:
                read.add(f"the file of {name}")
        return read if read or re.search("<title>Correspondence", page) else None


def _join(recipients: tuple[Recipient, ...]) -> str:
    return " and ".join(recipient.name for recipient in recipients)


def _read_pdf(content: bytes) -> str:
    with pypdfium2.PdfDocument(content) as pdf:
        return " ".join(word for page in pdf for word in page.get_textpage().get_text_range().split())
