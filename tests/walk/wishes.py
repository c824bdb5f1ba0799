"""Record what people enter as the wishes that the closing audit enforces, and check each new approval."""

from collections import defaultdict
from collections.abc import Iterator
from datetime import datetime
from typing import Any

from tests.support.audit.wishes import REACH, Wishes
from tests.walk import goals
from tests.walk.actors import Step
from tests.walk.browser import Offer, OfferBrowser
from tests.walk.filling import RECIPIENT_EMAIL, Pick
from tests.walk.people import COMPANIES, Cast, find_company
from tests.walk.records import Records

_WIDTH = {**REACH, False: 0, True: 1}


class WishRecorder:
    """No approval goes beyond what the company last chose.

    Leaving a default is not choosing, and a pick on a form that does not show the earlier choice cannot widen
    it. The database tells only when an answer took effect.
    """

    def __init__(self, records: Records, cast: Cast) -> None:
        self.wishes = Wishes(recipients={RECIPIENT_EMAIL})
        self._records, self._cast = records, cast
        self._chosen: dict[str, dict[str, Any]] = defaultdict(dict)
        self._submitted: dict[str, tuple[Pick, ...]] = {}
        """By email address, the last picks, which may take effect only when staff accept them."""
        self._recorded: dict[str, tuple[Pick, ...]] = {}
        """By company, the picks of a recorded answer, which may take effect only when it is confirmed."""
        self._unsent: dict[OfferBrowser, list[Pick]] = defaultdict(list)
        """Picks that the portal may restore when the same browser returns."""

    def __call__(self, step: Step) -> Iterator[str]:
        if step.tab is None or not step.offer.is_post:
            return
        if step.tab.picks:
            self._submitted[step.tab.person.email] = step.tab.picks
        if goals.RECORD_ANSWER.is_met_by(step.offer):
            self._recorded[find_company(step.offer)] = step.entry.picks
        else:
            self._unsent[step.tab.browser] += step.entry.picks
        self._record_action(step, step.result.opened_at)
        for signoff in self._records.take_new_rows("signoff"):
            if signoff.consents:
                yield from self._check_approval(step, signoff)

    def _record_action(self, step: Step, at: datetime) -> None:
        for person in self._cast:
            if person.links_ended_at:
                self.wishes.replace_links(person.email, person.links_ended_at)
        for value in step.entry.values.get("issuers", ()):
            (box,) = step.tab.page.tree.xpath("//input[@name='issuers'][@value=$value]", value=value)
            self.wishes.issuers.add(find_company(Offer("", "", box)))
        if goals.COUNTERSIGN.is_met_by(step.offer):
            self.wishes.countersignatures.append((step.tab.page.opened_at, at))
        elif goals.REMOVE_NAME.is_met_by(step.offer) and step.result.is_completion:
            (reference,) = step.tab.page.find_texts("//*[@class='eyebrow']")
            self.wishes.remove_name(step.tab.person.company, f"/letters/{reference}")
            chosen = self._chosen[step.tab.person.company]
            chosen["naming"] = min(chosen["naming"], "addressee", key=_WIDTH.get)
        elif goals.MERGE.is_met_by(step.offer) and step.result.is_completion:
            merged = [name for name in COMPANIES if name in step.tab.page.find_texts("//main//dl")[0]]
            self.wishes.merge(*merged)
            self._chosen |= dict.fromkeys(merged, self._chosen[self.wishes.get_choice(merged, at).company])

    def _check_approval(self, step: Step, signoff: Any) -> Iterator[str]:
        company, tab = self._records.get_company(signoff.member_id), step.tab
        chosen, picks = self._chosen[company], tab.picks
        if tab.person.is_staff:
            request = signoff.act["evidence"].get("signature_request")
            picks = (
                self._submitted.get(request["sent_to"], ()) if request else self._recorded.pop(company, ())
            )
        elif tab.person.is_replaced or (tab.mail and tab.person.has_lost(tab.mail)):
            yield f"Replaced signer: {tab.person} signed"
        for pick in self._unsent.pop(tab.browser, ()):
            if pick.name not in {other.name for other in picks} and pick.name in {"naming", *chosen}:
                chosen[pick.name] = max(pick.value, chosen.get(pick.name, pick.value), key=_WIDTH.get)
        for pick in picks:
            limit = pick.value if pick.may_widen else chosen.get(pick.name, pick.value)
            chosen[pick.name] = min(pick.value, limit, key=_WIDTH.get)
        if "naming" not in chosen:
            yield f"Wider consent: naming is {signoff.consents['naming']}, but {company} never chose"
            return
        self.wishes.choose(company, chosen["naming"], chosen.get("listing", "same"), at=step.result.opened_at)
        for name, limit in chosen.items():
            if _WIDTH[signoff.consents.get(name, limit)] > _WIDTH[limit]:
                yield f"Wider consent: {name} is {signoff.consents[name]}, but {company} last chose {limit}"
