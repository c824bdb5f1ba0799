"""Who should get each email, file and reply of a case. This imports nothing from the portal."""

from dataclasses import dataclass, field

from tests.walk.readers.plots import Recipient

PUBLIC, RECIPIENT = "public", "addressee"
CURRENT_COPY = "the current copy"


@dataclass(frozen=True, order=True)
class Email:
    """What one address gets. ``notes`` are the texts that staff typed."""

    to: str
    notes: tuple[str, ...] = ()
    files: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Entries:
    """What staff enter on Send to recipient or Write again."""

    to: tuple[str, ...]
    keeps_default: bool
    """Whether staff type ``to`` only if the field starts empty."""
    outsider: str
    """An address that staff take out of To if they are asked about it. They confirm any other."""
    edition: str
    note: str
    mention: str | None
    """A company that the note names."""
    cc: str | None
    copy_note: str
    enclosure: str | None
    """A PDF to add."""

    @property
    def full_note(self) -> str:
        return f"{self.note} ({self.mention})" if self.mention else self.note


@dataclass(frozen=True)
class Prompts:
    """What the page proposes and asks before an email goes."""

    to: tuple[str, ...]
    new_readers: tuple[str, ...]
    is_stopped: bool
    """Whether it asks about something withheld. Staff then send nothing."""


@dataclass
class Reply:
    mention: str | None
    """A company that its file names."""
    is_shared: bool = False
    is_file_shared: bool = False


@dataclass(eq=False)
class Document:
    """A letter or supplement. ``enclosures`` maps each one that it prints to the widest edition that does."""

    name: str
    case: Model = field(repr=False)
    recipients: tuple[Recipient, ...]
    asked: set[str]
    enclosures: dict[str, str] = field(default_factory=dict)
    supplements: list[Document] = field(default_factory=list)
    answered: set[str] = field(default_factory=set)
    signatures: set[str] = field(default_factory=set)
    """The companies that signed and have not withdrawn."""
    has_confidential_name: bool = False
    removed_names: set[str] = field(default_factory=set)
    """The companies that removed their names after sealing."""
    is_open: bool = True
    is_published: bool = False
    is_withdrawn: bool = False
    is_delivered: bool = False

    @property
    def parts(self) -> list[Document]:
        """The letter with its supplements in force."""
        return [self, *(one for one in self.supplements if not (one.is_open or one.is_withdrawn))]

    @property
    def waiting(self) -> set[str]:
        return self.asked - self.answered if self.is_open else set()

    @property
    def is_confidential(self) -> bool:
        return self.has_confidential_name or RECIPIENT in self.enclosures.values()

    @property
    def file_for_late_signers(self) -> str:
        is_outdated = self.removed_names and not self.is_published
        return CURRENT_COPY if is_outdated else f"{self.name}, {PUBLIC} edition"


@dataclass
class Model:
    """One case."""

    title: str
    signers: dict[str, str]
    """Each company's current signer."""
    source: Model | None = None
    """The case from which staff wrote to someone else. Only its secrets are inherited."""
    letters: list[Document] = field(default_factory=list)
    declined: set[str] = field(default_factory=set)
    """The companies whose last answer in the case is a decline."""
    secrets: set[str] = field(default_factory=set)
    """The companies that are named only to the case's recipients."""
    enclosures: dict[str, str] = field(default_factory=dict)
    mentions: dict[str, str] = field(default_factory=dict)
    """The company that an enclosure names."""
    replies: dict[str, Reply] = field(default_factory=dict)
    first_deliveries: dict[tuple[Recipient, ...], tuple[str, ...]] = field(default_factory=dict)
    """The first To for each printed address."""
    is_confidential_reader: dict[str, bool] = field(default_factory=dict)
    """Whether each address's last email held anything recipient-only."""

    def sign(self, document: Document, company: str, naming: str) -> None:
        document.answered.add(company)
        document.signatures.add(company)
        self.declined.discard(company)
        if naming == RECIPIENT:
            document.has_confidential_name = True
            self.secrets.add(company)

    def decline(self, document: Document, company: str) -> None:
        document.answered.add(company)
        self.declined.add(company)

    def remove_name(self, letter: Document, company: str) -> None:
        letter.removed_names.add(company)
        self.secrets.add(company)

    def list_secrets(self, edition: str) -> set[str]:
        """Return the companies that a reader of this edition must not learn of."""
        inherited = self.source.secrets if self.source else set()
        return inherited | (self.secrets if edition == PUBLIC else set())

    def list_signers(self, companies: set[str]) -> set[str]:
        return {self.signers[company] for company in companies}

    def message_signatories(self, letter: Document, note: str, *, to_unanswered: bool) -> list[Email]:
        """A message goes to those that have signed this letter, whatever they answered to another."""
        companies = set()
        for document in (letter, *letter.supplements):
            if not document.is_withdrawn:
                companies |= document.signatures | (document.waiting if to_unanswered else set())
        return [Email(address, (note,)) for address in self.list_signers(companies)]

    def predict_prompts(self, letter: Document, entries: Entries) -> Prompts:
        """Only an identical printed address fills in To. No other earlier choice adds a reader or a file."""
        default = self.first_deliveries.get(letter.recipients, ()) if entries.keeps_default else ()
        unconfirmed = tuple(to for to in default or entries.to if not self.is_confidential_reader.get(to))
        new_readers, reader = (), entries.edition
        if self.is_confidential_reader and unconfirmed:
            if self._is_confidential(letter, entries):
                new_readers = unconfirmed
            else:
                reader = PUBLIC  # Nobody has said that these addresses are the recipient's.
        is_public = entries.edition == PUBLIC
        public_files = self._list_enclosures(letter, entries, PUBLIC) if is_public or entries.cc else []
        is_stopped = (
            entries.mention in self.list_secrets(reader)
            or any(self.mentions.get(name) in self.list_secrets(PUBLIC) for name in public_files)
            or (is_public and bool(letter.removed_names))
        )
        return Prompts(default, new_readers, is_stopped)

    def email_letter(self, letter: Document, entries: Entries) -> list[Email]:
        """Each address in To gets a message that shows the others. Cc gets one of its own."""
        prompts = self.predict_prompts(letter, entries)
        if prompts.is_stopped:
            return []
        dropped = {entries.outsider} & set(prompts.new_readers)
        to = tuple(address for address in prompts.to or entries.to if address not in dropped)
        files = self._list_files(letter, entries, entries.edition)
        emails = [Email(", ".join(to), (entries.full_note,), files)] * len(to)
        self.is_confidential_reader |= dict.fromkeys(to, self._is_confidential(letter, entries))
        if entries.cc:
            emails.append(Email(entries.cc, (entries.copy_note,), self._list_files(letter, entries, PUBLIC)))
            self.is_confidential_reader[entries.cc] = False
        self.first_deliveries.setdefault(letter.recipients, to)
        letter.is_delivered = True
        return emails

    def _is_confidential(self, letter: Document, entries: Entries) -> bool:
        """An email is confidential by what it holds, and not by the name of its edition."""
        has_secret = bool(entries.enclosure) or any(part.is_confidential for part in letter.parts)
        return entries.edition == RECIPIENT and has_secret

    def _list_enclosures(self, letter: Document, entries: Entries, edition: str) -> list[str]:
        added = {entries.enclosure: RECIPIENT} if entries.enclosure else {}
        enclosures = added if letter.is_delivered else letter.enclosures
        return [name for name, widest in enclosures.items() if widest in {PUBLIC, edition}]

    def _list_files(self, letter: Document, entries: Entries, edition: str) -> tuple[str, ...]:
        """The public edition has supplements only once it is published, and never a removed name."""
        parts = letter.parts if edition == RECIPIENT or letter.is_published else [letter]
        files = [f"{part.name}, {edition} edition" for part in parts]
        if edition == PUBLIC and letter.removed_names:
            files = [CURRENT_COPY]
        return tuple(sorted(files + self._list_enclosures(letter, entries, edition)))

    def share_reply(self, name: str, *, with_file: bool) -> None:
        """Staff are asked about a file that names a secret, in any format, and then share the rest."""
        reply = self.replies[name]
        reply.is_shared = True
        reply.is_file_shared = with_file and reply.mention not in self.list_secrets(PUBLIC)

    def list_reply_readers(self) -> set[str]:
        """The signers of the companies on an issued letter, unless they have since declined to go on."""
        issued = (letter for letter in self.letters if not letter.is_open)
        companies = {company for letter in issued for part in letter.parts for company in part.signatures}
        return self.list_signers(companies - self.declined)

    def list_readable(self, address: str) -> set[str]:
        """Return the replies' summaries and files that this person can read."""
        if address not in self.list_reply_readers():
            return set()
        summaries = {f"the summary of {name}" for name, reply in self.replies.items() if reply.is_shared}
        return summaries | {f"the file of {name}" for name, one in self.replies.items() if one.is_file_shared}
