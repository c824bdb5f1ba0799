"""The people of a walk and what they know. Nobody here reads the database."""

from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum

from tests.support.client import get_text
from tests.walk.browser import Offer, OfferBrowser
from tests.walk.installation import Mail

COMPANIES = (
    "Aoba Animation Ltd",
    "Harbour Press Ltd",
    "Kumo Books Inc.",
    "Northgate Games Ltd",
    "Tsubaki Films Ltd",
    "Yuzu Music Ltd",
    "Zelkova Comics Ltd",
    "Zenith Audio Ltd",
)
_RANDOM_WALK_COMPANIES = COMPANIES[:6]
"""With more, a random walk would use up its steps before the later stages."""
OUTSIDERS = tuple(
    f"{name} Society"
    for name in ("Alder", "Birch", "Cypress", "Dogwood", "Elm", "Fir", "Ginkgo", "Hazel", "Juniper")
)
"""Organisations that are not members, and can only ask to sign through the sign-on link."""
PASSWORD = "paper boats under the bridge"
_GIVEN_NAMES = ("Aiko", "Ben", "Chie", "Dan", "Emi", "Finn", "Gina", "Hugo", "Iris", "Jun", "Kai")
_FAMILY_NAMES = ("Mori", "Okafor", "Marchand", "Aoki", "Silva", "Novak", "Kita")


class Role(StrEnum):
    secretary = "secretary"
    officer = "officer"
    signer = "signer"
    uploader = "uploader"
    visitor = "visitor"
    supporter = "supporter"


@dataclass(eq=False)
class Person:
    """A member of staff, or someone who acts for a ``company``."""

    name: str
    email: str
    role: Role
    company: str | None
    inbox: list[Mail] = field(default_factory=list)
    browser: OfferBrowser | None = None
    has_account: bool = False
    authenticator: str = ""
    used_code: Mail | None = None
    links_expired_at: datetime | None = None
    """When a recovery expired the links that this person had."""
    links_ended_at: datetime | None = None
    """When the person was last replaced or their link was resent, which revokes the links sent until then."""
    is_replaced: bool = False
    """Whether someone else has taken over. The person may stay copied, but can never sign."""

    @property
    def is_staff(self) -> bool:
        return self.company is None

    def has_lost(self, mail: Mail) -> bool:
        """Return whether the links in *mail* were deliberately revoked."""
        return self.links_ended_at is not None and mail.at < self.links_ended_at

    def __str__(self) -> str:
        return f"{self.name} ({self.role}{f' of {self.company}' if self.company else ''})"


class Cast(list[Person]):
    """Everyone whose address has been typed into a form."""

    def add(self, role: Role, company: str | None = None) -> Person:
        n = len(self)
        given, family = _GIVEN_NAMES[n % len(_GIVEN_NAMES)], _FAMILY_NAMES[n % len(_FAMILY_NAMES)]
        domain = (company or "Guild").split()[0]
        self.append(Person(f"{given} {family}", f"{given}{n}@{domain}.example".lower(), role, company))
        self[-1].has_account = company is None
        return self[-1]

    def find(self, email: str) -> Person | None:
        return next((person for person in self if person.email == email), None)

    def list_unasked_companies(self, names: tuple[str, ...] = _RANDOM_WALK_COMPANIES) -> list[str]:
        return [name for name in names if all(person.company != name for person in self)]


def find_company(offer: Offer) -> str | None:
    """Return the company that is named nearest to a button."""
    for ancestor in offer.element.iterancestors():
        text = get_text(ancestor)
        if matches := [company for company in (*COMPANIES, *OUTSIDERS) if company in text]:
            return matches[0]
    return None


def get_work_title(company: str) -> str:
    """Return the prefix of the titles of a company's works."""
    return f"Chronicle {(*COMPANIES, *OUTSIDERS).index(company)} volume"
