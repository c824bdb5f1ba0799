"""Recognize the parts above the body of an imported letter. `ending` finds the others.

Text is assigned to a part that is removed only on evidence, such as its position between the date and the
salutation. Anything doubtful stays in the letter.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import dropwhile, pairwise, takewhile
from typing import Final

from portal.document.blocks import Heading
from portal.document.document import BlockKind
from portal.drafting.imports import conventions
from portal.drafting.imports.alignment import find_centred_title, find_right_block
from portal.drafting.imports.languages import detect_language
from portal.drafting.imports.parts import Part, match_part
from portal.drafting.imports.passages import Alignment, Passage

MAX_HEAD: Final = 400
"""Maximum number of passages above the body. An address block of fifty recipients must fit."""

_DOCKET_NUMBER: Final = re.compile(r"[A-Z]{2}[-–]\d")
_MONTH_NAME: Final = (
    "(?:January|February|March|April|May|June|July|August|September|October|November|December)"
)
_BARE_DATE: Final = re.compile(
    rf"(?:\d\d?(?:st|nd|rd|th)? {_MONTH_NAME}|{_MONTH_NAME} \d\d?(?:st|nd|rd|th)?)(?:,? \d{{4}})?"
    r"|[\d一二三四五六七八九十]{1,2} ?月 ?[\d一二三四五六七八九十吉]{1,3} ?日(?: ?\(.\))?"
)
"""Stricter than `conventions.DATE`, because neither a year nor its position has to confirm it."""
_SHORT_PHRASE: Final = re.compile(r"[^\d:ぁ-鿿]{2,50}")
JAPANESE_PERSON: Final = re.compile(r"(?P<office>\S+(?:長|[知理幹]事|世話人) )?[一-鿿々]{1,3} [ぁ-鿿々]{1,3}")
_HEAD_PATTERNS: Final = (
    (conventions.SUBJECT_LABEL, Part.subject),
    (conventions.DATE, Part.date),
    (conventions.DELIVERY, Part.delivery),
    (conventions.LEGEND, Part.legend),
    (conventions.REFERENCE, Part.reference),
    (conventions.COPY_LABEL, Part.copy),
    (conventions.SENDER_LABEL, Part.letterhead),
    (conventions.RECIPIENT_LABEL, Part.recipient),
    (conventions.JAPANESE_ADDRESSEE, Part.recipient),
)


def guess_head(passages: Sequence[Passage]) -> list[Part]:
    """Return the parts of the passages above the body.

    An unrecognized date would be printed beside Rensho's, so the date may lack its year, or follow the
    salutation.
    """
    salutation = _find_salutation(passages)
    end = salutation.start if salutation else _find_body(passages)
    head = passages[:end]
    known_parts = _match_head_words(head)
    after = passages[salutation.stop : salutation.stop + 1] if salutation else []
    dates = [
        n for n, p in enumerate([*head, *after]) if n not in known_parts and _BARE_DATE.fullmatch(p.line)
    ]
    date = dates[0] if dates and Part.date not in known_parts.values() else None
    known_parts |= {date: Part.date} if date is not None and date < end else {}
    known_parts |= _match_alignment(head, known_parts, after)
    has_late_subject = Part.subject not in known_parts.values() and any(
        conventions.SUBJECT_LABEL.match(p.line)
        or p.alignment is Alignment.centre
        or (not p.is_prose and ((p.kind and p.is_emphasized) or conventions.TITLE.match(p.line)))
        for p in after
    )
    if Part.subject not in known_parts.values() and not has_late_subject:
        known_parts |= dict.fromkeys(_find_title(head, known_parts, bool(salutation)), Part.subject)
    if address := _find_postal_address(head, known_parts, [passages[n] for n in salutation]):
        known_parts |= dict.fromkeys(address, Part.recipient)
        rest = [
            n
            for n in range(address.stop, end)
            if n not in known_parts and head[n].kind is BlockKind.paragraph and not head[n].is_prose
        ]
        is_title = (
            Part.subject not in known_parts.values()
            and not has_late_subject
            and all(head[n].line.endswith(",") for n in rest[:-1])
        )
        fallback = Part.reference if salutation else Part.body
        known_parts |= dict.fromkeys(rest, Part.subject if is_title else fallback)
    if not salutation:
        if end == 1 and not known_parts and _is_plain_title(passages):
            known_parts[0] = Part.subject
        end = max(known_parts, default=-1) + 1
        while end < len(head) and known_parts and _continues_head(head[end], head[end - 1]):
            end += 1
    language = detect_language(" ".join(passage.text for passage in passages[end:]))
    recipient = address or _find_recipient(head[:end], known_parts, bool(salutation), language)
    if salutation:
        known_parts |= _continue_subject(head, recipient)
    elif any(conventions.RECIPIENT_LABEL.match(p.line) for p in head):
        subjects = (n for n in recipient if conventions.SUBJECT_LABEL.match(head[n].line))
        recipient = range(recipient.start, next(subjects, recipient.stop))
    parts = list(_guess_addresses(head[:end], known_parts, bool(salutation), recipient))
    _join_delivery_lines(parts, language)
    greeting = Part.body if Part.body in parts else Part.salutation
    if salutation and {Part.subject, Part.body}.isdisjoint(parts):
        has_late_subject |= _starts_with_plain_subject(passages[salutation.stop :])
    below = [Part.date] if date == len(head) else [Part.subject] * has_late_subject
    return parts + [greeting] * len(salutation) + below


def _join_delivery_lines(parts: list[Part], language: str) -> None:
    """Add "By email: …" to the Western address above it, in place.

    As a reference it would move above the address, and as a paragraph it would start the body.
    """
    for number in range(1, len(parts)):
        if parts[number - 1 : number + 1] == [Part.recipient, Part.delivery] and language != "ja":
            parts[number] = Part.recipient


def _match_alignment(
    head: Sequence[Passage], known: Mapping[int, Part], after: Sequence[Passage]
) -> dict[int, Part]:
    """Return the sender's lines on the right, and a centred title unless a label marks another subject."""
    right = find_right_block(head, [n for n, part in known.items() if part is Part.recipient])
    senders = [
        n
        for n in right
        # A room number below a street resembles a Japanese reference number.
        if n not in known
        or (n - 1 in right and head[n].line.endswith("号") and head[n - 1].has(conventions.CONTACT))
    ]
    has_label = any(conventions.SUBJECT_LABEL.match(p.line) for p in (*head, *after))
    labelled = [n for n, part in known.items() if part is not Part.subject]
    title = [] if has_label else find_centred_title(head, labelled)
    return dict.fromkeys(senders, Part.letterhead) | dict.fromkeys(title, Part.subject)


def _starts_with_plain_subject(passages: Sequence[Passage]) -> bool:
    """Return True if a short line without final punctuation stands above the start of a sentence."""
    return any(
        first.kind is BlockKind.paragraph
        and re.fullmatch(r".{1,79}[\w)]", first.line)
        and first.line[0].isupper()
        and following.is_prose
        and following.line[:1].isupper()
        and following.block != first.block
        for first, following in pairwise(passages[:2])
    )


def _continue_subject(head: Sequence[Passage], recipient: range) -> dict[int, Part]:
    """Return the parts of the unlabelled lines between a labelled subject and the salutation.

    The subject runs to the next label, and later lines are references. Return nothing if the lines may be an
    address that has not appeared above the subject.
    """
    labelled = _match_head(head)
    start = next((n for n, part in labelled.items() if part is Part.subject), len(head))
    below = [n for n in range(start, len(head)) if n not in labelled and head[n].is_line]
    if any(conventions.ADDRESSED.match(head[n].line) and head[n].line[0].isupper() for n in below) or (
        start not in recipient
        and any(head[n].has(conventions.SENDER) or head[n].has(conventions.CONTACT) for n in below)
    ):
        return {}
    stop = next((n for n, part in labelled.items() if n > start and part is not Part.subject), len(head))
    return {n: Part.subject if n < stop else Part.reference for n in below if n < stop or start in recipient}


def measure_address(passages: Sequence[Passage]) -> int:
    """Return the number of short lines up to the end of the first street, postcode or phone lines, or 0."""
    lines = takewhile(
        lambda p: p.kind is BlockKind.paragraph and len(p.line) <= 80 and not p.is_prose, passages[:10]
    )
    contacts = [n for n, p in enumerate(lines) if p.has(conventions.CONTACT) and re.search(r"\d", p.line)]
    return next((n + 1 for n in contacts if n + 1 not in contacts), 0)


def _find_postal_address(
    head: Sequence[Passage], known: Mapping[int, Part], salutation: Sequence[Passage]
) -> range:
    """Return the indexes of an inside address that does not lie between the date and a salutation.

    It is above the date and starts with the name in the salutation, or it follows the date if there is no
    salutation. In Japanese, that position belongs to the sender.
    """
    date = next((n for n, part in known.items() if part is Part.date), len(head))
    names = {name for p in salutation for name in re.findall(r"\S \S.* (\w+)\W?$", p.line)}
    named = [n for n, p in enumerate(head) if n not in known and names & {*re.findall(r"\w+", p.line)}]
    start = max(named, default=len(head)) if salutation else date + 1
    stop = start + measure_address(head[start : min((n for n in known if n >= start), default=len(head))])
    is_unclear = (
        stop - start < 3
        or Part.recipient in known.values()
        or any(conventions.ADDRESSED.match(p.line) for p in head[:start])
        or (bool(salutation) and all(n in known for n in range(stop, len(head))))
        or (bool(salutation) and (stop != date or head[start].has(conventions.ORGANIZATION)))
        or any(re.search("[ぁ-鿿]", p.line) or p.is_phrase for p in head[start:stop])
        or any(
            p.has(conventions.SENDER) or conventions.ADDRESSED.match(p.line)
            for n, p in enumerate(head)
            if n >= stop and n not in known
        )
        or any(measure_address(head[n:]) for n in (stop, stop + bool(salutation)) if n not in known)
    )
    return range(0) if is_unclear else range(start, stop)


def _find_body(passages: Sequence[Passage]) -> int:
    """Return the index of the first passage that is clearly body text."""
    notes = _count_lines_above_date(passages)
    for number, passage in enumerate(passages[notes:], notes):
        is_text = passage.is_prose or passage.line == "記" or conventions.is_closing(passage.line)
        if (is_text or passage.kind in {BlockKind.item, BlockKind.cell}) and not match_head_line(passage):
            return number
    return len(passages)


def _count_lines_above_date(passages: Sequence[Passage]) -> int:
    """Count the lines above a date that an address follows, unless they may be the text of the letter."""
    for number, (date, below) in enumerate(pairwise(passages[:8])):
        is_address = conventions.ADDRESSED.match(below.line) or match_head_line(below) is Part.recipient
        if is_address and conventions.DATE.match(date.line):
            above = passages[:number]
            is_text = any(p.is_closing or conventions.is_salutation(p.line) or not p.is_line for p in above)
            has_text_below = any(p.is_prose for p in passages[number + 2 :])
            return number if has_text_below and not is_text and sum(p.is_prose for p in above) < 3 else 0
    return 0


def match_head_line(passage: Passage) -> Part | None:
    part = match_part(passage, _HEAD_PATTERNS)
    if part is Part.delivery and (passage.has(conventions.REFERENCE) or passage.has(_DOCKET_NUMBER)):
        return Part.reference
    return None if part is Part.recipient and "。" in passage.line else part


def _find_salutation(passages: Sequence[Passage]) -> range:
    """Return the indexes of the salutation's lines. At most two sentences may precede them."""
    sentences = [n for n, p in enumerate(passages) if p.is_prose and not match_head_line(p)]
    limit = sentences[2] if len(sentences) > 2 else len(passages)
    indexes = [
        n
        for n, p in enumerate(passages[: limit + 1])
        if p.kind is BlockKind.salutation or (p.is_line and conventions.is_salutation(p.line))
    ]
    body_start = _find_body(passages)
    if not indexes and 0 < body_start < len(passages) and _is_bare_salutation(passages[body_start - 1]):
        indexes = [body_start - 1]
    indexes = indexes or [n for n in range(2, body_start - 1) if _is_lone_greeting(passages, n)][:1]
    last = max((n for n in indexes if n <= body_start), default=min(indexes, default=-1))
    first = last
    while first - 1 in indexes:
        first -= 1
    while last + 1 in indexes:
        last += 1
    return range(first, last + 1) if indexes else range(0)


def _is_lone_greeting(passages: Sequence[Passage], index: int) -> bool:
    """Return True for a line of its own between the recipient's address and the subject.

    Unlike a country or a department, it has a lower-case word, or ends with a comma or a word of the address.
    """
    head, passage, subject = passages[:index], passages[index], passages[index + 1]
    known = _match_head(passages[: index + 2])
    last_word = passage.line.rpartition(" ")[2]
    is_personal = (
        last_word.islower()
        or conventions.has_lowercase_word(passage.line)
        or any(last_word in p.line.split() for p in head)
    )
    is_name = conventions.ADDRESSED.match(passage.line) or passage.has(conventions.ORGANIZATION)
    # Where every line is a paragraph, only a street number or postcode shows that the address has ended.
    is_after_address = head[-2].block == head[-1].block or any(
        re.search(r"\d", p.line) for p in head[-2:] if not match_head_line(p)
    )
    has_own_comma = last_word.endswith(",") and not head[-1].line.endswith(",")
    return bool(
        head[-1].block != passage.block != subject.block
        and (has_own_comma or (is_after_address and is_personal and not is_name))
        and _SHORT_PHRASE.fullmatch(passage.line)
        and not (passage.is_emphasized or passage.has(conventions.CONTACT))
        and known.keys().isdisjoint({index - 1, index})
        and index - 1 in _find_recipient(head, known, has_salutation=False, language="en")
        and (
            known.get(index + 1) is Part.subject
            or subject.is_emphasized
            or _starts_with_plain_subject(passages[index + 1 :])
        )
    )


def _is_bare_salutation(passage: Passage) -> bool:
    """Return True for a line such as "Commissioner Vale," or "To the Members of the Senate:"."""
    is_personal = conventions.ADDRESSED.match(passage.line) or passage.has(conventions.JOB_TITLE)
    is_greeting = passage.line.endswith((",", ":") if is_personal else ",")
    return passage.is_line and is_greeting and conventions.count_lowercase_words(passage.line) < 3


def _match_head(head: Sequence[Passage]) -> dict[int, Part]:
    """Return the parts that are evident from the wording. A label also covers the rest of its paragraph."""
    known_parts: dict[int, Part] = {}
    for number, passage in enumerate(head):
        previous_part = known_parts.get(number - 1)
        is_continued = previous_part in {Part.subject, Part.copy, Part.letterhead} and (
            passage.block == head[number - 1].block or head[number - 1].line.endswith(":")
        )
        if part := match_head_line(passage) or (previous_part if is_continued else None):
            known_parts[number] = part
    return known_parts


def _match_head_words(head: Sequence[Passage]) -> dict[int, Part]:
    """Extend `_match_head` by the rules that would change the digests of programs' letters."""
    known_parts = {
        n: part
        for n, part in _match_head(head).items()
        if not (part is Part.date and head[n].is_emphasized and head[n].has(conventions.WORDS_AND_DATE))
    }
    has_title = Part.subject in known_parts.values() or any(conventions.TITLE.match(p.line) for p in head)
    notices = [n for n, p in enumerate(head) if p.line.endswith(("ご案内", "ご依頼", "お知らせ"))]
    recipients = {n: Part.recipient for n, p in enumerate(head) if p.line.endswith("様へ")}
    return known_parts | recipients | dict.fromkeys([] if has_title else notices[:1], Part.subject)


def _find_title(head: Sequence[Passage], known: Mapping[int, Part], has_salutation: bool) -> list[int]:
    """Return the indexes of a subject that has no label, and of its subtitle."""
    unassigned = [n for n, p in enumerate(head) if n not in known and p.is_line and not p.is_prose]
    titles = [n for n in unassigned if isinstance(entry := head[n].entries[0], Heading) and entry.level == 0]
    styled = [
        n for n in unassigned if head[n].is_emphasized and not conventions.ADDRESSED.match(head[n].line)
    ]
    phrases = [n for n in unassigned if head[n].is_phrase and not _is_within_address(head, n)]
    if has_salutation:
        candidates = [*titles, *phrases, *(n for n in styled if n == len(head) - 1 or head[n].kind is None)]
        # On its own, a line in sentence case is a title however short it is.
        candidates += [
            n
            for n in unassigned
            if len(unassigned) == 1
            and conventions.count_lowercase_words(head[n].line)
            and head[n].line.split()[-1].islower()
            and not any(map(head[n].has, (conventions.SENDER, conventions.CONTACT)))
            and not conventions.ADDRESSED.match(head[n].line)
        ]
    else:
        title_like = [n for n in phrases if conventions.TITLE.match(head[n].line)]
        follows_address = any(conventions.ADDRESSED.match(head[n].line) for n in unassigned[:1])
        candidates = [
            *(n for n in titles if follows_address or n in unassigned[:1]),
            *title_like,
            *(n for n in unassigned[:1] if n in styled or (known and n in phrases)),
        ]
        candidates += [n for n in styled if n in phrases and head[n].kind]
    # A Japanese title is often spaced out, as in 抗　議　文.
    candidates += [
        n
        for n in unassigned[:1]
        if n == 0
        and conventions.close_up(head[n].text) != head[n].text
        and not head[n].has(conventions.SENDER)
    ]
    indexes = candidates[:1]
    limit = len(head) if has_salutation else max(known, default=0)
    while indexes and (n := indexes[-1] + 1) in unassigned:
        if head[n].block != head[n - 1].block and not (
            n in phrases and (n < limit or not head[n].line.isascii())
        ):
            break
        indexes.append(n)
    return indexes


def _is_within_address(head: Sequence[Passage], index: int) -> bool:
    """Return True for a line between a person's name and a street, or in one paragraph with both."""
    if not index or head[index].is_emphasized or conventions.TITLE.match(head[index].line):
        return False
    above, below = head[index - 1], list(takewhile(lambda p: not match_head_line(p), head[index + 1 :]))
    is_named = conventions.ADDRESSED.match(above.line) and not any(
        conventions.ADDRESSED.match(p.line) for p in below[:1]
    )
    is_enclosed = any(p.block == above.block for p in below[:1])
    return bool((is_named or is_enclosed) and measure_address(below))


def _is_plain_title(passages: Sequence[Passage]) -> bool:
    """Return True if the text starts with a line in title case that is not a name or an address."""
    first = passages[0]
    is_name = (
        conventions.ADDRESSED.match(first.line)
        or first.has(conventions.SENDER)
        or first.has(conventions.CONTACT)
    )
    is_alone = any(passage.is_prose and passage.block != first.block for passage in passages[1:2])
    is_title_case = len(first.line.split()) > 2 and not conventions.count_lowercase_words(first.line)
    return is_alone and not is_name and is_title_case and first.line[-1].isalnum()


def _continues_head(passage: Passage, above: Passage) -> bool:
    """Return True for a sender or a further line of an address, where no salutation ends the head."""
    patterns = (conventions.SENDER, conventions.CONTACT, conventions.ADDRESSED)
    is_name = passage.block == above.block or any(passage.has(pattern) for pattern in patterns)
    if person := JAPANESE_PERSON.fullmatch(passage.line):
        is_name = is_name or bool(person["office"]) or above.has(conventions.SENDER)
    return is_name and passage.kind not in {None, BlockKind.image} and not passage.is_phrase


def _guess_addresses(
    head: Sequence[Passage], known: Mapping[int, Part], has_salutation: bool, recipient: range
) -> Iterator[Part]:
    """Yield the part of each passage of the head, separating the recipient's lines from the sender's."""
    frame = [n for n, part in known.items() if part in {Part.date, Part.recipient}]
    frame += [n for n in recipient if n not in known and not (head[n].is_prose or head[n].is_phrase)]
    address = min((n for n in frame if known.get(n) is not Part.date), default=0)
    for number, passage in enumerate(head):
        if number in known:
            yield known[number]
        elif passage.is_prose:
            yield Part.reference if passage.is_line and number < max(frame, default=0) else Part.body
        elif passage.kind is BlockKind.image:
            yield Part.letterhead
        elif passage.is_phrase and not (
            number in recipient and (passage.has(conventions.JOB_TITLE) or _is_within_address(head, number))
        ):
            yield Part.reference if has_salutation or number < address else Part.body
        else:
            yield Part.recipient if number in recipient else Part.letterhead


def _names_organization(passage: Passage) -> bool:
    """Return True for an organization's name, but not for an office such as "The Company Secretary"."""
    office = rf"(?i)(?:the )?(?:(?:{conventions.ORGANIZATION.pattern}) )+(?:{conventions.JOB_TITLE.pattern})"
    return passage.has(conventions.ORGANIZATION) and not re.match(office, passage.line)


def _find_names_opposite(
    head: Sequence[Passage], known: Mapping[int, Part], senders: Sequence[int]
) -> list[int]:
    """Return the lines on the left that name somebody, above an organization among the *senders*."""
    end = max((n for n in senders if head[n].has(conventions.ORGANIZATION)), default=0)
    return [
        n
        for n, passage in enumerate(head[:end])
        if n not in known
        and not passage.is_phrase
        and passage.alignment is Alignment.left
        and (passage.has(conventions.SENDER) or passage.has(conventions.PUBLIC_BODY))
    ]


def _find_recipient(
    head: Sequence[Passage], known: Mapping[int, Part], has_salutation: bool, language: str
) -> range:
    """Return the indexes within which an unlabelled line belongs to the inside address."""
    date_index = next((n for n, part in known.items() if part is Part.date), len(head))
    senders = [
        n for n, part in known.items() if part is Part.letterhead and head[n].alignment is Alignment.right
    ]
    opposite = _find_names_opposite(head, known, senders)
    if any(
        re.search("[ぁ-鿿]", passage.line) and (language in {"ja", "zh"} or known.get(n) is Part.recipient)
        for n, passage in enumerate(head)
    ):
        # The honorific ends the address, and the sender follows it.
        last = max(
            (n for n, part in known.items() if part is Part.recipient), default=max(opposite, default=-1) + 1
        )
        return range(date_index if date_index < last else 0, last)
    unassigned = [
        n for n, p in enumerate(head) if n not in known and p.kind is not BlockKind.image and not p.is_phrase
    ]
    starts = [n for n, p in enumerate(head) if conventions.ADDRESSED.match(p.line) and n not in senders]
    # An attention line follows the name of the organization.
    starts += [
        n - 1
        for n in starts
        if conventions.ATTENTION.match(head[n].line)
        and n - 1 in unassigned
        and (head[n - 1].block == head[n].block or head[n - 1].has(conventions.ORGANIZATION))
        and not head[n - 1].has(conventions.CONTACT)
    ]
    if has_salutation or any(head[n].has(conventions.CONTACT) for n in unassigned if n > date_index):
        starts += [n for n in unassigned if n > date_index]
    starts = starts or opposite
    if has_salutation and not starts:
        # Of two addresses above the date, the first is the sender's.
        sizes = Counter(head[n].block for n in unassigned).values()
        has_two = date_index < len(head) and len(sizes) == 2 and min(sizes) >= 3
        sender_blocks = {head[n].block for n in unassigned[:1] if has_two or _names_organization(head[n])}
        others = (n for n in unassigned if head[n].block not in sender_blocks)
        starts = list(dropwhile(lambda n: sender_blocks and head[n].has(conventions.CONTACT), others))
        if starts and conventions.STREET_LINE.match(head[starts[0]].line):
            # An address without a name is the sender's.
            starts = [
                n for n in starts if head[n].has(conventions.SENDER) or head[n].has(conventions.PUBLIC_BODY)
            ]
    return range(min(starts, default=len(head)), len(head))
