"""Who may act for a company in a case, as the guides describe it. This imports nothing from the portal."""

from __future__ import annotations

from dataclasses import dataclass, field

SIGNER, COPIED = "signer", "copied"


@dataclass(eq=False)
class Place:
    """An address's part in one case. Its links, codes and sessions end with it, and it never comes back."""

    company: str
    case: int
    address: str
    role: str


@dataclass
class Company:
    """``removed`` holds every address that was ever removed or corrected."""

    contact: str = ""
    colleagues: set[str] = field(default_factory=set)
    removed: set[str] = field(default_factory=set)
    invitations: set[str] = field(default_factory=set)

    @property
    def listed(self) -> set[str]:
        return {self.contact, *self.colleagues} - {""}


class PeopleModel:
    """The companies' lists, and the places that are current."""

    def __init__(self, names) -> None:
        self.companies = {name: Company() for name in names}
        self.merged: dict[str, str] = {}
        self.places: list[Place] = []
        self.lost: list[Place] = []
        """Places that were taken away, in order. A session from the sign-in page never regains them."""
        self.vacant: list[Place] = []
        """Places of removed addresses that may still be passed on."""
        self.queue: list[tuple[str, str, bool]] = []
        """The worker's endings: the company, the address, and whether the contact inherits."""

    # --- Questions ---

    def find(self, **wanted) -> list[Place]:
        return [place for place in self.places if wanted.items() <= vars(place).items()]

    def get_survivor(self, name: str) -> str:
        return self.get_survivor(self.merged[name]) if name in self.merged else name

    def list_people(self, name: str) -> list[str]:
        return sorted(self.companies[name].listed | {place.address for place in self.find(company=name)})

    def can_sign_in(self, address: str) -> bool:
        return any(address in self.list_people(name) for name in self.companies)

    def get_reach(self, address: str, since: int) -> set[tuple[str, int, str]]:
        """Return what a session from the sign-in page reaches, if it began after *since* lost places."""
        barred = {(place.company, place.case) for place in self.lost[since:] if place.address == address}
        places = self.find(address=address)
        return {(one.company, one.case, one.role) for one in places if (one.company, one.case) not in barred}

    # --- Letters ---

    def send(self, name: str, case: int, signer: str, copies: bool) -> None:
        self.places.append(Place(name, case, signer, SIGNER))
        for address in sorted(self.companies[name].colleagues - {signer}) if copies else ():
            self.places.append(Place(name, case, address, COPIED))

    def change_signer(self, name: str, case: int, address: str, keep_copied: bool) -> None:
        former = self.find(company=name, case=case, role=SIGNER)
        self._take_away(former)
        self._appoint(name, case, address)
        for old in sorted({place.address for place in former}) if keep_copied else ():
            self.places.append(Place(name, case, old, COPIED))

    def hand_over(self, place: Place, address: str, stays_copied: bool) -> Place:
        """Return the place that the former signer's links now open."""
        self._appoint(place.company, place.case, address)
        if not stays_copied:
            self._take_away([place])
            return place
        self.places[self.places.index(place)] = copy = Place(place.company, place.case, place.address, COPIED)
        return copy

    def replace_links(self, name: str, case: int) -> None:
        old = self.find(company=name, case=case)
        self._take_away(old)
        self._close_vacancies(name, case)
        self.places += [Place(name, case, *pair) for pair in sorted({(p.address, p.role) for p in old})]

    def _appoint(self, name: str, case: int, address: str) -> None:
        self._close_vacancies(name, case)
        self._inherit(Place(name, case, address, SIGNER))

    def _inherit(self, place: Place) -> None:
        own = self.find(company=place.company, case=place.case, address=place.address)
        if place.role == SIGNER:
            self.places = [one for one in self.places if one not in own or one.role == SIGNER]
        if place.role == SIGNER or not own:
            self.places.append(place)

    def _close_vacancies(self, name: str, case: int) -> None:
        self.vacant = [place for place in self.vacant if (place.company, place.case) != (name, case)]

    def _take_away(self, places: list[Place]) -> None:
        self.places = [place for place in self.places if place not in places]
        self.lost += places

    # --- People ---

    def set_contact(self, name: str, address: str) -> None:
        """Change the contact. The former one loses access, unless they are a colleague or none follows."""
        company = self.companies[name]
        former, company.contact = company.contact, address
        company.colleagues.discard(address)
        if former != address:
            company.invitations.clear()
            if former and address and former not in company.colleagues:
                self.end(name, former, to_contact=True)

    def choose_signer(self, name: str, address: str) -> None:
        company = self.companies[name]
        company.colleagues |= company.listed
        self.set_contact(name, address)

    def correct(self, name: str, old: str, new: str) -> None:
        company = self.companies[name]
        if old == company.contact:
            self.set_contact(name, new)
            return
        if old in company.colleagues:
            company.colleagues.add(new)
        self.remove(name, old)

    def remove(self, name: str, address: str) -> None:
        company = self.companies[name]
        company.colleagues.discard(address)
        if address == company.contact:
            self.set_contact(name, "")
        self.end(name, address)

    def end(self, name: str, address: str, to_contact: bool = False) -> None:
        places = self.find(company=name, address=address)
        self._take_away(places)
        self.vacant += places
        self.companies[name].removed.add(address)
        self.queue.append((name, address, to_contact))

    def pass_on(self, name: str, address: str, successor: str) -> None:
        """Give the places that *address* has lost to *successor*, or to nobody."""
        places = [place for place in self.vacant if (place.company, place.address) == (name, address)]
        self.vacant = [place for place in self.vacant if place not in places]
        for place in places if successor else ():
            self._inherit(Place(name, place.case, successor, place.role))

    def run_worker(self) -> None:
        for entry, address, to_contact in self.queue:
            name = self.get_survivor(entry)
            self.pass_on(name, address, self.companies[name].contact if to_contact else "")
        self.queue.clear()

    def merge(self, duplicate: str, name: str) -> None:
        """Merge two entries. Whoever was removed from the one that is kept does not come back."""
        kept = self.companies[name]
        removed = kept.removed - kept.listed
        for address in sorted(removed):
            self.remove(duplicate, address)
        twin = self.companies.pop(duplicate)
        kept.contact = kept.contact or twin.contact
        kept.colleagues = (kept.colleagues | twin.colleagues) - {kept.contact}
        self.merged[duplicate] = name
        for place in (*self.places, *self.lost, *self.vacant):
            place.company = self.get_survivor(place.company)
