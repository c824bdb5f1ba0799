"""Add, edit, remove, list and search exhibits."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.annex_changes import record_annex_change
from portal.campaigns.declines import is_hidden_from
from portal.campaigns.participation import get_joined_campaign_ids, has_joined
from portal.campaigns.secrets import find_secrets
from portal.campaigns.sharing import (
    hide,
    hide_if_secret,
    is_hidden,
    is_withheld,
    list_strings,
    unhide,
    was_exhibit_text_kept,
)
from portal.campaigns.signing_rounds import list_staying_exhibits, prints_exhibits_as_shown
from portal.core import normalization
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_bytes, digest_of
from portal.core.errors import FieldError, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.letter.frame import ImageRef
from portal.core.permissions import Permission
from portal.evidence.enclosures import EnclosedPdf, prepare_enclosure
from portal.evidence.models import Exhibit
from portal.evidence.validation import validate_texts
from portal.lib.pdf.image_resize import resize_to_jpeg
from portal.lib.pdf.images import UnusableImageError, describe_image
from portal.lib.storage.store import FileStore
from portal.members.member_merge import list_represented_ids

MAX_EXHIBIT_BYTES = 50 << 20
MAX_PRINT_SIZE = (900, 600)
"""Maximum pixel size of an exhibit's image in a letter, where it is printed 95 mm wide."""
_NO_CAPTURE_TIME = datetime(1970, 1, 1, tzinfo=UTC)
"""Stored when nobody stated a time, as the column is not nullable. Pages and the API reject this year."""


@dataclass(frozen=True, kw_only=True)
class ExhibitView:
    """An exhibit. Texts are keyed by language, times are UTC and ``size`` is in bytes.

    ``picture`` is the metadata of the image that the letter prints, if any. ``offered_by`` is the id of the
    member that offered it, which other members must not learn. Unless ``has_capture_time``, nobody stated a
    time: ``captured_at`` is then when the exhibit was added, and must not be shown as its capture time.
    ``is_enclosure`` marks a PDF that was cleaned, or whose original staff chose to enclose.
    ``file_text`` is the text of its pages. One that ``is_for_email`` is in no letter, and only staff see it.
    """

    id: str
    campaign_id: str
    number: int
    title: Mapping[str, str]
    note: Mapping[str, str]
    url: str | None
    prompt: str | None
    product: str | None
    captured_at: datetime
    sha256: str
    file_name: str
    size: int
    picture: ImageRef | None
    work: str | None = None
    addressee_only: bool = False
    edited_at: datetime | None = None
    offered_by: str | None = None
    added_at: datetime | None = None
    has_capture_time: bool = True
    is_enclosure: bool = False
    file_text: str | None = None
    is_for_email: bool = False
    removed_at: datetime | None = None

    @property
    def is_pdf(self) -> bool:
        return self.file_name.lower().endswith(".pdf")

    @property
    def description_digest(self) -> str:
        """The digest of what staff can edit, with which a form detects a change made after it was opened."""
        texts = [self.title, self.note, self.url, self.prompt, self.product, self.work]
        return digest_of([*texts, self.addressee_only])


@dataclass(frozen=True, kw_only=True)
class ExpectedExhibit:
    """An exhibit that a letter's brief describes but nobody has added yet. ``sha256`` is optional."""

    number: int
    title: Mapping[str, str]
    captured_at: datetime | None
    note: Mapping[str, str]
    url: str | None = None
    prompt: str | None = None
    product: str | None = None
    sha256: str | None = None
    work: str | None = None


def add_exhibit(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    title: Mapping[str, str],
    captured_at: datetime | None,
    data: bytes,
    file_name: str,
    files: FileStore,
    note: Mapping[str, str] | None = None,
    url: str | None = None,
    prompt: str | None = None,
    product: str | None = None,
    number: int | None = None,
    sha256: str | None = None,
    still: bytes | None = None,
    pictured: bool = True,
    work: str | None = None,
    addressee_only: bool = False,
    enclosure: EnclosedPdf | None = None,
    is_offer: bool = False,
    is_for_email: bool = False,
) -> ExhibitView:
    """Add an exhibit. Its file is stored before the row is committed.

    The exhibit gets the next free number, or the *number* by which a letter cites it. The call is idempotent
    for the same file, capture time and title, so a form submitted twice adds nothing. If *pictured*, the
    letter shows the image *still*, or else the file itself if it is an image. *work* is the copied work's
    title. If *addressee_only*, the public edition shows nothing but the exhibit's number. If *captured_at*
    is None, the letter states no capture time.

    A PDF that `prepare_enclosure` takes for an enclosure is cleaned. Pass its result as *enclosure*, so that
    the transaction does not wait for that. A text that may mention a secret is hidden until staff share it,
    unless the exhibit *is_offer*: a member's evidence follows its consent.

    Raise `ValidationError` for invalid input, including a file that does not match *sha256*.
    """
    require_permission(actor, Permission.exhibit_add)
    campaigns.get_campaign(session, actor, campaign_id)
    texts = clean_texts(title=title, note=note or {}, url=url, prompt=prompt, product=product, work=work)
    errors = validate_capture(actor.at, captured_at or actor.at, data, sha256, still if pictured else None)
    if problems := [*validate_texts(texts), *errors]:
        raise ValidationError(problems)
    enclosure = enclosure or prepare_enclosure(
        data, file_name, captured_at=captured_at, url=url, sha256=sha256
    )
    data, captured_at = enclosure.data if enclosure else data, captured_at or _NO_CAPTURE_TIME
    campaigns.lock_campaign(session, campaign_id)
    existing = session.scalars(sa.select(Exhibit).where(Exhibit.campaign_id == campaign_id)).all()
    identity = (digest_bytes(data), captured_at, texts["title"])
    for exhibit in existing:
        if (exhibit.sha256, exhibit.captured_at, exhibit.title) == identity and exhibit.removed_at is None:
            if exhibit.is_for_email and not is_for_email:  # Staff now want it in the letters.
                exhibit.is_for_email = False
            if addressee_only:
                return edit_exhibit(session, actor, exhibit_id=exhibit.id, addressee_only=True)
            return _to_view(exhibit)
    if not (is_for_email or load_letter_exhibits(session, campaign_id)):
        record_annex_change(session, campaign_id, "exhibits")
    row = Exhibit(
        id=new_id(),
        campaign_id=campaign_id,
        number=_choose_number({exhibit.number for exhibit in existing}, number),
        **texts,
        addressee_only=addressee_only,
        captured_at=captured_at,
        sha256=files.put(data),
        file_name=file_name[:200],
        size=len(data),
        is_enclosure=enclosure is not None,
        is_for_email=is_for_email,
        file_text=enclosure.text if enclosure else None,
        picture=_store_image(files, still or data) if pictured else None,
        added_at=actor.at,
        added_by=actor.person_id,
    )
    session.add(row)
    session.flush()
    _log_file_event(session, actor, "evidence:exhibit:added", row)
    if not is_offer:
        _hide_new_secrets(
            session, actor, row, {**texts, "file_name": row.file_name, "file_text": row.file_text}
        )
    return _to_view(row)


def _choose_number(used: set[int], requested: int | None) -> int:
    """Return the *requested* number, or the next one. Raise `ValidationError` if it is taken."""
    if requested in used:
        raise ValidationError(
            [FieldError("file", msg("Another user has already added exhibit %(n)s.", n=requested))]
        )
    return max(used, default=0) + 1 if requested is None else requested


def edit_exhibit(
    session: Session,
    actor: Actor,
    *,
    exhibit_id: str,
    title: Mapping[str, str] | None = None,
    note: Mapping[str, str] | None = None,
    url: str | None = None,
    prompt: str | None = None,
    product: str | None = None,
    work: str | None = None,
    addressee_only: bool | None = None,
    expected_digest: str | None = None,
) -> ExhibitView:
    """Change an exhibit's description or audience. None keeps a value, and an empty value clears it.

    The number, file and capture time never change. Rounds that have opened keep what they froze.

    Raise `ValidationError` if a changed text cannot be printed, and `NotFound` if the exhibit was removed.
    Raise `StaleDataError` if *expected_digest*, the `ExhibitView.description_digest` of the form, is out of
    date.
    """
    require_permission(actor, Permission.exhibit_add)
    row = _lock_exhibit(session, actor, exhibit_id)
    if row.removed_at is not None:
        raise NotFound
    if expected_digest and expected_digest != _to_view(row).description_digest:
        raise StaleDataError(
            msg(
                "This exhibit was changed after you opened this page, so nothing was saved. Open it again "
                "and repeat your changes."
            )
        )
    values = clean_texts(title=title, note=note, url=url, prompt=prompt, product=product, work=work)
    if addressee_only is not None:
        values["addressee_only"] = addressee_only
    changes = {name: value for name, value in values.items() if value != getattr(row, name)}
    if problems := list(validate_texts(changes)):
        raise ValidationError(problems)
    if not changes:
        return _to_view(row)
    # The log is permanent, so it gets digests: the old text may be exactly what had to be withheld.
    details = {
        "campaign": row.campaign_id,
        "number": row.number,
        "fields": sorted(changes),
        "before": digest_of({name: getattr(row, name) for name in changes}),
        "after": digest_of(changes),
    }
    for name, value in changes.items():
        setattr(row, name, value)
    if changes.keys() - {"addressee_only"}:
        row.edited_at = actor.at
    session.flush()
    log.append(session, actor, "evidence:exhibit:edited", row.id, details)
    if not row.offered_by:
        _hide_new_secrets(session, actor, row, changes)
    return _to_view(row)


def map_exhibit_texts(exhibit: Mapping[str, Any]) -> dict[str, str]:
    """Map each typed text to the form in which staff see and keep it. The work is quoted.

    Search the work with ``is_title``, because the title may be only part of it: “Bloom (2019)”.
    """
    fields = (
        "title",
        "note",
        "url",
        "prompt",
        "product",
        "product_version",
        "file_name",
        "file_text",
        "work",
    )
    texts = list_strings([exhibit.get(name) for name in fields])
    return {text: f"“{text}”" if text == exhibit.get("work") else text for text in texts}


def map_file_texts(session: Session, campaign_id: str) -> dict[int, str]:
    """Map the number of each enclosure to its file's text, which rounds do not freeze. No access check."""
    return {view.number: view.file_text for view in load_exhibits(session, campaign_id) if view.file_text}


def list_staying_texts(session: Session, campaign_id: str) -> set[str]:
    """Return the texts of the exhibits that were sent and stay. Hiding one would show who had signed.

    What was hidden when it was sent is left out, so that staff can still share it.
    """
    hides = partial(is_hidden, session, campaign_id)
    sent = list_staying_exhibits(session, campaign_id)
    shown = [one for one in sent if not hides(list(map_exhibit_texts(one)))]
    return {text for text in map_sent_texts(session, campaign_id, shown) if not hides(text)}


def map_sent_texts(session: Session, campaign_id: str, sent: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    """Return `map_exhibit_texts` for the exhibits that were *sent*, both as frozen and as they were typed."""
    numbers = {exhibit["number"] for exhibit in sent}
    texts = {key: text for exhibit in sent for key, text in map_exhibit_texts(exhibit).items()}
    words = [key.split() for key in texts]  # A round tidies the spacing, and has no files.
    return texts | {
        key: text
        for view in load_exhibits(session, campaign_id, include_removed=True)
        if view.number in numbers
        for key, text in map_exhibit_texts(vars(view)).items()
        if key in {view.file_name, view.file_text} or key.split() in words
    }


def _hide_new_secrets(session: Session, actor: Actor, row: Exhibit, texts: Mapping[str, Any]) -> None:
    """Hide staff's new *texts* that may mention a secret, unless a letter was sent with the same ones."""
    staying = list_staying_texts(session, row.campaign_id)
    may_be_omitted = not prints_exhibits_as_shown(session, row.campaign_id)
    for key, text in map_exhibit_texts(texts).items():
        if key not in staying:
            hide_if_secret(
                session,
                row.campaign_id,
                key,
                text,
                is_exhibit=may_be_omitted,
                exempts_owner=not actor.is_interactive,
                is_title=key == row.work,
            )


def hide_omitted_exhibits(session: Session, campaign_id: str, frozen: Any, public: Any) -> None:
    """Hide staff's descriptions that have a secret, unless the *public* edition's exhibits show them.

    Also hide what it omits of the record's *frozen* exhibits. Both cover the companies that did not sign,
    so members cannot tell them from the unnamed signers. This applies only to cases from before layout 10.
    """
    if prints_exhibits_as_shown(session, campaign_id):
        return
    shown, exhibits = set(list_strings(public)), load_exhibits(session, campaign_id)
    offered = {view.number for view in exhibits if view.offered_by}
    unhide(session, campaign_id, public)
    carried = {exhibit["number"] for exhibit in frozen} - offered
    for view in exhibits:
        if view.number in carried:
            _unhide_if_no_longer_secret(session, view)
    for exhibit in (one for one in (*frozen, *map(vars, exhibits)) if one["number"] not in offered):
        omitted = {key: text for key, text in map_exhibit_texts(exhibit).items() if key not in shown}
        hidden = [
            key
            for key, text in omitted.items()
            if hide_if_secret(
                session,
                campaign_id,
                key,
                text,
                is_exhibit=True,
                exempts_owner=True,
                is_title=key == exhibit.get("work"),
            )
        ]
        if hidden or any(was_exhibit_text_kept(session, campaign_id, text) for text in omitted.values()):
            continue
        if omitted and exhibit in frozen and not exhibit.get("addressee_only"):
            hide(session, campaign_id, next(iter(omitted)))


def _unhide_if_no_longer_secret(session: Session, view: ExhibitView) -> None:
    """Cover what no public edition prints: a file name, or an exhibit that is for the recipient only.

    If staff have shared any of the exhibit's texts, what is still hidden is their choice.
    """
    texts = map_exhibit_texts(vars(view))
    if is_hidden(session, view.campaign_id, list(texts)) and not any(
        find_secrets(session, view.campaign_id, text, is_exhibit=True, is_title=key == view.work)
        or was_exhibit_text_kept(session, view.campaign_id, text)
        for key, text in texts.items()
    ):
        unhide(session, view.campaign_id, list(texts))


def remove_exhibit(session: Session, actor: Actor, *, exhibit_id: str) -> ExhibitView:
    """Leave an exhibit out of all later rounds. Removing it again changes nothing.

    Its number is never reused, and its file is retained for the rounds and letters that froze it.
    """
    require_permission(actor, Permission.exhibit_add)
    row = _lock_exhibit(session, actor, exhibit_id)
    if row.removed_at is None:
        row.removed_at = actor.at
        session.flush()
        if not (row.is_for_email or load_letter_exhibits(session, row.campaign_id)):
            record_annex_change(session, row.campaign_id, "exhibits")
        _log_file_event(session, actor, "evidence:exhibit:removed", row)
    return _to_view(row)


def _lock_exhibit(session: Session, actor: Actor, exhibit_id: str) -> Exhibit:
    """Load an exhibit under its campaign's lock, which a round also holds while it freezes the exhibits."""
    row = session.get(Exhibit, exhibit_id)
    if row is None:
        raise NotFound
    campaigns.get_campaign(session, actor, row.campaign_id)
    campaigns.lock_campaign(session, row.campaign_id)
    session.refresh(row)
    return row


def clean_texts(**values: Mapping[str, str] | str | None) -> dict[str, Any]:
    """Return the given texts as they are stored, without those that are None. A prompt stays verbatim."""
    cleaned: dict[str, Any] = {}
    for name, value in values.items():
        if isinstance(value, str):
            cleaned[name] = (value if name == "prompt" else value.strip()) or None
        elif value is not None:
            cleaned[name] = {language: text.strip() for language, text in value.items() if text.strip()}
    return cleaned


def validate_capture(
    now: datetime, captured_at: datetime, data: bytes, expected_digest: str | None, still: bytes | None
) -> Iterator[FieldError]:
    """Check the size and digest of a file, its capture time, and any image to print in its place."""
    if not 0 < len(data) <= MAX_EXHIBIT_BYTES:
        yield FieldError("file", msg("Select a file no larger than 50 MB."))
    if captured_at > now:
        yield FieldError("captured_at", msg("The capture date cannot be in the future."))
    if expected_digest is not None and digest_bytes(data) != expected_digest:
        yield FieldError("file", msg("This file does not match the exhibit described in the questionnaire."))
    if still and scale_for_print(still) is None:
        yield FieldError("still", msg("Select a PNG, JPEG, WebP or GIF image."))


def _log_file_event(session: Session, actor: Actor, kind: str, row: Exhibit) -> None:
    log.append(
        session, actor, kind, row.id, {"campaign": row.campaign_id, "number": row.number, "file": row.sha256}
    )


def scale_for_print(data: bytes) -> bytes | None:
    """Return the image scaled down for printing in a letter, or None if *data* is not an image."""
    try:
        return resize_to_jpeg(data, MAX_PRINT_SIZE)
    except UnusableImageError:
        return None


def _store_image(files: FileStore, data: bytes) -> ImageRef | None:
    """Store a copy for printing and return its metadata for the record, or None if *data* is no image."""
    image = scale_for_print(data)
    if image is None:
        return None
    files.put(image)
    return describe_image(image)


def load_exhibits(
    session: Session, campaign_id: str, *, include_removed: bool = False
) -> tuple[ExhibitView, ...]:
    """Return the exhibits of a campaign, ordered by number. The caller checks access."""
    rows = sorted(db.list_related(session, Exhibit.campaign_id, campaign_id), key=lambda row: row.number)
    return tuple(_to_view(row) for row in rows if include_removed or row.removed_at is None)


def load_letter_exhibits(session: Session, campaign_id: str) -> tuple[ExhibitView, ...]:
    """Return the exhibits that the campaign's next letter would have. The caller checks access."""
    return tuple(view for view in load_exhibits(session, campaign_id) if not view.is_for_email)


def select_any_exhibit(campaign_id: str) -> sa.Exists:
    """Return an SQL condition that the campaign has an exhibit that was not removed."""
    return sa.exists().where(Exhibit.campaign_id == campaign_id, Exhibit.removed_at.is_(None))


def list_exhibits(
    session: Session, actor: Actor, *, campaign_id: str, include_removed: bool = False
) -> tuple[ExhibitView, ...]:
    """Return a campaign's exhibits. Raise `NotFound` unless the actor is staff or a participant."""
    require_permission(actor, Permission.exhibit_read)
    _require_participant(session, actor, campaign_id)
    views = load_exhibits(session, campaign_id, include_removed=include_removed)
    return tuple(view for view in views if is_shared(session, actor, view))


def is_shared(session: Session, actor: Actor, view: ExhibitView) -> bool:
    """Return False if the exhibit's description is hidden from the actor.

    Another company's offer is never shared: its file, file name and work can all identify the company.
    A company that is not signing sees only what `is_hidden_from` allows.
    """
    if actor.is_staff:
        return view.offered_by is None or actor.may_read_private(view.offered_by)
    if view.is_for_email or view.offered_by not in {None, actor.member_id}:
        return False
    if view.offered_by is None and is_hidden_from(
        session,
        view.campaign_id,
        list_represented_ids(session, actor),
        changed_at=view.edited_at or view.added_at or actor.at,
        is_public=not view.addressee_only,
    ):
        return False
    texts = list(map_exhibit_texts(vars(view)))
    return bool(view.offered_by) or not is_withheld(session, actor, view.campaign_id, texts)


def search_exhibits(
    session: Session, actor: Actor, *, terms: normalization.SearchTerms
) -> tuple[ExhibitView, ...]:
    """Search exhibits for *terms* in the title, note, product, work and file name.

    Staff search all campaigns; a member searches those it has joined.
    """
    require_permission(actor, Permission.exhibit_read)
    query = sa.select(Exhibit).where(Exhibit.removed_at.is_(None)).order_by(Exhibit.id.desc())
    if not actor.is_staff:
        joined = get_joined_campaign_ids(session, actor.member_id or "")
        query = query.where(Exhibit.campaign_id.in_(joined))
    views = map(_to_view, session.scalars(query))
    return tuple(
        view
        for view in views
        if normalization.matches_search(exhibit_search_text(view), terms) and is_shared(session, actor, view)
    )


def exhibit_search_text(view: ExhibitView) -> str:
    """Return an exhibit's search text. It is not stored: exhibits are few."""
    return normalization.build_search_text_cached(
        (*view.title.values(), *view.note.values(), view.product or "", view.work or "", view.file_name)
    )


def get_exhibit(session: Session, actor: Actor, *, exhibit_id: str) -> ExhibitView:
    """Return an exhibit. Raise `NotFound` if it was removed, or unless the actor is staff or takes part."""
    require_permission(actor, Permission.exhibit_read)
    row = session.get(Exhibit, exhibit_id)
    if row is None or row.removed_at is not None or not is_shared(session, actor, _to_view(row)):
        raise NotFound
    _require_participant(session, actor, row.campaign_id)
    return _to_view(row)


def _require_participant(session: Session, actor: Actor, campaign_id: str) -> None:
    """Hide the evidence from members that were only invited, have declined or have left."""
    campaigns.get_campaign(session, actor, campaign_id)
    if not actor.is_staff and not has_joined(session, campaign_id, actor.member_id):
        raise NotFound


def _to_view(row: Exhibit) -> ExhibitView:
    has_capture_time = row.captured_at != _NO_CAPTURE_TIME
    return ExhibitView(
        id=row.id,
        campaign_id=row.campaign_id,
        number=row.number,
        title=row.title,
        note=row.note,
        url=row.url,
        prompt=row.prompt,
        product=row.product,
        captured_at=row.captured_at if has_capture_time else row.added_at,
        sha256=row.sha256,
        file_name=row.file_name,
        size=row.size,
        picture=row.picture,
        work=row.work,
        addressee_only=row.addressee_only,
        edited_at=row.edited_at,
        offered_by=row.offered_by,
        added_at=row.added_at,
        has_capture_time=has_capture_time,
        is_enclosure=row.is_enclosure,
        is_for_email=row.is_for_email,
        file_text=row.file_text,
        removed_at=row.removed_at,
    )
