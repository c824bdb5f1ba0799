"""The versions of a letter's layout (docs/decisions.md#freeze-released-layouts).

Only the drawing code compares versions. Other code passes a frame or a record to one of the predicates here.

Version 4 drops the second name column if every member has one name, and uses Chinese and Korean glyph forms
in the schedule too. Version 5 is a new design, with a signature block and the Japanese form
(`portal.letters.pdf.parts`). Version 6 adds a legend, references, images, what follows the signature,
statements and joint issuers. Version 7 starts in the recipient's language, and prints Japanese labels only
in a letter that has a Japanese text. It also repeats legends on later pages and lists signatories down the
columns. Version 8's certificate no longer implies that every signer at Standard assurance used a personal
link. Its schedule omits unstated types and empty columns, and prints URLs. Version 9 replaces the
verification page with one line, and marks only a recipient edition that differs. Version 10 links the
verification address, gives the subject and date after a finished PDF, and marks a confidential edition's
first page and names. It adds no list of link addresses and no lone 以上. A case that is first sent in it
prints staff's exhibits whoever signs. Version 11 prints several recipients alike, each with its own lines,
and marks confidential names in the schedule. Version 12 can omit the subject and its label. Its schedule
gives totals by type only if every work has one, and tags Japanese cells as Japanese. Version 13 leaves the
number of signatories to their heading, and omits a coalition paragraph that has nothing else to say.
Version 14 salts each edition's record and schedule, and explains the mark of a confidential name beside the
lists. Its receipts hold only each exhibit's number and a salted digest. Version 15 puts the schedule before
the exhibits if the frame has ``works_first``, and says that an exhibit without an image is a separate file.
Each language sorts its own signatories, and the record holds the UTC offset of each printed time.
Version 16 prints each language's own address block and copies, any later date, the author's reference in
place of Rensho's, and a subtitle under its title. It numbers no subject in the text, keeps the start of a
list of signatories together, and names a supplement's signatories in each language. Its schedule gives most
works one line, starts with each company's count if it runs past a page, and leaves URLs to the CSV file.
"""

from collections.abc import Callable, Mapping
from typing import Any, Final

CURRENT: Final = 16
"""The layout of new rounds. A round freezes it, so that its letter is issued as its signers saw it."""
UNRECORDED: Final = 5
"""The layout of a round that was opened before rounds recorded theirs."""


def get_layout(letter: Mapping[str, Any]) -> int:
    """Return the layout of a frame or record."""
    layout: int = letter.get("layout", UNRECORDED)
    return layout


def _since(version: int) -> Callable[[Mapping[str, Any]], bool]:
    return lambda letter: get_layout(letter) >= version


is_schedule_escaped: Final = _since(5)
"""The schedule's CSV is escaped against formula injection."""
hides_quorum: Final = _since(5)
"""An edition holds neither the voting rule nor the answers other than approvals."""
redacts_exhibits: Final = _since(5)
"""An edition omits the fields of an exhibit that would disclose a hidden name or work."""
defines_members: Final = _since(5)
"""The text defines "the Members", and the coalition paragraph uses that term."""
prints_local_times: Final = _since(5)
"""Times are printed in the association's time zone."""
prints_supporters: Final = _since(6)
"""Outside organisations can sign."""
prints_creators: Final = _since(6)
"""The schedule has each work's creators."""
admits_unsorted_names: Final = _since(7)
"""The letter claims no order of signatories if some names cannot be sorted."""
cites_joint_issuers: Final = _since(7)
"""A supplement to this letter names its joint issuers."""
prints_work_urls: Final = _since(8)
"""The schedule has the works' URLs, and the signing form says so."""
omits_unstated_kinds: Final = _since(8)
"""The schedule gives no type for a work whose list states none."""
marks_other_signers: Final = _since(8)
"""A joint issuer's signature line shows if someone answered in the signer's name."""
_reviews_passages: Final = _since(8)
_shortens_supplements: Final = _since(9)
prints_lists_as_signed: Final = _since(9)
"""The schedule includes the works whose ownership is unresolved."""
marks_only_confidential_edition: Final = _since(9)
"""The letter mentions no edition, except to mark a recipient edition that differs from the public one."""
features_works_once: Final = _since(9)
"""A work that the coalition paragraph features under two of its titles appears once."""
can_withhold_exhibit_hashes: Final = _since(9)
"""A new record can opt into `withholds_exhibit_hashes` for its editions (``redacted.numbers_only``)."""
prints_exhibits_as_shown: Final = _since(10)
"""A case that is first sent in this layout prints staff's exhibits whoever signs."""
counts_signatories_in_heading: Final = _since(13)
"""The number of signatories is in their heading, and not in the coalition paragraph."""
salts_editions: Final = _since(14)
"""Each edition's record and schedule hold a salt of their own."""
withholds_exhibit_hashes: Final = _since(14)
"""Receipts, and editions that withhold an exhibit, hold neither its hash nor its capture time."""
sorts_by_language: Final = _since(15)
"""Each language sorts its own list of signatories."""
stores_utc_offsets: Final = _since(15)
"""The record holds the UTC offset of each printed time."""
prints_address_blocks: Final = _since(16)
"""Each language prints its author's own address block and copies."""
leaves_subject_unnumbered: Final = _since(16)
"""A subject that is a paragraph of the text has no paragraph number."""
prints_own_reference: Final = _since(16)
"""The author's own reference replaces Rensho's in the head."""


def is_short_supplement(letter: Mapping[str, Any]) -> bool:
    """Return True if a frame or record is of a supplement that cites its letter instead of repeating it.

    Its record has the text that was signed, but no exhibits. Its file has none of a finished PDF's pages.
    """
    return "supplements" in letter and _shortens_supplements(letter)


def uses_frozen_search(letter: Mapping[str, Any]) -> bool:
    """Return True if the frozen `Matcher`, and not an officer's review, decides what the editions omit."""
    return not _reviews_passages(letter)
