"""Build a letter's frame: the cover data that is printed around its text and frozen with the round.

The addressee, sender, signatory order and exhibits are not part of a revision and can change in the campaign
at any time. They are therefore captured when the round opens and shown to each signer, and the letter is
issued from that snapshot (invariant 2). The stored frame never changes: `RoundView.frame` has any
correction of the addressee applied.

`portal.core.letter.frame` describes the keys.

A receipt shows each exhibit as a salted digest, because its description may reveal a member's work and a
receipt cannot be redacted.
"""

import secrets
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Final, TypedDict, cast

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.campaigns.recipients import get_recipient_lists, list_address_lines
from portal.core.actor import Actor
from portal.core.assurance import Assurance
from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg
from portal.core.letter import layouts
from portal.core.letter.address_blocks import edit_main_address, get_block, list_block_languages
from portal.core.letter.addressee import Addressee
from portal.core.letter.frame import Association, Contact, Exhibit, Frame, Presentation, RedactedFrame
from portal.core.letter.recipient_lines import get_recipient_lines
from portal.core.letter.statements import is_statement
from portal.drafting.composition.composer import format_address_with_agent
from portal.drafting.imports.service import find_later_date, prints_later_date
from portal.drafting.service import LetterView, SupplementedLetter
from portal.evidence import service as evidence
from portal.evidence.printing import get_printed_details
from portal.members import names
from portal.members.registry.paper import get_paper
from portal.members.registry.service import get_association
from portal.signoffs import consents
from portal.signoffs.dto import RollLine, RoundView
from portal.signoffs.models import Decision, DeferredSignoff, RollEntry, Round, Signoff, Visibility
from portal.signoffs.rounds import coalition
from portal.signoffs.rounds.case_queries import list_frames
from portal.signoffs.rounds.queries import build_round_view
from portal.signoffs.rounds.recipient_language import choose_recipient_language
from portal.signoffs.signed_works.marks import describe_current_list

FORMAT: Final = "rensho/frame/1"
CHANGE_MESSAGES: Final = {
    "addressee": msg("The recipients’ details have changed since signing opened."),
    "exhibits": msg("The exhibits have changed since signing opened."),
}
"""The parts of a frame whose change is a reason to ask everyone to sign the same text again."""


def resolve_letter_coalition(
    session: Session, letter: LetterView, lines: Iterable[RollLine]
) -> coalition.ResolvedCoalition | None:
    """Resolve the brief's coalition settings against the roll, or return None if it has none.

    Titles stay as staff typed them, because a list can come with the signature. Each edition matches them
    with the works that it lists. In a case that collects no lists, every title is unknown.
    """
    config = letter.brief.get("coalition")
    if config is None:
        return None
    typed = [
        coalition.CoalitionWork((), title, {})
        for flagship in config.get("flagships") or ()
        if campaigns.load_campaign(session, letter.campaign_id).collects_works
        for title in flagship.get("works") or ()
    ]
    return coalition.resolve_coalition(
        config, {line.member_id: line.names for line in lines}, lambda _member_id: typed
    )


def build_frame(
    session: Session,
    actor: Actor,
    letter: LetterView,
    lines: Iterable[RollLine],
    aliases: Mapping[str, str] | None = None,
) -> Frame:
    """Build the frame from the current campaign, association and exhibits.

    *aliases* gives the member id for a joint issuer that was marked before it became a member.

    To freeze the result, the caller must hold the campaign's lock.
    """
    if parent := letter.supplements:
        frame = _copy_for_supplement(session, letter.campaign_id, parent)
    else:
        frame = _describe_letter(session, actor, letter, tuple(lines), aliases or {})
        if prints_later_date(letter) and (day := find_later_date(session, actor, letter)):
            frame["later_date"] = day.isoformat()
    if campaigns.get_campaign_assurance(session, letter.campaign_id) is Assurance.standard:
        frame["assurance"] = Assurance.standard.value
    return frame


def _copy_for_supplement(session: Session, campaign_id: str, parent: SupplementedLetter) -> Frame:
    frame = build_round_view(session, session.get_one(Round, parent.round_id)).frame.copy()
    frame.pop("coalition", None)
    frame.pop("assurance", None)
    frame.pop("issuers", None)
    frame["supplements"] = {"reference": parent.reference, "date": parent.date}
    if (later_date := frame.pop("later_date", "")) > parent.date:
        frame["supplements"]["later_date"] = later_date
    # Deferred signatures carry over only to an identical frame.
    if deferred := _find_deferred_frame(session, parent.reference):
        if "layout" in deferred:
            frame["layout"] = deferred["layout"]
        if "exhibit_salt" in deferred:
            frame["exhibit_salt"] = deferred["exhibit_salt"]
    else:
        frame["layout"] = layouts.CURRENT
        if frame["exhibits"]:
            frame["exhibit_salt"] = _choose_exhibit_salt(session, campaign_id)
    return frame


def _describe_letter(
    session: Session, actor: Actor, letter: LetterView, lines: Sequence[RollLine], aliases: Mapping[str, str]
) -> Frame:
    resolved = resolve_letter_coalition(session, letter, lines)
    campaign = campaigns.get_campaign(session, actor, letter.campaign_id)
    issuer_ids = {aliases.get(key, key) for key in campaign.issuers}
    issuer_lines = names.sort_members(
        [line for line in lines if line.member_id in issuer_ids], campaign.order_rule
    )
    language = choose_recipient_language(
        letter, campaign.addressee, campaign.letter_options.recipient_language
    )
    options = replace(
        campaign.letter_options, recipient_language="" if language == letter.prevails else language
    )
    frame: Frame = {
        "format": FORMAT,
        "layout": layouts.CURRENT,
        "association": describe_association(session, letter.languages),
        "addressee": _describe_addressee(campaign.addressee, letter),
        "delivery": dict(letter.brief.get("delivery") or {}),
        **build_option_keys(options, letter.brief),
        "order": str(campaign.order_rule),
        "exhibits": [
            _describe_exhibit(view) for view in evidence.load_letter_exhibits(session, letter.campaign_id)
        ],
    }
    if not campaign.collects_works:
        frame["schedule"] = False
    elif not campaign.exhibits_first:
        frame["works_first"] = True
    if get_paper(session) == "letter":
        frame["paper"] = "letter"
    for key in ("paper", "translation"):
        if letter.brief.get(key):
            frame[key] = letter.brief[key]
    if issuer_lines:
        frame["issuers"] = [{"member": line.member_id, "names": dict(line.names)} for line in issuer_lines]
    if campaign.letter_options.cites_list and (cited_list := describe_current_list(session, campaign)):
        frame["published_list"] = cited_list
    if frame["exhibits"]:
        frame["exhibit_salt"] = _choose_exhibit_salt(session, letter.campaign_id)
    if resolved is not None:
        frame["coalition"] = {**resolved.specification, "salt": secrets.token_hex(16)}
    return frame


def _choose_exhibit_salt(session: Session, campaign_id: str) -> str:
    """Reuse the case's salt, so that sending an unchanged letter again lapses no request to sign."""
    salts = (frame["exhibit_salt"] for frame in list_frames(session, campaign_id) if "exhibit_salt" in frame)
    return next(salts, secrets.token_hex(16))


def _find_deferred_frame(session: Session, reference: str) -> Frame | None:
    """Return the latest frame under which deferred signatures wait to supplement that letter, if any."""
    is_settled = sa.exists().where(
        Signoff.member_id == DeferredSignoff.member_id,
        (Signoff.id == DeferredSignoff.copy_id)
        | ((Signoff.round_id == DeferredSignoff.round_id) & (Signoff.decision == Decision.withdraw)),
    )
    waiting = sa.select(DeferredSignoff.round_id).where(~is_settled)
    query = sa.select(Round.frame).where(Round.id.in_(waiting)).order_by(Round.opened_at.desc())
    frames = session.scalars(query).all()
    return next((frame for frame in frames if frame["supplements"]["reference"] == reference), None)


def describe_association(session: Session, languages: Iterable[str]) -> Association:
    """Return the current name, address and letterhead, as the frame of a letter in *languages* holds them.

    A letterhead prints every name, so one that was entered for a translation is omitted unless it is needed.
    """
    association = get_association(session)
    translated = association.settings.get("translated_names", ())
    needed = {get_localized_text(association.names, code) for code in (association.language, *languages)}
    details: Association = {
        "names": {
            code: name for code, name in association.names.items() if code not in translated or name in needed
        },
        "address": {language: list(lines) for language, lines in association.address.items()},
        "contact": association.contact,
    }
    for key in ("banner", "logo", "stamp"):
        if key in association.images:
            details[key] = association.images[key]
    if association.settings.get("logo_only"):
        details["logo_only"] = True
    return details


def _describe_addressee(addressee: Addressee, letter: LetterView) -> Addressee:
    result: Addressee = {
        "names": dict(addressee["names"]),
        "office": addressee.get("office"),
        "person": addressee.get("person"),
        "address": addressee.get("address") or {},
        **get_recipient_lists(addressee),
        **get_recipient_lines(addressee),
    }
    if addressee.get("blocks"):
        result["blocks"] = {code: get_block(addressee, code) for code in letter.languages}
    agent = (letter.brief.get("addressee") or {}).get("agent")
    return edit_main_address(result, partial(format_address_with_agent, agent=agent))


def list_changed_parts(before: Frame, after: Frame) -> list[str]:
    """Return the keys of `CHANGE_MESSAGES` in which two frames differ."""
    languages = list_block_languages(before["addressee"], after["addressee"])
    old, new = (
        {
            "addressee": (
                list_address_lines({**frame["addressee"], "blocks": {}}),
                get_recipient_lines(frame["addressee"]),
                frame["addressee"].get("cc") or [],
                [get_block(frame["addressee"], code) for code in languages],
            ),
            "exhibits": frame.get("exhibits"),
        }
        for frame in (before, after)
    )
    return [key for key in CHANGE_MESSAGES if old[key] != new[key]]


def list_parts_changed_earlier(session: Session, view: RoundView, member_id: str | None = None) -> list[str]:
    """Return `list_changed_parts` since the previous round, or since any in which *member_id* was asked."""
    earlier = _list_earlier_frames(session, view, member_id)
    return sorted({key for old in earlier for key in list_changed_parts(old, view.frame)})


def describe_exhibit_changes(session: Session, view: RoundView, member_id: str) -> list[LazyMessage]:
    """Say, by number only, which exhibits differ from any earlier round in which *member_id* was asked."""
    current = {exhibit["number"]: exhibit for exhibit in view.frame["exhibits"]}
    notes: dict[int, LazyMessage] = {}
    for frame in _list_earlier_frames(session, view, member_id):
        old = {exhibit["number"]: exhibit for exhibit in frame["exhibits"]}
        notes |= {n: msg("Exhibit %(n)s was changed.", n=n) for n in old if old[n] != current.get(n)}
        notes |= {n: msg("Exhibit %(n)s was removed.", n=n) for n in old if n not in current}
        notes |= {n: msg("Exhibit %(n)s was added.", n=n) for n in current if n not in old}
    return [notes[number] for number in sorted(notes)]


def _list_earlier_frames(session: Session, view: RoundView, member_id: str | None) -> list[Frame]:
    if view.number == 1:
        return []
    query = sa.select(Round.frame).where(Round.letter_id == view.letter_id, Round.number < view.number)
    if member_id:
        query = query.join(RollEntry, RollEntry.round_id == Round.id).where(RollEntry.member_id == member_id)
    else:
        query = query.where(Round.number == view.number - 1)
    return list(session.scalars(query.order_by(Round.number)))


def has_changed_addressee(session: Session, view: RoundView, letter: LetterView) -> bool:
    """Return True if the recipients were edited since the round opened. A supplement keeps its letter's."""
    return find_changed_addressee(session, view, letter) is not None


def find_changed_addressee(session: Session, view: RoundView, letter: LetterView) -> Addressee | None:
    """Return the campaign's addressee as a frame holds it, if it differs from the round's."""
    if letter.supplements:
        return None
    current = _describe_addressee(campaigns.load_campaign(session, view.campaign_id).addressee, letter)
    if not layouts.prints_address_blocks(view.frame):
        current.pop("blocks", None)
    return current if list_changed_parts(view.frame, {**view.frame, "addressee": current}) else None


def restore_shown_frame(view: RoundView, digest: str) -> RoundView:
    """Return the round with the addressee that it had when a signer was shown the frame with *digest*."""
    for amendment in view.amendments:
        if (change := amendment.recipient) and digest in change.frames_before:
            frame: Frame = {**view.frame, "addressee": change.before}
            return replace(view, frame=frame, frame_digest=digest_frame(frame))
    return view


def list_changed_association_keys(session: Session, view: RoundView) -> list[str]:
    """Return the keys of `describe_association` that changed since sending. A supplement has none."""
    if "supplements" in view.frame:
        return []
    frozen, current = (
        {**details, "address": {language: lines for language, lines in details["address"].items() if lines}}
        for details in (view.frame["association"], describe_association(session, view.subject.keys()))
    )
    return [key for key in frozen | current if frozen.get(key) != current.get(key)]


def list_changed_exhibits(session: Session, campaign_id: str, frame: Frame) -> list[int]:
    """Return the numbers of the exhibits added, edited or removed since *frame*. A supplement has none."""
    if "supplements" in frame:
        return []
    frozen = {exhibit["number"]: exhibit for exhibit in frame["exhibits"]}
    current = {
        view.number: _describe_exhibit(view) for view in evidence.load_letter_exhibits(session, campaign_id)
    }
    return sorted(number for number in frozen | current if frozen.get(number) != current.get(number))


def _describe_exhibit(exhibit: evidence.ExhibitView) -> Exhibit:
    details: Exhibit = {
        "number": exhibit.number,
        "title": dict(exhibit.title),
        "url": exhibit.url,
        "captured_at": exhibit.captured_at.strftime("%Y-%m-%dT%H:%M:%SZ") if exhibit.has_capture_time else "",
        "sha256": exhibit.sha256,
        "note": dict(exhibit.note) or None,
        **get_printed_details(exhibit),
    }
    if exhibit.picture:
        details["picture"] = exhibit.picture.copy()
    if exhibit.addressee_only:
        details["addressee_only"] = True
    if exhibit.offered_by:
        details["salt"] = exhibit.id
    return details


class _OptionKeys(TypedDict, total=False, closed=True):
    presentation: Presentation
    contact: Contact


def build_option_keys(options: LetterOptions, brief: Mapping[str, Any]) -> _OptionKeys:
    """Return the frame's ``presentation`` and ``contact``, each only if it differs from the default.

    US Letter paper implies US spelling, so ``spelling`` is frozen only for US law on other paper.
    """
    presentation: Presentation = {}
    if options.numbered:
        presentation["numbered"] = True
    if options.signatories != SignatoryStyle.names:
        presentation["signatories"] = str(options.signatories)
    if options.locations:
        presentation["locations"] = True
    if options.recipient_language:
        presentation["recipient_language"] = options.recipient_language
    law = brief.get("jurisdiction") or next(iter(brief.get("jurisdictions") or ()), None)
    if law == "us" and brief.get("paper") != "letter":
        presentation["spelling"] = "us"
    keys: _OptionKeys = {"presentation": presentation} if presentation else {}
    if options.contact:
        keys["contact"] = cast("Contact", dict(options.contact))  # From the campaign's stored options.
    return keys


def get_assurance(frame: Frame) -> Assurance:
    """Return the assurance level that was frozen with the frame."""
    return Assurance(frame.get("assurance", Assurance.strict))


def has_schedule(frame: Frame) -> bool:
    """Return True if the campaign collected works lists when the frame was built."""
    return bool(frame.get("schedule", True))


def list_enclosed_exhibits(frame: Frame) -> list[Exhibit]:
    """Return the exhibits that the round's document encloses. Late signers see the letter's all the same."""
    return [] if layouts.is_short_supplement(frame) else list(frame["exhibits"])


def list_issuer_ids(frame: Frame) -> list[str]:
    """Return the ids of the joint issuers, which must sign and are named in every edition."""
    return [issuer["member"] for issuer in frame.get("issuers", ())]


def build_consent_texts(frame: Frame) -> dict[str, Any]:
    """Return the consent wording for a round that opens with this frame."""
    return consents.get_consent_texts(
        with_listing=has_schedule(frame),
        for_statement=is_statement(frame["addressee"]),
        with_issuers="issuers" in frame,
        with_recipient=get_assurance(frame) is Assurance.standard
        and not (is_statement(frame["addressee"]) or "supplements" in frame),
    )


def redact_frame(frame: Frame) -> RedactedFrame:
    """Return the frame for a signer's receipt, with ``coalition`` replaced by its digest.

    Members are competitors and must not learn which of each other's works are featured. For the same reason,
    a digest replaces each exhibit's description, which may be hidden now or later. A frame that has no
    ``exhibit_salt`` was signed with the descriptions of staff's exhibits, so those must stay. Likewise, one
    from before layout 14 was signed with each exhibit's capture time and hash.
    """
    redacted: dict[str, Any] = dict(frame)
    if exhibits := frame.get("exhibits"):
        salt = {"salt": redacted.pop("exhibit_salt")} if "exhibit_salt" in frame else {}
        kept = ("number",) if layouts.withholds_exhibit_hashes(frame) else ("number", "captured_at", "sha256")
        # The case's salt replaces an offer's own, which is the exhibit's id and therefore no secret.
        redacted["exhibits"] = [_redact_exhibit({**exhibit, **salt}, kept) for exhibit in exhibits]
    if (config := frame.get("coalition")) is not None:
        redacted["coalition"] = digest_of(config)
    # Copying key by key would drop any stored key that the type lacks, and so change the signed digest.
    return cast("RedactedFrame", redacted)


def _redact_exhibit(exhibit: Mapping[str, Any], kept: Iterable[str]) -> Mapping[str, Any]:
    if "salt" not in exhibit:
        return exhibit
    return {**{key: exhibit[key] for key in kept}, "digest": digest_of(exhibit)}


def takes_supporters(frame: Frame) -> bool:
    """Return True unless the round is at Strict assurance, or its layout cannot print supporters."""
    return get_assurance(frame) is Assurance.standard and layouts.prints_supporters(frame)


def restrict_to_supporter(view: RoundView) -> RoundView:
    """Return the round as a supporter sees and signs it: without exhibits, works, examples or counts.

    Which exhibits the public edition shows is not known until the letter is issued. Idempotent.
    """
    frame: Frame = {**view.frame, "exhibits": [], "schedule": False}
    frame.pop("coalition", None)
    frame.pop("published_list", None)
    frame.pop("exhibit_salt", None)
    frame.pop("works_first", None)
    return replace(view, frame=frame, frame_digest=digest_frame(frame), visibility=Visibility.nothing)


def digest_frame(frame: Frame) -> str:
    """Return the digest of the redacted frame, as displayed to signers."""
    return digest_of(redact_frame(frame))


def digest_frame_unsalted(frame: Frame) -> str:
    """Return a deterministic digest of the frame. Unsalted, so show it only to staff."""
    config = frame.get("coalition")
    unsalted = None if config is None else {key: value for key, value in config.items() if key != "salt"}
    return digest_of(
        {key: value for key, value in frame.items() if key != "exhibit_salt"} | {"coalition": unsalted}
    )


def describe_signatory_order(frame: Frame) -> LazyMessage:
    """Describe the order in which the members are listed."""
    order = names.describe_order_rule(frame["order"])
    if not layouts.sorts_by_language(frame) or frame["order"] == names.OrderRule.alphabetical:
        return order
    return msg("%(order)s Outside Japanese text, alphabetical order replaces kana order.", order=order)
